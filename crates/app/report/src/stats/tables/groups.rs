//! The tables of groups and of their rebalances.

use std::cmp::Reverse;

use kafkascope_document::{Cell, Columns, Counted, Table};
use kafkascope_models::model::{Cause, Group, Rebalance};
use kafkascope_models::observation::{Client, Symbol};

use crate::stats::entry::Entry;
use crate::stats::source::Source;

pub(in crate::stats) const LAG_LEGEND: &str = "Lag counts offsets from the last commit to the end of the log";

/// The groups with the most rebalances come first.
pub(in crate::stats) fn table(source: &Source<'_, '_>) -> Table {
    let models = source.models;
    let mut groups: Vec<_> = models.groups.all().filter(|(_, group)| group.is_selected).collect();
    groups.sort_by_cached_key(|(_, group)| Reverse(group.captured_rebalances()));
    let durations = models.groups.rebalance_durations();
    let rows = Entry::in_order(groups, models.groups.others().filter(|group| group.is_selected));
    let lags = models.partitions.group_lags(|topic| models.is_gone(topic));

    let mut columns = Columns::<Entry<'_, Symbol, Group>>::new(Counted::AllMessages, source.filtering());
    columns.add("group", "Group", |row| row.name(|group| source.name(*group))).counts(Counted::Name);
    columns.add("protocol", "Protocol", |row| row.stats.protocol.name()).priority(3);
    columns.add("members", "Member ids", |row| Cell::unless_zero(row.stats.members));
    columns.add("generations", "Generations", |row| Cell::unless_zero(row.stats.generation_count())).priority(4);
    columns.add_measured("rebalances", "Rebalances", |row| models.groups.rebalance_count(row.stats));
    columns.add_measured("rebalance_max_ms", "Longest rebalance", |row| durations.get(row.key?)?.longest()).priority(2);
    columns.add_measured("lag", "Lag", |row| lags.get(row.key?)?.total).priority(1).counts(Counted::SelectedReaders);
    columns
        .add("partitions_without_lag", "Partitions with unknown lag", |row| {
            Some(Cell::unless_zero(lags.get(row.key?)?.unknown))
        })
        .priority(1)
        .counts(Counted::SelectedReaders);
    source.add_cluster(&mut columns, |row| row.key.copied());
    columns.table_with("Groups", &rows, Entry::annotate)
}

pub(in crate::stats) fn rebalances(source: &Source<'_, '_>) -> Table {
    let mut rows: Vec<_> = source.models.groups.rebalances().filter(|rebalance| rebalance.is_selected).collect();
    rows.sort_by_key(|rebalance| rebalance.start());
    let client_id = |client| if let Client::Id(id) = client { Some(source.name(id)) } else { None };

    let mut columns = Columns::<&Rebalance>::new(Counted::AllMessages, source.filtering());
    columns.add("time", "Time", |row| source.time(row.start()));
    columns.add("group", "Group", |row| source.name(row.group)).counts(Counted::Name);
    columns.add("protocol", "Protocol", |row| row.protocol.name()).priority(6);
    columns.add("generation", "Generation", |row| Cell::Id(row.generation)).priority(3);
    columns.add_measured("duration_ms", "Duration", |row| row.duration());
    columns.add("members", "Members", |row| row.size).priority(4);
    columns.add("cause", "Cause", |row| row.cause().map(Cause::name));
    columns.add("client_id", "Client", |row| client_id(row.client()?)).priority(1);
    columns.add("reason", "Reason", |row| Some(source.name(row.origin?.reason?))).priority(2);
    columns.add("message", "Message", |row| Cell::id(Some(row.message))).priority(5);
    source.add_cluster(&mut columns, |row| Some(row.group));
    columns.table("Rebalances", &rows)
}
