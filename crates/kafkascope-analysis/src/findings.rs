//! Finds problems in captures, and the messages that prove them.
//!
//! [`Checker`] follows the [`Models`], and passes messages, exchanges and changes of groups to `Detector`s. There is one
//! file for each kind of finding, with its texts, thresholds and rule.

mod advice;
mod causes;
mod codes;
mod connections;
mod errors;
mod evidence;
mod fetching;
mod finding;
mod groups;
mod info;
mod network;
mod producing;
mod repeated_error;
mod series;
mod survey;
#[cfg(test)]
mod tests;

use std::fmt::Debug;
use std::io;
use std::sync::Arc;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind, Event, Message, Unanswered};
use kafkascope_traffic::stream::Transport;

pub use self::advice::{remedy, setting, settings};
pub use self::evidence::Evidence;
pub use self::finding::Finding;
use self::finding::{Activity, Findings};
pub use self::info::{Area, Severity, Thresholds};
use self::info::{Areas, Info};
use self::survey::Survey;
use crate::bounded::Table;
use crate::exchange::{Exchange, Outcome};
use crate::model::{Follower, GroupEvent, Listener, Models, Observations, Observer};
use crate::observation::{Client, Field, Needs, Observation, Symbol};
use crate::pipeline::{self, Renderer, Report};

/// A detector that only reads the models.
#[derive(Debug)]
struct Rule(&'static Info, fn(&mut Findings<'_>));

impl Detector<'_> for Rule {
    fn info(&self) -> &'static Info {
        self.0
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[])
    }

    fn report(&self, findings: &mut Findings<'_>) {
        self.1(findings);
    }
}

/// Finds one kind of problem.
pub(crate) trait Detector<'p>: Debug + Send {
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

    /// An exchange has its outcome.
    fn exchange(&mut self, exchange: &Exchange<Observation<'p>>, models: &Models) {
        let _ = models;
        if let Some(response) = exchange.response() {
            self.response(response, exchange.request());
        }
    }

    /// Something has changed in a group.
    fn group(&mut self, event: &GroupEvent<'_, 'p>) {
        let _ = event;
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

    /// Adds what it couldn't examine.
    fn unexamined(&self, unexamined: &mut Unexamined, thresholds: &Thresholds) {
        let _ = (unexamined, thresholds);
    }
}

/// Keys and values that couldn't be compared with their schemas.
#[derive(Debug, Default)]
pub struct Unexamined {
    /// Counts with their reasons: `3 keys or values not examined (the registry hasn't answered yet)`.
    pub texts: Vec<String>,
    /// At least half of those that name a schema had no usable one.
    pub lacks_schemas: bool,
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

/// All detectors. Of findings with the same severity, those of earlier ones are shown first.
fn detectors<'p>() -> Vec<Box<dyn Detector<'p>>> {
    let all = [
        network::detectors(),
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
    /// How keys and values are decoded.
    decoding: Option<DecodeOptions<'p>>,
    thresholds: Thresholds,
    follower: Follower<'p>,
    detectors: Detectors<'p>,
}

/// Passes on what each detector is interested in.
#[derive(Debug)]
struct Detectors<'p> {
    all: Vec<Box<dyn Detector<'p>>>,
    /// Detectors by API key, and at the end those for messages without a known one.
    routes: Vec<Vec<usize>>,
    /// Detectors for responses with errors.
    error_routes: Vec<usize>,
    examined: Examined,
}

/// What was examined.
#[derive(Debug, Default)]
pub struct Examined {
    /// Only messages that match a filter.
    pub is_filtered: bool,
    pub messages: u64,
    /// Messages with missing bytes or an unknown layout, and responses with faults that no finding is about.
    pub undecoded: u64,
    /// Requests that need a response, and responses whose request is known.
    pub asked: u64,
    pub answered: u64,
    /// Responses with error codes that aren't routine.
    pub errors: u64,
    /// Areas with any traffic.
    pub areas: Areas,
    pub clients: Table<Client, Activity>,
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
        let detectors = Detectors {
            routes: (0..=apis).chain([-1]).map(wants).collect(),
            error_routes: errors.map(|(number, _)| number).collect(),
            all: detectors,
            examined: Examined { is_filtered, ..Examined::default() },
        };
        let needs = Needs {
            groups: true,
            partitions: true,
            leaders: true,
            batches: false,
            resends: true,
            connections: true,
            findings: true,
        };
        Self { catalog, show_secrets, decoding: None, thresholds, follower: Follower::new(needs), detectors }
    }

    /// Also examines the keys and values for which the options have a registry or a rule.
    #[must_use]
    pub fn with_values(self, decoding: DecodeOptions<'p>) -> Self {
        Self { decoding: Some(decoding), ..self }
    }

    pub fn unexamined(&self) -> Unexamined {
        let mut unexamined = Unexamined::default();
        self.detectors.all.iter().for_each(|detector| detector.unexamined(&mut unexamined, &self.thresholds));
        unexamined
    }

    pub fn models(&self) -> &Models {
        &self.follower.models
    }

    pub fn examined(&self) -> &Examined {
        &self.detectors.examined
    }

    /// What was found so far: the most serious problems first. The flag says that not everything was examined.
    pub fn findings(&self) -> (Vec<Finding>, bool) {
        let survey = self.survey();
        let mut findings = Findings::new(&survey, self.catalog, &self.thresholds, &self.examined().clients);
        findings.now = self.examined().times.map(|(_, last)| last);
        findings.is_filtered = self.examined().is_filtered;
        for detector in &self.detectors.all {
            detector.report(&mut findings);
        }
        let is_limited = findings.is_limited || !self.follower.limits().is_empty();
        (causes::arrange(findings.found), is_limited)
    }

    /// Number of connections to brokers and attempts to connect, as far as their TCP and TLS can be examined.
    pub fn connections(&self) -> u64 {
        self.survey().connections().filter(|known| !survey::is_generated(known)).count() as u64
    }

    /// What the capture can't show.
    pub fn blind_spots(&self) -> Vec<String> {
        let filtered = "what the filter leaves out, such as clients that never get to their work";
        self.examined()
            .is_filtered
            .then(|| filtered.to_owned())
            .into_iter()
            .chain(self.survey().blind_spots())
            .collect()
    }

    fn survey(&self) -> Survey<'_> {
        Survey::new(&self.follower.models, self.examined().is_filtered)
    }
}

impl<'p> Detectors<'p> {
    fn each(&mut self, message: &Observation<'p>, mut call: impl FnMut(&mut dyn Detector<'p>)) {
        let key = message.key.and_then(|key| usize::try_from(key.0).ok());
        let known = key.and_then(|key| self.routes.get(key)).filter(|_| key < Some(self.routes.len() - 1));
        let errors = if message.has(Field::Error) { &*self.error_routes } else { &[] };
        for number in known.or(self.routes.last()).into_iter().flatten().chain(errors) {
            if let Some(detector) = self.all.get_mut(*number) {
                call(&mut **detector);
            }
        }
    }
}

impl<'p> Listener<'p> for Detectors<'p> {
    fn message(&mut self, message: &Observation<'p>, _: &Models) {
        self.examined.add(message);
        if message.is_request() {
            self.each(message, |detector| detector.request(message));
        }
    }

    fn exchange(&mut self, exchange: &Exchange<Observation<'p>>, models: &Models) {
        if let Some(last) = exchange.response().or(exchange.request()) {
            self.each(last, |detector| detector.exchange(exchange, models));
        }
        if let (Some(request), Outcome::Unanswered(reason, time)) = (exchange.request(), exchange.outcome) {
            self.all.iter_mut().for_each(|detector| detector.unanswered(request, reason, time));
        }
    }

    fn group(&mut self, event: &GroupEvent<'_, 'p>) {
        self.all.iter_mut().for_each(|detector| detector.group(event));
    }

    fn connection(&mut self, event: &ConnectionEvent) {
        // Connections without messages can't match a filter.
        if !self.examined.is_filtered || matches!(event.kind, ConnectionEventKind::Closed { .. }) {
            self.all.iter_mut().for_each(|detector| detector.connection(event));
        }
    }
}

impl Examined {
    fn add(&mut self, message: &Observation<'_>) {
        self.messages += 1;
        self.asked += u64::from(message.is_request() && message.expects_response());
        self.answered += u64::from(message.answers.is_some());
        let is_faulty = message.fault.is_some() && !message.is_request() && !message.has_corrupt_batch;
        self.undecoded += u64::from((!message.is_decoded && !message.is_at_edge) || is_faulty);
        self.errors += u64::from(message.has_failure());
        self.areas.add(message.key.and_then(Area::of).unwrap_or(Area::Connections));
        // Some responses are only passed on when their connection ends.
        let (first, last) = self.times.unwrap_or((message.time, message.time));
        self.times = Some((first.min(message.time), last.max(message.time)));
        if !message.has_unknown_client {
            let Activity(times) = self.clients.row(message.sender()).1;
            *times = Some((times.map_or(message.time, |(first, _)| first), message.time));
        }
        for group in message.rows_with(Field::Group).filter_map(|(_, group)| group.name()) {
            self.groups.row(group);
        }
    }
}

impl<'p> Report<'p> for Checker<'p> {
    type Renderer = Observer<'p>;

    fn renderer(&self) -> Observer<'p> {
        let mut observer = self.follower.observer(self.catalog, self.show_secrets);
        if let Some(decoding) = self.decoding {
            observer.verify_values(decoding);
        }
        observer
    }

    fn needs_transports(&self) -> bool {
        true
    }

    fn transport(&mut self, transport: Arc<Transport>) -> io::Result<()> {
        self.follower.transport(transport);
        Ok(())
    }

    fn merge(&mut self, part: &mut Observations<'p>) -> io::Result<()> {
        self.follower.merge(part, &mut self.detectors);
        Ok(())
    }
}

impl pipeline::Part for Observations<'_> {
    fn size(&self) -> usize {
        self.size()
    }
}

impl<'p> Renderer<'p> for Observer<'p> {
    type Part = Observations<'p>;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut Observations<'p>,
        _: &mut dyn FnMut(&mut Observations<'p>),
    ) -> FaultSummary {
        let observation = self.read(message, part);
        let mut faults = FaultSummary::of(observation.fault.as_deref().map(std::slice::from_ref).unwrap_or_default());
        faults.faulty |= observation.has_corrupt_batch;
        Self::add(message, observation, part);
        faults
    }

    fn event(&mut self, event: &Event, part: &mut Observations<'p>) {
        part.add_event(event);
    }
}
