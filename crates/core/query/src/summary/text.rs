//! Collects the values of a rule as text.

#![expect(clippy::inline_always, reason = "these run for each struct, and do little")]

use kafkascope_base::units;
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_protocol::select::FieldValue;

use super::anomalies::Anomalies;
use super::errors::{Errors, StructLabels};
use super::frame::{Frame, Writer};
use super::interpreter::{Collector, Element, State};
use super::program::Program;
use super::slot::{Names, Slot, SlotPlan};

/// Values collected from a message. Reused for each message to avoid allocations.
#[derive(Debug, Default)]
pub(super) struct Collected {
    pub(super) state: State<Slot>,
    pub(super) collector: TextCollector,
}

#[derive(Debug, Default)]
pub(super) struct TextCollector {
    pub(super) errors: Errors,
    /// The text of the latest element.
    element_text: String,
}

impl Collected {
    pub(super) fn clear(&mut self) {
        self.state.clear();
        self.collector.clear();
    }

    /// Writes the text of the message itself.
    pub(super) fn write(&self, program: &Program<'_>, out: &mut String) {
        if let Some(frame) = self.state.top_frame(program) {
            write_frame(&frame, &self.collector.errors, &self.state.anomalies, out);
        }
    }
}

impl Collector for TextCollector {
    type Slot = Slot;

    fn clear(&mut self) {
        self.errors.clear();
    }

    #[inline(always)]
    fn fill(&mut self, slot: &mut Slot, plan: &SlotPlan, value: &FieldValue<'_>, is_muted: bool, names: Names<'_>) {
        slot.add(plan, value, is_muted, names);
    }

    #[inline(always)]
    fn add_element(&mut self, block: &mut Slot, element: Element<'_, Slot>) {
        if element.has_failed {
            return;
        }
        let text = &mut self.element_text;
        text.clear();
        if !element.is_muted {
            write_frame(&element.frame, &self.errors, element.anomalies, text);
        }
        if !text.is_empty() || element.frame.has_text() {
            block.next_text(element.is_muted, |out| out.push_str(text));
        }
    }

    #[inline]
    fn add_errors(&mut self, open: &[StructLabels], bytes: &[u8], names: Names<'_>) {
        self.errors.add(open, bytes, names.topics);
    }
}

/// Writes the pieces that have a text, with commas between them.
#[inline(always)]
fn write_frame(frame: &Frame<'_, Slot>, errors: &Errors, anomalies: &Anomalies, out: &mut String) {
    let start = out.len();
    for piece in frame.pieces(errors.is_empty() && !anomalies.is_incomplete) {
        let before_comma = out.len();
        if before_comma > start {
            out.push_str(", ");
        }
        let after_comma = out.len();
        if !frame.write_piece(piece, out) || out.len() == after_comma {
            out.truncate(before_comma);
        }
    }
}

impl Writer<Slot> for String {
    type Position = usize;

    fn position(&self) -> usize {
        self.len()
    }

    fn rewind(&mut self, position: usize) {
        self.truncate(position);
    }

    fn literal(&mut self, text: &str) {
        self.push_str(text);
    }

    #[inline]
    fn slot(&mut self, _: usize, slot: &Slot, plan: &SlotPlan) {
        slot.write(plan, self);
    }
}

/// Writes what is added to every summary: errors, throttling or, if a response has nothing else, success.
pub(super) fn write_outcome(
    program: &Program<'_>,
    collected: &Collected,
    catalog: &Catalog,
    side: Option<Side>,
    errors: &mut String,
    text: &mut String,
) {
    let Collected { state, collector } = collected;
    if !collector.errors.is_empty() {
        collector.errors.write(errors, catalog.enumerations().by_name("ErrorCode"));
        if !collector.errors.has_failure {
            errors.extend([if text.is_empty() { "" } else { ", " }, text]);
            std::mem::swap(errors, text);
            errors.clear();
        }
    }
    if state.throttle_ms > 0 {
        text.push_str(if text.is_empty() { "throttled " } else { ", throttled " });
        units::milliseconds(text, state.throttle_ms);
    }
    let is_ok = program.has_errors() && collector.errors.is_empty() && !state.anomalies.is_incomplete;
    if text.is_empty() && is_ok && side == Some(Side::Response) {
        text.push_str("ok");
    }
}
