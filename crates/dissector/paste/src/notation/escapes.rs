//! Parser for strings with escapes, as in C, Go, Rust, Python, Java and JavaScript. Strings may consist of several
//! quoted parts or have no quotes.

use std::ops::Range;

use kafkascope_base::work;
use nom::{
    IResult, Parser,
    branch::alt,
    bytes::complete::{tag, take_while_m_n},
    character::complete::{anychar, char},
    combinator::map_opt,
    sequence::{delimited, preceded},
};

use super::row::margin;
use super::text::{Line, is_space, lines, slice, suffix, unexpected};
use super::{Part, PasteError, PasteFormat};

const WHAT: &str = "string";

/// Position and properties of a string in the text.
pub(super) struct StringLiteral {
    /// From the first to the last character, without the outer quotes.
    pub(super) range: Range<usize>,
    pub(super) quoted: bool,
    pub(super) has_escapes: bool,
    /// Marked as bytes: `b'…'`.
    pub(super) is_bytes: bool,
    pieces: Vec<Range<usize>>,
}

/// Finds the string in the text: it starts with the first quote, or is unquoted if an escape comes first.
pub(super) fn find(text: &str) -> Option<StringLiteral> {
    let start = lines(text, 0..text.len()).filter(|line| !starts_with_bytes(line.text)).find_map(find_start)?;
    Some(match start {
        Start::Quote(at) => quoted_literal(text, at),
        Start::Backslash(at) => {
            let range = unquoted_range(text, at);
            StringLiteral { pieces: vec![range.clone()], range, quoted: false, has_escapes: true, is_bytes: false }
        }
    })
}

/// Whether a line starts with hex bytes. Quotes and brackets are part of a comment or an ASCII column then.
pub(super) fn starts_with_bytes(line: &str) -> bool {
    let rest = suffix(line, margin(line));
    // The position after a word of hex bytes and the following space.
    let after_bytes = |text: &str| {
        let digits = text.bytes().take_while(u8::is_ascii_hexdigit).count();
        let end = suffix(text, digits).chars().next();
        (digits % 2 == 0 && end.is_none_or(is_space)).then(|| digits + end.map_or(0, char::len_utf8))
    };
    !rest.starts_with(is_space)
        && !rest.is_empty()
        && after_bytes(rest).is_some_and(|at| after_bytes(suffix(rest, at)).is_some())
}

enum Start {
    Quote(usize),
    Backslash(usize),
}

/// Finds the start of a string in a line, skipping comments. An opening quote follows punctuation or a prefix, as in
/// `b"…"`, and has a closing quote on the same line.
fn find_start(line: Line<'_>) -> Option<Start> {
    let mut before = ' ';
    let mut word = 0;
    let mut key_end = 0;
    for (at, c) in line.text.char_indices() {
        if at < key_end {
            continue;
        }
        let rest = suffix(line.text, at);
        let apart = is_space(before);
        if (apart && (rest.starts_with('#') || rest.starts_with("--"))) || (before != ':' && rest.starts_with("//")) {
            return None;
        }
        let prefix = word == 0 || (word <= 2 && matches!(before, 'b' | 'B' | 'r' | 'R' | 'u' | 'U' | 'L'));
        if matches!(c, '"' | '\'' | '`') && prefix {
            let end = closing_quote(line.text, at + 1, c);
            // Skip keys of JSON objects.
            if let Some(end) = end
                && c == '"'
                && suffix(line.text, end + 1).trim_start().starts_with(':')
            {
                key_end = end + 1;
                continue;
            }
            // Only the first quote is tried. Searching from each would take quadratic time.
            return (end.is_some() || rest.ends_with('\\')).then_some(Start::Quote(line.start + at));
        }
        if is_escape(rest) {
            return Some(Start::Backslash(line.start + at));
        }
        word = if c.is_alphanumeric() { word + 1 } else { 0 };
        before = c;
    }
    None
}

fn is_escape(rest: &str) -> bool {
    let mut bytes = rest.bytes();
    let known =
        |b: u8| b.is_ascii_digit() || matches!(b, b'x' | b'u' | b'n' | b't' | b'r' | b'a' | b'b' | b'f' | b'v' | b'\\');
    bytes.next() == Some(b'\\') && bytes.next().is_some_and(known)
}

/// Decodes a string.
pub(super) fn parse(text: &str, literal: &StringLiteral) -> Result<Part, PasteError> {
    let mut bytes = Vec::new();
    let is_rust = is_rust(slice(text, literal.range.clone()));
    for piece in &literal.pieces {
        if literal.quoted {
            decode(text, piece.clone(), false, is_rust, &mut bytes)?;
        } else {
            decode_bare(text, piece.clone(), is_rust, &mut bytes)?;
        }
    }
    check_rest(text, literal)?;
    // JSON logs escape strings twice: `\\x00`.
    if let Some(inner) = unescape_twice(&bytes) {
        bytes = inner;
    }
    Ok(Part::new(bytes, PasteFormat::Escapes, literal.range.clone()))
}

/// Decodes the inside of a C string.
pub(super) fn c_string(text: &str) -> Option<Vec<u8>> {
    unescape(text, false)
}

/// Decodes the inside of a string.
pub(super) fn unescape(text: &str, is_rust: bool) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    decode(text, 0..text.len(), false, is_rust, &mut bytes).ok().map(|()| bytes)
}

/// Whether a string was printed by Rust, where `\0` is a single zero even before a digit. Other bytes have two hex
/// digits there, while octal numbers have all of their digits or don't occur together with hex.
pub(super) fn is_rust(text: &str) -> bool {
    let (mut has_hex, mut has_zero) = (false, false);
    let mut bytes = text.as_bytes();
    while let Some(at) = memchr::memchr(b'\\', bytes) {
        let escape = bytes.get(at + 1..).unwrap_or_default();
        match escape {
            [b'1'..=b'7', ..] => return false,
            [b'x', ..] => has_hex = true,
            [b'0', next, ..] => has_zero |= !next.is_ascii_digit(),
            _ => {}
        }
        bytes = escape.get(1..).unwrap_or_default();
    }
    has_hex && has_zero
}

/// The position of the closing quote.
pub(super) fn closing_quote(text: &str, start: usize, quote: char) -> Option<usize> {
    let mut escaped = false;
    for (at, c) in suffix(text, start).char_indices() {
        work::add(1);
        match c {
            '\n' if !escaped => return None,
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            _ if c == quote => return Some(start + at),
            _ => {}
        }
    }
    None
}

/// Collects adjacent string literals, which together form one string.
fn quoted_literal(text: &str, first: usize) -> StringLiteral {
    let is_bytes = slice(text, 0..first).ends_with(['b', 'B']);
    let mut pieces = Vec::new();
    let mut at = first;
    while let Some(quote) = suffix(text, at).chars().next().filter(|c| matches!(c, '"' | '\'' | '`')) {
        let start = at + 1;
        // Missing closing quotes are reported by `decode`.
        let end = closing_quote(text, start, quote).unwrap_or(text.len());
        pieces.push(start..end);
        at = next_piece(text, end + 1);
    }
    let has_escapes = pieces.iter().any(|piece| slice(text, piece.clone()).contains('\\'));
    let range = pieces.first().map_or(0, |piece| piece.start)..pieces.last().map_or(0, |piece| piece.end);
    StringLiteral { range, quoted: true, has_escapes, is_bytes, pieces }
}

/// Skips everything between two adjacent literals: space, `\`, `+`, `.`, comments, a prefix.
fn next_piece(text: &str, start: usize) -> usize {
    let mut at = start;
    loop {
        let rest = suffix(text, at);
        let bare = rest.trim_start_matches(|c| is_space(c) || matches!(c, '\\' | '+' | '.' | '>'));
        at = text.len() - bare.len();
        if bare.starts_with("//") || bare.starts_with('#') || bare.starts_with("--") {
            at += bare.find('\n').unwrap_or(bare.len());
        } else if let Some(comment) = bare.strip_prefix("/*") {
            at += comment.find("*/").map_or(bare.len(), |end| end + 4);
        } else if bare.starts_with(['b', 'B', 'r', 'u']) && suffix(bare, 1).starts_with(['"', '\'']) {
            return at + 1;
        } else {
            return at;
        }
    }
}

/// Checks that only code follows the string, so that no data is ignored.
fn check_rest(text: &str, literal: &StringLiteral) -> Result<(), PasteError> {
    if !literal.quoted {
        return Ok(());
    }
    let at = next_piece(text, literal.range.end + 1);
    let rest = suffix(text, at);
    if !(rest.is_empty() || rest.starts_with([';', ',', ')', ']', '}', '|', '&', '<'])) {
        return Err(unexpected(text, WHAT, at, "the end of the string or another quoted part"));
    }
    match rest.match_indices('\\').map(|(at, _)| at).find(|at| is_escape(suffix(rest, *at))) {
        Some(more) => Err(unexpected(text, WHAT, at + more, "a single string, but a second one starts here")),
        None => Ok(()),
    }
}

/// The range of a string without quotes: the whole text except for a log prefix.
fn unquoted_range(text: &str, backslash: usize) -> Range<usize> {
    let line_start = slice(text, 0..backslash).rfind('\n').map_or(0, |end| end + 1);
    let before = slice(text, line_start..backslash);
    let word = before
        .rfind(is_space)
        .map_or(0, |at| at + before.get(at..).and_then(|s| s.chars().next()).map_or(1, char::len_utf8));
    let prefix = slice(before, 0..word).trim();
    let start =
        if prefix.is_empty() || prefix.ends_with([':', '=', '>', ']', '|']) { line_start + word } else { line_start };
    let start =
        if slice(text, 0..line_start).trim_matches(is_space).is_empty() || start > line_start { start } else { 0 };
    start..text.trim_end_matches(is_space).len()
}

/// Decodes a string without quotes. Line ends aren't part of it, nor are spaces if everything else is an escape.
fn decode_bare(text: &str, range: Range<usize>, is_rust: bool, bytes: &mut Vec<u8>) -> Result<(), PasteError> {
    let only_escapes = lines(text, range.clone()).all(|line| {
        let code = slice(line.text, 0..comment_start(line.text));
        code.split(is_space).all(|word| {
            let mut rest = word;
            while let Ok((after, _)) = escape(rest) {
                rest = after;
            }
            matches!(rest, "" | "\\")
        })
    });
    for line in lines(text, range) {
        let code = if only_escapes { slice(line.text, 0..comment_start(line.text)) } else { line.text };
        let code = code.trim_matches(is_space);
        let start = line.start + line.text.find(code).unwrap_or(0);
        let code = code.strip_suffix('\\').filter(|rest| !rest.ends_with('\\')).unwrap_or(code);
        decode(text, start..start + code.len(), only_escapes, is_rust, bytes)?;
    }
    Ok(())
}

/// The position of the first comment after a space, or the end of the line.
fn comment_start(line: &str) -> usize {
    [" #", " //", " ;", " --", "\t#", "\t//"].iter().filter_map(|mark| line.find(mark)).min().unwrap_or(line.len())
}

/// The value of an escape.
#[derive(Clone, Copy)]
enum Escape {
    Byte(u8),
    /// An escaped line end, which continues the string on the next line.
    Nothing,
    /// A character above U+00FF.
    Wide,
}

fn decode(
    text: &str,
    range: Range<usize>,
    skip_space: bool,
    is_rust: bool,
    bytes: &mut Vec<u8>,
) -> Result<(), PasteError> {
    let end = range.end;
    let mut rest = slice(text, range);
    while let Some(c) = rest.chars().next() {
        let at = end - rest.len();
        match c {
            '\\' if is_rust && rest.starts_with("\\0") => {
                bytes.push(0);
                rest = suffix(rest, 2);
            }
            '\\' => match escape(rest) {
                Ok((after, Escape::Byte(byte))) => {
                    bytes.push(byte);
                    rest = after;
                }
                Ok((after, Escape::Nothing)) => rest = after,
                Ok((_, Escape::Wide)) => {
                    return Err(unexpected(
                        text,
                        WHAT,
                        at,
                        "an escape up to \\u00ff (the original bytes were lost when they were decoded as text)",
                    ));
                }
                Err(_) => {
                    return Err(unexpected(text, WHAT, at + 1, "an escape: \\x00, \\0, \\n, \\u0000, …"));
                }
            },
            '\n' | '\r' => return Err(unexpected(text, WHAT, at, "the closing quote")),
            '\u{fffd}' => {
                let expected = "a byte (it was lost when the data was decoded as UTF-8)";
                return Err(unexpected(text, WHAT, at, expected));
            }
            _ => {
                if !(skip_space && is_space(c)) {
                    bytes.extend(slice(rest, 0..c.len_utf8()).as_bytes());
                }
                rest = suffix(rest, c.len_utf8());
            }
        }
    }
    Ok(())
}

fn escape(input: &str) -> IResult<&str, Escape> {
    let hex = |most: usize| take_while_m_n(1, most, |c: char| c.is_ascii_hexdigit());
    let wide = |digits: &str| {
        u32::from_str_radix(digits, 16).ok().map(|value| u8::try_from(value).map_or(Escape::Wide, Escape::Byte))
    };
    let octal = take_while_m_n(1, 3, |c: char| c.is_digit(8));
    preceded(
        char('\\'),
        alt((
            map_opt(preceded(char('x'), hex(2)), |digits| u8::from_str_radix(digits, 16).ok().map(Escape::Byte)),
            map_opt(delimited(tag("u{"), hex(6), char('}')), wide),
            map_opt(preceded(char('u'), take_while_m_n(4, 4, |c: char| c.is_ascii_hexdigit())), wide),
            map_opt(octal, |digits| u8::from_str_radix(digits, 8).ok().map(Escape::Byte)),
            map_opt(anychar, named_escape),
        )),
    )
    .parse(input)
}

/// Decodes a character literal with its quotes. `None` unless it is a single byte.
pub(super) fn character(literal: &str) -> Option<u8> {
    let inside = literal.strip_prefix('\'')?.strip_suffix('\'')?;
    if !inside.starts_with('\\') {
        return u8::try_from(inside.chars().next().filter(|c| c.len_utf8() == inside.len())?).ok();
    }
    match escape(inside) {
        Ok(("", Escape::Byte(byte))) => Some(byte),
        _ => None,
    }
}

fn named_escape(c: char) -> Option<Escape> {
    Some(Escape::Byte(match c {
        'a' => 0x07,
        'b' => 0x08,
        't' => b'\t',
        'n' => b'\n',
        'v' => 0x0b,
        'f' => 0x0c,
        'r' => b'\r',
        'e' => 0x1b,
        '\\' => b'\\',
        '\'' => b'\'',
        '"' => b'"',
        '`' => b'`',
        '?' => b'?',
        '/' => b'/',
        '\n' => return Some(Escape::Nothing),
        _ => return None,
    }))
}

/// Decodes bytes that consist only of `\xHH` escapes.
fn unescape_twice(bytes: &[u8]) -> Option<Vec<u8>> {
    let (escapes, rest) = bytes.as_chunks::<4>();
    let inner = |escape: &[u8; 4]| match escape {
        [b'\\', b'x', high, low] if high.is_ascii_hexdigit() && low.is_ascii_hexdigit() => {
            Some(super::hex::byte([*high, *low]))
        }
        _ => None,
    };
    if rest.is_empty() { escapes.iter().map(inner).collect() } else { None }
}
