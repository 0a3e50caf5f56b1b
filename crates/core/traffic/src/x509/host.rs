//! Decides whether a certificate is for a host, as clients do. Certificates that are verified and those in captured
//! handshakes follow the same rules.

use std::net::IpAddr;

use super::der::{Der, SEQUENCE};
use super::{X509, oid};

/// Tags of a `GeneralName`.
pub const EMAIL: u8 = 0x81;
pub const DNS: u8 = 0x82;
pub const DIRECTORY: u8 = 0xa4;
pub const URI: u8 = 0x86;
pub const IP: u8 = 0x87;

/// The hosts that a certificate names. The texts are from the wire.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hosts {
    /// The alternative DNS names or, without any, the common name (RFC 2818, section 3.1).
    pub names: Vec<String>,
    pub addresses: Vec<IpAddr>,
    common_name: Option<String>,
}

/// Why a certificate isn't for a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mismatch {
    /// The common name is the host, but it doesn't count for an address, or beside alternative DNS names.
    OnlyCommonName,
    /// The host is an address, which the certificate has as a DNS name.
    AddressAsName,
    OtherHosts,
}

/// Whose verdict to follow where Java and OpenSSL differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rules {
    Java,
    OpenSsl,
}

impl Rules {
    /// The dialects to try. Java refuses every certificate for a host name with an underscore.
    pub fn for_host(host: Option<&str>) -> &'static [Self] {
        if host.is_some_and(|host| host.contains('_')) { &[Self::OpenSsl] } else { &[Self::Java, Self::OpenSsl] }
    }
}

impl Hosts {
    /// `None` if the subjectAltName is invalid.
    pub fn of(certificate: &X509<'_>) -> Option<Self> {
        let alternatives = alternative_names(certificate)?;
        let of_type = |wanted| alternatives.iter().filter(move |(tag, _)| *tag == wanted).map(|(_, value)| *value);
        let mut names: Vec<_> = of_type(DNS).map(|name| String::from_utf8_lossy(name).into_owned()).collect();
        let common_name = common_names(certificate).last();
        if names.is_empty() {
            names.extend(common_name.clone());
        }
        Some(Self { names, addresses: of_type(IP).filter_map(ip_address).collect(), common_name })
    }

    /// `is_public` is set if the issuer is a CA of the system.
    pub fn check(&self, host: &str, rules: Rules, is_public: bool) -> Result<(), Mismatch> {
        let is_host = |name: &String| matches(name, host, rules, is_public);
        let has_name = self.names.iter().any(is_host);
        if address(host).map_or(has_name, |address| self.addresses.contains(&address)) {
            return Ok(());
        }
        if self.common_name.as_ref().is_some_and(is_host) {
            return Err(Mismatch::OnlyCommonName);
        }
        Err(if has_name { Mismatch::AddressAsName } else { Mismatch::OtherHosts })
    }
}

/// The tags and values in subjectAltName, or `None` if it is invalid.
pub fn alternative_names<'a>(certificate: &X509<'a>) -> Option<Vec<(u8, &'a [u8])>> {
    let extension = certificate.extensions.iter().find(|extension| extension.id == oid::SUBJECT_ALT_NAME);
    let Some(extension) = extension else { return Some(Vec::new()) };
    let names = Der(extension.value).enter(SEQUENCE)?.values()?;
    names.iter().all(|(tag, _)| is_general_name(*tag)).then_some(names)
}

pub fn common_names(certificate: &X509<'_>) -> impl Iterator<Item = String> {
    certificate.subject.attributes(oid::COMMON_NAME).map(|name| name.text().unwrap_or_default())
}

/// Whether a `GeneralName` can have this tag. A string in parts would evade the constraints for its type.
pub fn is_general_name(tag: u8) -> bool {
    matches!(tag, EMAIL | DNS | DIRECTORY | URI | IP | 0xa0 | 0xa3 | 0xa5 | 0x88)
}

/// The value of a `GeneralName` with the tag [`IP`].
pub fn ip_address(bytes: &[u8]) -> Option<IpAddr> {
    <[u8; 4]>::try_from(bytes).map(IpAddr::from).or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

/// The host as an IP address, without its zone.
pub fn address(host: &str) -> Option<IpAddr> {
    host.split('%').next()?.parse().ok()
}

/// A wildcard is in the first label. For Java, it can be anywhere in it, and precede a private top-level domain such as
/// a service of Kubernetes.
fn matches(name: &str, host: &str, rules: Rules, is_public: bool) -> bool {
    let (name, host) = (name.to_ascii_lowercase(), host.to_ascii_lowercase());
    let Some((start, rest)) = name.split_once('*') else { return name == host };
    let Some(((end, domain), (label, host_domain))) = rest.split_once('.').zip(host.split_once('.')) else {
        return false;
    };
    let is_allowed = match rules {
        Rules::Java => !domain.is_empty() && (domain.contains('.') || !is_public),
        Rules::OpenSsl => {
            let is_whole = start.is_empty() && end.is_empty();
            let is_at_edge = start.is_empty() || (end.is_empty() && !start.ends_with('-'));
            (is_whole || (is_at_edge && !label.starts_with("xn--"))) && domain.contains('.') && !host.contains('_')
        }
    };
    let fits = !label.is_empty() && label.strip_prefix(start).is_some_and(|rest| rest.ends_with(end));
    is_allowed && fits && domain == host_domain
}
