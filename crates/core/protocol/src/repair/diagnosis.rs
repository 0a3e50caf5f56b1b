//! The result for one message, and its texts.

use std::ops::Range;

use kafkascope_base::text::spaced_hex;
use serde_json::{Value, json};

use super::{Kind, Mistake, Reception, Region, Repair, excerpt};
use crate::dissect::{Fault, Marks, MessageLayout, Span, Verdict, path_in_text};

/// What is wrong with the bytes of a message.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Diagnosis {
    /// The decoder's verdict. A diagnosis explains it, and never changes it.
    pub verdict: Verdict,
    /// The decoder's first fault. Without one, the message has surplus bytes.
    pub fault: Option<Fault>,
    /// The repairs that fit about equally well, the likeliest first. It may be empty.
    pub repairs: Vec<Repair>,
    /// The number of further ones.
    pub more: usize,
    /// The offset from which the decoder reads other values than the sender wrote, if it does.
    pub misread_from: Option<u32>,
    /// Where the problem is.
    pub region: Region,
    /// Whether the message has bytes that mustn't be shown. A repair could move them into a field that is shown.
    pub has_withheld: bool,
    /// What Apache Kafka makes of it. `None` if the problem is in its size, a payload or a batch, or wasn't examined.
    pub reception: Option<Reception>,
    /// There is one repair, and nothing else is nearly as likely.
    pub(super) is_sure: bool,
    /// Another request begins inside this one, where `symptom` says.
    pub(super) is_torn: bool,
    /// The message lacks bytes of its declared size, but has all of its fields.
    pub ends_early: bool,
    /// All small changes to the message were tried.
    pub(super) is_searched: bool,
    /// None were tried, because the run has had too many such messages.
    pub(super) is_over_budget: bool,
    /// What is known without a repair.
    pub(super) symptom: Mistake,
    pub(super) withheld: Vec<Range<u32>>,
    pub(super) records: Vec<Range<u32>>,
}

impl Diagnosis {
    /// The repair that can be stated as the mistake. Any others are only possibilities.
    pub fn sure_repair(&self) -> Option<&Repair> {
        if self.is_sure { self.repairs.first() } else { None }
    }

    /// The bytes that the sure repair changes first, or the start of the request inside a torn one.
    pub fn sure_place(&self) -> Option<Span> {
        if self.is_torn {
            return Some(self.symptom.span);
        }
        Some(self.sure_repair()?.mistakes.first()?.span)
    }

    /// Whether the request breaks off, and another one begins inside it.
    pub fn is_torn(&self) -> bool {
        self.is_torn
    }

    /// The mistake if it is sure, or else the place of the fault.
    pub fn first(&self) -> &Mistake {
        self.sure_repair().and_then(|repair| repair.mistakes.first()).unwrap_or(&self.symptom)
    }

    /// The offset from which the values of a malformed message can't be trusted, if the mistake has shifted any.
    pub fn unreadable_from(&self) -> Option<u32> {
        if self.verdict.is_malformed() { self.misread_from } else { None }
    }

    /// Drops the repairs that other messages contradict, by their positions. That doesn't make the rest any surer.
    pub fn reject_repairs(&mut self, is_contradicted: impl Fn(usize) -> bool) {
        for (position, repair) in std::mem::take(&mut self.repairs).into_iter().enumerate() {
            if !is_contradicted(position) {
                self.repairs.push(repair);
            } else if position == 0
                && matches!(self.reception, Some(Reception::Different(_) | Reception::Undecided { .. }))
            {
                // The comparison was with this repair.
                self.reception = Some(Reception::UNEXPLAINED);
            }
        }
    }

    /// Whether no repair was tried, because the run has had too many such messages.
    pub fn is_over_budget(&self) -> bool {
        self.is_over_budget
    }

    /// Whether the search has found no repair that is worth showing.
    pub fn is_unexplained(&self) -> bool {
        self.is_searched && self.repairs.is_empty()
    }

    fn repairs_checksums(&self) -> bool {
        self.repairs.iter().flat_map(|repair| &repair.mistakes).any(|mistake| mistake.kind == Kind::Checksum)
    }

    /// A clause that says what is wrong.
    pub fn text(&self) -> String {
        if let Some(repair) = self.sure_repair() {
            return repair.text();
        }
        if self.repairs.is_empty() {
            return self.symptom.text.clone();
        }
        let texts: Vec<String> = self.repairs.iter().map(Repair::text).collect();
        let more = if self.more == 0 { String::new() } else { format!(", or {} more", self.more) };
        format!("{}; possibly {}{more}", self.symptom.text, texts.join(", or "))
    }

    /// Like [`Diagnosis::text`], followed by what the wrong bytes should be, or how to see them.
    pub fn text_with_correction(&self) -> String {
        const MAX_BYTES: usize = 8;
        let text = self.text();
        if self.has_withheld && !text.contains("--show-secrets") {
            return format!("{text}; ** marks bytes that may contain a secret, and --show-secrets shows them");
        }
        let Mistake { span, expected, .. } = self.first();
        match expected {
            _ if self.repairs_checksums() => text,
            Some(expected) if span.buffer == 0 && span.len > 0 && (1..=MAX_BYTES).contains(&expected.len()) => {
                format!("{text}; expected {} at 0x{:04x}", spaced_hex(expected), span.start)
            }
            _ => text,
        }
    }

    /// The bytes around each mistake of a repair, or around the fault, and what was expected there. Unless
    /// `shows_records` is set, nothing is shown that may be a part of a record.
    pub fn excerpt(
        &self,
        repair: Option<&Repair>,
        (frame, has_records): (&[u8], bool),
        shows_records: bool,
    ) -> Vec<String> {
        let mistakes = repair.map_or(std::slice::from_ref(&self.symptom), |repair| &repair.mistakes);
        let mut records = if shows_records { Vec::new() } else { self.records.clone() };
        if has_records && !shows_records {
            // Without a repair, the decoder may have lost its way long before.
            if repair.is_none() {
                return Vec::new();
            }
            let Mistake { kind, span, .. } = *mistakes.first().unwrap_or(&self.symptom);
            let start = if kind == Kind::SurplusField { span.start } else { span.end() };
            records.push(start..u32::MAX);
        }
        let mistakes = mistakes.iter().filter(|mistake| mistake.span.buffer == 0);
        mistakes.flat_map(|it| excerpt::lines(frame, it.span, &it.label, &[&self.withheld, &records])).collect()
    }

    /// Lines for below a tree. Empty if the tree has all there is to say.
    pub fn lines(&self, frame: &[u8]) -> Vec<String> {
        let mut lines = Vec::new();
        let mut add = |heading: &str, text: &str, repair: Option<&Repair>| {
            lines.push(format!("{heading}: {text}"));
            lines.extend(self.excerpt(repair, (frame, false), true).iter().map(|line| format!("  {line}")));
        };
        if let Some(repair) = self.sure_repair() {
            add("mistake", &repair.text(), Some(repair));
        } else if self.is_torn {
            add("mistake", &self.symptom.text, None);
        } else if self.is_searched || !self.repairs.is_empty() {
            // Its repair has the same bytes.
            if !self.repairs_checksums() {
                add("fault", &self.symptom.text, None);
            }
            for repair in &self.repairs {
                add("possible mistake", &repair.text(), Some(repair));
            }
        } else if self.fault.as_ref().is_some_and(Fault::is_sealed) {
            lines.push(format!("mistake: {}", self.symptom.text));
        }
        lines.extend(self.conclusion());
        lines.extend(self.reception.as_ref().map(|reception| reception.text() + "."));
        lines
    }

    /// A sentence about what the search has shown.
    pub fn conclusion(&self) -> Option<String> {
        let what = if self.region == Region::Message { "the message" } else { "that part" };
        if self.sure_repair().is_some() {
            return Some(format!("With that corrected, {what} fits exactly."));
        }
        if self.is_torn {
            return Some("A client that gives up on a write must close the connection.".to_owned());
        }
        if self.repairs_checksums() {
            return Some("Either the checksum is wrong, or the batch was changed after it was computed.".to_owned());
        }
        if self.is_over_budget {
            let text = "There are too many such messages, so this one wasn't searched for a repair; use show -m.";
            return Some(text.to_owned());
        }
        let was_searched = self.is_searched || !self.repairs.is_empty();
        was_searched.then(|| "No repair is sure. The mistake is at the fault or before it.".to_owned())
    }

    /// The repairs as a JSON array. Each is an array of its mistakes.
    pub fn json(&self) -> Value {
        let mistake = |it: &Mistake| {
            let expected = it.expected.as_deref().map(base16ct::lower::encode_string);
            let (kind, Span { start, len, .. }) = (it.kind.name(), it.span);
            // In JSON, the fields of a header are spelled like their keys.
            let text = it.text.replace(path_in_text(&it.path), &it.path);
            let mut json = json!({
                "kind": kind, "path": it.path, "offset": start, "length": len, "expected": expected, "text": text
            });
            if let Some(keys) = json.as_object_mut()
                && !self.is_sure
            {
                keys.insert("guessed".to_owned(), true.into());
            }
            json
        };
        self.repairs.iter().map(|repair| repair.mistakes.iter().map(mistake).collect::<Value>()).collect()
    }

    /// The layout and the bytes of the message up to where the decoder would misread it, as if the rest weren't captured.
    pub fn trusted<'b, 'p>(
        &self,
        layout: &MessageLayout<'p>,
        frame: &'b [u8],
    ) -> Option<(MessageLayout<'p>, &'b [u8])> {
        let (trusted, rest) = frame.split_at_checked(self.misread_from? as usize)?;
        let truncated = layout.truncated + rest.len() as u32;
        Some((MessageLayout { truncated, ..self.withholding(layout) }, trusted))
    }

    /// The layout for a part or a repaired copy of the message, in which as much is withheld as in the message itself.
    pub fn withholding<'p>(&self, layout: &MessageLayout<'p>) -> MessageLayout<'p> {
        MessageLayout { marks: layout.marks.with(Marks::OUT_OF_STEP, self.has_withheld), ..*layout }
    }
}
