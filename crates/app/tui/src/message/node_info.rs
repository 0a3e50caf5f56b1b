//! Contents of the detail pane for a field: its meaning, its encoding, and where it was captured.

use kafkascope_base::text::one_line;
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_inspect::decoded::origin::Origin;
use kafkascope_protocol::dissect::{Member, NodeKind, Scope, Span, Value, value_of};
use kafkascope_protocol::protocol::{Catalog, Code, Enumeration, Field, SchemaField, Side, Type};
use kafkascope_query::names::interface_label;
use kafkascope_render::encoding;
use kafkascope_render::tree_formatter::NodeLine;

/// Labelled texts, the most important first.
pub(crate) type Info = Vec<(&'static str, String)>;

/// Describes the meaning of a node.
pub(crate) fn describe_meaning(catalog: &Catalog, message: &DecodedMessage<'_>, node: u32, line: &NodeLine) -> Info {
    let mut info = Info::new();
    let Some(kind) = message.kind(node) else { return info };
    if node == 0 {
        info.push(("message", message.heading.clone()));
        info.extend(message.comments().iter().map(|comment| ("comment", one_line(comment))));
    }
    // An element means what its array does.
    let array = message.parent(node).filter(|_| matches!(kind.member(), Some(Member::Element(..))));
    let array_field = array.and_then(|array| message.kind(array)?.member()?.field());
    let about = match array.filter(|_| line.note.is_empty() && array_field.is_some()) {
        Some(array) => message.describer().line(array as usize).note,
        None => line.note.clone(),
    };
    info.push(("about", about));
    let enumeration = kind.member().and_then(Member::enumeration).and_then(|id| catalog.enumerations().get(id));
    if let (Some(enumeration), Some(code)) = (enumeration, code_of(kind, message.bytes(node))) {
        info.push(("code", enumeration.code(code).map_or_default(describe_code)));
        info.push(("others", other_codes(enumeration, code)));
    }
    let field = kind.member().and_then(Member::field).or(array_field);
    info.push(("schema", field.map_or_default(|field| schema(catalog, field))));
    info.retain(|(_, text)| !text.is_empty());
    info
}

/// Describes the bytes of a node.
pub(crate) fn describe_encoding(message: &DecodedMessage<'_>, node: u32) -> Info {
    let mut info = Info::new();
    let Some(kind) = message.kind(node) else { return info };
    let bytes = message.bytes(node);
    match kind {
        NodeKind::Value(member) => {
            info.push(("also", encoding::interpretations(member.ty(), bytes).join(", ")));
            info.push(("encoding", encoding::explain(member.ty(), bytes)));
        }
        NodeKind::Part(part) => info.push(("encoding", encoding::explain_part(&part, bytes))),
        NodeKind::Scope(scope) => info.push(("encoding", structure(scope))),
        NodeKind::Null(_) | NodeKind::Container(_) | NodeKind::Fault(_) => {}
    }
    info.push(("location", location(message, node)));
    info.retain(|(_, text)| !text.is_empty());
    info
}

fn code_of(kind: NodeKind<'_>, bytes: &[u8]) -> Option<i64> {
    let NodeKind::Value(member) = kind else { return None };
    match value_of(member.ty(), bytes) {
        Some(Value::Int(code)) => Some(code),
        Some(Value::Bool(flag)) => Some(i64::from(flag)),
        _ => None,
    }
}

/// Where a node was captured. For decompressed data, that is the compressed node.
fn location(message: &DecodedMessage<'_>, node: u32) -> String {
    let Some(span) = message.span(node) else { return String::new() };
    if span.buffer > 0 {
        let Some(parent) = message.parent(node) else { return String::new() };
        let is_compressed = message.span(parent).is_some_and(|span| span.buffer == 0);
        let source =
            if is_compressed { format!("decompressed from {}: ", message.name(parent)) } else { String::new() };
        return source + &location(message, parent);
    }
    message.origin.as_ref().map_or_default(|origin| captured_at(origin, span))
}

/// The packets that have a range of the frame, and its offsets in the stream and the file.
pub(crate) fn captured_at(origin: &Origin, span: Span) -> String {
    let Some(first) = origin.chunk(span.start) else { return String::new() };
    let last = origin.chunk(span.end().saturating_sub(1)).unwrap_or(first);
    let packets = match (first.packet, last.packet) {
        (first, last) if first == last => format!("packet {first}"),
        (first, last) => format!("packets {first} to {last}"),
    };
    let interface = origin.names.interface(first.place.interface);
    let interface = interface.map_or_default(|interface| format!(" on {}", interface_label(&interface)));
    let stream = origin.stream_offset + u64::from(span.start);
    let file = in_file(origin.file_offset(span.start), origin.is_capture_compressed);
    format!("{packets}{interface}, stream offset {stream}{file}")
}

/// The end of a location: the offset in the capture file, if there is one.
pub(crate) fn in_file(offset: Option<u64>, is_compressed: bool) -> String {
    let remark = if is_compressed { " after decompression" } else { "" };
    offset.map_or_default(|offset| format!(", file offset {offset}{remark}"))
}

/// How the parts of a structure are encoded.
fn structure(scope: Scope<'_>) -> String {
    let tagged = |flexible: bool| if flexible { ", then tagged fields" } else { "" };
    match scope {
        Scope::Message => "size, header, body".to_owned(),
        Scope::Frame => "4-byte size of the rest of the message".to_owned(),
        Scope::Header(side, plan) => {
            let reason = match (side, plan.flexible) {
                (_, true) => "has tagged fields",
                (Side::Request, false) => "has no tagged fields",
                (Side::Response, false) => "has no tagged fields, or it's ApiVersions",
            };
            format!("header version {}, because the version of the body {reason}", plan.version)
        }
        Scope::Body(plan) => format!("the fields of version {} in order{}", plan.version, tagged(plan.flexible)),
        Scope::Struct(_, of) if of.unordered => "fields in any order, each after a key with its number".to_owned(),
        Scope::Payload(_, plan) if plan.is_value() => format!("{}, after the framing that names its schema", plan.name),
        Scope::Struct(_, of) => format!("fields in order{}; no length", tagged(of.flexible)),
        Scope::Array(member, ..) => match member.ty() {
            Type::CompactArray(_) => "count + 1 as a varint, then the elements; 0 is null".to_owned(),
            Type::Value(..) => "blocks of elements, each after its count; the last one is empty".to_owned(),
            Type::Array(_) if member.field().is_some_and(Field::is_in_value) => {
                "each element after a key, or numbers packed after one key and their size".to_owned()
            }
            Type::Array(_) => "4-byte count, then the elements; -1 is null".to_owned(),
            _ => String::new(),
        },
        Scope::Records(..) => "length, then record batches".to_owned(),
        Scope::Payload(_, plan) => format!("bytes with a separate schema, {}", plan.name),
        Scope::Batch(..) => "header with a checksum of the rest, then records".to_owned(),
        Scope::LegacyRecord => String::new(),
        Scope::Inflated(_) => "decompressed data; offsets start at 0".to_owned(),
    }
}

fn describe_code(code: &Code) -> String {
    let retriable = if code.retriable == Some(true) { " (retriable)" } else { "" };
    let about = if code.about.is_empty() { String::new() } else { format!(": {}", code.about) };
    format!("{} {}{about}{retriable}", code.code, code.name)
}

/// The other codes of an enumeration, unless there are too many to read.
fn other_codes(enumeration: &Enumeration, code: i64) -> String {
    const MAX: usize = 16;
    if enumeration.codes.len() > MAX {
        return String::new();
    }
    let others = enumeration.codes.iter().filter(|other| other.code != code);
    others.map(|other| format!("{} {}", other.code, other.name)).collect::<Vec<_>>().join(", ")
}

/// Properties of a field from Kafka's schema: type, versions, tag, null, default.
fn schema(catalog: &Catalog, field: &Field) -> String {
    let mut names = field.path.split('.');
    let Some(schema) = names.next().and_then(|name| catalog.schema(name)) else { return String::new() };
    let mut fields = &schema.fields;
    let mut found: Option<&SchemaField> = None;
    for name in names {
        let Some(next) = fields.iter().find(|field| *field.name == *name) else { break };
        found = Some(next);
        let common = || schema.common.iter().find(|shared| next.ty.struct_name() == Some(&*shared.name));
        fields = if next.fields.is_empty() { common().map_or(fields, |shared| &shared.fields) } else { &next.fields };
    }
    let Some(found) = found.filter(|found| *found.name == *field.name) else { return String::new() };
    let versions = |range: String| {
        let is_single = range.bytes().all(|byte| byte.is_ascii_digit());
        format!("{} {range}", if is_single { "version" } else { "versions" })
    };
    let mut texts = vec![format!("{} {}, {}", field.path, field.type_name, versions(found.versions.to_string()))];
    if let Some(tag) = field.tag {
        texts.push(format!("tag {tag} in {}", versions(found.tagged.to_string())));
    }
    if !found.nullable.is_empty() {
        texts.push(format!("nullable in {}", versions(found.nullable.intersect(found.versions).to_string())));
    }
    if let Some(default) = &found.default {
        texts.push(format!("default {default}"));
    }
    texts.join(", ")
}
