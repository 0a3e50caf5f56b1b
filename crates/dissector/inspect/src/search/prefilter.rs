//! Decides whether a message has a match, without finding its place.
//!
//! An [`Exclusion`] rules out most messages without a tree. In the trees of the others, formatting each node and running a
//! regular expression on it would take the most time. So a node is only formatted if none with the same [`LineKey`] has
//! recently failed to match, which works for any pattern.

use std::hash::BuildHasher;
use std::mem;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use foldhash::fast::FixedState;
use kafkascope_protocol::dissect::{FaultSummary, Tree, TreeMemory, dissect};
use kafkascope_query::row::{Row, RowBuilder};
use kafkascope_render::tree_formatter::{LineKey, NodeLine, TreeFormatter, title};
use kafkascope_traffic::conversation::Message;
use memchr::memmem;

use super::Search;
use super::exclusion::Exclusion;
use super::pattern::{Pattern, is_in_comments, is_in_node};

/// Keys that are remembered. They should fit into the processor's cache.
const SLOTS: usize = 4096;

/// Whether [`Pattern::find`] would find anything in a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Presence {
    /// If it `is_partial`, a limit has ended the decoding.
    Absent {
        is_partial: bool,
    },
    Present,
    Unknown,
}

/// Tests messages on one thread.
pub(super) struct Prefilter<'a, 'p> {
    search: Search<'a, 'p>,
    /// Threads that share a regular expression take a lock for each use, so this is a copy.
    pattern: Pattern,
    exclusion: Option<Exclusion<'p>>,
    /// Keys of nodes without a match, each in the slot that its hash selects.
    mismatches: Vec<Option<LineKey<'p>>>,
    memory: TreeMemory,
    line: NodeLine,
    rows: RowBuilder<'p>,
    row: Row,
}

impl<'a, 'p> Prefilter<'a, 'p> {
    pub(super) fn new(search: Search<'a, 'p>) -> Self {
        Self {
            search,
            pattern: search.pattern.clone(),
            exclusion: Exclusion::new(search.pattern, search.decoding),
            mismatches: vec![None; SLOTS],
            memory: TreeMemory::default(),
            line: NodeLine::default(),
            rows: RowBuilder::new(search.index.catalog()),
            row: Row::default(),
        }
    }

    /// Whether a message matches as it is listed.
    pub(super) fn is_in_row(&mut self, message: &Message<'_, 'p>) -> bool {
        if self.pattern.regex().is_none() {
            return false;
        }
        self.rows.fill(&mut self.row, message);
        self.pattern.matches_row(&self.row)
    }

    pub(super) fn presence(&mut self, message: &Message<'_, 'p>) -> Presence {
        if let Pattern::Correlation(_) = self.pattern {
            return Presence::Unknown;
        }
        if self.is_in_comments(message) {
            return Presence::Present;
        }
        if self.exclusion.as_mut().is_some_and(|exclusion| exclusion.rules_out(message)) {
            return Presence::Absent { is_partial: false };
        }
        let Search { decoding, cancelled, .. } = self.search;
        let mut tree = Tree::reusing(mem::take(&mut self.memory), decoding).with_cancel(Arc::clone(cancelled));
        dissect(&message.layout, message.frame, &mut tree);
        let presence = if self.has_text(&tree, message) {
            Presence::Present
        } else if self.has_bytes(&tree, message.frame) {
            // They may overlap a secret.
            Presence::Unknown
        } else {
            Presence::Absent { is_partial: FaultSummary::of(tree.faults()).limited }
        };
        self.memory = tree.into_memory();
        presence
    }

    fn is_in_comments(&self, message: &Message<'_, 'p>) -> bool {
        let Some(regex) = self.pattern.regex() else { return false };
        self.search.index.comments_before(message.index).is_ok_and(|comments| is_in_comments(regex, &comments))
    }

    fn has_bytes(&self, tree: &Tree<'p>, frame: &[u8]) -> bool {
        let Some(wanted) = self.pattern.bytes() else { return false };
        let mut buffers = tree.buffers().iter().map(Vec::as_slice).chain([frame]);
        buffers.any(|buffer| memmem::find(buffer, wanted).is_some())
    }

    fn has_text(&mut self, tree: &Tree<'p>, message: &Message<'_, 'p>) -> bool {
        let Some(regex) = self.pattern.regex() else { return false };
        let Search { decoding, cancelled, .. } = self.search;
        let title = title(decoding.catalog, message);
        let formatter = TreeFormatter::new(decoding.catalog, tree, message, &title);
        for node in 0..tree.nodes().len() {
            let key = formatter.line_key(node);
            let slot =
                key.and_then(|key| self.mismatches.get_mut(FixedState::default().hash_one(key) as usize % SLOTS));
            if slot.as_deref() == Some(&key) {
                continue;
            }
            if cancelled.load(Ordering::Relaxed) {
                return false;
            }
            if is_in_node(regex, &formatter, node, &mut self.line) {
                return true;
            }
            if let Some(slot) = slot {
                *slot = key;
            }
        }
        false
    }
}
