//! A stream of text in UTF-8 or UTF-16, read as bytes of UTF-8.

use std::io::{self, BufReader, Bytes, Cursor, Read};

use kafkascope_base::saved_text::Encoding;

pub(super) struct Text<'r> {
    bytes: Bytes<BufReader<Box<dyn Read + 'r>>>,
    encoding: Encoding,
    /// The remaining bytes of a converted character, last one first.
    pending: Vec<u8>,
    line: usize,
    is_at_line_end: bool,
}

impl<'r> Text<'r> {
    pub(super) fn new(mut reader: impl Read + 'r) -> io::Result<Self> {
        let mut start = Vec::new();
        reader.by_ref().take(Encoding::PREFIX as u64).read_to_end(&mut start)?;
        let encoding = Encoding::detect(&start);
        let whole: Box<dyn Read> = Box::new(Cursor::new(start).chain(reader));
        Ok(Self { bytes: BufReader::new(whole).bytes(), encoding, pending: Vec::new(), line: 1, is_at_line_end: false })
    }

    /// The line of the byte that was read last.
    pub(super) fn line(&self) -> usize {
        self.line
    }

    /// The next byte that isn't white space or a byte order mark, which joined files also have in their middle.
    pub(super) fn next_token(&mut self) -> io::Result<Option<u8>> {
        loop {
            match self.next_byte()? {
                Some(b' ' | b'\t' | b'\r' | b'\n') => {}
                Some(0xef) if self.next_byte()? == Some(0xbb) && self.next_byte()? == Some(0xbf) => {}
                other => return Ok(other),
            }
        }
    }

    pub(super) fn next_byte(&mut self) -> io::Result<Option<u8>> {
        let next = match self.encoding {
            Encoding::Utf8 => self.bytes.next().transpose()?,
            Encoding::Utf16Le | Encoding::Utf16Be => self.next_converted()?,
        };
        if let Some(byte) = next {
            self.line += usize::from(self.is_at_line_end);
            self.is_at_line_end = byte == b'\n';
        }
        Ok(next)
    }

    fn next_converted(&mut self) -> io::Result<Option<u8>> {
        if self.pending.is_empty() {
            let Some(first) = self.next_unit()? else { return Ok(None) };
            let is_surrogate = char::from_u32(first.into()).is_none();
            let second = if is_surrogate { self.next_unit()? } else { None };
            let Some(Ok(character)) = char::decode_utf16([first].into_iter().chain(second)).next() else {
                return Err(invalid_utf16());
            };
            self.pending.extend(character.encode_utf8(&mut [0; 4]).bytes().rev());
        }
        Ok(self.pending.pop())
    }

    fn next_unit(&mut self) -> io::Result<Option<u16>> {
        let Some(first) = self.bytes.next().transpose()? else { return Ok(None) };
        let second = self.bytes.next().ok_or_else(invalid_utf16)??;
        let pair = [first, second];
        Ok(Some(if self.encoding == Encoding::Utf16Be { u16::from_be_bytes(pair) } else { u16::from_le_bytes(pair) }))
    }
}

fn invalid_utf16() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "invalid UTF-16; save the file as UTF-8")
}
