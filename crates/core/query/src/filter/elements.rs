//! The topics, partitions, batches, records and headers of a message, with the conditions that each of them meets.

use std::cell::RefCell;
use std::hash::BuildHasher;
use std::num::NonZeroU64;

use foldhash::HashMap;
use foldhash::quality::FixedState;
use kafkascope_protocol::dissect::TopicId;

/// The structs of a message that meet bound conditions, and those around them, in wire order.
#[derive(Debug, Clone, Default)]
pub struct Elements {
    list: Vec<Element>,
    /// Position of the innermost struct that hasn't ended.
    open: Option<u32>,
    /// The records of the message were counted, so an element without any has 0.
    pub(super) is_counted: bool,
}

#[derive(Debug, Clone, Copy, Default)]
struct Element {
    parent: Option<u32>,
    kind: Kind,
    topic: TopicKey,
    partition: Option<i64>,
    met: u64,
    records: u64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(super) enum Kind {
    /// A topic or partition if it names one, and otherwise a part of the struct around it.
    #[default]
    Struct,
    /// By its position in its partition.
    Batch(u32),
    /// An offset that stands for records which aren't decoded, or aren't in the message.
    Offset(i64),
    /// A record or a header.
    Item,
}

/// Hashes of what is known of a topic.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct TopicKey {
    name: Option<NonZeroU64>,
    id: Option<NonZeroU64>,
}

impl TopicKey {
    pub(super) fn new(name: Option<&[u8]>, id: Option<TopicId>) -> Self {
        let hash = |bytes: &[u8]| NonZeroU64::MIN | FixedState::default().hash_one(bytes);
        Self { name: name.map(hash), id: id.map(|id| hash(&id)) }
    }

    /// The id comes first, because two topics can have had the same name.
    fn hashes(self) -> impl Iterator<Item = NonZeroU64> {
        self.id.into_iter().chain(self.name)
    }
}

impl Elements {
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Size in memory.
    pub fn size(&self) -> usize {
        self.list.capacity() * size_of::<Element>()
    }

    pub(super) fn enter(&mut self, kind: Kind) {
        let parent = self.open.replace(self.list.len() as u32);
        self.list.push(Element { parent, kind, ..Element::default() });
    }

    /// Ends a struct, and forgets it unless it can change a result.
    pub(super) fn leave(&mut self) {
        let Some(start) = self.open else { return };
        let Some((before, own @ [element, inner @ ..])) = self.list.split_at_checked(start as usize) else { return };
        self.open = element.parent;
        // A small batch can expand to millions of records, but few of them differ in the conditions that they meet.
        let is_repeated = || {
            let siblings = before.get(element.parent.map_or(0, |parent| parent as usize + 1)..).unwrap_or_default();
            let is_same = |other: &[Element]| other.iter().map(|one| one.met).eq(own.iter().map(|one| one.met));
            siblings.chunk_by(|_, next| next.parent != element.parent).any(is_same)
        };
        if element.met == 0 && element.records == 0 && inner.is_empty() || element.kind == Kind::Item && is_repeated() {
            self.list.truncate(start as usize);
        }
    }

    fn change(&mut self, change: impl FnOnce(&mut Element)) {
        if let Some(element) = self.open.and_then(|open| self.list.get_mut(open as usize)) {
            change(element);
        }
    }

    pub(super) fn set_topic(&mut self, TopicKey { name, id }: TopicKey) {
        self.change(|Element { topic, .. }| *topic = TopicKey { name: name.or(topic.name), id: id.or(topic.id) });
    }

    pub(super) fn set_partition(&mut self, partition: i64) {
        self.change(|element| element.partition = Some(partition));
    }

    pub(super) fn add_met(&mut self, met: u64) {
        self.change(|element| element.met |= met);
    }

    pub(super) fn add_records(&mut self, count: u64) {
        self.change(|element| element.records = element.records.saturating_add(count));
    }
}

/// The elements of a message, or of a request and its response, with one node for each topic, partition and batch.
#[derive(Debug)]
pub struct Tree {
    /// The message comes first, and each node after its parent.
    pub(super) nodes: Vec<Node>,
    children: HashMap<(usize, Child), usize>,
    /// See [`Tree::decide_once`].
    decisions: RefCell<HashMap<(usize, u64), bool>>,
    /// See [`Elements::is_counted`].
    pub(super) is_counted: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Node {
    pub(super) parent: usize,
    /// These link the children of a node. [`ROOT`] stands for none.
    last_child: usize,
    previous_sibling: usize,
    pub(super) level: Level,
    /// Conditions that the node itself meets.
    pub(super) own: u64,
    /// Conditions that it or a node above it meets.
    pub(super) above: u64,
    /// Conditions that it or a node below it meets.
    below: u64,
    /// Number of records in it.
    pub(super) records: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Level {
    Topic,
    Partition,
    Other,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Child {
    Topic(NonZeroU64),
    Partition(i64),
    Other(Kind),
}

const ROOT: usize = 0;

impl Tree {
    /// Merges elements, with the conditions in `placed`. `on_topics` are those on the field `topic`.
    pub(super) fn new<'e>(parts: impl IntoIterator<Item = &'e Elements>, placed: u64, on_topics: u64) -> Self {
        let mut tree =
            Self { nodes: Vec::new(), children: HashMap::default(), decisions: RefCell::default(), is_counted: false };
        tree.add(ROOT, Level::Other);
        // The node of each element.
        let mut nodes = Vec::new();
        for part in parts {
            nodes.clear();
            tree.is_counted |= part.is_counted;
            for element in &part.list {
                let parent = element.parent.and_then(|parent| nodes.get(parent as usize)).copied().unwrap_or(ROOT);
                nodes.push(tree.merge(parent, &Element { met: element.met & placed, ..*element }, on_topics));
            }
        }
        tree
    }

    fn merge(&mut self, mut at: usize, element: &Element, on_topics: u64) -> usize {
        let mut met = element.met;
        if element.topic != TopicKey::default() {
            at = self.topic(element.topic).unwrap_or_else(|| self.add(ROOT, Level::Topic));
            for hash in element.topic.hashes() {
                self.children.entry((ROOT, Child::Topic(hash))).or_insert(at);
            }
            // One struct can have both a topic and a partition.
            self.note(at, met & on_topics, 0);
            met &= !on_topics;
        }
        at = match (element.kind, element.partition) {
            (Kind::Struct, None) => at,
            (Kind::Struct, Some(partition)) => self.child(at, Child::Partition(partition), Level::Partition),
            (Kind::Item, _) => self.add(at, Level::Other),
            (kind, _) => self.child(at, Child::Other(kind), Level::Other),
        };
        self.note(at, met, element.records);
        at
    }

    fn topic(&self, key: TopicKey) -> Option<usize> {
        key.hashes().find_map(|hash| self.children.get(&(ROOT, Child::Topic(hash))).copied())
    }

    fn child(&mut self, parent: usize, child: Child, level: Level) -> usize {
        let next = self.nodes.len();
        let position = *self.children.entry((parent, child)).or_insert(next);
        if position == next { self.add(parent, level) } else { position }
    }

    fn add(&mut self, parent: usize, level: Level) -> usize {
        let position = self.nodes.len();
        let previous_sibling =
            self.nodes.get_mut(parent).map_or(ROOT, |parent| std::mem::replace(&mut parent.last_child, position));
        let last_child = ROOT;
        self.nodes.push(Node { parent, last_child, previous_sibling, level, own: 0, above: 0, below: 0, records: 0 });
        position
    }

    /// Adds conditions to a node, and records to it and those above it.
    fn note(&mut self, mut at: usize, met: u64, records: u64) {
        let mut own = met;
        while let Some(node) = self.nodes.get_mut(at) {
            node.own |= std::mem::take(&mut own);
            node.below |= met;
            node.records = node.records.saturating_add(records);
            if at == ROOT {
                break;
            }
            at = node.parent;
        }
    }

    /// The conditions that any element meets.
    pub(super) fn met(&self) -> u64 {
        self.nodes.first().map_or(0, |root| root.below)
    }

    /// Adds the conditions that the message as a whole meets, and those that `counted` finds for each node.
    pub(super) fn finish(&mut self, whole: u64, counted: impl Fn(&Node) -> u64) {
        self.note(ROOT, whole, 0);
        for position in 0..self.nodes.len() {
            let parent = self.nodes.get(position).and_then(|node| self.nodes.get(node.parent));
            let above = parent.map_or(0, |parent| parent.above);
            if let Some(node) = self.nodes.get_mut(position) {
                node.own |= counted(node);
                node.above = above | node.own;
            }
        }
    }

    /// What is met in and around a partition, or around a topic.
    pub(super) fn surroundings(&self, topic: TopicKey, partition: Option<i64>) -> Surroundings {
        let topic = self.topic(topic);
        let partition = topic.zip(partition).and_then(|(topic, at)| self.children.get(&(topic, Child::Partition(at))));
        let position = partition.copied().or(topic).unwrap_or(ROOT);
        let Some(node) = self.nodes.get(position) else { return Surroundings::default() };
        let inside = if partition.is_some() { node.below & !node.above } else { 0 };
        Surroundings { around: node.above, inside, position }
    }

    /// Decides on a partition that meets the conditions in `met`, by the batches, records and offsets in it. The result
    /// is kept, because a message may repeat a partition as often as that has batches.
    pub(super) fn decide_once(
        &self,
        partition: Surroundings,
        met: u64,
        decide: impl FnOnce(&Elements) -> bool,
    ) -> bool {
        *self.decisions.borrow_mut().entry((partition.position, met)).or_insert_with(|| {
            let mut inside = Elements::default();
            self.add_children(partition.position, &mut inside);
            decide(&inside)
        })
    }

    fn add_children(&self, parent: usize, elements: &mut Elements) {
        let mut next = self.nodes.get(parent).map_or(ROOT, |parent| parent.last_child);
        while next != ROOT
            && let Some(child) = self.nodes.get(next)
        {
            elements.enter(Kind::Item);
            elements.add_met(child.own);
            self.add_children(next, elements);
            elements.leave();
            next = child.previous_sibling;
        }
    }
}

/// The conditions that a partition meets, as bits.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Surroundings {
    /// The conditions that are met by the partition itself, by its topic, or by the message as a whole.
    pub(super) around: u64,
    /// The conditions that are only met by a batch, a record or an offset in the partition.
    pub(super) inside: u64,
    position: usize,
}
