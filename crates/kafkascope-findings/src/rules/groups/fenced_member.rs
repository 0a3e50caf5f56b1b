//! `fenced-member`: two consumers use the same `group.instance.id`.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let name = |Instance { id, host }: &Instance| {
        id.map_or_else(|| host.to_string(), |id| format!("{} ({host})", cx.names.text(id)))
    };
    for ((group, id), used) in cx.members.static_ids.rows().filter(|(_, used)| used.fenced.count > 0) {
        let case = cases.add(Subject::ALL.group(*group), &used.fenced).with("id", *id);
        case.filter("error in {FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID}");
        case.with("clients", used.instances.iter().map(name).collect::<Vec<_>>().join(" and "));
        case.with("are_namesakes", used.instances.len() == 1);
        case.members.extend(used.instances.iter().map(|instance| instance.client()));
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, int, summaries, text};
    use kafkascope_query::codes::FENCED_INSTANCE_ID;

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
        let expected = "billing-1 (10.0.0.200) and billing-2 (10.0.0.200) use the same group.instance.id pod-0 in \
                        group billing: the broker excluded one of them";
        assert_eq!(share_instance(FENCED_INSTANCE_ID), [expected]);
        assert!(share_instance(0).is_empty());
    }
}
