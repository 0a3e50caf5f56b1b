//! Certificates and private keys from a file in any supported format.

use kafkascope_base::saved_text;
use kafkascope_certificates::certificate::Certificate;
use kafkascope_certificates::der::{Der, SEQUENCE};
use kafkascope_certificates::pem::{Layout, has_section};
use rustls::pki_types::PrivateKeyDer;

use super::contents::{Entry, Key, KeyData, OrDamaged, Store, StoreError};
use super::encryption::{self, Budget};
use super::{jks, pem, pkcs12};

impl Store {
    /// Detects the format by content. Without a password, the integrity of a store isn't checked, as in Java.
    pub(super) fn parse(
        bytes: &[u8],
        password: Option<&str>,
        layout: Layout,
        budget: &mut Budget,
    ) -> Result<Self, StoreError> {
        match bytes {
            [] => Err(StoreError::Unsupported("the file is empty")),
            [0xfe, 0xed, 0xfe, 0xed, ..] => jks::parse(bytes, password),
            [0xce, 0xce, 0xce, 0xce, ..] => Err(StoreError::Unsupported(
                "JCEKS isn't supported; convert it with `keytool -importkeystore -deststoretype PKCS12`",
            )),
            // The second byte of text that starts with a zero is ASCII.
            [SEQUENCE, 0x80..=0x84, ..] => Self::parse_der(bytes, password, budget),
            _ => match saved_text::decode_lossy(bytes) {
                text if has_section(&text) || text.contains("BEGIN CERTIFICATE") => pem::parse(&text, layout),
                _ if bytes.starts_with(&[SEQUENCE]) => Self::parse_der(bytes, password, budget),
                _ => Err(StoreError::Unsupported("not in JKS, PKCS12, PEM or DER format")),
            },
        }
    }

    fn parse_der(bytes: &[u8], password: Option<&str>, budget: &mut Budget) -> Result<Self, StoreError> {
        let mut store = Self::default();
        let mut fields = Der(bytes).enter(SEQUENCE).or_damaged()?;
        match fields.number() {
            Some(3) => return pkcs12::parse(fields, password, budget),
            Some(_) => store.keys.push(Key { data: KeyData::Plain(bytes.to_vec()), id: None }),
            None if fields.identified().is_some() => {
                store.keys.push(Key { data: KeyData::Encrypted(bytes.to_vec()), id: None });
            }
            None => {
                Certificate::parse(bytes).or_damaged()?;
                store.certificates.push(Entry { der: bytes.to_vec().into(), is_trusted: true, key_id: None });
            }
        }
        Ok(store)
    }
}

impl Key {
    /// Returns the key in PKCS#8, PKCS#1 or SEC1 format.
    pub(super) fn decrypt(&self, password: &str, budget: &mut Budget) -> Result<Vec<u8>, StoreError> {
        let plain = match &self.data {
            KeyData::Plain(bytes) => return Ok(bytes.clone()),
            KeyData::Encrypted(bytes) => encryption::decrypt_key(bytes, password, budget)?,
            KeyData::Traditional { info, bytes } => encryption::decrypt_traditional(info, bytes, password)?,
        };
        // One in 256 wrong passwords results in valid padding.
        let is_key = Der(&plain).take(SEQUENCE).is_some() && PrivateKeyDer::try_from(plain.as_slice()).is_ok();
        if is_key { Ok(plain) } else { Err(StoreError::Password) }
    }
}
