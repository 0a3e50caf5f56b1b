//! Decides which readings are close to the winner, and how sure it is.

use std::collections::HashSet;

use kafkascope_protocol::protocol::{Catalog, Plan};

use super::{
    CLOSE, Kind, Ranked, fits_as_asked, fits_without_size, is_cut_request, is_doubtful_produce, is_empty_produce,
};
use crate::explain::readings::{Basis, Form};
use crate::explain::{Finding, Hint};

/// Another reading with about as much evidence of its own makes what the header or the user says doubtful.
const CONTEST: i32 = 4;

/// How far the winner can be trusted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::explain) enum Certainty {
    /// It is what its header or the user says, and the bytes agree.
    Sure,
    /// It is a guess with strong evidence, and nothing else is close.
    Probable,
    /// It has rivals, or little evidence.
    Unsure,
}

/// The result of a ranking.
pub(in crate::explain) struct Decision<'r, 'p> {
    pub(in crate::explain) winner: &'r Ranked<'p>,
    /// The readings that are about as plausible, the best one first.
    pub(in crate::explain) rivals: Vec<&'r Ranked<'p>>,
    pub(in crate::explain) certainty: Certainty,
    /// The end is missing, so nothing proves whether the first four bytes are a size.
    pub(in crate::explain) is_size_unclear: bool,
    /// The first four bytes match as a size, but the version that was named only fits if they are the correlation id.
    pub(in crate::explain) is_size_ambiguous: bool,
}

impl<'r, 'p> Decision<'r, 'p> {
    /// `ranked` has the best reading first. `None` if it is empty.
    pub(in crate::explain) fn new(catalog: &Catalog, hint: &Hint, ranked: &'r [Ranked<'p>]) -> Option<Self> {
        let (winner @ (_, score), others) = ranked.split_first()?;
        // Of readings with the same values, only the best one counts.
        let mut seen = HashSet::from([score.fields]);
        let others: Vec<_> = others.iter().filter(|(_, other)| seen.insert(other.fields)).collect();
        let rivals: Vec<_> = others.iter().copied().filter(|other| is_rival(winner, other)).collect();
        let is_size_unclear = others.iter().any(|other| disputes_size(winner, other));
        let is_size_ambiguous = matches!(hint, Hint::ResponseOf(_, Some(_)))
            && ranked.iter().any(|(reading, _)| reading.form == Form::Complete)
            && ranked.iter().any(fits_without_size)
            && (fits_without_size(winner) || !score.is_exact);
        let is_contested =
            is_size_unclear || is_size_ambiguous || others.iter().any(|other| disputes_version(winner, other));
        let certainty = if !rivals.is_empty() || *hint == Hint::None && has_little_evidence(winner) {
            Certainty::Unsure
        } else if is_contested || !is_as_stated(catalog, hint, winner) {
            Certainty::Probable
        } else {
            Certainty::Sure
        };
        Some(Self { winner, rivals, certainty, is_size_unclear, is_size_ambiguous })
    }

    /// Whether the winner is a body, but might as well be that of another message.
    pub(in crate::explain) fn is_unidentified_body(&self) -> bool {
        let (body, _) = self.winner;
        let is_other_message =
            |(rival, score): &&Ranked<'_>| score.is_exact && rival.schema_name() != body.schema_name();
        body.basis == Basis::Body
            && (Kind::of(self.winner) == Kind::UnprovedBody || self.rivals.iter().any(is_other_message))
    }
}

/// Whether another reading is about as plausible as the winner.
fn is_rival(winner @ (reading, score): &Ranked<'_>, other @ (other_reading, other_score): &Ranked<'_>) -> bool {
    if other_reading.basis == Basis::OtherVersion || fits_as_asked(winner) && other_reading.basis != Basis::AskedVersion
    {
        return false;
    }
    if reading.basis == Basis::Body && explains_body_too(winner, other) {
        return true;
    }
    let is_close = other_score.bits > score.bits - CLOSE;
    match (Kind::of(winner), Kind::of(other)) {
        (kind, other_kind) if kind == other_kind => is_close,
        // Many bodies start with zeros, which pass for the version of a payload.
        (Kind::Flawless, Kind::UnprovedBody) => is_close && !reading.has_header(),
        (_, Kind::UnprovedBody | Kind::Signature) => false,
        // Without a size or a checksum, the start of a longer message may fit by chance.
        (Kind::Flawless | Kind::FlawlessWithName, _) => {
            is_close && other_score.is_sound && !other_score.is_odd && (score.is_exact || other_score.is_exact)
        }
        (Kind::FlawlessWithSizeAndName, Kind::FlawlessWithSize) => is_close,
        // Either mistake explains the request.
        (Kind::RestoredRequest, Kind::RepairedRequest) => reading.schema_name() != other_reading.schema_name(),
        // A response may have a correlation id that reads as an API and a version. The bits of a malformed request
        // say little, because most of its values are misread.
        (Kind::RepairedRequest | Kind::RestoredRequest, Kind::FlawlessWithSizeAndName) => true,
        (Kind::RequestHeader, Kind::FlawlessWithSize) => reading.basis == Basis::Header,
        (Kind::FlawlessWithSizeAndName, Kind::RequestHeader) => !other_reading.is_produce_request(),
        _ => false,
    }
}

/// Texts only prove a body if no other message has them in fields of its own.
fn explains_body_too((body, score): &Ranked<'_>, other @ (reading, other_score): &Ranked<'_>) -> bool {
    let has_same_proof = other_score.names >= score.names && other_score.has_checksum == score.has_checksum;
    // Under another name, a secret would be shown.
    let has_secret = reading.may_hold_secrets() && !body.may_hold_secrets();
    let is_other_message = reading.basis != Basis::Signature && reading.schema_name() != body.schema_name();
    is_other_message && other_score.is_exact && !is_empty_produce(other) && (has_same_proof || has_secret)
}

/// Whether a guess without rivals is still no more than a possibility.
fn has_little_evidence(winner @ (reading, score): &Ranked<'_>) -> bool {
    // Only records make a request large, so such a size is rather misread.
    let has_unlikely_size = matches!(reading.form, Form::Truncated(0x1_0000..)) && !reading.is_produce_request();
    if is_doubtful_produce(winner) || reading.is_request() && has_unlikely_size {
        return true;
    }
    // Text that is read as numbers gives huge ones.
    if reading.is_guessed_response() && !score.has_name() && score.has_huge_number {
        return true;
    }
    if Kind::of(winner) > Kind::Weak {
        return false;
    }
    // Many messages start with a name, so one proves a reading only if all other bytes fit too.
    let needed_names = if (score.is_exact || reading.is_request()) && !score.assumes_mistake { 1 } else { 2 };
    score.is_odd || !score.is_sound || score.names < needed_names
}

/// Whether a reading is as its header or the user says: the bytes match, only their end is missing, or nothing is left to
/// guess.
fn is_as_stated(catalog: &Catalog, hint: &Hint, ranked @ (reading, score): &Ranked<'_>) -> bool {
    if matches!(reading.finding, Finding::Records) {
        return !score.is_odd;
    }
    // Of messages, only requests state what they are.
    if *hint == Hint::None && !reading.is_request() || reading.basis.is_restored_header() {
        return false;
    }
    if let Finding::Message { fit, .. } = reading.finding
        && let Some(body) = fit.layout.body
    {
        let version = |header: Option<&Plan>| header.map(|header| header.version);
        let expected = catalog.header_for(body, fit.layout.side);
        if fit.assumed_version.is_some() || version(fit.layout.header) != version(expected) {
            return false;
        }
    }
    let is_identified = *hint != Hint::None || reading.form == Form::Complete || is_cut_request(ranked);
    // With a version, only the start of a message could be in doubt.
    let has_certain_start = reading.form == Form::Complete || matches!(reading.finding, Finding::Payload(_));
    score.is_exact || score.is_sound && is_identified || reading.basis == Basis::AskedVersion && has_certain_start
}

/// Whether another reading disagrees about the size, and the end that would decide it is missing.
fn disputes_size(winner @ (reading, score): &Ranked<'_>, other @ (other_reading, other_score): &Ranked<'_>) -> bool {
    if score.is_exact || !other_score.is_sound {
        return false;
    }
    match (reading.form, other_reading.form) {
        (Form::Unsized, Form::Truncated(_)) => true,
        (Form::Truncated(_), Form::Unsized) => {
            !reading.is_request() && other_reading.basis != Basis::OtherVersion && is_as_good(other, winner)
        }
        _ => false,
    }
}

/// Whether another version would be preferred, if neither the header nor the user named one.
fn disputes_version(winner @ (reading, score): &Ranked<'_>, other @ (other_reading, other_score): &Ranked<'_>) -> bool {
    other_score.is_exact
        && other_score.has_checksum == score.has_checksum
        && other_reading.form == reading.form
        && is_as_good(other, winner)
}

/// Compares two readings by their contents alone, without their sizes and what the user says.
fn is_as_good((reading, score): &Ranked<'_>, (winner, winner_score): &Ranked<'_>) -> bool {
    score.bits - reading.prior + CONTEST > winner_score.bits - winner.prior
}
