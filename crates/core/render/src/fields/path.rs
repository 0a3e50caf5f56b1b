//! The path of the current leaf in the JSON of its message.
//!
//! Lengths, counts and tags aren't in that JSON. Their names start with `_`, so that they differ from a field that is
//! called `size` or `key`.

use kafkascope_base::text::write_camel_case;
use kafkascope_base::units::integer;
use kafkascope_protocol::dissect::{Member, Nesting, Part, Scope};
use kafkascope_protocol::protocol::{Field, Form, Struct};

use crate::json::is_message_set;

/// Each call of an `enter` method needs one of [`Path::leave`], or of [`Path::leave_scope`] for a scope.
#[derive(Debug, Default)]
pub(super) struct Path {
    text: String,
    level: Level,
    outer: Vec<Level>,
    /// The repeated fields that have occurred in the open levels.
    repeated: Vec<Repeated>,
}

/// An object, array or leaf on the path.
#[derive(Debug, Clone, Copy, Default)]
struct Level {
    kind: Kind,
    /// The length of the path before this level.
    start: usize,
    /// Where its own entries in [`Path::repeated`] start.
    first_repeated: usize,
    /// The index of an array's first element on the wire, and that after its last one so far.
    first_index: u32,
    next_index: u32,
    unknown_tags: u32,
    undecoded_parts: u32,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Kind {
    #[default]
    Object,
    Array,
    /// A Protobuf message whose JSON is that of its only field.
    Wrapper,
    /// Protobuf's `Any`.
    Any,
    /// A message of format 0 or 1 in a compressed one.
    InnerMessage,
    UnknownTag,
}

impl Kind {
    fn of(structure: &Struct) -> Self {
        match structure.form {
            Form::Wrapper | Form::Value => Self::Wrapper,
            Form::Any => Self::Any,
            _ => Self::Object,
        }
    }
}

/// In Protobuf, other fields can come between the elements of an array, but JSON has them in one.
#[derive(Debug, Clone, Copy)]
struct Repeated {
    number: u32,
    elements: u32,
}

/// The field number of the URL in an `Any`.
const TYPE_URL: u32 = 1;

impl Path {
    pub(super) fn as_str(&self) -> &str {
        &self.text
    }

    pub(super) fn is_in_array(&self) -> bool {
        self.level.kind == Kind::Array
    }

    pub(super) fn clear(&mut self) {
        self.text.clear();
        self.level = Level::default();
        self.outer.clear();
        self.repeated.clear();
    }

    pub(super) fn enter_scope(&mut self, scope: Scope<'_>) {
        let start = self.text.len();
        match scope {
            Scope::Message | Scope::Inflated(_) => return,
            Scope::Frame => self.push_key("frame"),
            Scope::Header(..) => self.push_key("header"),
            Scope::Body(_) => self.push_key("body"),
            Scope::LegacyRecord if self.level.kind == Kind::InnerMessage => {}
            Scope::LegacyRecord => self.push_key("records[0]"),
            Scope::Array(member, ..) if is_message_set(member) => self.push_key("records"),
            Scope::Payload(Member::Field(field), _) => {
                self.push_key("_");
                self.text.push_str(field.key());
            }
            // The fields of the packed message stand beside its `@type`.
            Scope::Struct(_, packed) if self.level.kind == Kind::Any && packed.form == Form::Plain => {}
            Scope::Struct(member, _)
            | Scope::Array(member, ..)
            | Scope::Records(member, _)
            | Scope::Payload(member, _)
            | Scope::Batch(member, ..) => self.push_member(member),
        }
        match scope {
            Scope::Array(member, _, count) => self.open_array(start, member, count.unwrap_or(0)),
            Scope::Records(..) => self.open(start, Kind::Array),
            Scope::Struct(_, structure) => self.open(start, Kind::of(structure)),
            Scope::Batch(_, _, Nesting::Inner) => self.open(start, Kind::InnerMessage),
            _ => self.open(start, Kind::Object),
        }
    }

    pub(super) fn leave_scope(&mut self, scope: Scope<'_>) {
        if !matches!(scope, Scope::Message | Scope::Inflated(_)) {
            self.leave();
        }
    }

    pub(super) fn enter_member(&mut self, member: Member<'_>) {
        let start = self.text.len();
        self.push_member(member);
        self.open(start, Kind::Object);
    }

    /// Enters a key or value that has a schema, or the application's data in one.
    pub(super) fn enter_decoded(&mut self, member: Member<'_>, root: Option<&Struct>) {
        let start = self.text.len();
        if member.field().is_some_and(Field::is_record_part) {
            self.push_key("_decoded");
        }
        self.push_member(member);
        self.open(start, root.map_or_default(Kind::of));
    }

    /// Enters a Protobuf field that has only a number.
    pub(super) fn enter_number(&mut self, number: u32) {
        let start = self.text.len();
        self.push_key("");
        self.push_number(number);
        self.open(start, Kind::Object);
    }

    pub(super) fn enter_unknown_tag(&mut self) {
        let start = self.text.len();
        self.push_key("_unknownTaggedFields");
        self.push_index(self.level.unknown_tags);
        self.level.unknown_tags += 1;
        self.open(start, Kind::UnknownTag);
    }

    /// `name` is that of the part in trees.
    pub(super) fn enter_part(&mut self, part: Part<'_>, name: &str) {
        let start = self.text.len();
        match part {
            Part::Size(_) => self.push_key("size"),
            Part::Tag(_) if self.level.kind == Kind::UnknownTag => self.push_key("tag"),
            Part::UnknownTag(..) => self.push_key("value"),
            Part::Undecoded(_) => self.push_undecoded("_undecoded"),
            Part::Partial(_) => self.push_undecoded("_partial"),
            Part::Trailing(_) => self.push_undecoded("_trailing"),
            _ => {
                self.push_key("_");
                write_camel_case(&mut self.text, name);
            }
        }
        self.open(start, Kind::Object);
    }

    pub(super) fn leave(&mut self) {
        self.text.truncate(self.level.start);
        self.repeated.truncate(self.level.first_repeated);
        self.level = self.outer.pop().unwrap_or_default();
    }

    fn open(&mut self, start: usize, kind: Kind) {
        self.outer.push(self.level);
        self.level = Level { kind, start, first_repeated: self.repeated.len(), ..Level::default() };
    }

    fn open_array(&mut self, start: usize, member: Member<'_>, count: u32) {
        let number = member.field().and_then(|field| field.tag);
        let earlier = number.map_or(0, |number| self.add_repeated(number, count));
        self.open(start, Kind::Array);
        self.level.first_index = earlier;
        self.level.next_index = earlier;
    }

    /// Counts more elements of the field with this number. Returns how many it had before.
    fn add_repeated(&mut self, number: u32, elements: u32) -> u32 {
        let mut own = self.repeated.iter_mut().skip(self.level.first_repeated);
        let Some(known) = own.find(|known| known.number == number) else {
            self.repeated.push(Repeated { number, elements });
            return 0;
        };
        let earlier = known.elements;
        known.elements = earlier.saturating_add(elements);
        earlier
    }

    fn push_member(&mut self, member: Member<'_>) {
        match member {
            Member::Element(_, position) => self.push_element(self.level.first_index.saturating_add(position)),
            Member::Field(field) if field.is_bare() || self.level.kind == Kind::Wrapper => {}
            Member::Field(field) if self.level.kind == Kind::Any && field.tag == Some(TYPE_URL) => {
                self.push_key("@type");
            }
            Member::Field(field) => self.push_key(key_of(field)),
        }
    }

    /// In an array, undecoded bytes are an element. In an object, their key has a number from the second one on.
    fn push_undecoded(&mut self, key: &str) {
        if self.is_in_array() {
            self.push_element(self.level.next_index);
            return self.push_key(key);
        }
        self.push_key(key);
        self.level.undecoded_parts += 1;
        if self.level.undecoded_parts > 1 {
            self.push_number(self.level.undecoded_parts);
        }
    }

    fn push_element(&mut self, index: u32) {
        self.push_index(index);
        self.level.next_index = index.saturating_add(1);
    }

    fn push_index(&mut self, index: u32) {
        self.text.push('[');
        self.push_number(index);
        self.text.push(']');
    }

    fn push_number(&mut self, number: u32) {
        integer(&mut self.text, number);
    }

    fn push_key(&mut self, key: &str) {
        if !self.text.is_empty() {
            self.text.push('.');
        }
        self.text.push_str(key);
    }
}

/// The lengths in a record are fields of its schema, but are named like all other lengths.
fn key_of(field: &Field) -> &str {
    if !field.hidden {
        return field.key();
    }
    match field.key() {
        "length" => "_length",
        "keyLength" => "key._length",
        "valueLength" => "value._length",
        "headersCount" => "headers._length",
        other => other,
    }
}
