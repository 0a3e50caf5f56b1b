//! Why a client is listed before others. Durations are in nanoseconds.

use std::collections::BTreeMap;
use std::fmt;

use kafkascope_base::time::Time;
use kafkascope_base::units::brief;
use kafkascope_protocol::protocol::{ApiKey, Catalog};

use super::activity::ClientActivity;
use super::key::{Action, Fate, LineKey, Rewind, Variant};
use super::tally::{Lead, Tally};

/// From this many on, connects and requests that set something up are a loop.
const MIN_LOOP: u64 = 20;
/// The same for joining a group, and for fetches that go back or get nothing although there are records.
const MIN_COSTLY_LOOP: u64 = 5;
/// Empty fetches that are answered faster than this are a loop as well.
const MIN_POLL: i64 = 10 * Time::MILLISECOND;
/// Offsets by which the watermark is far ahead.
const MIN_LEAD: i64 = 100;
/// A broker that wasn't asked for this long may no longer lead the partition.
const MAX_LEAD_AGE: i64 = 10 * Time::SECOND;

/// What stands out about a client, the most important first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Reason {
    Failed(Failure),
    Throttled,
    /// It does something again and again, which these words say.
    Loops(String),
    /// It has sent nothing for this long when the capture ends.
    Silent(i64),
    /// The same for one API, while it goes on with others.
    Stopped(String, i64),
    /// In its last fetch from a broker, the watermark was far ahead.
    Behind,
    /// It fetches or commits below an offset that it had reached.
    Rewinds(Rewind),
    /// Its requests pause, or their pace, delay or size changes.
    Changes,
    Slow,
    Large,
}

/// What has gone wrong for a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Failure {
    ErrorCode,
    Malformed,
    NoResponse,
    Connect,
    ClosedByBroker,
    Lookup,
    /// Data was held up on an open connection.
    Network,
    /// Its lines were merged for lack of memory.
    Unknown,
}

impl Failure {
    /// The most important failure of a line that has failed.
    fn of(key: LineKey) -> Self {
        match key.action {
            _ if key.variant == Variant::Overflow => Self::Unknown,
            Action::Connect => Self::Connect,
            Action::Close => Self::ClosedByBroker,
            Action::Lookup => Self::Lookup,
            Action::Tls | Action::Tcp | Action::Icmp => Self::Network,
            _ if key.outcome.fate.is_lost() => Self::NoResponse,
            _ if key.outcome.errors == 0 && key.outcome.is_malformed => Self::Malformed,
            _ => Self::ErrorCode,
        }
    }

    fn words(self) -> &'static str {
        match self {
            Self::ErrorCode => "error responses",
            Self::Malformed => "malformed messages",
            Self::NoResponse => "missing responses",
            Self::Connect => "failed connects",
            Self::ClosedByBroker => "disconnected by a broker",
            Self::Lookup => "failed DNS lookups",
            Self::Network => "connection trouble",
            Self::Unknown => "failures",
        }
    }
}

impl Reason {
    /// Its name in JSON, which similar reasons share.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Failed(_) => "errors",
            Self::Throttled => "throttled",
            Self::Loops(_) => "loops",
            Self::Silent(_) => "silent",
            Self::Stopped(..) => "stopped",
            Self::Behind => "behind",
            Self::Rewinds(_) | Self::Changes => "changes",
            Self::Slow | Self::Large => "outliers",
        }
    }

    /// What it shares with the same reason of another client: all but the duration.
    pub(super) fn kind(&self) -> Self {
        match self {
            Self::Silent(_) => Self::Silent(0),
            Self::Stopped(api, _) => Self::Stopped(api.clone(), 0),
            _ => self.clone(),
        }
    }

    pub(super) fn rank(&self) -> u8 {
        match self {
            Self::Failed(_) | Self::Throttled | Self::Loops(_) => 0,
            Self::Silent(_) | Self::Stopped(..) | Self::Behind | Self::Rewinds(_) | Self::Changes => 1,
            Self::Slow | Self::Large => 2,
        }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Silent(duration) => write!(formatter, "silent for the last {}", brief(*duration)),
            Self::Stopped(api, duration) => write!(formatter, "no {api} for the last {}", brief(*duration)),
            Self::Failed(failure) => formatter.write_str(failure.words()),
            Self::Throttled => formatter.write_str("throttled"),
            Self::Loops(words) => formatter.write_str(words),
            Self::Behind => formatter.write_str("high fetch lag"),
            Self::Rewinds(Rewind::SameOffset) => formatter.write_str("fetches from the same offset again"),
            Self::Rewinds(Rewind::EarlierOffset) => formatter.write_str("goes back to earlier offsets"),
            Self::Changes => formatter.write_str("traffic changes over time"),
            Self::Slow => formatter.write_str("some slow responses"),
            Self::Large => formatter.write_str("some large requests"),
        }
    }
}

/// What stands out about a client.
#[derive(Debug, Default)]
pub(super) struct Standing {
    /// Sorted.
    pub(super) reasons: Vec<Reason>,
    /// The exchanges and events that have failed, were throttled or are in loops.
    pub(super) weight: u64,
    /// It has got beyond setting up: it writes, reads or takes part in a group.
    pub(super) is_working: bool,
}

/// The requests of a client whose silence would have been seen.
#[derive(Debug, Clone, Copy)]
pub(super) struct Watch<'a> {
    pub(super) activity: &'a ClientActivity,
    pub(super) until: Time,
}

impl Standing {
    /// `lines` are those of one client.
    pub(super) fn of(lines: &[(LineKey, Tally)], watch: Option<Watch<'_>>, catalog: &Catalog) -> Self {
        let mut standing = Self::default();
        for (key, tally) in lines {
            standing.add_line(*key, tally, catalog);
        }
        if is_behind(lines) {
            standing.reasons.push(Reason::Behind);
        }
        standing.is_working = lines.iter().any(|(key, _)| key.action.is_steady(catalog));
        // A client that waits for a response isn't silent.
        let is_waiting = lines.iter().any(|(key, _)| key.outcome.fate == Fate::Overdue);
        if let Some(watch) = watch
            && !is_waiting
        {
            standing.add_silences(watch, catalog);
        }
        standing.reasons.sort_unstable();
        standing.reasons.dedup();
        standing
    }

    fn add_line(&mut self, key: LineKey, tally: &Tally, catalog: &Catalog) {
        let outcome = key.outcome;
        let reason = match key.variant {
            _ if outcome.has_failed() => Reason::Failed(Failure::of(key)),
            _ if outcome.is_throttled => Reason::Throttled,
            _ if is_loop(key, tally, catalog) => Reason::Loops(loop_words(key, catalog)),
            _ if let Some(rewind) = outcome.rewind => Reason::Rewinds(rewind),
            Variant::Phase(1..) => Reason::Changes,
            Variant::Slow | Variant::SlowBroker(_) => Reason::Slow,
            Variant::Large => Reason::Large,
            Variant::Phase(0) | Variant::Overflow => return,
        };
        if reason.rank() == 0 {
            self.weight += tally.count;
        }
        self.reasons.push(reason);
        if outcome.is_malformed {
            self.reasons.push(Reason::Failed(Failure::Malformed));
        }
    }

    fn add_silences(&mut self, watch: Watch<'_>, catalog: &Catalog) {
        let ClientActivity { all, by_api } = watch.activity;
        if let Some(silence) = all.silence(watch.until) {
            self.reasons.push(Reason::Silent(silence));
            return;
        }
        for (action, activity) in by_api {
            let was_steady = action.is_steady(catalog) && activity.last.since(activity.first) >= Time::SECOND;
            if was_steady && activity.silence(all.last).is_some() {
                let api = action.name(catalog).to_owned();
                self.reasons.push(Reason::Stopped(api, watch.until.since(activity.last)));
            }
        }
    }
}

/// Whether the last fetch from any broker that the client still asks has left it far behind.
fn is_behind(lines: &[(LineKey, Tally)]) -> bool {
    let mut by_broker = BTreeMap::new();
    for (broker, lead) in lines.iter().flat_map(|(_, tally)| &tally.leads) {
        let last: &mut Lead = by_broker.entry(broker).or_insert(*lead);
        *last = (*last).max(*lead);
    }
    let Some(latest) = by_broker.values().map(|lead| lead.time).max() else { return false };
    by_broker.values().any(|lead| lead.offsets >= MIN_LEAD && latest.since(lead.time) <= MAX_LEAD_AGE)
}

fn loop_words(key: LineKey, catalog: &Catalog) -> String {
    match key.action {
        _ if key.outcome.rewind == Some(Rewind::SameOffset) => "keeps fetching from the same offset".to_owned(),
        _ if key.outcome.rewind == Some(Rewind::EarlierOffset) => "keeps going back to earlier offsets".to_owned(),
        _ if key.outcome.is_starved => "fetches get nothing although the log has more".to_owned(),
        Action::Connect => "keeps connecting".to_owned(),
        action if action.is_fetch() => "fetches in a tight loop".to_owned(),
        action => format!("keeps sending {}", action.name(catalog)),
    }
}

fn is_loop(key: LineKey, tally: &Tally, catalog: &Catalog) -> bool {
    let outcome = key.outcome;
    if outcome.rewind.is_some() || outcome.is_starved || key.action.is_one_of(&[ApiKey::JOIN_GROUP]) {
        return tally.count >= MIN_COSTLY_LOOP;
    }
    if tally.count < MIN_LOOP {
        return false;
    }
    match key.action {
        action if action.is_fetch() => {
            let is_fast = |time: Option<i64>| time.is_some_and(|time| time < MIN_POLL);
            !outcome.has_records && !outcome.is_replication && is_fast(tally.median_latency()) && is_fast(tally.pace())
        }
        Action::Api(_) => !key.action.is_steady(catalog),
        action => action == Action::Connect,
    }
}
