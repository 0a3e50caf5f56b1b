//! Tells whether a client has a setting at its default.
//!
//! Defaults change between versions of a library. `defaults.tsv` has them as Java would write them. Its row `since` has
//! the oldest version of each library for which the column holds, and `all@3.0` is a default that holds from another
//! version on. Its row `major` has the latest major version that was checked. `-` stands for what isn't known:
//! KafkaJS, for one, never states its version.

use kafkascope_base::duration::Duration;
use kafkascope_models::model::{Library, SettingValue};
use kafkascope_models::observation::Symbols;
use kafkascope_models::scene::{Profile, Setting};

const DEFAULTS: &str = include_str!("defaults.tsv");
/// An estimated time counts as the default within the larger of these margins, because timers fire late.
const TOLERANCE_PERCENT: u64 = 20;
const TOLERANCE_MS: u64 = 5;

/// One version of a library.
struct Release {
    library: Library,
    version: Version,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Version {
    major: u32,
    minor: u32,
}

/// `None` unless the client has stated its library and version, and the default of that version is known.
pub fn is_default(client: &Profile<'_>, setting: &Setting, names: &Symbols) -> Option<bool> {
    if client.activity.settings.is_other_member(names) {
        return None;
    }
    let Release { library, version } = release(client, names)?;
    let default = default(setting.name, library, version)?;
    if setting.is_estimate()
        && let SettingValue::Number(measured_ms) = setting.value
        && let Ok(default_ms) = default.parse::<i64>()
    {
        let tolerance = TOLERANCE_MS.max(default_ms.unsigned_abs() * TOLERANCE_PERCENT / 100);
        return Some(measured_ms.abs_diff(default_ms) <= tolerance);
    }
    Some(setting.others.is_empty() && setting.value.text(names) == default)
}

/// Whether Java or librdkafka, which most clients use, has this value by default today. That says nothing about the client.
pub fn is_usual(setting: &Setting, names: &Symbols) -> bool {
    let value = setting.value.text(names);
    let mut entries =
        [Library::Java, Library::Librdkafka].into_iter().filter_map(|library| cell(setting.name, library));
    setting.others.is_empty() && entries.any(|entry| entry.split('@').next() == Some(&value))
}

/// The library and version of a client, unless the processes that share its id differ in these.
fn release(client: &Profile<'_>, names: &Symbols) -> Option<Release> {
    let mut stated = client.connections.iter().filter_map(|known| known.software.zip(known.software_version));
    let first @ (software, version) = stated.next()?;
    if stated.any(|other| other != first) {
        return None;
    }
    let software = names.bytes(software);
    let version = str::from_utf8(names.bytes(version)).ok()?;
    Some(Release { library: Library::of_software(software)?, version: library_version(software, version)? })
}

/// A wrapper of librdkafka has a version of its own, and may append that of the library: `2.12.2-rdkafka-2.12.1`.
fn library_version(software: &[u8], stated: &str) -> Option<Version> {
    match stated.rsplit_once("rdkafka-") {
        Some((_, of_library)) => Version::parse(of_library),
        // The wrappers for Go and .NET are released with the library, under its number.
        None if matches!(software, b"confluent-kafka-go" | b"confluent-kafka-dotnet") => Version::parse(stated),
        None if software.starts_with(b"confluent-kafka-") => None,
        None => Version::parse(stated),
    }
}

fn default(name: &str, library: Library, version: Version) -> Option<&'static str> {
    let entry = cell(name, library)?;
    let (value, since) = match entry.split_once('@') {
        Some(parts) => parts,
        None => (entry, cell("since", library)?),
    };
    let is_known = version >= Version::parse(since)? && version.major <= cell("major", library)?.parse().ok()?;
    is_known.then_some(value)
}

/// After the name of the row, the columns are in the order of [`Library`].
fn cell(row: &str, library: Library) -> Option<&'static str> {
    let line = DEFAULTS.lines().find(|line| line.split('\t').next() == Some(row))?;
    line.split('\t').nth(library as usize + 1).filter(|cell| *cell != "-")
}

impl Version {
    /// Reads the start of `3.9.1` or `v1.22.2`.
    fn parse(text: &str) -> Option<Self> {
        let mut numbers = text.trim_start_matches('v').split(['.', '-']);
        Some(Self { major: numbers.next()?.parse().ok()?, minor: numbers.next()?.parse().ok()? })
    }
}

/// Whether a client that gave up after this wait has a timeout below its default. That is 10 s in franz-go, and 30 s or more in
/// the other libraries.
pub(crate) fn is_below_timeout(wait: Duration) -> Option<bool> {
    match wait.milliseconds() {
        ..9_000 => Some(true),
        29_000.. => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values are from the upgrade notes of Apache Kafka, and the changelogs of librdkafka and franz-go.
    #[test]
    fn defaults_hold_for_their_versions_only() {
        for (software, version, name, expected) in [
            ("apache-kafka-java", "4.4.0", "linger.ms", Some("5")),
            ("apache-kafka-java", "3.9.1", "linger.ms", None),
            ("apache-kafka-java", "3.9.1", "acks", Some("all")),
            ("apache-kafka-java", "2.8.2", "acks", None),
            ("apache-kafka-java", "2.8.2", "fetch.max.wait.ms", Some("500")),
            ("apache-kafka-java", "5.0.0", "acks", None),
            ("apache-kafka-java", "unknown", "acks", None),
            ("librdkafka", "1.4.4", "fetch.max.wait.ms", None),
            ("librdkafka", "2.0.2", "fetch.max.wait.ms", Some("500")),
            ("confluent-kafka-python", "2.12.2-rdkafka-2.12.1", "session.timeout.ms", Some("45000")),
            ("confluent-kafka-python", "2.0.2-rdkafka-1.6.1", "session.timeout.ms", None),
            ("kgo", "v1.22.2", "linger.ms", Some("10")),
            ("kgo", "v1.18.0", "linger.ms", None),
            ("kgo", "v1.22.2", "transactional.id", None),
        ] {
            let library = Library::of_software(software.as_bytes()).unwrap();
            let found =
                library_version(software.as_bytes(), version).and_then(|version| default(name, library, version));
            assert_eq!(found, expected, "{name} in {software} {version}");
        }
    }
}
