//! The brokers that went away, each in one sentence. The many events that belong to a restart are left to `--all`.

use std::net::SocketAddr;

use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;
use kafkascope_models::model::{Connection, Downtime, SHUTDOWN};
use kafkascope_models::observation::EventType;
use kafkascope_models::scene::{Outage, Scene, StoryEvent};

use super::values::Clock;
use super::{Ordered, nodes};
use crate::wording::{any_amount, cut_off};

/// This many sentences are enough for a rolling restart of a small cluster.
const MAX_SHOWN: usize = 3;
/// Bounds the work, because each handover is compared with all connections to its broker.
const MAX_HANDOVERS: usize = 256;

/// The events that every restart has.
const STEPS: [EventType; 13] = [
    EventType::Active,
    EventType::Disconnected,
    EventType::Election,
    EventType::Error,
    EventType::Fenced,
    EventType::Icmp,
    EventType::InSync,
    EventType::Leader,
    EventType::Registered,
    EventType::Shutdown,
    EventType::Stopped,
    EventType::Unlisted,
    EventType::Unreachable,
];

struct Absence {
    began: Time,
    broker: String,
    what_happened: String,
}

/// All that a client sees of a restart if it doesn't need that broker meanwhile: the broker declines its partitions,
/// and then closes its connections.
struct Handover {
    broker: SocketAddr,
    first_close: Time,
}

/// The sentences in the order of time.
pub(super) fn sentences(scene: Scene<'_>, clock: Clock) -> Vec<String> {
    let mut absences = absences(scene, clock);
    absences.sort_by_key(|absence| absence.began);
    let more = any_amount(cut_off(&mut absences, MAX_SHOWN).len(), "more time");
    let sentences = absences.iter().map(|absence| format!("Broker {} {}", absence.broker, absence.what_happened));
    sentences.chain(more.map(|times| format!("Brokers went away {times} (list --events)"))).collect()
}

/// Uses the best evidence about each broker: the cluster's own word, or failed attempts to connect, or a handover.
fn absences(scene: Scene<'_>, clock: Clock) -> Vec<Absence> {
    let models = scene.connectivity.models;
    let mut absences = Vec::new();
    let mut reported = HashSet::default();
    for cluster in models.nodes.clusters() {
        for (id, node) in cluster.nodes() {
            for downtime in node.downtimes() {
                let Some(began) = downtime.began else { continue };
                reported.insert((cluster.key, id));
                let broker = format!("{id}{}", models.names.in_cluster(Some(cluster.key)));
                absences.push(Absence { began, broker, what_happened: downtime_text(clock, downtime, began) });
            }
        }
    }
    let is_reported = |broker| models.nodes.key_at(broker).is_some_and(|node| reported.contains(&node));
    let outages = &scene.connectivity.outages;
    for outage in outages.iter().filter(|outage| !is_reported(outage.broker)) {
        let broker = nodes::name_at(models, outage.broker);
        absences.push(Absence { began: outage.lost, broker, what_happened: outage_text(clock, outage) });
    }
    let unreachable: HashSet<_> = outages.iter().map(|outage| outage.broker).collect();
    for Handover { broker, first_close } in handovers(scene) {
        if !is_reported(broker) && !unreachable.contains(&broker) {
            let time = clock.at(first_close);
            let what_happened = format!("gave up partitions and closed its connections at {time}, as in a restart");
            absences.push(Absence { began: first_close, broker: nodes::name_at(models, broker), what_happened });
        }
    }
    absences
}

fn handovers(scene: Scene<'_>) -> Vec<Handover> {
    // There is one candidate for each period in which a broker declined partitions.
    let mut candidates = Ordered::default();
    for event in scene.events.iter().filter(|event| event.is_selected && event.kind == EventType::Disconnected) {
        let Some(broker) = event.subject.broker else { continue };
        let Some(server) = scene.connectivity.models.nodes.server(broker) else { continue };
        let is_just_before = |(_, last): &(Time, Time)| *last <= event.time && event.time - *last <= SHUTDOWN;
        if let Some((began, _)) = server.declining_periods().find(is_just_before) {
            candidates.entry((broker, began)).or_insert(Handover { broker, first_close: event.time });
        }
    }
    let mut by_broker = HashMap::<SocketAddr, Vec<&Connection>>::default();
    for connection in scene.connectivity.connections().filter(|connection| connection.has_messages()) {
        by_broker.entry(connection.broker).or_default().push(connection);
    }
    // A broker that stops closes all its connections. One that only has an idle connection to close doesn't.
    let closed_all = |&Handover { broker, first_close }: &Handover| {
        let connections = by_broker.get(&broker).into_iter().flatten();
        let mut earlier = connections.filter(|connection| connection.opened() < first_close);
        earlier
            .all(|connection| connection.first_close().is_some_and(|(close, _)| close.time - first_close <= SHUTDOWN))
    };
    candidates.into_values().take(MAX_HANDOVERS).filter(closed_all).collect()
}

fn downtime_text(clock: Clock, downtime: &Downtime, began: Time) -> String {
    let began = clock.at(began);
    match downtime.back.map(|time| clock.at(time)) {
        Some(back) if downtime.is_announced => {
            format!("restarted: it began a controlled shutdown at {began}, and was back at {back}")
        }
        None if downtime.is_announced => {
            format!("began a controlled shutdown at {began}; the capture doesn't show whether it came back")
        }
        Some(back) => format!("was out of the cluster at {began}, and back by {back}"),
        None => format!("was out of the cluster at {began}; the capture doesn't show whether it came back"),
    }
}

fn outage_text(clock: Clock, outage: &Outage) -> String {
    let lost = clock.at(outage.lost);
    match outage.back {
        Some(back) => format!("became unreachable at {lost}, and was reached again at {}", clock.at(back)),
        None => format!("became unreachable at {lost}; the capture has no later contact"),
    }
}

/// Whether an event is a usual step of a restart, and happened during one.
pub(super) fn is_step(Scene { connectivity, .. }: Scene<'_>, event: &StoryEvent) -> bool {
    if !STEPS.contains(&event.kind) || event.is_command {
        return false;
    }
    let moment = (event.time, event.time);
    let mut clusters =
        connectivity.models.nodes.clusters().filter(|cluster| event.cluster.is_none_or(|own| own == cluster.key));
    clusters.any(|cluster| connectivity.restarts.covers_cluster(cluster, moment))
        || event.subject.broker.is_some_and(|broker| connectivity.restarts.covers_broker(broker, moment))
}
