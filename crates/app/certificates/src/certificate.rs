//! Parsed X.509 certificates, and their names.

use std::net::IpAddr;

use kafkascope_base::text::escaped;
use kafkascope_base::time::civil_date;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY as SHA1, digest};
use rustls::pki_types::UnixTime;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{ParsedExtension, X509Extension};
use x509_parser::oid_registry::{OID_KEY_TYPE_EC_PUBLIC_KEY, OID_X509_EXT_SUBJECT_ALT_NAME, Oid};
use x509_parser::time::ASN1Time;

use super::der::{Der, OID, SEQUENCE, SET, UTF8_STRING, encode};

/// Tags of a `GeneralName`.
pub(super) const EMAIL: u8 = 0x81;
pub(super) const DNS: u8 = 0x82;
pub(super) const DIRECTORY: u8 = 0xa4;
pub(super) const URI: u8 = 0x86;
pub(super) const IP: u8 = 0x87;

/// A parsed certificate.
pub struct Certificate<'a> {
    pub der: &'a [u8],
    pub x509: X509Certificate<'a>,
    pub(super) canonical_subject: Vec<u8>,
    canonical_issuer: Vec<u8>,
}

impl<'a> Certificate<'a> {
    pub fn parse(der: &'a [u8]) -> Option<Self> {
        let (rest, x509) = x509_parser::parse_x509_certificate(der).ok()?;
        let canonical_subject = canonical(x509.subject().as_raw())?;
        let canonical_issuer = canonical(x509.issuer().as_raw())?;
        rest.is_empty().then_some(Self { der, x509, canonical_subject, canonical_issuer })
    }

    pub fn subject(&self) -> String {
        format!("'{}'", shortened(&self.x509.subject().to_string()))
    }

    pub(super) fn issuer(&self) -> String {
        format!("'{}'", shortened(&self.x509.issuer().to_string()))
    }

    /// Compares only names.
    pub fn names_as_issuer(&self, issuer: &Self) -> bool {
        self.canonical_issuer == issuer.canonical_subject
    }

    pub fn is_self_issued(&self) -> bool {
        self.names_as_issuer(self)
    }

    /// Whether its authority key identifier, if it has one, refers to this certificate.
    pub(super) fn fits_identifiers_of(&self, issuer: &Self) -> bool {
        let id = issuer.extensions().find_map(|extension| match extension {
            ParsedExtension::SubjectKeyIdentifier(id) => Some(id),
            _ => None,
        });
        self.extensions().all(|extension| match extension {
            ParsedExtension::AuthorityKeyIdentifier(wanted) => {
                wanted.key_identifier.as_ref().zip(id).is_none_or(|(wanted, id)| wanted == id)
                    && wanted.authority_cert_serial.is_none_or(|serial| serial == issuer.x509.raw_serial())
            }
            _ => true,
        })
    }

    /// The name under which OpenSSL looks for it in a folder, without the extension.
    pub fn subject_hash(&self) -> String {
        let start = digest(&SHA1, &self.canonical_subject).as_ref().first_chunk().copied();
        format!("{:08x}", u32::from_le_bytes(start.unwrap_or_default()))
    }

    /// The error continues a sentence about the certificate.
    pub fn check_validity(&self, now: UnixTime) -> Result<(), String> {
        let (validity, now) = (self.x509.validity(), i64::try_from(now.as_secs()).unwrap_or(i64::MAX));
        if now > validity.not_after.timestamp() {
            Err(format!("expired on {}; it must be renewed", date(validity.not_after)))
        } else if now < validity.not_before.timestamp() {
            Err(format!("isn't valid before {}; check this computer's clock", date(validity.not_before)))
        } else {
            Ok(())
        }
    }

    fn extensions(&self) -> impl Iterator<Item = &ParsedExtension<'a>> {
        self.x509.extensions().iter().map(X509Extension::parsed_extension)
    }

    /// The encoded value of an extension.
    pub(super) fn extension(&self, id: &Oid<'_>) -> Option<&'a [u8]> {
        self.x509.extensions().iter().find(|extension| extension.oid == *id).map(|extension| extension.value)
    }

    /// The tags and values in subjectAltName, or `None` if it is invalid.
    pub(super) fn alternative_names(&self) -> Option<Vec<(u8, &'a [u8])>> {
        let Some(extension) = self.extension(&OID_X509_EXT_SUBJECT_ALT_NAME) else { return Some(Vec::new()) };
        let names = Der(extension).enter(SEQUENCE)?.values()?;
        names.iter().all(|(tag, _)| is_general_name(*tag)).then_some(names)
    }

    /// With TLS 1.2, OpenSSL also refuses an EC key that may not sign, although it accepts the chain.
    pub(super) fn may_sign_key_exchange(&self) -> bool {
        let is_ec = self.x509.public_key().algorithm.algorithm == OID_KEY_TYPE_EC_PUBLIC_KEY;
        !is_ec || self.x509.key_usage().ok().flatten().is_none_or(|usage| usage.value.digital_signature())
    }

    pub(super) fn common_names(&self) -> impl Iterator<Item = String> {
        let names = self.x509.subject().iter_common_name();
        names.map(|name| text(name.attr_value().tag().0, name.as_slice()).unwrap_or_default())
    }
}

/// Whether a `GeneralName` can have this tag. A string in parts would evade the constraints for its type.
pub(super) fn is_general_name(tag: u8) -> bool {
    matches!(tag, EMAIL | DNS | DIRECTORY | URI | IP | 0xa0 | 0xa3 | 0xa5 | 0x88)
}

/// Encodes a distinguished name so that string types, case and extra spaces don't matter (RFC 5280, section 7.1). This
/// is the form that OpenSSL hashes. A name is within another if it starts with it.
pub(super) fn canonical(name: &[u8]) -> Option<Vec<u8>> {
    let (mut parts, mut canonical) = (Der(name).enter(SEQUENCE)?, Vec::new());
    while !parts.is_empty() {
        let (mut part, mut attributes) = (parts.enter(SET)?, Vec::new());
        while !part.is_empty() {
            let (id, rest) = part.identified()?;
            let [(tag, value)] = rest.values()?.try_into().ok()?;
            let value = text(tag.into(), value).map_or_else(
                || encode(tag, value),
                |text| {
                    let words: Vec<_> = text.split_ascii_whitespace().collect();
                    encode(UTF8_STRING, words.join(" ").to_ascii_lowercase().as_bytes())
                },
            );
            attributes.push(encode(SEQUENCE, &[encode(OID, id), value].concat()));
        }
        attributes.sort();
        canonical.extend(encode(SET, &attributes.concat()));
    }
    Some(canonical)
}

/// Decodes the string types of names.
fn text(tag: u32, bytes: &[u8]) -> Option<String> {
    match tag {
        12 => String::from_utf8(bytes.to_vec()).ok(),
        // PrintableString, T61String, IA5String and VisibleString
        19 | 20 | 22 | 26 => Some(bytes.iter().copied().map(char::from).collect()),
        // UniversalString and BMPString
        28 | 30 => {
            let number = |unit: &[u8]| unit.iter().fold(0, |sum, byte| sum << 8 | u32::from(*byte));
            bytes.chunks(if tag == 28 { 4 } else { 2 }).map(|unit| char::from_u32(number(unit))).collect()
        }
        _ => None,
    }
}

pub(super) fn ip_address(bytes: &[u8]) -> Option<IpAddr> {
    <[u8; 4]>::try_from(bytes).map(IpAddr::from).or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

pub(super) fn shortened(text: &str) -> String {
    escaped(text.get(..text.floor_char_boundary(255)).unwrap_or_default())
}

fn date(time: ASN1Time) -> String {
    let (year, month, day) = civil_date(time.timestamp().div_euclid(86_400));
    let minutes = time.timestamp().rem_euclid(86_400) / 60;
    format!("{year}-{month:02}-{day:02} {:02}:{:02} UTC", minutes / 60, minutes % 60)
}
