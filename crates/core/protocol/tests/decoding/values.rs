//! Keys and values with schemas. Every value that a test decodes is also checked for what holds for all of them.

mod ecosystem;
mod framings;
mod limits;
mod lookups;
mod mapping;
mod random;
mod registries;
mod schemaless;

use std::sync::LazyLock;

use kafkascope_base::text::is_unsafe;
use kafkascope_protocol::dissect::{DecodeOptions, Decoders, Tree, dissect_records};
use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_render::json::{JsonWriter, close_bracket};
use kafkascope_render::tree_formatter::TreeFormatter;
use kafkascope_render::tree_text::{TreeOptions, write_tree};
use kafkascope_testing::json::Json;
use serde_json::Value;

static CATALOG: LazyLock<Catalog> = LazyLock::new(Catalog::builtin);

/// What became of a value.
#[derive(Debug, PartialEq)]
struct Decoded {
    json: Option<Value>,
    note: Option<String>,
    /// Size of the tree.
    nodes: usize,
    /// The tree as text.
    tree: String,
}

impl Decoded {
    #[track_caller]
    fn whole(self) -> Value {
        assert_eq!(self.note, None);
        self.json.expect("not decoded")
    }

    #[track_caller]
    fn note(self) -> String {
        self.note.unwrap_or_else(|| panic!("no note: {:?}", self.json))
    }
}

/// Decoders with a rule for all values, in which `FILE` has a schema.
fn with_rule(format: &str, schema: &str) -> Decoders {
    let folder = tempfile::tempdir().unwrap();
    let name = if format.starts_with("avro") { "schema.avsc" } else { "schema.proto" };
    std::fs::write(folder.path().join(name), schema).unwrap();
    let mut decoders = Decoders::default();
    decoders.add_in(&format!("*:value={}", format.replace("FILE", name)), folder.path()).unwrap();
    decoders
}

fn avro(schema: &str) -> Decoders {
    with_rule("avro:FILE", schema)
}

fn protobuf(schema: &str) -> Decoders {
    with_rule("protobuf:FILE", schema)
}

/// Decodes data whose schema is named in a header, so that it is never taken for a prefix.
fn framed(decoders: &Decoders, data: &[u8]) -> Decoded {
    with_headers(decoders, data, &[("__value_schema_id", b"\0\0\0\0\x01")])
}

fn decode(decoders: &Decoders, bytes: &[u8]) -> Decoded {
    with_headers(decoders, bytes, &[])
}

fn with_headers(decoders: &Decoders, bytes: &[u8], headers: &[(&str, &[u8])]) -> Decoded {
    let headers = headers.iter().map(|(name, value)| (name.as_bytes().to_vec(), Some(value.to_vec()))).collect();
    let record = Record { value: Some(bytes.to_vec()), headers, ..Record::default() };
    first_value(decoders, &RecordBatch::new(0, 0, vec![record]).encode())
}

/// Decodes batches. Their leaves must tile all bytes, their JSON must have unique keys, and all text must be safe.
fn first_value(decoders: &Decoders, batches: &[u8]) -> Decoded {
    let options = DecodeOptions { decoders: Some(decoders), ..DecodeOptions::new(&CATALOG) };
    let mut tree = Tree::with_options(options);
    assert_eq!(dissect_records(batches, &mut tree).faults, 0, "a value never makes its batch invalid");
    let mut ends = vec![0; tree.buffers().len() + 1];
    for node in tree.nodes().iter().filter(|node| node.is_leaf()) {
        let end = std::mem::replace(&mut ends[node.span.buffer as usize], node.span.end() as usize);
        assert_eq!(node.span.start as usize, end, "gap or overlap in {batches:02x?}");
    }
    assert!(ends.into_iter().eq([batches.len()].into_iter().chain(tree.buffers().iter().map(Vec::len))));

    let (catalog, title) = (&*CATALOG, ("Records", "records"));
    let formatter =
        TreeFormatter { catalog, tree: &tree, frame: batches, title, sample: false, is_brief: false, topics: None };
    let mut text = String::new();
    write_tree(&mut text, &formatter, TreeOptions::default());
    assert_eq!(text.lines().count(), tree.nodes().len());

    let mut json = vec![b'['];
    dissect_records(batches, &mut JsonWriter::new(options, &mut json).in_array());
    close_bracket(&mut json, b']');
    let json = String::from_utf8(json).unwrap();
    Json::read(json.as_bytes()).unwrap_or_else(|error| panic!("{error}: {json}"));
    assert!(!text.lines().chain([&*json]).any(|line| line.chars().any(is_unsafe)), "{text:?} {json:?}");
    let record = &serde_json::from_str::<Value>(&json).unwrap()[0]["records"][0];
    assert!(record.is_object(), "{json}");
    let note = record["_decodeNotes"]["value"].as_str().map(str::to_owned);
    Decoded { json: record["_decoded"].get("value").cloned(), note, nodes: tree.nodes().len(), tree: text }
}

fn varint(mut number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}

fn zigzag(number: i64) -> Vec<u8> {
    varint((number << 1 ^ number >> 63) as u64)
}
