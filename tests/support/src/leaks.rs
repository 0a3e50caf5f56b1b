//! Finds parts of secrets in outputs. It is in this crate, which is optimized, because the outputs are long.

use std::collections::HashSet;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;

/// The length of a part of a secret that may not be shown.
pub const LEAK: usize = 8;

pub type Part = [u8; LEAK];

/// The parts of all secrets in a capture.
pub struct Leaks {
    pub parts: HashSet<Part>,
    /// Whether a part starts with these two bytes. Rules out most text without a hash.
    starts: Vec<bool>,
}

impl Leaks {
    pub fn new(parts: HashSet<Part>) -> Self {
        let mut starts = vec![false; 1 << 16];
        for part in &parts {
            starts[Self::start(*part)] = true;
        }
        Self { parts, starts }
    }

    fn start(part: Part) -> usize {
        usize::from(part[0]) << 8 | usize::from(part[1])
    }

    pub fn find(&self, bytes: &[u8]) -> Option<Part> {
        bytes.array_windows().find(|part| self.starts[Self::start(**part)] && self.parts.contains(*part)).copied()
    }

    /// Finds a part that is shown as it is, as hex, or as base64.
    pub fn find_in_any_notation(&self, text: &[u8]) -> Option<Part> {
        self.find(text).or_else(|| self.find_in_hex(text)).or_else(|| self.find_in_base64(text))
    }

    fn find_in_hex(&self, text: &[u8]) -> Option<Part> {
        let digit = |byte: &u8| char::from(*byte).to_digit(16);
        let decode =
            |digits: &[u8]| -> Vec<u8> { digits.as_chunks().0.iter().map(|[high, low]| high << 4 | low).collect() };
        // Hex may be in groups.
        let runs = text.split(|byte| digit(byte).is_none() && *byte != b' ');
        runs.filter(|run| run.len() >= 2 * LEAK).find_map(|run| {
            let digits: Vec<u8> = run.iter().filter_map(digit).map(|digit| digit as u8).collect();
            (0..2).find_map(|skipped| self.find(&decode(digits.get(skipped..)?)))
        })
    }

    fn find_in_base64(&self, text: &[u8]) -> Option<Part> {
        let is_base64 = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/' | b'-' | b'_');
        let standard = |byte: &u8| match byte {
            b'-' => b'+',
            b'_' => b'/',
            _ => *byte,
        };
        text.split(|byte| !is_base64(byte)).filter(|run| run.len() > LEAK).find_map(|run| {
            let run: Vec<u8> = run.iter().map(standard).collect();
            (0..4).find_map(|skipped| {
                let run = run.get(skipped..)?;
                self.find(&BASE64_STANDARD.decode(&run[..run.len() / 4 * 4]).unwrap())
            })
        })
    }
}
