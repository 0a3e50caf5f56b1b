//! `producer-per-record`: an application creates a producer whenever it sends something.
//!
//! It has made at least `count` connections to one broker, on average less than [`MAX_INTERVAL`] apart. Nearly all of
//! them had one Produce request, and were closed. Only the broker with the most connections is reported.

use std::net::{IpAddr, SocketAddr};

use kafkascope_models::model::without_number;

use crate::prelude::*;

/// Jobs that run every minute need a new producer each time.
const MAX_INTERVAL: Duration = Duration::from_seconds(10);
/// A margin for retries, and for connections that are still open when the capture ends.
const TOLERANCE_PERCENT: u64 = 20;

figures! {
    #[fills("Summary")]
    struct ShortLivedProducers { broker: SocketAddr, requests: u64 }
}

/// An application on one host, and a broker that it writes to.
#[derive(PartialEq, Eq, Hash)]
struct Route<'a> {
    host: IpAddr,
    /// Libraries number the producers of a process, as in `producer-87`.
    client_id_prefix: &'a [u8],
    broker: SocketAddr,
}

/// The connections of a route that had Produce requests.
#[derive(Default)]
struct Usage {
    connections: Tally,
    requests: u64,
    closed: u64,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (route, usage) in usage_by_route(cx) {
        let connections = &usage.connections;
        if connections.count >= cx.threshold("count") && usage.is_single_use() && usage.is_frequent() {
            let instance = Instance { id: connections.common(|peers| peers.instance.id), host: route.host };
            let figures = ShortLivedProducers { broker: route.broker, requests: usage.requests };
            let case = cases.add(Subject::of(instance), connections, figures);
            case.filter("api=Produce type=request").rank(Rank::by(connections.count));
        }
    }
}

fn usage_by_route<'a>(cx: &'a Context<'_>) -> Ordered<Route<'a>, Usage> {
    let mut by_route = Ordered::<Route<'_>, Usage>::default();
    for connection in cx.connectivity.connections() {
        let Some((requests, first_request)) = connection.produced else { continue };
        let route = Route {
            host: connection.client.ip(),
            client_id_prefix: without_number(cx.bytes(connection.client_id)),
            broker: connection.broker,
        };
        let usage = by_route.entry(route).or_default();
        usage.connections.add_reference(first_request, connection.peers());
        usage.requests += requests;
        if connection.transport.as_ref().is_some_and(|transport| transport.closed.is_some()) {
            usage.closed += 1;
        }
    }
    by_route
}

impl Usage {
    fn is_single_use(&self) -> bool {
        let count = self.connections.count;
        let tolerance = count * TOLERANCE_PERCENT / 100;
        self.requests <= count + tolerance && self.closed >= count - tolerance
    }

    fn is_frequent(&self) -> bool {
        self.connections.duration() < MAX_INTERVAL * self.connections.count.cast_signed()
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::{ApiKey, Side};

    use crate::tests::{Link, Scenario, summaries};

    fn produce(connections: u16, requests: usize, pause: u64, stay_open: bool) -> Vec<String> {
        let mut scenario = Scenario::new();
        for port in 1..=connections {
            let link = Link("signup", port, 1);
            for _ in 0..requests {
                scenario.exchange(link, ApiKey::PRODUCE, 9, &[], &[]);
            }
            if !stay_open {
                scenario.close(link, Side::Request);
            }
            scenario.wait(pause);
        }
        summaries(&scenario.findings(), "producer-per-record")
    }

    #[test]
    fn reports_connections_for_single_requests() {
        let expected = "signup opens a new connection for almost every Produce request. It connected to \
                        10.0.0.1:9092 10 times in 909 ms for 10 Produce requests.";
        assert_eq!(produce(10, 1, 100, false), [expected]);
    }

    #[test]
    fn ignores_producers_that_are_used_again_and_jobs() {
        assert_eq!(produce(9, 1, 100, false), [""; 0]);
        assert_eq!(produce(10, 2, 100, false), [""; 0]);
        assert_eq!(produce(20, 1, 60_000, false), [""; 0]);
        assert_eq!(produce(20, 1, 100, true), [""; 0]);
    }
}
