//! The conditions of a filter on the columns that are no fields of messages.

use kafkascope_document::{CellRef, ColumnType};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::{ColumnFilter, ColumnName, ColumnValue, FieldType, find_field, lookup};

use super::Table;
use super::column::Column;

/// A [`ColumnFilter`] with its columns.
#[derive(Debug, Clone)]
pub(crate) struct RowConditions {
    filter: ColumnFilter,
    /// The column of each condition.
    pub(crate) columns: Vec<Column>,
}

impl Table {
    /// The columns that a filter can only name for this table. Its other columns mean what they do in any filter.
    pub fn filter_columns(self, catalog: &Catalog) -> Vec<ColumnName> {
        let name_and_type = |column: Column| {
            let name = column.name.as_str();
            // Paths in messages only have underscores as another spelling, and `source` and `path` are rarely meant as one.
            let is_path =
                !name.contains('_') && !matches!(name, "source" | "path") && lookup::field(name, catalog).is_ok();
            let ty = match column.ty {
                // The field is empty for a request without a response.
                _ if self.has_request_number(name) => FieldType::Number,
                _ if find_field(name).is_some() || is_path => return None,
                ColumnType::Flag => FieldType::Flag,
                ColumnType::Int if name.ends_with("_size") => FieldType::Size,
                ColumnType::Int => FieldType::Number,
                ColumnType::Float => FieldType::DurationInMilliseconds,
                ColumnType::Text => FieldType::Text,
                ColumnType::Time | ColumnType::Bytes | ColumnType::Texts | ColumnType::Headers => return None,
            };
            Some(ColumnName { name: column.name, ty })
        };
        self.columns().into_iter().filter_map(name_and_type).collect()
    }

    /// The columns whose names mean something else in a filter: a value of the whole message.
    pub fn columns_hidden_by_fields(self) -> &'static [&'static str] {
        match self {
            Self::Fields => &["offset", "value"],
            Self::Batches => &["size"],
            Self::Messages | Self::Exchanges | Self::Records => &[],
        }
    }

    pub(super) fn has_request_number(self, column: &str) -> bool {
        self == Self::Exchanges && column == "request"
    }
}

impl RowConditions {
    pub(super) fn new(filter: &ColumnFilter, table: Table) -> Self {
        let all = table.columns();
        let column = |name: &str| all.iter().find(|column| column.name == name).cloned();
        Self { columns: filter.columns().filter_map(column).collect(), filter: filter.clone() }
    }

    /// Whether a row matches. `cell` returns its value in one of [`RowConditions::columns`], by position.
    pub(crate) fn accept<'c>(&self, cell: impl Fn(usize) -> CellRef<'c>) -> bool {
        self.filter.matches(|position, accepts| {
            let cell = cell(position);
            accepts(match &cell {
                CellRef::Flag(flag) => ColumnValue::Flag(*flag),
                CellRef::Int(number) => ColumnValue::Number(*number),
                CellRef::Float(milliseconds) => ColumnValue::Number((milliseconds * 1e6).round() as i64),
                CellRef::Text(text) => ColumnValue::Text(text),
                _ => ColumnValue::Null,
            })
        })
    }
}
