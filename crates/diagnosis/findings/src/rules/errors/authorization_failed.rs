//! `authorization-failed`: a client gets an authorization error for the same resource at least `count` times.
//!
//! It is only a warning if just administrative requests were refused.

use super::common::{AUTHORIZATION, add_failure};
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct Denied {
        error: ErrorCode,
        apis: String,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for failure in cx.failures {
        let responses = &failure.errors.responses;
        if AUTHORIZATION.contains(&failure.code) && responses.count >= cx.threshold("count") {
            let figures = Denied { error: ErrorCode(failure.code), apis: cx.apis(&failure.errors.apis) };
            let case = add_failure(cx, cases, failure, responses, figures);
            case.situation("the resource is the cluster", failure.code == CLUSTER_AUTHORIZATION_FAILED);
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, int, summaries, text};
    use kafkascope_query::codes::{GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED};

    #[test]
    fn names_resource_and_operation() {
        let mut scenario = Scenario::new();
        let topic = [("topics[0].name", text("secret")), ("topics[0].errorCode", int(TOPIC_AUTHORIZATION_FAILED))];
        scenario.exchange(Link("billing", 1, 1), ApiKey::METADATA, 7, &[("topics[0].name", text("secret"))], &topic);
        let group =
            [("coordinators[0].key", text("audit")), ("coordinators[0].errorCode", int(GROUP_AUTHORIZATION_FAILED))];
        scenario.exchange(
            Link("audit-1", 2, 1),
            ApiKey::FIND_COORDINATOR,
            4,
            &[("coordinatorKeys[0]", text("audit"))],
            &group,
        );
        let findings = scenario.findings();
        let expected = [
            "billing got TOPIC_AUTHORIZATION_FAILED from Metadata for topic secret",
            "audit-1 got GROUP_AUTHORIZATION_FAILED from FindCoordinator for group audit",
        ];
        assert_eq!(summaries(&findings, "authorization-failed"), expected);
        assert_eq!(findings.len(), 2);
    }

    #[test]
    fn looks_into_forwarded_requests() {
        use kafkascope_protocol::encode::Datum;
        // CreateTopics v2 of topic `t` with correlation id 7, and its response with error 29.
        let request = b"\0\x13\0\x02\0\0\0\x07\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\x01\0\0\0\0\0\0\0\0\0\0\0\0\0";
        let response = b"\0\0\0\x07\0\0\0\0\0\0\0\x01\0\x01t\0\x1d\xff\xff";
        let [request, response] = [&request[..], response].map(|bytes| Datum::Bytes(Some(bytes.to_vec())));
        let mut scenario = Scenario::new();
        scenario.exchange(
            Link("1", 1, 1),
            ApiKey::ENVELOPE,
            0,
            &[("requestData", request)],
            &[("responseData", response)],
        );
        assert_eq!(
            summaries(&scenario.findings(), "authorization-failed"),
            ["1 got TOPIC_AUTHORIZATION_FAILED from Envelope"]
        );
    }

    #[test]
    fn ignores_existing_topics() {
        let mut scenario = Scenario::new();
        let topic = [("topics[0].name", text("orders"))];
        scenario.exchange(Link("billing", 1, 1), ApiKey::METADATA, 7, &topic, &topic);
        assert!(scenario.findings().is_empty());
    }
}
