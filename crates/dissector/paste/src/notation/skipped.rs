//! Finds what looks like bytes in the text that no parser has read.
//!
//! Every parser reports the ranges of text that its result stands for, including offsets and ASCII columns. The rest is
//! examined here, so no parser has to know what it may have missed.

use std::fmt;
use std::ops::{Range, RangeInclusive};

use super::row::{margin, timestamps_len};
use super::text::{is_space, lines, slice, suffix};

/// Ranges of the text that were read.
pub(super) type Source = Vec<Range<usize>>;

/// Further ranges of lines are only counted.
const MAX_LISTED: usize = 5;
/// Comments often repeat the value of a field, so only this many bytes in one are data.
const MIN_IN_COMMENT: usize = 12;

/// The lines of a text that seem to have bytes which weren't read. It has none of their text, which may be secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Skipped {
    lines: Vec<RangeInclusive<usize>>,
}

impl Skipped {
    /// Examines the text outside of the source. `None` if it has no bytes.
    pub(super) fn find(text: &str, source: Source) -> Option<Self> {
        let mut lines: Vec<RangeInclusive<usize>> = Vec::new();
        let mut number = 1;
        let mut counted = 0;
        for at in unread_data(text, source) {
            number += slice(text, counted..at).matches('\n').count();
            counted = at;
            match lines.last_mut() {
                Some(last) if last.end() + 1 >= number => *last = *last.start()..=number,
                _ => lines.push(number..=number),
            }
        }
        (!lines.is_empty()).then_some(Self { lines })
    }
}

impl fmt::Display for Skipped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_one = matches!(self.lines.as_slice(), [only] if only.start() == only.end());
        write!(f, "skipped what looks like more bytes in {}", if is_one { "line" } else { "lines" })?;
        for (index, range) in self.lines.iter().take(MAX_LISTED).enumerate() {
            write!(f, "{} {}", if index == 0 { "" } else { "," }, range.start())?;
            if range.end() > range.start() {
                write!(f, " to {}", range.end())?;
            }
        }
        match self.lines.iter().skip(MAX_LISTED).cloned().flatten().count() {
            0 => Ok(()),
            others => write!(f, " and {others} more"),
        }
    }
}

/// The starts of the unread lines, or parts of lines, that look like bytes, in order.
pub(super) fn unread_data(text: &str, mut source: Source) -> Vec<usize> {
    source.sort_by_key(|range| range.start);
    source.push(text.len()..text.len());
    let mut found = Vec::new();
    let mut read_to = 0;
    for range in source {
        for line in lines(text, read_to..range.start) {
            let before = slice(text, 0..line.start).chars().next_back();
            let after = suffix(text, line.start + line.text.len()).chars().next();
            let is_whole_line = [before, after].into_iter().flatten().all(|c| c == '\n');
            if has_data(line.text, is_whole_line) {
                found.push(line.start);
            }
        }
        read_to = read_to.max(range.end);
    }
    found
}

fn has_data(line: &str, is_whole_line: bool) -> bool {
    let line = suffix(line, margin(line));
    let line = suffix(line, timestamps_len(line));
    let starts_comment = |at: &usize| {
        ["#", "//", "/*", "-- ", "% "].iter().any(|mark| suffix(line, *at).starts_with(mark))
            && slice(line, 0..*at).chars().next_back().is_none_or(is_space)
    };
    let marks = line.match_indices(['#', '/', '-', '%']);
    let comment = marks.map(|(at, _)| at).find(starts_comment).unwrap_or(line.len());
    let code = slice(line, 0..comment);
    is_whole_line && is_only_data(code)
        || has_bytes_literal(code)
        || estimate_bytes(code) > 0
        || estimate_bytes(suffix(line, comment)) >= MIN_IN_COMMENT
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_separator = |c: char| is_space(c) || !c.is_ascii_alphanumeric() && ",;=|\"'`()[]{}<>".contains(c);
    text.split(is_separator).map(|word| word.trim_end_matches(['.', '…'])).filter(|word| !matches!(*word, "" | "+"))
}

/// Whether a line has nothing but numbers or base64. Unlike in a sentence, they needn't look like a message.
fn is_only_data(line: &str) -> bool {
    const MIN_BASE64: usize = 40;
    let all: Vec<_> = words(line).collect();
    match all.as_slice() {
        [] => false,
        [word] if word.len() >= MIN_BASE64 && is_base64(word) => word.matches('/').count() * 16 < word.len(),
        [word] => hex_digits(word).is_some_and(|digits| digits.len().is_multiple_of(2)),
        _ => all.iter().all(|word| is_number(word)) && !is_counting(&all),
    }
}

/// Whether the text has a literal that is a piece of bytes: `b'orders'`, `<<"orders">>` or `+ "orders"`.
fn has_bytes_literal(text: &str) -> bool {
    if ["+ \"", "+ '", "<> \"", ">>, \"", "struct.pack("]
        .iter()
        .any(|start| text.split(start).skip(1).any(|rest| !rest.is_empty()))
    {
        return true;
    }
    // In a log's sentence or after a name, such a literal is the value of a field.
    let is_operand = |at: usize| slice(text, 0..at).trim_end().chars().next_back().is_none_or(|c| "+,[".contains(c));
    ["b'", "b\"", "<<\""].iter().flat_map(|start| text.match_indices(start)).any(|(at, start)| {
        let is_empty = suffix(text, at + start.len()).chars().next().is_none_or(|c| matches!(c, '"' | '\''));
        !is_empty && (is_operand(at) || slice(text, 0..at).ends_with("+= "))
    })
}

/// Roughly how many bytes a text has in any notation, apart from the numbers and ids that logs are full of.
fn estimate_bytes(text: &str) -> usize {
    let escapes = text.split('\\').skip(1).filter(|escape| match escape.as_bytes() {
        [b'x', b'1', b'b', b'[', ..] | [b'u', b'0', b'0', b'1', b'b', b'[', ..] | [b'0', b'3', b'3', b'[', ..] => false,
        [b'x', high, low, ..] => high.is_ascii_hexdigit() && low.is_ascii_hexdigit(),
        [b'0', ..] | [b'u', b'0', b'0', b'0' | b'1', ..] | [b'3', b'7', b'7', ..] => true,
        _ => false,
    });
    let mut count = escapes.count();
    // Numbers in different brackets aren't one list, as in `[0] [0]`.
    for list in text.split([']', '}', '|']) {
        let all: Vec<_> = words(list).filter(|word| *word != "byte").collect();
        for run in all.chunk_by(|one, next| is_number(one) && is_number(next)) {
            count += match run {
                [word] => bytes_in_word(word),
                _ => bytes_in_numbers(run),
            };
        }
    }
    count
}

fn bytes_in_numbers(run: &[&str]) -> usize {
    let digits = || run.iter().filter_map(|word| hex_digits(word));
    let length: usize = digits().map(|digits| digits.len().div_ceil(2)).sum();
    let zeros = digits().filter(|digits| *digits == "0").count();
    let is_hex_byte = |digits: &str| {
        digits.starts_with("00") || matches!(digits.len(), 2 | 4) && digits.contains(char::is_alphabetic)
    };
    let is_hex = digits().filter(|digits| is_hex_byte(digits)).count() >= if run.len() < 4 { 2 } else { 1 };
    let is_data = is_hex || run.len() >= 8 || run.len() >= 4 && zeros >= 2;
    if is_data && !is_counting(run) { length } else { run.iter().map(|word| bytes_in_word(word)).sum() }
}

fn bytes_in_word(word: &str) -> usize {
    /// The digits of a pointer, and those of a SHA-256 hash or container id.
    const POINTER: usize = 16;
    const HASH: usize = 64;
    /// The characters of a topic or cluster id.
    const UUID: usize = 22;
    /// More pairs than a MAC address or a date with a time has.
    const MIN_PAIRS: usize = 8;
    let pairs = word.split([':', '-']).filter(|pair| pair.len() == 2 && hex_digits(pair).is_some()).count();
    if pairs >= MIN_PAIRS {
        return pairs;
    }
    let value = word.rsplit(':').next().unwrap_or(word);
    let digits = value.bytes().filter(u8::is_ascii_hexdigit).count();
    // A typo is a likely reason why hex wasn't read.
    if value.len() - digits <= 2 {
        let is_message = digits > POINTER + 1 && value.contains("0000") && value.contains(|c| c != '0');
        return if is_message || digits > HASH { digits / 2 } else { 0 };
    }
    // Ids are random or nearly all zeros, while a frame starts with a few zeros.
    let starts_with_size = value.starts_with("AAA") && !value.starts_with("AAAAAAAA");
    let may_be_id = value.len() == UUID && !starts_with_size;
    let is_message = value.len() >= 12 && !may_be_id && value.contains("AAA") && is_base64(value);
    if is_message { value.len() * 3 / 4 } else { 0 }
}

/// Whether numbers count upwards, as column headings and lists of partitions do.
fn is_counting(run: &[&str]) -> bool {
    let counts_in = |radix| (0..).zip(run).all(|(index, word)| u32::from_str_radix(word, radix) == Ok(index));
    run.len() > 2 && (counts_in(10) || counts_in(16))
}

fn hex_digits(word: &str) -> Option<&str> {
    let digits = word.strip_prefix("0x").unwrap_or(word);
    (!digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(digits)
}

fn is_number(word: &str) -> bool {
    hex_digits(word).is_some() || word.parse::<i8>().is_ok()
}

fn is_base64(word: &str) -> bool {
    word.contains(char::is_uppercase)
        && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/-_".contains(&byte))
}
