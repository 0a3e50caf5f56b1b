//! The sizes and content types of TLS records (RFC 8446, section 5.1).

pub(super) type Header = [u8; HEADER];

/// Length of a record header: content type, version, length.
pub(super) const HEADER: usize = 5;
/// Length of a tag of AES-GCM and ChaCha20-Poly1305.
pub(super) const TAG: usize = 16;

pub(super) const CHANGE_CIPHER_SPEC: u8 = 20;
pub(super) const ALERT: u8 = 21;
pub(super) const HANDSHAKE: u8 = 22;
pub(super) const APPLICATION_DATA: u8 = 23;
