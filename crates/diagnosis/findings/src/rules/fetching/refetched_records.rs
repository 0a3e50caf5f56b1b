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
    /// `span` is the time from the first rewind to the last.
    #[fills("Summary")]
    struct Seeks { topics: usize, again: u64, distinct: u64, span: Option<Duration> }

    #[fills("Summary: rebalance", "Summary: restart")]
    struct Resumed {
        topics: usize,
        distinct: u64,
        again: u64,
        /// The part of `again` that has this cause, unless that is all.
        part: Option<u64>,
        /// The parts of `again` that this client had fetched before, and that another client fetched too.
        own: Option<u64>,
        shared: Option<u64>,
        is_mostly_shared: bool,
    }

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
            case.compare_with(&expiry.lookup);
            case.compare_with(&expiry.commit);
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
    for fetched in all.values_mut() {
        // One response can have the rewinds of several partitions.
        fetched.rewinds.citations.sort_by_key(|citation| citation.message);
        fetched.rewinds.citations.dedup_by_key(|citation| citation.message);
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
        let own = unless_zero(fetched.again.own());
        let shared = unless_zero(fetched.again.of_others);
        let figures = Resumed { topics, distinct, again, part, own, shared, is_mostly_shared: shared > own };
        let case = cases.add(subject, &fetched.rewinds, figures);
        return case.variant(if most == restart { "restart" } else { "rebalance" });
    }
    // One response can take a client back in several partitions.
    let span = Some(fetched.rewinds.duration()).filter(|span| span.is_positive());
    let case = cases.add(subject, &fetched.rewinds, Seeks { topics, again, distinct, span });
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
