//! `stuck-consumer`: a consumer gets records, but doesn't get past them.

use crate::prelude::*;

/// Repetitions of the same commit or fetch.
const MIN_REPEATS: u64 = 4;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let is_stuck = |repeats: &Tally| repeats.count >= MIN_REPEATS && repeats.duration() >= cx.seconds();
    for ((instance, place), position) in cx.ledger.positions.all.rows() {
        let (subject, is_committed) = (Subject::of(*instance).topic(place.0), is_stuck(&position.recommits.messages));
        let repeats = if is_committed { &position.recommits } else { &position.refetches };
        let Some(delivered) = position.delivered else { continue };
        // It, or its successor, has got further in the end.
        let committed = position.group.and_then(|group| cx.ledger.commits.all.get(&(group, *place)));
        let has_passed = |offset| committed.is_some_and(|it| it.offset > offset);
        let case = if is_stuck(&repeats.messages) && !has_passed(repeats.offset) {
            let case = cases.add(subject, &repeats.messages).with("offset", repeats.offset);
            case.with("is_committed", is_committed)
                .variant_if(!is_committed && delivered.end == delivered.first, "empty")
        } else if let Some((codec, response)) = position.new_codec.as_deref().filter(|_| position.recommits.offset > 0)
            && cx.members.last_departures.get(instance).is_some_and(|left| *left >= delivered.time)
            && !has_passed(delivered.first)
        {
            let case = cases.add(subject, response).variant("left").with("offset", delivered.first);
            case.with("codec", codec.name()).infer("codec", false)
        } else {
            continue;
        };
        case.also(Subject::ALL.place(*place)).filter("api in {Fetch, OffsetCommit}").rank(0);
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
        summaries(&scenario.findings(), "stuck-consumer").iter().any(|it| it.contains("offset 0 of t[0]"))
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
