//! The settings of a Java or librdkafka client, as far as they are about reaching brokers.

use std::path::{Path, PathBuf};

use super::address::Address;
use super::upstream::Connector;

/// How a client reaches its cluster. The default is plain text without SASL.
#[derive(Debug, Default)]
pub(crate) struct ClientConfig {
    /// May be empty.
    pub(crate) bootstrap: Vec<Address>,
    /// Connects with or without TLS.
    pub(crate) connector: Connector,
    /// Whether the client logs in with SASL, so that it needs `SASL_PLAINTEXT` for the proxy.
    pub(crate) has_sasl: bool,
    /// Whether the proxy presents a client certificate.
    pub(crate) has_client_certificate: bool,
    /// What the user should know, such as that host names aren't verified.
    pub(crate) warnings: Vec<String>,
    /// The stores, certificates and keys that were read.
    pub(crate) files: Vec<PathBuf>,
}

impl ClientConfig {
    /// Reads a properties file and the files that it names. Errors are one line with the cause, and have no secrets.
    pub(crate) fn read(path: &Path) -> Result<Self, String> {
        Err(format!("{}: not supported", path.display()))
    }
}
