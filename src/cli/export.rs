//! `kafkascope export`: messages as JSON, or as tables.

use anyhow::{Context as _, bail};
use kafkascope_formats::exchanges;
use kafkascope_formats::json_document::JsonDocument;
use kafkascope_formats::tables::{self, FieldColumn, Table, TableFormat, TableLayout};

use super::args::{ExportArgs, ExportFormat};
use super::context::Context;
use super::exit::End;
use super::formats::Format as _;
use super::reading::{self, FormatTraits};

pub(super) fn run(arguments: &ExportArgs, context: &Context) -> anyhow::Result<End> {
    let is_table = arguments.table.is_some() || !arguments.columns.is_empty();
    let format = match arguments.format_for(context.output.file())? {
        ExportFormat::Messages(format) if !is_table => {
            let format = if arguments.exchanges { exchanges::json_format(format) } else { format };
            return write(arguments, FormatTraits::of(format), &format.write, context);
        }
        ExportFormat::Messages(format) if format.name == "ndjson" => TableFormat::Ndjson,
        ExportFormat::Messages(format) => bail!("tables can't be written as {}", format.name),
        ExportFormat::Table(_) if arguments.pretty => bail!("--pretty indents JSON; leave it out for CSV and Parquet"),
        ExportFormat::Table(format) => format,
    };
    let table = arguments.table.unwrap_or(if arguments.exchanges { Table::Exchanges } else { Table::Messages });
    let catalog = context.input.catalog;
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
        is_whole: format.file_type().is_binary(),
        ..FormatTraits::default()
    };
    let write_table = if traits.has_exchanges { exchanges::write_table } else { tables::write };
    write(arguments, traits, &|input, options, out| write_table(input, layout.clone(), options, out), context)
}

/// Writes the selected messages. With `--pretty`, their lines become one document.
fn write(
    arguments: &ExportArgs,
    traits: FormatTraits,
    lines: reading::Write<'_>,
    context: &Context,
) -> anyhow::Result<End> {
    if !arguments.pretty {
        return reading::read_as(traits, lines, context);
    }
    let document: reading::Write<'_> = &|input, options, out| {
        let mut document = JsonDocument::new(out);
        let summary = lines(input, options, &mut document)?;
        document.finish()?;
        Ok(summary)
    };
    reading::read_as(FormatTraits { is_whole: true, ..traits }, document, context)
}
