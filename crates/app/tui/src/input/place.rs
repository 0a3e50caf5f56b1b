//! Places that the user can go to: a message, a time, a correlation id, or a byte.

use kafkascope_base::time::Time;
use kafkascope_index::{MessageIndex, Step};
use kafkascope_protocol::dissect::BUFFER_PREFIX;
use kafkascope_query::filter::TimeRange;
use kafkascope_query::zone::Zone;

use crate::message::offsets::Start;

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
    /// An offset in the bytes that are shown, whether those are the frame or decompressed data.
    Shown(i64),
    /// A buffer, and an offset in it.
    In(u32, i64),
    /// An offset in the stream or the file, however the panes count.
    From(Start, i64),
    /// A distance from the cursor.
    By(i64),
}

impl Offset {
    /// Parses an offset as it is printed: `0x2a`, `z2:0x2a`, `#2:0x2a`, `[0x002a, 4B]`, `(42)`, `offset 42`,
    /// `file offset 42`. Also parses the distances `+0x10` and `-4`, and in the bytes pane `20` and `+4`, which elsewhere
    /// are a message and a time.
    ///
    /// Without `0x`, an offset has the `radix` of the panes. After a word it is decimal, and so is a distance, like the
    /// sizes of fields.
    pub(crate) fn parse(text: &str, in_bytes: bool, radix: u32) -> Option<Self> {
        let plain = |offset| if in_bytes { Self::Shown(offset) } else { Self::In(0, offset) };
        if let Some((words, digits)) = text.rsplit_once(' ')
            && let Some(offset) = signed(digits, 10)
        {
            return match words {
                "offset" | "byte" => Some(plain(offset)),
                "stream offset" => Some(Self::From(Start::Stream, offset)),
                "file offset" => Some(Self::From(Start::File, offset)),
                _ => None,
            };
        }
        if let Some(digits) = text.strip_prefix('(') {
            return signed(digits.trim_end_matches(')'), 10).map(plain);
        }
        if let Some(place) = text.strip_prefix('[') {
            let offset = place.split([',', ']']).next()?.trim();
            return Self::in_buffer(offset, radix).or_else(|| Some(Self::In(0, signed(offset, radix)?)));
        }
        let text = text.split([',', '(']).next()?.trim_end();
        if text.contains(':') {
            return Self::in_buffer(text, radix);
        }
        match text.split_at_checked(1)? {
            ("-", _) => signed(text, 10).map(Self::By),
            ("+", digits) if in_bytes || is_hex(digits) => unsigned(digits, 10).map(Self::By),
            _ if in_bytes || is_hex(text) => unsigned(text, radix).map(plain),
            _ => None,
        }
    }

    /// Whether a text is an offset in either notation.
    pub(crate) fn is_offset(text: &str, in_bytes: bool) -> bool {
        Self::parse(text, in_bytes, 16).is_some()
    }

    /// Parses the name of a buffer and an offset in it. Without a name's first character or `0x`, it is a time.
    fn in_buffer(text: &str, radix: u32) -> Option<Self> {
        let (name, digits) = text.split_once(':')?;
        let number = name.strip_prefix([BUFFER_PREFIX, '#']).or(is_hex(digits).then_some(name))?;
        Some(Self::In(number.parse().ok()?, signed(digits, radix)?))
    }
}

fn is_hex(text: &str) -> bool {
    text.starts_with("0x") || text.starts_with("0X")
}

/// Parses a number that may have a minus sign.
fn signed(text: &str, radix: u32) -> Option<i64> {
    match text.strip_prefix('-') {
        Some(digits) => Some(-unsigned(digits, radix)?),
        None => unsigned(text, radix),
    }
}

/// Parses a number without a sign. It has this radix unless it starts with `0x`.
fn unsigned(text: &str, radix: u32) -> Option<i64> {
    let (digits, radix) = if is_hex(text) { (text.get(2..)?, 16) } else { (text, radix) };
    if digits.starts_with('+') {
        return None;
    }
    Some(u64::from_str_radix(digits, radix).ok()?.try_into().unwrap_or(i64::MAX))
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
        use Offset::{By, From, In, Shown};
        for (text, in_bytes, elsewhere) in [
            ("0x2a", Some(Shown(42)), Some(In(0, 42))),
            ("0X2A", Some(Shown(42)), Some(In(0, 42))),
            ("20", Some(Shown(32)), None),
            ("0x002a (42)", Some(Shown(42)), Some(In(0, 42))),
            ("(42)", Some(Shown(42)), Some(In(0, 42))),
            ("offset 42", Some(Shown(42)), Some(In(0, 42))),
            ("[0x002a,  4B]", Some(In(0, 42)), Some(In(0, 42))),
            ("#2:0x01b8", Some(In(2, 440)), Some(In(2, 440))),
            ("[#2:0x01b8, 8B]", Some(In(2, 440)), Some(In(2, 440))),
            ("file offset 42", Some(From(Start::File, 42)), Some(From(Start::File, 42))),
            ("z2:0x01b8", Some(In(2, 440)), Some(In(2, 440))),
            ("z2:10", Some(In(2, 16)), Some(In(2, 16))),
            ("[-0x0004, 4B]", Some(In(0, -4)), Some(In(0, -4))),
            ("18:33", None, None),
            ("set 04", None, None),
            ("e a.pcap", None, None),
            ("+16", Some(By(16)), None),
            ("+0x10", Some(By(16)), Some(By(16))),
            ("-10", Some(By(-10)), Some(By(-10))),
            ("+1.5s", None, None),
            ("#20", None, None),
            ("0x", None, None),
            ("0x+1", None, None),
            ("+-1", None, None),
        ] {
            let parsed = (Offset::parse(text, true, 16), Offset::parse(text, false, 16));
            assert_eq!(parsed, (in_bytes, elsewhere), "{text}");
        }
    }

    #[test]
    fn parses_decimal_offsets() {
        use Offset::{By, In, Shown};
        for (text, in_bytes, elsewhere) in [
            ("79", Some(Shown(79)), None),
            ("79 (0x004f)", Some(Shown(79)), None),
            ("0x4f", Some(Shown(79)), Some(In(0, 79))),
            ("[79,  2B]", Some(In(0, 79)), Some(In(0, 79))),
            ("[z2:440, 8B]", Some(In(2, 440)), Some(In(2, 440))),
            ("#2:0x10", Some(In(2, 16)), Some(In(2, 16))),
            ("byte -4", Some(Shown(-4)), Some(In(0, -4))),
            ("-4", Some(By(-4)), Some(By(-4))),
            ("2a", None, None),
        ] {
            let parsed = (Offset::parse(text, true, 10), Offset::parse(text, false, 10));
            assert_eq!(parsed, (in_bytes, elsewhere), "{text}");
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
