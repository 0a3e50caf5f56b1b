//! What the decoder says about a message: where it first doesn't fit, and which bytes mustn't be shown.

use std::ops::Range;

use crate::dissect::{
    DecodeOptions, Fault, FaultKind, Member, MessageLayout, Part, Scope, Span, Value, Verdict, Visitor,
    batches_have_secret, dissect, format_path,
};
use crate::protocol::Plan;

/// Data with a schema of its own in a field.
#[derive(Debug, Clone)]
pub(super) struct Payload<'p> {
    pub(super) plan: &'p Plan,
    pub(super) path: String,
    /// Of its length, which the data follows.
    pub(super) prefix: Span,
    pub(super) length: u32,
    pub(super) is_compact: bool,
}

/// The first place at which the bytes don't fit.
#[derive(Debug, Clone)]
pub(super) struct Problem<'p> {
    /// Without a fault, the span has surplus bytes.
    pub(super) fault: Option<Fault>,
    pub(super) span: Span,
    pub(super) payload: Option<Payload<'p>>,
    pub(super) in_records: bool,
}

impl<'p> Problem<'p> {
    /// The fault in a batch that trees and JSON have in place of this problem, because the problem may follow from it.
    pub(super) fn cause_in_records(
        &self,
        options: DecodeOptions<'p>,
        layout: &MessageLayout<'p>,
        frame: &[u8],
    ) -> Option<Self> {
        if !layout.body?.has_records() {
            return None;
        }
        let Inspection { mistakes, .. } = Inspection::with_records(options, layout, frame);
        if mistakes.iter().any(|fault| fault.span == self.span) {
            return None;
        }
        // A wrong checksum hides no other fault.
        let cause = mistakes.into_iter().find(|fault| !matches!(fault.kind, FaultKind::Crc { .. }))?;
        Some(Self { span: cause.span, fault: Some(cause), payload: None, in_records: true })
    }
}

#[derive(Debug)]
pub(super) struct Inspection<'p> {
    options: DecodeOptions<'p>,
    pub(super) verdict: Verdict,
    pub(super) problem: Option<Problem<'p>>,
    pub(super) withheld: Vec<Range<u32>>,
    /// The contents of records fields.
    pub(super) records: Vec<Range<u32>>,
    /// Those of them whose batches were passed over.
    unopened: Vec<Range<u32>>,
    pub(super) body_start: u32,
    pub(super) mistakes: Vec<Fault>,
    path: Vec<Member<'p>>,
    payloads: Vec<Payload<'p>>,
    in_records: bool,
}

impl<'p> Inspection<'p> {
    /// Passes over the batches of ordinary topics.
    pub(super) fn new(options: DecodeOptions<'p>, layout: &MessageLayout<'p>, frame: &[u8]) -> Self {
        Self::decode(options.ignoring_batches(), layout, frame)
    }

    /// Also finds the faults in all batches.
    pub(super) fn with_records(options: DecodeOptions<'p>, layout: &MessageLayout<'p>, frame: &[u8]) -> Self {
        Self::decode(DecodeOptions { internal_only: false, ..options }, layout, frame)
    }

    fn decode(options: DecodeOptions<'p>, layout: &MessageLayout<'p>, frame: &[u8]) -> Self {
        let mut inspection = Self {
            options: DecodeOptions { decoders: None, ..options },
            verdict: Verdict::Sound,
            problem: None,
            withheld: Vec::new(),
            records: Vec::new(),
            unopened: Vec::new(),
            body_start: 0,
            mistakes: Vec::new(),
            path: Vec::new(),
            payloads: Vec::new(),
            in_records: false,
        };
        dissect::<dyn Visitor<'p>>(layout, frame, &mut inspection);
        if inspection.problem.is_some() && !options.show_secrets {
            // The bytes around a mistake are shown, and may be the end of a record.
            let has_secret = |range: &Range<u32>| {
                frame.get(range.start as usize..range.end as usize).is_none_or(batches_have_secret)
            };
            inspection.withheld.extend(std::mem::take(&mut inspection.unopened).into_iter().filter(has_secret));
        }
        inspection
    }

    fn note(&mut self, fault: Option<&Fault>, span: Span) {
        self.problem.get_or_insert_with(|| Problem {
            fault: fault.cloned(),
            span,
            payload: self.payloads.last().cloned(),
            in_records: self.in_records,
        });
    }

    fn withhold(&mut self, span: Span) {
        if span.buffer == 0 {
            self.withheld.push(span.start..span.end());
        }
    }
}

impl<'p> Visitor<'p> for Inspection<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn enter(&mut self, scope: Scope<'p>, offset: u32) {
        match scope {
            Scope::Body(_) if self.payloads.is_empty() => self.body_start = offset,
            Scope::Struct(member, _) | Scope::Array(member, ..) | Scope::Batch(member, ..) => self.path.push(member),
            Scope::Records(..) => self.in_records = true,
            Scope::Payload(member, plan) => {
                self.path.push(member);
                let (path, prefix) =
                    (format_path(self.path.iter().copied()), Span { buffer: 0, start: offset, len: 0 });
                self.payloads.push(Payload { plan, path, prefix, length: 0, is_compact: false });
            }
            _ => {}
        }
    }

    fn leave(&mut self, scope: Scope<'p>, end: u32) {
        match scope {
            Scope::Struct(..) | Scope::Array(..) | Scope::Batch(..) => drop(self.path.pop()),
            Scope::Records(_, length) => {
                self.in_records = false;
                self.records.push(end.saturating_sub(length)..end);
            }
            Scope::Payload(..) => drop((self.path.pop(), self.payloads.pop())),
            _ => {}
        }
    }

    fn value(&mut self, _: Member<'p>, value: Value<'_>, span: Span) {
        match value {
            Value::Withheld(_) => self.withhold(span),
            Value::Records(Some(records)) => {
                let contents = span.end() - records.len() as u32..span.end();
                self.records.push(contents.clone());
                self.unopened.push(contents);
            }
            _ => {}
        }
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        self.verdict.add_part(part);
        match (part, self.payloads.last_mut()) {
            (Part::Trailing(_), _) => self.note(None, span),
            (Part::ByteLength { length, compact }, Some(payload)) if payload.prefix.start == span.start => {
                payload.prefix = span;
                payload.length = length;
                payload.is_compact = compact;
            }
            _ => {}
        }
    }

    fn withheld(&mut self, part: Part<'static>, span: Span) {
        self.withhold(span);
        self.part(part, span);
    }

    fn fault(&mut self, fault: &Fault) {
        // A mistake matters more than a harmless flaw before it.
        if fault.kind.is_mistake() && !self.verdict.is_malformed() {
            self.problem = None;
        }
        self.verdict.add_fault(fault);
        if fault.kind.is_mistake() {
            self.mistakes.push(fault.clone());
        }
        // Surplus bytes are noted with their part.
        if crate::repair::is_suspect(fault) && !matches!(fault.kind, FaultKind::Value(_) | FaultKind::Surplus) {
            self.note(Some(fault), fault.span);
        }
    }
}
