//! The values that keys are derived from, and their notation in key logs.

use arrayvec::ArrayVec;

/// The random of a `ClientHello`, which identifies a connection in a key log.
pub(super) type Random = [u8; 32];
/// A secret: as long as the hash of the cipher suite, or 48 bytes for a master secret.
pub(super) type Secret = ArrayVec<u8, 48>;

/// Decodes hexadecimal digits. Returns `None` if they are invalid, or make more than `MAX` bytes.
pub(super) fn hex<const MAX: usize>(text: &[u8]) -> Option<ArrayVec<u8, MAX>> {
    let (pairs, []) = text.as_chunks::<2>() else { return None };
    if pairs.len() > MAX {
        return None;
    }
    let digit = |digit: u8| char::from(digit).to_digit(16).map(|digit| digit as u8);
    pairs.iter().map(|&[high, low]| Some(digit(high)? << 4 | digit(low)?)).collect()
}
