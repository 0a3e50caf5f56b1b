//! Brokers whose responses are delayed, without the network's part.

use std::cmp::Reverse;
use std::net::{IpAddr, SocketAddr};

use kafkascope_base::spread::Spread;
use kafkascope_models::model::{Cluster, Delays, SlowResponse};

use super::{Slowest, WARNING_OCCASIONS, grade, threshold, usual_threshold};
use crate::prelude::*;

/// Brokers with more load are slower than others, but not by an order of magnitude.
const PEER_FACTOR: i64 = 10;
/// With fewer requests, the 95th percentile is just the slowest one.
const MIN_REQUESTS: u64 = 20;
/// A margin: the network gets the blame for a delay if TCP was once held up for a third of it.
const NETWORK_SHARE_DIVISOR: i64 = 3;

pub(super) struct SlowBroker {
    pub address: SocketAddr,
    pub severity: Severity,
    pub slowest: Slowest,
    /// The round trip of the slowest response isn't known, so it couldn't be subtracted.
    pub includes_round_trip: bool,
    pub usual: UsualDelay,
    /// The number of responses that reach the threshold.
    pub very_slow: usize,
    /// All of its worst responses have waited for replicas, and it isn't much slower than its peers in general.
    pub waits_for_replicas: bool,
    /// Its worst responses, in the order of the capture.
    pub evidence: Tally,
    /// The start of the first delay that counts, which may be before the evidence.
    pub first_delay_start: Option<Time>,
}

/// How long a broker usually takes for requests like its slowest one: either Produce, or all others.
pub(super) struct UsualDelay {
    /// The median, if it reaches the threshold for usual delays.
    pub median: Option<Duration>,
    /// The 95th percentile, if it reaches that threshold and is ten times that of the fastest peer.
    pub p95: Option<Duration>,
    pub fastest_peer: Option<Duration>,
}

/// For each broker of a cluster, the lowest 95th percentile among its peers.
struct FastestPeers {
    produce: HashMap<SocketAddr, Duration>,
    other: HashMap<SocketAddr, Duration>,
}

/// A slow response for which the network isn't to blame.
struct OwnDelay<'m> {
    /// The response, with the round trip subtracted from its delay.
    slow: SlowResponse,
    /// The part of the round trip that the model hadn't subtracted; `None` if it isn't known.
    round_trip: Option<Duration>,
    connection: &'m Connection,
}

pub(super) fn slow_brokers(cx: &Context<'_>) -> Vec<SlowBroker> {
    let mut brokers = Vec::new();
    for cluster in cx.nodes.clusters() {
        let peers = FastestPeers {
            produce: fastest_peers(cx, cluster, |delays| &delays.produce),
            other: fastest_peers(cx, cluster, |delays| &delays.other),
        };
        for (address, server) in cx.nodes.servers_of(cluster.key) {
            brokers.extend(SlowBroker::judge(cx, address, server.delays(), &peers));
        }
    }
    brokers
}

impl SlowBroker {
    /// `None` if the broker is fast enough.
    fn judge(cx: &Context<'_>, address: SocketAddr, delays: &Delays, peers: &FastestPeers) -> Option<Self> {
        let threshold = threshold(cx);
        let responses = own_delays(cx, delays.slowest());
        let occasions = own_delays(cx, delays.occasions());
        let worst = responses.first()?;
        let api = worst.slow.response.key?;
        let usual = UsualDelay::new(cx, address, delays, worst, peers);
        let is_usually_slow = usual.median.is_some() || usual.p95.is_some();
        let severity = if is_usually_slow && occasions.len() >= WARNING_OCCASIONS {
            Severity::Warning
        } else {
            grade(reaching(&occasions, threshold).len(), worst.slow.delay, threshold)?
        };

        // No response needs to reach the threshold, so those within half of the worst are cited too.
        let cited = reaching(&responses, threshold.min(worst.slow.delay / 2));
        let mut evidence = cite(cited);
        evidence.is_selected |= delays.longest_selected() >= usual_threshold(cx);
        Some(Self {
            address,
            severity,
            slowest: Slowest { worst: worst.slow.delay, api, is_fetch: api == ApiKey::FETCH },
            includes_round_trip: worst.round_trip.is_none() || worst.connection.is_generated(),
            very_slow: reaching(&responses, threshold).len(),
            waits_for_replicas: usual.p95.is_none() && cited.iter().all(|own| own.slow.waited_for_replicas),
            usual,
            evidence,
            first_delay_start: responses.iter().chain(&occasions).map(|own| own.slow.start()).min(),
        })
    }

    pub(super) fn first_cited_response(&self) -> Option<Time> {
        self.evidence.citations.first().map(|citation| citation.time)
    }
}

impl UsualDelay {
    fn new(cx: &Context<'_>, broker: SocketAddr, delays: &Delays, worst: &OwnDelay<'_>, peers: &FastestPeers) -> Self {
        let is_produce = worst.slow.response.key == Some(ApiKey::PRODUCE);
        let spread = if is_produce { &delays.produce } else { &delays.other };
        let peers = if is_produce { &peers.produce } else { &peers.other };
        let fastest_peer = peers.get(&broker).copied();
        let high_percentile = |percent| {
            let delay = percentile(spread, percent)? - worst.round_trip.unwrap_or_default();
            (delay >= usual_threshold(cx)).then_some(delay)
        };
        let stands_out = |own: &Duration| fastest_peer.is_some_and(|peer| *own / PEER_FACTOR >= peer);
        Self { median: high_percentile(50), p95: high_percentile(95).filter(stands_out), fastest_peer }
    }
}

/// The responses that reach the threshold for usual delays without the network's part, the slowest first.
fn own_delays<'c>(cx: &'c Context<'_>, responses: &[SlowResponse]) -> Vec<OwnDelay<'c>> {
    let min = usual_threshold(cx);
    let mut delays = Vec::new();
    for mut slow in responses.iter().copied() {
        let Some(connection) = cx.connections.get(slow.connection) else { continue };
        let round_trip = included_round_trip(&slow, connection);
        slow.delay -= round_trip.unwrap_or_default();
        if slow.delay >= min && !is_due_to_network(slow.delay, connection) {
            delays.push(OwnDelay { slow, round_trip, connection });
        }
    }
    delays.sort_by_key(|own| Reverse(own.slow.delay));
    delays
}

/// The round trip that a delay still includes, if it is known. Without a handshake, acknowledgments show it.
fn included_round_trip(slow: &SlowResponse, connection: &Connection) -> Option<Duration> {
    if !slow.includes_round_trip {
        return Some(Duration::ZERO);
    }
    let [to_broker, _] = connection.transport.as_ref()?.round_trips();
    to_broker.map(Duration::from_nanoseconds)
}

fn is_due_to_network(delay: Duration, connection: &Connection) -> bool {
    let Some(transport) = &connection.transport else { return false };
    let mut stalls = transport.client.sent.longest_stall.into_iter().chain(transport.server.sent.longest_stall);
    stalls.any(|stall| Duration::from_nanoseconds(stall.duration) >= delay / NETWORK_SHARE_DIVISOR)
}

/// The delays of at least `min`.
fn reaching<'d, 'm>(slowest_first: &'d [OwnDelay<'m>], min: Duration) -> &'d [OwnDelay<'m>] {
    let (long, _) = slowest_first.split_at(slowest_first.partition_point(|own| own.slow.delay >= min));
    long
}

fn cite(delays: &[OwnDelay<'_>]) -> Tally {
    let mut in_order: Vec<_> = delays.iter().collect();
    in_order.sort_by_key(|own| own.slow.response.message);
    let mut tally = Tally::default();
    for own in in_order {
        tally.add_reference(own.slow.response, own.connection.peers());
        tally.extend_to(own.slow.start());
    }
    tally
}

/// For each broker with enough requests of a kind, the lowest 95th percentile among itself and its peers.
fn fastest_peers(
    cx: &Context<'_>,
    cluster: &Cluster,
    of_kind: fn(&Delays) -> &Spread,
) -> HashMap<SocketAddr, Duration> {
    let servers = cx.nodes.servers_of(cluster.key);
    let mut by_broker: HashMap<SocketAddr, Duration> =
        servers.filter_map(|(address, server)| Some((address, percentile(of_kind(server.delays()), 95)?))).collect();

    // Servers without a cluster id may be of several clusters, so they are only peers if one host uses both.
    let has_id = cx.names.cluster_id(cluster.key).is_some();
    let peer_group = |connection: &Connection| if has_id { None } else { Some(connection.client.ip()) };
    let mut by_group = HashMap::<Option<IpAddr>, Duration>::default();
    for connection in cx.connectivity.connections() {
        if let Some(&own) = by_broker.get(&connection.broker) {
            let lowest = by_group.entry(peer_group(connection)).or_insert(own);
            *lowest = own.min(*lowest);
        }
    }
    for connection in cx.connectivity.connections() {
        if let Some(&of_group) = by_group.get(&peer_group(connection))
            && let Some(lowest) = by_broker.get_mut(&connection.broker)
        {
            *lowest = of_group.min(*lowest);
        }
    }
    by_broker
}

fn percentile(delays: &Spread, percent: u8) -> Option<Duration> {
    if delays.count() < MIN_REQUESTS {
        return None;
    }
    delays.percentile(percent).map(Duration::from_nanoseconds)
}
