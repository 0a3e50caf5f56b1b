//! The order of texts that may be dates and times.

use std::borrow::Cow;
use std::cmp::Ordering;

const DATE_LENGTH: usize = "2026-09-21".len();

/// Whether a text is before or after a literal. Texts that are no times are in the order of their bytes.
pub(super) fn order(text: &[u8], literal: &[u8]) -> Ordering {
    let literal = &*with_separator_of(text, literal);
    let by_time = instant(literal).and_then(|literal| Some(instant(text)?.cmp(&literal)));
    by_time.unwrap_or_else(|| without_zeros(text).cmp(without_zeros(literal)))
}

/// Whether a number stands for the start of a year, as in `> 2024`. It does from 1900 to 2099, if the text is a date.
pub(super) fn is_year_for(text: &[u8], number: i64) -> bool {
    let is_date = || {
        let Some((date, [] | [b'T' | b' ', ..])) = text.split_at_checked(DATE_LENGTH) else { return false };
        date.get(4) == Some(&b'-') && str::from_utf8(date).is_ok_and(|date| date.parse::<jiff::civil::Date>().is_ok())
    };
    (1900..2100).contains(&number) && is_date()
}

/// Databases print a space between date and time.
fn with_separator_of<'l>(text: &[u8], literal: &'l [u8]) -> Cow<'l, [u8]> {
    match (text.get(7..11), literal.split_at_checked(DATE_LENGTH)) {
        (Some([b'-', _, _, b'T']), Some((date, [b' ', time @ ..]))) => [date, b"T", time].concat().into(),
        _ => literal.into(),
    }
}

/// A date and time with an offset or `Z`. The texts of different zones aren't in the order of their times.
fn instant(text: &[u8]) -> Option<jiff::Timestamp> {
    if text.get(DATE_LENGTH) != Some(&b'T') {
        return None;
    }
    str::from_utf8(text).ok()?.parse().ok()
}

/// A time without its `Z`, and without zeros at the end of its fraction. Other texts are unchanged.
fn without_zeros(text: &[u8]) -> &[u8] {
    let time = text.strip_suffix(b"Z").unwrap_or(text);
    let point = time.iter().position(|byte| *byte == b'.').unwrap_or(time.len());
    match time.split_at(point) {
        ([.., b'0'..=b'9', b':', _, _, b':', _, _], fraction) if fraction.iter().skip(1).all(u8::is_ascii_digit) => {
            let significant = fraction.iter().rposition(|digit| *digit > b'0').map_or(0, |last| last + 1);
            time.split_at(point + significant).0
        }
        _ => text,
    }
}
