//! `lost-records`: the log of a partition was truncated below acknowledged records.

use kafkascope_models::model::Duty;

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (place, truncation) in cx.description.partitions.iter().filter_map(|(place, it)| Some((place, it.truncation?)))
    {
        let case = cases.add(Subject::ALL.place(*place), &truncation.responses).filter("api=Produce");
        case.with("records", truncation.records)
            .with("start", truncation.offsets.start)
            .with("end", truncation.offsets.end);
        let [before, after] = truncation.brokers;
        case.with("before", before).with("after", (after != before).then_some(after));
    }
    for (place, it) in cx.cluster.followers.divergences.rows() {
        // A broker truncates its logs as it comes back.
        let node = cx.cluster.get(cx.names.cluster(place.0)).and_then(|cluster| cluster.node(it.follower));
        let is_handover = !it.was_committed
            && node
                .zip(it.responses.last())
                .is_some_and(|(node, time)| node.was_shut_down(time.after(-Duty::SHUTDOWN), time));
        if cx.description.partitions.get(place).is_some_and(|account| account.truncation.is_some()) || is_handover {
            continue;
        }
        let case = cases.add(Subject::ALL.place(*place), &it.responses).filter("api=Fetch").variant("diverged");
        case.with("records", it.offsets.end - it.offsets.start)
            .with("start", it.offsets.start)
            .with("end", it.offsets.end);
        case.with("follower", it.follower).with("is_unproven", !it.was_committed);
        // After any failover, a former leader drops what it hadn't replicated yet.
        let was_offline = cx.cluster.leaders.get(*place).is_some_and(|leadership| leadership.was_offline);
        case.severity_if(!it.was_committed, if was_offline { Severity::Warning } else { Severity::Note });
    }
}
