//! `hot-partition`: most records of a topic go to one partition.

use crate::prelude::*;

const MIN_PARTITIONS: u64 = 3;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let (written, leaders) = (&cx.ledger.written, &cx.cluster.leaders);
    let mut topics = HashMap::<_, (u64, u64)>::default();
    written.rows().for_each(|((topic, _), (_, records))| topics.entry(*topic).or_default().0 += records);
    // Only partitions count whose leaders were captured.
    let captured: HashSet<i64> = written.rows().filter_map(|(place, _)| leaders.get(*place)?.last_leader()).collect();
    for ((topic, _), _) in leaders.all().filter(|(_, it)| it.last_leader().is_some_and(|id| captured.contains(&id))) {
        topics.entry(topic).or_default().1 += 1;
    }
    let [percent, min] = ["percent", "records"].map(|name| cx.threshold(name));
    for (place, (requests, records)) in written.rows() {
        let (total, partitions) = topics.get(&place.0).copied().unwrap_or_default();
        if total >= min && partitions >= MIN_PARTITIONS && records.saturating_mul(100) >= total.saturating_mul(percent)
        {
            let case = cases.add(Subject::ALL.place(*place), requests).filter("api=Produce type=request");
            case.with("records", *records).with("total", total).with("number", place.1).with("partitions", partitions);
        }
    }
}
