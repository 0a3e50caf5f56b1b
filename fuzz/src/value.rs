//! Compiles the start of the input as a schema, and decodes the rest as a record's value.

use std::sync::Arc;

use kafkascope::dissect::{DecodeOptions, Decoders};
use kafkascope::encode::{Record, RecordBatch};
use kafkascope_protocol::values::registry::{LookupError, Reference, Registered, Registry, SchemaId, SchemaType};

use super::check_text;
use super::frame::{Way, check_decoded};

/// The input is a schema, a zero byte and Avro data.
pub fn avro(data: &[u8]) {
    run(SchemaType::Avro, data);
}

/// The input is a `.proto` file, a zero byte, message indexes and a message.
pub fn protobuf(data: &[u8]) {
    run(SchemaType::Protobuf, data);
}

fn run(ty: SchemaType, data: &[u8]) {
    let mut parts = data.splitn(2, |byte| *byte == 0);
    let text = String::from_utf8_lossy(parts.next().unwrap_or_default()).into_owned();
    let mut decoders = Decoders::default();
    decoders.set_registry(Arc::new(OneSchema(Registered { ty, text, references: Vec::new() })));
    let value = [&[0, 0, 0, 0, 1], parts.next().unwrap_or_default()].concat();
    let batch = RecordBatch::new(0, 0, vec![Record { value: Some(value), ..Record::default() }]).encode();
    let decoding = DecodeOptions { decoders: Some(&decoders), ..DecodeOptions::new(super::catalog()) };
    check_decoded(decoding, &Way::Records, &batch);
    for problem in decoders.problems() {
        check_text(&problem);
    }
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
