//! Extracts explicit id-to-name mappings, topic creations and deletions from messages and records.

use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOptions, Evidence, Interest, Member, MessageLayout, Scope, Span, TopicId, TopicNames, Value,
    Visitor, dissect, value_of,
};
use kafkascope_protocol::protocol::{Meaning, Struct, TopicField, Type};

use super::{contents, topic_interest};

/// Collects ids and names.
pub(super) struct Pairs<'n, 'p> {
    names: &'n mut TopicNames,
    frame: &'n [u8],
    evidence: Evidence,
    /// How to decode records, if they contain topics.
    decoding: Option<DecodeOptions<'p>>,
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
        decoding: Option<DecodeOptions<'p>>,
    ) -> Self {
        Self { names, frame, evidence, decoding, is_whole: true, open: Vec::new(), interest: Interest::All }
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
                self.names.learn(id, name, self.evidence);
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
            (TopicField::Name, Value::String(_)) if span.buffer == 0 => fields.name = Some((field.ty, span)),
            _ => {}
        }
    }
}

/// Reports the topics for which a response has no error.
pub(super) fn successes(layout: &MessageLayout<'_>, frame: &[u8], mut found: impl FnMut(&[u8])) {
    dissect::<dyn Visitor>(layout, frame, &mut Successes { frame, name: None, found: &mut found });
}

struct Successes<'a> {
    frame: &'a [u8],
    /// The topic that the next error code is about.
    name: Option<&'a [u8]>,
    found: &'a mut dyn FnMut(&[u8]),
}

impl<'p> Visitor<'p> for Successes<'_> {
    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        match (member.field().and_then(|field| field.meaning), value) {
            (Some(Meaning::Topic), Value::String(name)) => {
                self.name = name.map(|name| contents(self.frame, span, name.len()));
            }
            (Some(Meaning::ErrorCode), Value::Int(code)) => {
                self.name.take().filter(|_| code == 0).into_iter().for_each(&mut *self.found);
            }
            _ => {}
        }
    }
}
