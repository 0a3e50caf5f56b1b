//! Trees as JSON: nested nodes with byte ranges.

use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

use kafkascope_pipeline::{Renderer, Rows};
use kafkascope_protocol::dissect::{
    DecodeOptions, DecodedValue, FaultSummary, FieldShape, Node, NodeKind, Part, Scope, TreeMemory, Value, uuid_text,
};
use kafkascope_protocol::repair::Repairer;
use kafkascope_protocol::select::TopicIdReader;
use kafkascope_render::json::{
    base64, close_bracket, float, integer, lossy_string, member, string, try_string, withheld,
};
use kafkascope_render::leaf::wire_number;
use kafkascope_render::token_text::{TokenText, is_token_text, token_text};
use kafkascope_render::tree_formatter::{NodeLine, TreeFormatter};
use kafkascope_traffic::conversation::Message;

use super::format::{Format, write_text};
use super::message_trees::{Flush, NodeFormat, with_tree};
use super::ndjson::{write_cut, write_envelope, write_faults, write_unreadable};

/// One line of JSON per message, as nested nodes with byte ranges.
pub static FORMAT: Format = Format {
    name: "tree",
    about: "One line of JSON per message, as nested nodes with byte ranges",
    write: |input, options, out| {
        let jobs = input.jobs();
        write_text(input, || TreeJsonWriter::new(options.decoding).with_jobs(jobs), out)
    },
    has_exchanges: false,
};

impl<'p> Renderer<'p> for TreeJsonWriter<'p> {
    type Part = Vec<u8>;

    const SEARCHES_REPAIRS: bool = true;
    const BUILDS_TREES: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Vec<u8>,
        flush: &mut dyn FnMut(&mut Vec<u8>),
    ) -> FaultSummary {
        TreeJsonWriter::message(self, part, message, flush)
    }
}

/// Writes messages as lines with a tree of JSON nodes.
#[derive(Debug)]
pub struct TreeJsonWriter<'p> {
    decoding: DecodeOptions<'p>,
    /// Threads for the nodes of a large message.
    jobs: NonZeroUsize,
    reused: Mutex<Reused<'p>>,
}

/// What one message leaves for the next.
#[derive(Debug, Default)]
struct Reused<'p> {
    memory: TreeMemory,
    nodes: NodeWriter,
    repairer: Repairer,
    topic_ids: TopicIdReader<'p>,
}

impl<'p> TreeJsonWriter<'p> {
    /// Creates a writer.
    pub fn new(decoding: DecodeOptions<'p>) -> Self {
        Self { decoding, jobs: NonZeroUsize::MIN, reused: Mutex::default() }
    }

    /// Lets several threads write the nodes of a message that is too large for a worker.
    #[must_use]
    pub(crate) fn with_jobs(self, jobs: NonZeroUsize) -> Self {
        Self { jobs, ..self }
    }

    /// Appends a message as a line. `after_node` is as in [`write_subtree_with`].
    pub fn message(
        &self,
        out: &mut Vec<u8>,
        message: &Message<'_, 'p>,
        mut after_node: impl FnMut(&mut Vec<u8>),
    ) -> FaultSummary {
        let Reused { memory, nodes, repairer, topic_ids } =
            &mut *self.reused.lock().unwrap_or_else(PoisonError::into_inner);
        out.push(b'{');
        write_envelope(out, self.decoding, message, topic_ids);
        out.extend_from_slice(b"\"tree\":");
        let ((), faults) = with_tree(memory, message, self.decoding, |formatter| {
            let tree = formatter.tree;
            tree.count_problems(message.frame);
            nodes.write_all(out, formatter, self.jobs, &mut after_node);
            out.push(b',');
            if tree.verdict().is_malformed() {
                write_unreadable(out, repairer.diagnose_tree(tree, &message.layout, message.frame).as_ref());
            }
            write_faults(out, tree.faults());
        });
        write_cut(out, message.cut());
        close_bracket(out, b'}');
        out.push(b'\n');
        faults
    }
}

/// Appends the node with the given index and its descendants.
pub fn write_subtree(out: &mut Vec<u8>, formatter: &TreeFormatter<'_, '_>, root: usize) {
    write_subtree_with(out, formatter, root, |_| {});
}

/// Like [`write_subtree`], calling `after_node` for each node. It may empty `out`: the text of a large tree is
/// larger than the tree.
pub fn write_subtree_with(
    out: &mut Vec<u8>,
    formatter: &TreeFormatter<'_, '_>,
    root: usize,
    mut after_node: impl FnMut(&mut Vec<u8>),
) {
    let Some(top) = formatter.tree.nodes().get(root) else { return };
    let subtree = root..root + 1 + top.descendants as usize;
    NodeWriter { root, ..NodeWriter::default() }.write_nodes(out, formatter, subtree, &mut after_node);
}

/// Writes nodes, with the same memory for all of them.
#[derive(Debug, Clone, Default)]
struct NodeWriter {
    /// The index of the outermost object.
    root: usize,
    line: NodeLine,
    label: String,
}

impl NodeFormat for NodeWriter {
    fn write_nodes(
        &mut self,
        out: &mut Vec<u8>,
        formatter: &TreeFormatter<'_, '_>,
        nodes: Range<usize>,
        flush: Flush<'_>,
    ) {
        let all = formatter.tree.nodes();
        let Some(root) = all.get(self.root) else { return };
        for (index, node) in nodes.clone().zip(all.get(nodes).unwrap_or_default()) {
            self.open_node(out, formatter, index, node);
            let next = all.get(index + 1).filter(|next| next.depth > root.depth);
            // Unless its child follows, the node ends here, and so do the ancestors of which it is the last descendant.
            for _ in next.unwrap_or(root).depth..=node.depth {
                out.extend_from_slice(b"]}");
            }
            if next.is_some_and(|next| next.depth <= node.depth) {
                out.push(b',');
            }
            flush(out);
        }
    }
}

impl NodeWriter {
    /// Appends a node up to the opening bracket of its children.
    fn open_node(&mut self, out: &mut Vec<u8>, formatter: &TreeFormatter<'_, '_>, index: usize, node: &Node<'_>) {
        let Self { line, label, .. } = self;
        formatter.fill_line_without_value(line, index);
        member(out, b"{\"name\":", &line.name);
        member(out, b",\"type\":", &line.ty);
        out.extend_from_slice(b",\"value\":");
        write_value(out, formatter, node, line);
        label.clear();
        formatter.write_label(label, index);
        if !label.is_empty() {
            member(out, b",\"label\":", label);
        }
        write_decoded(out, formatter, index);
        out.extend_from_slice(b",\"offset\":");
        integer(out, node.span.start);
        out.extend_from_slice(b",\"length\":");
        integer(out, node.span.len);
        out.extend_from_slice(b",\"buffer\":");
        integer(out, node.span.buffer);
        member(out, b",\"note\":", &line.note);
        out.extend_from_slice(b",\"children\":[");
    }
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

fn write_value(out: &mut Vec<u8>, formatter: &TreeFormatter<'_, '_>, node: &Node<'_>, line: &NodeLine) {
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
        NodeKind::Part(Part::Marker(..)) => string(out, line.value.trim_matches('"')),
        NodeKind::Part(Part::Delimiter(_)) => drop(lossy_string(out, bytes)),
        NodeKind::Part(Part::UnknownTag(..) | Part::Trailing(_) | Part::Undecoded(_)) if node.is_withheld => {
            withheld(out, node.span.len);
        }
        // Without a schema, trees show a Protobuf field as a number if its wire type is one.
        NodeKind::Part(Part::UnknownTag(..)) if let Ok(wire) = line.value.parse() => {
            base64(out, bytes);
            write_wire(out, wire);
        }
        NodeKind::Part(Part::UnknownTag(..) | Part::Trailing(_) | Part::Undecoded(_)) => write_bytes(out, bytes),
        NodeKind::Container(_) if node.is_withheld => withheld(out, node.span.len),
        NodeKind::Container(row) => match row.field.shape {
            // Like the compressed data as a whole, its blocks are only given by their ranges.
            FieldShape::Group | FieldShape::Data => out.extend_from_slice(b"null"),
            FieldShape::Magic => base64(out, bytes),
            FieldShape::Text => drop(lossy_string(out, bytes.strip_suffix(&[0]).unwrap_or(bytes))),
            FieldShape::Int32 => integer(out, (row.number as u32).cast_signed()),
            _ => integer(out, row.number),
        },
        NodeKind::Fault(_) | NodeKind::Part(Part::DerHeaders) => string(out, &line.value),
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
