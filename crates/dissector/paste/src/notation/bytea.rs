//! Parser for PostgreSQL's `bytea` in its hex format: one `\x` before all digits.

use std::ops::Range;

use super::text::slice;
use super::{Part, PasteError, hex};

/// The values in a text, such as the rows of a query. `None` if it has none, or other escapes as well.
pub(super) fn parse(text: &str) -> Option<Result<Vec<Part>, PasteError>> {
    let (mut values, mut end) = (Vec::<Range<usize>>::new(), 0);
    for (at, _) in text.match_indices("\\x") {
        // JSON and `COPY` double the backslash.
        let before = slice(text, end..at);
        let before = before.strip_suffix('\\').unwrap_or(before);
        let start = at + "\\x".len();
        end = start + slice(text, start..text.len()).bytes().take_while(u8::is_ascii_hexdigit).count();
        let is_boundary = |c: char| c.is_whitespace() || matches!(c, '"' | '\'' | '`' | '|' | ',' | ')');
        let neighbors = [before.chars().next_back(), slice(text, end..text.len()).chars().next()];
        // Python's `b'\x00ab'` has a zero and two letters.
        let is_python = before.strip_suffix(['"', '\'']).is_some_and(|before| before.ends_with('b'));
        if end - start <= 2 || !neighbors.into_iter().flatten().all(is_boundary) || is_python || before.contains('\\') {
            return None;
        }
        values.push(start..end);
    }
    let is_all = !values.is_empty() && !slice(text, end..text.len()).contains('\\');
    // Without the rest, an odd number of digits is taken for a line that was cut.
    is_all.then(|| values.into_iter().map(|digits| hex::parse(slice(text, 0..digits.end), digits)).collect())
}
