//! The values in the fields of a message's body.

use std::sync::Arc;

use kafkascope_protocol::dissect::{Member, Value, Withheld, uuid_text};
use kafkascope_protocol::protocol::{self, ApiKey, Catalog, Meaning};
use kafkascope_query::fetch_groups::{GroupsOfFetch, PartitionGroups};
use kafkascope_query::filter::{Candidate, Field, FieldType, Getter, Reading, Topic, sasl_user, topic_in};
use kafkascope_query::records::topic_name;

use super::{OpenPartition, OpenTopic, Reader};
use crate::grouping::dimension::Origin;
use crate::grouping::key::Atom;
use crate::grouping::topic::Mention;

/// Gives a number the unit or name that the type of its field calls for.
pub(super) fn number(catalog: &Catalog, ty: FieldType, value: i64) -> Atom<'_> {
    match ty {
        FieldType::Size => Atom::Size(value),
        FieldType::Duration | FieldType::DurationInMilliseconds => Atom::Duration(value),
        FieldType::Timestamp => Atom::timestamp(value),
        FieldType::Code(enumeration) => {
            let code = catalog.enumerations().by_name(enumeration).and_then(|codes| codes.code(value));
            code.map_or(Atom::Int(value), |code| Atom::text(&code.name))
        }
        _ => Atom::Int(value),
    }
}

impl<'p> Reader<'_, 'p> {
    pub(super) fn number(&self, ty: FieldType, value: i64) -> Atom<'p> {
        number(self.options.catalog, ty, value)
    }

    /// The value of a field or array element.
    pub(super) fn field(&mut self, member: Member<'p>, value: Value<'_>) {
        let Some(field) = self.cursor.field_of(member).filter(|field| !field.hidden) else { return };
        self.path(member.field().map(protocol::Field::key), member, value);
        if self.grouping.lists {
            self.list_field(field, member, value);
        }
        if self.batch.is_some() {
            return;
        }
        match (field.meaning, value) {
            (Some(Meaning::ErrorCode), Value::Int(code)) if code != 0 && self.payloads == 0 => {
                self.error(code, field.is_routine(code));
            }
            (Some(Meaning::Topic | Meaning::TopicId), _) if let Some(topic) = topic_in(value) => self.topic(topic),
            (Some(Meaning::Partition), Value::Int(number @ 0..)) => {
                self.set(&Field::Partition, Atom::Int(number));
                if let Some(group) = self.partition_groups.as_ref().and_then(|groups| groups.of(number)) {
                    self.set_inferred_group(group);
                }
                self.partition = Some(OpenPartition { depth: self.nest.depth(), number });
                self.select_place();
            }
            _ if let Some(user) = sasl_user(member, value) => self.set(&Field::User, Atom::Text(&user)),
            _ if field.resource.is_some() => self.resource_field(field, value),
            // A response doesn't say what its keys are, so it inherits those of its request instead.
            _ if self.message.key() == Some(ApiKey::FIND_COORDINATOR) && field.key() == "key" => {}
            _ if self.payloads == 0 => self.ask_getters(field, member, value),
            _ => {}
        }
    }

    /// Sets the topic, group or transaction that a setting, an ACL or a lookup of a coordinator names.
    fn resource_field(&mut self, field: &protocol::Field, value: Value<'_>) {
        let mut reader = std::mem::take(&mut self.resources);
        if let Some(resource) = reader.read(field, value) {
            match resource.meaning.and_then(Field::of_resource) {
                Some(Field::Topic) => self.topic(Topic::Name(resource.name)),
                Some(field) => self.set(&field, Atom::Text(resource.name)),
                None => {}
            }
        }
        self.resources = reader;
    }

    /// Sets the group of a fetch that doesn't name one, or prepares to set that of each partition.
    pub(super) fn start_fetch(&mut self) {
        let Some(of_fetch) = GroupsOfFetch::of(self.message) else { return };
        if of_fetch.common().is_none() && !self.grouping.lists {
            self.partition_groups = Some(PartitionGroups::new(of_fetch));
            return;
        }
        for group in of_fetch.of_message(self.message) {
            self.set_inferred_group(group);
        }
    }

    /// A response has its own, so it must not inherit that of another partition.
    fn set_inferred_group(&mut self, group: &[u8]) {
        if let Some(number) = self.dimensions().position(|(_, dimension)| dimension.field == Field::Group) {
            self.nest.set(number, Atom::Text(group));
        }
    }

    pub(super) fn error(&mut self, code: i64, is_routine: bool) {
        self.nest.change(|node| node.load.has_error |= !is_routine);
        self.set(&Field::Error, self.number(FieldType::Code("ErrorCode"), code));
    }

    fn topic(&mut self, topic: Topic<'_>) {
        if let Some(groups) = &mut self.partition_groups {
            groups.start_topic(topic);
        }
        // Looking up an id may take a pass over the capture.
        if !self.selects && !self.grouping.has(|dimension| dimension.field == Field::Topic) {
            return;
        }
        let (name, id): (Arc<str>, _) = match topic {
            Topic::Name(name) => (String::from_utf8_lossy(name).into(), None),
            Topic::Id(id) => (topic_name(self.message.topics, id), Some(id)),
        };
        let mention = if self.grouping.lists { None } else { Mention::new(self.message, topic, &name) };
        self.set(&Field::Topic, mention.map_or(Atom::text(&name), Atom::Topic));
        self.topic = self.selects.then_some(OpenTopic { depth: self.nest.depth(), name, id });
    }

    /// Sets the dimensions whose getters take their values from this field of the body.
    fn ask_getters(&mut self, field: &protocol::Field, member: Member<'p>, value: Value<'_>) {
        let Some(plan) = self.message.layout.body else { return };
        for (_, dimension) in self.dimensions() {
            if dimension.origin == Origin::Body
                && let Getter::Body(role_of) | Getter::Introduction(role_of) = dimension.field.getter()
                && let Some(role) = role_of(&Candidate::new(plan, field, member))
                && let Some(reading) = role.read(value)
            {
                self.set_reading(&dimension.field, reading);
            }
        }
    }

    pub(super) fn set_reading(&mut self, field: &Field, reading: Reading<'_>) {
        match reading {
            Reading::Text(text) => self.set(field, Atom::Text(text)),
            Reading::Number(number) | Reading::FetchOffset(number) => self.set(field, Atom::Int(number)),
            Reading::Duration(nanoseconds) => self.set(field, Atom::Duration(nanoseconds)),
            Reading::SoftwareName(name) => self.software = name.to_vec(),
            Reading::SoftwareVersion(version) => {
                let text = [&self.software, &b" "[..], version].concat();
                self.set(field, Atom::Text(text.trim_ascii()));
            }
            // These values are set by `path`, `list_foreign`, `topic` and `count_batch`.
            Reading::Any | Reading::Plain | Reading::Topic(_) | Reading::Batches(..) => {}
        }
    }

    /// Sets the dimensions whose paths end here.
    pub(super) fn path(&mut self, key: Option<&'p str>, member: Member<'p>, value: Value<'_>) {
        for (number, dimension) in
            self.dimensions().filter(|(_, dimension)| matches!(dimension.origin, Origin::Body | Origin::Inside))
        {
            if !matches!(&dimension.field, Field::Path(path) if self.cursor.is_at(path, key)) {
                continue;
            }
            let text;
            let atom = match value {
                Value::Bool(flag) => Atom::Flag(flag),
                Value::Int(value) => {
                    let names = member.enumeration().and_then(|id| self.options.catalog.enumerations().get(id));
                    let code = names.and_then(|names| names.code(value));
                    code.map_or_else(|| self.number(dimension.ty, value), |code| Atom::text(&code.name))
                }
                Value::Uint(value) => {
                    text = value.to_string();
                    Atom::digits(text.as_bytes())
                }
                Value::Float(value) => Atom::Float(value),
                Value::Uuid(id) => {
                    text = uuid_text(id);
                    Atom::text(&text)
                }
                Value::Withheld(length) => {
                    text = Withheld(length as usize).to_string();
                    Atom::text(&text)
                }
                Value::String(Some(text)) | Value::Bytes(Some(text)) => Atom::Text(text),
                // Undecoded records may contain secrets.
                Value::String(None) | Value::Bytes(None) | Value::Records(_) | Value::NullStruct => Atom::Null,
            };
            self.nest.set(number, atom);
        }
    }
}
