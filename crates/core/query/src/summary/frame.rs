//! Chooses and writes the texts of a rule, once the slots of a message or element have their values.

use super::program::{FramePlan, Op};
use super::slot::{AnySlot, SlotPlan};

/// The values of a message, or of one element of a block.
pub(super) struct Frame<'f, S> {
    pub(super) plan: &'f FramePlan,
    pub(super) slots: &'f [S],
}

/// Receives the parts of a text. Writing first and taking back what fails is faster than checking first.
pub(super) trait Writer<S> {
    type Position;

    fn position(&self) -> Self::Position;

    /// Takes back what was written after a position.
    fn rewind(&mut self, position: Self::Position);

    fn literal(&mut self, text: &str);

    /// Writes the values of the slot that has this index in its frame.
    fn slot(&mut self, index: usize, slot: &S, plan: &SlotPlan);
}

impl<'f, S: AnySlot> Frame<'f, S> {
    /// The alternatives of each piece. Unless the message `is_complete`, only the first is usable: others such as
    /// `no records` are wrong if the message reports an error instead, or if parts of it weren't read.
    #[inline]
    pub(super) fn pieces(&self, is_complete: bool) -> impl Iterator<Item = &'f [Vec<Op>]> + use<'f, S> {
        let pieces = self.plan.pieces.iter();
        pieces.map(move |piece| if is_complete { piece.as_slice() } else { piece.get(..1).unwrap_or_default() })
    }

    /// Writes the first alternative whose slots are all filled, and returns whether there is one.
    #[inline]
    pub(super) fn write_piece(&self, alternatives: &[Vec<Op>], out: &mut impl Writer<S>) -> bool {
        alternatives.iter().any(|ops| self.write_ops(ops, out))
    }

    /// Whether any piece has an alternative whose slots are all filled.
    pub(super) fn has_text(&self) -> bool {
        let is_filled = |op: &Op| match op {
            Op::Literal(_) | Op::Optional(_) => true,
            Op::Slot(candidates) => self.first_filled(candidates).is_some(),
        };
        self.plan.pieces.iter().flatten().any(|ops| ops.iter().all(is_filled))
    }

    /// Writes a text if all its slots are filled, and returns whether they are.
    fn write_ops(&self, ops: &[Op], out: &mut impl Writer<S>) -> bool {
        let start = out.position();
        for op in ops {
            match op {
                Op::Literal(text) => out.literal(text),
                // An empty slot only removes the optional part.
                Op::Optional(inner) => drop(self.write_ops(inner, out)),
                Op::Slot(candidates) => {
                    let Some((index, slot)) = self.first_filled(candidates) else {
                        out.rewind(start);
                        return false;
                    };
                    if let Some(plan) = self.plan.slots.get(index) {
                        out.slot(index, slot, plan);
                    }
                }
            }
        }
        true
    }

    fn first_filled(&self, candidates: &[u16]) -> Option<(usize, &'f S)> {
        let mut indices = candidates.iter().map(|index| usize::from(*index));
        indices.find_map(|index| Some((index, self.slots.get(index).filter(|slot| slot.is_filled())?)))
    }
}
