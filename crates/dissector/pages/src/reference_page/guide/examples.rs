//! Encodes and decodes the examples of guides.

use std::sync::LazyLock;

use kafkascope_base::units::byte_count;
use kafkascope_protocol::dissect::{DecodeOptions, Tree, dissect_payload};
use kafkascope_protocol::encode::{self, Header};
use kafkascope_protocol::protocol::{ApiKey, Catalog, SchemaKind, Side};
use kafkascope_render::schema_text::write_schema;
use serde_json::Value;

use super::super::{MessageExample, SampleValues};
use super::Block;

/// The built-in schemas, and the made-up structs in `samples.json`. Guides describe Kafka's protocol, so the user's
/// schemas don't apply.
pub(crate) static CATALOG: LazyLock<Catalog> = LazyLock::new(|| {
    let mut catalog = Catalog::builtin();
    for sample in serde_json::from_str::<Vec<Value>>(include_str!("samples.json")).unwrap_or_default() {
        // A guide whose sample is missing can't be built, which the tests notice.
        let _ = catalog.overlay_text("samples.json", sample.to_string());
    }
    catalog
});

/// A request or response. `values` has the form of the JSON output; missing fields get their defaults.
pub(super) fn message(name: &str, version: i16, values: &Value) -> Option<Block> {
    let plan = CATALOG.plan(name, version)?;
    let side = if plan.kind == SchemaKind::Request { Side::Request } else { Side::Response };
    let body = encode::from_json(CATALOG.schema_for(name, version)?, plan, values).ok()?;
    let header = Header { correlation_id: 7, client_id: Some(b"app".to_vec()), tagged: Vec::new() };
    let frame = encode::frame(&CATALOG, ApiKey(plan.api_key?), side, version, &header, &body).ok()?;
    let example = MessageExample::of_frame(&CATALOG, plan, side, frame, SampleValues::Typical)?;
    Some(Block::Example(Box::new(example)))
}

/// A struct from `samples.json`, without frame and header. Its version 1 is flexible.
pub(super) fn sample(headline: &str, name: &str, version: i16, values: &Value) -> Option<Block> {
    let plan = CATALOG.plan(name, version)?;
    let bytes = payload(name, version, values)?;
    let mut tree = Tree::with_options(DecodeOptions::new(&CATALOG));
    dissect_payload(plan, &bytes, &mut tree);
    let headline = format!("{headline}, {}", byte_count(bytes.len() as u64));
    let title = ("Example".to_owned(), String::new());
    let example = MessageExample::of_tree(&CATALOG, plan, (headline, title), bytes, tree, SampleValues::Typical)?;
    Some(Block::Example(Box::new(example)))
}

/// Record batches or a message set.
pub(super) fn records(headline: &str, bytes: Vec<u8>) -> Option<Block> {
    let example = MessageExample::of_records(&CATALOG, headline, bytes, SampleValues::Typical)?;
    Some(Block::Example(Box::new(example)))
}

/// Encodes a struct that isn't a request or response, with the version before it if it has one.
pub(super) fn payload(name: &str, version: i16, values: &Value) -> Option<Vec<u8>> {
    let plan = CATALOG.plan(name, version)?;
    let instance = encode::from_json(CATALOG.schema_for(name, version)?, plan, values).ok()?;
    encode::payload(plan, &encode::prefix(plan), &instance).ok()
}

pub(super) fn schema(name: &str) -> Option<Block> {
    let mut text = String::new();
    write_schema(&mut text, &CATALOG.glossary().explain(CATALOG.schema(name)?.clone()));
    Some(Block::Schema(name.to_owned(), text))
}
