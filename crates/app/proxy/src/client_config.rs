//! The settings of a Java or librdkafka client, as far as they are about reaching brokers.

mod contents;
mod encryption;
mod error;
mod file;
pub(super) mod fuzzing;
mod jks;
pub(super) mod key;
pub(super) mod locations;
pub(super) mod login;
mod pem;
mod pkcs12;
pub(super) mod placeholders;
mod profiles;
mod properties;
mod sources;
mod store;
#[cfg(test)]
mod tests;
mod tls;
mod yaml;

use std::path::{Path, PathBuf};

use kafkascope_base::text::sanitize;

use self::encryption::Budget;
pub use self::error::SettingsError;
pub use self::file::{Redirect, SettingsFile};
pub use self::key::Setting;
pub use self::locations::Application;
use self::login::{Login, Mechanism};
use self::properties::Properties;
pub use self::sources::{Sources, unused_key};
use super::address::Address;
use super::upstream::Connector;

/// Size limit for the properties and for each file that they name.
pub(crate) const MAX_FILE: u64 = 4 << 20;

/// How a client reaches its cluster. The default is plain text without SASL.
#[derive(Debug, Default)]
pub struct ClientConfig {
    /// May be empty.
    pub bootstrap: Vec<Address>,
    /// Connects with or without TLS.
    pub connector: Connector,
    /// Whether the client logs in with SASL, so that it needs `SASL_PLAINTEXT` for the proxy.
    pub has_sasl: bool,
    /// Whether the proxy presents a client certificate.
    pub has_client_certificate: bool,
    /// What the user should know, such as that host names aren't verified.
    pub warnings: Vec<String>,
    /// The stores, certificates, keys and files of profiles that were read.
    pub files: Vec<PathBuf>,
    /// Only [`ClientConfig::read_with_login`] reads it.
    pub(crate) login: Option<Login>,
}

/// What settings are read for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// The client logs in itself, at the brokers that it names.
    Forwarding,
    /// The program logs in, at a broker that the user has named.
    Asking,
}

impl ClientConfig {
    /// Reads the settings and the files that they name.
    pub fn read(sources: &Sources<'_>) -> Result<Self, SettingsError> {
        Self::read_for(Purpose::Forwarding, sources)
    }

    /// Like [`ClientConfig::read`], with the user and the password, and without the bootstrap servers.
    pub fn read_with_login(sources: &Sources<'_>) -> Result<Self, SettingsError> {
        let mut config = Self::read_for(Purpose::Asking, sources)?;
        config.files.extend(sources.application.iter().flat_map(|found| found.files()).map(|file| file.path.clone()));
        Ok(config)
    }

    fn read_for(purpose: Purpose, sources: &Sources<'_>) -> Result<Self, SettingsError> {
        let Some(file @ SettingsFile { path, .. }) = sources.file else {
            return Self::from_properties(&sources.merge(&Properties::default()), purpose, Path::new(""), Budget::FULL);
        };
        let name = sanitize(&path.display().to_string());
        let folder = path.parent().unwrap_or(path);
        let read = || {
            let (properties, alternative) = file.properties()?;
            let read = |properties: &Properties| {
                Self::from_properties(&sources.merge(properties), purpose, folder, Budget::FULL)
            };
            let mut config =
                read(&properties).or_else(|error| alternative.and_then(|other| read(&other).ok()).ok_or(error))?;
            if properties.keys().next().is_none() && !config.connector.has_tls() {
                config.warnings.push(format!("{name} has no properties, so TLS isn't used"));
            }
            Ok(config)
        };
        read().map_err(|error: SettingsError| error.within(&name))
    }

    /// The token with the password, if asking a broker sends that in clear text.
    pub fn unencrypted_token(&self) -> Option<String> {
        let login = self.login.as_ref()?;
        (login.mechanism == Mechanism::Plain && !self.connector.has_tls()).then(|| login.plain_token())
    }

    /// The protocol between the client and the proxy.
    pub fn local_protocol(&self) -> &'static str {
        if self.has_sasl { "SASL_PLAINTEXT" } else { "PLAINTEXT" }
    }

    fn from_properties(
        properties: &Properties,
        purpose: Purpose,
        folder: &Path,
        budget: Budget,
    ) -> Result<Self, SettingsError> {
        let mut config = Self { warnings: properties.warnings.clone(), ..Self::default() };
        if purpose == Purpose::Forwarding
            && let Some((key, list)) = properties.first_of(&["bootstrap.servers", "metadata.broker.list"])?
        {
            config.bootstrap = Address::parse_list(list).map_err(|cause| format!("{key}: {cause}"))?;
        }
        let protocol = properties.get("security.protocol")?.map(str::to_ascii_uppercase);
        let (has_sasl, has_tls) = match protocol.as_deref() {
            None | Some("PLAINTEXT") => (false, false),
            Some("SSL") => (false, true),
            Some("SASL_PLAINTEXT") => (true, false),
            Some("SASL_SSL") => (true, true),
            Some(_) => {
                let hint = properties.hint("security.protocol");
                return Err(
                    format!("security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL{hint}").into()
                );
            }
        };
        config.has_sasl = has_sasl;
        match purpose {
            Purpose::Forwarding if has_sasl => check_mechanism(properties)?,
            Purpose::Asking if has_sasl => config.login = Some(Login::read(properties)?),
            _ => {}
        }
        if has_tls {
            tls::configure(&mut config, properties, folder, budget)?;
        } else if protocol.is_none() && properties.keys().any(suggests_security) {
            config.warnings.push("security.protocol isn't set, so the SSL and SASL settings aren't used".into());
        }
        Ok(config)
    }
}

/// Also true for keys with a prefix like `producer.`, which clients don't read themselves.
fn suggests_security(key: &str) -> bool {
    key.split(['.', '_'])
        .any(|part| ["ssl", "tls", "sasl", "security"].iter().any(|word| part.eq_ignore_ascii_case(word)))
}

/// The key that names a SASL mechanism, and that name, which is safe to print.
fn mechanism(properties: &Properties) -> Result<Option<(&'static str, &str)>, SettingsError> {
    match properties.first_of(&["sasl.mechanism", "sasl.mechanisms"])? {
        Some((key, name)) if !name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c)) => {
            Err(format!("{key} must be a name like PLAIN or SCRAM-SHA-512{}", properties.hint(key)).into())
        }
        named => Ok(named),
    }
}

/// Rejects mechanisms that fail when the client connects to another host name than the broker's.
fn check_mechanism(properties: &Properties) -> Result<(), SettingsError> {
    let subject = match mechanism(properties)? {
        None => "sasl.mechanism isn't set, and its default GSSAPI".to_owned(),
        Some((key, name)) if ["GSSAPI", "AWS_MSK_IAM"].iter().any(|bound| name.eq_ignore_ascii_case(bound)) => {
            format!("{key}: {name}")
        }
        Some(_) => return Ok(()),
    };
    Err(format!(
        "{subject} binds the login to the broker's host name, so it fails through a proxy; \
         capture the traffic and use a key log instead (docs/tls.md)"
    )
    .into())
}
