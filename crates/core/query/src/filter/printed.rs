//! Reads values in the forms in which kafkascope prints what isn't plain text: with escapes, in hex, and in base64.

use std::fmt::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafkascope_base::text::is_unsafe;

use super::value::ANY_BYTES;
use super::{Operator, Pattern};

/// What a value stands for if its backslashes are escapes, and its replacement characters invalid UTF-8. `source` is the
/// value as it was typed, without quotes. `None` if that changes nothing.
pub(super) fn with_escapes(source: &str, text: &str, operator: Operator) -> Option<Pattern> {
    const INVALID: char = char::REPLACEMENT_CHARACTER;
    if !source.contains(INVALID) && unescape(source) == text.as_bytes() {
        return None;
    }
    let exactly = |piece: &str| {
        let pieces = piece.split(INVALID).map(|valid| regex_of(&unescape(valid)));
        pieces.collect::<Vec<_>>().join(r"(?-u:[\x80-\xff]){1,3}")
    };
    let regex = match operator {
        Operator::Equal => format!("^{}$", source.split('*').map(exactly).collect::<Vec<_>>().join(ANY_BYTES)),
        Operator::Contains => exactly(source),
        _ => return None,
    };
    Pattern::parse(&regex, Operator::Matches, false).ok()
}

/// The binary data that a value may be the hex or base64 of. Trees only print the first bytes, followed by `…`.
pub(super) fn as_binary(text: &str) -> Vec<Pattern> {
    if let Some(start) = text.strip_suffix('…').and_then(from_hex) {
        return Vec::from_iter(Pattern::parse(&format!("^{}", regex_of(&start)), Operator::Matches, false).ok());
    }
    // Text is never printed in these forms, so `records.key=41` doesn't find the key `A`.
    let is_binary = |bytes: &Vec<u8>| str::from_utf8(bytes).ok().is_none_or(|text| text.contains(is_unsafe));
    let candidates = from_hex(text).into_iter().chain(STANDARD.decode(text).ok());
    candidates.filter(is_binary).map(|bytes| Pattern::Exact(bytes.into())).collect()
}

/// A regular expression for exactly these bytes.
pub(super) fn regex_of(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut source, byte| {
        // Writing into a string cannot fail.
        let _ = write!(source, r"(?-u:\x{byte:02x})");
        source
    })
}

fn from_hex(text: &str) -> Option<Vec<u8>> {
    base16ct::mixed::decode_vec(text).ok().filter(|bytes| !bytes.is_empty())
}

fn hex_number(digits: &str) -> Option<u32> {
    // The standard library would accept a sign.
    if digits.starts_with('+') {
        return None;
    }
    u32::from_str_radix(digits, 16).ok()
}

/// Resolves the escapes of our text and of JSON. Other backslashes stay.
fn unescape(mut rest: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    while let Some((plain, escape)) = rest.split_once('\\') {
        let (meant, after) = first_escape(escape).unwrap_or((vec![b'\\'], escape));
        bytes.extend(plain.bytes().chain(meant));
        rest = after;
    }
    bytes.extend(rest.bytes());
    bytes
}

/// The bytes of the escape after a backslash, and the text that follows it.
fn first_escape(text: &str) -> Option<(Vec<u8>, &str)> {
    let (letter, rest) = text.split_at_checked(1)?;
    let (character, rest) = match letter {
        "\\" | "\"" | "'" | "," => return Some((letter.into(), rest)),
        "x" => return Some((from_hex(rest.get(..2)?)?, rest.get(2..)?)),
        "u" => code_point(rest)?,
        "n" => ('\n', rest),
        "r" => ('\r', rest),
        "t" => ('\t', rest),
        "b" => ('\x08', rest),
        "f" => ('\x0c', rest),
        _ => return None,
    };
    Some((character.to_string().into(), rest))
}

/// Reads `{202e}`, `202e`, or JSON's two halves `db40\udc41`.
fn code_point(text: &str) -> Option<(char, &str)> {
    if let Some((digits, rest)) = text.strip_prefix('{').and_then(|inner| inner.split_once('}')) {
        return Some((char::from_u32(hex_number(digits)?)?, rest));
    }
    let (digits, rest) = text.split_at_checked(4)?;
    if let Some(character) = char::from_u32(hex_number(digits)?) {
        return Some((character, rest));
    }
    let (second, rest) = rest.strip_prefix("\\u")?.split_at_checked(4)?;
    let halves = [hex_number(digits)? as u16, hex_number(second)? as u16];
    Some((char::decode_utf16(halves).next()?.ok()?, rest))
}

#[cfg(test)]
mod tests {
    use kafkascope_base::text::{display_text, write_first_bytes};
    use kafkascope_protocol::protocol::Catalog;

    use super::*;
    use crate::filter::Filter;
    use crate::zone::Zone;

    #[test]
    fn printed_bytes_find_themselves() {
        const PIECES: [&[u8]; 12] = [
            b"a",
            b"n",
            b"x00",
            b"\\",
            b"\"",
            b"'",
            b"\0",
            b"\n",
            b"\x08",
            b"\xff",
            "\u{202e}".as_bytes(),
            "\u{e0041}".as_bytes(),
        ];
        let (catalog, mut random) = (Catalog::builtin(), fastrand::Rng::with_seed(1));
        for _ in 0..60 {
            let mut key: Vec<u8> =
                (0..random.usize(..12)).flat_map(|_| PIECES[random.usize(..PIECES.len())]).copied().collect();
            key.push(if random.bool() { 1 } else { 0xfe });
            let lossy = serde_json::to_string(&String::from_utf8_lossy(&key)).unwrap();
            let mut hex = String::new();
            write_first_bytes(&mut hex, &key);
            for printed in [display_text(&key), hex, format!("'{}'", STANDARD.encode(&key)), lossy] {
                let filter = Filter::parse(&format!("records.key={printed}"), &catalog, &Zone::utc()).unwrap();
                assert!(filter.conditions[0].accepts_text(&key), "{printed}");
                assert!(!filter.conditions[0].accepts_text(&[b"z", &key[..]].concat()), "{printed}");
            }
        }
    }

    #[test]
    fn other_backslashes_stay() {
        assert_eq!(unescape(r"\d\x0\u12\ud800\u{110000}\é\"), r"\d\x0\u12\ud800\u{110000}\é\".as_bytes());
        assert_eq!(unescape(r"\udb40\udc41"), "\u{e0041}".as_bytes());
        assert!(as_binary("41").is_empty());
    }
}
