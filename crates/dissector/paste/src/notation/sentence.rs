//! Tells the numbers in a sentence from bytes. An offset such as 1525458452426752 is also valid hex.

use std::ops::Range;

use kafkascope_traffic::other_protocols::identify_protocol;

use super::frames::is_chain;
use super::row::{margin, may_be_log_line};
use super::text::{slice, suffix};
use super::{Part, PasteFormat};

/// The digits of the largest 64-bit number.
const MAX_DIGITS: usize = 20;
/// Only this much of a line is searched for the words before a number.
const MAX_BEFORE: usize = 64;
/// After these words, digits may be the bytes of another protocol.
const NAMES_OF_BYTES: [&str; 13] = [
    "bytes", "data", "payload", "frame", "sent", "received", "recv", "got", "answer", "answered", "reply", "replied",
    "response",
];
/// These words can stand between such a name and its bytes.
const LINKING_WORDS: [&str; 5] = ["is", "are", "was", "were", "with"];

/// Whether some of what was read as bytes is more likely a number in a sentence.
pub(super) fn has_number(text: &str, part: &Part) -> bool {
    if is_short_list(text, part) || starts_with_number(text, part) {
        return true;
    }
    // Any line of a long dump may happen to have no letters, but it doesn't look like a single number.
    let is_single_number = |digits: Digits<'_>| !digits.are_pairs() && digits.text.len() <= MAX_DIGITS;
    part.format == PasteFormat::Hex
        && !is_chain(&part.bytes)
        && ranges(text, part).skip(1).filter_map(|range| Digits::after_words(text, range)).any(is_single_number)
}

/// Whether the first hex digits of a part are more likely decimal numbers.
pub(super) fn starts_with_number(text: &str, part: &Part) -> bool {
    let Some(digits) = ranges(text, part).next().and_then(|range| Digits::after_words(text, range)) else {
        return false;
    };
    let may_be_bytes = digits.are_pairs() || NAMES_OF_BYTES.contains(&digits.label.as_str());
    match part.format {
        _ if may_be_bytes && identify_protocol(&part.bytes).is_some() => false,
        PasteFormat::Hex => true,
        // Pairs in brackets are only read as hex in a buffer of Node.js.
        PasteFormat::HexArray => !digits.are_pairs(),
        _ => false,
    }
}

/// Whether a few bytes follow words, as in `unsupported magic (2)`.
fn is_short_list(text: &str, part: &Part) -> bool {
    let is_short = match (part.format, part.bytes.as_slice()) {
        (PasteFormat::DecimalArray | PasteFormat::HexArray, [_]) => true,
        (PasteFormat::Hex | PasteFormat::DecimalArray, bytes @ [1..=u8::MAX, ..]) => {
            bytes.len() < 8 && identify_protocol(bytes).is_none()
        }
        _ => false,
    };
    is_short && may_be_log_line(suffix(text, margin(text)).trim_start_matches('['))
}

/// The places of a part's bytes in the text, without empty lines.
fn ranges(text: &str, part: &Part) -> impl Iterator<Item = Range<usize>> {
    part.source.iter().filter(|range| !slice(text, (*range).clone()).trim().is_empty()).cloned()
}

/// Decimal numbers that follow words on their line.
struct Digits<'t> {
    text: &'t str,
    /// The last word before them that says what they are, in lower case.
    label: String,
}

impl<'t> Digits<'t> {
    /// `None` if the range has a letter or a leading zero, or if the words before it say that it is hex.
    fn after_words(text: &'t str, range: Range<usize>) -> Option<Self> {
        let digits = slice(text, range.clone()).trim();
        if !numbers(digits).all(|number| !number.starts_with('0') && number.bytes().all(|byte| byte.is_ascii_digit())) {
            return None;
        }
        let before = slice(text, text.floor_char_boundary(range.start.saturating_sub(MAX_BEFORE))..range.start);
        let before = before.rsplit('\n').next()?.to_lowercase();
        if before.contains("hex") || before.ends_with("\\x") {
            return None;
        }
        let mut words = before.rsplit(|c: char| !c.is_alphabetic()).filter(|word| word.len() > 1).peekable();
        let last = *words.peek()?;
        let label = words.find(|word| !LINKING_WORDS.contains(word)).unwrap_or(last);
        Some(Self { text: digits, label: label.to_owned() })
    }

    fn are_pairs(&self) -> bool {
        numbers(self.text).all(|number| number.len() == 2)
    }
}

fn numbers(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|number| !number.is_empty())
}
