//! The lines of a tree for keys and values that have a schema, or seem to name one.

use kafkascope_base::text::{display_bytes, display_text, sanitize};
use kafkascope_base::units::byte_count;
use kafkascope_protocol::datum::schemaless;
use kafkascope_protocol::dissect::{Decoders, Format, NodeKind, Part, SchemaValue, Tree, ValueProblem};
use kafkascope_protocol::protocol::Plan;
use kafkascope_protocol::values::framing::{Framing, Marker, SchemaHeader, likely_id, message_name};
use kafkascope_protocol::values::schemaless::is_schemaless_plan;
use kafkascope_protocol::wire;

use crate::leaf::{PartTitle, declared_type, write_marker};
use crate::node_line::{NodeLine, display_content};

/// The line of a key or value whose fields follow.
pub(super) fn decoded_line(name: String, value: &SchemaValue<'_, '_>) -> NodeLine {
    let format = value.reading.schema.map_or("", |schema| &*schema.plan.name);
    let framing = match value.reading.framing {
        Framing::Bare => String::new(),
        Framing::Delimited(_) => ", length-delimited".to_owned(),
        Framing::Header(id) => format!(", schema {id} in a header"),
        Framing::SingleObject(_) => ", single-object encoding".to_owned(),
        framing => framing.id().map(|id| format!(", schema {id}")).unwrap_or_default(),
    };
    let ty = value.root().map_or("bytes", |root| &root.name).to_owned();
    let note = match value.remark() {
        // The data in a layout has a line of its own.
        _ if value.has_layout() => format.to_owned(),
        Some(remark) => format!("{format}{framing}; {remark}"),
        None => format!("{format}{framing}"),
    };
    NodeLine { name, ty, value: byte_count(value.bytes.len() as u64), note }
}

/// The readable form of JSON that Kafka Connect wrote, for a node with these bytes.
pub(super) fn readable_json(tree: &Tree<'_>, frame: &[u8], index: usize, bytes: &[u8]) -> Option<String> {
    /// The markers of a framing come between a value and its content.
    const MAX_MARKERS: usize = 8;
    let is_record_part = tree.nodes().get(index)?.kind.member()?.field()?.is_record_part();
    match (tree.format_of(index), is_record_part) {
        (None | Some(Format::Json), true) => Format::Json.readable(bytes),
        (Some(Format::Json), false) if tree.value_plan(index).is_some() => {
            (0..index).rev().take(MAX_MARKERS).find_map(|outer| tree.schema_value(frame, outer))?.readable()
        }
        _ => None,
    }
}

/// The line of a Protobuf field that isn't in the schema. Without a schema, all that its wire type allows is shown.
pub(super) fn unknown_field_line(
    tree: &Tree<'_>,
    (index, plan): (usize, &Plan),
    number: u32,
    bytes: &[u8],
) -> NodeLine {
    let name = format!("field_{number}");
    if !is_schemaless_plan(plan) {
        let value = format!("{} {}", byte_count(bytes.len() as u64), display_bytes(bytes)).trim_end().to_owned();
        let note = "not in the schema, or not with this wire type".to_owned();
        return NodeLine { name, ty: "bytes".to_owned(), value, note };
    }
    let readings = match index.checked_sub(1).and_then(|key| tree.nodes().get(key)).map(|key| key.kind) {
        Some(NodeKind::Part(Part::FieldKey { wire, .. })) => schemaless::readings(wire, bytes),
        _ => None,
    };
    let (ty, value, note) =
        readings.unwrap_or_else(|| ("bytes", display_content(bytes), "text, bytes, numbers or a message".to_owned()));
    NodeLine { name, ty: ty.to_owned(), value, note }
}

/// What bytes that weren't decoded have to do with a schema.
pub(super) fn schema_note(tree: &Tree<'_>, frame: &[u8], index: usize, bytes: &[u8]) -> Option<String> {
    if let Some(value) = tree.schema_value(frame, index) {
        return value.problem_with(None).as_ref().map(ValueProblem::to_string).as_deref().map(sanitize);
    }
    let field = tree.nodes().get(index)?.kind.member()?.field()?;
    let has_registry = tree.decode_options().and_then(|options| options.decoders).is_some_and(Decoders::has_registry);
    let hint = if has_registry { "" } else { "; decode with --registry" };
    if field.is_record_part() {
        return likely_id(bytes).filter(|_| !has_registry).map(|id| format!("probably schema {id}{hint}"));
    }
    // The name of a header comes before the length of its value.
    let name = tree.nodes().get(index.checked_sub(2)?).filter(|_| field.path.ends_with(".Headers.Value"))?;
    let header = SchemaHeader::read(tree.bytes(frame, name.span), bytes)?;
    let hint = if header.indexes.is_some() { hint } else { "" };
    Some(format!("the {} has schema {}{hint}", header.part.name(), header.id))
}

/// The line of a marker with these bytes.
pub(super) fn marker_line(tree: &Tree<'_>, index: usize, (marker, number): (Marker, i64), bytes: &[u8]) -> NodeLine {
    let mut value = String::new();
    match marker {
        Marker::MessageName => value = display_text(wire::read(bytes, message_name).unwrap_or_default()),
        Marker::Branch if let Some(branch) = tree.nodes().get(index + 1).and_then(|next| next.kind.member()) => {
            value = format!("{number} ({})", declared_type(branch));
        }
        _ => write_marker(&mut value, marker, number, bytes),
    }
    let PartTitle { name, ty } = PartTitle::of(Part::Marker(marker, number), bytes);
    NodeLine { name: name.to_owned(), ty: ty.to_owned(), value, note: marker_note(marker, number).to_owned() }
}

fn marker_note(marker: Marker, number: i64) -> &'static str {
    match (marker, number) {
        (Marker::Magic, 0) => "a schema id follows",
        (Marker::Magic, 1) => "a schema GUID follows",
        (Marker::Magic, 3) => "framing of AWS Glue",
        (Marker::Magic, _) => "Avro's single-object encoding",
        (Marker::SchemaId, _) => "id in the schema registry",
        (Marker::Guid, _) => "GUID in the schema registry",
        (Marker::Compression, 0) => "none",
        (Marker::Compression, _) => "zlib",
        (Marker::Fingerprint, _) => "CRC-64-AVRO of the schema",
        (Marker::MessageIndexes, _) => "position of the message in the schema",
        (Marker::MessageNumber, _) => "position among the schema's messages, sorted by name",
        (Marker::MessageName, _) => "message in the schema",
        (Marker::Branch, _) => "selects a type of the union",
        (Marker::BlockCount, 0) => "no more elements",
        (Marker::BlockCount, ..0) => "elements in this block, negated because a size follows",
        (Marker::BlockCount, _) => "elements in this block",
        (Marker::Length, -2) => "the data is the same as that before",
        (Marker::Length, -1) => "null",
        (Marker::Length, _) => "number of bytes of the data",
        (Marker::Format, _) => "selects the layout",
        (Marker::BlockSize, _) => "number of bytes in the block",
    }
}
