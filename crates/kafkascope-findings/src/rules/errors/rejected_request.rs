//! `rejected-request`: brokers refuse what an application does, and trying again doesn't help.

use super::repeated_errors::{add, is_final, is_general};
use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let repeated = Context { rule: "repeated-errors", ..*cx }.threshold("count");
    for failure in cx.failures.iter().filter(|it| is_general(it.code) && is_final(it)) {
        if failure.errors.bursts.longest().responses.count < repeated {
            add(cx, cases, failure, &failure.errors.responses);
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
        let (request, error) = ([("groupId", text("audit"))], [("errorCode", int(INVALID_SESSION_TIMEOUT))]);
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
