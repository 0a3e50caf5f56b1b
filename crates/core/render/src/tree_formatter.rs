//! Formats the nodes of a decoded tree: name, type, value and note. Used by text trees, JSON trees and the TUI.
//!
//! A capture has millions of nodes, so texts are appended to those of a line that the next node uses again.

mod containers;
mod faults;
mod line_key;
mod parts;
mod values;

use std::fmt::Write;

use kafkascope_base::text::{display_text, sanitize};
use kafkascope_base::units::{integer, write_byte_count, write_counted};
use kafkascope_protocol::datum::special_text;
pub use kafkascope_protocol::dissect::Framed;
use kafkascope_protocol::dissect::{
    BUFFER_PREFIX, Decoded, DecodedValue, Format, Inflated, MaskedValue, Member, MessageLayout, Node, NodeKind, Scope,
    TopicNames, Tree, Value,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog, EnumerationId, Plan, SchemaKind, Side};

pub use self::line_key::LineKey;
use self::values::write_length_prefix;
use crate::leaf::{Labels, value_type};
pub use crate::node_line::NodeLine;
use crate::node_line::{first_characters, write_content};
use crate::value_lines::{fill_decoded, schema_note};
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
    /// Leaves out the explanations of fields.
    pub is_brief: bool,
}

/// Whom a line is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Audience {
    People,
    /// JSON has its own notation of values, whose text takes longer than the rest of a line. It also keeps the released
    /// spellings of faults.
    Programs,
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
        let mut line = NodeLine::default();
        self.fill_line(&mut line, index);
        line
    }

    /// Like [`TreeFormatter::line`], in the memory of an earlier line.
    pub fn fill_line(&self, line: &mut NodeLine, index: usize) {
        self.fill(line, index, Audience::People);
    }

    /// Like [`TreeFormatter::fill_line`], for formats with their own notation of values. The value of a field or element
    /// may stay empty.
    pub fn fill_line_without_value(&self, line: &mut NodeLine, index: usize) {
        self.fill(line, index, Audience::Programs);
    }

    fn fill(&self, line: &mut NodeLine, index: usize, audience: Audience) {
        line.clear();
        let Some(node) = self.tree.nodes().get(index) else { return };
        match node.kind {
            NodeKind::Scope(scope) => self.fill_scope(line, index, scope),
            NodeKind::Value(member) => self.fill_leaf(line, index, node, member, audience),
            NodeKind::Null(member) => {
                self.fill_member(line, member, "bytes");
                line.value.push_str("null");
            }
            NodeKind::Part(part) => self.fill_part(line, index, node, part),
            NodeKind::Container(row) => self.fill_container_row(line, node, row),
            NodeKind::Fault(fault) => self.fill_fault(line, node, fault, audience),
        }
    }

    fn fill_scope(&self, line: &mut NodeLine, index: usize, scope: Scope<'p>) {
        match scope {
            Scope::Message => {
                line.name.push_str(self.title.0);
                line.ty.push_str(self.title.1);
            }
            Scope::Frame => {
                line.name.push_str("Frame");
                line.note.push_str("marks where the message ends in the stream");
            }
            Scope::Header(side, plan) => {
                line.name.push_str(if side == Side::Request { "RequestHeader" } else { "ResponseHeader" });
                line.ty.push('v');
                integer(&mut line.ty, plan.version);
                line.note.extend(["precedes every ", side.as_str(), " body"]);
            }
            Scope::Body(plan) => fill_body(line, plan),
            Scope::Struct(member, of) | Scope::Batch(member, of, _) => {
                self.fill_member(line, member, &of.name);
                line.value.push_str(special_text(self.tree, self.frame, index, of).as_deref().unwrap_or("struct"));
            }
            Scope::Records(member, length) => {
                self.fill_member(line, member, member.ty().as_str());
                write_byte_count(&mut line.value, length);
                write_length_prefix(&mut line.value, member.ty(), Some(length as usize), "");
            }
            Scope::Payload(member, _) if let Some(value) = self.tree.schema_value(self.frame, index) => {
                line.name.push_str(&member_name(member));
                fill_decoded(line, &value);
            }
            Scope::Payload(member, plan) => {
                self.fill_member(line, member, &plan.name);
                line.value.push_str(&payload_type(plan));
            }
            Scope::Inflated(inflated) => fill_inflated(line, inflated),
            Scope::LegacyRecord => {}
            Scope::Array(member, element, count) => {
                self.fill_member(line, member, "[]");
                line.ty.push_str(&element.name);
                match count {
                    Some(count) => write_counted(&mut line.value, count.into(), "element", "elements"),
                    None => line.value.push_str("null"),
                }
            }
        }
    }

    /// Fills in the name and type of a field or element, and the description from its schema.
    #[inline]
    fn fill_member(&self, line: &mut NodeLine, member: Member<'p>, ty: &str) {
        line.ty.push_str(ty);
        match member {
            Member::Field(field) => {
                let caption = self.catalog.caption(field);
                line.name.push_str(&caption.name);
                line.note.push_str(if self.is_brief { "" } else { &caption.note });
            }
            Member::Element(element, index) => write_element_name(&mut line.name, &element.name, index),
        }
    }

    fn fill_leaf(&self, line: &mut NodeLine, index: usize, leaf: &Node<'p>, member: Member<'p>, audience: Audience) {
        let value = self.tree.value(self.frame, leaf);
        let content = if let Some(Value::Bytes(content)) = value { content } else { None };
        if let Some(content) = content
            && let Some(decoded) = self.decoded_content(index, content)
        {
            *line = NodeLine { name: member_name(member), ty: member.ty().as_str().to_owned(), ..decoded };
        } else {
            self.fill_undecoded_leaf(line, index, leaf, member, audience);
        }
        if self.tree.masked_bytes(leaf).is_some() {
            MaskedValue::NOTE.clone_into(&mut line.note);
        }
    }

    fn fill_undecoded_leaf(
        &self,
        line: &mut NodeLine,
        index: usize,
        leaf: &Node<'p>,
        member: Member<'p>,
        audience: Audience,
    ) {
        let value = self.tree.value(self.frame, leaf);
        self.fill_member(line, member, value_type(member));
        if let Some(Value::Bytes(Some(content))) = value
            && let Some(note) = schema_note(self.tree, self.frame, index, content)
        {
            line.note = note;
        }
        if let Some(value) = value
            && audience == Audience::People
        {
            self.write_value(&mut line.value, index, leaf, member, value);
        }
    }

    /// The value and the note of bytes that are JSON of Kafka Connect, or have a format from `--decode`.
    fn decoded_content(&self, index: usize, content: &[u8]) -> Option<NodeLine> {
        let Some(json) = value_lines::readable_json(self.tree, self.frame, index, content) else {
            return self.tree.format_of(index).map(|format| content_in_format(content, format));
        };
        let note = "json of Kafka Connect, in its readable form".to_owned();
        let mut line = NodeLine { note, ..NodeLine::default() };
        write_decoded(&mut line.value, content, &json);
        Some(line)
    }

    /// The bytes of a text, a byte array, or a key or value whose fields are its children.
    pub fn content(&self, index: usize) -> Option<&'a [u8]> {
        match self.tree.value(self.frame, self.tree.nodes().get(index)?) {
            Some(Value::String(content) | Value::Bytes(content)) => content,
            _ => self.tree.schema_value(self.frame, index).map(|value| value.bytes),
        }
    }

    /// Appends the name of an element after its array, as in `Partitions[0]`. Returns false for other nodes.
    pub fn write_name_in_array(&self, out: &mut String, index: usize) -> bool {
        let nodes = self.tree.nodes();
        let Some(node) = nodes.get(index) else { return false };
        let Some(Member::Element(_, position)) = node.kind.member() else { return false };
        let parent = node.parent as usize;
        let Some(NodeKind::Scope(Scope::Array(array, ..))) = nodes.get(parent).map(|parent| parent.kind) else {
            return false;
        };
        match array {
            Member::Field(field) => out.push_str(&self.catalog.caption(field).name),
            Member::Element(..) if self.write_name_in_array(out, parent) => {}
            Member::Element(..) => out.push_str(&member_name(array)),
        }
        write_element_name(out, "", position);
        true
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

    /// Decodes a record's key or value in the format of `--decode`, or with its schema.
    #[inline]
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
        written(|out| self.write_label(out, index))
    }

    /// Appends what [`TreeFormatter::label_of`] returns.
    #[inline]
    pub fn write_label(&self, out: &mut String, index: usize) {
        let Some(node) = self.tree.nodes().get(index) else { return };
        match node.kind {
            NodeKind::Value(member)
                if Labels::are_possible(member)
                    && let Some(value) = self.tree.value(self.frame, node) =>
            {
                self.labels_at(index).write(out, member, value);
            }
            NodeKind::Container(row) if !node.is_withheld => out.push_str(&row.label()),
            NodeKind::Scope(Scope::Struct(_, of)) => out.extend(special_text(self.tree, self.frame, index, of)),
            _ => {}
        }
    }
}

fn fill_body(line: &mut NodeLine, plan: &Plan) {
    line.name.push_str(&plan.name);
    line.ty.push_str("struct");
    if matches!(plan.kind, SchemaKind::Layout | SchemaKind::Token) {
        line.note.push_str("bytes without a header");
    } else {
        line.note.push_str("fields of version ");
        integer(&mut line.note, plan.version);
    }
}

fn fill_inflated(line: &mut NodeLine, Inflated { buffer, codec, compressed, size }: Inflated) {
    line.name.push_str("inflated");
    // Writing into a string cannot fail.
    let _ = write!(line.value, "{}, {compressed} -> {size} bytes, buffer {BUFFER_PREFIX}{buffer}", codec.name());
    let _ = write!(line.note, "ratio {:.1}", f64::from(size) / f64::from(compressed.max(1)));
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

/// Returns the name of a field or element. Header fields are in snake case, as in Kafka's protocol guide.
pub fn member_name(member: Member<'_>) -> String {
    match member {
        Member::Field(field) => field.display_name(),
        Member::Element(element, index) => {
            written(|out| write_element_name(out, &element.name, index)).unwrap_or_default()
        }
    }
}

fn write_element_name(out: &mut String, type_name: &str, index: u32) {
    out.push_str(type_name);
    out.push('[');
    integer(out, index);
    out.push(']');
}

/// The value and the note of a record's key or value in the format of `--decode`.
fn content_in_format(content: &[u8], format: Format) -> NodeLine {
    let Decoded { value, note } = format.decode(content);
    let mut line = NodeLine::default();
    match (format, value) {
        (Format::Text, _) => write_decoded(&mut line.value, content, &display_text(content)),
        (_, Some(DecodedValue::Text(text) | DecodedValue::Json(text))) => {
            write_decoded(&mut line.value, content, &text);
        }
        (_, None) => {
            write_content(&mut line.value, content);
            line.note = sanitize(&note.unwrap_or_default());
            return line;
        }
    }
    line.note = note.map_or_else(|| format.name().to_owned(), |note| format!("{}, {note}", format.name()));
    line
}

/// Appends the size of a key or value, and the start of the text that it was decoded to.
fn write_decoded(out: &mut String, content: &[u8], decoded: &str) {
    const MAX_CHARACTERS: usize = 2000;
    let start = first_characters(decoded, MAX_CHARACTERS);
    write_byte_count(out, content.len() as u64);
    out.push(' ');
    out.push_str(start);
    if start.len() < decoded.len() {
        out.push('…');
    }
}

/// Says why undecoded bytes are withheld, and how to see them.
pub(crate) const WITHHELD_NOTE: &str = "use --show-secrets to see undecoded bytes, which may contain a secret";
/// Says why an error message has asterisks, and how to see it.
pub const ECHO_NOTE: &str = "a repeated secret is masked; use --show-secrets to see it";

/// Appends the replacement for a secret.
fn write_withheld(out: &mut String, length: u32) {
    out.push_str("<withheld: ");
    write_byte_count(out, length);
    out.push('>');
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
