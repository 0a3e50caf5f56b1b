//! The lines of a tree for keys and values that have a schema, or seem to name one.

use std::fmt::Write;

use kafkascope_base::text::{sanitize, write_quoted};
use kafkascope_base::units::{integer, write_byte_count};
use kafkascope_protocol::datum::schemaless;
use kafkascope_protocol::dissect::{Decoders, Format, NodeKind, Part, SchemaValue, Tree, ValueProblem};
use kafkascope_protocol::protocol::Plan;
use kafkascope_protocol::values::framing::{Framing, Marker, likely_id, message_name};
use kafkascope_protocol::values::headers::{IdSpace, SchemaHeader};
use kafkascope_protocol::values::schemaless::is_schemaless_plan;
use kafkascope_protocol::wire;

use crate::json;
use crate::leaf::{PartTitle, declared_type, write_marker};
use crate::node_line::{NodeLine, write_content, write_size_and_start};

/// Fills in all but the name of a key or value whose fields follow.
pub(super) fn fill_decoded(line: &mut NodeLine, value: &SchemaValue<'_, '_>) {
    line.ty.push_str(value.root().map_or("bytes", |root| &root.name));
    write_byte_count(&mut line.value, value.bytes.len() as u64);
    let note = &mut line.note;
    note.push_str(value.reading.schema.map_or("", |schema| &*schema.plan.name));
    // The data in a layout has a line of its own.
    if value.has_layout() {
        return;
    }
    // Writing into a string cannot fail.
    let _ = match value.reading.framing {
        Framing::Bare => Ok(()),
        Framing::Delimited(_) => note.write_str(", length-delimited"),
        Framing::Header(id) => write!(note, ", schema {id} in a header"),
        Framing::SingleObject(_) => note.write_str(", single-object encoding"),
        framing => framing.id().map_or(Ok(()), |id| write!(note, ", schema {id}")),
    };
    if let Some(remark) = value.remark() {
        let _ = write!(note, "; {remark}");
    }
}

/// The readable form of JSON that Kafka Connect wrote, for a node with these bytes.
pub(super) fn readable_json(tree: &Tree<'_>, frame: &[u8], index: usize, bytes: &[u8]) -> Option<String> {
    /// The markers of a framing come between a value and its content.
    const MAX_MARKERS: usize = 8;
    let is_record_part = tree.nodes().get(index)?.kind.member()?.field()?.is_record_part();
    match (tree.format_of(index), is_record_part) {
        (None | Some(Format::Json), true) => json::readable_bytes(Format::Json, bytes),
        (Some(Format::Json), false) if tree.value_plan(index).is_some() => {
            let value = (0..index).rev().take(MAX_MARKERS).find_map(|outer| tree.schema_value(frame, outer))?;
            json::readable_value(&value)
        }
        _ => None,
    }
}

/// Fills in a Protobuf field that isn't in the schema. Without a schema, all that its wire type allows is shown.
pub(super) fn fill_unknown_field(
    line: &mut NodeLine,
    tree: &Tree<'_>,
    (index, plan): (usize, &Plan),
    number: u32,
    bytes: &[u8],
) {
    line.name.push_str("field_");
    integer(&mut line.name, number);
    if !is_schemaless_plan(plan) {
        line.ty.push_str("bytes");
        write_size_and_start(&mut line.value, bytes);
        line.note.push_str("not in the schema, or not with this wire type");
        return;
    }
    let key = index.checked_sub(1).and_then(|key| tree.nodes().get(key));
    if let Some(NodeKind::Part(Part::FieldKey { wire, .. })) = key.map(|key| key.kind)
        && let Some((ty, value, note)) = schemaless::readings(wire, bytes)
    {
        line.ty.push_str(ty);
        line.value.push_str(&value);
        line.note.push_str(&note);
        return;
    }
    line.ty.push_str("bytes");
    write_content(&mut line.value, bytes);
    line.note.push_str("text, bytes, numbers or a message");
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
    let (part, header) = SchemaHeader::read(tree.bytes(frame, name.span), bytes)?;
    let hint = if header.id_space == IdSpace::Global { "" } else { hint };
    Some(format!("the {} has schema {}{hint}", part.name(), header.id))
}

/// Fills in a marker with these bytes.
pub(super) fn fill_marker(
    line: &mut NodeLine,
    tree: &Tree<'_>,
    index: usize,
    (marker, number): (Marker, i64),
    bytes: &[u8],
) {
    let PartTitle { name, ty } = PartTitle::of(Part::Marker(marker, number), bytes);
    line.name.push_str(name);
    line.ty.push_str(ty);
    line.note.push_str(marker_note(marker, number));
    match marker {
        Marker::MessageName => write_quoted(&mut line.value, wire::read(bytes, message_name).unwrap_or_default()),
        Marker::Branch if let Some(branch) = tree.nodes().get(index + 1).and_then(|next| next.kind.member()) => {
            integer(&mut line.value, number);
            line.value.extend([" (", declared_type(branch), ")"]);
        }
        _ => write_marker(&mut line.value, marker, number, bytes),
    }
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
