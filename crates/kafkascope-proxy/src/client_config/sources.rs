//! Merges a file, environment variables and options into the properties of one Kafka client.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

use kafkascope_base::suggest::did_you_mean;
use kafkascope_base::text::sanitize;

use super::SettingsFile;
use super::key::{self, BOOTSTRAP, IMPORT, Key, NAMES, PARENT, PROFILE, PROTOCOL};
use super::properties::Properties;
use crate::address::Address;

/// A key or the name of a variable, and its value.
pub type Setting = (String, String);

/// Where a client's settings come from. It doesn't implement `Debug`, because it has passwords.
#[derive(Default)]
pub struct Sources<'s> {
    pub file: Option<&'s SettingsFile>,
    /// The file that the command names, if that is another one.
    pub command_file: Option<&'s SettingsFile>,
    /// That of the client, which is only known if the proxy starts it.
    pub environment: Option<&'s [Setting]>,
    /// Those of the client, by rising precedence.
    pub arguments: Vec<Setting>,
    /// What the user has chosen for the proxy. These take precedence, and the last one most.
    pub options: Vec<Setting>,
}

/// A warning if the proxy has no use for a key that it was given.
pub fn unused_key(key: &str) -> Option<String> {
    let text = || format!("-X {} is ignored: the proxy doesn't use it{}", sanitize(key), did_you_mean(key, NAMES));
    Key::parse(key).is_none().then(text)
}

#[derive(Clone, Copy)]
struct Entry<'e> {
    written: &'e str,
    key: Key<'e>,
    value: &'e str,
    rank: Rank,
}

/// Precedence among entries for the same key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    File,
    /// The position of the profile, and for how many profiles the key is.
    Profile(usize, Reverse<usize>),
    Variable,
    Argument(usize),
}

/// A value that the client may use. The proxy needs all claims on a setting to agree, or the user to choose.
struct Claim {
    name: &'static str,
    /// The key, and its file if that is another one.
    origin: String,
    /// None if it isn't known.
    value: Option<String>,
    /// The error if it disagrees. Without one, the client probably doesn't use it.
    doubt: Option<String>,
}

impl Sources<'_> {
    /// Returns the properties of the file, plus all other settings under Kafka's own keys. What is ambiguous becomes
    /// an error when it is used.
    pub(super) fn merge(&self, file: &Properties) -> Properties {
        let mut entries: Vec<_> = known(file.entries(), |_| Rank::File).collect();
        entries.extend(known(pairs(&self.arguments), Rank::Argument));
        let variables = known(pairs(self.environment.unwrap_or_default()), |_| Rank::Variable);
        let variables = variables.filter(|entry| entry.key.prefixed.is_some());
        let mut claims = Vec::new();
        // Clients that read Kafka's own keys don't read variables, which may then be about another cluster.
        if entries.iter().all(|entry| entry.key.prefixed.is_some()) {
            entries.extend(variables);
        } else {
            claims.extend(variables.map(|entry| self.claim(&entry, None)));
        }
        let options: Vec<_> = known(pairs(&self.options), |_| Rank::Argument(usize::MAX)).collect();
        let undecided = self.apply_profiles(&mut entries, &options);
        entries.sort_by_key(|entry| (entry.rank, entry.key.prefixed.is_some()));
        let highest: BTreeMap<_, _> = entries.iter().map(|entry| (entry.key.identity(), entry.rank)).collect();
        entries.retain(|entry| highest.get(&entry.key.identity()) == Some(&entry.rank));

        let mut merged = file.clone();
        claims.extend(self.add_entries(&mut merged, &entries));
        let may_apply = |entry: &Entry<'_>| highest.get(&entry.key.identity()) < Some(&Rank::Variable);
        claims.extend(self.claims_of_other_files(may_apply));
        for entry in undecided.into_iter().filter(may_apply) {
            let written = sanitize(entry.written);
            let doubt =
                format!("{written} depends on the profile; add -X {PROFILE}=NAME, or PARENT,NAME if it has one");
            claims.push(self.claim(&entry, Some(doubt)));
        }
        for entry in &options {
            merged.set(entry.key.name, self.value(entry));
        }
        for claim in claims {
            let is_chosen = options.iter().any(|entry| entry.key.name == claim.name);
            self.settle(&mut merged, claim, is_chosen);
        }
        if merged.get(PROTOCOL) == Ok(None)
            && let Some((key, _)) = file.entries().find(|(key, value)| may_ask_for_tls(key, value))
        {
            let key = sanitize(key);
            merged.doubt(PROTOCOL, format!("cannot tell whether {key} applies; add -X {PROTOCOL}=VALUE"));
        }
        merged
    }

    /// Ranks the entries of Quarkus's active profiles, and removes those of others. If it isn't known which are active,
    /// they are all returned: a guess could lead a test to the brokers of production.
    fn apply_profiles<'e>(&self, entries: &mut Vec<Entry<'e>>, options: &[Entry<'e>]) -> Vec<Entry<'e>> {
        let profiled: Vec<_> = entries.iter().filter(|entry| entry.key.profiles.is_some()).copied().collect();
        entries.retain(|entry| entry.key.profiles.is_none());
        let value = |name: &str| {
            let named = entries.iter().chain(options).filter(|entry| entry.key.name == name);
            named.max_by_key(|entry| entry.rank).map(|entry| self.value(entry)).filter(|value| !value.is_empty())
        };
        let Some(chosen) = value(PROFILE) else { return profiled };
        let list = format!("{},{chosen}", value(PARENT).unwrap_or_default());
        let positions: BTreeMap<&str, usize> = list.split(',').map(str::trim).zip(0..).collect();
        let ranked = |entry: &Entry<'e>| {
            let names = entry.key.profiles?.split(',');
            let position = names.clone().filter_map(|profile| positions.get(profile)).max()?;
            Some(Entry { rank: entry.rank.max(Rank::Profile(*position, Reverse(names.count()))), ..*entry })
        };
        let active: Vec<_> = profiled.iter().filter_map(ranked).collect();
        let mut parents = active.iter().filter(|entry| entry.key.name == PARENT).flat_map(|it| it.value.split(','));
        if list.contains("${") || parents.any(|parent| !positions.contains_key(parent.trim())) {
            return profiled;
        }
        entries.extend(active);
        Vec::new()
    }

    /// Gives each setting the value of its first entry.
    fn add_entries(&self, merged: &mut Properties, entries: &[Entry<'_>]) -> Vec<Claim> {
        let has_documents = merged.raw("spring.config.activate.on-profile").is_some();
        let (mut firsts, mut claims) = (BTreeMap::new(), Vec::new());
        for entry in entries {
            let (name, written) = (entry.key.name, sanitize(entry.written));
            let first = firsts.entry(name).or_insert_with(|| {
                // Kafka's own keys in the file keep their values and doubts.
                if entry.rank != Rank::File || entry.key.prefixed.is_some() {
                    merged.set(name, self.value(entry));
                }
                written.clone()
            });
            if has_documents && entry.rank == Rank::File && entry.key.prefixed.is_some() && name != IMPORT {
                let doubt = format!("{written} may depend on a Spring profile; add -X {name}=VALUE");
                claims.push(Claim { value: None, ..self.claim(entry, Some(doubt)) });
            } else if entry.key.prefixed.is_some() || self.environment.is_some() {
                let doubt = format!("{first} and {written} differ; choose with -X {name}=VALUE");
                claims.push(self.claim(entry, Some(doubt)));
            }
        }
        claims
    }

    fn claims_of_other_files(&self, may_apply: impl Fn(&Entry<'_>) -> bool) -> Vec<Claim> {
        let variants = self.file.iter().flat_map(|file| &file.variants).map(|file| (file, true));
        let mut claims = Vec::new();
        for (file, is_variant) in variants.chain(self.command_file.map(|file| (file, false))) {
            let counts = |it: &Entry<'_>| if is_variant { it.key.prefixed.is_some() } else { it.key.name == BOOTSTRAP };
            for entry in known(pairs(&file.settings()), |_| Rank::File).filter(counts).filter(&may_apply) {
                let (name, origin) =
                    (entry.key.name, sanitize(&format!("{} in {}", entry.written, file.path.display())));
                let doubt = format!("{origin} differs; choose with -X {name}=VALUE");
                claims.push(self.claim(&Entry { written: &origin, ..entry }, Some(doubt)));
            }
        }
        claims
    }

    fn claim(&self, entry: &Entry<'_>, doubt: Option<String>) -> Claim {
        let (name, origin, value) = (entry.key.name, sanitize(entry.written), self.value(entry));
        if name == IMPORT && !self.file.is_some_and(|file| file.is_at(Path::new(value.trim_start_matches("file:")))) {
            let doubt = doubt.map(|_| format!("{origin} may lead to other brokers; choose with -X {BOOTSTRAP}=VALUE"));
            return Claim { name: BOOTSTRAP, origin, value: None, doubt };
        }
        Claim { name, origin, value: Some(value), doubt }
    }

    /// Turns a claim that disagrees into a doubt, or into a warning that a command's key now leads elsewhere.
    fn settle(&self, merged: &mut Properties, Claim { name, origin, value, doubt }: Claim, is_chosen: bool) {
        let used = key::spellings(name).find_map(|key| merged.raw(key));
        let used = used.unwrap_or(if name == PROTOCOL { "PLAINTEXT" } else { "" });
        if value.as_ref().is_some_and(|value| agree(name, value, used)) {
            return;
        }
        if let Some(doubt) = doubt.filter(|_| !is_chosen) {
            merged.doubt(name, doubt);
        } else if name == BOOTSTRAP && self.environment.is_some() {
            // Anything else may have a password.
            let brokers = value.filter(|value| Address::parse_list(value).is_ok());
            let old = brokers.map_or_else(|| "may name other brokers".to_owned(), |list| format!("names {list}"));
            let warning = format!("{origin} {old}, but now leads to {used}");
            merged.warnings.push(warning);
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

/// `rank` gets the position of a pair.
fn known<'e>(
    pairs: impl Iterator<Item = (&'e str, &'e str)>,
    rank: fn(usize) -> Rank,
) -> impl Iterator<Item = Entry<'e>> {
    pairs.enumerate().filter_map(move |(at, (written, value))| {
        Some(Entry { written, key: Key::parse(written)?, value, rank: rank(at) })
    })
}

/// Lists with a broker in common are for the same cluster.
fn agree(name: &str, one: &str, other: &str) -> bool {
    let is_shared = |broker: &str| !broker.is_empty() && other.split(',').any(|it| it.trim() == broker);
    one == other.trim() || (name == BOOTSTRAP && one.split(',').map(str::trim).any(is_shared))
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

    /// Settings are separated by `|`.
    fn get(name: &str, file: &str, environment: Option<&str>, options: &str) -> String {
        let settings = |text: &str| -> Vec<Setting> {
            text.split('|').filter_map(|it| it.split_once('=')).map(|(key, value)| (key.into(), value.into())).collect()
        };
        let environment = environment.map(settings);
        let sources = Sources { environment: environment.as_deref(), options: settings(options), ..Sources::default() };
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
