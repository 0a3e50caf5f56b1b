//! Finds error codes by the names that they have in logs, from `schemas/error_names.tsv`.

use super::enumeration::{Code, Enumerations};

/// Not part of `enumerations.json`, which every command parses.
static NAMES: &str = include_str!("../../schemas/error_names.tsv");

/// Packages of the exceptions. Other packages have unrelated classes with the same names, such as `TimeoutException`.
const PACKAGES: [&str; 2] = ["org.apache.kafka.common.errors.", "org.apache.kafka.common."];

impl Enumerations {
    /// Looks up an error by its number, its name in any release (`NOT_COORDINATOR`) or its Java exception
    /// (`NotCoordinatorException`). Case and the separators of words don't matter.
    pub fn find_error(&self, word: &str) -> Option<&Code> {
        let errors = self.get(self.errors()?)?;
        if let Ok(number) = word.parse() {
            return errors.code(number);
        }
        let wanted = plain(PACKAGES.iter().find_map(|package| word.strip_prefix(package)).unwrap_or(word));
        let by_name = |wanted: &str| errors.codes.iter().find(|code| plain(&code.name) == wanted);
        let by_other_name = || {
            let (code, _) = rows().find(|(_, names)| names.split('\t').any(|name| plain(name) == wanted))?;
            errors.code(code)
        };
        by_name(&wanted).or_else(by_other_name).or_else(|| by_name(wanted.strip_suffix("exception")?))
    }

    /// The Java exception of an error code, and its names in older releases.
    pub fn other_error_names(code: i64) -> impl Iterator<Item = &'static str> {
        rows().filter(move |(known, _)| *known == code).flat_map(|(_, names)| names.split('\t'))
    }

    /// The class, without its package, that the Java client throws for an error code.
    pub fn java_exception(code: i64) -> Option<&'static str> {
        Self::other_error_names(code).next()
    }
}

/// Codes with their names, which are separated by tabs.
fn rows() -> impl Iterator<Item = (i64, &'static str)> {
    NAMES.lines().filter_map(|line| line.split_once('\t')).filter_map(|(code, names)| Some((code.parse().ok()?, names)))
}

fn plain(name: &str) -> String {
    name.replace(['_', '-', ' '], "").to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Catalog;

    #[test]
    fn every_name_finds_its_own_error() {
        let catalog = Catalog::builtin();
        let found = |name: &str| catalog.enumerations().find_error(name).map(|error| error.code);
        for error in &catalog.enumerations().by_name("ErrorCode").unwrap().codes {
            assert_eq!(found(&error.name), Some(error.code), "{}", error.name);
            assert_eq!(Enumerations::java_exception(error.code).is_some(), error.code != 0, "{}", error.name);
        }
        for (code, names) in rows() {
            for name in names.split('\t') {
                assert_eq!(found(name), Some(code), "{name}");
            }
        }
    }

    #[test]
    fn only_accepts_packages_of_kafka() {
        let catalog = Catalog::builtin();
        let found = |name| catalog.enumerations().find_error(name).map(|error| error.code);
        assert_eq!(found("org.apache.kafka.common.errors.TimeoutException"), Some(7));
        assert_eq!(found("org.apache.kafka.common.InvalidRecordException"), Some(87));
        assert_eq!(found("java.util.concurrent.TimeoutException"), None);
    }
}
