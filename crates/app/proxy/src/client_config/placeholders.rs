//! Fills in `${NAME}` and `${NAME:default}`, as Spring Boot and Quarkus do.

use std::cell::Cell;
use std::collections::BTreeMap;

use super::{Setting, key};

const MAX_DEPTH: usize = 16;
/// Bytes to read for all values, since each can refer to others many times.
const MAX_WORK: usize = 16 << 20;

/// What placeholders can refer to.
pub(crate) struct Placeholders<'p> {
    arguments: BTreeMap<String, &'p str>,
    variables: BTreeMap<&'p str, &'p str>,
    /// None for a key with several possible values.
    files: BTreeMap<String, Option<&'p str>>,
    /// Whether a property that isn't here has no value.
    is_complete: bool,
    work: Cell<usize>,
}

impl<'p> Placeholders<'p> {
    pub(crate) fn new(arguments: &'p [Setting], variables: &'p [Setting], is_complete: bool) -> Self {
        Self {
            arguments: arguments.iter().map(|(key, value)| (canonical(key), value.as_str())).collect(),
            variables: variables.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect(),
            files: BTreeMap::new(),
            is_complete,
            work: Cell::new(MAX_WORK),
        }
    }

    /// Adds a setting of a file. Those that are certain to apply must come first.
    pub(crate) fn add(&mut self, key: &str, value: &'p str, is_certain: bool) {
        let known = self.files.entry(canonical(key)).or_insert(is_certain.then_some(value));
        *known = known.filter(|known| *known == value);
    }

    /// The value that an argument or variable gives a key.
    pub(crate) fn of_command(&self, key: &str) -> Option<&'p str> {
        let names = [key.to_owned(), key::variable(&key.replace('-', "")), key::variable(key)];
        let variable = || names.iter().find_map(|name| self.variables.get(name.as_str()));
        self.arguments.get(&canonical(key)).or_else(variable).copied()
    }

    /// None if a value isn't known.
    pub(crate) fn expand(&self, text: &str) -> Option<String> {
        self.expand_within(text, MAX_DEPTH)
    }

    fn expand_within(&self, mut rest: &str, depth: usize) -> Option<String> {
        self.work.set(self.work.get().checked_sub(rest.len() + 64)?);
        let mut expanded = String::new();
        while let Some((before, after)) = rest.split_once("${") {
            let mut open = 1;
            let (inner, after) = after.split_once(|c| {
                open += i32::from(c == '{') - i32::from(c == '}');
                open == 0
            })?;
            let (name, default) = inner.split_once(':').map_or((inner, None), |(name, default)| (name, Some(default)));
            let value = match (self.of_command(name), self.files.get(&canonical(name))) {
                _ if name.contains('$') => return None,
                (Some(value), _) => value,
                (None, Some(value)) => (*value)?,
                (None, None) => default.filter(|_| self.is_complete || key::is_variable(name))?,
            };
            expanded.extend([before, &self.expand_within(value, depth.checked_sub(1)?)?]);
            rest = after;
        }
        Some(expanded + rest)
    }
}

/// `${app.kafka-host}` finds `app.kafkaHost`, but `${APP_KAFKA_HOST}` doesn't.
fn canonical(key: &str) -> String {
    if key::is_variable(key) { key.to_owned() } else { key.replace(['-', '_'], "").to_ascii_lowercase() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fills_in_only_what_is_known() {
        let variables = [("APP_PORT".to_owned(), "2".to_owned())];
        let mut known = Placeholders::new(&[], &variables, false);
        for (key, value) in [("app.myHost", "a"), ("app.port", "1"), ("two", "a"), ("two", "b"), ("me", "${me}${me}")] {
            known.add(key, value, true);
        }
        assert_eq!(known.expand("${UNSET:${app.my-host}:${app.port}},b").unwrap(), "a:2,b");
        for text in ["${two}", "${me}", "${unseen:a}", "${UNSET}", "${app.port"] {
            assert_eq!(known.expand(text), None, "{text}");
        }
    }
}
