//! `blocked-consumer`: an open transaction keeps a consumer from reading.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (instance, place, block, period @ (start, end)) in cx.ledger.sessions.blocks() {
        let blocked = end.since(start).saturating_sub(cx.ledger.owners.time_without(instance, place, period));
        if blocked >= cx.seconds() {
            let case = cases.add(Subject::of(instance).topic(place.0), &block.responses).filter("api=Fetch");
            case.also(Subject::ALL.place(place)).with("blocked", Duration(blocked)).rank(blocked);
            case.with("stable", block.stable_offset).with("watermark", block.high_watermark).tally.extend_to(end);
        }
    }
}
