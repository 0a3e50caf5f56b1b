//! Merges a file, environment variables and options into the properties of one Kafka client.

use std::collections::BTreeMap;

use kafkascope_base::suggest::did_you_mean;
use kafkascope_base::text::sanitize;

use super::SettingsFile;
use super::key::{self, Key, NAMES, PROFILE, PROTOCOL};
use super::properties::Properties;

/// A key or the name of a variable, and its value.
pub type Setting = (String, String);

/// Where a client's settings come from. It doesn't implement `Debug`, because it has passwords.
#[derive(Default)]
pub struct Sources<'s> {
    pub file: Option<&'s SettingsFile>,
    /// That of the client, which is only known if the proxy starts it.
    pub environment: Option<&'s [Setting]>,
    /// These take precedence, and the last one most.
    pub options: Vec<Setting>,
}

/// A warning if the proxy has no use for a key that it was given.
pub fn unused_key(key: &str) -> Option<String> {
    let text = || format!("-X {} is ignored: the proxy doesn't use it{}", sanitize(key), did_you_mean(key, NAMES));
    Key::parse(key).is_none().then(text)
}

struct Entry<'e> {
    written: &'e str,
    key: Key<'e>,
    value: &'e str,
}

impl Sources<'_> {
    /// Returns the properties of the file, plus all other settings under Kafka's own keys. What is ambiguous becomes
    /// an error when it is used.
    pub(super) fn merge(&self, file: &Properties) -> Properties {
        let mut entries: Vec<_> = known(file.entries()).collect();
        // Clients that read Kafka's own keys don't read variables, which may then be about another cluster.
        if entries.iter().all(|entry| entry.key.prefixed.is_some()) {
            let variables = known(pairs(self.environment.unwrap_or_default()));
            entries.extend(variables.filter(|entry| entry.key.prefixed.is_some()));
        }
        let options: Vec<_> = known(pairs(&self.options)).collect();
        let profile = entries.iter().chain(&options).rfind(|it| it.key.name == PROFILE && it.key.profiles.is_none());
        let mut merged = file.clone();
        self.add_prefixed(&mut merged, file, &entries, profile.map(|entry| entry.value));
        for entry in &options {
            merged.set(entry.key.name, self.value(entry));
        }
        if merged.get(PROTOCOL) == Ok(None)
            && let Some((key, _)) = file.entries().find(|(key, value)| may_ask_for_tls(key, value))
        {
            let key = sanitize(key);
            merged.doubt(PROTOCOL, format!("cannot tell whether {key} applies; add -X {PROTOCOL}=VALUE"));
        }
        merged
    }

    fn add_prefixed(&self, merged: &mut Properties, file: &Properties, entries: &[Entry<'_>], profile: Option<&str>) {
        let is_active = |profiles: &str| profiles.split(',').any(|one| Some(one) == profile);
        let has_documents = file.raw("spring.config.activate.on-profile").is_some();
        // Those with a profile replace the same key without one.
        let mut active: BTreeMap<&str, &Entry<'_>> = BTreeMap::new();
        let general = entries.iter().filter(|entry| entry.key.profiles.is_none());
        for entry in general.chain(entries.iter().filter(|entry| entry.key.profiles.is_some_and(is_active))) {
            active.insert(entry.key.prefixed.unwrap_or(entry.written), entry);
        }
        let (mut first, mut doubts) = (BTreeMap::new(), Vec::new());
        let (prefixed, own): (Vec<_>, Vec<_>) = active.into_values().partition(|entry| entry.key.prefixed.is_some());
        first.extend(own.iter().map(|entry| (entry.key.name, *entry)));
        for entry in prefixed {
            let (name, value, written) = (entry.key.name, self.value(entry), sanitize(entry.written));
            let other = *first.entry(name).or_insert(entry);
            if has_documents {
                doubts.push((name, format!("{written} may depend on a Spring profile; add -X {name}=VALUE")));
            } else if self.value(other) != value {
                let other = sanitize(other.written);
                doubts.push((name, format!("{other} and {written} differ; choose with -X {name}=VALUE")));
            }
            merged.set(name, value);
        }
        // A guess could lead a test to the brokers of production.
        for entry in entries.iter().filter(|entry| entry.key.profiles.is_some() && profile.is_none()) {
            let written = sanitize(entry.written);
            doubts.push((entry.key.name, format!("{written} depends on the profile; add -X {PROFILE}=NAME")));
        }
        for (name, doubt) in doubts {
            merged.doubt(name, doubt);
        }
    }

    /// The value as a framework passes it to the client.
    fn value(&self, entry: &Entry<'_>) -> String {
        let value = entry.value.trim();
        if entry.key.prefixed.is_none() {
            return value.to_owned();
        }
        let value = self.environment.and_then(|variables| expand(value, variables)).unwrap_or_else(|| value.to_owned());
        // A resource of the class path is usually beside the properties.
        let schemes = ["file://", "file:", "classpath:/", "classpath:"];
        let path = schemes.iter().find_map(|scheme| value.strip_prefix(scheme));
        path.filter(|_| entry.key.name.ends_with(".location")).unwrap_or(&value).to_owned()
    }
}

fn pairs(settings: &[Setting]) -> impl Iterator<Item = (&str, &str)> {
    settings.iter().map(|(key, value)| (key.as_str(), value.as_str()))
}

fn known<'e>(pairs: impl Iterator<Item = (&'e str, &'e str)>) -> impl Iterator<Item = Entry<'e>> {
    pairs.filter_map(|(written, value)| Some(Entry { written, key: Key::parse(written)?, value }))
}

/// Whether it is `security.protocol` with a prefix or spelling that isn't known.
fn may_ask_for_tls(key: &str, value: &str) -> bool {
    key::letters(key).ends_with("securityprotocol")
        && Key::parse(key).is_none()
        && !key::letters(value).ends_with("plaintext")
}

/// Replaces `${VARIABLE}` and `${VARIABLE:default}`. None if anything else could provide a value.
fn expand(mut rest: &str, variables: &[Setting]) -> Option<String> {
    let mut expanded = String::new();
    while let Some((before, after)) = rest.split_once("${") {
        let (inner, after) = after.split_once('}').filter(|(inner, _)| !inner.contains("${"))?;
        let (name, default) = inner.split_once(':').map_or((inner, None), |(name, default)| (name, Some(default)));
        let value = pairs(variables).find(|(known, _)| *known == name).map(|(_, value)| value);
        expanded.extend([before, value.or(default.filter(|_| key::variable(name) == name))?]);
        rest = after;
    }
    Some(expanded + rest)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client_config::key::BOOTSTRAP;

    /// Settings are separated by `|`.
    fn get(name: &str, file: &str, environment: Option<&str>, options: &str) -> String {
        let settings = |text: &str| -> Vec<Setting> {
            text.split('|').filter_map(|it| it.split_once('=')).map(|(key, value)| (key.into(), value.into())).collect()
        };
        let environment = environment.map(settings);
        let sources = Sources { file: None, environment: environment.as_deref(), options: settings(options) };
        let merged = sources.merge(&Properties::parse(file.replace('|', "\n").as_bytes()).unwrap().0);
        merged.get(name).map_or_else(|error| error, |value| value.unwrap_or("unset").to_owned())
    }

    #[test]
    fn options_take_precedence_and_resolve_doubts() {
        let file = "spring.kafka.security.protocol=SSL|spring.kafka.admin.properties.security.protocol=PLAINTEXT";
        assert!(get(PROTOCOL, file, None, "").contains("differ; choose with -X security.protocol="));
        assert_eq!(get(PROTOCOL, file, None, "security.protocol=a|kafka.security.protocol=SASL_SSL"), "SASL_SSL");
        assert_eq!(get(BOOTSTRAP, "bootstrap.servers=a", None, "metadata.broker.list=b"), "b");
        assert_eq!(get(BOOTSTRAP, "bootstrap.servers=a", None, "bootstrap.servers="), "unset");
    }

    #[test]
    fn a_profile_is_never_guessed() {
        let file = "kafka.bootstrap.servers=a|%prod,stage.kafka.bootstrap.servers=b";
        assert!(get(BOOTSTRAP, file, None, "").contains("add -X quarkus.profile=NAME"));
        assert_eq!(get(BOOTSTRAP, file, None, "quarkus.profile=dev"), "a");
        assert_eq!(get(BOOTSTRAP, file, Some("QUARKUS_PROFILE=stage"), ""), "b");
        let file = "spring.kafka.bootstrap-servers=a|#---|spring.config.activate.on-profile=prod";
        assert!(get(BOOTSTRAP, file, None, "").contains("may depend on a Spring profile"));
    }

    #[test]
    fn reads_variables_unless_the_file_has_kafkas_own_keys() {
        let variables = Some("KAFKA_BOOTSTRAP_SERVERS=b|TLS=SSL");
        assert_eq!(get(BOOTSTRAP, "", variables, ""), "b");
        assert_eq!(get(BOOTSTRAP, "bootstrap.servers=a", variables, ""), "a");
        assert!(get(BOOTSTRAP, "spring.kafka.bootstrap-servers=a", variables, "").contains("differ"));
        assert_eq!(get(BOOTSTRAP, "spring.kafka.bootstrap-servers=${KAFKA_BOOTSTRAP_SERVERS:a:1}", variables, ""), "b");
        assert_eq!(get(BOOTSTRAP, "kafka.bootstrap.servers=${HOST:a}:${PORT:1}", Some(""), ""), "a:1");
        assert_eq!(get(PROTOCOL, "kafka.security.protocol=SASL_${TLS}", variables, ""), "SASL_SSL");
    }

    #[test]
    fn nothing_unclear_becomes_plain_text() {
        for (file, environment, expected) in [
            ("kafka.security.protocol=${TLS:PLAINTEXT}", None, "variables (${...})"),
            ("kafka.security.protocol=${app.protocol:PLAINTEXT}", Some(""), "variables (${...})"),
            ("kafka.security.protocol=${TLS}", Some(""), "variables (${...})"),
            ("app.kafka.security-protocol=SSL", None, "cannot tell whether app.kafka.security-protocol applies"),
            ("security_protocol=SASL_SSL", None, "cannot tell"),
        ] {
            let error = get(PROTOCOL, file, environment, "");
            assert!(error.contains(expected), "{file}: {error}");
        }
    }

    #[test]
    fn locations_of_spring_are_paths() {
        let file = "spring.kafka.ssl.trust-store-location=file:///etc/trust.p12";
        assert_eq!(get("ssl.truststore.location", file, None, ""), "/etc/trust.p12");
    }
}
