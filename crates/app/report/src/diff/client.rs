//! The facts of a client on one host.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_models::model::{Fate, Groups, Library, Models, Progress, SettingValue, State};
use kafkascope_models::observation::{Symbol, Symbols};
use kafkascope_models::scene::{Profile, Role, Setting};
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_query::codes;

use super::fact::{Facts, Kind};
use super::matching::{Identity, stem};
use super::value::{Period, Set, Unit, Value};
use crate::settings;

#[derive(Debug)]
pub(super) struct Client {
    pub identity: Identity,
    /// Its id or else its host, escaped.
    pub name: String,
    pub library: Option<Library>,
    pub brokers: BTreeSet<SocketAddr>,
    pub requests: u64,
    pub bytes: u64,
    pub facts: Facts,
    /// When it started, got to its work, and ended.
    start: Time,
    ready: Time,
    end: Time,
}

/// Every client has this fact if its messages can be counted.
const CONNECTIONS: &str = "connections_per_second";
/// A client that takes longer to get to its work isn't only starting.
const MAX_START: Duration = Duration::from_seconds(5);
/// A margin on the time of a client's start, which says nothing about how it usually spends its time.
const START_MARGIN: Duration = Duration::from_milliseconds(500);
/// A client that starts may connect to a broker this often, and repeat a request this often on a connection.
const INITIAL: u64 = 3;
/// Settings that are known to be unset if a client states another one, in an API of at least this version.
const OPTIONAL: [(&str, &str, ApiKey, i16); 3] = [
    ("transactional.id", "acks", ApiKey::PRODUCE, 3),
    ("client.rack", "fetch.min.bytes", ApiKey::FETCH, 11),
    ("group.instance.id", "session.timeout.ms", ApiKey::JOIN_GROUP, 5),
];
/// Their numbers change with the instance.
const NUMBERED: [&str; 2] = ["transactional.id", "group.instance.id"];

impl AsRef<Identity> for Client {
    fn as_ref(&self) -> &Identity {
        &self.identity
    }
}

impl Client {
    /// `errors` are codes with numbers of responses.
    pub(super) fn new(profile: &Profile<'_>, errors: &[(i64, u64)], models: &Models, catalog: &Catalog) -> Self {
        let (names, (start, end)) = (&models.names, profile.period);
        let first_record = profile.roles().filter_map(|role| role.pace.data.requests.first()).min();
        let mut client = Self {
            identity: identity(profile, names),
            name: names.client(profile.instance.client()),
            library: profile.library,
            brokers: profile.connections.iter().map(|connection| connection.broker).collect(),
            requests: profile.activity.tally().count,
            bytes: profile.activity.bytes(),
            facts: Facts::default(),
            start,
            ready: first_record.unwrap_or(start).min(start + MAX_START).max(start),
            end,
        };
        client.software(profile, models);
        client.settings(profile, names);
        client.requests(profile, catalog);
        for (code, count) in errors {
            let name = codes::name(catalog, *code);
            client.facts.occur(Kind::Error, (format!("errors.{name}"), name), Value::count(*count, 0), CONNECTIONS);
        }
        if let Some(role) = &profile.producer {
            client.role(role, &PRODUCER, [profile.sent.total(), profile.sent.get(Fate::Refused)]);
        }
        if let Some(role) = &profile.consumer {
            client.role(role, &CONSUMER, [profile.fetched.unwrap_or(role.pace.data.records), profile.again.total()]);
        }
        let Identity { writes, reads, .. } = &client.identity;
        for (name, topics) in [("topics_written", writes), ("topics_read", reads)] {
            let topics = topics.iter().flatten().map(|topic| (topic.clone(), topic.as_str().into()));
            // With few requests, two captures can each show other topics of the same client.
            let is_known = profile.roles().all(|role| role.pace.data.requests.count >= 10);
            client.facts.state(Kind::Property, name, Value::set(topics, false).filter(|_| is_known));
        }
        client
    }

    /// The time in which any of them was there.
    pub(super) fn period(clients: &[&Self]) -> Period {
        let end = clients.iter().map(|client| client.end).max().unwrap_or_default();
        let since = |time: Option<Time>| end.since(time.unwrap_or(end)) as f64 / 1e9;
        Period {
            whole: since(clients.iter().map(|client| client.start).min()),
            working: since(clients.iter().map(|client| client.ready).min()),
        }
    }

    fn software(&mut self, profile: &Profile<'_>, models: &Models) {
        // Older versions of the request have no name.
        let is_nameless =
            profile.activity.calls(ApiKey::API_VERSIONS).is_some_and(|calls| calls.requests > 0 && calls.version < 3);
        let nameless = || Value::exactly(is_nameless.then(|| profile.library.map_or("unnamed", Library::name)));
        self.facts.state(
            Kind::Software,
            "software",
            Value::exactly(profile.all_software(&models.names)).or_else(nameless),
        );
        let users = profile.connections.iter().filter_map(|connection| Some(models.names.text(connection.user?)));
        self.facts.state(Kind::Setting, "user", Value::exactly(users));
        let is_anonymous = [ApiKey::SASL_HANDSHAKE, ApiKey::SASL_AUTHENTICATE]
            .iter()
            .all(|api| profile.activity.calls(*api).is_none())
            && profile.connections.iter().any(|connection| {
                models.coverage.lifetime(connection).is_some()
                    && connection.software.is_some()
                    && connection.progress >= Progress::Informed
                    && connection.mechanism.is_none()
            });
        self.facts.state(Kind::Setting, "sasl.mechanism", unset().filter(|_| is_anonymous));
    }

    fn settings(&mut self, profile: &Profile<'_>, names: &Symbols) {
        for setting @ Setting { name, value, others, .. } in &profile.settings {
            let kind = if setting.is_estimate() { Kind::Estimate } else { Kind::Setting };
            let requests = |value: &SettingValue| {
                let mut stated = profile.activity.settings.stated.iter();
                stated.find(|stated| stated.name == *name && stated.value == *value).map_or(0, |stated| stated.requests)
            };
            // Single requests have other values, such as the fetch that closes a session.
            let others = others.iter().filter(|other| requests(other) * 5 > requests(value));
            let items =
                [value].into_iter().chain(others).map(|value| (value.text(names), settings::json(value, names)));
            match value {
                SettingValue::Number(time) if setting.is_pace() => {
                    let label = match *name {
                        "linger.ms" => "batches wait",
                        "heartbeat.interval.ms" => "heartbeats every",
                        _ => "commits every",
                    };
                    self.facts.add(kind, (*name, label), Unit::Milliseconds, Value::Timer(vec![*time as f64]));
                }
                _ if NUMBERED.contains(name) => {
                    let items = items.map(|item| (stem(&item.0), item));
                    self.facts.state(kind, name, Some(Value::Set(Set::new(items, true))));
                }
                _ => self.facts.state(kind, name, Value::set(items, true)),
            }
        }
        for (name, witness, api, version) in OPTIONAL {
            let would_show = profile.setting(witness).is_some()
                && profile.activity.calls(api).is_some_and(|calls| calls.version >= version);
            let is_unset = profile.setting(name).is_none() && profile.activity.settings.has_all_values(name);
            self.facts.state(Kind::Setting, name, unset().filter(|_| would_show && is_unset));
        }
    }

    fn requests(&mut self, profile: &Profile<'_>, catalog: &Catalog) {
        let since = self.start.after(-Time::SECOND);
        let opened = profile
            .connections
            .iter()
            .filter(|connection| connection.has_start() && connection.opened() >= since)
            .count() as u64;
        let initial = opened.min(INITIAL * self.brokers.len() as u64);
        self.facts.add(Kind::Measure, (CONNECTIONS, "new connections"), Unit::PerSecond, Value::count(opened, initial));
        // Some libraries look up each partition on its own.
        let partitions: usize = profile.roles().filter(|_| opened > 0).map(|role| role.places.len()).sum();
        for calls in profile.activity.calls.iter().filter(|calls| calls.requests > 0) {
            let api = codes::api(catalog, calls.api);
            let (initial, witness) = match calls.api {
                ApiKey::PRODUCE | ApiKey::FETCH | ApiKey::SHARE_FETCH => (0, CONNECTIONS),
                // The coordinator may not have been captured.
                ApiKey::ADD_PARTITIONS_TO_TXN
                | ApiKey::ADD_OFFSETS_TO_TXN
                | ApiKey::END_TXN
                | ApiKey::TXN_OFFSET_COMMIT => (0, "requests.EndTxn"),
                api if Groups::is_coordinator_api(api) => (initial, "group.protocol"),
                _ => (initial * INITIAL + partitions as u64, CONNECTIONS),
            };
            let names = (format!("requests.{api}"), format!("{api} requests"));
            self.facts.occur(Kind::Measure, names, Value::count(calls.requests, initial), witness);
            if let Some(version) = Value::set([(format!("v{}", calls.version), calls.version.into())], true) {
                self.facts.add(Kind::Version, (format!("versions.{api}"), api), Unit::None, version);
            }
        }
    }

    fn role(&mut self, role: &Role<'_>, words: &Words, [records, mishaps]: [u64; 2]) {
        let (Words { name, verb, request, commit, mishap }, pace, time) = (words, role.pace, &role.time);
        let (data, count) = (&pace.data, pace.data.requests.count);
        let mut add = |key: &str, label: String, unit, value| {
            self.facts.add(Kind::Measure, (format!("{name}.{key}"), label), unit, value);
        };
        // Requests without a response have records too.
        add(
            "records_per_second",
            format!("records {verb}"),
            Unit::PerSecond,
            Value::rate(records, count.max(records.min(1))),
        );
        if count > 0 {
            add("bytes_per_second", format!("bytes {verb}"), Unit::BytesPerSecond, Value::rate(data.bytes, count));
            add(
                "records_per_request",
                format!("records per {request}"),
                Unit::None,
                Value::mean(data.records, count, count),
            );
            add(
                "bytes_per_record",
                format!("bytes per record {verb}"),
                Unit::Bytes,
                Value::mean(data.bytes, data.records, count),
            );
            add("age", format!("median age when {verb}"), Unit::Milliseconds, Value::median(&pace.ages.batches));
        }
        // With acks=0, there are no responses.
        if data.latencies.max > Some(Duration::ZERO) {
            add(
                "response",
                format!("median response to {request}"),
                Unit::Milliseconds,
                Value::median(&data.latencies),
            );
        }
        add(
            "commit",
            format!("median response to {commit}"),
            Unit::Milliseconds,
            Value::median(&pace.commits.latencies),
        );
        if let Some(round_trip) = time.handshake_round_trip {
            let milliseconds = round_trip.nanoseconds() as f64 / 1e6;
            add("round_trip", format!("{name}'s round trip"), Unit::Milliseconds, Value::Timer(vec![milliseconds]));
        }
        let whole = time.total().nanoseconds() as f64;
        let doubt = (self.ready - self.start + START_MARGIN).nanoseconds() as f64;
        for state in State::ALL {
            let (key, words, part) = match state {
                // Not every capture can tell the network from the broker, and being idle is only the rest.
                State::RoundTrip | State::Idle => continue,
                State::Broker => ("response", "waiting for responses", time.get(state) + time.get(State::RoundTrip)),
                _ => (state.key(), state.phrase(), time.get(state)),
            };
            let share = Value::Ratio { part: part.nanoseconds() as f64, whole, doubt, events: self.requests };
            add(&format!("time.{key}"), format!("{name} {words}"), Unit::Share, share);
        }
        let names = (format!("{name}.{}", mishap.replace(' ', "_")), format!("records {mishap}"));
        let requests = mishaps.saturating_mul(count).div_ceil(data.records.max(1)).min(count);
        self.facts.add(Kind::Error, names, Unit::PerSecond, Value::rate(mishaps, requests));
    }
}

/// How the facts of a role are named.
struct Words {
    name: &'static str,
    verb: &'static str,
    request: &'static str,
    commit: &'static str,
    mishap: &'static str,
}

const PRODUCER: Words =
    Words { name: "producer", verb: "sent", request: "Produce", commit: "EndTxn", mishap: "refused" };
const CONSUMER: Words =
    Words { name: "consumer", verb: "fetched", request: "Fetch", commit: "a commit", mishap: "fetched again" };

fn unset() -> Option<Value> {
    Value::set([("not set".to_owned(), serde_json::Value::Null)], true)
}

fn identity(profile: &Profile<'_>, names: &Symbols) -> Identity {
    let topics = |role: &Role<'_>| {
        let topics: BTreeSet<Symbol> = role.places.iter().map(|(topic, _)| *topic).collect();
        // The other capture may have the name of a topic whose id this one has.
        let has_names = topics.iter().all(|topic| names.generation(*topic).is_some());
        topics.into_iter().filter(|_| has_names).map(|topic| names.text(topic)).collect()
    };
    let id = profile.instance.id.map(|id| String::from_utf8_lossy(names.bytes(id)).into_owned());
    Identity {
        id: id.ok_or(profile.instance.host),
        is_broker: profile.is_broker,
        writes: profile.producer.as_ref().map(topics),
        reads: profile.consumer.as_ref().map(topics),
        groups: profile.groups.iter().map(|group| names.text(*group)).collect(),
    }
}
