//! Names from the topics of coordinators. Committed offsets have both the name and the id of their topic in recent releases.
//!
//! Replicas fetch these topics by id too, and few clients ask for their metadata. Their records identify them: a
//! coordinator writes a request to its topic, and answers only when the replicas have fetched the record.

use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOptions, Evidence, Member, NullVisitor, PlainRecord, Span, TopicId, TopicNames, Value, Visitor,
    dissect, dissect_payload, dissect_records, payload_plan,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Meaning, Plan, SchemaKind, Side, TopicFormat};
use kafkascope_protocol::wire;
use memchr::memmem;

use super::pairs::Pairs;
use super::{Carried, Lesson, TopicRef, infer_name};
use crate::stream::ConnectionId;

const OFFSETS: &str = "__consumer_offsets";

/// A request that a coordinator writes to its topic.
#[derive(Debug)]
struct Written {
    api: ApiKey,
    topic: &'static str,
    /// The field of the request that the key of the record starts with.
    subject: Meaning,
    key: &'static str,
}

static WRITTEN: [Written; 2] = [
    Written { api: ApiKey::OFFSET_COMMIT, topic: OFFSETS, subject: Meaning::Group, key: "OffsetCommitKey" },
    Written {
        api: ApiKey::END_TXN,
        topic: "__transaction_state",
        subject: Meaning::Transaction,
        key: "TransactionLogKey",
    },
];

#[derive(Debug, Default)]
pub(super) struct Coordinators {
    /// Requests without a response so far, the oldest first.
    pending: Vec<Pending>,
    /// The ids that it has named, until the learner takes them.
    pub(super) inferred: Vec<TopicId>,
}

#[derive(Debug)]
struct Pending {
    connection: ConnectionId,
    written: &'static Written,
    /// As in the key, after its length.
    subject: Vec<u8>,
}

const MAX_PENDING: usize = 16;
/// The key of the first record is within this many bytes of a batch, unless it has an unusually long name.
const FIRST_KEY: usize = 512;
/// Limits the work on compressed records.
const MAX_RATIO: u32 = 20;

impl Coordinators {
    /// Follows a message without records.
    #[inline]
    pub(super) fn message(&mut self, names: &TopicNames, api: ApiKey, lesson: &Lesson<'_, '_>) {
        let Some(written) = WRITTEN.iter().find(|written| written.api == api) else { return };
        self.pending.retain(|pending| pending.connection != lesson.connection);
        if lesson.layout.side == Side::Request && names.lacks_names() && !names.is_in_use(written.topic) {
            let mut subject = Subject { meaning: written.subject, found: None };
            dissect::<dyn Visitor>(lesson.layout, lesson.frame, &mut subject);
            if self.pending.len() == MAX_PENDING {
                self.pending.remove(0);
            }
            self.pending.extend(subject.found.map(|subject| Pending {
                connection: lesson.connection,
                written,
                subject,
            }));
        }
    }

    /// Learns from fetched records.
    pub(super) fn records(
        &mut self,
        names: &mut TopicNames,
        catalog: &Catalog,
        lesson: &Lesson<'_, '_>,
        carried: &Carried<'_>,
    ) {
        let is_offsets = match carried.topic {
            TopicRef::Name(name) => name == OFFSETS.as_bytes(),
            TopicRef::Id(id) => {
                if !self.pending.is_empty()
                    && names.known(id).is_none()
                    && let Some(topic) = self.recognize(names, catalog, carried.records)
                    && infer_name(names, id, topic.as_bytes(), lesson.time)
                {
                    self.inferred.push(id);
                }
                names.known(id).is_some_and(|topic| *topic.name == *OFFSETS)
            }
        };
        if !is_offsets {
            return;
        }
        each_record(catalog, OFFSETS, carried.records, &mut |(key_plan, key), (value_plan, value)| {
            // Records about groups of the new protocols have both in one struct.
            if value_plan.has_topic_ids() {
                dissect_payload(value_plan, value, &mut Pairs::new(names, value, Evidence::Stored, None));
            }
            let mut commit = Commit::default();
            dissect_payload::<dyn Visitor>(value_plan, value, &mut commit);
            if let Some(id) = commit.id {
                dissect_payload::<dyn Visitor>(key_plan, key, &mut commit);
                names.learn(id, &commit.topic, Evidence::Stored);
            }
        });
    }

    /// The topic of a coordinator, if the records have what it has written for a pending request.
    fn recognize(&self, names: &TopicNames, catalog: &Catalog, records: &[u8]) -> Option<&'static str> {
        let start = records.get(..FIRST_KEY).unwrap_or(records);
        let mut candidates = self.pending.iter().filter(|pending| memmem::find(start, &pending.subject).is_some());
        let Pending { written, subject, .. } = candidates.next()?;
        let mut is_found = false;
        each_record(catalog, written.topic, records, &mut |(plan, key), _| {
            // The key starts with its type.
            is_found |= *plan.name == *written.key && key.get(2..).is_some_and(|rest| rest.starts_with(subject));
        });
        (is_found && !names.is_in_use(written.topic)).then_some(written.topic)
    }
}

/// A key or value, and its layout.
type Payload<'a> = (&'a Plan, &'a [u8]);

/// Reports the records with a valid checksum whose key and value are exactly those of a coordinator's topic.
fn each_record(catalog: &Catalog, topic: &str, records: &[u8], found: &mut dyn FnMut(Payload<'_>, Payload<'_>)) {
    let Some(TopicFormat::Coordinator(module)) = catalog.topic_format(topic.as_bytes()) else { return };
    let mut found = |key: &[u8], value: &[u8]| {
        let plan = |kind, bytes| {
            let schema = catalog.record_schema(module, kind, wire::read(key, wire::int16)?)?;
            let plan = payload_plan(catalog, &schema.name, bytes)?;
            dissect_payload(plan, bytes, &mut NullVisitor).is_exact().then_some((plan, bytes))
        };
        if let Some((key, value)) = plan(SchemaKind::CoordinatorKey, key).zip(plan(SchemaKind::CoordinatorValue, value))
        {
            found(key, value);
        }
    };
    let max_inflate = Some((records.len() as u32).saturating_mul(MAX_RATIO));
    let options = DecodeOptions { max_inflate, ..DecodeOptions::new(catalog) };
    dissect_records::<dyn Visitor>(records, &mut Records { options, is_whole: false, found: &mut found });
}

struct Records<'a, 'p> {
    options: DecodeOptions<'p>,
    /// Whether the current batch has a valid checksum.
    is_whole: bool,
    found: &'a mut dyn FnMut(&[u8], &[u8]),
}

impl<'p> Visitor<'p> for Records<'_, 'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn batch(&mut self, info: BatchInfo) {
        self.is_whole = info.crc_valid;
    }

    fn takes_plain_records(&self) -> bool {
        true
    }

    fn plain_record(&mut self, record: &PlainRecord<'_>) {
        if let Some((key, value)) = record.key.zip(record.value).filter(|_| self.is_whole) {
            (self.found)(key, value);
        }
    }
}

/// Finds the group or transaction of a request, and encodes it like a key does.
struct Subject {
    meaning: Meaning,
    found: Option<Vec<u8>>,
}

impl<'p> Visitor<'p> for Subject {
    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        if let Value::String(Some(name)) = value
            && member.field().is_some_and(|field| field.meaning == Some(self.meaning))
        {
            self.found = i16::try_from(name.len()).ok().map(|length| [&length.to_be_bytes(), name].concat());
        }
    }
}

/// The topic of a committed offset: its name is in the key, and its id in the value.
#[derive(Default)]
struct Commit {
    topic: Vec<u8>,
    id: Option<TopicId>,
}

impl<'p> Visitor<'p> for Commit {
    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        match (member.field().map(|field| &*field.path), value) {
            (Some("OffsetCommitKey.topic"), Value::String(Some(name))) => name.clone_into(&mut self.topic),
            (Some("OffsetCommitValue.topicId"), Value::Uuid(id)) => self.id = Some(id),
            _ => {}
        }
    }
}
