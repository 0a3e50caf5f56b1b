//! The lines about the times of a producer or consumer. Each has one measurement.

use kafkascope_base::duration::Duration;
use kafkascope_base::units::{self, amount};
use kafkascope_document::Section;
use kafkascope_models::model::{Nanoseconds, RecordAges, Times, Timestamp};
use kafkascope_models::scene::{Profile, Role};
use kafkascope_protocol::protocol::ApiKey;

use crate::describe::facts::Facts;
use crate::wording::{brief, counted, joined, number};

/// The mean gap between commits may differ from their usual interval by one part in this many.
const TOLERANCE_ONE_IN: i64 = 4;
/// A gap of this many intervals is a pause.
const MIN_PAUSE_INTERVALS: i64 = 2;

/// `median 6.2 ms, at most 36 ms`.
fn spread(times: &Times<impl Nanoseconds>) -> Option<String> {
    let median = brief(times.median()?);
    let max = brief(times.max?);
    Some(if times.count == 1 { max } else { format!("median {median}, at most {max}") })
}

/// `median between 12 ms and 110 ms, at most 140 ms`.
fn spread_of_records(ages: &RecordAges) -> Option<String> {
    /// A narrower range than one in so many of its value is within the precision of the median.
    const PRECISION: i64 = 50;

    let (lowest, highest) = ages.median_range()?.into_inner();
    let median = if highest.excess_over(lowest) <= highest.abs() / PRECISION || brief(lowest) == brief(highest) {
        brief(highest)
    } else {
        format!("between {} and {}", brief(lowest), brief(highest))
    };
    Some(format!("median {median}, at most {}", brief(ages.max()?)))
}

pub(super) fn add_of_producer(facts: &Facts<'_>, producer: &Role<'_>, section: &mut Section) {
    if let Some(latency) = spread(&producer.pace.write_latencies) {
        section.add("latency", format!("Produce responses: {latency}"));
    }
    if !facts.is_brief() {
        section.add_all("latency", round_trip(producer));
    }
    let ages = &producer.pace.ages;
    if let Some(age) = spread(&ages.batches) {
        section.add("latency", format!("age of a batch's first record when first sent: {age}"));
    }
    if producer.time.has_queue_times && ages.are_queued() {
        section.add("latency", "most batches probably wait behind earlier ones".to_owned());
    }
    add_timestamps(producer, section);
}

pub(super) fn add_of_consumer(facts: &Facts<'_>, consumer: &Role<'_>, section: &mut Section) {
    if let Some(age) = spread_of_records(&consumer.pace.ages.fetched) {
        section.add("latency", format!("age of records when first fetched: {age}"));
    }
    if !facts.is_brief() {
        section.add_all("latency", round_trip(consumer));
        section.add_all("latency", underfilled_fetches(consumer));
    }
    add_timestamps(consumer, section);
}

fn round_trip(role: &Role<'_>) -> Option<String> {
    let time = role.time.handshake_round_trip.filter(|time| *time >= Duration::MILLISECOND)?;
    Some(format!("round trip in the TCP handshake: {}", brief(time)))
}

fn underfilled_fetches(consumer: &Role<'_>) -> Option<String> {
    let count = consumer.pace.underfilled.count;
    (count > 0)
        .then(|| format!("the broker had records for {}, but waited for more bytes", amount(count, "Fetch request")))
}

fn add_timestamps(role: &Role<'_>, section: &mut Section) {
    let ages = &role.pace.ages;
    if let Some(odd) = &ages.implausible {
        let what = match odd.kind {
            Timestamp::Unit(unit) => format!("looks like {unit}"),
            Timestamp::Future => "is ahead of the capture's clock".to_owned(),
            Timestamp::Expired => "is older than 7 days".to_owned(),
        };
        let batches = units::counted(odd.batches.count, "batch begins", "batches begin");
        section.add("timestamps", format!("{batches} with an implausible one, such as {}, which {what}", odd.date()));
    }
    let [in_format_0, in_format_1] = ages.legacy;
    if in_format_0 > 0 {
        section.add("format", "some records are in format 0, which has no timestamps and headers".to_owned());
    }
    if in_format_1 > 0 {
        section.add("format", "some records are in format 1, which has no headers".to_owned());
    }
}

pub(super) fn commits(client: &Profile<'_>, consumer: &Role<'_>) -> Option<String> {
    let requests = &consumer.pace.commits.requests;
    let gaps = i64::try_from(requests.count).ok().filter(|count| *count > 1).map(|count| count - 1);
    let mean_gap = gaps.map(|gaps| requests.duration() / gaps);
    // "Every" must fit their number. It doesn't if they come in bursts, with one for each partition.
    let fits =
        |interval: &Duration| mean_gap.is_some_and(|gap| gap.abs_diff(*interval) <= *interval / TOLERANCE_ONE_IN);
    let has_no_pause = |interval: &Duration| consumer.pace.commits.gaps.max < Some(*interval * MIN_PAUSE_INTERVALS);
    let refused = client.refusals(ApiKey::OFFSET_COMMIT);
    let interval = if refused == 0 { client.commit_interval().filter(fits).filter(has_no_pause) } else { None };
    commit_line(client, consumer, "commit", refused, interval)
}

pub(super) fn transactions(client: &Profile<'_>, producer: &Role<'_>) -> Option<String> {
    let refused = counted(client.refusals(ApiKey::END_TXN), "EndTxn refused");
    let line = joined([commit_line(client, producer, "transaction", 0, None), refused]);
    (!line.is_empty()).then_some(line)
}

/// `None` if no commit was answered.
fn commit_line(
    client: &Profile<'_>,
    role: &Role<'_>,
    noun: &str,
    refused: u64,
    interval: Option<Duration>,
) -> Option<String> {
    let Some(latency) = role.pace.commits.latencies.median() else {
        return (refused > 0).then(|| format!("{} refused, none accepted", amount(refused, noun)));
    };
    let count = role.pace.commits.requests.count;
    let outcomes = match role.pace.aborts {
        0 if refused > 0 => format!("{} accepted", amount(count, noun)),
        0 => amount(count, noun),
        aborts => format!("{} committed and {} aborted", amount(count.saturating_sub(aborts), noun), number(aborts)),
    };
    // The steps and the latencies are those of the accepted commits.
    let is_stuck = refused == 0 && role.pace.steps.max == Some(0) && client.advance == 0 && client.retreats == 0;
    Some(joined([
        Some(outcomes),
        is_stuck.then(|| "always of the same offsets".to_owned()),
        interval.map(|interval| format!("every {}", brief(interval))),
        Some(format!("answered in {}{}", if count > 1 { "a median of " } else { "" }, brief(latency))),
        counted(refused, "refused"),
    ]))
}

pub(super) fn heartbeats(client: &Profile<'_>) -> Option<String> {
    Some(format!("every {}", brief(client.heartbeat_interval()?)))
}
