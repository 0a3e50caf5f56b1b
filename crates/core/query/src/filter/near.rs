//! Conditions that may have been meant instead of one that matches nothing.
//!
//! They are only candidates. Whoever suggests one has to find a message that it matches. The notes only name a field.

use kafkascope_base::suggest::is_typo_of;

use super::parser::{literal, quote};
use super::{FIELDS, Field, FieldType, Operator, Source};

/// Where text can be in a record, the likeliest first.
const IN_RECORDS: [&str; 4] = ["records.value", "records.key", "records.headers.value", "records.headers.key"];

/// What people call a field that is a condition by itself.
const SYNONYMS: [(&str, &[&str]); 3] = [
    ("fault", &["malformed", "invalid", "corrupt", "corrupted", "faulty", "damaged", "broken"]),
    ("error", &["failed", "failure", "failures", "exception"]),
    ("gap", &["truncated", "incomplete"]),
];

/// Fields in the bodies of a few messages, and the fields that have such a value for every connection.
const OF_CONNECTIONS: [(&str, &str); 2] = [("port", "tcp.port"), ("host", "address")];

/// The field that a word stands for or is a typo of, if that field is a condition by itself.
fn flag_for(word: &str) -> Option<&'static str> {
    let word = word.to_ascii_lowercase();
    if let Some((flag, _)) = SYNONYMS.iter().find(|(_, synonyms)| synonyms.contains(&word.as_str())) {
        return Some(flag);
    }
    let of_messages = FIELDS.iter().filter(|info| info.field.source() != Source::Row);
    let flags = of_messages.filter(|info| info.ty == FieldType::Flag || info.field == Field::Error);
    // Many words are one letter away from a short name.
    flags.map(|info| info.name).find(|flag| flag.len() > 3 && is_typo_of(&word, flag))
}

/// Names the field that may have been meant by a word that is searched for as text.
pub(super) fn note_on_word(word: &str) -> Option<String> {
    let info = FIELDS.iter().find(|info| Some(info.name) == flag_for(word))?;
    Some(format!("did you mean the field {} ({})?", info.name, info.about))
}

fn field_of_connections(name: &str) -> Option<&'static str> {
    OF_CONNECTIONS.iter().find(|(in_body, _)| in_body.eq_ignore_ascii_case(name)).map(|(_, field)| *field)
}

/// Names the field that may have been meant by the name in a comparison.
pub(super) fn note_on_name(name: &str) -> Option<String> {
    if name.eq_ignore_ascii_case("lag") {
        return Some(
            "lag is a field of share groups; for the lag of consumers, use `kafkascope stats --by group`".to_owned(),
        );
    }
    let field = field_of_connections(name)?;
    Some(format!("{name} is a field in the body, as in Metadata responses; for that of a connection, use {field}"))
}

/// Candidates for a word that is searched for in the lines of messages.
pub(super) fn of_text(text: &str) -> Vec<String> {
    let mut near = Vec::from_iter(flag_for(text).map(str::to_owned));
    near.extend(IN_RECORDS.iter().map(|name| format!("{name} contains {}", literal(text))));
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
        (_, Operator::Equal) if let Some(field) = field_of_connections(name) => near.push(format!("{field}={value}")),
        (Field::Side, Operator::Equal) => near.push(format!("{name}!={value}")),
        // Most fields are absent where they would be 0.
        (_, Operator::Equal) if text.trim_end_matches(char::is_alphabetic) == "0" => near.push(format!("not {name}")),
        // After `=`, the dot of a regular expression is an ordinary character.
        (_, Operator::Equal) if text.contains(".*") => {
            near.push(format!("{name}={}", literal(&text.replace(".*", "*"))));
            near.push(format!("{name} matches {}", quote(text)));
        }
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
