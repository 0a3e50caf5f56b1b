//! The names, values and units of settings in each client library.

use kafkascope_findings::setting;
use kafkascope_models::model::{Library, SettingValue};
use kafkascope_models::observation::{Symbol, Symbols};
use serde_json::{Value, json};

/// The name that a library has for one of Java's settings, or else Java's.
pub(crate) fn name_in(library: Option<Library>, name: &str) -> &str {
    library.and_then(|library| own_name(library, name)).unwrap_or(name)
}

/// `None` if the library has no such setting.
pub(crate) fn own_name(library: Library, name: &str) -> Option<&'static str> {
    let key = match name {
        "max.poll.interval.ms" => "max.poll.interval.ms:rebalance",
        "auto.offset.reset" => "auto.offset.reset:start",
        "enable.idempotence" => "enable.idempotence:observed",
        _ => name,
    };
    setting(key, library)
}

/// The value of a setting under the name that a library has for it.
pub(crate) fn value_as(name: &str, value: String) -> String {
    match name {
        "readUncommitted" | "fromBeginning" => matches!(&*value, "read_uncommitted" | "earliest").to_string(),
        "DisableIdempotentWrite" => (value == "false").to_string(),
        _ => value,
    }
}

/// Go's libraries take durations, in which a plain number would be nanoseconds. `name` is Java's.
pub(crate) fn unit_in(library: Option<Library>, name: &str) -> &'static str {
    let is_go = matches!(library, Some(Library::Sarama | Library::FranzGo)) && name_in(library, name) != name;
    if is_go && name.rsplit('.').next() == Some("ms") { "ms" } else { "" }
}

pub(crate) fn json(value: &SettingValue, names: &Symbols) -> Value {
    let name = |symbol: &Symbol| json!(String::from_utf8_lossy(names.bytes(*symbol)));
    match value {
        SettingValue::Number(number) => json!(number),
        SettingValue::Flag(flag) => json!(flag),
        SettingValue::Word(word) => json!(word),
        SettingValue::Name(symbol) => name(symbol),
        SettingValue::Names(symbols) => symbols.iter().map(name).collect(),
    }
}
