//! The table of partitions. It is sorted by topic and number, so that uneven partitions stand out.

use foldhash::HashMap;
use kafkascope_base::measured::Measured;
use kafkascope_document::{Cell, Columns, Counted, Row, Table};
use kafkascope_models::model::{Consumers, Cursor, Models, Offset, Partition, PartitionLag};
use kafkascope_models::observation::{Place, Symbol};
use kafkascope_query::history::Role;

use super::topics::{add_deleted, add_identity};
use crate::stats::entry::OTHERS;
use crate::stats::source::Source;

const LAG_LEGEND: &str = "Lag counts from the slowest group's commit to Log end";
const FETCH_LAG_LEGEND: &str =
    "Fetch lag counts from the slowest consumer's position to Log end or, if it has left, to the end at that time";

struct PartitionRow<'a> {
    /// `None` in the row of the others.
    place: Option<Place>,
    partition: &'a Partition,
    lag: Option<LargestLag>,
    fetch_lag: Option<LargestLag>,
}

/// The lag of a group, or the fetch lag of a client.
#[derive(Clone, Copy)]
struct LargestLag {
    offsets: Measured<u64>,
    group: Option<Symbol>,
    client_id: Option<Symbol>,
}

pub(in crate::stats) fn table(source: &Source<'_, '_>) -> Table {
    let models = source.models;
    let end_to_end = |row: &PartitionRow<'_>, percent| row.partition.end_to_end.percentile(percent).map(Cell::Duration);

    let mut columns = Columns::<PartitionRow<'_>>::new(Counted::Selected, source.filtering());
    columns
        .add("topic", "Topic", |row| row.topic().map_or_else(|| OTHERS.to_owned(), |topic| source.name(topic)))
        .counts(Counted::Name);
    columns.add("partition", "Partition", |row| row.place.map(|(_, number)| Cell::Id(number))).counts(Counted::Name);
    columns
        .add("leader", "Leader", |row| models.nodes.leader(row.place?).map(Cell::Id))
        .priority(3)
        .counts(Counted::AllMessages);
    columns.add("records_produced", "Records in", |row| {
        row.partition.volume.known(Role::Produced, row.partition.volume.produced)
    });
    columns.add("records_fetched", "Records out", |row| {
        row.partition.volume.known(Role::Fetched, row.partition.volume.fetched)
    });
    columns
        .add("records_replicated", "Replicated", |row| {
            row.partition.volume.known(Role::Replicated, row.partition.volume.replicated)
        })
        .priority(9);
    columns.add("bytes", "Bytes", |row| Some(Cell::Size(row.partition.volume.known_total()?.bytes))).priority(7);
    columns
        .add("high_watermark", "Watermark", |row| Cell::id(row.partition.high_watermark.map(Offset::get)))
        .priority(8)
        .counts(Counted::AllMessages);
    columns
        .add("last_stable_offset", "Stable", |row| Cell::id(row.partition.last_stable_offset.map(Offset::get)))
        .priority(8)
        .counts(Counted::AllMessages);
    // Only programs get this column, because it is one of two figures. People get both.
    columns
        .add_measured("lag", "Lag or fetch lag", |row| Some(row.slowest()?.offsets))
        .hidden_if_all(|_| true)
        .counts(Counted::SelectedReaders);
    columns.add("end_to_end_p50_ms", "End-to-end p50", |row| end_to_end(row, 50)).priority(5);
    columns.add("end_to_end_p99_ms", "End-to-end p99", |row| end_to_end(row, 99)).priority(6);
    columns.add("share_percent", "Share %", |row| row.share_of_topic(models).map(Cell::Float)).priority(2);
    columns
        .add("lag_group", "Slowest group", |row| Some(source.name(row.slowest()?.group?)))
        .priority(10)
        .counts(Counted::SelectedReaders);
    columns
        .add("broker", "Broker", |row| Some(row.partition.broker?.to_string()))
        .priority(11)
        .counts(Counted::AllMessages);
    columns
        .add("lag_client", "Slowest client", |row| Some(source.name(row.slowest()?.client_id?)))
        .priority(10)
        .counts(Counted::SelectedReaders);
    add_identity(source, &mut columns, PartitionRow::topic);
    columns
        .add("log_end", "Log end", |row| Cell::id(row.partition.available_end().map(Offset::get)))
        .priority(2)
        .counts(Counted::AllMessages);
    columns.start_counting(Counted::SelectedReaders);
    columns.add_measured("group_lag", "Lag", |row| Some(row.lag?.offsets)).priority(1);
    columns.add_measured("fetch_lag", "Fetch lag", |row| Some(row.fetch_lag?.offsets)).priority(1);
    add_deleted(source, &mut columns, PartitionRow::topic);

    let rows = rows(models);
    let mut table =
        columns.table_with("Partitions", &rows, |row| Row { is_others: row.place.is_none(), ..Row::default() });
    if rows.iter().any(|row| row.lag.is_some()) {
        table.notes.push(LAG_LEGEND.to_owned());
    }
    if rows.iter().any(|row| row.fetch_lag.is_some()) {
        table.notes.push(FETCH_LAG_LEGEND.to_owned());
    }
    table.notes.extend(source.note_on_records.clone());
    table
}

fn rows(models: &Models) -> Vec<PartitionRow<'_>> {
    let names = &models.names;
    let all = &models.partitions.partitions;
    let mut used: Vec<_> = all.rows().filter(|(_, partition)| partition.is_used).collect();
    used.sort_by_cached_key(|((topic, number), _)| {
        (names.bytes(*topic), names.cluster(*topic), names.generation(*topic), *number)
    });

    let group_lags = largest_group_lags(models);
    let cursors = models.partitions.cursors.current(names);
    let mut rows = Vec::new();
    for (place @ (topic, _), partition) in used {
        if models.is_gone(*topic) {
            rows.push(PartitionRow { place: Some(*place), partition, lag: None, fetch_lag: None });
            continue;
        }
        let cursors = cursors.get(place).map_or_default(Vec::as_slice);
        let lag = group_lags.get(place).copied();
        let mut fetch_lag = largest_fetch_lag(models, *place, cursors, Consumers::Present);
        // A consumer that has left is only of interest if nothing else is known.
        if lag.is_none() && fetch_lag.is_none() {
            fetch_lag = largest_fetch_lag(models, *place, cursors, Consumers::IncludingFormer);
        }
        rows.push(PartitionRow { place: Some(*place), partition, lag, fetch_lag });
    }
    rows.extend(all.others().filter(|partition| partition.is_used).map(|partition| PartitionRow {
        place: None,
        partition,
        lag: None,
        fetch_lag: None,
    }));
    rows
}

fn largest_group_lags(models: &Models) -> HashMap<Place, LargestLag> {
    let mut largest = HashMap::<Place, LargestLag>::default();
    for PartitionLag { group, place, lag } in models.partitions.lags() {
        let Some(offsets) = lag else { continue };
        if largest.get(&place).is_none_or(|known| offsets.value > known.offsets.value) {
            largest.insert(place, LargestLag { offsets, group: Some(group), client_id: None });
        }
    }
    largest
}

fn largest_fetch_lag(models: &Models, place: Place, cursors: &[&Cursor], among: Consumers) -> Option<LargestLag> {
    let (cursor, offsets) = models.slowest_reader(place, cursors, among)?;
    Some(LargestLag { offsets, group: None, client_id: cursor.instance.id })
}

impl PartitionRow<'_> {
    /// The larger of the lag and the fetch lag.
    fn slowest(&self) -> Option<LargestLag> {
        match (self.lag, self.fetch_lag) {
            (Some(group), Some(client)) if client.offsets.value > group.offsets.value => Some(client),
            (group, client) => group.or(client),
        }
    }

    fn topic(&self) -> Option<Symbol> {
        self.place.map(|(topic, _)| topic)
    }

    /// The partition's percentage of its topic's produced records or else of its fetched or replicated ones.
    fn share_of_topic(&self, models: &Models) -> Option<f64> {
        let own = &self.partition.volume;
        let all = &models.partitions.topics.get(&self.topic()?)?.volume;
        percentage(own.produced, all.produced)
            .or_else(|| percentage(own.fetched, all.fetched))
            .or_else(|| percentage(own.replicated, all.replicated))
    }
}

/// Rounds to one decimal. `None` if the whole is 0.
fn percentage(part: u64, whole: u64) -> Option<f64> {
    let per_mille = (u128::from(part) * 1000 + u128::from(whole / 2)).checked_div(whole.into())?;
    Some(f64::from(u32::try_from(per_mille).ok()?) / 10.0)
}
