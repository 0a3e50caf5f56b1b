//! `unknown-topic`: a client is told at least `count` times, over at least `seconds`, that a topic doesn't exist.
//!
//! If the capture shows the topic's deletion before the last error, that is always an error. Otherwise, a topic that
//! exists afterwards makes it a warning, and isn't reported if the client was starting or was only briefly held up.
//! It is also a warning if just administrative requests fail.

use kafkascope_models::model::EventKind;
use kafkascope_models::observation::{EventType, Symbol};
use kafkascope_models::scene::Failure;

use super::common::{add_failure, successful_retry};
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct Missing {
        error: ErrorCode,
        apis: Details<ApiKey>,
        /// Metadata has denied the topic. Other APIs give the same error for a single missing partition.
        is_whole_topic: bool,
        existed_later: bool,
        /// The number of a later message that shows the topic to exist.
        resolution: Option<u64>,
    }

    #[fills("Summary: deleted")]
    struct Deleted {
        error: ErrorCode,
        apis: Details<ApiKey>,
        by: Option<Client>,
        is_created_again: bool,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let deleters = deleters(cx);
    for failure in cx.failures {
        let responses = &failure.errors.responses;
        if !matches!(failure.code, UNKNOWN_TOPIC_OR_PARTITION | UNKNOWN_TOPIC_ID)
            || responses.count < cx.threshold("count")
            || responses.duration() < cx.duration_threshold("seconds")
        {
            continue;
        }
        let error = ErrorCode(failure.code);
        let apis = failure.errors.failed_apis();
        if let Some(topic) = deleted_topic(cx, failure) {
            let by = deleters.get(&topic).copied();
            let is_created_again = cx.names.has_successor(topic);
            let case = add_failure(cx, cases, failure, responses, Deleted { error, apis, by, is_created_again });
            case.variant("deleted").severity(Severity::Error).situation("it was created again", is_created_again);
        } else if !was_transient(failure) {
            let resolution = successful_retry(failure);
            let existed_later = resolution.is_some() || is_created_later(cx, failure);
            let is_whole_topic = failure.errors.apis.contains(&ApiKey::METADATA);
            let figures = Missing { error, apis, is_whole_topic, existed_later, resolution };
            let case = add_failure(cx, cases, failure, responses, figures);
            case.situation("the topic existed later", existed_later);
            case.situation("only partitions are unknown", !is_whole_topic && !existed_later);
        }
    }
}

/// A broker that has just started doesn't know its topics yet.
fn was_transient(failure: &Failure<'_>) -> bool {
    failure.resolution.is_some() && !failure.stands_out()
}

/// For each topic, the first client that is known to have deleted it.
fn deleters(cx: &Context<'_>) -> HashMap<Symbol, Client> {
    let mut deleters = HashMap::default();
    for event in cx.timeline.events() {
        if let EventKind::Command { kind: EventType::TopicDeleted, topics, .. } = &event.kind
            && let Some(client) = event.subject.client
        {
            for topic in topics {
                deleters.entry(cx.names.united(*topic)).or_insert(client);
            }
        }
    }
    deleters
}

/// The topic of a failure, if it was deleted before the last error.
fn deleted_topic(cx: &Context<'_>, failure: &Failure<'_>) -> Option<Symbol> {
    let topic = cx.names.united(failure.subject.topic?);
    let lifetime = cx.names.lifetime(topic);
    let was_deleted = match lifetime.deleted {
        Some(deleted) => deleted <= failure.errors.last.time,
        // The capture only shows the next topic with its name. Errors that never ended must be from the time between the two.
        None => lifetime.is_replaced && failure.errors.resolution().is_none() && !is_created_later(cx, failure),
    };
    was_deleted.then_some(topic)
}

fn is_created_later(cx: &Context<'_>, failure: &Failure<'_>) -> bool {
    failure.subject.topic.is_some_and(|topic| cx.names.lifetime(topic).created > Some(failure.errors.last.time))
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, int, summaries, text};
    use kafkascope_query::codes::UNKNOWN_TOPIC_OR_PARTITION;

    fn ask(times: usize) -> Vec<crate::Finding> {
        let mut scenario = Scenario::new();
        for _ in 0..times {
            let request = [("topics[0].name", text("orderz"))];
            let response =
                [("topics[0].name", text("orderz")), ("topics[0].errorCode", int(UNKNOWN_TOPIC_OR_PARTITION))];
            scenario.exchange(Link("shop", 1, 1), ApiKey::METADATA, 7, &request, &response);
            scenario.wait(249);
        }
        scenario.findings()
    }

    #[test]
    fn reports_loops() {
        let findings = ask(5);
        let expected = "shop kept asking for topic orderz, which doesn't exist. It got UNKNOWN_TOPIC_OR_PARTITION from \
                        Metadata 5 times in 1 s.";
        assert_eq!(summaries(&findings, "unknown-topic"), [expected]);
        let evidence = &findings[0].evidence[0];
        assert_eq!((evidence.message, &*evidence.field.as_ref().unwrap().path), (2, "topics[0].errorCode"));
        assert_eq!(findings[0].filter, "client_id=shop topic=orderz error=UNKNOWN_TOPIC_OR_PARTITION");
    }

    #[test]
    fn a_missing_partition_is_no_missing_topic() {
        let mut scenario = Scenario::new();
        for _ in 0..5 {
            let error = [
                ("responses[0].name", text("orders")),
                ("responses[0].partitionResponses[0].index", int(7)),
                ("responses[0].partitionResponses[0].errorCode", int(UNKNOWN_TOPIC_OR_PARTITION)),
            ];
            scenario.exchange(Link("shop", 1, 1), ApiKey::PRODUCE, 9, &[("acks", int(-1))], &error);
            scenario.wait(499);
        }
        let finding = scenario.findings().remove(0);
        assert!(finding.headline.ends_with("partitions of topic \"orders\" that the broker doesn't know"));
        assert!(finding.remedy().contains("partitions that the client uses") && finding.advice.len() == 1);
    }

    #[test]
    fn ignores_topics_that_are_created() {
        assert!(ask(4).is_empty());
    }
}
