//! `connection-storm`: a client opens one short connection after the other.

use kafkascope_models::model::Bursts;

use crate::prelude::*;

/// Connections that last longer aren't short.
const MAX_AGE: i64 = 10 * Time::SECOND;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    // By host, because applications may choose a new client id for each client.
    let mut hosts = Ordered::<_, (Bursts, _)>::default();
    for connection in cx.survey.connections() {
        let is_short = connection.closed.is_some_and(|(closed, _)| closed.since(connection.opened()) <= MAX_AGE);
        // A broker that stops closes connections that their clients had meant to keep.
        let was_kept =
            connection.closed_by_broker().is_some_and(|closed| closed.since(connection.last) >= Time::SECOND);
        if let Some(greeting) = connection.greeting.filter(|_| is_short && !was_kept) {
            let (bursts, id) = hosts.entry(connection.client.ip()).or_insert((Bursts::default(), connection.client_id));
            id.take_if(|id| Some(*id) != connection.client_id);
            let burst = bursts.at(connection.opened(), Time::SECOND);
            burst.add_reference(greeting, connection.peers());
            burst.is_selected |= connection.is_selected;
        }
    }
    for (host, (bursts, id)) in hosts.into_iter().filter(|(_, (bursts, _))| cx.is_storm(bursts.longest())) {
        cases
            .add(Subject::of(Instance { id, host }), bursts.longest())
            .with("is_partial", cx.connections.has_forgotten);
    }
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
        assert_eq!(connect(30, 100), ["health opened and closed 30 connections in 2.9 s"]);
        assert!(connect(29, 100).is_empty());
        assert!(connect(60, 500).is_empty());
    }
}
