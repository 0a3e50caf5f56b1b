//! `refetched-records`: a client fetches records that it, or its group, has fetched before.
//!
//! These must be at least `percent` of its distinct records, over all topics. The summary names the cause with the most records:
//! a seek, a rebalance, a restart or a concurrent reader. It is a warning if seeks are that cause and triple the traffic in at least
//! three rewinds, or if the client went back after the group's commit had expired.

use kafkascope_models::observation::Symbol;
use kafkascope_models::scene::{Again, percent};

use crate::prelude::*;

/// Reading a topic once or twice more is a replay.
const MIN_REWINDS: u64 = 3;

figures! {
    #[fills("Summary")]
    struct Seeks { topics: usize, again: u64, distinct: u64 }

    /// `part` is the number of records with this cause, unless they are all. With `has_predecessor`, some are new to this client.
    #[fills("Summary: rebalance", "Summary: restart")]
    struct Resumed { topics: usize, again: u64, part: Option<u64>, distinct: u64, has_predecessor: bool }

    #[fills("Summary: concurrent")]
    struct Concurrent { topics: usize, again: u64 }

    /// `retention` is in milliseconds, as in the request.
    #[fills("Summary: expired")]
    struct Expired { topics: usize, again: u64, retention: i64 }
}

/// What one client has fetched for one group, in all partitions.
#[derive(Default)]
struct Fetched {
    distinct: u64,
    again: Again,
    /// The responses with which it went back.
    rewinds: Tally,
    /// The topics from which it fetched records again.
    topics: HashSet<Symbol>,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for ((client, group), fetched) in by_client_and_group(cx) {
        let again = fetched.again.total();
        if fetched.rewinds.count == 0 || again == 0 || percent(again, fetched.distinct) < cx.threshold("percent") {
            continue;
        }
        let subject = Subject { topic: fetched.only_topic(), ..Subject::of(client) };
        let case = if let Some(expiry) = group.and_then(|group| cx.conformance.expired_commit(group))
            && fetched.topics.contains(&expiry.topic)
            && fetched.rewinds.first() >= Some(expiry.lookup.time)
        {
            let figures = Expired { topics: fetched.topics.len(), again, retention: expiry.retention };
            let case = cases.add(subject, &fetched.rewinds, figures);
            case.tally.cite_counterpart(&expiry.lookup);
            case.tally.cite_counterpart(&expiry.commit);
            case.severity(Severity::Warning)
        } else {
            add_by_main_cause(cases, subject, &fetched)
        };
        case.filter("api=Fetch").also(Subject { group, ..Subject::ALL }).extent(again);
        // Tools without a group begin where they like.
        let may_be_replay = group.is_none() && fetched.rewinds.count < MIN_REWINDS;
        case.is_prominent = fetched.again.stands_out(fetched.distinct) && !may_be_replay;
    }
}

fn by_client_and_group(cx: &Context<'_>) -> Ordered<(Instance, Option<Symbol>), Fetched> {
    let mut all = Ordered::<_, Fetched>::default();
    for ((topic, _), reader) in cx.description.readers() {
        for (&client, share) in &reader.shares {
            let fetched = all.entry((client, reader.group)).or_default();
            fetched.distinct += share.records.len();
            fetched.again = fetched.again.plus(share.again);
            fetched.rewinds.append(&share.rewinds);
            if share.again.total() > 0 {
                fetched.topics.insert(topic);
            }
        }
    }
    all
}

fn add_by_main_cause<'c>(cases: &'c mut Cases, subject: Subject, fetched: &Fetched) -> &'c mut Case {
    let Again { seek, rebalance, restart, concurrent, .. } = fetched.again;
    let most = seek.max(rebalance).max(restart).max(concurrent);
    let topics = fetched.topics.len();
    let again = fetched.again.total();
    let distinct = fetched.distinct;
    if most == concurrent {
        return cases.add(subject, &fetched.rewinds, Concurrent { topics, again: concurrent });
    }
    if most == restart || most == rebalance {
        let part = (most < again).then_some(most);
        let has_predecessor = fetched.again.of_others > 0;
        let case = cases.add(subject, &fetched.rewinds, Resumed { topics, again, part, distinct, has_predecessor });
        return case.variant(if most == restart { "restart" } else { "rebalance" });
    }
    let case = cases.add(subject, &fetched.rewinds, Seeks { topics, again, distinct });
    if fetched.rewinds.count >= MIN_REWINDS && fetched.again.is_wasteful(distinct) {
        case.severity(Severity::Warning);
    }
    case
}

impl Fetched {
    fn only_topic(&self) -> Option<Symbol> {
        if self.topics.len() == 1 { self.topics.iter().next().copied() } else { None }
    }
}
