//! Recognizes the files that no command can make again: captures and key logs.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use kafkascope_base::saved_text;
use kafkascope_traffic::capture::{CaptureError, CaptureReader, unpacked};

/// Bytes that are looked at, after decompression.
const START: u64 = 64 << 10;
/// Bytes that are read for them. A block of lz4 has up to 4 MiB.
const PACKED: u64 = 16 << 20;

/// What a file has, whatever its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Content {
    /// Also a damaged one, or one in a format that only other programs read.
    Capture,
    KeyLog,
    /// It can't be read or unpacked.
    Unknown,
    Other,
}

impl Content {
    /// Only regular files are opened: a pipe would wait, and lose what is read.
    pub fn of(path: &Path) -> Self {
        if !path.is_file() {
            return Self::Other;
        }
        let mut start = Vec::new();
        let outcome = read_start(path, &mut start);
        if is_capture(&start) {
            Self::Capture
        } else if saved_text::decode_lossy(&start).lines().any(is_of_key_log) {
            Self::KeyLog
        } else if outcome.is_err() || is_archive(&start) {
            Self::Unknown
        } else {
            Self::Other
        }
    }
}

fn read_start(path: &Path, start: &mut Vec<u8>) -> io::Result<usize> {
    let (reader, _) = unpacked(Box::new(File::open(path)?.take(PACKED)))?;
    reader.take(START).read_to_end(start)
}

fn is_capture(start: &[u8]) -> bool {
    use CaptureError::{Empty, NotACapture, UnknownFormat};
    // Text can start like one of the rarer formats.
    start.contains(&0) && !matches!(CaptureReader::new(start), Err(Empty | NotACapture(_) | UnknownFormat))
}

/// bzip2, xz, zip, 7z or tar.
fn is_archive(start: &[u8]) -> bool {
    const MARKS: [(usize, &[u8]); 5] =
        [(4, b"1AY&SY"), (0, b"\xfd7zXZ"), (0, b"PK\x03\x04"), (0, b"7z\xbc\xaf"), (256, b"\0ustar")];
    MARKS.iter().any(|(at, mark)| start.get(*at..).is_some_and(|rest| rest.starts_with(mark)))
}

/// Any label counts, also one that only other programs use. A log may have nothing but its heading so far.
fn is_of_key_log(line: &str) -> bool {
    let is_hex = |word: &str| word.len() >= 16 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    let is_label = |word: &str| word == "RSA" || ["CLIENT_RANDOM", "_SECRET"].iter().any(|part| word.contains(part));
    let words: Vec<&str> = line.split_whitespace().take(3).collect();
    matches!(*words, [label, session, secret] if is_label(label) && is_hex(session) && is_hex(secret))
        || ["# SSL/TLS secrets", "# TLS secrets", "RSA Session-ID:"].iter().any(|start| line.starts_with(start))
}
