//! Time zones for display.

use std::fmt::Write;
use std::str::FromStr;

use jiff::civil::Date;
use jiff::tz::{Offset, TimeZone};
use jiff::{SignedDuration, Timestamp};
use kafkascope_base::time::Time;

#[cfg(test)]
mod tests;

/// A time zone: `UTC`, `local`, a fixed offset such as `+02:00`, or a name from the system's IANA database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Zone {
    /// None for UTC.
    zone: Option<TimeZone>,
    name: String,
}

impl Default for Zone {
    fn default() -> Self {
        Self::utc()
    }
}

impl Zone {
    /// Coordinated universal time.
    pub fn utc() -> Self {
        Self { zone: None, name: "UTC".to_owned() }
    }

    /// Returns the name that the zone was parsed from.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Writes a time in the format of RFC 3339: `2026-11-29T10:00:00.123456789Z`,
    /// `2026-11-29T12:00:00.123456789+02:00`. Historical offsets may include seconds.
    pub fn write(&self, out: &mut String, time: Time) {
        let mut buffer = [0; Time::TEXT_LENGTH];
        let Some(offset) = self.zone.as_ref().map(|zone| offset(zone, time)) else {
            out.push_str(time.write_rfc3339(&mut buffer));
            return;
        };
        let local = time.after(i64::from(offset) * Time::SECOND);
        out.push_str(local.write_rfc3339(&mut buffer).trim_end_matches('Z'));
        let size = offset.unsigned_abs();
        let (sign, hours, minutes, seconds) =
            (if offset < 0 { '-' } else { '+' }, size / 3600, size / 60 % 60, size % 60);
        // Writing into a string cannot fail.
        let _ = write!(out, "{sign}{hours:02}:{minutes:02}");
        if seconds > 0 {
            let _ = write!(out, ":{seconds:02}");
        }
    }

    /// Like [`Zone::write`], without the fraction: `2026-11-29T10:00:00Z`.
    pub fn to_second(&self, time: Time) -> String {
        let mut whole = String::new();
        self.write(&mut whole, time);
        [whole.get(..19), whole.get(29..)].into_iter().flatten().collect()
    }

    /// Writes the time of day in microseconds: `10:00:00.123456`.
    pub fn write_time_of_day(&self, out: &mut String, time: Time) {
        let mut whole = String::new();
        self.write(&mut whole, time);
        out.push_str(whole.get(11..26).unwrap_or_default());
    }

    /// The local time of day, in nanoseconds since midnight.
    pub(crate) fn time_of_day(&self, time: Time) -> i64 {
        time.after(self.offset_at(time)).nanoseconds().rem_euclid(86_400 * Time::SECOND)
    }

    /// How many nanoseconds local clocks are ahead of UTC.
    pub(crate) fn offset_at(&self, time: Time) -> i64 {
        i64::from(self.zone.as_ref().map_or(0, |zone| offset(zone, time))) * Time::SECOND
    }

    /// When local clocks show `since_midnight` nanoseconds after the midnight before `day`.
    pub(crate) fn on_day(&self, day: Time, since_midnight: i64) -> Time {
        let mut text = String::new();
        self.write(&mut text, day);
        self.parse(text.get(..10).unwrap_or_default(), since_midnight, "").map_or(day, Time::from_nanoseconds)
    }

    /// Converts a date, the nanoseconds since its midnight and an optional offset to nanoseconds since 1970.
    pub fn parse(&self, date: &str, since_midnight: i64, utc_offset: &str) -> Option<i64> {
        let fixed_zone = match utc_offset {
            "" => self.zone.clone().unwrap_or(TimeZone::UTC),
            "Z" | "z" => TimeZone::UTC,
            _ => fixed(utc_offset)?,
        };
        let midnight = date.parse::<Date>().ok()?.to_datetime(jiff::civil::Time::midnight());
        let local = midnight.checked_add(SignedDuration::from_nanos(since_midnight)).ok()?;
        let time = fixed_zone.to_timestamp(local).ok()?;
        i64::try_from(time.as_nanosecond()).ok()
    }
}

/// Returns the offset from UTC in seconds at a point in time.
fn offset(zone: &TimeZone, time: Time) -> i32 {
    let at = Timestamp::from_nanosecond(time.nanoseconds().into());
    at.map_or(0, |at| zone.to_offset(at).seconds())
}

impl FromStr for Zone {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let zone = match name {
            _ if name.eq_ignore_ascii_case("utc") || name == "Z" => return Ok(Self::utc()),
            "local" => {
                TimeZone::try_system().map_err(|error| format!("cannot determine the system time zone: {error}"))?
            }
            _ if name.starts_with(['+', '-']) => {
                fixed(name).ok_or("invalid offset; expected a format like +02:00 or -0530")?
            }
            _ => TimeZone::get(name)
                .map_err(|_| "unknown time zone; expected a name such as Europe/Berlin, or +02:00")?,
        };
        Ok(Self { zone: Some(zone), name: name.to_owned() })
    }
}

fn fixed(text: &str) -> Option<TimeZone> {
    Offset::from_seconds(offset_seconds(text)?).ok().map(TimeZone::fixed)
}

/// Parses an offset: `+02:00`, `+0200` or `+02`, up to 23:59.
pub(crate) fn offset_seconds(text: &str) -> Option<i32> {
    let (sign, digits) = text.split_at_checked(1)?;
    let digits = digits.replacen(':', "", usize::from(digits.as_bytes().get(2) == Some(&b':')));
    if !matches!(digits.len(), 2 | 4) || !digits.bytes().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    let (hours, minutes) = digits.split_at_checked(2)?;
    let hours: i32 = hours.parse().ok()?;
    let minutes: i32 = if minutes.is_empty() { 0 } else { minutes.parse().ok()? };
    if hours > 23 || minutes > 59 {
        return None;
    }
    let seconds = (hours * 60 + minutes) * 60;
    Some(if sign == "-" { -seconds } else { seconds })
}
