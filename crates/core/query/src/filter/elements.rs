//! The topics, partitions, batches, records and headers of a message, with the conditions that each of them meets.

use std::cell::RefCell;
use std::hash::BuildHasher;
use std::num::NonZeroU64;

use foldhash::HashMap;
use foldhash::quality::FixedState;
use kafkascope_protocol::dissect::TopicId;

use super::{ConditionSet, Unsearched};

/// The structs of a message that meet bound conditions, and those around them, in wire order.
#[derive(Debug, Clone, Default)]
pub struct Elements {
    list: Vec<Element>,
    /// Position of the innermost struct that hasn't ended.
    open: Option<u32>,
    /// The records of the message were counted, so an element without any has 0.
    pub(super) is_counted: bool,
    /// Why elements may be missing.
    pub(crate) unsearched: Option<Unsearched>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Element {
    parent: Option<u32>,
    kind: Kind,
    topic: TopicKey,
    partition: Option<i64>,
    met: ConditionSet,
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
        if element.met.is_empty() && element.records == 0 && inner.is_empty()
            || element.kind == Kind::Item && is_repeated()
        {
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

    pub(super) fn add_met(&mut self, met: ConditionSet) {
        self.change(|element| element.met.insert_all(met));
    }

    pub(super) fn add_records(&mut self, count: u64) {
        self.change(|element| element.records = element.records.saturating_add(count));
    }
}

/// The elements of a message, or of a request and its response, with one node for each topic, partition and batch.
#[derive(Debug)]
pub struct Tree {
    /// The message comes first, and each node after its parent.
    nodes: Vec<Node>,
    children: HashMap<(usize, Child), usize>,
    /// See [`Tree::decide_once`].
    decisions: RefCell<HashMap<(usize, ConditionSet), bool>>,
    /// See [`Elements::is_counted`].
    is_counted: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Node {
    parent: usize,
    /// These link the children of a node. [`ROOT`] stands for none.
    last_child: usize,
    previous_sibling: usize,
    level: Level,
    /// Conditions that the node itself meets.
    pub(super) own: ConditionSet,
    /// Conditions that it or a node above it meets.
    pub(super) above: ConditionSet,
    /// Conditions that it or a node below it meets.
    below: ConditionSet,
    /// Number of records in it.
    records: u64,
    pub(super) counts: Counts,
}

impl Node {
    /// The conditions that it meets, or a node above or below it.
    pub(super) fn in_or_around(&self) -> ConditionSet {
        self.above.union(self.below)
    }
}

/// The kinds of nodes, from the largest to the smallest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Level {
    Message,
    Topic,
    Partition,
    Other,
}

impl Level {
    /// The levels with counts from this one to a smaller one.
    pub(super) fn through(self, last: Self) -> &'static [Self] {
        const COUNTED: &[Level] = &[Level::Message, Level::Topic, Level::Partition];
        COUNTED.get(self as usize..=last as usize).unwrap_or_default()
    }
}

/// The conditions on the number of records that are met by the message, the topic and the partition of a node.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Counts {
    pub(super) message: ConditionSet,
    pub(super) topic: ConditionSet,
    pub(super) partition: ConditionSet,
}

impl Counts {
    pub(super) fn of(&self, level: Level) -> ConditionSet {
        match level {
            Level::Message => self.message,
            Level::Topic => self.topic,
            Level::Partition | Level::Other => self.partition,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Child {
    Topic(NonZeroU64),
    Partition(i64),
    Other(Kind),
}

pub(super) const ROOT: usize = 0;

impl Tree {
    /// Merges elements, with the conditions in `placed`. `on_topics` are those on the field `topic`.
    pub(super) fn new<'e>(
        parts: impl IntoIterator<Item = &'e Elements>,
        placed: ConditionSet,
        on_topics: ConditionSet,
    ) -> Self {
        let mut tree =
            Self { nodes: Vec::new(), children: HashMap::default(), decisions: RefCell::default(), is_counted: false };
        tree.add(ROOT, Level::Message);
        // The node of each element.
        let mut nodes = Vec::new();
        for part in parts {
            nodes.clear();
            tree.is_counted |= part.is_counted;
            for element in &part.list {
                let parent = element.parent.and_then(|parent| nodes.get(parent as usize)).copied().unwrap_or(ROOT);
                nodes.push(tree.merge(
                    parent,
                    &Element { met: element.met.intersection(placed), ..*element },
                    on_topics,
                ));
            }
        }
        tree
    }

    fn merge(&mut self, mut at: usize, element: &Element, on_topics: ConditionSet) -> usize {
        let mut met = element.met;
        if element.topic != TopicKey::default() {
            at = self.topic(element.topic).unwrap_or_else(|| self.add(ROOT, Level::Topic));
            for hash in element.topic.hashes() {
                self.children.entry((ROOT, Child::Topic(hash))).or_insert(at);
            }
            // One struct can have both a topic and a partition.
            self.note(at, met.intersection(on_topics), 0);
            met = met.without(on_topics);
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
        self.nodes.push(Node {
            parent,
            last_child: ROOT,
            previous_sibling,
            level,
            own: ConditionSet::EMPTY,
            above: ConditionSet::EMPTY,
            below: ConditionSet::EMPTY,
            records: 0,
            counts: Counts::default(),
        });
        position
    }

    /// Adds conditions to a node, and records to it and those above it.
    fn note(&mut self, mut at: usize, met: ConditionSet, records: u64) {
        let mut own = met;
        while let Some(node) = self.nodes.get_mut(at) {
            node.own.insert_all(own);
            own = ConditionSet::EMPTY;
            node.below.insert_all(met);
            node.records = node.records.saturating_add(records);
            if at == ROOT {
                break;
            }
            at = node.parent;
        }
    }

    /// Completes it with the conditions that are `met`. One whose element isn't known applies to all of them. `counted`
    /// finds the conditions that a number of records meets, and `counts` are those of what is around the tree.
    pub(super) fn finish(&mut self, met: ConditionSet, counts: Counts, counted: impl Fn(u64) -> ConditionSet) {
        let in_elements = self.node(ROOT).map_or(ConditionSet::EMPTY, |root| root.below);
        self.note(ROOT, met.without(in_elements), 0);
        for position in 0..self.nodes.len() {
            let Some(node) = self.node(position) else { break };
            let (above, mut counts) = match self.node(node.parent) {
                Some(parent) if position != ROOT => (parent.above.union(node.own), parent.counts),
                _ => (node.own, counts),
            };
            match node.level {
                _ if node.records == 0 && !self.is_counted => {}
                Level::Topic => counts.topic = counted(node.records),
                Level::Partition => counts.partition = counted(node.records),
                Level::Message | Level::Other => {}
            }
            if let Some(node) = self.nodes.get_mut(position) {
                (node.above, node.counts) = (above, counts);
            }
        }
    }

    #[inline]
    pub(super) fn node(&self, position: usize) -> Option<&Node> {
        self.nodes.get(position)
    }

    /// The positions of the nodes right below one.
    pub(super) fn children(&self, parent: usize) -> impl Iterator<Item = usize> {
        let mut next = self.node(parent).map_or(ROOT, |parent| parent.last_child);
        std::iter::from_fn(move || {
            if next == ROOT {
                return None;
            }
            let sibling = self.node(next)?.previous_sibling;
            Some(std::mem::replace(&mut next, sibling))
        })
    }

    /// What is met in and around a partition, or around a topic.
    pub(super) fn surroundings(&self, topic: TopicKey, partition: Option<i64>) -> Surroundings {
        let topic = self.topic(topic);
        let partition = topic.zip(partition).and_then(|(topic, at)| self.children.get(&(topic, Child::Partition(at))));
        let position = partition.copied().or(topic).unwrap_or(ROOT);
        let Some(node) = self.nodes.get(position) else { return Surroundings::default() };
        let inside = if partition.is_some() { node.below.without(node.above) } else { ConditionSet::EMPTY };
        Surroundings { around: node.above, inside, counts: node.counts, position }
    }

    /// Decides on a partition that meets the conditions in `met`, by the batches, records and offsets in it. The result
    /// is kept, because a message may repeat a partition as often as that has batches.
    pub(super) fn decide_once(
        &self,
        partition: Surroundings,
        met: ConditionSet,
        decide: impl FnOnce(&Elements) -> bool,
    ) -> bool {
        *self.decisions.borrow_mut().entry((partition.position, met)).or_insert_with(|| {
            let mut inside = Elements::default();
            if !partition.inside.is_empty() {
                self.add_children(partition.position, &mut inside);
            }
            decide(&inside)
        })
    }

    fn add_children(&self, parent: usize, elements: &mut Elements) {
        for child in self.children(parent) {
            elements.enter(Kind::Item);
            elements.add_met(self.node(child).map_or(ConditionSet::EMPTY, |child| child.own));
            self.add_children(child, elements);
            elements.leave();
        }
    }
}

/// The conditions that a partition meets.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Surroundings {
    /// The conditions that are met by the partition itself, by its topic, or by the message as a whole.
    pub(super) around: ConditionSet,
    /// The conditions that are only met by a batch, a record or an offset in the partition.
    pub(super) inside: ConditionSet,
    pub(super) counts: Counts,
    position: usize,
}
