//! The line of a node in a tree.

use kafkascope_base::text::{is_printable_ascii, is_unsafe, write_first_bytes, write_quoted_text};
use kafkascope_base::units::write_byte_count;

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

impl NodeLine {
    /// Empties all texts, and keeps their memory.
    #[inline]
    pub fn clear(&mut self) {
        self.name.clear();
        self.ty.clear();
        self.value.clear();
        self.note.clear();
    }
}

/// Returns bytes as text if they are UTF-8 without control characters. Small binary numbers are valid UTF-8 too.
pub(super) fn as_text(content: &[u8]) -> Option<&str> {
    let text = std::str::from_utf8(content).ok()?;
    let is_binary = |character: char| is_unsafe(character) && !character.is_ascii_whitespace();
    (is_printable_ascii(text) || !text.chars().any(is_binary)).then_some(text)
}

/// Appends the size of a record's key or value, and its start as text if possible.
pub(super) fn write_content(out: &mut String, content: &[u8]) {
    const WIDTH: usize = 60;
    if content.is_empty() {
        return write_byte_count(out, 0_u64);
    }
    let Some(text) = as_text(content) else { return write_size_and_start(out, content) };
    let start = first_characters(text, WIDTH);
    write_byte_count(out, content.len() as u64);
    out.push(' ');
    write_quoted_text(out, start);
    if start.len() < text.len() {
        out.push('…');
    }
}

/// Appends the number of bytes, and the first ones in hexadecimal: `3 bytes 0a0b0c`.
pub(super) fn write_size_and_start(out: &mut String, bytes: &[u8]) {
    write_byte_count(out, bytes.len() as u64);
    if !bytes.is_empty() {
        out.push(' ');
        write_first_bytes(out, bytes);
    }
}

/// The start of a text, with at most this many characters.
pub(super) fn first_characters(text: &str, count: usize) -> &str {
    if let Some(start) = text.get(..count.min(text.len())).filter(|start| start.is_ascii()) {
        return start;
    }
    let end = text.char_indices().nth(count).map_or(text.len(), |(end, _)| end);
    text.get(..end).unwrap_or_default()
}
