//! `foreign-assignment`: a member gets partitions of a topic that it didn't subscribe to.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut members = Ordered::<_, (Tally, _)>::default();
    for (number, assignments) in cx.members.assignments.rows() {
        // The leader of Kafka Streams adds topics that match a pattern, and members then subscribe to them.
        let member = cx.groups.participants().get(*number).filter(|member| cx.assignor(member.group) != b"stream");
        if let Some((member, mismatch)) = member.zip(assignments.mismatch) {
            let subject = Subject::of(member.instance()).group(member.group);
            members.entry(subject).or_insert((Tally::default(), mismatch)).0.append(&assignments.foreign);
        }
    }
    for (subject, (tally, (topic, wanted))) in members {
        cases.add(subject, &tally).filter("api in {JoinGroup, SyncGroup}").with("topic", topic).with("wanted", wanted);
    }
}
