//! A decoded message as a flat list of nodes in wire order. Values are decoded again from the bytes when needed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::reporting::format_path;
use super::schema_value::exceeds_limit;
use super::{
    ContainerRow, DecodeOptions, Fault, FaultKind, Format, InflateError, MaskedValue, Member, Part, Reading,
    SchemaValue, Scope, Span, Value, Verdict, Visitor, value_of,
};
use crate::protocol::{Plan, Type};
use crate::values::framing::likely_id;
use crate::values::{Failure, FailureKind};

/// A decoded message.
#[derive(Debug)]
pub struct Tree<'p> {
    nodes: Vec<Node<'p>>,
    faults: Vec<Fault>,
    verdict: Verdict,
    open_scopes: Vec<u32>,
    options: Option<DecodeOptions<'p>>,
    /// Decompressed buffers, starting with number 1.
    buffers: Vec<Vec<u8>>,
    /// Current buffer and the ones that enclose it.
    buffer: u32,
    outer_buffers: Vec<u32>,
    /// Number of nodes after which no more elements are accepted.
    max_nodes: usize,
    /// Nodes with a user-defined format, sorted by index.
    formats: Vec<(u32, Format)>,
    /// Keys and values that have or name a schema, sorted by index.
    readings: Vec<SchemaNode<'p>>,
    /// The nodes from which on a key or value has the types of another plan, sorted by index.
    switches: Vec<(usize, &'p Plan)>,
    /// Records and uncompressed legacy messages, in order.
    records: Vec<RecordNode>,
    /// The payloads whose bytes are withheld as a whole, although their fields may be shown. Sorted by index.
    withheld_payloads: Vec<u32>,
    /// What may be shown of the withheld values that only have some secrets, by their buffer and offset.
    masked_values: BTreeMap<(u32, u32), Vec<u8>>,
    /// Cancels decoding when set.
    cancel: Option<Arc<AtomicBool>>,
}

/// The memory of a tree that is no longer needed, for the next one. Growing a new tree takes as long as decoding.
#[derive(Debug, Default)]
pub struct TreeMemory {
    nodes: Vec<Node<'static>>,
    open_scopes: Vec<u32>,
    records: Vec<RecordNode>,
}

/// The node of a record, and the offset that its batch gives it.
#[derive(Debug)]
struct RecordNode {
    index: u32,
    offset: i64,
}

/// What is needed to decode a key or value again.
#[derive(Debug)]
struct SchemaNode<'p> {
    index: u32,
    reading: Reading<'p>,
    length: u32,
    inflated: Option<(u32, Result<(), InflateError>)>,
    /// Position of the latest one with a layout, which this one may be in.
    layout: Option<u32>,
}

/// A node of the tree.
#[derive(Debug, Clone, Copy)]
pub struct Node<'p> {
    /// Kind of node.
    pub kind: NodeKind<'p>,
    /// Its bytes.
    pub span: Span,
    /// Index of the parent. The root is its own parent.
    pub parent: u32,
    /// Number of ancestors.
    pub depth: u16,
    /// The bytes are or may contain a secret that must not be shown.
    pub is_withheld: bool,
    /// Number of nodes below this one. They follow it directly.
    pub descendants: u32,
}

/// Kinds of nodes.
#[derive(Debug, Clone, Copy)]
pub enum NodeKind<'p> {
    /// Contains other nodes.
    Scope(Scope<'p>),
    /// A value (leaf).
    Value(Member<'p>),
    /// A null without any bytes (leaf): its length is another field.
    Null(Member<'p>),
    /// Other bytes (leaf). Slices are empty; use the node's span.
    Part(Part<'static>),
    /// A field in the container of compressed data. Not a leaf: its bytes belong to the [`Part::Compressed`] above it.
    Container(ContainerRow),
    /// Index of a fault. Not a leaf: its bytes belong to neighboring nodes.
    Fault(u32),
}

impl<'p> NodeKind<'p> {
    /// The field or element that a node is the value of.
    #[inline]
    pub fn member(self) -> Option<Member<'p>> {
        match self {
            Self::Value(member)
            | Self::Null(member)
            | Self::Scope(
                Scope::Struct(member, _)
                | Scope::Array(member, ..)
                | Scope::Records(member, _)
                | Scope::Payload(member, _)
                | Scope::Batch(member, ..),
            ) => Some(member),
            Self::Scope(_) | Self::Part(_) | Self::Container(_) | Self::Fault(_) => None,
        }
    }
}

impl Node<'_> {
    /// Whether the node is a leaf. Leaves cover each byte of the frame exactly once. Only compressed data is a leaf
    /// with descendants.
    #[inline]
    pub fn is_leaf(&self) -> bool {
        matches!(self.kind, NodeKind::Value(_) | NodeKind::Null(_) | NodeKind::Part(_))
    }
}

impl<'p> Tree<'p> {
    /// Creates an empty tree that decodes records and payloads.
    pub fn with_options(options: DecodeOptions<'p>) -> Self {
        Self { options: Some(options), ..Self::default() }
    }

    /// Like [`Tree::with_options`], in the memory of an earlier tree.
    pub fn reusing(memory: TreeMemory, options: DecodeOptions<'p>) -> Self {
        let TreeMemory { nodes, open_scopes, records } = memory;
        Self { nodes, open_scopes, records, ..Self::with_options(options) }
    }

    /// Gives up the tree, and returns its memory. That of a huge tree is freed, or each thread would keep as much.
    pub fn into_memory(self) -> TreeMemory {
        const MAX_KEPT_NODES: usize = 1 << 20;
        /// Only a few threads get messages that are large on the wire, but any thread may get a compressed one.
        const MAX_KEPT_INFLATED_NODES: usize = 1 << 17;
        let Self { nodes, mut open_scopes, mut records, buffers, .. } = self;
        let is_large_when_inflated = !buffers.is_empty() && nodes.len() > MAX_KEPT_INFLATED_NODES;
        if nodes.capacity() > MAX_KEPT_NODES || is_large_when_inflated {
            return TreeMemory::default();
        }
        open_scopes.clear();
        records.clear();
        // The nodes borrow from plans. Collecting none of them keeps the allocation, and ends the borrow.
        TreeMemory { nodes: nodes.into_iter().map_while(|_| None).collect(), open_scopes, records }
    }

    /// Stops adding elements once `cancel` is set. The tree is incomplete then.
    #[must_use]
    pub fn with_cancel(self, cancel: Arc<AtomicBool>) -> Self {
        Self { cancel: Some(cancel), ..self }
    }

    /// Sets the maximum number of nodes.
    #[cfg(test)]
    pub(super) fn with_max_nodes(self, max_nodes: usize) -> Self {
        Self { max_nodes, ..self }
    }

    /// All nodes in wire order, starting with the root.
    #[inline]
    pub fn nodes(&self) -> &[Node<'p>] {
        &self.nodes
    }

    /// The bytes of a span. `frame` is the decoded frame.
    #[inline]
    pub fn bytes<'b>(&'b self, frame: &'b [u8], span: Span) -> &'b [u8] {
        let inflated = (span.buffer as usize).checked_sub(1);
        let buffer = inflated.map_or(Some(frame), |index| self.buffers.get(index).map(Vec::as_slice));
        buffer.and_then(|bytes| bytes.get(span.start as usize..span.end() as usize)).unwrap_or_default()
    }

    /// What the bytes of a fault contain instead of what was expected.
    pub fn found(&self, frame: &[u8], fault: &Fault) -> String {
        let up_to_fault = Span { start: 0, len: fault.span.end(), ..fault.span };
        fault.found_in(fault.span.buffer, self.bytes(frame, up_to_fault))
    }

    /// Decodes the value of a node. `None` if it has none.
    #[inline]
    pub fn value<'b>(&'b self, frame: &'b [u8], node: &Node<'_>) -> Option<Value<'b>> {
        let NodeKind::Value(member) = node.kind else { return None };
        let bytes = self.bytes(frame, node.span);
        if !node.is_withheld {
            return value_of(member.ty(), bytes);
        }
        if let Some(masked) = self.masked_bytes(node) {
            return Some(Value::Bytes(Some(masked)));
        }
        Some(match value_of(member.ty(), bytes)? {
            Value::Int(_) | Value::Uint(_) | Value::Float(_) => Value::Withheld(node.span.len),
            value => Value::Withheld(value.len()),
        })
    }

    /// The bytes of a withheld node with asterisks in place of its secrets, if it is a [`MaskedValue`].
    pub fn masked_bytes(&self, node: &Node<'_>) -> Option<&[u8]> {
        if !node.is_withheld || !matches!(node.kind, NodeKind::Value(_)) {
            return None;
        }
        self.masked_values.get(&(node.span.buffer, node.span.start)).map(Vec::as_slice)
    }

    /// Decompressed buffers, starting with number 1.
    pub fn buffers(&self) -> &[Vec<u8>] {
        &self.buffers
    }

    /// Returns a fault by its index.
    pub fn fault_at(&self, index: u32) -> Option<&Fault> {
        self.faults.get(index as usize)
    }

    /// The user-defined format of a node's bytes.
    #[inline]
    pub fn format_of(&self, index: usize) -> Option<Format> {
        let position = self.formats.binary_search_by_key(&index, |(node, _)| *node as usize).ok()?;
        self.formats.get(position).map(|(_, format)| *format)
    }

    /// Whether a node reports a failure: it is an error code that isn't routine, or the refusal in a SASL token.
    pub fn is_failure(&self, frame: &[u8], node: &Node<'p>) -> bool {
        let NodeKind::Value(Member::Field(field)) = node.kind else { return false };
        if !field.is_error_code {
            return field.is_login_refusal();
        }
        matches!(self.value(frame, node), Some(Value::Int(code)) if field.is_failure(code))
    }

    /// The options that records are decoded with.
    pub fn decode_options(&self) -> Option<DecodeOptions<'p>> {
        self.options
    }

    /// The key or value at a node, if it has or names a schema. With a schema, its fields are the node's children.
    #[inline]
    pub fn schema_value<'b>(&'b self, frame: &'b [u8], index: usize) -> Option<SchemaValue<'b, 'p>> {
        let position = self.readings.binary_search_by_key(&index, |node| node.index as usize).ok()?;
        let (node, span) = (self.readings.get(position)?, self.nodes.get(index)?.span);
        let bytes = self.bytes(frame, Span { start: span.end().checked_sub(node.length)?, len: node.length, ..span });
        let buffer = |number: u32| self.buffers.get((number as usize).checked_sub(1)?);
        let inflated = node.inflated.and_then(|(number, result)| Some((number, buffer(number)?.as_slice(), result)));
        Some(SchemaValue::new(node.reading, bytes, span, inflated))
    }

    /// The first reason of this kind why a key or value has no schema.
    pub fn failure(&self, kind: FailureKind) -> Option<&'p Failure> {
        self.readings.iter().find_map(|node| node.reading.schema.err().filter(|failure| failure.kind == kind))
    }

    /// Counts the keys and values that aren't decoded, for [`Decoders::problems`](super::Decoders::problems).
    pub fn count_problems(&self, frame: &[u8]) {
        let Some(decoders) = self.options.and_then(|options| options.decoders) else { return };
        for SchemaNode { index, reading, .. } in &self.readings {
            let fault =
                |node: &Node<'_>| if let NodeKind::Fault(fault) = node.kind { self.fault_at(fault) } else { None };
            match reading.schema {
                Ok(schema) if let Some(first) = self.subtree(*index as usize).iter().find_map(fault) => {
                    schema.tally(exceeds_limit(first)).add();
                }
                Ok(_) => {}
                Err(failure) => failure.tally.add(),
            }
        }
        if decoders.has_registry() {
            return;
        }
        for (index, node) in self.nodes.iter().enumerate() {
            if let NodeKind::Value(Member::Field(field)) = node.kind
                && field.is_record_part()
                && let Some(Value::Bytes(Some(bytes))) = self.value(frame, node)
                && likely_id(bytes).is_some()
                && self.format_of(index).is_none()
            {
                decoders.likely_ids().add();
            }
        }
    }

    /// A node and its descendants.
    pub fn subtree(&self, index: usize) -> &[Node<'p>] {
        self.nodes
            .get(index)
            .and_then(|node| self.nodes.get(index..=index + node.descendants as usize))
            .unwrap_or_default()
    }

    /// Whether some of the bytes of a node must not be shown.
    pub fn has_withheld_bytes(&self, index: usize) -> bool {
        let nodes = self.subtree(index);
        let payloads_before = |end: usize| self.withheld_payloads.partition_point(|payload| (*payload as usize) < end);
        nodes.iter().any(|node| node.is_withheld) || payloads_before(index) < payloads_before(index + nodes.len())
    }

    /// The plan of the key or value that a node is in.
    #[inline]
    pub fn value_plan(&self, index: usize) -> Option<&'p Plan> {
        let before = self.readings.partition_point(|node| node.index as usize <= index);
        let value = self.readings.get(before.checked_sub(1)?)?;
        let layout = value.layout.and_then(|position| self.readings.get(position as usize));
        let is_around = |node: &&SchemaNode<'p>| index < node.index as usize + self.subtree(node.index as usize).len();
        let around = [value].into_iter().chain(layout).find(is_around)?;
        let (switches_before, _) = self.switches.split_at(self.switches.partition_point(|(first, _)| *first <= index));
        let switch = switches_before.last();
        let switched = switch.filter(|(first, _)| *first > value.index as usize && around.index == value.index);
        switched.map(|(_, plan)| *plan).or(around.reading.schema.ok().map(|schema| &schema.plan))
    }

    /// The node of a record, by the offset of its batch in the frame and its position in that batch.
    pub fn record_node(&self, batch_start: u32, position: u32) -> Option<u32> {
        let is_batch = |node: &Node<'_>| {
            matches!(node.kind, NodeKind::Scope(Scope::Batch(..)))
                && (node.span.buffer, node.span.start) == (0, batch_start)
        };
        let batch = self.nodes.iter().position(is_batch)?;
        let first = self.records.partition_point(|record| (record.index as usize) < batch);
        let node = self.records.get(first + position as usize)?.index;
        Some(node).filter(|node| (*node as usize) < batch + self.subtree(batch).len())
    }

    /// The node of the first record.
    pub fn first_record(&self) -> Option<u32> {
        self.records.first().map(|record| record.index)
    }

    /// The offset of the record at a node, according to its batch. A producer's batches all start at 0.
    pub fn record_offset(&self, node: u32) -> Option<i64> {
        let position = self.records.binary_search_by_key(&node, |record| record.index).ok()?;
        self.records.get(position).map(|record| record.offset)
    }

    /// Says that the decoded bytes are only the start of what was sent, so that their end is no mistake.
    pub fn excuse_faults(&mut self, excerpt: super::Excerpt) {
        if self.verdict.is_malformed() {
            self.verdict = Verdict::Sound;
            for fault in &mut self.faults {
                fault.excuse(excerpt);
                self.verdict.add_fault(fault);
            }
        }
    }

    /// All faults in wire order.
    pub fn faults(&self) -> &[Fault] {
        &self.faults
    }

    /// Whether the message is malformed.
    pub fn verdict(&self) -> Verdict {
        self.verdict
    }

    /// Indices of a node's children.
    #[inline]
    pub fn children(&self, index: usize) -> Children<'_, 'p> {
        let end = self.nodes.get(index).map_or(index, |node| index + node.descendants as usize);
        Children { nodes: &self.nodes, next: index + 1, end: end + 1 }
    }

    /// A node, its parent and so on up to the root.
    pub fn ancestors(&self, index: usize) -> impl Iterator<Item = &Node<'p>> {
        std::iter::successors(self.nodes.get(index), |node| {
            if node.depth > 0 { self.nodes.get(node.parent as usize) } else { None }
        })
    }

    #[inline]
    fn push(&mut self, kind: NodeKind<'p>, span: Span) -> u32 {
        let index = self.nodes.len() as u32;
        let parent = self.open_scopes.last().copied().unwrap_or(index);
        self.nodes.push(Node {
            kind,
            span,
            parent,
            depth: self.open_scopes.len() as u16,
            is_withheld: false,
            descendants: 0,
        });
        index
    }

    fn push_withheld(&mut self, kind: NodeKind<'p>, span: Span) {
        self.push(kind, span);
        if let Some(node) = self.nodes.last_mut() {
            node.is_withheld = true;
        }
    }

    /// Adds a node this many levels below the compressed data that was added last.
    fn push_in_container(&mut self, kind: NodeKind<'p>, level: u16, span: Span) {
        let compressed_depth = self.open_scopes.len() as u16;
        let depth = compressed_depth + level;
        let mut ancestor = (self.nodes.len() as u32).saturating_sub(1);
        let mut parent = None;
        while let Some(node) = self.nodes.get_mut(ancestor as usize) {
            if node.depth < depth {
                node.descendants += 1;
                parent.get_or_insert(ancestor);
            }
            if node.depth <= compressed_depth {
                break;
            }
            ancestor = node.parent;
        }
        self.nodes.extend(parent.map(|parent| Node { kind, span, parent, depth, is_withheld: false, descendants: 0 }));
    }

    /// The level for a fault in the container whose rows are being added: that of its field, or 1 if that is missing.
    fn level_in_container(&self, fault: &Fault) -> Option<u16> {
        let last = self.nodes.last()?;
        if !matches!((fault.kind, last.kind), (FaultKind::Container { .. }, NodeKind::Container(_))) {
            return None;
        }
        Some(if fault.span.len == 0 { 1 } else { last.depth - self.open_scopes.len() as u16 })
    }

    /// Withholds the compressed bytes before the innermost scope, if their decompressed data has a secret.
    fn withhold_compressed_secret(&mut self) {
        let Some(&scope) = self.open_scopes.last() else { return };
        let Some((before, decompressed)) = self.nodes.split_at_mut_checked(scope as usize) else { return };
        if !decompressed.iter().any(|node| node.is_withheld) {
            return;
        }
        let Some(leaf) = before.iter().rposition(Node::is_leaf) else { return };
        let (_, compressed_and_rows) = before.split_at_mut(leaf);
        if matches!(compressed_and_rows.first().map(|node| node.kind), Some(NodeKind::Part(Part::Compressed(_)))) {
            for node in compressed_and_rows.iter_mut().filter(|node| !matches!(node.kind, NodeKind::Fault(_))) {
                node.is_withheld = true;
            }
        }
    }
}

impl Tree<'_> {
    /// Default limit: some hundred megabytes of nodes.
    pub const MAX_NODES: usize = 1 << 22;
}

/// Iterator over the indices of a node's children.
#[derive(Debug)]
pub struct Children<'t, 'p> {
    nodes: &'t [Node<'p>],
    next: usize,
    end: usize,
}

impl Iterator for Children<'_, '_> {
    type Item = usize;

    #[inline]
    fn next(&mut self) -> Option<usize> {
        if self.next >= self.end {
            return None;
        }
        let index = self.next;
        self.next += 1 + self.nodes.get(index)?.descendants as usize;
        Some(index)
    }
}

impl Default for Tree<'_> {
    /// Creates an empty tree that doesn't decode records and payloads.
    fn default() -> Self {
        Self {
            nodes: Vec::new(),
            faults: Vec::new(),
            verdict: Verdict::Sound,
            open_scopes: Vec::new(),
            options: None,
            buffers: Vec::new(),
            buffer: 0,
            outer_buffers: Vec::new(),
            max_nodes: Self::MAX_NODES,
            formats: Vec::new(),
            readings: Vec::new(),
            switches: Vec::new(),
            records: Vec::new(),
            withheld_payloads: Vec::new(),
            masked_values: BTreeMap::new(),
            cancel: None,
        }
    }
}

impl<'p> Visitor<'p> for Tree<'p> {
    fn enter(&mut self, scope: Scope<'p>, offset: u32) {
        if let Scope::LegacyRecord = scope {
            return;
        }
        if let Scope::Inflated(inflated) = scope {
            self.outer_buffers.push(self.buffer);
            self.buffer = inflated.buffer;
        }
        let index = self.push(NodeKind::Scope(scope), Span { buffer: self.buffer, start: offset, len: 0 });
        self.open_scopes.push(index);
    }

    fn leave(&mut self, scope: Scope<'p>, end: u32) {
        match scope {
            Scope::LegacyRecord => return,
            Scope::Inflated(_) => {
                self.buffer = self.outer_buffers.pop().unwrap_or(0);
                self.withhold_compressed_secret();
            }
            _ => {}
        }
        let last = self.nodes.len() as u32;
        if let Some(index) = self.open_scopes.pop()
            && let Some(node) = self.nodes.get_mut(index as usize)
        {
            node.kind = NodeKind::Scope(scope);
            node.span.len = end.saturating_sub(node.span.start);
            node.descendants = last - index - 1;
        }
    }

    #[inline]
    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        if let Value::Withheld(_) = value {
            self.push_withheld(NodeKind::Value(member), span);
            return;
        }
        // Unlike other types, raw bytes have no length prefix that marks them as null.
        let is_null = matches!(value, Value::Bytes(None)) && member.ty() == Type::Raw;
        self.push(if is_null { NodeKind::Null(member) } else { NodeKind::Value(member) }, span);
    }

    fn payload(&mut self, _: Member<'p>, plain: Value<'_>) {
        if let Value::Withheld(_) = plain {
            self.withheld_payloads.extend(self.open_scopes.last());
        }
    }

    fn record(&mut self, offset: i64, _: i64) {
        self.records.extend(self.open_scopes.last().map(|index| RecordNode { index: *index, offset }));
    }

    fn content(&mut self, member: Member<'p>, bytes: &[u8], format: Format, span: Span) {
        self.formats.push((self.nodes.len() as u32, format));
        self.value(member, Value::Bytes(Some(bytes)), span);
    }

    fn masked_value(&mut self, member: Member<'p>, value: &MaskedValue<'_>, span: Span) {
        self.formats.extend(value.format.map(|format| (self.nodes.len() as u32, format)));
        self.masked_values.insert((span.buffer, span.start), value.bytes.to_vec());
        self.push_withheld(NodeKind::Value(member), span);
    }

    fn schema_value(&mut self, member: Member<'p>, value: &SchemaValue<'_, 'p>) {
        let SchemaValue { reading, bytes, span, inflated } = *value;
        let (index, length) = (self.nodes.len() as u32, bytes.len() as u32);
        let inflated = inflated.map(|(buffer, _, result)| (buffer, result));
        let own = value.has_layout().then_some(self.readings.len() as u32);
        let layout = own.or_else(|| self.readings.last()?.layout);
        self.readings.push(SchemaNode { index, reading, length, inflated, layout });
        let Ok(schema) = reading.schema else { return self.value(member, Value::Bytes(Some(bytes)), span) };
        let scope = Scope::Payload(member, &schema.plan);
        self.enter(scope, span.start);
        if span.len > length {
            self.part(Part::ByteLength { length, compact: false }, Span { len: span.len - length, ..span });
        }
        value.walk(self);
        self.leave(scope, span.end());
    }

    fn switch_plan(&mut self, plan: &'p Plan) {
        self.switches.push((self.nodes.len(), plan));
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        self.options
    }

    #[inline]
    fn is_full(&self) -> bool {
        self.nodes.len() > self.max_nodes || self.cancel.as_ref().is_some_and(|cancel| cancel.load(Ordering::Relaxed))
    }

    fn takes_containers(&self) -> bool {
        true
    }

    fn container_row(&mut self, row: ContainerRow, level: u8, span: Span) {
        self.push_in_container(NodeKind::Container(row), level.into(), span);
    }

    fn inflated(&mut self, bytes: &[u8]) {
        self.buffers.push(bytes.to_vec());
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        self.verdict.add_part(part);
        self.push(NodeKind::Part(part.without_bytes()), span);
    }

    fn withheld(&mut self, part: Part<'static>, span: Span) {
        self.verdict.add_part(part);
        self.push_withheld(NodeKind::Part(part), span);
    }

    fn fault(&mut self, fault: &Fault) {
        self.verdict.add_fault(fault);
        let kind = NodeKind::Fault(self.faults.len() as u32);
        match self.level_in_container(fault) {
            Some(level) => self.push_in_container(kind, level, fault.span),
            None => _ = self.push(kind, fault.span),
        }
        let mut fault = fault.clone();
        // The path starts in the key or value.
        if let (FaultKind::Value(_), Some(value)) = (fault.kind, self.readings.last()) {
            let outer = self.open_scopes.iter().take_while(|index| **index <= value.index);
            let outer = format_path(outer.filter_map(|index| self.nodes.get(*index as usize)?.kind.member()));
            let dot = if fault.path.is_empty() || fault.path.starts_with('[') { "" } else { "." };
            fault.path = format!("{outer}{dot}{}", fault.path);
        }
        self.faults.push(fault);
    }
}
