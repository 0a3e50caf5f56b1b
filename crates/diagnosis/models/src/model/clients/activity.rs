//! Everything that is known about one instance of a client.

use std::collections::BTreeMap;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::exchange::Exchange;

use super::calls::{Calls, is_specific_lookup};
use super::logins::Logins;
use super::pace::{Pace, Purpose, Served};
use super::settings::Settings;
use super::throttling::Throttling;
use crate::model::connections::Connections;
use crate::model::{Bursts, Tally};
use crate::observation::{Field, Observation, Symbol};

/// A longer pause ends a burst of lookups: clients retry sooner, and monitoring asks more rarely.
const MAX_LOOKUP_PAUSE: Duration = Duration::from_seconds(3);
/// A longer pause ends a burst of metadata refreshes, which has many requests per second.
const MAX_REFRESH_PAUSE: Duration = Duration::SECOND;
const MAX_WANTED_TOPICS: usize = 8;
/// Kafka has fewer APIs, so this limit only applies to garbage.
const MAX_APIS: usize = 128;

/// What an instance has done. The parts that many clients lack are boxed, because there can be many clients.
#[derive(Debug, Default)]
pub struct Activity {
    /// Times of its first and its last message.
    pub times: Option<(Time, Time)>,
    /// One of its messages matches the filter.
    pub is_selected: bool,
    /// It has fetched as a replica.
    pub is_replica: bool,
    /// One entry for each API, in the order of first use.
    pub calls: Vec<Calls>,
    pub settings: Settings,
    /// Its pace as a producer and as a consumer. Lookups count for both, so having a pace doesn't prove the role.
    pub producing: Option<Box<Pace>>,
    pub consuming: Option<Box<Pace>>,
    /// The first topics that it has asked for by name.
    pub wanted: Vec<Symbol>,
    /// When a group last assigned partitions to it.
    pub last_assignment: Option<Time>,
    pub(super) last_fetch: Option<Time>,
    lookups: Bursts,
    metadata_refreshes: Bursts,
    throttling: Option<Box<Throttling>>,
    expiring_logins: Option<Box<Logins>>,
    removed_versions: Option<Box<RemovedVersions>>,
}

/// Requests in versions that Kafka 4 no longer supports (KIP-896).
#[derive(Debug, Default)]
pub struct RemovedVersions {
    /// It counts all of them, but only cites those in the versions of `oldest`.
    pub requests: Tally,
    /// The oldest such version of each API.
    pub oldest: BTreeMap<ApiKey, i16>,
}

impl Activity {
    /// The time of its first message.
    pub fn first_time(&self) -> Option<Time> {
        self.times.map(|(first, _)| first)
    }

    /// The time of its last message.
    pub fn last_time(&self) -> Option<Time> {
        self.times.map(|(_, last)| last)
    }

    pub fn calls(&self, api: ApiKey) -> Option<&Calls> {
        self.calls.iter().find(|calls| calls.api == api)
    }

    pub fn has_called(&self, api: ApiKey) -> bool {
        self.calls(api).is_some()
    }

    /// Its exchanges in the API with the most bytes.
    pub fn largest_calls(&self) -> Option<&Calls> {
        self.calls.iter().max_by_key(|calls| calls.bytes)
    }

    /// The size of all its requests and responses.
    pub fn bytes(&self) -> u64 {
        self.calls.iter().map(|calls| calls.bytes).sum()
    }

    /// Whether it is a broker or controller that calls another one.
    pub(crate) fn is_broker(&self) -> bool {
        self.is_replica || self.calls.iter().any(Calls::are_between_brokers)
    }

    /// Counts all its requests, and cites the first message of the API with the most bytes.
    pub fn tally(&self) -> Tally {
        let mut tally = Tally::default();
        if let Some(calls) = self.largest_calls() {
            tally.add_reference(calls.first, calls.peers);
        }
        tally.count = self.calls.iter().map(|calls| calls.requests).sum();
        tally.times = self.times;
        tally.is_selected = self.is_selected;
        tally
    }

    /// The longest run of requests for particular topics or coordinators.
    pub fn longest_lookup_burst(&self) -> &Tally {
        self.lookups.longest()
    }

    /// The longest run of successful Metadata requests. The first one of each connection doesn't count.
    pub fn longest_refresh_burst(&self) -> &Tally {
        self.metadata_refreshes.longest()
    }

    pub fn throttling(&self) -> Option<&Throttling> {
        self.throttling.as_deref()
    }

    /// Its SASL logins whose sessions have a limited lifetime.
    pub fn expiring_logins(&self) -> Option<&Logins> {
        self.expiring_logins.as_deref()
    }

    pub fn removed_versions(&self) -> Option<&RemovedVersions> {
        self.removed_versions.as_deref()
    }

    pub(super) fn message(&mut self, message: &Observation<'_>, connections: &Connections) {
        self.times = Some((self.first_time().unwrap_or(message.time), message.time));
        self.is_selected |= message.is_match;
        self.count(message);
        if message.is_request() {
            self.request(message);
        } else {
            self.response(message, connections);
        }
    }

    /// Adds an exchange to the pace of each role that it serves.
    pub(in crate::model) fn exchange(&mut self, exchange: &Exchange<Observation<'_>>, served: &Served) {
        let Some(request) = exchange.request() else { return self.add_lone_response(exchange) };
        if request.is_replication {
            return;
        }
        let Some(purpose) = request.key.and_then(Purpose::of) else { return };
        let Some(client_start) = self.first_time() else { return };
        if purpose.serves_producer {
            self.producing.get_or_insert_default().exchange(client_start, purpose.state, exchange, served);
        }
        if purpose.serves_consumer {
            self.consuming.get_or_insert_default().exchange(client_start, purpose.state, exchange, served);
        }
    }

    /// A capture can begin between a Fetch request and its response, whose records count too.
    fn add_lone_response(&mut self, exchange: &Exchange<Observation<'_>>) {
        if let Some(response) = exchange.response()
            && !response.is_replication
            && response.has_records()
        {
            self.consuming.get_or_insert_default().data.add_without_times(response);
        }
    }

    pub(super) fn add_metadata_refresh(&mut self, request: &Observation<'_>) {
        self.metadata_refreshes.at(request.time, MAX_REFRESH_PAUSE).add(request, None);
    }

    pub(super) fn add_assignment(&mut self, time: Time) {
        self.last_assignment = Some(time);
        if let Some(pace) = &mut self.consuming {
            pace.forget_committed_offsets();
        }
    }

    fn count(&mut self, message: &Observation<'_>) {
        let Some(api) = message.key else { return };
        if let Some(calls) = self.calls.iter_mut().find(|calls| calls.api == api) {
            calls.add(message);
        } else if self.calls.len() < MAX_APIS {
            self.calls.reserve_exact(1);
            self.calls.push_mut(Calls::new(api, message)).add(message);
        }
    }

    fn request(&mut self, request: &Observation<'_>) {
        if !request.is_replication {
            self.settings.request(request);
        }
        // A member is a consumer even if only its heartbeats are captured. TxnOffsetCommit comes from a producer.
        if request.has(Field::Member) && request.key != Some(ApiKey::TXN_OFFSET_COMMIT) {
            self.consuming.get_or_insert_default();
        }
        self.add_wanted_topics(request);
        if request.key == Some(ApiKey::FETCH) {
            self.is_replica |= request.is_replication;
            self.last_fetch = Some(request.time);
        } else if is_specific_lookup(request) {
            self.lookups.at(request.time, MAX_LOOKUP_PAUSE).add(request, None);
        }
        if request.is_removed
            && let Some(api) = request.key
        {
            self.removed_versions.get_or_insert_default().add(api, request);
        }
    }

    fn add_wanted_topics(&mut self, request: &Observation<'_>) {
        let topics = request.rows_with(Field::NamedTopic).filter_map(|(row, _)| row.name(Field::Topic));
        let room = MAX_WANTED_TOPICS - self.wanted.len();
        for topic in topics.take(room) {
            if !self.wanted.contains(&topic) {
                self.wanted.push(topic);
            }
        }
    }

    fn response(&mut self, response: &Observation<'_>, connections: &Connections) {
        if let Some(throttle_time) = response.top().get(Field::Throttle) {
            self.throttling.get_or_insert_default().add(response, throttle_time);
        }
        if let Some(lifetime) = response.top().get(Field::SessionLifetime)
            && lifetime.int() > 0
        {
            self.expiring_logins.get_or_insert_default().add(response, lifetime, connections);
        }
    }
}

impl RemovedVersions {
    fn add(&mut self, api: ApiKey, request: &Observation<'_>) {
        let oldest = self.oldest.entry(api).or_insert(request.version);
        if request.version < *oldest {
            *oldest = request.version;
            self.requests.citations.retain(|citation| citation.key != Some(api));
        }
        self.requests.add(request, None);
        if request.version > *oldest {
            self.requests.citations.retain(|citation| citation.message != request.index);
        }
    }
}
