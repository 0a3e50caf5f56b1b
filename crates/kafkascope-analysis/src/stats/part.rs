//! Statistics of a batch of messages, collected by worker threads.

use std::net::SocketAddr;
use std::ops::AddAssign;

use foldhash::fast::RandomState;
use indexmap::{IndexMap, IndexSet};
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{ClientId, FaultSummary, RecordsOverview, uuid_text};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_traffic::conversation::{Message, MessageKind, waited};

use super::groups::{GroupEvent, GroupProtocol};
use crate::bounded::Names;
use crate::facts::{Fact, FactReader};
use crate::pipeline::{self, LARGE, Renderer};

/// Number and size of messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Traffic {
    pub requests: u64,
    pub responses: u64,
    /// Responses with at least one error code.
    pub errors: u64,
    /// Total size.
    pub bytes: u64,
}

impl Traffic {
    pub fn messages(&self) -> u64 {
        self.requests + self.responses
    }
}

impl AddAssign for Traffic {
    #[inline]
    fn add_assign(&mut self, other: Self) {
        self.requests += other.requests;
        self.responses += other.responses;
        self.errors += other.errors;
        self.bytes += other.bytes;
    }
}

/// Key for counting messages. Other tables are derived from these counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct FlowKey {
    pub(super) connection: u64,
    /// Number of the client id.
    pub(super) client: u32,
    pub(super) api: Api,
    pub(super) version: i16,
}

/// An API key, or why there is none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Api {
    Key(i16),
    SaslToken,
    Unknown,
}

#[derive(Debug)]
pub(super) struct Flow {
    pub(super) client: SocketAddr,
    pub(super) broker: SocketAddr,
    pub(super) traffic: Traffic,
}

/// Records of a topic, sent or received by a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct TopicKey {
    pub(super) topic: u32,
    pub(super) client: u32,
    pub(super) is_fetch: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct ErrorKey {
    pub(super) code: i64,
    pub(super) client: u32,
    pub(super) api: Api,
}

/// Messages with an error code.
#[derive(Debug)]
pub(super) struct ErrorCount {
    pub(super) messages: u64,
    /// The first and the last of them: a message that spans two parts is counted once.
    pub(super) first: u64,
    pub(super) last: u64,
}

#[derive(Debug, Default)]
pub(super) struct GroupPart {
    pub(super) protocol: GroupProtocol,
    /// First and last.
    pub(super) generations: Option<(i64, i64)>,
}

/// An interval of the time series.
#[derive(Debug, Clone, Copy, Default)]
pub struct Interval {
    pub traffic: Traffic,
    /// In nanoseconds.
    pub max_latency: Option<i64>,
}

/// Statistics of consecutive messages. Names are numbers in `names`.
#[derive(Debug, Default)]
pub struct Part {
    pub(super) names: Names,
    /// Times of the earliest and the latest message.
    pub(super) times: Option<(Time, Time)>,
    pub(super) flows: IndexMap<FlowKey, Flow, RandomState>,
    /// Latencies in nanoseconds, by the number of their flow.
    pub(super) latencies: Vec<(u32, i64)>,
    pub(super) topics: IndexMap<TopicKey, RecordsOverview, RandomState>,
    pub(super) errors: IndexMap<ErrorKey, ErrorCount, RandomState>,
    pub(super) groups: IndexMap<u32, GroupPart, RandomState>,
    /// Groups and member ids.
    pub(super) members: IndexSet<(u32, u32), RandomState>,
    pub(super) group_events: Vec<GroupEvent>,
    /// Client ids, and names and versions of their software.
    pub(super) software: IndexSet<(u32, u32), RandomState>,
    pub(super) intervals: IndexMap<i64, Interval, RandomState>,
}

impl Part {
    pub(super) fn clear(&mut self) {
        self.names.clear();
        self.times = None;
        self.flows.clear();
        self.latencies.clear();
        self.topics.clear();
        self.errors.clear();
        self.groups.clear();
        self.members.clear();
        self.group_events.clear();
        self.software.clear();
        self.intervals.clear();
    }
}

impl pipeline::Part for Part {
    fn size(&self) -> usize {
        self.names.size()
            + self.flows.len() * 160
            + self.latencies.len() * size_of::<(u32, i64)>()
            + self.topics.len() * 128
            + (self.errors.len() + self.groups.len() + self.members.len()) * 64
            + self.group_events.len() * size_of::<GroupEvent>()
            + self.intervals.len() * 80
    }
}

/// Maximum length of the name and version of a client library, in bytes.
const MAX_SOFTWARE_NAME: usize = 128;

/// Collects statistics.
#[derive(Debug)]
pub struct StatsRenderer<'p> {
    pub(super) facts: FactReader<'p>,
    /// Length of intervals in nanoseconds.
    pub(super) interval: Option<i64>,
}

impl<'p> StatsRenderer<'p> {
    pub(super) fn new(catalog: &'p Catalog, interval: Option<i64>) -> Self {
        Self { facts: FactReader::new(catalog), interval }
    }
}

impl<'p> Renderer<'p> for StatsRenderer<'p> {
    type Part = Part;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut Part,
        flush: &mut dyn FnMut(&mut Part),
    ) -> FaultSummary {
        let (key, api) = (message.key(), Api::of(message));
        let client = part.names.add(message.client_id().map(ClientId::for_storage));
        let mut collector = FactCollector {
            message,
            api,
            part,
            flush,
            client,
            topic: None,
            group: None,
            generation: 0,
            has_errors: false,
            software: Vec::new(),
        };
        let faults = self.facts.read(message, |fact| collector.add(fact));
        let FactCollector { part, client, group, generation, has_errors, mut software, .. } = collector;
        if !software.is_empty() {
            software.truncate(MAX_SOFTWARE_NAME);
            let software = part.names.add(Some(&software));
            part.software.insert((client, software));
        }
        if key.is_some_and(GroupEvent::is_tracked) {
            part.group_events.extend(GroupEvent::new(message, group, generation, has_errors));
        }
        // Without the time that the broker waited by design.
        let latency = message.request.map(|request| request.latency - waited(message).unwrap_or(0));
        let latency = latency.filter(|latency| *latency >= 0);
        let is_request = message.side() == Side::Request;
        let traffic = Traffic {
            requests: u64::from(is_request),
            responses: u64::from(!is_request),
            errors: u64::from(has_errors),
            bytes: message.size(),
        };
        part.add(
            message,
            FlowKey { connection: message.connection.0, client, api, version: message.version().unwrap_or(-1) },
            traffic,
            latency,
        );
        if let Some(length) = self.interval {
            let interval = part.intervals.entry(message.time.nanoseconds().div_euclid(length)).or_default();
            interval.traffic += traffic;
            interval.max_latency = interval.max_latency.max(latency);
        }
        faults
    }
}

/// Adds the facts of a message to a part.
struct FactCollector<'a, 'm, 'p> {
    message: &'a Message<'m, 'p>,
    api: Api,
    part: &'a mut Part,
    flush: &'a mut dyn FnMut(&mut Part),
    /// Number of the client id.
    client: u32,
    /// Position of the current topic in [`Part::topics`].
    topic: Option<usize>,
    /// Number of the current group's name.
    group: Option<u32>,
    generation: i64,
    has_errors: bool,
    software: Vec<u8>,
}

impl FactCollector<'_, '_, '_> {
    fn add(&mut self, fact: Fact<'_>) {
        if matches!(fact, Fact::Topic(_) | Fact::TopicId(_) | Fact::Group(_) | Fact::Member(_)) {
            self.make_room();
        }
        let Self { message, part, .. } = self;
        match fact {
            Fact::Error(code) => {
                self.has_errors = true;
                let new = ErrorCount { messages: 0, first: message.index, last: 0 };
                let key = ErrorKey { code, client: self.client, api: self.api };
                let count = part.errors.entry(key).or_insert(new);
                count.messages += u64::from(count.last != message.index);
                count.last = message.index;
            }
            Fact::Topic(name) => self.add_topic(name),
            Fact::TopicId(id) => match message.topics.name(id) {
                Some(name) => self.add_topic(name.as_bytes()),
                None => self.add_topic(uuid_text(id).as_bytes()),
            },
            Fact::Records(records) => {
                if let Some((_, topic)) = self.topic.and_then(|topic| part.topics.get_index_mut(topic)) {
                    topic.add(&records);
                }
            }
            Fact::Group(name) => {
                self.group = (!name.is_empty()).then(|| part.names.add(Some(name)));
                if let Some(group) = self.group {
                    part.groups.entry(group).or_default().protocol.learn(message.key());
                }
            }
            Fact::Member(name) => {
                if let Some(group) = self.group.filter(|_| !name.is_empty()) {
                    let member = part.names.add(Some(name));
                    part.members.insert((group, member));
                }
            }
            Fact::Generation(number) => {
                self.generation = number;
                if let Some(group) = self.group.filter(|_| number > 0) {
                    let generations = &mut part.groups.entry(group).or_default().generations;
                    let (first, last) = generations.unwrap_or((number, number));
                    *generations = Some((first.min(number), last.max(number)));
                }
            }
            Fact::SoftwareName(name) | Fact::SoftwareVersion(name) => {
                if !self.software.is_empty() {
                    self.software.push(b' ');
                }
                self.software.extend_from_slice(name);
            }
        }
    }

    /// Flushes a large part: a message can have millions of topics, groups or members.
    fn make_room(&mut self) {
        if pipeline::Part::size(self.part) >= LARGE {
            let group: Option<Box<[u8]>> = self.group.and_then(|group| self.part.names.get(group).0).map(Into::into);
            (self.flush)(self.part);
            self.client = self.part.names.add(self.message.client_id().map(ClientId::for_storage));
            self.group = group.map(|name| self.part.names.add(Some(&name)));
        }
    }

    fn add_topic(&mut self, name: &[u8]) {
        let topic = self.part.names.add(Some(name));
        let is_fetch = self.message.key() != Some(ApiKey::PRODUCE);
        let entry = self.part.topics.entry(TopicKey { topic, client: self.client, is_fetch });
        self.topic = Some(entry.index());
        entry.or_default();
    }
}

impl Api {
    fn of(message: &Message<'_, '_>) -> Self {
        match message.kind {
            MessageKind::SaslToken => Self::SaslToken,
            MessageKind::Api { key, .. } => key.map_or(Self::Unknown, |key| Self::Key(key.0)),
        }
    }
}

impl Part {
    fn add(&mut self, message: &Message<'_, '_>, key: FlowKey, traffic: Traffic, latency: Option<i64>) {
        let (first, last) = self.times.unwrap_or((message.time, message.time));
        self.times = Some((first.min(message.time), last.max(message.time)));
        let flow = self.flows.entry(key);
        let number = flow.index() as u32;
        let new = || Flow { client: message.client, broker: message.broker, traffic: Traffic::default() };
        flow.or_insert_with(new).traffic += traffic;
        self.latencies.extend(latency.map(|latency| (number, latency)));
    }
}
