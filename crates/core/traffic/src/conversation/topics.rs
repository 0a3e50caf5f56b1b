//! Learns topic names by topic id.
//!
//! Newer versions of Fetch, Produce and others identify topics by id alone (KIP-516). Names come only from proof:
//!
//! - messages that contain both id and name ([`Plan::has_topic_ids`]), and records of the metadata log: `pairs`;
//! - the same batch under a name and under an id: `batches`;
//! - the records that coordinators write: `coordinators`.
//!
//! `lifetimes` finds the creations and deletions of topics.

mod batches;
mod coordinators;
mod lifetimes;
mod pairs;
#[cfg(test)]
mod tests;

use std::hash::BuildHasher;
use std::net::SocketAddr;

use foldhash::quality::RandomState;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{
    DecodeOptions, Evidence, Interest, Member, MessageLayout, Scope, SecretAccess, Span, TopicId, TopicNames, Value,
    Visitor, dissect,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog, FieldRole, Plan, Side, TopicFormat};
use kafkascope_protocol::select::TopicIdReader;

use self::batches::Batches;
use self::coordinators::Coordinators;
use self::lifetimes::Creations;
use self::pairs::Pairs;
use super::picker::{Pick, Picker};
use crate::stream::ConnectionId;

/// Learns from the messages of a capture, in order.
#[derive(Debug)]
pub(super) struct TopicLearner<'p> {
    ids: TopicIdReader<'p>,
    hasher: RandomState,
    /// Hashes of recent responses: brokers send the same metadata repeatedly.
    learned: Box<[u64; 256]>,
    /// Number of messages with records so far.
    with_records: u64,
    batches: Batches,
    coordinators: Coordinators,
    creations: Creations,
    has_noted_broker: bool,
}

/// A complete message whose API is certain.
#[derive(Debug, Clone, Copy)]
pub(super) struct Lesson<'a, 'p> {
    pub(super) layout: &'a MessageLayout<'p>,
    pub(super) frame: &'a [u8],
    pub(super) time: Time,
    pub(super) connection: ConnectionId,
    pub(super) broker: SocketAddr,
    /// A response that may contain records of the metadata log, see [`names_metadata_log`].
    pub(super) may_be_log: bool,
}

/// The records of a partition in a message or, in a Produce response, their offset.
#[derive(Debug, Clone, Copy)]
struct Carried<'a> {
    topic: TopicRef<'a>,
    partition: i64,
    records: &'a [u8],
    /// -1 unless they were accepted.
    base_offset: i64,
}

/// A topic as a message gives it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum TopicRef<'a> {
    Name(&'a [u8]),
    Id(TopicId),
}

/// Records are examined while any id is unresolved, and in this many initial messages, which may precede the id.
const FIRST_MESSAGES: u64 = 1 << 12;
/// Otherwise, one of this many messages is searched for new ids.
const SAMPLE: u64 = 61;

const UPDATE_METADATA: ApiKey = ApiKey(6);
const CREATE_TOPICS: ApiKey = ApiKey(19);
const DELETE_TOPICS: ApiKey = ApiKey(20);
const DESCRIBE_TOPIC_PARTITIONS: ApiKey = ApiKey(75);
/// Common APIs that brokers answer, and controllers don't.
const ONLY_FOR_BROKERS: [ApiKey; 8] = [
    ApiKey::PRODUCE,
    ApiKey::METADATA,
    ApiKey::LIST_OFFSETS,
    ApiKey::OFFSET_COMMIT,
    ApiKey::OFFSET_FETCH,
    ApiKey::HEARTBEAT,
    ApiKey::CONSUMER_GROUP_HEARTBEAT,
    ApiKey::SHARE_FETCH,
];

impl Default for TopicLearner<'_> {
    fn default() -> Self {
        Self {
            ids: TopicIdReader::default(),
            hasher: RandomState::default(),
            learned: Box::new([0; 256]),
            with_records: 0,
            batches: Batches::default(),
            coordinators: Coordinators::default(),
            creations: Creations::default(),
            has_noted_broker: false,
        }
    }
}

impl<'p> TopicLearner<'p> {
    pub(super) fn learn(
        &mut self,
        names: &mut TopicNames,
        catalog: &'p Catalog,
        picker: &mut Picker<'p>,
        lesson: &Lesson<'_, 'p>,
    ) {
        let Lesson { layout, frame, time, .. } = *lesson;
        let Some((plan, key)) = layout.body.and_then(|plan| Some((plan, ApiKey(plan.api_key?)))) else { return };
        let is_response = layout.side == Side::Response;
        // A message that has the names beside the ids is learned from below, and a Produce response repeats its request.
        if names.has_unseen_ids() && !plan.has_topic_ids() && !(key == ApiKey::PRODUCE && is_response) {
            for id in self.ids.read(layout, frame) {
                names.see(*id, time);
            }
        }
        if is_response && names.has_deletions() {
            lifetimes::learn_from_records(names, picker, plan, lesson);
        }
        if plan.has_records() {
            self.records(names, catalog, picker, lesson);
            return;
        }
        self.coordinators.message(names, key, lesson);
        if key == ApiKey::PRODUCE && self.batches.awaits_offsets() {
            self.batches.acknowledge(names, lesson, &partitions(picker, lesson));
        }
        let creation = if key == CREATE_TOPICS { self.creations.follow(names, lesson) } else { None };
        let is_dry_run = creation.is_some_and(|creation| creation.is_dry_run);
        if plan.has_topic_ids() && (!is_response || self.is_new(plan, names, lesson)) {
            let evidence = match (key, is_response) {
                _ if is_dry_run => Evidence::Stored,
                (ApiKey::METADATA | DESCRIBE_TOPIC_PARTITIONS, true) => Evidence::Broker(time, lesson.broker),
                (CREATE_TOPICS | DELETE_TOPICS, true) | (UPDATE_METADATA, false) => Evidence::Controller(time),
                _ => Evidence::Stored,
            };
            dissect(layout, frame, &mut Pairs::new(names, frame, evidence, None));
            if names.has_unseen_ids() {
                // It may also have ids without their names, such as a request for the metadata of an id.
                self.ids.read(layout, frame).iter().for_each(|id| names.see(*id, time));
            }
        }
        if is_response && !is_dry_run {
            lifetimes::learn(names, key, plan, lesson, creation);
        }
    }

    /// Notes the first server that could be asked for names.
    #[inline]
    pub(super) fn note_server(&mut self, names: &TopicNames, key: ApiKey, server: SocketAddr) {
        if !self.has_noted_broker && ONLY_FOR_BROKERS.contains(&key) {
            names.note_broker(server);
            self.has_noted_broker = true;
        }
    }

    /// The ids whose names were inferred since the last call, each with the evidence in words.
    pub(super) fn take_inferences(&mut self) -> Vec<(TopicId, &'static str)> {
        const SAME_BATCH: &str = "the same batch was seen at the same offset under a name and under this id";
        const COORDINATOR: &str = "it has the record that a coordinator writes for a pending request";
        let by_batches = self.batches.inferred.drain(..).map(|id| (id, SAME_BATCH));
        by_batches.chain(self.coordinators.inferred.drain(..).map(|id| (id, COORDINATOR))).collect()
    }

    fn records(
        &mut self,
        names: &mut TopicNames,
        catalog: &'p Catalog,
        picker: &mut Picker<'p>,
        lesson: &Lesson<'_, 'p>,
    ) {
        let Lesson { layout, frame, .. } = *lesson;
        if lesson.may_be_log && names_metadata_log(catalog, layout, frame) {
            if layout.body.is_some_and(|plan| self.is_new(plan, names, lesson)) {
                // Brokers do not compress the metadata log.
                let decoding = DecodeOptions { max_inflate: Some(0), ..DecodeOptions::new(catalog) };
                dissect(layout, frame, &mut Pairs::new(names, frame, Evidence::Stored, Some((decoding, lesson.time))));
            }
            return;
        }
        self.with_records += 1;
        let is_wanted = self.with_records <= FIRST_MESSAGES || names.lacks_names();
        if !is_wanted && !self.with_records.is_multiple_of(SAMPLE) {
            return;
        }
        let partitions = partitions(picker, lesson);
        for carried in partitions.chunk_by(|one, next| one.topic == next.topic).filter_map(<[_]>::first) {
            if let TopicRef::Id(id) = carried.topic {
                names.note_use(id, lesson.broker);
            }
        }
        if is_wanted || names.lacks_names() {
            self.batches.message(names, lesson, &partitions);
            if layout.side == Side::Response {
                for carried in &partitions {
                    self.coordinators.records(names, catalog, lesson, carried);
                }
            }
        }
    }

    /// Adds a response, compared without its correlation id, and returns whether it may say something new. That depends on
    /// who says it, and on what has happened to topics since.
    fn is_new(&mut self, plan: &Plan, names: &TopicNames, lesson: &Lesson<'_, '_>) -> bool {
        const BODY: usize = 8;
        let circumstances = (std::ptr::from_ref(plan).addr(), lesson.broker, names.turnovers());
        let hash = self.hasher.hash_one((circumstances, lesson.frame.get(BODY..)));
        let slot = hash as usize % self.learned.len();
        self.learned.get_mut(slot).is_some_and(|known| std::mem::replace(known, hash) != hash)
    }
}

/// Learns a name that no message states. Returns whether the id has got its first name by that.
fn infer_name(names: &mut TopicNames, id: TopicId, name: &[u8], time: Time) -> bool {
    let was_unnamed = names.known(id).is_none();
    names.learn(id, name, Evidence::Records(time));
    was_unnamed && names.known(id).is_some()
}

/// The partitions that have records or an offset for them. None of a damaged message.
fn partitions<'a, 'p>(picker: &mut Picker<'p>, lesson: &Lesson<'a, 'p>) -> Vec<Carried<'a>> {
    const USUAL: usize = 16;
    let (mut topic, mut partition, mut found) = (None, -1, Vec::with_capacity(USUAL));
    let mut is_refused = false;
    let outcome = picker.read(lesson.layout, lesson.frame, &mut |pick, value, span| match (pick, value) {
        (Pick::Topic, Value::String(name)) => {
            topic = name.map(|name| TopicRef::Name(contents(lesson.frame, span, name.len())));
        }
        (Pick::Topic, Value::Uuid(id)) => topic = Some(TopicRef::Id(id)),
        (Pick::Partition, Value::Int(number)) => partition = number,
        (_, Value::Records(Some(records @ [_, ..]))) => {
            let records = contents(lesson.frame, span, records.len());
            found.extend(topic.map(|topic| Carried { topic, partition, records, base_offset: -1 }));
        }
        (Pick::ProduceError, Value::Int(code)) => is_refused = code != 0,
        (Pick::BaseOffset, Value::Int(base_offset)) => {
            let base_offset = if is_refused { -1 } else { base_offset };
            found.extend(topic.map(|topic| Carried { topic, partition, records: &[], base_offset }));
        }
        _ => {}
    });
    if outcome.is_exact() { found } else { Vec::new() }
}

/// The contents of a string or byte array that is at `span`, after their length.
fn contents(frame: &[u8], span: Span, length: usize) -> &[u8] {
    let end = span.end() as usize;
    frame.get(end.saturating_sub(length)..end).unwrap_or_default()
}

/// Whether the topic of the metadata log is named in a message. Requests for its records always name it, because Kafka
/// fetches them without a fetch session.
pub fn names_metadata_log<'p>(catalog: &'p Catalog, layout: &MessageLayout<'p>, frame: &[u8]) -> bool {
    let mut log = MetadataLog { catalog, is_found: false, interest: Interest::All };
    dissect::<dyn kafkascope_protocol::dissect::Visitor>(layout, frame, &mut log);
    log.is_found
}

/// Looks for the topic of the metadata log.
struct MetadataLog<'p> {
    catalog: &'p Catalog,
    is_found: bool,
    interest: Interest,
}

/// Whether a scope may contain topic names or ids.
fn topic_interest(scope: Scope<'_>) -> Interest {
    let has_topics = match scope {
        Scope::Header(..) => false,
        Scope::Struct(_, structure) => structure.has_topics,
        Scope::Array(_, element, _) => element.has_topics,
        _ => true,
    };
    if has_topics { Interest::All } else { Interest::None }
}

impl<'p> Visitor<'p> for MetadataLog<'p> {
    fn secret_access(&self) -> SecretAccess {
        // It only keeps whether one known name occurs.
        SecretAccess::Internal
    }

    #[inline]
    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        self.interest = topic_interest(scope);
    }

    #[inline]
    fn interest(&self) -> Interest {
        self.interest
    }

    fn value(&mut self, place: Member<'p>, value: Value<'_>, _: Span) {
        let is_topic = place.field().is_some_and(|field| matches!(field.role, FieldRole::Topic | FieldRole::TopicId));
        self.is_found |= is_topic && is_metadata_log(self.catalog, value);
    }
}

/// Whether the name or id of a topic is that of the metadata log.
pub(super) fn is_metadata_log(catalog: &Catalog, value: Value<'_>) -> bool {
    let format = match value {
        Value::String(Some(name)) => catalog.topic_format(name),
        Value::Uuid(id) => catalog.topic_id_format(id),
        _ => None,
    };
    format == Some(TopicFormat::Metadata("metadata"))
}
