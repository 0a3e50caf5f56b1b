//! The values that keys are derived from, and their notation in key logs.

use arrayvec::ArrayVec;

/// The random of a `ClientHello`, which identifies a connection in a key log.
pub(super) type Random = [u8; 32];
/// A secret: as long as the hash of the cipher suite, or 48 bytes for a master secret.
pub(super) type Secret = ArrayVec<u8, 48>;

/// Decodes hexadecimal digits. Returns `None` if they are invalid, or make more than `MAX` bytes.
pub(super) fn hex<const MAX: usize>(text: &[u8]) -> Option<ArrayVec<u8, MAX>> {
    base16ct::mixed::decode(text, &mut [0; MAX]).ok()?.try_into().ok()
}
