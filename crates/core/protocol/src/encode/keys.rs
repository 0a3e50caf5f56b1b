//! The keys of objects: their other spellings, and the errors for unknown ones.

use kafkascope_base::suggest::did_you_mean;

use super::error::{EncodeError, invalid};
use super::json::members::Converted;
use super::value::Object;

/// Whether two names differ at most in case and in the separators of their words, like `TimeoutMs` and `timeout_ms`.
pub fn is_same_name(left: &str, right: &str) -> bool {
    fn letters(name: &str) -> impl Iterator<Item = u8> {
        name.bytes().filter(|byte| !matches!(byte, b'_' | b'-' | b' ')).map(|byte| byte.to_ascii_lowercase())
    }
    letters(left).eq(letters(right))
}

/// Whether `stated` is a spelling of `key`. A leading underscore can be left out, but not added, because `_value` has
/// another meaning than `value`.
pub fn is_spelling(stated: &str, key: &str) -> bool {
    (key.starts_with('_') || !stated.starts_with('_')) && is_same_name(stated, key)
}

/// Keys that `export` writes and that change no byte. In another spelling, somebody expects them to do something.
#[rustfmt::skip]
const WITHOUT_EFFECT: &[&str] = &[
    "_logOffset", "_crcValid", "_decodeNotes", "_unreadableFrom", "_precision", "_tls", "clientName", "brokerName",
    "streamOffset", "latencyMs", "outOfOrder", "proxyTimeMs", "expectedCorrelationId", "_instance", "_hex", "cutBy",
    "topicInferred",
];

/// The keys of a kind of object that has no schema.
pub(super) struct Keys {
    /// The keys, as `export` spells them.
    pub(super) known: &'static [&'static str],
    /// Other names, each with the key that it stands for.
    pub(super) aliases: &'static [(&'static str, &'static str)],
    /// What to write instead of an unknown key.
    pub(super) advice: &'static str,
}

impl Keys {
    /// Gives all keys of an object their usual spelling, and refuses unknown ones.
    pub(super) fn normalize(&self, object: &mut Object) -> Converted<()> {
        self.respell(object)?;
        match object.keys().find(|key| !self.known.contains(key)) {
            Some(key) => Err(unknown_key(key, "unknown key", self.known, self.advice)),
            None => Ok(()),
        }
    }

    /// Gives the known keys of an object their usual spelling.
    pub(super) fn respell(&self, object: &mut Object) -> Converted<()> {
        respell(object, &|stated| self.find(stated))
    }

    pub(super) fn find(&self, stated: &str) -> Option<&'static str> {
        let known = || self.known.iter().copied();
        let by_alias = || self.aliases.iter().find(|(alias, _)| is_spelling(stated, alias)).map(|(_, key)| *key);
        known()
            .find(|key| *key == stated)
            .or_else(|| known().find(|key| !WITHOUT_EFFECT.contains(key) && is_spelling(stated, key)))
            .or_else(by_alias)
    }
}

/// Renames the members for which `usual_key` has another key.
pub(super) fn respell<'k>(object: &mut Object, usual_key: &dyn Fn(&str) -> Option<&'k str>) -> Converted<()> {
    let mut renamings = Vec::new();
    for stated in object.keys() {
        if let Some(key) = usual_key(stated)
            && key != stated
        {
            renamings.push((stated.to_owned(), key));
        }
    }
    for (stated, key) in renamings {
        if object.contains_key(key) {
            return Err(invalid(format!("states {key} a second time; delete one of them")).inside(&shortened(&stated)));
        }
        let json = object.remove(&stated).unwrap_or_default();
        object.insert(key, json);
    }
    Ok(())
}

/// Refuses all keys but these, in exactly this spelling.
pub(super) fn check_keys(object: &Object, known: &[&str]) -> Converted<()> {
    match object.keys().find(|key| !known.contains(key)) {
        Some(key) => Err(unknown_key(key, "unknown key", known, &format!("The keys here are: {}", known.join(", ")))),
        None => Ok(()),
    }
}

/// An error that names the similar ones among the `known` keys. `advice` is a sentence.
pub(super) fn unknown_key(key: &str, problem: &str, known: &[&str], advice: &str) -> EncodeError {
    let key = shortened(key);
    if is_undecoded(&key) {
        return invalid("these bytes weren't decoded; replace them with fields").inside(&key);
    }
    let question = did_you_mean(&key, known.iter().copied());
    let end = if question.is_empty() { "." } else { &question };
    invalid(format!("{problem}{end} {advice}")).inside(&key)
}

/// If an object has several such keys, they are numbered.
pub(super) fn is_undecoded(key: &str) -> bool {
    key.starts_with("_undecoded") || key.starts_with("_trailing")
}

/// As much of a name as is worth showing or comparing with others.
pub(super) fn shortened(name: &str) -> String {
    name.chars().take(100).collect()
}
