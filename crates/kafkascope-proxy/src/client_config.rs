//! The settings of a Java or librdkafka client, as far as they are about reaching brokers.

mod contents;
mod encryption;
pub(super) mod fuzzing;
mod jks;
mod pem;
mod pkcs12;
mod properties;
mod store;
#[cfg(test)]
mod tests;
mod tls;

use std::path::{Path, PathBuf};

use kafkascope_base::small_file;
use kafkascope_base::text::sanitize;

use self::encryption::Budget;
use self::properties::Properties;
use super::address::Address;
use super::upstream::Connector;

/// Size limit for the properties and for each file that they name.
const MAX_FILE: u64 = 4 << 20;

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
    /// The stores, certificates and keys that were read.
    pub files: Vec<PathBuf>,
}

impl ClientConfig {
    /// Reads a properties file and the files that it names. Errors are one line with the cause, and have no secrets.
    pub fn read(path: &Path) -> Result<Self, String> {
        let name = sanitize(&path.display().to_string());
        let bytes = small_file::read(path, MAX_FILE).map_err(|error| format!("cannot read {name}: {error}"))?;
        let folder = path.parent().unwrap_or(path);
        let read = || {
            let (properties, alternative) = Properties::parse(&bytes)?;
            let read = |properties: &Properties| Self::from_properties(properties, folder, Budget::FULL);
            read(&properties).or_else(|error| alternative.and_then(|other| read(&other).ok()).ok_or(error))
        };
        read().map_err(|cause| format!("{name}: {cause}"))
    }

    fn from_properties(properties: &Properties, folder: &Path, budget: Budget) -> Result<Self, String> {
        let mut config = Self::default();
        if let Some((key, list)) = properties.first_of(&["bootstrap.servers", "metadata.broker.list"])? {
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
                return Err(format!("security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL{hint}"));
            }
        };
        config.has_sasl = has_sasl;
        if has_sasl {
            check_mechanism(properties)?;
        }
        if has_tls {
            tls::configure(&mut config, properties, folder, budget)?;
        } else if properties.keys().next().is_none() {
            config.warnings.push("the file of --client-config has no properties, so TLS isn't used".into());
        } else if protocol.is_none() && properties.keys().any(suggests_security) {
            config.warnings.push("security.protocol isn't set, so the SSL and SASL settings aren't used".into());
        }
        Ok(config)
    }
}

/// Also true for keys with a prefix like `producer.` or `spring.kafka.`, which clients don't read themselves.
fn suggests_security(key: &str) -> bool {
    key.split(['.', '_']).any(|part| ["ssl", "sasl", "security"].iter().any(|word| part.eq_ignore_ascii_case(word)))
}

/// Rejects mechanisms that fail when the client connects to another host name than the broker's.
fn check_mechanism(properties: &Properties) -> Result<(), String> {
    let subject = match properties.first_of(&["sasl.mechanism", "sasl.mechanisms"])? {
        None => "sasl.mechanism isn't set, and its default GSSAPI".to_owned(),
        Some((key, name)) if ["GSSAPI", "AWS_MSK_IAM"].iter().any(|bound| name.eq_ignore_ascii_case(bound)) => {
            format!("{key}: {name}")
        }
        Some((key, name)) if !name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c)) => {
            return Err(format!("{key} must be a name like PLAIN or SCRAM-SHA-512{}", properties.hint(key)));
        }
        Some(_) => return Ok(()),
    };
    Err(format!(
        "{subject} binds the login to the broker's host name, so it fails through a proxy; \
         capture the traffic and use a key log instead (docs/tls.md)"
    ))
}
