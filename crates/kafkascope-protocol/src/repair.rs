//! Names the mistake in a message that doesn't fit its layout, by the smallest repair after which it fits exactly.
//!
//! `slip` lists what encoders get wrong. `search` tries each slip at each place, and each other version. For each, `walk`
//! reads the message as such an encoder would have written it, and adds up the `cost` of the values that it finds.
//! `naming` and `wording` describe the cheapest. Batches have checks of their own.

mod cost;
mod excerpt;
mod framing;
mod inspection;
mod naming;
mod search;
mod slip;
#[cfg(test)]
mod tests;
mod walk;
mod wording;

use std::ops::Range;
use std::ptr;

use arrayvec::ArrayVec;
use foldhash::HashMap;
use kafkascope_base::text::escaped;
use kafkascope_base::units::{byte_count, counted};
use kafkascope_base::work;
use serde_json::{Value, json};

use self::framing::{missing_size, size, wrong_size};
use self::inspection::{Inspection, Payload, Problem};
use self::naming::Naming;
use self::search::{Attempt, search};
use self::slip::{Content, Habit};
use self::walk::{Target, walk, write_length};
use crate::dissect::{
    DecodeOptions, Fault, FaultKind, MessageLayout, Node, NodeKind, NullVisitor, Part, Span, Tree, Visitor, dissect,
    dissect_payload,
};
use crate::protocol::{ApiKey, Catalog, Plan, Prefix, SchemaKind, Side};
use crate::wire::WireErrorKind;

/// Further repairs that fit are only counted.
const MAX_REPAIRS: usize = 3;
/// The steps, each of which reads one value, that a search may take: at the start of a capture, and for one message.
const FIRST_STEPS: u64 = 1 << 27;
const MESSAGE_STEPS: u64 = 1 << 22;
/// What each malformed message adds to both, besides the steps for each of its bytes.
const STEPS_PER_MESSAGE: u64 = 256;
const STEPS_PER_BYTE: u64 = 8;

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

/// Diagnoses the messages of a capture, with work that is proportional to their size.
#[derive(Debug)]
pub struct Repairer {
    steps: u64,
    /// By the address of a plan: what fitted last. That is still tried when the steps don't last for a search.
    habits: HashMap<usize, ArrayVec<Habit, 2>>,
}

impl Default for Repairer {
    fn default() -> Self {
        Self { steps: FIRST_STEPS, habits: HashMap::default() }
    }
}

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
        // The body of a request with a secret and a wrong API key is withheld as a whole.
        let is_sealed = |body: &Plan| kind == Some(FaultKind::Wire(WireErrorKind::Other)) && !body.has_secrets();
        let body = layout.body.filter(|body| body.kind != SchemaKind::Token && !is_sealed(body));
        let is_complete = layout.truncated == 0 && (!layout.has_size || size(frame) == Some(frame.len() as i64 - 4));
        let is_misfit = body.is_some() && !fits(layout, frame);
        let found = match (body, problem.payload.as_ref().filter(|_| !is_misfit && !problem.in_records)) {
            (Some(_), _) if is_misfit && !is_complete => {
                Some(Vec::from_iter(wrong_size(layout, frame).or_else(|| missing_size(layout, frame))))
            }
            (Some(body), payload) if is_misfit || payload.is_some() => {
                let (start, is_request) = (if layout.has_size { 4 } else { 0 }, layout.side == Side::Request);
                let target = Target { bytes: frame, start, header: layout.header, body, is_request };
                let naming = Naming { target, steps: &[], path: "", withheld: &withheld, reason: "" };
                self.within_limits(frame.len(), |repairer, fuel| match payload {
                    Some(payload) => repairer.in_payload(options.catalog, payload, naming, fuel),
                    None => repairer.in_message(options.catalog, layout, naming, fuel),
                })
            }
            _ => Some(Vec::new()),
        };
        let misread_from = found
            .as_ref()
            .map_or(Some(body_start), |repairs| repairs.iter().filter_map(|repair| repair.misread_from(frame)).min());
        let is_searched = is_misfit && is_complete && found.is_some();
        let mut repairs = found.unwrap_or_default();
        let more = repairs.len().saturating_sub(MAX_REPAIRS);
        repairs.truncate(MAX_REPAIRS);
        let region = match &problem.payload {
            _ if is_misfit && is_complete => Region::Message,
            _ if problem.in_records => Region::Records,
            Some(payload) if payload.plan.kind == SchemaKind::Data => Region::MemberData,
            _ => Region::Message,
        };
        let body_size = (frame.len() as u32).checked_sub(body_start).filter(|_| is_complete && body_start > 0);
        (!matches!(kind, Some(FaultKind::Truncated { .. })) || !repairs.is_empty()).then(|| Diagnosis {
            symptom: symptom(&problem, body_size.zip(body)),
            fault: problem.fault,
            repairs,
            more,
            misread_from: misread_from.filter(|_| is_misfit),
            region,
            has_withheld: !withheld.is_empty(),
            is_searched,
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

    /// Runs a search in a message of this size.
    fn within_limits<T>(&mut self, size: usize, search: impl FnOnce(&mut Self, &mut u64) -> T) -> T {
        let earned = STEPS_PER_MESSAGE + STEPS_PER_BYTE * size as u64;
        let allowed = self.steps.min(MESSAGE_STEPS) + earned;
        let mut fuel = allowed;
        let found = search(self, &mut fuel);
        self.steps = (self.steps + earned).saturating_sub(allowed - fuel);
        work::add((allowed - fuel) as usize);
        found
    }

    fn in_message<'p>(
        &mut self,
        catalog: &'p Catalog,
        layout: &MessageLayout<'p>,
        naming: Naming<'_, '_, 'p>,
        fuel: &mut u64,
    ) -> Option<Vec<Repair>> {
        let (target, frame) = (naming.target, naming.target.bytes);
        let others = other_versions(catalog, target.body).flat_map(|body| {
            let own = catalog.header_for(body, layout.side).filter(|_| target.header.is_some());
            let differs = own.map(|header| header.version) != target.header.map(|header| header.version);
            [Some(Target { header: own, body, ..target }), differs.then_some(Target { body, ..target })]
        });
        let is_refusal = !target.is_request
            && target.body.api_key == Some(ApiKey::API_VERSIONS.0)
            && frame.get(target.start + 4..).is_some_and(|body| body.starts_with(&[0, 35]));
        let reason = if is_refusal { ", but UNSUPPORTED_VERSION must always be sent as v0" } else { "" };
        let mut repairs = self.repairs(Naming { reason, ..naming }, &others.flatten().collect::<Vec<_>>(), fuel)?;
        repairs.retain(|repair| repair.apply(catalog, layout, frame).is_some_and(|(it, frame)| fits(&it, &frame)));
        Some(repairs)
    }

    fn in_payload<'p>(
        &mut self,
        catalog: &'p Catalog,
        payload: &Payload<'p>,
        naming: Naming<'_, '_, 'p>,
        fuel: &mut u64,
    ) -> Option<Vec<Repair>> {
        let Payload { plan, prefix, length, is_compact, .. } = *payload;
        let (start, end) = (prefix.end() as usize, (prefix.end() + length) as usize);
        let has_version = matches!(plan.prefix(), Prefix::Int16(_));
        if plan.kind != SchemaKind::Data || prefix.len == 0 || has_version && length < 2 {
            return Some(Vec::new());
        }
        let (bytes, first) = (naming.target.bytes.get(..end)?, if has_version { start + 2 } else { start });
        let target = Target { bytes, start: first, header: None, body: plan, is_request: true };
        let others = other_versions(catalog, plan).filter(|_| has_version).map(|body| Target { body, ..target });
        let mut repairs =
            self.repairs(Naming { target, path: &payload.path, ..naming }, &others.collect::<Vec<_>>(), fuel)?;
        repairs.retain_mut(|repair| {
            let version = repair.versions.take().map(|(_, version)| version);
            repair.edits.splice(..0, version.map(|version| (start..first, version.to_be_bytes().to_vec())));
            let repaired = repair.edited(bytes).split_off(start);
            let mut own = Vec::new();
            write_length(&mut own, Content::Bytes.form(is_compact), Some(repaired.len()));
            repair.edits.insert(0, (prefix.start as usize..start, own));
            let plan = version.map_or(Some(plan), |version| catalog.plan(&plan.name, version));
            plan.is_some_and(|plan| dissect_payload::<dyn Visitor>(plan, &repaired, &mut NullVisitor).is_exact())
        });
        Some(repairs)
    }

    /// `None` if the search couldn't be made.
    fn repairs<'b, 'p>(
        &mut self,
        naming: Naming<'_, 'b, 'p>,
        others: &[Target<'b, 'p>],
        fuel: &mut u64,
    ) -> Option<Vec<Repair>> {
        let (target, plan) = (naming.target, ptr::from_ref(naming.target.body).addr());
        // Naming what was found mustn't fail for lack of steps.
        let reserve = *fuel / 2;
        *fuel -= reserve;
        let found = if self.steps >= MESSAGE_STEPS { search(target, others, fuel) } else { None };
        *fuel += reserve;
        let fits = found.or_else(|| {
            let habits = self.habits.get(&plan).filter(|it| walk(&target, it, (u32::MAX, fuel), None).fits)?;
            Some(vec![Attempt::new(target, habits.clone(), 0)])
        })?;
        if let Some(best) = fits.first().filter(|best| ptr::eq(best.target.body, target.body)) {
            self.habits.insert(plan, best.habits.clone());
        }
        let steps = Attempt::new(target, ArrayVec::new(), 0).trace(fuel).steps;
        Some(Naming { steps: &steps, ..naming }.repairs(&fits, fuel))
    }
}

/// The other versions of a schema, the nearest first.
fn other_versions<'p>(catalog: &'p Catalog, plan: &'p Plan) -> impl Iterator<Item = &'p Plan> {
    let known = catalog.versions(&plan.name);
    let mut versions: Vec<i16> = (known.first..=known.last).filter(|version| *version != plan.version).collect();
    versions.sort_by_key(|version| version.abs_diff(plan.version));
    versions.into_iter().filter_map(|version| catalog.plan(&plan.name, version))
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
            records.push(repair.map_or(0, |_| self.first().span.end())..u32::MAX);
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
        if self.is_unexplained() {
            lines.push(format!("mistake: {}", self.symptom.text));
        }
        lines.extend(self.conclusion());
        lines
    }

    /// A sentence about what the search has shown.
    pub fn conclusion(&self) -> Option<String> {
        let what = if self.region == Region::Message { "the message" } else { "that part" };
        match self.repairs.len() {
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
