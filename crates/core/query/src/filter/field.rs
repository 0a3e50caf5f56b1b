//! The fields that filters, groupings and columns can name.
//!
//! Each field has one entry in [`definitions`], with its [`Getter`] and its [`Extent`]. The readers of messages match on
//! these, not on the field. So a new field with a known kind of getter works everywhere, and a new kind of getter
//! doesn't compile until each reader handles it.

mod definitions;
mod getter;
mod in_message;
mod macros;
pub(super) mod paths;
mod row;
mod whole;
pub(super) mod wireshark;

use kafkascope_protocol::protocol::{self, Catalog, Meaning, Side};

pub use self::definitions::{FIELDS, Field};
pub(super) use self::getter::is_at_gap;
pub use self::getter::{
    BatchValue, Ends, EnvelopeGetter, EnvelopeValue, ExchangeFacts, ExchangeGetter, Extent, Getter, RecordGetter,
    UNKNOWN,
};
pub(super) use self::in_message::SASL_TOKEN;
pub use self::paths::JsonPath;
pub use self::row::{EmptyRow, ReadCell, RowData, RowGetter, RowKind, Varies};
pub use self::whole::{WholeGetter, WholeValue};
use super::role::{Candidate, Role};
use crate::acquired::DELIVERY_COUNT;

/// Type of a field's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FieldType {
    /// True if present.
    Flag,
    Number,
    /// A number whose name alone asks for more than 0.
    Count,
    /// Bytes, with units such as `kB` and `MiB`.
    Size,
    /// Nanoseconds, with units such as `ms`.
    Duration,
    /// A duration whose numbers are milliseconds.
    DurationInMilliseconds,
    /// A point in time or a time of day.
    Time,
    /// A point in time as nanoseconds since 1970.
    EpochNanoseconds,
    Text,
    /// The name or id of a topic.
    Topic,
    /// `request` or `response`.
    Side,
    /// A name or key.
    Api,
    /// An API that is printed as its key.
    ApiKey,
    /// A code of an enumeration, by name or number.
    Code(&'static str),
    /// An IP address, network or port.
    Address,
    /// Only the IP address of an end of a connection.
    Host,
    /// Only the port of an end of a connection.
    Port,
    /// An integer in a message, which may be a code with a name.
    Integer,
    /// An integer in a message that is a time in milliseconds.
    Milliseconds,
    /// An integer in a message that counts milliseconds since 1970.
    Timestamp,
    /// Depends on the message.
    Any,
    /// In the key or value of a record: depends on its schema.
    Datum,
    /// Written in base64.
    Bytes,
    /// All headers of a record.
    Headers,
}

/// Where the value of a field comes from, which determines when it is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source {
    /// The message without its body.
    Envelope,
    /// One of the client's first requests. Applies to all later messages of the connection.
    Connection,
    /// Both the request and its response.
    Exchange,
    /// The body.
    Body,
    /// A batch, a record or a leaf, while it is read.
    Row,
}

/// What the parser, the help and completion know about a field with a name.
#[derive(Debug, Clone)]
pub struct FieldInfo {
    pub name: &'static str,
    /// Other names.
    pub also: &'static [&'static str],
    /// Other names that are plain words, so that they are no condition by themselves.
    pub headings: &'static [&'static str],
    pub forms: &'static [Form],
    pub field: Field,
    /// The kind of row that has one value of it, or all of its values.
    pub rows: RowKind,
    pub ty: FieldType,
    pub about: &'static str,
    /// Set if only requests or only responses can have a value.
    pub only_in: Option<Side>,
}

/// Names that give the value of a field another type or unit.
#[derive(Debug)]
pub struct Form {
    pub ty: FieldType,
    pub names: &'static [&'static str],
}

impl FieldInfo {
    /// Whether each message by itself can have a value, so that it works in all commands.
    pub fn is_of_messages(&self) -> bool {
        self.rows == RowKind::Messages && self.field.source() != Source::Exchange
    }

    /// All names but the main one.
    pub fn other_names(&self) -> impl Iterator<Item = &'static str> + use<> {
        let of_forms = self.forms.iter().flat_map(|form| form.names);
        of_forms.chain(self.also).chain(self.headings).copied()
    }

    /// The field as one of its names has it: the name of a form replaces the main name and the type.
    pub fn named(&self, name: &str) -> Option<Self> {
        let has_name = |names: &[&str]| names.iter().any(|own| own.eq_ignore_ascii_case(name));
        if has_name(&[self.name]) || has_name(self.also) || has_name(self.headings) {
            return Some(self.clone());
        }
        let form = self.forms.iter().find(|form| has_name(form.names))?;
        Some(Self { name: form.names.first()?, ty: form.ty, ..self.clone() })
    }
}

/// A field of Wireshark.
#[derive(Debug, PartialEq, Eq)]
pub struct WiresharkField {
    pub name: &'static str,
    pub(super) ty: FieldType,
    pub(super) kind: wireshark::Kind,
    /// Ours that stands in for it where Wireshark has nothing to compare with: in groupings and rows of records.
    pub(super) own: Option<Field>,
}

impl WiresharkField {
    pub(super) fn is_stream(&self) -> bool {
        self.kind == wireshark::Kind::Stream
    }
}

/// Like [`find_in`], for messages.
pub fn find(name: &str) -> Option<FieldInfo> {
    find_in(RowKind::Messages, name)
}

/// Finds what a name means for a kind of rows, ignoring case. For a field of Wireshark, it is the closest of ours.
pub fn find_in(rows: RowKind, name: &str) -> Option<FieldInfo> {
    if let Some(field) = wireshark::find(name) {
        return FIELDS.iter().find(|info| Some(&info.field) == field.own.as_ref()).cloned();
    }
    // A batch has no key, but that of its records is likelier meant than that of the API.
    if rows == RowKind::Batches && name.eq_ignore_ascii_case("key") {
        return declared_for(RowKind::Records, name);
    }
    // As a path, it would have the counts of all ranges in the record's partition.
    if rows.has_records() && is_delivery_count(name) {
        return declared_for(RowKind::Records, DELIVERY_COUNT);
    }
    rows.visible().iter().find_map(|kind| declared_for(*kind, name))
}

fn is_delivery_count(name: &str) -> bool {
    let last = name.rsplit_once("acquiredRecords.").map_or(name, |(_, last)| last);
    last.replace('_', "").eq_ignore_ascii_case(DELIVERY_COUNT)
}

/// Finds a field that only records or batches have.
pub fn find_in_records(name: &str) -> Option<FieldInfo> {
    declared_for(RowKind::Records, name).or_else(|| declared_for(RowKind::Batches, name))
}

fn declared_for(rows: RowKind, name: &str) -> Option<FieldInfo> {
    FIELDS.iter().filter(|info| info.rows == rows).find_map(|info| info.named(name))
}

/// Like [`find_in`], for a word without an operator, where plain words are text.
pub(super) fn find_alone(rows: RowKind, word: &str) -> Option<FieldInfo> {
    let is_heading = |info: &FieldInfo| info.headings.iter().any(|heading| heading.eq_ignore_ascii_case(word));
    find_in(rows, word).filter(|info| !is_heading(info) && info.field != Field::Summary)
}

/// Returns the name of the filter field for a message field that names a topic, group, transaction or producer.
pub fn entity_field(field: &protocol::Field) -> Option<&'static str> {
    match field.meaning? {
        Meaning::Topic | Meaning::TopicId => Some("topic"),
        Meaning::Group => Some("group"),
        Meaning::Transaction => Some("transaction"),
        Meaning::Producer => Some("producer_id"),
        _ => None,
    }
}

/// Whether `records.headers.NAME` is about the header with this name, not about the keys or values of all headers.
pub fn is_header_name(name: &str) -> bool {
    !["", "key", "value"].iter().any(|own| name.eq_ignore_ascii_case(own))
}

impl Field {
    /// When the value of the field is known, and which messages it applies to.
    pub fn source(&self) -> Source {
        match self.getter() {
            Getter::Envelope(_) => Source::Envelope,
            Getter::Exchange(_) => Source::Exchange,
            Getter::Row(_) => Source::Row,
            Getter::Introduction(_) | Getter::SaslUser => Source::Connection,
            Getter::Body(_)
            | Getter::Whole(_)
            | Getter::ErrorCodes
            | Getter::Faults
            | Getter::Record(_)
            | Getter::Path(_)
            | Getter::Line
            | Getter::Summary => Source::Body,
            Getter::Wireshark(field) => field.source(),
        }
    }

    /// Whether no request can have a value outside of its records and payloads. Wireshark's fields aren't asked, because they keep its rules.
    pub(super) fn is_only_in_responses(&self, catalog: &Catalog) -> bool {
        match self {
            Self::Path(path) => !paths::is_in_requests(path, catalog),
            _ => self.is_only_in(Side::Response),
        }
    }

    /// Whether its declaration says that only the messages in one direction have it.
    pub(super) fn is_only_in(&self, side: Side) -> bool {
        FIELDS.iter().any(|info| info.field == *self && info.only_in == Some(side))
    }

    /// The path that stands for it in filters and groupings, which also see a key or value that is no text.
    pub(super) fn path_in_message(&self) -> Option<&'static str> {
        match self {
            Self::Key => Some("records.key"),
            Self::Value => Some("records.value"),
            Self::Headers => Some("records.headers"),
            _ => None,
        }
    }

    /// Whether its values are those of fields in the body. The others describe their message as a whole.
    pub(super) fn is_in_body(&self) -> bool {
        matches!(self.getter(), Getter::Body(_) | Getter::Path(_) | Getter::Record(_))
    }

    /// Whether the field can be in records or payloads.
    pub fn is_in_contents(&self, catalog: &Catalog) -> bool {
        match self.getter() {
            Getter::Record(_) => true,
            Getter::Path(path) => paths::is_in_contents(path, catalog),
            Getter::Wireshark(field) => field.is_in_records(),
            Getter::Envelope(_)
            | Getter::Exchange(_)
            | Getter::Whole(_)
            | Getter::Row(_)
            | Getter::Body(_)
            | Getter::Introduction(_)
            | Getter::ErrorCodes
            | Getter::Faults
            | Getter::SaslUser
            | Getter::Line
            | Getter::Summary => false,
        }
    }

    /// How to read a field of a schema as a value of this field. `None` if the candidate holds no such values.
    pub fn role_of(&self, candidate: &Candidate<'_>) -> Option<Role> {
        match self.getter() {
            Getter::Body(role_of) | Getter::Introduction(role_of) => role_of(candidate),
            Getter::Path(path) => path.leads_to(candidate.keys.iter().map(|key| &**key)).then_some(Role::Any),
            Getter::Wireshark(field) => field.role_of(candidate),
            Getter::Envelope(_)
            | Getter::Exchange(_)
            | Getter::Whole(_)
            | Getter::Row(_)
            | Getter::ErrorCodes
            | Getter::Faults
            | Getter::SaslUser
            | Getter::Record(_)
            | Getter::Line
            | Getter::Summary => None,
        }
    }

    /// The field itself or, for a field of Wireshark, the one of ours that stands in for it.
    pub fn own(&self) -> &Self {
        if let Self::Wireshark(WiresharkField { own: Some(own), .. }) = self { own } else { self }
    }

    /// Whether one message can have several values of the field.
    pub fn is_repeated(&self, catalog: &Catalog) -> bool {
        match self.getter() {
            Getter::Envelope(getter) => matches!(getter, EnvelopeGetter::Packets | EnvelopeGetter::BothAddresses),
            Getter::Path(path) => paths::is_repeated(path, catalog),
            _ => self.extent() == Extent::Entity || self.extent().is_within_message(),
        }
    }

    /// Whether its values may differ if the capture isn't read ahead. Names of topics also choose the decoders of records.
    pub fn depends_on_names(&self) -> bool {
        use Field::{Fault, Header, Line, Path, Summary, Topic, Wireshark};
        self.is_proven_late()
            || matches!(self, Topic | Line | Summary | Fault | Header(_) | Path(_) | Wireshark(_))
            || matches!(self.getter(), Getter::Whole(_) | Getter::Row(_))
    }

    /// Whether a value from a part of the capture may be wrong, because a later message can contradict it.
    pub fn is_proven_late(&self) -> bool {
        matches!(self, Self::Cluster | Self::BrokerId | Self::BrokerName)
    }

    /// What a capture needs for the field to have values, if most captures can lack that.
    pub fn requirement(&self) -> Option<&'static str> {
        match self {
            Self::BrokerId | Self::BrokerName => Some("a broker is only known if a Metadata response proves it"),
            Self::Pid | Self::Process | Self::Pod => {
                Some("processes are only known if ptcpdump, rustnet, PKTAP or etl2pcapng has recorded them")
            }
            Self::ClientHostName | Self::BrokerHostName => Some("see also broker_name and client_id"),
            _ => None,
        }
    }

    /// Whether the field separates a message that a proxy forwarded from the one that the proxy received.
    pub fn tells_legs_apart(&self) -> bool {
        matches!(self, Self::Forwarded | Self::Connection)
    }
}

#[cfg(test)]
mod tests;
