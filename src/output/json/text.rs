//! JSON primitives: strings, numbers, base64 and brackets.

use std::io::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::dissect::is_unsafe;

/// Closes an object or array. The bracket replaces a trailing comma.
pub fn close_bracket(out: &mut Vec<u8>, bracket: u8) {
    match out.last_mut() {
        Some(last) if *last == b',' => *last = bracket,
        _ => out.push(bracket),
    }
}

/// Writes a string.
pub(crate) fn string(out: &mut Vec<u8>, text: &str) {
    out.push(b'"');
    escape_into(out, text);
    out.push(b'"');
}

/// Writes a key, with its quotes and punctuation, and a string.
pub(crate) fn member(out: &mut Vec<u8>, key: &[u8], text: &str) {
    out.extend_from_slice(key);
    string(out, text);
}

/// Writes a string, with U+FFFD in place of invalid UTF-8. Returns whether it was valid.
pub(crate) fn lossy_string(out: &mut Vec<u8>, text: &[u8]) -> bool {
    if let Ok(text) = simdutf8::basic::from_utf8(text) {
        string(out, text);
        return true;
    }
    out.push(b'"');
    for chunk in text.utf8_chunks() {
        escape_into(out, chunk.valid());
        if !chunk.invalid().is_empty() {
            out.extend_from_slice("\u{fffd}".as_bytes());
        }
    }
    out.push(b'"');
    false
}

/// Writes the contents of a string. Characters that need no escape are copied in runs, because keys and values of
/// records are most of the output.
fn escape_into(out: &mut Vec<u8>, text: &str) {
    let mut run = 0;
    let (blocks, rest) = text.as_bytes().as_chunks::<32>();
    for (index, block) in blocks.iter().enumerate() {
        let (words, _) = block.as_chunks();
        // Compiles to vector instructions.
        if words.iter().fold(0, |marks, word| marks | special_bytes(*word)) != 0 {
            run = escape_words(out, text, run, index * 32, words);
        }
    }
    let (words, last) = rest.as_chunks();
    run = escape_words(out, text, run, text.len() - rest.len(), words);
    let mut word = [b' '; 8];
    if let Some(start) = word.get_mut(..last.len()) {
        start.copy_from_slice(last);
    }
    run = escape_words(out, text, run, text.len() - last.len(), &[word]);
    out.extend_from_slice(text.as_bytes().get(run..).unwrap_or_default());
}

/// Escapes the characters that start in `words`, which are at `offset` in the text. The text from `run` on hasn't been
/// copied yet. Returns the new start of that run.
#[inline]
fn escape_words(out: &mut Vec<u8>, text: &str, mut run: usize, offset: usize, words: &[[u8; 8]]) -> usize {
    for (index, word) in words.iter().enumerate() {
        let marks = special_bytes(*word);
        if marks != 0 {
            run = escape_marked(out, text, run, offset + index * 8, marks);
        }
    }
    run
}

/// Escapes the marked characters of a word. See [`special_bytes`].
fn escape_marked(out: &mut Vec<u8>, text: &str, mut run: usize, offset: usize, mut marks: u64) -> usize {
    while marks != 0 {
        run = escape_at(out, text, run, offset + marks.trailing_zeros() as usize / 8);
        marks &= marks - 1;
    }
    run
}

/// Escapes the character at `position`, if necessary.
#[inline]
fn escape_at(out: &mut Vec<u8>, text: &str, run: usize, position: usize) -> usize {
    let before = text.as_bytes().get(run..position).unwrap_or_default();
    match text.as_bytes().get(position) {
        Some(b'"' | b'\\') => {
            // Quotes in JSON are close together, and copying a fixed number of bytes needs no function call.
            match text.as_bytes().get(run..).and_then(<[u8]>::first_chunk::<32>) {
                Some(block) if before.len() <= block.len() => {
                    let end = out.len() + before.len();
                    out.extend_from_slice(block);
                    out.truncate(end);
                }
                _ => out.extend_from_slice(before),
            }
            out.push(b'\\');
            position
        }
        Some(byte) if starts_unsafe(*byte) => match text.get(position..).and_then(|text| text.chars().next()) {
            Some(character) if is_unsafe(character) => {
                out.extend_from_slice(before);
                escape(out, character);
                position + character.len_utf8()
            }
            _ => run,
        },
        _ => run,
    }
}

/// A 1 in each byte of a word.
const ONES: u64 = 0x0101_0101_0101_0101;

/// Sets the highest bit of each quote, backslash, control character, and first byte of a character outside of ASCII.
/// The sums carry into that bit, and never beyond it.
#[inline]
pub(super) fn special_bytes(word: [u8; 8]) -> u64 {
    let word = u64::from_le_bytes(word);
    let ascii = word & (ONES * 0x7f);
    // The exclusive or moves the quote to the control characters, and the space out of the way.
    let printable = (ascii ^ (ONES * 0x02)) + ONES * 0x5f;
    let no_backslash = (ascii ^ (ONES * 0x5c)) + ONES * 0x7f;
    let delete = ascii + ONES;
    let special = (!(printable & no_backslash) | delete) & !word;
    (special | (word & (word << 1))) & (ONES * 0x80)
}

/// Returns whether an unsafe character can start with this byte.
fn starts_unsafe(byte: u8) -> bool {
    matches!(byte, 0..0x20 | 0x7f | 0xc2 | 0xd8 | 0xe1 | 0xe2 | 0xef | 0xf3)
}

/// Escapes a character. JSON doesn't require this for all unsafe characters, but terminals act on them.
fn escape(out: &mut Vec<u8>, character: char) {
    match character {
        '\n' => out.extend_from_slice(b"\\n"),
        '\r' => out.extend_from_slice(b"\\r"),
        '\t' => out.extend_from_slice(b"\\t"),
        _ => {
            for unit in character.encode_utf16(&mut [0; 2]) {
                // Writing into a vector cannot fail.
                let _ = write!(out, "\\u{unit:04x}");
            }
        }
    }
}

/// Writes an integer.
#[inline]
pub(crate) fn integer(out: &mut Vec<u8>, number: impl itoa::Integer + TryInto<u8>) {
    match number.try_into() {
        Ok(digit @ 0..10) => out.push(b'0' + digit),
        _ => out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes()),
    }
}

/// Writes a float64. Infinities and NaN are strings, as in Kafka's JSON.
pub(crate) fn float(out: &mut Vec<u8>, number: f64) {
    match number {
        f64::INFINITY => out.extend_from_slice(b"\"Infinity\""),
        f64::NEG_INFINITY => out.extend_from_slice(b"\"-Infinity\""),
        _ if number.is_nan() => out.extend_from_slice(b"\"NaN\""),
        // Writing into a vector cannot fail.
        _ => drop(write!(out, "{number:?}")),
    }
}

/// Writes bytes as a base64 string.
pub(crate) fn base64(out: &mut Vec<u8>, bytes: &[u8]) {
    out.push(b'"');
    let start = out.len();
    out.resize(start + bytes.len().div_ceil(3) * 4, 0);
    if let Some(encoded) = out.get_mut(start..) {
        // The buffer has exactly the size of the encoded bytes.
        let _ = STANDARD.encode_slice(bytes, encoded);
    }
    out.push(b'"');
}

/// Writes the replacement for a secret of `length` bytes.
pub(crate) fn withheld(out: &mut Vec<u8>, length: u32) {
    out.extend_from_slice(b"\"<withheld: ");
    integer(out, length);
    out.extend_from_slice(b" bytes>\"");
}
