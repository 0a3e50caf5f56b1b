//! `unfetched-records`: records are written, but a consumer that should get them doesn't fetch them.
//!
//! | summary | condition |
//! | --- | --- |
//! | general | A consumer's fetches of a partition have [stalled](kafkascope_models::scene::Stall) for `seconds`. |
//! | `silent` | Any other member that has partitions, or has fetched, only sends heartbeats for `seconds`. |
//! | `unread` | A partition gets records and has neither fetches nor offsets, while others of its topic are read. |
//! | `group` | A group whose clients were each captured for `seconds` leaves out a partition of its topic that others read. |
//! | `similar` | A consumer gets nothing for `seconds`, while a topic of a similar name gets records. |
//! | `stray` | A topic gets records that nobody reads, and its name looks like a typo for one that is read. |
//!
//! `unread`, `group` and `stray` need a capture that would show all readers of the topic that is read: its clients are on several
//! hosts, and none of its consumers sets `client.rack`. Writes only count if they began 10 s before the end of the capture.

mod likeness;
mod similar;

use kafkascope_models::figure::Figures;
use kafkascope_models::model::Committed;
use kafkascope_models::observation::Symbol;
use kafkascope_models::scene::{Ending, Flow, IdleMember, Inflow, Outflow, Progress, Stage};
use kafkascope_protocol::protocol::Side;

use self::similar::{Mixup, Symptom};
use crate::prelude::*;
use crate::stalls::{self, Stalled};

/// The number of groups of one topic that are examined, so that the work stays linear.
const MAX_GROUPS: usize = 64;
/// From this version of Fetch on, brokers return the first batch even if it exceeds the limits (KIP-74).
const FIRST_WITH_OVERSIZED_BATCH: i16 = 3;

figures! {
    #[fills("Summary")]
    struct Unfetched {
        waited: Duration,
        offsets: Option<u64>,
        /// Its Fetch requests still have these partitions.
        is_asking: bool,
        is_fetching: bool,
        /// What the client did last, if it no longer fetches at all.
        last_work: Option<LastWork>,
        batch: Option<String>,
    }

    #[fills("Summary: silent")]
    struct Silent { waited: Duration, last_work: Option<LastWork> }

    /// The last request with which a client asked for records or sent some, and what it did afterwards.
    struct LastWork {
        last_api: ApiKey,
        last_message: u64,
        last_error: Option<ErrorCode>,
        silence: Duration,
        later_apis: Details<ApiKey>,
        has_disconnected: bool,
        was_disconnected: bool,
    }

    /// `read` lists the partitions that aren't left out.
    #[fills("Summary: unread", "Summary: group")]
    struct LeftOut { written: u64, read: String }

    /// `other` is the topic that the consumer reads.
    #[fills("Summary: similar")]
    struct Similar { producers: Details<Client>, written: u64, other: Symbol, is_unread: bool }

    #[fills("Summary: stray")]
    struct Stray { producers: Details<Client>, written: u64, other: Symbol }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let min_duration = cx.duration_threshold("seconds");
    let mut stalled_clients = HashSet::default();
    for stalled in stalls::all(cx, Stage::Fetched, min_duration) {
        add_stalled(cx, cases, &stalled, min_duration);
        stalled_clients.insert(stalled.client.instance);
    }
    for member in &cx.flows.idle_members {
        let should_fetch = member.has_partitions || member.has_fetched;
        if should_fetch && member.until - member.since >= min_duration && !stalled_clients.contains(&member.instance) {
            add_silent(cx, cases, member);
        }
    }
    for flow in cx.flows.topics.values().filter(|flow| flow.has_all_readers) {
        left_out_by_all(cx, cases, flow);
        left_out_by_groups(cx, cases, flow, min_duration);
    }
    for mixup in similar::mixups(cx, min_duration) {
        add_mixup(cx, cases, &mixup);
    }
}

fn add_stalled(cx: &Context<'_>, cases: &mut Cases, stalled: &Stalled<'_>, min_duration: Duration) {
    let ending = stalled.client.ending();
    // A request in the second half of the shortest possible stall shows that the client itself hasn't stopped.
    let is_fetching = ending.work.is_some_and(|work| stalled.until - work.last.time < min_duration / 2);
    let is_asking = is_fetching && stalled.is_asking_in_vain();
    let offsets = stalled.waiting_offsets();
    let figures = Unfetched {
        waited: stalled.waited,
        offsets,
        is_asking,
        is_fetching,
        last_work: if is_fetching { None } else { last_work(&ending, stalled.until) },
        batch: stalled.suspect_batch(cx),
    };
    let version = stalled.client.activity.calls(ApiKey::FETCH).map(|fetches| fetches.version);
    let case = stalled.add(cx, cases, figures);
    case.situation("it keeps asking for them", is_asking);
    case.situation("its Fetch version is below 3", version.map(|version| version < FIRST_WITH_OVERSIZED_BATCH));
}

fn add_silent(cx: &Context<'_>, cases: &mut Cases, member: &IdleMember) {
    let Some(client) = cx.description.clients.get(&member.instance) else { return };
    let figures =
        Silent { waited: member.until - member.since, last_work: last_work(&client.ending(), cx.flows.end()) };
    stalls::add_idle(cx, cases, member, figures).situation("it keeps asking for them", false);
}

fn last_work(ending: &Ending<'_>, end: Time) -> Option<LastWork> {
    let work = ending.work?;
    let closer = ending.closed.and_then(|(_, side)| side);
    Some(LastWork {
        last_api: work.api,
        last_message: work.last.message,
        last_error: work.error.map(ErrorCode),
        silence: end - work.last.time,
        later_apis: ending.since.iter().rev().map(|calls| calls.api).collect(),
        has_disconnected: closer == Some(Side::Request),
        was_disconnected: closer == Some(Side::Response),
    })
}

fn left_out_by_all(cx: &Context<'_>, cases: &mut Cases, flow: &Flow<'_>) {
    let Some(reader) = active_readers(flow).next() else { return };
    // A partition in which a group has an offset is reported as a stall instead.
    let has_offset = |inflow: &Inflow<'_>| inflow.account.readers.iter().any(|reader| reader.committed.is_some());
    let unread: Vec<_> =
        due_partitions(flow).filter(|inflow| inflow.account.is_unread() && !has_offset(inflow)).collect();
    if unread.is_empty() {
        return;
    }
    let read = reader.partitions.iter().filter(|progress| is_read(progress)).map(|progress| progress.place);
    let figures = LeftOut { written: accepted_records(&unread), read: cx.names.places(read.collect()) };
    let consumer = reader.group.map_or(first_client(reader), |group| Subject::ALL.group(group));
    add_written(cx, cases, flow, &unread, figures).also(consumer);
}

fn left_out_by_groups(cx: &Context<'_>, cases: &mut Cases, flow: &Flow<'_>, min_duration: Duration) {
    let read_by_groups: Vec<_> = due_partitions(flow).filter(|inflow| is_only_read_by_known_groups(inflow)).collect();
    for reader in active_readers(flow).filter(|reader| reader.group.is_some()).take(MAX_GROUPS) {
        let own: HashSet<_> = reader.partitions.iter().map(|progress| progress.place).collect();
        let missing: Vec<_> = read_by_groups.iter().copied().filter(|inflow| !own.contains(&inflow.place)).collect();
        let mut members = reader.clients.iter().filter_map(|client| cx.description.clients.get(client));
        if missing.is_empty() || members.any(|member| member.duration() < min_duration) {
            continue;
        }
        let figures = LeftOut { written: accepted_records(&missing), read: cx.names.places(own.into_iter().collect()) };
        let case = add_written(cx, cases, flow, &missing, figures);
        case.variant("group").also(Subject { group: reader.group, ..Subject::ALL });
    }
}

fn add_mixup(cx: &Context<'_>, cases: &mut Cases, mixup: &Mixup<'_>) {
    let producers: Details<Client> = mixup.written.producers.iter().map(|producer| producer.client()).collect();
    if producers.is_empty() {
        return;
    }
    let partitions: Vec<_> = mixup.written.partitions.iter().collect();
    let written = accepted_records(&partitions);
    let other = mixup.read_topic;
    let case = match mixup.symptom {
        Symptom::StarvedConsumer => {
            let is_unread = similar::is_unread(mixup.written);
            add_written(cx, cases, mixup.written, &partitions, Similar { producers, written, other, is_unread })
        }
        Symptom::StrayProducer => {
            add_written(cx, cases, mixup.written, &partitions, Stray { producers, written, other })
        }
    };
    case.topics.push(other);
    case.also(Subject { group: mixup.reader.group, ..first_client(mixup.reader) });
}

/// Adds a case that cites the Produce requests for some partitions of a topic.
fn add_written<'c>(
    cx: &Context<'_>,
    cases: &'c mut Cases,
    flow: &Flow<'_>,
    partitions: &[&Inflow<'_>],
    figures: impl Figures,
) -> &'c mut Case {
    let mut requests = Tally::default();
    for written in partitions.iter().filter_map(|inflow| cx.partitions.written.get(&inflow.place)) {
        requests.append(written);
    }
    let case = cases.add(Subject::ALL.topic(flow.topic), &requests, figures);
    case.places = partitions.iter().map(|inflow| inflow.place).collect();
    case.filter("api=Produce type=request").extent(accepted_records(partitions))
}

/// The partitions whose records a consumer would have fetched, and whose fetches would have been recognized.
fn due_partitions<'a>(flow: &'a Flow<'a>) -> impl Iterator<Item = &'a Inflow<'a>> {
    flow.partitions.iter().filter(|inflow| inflow.account.is_due() && inflow.account.blind.is_none())
}

fn active_readers<'a>(flow: &'a Flow<'a>) -> impl Iterator<Item = &'a Outflow<'a>> {
    flow.readers.iter().filter(|reader| reader.partitions.iter().any(is_read))
}

/// Commits count too, because the fetches may go to another broker.
fn is_read(progress: &Progress<'_>) -> bool {
    progress.fetched.is_some() || progress.reader.committed.is_some_and(Committed::has_advanced)
}

/// A fetch without a known group may be that of any group.
fn is_only_read_by_known_groups(inflow: &Inflow<'_>) -> bool {
    let account = inflow.account;
    !account.is_unread() && !account.is_shared && account.readers.iter().all(|reader| reader.group.is_some())
}

fn accepted_records(partitions: &[&Inflow<'_>]) -> u64 {
    partitions.iter().map(|inflow| inflow.account.accepted()).fold(0, u64::saturating_add)
}

fn first_client(reader: &Outflow<'_>) -> Subject {
    reader.clients.first().copied().map_or(Subject::ALL, Subject::of)
}
