//! Identifies pasted bytes, with or without a hint from the user.
//!
//! `candidates` collects the `readings` of the bytes, `score` decodes them once for each reading, and `ranking` decides
//! which one wins and how sure that is. `conclusion` puts that into words. Only then is the policy for `secrets`
//! applied, which may withhold the bytes instead.

mod batch_start;
mod bodies;
mod candidates;
mod conclusion;
mod frames;
mod group_payloads;
mod header;
mod payload_hint;
mod ranking;
mod readings;
mod reason;
mod remarks;
mod score;
mod secrets;
mod stated;

use kafkascope_protocol::dissect::{LayoutMatch, MessageLayout, ResponseLayouts};
use kafkascope_protocol::protocol::{Api, ApiKey, Catalog, Plan, SchemaKind};
use kafkascope_protocol::repair::Tear;
use kafkascope_traffic::other_protocols::OtherProtocol;

pub use self::batch_start::CompletedBatch;
use self::candidates::Candidates;
use self::conclusion::conclude;
use self::frames::request_head;
pub use self::frames::{CutFrame, Frames};
use self::payload_hint::hinted_plan;
use self::ranking::{Kind, Ranked, rank, rank_candidates, with_asked_version_first};
use self::readings::{Form, Framing, Reading, framings, payloads_as, responses};
pub use self::remarks::Candidate;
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
    /// If guessed: the most likely readings, at most five, the best one first. Several are about equally likely.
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
                    let ranked = rank(catalog, bytes, payloads_as(catalog, bytes, plan, version.is_some()));
                    let ranked = if version.is_some() { with_asked_version_first(ranked) } else { ranked };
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
            Finding::Records | Finding::Unknown => unknown(),
            _ => explained,
        }
    }
}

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
    let Candidates { readings, stated } = Candidates::collect(layouts, bytes, hint, framings);
    let ranked = rank_candidates(bytes, hint, readings, stated.as_ref());
    let winner = ranked.first();
    let mut chosen = match winner {
        Some((Reading { form: Form::Misread(OtherProtocol::Packet(start)), .. }, _)) => {
            identify_in_packet(layouts, bytes, *start)
        }
        _ => conclude(layouts.catalog(), bytes, hint, &ranked),
    };
    if let (Some(stated), Some(winner)) = (stated, winner)
        && stated.applies_to(winner)
    {
        chosen.stated = Some(stated.layout);
    }
    let mut explained = Policy { layouts, bytes, hint, framings, winner, show_secrets }.apply(chosen);
    group_payloads::assume_consumers(layouts.catalog(), bytes, &mut explained);
    explained
}

/// Identifies what follows the headers of a captured packet.
fn identify_in_packet<'p>(layouts: &ResponseLayouts<'p>, packet: &[u8], start: usize) -> Explained<'p> {
    let payload = packet.get(start..).unwrap_or_default();
    let mut explained = identify(layouts, payload, &Hint::None, &framings(payload), false);
    explained.remarks.insert(0, format!("skipped {start} bytes of packet headers, as printed by tcpdump -X"));
    explained.start += start;
    explained.end += start;
    explained
}

/// Whether a frame may be a response, and is one that outranks any request with a mistake.
fn is_flawless_response(layouts: &ResponseLayouts<'_>, frame: &[u8], hint: &Hint) -> bool {
    if *hint != Hint::None {
        return false;
    }
    let with_size = framings(frame).into_iter().filter(|framing| framing.form == Form::Complete);
    let ranked = rank(layouts.catalog(), frame, with_size.flat_map(|framing| responses(layouts, frame, framing)));
    ranked.iter().any(|response| Kind::of(response) >= Kind::FlawlessWithSizeAndName)
}

/// Parses `API` or `API:VERSION`.
pub fn api_and_version<'c>(catalog: &'c Catalog, text: &str) -> Option<(&'c Api, Option<i16>)> {
    let (name, version) = match text.split_once(':') {
        Some((name, version)) => (name, Some(version.trim_start_matches('v').parse().ok()?)),
        None => (text, None),
    };
    catalog.api_by_name(name).map(|api| (api, version))
}
