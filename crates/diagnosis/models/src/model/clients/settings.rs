//! The settings that a client's requests state, and the timers that they follow.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::Codec;
use kafkascope_protocol::protocol::ApiKey;

use super::calls::only_closes_fetch_session;
use crate::model::Sample;
use crate::model::groups::{GroupProtocol, Groups};
use crate::observation::{Field, Observation, Symbol, Symbols};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SettingValue {
    Number(i64),
    Flag(bool),
    /// One of the fixed values of a setting, such as `read_committed`.
    Word(&'static str),
    /// A name from the wire, such as a group id.
    Name(Symbol),
    Names(Vec<Symbol>),
}

impl SettingValue {
    pub fn names(&self) -> &[Symbol] {
        match self {
            Self::Name(name) => std::slice::from_ref(name),
            Self::Names(names) => names,
            _ => &[],
        }
    }

    /// The value as a configuration file would have it, with names escaped.
    pub fn text(&self, names: &Symbols) -> String {
        match self {
            Self::Number(number) => number.to_string(),
            Self::Flag(flag) => flag.to_string(),
            Self::Word(word) => (*word).to_owned(),
            Self::Name(_) | Self::Names(_) => {
                self.names().iter().map(|name| names.text(*name)).collect::<Vec<_>>().join(",")
            }
        }
    }
}

/// A value of a setting that requests have stated.
#[derive(Debug)]
pub struct Stated {
    /// The name of the setting in the Java client.
    pub name: &'static str,
    pub value: SettingValue,
    /// The message number of the first request with this value.
    pub message: u64,
    /// Number of requests with this value.
    pub requests: u64,
}

#[derive(Debug, Default)]
pub struct Settings {
    /// A setting has several values if it changes, or if clients on one host share an id.
    pub stated: Vec<Stated>,
    /// The settings that have had more values than `stated` keeps.
    varying: Vec<&'static str>,
    /// The protocol type in the last JoinGroup request.
    protocol_type: Option<Symbol>,
    /// The times between Heartbeat requests on one connection.
    pub heartbeats: Sample<Duration>,
    /// The times between OffsetCommit requests on one connection.
    pub commits: Sample<Duration>,
    /// The newest timer is first.
    timers: Vec<Timer>,
}

/// Measures the intervals between the requests of one API on one connection.
#[derive(Debug)]
struct Timer {
    connection: u64,
    api: ApiKey,
    last_request: Time,
}

const MAX_VALUES_PER_SETTING: usize = 4;
const MAX_TIMERS: usize = 32;
const MAX_ASSIGNORS: usize = 8;

/// The fields of a request that have the value of a setting, each with the name of that setting.
fn fields(api: ApiKey) -> &'static [(Field, &'static str)] {
    match api {
        ApiKey::PRODUCE | ApiKey::END_TXN => &[(Field::Acks, "acks"), (Field::Transaction, "transactional.id")],
        ApiKey::INIT_PRODUCER_ID => {
            &[(Field::Transaction, "transactional.id"), (Field::TransactionTimeout, "transaction.timeout.ms")]
        }
        ApiKey::FETCH | ApiKey::SHARE_FETCH => &[
            (Field::MinBytes, "fetch.min.bytes"),
            (Field::MaxWait, "fetch.max.wait.ms"),
            (Field::MaxBytes, "fetch.max.bytes"),
            (Field::PartitionMaxBytes, "max.partition.fetch.bytes"),
            (Field::IsolationLevel, "isolation.level"),
            (Field::Rack, "client.rack"),
            (Field::Group, "group.id"),
        ],
        ApiKey::METADATA => &[(Field::AutoCreate, "allow.auto.create.topics")],
        ApiKey::SASL_HANDSHAKE => &[(Field::Mechanism, "sasl.mechanism")],
        // A producer sends these for a consumer.
        ApiKey::TXN_OFFSET_COMMIT => &[],
        _ if Groups::is_coordinator_api(api) => &[
            (Field::Group, "group.id"),
            (Field::Instance, "group.instance.id"),
            (Field::SessionTimeout, "session.timeout.ms"),
            (Field::RebalanceTimeout, "max.poll.interval.ms"),
        ],
        _ => &[],
    }
}

impl Settings {
    pub fn values(&self, name: &str) -> impl Iterator<Item = &SettingValue> {
        self.stated.iter().filter(move |stated| stated.name == name).map(|stated| &stated.value)
    }

    /// Whether any request has stated this setting.
    pub fn is_stated(&self, name: &str) -> bool {
        self.values(name).next().is_some()
    }

    /// Whether [`Settings::values`] is complete for this setting.
    pub fn has_all_values(&self, name: &str) -> bool {
        !self.varying.contains(&name)
    }

    /// Whether it joins a group as something else than a consumer, as the workers of Kafka Connect and schema registries
    /// do. These have their own names and defaults for what a JoinGroup states.
    pub fn is_other_member(&self, names: &Symbols) -> bool {
        self.protocol_type.is_some_and(|name| !matches!(names.bytes(name), b"consumer" | b""))
    }

    pub(super) fn request(&mut self, request: &Observation<'_>) {
        let Some(api) = request.key else { return };
        if !request.is_decoded {
            return;
        }
        self.measure_interval(api, request);
        // After a wrong length, any bytes may be read as values.
        if request.fault.is_some() && api != ApiKey::JOIN_GROUP {
            return;
        }
        // A request that only closes a fetch session has placeholders.
        if only_closes_fetch_session(request) {
            return;
        }
        for (field, name) in fields(api) {
            if let Some(value) = value(request, *field) {
                self.add_value(request, name, value);
            }
        }
        if let Some(protocol) = GroupProtocol::of(request.key).name() {
            self.add_value(request, "group.protocol", SettingValue::Word(protocol));
        }
        if api == ApiKey::JOIN_GROUP {
            self.protocol_type = request.top().name(Field::ProtocolType);
        }
        if request.has(Field::Assignor) {
            let names = request.rows_with(Field::Assignor).filter_map(|(_, fact)| fact.name()).take(MAX_ASSIGNORS);
            self.add_value(request, "partition.assignment.strategy", SettingValue::Names(names.collect()));
        }
        // One compressed batch shows the setting, even if others in the request are uncompressed.
        let codecs = request.carried.iter().flat_map(|carried| carried.all.codecs());
        if let Some(codec) = codecs.max_by_key(|codec| *codec != Codec::NONE) {
            self.add_value(request, "compression.type", SettingValue::Word(codec.name()));
            self.add_value(request, "enable.idempotence", SettingValue::Flag(request.has(Field::Sequence)));
        }
    }

    fn add_value(&mut self, request: &Observation<'_>, name: &'static str, value: SettingValue) {
        if let Some(known) = self.stated.iter_mut().find(|known| known.value == value && known.name == name) {
            known.requests += 1;
        } else if self.values(name).count() < MAX_VALUES_PER_SETTING {
            self.stated.push(Stated { name, value, message: request.index, requests: 1 });
        } else if self.has_all_values(name) {
            self.varying.push(name);
        }
    }

    fn measure_interval(&mut self, api: ApiKey, request: &Observation<'_>) {
        let intervals = match api {
            ApiKey::HEARTBEAT => &mut self.heartbeats,
            ApiKey::OFFSET_COMMIT => &mut self.commits,
            _ => return,
        };
        let connection = request.connection;
        if let Some(timer) = self.timers.iter_mut().find(|timer| timer.connection == connection && timer.api == api) {
            if let Some(interval) = request.time.duration_since(timer.last_request) {
                intervals.add(interval);
            }
            timer.last_request = request.time;
        } else {
            self.timers.insert(0, Timer { connection, api, last_request: request.time });
            self.timers.truncate(MAX_TIMERS);
        }
    }
}

/// Translates the first occurrence of a field to the value of its setting.
fn value(request: &Observation<'_>, field: Field) -> Option<SettingValue> {
    let (_, fact) = request.rows_with(field).next()?;
    if let Some(name) = fact.name() {
        return Some(SettingValue::Name(name));
    }
    Some(match (field, fact.int()) {
        (Field::Acks, -1) => SettingValue::Word("all"),
        (Field::IsolationLevel, 0) => SettingValue::Word("read_uncommitted"),
        (Field::IsolationLevel, 1) => SettingValue::Word("read_committed"),
        // Placeholders: nothing can be created, there is no transaction, or the value hasn't changed.
        (Field::AutoCreate, _) if !request.has(Field::NamedTopic) => return None,
        (Field::TransactionTimeout, _) if !request.has(Field::Transaction) => return None,
        (Field::RebalanceTimeout, -1) => return None,
        (Field::AutoCreate, flag) => SettingValue::Flag(flag != 0),
        (_, number) => SettingValue::Number(number),
    })
}
