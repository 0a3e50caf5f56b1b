//! Topics and errors of a message.

use std::sync::Arc;

use indexmap::IndexSet;
use kafkascope_protocol::dissect::{Member, Span, TopicNames, Value};
use kafkascope_protocol::protocol::{Catalog, Field, Meaning};
use kafkascope_protocol::select::{FieldConsumer, FieldPath, FieldValue, PlanMap, ResourceReader, ScopeId, Selection};
use kafkascope_query::filter::{Topic, topic_in};
use kafkascope_query::names::TOKEN_REFUSAL;
use kafkascope_query::records::topic_name;
use kafkascope_traffic::conversation::Message;

/// What a message refers to.
#[derive(Debug, Default)]
pub(crate) struct References {
    /// Without duplicates, in message order. Ids of unknown topics are in Kafka's notation.
    pub(super) topics: Vec<Arc<str>>,
    /// The first error code other than 0, by name, or else a refusal in a SASL token.
    pub(super) error: Option<Arc<str>>,
}

/// Reads [`References`].
#[derive(Debug)]
pub(super) struct ReferenceReader<'p> {
    catalog: &'p Catalog,
    selections: PlanMap<'p, Selection<'p, &'p Field>>,
    found: Found,
    references: References,
}

#[derive(Debug, Default)]
struct Found {
    topics: IndexSet<Arc<str>, foldhash::fast::RandomState>,
    error: Option<Arc<str>>,
    resources: ResourceReader,
}

impl<'p> ReferenceReader<'p> {
    pub(super) fn new(catalog: &'p Catalog) -> Self {
        Self { catalog, selections: PlanMap::default(), found: Found::default(), references: References::default() }
    }

    pub(super) fn read(&mut self, message: &Message<'_, 'p>) -> &References {
        self.find(message);
        self.references.topics.clear();
        self.references.topics.extend(self.found.topics.drain(..));
        self.references.error = self.found.error.take();
        if self.references.error.is_none() && message.has_error_token() {
            self.references.error = Some(TOKEN_REFUSAL.into());
        }
        &self.references
    }

    fn find(&mut self, message: &Message<'_, 'p>) {
        let Some(plan) = message.layout.body else { return };
        let mut consumer = Consumer { catalog: self.catalog, topics: message.topics, found: &mut self.found };
        let selection = self.selections.get_or_insert_with(plan, || {
            let mut selection = Selection::new(plan);
            FieldPath::for_each(plan, |path, field, _| {
                let is_wanted = matches!(field.meaning, Some(Meaning::Topic | Meaning::TopicId | Meaning::ErrorCode));
                if is_wanted || field.resource.is_some() {
                    selection.select(ScopeId::TOP, path, field);
                }
            });
            selection
        });
        selection.read((&message.layout, message.frame), u64::MAX, &mut consumer);
    }
}

struct Consumer<'m, 'p> {
    catalog: &'p Catalog,
    topics: &'m TopicNames,
    found: &'m mut Found,
}

impl<'p> FieldConsumer<'p, &'p Field> for Consumer<'_, 'p> {
    fn field(&mut self, field: &&'p Field, member: Member<'p>, value: FieldValue<'_>, _: Span) {
        let FieldValue::Value(value) = value else { return };
        if let Some(resource) = self.found.resources.read(field, value)
            && resource.meaning == Some(Meaning::Topic)
        {
            self.found.topics.insert(String::from_utf8_lossy(resource.name).into());
        }
        match (field.meaning, value) {
            (Some(Meaning::Topic | Meaning::TopicId), _) if let Some(topic) = topic_in(value) => {
                self.found.topics.insert(match topic {
                    Topic::Name(name) => String::from_utf8_lossy(name).into(),
                    Topic::Id(id) => topic_name(self.topics, id),
                });
            }
            (Some(Meaning::ErrorCode), Value::Int(code)) if code != 0 && self.found.error.is_none() => {
                let names = member.enumeration().and_then(|id| self.catalog.enumerations().get(id));
                let name = names.and_then(|names| names.code(code)).map(|known| known.name.as_str().into());
                self.found.error = Some(name.unwrap_or_else(|| code.to_string().into()));
            }
            _ => {}
        }
    }

    fn reset(&mut self) {
        *self.found = Found::default();
    }
}
