//! `unknown-topic`: a client keeps asking for a topic that doesn't exist.

use kafkascope_models::model::EventKind;
use kafkascope_models::observation::EventType;

use super::repeated_errors::add;
use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut deleted = HashMap::default();
    for event in cx.timeline.events().iter().filter(|event| event.kind.event_type() == EventType::TopicDeleted) {
        let topics =
            if let EventKind::Command { topics, .. } = &event.kind { topics } else { event.subject.topic.as_slice() };
        for topic in topics {
            let (_, by) =
                deleted.entry((Some(event.message.cluster), cx.bytes(*topic))).or_insert((event.message.time, None));
            *by = by.or(event.subject.client);
        }
    }
    for failure in cx.failures.iter().filter(|it| matches!(it.code, UNKNOWN_TOPIC_OR_PARTITION | UNKNOWN_TOPIC_ID)) {
        let (subject, tally) = (failure.subject, &failure.errors.responses);
        let deletion = deleted.get(&(subject.cluster(&cx.names), cx.bytes(subject.topic)));
        let deletion = deletion.filter(|(time, _)| Some(*time) <= tally.last());
        // A broker that has just started doesn't know its topics yet.
        let is_over = failure.resolution.is_some() && !failure.stands_out() && deletion.is_none();
        if !is_over && tally.count >= cx.threshold("count") && tally.duration() >= cx.seconds() {
            let case = add(cx, cases, failure, tally).variant_if(deletion.is_some(), "deleted");
            case.with("by", deletion.and_then(|(_, by)| *by)).severity_if(deletion.is_some(), Severity::Error);
        }
    }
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
        let expected = "shop got UNKNOWN_TOPIC_OR_PARTITION from Metadata for topic orderz 5 times in 1 s";
        assert_eq!(summaries(&findings, "unknown-topic"), [expected]);
        let evidence = &findings[0].evidence[0];
        assert_eq!((evidence.message, &*evidence.field.as_ref().unwrap().path), (2, "topics[0].errorCode"));
        assert_eq!(findings[0].filter, "client_id=shop topic=orderz error=UNKNOWN_TOPIC_OR_PARTITION");
    }

    #[test]
    fn ignores_topics_that_are_created() {
        assert!(ask(4).is_empty());
    }
}
