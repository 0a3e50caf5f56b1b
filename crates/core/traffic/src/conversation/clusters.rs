//! Learns which cluster each server belongs to.
//!
//! Proof is a cluster id that the server states or accepts, its address in a cluster's list of brokers, or a topic id of
//! that cluster which it serves. Without proof, `ties` guesses from what the server has in common with others.

mod signs;
mod ties;

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{ClusterKey, MessageLayout, TopicNames};
use kafkascope_protocol::protocol::{ApiKey, Side};

use self::signs::Signs;
use self::ties::Ties;

#[derive(Debug, Default)]
pub(super) struct ClusterLearner {
    ties: Ties,
    /// The cluster id that a server has stated or accepted last.
    last_id: Option<Box<[u8]>>,
}

/// What is kept of one connection.
#[derive(Debug, Default)]
pub(super) struct Attachment {
    /// The cluster as of a version of the names, and whether messages can still show another one.
    known: Option<(u64, ClusterKey, bool)>,
    requests: u64,
    responses: u64,
    /// A cluster id in a request, with the API of the response that accepts or refuses it.
    claim: Option<(ApiKey, Box<[u8]>)>,
    /// The cluster that has named itself on it. Other connections to the same address don't change that.
    stated: Option<ClusterKey>,
    /// Its next response with partitions shows that the server works, although a list of brokers has left it out.
    is_unlisted: bool,
}

/// A message whose API is certain.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sighting<'a, 'p> {
    pub(super) layout: &'a MessageLayout<'p>,
    pub(super) frame: &'a [u8],
    pub(super) time: Time,
    pub(super) connection: u64,
    pub(super) server: SocketAddr,
    pub(super) host: IpAddr,
    /// Only of a request.
    pub(super) client_id: Option<&'a [u8]>,
}

const DESCRIBE_CLUSTER: ApiKey = ApiKey(60);
/// Of the later requests and responses of a connection, only the 16th, 32nd, 64th and so on are examined.
const FIRST_MESSAGES: u64 = 8;

fn serves_partitions(key: ApiKey) -> bool {
    matches!(key, ApiKey::PRODUCE | ApiKey::FETCH)
}

impl ClusterLearner {
    /// Returns the cluster of the message as far as it is known.
    #[inline]
    pub(super) fn learn<'a, 'p: 'a>(
        &mut self,
        names: &mut TopicNames,
        attachment: &mut Attachment,
        (side, key): (Side, ApiKey),
        sighting: impl FnOnce() -> Sighting<'a, 'p>,
    ) -> ClusterKey {
        let count = if side == Side::Request { &mut attachment.requests } else { &mut attachment.responses };
        *count += 1;
        let is_sample = *count <= FIRST_MESSAGES || count.is_power_of_two();
        let is_wanted = side == Side::Response
            && (matches!(key, ApiKey::METADATA | DESCRIBE_CLUSTER)
                || attachment.claim.is_some()
                || attachment.is_unlisted && serves_partitions(key));
        match attachment.known {
            Some((version, cluster, _)) if version == names.version() && !is_wanted && !is_sample => cluster,
            known => {
                let is_read = is_wanted || is_sample && known.is_none_or(|(.., is_open)| is_open);
                self.update(names, attachment, &sighting(), is_read.then_some(key))
            }
        }
    }

    /// Guesses once more, from everything that the capture has shown.
    pub(super) fn finish(&mut self, names: &mut TopicNames, translated: BTreeSet<(SocketAddr, SocketAddr)>) {
        self.ties.translated = translated;
        self.ties.settle(names, true);
    }

    /// The message is only read if its API is given.
    #[cold]
    fn update(
        &mut self,
        names: &mut TopicNames,
        attachment: &mut Attachment,
        sighting: &Sighting<'_, '_>,
        key: Option<ApiKey>,
    ) -> ClusterKey {
        let Sighting { layout, server, connection, .. } = *sighting;
        if layout.side == Side::Request && attachment.requests == 1 {
            self.ties.add_connection(server, sighting.host, sighting.client_id);
        }
        if let Some(key) = key.filter(|key| *key != ApiKey::API_VERSIONS) {
            self.examine(names, attachment, sighting, key);
        }
        if let Some(cluster) = attachment.stated {
            names.prove_cluster(server, connection, cluster);
        }
        let proven = names.proven_cluster(server, connection);
        attachment.is_unlisted = proven.is_none() && self.ties.has_list_since_service(server);
        if proven.is_none() {
            self.ties.settle(names, false);
        } else if layout.body.and_then(|plan| plan.api_key).is_some_and(|key| serves_partitions(ApiKey(key))) {
            self.ties.add_service(server);
        }
        let cluster = proven.unwrap_or_else(|| names.known_cluster(server, connection));
        attachment.known = Some((names.version(), cluster, proven.is_none() || self.ties.has_several_clusters()));
        cluster
    }

    fn examine(&mut self, names: &mut TopicNames, attachment: &mut Attachment, it: &Sighting<'_, '_>, key: ApiKey) {
        let signs = Signs::read(it.layout, it.frame, self.last_id.as_deref());
        if it.layout.side == Side::Request {
            attachment.claim = signs.cluster_id.map(|id| (key, id));
            return;
        }
        if signs.is_success && serves_partitions(key) {
            self.ties.add_service(it.server);
        }
        let accepted = attachment.claim.take().filter(|(api, _)| *api == key && signs.is_success);
        if let Some(id) = signs.cluster_id.or(accepted.map(|(_, id)| id)) {
            let cluster = names.add_cluster(&id);
            self.last_id = Some(id);
            let is_replaced = names.proven_cluster(it.server, it.connection).is_some_and(|known| known != cluster);
            names.prove_cluster(it.server, it.connection, cluster);
            attachment.stated = Some(cluster);
            self.ties.add_cluster(cluster, &signs.brokers, key == ApiKey::METADATA);
            // A broker that advertises 127.0.0.1 to another host says nothing about the servers of that host.
            let is_meant = |ip: &IpAddr| !ip.is_loopback() || it.server.ip().is_loopback();
            for broker in signs.brokers.iter().filter_map(|(ip, port)| Some((ip.filter(is_meant)?, *port).into())) {
                if is_replaced || names.proven_cluster(broker, it.connection).is_none() {
                    names.prove_cluster(broker, it.connection, cluster);
                }
            }
        } else if let Some(topic) = signs.topic.filter(|_| signs.is_success) {
            match names.cluster_of_topic(topic).filter(|cluster| self.ties.has_cluster(*cluster)) {
                Some(cluster) => names.prove_cluster(it.server, it.connection, cluster),
                None => self.ties.add_topic(it.server, topic),
            }
        }
    }
}
