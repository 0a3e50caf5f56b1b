//! Reads PKCS12 files (RFC 7292) that are protected by a password.

use aws_lc_rs::hmac;
use kafkascope_certificates::der::{Der, EXPLICIT, IMPLICIT, OCTET_STRING, SEQUENCE, SET};

use super::contents::{Entry, Key, KeyData, OrDamaged, Store, StoreError};
use super::encryption::{self, Budget, Purpose};

const DATA: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x07\x01";
const ENCRYPTED_DATA: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x07\x06";
const KEY_BAG: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x0a\x01\x01";
const ENCRYPTED_KEY_BAG: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x0a\x01\x02";
const CERTIFICATE_BAG: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x0a\x01\x03";
const LOCAL_KEY_ID: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x09\x15";
/// Marks the trusted certificates that keytool imports.
const TRUSTED_KEY_USAGE: &[u8] = b"\x60\x86\x48\x01\x86\xf9\x66\xad\xca\x7b\x01\x01";

/// Reads the fields that follow the version.
pub(super) fn parse(mut fields: Der<'_>, password: Option<&str>, budget: &mut Budget) -> Result<Store, StoreError> {
    let (kind, mut content) = fields.identified().or_damaged()?;
    if kind != DATA {
        return Err(encryption::UNSUPPORTED);
    }
    let content = content.enter(EXPLICIT).and_then(|mut content| content.octets(OCTET_STRING)).or_damaged()?;
    if let Some(password) = password.filter(|_| !fields.is_empty()) {
        check_mac(fields, &content, password, budget)?;
    }
    let mut store = Store::default();
    let mut parts = Der(&content).enter(SEQUENCE).or_damaged()?;
    while !parts.is_empty() {
        let (kind, mut part) = parts.identified().or_damaged()?;
        let mut part = part.enter(EXPLICIT).or_damaged()?;
        match kind {
            DATA => read_bags(&part.octets(OCTET_STRING).or_damaged()?, &mut store).or_damaged()?,
            ENCRYPTED_DATA => {
                let mut part = part.enter(SEQUENCE).or_damaged()?;
                let (_, mut part) = part.number().and_then(|_| part.identified()).or_damaged()?;
                let (scheme, bytes) = part.identified().zip(part.octets(IMPLICIT)).or_damaged()?;
                let bags = encryption::decrypt(scheme, bytes, password.unwrap_or_default(), budget)?;
                read_bags(&bags, &mut store).ok_or(StoreError::Password)?;
            }
            _ => return Err(encryption::UNSUPPORTED),
        }
    }
    // OpenSSL doesn't mark certificates, but without a key they have no other purpose.
    if store.keys.is_empty() && !store.certificates.iter().any(|entry| entry.is_trusted) {
        for entry in &mut store.certificates {
            entry.is_trusted = true;
        }
    }
    Ok(store)
}

fn check_mac(mut fields: Der<'_>, content: &[u8], password: &str, budget: &mut Budget) -> Result<(), StoreError> {
    let mut mac = fields.enter(SEQUENCE).or_damaged()?;
    let mut digest = mac.enter(SEQUENCE).or_damaged()?;
    let algorithm = match digest.identified().or_damaged()?.0 {
        b"\x2b\x0e\x03\x02\x1a" => hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
        b"\x60\x86\x48\x01\x65\x03\x04\x02\x01" => hmac::HMAC_SHA256,
        b"\x60\x86\x48\x01\x65\x03\x04\x02\x02" => hmac::HMAC_SHA384,
        b"\x60\x86\x48\x01\x65\x03\x04\x02\x03" => hmac::HMAC_SHA512,
        _ => return Err(encryption::UNSUPPORTED),
    };
    let (expected, salt) = digest.take(OCTET_STRING).zip(mac.take(OCTET_STRING)).or_damaged()?;
    let (hash, iterations) = (algorithm.digest_algorithm(), mac.number().unwrap_or(1));
    let key = encryption::pkcs12_key(hash, password, salt, iterations, Purpose::Mac, hash.output_len(), budget)?;
    hmac::verify(&hmac::Key::new(algorithm, &key), content, expected).map_err(|_| StoreError::Password)
}

fn read_bags(bytes: &[u8], store: &mut Store) -> Option<()> {
    let mut bags = Der(bytes).enter(SEQUENCE)?;
    while !bags.is_empty() {
        let (kind, mut bag) = bags.identified()?;
        let value = bag.take(EXPLICIT)?;
        let (mut attributes, mut id, mut is_trusted) = (bag.enter(SET).unwrap_or(Der(&[])), None, false);
        while !attributes.is_empty() {
            match attributes.identified()? {
                (LOCAL_KEY_ID, mut values) => id = values.enter(SET)?.octets(OCTET_STRING),
                (TRUSTED_KEY_USAGE, _) => is_trusted = true,
                _ => {}
            }
        }
        match kind {
            KEY_BAG => store.keys.push(Key { data: KeyData::Plain(value.to_vec()), id }),
            ENCRYPTED_KEY_BAG => store.keys.push(Key { data: KeyData::Encrypted(value.to_vec()), id }),
            CERTIFICATE_BAG => {
                let der = Der(value).identified()?.1.enter(EXPLICIT)?.octets(OCTET_STRING)?.into();
                store.certificates.push(Entry { der, is_trusted: is_trusted || id.is_some(), key_id: id });
            }
            _ => {}
        }
    }
    Some(())
}
