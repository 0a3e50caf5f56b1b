//! `undelivered-records`: the last attempt to send some records has failed.

use kafkascope_models::model::Aspect;

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let topics = cx.by_writer(|written, mishaps| (&mishaps.failures, written.stream.undelivered()));
    for (subject, (tally, [refused, unanswered])) in topics {
        // A retry may be on any connection of the producer.
        let Some(watched) = cx.watched_since(&tally, Aspect::Messages) else { continue };
        let case = cases.add_absence(subject, &tally, watched).filter("api=Produce").extent(refused + unanswered);
        case.with("records", refused + unanswered).with("refused", some(refused)).with("unanswered", some(unanswered));
    }
}
