//! The first example in the guide to record batches.

use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::Catalog;

use super::{MessageExample, SampleValues};

/// A record batch with one record.
#[derive(Debug)]
pub struct BatchPage<'c> {
    /// How the example is built.
    pub intro: String,
    /// Properties of record batches, with their names.
    pub facts: Vec<(&'static str, String)>,
    /// The batch.
    pub batch: MessageExample<'c>,
}

const TYPICAL: &str = "This example is one batch with one record, without a surrounding message.";
const MINIMAL: &str = "This example is one batch with one record, without a surrounding message. The record has an \
    empty key, an empty value and one empty header, and the offset and timestamp of the batch.";

impl<'c> BatchPage<'c> {
    /// The only format with record batches.
    pub const VERSION: i16 = 2;

    /// Creates the page. Returns None if the catalog has no record batches.
    pub fn new(catalog: &'c Catalog, values: SampleValues) -> Option<Self> {
        let is_typical = values == SampleValues::Typical;
        let text = |text: &str| if is_typical { text.as_bytes().to_vec() } else { Vec::new() };
        let record = Record {
            key: Some(text("order-1001")),
            value: Some(text("{\"total\":42}")),
            headers: vec![(text("source"), Some(text("web")))],
            ..Record::default()
        };
        let empty = RecordBatch::new(0, 0, Vec::new()).encode().len();
        let (offset, time) = if is_typical { (1042, 1_767_225_600_000) } else { (0, 0) };
        let frame = RecordBatch::new(offset, time, vec![record]).encode();
        let facts = vec![
            ("Format", format!("{} (magic), since Kafka 0.11", Self::VERSION)),
            ("Batch without records", format!("{empty} bytes")),
            ("Record with its length", format!("{} bytes", frame.len() - empty)),
            ("Size", format!("{} bytes", frame.len())),
        ];
        let what = format!("RecordBatch v{} with one Record", Self::VERSION);
        let batch = MessageExample::of_records(catalog, &what, frame, values)?;
        Some(Self { intro: if is_typical { TYPICAL } else { MINIMAL }.to_owned(), facts, batch })
    }
}
