//! Reads bytes that are too few to be told from words and numbers, for a user who has said what they are.

use super::row::{margin, may_be_log_line, timestamps_len};
use super::skipped::Skipped;
use super::text::{decode, is_space, suffix};
use super::{Part, PasteFormat, PastedBytes, base64, escapes, parse_nonempty, pieces};

/// Longer text has enough bytes for [`read_log`](super::read_log) to find them.
const MAX_LENGTH: usize = 4096;

/// Parses a text that is known to have bytes, such as `body = [1, 0, 0]`. `None` unless all of them can be read.
pub fn read_short(input: &[u8]) -> Option<PastedBytes> {
    if input.len() > MAX_LENGTH {
        return None;
    }
    let text = decode(input)?;
    let start = label_length(&text);
    let part = pieces::parse_short(&text)
        .or_else(|| Some(value(suffix(&text, start))?.moved_to(start)))
        .or_else(|| value(&text))?;
    Skipped::find(&text, part.source.clone()).is_none().then(|| part.into_pasted())
}

/// The length of the time and the words that a text starts with. Its last word is never one of them.
fn label_length(text: &str) -> usize {
    let is_separator = |c: char| is_space(c) || matches!(c, ':' | '=');
    let mut rest = suffix(text, margin(text));
    rest = suffix(rest, timestamps_len(rest));
    while let Some((word, after)) = rest.split_once(is_separator) {
        let after = after.trim_start_matches(is_separator);
        if after.is_empty() || !word.starts_with(char::is_alphabetic) || !may_be_log_line(word) {
            break;
        }
        rest = after;
    }
    text.len() - rest.len()
}

fn value(text: &str) -> Option<Part> {
    if let [digit @ b'0'..=b'9'] = text.trim().as_bytes() {
        return Some(Part::new(vec![digit - b'0'], PasteFormat::DecimalArray, 0..text.len()));
    }
    let Ok(part) = parse_nonempty(text) else {
        let range = escapes::find(text).filter(|string| string.quoted).map_or(0..text.len(), |string| string.range);
        return base64::parse_upper_case(text, range);
    };
    if part.bytes.len() == 1 && matches!(part.format, PasteFormat::DecimalArray | PasteFormat::HexArray) {
        return single_element(text);
    }
    Some(part)
}

/// Reads an array of one byte, and not the length before it, as in `buffer[1] = {0}` or `new byte[4]`.
fn single_element(text: &str) -> Option<Part> {
    let (before, array) = text.split_at(text.rfind(['[', '{', '<'])?);
    if array.starts_with('[') && before.ends_with(char::is_alphanumeric) {
        return None;
    }
    Some(parse_nonempty(array).ok()?.moved_to(before.len()))
}
