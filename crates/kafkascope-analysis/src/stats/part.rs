//! Statistics of a batch of messages, collected by worker threads.

use std::net::SocketAddr;
use std::ops::AddAssign;
use std::sync::Arc;

use foldhash::HashMap;
use foldhash::fast::RandomState;
use indexmap::{IndexMap, IndexSet};
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{ClientId, DecodeOptions, FaultSummary};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_traffic::conversation::{AnsweredRequest, Event, Message, MessageKind};

use crate::bounded::Names;
use crate::filter::{Conditions, Filter, RowBits, RowFilter};
use crate::model::{Observations, Observer};
use crate::observation::{Field, Needs, Observation};
use crate::pipeline::{self, Renderer, Rows};
use crate::records::{self, Found};

/// Number and size of messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Traffic {
    pub requests: u64,
    pub responses: u64,
    /// Responses with at least one error code that isn't routine.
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
    /// Number of the client id; `None` for a response whose client is unknown.
    pub(super) client: Option<u32>,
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
    pub(super) has_replication: bool,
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
}

/// Statistics of consecutive messages. Names are numbers in `names`.
#[derive(Debug, Default)]
pub struct Part<'p> {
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
    pub(super) observations: Observations<'p>,
}

impl Part<'_> {
    pub(super) fn clear(&mut self) {
        self.names.clear();
        self.times = None;
        self.flows.clear();
        self.answers.clear();
        self.errors.clear();
        self.software.clear();
        self.intervals.clear();
    }
}

impl pipeline::Part for Part<'_> {
    fn size(&self) -> usize {
        self.names.size()
            + self.flows.len() * 160
            + size_of_val(&*self.answers)
            + self.errors.len() * 64
            + self.intervals.len() * 80
            + self.observations.size()
    }
}

/// Maximum length of the name and version of a client library, in bytes.
const MAX_SOFTWARE_NAME: usize = 128;

/// Collects statistics.
#[derive(Debug)]
pub struct StatsRenderer<'p> {
    pub(super) observer: Observer<'p>,
    pub(super) decoding: DecodeOptions<'p>,
    pub(super) needs: Needs,
    pub(super) filter: Option<Arc<Filter>>,
    /// Length of intervals in nanoseconds.
    pub(super) interval: Option<i64>,
}

impl<'p> Renderer<'p> for StatsRenderer<'p> {
    type Part = Part<'p>;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut Part<'p>,
        _: &mut dyn FnMut(&mut Part<'p>),
    ) -> FaultSummary {
        let observation = self.observer.read(message, &mut part.observations);
        let faults = self.count(message, &observation, part);
        part.observations.discard(observation);
        faults
    }

    fn rows(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        part: &mut Part<'p>,
        _: &mut dyn FnMut(&mut Part<'p>),
    ) -> FaultSummary {
        let mut observation = self.observer.read(message, &mut part.observations);
        observation.is_match = rows.is_match;
        let faults = if rows.is_match { self.count(message, &observation, part) } else { FaultSummary::default() };
        if !self.needs.concerns(&observation) {
            part.observations.discard(observation);
            return faults;
        }
        if let Some(filter) = self.filter.as_deref().filter(|_| self.needs.partitions) {
            let mut rows = rows;
            if !rows.filter.has_filter() {
                // The messages of an index were selected before.
                rows.filter = RowFilter::new(filter, RowBits::new(filter), message, Conditions::default());
            }
            self.select(message, rows, &mut observation, &part.observations);
        }
        Observer::add(message, observation, &mut part.observations);
        faults
    }

    fn event(&mut self, event: &Event, part: &mut Part<'p>) {
        part.observations.add_event(event);
    }
}

impl<'p> StatsRenderer<'p> {
    /// Leaves out the partitions and records that the filter doesn't select.
    fn select(
        &self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        observation: &mut Observation<'p>,
        part: &Observations<'p>,
    ) {
        let selects_records = rows.filter.bits().selects_records();
        if selects_records {
            let mut counts = HashMap::<u32, u32>::default();
            records::read(
                message,
                (self.decoding, records::Decoding::Unwanted),
                (rows.filter, rows.history),
                &mut |found| {
                    if let Found::Record(batch, records::Record { control: None, .. }, _) = found {
                        *counts.entry(batch.start).or_default() += 1;
                    }
                },
            );
            observation.select_records(message.frame, |batch| counts.get(&batch.start).copied().unwrap_or(0));
        }
        observation.select_partitions(|row, (topic, partition)| {
            if let Some(carried) = row.carried().filter(|_| selects_records) {
                return carried.selected.records > 0;
            }
            let (name, id) = (part.name(topic), part.topic_id(topic));
            (rows.is_match || !selects_records) && rows.filter.accepts_partition(name, id, Some(partition))
        });
    }

    fn count(&self, message: &Message<'_, 'p>, observation: &Observation<'p>, part: &mut Part<'p>) -> FaultSummary {
        let (api, id) = (Api::of(message), part.names.add(message.client_id().map(ClientId::for_storage)));
        let client = (!message.has_unknown_client()).then_some(id);
        let errors = observation.rows_with(Field::Error);
        let mut codes: Vec<(i64, bool)> = errors.map(|(_, error)| (error.int(), error.is_routine())).collect();
        codes.sort_unstable();
        codes.dedup();
        for (code, is_routine) in codes.iter().copied() {
            *part.errors.entry(ErrorKey { code, is_routine, client, api }).or_default() += 1;
        }
        if message.key() == Some(ApiKey::API_VERSIONS) {
            let name = |field| part.observations.name(observation.top().name(field)?);
            let mut software = [Field::SoftwareName, Field::SoftwareVersion]
                .into_iter()
                .filter_map(name)
                .collect::<Vec<_>>()
                .join(&b' ');
            software.truncate(MAX_SOFTWARE_NAME);
            if !software.is_empty() {
                part.software.insert((id, part.names.add(Some(&software))));
            }
        }
        let is_request = message.side() == Side::Request;
        let traffic = Traffic {
            requests: u64::from(is_request),
            responses: u64::from(!is_request),
            errors: u64::from(codes.iter().any(|(_, is_routine)| !is_routine)),
            bytes: message.size(),
        };
        let version = message.version().unwrap_or(-1);
        part.add(message, FlowKey { connection: message.connection.0, client, api, version }, traffic);
        if let Some(length) = self.interval {
            let interval = part.intervals.entry(message.time.nanoseconds().div_euclid(length)).or_default();
            interval.traffic += traffic;
            let delay = message.request.and_then(|request| request.delay()).filter(|delay| *delay >= 0);
            interval.max_delay = interval.max_delay.max(delay);
        }
        FaultSummary { faulty: observation.fault.is_some(), limited: false }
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

impl Part<'_> {
    fn add(&mut self, message: &Message<'_, '_>, key: FlowKey, traffic: Traffic) {
        let (first, last) = self.times.unwrap_or((message.time, message.time));
        self.times = Some((first.min(message.time), last.max(message.time)));
        let flow = self.flows.entry(key);
        let number = flow.index() as u32;
        let (client, broker) = (message.client, message.broker);
        let flow = flow.or_insert_with(|| Flow { client, broker, traffic: Traffic::default(), has_replication: false });
        flow.traffic += traffic;
        flow.has_replication |= message.is_replication();
        self.answers.extend(message.request.map(|answered| (number, answered)));
    }
}
