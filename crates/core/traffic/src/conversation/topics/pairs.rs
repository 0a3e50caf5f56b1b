//! Extracts explicit id-to-name mappings from messages and records, and the removals of topics from the metadata log.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOptions, Evidence, Interest, Member, Scope, Span, TopicId, TopicNames, Value, Visitor, value_of,
};
use kafkascope_protocol::protocol::{Struct, TopicField, Type};

use super::topic_interest;

/// Collects ids and names.
pub(super) struct Pairs<'n, 'p> {
    names: &'n mut TopicNames,
    frame: &'n [u8],
    evidence: Evidence,
    /// For a part of the metadata log: how to decode its records, and when it was captured.
    log: Option<(DecodeOptions<'p>, Time)>,
    /// Whether the current batch has a valid checksum.
    is_whole: bool,
    /// Id and name in each enclosing struct that names a topic.
    open: Vec<TopicFields>,
    interest: Interest,
}

impl<'n, 'p> Pairs<'n, 'p> {
    pub(super) fn new(
        names: &'n mut TopicNames,
        frame: &'n [u8],
        evidence: Evidence,
        log: Option<(DecodeOptions<'p>, Time)>,
    ) -> Self {
        Self { names, frame, evidence, log, is_whole: true, open: Vec::new(), interest: Interest::All }
    }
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

impl<'p> Visitor<'p> for Pairs<'_, 'p> {
    #[inline]
    fn options(&self) -> Option<DecodeOptions<'p>> {
        self.log.map(|(decoding, _)| decoding)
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
                self.names.learn(id, name, self.evidence);
            }
        }
    }

    #[inline]
    fn value(&mut self, place: Member<'p>, value: Value<'_>, span: Span) {
        let Member::Field(field) = place else { return };
        let Some(topic) = field.topic else { return };
        if let (Some((_, time)), Value::Uuid(id)) = (self.log, value)
            && self.is_whole
            && *field.path == *"RemoveTopicRecord.TopicId"
        {
            self.names.removed(id, time);
        }
        let Some(fields) = self.open.last_mut() else { return };
        match (topic, value) {
            (TopicField::Id, Value::Uuid(id)) => fields.id = Some(id),
            // Decompressed data is in another buffer than the frame.
            (TopicField::Name, Value::String(_)) if span.buffer == 0 => fields.name = Some((field.ty, span)),
            _ => {}
        }
    }
}
