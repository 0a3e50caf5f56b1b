//! What versions changed, for `schema show` and `schema diff`.

use kafkascope_base::table::wrap;
use kafkascope_protocol::protocol::VersionNote;

use super::lookup::Style;

/// Width of the column of versions, with the space after it.
const INDENT: usize = 10;

/// A table of the notes that have a text, followed by an empty line. Nothing if there are none.
pub(super) fn lines(notes: &[VersionNote], style: Style) -> Vec<String> {
    let mut lines = Vec::new();
    for note in notes {
        let mut text = wrap(&note.text_with_kips(), style.width, INDENT).into_iter();
        lines.extend(text.next().map(|first| format!("{:<INDENT$}{}", note.version, first.trim_start())));
        lines.extend(text);
    }
    if !lines.is_empty() {
        lines.insert(0, style.colors.dim(format!("{:INDENT$}change", "version")));
        lines.push(String::new());
    }
    lines
}
