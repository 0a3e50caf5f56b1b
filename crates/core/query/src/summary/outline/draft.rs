//! Turns the slots of a message or element into the terms of phrases.

use super::phrases::{Outline, Term, count_terms};
use crate::summary::frame::{Frame, Writer};
use crate::summary::program::Op;
use crate::summary::rule::Format;
use crate::summary::sense::Sense;
use crate::summary::slot::{AnySlot, Content, MAX_TEXTS, Slot, SlotPlan};

/// A phrase that is repeated for each element of its first block.
pub(super) struct Draft<'d> {
    terms: &'d mut Vec<Term>,
    block: Option<Block>,
    /// Stores the texts of the terms.
    outline: &'d mut Outline,
}

#[derive(Debug, Clone, Copy)]
struct Block {
    /// Where its elements belong among the terms of the draft.
    position: usize,
    slot: usize,
}

/// How far a draft has got.
pub(super) struct Position {
    terms: usize,
    block: Option<Block>,
    text: usize,
}

/// The values of a placeholder in an outline.
#[derive(Debug, Default)]
pub(super) struct OutlineSlot {
    pub(super) slot: Slot,
    /// A single integer, which stays a number.
    pub(super) number: Option<i64>,
    /// For a block: the terms of its elements, and where each one ends.
    terms: Vec<Term>,
    ends: Vec<usize>,
}

impl<'d> Draft<'d> {
    /// Starts an empty draft in the memory of `terms`.
    pub(super) fn new(terms: &'d mut Vec<Term>, outline: &'d mut Outline) -> Self {
        terms.clear();
        Self { terms, block: None, outline }
    }

    /// Adds the first alternative whose slots are all filled, and returns whether there is one.
    pub(super) fn add_piece(&mut self, frame: &Frame<'_, OutlineSlot>, alternatives: &[Vec<Op>]) -> bool {
        let before_comma = self.position();
        if !self.terms.is_empty() || self.block.is_some() {
            self.literal(", ");
        }
        let is_added = frame.write_piece(alternatives, self);
        if !is_added {
            self.rewind(before_comma);
        }
        is_added
    }

    fn add_block(&mut self, slot: usize, filled: &OutlineSlot) {
        if self.block.is_none() {
            self.block = Some(Block { position: self.terms.len(), slot });
            return;
        }
        // Combining the elements of two blocks would take quadratic time, so further blocks are lists.
        for (position, element) in filled.elements().take(MAX_TEXTS as usize).enumerate() {
            if position > 0 {
                self.literal(", ");
            }
            self.terms.extend_from_slice(element);
        }
        if filled.ends.len() > MAX_TEXTS as usize {
            self.literal(", …");
        }
    }

    /// Passes on the parts of each phrase.
    pub(super) fn expand(self, slots: &[OutlineSlot], mut receive: impl FnMut(&mut Outline, [&[Term]; 3])) {
        let Some(block) = self.block else { return receive(self.outline, [self.terms, &[], &[]]) };
        let (before, after) = self.terms.split_at_checked(block.position).unwrap_or_default();
        for element in slots.get(block.slot).into_iter().flat_map(OutlineSlot::elements) {
            receive(self.outline, [before, element, after]);
        }
    }
}

impl Writer<OutlineSlot> for Draft<'_> {
    type Position = Position;

    fn position(&self) -> Position {
        Position { terms: self.terms.len(), block: self.block, text: self.outline.text.len() }
    }

    fn rewind(&mut self, position: Position) {
        self.terms.truncate(position.terms);
        self.block = position.block;
        self.outline.text.truncate(position.text);
    }

    fn literal(&mut self, text: &str) {
        self.terms.push(Term::Words(self.outline.store(text)));
    }

    fn slot(&mut self, index: usize, filled: &OutlineSlot, plan: &SlotPlan) {
        if let Some(number) = filled.number {
            return self.terms.push(Term::Number(plan.sense, number));
        }
        if filled.has_elements() {
            return self.add_block(index, filled);
        }
        let outline = &mut *self.outline;
        let bytes = |bytes: u64| Term::Number(Sense::Bytes, i64::try_from(bytes).unwrap_or(i64::MAX));
        match (&plan.format, filled.slot.content()) {
            (Format::Text(words), _) => self.terms.push(Term::Words(outline.store(words))),
            (Format::Count { one, many }, Content::Total(count)) => {
                self.terms.extend(count_terms(outline, count, one, many));
            }
            (_, Content::Total(size)) => self.terms.push(bytes(size)),
            // The headers of compressed legacy messages don't have the number of their records.
            (_, Content::Records(batches)) if batches.compressed_messages > 0 => self.terms.push(bytes(batches.bytes)),
            (_, Content::Records(batches)) => {
                self.terms.extend(count_terms(outline, batches.records, "record", "records"));
                self.terms.extend([Term::Words(outline.store(", ")), bytes(batches.bytes)]);
            }
            (_, Content::Other) => {
                self.terms.push(Term::Text(plan.sense, outline.write(|out| filled.slot.write(plan, out))));
            }
        }
    }
}

impl OutlineSlot {
    /// Adds an element, whose terms come in parts.
    #[inline]
    pub(super) fn add_element(&mut self, parts: &[&[Term]]) {
        for part in parts {
            self.terms.extend_from_slice(part);
        }
        self.ends.push(self.terms.len());
    }

    pub(super) fn has_elements(&self) -> bool {
        !self.ends.is_empty()
    }

    fn elements(&self) -> impl Iterator<Item = &[Term]> {
        let starts = std::iter::once(0).chain(self.ends.iter().copied());
        starts.zip(&self.ends).map(|(start, end)| self.terms.get(start..*end).unwrap_or_default())
    }
}

impl AnySlot for OutlineSlot {
    fn clear(&mut self) {
        self.slot.clear();
        self.number = None;
        self.terms.clear();
        self.ends.clear();
    }

    fn is_filled(&self) -> bool {
        self.number.is_some() || self.has_elements() || self.slot.is_filled()
    }

    fn texts(&mut self) -> &mut Slot {
        &mut self.slot
    }
}
