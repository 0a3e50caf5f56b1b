//! Arguments of `export`.

use std::path::Path;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use kafkascope_formats::format::Format;
use kafkascope_formats::tables::{Table, TableFormat, TableLayout};
use kafkascope_formats::{EXPORT_FORMATS, ndjson};

use super::shared::Files;
use crate::cli::file_type::FileType;
use crate::cli::formats::Format as _;

/// Arguments of `export`.
#[derive(Debug, Default, Args)]
#[command(after_help = format!("{SHAPES_HEADING}:\n{SHAPES}\n\n{EXAMPLES}"))]
pub(crate) struct ExportArgs {
    #[command(flatten)]
    pub(super) files: Files,
    /// Output format: ndjson, tree, csv or parquet
    ///
    /// ndjson is one line of JSON per message, structured like Kafka's own JSON. tree has nested nodes with byte ranges
    /// instead. csv and parquet are tables, by default of messages. The default is ndjson, unless the file of -o ends
    /// in .csv or .parquet.
    #[arg(long, value_name = "FORMAT", value_parser = export_format(), hide_possible_values = true)]
    pub(crate) format: Option<ExportFormat>,
    /// Write one indented JSON array instead of lines
    #[arg(long)]
    pub(crate) pretty: bool,
    /// Write each request and its response in one line
    ///
    /// A line is {"request":{...},"response":{...}}, with null for a message that the capture doesn't have. Produced
    /// records have the offset that the broker gave them in `_logOffset`. -m selects an exchange by either of its
    /// messages, and -f judges it as a whole. With CSV and Parquet, this is the same as --table exchanges.
    #[arg(long, conflicts_with_all = ["table", "columns"], hide_short_help = true)]
    pub(crate) exchanges: bool,
    /// Write a row for each record, as --table records does
    #[arg(long, conflicts_with_all = ["table", "exchanges"], hide_short_help = true)]
    pub(super) records: bool,
    /// Rows: messages, exchanges, batches, records, fields
    ///
    /// For jq, databases and spreadsheets: the columns are the same for every capture. A record has a row each time that
    /// it is produced or fetched; the column `action` says which. A row of fields has message, api, path, type, buffer,
    /// offset, length, hex, value and label. Its value is always text. Arrays, structures and batches have no such row;
    /// `--format tree` has their byte ranges, and `c` in the terminal UI copies their bytes.
    #[arg(long, value_name = "TABLE", hide_possible_values = true, default_value_if("records", "true", "records"))]
    pub(crate) table: Option<Table>,
    /// Write only these columns: time,api,latency
    ///
    /// They are columns of the table, fields of filters, or paths in the JSON output. In the table of exchanges, `request.`
    /// or `response.` before a field chooses the message.
    #[arg(long, value_name = "FIELD,...", value_delimiter = ',', conflicts_with = "columns")]
    pub(crate) fields: Vec<String>,
    /// Add columns to the table: body.timeoutMs,mechanism
    ///
    /// A column is named by a field of filters, or by its path in the JSON output. In the table of exchanges, a path starts
    /// with `request` or `response`.
    #[arg(long, value_name = "PATH", value_delimiter = ',')]
    pub(crate) columns: Vec<String>,
}

impl ExportArgs {
    /// The table that it writes to a file, unless it writes the JSON of messages or exchanges.
    pub(crate) fn table(&self, file: Option<&Path>) -> Option<Table> {
        let has_columns = !self.columns.is_empty() || !self.fields.is_empty();
        let is_table = has_columns || matches!(self.format_for(file), Ok(ExportFormat::Table(_)));
        let implied = if self.exchanges { Table::Exchanges } else { TableLayout::table_for(&self.fields) };
        self.table.or(is_table.then_some(implied))
    }

    /// The format of `--format`, or else the table that the name of the output file announces.
    pub(crate) fn format_for(&self, file: Option<&Path>) -> anyhow::Result<ExportFormat> {
        if let Some(format) = self.format {
            return Ok(format);
        }
        match file.and_then(FileType::announced_by) {
            Some(FileType::Csv) => Ok(ExportFormat::Table(TableFormat::Csv)),
            // Not every build has this variant.
            Some(FileType::Parquet) => ExportFormat::named("parquet").map_err(anyhow::Error::msg),
            _ => Ok(ExportFormat::Messages(&ndjson::FORMAT)),
        }
    }
}

/// `export -h` starts with these lines, because the first choice is what a line should be.
pub(crate) const SHAPES_HEADING: &str = "Shapes, each with one line of JSON per item";
pub(crate) const SHAPES: &str = r#"  kafkascope export shop.pcapng                  messages: .index .api .body
  kafkascope export shop.pcapng --exchanges      exchanges: .request .response
  kafkascope export shop.pcapng --table records  records: .value .value_bytes
  kafkascope export shop.pcapng --table fields   fields: .path .offset .hex
  kafkascope export shop.pcapng --format tree    tree: nodes with byte ranges
  kafkascope export shop.pcapng --table fields | jq 'select(.path=="body.acks")'"#;

const EXAMPLES: &str = "Examples:
  kafkascope export shop.pcapng | jq .api              a line per message
  kafkascope export shop.pcapng --pretty -o shop.json  one JSON document
  kafkascope export shop.pcapng -o shop.parquet        a table of messages
  kafkascope export shop.pcapng --table records -o records.csv";

/// An output format of `export`.
#[derive(Debug, Clone, Copy)]
pub(crate) enum ExportFormat {
    /// Lines of JSON.
    Messages(&'static Format),
    /// Only for tables.
    Table(TableFormat),
}

impl ExportFormat {
    pub(crate) fn file_type(self) -> FileType {
        match self {
            Self::Messages(_) => FileType::Json,
            Self::Table(format) => format.file_type(),
        }
    }

    /// The format with this name for `--format`.
    fn named(name: &str) -> Result<Self, &'static str> {
        if let Some(format) = find_format(name) {
            return Ok(Self::Messages(format));
        }
        let table = TableFormat::from_str(name, false);
        table.map(Self::Table).map_err(|_| "this build doesn't include Parquet; use csv or ndjson")
    }
}

fn export_format() -> impl TypedValueParser<Value = ExportFormat> {
    let tables = TableFormat::value_variants().iter().filter(|format| **format != TableFormat::Ndjson);
    // Named also if it isn't there, to say why.
    let parquet = (!cfg!(feature = "parquet")).then(|| PossibleValue::new("parquet").hide(true));
    let names = message_formats().chain(tables.filter_map(ValueEnum::to_possible_value)).chain(parquet);
    PossibleValuesParser::new(names).try_map(|name| ExportFormat::named(&name))
}

pub(super) fn message_format() -> impl TypedValueParser<Value = &'static Format> {
    PossibleValuesParser::new(message_formats()).try_map(|name| find_format(&name).ok_or("unknown format"))
}

fn message_formats() -> impl Iterator<Item = PossibleValue> {
    EXPORT_FORMATS.iter().map(|format| PossibleValue::new(format.name).help(format.about))
}

fn find_format(name: &str) -> Option<&'static Format> {
    EXPORT_FORMATS.iter().find(|format| format.name == name).copied()
}
