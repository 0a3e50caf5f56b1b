//! Runs a compiled rule on a message. A [`Collector`] decides what becomes of the values: a text, or an outline.

#![expect(clippy::inline_always, reason = "these run for each struct, and do little")]

use kafkascope_protocol::dissect::{DecodeOptions, Fault, FaultKind, Member, Part, Span, TopicNames, Value, Visitor};
use kafkascope_protocol::protocol::{Catalog, Field, Plan};
use kafkascope_protocol::select::{FieldConsumer, FieldValue, ScopeId};

use super::acknowledgements::Acknowledgements;
use super::anomalies::Anomalies;
use super::errors::{Role, StructLabels};
use super::frame::Frame;
use super::program::{Action, Program, Target};
use super::slot::{AnySlot, Names, SlotPlan};

/// Fills the slots of a rule's program.
pub(super) struct Interpreter<'s, 'p, C: Collector> {
    pub(super) program: &'s Program<'p>,
    pub(super) catalog: &'p Catalog,
    pub(super) topics: &'s TopicNames,
    /// The bytes of the message or payload.
    pub(super) bytes: &'s [u8],
    pub(super) payloads: PayloadStyle<'s, 'p>,
    pub(super) state: &'s mut State<C::Slot>,
    pub(super) collector: &'s mut C,
}

/// How payloads are described: data in a field that has a schema of its own.
pub(super) enum PayloadStyle<'s, 'p> {
    /// Left to the caller.
    Hidden,
    /// By their size.
    Size,
    /// By their own summary if there is a rule for it, or else by their size.
    Summary(&'s mut dyn SummarizePayload<'p>),
}

/// A field that has a schema of its own.
pub(super) struct Payload<'b, 'p> {
    pub(super) plan: &'p Plan,
    pub(super) member: Member<'p>,
    pub(super) value: Value<'b>,
    /// The bytes of the message from the length of the field on.
    pub(super) rest: &'b [u8],
}

pub(super) trait SummarizePayload<'p> {
    /// Returns `None` if the payload has no rule, or is withheld.
    fn summarize(&mut self, catalog: &'p Catalog, topics: &TopicNames, payload: &Payload<'_, 'p>) -> Option<String>;
}

/// What summaries and outlines do differently.
pub(super) trait Collector {
    type Slot: AnySlot;

    /// Forgets the message.
    fn clear(&mut self);

    /// Adds a value to a slot. If `is_muted`, the text won't be shown, only whether there is one.
    fn fill(
        &mut self,
        slot: &mut Self::Slot,
        plan: &SlotPlan,
        value: &FieldValue<'_>,
        is_muted: bool,
        names: Names<'_>,
    );

    /// Adds an element to the slot of its block.
    fn add_element(&mut self, block: &mut Self::Slot, element: Element<'_, Self::Slot>);

    /// Adds the errors of the last of these nested structs.
    fn add_errors(&mut self, open: &[StructLabels], bytes: &[u8], names: Names<'_>);

    /// Notes the high watermark of the current partition, if the program selects watermarks.
    fn set_high_watermark(&mut self, _offset: i64) {}

    /// Notes the last stable offset of the current partition, if the program selects watermarks.
    fn set_last_stable(&mut self, _offset: i64) {}
}

/// An element of a block, after its last field.
pub(super) struct Element<'e, S> {
    pub(super) frame: Frame<'e, S>,
    /// It contains an error code other than 0.
    pub(super) has_failed: bool,
    /// Its text won't be shown, only whether there is one.
    pub(super) is_muted: bool,
    /// What is wrong with the message up to here.
    pub(super) anomalies: &'e Anomalies,
}

/// What was read of a message so far. Reused for each message to avoid allocations.
#[derive(Debug, Default)]
pub(super) struct State<S> {
    /// The slots of all open frames, followed by unused ones.
    slots: Vec<S>,
    frames: Vec<OpenFrame>,
    /// The enclosing structs that contain error codes.
    labels: Vec<StructLabels>,
    pub(super) throttle_ms: i64,
    /// `None` unless the message has any.
    pub(super) acknowledgements: Option<Box<Acknowledgements>>,
    pub(super) anomalies: Anomalies,
}

/// A message, or an element of a block.
#[derive(Debug, Clone, Copy)]
struct OpenFrame {
    plan: u16,
    /// Position of its first slot.
    base: usize,
    /// Position after its last slot.
    end: usize,
    has_failed: bool,
    is_muted: bool,
}

impl<S> State<S> {
    pub(super) fn clear(&mut self) {
        self.frames.clear();
        self.labels.clear();
        self.throttle_ms = 0;
        self.acknowledgements = None;
        self.anomalies.clear();
    }

    /// The frame of the message itself, unless decoding has ended before its body.
    pub(super) fn top_frame<'f>(&'f self, program: &'f Program<'_>) -> Option<Frame<'f, S>> {
        let top = self.frames.first()?;
        Some(Frame { plan: program.frames.get(usize::from(top.plan))?, slots: self.slots.get(..top.end)? })
    }

    /// A slot, with its frame.
    fn slot(&mut self, target: Target) -> Option<(&mut S, OpenFrame)> {
        let frame = *self.frames.get(usize::from(target.level))?;
        Some((self.slots.get_mut(frame.base + usize::from(target.slot))?, frame))
    }
}

impl<C: Collector> Interpreter<'_, '_, C> {
    #[inline(always)]
    fn open_frame(&mut self, plan: u16, is_muted: bool) {
        let State { slots, frames, .. } = &mut *self.state;
        let base = frames.last().map_or(0, |outer| outer.end);
        let end = base + self.program.frames.get(usize::from(plan)).map_or(0, |frame| frame.slots.len());
        if slots.len() < end {
            slots.resize_with(end, C::Slot::default);
        }
        slots.get_mut(base..end).unwrap_or_default().iter_mut().for_each(C::Slot::clear);
        frames.push(OpenFrame { plan, base, end, has_failed: false, is_muted });
    }

    /// Ends the frame of an element, and passes it to the slot of its block.
    fn close_frame(&mut self, target: Target) {
        let State { slots, frames, anomalies, .. } = &mut *self.state;
        if let Some(OpenFrame { plan, base, end, has_failed, is_muted }) = frames.pop()
            && let Some(plan) = self.program.frames.get(usize::from(plan))
            && let Some((outer_slots, slots)) = slots.get_mut(..end).and_then(|open| open.split_at_mut_checked(base))
            && let Some(outer) = frames.get(usize::from(target.level))
            && let Some(block) = outer_slots.get_mut(outer.base + usize::from(target.slot))
        {
            let frame = Frame { plan, slots };
            self.collector.add_element(block, Element { frame, has_failed, is_muted, anomalies });
        }
    }

    #[inline(never)]
    fn fill(&mut self, target: Target, value: &FieldValue<'_>) {
        if let Some((slot, frame)) = self.state.slot(target)
            && let Some(plan) = self.program.frames.get(usize::from(frame.plan))
            && let Some(plan) = plan.slots.get(usize::from(target.slot))
        {
            let names = Names { catalog: self.catalog, topics: self.topics };
            self.collector.fill(slot, plan, value, frame.is_muted, names);
        }
    }

    #[inline(never)]
    fn error_field(&mut self, role: Role, field: &Field, value: Value<'_>, span: Span) {
        let Some(labels) = self.state.labels.last_mut() else { return };
        if labels.add(role, field, value, span)
            && labels.is_block
            && let Some(frame) = self.state.frames.last_mut()
        {
            frame.has_failed = true;
        }
    }
}

impl<'p, C: Collector> FieldConsumer<'p, Action> for Interpreter<'_, 'p, C> {
    #[inline]
    fn field(&mut self, action: &Action, member: Member<'p>, value: FieldValue<'_>, span: Span) {
        match (*action, value, member) {
            (Action::Fill(target), ..) => self.fill(target, &value),
            (Action::Error(role), FieldValue::Value(value), Member::Field(field)) => {
                self.error_field(role, field, value, span);
            }
            (Action::Throttle, FieldValue::Value(Value::Int(milliseconds)), _) => self.state.throttle_ms = milliseconds,
            (Action::Acknowledgement(piece), ..) => {
                self.state.acknowledgements.get_or_insert_default().add(piece, value);
            }
            (Action::HighWatermark, FieldValue::Value(Value::Int(offset @ 0..)), _) => {
                self.collector.set_high_watermark(offset);
            }
            (Action::LastStable, FieldValue::Value(Value::Int(offset @ 0..)), _) => {
                self.collector.set_last_stable(offset);
            }
            _ => {}
        }
    }

    fn reset(&mut self) {
        self.state.clear();
        self.collector.clear();
    }

    fn payload(&mut self, action: &Action, member: Member<'p>, value: Value<'_>, (plan, offset): (&'p Plan, u32)) {
        let summary = match &mut self.payloads {
            PayloadStyle::Hidden => return,
            PayloadStyle::Size => None,
            PayloadStyle::Summary(payloads) => {
                let rest = self.bytes.get(offset as usize..).unwrap_or_default();
                payloads.summarize(self.catalog, self.topics, &Payload { plan, member, value, rest })
            }
        };
        match (summary, action) {
            (Some(text), Action::Fill(target)) => {
                if let Some((slot, frame)) = self.state.slot(*target) {
                    slot.texts().next_text(frame.is_muted, |out| out.push_str(&text));
                }
            }
            _ => self.field(action, member, FieldValue::Value(value), Span { buffer: 0, start: 0, len: 0 }),
        }
    }

    #[inline]
    fn enter(&mut self, scope: ScopeId, element: Option<u32>) {
        let plan = self.program.scope(scope);
        if plan.has_errors {
            self.state.labels.push(StructLabels::new(element, plan.block.is_some()));
        }
        if scope == ScopeId::TOP {
            self.open_frame(0, false);
        } else if let Some((frame, target)) = plan.block {
            let is_muted =
                self.state.slot(target).is_some_and(|(block, outer)| outer.is_muted || block.texts().is_full());
            self.open_frame(frame, is_muted);
        }
    }

    #[inline]
    fn leave(&mut self, scope: ScopeId) {
        let plan = self.program.scope(scope);
        if plan.has_errors {
            let names = Names { catalog: self.catalog, topics: self.topics };
            self.collector.add_errors(&self.state.labels, self.bytes, names);
            self.state.labels.pop();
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
        self.state.anomalies.part(part, span);
    }

    fn fault(&mut self, fault: &Fault) {
        self.state.anomalies.fault(fault);
        // A partition without a text would be left out, and its topic with it.
        if matches!(fault.kind, FaultKind::Truncated { .. })
            && fault.name == "Records"
            && let Some((slot, frame)) = self.program.records.and_then(|target| self.state.slot(target))
        {
            slot.texts().next_text(frame.is_muted, |out| out.push_str("records cut off"));
        }
    }
}
