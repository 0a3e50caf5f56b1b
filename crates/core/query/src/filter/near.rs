//! Conditions that may have been meant instead of one that matches nothing.
//!
//! They are only candidates. Whoever suggests one has to find a message that it matches.

use super::parser::{literal, quote};
use super::{Field, Operator};

/// Where text can be in a record, the likeliest first.
const IN_RECORDS: [&str; 4] = ["records.value", "records.key", "records.headers.value", "records.headers.key"];

/// Candidates for a word that is searched for in the lines of messages.
pub(super) fn of_text(text: &str) -> Vec<String> {
    let mut near: Vec<String> = IN_RECORDS.iter().map(|name| format!("{name} contains {}", literal(text))).collect();
    if text.eq_ignore_ascii_case("tombstone") {
        near.push("records.value=null".to_owned());
    }
    // A line has only the start of a long list.
    near.extend(["topic", "group"].map(|name| format!("{name} contains {}", literal(text))));
    near
}

/// Candidates for the comparison of a field with one value.
pub(super) fn of_comparison(name: &str, field: &Field, operator: Operator, text: &str) -> Vec<String> {
    let value = literal(text);
    let is_number = text.parse::<i64>().is_ok();
    let mut near = Vec::new();
    match (field, operator) {
        (Field::Broker, Operator::Equal) if is_number => near.push(format!("broker_id={value}")),
        (Field::Side, Operator::Equal) => near.push(format!("{name}!={value}")),
        // Most fields are absent where they would be 0.
        (_, Operator::Equal) if text.trim_end_matches(char::is_alphabetic) == "0" => near.push(format!("not {name}")),
        (_, Operator::Equal | Operator::Contains) if !text.contains('*') => {
            if operator == Operator::Equal {
                near.push(format!("{name} contains {value}"));
            }
            near.push(format!("{name} matches {}", quote(&format!("(?i){}", regex::escape(text)))));
        }
        _ => {}
    }
    let is_in_record = matches!(field, Field::Header(_)) || IN_RECORDS.iter().any(|path| path.ends_with(name));
    if is_in_record && matches!(operator, Operator::Equal | Operator::Contains) {
        near.extend(IN_RECORDS.iter().filter(|path| **path != name).map(|path| format!("{path} contains {value}")));
    }
    near
}
