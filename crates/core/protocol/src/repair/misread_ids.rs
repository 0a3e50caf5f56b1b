//! Takes back the topic ids that the decoder has read after a mistake. Their bytes belong to other fields.

use super::Diagnosis;
use crate::dissect::{Member, MessageLayout, Span, TopicNames, Value, Visitor, dissect};

impl Diagnosis {
    /// Keeps the misread ids of the message from counting as topics without a name.
    pub fn note_misread_ids(&self, topics: &TopicNames, layout: &MessageLayout<'_>, frame: &[u8]) {
        if let Some(from) = self.misread_from {
            dissect::<dyn Visitor>(layout, frame, &mut MisreadIds { topics, from });
        }
    }
}

struct MisreadIds<'t> {
    topics: &'t TopicNames,
    from: u32,
}

impl<'p> Visitor<'p> for MisreadIds<'_> {
    fn value(&mut self, _: Member<'p>, value: Value<'_>, span: Span) {
        if let Value::Uuid(id) = value
            && span.start.saturating_add(span.len) > self.from
        {
            self.topics.note_misread(id);
        }
    }
}
