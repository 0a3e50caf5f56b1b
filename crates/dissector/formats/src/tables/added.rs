//! The values of columns that the user has named, and for which the message has to be decoded.

use kafkascope_document::{Cell, CellRef, ColumnType};
use kafkascope_protocol::dissect::DecodedValue;
use kafkascope_protocol::values::framing::RecordPart;
use kafkascope_query::filter::datum::json_at;
use kafkascope_query::records::Record;

use super::TableFormat;
use super::json_column::JsonColumn;
use crate::grouping::{FieldReader, hex};
use crate::rows;

/// Where the value of such a column is.
#[derive(Debug, Clone)]
pub(super) enum Added {
    /// In the JSON of the message.
    Json(JsonColumn),
    /// In this column of [`TableLayout::fields`](super::TableLayout).
    Field { column: usize, ty: ColumnType, is_repeated: bool },
}

#[derive(Debug, Clone)]
pub(crate) enum AddedValue {
    One(Cell),
    /// An array in JSON.
    List(Vec<Cell>),
}

/// A part of each record that has no column of its own.
#[derive(Debug, Clone)]
pub(super) enum InRecord {
    /// The value of the first header with this name.
    Header(Box<str>),
    /// A path into the key or value, which is JSON or has a schema. Each name follows a dot.
    Path(RecordPart, String),
}

impl Added {
    /// `json` is the message as a line of JSON, and `fields` have read it.
    pub(super) fn read(&self, json: &[u8], fields: Option<&FieldReader<'_>>, format: TableFormat) -> AddedValue {
        let (column, ty, is_repeated) = match *self {
            Self::Json(ref path) => return AddedValue::One(path.read(json)),
            Self::Field { column, ty, is_repeated } => (column, ty, is_repeated),
        };
        match fields.map_or(&[][..], |fields| fields.values(column)) {
            [] => AddedValue::NULL,
            values if is_repeated && format == TableFormat::Ndjson => AddedValue::List(values.to_vec()),
            [Cell::Text(text)] if is_repeated => AddedValue::One(Cell::text(&list_item(text))),
            // A column of Parquet has one type.
            [value] if ty != ColumnType::Text || !format.is_binary() => AddedValue::One(value.clone()),
            values => {
                let escape = if is_repeated { list_item } else { str::to_owned };
                let texts: Vec<String> = values.iter().map(|value| rows::plain(&value.into(), escape)).collect();
                AddedValue::One(Cell::text(&texts.join(",")))
            }
        }
    }
}

/// Escapes one of the values that commas separate.
fn list_item(text: &str) -> String {
    text.replace('\\', r"\\").replace(',', r"\,")
}

impl AddedValue {
    pub(super) const NULL: Self = Self::One(Cell::Null);

    pub(super) fn cell(&self) -> CellRef<'_> {
        match self {
            Self::One(Cell::Size(bytes)) => CellRef::count(*bytes),
            Self::One(Cell::Duration(nanoseconds)) => CellRef::milliseconds(*nanoseconds),
            Self::One(cell) => cell.into(),
            Self::List(cells) => CellRef::List(cells),
        }
    }

    pub(super) fn is_null(&self) -> bool {
        matches!(self, Self::One(Cell::Null))
    }

    /// Approximate size in memory.
    pub(super) fn size(&self) -> usize {
        let size = |cell: &Cell| size_of::<Cell>() + if let Cell::Text(text) = cell { text.len() } else { 0 };
        match self {
            Self::One(cell) => size(cell),
            Self::List(cells) => cells.iter().map(size).sum(),
        }
    }
}

impl InRecord {
    /// Numbers and flags keep their types, except in Parquet. Objects and arrays become their JSON.
    pub(super) fn read<'r>(&self, record: &'r Record, format: TableFormat) -> CellRef<'r> {
        let Some(json) = self.find(record) else { return CellRef::Null };
        match serde_json::from_str(&json) {
            Ok(serde_json::Value::Null) => CellRef::Null,
            Ok(serde_json::Value::String(text)) => CellRef::Text(text.into()),
            Ok(serde_json::Value::Bool(flag)) if !format.is_binary() => CellRef::Flag(flag),
            Ok(serde_json::Value::Number(number)) if !format.is_binary() => match (number.as_i64(), number.as_f64()) {
                (Some(integer), _) => CellRef::Int(integer),
                // A longer number would lose digits.
                (_, Some(float)) if json.len() <= f64::DIGITS as usize => CellRef::Float(float),
                _ => CellRef::Text(json.into()),
            },
            _ => CellRef::Text(json.into()),
        }
    }

    /// The value as JSON.
    fn find(&self, record: &Record) -> Option<String> {
        let (plain, decoded, path) = match self {
            Self::Path(RecordPart::Key, path) => (&record.key, record.key_decoded.whole(), path),
            Self::Path(RecordPart::Value, path) => (&record.value, record.value_decoded.whole(), path),
            Self::Header(name) => {
                let (position, header) = record.headers.iter().enumerate().find(|(_, header)| *header.key == **name)?;
                let decoded = record.headers_decoded.iter().find(|(of, _)| *of == position);
                return match decoded.and_then(|(_, decoded)| decoded.whole()) {
                    Some(DecodedValue::Json(json)) => Some(json.clone()),
                    Some(DecodedValue::Text(text)) => serde_json::to_string(text).ok(),
                    None if let Some(bytes) = header.value.as_binary() => serde_json::to_string(&hex(bytes)).ok(),
                    None => serde_json::to_string(header.value.as_text()?).ok(),
                };
            }
        };
        let json = match decoded {
            Some(DecodedValue::Json(json)) => json,
            _ => plain.as_text()?,
        };
        json_at(json, path)
    }
}
