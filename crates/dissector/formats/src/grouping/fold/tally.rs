//! Adds up the exchanges or events of a line. Durations are in nanoseconds.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use foldhash::fast::RandomState;
use indexmap::IndexMap;
use kafkascope_base::spread::Spread;
use kafkascope_base::time::Time;
use kafkascope_base::units::{self, brief};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::summary::outline::Outline;
use kafkascope_traffic::conversation::AnsweredRequest;

use super::brokers::Brokers;
use super::key::{Action, LineKey, Rewind, Variant};
use super::phrases::Phrases;
use super::room::Room;
use super::sample::Sample;
use super::values::list;
use super::{Line, LineKind, Occurrence};

/// Brokers that are told apart in a line.
const MAX_BROKERS: usize = 16;
/// Shorter parts of a latency, and smaller differences between latencies, aren't mentioned.
const NOTICEABLE: i64 = 20 * Time::MILLISECOND;
/// A longer gap is mentioned if it is also ten times as long as the pace.
const MIN_PAUSE: i64 = 2 * Time::SECOND;
/// Of fewer latencies, the median says little.
const MANY: u64 = 8;
/// Memory for a bucket of a [`Spread`].
const BUCKET: usize = 40;

/// All lines, in the order of their creation.
#[derive(Debug, Default)]
pub(super) struct Tallies {
    pub(super) lines: IndexMap<LineKey, Tally, RandomState>,
    pub(super) room: Room,
}

#[derive(Debug, Default)]
pub(super) struct Tally {
    pub(super) count: u64,
    pub(super) first: Occurrence,
    pub(super) last: Occurrence,
    /// The last of its messages.
    pub(super) end: Time,
    /// Its events last until then, so they have no pace.
    lasts: bool,
    /// For each broker: its last fetch that shows the watermark.
    pub(super) leads: BTreeMap<SocketAddr, Lead>,
    /// The most offsets by which a watermark was ahead after any of its fetches.
    longest_lead: Option<i64>,
    /// It has absorbed another line.
    is_merged: bool,
    /// The number of gaps between consecutive ones of the same client, and their sum.
    gaps: u64,
    gap_sum: i64,
    /// The longest [`Sample::pause`] within its period.
    longest_pause: i64,
    latencies: Spread,
    /// The parts of those latencies.
    waited: Spread,
    /// The longest wait for records or the group, and for a quota.
    longest_poll: i64,
    longest_throttle: i64,
    queued: Spread,
    transfers: Spread,
    pub(super) longest_delay: i64,
    pub(super) brokers: BTreeSet<SocketAddr>,
    versions: BTreeSet<i16>,
    pub(super) requests: Phrases,
    pub(super) responses: Phrases,
    /// The numbers of its messages or packets, if they are kept.
    pub(super) members: Vec<u64>,
}

/// By how many offsets a watermark was ahead after a fetch. Later ones are greater.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Lead {
    pub(super) time: Time,
    pub(super) offsets: i64,
}

/// Something that happened to a connection.
#[derive(Debug)]
pub(super) struct Happening {
    pub(super) key: LineKey,
    pub(super) at: Occurrence,
    /// When it ended, if it lasted.
    pub(super) until: Option<Time>,
    /// A packet that selects its connection.
    pub(super) packet: u64,
    pub(super) latency: Option<i64>,
    pub(super) subject: Outline,
    pub(super) result: Outline,
}

impl Tallies {
    fn line(&mut self, key: LineKey) -> (&mut Tally, &mut Room) {
        let has_room = self.lines.contains_key(&key) || self.room.take(4 * size_of::<Tally>());
        let key = if has_room { key } else { key.overflow() };
        (self.lines.entry(key).or_default(), &mut self.room)
    }

    pub(super) fn add_exchange(&mut self, sample: &Sample, keeps_members: bool) {
        let (tally, room) = self.line(sample.key);
        if tally.count > 0 {
            tally.longest_pause = tally.longest_pause.max(sample.pause);
        }
        tally.occur(sample.at);
        if tally.brokers.len() < MAX_BROKERS {
            tally.brokers.insert(sample.broker);
        }
        tally.longest_lead = tally.longest_lead.max(sample.lead);
        if let Some(offsets) = sample.lead
            && tally.brokers.contains(&sample.broker)
        {
            let lead = Lead { time: sample.at.time, offsets };
            let last = tally.leads.entry(sample.broker).or_insert(lead);
            *last = lead.max(*last);
        }
        for half in sample.halves() {
            tally.end = tally.end.max(half.link.time);
            if keeps_members {
                tally.members.push(half.link.number);
            }
        }
        if let Some(request) = &sample.request {
            tally.requests.add(&request.data.outline, room);
            if tally.versions.len() < MAX_BROKERS {
                tally.versions.extend(request.data.version);
            }
        }
        if let Some(outline) = sample.instead_of_response() {
            tally.responses.add(&outline, room);
        } else if let Some(response) = &sample.response {
            tally.responses.add(&response.data.outline, room);
        }
        if let Some(answered) = sample.answered() {
            tally.add_times(answered, room);
        }
    }

    pub(super) fn add_happening(&mut self, happening: &Happening) {
        let (tally, room) = self.line(happening.key);
        tally.occur(happening.at);
        if let Some(until) = happening.until {
            tally.end = tally.end.max(until);
            tally.lasts = true;
        }
        tally.requests.add(&happening.subject, room);
        tally.responses.add(&happening.result, room);
        tally.members.push(happening.packet);
        if let Some(latency) = happening.latency {
            add_time(&mut tally.latencies, latency, room);
        }
    }
}

fn add_time(spread: &mut Spread, nanoseconds: i64, room: &mut Room) {
    // Without memory, the times are rounded down to powers of two, which need few buckets.
    let nanoseconds = if room.is_exhausted { 1 << nanoseconds.max(1).ilog2() } else { nanoseconds };
    if spread.add(nanoseconds, 1) {
        room.charge(BUCKET);
    }
}

impl Tally {
    fn occur(&mut self, at: Occurrence) {
        if self.count == 0 {
            self.first = at;
            self.last = at;
            self.end = at.time;
        } else {
            // An exchange that took very long may come late.
            self.first = self.first.min(at);
            self.last = self.last.max(at);
            self.end = self.end.max(at.time);
        }
        self.count += 1;
        self.count_gaps_as_one_client();
    }

    fn add_times(&mut self, answered: &AnsweredRequest, room: &mut Room) {
        // Negative latencies come from the clocks of different captures.
        let Some(latency) = answered.latency().filter(|latency| *latency >= 0) else { return };
        add_time(&mut self.latencies, latency, room);
        self.longest_delay = self.longest_delay.max(answered.delay().unwrap_or(0));
        self.longest_poll = self.longest_poll.max(answered.timing.polled());
        self.longest_throttle = self.longest_throttle.max(answered.timing.throttled);
        let parts = [
            (&mut self.waited, answered.waited()),
            (&mut self.queued, answered.queued()),
            (&mut self.transfers, answered.transfer()),
        ];
        for (spread, part) in parts {
            if let Some(part) = part {
                // Short parts are never printed, so they can share a bucket.
                add_time(spread, if part < NOTICEABLE { 0 } else { part }, room);
            }
        }
    }

    /// Adds a line of another client.
    pub(super) fn absorb(&mut self, other: Self) {
        if self.count == 0 {
            *self = other;
            return;
        }
        self.count += other.count;
        self.first = self.first.min(other.first);
        self.last = self.last.max(other.last);
        self.end = self.end.max(other.end);
        self.longest_lead = self.longest_lead.max(other.longest_lead);
        self.is_merged = true;
        self.gaps += other.gaps;
        self.gap_sum = self.gap_sum.saturating_add(other.gap_sum);
        self.longest_pause = self.longest_pause.max(other.longest_pause);
        self.latencies.absorb(&other.latencies);
        self.waited.absorb(&other.waited);
        self.longest_poll = self.longest_poll.max(other.longest_poll);
        self.longest_throttle = self.longest_throttle.max(other.longest_throttle);
        self.queued.absorb(&other.queued);
        self.transfers.absorb(&other.transfers);
        self.longest_delay = self.longest_delay.max(other.longest_delay);
        self.brokers.extend(other.brokers);
        self.versions.extend(other.versions);
        self.requests.absorb(other.requests);
        self.responses.absorb(other.responses);
        self.members.extend(other.members);
    }

    /// Derives the pace from the count and the period.
    pub(super) fn count_gaps_as_one_client(&mut self) {
        self.gaps = self.count.saturating_sub(1);
        self.gap_sum = self.last.time.since(self.first.time);
    }

    pub(super) fn pace(&self) -> Option<i64> {
        (self.gaps >= 2 && !self.lasts && self.gap_sum >= 0).then(|| self.gap_sum / self.gaps.cast_signed())
    }

    pub(super) fn median_latency(&self) -> Option<i64> {
        self.latencies.percentile(50)
    }

    /// `client_brokers` is the number of brokers that the client talks to.
    pub(super) fn line(&self, key: LineKey, client_brokers: usize, brokers: &Brokers, catalog: &Catalog) -> Line {
        let mut remarks = self.remarks(key);
        let has_only_some_brokers = self.brokers.len() < client_brokers && (1..=2).contains(&self.brokers.len());
        if has_only_some_brokers && !key.is_routine() {
            let names: Vec<String> = self.brokers.iter().map(|address| brokers.name(*address)).collect();
            remarks.push(format!("sent to {}", list(&names, "and")));
        }
        Line {
            kind: key.action.kind(),
            action: key.action.name(catalog).to_owned(),
            count: self.count,
            first: self.first,
            last: if self.lasts { Occurrence { time: self.end, ..self.last } } else { self.last },
            pace: self.pace(),
            has_several_clients: false,
            median_latency: self.median_latency(),
            max_latency: self.latencies.percentile(100),
            request: self.request_text(key.action),
            response: self.response_text(key),
            remarks: remarks.join(", "),
            has_failed: key.outcome.has_failed(),
            filter: None,
        }
    }

    fn request_text(&self, action: Action) -> String {
        let text = self.requests.request_text(action);
        match action {
            // Only a response with a request has a latency. With acks=0, that request has a line of its own.
            _ if self.requests.is_empty() && self.latencies.percentile(100).is_some() => {
                "response not awaited".to_owned()
            }
            _ if self.requests.is_empty() => "request not captured".to_owned(),
            // In a fetch session, requests leave out the partitions whose offsets are the same as before.
            _ if text.is_empty() && action.is_fetch() => "same partitions and offsets as before".to_owned(),
            _ => text,
        }
    }

    fn response_text(&self, key: LineKey) -> String {
        let text = self.responses.response_text(key.action, &self.requests);
        match self.lag_text(key) {
            Some(lag) if text.is_empty() => lag,
            Some(lag) => format!("{text}, {lag}"),
            None => text,
        }
    }

    fn lag_text(&self, key: LineKey) -> Option<String> {
        let longest = self.longest_lead?;
        // A partition with an error has no watermark, so its fetch lag is unknown.
        let scope = if key.outcome.errors == 0 { "" } else { " without an error" };
        if longest == 0 {
            return Some(if scope.is_empty() {
                "no fetch lag".to_owned()
            } else {
                format!("no fetch lag in the partitions{scope}")
            });
        }
        let offsets = units::amount(longest.unsigned_abs(), "offset");
        // The last fetch of one client from one broker says nothing about the others.
        let is_one_series = self.brokers.len() == 1 && !self.is_merged;
        Some(match self.leads.values().next() {
            Some(last) if is_one_series && self.count > 1 => {
                let last = units::text(units::grouped, last.offsets.unsigned_abs());
                format!("fetch lag up to {offsets} per partition{scope} ({last} after the last fetch)")
            }
            _ => format!("fetch lag up to {offsets} per partition{scope}"),
        })
    }

    fn remarks(&self, key: LineKey) -> Vec<String> {
        let mut remarks = Vec::new();
        let labels = [
            (key.outcome.rewind == Some(Rewind::SameOffset), "from the same offset again"),
            (key.outcome.rewind == Some(Rewind::EarlierOffset), "back to an earlier offset"),
            (key.outcome.is_resend, "resends earlier batches"),
            (key.variant == Variant::Large, "unusually large"),
            (key.variant == Variant::Slow, "unusually slow"),
            (matches!(key.variant, Variant::SlowBroker(_)), "slower than another broker"),
            (key.variant == Variant::Overflow, "merged for lack of memory"),
        ];
        remarks.extend(labels.into_iter().filter(|(applies, _)| *applies).map(|(_, label)| label.to_owned()));
        if key.action.kind() == LineKind::Connection {
            return remarks;
        }
        if key.outcome.fate.is_lost() && !self.versions.is_empty() {
            let versions: Vec<String> = self.versions.iter().map(ToString::to_string).collect();
            remarks.push(format!("request version {}", list(&versions, "or")));
        }
        self.add_time_remarks(key, &mut remarks);
        remarks
    }

    fn add_time_remarks(&self, key: LineKey, remarks: &mut Vec<String>) {
        let latencies = self.latencies.count();
        let latency = self.median_latency().unwrap_or(0);
        let dominant = |part: &Spread| {
            let median = part.percentile(50)?;
            (median >= NOTICEABLE && median > latency / 2).then(|| brief(median))
        };
        // If records ended a wait, nothing shows when they came. Those of a malformed response aren't counted.
        let may_have_records = key.outcome.has_records || key.action.is_fetch() && key.outcome.is_malformed;
        let has_polled = self.longest_poll >= NOTICEABLE;
        let is_wait_unknown = may_have_records && has_polled;
        if !is_wait_unknown && let Some(time) = dominant(&self.waited) {
            let awaited = if key.action.is_fetch() { "records" } else { "the group" };
            remarks.push(match (has_polled, self.longest_throttle >= NOTICEABLE) {
                (_, false) => format!("the broker waited {time} for {awaited}"),
                (false, true) => format!("the broker waited {time} for the quota"),
                (true, true) => format!("the broker waited {time} for {awaited} or the quota"),
            });
        }
        remarks.extend(dominant(&self.queued).map(|time| format!("queued {time} behind earlier requests")));
        remarks.extend(dominant(&self.transfers).map(|time| format!("transfer took {time}")));
        if let Some((median, max)) = self.median_latency().zip(self.latencies.percentile(100)) {
            // How long a fetch waits only says when records came.
            let longest = if key.action.is_fetch() { self.longest_delay } else { max };
            let factor = if latencies < MANY { 2 } else { 10 };
            // The median of two is the lower one.
            let margin = if latencies == 2 { NOTICEABLE } else { 10 * NOTICEABLE };
            if longest > median.saturating_mul(factor).max(median.saturating_add(margin)) {
                remarks.push(format!("latency up to {}", brief(max)));
            }
        }
        // Fetches with and without records take turns.
        if let Some(pace) = self.pace()
            && !key.action.is_fetch()
            && matches!(key.variant, Variant::Phase(_))
            && self.longest_pause >= MIN_PAUSE.max(pace.saturating_mul(10))
        {
            remarks.push(format!("pauses of up to {}", brief(self.longest_pause)));
        }
    }
}
