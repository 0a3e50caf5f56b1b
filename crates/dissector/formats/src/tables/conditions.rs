//! The conditions of a filter on the columns that are no fields of messages.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use kafkascope_document::{CellRef, ColumnType};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::{ColumnFilter, ColumnName, ColumnValue, FieldType, Filter, Word, find_field, lookup};

use super::Table;
use super::column::Column;

/// A [`ColumnFilter`] with its columns.
#[derive(Debug, Clone)]
pub(crate) struct RowConditions {
    filter: Option<ColumnFilter>,
    /// The column of each condition, followed by that of each word.
    pub(crate) columns: Vec<Column>,
    words: Vec<ColumnWord>,
    has_accepted: Arc<AtomicBool>,
}

/// A bare word of the filter that is also the name of a column.
#[derive(Debug, Clone)]
struct ColumnWord {
    word: Word,
    /// The condition that a row has a value in the column.
    alternative: String,
    /// A row was selected that the alternative would have left out.
    has_differed: Arc<AtomicBool>,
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
    /// `None` if the filter has nothing to do with the columns of the table.
    pub(super) fn new(filter: &Filter, table: Table) -> Option<Self> {
        if filter.on_columns.is_none() && filter.words.is_empty() {
            return None;
        }
        let all = table.columns();
        let column = |name: &str| all.iter().find(|column| column.name == name).cloned();
        let mut columns: Vec<Column> =
            filter.on_columns.iter().flat_map(ColumnFilter::columns).filter_map(column).collect();
        let mut words = Vec::new();
        for word in &filter.words {
            let Some(column) = column(&word.text) else { continue };
            let name = &word.text;
            let alternative = match (name.as_str(), column.ty) {
                ("key" | "value" | "headers" | "timestamp", _) if table == Table::Records => format!("records.{name}"),
                (_, ColumnType::Text) => format!("{name}=*"),
                (_, ColumnType::Int | ColumnType::Float) => format!("{name}!=null"),
                _ => continue,
            };
            columns.push(column);
            words.push(ColumnWord { word: word.clone(), alternative, has_differed: Arc::default() });
        }
        (filter.on_columns.is_some() || !words.is_empty()).then(|| Self {
            filter: filter.on_columns.clone(),
            columns,
            words,
            has_accepted: Arc::default(),
        })
    }

    /// Whether it can leave out rows.
    pub(crate) fn selects_rows(&self) -> bool {
        self.filter.is_some()
    }

    /// Whether a row matches. `cell` returns its value in one of [`RowConditions::columns`], by position.
    pub(crate) fn accept<'c>(&self, cell: impl Fn(usize) -> CellRef<'c>) -> bool {
        let is_met = |position: usize, accepts: &dyn Fn(ColumnValue<'_>) -> bool| {
            let cell = cell(position);
            accepts(match &cell {
                CellRef::Flag(flag) => ColumnValue::Flag(*flag),
                CellRef::Int(number) => ColumnValue::Number(*number),
                CellRef::Float(milliseconds) => ColumnValue::Number((milliseconds * 1e6).round() as i64),
                CellRef::Text(text) => ColumnValue::Text(text),
                _ => ColumnValue::Null,
            })
        };
        if self.filter.as_ref().is_some_and(|filter| !filter.matches(is_met)) {
            return false;
        }
        for (position, word) in (self.columns.len() - self.words.len()..).zip(&self.words) {
            self.has_accepted.store(true, Ordering::Relaxed);
            let has_value = !matches!(cell(position), CellRef::Null | CellRef::Headers([]));
            if has_value == word.word.is_negated {
                word.has_differed.store(true, Ordering::Relaxed);
            }
        }
        true
    }

    /// Names the words that have selected other rows than a condition on their column would, or that may be why no row
    /// was selected.
    pub(crate) fn notes_on_words(&self) -> Vec<String> {
        let note = |ColumnWord { word: Word { text, is_negated }, alternative, .. }: &ColumnWord| {
            let (rows, not) = if *is_negated { ("without", "not ") } else { ("with", "") };
            format!(
                "{text} alone doesn't mean the column; for the rows {rows} a value in it, write `{not}{alternative}`"
            )
        };
        let is_empty = !self.has_accepted.load(Ordering::Relaxed);
        // Few rows have the name of a column as text, but each has an API key.
        let may_explain = |Word { text, is_negated }: &Word| is_empty && *is_negated == (text == "key");
        self.words
            .iter()
            .filter(|word| word.has_differed.load(Ordering::Relaxed) || may_explain(&word.word))
            .map(note)
            .collect()
    }
}
