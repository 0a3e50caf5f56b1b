//! Says what is wrong with a message that doesn't fit its layout: the mistake if that is sure, and otherwise the fault.
//!
//! `deviation` lists what encoders get wrong. `search` tries each deviation at each place, and each other version. For each, `walk`
//! reads the message as such an encoder would have written it, and adds up the `cost` of the values that it finds.
//! `naming` and `wording` describe the cheapest, and `choice` decides which of them to believe. `reception` compares them
//! with what the parser of `kafka` reads. Of batches, only the `checksums` are repaired. `budget` limits the searches of a run, and
//! `sealed` keeps secrets out of them. `torn` comes first: it finds a request that begins inside the message.

mod budget;
mod checksums;
mod choice;
mod deviation;
mod diagnosis;
mod excerpt;
mod framing;
mod inspection;
mod kafka;
mod misread_ids;
mod naming;
mod reception;
mod sealed;
mod search;
mod targets;
#[cfg(test)]
mod tests;
mod torn;
mod walk;
mod wording;

use std::ops::Range;
use std::ptr;
use std::sync::Arc;

use foldhash::HashMap;
use kafkascope_base::units::{byte_count, counted};
use kafkascope_base::work;

pub use self::budget::RepairBudget;
use self::choice::{Candidates, Choice};
pub use self::diagnosis::Diagnosis;
use self::framing::{has_right_size, may_have_wrong_size, missing_size, wrong_size};
use self::inspection::{Inspection, Payload, Problem};
use self::naming::Naming;
use self::reception::Received;
pub use self::reception::Reception;
pub use self::sealed::misplaced_token;
use self::targets::{in_message, in_payload};
pub use self::torn::Tear;
use self::walk::Target;
use crate::dissect::{
    DecodeOptions, Fault, FaultKind, Marks, MessageLayout, NullVisitor, Span, Tree, Verdict, Visitor, dissect,
};
use crate::protocol::{Catalog, Field, Plan, SchemaKind, Side};
use crate::wire::frame::{API_AND_VERSION_LENGTH, CORRELATION_ID_LENGTH, SIZE_LENGTH, header_offset};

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

/// A change after which a message fits exactly.
#[derive(Debug, Clone)]
pub struct Repair {
    /// What it corrects. A repair of a [`Diagnosis`] has exactly one mistake.
    pub mistakes: Vec<Mistake>,
    /// In the order of their bytes.
    edits: Vec<(Range<usize>, Vec<u8>)>,
    /// Set if the repaired message has other versions.
    versions: Option<Versions>,
    /// How unlikely the repaired message is, and how much of that is due to the mistakes themselves, in bits.
    cost: u32,
    prior: u32,
}

/// The versions of a header and a body.
#[derive(Debug, Clone, Copy)]
struct Versions {
    /// Payloads have no header.
    header: Option<i16>,
    body: i16,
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
#[expect(missing_docs, reason = "see `name`")]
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
    Checksum,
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
            Self::Checksum => "wrong-checksum",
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
    known: HashMap<SearchKey, Option<Arc<Searched>>>,
}

/// All that the result of a search depends on.
#[derive(Debug, PartialEq, Eq, Hash)]
struct SearchKey {
    /// The address of the body's plan.
    plan: usize,
    /// The frame, without its correlation id.
    bytes: Vec<u8>,
    withheld: Vec<Range<u32>>,
}

impl SearchKey {
    /// `None` if the result isn't worth remembering.
    fn new(target: Target<'_, '_>, withheld: &[Range<u32>]) -> Option<Self> {
        if target.bytes.len() > MAX_KNOWN_SIZE || target.header.is_none() {
            return None;
        }
        let bytes = without_correlation_id(target.bytes, target.start, target.is_request);
        Some(Self { plan: ptr::from_ref(target.body).addr(), bytes, withheld: withheld.to_vec() })
    }
}

/// What a search has found out about a message.
#[derive(Debug, Default)]
struct Searched {
    candidates: Candidates,
    reception: Option<Reception>,
}

impl Searched {
    fn without_reception(candidates: Candidates) -> Arc<Self> {
        Arc::new(Self { candidates, reception: None })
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
        let diagnosis = self.find_mistake(options, layout, frame)?;
        if let Some(topics) = options.topics {
            diagnosis.note_misread_ids(topics, layout, frame);
        }
        Some(diagnosis)
    }

    fn find_mistake<'p>(
        &mut self,
        options: DecodeOptions<'p>,
        layout: &MessageLayout<'p>,
        frame: &[u8],
    ) -> Option<Diagnosis> {
        if let Some(diagnosis) = torn::diagnose(options, layout, frame) {
            return Some(diagnosis);
        }
        let Inspection { verdict, problem, withheld, records, body_start, .. } =
            Inspection::new(options, layout, frame);
        let problem = problem?;
        let kind = problem.fault.as_ref().map(|fault| fault.kind);
        let has_sealed_fault = problem.fault.as_ref().is_some_and(Fault::is_sealed);
        let is_sealed = has_sealed_fault || layout.marks.has(Marks::SEALED) && !options.show_secrets;
        let layout = &sealed::unsealed(layout);
        let body = layout.body.filter(|body| body.kind != SchemaKind::Token);
        let is_complete = layout.truncated == 0 && (!layout.has_size || has_right_size(frame));
        let is_misfit = body.is_some() && (is_sealed || !fits(layout, frame));
        let is_over_budget = layout.marks.has(Marks::UNSEARCHED);
        let faulty_payload = if is_misfit || problem.in_records { None } else { problem.payload.as_ref() };
        let found = match (body, faulty_payload) {
            (Some(_), _) if is_misfit && !is_complete && may_have_wrong_size(layout) => {
                let repair = wrong_size(layout, frame).or_else(|| missing_size(layout, frame));
                Some(Searched::without_reception(Candidates::certain(repair)))
            }
            (Some(_), _) if is_misfit && !is_complete => Some(Arc::default()),
            _ if is_over_budget => layout.marks.has(Marks::READABLE).then(Arc::default),
            (Some(_), _) if is_sealed => Some(self.search_sealed(options.catalog, layout, frame, &withheld)),
            // A repair within the frame wouldn't explain the bytes after it.
            _ if is_misfit && layout.marks.has(Marks::BEFORE_STRAY_BYTES) => None,
            (Some(_), payload) if is_misfit || payload.is_some() => {
                self.search(options.catalog, layout, frame, payload, &withheld)
            }
            _ => Some(Arc::default()),
        };
        let misread_from = match &found {
            // A tagged field has its size, so it shifts nothing.
            _ if matches!(kind, Some(FaultKind::TagVersion { .. })) && ends_in_step(layout, frame) => None,
            Some(found) => found.candidates.likeliest().filter_map(|repair| repair.misread_from(frame)).min(),
            None => Some(body_start),
        };
        let is_searched = is_misfit && is_complete && found.is_some() && !is_sealed && !is_over_budget;
        let found = found.unwrap_or_default();
        let region = match &problem.payload {
            _ if is_misfit && is_complete => Region::Message,
            _ if problem.in_records => Region::Records,
            Some(payload) if payload.plan.kind == SchemaKind::Data => Region::MemberData,
            _ => Region::Message,
        };
        let body_size = if is_complete && body_start > 0 { (frame.len() as u32).checked_sub(body_start) } else { None };
        let mut symptom = symptom(&problem, frame, body_size.zip(body));
        if has_sealed_fault {
            sealed::symptom(layout, frame).clone_into(&mut symptom.text);
        }
        let Choice { mut repairs, is_sure } = found.candidates.choose(&symptom, frame);
        let more = repairs.len().saturating_sub(MAX_REPAIRS);
        repairs.truncate(MAX_REPAIRS);
        // A body that ends before its declared size is wrong, whatever the rest would have been.
        let is_cut = matches!(kind, Some(FaultKind::Truncated { .. }));
        let has_last_field = match &problem.fault {
            Some(fault) => is_cut && is_suspect(fault),
            None => problem.payload.is_none() && !problem.in_records,
        };
        let ends_early = has_last_field && layout.truncated > 0 && may_have_wrong_size(layout);
        if repairs.is_empty() && ends_early {
            "the last field ends before the declared size".clone_into(&mut symptom.text);
        } else if repairs.is_empty() && is_cut {
            return None;
        }
        let mut fault = problem.fault.clone();
        if verdict.is_malformed()
            && !is_sealed
            && let Some(cause) = problem.cause_in_records(options, layout, frame)
        {
            symptom = self::symptom(&cause, frame, None);
            fault = cause.fault;
        }
        Some(Diagnosis {
            verdict,
            symptom,
            fault,
            repairs,
            more,
            // Nothing is read from a sealed body.
            misread_from: if is_misfit && !is_sealed { misread_from } else { None },
            region,
            has_withheld: !withheld.is_empty(),
            reception: found.reception.clone(),
            is_sure,
            is_torn: false,
            ends_early,
            is_searched,
            is_over_budget,
            withheld,
            records,
        })
    }

    /// Like [`Repairer::diagnose`], which passes over most batches, but also repairs their checksums.
    pub fn diagnose_with_batches<'p>(
        &mut self,
        options: DecodeOptions<'p>,
        layout: &MessageLayout<'p>,
        frame: &[u8],
    ) -> Option<Diagnosis> {
        match self.diagnose(options, layout, frame) {
            Some(diagnosis) if diagnosis.region != Region::Records || diagnosis.is_torn => Some(diagnosis),
            other => checksums::diagnose(options, layout, frame).or(other),
        }
    }

    /// Like [`Repairer::diagnose_with_batches`], at no cost for a message whose tree shows that it fits.
    pub fn diagnose_tree<'p>(
        &mut self,
        tree: &Tree<'p>,
        layout: &MessageLayout<'p>,
        frame: &[u8],
    ) -> Option<Diagnosis> {
        if tree.verdict() == Verdict::Sound {
            return None;
        }
        self.diagnose_with_batches(tree.decode_options()?, layout, frame)
    }

    /// Searches a message, or a payload in it. `None` if that takes too many steps.
    fn search<'p>(
        &mut self,
        catalog: &'p Catalog,
        layout: &MessageLayout<'p>,
        frame: &[u8],
        payload: Option<&Payload<'p>>,
        withheld: &[Range<u32>],
    ) -> Option<Arc<Searched>> {
        let start = header_offset(layout.has_size);
        let is_request = layout.side == Side::Request;
        let target = Target { bytes: frame, start, header: layout.header, body: layout.body?, is_request };
        let naming = Naming { target, steps: &[], path: "", withheld, reason: "" };
        self.remembered(naming, |fuel| {
            if let Some(payload) = payload {
                return in_payload(catalog, payload, naming, fuel).map(Searched::without_reception);
            }
            let mut candidates = in_message(catalog, layout, naming, fuel)?;
            let reception = Received { catalog, layout, frame, withheld }.reception(&mut candidates);
            Some(Arc::new(Searched { candidates, reception }))
        })
    }

    /// Searches a sealed request, if its secret can be left out of that.
    fn search_sealed<'p>(
        &mut self,
        catalog: &'p Catalog,
        layout: &MessageLayout<'p>,
        frame: &[u8],
        withheld: &[Range<u32>],
    ) -> Arc<Searched> {
        let Some(blank) = sealed::with_blank_token(layout, frame) else { return Arc::default() };
        let mut candidates =
            self.search(catalog, layout, &blank, None, withheld).unwrap_or_default().candidates.clone();
        // A repair may have read the asterisks as a length.
        candidates
            .repairs
            .retain(|repair| repair.apply(catalog, layout, frame).is_some_and(|(layout, frame)| fits(&layout, &frame)));
        Searched::without_reception(candidates)
    }

    /// Runs a search, unless its result is known.
    fn remembered(
        &mut self,
        Naming { target, withheld, .. }: Naming<'_, '_, '_>,
        search: impl FnOnce(&mut u64) -> Option<Arc<Searched>>,
    ) -> Option<Arc<Searched>> {
        let key = SearchKey::new(target, withheld);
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
        if let Some(key) = key {
            self.known.insert(key, found.clone());
        }
        found
    }
}

/// The steps that the search in a message of this size may take.
fn allowed_steps(size: usize) -> u64 {
    (FIRST_STEPS + STEPS_PER_BYTE * size as u64).min(MAX_STEPS)
}

/// A copy of a frame whose header is at `start`, with 0 as its correlation id.
fn without_correlation_id(frame: &[u8], start: usize, is_request: bool) -> Vec<u8> {
    let mut bytes = frame.to_vec();
    let offset = if is_request { start + API_AND_VERSION_LENGTH } else { start };
    for byte in bytes.iter_mut().skip(offset).take(CORRELATION_ID_LENGTH) {
        *byte = 0;
    }
    bytes
}

/// Whether a frame fits, apart from the contents of its batches and payloads.
fn fits(layout: &MessageLayout<'_>, frame: &[u8]) -> bool {
    dissect::<dyn Visitor>(layout, frame, &mut NullVisitor).is_exact()
}

/// Whether the last field of a message ends with its last byte.
fn ends_in_step(layout: &MessageLayout<'_>, frame: &[u8]) -> bool {
    let outcome = dissect::<dyn Visitor>(layout, frame, &mut NullVisitor);
    outcome.trailing == 0 && outcome.undecoded == 0
}

/// Describes a problem as the decoder sees it. `body` has the size of a complete body, and its layout.
fn symptom(problem: &Problem<'_>, frame: &[u8], body: Option<(u32, &Plan)>) -> Mistake {
    let payload = problem.payload.as_ref().map(|payload| payload.path.clone());
    let (path, mut text) = if let Some(fault) = &problem.fault {
        (fault.path.clone(), fault.text_in(frame))
    } else {
        let left = counted(problem.span.len.into(), "byte is", "bytes are");
        let text = format!("{left} left after the last field of {}", payload.as_deref().unwrap_or("the body"));
        (payload.unwrap_or_default(), text)
    };
    if let Some((size, plan)) = body
        && size < plan.top().min_size
    {
        let shortest = plan.top().min_size;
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
        if let Some(Versions { header, body }) = self.versions {
            layout.header = header.and_then(|version| catalog.header(layout.side, version));
            layout.body = catalog.plan(&layout.body?.name, body);
        }
        if layout.has_size {
            let size = u32::try_from(frame.len().checked_sub(SIZE_LENGTH)?).ok()?;
            *frame.first_chunk_mut()? = size.to_be_bytes();
        }
        Some((layout, frame))
    }

    /// Clauses about its mistakes.
    pub fn text(&self) -> String {
        self.mistakes.iter().map(|mistake| &*mistake.text).collect::<Vec<_>>().join(", and ")
    }

    /// Whether it fills in a value for this field, because the sender wrote none.
    fn invents(&self, field: &Field) -> bool {
        let is_of_field = |mistake: &Mistake| mistake.path.rsplit('.').next() == Some(field.key());
        self.mistakes.iter().any(|mistake| mistake.kind == Kind::MissingField && is_of_field(mistake))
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
