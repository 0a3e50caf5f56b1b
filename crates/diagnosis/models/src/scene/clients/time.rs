//! Corrects the times on a client's clock with what the other models know.
//!
//! The clock only sees messages pass the capture point. From there, the way to the broker looks like the broker's own
//! time, and the way to the client like a pause. TCP's round trips tell them apart.

use std::net::SocketAddr;

use foldhash::{HashMap, HashSet};
use kafkascope_base::duration::Duration;
use kafkascope_query::codes::{FENCED_LEADER_EPOCH, NOT_COORDINATOR, NOT_LEADER_OR_FOLLOWER};
use kafkascope_traffic::stream::Transport;

use super::bottleneck::{self, waits_for_linger};
use super::profile::{Profile, Role};
use super::time_use::TimeUse;
use crate::model::{Lane, State, Totals, fraction_of};
use crate::observation::Instance;
use crate::scene::Connectivity;

/// The errors after which a client looks for another broker.
const REDIRECTIONS: [i64; 3] = [NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, NOT_COORDINATOR];

/// What a client's own requests don't show.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Situation<'d> {
    pub distances: &'d Distances,
    /// It is one of the [`moved_clients`].
    pub may_have_moved: bool,
    pub is_consumer_behind: bool,
}

/// The shortest round trip from the capture point to each broker's address, on any connection.
///
/// A broker that answers promptly acknowledges a request with its response, so a producer's connection only shows the
/// broker's latency. The acknowledgments on other connections to that broker are often much quicker.
#[derive(Debug, Default)]
pub(crate) struct Distances {
    by_broker: HashMap<SocketAddr, Duration>,
}

impl Distances {
    pub(crate) fn new(connectivity: &Connectivity<'_>) -> Self {
        let mut by_broker = HashMap::<SocketAddr, Duration>::default();
        let transports = connectivity.connections().filter_map(|connection| connection.transport.as_deref());
        for transport in transports.filter(|transport| !transport.is_generated()) {
            let [Some(to_broker), _] = transport.round_trips() else { continue };
            let to_broker = Duration::from_nanoseconds(to_broker);
            let shortest = by_broker.entry(transport.server.address).or_insert(to_broker);
            *shortest = to_broker.min(*shortest);
        }
        Self { by_broker }
    }

    /// A connection with a handshake has measured its own path, which may be slower than those of others.
    fn to_broker(&self, transport: &Transport) -> Option<Duration> {
        if transport.server.round_trip.is_none() {
            return self.by_broker.get(&transport.server.address).copied();
        }
        let [to_broker, _] = transport.round_trips();
        to_broker.map(Duration::from_nanoseconds)
    }
}

/// The clients that may have gone on with a broker outside the capture: their host is only seen with one broker, which
/// has sent them away or has gone away itself.
pub(crate) fn moved_clients(connectivity: &Connectivity<'_>) -> HashSet<Instance> {
    let models = connectivity.models;
    let mut clients: HashSet<Instance> = HashSet::default();
    for ((_, code), errors) in models.clients.errors.counts() {
        if REDIRECTIONS.contains(code) {
            clients.extend(errors.responses.peers.iter().map(|(peers, _)| peers.instance));
        }
    }
    for connection in connectivity.connections() {
        if let Some(closed) = connection.closed_by_broker()
            && connectivity.restarts.covers_broker(connection.broker, (closed, closed))
        {
            clients.insert(connection.instance());
        }
    }
    clients.retain(|client| models.coverage.is_partly_seen(client.host));
    clients
}

/// Fills in the time of each role of a client.
pub(crate) fn divide(client: &mut Profile<'_>, situation: Situation<'_>) {
    if let Some(time) = time_as_producer(client, situation)
        && let Some(producer) = &mut client.producer
    {
        producer.time = time;
    }
    if let Some(time) = time_as_consumer(client, situation)
        && let Some(consumer) = &mut client.consumer
    {
        consumer.time = time;
    }
}

fn time_as_producer(client: &Profile<'_>, situation: Situation<'_>) -> Option<TimeUse> {
    let producer = client.producer.as_ref().filter(|producer| !producer.pace.is_untimed())?;
    let transports = transports(client, producer);
    let mut time = measure(client, producer, &transports, situation);
    time.has_queue_times = producer.pace.ages.are_fresh() || waits_for_linger(producer.pace);
    if !time.has_queue_times {
        time.totals.reassign(&[State::Queue], State::Idle, Duration::MAX);
    }
    time.bottleneck = bottleneck::of_producer(producer.pace, &time, &transports);
    Some(time)
}

fn time_as_consumer(client: &Profile<'_>, situation: Situation<'_>) -> Option<TimeUse> {
    let consumer = client.consumer.as_ref().filter(|consumer| !consumer.pace.is_untimed())?;
    let transports = transports(client, consumer);
    let mut time = measure(client, consumer, &transports, situation);
    time.is_behind = situation.is_consumer_behind;
    time.bottleneck = bottleneck::of_consumer(consumer.pace, &time, &transports);
    Some(time)
}

/// The real TCP connections to the brokers with which a role has exchanged records or, if there are none, to any broker.
fn transports<'m>(client: &Profile<'m>, role: &Role<'_>) -> Vec<&'m Transport> {
    let connections = client.connections.iter().copied();
    let used = connections.filter(|connection| role.brokers.is_empty() || role.brokers.contains(&connection.broker));
    used.filter_map(|connection| connection.transport.as_deref())
        .filter(|transport| !transport.is_generated())
        .collect()
}

fn measure(client: &Profile<'_>, role: &Role<'_>, transports: &[&Transport], situation: Situation<'_>) -> TimeUse {
    // These are the shortest round trips from the capture point to either side.
    let to_broker = transports.iter().filter_map(|transport| situation.distances.to_broker(transport)).min();
    let round_trips = transports.iter().map(|transport| transport.round_trips());
    let to_client = round_trips.filter_map(|[_, to_client]| to_client).min().map(Duration::from_nanoseconds);

    let mut totals = role.pace.clock.totals(client.start(), client.end());
    if let Some(to_broker) = to_broker {
        separate_way_to_broker(&mut totals, &role.pace.data, to_broker);
    }
    if let Some(to_client) = to_client {
        separate_way_to_client(&mut totals, role, to_client);
    }
    if situation.may_have_moved {
        // The time until its next attempt with this broker is no backoff.
        totals.reassign(&[State::Backoff], State::Idle, Duration::MAX);
    }
    TimeUse {
        totals,
        handshake_round_trip: transports.iter().filter_map(|transport| handshake_round_trip(transport)).min(),
        max_round_trip: to_broker.zip(to_client).map(|(to_broker, to_client)| to_broker + to_client),
        is_partial: situation.may_have_moved,
        ..TimeUse::default()
    }
}

fn handshake_round_trip(transport: &Transport) -> Option<Duration> {
    let to_broker = Duration::from_nanoseconds(transport.server.round_trip?);
    let to_client = Duration::from_nanoseconds(transport.client.round_trip?);
    Some(to_broker + to_client)
}

/// Each exchange includes one round trip to the broker. Exchanges overlap on the clock, so the network gets the same
/// share of the broker's time there as it has of the exchanges one by one.
fn separate_way_to_broker(totals: &mut Totals, data: &Lane, round_trip: Duration) {
    let in_network = (round_trip * data.requests.count.cast_signed()).min(data.service);
    let share = fraction_of(totals.get(State::Broker), in_network.nanoseconds(), data.service.nanoseconds().max(1));
    totals.reassign(&[State::Broker], State::RoundTrip, share);
}

/// Whenever a client awaits a response before its next request, one round trip to it lies between the two.
fn separate_way_to_client(totals: &mut Totals, role: &Role<'_>, round_trip: Duration) {
    const APPARENT_PAUSES: [State; 4] = [State::Paused, State::Idle, State::Queue, State::LongPoll];

    let pace = role.pace;
    totals.reassign(&APPARENT_PAUSES, State::Commit, round_trip * pace.commits.gaps.count.cast_signed());
    // Fetches from several brokers overlap, so they leave no gaps, but a consumer still takes turns with each broker.
    let turns_per_broker = pace.fetches_with_backlog / role.brokers.len().max(1) as u64;
    let turns = pace.data.gaps.count.max(turns_per_broker);
    totals.reassign(&APPARENT_PAUSES, State::RoundTrip, round_trip * turns.cast_signed());
}
