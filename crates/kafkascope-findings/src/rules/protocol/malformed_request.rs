//! `malformed-request`: a client sends requests that don't match Kafka's message definitions.

use kafkascope_models::model::Reaction;
use kafkascope_protocol::dissect::FaultKind;
use kafkascope_protocol::wire::WireErrorKind;

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for ((instance, api), malformed) in cx.clients.faults.requests.rows() {
        let (Some(fault), api) = (&malformed.fault, api.map(|api| cx.api(api))) else { continue };
        // Some client libraries leave out the last fields of what members tell each other, which Kafka tolerates.
        let is_short = matches!(fault.kind, FaultKind::Wire(WireErrorKind::UnexpectedEnd { available: 0, .. }));
        let is_member_data = fault.path.starts_with("protocols[") || fault.path.starts_with("assignments[");
        let is = |reaction| malformed.reaction == reaction;
        let is_accepted = is(Reaction::Accepted) || is(Reaction::Unknown) && is_short && is_member_data;
        let case = cases.add(Subject::of(*instance), &malformed.messages);
        case.filter(api.as_ref().map(|api| format!("api={api}")).unwrap_or_default() + " type=request fault");
        case.with("api", api).with("expected", fault.expected()).with("found", fault.found());
        case.with("field", if fault.path.is_empty() { &*fault.name } else { &*fault.path })
            .with("is_accepted", is_accepted);
        case.with("is_rejected", is(Reaction::Rejected)).with("is_closed", is(Reaction::Closed));
        case.severity_if(is(Reaction::Unknown), Severity::Warning).severity_if(is_accepted, Severity::Note);
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::Datum;
    use kafkascope_protocol::protocol::ApiKey;

    use crate::Finding;
    use crate::Severity;
    use crate::tests::{Link, Scenario, int, summaries, text};
    use kafkascope_query::codes::MEMBER_ID_REQUIRED;

    /// Joins a group with this subscription.
    fn join(subscription: &[u8], error: i64) -> Vec<Finding> {
        let mut scenario = Scenario::new();
        let request = [
            ("groupId", text("audit")),
            ("protocolType", text("consumer")),
            ("protocols[0].name", text("range")),
            ("protocols[0].metadata", Datum::Bytes(Some(subscription.to_vec()))),
        ];
        scenario.exchange(Link("audit-1", 1, 1), ApiKey::JOIN_GROUP, 5, &request, &[("errorCode", int(error))]);
        scenario.findings()
    }

    #[test]
    fn describes_missing_fields() {
        // Version 0, one topic, no user data.
        let findings = join(b"\0\0\0\0\0\x01\0\x01t", MEMBER_ID_REQUIRED);
        let expected = "audit-1 sent 1 malformed JoinGroup request: expected 4 bytes at \
                        protocols[0].metadata.userData, found the end of the data; the broker accepts this";
        assert_eq!(summaries(&findings, "malformed-request"), [expected]);
        assert_eq!(findings[0].severity, Severity::Note);
    }

    #[test]
    fn errors_are_serious() {
        let findings = join(b"\0\0\0\0\0\x09\0\x01t", 42);
        assert_eq!(findings.iter().map(|finding| finding.severity).max(), Some(Severity::Error));
    }

    #[test]
    fn ignores_complete_subscriptions() {
        assert!(join(b"\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff", MEMBER_ID_REQUIRED).is_empty());
    }
}
