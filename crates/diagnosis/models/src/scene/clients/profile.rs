//! The profile of a client: what all models together know about it.

use std::net::SocketAddr;

use foldhash::fast::RandomState;
use indexmap::IndexSet;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use super::again::Again;
use super::time_use::TimeUse;
use crate::model::{Activity, Admission, Connection, Fates, Library, Models, Pace, SettingValue};
use crate::observation::{Instance, Place, Symbol, Symbols};
use crate::scene::Connectivity;

/// A client on one host.
#[derive(Debug)]
pub struct Profile<'m> {
    pub instance: Instance,
    pub activity: &'m Activity,
    pub connections: Vec<&'m Connection>,
    pub library: Option<Library>,
    /// It is a broker or controller that calls another one.
    pub is_broker: bool,
    /// The groups for which it consumes.
    pub groups: Vec<Symbol>,
    pub settings: Vec<Setting>,
    pub producer: Option<Role<'m>>,
    pub consumer: Option<Role<'m>>,
    /// What became of the records that it has sent.
    pub sent: Fates,
    /// The size of the batches with these records, without retries.
    pub sent_bytes: u64,
    /// The time from its first message to the end of its last connection.
    pub period: (Time, Time),
    /// Number of distinct records fetched; `None` for a share consumer, whose fetches also have the records of others.
    pub fetched: Option<u64>,
    /// The records that it has fetched more than once.
    pub again: Again,
    /// By how many offsets its commits have moved groups forward.
    pub advance: u64,
    /// How often its commits have moved a group back.
    pub retreats: u64,
    /// How it differs from the clients that do the same work.
    pub differences: Vec<Difference>,
}

/// A client as a producer or as a consumer.
#[derive(Debug)]
pub struct Role<'m> {
    pub pace: &'m Pace,
    /// The partitions that it writes or reads.
    pub places: IndexSet<Place, RandomState>,
    pub time: TimeUse,
    /// The times of the first and the last message with records of its application. Unknown for a share consumer.
    pub record_period: Option<(Time, Time)>,
    /// The brokers with which it has exchanged records.
    pub(in crate::scene) brokers: IndexSet<SocketAddr, RandomState>,
}

/// A setting that a client's requests state, or that is estimated from its behavior.
#[derive(Debug)]
pub struct Setting {
    /// Its name in the Java client.
    pub name: &'static str,
    /// The most frequent value.
    pub value: SettingValue,
    /// The rarer values.
    pub others: Vec<SettingValue>,
    /// The first request with the value. Estimates have none.
    pub message: Option<u64>,
}

/// A property in which a client differs from its peers. The values are escaped.
#[derive(Debug)]
pub struct Difference {
    /// A setting by its name in the Java client, or another property.
    pub what: &'static str,
    pub own: String,
    pub usual: String,
    /// Number of clients with the usual value.
    pub peers: usize,
}

impl<'m> Profile<'m> {
    /// Fills in what the client's own requests show. The description adds the rest.
    pub(in crate::scene) fn new(instance: Instance, activity: &'m Activity, connectivity: &Connectivity<'m>) -> Self {
        let mut profile = Self {
            instance,
            activity,
            connections: Vec::new(),
            library: library(instance, activity, connectivity),
            is_broker: activity.is_broker(),
            groups: Vec::new(),
            settings: Vec::new(),
            producer: None,
            consumer: None,
            sent: Fates::default(),
            sent_bytes: 0,
            period: activity.times.unwrap_or_default(),
            fetched: if activity.has_called(ApiKey::SHARE_FETCH) { None } else { Some(0) },
            again: Again::default(),
            advance: 0,
            retreats: 0,
            differences: Vec::new(),
        };
        if is_producer(activity) {
            profile.producer = activity.producing.as_deref().map(Role::new);
        }
        if is_consumer(activity) {
            profile.consumer = activity.consuming.as_deref().map(Role::new);
            // Only consumers have groups: tools look up and change the offsets of any group.
            profile.groups = activity.settings.values("group.id").flat_map(SettingValue::names).copied().collect();
        }
        profile
    }

    pub(in crate::scene) fn add_connection(&mut self, connection: &'m Connection, captured_until: Time) {
        let end = connection.first_close().map_or(captured_until, |(packet, _)| packet.time.min(captured_until));
        self.period = (self.start(), self.end().max(end));
        self.connections.push(connection);
        if let Some(producer) = &mut self.producer
            && connection.produced.is_some()
        {
            producer.brokers.insert(connection.broker);
        }
    }

    /// The number of its Produce requests without a captured response. Their records may not have been readable.
    pub fn unanswered_writes(&self) -> u64 {
        let requests = self.activity.calls(ApiKey::PRODUCE).map_or(0, |calls| calls.requests);
        let answered = self.producer.as_ref().map_or(0, |producer| producer.pace.answered_writes);
        requests.saturating_sub(answered)
    }

    /// The number of responses of an API with an error that isn't routine.
    pub fn refusals(&self, api: ApiKey) -> u64 {
        self.activity.calls(api).map_or(0, |calls| calls.failures)
    }

    /// The time of its first message.
    pub fn start(&self) -> Time {
        let (start, _) = self.period;
        start
    }

    /// The end of its last connection.
    pub fn end(&self) -> Time {
        let (_, end) = self.period;
        end
    }

    pub fn duration(&self) -> Duration {
        self.end() - self.start()
    }

    pub fn roles(&self) -> impl Iterator<Item = &Role<'m>> {
        self.producer.iter().chain(&self.consumer)
    }

    /// The records that the capture shows it to have fetched. `Flows::fetched_by` knows whether these are all.
    pub(in crate::scene) fn records_fetched(&self) -> u64 {
        self.consumer.as_ref().map_or(0, |consumer| self.fetched.unwrap_or(consumer.pace.data.records))
    }

    /// Its groups, without those that never let it join.
    pub fn unrefused_groups(&self, models: &Models) -> Vec<Symbol> {
        let is_refused = |group: Symbol| models.groups.admission(group, self.instance) == Admission::Refused;
        self.groups.iter().copied().filter(|group| !is_refused(*group)).collect()
    }

    /// The protocol type of its group, if that isn't a group of consumers.
    pub fn foreign_protocol(&self, models: &Models) -> Option<Symbol> {
        let protocol_type = models.groups.get(*self.groups.first()?)?.protocol_type?;
        (models.names.bytes(protocol_type) != b"consumer").then_some(protocol_type)
    }

    /// The name and version of the software that it has stated last, escaped.
    pub fn software(&self, names: &Symbols) -> Option<String> {
        self.all_software(names).next_back()
    }

    /// The software of each connection that states it. They can differ, because the processes on a host may share an id.
    pub fn all_software(&self, names: &Symbols) -> impl DoubleEndedIterator<Item = String> {
        self.connections.iter().filter_map(|connection| {
            let name = names.text(connection.software?);
            Some(match connection.software_version {
                Some(version) => format!("{name} {}", names.text(version)),
                None => name,
            })
        })
    }

    /// The user of its last connection that has one.
    pub fn user(&self) -> Option<Symbol> {
        self.connections.iter().rev().find_map(|connection| connection.user)
    }

    pub fn setting(&self, name: &str) -> Option<&SettingValue> {
        self.settings.iter().find(|setting| setting.name == name).map(|setting| &setting.value)
    }

    /// The value of a numeric setting.
    pub fn number(&self, setting: &str) -> Option<i64> {
        if let SettingValue::Number(number) = self.setting(setting)? { Some(*number) } else { None }
    }
}

impl<'m> Role<'m> {
    fn new(pace: &'m Pace) -> Self {
        Self {
            pace,
            places: IndexSet::default(),
            time: TimeUse::default(),
            record_period: None,
            brokers: IndexSet::default(),
        }
    }

    /// Extends the period of its records to include another one.
    pub(in crate::scene) fn cover(&mut self, period: Option<(Time, Time)>) {
        let Some((first, last)) = period else { return };
        let (start, end) = self.record_period.unwrap_or((first, last));
        self.record_period = Some((start.min(first), end.max(last)));
    }
}

impl Setting {
    pub fn is_estimate(&self) -> bool {
        self.message.is_none()
    }

    /// Whether it is only a measured time, which the application may have chosen by other means.
    pub fn is_pace(&self) -> bool {
        self.is_estimate() && matches!(self.value, SettingValue::Number(_))
    }
}

fn is_producer(activity: &Activity) -> bool {
    [ApiKey::PRODUCE, ApiKey::INIT_PRODUCER_ID, ApiKey::END_TXN].into_iter().any(|api| activity.has_called(api))
}

fn is_consumer(activity: &Activity) -> bool {
    let is_member = activity.settings.is_stated("group.protocol");
    // The Fetch and ShareFetch requests of consumers state this setting, provided that they could be decoded.
    let has_fetch_settings = activity.settings.is_stated("fetch.min.bytes");
    is_member || has_fetch_settings || (activity.has_called(ApiKey::FETCH) && !activity.is_replica)
}

fn library(instance: Instance, activity: &Activity, connectivity: &Connectivity<'_>) -> Option<Library> {
    if instance.id.is_some()
        && let Some(library) = connectivity.client_library(Some(instance.host), instance.id)
    {
        return Some(library);
    }
    let mut assignors = activity.settings.values("partition.assignment.strategy").flat_map(SettingValue::names);
    assignors.find_map(|assignor| Library::of_assignor(connectivity.models.names.bytes(*assignor)))
}
