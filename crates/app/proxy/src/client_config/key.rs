//! Recognizes the settings that the proxy uses, also under the names that Spring Boot and Quarkus have for them.

use std::collections::BTreeMap;

/// A key or the name of a variable, and its value.
pub type Setting = (String, String);

pub(crate) const BOOTSTRAP: &str = "bootstrap.servers";
pub(crate) const PROTOCOL: &str = "security.protocol";
/// Chooses among keys that start with `%PROFILE.`.
pub(super) const PROFILE: &str = "quarkus.profile";
/// Profiles that apply where the chosen ones have no value.
pub(super) const PARENT: &str = "quarkus.config.profile.parent";
/// Chooses among Spring's files and documents.
pub(super) const ACTIVE: &str = "spring.profiles.active";
/// Stands for the keys that say where Spring's files are.
pub(super) const LOCATION: &str = "spring.config.location";
/// Stands for all keys that make a framework read further settings.
pub(crate) const IMPORT: &str = "spring.config.import";

pub(super) const NAMES: [&str; 31] = [
    BOOTSTRAP,
    PROTOCOL,
    "config.providers",
    "enable.ssl.certificate.verification",
    "metadata.broker.list",
    "sasl.mechanism",
    "sasl.mechanisms",
    "security.providers",
    "ssl.bundle",
    "ssl.ca.location",
    "ssl.ca.pem",
    "ssl.certificate.location",
    "ssl.certificate.pem",
    "ssl.crl.location",
    "ssl.enabled.protocols",
    "ssl.endpoint.identification.algorithm",
    "ssl.engine.factory.class",
    "ssl.engine.location",
    "ssl.key.location",
    "ssl.key.password",
    "ssl.key.pem",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.provider",
    "ssl.trustmanager.algorithm",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "tls-configuration-name",
];

pub(super) const JAAS: &str = "sasl.jaas.config";
pub(super) const USERNAME: &str = "sasl.username";
pub(super) const PASSWORD: &str = "sasl.password";
/// Only asking a broker for topic names uses these. `-X` can't give them, because the process list would show them.
const LOGIN: [&str; 3] = [JAAS, USERNAME, PASSWORD];

/// A key that the proxy uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Key<'k> {
    /// As Kafka's Java client has it, if it does.
    pub(crate) name: &'static str,
    /// As it was written, but without profiles. None for the keys of Kafka's clients themselves.
    pub(crate) prefixed: Option<&'k str>,
    /// `dev,test` in `%dev,test.kafka.bootstrap.servers`.
    pub(super) profiles: Option<&'k str>,
}

impl<'k> Key<'k> {
    /// Takes the key of a property or the name of an environment variable.
    pub(crate) fn parse(text: &'k str) -> Option<Self> {
        if let Some(name) = all_names().find(|name| *name == text) {
            return Some(Self { name: without_alias(name), prefixed: None, profiles: None });
        }
        let (profiles, text) = match text.strip_prefix('%').and_then(|rest| rest.split_once('.')) {
            Some((profiles, rest)) => (Some(profiles), rest),
            None => (None, text),
        };
        // This is more than a key, such as a line of a script.
        if text.contains(|c: char| !c.is_ascii_alphanumeric() && !"._-[]\"".contains(c)) {
            return None;
        }
        let text = list_of(text).filter(|list| letters(list).starts_with("spring")).unwrap_or(text);
        let letters = letters(text);
        let has_name = |name: &&str| letters.strip_suffix(&self::letters(name)).is_some_and(is_prefix);
        let name = match letters.as_str() {
            "quarkusprofile" => PROFILE,
            "quarkusconfigprofileparent" => PARENT,
            "springprofilesactive" => ACTIVE,
            "springconfiglocation" | "springconfigadditionallocation" => LOCATION,
            "springconfigimport" | "quarkusconfiglocations" => IMPORT,
            "springcloudstreamkafkabinderbrokers" | "springcloudstreamkafkastreamsbinderbrokers" => BOOTSTRAP,
            _ if !letters.contains("kafka") && !letters.starts_with("mp") => return None,
            _ => all_names().find(has_name)?,
        };
        Some(Self { name: without_alias(name), prefixed: Some(text), profiles })
    }

    pub(crate) fn is_login(&self) -> bool {
        LOGIN.contains(&self.name)
    }

    /// The same for all spellings of a key. Of those, a client uses the one with the highest precedence.
    pub(super) fn identity(&self) -> String {
        letters(self.prefixed.unwrap_or(self.name))
    }
}

/// The environment variable that takes precedence over a key in both frameworks.
pub(crate) fn variable(key: &str) -> String {
    let parts = key.split(|c: char| !c.is_ascii_alphanumeric()).filter(|part| !part.is_empty());
    parts.collect::<Vec<_>>().join("_").to_ascii_uppercase()
}

pub(super) fn is_variable(key: &str) -> bool {
    key.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_')
}

/// Whether it is a key that the proxy uses, as Kafka's clients themselves write it.
pub(crate) fn is_own(key: &str) -> bool {
    NAMES.contains(&key)
}

fn all_names() -> impl Iterator<Item = &'static str> {
    NAMES.into_iter().chain(LOGIN)
}

/// `KEY` for `KEY[0]`, and for Spring's variable `KEY_0`.
fn list_of(key: &str) -> Option<&str> {
    let (list, index) = match key.strip_suffix(']') {
        Some(rest) => rest.rsplit_once('[')?,
        None => key.trim_end_matches('_').rsplit_once('_').filter(|_| key.starts_with("SPRING_"))?,
    };
    index.parse::<u32>().is_ok().then_some(list)
}

/// Turns the items of each list into one value with commas, which means the same to the frameworks.
pub(crate) fn join_lists(settings: Vec<Setting>) -> Vec<Setting> {
    let (mut joined, mut lists) = (Vec::new(), BTreeMap::<String, BTreeMap<_, _>>::new());
    for (key, value) in settings {
        match list_of(&key) {
            Some(list) => drop(lists.entry(list.to_owned()).or_default().insert((key.len(), key), value)),
            None => joined.push((key, value)),
        }
    }
    joined.extend(lists.into_iter().map(|(key, items)| (key, items.into_values().collect::<Vec<_>>().join(","))));
    joined
}

/// What all spellings have in common: `trust-store`, `trustStore`, `TRUST_STORE`.
pub(crate) fn letters(text: &str) -> String {
    text.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect()
}

/// A name, and then its alias if it has one.
pub(super) fn spellings(name: &str) -> impl Iterator<Item = &'static str> {
    all_names().filter(move |other| without_alias(other) == name)
}

fn without_alias(name: &'static str) -> &'static str {
    match name {
        "metadata.broker.list" => BOOTSTRAP,
        "sasl.mechanisms" => "sasl.mechanism",
        _ => name,
    }
}

fn is_prefix(letters: &str) -> bool {
    if let Some(rest) = letters.strip_prefix("springkafka") {
        let client = rest.strip_suffix("properties").unwrap_or(rest);
        return matches!(client, "" | "producer" | "consumer" | "admin" | "streams");
    }
    if let Some(rest) = letters.strip_prefix("springcloudstreamkafka") {
        let map = rest.trim_start_matches("streams").strip_prefix("binder");
        return matches!(map, Some("configuration" | "consumerproperties" | "producerproperties"));
    }
    let channel = ["mpmessagingincoming", "mpmessagingoutgoing"].iter().find_map(|start| letters.strip_prefix(start));
    // A channel also has the TLS settings of its schema registry.
    channel.is_some_and(|channel| !channel.is_empty() && !channel.ends_with("registry"))
        || matches!(letters, "kafka" | "kafkastreams" | "quarkuskafkastreams" | "mpmessagingconnectorsmallryekafka")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_the_spellings_of_frameworks() {
        for (text, name) in [
            ("metadata.broker.list", BOOTSTRAP),
            ("spring.kafka.bootstrap-servers", BOOTSTRAP),
            ("spring.kafka.consumer.bootstrapServers", BOOTSTRAP),
            ("SPRING_KAFKA_BOOTSTRAPSERVERS", BOOTSTRAP),
            ("KAFKA_BOOTSTRAP_SERVERS", BOOTSTRAP),
            ("%dev,test.kafka.bootstrap.servers", BOOTSTRAP),
            ("spring.kafka.admin.properties[security.protocol]", PROTOCOL),
            ("mp.messaging.incoming.new-orders.security.protocol", PROTOCOL),
            ("mp.messaging.connector.smallrye-kafka.sasl.mechanism", "sasl.mechanism"),
            ("spring.kafka.ssl.trust-store-location", "ssl.truststore.location"),
            ("spring.kafka.producer.ssl.key-store-key", "ssl.keystore.key"),
            ("QUARKUS_PROFILE", PROFILE),
        ] {
            assert_eq!(Key::parse(text).map(|key| key.name), Some(name), "{text}");
        }
    }

    #[test]
    fn ignores_the_keys_of_others() {
        for text in [
            "server.ssl.key-store-password",
            "spring.kafka.properties.schema.registry.ssl.truststore.location",
            "mp.messaging.outgoing.orders.schema.registry.ssl.keystore.location",
            "Security.Protocol",
            "kafka --bootstrap-servers",
            "%",
            "",
        ] {
            assert_eq!(Key::parse(text), None, "{text}");
        }
    }
}
