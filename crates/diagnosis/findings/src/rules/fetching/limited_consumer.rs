//! `limited-consumer`: a consumer's bottleneck takes at least `percent` of its time, and at least `seconds`.
//!
//! A consumer only has a bottleneck if it is behind, or if quotas, failures or another broker's long poll stop it. It is
//! a warning if the consumer commits each record, or spends half of its time in the round trips of size-limited fetches.

use kafkascope_models::model::State;
use kafkascope_models::scene::{FetchLimit, Limit, Role};

use crate::bottleneck::{add_bottleneck, severe_bottleneck};
use crate::prelude::*;
use crate::rules::network::stall::{Transfer, remedy};

/// With this share of its time in round trips, larger fetches could make a consumer twice as fast.
const WASTEFUL_ROUND_TRIP_PERCENT: u64 = 50;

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
    for (client, consumer) in cx.description.consumers() {
        let Some(bottleneck) = severe_bottleneck(cx, consumer) else { continue };
        let Some(limit) = consumer.explain_limit(client) else { continue };
        let figures = Limited { percent: bottleneck.percent(), period: bottleneck.period, limit };
        let case = add_bottleneck(cases, client, consumer, bottleneck, figures);
        case.filter("api in {Fetch, OffsetCommit}").variant(advice(bottleneck.limit));
        if is_avoidable(bottleneck.limit, consumer) {
            case.severity(Severity::Warning);
        }
    }
}

/// The variant of advice on the page. The empty name stands for the general advice.
fn advice(limit: Limit) -> &'static str {
    match limit {
        Limit::Commits => "commits",
        Limit::FetchSize(FetchLimit::Response) => "response",
        Limit::FetchSize(FetchLimit::Partition) => "partition",
        Limit::Transfer(obstacle) => remedy(obstacle.kind, Transfer::Fetch),
        Limit::Other(State::Paused) => "paused",
        Limit::OtherPoll => "poll",
        Limit::Responses | Limit::Linger | Limit::Other(_) => "",
    }
}

/// Whether a simple change to the consumer would remove the bottleneck.
fn is_avoidable(limit: Limit, consumer: &Role<'_>) -> bool {
    match limit {
        Limit::Commits => consumer.pace.steps.median() == Some(1),
        Limit::FetchSize(_) => {
            consumer.time.percent(consumer.time.get(State::RoundTrip)) >= WASTEFUL_ROUND_TRIP_PERCENT
        }
        _ => false,
    }
}
