//! Puts the decision of the ranking into the words and fields of an answer.

use std::collections::HashSet;

use kafkascope_protocol::dissect::{MIN_RESPONSE_WITH_SECRET, MessageLayout};
use kafkascope_protocol::protocol::{ApiKey, Catalog, SchemaKind, Side};

use super::ranking::{Certainty, Decision, Ranked};
use super::readings::{Basis, Form};
use super::{Candidate, Explained, Finding, Hint, reason, remarks};

/// At most this many readings are listed.
const MAX_CANDIDATES: usize = 5;

/// Explains the bytes as the first of the ranked readings.
pub(super) fn conclude<'p>(catalog: &'p Catalog, bytes: &[u8], hint: &Hint, ranked: &[Ranked<'p>]) -> Explained<'p> {
    let Some(decision) = Decision::new(catalog, hint, ranked) else {
        return Explained::whole(bytes, Finding::Unknown, remarks::unknown(bytes).into_iter().collect());
    };
    let (reading, _) = decision.winner;
    if let (Finding::Unknown, Form::Misread(protocol)) = (reading.finding, reading.form) {
        return Explained::whole(bytes, Finding::Unknown, vec![format!("this looks like {protocol}")]);
    }
    if decision.is_unidentified_body() {
        return unidentified_body(catalog, bytes, &decision);
    }
    let guessed = decision.certainty != Certainty::Sure;
    let finding = if guessed { guessed_finding(catalog, bytes, hint, &decision, ranked) } else { reading.finding };
    let candidates = if guessed { list(catalog, likely(&decision)) } else { Vec::new() };
    let mut remarks = remarks::remarks(catalog, bytes, decision.winner);
    remarks.extend(remarks::other_versions(decision.winner, ranked));
    if decision.is_size_unclear && *hint != Hint::None {
        remarks.push("without the end, it is uncertain whether the first four bytes are a size".to_owned());
    }
    if decision.is_size_ambiguous {
        remarks.push(remarks::ambiguous_size(reading).to_owned());
    }
    // If the user identified the message, the other remarks explain what doesn't match.
    if guessed && (*hint == Hint::None || candidates.len() > 1 || remarks.is_empty()) {
        remarks.push(remarks::guess(&candidates, hint, matches!(finding, Finding::Response(_)), decision.certainty));
    }
    if !guessed {
        remarks.extend(remarks::missing_size(bytes, decision.winner));
    }
    let reason = reason::of_winner(catalog, hint, ranked);
    let stated = faulty_body(catalog, decision.winner);
    Explained { start: reading.start, end: bytes.len(), finding, guessed, candidates, remarks, stated, reason }
}

/// The layout of a body without a header, if it doesn't fit the version that the user has named.
fn faulty_body<'p>(catalog: &'p Catalog, (reading, score): &Ranked<'p>) -> Option<MessageLayout<'p>> {
    if reading.basis != Basis::AskedVersion || reading.has_header() || score.is_exact {
        return None;
    }
    let body = match reading.finding {
        Finding::Message { fit, .. } => return Some(fit.layout),
        Finding::Payload(plan) => plan,
        Finding::Records | Finding::Response(_) | Finding::Unknown => return None,
    };
    let side = match body.kind {
        SchemaKind::Request => Side::Request,
        SchemaKind::Response => Side::Response,
        _ => return None,
    };
    let mut layout = MessageLayout { body: Some(body), has_size: false, ..MessageLayout::unknown(side) };
    layout.flag_possible_secrets(catalog, body.api_key.map(ApiKey));
    Some(layout)
}

/// The winner with its secrets withheld, or only the header of a response if too many are close to it.
fn guessed_finding<'p>(
    catalog: &'p Catalog,
    bytes: &[u8],
    hint: &Hint,
    decision: &Decision<'_, 'p>,
    ranked: &[Ranked<'p>],
) -> Finding<'p> {
    let (reading, score) = decision.winner;
    let Finding::Message { key, version, mut fit } = reading.finding else { return reading.finding };
    // Any of the candidates may be the right one. But a response with a secret isn't tiny, and if it matched exactly,
    // it would have been recognized before.
    let is_cleared = !reading.is_request() && (score.is_exact || bytes.len() < MIN_RESPONSE_WITH_SECRET);
    // A header that has won says what follows it.
    let has_sound_header = reading.basis.is_sound_header();
    let possible: Vec<_> = if has_sound_header { likely(decision).collect() } else { ranked.iter().collect() };
    fit.layout.context.may_hold_secrets |= !is_cleared && possible.iter().any(|(other, _)| other.may_hold_secrets());
    if *hint == Hint::None && !reading.is_request() && decision.rivals.len() >= MAX_CANDIDATES {
        let header = catalog.header(Side::Response, 0);
        return Finding::Response(MessageLayout { header, body: None, ..fit.layout });
    }
    Finding::Message { key, version, fit }
}

/// Lists the bodies that the bytes fit, without decoding them as one.
fn unidentified_body<'p>(catalog: &Catalog, bytes: &[u8], decision: &Decision<'_, 'p>) -> Explained<'p> {
    // One version of each message is enough for the list.
    let mut listed = HashSet::new();
    let exact = likely(decision).filter(|(reading, score)| score.is_exact && listed.insert(reading.schema_name()));
    let candidates = list(catalog, exact);
    let remarks = vec![remarks::unproved_body(&candidates)];
    let reason = "it fits as a body without a header, but nothing proves which one".to_owned();
    Explained { candidates, reason, ..Explained::whole(bytes, Finding::Unknown, remarks) }
}

/// The winner and its rivals.
fn likely<'r, 'p>(decision: &Decision<'r, 'p>) -> impl Iterator<Item = &'r Ranked<'p>> {
    [decision.winner].into_iter().chain(decision.rivals.iter().copied())
}

/// Names the first readings. One schema may have been tried with several framings.
fn list<'r, 'p: 'r>(catalog: &Catalog, readings: impl Iterator<Item = &'r Ranked<'p>>) -> Vec<Candidate> {
    let mut candidates = Vec::new();
    for (reading, _) in readings {
        let candidate = Candidate::new(catalog, reading);
        if candidates.len() < MAX_CANDIDATES && !candidates.contains(&candidate) {
            candidates.push(candidate);
        }
    }
    candidates
}
