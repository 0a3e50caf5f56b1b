//! The table of clients: those that don't move or, with a scope, its subjects beside their siblings.

use std::cmp::Reverse;

use foldhash::HashSet;
use kafkascope_base::sort::ColdSort;
use kafkascope_base::table::Align::{Left, Right};
use kafkascope_base::time::Time;
use kafkascope_base::units::{amount, duration};
use kafkascope_models::description::{Profile, Role};
use kafkascope_models::model::{Subject, without_number};
use kafkascope_query::codes;

use super::table::{Cell, Heading, Row, Table};
use super::{Facts, counted, joined, listed, number};

const HEADINGS: &[Heading] = &[
    Heading("Client", Left, 0),
    Heading("Host", Left, 2),
    Heading("Role", Left, 0),
    Heading("Partitions", Right, 3),
    Heading("Records/s", Right, 1),
    Heading("State", Left, 0),
];
/// Without and with a scope.
const MAX_ROWS: [usize; 2] = [4, 6];
/// A client has stopped if it has been silent for this long, and for three times as long as ever before.
const QUIET: i64 = 10 * Time::SECOND;
/// More than a client needs for the brokers of a usual cluster.
const MANY_CONNECTIONS: u64 = 16;
/// Fewer requests show no pace.
const MIN_REQUESTS: u64 = 5;

/// In the order in which clients are shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Motion {
    /// It is a producer or consumer, but has no records.
    Empty,
    Stopped,
    Ended,
    /// It is neither, or its records weren't captured.
    Other,
    Working,
}

fn records(client: &Profile<'_>) -> u64 {
    let fetched = client.consumer.as_ref().map_or(0, |role| client.fetched.unwrap_or(role.pace.data.records));
    client.sent.total().saturating_add(fetched)
}

pub(super) fn motion(facts: &Facts<'_>, client: &Profile<'_>) -> Motion {
    let (ending, end) = (client.ending(), client.period.1);
    let pause = |role: &Role<'_>| role.pace.data.gaps.max.max(role.pace.pauses.max).unwrap_or(0);
    let usual = client.roles().map(pause).max().unwrap_or(0).saturating_mul(3).max(QUIET);
    // It may get its records from other brokers.
    let is_committing = client.consumer.as_ref().is_some_and(|it| {
        client.advance > 0 && it.pace.commits.requests.last().is_some_and(|last| end.since(last) < usual)
    });
    match ending.work {
        _ if client.is_broker => Motion::Working,
        _ if client.roles().next().is_none() => Motion::Other,
        _ if records(client) == 0 && client.advance == 0 => {
            if facts.survey.sight.has_contents(client.instance) {
                Motion::Empty
            } else {
                Motion::Other
            }
        }
        _ if ending.closed.is_some_and(|(time, _)| facts.flows.period.1.since(time) >= QUIET / 2) => Motion::Ended,
        Some(work) if work.requests >= MIN_REQUESTS && end.since(work.last.time) >= usual && !is_committing => {
            Motion::Stopped
        }
        _ => Motion::Working,
    }
}

pub(super) fn table(facts: &Facts<'_>) -> Table {
    let (mut table, focus) =
        (Table::new("Clients", HEADINGS), facts.focus.as_ref().filter(|_| !facts.scope.is_broker_only()));
    let all = facts.description.clients.values().filter(|it| it.activity.is_selected && !it.is_broker);
    let mut all: Vec<_> = all.map(|it| (it, motion(facts, it), facts.marks.clients.contains(&it.instance))).collect();
    all.retain(|(it, motion, _)| match &facts.focus {
        Some(near) if !near.neighbors.contains(&it.instance) => false,
        _ => focus.is_some() || facts.is_complete || *motion != Motion::Working,
    });
    let is_chosen = |it: &Profile<'_>| focus.is_some_and(|focus| focus.clients.contains(&it.instance));
    all.cold_sort_by_key(|(it, motion, is_marked)| (!is_marked, !is_chosen(it), *motion, Reverse(records(it))));
    let limit = facts.limit(if focus.is_some() { MAX_ROWS[1] } else { MAX_ROWS[0] });
    if all.len() > limit {
        // One of each kind says more than several that are alike.
        let mut seen = HashSet::default();
        let is_alike = |(it, motion, is_marked): &mut (&Profile<'_>, Motion, bool)| {
            !seen.insert((it.instance.id.map(|id| without_number(facts.names.bytes(id))), *motion, *is_marked))
        };
        let mut rest: Vec<_> = all.extract_if(.., is_alike).collect();
        rest.splice(..0, all.split_off(all.len().min(limit)));
        let names = listed(rest.iter().map(|(it, ..)| facts.names.quoted_client(it.instance.client())), 3);
        table.folded = Some(format!("{}: {names}", amount(rest.len() as u64, "more client")));
    }
    for (client, motion, is_marked) in all {
        let partitions = client
            .roles()
            .map(|it| it.places.iter().filter(|it| has_own(facts, client, **it)).count() as u64)
            .sum::<u64>();
        let cells = vec![
            Cell::name("", facts.names.client(client.instance.client()), String::new()),
            client.instance.host.to_string().into(),
            role(facts, client),
            Cell::count((partitions > 0).then_some(partitions)),
            Cell::rate(
                client.roles().next().filter(|_| motion != Motion::Other).map(|_| facts.flows.rate(records(client))),
            ),
            state(facts, client, motion).into(),
        ];
        table.rows.push(Row { is_marked, repeated: 0, cells, link: Some(facts.link(Subject::of(client.instance))) });
    }
    table
}

/// Whether it has written to a partition or fetched it. Commits may name the topics that fetches only have the ids of.
fn has_own(facts: &Facts<'_>, client: &Profile<'_>, place: kafkascope_models::observation::Place) -> bool {
    let has_ids = || {
        client
            .consumer
            .iter()
            .flat_map(|it| it.places.first().into_iter().chain(it.places.last()))
            .any(|it| facts.names.generation(it.0).is_none())
    };
    facts.description.partitions.get(&place).is_some_and(|it| {
        it.writer(client.instance).is_some() || it.readers_of(client.instance).next().is_some() || !has_ids()
    })
}

fn role(facts: &Facts<'_>, client: &Profile<'_>) -> Cell {
    let (produces, consumes) = (client.producer.is_some(), client.consumer.is_some());
    match client.groups.first() {
        Some(group) if consumes => {
            let before = if produces { "producer, group " } else { "group " };
            Cell::name(before, facts.names.text(*group), super::brokers::more(client.groups.len()))
        }
        _ => joined([produces.then(|| "producer".to_owned()), consumes.then(|| "consumer".to_owned())]).into(),
    }
}

fn state(facts: &Facts<'_>, client: &Profile<'_>, motion: Motion) -> String {
    let (ending, end) = (client.ending(), facts.flows.period.1);
    // Otherwise, its last requests are named with their errors.
    let failures = ending.work.map_or(0, |_| client.activity.calls.iter().map(|it| it.failures).sum::<u64>());
    let settings = facts.has_focus().then(|| listed(super::settings::unusual(facts, client).into_iter(), 3));
    let opened = || client.connections.iter().filter(|it| it.has_start());
    let connections = Some(opened().count() as u64).filter(|count| *count >= MANY_CONNECTIONS).map(|count| {
        format!("opened {count} connections and closed {}", opened().filter(|it| it.closed.is_some()).count())
    });
    let age = client.consumer.as_ref().and_then(|it| it.pace.ages.batches.median()).filter(|it| *it >= Time::SECOND);
    let text = match (motion, ending.work) {
        (Motion::Working, None) => "commits, but fetches elsewhere or not at all".to_owned(),
        (Motion::Working, _) => "working".to_owned(),
        (Motion::Empty, Some(work)) if end.since(work.last.time) < QUIET => {
            format!("no records in {} {} requests", number(work.requests), codes::api(facts.catalog, work.api))
        }
        _ => ending.text(facts.catalog, end),
    };
    joined([
        Some(text),
        counted(failures, if failures == 1 { "response with an error" } else { "responses with errors" }),
        connections,
        age.map(|it| format!("end-to-end latency p50 {}", duration(it))),
        settings,
    ])
}
