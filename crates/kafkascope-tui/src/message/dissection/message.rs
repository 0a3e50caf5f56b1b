//! A message in the panes.

use std::sync::Arc;

use kafkascope_base::text::one_line;
use kafkascope_pages::message::bits::{Bits, bits};
use kafkascope_pages::message::contents::contents;
use kafkascope_pages::message::decoded::DecodedMessage;
use kafkascope_pages::message::decoded::mistake::Mistake;
use kafkascope_pages::message::node_path;
use kafkascope_protocol::dissect::{Member, Node, NodeKind, Scope, Span};
use kafkascope_protocol::protocol::SchemaKind;
use kafkascope_render::encoding;
use kafkascope_render::regions::Region;
use kafkascope_render::tree_formatter::NodeLine;

use super::{Dissection, Look, Outline};
use crate::message::copy;
use crate::message::node_info::{Info, captured_at, describe_encoding, describe_meaning};

/// A new tree is unfolded level by level up to this number of rows.
const INITIAL_ROWS: usize = 40;

impl Dissection for Arc<DecodedMessage<'_>> {
    fn reference(&self) -> String {
        format!("#{}{}", self.number, if self.is_repaired { " repaired" } else { "" })
    }

    fn titles(&self) -> Vec<String> {
        vec![self.heading.clone(), format!("{} {}", self.reference(), self.title.0)]
    }

    fn type_name(&self) -> &str {
        &self.title.0
    }

    fn bytes_name(&self) -> &'static str {
        match (self.is_repaired, self.is_pasted) {
            (true, _) => "repaired frame",
            (false, true) => "bytes",
            (false, false) => "frame",
        }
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
        (!self.is_pasted).then_some(self.stream_offset)
    }

    fn file_offset(&self, offset: u32) -> Option<u64> {
        DecodedMessage::file_offset(self, offset)
    }

    fn offset_of(&self, file_offset: u64) -> Option<u64> {
        self.frame_offset(file_offset)
    }

    fn captured_at(&self, span: Span) -> String {
        if self.is_pasted { "not in a capture".to_owned() } else { captured_at(self, span) }
    }

    fn outline(&self, node: u32) -> Option<Outline> {
        let Node { span, parent, descendants, .. } = *self.tree.nodes().get(node as usize)?;
        Some(Outline { span, is_derived: false, parent, descendants })
    }

    fn node_at(&self, buffer: u32, offset: u32) -> Option<u32> {
        DecodedMessage::node_at(self, buffer, offset)
    }

    fn unfolded(&self) -> Vec<u32> {
        let children = |node: &u32| self.tree.children(*node as usize).map(|child| child as u32);
        let is_body = |node: &u32| matches!(self.kind(*node), Some(NodeKind::Scope(Scope::Body(_))));
        let (mut unfolded, mut rows) = (Vec::new(), 1 + children(&0).count());
        let mut level: Vec<u32> = children(&0).filter(is_body).collect();
        // Record batches and payloads on their own have no body.
        if level.is_empty() && self.is_pasted {
            level = children(&0).collect();
        }
        while !level.is_empty() {
            let below: Vec<u32> = level.iter().flat_map(children).take(INITIAL_ROWS + 1).collect();
            rows += below.len();
            if rows > INITIAL_ROWS {
                break;
            }
            unfolded.extend(std::mem::replace(&mut level, below));
        }
        unfolded
    }

    fn name(&self, node: u32) -> String {
        DecodedMessage::name(self, node)
    }

    fn line(&self, node: u32) -> NodeLine {
        self.describer().line(node as usize)
    }

    fn look(&self, node: u32, is_unfolded: bool) -> Look {
        let has_children = self.outline(node).is_some_and(|node| node.descendants > 0);
        let contents = if has_children { contents(self, node, is_unfolded) } else { Vec::new() };
        match self.kind(node) {
            Some(NodeKind::Fault(_)) => Look::Fault,
            _ if self.mistake.as_ref().is_some_and(|mistake| mistake.node == node) => Look::Wrong,
            _ if !contents.is_empty() => Look::Contents(contents),
            _ if self.is_failure(node) => Look::Failure,
            _ => Look::Field,
        }
    }

    fn is_fault(&self, node: u32) -> bool {
        matches!(self.kind(node), Some(NodeKind::Fault(_)))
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
        let comments = self.comments.iter().filter(|_| node == 0).map(|comment| one_line(comment));
        reading.into_iter().chain([line.note.clone()]).chain(comments).collect()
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
