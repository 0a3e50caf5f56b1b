//! Parser for Wireshark's Follow TCP Stream and `tshark -z follow`, as hex dump, raw or YAML.
//!
//! The data of the second side is indented. In a hex dump, each side has its own offsets.

use super::{
    PasteError, Stream, Streams, Transfer, base64,
    dump::row_bytes,
    hex,
    row::{Row, margin},
    skipped::Source,
    text::{Line, lines, suffix, unexpected_word},
};

const WHAT: &str = "stream";
/// Bytes in a full row of a hex dump.
const ROW: usize = 16;

/// Parses followed streams. `None` if the text has none.
pub(super) fn parse(text: &str) -> Result<Option<(Streams, Source)>, PasteError> {
    let mut parser = Parser { indent: first_indent(text), ..Parser::default() };
    for line in lines(text, 0..text.len()) {
        if !parser.yaml(line) {
            parser.line(text, line)?;
        }
    }
    let mut found = parser.found;
    found.transfers.iter_mut().for_each(replace_gap_marker);
    Ok((!found.transfers.is_empty()).then_some((Streams { format: "Follow TCP Stream", ..found }, parser.source)))
}

/// Reads a row with its offset. `hexdump -C` has the same offsets, but bars around its ASCII column.
fn row(line: Line<'_>) -> Option<(u32, Vec<u8>)> {
    let (offset, _) = suffix(line.text, margin(line.text)).split_once(char::is_whitespace)?;
    let offset = u32::from_str_radix(offset, 16).ok().filter(|_| offset.len() == 8)?;
    let row = Row::read(line).filter(|row| !row.offset.is_delimited)?;
    let bytes = row_bytes(&row);
    let has_bars =
        row.tail(bytes.len()).trim_start().starts_with('|') && bytes.iter().find(|byte| **byte != b' ') != Some(&b'|');
    (row.groups.first()?.digits.len() == 2 && !has_bars).then_some((offset, bytes))
}

/// The indentation of the first side, if the rows of a text show two sides. Wireshark prints no heading.
fn first_indent(text: &str) -> Option<usize> {
    let mut rows = lines(text, 0..text.len()).filter_map(|line| Some((margin(line.text), row(line)?)));
    let mut previous = rows.next()?;
    for next in rows {
        let ((indent, (offset, bytes)), (next_indent, (next_offset, _))) = (&previous, &next);
        // A copy of any dump may lack the indentation of its first line.
        if indent != next_indent && offset.checked_add(bytes.len() as u32) != Some(*next_offset) {
            return Some(*indent.min(next_indent));
        }
        previous = next;
    }
    None
}

#[derive(Default)]
struct Parser {
    found: Streams,
    source: Source,
    /// Indentation of the first side; `None` outside of a stream.
    indent: Option<usize>,
    is_raw: bool,
    /// Indentation of the key whose base64 lines are being read.
    binary: Option<usize>,
    /// The sender of a YAML packet is the first side.
    peer: Option<bool>,
    /// The next offsets of both sides.
    ends: (Option<u32>, Option<u32>),
}

impl Parser {
    /// Returns whether the line belongs to the YAML notation.
    fn yaml(&mut self, line: Line<'_>) -> bool {
        let indent = margin(line.text);
        self.binary = self.binary.filter(|key| indent > *key);
        if let (Some(_), Some(last)) = (self.binary, self.found.transfers.last_mut()) {
            match base64::parse(line.text, indent..line.text.len()) {
                Ok(part) if last.missing.is_some() => {
                    last.bytes.extend(part.bytes);
                    self.source.push(line.range_from(0));
                }
                _ => last.missing = None,
            }
            return true;
        }
        match (suffix(line.text, indent).trim_end(), self.peer) {
            ("peers:", _) => self.start_stream(),
            (peer @ ("peer: 0" | "peer: 1"), _) => self.peer = Some(peer.ends_with('0')),
            ("data: !!binary |", Some(is_first)) => {
                self.binary = Some(indent);
                self.add(is_first, Vec::new(), Some(0));
            }
            _ => return false,
        }
        true
    }

    fn line(&mut self, text: &str, line: Line<'_>) -> Result<(), PasteError> {
        let indent = margin(line.text);
        let content = suffix(line.text, indent).trim_end();
        if let Some((_, mode)) = content.strip_prefix("Follow: ").and_then(|what| what.split_once(',')) {
            if !matches!(mode, "hex" | "raw") {
                let expected = "hex or raw, because text lacks most bytes: use -z follow,tcp,hex,N";
                return Err(unexpected_word(text, WHAT, line.start + indent, content, expected));
            }
            (self.indent, self.is_raw) = (Some(indent), mode == "raw");
            self.start_stream();
            return Ok(());
        }
        let Some(is_first) = self.indent.map(|first| indent <= first) else { return Ok(()) };
        match (content.split_once(": "), self.found.streams.last_mut()) {
            (Some(("Node 0", address)), Some(stream)) => stream.first = address.parse().ok(),
            (Some(("Node 1", address)), Some(stream)) => stream.second = address.parse().ok(),
            _ if !self.is_raw => {
                if let Some((offset, bytes)) = row(line) {
                    self.add_row(is_first, offset, bytes);
                    self.source.push(line.range_from(0));
                }
            }
            _ if content.starts_with("====") => self.indent = None,
            (None, _) if content.starts_with(|c: char| c.is_ascii_hexdigit()) => {
                let digits = content.bytes().take_while(u8::is_ascii_hexdigit).count();
                let pairs = content.as_bytes().as_chunks::<2>().0.iter().take(digits / 2);
                let is_whole = digits == content.len() && digits % 2 == 0;
                self.add(is_first, pairs.map(|pair| hex::byte(*pair)).collect(), is_whole.then_some(0));
                self.source.push(line.start..line.start + indent + digits);
            }
            _ => {}
        }
        Ok(())
    }

    fn start_stream(&mut self) {
        self.found.streams.push(Stream::default());
        self.ends = (None, None);
    }

    fn end(&mut self, is_first: bool) -> &mut Option<u32> {
        if is_first { &mut self.ends.0 } else { &mut self.ends.1 }
    }

    fn add_row(&mut self, is_first: bool, offset: u32, bytes: Vec<u8>) {
        if self.end(is_first).is_some_and(|end| offset < end) {
            self.start_stream();
        }
        let end = self.end(is_first).replace(offset.saturating_add(bytes.len() as u32));
        if let Some(end) = end.filter(|end| *end < offset) {
            self.add(is_first, Vec::new(), Some(offset - end));
        }
        match self.found.transfers.last_mut() {
            // Each segment starts a new row.
            Some(last) if end == Some(offset) && last.is_first == is_first && last.bytes.len() % ROW == 0 => {
                last.bytes.extend(bytes);
            }
            _ => self.add(is_first, bytes, Some(0)),
        }
    }

    fn add(&mut self, is_first: bool, bytes: Vec<u8>, missing: Option<u32>) {
        if self.found.streams.is_empty() {
            self.found.streams.push(Stream::default());
        }
        let stream = self.found.streams.len() - 1;
        self.found.transfers.push(Transfer { stream, is_first, bytes, missing });
    }
}

/// Wireshark reports lost packets with a sentence in the data, which would otherwise be decoded as values.
fn replace_gap_marker(transfer: &mut Transfer) {
    let bytes = transfer.bytes.strip_suffix(b"\0").unwrap_or(&transfer.bytes);
    if let Some(before) = bytes.strip_suffix(b" bytes missing in capture file]")
        && let Some(start) = memchr::memrchr(b'[', before).filter(|start| start % ROW == 0)
    {
        transfer.missing = before.get(start + 1..).and_then(|count| str::from_utf8(count).ok()?.parse().ok());
        transfer.bytes.truncate(start);
    }
}
