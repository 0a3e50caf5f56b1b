//! A decoded message that owns its bytes.

pub mod differences;
pub mod mistake;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use kafkascope_base::time::Time;
use kafkascope_index::MessageIndex;
use kafkascope_protocol::dissect::{
    DecodeOptions, Member, NodeKind, Part, Scope, Span, TopicNames, Tree, Value, dissect, value_of,
};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_protocol::repair::{Diagnosis, Repairer};
use kafkascope_query::zone::Zone;
use kafkascope_render::field_tree::{FieldTree, Outline};
use kafkascope_render::regions::{Region, region_of};
use kafkascope_render::tree_formatter::{NodeLine, TreeFormatter, layout_title, member_name, title};
use kafkascope_traffic::capture::Names;
use kafkascope_traffic::conversation::{Chunk, Envelope, Message};

use self::differences::Differences;
use self::mistake::Mistake;
use crate::pasted::{Content, Item};

/// A message with its tree, and the mapping between nodes and bytes.
#[derive(Debug)]
pub struct DecodedMessage<'p> {
    pub number: u64,
    pub frame: Vec<u8>,
    pub tree: Tree<'p>,
    pub side: Side,
    /// Message name and version.
    pub title: (String, String),
    /// Number, time and endpoints.
    pub heading: String,
    /// When its last byte was captured.
    pub time: Option<Time>,
    /// Position of the first byte in its TCP stream.
    pub stream_offset: u64,
    /// Where the bytes were captured.
    chunks: Vec<Chunk>,
    /// Number of captures. Later sources of chunks are temporary files.
    captures: usize,
    pub names: Names,
    /// Comments of the packets before the end of this message.
    pub comments: Vec<String>,
    /// What is wrong with its bytes.
    pub diagnosis: Option<Diagnosis>,
    /// Where it goes wrong, if it is malformed.
    pub mistake: Option<Mistake>,
    /// The message after each repair, unless it has withheld bytes.
    pub repaired: Vec<Arc<Self>>,
    pub variant: Variant<'p>,
    /// It isn't from a capture, so it has no packets and no position in a stream.
    pub is_pasted: bool,
    /// Its capture is a compressed file.
    pub is_capture_compressed: bool,
    /// What its bytes are read as.
    pub(super) content: Content<'p>,
    topics: TopicNames,
    catalog: &'p Catalog,
    has_secrets: bool,
    /// The non-empty leaves of each buffer, in order. They cover it without gaps.
    leaves: Vec<Vec<u32>>,
    /// Error codes other than 0.
    errors: Vec<u32>,
    /// The nodes of faults, in order.
    faults: Vec<u32>,
    /// The nodes that span a decompressed buffer, in order.
    inflated: Vec<u32>,
}

/// Whether the bytes of a message are those that were sent.
#[derive(Debug)]
pub enum Variant<'p> {
    Sent,
    Repaired,
    /// It is a copy that the user has changed.
    Changed(Differences<'p>),
}

impl<'p> DecodedMessage<'p> {
    /// Decodes a message. If `cancelled` is set meanwhile, the result is incomplete.
    pub fn new(
        message: &Message<'_, 'p>,
        decoding: DecodeOptions<'p>,
        index: &MessageIndex<'p>,
        cancelled: &Arc<AtomicBool>,
    ) -> Self {
        let zone = Zone::utc();
        let decoded = Self::without_index(message, decoding, &zone, cancelled);
        let diagnosis = Repairer::default().diagnose_tree(&decoded.tree, &message.layout, message.frame);
        let repairs = diagnosis.iter().filter(|it| !it.has_withheld).flat_map(|it| &it.repairs);
        let repaired = repairs.filter_map(|repair| {
            let (layout, frame) = repair.apply(decoding.catalog, &message.layout, message.frame)?;
            let envelope = Envelope { layout, ..message.envelope };
            let repaired = Message { envelope, frame: &frame, unmasked: None, chunks: &[], ..*message };
            let heading = format!("#{} repaired: {}", message.index, repair.text());
            Some(Arc::new(Self {
                heading,
                variant: Variant::Repaired,
                ..Self::without_index(&repaired, decoding, &zone, cancelled)
            }))
        });
        Self {
            repaired: repaired.collect(),
            diagnosis,
            captures: index.capture_names().len(),
            is_capture_compressed: index.status().is_decompressed(),
            // A message can be read even if its comments can't.
            comments: index.comments_before(message.index).unwrap_or_default(),
            ..decoded
        }
        .with_mistake()
    }

    /// It has no comments, and no offsets in files.
    pub(super) fn without_index(
        message: &Message<'_, 'p>,
        decoding: DecodeOptions<'p>,
        zone: &Zone,
        cancelled: &Arc<AtomicBool>,
    ) -> Self {
        let mut tree = Tree::with_options(decoding).with_cancel(Arc::clone(cancelled));
        dissect(&message.layout, message.frame, &mut tree);
        let mut heading = String::new();
        kafkascope_formats::tree_text::heading(&mut heading, message, zone);
        let content =
            Content::Dumped { envelope: message.envelope, topics: message.topics.clone(), is_only_message: true };
        Self {
            number: message.index,
            side: message.side(),
            title: title(decoding.catalog, message),
            heading: heading.trim_end().to_owned(),
            time: Some(message.time),
            is_pasted: false,
            stream_offset: message.stream_offset,
            chunks: message.chunks.to_vec(),
            names: message.names.clone(),
            topics: message.topics.clone(),
            ..Self::of_tree(decoding.catalog, content, tree, message.frame.to_vec())
        }
    }

    /// Decodes something that was found in bytes without a capture, and gives it a number.
    pub fn pasted(item: &Item<'p>, number: u64, decoding: DecodeOptions<'p>, cancelled: &Arc<AtomicBool>) -> Self {
        let catalog = decoding.catalog;
        let new_tree = || Tree::with_options(decoding).with_cancel(Arc::clone(cancelled));
        let with_tree = |content, tree, frame| Self {
            number,
            side: item.layout().map_or(Side::Response, |layout| layout.side),
            topics: item.topics().cloned().unwrap_or_default(),
            ..Self::of_tree(catalog, content, tree, frame)
        };
        let mut repaired = Vec::new();
        if let Some(diagnosed) = item.diagnosed.as_ref().filter(|diagnosed| !diagnosed.diagnosis.has_withheld) {
            for repair in &diagnosed.diagnosis.repairs {
                let Some((layout, frame)) = repair.apply(catalog, &diagnosed.layout, &item.bytes) else { continue };
                let mut tree = new_tree();
                dissect(&layout, &frame, &mut tree);
                let (key, version) = item.api();
                repaired.push(Arc::new(Self {
                    title: layout_title(catalog, &layout, key, version),
                    heading: format!("#{number} repaired: {}", repair.text()),
                    variant: Variant::Repaired,
                    ..with_tree(item.content.clone().with_layout(&layout), tree, frame)
                }));
            }
        }
        let mut tree = new_tree();
        item.dissect(&mut tree);
        let title = item.title(catalog);
        let mut about = vec![title.0.clone(), item.place()];
        if item.is_guessed() {
            about.insert(1, "guessed".to_owned());
        }
        about.retain(|text| !text.is_empty());
        Self {
            title,
            heading: format!("#{number} · {}", about.join(", ")),
            diagnosis: item.diagnosis().cloned(),
            repaired,
            ..with_tree(item.content.clone(), tree, item.bytes.clone())
        }
        .with_mistake()
    }

    fn with_mistake(self) -> Self {
        Self { mistake: Mistake::of(&self), ..self }
    }

    /// Whether a node follows a mistake that may have shifted it.
    pub fn is_doubtful(&self, node: u32) -> bool {
        self.mistake.as_ref().is_some_and(|mistake| mistake.doubtful.contains(&node))
    }

    /// Maps the nodes of a tree to its bytes. Nothing else is known about them.
    fn of_tree(catalog: &'p Catalog, content: Content<'p>, tree: Tree<'p>, frame: Vec<u8>) -> Self {
        let mut leaves = vec![Vec::new(); tree.buffers().len() + 1];
        let mut faults = Vec::new();
        let mut inflated = Vec::new();
        for (number, node) in (0..).zip(tree.nodes()) {
            match node.kind {
                NodeKind::Fault(_) => faults.push(number),
                NodeKind::Scope(Scope::Inflated(_)) => inflated.push(number),
                _ => {}
            }
            if node.is_leaf()
                && node.span.len > 0
                && let Some(leaves) = leaves.get_mut(node.span.buffer as usize)
            {
                leaves.push(number);
            }
        }
        let errors = (0..)
            .zip(tree.nodes())
            .filter(|(_, node)| tree.is_failure(&frame, node))
            .map(|(number, _)| number)
            .collect();
        let has_secrets = tree.nodes().iter().any(|node| node.is_withheld);
        Self {
            number: 0,
            frame,
            tree,
            side: Side::Response,
            title: Default::default(),
            heading: String::new(),
            time: None,
            stream_offset: 0,
            chunks: Vec::new(),
            captures: 0,
            names: Names::default(),
            comments: Vec::new(),
            diagnosis: None,
            mistake: None,
            repaired: Vec::new(),
            variant: Variant::Sent,
            content,
            is_pasted: true,
            is_capture_compressed: false,
            topics: TopicNames::default(),
            catalog,
            has_secrets,
            leaves,
            errors,
            faults,
            inflated,
        }
    }

    pub fn is_as_sent(&self) -> bool {
        matches!(self.variant, Variant::Sent)
    }

    /// What the user has changed, if it is such a copy.
    pub fn differences(&self) -> Option<&Differences<'p>> {
        match &self.variant {
            Variant::Changed(differences) => Some(differences),
            Variant::Sent | Variant::Repaired => None,
        }
    }

    /// `#20`, and what sets it apart from the message that was sent.
    pub fn reference(&self) -> String {
        let variant = match &self.variant {
            Variant::Sent => "",
            Variant::Repaired => " repaired",
            Variant::Changed(differences) if differences.are_of_repair() => " repaired and changed copy",
            Variant::Changed(_) => " changed copy",
        };
        format!("#{}{variant}", self.number)
    }

    /// Its bytes on their own, for the JSON of a message that no capture has.
    pub fn to_item(&self) -> Item<'p> {
        Item::detached(self.content.clone(), self.frame.clone())
    }

    /// `MetadataRequest v12`.
    pub fn label(&self) -> String {
        let (name, kind) = &self.title;
        format!("{name} {}", kind.trim_start_matches("message").trim_start()).trim_end().to_owned()
    }

    pub fn describer(&self) -> TreeFormatter<'_, 'p> {
        TreeFormatter {
            catalog: self.catalog,
            tree: &self.tree,
            frame: &self.frame,
            title: (&self.title.0, &self.title.1),
            sample: false,
            topics: Some(&self.topics),
            is_brief: false,
        }
    }

    /// The frame (buffer 0) or decompressed data.
    pub fn buffer(&self, number: u32) -> &[u8] {
        match number.checked_sub(1) {
            None => &self.frame,
            Some(index) => self.tree.buffers().get(index as usize).map(Vec::as_slice).unwrap_or_default(),
        }
    }

    /// Number of buffers, including the frame.
    pub fn buffers(&self) -> u32 {
        self.tree.buffers().len() as u32 + 1
    }

    /// Where the compressed bytes that a buffer came from start in the frame.
    pub fn compressed_start(&self, buffer: u32) -> Option<u32> {
        // They are the last leaf of the frame before the decompressed nodes.
        let (frame, first) = (self.leaves.first()?, self.leaves.get(buffer as usize)?.first()?);
        let compressed = frame.get(frame.partition_point(|leaf| leaf < first).checked_sub(1)?)?;
        self.span(*compressed).map(|span| span.start)
    }

    /// The node that spans a decompressed buffer.
    pub fn inflated_node(&self, buffer: u32) -> Option<u32> {
        let is_before = |node: &u32| self.span(*node).is_some_and(|span| span.buffer < buffer);
        let node = self.inflated.get(self.inflated.partition_point(is_before)).copied()?;
        (self.span(node)?.buffer == buffer).then_some(node)
    }

    /// The first node of decompressed data in a node.
    pub fn inflated_in(&self, node: u32) -> Option<u32> {
        let first = self.inflated.get(self.inflated.partition_point(|inflated| *inflated < node)).copied()?;
        (first <= node + self.tree.nodes().get(node as usize)?.descendants).then_some(first)
    }

    /// The leaf with the compressed bytes of a node of decompressed data.
    pub fn compressed_node(&self, inflated: u32) -> Option<u32> {
        let is_compressed = |node: &u32| matches!(self.kind(*node), Some(NodeKind::Part(Part::Compressed(_))));
        (self.parent(inflated)?..inflated).rfind(is_compressed)
    }

    /// The nodes of its faults, in order.
    pub fn faults(&self) -> &[u32] {
        &self.faults
    }

    /// The captured chunk that contains a byte of the frame.
    pub fn chunk(&self, offset: u32) -> Option<&Chunk> {
        let at = self.stream_offset + u64::from(offset);
        let chunk = self.chunks.get(self.chunks.partition_point(|chunk| chunk.end <= at))?;
        Some(chunk).filter(|chunk| chunk.start <= at)
    }

    fn is_in_capture(&self, chunk: &Chunk) -> bool {
        usize::from(chunk.place.source) < self.captures
    }

    /// Converts an offset in the frame to one in the capture file. Decrypted, reassembled and missing bytes have none.
    pub fn file_offset(&self, offset: u32) -> Option<u64> {
        let chunk = self.chunk(offset).filter(|chunk| self.is_in_capture(chunk))?;
        let at = self.stream_offset + u64::from(offset);
        Some(chunk.place.after(at - chunk.start).offset)
    }

    /// Converts an offset in the capture file to one in the frame.
    pub fn frame_offset(&self, file_offset: u64) -> Option<u64> {
        self.chunks.iter().filter(|chunk| self.is_in_capture(chunk)).find_map(|chunk| {
            let distance = file_offset.checked_sub(chunk.place.offset)?;
            let offset = (chunk.start + distance).checked_sub(self.stream_offset)?;
            (distance < chunk.end - chunk.start).then_some(offset)
        })
    }

    /// Whether a limit ended decoding early.
    pub fn is_partial(&self) -> bool {
        self.tree.faults().iter().any(|fault| fault.kind.is_limit())
    }

    /// The innermost node that contains a byte.
    pub fn node_at(&self, buffer: u32, offset: u32) -> Option<u32> {
        let leaves = self.leaves.get(buffer as usize)?;
        let ends_before = |leaf: &u32| self.span(*leaf).is_none_or(|span| span.end() <= offset);
        let leaf = leaves.get(leaves.partition_point(ends_before)).copied()?;
        if self.span(leaf)?.start > offset {
            return None;
        }
        // Compressed data has the fields of its container below it, in order.
        let subtree = self.tree.subtree(leaf as usize);
        let (started, _) = subtree.split_at(subtree.partition_point(|node| node.span.start <= offset));
        let field = started.iter().rposition(|node| matches!(node.kind, NodeKind::Container(_)));
        Some(leaf + field.unwrap_or(0) as u32)
    }

    /// Whether a leaf is a secret that must not be shown.
    pub fn is_secret(&self, leaf: u32) -> bool {
        self.tree.nodes().get(leaf as usize).is_some_and(|node| node.is_withheld)
    }

    /// Whether a node contains a secret that must not be shown.
    pub fn contains_secret(&self, node: u32) -> bool {
        let first = node as usize;
        let last = self.tree.nodes().get(first).map_or(first, |node| first + node.descendants as usize);
        let below = self.tree.nodes().get(first..=last).unwrap_or_default();
        self.has_secrets && below.iter().any(|node| node.is_withheld)
    }

    /// Whether a range of bytes overlaps a secret that must not be shown.
    pub fn overlaps_secret(&self, buffer: u32, start: u32, len: u32) -> bool {
        self.first_secret(buffer, start, start.saturating_add(len)).is_some()
    }

    /// The offset of the first secret byte in a range.
    pub fn first_secret(&self, buffer: u32, start: u32, end: u32) -> Option<u32> {
        let mut at = start;
        while self.has_secrets && at < end {
            let leaf = self.node_at(buffer, at)?;
            if self.is_secret(leaf) {
                return Some(at);
            }
            at = self.span(leaf).map_or(end, Span::end).max(at + 1);
        }
        None
    }

    /// The bytes of a node; none if they contain a secret.
    pub fn bytes(&self, node: u32) -> &[u8] {
        if self.contains_secret(node) {
            return &[];
        }
        self.span(node).map(|span| self.tree.bytes(&self.frame, span)).unwrap_or_default()
    }

    pub fn span(&self, node: u32) -> Option<Span> {
        self.tree.nodes().get(node as usize).map(|node| node.span)
    }

    pub fn kind(&self, node: u32) -> Option<NodeKind<'p>> {
        self.tree.nodes().get(node as usize).map(|node| node.kind)
    }

    /// The value of a node, if it has one.
    pub fn value(&self, node: u32) -> Option<Value<'_>> {
        self.tree.value(&self.frame, self.tree.nodes().get(node as usize)?)
    }

    /// The bytes of a text, a byte array, or a key or value whose fields are its children.
    pub fn content(&self, node: u32) -> Option<&[u8]> {
        self.describer().content(node as usize)
    }

    /// The error codes in a node that report a failure.
    pub fn errors_in(&self, node: u32) -> &[u32] {
        let end = node + self.tree.nodes().get(node as usize).map_or(0, |node| node.descendants);
        let (first, last) =
            (self.errors.partition_point(|at| *at < node), self.errors.partition_point(|at| *at <= end));
        self.errors.get(first..last).unwrap_or_default()
    }

    /// The parent of a node; `None` for the root.
    pub fn parent(&self, node: u32) -> Option<u32> {
        self.tree.nodes().get(node as usize).map(|found| found.parent).filter(|parent| *parent != node)
    }

    /// The next fault or error code after a node, or the last one before it. The same code as at the node doesn't
    /// count, and a known mistake stands for its fault.
    pub fn next_problem(&self, node: u32, forward: bool) -> Option<u32> {
        let known = self.error_code(node);
        let is_problem = |node: &u32| match self.kind(*node) {
            _ if self.mistake.as_ref().is_some_and(|mistake| mistake.node == *node) => true,
            Some(NodeKind::Fault(_)) => self.mistake.as_ref().is_none_or(|mistake| mistake.fault != *node),
            _ if self.is_doubtful(*node) => false,
            Some(NodeKind::Value(_)) => self.is_failure(*node) && self.error_code(*node) != known,
            _ => false,
        };
        let mistake = self.mistake.as_ref().map(|mistake| mistake.node);
        let lists = [&self.faults, &self.errors, mistake.as_slice()].map(|nodes| nodes.iter().copied()).into_iter();
        if forward {
            lists.filter_map(|nodes| nodes.filter(|other| *other > node).find(is_problem)).min()
        } else {
            lists.filter_map(|nodes| nodes.filter(|other| *other < node).rfind(is_problem)).max()
        }
    }

    /// Whether a node is an error code of a response that isn't routine.
    pub fn is_failure(&self, node: u32) -> bool {
        self.side == Side::Response && self.errors.binary_search(&node).is_ok()
    }

    /// The value of a response's error code, unless it is 0.
    pub fn error_code(&self, node: u32) -> Option<i64> {
        let Member::Field(field) = self.kind(node)?.member()? else { return None };
        if self.side != Side::Response || !field.is_error_code {
            return None;
        }
        match value_of(field.ty, self.bytes(node))? {
            Value::Int(code) if code != 0 => Some(code),
            _ => None,
        }
    }

    /// The name of a node. Array elements are named after their array, as in `Partitions[0]`.
    pub fn name(&self, node: u32) -> String {
        self.element_name(node).unwrap_or_else(|| match self.kind(node) {
            Some(NodeKind::Value(member) | NodeKind::Null(member)) => member_name(member),
            Some(_) => self.describer().line(node as usize).name,
            None => String::new(),
        })
    }

    /// The name of an array element.
    pub fn element_name(&self, node: u32) -> Option<String> {
        let mut name = String::new();
        self.describer().write_name_in_array(&mut name, node as usize).then_some(name)
    }

    /// The part of the message that a node belongs to, which determines its color.
    pub fn region(&self, node: u32) -> Region {
        let body = if self.side == Side::Request { Region::RequestBody } else { Region::ResponseBody };
        region_of(&self.tree, node as usize).unwrap_or(body)
    }
}

impl FieldTree for DecodedMessage<'_> {
    fn outline(&self, node: u32) -> Option<Outline> {
        self.describer().outline(node)
    }

    fn fill_line(&self, line: &mut NodeLine, node: u32) {
        self.describer().fill_line(line, node as usize);
    }
}
