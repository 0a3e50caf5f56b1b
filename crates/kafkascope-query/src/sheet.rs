//! Tables as plain data, for all output formats.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::sync::Arc;

use kafkascope_base::time::Time;

/// A table that is small enough to be kept in memory.
#[derive(Debug, Clone)]
pub struct Sheet {
    pub columns: Cow<'static, [Column]>,
    pub rows: Vec<Vec<Cell>>,
    /// The sum of all rows beyond the maximum.
    pub others: Option<Vec<Cell>>,
}

impl Sheet {
    /// Puts the rows with the largest values in a column first. Equal ones keep their order.
    pub fn sort(&mut self, column: usize) {
        self.rows
            .sort_by(|one, other| other.get(column).zip(one.get(column)).map_or(Ordering::Equal, |(a, b)| a.order(b)));
    }

    /// Some of the columns, by their keys.
    #[must_use]
    pub fn select(&self, columns: &'static [Column]) -> Self {
        let position = |wanted: &Column| self.columns.iter().position(|column| column.key == wanted.key);
        let positions: Vec<Option<usize>> = columns.iter().map(position).collect();
        let cells = |row: &Vec<Cell>| {
            positions.iter().map(|at| at.and_then(|at| row.get(at)).cloned().unwrap_or(Cell::Null)).collect()
        };
        Self {
            columns: columns.into(),
            rows: self.rows.iter().map(cells).collect(),
            others: self.others.as_ref().map(cells),
        }
    }
}

/// A column of a [`Sheet`].
#[derive(Debug, Clone)]
pub struct Column {
    /// Name in JSON and CSV.
    pub key: Cow<'static, str>,
    /// Name in text and Markdown.
    pub title: Cow<'static, str>,
    /// On narrow terminals, columns with the highest numbers are hidden first. 0 is always shown.
    pub priority: u8,
}

impl Column {
    pub const fn new(key: &'static str, title: &'static str, priority: u8) -> Self {
        Self { key: Cow::Borrowed(key), title: Cow::Borrowed(title), priority }
    }

    /// Finds a column by its key, with or without the unit, or by its title.
    pub fn position(columns: &[Self], name: &str) -> Option<usize> {
        let plain = |text: &str| text.to_lowercase().replace([' ', '-'], "_");
        let wanted = plain(name);
        let is_similar = |it: &Self| [it.key.trim_end_matches("_ms"), &it.key, &it.title].map(plain).contains(&wanted);
        columns.iter().position(|it| it.key == name).or_else(|| columns.iter().position(is_similar))
    }
}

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

    #[allow(clippy::cast_precision_loss, reason = "the exact number decides ties")]
    fn magnitude(&self) -> (u8, f64, i64) {
        let number = match *self {
            Self::Null => return (0, 0.0, 0),
            Self::Float(number) => return (1, number, 0),
            Self::Text(_) => return (2, 0.0, 0),
            Self::Flag(flag) => flag.into(),
            Self::Int(number) | Self::Id(number) | Self::Duration(number) | Self::Time(number) => number,
            Self::Size(bytes) => i64::try_from(bytes).unwrap_or(i64::MAX),
            Self::Names(ref names, _) => i64::try_from(names.len()).unwrap_or(i64::MAX),
        };
        (1, number as f64, number)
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
        }
    }
}
