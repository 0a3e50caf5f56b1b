//! Parsed X.509 certificates, and their names.

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY as SHA1, digest};
use kafkascope_base::text::escaped;
use kafkascope_base::time::civil_date;
use kafkascope_traffic::x509::extension::{Content, KeyUsage};
use kafkascope_traffic::x509::name::text;
use kafkascope_traffic::x509::{X509, oid};
use rustls::pki_types::UnixTime;

use super::der::{Der, OID, SEQUENCE, SET, UTF8_STRING, encode};

/// A parsed certificate.
pub struct Certificate<'a> {
    pub der: &'a [u8],
    pub x509: X509<'a>,
    pub(super) canonical_subject: Vec<u8>,
    canonical_issuer: Vec<u8>,
}

impl<'a> Certificate<'a> {
    pub fn parse(der: &'a [u8]) -> Option<Self> {
        let mut rest = Der(der);
        let x509 = X509::read(&mut rest)?;
        let canonical_subject = canonical(x509.subject.encoded)?;
        let canonical_issuer = canonical(x509.issuer.encoded)?;
        rest.is_empty().then_some(Self { der, x509, canonical_subject, canonical_issuer })
    }

    pub fn subject(&self) -> String {
        format!("'{}'", shortened(&self.x509.subject.to_string()))
    }

    pub(super) fn issuer(&self) -> String {
        format!("'{}'", shortened(&self.x509.issuer.to_string()))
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
            Content::SubjectKeyIdentifier(id) => Some(*id),
            _ => None,
        });
        self.extensions().all(|extension| match extension {
            Content::AuthorityKeyIdentifier { key, serial } => {
                key.zip(id).is_none_or(|(key, id)| key == id)
                    && serial.is_none_or(|serial| serial == issuer.x509.serial)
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
        let X509 { not_before, not_after, .. } = self.x509;
        let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        if now > not_after {
            Err(format!("expired on {}; it must be renewed", date(not_after)))
        } else if now < not_before {
            Err(format!("isn't valid before {}; check this computer's clock", date(not_before)))
        } else {
            Ok(())
        }
    }

    fn extensions(&self) -> impl Iterator<Item = &Content<'a>> {
        self.x509.extensions.iter().map(|extension| &extension.content)
    }

    /// The encoded value of an extension.
    pub(super) fn extension(&self, id: &[u8]) -> Option<&'a [u8]> {
        self.x509.extensions.iter().find(|extension| extension.id == id).map(|extension| extension.value)
    }

    /// With TLS 1.2, OpenSSL also refuses an EC key that may not sign, although it accepts the chain.
    pub(super) fn may_sign_key_exchange(&self) -> bool {
        let is_ec = self.x509.public_key.algorithm.id == oid::EC_PUBLIC_KEY;
        !is_ec || self.key_usage().is_none_or(KeyUsage::has_digital_signature)
    }

    /// `None` unless it has exactly one, which is valid.
    pub(super) fn key_usage(&self) -> Option<KeyUsage> {
        match self.x509.only_extension(oid::KEY_USAGE)?.content {
            Content::KeyUsage(usage) => Some(usage),
            _ => None,
        }
    }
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

pub(super) fn shortened(text: &str) -> String {
    escaped(text.get(..text.floor_char_boundary(255)).unwrap_or_default())
}

fn date(seconds: i64) -> String {
    let (year, month, day) = civil_date(seconds.div_euclid(86_400));
    let minutes = seconds.rem_euclid(86_400) / 60;
    format!("{year}-{month:02}-{day:02} {:02}:{:02} UTC", minutes / 60, minutes % 60)
}
