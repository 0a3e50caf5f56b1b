//! `blocked-consumer`: an open transaction keeps a consumer from reading.
//!
//! A consumer with `read_committed` asked for the records after the last stable offset, which stood still for at least
//! `seconds`. Waiting for a commit is normal, so the severity is that of the [`Standing`] of the transaction. Only the
//! worst block of each consumer and topic is reported.

use kafkascope_models::model::{Aspect, Block, BlockedReader};
use kafkascope_models::observation::Symbol;
use kafkascope_models::scene::longest_transactions;

use crate::prelude::*;
use crate::rules::producing::standing::Standing;

figures! {
    #[fills("Summary")]
    struct StuckAtStableOffset { blocked: Duration, stable: Offset, watermark: Offset, has_ended: bool }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let min_duration = cx.duration_threshold("seconds");
    let transactions = CapturedTransactions::new(cx);
    for reader in cx.partitions.sessions.blocks(cx.groups.owners()) {
        // Most blocks are short, and a proof looks at all connections of the consumer.
        if reader.duration < min_duration {
            continue;
        }
        let blocked = proven_duration(cx, &reader);
        if blocked >= min_duration {
            let (topic, _) = reader.place;
            let standing = transactions.standing_of(cx.names.united(topic), reader.block, blocked);
            report(cases, &reader, blocked, standing);
        }
    }
}

/// A response that is missing or truncated may have ended the block. It is then only certain while responses repeat it.
fn proven_duration(cx: &Context<'_>, reader: &BlockedReader<'_>) -> Duration {
    let block = reader.block;
    if cx.watched_since(&block.responses, Aspect::Contents).is_some() {
        return reader.duration;
    }
    let repeated = block.responses.first().map_or(Duration::ZERO, |first| block.listed - first);
    reader.duration.min(repeated)
}

/// How long a transaction must have been seen to explain a block. Half of it is a margin: the capture may have begun
/// inside the transaction, and shows its producer only when that next writes.
fn shortest_explanation(blocked: Duration) -> Duration {
    blocked / 2
}

/// The transactions whose producers are in the capture.
struct CapturedTransactions {
    /// The duration of the longest one, by topic and standing.
    longest: HashMap<(Symbol, Standing), Duration>,
}

impl CapturedTransactions {
    fn new(cx: &Context<'_>) -> Self {
        let mut longest = HashMap::<_, Duration>::default();
        for candidate in longest_transactions(cx) {
            let standing = Standing::of(&candidate);
            for topic in &candidate.transaction.topics {
                let duration = longest.entry((cx.names.united(*topic), standing)).or_default();
                *duration = candidate.open.least.max(*duration);
            }
        }
        Self { longest }
    }

    /// The worst standing of a transaction that can explain a block. Without one, the consumer's own view decides.
    fn standing_of(&self, topic: Symbol, block: &Block, blocked: Duration) -> Standing {
        let needed = shortest_explanation(blocked);
        for standing in Standing::WORST_FIRST {
            if self.longest.get(&(topic, standing)).copied().unwrap_or_default() >= needed {
                return standing;
            }
        }
        if block.longest_other >= needed {
            // Similar blocks follow each other, as with checkpoints.
            Standing::Usual
        } else if block.has_ended {
            Standing::Undecided
        } else {
            Standing::AtRisk
        }
    }
}

fn report(cases: &mut Cases, reader: &BlockedReader<'_>, blocked: Duration, standing: Standing) {
    let block = reader.block;
    let (topic, _) = reader.place;
    let figures = StuckAtStableOffset {
        blocked,
        stable: block.stable_offset,
        watermark: block.high_watermark,
        has_ended: block.has_ended,
    };
    let case = cases.add(Subject::of(reader.instance).topic(topic), &block.responses, figures);
    case.filter("api=Fetch").also(Subject::ALL.place(reader.place));
    case.extent(blocked).rank(standing.rank(blocked));
    case.situation("the transaction has ended", block.has_ended);
    standing.set_severity(case);
    if let Some(start) = block.responses.first() {
        case.tally.extend_to(start + blocked);
        // A transaction that shows in the first half of the block can still be its cause.
        case.may_begin_as_late_as(start + blocked / 2);
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Member, Scenario, Set, int, summaries, text};

    const OWNER: Member = Member { link: Link("billing", 1, 1), id: "a" };

    fn fetch(scenario: &mut Scenario, epoch: i64, topic: &str, stable: i64, more: &[Set<'_>]) {
        let request = [
            ("replicaId", int(-1)),
            ("isolationLevel", int(1)),
            ("sessionEpoch", int(epoch)),
            ("topics[0].topic", text(topic)),
        ];
        let response = [
            ("responses[0].topic", text(topic)),
            ("responses[0].partitions[0].highWatermark", int(9)),
            ("responses[0].partitions[0].lastStableOffset", int(stable)),
        ];
        scenario.exchange(Link("billing", 2, 1), ApiKey::FETCH, 12, &[&request, more].concat(), &response);
    }

    /// The consumer is blocked on `t[0]`. After `change`, its session only has news of another topic for 20 s.
    fn blocked(change: impl Fn(&mut Scenario)) -> Vec<String> {
        let mut scenario = Scenario::new();
        OWNER.join(&mut scenario, 1, "range");
        fetch(&mut scenario, 0, "t", 0, &[]);
        change(&mut scenario);
        for epoch in 2..22 {
            scenario.wait(999);
            fetch(&mut scenario, epoch, "other", 9, &[]);
        }
        summaries(&scenario.findings(), "blocked-consumer")
    }

    #[test]
    fn lasts_while_the_partition_is_in_the_session() {
        assert!(blocked(|_| {})[0].starts_with("an open transaction in t[0] blocked billing for 20 s"));
        assert_eq!(blocked(|scenario| fetch(scenario, 0, "other", 9, &[])), [""; 0]);
        assert_eq!(
            blocked(|scenario| fetch(scenario, 1, "other", 9, &[("forgottenTopicsData[0].topic", text("t"))])),
            [""; 0]
        );
    }

    #[test]
    fn ends_when_the_partition_goes_to_another_member() {
        let other = Member { link: Link("invoices", 3, 1), id: "b" };
        assert_eq!(blocked(|scenario| other.join(scenario, 2, "range")), [""; 0]);
        assert_eq!(blocked(|scenario| OWNER.leave(scenario, "closed")), [""; 0]);
        let away = blocked(|scenario| {
            other.join(scenario, 2, "range");
            scenario.wait(30_000);
            OWNER.join(scenario, 3, "range");
        });
        assert!(away[0].contains("blocked billing for 20 s"), "{away:?}");
    }

    #[test]
    fn goes_on_if_only_a_namesake_has_left() {
        let found = blocked(|scenario| {
            OWNER.leave(scenario, "closed");
            for _ in 0..12 {
                scenario.wait(999);
                fetch(scenario, 0, "t", 0, &[]);
            }
        });
        assert!(found[0].contains("blocked billing for 12 s"), "{found:?}");
    }

    #[test]
    fn a_pause_between_fetches_is_no_block() {
        assert_eq!(
            blocked(|scenario| {
                scenario.wait(30_000);
                fetch(scenario, 1, "t", 9, &[]);
            }),
            [""; 0]
        );
    }
}
