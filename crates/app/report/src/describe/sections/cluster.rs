//! The sections of clusters: their nodes, quorums, unhealthy partitions and followers.

use std::cmp::Reverse;

use foldhash::HashSet;
use kafkascope_base::time::Time;
use kafkascope_base::units::amount;
use kafkascope_document::Section;
use kafkascope_models::model::{Cluster, Leadership, Subject};
use kafkascope_models::observation::Place;
use kafkascope_models::scene::{self, Follower, Node, replicated};
use kafkascope_protocol::dissect::ClusterKey;

use super::events;
use crate::describe::facts::{COUNTED, Facts};
use crate::describe::nodes;
use crate::wording::{counted, cut_off, joined, listed, number, size};

/// The lines for nodes and for followers, without and with a scope.
const MAX_LINES: usize = 5;
const MAX_CHOSEN_LINES: usize = 200;
const MAX_ADDRESSES: usize = 4;
const MAX_VOTERS: usize = 9;

pub(in crate::describe) fn sections(facts: &Facts<'_>, is_wanted: impl Fn(ClusterKey) -> bool) -> Vec<Section> {
    let followers = chosen_followers(facts);
    let unseen = Cluster::default();
    let mut clusters: Vec<&Cluster> = facts.models.nodes.clusters().collect();
    if clusters.is_empty() {
        // Failed attempts to connect are worth a section even without messages.
        clusters.push(&unseen);
    }
    clusters.retain(|cluster| is_wanted(cluster.key));
    clusters.into_iter().filter_map(|cluster| section(facts, cluster, &followers)).collect()
}

pub(in crate::describe) fn chosen_nodes<'a>(facts: &Facts<'a>, cluster: &'a Cluster) -> Vec<Node<'a>> {
    let mut all = scene::nodes(facts.models, cluster, facts.scene.catalog);
    all.retain(|node| facts.selection.has_node(node));
    all
}

/// The followers that fit `--broker`, or whose leader does.
pub(in crate::describe) fn chosen_followers(facts: &Facts<'_>) -> Vec<Follower> {
    let nodes = facts.models.nodes.clusters().flat_map(|cluster| chosen_nodes(facts, cluster));
    let chosen: HashSet<_> = nodes.filter_map(|node| Some((node.cluster, node.id?))).collect();
    let mut followers = scene::followers(facts.models);
    followers.retain(|follower| {
        let fits_scope = cluster_of(facts, follower).is_some_and(|cluster| chosen.contains(&(cluster, follower.id)))
            || facts.selection.has_broker_name([follower.id.to_string()])
            || facts.selection.has_broker([follower.leader]);
        fits_scope && follower.responses.is_selected
    });
    followers
}

fn cluster_of(facts: &Facts<'_>, follower: &Follower) -> Option<ClusterKey> {
    Some(facts.models.nodes.cluster_at(follower.leader)?.key)
}

fn section(facts: &Facts<'_>, cluster: &Cluster, followers: &[Follower]) -> Option<Section> {
    let asks_for_broker = facts.scope.broker.is_some();
    let nodes = chosen_nodes(facts, cluster);
    if nodes.is_empty() && (asks_for_broker || facts.names.has_several_clusters()) {
        return None;
    }
    let limit = facts.limit(if facts.scope.is_all() { MAX_LINES } else { MAX_CHOSEN_LINES });
    let shows_healthy = asks_for_broker || facts.shows_routine();

    let filter = facts.filter_in(cluster.key, Subject::ALL);
    let mut section = Section { filter, ..Section::new(&title(facts, cluster), COUNTED, facts.filtering()) };
    // On the first screen, the table of brokers says enough about the nodes.
    if asks_for_broker || facts.is_complete() {
        for node in nodes.iter().take(limit) {
            section.add(node_label(node), node_line(facts, cluster, node));
        }
    }
    if shows_healthy || cluster.quorum.open_votes().count > 0 {
        section.add("quorum", quorum_line(facts, cluster));
    }
    section.add_all("partitions", partition_lines(facts, cluster));

    let mut followers: Vec<_> =
        followers.iter().filter(|follower| cluster_of(facts, follower) == Some(cluster.key)).collect();
    followers.retain(|follower| shows_healthy || follower.stands_out() || !follower.behind.is_empty());
    followers.sort_by_cached_key(|follower| Reverse((follower.stands_out(), follower.lag)));
    let more = counted(cut_off(&mut followers, limit).len() as u64, "more");
    section.add_all("followers", followers.iter().map(|follower| follower_line(facts, follower)).chain(more));

    section.add_all("events", events::of_subject(facts, Subject::ALL, Some(cluster.key)));
    (!section.lines.is_empty()).then_some(section)
}

fn title(facts: &Facts<'_>, cluster: &Cluster) -> String {
    match facts.names.cluster_id(cluster.key) {
        Some(id) => format!("cluster {id}"),
        None if facts.names.has_several_clusters() => "unknown cluster".to_owned(),
        None => "cluster".to_owned(),
    }
}

fn node_label(node: &Node<'_>) -> &'static str {
    if node.is_broker {
        "broker"
    } else if node.is_controller {
        "controller"
    } else {
        "also at"
    }
}

fn node_line(facts: &Facts<'_>, cluster: &Cluster, node: &Node<'_>) -> String {
    let mut identity = Vec::from_iter(node.id.map(|id| id.to_string()));
    if node.addresses.is_empty() {
        identity.extend(node.host.map(|host| host.to_string()));
    } else {
        identity.push(listed(node.addresses.iter().map(|address| with_listener(node, address)), MAX_ADDRESSES));
    }
    joined([
        Some(identity.join(" at ")),
        (node.is_broker && node.is_controller).then(|| "also a controller".to_owned()),
        nodes::unusual_state(node)
            .map(|state| format!("{state} {}", facts.clock.when_last_seen(cluster.last_report()))),
        node.rack.map(|rack| format!("rack {rack}")),
        node.release.map(|release| format!("Kafka {release} or later")),
        (node.leads > 0).then(|| format!("leads at least {}", amount(node.leads, "partition"))),
    ])
}

/// `INTERNAL://kafka-1:9093`, if the name of the listener is known.
fn with_listener(node: &Node<'_>, address: &str) -> String {
    let listener = node.listeners.iter().find(|listener| format!("{}:{}", listener.host, listener.port) == address);
    match listener.and_then(|listener| listener.name.as_ref()) {
        Some(name) => format!("{name}://{address}"),
        None => address.to_owned(),
    }
}

fn quorum_line(facts: &Facts<'_>, cluster: &Cluster) -> String {
    let quorum = &cluster.quorum;
    let votes = quorum.open_votes();
    let mut parts = Vec::new();
    if quorum.is_zookeeper {
        parts.push("ZooKeeper".to_owned());
    }
    if let Some(leader) = quorum.leader {
        let verb = if votes.count > 0 { "led" } else { "leads" };
        parts.push(format!("controller {} {verb} in epoch {}", leader.id, leader.epoch));
    }
    let ids = listed(quorum.voters.iter().map(i64::to_string), MAX_VOTERS);
    if quorum.has_all_voters {
        parts.push(format!("voters {ids}"));
    } else if quorum.voters.len() > 1 {
        parts.push(format!("voters include {ids}"));
    }
    if votes.count > 0 && facts.is_brief() {
        parts.push("no leader named after the last Vote requests".to_owned());
    } else if votes.count > 0 {
        parts.push(format!("no leader named after {} in {}", amount(votes.count, "Vote request"), votes.duration()));
    }
    parts.join(", ")
}

fn partition_lines(facts: &Facts<'_>, cluster: &Cluster) -> Vec<String> {
    let all: Vec<_> =
        replicated(facts.models).filter(|((topic, _), _)| facts.names.cluster(*topic) == cluster.key).collect();
    let name_those = |state: &str, is_in_state: fn(&Leadership) -> bool| {
        let affected = || all.iter().filter(|(_, leadership)| is_in_state(leadership));
        let time = affected().map(|(_, leadership)| last_seen(cluster, leadership)).max()?;
        let places: Vec<Place> = affected().map(|(place, _)| *place).collect();
        let count = number(places.len() as u64);
        Some(format!("{count} {state} {}: {}", facts.clock.when_last_seen(Some(time)), facts.names.places(places)))
    };
    let count_those = |state: &str, is_in_state: &dyn Fn(&Leadership) -> bool| {
        counted(all.iter().filter(|(_, leadership)| is_in_state(leadership)).count() as u64, state)
    };
    let mut lines = Vec::new();
    lines.extend(name_those("offline", Leadership::is_offline));
    lines.extend(name_those("under-replicated", Leadership::is_under_replicated));
    let moving = all.iter().filter(|(_, leadership)| leadership.running_reassignment().is_some());
    let moving: Vec<Place> = moving.map(|(place, _)| *place).collect();
    if !moving.is_empty() {
        lines.push(format!("being reassigned when last seen: {}", facts.names.places(moving)));
    }
    if !facts.is_brief() {
        lines.extend(count_those("not seen since their leader went away", &|leadership| {
            cluster.has_leader_left(leadership)
        }));
        lines.extend(count_those("seen away from their preferred leader", &lacks_preferred_leader));
        lines.extend(count_those("seen with only one replica", &|leadership| leadership.replicas().len() == 1));
    }
    lines
}

/// The last time at which a partition's state is known.
fn last_seen(cluster: &Cluster, leadership: &Leadership) -> Time {
    cluster.unchanged_until(leadership.last_seen())
}

fn lacks_preferred_leader(leadership: &Leadership) -> bool {
    leadership.leader().zip(leadership.preferred_leader()).is_some_and(|(leader, preferred)| leader != preferred)
}

/// What [`follower_line`] says with figures.
fn troubles(follower: &Follower) -> String {
    let stall = follower.stall().filter(|stall| stall.duration >= Follower::NOTABLE);
    let is_starved = follower.starved.duration() >= Follower::NOTABLE;
    joined([
        (!follower.behind.is_empty()).then(|| "it fell behind".to_owned()),
        follower.is_saturated().then(|| "fetches of a backlog were slow".to_owned()),
        stall.map(|stall| format!("it stopped fetching after #{}", stall.after.message)),
        is_starved.then(|| "it got no records of a partition in which it was behind".to_owned()),
    ])
}

fn follower_line(facts: &Facts<'_>, follower: &Follower) -> String {
    let leader = nodes::name_at(facts.models, follower.leader);
    if facts.is_brief() {
        return format!("broker {} replicates from broker {leader}: {}", follower.id, troubles(follower));
    }
    let rate = size(follower.bytes_per_second());
    let mut parts = vec![format!("broker {} replicates from broker {leader}: {rate}/s", follower.id)];
    if let Some(lag) = follower.lag {
        parts.push(format!("a total fetch lag of {} in {}", number(lag), amount(follower.measured, "partition")));
    }
    if follower.is_saturated()
        && let Some(write) = follower.write_delay
    {
        parts.push(format!("fetches of a backlog took up to {}, and writes up to {}", follower.slowest.latency, write));
    }
    if let Some(stall) = follower.stall()
        && stall.duration >= Follower::NOTABLE
    {
        parts.push(format!("stopped fetching for {} after #{}", stall.duration, stall.after.message));
    }
    if follower.starved.duration() >= Follower::NOTABLE {
        parts.push(format!("got no records for {} of a partition in which it was behind", follower.starved.duration()));
    }
    parts.join(", ")
}
