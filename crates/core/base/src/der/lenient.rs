//! How the fields of certificates are read: lengths must be definite, but only the number of a tag is compared.

use super::{CONSTRUCTED, CONTEXT_SPECIFIC, Der, INTEGER};

const CLASS: u8 = 0xc0;
const APPLICATION: u8 = 0x40;
/// The bits of a tag with its number. If all are set, the number is in the next bytes.
const NUMBER: u8 = 0x1f;

/// A value of any type.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Value<'a> {
    pub tag: Tag,
    pub content: &'a [u8],
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Tag {
    first_byte: u8,
    pub number: u32,
}

impl Tag {
    /// `tag` is the first byte of another tag.
    pub fn has_number_of(self, tag: u8) -> bool {
        self.number == u32::from(tag & NUMBER)
    }

    pub fn is_application(self) -> bool {
        self.first_byte & CLASS == APPLICATION
    }

    pub fn is_universal(self) -> bool {
        self.first_byte & CLASS == 0
    }

    pub fn is_context_specific(self) -> bool {
        self.first_byte & CLASS == CONTEXT_SPECIFIC
    }

    pub fn is_constructed(self) -> bool {
        self.first_byte & CONSTRUCTED != 0
    }
}

impl<'a> Der<'a> {
    /// Reads the tag and the length of the next value.
    pub fn header(&mut self) -> Option<(Tag, usize)> {
        Some((self.tag()?, self.definite_length()?))
    }

    pub fn value(&mut self) -> Option<Value<'a>> {
        let (tag, length) = self.header()?;
        Some(Value { tag, content: self.0.split_off(..length)? })
    }

    /// The next value. It is only consumed if it has the number of this tag.
    pub fn value_of(&mut self, tag: u8) -> Option<Value<'a>> {
        self.attempt(|input| input.value().filter(|value| value.tag.has_number_of(tag)))
    }

    /// The values in a sequence or set.
    pub fn container(&mut self, tag: u8) -> Option<Self> {
        Some(Der(self.value_of(tag)?.content))
    }

    /// The content of a value that isn't split into parts.
    pub fn primitive(&mut self, tag: u8) -> Option<&'a [u8]> {
        let value = self.value_of(tag)?;
        if value.tag.is_constructed() { None } else { Some(value.content) }
    }

    /// An object identifier. Its position says what it is, so its tag may have any number.
    pub fn identifier(&mut self) -> Option<&'a [u8]> {
        let value = self.value()?;
        if value.tag.is_constructed() { None } else { Some(value.content) }
    }

    /// An integer that is neither negative nor padded with zeros.
    pub fn minimal_number(&mut self) -> Option<u32> {
        match self.primitive(INTEGER)? {
            [] | [0, 0..0x80, ..] => None,
            content => unsigned(content),
        }
    }

    /// Consumes nothing if `read` fails.
    pub fn attempt<T>(&mut self, read: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        let mut rest = *self;
        let result = read(&mut rest)?;
        *self = rest;
        Some(result)
    }

    /// The bytes that were consumed since `start` was copied from it.
    pub fn read_since(self, start: Self) -> &'a [u8] {
        start.0.strip_suffix(self.0).unwrap_or_default()
    }

    fn tag(&mut self) -> Option<Tag> {
        const MAX_NUMBER_BYTES: usize = 5;
        let first_byte = *self.0.split_off_first()?;
        if first_byte & NUMBER != NUMBER {
            return Some(Tag { first_byte, number: u32::from(first_byte & NUMBER) });
        }
        let last = self.0.iter().take(MAX_NUMBER_BYTES).position(|byte| *byte < 0x80)?;
        let number = self.0.split_off(..=last)?.iter().fold(0, |sum, byte| sum << 7 | u32::from(byte & 0x7f));
        Some(Tag { first_byte, number })
    }

    fn definite_length(&mut self) -> Option<usize> {
        const INDEFINITE: u8 = 0x80;
        const RESERVED: u8 = 0xff;
        match *self.0.split_off_first()? {
            length @ ..INDEFINITE => Some(length.into()),
            INDEFINITE | RESERVED => None,
            count => {
                let bytes = self.0.split_off(..usize::from(count & 0x7f))?;
                bytes.iter().try_fold(0, |sum: usize, byte| Some(sum.checked_mul(256)? + usize::from(*byte)))
            }
        }
    }
}

/// The content of an integer. `None` if it is negative or too large.
pub fn unsigned(content: &[u8]) -> Option<u32> {
    if content.first().is_some_and(|first| *first >= 0x80) {
        return None;
    }
    big_endian(content)
}

/// `None` if the number is too large.
pub fn big_endian(bytes: &[u8]) -> Option<u32> {
    bytes.iter().try_fold(0, |sum: u32, byte| Some(sum.checked_mul(256)? + u32::from(*byte)))
}
