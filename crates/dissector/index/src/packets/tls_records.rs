//! Where the data of decrypted TLS records is, in the TCP stream and in the stream of messages.

use super::log::Log;

/// The data of one record. Its ciphertext is as long as its plaintext.
#[derive(Debug, Clone, Copy)]
pub(super) struct TlsRecord {
    /// Its offset in the TCP stream.
    pub(super) encrypted_start: u64,
    /// Its offset in the stream of messages.
    pub(super) plain_start: u64,
    pub(super) length: u64,
}

impl TlsRecord {
    pub(super) fn row(self) -> [u64; 3] {
        [self.encrypted_start, self.plain_start, self.length]
    }

    fn from_row([encrypted_start, plain_start, length]: [u64; 3]) -> Self {
        Self { encrypted_start, plain_start, length }
    }
}

/// The records of one direction of a connection.
#[derive(Debug, Clone, Copy)]
pub(super) struct TlsRecords<'l>(pub(super) &'l Log<3>);

impl TlsRecords<'_> {
    /// Starts at the last record that `is_before` accepts, as [`Log::seek`] does.
    pub(super) fn seek(self, is_before: impl Fn(TlsRecord) -> bool) -> impl Iterator<Item = TlsRecord> {
        self.0.seek(move |row| is_before(TlsRecord::from_row(*row))).map(TlsRecord::from_row)
    }
}
