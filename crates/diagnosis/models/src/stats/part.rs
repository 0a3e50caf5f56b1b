//! Statistics of a batch of messages, collected by worker threads.

use std::net::SocketAddr;
use std::ops::AddAssign;

use foldhash::fast::RandomState;
use indexmap::{IndexMap, IndexSet};
use kafkascope_base::bounded::Names;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::ClientId;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_traffic::conversation::{AnsweredRequest, Message, MessageKind};

use crate::model::Observations;
use crate::observation::{Field, Observation};

/// Number and size of messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Traffic {
    pub requests: u64,
    pub responses: u64,
    /// Responses with at least one error code that isn't routine, or with a token that refuses a login.
    pub errors: u64,
    /// What crossed the wire.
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

/// The time that exchanges have spent in a proxy, in nanoseconds.
#[derive(Debug, Clone, Copy, Default)]
pub struct ProxyTime {
    count: i64,
    sum: i64,
    pub max: Option<i64>,
}

impl ProxyTime {
    pub fn mean(&self) -> Option<i64> {
        self.sum.checked_div(self.count)
    }
}

impl AddAssign for ProxyTime {
    fn add_assign(&mut self, other: Self) {
        self.count += other.count;
        self.sum = self.sum.saturating_add(other.sum);
        self.max = self.max.max(other.max);
    }
}

/// Key for counting messages. Other tables are derived from these counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct FlowKey {
    pub(super) connection: u64,
    /// Number of the client id; `None` if the client is unknown.
    pub(super) client: Option<u32>,
    pub(super) api: Api,
    pub(super) version: i16,
    /// The messages are forwarded, and only count for their connection.
    pub(super) is_copy: bool,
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
    pub(super) has_replication: bool,
    pub(super) proxy_time: ProxyTime,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct ErrorKey {
    pub(super) code: i64,
    pub(super) is_routine: bool,
    pub(super) client: Option<u32>,
    pub(super) api: Api,
}

/// An interval of the time series.
#[derive(Debug, Clone, Copy, Default)]
pub struct Interval {
    pub traffic: Traffic,
    /// In nanoseconds.
    pub max_delay: Option<i64>,
    pub max_latency: Option<i64>,
}

/// Statistics of consecutive messages. Names are numbers in `names`.
#[derive(Debug, Default)]
pub struct Part {
    pub(super) names: Names,
    /// Times of the earliest and the latest message.
    pub(super) times: Option<(Time, Time)>,
    pub(super) flows: IndexMap<FlowKey, Flow, RandomState>,
    /// By the number of their flow.
    pub(super) answers: Vec<(u32, AnsweredRequest)>,
    /// Numbers of responses.
    pub(super) errors: IndexMap<ErrorKey, u64, RandomState>,
    /// Client ids, and names and versions of their software.
    pub(super) software: IndexSet<(u32, u32), RandomState>,
    pub(super) intervals: IndexMap<i64, Interval, RandomState>,
}

impl Part {
    pub(super) fn clear(&mut self) {
        self.names.clear();
        self.times = None;
        self.flows.clear();
        self.answers.clear();
        self.errors.clear();
        self.software.clear();
        self.intervals.clear();
    }

    pub fn size(&self) -> usize {
        self.names.size()
            + self.flows.len() * 160
            + size_of_val(&*self.answers)
            + self.errors.len() * 64
            + self.intervals.len() * 96
    }
}

/// The code under which the refusals in SASL tokens are counted. No error has it.
pub const ERROR_IN_TOKEN: i64 = 0;

/// Maximum length of the name and version of a client library, in bytes.
const MAX_SOFTWARE_NAME: usize = 128;

impl Part {
    /// The names in `observation` are those of `observations`. `interval` is a length in nanoseconds.
    pub fn count(
        &mut self,
        message: &Message<'_, '_>,
        observation: &Observation<'_>,
        observations: &Observations<'_>,
        interval: Option<i64>,
        is_copy: bool,
    ) {
        let (api, id) = (Api::of(message), self.names.add(message.client_id().map(ClientId::for_storage)));
        let client = (!message.has_unknown_client()).then_some(id);
        let errors = observation.rows_with(Field::Error);
        let mut codes: Vec<(i64, bool)> = errors.map(|(_, error)| (error.int(), error.is_routine())).collect();
        if message.has_error_token() && codes.is_empty() {
            codes.push((ERROR_IN_TOKEN, false));
        }
        codes.sort_unstable();
        codes.dedup();
        for (code, is_routine) in codes.iter().copied().filter(|_| !is_copy) {
            *self.errors.entry(ErrorKey { code, is_routine, client, api }).or_default() += 1;
        }
        if message.key() == Some(ApiKey::API_VERSIONS) {
            let name = |field| observations.name(observation.top().name(field)?);
            let mut software = [Field::SoftwareName, Field::SoftwareVersion]
                .into_iter()
                .filter_map(name)
                .collect::<Vec<_>>()
                .join(&b' ');
            software.truncate(MAX_SOFTWARE_NAME);
            if !software.is_empty() {
                self.software.insert((id, self.names.add(Some(&software))));
            }
        }
        let is_request = message.side() == Side::Request;
        let traffic = Traffic {
            requests: u64::from(is_request),
            responses: u64::from(!is_request),
            errors: u64::from(codes.iter().any(|(_, is_routine)| !is_routine)),
            bytes: message.wire_size(),
        };
        let version = message.version().unwrap_or(-1);
        self.add(message, FlowKey { connection: message.connection.0, client, api, version, is_copy }, traffic);
        if let Some(length) = interval.filter(|_| !is_copy) {
            let interval = self.intervals.entry(message.time.nanoseconds().div_euclid(length)).or_default();
            interval.traffic += traffic;
            let delay = message.request.and_then(|request| request.delay()).filter(|delay| *delay >= 0);
            interval.max_delay = interval.max_delay.max(delay);
            interval.max_latency = interval.max_latency.max(message.latency().filter(|latency| *latency >= 0));
        }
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
    fn add(&mut self, message: &Message<'_, '_>, key: FlowKey, traffic: Traffic) {
        let (first, last) = self.times.unwrap_or((message.time, message.time));
        self.times = Some((first.min(message.time), last.max(message.time)));
        let flow = self.flows.entry(key);
        let number = flow.index() as u32;
        let (client, broker) = (message.client, message.broker);
        let flow = flow.or_insert_with(|| Flow {
            client,
            broker,
            traffic: Traffic::default(),
            has_replication: false,
            proxy_time: ProxyTime::default(),
        });
        flow.traffic += traffic;
        flow.has_replication |= message.is_replication();
        if let Some(time) = message.proxy_time() {
            flow.proxy_time += ProxyTime { count: 1, sum: time, max: Some(time) };
        }
        self.answers.extend(message.request.map(|answered| (number, answered)));
    }
}
