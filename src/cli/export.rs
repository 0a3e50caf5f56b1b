//! `kafkascope export`: messages as JSON, or as tables.

use anyhow::{Context as _, bail};
use kafkascope_formats::exchanges;
use kafkascope_formats::json_document::JsonDocument;
use kafkascope_formats::tables::{self, Precedence, Table, TableFormat, TableLayout};
use kafkascope_report::preparation::Selected;

use super::args::{ExportArgs, ExportFormat};
use super::context::Context;
use super::formats::Format as _;
use super::reading::{FormatTraits, Printer};

pub(super) fn printer(arguments: &ExportArgs, context: &Context) -> anyhow::Result<Printer> {
    let printer = lines_or_table(arguments, context)?;
    Ok(if arguments.pretty { as_document(printer) } else { printer })
}

fn lines_or_table(arguments: &ExportArgs, context: &Context) -> anyhow::Result<Printer> {
    let is_table = arguments.table.is_some() || !arguments.columns.is_empty() || !arguments.fields.is_empty();
    let format = match arguments.format_for(context.output.file())? {
        ExportFormat::Messages(format) if !is_table => {
            let format = if arguments.exchanges { exchanges::json_format(format) } else { format };
            return Ok(Printer::new(FormatTraits::of(format), format.write));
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
    Ok(table_printer(layout))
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

pub(super) fn table_printer(layout: TableLayout) -> Printer {
    let traits = FormatTraits {
        selected: match layout.table {
            Table::Exchanges => Selected::Exchanges,
            Table::Batches => Selected::Batches,
            Table::Records => Selected::Records,
            Table::Messages | Table::Fields => Selected::Messages,
        },
        is_whole: layout.format.file_type().is_binary(),
        shows_groups: layout.shows_groups(),
        ..FormatTraits::default()
    };
    let write = if layout.table == Table::Exchanges { exchanges::write_table } else { tables::write };
    Printer::new(traits, move |input, options, out| write(input, layout.clone(), options, out))
}

/// `--pretty`: the lines become one document.
fn as_document(lines: Printer) -> Printer {
    Printer::new(FormatTraits { is_whole: true, ..lines.traits }, move |input, options, out| {
        let mut document = JsonDocument::new(out);
        let summary = (lines.write)(input, options, &mut document)?;
        document.finish()?;
        Ok(summary)
    })
}
