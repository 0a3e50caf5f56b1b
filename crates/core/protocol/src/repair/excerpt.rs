//! The bytes around a mistake, with a mark below them.

use std::fmt::Write;
use std::ops::Range;

use crate::dissect::Span;

const ROW: u32 = 16;

/// The row of a dump in which a span starts, and a line that marks it. An empty span is marked at the byte after it.
/// A row whose bytes are all hidden shows nothing, so it has no lines.
pub(super) fn lines(frame: &[u8], span: Span, label: &str, hidden: &[&[Range<u32>]]) -> Vec<String> {
    let is_hidden = |offset: u32| hidden.iter().copied().flatten().any(|range| range.contains(&offset));
    // At the end of the frame, a new row would be empty.
    let first = span.start.min((frame.len() as u32).saturating_sub(1)) / ROW * ROW;
    if (first..first + ROW).all(is_hidden) {
        return Vec::new();
    }
    let mut row = format!("{first:04x} ");
    let indent = row.len() + 1 + 3 * (span.start - first).min(ROW) as usize;
    for (offset, byte) in (first..first + ROW).zip(frame.iter().skip(first as usize)) {
        // Writing to a string can't fail.
        let _ = if is_hidden(offset) { write!(row, " **") } else { write!(row, " {byte:02x}") };
    }
    let marked = span.end().min(first + ROW).saturating_sub(span.start) as usize;
    let marks = if marked == 0 { "^".to_owned() } else { vec!["^^"; marked].join(" ") };
    vec![row, format!("{:indent$}{marks} {label}", "").trim_end().to_owned()]
}
