//! The parts of a server's certificate that clients check.

use crate::x509::der::Der;
use crate::x509::host::{Hosts, Mismatch, Rules};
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
    /// Its alternative DNS names or, without any, its common name, and then its addresses.
    pub names: Vec<String>,
    /// The common name of its issuer.
    pub issuer: Option<String>,
    /// `None` if they are invalid, or too many to keep.
    hosts: Option<Box<Hosts>>,
}

impl Certificate {
    /// Reads the first certificate in DER.
    pub(super) fn parse(bytes: &[u8]) -> Option<Self> {
        let certificate = X509::read(&mut Der(bytes))?;
        let hosts = Hosts::of(&certificate);
        let names: Vec<String> = hosts.iter().flat_map(listed).take(MAX_NAMES).collect();
        let are_few = |hosts: &Hosts| hosts.names.len() + hosts.addresses.len() <= MAX_NAMES;
        let time = |seconds: i64| Time::saturating_from(i128::from(seconds) * i128::from(Time::SECOND));
        Some(Self {
            not_before: time(certificate.not_before),
            not_after: time(certificate.not_after),
            names,
            issuer: common_name(&certificate.issuer),
            hosts: hosts.filter(are_few).map(Box::new),
        })
    }

    /// Whether it may be for a host.
    pub fn covers(&self, host: &str) -> bool {
        self.check_host(host).is_none_or(|verdict| verdict.is_ok())
    }

    /// Checks that Java or OpenSSL takes it for the certificate of a host. `None` if its names aren't all known.
    pub fn check_host(&self, host: &str) -> Option<Result<(), Mismatch>> {
        let hosts = self.hosts.as_ref()?;
        let host = host.strip_suffix('.').unwrap_or(host);
        // The packets don't show which CAs the client's system has.
        let is_public = false;
        Rules::for_host(Some(host)).iter().map(|rules| hosts.check(host, *rules, is_public)).reduce(Result::or)
    }
}

fn listed(hosts: &Hosts) -> impl Iterator<Item = String> {
    let names = hosts.names.iter().filter_map(|name| unless_too_long(name));
    names.chain(hosts.addresses.iter().map(ToString::to_string))
}

fn common_name(name: &Name<'_>) -> Option<String> {
    unless_too_long(name.attributes(oid::COMMON_NAME).next()?.as_str()?)
}

fn unless_too_long(text: &str) -> Option<String> {
    (text.len() <= MAX_LENGTH).then(|| text.to_owned())
}
