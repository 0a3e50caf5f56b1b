//! The instances of clients: what they ask for and how often, and what goes wrong with their requests.

mod errors;
mod faults;
mod fetching;

use std::collections::BTreeMap;

use foldhash::HashSet;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

pub use self::errors::{ErrorCount, Errors};
pub use self::faults::{Corrupt, Faults, Malformed, Reaction};
pub use self::fetching::{AcrossRacks, EmptyPolls, Fetching, LostSessions};
use super::cluster::Cluster;
use super::connections::Connections;
use super::tally::{Bursts, Peers, Tally};
use crate::bounded::{SmallTable, Table};
use crate::exchange::Exchange;
use crate::observation::{Fact, Field, Instance, Observation, Symbol};

#[derive(Debug, Default)]
pub struct Clients {
    pub instances: Table<Instance, Activity>,
    pub directions: SmallTable<Peers, Directions>,
    pub errors: Errors,
    pub faults: Faults,
    pub fetching: Fetching,
}

/// What an instance has done.
#[derive(Debug, Default)]
pub struct Activity {
    /// Times of its first and its last message.
    pub times: Option<(Time, Time)>,
    is_selected: bool,
    pub(super) last_fetch: Option<Time>,
    /// Requests for particular topics or coordinators.
    pub lookups: Bursts,
    /// Successful Metadata requests, without the first one of each connection.
    pub refreshes: Bursts,
    pub throttling: Option<Box<Throttling>>,
    /// Logins that expire, and their shortest lifetime in nanoseconds.
    pub sessions: Option<Box<(Tally, i64)>>,
    /// Requests that Kafka 4 rejects, and their oldest version by API.
    pub removed_versions: Option<Box<(Tally, BTreeMap<ApiKey, i16>)>>,
}

/// The pauses that quotas demand.
#[derive(Debug, Default)]
pub struct Throttling {
    pub responses: Tally,
    /// In nanoseconds, without overlaps.
    total: i64,
    /// End of the latest pause.
    until: Option<Time>,
}

/// Where a broker has sent a client.
#[derive(Debug, Default)]
pub struct Directions {
    /// Responses without errors that name brokers.
    pub responses: Bursts,
    /// The first hosts and ports in the last of them.
    pub addresses: Vec<(Symbol, i64)>,
    /// The client has asked for a particular topic or coordinator.
    pub has_work: bool,
}

/// Clients retry sooner, and monitoring asks more rarely.
const LOOKUP_PAUSE: i64 = 3 * Time::SECOND;
const DIRECTIONS_PAUSE: i64 = 10 * Time::SECOND;
const MAX_ADDRESSES: usize = 16;

impl Clients {
    /// Number of client ids with selected messages. Without an id, each host counts.
    pub fn selected(&self) -> usize {
        let selected = self.instances.rows().filter(|(_, activity)| activity.is_selected);
        selected.map(|(instance, _)| instance.client()).collect::<HashSet<_>>().len()
    }

    pub(super) fn limits(&self) -> [(bool, &'static str); 2] {
        [
            (
                self.instances.has_overflowed() || self.directions.has_overflowed() || self.fetching.has_overflowed(),
                "clients",
            ),
            (self.errors.counts.has_overflowed() || self.faults.has_overflowed(), "different errors"),
        ]
    }

    pub(super) fn message(&mut self, message: &Observation<'_>) {
        self.faults.message(message);
        if message.has_unknown_client {
            return;
        }
        let activity = self.instances.row(message.instance()).1;
        activity.times = Some((activity.times.map_or(message.time, |(first, _)| first), message.time));
        activity.is_selected |= message.is_match;
        if message.is_request() { activity.request(message) } else { activity.response(message) }
    }

    pub(super) fn exchange(
        &mut self,
        exchange: &Exchange<Observation<'_>>,
        connections: &Connections,
        cluster: &Cluster,
    ) {
        self.faults.exchange(exchange);
        let (request, Some(response)) = (exchange.request(), exchange.response()) else { return };
        if response.key == Some(ApiKey::FETCH) {
            self.fetching.response(request, response, cluster);
        }
        if response.has(Field::Error) {
            return self.errors.response(request, response);
        }
        if matches!(response.key, Some(ApiKey::METADATA | ApiKey::FIND_COORDINATOR)) {
            self.direct(request, response);
        }
        if let Some(request) = request.filter(|request| request.key == Some(ApiKey::METADATA))
            && connections.get(request.connection).is_some_and(|connection| connection.metadata_responses > 1)
        {
            self.instances.row(request.instance()).1.refreshes.at(request.time, Time::SECOND).add(request, None);
        }
    }

    fn direct(&mut self, request: Option<&Observation<'_>>, response: &Observation<'_>) {
        let Some((_, first)) = response.rows_with(Field::Host).next() else { return };
        let directions = self.directions.row(Peers::of(response)).1;
        directions.responses.at(response.time, DIRECTIONS_PAUSE).add(response, Some(first));
        directions.has_work |= response.key == Some(ApiKey::FIND_COORDINATOR) || request.is_some_and(is_lookup);
        if response.key == Some(ApiKey::METADATA) || directions.addresses.is_empty() {
            let hosts = response.rows_with(Field::Host).take(MAX_ADDRESSES);
            directions.addresses.clear();
            directions.addresses.extend(hosts.filter_map(|(row, host)| host.name().zip(row.int(Field::Port))));
        }
    }
}

fn is_lookup(request: &Observation<'_>) -> bool {
    request.key == Some(ApiKey::FIND_COORDINATOR) || request.key == Some(ApiKey::METADATA) && request.has(Field::Topic)
}

impl Activity {
    fn request(&mut self, request: &Observation<'_>) {
        if request.key == Some(ApiKey::FETCH) {
            self.last_fetch = Some(request.time);
        } else if is_lookup(request) {
            self.lookups.at(request.time, LOOKUP_PAUSE).add(request, None);
        }
        if let Some(key) = request.key.filter(|_| request.is_removed) {
            let (requests, versions) = &mut **self.removed_versions.get_or_insert_default();
            requests.add(request, None);
            let oldest = versions.entry(key).or_insert(i16::MAX);
            *oldest = request.version.min(*oldest);
        }
    }

    fn response(&mut self, response: &Observation<'_>) {
        if let Some(throttle) = response.top().get(Field::Throttle) {
            self.throttling.get_or_insert_default().add(response, throttle);
        }
        if let Some(lifetime) = response.top().get(Field::SessionLifetime).filter(|lifetime| lifetime.int() > 0) {
            let (logins, shortest) = &mut **self.sessions.get_or_insert_with(|| Box::new((Tally::default(), i64::MAX)));
            logins.add(response, Some(lifetime));
            *shortest = lifetime.nanoseconds().min(*shortest);
        }
    }
}

impl Throttling {
    /// The total of the pauses up to a time after the last response, in nanoseconds.
    pub fn total_until(&self, time: Time) -> i64 {
        self.total.saturating_sub(self.until.map_or(0, |until| until.since(time).max(0)))
    }

    fn add<'p>(&mut self, response: &Observation<'p>, throttle: &Fact<'p>) {
        self.responses.add(response, Some(throttle));
        let (pause, known) = (throttle.nanoseconds(), self.until.map_or(0, |until| until.since(response.time).max(0)));
        if pause > known {
            self.total = self.total.saturating_add(pause - known);
            self.until = Some(response.time.after(pause));
        }
    }
}
