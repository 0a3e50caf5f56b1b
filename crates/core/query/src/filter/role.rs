//! Turns the values in the body of a message into the values of our fields.
//!
//! The getter of a field gives a [`Role`] to the fields of schemas that hold its values. Filters, groupings and columns
//! then read each value through its role, so they agree on units and on which values mean "absent".

use std::borrow::Cow;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{Member, TopicId, Value, sasl_name};
use kafkascope_protocol::protocol::{Field, Meaning, Plan, Type};

/// A field of a schema that may hold values of one of our fields.
#[derive(Debug, Clone, Copy)]
pub struct Candidate<'c> {
    pub(super) plan: &'c Plan,
    pub(super) field: &'c Field,
    /// The type of the field or, for the values in an array, that of its elements.
    pub(super) ty: Type,
    /// The JSON path of the field. It is empty while a message is decoded, when the reader compares paths itself.
    pub(super) keys: &'c [Box<str>],
}

/// How a value in a message is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Any value, named by its path.
    Any,
    /// A number or bytes as they are, for Wireshark's fields. Even null is present.
    Plain,
    /// Text, which is absent if it is empty.
    Text,
    /// The name or id of a topic.
    Topic,
    /// A topic or partition, read only to know where other values are.
    Place,
    /// A part of the resource of a setting or an ACL. Only a [`ResourceReader`](kafkascope_protocol::select::ResourceReader)
    /// can tell what it names.
    Resource,
    /// A number, which is absent if it is negative.
    Number,
    /// A number that can be negative, as in `acks=-1`.
    Signed,
    /// The offset from which a client wants to read. No record in the message has to have it.
    FetchOffset,
    /// An error code, which is absent if it is 0.
    Error,
    /// Milliseconds, which are absent unless they are positive.
    Milliseconds,
    SoftwareName,
    SoftwareVersion,
    /// Record batches, of which only the headers are needed.
    Batches(BatchRole),
}

/// What is read from the headers of record batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BatchRole {
    ProducerIds,
    /// Producer ids including -1, as Wireshark shows them.
    AllProducerIds,
    Codecs,
    RecordCount,
    Offsets,
}

/// A value that is present, as its [`Role`] has read it.
#[derive(Debug, Clone, Copy)]
pub enum Reading<'v> {
    /// The value has [`Role::Any`], and is used as it was decoded.
    Any,
    /// The value has [`Role::Plain`], and is used as it was decoded.
    Plain,
    Text(&'v [u8]),
    Topic(Topic<'v>),
    Number(i64),
    /// A length of time in nanoseconds.
    Duration(i64),
    FetchOffset(i64),
    /// The name of the client library. Its version is the next field.
    SoftwareName(&'v [u8]),
    SoftwareVersion(&'v [u8]),
    Batches(BatchRole, &'v [u8]),
}

impl<'c> Candidate<'c> {
    /// The field of a value that was just decoded. For an element of an array, `field` is the array.
    #[inline]
    pub fn new(plan: &'c Plan, field: &'c Field, member: Member<'_>) -> Self {
        Self { plan, field, ty: member.ty(), keys: &[] }
    }

    /// The name of the field in JSON output.
    pub(super) fn key(&self) -> &str {
        self.field.key()
    }

    /// Whether the value has a meaning. An array itself has none, because its value is its length.
    pub(super) fn means(&self, meaning: Meaning) -> bool {
        self.field.meaning == Some(meaning) && !matches!(self.ty, Type::Array(_) | Type::CompactArray(_))
    }

    /// The role for reading the headers of batches, if the field holds batches.
    pub(super) fn in_batches(&self, role: BatchRole) -> Option<Role> {
        matches!(self.ty, Type::Records | Type::CompactRecords).then_some(Role::Batches(role))
    }
}

impl Role {
    /// Reads a value. `None` if the value means that the field is absent, or has another type than the role expects.
    #[inline]
    pub fn read(self, value: Value<'_>) -> Option<Reading<'_>> {
        let number = if let Value::Int(number) = value { Some(number) } else { None };
        let text = if let Value::String(text) = value { text } else { None };
        match self {
            Self::Any => Some(Reading::Any),
            Self::Plain => Some(Reading::Plain),
            Self::Text => text.filter(|text| !text.is_empty()).map(Reading::Text),
            Self::Topic => topic_in(value).map(Reading::Topic),
            Self::Place | Self::Resource => None,
            Self::Number => number.filter(|number| *number >= 0).map(Reading::Number),
            Self::Signed => number.map(Reading::Number),
            Self::FetchOffset => number.filter(|offset| *offset >= 0).map(Reading::FetchOffset),
            Self::Error => number.filter(|code| *code != 0).map(Reading::Number),
            Self::Milliseconds => {
                let nanoseconds = number?.saturating_mul(Time::MILLISECOND);
                (nanoseconds > 0).then_some(Reading::Duration(nanoseconds))
            }
            Self::SoftwareName => text.map(Reading::SoftwareName),
            Self::SoftwareVersion => text.map(Reading::SoftwareVersion),
            Self::Batches(role) => {
                let Value::Records(Some(batches)) = value else { return None };
                Some(Reading::Batches(role, batches))
            }
        }
    }
}

/// The user that a field of a SASL token names, without the escapes of SCRAM.
#[inline]
pub fn sasl_user<'v>(member: Member<'_>, value: Value<'v>) -> Option<Cow<'v, [u8]>> {
    let Value::String(Some(name)) = value else { return None };
    if name.is_empty() || member.field()?.key() != "username" {
        return None;
    }
    Some(if member.ty() == Type::SaslName { sasl_name(name).into() } else { name.into() })
}

/// A topic, as a message identifies it.
#[derive(Debug, Clone, Copy)]
pub enum Topic<'t> {
    /// In fetch sessions and rows, this can be the text of an id whose name isn't known.
    Name(&'t [u8]),
    Id(TopicId),
}

/// The topic that a value identifies. Messages that can have both a name and an id leave one of them empty.
#[inline]
pub fn topic_in(value: Value<'_>) -> Option<Topic<'_>> {
    match value {
        Value::String(Some(name @ [_, ..])) => Some(Topic::Name(name)),
        Value::Uuid(id) if id != TopicId::default() => Some(Topic::Id(id)),
        _ => None,
    }
}
