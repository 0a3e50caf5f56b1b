//! Settings inside of one value: options for a JVM, and Spring's JSON.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

use crate::client_config::Setting;
use crate::client_config::key::letters;

const MAX_DEPTH: usize = 32;
const MAX_KEY: usize = 1024;

pub(super) fn is_json(name: &str) -> bool {
    letters(name) == "springapplicationjson"
}

/// The settings in the value of a variable or argument.
pub(super) fn settings(name: &str, text: &str) -> Vec<Setting> {
    find(name, text).into_iter().map(|(setting, _)| setting).collect()
}

/// Replaces the values for which `new` has one, and keeps all other bytes. None if there is none.
pub(crate) fn edited(name: &str, text: &str, new: &dyn Fn(&str, &str) -> Option<String>) -> Option<String> {
    let (mut edited, mut done) = (String::new(), 0);
    for ((key, old), written) in find(name, text) {
        let Some(value) = new(&key, &old) else { continue };
        let value = match written.chars().next() {
            _ if is_json(name) => serde_json::to_string(&value).ok()?,
            _ if value.contains([' ', '"', '\'']) => continue,
            Some(quote @ ('"' | '\'')) => format!("{quote}{value}{quote}"),
            _ => value,
        };
        let place = text.substr_range(written)?;
        edited.extend([text.get(done..place.start)?, &value]);
        done = place.end;
    }
    (done > 0).then_some(edited + text.get(done..)?)
}

/// Each setting, and the part of the text that has its value.
fn find<'t>(name: &str, text: &'t str) -> Vec<(Setting, &'t str)> {
    let mut found = Vec::new();
    if is_json(name) {
        add_json("", text, MAX_DEPTH, &mut found);
        found.sort_by_key(|(_, written)| written.as_ptr());
    } else if ["opts", "options", "arguments", "args"].iter().any(|end| letters(name).ends_with(end)) {
        let mut quote = None;
        let words = text.split(|c: char| {
            if quote.take_if(|quote| *quote == c).is_none() && quote.is_none() && "\"'".contains(c) {
                quote = Some(c);
            }
            quote.is_none() && c.is_whitespace()
        });
        let options = words.map(unquoted).filter_map(|word| word.strip_prefix("-D").or(word.strip_prefix("--")));
        let pairs = options.filter_map(|option| option.split_once('='));
        found.extend(pairs.map(|(key, value)| ((key.to_owned(), unquoted(value).to_owned()), value)));
    }
    found
}

fn unquoted(text: &str) -> &str {
    ['"', '\''].into_iter().find_map(|quote| text.strip_prefix(quote)?.strip_suffix(quote)).unwrap_or(text)
}

fn add_json<'t>(path: &str, text: &'t str, depth: usize, found: &mut Vec<(Setting, &'t str)>) {
    let Some(depth) = depth.checked_sub(1).filter(|_| path.len() <= MAX_KEY) else { return };
    if let Ok(entries) = serde_json::from_str::<BTreeMap<String, &RawValue>>(text) {
        for (key, value) in entries {
            add_json(format!("{path}.{key}").trim_start_matches('.'), value.get(), depth, found);
        }
    } else if let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(text) {
        for (index, item) in items.into_iter().enumerate() {
            add_json(&format!("{path}[{index}]"), item.get(), depth, found);
        }
    } else if !path.is_empty() && text != "null" {
        found.push(((path.to_owned(), serde_json::from_str(text).unwrap_or_else(|_| text.to_owned())), text));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_all_other_bytes() {
        let new = |key: &str, old: &str| (key.starts_with("a.b") && old == "OLD").then(|| "new".to_owned());
        for (name, text) in [
            ("JAVA_OPTS", "-Xmx1g  -Da.b=@ \"-Da.b=@\" -Dc='it -Da.b=OLD \"' -Da.b='@'"),
            ("SPRING_APPLICATION_JSON", r#" {"z": 1.0, "a.b":"@", "a": {"c": "OLD", "b": [ "@" ]}}"#),
        ] {
            assert_eq!(edited(name, &text.replace('@', "OLD"), &new).unwrap(), text.replace('@', "new"));
        }
    }

    #[test]
    fn random_options_survive_putting_values_back() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..3000 {
            let parts = ["-Da=", "--", "=", " ", "\"", "'", "ü"];
            let text: String = (0..random.usize(..10)).map(|_| random.choice(parts).unwrap()).collect();
            assert!(edited("OPTS", &text, &|_, old| Some(old.into())).is_none_or(|same| same == text), "{text}");
        }
    }
}
