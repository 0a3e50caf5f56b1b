//! Finds the values of a message that the viewer can open.

use std::iter::successors;

use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::{Member, NodeKind};

/// Nodes that are searched for a value to read.
const MAX_SEARCHED: usize = 100_000;

/// Whether a node has a text or bytes to read.
pub(super) fn is_readable(message: &DecodedMessage<'_>, node: u32) -> bool {
    message.content(node).is_some_and(|content| !content.is_empty())
}

/// The text that belongs to an error code: `ErrorMessage` for `ErrorCode`, `AcknowledgeErrorMessage` for
/// `AcknowledgeErrorCode`.
pub(super) fn error_message(message: &DecodedMessage<'_>, code: u32) -> Option<u32> {
    let parent = message.parent(code)?;
    let wanted = format!("{}Message", message.name(code).trim_end_matches("Code"));
    let siblings = message.tree.children(parent as usize).map(|sibling| sibling as u32);
    siblings.filter(|sibling| is_readable(message, *sibling)).find(|sibling| message.name(*sibling) == wanted)
}

/// The value to open for a node: itself, or the value of the first record in it, or the longest text.
pub(super) fn readable(message: &DecodedMessage<'_>, node: u32) -> Option<u32> {
    let end = node + message.tree.nodes().get(node as usize)?.descendants;
    let is_record_value = |node: &u32| {
        let field = message.kind(*node).and_then(NodeKind::member).and_then(Member::field);
        field.is_some_and(|field| &*field.name == "Value" && field.path.starts_with("RecordBatch."))
    };
    let all = || (node..=end).take(MAX_SEARCHED).filter(|node| is_readable(message, *node));
    let length = |node: &u32| message.span(*node).map_or(0, |span| span.len);
    all().find(is_record_value).or_else(|| all().max_by_key(length))
}

/// The next or previous value of the same field.
pub(super) fn next_value(message: &DecodedMessage<'_>, node: u32, forward: bool) -> Option<u32> {
    let path = |node: u32| message.kind(node)?.member()?.field().map(|field| &*field.path);
    let wanted = path(node);
    let is_same = |other: &u32| {
        let is_element = wanted.is_none() && message.parent(*other) == message.parent(node);
        path(*other) == wanted && (wanted.is_some() || is_element) && is_readable(message, *other)
    };
    let count = message.tree.nodes().len() as u32;
    if forward { (node + 1..count).find(is_same) } else { (0..node).rfind(is_same) }
}

/// The nearest value of the same field in an array element with this index.
pub(super) fn value_in_element(message: &DecodedMessage<'_>, node: u32, index: u32) -> Option<u32> {
    let index_of = |node: u32| {
        successors(Some(node), |node| message.parent(*node)).find_map(|node| match message.kind(node)?.member()? {
            Member::Element(_, index) => Some(index),
            Member::Field(_) => None,
        })
    };
    let forward = index > index_of(node)?;
    successors(Some(node), |node| next_value(message, *node, forward)).find(|node| index_of(*node) == Some(index))
}
