//! The strings of a JSON object, with their positions.
//!
//! A parser would give up at a mistake or at the end of a truncated record, and miss the password that is cut there.

use std::ops::Range;

/// What the contents of a JSON string stand for.
#[derive(Debug, Clone, Default)]
pub(super) struct Unescaped {
    pub(super) text: Vec<u8>,
    /// For each byte of the text, where its character starts in the JSON.
    starts: Vec<usize>,
    /// All of the contents in the JSON.
    source: Range<usize>,
}

impl Unescaped {
    /// Reads up to the closing quote, or to the end.
    fn read(json: &[u8], start: usize) -> Self {
        let mut string = Self { source: start..start, ..Self::default() };
        while let Some(rest @ [first, ..]) = json.get(string.source.end..)
            && *first != b'"'
        {
            let length = if let Some((character, length)) = escape_sequence(rest) {
                string.text.extend(character.encode_utf8(&mut [0; 4]).as_bytes());
                length
            } else {
                string.text.push(*first);
                1
            };
            string.starts.resize(string.text.len(), string.source.end);
            string.source.end += length;
        }
        string
    }

    /// The bytes in the JSON for a range of the text. If the range doesn't fit, these are all of them.
    pub(super) fn source_of(&self, range: Range<usize>) -> Range<usize> {
        let end = self.starts.get(range.end).copied().unwrap_or(self.source.end);
        match self.starts.get(range.start) {
            Some(&start) if start < end && range.end <= self.text.len() => start..end,
            _ => self.source.clone(),
        }
    }
}

/// The character and the length of the valid escape sequence at the start of some bytes.
fn escape_sequence(bytes: &[u8]) -> Option<(char, usize)> {
    /// As in `\n`, `\u00e9` and a pair of surrogates.
    const LENGTHS: [usize; 3] = [2, 6, 12];
    if !bytes.starts_with(b"\\") {
        return None;
    }
    LENGTHS.into_iter().find_map(|length| {
        let character = serde_json::from_slice(&[b"\"", bytes.get(..length)?, b"\""].concat()).ok()?;
        Some((character, length))
    })
}

/// Iterates over the strings in an object that are values, each with the name before it.
pub(super) struct StringMembers<'j> {
    json: &'j [u8],
    position: usize,
    /// The number of open objects.
    depth: usize,
    is_closed: bool,
}

impl<'j> StringMembers<'j> {
    /// The object is the first one at or after `start`.
    pub(super) fn new(json: &'j [u8], start: usize) -> Self {
        Self { json, position: start, depth: 0, is_closed: false }
    }

    /// The offset after what has been read.
    pub(super) fn position(&self) -> usize {
        self.position
    }

    /// Whether the end of the object has been read.
    pub(super) fn is_closed(&self) -> bool {
        self.is_closed
    }

    fn next_string(&mut self) -> Option<Unescaped> {
        while !self.is_closed {
            let byte = self.json.get(self.position)?;
            self.position += 1;
            match byte {
                b'{' => self.depth += 1,
                b'}' if self.depth > 1 => self.depth -= 1,
                b'}' => self.is_closed = true,
                b'"' => {
                    let string = Unescaped::read(self.json, self.position);
                    self.position = string.source.end + 1;
                    return Some(string);
                }
                _ => {}
            }
        }
        None
    }
}

impl Iterator for StringMembers<'_> {
    type Item = (Unescaped, Unescaped);

    fn next(&mut self) -> Option<Self::Item> {
        let mut name = Unescaped::default();
        loop {
            let string = self.next_string()?;
            let is_name = self.json.get(self.position..).is_some_and(|rest| rest.trim_ascii_start().starts_with(b":"));
            if !is_name {
                return Some((name, string));
            }
            name = string;
        }
    }
}
