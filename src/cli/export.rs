//! `kafkascope export`: messages as JSON, or as tables.

use std::io::{self, IsTerminal};

use anyhow::{Context, bail};
use kafkascope_formats::exchanges;
use kafkascope_formats::json_document::JsonDocument;
use kafkascope_formats::tables::{self, FieldColumn, Table, TableFormat, TableLayout};

use super::args::{Common, ExportArgs, ExportFormat};
use super::common::{self, End};
use super::filter::FormatTraits;
use super::{destination, input};

pub(super) fn run(arguments: &ExportArgs, common: &Common) -> anyhow::Result<End> {
    let is_table = arguments.table.is_some() || !arguments.columns.is_empty();
    let format = match format(arguments, common)? {
        ExportFormat::Messages(format) if !is_table => {
            return write(arguments, FormatTraits::of(format), &format.write, common);
        }
        ExportFormat::Messages(format) if format.name == "ndjson" => TableFormat::Ndjson,
        ExportFormat::Messages(format) => bail!("tables can't be written as {}", format.name),
        ExportFormat::Table(_) if arguments.pretty => bail!("--pretty indents JSON; leave it out for CSV and Parquet"),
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
    let write_table = if traits.has_exchanges { exchanges::write_table } else { tables::write };
    write(arguments, traits, &|input, options, out| write_table(input, layout.clone(), options, out), common)
}

/// The format of `--format`, or else the one that the name of the output file announces.
pub(super) fn format(arguments: &ExportArgs, common: &Common) -> anyhow::Result<ExportFormat> {
    if let Some(format) = arguments.format {
        return Ok(format);
    }
    let extension = common::file(common).map(destination::content_extension).unwrap_or_default();
    let name = if matches!(&*extension, "csv" | "parquet") { &extension } else { "ndjson" };
    ExportFormat::named(name).map_err(anyhow::Error::msg)
}

/// Writes the selected messages. With `--pretty`, their lines become one document.
fn write(
    arguments: &ExportArgs,
    traits: FormatTraits,
    lines: input::Write<'_>,
    common: &Common,
) -> anyhow::Result<End> {
    let numbers = &arguments.selection.message;
    if !arguments.pretty {
        return input::read_as(traits, numbers, lines, common);
    }
    let document: input::Write<'_> = &|input, options, out| {
        let mut document = JsonDocument::new(out);
        let summary = lines(input, options, &mut document)?;
        document.finish()?;
        Ok(summary)
    };
    input::read_as(FormatTraits { is_whole: true, ..traits }, numbers, document, common)
}
