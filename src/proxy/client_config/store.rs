//! Certificates and private keys from a file in any supported format.

use kafkascope_base::saved_text::Encoding;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::encryption::{self, Budget};
use super::{jks, pem, pkcs12};
use crate::trust::certificate::Certificate;
use crate::trust::der::{Der, SEQUENCE};
use crate::trust::pem::{BEGIN, Layout};

/// The content of a file. It doesn't implement `Debug`, because it has keys.
#[derive(Default)]
pub(super) struct Store {
    pub(super) certificates: Vec<Entry>,
    pub(super) keys: Vec<Key>,
    /// It is PEM text with a certificate that doesn't start in the right way.
    pub(super) has_skipped: bool,
}

/// A certificate in a store.
pub(super) struct Entry {
    pub(super) der: CertificateDer<'static>,
    /// Java doesn't trust the issuers in the chain of a key.
    pub(super) is_trusted: bool,
    /// The `id` of the key that it was stored with.
    pub(super) key_id: Option<Vec<u8>>,
}

/// A private key in a store.
pub(super) struct Key {
    pub(super) data: KeyData,
    pub(super) id: Option<Vec<u8>>,
}

/// A private key, as it is stored.
pub(super) enum KeyData {
    Plain(Vec<u8>),
    /// An `EncryptedPrivateKeyInfo` of PKCS#8.
    Encrypted(Vec<u8>),
    /// OpenSSL's traditional format, with the value of its `DEK-Info` header.
    Traditional {
        info: String,
        bytes: Vec<u8>,
    },
}

/// Why a store or key can't be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StoreError {
    /// The password is wrong or missing.
    Password,
    Damaged,
    /// With the complete cause.
    Unsupported(&'static str),
}

/// Turns a parser's `None` into an error.
pub(super) trait OrDamaged<T> {
    fn or_damaged(self) -> Result<T, StoreError>;
}

impl<T> OrDamaged<T> for Option<T> {
    fn or_damaged(self) -> Result<T, StoreError> {
        self.ok_or(StoreError::Damaged)
    }
}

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
            _ => match Encoding::detect(bytes).decode_lossy(bytes) {
                text if text.contains(BEGIN) || text.contains("BEGIN CERTIFICATE") => pem::parse(&text, layout),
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
