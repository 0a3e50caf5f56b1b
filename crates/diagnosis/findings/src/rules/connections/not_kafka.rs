//! `not-kafka`: client and server expect different protocols.
//!
//! Either a server answers a Kafka request in another protocol, or a client sends another protocol to a broker, which
//! closes the connection without an answer. A client's TLS doesn't count if that listener answers in TLS on any connection.
//! Other protocols of clients, such as HTTP, are only a warning.

use kafkascope_models::model::Path;
use kafkascope_models::scene::ListenerSecurity;
use kafkascope_traffic::conversation::TLS;

use crate::prelude::*;

figures! {
    #[fills("Summary", "Inference: plain")]
    struct OtherClient {
        protocol: &'static str,
        is_tls: bool,
        /// The listener has answered other clients without TLS.
        is_plain: bool,
    }

    #[fills("Summary: server")]
    struct OtherServer { protocol: &'static str, is_tls: bool }
}

/// The side that doesn't speak plain Kafka, with its protocol.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Mismatch {
    Client(&'static str),
    Server(&'static str),
}

#[derive(Default)]
struct Evidence {
    connections: Tally,
    /// The proof that the capture has all answers of the server on one of the connections.
    watched: Option<Watched>,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let listeners = cx.connectivity.listener_security();
    let mut mismatches = Ordered::<(Path, Mismatch), Evidence>::default();
    // The scene leaves out connections with other protocols, so this rule reads the model.
    for connection in cx.connections.all() {
        if let Some(mismatch) = mismatch(cx, connection, &listeners) {
            mismatches.entry((connection.path(), mismatch)).or_default().add(cx, connection);
        }
    }
    for ((path, mismatch), evidence) in mismatches {
        match mismatch {
            Mismatch::Client(protocol) => report_client(cases, path, protocol, &evidence, &listeners),
            Mismatch::Server(protocol) => {
                let is_tls = protocol == TLS;
                let case = cases.add(Subject::path(path), &evidence.connections, OtherServer { protocol, is_tls });
                case.situation("the server uses TLS", is_tls);
            }
        }
    }
}

fn mismatch(cx: &Context<'_>, connection: &Connection, listeners: &ListenerSecurity) -> Option<Mismatch> {
    if let Some(protocol) = connection.other_server {
        return Some(Mismatch::Server(protocol));
    }
    let protocol = connection.rejected_protocol()?;
    // A listener with TLS also turns clients away while it stops, or has too many connections.
    if protocol == TLS && listeners.answers_in_tls(connection.broker) {
        return None;
    }
    let is_certainly_unanswered = cx.coverage.answers(connection).is_some();
    (is_certainly_unanswered && cx.connectivity.is_to_broker(connection)).then_some(Mismatch::Client(protocol))
}

impl Evidence {
    fn add(&mut self, cx: &Context<'_>, connection: &Connection) {
        self.watched = self.watched.or_else(|| cx.coverage.answers(connection));
        self.connections.add_packets(connection.peers(), []);
        self.connections.extend_to(connection.opened());
        self.connections.is_selected |= connection.is_selected;
        if let Some(requests) = connection.due_requests() {
            self.connections.cite_also(requests);
        }
    }
}

fn report_client(
    cases: &mut Cases,
    (host, broker): Path,
    protocol: &'static str,
    evidence: &Evidence,
    listeners: &ListenerSecurity,
) {
    let Some(watched) = evidence.watched else { return };
    let is_tls = protocol == TLS;
    let is_plain = listeners.answers_without_tls(broker);
    let figures = OtherClient { protocol, is_tls, is_plain };
    let case = cases.add_absence(Subject::path((host, broker)), &evidence.connections, watched, figures);
    case.situation("the client uses TLS", is_tls);
    if !is_tls {
        case.severity(Severity::Warning);
    } else if !is_plain {
        case.infer("plain");
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::{ApiKey, Side};

    use crate::tests::{Link, Scenario, check_file, summaries};

    #[test]
    fn recognizes_clients_with_other_protocols() {
        let expected = [
            "127.0.0.1 uses TLS on the plaintext port 127.0.0.1:9092. The host connected to 127.0.0.1:9092 5 times in \
             1 s with TLS, and got no answer. That port answers other connections without TLS.",
            "127.0.0.1 sends HTTP to the Kafka port 127.0.0.1:9092. The host connected to 127.0.0.1:9092 3 times in \
             11 ms with HTTP, and got no answer.",
        ];
        assert_eq!(summaries(&check_file("not-kafka.pcap"), "not-kafka"), expected);
    }

    #[test]
    fn recognizes_servers_with_tls() {
        let mut scenario = Scenario::new();
        let link = Link("shop", 1, 1);
        scenario.request(link, ApiKey::API_VERSIONS, 0, &[]);
        // Alert: unexpected message.
        scenario.segment(link, Side::Response, 0x18, &[21, 3, 3, 0, 2, 2, 10]);
        scenario.close(link, Side::Response);
        let findings = scenario.findings();
        let expected = "10.0.0.200 connects without TLS to the TLS port 10.0.0.1:9092. The host connected to \
                        10.0.0.1:9092, and the server answered its Kafka request in TLS.";
        assert_eq!(summaries(&findings, "not-kafka"), [expected]);
        assert_eq!(findings[0].evidence[0].message, 1);
        assert!(findings[1..].iter().all(|finding| finding.caused_by == Some("not-kafka")));
    }
}
