//! `slow-replication`: a follower copies a backlog in fetches that take seconds.

use kafkascope_base::units;
use kafkascope_models::description::followers;

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let moves = cx.reassigned();
    for it in followers(cx.survey).iter().filter(|it| it.slow.count > 1 && it.slowest.1 >= MIN_BYTES) {
        let (time, bytes) = it.slowest;
        let delays = cx.cluster.servers.get(&it.leader).into_iter().flat_map(|server| &server.delays.worst);
        let writes = delays.filter(|slow| {
            slow.is_replicated && slow.delay >= Time::SECOND && Some(slow.response.time) >= it.slow.first()
        });
        let delay = writes.map(|slow| slow.delay).max();
        let case =
            cases.add(Subject::of(it.peers.instance).broker(it.leader), &it.slow).filter("api=Fetch").with("id", it.id);
        case.with("partitions", moves.get(&(cx.cluster_at(it.leader), it.id)).copied())
            .with("bytes", units::text(units::bytes, bytes));
        case.with("time", Duration(time))
            .with("delay", delay.map(Duration))
            .severity_if(delay.is_none(), Severity::Note);
    }
}

/// Half of the default of `replica.fetch.max.bytes`. Smaller responses are slow for other reasons.
const MIN_BYTES: u64 = 1 << 19;
