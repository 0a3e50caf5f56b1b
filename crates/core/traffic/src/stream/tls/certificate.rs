//! The parts of a server's certificate that clients check.

use std::net::IpAddr;

use kafkascope_base::time::Time;
use x509_parser::extensions::GeneralName;
use x509_parser::time::ASN1Time;
use x509_parser::x509::X509Name;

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
        let (_, certificate) = x509_parser::parse_x509_certificate(bytes).ok()?;
        let time = |time: ASN1Time| Time::saturating_from(i128::from(time.timestamp()) * i128::from(Time::SECOND));
        let text = |text: &str| (text.len() <= MAX_LENGTH).then(|| text.to_owned());
        let common = |name: &X509Name<'_>| text(name.iter_common_name().next()?.as_str().ok()?);
        let alternatives = certificate.subject_alternative_name().ok().flatten();
        let alternatives = alternatives.iter().flat_map(|names| &names.value.general_names);
        let names = alternatives.filter_map(|name| match *name {
            GeneralName::DNSName(name) => text(name),
            GeneralName::IPAddress(bytes) => {
                let address = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
                Some(address.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()?.to_string())
            }
            _ => None,
        });
        let mut names: Vec<String> = names.take(MAX_NAMES).collect();
        if names.is_empty() {
            names.extend(common(certificate.subject()));
        }
        let validity = certificate.validity();
        let (not_before, not_after) = (time(validity.not_before), time(validity.not_after));
        Some(Self { not_before, not_after, names, issuer: common(certificate.issuer()) })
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
