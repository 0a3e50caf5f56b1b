//! Parser for base64: standard or URL-safe (RFC 4648, sections 4 and 5), with or without padding or line breaks.

use std::ops::Range;

use base64::{
    DecodeError, Engine,
    alphabet::{STANDARD, URL_SAFE},
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};

use super::{
    Part, PasteError, PasteFormat,
    text::{is_space, slice, unexpected},
};

const WHAT: &str = "base64";
const CONFIG: GeneralPurposeConfig =
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent);

fn is_ignored(c: char) -> bool {
    is_space(c) || matches!(c, '"' | '\'' | '`')
}

/// Whether text is base64 rather than hex with a typo. Hex rarely mixes upper and lower case and has no padding.
pub(super) fn looks_like(text: &str, range: Range<usize>) -> bool {
    let part = slice(text, range);
    let is_not_hex = |b: u8| !b.is_ascii_hexdigit() && (b.is_ascii_alphanumeric() || matches!(b, b'+' | b'/' | b'='));
    if !part.bytes().any(is_not_hex) {
        return false;
    }
    let mut seen = [false; 4];
    let (mut valid, mut invalid) = (0_usize, 0_usize);
    for line in part.lines() {
        let line = line.trim_matches(is_ignored);
        if line.contains(is_space) {
            return false;
        }
        // The `x` in a hex prefix isn't a sign of base64.
        let bare = line.strip_prefix("0x").or_else(|| line.strip_prefix("0X")).unwrap_or_default();
        let is_hex = !bare.is_empty() && bare.bytes().all(|byte| byte.is_ascii_hexdigit());
        for c in if is_hex { bare } else { line }.chars() {
            let class = match c {
                'A'..='Z' => Some(0),
                'a'..='z' => Some(1),
                '+' | '/' | '=' => Some(2),
                _ => None,
            };
            if let Some(flag) = class.and_then(|class| seen.get_mut(class)) {
                *flag = true;
            }
            let is_known = c.is_ascii_alphanumeric() || matches!(c, '+' | '/' | '-' | '_' | '=');
            seen[3] |= is_known && !c.is_ascii_hexdigit() && !matches!(c, '-' | '_');
            *if is_known { &mut valid } else { &mut invalid } += 1;
        }
    }
    let [upper, lower, marks, not_hex] = seen;
    // Hex may also contain `//` (comments) and `+` (between strings).
    let padded = marks && part.trim_end_matches(is_ignored).ends_with('=');
    not_hex && ((upper && lower) || padded) && invalid * 16 <= valid
}

/// Whether a line is as long as encoders make those that are continued.
pub(super) fn is_full_line(line: &str) -> bool {
    let is_digit = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/');
    let is_hex = || !line.starts_with("AA") && line.bytes().all(|byte| byte.is_ascii_hexdigit());
    matches!(line.len(), 60 | 64 | 76) && line.bytes().all(is_digit) && !is_hex()
}

/// Decodes a message that follows other text. Its first bytes are zeros, which are `AA` in base64.
pub(super) fn after_words(text: &str) -> Option<Part> {
    let is_start = |at: &usize| slice(text, 0..*at).ends_with(|c| is_space(c) || matches!(c, '=' | ':'));
    let range = text.match_indices("AA").map(|(at, _)| at).find(is_start)?..text.len();
    looks_like(text, range.clone()).then(|| parse(text, range).ok())?
}

/// Decodes base64 that is too short to have both cases, such as `AQAA`. Hex with a typo mostly starts with a digit.
pub(super) fn parse_upper_case(text: &str, range: Range<usize>) -> Option<Part> {
    let word = slice(text, range.clone()).trim();
    let starts_right = word.starts_with(|c: char| c.is_ascii_uppercase() || c == '/');
    if !starts_right || !word.len().is_multiple_of(4) || word.contains(is_space) {
        return None;
    }
    parse(text, range).ok()
}

/// Decodes the start of base64, which may end anywhere.
pub(super) fn parse_start(text: &str, range: Range<usize>) -> Result<Part, PasteError> {
    const GROUP: usize = 4;
    let digits = || slice(text, range.clone()).char_indices().filter(|(_, c)| !is_ignored(*c));
    let incomplete = digits().nth(digits().count() / GROUP * GROUP);
    let end = incomplete.map_or(range.end, |(at, _)| range.start + at);
    Ok(Part { missing: None, ..parse(text, range.start..end)? })
}

/// Decodes a part of the text.
pub(super) fn parse(text: &str, range: Range<usize>) -> Result<Part, PasteError> {
    let start = range.start;
    let part = slice(text, range);
    let kept = || part.char_indices().filter(|(_, c)| !is_ignored(*c));
    let digits: String = kept().map(|(_, c)| c).collect();
    let alphabet = if digits.contains(['-', '_']) { &URL_SAFE } else { &STANDARD };
    let bytes = GeneralPurpose::new(alphabet, CONFIG).decode(&digits).map_err(|error| {
        let (at, expected) = match error {
            DecodeError::InvalidByte(at, _) => (at, "a base64 digit"),
            DecodeError::InvalidLastSymbol { offset: at, .. } => {
                (at, "a final digit without extra bits (is the end missing?)")
            }
            DecodeError::InvalidLength(_) => (digits.len(), "at least one more base64 digit (is the end missing?)"),
            DecodeError::InvalidPadding => {
                (digits.find('=').unwrap_or(digits.len()), "padding that matches the length")
            }
        };
        // `at` counts bytes, but invalid characters may have several.
        let before = digits.get(..at).map_or(0, |before| before.chars().count());
        unexpected(text, WHAT, kept().nth(before).map_or(text.len(), |(place, _)| start + place), expected)
    })?;
    Ok(Part::new(bytes, PasteFormat::Base64, start..start + part.len()))
}
