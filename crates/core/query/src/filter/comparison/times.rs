//! Dates and times in keys, values and headers. As for the field `time`, the one in a filter stands for a period.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::ops::Range;

use jiff::civil::Date;
use kafkascope_base::time::Time;

use crate::filter::time::{DAY, time_of_day};
use crate::zone::{Zone, offset_seconds};

/// The numbers that are also compared as years.
const YEARS: Range<i64> = 1900..2100;
const DATE_LENGTH: usize = "2026-09-21".len();

/// A year, a month, a day or a time, as long as its last unit. It is in nanoseconds since 1970, of which an `i64` has too
/// few for a date such as 9999-12-31.
#[derive(Debug, Clone)]
pub struct Period {
    /// For texts without an offset: as the clocks of the filter's time zone show it.
    local: Range<i128>,
    /// For texts with an offset.
    utc: Range<i128>,
}

/// A text in the form of ISO 8601.
struct Written {
    /// As its clock shows it.
    start: i128,
    length: i64,
    /// How far that clock is ahead of UTC, if the text says so.
    offset: Option<i64>,
}

impl Period {
    /// Parses a value in a filter. Without an offset, it is in `zone`.
    pub(in crate::filter) fn parse(text: &str, zone: &Zone) -> Option<Self> {
        // These are the spellings of logs, which `time` takes too.
        let text = text.trim_start_matches('[').trim_end_matches(']').replacen('/', "-", 2);
        let Written { start, length, offset } = Written::year(&text).or_else(|| Written::parse(text.as_bytes()))?;
        let offset_at =
            |utc: i128| i128::from(i64::try_from(utc).map_or(0, |utc| zone.offset_at(Time::from_nanoseconds(utc))));
        let ends = [start, start + i128::from(length)];
        let [local, utc] = match offset {
            Some(offset) => {
                let utc = ends.map(|end| end - i128::from(offset));
                [utc.map(|end| end + offset_at(end)), utc]
            }
            // The offset depends on the time in UTC, which is first estimated.
            None => [ends, ends.map(|end| end - offset_at(end - offset_at(end)))],
        }
        .map(|[start, end]| start..end);
        Some(Self { local, utc })
    }

    /// Whether a value in a filter has only the characters of a date and time, and starts like one.
    pub(in crate::filter) fn is_meant_by(text: &str) -> bool {
        let Some((year, rest)) = text.split_once('-') else { return false };
        let is_in_date = |byte: u8| byte.is_ascii_digit() || b"-+:.TZ ".contains(&byte);
        year.len() == 4 && year.bytes().all(|digit| digit.is_ascii_digit()) && rest.bytes().all(is_in_date)
    }

    /// Extends it to the end of a later one.
    pub(in crate::filter) fn through(&self, last: &Self) -> Option<Self> {
        let (local, utc) = (self.local.start..last.local.end, self.utc.start..last.utc.end);
        (!utc.is_empty()).then_some(Self { local, utc })
    }

    /// Whether a text starts before, in or after the period. `None` unless it is a date.
    pub(super) fn place_of(&self, text: &[u8]) -> Option<Ordering> {
        let Written { start, offset, .. } = Written::parse(text)?;
        let (time, period) = offset.map_or((start, &self.local), |offset| (start - i128::from(offset), &self.utc));
        Some(if period.contains(&time) { Ordering::Equal } else { time.cmp(&period.start) })
    }
}

impl Written {
    fn year(text: &str) -> Option<Self> {
        let year = text.parse().ok().filter(|year: &i16| YEARS.contains(&i64::from(*year)))?;
        let first = Date::new(year, 1, 1).ok()?;
        Some(Self::days(first, first.days_in_year()))
    }

    fn days(first: Date, count: i16) -> Self {
        let start = first.duration_since(jiff::civil::date(1970, 1, 1)).as_nanos();
        Self { start, length: i64::from(count) * DAY, offset: None }
    }

    /// Parses `2026-03`, `2026-03-01`, or that with a time and maybe an offset.
    fn parse(text: &[u8]) -> Option<Self> {
        let [b'0'..=b'9', _, _, _, b'-', ..] = text else { return None };
        let text = str::from_utf8(text).ok()?;
        let Some((date, rest)) = text.split_at_checked(DATE_LENGTH) else {
            let first: Date = format!("{text}-01").parse().ok()?;
            return Some(Self::days(first, first.days_in_month().into()));
        };
        let day = Self::days(date.parse().ok()?, 1);
        if rest.is_empty() {
            return Some(day);
        }
        // Databases print a space between date and time, and Java adds the name of the zone in brackets.
        let clock = rest.strip_prefix(['T', 't', ' '])?.split('[').next()?;
        let (clock, offset) = clock.split_at(clock.find(['Z', 'z', 'U', '+', '-']).unwrap_or(clock.len()));
        let clock = if clock.contains(',') { Cow::Owned(clock.replace(',', ".")) } else { Cow::Borrowed(clock) };
        let (since_midnight, length) = time_of_day(clock.trim_end())?;
        let offset = match offset {
            "" => None,
            "Z" | "z" | "UTC" => Some(0),
            _ => Some(i64::from(offset_seconds(offset)?) * Time::SECOND),
        };
        Some(Self { start: day.start + i128::from(since_midnight), length, offset })
    }
}

/// Whether a number is compared with a text as a year, as in `> 2024`.
pub(super) fn is_year_for(text: &[u8], number: i64) -> bool {
    YEARS.contains(&number) && Written::parse(text).is_some()
}

/// The order of a text and a literal that is no date. It is that of their bytes, which suits times of day.
pub(super) fn order(text: &[u8], literal: &[u8]) -> Ordering {
    without_zeros(text).cmp(without_zeros(literal))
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
