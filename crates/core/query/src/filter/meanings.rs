//! Says which fields have matched a name that can mean several, such as `value`.

use std::collections::{BTreeMap, BTreeSet};

/// For each name, the names of the structs in which a field of that name has met a condition. The body's is empty.
#[derive(Debug, Default)]
pub(super) struct Meanings(BTreeMap<String, BTreeSet<String>>);

impl Meanings {
    /// Adds the field with a path.
    pub(super) fn add<'k>(&mut self, mut keys: impl DoubleEndedIterator<Item = &'k str>) {
        let Some(name) = keys.next_back() else { return };
        let parent = keys.next_back().unwrap_or_default();
        if !self.0.get(name).is_some_and(|parents| parents.contains(parent)) {
            self.0.entry(name.to_owned()).or_default().insert(parent.to_owned());
        }
    }

    pub(super) fn merge(&mut self, other: Self) {
        for (name, parents) in other.0 {
            self.0.entry(name).or_default().extend(parents);
        }
    }

    /// A sentence for each name, unless it has only matched the field that it names in full.
    pub(super) fn notes(&self) -> Vec<String> {
        let has_nested_field =
            |(_, parents): &(&String, &BTreeSet<String>)| parents.iter().any(|parent| !parent.is_empty());
        let note = |(name, parents): (&String, &BTreeSet<String>)| {
            let path = |parent: &String| {
                if parent.is_empty() { format!("the body's {name}") } else { format!("{parent}.{name}") }
            };
            let paths: Vec<String> = parents.iter().map(path).collect();
            format!("{name} can mean several fields, and has matched {}", paths.join(" and "))
        };
        self.0.iter().filter(has_nested_field).map(note).collect()
    }
}
