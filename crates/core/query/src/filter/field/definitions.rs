//! The definition of each field, with all of its names. To add a field, add an entry here. Filters, `--fields`,
//! `--columns`, `stats --by`, the tables, the help and the manual all take it from this list.
//!
//! `also` has other names for the same value. `headings` are plain words above a column; alone in a filter, they are
//! searched for as text. `forms` are names that give the value another type or unit. `only_in` names the only messages
//! that can have a value. `extent` is the message, unless it is given. `in_row` reads the one value that a batch or record
//! has of a field of messages.
//!
//! After `---` come the fields that only batches, records or leaves have, each with its name, type, help and getter.
#![expect(
    clippy::redundant_closure_for_method_calls,
    reason = "a method of `Message` is not generic over its lifetimes"
)]

use std::fmt;
use std::sync::Arc;

use kafkascope_protocol::dissect::BatchInfo;
use kafkascope_protocol::protocol::{Meaning, Side};

use super::getter::EnvelopeGetter::{
    Address, BothAddresses, ClientId, ConnectionNumber, Flag, MissingBytes, Named, Number, Packets, Text, Time,
    TimeSpent,
};
use super::getter::{BatchValue, Extent, Getter, RecordGetter};
use super::in_message::{
    api_name, group, offset, on_side, partition, producer_id, size, software, source, throttle, topic, transaction,
};
use super::macros::{extent, fields, list, optional};
use super::row::{self, RowGetter, RowKind, by_batch, by_row, unless_plain};
use super::whole::{WholeGetter, WholeValue};
use super::{FieldInfo, FieldType, Form, JsonPath, WiresharkField};
use crate::acquired::Delivery;
use crate::cell::CellRef;
use crate::filter::record::RecordHead;
use crate::filter::role::{BatchRole, Role};

const fn whole(value: WholeValue, side: Option<Side>) -> Getter<'static> {
    Getter::Whole(WholeGetter { value, side })
}

fields! {
    [Messages]
    Index {
        name: "index",
        also: ["message"],
        headings: ["number", "no", "no."],
        about: "message number",
        ty: FieldType::Number,
        getter: Getter::Envelope(Number(|message| Some(message.index.cast_signed()))),
    }
    Packet {
        name: "packet",
        headings: ["packets"],
        about: "number of a packet that carried the message",
        ty: FieldType::Number,
        getter: Getter::Envelope(Packets),
    }
    Time {
        name: "time",
        forms: [EpochNanoseconds: ["time_ns"]],
        about: "when the last byte was captured",
        ty: FieldType::Time,
        getter: Getter::Envelope(Time(|message| Some(message.time))),
    }
    Size {
        name: "size",
        about: "size of the frame",
        ty: FieldType::Size,
        getter: Getter::Envelope(Number(size)),
    }
    Side {
        name: "type",
        about: "request or response",
        ty: FieldType::Side,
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
        getter: Getter::Envelope(Named { number: |message| message.key().map(|key| key.0.into()), name: api_name }),
    }
    Version {
        name: "version",
        also: ["api_version", "apiVersion"],
        headings: ["ver"],
        about: "API version",
        ty: FieldType::Number,
        getter: Getter::Envelope(Number(|message| message.version().map(i64::from))),
    }
    CorrelationId {
        name: "correlation_id",
        also: ["correlationId", "header.correlationId"],
        headings: ["correlation", "corr"],
        about: "correlation id",
        ty: FieldType::Number,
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
        about: "process id of a client on the capturing host",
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
        only_in: Response,
        getter: Getter::Envelope(Number(|message| Some(message.request?.request.cast_signed()))),
    }
    Latency {
        name: "latency",
        forms: [DurationInMilliseconds: ["latency_ms", "latencyMs"]],
        about: "time from request to response",
        ty: FieldType::Duration,
        only_in: Response,
        getter: Getter::Envelope(Number(|message| message.latency())),
    }
    Queued {
        name: "queued",
        forms: [DurationInMilliseconds: ["queued_ms"]],
        about: "latency spent behind earlier requests",
        ty: FieldType::Duration,
        only_in: Response,
        getter: Getter::Envelope(TimeSpent(|message| message.request.as_ref()?.queued())),
    }
    Waited {
        name: "waited",
        forms: [DurationInMilliseconds: ["waited_ms"]],
        about: "latency spent waiting for records, members or a quota",
        ty: FieldType::Duration,
        only_in: Response,
        getter: Getter::Envelope(TimeSpent(|message| message.request.as_ref()?.waited())),
    }
    Delay {
        name: "delay",
        forms: [DurationInMilliseconds: ["delay_ms"]],
        about: "the rest of the latency",
        ty: FieldType::Duration,
        only_in: Response,
        getter: Getter::Envelope(TimeSpent(|message| message.request.as_ref()?.delay())),
    }
    Transfer {
        name: "transfer",
        forms: [DurationInMilliseconds: ["transfer_ms"]],
        about: "first to last byte of request and response",
        ty: FieldType::Duration,
        only_in: Response,
        getter: Getter::Envelope(TimeSpent(|message| message.request.as_ref()?.transfer())),
    }
    RoundTrip {
        name: "rtt",
        forms: [DurationInMilliseconds: ["rtt_ms"]],
        about: "TCP round trip to the broker",
        ty: FieldType::Duration,
        only_in: Response,
        getter: Getter::Envelope(TimeSpent(|message| message.request.as_ref()?.round_trip())),
    }
    ProxyTime {
        name: "proxy_time",
        forms: [DurationInMilliseconds: ["proxy_time_ms", "proxyTimeMs"]],
        about: "time spent in a proxy",
        ty: FieldType::Duration,
        only_in: Response,
        getter: Getter::Envelope(Number(|message| message.proxy_time())),
    }
    Throttle {
        name: "throttle",
        forms: [DurationInMilliseconds: ["throttle_ms"]],
        about: "time that the broker asks the client to pause",
        ty: FieldType::Duration,
        only_in: Response,
        getter: Getter::Body(throttle),
    }
    Unanswered {
        name: "unanswered",
        about: "request that the broker has skipped, cut off or left waiting",
        ty: FieldType::Flag,
        getter: Getter::Exchange(|exchange| CellRef::Flag(exchange.is_unanswered)),
    }
    Resent {
        name: "resent",
        about: "request with batches that were sent before",
        ty: FieldType::Flag,
        getter: Getter::Exchange(|exchange| CellRef::Flag(exchange.resends.is_some())),
    }
    Topic {
        name: "topic",
        also: ["topics"],
        about: "topic, by name or id",
        ty: FieldType::Topic,
        extent: Extent::Topic,
        getter: Getter::Body(topic),
        in_row: by_batch(|row| CellRef::text(row.batch.topic.as_deref())),
    }
    Partition {
        name: "partition",
        about: "partition number",
        ty: FieldType::Number,
        extent: Extent::Partition,
        getter: Getter::Body(partition),
        in_row: by_batch(|row| CellRef::int(row.batch.partition)),
    }
    Group {
        name: "group",
        also: ["group_id", "group.id", "kafka.group_id"],
        about: "consumer, share or streams group; for a fetch, it is inferred",
        ty: FieldType::Text,
        extent: Extent::Entity,
        getter: Getter::Body(group),
        in_row: by_batch(row::group),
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
        in_row: by_batch(|row| CellRef::int(row.batch.producer_id)),
    }
    Acks {
        name: "acks",
        about: "acknowledgements requested by the producer",
        ty: FieldType::Code("Acks"),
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
        in_row: by_batch(|row| CellRef::text(row.batch.info.map(|info| info.codec().name()))),
    }
    Records {
        name: "records",
        about: "number of records",
        ty: FieldType::Number,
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
        in_row: by_row(row::age),
    }
    Offset {
        name: "offset",
        about: "offset in the log of a partition",
        ty: FieldType::Number,
        extent: Extent::Record,
        getter: Getter::Body(offset),
        in_row: by_row(|row| CellRef::int(row.record.offset)),
    }
    Error {
        name: "error",
        also: ["errors"],
        about: "error code other than 0, or a refused login",
        ty: FieldType::Code("ErrorCode"),
        extent: Extent::AnyElement,
        only_in: Response,
        getter: Getter::ErrorCodes,
        in_row: by_batch(|row| CellRef::int(row.batch.history.error)),
    }
    Fault {
        name: "fault",
        about: "invalid bytes",
        ty: FieldType::Flag,
        getter: Getter::Faults,
    }
    Faults {
        name: "faults",
        about: "number of places where the message can't be decoded",
        ty: FieldType::Count,
        getter: whole(WholeValue::Faults, None),
    }
    Gap {
        name: "gap",
        forms: [Flag: ["cut", "gaps"]],
        about: "number of missing bytes; alone, it also finds a gap just before the message",
        ty: FieldType::Count,
        getter: Getter::Envelope(MissingBytes),
    }
    Guessed {
        name: "guessed",
        also: ["guess", "guesses"],
        about: "message start or API was guessed",
        ty: FieldType::Flag,
        getter: Getter::Envelope(Flag(|message| message.inferred)),
    }
    Assumed {
        name: "assumed",
        about: "unknown version, decoded as the newest known one",
        ty: FieldType::Flag,
        getter: Getter::Envelope(Flag(|message| message.assumed_version.is_some())),
    }
    Summary {
        name: "summary",
        about: "the end of the message's line in `list`",
        ty: FieldType::Text,
        getter: Getter::Summary,
    }
    AssumedVersion {
        name: "assumedVersion",
        about: "the known version in which an unknown one is decoded",
        ty: FieldType::Number,
        getter: Getter::Envelope(Number(|message| message.assumed_version.map(i64::from))),
    }
    OutOfOrder {
        name: "outOfOrder",
        about: "a later request was answered first",
        ty: FieldType::Flag,
        only_in: Response,
        getter: Getter::Envelope(Flag(|message| message.request.is_some_and(|request| request.is_out_of_order))),
    }
    ExpectedCorrelationId {
        name: "expectedCorrelationId",
        about: "the id that an unmatched response should have had",
        ty: FieldType::Number,
        only_in: Response,
        getter: Getter::Envelope(Number(|message| message.expected_correlation.map(i64::from))),
    }
    CutBy {
        name: "cutBy",
        also: ["cut_by"],
        about: "why the message is cut: close, gap, capture-end or memory-limit",
        ty: FieldType::Text,
        getter: Getter::Envelope(Text(|message| Some(Arc::from(message.cut()?.name().as_bytes())))),
    }
    StreamOffset {
        name: "streamOffset",
        about: "position of the frame in its TCP stream",
        ty: FieldType::Number,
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
    Source {
        name: "source",
        about: "name of the capture file",
        ty: FieldType::Text,
        getter: Getter::Envelope(Text(source)),
    }
    Body {
        name: "body",
        about: "the body as JSON text",
        ty: FieldType::Text,
        getter: whole(WholeValue::Body, None),
    }
    Hex {
        name: "hex",
        about: "the bytes of the whole message, with ** for a withheld one",
        ty: FieldType::Text,
        getter: whole(WholeValue::Hex, None),
    }

    [Exchanges]
    Outcome {
        name: "outcome",
        about: "how the exchange ended, such as answered or no answer",
        ty: FieldType::Text,
        getter: Getter::Exchange(|exchange| CellRef::Text(exchange.outcome.into())),
    }
    ExchangeResends {
        name: "resends",
        about: "number of an earlier request that sent the same batch",
        ty: FieldType::Number,
        getter: Getter::Exchange(|exchange| exchange.resends.map_or(CellRef::Null, CellRef::count)),
    }
    RequestIndex {
        name: "request",
        about: "number of the request",
        ty: FieldType::Number,
        only_in: Request,
        getter: Getter::Envelope(Number(|message| Some(on_side(message, Side::Request)?.index.cast_signed()))),
    }
    ResponseIndex {
        name: "response",
        about: "number of the response",
        ty: FieldType::Number,
        only_in: Response,
        getter: Getter::Envelope(Number(|message| Some(on_side(message, Side::Response)?.index.cast_signed()))),
    }
    ResponseTime {
        name: "response_time",
        about: "time of the response",
        ty: FieldType::Time,
        only_in: Response,
        getter: Getter::Envelope(Time(|message| Some(on_side(message, Side::Response)?.time))),
    }
    RequestSize {
        name: "request_size",
        also: ["request.size"],
        about: "size of the request",
        ty: FieldType::Size,
        only_in: Request,
        getter: Getter::Envelope(Number(|message| size(on_side(message, Side::Request)?))),
    }
    ResponseSize {
        name: "response_size",
        also: ["response.size"],
        about: "size of the response",
        ty: FieldType::Size,
        only_in: Response,
        getter: Getter::Envelope(Number(|message| size(on_side(message, Side::Response)?))),
    }
    RequestFaults {
        name: "request_faults",
        about: "number of faults in the request",
        ty: FieldType::Count,
        only_in: Request,
        getter: whole(WholeValue::Faults, Some(Side::Request)),
    }
    ResponseFaults {
        name: "response_faults",
        about: "number of faults in the response",
        ty: FieldType::Count,
        only_in: Response,
        getter: whole(WholeValue::Faults, Some(Side::Response)),
    }
    RequestBody {
        name: "request_body",
        about: "body of the request as JSON text",
        ty: FieldType::Text,
        only_in: Request,
        getter: whole(WholeValue::Body, Some(Side::Request)),
    }
    ResponseBody {
        name: "response_body",
        about: "body of the response as JSON text",
        ty: FieldType::Text,
        only_in: Response,
        getter: whole(WholeValue::Body, Some(Side::Response)),
    }

    ---
    [Batches]
    BaseOffset: "base_offset", FieldType::Number,
        "offset of the first record; for a produced batch, it is from the response",
        by_batch(|row| CellRef::int(row.batch.base_offset));
    BatchRecords: "records", FieldType::Count,
        "number of readable records",
        by_batch(|row| CellRef::count(row.batch.records));
    BatchSize: "size", FieldType::Size,
        "size of the batch as it was sent",
        by_batch(|row| CellRef::count(row.batch.size));
    UncompressedSize: "uncompressed_size", FieldType::Size,
        "size of the records after decompression",
        by_batch(|row| row.batch.uncompressed_size().map_or(CellRef::Null, CellRef::count));
    Format: "format", FieldType::Number,
        "message format, 0 to 2",
        by_batch(|row| CellRef::int(row.batch.info.map(|info| info.magic)));
    MaxTimestamp: "max_timestamp", FieldType::Timestamp,
        "highest timestamp",
        by_batch(|row| row.batch.info.map_or(CellRef::Null, |info| CellRef::timestamp(info.max_timestamp)));
    ProducerEpoch: "producer_epoch", FieldType::Number,
        "epoch of an idempotent producer",
        by_batch(|row| CellRef::int(row.batch.producer_epoch));
    BaseSequence: "base_sequence", FieldType::Number,
        "sequence number of the first record",
        by_batch(|row| CellRef::int(row.batch.base_sequence));
    Transactional: "transactional", FieldType::Flag,
        "part of a transaction",
        by_batch(|row| CellRef::flag(row.batch.info.map(BatchInfo::is_transactional)));
    ControlBatch: "control", FieldType::Flag,
        "has control records, such as a transaction marker",
        by_batch(|row| CellRef::flag(row.batch.info.map(BatchInfo::is_control)));
    CrcValid: "crc_valid", FieldType::Flag,
        "has the right checksum",
        by_batch(|row| CellRef::flag(row.batch.info.map(|info| info.crc_valid)));
    BatchFaults: "faults", FieldType::Count,
        "number of places that can't be decoded",
        by_batch(|row| CellRef::count(row.batch.faults));
    Aborted: "aborted", FieldType::Flag,
        "its transaction was aborted; null if the capture doesn't show the end",
        by_batch(|row| CellRef::flag(row.batch.history.is_aborted));
    TopicId: "topic_id", FieldType::Text,
        "id of the topic, if its message or an earlier one has it",
        by_batch(row::topic_id);
    Action: "action", FieldType::Text,
        "why it was sent: produced, fetched, replicated, or as part of a snapshot",
        by_batch(|row| CellRef::text(row.history.map(|history| history.role.name())));
    BatchResends: "resends", FieldType::Number,
        "number of an earlier request that sent the same batch",
        by_batch(|row| row.history.and_then(|history| history.resends).map_or(CellRef::Null, CellRef::count));
    EndToEnd: "end_to_end_ms", FieldType::DurationInMilliseconds,
        "time from the Produce request to the fetch, if both were captured",
        by_batch(row::end_to_end);

    [Records]
    Timestamp: "timestamp", FieldType::Timestamp,
        "timestamp; null outside of the years 1677 to 2262",
        by_row(|row| CellRef::timestamp(row.record.timestamp));
    Key: "key", FieldType::Datum,
        "the key; a table has null if it isn't valid UTF-8",
        by_row(|row| CellRef::text(row.record.key.as_text()));
    Value: "value", FieldType::Datum,
        "the value; a table has null if it isn't valid UTF-8",
        by_row(|row| CellRef::text(row.record.value.as_text()));
    KeyBytes: "key_bytes", FieldType::Bytes,
        "the exact bytes, if the column key doesn't have them",
        by_row(|row| row::exact_bytes(row, &row.record.key));
    ValueBytes: "value_bytes", FieldType::Bytes,
        "the exact bytes, if the column value doesn't have them",
        by_row(|row| row::exact_bytes(row, &row.record.value));
    Tombstone: "tombstone", FieldType::Flag,
        "the value is null",
        by_row(row::is_tombstone);
    Headers: "headers", FieldType::Headers,
        "a list of key, value and value_bytes",
        by_row(|row| CellRef::Headers(&row.record.headers));
    RecordFaults: "faults", FieldType::Count,
        "number of decoding errors; unless it is 0, values may be incomplete",
        unless_plain(|row| CellRef::count(row.record.faults));
    Control: "control", FieldType::Code("ControlRecordType"),
        "type of a control record, such as COMMIT or ABORT",
        unless_plain(|row| CellRef::int(row.record.control));
    KeyDecoded: "key_decoded", FieldType::Text,
        "the key as JSON text, if a format such as Avro decodes all of it",
        unless_plain(|row| row::decoded(&row.record.key_decoded));
    ValueDecoded: "value_decoded", FieldType::Text,
        "the value as JSON text, if a format such as Avro decodes all of it",
        unless_plain(|row| row::decoded(&row.record.value_decoded));
    KeyReadable: "key_readable", FieldType::Text,
        "the key as `records` prints it, if that differs from the decoded one",
        unless_plain(|row| row::readable(&row.record.key_decoded));
    ValueReadable: "value_readable", FieldType::Text,
        "the value as `records` prints it, if that differs from the decoded one",
        unless_plain(|row| row::readable(&row.record.value_decoded));
    KeySchema: "key_schema", FieldType::Text,
        "id, GUID or type of the key's schema; 25? is a guessed id",
        unless_plain(|row| CellRef::text(row.record.key_decoded.schema.as_ref()));
    ValueSchema: "value_schema", FieldType::Text,
        "id, GUID or type of the value's schema; 25? is a guessed id",
        unless_plain(|row| CellRef::text(row.record.value_decoded.schema.as_ref()));
    KeyNote: "key_note", FieldType::Text,
        "why the key couldn't be decoded",
        unless_plain(|row| CellRef::text(row.record.key_decoded.note.as_ref()));
    ValueNote: "value_note", FieldType::Text,
        "why the value couldn't be decoded",
        unless_plain(|row| CellRef::text(row.record.value_decoded.note.as_ref()));
    Acquired: "acquired", FieldType::Flag,
        "in a ShareFetch response, whether the member acquired it",
        by_row(|row| CellRef::flag(row.record.is_acquired()));
    DeliveryCount: "deliveryCount", FieldType::Number,
        "how often a share group has delivered it, if the member acquired it",
        by_row(|row| CellRef::int(row.record.delivery.and_then(Delivery::count)));

    [Fields]
    LeafPath: "path", FieldType::Text,
        "place in the JSON; lengths and tags have paths such as body.topics._length",
        by_row(|row| CellRef::Text(row.leaf.path.into()));
    LeafType: "type", FieldType::Text,
        "type on the wire",
        by_row(|row| CellRef::Text(row.leaf.ty.into()));
    LeafBuffer: "buffer", FieldType::Number,
        "0 for the message, or the number of a decompressed buffer",
        by_row(|row| CellRef::Int(row.leaf.buffer.into()));
    LeafOffset: "offset", FieldType::Number,
        "position of the first byte in that buffer",
        by_row(|row| CellRef::Int(row.leaf.offset.into()));
    LeafLength: "length", FieldType::Number,
        "number of bytes; those of a string include its length prefix",
        by_row(|row| CellRef::Int(row.leaf.length.into()));
    LeafHex: "hex", FieldType::Text,
        "the bytes, unless they are withheld",
        by_row(|row| CellRef::text(row.leaf.hex));
    LeafValue: "value", FieldType::Datum,
        "the value as text, or null for unprintable bytes",
        by_row(|row| CellRef::text(row.leaf.value));
    LeafLabel: "label", FieldType::Text,
        "what the value means, such as the name of an error code, or a mark",
        by_row(|row| CellRef::text(row.leaf.label));
}
