//! Recognizes the settings that the proxy uses, also under the names that Spring Boot and Quarkus have for them.

pub(crate) const BOOTSTRAP: &str = "bootstrap.servers";
pub(crate) const PROTOCOL: &str = "security.protocol";
/// Chooses among keys that start with `%PROFILE.`.
pub(super) const PROFILE: &str = "quarkus.profile";
/// Profiles that apply where the chosen ones have no value.
pub(super) const PARENT: &str = "quarkus.config.profile.parent";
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
        if let Some(name) = NAMES.into_iter().find(|name| *name == text) {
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
        let letters = letters(text);
        let has_name = |name: &&str| letters.strip_suffix(&self::letters(name)).is_some_and(is_prefix);
        let name = match letters.as_str() {
            "quarkusprofile" => PROFILE,
            "quarkusconfigprofileparent" => PARENT,
            "springconfigimport"
            | "springconfiglocation"
            | "springconfigadditionallocation"
            | "quarkusconfiglocations" => IMPORT,
            _ => NAMES.into_iter().find(has_name)?,
        };
        Some(Self { name: without_alias(name), prefixed: Some(text), profiles })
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

/// What all spellings have in common: `trust-store`, `trustStore`, `TRUST_STORE`.
pub(super) fn letters(text: &str) -> String {
    text.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect()
}

/// A name, and then its alias if it has one.
pub(super) fn spellings(name: &str) -> impl Iterator<Item = &'static str> {
    NAMES.into_iter().filter(move |other| without_alias(other) == name)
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
