//! The table of the partitions of the topics in a scope. A partition has a row for each of its readers.

use std::cmp::Reverse;
use std::sync::Arc;

use foldhash::HashSet;
use kafkascope_base::table::Align;
use kafkascope_document::{Columns, Link, NextRecord, Phrase, Row, Scope, Style, Table};
use kafkascope_models::model::{Leadership, Subject};
use kafkascope_models::observation::{Facet, Place, Shape, Symbol};
use kafkascope_models::scene::{Balance, Flow, Inflow, Outflow, Progress, Stage, commit_rate, replicated};
use serde_json::Value;

use super::cells;
use crate::describe::facts::{COUNTED, Facts};
use crate::describe::ranking::{MAX_READERS, State, is_chosen_reader};
use crate::describe::values::{instance, rounded};
use crate::describe::{Ordered, lag, nodes};
use crate::wording::{any_amount, joined, size};

const MAX_ROWS: usize = 9;
/// With more topics in the scope, their partitions aren't listed.
const MAX_TOPICS: usize = 3;
/// The record format since Kafka 0.11, which isn't worth a mention.
const CURRENT_FORMAT: &str = "2";

#[derive(Clone, Copy)]
struct PartitionRow<'a> {
    topic: Symbol,
    number: i64,
    /// `None` if the partition only occurs in metadata.
    inflow: Option<&'a Inflow<'a>>,
    /// What its records look like.
    shape: Shape,
    leadership: Option<&'a Leadership>,
    reading: Option<Reading<'a>>,
    /// The table has several topics.
    names_topic: bool,
    is_first_of_partition: bool,
}

/// A reader of a topic, and its progress in one partition.
#[derive(Clone, Copy)]
struct Reading<'a> {
    reader: &'a Outflow<'a>,
    progress: &'a Progress<'a>,
}

/// A partition that gets rows if there is room.
struct Candidate<'a> {
    place: Place,
    readings: Vec<Reading<'a>>,
    written: Option<u64>,
    state: State,
}

/// The columns about a partition. In JSON, they are in `flows.topics[].partitions[]`.
fn partition_columns<'a>(facts: &'a Facts<'a>) -> Columns<'a, PartitionRow<'a>> {
    let mut columns = Columns::<PartitionRow<'a>>::new(COUNTED, facts.filtering());
    columns.add("partition", "Partition", |row| row.name(facts)).align(Align::Left).in_json(|row| row.number);
    columns.add("cluster", "Cluster", |row| row.cluster(facts)).priority(6).not_in_json();
    columns.add("leader", "Leader", |row| row.leader(facts).map(Phrase::words)).priority(4).not_in_json();
    columns.add("in_sync", "ISR", |row| shrunken_isr(row.leadership?)).not_in_json();
    columns.add("written", "Written", |row| cells::total(row.inflow?.total())).not_in_json();
    columns.add("codecs", "Codec", |row| codecs(row.shape)).priority(2).in_json(|row| row.facet(Facet::Codec));
    columns.add("keys", "Keys", |row| missing_keys(row.shape)).priority(5).in_json(|row| row.facet(Facet::Keys));
    columns.add("values", "Values", |row| values(row.shape)).priority(1).in_json(|row| row.facet(Facet::Values));
    columns
        .add("largest_record", "Largest", |row| largest(row.shape))
        .priority(1)
        .in_json(|row| largest_record(row.shape));
    columns.add_json("largest_batch", |row| largest_batch(row.shape));
    columns.add_json("written_per_second", |row| row.inflow?.written?.records_per_second.map(rounded));
    columns
}

/// The columns about a reader of a partition. In JSON, they are in `flows.topics[].consumers[].partitions[]`.
fn reader_columns<'a>(facts: &'a Facts<'a>) -> Columns<'a, PartitionRow<'a>> {
    let flows = facts.flows;
    let mut columns = Columns::<PartitionRow<'a>>::new(COUNTED, facts.filtering());
    columns
        .add("client", "Consumer", |row| Some(row.reading?.consumer(facts).with_suffix(&row.reading?.until(facts))))
        .in_json(|row| Some(instance(facts.names, row.progress()?.holder?)));
    columns.add("fetched", "Fetched", |row| cells::total(row.balance(facts)?.fetched)).not_in_json();
    columns.add("committed", "Committed", |row| cells::total(row.balance(facts)?.committed)).priority(3).not_in_json();
    columns
        .add("lag", "Lag", |row| cells::lag(row.balance(facts)?.lag.offsets))
        .in_json(|row| lag::offsets(row.progress()?.lag()));
    columns.add("fetch_lag", "Fetch lag", |row| cells::lag(row.balance(facts)?.notable_fetch_lag())).not_in_json();
    columns
        .add("remark", "Remark", |row| lag::remark_of_partition(facts, row.progress()?).map(Phrase::words))
        .remark()
        .not_in_json();
    columns.add_json("partition", |row| row.number);
    columns.add_json("fetched_per_second", |row| Some(rounded(flows.rate(row.progress()?.fetched_records()?))));
    columns.add_json("committed_per_second", |row| commit_rate(&[row.progress()?], flows.period).map(rounded));
    columns.add_json("trend", |row| lag::trend_json(&[row.progress()?]));
    columns.add_json("stall", |row| lag::stall_json(row.progress()?));
    columns.add_json("group_lag", |row| lag::offsets(row.progress()?.lag_at(Stage::Committed)));
    columns.add_json("fetch_lag", |row| lag::offsets(row.progress()?.lag_at(Stage::Fetched)));
    columns.add_json("lag_bound", |row| lag::bound(row.progress()?.lag()));
    columns.add_json("group_lag_bound", |row| lag::bound(row.progress()?.lag_at(Stage::Committed)));
    columns.add_json("fetch_lag_bound", |row| lag::bound(row.progress()?.lag_at(Stage::Fetched)));
    columns
}

pub(in crate::describe) fn table(facts: &Facts<'_>) -> Table {
    let topics = listed_topics(facts);
    let by_name = |place @ (topic, _): Place| (facts.names.bytes(topic), place);
    let mut candidates = candidates(facts, &topics);
    candidates.sort_by_cached_key(|partition| {
        (partition.state.urgency(), Reverse(partition.written), by_name(partition.place))
    });

    let mut rows = Vec::new();
    let mut left_out = 0;
    for Candidate { place, readings, .. } in candidates {
        if rows.len() >= facts.limit(MAX_ROWS) {
            left_out += 1;
            continue;
        }
        let mut readings = readings.into_iter().take(facts.limit(MAX_READERS));
        let first = PartitionRow { names_topic: topics.len() > 1, ..PartitionRow::new(facts, place, readings.next()) };
        rows.push(first);
        rows.extend(readings.map(|reading| PartitionRow {
            reading: Some(reading),
            is_first_of_partition: false,
            ..first
        }));
    }
    rows.sort_by_cached_key(|row| by_name(row.place()));

    let columns = Columns::nested(partition_columns(facts), reader_columns(facts));
    let mut table = columns.table_with("Partitions", &rows, |row| row.annotate(facts));
    table.style = Style::Summary;
    table.notes.extend(any_amount(left_out, "more partition"));
    cells::pin_if_distinguishing(&mut table, "cluster");
    table
}

pub(super) fn json_of_topic(facts: &Facts<'_>, flow: &Flow<'_>) -> Value {
    let columns = partition_columns(facts);
    flow.partitions.iter().map(|inflow| columns.object(&PartitionRow::new(facts, inflow.place, None))).collect()
}

pub(super) fn json_of_reader(facts: &Facts<'_>, reader: &Outflow<'_>) -> Value {
    let columns = reader_columns(facts);
    let rows = reader
        .partitions
        .iter()
        .map(|progress| PartitionRow::new(facts, progress.place, Some(Reading { reader, progress })));
    rows.map(|row| columns.object(&row)).collect()
}

/// The topics in the focus and, if there is room, those with findings.
fn listed_topics(facts: &Facts<'_>) -> HashSet<Symbol> {
    let Some(focus) = facts.focus_on_flows() else { return HashSet::default() };
    let choices = [&focus.topics | &facts.marks.topics, focus.topics.clone()];
    choices.into_iter().find(|topics| topics.len() <= facts.limit(MAX_TOPICS)).unwrap_or_default()
}

fn candidates<'a>(facts: &Facts<'a>, topics: &HashSet<Symbol>) -> Vec<Candidate<'a>> {
    let mut by_place = Ordered::<Place, Vec<Reading<'a>>>::default();
    for flow in topics.iter().filter_map(|topic| facts.flows.topics.get(topic)) {
        by_place.extend(flow.partitions.iter().map(|inflow| (inflow.place, Vec::new())));
        for reader in flow.readers.iter().filter(|reader| is_chosen_reader(facts, reader)) {
            for progress in &reader.partitions {
                by_place.entry(progress.place).or_default().push(Reading { reader, progress });
            }
        }
    }
    for (place, _) in replicated(facts.models).filter(|((topic, _), _)| topics.contains(topic)) {
        by_place.entry(place).or_default();
    }
    let mut candidates = Vec::new();
    for (place, readings) in by_place {
        let written = inflow(facts, place).and_then(|inflow| inflow.written).map(|growth| growth.offsets);
        let state = if facts.marks.places.contains(&place) {
            State::Marked
        } else {
            State::of_log(written, readings.iter().map(|reading| State::of_progress(&[reading.progress])))
        };
        candidates.push(Candidate { place, readings, written, state });
    }
    candidates
}

fn inflow<'a>(facts: &Facts<'a>, (topic, number): Place) -> Option<&'a Inflow<'a>> {
    facts.flows.topics.get(&topic)?.partition(number)
}

impl<'a> PartitionRow<'a> {
    fn new(facts: &Facts<'a>, place @ (topic, number): Place, reading: Option<Reading<'a>>) -> Self {
        let inflow = inflow(facts, place);
        let shape = inflow.map_or_default(|inflow| inflow.shape);
        let leadership = facts.models.nodes.leadership(place);
        Self { topic, number, inflow, shape, leadership, reading, names_topic: false, is_first_of_partition: true }
    }

    fn place(&self) -> Place {
        (self.topic, self.number)
    }

    fn progress(&self) -> Option<&'a Progress<'a>> {
        Some(self.reading?.progress)
    }

    fn balance(&self, facts: &Facts<'_>) -> Option<Balance> {
        Some(Balance::of_partitions(facts.flows.topics.get(&self.topic)?, &[self.progress()?]))
    }

    fn facet(&self, facet: Facet) -> Value {
        self.shape.names(facet).collect()
    }

    fn name(&self, facts: &Facts<'_>) -> Phrase {
        let name = if self.names_topic {
            Phrase::name(facts.names.text(self.topic)).with_suffix(&format!("[{}]", self.number))
        } else {
            Phrase::figure(self.number.to_string(), self.number.unsigned_abs())
        };
        name.with_suffix(&facts.names.topic_suffix(self.topic))
    }

    fn cluster(&self, facts: &Facts<'_>) -> Option<Phrase> {
        if self.names_topic { cells::cluster(facts, facts.names.cluster(self.topic)) } else { None }
    }

    /// The leader by metadata, or else the broker that has served the partition.
    fn leader(&self, facts: &Facts<'_>) -> Option<String> {
        if self.leadership.is_some_and(Leadership::is_offline) {
            return Some("none".to_owned());
        }
        if let Some(id) = self.leadership.and_then(Leadership::leader) {
            return Some(id.to_string());
        }
        let inflow = self.inflow?;
        let consumers = inflow.account.readers.iter().flat_map(|reader| reader.shares.keys());
        let mut profiles = consumers.filter_map(|client| facts.description.clients.get(client));
        // A consumer with a rack may be served by a follower.
        if profiles.any(|client| client.setting("client.rack").is_some()) {
            return None;
        }
        Some(nodes::name_at(facts.models, inflow.broker()?))
    }

    fn annotate(&self, facts: &Facts<'_>) -> Row {
        let subject = Subject::ALL.place(self.place());
        let link = Link {
            name: subject.name(facts.names),
            scope: Scope::default(),
            filter: facts.filter(subject),
            next: self.reading.and_then(|reading| reading.next_record(facts)),
        };
        Row {
            is_marked: self.is_first_of_partition && facts.marks.places.contains(&self.place()),
            continues_subject: !self.is_first_of_partition,
            link: Some(Arc::new(link)),
            ..Row::default()
        }
    }
}

impl Reading<'_> {
    /// The client that had the partition last, or else the whole reader.
    fn consumer(self, facts: &Facts<'_>) -> Phrase {
        match self.progress.holder {
            Some(holder) => cells::client(facts, holder),
            None => cells::reader(facts, self.reader),
        }
    }

    /// ` until 18.0 s`, if the consumer has handed the partition on to a member that isn't known.
    fn until(self, facts: &Facts<'_>) -> String {
        self.progress.handed_on.map_or_default(|time| format!(" until {}", facts.clock.at(time)))
    }

    /// What the reader fetches next or, if none of its fetches is known, where it would resume.
    fn next_record(self, facts: &Facts<'_>) -> Option<NextRecord> {
        let who = self.reader.group.map_or_else(|| self.consumer(facts), |group| cells::group(facts, group));
        if let Some(offset) = self.progress.position {
            return Some(NextRecord {
                offset: offset.get(),
                text: format!("{} fetches offset {offset} next", who.text()),
            });
        }
        let offset = self.progress.points(Stage::Committed).last()?.offset;
        Some(NextRecord { offset: offset.get(), text: format!("{} has committed offset {offset}", who.text()) })
    }
}

/// `[1, 3] of [1, 2, 3]`, if the ISR is known and lacks a replica.
fn shrunken_isr(leadership: &Leadership) -> Option<Phrase> {
    let in_sync = leadership.in_sync();
    let replicas = leadership.replicas();
    (!in_sync.is_empty() && in_sync.len() < replicas.len())
        .then(|| Phrase::words(format!("{in_sync:?} of {replicas:?}")))
}

fn codecs(shape: Shape) -> Phrase {
    let codecs = shape.names(Facet::Codec).collect::<Vec<_>>().join(", ");
    let old_format = shape.names(Facet::Format).find(|format| *format != CURRENT_FORMAT);
    Phrase::words(joined([Some(codecs), old_format.map(|format| format!("format {format}"))]))
}

fn missing_keys(shape: Shape) -> Option<Phrase> {
    shape.names(Facet::Keys).eq(["null"]).then(|| Phrase::words("none"))
}

fn values(shape: Shape) -> Phrase {
    let kinds = shape.names(Facet::Values).map(|kind| match kind {
        Shape::GUESSED_ID => "probably with a schema id",
        "null" => "tombstones",
        other => other,
    });
    Phrase::words(kinds.collect::<Vec<_>>().join(", "))
}

fn largest_batch(shape: Shape) -> Option<u32> {
    (shape.largest_batch > 0).then_some(shape.largest_batch)
}

/// `None` unless all records were measured. Those of most compressed batches aren't.
fn largest_record(shape: Shape) -> Option<u32> {
    (shape.largest_batch > 0 && !shape.has_unmeasured).then_some(shape.largest_record)
}

/// The size of the largest record, or else the best hint at it.
fn largest(shape: Shape) -> Option<Phrase> {
    let sized = |bytes: u32| Phrase::figure(size(bytes.into()), bytes.into());
    let batch = largest_batch(shape)?;
    Some(match largest_record(shape) {
        Some(record) => sized(record),
        None if shape.largest_record > batch => sized(shape.largest_record).with_prefix("≥ "),
        None => sized(batch).with_prefix("batch "),
    })
}
