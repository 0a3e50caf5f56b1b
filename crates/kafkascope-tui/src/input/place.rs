//! Places that the user can go to: a message, a time, a correlation id, or a byte.

use kafkascope_base::time::Time;
use kafkascope_index::{MessageIndex, Step};
use kafkascope_query::filter::TimeRange;
use kafkascope_query::zone::Zone;

/// What was entered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    /// The number of a message.
    Message(u64),
    /// The first message at or after a time.
    Time(Time),
    Correlation(i32),
}

impl Place {
    /// Parses `42` or `#42`, `18:33:50`, `+1.2s` or `c42`. The capture lasts from `start` to `end`.
    pub(crate) fn parse(text: &str, start: Time, end: Time, zone: &Zone) -> Option<Self> {
        if let Some(time) = TimeRange::parse(text, zone) {
            return Some(Self::Time(time.resolve(start, zone, &|time| Some(end >= time)).max(start)));
        }
        let digits = text.trim_start_matches('#');
        // `parse` alone accepts `+3`, which is a time.
        if digits.starts_with(|first: char| first.is_ascii_digit())
            && let Ok(number) = digits.parse()
        {
            return Some(Self::Message(number));
        }
        text.strip_prefix('c')?.trim_start().parse().ok().map(Self::Correlation)
    }
}

/// A byte of the selected message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Offset {
    At(u64),
    /// A distance from the cursor.
    By(i64),
}

impl Offset {
    /// Parses `0x2a`, `+0x10` or `-4`. In the bytes pane also `2a` and `+4`, which elsewhere are a message and a time.
    /// Distances are decimal, like the sizes of fields.
    pub(crate) fn parse(text: &str, in_bytes: bool) -> Option<Self> {
        let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
        let (is_distance, is_backward) = (unsigned.len() < text.len(), text.starts_with('-'));
        let (digits, radix) = match unsigned.strip_prefix("0x").or_else(|| unsigned.strip_prefix("0X")) {
            Some(digits) => (digits, 16),
            None if in_bytes || is_backward => (unsigned, if is_distance { 10 } else { 16 }),
            None => return None,
        };
        let number = u64::from_str_radix(digits, radix).ok().filter(|_| !digits.starts_with('+'))?;
        let distance = i64::try_from(number).unwrap_or(i64::MAX);
        Some(if is_distance { Self::By(if is_backward { -distance } else { distance }) } else { Self::At(number) })
    }
}

/// The first message at or after a time, if there is one. Messages are almost sorted by time.
pub(crate) fn message_at(index: &MessageIndex<'_>, time: Time) -> Option<u64> {
    let is_before = |number| index.entry(number).is_some_and(|entry| entry.time < time);
    let (mut first, mut end) = (index.forgotten().messages + 1, index.len() + 1);
    while first < end {
        let middle = first + (end - first) / 2;
        if is_before(middle) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    index.entries(first - 1, Step::Forward).next().map(|entry| entry.index)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_offsets() {
        use Offset::{At, By};
        for (text, in_bytes, elsewhere) in [
            ("0x2a", Some(At(42)), Some(At(42))),
            ("0X2A", Some(At(42)), Some(At(42))),
            ("20", Some(At(32)), None),
            ("+16", Some(By(16)), None),
            ("+0x10", Some(By(16)), Some(By(16))),
            ("-10", Some(By(-10)), Some(By(-10))),
            ("+1.5s", None, None),
            ("#20", None, None),
            ("0x", None, None),
            ("0x+1", None, None),
            ("+-1", None, None),
        ] {
            assert_eq!((Offset::parse(text, true), Offset::parse(text, false)), (in_bytes, elsewhere), "{text}");
        }
    }

    #[test]
    fn parses_places() {
        // 2026-11-29T18:33:50.5Z
        let start = Time::from_nanoseconds(1_795_977_230_500_000_000);
        let parse = |text| Place::parse(text, start, start.after(86_400 * Time::SECOND), &Zone::utc());
        let after = |milliseconds: i64| Some(Place::Time(start.after(milliseconds * Time::MILLISECOND)));
        for (text, place) in [
            ("42", Some(Place::Message(42))),
            ("#42", Some(Place::Message(42))),
            ("c42", Some(Place::Correlation(42))),
            ("+1.2s", after(1200)),
            ("+3", after(3000)),
            ("+20ms", after(20)),
            ("18:33:50", after(0)),
            ("18:33:52", after(1500)),
            ("18:33:49", after(86_400_000 - 1500)),
            ("18:34", after(9500)),
            ("later", None),
        ] {
            assert_eq!(parse(text), place, "{text}");
        }
    }
}
