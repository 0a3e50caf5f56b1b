//! A message in the panes.

use std::iter::successors;
use std::sync::Arc;

use kafkascope_base::text::one_line;
use kafkascope_base::units::byte_count;
use kafkascope_inspect::bits::{Bits, bits};
use kafkascope_inspect::contents::{Piece, as_text, summary_of_fields, summary_of_row};
use kafkascope_inspect::decoded::mistake::Mistake;
use kafkascope_inspect::decoded::{DecodedMessage, Variant};
use kafkascope_inspect::node_path;
use kafkascope_protocol::dissect::{BUFFER_PREFIX, Member, Node, NodeKind, Part, Scope, Span, Value};
use kafkascope_protocol::protocol::{SchemaKind, Side};
use kafkascope_query::zone::Zone;
use kafkascope_render::encoding;
use kafkascope_render::field_tree::FieldTree;
use kafkascope_render::regions::Region;
use kafkascope_render::tree_formatter::NodeLine;
use unicode_width::UnicodeWidthStr;

use super::{Dissection, Look};
use crate::draw::text::fitting_title_parts;
use crate::message::copy;
use crate::message::node_info::{Info, captured_at, describe_encoding, describe_meaning};

/// A new tree is unfolded level by level up to this number of rows.
const INITIAL_ROWS: usize = 40;
/// An array with more nodes is worth a row of its own.
const MAX_PLAIN_ARRAY: u32 = 16;
/// Columns that a title keeps for the number of its message.
const NUMBER_COLUMNS: usize = 6;

impl Dissection for Arc<DecodedMessage<'_>> {
    fn reference(&self) -> String {
        DecodedMessage::reference(self)
    }

    fn title(&self, room: usize, zone: &Zone) -> Vec<String> {
        let (reference, label) = (self.reference(), self.label());
        let name = format!("{reference} {label}");
        if name.width() > room {
            return vec![reference];
        }
        // Pasted bytes, repairs and changed copies were never captured, and their headings say what they are.
        let (Some(origin), Variant::Sent) = (&self.origin, &self.variant) else {
            return vec![if self.heading.width() <= room { self.heading.clone() } else { name }];
        };
        let mut time_of_day = String::new();
        zone.write_time_of_day(&mut time_of_day, origin.time);
        // The heading is `#7 TIME FROM -> TO, remarks`.
        let after_time = self.heading.splitn(3, ' ').nth(2).unwrap_or_default();
        let (addresses, remarks) = after_time.split_once(", ").unwrap_or((after_time, ""));
        let details = [format!("{time_of_day} {}", zone.name()), addresses.to_owned(), remarks.to_owned()];
        // A request gets the same parts as its response, whose name and number may be longer.
        let longer_by = if self.side == Side::Request { "Response".len() - "Request".len() } else { 0 };
        let used = reference.len().max(NUMBER_COLUMNS) + 1 + label.width() + longer_by;
        [name].into_iter().chain(fitting_title_parts(details, room.saturating_sub(used))).collect()
    }

    fn type_name(&self) -> &str {
        &self.title.0
    }

    fn buffer_name(&self, number: u32) -> String {
        // It starts like the offsets in this buffer, which it thereby explains.
        if let Some(owner) = self.inflated_node(number).and_then(|inflated| self.parent(inflated)) {
            return format!("{BUFFER_PREFIX}{number}: {} decompressed", self.name(owner));
        }
        let name = match self.variant {
            Variant::Repaired => "repaired frame",
            Variant::Changed(_) => "changed copy",
            Variant::Sent if self.is_pasted() => "bytes",
            Variant::Sent => "frame",
        };
        name.to_owned()
    }

    fn buffers(&self) -> u32 {
        DecodedMessage::buffers(self)
    }

    fn buffer(&self, number: u32) -> &[u8] {
        DecodedMessage::buffer(self, number)
    }

    fn first_secret(&self, span: Span) -> Option<u32> {
        DecodedMessage::first_secret(self, span.buffer, span.start, span.end())
    }

    fn contains_secret(&self, node: u32) -> bool {
        DecodedMessage::contains_secret(self, node)
    }

    fn stream_offset(&self) -> Option<u64> {
        if !self.is_as_sent() {
            return None;
        }
        self.origin.as_ref().map(|origin| origin.stream_offset)
    }

    fn is_captured(&self) -> bool {
        !self.is_pasted() && self.is_as_sent()
    }

    fn file_offset(&self, offset: u32) -> Option<u64> {
        self.origin.as_ref()?.file_offset(offset)
    }

    fn offset_of(&self, file_offset: u64) -> Option<u64> {
        self.origin.as_ref()?.frame_offset(file_offset)
    }

    fn captured_at(&self, span: Span) -> String {
        self.origin.as_ref().map_or_else(|| "not in a capture".to_owned(), |origin| captured_at(origin, span))
    }

    fn node_at(&self, buffer: u32, offset: u32) -> Option<u32> {
        DecodedMessage::node_at(self, buffer, offset)
    }

    fn levels(&self) -> Vec<Vec<u32>> {
        let children = |node: &u32| self.tree.children(*node as usize).map(|child| child as u32);
        let is_body = |node: &u32| matches!(self.kind(*node), Some(NodeKind::Scope(Scope::Body(_))));
        let (mut levels, mut rows) = (Vec::new(), 1 + children(&0).count());
        let mut level: Vec<u32> = children(&0).filter(is_body).collect();
        // Record batches and payloads on their own have no body.
        if level.is_empty() && self.is_pasted() {
            level = children(&0).collect();
        }
        while !level.is_empty() {
            let below: Vec<u32> = level.iter().flat_map(children).take(INITIAL_ROWS + 1).collect();
            rows += below.len();
            if rows > INITIAL_ROWS {
                break;
            }
            levels.push(std::mem::replace(&mut level, below));
        }
        levels
    }

    fn main_node(&self) -> Option<u32> {
        // A limit of the tree is no fault of the message.
        let is_limit = |node: &u32| match self.kind(*node) {
            Some(NodeKind::Fault(fault)) => self.tree.fault_at(fault).is_some_and(|fault| fault.kind.is_limit()),
            _ => false,
        };
        let mistake = self.mistake.as_ref().map(|mistake| mistake.node);
        mistake.or_else(|| self.next_problem(0, true).filter(|node| !is_limit(node))).or(self.tree.first_record())
    }

    fn is_element(&self, node: u32) -> bool {
        matches!(self.kind(node).and_then(NodeKind::member), Some(Member::Element(..)))
    }

    fn is_array(&self, node: u32) -> bool {
        // Only its row says which element an array in an array is.
        matches!(self.kind(node), Some(NodeKind::Scope(Scope::Array(..) | Scope::Records(..))))
            && !self.is_element(node)
    }

    fn is_plain(&self, node: u32) -> bool {
        let is_value = |node| match self.kind(node) {
            // These are unusual, or stand for more than a value.
            Some(NodeKind::Part(
                Part::UnknownTag(..) | Part::Trailing(_) | Part::Undecoded(_) | Part::Partial(_) | Part::Compressed(_),
            )) => false,
            kind => matches!(kind, Some(NodeKind::Value(_) | NodeKind::Null(_) | NodeKind::Part(_))),
        };
        if !self.is_array(node) {
            return is_value(node);
        }
        let descendants = self.outline(node).map_or(0, |array| array.descendants);
        descendants <= MAX_PLAIN_ARRAY && (node + 1..=node + descendants).all(is_value)
    }

    fn summary_of_fields(&self, fields: &[u32]) -> Vec<Piece> {
        summary_of_fields(self, fields)
    }

    fn is_record(&self, node: u32) -> bool {
        self.tree.record_offset(node).is_some()
    }

    fn record_offset(&self, node: u32) -> Option<i64> {
        // The broker has yet to choose the offsets of produced records.
        if self.side == Side::Request { None } else { self.tree.record_offset(node) }
    }

    fn is_in_other_record(&self, node: u32) -> bool {
        let mut enclosing = successors(Some(node), |node| self.parent(*node));
        let record = enclosing.find(|node| self.is_record(*node));
        matches!(record.and_then(|record| self.kind(record)?.member()), Some(Member::Element(_, index)) if index % 2 == 1)
    }

    fn is_changed(&self, span: Span) -> bool {
        self.differences().is_some_and(|differences| differences.touch(span))
    }

    fn faults(&self) -> Vec<u32> {
        DecodedMessage::faults(self).to_vec()
    }

    fn name(&self, node: u32) -> String {
        DecodedMessage::name(self, node)
    }

    fn line(&self, node: u32) -> NodeLine {
        let mut line = self.describer().line(node as usize);
        // JSON is hard to read with a backslash before each quote.
        if line.value.contains("\\\"")
            && let Some(Value::String(Some(content)) | Value::Bytes(Some(content))) = self.value(node)
            && matches!(content.trim_ascii(), [b'{', .., b'}'] | [b'[', .., b']'])
            && let Some(json) = as_text(content)
        {
            line.value = format!("{} {json}", byte_count(content.len() as u64));
        }
        line
    }

    fn look(&self, node: u32, is_unfolded: bool) -> Look {
        let has_children = self.outline(node).is_some_and(|node| node.descendants > 0);
        let contents = if has_children { summary_of_row(self, node, is_unfolded) } else { Vec::new() };
        match self.kind(node) {
            Some(NodeKind::Fault(_)) => Look::Fault,
            _ if self.mistake.as_ref().is_some_and(|mistake| mistake.node == node) => Look::Wrong,
            _ if !contents.is_empty() => Look::Contents(contents),
            _ if self.is_failure(node) => Look::Failure,
            _ => Look::Field,
        }
    }

    fn mistake(&self) -> Option<&Mistake> {
        self.mistake.as_ref()
    }

    fn region(&self, node: u32) -> Region {
        DecodedMessage::region(self, node)
    }

    fn region_name(&self, region: Region) -> &'static str {
        // A SASL token or a payload has the color of a body, but is neither a request nor a response.
        let is_message_body = |node: &Node<'_>| match node.kind {
            NodeKind::Scope(Scope::Body(plan)) => matches!(plan.kind, SchemaKind::Request | SchemaKind::Response),
            _ => false,
        };
        match region {
            Region::RequestBody | Region::ResponseBody if !self.tree.nodes().iter().any(is_message_body) => "body",
            _ => region.name(),
        }
    }

    fn bits(&self, node: u32) -> Vec<Bits> {
        bits(&self.describer(), node as usize)
    }

    fn remarks(&self, node: u32, line: &NodeLine) -> Vec<String> {
        let ty = self.kind(node).and_then(NodeKind::member).map(Member::ty);
        let reading = ty.and_then(|ty| encoding::interpretations(ty, self.bytes(node)).into_iter().next());
        let mut remarks: Vec<String> = reading.into_iter().chain([line.note.clone()]).collect();
        // Comments are about the whole message, which is the first node.
        if node == 0 {
            remarks.extend(self.comments().iter().map(|comment| one_line(comment)));
        }
        remarks
    }

    fn details(&self, node: u32, line: &NodeLine) -> (Info, Info) {
        (describe_meaning(self.describer().catalog, self, node, line), describe_encoding(self, node))
    }

    fn value_to_copy(&self, node: u32) -> Result<Vec<u8>, String> {
        copy::value(self, node)
    }

    fn path_to_copy(&self, node: u32) -> String {
        node_path::path(self, node)
    }
}
