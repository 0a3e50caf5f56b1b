//! Which columns a table has: its own, further ones, or only those that the user names.

use kafkascope_document::ColumnType;
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_query::filter::{self, Extent, FIELDS, Field, FieldType, find_field, find_field_in, lookup, record};

use super::added::{Added, InRecord};
use super::column::{Column, Source, column_type};
use super::json_column::JsonColumn;
use super::{Table, TableFormat};
use crate::grouping::{FieldColumns, Giver};

/// A table with the columns that the user wants.
#[derive(Debug, Clone)]
pub struct TableLayout {
    pub table: Table,
    pub format: TableFormat,
    pub(crate) columns: Vec<Column>,
    pub(super) added: Vec<Added>,
    /// The fields among [`TableLayout::added`].
    pub(super) fields: Option<FieldColumns>,
    pub(super) in_records: Vec<InRecord>,
}

/// Decides how `connection` and `error` are written, which tables have as addresses and as the first error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Precedence {
    /// As in `list`.
    Fields,
    /// As in the table.
    Table,
}

impl TableLayout {
    /// A table with its own columns.
    pub fn new(table: Table, format: TableFormat) -> Self {
        Self { table, format, columns: table.columns(), added: Vec::new(), fields: None, in_records: Vec::new() }
    }

    /// The table that has a row for each message, or for each exchange if one of these fields is a property of those.
    pub fn table_for(names: &[String]) -> Table {
        let is_of_exchange =
            |name: &String| find_field(name.trim()).is_some_and(|info| info.field.source() == filter::Source::Exchange);
        if names.iter().any(is_of_exchange) { Table::Exchanges } else { Table::Messages }
    }

    /// A table with only these columns, named as they were typed.
    pub fn chosen(self, names: &[String], precedence: Precedence, catalog: &Catalog) -> Result<Self, String> {
        let mut layout = Self { columns: Vec::new(), ..self };
        for name in names.iter().map(|name| name.trim()) {
            if layout.has_column(name) {
                return Err(format!("{name} is named twice"));
            }
            let column = layout.find(name, precedence, catalog)?;
            layout.columns.push(Column { name: name.to_owned(), ..column });
        }
        Ok(layout)
    }

    /// Adds a column: a path in the JSON of messages, or else a field. Its name gets underscores, because dots would have to
    /// be quoted in SQL.
    pub fn add_column(&mut self, name: &str, catalog: &Catalog) -> Result<(), String> {
        let plain_name = JsonColumn::plain_name(name);
        if self.table.column_names().any(|own| own == plain_name) {
            return Err("the table already has this column".to_owned());
        }
        if self.has_column(&plain_name) {
            return Ok(());
        }
        let column = match self.json_column(name, catalog) {
            Ok(column) => column,
            Err(as_path) if JsonColumn::is_meant(name) => return Err(as_path),
            Err(as_path) => match self.field_column(name, catalog) {
                Ok(column) => column,
                Err(_) if lookup::column(self.table.rows(), name, catalog).is_err() => return Err(as_path),
                Err(as_field) => return Err(as_field.into()),
            },
        };
        self.columns.push(Column { name: plain_name, ..column });
        Ok(())
    }

    /// Whether it has a column with the field `group`.
    pub fn shows_groups(&self) -> bool {
        let group = FIELDS.iter().find(|info| info.field == Field::Group);
        let is_group = |name: &str| group.is_some_and(|info| info.named(name).is_some());
        self.fields.as_ref().is_some_and(FieldColumns::shows_groups)
            || self.columns.iter().any(|column| matches!(column.source, Source::Row(_)) && is_group(&column.name))
    }

    /// Names and types of all columns.
    pub(crate) fn headings(&self) -> impl Iterator<Item = (&str, ColumnType)> + Clone {
        self.columns.iter().map(|column| (column.name.as_str(), column.ty))
    }

    /// For each of [`TableLayout::added`], where a message without a value gets one from.
    pub(super) fn inherited(&self) -> Vec<Option<Giver>> {
        let source = |added: &Added| match added {
            Added::Field { column, .. } if self.table == Table::Messages => {
                self.fields.as_ref()?.inherited().nth(*column)?
            }
            _ => None,
        };
        self.added.iter().map(source).collect()
    }

    /// Whether one of the table's own columns is written, however the user spelled its name.
    pub(super) fn has_own_column(&self, name: &str) -> bool {
        self.columns.iter().any(|column| self.own_name(&column.name) == Some(name))
    }

    /// What the table calls a column, if it is one of its own. Filters call some of them `records.key` or `baseOffset`.
    pub(super) fn own_name(&self, name: &str) -> Option<&'static str> {
        let name = if self.table == Table::Records { name.strip_prefix("records.").unwrap_or(name) } else { name };
        let letters = |name: &str| name.replace('_', "").to_ascii_lowercase();
        self.table.column_names().find(|own| letters(own) == letters(name))
    }

    fn has_column(&self, name: &str) -> bool {
        self.columns.iter().any(|column| column.name == name)
    }

    fn find(&mut self, name: &str, precedence: Precedence, catalog: &Catalog) -> Result<Column, String> {
        if let Some(column) = self.own_name(name).and_then(|own| self.table.column(own))
            && (precedence == Precedence::Table || !matches!(column.source, Source::Ends | Source::FirstError))
        {
            return Ok(column);
        }
        let field = lookup::column(self.table.rows(), name, catalog);
        let as_field = match self.field_column(name, catalog) {
            Ok(column) => return Ok(column),
            Err(problem) if field.is_ok() && !JsonColumn::is_meant(name) => return Err(problem.into()),
            Err(problem) => problem,
        };
        match self.json_column(name, catalog) {
            Ok(column) => Ok(column),
            Err(as_path) if JsonColumn::is_meant(name) => Err(as_path),
            Err(_) => Err(as_field.or_suggest(name, self.table.column_names()).into()),
        }
    }

    fn json_column(&mut self, name: &str, catalog: &Catalog) -> Result<Column, String> {
        let path = JsonColumn::parse(name, self.table, catalog)?;
        let side = path.side;
        Ok(Column { side, ..self.add(name, ColumnType::Text, Added::Json(path)) })
    }

    fn field_column(&mut self, name: &str, catalog: &Catalog) -> Result<Column, lookup::FieldError> {
        let (side, name) = match name.split_once('.') {
            Some(("request", name)) if self.table == Table::Exchanges => (Some(Side::Request), name),
            Some(("response", name)) if self.table == Table::Exchanges => (Some(Side::Response), name),
            _ => (None, name),
        };
        let (field, ty) = lookup::column(self.table.rows(), name, catalog)?;
        if self.table == Table::Records
            && let Some(part) = in_record(&field)
        {
            self.in_records.push(part);
            let source = Source::InRecord(self.in_records.len() - 1);
            return Ok(Column::new(name, ColumnType::Text, source));
        }
        if side.is_none() && self.table == Table::Exchanges && differs_in_exchange(&field, ty) {
            return Err(
                format!("both messages of an exchange have {name}; write request.{name} or response.{name}").into()
            );
        }
        if !is_of_all_rows(&field, self.table)
            && let Some(column) = Column::of_field(name, &field, ty, self.table)
        {
            return Ok(Column { side, ..column });
        }
        if !self.fits_rows(&field, catalog) {
            let table = self.table.rows().name();
            let other = find_field_in(self.table.rows(), name).map_or("messages", |info| info.rows.name());
            return Err(
                format!("the table of {table} has no value of {name} for each row, but that of {other} has").into()
            );
        }
        let mut names: Vec<String> = self.fields.iter().flat_map(FieldColumns::names).map(str::to_owned).collect();
        names.push(name.to_owned());
        self.fields = Some(FieldColumns::new(&names, catalog)?);
        let is_repeated = self.is_repeated(&field, catalog);
        // A message may have several values of Wireshark's fields, and those are texts.
        let has_one_type = !is_repeated && !matches!(field, Field::Wireshark(_) | Field::Path(_));
        let ty = if has_one_type { column_type(ty) } else { ColumnType::Text };
        Ok(Column { side, ..self.add(name, ty, Added::Field { column: names.len() - 1, ty, is_repeated }) })
    }

    fn add(&mut self, name: &str, ty: ColumnType, added: Added) -> Column {
        self.added.push(added);
        Column::new(name, ty, Source::Added(self.added.len() - 1))
    }

    /// Whether a cell can have several values of a field.
    fn is_repeated(&self, field: &Field, catalog: &Catalog) -> bool {
        // A message with records names one transaction at most.
        let is_single = self.table.has_records() && field.extent() == Extent::Entity;
        field.is_repeated(catalog) && !is_single
    }

    /// Whether the value that a message has for a field is also that of each of its rows.
    fn fits_rows(&self, field: &Field, catalog: &Catalog) -> bool {
        let needs_earlier_messages =
            field.source() == filter::Source::Connection || matches!(field, Field::Wireshark(_));
        match self.table {
            Table::Messages => true,
            Table::Exchanges => !needs_earlier_messages,
            Table::Batches | Table::Records => {
                let is_in_body = field.source() != filter::Source::Envelope;
                let is_of_other_rows = matches!(field.source(), filter::Source::Row | filter::Source::Exchange);
                !(needs_earlier_messages
                    || is_of_other_rows
                    || is_of_all_rows(field, self.table)
                    || is_in_body && self.is_repeated(field, catalog))
            }
            Table::Fields => field.source() == filter::Source::Envelope && !needs_earlier_messages,
        }
    }
}

/// Whether a field describes all records of a message together, so that a row with it would be taken for something else.
fn is_of_all_rows(field: &Field, table: Table) -> bool {
    let is_whole = matches!(field.getter(), filter::Getter::Whole(_));
    table.has_records() && (is_whole || matches!(field, Field::Size | Field::Records | Field::Fault))
}

/// The part of a record that a field is, if the table of records has no column for it.
fn in_record(field: &Field) -> Option<InRecord> {
    match field {
        Field::Header(name) => Some(InRecord::Header(name.clone())),
        Field::Path(path) => {
            let (part, inner) = record::split_path(path).filter(|(_, inner)| !inner.is_empty())?;
            Some(InRecord::Path(part, inner.iter().flat_map(|name| [".", name]).collect()))
        }
        _ => None,
    }
}

/// Whether a request and its response each have a value of their own.
fn differs_in_exchange(field: &Field, ty: FieldType) -> bool {
    let is_flag_of_message = ty == FieldType::Flag && field.extent() == Extent::Message && *field != Field::Replicated;
    is_flag_of_message && field.source() != filter::Source::Exchange
        || matches!(
            field,
            Field::Index
                | Field::Packet
                | Field::Size
                | Field::Side
                | Field::Summary
                | Field::StreamOffset
                | Field::Gap
                | Field::Faults
                | Field::Body
                | Field::Hex
        )
}
