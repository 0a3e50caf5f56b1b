//! Names the mistake in a message that doesn't fit its layout, by the smallest repair after which it fits exactly.
//!
//! `slip` lists what encoders get wrong. `search` tries each slip at each place, and each other version. For each, `walk`
//! reads the message as such an encoder would have written it, and adds up the `cost` of the values that it finds.
//! `naming` and `wording` describe the cheapest. Batches have checks of their own. `budget` limits the searches of a run,
//! and `sealed` keeps secrets out of them.

mod budget;
mod cost;
mod excerpt;
mod framing;
mod inspection;
mod naming;
mod sealed;
mod search;
mod slip;
mod targets;
#[cfg(test)]
mod tests;
mod walk;
mod wording;

use std::ops::Range;
use std::ptr;

use foldhash::HashMap;
use kafkascope_base::text::escaped;
use kafkascope_base::units::{byte_count, counted};
use kafkascope_base::work;
use serde_json::{Value, json};

pub use self::budget::RepairBudget;
use self::framing::{missing_size, size, wrong_size};
use self::inspection::{Inspection, Payload, Problem};
use self::naming::Naming;
use self::targets::{in_message, in_payload};
use self::walk::Target;
use crate::dissect::{
    DecodeOptions, Fault, FaultKind, Marks, MessageLayout, Node, NodeKind, NullVisitor, Part, Span, Tree, Visitor,
    dissect,
};
use crate::protocol::{Catalog, Plan, SchemaKind, Side};

/// Further repairs that fit are only counted.
const MAX_REPAIRS: usize = 3;
/// The steps, each of which reads one value, that the search in a message may take: a fixed number and more for each byte.
/// They depend on nothing else, so that a message has the same diagnosis in each command and on each thread.
const FIRST_STEPS: u64 = 1 << 16;
const STEPS_PER_BYTE: u64 = 512;
const MAX_STEPS: u64 = 1 << 22;
/// A sender mostly repeats its mistake in equal messages. This many are remembered, up to this size.
const MAX_KNOWN: usize = 256;
const MAX_KNOWN_SIZE: usize = 4096;

/// What is wrong with the bytes of a message.
#[derive(Debug, Clone)]
pub struct Diagnosis {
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
    /// All small changes to the message were tried.
    is_searched: bool,
    /// None were tried, because the run has had too many such messages.
    is_over_budget: bool,
    /// What is known without a repair.
    symptom: Mistake,
    withheld: Vec<Range<u32>>,
    records: Vec<Range<u32>>,
}

/// A part of a message that has its own author.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Region {
    /// The message itself.
    Message,
    /// What members of a group tell each other. Brokers pass it on without reading it.
    MemberData,
    /// Batches.
    Records,
}

/// One or two changes after which a message fits exactly.
#[derive(Debug, Clone)]
pub struct Repair {
    /// What they correct. Never empty.
    pub mistakes: Vec<Mistake>,
    /// In the order of their bytes.
    edits: Vec<(Range<usize>, Vec<u8>)>,
    /// Of the header and the body, if these are others than the message's.
    versions: Option<(Option<i16>, i16)>,
}

/// A mistake, at the first place where it was made.
#[derive(Debug, Clone)]
pub struct Mistake {
    /// What went wrong.
    pub kind: Kind,
    /// JSON path of the field. Empty for the header, the body or the size.
    pub path: String,
    /// The bytes that were found. Empty if some are missing there.
    pub span: Span,
    /// What they should be. `None` if that is unknown or withheld.
    pub expected: Option<Vec<u8>>,
    /// A clause about it. Safe to print.
    pub text: String,
    label: String,
}

/// Kinds of mistakes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[allow(missing_docs, reason = "see `name`")]
pub enum Kind {
    Version,
    Header,
    Size,
    OffByOne,
    Length,
    Notation,
    Null,
    MissingTags,
    SurplusTags,
    MissingField,
    SurplusField,
    Width,
    Varint,
    Unexplained,
}

impl Kind {
    /// Its name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Self::Version => "other-version",
            Self::Header => "other-header",
            Self::Size => "wrong-size",
            Self::OffByOne => "off-by-one",
            Self::Length => "wrong-length",
            Self::Notation => "compact-or-fixed",
            Self::Null => "not-nullable",
            Self::MissingTags => "missing-tags",
            Self::SurplusTags => "surplus-tags",
            Self::MissingField => "missing-field",
            Self::SurplusField => "surplus-field",
            Self::Width => "wrong-width",
            Self::Varint => "wrong-varint",
            Self::Unexplained => "unexplained",
        }
    }
}

/// Whether a fault is a reason to call [`Repairer::diagnose`]. Surplus bytes are one too.
pub fn is_suspect(fault: &Fault) -> bool {
    match fault.kind {
        // All fields are there, although bytes are missing.
        FaultKind::Truncated { .. } => fault.path.is_empty() && fault.name == "message",
        kind => !kind.is_limit(),
    }
}

/// Diagnoses messages, with work that is proportional to their size.
#[derive(Debug, Default)]
pub struct Repairer {
    /// Results of searches, by the address of the body's plan, the bytes without the correlation id, and those withheld.
    known: HashMap<Key, Option<Vec<Repair>>>,
}

type Key = (usize, Vec<u8>, Vec<Range<u32>>);

impl Repairer {
    /// `None` if the message fits, as far as it was captured.
    #[cold]
    pub fn diagnose<'p>(
        &mut self,
        options: DecodeOptions<'p>,
        layout: &MessageLayout<'p>,
        frame: &[u8],
    ) -> Option<Diagnosis> {
        let Inspection { problem, withheld, records, body_start, .. } = Inspection::new(options, layout, frame);
        let problem = problem?;
        let kind = problem.fault.as_ref().map(|fault| fault.kind);
        let has_sealed_fault = problem.fault.as_ref().is_some_and(Fault::is_sealed);
        let is_sealed = has_sealed_fault || layout.marks.has(Marks::SEALED) && !options.show_secrets;
        let layout = &sealed::unsealed(layout);
        let body = layout.body.filter(|body| body.kind != SchemaKind::Token);
        let is_complete = layout.truncated == 0
            && (!layout.has_size || size(frame).is_some_and(|size| i64::try_from(frame.len()) == Ok(size + 4)));
        let is_misfit = body.is_some() && (is_sealed || !fits(layout, frame));
        let is_over_budget = layout.marks.has(Marks::UNSEARCHED);
        let found = match (body, problem.payload.as_ref().filter(|_| !is_misfit && !problem.in_records)) {
            (Some(_), _) if is_misfit && !is_complete => {
                Some(Vec::from_iter(wrong_size(layout, frame).or_else(|| missing_size(layout, frame))))
            }
            _ if is_over_budget => layout.marks.has(Marks::READABLE).then(Vec::new),
            (Some(_), _) if is_sealed => Some(self.search_sealed(options.catalog, layout, frame, &withheld)),
            (Some(_), payload) if is_misfit || payload.is_some() => {
                self.search(options.catalog, layout, frame, payload, &withheld)
            }
            _ => Some(Vec::new()),
        };
        let misread_from = found
            .as_ref()
            .map_or(Some(body_start), |repairs| repairs.iter().filter_map(|repair| repair.misread_from(frame)).min());
        let is_searched = is_misfit && is_complete && found.is_some() && !is_sealed && !is_over_budget;
        let mut repairs = found.unwrap_or_default();
        if problem.fault.is_none() {
            prefer_as_read(&mut repairs, frame);
        }
        let more = repairs.len().saturating_sub(MAX_REPAIRS);
        repairs.truncate(MAX_REPAIRS);
        let region = match &problem.payload {
            _ if is_misfit && is_complete => Region::Message,
            _ if problem.in_records => Region::Records,
            Some(payload) if payload.plan.kind == SchemaKind::Data => Region::MemberData,
            _ => Region::Message,
        };
        let body_size = (frame.len() as u32).checked_sub(body_start).filter(|_| is_complete && body_start > 0);
        let mut symptom = symptom(&problem, body_size.zip(body));
        if has_sealed_fault {
            sealed::symptom(layout, frame).clone_into(&mut symptom.text);
        }
        (!matches!(kind, Some(FaultKind::Truncated { .. })) || !repairs.is_empty()).then(|| Diagnosis {
            symptom,
            fault: problem.fault,
            repairs,
            more,
            // Nothing is read from a sealed body.
            misread_from: misread_from.filter(|_| is_misfit && !is_sealed),
            region,
            has_withheld: !withheld.is_empty(),
            is_searched,
            is_over_budget,
            withheld,
            records,
        })
    }

    /// Like [`Repairer::diagnose`], at no cost for a message whose tree shows that it fits.
    pub fn diagnose_tree<'p>(
        &mut self,
        tree: &Tree<'p>,
        layout: &MessageLayout<'p>,
        frame: &[u8],
    ) -> Option<Diagnosis> {
        let is_surplus = |node: &Node<'_>| matches!(node.kind, NodeKind::Part(Part::Trailing(_)));
        let is_suspect = tree.faults().iter().any(is_suspect) || tree.nodes().iter().any(is_surplus);
        self.diagnose(tree.decode_options().filter(|_| is_suspect)?, layout, frame)
    }

    /// Searches a message, or a payload in it. `None` if that takes too many steps.
    fn search<'p>(
        &mut self,
        catalog: &'p Catalog,
        layout: &MessageLayout<'p>,
        frame: &[u8],
        payload: Option<&Payload<'p>>,
        withheld: &[Range<u32>],
    ) -> Option<Vec<Repair>> {
        let (start, is_request) = (if layout.has_size { 4 } else { 0 }, layout.side == Side::Request);
        let target = Target { bytes: frame, start, header: layout.header, body: layout.body?, is_request };
        let naming = Naming { target, steps: &[], path: "", withheld, reason: "" };
        self.remembered(naming, |fuel| match payload {
            Some(payload) => in_payload(catalog, payload, naming, fuel),
            None => in_message(catalog, layout, naming, fuel),
        })
    }

    /// Searches a sealed request, if its secret can be left out of that.
    fn search_sealed<'p>(
        &mut self,
        catalog: &'p Catalog,
        layout: &MessageLayout<'p>,
        frame: &[u8],
        withheld: &[Range<u32>],
    ) -> Vec<Repair> {
        let Some(blank) = sealed::with_blank_token(layout, frame) else { return Vec::new() };
        let mut repairs = self.search(catalog, layout, &blank, None, withheld).unwrap_or_default();
        // A repair may have read the asterisks as a length.
        repairs
            .retain(|repair| repair.apply(catalog, layout, frame).is_some_and(|(layout, frame)| fits(&layout, &frame)));
        repairs
    }

    /// Runs a search, unless its result is known.
    fn remembered(
        &mut self,
        Naming { target, withheld, .. }: Naming<'_, '_, '_>,
        search: impl FnOnce(&mut u64) -> Option<Vec<Repair>>,
    ) -> Option<Vec<Repair>> {
        let key = (target.bytes.len() <= MAX_KNOWN_SIZE && target.header.is_some()).then(|| {
            let bytes = without_correlation_id(target.bytes, target.start, target.is_request);
            (ptr::from_ref(target.body).addr(), bytes, withheld.to_vec())
        });
        if let Some(known) = key.as_ref().and_then(|key| self.known.get(key)) {
            return known.clone();
        }
        let allowed = allowed_steps(target.bytes.len());
        let mut fuel = allowed;
        let found = search(&mut fuel);
        work::add((allowed - fuel) as usize);
        if self.known.len() == MAX_KNOWN {
            self.known.clear();
        }
        self.known.extend(key.map(|key| (key, found.clone())));
        found
    }
}

/// A message that only has surplus bytes is accepted with the values that the receiver reads, and its sender was tested
/// against that. So of the repairs for the same bytes, the one that keeps the value there is the likeliest.
fn prefer_as_read(repairs: &mut [Repair], frame: &[u8]) {
    let Some((place, _)) = repairs.first().and_then(|repair| repair.edits.first()) else { return };
    let as_read = frame.get(place.start..).unwrap_or_default();
    let keeps_value = |(range, expected): &(Range<usize>, Vec<u8>)| {
        range == place && !expected.is_empty() && as_read.starts_with(expected)
    };
    let position = repairs.iter().position(|repair| repair.edits.first().is_some_and(keeps_value));
    if let Some(leading) = position.and_then(|position| repairs.get_mut(..=position)) {
        leading.rotate_right(1);
    }
}

/// The steps that the search in a message of this size may take.
fn allowed_steps(size: usize) -> u64 {
    (FIRST_STEPS + STEPS_PER_BYTE * size as u64).min(MAX_STEPS)
}

/// A copy of a frame whose header is at `start`, with 0 as its correlation id.
fn without_correlation_id(frame: &[u8], start: usize, is_request: bool) -> Vec<u8> {
    let mut bytes = frame.to_vec();
    bytes.iter_mut().skip(start + if is_request { 4 } else { 0 }).take(4).for_each(|byte| *byte = 0);
    bytes
}

/// Whether a frame fits, apart from the contents of its batches and payloads.
fn fits(layout: &MessageLayout<'_>, frame: &[u8]) -> bool {
    dissect::<dyn Visitor>(layout, frame, &mut NullVisitor).is_exact()
}

/// Describes a problem as the decoder sees it. `body` has the size of a complete body, and its layout.
fn symptom(problem: &Problem<'_>, body: Option<(u32, &Plan)>) -> Mistake {
    let payload = problem.payload.as_ref().map(|payload| payload.path.clone());
    let (path, mut text) = if let Some(fault) = &problem.fault {
        let field = escaped(if fault.path.is_empty() { &fault.name } else { &fault.path });
        (fault.path.clone(), format!("expected {} at {field}, found {}", fault.expected(), fault.found()))
    } else {
        let left = counted(problem.span.len.into(), "byte is", "bytes are");
        let text = format!("{left} left after the last field of {}", payload.as_deref().unwrap_or("the body"));
        (payload.unwrap_or_default(), text)
    };
    if let Some((size, shortest)) = body.map(|(size, plan)| (size, plan.top().min_size)).filter(|it| it.0 < it.1) {
        text = format!("the body has only {}, but the shortest one has {shortest}; {text}", byte_count(size));
    }
    Mistake { kind: Kind::Unexplained, path, span: problem.span, expected: None, text, label: String::new() }
}

impl Repair {
    /// The layout and the bytes of the repaired message. Values that were missing are 0, null or empty.
    pub fn apply<'p>(
        &self,
        catalog: &'p Catalog,
        layout: &MessageLayout<'p>,
        frame: &[u8],
    ) -> Option<(MessageLayout<'p>, Vec<u8>)> {
        let (mut layout, mut frame) = (MessageLayout { truncated: 0, ..*layout }, self.edited(frame));
        if let Some((header, body)) = self.versions {
            layout.header = header.and_then(|version| catalog.header(layout.side, version));
            layout.body = catalog.plan(&layout.body?.name, body);
        }
        if layout.has_size {
            let size = u32::try_from(frame.len().checked_sub(4)?).ok()?;
            *frame.first_chunk_mut()? = size.to_be_bytes();
        }
        Some((layout, frame))
    }

    /// Clauses about its mistakes.
    pub fn text(&self) -> String {
        self.mistakes.iter().map(|mistake| &*mistake.text).collect::<Vec<_>>().join(", and ")
    }

    fn edited(&self, frame: &[u8]) -> Vec<u8> {
        let (mut edited, mut at) = (Vec::with_capacity(frame.len()), 0);
        for (range, expected) in &self.edits {
            edited.extend(frame.get(at..range.start).unwrap_or_default().iter().chain(expected));
            at = range.end;
        }
        edited.extend(frame.get(at..).unwrap_or_default());
        edited
    }

    /// `None` if the decoder reads the same values from both frames, as far as it gets.
    fn misread_from(&self, frame: &[u8]) -> Option<u32> {
        let is_shifted = |mistake: &&Mistake| mistake.kind != Kind::Null;
        let first = self.mistakes.iter().filter(is_shifted).map(|mistake| mistake.span.start).min()?;
        let edited = self.edited(frame);
        let differs = self.versions.is_some() || edited.iter().zip(frame).any(|(one, other)| one != other);
        (differs && (first as usize) < frame.len()).then_some(first)
    }
}

impl Diagnosis {
    /// The likeliest mistake, or else the place of the fault.
    pub fn first(&self) -> &Mistake {
        self.repairs.first().and_then(|repair| repair.mistakes.first()).unwrap_or(&self.symptom)
    }

    /// Whether no small change makes the message fit.
    pub fn is_unexplained(&self) -> bool {
        self.is_searched && self.repairs.is_empty()
    }

    /// A clause that says what is wrong.
    pub fn text(&self) -> String {
        let texts: Vec<String> = self.repairs.iter().map(Repair::text).collect();
        match (texts.as_slice(), self.more) {
            ([], _) => self.symptom.text.clone(),
            ([only], 0) => only.clone(),
            (_, 0) => format!("several repairs fit: {}", texts.join("; or ")),
            (_, more) => format!("several repairs fit: {}; or {more} more", texts.join("; or ")),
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
            let Mistake { kind, span, .. } = *self.first();
            let start = if kind == Kind::SurplusField { span.start } else { span.end() };
            records.push(repair.map_or(0, |_| start)..u32::MAX);
        }
        let mistakes = mistakes.iter().filter(|mistake| mistake.span.buffer == 0);
        mistakes.flat_map(|it| excerpt::lines(frame, it.span, &it.label, &[&self.withheld, &records])).collect()
    }

    /// Lines about all repairs, for below a tree. Empty if the tree has all there is to say.
    pub fn lines(&self, frame: &[u8]) -> Vec<String> {
        let is_single = self.repairs.len() == 1;
        let mut lines = Vec::new();
        if !is_single && !self.repairs.is_empty() {
            lines.push(format!("{} repairs fit:", self.repairs.len() + self.more));
        }
        for (number, repair) in (1..).zip(&self.repairs) {
            let heading = if is_single { "mistake:".to_owned() } else { format!("{number}.") };
            lines.push(format!("{heading} {}", repair.text()));
            lines.extend(self.excerpt(Some(repair), (frame, false), true).iter().map(|line| format!("  {line}")));
        }
        let is_sealed = self.repairs.is_empty() && self.fault.as_ref().is_some_and(Fault::is_sealed);
        if self.is_unexplained() || is_sealed {
            lines.push(format!("mistake: {}", self.symptom.text));
        }
        lines.extend(self.conclusion());
        lines
    }

    /// A sentence about what the search has shown.
    pub fn conclusion(&self) -> Option<String> {
        let what = if self.region == Region::Message { "the message" } else { "that part" };
        match self.repairs.len() {
            0 if self.is_over_budget => Some(
                "There are too many malformed messages, so this one wasn't searched for a repair; use show -m."
                    .to_owned(),
            ),
            0 => self.is_searched.then(|| "No small repair was found that makes the message fit.".to_owned()),
            1 => Some(format!("With that corrected, {what} fits exactly.")),
            _ => Some(format!("With any of these repairs, {what} fits exactly.")),
        }
    }

    /// The repairs as a JSON array. Each is an array of its mistakes.
    pub fn json(&self) -> Value {
        let mistake = |it: &Mistake| {
            let expected = it.expected.as_deref().map(|bytes| excerpt::hex(bytes).replace(' ', ""));
            let (kind, Span { start, len, .. }) = (it.kind.name(), it.span);
            json!({ "kind": kind, "path": it.path, "offset": start, "length": len, "expected": expected, "text": it.text })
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
        Some((MessageLayout { truncated: layout.truncated + rest.len() as u32, ..*layout }, trusted))
    }
}
