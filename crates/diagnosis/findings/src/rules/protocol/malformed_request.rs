//! `malformed-request`: a client sends requests that don't match Kafka's message definitions, or have values that it refuses.

use kafkascope_models::figure::{Figures, Filled};
use kafkascope_models::model::{First, Harm, Malformed};
use kafkascope_models::observation::Misfit;
use kafkascope_protocol::repair::{Kind, Reception, Region};

use super::violation::{self, Broken};
use crate::prelude::*;

figures! {
    /// A flaw in what the broker reads.
    #[fills("Summary")]
    struct InMessage {
        mistake: First<String>,
        /// How Apache Kafka's parser reads the message.
        reception: First<Option<String>>,
    }

    /// A flaw in a subscription or assignment, which only other members read.
    #[fills("Summary: member data")]
    struct MemberData {
        mistake: First<String>,
        /// A member left the group right after it got the data.
        is_abandoned: bool,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for broken in violation::of_finding(cx, cx.rule) {
        // Only refused values come with their figures.
        if let Some(figures) = &broken.violation.figures {
            // The finding about the broker's error must stay whole, because it quotes the broker's own reason.
            violation::add(cx, cases, broken, figures.clone()).can_be_cause = false;
        }
    }
    for (broken, malformed) in malformed_messages(cx, cx.rule) {
        let violation = broken.violation;
        let mistake = malformed.mistake.clone();
        if malformed.region.common() == Some(&Region::MemberData) && violation.rejected == 0 {
            let is_abandoned = malformed.groups.iter().any(|group| cx.conformance.was_abandoned(*group));
            let case = add(cx, cases, broken, &malformed.misfit, MemberData { mistake, is_abandoned });
            case.variant("member data").severity(if is_abandoned { Severity::Error } else { Severity::Note });
            continue;
        }
        let reception = malformed.reception.clone();
        let case = add(cx, cases, broken, &malformed.misfit, InMessage { mistake, reception });
        if let Some(severity) = severity_by_reaction(broken) {
            case.severity(severity);
        }
    }
}

/// The severity where the broker's reaction overrules the usual harm of the flaw.
fn severity_by_reaction(Broken { rule, violation, .. }: Broken<'_>) -> Option<Severity> {
    // If the broker takes the same flaw in other requests, its errors are about something else.
    if violation.accepted + violation.failed_otherwise > 0 {
        return None;
    }
    match rule.harm {
        Harm::None if violation.rejected > 0 => Some(Severity::Error),
        // The capture shows no reaction at all.
        Harm::IfRefused if violation.rejected + violation.closed == 0 => Some(Severity::Warning),
        _ => None,
    }
}

/// The violations of a finding about malformed messages, each with what is wrong with them.
pub(super) fn malformed_messages<'c>(
    cx: &'c Context<'_>,
    finding: &'c str,
) -> impl Iterator<Item = (Broken<'c>, &'c Malformed)> {
    violation::of_finding(cx, finding).filter_map(|broken| Some((broken, broken.violation.malformed.as_deref()?)))
}

pub(super) fn add<'c>(
    cx: &Context<'_>,
    cases: &'c mut Cases,
    broken: Broken<'_>,
    misfit: &Misfit,
    figures: impl Figures,
) -> &'c mut Case {
    let violation = broken.violation;
    let case = violation::add(cx, cases, broken, Filled::new(figures));
    let reception = misfit.diagnosis.reception.as_ref();
    if reception.is_some_and(Reception::seems_harmless) {
        // A stricter peer than Apache Kafka may have closed the connection because of it, but so may any other for other reasons.
        case.is_prominent = violation.closed > 0 && !violation.is_unopposed();
        case.is_tolerated |= violation.rejected == 0;
    } else {
        case.is_prominent = reception.is_some();
        case.is_tolerated &= misfit.diagnosis.first().kind != Kind::Size;
    }
    if misfit.diagnosis.verdict.is_malformed() {
        case.conditions.push_str(" fault");
    }
    case.misfit = Some(misfit.clone());
    case
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::Datum;
    use kafkascope_protocol::protocol::{ApiKey, Side};
    use kafkascope_query::codes::MEMBER_ID_REQUIRED;

    use crate::tests::{Link, Scenario, check, int, summaries, text};
    use crate::{Finding, Severity};

    fn join(subscription: &[u8], error: i64) -> Vec<Finding> {
        joined(subscription, error).findings()
    }

    /// Joins a group with this subscription.
    fn joined(subscription: &[u8], error: i64) -> Scenario {
        let mut scenario = Scenario::new();
        let request = [
            ("groupId", text("audit")),
            ("protocolType", text("consumer")),
            ("protocols[0].name", text("range")),
            ("protocols[0].metadata", Datum::Bytes(Some(subscription.to_vec()))),
        ];
        scenario.exchange(Link("audit-1", 1, 1), ApiKey::JOIN_GROUP, 5, &request, &[("errorCode", int(error))]);
        scenario
    }

    #[test]
    fn describes_missing_fields() {
        // Version 0, one topic, no user data.
        let findings = join(b"\0\0\0\0\0\x01\0\x01t", MEMBER_ID_REQUIRED);
        let expected = "audit-1 sent malformed member metadata in 1 JoinGroup v5 request. The field \
                        protocols[0].metadata.userData is missing. The broker passes this part of JoinGroup on to \
                        other members.";
        assert_eq!(summaries(&findings, "malformed-request"), [expected]);
        assert_eq!(findings[0].severity, Severity::Note);
    }

    #[test]
    fn errors_are_serious() {
        let findings = join(b"\0\0\0\0\0\x09\0\x01t", 42);
        assert_eq!(findings.iter().map(|finding| finding.severity).max(), Some(Severity::Error));
    }

    #[test]
    fn a_flaw_in_member_data_does_not_hide_one_in_the_request() {
        let link = Link("audit-1", 1, 1);
        let mut scenario = joined(b"\0\0\0\0\0\x01\0\x01t", MEMBER_ID_REQUIRED);
        // A JoinGroup v5 request that ends after its group id.
        scenario.segment(link, Side::Request, 0x18, b"\0\0\0\x18\0\x0b\0\x05\0\0\0\x02\0\x07audit-1\0\x05audit");
        scenario.close(link, Side::Response);
        let found = summaries(&scenario.findings(), "malformed-request");
        assert!(found[0].starts_with("audit-1 sent 2 malformed JoinGroup v5 requests. In the first case"), "{found:?}");
    }

    #[test]
    fn cites_the_bytes_of_a_refused_value() {
        let mut scenario = Scenario::new();
        let request = [("acks", int(1)), ("topicData[0].partitionData[1].records", Datum::Records(None))];
        scenario.request(Link("shop", 1, 1), ApiKey::PRODUCE, 3, &request);
        let findings = check(scenario.capture);
        let finding = findings.iter().find(|finding| finding.kind == Some("value")).unwrap();
        let field = finding.evidence[0].field.as_ref().unwrap();
        // 18 bytes of size and header, 18 until the partitions, 69 for the first one, and the index.
        assert_eq!((&*field.path, field.offset, field.length), ("topicData[0].partitionData[1].records", 109, 4));
    }

    #[test]
    fn a_refused_value_does_not_hide_what_the_broker_said() {
        let mut scenario = Scenario::new();
        let request = [("groupId", text("g")), ("memberId", text("m")), ("rebalanceTimeoutMs", int(1000))];
        let response = [("errorCode", int(42)), ("errorMessage", text("TopicPartitions must be empty"))];
        for _ in 0..3 {
            scenario.exchange(Link("shop", 1, 1), ApiKey::CONSUMER_GROUP_HEARTBEAT, 1, &request, &response);
        }
        let findings = check(scenario.capture);
        assert!(findings.iter().any(|finding| finding.kind == Some("value")), "{findings:?}");
        let rejected = findings.iter().find(|finding| finding.info.name == "rejected-request").unwrap();
        assert!(
            rejected.caused_by.is_none() && rejected.summary.contains("TopicPartitions must be empty"),
            "{rejected:?}"
        );
    }

    #[test]
    fn ignores_complete_subscriptions() {
        assert!(join(b"\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff", MEMBER_ID_REQUIRED).is_empty());
    }
}
