//! The table of topics: what is written, fetched and committed. A topic has a row for each of its readers.

use kafkascope_base::measured::{Bound, Measured};
use kafkascope_base::table::Align;
use kafkascope_document::{Cell, Column, Columns, Phrase, Row, Style, Table};
use kafkascope_models::model::Subject;
use kafkascope_models::scene::{Balance, Count, Flow, Outflow, TotalLag, Unit};
use serde_json::{Value, json};

use super::{cells, partitions};
use crate::describe::facts::{COUNTED, Facts};
use crate::describe::lag;
use crate::describe::ranking::{self, MAX_READERS, RankedTopic, State, has_share_consumers, is_chosen_reader};
use crate::describe::values::{instances, raw_name, rounded};
use crate::wording::{any_amount, cut_off};

const MAX_ROWS: usize = 12;

struct TopicRow<'a> {
    flow: &'a Flow<'a>,
    kind: Kind<'a>,
    is_marked: bool,
}

enum Kind<'a> {
    /// What was written to all partitions.
    Writes(Balance),
    /// What was written to the partitions of a reader, and what it has fetched and committed.
    Reader(&'a Outflow<'a>, Balance),
    /// A summary of the readers that there is no room for.
    MoreReaders(String),
}

/// The columns about a whole topic. In JSON, they are in `flows.topics[]`.
fn topic_columns<'a>(facts: &'a Facts<'a>) -> Columns<'a, TopicRow<'a>> {
    let names = facts.names;
    let mut columns = Columns::<TopicRow<'a>>::new(COUNTED, facts.filtering());
    columns
        .add("topic", "Topic", |row| {
            Phrase::name(names.text(row.flow.topic)).with_suffix(&names.topic_suffix(row.flow.topic))
        })
        .in_json(|row| raw_name(names, row.flow.topic));
    columns
        .add("cluster", "Cluster", |row| cells::cluster(facts, names.cluster(row.flow.topic)))
        .priority(3)
        .in_json(|row| names.cluster_id(names.cluster(row.flow.topic)));
    columns
        .add("producers", "Producers", |row| cells::clients(facts, row.flow.producers.iter()))
        .priority(2)
        .in_json(|row| instances(names, &row.flow.producers));
    columns.add_json("is_marked", |row| row.is_marked);
    columns.add_json("partition_count", |row| row.flow.size);
    columns.add_json("written_per_second", |row| row.flow.written()?.records_per_second.map(rounded));
    columns.add_json("partitions", |row| partitions::json_of_topic(facts, row.flow));
    columns.add_json("consumers", |row| consumers_json(facts, row.flow));
    columns.add_json("totals", |row| total_columns(facts).object(row));
    columns.add_json("topic_id", |row| names.topic_id_text(row.flow.topic));
    columns.add_json("deleted", |row| names.is_deleted(row.flow.topic));
    columns
}

/// The columns that differ among the rows of a topic. In JSON, they are the `totals` of the topic and of each consumer.
fn total_columns<'a>(facts: &'a Facts<'a>) -> Columns<'a, TopicRow<'a>> {
    let mut columns = Columns::<TopicRow<'a>>::new(COUNTED, facts.filtering());
    columns
        .add("partitions", "Partitions", |row| Some(Phrase::words(row.balance()?.extent())))
        .align(Align::Right)
        .in_json(|row| Some(row.balance()?.partitions.clone()));
    add_offsets(&mut columns, "written", "Written", |balance| balance.written);
    columns.add("consumers", "Consumers", |row| row.consumers(facts)).not_in_json();
    add_offsets(&mut columns, "fetched", "Fetched", |balance| balance.fetched);
    add_offsets(&mut columns, "committed", "Committed", |balance| balance.committed).priority(1);
    columns
        .add("lag", "Lag", |row| cells::lag(row.balance()?.lag.offsets))
        .in_json(|row| lag_json(row.balance()?.either_lag));
    columns.add("fetch_lag", "Fetch lag", |row| cells::lag(row.balance()?.notable_fetch_lag())).not_in_json();
    columns.add("remark", "Remark", |row| row.remark(facts).map(Phrase::words)).remark().not_in_json();
    columns.add_json("group_lag", |row| lag_json(row.balance()?.lag));
    columns.add_json("fetch_lag", |row| lag_json(row.balance()?.fetch_lag));
    columns
}

/// Adds a count of offsets that may only be a lower bound.
fn add_offsets<'c, 'a, U: Unit + 'a>(
    columns: &'c mut Columns<'a, TopicRow<'a>>,
    key: &'static str,
    title: &'static str,
    get: fn(&Balance) -> Option<Count<U>>,
) -> &'c mut Column<'a, TopicRow<'a>> {
    columns
        .add(key, title, move |row| cells::total(get(row.balance()?)))
        .in_json(move |row| get(row.balance()?).map(offsets_json))
}

fn offsets_json<U: Unit>(count: Count<U>) -> Value {
    json!({ "offsets": count.at_least(), "is_exact": count.is_exact() })
}

/// Unlike a cell, JSON also has a lower bound of 0, which tells a reader that had caught up from one without any known lag.
/// `offsets` is never more than the true lag, so an upper bound has a key of its own.
fn lag_json(lag: TotalLag) -> Option<Value> {
    match lag.offsets {
        Some(Measured { value, bound: Bound::AtMost }) => {
            Some(json!({ "offsets": 0, "is_exact": false, "at_most": value }))
        }
        Some(total) => Some(json!({ "offsets": total.value, "is_exact": total.is_exact() })),
        None if lag.was_zero => Some(json!({ "offsets": 0, "is_exact": false })),
        None => None,
    }
}

pub(in crate::describe) fn table(facts: &Facts<'_>) -> Table {
    let topics = ranking::topics(facts);
    // On the first screen, quiet topics only get rows if nothing else does.
    let shows_quiet =
        facts.is_complete() || facts.scope.chooses_flows() || topics.iter().all(|topic| topic.state.is_quiet());
    let mut rows = Vec::new();
    let mut has_more = false;
    for topic in topics {
        if rows.len() < facts.limit(MAX_ROWS) && (shows_quiet || !topic.state.is_quiet()) {
            rows.extend(rows_of_topic(facts, topic));
        } else {
            has_more = true;
        }
    }
    let columns = Columns::nested(topic_columns(facts), total_columns(facts));
    let mut table = columns.table_with("Topics", &rows, |row| row.annotate(facts));
    table.style = Style::Summary;
    if has_more {
        table.notes.push("More topics with --all".to_owned());
    }
    table.notes.push(legend(&table));
    cells::pin_if_distinguishing(&mut table, "cluster");
    table
}

/// The writes have a row of their own if the first reader's partitions don't have them all.
fn rows_of_topic<'a>(facts: &Facts<'_>, RankedTopic { flow, state }: RankedTopic<'a>) -> Vec<TopicRow<'a>> {
    let mut readers: Vec<_> =
        flow.readers.iter().map(|reader| (State::of_reader(facts, flow, reader), reader)).collect();
    readers.sort_by_cached_key(|(state, reader)| (!is_chosen_reader(facts, reader), *state));
    let left_out = cut_off(&mut readers, facts.limit(MAX_READERS));

    let mut rows = Vec::new();
    for (state, reader) in readers {
        rows.push(TopicRow { is_marked: state == State::Marked, ..TopicRow::of_reader(flow, reader) });
    }
    let shows_all_writes = rows.first().and_then(TopicRow::balance).is_some_and(|first| first.has_all_writes(flow));
    if !shows_all_writes || has_share_consumers(flow) {
        rows.insert(0, TopicRow::of_writes(flow));
    }
    if let Some(summary) = any_amount(left_out.len(), "more consumer") {
        rows.push(TopicRow::new(flow, Kind::MoreReaders(summary)));
    }
    let has_marked_reader = rows.iter().any(|row| row.is_marked);
    if let Some(first) = rows.first_mut() {
        first.is_marked |= state == State::Marked && !has_marked_reader;
    }
    rows
}

fn legend(table: &Table) -> String {
    let figures = || table.columns.iter().filter(|column| column.is_numeric()).flat_map(|column| &column.cells);
    let has_sign = |sign| figures().any(|cell| matches!(cell, Cell::Phrase(phrase) if phrase.text().starts_with(sign)));
    let bounds = match (has_sign('≥'), has_sign('≤')) {
        (true, true) => " ≥ means at least, and ≤ at most.",
        (true, false) => " ≥ means at least.",
        (false, true) => " ≤ means at most.",
        (false, false) => "",
    };
    let end = if table.filtering.by_range { "the selected range" } else { "the capture" };
    let has_values = |key| table.column(key).is_some_and(|column| column.cells.iter().any(|cell| !cell.is_empty()));
    let lags = match (has_values("lag"), has_values("fetch_lag")) {
        (true, true) => format!(" Both lags are at the end of {end}."),
        (true, false) => format!(" Lag is at the end of {end}."),
        (false, true) => format!(" Fetch lag is at the end of {end}."),
        (false, false) => String::new(),
    };
    format!("Figures count offsets, including transaction markers.{lags}{bounds}")
}

pub(in crate::describe) fn json<'a>(facts: &'a Facts<'a>) -> impl Iterator<Item = Value> {
    let topics = if facts.mismatch().is_some() { Vec::new() } else { ranking::topics(facts) };
    let columns = topic_columns(facts);
    topics.into_iter().map(move |RankedTopic { flow, state }| {
        columns.object(&TopicRow { is_marked: state == State::Marked, ..TopicRow::of_writes(flow) })
    })
}

fn consumers_json(facts: &Facts<'_>, flow: &Flow<'_>) -> Value {
    let totals = total_columns(facts);
    let consumers = flow.readers.iter().map(|reader| {
        json!({
            "group": raw_name(facts.names, reader.group),
            "clients": instances(facts.names, &reader.clients),
            "fetched_per_second": reader.fetched_records().map(|records| rounded(facts.flows.rate(records))),
            "committed_per_second": reader.committed(facts.flows.period).map(rounded),
            "lag": lag::offsets(reader.lag()),
            "lag_bound": lag::bound(reader.lag()),
            "trend": lag::trend_json(&Vec::from_iter(&reader.partitions)),
            "partitions": partitions::json_of_reader(facts, reader),
            "totals": totals.object(&TopicRow::of_reader(flow, reader)),
        })
    });
    consumers.collect()
}

impl<'a> TopicRow<'a> {
    fn new(flow: &'a Flow<'a>, kind: Kind<'a>) -> Self {
        Self { flow, kind, is_marked: false }
    }

    fn of_writes(flow: &'a Flow<'a>) -> Self {
        Self::new(flow, Kind::Writes(Balance::of_writes(flow)))
    }

    fn of_reader(flow: &'a Flow<'a>, reader: &'a Outflow<'a>) -> Self {
        Self::new(flow, Kind::Reader(reader, Balance::of_reader(flow, reader)))
    }

    fn balance(&self) -> Option<&Balance> {
        match &self.kind {
            Kind::Writes(balance) | Kind::Reader(_, balance) => Some(balance),
            Kind::MoreReaders(_) => None,
        }
    }

    fn consumers(&self, facts: &Facts<'_>) -> Option<Phrase> {
        match self.kind {
            Kind::Reader(reader, _) => Some(cells::reader(facts, reader)),
            Kind::Writes(_) if has_share_consumers(self.flow) => Some(Phrase::words("share consumers")),
            Kind::Writes(_) if self.flow.readers.is_empty() => Some(Phrase::words("none captured")),
            Kind::Writes(_) | Kind::MoreReaders(_) => None,
        }
    }

    fn remark(&self, facts: &Facts<'_>) -> Option<String> {
        match &self.kind {
            Kind::Reader(reader, _) => lag::remark(facts, self.flow, reader),
            Kind::Writes(_) if self.flow.readers.is_empty() => {
                Some(format!("it may be the topic {}", facts.names.topic_label(self.flow.alias?)))
            }
            Kind::Writes(_) => None,
            Kind::MoreReaders(summary) => Some(summary.clone()),
        }
    }

    fn annotate(&self, facts: &Facts<'_>) -> Row {
        let group = if let Kind::Reader(reader, _) = self.kind { reader.group } else { None };
        let link = cells::link(facts, Subject { group, ..Subject::ALL.topic(self.flow.topic) });
        Row { is_marked: self.is_marked, link: Some(link), ..Row::default() }
    }
}
