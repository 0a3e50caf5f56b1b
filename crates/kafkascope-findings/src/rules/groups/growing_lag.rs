//! `growing-lag`: a consumer is slower than the producers of a topic.

use kafkascope_models::model::{Growth, Trend};
use kafkascope_models::observation::Place;

use crate::prelude::*;

const FETCHES: &str = "api=Fetch";
const COMMITS: &str = "api in {Fetch, OffsetCommit}";

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut fetched: Vec<_> = cx.ledger.sessions.lags().map(|lag| (lag, FETCHES)).collect();
    // The partition that was answered first is cited.
    fetched.cold_sort_by_key(|((.., trend), _)| {
        trend.messages.citations.first().map(|it| (it.message, it.field.as_ref().map(|it| it.offset)))
    });
    let committed = cx.ledger.commit_lags.rows().map(|((_, instance, place), trend)| (*instance, *place, trend));
    let (mut topics, min) = (Ordered::default(), cx.seconds());
    let all: Vec<_> = fetched.into_iter().chain(committed.map(|lag| (lag, COMMITS))).collect();
    let groups: HashMap<(Instance, Place), _> = cx
        .readers()
        .flat_map(|(place, reader)| reader.shares.keys().filter_map(move |it| Some(((*it, place), reader.group?))))
        .collect();
    let reader = |instance, place, filter| (groups.get(&(instance, place)).copied().ok_or(instance), place, filter);
    let mut latest = HashMap::<_, &Trend>::default();
    for &((instance, place, trend), filter) in &all {
        let known = latest.entry(reader(instance, place, filter)).or_insert(trend);
        *known = std::cmp::max_by_key(*known, trend, |it| it.messages.last());
    }
    for ((instance, place, trend), filter) in all {
        let Some(growth) = trend.growth().filter(|growth| growth.duration >= min) else { continue };
        // After a restart or a rebalance, the lag may have been worked off on another connection.
        if latest.get(&reader(instance, place, filter)).is_some_and(|it| it.last < growth.from.midpoint(growth.to)) {
            continue;
        }
        let topic = topics.entry((Subject::of(instance).topic(place.0), filter));
        let (tally, partitions, sum) = topic.or_insert_with(|| (trend.messages.clone(), 0_u64, Growth::default()));
        (sum.from, sum.to) = (sum.from.saturating_add(growth.from), sum.to.saturating_add(growth.to));
        (sum.duration, *partitions) = (sum.duration.max(growth.duration), *partitions + 1);
        tally.is_selected |= trend.messages.is_selected;
    }
    for ((subject, filter), (tally, partitions, Growth { from, to, duration })) in topics {
        if to.abs_diff(from) >= cx.threshold("records") {
            let case = cases.add(subject, &tally).filter(filter).signs(&[FETCHES, COMMITS]);
            // Growth starts in the trend's first interval, which is at most a quarter of its duration.
            case.may_begin_as_late_as(tally.first().map(|first| first.after(duration / 4)));
            case.rank(0).with("partitions", partitions).with("is_fetched", filter == FETCHES);
            case.with("from", from).with("to", to).extent(to.abs_diff(from)).with("duration", Duration(duration));
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::Finding;
    use crate::tests::{Link, Scenario, int, summaries, text};

    /// 100 records are produced each second, and the consumer reads some of them.
    fn consume(per_second: i64, has_open_transaction: bool) -> Vec<String> {
        summaries(&with_outage(per_second, has_open_transaction, 30), "growing-lag")
    }

    /// Another broker is gone from this second on.
    fn with_outage(per_second: i64, has_open_transaction: bool, outage: i64) -> Vec<Finding> {
        let mut scenario = Scenario::new();
        for (second, port) in (0..30).zip(100..) {
            scenario.visit(Link("billing-1", port, 2), second < outage);
            let request = [
                ("topics[0].topic", text("orders")),
                ("topics[0].partitions[0].fetchOffset", int(second * per_second)),
                ("replicaId", int(-1)),
            ];
            let stable = if has_open_transaction { 0 } else { (second + 1) * 100 };
            let response = [
                ("responses[0].topic", text("orders")),
                ("responses[0].partitions[0].highWatermark", int((second + 1) * 100)),
                ("responses[0].partitions[0].lastStableOffset", int(stable)),
            ];
            scenario.exchange(Link("billing-1", 1, 1), ApiKey::FETCH, 11, &request, &response);
            scenario.wait(999);
        }
        scenario.findings()
    }

    #[test]
    fn a_later_outage_is_not_the_cause() {
        for (outage, cause) in [(2, Some("broker-outage")), (20, None)] {
            let findings = with_outage(30, false, outage);
            assert_eq!(summaries(&findings, "broker-outage").len(), 1);
            assert_eq!(findings.iter().find(|it| it.info.name == "growing-lag").unwrap().caused_by, cause);
        }
    }

    #[test]
    fn reports_slow_consumers() {
        let expected = "billing-1 falls behind on topic orders: its fetch lag in 1 partition grew from 99 to 2130 \
                        offsets in 29 s";
        assert_eq!(consume(30, false), [expected]);
        assert!(consume(100, false).is_empty());
    }

    #[test]
    fn ignores_consumers_that_wait_for_transactions() {
        assert!(consume(0, true).is_empty());
    }
}
