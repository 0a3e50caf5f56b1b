//! `offset-out-of-range`: a consumer fetches from an offset that isn't in the log, and wasn't merely ahead of the
//! replica that it asked.
//!
//! It is an error if the consumer goes on at a higher offset, because it then never gets the records in between.

use kafkascope_models::model::OutOfRange;
use kafkascope_models::observation::Symbol;

use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct MissingOffset {
        requested: Option<Offset>,
        /// The first offset in the log.
        first: Option<Offset>,
        /// The last offset in the log.
        last: Option<Offset>,
        is_empty: bool,
        /// The offset at which the consumer went on.
        next: Option<Offset>,
        skipped: Option<i64>,
        is_created_again: bool,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (&(consumer, place), fetch) in cx.partitions.positions.out_of_range.rows() {
        // A follower that lags behind doesn't have the offset yet, but will get it.
        if fetch.is_ahead {
            continue;
        }
        let log = fetch.log.as_ref();
        let (topic, _) = place;
        let is_created_again = is_after_new_creation(cx, topic, fetch) && !was_before_start(fetch);
        // The requested offset may be one in the deleted topic, and then has no distance from one in the new topic.
        let skipped = if is_created_again { None } else { skipped_offsets(fetch) };
        let figures = MissingOffset {
            requested: fetch.requested,
            first: log.map(|log| log.start),
            last: log.map(|log| log.end - 1),
            is_empty: log.is_some_and(|log| log.end <= log.start),
            next: fetch.next,
            skipped,
            is_created_again,
        };
        let case = cases.add(Subject::of(consumer).place(place), &fetch.responses, figures);
        case.filter("api=Fetch error=OFFSET_OUT_OF_RANGE");
        if skipped.is_some() {
            case.severity(Severity::Error);
        }
        if is_created_again {
            case.variant("recreated");
        } else if was_beyond_end(fetch) {
            case.variant("ahead");
        } else if skipped.is_none() && !was_before_start(fetch) {
            case.variant("unknown");
        }
    }
}

/// Whether the first error came from a topic that has taken the name of a deleted one.
fn is_after_new_creation(cx: &Context<'_>, topic: Symbol, fetch: &OutOfRange) -> bool {
    // Fetches by name are counted for the deleted topic until the capture shows the new one.
    let is_after_deletion = fetch.responses.first().is_some_and(|error| cx.names.was_deleted_by(topic, error));
    is_after_deletion || cx.names.predecessor(topic).is_some()
}

/// The log may have grown before a response showed its end, but a consumer only resets backwards from beyond the end.
fn was_beyond_end(fetch: &OutOfRange) -> bool {
    let Some(requested) = fetch.requested else { return false };
    fetch.log.as_ref().is_some_and(|log| requested > log.end) || fetch.next.is_some_and(|next| next < requested)
}

fn was_before_start(fetch: &OutOfRange) -> bool {
    fetch.requested.zip(fetch.log.as_ref()).is_some_and(|(requested, log)| requested < log.start)
}

fn skipped_offsets(fetch: &OutOfRange) -> Option<i64> {
    let distance = fetch.next? - fetch.requested?;
    (distance > 0).then_some(distance)
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::Finding;
    use crate::Severity;
    use crate::tests::{Link, Scenario, int, summaries, text};
    use kafkascope_query::codes::OFFSET_OUT_OF_RANGE;

    /// Asks for these offsets, of which the first may not exist. The log has offsets 100 to 199.
    fn fetch(offsets: &[i64], replica: i64) -> Vec<Finding> {
        let mut scenario = Scenario::new();
        for offset in offsets {
            let exists = (100..200).contains(offset);
            let request = [
                ("replicaId", int(replica)),
                ("topics[0].topic", text("orders")),
                ("topics[0].partitions[0].partition", int(2)),
                ("topics[0].partitions[0].fetchOffset", int(*offset)),
            ];
            let response = [
                ("responses[0].topic", text("orders")),
                ("responses[0].partitions[0].partitionIndex", int(2)),
                ("responses[0].partitions[0].errorCode", int(if exists { 0 } else { OFFSET_OUT_OF_RANGE })),
                ("responses[0].partitions[0].highWatermark", int(if exists { 200 } else { -1 })),
                ("responses[0].partitions[0].logStartOffset", int(if exists { 100 } else { -1 })),
            ];
            scenario.exchange(Link("billing-1", 1, 1), ApiKey::FETCH, 11, &request, &response);
        }
        scenario.findings()
    }

    #[test]
    fn reports_skipped_offsets() {
        let findings = fetch(&[40, 100, 150], -1);
        let expected = "billing-1 skipped 60 offsets of orders[2] after asking for one that doesn't exist. It got \
                        OFFSET_OUT_OF_RANGE for offset 40. The log had offsets 100 to 199. The consumer continued at \
                        offset 100.";
        assert_eq!(summaries(&findings, "offset-out-of-range"), [expected]);
        assert_eq!(findings[0].severity, Severity::Error);
    }

    #[test]
    fn warns_if_consumer_goes_back_or_stops() {
        for (offsets, expected) in [
            (&[900, 150][..], " The log had offsets 100 to 199. The consumer continued at offset 150."),
            (&[900][..], ""),
        ] {
            let findings = fetch(offsets, -1);
            let expected = format!(
                "billing-1 asked for an offset of orders[2] that doesn't exist. It got OFFSET_OUT_OF_RANGE for offset \
                 900.{expected}"
            );
            assert_eq!(summaries(&findings, "offset-out-of-range"), [expected]);
            assert_eq!(findings[0].severity, Severity::Warning);
        }
    }

    #[test]
    fn only_blames_a_slow_consumer_if_it_was_behind_the_log() {
        for (offsets, start) in [
            (&[40, 100][..], "Check: Was the consumer stopped or behind"),
            (&[900, 150], "Check: Where did"),
            // The log has grown to this offset since the error.
            (&[200, 150], "Check: Where did"),
            (&[900], "Check: Is this offset below or above"),
        ] {
            let advice = &fetch(offsets, -1)[0].advice;
            assert!(advice[0].starts_with(start), "{advice:?}");
        }
    }

    #[test]
    fn the_first_offset_is_not_said_of_all_errors() {
        let summary = fetch(&[900, 901], -1).remove(0).summary;
        assert!(summary.contains("2 times in ") && summary.contains(", first for offset 900."), "{summary}");
    }

    #[test]
    fn the_filter_leaves_out_a_negative_partition() {
        let mut scenario = Scenario::new();
        let request = [("replicaId", int(-1)), ("topics[0].topic", text("orders"))];
        let response = [
            ("responses[0].topic", text("orders")),
            ("responses[0].partitions[0].partitionIndex", int(-7)),
            ("responses[0].partitions[0].errorCode", int(OFFSET_OUT_OF_RANGE)),
        ];
        scenario.exchange(Link("billing-1", 1, 1), ApiKey::FETCH, 11, &request, &response);
        let finding = scenario.findings().into_iter().find(|finding| finding.info.name == "offset-out-of-range");
        assert_eq!(finding.unwrap().filter, "client_id=billing-1 topic=orders api=Fetch error=OFFSET_OUT_OF_RANGE");
    }

    #[test]
    fn ignores_replicas() {
        assert!(fetch(&[40, 100], 3).is_empty());
    }

    #[test]
    fn ignores_consumers_ahead_of_followers() {
        let mut scenario = Scenario::new();
        for (broker, error) in [(2, OFFSET_OUT_OF_RANGE), (1, 0)] {
            let link = Link("billing-1", broker.into(), broker);
            let request = [("replicaId", int(-1)), ("topics[0].partitions[0].fetchOffset", int(150))];
            let response = [("responses[0].partitions[0].errorCode", int(error))];
            let request = [&request[..], &[("topics[0].topic", text("orders"))]].concat();
            let response = [&response[..], &[("responses[0].topic", text("orders"))]].concat();
            scenario.exchange(link, ApiKey::FETCH, 11, &request, &response);
        }
        assert!(scenario.findings().is_empty());
    }
}
