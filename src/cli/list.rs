//! `kafkascope list` and `kafkascope records`: a line for each message, exchange, change or record.

use kafkascope_formats::list::fields;
use kafkascope_formats::{fold, records};
use kafkascope_query::filter::Field;

use super::args::{ListArgs, RecordsArgs};
use super::context::Context;
use super::exit::End;
use super::filter;
use super::reading::{self, FormatTraits, Write};

pub(super) fn run(arguments: &ListArgs, context: &Context) -> anyhow::Result<End> {
    let columns = filter::columns(&arguments.fields, context.input.catalog)?;
    if arguments.fold {
        let format = arguments.format.unwrap_or_default();
        let write: Write<'_> = &|input, options, out| fold::write(input, format, columns.as_ref(), options, out);
        let traits = FormatTraits { has_exchanges: true, is_whole: true, ..FormatTraits::default() };
        return reading::read_as(traits, write, context);
    }
    let Some(columns) = columns else { return reading::read(arguments.format(), context) };
    // An id in the place of a topic's name is still true, but a cluster that is guessed from a part may be wrong.
    let traits = FormatTraits { is_browsed: !columns.has(&Field::Cluster), ..FormatTraits::default() };
    reading::read_as(traits, &|input, options, out| fields::write(input, &columns, options, out), context)
}

pub(super) fn records(arguments: &RecordsArgs, context: &Context) -> anyhow::Result<End> {
    let traits = FormatTraits { selects_records: true, ..FormatTraits::browsed() };
    reading::read_as(traits, &|input, options, out| records::write(input, arguments.format, options, out), context)
}
