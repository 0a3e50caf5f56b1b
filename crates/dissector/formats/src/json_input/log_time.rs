//! The times in lines of a log, in the usual layouts of log4j and logback.

use std::sync::LazyLock;

use jiff::civil::{Date, Time};
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp};
use regex::{Captures, Regex};

use crate::encoded_capture::START;

/// The notations of dates, for `strptime`. Others are ambiguous, such as `01/02/26`.
const DATES: [&str; 5] = ["%Y-%m-%d", "%Y/%m/%d", "%Y%m%d", "%d %b %Y", "%d-%b-%Y"];

/// A date followed by a time. Only with a date can the time do without colons.
const DATE: &str = r"(?<date>\b(?:[0-9]{4}[-/][0-9]{2}[-/][0-9]{2}|[0-9]{8}|[0-9]{2}[ -][A-Za-z]{3}[ -][0-9]{4}))[T _]";
const FRACTION_AND_ZONE: &str =
    r"(?:[.,](?<fraction>[0-9]{1,9}))?(?: ?(?<zone>Z\b|UTC\b|GMT\b|[+-][0-9]{2}(?::?[0-9]{2})?\b))?";

static WITH_DATE: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(&format!("{DATE}(?<time>[0-9]{{2}}:?[0-9]{{2}}:?[0-9]{{2}}){FRACTION_AND_ZONE}")).ok());
static WITHOUT_DATE: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let time = r"(?:^|[ \[|])(?<time>[0-9]{2}:[0-9]{2}:[0-9]{2})";
    Regex::new(&format!("{time}{FRACTION_AND_ZONE}")).ok()
});

const DAY: SignedDuration = SignedDuration::from_hours(24);

/// The time in a line, as far as it is stated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LogTime {
    date: Option<Date>,
    time: Time,
    zone: Option<Offset>,
    has_fraction: bool,
}

/// Gives each entry of a log a time.
#[derive(Debug, Default)]
pub(super) struct LogClock {
    /// The time of the previous entry.
    latest: Option<Timestamp>,
    has_stated_time: bool,
}

impl LogTime {
    /// Finds the last time in a text. Tools that collect logs put theirs before that of the broker.
    pub(super) fn find(text: &str) -> Option<Self> {
        let last =
            |pattern: &Option<Regex>| pattern.as_ref()?.captures_iter(text).filter_map(|parts| Self::of(&parts)).last();
        last(&WITH_DATE).or_else(|| last(&WITHOUT_DATE))
    }

    pub(super) fn exact(time: Timestamp) -> Self {
        let civil = Offset::UTC.to_datetime(time);
        Self { date: Some(civil.date()), time: civil.time(), zone: Some(Offset::UTC), has_fraction: true }
    }

    /// Whether nothing has to be assumed about it.
    pub(super) fn is_complete(&self) -> bool {
        self.date.is_some() && self.zone.is_some() && self.has_fraction
    }

    pub(super) fn has_date(&self) -> bool {
        self.date.is_some()
    }

    fn of(parts: &Captures<'_>) -> Option<Self> {
        let part = |name| parts.name(name).map(|part| part.as_str());
        let date = match part("date") {
            Some(date) => Some(DATES.iter().find_map(|notation| Date::strptime(notation, date).ok())?),
            None => None,
        };
        let zone = match part("zone") {
            Some(zone) => Some(offset(zone)?),
            None => None,
        };
        let fraction = part("fraction");
        let time = format!("T{}.{}", part("time")?, fraction.unwrap_or("0")).parse().ok()?;
        Some(Self { date, time, zone, has_fraction: fraction.is_some() })
    }
}

/// Reads `+01`, `+0100` or `+01:00`. The names of zones that the pattern accepts all mean UTC.
fn offset(zone: &str) -> Option<Offset> {
    let Some(digits) = zone.strip_prefix(['+', '-']) else { return Some(Offset::UTC) };
    let (hours, minutes) = digits.split_at_checked(2)?;
    let minutes = if minutes.is_empty() { 0 } else { minutes.trim_start_matches(':').parse().ok()? };
    let seconds = (hours.parse::<i32>().ok()? * 60 + minutes) * 60;
    Offset::from_seconds(if zone.starts_with('-') { -seconds } else { seconds }).ok()
}

impl LogClock {
    /// When the next entry, which took this long, was completed. Whatever is assumed gets a warning.
    pub(super) fn next(
        &mut self,
        stated: Option<LogTime>,
        duration: SignedDuration,
        warnings: &mut Vec<&'static str>,
    ) -> Timestamp {
        let previous = self.latest.or(Timestamp::from_nanosecond(START.nanoseconds().into()).ok()).unwrap_or_default();
        let time = if let Some(time) =
            stated.and_then(|stated| complete(stated, previous, self.latest.is_some(), warnings))
        {
            self.has_stated_time = true;
            time
        } else if self.has_stated_time {
            warnings.push("found no time; giving such lines that of the line before them");
            previous
        } else {
            warnings.push("found no time; making up times from 2000-01-01 on, of which only the latencies are real");
            previous.checked_add(duration.saturating_add(SignedDuration::from_millis(1))).unwrap_or(previous)
        };
        self.latest = Some(time);
        time
    }
}

/// Fills in what a time lacks. Its date is that of `previous`, or the next one if it follows a line from before midnight.
fn complete(
    stated: LogTime,
    previous: Timestamp,
    follows_line: bool,
    warnings: &mut Vec<&'static str>,
) -> Option<Timestamp> {
    if stated.zone.is_none() {
        warnings.push("reading times without a time zone as UTC");
    }
    if !stated.has_fraction {
        warnings.push("the times have only whole seconds, so the order and intervals of requests are rough");
    }
    let zone = stated.zone.unwrap_or(Offset::UTC);
    if let Some(date) = stated.date {
        return zone.to_timestamp(date.to_datetime(stated.time)).ok();
    }
    warnings.push("found no date; using that of the line before, or else 2000-01-01");
    let time = zone.to_timestamp(zone.to_datetime(previous).date().to_datetime(stated.time)).ok()?;
    let has_passed_midnight = follows_line && previous.duration_since(time) > DAY / 2;
    if has_passed_midnight { time.checked_add(DAY).ok() } else { Some(time) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn times(lines: &[&str]) -> Vec<String> {
        let mut clock = LogClock::default();
        let mut next = |line| clock.next(LogTime::find(line), SignedDuration::from_millis(250), &mut Vec::new());
        lines.iter().map(|line| next(line).to_string()).collect()
    }

    #[test]
    fn reads_the_usual_layouts() {
        for line in [
            "[2026-01-31 12:00:01,500] DEBUG ",
            "2026-01-31 12:00:01,500 DEBUG [data-plane-kafka-network-thread-0-ListenerName(PLAIN-9092)-PLAINTEXT-3] ",
            "kafka-1  | 2026-01-31 12:00:01.500 DEBUG ",
            "2026-01-31T12:00:01,500 DEBUG ",
            "2026-01-31T12:00:01.500000000Z stdout F ",
            "2026-01-31T12:00:09.123456789Z [2026-01-31 12:00:01,500] DEBUG ",
            "2026-01-31T13:00:01,500+01 ",
            "2026-01-31 17:30:01.500 +0530 ",
            "[2026-01-31T04:00:01.500-08:00] ",
            "2026/01/31 12:00:01.500 UTC ",
            "20260131T120001,500 ",
            "31 Jan 2026 12:00:01,500 ",
            "31-Jan-2026 12:00:01.500 ",
        ] {
            assert_eq!(times(&[line]), ["2026-01-31T12:00:01.5Z"], "{line}");
        }
    }

    #[test]
    fn reads_any_time_in_any_zone() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..200 {
            let time = Timestamp::from_millisecond(random.i64(0..4_000_000_000_000)).unwrap();
            let hours = random.i32(-12..=14);
            let local = Offset::from_seconds(hours * 3600).unwrap().to_datetime(time);
            let line = format!("[{local:.3}{hours:+03}{}] DEBUG ", random.choice(["", "00", ":00"]).unwrap());
            assert_eq!(times(&[&line]), [time.to_string()], "{line}");
        }
    }

    #[test]
    fn takes_nothing_else_for_a_time() {
        for line in ["DEBUG ", "20260131 DEBUG", "fe80::12:00:01 ", "[2026-01-31 25:00:00,000] "] {
            assert_eq!(LogTime::find(line), None, "{line}");
        }
    }

    #[test]
    fn fills_in_from_the_previous_line() {
        let expected = ["2000-01-01T23:59:59.9Z", "2000-01-01T23:59:59.9Z", "2000-01-02T00:00:00.1Z"];
        assert_eq!(times(&["23:59:59.900 [main] ", "", "00:00:00.100 [main] "]), expected);
        assert_eq!(times(&["", ""]), ["2000-01-01T00:00:00.251Z", "2000-01-01T00:00:00.502Z"]);
    }
}
