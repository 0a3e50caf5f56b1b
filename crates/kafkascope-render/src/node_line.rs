//! The line of a node in a tree.

use kafkascope_base::text::{display_bytes, display_text, is_printable_ascii, is_unsafe};
use kafkascope_base::units::byte_count;

/// The text of a node. All but the name may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeLine {
    /// The name.
    pub name: String,
    /// The type.
    pub ty: String,
    /// The value, without the `=` before it.
    pub value: String,
    /// The explanation.
    pub note: String,
}

/// Returns bytes as text if they are UTF-8 without control characters. Small binary numbers are valid UTF-8 too.
pub(super) fn as_text(content: &[u8]) -> Option<&str> {
    let text = std::str::from_utf8(content).ok()?;
    let is_binary = |character: char| is_unsafe(character) && !character.is_ascii_whitespace();
    (is_printable_ascii(text) || !text.chars().any(is_binary)).then_some(text)
}

/// Formats a record's key or value as text if possible.
pub(super) fn display_content(content: &[u8]) -> String {
    const WIDTH: usize = 60;
    let size = byte_count(content.len() as u64);
    match as_text(content) {
        Some("") => size,
        Some(text) => match text.char_indices().nth(WIDTH) {
            Some((end, _)) => {
                format!("{size} {}…", display_text(text.get(..end).unwrap_or_default().as_bytes()))
            }
            None => format!("{size} {}", display_text(content)),
        },
        None => format!("{size} {}", display_bytes(content)),
    }
}
