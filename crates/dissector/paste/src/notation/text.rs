//! Text utilities: decoding of the input, lines, and errors with positions.

use std::ops::Range;

use kafkascope_base::{saved_text, work};

use super::PasteError;

/// Decodes the input as text, without what terminals and Markdown add. `None` if it is binary.
pub fn decode(input: &[u8]) -> Option<String> {
    // Spares large binary input from being copied.
    if !saved_text::is_utf16(input) && input.contains(&0) {
        return None;
    }
    let text = without_colors(&saved_text::decode_lossy(input));
    // The words around a dump may be in a legacy code page.
    let is_binary = text.matches(char::REPLACEMENT_CHARACTER).count() * 8 > input.len();
    (!is_binary && is_text(&text)).then(|| without_decoration(&text))
}

/// Replaces code fences, and the names and times that container logs add, with spaces, so that positions stay the same.
fn without_decoration(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    for line in text.split_inclusive('\n') {
        let length = fence(line).unwrap_or_else(|| {
            let name = container_name(line).unwrap_or(0);
            name + container_time(suffix(line, name)).unwrap_or(0)
        });
        plain.extend(slice(line, 0..length).chars().map(|_| ' '));
        plain.push_str(suffix(line, length));
    }
    plain
}

/// The length of a Markdown code fence with its language.
fn fence(line: &str) -> Option<usize> {
    let language = ["```", "~~~"].iter().find_map(|fence| line.trim().strip_prefix(fence))?;
    language.bytes().all(|byte| byte.is_ascii_lowercase()).then(|| line.trim_end().len())
}

/// The length of the prefix that Docker Compose gives each line: `broker-1  |`.
fn container_name(line: &str) -> Option<usize> {
    let rest = line.trim_start_matches(|c: char| c.is_alphanumeric() || matches!(c, '-' | '_' | '.'));
    let name = slice(line, 0..line.len() - rest.len());
    let is_name = name.starts_with(char::is_alphabetic) && !name.bytes().all(|byte| byte.is_ascii_hexdigit());
    let after = rest.strip_prefix(' ')?.trim_start_matches(' ').strip_prefix('|')?;
    (is_name && after.chars().next().is_none_or(is_space)).then_some(line.len() - after.len())
}

/// The length of the prefix of `docker logs -t` and `kubectl logs --timestamps`: `2026-11-29T18:00:00.123456789Z`.
fn container_time(line: &str) -> Option<usize> {
    const PATTERN: &[u8] = b"0000-00-00T00:00:00.000000000Z";
    let start = usize::from(line.starts_with(' '));
    let time = line.as_bytes().get(start..start + PATTERN.len())?;
    let matches = |(byte, pattern): (&u8, &u8)| byte == pattern || *pattern == b'0' && byte.is_ascii_digit();
    time.iter().zip(PATTERN).all(matches).then_some(start + PATTERN.len())
}

fn is_text(text: &str) -> bool {
    !text.bytes().any(|byte| (byte < 0x20 && !matches!(byte, b'\t' | b'\n' | b'\r')) || byte == 0x7f)
}

/// Removes terminal control sequences (`ESC [ … letter`), so that positions match what the user sees.
fn without_colors(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    let mut pieces = text.split("\x1b[");
    plain.push_str(pieces.next().unwrap_or_default());
    for piece in pieces {
        let end = piece.find(|c: char| !matches!(c, '0'..='9' | ';' | '?')).unwrap_or(piece.len());
        let mut tail = piece.get(end..).unwrap_or_default().chars();
        tail.next();
        plain.push_str(tail.as_str());
    }
    plain
}

/// A line without its line end, and its start in the text.
#[derive(Debug, Clone, Copy)]
pub(super) struct Line<'a> {
    pub(super) start: usize,
    pub(super) text: &'a str,
}

impl Line<'_> {
    /// The range of this line in the text, without its first `at` bytes.
    pub(super) fn range_from(self, at: usize) -> Range<usize> {
        self.start + at..self.start + self.text.len()
    }
}

/// The lines of a part of the text.
pub(super) fn lines(text: &str, range: Range<usize>) -> impl Iterator<Item = Line<'_>> + Clone {
    let mut next = range.start;
    slice(text, range).split('\n').map(move |line| {
        let start = next;
        next += line.len() + 1;
        work::add(line.len());
        Line { start, text: line }
    })
}

/// A part of the text. Empty if the range is invalid.
pub(super) fn slice(text: &str, range: Range<usize>) -> &str {
    text.get(range).unwrap_or_default()
}

/// The text from `at` to the end.
pub(super) fn suffix(text: &str, at: usize) -> &str {
    text.get(at..).unwrap_or_default()
}

/// The text before the ellipsis that it ends with.
pub(super) fn before_ellipsis(text: &str) -> Option<&str> {
    let text = text.trim_end_matches(is_space);
    text.strip_suffix("...").or_else(|| text.strip_suffix('…')).filter(|start| !start.ends_with('.'))
}

/// Whether a character is space, including invisible ones that copying may add: no-break spaces, zero-width characters,
/// byte order marks.
pub(super) fn is_space(c: char) -> bool {
    work::add(1);
    if c.is_ascii() {
        return matches!(c, ' ' | '\t'..='\r');
    }
    c.is_whitespace() || matches!(c, '\u{200b}'..='\u{200d}' | '\u{2060}' | '\u{feff}')
}

/// The error for an unexpected character at byte `at`.
#[cold]
pub(super) fn unexpected(text: &str, what: &'static str, at: usize, expected: impl Into<String>) -> PasteError {
    let found = match suffix(text, at).chars().next() {
        None => "the end of the input".to_owned(),
        Some('\n' | '\r') => "the end of the line".to_owned(),
        Some(c) => format!("\"{}\"", c.escape_debug()),
    };
    syntax_error(text, what, at, found, expected)
}

/// The error for an unexpected word at byte `at`.
#[cold]
pub(super) fn unexpected_word(
    text: &str,
    what: &'static str,
    at: usize,
    word: &str,
    expected: impl Into<String>,
) -> PasteError {
    let mut shown: String = word.chars().take(24).flat_map(char::escape_debug).collect();
    if word.chars().nth(24).is_some() {
        shown.push_str("...");
    }
    syntax_error(text, what, at, format!("\"{shown}\""), expected)
}

fn syntax_error(text: &str, what: &'static str, at: usize, found: String, expected: impl Into<String>) -> PasteError {
    work::add(at);
    let before = slice(text, 0..at);
    let line_start = before.rfind('\n').map_or(0, |end| end + 1);
    PasteError::Syntax {
        what,
        at: before.chars().count() + 1,
        line: before.matches('\n').count() + 1,
        column: suffix(before, line_start).chars().count() + 1,
        found,
        expected: expected.into(),
    }
}
