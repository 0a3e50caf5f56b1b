//! Decides which of the findings that apply now are news.
//!
//! A problem that returns after a quiet minute is reported again. If it returns in a milder form, it may be reported
//! late or not at all.

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_findings::{Finding, Severity};

/// A problem is over when there was no sign of it for this long.
pub const QUIET: i64 = 60 * Time::SECOND;
/// Findings are reported again when they concern this many times more messages.
const GROWTH: u64 = 10;

/// What stays the same while a finding grows: its name, kind and [`Finding::key`].
pub type Key = (&'static str, Option<&'static str>, String);

/// A finding that applies now.
#[derive(Debug, Clone)]
pub struct Alert {
    pub finding: Finding,
    pub key: Key,
    pub news: Option<News>,
    /// The first sign since the problem was last over.
    pub first_sign: Time,
    pub last_sign: Time,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum News {
    New,
    Returned,
    /// Its severity has risen.
    Worse,
    Grown,
}

/// The findings of earlier rounds.
#[derive(Debug)]
pub(super) struct Reported {
    known: HashMap<Key, Known>,
    /// For how many nanoseconds a finding that no longer applies is remembered.
    memory: i64,
    turns: u64,
    rounds: u64,
}

#[derive(Debug, Clone, Copy)]
struct Known {
    /// As last reported.
    severity: Severity,
    count: u64,
    first_sign: Time,
    last_sign: Time,
    /// Start and count of the finding with the latest sign.
    latest: (Time, u64),
    /// Time and number of the last round in which it applied.
    seen: Time,
    round: u64,
}

impl Reported {
    pub(super) fn new(memory: i64) -> Self {
        Self { known: HashMap::default(), memory, turns: 0, rounds: 0 }
    }

    /// Leaves out the findings about earlier occurrences of a problem. `turns` counts how often the models forgot.
    pub(super) fn update(&mut self, findings: Vec<Finding>, now: Time, turns: u64) -> Vec<Alert> {
        let has_turned = std::mem::replace(&mut self.turns, turns) != turns;
        self.rounds += 1;
        let alert = |finding: Finding| {
            let key = (finding.info.name, finding.kind, finding.key.clone());
            let (first_sign, last_sign) = finding.times.unwrap_or((now, now));
            let fresh = Known {
                severity: finding.severity,
                count: finding.count,
                first_sign,
                last_sign,
                latest: (first_sign, finding.count),
                seen: now,
                round: self.rounds,
            };
            let Some(known) = self.known.get_mut(&key) else {
                self.known.insert(key.clone(), fresh);
                // Without its beginning, a past incident can look like another one. It was judged when all was known.
                let is_past = has_turned && now.since(last_sign) >= QUIET;
                let news = if is_past { None } else { Some(News::New) };
                return Some(Alert { finding, key, news, first_sign, last_sign });
            };
            let news = known.update(fresh, has_turned);
            if last_sign < known.first_sign {
                return None;
            }
            Some(Alert { finding, key, news, first_sign: known.first_sign, last_sign: known.last_sign })
        };
        let alerts = findings.into_iter().filter_map(alert).collect();
        self.known.retain(|_, known| now.since(known.seen) <= self.memory);
        alerts
    }
}

impl Known {
    fn update(&mut self, fresh: Self, has_turned: bool) -> Option<News> {
        let Self { first_sign: first, last_sign: last, .. } = fresh;
        let previous = self.last_sign;
        // A figure that wavers around its threshold makes a finding come and go, but its evidence goes on.
        let has_wavered = self.round + 1 < fresh.round && first <= previous;
        self.seen = fresh.seen;
        self.round = fresh.round;
        if last < self.first_sign {
            return None;
        }
        // With the same start and count, only the end of one event has become known, such as that of an outage.
        if last.since(previous) >= QUIET && fresh.latest != self.latest && !has_wavered {
            *self = Self { first_sign: if first > previous { first } else { last }, ..fresh };
            return Some(News::Returned);
        }
        if last >= previous {
            self.last_sign = last;
            self.latest = fresh.latest;
        }
        let news = if fresh.severity > self.severity {
            News::Worse
        } else if fresh.count >= self.count.max(1).saturating_mul(GROWTH) {
            News::Grown
        } else {
            return None;
        };
        self.severity = self.severity.max(fresh.severity);
        self.count = fresh.count;
        (!has_turned || fresh.seen.since(last) < QUIET).then_some(news)
    }
}
