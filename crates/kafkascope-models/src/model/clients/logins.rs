//! Logins that expire (KIP-368).

use std::collections::VecDeque;

use kafkascope_base::time::Time;

use crate::model::tally::Tally;
use crate::observation::{Fact, Observation};

/// Older sessions of a client are forgotten.
const MAX_SESSIONS: usize = 32;
/// Time for connecting again after a session has ended.
const RECONNECT: i64 = 5 * Time::SECOND;

#[derive(Debug, Default)]
pub struct Logins {
    pub responses: Tally,
    /// The longest lifetime, in nanoseconds.
    pub longest: i64,
    /// Number of those that came when a session was about to end, or had ended.
    pub renewals: u64,
    /// The connection, start and lifetime of sessions that weren't renewed.
    sessions: VecDeque<(u64, Time, i64)>,
}

impl Logins {
    pub(super) fn add<'p>(&mut self, response: &Observation<'p>, lifetime: &Fact<'p>) {
        self.responses.add(response, Some(lifetime));
        self.longest = lifetime.nanoseconds().max(self.longest);
        // Only expiry makes a client log in again on the same connection. Java does so after 85 % of the lifetime.
        let same = self.sessions.iter().position(|(connection, ..)| *connection == response.connection);
        let ending = self.sessions.iter().position(|(_, start, lifetime)| {
            (lifetime / 5 * 4..=lifetime.saturating_add(RECONNECT)).contains(&response.time.since(*start))
        });
        if let Some(renewed) = same.or(ending) {
            self.sessions.remove(renewed);
            self.renewals += 1;
        } else if self.sessions.len() == MAX_SESSIONS {
            self.sessions.pop_front();
        }
        self.sessions.push_back((response.connection, response.time, lifetime.nanoseconds()));
    }
}
