//! Tables as plain data, for all output formats.

use std::sync::Arc;

use kafkascope_base::time::Time;

/// A table that is small enough to be kept in memory.
#[derive(Debug, Clone)]
pub struct Sheet {
    pub columns: &'static [Column],
    pub rows: Vec<Vec<Cell>>,
    /// The sum of all rows beyond the maximum.
    pub others: Option<Vec<Cell>>,
}

/// A column of a [`Sheet`].
#[derive(Debug, Clone, Copy)]
pub struct Column {
    /// Name in JSON and CSV.
    pub key: &'static str,
    /// Name in text and Markdown.
    pub title: &'static str,
    /// On narrow terminals, columns with the highest numbers are hidden first. 0 is always shown.
    pub priority: u8,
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
    Float(f64),
    /// A number of bytes.
    Size(u64),
    /// In nanoseconds.
    Duration(i64),
    /// Microseconds since 1970.
    Time(i64),
    Text(Arc<str>),
    Bytes(Arc<[u8]>),
    Texts(Vec<Arc<str>>),
    /// Some names, and whether there are more.
    Names(Vec<Arc<str>>, bool),
    Headers(Vec<Header>),
}

/// A header of a record.
#[derive(Debug, Clone, PartialEq)]
pub struct Header {
    pub key: Arc<str>,
    pub value: Contents,
}

/// Bytes that are usually text.
#[derive(Debug, Clone, Default, PartialEq)]
pub enum Contents {
    #[default]
    Null,
    Text(Arc<str>),
    /// Not UTF-8.
    Bytes(Arc<[u8]>),
}

impl Contents {
    pub fn new(bytes: &[u8]) -> Self {
        std::str::from_utf8(bytes).map_or_else(|_| Self::Bytes(bytes.into()), |text| Self::Text(text.into()))
    }

    pub fn text(&self) -> Cell {
        if let Self::Text(text) = self { Cell::Text(Arc::clone(text)) } else { Cell::Null }
    }

    pub fn bytes(&self) -> Cell {
        if let Self::Bytes(bytes) = self { Cell::Bytes(Arc::clone(bytes)) } else { Cell::Null }
    }

    fn len(&self) -> usize {
        match self {
            Self::Null => 0,
            Self::Text(text) => text.len(),
            Self::Bytes(bytes) => bytes.len(),
        }
    }
}

impl Cell {
    pub fn text(text: &str) -> Self {
        Self::Text(text.into())
    }

    pub fn int(number: Option<impl Into<i64>>) -> Self {
        number.map_or(Self::Null, |number| Self::Int(number.into()))
    }

    pub fn count(number: u64) -> Self {
        Self::Int(i64::try_from(number).unwrap_or(i64::MAX))
    }

    pub fn time(time: Time) -> Self {
        Self::Time(time.nanoseconds().div_euclid(1000))
    }

    /// A time in milliseconds. Null if it is -1 or outside of the years 1677 to 2262, which other programs can't read.
    pub fn timestamp(milliseconds: i64) -> Self {
        let is_valid = milliseconds != -1 && milliseconds.checked_mul(Time::MILLISECOND).is_some();
        if is_valid { Self::Time(milliseconds * 1000) } else { Self::Null }
    }

    pub fn names(names: impl IntoIterator<Item = impl Into<Arc<str>>>, has_more: bool) -> Self {
        Self::Names(names.into_iter().map(Into::into).collect(), has_more)
    }

    /// Whether it is null, or has no names.
    pub fn is_empty(&self) -> bool {
        matches!(self, Self::Null) || matches!(self, Self::Names(names, _) if names.is_empty())
    }

    /// Approximate size in memory.
    pub fn size(&self) -> usize {
        size_of::<Self>()
            + match self {
                Self::Text(text) => text.len(),
                Self::Bytes(bytes) => bytes.len(),
                Self::Texts(texts) | Self::Names(texts, _) => {
                    texts.iter().map(|text| size_of::<Arc<str>>() + text.len()).sum()
                }
                Self::Headers(headers) => {
                    headers.iter().map(|header| size_of::<Header>() + header.key.len() + header.value.len()).sum()
                }
                _ => 0,
            }
    }
}
