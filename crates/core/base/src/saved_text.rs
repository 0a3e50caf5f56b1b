//! Decodes text as editors and shells save it: UTF-8 or UTF-16, with or without a byte order mark, with any line ends.

use std::borrow::Cow;

/// Decodes a whole file. Lines of the result end with `\n`.
pub fn decode(bytes: &[u8]) -> Result<String, InvalidText> {
    let (text, invalid_at) = Encoding::detect(bytes).to_utf8(bytes);
    match invalid_at {
        None => Ok(normalize(&text)),
        Some(at) => Err(InvalidText { line: normalize(text.get(..at).unwrap_or_default()).split('\n').count() }),
    }
}

/// Bytes that aren't valid in the encoding of their file.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line} isn't valid UTF-8 or UTF-16; save the file as UTF-8")]
pub struct InvalidText {
    line: usize,
}

/// The encoding of a text file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// UTF-8.
    Utf8,
    /// UTF-16, little-endian.
    Utf16Le,
    /// UTF-16, big-endian.
    Utf16Be,
}

impl Encoding {
    /// Number of bytes that [`Encoding::detect`] looks at.
    pub const PREFIX: usize = 8;

    /// Detects the encoding from the start of a file. UTF-16 has a byte order mark, or starts with ASCII characters.
    pub fn detect(start: &[u8]) -> Self {
        match start {
            [0xff, 0xfe, ..] | [9..=126, 0, 9..=126, 0, 9..=126, 0, 9..=126, 0, ..] => Self::Utf16Le,
            [0xfe, 0xff, ..] | [0, 9..=126, 0, 9..=126, 0, 9..=126, 0, 9..=126, ..] => Self::Utf16Be,
            _ => Self::Utf8,
        }
    }

    /// Like [`decode`], for a part of a file. Invalid bytes become U+FFFD.
    pub fn decode_lossy(self, bytes: &[u8]) -> String {
        normalize(&self.to_utf8(bytes).0)
    }

    /// Number of bytes up to and including the last line end.
    pub fn complete_lines(self, bytes: &[u8]) -> usize {
        if self == Self::Utf8 {
            return memchr::memrchr2(b'\n', b'\r', bytes).map_or(0, |at| at + 1);
        }
        let pairs = bytes.as_chunks::<2>().0;
        pairs.iter().rposition(|pair| matches!(self.unit(*pair), 0x0a | 0x0d)).map_or(0, |at| 2 * (at + 1))
    }

    /// Also returns the position in the text of the first replaced character.
    fn to_utf8(self, bytes: &[u8]) -> (Cow<'_, str>, Option<usize>) {
        if self == Self::Utf8 {
            return match std::str::from_utf8(bytes) {
                Ok(text) => (text.into(), None),
                Err(error) => (String::from_utf8_lossy(bytes), Some(error.valid_up_to())),
            };
        }
        let (pairs, odd) = bytes.as_chunks::<2>();
        let characters = char::decode_utf16(pairs.iter().map(|pair| self.unit(*pair))).map(Result::ok);
        let (mut text, mut invalid_at) = (String::with_capacity(pairs.len()), None);
        for character in characters.chain(odd.iter().map(|_| None)) {
            if character.is_none() {
                invalid_at.get_or_insert(text.len());
            }
            text.push(character.unwrap_or(char::REPLACEMENT_CHARACTER));
        }
        (text.into(), invalid_at)
    }

    fn unit(self, pair: [u8; 2]) -> u16 {
        if self == Self::Utf16Be { u16::from_be_bytes(pair) } else { u16::from_le_bytes(pair) }
    }
}

/// Unifies line ends and removes byte order marks, which concatenated files also have at the start of other lines.
fn normalize(text: &str) -> String {
    // CR CR LF is the result of converting line ends twice.
    let text = text.replace("\r\r\n", "\n").replace("\r\n", "\n").replace('\r', "\n");
    text.trim_start_matches('\u{feff}').replace("\n\u{feff}", "\n")
}

#[cfg(test)]
mod tests {
    use kafkascope_testing::variants;

    use super::*;

    #[test]
    fn reads_all_encodings_and_line_ends() {
        let mut random = fastrand::Rng::with_seed(1);
        // In UTF-16, the last two contain the bytes of line ends.
        let alphabet = ['a', ' ', '\n', '\n', 'ü', '€', '😀', '\u{a0d}', '\u{10a}'];
        for length in 0..100 {
            let text: String = "text".chars().chain((0..length).map(|_| random.choice(alphabet).unwrap())).collect();
            let lines = &text[..text.rfind('\n').map_or(0, |at| at + 1)];
            for file in variants(&text) {
                assert_eq!(decode(&file).unwrap(), text);
                let encoding = Encoding::detect(&file);
                assert_eq!(encoding.decode_lossy(&file[..encoding.complete_lines(&file)]), lines);
            }
        }
    }

    #[test]
    fn names_the_invalid_line() {
        assert_eq!(decode(b"a\r\nb\rM\xfcller\n"), Err(InvalidText { line: 3 }));
        assert_eq!(decode(b"\xff\xfea\0\n\0\0\xd8b\0"), Err(InvalidText { line: 2 }));
        assert_eq!(decode(b"\xff\xfea\0b"), Err(InvalidText { line: 1 }));
    }
}
