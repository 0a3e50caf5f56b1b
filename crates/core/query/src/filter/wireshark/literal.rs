//! Values as Wireshark reads them. What it would refuse, such as `20kB`, is read as for our own fields.

use super::super::value::{Names, convert};
use super::super::{FieldType, Operator, Pattern, TimeRange, Value, WiresharkField};
use crate::filter::field::wireshark::{Clock, Kind};
use crate::filter::printed::regex_of;
use crate::zone::Zone;

impl WiresharkField {
    /// Converts a value. `quoted` is its source between double quotes, if it has them.
    pub(in super::super) fn values(
        &self,
        text: &str,
        quoted: Option<&str>,
        operator: Operator,
        names: Names<'_>,
    ) -> Result<Vec<Value>, String> {
        let ours = |text: &str| convert(text, self.ty, operator, names);
        match self.kind {
            Kind::Time(clock) => match time(text, clock, names.zone) {
                Some(time) => Ok(vec![Value::Time(time.instant())]),
                None if clock == Clock::Calendar => ours(text),
                None => Err("expected a number of seconds".to_owned()),
            },
            _ if self.ty == FieldType::Text => Ok(vec![Value::Text(self.pattern(text, quoted, operator)?)]),
            _ if let Some(number) = octal_or_binary(text).filter(|_| self.ty != FieldType::Address) => {
                Ok(vec![Value::Number(number)])
            }
            Kind::Port(_) => {
                ours(text).or_else(|error| convert(text, FieldType::Address, operator, names).or(Err(error)))
            }
            Kind::Error => ours(&text.replace(' ', "_")),
            _ => ours(text),
        }
    }

    fn pattern(&self, text: &str, quoted: Option<&str>, operator: Operator) -> Result<Pattern, String> {
        let is_binary = self.is_binary();
        let bytes = quoted.map(unescape).or_else(|| hex_bytes(text).filter(|_| is_binary));
        match (operator, bytes) {
            (Operator::Matches, bytes) => {
                let mut source = String::from(if is_binary { "(?i-u)" } else { "(?i)" });
                for chunk in bytes.as_deref().unwrap_or(text.as_bytes()).utf8_chunks() {
                    source.extend([chunk.valid(), &regex_of(chunk.invalid())]);
                }
                Pattern::parse(&source, operator, false)
            }
            (Operator::Contains, Some(bytes)) => Pattern::parse(&regex_of(&bytes), Operator::Matches, false),
            (_, Some(bytes)) => Ok(Pattern::Exact(bytes.into())),
            (_, None) => Pattern::parse(text, operator, false),
        }
    }
}

/// Resolves the escapes of C. Other backslashes stay, for regular expressions, and so does that of `\b`.
fn unescape(mut rest: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    while let Some((plain, escape)) = rest.split_once('\\') {
        let number = |start: usize, most: usize, radix: u32| {
            let end = start + escape.get(start..)?.chars().take(most).take_while(|it| it.is_digit(radix)).count();
            Some((u8::from_str_radix(escape.get(start..end)?, radix).ok()?, end))
        };
        let (byte, length) = match escape.bytes().next() {
            Some(byte @ (b'\\' | b'"' | b'\'')) => Some((byte, 1)),
            Some(b'a') => Some((7, 1)),
            Some(b't') => Some((b'\t', 1)),
            Some(b'n') => Some((b'\n', 1)),
            Some(b'v') => Some((11, 1)),
            Some(b'f') => Some((12, 1)),
            Some(b'r') => Some((b'\r', 1)),
            Some(b'x') => number(1, 2, 16),
            _ => number(0, 3, 8),
        }
        .unwrap_or((b'\\', 0));
        bytes.extend(plain.bytes().chain([byte]));
        rest = escape.get(length..).unwrap_or_default();
    }
    bytes.extend(rest.bytes());
    bytes
}

/// Parses `6f:6c`, `6f-6c`, `6f.6c`, `6f6c` or `0x6f`.
fn hex_bytes(text: &str) -> Option<Vec<u8>> {
    let groups = text.strip_prefix("0x").unwrap_or(text).split([':', '-', '.']);
    let pairs = groups.flat_map(|group| group.as_bytes().chunks(2));
    let bytes = pairs.map(|pair| u8::from_str_radix(str::from_utf8(pair).ok()?, 16).ok());
    bytes.collect::<Option<Vec<u8>>>().filter(|bytes| !bytes.is_empty())
}

fn octal_or_binary(text: &str) -> Option<i64> {
    let digits = text.strip_prefix('0')?;
    digits.strip_prefix('b').map_or_else(|| i64::from_str_radix(digits, 8), |bits| i64::from_str_radix(bits, 2)).ok()
}

fn time(text: &str, clock: Clock, zone: &Zone) -> Option<TimeRange> {
    const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    if clock != Clock::Calendar {
        let time = TimeRange::parse(&format!("+{text}"), zone)?;
        return Some(if clock == Clock::Epoch { time.since_epoch() } else { time });
    }
    // `Nov 29, 2026 18:49:31.25`
    let text = match &*text.split([' ', ',']).filter(|word| !word.is_empty()).collect::<Vec<_>>() {
        [month, day, year, rest @ ..] if let Some(month) = MONTHS.iter().position(|name| name == month) => {
            format!("{year}-{:02}-{day:0>2} {}", month + 1, rest.join(" "))
        }
        _ if text.contains('-') => text.to_owned(),
        _ => return None,
    };
    // Wireshark's default is local time, and ours UTC.
    let local = (*zone == Zone::utc()).then(|| "local".parse().ok()).flatten();
    TimeRange::parse(&text, local.as_ref().unwrap_or(zone))
}
