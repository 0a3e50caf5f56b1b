//! The lines of a tree for keys and values that have a schema, or seem to name one.

use kafkascope_base::text::{display_bytes, display_text, sanitize};
use kafkascope_base::units::byte_count;
use kafkascope_protocol::datum::{logical_text, schemaless, semantic_text};
use kafkascope_protocol::dissect::{Decoders, Format, Member, NodeKind, Part, SchemaValue, Tree, Value, ValueProblem};
use kafkascope_protocol::protocol::{Field, Logical, Plan, Type};
use kafkascope_protocol::values::framing::{Framing, Marker, SchemaHeader, likely_id, message_indexes, message_name};
use kafkascope_protocol::values::logical;
use kafkascope_protocol::values::logical::Text;
use kafkascope_protocol::values::schemaless::is_schemaless_plan;
use kafkascope_protocol::wire;
use kafkascope_record_schemas::registry::SchemaId;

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

/// The symbol of an enum, or the text of a logical type.
pub(super) fn label(tree: &Tree<'_>, index: usize, ty: Type, value: Value<'_>) -> Option<String> {
    let is_time = || tree.nodes().get(index)?.kind.member()?.field().map(Field::is_layout_time);
    let logical = match ty {
        Type::Value(_, logical, _) => logical,
        Type::Int64 if is_time()? => Logical::Timestamp(3),
        _ => return None,
    };
    let mut text = Text::new();
    if let Some(semantic) = tree.value_plan(index).and_then(|plan| plan.semantic(ty)) {
        semantic_text(&mut text, semantic, value)?;
        return Some(String::from_utf8_lossy(&text).into_owned());
    }
    match (logical, value) {
        (Logical::None, Value::Int(number)) => tree.value_plan(index)?.symbols(ty)?.get(number).map(str::to_owned),
        (Logical::Duration, Value::Bytes(Some(bytes))) => {
            Some(logical::duration(bytes)?.map(|(unit, number)| format!("{number} {unit}")).join(", "))
        }
        _ => logical_text(&mut text, logical, value).map(|()| String::from_utf8_lossy(&text).into_owned()),
    }
}

/// The line of a marker with these bytes.
pub(super) fn marker_line(tree: &Tree<'_>, index: usize, (marker, number): (Marker, i64), bytes: &[u8]) -> NodeLine {
    let line = |name: &str, ty: &str, value: String, note: &str| NodeLine {
        name: name.to_owned(),
        ty: ty.to_owned(),
        value,
        note: note.to_owned(),
    };
    let plain = number.to_string();
    match marker {
        Marker::Magic => match number {
            0 => line("magic", "int8", plain, "a schema id follows"),
            1 => line("magic", "int8", plain, "a schema GUID follows"),
            3 => line("magic", "int8", plain, "framing of AWS Glue"),
            _ => line("magic", "bytes", format!("{number:04x}"), "Avro's single-object encoding"),
        },
        Marker::SchemaId => line("schema_id", &format!("int{}", bytes.len() * 8), plain, "id in the schema registry"),
        Marker::Guid => {
            let guid = bytes.try_into().map(|guid| SchemaId::Guid(guid).to_string()).unwrap_or_default();
            line("schema_guid", "uuid", guid, "GUID in the schema registry")
        }
        Marker::Compression => line("compression", "int8", plain, if number == 0 { "none" } else { "zlib" }),
        Marker::Fingerprint => {
            line("fingerprint", "fixed", format!("{:016x}", number.swap_bytes()), "CRC-64-AVRO of the schema")
        }
        Marker::MessageIndexes => {
            let path = wire::read(bytes, message_indexes).map(|path| format!("{:?}", path.collect::<Vec<_>>()));
            line("message_indexes", "[]varint", path.unwrap_or(plain), "position of the message in the schema")
        }
        Marker::MessageNumber => {
            let position = wire::read(bytes, wire::uvarint).unwrap_or_default().to_string();
            line("message_index", "uvarint", position, "position among the schema's messages, sorted by name")
        }
        Marker::MessageName => {
            let name = display_text(wire::read(bytes, message_name).unwrap_or_default());
            line("message_name", "string", name, "message in the schema")
        }
        Marker::Branch => {
            let next = tree.nodes().get(index + 1).map(|node| node.kind).and_then(NodeKind::member);
            let ty = next.map(|member| format!(" ({})", type_name(member))).unwrap_or_default();
            line("branch", "long", plain + &ty, "selects a type of the union")
        }
        Marker::BlockCount => match number {
            0 => line("count", "long", plain, "no more elements"),
            ..0 => line("count", "long", plain, "elements in this block, negated because a size follows"),
            _ => line("count", "long", plain, "elements in this block"),
        },
        Marker::Length => {
            let ty = if wire::read(bytes, wire::int32).map(i64::from) == Some(number) { "int32" } else { "varint" };
            let note = match number {
                -2 => "the data is the same as that before",
                -1 => "null",
                _ => "number of bytes of the data",
            };
            line("length", ty, plain, note)
        }
        Marker::Format => line("format", "uint8", plain, "selects the layout"),
        Marker::BlockSize => line("size", "long", plain, "number of bytes in the block"),
    }
}

/// The type of a field or element in a key or value.
pub(super) fn type_name(member: Member<'_>) -> &str {
    match member {
        Member::Field(field) => &field.type_name,
        Member::Element(element, _) => &element.name,
    }
}
