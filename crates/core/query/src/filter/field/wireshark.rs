//! The fields of Wireshark's display filters, with the meaning that they have there. `tests/other_tools/wireshark.py` compares each
//! of them with tshark.
//!
//! Unlike our own fields, they are only about the bytes of one message: a response inherits nothing, conditions don't
//! bind, and 0 and -1 are values like any other.
//!
//! Literals follow Wireshark too: `*` is a plain character, `010` is octal, and `"\x00"`, `r"\d"` and `6f:6c` are
//! bytes. A date with a time is an instant, while for our own fields `2026-11-29T18:49` is the whole minute.
//!
//! Results can still differ from Wireshark's. Fields are also found in messages that it can't decode, and where
//! it has a second name for them: `kafka.group_id` in OffsetFetch from v8 on, and `kafka.producer_id_start`. With NAT or a
//! PROXY header, addresses are those that `list` shows, and the `tcp.stream` of either side of NAT matches. A search in
//! `frame`, `tcp` or `kafka` sees neither packet headers nor the inside of compressed batches.

use kafkascope_protocol::protocol::{Meaning, Side};

use super::{Field, FieldType, Source, WiresharkField};
use crate::filter::role::{BatchRole, Candidate, Role};

/// Where the values of a field are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::filter) enum Kind {
    /// The values of our own field, possibly only in one direction.
    Header(Option<Side>),
    Length,
    Packet,
    Time(Clock),
    Stream,
    Ipv4(End),
    Ipv6(End),
    Port(End),
    /// The message as it is in the packets, which excludes TLS.
    WireBytes,
    Bytes,
    /// In the fields of the body with this meaning.
    Meaning(Meaning),
    /// In the fields of the body with these names.
    Named(&'static [&'static str]),
    Error,
    /// In the fields of records whose paths end like this.
    Record([&'static str; 2]),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::filter) enum End {
    Sender,
    Receiver,
    Either,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::filter) enum Clock {
    Calendar,
    Epoch,
    Relative,
}

const fn row(name: &'static str, ty: FieldType, kind: Kind, own: Option<Field>) -> WiresharkField {
    WiresharkField { name, ty, kind, own }
}

/// All that filters accept.
pub static WIRESHARK_FIELDS: &[WiresharkField] = {
    use End::{Either, Receiver, Sender};
    use FieldType::{Address, Api, Code, Flag, Milliseconds, Number, Size, Text, Time};
    use Kind::{Header, Named, Record};
    const REQUEST: Kind = Header(Some(Side::Request));
    const RESPONSE: Kind = Header(Some(Side::Response));
    const OFFSETS: Kind =
        Named(&["offset", "fetchOffset", "committedOffset", "baseOffset", "highWatermark", "oldStyleOffsets"]);
    &[
        row("frame", Text, Kind::WireBytes, None),
        row("frame.number", Number, Kind::Packet, Some(Field::Packet)),
        row("frame.time", Time, Kind::Time(Clock::Calendar), Some(Field::Time)),
        row("frame.time_epoch", Time, Kind::Time(Clock::Epoch), Some(Field::Time)),
        row("frame.time_relative", Time, Kind::Time(Clock::Relative), Some(Field::Time)),
        row("ip", Flag, Kind::Ipv4(Either), None),
        row("ip.addr", Address, Kind::Ipv4(Either), Some(Field::Address)),
        row("ip.src", Address, Kind::Ipv4(Sender), None),
        row("ip.dst", Address, Kind::Ipv4(Receiver), None),
        row("ipv6", Flag, Kind::Ipv6(Either), None),
        row("ipv6.addr", Address, Kind::Ipv6(Either), Some(Field::Address)),
        row("ipv6.src", Address, Kind::Ipv6(Sender), None),
        row("ipv6.dst", Address, Kind::Ipv6(Receiver), None),
        row("tcp", Text, Kind::WireBytes, None),
        row("tcp.payload", Text, Kind::WireBytes, None),
        row("tcp.stream", Number, Kind::Stream, None),
        row("tcp.port", Number, Kind::Port(Either), Some(Field::Address)),
        row("tcp.srcport", Number, Kind::Port(Sender), None),
        row("tcp.dstport", Number, Kind::Port(Receiver), None),
        row("kafka", Text, Kind::Bytes, None),
        row("kafka.len", Size, Kind::Length, None),
        row("kafka.api_key", Api, Header(None), Some(Field::Api)),
        row("kafka.request_key", Api, REQUEST, Some(Field::Api)),
        row("kafka.response_key", Api, RESPONSE, Some(Field::Api)),
        row("kafka.api_version", Number, REQUEST, Some(Field::Version)),
        row("kafka.request.version", Number, REQUEST, Some(Field::Version)),
        row("kafka.response.version", Number, RESPONSE, Some(Field::Version)),
        row("kafka.correlation_id", Number, Header(None), Some(Field::CorrelationId)),
        row("kafka.client_id", Text, REQUEST, Some(Field::ClientId)),
        row("kafka.client_software_name", Text, Named(&["clientSoftwareName"]), None),
        row("kafka.client_software_version", Text, Named(&["clientSoftwareVersion"]), None),
        row("kafka.topic_name", Text, Kind::Meaning(Meaning::Topic), Some(Field::Topic)),
        row("kafka.partition_id", Number, Kind::Meaning(Meaning::Partition), Some(Field::Partition)),
        row("kafka.consumer_group", Text, Kind::Meaning(Meaning::Group), Some(Field::Group)),
        row("kafka.member_id", Text, Named(&["memberId"]), Some(Field::Member)),
        row("kafka.transactional_id", Text, Kind::Meaning(Meaning::Transaction), Some(Field::Transaction)),
        row("kafka.producer_id", Number, Kind::Meaning(Meaning::Producer), Some(Field::ProducerId)),
        row("kafka.required_acks", Code("Acks"), Named(&["acks"]), Some(Field::Acks)),
        row("kafka.offset", Number, OFFSETS, Some(Field::Offset)),
        row("kafka.error", Code("ErrorCode"), Kind::Error, Some(Field::Error)),
        row("kafka.throttle_time", Milliseconds, Named(&["throttleTimeMs"]), Some(Field::Throttle)),
        row("kafka.message_key", Text, Record(["records", "key"]), None),
        row("kafka.message_value", Text, Record(["records", "value"]), None),
        row("kafka.header_key", Text, Record(["headers", "key"]), None),
        row("kafka.header_value", Text, Record(["headers", "value"]), None),
    ]
};

pub(in crate::filter) fn find(name: &str) -> Option<&'static WiresharkField> {
    WIRESHARK_FIELDS.iter().find(|field| field.name.eq_ignore_ascii_case(name))
}

impl WiresharkField {
    /// Times differ from ours only in how they are written.
    pub(in crate::filter) fn field(&'static self) -> Field {
        if self.ty == FieldType::Time { Field::Time } else { Field::Wireshark(self) }
    }

    pub(in crate::filter) fn source(&self) -> Source {
        match self.kind {
            Kind::Header(_)
            | Kind::Length
            | Kind::Packet
            | Kind::Time(_)
            | Kind::Stream
            | Kind::Ipv4(_)
            | Kind::Ipv6(_)
            | Kind::Port(_) => Source::Envelope,
            Kind::WireBytes | Kind::Bytes | Kind::Meaning(_) | Kind::Named(_) | Kind::Error | Kind::Record(_) => {
                Source::Body
            }
        }
    }

    pub(in crate::filter) fn is_whole_message(&self) -> bool {
        matches!(self.kind, Kind::WireBytes | Kind::Bytes)
    }

    pub fn is_in_records(&self) -> bool {
        matches!(self.kind, Kind::Record(_)) || self.own == Some(Field::Offset)
    }

    /// Whether it is the field `key` of a batch or record, below the fields `outer`.
    pub fn is_in_batch_at(&self, outer: &[&str], key: &str) -> bool {
        // Wireshark doesn't decode keys and values, such as the offsets in those of `__consumer_offsets`.
        if outer.windows(2).any(|keys| matches!(keys, ["records" | "headers", "key" | "value"])) {
            return false;
        }
        match self.kind {
            Kind::Record([parent, own]) => own == key && outer.last() == Some(&parent),
            Kind::Named(names) => names.contains(&key),
            _ => false,
        }
    }

    /// Whether it has the producer of each batch, including -1.
    pub fn is_producer(&self) -> bool {
        self.kind == Kind::Meaning(Meaning::Producer)
    }

    /// See [`Field::role_of`].
    pub(in crate::filter) fn role_of(&self, candidate: &Candidate<'_>) -> Option<Role> {
        if self.is_producer()
            && let Some(role) = candidate.in_batches(BatchRole::AllProducerIds)
        {
            return Some(role);
        }
        let Candidate { plan, field, keys, .. } = *candidate;
        let is_wanted = match self.kind {
            // Wireshark has other names for these, and for the keys of later versions of FindCoordinator.
            _ if keys.first().is_some_and(|key| &**key == "forgottenTopicsData") => false,
            Kind::Meaning(Meaning::Group) if &*plan.name == "FindCoordinatorRequest" => {
                plan.version == 0 && field.key() == "key"
            }
            Kind::Meaning(meaning) => field.meaning == Some(meaning),
            Kind::Named(names) => names.contains(&field.key()),
            Kind::Error => field.is_error_code,
            Kind::Header(_)
            | Kind::Length
            | Kind::Packet
            | Kind::Time(_)
            | Kind::Stream
            | Kind::Ipv4(_)
            | Kind::Ipv6(_)
            | Kind::Port(_)
            | Kind::WireBytes
            | Kind::Bytes
            | Kind::Record(_) => false,
        };
        is_wanted.then_some(Role::Plain)
    }
}
