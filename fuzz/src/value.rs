//! Compiles the start of the input as a schema, and decodes the rest as a record's value.

use std::sync::Arc;

use kafkascope_base::json_syntax::is_json;
use kafkascope_protocol::dissect::{DecodeOptions, Decoders, MessageLayout};
use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::record_schemas::registry::{
    LookupError, Payload, Reference, Registered, Registry, SchemaId, SchemaType,
};
use serde_json::value::RawValue;

use super::check_text;
use super::frame::{Way, check_decoded};

/// The input is a schema, a zero byte and Avro data. It is also tried as a JSON Schema and JSON.
pub fn avro(data: &[u8]) {
    run(SchemaType::Avro, data);
    run(SchemaType::Json, data);
    for text in String::from_utf8_lossy(data).split('\0') {
        assert_eq!(is_json(text), serde_json::from_str::<&RawValue>(text).is_ok(), "{text:?}");
    }
}

/// The input is a `.proto` file, a zero byte, message indexes and a message.
pub fn protobuf(data: &[u8]) {
    run(SchemaType::Protobuf, data);
}

fn run(ty: SchemaType, data: &[u8]) {
    let mut parts = data.splitn(2, |byte| *byte == 0);
    let text = String::from_utf8_lossy(parts.next().unwrap_or_default()).into_owned();
    let mut decoders = Decoders::default();
    decoders.set_registry(Arc::new(OneSchema(Registered {
        ty,
        text,
        references: Vec::new(),
        payload: Payload::Plain,
    })));
    let value = [&[0, 0, 0, 0, 1], parts.next().unwrap_or_default()].concat();
    let batch = RecordBatch::new(0, 0, vec![Record { value: Some(value.clone()), ..Record::default() }]).encode();
    let decoding = DecodeOptions { decoders: Some(&decoders), ..DecodeOptions::new(super::catalog()) };
    check_decoded(decoding, &Way::Records, &batch);
    check_layouts(decoding, data, &value);
    if ty == SchemaType::Protobuf {
        let mut schemaless = Decoders::default();
        assert_eq!(schemaless.add("protobuf"), Ok(()));
        check_decoded(DecodeOptions { decoders: Some(&schemaless), ..decoding }, &Way::Records, &batch);
    }
    for problem in decoders.problems() {
        check_text(&problem);
    }
}

/// Produces the input to a topic of Kafka Streams or MirrorMaker: after a schema id, and split into key and value.
fn check_layouts(decoding: DecodeOptions<'_>, data: &[u8], framed: &[u8]) {
    const TOPICS: [&str; 7] = [
        "a-changelog",
        "a-repartition",
        "a-subscription-store-changelog",
        "a-subscription-response-topic",
        "heartbeats",
        "a.checkpoints.internal",
        "mm2-offset-syncs.a.internal",
    ];
    let Some((&[topic, split], rest)) = data.split_first_chunk() else { return };
    let topic = TOPICS[usize::from(topic) % TOPICS.len()];
    let bare = framed.get(5..).unwrap_or_default();
    let pairs = [(framed, framed), (bare, bare), rest.split_at(rest.len().min(split.into()))];
    let record =
        |(key, value): (&[u8], &[u8])| Record { key: Some(key.into()), value: Some(value.into()), ..Record::default() };
    let batch = RecordBatch::new(0, 0, pairs.map(record).into()).encode();
    // The header of version 3, acks, the timeout and one topic.
    let start = b"\0\0\0\x03\0\0\0\0\xff\xff\xff\xff\0\x01\0\0\0\0\0\0\0\x01";
    let (name_length, batch_length) = ((topic.len() as u16).to_be_bytes(), (batch.len() as u32).to_be_bytes());
    let frame = [start, &name_length[..], topic.as_bytes(), &[0, 0, 0, 1, 0, 0, 0, 0], &batch_length, &batch].concat();
    let Some(plan) = decoding.catalog.plan("ProduceRequest", 3) else { return };
    let layout = MessageLayout { has_size: false, ..MessageLayout::new(decoding.catalog, plan, Side::Request) };
    check_decoded(decoding, &Way::Message(layout), &frame);
}

#[derive(Debug)]
struct OneSchema(Registered);

impl Registry for OneSchema {
    fn schema(&self, _: SchemaId, _: Option<&str>) -> Result<Registered, LookupError> {
        Ok(self.0.clone())
    }

    fn reference(&self, _: &Reference) -> Result<Registered, LookupError> {
        Err(LookupError::Missing)
    }

    fn is_remote(&self) -> bool {
        false
    }
}
