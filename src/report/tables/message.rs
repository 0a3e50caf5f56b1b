//! Topics and errors of a message.

use std::sync::Arc;

use indexmap::IndexSet;
use kafkascope_analysis::filter::entity_field;
use kafkascope_protocol::dissect::{Member, Span, TopicNames, Value, dissect, uuid_text};
use kafkascope_protocol::protocol::{Catalog, Field, Plan, Struct, TopicField, Type};
use kafkascope_protocol::select::{FieldConsumer, FieldPath, FieldValue, PlanMap, ScopeId, Selection, Selector};
use kafkascope_traffic::conversation::Message;

/// What a message refers to.
#[derive(Debug, Default)]
pub(crate) struct References {
    /// Without duplicates, in message order. Ids of unknown topics are in Kafka's notation.
    topics: IndexSet<Arc<str>, foldhash::fast::RandomState>,
    /// The first error code other than 0, by name.
    pub(super) error: Option<Arc<str>>,
}

impl References {
    pub(super) fn topics(&self) -> Vec<Arc<str>> {
        self.topics.iter().cloned().collect()
    }
}

#[derive(Debug, Clone, Copy)]
enum Target {
    Topic,
    TopicId,
    Error,
}

/// Reads [`References`].
#[derive(Debug)]
pub(super) struct ReferenceReader<'p> {
    catalog: &'p Catalog,
    selections: PlanMap<'p, Selection<'p, Target>>,
}

impl<'p> ReferenceReader<'p> {
    pub(super) fn new(catalog: &'p Catalog) -> Self {
        Self { catalog, selections: PlanMap::default() }
    }

    pub(super) fn read(&mut self, message: &Message<'_, 'p>) -> References {
        let consumer = Consumer { catalog: self.catalog, topics: message.topics, found: References::default() };
        let Some(plan) = message.layout.body else { return consumer.found };
        let selection = self.selections.get_or_insert_with(plan, || {
            let mut selection = Selection::new(plan);
            select(&mut selection, plan, plan.top(), &mut FieldPath::default());
            selection
        });
        let mut selector = Selector::new(selection, message.frame, consumer);
        dissect::<dyn kafkascope_protocol::dissect::Visitor>(&message.layout, message.frame, &mut selector);
        selector.consumer.found
    }
}

fn select<'p>(selection: &mut Selection<'p, Target>, plan: &'p Plan, structure: &'p Struct, path: &mut FieldPath) {
    for field in plan.untagged(structure).iter().chain(plan.tagged(structure)) {
        path.keys.push(field.key().into());
        let inner = plan.struct_in(field.ty);
        let element = match field.ty {
            Type::Array(id) | Type::CompactArray(id) if inner.is_none() => Some(plan.element(id).ty),
            _ => None,
        };
        path.elements = element.is_some();
        if let Some(target) = target(field, element.unwrap_or(field.ty)) {
            selection.select(ScopeId::TOP, path, target);
        }
        if let Some(inner) = inner {
            select(selection, plan, inner, path);
        }
        path.keys.pop();
    }
}

fn target(field: &Field, ty: Type) -> Option<Target> {
    let is_text = matches!(ty, Type::String | Type::CompactString);
    match field.topic {
        _ if field.is_error_code => Some(Target::Error),
        Some(TopicField::Id) => Some(Target::TopicId),
        topic => (is_text && (topic.is_some() || entity_field(field) == Some("topic"))).then_some(Target::Topic),
    }
}

struct Consumer<'m, 'p> {
    catalog: &'p Catalog,
    topics: &'m TopicNames,
    found: References,
}

impl<'p> FieldConsumer<'p, Target> for Consumer<'_, 'p> {
    fn field(&mut self, target: &Target, member: Member<'p>, value: FieldValue<'_>, _: Span) {
        let FieldValue::Value(value) = value else { return };
        match (target, value) {
            (Target::Topic, Value::String(Some(name))) if !name.is_empty() => {
                self.found.topics.insert(String::from_utf8_lossy(name).into());
            }
            (Target::TopicId, Value::Uuid(id)) if id != [0; 16] => {
                self.found.topics.insert(topic_name(self.topics, id));
            }
            (Target::Error, Value::Int(code)) if code != 0 && self.found.error.is_none() => {
                let names = member.enumeration().and_then(|id| self.catalog.enumerations().get(id));
                let name = names.and_then(|names| names.code(code)).map(|known| known.name.as_str().into());
                self.found.error = Some(name.unwrap_or_else(|| code.to_string().into()));
            }
            _ => {}
        }
    }
}

/// The name of a topic or, if it isn't known, its id.
pub(super) fn topic_name(names: &TopicNames, id: [u8; 16]) -> Arc<str> {
    names.name(id).unwrap_or_else(|| uuid_text(id).into())
}
