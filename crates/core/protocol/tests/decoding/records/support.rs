//! Messages with records, their JSON, and the invariants of their trees.

use std::io::Write;

use kafkascope_protocol::dissect::{
    DecodeOptions, DecodeOutcome, Fault, MessageLayout, Node, NodeKind, Part, Scope, Tree, dissect,
};
use kafkascope_protocol::encode::{self, Datum, Header, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_render::json::{JsonWriter, close_bracket};
use kafkascope_testing::json::Json;
use kafkascope_testing::{hex, oracle};

/// A message from the oracle, with its records as decoded by Kafka.
pub(crate) struct Message<'c> {
    pub(crate) name: String,
    pub(crate) frame: Vec<u8>,
    pub(crate) layout: MessageLayout<'c>,
    pub(crate) line: &'static Json,
}

impl<'c> Message<'c> {
    /// All messages in the oracle with records.
    pub(crate) fn all(catalog: &'c Catalog) -> Vec<Self> {
        let messages = oracle().iter().filter(|line| *line.at("records") != Json::Null);
        messages.enumerate().map(|(index, line)| Self::new(catalog, index, line)).collect()
    }

    fn new(catalog: &'c Catalog, index: usize, line: &'static Json) -> Self {
        let side = if line.at("type").text() == Some("request") { Side::Request } else { Side::Response };
        let number = |name: &str| line.at(name).int().unwrap() as i16;
        let (key, version) = (ApiKey(number("api_key")), number("version"));
        let frame = hex(line.at("frame_hex").text().unwrap());
        let name = format!("{} v{version} {} ({index})", line.at("api").text().unwrap(), side.as_str());
        Self { name, frame, layout: layout(catalog, key, side, version), line }
    }

    /// The records fields that start with complete batches.
    pub(crate) fn fields(&self) -> impl Iterator<Item = &Json> {
        self.line.at("records").elements().iter().filter(|field| *field.at("aligned") == Json::Bool(true))
    }
}

pub(crate) fn layout(catalog: &Catalog, key: ApiKey, side: Side, version: i16) -> MessageLayout<'_> {
    MessageLayout::new(catalog, catalog.api_plan(key, side, version).unwrap(), side)
}

/// Encodes a Fetch response v4 with one partition.
pub(crate) fn fetched<'c>(catalog: &'c Catalog, records: &[u8]) -> (MessageLayout<'c>, Vec<u8>) {
    fetched_from(catalog, "", records)
}

/// Like [`fetched`], with a topic.
pub(crate) fn fetched_from<'c>(catalog: &'c Catalog, topic: &str, records: &[u8]) -> (MessageLayout<'c>, Vec<u8>) {
    let (key, side, version) = (ApiKey::FETCH, Side::Response, 4);
    let plan = catalog.api_plan(key, side, version).unwrap();
    let mut body = encode::minimal(plan);
    *body.at_mut(plan, "responses[0].topic").unwrap() = Datum::text(topic);
    *body.at_mut(plan, "responses[0].partitions[0].records").unwrap() = Datum::Records(Some(records.to_vec()));
    let frame = encode::frame(catalog, key, side, version, &Header::default(), &body).unwrap();
    (layout(catalog, key, side, version), frame)
}

/// Exports a message. Returns the JSON and the faults.
pub(crate) fn json(catalog: &Catalog, layout: &MessageLayout<'_>, frame: &[u8]) -> (Json, Vec<Fault>) {
    let mut out = b"{".to_vec();
    let mut writer = JsonWriter::new(DecodeOptions { show_secrets: true, ..DecodeOptions::new(catalog) }, &mut out);
    dissect(layout, frame, &mut writer);
    let faults = writer.into_faults();
    close_bracket(&mut out, b'}');
    let json = Json::read(&out).unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(&out)));
    (json, faults)
}

/// The value at a path in a message.
pub(crate) fn at<'j>(json: &'j Json, path: &str) -> &'j Json {
    path.split(['.', '[']).fold(json, |json, step| match step.strip_suffix(']') {
        Some(index) => &json.elements()[index.parse::<usize>().unwrap()],
        None => json.at(step),
    })
}

/// Decodes a message and checks its tree.
pub(crate) fn tree<'c>(catalog: &'c Catalog, layout: &MessageLayout<'c>, frame: &[u8]) -> (Tree<'c>, DecodeOutcome) {
    let mut tree = Tree::with_options(DecodeOptions::new(catalog));
    let outcome = dissect(layout, frame, &mut tree);
    check(&tree, frame);
    assert!(crate::has_first_fault(&tree, outcome.faults));
    (tree, outcome)
}

/// Checks the invariants of trees: leaves cover every byte of each buffer exactly once, nodes are inside their parents,
/// and every decompressed buffer has a node directly after its compressed bytes.
pub(crate) fn check(tree: &Tree<'_>, frame: &[u8]) {
    let nodes = tree.nodes();
    let lengths: Vec<usize> = std::iter::once(frame.len()).chain(tree.buffers().iter().map(Vec::len)).collect();
    let mut ends = vec![0; lengths.len()];
    let mut inflated = 0;
    for (index, node) in nodes.iter().enumerate() {
        let buffer = node.span.buffer as usize;
        if node.is_leaf() {
            assert_eq!(node.span.start, ends[buffer], "{index}: {node:?}");
            ends[buffer] = node.span.end();
        }
        if matches!(node.kind, NodeKind::Part(Part::Compressed(_))) && node.descendants > 0 {
            check_container(tree.subtree(index));
        }
        let parent = &nodes[node.parent as usize];
        let last = node.parent + parent.descendants;
        assert!(index == 0 || (node.parent < index as u32 && index as u32 + node.descendants <= last));
        if let NodeKind::Scope(Scope::Inflated(scope)) = node.kind {
            inflated += 1;
            assert_eq!((scope.buffer, scope.size as usize), (inflated, lengths[buffer]), "{scope:?}");
            let compressed = nodes[..index].iter().rev().find(|node| node.is_leaf()).unwrap();
            std::assert_matches!(compressed.kind, NodeKind::Part(Part::Compressed(codec)) if codec == scope.codec);
            // In old messages, the value starts with its length.
            assert!([0, 4].contains(&(compressed.span.len - scope.compressed)), "{scope:?} {compressed:?}");
        } else if !matches!(node.kind, NodeKind::Fault(_)) {
            assert_eq!(node.span.buffer, parent.span.buffer, "{index}: {node:?}");
            assert!(parent.span.start <= node.span.start && node.span.end() <= parent.span.end(), "{index}: {node:?}");
        }
    }
    let ends: Vec<usize> = ends.iter().map(|end| *end as usize).collect();
    assert_eq!(ends, lengths, "the last bytes aren't covered");
}

/// Checks that the innermost rows below compressed data cover it exactly once.
fn check_container(compressed_and_rows: &[Node<'_>]) {
    let whole = compressed_and_rows[0].span;
    let mut end = whole.start;
    for row in compressed_and_rows.iter().filter(|node| matches!(node.kind, NodeKind::Container(_))) {
        assert!(row.span.start == end && row.span.len > 0, "{row:?}");
        if row.descendants == 0 {
            end = row.span.end();
        }
    }
    assert_eq!(end, whole.end());
}

/// Creates a batch of format 2 with arbitrary bytes as its records.
pub(crate) fn batch(attributes: i16, count: i32, records: &[u8]) -> Vec<u8> {
    let mut bytes = RecordBatch { attributes, last_offset_delta: count - 1, ..RecordBatch::default() }.encode();
    bytes[57..].copy_from_slice(&count.to_be_bytes());
    bytes.extend_from_slice(records);
    sealed(bytes)
}

/// Updates the length and checksum of a batch of format 2.
pub(crate) fn sealed(mut batch: Vec<u8>) -> Vec<u8> {
    let length = batch.len() as u32 - 12;
    batch[8..12].copy_from_slice(&length.to_be_bytes());
    let checksum = crc32c::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&checksum.to_be_bytes());
    batch
}

/// Creates a message of format 0 or 1 with timestamp 1000.
pub(crate) fn message(magic: u8, attributes: u8, offset: i64, key: Option<&[u8]>, value: Option<&[u8]>) -> Vec<u8> {
    let mut checked = vec![magic, attributes];
    if magic == 1 {
        checked.extend(1000i64.to_be_bytes());
    }
    for bytes in [key, value] {
        checked.extend(bytes.map_or(-1, |bytes| bytes.len() as i32).to_be_bytes());
        checked.extend_from_slice(bytes.unwrap_or_default());
    }
    let length = checked.len() as u32 + 4;
    [&offset.to_be_bytes(), &length.to_be_bytes()[..], &crc32fast::hash(&checked).to_be_bytes(), &checked].concat()
}

/// Compresses bytes with a codec of Kafka, given by number.
pub(crate) fn compress(codec: i16, bytes: &[u8]) -> Vec<u8> {
    match codec {
        0 => bytes.to_vec(),
        1 => {
            let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
            encoder.write_all(bytes).unwrap();
            encoder.finish().unwrap()
        }
        2 => snap::raw::Encoder::new().compress_vec(bytes).unwrap(),
        3 => {
            let mut encoder = lz4_flex::frame::FrameEncoder::new(Vec::new());
            encoder.write_all(bytes).unwrap();
            // Keeps the content size out of the header, as Kafka's writer does.
            encoder.flush().unwrap();
            encoder.finish().unwrap()
        }
        4 => zstd::bulk::compress(bytes, 3).unwrap(),
        _ => panic!("unknown codec {codec}"),
    }
}
