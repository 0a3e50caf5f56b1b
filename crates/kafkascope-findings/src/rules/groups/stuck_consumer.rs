//! `stuck-consumer`: a consumer gets records, but doesn't get past them.

use crate::prelude::*;

/// Repetitions of the same commit or fetch.
const MIN_REPEATS: u64 = 4;
/// A consumer that fails on a batch leaves this soon.
const MAX_REACTION: i64 = Time::SECOND;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let is_stuck = |repeats: &Tally| repeats.count >= MIN_REPEATS && repeats.duration() >= cx.seconds();
    for ((instance, place), position) in cx.ledger.positions.all.rows() {
        let (subject, is_committed) = (Subject::of(*instance).topic(place.0), is_stuck(&position.recommits.messages));
        let repeats = if is_committed { &position.recommits } else { &position.refetches };
        let case = if is_stuck(&repeats.messages) {
            cases.add(subject, &repeats.messages).with("offset", repeats.offset).with("is_committed", is_committed)
        } else if let Some((codec, response)) = position.new_codec.as_deref().filter(|_| position.recommits.offset > 0)
            && let Some((left, delivered)) = cx.members.last_departures.get(instance).zip(position.delivered)
            && (0..=MAX_REACTION).contains(&left.since(delivered.time))
        {
            cases.add(subject, response).variant("codec").with("offset", delivered.first).with("codec", codec.name())
        } else {
            continue;
        };
        case.also(Subject::ALL.place(*place)).filter("api in {Fetch, OffsetCommit}").rank(0);
    }
}
