//! What the rules about flows have in common: the partitions in which a client stands still, and the batch at which it does.

use kafkascope_base::units;
use kafkascope_models::figure::Figures;
use kafkascope_models::model::{Contrast, Landmark};
use kafkascope_models::observation::Symbol;
use kafkascope_models::scene::{IdleMember, Profile, Progress, Stage, Stall};

use crate::prelude::*;

/// The partitions of one topic in which a stage of one client stands still.
pub(crate) struct Stalled<'a> {
    pub client: &'a Profile<'a>,
    /// The end of the first partition's stall.
    pub until: Time,
    /// The duration of the shortest stall.
    pub waited: Duration,
    topic: Symbol,
    group: Option<Symbol>,
    partitions: Vec<&'a Progress<'a>>,
}

/// The stalls of a stage that have lasted for `min_duration`, by client, topic and group.
pub(crate) fn all<'a>(cx: &Context<'a>, stage: Stage, min_duration: Duration) -> Vec<Stalled<'a>> {
    let mut all = Ordered::default();
    for progress in cx.flows.progress() {
        let Some(stall) = progress.stall else { continue };
        if stall.stage != stage || stall.duration() < min_duration {
            continue;
        }
        let Some(client) = progress.holder.and_then(|holder| cx.description.clients.get(&holder)) else { continue };
        let topic = progress.topic();
        let group = progress.reader.group;
        let first =
            Stalled { client, until: stall.until, waited: stall.duration(), topic, group, partitions: Vec::new() };
        let stalled = all.entry((client.instance, topic, group)).or_insert(first);
        stalled.waited = stalled.waited.min(stall.duration());
        stalled.partitions.push(progress);
    }
    all.into_values().collect()
}

impl Stalled<'_> {
    /// The number of offsets that wait in all partitions together.
    pub(crate) fn waiting_offsets(&self) -> Option<u64> {
        self.stalls().filter_map(|stall| stall.offsets).reduce(u64::saturating_add)
    }

    /// Where the client stands, if it is in a single partition.
    pub(crate) fn offset(&self) -> Option<Offset> {
        let [only] = self.partitions[..] else { return None };
        only.stall?.offset
    }

    /// Whether the client went on asking for all these partitions.
    pub(crate) fn is_asking_in_vain(&self) -> bool {
        let since = self.until - self.waited;
        self.partitions.iter().all(|progress| progress.is_asked_for_in_vain(since, self.waited) == Some(true))
    }

    /// Describes an unusual batch that the client hasn't committed, or that came with its last records.
    pub(crate) fn suspect_batch(&self, cx: &Context<'_>) -> Option<String> {
        self.partitions.iter().find_map(|progress| {
            let last_response = progress.latest()?.reading.last_response?;
            let uncommitted = progress.reader.committed.and_then(|committed| progress.landmark(committed.offset));
            let in_last = progress.landmarks().find(|landmark| landmark.response.message == last_response.message);
            odd_batch(cx, progress, uncommitted.or(in_last)?)
        })
    }

    /// Adds a case that is a warning if another finding, such as a growing lag, follows from it.
    pub(crate) fn add<'c>(&self, cx: &Context<'_>, cases: &'c mut Cases, figures: impl Figures) -> &'c mut Case {
        let case = cases.add(Subject::of(self.client.instance).topic(self.topic), &self.evidence(), figures);
        add_coverage(cx, case, self.client.instance);
        case.filter("api in {Fetch, OffsetCommit}").also(Subject { group: self.group, ..Subject::ALL });
        case.places = self.partitions.iter().map(|progress| progress.place).collect();
        case.may_begin_at(self.stalls().map(|stall| stall.since).min());
        case.may_begin_as_late_as(self.until - self.waited);
        case.needs_harm = true;
        case.severity(Severity::Warning).extent(self.waiting_offsets().unwrap_or(0))
    }

    fn stalls(&self) -> impl Iterator<Item = Stall> {
        self.partitions.iter().filter_map(|progress| progress.stall)
    }

    /// The last response with records of each partition or, without one, the messages that show its offsets.
    fn evidence(&self) -> Tally {
        let mut tally = Tally::default();
        for progress in &self.partitions {
            if let Some(session) = progress.latest()
                && let Some(response) = session.reading.last_response
            {
                tally.add_reference(response, session.peers);
                tally.is_selected |= session.reading.watermarks.is_selected;
            } else {
                tally.append(&progress.messages(Stage::Fetched));
                tally.append(&progress.messages(Stage::Committed));
            }
        }
        tally.citations.sort_by_key(|citation| citation.message);
        tally.extend_to(self.until);
        tally
    }
}

/// Adds a case about a member that only sends heartbeats. It cites the member's last work, and what it has sent since.
pub(crate) fn add_idle<'c>(
    cx: &Context<'_>,
    cases: &'c mut Cases,
    member: &IdleMember,
    figures: impl Figures,
) -> &'c mut Case {
    let mut tally = Tally::default();
    if let Some(client) = cx.description.clients.get(&member.instance) {
        let ending = client.ending();
        for calls in ending.work.into_iter().chain(ending.since.first().copied()) {
            tally.add_reference(calls.last, calls.peers);
        }
        tally.is_selected |= client.activity.is_selected;
    }
    tally.extend_to(member.since);
    let case = cases.add(Subject::of(member.instance), &tally, figures);
    add_coverage(cx, case, member.instance);
    case.also(Subject::ALL.group(member.group))
}

/// Flows only have stalls and idle members of clients that were watched.
fn add_coverage(cx: &Context<'_>, case: &mut Case, client: Instance) {
    if let Some(watched) = cx.coverage.client(client) {
        case.watched(watched);
    }
}

/// `The batch at offset 91 of jobs[0] (#431) has a record of 1.4 MiB, whereas the 90 records before it had at most 120 B`.
pub(crate) fn odd_batch(cx: &Context<'_>, progress: &Progress<'_>, landmark: &Landmark) -> Option<String> {
    let Contrast { own, usual } = landmark.difference()?;
    Some(format!(
        "The batch at offset {} of {} (#{}) has {own}, whereas the {} before it had {usual}",
        landmark.offsets.start,
        Subject::ALL.place(progress.place).name(&cx.names),
        landmark.response.message,
        units::amount(landmark.records_before, "record"),
    ))
}
