//! Parser for PostgreSQL's `bytea` in its hex format: one `\x` before all digits.

use super::text::{slice, suffix};
use super::{PasteError, PastedBytes, hex};

/// `None` if the text has none, or other escapes as well.
pub(super) fn parse(text: &str) -> Option<Result<PastedBytes, PasteError>> {
    let (before, after) = text.split_once("\\x")?;
    // JSON and `COPY` double the backslash.
    let before = before.strip_suffix('\\').unwrap_or(before);
    let digits = after.bytes().take_while(u8::is_ascii_hexdigit).count();
    let rest = suffix(after, digits);
    let is_boundary = |c: char| c.is_whitespace() || matches!(c, '"' | '\'' | '`' | '|' | ',' | ')');
    // Python's `b'\x00ab'` has a zero and two letters.
    let is_python = before.strip_suffix(['"', '\'']).is_some_and(|before| before.ends_with('b'));
    let is_alone = before.chars().next_back().is_none_or(is_boundary) && rest.chars().next().is_none_or(is_boundary);
    let has_escapes = before.contains('\\') || rest.contains('\\');
    (digits > 2 && is_alone && !is_python && !has_escapes).then(|| {
        let start = text.len() - after.len();
        // Without the rest, an odd number of digits is taken for a line that was cut.
        hex::parse(slice(text, 0..start + digits), start..start + digits)
    })
}
