//! Says why a certificate isn't for a host.

use std::net::IpAddr;

use kafkascope_traffic::x509::host::{Hosts, Mismatch, Rules};

use super::certificate::{Certificate, shortened};

/// How many names a message lists.
const MAX_NAMES: usize = 8;

/// `is_public` is set for the CAs of the system. The error continues a sentence about the certificate.
pub(super) fn check(leaf: &Certificate<'_>, host: &str, rules: Rules, is_public: bool) -> Result<(), String> {
    let hosts = Hosts::of(&leaf.x509).ok_or("has an invalid subjectAltName")?;
    let Err(mismatch) = hosts.check(host, rules, is_public) else { return Ok(()) };
    let wanted = shortened(host);
    Err(match mismatch {
        Mismatch::OnlyCommonName => {
            format!("has {wanted} only as its common name (CN), but needs it in subjectAltName")
        }
        Mismatch::AddressAsName => {
            format!("has {wanted} as a DNS name, but needs it as an IP address in subjectAltName")
        }
        Mismatch::OtherHosts => other_hosts(&hosts, host),
    })
}

fn other_hosts(Hosts { names, addresses, .. }: &Hosts, host: &str) -> String {
    let wanted = shortened(host);
    let is_near = |name: &String| name.rsplit_once('*').is_some_and(|(_, end)| host.ends_with(end));
    let note = match names.iter().any(is_near) {
        true if host.contains('_') => " (a wildcard doesn't stand for a dot, or apply to a host with an underscore)",
        true => " (a wildcard must be in the first label of a domain, and doesn't stand for a dot)",
        false => "",
    };
    let mut names: Vec<_> =
        names.iter().map(|name| shortened(name)).chain(addresses.iter().map(IpAddr::to_string)).collect();
    if names.len() > MAX_NAMES {
        let more = names.split_off(MAX_NAMES).len();
        names.push(format!("{more} more"));
    }
    if names.is_empty() {
        return format!("names no host, but must have {wanted} in subjectAltName");
    }
    format!("is for {}, not for {wanted}{note}; use a name that it has, or add this one to it", names.join(", "))
}
