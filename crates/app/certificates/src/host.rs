//! Checks that a certificate is for a host.

use std::net::IpAddr;

use super::certificate::{Certificate, DNS, IP, ip_address, shortened};
use super::dialect::Rules;

/// How many names a message lists.
const MAX_NAMES: usize = 8;

/// Like Java and OpenSSL, uses the common name only for host names, and only without alternative DNS names (RFC 2818,
/// section 3.1). `is_public` is set for the CAs of the system. The error continues a sentence about the certificate.
pub(super) fn check(leaf: &Certificate<'_>, host: &str, rules: Rules, is_public: bool) -> Result<(), String> {
    let alternatives = leaf.alternative_names().ok_or("has an invalid subjectAltName")?;
    let of_type = |wanted| alternatives.iter().filter(move |(tag, _)| *tag == wanted).map(|(_, value)| *value);
    let mut names: Vec<_> = of_type(DNS).map(|name| String::from_utf8_lossy(name).into_owned()).collect();
    let addresses: Vec<_> = of_type(IP).filter_map(ip_address).collect();
    let common = leaf.common_names().last();
    if names.is_empty() {
        names.extend(common.clone());
    }
    let is_host = |name: &String| matches(name, host, rules, is_public);
    if address(host).map_or_else(|| names.iter().any(is_host), |address| addresses.contains(&address)) {
        return Ok(());
    }
    let wanted = shortened(host);
    if common.as_ref().is_some_and(is_host) {
        return Err(format!("has {wanted} only as its common name (CN), but needs it in subjectAltName"));
    }
    if address(host).is_some() && names.iter().any(is_host) {
        return Err(format!("has {wanted} as a DNS name, but needs it as an IP address in subjectAltName"));
    }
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
        return Err(format!("names no host, but must have {wanted} in subjectAltName"));
    }
    Err(format!("is for {}, not for {wanted}{note}; use a name that it has, or add this one to it", names.join(", ")))
}

/// The host as an IP address, without its zone.
pub(super) fn address(host: &str) -> Option<IpAddr> {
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
