//! `rejected-request`: an application gets an error after which libraries don't retry, and doesn't succeed later.
//!
//! Errors that have a rule of their own are left out, and so are those that come often enough for `repeated-errors`.

use kafkascope_models::observation::Symbol;

use super::common::{add_failure, broker_message, is_final_for_application, is_general, meaning};
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct Rejected {
        error: ErrorCode,
        apis: String,
        meaning: String,
        message: Option<Symbol>,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let min_repeated = Context { rule: "repeated-errors", ..*cx }.threshold("count");
    for failure in cx.failures {
        let is_repeated = failure.errors.bursts.longest().responses.count >= min_repeated;
        if is_general(failure.code) && is_final_for_application(failure) && !is_repeated {
            let message = broker_message(cx, failure);
            let figures = Rejected {
                error: ErrorCode(failure.code),
                apis: cx.apis(&failure.errors.apis),
                meaning: meaning(cx, failure.code),
                message,
            };
            let case = add_failure(cx, cases, failure, &failure.errors.responses, figures);
            case.situation("the broker gave a reason", message.is_some());
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, int, summaries, text};

    const INVALID_TOPIC_EXCEPTION: i64 = 17;
    const INVALID_SESSION_TIMEOUT: i64 = 26;

    #[test]
    fn explains_error() {
        let mut scenario = Scenario::new();
        let request = [("groupId", text("audit"))];
        let error = [("errorCode", int(INVALID_SESSION_TIMEOUT))];
        scenario.exchange(Link("audit-1", 1, 1), ApiKey::JOIN_GROUP, 5, &request, &error);
        let expected = "audit-1 got INVALID_SESSION_TIMEOUT from JoinGroup for group audit: session timeout outside \
                        the range that the broker allows";
        assert_eq!(summaries(&scenario.findings(), "rejected-request"), [expected]);
    }

    #[test]
    fn ignores_errors_of_tools() {
        let mut scenario = Scenario::new();
        let error = [("topics[0].name", text("a/b")), ("topics[0].errorCode", int(INVALID_TOPIC_EXCEPTION))];
        scenario.exchange(Link("admin", 1, 1), ApiKey(19), 4, &[("topics[0].name", text("a/b"))], &error);
        assert!(scenario.findings().is_empty());
    }
}
