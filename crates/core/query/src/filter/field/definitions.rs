//! The definition of each field, with all of its names. To add a field, add an entry here.
//!
//! `also` has other names for the same value. `headings` are plain words above a column; alone in a filter, they are
//! searched for as text. `forms` are names that give the value another type or unit. `only_in` names the only messages
//! that can have a value.
#![allow(
    clippy::redundant_closure_for_method_calls,
    reason = "a method of `Message` is not generic over its lifetimes"
)]

use std::fmt;
use std::sync::Arc;

use kafkascope_protocol::protocol::{Catalog, Meaning, SchemaKind, Side, Type};
use kafkascope_protocol::select::FieldPath;
use kafkascope_traffic::conversation::{Message, MessageKind};

use super::getter::EnvelopeGetter::{
    Address, BothAddresses, ClientId, ConnectionNumber, Flag, Named, Number, Packets, Text, Time, TimeSpent,
};
use super::getter::{BatchValue, Extent, Getter, RecordGetter};
use super::{FieldInfo, FieldType, Form, WiresharkField};
use crate::filter::record::RecordHead;
use crate::filter::role::{BatchRole, Candidate, Role};

/// The names of an entry, which it may leave out.
macro_rules! list {
    () => {
        &[]
    };
    ($names:expr) => {
        &$names
    };
}

/// The `only_in` of an entry, which it may leave out.
macro_rules! side {
    () => {
        None
    };
    ($side:ident) => {
        Some(Side::$side)
    };
}

/// Makes [`Field`] and [`FIELDS`] from one list, so that neither can lack a field.
macro_rules! fields {
    ($($variant:ident {
        name: $name:literal,
        $(also: $also:expr,)?
        $(headings: $headings:expr,)?
        $(forms: [$($form:ident: $form_names:expr),*],)?
        about: $about:literal,
        ty: $ty:expr,
        extent: $extent:expr,
        $(only_in: $side:ident,)?
        getter: $getter:expr,
    })*) => {
        /// A property of messages.
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub enum Field {
            $(#[doc = $about] $variant,)*
            /// Any text of the message's line in `list`.
            Line,
            /// The value of a record's header with this name.
            Header(Box<str>),
            /// A field of the message itself, by the end of its JSON path.
            Path(FieldPath),
            Wireshark(&'static WiresharkField),
        }

        /// All fields with a name, in the order of `-f help`.
        pub static FIELDS: &[FieldInfo] =
            &[$(FieldInfo {
                name: $name,
                also: list!($($also)?),
                headings: list!($($headings)?),
                forms: &[$($(Form { ty: FieldType::$form, names: &$form_names }),*)?],
                field: Field::$variant,
                ty: $ty,
                about: $about,
                only_in: side!($($side)?),
            }),*];

        #[allow(clippy::inline_always, reason = "it lets the compiler merge these matches with those of the callers")]
        #[allow(clippy::match_same_arms, reason = "each field has its own entry")]
        impl Field {
            /// How the values of the field are read.
            #[inline(always)]
            pub fn getter(&self) -> Getter<'_> {
                match self {
                    $(Self::$variant => $getter,)*
                    Self::Line => Getter::Line,
                    Self::Header(_) => Getter::Record(RecordGetter::Header),
                    Self::Path(path) => Getter::Path(path),
                    Self::Wireshark(field) => Getter::Wireshark(field),
                }
            }

            /// What one value of the field describes.
            #[inline(always)]
            pub fn extent(&self) -> Extent {
                match self {
                    $(Self::$variant => $extent,)*
                    Self::Header(_) => Extent::Record,
                    Self::Path(_) => Extent::AnyElement,
                    Self::Wireshark(field) if field.is_stream() => Extent::Connection,
                    Self::Wireshark(_) | Self::Line => Extent::Message,
                }
            }
        }

        impl fmt::Display for Field {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self {
                    $(Self::$variant => f.write_str($name),)*
                    Self::Line => f.write_str("text"),
                    Self::Header(name) => write!(f, "records.headers.{name}"),
                    Self::Path(path) => f.write_str(&path.keys.join(".")),
                    Self::Wireshark(field) => f.write_str(field.name),
                }
            }
        }
    };
}

fields! {
    Index {
        name: "index",
        headings: ["message", "number", "no", "no."],
        about: "message number",
        ty: FieldType::Number,
        extent: Extent::Message,
        getter: Getter::Envelope(Number(|message| Some(message.index.cast_signed()))),
    }
    Packet {
        name: "packet",
        headings: ["packets"],
        about: "number of a packet that carried the message",
        ty: FieldType::Number,
        extent: Extent::Message,
        getter: Getter::Envelope(Packets),
    }
    Time {
        name: "time",
        forms: [EpochNanoseconds: ["time_ns"]],
        about: "when the last byte was captured",
        ty: FieldType::Time,
        extent: Extent::Message,
        getter: Getter::Envelope(Time(|message| message.time)),
    }
    Size {
        name: "size",
        about: "size of the frame",
        ty: FieldType::Size,
        extent: Extent::Message,
        getter: Getter::Envelope(Number(|message| i64::try_from(message.size()).ok())),
    }
    Side {
        name: "type",
        about: "request or response",
        ty: FieldType::Side,
        extent: Extent::Message,
        getter: Getter::Envelope(Named {
            number: |message| Some((message.side() == Side::Response).into()),
            name: |message, _| Some(message.side().as_str()),
        }),
    }
    Api {
        name: "api",
        also: ["key"],
        forms: [ApiKey: ["api_key", "apiKey"]],
        about: "API, by name or key",
        ty: FieldType::Api,
        extent: Extent::Message,
        getter: Getter::Envelope(Named { number: |message| message.key().map(|key| key.0.into()), name: api_name }),
    }
    Version {
        name: "version",
        also: ["api_version", "apiVersion"],
        headings: ["ver"],
        about: "API version",
        ty: FieldType::Number,
        extent: Extent::Message,
        getter: Getter::Envelope(Number(|message| message.version().map(i64::from))),
    }
    CorrelationId {
        name: "correlation_id",
        also: ["correlationId", "header.correlationId"],
        headings: ["correlation", "corr"],
        about: "correlation id",
        ty: FieldType::Number,
        extent: Extent::Message,
        getter: Getter::Envelope(Number(|message| message.correlation().map(i64::from))),
    }
    Client {
        name: "client",
        forms: [Host: ["client_ip"], Port: ["client_port"]],
        about: "client address",
        ty: FieldType::Address,
        extent: Extent::Client,
        getter: Getter::Envelope(Address(|ends| ends.client)),
    }
    Broker {
        name: "broker",
        forms: [Host: ["broker_ip"], Port: ["broker_port"]],
        about: "broker address",
        ty: FieldType::Address,
        extent: Extent::Connection,
        getter: Getter::Envelope(Address(|ends| ends.broker)),
    }
    BrokerId {
        name: "broker_id",
        about: "node id of the broker",
        ty: FieldType::Number,
        extent: Extent::Connection,
        getter: Getter::Envelope(Number(|message| message.broker_identity().id.map(i64::from))),
    }
    BrokerName {
        name: "broker_name",
        about: "host that the broker advertises",
        ty: FieldType::Text,
        extent: Extent::Connection,
        getter: Getter::Envelope(Text(|message| message.broker_identity().host.map(Arc::from))),
    }
    Address {
        name: "address",
        about: "client or broker address",
        ty: FieldType::Address,
        extent: Extent::Connection,
        getter: Getter::Envelope(BothAddresses),
    }
    Connection {
        name: "connection",
        about: "connection number",
        ty: FieldType::Number,
        extent: Extent::Connection,
        getter: Getter::Envelope(ConnectionNumber),
    }
    ClientId {
        name: "client_id",
        also: ["clientId", "header.clientId", "client.id"],
        about: "client id",
        ty: FieldType::Text,
        extent: Extent::Client,
        getter: Getter::Envelope(ClientId),
    }
    Pid {
        name: "pid",
        about: "process id, if the capturing tool records it",
        ty: FieldType::Number,
        extent: Extent::Client,
        getter: Getter::Envelope(Number(|message| message.process()?.pid.map(i64::from))),
    }
    Process {
        name: "process",
        about: "program name of the process",
        ty: FieldType::Text,
        extent: Extent::Client,
        getter: Getter::Envelope(Text(|message| message.process()?.name.clone().map(Arc::from))),
    }
    Pod {
        name: "pod",
        about: "Kubernetes pod of the process",
        ty: FieldType::Text,
        extent: Extent::Client,
        getter: Getter::Envelope(Text(|message| message.process()?.pod.clone().map(Arc::from))),
    }
    Cluster {
        name: "cluster",
        about: "id of the broker's cluster",
        ty: FieldType::Text,
        extent: Extent::Connection,
        getter: Getter::Envelope(Text(|message| message.cluster_id())),
    }
    Software {
        name: "software",
        about: "client library and version",
        ty: FieldType::Text,
        extent: Extent::Client,
        getter: Getter::Introduction(software),
    }
    User {
        name: "user",
        about: "user that authenticated with SASL",
        ty: FieldType::Text,
        extent: Extent::Client,
        getter: Getter::SaslUser,
    }
    Tls {
        name: "tls",
        about: "decrypted with a key log",
        ty: FieldType::Flag,
        extent: Extent::Connection,
        getter: Getter::Envelope(Flag(|message| message.tls.is_some())),
    }
    Replicated {
        name: "replicated",
        about: "part of the replication between brokers",
        ty: FieldType::Flag,
        extent: Extent::Message,
        getter: Getter::Envelope(Flag(|message| message.is_replication())),
    }
    Forwarded {
        name: "forwarded",
        about: "a copy that a proxy passed on to the broker",
        ty: FieldType::Flag,
        extent: Extent::Connection,
        getter: Getter::Envelope(Flag(|message| message.is_forwarded())),
    }
    Request {
        name: "request",
        about: "number of a response's request",
        ty: FieldType::Number,
        extent: Extent::Message,
        only_in: Response,
        getter: Getter::Envelope(Number(|message| Some(message.request?.request.cast_signed()))),
    }
    Latency {
        name: "latency",
        forms: [DurationInMilliseconds: ["latency_ms", "latencyMs"]],
        about: "time from request to response",
        ty: FieldType::Duration,
        extent: Extent::Message,
        only_in: Response,
        getter: Getter::Envelope(Number(|message| message.latency())),
    }
    Queued {
        name: "queued",
        forms: [DurationInMilliseconds: ["queued_ms"]],
        about: "latency spent behind earlier requests",
        ty: FieldType::Duration,
        extent: Extent::Message,
        only_in: Response,
        getter: Getter::Envelope(TimeSpent(|message| message.request.as_ref()?.queued())),
    }
    Waited {
        name: "waited",
        forms: [DurationInMilliseconds: ["waited_ms"]],
        about: "latency spent waiting for records, members or a quota",
        ty: FieldType::Duration,
        extent: Extent::Message,
        only_in: Response,
        getter: Getter::Envelope(TimeSpent(|message| message.request.as_ref()?.waited())),
    }
    Delay {
        name: "delay",
        forms: [DurationInMilliseconds: ["delay_ms"]],
        about: "the rest of the latency",
        ty: FieldType::Duration,
        extent: Extent::Message,
        only_in: Response,
        getter: Getter::Envelope(TimeSpent(|message| message.request.as_ref()?.delay())),
    }
    Transfer {
        name: "transfer",
        forms: [DurationInMilliseconds: ["transfer_ms"]],
        about: "first to last byte of request and response",
        ty: FieldType::Duration,
        extent: Extent::Message,
        only_in: Response,
        getter: Getter::Envelope(TimeSpent(|message| message.request.as_ref()?.transfer())),
    }
    RoundTrip {
        name: "rtt",
        forms: [DurationInMilliseconds: ["rtt_ms"]],
        about: "TCP round trip to the broker",
        ty: FieldType::Duration,
        extent: Extent::Message,
        only_in: Response,
        getter: Getter::Envelope(TimeSpent(|message| message.request.as_ref()?.round_trip())),
    }
    ProxyTime {
        name: "proxy_time",
        forms: [DurationInMilliseconds: ["proxy_time_ms", "proxyTimeMs"]],
        about: "time spent in a proxy",
        ty: FieldType::Duration,
        extent: Extent::Message,
        only_in: Response,
        getter: Getter::Envelope(Number(|message| message.proxy_time())),
    }
    Throttle {
        name: "throttle",
        forms: [DurationInMilliseconds: ["throttle_ms"]],
        about: "time that the broker asks the client to pause",
        ty: FieldType::Duration,
        extent: Extent::Message,
        only_in: Response,
        getter: Getter::Body(throttle),
    }
    Unanswered {
        name: "unanswered",
        about: "request without a response",
        ty: FieldType::Flag,
        extent: Extent::Message,
        getter: Getter::Exchange(|exchange| exchange.is_unanswered),
    }
    Resent {
        name: "resent",
        about: "request with batches that were sent before",
        ty: FieldType::Flag,
        extent: Extent::Message,
        getter: Getter::Exchange(|exchange| exchange.is_resent),
    }
    Topic {
        name: "topic",
        about: "topic, by name or id",
        ty: FieldType::Topic,
        extent: Extent::Topic,
        getter: Getter::Body(topic),
    }
    Partition {
        name: "partition",
        about: "partition number",
        ty: FieldType::Number,
        extent: Extent::Partition,
        getter: Getter::Body(partition),
    }
    Group {
        name: "group",
        also: ["group_id", "group.id", "kafka.group_id"],
        about: "consumer, share or streams group",
        ty: FieldType::Text,
        extent: Extent::Entity,
        getter: Getter::Body(group),
    }
    Member {
        name: "member",
        also: ["member_id"],
        about: "member id or static instance id",
        ty: FieldType::Text,
        extent: Extent::Entity,
        getter: Getter::Body(|candidate| candidate.means(Meaning::Member).then_some(Role::Text)),
    }
    Transaction {
        name: "transaction",
        also: ["transactional_id", "transactional.id"],
        about: "transactional id",
        ty: FieldType::Text,
        extent: Extent::Entity,
        getter: Getter::Body(transaction),
    }
    ProducerId {
        name: "producer_id",
        about: "producer id",
        ty: FieldType::Number,
        extent: Extent::Batch(BatchValue::ProducerId),
        getter: Getter::Body(producer_id),
    }
    Acks {
        name: "acks",
        about: "acknowledgements requested by the producer",
        ty: FieldType::Code("Acks"),
        extent: Extent::Message,
        getter: Getter::Body(|candidate| (candidate.key() == "acks").then_some(Role::Signed)),
    }
    Codec {
        name: "codec",
        also: ["_compression"],
        headings: ["compression"],
        about: "compression of batches",
        ty: FieldType::Code("CompressionType"),
        extent: Extent::Batch(BatchValue::Codec),
        getter: Getter::Body(|candidate| candidate.in_batches(BatchRole::Codecs)),
    }
    Records {
        name: "records",
        about: "number of records",
        ty: FieldType::Number,
        extent: Extent::Message,
        getter: Getter::Body(|candidate| candidate.in_batches(BatchRole::RecordCount)),
    }
    RecordSize {
        name: "records.size",
        about: "size of a record's key, value and headers, uncompressed",
        ty: FieldType::Size,
        extent: Extent::Record,
        getter: Getter::Record(RecordGetter::Size),
    }
    RecordAge {
        name: "records.age",
        about: "capture time minus a record's timestamp",
        ty: FieldType::Duration,
        extent: Extent::Record,
        getter: Getter::Record(RecordGetter::Number(RecordHead::age)),
    }
    Offset {
        name: "offset",
        about: "offset in the log of a partition",
        ty: FieldType::Number,
        extent: Extent::Record,
        getter: Getter::Body(offset),
    }
    Error {
        name: "error",
        also: ["errors"],
        about: "error code other than 0, or a refused login",
        ty: FieldType::Code("ErrorCode"),
        extent: Extent::AnyElement,
        only_in: Response,
        getter: Getter::ErrorCodes,
    }
    Fault {
        name: "fault",
        also: ["faults"],
        about: "invalid bytes",
        ty: FieldType::Flag,
        extent: Extent::Message,
        getter: Getter::Faults,
    }
    Gap {
        name: "gap",
        also: ["gaps", "cut"],
        about: "the message is incomplete, or bytes just before it are missing",
        ty: FieldType::Flag,
        extent: Extent::Message,
        getter: Getter::Envelope(Flag(|message| message.missing > 0 || message.follows_gap())),
    }
    Guessed {
        name: "guessed",
        also: ["guess", "guesses"],
        about: "message start or API was guessed",
        ty: FieldType::Flag,
        extent: Extent::Message,
        getter: Getter::Envelope(Flag(|message| message.inferred)),
    }
    Assumed {
        name: "assumed",
        about: "unknown version, decoded as the newest known one",
        ty: FieldType::Flag,
        extent: Extent::Message,
        getter: Getter::Envelope(Flag(|message| message.assumed_version.is_some())),
    }
    Summary {
        name: "summary",
        about: "the end of the message's line in `list`",
        ty: FieldType::Text,
        extent: Extent::Message,
        getter: Getter::Summary,
    }
    AssumedVersion {
        name: "assumedVersion",
        about: "the known version in which an unknown one is decoded",
        ty: FieldType::Number,
        extent: Extent::Message,
        getter: Getter::Envelope(Number(|message| message.assumed_version.map(i64::from))),
    }
    OutOfOrder {
        name: "outOfOrder",
        about: "a later request was answered first",
        ty: FieldType::Flag,
        extent: Extent::Message,
        only_in: Response,
        getter: Getter::Envelope(Flag(|message| message.request.is_some_and(|request| request.is_out_of_order))),
    }
    ExpectedCorrelationId {
        name: "expectedCorrelationId",
        about: "the id that an unmatched response should have had",
        ty: FieldType::Number,
        extent: Extent::Message,
        only_in: Response,
        getter: Getter::Envelope(Number(|message| message.expected_correlation.map(i64::from))),
    }
    CutBy {
        name: "cutBy",
        also: ["cut_by"],
        about: "why the message is cut: close, gap, capture-end or memory-limit",
        ty: FieldType::Text,
        extent: Extent::Message,
        getter: Getter::Envelope(Text(|message| Some(Arc::from(message.cut()?.name().as_bytes())))),
    }
    StreamOffset {
        name: "streamOffset",
        about: "position of the frame in its TCP stream",
        ty: FieldType::Number,
        extent: Extent::Message,
        getter: Getter::Envelope(Number(|message| i64::try_from(message.stream_offset).ok())),
    }
    ClientHostName {
        name: "clientName",
        about: "the capture's name for the client's host, with --names",
        ty: FieldType::Text,
        extent: Extent::Client,
        getter: Getter::Envelope(Text(|message| message.names.host(message.client.ip()).map(Arc::from))),
    }
    BrokerHostName {
        name: "brokerName",
        about: "the capture's name for the broker's host, with --names",
        ty: FieldType::Text,
        extent: Extent::Connection,
        getter: Getter::Envelope(Text(|message| message.names.host(message.broker.ip()).map(Arc::from))),
    }
}

/// What `api` is for a bare SASL token, which has no API key.
pub(in crate::filter) const SASL_TOKEN: &str = "SaslToken";

fn api_name<'c>(message: &Message<'_, '_>, catalog: &'c Catalog) -> Option<&'c str> {
    if message.kind == MessageKind::SaslToken {
        return Some(SASL_TOKEN);
    }
    Some(&catalog.api(message.key()?)?.name)
}

fn software(candidate: &Candidate<'_>) -> Option<Role> {
    if &*candidate.plan.name != "ApiVersionsRequest" {
        return None;
    }
    match candidate.key() {
        "clientSoftwareName" => Some(Role::SoftwareName),
        "clientSoftwareVersion" => Some(Role::SoftwareVersion),
        _ => None,
    }
}

fn throttle(candidate: &Candidate<'_>) -> Option<Role> {
    let is_top_level = candidate.keys.len() <= 1;
    (is_top_level && candidate.key() == "throttleTimeMs").then_some(Role::Milliseconds)
}

fn topic(candidate: &Candidate<'_>) -> Option<Role> {
    (candidate.means(Meaning::Topic) || candidate.means(Meaning::TopicId)).then_some(Role::Topic)
}

fn partition(candidate: &Candidate<'_>) -> Option<Role> {
    candidate.means(Meaning::Partition).then_some(Role::Number)
}

fn group(candidate: &Candidate<'_>) -> Option<Role> {
    (candidate.means(Meaning::Group) || is_coordinator_key(candidate)).then_some(Role::Text)
}

fn transaction(candidate: &Candidate<'_>) -> Option<Role> {
    (candidate.means(Meaning::Transaction) || is_coordinator_key(candidate)).then_some(Role::Text)
}

/// Whether the candidate names the group or transaction whose coordinator is looked up. Filters ignore the type of the
/// key, since groups and transactions rarely have the same names.
fn is_coordinator_key(candidate: &Candidate<'_>) -> bool {
    candidate.plan.name.starts_with("FindCoordinator") && matches!(candidate.key(), "key" | "coordinatorKeys")
}

fn producer_id(candidate: &Candidate<'_>) -> Option<Role> {
    if candidate.means(Meaning::Producer) {
        return Some(Role::Number);
    }
    candidate.in_batches(BatchRole::ProducerIds)
}

fn offset(candidate: &Candidate<'_>) -> Option<Role> {
    match (candidate.ty, candidate.key()) {
        (Type::Int64, "fetchOffset") => Some(Role::FetchOffset),
        (Type::Int64, "offset" | "committedOffset" | "baseOffset") => Some(Role::Number),
        // The offsets that a producer sends are placeholders. Only the response has those in the log.
        _ if candidate.plan.kind == SchemaKind::Request => None,
        _ => candidate.in_batches(BatchRole::Offsets),
    }
}
