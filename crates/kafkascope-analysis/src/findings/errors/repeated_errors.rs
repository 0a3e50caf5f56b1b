//! `repeated-errors`: a client gets the same error again and again.

use kafkascope_base::time::Time;

use super::authorization_failed;
use crate::findings::codes::{
    DUPLICATE_SEQUENCE_NUMBER, FENCED_INSTANCE_ID, FENCED_LEADER_EPOCH, FENCED_MEMBER_EPOCH,
    FETCH_SESSION_ID_NOT_FOUND, FETCH_SESSION_TOPIC_ID_ERROR, ILLEGAL_GENERATION, ILLEGAL_SASL_STATE,
    INVALID_FETCH_SESSION_EPOCH, INVALID_PRODUCER_EPOCH, MESSAGE_TOO_LARGE, NOT_LEADER_OR_FOLLOWER,
    OFFSET_OUT_OF_RANGE, OUT_OF_ORDER_SEQUENCE_NUMBER, PRODUCER_FENCED, REBALANCE_IN_PROGRESS, RECORD_LIST_TOO_LARGE,
    SASL_AUTHENTICATION_FAILED, STALE_MEMBER_EPOCH, UNKNOWN_MEMBER_ID, UNKNOWN_PRODUCER_ID, UNKNOWN_TOPIC_ID,
    UNKNOWN_TOPIC_OR_PARTITION, UNRELEASED_INSTANCE_ID, UNSUPPORTED_SASL_MECHANISM,
};
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::repeated_error::RepeatedError;
use crate::observation::Field;

static INFO: Info = Info {
    name: "repeated-errors",
    severity: Severity::Error,
    area: Area::Errors,
    title: "The same error again and again",
    why: "Most errors go away when the client tries again. This one doesn't, so nothing is produced or consumed.",
    remedy: "Look for offline partitions, stopped brokers and errors in their logs.",
    source: "https://kafka.apache.org/protocol.html#protocol_error_codes",
    thresholds: &[&COUNT, &SECONDS],
};

pub(super) static COUNT: Threshold =
    Threshold { name: "repeated-errors.count", default: 5, about: "errors for the same client and subject" };

// Elections and restarts of brokers take less. Only counts for errors after which clients retry.
static SECONDS: Threshold =
    Threshold { name: "repeated-errors.seconds", default: 5, about: "time from the first to the last error" };

pub(super) fn detector() -> RepeatedError {
    let mut detector = RepeatedError::new(&INFO, is_other, Field::Topic, &COUNT);
    detector.seconds = Some(&SECONDS);
    detector.pause = 30 * Time::SECOND;
    detector.explains = true;
    detector
}

/// Whether an error is neither part of normal operation nor explained by another finding.
pub(super) fn is_other(code: i64) -> bool {
    // Share consumers open a new session after these.
    const SHARE_SESSION_NOT_FOUND: i64 = 122;
    const INVALID_SHARE_SESSION_EPOCH: i64 = 123;
    const THROTTLING_QUOTA_EXCEEDED: i64 = 89;
    const REBOOTSTRAP_REQUIRED: i64 = 129;
    let is_known = matches!(
        code,
        OFFSET_OUT_OF_RANGE
            | UNKNOWN_TOPIC_OR_PARTITION
            | NOT_LEADER_OR_FOLLOWER
            | MESSAGE_TOO_LARGE
            | RECORD_LIST_TOO_LARGE
            | ILLEGAL_GENERATION
            | UNKNOWN_MEMBER_ID
            | REBALANCE_IN_PROGRESS
            | UNSUPPORTED_SASL_MECHANISM
            | ILLEGAL_SASL_STATE
            | OUT_OF_ORDER_SEQUENCE_NUMBER
            | DUPLICATE_SEQUENCE_NUMBER
            | INVALID_PRODUCER_EPOCH
            | SASL_AUTHENTICATION_FAILED
            | UNKNOWN_PRODUCER_ID
            | FETCH_SESSION_ID_NOT_FOUND
            | INVALID_FETCH_SESSION_EPOCH
            | FENCED_LEADER_EPOCH
            | FENCED_INSTANCE_ID
            | THROTTLING_QUOTA_EXCEEDED
            | PRODUCER_FENCED
            | UNKNOWN_TOPIC_ID
            | FETCH_SESSION_TOPIC_ID_ERROR
            | FENCED_MEMBER_EPOCH
            | UNRELEASED_INSTANCE_ID
            | STALE_MEMBER_EPOCH
            | SHARE_SESSION_NOT_FOUND
            | INVALID_SHARE_SESSION_EPOCH
            | REBOOTSTRAP_REQUIRED
    );
    !is_known && !authorization_failed::CODES.contains(&code)
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::findings::Finding;
    use crate::findings::codes::COORDINATOR_NOT_AVAILABLE;
    use crate::findings::tests::{Link, Scenario, int, summaries, text};

    /// Looks for a coordinator every second, with a pause of a minute after the first 4 seconds.
    fn look_up(seconds: u32) -> Vec<Finding> {
        let mut scenario = Scenario::new();
        for second in 0..=seconds {
            let error = [("errorCode", int(COORDINATOR_NOT_AVAILABLE))];
            scenario.exchange(Link("audit-1", 1, 1), ApiKey::FIND_COORDINATOR, 3, &[("key", text("audit"))], &error);
            scenario.wait(if second == 4 { 59_999 } else { 999 });
        }
        scenario.findings()
    }

    #[test]
    fn reports_persistent_errors() {
        let findings = look_up(10);
        let expected = "audit-1 got COORDINATOR_NOT_AVAILABLE from FindCoordinator for group audit 6 times in 5 s: no \
                        coordinator available";
        assert_eq!(summaries(&findings, "repeated-errors"), [expected]);
        assert_eq!(findings[0].filter, "client_id=audit-1 group=audit error=COORDINATOR_NOT_AVAILABLE");
    }

    #[test]
    fn counts_final_errors_at_once() {
        const INVALID_RECORD: i64 = 87;
        const UNSUPPORTED_VERSION: i64 = 35;
        for (count, code, name, remedy) in [
            (4, INVALID_RECORD, "rejected-request", "a key"),
            (5, INVALID_RECORD, "repeated-errors", "a key"),
            (5, UNSUPPORTED_VERSION, "repeated-errors", "Upgrade"),
        ] {
            let mut scenario = Scenario::new();
            for _ in 0..count {
                let error = [
                    ("responses[0].name", text("orders")),
                    ("responses[0].partitionResponses[0].errorCode", int(code)),
                ];
                scenario.exchange(Link("shop", 1, 1), ApiKey::PRODUCE, 9, &[("acks", int(-1))], &error);
            }
            let findings = scenario.findings();
            assert_eq!(findings.iter().map(|finding| finding.info.name).collect::<Vec<_>>(), [name]);
            assert!(findings[0].remedy.contains(remedy));
        }
    }

    #[test]
    fn ignores_restarts() {
        assert!(look_up(9).is_empty());
    }
}
