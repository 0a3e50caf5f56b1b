//! The order of readings. This is the only place that decides it.
//!
//! 1. The [`Kind`] of evidence decides first.
//! 2. Among readings that fit every byte, the version that the user has asked for comes next.
//! 3. Only then do the counts of plausible elements matter: names, lengths and known codes. A wrong reading can collect any
//!    number of these, as when it takes records for a long array of small numbers.

use std::cmp::Reverse;
use std::collections::HashSet;

use kafkascope_base::sort::SmallCodeSort;
use kafkascope_protocol::protocol::Catalog;

use super::readings::{Form, Reading};
use super::score::{Score, sample};
use super::{Hint, is_cut_request, is_doubtful_produce, remarks};

/// The kinds of evidence for a reading, from the weakest to the strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    /// It is malformed, its end is missing, or it only fits if its sender or the user has made a mistake.
    Flawed,
    /// It is malformed, but has a batch with a valid checksum.
    FlawedWithChecksum,
    /// It fits every byte without a fault, or is the faultless start of a request, whose header says what it is.
    Flawless,
    /// It fits every byte without a fault, and starts with its size, which matches.
    FlawlessWithSize,
    /// It has a batch with a valid checksum, and no fault but that its end is missing.
    CutWithChecksum,
    /// It fits every byte without a fault, and has a batch with a valid checksum.
    FlawlessWithChecksum,
}

impl Kind {
    pub(super) fn of(catalog: &Catalog, reading: &Reading<'_>, score: &Score, bytes: &[u8]) -> Self {
        let has_fault = !score.is_sound || score.is_odd || reading.assumes_mistake(catalog, bytes);
        let is_whole = matches!(reading.form, Form::Complete | Form::Unsized);
        if has_fault || score.is_exact && !is_whole {
            return if score.has_checksum { Self::FlawedWithChecksum } else { Self::Flawed };
        }
        match (score.is_exact, score.has_checksum) {
            (true, true) => Self::FlawlessWithChecksum,
            (false, true) => Self::CutWithChecksum,
            (true, false) if reading.form == Form::Complete => Self::FlawlessWithSize,
            // The start of the named version often fits another one, if its size is taken for a correlation id.
            (true, false) if reading.contradicts_hint => Self::Flawed,
            (true, false) => Self::Flawless,
            (false, false) if is_request_without_schema(reading, score) => Self::FlawlessWithSize,
            (false, false) if is_start_of_request(&(*reading, *score)) => Self::Flawless,
            (false, false) => Self::Flawed,
        }
    }
}

/// Whether a request of an unknown API or version has a size that matches and a client id. Its body can't have a fault.
fn is_request_without_schema(reading: &Reading<'_>, score: &Score) -> bool {
    // Any correlation id of a response reads as an unknown version of Produce, and a topic may pass for the client id.
    let is_request = reading.is_request() && !reading.is_produce_request();
    is_request && !reading.has_schema() && reading.form == Form::Complete && score.names > 0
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

/// A reading with its score.
pub(super) type Ranked<'p> = (Reading<'p>, Score);

/// At most this many readings whose samples fit are decoded to their end, which keeps the work linear.
const MAX_COMPLETED: usize = 16;
/// Readings of one kind whose evidence differs by less than this many bits are equally plausible.
pub(super) const CLOSE: i32 = 12;

/// Scores all readings and sorts them, the best one first. Of readings with the same values, only the first is kept.
pub(super) fn rank<'p>(
    catalog: &'p Catalog,
    bytes: &[u8],
    readings: impl IntoIterator<Item = Reading<'p>>,
) -> Vec<Ranked<'p>> {
    let mut ranked: Vec<_> = readings.into_iter().map(|reading| (reading, sample(catalog, &reading, bytes))).collect();
    let mut sampled: Vec<&mut Ranked<'_>> = ranked.iter_mut().filter(|(_, score)| score.is_sample).collect();
    sampled
        .small_code_sort_by_key(|(reading, score)| Reverse((score.kind, reading.form == Form::Complete, score.bits)));
    for (reading, score) in sampled.into_iter().take(MAX_COMPLETED) {
        score.complete(catalog, reading, bytes);
    }
    // To say that the sender is wrong, a reading must explain every byte.
    ranked.retain(|(reading, score)| {
        let blames_sender = reading.overrules_version(catalog) || reading.has_wrong_header(catalog);
        !blames_sender || score.is_exact && !score.has_unknown_tags
    });
    sort(&mut ranked);
    let mut seen = HashSet::new();
    ranked.retain(|(_, score)| seen.insert(score.fields));
    ranked
}

pub(super) fn sort(ranked: &mut [Ranked<'_>]) {
    ranked.small_code_sort_by_key(|(_, score)| Reverse((score.kind, score.bits)));
}

/// Lets the version that the user has asked for win if it fits exactly, however unusual its values are.
pub(super) fn prefer_asked_version(catalog: &Catalog, hint: &Hint, ranked: &mut Vec<Ranked<'_>>) {
    let (Hint::ResponseOf(_, Some(_)) | Hint::Payload(_, Some(_)), Some(&(best, best_score))) = (hint, ranked.first())
    else {
        return;
    };
    // A version mustn't fit only because it takes a size or a header for its first fields.
    let is_start_known = best_score.is_exact
        || best.form == Form::Complete
        || best_score.is_sound && remarks::other_version(hint, &best).is_none();
    let asked = ranked.iter().position(|(reading, score)| {
        let has_same_start = reading.form == best.form && (reading.has_header() || !best.has_header());
        let is_whole = reading.form == Form::Unsized || reading.form == Form::Complete && reading.has_header();
        let is_as_asked = remarks::other_version(hint, reading).is_none() && !reading.has_wrong_header(catalog);
        let is_proved_alike = score.has_checksum == best_score.has_checksum;
        is_as_asked && is_whole && score.is_exact && is_proved_alike && (has_same_start || !is_start_known)
    });
    if let Some(position @ 1..) = asked {
        ranked.swap(0, position);
        ranked.truncate(1);
    }
}

/// The best reading, and those that are about as plausible.
pub(super) fn plausible<'r, 'p>(ranked: &'r [Ranked<'p>]) -> Vec<&'r Ranked<'p>> {
    let Some((_, best)) = ranked.first() else { return Vec::new() };
    // Without a size or a checksum, the start of a longer message may fit by chance.
    let is_rival = |other: &Score| other.kind == best.kind || best.kind == Kind::Flawless && other.is_sound;
    ranked.iter().filter(|(_, other)| is_rival(other) && other.bits > best.bits - CLOSE).collect()
}
