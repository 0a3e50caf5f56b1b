//! The table of brokers and controllers.

use std::cmp::Reverse;
use std::net::SocketAddr;

use foldhash::{HashMap, HashSet};
use kafkascope_base::sort::ColdSort;
use kafkascope_base::table::Align::{Left, Right};
use kafkascope_base::time::Time;
use kafkascope_base::units::amount;
use kafkascope_models::description::{Node, nodes, unreachable};
use kafkascope_models::model::Subject;
use kafkascope_models::observation::NodeState;
use kafkascope_query::filter::Pattern;

use super::events::since;
use super::table::{Cell, Heading, Link, Row, Table};
use super::{Facts, Scope, joined, listed};

const HEADINGS: &[Heading] = &[
    Heading("Broker", Left, 0),
    Heading("Address", Left, 0),
    Heading("Cluster", Left, 2),
    Heading("Leads", Right, 0),
    Heading("Requests/s", Right, 1),
    Heading("p99", Right, 0),
    Heading("State", Left, 0),
];
const MAX_ROWS: usize = 5;
/// A broker that clients use answers a heartbeat or a long poll in that time.
const QUIET: i64 = 10 * Time::SECOND;

/// All nodes, each with the time since which it can't be reached.
pub(super) fn all<'a>(facts: &Facts<'a>) -> Vec<(Node<'a>, Option<Time>)> {
    let models = facts.survey.models;
    let all: Vec<_> = models.cluster.all().flat_map(|cluster| nodes(models, cluster, facts.catalog)).collect();
    let times = unreachable(facts.survey, &all);
    all.into_iter().zip(times).collect()
}

/// `3`, or else an address.
pub(super) fn name(facts: &Facts<'_>, address: SocketAddr) -> String {
    facts.survey.models.cluster.owner(address).map_or_else(|| address.to_string(), |id| id.to_string())
}

pub(super) fn table(facts: &Facts<'_>) -> Table {
    let (models, mut table, mut all) = (facts.survey.models, Table::new("Brokers", HEADINGS), all(facts));
    // Consumers with a rack may fetch from followers.
    let has_racks = facts.description.clients.values().any(|it| it.setting("client.rack").is_some());
    let mut led = HashMap::<SocketAddr, u64>::default();
    for broker in
        models.ledger.partitions.rows().filter(|(_, it)| !has_racks && !it.has_moved).filter_map(|(_, it)| it.broker)
    {
        *led.entry(broker).or_default() += 1;
    }
    let mut coordinated = HashMap::<SocketAddr, Vec<String>>::default();
    let chosen = facts.focus.iter().filter(|_| !facts.scope.is_broker_only()).flat_map(|it| &it.groups);
    for (group, broker) in chosen.filter_map(|it| Some((it, models.groups.groups.get(it)?.coordinator?))) {
        coordinated.entry(broker).or_default().push(facts.names.quoted(*group));
    }
    let is_chosen = |node: &Node<'_>| {
        facts.scope.broker.is_some()
            && facts.has_node(node.id.iter().map(i64::to_string).chain(node.addresses.iter().cloned()))
    };
    let limit = facts.limit(MAX_ROWS);
    if all.len() > limit {
        all.cold_sort_by_key(|(it, lost)| {
            let is_usual = lost.is_none() && it.state.is_none_or(|it| it == NodeState::Active);
            (!is_chosen(it), !facts.marks.has_node(it), is_usual, Reverse(it.requests))
        });
        table.folded = Some(format!("{} (choose with --broker)", amount((all.len() - limit) as u64, "more node")));
    }
    let with_leaders: HashSet<_> = all.iter().filter(|(it, _)| it.leads > 0).map(|(it, _)| it.cluster).collect();
    for (node, lost) in all.iter().take(limit) {
        let least = node.servers.iter().filter_map(|it| led.get(it)).sum::<u64>();
        let count =
            (with_leaders.contains(&node.cluster) && node.id.is_some() || least > 0).then(|| node.leads.max(least));
        let mut groups: Vec<_> = node.servers.iter().filter_map(|it| coordinated.get(it)).flatten().cloned().collect();
        groups.sort_unstable();
        let groups = (!groups.is_empty()).then(|| format!("coordinator of {}", listed(groups.into_iter(), 2)));
        let address = node.addresses.first().cloned().or(node.host.map(|it| it.to_string()));
        let cells = vec![
            Cell::ordered(node.id.map_or_else(|| "?".to_owned(), |id| id.to_string()), node.id.map(i64::unsigned_abs)),
            Cell::name("", address.unwrap_or_else(|| "unknown".to_owned()), more(node.addresses.len())),
            facts.cluster_cell(node.cluster),
            Cell::count(count.filter(|_| node.is_broker)),
            Cell::rate(node.answering.map(|_| facts.flows.rate(node.requests))),
            Cell::latency(node.delays.percentile(99)),
            joined([Some(state(facts, node, *lost)), groups]).into(),
        ];
        let link = node.servers.iter().min().map(|address| Link {
            name: format!("broker {}", name(facts, *address)),
            scope: Scope { broker: Some(Pattern::Exact(address.to_string().as_bytes().into())), ..Scope::default() },
            filter: Subject::ALL.broker(*address).filter(facts.names),
            next: None,
        });
        table.rows.push(Row { is_marked: facts.marks.has_node(node), repeated: 0, cells, link });
    }
    table
}

/// ` +2` after the first of three.
pub(super) fn more(count: usize) -> String {
    if count > 1 { format!(" +{}", count - 1) } else { String::new() }
}

fn state(facts: &Facts<'_>, node: &Node<'_>, lost: Option<Time>) -> String {
    let seen = match (lost, node.answering) {
        (Some(time), _) => format!("unreachable since {}", since(facts.start, time)),
        (_, Some((_, latest))) if facts.flows.period.1.since(latest) >= QUIET => {
            format!("last response at {}", since(facts.start, latest))
        }
        (_, Some(_)) => "answering".to_owned(),
        (_, None) => "not captured".to_owned(),
    };
    let reported = facts.survey.models.cluster.get(node.cluster).and_then(|it| it.reported);
    joined([
        (node.is_controller && !node.is_broker).then(|| "controller".to_owned()),
        (!node.is_controller && !node.is_broker).then(|| "an address of another node".to_owned()),
        node.state
            .filter(|it| *it != NodeState::Active)
            .map(|it| format!("{} {}", it.name(), super::cluster::as_of(facts, reported))),
        Some(seen),
    ])
}
