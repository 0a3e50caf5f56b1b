//! Parser for plain hex, with any common separators and comments.

use std::ops::Range;

use super::{
    Part, PasteError, PasteFormat,
    row::{is_ascii_column, is_log_line, log_prefix, margin, may_be_log_line},
    skipped::Source,
    text::{Line, before_ellipsis, is_space, lines, slice, suffix, unexpected},
};

pub(super) const WHAT: &str = "hex";

/// After this many bytes, a single digit at the end is not a typo, and dots are not those of a sentence.
const MIN_CUT: usize = 12;

/// Converts two hex digits to a byte. Invalid digits count as 0.
pub(super) fn byte(digits: [u8; 2]) -> u8 {
    let [high, low] = digits.map(|digit| char::from(digit).to_digit(16).unwrap_or(0) as u8);
    high << 4 | low
}

/// Parses a part of the text as plain hex.
pub(super) fn parse(text: &str, range: Range<usize>) -> Result<Part, PasteError> {
    let mut hex = Hex { text, bytes: Vec::new(), source: Vec::new(), half: None, in_comment: false, ellipsis: None };
    for line in lines(text, range) {
        // Otherwise, each search for an ASCII column would pass over the space at the end.
        hex.line(Line { text: line.text.trim_end_matches(is_space), ..line })?;
    }
    // Loggers cut long lines anywhere, and some mark that with dots.
    let is_cut = hex.half.is_some() || hex.ellipsis == Some(hex.bytes.len());
    match hex.half {
        _ if is_cut && hex.bytes.len() >= MIN_CUT => {
            Ok(Part { bytes: hex.bytes, format: PasteFormat::Hex, missing: None, source: hex.source })
        }
        Some((_, end)) => Err(unexpected(text, WHAT, end, "a second hex digit")),
        None => Ok(Part { bytes: hex.bytes, format: PasteFormat::Hex, missing: Some(0), source: hex.source }),
    }
}

struct Hex<'a> {
    text: &'a str,
    bytes: Vec<u8>,
    source: Source,
    /// First digit of a byte that continues on the next line, and the end of the digit.
    half: Option<(u8, usize)>,
    /// Inside `/* … */`.
    in_comment: bool,
    /// The number of bytes before the last line end that has an ellipsis.
    ellipsis: Option<usize>,
}

impl Hex<'_> {
    fn line(&mut self, line: Line<'_>) -> Result<(), PasteError> {
        let mut at = 0;
        if !self.in_comment {
            at = margin(line.text);
            let rest = suffix(line.text, at);
            if may_be_log_line(rest) {
                match log_prefix(line.text, at) {
                    Some(start) => at = start,
                    // A heading: `sent 15 bytes:`
                    None if rest.trim_end().ends_with(':') || is_log_line(rest) => return Ok(()),
                    None => {}
                }
            }
        }
        let end = self.data(line, at)?;
        self.source.push(line.start + at..line.start + end);
        Ok(())
    }

    /// Parses a line from `at` on. Returns where a comment starts, or else the length of the line.
    fn data(&mut self, line: Line<'_>, mut at: usize) -> Result<usize, PasteError> {
        let first = self.bytes.len();
        while at < line.text.len() {
            let rest = suffix(line.text, at);
            if self.in_comment {
                let Some(end) = rest.find("*/") else {
                    break;
                };
                self.in_comment = false;
                at += end + 2;
                continue;
            }
            let gap = rest.len() - rest.trim_start_matches(is_space).len();
            if self.at_ascii_column(first, rest, gap) {
                break;
            }
            if gap > 0 {
                at += gap;
            } else if is_ellipsis(rest) && !slice(line.text, 0..at).ends_with('.') {
                self.ellipsis = Some(self.bytes.len());
                break;
            } else if rest.starts_with("/*") {
                self.in_comment = true;
                at += 2;
            } else if is_comment(rest, slice(line.text, 0..at)) {
                return Ok(at);
            } else if let Some(separator) = rest.chars().next().filter(|c| is_separator(*c)) {
                at += separator.len_utf8();
            } else {
                at += self.digits(line, at)?;
            }
        }
        Ok(line.text.len())
    }

    /// Whether the ASCII column for the bytes of this line starts here.
    fn at_ascii_column(&self, first: usize, rest: &str, gap: usize) -> bool {
        let bytes = self.bytes.get(first..).unwrap_or_default();
        (gap >= 2 || rest.starts_with('|')) && bytes.len() > 1 && is_ascii_column(bytes, rest)
    }

    /// Parses a sequence of digits. Returns its length, including `0x`.
    fn digits(&mut self, line: Line<'_>, at: usize) -> Result<usize, PasteError> {
        let rest = suffix(line.text, at);
        let bare = rest.strip_prefix("0x").or_else(|| rest.strip_prefix("0X")).unwrap_or(rest);
        let prefix = rest.len() - bare.len();
        let length = bare.bytes().take_while(u8::is_ascii_hexdigit).count();
        let mut digits = slice(bare, 0..length).as_bytes();
        let end = line.start + at + prefix + length;
        if length == 0 {
            return Err(unexpected(self.text, WHAT, end, "a hex digit"));
        }
        if let (Some((high, _)), Some((low, others))) = (self.half.take(), digits.split_first()) {
            self.bytes.push(byte([high, *low]));
            digits = others;
        }
        let (pairs, odd) = digits.as_chunks::<2>();
        self.bytes.extend(pairs.iter().map(|digits| byte(*digits)));
        if let [digit] = odd {
            let is_blank = |text: &str| text.chars().all(is_space);
            let fills_line = || is_blank(suffix(bare, length)) && margin(line.text) >= at;
            let is_last = || is_blank(suffix(self.text, end)) || is_ellipsis(suffix(self.text, end));
            match prefix {
                2 if length == 1 => self.bytes.push(byte([b'0', *digit])),
                0 if length > 2 && fills_line() || is_last() && self.bytes.len() >= MIN_CUT => {
                    self.half = Some((*digit, end));
                }
                _ => return Err(unexpected(self.text, WHAT, end, "a second hex digit")),
            }
        }
        Ok(prefix + length)
    }
}

fn is_ellipsis(text: &str) -> bool {
    text.starts_with(['.', '…']) && before_ellipsis(text) == Some("")
}

fn is_separator(c: char) -> bool {
    // Quotes, + and \ join the lines of a wrapped string.
    is_space(c) || matches!(c, ',' | ':' | '-' | '.' | '_' | '|' | ';' | '"' | '\'' | '`' | '+' | '\\')
}

/// Whether a comment starts here. A single dash or semicolon can also be a separator.
fn is_comment(rest: &str, before: &str) -> bool {
    let is_word_start = before.is_empty() || before.ends_with(is_space);
    let is_annotation = rest.starts_with("= ") && !before.trim().is_empty();
    // The name of the logger: `00 00 00 0f (kafka.server)`
    let name = rest.strip_prefix('(').and_then(|rest| rest.split(')').next()).unwrap_or_default();
    let is_logger = name.bytes().any(|byte| byte.is_ascii_alphabetic() && !byte.is_ascii_hexdigit());
    if is_logger && is_word_start && !before.trim().is_empty() {
        return true;
    }
    if rest.starts_with('#') || rest.starts_with("//") || (is_word_start && (rest.starts_with("--") || is_annotation)) {
        return true;
    }
    let Some(after) = rest.strip_prefix(';') else {
        return false;
    };
    let word = after.trim_start_matches(is_space);
    let next = word.split(|c: char| is_space(c) || c == ';').next().unwrap_or_default();
    let is_byte = next.len() == 2 && next.bytes().all(|b| b.is_ascii_hexdigit());
    let tail = suffix(word, next.len()).trim_start_matches(is_space);
    let joined = word.len() == after.len() && after.starts_with(|c: char| c.is_ascii_hexdigit());
    !(joined || word.is_empty() || is_byte && (tail.is_empty() || tail.starts_with(';')))
}
