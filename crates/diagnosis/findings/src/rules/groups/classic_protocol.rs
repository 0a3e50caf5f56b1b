//! `classic-protocol`: a group of consumers doesn't use the protocol of Kafka 4 (KIP-848), although it could.
//!
//! The group's last protocol is the classic one, its coordinator offers a stable version of `ConsumerGroupHeartbeat`, and
//! the library of the last member to join has the new protocol too. Kafka Streams and Connect are exempt.

use kafkascope_models::model::{Group, GroupProtocol};

use crate::prelude::*;

/// Kafka 3.7 had version 0 of `ConsumerGroupHeartbeat` as a preview that is switched off by default.
const STABLE_VERSION: i64 = 1;
/// The first releases in which the new protocol is no preview.
const FIRST_JAVA_RELEASE: Release = Release { major: 4, minor: 0 };
const FIRST_LIBRDKAFKA_RELEASE: Release = Release { major: 2, minor: 12 };

figures! {
    #[fills("Summary")]
    struct StillClassic {
        /// The last client to join.
        member: Client,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let capable_clients = capable_clients(cx);
    for (name, history) in cx.groups.histories() {
        let Some(group) = cx.groups.get(name) else { continue };
        let Some(member) = history.last_to_join() else { continue };
        if has_classic_consumers(cx, group) && has_capable_coordinator(cx, group) && capable_clients.contains(&member) {
            let figures = StillClassic { member: member.client() };
            cases.add(Subject::ALL.group(name), history.granted_joins(), figures).filter("api=JoinGroup");
        }
    }
}

fn has_classic_consumers(cx: &Context<'_>, group: &Group) -> bool {
    // Kafka Streams has a new protocol of its own (KIP-1071).
    let is_streams = cx.bytes(group.assignor) == STREAMS_ASSIGNOR;
    group.protocol == GroupProtocol::Classic && cx.bytes(group.protocol_type) == b"consumer" && !is_streams
}

fn has_capable_coordinator(cx: &Context<'_>, group: &Group) -> bool {
    let Some(coordinator) = group.coordinator.and_then(|address| cx.nodes.server(address)) else { return false };
    coordinator.max_version(ApiKey::CONSUMER_GROUP_HEARTBEAT).is_some_and(|version| version >= STABLE_VERSION)
}

/// The clients whose library has the new protocol, going by the last connection on which they named it.
fn capable_clients(cx: &Context<'_>) -> HashSet<Instance> {
    let mut software = HashMap::default();
    for connection in cx.connectivity.connections() {
        if let Some(name_and_version) = connection.software.zip(connection.software_version) {
            software.insert(connection.instance(), name_and_version);
        }
    }
    software.retain(|_, (name, version)| supports(cx.bytes(*name), cx.bytes(*version)));
    software.into_keys().collect()
}

/// Whether a client library has the new protocol, without it being a preview.
fn supports(name: &[u8], version: &[u8]) -> bool {
    let version = String::from_utf8_lossy(version);
    // Clients based on librdkafka call themselves `confluent-kafka-python`, version `2.16.1-rdkafka-2.16.0`.
    if let Some((_, librdkafka_version)) = version.split_once("rdkafka-") {
        return is_at_least(librdkafka_version, FIRST_LIBRDKAFKA_RELEASE);
    }
    match name {
        b"librdkafka" => is_at_least(&version, FIRST_LIBRDKAFKA_RELEASE),
        b"apache-kafka-java" => is_at_least(&version, FIRST_JAVA_RELEASE),
        _ => false,
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Release {
    major: u32,
    minor: u32,
}

impl Release {
    fn parse(version: &str) -> Option<Self> {
        let mut numbers = version.split('.');
        let major = numbers.next()?.parse().ok()?;
        let minor = numbers.next()?.parse().ok()?;
        Some(Self { major, minor })
    }
}

fn is_at_least(version: &str, first: Release) -> bool {
    Release::parse(version).is_some_and(|release| release >= first)
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use super::supports;
    use crate::tests::Member;
    use crate::tests::{Link, Scenario, int, summaries, text};

    fn join(client: &str, max_version: i64) -> Vec<String> {
        summaries(&joined(client, max_version).findings(), "classic-protocol")
    }

    fn joined(client: &str, max_version: i64) -> Scenario {
        let mut scenario = Scenario::new();
        let member = Member { link: Link("billing-1", 1, 1), id: "a" };
        let request = [("clientSoftwareName", text("apache-kafka-java")), ("clientSoftwareVersion", text(client))];
        let response = [("apiKeys[0].apiKey", int(68)), ("apiKeys[0].maxVersion", int(max_version))];
        scenario.exchange(member.link, ApiKey::API_VERSIONS, 3, &request, &response);
        member.join(&mut scenario, 1, "range");
        member.join(&mut scenario, 2, "range");
        scenario
    }

    #[test]
    fn goes_by_the_last_protocol() {
        for (returns, count) in [(false, 0), (true, 1)] {
            let (mut scenario, link) = (joined("4.0.0", 1), Link("billing-1", 1, 1));
            Member { link, id: "a" }.leave(&mut scenario, "the consumer is being closed");
            Member { link, id: "b" }.beat(&mut scenario, 0, Ok(1));
            if returns {
                Member { link, id: "b" }.beat(&mut scenario, -1, Ok(-1));
                Member { link, id: "c" }.join(&mut scenario, 1, "range");
            }
            assert_eq!(summaries(&scenario.findings(), "classic-protocol").len(), count);
        }
    }

    #[test]
    fn reports_groups_once() {
        let expected = "group billing still uses the classic rebalance protocol. The broker and billing-1 both \
                        support the new consumer protocol (KIP-848).";
        assert_eq!(join("4.0.0", 1), [expected]);
        assert_eq!(join("3.9.1", 1), [""; 0]);
        assert_eq!(join("4.0.0", 0), [""; 0]);
    }

    #[test]
    fn knows_client_libraries() {
        assert!(supports(b"confluent-kafka-python", b"2.16.1-rdkafka-2.16.0"));
        assert!(supports(b"librdkafka", b"2.12.0"));
        assert!(!supports(b"confluent-kafka-python", b"2.4.0-rdkafka-2.4.0"));
        assert!(!supports(b"kafkajs", b"4.0.0"));
    }
}
