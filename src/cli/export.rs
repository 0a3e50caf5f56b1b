//! `kafkascope export`: messages as JSON, or as tables.

use std::io::{self, IsTerminal};

use anyhow::{Context, bail};
use kafkascope_formats::exchanges;
use kafkascope_formats::tables::{self, FieldColumn, Table, TableFormat, TableLayout};

use super::args::{Common, ExportArgs, ExportFormat};
use super::common::{self, End};
use super::filter::FormatTraits;
use super::input;

pub(super) fn run(arguments: &ExportArgs, common: &Common) -> anyhow::Result<End> {
    let numbers = &arguments.selection.message;
    let is_table = arguments.table.is_some() || !arguments.columns.is_empty();
    let format = match arguments.format {
        ExportFormat::Messages(format) if !is_table => return input::read(numbers, format, common),
        ExportFormat::Messages(format) if format.name == "ndjson" => TableFormat::Ndjson,
        ExportFormat::Messages(format) => bail!("tables can't be written as {}", format.name),
        ExportFormat::Table(format) => format,
    };
    let table = arguments.table.unwrap_or(Table::Messages);
    let catalog = common::catalog(common)?;
    let mut fields: Vec<FieldColumn> = Vec::new();
    for path in &arguments.columns {
        let field = FieldColumn::parse(path, table, catalog).map_err(anyhow::Error::msg);
        let field = field.with_context(|| format!("--columns {path}"))?;
        if fields.iter().all(|known| known.name != field.name) {
            fields.push(field);
        }
    }
    let layout = TableLayout { table, format, fields, sources: Vec::new() };
    let traits = FormatTraits {
        has_exchanges: table == Table::Exchanges,
        selects_records: table.has_records(),
        is_whole: format.is_binary(),
        ..FormatTraits::default()
    };
    if format.is_binary() && common.output.is_none() && io::stdout().is_terminal() {
        bail!("not writing binary data to a terminal; use -o FILE");
    }
    let write = if traits.has_exchanges { exchanges::write_table } else { tables::write };
    input::read_as(traits, numbers, &|input, options, out| write(input, layout.clone(), options, out), common)
}
