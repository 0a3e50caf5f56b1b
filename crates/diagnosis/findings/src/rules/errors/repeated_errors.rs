//! `repeated-errors`: a client gets the same error for the same subject at least `count` times in one burst, and either
//! its attempts fail for `seconds`, or it is an application whose library gives up at this error.
//!
//! Errors that have a rule of their own are left out, and so are those that pass while a client starts. It is only a
//! warning if a retry succeeds in the end, or if just administrative requests fail. Errors after which a client starts
//! over count if nothing succeeds in between for `seconds`, and no other finding is about their subject.

use kafkascope_models::observation::Symbol;
use kafkascope_models::scene::Failure;

use super::common::{add_failure, broker_message, is_final_for_application, is_general, meaning, successful_retry};
use crate::prelude::*;

/// After these errors, a client opens a new session or joins its group again.
const RESTARTS: [i64; 6] = [
    SHARE_SESSION_NOT_FOUND,
    INVALID_SHARE_SESSION_EPOCH,
    ILLEGAL_GENERATION,
    UNKNOWN_MEMBER_ID,
    FENCED_MEMBER_EPOCH,
    STALE_MEMBER_EPOCH,
];

figures! {
    /// An error, and what it means in the broker's words or in ours.
    pub(super) struct ExplainedError {
        error: ErrorCode,
        apis: Details<ApiKey>,
        /// Missing if the name of the error says the same, or if the broker has given a message.
        meaning: Option<String>,
        pub message: Option<Symbol>,
        has_other_messages: bool,
    }

    #[fills("Summary")]
    struct Repeated {
        explained: ExplainedError,
        /// The number of errors in all bursts, if the longest one doesn't have them all.
        total: Option<u64>,
        /// The number of the message in which a retry succeeded.
        resolution: Option<u64>,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for failure in cx.failures {
        let is_restart = RESTARTS.contains(&failure.code);
        if !(is_general(failure.code) || is_restart) || failure.is_of_startup {
            continue;
        }
        let burst = failure.errors.bursts.longest();
        let is_repeated = burst.responses.count >= cx.threshold("count");
        let is_lasting = if is_restart {
            burst.longest >= cx.duration_threshold("seconds")
        } else {
            is_final_for_application(failure) || burst.failing >= cx.duration_threshold("seconds")
        };
        if !is_repeated || !is_lasting {
            continue;
        }
        let explained = ExplainedError::new(cx, failure);
        let has_reason = explained.message.is_some();
        let total = failure.errors.responses.count;
        let figures = Repeated {
            explained,
            total: (total > burst.responses.count).then_some(total),
            resolution: successful_retry(failure),
        };
        let case = add_failure(cx, cases, failure, &burst.responses, figures);
        case.situation("the broker gave a reason", has_reason);
        case.is_fallback = is_restart;
        // An outage only explains errors that can end with it.
        if !failure.is_retried {
            case.can_follow = |cause| cause != "broker-outage";
        }
    }
}

impl ExplainedError {
    pub(super) fn new(cx: &Context<'_>, failure: &Failure<'_>) -> Self {
        let name = cx.error(failure.code).to_lowercase();
        let meaning = meaning(cx, failure.code);
        let adds_to_name = meaning.split(' ').any(|word| !name.contains(word));
        let message = broker_message(cx, failure);
        Self {
            error: ErrorCode(failure.code),
            apis: failure.errors.failed_apis(),
            meaning: (adds_to_name && message.is_none()).then_some(meaning),
            message,
            has_other_messages: failure.errors.has_other_messages,
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::Finding;
    use crate::tests::{Link, Scenario, int, summaries, text};
    use kafkascope_query::codes::{COORDINATOR_NOT_AVAILABLE, INVALID_RECORD, UNSUPPORTED_VERSION};

    #[test]
    fn only_retriable_errors_that_begin_in_an_outage_follow_from_it() {
        const INVALID_GROUP_ID: i64 = 24;
        for (code, first, cause) in [
            (COORDINATOR_NOT_AVAILABLE, 5, Some("broker-outage")),
            (COORDINATOR_NOT_AVAILABLE, 0, None),
            (INVALID_GROUP_ID, 5, None),
        ] {
            let mut scenario = Scenario::new();
            for second in 0..15 {
                let healthy = Link("audit-1", 1, 1);
                let failing = Link("audit-1", 100 + second, 2);
                scenario.visit(failing, second < 4);
                let error = [("errorCode", int(if second < first { 0 } else { code }))];
                scenario.exchange(healthy, ApiKey::FIND_COORDINATOR, 3, &[("key", text("audit"))], &error);
                scenario.wait(999);
            }
            let findings = scenario.findings();
            assert_eq!(summaries(&findings, "broker-outage").len(), 1);
            assert_eq!(findings.iter().find(|found| found.info.name == "repeated-errors").unwrap().caused_by, cause);
        }
    }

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
        let expected = "audit-1 repeatedly got COORDINATOR_NOT_AVAILABLE for group audit. Its FindCoordinator requests \
                        failed 11 times with COORDINATOR_NOT_AVAILABLE. Of these 11 errors, 6 came in a series of 5 s.";
        assert_eq!(summaries(&findings, "repeated-errors"), [expected]);
        assert_eq!(findings[0].filter, "client_id=audit-1 group=audit error=COORDINATOR_NOT_AVAILABLE");
    }

    #[test]
    fn counts_final_errors_at_once() {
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
            assert!(findings[0].remedy().contains(remedy));
        }
    }

    #[test]
    fn ignores_restarts() {
        assert!(look_up(9).is_empty());
    }
}
