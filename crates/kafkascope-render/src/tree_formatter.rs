//! Formats the nodes of a decoded tree: name, type, value and note. Used by text trees, JSON trees and the TUI.

use std::fmt::Write;

use kafkascope_base::text::{display_bytes, display_text, sanitize};
use kafkascope_base::time::Time;
use kafkascope_base::units::{self, byte_count, counted};
use kafkascope_protocol::datum::special_text;
pub use kafkascope_protocol::dissect::Framed;
use kafkascope_protocol::dissect::{
    BatchInfo, Decoded, DecodedValue, Fault, Format, Inflated, Member, MessageLayout, Node, NodeKind, Part, Scope,
    TopicNames, Tree, Value, uuid_text,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Encoding, EnumerationId, Field, Plan, SchemaKind, Side, Type};

use crate::leaf::{Labels, PartTitle, is_header_field, value_type, wire_number};
pub use crate::node_line::NodeLine;
use crate::node_line::display_content;
use crate::token_text::{TokenText, is_token_text, token_text};
use crate::value_lines::{decoded_line, marker_line, schema_note};
use crate::{json, value_lines};

/// Formats the nodes of a tree.
#[derive(Debug, Clone, Copy)]
pub struct TreeFormatter<'a, 'p> {
    /// Source of descriptions and code names.
    pub catalog: &'p Catalog,
    /// The tree.
    pub tree: &'a Tree<'p>,
    /// The bytes of the frame.
    pub frame: &'a [u8],
    /// Name and type of the root, such as `MetadataRequest` and `message v12`.
    pub title: (&'a str, &'a str),
    /// The message is the example of a reference page.
    pub sample: bool,
    /// Topic names from the capture, by id.
    pub topics: Option<&'a TopicNames>,
    /// Leaves out the explanations of fields, which take most of the time.
    pub is_brief: bool,
}

impl<'a, 'p> TreeFormatter<'a, 'p> {
    /// Formats the tree of a captured message, which has this [`title`].
    pub fn new(
        catalog: &'p Catalog,
        tree: &'a Tree<'p>,
        message: &impl Framed<'a>,
        (name, ty): &'a (String, String),
    ) -> Self {
        Self {
            catalog,
            tree,
            frame: message.frame(),
            title: (name, ty),
            sample: false,
            topics: Some(message.topics()),
            is_brief: false,
        }
    }

    /// Formats a node, by its index.
    pub fn line(&self, index: usize) -> NodeLine {
        let Some(node) = self.tree.nodes().get(index) else { return NodeLine::default() };
        match node.kind {
            NodeKind::Scope(scope) => self.scope(index, scope),
            NodeKind::Value(member) => self.value(index, node, member),
            NodeKind::Null(member) => self.member_line(member, "bytes", "null".to_owned()),
            NodeKind::Part(part) => self.part(index, part, node),
            NodeKind::Fault(fault) => self.tree.fault_at(fault).map(fault_line).unwrap_or_default(),
        }
    }

    fn scope(&self, index: usize, scope: Scope<'p>) -> NodeLine {
        match scope {
            Scope::Message => line(self.title.0, self.title.1, "", ""),
            Scope::Frame => line("Frame", "", "", "marks where the message ends in the stream"),
            Scope::Header(side, plan) => {
                let ty = format!("v{}", plan.version);
                let note = format!("precedes every {} body", side.as_str());
                let name = if side == Side::Request { "RequestHeader" } else { "ResponseHeader" };
                line(name, &ty, "", &note)
            }
            Scope::Body(plan) => {
                let note = match plan.kind {
                    SchemaKind::Layout | SchemaKind::Token => "bytes without a header".to_owned(),
                    _ => format!("fields of version {}", plan.version),
                };
                line(&plan.name, "struct", "", &note)
            }
            Scope::Struct(member, of) | Scope::Batch(member, of, _) => {
                let text = special_text(self.tree, self.frame, index, of);
                self.member_line(member, &of.name, text.unwrap_or_else(|| "struct".to_owned()))
            }
            Scope::Records(member, length) => {
                let ty = member.ty();
                let value = format!("{} ({})", byte_count(length), length_note(ty, Some(length as usize)));
                self.member_line(member, ty.as_str(), value)
            }
            Scope::Payload(member, plan) => match self.tree.schema_value(self.frame, index) {
                Some(value) => decoded_line(member_name(member), &value),
                None => self.member_line(member, &plan.name, payload_type(plan)),
            },
            Scope::Inflated(inflated) => {
                let Inflated { buffer, codec, compressed, size } = inflated;
                let value = format!("{}, {compressed} -> {size} bytes, buffer #{buffer}", codec.name());
                let note = format!("ratio {:.1}", f64::from(size) / f64::from(compressed.max(1)));
                line("inflated", "", &value, &note)
            }
            Scope::LegacyRecord => NodeLine::default(),
            Scope::Array(member, element, count) => {
                let value =
                    count.map_or_else(|| "null".to_owned(), |count| counted(count.into(), "element", "elements"));
                self.member_line(member, &format!("[]{}", element.name), value)
            }
        }
    }

    /// Returns the line of a field or element, with the description from its schema.
    fn member_line(&self, member: Member<'p>, ty: &str, value: String) -> NodeLine {
        let field = member.field().filter(|_| !self.is_brief);
        let note = field.and_then(|field| self.catalog.about(field)).unwrap_or_default();
        NodeLine { name: member_name(member), ty: ty.to_owned(), value, note: sanitize(note) }
    }

    fn value(&self, index: usize, leaf: &Node<'p>, member: Member<'p>) -> NodeLine {
        let bytes = self.tree.bytes(self.frame, leaf.span);
        let ty = member.ty();
        let value = self.tree.value(self.frame, leaf);
        if let Some(Value::Bytes(Some(content))) = value
            && let Some(json) = value_lines::readable_json(self.tree, self.frame, index, content)
        {
            let value = format!("{} {}", byte_count(content.len() as u64), shortened(json));
            return line(&member_name(member), ty.as_str(), &value, "json of Kafka Connect, in its readable form");
        }
        if let (Some(format), Some(Value::Bytes(Some(content)))) = (self.tree.format_of(index), value) {
            let (value, note) = display_decoded(content, format);
            return NodeLine { name: member_name(member), ty: ty.as_str().to_owned(), value, note };
        }
        let text = value.map(|value| self.display(index, member, value, bytes)).unwrap_or_default();
        let line = self.member_line(member, value_type(member), text);
        match value {
            Some(Value::Bytes(Some(content)))
                if let Some(note) = schema_note(self.tree, self.frame, index, content) =>
            {
                NodeLine { note, ..line }
            }
            _ => line,
        }
    }

    fn display(&self, index: usize, member: Member<'p>, value: Value<'_>, bytes: &[u8]) -> String {
        let label = written(|out| self.labels_at(index).write_logical(out, member, value));
        match value {
            Value::Int(number) if let Some(label) = &label => format!("{number} ({label})"),
            Value::Bytes(Some(content)) if let Some(label) = &label => format!("{label} ({})", wire_bytes(content)),
            Value::Bytes(Some(content)) if matches!(member.ty(), Type::Value(Encoding::Fixed | Encoding::Rest, ..)) => {
                display_content(content)
            }
            Value::Float(number) if matches!(member.ty(), Type::Value(Encoding::Float, ..)) => {
                format!("{:?}", number as f32)
            }
            Value::Int(number) => match self.batch_label(index, member, number, bytes) {
                Some(label) => format!("{number} ({label})"),
                None => self.with_label(member, number, number.to_string()),
            },
            Value::Uint(number) => {
                let is_time = member.field().is_some_and(|field| field.name.ends_with("UnixNano"));
                let nanoseconds = i64::try_from(number).ok().filter(|nanoseconds| is_time && *nanoseconds > 0);
                nanoseconds.map_or_else(
                    || number.to_string(),
                    |nanoseconds| format!("{number} ({})", Time::from_nanoseconds(nanoseconds)),
                )
            }
            Value::Bytes(Some(content)) if member.ty() == Type::Raw => display_content(content),
            Value::Bool(flag) => {
                let unusual = bytes.first().filter(|byte| **byte > 1).map(|_| format!(" ({})", wire_bytes(bytes)));
                let text = format!("{flag}{}", unusual.unwrap_or_default());
                self.with_label(member, i64::from(flag), text)
            }
            Value::Float(number) => format!("{number:?}"),
            Value::Uuid(uuid) => match self.labels().topic_name(member, uuid) {
                Some(name) => format!("{} ({name})", uuid_text(uuid)),
                None => uuid_text(uuid),
            },
            Value::NullStruct => "null".to_owned(),
            Value::Withheld(length) => withheld(length),
            Value::String(Some(text)) if is_token_text(member.ty()) => display_token_text(member.ty(), text),
            Value::String(text) => {
                let shown = text.map_or_else(|| "null".to_owned(), display_text);
                let mark = if text.is_some_and(|text| std::str::from_utf8(text).is_err()) { ", not UTF-8" } else { "" };
                format!("{shown} ({}{mark})", length_note(member.ty(), text.map(<[u8]>::len)))
            }
            Value::Bytes(content) => {
                let shown = match content {
                    None => "null".to_owned(),
                    Some([]) => "0 bytes".to_owned(),
                    Some(content) if member.field().is_some_and(Field::is_record_part) => display_content(content),
                    Some(content) => format!("{} {}", byte_count(content.len() as u64), display_bytes(content)),
                };
                format!("{shown} ({})", length_note(member.ty(), content.map(<[u8]>::len)))
            }
            Value::Records(content) => {
                let shown = content.map_or_else(|| "null".to_owned(), |content| byte_count(content.len() as u64));
                format!("{shown} ({})", length_note(member.ty(), content.map(<[u8]>::len)))
            }
        }
    }

    fn with_label(&self, member: Member<'p>, code: i64, text: String) -> String {
        match member.enumeration().and_then(|id| self.label(id, code)) {
            Some(label) => format!("{text} ({label})"),
            None => text,
        }
    }

    /// Returns the name of a code. For API keys, this includes APIs of user-defined schemas.
    pub fn label(&self, id: EnumerationId, code: i64) -> Option<String> {
        written(|out| self.labels().write_code(out, id, code))
    }

    fn labels(&self) -> Labels<'_> {
        Labels { catalog: self.catalog, topics: self.topics, plan: None }
    }

    /// The labels for a node that may be in a record's key or value.
    fn labels_at(&self, index: usize) -> Labels<'_> {
        Labels { plan: self.tree.value_plan(index), ..self.labels() }
    }

    fn part(&self, index: usize, part: Part<'static>, leaf: &Node<'p>) -> NodeLine {
        let bytes = self.tree.bytes(self.frame, leaf.span);
        let title = PartTitle::of(part, bytes);
        let name = match part {
            Part::Marker(marker, number) => return marker_line(self.tree, index, (marker, number), bytes),
            Part::UnknownTag(number, _) if let Some(plan) = self.tree.value_plan(index) => {
                return value_lines::unknown_field_line(self.tree, (index, plan), number, bytes);
            }
            Part::UnknownTag(tag, _) => format!("{}_{tag}", title.name),
            _ => title.name.to_owned(),
        };
        let value = match (part, wire_number(part, bytes)) {
            (Part::ArrayLength { compact: true, .. } | Part::ByteLength { compact: true, .. }, Some(number)) => {
                format!("{number} (compact, n+1)")
            }
            (_, Some(number)) => number.to_string(),
            (Part::Delimiter(_), None) => display_text(bytes),
            _ if bytes.is_empty() => "0 bytes".to_owned(),
            _ if leaf.is_withheld => withheld(leaf.span.len),
            _ => format!("{} {}", byte_count(bytes.len() as u64), display_bytes(bytes)),
        };
        let mut note = self.part_note(part);
        let is_unexplained = matches!(part, Part::UnknownTag(..) | Part::Trailing(_) | Part::Undecoded(_));
        if is_unexplained && leaf.is_withheld && !bytes.is_empty() {
            // The hint comes first, because the ends of long notes are cut off.
            note = if note.is_empty() { WITHHELD_NOTE.to_owned() } else { format!("{WITHHELD_NOTE}; {note}") };
        }
        NodeLine { name, ty: title.ty.to_owned(), value, note }
    }

    fn part_note(&self, part: Part<'_>) -> String {
        let note = match part {
            Part::Size(_) => "length of the rest of the message",
            Part::ArrayLength { count, .. } => match count {
                None => "null array",
                Some(0) => "no elements follow",
                Some(1) if self.sample => "1 element in this example",
                Some(1) => "1 element follows",
                Some(count) => return format!("{count} elements follow"),
            },
            Part::ByteLength { length, .. } => return format!("{} follow", byte_count(length)),
            Part::Compressed(codec) => return format!("compressed with {}", codec.name()),
            Part::Partial(_) => "start of a batch without its end; after a fetch's size limit, clients fetch it again",
            Part::Presence => "whether the struct is present or null",
            Part::TaggedCount { header: true, .. } => "count of optional fields that end the header",
            Part::TaggedCount { header: false, .. } => "count of optional fields that end the struct",
            Part::Tag(_) => "number of the tagged field that follows",
            Part::TagSize(_) => "number of bytes in the tagged field",
            Part::FieldKey { number, wire } => return format!("field {number}, {}", wire.as_str()),
            Part::FieldSize(_) => "number of bytes in the field",
            Part::UnknownTag(..) => "tagged field that isn't in the schema",
            Part::Prefix(..) => "determines the format of the payload",
            Part::Delimiter(_) => "separator in a token",
            Part::Trailing(_) => "bytes after the end of the message",
            Part::Marker(..) | Part::Undecoded(_) => "",
        };
        note.to_owned()
    }

    /// Explains a number in a batch or record: flags, absolute offset, timestamp, zigzag encoding.
    fn batch_label(&self, index: usize, member: Member<'p>, number: i64, bytes: &[u8]) -> Option<String> {
        let field = member.field().filter(|field| is_batch_field(field))?;
        let zigzag = || wire_bytes(bytes);
        match (&*field.name, member.ty()) {
            ("OffsetDelta", _) => {
                let info = self.batch_of(index)?;
                Some(format!("{}, offset {}", zigzag(), info.base_offset.wrapping_add(number)))
            }
            ("TimestampDelta", _) => {
                let info = self.batch_of(index)?;
                let time = info.base_timestamp.wrapping_add(number);
                let time = if info.is_log_append_time() { info.max_timestamp } else { time };
                Some(format!("{}, {}", zigzag(), timestamp(time)?))
            }
            (_, Type::Varint | Type::Varlong) => Some(zigzag()),
            ("BaseTimestamp" | "MaxTimestamp" | "Timestamp", _) => timestamp(number),
            ("Crc", _) => {
                let info = BatchInfo::read(self.batch_bytes(index)?)?;
                Some(if info.crc_valid { "valid" } else { "wrong" }.to_owned())
            }
            ("Attributes", Type::Int16) => Some(self.batch_of(index)?.flags()),
            ("Attributes", _) if field.path.starts_with("MessageSet.") => Some(self.batch_of(index)?.flags()),
            _ => None,
        }
    }

    /// Returns the header of the batch that contains a node.
    fn batch_of(&self, index: usize) -> Option<BatchInfo> {
        BatchInfo::peek(self.batch_bytes(index)?)
    }

    /// Returns the bytes of the batch that contains a node.
    fn batch_bytes(&self, index: usize) -> Option<&[u8]> {
        let batch = self.tree.ancestors(index).find(|node| matches!(node.kind, NodeKind::Scope(Scope::Batch(..))))?;
        Some(self.tree.bytes(self.frame, batch.span))
    }

    /// Decodes a record's key or value in the format of `--decode`, or with its schema.
    pub fn decoded(&self, index: usize) -> Option<Decoded> {
        if let Some(value) = self.tree.schema_value(self.frame, index) {
            let (json, problem) = json::schema_text(&value);
            return Some(Decoded {
                value: json.map(DecodedValue::Json),
                note: problem.map(|problem| problem.to_string()),
            });
        }
        let format = self.tree.format_of(index)?;
        let node = self.tree.nodes().get(index)?;
        match self.tree.value(self.frame, node)? {
            Value::Bytes(Some(content)) => Some(format.decode(content)),
            _ => None,
        }
    }

    /// Returns the name for a node's code or topic id, or the text of a decimal, time or UUID in a key or value.
    pub fn label_of(&self, index: usize) -> Option<String> {
        let node = self.tree.nodes().get(index)?;
        let member = match node.kind {
            NodeKind::Value(member) => member,
            NodeKind::Scope(Scope::Struct(_, of)) => return special_text(self.tree, self.frame, index, of),
            _ => return None,
        };
        let value = self.tree.value(self.frame, node)?;
        written(|out| self.labels_at(index).write(out, member, value))
    }
}

/// Returns what a function writes, unless that is nothing.
fn written(write: impl FnOnce(&mut String)) -> Option<String> {
    let mut text = String::new();
    write(&mut text);
    if text.is_empty() { None } else { Some(text) }
}

/// Returns the kind and version of a payload.
pub fn payload_type(plan: &Plan) -> String {
    match plan.kind {
        SchemaKind::Token => plan.kind.as_str().to_owned(),
        kind => format!("{} v{}", kind.as_str(), plan.version),
    }
}

/// Formats a fault. The name starts with `!!`, or with `...` if only a limit was reached.
fn fault_line(fault: &Fault) -> NodeLine {
    if let Some(left_out) = fault.left_out() {
        let note = format!("{left_out} left out: {}", fault.cause());
        return NodeLine { name: format!("... {}", fault.name), note, ..NodeLine::default() };
    }
    NodeLine {
        name: format!("!! {}", fault.name),
        ty: format!("{}:", fault.ty),
        value: format!("expected {}, found {}", fault.expected(), fault.found()),
        note: fault.cause().to_owned(),
    }
}

/// Returns the name of a field or element. Header fields are in snake case, as in Kafka's protocol guide.
pub fn member_name(member: Member<'_>) -> String {
    match member {
        Member::Field(field) if is_header_field(field) || is_batch_field(field) => snake_case(&field.name),
        Member::Field(field) => field.name.to_string(),
        Member::Element(element, index) => format!("{}[{index}]", element.name),
    }
}

fn is_batch_field(field: &Field) -> bool {
    field.path.starts_with("RecordBatch.") || field.path.starts_with("MessageSet.")
}

/// Formats milliseconds since 1970. Returns None for negative numbers, which mean that there is no timestamp, and for
/// numbers that are out of range.
fn timestamp(milliseconds: i64) -> Option<String> {
    milliseconds.checked_mul(Time::MILLISECOND).filter(|nanoseconds| *nanoseconds >= 0)?;
    let mut text = String::new();
    units::time(&mut text, milliseconds);
    Some(text)
}

/// Formats the few bytes that encode a value: `bytes ee 03`. As `0xee03`, they would be taken for the value itself.
fn wire_bytes(bytes: &[u8]) -> String {
    let mut text = if bytes.len() == 1 { "byte" } else { "bytes" }.to_owned();
    for byte in bytes {
        // Writing into a string cannot fail.
        let _ = write!(text, " {byte:02x}");
    }
    text
}

/// Formats a field of a SASL token.
fn display_token_text(ty: Type, text: &[u8]) -> String {
    match token_text(ty, text) {
        TokenText::Text(text) => display_text(&text),
        TokenText::Json(json) => json,
    }
}

/// Formats a record's key or value in the format of `--decode`. Returns the value and a note.
fn display_decoded(content: &[u8], format: Format) -> (String, String) {
    let decoded = format.decode(content);
    let shown = match (format, decoded.value) {
        (Format::Text, _) => display_text(content),
        (_, Some(DecodedValue::Text(text) | DecodedValue::Json(text))) => text,
        (_, None) => return (display_content(content), sanitize(&decoded.note.unwrap_or_default())),
    };
    let shown = shortened(shown);
    let note = decoded.note.map_or_else(|| format.name().to_owned(), |note| format!("{}, {note}", format.name()));
    (format!("{} {shown}", byte_count(content.len() as u64)), note)
}

fn shortened(text: String) -> String {
    match text.char_indices().nth(MAX_DECODED) {
        Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
        None => text,
    }
}

/// Maximum number of characters of a decoded key or value.
const MAX_DECODED: usize = 2000;

fn snake_case(name: &str) -> String {
    let mut text = String::with_capacity(name.len() + 4);
    for (index, character) in name.chars().enumerate() {
        if character.is_ascii_uppercase() && index > 0 {
            text.push('_');
        }
        text.push(character.to_ascii_lowercase());
    }
    text
}

/// Describes the length prefix of a string or bytes: `int16 len=3`, `compact, len+1=4`.
fn length_note(ty: Type, length: Option<usize>) -> String {
    let plain = |ty: &str| match length {
        Some(length) => format!("{ty} len={length}"),
        None => format!("{ty} len=-1"),
    };
    match ty {
        Type::CompactString | Type::CompactBytes | Type::CompactRecords => {
            format!("compact, len+1={}", length.map_or(0, |length| length + 1))
        }
        Type::String => plain("int16"),
        Type::Protobuf(_) => plain("uvarint"),
        Type::Value(..) => plain("varint"),
        _ => plain("int32"),
    }
}

/// Says why undecoded bytes are withheld, and how to see them.
pub const WITHHELD_NOTE: &str = "use --show-secrets to see undecoded bytes, which may contain a secret";

/// Returns the replacement for a secret.
fn withheld(length: u32) -> String {
    format!("<withheld: {}>", byte_count(length))
}

fn line(name: &str, ty: &str, value: &str, note: &str) -> NodeLine {
    NodeLine { name: name.to_owned(), ty: ty.to_owned(), value: value.to_owned(), note: note.to_owned() }
}

/// Returns the name and type of the root for a message of a capture.
pub fn title<'a>(catalog: &Catalog, message: &impl Framed<'a>) -> (String, String) {
    match message.identity() {
        Some((layout, key, version)) => layout_title(catalog, layout, key, version),
        None => ("SaslToken".to_owned(), "message".to_owned()),
    }
}

/// Returns the name and type of the root for a message with this API and version on the wire, as far as they are known.
pub fn layout_title(
    catalog: &Catalog,
    layout: &MessageLayout<'_>,
    key: Option<ApiKey>,
    version: Option<i16>,
) -> (String, String) {
    let side = layout.side;
    let number = version.map_or_else(|| "message".to_owned(), |version| format!("message v{version}"));
    if let Some(plan) = layout.body {
        let is_assumed = version.is_some_and(|version| version != plan.version);
        let version = if is_assumed {
            format!("{number}, read as v{}", plan.version)
        } else {
            format!("message v{}", plan.version)
        };
        return (plan.name.to_string(), version);
    }
    let name = match key {
        Some(key) => match catalog.api_schema_name(key, side) {
            Some(name) => name.to_owned(),
            None => format!("API {} {}", key.0, side.as_str()),
        },
        None => format!("unknown {}", side.as_str()),
    };
    (name, number)
}
