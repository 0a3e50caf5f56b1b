//! The sentences around the tables of the first screen: what was captured, what changed, and where to look next.

use std::net::SocketAddr;

use foldhash::HashSet;
use kafkascope_base::duration::Duration;
use kafkascope_base::table::truncate;
use kafkascope_base::units::amount;
use kafkascope_findings::Finding;
use kafkascope_models::observation::{EventType, Resource, Symbol};
use kafkascope_models::scene::StoryEvent;

use super::facts::{COUNTED, Facts};
use super::nodes;
use crate::wording::{any_amount, introduced, joined, topic_count};

const MAX_CHANGES: usize = 2;
const MAX_CHANGE_WIDTH: usize = 160;

/// `30 s at broker 3: 19 clients, 60 topics, 3 groups`. `None` without messages.
pub(super) fn heading(facts: &Facts<'_>) -> Option<String> {
    let models = facts.models;
    models.coverage.selected.times?;
    let groups = models.groups.all().filter(|(_, group)| group.is_selected).count();
    let counts = joined([
        any_amount(models.clients.selected(), "client"),
        topic_count(models.topics()),
        any_amount(groups, "group"),
    ]);
    let extent = format!("{}{}", duration(facts), vantage_point(facts));
    if !facts.filtering().is_marked(COUNTED) {
        return Some(extent + &introduced(": ", &counts));
    }
    let messages = amount(models.coverage.selected.messages, "message");
    let subjects = introduced(" of ", &counts);
    Some(format!("{}; the filter selects {messages}{subjects}", facts.filtering().marked(&extent, COUNTED)))
}

/// All times in the text count from the first packet, so the heading does too, unless the user has chosen a period.
fn duration(facts: &Facts<'_>) -> Duration {
    let coverage = &facts.models.coverage;
    match (facts.summary.start, coverage.last_packet()) {
        (Some(first), Some(last)) if !coverage.has_range() => last.max(facts.flows.end()) - first,
        _ => facts.flows.duration(),
    }
}

/// Names the host or the broker if the capture has only one.
fn vantage_point(facts: &Facts<'_>) -> String {
    let hosts: HashSet<_> = facts.description.clients.keys().map(|client| client.host).collect();
    let applications = facts.description.clients.values().filter(|client| !client.is_broker);
    let mut brokers = HashSet::default();
    for connection in applications.flat_map(|client| &client.connections) {
        let cluster = facts.models.nodes.cluster_at(connection.broker).map(|cluster| cluster.key);
        brokers.insert((cluster, nodes::name_at(facts.models, connection.broker)));
    }
    match (Vec::from_iter(hosts).as_slice(), Vec::from_iter(brokers).as_slice()) {
        ([host], [(_, broker)]) => format!(" between host {host} and broker {broker}"),
        ([host], _) => format!(" of host {host}"),
        (_, [(_, broker)]) => format!(" at broker {broker}"),
        _ => String::new(),
    }
}

/// The latest requests with which someone changed the cluster, or a topic or group in the focus.
pub(super) fn changes(facts: &Facts<'_>) -> Vec<String> {
    let names = facts.names;
    let mut changes: Vec<_> = facts.events().filter(|event| event.is_command).collect();
    if let Some(focus) = facts.focus_on_flows() {
        // The topics that have had one name are all chosen by it.
        let topics: HashSet<&[u8]> = focus.topics.iter().map(|topic| names.bytes(*topic)).collect();
        let is_chosen = |resource| match resource {
            Resource::Topic(topic) => topics.contains(names.bytes(topic)),
            Resource::Group(group) => focus.groups.contains(&group),
            Resource::Transaction(_) => false,
        };
        changes.retain(|event| event.all_resources().any(is_chosen));
    }
    if !facts.shows_routine() {
        changes.retain(|event| !is_purge(facts, event));
    }
    let earlier = changes.len().saturating_sub(MAX_CHANGES);
    let mut lines = Vec::new();
    for event in changes.iter().skip(earlier) {
        let who = event.actor(names).map_or_default(|actor| actor + " ");
        let what = truncate(&event.summary(names), MAX_CHANGE_WIDTH);
        lines.push(format!("At {} ({}), {who}{what}", facts.clock.at(event.time), event.evidence));
    }
    if earlier > 0 {
        lines.push("`list --events` has earlier changes".to_owned());
    }
    lines
}

/// Kafka Streams deletes what it has read from its own repartition topics, all the time.
fn is_purge(facts: &Facts<'_>, event: &StoryEvent) -> bool {
    let mut topics = event.all_resources().filter_map(Resource::topic);
    event.kind == EventType::RecordsDeleted && topics.all(|topic| facts.names.bytes(topic).ends_with(b"-repartition"))
}

/// The headline of a finding, with its evidence if the user has asked for details.
pub(super) fn summary(facts: &Facts<'_>, finding: &Finding) -> String {
    let text = if facts.has_focus() || facts.is_complete() { finding.statement() } else { finding.brief() };
    let cause = finding.caused_by.map_or_default(|cause| format!("probably as a result of {cause}: "));
    format!("{cause}{text} [{}]", finding.info.name)
}

/// The option of `describe` that leads on from a finding.
pub(super) fn next_option(facts: &Facts<'_>, Finding { subject, about, .. }: &Finding) -> Option<String> {
    // A partition can be assigned to a broker that the cluster doesn't list.
    if let Some((cluster, id)) = about.node
        && facts.models.nodes.cluster(cluster).is_some_and(|cluster| cluster.node(id).is_some())
    {
        return Some(format!("--broker {id}"));
    }
    typed_option(facts, "topic", subject.topic)
        .or_else(|| typed_option(facts, "group", subject.group))
        .or_else(|| typed_option(facts, "client", subject.client_id()))
        .or_else(|| Some(format!("--broker {}", about.broker.filter(SocketAddr::is_ipv4)?)))
}

/// `None` if the name would need quoting, which differs between shells.
fn typed_option(facts: &Facts<'_>, option: &str, name: Option<Symbol>) -> Option<String> {
    let name = facts.names.text(name?);
    if name.is_empty() || !name.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-".contains(letter)) {
        return None;
    }
    let separator = if name.starts_with('-') { '=' } else { ' ' };
    Some(format!("--{option}{separator}{name}"))
}
