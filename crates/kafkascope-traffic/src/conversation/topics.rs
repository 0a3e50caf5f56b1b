//! Learns topic names by topic id.
//!
//! Newer versions of Fetch, Produce and others identify topics by id alone (KIP-516). Messages that contain both id and
//! name ([`Plan::has_topic_ids`]) and fetched records of the metadata log provide
//! the names.

use std::hash::BuildHasher;

use foldhash::quality::RandomState;
use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOptions, Interest, Member, MessageLayout, Scope, Span, TopicId, TopicNames, Value, Visitor,
    dissect, value_of,
};
use kafkascope_protocol::protocol::{Catalog, FieldRole, Plan, Side, Struct, TopicField, TopicFormat, Type};

/// Learns from messages that contain both id and name of a topic.
#[derive(Debug)]
pub(super) struct TopicLearner {
    hasher: RandomState,
    /// Hashes of recent responses: brokers send the same metadata repeatedly.
    learned: [u64; 64],
}

impl Default for TopicLearner {
    fn default() -> Self {
        Self { hasher: RandomState::default(), learned: [0; 64] }
    }
}

impl TopicLearner {
    /// Set `may_be_log` for responses that may contain records of the metadata log, see [`names_metadata_log`].
    pub(super) fn learn<'p>(
        &mut self,
        names: &mut TopicNames,
        catalog: &'p Catalog,
        layout: &MessageLayout<'p>,
        frame: &[u8],
        may_be_log: bool,
    ) {
        let Some(plan) = layout.body else { return };
        let is_response = layout.side == Side::Response;
        let is_log = may_be_log && plan.has_records() && names_metadata_log(catalog, layout, frame);
        if !is_log && !plan.has_topic_ids() {
            return;
        }
        if is_response && !self.is_new(plan, frame) {
            return;
        }
        // Brokers do not compress the metadata log.
        let decoding = is_log.then_some(DecodeOptions { max_inflate: Some(0), ..DecodeOptions::new(catalog) });
        dissect(
            layout,
            frame,
            &mut Learner { names, frame, open: Vec::new(), decoding, is_whole: true, interest: Interest::All },
        );
    }

    /// Adds a response, compared without its correlation id, and returns whether it is new.
    fn is_new(&mut self, plan: &Plan, frame: &[u8]) -> bool {
        const BODY: usize = 8;
        let hash = self.hasher.hash_one((std::ptr::from_ref(plan).addr(), frame.get(BODY..)));
        let slot = hash as usize % self.learned.len();
        self.learned.get_mut(slot).is_some_and(|known| std::mem::replace(known, hash) != hash)
    }
}

/// Whether the topic of the metadata log is named in a message. Requests for its records always name it, because Kafka
/// fetches them without a fetch session.
pub(super) fn names_metadata_log<'p>(catalog: &'p Catalog, layout: &MessageLayout<'p>, frame: &[u8]) -> bool {
    let mut log = MetadataLog { catalog, is_found: false, interest: Interest::All };
    dissect(layout, frame, &mut log);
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
    #[inline]
    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        self.interest = topic_interest(scope);
    }

    #[inline]
    fn interest(&self) -> Interest {
        self.interest
    }

    fn value(&mut self, place: Member<'p>, value: Value<'_>, _: Span) {
        self.is_found |= is_metadata_log(self.catalog, place, value);
    }
}

/// Whether a value is the name or id of the metadata log's topic.
pub(super) fn is_metadata_log(catalog: &Catalog, member: Member<'_>, value: Value<'_>) -> bool {
    let format = match (member.field().map(|field| field.role), value) {
        (Some(FieldRole::Topic), Value::String(Some(name))) => catalog.topic_format(name),
        (Some(FieldRole::TopicId), Value::Uuid(id)) => catalog.topic_id_format(id),
        _ => None,
    };
    format == Some(TopicFormat::Metadata("metadata"))
}

/// Collects ids and names.
struct Learner<'n, 'p> {
    names: &'n mut TopicNames,
    frame: &'n [u8],
    /// How to decode records, if they contain topics.
    decoding: Option<DecodeOptions<'p>>,
    /// Whether the current batch has a valid checksum.
    is_whole: bool,
    /// Id and name in each enclosing struct that names a topic.
    open: Vec<TopicFields>,
    interest: Interest,
}

#[derive(Debug, Default)]
struct TopicFields {
    id: Option<TopicId>,
    name: Option<(Type, Span)>,
}

/// The struct of a scope, if it has one.
fn struct_of(scope: Scope<'_>) -> Option<&Struct> {
    match scope {
        Scope::Body(plan) | Scope::Payload(_, plan) => Some(plan.top()),
        Scope::Struct(_, of) => Some(of),
        _ => None,
    }
}

impl<'p> Visitor<'p> for Learner<'_, 'p> {
    #[inline]
    fn options(&self) -> Option<DecodeOptions<'p>> {
        self.decoding
    }

    fn batch(&mut self, facts: BatchInfo) {
        self.is_whole = facts.crc_valid;
    }

    #[inline]
    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        self.interest = topic_interest(scope);
        if struct_of(scope).is_some_and(|of| of.has_topic_id) {
            self.open.push(TopicFields::default());
        }
    }

    #[inline]
    fn interest(&self) -> Interest {
        self.interest
    }

    #[inline]
    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        if struct_of(scope).is_none_or(|of| !of.has_topic_id) {
            return;
        }
        if let Some(TopicFields { id: Some(id), name: Some((ty, span)) }) = self.open.pop() {
            let bytes = self.frame.get(span.start as usize..span.end() as usize).unwrap_or_default();
            if let Some(Value::String(Some(name))) = value_of(ty, bytes).filter(|_| self.is_whole) {
                self.names.insert(id, name);
            }
        }
    }

    #[inline]
    fn value(&mut self, place: Member<'p>, value: Value<'_>, span: Span) {
        let Member::Field(field) = place else { return };
        let Some(topic) = field.topic else { return };
        let Some(fields) = self.open.last_mut() else { return };
        match (topic, value) {
            (TopicField::Id, Value::Uuid(id)) => fields.id = Some(id),
            // Decompressed data is in another buffer than the frame.
            (TopicField::Name, _) if span.buffer == 0 => fields.name = Some((field.ty, span)),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn responses_that_differ_only_in_correlation_id_are_learned_once() {
        let catalog = Catalog::builtin();
        let plan = catalog.plan("MetadataResponse", 12).unwrap();
        let mut learner = TopicLearner::default();
        // Size, correlation id, body.
        let mut is_new =
            |correlation: u8, body: &[u8]| learner.is_new(plan, &[&[0, 0, 0, 9, 0, 0, 0, correlation], body].concat());
        assert!(is_new(1, b"orders"));
        assert!(!is_new(2, b"orders"));
        assert!(is_new(3, b"parcel"));
        assert!(!is_new(4, b"parcel"));
    }
}
