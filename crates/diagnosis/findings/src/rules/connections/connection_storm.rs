//! `connection-storm`: a host opens `count` short connections without a pause, at a rate of at least `per-second`.
//!
//! A burst while a broker restarts doesn't count. It is a note if the burst was brief, has passed, and has most of the
//! host's short connections, as when an application starts.

use std::net::IpAddr;

use kafkascope_models::model::Bursts;
use kafkascope_models::observation::Symbol;

use crate::prelude::*;

/// A margin below the time for which clients keep idle connections: 9 minutes in Java, but under a minute in franz-go.
const MAX_LIFETIME: Duration = Duration::from_seconds(10);
/// A margin for an application to start its clients.
const STARTUP: Duration = Duration::from_seconds(10);
/// A longer pause ends a burst. A Java client that backs off properly waits about this long (`reconnect.backoff.max.ms`).
const MAX_PAUSE: Duration = Duration::SECOND;
/// A margin for a client that is done to close its connection.
const CLOSING_TIME: Duration = Duration::SECOND;

figures! {
    #[fills("Summary")]
    struct Storm { is_partial: bool }
}

#[derive(Default)]
struct Host {
    bursts: Bursts,
    /// The number of short connections in all bursts.
    short_connections: u64,
    /// How many of them a broker has closed.
    closed_by_broker: u64,
    /// The client id of the short connections, if they all have the same.
    client_id: Option<Symbol>,
    /// The time of the last message on any connection.
    last_message: Option<Time>,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    // Connections are counted by host, because applications may choose a new client id for each client.
    let mut hosts = Ordered::<IpAddr, Host>::default();
    for connection in cx.connectivity.connections() {
        hosts.entry(connection.client.ip()).or_default().add(connection);
    }
    for (address, host) in hosts {
        let burst = host.bursts.longest();
        if !cx.is_storm(burst) || cx.connectivity.restarts.explains(burst) {
            continue;
        }
        let client = Instance { id: host.client_id, host: address };
        let case = cases.add(Subject::of(client), burst, Storm { is_partial: cx.connections.has_forgotten() });
        case.situation("the broker closes them", host.closed_by_broker * 2 > host.short_connections);
        let outside_of_burst = host.short_connections - burst.count;
        if outside_of_burst < burst.count && has_passed(burst, host.last_message) {
            case.severity(Severity::Note);
        }
    }
}

impl Host {
    fn add(&mut self, connection: &Connection) {
        self.last_message = self.last_message.max(Some(connection.last));
        let Some(greeting) = connection.greeting else { return };
        if !is_short(connection) {
            return;
        }
        if self.short_connections == 0 {
            self.client_id = connection.client_id;
        } else if self.client_id != connection.client_id {
            self.client_id = None;
        }
        self.short_connections += 1;
        self.closed_by_broker += u64::from(connection.closed_by_broker().is_some());
        let burst = self.bursts.at(connection.opened(), MAX_PAUSE);
        burst.add_reference(greeting, connection.peers());
        burst.is_selected |= connection.is_selected;
    }
}

fn is_short(connection: &Connection) -> bool {
    let Some((closed, _)) = connection.closed else { return false };
    // A broker that stops closes connections that their clients had meant to keep.
    let was_kept = connection.closed_by_broker().is_some() && closed - connection.last >= CLOSING_TIME;
    closed - connection.opened() <= MAX_LIFETIME && !was_kept
}

/// Whether a burst was as brief as the start of an application, and the traffic then went on for at least that long.
pub(super) fn has_passed(burst: &Tally, end_of_traffic: Option<Time>) -> bool {
    burst.duration() < STARTUP && end_of_traffic.zip(burst.last()).is_some_and(|(end, last)| end - last >= STARTUP)
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::{ApiKey, Side};

    use crate::tests::{Link, Scenario, summaries};

    fn connect(times: u16, pause: u64) -> Vec<String> {
        let mut scenario = Scenario::new();
        for port in 0..times {
            scenario.exchange(Link("health", port, 1), ApiKey::METADATA, 7, &[], &[]);
            scenario.close(Link("health", port, 1), Side::Request);
            scenario.wait(pause);
        }
        summaries(&scenario.findings(), "connection-storm")
    }

    #[test]
    fn reports_many_short_connections() {
        let expected = "health opens one short-lived connection after another. It opened 30 connections in 2.9 s.";
        assert_eq!(connect(30, 100), [expected]);
        assert_eq!(connect(29, 100), [""; 0]);
        assert_eq!(connect(60, 500), [""; 0]);
    }

    #[test]
    fn advice_depends_on_who_closes() {
        for (by, advice) in [(Side::Request, "create a client for each"), (Side::Response, "Why does the broker")] {
            let mut scenario = Scenario::new();
            for port in 0..30 {
                scenario.exchange(Link("health", port, 1), ApiKey::METADATA, 7, &[], &[]);
                scenario.close(Link("health", port, 1), by);
                scenario.wait(100);
            }
            let storm = scenario.findings().into_iter().find(|finding| finding.info.name == "connection-storm");
            std::assert_matches!(&storm.unwrap().advice[..], [step] if step.contains(advice), "{advice}");
        }
    }
}
