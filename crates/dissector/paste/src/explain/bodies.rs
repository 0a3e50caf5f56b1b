//! Identifies the body of a request or response without its header, as the tests of clients and sniffers have them.
//!
//! Nothing in a body says what it is, and any bytes are valid numbers. So it is only named if it fits one message exactly,
//! and its texts or a checksum prove that.

use std::collections::HashSet;

use kafkascope_protocol::dissect::{DecodeBudget, DecodeOutcome, MessageLayout};
use kafkascope_protocol::protocol::{Catalog, Plan, Side};

use super::ranking::CLOSE;
use super::readings::{Form, Reading};
use super::score::Score;
use super::{
    CONVINCING, Candidate, Explained, Finding, Hint, MAX_CANDIDATES, MIN_CODES, MIN_EVIDENCE, Ranked, conclude,
    is_empty_produce, rank, remarks,
};
use crate::notation::frame_length;

/// People paste whole messages and payloads more often than bodies.
const BODY: i32 = -8;
/// Further bytes add nothing to the budget. Most of a large body is records, which count as one value.
const MAX_EARNING: usize = 16 << 10;

/// Explains the bytes as a body, or adds one to the other `guesses`. `None` if those are far likelier.
pub(super) fn explain<'p>(catalog: &'p Catalog, bytes: &[u8], guesses: &[Ranked<'p>]) -> Option<Explained<'p>> {
    if guesses.first().is_some_and(|(reading, score)| reading.form == Form::Complete && score.is_exact) {
        return None;
    }
    let bodies = rank_bodies(catalog, bytes);
    let best @ (reading, score) = bodies.first()?;
    // Every frame fits a body that is only bytes with their length.
    if !is_proved(score) && frame_length(bytes) == Some(bytes.len()) {
        return None;
    }
    let rival = guesses.iter().find(|guess| !is_empty_produce(guess));
    // Nothing confirms the start of a body, so without a checksum it is no surer than the start of a message.
    let rival = rival.map(|(_, rival)| rival).filter(|rival| rival.has_checksum || !score.has_checksum);
    let is_outdone = |rival: &Score| rival.kind > score.kind || rival.bits >= score.bits + CLOSE;
    if !guesses.is_empty() && !is_proved(score) || rival.is_some_and(is_outdone) {
        return None;
    }
    if rival.is_some_and(|rival| rival.bits + CLOSE > score.bits) {
        let mut ranked = guesses.to_vec();
        ranked.insert(1, *best);
        return Some(conclude(catalog, bytes, &Hint::None, &ranked));
    }
    // Texts only prove a body if no other message has them in fields of its own.
    let is_contender = |(other, others): &&Ranked<'_>| {
        let has_same_proof = others.names >= score.names && others.has_checksum == score.has_checksum;
        // Under another name, a secret would be shown.
        others.is_exact && (has_same_proof || other.may_hold_secrets() && !reading.may_hold_secrets())
    };
    let mut contenders: Vec<&Ranked<'_>> = bodies.iter().chain(guesses).filter(is_contender).collect();
    contenders.retain(|contender| !is_empty_produce(contender));
    // One version of each message is enough for the list.
    let mut listed = HashSet::new();
    contenders.retain(|(other, _)| name(other).is_none_or(|name| listed.insert(name)));
    if is_proved(score) && contenders.iter().all(|(other, _)| name(other) == name(reading)) {
        let mut explained = conclude(catalog, bytes, &Hint::None, &bodies);
        explained.remarks.insert(0, "fits exactly as a body without a header".to_owned());
        return Some(explained);
    }
    let candidates: Vec<Candidate> =
        contenders.iter().take(MAX_CANDIDATES).map(|(other, _)| Candidate::new(catalog, other)).collect();
    let remarks = vec![remarks::unproved_body(&candidates)];
    let reason = "it fits as a body without a header, but nothing proves which one".to_owned();
    Some(Explained { candidates, reason, ..Explained::whole(bytes, Finding::Unknown, remarks) })
}

fn is_proved(score: &Score) -> bool {
    score.has_checksum || (score.names > 0 || score.codes >= MIN_CODES) && score.bits >= CONVINCING
}

/// The name of the schema, if the reading is a body or another payload.
fn name<'p>(reading: &Reading<'p>) -> Option<&'p str> {
    match reading.finding {
        Finding::Payload(plan) => Some(&plan.name),
        _ => None,
    }
}

/// The bodies that the bytes fit exactly and with plausible values, the best one first.
fn rank_bodies<'p>(catalog: &'p Catalog, bytes: &[u8]) -> Vec<Ranked<'p>> {
    let mut budget = DecodeBudget::default();
    budget.earn(bytes.len().min(MAX_EARNING));
    let mut readings = Vec::new();
    for (side, body) in all_bodies(catalog).filter(|(_, body)| body.top().min_size as usize <= bytes.len()) {
        // Each layout adds to the budget, because even those that fail at once need some.
        budget.earn(1);
        let layout = MessageLayout { body: Some(body), has_size: false, ..MessageLayout::unknown(side) };
        if budget.check(&layout, bytes).is_some_and(DecodeOutcome::is_exact) {
            let finding = Finding::Payload(body);
            readings.push(Reading { start: 0, form: Form::Unsized, finding, prior: BODY, contradicts_hint: false });
        }
    }
    // A layout that wasn't tried may fit as well.
    if budget.is_spent() {
        return Vec::new();
    }
    let mut ranked = rank(catalog, bytes, readings);
    ranked.retain(|(_, score)| {
        (score.has_checksum || score.bits >= MIN_EVIDENCE)
            && !score.is_odd
            && !score.has_binary_text
            && !score.has_unknown_tags
    });
    ranked
}

/// The bodies of all requests and responses, newer versions first.
fn all_bodies(catalog: &Catalog) -> impl Iterator<Item = (Side, &Plan)> {
    let messages = catalog.apis().into_iter().flat_map(|api| [(api.key, Side::Request), (api.key, Side::Response)]);
    messages.flat_map(move |(key, side)| {
        let known = catalog.api_versions(key, side);
        (known.first..=known.last).rev().filter_map(move |version| Some((side, catalog.api_plan(key, side, version)?)))
    })
}
