//! `foreign-assignment`: a member gets partitions of a topic that it didn't subscribe to.
//!
//! A SyncGroup response has a topic that wasn't in the member's last JoinGroup request. Kafka Streams is exempt.

use kafkascope_models::model::ForeignTopic;
use kafkascope_models::observation::Symbol;

use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct Mismatch { subscribed: Details<Symbol>, assigned: Symbol }
}

/// The foreign assignments of all members of a group that have the same client id and host.
struct Misassigned<'a> {
    responses: Tally,
    example: &'a ForeignTopic,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut clients = Ordered::<Subject, Misassigned<'_>>::default();
    for (member, assignments) in cx.groups.assignments() {
        let Some(example) = assignments.last_foreign_topic(&cx.names) else { continue };
        // The leader of Kafka Streams adds topics that match a pattern, and members then subscribe to them.
        if cx.assignor(member.group) == STREAMS_ASSIGNOR {
            continue;
        }
        let subject = Subject::of(member.instance()).group(member.group);
        let client = clients.entry(subject).or_insert_with(|| Misassigned { responses: Tally::default(), example });
        client.responses.append(assignments.foreign());
    }
    for (subject, Misassigned { responses, example }) in clients {
        let figures = Mismatch { subscribed: example.subscribed.clone(), assigned: example.assigned };
        cases.add(subject, &responses, figures).filter("api in {JoinGroup, SyncGroup}");
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::Datum;
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, int, summaries, text};

    #[test]
    fn names_the_whole_subscription() {
        let mut scenario = Scenario::new();
        let link = Link("billing-1", 1, 1);
        // Both have version 0 and no user data. It subscribes to `x` and `y`, and gets partition 0 of `t`.
        let subscription = Datum::Bytes(Some(b"\0\0\0\0\0\x02\0\x01x\0\x01y\0\0\0\0".to_vec()));
        let assignment = Datum::Bytes(Some(b"\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0\0\0\0\0".to_vec()));
        let member = [("groupId", text("billing")), ("memberId", text("a")), ("protocolType", text("consumer"))];
        let join = [&member[..], &[("protocols[0].metadata", subscription)]].concat();
        scenario.exchange(link, ApiKey::JOIN_GROUP, 9, &join, &[("generationId", int(1)), ("memberId", text("a"))]);
        let response = [("protocolType", text("consumer")), ("assignment", assignment)];
        scenario.exchange(link, ApiKey::SYNC_GROUP, 5, &member, &response);
        let summary = summaries(&scenario.findings(), "foreign-assignment").concat();
        assert!(summary.ends_with("partitions of t, although it had subscribed to x and y."), "{summary}");
    }
}
