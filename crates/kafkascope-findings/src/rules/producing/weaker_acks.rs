//! `weaker-acks`: a producer doesn't wait for all replicas, but others of the same topic do.

use crate::prelude::*;

/// `acks=all`
const ALL: i64 = -1;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let strict = cx.producers.acks.rows().filter(|((.., acks), _)| *acks == ALL);
    let strict: HashMap<_, Client> = strict.map(|((instance, topic, _), _)| (*topic, instance.client())).collect();
    for ((instance, topic, acks), requests) in cx.producers.acks.rows() {
        if let Some(other) = strict.get(topic).filter(|_| matches!(acks, 0 | 1)) {
            let case = cases.add(Subject::of(*instance).topic(*topic), requests).filter(format!("acks={acks}"));
            case.with("level", *acks).with("other", Some(*other).filter(|other| *other != instance.client()));
        }
    }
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
        assert_eq!(findings, ["refunds writes to ledger with acks=1, but payments with acks=all"]);
        let findings = produce([("rdkafka", "ledger", 0), ("rdkafka", "ledger", -1)]);
        assert_eq!(findings, ["rdkafka writes to ledger with acks=0, but others with this client id with acks=all"]);
    }

    #[test]
    fn ignores_topics_whose_producers_agree() {
        assert!(produce([("gauges", "metrics", 1), ("payments", "ledger", -1)]).is_empty());
        assert!(produce([("gauges", "metrics", 1), ("meters", "metrics", 0)]).is_empty());
    }
}
