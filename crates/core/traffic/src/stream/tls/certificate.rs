//! The parts of a server's certificate that clients check.

use std::net::IpAddr;

use crate::x509::der::{Der, Value};
use crate::x509::extension::Content;
use crate::x509::name::Name;
use crate::x509::{X509, oid};
use kafkascope_base::time::Time;

const MAX_NAMES: usize = 64;
const MAX_LENGTH: usize = 255;

/// A certificate. Its texts are from the wire.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// Start of its validity.
    pub not_before: Time,
    /// End of its validity.
    pub not_after: Time,
    /// Its alternative names and addresses or, without any, its common name.
    pub names: Vec<String>,
    /// The common name of its issuer.
    pub issuer: Option<String>,
}

impl Certificate {
    /// Reads the first certificate in DER.
    pub(super) fn parse(bytes: &[u8]) -> Option<Self> {
        let certificate = X509::read(&mut Der(bytes))?;
        let alternatives = match certificate.only_extension(oid::SUBJECT_ALT_NAME).map(|names| &names.content) {
            Some(Content::SubjectAltName(names)) => names.as_slice(),
            _ => &[],
        };
        let mut names: Vec<String> = alternatives.iter().filter_map(host).take(MAX_NAMES).collect();
        if names.is_empty() {
            names.extend(common_name(&certificate.subject));
        }
        let time = |seconds: i64| Time::saturating_from(i128::from(seconds) * i128::from(Time::SECOND));
        Some(Self {
            not_before: time(certificate.not_before),
            not_after: time(certificate.not_after),
            names,
            issuer: common_name(&certificate.issuer),
        })
    }

    /// Whether it may be for a host. A wildcard stands for one label (RFC 9525, section 6.3).
    pub fn covers(&self, host: &str) -> bool {
        let matches = |name: &String| match (name.strip_prefix("*."), host.split_once('.')) {
            (Some(domain), Some((_, rest))) => domain.eq_ignore_ascii_case(rest),
            _ => name.eq_ignore_ascii_case(host),
        };
        self.names.len() >= MAX_NAMES || self.names.iter().any(matches)
    }
}

/// The text of a `GeneralName`, if it is a DNS name or an IP address.
fn host(name: &Value<'_>) -> Option<String> {
    const DNS_NAME: u32 = 2;
    const IP_ADDRESS: u32 = 7;
    match name.tag.number {
        DNS_NAME => unless_too_long(str::from_utf8(name.content).ok()?),
        IP_ADDRESS => {
            let address = <[u8; 4]>::try_from(name.content).map(IpAddr::from);
            Some(address.or_else(|_| <[u8; 16]>::try_from(name.content).map(IpAddr::from)).ok()?.to_string())
        }
        _ => None,
    }
}

fn common_name(name: &Name<'_>) -> Option<String> {
    unless_too_long(name.attributes(oid::COMMON_NAME).next()?.as_str()?)
}

fn unless_too_long(text: &str) -> Option<String> {
    (text.len() <= MAX_LENGTH).then(|| text.to_owned())
}
