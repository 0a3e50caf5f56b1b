//! `kafkascope list` and `kafkascope records`: a line for each message, exchange, change or record.

use anyhow::bail;
use kafkascope_formats::fold::{self, FoldFormat};
use kafkascope_formats::grouping::FieldColumns;
use kafkascope_formats::list::fields;
use kafkascope_formats::records::{self, RecordsFormat};
use kafkascope_formats::tables::{Precedence, Table, TableFormat, TableLayout};
use kafkascope_formats::time_format::TimeFormat;
use kafkascope_query::filter::Field;
use kafkascope_report::events;
use kafkascope_report::preparation::Selected;

use super::args::{ListArgs, RecordsArgs};
use super::context::Context;
use super::formats::ListFormat;
use super::reading::{FormatTraits, Printer};
use super::{export, filter};

pub(super) fn printer(arguments: &ListArgs, context: &Context) -> anyhow::Result<Printer> {
    if arguments.fold {
        return folded(arguments, context);
    }
    if arguments.events {
        let mut printer = match arguments.format.unwrap_or_default() {
            ListFormat::Text => Printer::browsed(&events::FORMAT),
            ListFormat::Ndjson => Printer::browsed(&events::NDJSON),
            ListFormat::Csv => bail!("--events has no CSV; use --format ndjson"),
        };
        // Whoever follows a file wants to see them as they happen.
        printer.traits.is_report = !context.input.follow;
        return Ok(printer);
    }
    let format = match arguments.format.unwrap_or_default() {
        ListFormat::Text => return lines(arguments, context),
        ListFormat::Ndjson => TableFormat::Ndjson,
        ListFormat::Csv => TableFormat::Csv,
    };
    let table = export::table_for(arguments.exchanges, &arguments.fields, context);
    let layout = export::choose(TableLayout::new(table, format), &arguments.fields, Precedence::Fields, context)?;
    Ok(export::table_printer(layout))
}

fn folded(arguments: &ListArgs, context: &Context) -> anyhow::Result<Printer> {
    let columns = filter::columns(&arguments.fields, context)?;
    let format = match arguments.format.unwrap_or_default() {
        ListFormat::Text => FoldFormat::Text,
        ListFormat::Ndjson => FoldFormat::Ndjson,
        ListFormat::Csv => {
            bail!("--fold has no CSV; use --format ndjson, or `kafkascope stats --by FIELD --format csv`")
        }
    };
    let traits = FormatTraits {
        selected: Selected::Exchanges,
        is_whole: true,
        // --count is for a quick look, and the inference needs all messages. A field may have been chosen for the id.
        wants_inferred_names: context.input.count.is_none() && columns.is_none(),
        notes_inferences: format == FoldFormat::Text,
        shows_groups: columns.as_ref().is_some_and(FieldColumns::shows_groups),
        ..FormatTraits::default()
    };
    Ok(Printer::new(traits, move |input, options, out| fold::write(input, format, columns.as_ref(), options, out)))
}

fn lines(arguments: &ListArgs, context: &Context) -> anyhow::Result<Printer> {
    if arguments.exchanges && !arguments.fields.is_empty() {
        bail!("the fields of exchanges are a table; add --format csv or --format ndjson");
    }
    let Some(columns) = filter::columns(&arguments.fields, context)? else {
        return Ok(Printer::browsed(arguments.format()));
    };
    // An id in the place of a topic's name is still true, but a cluster that is guessed from a part may be wrong.
    let traits = FormatTraits {
        shows_groups: columns.shows_groups(),
        is_browsed: !columns.fields().any(Field::is_proven_late),
        ..FormatTraits::default()
    };
    Ok(Printer::new(traits, move |input, options, out| fields::write(input, &columns, options, out)))
}

pub(super) fn records(arguments: &RecordsArgs, context: &Context) -> anyhow::Result<Printer> {
    if context.output.style.time == Some(TimeFormat::Delta) {
        context.terminal.note("records have no --time delta; their times count from the first packet");
    }
    let format = arguments.format;
    let chosen = match format {
        _ if arguments.fields.is_empty() => None,
        RecordsFormat::Value => bail!("--format value has no fields; leave out one of the two options"),
        // In text, as in CSV, the values of a field are separated by commas.
        RecordsFormat::Text => Some(TableFormat::Csv),
        RecordsFormat::Ndjson => Some(TableFormat::Ndjson),
    };
    let choose = |format| {
        export::choose(TableLayout::new(Table::Records, format), &arguments.fields, Precedence::Table, context)
    };
    let layout = chosen.map(choose).transpose()?;
    let shows_groups = layout.as_ref().is_some_and(TableLayout::shows_groups);
    let traits = FormatTraits { selected: Selected::Records, shows_groups, ..FormatTraits::browsed() };
    Ok(Printer::new(traits, move |input, options, out| records::write(input, format, layout.clone(), options, out)))
}
