//! Identifies the body of a request or response without its header, as the tests of clients and sniffers have them.
//!
//! Nothing in a body says what it is, and any bytes are valid numbers. So it is only named if it fits one message exactly,
//! and its texts or a checksum prove that.

use std::cmp::Reverse;

use kafkascope_base::sort::SmallCodeSort;
use kafkascope_protocol::dissect::{DecodeBudget, DecodeOutcome, MessageLayout};
use kafkascope_protocol::protocol::{Catalog, Plan, Side};

use super::readings::{Form, Reading};
use super::score::Score;
use super::{CLOSE, CONVINCING, Explained, Finding, Hint, MIN_CODES, MIN_EVIDENCE, Ranked, conclude, rank, remarks};

/// People paste whole messages and payloads more often than bodies.
const BODY: i32 = -8;
/// The bits of a checksum.
const CHECKSUM: i32 = 32;

/// Explains the bytes as a body, unless the best of the other `guesses` is as likely.
pub(super) fn explain<'p>(catalog: &'p Catalog, bytes: &[u8], guesses: &[Ranked<'p>]) -> Option<Explained<'p>> {
    let rival = guesses.first();
    if rival.is_some_and(|(reading, score)| reading.form == Form::Complete && score.is_exact) {
        return None;
    }
    let mut ranked = rank_bodies(catalog, bytes);
    let (best, score) = *ranked.first()?;
    if rival.is_some_and(|(_, rival)| !is_proved(&score) || rival.bits >= score.bits) {
        return None;
    }
    ranked.extend(guesses);
    ranked.small_code_sort_by_key(|(_, score)| Reverse(score.bits));
    let mut close = ranked.iter().take_while(|(_, other)| other.bits > score.bits - CLOSE);
    let is_alone = close.all(|(other, _)| name(other) == name(&best));
    // Under another name, a secret would be shown.
    let may_show_secret =
        !best.may_hold_secrets() && ranked.iter().any(|(other, score)| score.is_exact && other.may_hold_secrets());
    let mut explained = conclude(catalog, bytes, &Hint::None, &ranked);
    if is_proved(&score) && is_alone && !may_show_secret {
        explained.remarks.insert(0, "fits exactly as a body without a header".to_owned());
        return Some(explained);
    }
    let remark = remarks::unproved_body(&explained.candidates);
    let reason = "it fits as a body without a header, but nothing proves which one".to_owned();
    Some(Explained {
        candidates: explained.candidates,
        reason,
        ..Explained::whole(bytes, Finding::Unknown, vec![remark])
    })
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
    budget.earn(bytes.len());
    let mut readings = Vec::new();
    for (side, body) in all_bodies(catalog).filter(|(_, body)| body.top().min_size as usize <= bytes.len()) {
        // Each layout adds to the budget, because even those that fail at once need some.
        budget.earn(1);
        let layout = MessageLayout { body: Some(body), has_size: false, ..MessageLayout::unknown(side) };
        if budget.check(&layout, bytes).is_some_and(DecodeOutcome::is_exact) {
            readings.push(Reading { start: 0, form: Form::Unsized, finding: Finding::Payload(body), prior: BODY });
        }
    }
    // A layout that wasn't tried may fit as well.
    if budget.is_spent() {
        return Vec::new();
    }
    let mut ranked = rank(catalog, bytes, readings);
    for (_, score) in ranked.iter_mut().filter(|(_, score)| score.has_checksum) {
        score.bits += CHECKSUM;
    }
    ranked.retain(|(_, score)| {
        score.bits >= MIN_EVIDENCE && !score.is_odd && !score.has_binary_text && !score.has_unknown_tags
    });
    ranked.small_code_sort_by_key(|(_, score)| Reverse(score.bits));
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
