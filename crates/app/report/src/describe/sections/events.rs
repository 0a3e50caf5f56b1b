//! The events of a subject, a line each. Routine ones are left to `--all`.

use std::net::SocketAddr;

use foldhash::HashSet;
use kafkascope_document::Section;
use kafkascope_models::model::{Peers, Subject, address_of};
use kafkascope_models::observation::{Client, EventType};
use kafkascope_models::scene::{Profile, StoryEvent};
use kafkascope_protocol::dissect::ClusterKey;

use crate::describe::facts::Facts;
use crate::describe::{Ordered, restarts};
use crate::wording::cut_off;

/// The lines of events on the first screen, and elsewhere.
const MAX_BRIEF_LINES: usize = 3;
const MAX_LINES: usize = 24;

/// Similar events, which share a line.
struct Fold<'a> {
    first: &'a StoryEvent,
    count: usize,
}

#[derive(PartialEq, Eq, Hash)]
enum FoldKey {
    Alone { position: usize },
    Similar { kind: EventType, is_notable: bool },
}

/// The lines for a group, a topic or, with [`Subject::ALL`], a cluster.
pub(super) fn of_subject(facts: &Facts<'_>, subject: Subject, cluster: Option<ClusterKey>) -> Vec<String> {
    let mut events = facts.events_of(subject).to_vec();
    if let Some(cluster) = cluster {
        events.retain(|event| event.cluster.is_none_or(|own| own == cluster));
    }
    if facts.is_brief() {
        // The first screen has the latest commands below its tables.
        events.retain(|event| !event.is_command);
    }
    lines(facts, events, None)
}

/// A failed connection has no client id, so it is its host's. It only concerns the clients that have used its address
/// or were sent there.
pub(super) fn add_of_client(facts: &Facts<'_>, client: &Profile<'_>, section: &mut Section) {
    let subject = Subject::of(client.instance);
    let all_peers: HashSet<Peers> = client.connections.iter().map(|connection| connection.peers()).collect();
    let concerns_client =
        |broker| all_peers.iter().any(|peers| peers.broker == broker || was_sent_to(facts, peers, broker));
    let mut own = facts.events_of(subject).to_vec();
    let mut of_host = Vec::new();
    for &event in facts.events_of(Subject::ALL.host(client.instance.host)) {
        if event.subject.broker.is_none_or(concerns_client) {
            own.push(event);
        } else {
            of_host.push(event);
        }
    }
    section.add_all("events", lines(facts, own, subject.client));
    // Without a scope, the section of the cluster has the host's events.
    if !facts.scope.is_all() {
        section.add_all("host", lines(facts, of_host, None));
    }
}

/// Whether a broker has advertised an address to a client. A host name may stand for any IP address.
fn was_sent_to(facts: &Facts<'_>, peers: &Peers, target: SocketAddr) -> bool {
    let Some(directions) = facts.models.clients.directions.get(peers) else { return false };
    directions.addresses.iter().any(|(host, port)| {
        *port == i64::from(target.port()) && address_of(facts.names.bytes(*host)).is_none_or(|ip| ip == target.ip())
    })
}

/// `owner` is the client whose section the lines are for. They don't repeat its name.
fn lines(facts: &Facts<'_>, mut events: Vec<&StoryEvent>, owner: Option<Client>) -> Vec<String> {
    if !facts.shows_routine() {
        let joins = events.iter().filter(|event| event.kind == EventType::Joined).count();
        events.retain(|event| event.is_notable || !is_routine(facts, event, joins));
    }
    let limit = if facts.is_brief() { MAX_BRIEF_LINES } else { MAX_LINES };
    let mut folds = fold(&events, limit);
    folds.sort_by_key(|fold| (!fold.first.is_notable, is_of_connection(fold.first)));
    let has_more = !cut_off(&mut folds, limit).is_empty();
    folds.sort_by_key(|fold| fold.first.time);
    let more = has_more.then(|| "more in list --events".to_owned());
    folds.iter().map(|fold| line(facts, fold, owner)).chain(more).collect()
}

/// Whether healthy clients have such events. `joins` is how often the subject joined a group.
fn is_routine(facts: &Facts<'_>, event: &StoryEvent, joins: usize) -> bool {
    match event.kind {
        EventType::Connected | EventType::LoggedIn | EventType::Closed => true,
        EventType::Joined | EventType::Assigned | EventType::Revoked | EventType::Left => {
            joins <= 1 && facts.scope.is_all()
        }
        _ => !facts.restarts.is_empty() && restarts::is_step(facts.scene, event),
    }
}

fn is_of_connection(event: &StoryEvent) -> bool {
    event.subject.broker.is_some()
}

/// Folds the events of one kind if they are about connections, or if there is no room for all. Errors stay apart.
fn fold<'a>(events: &[&'a StoryEvent], limit: usize) -> Vec<Fold<'a>> {
    let has_room = events.len() <= limit;
    let mut folds = Ordered::default();
    for (position, event) in events.iter().enumerate() {
        let key = if event.kind == EventType::Error || has_room && !is_of_connection(event) {
            FoldKey::Alone { position }
        } else {
            FoldKey::Similar { kind: event.kind, is_notable: event.is_notable }
        };
        folds.entry(key).or_insert(Fold { first: event, count: 0 }).count += 1;
    }
    folds.into_values().collect()
}

fn line(facts: &Facts<'_>, &Fold { first, count }: &Fold<'_>, owner: Option<Client>) -> String {
    let is_own = owner.is_some() && first.subject.client == owner;
    let actor = if is_own { None } else { first.actor(facts.names) };
    let who = actor.map_or_default(|actor| actor + " ");
    let later = if count > 1 { "; similar events follow" } else { "" };
    format!("at {} ({}), {who}{}{later}", facts.clock.at(first.time), first.evidence, first.summary(facts.names))
}
