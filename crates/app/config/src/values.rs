//! The sections `[decode]` and `[registry]`: formats and schemas of keys and values.

use std::fmt;
use std::path::PathBuf;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::{ConfigError, Reader};
use crate::registry::{Credentials, Location, Secret, Url};

const REGISTRY: [&str; 7] = ["url", "ca", "user", "password", "token", "cluster", "identity-pool"];

/// Settings for keys and values.
#[derive(Debug, Default)]
pub struct ValueSettings {
    /// That of the settings file. Paths in rules are relative to it.
    pub folder: PathBuf,
    /// As for `--decode`, in the order of the file.
    pub rules: Vec<Setting<String>>,
    pub registry: Option<Setting<Location>>,
    /// Only for this registry, like the credentials.
    pub ca: Option<Setting<PathBuf>>,
    pub credentials: Credentials,
}

/// A value and where it was set.
#[derive(Debug)]
pub struct Setting<T> {
    pub value: T,
    pub place: Place,
}

/// A line of a settings file.
#[derive(Debug, Clone)]
pub struct Place {
    file: String,
    pub(super) line: usize,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

impl ValueSettings {
    /// Unless a topic with dots is quoted, TOML makes a table of its start.
    pub(super) fn decode(&mut self, reader: Reader<'_>, prefix: &str, table: &DeTable<'_>) -> Result<(), ConfigError> {
        let mut entries: Vec<_> = table.iter().collect();
        entries.sort_by_key(|(key, _)| key.span().start);
        for (key, value) in entries {
            let name = format!("{prefix}{}", key.get_ref());
            if let Some(inner) = value.get_ref().as_table() {
                self.decode(reader, &format!("{name}."), inner)?;
            } else {
                let rule = format!("{name}={}", string(reader, &name, value)?);
                self.rules.push(Setting { value: rule, place: place(reader, value) });
            }
        }
        Ok(())
    }

    pub(super) fn registry(&mut self, reader: Reader<'_>, table: &DeTable<'_>) -> Result<(), ConfigError> {
        for (key, value) in table {
            let name = reader.known("setting", key.get_ref(), key.span(), &REGISTRY)?;
            let (text, place) = (string(reader, name, value)?, place(reader, value));
            let secret = Secret::unless_empty(text);
            match name {
                "url" => {
                    let location = Location::new(text.into(), &self.folder);
                    if let Location::Url(url) = &location {
                        Url::parse(url).map_err(|why| reader.invalid(value.span(), format!("invalid url: {why}")))?;
                    }
                    self.registry = Some(Setting { value: location, place });
                }
                "ca" => self.ca = (!text.is_empty()).then(|| Setting { value: self.folder.join(text), place }),
                "user" => self.credentials.user = secret,
                "password" => self.credentials.password = secret,
                "token" => self.credentials.token = secret,
                "cluster" => self.credentials.cluster = secret,
                _ => self.credentials.identity_pool = secret,
            }
        }
        match table.iter().next() {
            Some((key, _)) if self.registry.is_none() => {
                Err(reader.invalid(key.span(), format!("{} needs the url that it is for", key.get_ref())))
            }
            _ => Ok(()),
        }
    }
}

fn string<'v>(reader: Reader<'_>, name: &str, value: &'v Spanned<DeValue<'_>>) -> Result<&'v str, ConfigError> {
    value.get_ref().as_str().ok_or_else(|| reader.invalid(value.span(), format!("{name} must be a string in quotes")))
}

pub(super) fn place(reader: Reader<'_>, value: &Spanned<DeValue<'_>>) -> Place {
    Place { file: reader.file.to_owned(), line: reader.line(value.span()) }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::Settings;

    fn parse(text: &str) -> Result<ValueSettings, String> {
        Settings::parse(Path::new("etc/config.toml"), text).map(|all| all.values).map_err(|error| error.to_string())
    }

    #[test]
    fn rules_keep_their_order() {
        let text = "[decode]\nz.b = 'hex'\n'*' = 'json'\nz.a = 'string'\n'orders:value' = 'avro:Order.avsc'";
        let rules = parse(text).unwrap().rules;
        let rules: Vec<_> = rules.iter().map(|rule| (rule.place.line, &*rule.value)).collect();
        assert_eq!(rules, [(2, "z.b=hex"), (3, "*=json"), (4, "z.a=string"), (5, "orders:value=avro:Order.avsc")]);
    }

    #[test]
    fn paths_are_relative_to_the_file() {
        let settings = parse("[registry]\nurl = 'registry.json'\nca = 'ca.pem'").unwrap();
        assert_eq!(settings.registry.unwrap().value.file(), Some(Path::new("etc/registry.json")));
        assert_eq!(settings.ca.unwrap().value, Path::new("etc/ca.pem"));
    }

    #[test]
    fn errors_have_lines_but_no_credentials() {
        for (line, expected) in [
            ("password = hunter2", ""),
            ("password = \"hunter2", ""),
            ("password = \"hunter2\\q\"", ""),
            ("password = ['hunter2']", "password must be a string"),
            ("pasword = 'hunter2'", "unknown setting \"pasword\"; did you mean password?"),
            ("token = 'hunter2'", "token needs the url"),
            ("url = 'https://me:hunter2/x@example.com'", "invalid url: percent-encode"),
        ] {
            let error = parse(&format!("[registry]\n{line}\n")).unwrap_err();
            assert!(error.starts_with(&format!("etc/config.toml:2: {expected}")), "{error}");
            assert!(!error.contains("hunter2"), "{error}");
        }
        let settings = parse("[registry]\nurl = 'https://me:hunter2@example.com'\ntoken = 'hunter2'").unwrap();
        assert!(!format!("{settings:?}").contains("hunter2"));
    }
}
