//! The reference page of record batches, which are part of messages and of log segments.

use kafkascope_protocol::dissect::{DecodeOptions, Tree, dissect_records};
use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::render::regions::region_runs;

use super::{MessageExample, PageOptions, SampleValues, write_example, write_header};

/// The reference page of a record batch with one record.
#[derive(Debug)]
pub struct BatchPage<'c> {
    /// How the example is built.
    pub intro: String,
    /// Properties of record batches, with their names.
    pub facts: Vec<(&'static str, String)>,
    /// The batch.
    pub batch: MessageExample<'c>,
}

const INTRO: &str = "This page encodes one batch with one record, without a surrounding message";
const MINIMAL: &str = ": the record's key and value and the name and value of its only header are empty, and its \
    offset and timestamp are those of the batch";
const ENCODING: &str = ". Lengths and deltas in records are zigzag varints. If the attributes specify a codec, \
    everything after the record count is compressed as one block.";

impl<'c> BatchPage<'c> {
    /// The only format with record batches.
    pub(crate) const VERSION: i16 = 2;
    pub(crate) const ABOUT: &'static str = "A sequence of records with a common header. Produce requests, Fetch \
        responses and log segments contain record batches.";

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
        let schema = catalog.schema("RecordBatch")?.clone();
        let decoding = DecodeOptions::new(catalog);
        let mut tree = Tree::with_options(decoding);
        dissect_records(&frame, &mut tree);
        let facts = vec![
            ("Format", format!("{} (magic), since Kafka 0.11", Self::VERSION)),
            ("Batch without records", format!("{empty} bytes")),
            ("Record with its length", format!("{} bytes", frame.len() - empty)),
            ("Size", format!("{} bytes", frame.len())),
        ];
        let batch = MessageExample {
            headline: format!("RecordBatch v{} with one Record, {} bytes", Self::VERSION, frame.len()),
            regions: region_runs(&tree),
            history: Vec::new(),
            schema: catalog.glossary().explain(schema),
            title: ("Records".to_owned(), "records".to_owned()),
            header_version: 0,
            has_records: true,
            has_empty_records: false,
            values,
            name: "RecordBatch".to_owned(),
            frame,
            tree,
        };
        let intro = [INTRO, if is_typical { "" } else { MINIMAL }, ENCODING].concat();
        Some(Self { intro, facts, batch })
    }
}

/// Writes a page.
pub fn write_batch_page<'c>(out: &mut String, catalog: &'c Catalog, page: &BatchPage<'c>, options: PageOptions) {
    write_header(out, ("RecordBatch", Some(BatchPage::ABOUT), &page.intro), &page.facts, options);
    write_example(out, catalog, &page.batch, options);
}
