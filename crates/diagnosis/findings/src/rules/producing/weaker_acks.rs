//! `weaker-acks`: a producer writes with `acks=0` or `acks=1` to a topic that also gets records with `acks=all`.
//!
//! Transactions don't count, because they always need `acks=all`.

use kafkascope_models::model::{ACKS_ALL, AcksSetting};
use kafkascope_models::observation::Symbol;

use crate::prelude::*;

const ACKS_NONE: i64 = 0;
const ACKS_LEADER: i64 = 1;

figures! {
    #[fills("Summary")]
    struct WeakerAcks {
        level: i64,
        /// The producer with `acks=all`, unless it has the same client id.
        other: Option<Client>,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let strict_producers = strict_producers(cx);
    for (&AcksSetting { writer, acks }, requests) in cx.producers.requests_by_acks() {
        if matches!(acks, ACKS_NONE | ACKS_LEADER)
            && let Some(&strict) = strict_producers.get(&writer.topic)
        {
            let other = (strict != writer.instance.client()).then_some(strict);
            cases.add(writer.subject(), requests, WeakerAcks { level: acks, other }).filter(format!("acks={acks}"));
        }
    }
}

/// One producer with `acks=all` for each topic that has any.
fn strict_producers(cx: &Context<'_>) -> HashMap<Symbol, Client> {
    let mut by_topic = HashMap::default();
    for (&AcksSetting { writer, acks }, _) in cx.producers.requests_by_acks() {
        if acks == ACKS_ALL {
            by_topic.insert(writer.topic, writer.instance.client());
        }
    }
    by_topic
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, int, summaries, text};

    fn produce(producers: [(&'static str, &str, i64); 2]) -> Vec<String> {
        let mut scenario = Scenario::new();
        for (port, (client, topic, acks)) in (1..).zip(producers) {
            let request = [("acks", int(acks)), ("topicData[0].name", text(topic))];
            scenario.request(Link(client, port, 1), ApiKey::PRODUCE, 9, &request);
        }
        summaries(&scenario.findings(), "weaker-acks")
    }

    #[test]
    fn compares_producers_of_a_topic() {
        let findings = produce([("refunds", "ledger", 1), ("payments", "ledger", -1)]);
        let expected = "refunds writes to topic ledger with acks=1, while another producer uses acks=all.";
        assert_eq!(findings, [format!("{expected} The producer with acks=all is payments.")]);
        let findings = produce([("rdkafka", "ledger", 0), ("rdkafka", "ledger", -1)]);
        let expected = "rdkafka writes to topic ledger with acks=0, while another producer uses acks=all.";
        assert_eq!(findings, [format!("{expected} The producer with acks=all has the same client id.")]);
    }

    #[test]
    fn ignores_topics_whose_producers_agree() {
        assert_eq!(produce([("gauges", "metrics", 1), ("payments", "ledger", -1)]), [""; 0]);
        assert_eq!(produce([("gauges", "metrics", 1), ("meters", "metrics", 0)]), [""; 0]);
    }
}
