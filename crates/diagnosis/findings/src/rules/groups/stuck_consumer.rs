//! `stuck-consumer`: a consumer gets records, but doesn't get past them.
//!
//! It commits the same offset, or fetches from it again, at least four times over `seconds`, although the broker has returned
//! later records. It is still there at its last fetch or commit, and its group hasn't committed a later offset.
//!
//! A member also counts if it leaves its group without committing a batch that is unlike the earlier ones. That is only a note,
//! unless the batch is the very next one and has a new codec that the member doesn't write itself.

use std::cell::LazyCell;

use kafkascope_base::units;
use kafkascope_models::model::{Aspect, Delivery, Position, Repeats, SettingValue};
use kafkascope_models::observation::{Facet, Place, Shape, Symbol};
use kafkascope_models::scene::{Progress, Stage};

use crate::case::Extent;
use crate::prelude::*;
use crate::stalls::odd_batch;

/// Error handlers try a few times before they skip a record.
const MIN_REPEATS: u64 = 4;
const FILTER: &str = "api in {Fetch, OffsetCommit}";
/// One case is reported for each client and topic, and a warning goes before a note.
const WARNING_RANK: Rank = Rank { priority: 1, extent: Extent::Unknown };
const NOTE_RANK: Rank = Rank { priority: 0, extent: Extent::Unknown };
/// The message format since Kafka 0.11, which is only worth naming beside an older one.
const CURRENT_FORMAT: &str = "2";

figures! {
    #[fills("Summary")]
    struct Repeating { offset: Offset, is_committed: bool, batch: Option<String> }

    /// The consumer fetches later offsets in between.
    #[fills("Summary: back")]
    struct GoingBack { offset: Offset, batch: Option<String> }

    /// The batches have no record for the application.
    #[fills("Summary: empty")]
    struct EmptyBatches { offset: Offset, batch: Option<String> }

    #[fills("Summary: left", "Inference: codec")]
    struct Left { offset: Offset, batch: Option<String>, codec: Option<&'static str> }
}

/// A consumer that repeats its fetches or commits in a partition.
struct Stuck<'a> {
    client: Instance,
    place: Place,
    stage: Stage,
    repeats: &'a Repeats,
    last_delivery: Delivery,
    has_fetched_ahead: bool,
}

/// An index for describing the batch at which a consumer is stuck.
struct Batches<'a> {
    progress: HashMap<(Instance, Place), &'a Progress<'a>>,
    topic_shapes: HashMap<Symbol, Shape>,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let batches = LazyCell::new(|| Batches::new(cx));
    for (&(client, place), position) in cx.partitions.positions.all.rows() {
        if let Some(stuck) = stuck(cx, client, place, position) {
            add_stuck(cases, &stuck, batches.describe(cx, &stuck));
        }
    }
    let departures = cx.groups.last_departures();
    for progress in cx.flows.progress() {
        left_at_odd_batch(cx, cases, progress, &departures);
    }
}

fn stuck<'a>(cx: &Context<'_>, client: Instance, place: Place, position: &'a Position) -> Option<Stuck<'a>> {
    let (topic, _) = place;
    if cx.is_gone(topic) {
        return None;
    }
    let last_delivery = position.last_delivery()?;
    let (stage, repeats) = if is_persistent(cx, position.recommits()) {
        (Stage::Committed, position.recommits())
    } else if is_persistent(cx, position.refetches()) && still_refetches(cx, client, position, last_delivery) {
        (Stage::Fetched, position.refetches())
    } else {
        return None;
    };
    // The consumer, or its successor, may have got further in the end.
    let committed = position.group().and_then(|group| cx.partitions.commits.get(group, place));
    if committed.is_some_and(|committed| committed.offset > repeats.offset) {
        return None;
    }
    Some(Stuck { client, place, stage, repeats, last_delivery, has_fetched_ahead: position.has_fetched_ahead() })
}

fn is_persistent(cx: &Context<'_>, repeats: &Repeats) -> bool {
    repeats.messages.count >= MIN_REPEATS && repeats.messages.duration() >= cx.duration_threshold("seconds")
}

/// Whether its last records were from the repeated offset, or its next return there wasn't due yet.
fn still_refetches(cx: &Context<'_>, client: Instance, position: &Position, last_delivery: Delivery) -> bool {
    if last_delivery.fetch_offset == position.refetches().offset {
        return true;
    }
    let fetches = cx.clients.instances.get(&client).and_then(|activity| activity.calls(ApiKey::FETCH));
    fetches.is_some_and(|fetches| position.is_circling(fetches.last.time))
}

fn add_stuck(cases: &mut Cases, stuck: &Stuck<'_>, batch: Option<String>) {
    let (topic, _) = stuck.place;
    let subject = Subject::of(stuck.client).topic(topic);
    let offset = stuck.repeats.offset;
    let messages = &stuck.repeats.messages;
    let got_no_record = stuck.last_delivery.end == stuck.last_delivery.fetch_offset;
    let case = match stuck.stage {
        Stage::Fetched if stuck.has_fetched_ahead => cases.add(subject, messages, GoingBack { offset, batch }),
        Stage::Fetched if got_no_record => cases.add(subject, messages, EmptyBatches { offset, batch }),
        stage => cases.add(subject, messages, Repeating { offset, is_committed: stage == Stage::Committed, batch }),
    };
    case.situation("it refetches or has left", stuck.stage == Stage::Fetched);
    case.also(Subject::ALL.place(stuck.place)).filter(FILTER).rank(WARNING_RANK);
}

/// Reports a member that went away after it had got an unusual batch, which its group never committed.
fn left_at_odd_batch(
    cx: &Context<'_>,
    cases: &mut Cases,
    progress: &Progress<'_>,
    departures: &HashMap<Instance, Time>,
) {
    if progress.reader.is_topic_gone {
        return;
    }
    let Some(committed) = progress.reader.committed.filter(|committed| !committed.is_outdated) else { return };
    let Some(landmark) = progress.landmark(committed.offset) else { return };
    let Some(session) = progress.latest() else { return };
    let member = session.peers.instance;
    if departures.get(&member).is_none_or(|left| *left < landmark.response.time) {
        return;
    }
    let mut tally = Tally::default();
    tally.add_reference(landmark.response, session.peers);
    tally.is_selected |= session.reading.watermarks.is_selected;
    let Some(watched) = cx.watched_since(&tally, Aspect::Messages) else { return };

    // A later batch may be any part of a prefetch that the member never looked at.
    let has_committed_up_to_batch = committed.offset > Offset::ZERO && landmark.offsets.contains(&committed.offset);
    let codec = if has_committed_up_to_batch { landmark.new_codec() } else { None };
    let codec = codec.filter(|codec| !writes_with(cx, member, codec));
    let figures = Left { offset: committed.offset, batch: odd_batch(cx, progress, landmark), codec };
    let case = cases.add_absence(Subject::of(member).topic(progress.topic()), &tally, watched, figures);
    case.also(Subject::ALL.place(progress.place)).filter(FILTER).situation("it refetches or has left", true);
    if codec.is_some() {
        case.infer("codec").rank(WARNING_RANK);
    } else {
        case.severity(Severity::Note).rank(NOTE_RANK);
    }
}

fn writes_with(cx: &Context<'_>, client: Instance, codec: &'static str) -> bool {
    let Some(activity) = cx.clients.instances.get(&client) else { return false };
    activity.settings.values("compression.type").any(|value| *value == SettingValue::Word(codec))
}

impl<'a> Batches<'a> {
    fn new(cx: &Context<'a>) -> Self {
        let mut by_client = HashMap::default();
        for progress in cx.flows.progress() {
            for &client in progress.reader.shares.keys() {
                by_client.insert((client, progress.place), progress);
            }
        }
        let topic_shapes = cx.flows.topics.values().map(|flow| (flow.topic, flow.shape())).collect();
        Self { progress: by_client, topic_shapes }
    }

    /// Compares the batch with those that the consumer got before it, or else with the rest of its topic.
    fn describe(&self, cx: &Context<'_>, stuck: &Stuck<'_>) -> Option<String> {
        let (topic, number) = stuck.place;
        let topic = cx.names.united(topic);
        let progress = self.progress.get(&(stuck.client, (topic, number)))?;
        let offset = stuck.repeats.offset;
        // A committed offset can be some way before the batch at which the consumer fails.
        if let Some(landmark) = progress.landmark(offset)
            && (stuck.stage == Stage::Committed || landmark.offsets.contains(&offset))
        {
            return odd_batch(cx, progress, landmark);
        }
        if stuck.last_delivery.fetch_offset != offset {
            return None;
        }
        Some(beside_topic(progress.head()?, *self.topic_shapes.get(&topic)?))
    }
}

/// `That batch of 1.2 KiB has the codec zstd, while others of the topic have no compression`.
fn beside_topic(batch: Shape, topic: Shape) -> String {
    let mut facets = vec![Facet::Codec, Facet::Values, Facet::Compaction];
    if topic.names(Facet::Format).any(|format| format != CURRENT_FORMAT) {
        facets.push(Facet::Format);
    }
    let traits_of = |shape: Shape| {
        let mut traits: Vec<String> = facets.iter().filter_map(|facet| shape.phrase(*facet)).collect();
        let Some(last) = traits.pop() else { return String::new() };
        if traits.is_empty() { last } else { format!("{} and {last}", traits.join(", ")) }
    };
    let size = units::text(units::bytes, batch.largest_batch.into());
    let own = traits_of(batch);
    let others = traits_of(topic.without(batch));
    if others.is_empty() {
        format!("That batch of {size} has {own}")
    } else {
        format!("That batch of {size} has {own}, while others of the topic have {others}")
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, int, summaries, text};

    fn deliver(scenario: &mut Scenario, partition: i64, offsets: std::ops::Range<i64>, end: i64) {
        let batch = RecordBatch::new(offsets.start, 0, offsets.map(|_| Record::default()).collect());
        let response = [
            ("responses[0].topic", text("t")),
            ("responses[0].partitions[0].partitionIndex", int(partition)),
            ("responses[0].partitions[0].highWatermark", int(end)),
            ("responses[0].partitions[0].records", Datum::Records(Some(batch.encode()))),
        ];
        scenario.exchange(Link("shop", 1, 1), ApiKey::FETCH, 11, &[("replicaId", int(-1))], &response);
    }

    /// A consumer stays at the start of partition 0 for 40 s. `other` returns its offset in partition 1 at each commit.
    fn is_stuck(other: impl Fn(&mut Scenario, i64) -> i64) -> bool {
        let mut scenario = Scenario::new();
        deliver(&mut scenario, 0, 0..10, 10);
        for round in 0..8 {
            let offset = other(&mut scenario, round);
            scenario.wait(5000);
            let request = [
                ("topics[0].name", text("t")),
                ("topics[0].partitions[0].committedOffset", int(0)),
                ("topics[0].partitions[1].partitionIndex", int(1)),
                ("topics[0].partitions[1].committedOffset", int(offset)),
            ];
            scenario.exchange(Link("shop", 2, 1), ApiKey::OFFSET_COMMIT, 8, &request, &[]);
        }
        summaries(&scenario.findings(), "stuck-consumer").iter().any(|summary| summary.contains("offset 0 of t[0]"))
    }

    #[test]
    fn a_consumer_that_works_off_another_partition_is_not_stuck() {
        assert!(!is_stuck(|scenario, round| {
            deliver(scenario, 1, round..round + 1, 100);
            round + 1
        }));
        assert!(!is_stuck(|scenario, round| {
            if round == 0 {
                deliver(scenario, 1, 0..100, 100);
            }
            round + 1
        }));
        // The leader of the other partition isn't in the capture.
        assert!(!is_stuck(|_, round| round));
    }

    #[test]
    fn a_consumer_with_time_to_spare_is_stuck() {
        assert!(is_stuck(|_, _| 7));
        assert!(is_stuck(|scenario, round| {
            deliver(scenario, 1, round..round + 1, round + 1);
            round + 1
        }));
    }
}
