//! `kafkascope export`: messages as JSON, or as tables.

use std::io;

use anyhow::{Context as _, bail};
use kafkascope_formats::exchanges;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::json_document::JsonDocument;
use kafkascope_formats::tables::{self, Precedence, Table, TableFormat, TableLayout};
use kafkascope_pipeline::{Input, Summary};

use super::args::{ExportArgs, ExportFormat};
use super::context::Context;
use super::exit::End;
use super::formats::Format as _;
use super::reading::{self, FormatTraits};

pub(super) fn run(arguments: &ExportArgs, context: &Context) -> anyhow::Result<End> {
    let is_table = arguments.table.is_some() || !arguments.columns.is_empty() || !arguments.fields.is_empty();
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
    let table = arguments.table.unwrap_or_else(|| table_for(arguments.exchanges, &arguments.fields, context));
    // A chosen column keeps the value that the command writes without --fields.
    let replaces_json = arguments.table.is_none() && format == TableFormat::Ndjson;
    let precedence = if replaces_json { Precedence::Fields } else { Precedence::Table };
    let mut layout = choose(TableLayout::new(table, format), &arguments.fields, precedence, context)?;
    for name in &arguments.columns {
        let added = layout.add_column(name, context.input.catalog).map_err(anyhow::Error::msg);
        added.with_context(|| format!("--columns {name}"))?;
    }
    write(arguments, traits_of(&layout), &|input, options, out| write_table(&layout, input, options, out), context)
}

/// The table of messages, unless exchanges or their properties are asked for.
pub(super) fn table_for(has_exchanges: bool, fields: &[String], context: &Context) -> Table {
    if has_exchanges {
        return Table::Exchanges;
    }
    let table = TableLayout::table_for(fields);
    if table == Table::Exchanges {
        context.terminal.note("each row is a request with its response, because a field is a property of exchanges");
    }
    table
}

/// The table with only the columns of `--fields`, if there are any.
pub(super) fn choose(
    layout: TableLayout,
    names: &[String],
    precedence: Precedence,
    context: &Context,
) -> anyhow::Result<TableLayout> {
    if names.is_empty() {
        return Ok(layout);
    }
    layout.chosen(names, precedence, context.input.catalog).map_err(anyhow::Error::msg).context("invalid --fields")
}

pub(super) fn traits_of(layout: &TableLayout) -> FormatTraits {
    FormatTraits {
        has_exchanges: layout.table == Table::Exchanges,
        selects_records: layout.table.has_records(),
        is_whole: layout.format.file_type().is_binary(),
        ..FormatTraits::default()
    }
}

pub(super) fn write_table(
    layout: &TableLayout,
    input: Input<'_, 'static>,
    options: &FormatOptions<'static>,
    out: &mut dyn io::Write,
) -> io::Result<Summary> {
    let write = if layout.table == Table::Exchanges { exchanges::write_table } else { tables::write };
    write(input, layout.clone(), options, out)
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
