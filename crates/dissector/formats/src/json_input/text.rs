//! A stream of text in UTF-8, or in UTF-16 with a byte order mark, read as bytes of UTF-8.

use std::io::{self, BufReader, Bytes, Cursor, Read};

use encoding_rs::{Decoder, DecoderResult, UTF_8};
use kafkascope_base::saved_text;

pub(super) struct Text<'r> {
    bytes: Bytes<BufReader<Box<dyn Read + 'r>>>,
    /// Only for UTF-16. Other bytes pass unchecked, because the text around the JSON of a log may have any encoding.
    decoder: Option<Decoder>,
    /// The remaining bytes of a converted character, last one first.
    pending: Vec<u8>,
    line: usize,
    is_at_line_end: bool,
}

impl<'r> Text<'r> {
    pub(super) fn new(mut reader: impl Read + 'r) -> io::Result<Self> {
        let mut start = Vec::new();
        reader.by_ref().take(2).read_to_end(&mut start)?;
        // The byte order mark overrides the encoding.
        let decoder = saved_text::is_utf16(&start).then(|| UTF_8.new_decoder());
        let whole: Box<dyn Read> = Box::new(Cursor::new(start).chain(reader));
        Ok(Self { bytes: BufReader::new(whole).bytes(), decoder, pending: Vec::new(), line: 1, is_at_line_end: false })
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
        let next = if self.decoder.is_some() { self.next_converted()? } else { self.bytes.next().transpose()? };
        if let Some(byte) = next {
            self.line += usize::from(self.is_at_line_end);
            self.is_at_line_end = byte == b'\n';
        }
        Ok(next)
    }

    /// Decodes single bytes, so that an error has the line of the wrong one.
    fn next_converted(&mut self) -> io::Result<Option<u8>> {
        while self.pending.is_empty()
            && let Some(decoder) = &mut self.decoder
        {
            let byte = self.bytes.next().transpose()?;
            let mut character = [0; 8];
            let (result, _, length) =
                decoder.decode_to_utf8_without_replacement(byte.as_slice(), &mut character, byte.is_none());
            if byte.is_none() {
                // A decoder panics if it is used after the end.
                self.decoder = None;
            }
            if result != DecoderResult::InputEmpty {
                return Err(io::Error::new(io::ErrorKind::InvalidData, "invalid UTF-16; save the file as UTF-8"));
            }
            self.pending.extend(character.iter().take(length).rev());
        }
        Ok(self.pending.pop())
    }
}
