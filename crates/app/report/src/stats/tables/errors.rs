//! The table of error codes. Those that are only routine come last.

use kafkascope_document::{Cell, Columns, Counted, Table};
use kafkascope_models::stats::{ERROR_IN_TOKEN, ErrorStats, Links};
use kafkascope_query::names::{TOKEN_REFUSAL, code_name};

use crate::stats::entry::Entry;
use crate::stats::source::Source;

pub(in crate::stats) fn table(source: &Source<'_, '_>) -> Table {
    let catalog = source.decoding.catalog;
    let rows = Entry::ranked(&source.statistics.errors, |error| (error.responses - error.routine, error.routine));

    let name = |code: &i64| match *code {
        ERROR_IN_TOKEN => Cell::text(TOKEN_REFUSAL),
        code => Cell::text(&code_name(catalog, "ErrorCode", code)),
    };

    let mut columns = Columns::<Entry<'_, i64, ErrorStats>>::new(Counted::Selected, source.filtering());
    columns.add("error", "Error", |row| row.name(name)).counts(Counted::Name);
    columns.add("count", "Responses", |row| row.stats.responses);
    columns.add("apis", "APIs", |row| api_names(source, &row.stats.apis)).priority(2);
    columns.add("clients", "Clients", |row| source.client_ids(&row.stats.clients)).priority(1);
    columns.add("routine", "Of them routine", |row| row.stats.routine);
    columns.table_with("Errors", &rows, Entry::annotate)
}

/// Explains why the other tables have fewer errors, if they do.
pub(in crate::stats) fn legend(source: &Source<'_, '_>) -> Option<String> {
    let has_routine = source.statistics.errors.rows().any(|(_, error)| error.routine > 0);
    has_routine.then(|| "Routine ones are steps of the protocol, and don't count as Errors above".to_owned())
}

fn api_names(source: &Source<'_, '_>, apis: &Links) -> Cell {
    let names = apis.rows.iter().filter_map(|row| source.statistics.apis.key(*row));
    Cell::names(names.copied(), apis.has_more)
}
