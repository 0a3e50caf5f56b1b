//! Collects the values that a rule needs, and writes the summary.

#![allow(clippy::inline_always, reason = "these run for each struct, and do little")]

pub(super) mod payload;

use kafkascope_protocol::dissect::{DecodeOptions, Fault, Member, Part, Span, TopicNames, Value};
use kafkascope_protocol::protocol::{Catalog, Field, Plan};
use kafkascope_protocol::select::{FieldConsumer, FieldValue, ScopeId};

use self::payload::PayloadSummarizer;
use super::errors::{Errors, Role, StructLabels};
use super::program::{Action, FramePlan, Op, Program, Target};
use super::slot::{Names, Slot};

/// Values collected from a message. Reused for each message to avoid allocations.
#[derive(Debug, Default)]
pub(super) struct Collected {
    /// The slots of all open frames, followed by unused ones.
    slots: Vec<Slot>,
    frames: Vec<OpenFrame>,
    /// The enclosing structs that contain error codes.
    labels: Vec<StructLabels>,
    pub(super) errors: Errors,
    /// In milliseconds.
    pub(super) throttle: i64,
    pub(super) anomalies: Anomalies,
    scratch: String,
}

/// What is wrong with the bytes of a message.
#[derive(Debug, Default)]
pub(super) struct Anomalies {
    /// Description of the first fault that isn't due to missing bytes.
    pub(super) fault: String,
    /// The path of its field, or else the name. Not escaped.
    pub(super) faulty_field: String,
    /// Number of such faults.
    pub(super) faults: u32,
    /// Something was not decoded, so absent values prove nothing.
    pub(super) is_incomplete: bool,
    pub(super) trailing: u64,
    pub(super) undecoded: u64,
}

/// A message, or an element of a block.
#[derive(Debug, Clone, Copy)]
struct OpenFrame {
    plan: u16,
    /// Position of its first slot.
    base: usize,
    /// Position after its last slot.
    end: usize,
    /// It contains an error code other than 0.
    has_failed: bool,
    /// Its text won't be shown, only whether there is one.
    muted: bool,
}

impl Collected {
    pub(super) fn clear(&mut self) {
        self.frames.clear();
        self.labels.clear();
        self.errors.clear();
        self.throttle = 0;
        self.anomalies.clear();
    }
}

impl Anomalies {
    pub(super) fn clear(&mut self) {
        self.fault.clear();
        (self.faults, self.is_incomplete, self.trailing, self.undecoded) = (0, false, 0, 0);
    }

    pub(super) fn add_fault(&mut self, fault: &Fault) {
        self.is_incomplete = true;
        // Missing bytes are reported by the message itself.
        if !fault.kind.is_mistake() {
            return;
        }
        if self.faults == 0 {
            super::describe(&mut self.fault, fault);
            self.faulty_field.clone_from(if fault.path.is_empty() { &fault.name } else { &fault.path });
        }
        self.faults += 1;
    }

    #[inline]
    pub(super) fn add_part(&mut self, part: Part<'_>, span: Span) {
        match part {
            Part::Undecoded(_) => self.undecoded += u64::from(span.len),
            // After a fault, it says nothing that bytes are left.
            Part::Trailing(_) if self.faults == 0 => self.trailing += u64::from(span.len),
            _ => {}
        }
    }
}

/// How payloads are described: data in a field that has a schema of its own.
pub(super) enum PayloadStyle<'s, 'p> {
    /// Left to the caller.
    Hidden,
    /// By their size.
    Size,
    /// By their own summary if there is a rule for it, or else by their size.
    Summary(&'s mut PayloadSummarizer<'p>),
}

/// Fills the slots of a rule's program.
pub(super) struct Collector<'s, 'p> {
    pub(super) program: &'s Program<'p>,
    pub(super) catalog: &'p Catalog,
    pub(super) frame: &'s [u8],
    pub(super) topics: &'s TopicNames,
    /// How to describe payloads.
    pub(super) payloads: PayloadStyle<'s, 'p>,
    pub(super) collected: &'s mut Collected,
}

impl<'s> Collector<'s, '_> {
    fn plan(&self, frame: OpenFrame) -> Option<&'s FramePlan> {
        self.program.frames.get(usize::from(frame.plan))
    }

    #[inline(always)]
    fn open_frame(&mut self, plan: u16, muted: bool) {
        let base = self.collected.frames.last().map_or(0, |outer| outer.end);
        let end = base + self.program.frames.get(usize::from(plan)).map_or(0, |frame| frame.slots.len());
        if self.collected.slots.len() < end {
            self.collected.slots.resize_with(end, Slot::default);
        }
        self.collected.slots.get_mut(base..end).unwrap_or_default().iter_mut().for_each(Slot::clear);
        self.collected.frames.push(OpenFrame { plan, base, end, has_failed: false, muted });
    }

    /// Ends the frame of an element and passes its text to the slot of the block.
    fn close_frame(&mut self, target: Target) {
        let Some(own) = self.collected.frames.last().copied() else { return };
        let mut text = std::mem::take(&mut self.collected.scratch);
        text.clear();
        if !own.has_failed && !own.muted {
            self.write_frame(own, &mut text);
        }
        let pieces = || self.plan(own).map_or(&[][..], |plan| &plan.pieces);
        let has_text =
            !own.has_failed && (!text.is_empty() || pieces().iter().flatten().any(|ops| self.is_filled(ops, own)));
        self.collected.frames.pop();
        if has_text && let Some((slot, _)) = self.slot(target) {
            slot.next_text(own.muted, |out| out.push_str(&text));
        }
        self.collected.scratch = text;
    }

    /// A slot, with its frame.
    fn slot(&mut self, target: Target) -> Option<(&mut Slot, OpenFrame)> {
        let frame = *self.collected.frames.get(usize::from(target.level))?;
        self.collected.slots.get_mut(frame.base + usize::from(target.slot)).map(|slot| (slot, frame))
    }

    #[inline(never)]
    fn fill(&mut self, target: Target, value: &FieldValue<'_>) {
        let names = Names { catalog: self.catalog, topics: self.topics };
        let program = self.program;
        if let Some((slot, frame)) = self.slot(target)
            && let Some(plan) = program.frames.get(usize::from(frame.plan))
            && let Some(plan) = plan.slots.get(usize::from(target.slot))
        {
            slot.add(plan, value, frame.muted, names);
        }
    }

    #[inline(never)]
    fn error_field(&mut self, role: Role, field: &Field, value: Value<'_>, span: Span) {
        let Some(labels) = self.collected.labels.last_mut() else { return };
        if labels.add(role, field, value, span)
            && labels.is_block
            && let Some(frame) = self.collected.frames.last_mut()
        {
            frame.has_failed = true;
        }
    }

    /// Whether all slots of a text are filled.
    fn is_filled(&self, ops: &[Op], frame: OpenFrame) -> bool {
        let slots = self.collected.slots.get(frame.base..).unwrap_or_default();
        ops.iter().all(|op| match op {
            Op::Literal(_) | Op::Optional(_) => true,
            Op::Slot(candidates) => first_filled(candidates, slots).is_some(),
        })
    }

    /// Writes the text of the message itself.
    pub(super) fn write(&self, out: &mut String) {
        if let Some(frame) = self.collected.frames.first() {
            self.write_frame(*frame, out);
        }
    }

    #[inline(always)]
    fn write_frame(&self, frame: OpenFrame, out: &mut String) {
        let (Some(plan), Some(slots)) = (self.plan(frame), self.collected.slots.get(frame.base..)) else { return };
        let start = out.len();
        // Alternatives such as `no records` are wrong if the message reports an error instead, or is incomplete.
        let is_complete = self.collected.errors.is_empty() && !self.collected.anomalies.is_incomplete;
        for piece in &plan.pieces {
            let usable = if is_complete { piece.as_slice() } else { piece.get(..1).unwrap_or_default() };
            let before = out.len();
            if before > start {
                out.push_str(", ");
            }
            let begin = out.len();
            if !usable.iter().any(|ops| write_ops(ops, plan, slots, out)) || out.len() == begin {
                out.truncate(before);
            }
        }
    }
}

/// Writes a text if all its slots are filled, and returns whether they are.
fn write_ops(ops: &[Op], plan: &FramePlan, slots: &[Slot], out: &mut String) -> bool {
    let start = out.len();
    for op in ops {
        match op {
            Op::Literal(text) => out.push_str(text),
            // Left out if a slot is empty.
            Op::Optional(inner) => drop(write_ops(inner, plan, slots, out)),
            Op::Slot(candidates) => {
                let Some((slot, index)) = first_filled(candidates, slots) else {
                    out.truncate(start);
                    return false;
                };
                if let Some(plan) = plan.slots.get(index) {
                    slot.write(plan, out);
                }
            }
        }
    }
    true
}

fn first_filled<'s>(candidates: &[u16], slots: &'s [Slot]) -> Option<(&'s Slot, usize)> {
    let mut indices = candidates.iter().map(|index| usize::from(*index));
    indices.find_map(|index| Some((slots.get(index).filter(|slot| slot.is_filled())?, index)))
}

impl<'p> FieldConsumer<'p, Action> for Collector<'_, 'p> {
    #[inline]
    fn field(&mut self, action: &Action, member: Member<'p>, value: FieldValue<'_>, span: Span) {
        match (*action, value, member) {
            (Action::Fill(target), ..) => self.fill(target, &value),
            (Action::Error(role), FieldValue::Value(value), Member::Field(field)) => {
                self.error_field(role, field, value, span);
            }
            (Action::Throttle, FieldValue::Value(Value::Int(milliseconds)), _) => {
                self.collected.throttle = milliseconds;
            }
            _ => {}
        }
    }

    fn reset(&mut self) {
        self.collected.clear();
    }

    fn payload(&mut self, action: &Action, member: Member<'p>, value: Value<'_>, (plan, offset): (&'p Plan, u32)) {
        let summary = match &mut self.payloads {
            PayloadStyle::Hidden => return,
            PayloadStyle::Size => None,
            PayloadStyle::Summary(payloads) => {
                let bytes = PayloadSummarizer::readable(self.frame, offset, member, value, plan);
                bytes.and_then(|bytes| payloads.summarize(self.catalog, self.topics, plan, bytes))
            }
        };
        match (summary, action) {
            (Some(text), Action::Fill(target)) => {
                if let Some((slot, frame)) = self.slot(*target) {
                    slot.next_text(frame.muted, |out| out.push_str(&text));
                }
            }
            _ => self.field(action, member, FieldValue::Value(value), Span { buffer: 0, start: 0, len: 0 }),
        }
    }

    #[inline]
    fn enter(&mut self, scope: ScopeId, element: Option<u32>) {
        let plan = self.program.scope(scope);
        if plan.has_errors {
            self.collected.labels.push(StructLabels::new(element, plan.block.is_some()));
        }
        if scope == ScopeId::TOP {
            self.open_frame(0, false);
        } else if let Some((frame, target)) = plan.block {
            let muted = self.slot(target).is_some_and(|(slot, outer)| outer.muted || slot.is_full());
            self.open_frame(frame, muted);
        }
    }

    #[inline]
    fn leave(&mut self, scope: ScopeId) {
        let plan = self.program.scope(scope);
        if plan.has_errors {
            self.collected.errors.add(&self.collected.labels, self.frame, self.topics);
            self.collected.labels.pop();
        }
        if let Some((_, target)) = plan.block {
            self.close_frame(target);
        }
    }

    #[inline]
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(DecodeOptions { internal_only: true, ..DecodeOptions::new(self.catalog) })
    }

    #[inline]
    fn part(&mut self, part: Part<'_>, span: Span) {
        self.collected.anomalies.add_part(part, span);
    }

    fn fault(&mut self, fault: &Fault) {
        self.collected.anomalies.add_fault(fault);
    }
}
