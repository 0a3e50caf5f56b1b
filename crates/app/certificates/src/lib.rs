//! Verifies the certificates of servers, for the proxy and the registry client.
//!
//! A certificate is accepted if it passes under the [`Rules`] of Java, or else under those of OpenSSL. Each set is at
//! least as strict as its model, and they are never mixed, so nothing is accepted that both clients refuse.
//!
//! rustls-webpki isn't used for this. It ignores key usage, and refuses certificates that Kafka clusters often have:
//! those of version 1, marked as a CA, or with the host only in the common name. ring verifies the signatures.
//!
//! A trusted intermediate CA and an expired root are accepted, because one of the two clients accepts them. An issuer
//! is refused if it has `CA:FALSE`, or a key usage that lacks `keyCertSign`. So is a server certificate whose key usage
//! rules out TLS servers. Certificate policies aren't evaluated, revocation isn't checked, and missing intermediate CAs
//! aren't downloaded.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]
#![allow(rustdoc::private_intra_doc_links, reason = "its documentation is read with the private items")]

pub mod certificate;
mod constraints;
mod handshake;
mod host;
mod paths;
pub mod pem;
pub mod roots;
mod rules;
mod signature;
#[cfg(test)]
mod tests;

use std::collections::HashSet;

pub use kafkascope_traffic::x509::der;
use kafkascope_traffic::x509::host::Rules;
use kafkascope_traffic::x509::oid::{ANY_PURPOSE, SERVER_AUTH};
use rustls::pki_types::{CertificateDer, UnixTime};

use self::certificate::Certificate;
use self::der::{Der, EXPLICIT, OID, SEQUENCE};
pub use self::handshake::{client_config, refusal, requirements};
use self::paths::Search;
use self::rules::Context;
pub use self::signature::Algorithms;

/// How many certificates a server may send besides its own.
const MAX_SENT: usize = 32;
const NOT_X509: &str = "its certificate isn't valid X.509";

/// What a server's certificate must satisfy.
#[derive(Debug)]
pub enum Trust {
    Anything,
    Chain(Roots),
    ChainAndName(Roots),
}

/// Trusted certificates.
#[derive(Debug)]
pub struct Roots {
    trusted: Vec<Vec<u8>>,
    /// Those that their file marks as not trusted for servers.
    rejected: Vec<Vec<u8>>,
    is_system: bool,
    /// What to do about an unknown CA.
    remedy: String,
}

impl Roots {
    /// Certificates from the file of a setting. OpenSSL's trust settings may follow each. Invalid ones are skipped.
    pub fn new(certificates: &[CertificateDer<'_>], setting: &str) -> Self {
        let (mut trusted, mut rejected) = (Vec::new(), Vec::new());
        for (Certificate { der, .. }, settings) in certificates.iter().filter_map(|bytes| split_settings(bytes)) {
            if allows_servers(settings) == Some(true) {
                trusted.push(der.to_vec());
            } else {
                rejected.push(der.to_vec());
            }
        }
        // Copies would use up the limit on paths.
        let mut seen = HashSet::new();
        trusted.retain(|der| seen.insert(der.clone()));
        Self { trusted, rejected, is_system: false, remedy: format!("add it to {setting}") }
    }

    /// Those of the operating system, or of `SSL_CERT_FILE` and `SSL_CERT_DIR`. `remedy` says how to use others.
    /// Every file in a folder counts, whether or not `openssl rehash` has linked it.
    pub fn of_system(remedy: &str) -> Self {
        let remedy = format!("the system doesn't trust it, so {remedy}");
        Self { is_system: true, remedy, ..Self::new(&rustls_native_certs::load_native_certs().certs, "") }
    }

    pub fn is_empty(&self) -> bool {
        self.trusted.is_empty()
    }

    /// Verifies a server's certificate with the others that it sent, and its name unless `host` is `None`. The error
    /// is the cause, and calls the server "it".
    pub fn verify(
        &self,
        leaf: &[u8],
        sent: &[CertificateDer<'_>],
        host: Option<&str>,
        now: UnixTime,
        algorithms: Algorithms<'_>,
    ) -> Result<(), String> {
        if sent.len() > MAX_SENT {
            return Err(format!("it sends more CA certificates than the limit of {MAX_SENT}"));
        }
        let leaf = Certificate::parse(leaf).ok_or(NOT_X509)?;
        let sent: Vec<_> = sent.iter().filter_map(|der| Certificate::parse(der)).collect();
        let trusted: Vec<_> = self.trusted.iter().filter_map(|der| Certificate::parse(der)).collect();
        let host = host.map(|host| host.strip_suffix('.').unwrap_or(host));
        let is_in_order = paths::is_in_order(&leaf, &sent, &trusted);
        let (mut first_failure, mut has_valid_chain) = (None, false);
        for &rules in Rules::for_host(host) {
            let name = host.map_or(Ok(()), |host| host::check(&leaf, host, rules, self.is_system));
            let context = Context { rules, host: if name.is_ok() { host } else { None }, now, is_in_order };
            let chain = Search { roots: self, trusted: &trusted, sent: &sent, context, algorithms }.run(&leaf);
            if name.is_ok() && chain.is_ok() {
                return Ok(());
            }
            has_valid_chain |= chain.is_ok();
            first_failure.get_or_insert((name.err(), chain.err()));
        }
        match first_failure.unwrap_or_default() {
            (Some(name), _) if has_valid_chain => Err(format!("its certificate {name}")),
            (_, chain) => Err(chain.unwrap_or_default()),
        }
    }
}

/// Separates a valid certificate from the settings that follow it in a `TRUSTED CERTIFICATE`.
pub fn split_settings(bytes: &[u8]) -> Option<(Certificate<'_>, Der<'_>)> {
    let mut rest = Der(bytes);
    rest.take(SEQUENCE)?;
    Some((Certificate::parse(bytes.strip_suffix(rest.0)?)?, rest))
}

/// The settings are optional lists of trusted and of rejected purposes.
fn allows_servers(mut settings: Der<'_>) -> Option<bool> {
    if settings.is_empty() {
        return Some(true);
    }
    let mut lists = settings.enter(SEQUENCE)?;
    let has_servers =
        |list: Der<'_>| Some(list.values()?.iter().any(|purpose| matches!(*purpose, (OID, SERVER_AUTH | ANY_PURPOSE))));
    let is_trusted = lists.enter(SEQUENCE).map_or(Some(true), has_servers)?;
    Some(is_trusted && !lists.enter(EXPLICIT).map_or(Some(false), has_servers)?)
}
