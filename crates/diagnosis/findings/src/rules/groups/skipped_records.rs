//! `skipped-records`: a group leaves out records of a topic, in one of two ways.
//!
//! - It has no committed offset, looks up the end of a log that has records, and starts to fetch there.
//! - It commits past offsets that it hasn't fetched, although the capture has all its fetches.

use kafkascope_models::model::{Committer, FirstStart};
use kafkascope_models::observation::Symbol;
use kafkascope_models::scene::Reader;

use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct StartedAtEnd { records: i64, partitions: u64 }

    #[fills("Summary: committed")]
    struct CommittedPast { offsets: u64, committers: Details<Client> }
}

/// The partitions of one topic in which a group has started at the end.
struct LateStart {
    /// The lookups for the first of these partitions.
    lookups: Tally,
    /// By partition. Until the group commits, each new owner of a partition skips the same offsets again.
    skipped: HashMap<i64, i64>,
}

/// The commits with which a group has skipped offsets of one topic.
struct SkippingCommits {
    /// The client that gets the advice.
    first_client: Instance,
    committers: Details<Client>,
    requests: Tally,
    offsets: u64,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    started_at_end(cx, cases);
    committed_past(cx, cases);
}

fn started_at_end(cx: &Context<'_>, cases: &mut Cases) {
    let mut late_starts = Ordered::default();
    for (&(_, (topic, partition)), position) in cx.partitions.positions.all.rows() {
        let Some(start) = &position.first_start else { continue };
        let Some(group) = start.group else { continue };
        let Some(skipped) = skipped_by_reset(start) else { continue };
        let late = late_starts
            .entry((group, topic))
            .or_insert_with(|| LateStart { lookups: start.responses.clone(), skipped: HashMap::default() });
        late.lookups.is_selected |= start.responses.is_selected;
        let most = late.skipped.entry(partition).or_default();
        *most = skipped.max(*most);
    }
    let served = groups_with_records(cx);
    for ((group, topic), late) in late_starts {
        let records = late.skipped.values().copied().fold(0, i64::saturating_add);
        let figures = StartedAtEnd { records, partitions: late.skipped.len() as u64 };
        let case = cases.add(Subject::ALL.topic(topic), &late.lookups, figures);
        case.also(Subject::ALL.group(group)).filter("api in {OffsetFetch, ListOffsets}");
        // Starting at the end is the default, and only puzzles while nothing arrives.
        let may_have_got_records = served.contains(&(Some(group), topic)) || served.contains(&(None, topic));
        case.is_prominent = !may_have_got_records;
    }
}

/// The number of offsets that the log had, if there were any and the consumer began after them.
fn skipped_by_reset(start: &FirstStart) -> Option<i64> {
    let end = start.latest?;
    (start.fetched == Some(end) && end > start.log_start).then_some(end - start.log_start)
}

/// Each group with the topics from which it got records. `None` is a reader whose group isn't known.
fn groups_with_records(cx: &Context<'_>) -> HashSet<(Option<Symbol>, Symbol)> {
    let served = cx.description.readers().filter(|(_, reader)| reader.fetched > Some(0));
    served.map(|((topic, _), reader)| (reader.group, topic)).collect()
}

fn committed_past(cx: &Context<'_>, cases: &mut Cases) {
    let mut by_topic = Ordered::default();
    for ((topic, _), reader) in cx.description.readers() {
        let Some(group) = reader.group else { continue };
        let Some(skipped @ 1..) = reader.skipped else { continue };
        let Some(committer) = likeliest_skipper(reader) else { continue };
        let commits = by_topic.entry((group, topic)).or_insert_with(|| SkippingCommits {
            first_client: committer.peers.instance,
            committers: Details::default(),
            requests: Tally::default(),
            offsets: 0,
        });
        commits.committers.add(committer.peers.instance.client());
        commits.requests.add_reference(committer.longest_request, committer.peers);
        commits.offsets = commits.offsets.saturating_add(skipped);
    }
    for ((group, topic), SkippingCommits { first_client, committers, requests, offsets }) in by_topic {
        let subject = Subject::ALL.group(group).topic(topic);
        cases.add(subject, &requests, CommittedPast { offsets, committers }).also(Subject::of(first_client));
    }
}

/// A tool that resets offsets if there is one, and otherwise the member whose commit went furthest.
fn likeliest_skipper<'m>(reader: &Reader<'m>) -> Option<&'m Committer> {
    reader.committers().iter().max_by_key(|committer| (!committer.is_member, committer.longest_step))
}
