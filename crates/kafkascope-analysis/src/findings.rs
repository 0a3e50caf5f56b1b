//! Finds problems in captures, and the messages that prove them.
//!
//! Worker threads reduce each message to an `Observation`: its envelope and selected values with their positions.
//! [`Checker`] pairs responses with requests in capture order and passes them to `Detector`s. There is one file for
//! each kind of finding, with its texts, thresholds and state machine.

mod codes;
mod connections;
mod errors;
mod fetching;
mod finding;
mod groups;
mod info;
mod observation;
mod producing;
mod repeated_error;
mod series;
mod symbols;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::FaultSummary;
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind, Event, Message, Unanswered};

use self::finding::{Activity, Findings};
pub use self::finding::{Evidence, Finding};
pub use self::info::{Area, Severity, Thresholds};
use self::info::{Areas, Info};
use self::observation::{Field, Observation, ObservationReader, SpareBuffers};
use self::symbols::{Symbol, Symbols};
use crate::bounded::{Names, Table};
use crate::pipeline::{self, Item, Renderer, Report};

/// Finds one kind of problem.
pub(crate) trait Detector<'p>: Debug {
    fn info(&self) -> &'static Info;

    /// The messages that this detector needs.
    fn interest(&self) -> Interest {
        Interest::Errors
    }

    /// A request, unless the detector is only interested in errors.
    fn request(&mut self, request: &Observation<'p>) {
        let _ = request;
    }

    /// A response, and its request if that was captured.
    fn response(&mut self, response: &Observation<'p>, request: Option<&Observation<'p>>) {
        let _ = (response, request);
    }

    /// A request that has no response, which became apparent at `time`.
    fn unanswered(&mut self, request: &Observation<'p>, reason: Unanswered, time: Time) {
        let _ = (request, reason, time);
    }

    /// The end of a connection, or a failed attempt to connect.
    fn connection(&mut self, event: &ConnectionEvent) {
        let _ = event;
    }

    /// Adds what was found so far. Called again and again during a live capture.
    fn report(&self, findings: &mut Findings<'_>);
}

/// Selects messages for a [`Detector`].
#[derive(Debug, Clone, Copy)]
pub(crate) enum Interest {
    /// Responses with errors.
    Errors,
    /// Requests and responses of some APIs.
    Apis(&'static [ApiKey]),
    /// All messages.
    All,
}

/// Maximum number of cases that a detector tracks: clients with topics, groups and so on.
const MAX_CASES: usize = 1 << 12;
type Cases<K, V> = Table<K, V, MAX_CASES>;
/// Maximum total size of requests that wait for their responses, in bytes.
const MAX_PENDING: usize = 64 << 20;

/// All detectors. Of findings with the same severity, those of earlier ones are shown first.
fn detectors<'p>() -> Vec<Box<dyn Detector<'p>>> {
    let all = [
        connections::detectors(),
        errors::detectors(),
        groups::detectors(),
        producing::detectors(),
        fetching::detectors(),
    ];
    all.into_iter().flatten().collect()
}

/// All kinds of findings, by area.
pub fn infos() -> Vec<&'static Info> {
    let mut infos: Vec<_> = detectors().iter().map(|detector| detector.info()).collect();
    infos.sort_by_key(|info| info.area);
    infos
}

/// Examines messages.
#[derive(Debug)]
pub struct Checker<'p> {
    catalog: &'p Catalog,
    show_secrets: bool,
    /// Only some messages are examined.
    pub is_filtered: bool,
    thresholds: Thresholds,
    detectors: Vec<Box<dyn Detector<'p>>>,
    /// Detectors by API key, and at the end those for messages without a known one.
    routes: Vec<Vec<usize>>,
    /// Detectors for responses with errors.
    error_routes: Vec<usize>,
    names: Symbols,
    /// Requests without a response, by message number.
    pending: BTreeMap<u64, Observation<'p>>,
    pending_size: usize,
    pub examined: Examined,
    is_limited: bool,
}

/// What was examined.
#[derive(Debug, Default)]
pub struct Examined {
    pub messages: u64,
    /// Messages with missing bytes or an unknown layout, and responses with faults that no finding is about.
    pub undecoded: u64,
    /// Requests that need a response, and responses whose request is known.
    pub asked: u64,
    pub answered: u64,
    /// Responses with error codes.
    pub errors: u64,
    /// Areas with any traffic.
    pub areas: Areas,
    pub clients: Table<observation::Client, Activity>,
    pub topics: Table<Symbol, ()>,
    pub groups: Table<Symbol, ()>,
    /// Times of the first and the last message.
    pub times: Option<(Time, Time)>,
}

impl<'p> Checker<'p> {
    pub fn new(catalog: &'p Catalog, thresholds: Thresholds, show_secrets: bool, is_filtered: bool) -> Self {
        let detectors = detectors();
        let apis = catalog.apis().iter().map(|api| api.key.0).max().unwrap_or(0);
        let wants = |key| {
            let wants = |interest| match interest {
                Interest::Errors => false,
                Interest::Apis(apis) => apis.contains(&ApiKey(key)),
                Interest::All => true,
            };
            detectors
                .iter()
                .enumerate()
                .filter(|(_, entry)| wants(entry.interest()))
                .map(|(number, _)| number)
                .collect()
        };
        let errors = detectors.iter().enumerate().filter(|(_, entry)| matches!(entry.interest(), Interest::Errors));
        Self {
            catalog,
            show_secrets,
            is_filtered,
            thresholds,
            routes: (0..=apis).chain([-1]).map(wants).collect(),
            error_routes: errors.map(|(number, _)| number).collect(),
            detectors,
            names: Symbols::default(),
            pending: BTreeMap::new(),
            pending_size: 0,
            examined: Examined::default(),
            is_limited: false,
        }
    }

    /// What was found so far: the most serious problems first. The flag says that not everything was examined.
    pub fn findings(&self) -> (Vec<Finding>, bool) {
        let mut findings = Findings::new(&self.names, self.catalog, &self.thresholds, &self.examined.clients);
        findings.now = self.examined.times.map(|(_, last)| last);
        findings.is_filtered = self.is_filtered;
        for detector in &self.detectors {
            detector.report(&mut findings);
        }
        let is_limited = self.is_limited || findings.is_limited;
        // Stable, so findings of the same kind stay together unless their severities differ.
        findings.found.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
        for same in findings.found.chunk_by_mut(|one, other| std::ptr::eq(one.info, other.info)) {
            same.sort_by_key(|finding| std::cmp::Reverse((finding.severity, finding.count)));
        }
        (findings.found, is_limited)
    }

    fn message(&mut self, message: Observation<'p>, spare: &mut SpareBuffers<'p>) {
        let has_error = message.has(Field::Error);
        self.examined.add(&message, has_error);
        self.is_limited |= message.is_limited();
        let request = message.answers.and_then(|answers| self.pending.remove(&answers.request));
        self.pending_size -= request.as_ref().map_or(0, Observation::size);
        let key = message.key.and_then(|key| usize::try_from(key.0).ok());
        let known = key.and_then(|key| self.routes.get(key)).filter(|_| key < Some(self.routes.len() - 1));
        let routes = known.or(self.routes.last());
        let errors = self.error_routes.iter().filter(|_| has_error);
        for number in routes.into_iter().flatten().chain(errors) {
            let Some(detector) = self.detectors.get_mut(*number) else { continue };
            match message.side {
                Side::Request => detector.request(&message),
                Side::Response => detector.response(&message, request.as_ref()),
            }
        }
        if message.is_request() && message.expects_response() {
            self.pending_size += message.size();
            self.pending.insert(message.index, message);
        } else {
            spare.add(message);
        }
        if let Some(request) = request {
            spare.add(request);
        }
        while self.pending_size > MAX_PENDING
            && let Some((_, oldest)) = self.pending.pop_first()
        {
            self.pending_size -= oldest.size();
            self.is_limited = true;
        }
    }

    fn unanswered(&mut self, request: u64, reason: Unanswered, time: Time) {
        if let Some(request) = self.pending.remove(&request) {
            self.pending_size -= request.size();
            for detector in &mut self.detectors {
                detector.unanswered(&request, reason, time);
            }
        }
    }
}

impl Checker<'_> {
    fn connection(&mut self, event: &ConnectionEvent) {
        // Connections without messages can't match a filter.
        if !self.is_filtered || matches!(event.kind, ConnectionEventKind::Closed { .. }) {
            for detector in &mut self.detectors {
                detector.connection(event);
            }
        }
    }
}

impl Examined {
    fn add(&mut self, message: &Observation<'_>, has_error: bool) {
        self.messages += 1;
        self.asked += u64::from(message.is_request() && message.expects_response());
        self.answered += u64::from(message.answers.is_some());
        let is_faulty = message.fault.is_some() && !message.is_request() && !message.has_corrupt_batch;
        self.undecoded += u64::from(!message.is_decoded || is_faulty);
        self.errors += u64::from(has_error);
        self.areas.add(message.key.and_then(Area::of).unwrap_or(Area::Connections));
        // Some responses are only passed on when their connection ends.
        let (first, last) = self.times.unwrap_or((message.time, message.time));
        self.times = Some((first.min(message.time), last.max(message.time)));
        let Activity(times) = self.clients.row(message.sender()).1;
        *times = Some((times.map_or(message.time, |(first, _)| first), message.time));
        // Lists everything that there is.
        if message.key == Some(ApiKey::METADATA) && !message.is_request() {
            return;
        }
        for (field, name) in message.names() {
            match field {
                Field::Topic => drop(self.topics.row(name)),
                Field::Group => drop(self.groups.row(name)),
                _ => {}
            }
        }
    }
}

impl<'p> Report<'p> for Checker<'p> {
    type Renderer = Observer<'p>;

    fn renderer(&self) -> Observer<'p> {
        Observer { reader: ObservationReader::new(self.catalog, self.show_secrets) }
    }

    fn merge(&mut self, part: &mut Part<'p>) -> io::Result<()> {
        let (symbols, is_limited) = self.names.add_all(&part.names);
        self.is_limited |= is_limited;
        for event in part.events.drain(..) {
            match event {
                Item::Message(mut message) => {
                    message.rename(|name| symbols.get(name.0 as usize).copied().unwrap_or(name));
                    self.message(message, &mut part.spare);
                }
                Item::Event(Event::Unanswered(request, reason, time)) => self.unanswered(request, reason, time),
                Item::Event(Event::Connection(event)) => self.connection(&event),
                Item::Comment(_) => {}
            }
        }
        part.names.clear();
        part.size = 0;
        Ok(())
    }
}

/// Reduces messages to observations on one thread.
#[derive(Debug)]
pub struct Observer<'p> {
    reader: ObservationReader<'p>,
}

/// Observations of a batch, in capture order.
#[derive(Debug, Default)]
pub struct Part<'p> {
    names: Names,
    spare: SpareBuffers<'p>,
    events: Vec<Item<Observation<'p>>>,
    size: usize,
}

impl pipeline::Part for Part<'_> {
    fn size(&self) -> usize {
        self.size + self.names.size()
    }
}

impl<'p> Renderer<'p> for Observer<'p> {
    type Part = Part<'p>;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut Part<'p>,
        _: &mut dyn FnMut(&mut Part<'p>),
    ) -> FaultSummary {
        let observation = self.reader.read(message, &mut part.names, &mut part.spare);
        let mut faults = FaultSummary::of(observation.fault.as_deref().map(std::slice::from_ref).unwrap_or_default());
        faults.faulty |= observation.has_corrupt_batch;
        part.size += observation.size();
        part.events.push(Item::Message(observation));
        faults
    }

    fn event(&mut self, event: &Event, part: &mut Part<'p>) {
        part.size += size_of::<Item<Observation<'_>>>();
        part.events.push(Item::Event(*event));
    }
}
