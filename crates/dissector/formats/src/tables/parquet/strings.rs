//! The strings of consecutive rows.
//!
//! All columns use one buffer. With a buffer for each, reuse would grow every one to the size of a whole part.

use kafkascope_pipeline::LARGE;

use crate::tables::stored::SharedText;

#[derive(Debug, Default)]
pub(super) struct Strings {
    copied: Vec<u8>,
    shared: Vec<SharedText>,
}

/// A number in little-endian byte order, or the place of a string in [`Strings`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Value {
    Number([u8; 8]),
    Copied { start: u32, length: u32 },
    Shared { index: u32 },
}

impl Strings {
    #[inline]
    pub(super) fn copy(&mut self, string: &[u8]) -> Value {
        let start = self.copied.len();
        let end = start + string.len();
        // A part ends with the row that reaches `LARGE`. So the buffer needs an eighth more, not the usual doubling.
        if end > self.copied.capacity() && end > LARGE / 2 {
            let full = end.max(LARGE);
            self.copied.reserve_exact(full + full / 8 - start);
        }
        self.copied.extend_from_slice(string);
        Value::Copied { start: start as u32, length: string.len() as u32 }
    }

    pub(super) fn share(&mut self, text: &SharedText) -> Value {
        let index = self.shared.len() as u32;
        self.shared.push(text.clone());
        Value::Shared { index }
    }

    #[inline]
    pub(super) fn bytes_of<'s>(&'s self, value: &'s Value) -> &'s [u8] {
        match value {
            Value::Number(number) => number,
            Value::Copied { start, length } => {
                let start = *start as usize;
                self.copied.get(start..start + *length as usize).unwrap_or_default()
            }
            Value::Shared { index } => self.shared.get(*index as usize).map_or("", SharedText::as_str).as_bytes(),
        }
    }

    /// Releases the shared texts, and keeps the buffer.
    pub(super) fn clear(&mut self) {
        self.copied.clear();
        self.shared.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reused_buffer_stays_close_to_the_size_of_a_part() {
        let mut strings = Strings::default();
        for length in [1000, 70, 30_000, 100_000] {
            while strings.copied.len() < LARGE {
                strings.copy(&vec![0; length]);
            }
            assert!(strings.copied.capacity() < LARGE + LARGE / 4, "strings of {length} bytes");
            strings.clear();
        }
    }
}
