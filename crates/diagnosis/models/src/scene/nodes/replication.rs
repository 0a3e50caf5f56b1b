//! The partitions that exist at the end of the capture, and how their followers keep up.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use foldhash::HashMap;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use crate::model::{
    Cluster, Leadership, Models, Nodes, Peers, Point, ReplicaFetcher, ReplicaProgress, ReplicaSilence, Server,
    SlowFetch, Tally,
};
use crate::observation::{METADATA_LOG, Place};

/// Half of the default of `replica.fetch.max.bytes`. Smaller responses are slow for other reasons than a backlog.
const MIN_BACKLOG_BYTES: u64 = 1 << 19;
/// A write is only blamed on a [`SlowFetch`] if it has waited as long as the shortest of those.
const MIN_WRITE_DELAY: Duration = Duration::SECOND;
/// A margin of three notable silences. A follower without a response for that long has no known lag.
const MAX_LAG_AGE: Duration = Duration::from_seconds(15);

/// The partitions whose leaders or replicas are known, without deleted ones and the metadata log.
pub fn replicated(models: &Models) -> impl Iterator<Item = (Place, &Leadership)> {
    let names = &models.names;
    models.nodes.leaderships().filter(|&((topic, _), _)| !names.is_deleted(topic) && names.bytes(topic) != METADATA_LOG)
}

/// The [`replicated`] partitions of one cluster.
pub fn replicated_in<'m>(models: &'m Models, cluster: &Cluster) -> impl Iterator<Item = (Place, &'m Leadership)> {
    replicated(models).filter(|((topic, _), _)| models.names.cluster(*topic) == cluster.key)
}

/// A broker as it fetches from one leader, on any number of connections.
#[derive(Debug)]
pub struct Follower {
    pub id: i64,
    pub leader: SocketAddr,
    pub peers: Peers,
    pub responses: Tally,
    pub bytes: u64,
    /// The number of partitions that its fetches have named.
    pub partitions: u64,
    /// The number of partitions whose lag is known at the end of the capture.
    pub measured: u64,
    /// The sum of these lags.
    pub lag: Option<u64>,
    /// Its longest time without a request.
    pub silence: Option<ReplicaSilence>,
    is_silence_in_shutdown: bool,
    /// The partition in which it has needed records for the longest time without getting any.
    pub starved_of: Option<Place>,
    /// The responses without records for that partition, unless they began in a controlled shutdown.
    pub starved: Tally,
    pub behind: Vec<LaggingPartition>,
    /// The responses that were a [`SlowFetch`].
    pub slow: Tally,
    pub slowest: SlowFetch,
    /// The longest wait of a write for its replicas during the slow fetches.
    pub write_delay: Option<Duration>,
}

/// A partition in which a follower gets records, but is still below the high watermark at the end.
#[derive(Debug)]
pub struct LaggingPartition {
    pub place: Place,
    /// The follower's progress since it fell behind.
    pub points: Vec<Point>,
    pub responses: Tally,
}

/// All followers, sorted by the address of their leader and then by id.
pub fn followers(models: &Models) -> Vec<Follower> {
    let mut followers = BTreeMap::new();
    let mut by_connection = HashMap::default();
    for (connection, fetcher) in models.nodes.followers().fetchers() {
        let Some(identity) = fetcher.identity else { continue };
        let Some(last_response) = fetcher.responses.last() else { continue };
        let key = (identity.peers.broker, identity.node);
        let follower = followers.entry(key).or_insert_with(|| Follower::new(identity.node, identity.peers));
        follower.add_fetcher(models, connection, fetcher);
        by_connection.insert(connection, (key, last_response));
    }
    for (replica, progress) in models.nodes.followers().replicas() {
        let Some(&(key, last_response)) = by_connection.get(&progress.connection) else { continue };
        let Some(follower) = followers.get_mut(&key) else { continue };
        follower.partitions += 1;
        let (topic, _) = replica.place;
        if models.is_gone(topic) {
            continue;
        }
        follower.add_starvation(replica.place, progress, last_response);
        // The last word of a follower that has gone says nothing about the end of the capture.
        if is_still_fetching(models, progress.connection, last_response) {
            follower.add_lag(replica.place, progress);
        }
    }
    for follower in followers.values_mut() {
        follower.excuse_shutdowns(&models.nodes);
        follower.write_delay = follower.longest_write_delay(&models.nodes);
    }
    followers.into_values().collect()
}

fn is_still_fetching(models: &Models, connection: u64, last_response: Time) -> bool {
    let Some(connection) = models.connections.get(connection) else { return false };
    connection.closed.is_none() && models.coverage.messages(connection).end() - last_response < MAX_LAG_AGE
}

impl Follower {
    /// The time without requests or records from which a follower stands out. A healthy one asks twice a second, and
    /// pauses for a second after an error (`replica.fetch.backoff.ms`).
    pub const NOTABLE: Duration = Duration::from_seconds(5);

    pub fn stands_out(&self) -> bool {
        let holds_up_writes = self.is_saturated() && self.write_delay.is_some();
        let has_stalled = self.stall().is_some_and(|silence| silence.duration >= Self::NOTABLE);
        holds_up_writes || has_stalled || self.starved.duration() >= Self::NOTABLE
    }

    /// Its longest silence, unless a controlled shutdown explains it.
    pub fn stall(&self) -> Option<ReplicaSilence> {
        if self.is_silence_in_shutdown { None } else { self.silence }
    }

    /// Whether a backlog has made several of its fetches take seconds.
    pub fn is_saturated(&self) -> bool {
        self.slow.count > 1 && self.slowest.bytes >= MIN_BACKLOG_BYTES
    }

    /// Its average rate, over at least a second.
    pub fn bytes_per_second(&self) -> u64 {
        let milliseconds = self.responses.duration().max(Duration::SECOND).milliseconds();
        self.bytes.saturating_mul(1000) / milliseconds.unsigned_abs()
    }

    fn new(id: i64, peers: Peers) -> Self {
        Self {
            id,
            leader: peers.broker,
            peers,
            responses: Tally::default(),
            bytes: 0,
            partitions: 0,
            measured: 0,
            lag: None,
            silence: None,
            is_silence_in_shutdown: false,
            starved_of: None,
            starved: Tally::default(),
            behind: Vec::new(),
            slow: Tally::default(),
            slowest: SlowFetch::default(),
            write_delay: None,
        }
    }

    fn add_fetcher(&mut self, models: &Models, connection: u64, fetcher: &ReplicaFetcher) {
        self.responses.append(&fetcher.responses);
        self.bytes += fetcher.bytes;
        self.slow.append(&fetcher.slow_responses);
        self.slowest = self.slowest.max(fetcher.slowest);
        // Captures of several brokers don't end together, and another tool may have merged them into one file.
        let (_, leader_last_seen) =
            models.nodes.server(self.leader).and_then(Server::answering_period).unwrap_or_default();
        let longest = fetcher.longest_silence(connection, &models.connections, &models.coverage, leader_last_seen);
        self.silence = self.silence.into_iter().chain(longest).max_by_key(|silence| silence.duration);
    }

    fn add_lag(&mut self, place: Place, progress: &ReplicaProgress) {
        if let Some(lag) = progress.lag() {
            self.measured += 1;
            self.lag = Some(self.lag.unwrap_or(0).saturating_add(lag));
        }
        if let Some(backlog) = progress.backlog() {
            let points = backlog.track.points().collect();
            self.behind.push(LaggingPartition { place, points, responses: backlog.responses.clone() });
        }
    }

    fn add_starvation(&mut self, place: Place, progress: &ReplicaProgress, last_response: Time) {
        let Some(mut responses) = progress.starved_responses().cloned() else { return };
        // Responses leave out a partition whose watermark stands still.
        if progress.log_end.is_some() {
            responses.extend_to(last_response);
        }
        if responses.duration() > self.starved.duration() {
            self.starved = responses;
            self.starved_of = Some(place);
        }
    }

    /// Replication stops when the follower or its leader shuts down.
    fn excuse_shutdowns(&mut self, nodes: &Nodes) {
        let follower = nodes.cluster_at(self.leader).and_then(|cluster| cluster.node(self.id));
        let leader = nodes.node_at(self.leader);
        let is_in_shutdown = |time| follower.into_iter().chain(leader).any(|node| node.was_shut_down(time));
        self.is_silence_in_shutdown = self.silence.is_some_and(|silence| is_in_shutdown(silence.after.time));
        if self.starved.first().is_some_and(is_in_shutdown) {
            self.starved = Tally::default();
        }
    }

    fn longest_write_delay(&self, nodes: &Nodes) -> Option<Duration> {
        let (start, end) = self.slow.times?;
        let slowest = nodes.server(self.leader)?.delays().slowest();
        let writes = slowest.iter().filter(|slow| slow.waited_for_replicas && slow.delay >= MIN_WRITE_DELAY);
        writes.filter(|write| write.response.time >= start && write.start() <= end).map(|write| write.delay).max()
    }
}
