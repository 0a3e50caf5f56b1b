//! The settings of a client, as its library names them.

use kafkascope_findings::setting;
use kafkascope_models::description::{Profile, Setting};
use kafkascope_models::model::{Library, SettingValue};
use kafkascope_models::observation::{Symbol, Symbols};
use serde_json::{Value, json};

use super::Facts;

pub(super) fn name(client: &Profile<'_>, name: &'static str) -> &'static str {
    name_in(client.library, name)
}

pub(crate) fn name_in(library: Option<Library>, name: &str) -> &str {
    let key = match name {
        "max.poll.interval.ms" => "max.poll.interval.ms:rebalance",
        "auto.offset.reset" => "auto.offset.reset:start",
        "enable.idempotence" => "enable.idempotence:observed",
        _ => name,
    };
    library.and_then(|library| setting(key, library)).unwrap_or(name)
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

pub(super) fn is_default(facts: &Facts<'_>, client: &Profile<'_>, setting: &Setting) -> Option<bool> {
    kafkascope_findings::is_default(client, setting, facts.names)
}

/// Those that no library that it may use has by default, without names of its own choice.
pub(super) fn unusual(facts: &Facts<'_>, client: &Profile<'_>) -> Vec<String> {
    let settings = client.settings.iter().filter(|it| !it.is_pace() && it.value.names().is_empty());
    settings.filter(|it| is_default(facts, client, it) == Some(false)).map(|it| assignment(facts, client, it)).collect()
}

pub(super) fn text(facts: &Facts<'_>, client: &Profile<'_>) -> String {
    // The group is named with what it reads, and paces with what they are the pace of.
    let settings = client.settings.iter().filter(|setting| setting.name != "group.id" && !setting.is_pace());
    let all: Vec<_> = settings.map(|it| (is_default(facts, client, it), assignment(facts, client, it))).collect();
    let parts =
        [(Some(false), "non-default: "), (None, "observed: "), (Some(true), "default: ")].map(|(kind, prefix)| {
            let texts: Vec<&str> = all.iter().filter(|(own, _)| *own == kind).map(|(_, text)| &**text).collect();
            match kind {
                _ if texts.is_empty() => None,
                Some(true) if facts.scope.is_all() => Some(format!(
                    "{} at {}",
                    texts.len(),
                    if texts.len() == 1 { "its default" } else { "their defaults" }
                )),
                _ => Some(format!("{prefix}{}", texts.join(" "))),
            }
        });
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
}

fn assignment(facts: &Facts<'_>, client: &Profile<'_>, setting: &Setting) -> String {
    let name = name(client, setting.name);
    let text = |value: &SettingValue| value_as(name, value.text(facts.names)) + unit_in(client.library, setting.name);
    let values: Vec<String> = [&setting.value].into_iter().chain(&setting.others).map(text).collect();
    format!("{name}{}{}", if setting.is_estimate() { '≈' } else { '=' }, values.join("|"))
}
