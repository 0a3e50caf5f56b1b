//! Decides which reading wins, which others are close to it, and how sure that is. No other place does.
//!
//! 1. If the user or a request has named a version, no other version wins.
//! 2. The [`Kind`] of evidence decides next.
//! 3. Within a kind, a reading that fits in the version that was named comes first.
//! 4. Only then do the counts of plausible elements matter: names, lengths and known codes. A wrong reading can collect
//!    any number of these, as when it takes records for a long array of small numbers.
//!
//! Readings that nothing speaks for don't take part at all; `admission` says which. `split` weighs one message against
//! several frames.

mod admission;
mod decision;
pub(super) mod split;

use std::cmp::Reverse;

use kafkascope_protocol::protocol::Catalog;

pub(super) use self::decision::{Certainty, Decision};
use super::readings::{Basis, Form, Reading};
use super::score::{Score, sample};
use super::stated::Stated;
use super::{Finding, Hint};

/// A reading with its score.
pub(super) type Ranked<'p> = (Reading<'p>, Score);

/// At most this many readings whose samples fit are decoded to their end, which keeps the work linear.
const MAX_COMPLETED: usize = 16;
/// Readings of one kind whose evidence differs by less than this many bits are equally plausible.
const CLOSE: i32 = 12;
/// Evidence that is never accidental, such as several names and matching counts.
const CONVINCING: i32 = 40;

/// The kinds of evidence for a reading, from the weakest to the strongest. A flawless reading fits every byte, has no
/// fault and no impossible value, and assumes no mistake.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    /// It fits as a body without a header, but nothing proves that.
    UnprovedBody,
    /// It isn't flawless, or it has only what nearly any bytes fit: numbers, without a size before them.
    Weak,
    /// It isn't flawless, but has a batch with a valid checksum.
    FlawedWithChecksum,
    /// It is flawless, or it is the faultless start of a request.
    Flawless,
    /// The bytes start like another protocol, a packet or a usual batch.
    Signature,
    /// It is flawless, and has a name.
    FlawlessWithName,
    /// It is flawless, and starts with its size, which matches.
    FlawlessWithSize,
    /// It has a real API and version, whatever follows. Few correlation ids look like these, unless the API is Produce.
    RequestHeader,
    /// It is flawless, and has both a size that matches and a name.
    FlawlessWithSizeAndName,
    /// It has a real API and version, and one known mistake explains it.
    RepairedRequest,
    /// It is a request that fits exactly after a correction of its API key or version.
    RestoredRequest,
    /// It is a request that fits exactly as its header says, however unusual its values are.
    ExactRequest,
    /// It has a batch with a valid checksum, and no fault but that its end is missing.
    CutWithChecksum,
    /// It is flawless and has a batch with a valid checksum, or it is batches and starts with such a one.
    FlawlessWithChecksum,
}

impl Kind {
    pub(super) fn of(ranked @ (reading, score): &Ranked<'_>) -> Self {
        let by_contents = Self::of_contents(ranked);
        match reading.basis {
            Basis::Signature if score.has_checksum => Self::FlawlessWithChecksum,
            Basis::Signature if score.is_odd => Self::Weak,
            Basis::Signature => Self::Signature,
            Basis::Body if !is_proved_body(score) => Self::UnprovedBody,
            Basis::LostByte | Basis::SwappedHeader => Self::RestoredRequest,
            _ if is_exact_request(ranked) => by_contents.max(Self::ExactRequest),
            Basis::KnownMistake => by_contents.max(Self::RepairedRequest),
            Basis::ConfirmedHeader | Basis::Header => by_contents.max(Self::RequestHeader),
            _ => by_contents,
        }
    }

    /// The evidence that decoding has found.
    fn of_contents(ranked @ (reading, score): &Ranked<'_>) -> Self {
        // If the user has named the API, a frame that fits exactly is no accident, whatever its values are.
        let is_named_frame =
            matches!(reading.basis, Basis::Api | Basis::OtherVersion) && reading.form == Form::Complete;
        let has_flaw = !score.is_sound || score.is_odd && !is_named_frame || score.assumes_mistake;
        let ends_too_early = score.is_exact && !reading.is_whole();
        if (has_flaw || ends_too_early) && !fits_as_asked(ranked) {
            return if score.has_checksum { Self::FlawedWithChecksum } else { Self::Weak };
        }
        if reading.is_request() && !reading.has_schema() {
            return if is_named_unknown_request(ranked) { Self::FlawlessWithSize } else { Self::Weak };
        }
        if score.is_exact {
            return Self::of_flawless(ranked);
        }
        if score.has_checksum {
            Self::CutWithChecksum
        } else if is_start_of_request(ranked) {
            Self::Flawless
        } else {
            Self::Weak
        }
    }

    fn of_flawless(ranked @ (reading, score): &Ranked<'_>) -> Self {
        if score.has_checksum {
            return Self::FlawlessWithChecksum;
        }
        let has_size = reading.form == Form::Complete;
        if is_empty_produce(ranked) {
            return if has_size { Self::Flawless } else { Self::Weak };
        }
        // The user's word is as good as a name.
        let has_name = score.has_name() || fits_as_asked(ranked);
        match (has_size, has_name) {
            (true, true) => Self::FlawlessWithSizeAndName,
            (true, false) => Self::FlawlessWithSize,
            // The start of the asked version often fits another one, if its size is taken for a correlation id.
            _ if reading.basis == Basis::OtherVersion => Self::Weak,
            (false, true) => Self::FlawlessWithName,
            (false, false) if reading.is_guessed_response() => Self::Weak,
            (false, false) => Self::Flawless,
        }
    }
}

/// The place of a reading in the order. The fields are compared from the first to the last.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    kind: Kind,
    fits_as_asked: bool,
    bits: i32,
}

impl Rank {
    fn of(ranked @ (reading, score): &Ranked<'_>) -> Self {
        // Nothing confirms where a body starts, so it has to be clearly better than a message.
        let handicap = if reading.basis == Basis::Body { CLOSE } else { 0 };
        Self { kind: Kind::of(ranked), fits_as_asked: fits_as_asked(ranked), bits: score.bits - handicap }
    }
}

/// Scores readings and sorts them, the best one first.
pub(super) fn rank<'p>(
    catalog: &'p Catalog,
    bytes: &[u8],
    readings: impl IntoIterator<Item = Reading<'p>>,
) -> Vec<Ranked<'p>> {
    let mut ranked: Vec<_> = readings.into_iter().map(|reading| (reading, sample(catalog, &reading, bytes))).collect();
    let mut sampled: Vec<&mut Ranked<'_>> = ranked.iter_mut().filter(|(_, score)| score.is_sample).collect();
    sampled.sort_by_cached_key(|ranked| {
        let (reading, score) = &**ranked;
        Reverse((Kind::of(ranked), reading.form == Form::Complete, score.bits))
    });
    for (reading, score) in sampled.into_iter().take(MAX_COMPLETED) {
        score.complete(reading, bytes);
    }
    ranked.retain(|ranked| !admission::blames_sender_without_proof(catalog, ranked));
    in_order(ranked)
}

/// Sorts all candidates that may take part, the best one first. `stated` is what their header or the user says.
pub(super) fn rank_candidates<'p>(
    bytes: &[u8],
    hint: &Hint,
    mut candidates: Vec<Ranked<'p>>,
    stated: Option<&Stated<'p>>,
) -> Vec<Ranked<'p>> {
    admission::retain_admitted(bytes, hint, &mut candidates, stated);
    let ranked = in_order(candidates);
    if matches!(hint, Hint::ResponseOf(_, Some(_))) { with_asked_version_first(ranked) } else { ranked }
}

/// Lets the version that was named win, however badly it fits. Other versions only stay if they fit exactly, so that a
/// note can name them.
pub(super) fn with_asked_version_first(mut ranked: Vec<Ranked<'_>>) -> Vec<Ranked<'_>> {
    ranked.retain(|(reading, score)| reading.basis != Basis::OtherVersion || score.is_exact);
    let Some(winner) = asked_winner(&ranked) else { return Vec::new() };
    if let Some(before) = ranked.get_mut(..=winner) {
        before.rotate_right(1);
    }
    ranked
}

/// The position of the reading in the named version that starts where the message does.
fn asked_winner(ranked: &[Ranked<'_>]) -> Option<usize> {
    let is_asked = |reading: &Reading<'_>| reading.basis != Basis::OtherVersion;
    let (best, best_score) = ranked.first()?;
    // A size that matches only counts against a reading that fits if another version fits with it.
    if (!best_score.is_exact || best_score.assumes_mistake)
        && let Some(exact) = ranked.iter().position(fits_without_size)
    {
        return Some(exact);
    }
    let has_doubtful_size =
        best.form == Form::WrongSize || matches!(best.form, Form::Truncated(_)) && !best_score.is_sound;
    let fitting = ranked.iter().map(|(reading, _)| reading).find(|reading| !is_asked(reading));
    let guide = if has_doubtful_size { fitting.unwrap_or(best) } else { best };
    let starts_alike =
        |reading: &Reading<'_>| reading.has_framing_of(guide) && reading.has_header() == guide.has_header();
    let with_same_start = ranked.iter().position(|(reading, _)| is_asked(reading) && starts_alike(reading));
    with_same_start.or_else(|| ranked.iter().position(|(reading, _)| is_asked(reading)))
}

/// Whether it is a response in the named version that starts with its correlation id, and fits every byte.
fn fits_without_size((reading, score): &Ranked<'_>) -> bool {
    let is_unsized_response = reading.form == Form::Unsized && reading.has_header();
    is_unsized_response && reading.basis != Basis::OtherVersion && score.is_exact && !score.assumes_mistake
}

fn in_order(mut ranked: Vec<Ranked<'_>>) -> Vec<Ranked<'_>> {
    ranked.sort_by_cached_key(|ranked| Reverse(Rank::of(ranked)));
    ranked
}

/// Whether a request identifies itself: its header is valid and its body matches all bytes. No guess can beat that.
pub(super) fn is_exact_request(ranked @ (reading, score): &Ranked<'_>) -> bool {
    let Finding::Message { fit, .. } = reading.finding else { return false };
    if !reading.is_request() || !score.is_exact || !reading.is_whole() || score.assumes_mistake {
        return false;
    }
    match fit.assumed_version {
        None => reading.has_schema() && !is_empty_produce(ranked),
        // The correlation id of a response reads as API key 0 and a version that is newer than all.
        Some(_) => reading.form == Form::Complete && !reading.is_produce_request(),
    }
}

/// Whether it fits every byte in the version that the user has asked for, however unusual its values are.
fn fits_as_asked((reading, score): &Ranked<'_>) -> bool {
    // A version mustn't fit only because it takes a header for its first fields.
    let is_whole = reading.form == Form::Unsized || reading.form == Form::Complete && reading.has_header();
    reading.basis == Basis::AskedVersion && is_whole && score.is_exact
}

/// Nothing in a body says what it is, and any bytes are valid numbers. Only its texts or a checksum prove it.
fn is_proved_body(score: &Score) -> bool {
    score.has_checksum || score.has_name() && score.bits >= CONVINCING
}

/// Whether a request of an unknown API or version has a size that matches and a client id. Its body can't have a fault.
fn is_named_unknown_request((reading, score): &Ranked<'_>) -> bool {
    // Any correlation id of a response reads as an unknown version of Produce, and a topic may pass for the client id.
    !reading.is_produce_request() && reading.form == Form::Complete && score.names > 0
}

/// Whether a sound reading without its end has a request's header, and a size or a client id to confirm that.
fn is_start_of_request(ranked @ (reading, score): &Ranked<'_>) -> bool {
    match reading.form {
        Form::Truncated(_) => is_cut_request(ranked),
        Form::Unsized => {
            reading.is_request() && reading.has_schema() && score.names > 0 && !is_doubtful_produce(ranked)
        }
        _ => false,
    }
}

/// Whether the bytes are the start of a request: a size, a known API and version, and nothing that contradicts them.
fn is_cut_request(ranked @ (reading, score): &Ranked<'_>) -> bool {
    let (Finding::Message { fit, .. }, Form::Truncated(missing)) = (reading.finding, reading.form) else {
        return false;
    };
    let is_known = reading.is_request() && reading.has_schema() && fit.assumed_version.is_none();
    // Many payloads start with a version, which may look like a large size.
    let has_size = missing < 1 << 12 || score.names > 0;
    is_known && has_size && score.is_sound && !score.is_exact && !is_doubtful_produce(ranked)
}

/// Whether a reading is a Produce request without a batch, and with at most one name. Many responses fit that exactly,
/// because a small correlation id reads as API key 0 and a version.
fn is_empty_produce((reading, score): &Ranked<'_>) -> bool {
    reading.is_produce_request() && !score.has_checksum && score.names <= 1
}

/// Whether a reading is a Produce request with too few names. A response with a small correlation id starts like one,
/// with its topic in place of the client id.
fn is_doubtful_produce((reading, score): &Ranked<'_>) -> bool {
    let is_whole = score.is_exact || reading.form == Form::Complete;
    let needed_names = if is_whole && reading.has_schema() { 1 } else { 2 };
    reading.is_produce_request() && !reading.basis.is_sound_header() && score.names < needed_names
}
