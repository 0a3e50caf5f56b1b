//! Formatting of untrusted data for terminals: control characters never pass through.

use std::fmt::Write;

/// Formats text in quotes. Control characters, bidirectional formatting and invalid UTF-8 are escaped.
pub fn display_text(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len() + 2);
    write_quoted(&mut text, bytes);
    text
}

/// Appends what [`display_text`] returns.
pub fn write_quoted(out: &mut String, bytes: &[u8]) {
    out.push('"');
    for chunk in bytes.utf8_chunks() {
        write_escaped(out, chunk.valid());
        for byte in chunk.invalid() {
            out.push_str("\\x");
            write_hex(out, *byte);
        }
    }
    out.push('"');
}

/// Like [`write_quoted`], for bytes that are known to be text.
pub fn write_quoted_text(out: &mut String, text: &str) {
    out.push('"');
    write_escaped(out, text);
    out.push('"');
}

/// Appends up to 16 bytes as hexadecimal digits, followed by `…` if there are more.
pub fn write_first_bytes(out: &mut String, bytes: &[u8]) {
    for byte in bytes.iter().take(16) {
        write_hex(out, *byte);
    }
    if bytes.len() > 16 {
        out.push('…');
    }
}

/// Appends `base_offset` as `baseOffset`.
pub fn write_camel_case(out: &mut String, snake_case: &str) {
    let mut words = snake_case.split('_');
    out.extend(words.next());
    for word in words {
        let mut letters = word.chars();
        out.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        out.push_str(letters.as_str());
    }
}

/// Formats bytes as hexadecimal pairs with spaces between them: `03 00`.
pub fn spaced_hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(" ")
}

/// Appends a byte as two hexadecimal digits.
#[inline]
pub fn write_hex(out: &mut String, byte: u8) {
    out.push(hex_digit(byte >> 4).into());
    out.push(hex_digit(byte).into());
}

/// The hexadecimal digit for the lowest four bits.
#[inline]
pub fn hex_digit(bits: u8) -> u8 {
    match bits & 0xf {
        digit @ 0..10 => b'0' + digit,
        letter => b'a' + (letter - 10),
    }
}

fn write_escaped(out: &mut String, mut text: &str) {
    // Runs of printable ASCII are copied at once, without decoding their characters.
    let is_plain = |byte: u8| matches!(byte, b' '..=b'~') && byte != b'"' && byte != b'\\';
    while let Some(length) = text.bytes().position(|byte| !is_plain(byte)) {
        let (plain, rest) = text.split_at(length);
        out.push_str(plain);
        let mut characters = rest.chars();
        match characters.next() {
            Some(quote @ ('"' | '\\')) => {
                out.push('\\');
                out.push(quote);
            }
            Some(character) if is_unsafe(character) => write_escape(out, character),
            other => out.extend(other),
        }
        text = characters.as_str();
    }
    out.push_str(text);
}

fn write_escape(out: &mut String, character: char) {
    out.push('\\');
    match character {
        '\n' => out.push('n'),
        '\r' => out.push('r'),
        '\t' => out.push('t'),
        _ if character.is_ascii() => {
            out.push('x');
            write_hex(out, character as u8);
        }
        // Writing to a string can't fail.
        _ => drop(write!(out, "u{{{:x}}}", u32::from(character))),
    }
}

/// Whether a character may control the terminal or hide or reorder text: control characters (C0, DEL, C1), line and
/// paragraph separators, invisible and bidirectional formatting, tags.
#[inline]
pub fn is_unsafe(character: char) -> bool {
    if character.is_ascii() {
        return character.is_ascii_control();
    }
    character.is_control()
        || matches!(character,
            '\u{ad}' | '\u{61c}' | '\u{180e}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}'
            | '\u{2060}'..='\u{206f}' | '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}')
}

/// Whether a text has only ASCII letters, digits, punctuation and spaces.
#[inline]
pub fn is_printable_ascii(text: impl AsRef<[u8]>) -> bool {
    // Without an early exit, the compiler tests many bytes at once.
    text.as_ref().iter().fold(true, |is_printable, byte| is_printable & matches!(byte, b' '..=b'~'))
}

/// Replaces characters that a terminal may act on with spaces.
pub fn sanitize(text: &str) -> String {
    // Fast path: most texts are plain ASCII.
    if is_printable_ascii(text) {
        return text.to_owned();
    }
    text.chars().map(|character| if is_unsafe(character) { ' ' } else { character }).collect()
}

/// Escapes text from a capture for display.
pub fn escaped(text: &str) -> String {
    let quoted = display_text(text.as_bytes());
    quoted.get(1..quoted.len() - 1).unwrap_or_default().to_owned()
}

/// Joins the lines of a comment.
pub fn one_line(comment: &str) -> String {
    sanitize(&comment.split_whitespace().collect::<Vec<_>>().join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_untrusted_text() {
        assert_eq!(display_text(b"orders"), "\"orders\"");
        assert_eq!(display_text("größe 中 😀".as_bytes()), "\"größe 中 😀\"");
        assert_eq!(display_text(b"a\"b\\c\n\r\t\0\x1b[2J\x7f"), r#""a\"b\\c\n\r\t\x00\x1b[2J\x7f""#);
        assert_eq!(display_text("\u{202e}\u{200b}\u{9b}\u{e0041}".as_bytes()), r#""\u{202e}\u{200b}\u{9b}\u{e0041}""#);
        assert_eq!(display_text(b"ok\xff\xc3"), r#""ok\xff\xc3""#);
    }

    #[test]
    fn shortens_long_bytes() {
        for (bytes, expected) in [(&[0, 0xab][..], "00ab".to_owned()), (&[0x11; 17], "11".repeat(16) + "…")] {
            let mut text = String::new();
            write_first_bytes(&mut text, bytes);
            assert_eq!(text, expected);
        }
    }
}
