//! The values in tables, for all output formats.

mod phrase;

use std::borrow::Cow;
use std::cmp::Ordering;
use std::sync::Arc;

use kafkascope_base::duration::Duration;
use kafkascope_base::measured::Bound;
use kafkascope_base::time::Time;
use serde_json::Value;

pub use self::phrase::Phrase;

/// Type of a column in files that have a schema. All of them can be null.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ColumnType {
    Flag,
    Int,
    Float,
    /// UTC, in microseconds: Spark doesn't support nanoseconds.
    Time,
    Text,
    Bytes,
    /// A list of texts.
    Texts,
    /// The headers of a record: a list of structs with `key`, `value` and `value_bytes`.
    Headers,
}

/// A value. Texts may be from the capture, so they are escaped when they are written.
#[derive(Debug, Clone, PartialEq)]
pub enum Cell {
    Null,
    Flag(bool),
    Int(i64),
    /// A number that names something, and is pasted into commands: of a message, broker, partition or record.
    Id(i64),
    Float(f64),
    /// A number of bytes.
    Size(u64),
    /// In nanoseconds.
    Duration(i64),
    /// Microseconds since 1970.
    Time(i64),
    Text(Arc<str>),
    /// Some names, and whether there are more.
    Names(Vec<Arc<str>>, bool),
    Phrase(Box<Phrase>),
    /// A number that is only a bound of the true one.
    Bound(Bound, Box<Cell>),
}

/// A value that is only needed until it is written. See [`Cell`].
#[derive(Debug, Clone, PartialEq)]
pub enum CellRef<'c> {
    Null,
    Flag(bool),
    Int(i64),
    Float(f64),
    Size(u64),
    Duration(i64),
    Time(i64),
    Text(Cow<'c, str>),
    Bytes(&'c [u8]),
    Texts(&'c [Arc<str>]),
    Names(&'c [Arc<str>]),
    Headers(&'c [Header]),
    /// The values of a field, which only JSON has a notation for.
    List(&'c [Cell]),
}

/// A header of a record.
#[derive(Debug, Clone, PartialEq)]
pub struct Header {
    pub key: String,
    pub value: Contents,
}

/// Bytes that are usually text.
#[derive(Debug, Clone, Default, PartialEq)]
pub enum Contents {
    #[default]
    Null,
    Text(String),
    /// Not UTF-8.
    Bytes(Vec<u8>),
}

impl Contents {
    pub fn new(bytes: Option<&[u8]>) -> Self {
        let mut contents = Self::Null;
        contents.set(bytes);
        contents
    }

    /// Replaces the contents, in the same memory if they are of the same kind.
    #[inline]
    pub fn set(&mut self, bytes: Option<&[u8]>) {
        match (&mut *self, bytes.map(|bytes| simdutf8::basic::from_utf8(bytes).map_err(|_| bytes))) {
            (_, None) => *self = Self::Null,
            (Self::Text(old), Some(Ok(text))) => text.clone_into(old),
            (Self::Bytes(old), Some(Err(bytes))) => bytes.clone_into(old),
            (_, Some(Ok(text))) => *self = Self::Text(text.to_owned()),
            (_, Some(Err(bytes))) => *self = Self::Bytes(bytes.to_owned()),
        }
    }

    #[inline]
    pub fn as_text(&self) -> Option<&str> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    /// The bytes, unless they are text.
    #[inline]
    pub fn as_binary(&self) -> Option<&[u8]> {
        if let Self::Bytes(bytes) = self { Some(bytes) } else { None }
    }
}

impl Cell {
    /// Null is smaller than numbers, and these than texts. Names are ordered by their number.
    pub fn order(&self, other: &Self) -> Ordering {
        let ((kind, rough, exact), (other_kind, other_rough, other_exact)) = (self.magnitude(), other.magnitude());
        match (self, other) {
            (Self::Text(one), Self::Text(other)) => one.cmp(other),
            _ => kind.cmp(&other_kind).then(rough.total_cmp(&other_rough)).then(exact.cmp(&other_exact)),
        }
    }

    #[expect(clippy::cast_precision_loss, reason = "the exact number decides ties")]
    fn magnitude(&self) -> (u8, f64, i64) {
        let number = match *self {
            Self::Null => return (0, 0.0, 0),
            Self::Float(number) => return (1, number, 0),
            Self::Text(_) | Self::Phrase(_) => return (2, 0.0, 0),
            Self::Bound(_, ref number) => return number.magnitude(),
            Self::Flag(flag) => flag.into(),
            Self::Int(number) | Self::Id(number) | Self::Duration(number) | Self::Time(number) => number,
            Self::Size(bytes) => i64::try_from(bytes).unwrap_or(i64::MAX),
            Self::Names(ref names, _) => i64::try_from(names.len()).unwrap_or(i64::MAX),
        };
        (1, number as f64, number)
    }

    /// The number by which a web page or the terminal UI sorts the cell, unless it is a text.
    #[expect(clippy::cast_precision_loss, reason = "it only decides the order")]
    pub fn number(&self) -> Option<f64> {
        match *self {
            Self::Int(number) | Self::Id(number) | Self::Duration(number) | Self::Time(number) => Some(number as f64),
            Self::Size(bytes) => Some(bytes as f64),
            Self::Float(number) => Some(number),
            Self::Phrase(ref phrase) => phrase.number().map(|number| number as f64),
            Self::Bound(_, ref number) => number.number(),
            Self::Null | Self::Flag(_) | Self::Text(_) | Self::Names(..) => None,
        }
    }

    pub fn bound(&self) -> Bound {
        if let Self::Bound(bound, _) = self { *bound } else { Bound::Exact }
    }

    pub fn is_text(&self) -> bool {
        matches!(self, Self::Text(_) | Self::Names(..) | Self::Phrase(_)) && self.number().is_none()
    }

    /// A count that is only worth showing if it isn't 0.
    pub fn unless_zero(count: u64) -> Self {
        if count == 0 { Self::Null } else { Self::count(count) }
    }

    pub fn text(text: &str) -> Self {
        Self::Text(text.into())
    }

    pub fn int(number: Option<impl Into<i64>>) -> Self {
        number.map_or(Self::Null, |number| Self::Int(number.into()))
    }

    pub fn id(number: Option<impl TryInto<i64>>) -> Self {
        number.and_then(|number| number.try_into().ok()).map_or(Self::Null, Self::Id)
    }

    pub fn count(number: u64) -> Self {
        Self::Int(i64::try_from(number).unwrap_or(i64::MAX))
    }

    pub fn names(names: impl IntoIterator<Item = impl Into<Arc<str>>>, has_more: bool) -> Self {
        Self::Names(names.into_iter().map(Into::into).collect(), has_more)
    }

    /// Whether it is null, or has no names.
    pub fn is_empty(&self) -> bool {
        CellRef::from(self).is_empty()
    }
}

impl From<u64> for Cell {
    fn from(count: u64) -> Self {
        Self::count(count)
    }
}

impl From<bool> for Cell {
    fn from(flag: bool) -> Self {
        Self::Flag(flag)
    }
}

impl From<Duration> for Cell {
    fn from(duration: Duration) -> Self {
        Self::Duration(duration.nanoseconds())
    }
}

impl From<&str> for Cell {
    fn from(text: &str) -> Self {
        Self::text(text)
    }
}

impl From<String> for Cell {
    fn from(text: String) -> Self {
        Self::Text(text.into())
    }
}

impl From<Phrase> for Cell {
    fn from(phrase: Phrase) -> Self {
        if phrase.text().is_empty() { Self::Null } else { Self::Phrase(Box::new(phrase)) }
    }
}

impl<T: Into<Cell>> From<Option<T>> for Cell {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

/// Durations become milliseconds with up to three decimals.
impl From<Cell> for Value {
    #[expect(clippy::cast_precision_loss, reason = "it is exact for 285 years")]
    fn from(cell: Cell) -> Self {
        match cell {
            Cell::Null => Self::Null,
            Cell::Flag(flag) => flag.into(),
            Cell::Int(number) | Cell::Id(number) => number.into(),
            Cell::Float(number) => number.into(),
            Cell::Size(bytes) => bytes.into(),
            Cell::Duration(nanoseconds) => ((nanoseconds / 1000) as f64 / 1000.0).into(),
            Cell::Time(microseconds) => Time::from_nanoseconds(microseconds.saturating_mul(1000)).to_string().into(),
            Cell::Text(text) => Self::from(&*text),
            Cell::Names(names, _) => names.iter().map(|name| &**name).collect(),
            Cell::Phrase(phrase) => phrase.number().map_or_else(|| phrase.text().into(), Self::from),
            Cell::Bound(_, number) => (*number).into(),
        }
    }
}

impl<'c> CellRef<'c> {
    #[inline]
    pub fn text(text: Option<impl Into<Cow<'c, str>>>) -> Self {
        text.map_or(Self::Null, |text| Self::Text(text.into()))
    }

    #[inline]
    pub fn bytes(bytes: Option<&'c [u8]>) -> Self {
        bytes.map_or(Self::Null, Self::Bytes)
    }

    #[inline]
    pub fn flag(flag: Option<bool>) -> Self {
        flag.map_or(Self::Null, Self::Flag)
    }

    #[inline]
    pub fn int(number: Option<impl Into<i64>>) -> Self {
        number.map_or(Self::Null, |number| Self::Int(number.into()))
    }

    #[inline]
    pub fn count(number: u64) -> Self {
        Self::Int(i64::try_from(number).unwrap_or(i64::MAX))
    }

    #[inline]
    pub fn time(time: Time) -> Self {
        Self::Time(time.nanoseconds().div_euclid(1000))
    }

    /// A duration as the tables of `export` have it.
    #[inline]
    #[expect(clippy::cast_precision_loss, reason = "it is exact for up to 104 days")]
    pub fn milliseconds(nanoseconds: i64) -> Self {
        Self::Float(nanoseconds as f64 / 1e6)
    }

    /// A time in milliseconds. Null if it is -1 or outside of the years 1677 to 2262, which other programs can't read.
    #[inline]
    pub fn timestamp(milliseconds: i64) -> Self {
        let is_valid = milliseconds != -1 && milliseconds.checked_mul(Time::MILLISECOND).is_some();
        if is_valid { Self::Time(milliseconds * 1000) } else { Self::Null }
    }

    /// Whether it is null, or has no names.
    #[inline]
    pub fn is_empty(&self) -> bool {
        matches!(self, Self::Null | Self::Names([]))
    }
}

impl<'c> From<&'c Cell> for CellRef<'c> {
    #[inline]
    fn from(cell: &'c Cell) -> Self {
        match *cell {
            Cell::Null => Self::Null,
            Cell::Flag(flag) => Self::Flag(flag),
            Cell::Int(number) | Cell::Id(number) => Self::Int(number),
            Cell::Float(number) => Self::Float(number),
            Cell::Size(bytes) => Self::Size(bytes),
            Cell::Duration(nanoseconds) => Self::Duration(nanoseconds),
            Cell::Time(microseconds) => Self::Time(microseconds),
            Cell::Text(ref text) => Self::Text(Cow::Borrowed(text)),
            Cell::Names(ref names, _) => Self::Names(names),
            Cell::Phrase(ref phrase) => Self::Text(Cow::Borrowed(phrase.text())),
            Cell::Bound(_, ref number) => Self::from(&**number),
        }
    }
}
