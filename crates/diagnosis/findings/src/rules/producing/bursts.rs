//! Fast bursts of small Produce requests, for `single-records` and `small-batches`.

use kafkascope_models::figure::Figures;
use kafkascope_models::model::{Peers, ProduceBurst};

use crate::prelude::*;

/// Shorter bursts cost too little to matter.
const MIN_REQUESTS: u64 = 100;
/// A margin for records that share a request by chance.
const MAX_PERCENT_BATCHED: u64 = 10;

/// The bursts of small batches that have [`MIN_REQUESTS`], and reach the rule's threshold `per-second`.
pub(super) fn fast<'a>(cx: &'a Context<'_>) -> impl Iterator<Item = (&'a Peers, &'a ProduceBurst)> {
    let min_rate = cx.threshold("per-second");
    cx.producers.bursts_of_small_batches().filter(move |(_, burst)| {
        burst.requests.count >= MIN_REQUESTS && burst.requests.per_second(Duration::ZERO) >= min_rate
    })
}

/// Whether nearly all requests have one record.
pub(super) fn has_single_records(burst: &ProduceBurst) -> bool {
    let batched = burst.requests.count - burst.singles;
    batched * 100 <= burst.requests.count * MAX_PERCENT_BATCHED
}

/// Reports a burst, unless its producer has a longer one.
pub(super) fn report(
    cx: &Context<'_>,
    cases: &mut Cases,
    producer: Instance,
    burst: &ProduceBurst,
    figures: impl Figures,
) {
    let case = cases.add(Subject::of(producer), &burst.requests, figures);
    case.filter("api=Produce type=request").rank(Rank::by(burst.requests.count));
    let is_held_back = is_held_back(cx, producer);
    case.situation("it waits for each record", seen(is_held_back));
    // Libraries send small batches as long as the brokers keep up, and larger ones when they don't.
    if !is_held_back {
        case.severity(Severity::Note);
    }
}

/// Whether a producer spends most of its time waiting for the response to one record after the other. The ages of its
/// records would depend on the clock of the capture.
fn is_held_back(cx: &Context<'_>, instance: Instance) -> bool {
    let Some(client) = cx.description.clients.get(&instance) else { return false };
    let Some(producer) = &client.producer else { return false };
    let requests = &producer.pace.data;
    requests.has_singles() && requests.is_sequential() && requests.gaps.median() < requests.latencies.median()
}
