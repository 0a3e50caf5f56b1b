//! The work that a capture has, the clients that make no progress, and what it can't show.

use foldhash::HashSet;
use kafkascope_base::units::{amount, counted};
use kafkascope_traffic::capture::Generator;

use crate::model::{Connection, Fate};
use crate::observation::Instance;
use crate::scene::{Count, Flow, Offsets, Profile, Scene, nodes};

/// More brokers are only counted.
const MAX_NAMED_BROKERS: usize = 6;
/// Further topics and clients in a list are only counted.
const MAX_LISTED: usize = 2;

impl Scene<'_> {
    /// The work that has succeeded, as parts of a list. Its counts are of all messages, so there is none with a filter.
    pub fn achievements(&self) -> Vec<String> {
        if self.connectivity.models.coverage.filtering.has_filter() {
            return Vec::new();
        }
        let parts = [self.acknowledgments(), self.fetches(), self.commits()];
        parts.into_iter().flatten().collect()
    }

    fn acknowledgments(&self) -> Option<String> {
        let counts = self.description.clients.values().map(|client| client.sent.get(Fate::Acknowledged));
        let counts: Vec<u64> = counts.filter(|count| *count > 0).collect();
        let total = counts.iter().copied().reduce(u64::saturating_add)?;
        Some(format!("{} got acknowledgments for {}", amount(counts.len() as u64, "producer"), amount(total, "record")))
    }

    fn fetches(&self) -> Option<String> {
        let consumers = self.description.clients.values().filter(|client| client.records_fetched() > 0);
        let counts: Vec<_> = consumers.map(|client| self.flows.fetched_by(client)).collect();
        let consumers = amount(counts.len() as u64, "consumer");
        Some(format!("{consumers} fetched {}", Count::sum(counts)?))
    }

    fn commits(&self) -> Option<String> {
        let partitions = self.flows.readers().flat_map(|(_, reader)| &reader.partitions);
        let moved: Vec<_> = partitions.filter(|progress| progress.has_committed()).collect();
        let total: Count<Offsets> = Count::sum(moved.iter().map(|progress| progress.total_committed()))?;
        let groups: HashSet<_> = moved.iter().map(|progress| progress.reader.group).collect();
        Some(format!("{} committed {total} as read", amount(groups.len() as u64, "group")))
    }

    /// The first clients that make no progress, each as a clause. No verdict may call such a capture free of problems.
    pub fn standstills(&self, is_wanted: impl Fn(Instance) -> bool) -> Vec<String> {
        let names = &self.connectivity.models.names;
        let is_still = |client: &&Profile<'_>| {
            client.activity.is_selected && is_wanted(client.instance) && self.motion(client).is_standstill()
        };
        let mut clients = self.description.clients.values().filter(is_still);
        let clause = |client: &Profile<'_>| {
            format!("{} {}", names.quoted_client(client.instance.client()), self.motion_text(client))
        };
        let mut clauses: Vec<String> = clients.by_ref().take(MAX_LISTED).map(clause).collect();
        if let more @ 1.. = clients.count() {
            clauses.push(amount(more as u64, "more client"));
        }
        clauses
    }

    /// What the capture as a whole can't show, as parts of a list.
    pub fn general_blind_spots(&self) -> Vec<String> {
        let mut parts = Vec::from_iter(self.absent_brokers());
        parts.extend(self.unidentified_tls());
        parts.extend(self.lacking_in_generated_packets().map(str::to_owned));
        parts
    }

    fn lacking_in_generated_packets(&self) -> Option<&'static str> {
        let connection = self.connectivity.connections().find(|connection| connection.is_generated())?;
        Some(match connection.generator()? {
            Generator::RequestLog => "records, logins and the network, which a request log lacks",
            // Earlier versions of `encode` marked their packets like the proxy.
            Generator::Proxy if !connection.has_made_up_addresses() => {
                "the network and TLS between the proxy and the brokers"
            }
            Generator::Proxy | Generator::Json => "any real network",
        })
    }

    /// What the capture can't show about single topics and groups, as parts of a list.
    pub fn blind_spots_of_flows(&self) -> Vec<String> {
        let mut parts = Vec::new();
        if let Some(topics) = self.list_topics(has_unseen_producers) {
            parts.push(format!("who writes {topics}"));
        }
        if let Some(topics) = self.list_topics(has_no_consumers) {
            parts.push(format!("who reads {topics}"));
        }
        parts.extend(self.absent_members());
        parts
    }

    /// `a, b and 7 more`. Topics with an alias are left out: their missing clients may be known under that.
    fn list_topics(&self, is_listed: fn(&Flow<'_>) -> bool) -> Option<String> {
        let names = &self.connectivity.models.names;
        let name = |flow: &Flow<'_>| names.topic_label(flow.topic) + &names.in_cluster(Some(names.cluster(flow.topic)));
        let mut flows = self.flows.topics.values().filter(|flow| flow.alias.is_none() && is_listed(flow));
        let listed: Vec<String> = flows.by_ref().take(MAX_LISTED).map(name).collect();
        if listed.is_empty() {
            return None;
        }
        Some(match flows.count() {
            0 => listed.join(" and "),
            more => format!("{} and {more} more", listed.join(", ")),
        })
    }

    /// Counts the members that took part in the last rebalance of a group, but whose requests aren't in the capture.
    fn absent_members(&self) -> Option<String> {
        let mut count: u64 = 0;
        let groups = &self.connectivity.models.groups;
        for (name, _) in groups.all() {
            if let Some(rebalance) = groups.last_rebalance(*name)
                && let Some(size) = rebalance.size
            {
                count = count.saturating_add(size.saturating_sub(rebalance.joined));
            }
        }
        (count > 0).then(|| counted(count, "other member of a group", "other members of groups"))
    }

    /// Counts the TLS connections that don't go to a known broker, and don't name another protocol with ALPN either.
    fn unidentified_tls(&self) -> Option<String> {
        let is_unidentified = |connection: &&Connection| {
            connection.tls().is_some_and(|tls| !tls.has_application_protocols)
                && !self.connectivity.brokers().serves(connection)
        };
        let count = self.connectivity.models.connections.all().iter().filter(is_unidentified).count() as u64;
        if count == 0 {
            return None;
        }
        let connections = counted(count, "TLS connection to another port is", "TLS connections to other ports are");
        Some(format!("whether {connections} Kafka (see --port)"))
    }

    /// Names the brokers with which no application in the capture talks.
    fn absent_brokers(&self) -> Option<String> {
        let models = self.connectivity.models;
        let applications = self.description.clients.values().filter(|client| !client.is_broker);
        let connections = applications.flat_map(|client| &client.connections);
        let used_addresses: HashSet<String> = connections.map(|connection| connection.broker.to_string()).collect();

        let mut absent = Vec::new();
        for node in models.nodes.clusters().flat_map(|cluster| nodes(models, cluster, self.catalog)) {
            if node.id.is_none() && !node.is_broker && !node.is_controller {
                // An address without a known node may be that of any broker.
                return None;
            }
            if node.is_broker && !node.addresses.iter().any(|address| used_addresses.contains(address)) {
                absent.push(node);
            }
        }
        if absent.is_empty() || used_addresses.is_empty() {
            return None;
        }

        let ids: Vec<String> = absent.iter().filter_map(|node| node.id).map(|id| id.to_string()).collect();
        if ids.len() < absent.len() || ids.len() > MAX_NAMED_BROKERS || models.names.has_several_clusters() {
            return Some(format!("the clients of {}", amount(absent.len() as u64, "other broker")));
        }
        let noun = if ids.len() == 1 { "broker" } else { "brokers" };
        Some(format!("the clients of {noun} {}", ids.join(", ")))
    }
}

fn has_unseen_producers(flow: &Flow<'_>) -> bool {
    flow.producers.is_empty() && flow.written().is_some_and(|growth| growth.offsets > 0)
}

fn has_no_consumers(flow: &Flow<'_>) -> bool {
    flow.readers.is_empty() && flow.partitions.iter().all(|partition| !partition.account.is_shared)
}
