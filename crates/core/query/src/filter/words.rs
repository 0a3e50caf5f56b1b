//! Decides whether a word that is no field may be searched for as text. Often it is part of a condition in another
//! language, and searching for it would select the wrong messages.

use kafkascope_base::text::is_unsafe;

use super::parser::quote;

/// What precedes a word.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum After<'t> {
    /// A field that is usually compared: `topic orders`.
    Field(&'t str),
    /// A field that is a condition by itself: `error orders`.
    Flag,
    /// A value that a unit or more digits could continue: `size > 5 parsecs`.
    Quantity,
    /// Another value of this field.
    Value(&'t str),
    /// A comparison of this field and `or`: `topic = orders or payments`.
    Alternative(&'t str),
    /// Nothing that the word could belong to.
    Other,
}

/// In Wireshark, these select what all Kafka messages have in common.
pub(super) fn matches_all(word: &str) -> bool {
    matches!(word, "frame" | "kafka" | "tcp")
}

/// Why text can't follow, even in quotes.
pub(super) fn misplaced(after: After<'_>) -> Option<String> {
    let After::Field(name) = after else { return None };
    Some(format!("expected an operator after {name}, such as = or >; to search for text, put `and` before it"))
}

/// The error for an operator of SQL or of a programming language that compares a field with a pattern.
pub(super) fn pattern_operator(field: &str, word: &str, pattern: &str, is_negated: bool) -> Option<String> {
    let (equal, not) = if is_negated { ("!=", "not ") } else { ("=", "") };
    let with_stars = |pattern: &str| format!("{field}{equal}{}", quote(pattern));
    let condition = match word.to_ascii_lowercase().replace('_', "").as_str() {
        "like" => with_stars(&pattern.replace('%', "*")),
        "startswith" => with_stars(&format!("{pattern}*")),
        "endswith" => with_stars(&format!("*{pattern}")),
        "ilike" => {
            let expression = regex::escape(pattern).replace('%', ".*");
            format!("{not}{field} matches {}", quote(&format!("(?i)^{expression}$")))
        }
        _ => return None,
    };
    Some(format!("{word} isn't an operator; write {condition}"))
}

/// Why a word in lower case isn't searched for. `is_alone` says that it is the whole filter.
pub(super) fn objection(word: &str, after: After<'_>, is_alone: bool) -> Option<String> {
    const PROTOCOLS: [&str; 10] = ["_ws", "eth", "frame", "ip", "ipv6", "kafka", "ssl", "tcp", "tls", "udp"];
    const CAPTURE_FILTER: [&str; 8] = ["dst", "host", "ip6", "net", "port", "portrange", "src", "vlan"];
    const OPERATORS: [&str; 13] = [
        "between", "but", "equals", "except", "exists", "false", "is", "like", "null", "true", "where", "without",
        "xor",
    ];
    let is_number = word.bytes().all(|digit| digit.is_ascii_digit());
    let problem = match after {
        After::Field(_) => return misplaced(after),
        After::Quantity => "not a unit; quote values that have spaces".to_owned(),
        After::Alternative(name) => format!("expected a condition; for several values, write {name} in {{a, b}}"),
        After::Flag | After::Value(_) if is_number => "expected a field and an operator before the number".to_owned(),
        _ if PROTOCOLS.contains(&word.split('.').next().unwrap_or(word)) && (!is_alone || word.contains('.')) => {
            "filters only select Kafka messages; `-f help` lists their fields".to_owned()
        }
        _ if word.contains('*') => "* only works in values, as in topic=orders-*".to_owned(),
        _ if is_alone => return None,
        _ if CAPTURE_FILTER.contains(&word) => {
            "this isn't a capture filter; use address=10.0.0.7 or address=:9092".to_owned()
        }
        _ if OPERATORS.contains(&word) || !word.contains(|c: char| c.is_alphanumeric() || matches!(c, '→' | '←')) => {
            "unknown operator".to_owned()
        }
        _ => return None,
    };
    Some(format!("{problem} (to search for this text, quote it)"))
}

/// Whether a character is invisible, or what word processors and input methods make of ASCII.
pub(super) fn is_lookalike(character: char) -> bool {
    is_unsafe(character)
        || matches!(character, '\u{2010}'..='\u{2015}' | '\u{2200}'..='\u{22ff}' | '\u{ff01}'..='\u{ff5e}')
}
