//! `fenced-member`: two consumers use the same `group.instance.id`.
//!
//! The coordinator has answered a request with that id with `FENCED_INSTANCE_ID` or `UNRELEASED_INSTANCE_ID`.

use kafkascope_models::model::GroupProtocol;
use kafkascope_models::observation::Symbol;

use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct SharedId {
        id: Symbol,
        clients: String,
        /// All captured users of the id have the same client id and host.
        is_one: bool,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for static_id in cx.groups.static_ids() {
        if static_id.refusals.count == 0 {
            continue;
        }
        let names: Vec<String> = static_id.users.iter().map(|user| name_with_host(cx, *user)).collect();
        let figures = SharedId { id: static_id.id, clients: names.join(" and "), is_one: names.len() == 1 };
        let case = cases.add(Subject::ALL.group(static_id.group), &static_id.refusals, figures);
        case.filter("error in {FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID}");
        // In a classic group, a new member takes the id over. In the consumer protocol, it is refused (KIP-848).
        let protocol = cx.groups.get(static_id.group).map(|group| group.protocol);
        case.situation("a crash can explain it", protocol == Some(GroupProtocol::Consumer));
        case.members.extend(static_id.users.iter().map(|user| user.client()));
    }
}

fn name_with_host(cx: &Context<'_>, client: Instance) -> String {
    match client.id {
        Some(id) => format!("{} at {}", cx.names.quoted(id), client.host),
        None => client.host.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, int, summaries, text};
    use kafkascope_query::codes::{FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID};

    fn share_instance(error: i64) -> Vec<String> {
        let mut scenario = Scenario::new();
        let [one, other] = [Link("billing-1", 1, 1), Link("billing-2", 2, 1)];
        for (link, error) in [(one, 0), (other, 0), (one, error)] {
            let request = [("groupId", text("billing")), ("groupInstanceId", text("pod-0"))];
            scenario.exchange(link, ApiKey::HEARTBEAT, 4, &request, &[("errorCode", int(error))]);
        }
        summaries(&scenario.findings(), "fenced-member")
    }

    #[test]
    fn names_both_consumers() {
        let expected = "several consumers of group billing use the same group.instance.id. The id pod-0 is used by \
                        billing-1 at 10.0.0.200 and billing-2 at 10.0.0.200. The broker refused a consumer with \
                        that id.";
        assert_eq!(share_instance(FENCED_INSTANCE_ID), [expected]);
        assert_eq!(share_instance(0), [""; 0]);
    }

    #[test]
    fn an_unreleased_id_may_be_that_of_a_crashed_consumer() {
        let mut scenario = Scenario::new();
        for (port, id, error) in [(1, "a", 0), (2, "b", UNRELEASED_INSTANCE_ID)] {
            let request = [("groupId", text("billing")), ("memberId", text(id)), ("instanceId", text("pod-0"))];
            let response = [("errorCode", int(error)), ("memberEpoch", int(1))];
            scenario.exchange(Link("billing-1", port, 1), ApiKey::CONSUMER_GROUP_HEARTBEAT, 1, &request, &response);
        }
        let findings = scenario.findings();
        let fenced = findings.iter().find(|finding| finding.info.name == "fenced-member").unwrap();
        assert!(fenced.summary.starts_with("This capture only shows the id"), "{}", fenced.summary);
        assert!(fenced.remedy().starts_with("Check: Did the consumer restart"), "{}", fenced.remedy());
    }
}
