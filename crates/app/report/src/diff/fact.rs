//! Named facts of a subject, and those that differ between two subjects.

use std::collections::BTreeMap;
use std::hash::Hash;
use std::sync::Arc;

use foldhash::HashSet;

use super::value::{Item, Period, Reading, Unit, Value, distance};

/// In the order of the report: what someone changed comes before what follows from it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Kind {
    Software,
    Setting,
    /// A setting that is inferred from behavior.
    Estimate,
    Property,
    Error,
    Measure,
    Version,
}

impl Kind {
    /// Whether someone has changed such a fact, as opposed to what follows from a change.
    pub(super) fn is_cause(self) -> bool {
        matches!(self, Self::Software | Self::Setting | Self::Estimate | Self::Property)
    }
}

type Text = Arc<str>;

#[derive(Debug, Clone)]
struct Fact {
    heading: Arc<Heading>,
    value: Value,
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Heading {
    kind: Kind,
    /// The name is for programs, and the label for people.
    name: Text,
    label: Text,
    unit: Unit,
    /// For a rate: a subject without it has a rate of 0 if it has the fact with this name.
    witness: Option<&'static str>,
}

/// What the facts of subjects have in common. Copies for each client would take more memory than the models.
#[derive(Debug, Default)]
pub(super) struct Shared {
    headings: HashSet<Arc<Heading>>,
    items: HashSet<Arc<Vec<Item>>>,
}

/// A fact that a capture doesn't show isn't among them.
#[derive(Debug, Default)]
pub(super) struct Facts(Vec<Fact>);

#[derive(Debug)]
pub(super) struct Change {
    pub kind: Kind,
    pub name: Text,
    pub label: Text,
    pub unit: Unit,
    pub readings: [Reading; 2],
    pub size: f64,
}

#[derive(Debug, Default)]
pub(super) struct Outcome {
    /// The most important first.
    pub changes: Vec<Change>,
    /// Number of facts that both captures show.
    pub compared: u64,
    /// The software and settings that only one of them shows.
    pub unknown: Vec<Text>,
}

impl Facts {
    pub(super) fn add(
        &mut self,
        kind: Kind,
        (name, label): (impl Into<Text>, impl Into<Text>),
        unit: Unit,
        value: Value,
    ) {
        let heading = Arc::new(Heading { kind, name: name.into(), label: label.into(), unit, witness: None });
        self.0.push(Fact { heading, value });
    }

    /// Adds a fact without a unit, if it is known.
    pub(super) fn state(&mut self, kind: Kind, name: &'static str, value: Option<Value>) {
        if let Some(value) = value {
            self.add(kind, (name, name.replace('_', " ")), Unit::None, value);
        }
    }

    /// Adds the rate of something that other subjects may never do.
    pub(super) fn occur(&mut self, kind: Kind, (name, label): (String, String), value: Value, witness: &'static str) {
        let (name, label, witness) = (name.into(), label.into(), Some(witness));
        self.0.push(Fact { heading: Arc::new(Heading { kind, name, label, unit: Unit::PerSecond, witness }), value });
    }

    /// Removes what is wrong if messages or parts of them are missing.
    pub(super) fn forget_counts(&mut self) {
        self.0.retain(|fact| !matches!(fact.value, Value::Rate { .. } | Value::Ratio { .. }));
    }

    /// Frees what other subjects have too.
    pub(super) fn share(&mut self, shared: &mut Shared) {
        for fact in &mut self.0 {
            intern(&mut shared.headings, &mut fact.heading);
            if let Value::Set(set) = &mut fact.value {
                intern(&mut shared.items, &mut set.items);
            }
        }
        self.0.shrink_to_fit();
    }

    /// The facts of several instances as those of one subject.
    pub(super) fn sum<'f>(instances: impl ExactSizeIterator<Item = &'f Self>) -> Self {
        let (count, mut named) = (instances.len(), BTreeMap::<&str, (&Fact, Vec<&Value>)>::new());
        for fact in instances.flat_map(|facts| &facts.0) {
            named
                .entry(&fact.heading.name)
                .and_modify(|(_, others)| others.push(&fact.value))
                .or_insert((fact, Vec::new()));
        }
        let sums = named.into_values().map(|(first, others)| {
            let mut value = first.value.sum(&others);
            if let Value::Set(set) = &mut value {
                set.is_complete &= others.len() + 1 >= count;
            }
            Fact { heading: Arc::clone(&first.heading), value }
        });
        Self(sums.collect())
    }
}

fn intern<T: Hash + Eq>(known: &mut HashSet<Arc<T>>, own: &mut Arc<T>) {
    if let Some(equal) = known.get(own) {
        *own = Arc::clone(equal);
    } else {
        known.insert(Arc::clone(own));
    }
}

pub(super) fn compare(facts: [&Facts; 2], periods: [Period; 2]) -> Outcome {
    let sides = facts.map(|facts| facts.0.iter().map(|fact| (&*fact.heading.name, fact)).collect::<BTreeMap<_, _>>());
    let (mut outcome, never) = (Outcome::default(), Value::count(0, 0));
    for (name, fact) in sides.iter().flatten().collect::<BTreeMap<_, _>>() {
        let [before, after] = sides.each_ref().map(|side| {
            side.get(name)
                .map(|fact| &fact.value)
                .or_else(|| side.contains_key(fact.heading.witness?).then_some(&never))
        });
        let Some((before, after)) = before.zip(after) else {
            outcome.unknown.extend((fact.heading.kind <= Kind::Estimate).then(|| fact.heading.name.clone()));
            continue;
        };
        let Some(readings) = before.read(periods[0], after).zip(after.read(periods[1], before)) else { continue };
        let (readings, Heading { kind, name, label, unit, .. }) = (readings.into(), &*fact.heading);
        outcome.compared += 1;
        if let Some(size) = distance(&readings, *unit) {
            let (name, label) = (name.clone(), label.clone());
            outcome.changes.push(Change { kind: *kind, name, label, unit: *unit, readings, size });
        }
    }
    outcome.changes.sort_by_key(Change::rank);
    outcome
}

impl Change {
    pub(super) fn rank(&self) -> (Kind, i64) {
        (self.kind, (self.size * -1e9) as i64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_share_what_is_equal() {
        let mut shared = Shared::default();
        let clients = ["zstd", "lz4", "zstd"].map(|codec| {
            let mut facts = Facts::default();
            facts.state(Kind::Setting, "compression.type", Value::exactly([codec]));
            facts.share(&mut shared);
            facts
        });
        let items = |facts: &Facts| match &facts.0[0].value {
            Value::Set(set) => Arc::clone(&set.items),
            other => panic!("{other:?}"),
        };
        assert!(Arc::ptr_eq(&clients[0].0[0].heading, &clients[1].0[0].heading));
        assert!(Arc::ptr_eq(&items(&clients[0]), &items(&clients[2])));
        let sum = items(&Facts::sum(clients.iter()));
        assert_eq!(sum.iter().map(|(_, (text, _))| text).collect::<Vec<_>>(), ["lz4", "zstd"]);
        assert!(size_of::<Fact>() <= 48);
    }
}
