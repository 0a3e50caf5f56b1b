//! The ways in which fields get their values, and what the values describe.

use std::borrow::Cow;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::conversation::Message;

use super::row::{RowGetter, RowKind};
use super::whole::WholeGetter;
use super::{FieldType, JsonPath, WiresharkField};
use crate::cell::CellRef;
use crate::filter::record::RecordHead;
use crate::filter::role::{Candidate, Role};

/// How the values of a field are read. Match on it without a wildcard, so that no reader can miss a new variant.
#[derive(Debug, Clone, Copy)]
pub enum Getter<'f> {
    /// The value is known without decoding the body.
    Envelope(EnvelopeGetter),
    /// The value is known once the outcome of a request is.
    Exchange(ExchangeGetter),
    /// All of the message has to be decoded and written.
    Whole(WholeGetter),
    /// The value of a batch, a record or a leaf. Only whoever reads these rows can get it.
    Row(RowGetter),
    /// The values are in those fields of the body to which the function gives a role.
    Body(fn(&Candidate<'_>) -> Option<Role>),
    /// Like [`Getter::Body`], in a request with which a client introduces itself. All later messages of the connection
    /// have the value too.
    Introduction(fn(&Candidate<'_>) -> Option<Role>),
    /// All error codes in the body other than 0.
    ErrorCodes,
    /// Whether the decoder finds invalid bytes.
    Faults,
    /// The user name in a SASL token.
    SaslUser,
    /// Each record has its own value, so batches have to be decompressed.
    Record(RecordGetter),
    /// All values that this path leads to.
    Path(&'f JsonPath),
    /// Wireshark's fields have their own table.
    Wireshark(&'static WiresharkField),
    /// The text of the message's line in `list`.
    Line,
    /// The errors, the summary and the notes at the end of that line.
    Summary,
}

pub type ExchangeGetter = fn(ExchangeFacts) -> CellRef<'static>;

/// Stands for a missing name.
pub const UNKNOWN: &str = "unknown";

/// Reads a value that is known without decoding the body.
#[derive(Debug, Clone, Copy)]
pub enum EnvelopeGetter {
    Flag(fn(&Message<'_, '_>) -> bool),
    /// A plain number, a size in bytes or a duration in nanoseconds, as the type of the field says.
    Number(fn(&Message<'_, '_>) -> Option<i64>),
    /// Nanoseconds, where the name of the field alone asks for more than 0: `waited` means that there was a wait.
    TimeSpent(fn(&Message<'_, '_>) -> Option<i64>),
    /// A number that usually has a name. Where there is none, lists and groupings show [`UNKNOWN`].
    Named {
        number: fn(&Message<'_, '_>) -> Option<i64>,
        name: for<'c> fn(&Message<'_, '_>, &'c Catalog) -> Option<&'c str>,
    },
    Text(fn(&Message<'_, '_>) -> Option<Arc<[u8]>>),
    Time(fn(&Message<'_, '_>) -> Option<Time>),
    /// The bytes that the capture lacks. As a flag, it is also set if bytes just before the message are missing.
    MissingBytes,
    /// One end of the connection.
    Address(fn(&Ends) -> SocketAddr),
    /// Both ends of the connection. Groupings count a message once, for its client.
    BothAddresses,
    /// The number of the connection, which packets without a message have too.
    ConnectionNumber,
    /// The numbers of the packets that carried the message. Groupings count a message once, for its last packet.
    Packets,
    /// The client id, which is withheld if it may contain a secret.
    ClientId,
}

/// A value of the envelope, in the type and unit that the name of its field calls for.
#[derive(Debug, Clone)]
pub enum EnvelopeValue<'v> {
    Flag(bool),
    Number(i64),
    /// In nanoseconds.
    Duration(i64),
    Time(Time),
    Text(Cow<'v, str>),
    /// A number that has no name.
    Unnamed,
    Host(IpAddr),
    Address(SocketAddr),
}

impl EnvelopeGetter {
    /// The value of a message. Of several, it is the one that the message is counted for.
    #[expect(clippy::inline_always, reason = "it lets the compiler merge this match with that of the caller")]
    #[inline(always)]
    pub fn value<'v>(
        self,
        ty: FieldType,
        message: &Message<'v, '_>,
        decoding: &DecodeOptions<'v>,
    ) -> Option<EnvelopeValue<'v>> {
        Some(match (self, ty) {
            (Self::Flag(get), _) => EnvelopeValue::Flag(get(message)),
            (Self::Number(get) | Self::TimeSpent(get), FieldType::Duration | FieldType::DurationInMilliseconds) => {
                EnvelopeValue::Duration(get(message)?)
            }
            (Self::Number(get) | Self::TimeSpent(get), _) | (Self::Named { number: get, .. }, FieldType::ApiKey) => {
                EnvelopeValue::Number(get(message)?)
            }
            (Self::Named { name, .. }, _) => {
                name(message, decoding.catalog).map_or(EnvelopeValue::Unnamed, |name| EnvelopeValue::Text(name.into()))
            }
            (Self::Text(get), _) => EnvelopeValue::Text(String::from_utf8_lossy(&get(message)?).into_owned().into()),
            (Self::Time(get), FieldType::EpochNanoseconds) => EnvelopeValue::Number(get(message)?.nanoseconds()),
            (Self::Time(get), _) => EnvelopeValue::Time(get(message)?),
            (Self::MissingBytes, FieldType::Flag) => EnvelopeValue::Flag(is_at_gap(message)),
            (Self::MissingBytes, _) => EnvelopeValue::Number(i64::try_from(message.missing).ok()?),
            (Self::Address(get), FieldType::Host) => EnvelopeValue::Host(get(&Ends::of(message)).ip()),
            (Self::Address(get), FieldType::Port) => EnvelopeValue::Number(get(&Ends::of(message)).port().into()),
            (Self::Address(get), _) => EnvelopeValue::Address(get(&Ends::of(message))),
            (Self::BothAddresses, _) => EnvelopeValue::Address(message.client),
            (Self::ConnectionNumber, _) => EnvelopeValue::Number(i64::try_from(message.connection.0).ok()?),
            (Self::Packets, _) => EnvelopeValue::Number(message.packets.last()?.cast_signed()),
            (Self::ClientId, _) => EnvelopeValue::Text(message.client_id()?.text(decoding.show_secrets)),
        })
    }
}

/// Whether bytes of a message, or just before it, are missing.
pub(in crate::filter) fn is_at_gap(message: &Message<'_, '_>) -> bool {
    message.missing > 0 || message.follows_gap()
}

/// Reads a value of a record.
#[derive(Debug, Clone, Copy)]
pub enum RecordGetter {
    /// A number that is known at the start of the record.
    Number(fn(RecordHead) -> Option<i64>),
    /// The bytes of the key, the value and the headers, which are known at the end of the record.
    Size,
    /// The value of the header that the field names.
    Header,
}

/// What one value of a field describes. This decides which conditions the same element of a message has to meet, and
/// whether a grouping counts messages, batches or records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// The client of a connection.
    Client,
    Connection,
    /// A whole message or exchange.
    Message,
    /// A group, a member or a transaction. A message can name several, but they aren't tied to its topics.
    Entity,
    Topic,
    Partition,
    /// A record batch, whose header has the value.
    Batch(BatchValue),
    Record,
    /// Whichever struct has the value: an error code can be that of a message, a topic or a partition.
    AnyElement,
    /// One row of this kind. It has a single value, so no condition on it is bound to another.
    Row(RowKind),
}

/// A value in the header of a record batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BatchValue {
    Codec,
    ProducerId,
}

/// The two ends of a connection.
#[derive(Debug, Clone, Copy)]
pub struct Ends {
    pub client: SocketAddr,
    pub broker: SocketAddr,
}

/// What is known about an exchange, but about neither of its messages alone.
#[derive(Debug, Clone, Copy)]
pub struct ExchangeFacts {
    pub is_unanswered: bool,
    /// The request that has sent one of its batches before.
    pub resends: Option<u64>,
    pub outcome: &'static str,
}

impl Extent {
    /// Whether the topics, partitions, batches, records or headers of one message can have different values.
    pub(crate) fn is_within_message(self) -> bool {
        match self {
            Self::Client | Self::Connection | Self::Message | Self::Entity | Self::Row(_) => false,
            Self::Topic | Self::Partition | Self::Batch(_) | Self::Record | Self::AnyElement => true,
        }
    }

    /// Whether the value names something that an exchange is about, whichever of its messages has it.
    pub(crate) fn is_subject(self) -> bool {
        matches!(self, Self::Entity | Self::Topic | Self::Partition | Self::Batch(BatchValue::ProducerId))
    }

    /// Whether the value names a topic or partition.
    #[inline]
    pub fn is_place(self) -> bool {
        matches!(self, Self::Topic | Self::Partition)
    }
}

impl Ends {
    #[inline]
    pub fn of(message: &Message<'_, '_>) -> Self {
        Self { client: message.client, broker: message.broker }
    }
}
