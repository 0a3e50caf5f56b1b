//! The table of topics. What applications write and read comes before what is only replicated.

use kafkascope_document::{Cell, Columns, Counted, Heading, Table};
use kafkascope_models::model::{Topic, Volume};
use kafkascope_models::observation::Symbol;
use kafkascope_models::stats::Links;
use kafkascope_protocol::dissect::Codec;
use kafkascope_query::history::Role;

use crate::stats::entry::Entry;
use crate::stats::source::{NO_CLIENT_ID, Source};

/// Without this, readers would take the records for those that the topic has gained, or that applications have got.
pub(in crate::stats) const RECORDS_LEGEND: &str =
    "Records count each time they are sent, also if refused or fetched again";

/// The key and the title of the column that says which topics are deleted.
const DELETED: &str = "deleted";
const NOTE: &str = "Note";

/// The columns in overviews. They show the bytes by direction, because a sum with replication would mislead.
pub(in crate::stats) static IN_OVERVIEW: &[Heading] = &[
    Heading::new("topic", "Topic", 0),
    Heading::new(DELETED, NOTE, 0),
    Heading::new("records_produced", "Records in", 0),
    Heading::new("records_fetched", "Records out", 0),
    Heading::new("bytes_in", "Bytes in", 1),
    Heading::new("bytes_out", "Bytes out", 1),
    Heading::new("bytes_replicated", "Replicated", 2),
    Heading::new("batch_bytes", "Mean batch", 6),
    Heading::new("codecs", "Codec", 7),
    Heading::new("producers", "Producers", 3),
    Heading::new("consumers", "Consumers", 4),
    Heading::new("cluster", "Cluster", 1),
];

pub(in crate::stats) fn table(source: &Source<'_, '_>) -> Table {
    let rows = Entry::ranked(&source.models.partitions.topics, |Topic { volume, .. }| {
        (volume.produced_bytes.saturating_add(volume.fetched_bytes), volume.replicated_bytes)
    });

    let mut columns = Columns::<Entry<'_, Symbol, Topic>>::new(Counted::Selected, source.filtering());
    columns.add("topic", "Topic", |row| row.name(|topic| source.name(*topic))).counts(Counted::Name);
    columns
        .add("records_produced", "Records in", |row| row.stats.volume.known(Role::Produced, row.stats.volume.produced));
    columns
        .add("records_fetched", "Records out", |row| row.stats.volume.known(Role::Fetched, row.stats.volume.fetched));
    columns.add("bytes", "Bytes", |row| Some(Cell::Size(row.stats.volume.known_total()?.bytes))).priority(5);
    columns.add("batches", "Batches", |row| Some(u64::from(row.stats.volume.known_total()?.batches))).priority(8);
    columns.add("batch_bytes", "Mean batch", |row| mean_batch_size(&row.stats.volume)).priority(6);
    columns.add("codecs", "Codec", |row| codecs(&row.stats.volume)).priority(7);
    columns.add("producers", "Producers", |row| client_ids(source, &row.stats.producers)).priority(3);
    columns.add("consumers", "Consumers", |row| client_ids(source, &row.stats.consumers)).priority(4);
    columns
        .add("records_replicated", "Replicated", |row| {
            row.stats.volume.known(Role::Replicated, row.stats.volume.replicated)
        })
        .priority(10);
    columns
        .add("bytes_in", "Bytes in", |row| {
            row.stats.volume.known(Role::Produced, row.stats.volume.produced_bytes).map(Cell::Size)
        })
        .priority(11);
    columns
        .add("bytes_out", "Bytes out", |row| {
            row.stats.volume.known(Role::Fetched, row.stats.volume.fetched_bytes).map(Cell::Size)
        })
        .priority(11);
    columns
        .add("bytes_replicated", "Bytes replicated", |row| {
            row.stats.volume.known(Role::Replicated, row.stats.volume.replicated_bytes).map(Cell::Size)
        })
        .priority(11);
    add_identity(source, &mut columns, |row| row.key.copied());
    add_deleted(source, &mut columns, |row| row.key.copied());
    let mut table = columns.table_with("Topics", &rows, Entry::annotate);
    table.notes.extend(source.note_on_records.clone());
    table
}

/// Adds the columns that tell topics with the same name apart.
pub(super) fn add_identity<'a, R: 'a>(
    source: &'a Source<'_, '_>,
    columns: &mut Columns<'a, R>,
    topic: fn(&R) -> Option<Symbol>,
) {
    let names = &source.models.names;
    columns.add("topic_id", "Id", move |row| names.topic_id_text(topic(row)?)).priority(12).counts(Counted::Name);
    columns
        .add("inferred_topic_id", "Inferred id", move |row| names.inferred_id(topic(row)?))
        .priority(13)
        .counts(Counted::Name);
    source.add_cluster(columns, topic);
}

/// Adds a flag for programs. People get the topic's note instead, so they only see the column if a topic has one.
pub(super) fn add_deleted<'a, R: 'a>(
    source: &'a Source<'_, '_>,
    columns: &mut Columns<'a, R>,
    topic: fn(&R) -> Option<Symbol>,
) {
    let names = &source.models.names;
    let column = if source.is_for_programs {
        columns.add(DELETED, NOTE, move |row| topic(row).map(|topic| names.is_deleted(topic)))
    } else {
        columns.add(DELETED, NOTE, move |row| names.topic_note(topic(row)?))
    };
    column.counts(Counted::Name);
}

/// Arranges a table with topics for terminals: the notes follow their names.
pub(in crate::stats) fn set_note_beside_name(table: &mut Table) {
    if let Some(name) = table.columns.iter().position(|column| column.heading.key == "topic")
        && let Some(note) = table.columns.iter().position(|column| column.heading.title == NOTE)
        && let Some(after_name) = table.columns.get_mut(name + 1..=note)
    {
        after_name.rotate_right(1);
    }
}

fn mean_batch_size(volume: &Volume) -> Option<Cell> {
    volume.total.batch_bytes.checked_div(volume.total.batches.into()).map(Cell::Size)
}

fn codecs(volume: &Volume) -> Cell {
    Cell::names(volume.total.codecs().map(Codec::name), false)
}

fn client_ids(source: &Source<'_, '_>, clients: &Links) -> Cell {
    let name = |link: &u32| Topic::client_id(*link).map_or_else(|| NO_CLIENT_ID.to_owned(), |id| source.name(id));
    Cell::names(clients.rows.iter().map(name), clients.has_more)
}
