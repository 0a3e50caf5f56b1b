//! The tables of topics and of partitions: what is written, fetched and committed.

use kafkascope_base::sort::ColdSort;
use kafkascope_base::table::Align::{Left, Right};
use kafkascope_base::time::Time;
use kafkascope_base::units::{amount, duration};
use kafkascope_models::description::{Flow, Inflow, Outflow, Progress, Stage, Trend, commit_rate, percent, replicated};
use kafkascope_models::model::{Leadership, Subject};
use kafkascope_models::observation::{Facet, Instance, Place, Shape, Symbol};
use kafkascope_protocol::protocol::ApiKey;

use super::brokers::{self, more};
use super::table::{Cell, Heading, Link, NextRecord, Row, Table};
use super::{Facts, Ordered, Scope, counted, joined, listed, number};

const TOPICS: &[Heading] = &[
    Heading("Topic", Left, 0),
    Heading("Cluster", Left, 3),
    Heading("Producers", Left, 2),
    Heading("Written/s", Right, 0),
    Heading("Consumers", Left, 0),
    Heading("Fetched/s", Right, 0),
    Heading("Committed/s", Right, 1),
    Heading("Lag", Left, 0),
];
const PARTITIONS: &[Heading] = &[
    Heading("Partition", Left, 0),
    Heading("Cluster", Left, 6),
    Heading("Leader", Left, 4),
    Heading("Written/s", Right, 0),
    Heading("Share", Right, 5),
    Heading("Codec", Left, 2),
    Heading("Values", Left, 1),
    Heading("Largest", Right, 1),
    Heading("Consumer", Left, 0),
    Heading("Fetched/s", Right, 0),
    Heading("Committed/s", Right, 3),
    Heading("Lag", Left, 0),
];
/// Rows of each table, and readers of one topic.
const MAX_TOPIC_ROWS: usize = 12;
const MAX_PARTITION_ROWS: usize = 9;
const MAX_READERS: usize = 4;
/// With more topics in the scope, their partitions aren't listed.
const MAX_DETAILED: usize = 3;
/// A shorter stall or trend may be a pause or noise.
const NOTABLE: i64 = 10 * Time::SECOND;

/// What comes first, and how the rest is summed up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum State {
    Marked,
    /// A lag changes steadily, a stage stands still, or a consumer gets nothing at all.
    Uneven,
    Unread,
    Read,
    KeepsUp,
    Idle,
    /// Nothing shows whether it gets records.
    Unseen,
}

impl State {
    /// Without a reader that moves. `count` is by how much the log has grown.
    fn of_written(count: Option<u64>, has_readers: bool) -> Self {
        match count {
            None => Self::Unseen,
            Some(0) => Self::Idle,
            Some(_) if has_readers => Self::Read,
            Some(_) => Self::Unread,
        }
    }

    /// `39 more topics: 2 without a growing lag, 37 idle`.
    fn summary(states: impl Iterator<Item = Self>, noun: &str) -> Option<String> {
        let mut counts = std::collections::BTreeMap::<Self, u64>::new();
        states.for_each(|state| *counts.entry(state).or_default() += 1);
        let total = counts.values().copied().reduce(|one, other| one + other)?;
        let parts = counts.into_iter().map(|(state, count)| {
            let what = match state {
                Self::Marked => "with findings",
                Self::Uneven => "with uneven flows",
                Self::Unread => "without a known consumer",
                Self::Read => "with an unknown lag",
                Self::KeepsUp => "without a growing lag",
                Self::Idle => "idle",
                Self::Unseen => "not visible here",
            };
            counted(count, what)
        });
        Some(format!("{}: {}", amount(total, &format!("more {noun}")), joined(parts)))
    }
}

/// The topics in the focus, those first that don't move.
pub(super) fn ranked<'a>(facts: &Facts<'a>) -> Vec<(State, &'a Flow<'a>)> {
    let is_used =
        |it: &Inflow<'_>| !facts.survey.models.coverage.is_filtered || it.partition.is_some_and(|it| it.is_used);
    let is_chosen = |flow: &&Flow<'_>| {
        flow.partitions.iter().any(is_used)
            && facts
                .focus
                .as_ref()
                .is_none_or(|it| it.topics.contains(&flow.topic) || facts.marks.topics.contains(&flow.topic))
    };
    let mut all: Vec<_> = facts.flows.topics.values().filter(is_chosen).map(|it| (state(facts, it), it)).collect();
    let volume =
        |flow: &Flow<'_>| flow.readers.iter().filter_map(Outflow::fetched).chain(flow.written().map(|it| it.0)).max();
    all.cold_sort_by_key(|(state, flow)| {
        ((*state).min(State::Read), *state >= State::Idle, std::cmp::Reverse(volume(flow)))
    });
    all
}

fn state(facts: &Facts<'_>, flow: &Flow<'_>) -> State {
    let is_shared = flow.partitions.iter().any(|it| it.account.is_shared);
    match flow.readers.iter().map(|it| reader_state(facts, flow, it)).min() {
        _ if facts.marks.topics.contains(&flow.topic) => State::Marked,
        None if is_shared => State::Read,
        Some(State::Idle) | None => State::of_written(flow.written().map(|it| it.0), !flow.readers.is_empty()),
        Some(state) => state,
    }
}

fn reader_state(facts: &Facts<'_>, flow: &Flow<'_>, reader: &Outflow<'_>) -> State {
    let all = Vec::from_iter(&reader.partitions);
    if facts.marks.has_reader(flow.topic, reader) {
        State::Marked
    } else if gets_nothing(facts, reader) && !is_one_of_many_idle(facts, flow, reader) {
        State::Uneven
    } else {
        progress_state(&all)
    }
}

fn progress_state(partitions: &[&Progress<'_>]) -> State {
    let has_moved =
        |it: &&Progress<'_>| it.fetched > Some(0) || it.reader.committed.is_some_and(|it| it.track.moved.is_some());
    if trend(partitions).is_some() || partitions.iter().any(|it| it.stall.is_some_and(|it| it.duration() >= NOTABLE)) {
        State::Uneven
    } else if !partitions.iter().any(has_moved) {
        State::Idle
    } else if partitions.iter().any(|it| it.lag.is_some()) {
        State::KeepsUp
    } else {
        State::Read
    }
}

fn gets_nothing(facts: &Facts<'_>, reader: &Outflow<'_>) -> bool {
    let mut clients = reader.clients.iter().filter_map(|it| facts.description.clients.get(it)).peekable();
    clients.peek().is_some()
        && clients.all(|it| {
            it.fetched == Some(0)
                && it.advance == 0
                && it.activity.calls(ApiKey::FETCH).is_some()
                && facts.survey.sight.has_contents(it.instance)
        })
}

/// A consumer of many topics to which nothing is written would fill the table with them. That of clients has it once.
fn is_one_of_many_idle(facts: &Facts<'_>, flow: &Flow<'_>, reader: &Outflow<'_>) -> bool {
    let has_many = |client: &Instance| {
        let places = facts.description.clients.get(client).and_then(|it| it.consumer.as_ref()).map(|it| &it.places);
        let mut topics = Ordered::<Symbol, ()>::default();
        places.into_iter().flatten().any(|(topic, _)| topics.insert_full(*topic, ()).0 >= MAX_DETAILED)
    };
    flow.written().is_none_or(|(count, _)| count == 0) && reader.clients.iter().all(has_many)
}

/// That in its fetches or else, as with a consumer that prefetches, that after its commits.
pub(super) fn trend(partitions: &[&Progress<'_>]) -> Option<(Stage, Trend)> {
    /// Less may be one batch.
    const MIN_CHANGE: u64 = 10;
    let found =
        [Stage::Fetched, Stage::Committed].into_iter().filter_map(|stage| Some((stage, Trend::of(partitions, stage)?)));
    let grown = partitions.iter().filter_map(|it| it.grown).max();
    let is_current =
        |it: &Trend| grown.is_none_or(|time| time.since(it.start.after(it.duration)) < NOTABLE.max(it.duration / 2));
    found
        .into_iter()
        .find(|(_, it)| it.duration >= NOTABLE && it.growth().unsigned_abs() >= MIN_CHANGE && is_current(it))
}

pub(super) fn topics(facts: &Facts<'_>) -> Table {
    let (mut table, mut all) = (Table::new("Topics", TOPICS), ranked(facts).into_iter().peekable());
    let limit = facts.limit(MAX_TOPIC_ROWS);
    while let Some((state, flow)) = all.next_if(|_| table.rows.len() < limit) {
        let mut readers: Vec<_> = flow.readers.iter().map(|it| (reader_state(facts, flow, it), it)).collect();
        readers.cold_sort_by_key(|(state, it)| (!is_chosen(facts, it), *state));
        let rest = readers.split_off(readers.len().min(facts.limit(MAX_READERS)));
        let start = vec![
            Cell::name("", facts.names.text(flow.topic), String::new()),
            facts.cluster_cell(facts.names.cluster(flow.topic)),
            clients(facts, "", flow.producers.iter()),
            Cell::rate(flow.written().map(|(_, rate)| rate)),
        ];
        let is_topic_marked = state == State::Marked && readers.iter().all(|(state, _)| *state != State::Marked);
        let mut ends: Vec<_> =
            readers.iter().map(|(state, it)| (*state == State::Marked, reader(facts, flow, it))).collect();
        let shared = flow.partitions.iter().any(|it| it.account.is_shared).then(|| "share consumers".to_owned());
        let others = State::summary(rest.iter().map(|(state, _)| *state), "consumer");
        let remark = |consumers: Option<String>, text: Option<String>| {
            (false, [consumers, None, None, text].map(|it| Cell::from(it.unwrap_or_default())).to_vec())
        };
        ends.extend(others.map(|it| remark(None, Some(it))));
        if ends.is_empty() || shared.is_some() {
            let alias = flow.alias.map(|it| format!("it may be the topic {}", facts.names.text(it)));
            ends.push(remark(shared.or(Some("none known".to_owned())), alias));
        }
        for (number, (is_marked, end)) in ends.into_iter().enumerate() {
            let (is_marked, repeated) =
                (is_marked || is_topic_marked && number == 0, if number == 0 { 0 } else { start.len() });
            let group = readers.get(number).and_then(|(_, reader)| reader.group);
            let link = Some(facts.link(Subject { group, ..Subject::ALL.topic(flow.topic) }));
            table.rows.push(Row { is_marked, repeated, cells: [start.clone(), end].concat(), link });
        }
    }
    table.folded = State::summary(all.map(|(state, _)| state), "topic");
    table
}

fn is_chosen(facts: &Facts<'_>, reader: &Outflow<'_>) -> bool {
    facts.focus.as_ref().is_none_or(|focus| {
        reader.group.is_some_and(|it| focus.groups.contains(&it))
            || reader.clients.iter().any(|it| focus.clients.contains(it))
    })
}

/// The first id, and the number of the other clients.
fn clients<'i>(facts: &Facts<'_>, before: &'static str, mut all: impl ExactSizeIterator<Item = &'i Instance>) -> Cell {
    let count = all.len();
    all.next().map(|first| Cell::name(before, facts.names.client(first.client()), more(count))).unwrap_or_default()
}

pub(super) fn reader_name(facts: &Facts<'_>, reader: &Outflow<'_>) -> Cell {
    let named = reader.group.map(|group| Cell::name("group ", facts.names.text(group), String::new()));
    named.unwrap_or_else(|| clients(facts, "", reader.clients.iter()))
}

fn reader(facts: &Facts<'_>, flow: &Flow<'_>, reader: &Outflow<'_>) -> Vec<Cell> {
    let all = Vec::from_iter(&reader.partitions);
    let known = reader.lag().map_or(0, |(_, count)| count);
    let total = flow.size.unwrap_or(0).max(flow.partitions.len() as u64);
    let extent = (known < total).then(|| format!(" in {} of {} partitions", number(known), number(total)));
    let mut remarks = Vec::new();
    if reader.fetched().is_some() && flow.has_all_readers {
        let unread = flow.partitions.iter().filter(|it| it.account.is_unread() && it.account.blind.is_none());
        let unread: Vec<_> = unread.filter(|it| it.account.readers.is_empty()).map(|it| it.place.1).collect();
        remarks.push((!unread.is_empty()).then(|| format!("{} not fetched", partitions(&unread))));
    }
    let has_rack =
        |it: &Instance| facts.description.clients.get(it).is_some_and(|it| it.setting("client.rack").is_some());
    let is_of_leader = |it: &Inflow<'_>| it.partition.is_some_and(|it| it.volume.produced + it.volume.replicated > 0);
    let may_be_behind = reader.clients.iter().any(has_rack) && !flow.partitions.iter().any(is_of_leader);
    remarks.push(
        may_be_behind.then(|| "all by the high watermarks of replicas that may be followers (client.rack)".to_owned()),
    );
    remarks.push(gets_nothing(facts, reader).then(|| "gets no records".to_owned()));
    let is_silent = |client: &Instance| {
        let calls = |api| facts.description.clients.get(client).is_some_and(|it| it.activity.calls(api).is_some());
        !calls(ApiKey::OFFSET_COMMIT) && (calls(ApiKey::HEARTBEAT) || calls(ApiKey::CONSUMER_GROUP_HEARTBEAT))
    };
    let has_no_commits = reader.fetched() > Some(0)
        && reader.clients.iter().all(is_silent)
        && all.iter().all(|it| it.reader.committed.is_none_or(|it| it.committers.is_empty()) && it.stall.is_none());
    remarks.push(has_no_commits.then(|| "no commit captured".to_owned()));
    vec![
        reader_name(facts, reader),
        Cell::rate(reader.fetched().map(|it| facts.flows.rate(it))),
        Cell::rate(reader.committed(facts.flows.period)),
        lag(&all, extent, remarks),
    ]
}

/// `partition 1`, `partitions 1, 4 and 2 more`.
fn partitions(numbers: &[i64]) -> String {
    let noun = if numbers.len() == 1 { "partition" } else { "partitions" };
    format!("{noun} {}", listed(numbers.iter().map(i64::to_string), 4))
}

fn lag(all: &[&Progress<'_>], extent: Option<String>, remarks: Vec<Option<String>>) -> Cell {
    let lag = all.iter().filter_map(|it| it.lag).reduce(u64::saturating_add);
    let figure =
        trend(all).map(|(_, it)| format!("{} → {}", number(it.from.unsigned_abs()), number(it.to.unsigned_abs())));
    let figure = figure.or(lag.map(number)).map(|it| it + &extent.unwrap_or_default());
    let stalls = [(Stage::Fetched, "fetched"), (Stage::Committed, "committed")].map(|(stage, verb)| {
        let stalls = || {
            all.iter().filter_map(|it| {
                Some((it.place.1, it.stall.filter(|it| it.stage == stage && it.duration() >= NOTABLE)?))
            })
        };
        let shortest = stalls().map(|(_, it)| it.duration()).min()?;
        let numbers = stalls().map(|(number, _)| number).collect::<Vec<_>>();
        let which = if numbers.len() < all.len() { partitions(&numbers) + " not" } else { "nothing".to_owned() };
        Some(format!("{which} {verb} for {}", duration(shortest)))
    });
    let sum = |part: fn(&Progress<'_>) -> u64| all.iter().map(|it| part(it)).fold(0, u64::saturating_add);
    let deleted =
        |it: &&Progress<'_>| it.latest()?.reading.log_start.filter(|start| *start > 0 && Some(*start) == it.end);
    let deleted = all.iter().map(deleted).try_fold(0_u64, |sum, start| Some(sum.saturating_add(start?.unsigned_abs())));
    let counts = [
        deleted.filter(|it| *it > 0).map(|it| format!("the log is empty: its {} are deleted", amount(it, "offset"))),
        counted(sum(|it| it.reader.again().total()), "fetched again"),
        counted(sum(|it| it.reader.aborted), "aborted"),
        counted(sum(|it| it.reader.skipped.unwrap_or(0)), "skipped"),
    ];
    Cell::ordered(joined([figure].into_iter().chain(stalls).chain(remarks).chain(counts)), lag)
}

pub(super) fn partitions_of_focus(facts: &Facts<'_>) -> Table {
    let mut table = Table::new("Partitions", PARTITIONS);
    let Some(focus) = facts.focus.as_ref().filter(|_| !facts.scope.is_broker_only()) else { return table };
    let mut topics = &focus.topics | &facts.marks.topics;
    if topics.len() > facts.limit(MAX_DETAILED) {
        topics.clone_from(&focus.topics);
    }
    if topics.len() > facts.limit(MAX_DETAILED) {
        return table;
    }
    let flows = topics.iter().filter_map(|it| facts.flows.topics.get(it));
    let mut all: Ordered<Place, Vec<(&Outflow<'_>, &Progress<'_>)>> = Ordered::default();
    let (mut totals, models) = (Ordered::<Symbol, u64>::default(), facts.survey.models);
    for flow in flows {
        all.extend(flow.partitions.iter().map(|it| (it.place, Vec::new())));
        totals.insert(
            flow.topic,
            flow.written()
                .filter(|_| flow.partitions.iter().filter(|it| it.written.is_some()).count() > 1)
                .map_or(0, |(count, _)| count),
        );
        for reader in flow.readers.iter().filter(|it| is_chosen(facts, it)) {
            reader.partitions.iter().for_each(|it| all.entry(it.place).or_default().push((reader, it)));
        }
    }
    for (place, _) in replicated(models).filter(|((topic, _), _)| topics.contains(topic)) {
        all.entry(place).or_default();
    }
    let inflow = |(topic, number): Place| facts.flows.topics.get(&topic)?.partition(number);
    let written = |place| inflow(place)?.written.map(|(count, _)| count);
    let state = |place: Place, readers: &[(&Outflow<'_>, &Progress<'_>)]| match readers
        .iter()
        .map(|(_, it)| progress_state(&[it]))
        .min()
    {
        _ if facts.marks.places.contains(&place) => State::Marked,
        Some(State::Idle) | None => State::of_written(written(place), !readers.is_empty()),
        Some(state) => state,
    };
    let mut all: Vec<_> = all.into_iter().map(|(place, readers)| (state(place, &readers), place, readers)).collect();
    let order = |place: &Place| (facts.names.bytes(place.0), *place);
    all.cold_sort_by_key(|(state, place, _)| {
        ((*state).min(State::Read), std::cmp::Reverse(written(*place)), order(place))
    });
    let (mut rows, limit) = (0, facts.limit(MAX_PARTITION_ROWS));
    let shown = all.iter().take_while(|(.., readers)| {
        let fits = rows < limit;
        rows += readers.len().clamp(1, facts.limit(MAX_READERS));
        fits
    });
    let rest = all.split_off(shown.count());
    table.folded = State::summary(rest.iter().map(|(state, ..)| *state), "partition");
    all.cold_sort_by_key(|(_, place, _)| order(place));
    for (state, place, readers) in all {
        let total = totals.get(&place.0).copied().filter(|it| *it > 0);
        let start = partition(facts, place, inflow(place), (total, topics.len() > 1));
        let ends = readers.iter().take(facts.limit(MAX_READERS)).map(|(reader, it)| {
            vec![
                it.holder.map_or_else(|| reader_name(facts, reader), |it| clients(facts, "", [it].iter())),
                Cell::rate(it.fetched.map(|it| facts.flows.rate(it))),
                Cell::rate(commit_rate(&[it], facts.flows.period)),
                lag(&[it], None, Vec::new()),
            ]
        });
        for (number, end) in ends.chain(readers.is_empty().then(|| vec![Cell::default(); 4])).enumerate() {
            let repeated = if number == 0 { 0 } else { start.len() };
            let subject = Subject::ALL.place(place);
            let next = readers.get(number).and_then(|(reader, it)| next_record(facts, reader, it));
            table.rows.push(Row {
                link: Some(Link {
                    name: subject.name(facts.names),
                    scope: Scope::default(),
                    next,
                    ..facts.link(subject)
                }),
                is_marked: state == State::Marked && number == 0,
                repeated,
                cells: [start.clone(), end].concat(),
            });
        }
    }
    table
}

/// What a reader fetches next or, if none of its fetches is known, where it would resume.
fn next_record(facts: &Facts<'_>, reader: &Outflow<'_>, progress: &Progress<'_>) -> Option<NextRecord> {
    let holder = progress.holder.filter(|_| reader.group.is_none());
    let name = holder.map_or_else(|| reader_name(facts, reader).text(), |it| facts.names.client(it.client()));
    let fetched = progress.position.map(|offset| (offset, format!("{name} fetches offset {offset} next")));
    let committed = progress
        .points(Stage::Committed)
        .last()
        .map(|it| (it.offset, format!("{name} has committed offset {}", it.offset)));
    fetched.or(committed).map(|(offset, text)| NextRecord { offset, text })
}

/// The cells before those of its consumers. `total` is what was written to its topic.
fn partition(
    facts: &Facts<'_>,
    place: Place,
    inflow: Option<&Inflow<'_>>,
    (total, is_named): (Option<u64>, bool),
) -> Vec<Cell> {
    let leadership = facts.survey.models.cluster.leaders.get(place);
    let leader = match leadership {
        Some(it) if it.is_offline() => Some("none".to_owned()),
        _ => {
            leadership.and_then(Leadership::leader).map(|id| id.to_string()).or_else(|| leader_address(facts, inflow?))
        }
    };
    let in_sync = leadership.filter(|it| it.in_sync.len() < it.replicas.len());
    let in_sync =
        in_sync.filter(|it| !it.in_sync.is_empty()).map(|it| format!("ISR {:?} of {:?}", it.in_sync, it.replicas));
    let (written, shape) = (inflow.and_then(|it| it.written), inflow.map(|it| it.shape).unwrap_or_default());
    let part = written.zip(total).map(|((count, _), total)| percent(count.saturating_add(total / 200), total));
    let marked = |name| if name == Shape::GUESSED_ID { "schema id?" } else { name };
    let names = |facet| shape.names(facet).map(marked).collect::<Vec<_>>().join(", ");
    let format = shape.names(Facet::Format).find(|it| *it != "2").map(|it| format!("format {it}"));
    vec![
        if is_named {
            Cell::name("", facts.names.text(place.0), format!("[{}]", place.1))
        } else {
            Cell::ordered(place.1.to_string(), Some(place.1.unsigned_abs()))
        },
        if is_named { facts.cluster_cell(facts.names.cluster(place.0)) } else { Cell::default() },
        joined([leader, in_sync]).into(),
        Cell::rate(written.map(|(_, rate)| rate)),
        part.map(|it| Cell::ordered(format!("{it} %"), Some(it))).unwrap_or_default(),
        joined([Some(names(Facet::Codec)), format]).into(),
        joined([Some(names(Facet::Values)), shape.names(Facet::Keys).eq(["null"]).then(|| "no keys".to_owned())])
            .into(),
        largest(shape),
    ]
}

/// The broker that has served a partition, unless that may be a follower.
fn leader_address(facts: &Facts<'_>, inflow: &Inflow<'_>) -> Option<String> {
    let mut clients = inflow
        .account
        .readers
        .iter()
        .flat_map(|it| it.shares.keys())
        .filter_map(|it| facts.description.clients.get(it));
    let is_leader = !clients.any(|it| it.setting("client.rack").is_some());
    inflow.broker().filter(|_| is_leader).map(|it| brokers::name(facts, it))
}

/// The records of most compressed batches aren't measured.
fn largest(shape: Shape) -> Cell {
    match shape {
        Shape { largest_batch: 0, .. } => Cell::default(),
        Shape { has_unmeasured: false, largest_record, .. } => Cell::size("", largest_record),
        Shape { largest_record, largest_batch, .. } if largest_record > largest_batch => {
            Cell::size("≥ ", largest_record)
        }
        Shape { largest_batch, .. } => Cell::size("batch ", largest_batch),
    }
}
