//! Identifies pasted bytes, with or without a hint from the user.
//!
//! `readings` lists what the bytes may be, `score` decodes them once for each reading, and `ranking` has the order in which
//! evidence counts. If others are close to the best reading, or if nothing but the structure supports it, the answer is a
//! guess. A sound `header` limits the readings to its request, and `bodies` without one compete with the guesses. Only then
//! is the policy for `secrets` applied.

mod batch_start;
mod bodies;
mod frames;
mod header;
mod payload_hint;
mod ranking;
mod readings;
mod reason;
mod remarks;
mod score;
mod secrets;

use kafkascope_protocol::dissect::{
    DecodeOptions, LayoutMatch, MIN_RESPONSE_WITH_SECRET, MessageLayout, PayloadVersion, RequestHead, ResponseLayouts,
    payload_version,
};
use kafkascope_protocol::protocol::{Api, ApiKey, Catalog, Field, Plan, SchemaKind, Side, Type};
use kafkascope_protocol::repair::{Kind, Mistake, Repairer, Tear};
use kafkascope_traffic::other_protocols::{self, OtherProtocol};

pub use self::batch_start::CompletedBatch;
use self::frames::request_head;
pub use self::frames::{CutFrame, Frames};
use self::payload_hint::hinted_plan;
use self::ranking::{Ranked, plausible, prefer_asked_version, rank};
use self::readings::{
    Form, Framing, Reading, framings, is_anonymous, is_named, older_payloads, payloads, payloads_as, requests,
    responses, responses_of,
};
pub use self::remarks::Candidate;
use self::score::score;
use self::secrets::Policy;
use crate::notation::frame_length;

/// The user's hint about the bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Hint {
    /// No hint.
    None,
    /// A request.
    Request,
    /// A response of an API, optionally with its version.
    ResponseOf(ApiKey, Option<i16>),
    /// A payload: the name of its schema, optionally with its version.
    Payload(String, Option<i16>),
}

/// What a message was identified as.
#[derive(Debug, Clone, Copy)]
pub enum Finding<'p> {
    /// A request or response.
    Message {
        /// API key.
        key: ApiKey,
        /// API version on the wire.
        version: i16,
        /// Layout used for decoding.
        fit: LayoutMatch<'p>,
    },
    /// A payload with a schema.
    Payload(&'p Plan),
    /// Consecutive record batches or legacy messages.
    Records,
    /// A response that matches many APIs, so only its header is decoded.
    Response(MessageLayout<'p>),
    /// Unknown data.
    Unknown,
}

/// One message of the input.
#[derive(Debug, Clone)]
pub struct Explained<'p> {
    /// Offset of the first byte.
    pub start: usize,
    /// Offset after the last byte.
    pub end: usize,
    /// What the message is.
    pub finding: Finding<'p>,
    /// The bytes may be something else.
    pub guessed: bool,
    /// If guessed: the most likely readings, at most five, the best one first.
    pub candidates: Vec<Candidate>,
    /// Further remarks, each a complete sentence.
    pub remarks: Vec<String>,
    /// The layout that the message or the hint states, if the bytes don't fit it.
    pub stated: Option<MessageLayout<'p>>,
    /// Why it is identified so. The text follows the word "because", and has nothing of the input.
    pub reason: String,
}

impl<'p> Explained<'p> {
    /// A finding that covers all bytes, and wasn't compared with others.
    #[doc(hidden)]
    pub fn whole(bytes: &[u8], finding: Finding<'p>, remarks: Vec<String>) -> Self {
        let reason = reason::without_ranking(&finding);
        Self {
            start: 0,
            end: bytes.len(),
            finding,
            guessed: false,
            candidates: Vec::new(),
            remarks,
            stated: None,
            reason,
        }
    }

    fn is_unknown(&self) -> bool {
        matches!(self.finding, Finding::Unknown)
    }
}

/// Reasons why a hint can't be applied.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum HintError {
    /// Unknown schema.
    #[error("unknown schema {0:?}; see `kafkascope schema list`")]
    UnknownSchema(String),
    /// Unknown record type.
    #[error("unknown record type {record_type} for {kind}")]
    UnknownRecordType {
        /// Name of the payload kind, as in `kraft-record`.
        kind: String,
        /// Record type at the start of the payload.
        record_type: i64,
    },
    /// Unknown version.
    #[error("{name} has no version {version}; known versions: {known}")]
    UnknownVersion {
        /// Schema name.
        name: String,
        /// The version given by the user or stated in the payload.
        version: i64,
        /// Known versions.
        known: String,
    },
    /// The data is not a token of this mechanism.
    #[error("not a {0} token")]
    InvalidToken(&'static str),
    /// A version was given for data that states its own.
    #[error("{0} takes no version: it is read from the data")]
    UnexpectedVersion(&'static str),
    /// The payload ends before its version does.
    #[error("the payload ends before its version")]
    MissingVersion,
}

/// Each guess compares the bytes with several hundred layouts.
const MAX_SEARCHES: u32 = 1000;

/// Name for record batches.
pub const RECORD_BATCH: &str = "record-batch";

/// Identifies the messages in the input. Each one is processed when the iterator reaches it.
pub fn explain<'p, 'b>(catalog: &'p Catalog, bytes: &'b [u8], hint: &'b Hint) -> Result<Messages<'p, 'b>, HintError> {
    let responses = ResponseLayouts::new(catalog);
    let frames = Frames::find(&responses, bytes, hint);
    let mut messages =
        Messages { responses, bytes, hint, at: 0, frames, payload: None, searches: MAX_SEARCHES, show_secrets: false };
    if let Hint::Payload(name, version) = hint {
        messages.payload = Some(match (name.as_str(), version) {
            (RECORD_BATCH, Some(_)) => return Err(HintError::UnexpectedVersion(RECORD_BATCH)),
            (RECORD_BATCH, None) => Explained::whole(bytes, Finding::Records, Vec::new()),
            _ => match hinted_plan(catalog, bytes, name, *version)? {
                token if token.kind == SchemaKind::Token => {
                    Explained::whole(bytes, Finding::Payload(token), Vec::new())
                }
                plan => {
                    let mut ranked = rank(catalog, bytes, payloads_as(catalog, bytes, plan));
                    prefer_asked_version(catalog, hint, &mut ranked);
                    conclude(catalog, bytes, hint, &ranked)
                }
            },
        });
        messages.at = bytes.len();
    }
    Ok(messages)
}

/// Explains one response to a known request. Its correlation id has shown whether it starts with its size.
pub fn explain_response<'p>(
    catalog: &'p Catalog,
    bytes: &[u8],
    (key, version): (ApiKey, i16),
    has_size: bool,
) -> Explained<'p> {
    let mut framings = framings(bytes);
    framings.retain(|framing| framing.starts_with_size() == has_size);
    identify(&ResponseLayouts::new(catalog), bytes, &Hint::ResponseOf(key, Some(version)), &framings, false)
}

/// Iterator over the messages of the input.
#[derive(Debug)]
pub struct Messages<'p, 'b> {
    responses: ResponseLayouts<'p>,
    bytes: &'b [u8],
    hint: &'b Hint,
    /// Offset of the next message.
    at: usize,
    frames: Frames,
    /// The complete input, if the hint identifies it as a payload.
    payload: Option<Explained<'p>>,
    /// Number of further messages that may be compared with all schemas.
    searches: u32,
    show_secrets: bool,
}

impl<'p> Iterator for Messages<'p, '_> {
    type Item = Explained<'p>;

    fn next(&mut self) -> Option<Explained<'p>> {
        if self.payload.is_some() {
            return self.payload.take();
        }
        let start = self.at;
        let rest = self.bytes.get(start..).filter(|rest| !rest.is_empty())?;
        if self.searches == 0 {
            self.at = self.bytes.len();
            let remark = format!("stopped after {MAX_SEARCHES} messages that had to be guessed; use --response-of");
            let reason = "the limit on guesses is reached".to_owned();
            return Some(Explained {
                start,
                end: self.at,
                reason,
                ..Explained::whole(rest, Finding::Unknown, vec![remark])
            });
        }
        let mut explained = match (self.find_tear(rest), self.frames.cut) {
            (Some(tear), _) => self.identify_torn(rest, &tear),
            (None, Some(cut)) if start == self.frames.end => self.identify_cut(rest, cut),
            _ => {
                let message = self.leading_frame(rest).unwrap_or(rest);
                identify(&self.responses, message, self.hint, &framings(message), self.show_secrets)
            }
        };
        let was_searched = *self.hint == Hint::None && (explained.guessed || explained.is_unknown());
        self.searches = self.searches.saturating_sub(was_searched.into());
        explained.start += start;
        explained.end += start;
        self.at = explained.end;
        Some(explained)
    }
}

impl<'p> Messages<'p, '_> {
    /// With `true`, requests that may hold a secret are compared with other versions and layouts, like all others.
    #[must_use]
    pub fn showing_secrets(self, show_secrets: bool) -> Self {
        Self { show_secrets, ..self }
    }

    /// Says that the bytes are the cut frame that [`Frames::find`] has found after others, if it is one.
    #[must_use]
    pub fn of_cut_frame(self, cut: Option<CutFrame>) -> Self {
        if cut.is_some() { Self { frames: Frames { end: 0, cut }, ..self } } else { self }
    }

    /// Returns the next frame if its size can be trusted. Otherwise, the rest is a single message.
    fn leading_frame<'b>(&self, rest: &'b [u8]) -> Option<&'b [u8]> {
        let frame = rest.get(..frame_length(rest)?)?;
        let has_content = frame.len() > 8 || request_head(self.responses.catalog(), rest).is_some();
        (self.at < self.frames.end && has_content).then_some(frame)
    }

    /// Finds where a request breaks off, unless the bytes are a response.
    fn find_tear(&self, rest: &[u8]) -> Option<Tear> {
        if !matches!(self.hint, Hint::None | Hint::Request) {
            return None;
        }
        let tear = Tear::find(self.responses.catalog(), rest)?;
        let frame = frame_length(rest).and_then(|length| rest.get(..length));
        let is_response = frame.is_some_and(|frame| is_flawless_response(&self.responses, frame, self.hint));
        (!is_response).then_some(tear)
    }

    /// Identifies the start of a request that breaks off, and finds the frames after it.
    fn identify_torn(&mut self, rest: &[u8], tear: &Tear) -> Explained<'p> {
        let (torn, after) = rest.split_at_checked(tear.offset).unwrap_or((rest, &[]));
        let frames = Frames::find(&self.responses, after, self.hint);
        self.frames = Frames { end: self.at + torn.len() + frames.end, ..frames };
        // Finding the frames is a pass over the rest, so it is limited like a guess.
        self.searches -= 1;
        let mut framings = framings(torn);
        framings.retain(|framing| matches!(framing.form, Form::Truncated(_)));
        let mut explained = identify(&self.responses, torn, &Hint::Request, &framings, self.show_secrets);
        explained.remarks.insert(0, tear.text());
        explained
    }

    /// Identifies the last frame. Those before it have shown that it starts with its size.
    fn identify_cut(&self, bytes: &[u8], cut: CutFrame) -> Explained<'p> {
        let unknown = || {
            let reason = "the last frame is truncated".to_owned();
            Explained { reason: reason.clone(), ..Explained::whole(bytes, Finding::Unknown, vec![reason]) }
        };
        let hint = match (cut, self.hint) {
            (CutFrame::Stub, _) => return unknown(),
            (CutFrame::Request, Hint::None) => &Hint::Request,
            (_, hint) => hint,
        };
        let mut framings = framings(bytes);
        framings.retain(|framing| matches!(framing.form, Form::Truncated(_)));
        let explained = identify(&self.responses, bytes, hint, &framings, self.show_secrets);
        match explained.finding {
            Finding::Payload(plan) if !plan.has_secrets() => unknown(),
            Finding::Unknown => unknown(),
            _ => explained,
        }
    }
}

/// At most this many readings are listed.
const MAX_CANDIDATES: usize = 5;
/// Another version with about as much evidence makes the version in the header or hint doubtful.
const CONTEST: i32 = 4;
/// Evidence that is never accidental, such as several names and matching counts.
const CONVINCING: i32 = 40;
/// Less evidence than this is accidental.
const MIN_EVIDENCE: i32 = 14;
/// This many known codes are as good as a name. An ApiVersions response has nothing else.
const MIN_CODES: u32 = 6;

/// Chooses the best reading, and then applies the policy for secrets to it.
fn identify<'p>(
    layouts: &ResponseLayouts<'p>,
    bytes: &[u8],
    hint: &Hint,
    framings: &[Framing],
    show_secrets: bool,
) -> Explained<'p> {
    if let Some(explained) = secrets::explain_masked_response(layouts.catalog(), bytes, hint) {
        return explained;
    }
    let chosen = identify_among(layouts, bytes, hint, framings);
    Policy { layouts, bytes, hint, framings, show_secrets }.apply(chosen)
}

/// Whether a frame may be a response, and is one without a fault. That outranks a request that needs a repair.
fn is_flawless_response(layouts: &ResponseLayouts<'_>, frame: &[u8], hint: &Hint) -> bool {
    if *hint != Hint::None {
        return false;
    }
    let with_size = framings(frame).into_iter().filter(|framing| framing.form == Form::Complete);
    let ranked = rank(layouts.catalog(), frame, with_size.flat_map(|framing| responses(layouts, frame, framing)));
    ranked.iter().any(|(_, score)| score.kind >= ranking::Kind::FlawlessWithSize && score.names > 0)
}

/// The ways to read bytes as a request.
fn request_readings<'p>(catalog: &'p Catalog, bytes: &[u8], framings: &[Framing]) -> Vec<Reading<'p>> {
    let mut readings: Vec<_> = framings.iter().flat_map(|framing| requests(catalog, bytes, *framing)).collect();
    let is_known_frame = |reading: &Reading<'_>| {
        let Finding::Message { fit, .. } = reading.finding else { return false };
        reading.form == Form::Complete && fit.layout.body.is_some() && fit.assumed_version.is_none()
    };
    // Otherwise the size would pass for Produce in an unknown version, whose body can't have a fault.
    if readings.iter().any(is_known_frame) {
        readings.retain(|reading| reading.form != Form::Unsized);
    }
    readings
}

fn identify_among<'p>(layouts: &ResponseLayouts<'p>, bytes: &[u8], hint: &Hint, framings: &[Framing]) -> Explained<'p> {
    let catalog = layouts.catalog();
    let known: Vec<Reading<'_>> = match hint {
        Hint::ResponseOf(key, version) => {
            framings.iter().flat_map(|framing| responses_of(catalog, bytes, *framing, *key, *version)).collect()
        }
        _ => request_readings(catalog, bytes, framings),
    };
    let mut ranked = rank(catalog, bytes, known.iter().copied());
    let mut has_sound_header = false;
    if !matches!(hint, Hint::ResponseOf(..)) && !ranked.first().is_some_and(|best| is_certain(catalog, best)) {
        if let Some(reading) = header::with_lost_byte(catalog, bytes)
            && !is_flawless_response(layouts, bytes, hint)
        {
            return with_lost_byte(catalog, bytes, hint, reading);
        }
        if let Some(sound) = header::sound_request(catalog, bytes, framings) {
            has_sound_header = true;
            ranked.retain(|(reading, _)| (reading.form, reading.start) == (sound.form, sound.start));
        }
    }
    // A size that matches is no correlation id, unless the message is flawless without it.
    if ranked.iter().any(|(reading, _)| reading.form == Form::Complete) {
        ranked.retain(|(reading, score)| reading.form != Form::Unsized || score.is_sound);
    }
    prefer_asked_version(catalog, hint, &mut ranked);
    let stated = stated(catalog, bytes, hint, &known, &ranked);
    let diagnosis = stated.and_then(|(reading, layout)| {
        Repairer::default().diagnose(DecodeOptions::new(catalog), &layout, bytes.get(reading.start..)?)
    });
    let mistakes = diagnosis.as_ref().and_then(|it| it.repairs.first()).map(|repair| repair.mistakes.as_slice());
    let is_sure = diagnosis.as_ref().is_some_and(|diagnosis| diagnosis.sure_repair().is_some());
    let is_request = stated.is_some_and(|(reading, _)| reading.form == Form::Complete)
        && bytes.get(4..).and_then(RequestHead::read).is_some_and(|head| is_named(&head) || is_anonymous(&head));
    if *hint == Hint::None && !(is_request && is_sure) && !ranked.first().is_some_and(|best| is_certain(catalog, best))
    {
        let is_request = is_request || has_sound_header;
        if let Some(other) = other_data(layouts, bytes) {
            // A body may start with -1 or zeros, which also pass for a pattern in memory or for a batch.
            let body = if other.is_unknown() { bodies::explain(catalog, bytes, &[]) } else { None };
            return body.filter(|body| !body.is_unknown()).unwrap_or(other);
        }
        let guesses = search(layouts, bytes, framings, known);
        if !is_request && let Some(body) = bodies::explain(catalog, bytes, &guesses) {
            return body;
        }
        // A size and a header say more than a guess, unless that explains every byte, and has a name.
        if !is_request || guesses.first().is_some_and(|(_, score)| score.is_exact && score.names > 0) {
            ranked = guesses;
        }
    }
    let is_same = |one: &Reading<'_>, other: &Reading<'_>| match (one.finding, other.finding) {
        (Finding::Message { key, .. }, Finding::Message { key: other_key, .. }) => {
            (key, one.is_request(), one.form, one.start) == (other_key, other.is_request(), other.form, other.start)
        }
        _ => false,
    };
    let Some((stated, layout)) = stated.filter(|(it, _)| ranked.first().is_some_and(|(best, _)| is_same(best, it)))
    else {
        return conclude(catalog, bytes, hint, &ranked);
    };
    if stated.is_request() && stated.form == Form::Complete && !is_sure {
        // The broker reads the version in the header, so that tree shows where it fails.
        ranked = rank(catalog, bytes, [stated]);
        return Explained { stated: Some(layout), ..conclude(catalog, bytes, hint, &ranked) };
    }
    // Another version or header is only one of the possible mistakes.
    let frame = bytes.get(stated.start..).unwrap_or_default();
    let repaired =
        diagnosis.iter().flat_map(|it| &it.repairs).filter_map(|repair| repair.apply(catalog, &layout, frame));
    let mut bodies = repaired.filter_map(|(layout, _)| layout.body);
    let is_kept = match (mistakes, ranked.first()) {
        (_, Some((Reading { finding: Finding::Message { fit, .. }, .. }, best))) if best.is_exact => {
            let agrees = bodies.any(|body| fit.layout.body.is_some_and(|best| best.decodes_like(body)));
            // Versions differ in their fields, so one that fits explains those better than a repair does.
            let is_of_fields = |it: &Mistake| matches!(it.kind, Kind::MissingField | Kind::SurplusField);
            if fit.layout.header.is_none() || !agrees && mistakes.is_some_and(|all| all.iter().any(is_of_fields)) {
                return conclude(catalog, bytes, hint, &ranked);
            }
            mistakes.is_none() || agrees
        }
        _ => mistakes.is_none() && stated.form != Form::Complete,
    };
    let is_other_layout = matches!(mistakes, Some([Mistake { kind: Kind::Version | Kind::Header, .. }]));
    if !is_kept && !is_other_layout {
        ranked = rank(catalog, bytes, [stated]);
    }
    Explained { stated: Some(layout), ..conclude(catalog, bytes, hint, &ranked) }
}

/// Explains a request that has lost a byte of its header. All values after that byte are misread.
fn with_lost_byte<'p>(catalog: &'p Catalog, bytes: &[u8], hint: &Hint, reading: Reading<'p>) -> Explained<'p> {
    const REMARK: &str = "a byte of the header is missing: with one more zero there, the request fits exactly";
    let mut explained = conclude(catalog, bytes, hint, &rank(catalog, bytes, [reading]));
    explained.remarks = vec![REMARK.to_owned()];
    Explained { guessed: true, ..explained }
}

/// The reading that the header or the hint calls for, if the bytes contradict it. One that just ends early doesn't.
fn stated<'p>(
    catalog: &'p Catalog,
    bytes: &[u8],
    hint: &Hint,
    known: &[Reading<'p>],
    ranked: &[Ranked<'p>],
) -> Option<(Reading<'p>, MessageLayout<'p>)> {
    let (best, _) = ranked.first().filter(|_| !matches!(hint, Hint::ResponseOf(_, None)))?;
    if matches!(best.finding, Finding::Message { fit, .. } if fit.layout.header.is_none()) && best.form == Form::Unsized
    {
        // Only the body was pasted, which is no mistake of its sender.
        return None;
    }
    // For each framing, the stated layout comes first.
    let reading = known.iter().find(|it| (it.form, it.start) == (best.form, best.start))?;
    let Finding::Message { fit: LayoutMatch { layout, assumed_version: None }, .. } = reading.finding else {
        return None;
    };
    let score = score(catalog, reading, bytes);
    let is_contradicted = match reading.form {
        Form::Complete => !score.is_exact,
        Form::Unsized => !score.is_sound,
        Form::Truncated(_) | Form::WrongSize => true,
        Form::DoubledSize | Form::Misread(_) => false,
    };
    (is_contradicted && layout.body.is_some()).then_some((*reading, layout))
}

/// Compares the bytes with all schemas, and ranks the readings that there is evidence for.
fn search<'p>(
    layouts: &ResponseLayouts<'p>,
    bytes: &[u8],
    framings: &[Framing],
    requests: Vec<Reading<'p>>,
) -> Vec<Ranked<'p>> {
    let catalog = layouts.catalog();
    let responses: Vec<_> = framings.iter().flat_map(|framing| responses(layouts, bytes, *framing)).collect();
    let payloads = payloads(catalog, bytes);
    let mut ranked = rank(catalog, bytes, requests.into_iter().chain(responses.iter().chain(&payloads).copied()));
    let is_whole = |(reading, score): &Ranked<'_>| score.is_exact && reading.form == Form::Complete;
    if !ranked.iter().any(is_whole) {
        // Common mistakes of senders count only if they explain every byte.
        let complete = responses.iter().filter(|reading| reading.form == Form::Complete);
        let headers = complete.map(|reading| reading.with_other_header(catalog));
        let cut = ranked.iter().filter(|(_, score)| !score.is_exact && score.names > 0);
        let mistakes = rank(catalog, bytes, headers.chain(cut.flat_map(|(cut, _)| older_payloads(catalog, cut))));
        ranked.extend(mistakes.into_iter().filter(|(_, score)| score.is_exact && !score.is_odd));
        ranking::sort(&mut ranked);
    }
    ranked.retain(|best| has_evidence(bytes, best));
    prefer_response_to_empty_produce(&mut ranked);
    if ranked.iter().any(is_cut_request) {
        // A part of the bytes fits many schemas, but only a request says what it is.
        ranked.retain(|(reading, score)| score.is_exact || reading.is_request());
    }
    ranked
}

/// Puts the best response that fits exactly before a Produce request that has no records to show for itself.
fn prefer_response_to_empty_produce(ranked: &mut [Ranked<'_>]) {
    let is_response = |(reading, score): &Ranked<'_>| {
        reading.has_header() && !reading.is_request() && score.is_exact && !score.is_odd
    };
    let Some(&(_, response)) = ranked.iter().find(|ranked| is_response(ranked)) else { return };
    for (_, score) in ranked.iter_mut().filter(|ranked| is_empty_produce(ranked)) {
        score.kind = score.kind.min(response.kind);
        score.bits = score.bits.min(response.bits - 1);
    }
    ranking::sort(ranked);
}

/// Whether a reading is a Produce request without a batch, and with at most one name. Many responses fit that exactly,
/// because a small correlation id reads as API key 0 and a version.
fn is_empty_produce((reading, score): &Ranked<'_>) -> bool {
    reading.is_produce_request() && !score.has_checksum && score.names <= 1
}

/// Whether something speaks for a reading. That nothing contradicts it isn't enough: any bytes are valid numbers.
fn has_evidence(bytes: &[u8], best @ (reading, score): &Ranked<'_>) -> bool {
    let has_size = matches!(reading.form, Form::Complete | Form::DoubledSize | Form::Misread(_));
    let has_names = (score.names > 0 || score.codes >= MIN_CODES) && (score.is_exact || !score.is_odd);
    let is_evident = match reading.finding {
        _ if is_cut_request(best) || score.has_checksum && score.is_sound => return true,
        _ if reading.is_request() => score.is_exact || score.names > 0 || reading.form == Form::Complete,
        Finding::Payload(plan) => {
            // The zeros before the id of a schema are no version.
            let has_version = plan.kind != SchemaKind::CoordinatorKey
                && matches!(payload_version(plan, bytes), PayloadVersion::Version(_))
                && !matches!(bytes, [0, 0, 0, 0, 1..=255, ..]);
            // Any bytes of the right length fit a payload that has only numbers.
            let is_number = |field: &Field| matches!(field.ty, Type::Int8 | Type::Int16 | Type::Int32 | Type::Int64);
            let has_structure = plan.kind != SchemaKind::Data || plan.flexible || !plan.fields().iter().all(is_number);
            // Payloads have no size, so nearly anything could be a truncated one.
            let is_cut = score.is_sound && has_names && score.bits >= CONVINCING;
            is_cut || score.is_exact && (has_names || has_version && has_structure && !score.is_odd)
        }
        _ if score.is_exact && has_size => true,
        // Neither sizes nor correlation ids are negative.
        _ if bytes.first().is_some_and(|byte| *byte >= 0x80) => false,
        _ => has_names && (score.is_exact || score.is_sound && reading.form != Form::WrongSize),
    };
    is_evident && score.bits >= MIN_EVIDENCE
}

/// Whether the bytes are the start of a request: a size, a known API and version, and nothing that contradicts them.
fn is_cut_request(best @ (reading, score): &Ranked<'_>) -> bool {
    let (Finding::Message { fit, .. }, Form::Truncated(missing)) = (reading.finding, reading.form) else {
        return false;
    };
    let is_known = reading.is_request() && reading.has_schema() && fit.assumed_version.is_none();
    // Many payloads start with a version, which may look like a large size.
    let has_size = missing < 1 << 12 || score.names > 0;
    is_known && has_size && score.is_sound && !score.is_exact && !is_doubtful_produce(best)
}

/// Whether a reading is a Produce request with too few names. A response with a small correlation id starts like one,
/// with its topic in place of the client id.
fn is_doubtful_produce((reading, score): &Ranked<'_>) -> bool {
    let is_whole = score.is_exact || reading.form == Form::Complete;
    reading.is_produce_request() && score.names < if is_whole { 1 } else { 2 }
}

/// Whether a request identifies itself: its header is valid and its body matches all bytes.
fn is_certain(catalog: &Catalog, best @ (reading, score): &Ranked<'_>) -> bool {
    let Finding::Message { key, version, fit } = reading.finding else { return false };
    let is_known = catalog.api_plan(key, Side::Request, version).is_some();
    let is_newer = !is_known && fit.assumed_version.is_some() && reading.form == Form::Complete;
    // The correlation id of a response reads as API key 0 and a version.
    let may_be_response = key == ApiKey::PRODUCE && (is_newer || score.names == 0) || is_empty_produce(best);
    score.is_exact
        && !may_be_response
        && fit.layout.body.is_some()
        && (is_newer || is_known && fit.assumed_version.is_none())
}

/// Recognizes data that isn't a Kafka message by itself: other protocols and captured packets.
fn other_data<'p>(layouts: &ResponseLayouts<'p>, bytes: &[u8]) -> Option<Explained<'p>> {
    match other_protocols::identify_protocol(bytes)? {
        OtherProtocol::Packet(start) => {
            let is_packet = |bytes| matches!(other_protocols::identify_protocol(bytes), Some(OtherProtocol::Packet(_)));
            // Packets in packets could exhaust the stack.
            let payload = bytes.get(start..).filter(|payload| !payload.is_empty() && !is_packet(payload))?;
            let mut explained = identify(layouts, payload, &Hint::None, &framings(payload), false);
            explained.remarks.insert(0, format!("skipped {start} bytes of packet headers, as printed by tcpdump -X"));
            explained.start += start;
            explained.end += start;
            Some(explained)
        }
        OtherProtocol::ExtraBytes { .. }
        | OtherProtocol::MissingBytes { .. }
        | OtherProtocol::LittleEndianSize(_)
        | OtherProtocol::MissingSize { .. } => None,
        protocol => Some(Explained::whole(bytes, Finding::Unknown, vec![format!("this looks like {protocol}")])),
    }
}

/// Whether a reading is as the message or the user says: the bytes match, or only their end is missing.
fn is_supported(catalog: &Catalog, hint: &Hint, best @ (reading, score): &Ranked<'_>) -> bool {
    let is_expected = match reading.finding {
        Finding::Message { fit, .. } => fit.layout.body.is_none_or(|body| {
            let version = |header: Option<&Plan>| header.map(|header| header.version);
            let expected = catalog.header_for(body, fit.layout.side);
            fit.assumed_version.is_none() && version(fit.layout.header) == version(expected)
        }),
        _ => true,
    };
    let is_identified = *hint != Hint::None || reading.form == Form::Complete || is_cut_request(best);
    let is_truncated = score.is_sound && is_identified && remarks::other_version(hint, reading).is_none();
    is_expected && (is_truncated || score.is_exact)
}

/// Chooses the best reading and decides whether it is a guess.
fn conclude<'p>(catalog: &'p Catalog, bytes: &[u8], hint: &Hint, ranked: &[Ranked<'p>]) -> Explained<'p> {
    let Some(best @ (reading, score)) = ranked.first() else {
        return Explained::whole(bytes, Finding::Unknown, remarks::unknown(bytes).into_iter().collect());
    };
    let plausible = plausible(ranked);
    // Only requests state what they are.
    let is_inferred = *hint == Hint::None && !reading.is_request();
    // Without the end, nothing proves whether the first four bytes are a size.
    let is_size_unclear = !score.is_exact
        && ranked.iter().filter(|(_, others)| others.is_sound).any(|(other, others)| {
            match (reading.form, other.form) {
                (Form::Unsized, Form::Truncated(_)) => true,
                (Form::Truncated(_), Form::Unsized) => {
                    !reading.is_request()
                        && remarks::other_version(hint, other).is_none()
                        && others.bits - other.prior + CONTEST > score.bits - reading.prior
                }
                _ => false,
            }
        });
    let may_be_response = *hint == Hint::None && is_doubtful_produce(best);
    let is_doubtful = is_size_unclear || may_be_response;
    // Without the header or hint, another version would be preferred.
    let is_contested = ranked.iter().any(|(other, others)| {
        others.is_exact
            && others.has_checksum == score.has_checksum
            && other.form == reading.form
            && others.bits - other.prior + CONTEST > score.bits - reading.prior
            && others.fields != score.fields
    });
    let guessed =
        is_inferred || is_doubtful || plausible.len() > 1 || is_contested || !is_supported(catalog, hint, best);
    let mut finding = reading.finding;
    if let Finding::Message { fit, .. } = &mut finding
        && guessed
    {
        // Any of the candidates may be the right one. But a response with a secret isn't tiny, and if it matched exactly,
        // it would have been recognized before.
        let is_cleared = !reading.is_request() && (score.is_exact || bytes.len() < MIN_RESPONSE_WITH_SECRET);
        fit.layout.context.may_hold_secrets |=
            !is_cleared && ranked.iter().any(|(reading, _)| reading.may_hold_secrets());
        if is_inferred && plausible.len() > MAX_CANDIDATES {
            let header = catalog.header(Side::Response, 0);
            finding = Finding::Response(MessageLayout { header, body: None, ..fit.layout });
        }
    }
    let likely = if guessed { plausible } else { Vec::new() };
    let mut candidates: Vec<Candidate> = Vec::new();
    for (reading, _) in likely {
        let candidate = Candidate::new(catalog, reading);
        if candidates.len() < MAX_CANDIDATES && !candidates.contains(&candidate) {
            candidates.push(candidate);
        }
    }
    let mut remarks = remarks::remarks(catalog, bytes, hint, best);
    if is_size_unclear && *hint != Hint::None {
        remarks.push("without the end, it is uncertain whether the first four bytes are a size".to_owned());
    }
    // If the user identified the message, the other remarks explain what doesn't match.
    if guessed && (*hint == Hint::None || candidates.len() > 1 || remarks.is_empty()) {
        // Many messages start with a name.
        let is_probable = !(is_inferred || may_be_response) || score.is_exact || score.names > 1;
        remarks.push(remarks::guess(&candidates, hint, matches!(finding, Finding::Response(_)), is_probable));
    }
    let reason = reason::of_winner(catalog, hint, ranked);
    Explained { start: reading.start, end: bytes.len(), finding, guessed, candidates, remarks, stated: None, reason }
}

/// Parses `API` or `API:VERSION`.
pub fn api_and_version<'c>(catalog: &'c Catalog, text: &str) -> Option<(&'c Api, Option<i16>)> {
    let (name, version) = match text.split_once(':') {
        Some((name, version)) => (name, Some(version.trim_start_matches('v').parse().ok()?)),
        None => (text, None),
    };
    catalog.api_by_name(name).map(|api| (api, version))
}
