//! Suggestions for the word that is being typed in a filter.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::{
    FIELDS, FieldInfo, FieldType, SPECIAL, find_field, find_field_of_records, literal, quote,
};
use regex::Regex;

use super::seen::SeenValues;

/// Words that could replace the one before the cursor.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Completion {
    /// Where the word starts, in bytes.
    pub(crate) start: usize,
    pub(crate) words: Vec<String>,
    /// The word that was inserted.
    pub(crate) selected: Option<usize>,
}

/// A field, its operator, and the beginning of a value at the end of the text.
static VALUE: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let operator = r"(?:\s+(?:contains|matches|in)\s|\s*(?:!=|[=<>]=?))";
    let value = format!(r#"(?:"[^"]*|[^\s{SPECIAL}]*)"#);
    Regex::new(&format!(r"([\w.]+){operator}\s*(?:\{{(?:[^}}]*,)?\s*)?({value})$")).ok()
});

impl Completion {
    /// Suggests fields, or values if an operator comes before the word.
    pub(crate) fn new(before: &str, catalog: &Catalog, seen: &SeenValues) -> Self {
        if let Some(found) = VALUE.as_ref().and_then(|value| value.captures(before))
            && let (Some(field), Some(value)) = (found.get(1), found.get(2))
        {
            let typed = value.as_str();
            let mut found = Self::with(before, typed, values(field.as_str(), catalog, seen).into_iter());
            let write = if typed.starts_with('"') { quote } else { literal };
            found.words.iter_mut().for_each(|value| *value = write(value));
            return found;
        }
        if before.matches('"').count() % 2 == 1 {
            return Self::default();
        }
        let start = before.rfind(|c: char| c.is_whitespace() || SPECIAL.contains(c));
        let typed = before.get(start.map_or(0, |at| at + 1)..).unwrap_or_default();
        let typed = typed.strip_prefix('-').unwrap_or(typed);
        let fields = fields_for_filters().map(|info| info.name.to_owned());
        // Names of APIs are conditions by themselves, but there are too many to suggest all.
        let apis = catalog.apis().into_iter().filter(|_| !typed.is_empty()).map(|api| api.name.clone());
        Self::with(before, typed, fields.chain(apis))
    }

    /// Selects the words that start with what was typed, or contain it if there are none.
    fn with(before: &str, typed: &str, words: impl Iterator<Item = String>) -> Self {
        let lower = typed.trim_start_matches('"').to_lowercase();
        let position = |word: &String| word.to_lowercase().find(&lower);
        let mut words: Vec<String> = words.filter(|word| position(word).is_some()).collect();
        if words.iter().any(|word| position(word) == Some(0)) {
            words.retain(|word| position(word) == Some(0));
        }
        // The word is already complete.
        if matches!(words.as_slice(), [word] if word == typed) {
            words.clear();
        }
        Self { start: before.len() - typed.len(), words, selected: None }
    }

    /// Selects the next or the previous word.
    pub(crate) fn step(&mut self, is_backward: bool) -> Option<String> {
        let last = self.words.len().checked_sub(1)?;
        let next = match (self.selected, is_backward) {
            (None | Some(0), true) => last,
            (Some(selected), true) => selected - 1,
            (Some(selected), false) if selected < last => selected + 1,
            (_, false) => 0,
        };
        self.selected = Some(next);
        self.words.get(next).cloned()
    }
}

/// The fields of the list and of the view of records, with each name once.
pub(crate) fn fields_for_filters() -> impl Iterator<Item = &'static FieldInfo> {
    let is_meant = |info: &&FieldInfo| find_filter_field(info.name).is_some_and(|meant| meant.field == info.field);
    FIELDS.iter().filter(is_meant)
}

/// What a name means in the list, or else in the view of records.
pub(crate) fn find_filter_field(name: &str) -> Option<FieldInfo> {
    find_field(name).or_else(|| find_field_of_records(name))
}

/// Values that a field can have, or has in the capture.
fn values(field: &str, catalog: &Catalog, seen: &SeenValues) -> BTreeSet<String> {
    let Some(info) = find_filter_field(field) else { return BTreeSet::new() };
    match info.ty {
        FieldType::Api => catalog.apis().iter().map(|api| api.name.clone()).collect(),
        FieldType::Code(name) => {
            let codes = catalog.enumerations().by_name(name).map_or_default(|found| found.codes.as_slice());
            codes.iter().map(|code| code.name.clone()).collect()
        }
        FieldType::Side => ["request", "response"].map(str::to_owned).into(),
        FieldType::Flag => ["true", "false"].map(str::to_owned).into(),
        _ => seen.of(info.name).map(str::to_owned).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_fields_and_values() {
        let catalog = Catalog::builtin();
        let mut seen = SeenValues::default();
        for (field, value) in [("topic", "orders"), ("topic", "order status"), ("group", "orders-app")] {
            seen.add(field, value.as_bytes());
        }
        let suggested = |text: &str| {
            let completion = Completion::new(text, &catalog, &seen);
            let words: Vec<&str> = completion.words.iter().take(3).map(String::as_str).collect();
            (completion.start, words.join("|"))
        };
        for (text, start, words) in [
            ("lat", 0, "latency"),
            ("latency", 0, ""),
            ("not (top", 5, "topic|topic_id"),
            ("-prod", 1, "producer_id|producer_epoch|Produce"),
            ("api=joi", 4, "JoinGroup"),
            ("error == not_l", 9, "NOT_LEADER_OR_FOLLOWER"),
            ("topic == ", 9, "\"order status\"|orders"),
            ("fetch topic == \"ord", 15, "\"order status\"|\"orders\""),
            ("topic in {orders, o", 18, "\"order status\"|orders"),
            ("group contains o", 15, "orders-app"),
            ("tls == t", 7, "true"),
            ("latency > 1", 10, ""),
            ("fetch \"ord", 0, ""),
        ] {
            assert_eq!(suggested(text), (start, words.to_owned()), "{text}");
        }
    }
}
