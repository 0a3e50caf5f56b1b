//! Produce requests and Fetch responses with batches of all kinds. They are valid, and otherwise like the examples.

use kafkascope_protocol::dissect::{Codec, CodecFraming};
use kafkascope_protocol::encode::precision::WITNESS;
use kafkascope_protocol::encode::{
    CONTROL, DELETE_HORIZON, Datum, ExampleFields, Header, Instance, LOG_APPEND_TIME, LegacyMessage, Record,
    RecordBatch, TRANSACTIONAL, compress, example, frame, newest_magic,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan, Side};

use super::edges::binary;

const PRODUCED: &str = "topicData[0].partitionData[0]";
const FETCHED: &str = "responses[0].partitions[0]";
/// The offset that the example of a Fetch request asks for.
const FETCH_OFFSET: i64 = 1042;
const TIME: i64 = 1_767_225_600_000;
const PRODUCER_ID: i64 = 4000;

/// A kind of batch, or of a sequence of batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Batches {
    /// Several records with this codec, or without one.
    Compressed(Codec),
    /// A compressed batch with the other usual framing of its codec.
    Framed(CodecFraming),
    /// So many bytes that their compact length takes three bytes.
    LongBatch,
    /// So many bytes that this codec needs a second block.
    SeveralBlocks(Codec),
    /// Null and empty keys and values.
    NullRecords,
    /// Repeated, null and empty headers.
    Headers,
    /// Lengths, counts and deltas whose varints take several bytes.
    LongVarints,
    /// Timestamps out of order, and further apart than 32 bits can say.
    Timestamps,
    /// A producer id, and an offset in a response, that a double would change.
    LargeIds,
    /// A transaction with this codec, and in a response its commit marker.
    Transaction(Codec),
    /// A transaction with its abort marker, which the response lists.
    AbortedTransaction,
    /// The broker's time replaces that of each record.
    LogAppendTime(Codec),
    /// Gaps before, between and after the records.
    Compacted,
    /// A batch that has lost all its records to compaction.
    EmptyBatch,
    /// A tombstone, whose batch has the time of its removal as the base of timestamps.
    DeleteHorizon,
    /// Batches with different codecs.
    MixedCodecs,
    /// The last batch ends within its records, its header or its length.
    PartialBatch,
    PartialHeader,
    PartialLength,
    /// Messages of an older format than the version allows, as an old log has them, and a batch of the newest.
    OldFormat(u8),
}

impl Batches {
    pub(super) const ALL: [Self; 29] = [
        Self::Compressed(Codec::NONE),
        Self::Compressed(Codec::GZIP),
        Self::Compressed(Codec::SNAPPY),
        Self::Compressed(Codec::LZ4),
        Self::Compressed(Codec::ZSTD),
        Self::Framed(CodecFraming::RawSnappy),
        Self::Framed(CodecFraming::StreamedZstd),
        Self::LongBatch,
        Self::SeveralBlocks(Codec::SNAPPY),
        Self::SeveralBlocks(Codec::LZ4),
        Self::NullRecords,
        Self::Headers,
        Self::LongVarints,
        Self::Timestamps,
        Self::LargeIds,
        Self::Transaction(Codec::NONE),
        Self::Transaction(Codec::GZIP),
        Self::AbortedTransaction,
        Self::LogAppendTime(Codec::NONE),
        Self::LogAppendTime(Codec::GZIP),
        Self::Compacted,
        Self::EmptyBatch,
        Self::DeleteHorizon,
        Self::MixedCodecs,
        Self::PartialBatch,
        Self::PartialHeader,
        Self::PartialLength,
        Self::OldFormat(0),
        Self::OldFormat(1),
    ];

    pub(super) fn name(self) -> String {
        let name = match self {
            Self::Compressed(Codec::NONE) => "uncompressed",
            Self::Compressed(codec) => codec.name(),
            Self::SeveralBlocks(codec) => return format!("{}_blocks", codec.name()),
            Self::Framed(framing) => return format!("{}_{}", framing.codec().name(), framing.name()),
            Self::LongBatch => "long_batch",
            Self::NullRecords => "null_and_empty_records",
            Self::Headers => "headers",
            Self::LongVarints => "long_varints",
            Self::Timestamps => "timestamps",
            Self::LargeIds => "large_ids",
            Self::Transaction(Codec::NONE) => "transaction",
            Self::Transaction(codec) => return format!("{}_transaction", codec.name()),
            Self::AbortedTransaction => "aborted_transaction",
            Self::LogAppendTime(Codec::NONE) => "log_append_time",
            Self::LogAppendTime(codec) => return format!("{}_log_append_time", codec.name()),
            Self::Compacted => "compacted",
            Self::EmptyBatch => "empty_batch",
            Self::DeleteHorizon => "delete_horizon",
            Self::MixedCodecs => "several_batches",
            Self::PartialBatch => "partial_batch",
            Self::PartialHeader => "partial_header",
            Self::PartialLength => "partial_length",
            Self::OldFormat(magic) => return format!("magic_{magic}"),
        };
        name.to_owned()
    }

    /// Whether a valid message of this type can have such batches.
    pub(super) fn applies_to(self, plan: &Plan) -> bool {
        let Some(carrier) = Carrier::of(plan) else { return false };
        let (is_fetched, magic) = (carrier.is_fetched, carrier.magic);
        match self {
            // KIP-110.
            Self::Compressed(Codec::ZSTD) => plan.version >= if is_fetched { 10 } else { 7 },
            Self::Compressed(_) | Self::SeveralBlocks(_) | Self::NullRecords => true,
            Self::Framed(framing) => magic >= 2 && Self::Compressed(framing.codec()).applies_to(plan),
            Self::LongBatch => plan.flexible,
            Self::Timestamps => magic >= 1,
            Self::Headers | Self::LongVarints | Self::LargeIds | Self::Transaction(_) => magic >= 2,
            Self::Compacted | Self::MixedCodecs | Self::PartialBatch | Self::PartialHeader | Self::PartialLength => {
                is_fetched
            }
            Self::LogAppendTime(_) => is_fetched && magic >= 1,
            Self::AbortedTransaction | Self::EmptyBatch | Self::DeleteHorizon => is_fetched && magic >= 2,
            Self::OldFormat(old) => is_fetched && old < magic,
        }
    }

    pub(super) fn frame(self, catalog: &Catalog, key: ApiKey, side: Side, version: i16) -> Option<Vec<u8>> {
        let plan = catalog.api_plan(key, side, version)?;
        let carrier = Carrier::of(plan)?;
        let mut body = example(catalog, plan, ExampleFields::Usual)?;
        let mut set = |path: &str, value: Datum| {
            // Older versions lack some of the fields.
            if let Some(datum) = body.at_mut(plan, path) {
                *datum = value;
            }
        };
        let batches = self.batches(carrier);
        let records = Datum::Records(Some(self.encode(carrier, &batches)?));
        if carrier.is_fetched {
            let end = next_offset(batches.last()?);
            set(&format!("{FETCHED}.records"), records);
            set(&format!("{FETCHED}.highWatermark"), Datum::Int(end));
            set(&format!("{FETCHED}.lastStableOffset"), Datum::Int(end));
        } else {
            set(&format!("{PRODUCED}.records"), records);
        }
        if let Self::Transaction(_) = self {
            set("transactionalId", Datum::text("checkout-1"));
        }
        if self == Self::AbortedTransaction {
            let aborted =
                Instance { fields: vec![Datum::Int(PRODUCER_ID), Datum::Int(FETCH_OFFSET)], tagged: Vec::new() };
            set(&format!("{FETCHED}.abortedTransactions"), Datum::Array(Some(vec![Datum::Struct(Some(aborted))])));
        }
        let header = Header { correlation_id: 7, client_id: Some(b"checkout-1".to_vec()), tagged: Vec::new() };
        frame(catalog, key, side, version, &header, &body).ok()
    }

    fn batches(self, carrier: Carrier) -> Vec<RecordBatch> {
        let usual = carrier.batch(orders(3));
        // Adds a batch for each codec.
        let followed_by = |first: RecordBatch, codecs: &[Codec]| {
            let mut batches = vec![first];
            for codec in codecs {
                let base_offset = batches.last().map_or(0, next_offset);
                batches.push(RecordBatch { base_offset, attributes: codec.0.into(), ..carrier.batch(orders(2)) });
            }
            batches
        };
        match self {
            Self::Compressed(codec) => vec![RecordBatch { attributes: codec.0.into(), ..usual }],
            Self::SeveralBlocks(codec) => {
                vec![RecordBatch { attributes: codec.0.into(), ..carrier.batch(large(codec)) }]
            }
            Self::Framed(framing) => vec![RecordBatch { attributes: framing.codec().0.into(), ..usual }],
            Self::LongBatch => vec![carrier.batch(large(Codec::NONE))],
            Self::NullRecords => vec![carrier.batch(null_records())],
            Self::Headers => vec![carrier.batch(records_with_headers())],
            Self::LongVarints => vec![carrier.batch(long_records())],
            Self::Timestamps => vec![carrier.batch(unordered_records())],
            Self::LargeIds => {
                let base_offset = if carrier.is_fetched { WITNESS.cast_signed() } else { 0 };
                let producer_id = WITNESS.cast_signed() + 100;
                vec![RecordBatch { base_offset, producer_id, producer_epoch: 258, base_sequence: 1 << 30, ..usual }]
            }
            Self::Transaction(codec) if !carrier.is_fetched => vec![transactional(usual, codec)],
            Self::Transaction(codec) => with_marker(transactional(usual, codec), true),
            Self::AbortedTransaction => with_marker(transactional(usual, Codec::NONE), false),
            Self::LogAppendTime(codec) => {
                vec![RecordBatch {
                    attributes: LOG_APPEND_TIME | i16::from(codec.0),
                    max_timestamp: TIME + 5000,
                    ..usual
                }]
            }
            Self::Compacted => {
                let mut compacted = carrier.batch(orders(8));
                compacted.records.retain(|record| [2, 3, 6].contains(&record.offset_delta));
                // The cleaner of old formats compresses what remains, so that its offsets are relative to a wrapper.
                compacted.attributes = if carrier.magic < 2 { Codec::GZIP.0.into() } else { 0 };
                followed_by(with_times_of_records(compacted), &[Codec::NONE])
            }
            // The cleaner keeps it for the state of its producer.
            Self::EmptyBatch => {
                followed_by(RecordBatch { records: Vec::new(), base_timestamp: -1, ..usual }, &[Codec::NONE])
            }
            Self::DeleteHorizon => vec![with_delete_horizon(usual)],
            Self::MixedCodecs => followed_by(usual, &[Codec::GZIP, Codec::NONE, Codec::SNAPPY]),
            Self::PartialBatch | Self::PartialHeader | Self::PartialLength => followed_by(usual, &[Codec::NONE]),
            Self::OldFormat(_) => followed_by(usual, &[Codec::GZIP, Codec::NONE]),
        }
    }

    fn encode(self, carrier: Carrier, batches: &[RecordBatch]) -> Option<Vec<u8>> {
        let (last, earlier) = batches.split_last()?;
        let earlier_magic = if let Self::OldFormat(magic) = self { magic } else { carrier.magic };
        let mut bytes = Vec::new();
        for batch in earlier {
            bytes.extend(encode_as(batch, earlier_magic, None)?);
        }
        let framing = if let Self::Framed(framing) = self { Some(framing) } else { None };
        let last = encode_as(last, carrier.magic, framing)?;
        // A broker cuts the last batch wherever the consumer's limit of bytes is reached.
        let kept = match self {
            Self::PartialBatch => last.len() - 5,
            Self::PartialHeader => 20,
            Self::PartialLength => 10,
            _ => last.len(),
        };
        bytes.extend(last.get(..kept)?);
        Some(bytes)
    }
}

/// A message that carries records.
#[derive(Debug, Clone, Copy)]
struct Carrier {
    is_fetched: bool,
    /// The newest format that it allows.
    magic: u8,
}

impl Carrier {
    fn of(plan: &Plan) -> Option<Self> {
        let is_fetched = match &*plan.name {
            "ProduceRequest" => false,
            "FetchResponse" => true,
            _ => return None,
        };
        Some(Self { is_fetched, magic: newest_magic(plan) })
    }

    /// The batch of an idempotent producer. Only a broker gives it an offset and a leader epoch.
    fn batch(self, records: Vec<Record>) -> RecordBatch {
        let (base_offset, partition_leader_epoch) = if self.is_fetched { (FETCH_OFFSET, 5) } else { (0, -1) };
        RecordBatch {
            partition_leader_epoch,
            producer_id: PRODUCER_ID,
            producer_epoch: 2,
            base_sequence: 17,
            ..RecordBatch::new(base_offset, TIME, records)
        }
    }
}

/// Marks the batch of a Produce request as transactional if the request has a transactional id.
pub(super) fn match_transactional_id(plan: &Plan, body: &mut Instance) {
    let Some(carrier) = Carrier::of(plan) else { return };
    if matches!(body.at_mut(plan, "transactionalId"), Some(Datum::String(Some(_))))
        && let Some(records) = body.at_mut(plan, &format!("{PRODUCED}.records"))
    {
        *records = Datum::Records(Some(transactional(carrier.batch(orders(1)), Codec::NONE).encode()));
    }
}

fn orders(count: i64) -> Vec<Record> {
    let order = |number: i64| Record {
        timestamp_delta: 10 * number,
        key: Some(format!("order-{}", 1001 + number).into_bytes()),
        value: Some(format!("{{\"total\":{}}}", 42 + number).into_bytes()),
        ..Record::default()
    };
    (0..count).map(order).collect()
}

/// Records that exceed the first block of snappy-java, the smallest one of LZ4, or else a varint of two bytes.
fn large(codec: Codec) -> Vec<Record> {
    let block = match codec {
        Codec::SNAPPY => 32 << 10,
        Codec::LZ4 => 64 << 10,
        _ => 16 << 10,
    };
    let mut records = orders(2);
    records.insert(1, Record { value: Some(b"0123456789abcdef".repeat(block / 16)), ..Record::default() });
    records
}

fn null_records() -> Vec<Record> {
    let contents = [(None, Some("no key")), (Some("tombstone"), None), (Some(""), Some("")), (None, None)];
    let record = |(key, value): (Option<&str>, Option<&str>)| Record {
        key: key.map(Vec::from),
        value: value.map(Vec::from),
        ..Record::default()
    };
    contents.map(record).into()
}

fn records_with_headers() -> Vec<Record> {
    let headers = [
        ("trace", Some(b"first".to_vec())),
        ("null", None),
        ("trace", Some(b"second".to_vec())),
        ("empty", Some(Vec::new())),
        ("", Some(b"no key".to_vec())),
        ("\u{e9}\u{20ac}\u{1f600}", Some(binary(3))),
    ];
    let mut records = orders(1);
    records.insert(0, Record { headers: headers.map(|(key, value)| (key.into(), value)).into(), ..Record::default() });
    records
}

/// 64 is the lowest number whose zigzag varint takes two bytes.
fn long_records() -> Vec<Record> {
    let mut headers = vec![(b"h".to_vec(), None); 63];
    headers.push((vec![b'k'; 64], Some(binary(64))));
    let mut records = vec![Record::default(); 64];
    records.push(Record { key: Some(binary(64)), value: Some(binary(300)), headers, ..Record::default() });
    records
}

fn unordered_records() -> Vec<Record> {
    let deltas = [0, -1, 1 << 33, -(1 << 33), 64];
    orders(5).into_iter().zip(deltas).map(|(record, timestamp_delta)| Record { timestamp_delta, ..record }).collect()
}

fn transactional(batch: RecordBatch, codec: Codec) -> RecordBatch {
    RecordBatch { attributes: TRANSACTIONAL | i16::from(codec.0), ..batch }
}

/// A batch, and the control batch that ends its transaction.
fn with_marker(batch: RecordBatch, is_commit: bool) -> Vec<RecordBatch> {
    const VERSION: [u8; 2] = [0, 0];
    const COORDINATOR_EPOCH: i32 = 3;
    let key = [VERSION, i16::from(is_commit).to_be_bytes()].concat();
    let value = [VERSION.as_slice(), &COORDINATOR_EPOCH.to_be_bytes()].concat();
    let record = Record { key: Some(key), value: Some(value), ..Record::default() };
    let marker = RecordBatch {
        attributes: TRANSACTIONAL | CONTROL,
        partition_leader_epoch: batch.partition_leader_epoch,
        producer_id: batch.producer_id,
        producer_epoch: batch.producer_epoch,
        ..RecordBatch::new(next_offset(&batch), TIME + 100, vec![record])
    };
    vec![batch, marker]
}

/// Takes the base and the maximum of the timestamps from the records that remain, as the cleaner does.
fn with_times_of_records(mut batch: RecordBatch) -> RecordBatch {
    let delta = |record: Option<&Record>| record.map_or(0, |record| record.timestamp_delta);
    batch.max_timestamp = batch.base_timestamp + delta(batch.records.last());
    let first = batch.base_timestamp + delta(batch.records.first());
    with_base_timestamp(batch, first)
}

/// Makes the last record a tombstone that may be removed after a day (KIP-534).
fn with_delete_horizon(mut batch: RecordBatch) -> RecordBatch {
    const DAY: i64 = 86_400_000;
    batch.attributes |= DELETE_HORIZON;
    if let Some(last) = batch.records.last_mut() {
        last.value = None;
    }
    with_base_timestamp(batch, TIME + DAY)
}

/// Changes the deltas too, so that the records keep their timestamps.
fn with_base_timestamp(mut batch: RecordBatch, base_timestamp: i64) -> RecordBatch {
    for record in &mut batch.records {
        record.timestamp_delta += batch.base_timestamp - base_timestamp;
    }
    RecordBatch { base_timestamp, ..batch }
}

fn next_offset(batch: &RecordBatch) -> i64 {
    batch.base_offset + i64::from(batch.last_offset_delta) + 1
}

/// Encodes a batch, or in the formats 0 and 1 its records as messages.
fn encode_as(batch: &RecordBatch, magic: u8, framing: Option<CodecFraming>) -> Option<Vec<u8>> {
    if magic >= 2 {
        return batch.encode_compressed(framing).ok();
    }
    let is_append_time = batch.attributes & LOG_APPEND_TIME != 0;
    let flags = (batch.attributes & LOG_APPEND_TIME).to_le_bytes()[0];
    let message = |record: &Record| {
        let timestamp =
            if is_append_time { batch.max_timestamp } else { batch.base_timestamp + record.timestamp_delta };
        LegacyMessage {
            offset: batch.base_offset + i64::from(record.offset_delta),
            attributes: flags,
            timestamp: (magic == 1).then_some(timestamp),
            key: record.key.clone(),
            value: record.value.clone(),
        }
    };
    let mut messages: Vec<LegacyMessage> = batch.records.iter().map(message).collect();
    let codec = Codec::from_attributes(batch.attributes);
    if codec == Codec::NONE {
        return Some(messages.iter().flat_map(LegacyMessage::encode).collect());
    }
    let (first_offset, last_offset) = (messages.first()?.offset, messages.last()?.offset);
    let timestamp = messages.iter().filter_map(|message| message.timestamp).max();
    // In format 1, the inner offsets are relative (KIP-31), and only the wrapper has the broker's time (KIP-32).
    if magic == 1 {
        for message in &mut messages {
            message.offset -= first_offset;
            if is_append_time {
                message.attributes = 0;
                message.timestamp = Some(-1);
            }
        }
    }
    let wrapper = LegacyMessage {
        offset: last_offset,
        attributes: flags | codec.0,
        timestamp,
        key: None,
        value: Some(compress(codec, magic, messages.iter().flat_map(LegacyMessage::encode).collect()).ok()?),
    };
    Some(wrapper.encode())
}
