//! Which fields and configurations are secret: `schemas/secrets.tsv` and `schemas/configurations.tsv`.

use std::sync::LazyLock;

use foldhash::HashMap;
use memchr::memmem::Finder;

use super::Secret;

/// What its name says about the value of a configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) enum Sensitivity {
    /// Kafka defines it with a type other than `PASSWORD`.
    Public,
    /// Kafka doesn't define it. It may be the key of a plug-in.
    #[default]
    Unknown,
    /// Kafka defines it as a password, or it is named like one.
    Sensitive,
}

/// The contents of `schemas/secrets.tsv`.
#[derive(Debug, Default)]
struct Secrets {
    fields: HashMap<&'static str, Secret>,
    /// Substrings of the names of secret configurations, in lower case.
    names: Vec<Finder<'static>>,
    /// OAUTHBEARER extensions whose values aren't secret.
    extensions: Vec<&'static [u8]>,
}

static SECRETS: LazyLock<Secrets> = LazyLock::new(Secrets::builtin);

static CONFIGURATIONS: LazyLock<HashMap<&[u8], Sensitivity>> = LazyLock::new(|| {
    let mut known = HashMap::default();
    for (name, ty) in rows(include_str!("../../schemas/configurations.tsv")) {
        let sensitivity = known.entry(name.as_bytes()).or_insert(Sensitivity::Public);
        if ty == "PASSWORD" {
            *sensitivity = Sensitivity::Sensitive;
        }
    }
    known
});

impl Secrets {
    fn builtin() -> Self {
        let mut secrets = Self::default();
        for (subject, rule) in rows(include_str!("../../schemas/secrets.tsv")) {
            match rule {
                "name" => secrets.names.push(Finder::new(subject)),
                "extension" => secrets.extensions.push(subject.as_bytes()),
                "configuration" => drop(secrets.fields.insert(subject, Secret::Configuration)),
                "by-name" => drop(secrets.fields.insert(subject, Secret::ByName)),
                _ => drop(secrets.fields.insert(subject, Secret::Always)),
            }
        }
        secrets
    }
}

impl Secret {
    /// The rule for a field, as in `SaslPlain.Password`.
    pub(super) fn of_field(path: &str) -> Self {
        SECRETS.fields.get(path).copied().unwrap_or_default()
    }

    /// The fields of a message that have a rule, as in `Resources.Configs.Value`.
    pub fn fields_of(message: &str) -> impl Iterator<Item = &'static str> {
        SECRETS.fields.keys().filter_map(move |path| path.strip_prefix(message)?.strip_prefix('.'))
    }

    /// Whether a message has a field with a rule. This needs no schema to be parsed.
    pub(super) fn is_in_message(name: &str) -> bool {
        Self::fields_of(name).next().is_some()
    }
}

impl Sensitivity {
    /// What the name of an OAUTHBEARER extension says about its value.
    pub(crate) fn of_extension(name: &[u8]) -> Self {
        if SECRETS.extensions.contains(&name) { Self::Public } else { Self::Unknown }
    }

    /// What the name of a configuration says about its value.
    pub(crate) fn of_configuration(name: &[u8]) -> Self {
        CONFIGURATIONS.get(without_listener(name)).copied().unwrap_or_else(|| {
            let name = name.to_ascii_lowercase();
            let is_named = SECRETS.names.iter().any(|part| part.find(&name).is_some());
            if is_named { Self::Sensitive } else { Self::Unknown }
        })
    }
}

fn rows(table: &str) -> impl Iterator<Item = (&str, &str)> {
    table.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once('\t'))
}

/// The configuration that `listener.name.LISTENER.NAME` or `listener.name.LISTENER.MECHANISM.NAME` overrides.
fn without_listener(name: &[u8]) -> &[u8] {
    /// Kafka allows only these for a single SASL mechanism.
    const OF_MECHANISMS: [&[u8]; 5] = [
        b"connections.max.reauth.ms",
        b"sasl.jaas.config",
        b"sasl.login.callback.handler.class",
        b"sasl.login.class",
        b"sasl.server.callback.handler.class",
    ];
    let base = name.strip_prefix(b"listener.name.").and_then(|rest| rest.splitn(2, |byte| *byte == b'.').nth(1));
    base.map_or(name, |base| OF_MECHANISMS.into_iter().find(|known| base.ends_with(known)).unwrap_or(base))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_of_plug_ins_are_sensitive_by_name() {
        for (name, expected) in [
            ("rsm.config.storage.azure.account.key", Sensitivity::Sensitive),
            ("rsm.config.storage.azure.sas.token", Sensitivity::Sensitive),
            ("rsm.config.storage.s3.bucket.name", Sensitivity::Unknown),
            // Kafka defines it as a number.
            ("delegation.token.max.lifetime.ms", Sensitivity::Public),
        ] {
            assert_eq!(Sensitivity::of_configuration(name.as_bytes()), expected, "{name}");
        }
    }
}
