//! `idle-consumers`: members of a group get no partitions.
//!
//! A consumer had an empty assignment for at least `seconds`, and didn't just wait for a handover. If the capture has no
//! such assignment for a group, a member counts that has no known partitions, never fetched, and only sent heartbeats for
//! twice as long, while the commits of another member moved on.

use kafkascope_models::model::GroupProtocol;
use kafkascope_models::observation::Symbol;
use kafkascope_models::scene::IdleMember;

use crate::prelude::*;
use crate::stalls;

/// Heartbeats alone are weaker evidence than an assignment, so the threshold is multiplied by this margin.
const MARGIN_WITHOUT_ASSIGNMENT: i64 = 2;

figures! {
    #[fills("Summary")]
    struct EmptyAssignments { members: u64, clients: Details<Client>, longest: Duration }

    #[fills("Summary: heartbeats")]
    struct OnlyHeartbeats { waited: Duration, sibling: Client, members: u64, partitions: Option<u64> }
}

/// The members of one group that had an empty assignment for too long.
#[derive(Default)]
struct Unassigned {
    assignments: Tally,
    members: u64,
    clients: Details<Client>,
    longest: Duration,
    /// One of them had no partitions for at least half of its time in the group.
    is_lasting: bool,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let min_idle = cx.duration_threshold("seconds");
    let groups = unassigned_by_group(cx, min_idle);
    for member in &cx.flows.idle_members {
        let has_never_worked = !member.has_partitions && !member.has_fetched;
        let is_long = member.until - member.since >= min_idle * MARGIN_WITHOUT_ASSIGNMENT;
        if has_never_worked && is_long && !groups.contains_key(&member.group) {
            report_heartbeats(cx, cases, member);
        }
    }
    for (group, unassigned) in &groups {
        if may_be_consumers(cx, *group) {
            report_assignments(cases, *group, unassigned);
        }
    }
    state_assignors(cx, cases);
}

fn state_assignors(cx: &Context<'_>, cases: &mut Cases) {
    let mut topic_counts = HashMap::<Symbol, u64>::default();
    for group in cx.flows.readers().filter_map(|(_, reader)| reader.group) {
        *topic_counts.entry(group).or_default() += 1;
    }
    for case in &mut cases.all {
        let Some(group) = case.subject.group.or(case.also.group) else { continue };
        let protocol = cx.groups.get(group).map(|group| group.protocol);
        let holds = match (cx.assignor(group), topic_counts.get(&group)) {
            _ if matches!(protocol, Some(GroupProtocol::Share | GroupProtocol::Streams)) => Some(false),
            (_, Some(1)) => Some(false),
            (b"range", Some(_)) => Some(true),
            (b"range" | b"", _) => None,
            _ => Some(false),
        };
        case.situation("range divides several topics", holds);
        // In the consumer protocol, a client with `partition.assignment.strategy` doesn't start (KIP-848).
        case.situation("the broker assigns partitions", protocol == Some(GroupProtocol::Consumer));
    }
}

fn unassigned_by_group(cx: &Context<'_>, min_idle: Duration) -> Ordered<Symbol, Unassigned> {
    let mut members = cx.groups.assignments();
    members.sort_by_cached_key(|(_, assignments)| assignments.empty().first());
    let mut groups = Ordered::<Symbol, Unassigned>::default();
    for (member, assignments) in members {
        let idle = assignments.longest_idle(cx.assignor(member.group).starts_with(b"cooperative"));
        if idle.is_positive() && idle >= min_idle {
            let group = groups.entry(member.group).or_default();
            group.assignments.append(assignments.empty());
            group.members += 1;
            group.clients.add(member.instance().client());
            group.longest = group.longest.max(idle);
            group.is_lasting |= idle >= assignments.time_in_group() / 2;
        }
    }
    groups
}

/// The assignments of Kafka Connect and other protocol types never have partitions. Only JoinGroup names the type.
fn may_be_consumers(cx: &Context<'_>, group: Symbol) -> bool {
    let protocol_type = cx.groups.get(group).and_then(|group| group.protocol_type);
    matches!(cx.bytes(protocol_type), b"consumer" | b"")
}

fn report_assignments(cases: &mut Cases, group: Symbol, unassigned: &Unassigned) {
    let figures = EmptyAssignments {
        members: unassigned.members,
        clients: unassigned.clients.clone(),
        longest: unassigned.longest,
    };
    let case = cases.add(Subject::ALL.group(group), &unassigned.assignments, figures);
    case.filter("api in {SyncGroup, ConsumerGroupHeartbeat, ShareGroupHeartbeat, StreamsGroupHeartbeat}");
    case.is_prominent = unassigned.is_lasting;
}

fn report_heartbeats(cx: &Context<'_>, cases: &mut Cases, member: &IdleMember) {
    let Some(sibling) = member.sibling else { return };
    let figures = OnlyHeartbeats {
        waited: member.until - member.since,
        sibling: sibling.client(),
        members: member.members,
        partitions: unless_zero(member.partitions),
    };
    let may_own_quiet_partition = member.has_unowned_partitions && member.members <= member.partitions;
    let case = stalls::add_idle(cx, cases, member, figures);
    case.is_prominent = !may_own_quiet_partition;
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::Datum;
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, int, text};

    #[test]
    fn the_consumer_protocol_has_its_own_setting_for_the_assignor() {
        let mut scenario = Scenario::new();
        let request = [("groupId", text("billing")), ("memberId", text("a")), ("serverAssignor", text("range"))];
        for epoch in [0, 1, 1, 1] {
            let request = [&request[..], &[("memberEpoch", int(epoch))]].concat();
            let no_partitions = ("assignment.topicPartitions", Datum::Array(Some(Vec::new())));
            let response = [("memberId", text("a")), ("memberEpoch", int(1)), no_partitions];
            scenario.exchange(Link("billing-1", 1, 1), ApiKey::CONSUMER_GROUP_HEARTBEAT, 1, &request, &response);
            scenario.wait(5000);
        }
        let findings = scenario.findings();
        let remedy = findings.iter().find(|finding| finding.info.name == "idle-consumers").unwrap().remedy();
        assert!(remedy.contains("group.remote.assignor") && !remedy.contains("assignment.strategy"), "{remedy}");
    }
}
