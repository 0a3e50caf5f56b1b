//! When each client has sent requests, whichever lines they are in. Durations are in nanoseconds.

use std::collections::BTreeMap;

use foldhash::HashMap;
use kafkascope_base::time::Time;

use super::clients::ClientNumber;
use super::key::Action;
use super::sample::Sample;

/// A silence is at least this long.
const MIN_SILENCE: i64 = 5 * Time::SECOND;
/// By this factor, a silence exceeds all gaps before it but one. A single long gap, as after the start, is no rhythm.
const SILENCE_FACTOR: i64 = 3;
/// Exchanges that it takes to have a rhythm.
const MIN_RHYTHM: u64 = 5;

#[derive(Debug, Default)]
pub(super) struct Activities {
    by_client: HashMap<ClientNumber, ClientActivity>,
}

#[derive(Debug)]
pub(super) struct ClientActivity {
    pub(super) all: Activity,
    pub(super) by_api: BTreeMap<Action, Activity>,
}

/// A client's exchanges of one API, or of all.
#[derive(Debug, Clone, Copy)]
pub(super) struct Activity {
    count: u64,
    pub(super) first: Time,
    /// The last request or response.
    pub(super) last: Time,
    /// The longest times in which no request was in flight.
    longest_gap: i64,
    second_longest_gap: i64,
}

impl Activities {
    /// Exchanges have to come in the order of their requests.
    pub(super) fn add(&mut self, sample: &Sample) {
        let none_yet = Activity::starting_at(sample.at.time);
        let client = self.by_client.entry(sample.key.client);
        let client = client.or_insert_with(|| ClientActivity { all: none_yet, by_api: BTreeMap::new() });
        client.all.add(sample);
        client.by_api.entry(sample.key.action).or_insert(none_yet).add(sample);
    }

    pub(super) fn of(&self, client: ClientNumber) -> Option<&ClientActivity> {
        self.by_client.get(&client)
    }
}

impl Activity {
    fn starting_at(time: Time) -> Self {
        Self { count: 0, first: time, last: time, longest_gap: 0, second_longest_gap: 0 }
    }

    fn add(&mut self, sample: &Sample) {
        self.count += 1;
        let gap = sample.at.time.since(self.last);
        self.second_longest_gap = self.second_longest_gap.max(gap.min(self.longest_gap));
        self.longest_gap = self.longest_gap.max(gap);
        for half in sample.halves() {
            self.last = self.last.max(half.link.time);
        }
    }

    /// For how long it has stopped at a time, if that isn't just one of its gaps.
    pub(super) fn silence(self, until: Time) -> Option<i64> {
        let silence = until.since(self.last);
        let shortest = self.second_longest_gap.saturating_mul(SILENCE_FACTOR).max(self.longest_gap).max(MIN_SILENCE);
        (self.count >= MIN_RHYTHM && silence >= shortest).then_some(silence)
    }
}
