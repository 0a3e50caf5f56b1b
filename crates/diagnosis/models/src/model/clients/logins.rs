//! SASL logins whose sessions expire (KIP-368), and which of them renew an earlier session.

use std::collections::VecDeque;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use crate::model::Tally;
use crate::model::connections::{Connections, Progress};
use crate::observation::{Fact, Observation};

/// Older sessions of a client are forgotten.
const MAX_SESSIONS: usize = 32;
/// The part of its lifetime after which a session is about to end. Java renews it after 85 % at the earliest.
const ENDING_PERCENT: i64 = 80;
/// A margin for connecting again after a session has ended.
const RECONNECT_TIME: Duration = Duration::from_seconds(5);

#[derive(Debug, Default)]
pub struct Logins {
    /// The `SaslAuthenticate` responses with a session lifetime.
    pub responses: Tally,
    pub longest_lifetime: Duration,
    /// Number of logins on a connection that already had a session. Only expiry causes these.
    reauthentications: u64,
    /// Number of logins on a new connection while another session was ending.
    reconnections: u64,
    /// The latest sessions, the oldest first.
    sessions: VecDeque<Session>,
}

#[derive(Debug)]
struct Session {
    connection: u64,
    start: Time,
    lifetime: Duration,
    /// A new connection seems to have replaced it. It is kept because its own connection may still be renewed.
    is_replaced: bool,
}

impl Logins {
    /// Number of logins that the end of a session has caused. A client that can log in again on the same connection has
    /// other reasons to open a new one.
    pub fn renewals(&self) -> u64 {
        if self.reauthentications > 0 { self.reauthentications } else { self.reconnections }
    }

    pub(super) fn add<'p>(&mut self, response: &Observation<'p>, lifetime: &Fact<'p>, connections: &Connections) {
        self.responses.add(response, Some(lifetime));
        let lifetime = Duration::from_milliseconds(lifetime.int());
        self.longest_lifetime = self.longest_lifetime.max(lifetime);

        let connection = response.connection;
        let previous = self.take_session(connection);
        // A connection that is in use has had a session, even if the capture began after its login.
        let is_in_use = connections.get(connection).is_some_and(|known| known.progress > Progress::Greeted);
        if previous.is_some() || is_in_use {
            self.reauthentications += 1;
        } else if let Some(ending) = self.sessions.iter_mut().find(|session| session.needs_renewal_at(response.time)) {
            ending.is_replaced = true;
            self.reconnections += 1;
        }

        if self.sessions.len() == MAX_SESSIONS {
            self.sessions.pop_front();
        }
        self.sessions.push_back(Session { connection, start: response.time, lifetime, is_replaced: false });
    }

    fn take_session(&mut self, connection: u64) -> Option<Session> {
        let position = self.sessions.iter().position(|session| session.connection == connection)?;
        self.sessions.remove(position)
    }
}

impl Session {
    fn needs_renewal_at(&self, time: Time) -> bool {
        let age = time - self.start;
        !self.is_replaced && age >= self.lifetime / 100 * ENDING_PERCENT && age <= self.lifetime + RECONNECT_TIME
    }
}
