//! What the parsers of all formats of stores return.

use rustls::pki_types::CertificateDer;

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
