//! Times in which a broker answers nothing, although requests have arrived on several connections.
//!
//! TCP shows them, so TLS doesn't hide them. But brokers also wait on purpose, for records or for the members of a group.
//! Messages tell which it was. Without them, it takes waits that no such purpose explains.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::stream::{Unheard, Usage};

use crate::model::{Connection, Coverage, Delays, Models, Server, Watched};

/// A client that asks a broker to wait longer for records runs into the default of `request.timeout.ms`.
const MAX_POLL: Duration = Duration::from_seconds(30);
/// A single connection that waits says nothing about the broker as a whole.
const MIN_WAITING: usize = 2;

#[derive(Debug)]
pub struct Pause<'m> {
    /// The start of the first unusual wait.
    pub start: Time,
    /// The time of the broker's next data, or else the end of the last wait.
    pub end: Time,
    /// The broker has sent data again.
    pub has_ended: bool,
    /// The coverage of the wait on its first connection.
    pub watched: Watched,
    /// Messages show that it has held up a request of a kind that brokers answer at once.
    is_confirmed: bool,
    /// The connections that waited, each with its wait.
    pub waiting: Vec<(&'m Connection, Unheard)>,
}

/// The pauses of each broker, in the order of time.
pub type Pauses<'m> = BTreeMap<SocketAddr, Vec<Pause<'m>>>;

pub(in crate::scene) fn pauses<'m>(models: &Models, connections: &[&'m Connection]) -> Pauses<'m> {
    let mut by_broker = Pauses::new();
    for ((broker, _), mut pause) in silences(&models.coverage, connections) {
        if pause.waiting.len() < MIN_WAITING {
            continue;
        }
        let delays = models.nodes.server(broker).map(Server::delays);
        pause.is_confirmed =
            delays.is_some_and(|delays| pause.has_slow_response(delays)) || pause.has_overdue_request();
        by_broker.entry(broker).or_default().push(pause);
    }
    by_broker.values_mut().for_each(remove_intended_waits);
    by_broker.retain(|_, pauses| !pauses.is_empty());
    by_broker
}

/// Groups the unusual waits of connections by their broker, and by the time since which that broker had sent nothing.
fn silences<'m>(coverage: &Coverage, connections: &[&'m Connection]) -> BTreeMap<(SocketAddr, Time), Pause<'m>> {
    let mut silences = BTreeMap::new();
    for &connection in connections {
        let Some(transport) = &connection.transport else { continue };
        for wait in &transport.client.sent.waits.unheard {
            let Some(watched) = coverage.sent_by(Side::Response, connection, wait.times) else { continue };
            let pause = silences.entry((connection.broker, wait.silent_since)).or_insert(Pause {
                start: watched.start(),
                end: watched.end(),
                has_ended: false,
                watched,
                is_confirmed: false,
                waiting: Vec::new(),
            });
            pause.start = pause.start.min(watched.start());
            pause.end = pause.end.max(watched.end());
            pause.has_ended |= wait.has_ended;
            pause.waiting.push((connection, *wait));
        }
    }
    silences
}

/// Removes those pauses of one broker in which it may have waited on purpose.
fn remove_intended_waits(pauses: &mut Vec<Pause<'_>>) {
    let longest_confirmed = pauses.iter().filter(|pause| pause.is_confirmed).map(Pause::duration).max();
    pauses.retain(|pause| {
        // The model of delays only keeps the worst responses, so it may have forgotten those of a shorter pause.
        let would_be_confirmed = pause.has_messages() && Some(pause.duration()) > longest_confirmed;
        pause.is_confirmed || (!would_be_confirmed && pause.is_unexplained())
    });
}

impl Pause<'_> {
    pub fn duration(&self) -> Duration {
        self.end - self.start
    }

    /// Whether at least half of a period is in it.
    pub fn covers(&self, (start, end): (Time, Time)) -> bool {
        self.overlap((start, end)) >= (end - start) / 2
    }

    /// Whether no fetch seems to have waited. A leader holds up writes and commits while it waits for a follower.
    pub fn may_be_for_replicas(&self) -> bool {
        !self.has(Usage::Polling)
    }

    /// Whether it has held up both fetches and what is normally answered at once.
    pub fn is_general(&self) -> bool {
        self.has(Usage::Polling) && (self.is_confirmed || self.has_writer())
    }

    /// Whether sizes and times rule out that all waited for records, or all for their group.
    fn is_unexplained(&self) -> bool {
        if self.has_writer() {
            return true;
        }
        self.has(Usage::Polling) && (self.has(Usage::Calling) || self.duration() > MAX_POLL)
    }

    fn overlap(&self, (start, end): (Time, Time)) -> Duration {
        self.end.min(end) - self.start.max(start)
    }

    fn has(&self, usage: Usage) -> bool {
        self.waiting.iter().any(|(_, wait)| wait.usage == usage)
    }

    fn has_writer(&self) -> bool {
        self.has(Usage::Writing) || self.waiting.iter().any(|(_, wait)| wait.has_backlog)
    }

    fn has_messages(&self) -> bool {
        self.waiting.iter().any(|(connection, _)| connection.has_messages())
    }

    /// Whether a response that should have come at once was delayed for at least half of it.
    fn has_slow_response(&self, delays: &Delays) -> bool {
        delays.slowest().iter().chain(delays.occasions()).any(|slow| self.overlap(slow.period()) >= self.duration() / 2)
    }

    fn has_overdue_request(&self) -> bool {
        let mut sent = self.waiting.iter().filter_map(|(connection, _)| connection.due_requests()?.first());
        sent.any(|time| time < self.end)
    }
}
