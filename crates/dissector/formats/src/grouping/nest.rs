//! Finds out which values of a message belong together.
//!
//! Each element of an array is a node: a topic, partition, batch, record or header. The innermost nodes with values
//! become entries, and take their other values from the nodes around them.

use kafkascope_protocol::datum::Scalar;
use kafkascope_query::filter::Condition;
use kafkascope_query::filter::datum::Receiver;

use super::cells::Cells;
use super::dimension::MAX_DIMENSIONS;
use super::key::{self, Atom, NULL};
use super::part::Load;

/// For each dimension, a position in [`Nest::values`]. Null is at 0.
type Slots = [u32; MAX_DIMENSIONS];

#[derive(Debug, Default)]
pub(super) struct Nest {
    values: Vec<u8>,
    /// The message comes first.
    open: Vec<Node>,
    entries: Vec<Entry>,
    /// The value of each inherited dimension, or null if the message has different ones.
    common: [Option<u32>; MAX_DIMENSIONS],
    /// If there are any, they get all values, and the nodes none.
    pub(super) cells: Option<Box<Cells>>,
}

#[derive(Debug, Default)]
struct Node {
    own: Entry,
    /// Position of the first entry in it.
    first: usize,
    /// Entries in it were taken before it ended.
    is_drained: bool,
    /// The dimensions whose cells have a value from it, as bits.
    listed: u64,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Entry {
    slots: Slots,
    pub(super) load: Load,
    /// What the filter says of its record, partition or topic.
    pub(super) is_selected: Option<bool>,
}

impl Entry {
    #[inline]
    fn complete(&mut self, outer: &Self) {
        for (slot, other) in self.slots.iter_mut().zip(outer.slots) {
            *slot = if *slot == 0 { other } else { *slot };
        }
        self.load.has_error |= outer.load.has_error;
        self.load.record = self.load.record.or(outer.load.record);
        self.is_selected = self.is_selected.or(outer.is_selected);
    }
}

impl Nest {
    pub(super) fn listing(cells: Cells) -> Self {
        Self { cells: Some(Box::new(cells)), ..Self::default() }
    }

    /// Starts a message, or starts it over.
    pub(super) fn start(&mut self) {
        self.cells.iter_mut().for_each(|cells| cells.clear());
        self.values.clear();
        self.values.extend_from_slice(NULL);
        self.common = Default::default();
        self.open.clear();
        self.entries.clear();
        self.enter();
    }

    /// Gives the current node a value, unless it has one.
    #[inline]
    pub(super) fn set(&mut self, dimension: usize, atom: Atom<'_>) {
        self.set_outside(0, dimension, atom);
    }

    /// Like [`Nest::set`], for the node that is so many levels further out.
    #[inline]
    pub(super) fn set_outside(&mut self, levels: usize, dimension: usize, atom: Atom<'_>) {
        if let (Some(cells), Some(node)) = (&mut self.cells, self.open.last_mut()) {
            return cells.add(dimension, atom, &mut node.listed);
        }
        let slot = self.open.iter_mut().nth_back(levels).and_then(|node| node.own.slots.get_mut(dimension));
        if let Some(slot @ 0) = slot {
            *slot = u32::try_from(self.values.len()).unwrap_or(0);
            atom.write(&mut self.values);
        }
    }

    /// Like [`Nest::set`], for the bytes that [`Atom::write`] has written.
    pub(super) fn set_encoded(&mut self, dimension: usize, value: &[u8]) {
        if let Some(slot @ 0) = self.open.last_mut().and_then(|node| node.own.slots.get_mut(dimension)) {
            *slot = u32::try_from(self.values.len()).unwrap_or(0);
            self.values.extend_from_slice(value);
        }
    }

    /// Like [`Nest::set`], for a value that other messages may inherit.
    pub(super) fn set_inherited(&mut self, dimension: usize, atom: Atom<'_>) {
        self.set(dimension, atom);
        if self.cells.is_some() {
            return;
        }
        let slot = self.open.last().and_then(|node| node.own.slots.get(dimension)).copied().unwrap_or(0);
        if let Some(common) = self.common.get_mut(dimension) {
            let is_same = common.is_none_or(|known| value(&self.values, known) == value(&self.values, slot));
            *common = Some(if is_same { slot } else { 0 });
        }
    }

    /// What other messages may inherit, if anything.
    pub(super) fn inherited(&self) -> Option<impl Iterator<Item = &[u8]>> {
        let values = self.common.iter().map(|slot| value(&self.values, slot.unwrap_or(0)));
        self.common.iter().any(Option::is_some).then_some(values)
    }

    /// Changes the current node.
    #[inline]
    pub(super) fn change(&mut self, change: impl FnOnce(&mut Entry)) {
        if let Some(node) = self.open.last_mut() {
            change(&mut node.own);
        }
    }

    pub(super) fn depth(&self) -> usize {
        self.open.len()
    }

    /// Number of entries that wait for the end of the message.
    pub(super) fn waiting(&self) -> usize {
        self.entries.len()
    }

    /// Ends the message. If `is_whole`, it counts even if the filter selects none of its partitions.
    pub(super) fn finish(&mut self, is_whole: bool) {
        if self.entries.iter().all(|entry| is_whole && entry.is_selected == Some(false)) {
            self.entries.extend(self.open.first().filter(|node| !node.is_drained).map(|node| node.own));
        }
        self.leave();
    }

    /// Takes the entries so far, with the values that the nodes around them have by now.
    pub(super) fn drain(&mut self, mut take: impl FnMut(&Entry, &mut dyn Iterator<Item = &[u8]>)) {
        for node in self.open.iter_mut().rev() {
            for entry in self.entries.iter_mut().skip(std::mem::take(&mut node.first)) {
                entry.complete(&node.own);
                node.is_drained = true;
            }
        }
        for entry in &self.entries {
            take(entry, &mut entry.slots.iter().map(|slot| value(&self.values, *slot)));
        }
        self.entries.clear();
    }
}

#[inline]
fn value(values: &[u8], slot: u32) -> &[u8] {
    values.get(slot as usize..).and_then(|rest| key::values(rest).next()).unwrap_or(NULL)
}

impl Receiver for Nest {
    fn found(&mut self, dimension: u8, value: Option<Scalar<'_>>, _: &dyn Fn(&Condition) -> bool) {
        if let Some(value) = value {
            self.set(dimension.into(), value.into());
        }
    }

    #[inline]
    fn enter(&mut self) {
        self.open.push(Node { first: self.entries.len(), ..Node::default() });
    }

    #[inline]
    fn leave(&mut self) {
        let Some(Node { own, first, is_drained, .. }) = self.open.pop() else { return };
        let inner = self.entries.get_mut(first..).unwrap_or_default();
        let has_content = own.slots != Slots::default()
            || own.load.has_error
            || own.load.record.is_some()
            || own.is_selected.is_some();
        // An error of a topic must not be lost because all of its partitions have others.
        let is_hidden = |(at, slot): (usize, &u32)| *slot != 0 && inner.iter().all(|it| it.slots.get(at) != Some(&0));
        let is_entry = has_content && !is_drained && (inner.is_empty() || own.slots.iter().enumerate().any(is_hidden));
        if has_content {
            for entry in inner {
                entry.complete(&own);
            }
        }
        if is_entry || own.load.batch_bytes > 0 {
            self.entries.push(own);
        }
    }
}
