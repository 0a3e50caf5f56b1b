//! How the errors of clients ended: whether their libraries retry, and whether anything shows that an error is over.

use foldhash::HashMap;
use kafkascope_base::duration::Duration;
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_query::codes::{
    self, OUT_OF_ORDER_SEQUENCE_NUMBER, SECURITY_DISABLED, TOPIC_ALREADY_EXISTS, UNKNOWN_PRODUCER_ID,
    UNKNOWN_TOPIC_OR_PARTITION,
};

use crate::model::{
    Connection, ErrorBurst, ErrorCount, EventKind, Models, Progress, REBALANCE_ERRORS, Subject, carries_records,
};
use crate::observation::{EventType, Instance, Reference, Symbol, Symbols};
use crate::scene::replicated;

/// The default of `max.block.ms` and `default.api.timeout.ms`, after which a starting client gives up.
const MAX_STARTUP: Duration = Duration::from_seconds(60);
/// These errors only tell a tool that there is nothing to do.
const HARMLESS_ERRORS: [i64; 2] = [TOPIC_ALREADY_EXISTS, SECURITY_DISABLED];
/// After these errors, idempotent producers send the batch again, if need be with a new epoch (KIP-360).
const SEQUENCE_ERRORS: [i64; 2] = [OUT_OF_ORDER_SEQUENCE_NUMBER, UNKNOWN_PRODUCER_ID];

/// One error code that a client has got for a topic, group or transactional id.
#[derive(Debug, Clone, Copy)]
pub struct Failure<'m> {
    pub subject: Subject,
    pub code: i64,
    pub errors: &'m ErrorCount,
    /// A message after the last error that shows that it is over.
    pub resolution: Option<Reference>,
    /// Libraries try again by themselves after this code.
    pub is_retried: bool,
    /// It began before the client's first Produce or Fetch, and was over before a library gives up.
    pub is_of_startup: bool,
}

/// The failures of all clients, in the order of their first errors.
pub fn failures<'m>(models: &'m Models, catalog: &Catalog) -> Vec<Failure<'m>> {
    let sightings = Sightings::new(models);
    let logins = completed_logins(models);
    let mut failures = Vec::new();
    for (&(subject, code), errors) in models.clients.errors.counts() {
        let is_retried =
            codes::is_retriable(catalog, code) || REBALANCE_ERRORS.contains(&code) || SEQUENCE_ERRORS.contains(&code);
        let mut failure = Failure { subject, code, errors, resolution: None, is_retried, is_of_startup: false };
        failure.resolution =
            if failure.is_of_login() { failure.next_login(&logins) } else { failure.find_resolution(&sightings) };
        let was_soon_over = failure.resolution.is_some() && errors.responses.duration() < MAX_STARTUP;
        failure.is_of_startup = was_soon_over && failure.began_before_records(models);
        failures.push(failure);
    }
    failures
}

/// The first request of a connection's login, if the traffic after it shows that it has succeeded.
pub(in crate::scene) fn completed_login(connection: &Connection) -> Option<Reference> {
    let was_admitted = connection.progress > Progress::Greeted || connection.greets_again;
    if was_admitted { connection.login } else { None }
}

/// The completed logins of each client, in order.
fn completed_logins(models: &Models) -> HashMap<Subject, Vec<Reference>> {
    let mut by_client = HashMap::<Subject, Vec<Reference>>::default();
    for connection in models.connections.all() {
        if let Some(login) = completed_login(connection) {
            by_client.entry(Subject::of(connection.instance())).or_default().push(login);
        }
    }
    for logins in by_client.values_mut() {
        logins.sort_by_key(|login| login.message);
    }
    by_client
}

impl Failure<'_> {
    /// Whether the client's library gives up at this error, and nothing shows that it has succeeded since.
    pub fn is_final(&self) -> bool {
        !self.is_retried && self.resolution.is_none() && !HARMLESS_ERRORS.contains(&self.code)
    }

    /// Whether it held the client up for long, or was final.
    pub fn stands_out(&self) -> bool {
        let burst = self.errors.bursts.longest();
        self.is_final() || (!self.is_of_startup && burst.longest >= ErrorBurst::NOTABLE)
    }

    /// Whether a login has failed. A later `SaslAuthenticate` response without an error may only be the next challenge.
    pub fn is_of_login(&self) -> bool {
        self.errors.apis.contains(&ApiKey::SASL_AUTHENTICATE)
    }

    fn next_login(&self, completed_logins: &HashMap<Subject, Vec<Reference>>) -> Option<Reference> {
        let logins = completed_logins.get(&self.subject)?;
        logins.get(logins.partition_point(|login| login.message < self.errors.last.message)).copied()
    }

    fn find_resolution(&self, sightings: &Sightings<'_>) -> Option<Reference> {
        let apis = &self.errors.apis;
        if !self.is_retried && (apis.contains(&ApiKey::PRODUCE) || apis.contains(&ApiKey::END_TXN)) {
            // The next batch or transaction may succeed, but the refused one is gone.
            return None;
        }
        if let Some(success) = self.errors.resolution() {
            return Some(success);
        }
        // A client that finds a topic missing and then creates it needn't ask for it again.
        if self.code == UNKNOWN_TOPIC_OR_PARTITION && !apis.iter().any(|api| carries_records(*api)) {
            return sightings.first_after(self.subject.topic?, self.errors.last.message);
        }
        None
    }

    /// Whether the client hadn't sent or asked for any records when it got the first error.
    fn began_before_records(&self, models: &Models) -> bool {
        let instance = self.subject.host.map(|host| Instance { id: self.subject.client_id(), host });
        let Some(activity) = instance.and_then(|instance| models.clients.instances.get(&instance)) else { return true };
        let Some(first_error) = self.errors.responses.first() else { return true };
        activity.calls.iter().filter(|calls| carries_records(calls.api)).all(|calls| calls.first.time > first_error)
    }
}

/// The messages to cite for the existence of a topic: they create it, or show the replicas of one of its partitions.
struct Sightings<'m> {
    names: &'m Symbols,
    /// Sorted by their numbers.
    messages: HashMap<TopicKey<'m>, Vec<Reference>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct TopicKey<'m> {
    cluster: ClusterKey,
    name: &'m [u8],
    generation: Option<u32>,
}

impl<'m> TopicKey<'m> {
    fn new(names: &'m Symbols, topic: Symbol) -> Self {
        Self { cluster: names.cluster(topic), name: names.bytes(topic), generation: names.generation(topic) }
    }
}

impl<'m> Sightings<'m> {
    fn new(models: &'m Models) -> Self {
        let names = &models.names;
        let mut messages = HashMap::<TopicKey<'m>, Vec<Reference>>::default();
        for event in models.timeline.events() {
            if let EventKind::Command { kind: EventType::TopicCreated, topics, .. } = &event.kind {
                for topic in topics {
                    messages.entry(TopicKey::new(names, *topic)).or_default().push(event.message);
                }
            }
        }
        for ((topic, _), leadership) in replicated(models) {
            messages.entry(TopicKey::new(names, topic)).or_default().push(leadership.since());
        }
        for sightings in messages.values_mut() {
            sightings.sort_by_key(|reference| reference.message);
        }
        Self { names, messages }
    }

    /// The first sighting of a topic after a message, or else of the topic that has its name in the end.
    fn first_after(&self, topic: Symbol, message: u64) -> Option<Reference> {
        let own = TopicKey::new(self.names, topic);
        let last = TopicKey { generation: Some(self.names.last_generation(topic)), ..own };
        [own, last].iter().find_map(|key| {
            let sightings = self.messages.get(key)?;
            sightings.get(sightings.partition_point(|reference| reference.message <= message)).copied()
        })
    }
}
