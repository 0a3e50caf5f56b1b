//! Parser for pasted bytes: hex, dumps, arrays and strings from source code, base64.
//!
//! The format is detected automatically. The first of these rules that applies wins:
//!
//! 1. **Raw bytes**: the input isn't text, because much of it is invalid or it has control characters other than tabs
//!    and line ends. UTF-16 and terminal colors still count as text.
//! 2. **Dump**: a line starts with an offset, possibly after a margin (`> `, `|`) or a log prefix.
//!    - An offset has a colon, is 0 or a multiple of 16, or has seven digits as in `od` and `hexdump`. It may be
//!      hexadecimal, octal or decimal; it must match the number of bytes in the lines before.
//!    - The ASCII column is recognized by comparing it with the bytes, by the next offset, or by its position in other
//!      lines.
//!    - Groups of four or more digits are little-endian words if the offset has no colon (`hexdump`, `od -x`),
//!      otherwise bytes in order (`xxd`).
//! 3. **PostgreSQL's `bytea`**: each escape is a `\x` before a word of more than two hex digits.
//! 4. **Array**: numbers in brackets: `{…}`, `[…]`, `(…)`, `<…>`. Numbers with `0x` are hex, and other numbers next to
//!    them decimal. Without any `0x`, all numbers have the same base:
//!    - hex if one contains a letter, or in `<…>` without commas (Node.js buffers);
//!    - decimal if one has a minus sign or three digits;
//!    - hex if all have two digits and one starts with 0 (`[00 00 10]`);
//!    - otherwise decimal (`[0, 0, 0, 15]`).
//!
//!    If the array has several lines, words may follow the numbers of each.
//! 5. **String with escapes**: quoted text with a backslash, or a backslash outside quotes. `\0` to `\377` are octal,
//!    as in C, Go, Java and Python, but `\0` is a single zero if the string looks like one from Rust; `\u00XX` is a
//!    single byte. Quoted text without a backslash is parsed as base64 or
//!    hex; if it is neither, `b'…'` stands for its own characters.
//! 6. **Decimal numbers** without brackets: one has three digits, a minus sign or a cast, or some have a single digit
//!    and none starts with 0 (`0 0 0 15`).
//! 7. **Base64**: text without spaces in mixed case or with `=` at the end, and with characters that hex doesn't have.
//! 8. **Plain hex**: everything else. Separators are spaces, commas, colons, dashes, dots and underscores; comments
//!    start with `#`, `//`, `;`, `--` or ` = `. A byte may continue on the next line.
//!
//! [`read_log`] also finds several dumps in a text, and joins the pieces in source code. [`read_traffic`] reads dumps of
//! packets and streams, which say more than their bytes. Both say what they have [`Skipped`]. A few bytes among words
//! count as numbers, except in [`read_short`].

mod annotations;
mod array;
mod base64;
mod bytea;
mod dump;
mod escapes;
mod follow;
mod frames;
mod hex;
mod join;
mod log;
mod pieces;
mod row;
mod sentence;
mod short;
mod skipped;
mod strace;
mod streams;
mod text;
mod tools;
mod traffic;

#[cfg(test)]
mod tests;

use std::fmt;
use std::ops::Range;

pub use frames::frame_length;
pub use log::{PastedLog, read_log};
pub use short::read_short;
pub use skipped::Skipped;
pub use streams::{Stream, Streams, Transfer};
pub use text::decode;
pub use tools::missing_bytes;
pub use traffic::{Traffic, read_traffic};

/// Parsed bytes and the format they were in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PastedBytes {
    /// The decoded bytes; never empty.
    pub bytes: Vec<u8>,
    /// The detected format.
    pub format: PasteFormat,
    /// Number of bytes that were not printed, as in `<Buffer 00 01 ... 50 more bytes>`. `None` if it is unknown.
    pub missing: Option<usize>,
}

/// [`PastedBytes`] with the text that they were read from.
#[derive(Debug, Clone)]
struct Part {
    bytes: Vec<u8>,
    format: PasteFormat,
    missing: Option<usize>,
    source: skipped::Source,
}

impl Part {
    fn new(bytes: Vec<u8>, format: PasteFormat, range: Range<usize>) -> Self {
        Self { bytes, format, missing: Some(0), source: vec![range] }
    }

    /// Concatenates pieces. `None` if there are none.
    fn join(pieces: &[Self]) -> Option<Self> {
        Some(Self {
            bytes: pieces.iter().flat_map(|piece| &piece.bytes).copied().collect(),
            format: pieces.first()?.format,
            missing: pieces.last()?.missing,
            source: pieces.iter().flat_map(|piece| &piece.source).cloned().collect(),
        })
    }

    /// Corrects the source of a part that was read from the text after `start`.
    fn moved_to(mut self, start: usize) -> Self {
        for range in &mut self.source {
            *range = range.start + start..range.end + start;
        }
        self
    }

    fn into_pasted(self) -> PastedBytes {
        PastedBytes { bytes: self.bytes, format: self.format, missing: self.missing }
    }
}

/// A text format for bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PasteFormat {
    /// Binary data.
    Raw,
    /// Hex digits, with or without separators.
    Hex,
    /// String with escapes, as in source code.
    Escapes,
    /// List of hexadecimal numbers.
    HexArray,
    /// List of decimal numbers, signed or unsigned.
    DecimalArray,
    /// Dump of bytes with offsets: xxd, hexdump -C, tcpdump -X, Wireshark, GDB, …
    Dump,
    /// Dump of little-endian words with offsets: hexdump, od.
    WordDump,
    /// Base64, standard or URL-safe.
    Base64,
}

impl fmt::Display for PasteFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Raw => "raw bytes",
            Self::Hex => "hex",
            Self::Escapes => "a string with escapes",
            Self::HexArray => "an array of hex numbers",
            Self::DecimalArray => "an array of decimal numbers",
            Self::Dump => "a hex dump",
            Self::WordDump => "a dump of little-endian words",
            Self::Base64 => "base64",
        })
    }
}

/// Input that can't be parsed as bytes.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PasteError {
    /// The input is empty, or consists only of space, comments and prose.
    #[error("nothing to decode: found no hex, dump, array of numbers, string with escapes, base64 or known error")]
    Empty,
    /// Unexpected text.
    #[error("bad {what} at character {at} (line {line}, column {column}): found {found}, expected {expected}")]
    Syntax {
        /// The detected format: `hex`, `dump`, …
        what: &'static str,
        /// Position in the input in characters, starting at 1.
        at: usize,
        /// Line, starting at 1.
        line: usize,
        /// Position in the line in characters, starting at 1.
        column: usize,
        /// The unexpected text.
        found: String,
        /// Description of what is valid here.
        expected: String,
    },
}

/// Maximum size of a dump after expansion of repeated lines (`*`).
const MAX_EXPANDED: usize = 64 << 20;

/// Detects the format of the input and parses it.
pub fn parse(input: &[u8]) -> Result<PastedBytes, PasteError> {
    match text::decode(input) {
        Some(text) => parse_nonempty(&text).map(Part::into_pasted),
        None => Ok(PastedBytes { bytes: input.to_vec(), format: PasteFormat::Raw, missing: Some(0) }),
    }
}

fn parse_nonempty(text: &str) -> Result<Part, PasteError> {
    let part = parse_text(text)?;
    if part.bytes.is_empty() { Err(PasteError::Empty) } else { Ok(part) }
}

fn parse_text(text: &str) -> Result<Part, PasteError> {
    if let Some(dump) = dump::parse(text) {
        return dump;
    }
    if let Some(values) = bytea::parse(text) {
        return Part::join(&values?).ok_or(PasteError::Empty);
    }
    if let Some(array) = array::parse(annotations::blank(text).as_deref().unwrap_or(text)) {
        return array;
    }
    let quoted = match escapes::find(text) {
        Some(string) if string.has_escapes => return escapes::parse(text, &string),
        Some(string) if string.quoted => Some(string),
        _ => None,
    };
    let range = quoted.as_ref().map_or(0..text.len(), |string| string.range.clone());
    if quoted.is_none()
        && let Some(list) = array::parse_bare(text)
    {
        return list;
    }
    if let Some(start) = text::before_ellipsis(text::slice(text, range.clone()))
        && base64::looks_like(text, range.start..range.start + start.len())
    {
        return base64::parse_start(text, range.start..range.start + start.len());
    }
    if base64::looks_like(text, range.clone()) {
        return base64::parse(text, range);
    }
    match (hex::parse(text, range), quoted) {
        (Err(_), Some(string)) if string.is_bytes => escapes::parse(text, &string),
        (result, _) => result,
    }
}
