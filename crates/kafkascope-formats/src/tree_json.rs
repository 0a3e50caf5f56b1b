//! Trees as JSON: nested nodes with byte ranges.

use std::sync::Mutex;

use kafkascope_pipeline::{LARGE, Renderer};
use kafkascope_protocol::dissect::{
    DecodeOptions, DecodedValue, FaultSummary, NodeKind, Part, Scope, Tree, Value, dissect, uuid_text,
};
use kafkascope_protocol::json_text::try_string;
use kafkascope_render::json::{base64, close_bracket, float, integer, lossy_string, member, string, withheld};
use kafkascope_render::leaf::wire_number;
use kafkascope_render::token_text::{TokenText, is_token_text, token_text};
use kafkascope_render::tree_formatter::{TreeFormatter, title};
use kafkascope_repair::Repairer;
use kafkascope_traffic::conversation::Message;

use super::format::{Format, write_text};
use super::ndjson::{write_envelope, write_faults, write_unreadable};

/// One line of JSON per message, as nested nodes with byte ranges.
pub static FORMAT: Format = Format {
    name: "tree",
    about: "One line of JSON per message, as nested nodes with byte ranges",
    write: |input, options, out| write_text(input, || TreeJsonWriter::new(options.decoding), out),
    has_exchanges: false,
};

impl<'p> Renderer<'p> for TreeJsonWriter<'p> {
    type Part = Vec<u8>;

    const SEARCHES_REPAIRS: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut Vec<u8>,
        flush: &mut dyn FnMut(&mut Vec<u8>),
    ) -> FaultSummary {
        TreeJsonWriter::message(self, part, message, |part| {
            // The last byte may be a comma that a bracket will replace.
            if part.len() > LARGE
                && let Some(last) = part.pop()
            {
                flush(part);
                part.push(last);
            }
        })
    }
}

/// Writes messages as lines with a tree of JSON nodes.
#[derive(Debug)]
pub struct TreeJsonWriter<'p> {
    decoding: DecodeOptions<'p>,
    repairer: Mutex<Repairer>,
}

impl<'p> TreeJsonWriter<'p> {
    /// Creates a writer.
    pub fn new(decoding: DecodeOptions<'p>) -> Self {
        Self { decoding, repairer: Mutex::default() }
    }

    /// Appends a message as a line. `after_node` is as in [`write_subtree_with`].
    pub fn message(
        &self,
        out: &mut Vec<u8>,
        message: &Message<'_, 'p>,
        after_node: impl FnMut(&mut Vec<u8>),
    ) -> FaultSummary {
        let mut tree = Tree::with_options(self.decoding.with_topics(message.topics));
        dissect(&message.layout, message.frame, &mut tree);
        tree.count_problems(message.frame);
        let title = title(self.decoding.catalog, message);
        let formatter = TreeFormatter::new(self.decoding.catalog, &tree, message, &title);
        out.push(b'{');
        write_envelope(out, self.decoding, message);
        out.extend_from_slice(b"\"tree\":");
        write_subtree_with(out, &formatter, 0, after_node);
        out.push(b',');
        if tree.verdict().is_malformed()
            && let Ok(mut repairer) = self.repairer.lock()
        {
            write_unreadable(out, repairer.diagnose_tree(&tree, &message.layout, message.frame).as_ref());
        }
        write_faults(out, tree.faults());
        close_bracket(out, b'}');
        out.push(b'\n');
        FaultSummary::of(tree.faults())
    }
}

/// Appends the node with the given index and its descendants.
pub fn write_subtree(out: &mut Vec<u8>, formatter: &TreeFormatter<'_, '_>, root: usize) {
    write_subtree_with(out, formatter, root, |_| {});
}

/// Like [`write_subtree`], calling `after_node` for each node. It may remove everything but the last byte from `out`:
/// the text of a large tree is larger than the tree.
pub fn write_subtree_with(
    out: &mut Vec<u8>,
    formatter: &TreeFormatter<'_, '_>,
    root: usize,
    mut after_node: impl FnMut(&mut Vec<u8>),
) {
    let nodes = formatter.tree.nodes();
    let last = nodes.get(root).map_or(root, |node| root + node.descendants as usize);
    // For each open node, the index of its last descendant.
    let mut ends: Vec<usize> = Vec::new();
    for (index, node) in nodes.iter().enumerate().take(last + 1).skip(root) {
        while ends.last().is_some_and(|end| *end < index) {
            ends.pop();
            close_bracket(out, b']');
            out.extend_from_slice(b"},");
        }
        write_node(out, formatter, index);
        ends.push(index + node.descendants as usize);
        after_node(out);
    }
    for _ in ends {
        close_bracket(out, b']');
        out.extend_from_slice(b"},");
    }
    // The comma after the root.
    out.pop();
}

/// Appends a node up to the opening bracket of its children.
fn write_node(out: &mut Vec<u8>, formatter: &TreeFormatter<'_, '_>, index: usize) {
    let Some(node) = formatter.tree.nodes().get(index) else { return };
    let line = formatter.line(index);
    member(out, b"{\"name\":", &line.name);
    member(out, b",\"type\":", &line.ty);
    out.extend_from_slice(b",\"value\":");
    write_value(out, formatter, index);
    if let Some(label) = formatter.label_of(index) {
        member(out, b",\"label\":", &label);
    }
    write_decoded(out, formatter, index);
    let mut number = |key: &[u8], number: u32| {
        out.extend_from_slice(key);
        integer(out, number);
    };
    number(b",\"offset\":", node.span.start);
    number(b",\"length\":", node.span.len);
    number(b",\"buffer\":", node.span.buffer);
    member(out, b",\"note\":", &line.note);
    out.extend_from_slice(b",\"children\":[");
}

/// Appends the value of a record's key or value in the format of `--decode`.
fn write_decoded(out: &mut Vec<u8>, formatter: &TreeFormatter<'_, '_>, index: usize) {
    match formatter.decoded(index).and_then(|decoded| decoded.value) {
        None => {}
        Some(DecodedValue::Text(text)) => {
            member(out, b",\"decoded\":", &text);
        }
        Some(DecodedValue::Json(json)) => {
            out.extend_from_slice(b",\"decoded\":");
            out.extend_from_slice(json.as_bytes());
        }
    }
}

fn write_value(out: &mut Vec<u8>, formatter: &TreeFormatter<'_, '_>, index: usize) {
    let Some(node) = formatter.tree.nodes().get(index) else { return };
    let bytes = formatter.tree.bytes(formatter.frame, node.span);
    match node.kind {
        NodeKind::Value(member) => match formatter.tree.value(formatter.frame, node) {
            Some(Value::Withheld(length)) => withheld(out, length),
            Some(Value::Int(value)) => integer(out, value),
            Some(Value::Uint(value)) => integer(out, value),
            Some(Value::Bool(flag)) => {
                out.extend_from_slice(if flag { b"true" } else { b"false" });
                if let [unusual @ 2..=u8::MAX] = bytes {
                    write_wire(out, (*unusual).into());
                }
            }
            Some(Value::Float(value)) => float(out, value),
            Some(Value::Uuid(uuid)) => string(out, &uuid_text(uuid)),
            Some(Value::String(Some(text))) if is_token_text(member.ty()) => match token_text(member.ty(), text) {
                TokenText::Text(text) => drop(lossy_string(out, &text)),
                TokenText::Json(json) => string(out, &json),
            },
            Some(Value::String(Some(text))) => {
                if !lossy_string(out, text) {
                    out.extend_from_slice(b",\"valueBase64\":");
                    base64(out, text);
                }
            }
            Some(Value::Bytes(Some(bytes)) | Value::Records(Some(bytes))) => write_bytes(out, bytes),
            _ => out.extend_from_slice(b"null"),
        },
        NodeKind::Scope(Scope::Array(_, _, Some(count))) => integer(out, count),
        NodeKind::Part(part) if let Some(wire) = wire_number(part, bytes) => write_number(out, part, wire),
        NodeKind::Part(Part::Marker(marker, value)) if marker.is_number() => integer(out, value),
        NodeKind::Part(Part::Marker(..)) => string(out, formatter.line(index).value.trim_matches('"')),
        NodeKind::Part(Part::Delimiter(_)) => drop(lossy_string(out, bytes)),
        NodeKind::Part(Part::UnknownTag(..) | Part::Trailing(_) | Part::Undecoded(_)) if node.is_withheld => {
            withheld(out, node.span.len);
        }
        // Without a schema, trees show a Protobuf field as a number if its wire type is one.
        NodeKind::Part(Part::UnknownTag(..)) if let Ok(wire) = formatter.line(index).value.parse() => {
            base64(out, bytes);
            write_wire(out, wire);
        }
        NodeKind::Part(Part::UnknownTag(..) | Part::Trailing(_) | Part::Undecoded(_)) => write_bytes(out, bytes),
        NodeKind::Fault(_) => string(out, &formatter.line(index).value),
        _ => out.extend_from_slice(b"null"),
    }
}

/// Appends what a length, count or key means, and the number on the wire if that differs.
fn write_number(out: &mut Vec<u8>, part: Part<'_>, wire: i64) {
    let meaning = match part {
        Part::ArrayLength { count, .. } => count.map(i64::from),
        Part::ByteLength { length: number, .. } | Part::FieldKey { number, .. } => Some(number.into()),
        _ => Some(wire),
    };
    match meaning {
        Some(number) => integer(out, number),
        None => out.extend_from_slice(b"null"),
    }
    if meaning != Some(wire) {
        write_wire(out, wire);
    }
}

fn write_wire(out: &mut Vec<u8>, wire: i64) {
    out.extend_from_slice(b",\"wire\":");
    integer(out, wire);
}

/// Appends bytes in base64, and also as text if they are UTF-8.
fn write_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    base64(out, bytes);
    let end_of_value = out.len();
    out.extend_from_slice(b",\"text\":");
    if !try_string(out, bytes) {
        out.truncate(end_of_value);
    }
}
