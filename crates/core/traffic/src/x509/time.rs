//! The times of a certificate's validity.

use crate::x509::der::Der;

const UTC_TIME: u8 = 23;
const GENERALIZED_TIME: u8 = 24;

/// Reads a `UTCTime` or `GeneralizedTime`, and returns seconds since 1970.
///
/// Beyond what RFC 5280 allows, the seconds may be missing, the first may have an offset, and the second milliseconds.
pub(super) fn read(input: &mut Der<'_>) -> Option<i64> {
    if let Some(time) = input.value_of(UTC_TIME) {
        return utc_time(Digits(time.content));
    }
    generalized_time(Digits(input.value_of(GENERALIZED_TIME)?.content))
}

/// The rest of a time's text.
struct Digits<'a>(&'a [u8]);

impl Digits<'_> {
    /// The next two digits, as a number below `limit`.
    fn below(&mut self, limit: i64) -> Option<i64> {
        let [tens @ b'0'..=b'9', ones @ b'0'..=b'9', rest @ ..] = self.0 else { return None };
        self.0 = rest;
        let number = i64::from((tens - b'0') * 10 + (ones - b'0'));
        (number < limit).then_some(number)
    }
}

fn utc_time(mut text: Digits<'_>) -> Option<i64> {
    let year = text.below(100)?;
    let century = if year < 50 { 2000 } else { 1900 };
    let local = after_year(century + year, &mut text)?;
    let (sign, mut offset) = match text.0 {
        b"Z" => return Some(local),
        [b'+', offset @ ..] if offset.len() == 4 => (1, Digits(offset)),
        [b'-', offset @ ..] if offset.len() == 4 => (-1, Digits(offset)),
        _ => return None,
    };
    let minutes = offset.below(26)? * 60 + offset.below(60)?;
    Some(local - sign * minutes * 60)
}

fn generalized_time(mut text: Digits<'_>) -> Option<i64> {
    let year = text.below(100)? * 100 + text.below(100)?;
    let time = after_year(year, &mut text)?;
    match text.0 {
        b"Z" => Some(time),
        [b'.', fraction @ .., b'Z'] if fraction.len() <= 3 && fraction.iter().all(u8::is_ascii_digit) => Some(time),
        _ => None,
    }
}

/// Reads from the month up to the seconds.
fn after_year(year: i64, text: &mut Digits<'_>) -> Option<i64> {
    let month = text.below(13)?;
    let day = text.below(32)?;
    let hour = text.below(24)?;
    let minute = text.below(60)?;
    let second = if text.0 == b"Z" { 0 } else { text.below(60)? };
    Some(((days_since_1970(year, month, day)? * 24 + hour) * 60 + minute) * 60 + second)
}

/// `None` if there is no such day.
fn days_since_1970(year: i64, month: i64, day: i64) -> Option<i64> {
    let leap_years_up_to = |year: i64| year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400);
    let leap_day = leap_years_up_to(year) - leap_years_up_to(year - 1);
    let months = [31, 28 + leap_day, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
    let (length, earlier_months) = months.get(..usize::try_from(month).ok()?)?.split_last()?;
    if !(1..=*length).contains(&day) {
        return None;
    }
    let earlier_years = 365 * (year - 1970) + leap_years_up_to(year - 1) - leap_years_up_to(1969);
    Some(earlier_years + earlier_months.iter().sum::<i64>() + day - 1)
}
