//! Decodes text as editors and shells save it: UTF-8, or UTF-16 with a byte order mark, with any line ends.

use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};

/// Decodes a whole file. Lines of the result end with `\n`.
pub fn decode(bytes: &[u8]) -> Result<String, InvalidText> {
    // A byte order mark overrides the encoding.
    let mut decoder = UTF_8.new_decoder();
    let mut text = String::with_capacity(decoder.max_utf8_buffer_length_without_replacement(bytes.len()).unwrap_or(0));
    let (result, _) = decoder.decode_to_string_without_replacement(bytes, &mut text, true);
    let text = normalize(&text);
    if result == DecoderResult::InputEmpty { Ok(text) } else { Err(InvalidText { line: text.split('\n').count() }) }
}

/// Like [`decode`], but invalid bytes become U+FFFD.
pub fn decode_lossy(bytes: &[u8]) -> String {
    normalize(&UTF_8.decode(bytes).0)
}

/// Whether a file starts with a byte order mark of UTF-16.
pub fn is_utf16(start: &[u8]) -> bool {
    Encoding::for_bom(start).is_some_and(|(encoding, _)| encoding != UTF_8)
}

/// Bytes that aren't valid in the encoding of their file.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line} isn't valid UTF-8 or UTF-16; save the file as UTF-8")]
pub struct InvalidText {
    line: usize,
}

/// Decodes a file in parts, which may end inside a character. Invalid bytes become U+FFFD.
#[derive(Debug)]
pub struct StreamDecoder(Decoder);

impl Default for StreamDecoder {
    fn default() -> Self {
        Self(UTF_8.new_decoder())
    }
}

impl StreamDecoder {
    /// Decodes the next part. Its line ends stay as they are.
    pub fn decode(&mut self, bytes: &[u8]) -> String {
        let mut text = String::with_capacity(self.0.max_utf8_buffer_length(bytes.len()).unwrap_or(0));
        // With that capacity, all bytes are consumed.
        let _ = self.0.decode_to_string(bytes, &mut text, false);
        text
    }
}

/// Unifies line ends and removes byte order marks, which concatenated files also have at the start of other lines.
pub fn normalize(text: &str) -> String {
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
            for file in variants(&text) {
                assert_eq!(decode(&file).unwrap(), text);
                assert_eq!(decode_lossy(&file), text);
                let mut decoder = StreamDecoder::default();
                let streamed: String = file.chunks(random.usize(1..6)).map(|part| decoder.decode(part)).collect();
                assert_eq!(normalize(&streamed), text);
            }
        }
    }

    #[test]
    fn utf16_needs_a_byte_order_mark() {
        assert_eq!(decode(b"t\0e\0x\0t\0").unwrap(), "t\0e\0x\0t\0");
    }

    #[test]
    fn names_the_invalid_line() {
        assert_eq!(decode(b"a\r\nb\rM\xfcller\n"), Err(InvalidText { line: 3 }));
        assert_eq!(decode(b"\xff\xfea\0\n\0\0\xd8b\0"), Err(InvalidText { line: 2 }));
        assert_eq!(decode(b"\xff\xfea\0b"), Err(InvalidText { line: 1 }));
    }
}
