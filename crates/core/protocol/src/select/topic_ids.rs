//! Reads the topic ids of messages, and passes over all other fields.

use super::{FieldConsumer, FieldPath, FieldValue, PlanMap, ScopeId, Selection};
use crate::dissect::{Member, MessageLayout, Span, TopicId, Value};
use crate::protocol::{Meaning, Plan};

/// Finds the topic ids in the bodies of messages.
#[derive(Debug, Default)]
pub struct TopicIdReader<'p> {
    /// `None` for a message without ids.
    selections: PlanMap<'p, Option<Selection<'p, ()>>>,
    found: Found,
}

#[derive(Debug, Default)]
struct Found {
    ids: Vec<TopicId>,
    needs_records: bool,
    /// The latest id, while it waits for records.
    pending: Option<TopicId>,
}

impl<'p> TopicIdReader<'p> {
    /// A reader that only finds the topics of which a message has records.
    pub fn of_records() -> Self {
        Self { selections: PlanMap::default(), found: Found { needs_records: true, ..Found::default() } }
    }

    /// The ids of a message up to its first fault, in wire order and without the null id. An id may be repeated.
    pub fn read(&mut self, layout: &MessageLayout<'p>, frame: &[u8]) -> &[TopicId] {
        self.found.clear();
        let needs_records = self.found.needs_records;
        if let Some(plan) = layout.body
            && let Some(selection) = self.selections.get_or_insert_with(plan, || select(plan, needs_records))
        {
            selection.read((layout, frame), u64::MAX, &mut self.found);
        }
        &self.found.ids
    }
}

fn select(plan: &Plan, needs_records: bool) -> Option<Selection<'_, ()>> {
    let mut selection = Selection::new(plan);
    let mut has_ids = false;
    FieldPath::for_each(plan, |path, field, _| {
        let is_id = field.meaning == Some(Meaning::TopicId);
        has_ids |= is_id;
        if is_id || needs_records && *field.type_name == *"records" {
            selection.select(ScopeId::TOP, path, ());
        }
    });
    (has_ids && (plan.has_records() || !needs_records)).then_some(selection)
}

impl Found {
    fn clear(&mut self) {
        self.ids.clear();
        self.pending = None;
    }
}

impl<'p> FieldConsumer<'p, ()> for Found {
    #[inline]
    fn field(&mut self, (): &(), _: Member<'p>, value: FieldValue<'_>, _: Span) {
        match value {
            FieldValue::Value(Value::Uuid(id)) if id == TopicId::default() => self.pending = None,
            FieldValue::Value(Value::Uuid(id)) if self.needs_records => self.pending = Some(id),
            FieldValue::Value(Value::Uuid(id)) => self.ids.push(id),
            FieldValue::Value(Value::Records(Some([_, ..]))) => self.ids.extend(self.pending.take()),
            _ => {}
        }
    }

    fn reset(&mut self) {
        self.clear();
    }

    fn checks_only(&self) -> bool {
        true
    }
}
