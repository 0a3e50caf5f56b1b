//! JSON primitives: strings, numbers, base64 and brackets.

use std::io::Write;

use base64::Engine;
use kafkascope_base::text::is_unsafe;
use wide::{u8x16, u8x32};

/// Closes an object or array. The bracket replaces a trailing comma.
#[inline]
pub fn close_bracket(out: &mut Vec<u8>, bracket: u8) {
    match out.last_mut() {
        Some(last) if *last == b',' => *last = bracket,
        _ => out.push(bracket),
    }
}

/// Writes a string.
#[inline]
pub fn string(out: &mut Vec<u8>, text: &str) {
    try_string(out, text.as_bytes());
}

/// Writes a key, with its quotes and punctuation, and a string.
#[inline]
pub fn member(out: &mut Vec<u8>, key: &[u8], text: &str) {
    out.extend_from_slice(key);
    string(out, text);
}

/// Writes a string, with U+FFFD in place of invalid UTF-8. Returns whether it was valid.
pub fn lossy_string(out: &mut Vec<u8>, text: &[u8]) -> bool {
    if try_string(out, text) {
        return true;
    }
    out.push(b'"');
    for chunk in text.utf8_chunks() {
        escape_into(out, chunk.valid().as_bytes());
        if !chunk.invalid().is_empty() {
            out.extend_from_slice("\u{fffd}".as_bytes());
        }
    }
    out.push(b'"');
    false
}

/// Writes bytes as a string if they are UTF-8, and otherwise nothing. Returns whether they are.
pub fn try_string(out: &mut Vec<u8>, text: &[u8]) -> bool {
    let start = out.len();
    out.push(b'"');
    if is_short_and_plain(text) {
        out.extend_from_slice(text);
    } else if !escape_into(out, text) {
        out.truncate(start);
        return false;
    }
    out.push(b'"');
    true
}

/// Whether a text can be copied as it is, like most names, paths and notes. A long one is searched while it is copied.
#[inline]
fn is_short_and_plain(text: &[u8]) -> bool {
    const MAX_SHORT: usize = 128;
    let is_plain = |block: &[u8; 16]| {
        let block = u8x16::from_array(*block);
        let printable = block.max(u8x16::splat(b' ')).min(u8x16::splat(b'~')).simd_eq(block);
        let quotes = block.simd_eq(u8x16::splat(b'"')) | block.simd_eq(u8x16::splat(b'\\'));
        (printable & !quotes).to_bitmask() == 0xffff
    };
    // The last block may overlap the one before it, so that no bytes are left over.
    if let Some(last) = text.last_chunk() {
        return text.len() <= MAX_SHORT && is_plain(last) && text.as_chunks().0.iter().all(is_plain);
    }
    match ends::<8>(text).or_else(|| ends::<4>(text)) {
        Some(block) => is_plain(&block),
        None => text.iter().all(|byte| matches!(byte, b' '..=b'~') && !matches!(byte, b'"' | b'\\')),
    }
}

/// A block with the first and the last `SIZE` bytes of a text, filled up with spaces.
#[inline]
fn ends<const SIZE: usize>(text: &[u8]) -> Option<[u8; 16]> {
    let mut block = [b' '; 16];
    *block.first_chunk_mut::<SIZE>()? = *text.first_chunk()?;
    *block.last_chunk_mut::<SIZE>()? = *text.last_chunk()?;
    Some(block)
}

/// Strings are searched and copied in blocks of this size, because keys and values of records are most of the output.
const BLOCK: usize = 32;

/// A block and the bytes after it, so that a whole block can be copied from any position in the first one.
type Window = [u8; 2 * BLOCK];

/// Writes the contents of a string. Returns false instead if it isn't UTF-8.
fn escape_into(out: &mut Vec<u8>, text: &[u8]) -> bool {
    // Windows that would extend beyond the text are taken from a padded copy of its end.
    let (body, end) = text.split_at(text.len().saturating_sub(size_of::<Window>()));
    let mut padded = [b' '; 2 * size_of::<Window>()];
    padded.split_at_mut(end.len()).0.copy_from_slice(end);
    let (mut position, mut is_ascii, mut is_valid) = (0, true, false);
    while let Some(rest) = text.get(position..).filter(|rest| !rest.is_empty()) {
        let Some(window) = rest.first_chunk().or_else(|| padded.get(position - body.len()..)?.first_chunk()) else {
            return false;
        };
        let block = u8x32::from_array(block_at(window, 0));
        is_ascii &= block.to_bitmask() == 0;
        let is = |byte| block.simd_eq(u8x32::splat(byte));
        let quotes = (is(b'"') | is(b'\\')).to_bitmask();
        // The first bytes of all unsafe characters.
        let mut suspects = block.min(u8x32::splat(0x1f)).simd_eq(block) | is(0x7f);
        if !is_ascii {
            suspects |= is(0xc2) | is(0xd8) | is(0xe1) | is(0xe2) | is(0xef) | is(0xf3);
        }
        let length = rest.len().min(BLOCK);
        let suspects = suspects.to_bitmask();
        // Printable ASCII is valid. Other bytes are validated before they are escaped, which may be in vain.
        if !is_valid && (!is_ascii || suspects != 0) {
            // Short texts would be validated byte by byte.
            let rest = if body.is_empty() { padded.split_at(size_of::<Window>()).0 } else { rest };
            if simdutf8::basic::from_utf8(rest).is_err() {
                return false;
            }
            is_valid = true;
        }
        position += match suspects {
            0 => escape_quotes(out, window, length, quotes, b'\\'),
            suspects => escape_marked(out, window, length, quotes | suspects),
        };
    }
    true
}

/// Writes bytes with each quote doubled, as in CSV.
pub fn double_quotes(out: &mut Vec<u8>, mut text: &[u8]) {
    while !text.is_empty() {
        let mut padded = [0; size_of::<Window>()];
        let window = text.first_chunk().unwrap_or_else(|| {
            padded.split_at_mut(text.len()).0.copy_from_slice(text);
            &padded
        });
        let quotes = u8x32::from_array(block_at(window, 0)).simd_eq(u8x32::splat(b'"')).to_bitmask();
        text = text.split_at(escape_quotes(out, window, text.len().min(BLOCK), quotes, b'"')).1;
    }
}

#[inline]
fn block_at(window: &Window, position: usize) -> [u8; BLOCK] {
    window.get(position..).and_then(<[u8]>::first_chunk).copied().unwrap_or_default()
}

/// Writes `length` bytes, with `escape` before each one whose bit is set in `quotes`. Returns the length.
#[inline]
fn escape_quotes(out: &mut Vec<u8>, window: &Window, length: usize, mut quotes: u32, escape: u8) -> usize {
    let (end, mut added) = (out.len() + length, 0);
    out.extend_from_slice(&block_at(window, 0));
    if quotes != 0 {
        out.extend_from_slice(&[0; 2 * BLOCK]);
        let Some(target) = out.last_chunk_mut::<{ 3 * BLOCK }>() else { return length };
        while quotes != 0 {
            let position = quotes.trailing_zeros() as usize;
            // The remainder changes nothing, but lets the compiler remove all bounds checks.
            let start = position + added % BLOCK;
            if let Some([first, rest @ ..]) = target.get_mut(start..=start + BLOCK) {
                *first = escape;
                rest.copy_from_slice(&block_at(window, position));
            }
            added += 1;
            quotes &= quotes - 1;
        }
    }
    out.truncate(end + added);
    length
}

/// Writes `length` bytes, and escapes the characters that start at the bits of `marks` if necessary. Returns the number
/// of bytes consumed, which is larger if the last escaped character continues in the next block.
#[inline(never)]
fn escape_marked(out: &mut Vec<u8>, window: &Window, length: usize, mut marks: u32) -> usize {
    let mut copied = 0;
    while marks != 0 {
        let position = marks.trailing_zeros() as usize;
        marks &= marks - 1;
        let character = first_char(block_at(window, position));
        if matches!(character, '"' | '\\') || is_unsafe(character) {
            let end = out.len() + position - copied;
            out.extend_from_slice(&block_at(window, copied));
            out.truncate(end);
            escape(out, character);
            copied = position + character.len_utf8();
        }
    }
    out.extend_from_slice(window.get(copied..length).unwrap_or_default());
    length.max(copied)
}

/// Decodes the first character of valid UTF-8.
#[inline]
fn first_char([first, second, third, fourth, ..]: [u8; BLOCK]) -> char {
    let append = |code: u32, byte: u8| code << 6 | u32::from(byte & 0x3f);
    let code = match first {
        0..0x80 => first.into(),
        0x80..0xe0 => append((first & 0x1f).into(), second),
        0xe0..0xf0 => append(append((first & 0x0f).into(), second), third),
        0xf0.. => append(append(append((first & 0x07).into(), second), third), fourth),
    };
    char::from_u32(code).unwrap_or_default()
}

/// Escapes a character. JSON doesn't require this for all unsafe characters, but terminals act on them.
fn escape(out: &mut Vec<u8>, character: char) {
    match character {
        '"' | '\\' => out.extend_from_slice(&[b'\\', character as u8]),
        '\n' => out.extend_from_slice(b"\\n"),
        '\r' => out.extend_from_slice(b"\\r"),
        '\t' => out.extend_from_slice(b"\\t"),
        _ => {
            for unit in character.encode_utf16(&mut [0; 2]) {
                let digit =
                    |shift: u16| b"0123456789abcdef".get(usize::from(*unit >> shift & 0xf)).copied().unwrap_or(0);
                out.extend_from_slice(&[b'\\', b'u', digit(12), digit(8), digit(4), digit(0)]);
            }
        }
    }
}

/// Appends a key, a number and a comma.
#[inline(always)]
#[expect(clippy::inline_always, reason = "with a constant key, copying it needs no call")]
pub fn number(out: &mut Vec<u8>, key: &[u8], number: u64) {
    out.extend_from_slice(key);
    integer(out, number);
    out.push(b',');
}

/// Writes an integer.
#[inline]
pub fn integer(out: &mut Vec<u8>, number: impl itoa::Integer + TryInto<u8>) {
    match number.try_into() {
        Ok(digit @ 0..10) => out.push(b'0' + digit),
        _ => out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes()),
    }
}

/// Writes a float64. Infinities and NaN are strings, as in Kafka's JSON.
pub fn float(out: &mut Vec<u8>, number: f64) {
    match number {
        f64::INFINITY => out.extend_from_slice(b"\"Infinity\""),
        f64::NEG_INFINITY => out.extend_from_slice(b"\"-Infinity\""),
        _ if number.is_nan() => out.extend_from_slice(b"\"NaN\""),
        // Writing into a vector cannot fail.
        _ => drop(write!(out, "{number:?}")),
    }
}

#[cfg(any(target_arch = "x86_64", all(target_arch = "aarch64", target_feature = "neon")))]
static BASE64: std::sync::LazyLock<base64::engine::Simd> =
    std::sync::LazyLock::new(|| base64::engine::Simd::standard(base64::engine::general_purpose::PAD));
#[cfg(not(any(target_arch = "x86_64", all(target_arch = "aarch64", target_feature = "neon"))))]
static BASE64: base64::engine::GeneralPurpose = base64::engine::general_purpose::STANDARD;

/// Writes bytes as a base64 string.
pub fn base64(out: &mut Vec<u8>, bytes: &[u8]) {
    out.push(b'"');
    let start = out.len();
    out.resize(start + bytes.len().div_ceil(3) * 4, 0);
    if let Some(encoded) = out.get_mut(start..) {
        // The buffer has exactly the size of the encoded bytes.
        let _ = BASE64.encode_slice(bytes, encoded);
    }
    out.push(b'"');
}

/// Writes the replacement for a secret of `length` bytes.
pub fn withheld(out: &mut Vec<u8>, length: u32) {
    out.extend_from_slice(b"\"<withheld: ");
    integer(out, length);
    out.extend_from_slice(b" bytes>\"");
}
