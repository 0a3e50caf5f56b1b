//! `limited-producer`: a producer's bottleneck takes at least `percent` of its time, and at least `seconds`.
//!
//! A producer only has a bottleneck if its batches queue up, if it has no time to spare between its requests, if it
//! waits out `linger.ms` with each single record, or if quotas or failures stop it.

use kafkascope_models::model::State;
use kafkascope_models::scene::Limit;

use crate::bottleneck::{add_bottleneck, severe_bottleneck};
use crate::prelude::*;
use crate::rules::network::stall::{Transfer, remedy};

figures! {
    #[fills("Summary")]
    struct Limited {
        percent: u64,
        period: Duration,
        /// A clause that explains the bottleneck.
        limit: String,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (client, producer) in cx.description.producers() {
        let Some(bottleneck) = severe_bottleneck(cx, producer) else { continue };
        let Some(limit) = producer.explain_limit(client) else { continue };
        let figures = Limited { percent: bottleneck.percent(), period: bottleneck.period, limit };
        let case = add_bottleneck(cases, client, producer, bottleneck, figures);
        case.filter("api in {Produce, EndTxn}").variant(advice(bottleneck.limit));
    }
}

/// The variant of advice on the page. The empty name stands for the general advice.
fn advice(limit: Limit) -> &'static str {
    match limit {
        Limit::Responses => "responses",
        Limit::Linger => "linger",
        Limit::Commits => "commits",
        Limit::Transfer(obstacle) => remedy(obstacle.kind, Transfer::Produce),
        Limit::Other(State::RoundTrip | State::Broker) => "queue",
        Limit::FetchSize(_) | Limit::OtherPoll | Limit::Other(_) => "",
    }
}
