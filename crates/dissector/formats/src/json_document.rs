//! Turns lines of JSON into one indented document.

use std::io::{self, Write};

use crate::aligned::pad;

const INDENT: usize = 2;
/// Bytes that are collected before they are passed on.
const BUFFER: usize = 1 << 16;

/// Writes the lines of valid JSON that it is given as the elements of an array. It keeps the text of strings and
/// numbers, and the order of members, and it never holds a whole line in memory.
pub struct JsonDocument<'o> {
    out: &'o mut dyn Write,
    text: Vec<u8>,
    /// The number of open arrays and objects, including the document's own array.
    depth: usize,
    state: State,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// After an opening bracket. If the closing one follows, both stay in one line.
    Opened,
    /// After a line of the input. A comma is needed if another one follows.
    AfterLine,
    InString,
    AfterBackslash,
    Elsewhere,
}

impl<'o> JsonDocument<'o> {
    pub fn new(out: &'o mut dyn Write) -> Self {
        Self { out, text: vec![b'['], depth: 1, state: State::Opened }
    }

    /// Closes the array.
    pub fn finish(mut self) -> io::Result<()> {
        self.close(b']');
        self.text.push(b'\n');
        self.flush()
    }

    fn add(&mut self, byte: u8) {
        match (self.state, byte) {
            (State::InString, b'\\') => self.copy(byte, State::AfterBackslash),
            (State::InString, b'"') => self.copy(byte, State::Elsewhere),
            (State::InString | State::AfterBackslash, _) => self.copy(byte, State::InString),
            (State::Elsewhere, b'\n') if self.depth == 1 => self.state = State::AfterLine,
            _ if byte.is_ascii_whitespace() => {}
            (_, b']' | b'}') => self.close(byte),
            (_, b',') => self.separate(),
            (_, b':') => self.text.extend_from_slice(b": "),
            _ => self.add_to_value(byte),
        }
    }

    fn add_to_value(&mut self, byte: u8) {
        match self.state {
            State::Opened => self.start_line(),
            State::AfterLine => self.separate(),
            _ => {}
        }
        match byte {
            b'[' | b'{' => {
                self.depth += 1;
                self.copy(byte, State::Opened);
            }
            b'"' => self.copy(byte, State::InString),
            _ => self.copy(byte, State::Elsewhere),
        }
    }

    fn copy(&mut self, byte: u8, next: State) {
        self.text.push(byte);
        self.state = next;
    }

    fn separate(&mut self) {
        self.text.push(b',');
        self.start_line();
    }

    fn close(&mut self, bracket: u8) {
        self.depth = self.depth.saturating_sub(1);
        if self.state != State::Opened {
            self.start_line();
        }
        self.copy(bracket, State::Elsewhere);
    }

    fn start_line(&mut self) {
        self.text.push(b'\n');
        pad(&mut self.text, INDENT * self.depth);
    }

    fn pass_on(&mut self) -> io::Result<()> {
        let result = self.out.write_all(&self.text);
        self.text.clear();
        result
    }
}

impl Write for JsonDocument<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        for byte in bytes {
            self.add(*byte);
            if self.text.len() >= BUFFER {
                self.pass_on()?;
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.pass_on()?;
        self.out.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn document(lines: &str, piece: usize) -> String {
        let mut out = Vec::new();
        let mut document = JsonDocument::new(&mut out);
        for piece in lines.as_bytes().chunks(piece) {
            document.write_all(piece).unwrap();
        }
        document.finish().unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn indents_lines_however_they_are_split() {
        let lines = concat!(r#"{"z":1.50,"a":[{},[], null],"s":"\\\"{[,: \\"}"#, "\n{}\n");
        let expected = r#"[
  {
    "z": 1.50,
    "a": [
      {},
      [],
      null
    ],
    "s": "\\\"{[,: \\"
  },
  {}
]
"#;
        for piece in [1, 3, 100] {
            assert_eq!(document(lines, piece), expected);
        }
        assert_eq!(document("", 1), "[]\n");
    }
}
