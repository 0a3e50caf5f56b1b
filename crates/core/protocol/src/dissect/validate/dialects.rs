//! Explains records that are wrong, by reading them as the protocol defines them, and as implementations get them wrong.

use std::fmt::Write;
use std::ops::Range;

use kafkascope_base::text::spaced_hex;

use self::Number::{Absent, Fixed, Inclusive, Unsigned, Zigzag};
use crate::wire::{self, Bytes};

/// How a number is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Number {
    Zigzag,
    /// A length that counts its own bytes.
    Inclusive,
    Unsigned,
    /// Big-endian, with this size.
    Fixed(usize),
    Absent,
}

/// How each of [`FIELDS`] is written. The lengths in headers are like those of values.
pub(super) type Dialect = [Number; 7];

/// Names in the protocol and in JSON.
const FIELDS: [(&str, &str); 7] = [
    ("Length", "length"),
    ("Attributes", "attributes"),
    ("TimestampDelta", "timestampDelta"),
    ("OffsetDelta", "offsetDelta"),
    ("KeyLength", "keyLength"),
    ("ValueLength", "valueLength"),
    ("HeadersCount", "headersCount"),
];
const LENGTH: usize = 0;
const ATTRIBUTES: usize = 1;
pub(super) const TIMESTAMP: usize = 2;
pub(super) const OFFSET: usize = 3;
pub(super) const KEY: usize = 4;
pub(super) const VALUE: usize = 5;
const HEADERS: usize = 6;

pub(super) const STANDARD: Dialect = [Zigzag, Fixed(1), Zigzag, Zigzag, Zigzag, Zigzag, Zigzag];

/// The fields that differ from the standard, and how.
type Changes = &'static [(usize, Number)];

const MISTAKES: &[(Changes, &str)] = &[
    (&[(LENGTH, Unsigned)], "their lengths are unsigned varints"),
    (&[(KEY, Unsigned), (VALUE, Unsigned)], "the lengths of keys and values are unsigned varints"),
    (
        &[(LENGTH, Unsigned), (OFFSET, Unsigned), (KEY, Unsigned), (VALUE, Unsigned), (HEADERS, Unsigned)],
        "all varints are unsigned",
    ),
    (&[(HEADERS, Unsigned)], "the number of headers is an unsigned varint"),
    (&[(LENGTH, Fixed(4))], "their lengths are int32"),
    (&[(KEY, Fixed(4)), (VALUE, Fixed(4))], "the lengths of keys and values are int32"),
    (&[(TIMESTAMP, Fixed(8))], "TimestampDelta is an int64"),
    (&[(OFFSET, Fixed(4))], "OffsetDelta is an int32"),
    (&[(HEADERS, Fixed(4))], "the number of headers is an int32"),
    (
        &[
            (LENGTH, Fixed(4)),
            (TIMESTAMP, Fixed(8)),
            (OFFSET, Fixed(4)),
            (KEY, Fixed(4)),
            (VALUE, Fixed(4)),
            (HEADERS, Fixed(4)),
        ],
        "all varints are integers of fixed size",
    ),
    (&[(HEADERS, Absent)], "HeadersCount is missing"),
    (&[(ATTRIBUTES, Absent)], "Attributes, or a delta of 0, is missing"),
    (&[(ATTRIBUTES, Fixed(2))], "Attributes has two bytes"),
    (&[(LENGTH, Absent)], "their lengths are missing"),
    (&[(LENGTH, Inclusive)], "their lengths count themselves"),
];

#[derive(Debug, Clone, Default)]
pub(super) struct Record {
    index: i32,
    /// The position and the value of each of [`FIELDS`].
    numbers: [(Range<usize>, i64); 7],
}

impl Record {
    /// Its number, and the JSON name and the position of a field.
    fn place(&self, field: usize) -> (i32, &'static str, Range<usize>) {
        let bytes = self.numbers.get(field).map_or(0..0, |(bytes, _)| bytes.clone());
        (self.index, FIELDS.get(field).map_or("", |(_, name)| name), bytes)
    }
}

/// Why records can't be read.
#[derive(Debug)]
pub(super) struct Stop {
    pub rule: &'static str,
    pub record: i32,
    pub field: &'static str,
    pub bytes: Range<usize>,
    pub text: String,
}

pub(super) fn fit(records: &[u8], dialect: Dialect, count: i32) -> bool {
    walk(records, dialect, &mut |_| {}).is_ok_and(|found| found == count)
}

/// Reads records up to the end of the data, and returns their number.
pub(super) fn walk(records: &[u8], dialect: Dialect, visit: &mut dyn FnMut(&Record)) -> Result<i32, Stop> {
    let mut reader = Reader { rest: Bytes::new(records), dialect, record: Record::default() };
    while !reader.rest.is_empty() {
        reader.record()?;
        visit(&reader.record);
        reader.record.index += 1;
    }
    Ok(reader.record.index)
}

/// Locates a field of a record that can be read. Returns the record's number, and the JSON name and the position of the field.
pub(super) fn place(records: &[u8], index: i32, field: usize) -> (i32, &'static str, Range<usize>) {
    let mut found = Record::default();
    // Later records may be unreadable.
    let _ = walk(records, STANDARD, &mut |record| {
        if record.index == index {
            found = record.clone();
        }
    });
    found.place(field)
}

/// The mistakes with which the records fit exactly, if there are any.
pub(super) fn explain(records: &[u8], count: i32) -> Option<Stop> {
    let fitting: Vec<_> = MISTAKES.iter().filter(|(changes, _)| fit(records, dialect(changes), count)).collect();
    let Some(&(changes, _)) = fitting.first() else {
        let rest = records.strip_prefix(&count.to_be_bytes())?;
        let text = "the records fit exactly if they start with a second RecordsCount".to_owned();
        return fit(rest, STANDARD, count).then_some(Stop {
            rule: "count",
            record: 0,
            field: "length",
            bytes: 0..4,
            text,
        });
    };
    let (&(field, number), mut first) = (changes.first()?, None);
    walk(records, dialect(changes), &mut |record| first = first.take().or_else(|| Some(record.clone()))).ok()?;
    let (first, (name, _)) = (first?, FIELDS.get(field)?);
    let ((record, path, bytes), (_, value)) = (first.place(field), first.numbers.get(field)?);
    let mistakes: Vec<&str> = fitting.iter().map(|(_, mistake)| *mistake).collect();
    let mut text = format!("the records fit exactly if {}", mistakes.join(", or if "));
    let (found, right) = (spaced_hex(records.get(bytes.clone())?), spaced_hex(&zigzag(*value)));
    if matches!(number, Unsigned | Fixed(4 | 8)) && found != right {
        // Writing to a string can't fail.
        let _ = write!(text, ", so that {name} of record 0 is {found} where the zigzag varint for {value} is {right}");
    }
    Some(Stop { rule: "record", record, field: path, bytes, text })
}

fn dialect(changes: Changes) -> Dialect {
    let mut dialect = STANDARD;
    for (field, number) in changes {
        if let Some(own) = dialect.get_mut(*field) {
            *own = *number;
        }
    }
    dialect
}

fn zigzag(value: i64) -> Vec<u8> {
    let mut bytes = Vec::new();
    crate::wire::write::varlong(&mut bytes, value);
    bytes
}

struct Reader<'a> {
    rest: Bytes<'a>,
    dialect: Dialect,
    record: Record,
}

impl Reader<'_> {
    /// The fields aren't confined to the stated length, so that the right one can be named.
    fn record(&mut self) -> Result<(), Stop> {
        let (stated, start) = (self.field(LENGTH)?, self.rest.offset());
        self.field(ATTRIBUTES)?;
        self.field(TIMESTAMP)?;
        self.field(OFFSET)?;
        for field in [KEY, VALUE] {
            let length = self.field(field)?;
            self.skip(field, length)?;
        }
        let count = self.field(HEADERS)?;
        if count < 0 {
            return Err(self.stop(HEADERS, &format!("is {count}, but can't be negative")));
        }
        (0..count).try_for_each(|index| self.header(index))?;
        let actual = i64::from(self.rest.offset() - start);
        if stated != actual && self.dialect.first() != Some(&Absent) {
            return Err(self.stop(LENGTH, &format!("is {stated}, but its fields take {actual} B")));
        }
        Ok(())
    }

    fn header(&mut self, index: i64) -> Result<(), Stop> {
        for is_key in [true, false] {
            let start = self.position();
            let length = self.number(VALUE).filter(|length| usize::try_from(*length).unwrap_or(0) <= self.rest.len());
            let Some(length) = length else {
                return Err(self.stop(HEADERS, &format!("needs a header {index}, which doesn't fit into the batch")));
            };
            if is_key && length < 0 {
                let (record, bytes) = (self.record.index, start..self.position());
                let text =
                    format!("the key of header {index} of record {record} has length {length}, but can't be null");
                return Err(Stop { rule: "header-key", record, field: "headers", bytes, text });
            }
            self.skip(VALUE, length)?;
        }
        Ok(())
    }

    fn field(&mut self, field: usize) -> Result<i64, Stop> {
        let (start, value) = (self.position(), self.number(field));
        let read = (start..self.position(), value.unwrap_or(0));
        if let Some(own) = self.record.numbers.get_mut(field) {
            *own = read;
        }
        value.ok_or_else(|| self.stop(field, "is missing or isn't a valid number"))
    }

    fn number(&mut self, field: usize) -> Option<i64> {
        let (input, size) = (self.rest, |rest: Bytes<'_>| i64::from(rest.offset() - self.rest.offset()));
        let (rest, value) = match *self.dialect.get(field)? {
            Zigzag if field == TIMESTAMP => wire::varlong(input).ok()?,
            Zigzag => wire::varint(input).ok().map(|(rest, value)| (rest, value.into()))?,
            Inclusive => wire::varint(input).ok().map(|(rest, value)| (rest, i64::from(value) - size(rest)))?,
            Unsigned => wire::uvarlong(input).ok().map(|(rest, value)| (rest, (value as u32).cast_signed().into()))?,
            Fixed(size) => {
                let (rest, bytes) = wire::take(input, size).ok()?;
                let sign = -i64::from(bytes.first()? >> 7);
                (rest, bytes.iter().fold(sign, |value, byte| value << 8 | i64::from(*byte)))
            }
            Absent => (input, 0),
        };
        self.rest = rest;
        Some(value)
    }

    /// Any negative length means null.
    fn skip(&mut self, field: usize, length: i64) -> Result<(), Stop> {
        let Ok(size) = usize::try_from(length) else { return Ok(()) };
        let (rest, _) = wire::take(self.rest, size)
            .map_err(|_| self.stop(field, &format!("is {length}, but only {} B follow", self.rest.len())))?;
        self.rest = rest;
        Ok(())
    }

    fn position(&self) -> usize {
        self.rest.offset() as usize
    }

    fn stop(&self, field: usize, problem: &str) -> Stop {
        let ((record, path, bytes), name) = (self.record.place(field), FIELDS.get(field).map_or("", |(name, _)| name));
        Stop { rule: "record", record, field: path, bytes, text: format!("{name} of record {record} {problem}") }
    }
}
