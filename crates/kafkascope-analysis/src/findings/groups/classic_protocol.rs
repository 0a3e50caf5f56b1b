//! `classic-protocol`: a group doesn't use the protocol of Kafka 4.

use std::net::SocketAddr;

use kafkascope_protocol::protocol::ApiKey;

use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity};
use crate::findings::{Cases, Detector, Interest};
use crate::model::{Change, GroupEvent, GroupProtocol};
use crate::observation::Symbol;
use crate::observation::{Client, Field, Observation};

static INFO: Info = Info {
    name: "classic-protocol",
    severity: Severity::Note,
    area: Area::Groups,
    title: "A group uses the classic protocol although client and broker have a better one",
    why: "In the classic protocol, all members stop and join again whenever one comes or goes. In the new one, the \
          broker moves single partitions, and the other members go on.",
    remedy: "Set group.protocol=consumer on one member after the other, and remove session.timeout.ms, \
             heartbeat.interval.ms and partition.assignment.strategy: with them, the consumer doesn't start.",
    source: "https://cwiki.apache.org/confluence/display/KAFKA/KIP-848%3A+The+Next+Generation+of+the+Consumer+\
             Rebalance+Protocol",
    thresholds: &[],
};

/// Kafka 3.7 had version 0 as a preview that is switched off by default.
const STABLE_VERSION: i64 = 1;

#[derive(Debug, Default)]
pub(super) struct ClassicProtocol {
    /// Brokers that have the new protocol.
    brokers: Cases<SocketAddr, bool>,
    /// Name and version of the client libraries.
    software: Cases<Client, Option<(Symbol, Symbol)>>,
    /// The generations of each group, and its last member.
    groups: Cases<Symbol, (Cited, Option<Client>)>,
}

impl<'p> Detector<'p> for ClassicProtocol {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::API_VERSIONS])
    }

    fn request(&mut self, request: &Observation<'p>) {
        let top = request.top();
        *self.software.row(request.sender()).1 = top.name(Field::SoftwareName).zip(top.name(Field::SoftwareVersion));
    }

    fn response(&mut self, response: &Observation<'p>, _: Option<&Observation<'p>>) {
        let is_offered = response.rows_with(Field::ApiKey).any(|(row, key)| {
            key.int() == i64::from(ApiKey::CONSUMER_GROUP_HEARTBEAT.0)
                && row.int(Field::MaxVersion) >= Some(STABLE_VERSION)
        });
        *self.brokers.row(response.broker).1 |= is_offered;
    }

    fn group(&mut self, event: &GroupEvent<'_, 'p>) {
        if let Change::Admitted = event.change {
            let (cited, client) = self.groups.row(event.name).1;
            cited.add(event.message, event.message.top().get(Field::ProtocolName));
            *client = Some(event.participant.client);
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let offers = |broker| self.brokers.get(&broker) == Some(&true);
        for (name, (cited, client)) in findings.cases(&self.groups) {
            let Some(group) = findings.models.groups.groups.get(name) else { continue };
            let [protocol, assignor] =
                [group.protocol_type, group.assignor].map(|name| name.map_or(&b""[..], |name| findings.bytes(name)));
            if group.protocol != GroupProtocol::Classic {
                continue;
            }
            // Streams has its own new protocol.
            if protocol != b"consumer" || assignor == b"stream" || !group.coordinator.is_some_and(offers) {
                continue;
            }
            let software = client.and_then(|client| self.software.get(&client)?.as_ref());
            if !software.is_some_and(|(name, version)| supports(findings.bytes(*name), findings.bytes(*version))) {
                continue;
            }
            let mut draft = findings.draft(&INFO, cited);
            let name = draft.name("group", *name);
            draft.filter("api=JoinGroup");
            draft.finish(format!("group {name} uses the classic protocol although client and broker have the new one"));
        }
    }
}

/// Whether a client library has the new protocol, without it being a preview.
fn supports(name: &[u8], version: &[u8]) -> bool {
    let (name, version) = (String::from_utf8_lossy(name), String::from_utf8_lossy(version));
    // Clients based on librdkafka call themselves `confluent-kafka-python`, version `2.16.1-rdkafka-2.16.0`.
    let (version, first) = match version.split_once("rdkafka-") {
        Some((_, version)) => (version, (2, 12)),
        None if name == "librdkafka" => (&*version, (2, 12)),
        None if name == "apache-kafka-java" => (&*version, (4, 0)),
        None => return false,
    };
    let mut numbers = version.split('.').map_while(|number| number.parse().ok());
    numbers.next().zip(numbers.next()).is_some_and(|version: (u32, u32)| version >= first)
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use super::supports;
    use crate::findings::groups::tests::Member;
    use crate::findings::tests::{Link, Scenario, int, summaries, text};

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
        let expected = "group billing uses the classic protocol although client and broker have the new one";
        assert_eq!(join("4.0.0", 1), [expected]);
        assert!(join("3.9.1", 1).is_empty());
        assert!(join("4.0.0", 0).is_empty());
    }

    #[test]
    fn knows_client_libraries() {
        assert!(supports(b"confluent-kafka-python", b"2.16.1-rdkafka-2.16.0"));
        assert!(supports(b"librdkafka", b"2.12.0"));
        assert!(!supports(b"confluent-kafka-python", b"2.4.0-rdkafka-2.4.0"));
        assert!(!supports(b"kafkajs", b"4.0.0"));
    }
}
