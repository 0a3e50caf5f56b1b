//! Reads ASN.1 values in DER, and the indefinite lengths and split strings of BER that some PKCS12 files have.

mod lenient;

pub use self::lenient::{Tag, Value, big_endian, unsigned};

pub const BOOLEAN: u8 = 0x01;
pub const INTEGER: u8 = 0x02;
pub const BIT_STRING: u8 = 0x03;
pub const OCTET_STRING: u8 = 0x04;
pub const OID: u8 = 0x06;
pub const UTF8_STRING: u8 = 0x0c;
pub const GENERAL_STRING: u8 = 0x1b;
pub const SEQUENCE: u8 = 0x30;
pub const SET: u8 = 0x31;
/// `[0]`, around another value.
pub const EXPLICIT: u8 = 0xa0;
/// `[0]`, instead of the tag of a string.
pub const IMPLICIT: u8 = 0x80;

/// The class of the tags `[0]`, `[1]` and so on. Their numbers are added to it.
pub const CONTEXT_SPECIFIC: u8 = 0x80;
pub const CONSTRUCTED: u8 = 0x20;
const MAX_DEPTH: usize = 16;

/// A series of values. Methods return `None` if the next one is missing, damaged or of another type.
#[derive(Clone, Copy)]
pub struct Der<'a>(pub &'a [u8]);

impl<'a> Der<'a> {
    pub fn is_empty(self) -> bool {
        self.0.is_empty()
    }

    /// The content of the next value. It is only consumed if it has this tag.
    pub fn take(&mut self, tag: u8) -> Option<&'a [u8]> {
        if self.0.first() != Some(&tag) {
            return None;
        }
        let (content, rest) = split(self.0, 0)?;
        self.0 = rest;
        Some(content)
    }

    pub fn enter(&mut self, tag: u8) -> Option<Self> {
        self.take(tag).map(Der)
    }

    /// The tags and contents of all values.
    pub fn values(mut self) -> Option<Vec<(u8, &'a [u8])>> {
        let mut values = Vec::new();
        while let Some(&tag) = self.0.first() {
            values.push((tag, self.take(tag)?));
        }
        Some(values)
    }

    /// An integer that isn't negative. Large ones saturate.
    pub fn number(&mut self) -> Option<u32> {
        let bytes = self.take(INTEGER).filter(|bytes| bytes.first().is_some_and(|first| *first < 0x80))?;
        Some(bytes.iter().fold(0, |sum: u32, byte| sum.saturating_mul(256).saturating_add(u32::from(*byte))))
    }

    /// A string of bytes, which may be split into parts.
    pub fn octets(&mut self, tag: u8) -> Option<Vec<u8>> {
        if let Some(bytes) = self.take(tag) {
            return Some(bytes.to_vec());
        }
        let (mut parts, mut bytes) = (self.enter(tag | CONSTRUCTED)?, Vec::new());
        while !parts.is_empty() {
            bytes.extend(parts.take(OCTET_STRING)?);
        }
        Some(bytes)
    }

    /// A sequence that starts with an object identifier, such as an algorithm with its parameters.
    pub fn identified(&mut self) -> Option<(&'a [u8], Self)> {
        let mut sequence = self.enter(SEQUENCE)?;
        Some((sequence.take(OID)?, sequence))
    }
}

/// Encodes a value.
pub fn encode(tag: u8, content: &[u8]) -> Vec<u8> {
    if content.len() < 0x80 {
        return [&[tag, content.len() as u8], content].concat();
    }
    let length: Vec<_> = content.len().to_be_bytes().into_iter().skip_while(|byte| *byte == 0).collect();
    [&[tag, 0x80 | length.len() as u8], length.as_slice(), content].concat()
}

/// Writes an object identifier as numbers with dots between them. Numbers that are larger than a UUID saturate.
pub fn dotted(id: &[u8]) -> String {
    // Each byte has seven bits of a number, and its highest bit says that more follow.
    let append = |number: u128, byte: &u8| number.saturating_mul(128).saturating_add(u128::from(byte & 0x7f));
    let mut numbers = id.split_inclusive(|byte| *byte < 0x80).map(|bytes| bytes.iter().fold(0, append));
    let Some(first_two) = numbers.next() else { return String::new() };
    let first = (first_two / 40).min(2);
    let all = [first, first_two - 40 * first].into_iter().chain(numbers);
    all.map(|number| number.to_string()).collect::<Vec<_>>().join(".")
}

/// Returns the content of the first value, and what follows the value.
fn split(bytes: &[u8], depth: usize) -> Option<(&[u8], &[u8])> {
    let (&[tag, length], body) = bytes.split_first_chunk()?;
    match length {
        0..0x80 => body.split_at_checked(length.into()),
        0x80 if tag & CONSTRUCTED != 0 && depth < MAX_DEPTH => {
            let mut rest = body;
            while !rest.starts_with(&[0, 0]) {
                rest = split(rest, depth + 1)?.1;
            }
            Some((body.get(..body.len() - rest.len())?, rest.get(2..)?))
        }
        0x81..=0x84 => {
            let (length, body) = body.split_at_checked(usize::from(length & 0x7f))?;
            body.split_at_checked(length.iter().fold(0, |sum, byte| sum << 8 | usize::from(*byte)))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_indefinite_lengths_and_split_strings() {
        let mut der = Der(b"\x30\x80\x24\x80\x04\x02\0\0\x04\x01b\0\0\0\0\x02\x05\x01\0\0\0\0");
        assert_eq!(der.enter(SEQUENCE).unwrap().octets(OCTET_STRING).unwrap(), b"\0\0b");
        assert_eq!(der.number(), Some(u32::MAX));
        assert!(Der(&b"\x30\x80".repeat(100_000)).enter(SEQUENCE).is_none());
    }
}
