//! What the proxy checks and reports about X.509 certificates, including those of version 1, which rustls can't parse.

use std::net::IpAddr;

use kafkascope_base::text::escaped;
use kafkascope_base::time::civil_date;
use rustls::pki_types::{SignatureVerificationAlgorithm, UnixTime};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{GeneralName, ParsedExtension};
use x509_parser::time::ASN1Time;
use x509_parser::x509::X509Name;

use super::der::{Der, SEQUENCE};

/// How many names a message lists.
const MAX_NAMES: usize = 8;

pub(super) type Algorithms<'a> = &'a [&'a dyn SignatureVerificationAlgorithm];

/// A parsed certificate.
pub(crate) struct Certificate<'a> {
    pub(super) der: &'a [u8],
    pub(super) x509: X509Certificate<'a>,
}

/// Where a certificate has a host's name.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NameSource {
    Alternative,
    Common,
}

impl<'a> Certificate<'a> {
    pub(crate) fn parse(der: &'a [u8]) -> Option<Self> {
        let (rest, x509) = x509_parser::parse_x509_certificate(der).ok()?;
        rest.is_empty().then_some(Self { der, x509 })
    }

    pub(super) fn subject(&self) -> String {
        describe(self.x509.subject())
    }

    pub(super) fn issuer(&self) -> String {
        describe(self.x509.issuer())
    }

    /// Compares only names.
    pub(super) fn names_as_issuer(&self, issuer: &Self) -> bool {
        self.x509.issuer().as_raw() == issuer.x509.subject().as_raw()
    }

    pub(super) fn is_version_1(&self) -> bool {
        self.x509.version().0 == 0
    }

    /// Whether it may sign certificates if it is in a trust store. A broker's own certificate may not.
    pub(super) fn can_be_root(&self) -> bool {
        let signs = self.x509.key_usage().ok().flatten().map(|usage| usage.value.key_cert_sign());
        match self.x509.basic_constraints() {
            Ok(Some(constraints)) => constraints.value.ca && signs != Some(false),
            Ok(None) => self.is_version_1() || signs == Some(true),
            Err(_) => false,
        }
    }

    /// The error continues a sentence about the certificate.
    pub(super) fn check_validity(&self, now: UnixTime) -> Result<(), String> {
        let (validity, now) = (self.x509.validity(), i64::try_from(now.as_secs()).unwrap_or(i64::MAX));
        if now > validity.not_after.timestamp() {
            Err(format!("expired on {}; it must be renewed", date(validity.not_after)))
        } else if now < validity.not_before.timestamp() {
            Err(format!("isn't valid before {}; check this computer's clock", date(validity.not_before)))
        } else {
            Ok(())
        }
    }

    /// Checks that no extension rules it out for the chain of a server, or needs checks that only rustls has.
    pub(super) fn check_extensions(&self) -> Result<(), &'static str> {
        if self.x509.extensions_map().is_err() {
            return Err("has duplicate extensions");
        }
        self.x509.extensions().iter().try_for_each(|extension| match extension.parsed_extension() {
            ParsedExtension::ExtendedKeyUsage(usage) if !usage.server_auth && !usage.any => {
                Err("isn't for servers: its extended key usage has no serverAuth")
            }
            ParsedExtension::NameConstraints(_) => {
                Err("has name constraints, which need a version 3 broker certificate with subjectAltName and CA:FALSE")
            }
            ParsedExtension::ParseError { .. } => Err("has an invalid extension"),
            ParsedExtension::BasicConstraints(_)
            | ParsedExtension::ExtendedKeyUsage(_)
            | ParsedExtension::KeyUsage(_)
            | ParsedExtension::SubjectAlternativeName(_) => Ok(()),
            _ if extension.critical => Err("has an unsupported critical extension"),
            _ => Ok(()),
        })
    }

    /// The algorithms that can verify the issuer's signature on this certificate.
    pub(super) fn signature_algorithms<'s>(&self, all: Algorithms<'s>) -> Vec<&'s dyn SignatureVerificationAlgorithm> {
        let identifier = Der(self.der).enter(SEQUENCE).and_then(|mut parts| {
            parts.take(SEQUENCE)?;
            parts.take(SEQUENCE)
        });
        all.iter().copied().filter(|algorithm| identifier == Some(&*algorithm.signature_alg_id())).collect()
    }

    pub(super) fn is_signed_by(&self, issuer: &Self, all: Algorithms<'_>) -> bool {
        let (signed, signature) = (self.x509.tbs_certificate.as_ref(), &self.x509.signature_value.data);
        issuer.has_signed(signed, signature, &self.signature_algorithms(all))
    }

    /// Whether its key made a signature with one of the algorithms.
    pub(super) fn has_signed(&self, message: &[u8], signature: &[u8], algorithms: Algorithms<'_>) -> bool {
        let key = self.x509.public_key();
        let kind = Der(key.raw).enter(SEQUENCE).and_then(|mut parts| parts.take(SEQUENCE));
        algorithms.iter().any(|algorithm| {
            kind == Some(&*algorithm.public_key_alg_id())
                && algorithm.verify_signature(&key.subject_public_key.data, message, signature).is_ok()
        })
    }

    /// Like Java and OpenSSL, uses the common name only for host names, and only without alternative DNS names
    /// (RFC 2818, section 3.1). The error continues a sentence about the certificate.
    pub(super) fn check_name(&self, host: &str) -> Result<NameSource, String> {
        let extension = self.x509.subject_alternative_name().map_err(|_| "has an invalid subjectAltName")?;
        let (mut names, mut addresses, mut has_names) = (Vec::new(), Vec::new(), false);
        for name in extension.iter().flat_map(|extension| &extension.value.general_names) {
            has_names |= matches!(name, GeneralName::DNSName(_) | GeneralName::Invalid(..));
            match *name {
                GeneralName::DNSName(name) => names.push(name),
                GeneralName::IPAddress(bytes) => {
                    addresses.extend(<[u8; 4]>::try_from(bytes).map(IpAddr::from));
                    addresses.extend(<[u8; 16]>::try_from(bytes).map(IpAddr::from));
                }
                _ => {}
            }
        }
        let common = self.x509.subject().iter_common_name().last().and_then(|name| name.as_str().ok());
        let address = host.split('%').next().and_then(|host| host.parse::<IpAddr>().ok());
        let is_host = |name: &str| address.is_none() && matches(name, host);
        if address.is_some_and(|address| addresses.contains(&address)) || names.iter().copied().any(is_host) {
            return Ok(NameSource::Alternative);
        }
        if !has_names && common.is_some_and(is_host) {
            return Ok(NameSource::Common);
        }
        let wanted = shortened(host);
        if common.is_some_and(|name| matches(name, host)) {
            return Err(format!("has {wanted} only as its common name (CN), but needs it in subjectAltName"));
        }
        let names = names.into_iter().chain(common.filter(|_| !has_names)).map(shortened);
        let mut names: Vec<_> = names.chain(addresses.iter().map(IpAddr::to_string)).collect();
        if names.len() > MAX_NAMES {
            let more = names.split_off(MAX_NAMES).len();
            names.push(format!("{more} more"));
        }
        if names.is_empty() {
            return Err(format!("names no host, but must be for {wanted}"));
        }
        Err(format!("is for {}, not for {wanted}", names.join(", ")))
    }
}

/// A wildcard stands for one whole label, and not directly below a top-level domain.
fn matches(name: &str, host: &str) -> bool {
    let (name, host) = (name.strip_suffix('.').unwrap_or(name), host.strip_suffix('.').unwrap_or(host));
    match (name.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((_, rest))) => domain.contains('.') && domain.eq_ignore_ascii_case(rest),
        _ => name.eq_ignore_ascii_case(host),
    }
}

fn describe(name: &X509Name<'_>) -> String {
    format!("'{}'", shortened(&name.to_string()))
}

fn shortened(text: &str) -> String {
    escaped(text.get(..text.floor_char_boundary(255)).unwrap_or_default())
}

fn date(time: ASN1Time) -> String {
    let (year, month, day) = civil_date(time.timestamp().div_euclid(86_400));
    let minutes = time.timestamp().rem_euclid(86_400) / 60;
    format!("{year}-{month:02}-{day:02} {:02}:{:02} UTC", minutes / 60, minutes % 60)
}
