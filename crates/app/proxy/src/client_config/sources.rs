//! Merges a file, environment variables and options into the properties of one Kafka client.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use kafkascope_base::suggest::did_you_mean;
use kafkascope_base::text::sanitize;

use super::error::SettingsError;
use super::key::{self, ACTIVE, BOOTSTRAP, IMPORT, Key, NAMES, PARENT, PROFILE, PROTOCOL, Setting};
use super::locations::Role;
use super::placeholders::Placeholders;
use super::profiles::{self, FileSetting, Standing};
use super::properties::Properties;
use super::{Application, SettingsFile};
use crate::address::Address;

/// Where a client's settings come from. It doesn't implement `Debug`, because it has passwords.
#[derive(Default)]
pub struct Sources<'s> {
    pub file: Option<&'s SettingsFile>,
    /// The file that the command names, if that is another one.
    pub command_file: Option<&'s SettingsFile>,
    /// The files that a framework finds by itself.
    pub application: Option<&'s Application>,
    /// That of the client, which is only known if the proxy starts it.
    pub environment: Option<&'s [Setting]>,
    /// Those of the client, by rising precedence.
    pub arguments: Vec<Setting>,
    /// What the user has chosen for the proxy. These take precedence, and the last one most.
    pub options: Vec<Setting>,
    /// The command mentions profiles in a place that only a script reads.
    pub has_hidden_profiles: bool,
}

/// A warning if the proxy has no use for a key that it was given.
pub fn unused_key(key: &str) -> Option<String> {
    let text = || format!("-X {} is ignored: the proxy doesn't use it{}", sanitize(key), did_you_mean(key, NAMES));
    Key::parse(key).is_none_or(|key| key.is_login()).then(text)
}

#[derive(Clone, Copy)]
struct Entry<'e> {
    written: &'e str,
    /// Unless it is the given one.
    file: Option<&'e SettingsFile>,
    key: Key<'e>,
    value: &'e str,
    rank: Rank,
}

impl<'e> Entry<'e> {
    /// Kafka's own keys mean nothing in the files that a framework finds.
    fn of(&FileSetting { key: written, value, file, .. }: &FileSetting<'e>) -> Option<Self> {
        let key = Key::parse(written).filter(|key| file.is_none() || key.prefixed.is_some())?;
        Some(Self { written, file, key, value, rank: Rank::File })
    }

    fn origin(&self) -> String {
        let place = self.file.map(|file| format!(" in {}", file.path.display()));
        sanitize(&format!("{}{}", self.written, place.unwrap_or_default()))
    }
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
    doubt: Option<SettingsError>,
}

impl<'s> Sources<'s> {
    /// Returns the properties of the file, plus all other settings under Kafka's own keys. What is ambiguous becomes
    /// an error when it is used.
    pub(super) fn merge(&self, file: &Properties) -> Properties {
        let whole = [file.settings()];
        let documents = self.file.map(|file| file.documents.as_slice()).filter(|documents| documents.len() > 1);
        let settings = profiles::settings(self, documents.unwrap_or(&whole));
        Merger { sources: self, settings: &settings, placeholders: self.placeholders(&settings) }.merge(file)
    }

    /// The settings of the given file and of the application's files, as far as they may apply.
    pub(crate) fn file_settings(&self) -> Vec<FileSetting<'s>> {
        profiles::settings(self, self.file.map_or(&[], |file| &file.documents))
    }

    pub(crate) fn placeholders<'p>(&'p self, settings: &[FileSetting<'p>]) -> Placeholders<'p> {
        let mut known = Placeholders::new(&self.arguments, self.environment.unwrap_or_default(), self.is_complete());
        let are_all_guessed = settings.iter().all(|setting| setting.standing == Standing::Possible);
        for setting in settings {
            known.add(setting.key, setting.value, setting.standing == Standing::Applies || are_all_guessed);
        }
        known
    }

    pub(super) fn is_complete(&self) -> bool {
        self.application.is_some_and(|application| application.is_complete)
    }
}

struct Merger<'m> {
    sources: &'m Sources<'m>,
    settings: &'m [FileSetting<'m>],
    placeholders: Placeholders<'m>,
}

impl Merger<'_> {
    fn merge(&self, file: &Properties) -> Properties {
        let applying = self.settings.iter().filter(|setting| setting.standing == Standing::Applies);
        let mut entries: Vec<_> = applying.filter_map(Entry::of).collect();
        entries.extend(known(pairs(&self.sources.arguments), Rank::Argument));
        let variables = key::join_lists(self.sources.environment.unwrap_or_default().to_vec());
        let variables = known(pairs(&variables), |_| Rank::Variable);
        let variables = variables.filter(|entry| entry.key.prefixed.is_some());
        let mut claims = Vec::new();
        // Clients that read Kafka's own keys don't read variables, which may then be about another cluster.
        if entries.iter().all(|entry| entry.key.prefixed.is_some() || entry.key.is_login()) {
            entries.extend(variables);
        } else {
            claims.extend(variables.map(|entry| self.claim(&entry, None)));
        }
        let options = known(pairs(&self.sources.options), |_| Rank::Argument(usize::MAX));
        let options: Vec<_> = options.filter(|entry| !entry.key.is_login()).collect();
        let undecided = self.apply_profiles(&mut entries, &options);
        entries.sort_by_key(|entry| (entry.rank, entry.key.prefixed.is_some()));
        let highest: BTreeMap<_, _> = entries.iter().map(|entry| (entry.key.identity(), entry.rank)).collect();
        // Two arguments with the same key may be for two clients.
        let own = entries.iter().filter(|entry| entry.rank > Rank::Variable && entry.key.prefixed.is_none());
        claims.extend(own.map(|entry| self.claim(entry, None)));
        entries.retain(|entry| highest.get(&entry.key.identity()) == Some(&entry.rank));

        let mut merged = self.without_other_profiles(file);
        claims.extend(self.add_entries(&mut merged, &entries));
        let may_apply = |entry: &Entry<'_>| highest.get(&entry.key.identity()) < Some(&Rank::Variable);
        claims.extend(self.claims_of_other_files(may_apply));
        for entry in undecided.into_iter().filter(may_apply) {
            let written = entry.origin();
            let doubt =
                format!("{written} depends on the profile; add -X {PROFILE}=NAME, or PARENT,NAME if it has one");
            claims.push(self.claim(&entry, Some(SettingsError::overridable(doubt))));
        }
        for entry in &options {
            merged.set(entry.key.name, self.value(entry));
        }
        for claim in claims {
            let is_chosen = options.iter().any(|entry| entry.key.name == claim.name);
            self.settle(&mut merged, claim, is_chosen);
        }
        self.add_unknowns(&mut merged, &entries, options.iter().any(|entry| entry.key.name == BOOTSTRAP));
        let mut seen = BTreeSet::new();
        merged.warnings.retain(|warning| seen.insert(warning.clone()));
        if merged.get(PROTOCOL) == Ok(None)
            && let Some(FileSetting { key, .. }) =
                self.settings.iter().find(|it| it.file.is_none() && may_ask_for_tls(it.key, it.value))
        {
            let key = sanitize(key);
            merged.doubt(
                PROTOCOL,
                SettingsError::overridable(format!("cannot tell whether {key} applies; add -X {PROTOCOL}=VALUE")),
            );
        }
        merged
    }

    /// A file's properties are those of all its documents, but even Kafka's own keys only count in those that apply.
    fn without_other_profiles(&self, file: &Properties) -> Properties {
        let mut applying = file.clone();
        for key in file.keys().filter(|key| Key::parse(key).is_some_and(|key| key.prefixed.is_none())) {
            let applies = |setting: &&FileSetting<'_>| {
                setting.key == key && setting.file.is_none() && setting.standing == Standing::Applies
            };
            match self.settings.iter().find(applies) {
                None => applying.remove(key),
                Some(setting) if file.raw(key) != Some(setting.value.trim_matches(|c| c <= ' ')) => {
                    applying.set(key, setting.value.to_owned());
                }
                Some(_) => {}
            }
        }
        applying
    }

    /// Reports files that weren't read, and clients that may rely on Spring's default.
    fn add_unknowns(&self, merged: &mut Properties, entries: &[Entry<'_>], is_chosen: bool) {
        const DEFAULT: &str = "localhost:9092";
        for (role, cause) in self.sources.application.iter().flat_map(|application| &application.unread) {
            if is_chosen || *role == Role::Possible {
                merged.warnings.push(format!("{cause}; the proxy doesn't know which brokers are named there"));
            } else {
                merged.doubt(
                    BOOTSTRAP,
                    SettingsError::overridable(format!("{cause}; choose the brokers with -X {BOOTSTRAP}=VALUE")),
                );
            }
        }
        let keys: Vec<_> = entries.iter().filter(|it| it.key.name == BOOTSTRAP).map(|it| it.key.identity()).collect();
        let is_general = |key: &String| key.replace("properties", "") == "springkafkabootstrapservers";
        let is_spring = self.sources.is_complete() || keys.iter().any(|key| key.starts_with("springkafka"));
        let has_default = is_spring && !keys.iter().any(is_general);
        let is_other = merged.raw(BOOTSTRAP).is_some_and(|used| !agree(BOOTSTRAP, used, DEFAULT));
        if has_default && is_other && !is_chosen && self.sources.environment.is_some() {
            merged.warnings.push(format!(
                "spring.kafka.bootstrap-servers isn't set; clients that would use its default, {DEFAULT}, get the proxy too"
            ));
        }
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
        let (mut firsts, mut claims) = (BTreeMap::new(), Vec::new());
        for entry in entries {
            let (name, written) = (entry.key.name, entry.origin());
            let first = firsts.entry(name).or_insert_with(|| {
                // Kafka's own keys in the file keep their values and doubts.
                if entry.rank != Rank::File || entry.key.prefixed.is_some() {
                    merged.set(name, self.value(entry));
                }
                written.clone()
            });
            if entry.key.prefixed.is_some() || self.sources.environment.is_some() {
                let doubt = with_choice(&format!("{first} and {written} differ"), entry.key);
                claims.push(self.claim(entry, Some(doubt)));
            }
        }
        claims
    }

    fn claims_of_other_files(&self, may_apply: impl Fn(&Entry<'_>) -> bool) -> Vec<Claim> {
        let mut others: Vec<_> = self.settings.iter().filter_map(|it| Some((Entry::of(it)?, it.standing))).collect();
        let file = self.sources.command_file;
        let named = file.iter().flat_map(|file| &file.documents).flat_map(|it| known(pairs(it), |_| Rank::File));
        others.extend(named.filter(|it| it.key.name == BOOTSTRAP).map(|it| (Entry { file, ..it }, Standing::Likely)));
        let mut claims = Vec::new();
        for (entry, standing) in others.iter().filter(|(entry, _)| may_apply(entry)) {
            let differs = with_choice(&format!("{} differs", entry.origin()), entry.key);
            let doubt = match standing {
                Standing::Applies => continue,
                Standing::DependsOnProfile => Some(SettingsError::overridable(format!(
                    "{differs}, or name Spring's profiles with -X {ACTIVE}=NAME"
                ))),
                Standing::Likely => Some(differs),
                Standing::Possible => None,
            };
            claims.push(self.claim(entry, doubt));
        }
        claims
    }

    fn claim(&self, entry: &Entry<'_>, doubt: Option<SettingsError>) -> Claim {
        let (name, origin, value) = (entry.key.name, entry.origin(), self.value(entry));
        if name == IMPORT
            && !self.sources.file.is_some_and(|file| file.is_at(Path::new(value.trim_start_matches("file:"))))
        {
            let doubt = doubt.map(|_| {
                SettingsError::overridable(format!(
                    "{origin} may lead to other brokers; choose with -X {BOOTSTRAP}=VALUE"
                ))
            });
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
        } else if name == BOOTSTRAP && self.sources.environment.is_some() {
            // Anything else may have a password.
            let brokers = value.filter(|value| Address::parse_list(value).is_ok());
            let old = brokers.map_or_else(|| "may name other brokers".to_owned(), |list| format!("names {list}"));
            let warning = sanitize(&format!("{origin} {old}, but now leads to {used}").replace('\n', " "));
            merged.warnings.push(warning);
        }
    }

    /// The value as a framework passes it to the client.
    fn value(&self, entry: &Entry<'_>) -> String {
        let value = entry.value.trim();
        // A placeholder could stand for the password of another profile.
        if entry.key.prefixed.is_none() || entry.key.is_login() {
            return value.to_owned();
        }
        let value =
            self.sources.environment.and_then(|_| self.placeholders.expand(value)).unwrap_or_else(|| value.to_owned());
        if entry.key.identity().ends_with("binderbrokers") {
            let streams = if entry.key.identity().contains("streams") { "streams." } else { "" };
            let port = format!("${{spring.cloud.stream.kafka.{streams}binder.default-broker-port}}");
            let port = self.placeholders.expand(&port).and_then(|port| port.trim().parse::<u16>().ok());
            let address = |host: &str| match port {
                Some(port) if !host.contains(':') => format!("{}:{port}", host.trim()),
                _ => host.to_owned(),
            };
            return value.split(',').map(address).collect::<Vec<_>>().join(",");
        }
        // A resource of the class path is usually beside the properties.
        let schemes = ["file://", "file:", "classpath:/", "classpath:"];
        let path = schemes.iter().find_map(|scheme| value.strip_prefix(scheme));
        path.filter(|_| entry.key.name.ends_with(".location")).unwrap_or(&value).to_owned()
    }
}

/// The error for a conflict, which says how to choose a value.
fn with_choice(conflict: &str, key: Key<'_>) -> SettingsError {
    if key.is_login() {
        format!("{conflict}; give a file with only one login").into()
    } else {
        SettingsError::overridable(format!("{conflict}; choose with -X {}=VALUE", key.name))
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
        Some(Entry { written, file: None, key: Key::parse(written)?, value, rank: rank(at) })
    })
}

/// Lists with a broker in common are for the same cluster.
fn agree(name: &str, one: &str, other: &str) -> bool {
    let is_shared = || {
        let [one, other] = [one, other].map(|list| Address::parse_list(list).unwrap_or_default());
        one.iter().any(|broker| other.iter().any(|it| it.is_same(broker)))
    };
    one == other.trim()
        || (name == PROTOCOL && one.eq_ignore_ascii_case(other.trim()))
        || (name == BOOTSTRAP && is_shared())
}

/// Whether it is `security.protocol` with a prefix or spelling that isn't known.
fn may_ask_for_tls(key: &str, value: &str) -> bool {
    key::letters(key).ends_with("securityprotocol")
        && Key::parse(key).is_none()
        && !key::letters(value).ends_with("plaintext")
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
        merged.get(name).map_or_else(|error| error.to_string(), |value| value.unwrap_or("unset").to_owned())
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
        assert!(get(BOOTSTRAP, file, None, "").contains("-X spring.profiles.active=NAME"));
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
