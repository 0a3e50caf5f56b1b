//! Counts the messages of a stream that a file would have given more: the name of a topic, a cluster, a broker or a process.
//!
//! Names are versioned, so it is enough to count the messages of each version, and to compare that with the last one.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use foldhash::HashMap;
use kafkascope_base::units::counted;
use kafkascope_protocol::dissect::{TopicId, TopicNames};
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_protocol::select::TopicReader;
use kafkascope_traffic::capture::LocalClients;
use kafkascope_traffic::conversation::Message;

use super::{MAX_COMBINATIONS, OpenProcesses, first_and_others};

/// The messages that went by before something about them was known.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Early {
    pub messages: u64,
    /// The names that came late.
    pub topics: BTreeSet<Arc<str>>,
    /// The servers whose cluster came late.
    pub clusters: BTreeSet<SocketAddr>,
    /// The servers whose node id or host came late.
    pub brokers: BTreeSet<SocketAddr>,
    /// The ids of the processes that were found late.
    pub processes: BTreeSet<u32>,
}

impl Early {
    pub(super) fn note(&self) -> Option<String> {
        let servers = |all: &BTreeSet<SocketAddr>| first_and_others(all.iter().map(ToString::to_string), "or");
        let topics = first_and_others(self.topics.iter().map(ToString::to_string), "or");
        let late = [
            topics.map(|topics| format!("the name of topic {topics}")),
            servers(&self.clusters).map(|servers| format!("the cluster of {servers}")),
            servers(&self.brokers).map(|servers| format!("the broker at {servers}")),
            first_and_others(self.processes.iter().map(ToString::to_string), "or").map(|ids| format!("process {ids}")),
        ];
        let late = late.into_iter().flatten().reduce(|one, other| format!("{one}, or {other}"))?;
        Some(format!("{} went by before {late} was known", counted(self.messages, "message", "messages")))
    }
}

#[derive(Default)]
pub(super) struct EarlyMessages<'p> {
    ids: TopicReader<'p, TopicId>,
    /// The names that messages have come with.
    versions: Vec<TopicNames>,
    counts: HashMap<Knowledge, u64>,
    processes: OpenProcesses,
}

/// What messages have in common for which later ones make the same difference.
#[derive(PartialEq, Eq, Hash)]
struct Knowledge {
    server: SocketAddr,
    /// Its position among the versions.
    version: usize,
    /// Sorted.
    unnamed: Vec<TopicId>,
    /// Its connection, if that had no process.
    client: Option<u64>,
}

/// The counts, with what the output has asked for.
pub(super) struct Lookups {
    versions: Vec<TopicNames>,
    counts: Vec<(Knowledge, u64)>,
    has_lacked_cluster_id: bool,
    has_asked_for_broker: bool,
    /// The ids of the processes that were asked for too early, by connection.
    processes: HashMap<u64, u32>,
}

impl<'p> EarlyMessages<'p> {
    pub(super) fn message(&mut self, message: &Message<'_, 'p>) {
        // Beyond the limit, a message counts as if it knew no more than earlier ones, and had only one topic.
        let has_room = self.counts.len() < MAX_COMBINATIONS;
        if has_room && self.versions.last().is_none_or(|last| last.version() != message.topics.version()) {
            self.versions.push(message.topics.clone());
        }
        let mut unnamed = self.unnamed_ids(message);
        if !has_room {
            unnamed.truncate(1);
        }
        let client = if has_room { self.processes.add(message) } else { None };
        let version = self.versions.len().saturating_sub(1);
        let knowledge = Knowledge { server: message.broker, version, unnamed, client };
        if self.counts.len() < 4 * MAX_COMBINATIONS || self.counts.contains_key(&knowledge) {
            *self.counts.entry(knowledge).or_default() += 1;
        }
    }

    fn unnamed_ids(&mut self, message: &Message<'_, 'p>) -> Vec<TopicId> {
        // The ids of these are known without reading them again, and they are most of the traffic.
        if matches!(message.key(), Some(ApiKey::PRODUCE | ApiKey::FETCH)) && !message.topics.lacks_names() {
            return Vec::new();
        }
        let of_session = message.session_ids();
        let all = self.ids.read(&message.layout, message.frame).iter().chain(&of_session);
        let mut unnamed: Vec<TopicId> = all.copied().filter(|id| message.topics.known(*id).is_none()).collect();
        unnamed.sort_unstable();
        unnamed.dedup();
        unnamed
    }

    /// What nothing has looked up can't have changed the result. `names` are those at the end of the input.
    pub(super) fn of_lookups(self, names: &TopicNames, clients: &LocalClients) -> Lookups {
        let mut counts: Vec<_> = self.counts.into_iter().collect();
        for (knowledge, _) in &mut counts {
            knowledge.unnamed.retain(|id| names.had_no_name(*id));
        }
        let asked = counts.iter().filter_map(|(knowledge, _)| knowledge.client).filter(|_| clients.was_asked());
        let processes =
            asked.filter_map(|client| Some((client, self.processes.found(client, clients)?.pid?))).collect();
        Lookups {
            processes,
            versions: self.versions,
            counts,
            has_lacked_cluster_id: names.has_lacked_cluster_id(),
            has_asked_for_broker: names.has_asked_for_broker(),
        }
    }
}

impl Lookups {
    /// `names` include the inferred ones, if the output would have had those.
    pub(super) fn finish(self, names: &TopicNames) -> Early {
        let mut early = Early::default();
        for &(Knowledge { server, version, ref unnamed, client }, count) in &self.counts {
            let Some(then) = self.versions.get(version) else { continue };
            let topics: Vec<Arc<str>> = unnamed.iter().filter_map(|id| names.name(*id)).collect();
            let cluster = self.is_cluster_late(server, then, names).then_some(server);
            let broker = (self.has_asked_for_broker && then.broker(server) != names.broker(server)).then_some(server);
            let process = client.and_then(|connection| self.processes.get(&connection));
            if !topics.is_empty() || cluster.is_some() || broker.is_some() || process.is_some() {
                early.messages += count;
            }
            early.topics.extend(topics);
            early.clusters.extend(cluster);
            early.brokers.extend(broker);
            early.processes.extend(process);
        }
        early
    }

    fn is_cluster_late(&self, server: SocketAddr, then: &TopicNames, now: &TopicNames) -> bool {
        // Connection 0 selects the first proof, which is what a file gives to the messages before it.
        let [assumed, cluster] = [then, now].map(|names| names.known_cluster(server, 0));
        assumed != cluster || self.has_lacked_cluster_id && then.cluster_id(assumed) != now.cluster_id(cluster)
    }
}
