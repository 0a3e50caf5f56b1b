//! The values in the envelope and in the fields of a message.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{Member, Value, Withheld, sasl_name, uuid_text};
use kafkascope_protocol::protocol::{self, ApiKey, Meaning, Side, Type};
use kafkascope_query::filter::{Field, FieldType, Role, Topic, role, topic_in};
use kafkascope_query::records::topic_name;
use kafkascope_traffic::conversation::MessageKind;

use super::Reader;
use crate::dimension::{Dimension, Origin};
use crate::key::Atom;

impl<'p> Reader<'_, 'p> {
    /// Sets those of the dimensions that are in the envelope.
    pub(super) fn envelope<'d>(&mut self, dimensions: impl Iterator<Item = (usize, &'d Dimension)>) {
        let (message, time) = (self.message, self.message.time.nanoseconds());
        for (number, Dimension { field, ty, origin, .. }) in dimensions {
            let atom = match (origin, field) {
                (Origin::Interval(length), _) => {
                    Atom::Time(time.saturating_sub(time.rem_euclid(*length)).div_euclid(1000))
                }
                (Origin::Host, _) => Atom::Address(message.client.ip(), None),
                (_, Field::Time) => Atom::Time(time.div_euclid(1000)),
                (_, Field::Client | Field::Address) => Atom::Address(message.client.ip(), Some(message.client.port())),
                (_, Field::Broker) => Atom::Address(message.broker.ip(), Some(message.broker.port())),
                (_, Field::Packet) if let Some(last) = message.packets.last() => Atom::Int(last.cast_signed()),
                (_, Field::Side) => Atom::text(message.side().as_str()),
                (_, Field::Api) if message.kind == MessageKind::SaslToken => Atom::text("SaslToken"),
                (_, Field::Api) => Atom::text(
                    message.key().and_then(|key| self.options.catalog.api(key)).map_or("unknown", |api| &api.name),
                ),
                (_, Field::Cluster) if let Some(id) = message.cluster_id() => {
                    self.nest.set(number, Atom::text(&String::from_utf8_lossy(&id)));
                    continue;
                }
                (_, Field::ClientId) if let Some(id) = message.client_id() => {
                    self.nest.set(number, Atom::text(&id.text(self.options.show_secrets)));
                    continue;
                }
                _ if let Some(flag) = field.flag_in(message) => Atom::Flag(flag),
                _ if let Some(value) = field.number_in(message) => self.number(*ty, value),
                _ => continue,
            };
            self.nest.set(number, atom);
        }
    }

    pub(super) fn number(&self, ty: FieldType, value: i64) -> Atom<'p> {
        match ty {
            FieldType::Size => Atom::Size(value),
            FieldType::Duration => Atom::Duration(value),
            FieldType::Timestamp => Atom::timestamp(value),
            FieldType::Code(enumeration) => {
                let code = self.options.catalog.enumerations().by_name(enumeration).and_then(|codes| codes.code(value));
                code.map_or(Atom::Int(value), |code| Atom::text(&code.name))
            }
            _ => Atom::Int(value),
        }
    }

    /// The value of a field or array element.
    pub(super) fn field(&mut self, member: Member<'p>, value: Value<'_>) {
        let Some(field) = member.field().or(self.array).filter(|field| !field.hidden) else { return };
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
                self.partition = Some((self.nest.depth(), number));
                self.select_place();
            }
            (_, Value::String(Some(name @ [_, ..]))) if field.key() == "username" => {
                let name = if member.ty() == Type::SaslName { sasl_name(name) } else { name.into() };
                self.set(&Field::User, Atom::Text(&name));
            }
            // Filters take its keys for both groups and transactions. Responses have no type, and inherit them.
            _ if self.message.key() == Some(ApiKey::FIND_COORDINATOR) && field.key() != "throttleTimeMs" => match value
            {
                Value::Int(ty) if field.key() == "keyType" => self.lookup.0 = ty,
                Value::String(Some(key)) if field.key() == "coordinatorKeys" => self.coordinator_key(key),
                Value::String(Some(key)) if self.message.side() == Side::Request => self.lookup.1 = key.to_vec(),
                _ => {}
            },
            _ if self.payloads == 0 => self.named(field, member, value),
            _ => {}
        }
    }

    pub(super) fn coordinator_key(&mut self, key: &[u8]) {
        match (self.lookup.0, key) {
            (0, [_, ..]) => self.set(&Field::Group, Atom::Text(key)),
            (1, [_, ..]) => self.set(&Field::Transaction, Atom::Text(key)),
            _ => {}
        }
    }

    pub(super) fn error(&mut self, code: i64, is_routine: bool) {
        self.nest.change(|node| node.load.has_error |= !is_routine);
        self.set(&Field::Error, self.number(FieldType::Code("ErrorCode"), code));
    }

    fn topic(&mut self, topic: Topic<'_>) {
        // Looking up an id may take a pass over the capture.
        if !self.selects && !self.grouping.has(|it| it.field == Field::Topic) {
            return;
        }
        let (name, id) = match topic {
            Topic::Name(name) => (String::from_utf8_lossy(name).into(), None),
            Topic::Id(id) => (topic_name(self.message.topics, id), Some(id)),
        };
        self.set(&Field::Topic, Atom::text(&name));
        self.topic = self.selects.then_some((self.nest.depth(), name, id));
    }

    /// Values such as -1 mean that the field is absent, as in filters.
    fn named(&mut self, field: &protocol::Field, member: Member<'p>, value: Value<'_>) {
        let Some(plan) = self.message.layout.body else { return };
        for (_, Dimension { field: wanted, .. }) in self.dimensions().filter(|(_, it)| it.origin == Origin::Body) {
            match (role(wanted, plan, field, member.ty(), &[]), value) {
                (Some(Role::Text), Value::String(Some(text @ [_, ..]))) => self.set(wanted, Atom::Text(text)),
                (Some(Role::Number), Value::Int(number @ 0..)) | (Some(Role::Acks), Value::Int(number)) => {
                    self.set(wanted, Atom::Int(number));
                }
                (Some(Role::Milliseconds), Value::Int(time @ 1..)) => {
                    self.set(wanted, Atom::Duration(time.saturating_mul(Time::MILLISECOND)));
                }
                (Some(Role::SoftwareName), Value::String(Some(name))) => self.software = name.to_vec(),
                (Some(Role::SoftwareVersion), Value::String(Some(version))) => {
                    self.set(wanted, Atom::Text([&self.software, &b" "[..], version].concat().trim_ascii()));
                }
                _ => {}
            }
        }
    }

    /// Sets the dimensions whose paths end here.
    pub(super) fn path(&mut self, key: Option<&'p str>, member: Member<'p>, value: Value<'_>) {
        for (number, dimension) in
            self.dimensions().filter(|(_, it)| matches!(it.origin, Origin::Body | Origin::Inside))
        {
            if !matches!(&dimension.field, Field::Path(path) if path.is_end_of(self.keys.iter().copied().chain(key))) {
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
