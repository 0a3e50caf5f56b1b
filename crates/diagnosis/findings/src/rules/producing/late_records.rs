//! `late-records`: records are old when a producer sends them, or a broker holds them for a consumer.
//!
//! - A producer steadily sends records `milliseconds` or more after their timestamps, although it has no backlog.
//! - Otherwise, it has held a single record [`OUTLIER_FACTOR`] times as long.
//! - Most fetches that bring a consumer records wait for a `fetch.max.wait.ms` of `milliseconds` or more, because the
//!   records are less than `fetch.min.bytes`.
//!
//! A producer only counts if its timestamps can be believed, and lingering isn't its bottleneck.

use kafkascope_models::scene::{Limit, Profile, Role};

use crate::prelude::*;

/// A margin, because any producer delays a record now and then, as when it connects or looks up a leader.
const OUTLIER_FACTOR: i64 = 20;
/// A timer such as `linger.ms` gives similar waits. These margins say how many it takes, and how much they may differ.
const MIN_STEADY_REQUESTS: u64 = 5;
const STEADY_TOLERANCE_PERCENT: i64 = 50;
/// The fetch with the last records of a backlog is underfilled for any consumer with a high `fetch.min.bytes`.
const MIN_UNDERFILLED_FETCHES: u64 = 2;
/// The default of `fetch.max.wait.ms`. Whoever raises `fetch.min.bytes` asks for this wait.
const DEFAULT_FETCH_WAIT: Duration = Duration::from_milliseconds(500);

figures! {
    #[fills("Summary")]
    struct SteadyWait { median: Duration, requests: u64 }

    #[fills("Summary: held")]
    struct HeldRecord {
        longest: Duration,
        /// How much younger the youngest record of its batch is.
        span: Option<Duration>,
    }

    #[fills("Summary: underfilled")]
    struct UnderfilledFetches { wait: Duration, fetches: u64, bytes: i64 }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let min_wait = cx.duration_threshold("milliseconds");
    for (client, producer) in cx.description.producers() {
        // If lingering is its bottleneck, that is a matter for `limited-producer`.
        if !matches!(producer.time.limit(), Some(Limit::Linger)) {
            check_producer(cases, client, producer, min_wait);
        }
    }
    for (client, consumer) in cx.description.consumers() {
        check_consumer(cases, client, consumer, min_wait);
    }
}

fn check_producer(cases: &mut Cases, client: &Profile<'_>, producer: &Role<'_>, min_wait: Duration) {
    let ages = &producer.pace.ages;
    let Some(oldest) = &ages.oldest else { return };
    let subject = Subject::of(client.instance);
    if let Some(median) = steady_wait(producer)
        && median >= min_wait
    {
        let figures = SteadyWait { median, requests: ages.requests.count };
        let case = cases.add(subject, &producer.pace.data.requests, figures);
        case.filter("api=Produce type=request").extent(median).may_begin_as_late_as(oldest.request.first());
    } else if let Some(longest) = ages.requests.max
        && longest >= min_wait * OUTLIER_FACTOR
        && ages.is_wait(longest)
    {
        let span = (oldest.batch_span >= min_wait).then_some(oldest.batch_span);
        let case = cases.add(subject, &oldest.request, HeldRecord { longest, span });
        case.filter("api=Produce type=request").extent(longest);
    }
}

/// The usual age of the oldest record in a request, if that is time spent in the producer, and not in a backlog.
fn steady_wait(producer: &Role<'_>) -> Option<Duration> {
    let ages = &producer.pace.ages;
    if !producer.time.has_queue_times || ages.are_queued() {
        return None;
    }
    ages.requests.steady(MIN_STEADY_REQUESTS, STEADY_TOLERANCE_PERCENT)
}

fn check_consumer(cases: &mut Cases, client: &Profile<'_>, consumer: &Role<'_>, min_wait: Duration) {
    let underfilled = &consumer.pace.underfilled;
    let fetches = consumer.pace.data.requests.count;
    let is_majority = underfilled.count * 2 > fetches;
    let wait = Duration::from_milliseconds(client.number("fetch.max.wait.ms").unwrap_or(0));
    if underfilled.count < MIN_UNDERFILLED_FETCHES || !is_majority || wait < min_wait {
        return;
    }
    let figures = UnderfilledFetches { wait, fetches, bytes: client.number("fetch.min.bytes").unwrap_or(0) };
    let case = cases.add(Subject::of(client.instance), underfilled, figures).filter("api=Fetch");
    case.is_prominent = wait > DEFAULT_FETCH_WAIT;
}
