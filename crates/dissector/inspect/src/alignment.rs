//! Matching the fields of two messages with each other.

use std::collections::{HashMap, VecDeque};

use kafkascope_protocol::dissect::{NodeKind, Part, Scope, Value};

use super::contents::{Piece, contents};
use super::decoded::DecodedMessage;

/// A field in one or both messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pair {
    pub left: Option<u32>,
    pub right: Option<u32>,
    pub depth: u16,
    /// Number of pairs below this one. They follow it directly.
    pub descendants: u32,
    /// Something in it is different, or only in one message.
    pub differs: bool,
    /// The same, apart from what is in it.
    pub differs_itself: bool,
}

/// The rest of larger messages is left out.
pub const MAX_PAIRS: usize = 100_000;

/// Matches the nodes of two messages. If they are a request and its response, different arrays can match, and only
/// elements that are about the same thing do.
pub fn align(left: &DecodedMessage<'_>, right: &DecodedMessage<'_>, is_exchange: bool) -> Vec<Pair> {
    let mut alignment = Alignment { left, right, is_exchange, pairs: Vec::new() };
    alignment.add(Some(0), Some(0), 0);
    alignment.pairs
}

struct Alignment<'m, 'p> {
    left: &'m DecodedMessage<'p>,
    right: &'m DecodedMessage<'p>,
    is_exchange: bool,
    pairs: Vec<Pair>,
}

impl Alignment<'_, '_> {
    /// Adds two matching nodes and everything in them. Returns whether they differ. The depth of trees is limited.
    fn add(&mut self, left: Option<u32>, right: Option<u32>, depth: u16) -> bool {
        let at = self.pairs.len();
        let mut differs = match (left, right) {
            (Some(left), Some(right)) => !self.is_same(left, right),
            _ => true,
        };
        self.pairs.push(Pair { left, right, depth, descendants: 0, differs, differs_itself: differs });
        for (left, right) in self.children(left, right) {
            if self.pairs.len() >= MAX_PAIRS {
                break;
            }
            differs |= self.add(left, right, depth + 1);
        }
        let descendants = (self.pairs.len() - at - 1) as u32;
        if let Some(pair) = self.pairs.get_mut(at) {
            pair.descendants = descendants;
            pair.differs = differs;
        }
        differs
    }

    /// Whether two nodes have the same value, apart from what is in them.
    fn is_same(&self, left: u32, right: u32) -> bool {
        let is_null = |message: &DecodedMessage<'_>, node| {
            matches!(message.kind(node), Some(NodeKind::Scope(Scope::Array(_, _, None))))
        };
        match (self.left.value(left), self.right.value(right)) {
            (None, None) if matches!(self.left.kind(left), Some(NodeKind::Scope(_))) => {
                is_null(self.left, left) == is_null(self.right, right)
            }
            // Comparing more than their lengths would tell whether two secrets are equal.
            _ if is_withheld(self.left, left) || is_withheld(self.right, right) => {
                length(self.left, left) == length(self.right, right)
            }
            (None, None) => bytes(self.left, left) == bytes(self.right, right),
            (left, right) => left == right,
        }
    }

    /// The children of two nodes: those that match, in the order of the left ones, then the others on the right.
    fn children(&self, left: Option<u32>, right: Option<u32>) -> Vec<(Option<u32>, Option<u32>)> {
        let is_array = |message: &DecodedMessage<'_>, node: Option<u32>| {
            let kind = node.and_then(|node| message.kind(node));
            matches!(kind, Some(NodeKind::Scope(Scope::Array(..) | Scope::Records(..))))
        };
        let is_array = is_array(self.left, left) || is_array(self.right, right);
        let (left, right) = (children(self.left, left), children(self.right, right));
        let mut by_key: HashMap<String, Vec<u32>> = HashMap::new();
        for node in right.iter().rev() {
            by_key.entry(key(self.right, *node, is_array)).or_default().push(*node);
        }
        let mut pairs: Vec<_> = left
            .into_iter()
            .map(|node| (Some(node), by_key.get_mut(&key(self.left, node, is_array)).and_then(Vec::pop)))
            .collect();
        let mut others: Vec<u32> = by_key.into_values().flatten().collect();
        others.sort_unstable();
        let mut others = VecDeque::from(others);
        let mut has_array = false;
        for (left, right) in pairs.iter_mut().filter(|(_, right)| right.is_none()) {
            // Elements in the same place are compared even if they aren't about the same thing. Requests and responses
            // have different names for their topics and partitions; their other fields share rows to save space.
            let at = match (self.is_exchange, is_array) {
                (false, true) => Some(0),
                (true, false) => {
                    let kind =
                        left.map(|left| shape(self.left, left)).filter(|kind| *kind != Shape::Array || !has_array);
                    others.iter().position(|other| kind == Some(shape(self.right, *other)))
                }
                _ => None,
            };
            *right = at.and_then(|at| others.remove(at));
            has_array |= right.is_some_and(|right| shape(self.right, right) == Shape::Array);
        }
        pairs.extend(others.into_iter().map(|node| (None, Some(node))));
        pairs
    }
}

fn is_withheld(message: &DecodedMessage<'_>, node: u32) -> bool {
    message.tree.nodes().get(node as usize).is_some_and(|node| node.is_withheld)
}

/// The length of a value without its prefix, which depends on the version.
fn length(message: &DecodedMessage<'_>, node: u32) -> usize {
    match message.value(node) {
        Some(Value::Withheld(length)) => length as usize,
        Some(Value::String(text) | Value::Bytes(text)) => text.map_or(0, <[u8]>::len),
        _ => bytes(message, node).len(),
    }
}

/// The bytes of a node, even if they are secret.
fn bytes<'m>(message: &'m DecodedMessage<'_>, node: u32) -> &'m [u8] {
    message.span(node).map_or_default(|span| message.tree.bytes(&message.frame, span))
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Shape {
    Leaf,
    Array,
    Other,
}

fn shape(message: &DecodedMessage<'_>, node: u32) -> Shape {
    match message.kind(node) {
        Some(NodeKind::Scope(Scope::Array(..))) => Shape::Array,
        Some(NodeKind::Value(_)) => Shape::Leaf,
        _ => Shape::Other,
    }
}

/// The children of a node that say something about the message, not about its encoding.
fn children(message: &DecodedMessage<'_>, node: Option<u32>) -> Vec<u32> {
    let Some(node) = node else { return Vec::new() };
    let is_content = |node: &u32| match message.kind(*node) {
        Some(NodeKind::Part(part)) => {
            matches!(part, Part::UnknownTag(..) | Part::Undecoded(_) | Part::Trailing(_) | Part::Partial(_))
        }
        Some(NodeKind::Scope(Scope::Frame)) => false,
        _ => true,
    };
    message.tree.children(node as usize).map(|child| child as u32).filter(is_content).collect()
}

/// What a node must have in common with another to match: its name; for elements, what identifies them.
fn key(message: &DecodedMessage<'_>, node: u32, is_element: bool) -> String {
    match message.kind(node) {
        Some(NodeKind::Scope(Scope::Header(..))) => "header".to_owned(),
        Some(NodeKind::Scope(Scope::Body(_))) => "body".to_owned(),
        Some(NodeKind::Scope(Scope::Batch(..))) => String::new(),
        Some(NodeKind::Scope(_)) if is_element => {
            let pieces = contents(message, node, true).into_iter();
            // The key of a record is enough, and so is a topic without its errors.
            let first = pieces.map(|piece| match piece {
                Piece::Value(text) => Some(text),
                Piece::Name(_) | Piece::Error(_) | Piece::Code(_) => None,
            });
            first.flatten().next().unwrap_or_default()
        }
        Some(NodeKind::Value(_)) if is_element => message.describer().line(node as usize).value,
        _ => message.name(node),
    }
}
