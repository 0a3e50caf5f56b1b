//! Rebalances that the lab doesn't make: each scenario follows a branch of Kafka's `GroupMetadataManager`.

use kafkascope_base::duration::Duration;
use kafkascope_base::measured::Measured;
use kafkascope_protocol::encode::Datum;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::REBALANCE_IN_PROGRESS;

use super::scenario::{Link, Scenario, Set, int, text};

const A: Member = Member { link: Link("a", 1, 1), id: "a-1" };
const B: Member = Member { link: Link("b", 2, 1), id: "b-1" };
const C: Member = Member { link: Link("c", 3, 1), id: "c-1" };
const SESSION_TIMEOUT: u64 = 10_000;

#[derive(Clone, Copy)]
struct Member {
    link: Link,
    id: &'static str,
}

impl Member {
    fn values(self, more: &[Set<'static>]) -> Vec<Set<'static>> {
        [&[("groupId", text("billing")), ("memberId", text(self.id))], more].concat()
    }

    /// Asks for its id, and joins with it. Returns the correlation id of the request that waits.
    fn enter(self, it: &mut Scenario) -> (Self, i32) {
        let required = [("errorCode", int(79)), ("memberId", text(self.id))];
        it.exchange(self.link, ApiKey::JOIN_GROUP, 9, &[("groupId", text("billing"))], &required);
        self.join(it)
    }

    fn join(self, it: &mut Scenario) -> (Self, i32) {
        let timeout = ("sessionTimeoutMs", int(SESSION_TIMEOUT.cast_signed()));
        (self, it.request(self.link, ApiKey::JOIN_GROUP, 9, &self.values(&[timeout])))
    }

    fn call(self, it: &mut Scenario, api: ApiKey, generation: i64, error: i64) {
        it.exchange(
            self.link,
            api,
            4,
            &self.values(&[("generationId", int(generation))]),
            &[("errorCode", int(error))],
        );
    }

    /// Hears of a rebalance, and rejoins.
    fn react(self, it: &mut Scenario, generation: i64) -> (Self, i32) {
        self.call(it, ApiKey::HEARTBEAT, generation, REBALANCE_IN_PROGRESS);
        self.join(it)
    }

    /// Sends a heartbeat of KIP-848, and gets an epoch and perhaps partitions.
    fn beat(self, it: &mut Scenario, epochs: [i64; 2], topic: Option<&str>, partitions: Option<&[i64]>) {
        let id = self.send_beat(it, epochs[0], topic);
        it.wait(1);
        self.answer_beat(it, id, epochs[1], partitions);
    }

    fn send_beat(self, it: &mut Scenario, epoch: i64, topic: Option<&str>) -> i32 {
        let mut request = self.values(&[("memberEpoch", int(epoch))]);
        request.extend(topic.map(|topic| ("subscribedTopicNames[0]", text(topic))));
        it.request(self.link, ApiKey::CONSUMER_GROUP_HEARTBEAT, 1, &request)
    }

    fn answer_beat(self, it: &mut Scenario, id: i32, epoch: i64, partitions: Option<&[i64]>) {
        let paths: Vec<String> = (0..4).map(|at| format!("assignment.topicPartitions[0].partitions[{at}]")).collect();
        let mut response = vec![("memberEpoch", int(epoch)), ("heartbeatIntervalMs", int(1000))];
        if partitions == Some(&[]) {
            response.push(("assignment.topicPartitions", Datum::Array(Some(Vec::new()))));
        } else if let Some(partitions) = partitions {
            response.push(("assignment.topicPartitions[0].topicId", Datum::Uuid([7; 16])));
            response.extend(paths.iter().zip(partitions).map(|(path, partition)| (path.as_str(), int(*partition))));
        } else {
            response.push(("assignment", Datum::Struct(None)));
        }
        it.response(self.link, ApiKey::CONSUMER_GROUP_HEARTBEAT, 1, id, &response);
    }
}

/// Answers the waiting JoinGroup requests. The first is the leader's, whose list also has the `unseen` members.
fn grant(it: &mut Scenario, generation: i64, joins: &[(Member, i32)], unseen: &[Member]) {
    let ids = joins.iter().map(|(member, _)| member.id).chain(unseen.iter().map(|member| member.id));
    let list: Vec<_> = ids.enumerate().map(|(at, id)| (format!("members[{at}].memberId"), id)).collect();
    for (position, (member, correlation_id)) in joins.iter().enumerate() {
        let mut response = vec![("generationId", int(generation)), ("memberId", text(member.id))];
        if position == 0 {
            response.extend(list.iter().map(|(path, id)| (path.as_str(), text(id))));
        }
        it.response(member.link, ApiKey::JOIN_GROUP, 9, *correlation_id, &response);
    }
}

/// Grants the joins, and gives each member its assignment, which takes 1 ms each.
fn complete(it: &mut Scenario, generation: i64, joins: &[(Member, i32)], unseen: &[Member]) {
    grant(it, generation, joins, unseen);
    for (member, _) in joins {
        member.call(it, ApiKey::SYNC_GROUP, generation, 0);
    }
}

/// A classic group in generation 1.
fn started(members: &[Member], unseen: &[Member]) -> Scenario {
    let mut it = Scenario::new();
    let joins: Vec<_> = members.iter().map(|member| member.enter(&mut it)).collect();
    complete(&mut it, 1, &joins, unseen);
    it
}

/// A consumer group in epoch 3, in which `A` has partitions 0 and 1, and `B` has 2 and 3.
fn started_with_epochs() -> Scenario {
    let mut it = Scenario::new();
    A.beat(&mut it, [0, 2], Some("orders"), Some(&[0, 1, 2, 3]));
    B.beat(&mut it, [0, 3], Some("orders"), None);
    A.beat(&mut it, [2, 2], None, Some(&[0, 1]));
    A.beat(&mut it, [2, 3], None, None);
    B.beat(&mut it, [3, 3], None, Some(&[2, 3]));
    it
}

/// The duration in milliseconds, the cause and the client of the last rebalance.
fn last(it: &Scenario) -> String {
    it.analyze(|analysis| {
        let models = analysis.models();
        let rebalance = models.groups.rebalances().last().unwrap();
        let duration = rebalance.duration().map(|duration| duration.map(Duration::milliseconds).to_string());
        let cause = rebalance.cause().map(|cause| cause.name().to_owned());
        let client = rebalance.client().map(|client| models.names.client(client));
        [duration, cause, client].map(|part| part.unwrap_or("-".to_owned())).join(", ")
    })
}

fn count(it: &Scenario) -> Option<Measured<u64>> {
    it.analyze(|analysis| {
        let groups = &analysis.models().groups;
        groups.all().find_map(|(_, group)| groups.rebalance_count(group))
    })
}

#[test]
fn the_first_of_several_triggers_begins_a_rebalance() {
    let mut it = started(&[A, B], &[]);
    let leave = [("groupId", text("billing")), ("members[0].memberId", text(B.id))];
    // A tool removes the member.
    it.exchange(Link("tool", 9, 1), ApiKey::LEAVE_GROUP, 5, &leave, &[]);
    it.wait(999);
    let newcomer = C.enter(&mut it);
    it.wait(1500);
    let joins = [A.react(&mut it, 1), newcomer];
    complete(&mut it, 2, &joins, &[]);
    assert_eq!(last(&it), "2504, member left, b");
}

#[test]
fn a_refused_request_to_leave_begins_nothing() {
    let mut it = started(&[A], &[]);
    let leave = [("groupId", text("billing")), ("members[0].memberId", text("stranger"))];
    it.exchange(B.link, ApiKey::LEAVE_GROUP, 5, &leave, &[("members[0].errorCode", int(25))]);
    it.wait(500);
    let joins = [A.join(&mut it)];
    complete(&mut it, 2, &joins, &[]);
    assert_eq!(last(&it), "1, member rejoined, a");
}

#[test]
fn a_session_that_expires_is_the_cause_only_if_it_comes_first() {
    for (silence, expected) in
        [(2000, "10003, member joined, c"), (SESSION_TIMEOUT + 500, "at most 10505, member timed out, b")]
    {
        let mut it = started(&[A, B], &[]);
        it.wait(silence);
        let newcomer = C.enter(&mut it);
        let joins = [A.react(&mut it, 1), newcomer];
        it.wait(SESSION_TIMEOUT);
        complete(&mut it, 2, &joins, &[]);
        assert_eq!(last(&it), expected);
    }
}

#[test]
fn a_rebalance_ends_although_the_next_one_overtakes_a_member() {
    let mut it = started(&[A], &[]);
    let newcomer = B.enter(&mut it);
    it.wait(700);
    let joins = [A.react(&mut it, 1), newcomer];
    grant(&mut it, 2, &joins, &[]);
    A.call(&mut it, ApiKey::SYNC_GROUP, 2, 0);
    assert_eq!(last(&it), "at least 702, member joined, b");
    A.join(&mut it);
    B.call(&mut it, ApiKey::SYNC_GROUP, 2, REBALANCE_IN_PROGRESS);
    assert_eq!(last(&it), "702, member joined, b");
}

#[test]
fn the_list_of_the_leader_shows_one_change_outside_the_capture_but_not_the_first_of_two() {
    for (unseen, expected) in [(&[][..], "member gone"), (&[B, C], "member joined"), (&[C], "-")] {
        let mut it = started(&[A], &[B]);
        let joins = [A.react(&mut it, 1)];
        complete(&mut it, 2, &joins, unseen);
        assert_eq!(last(&it), format!("at least 1, {expected}, -"));
    }
}

#[test]
fn another_subscription_raises_the_epoch_but_a_repeated_one_does_not() {
    let mut it = started_with_epochs();
    B.beat(&mut it, [3, 3], Some("orders"), Some(&[2, 3]));
    it.wait(100);
    A.beat(&mut it, [3, 4], Some("returns"), None);
    it.wait(800);
    B.beat(&mut it, [3, 4], None, None);
    assert_eq!(last(&it), "802, member rejoined, a");
}

#[test]
fn a_silent_member_has_only_timed_out_if_the_others_get_its_partitions() {
    for (partitions, expected) in [(&[0, 1, 2, 3][..], "at most 1001, member timed out, b"), (&[1], "-, -, -")] {
        let mut it = started_with_epochs();
        it.wait(SESSION_TIMEOUT);
        A.beat(&mut it, [3, 3], None, None);
        it.wait(999);
        A.beat(&mut it, [3, 4], None, Some(partitions));
        assert_eq!(last(&it), expected);
    }
}

#[test]
fn a_rebalance_is_not_over_while_a_partition_has_no_owner() {
    let mut it = started_with_epochs();
    C.beat(&mut it, [0, 4], Some("orders"), None);
    A.beat(&mut it, [3, 3], None, Some(&[0]));
    A.beat(&mut it, [3, 4], None, None);
    B.beat(&mut it, [3, 4], None, None);
    assert_eq!(last(&it), "at least 4, member joined, c");
    it.wait(1000);
    C.beat(&mut it, [4, 4], None, Some(&[1]));
    assert_eq!(last(&it), "1005, member joined, c");
}

#[test]
fn partitions_that_go_to_an_unseen_member_are_no_change_of_topics() {
    let mut it = started_with_epochs();
    A.beat(&mut it, [3, 4], None, None);
    B.beat(&mut it, [3, 4], None, Some(&[2]));
    assert_eq!(last(&it), "at least 1, -, -");
}

#[test]
fn the_time_in_which_a_group_is_empty_is_no_part_of_a_rebalance() {
    // The last member leaves a classic group, and one of another protocol creates it again.
    let mut it = started(&[A], &[]);
    let leave = [("groupId", text("billing")), ("members[0].memberId", text(A.id))];
    it.exchange(A.link, ApiKey::LEAVE_GROUP, 5, &leave, &[]);
    it.wait(60_000);
    C.beat(&mut it, [0, 2], Some("orders"), Some(&[0, 1]));
    assert_eq!(last(&it), "1, member joined, c");

    // One member leaves, and the other one crashes.
    let mut it = started_with_epochs();
    A.beat(&mut it, [-1, -1], None, None);
    it.wait(600_000);
    C.beat(&mut it, [0, 6], Some("orders"), Some(&[0, 1, 2, 3]));
    assert_eq!(last(&it), "1, member joined, c");
}

#[test]
fn a_request_to_a_dead_coordinator_begins_nothing() {
    let mut it = started(&[A], &[]);
    A.join(&mut it);
    it.wait(30_000);
    let joins = [Member { link: Link("a", 4, 2), ..A }.join(&mut it)];
    complete(&mut it, 2, &joins, &[]);
    assert_eq!(last(&it), "1, member rejoined, a");
}

#[test]
fn a_session_begins_anew_when_a_long_wait_for_the_generation_ends() {
    let mut it = started(&[A], &[]);
    let (doomed, _) = B.enter(&mut it);
    it.wait(3 * SESSION_TIMEOUT);
    let joins = [A.react(&mut it, 1)];
    complete(&mut it, 2, &joins, &[doomed]);
    it.wait(1000);
    let joins = [C.enter(&mut it), A.react(&mut it, 2)];
    it.wait(SESSION_TIMEOUT);
    complete(&mut it, 3, &joins, &[]);
    assert_eq!(last(&it), "10003, member joined, c");
}

#[test]
fn only_a_member_that_stays_shows_that_there_was_no_rebalance() {
    for (stays, expected) in [(true, Some(0)), (false, None)] {
        let mut it = Scenario::new();
        A.beat(&mut it, [5, 5], None, None);
        if !stays {
            A.beat(&mut it, [-1, -1], None, None);
        }
        assert_eq!(count(&it), expected.map(Measured::exact));
    }
}

#[test]
fn a_group_that_is_heard_late_may_have_rebalanced_at_another_coordinator() {
    for (delay, expected) in [(900, Some(Measured::exact(0))), (7000, None)] {
        let mut it = Scenario::new();
        it.exchange(Link("other", 9, 1), ApiKey::API_VERSIONS, 0, &[], &[]);
        it.wait(delay);
        for _ in 0..3 {
            A.beat(&mut it, [5, 5], None, None);
            it.wait(1000);
        }
        assert_eq!(count(&it), expected, "{delay}");
    }
}

#[test]
fn a_join_only_begins_an_epoch_if_the_one_before_was_the_latest() {
    for (assignment, expected) in [(None, "member joined, c"), (Some(&[0, 1][..]), "-, -")] {
        let mut it = Scenario::new();
        // With an assignment, the member may be giving up partitions for one that has joined before the capture.
        A.beat(&mut it, [2, 2], None, assignment);
        C.beat(&mut it, [0, 3], Some("orders"), None);
        A.beat(&mut it, [2, 3], None, None);
        assert!(last(&it).ends_with(expected), "{}", last(&it));
    }
}

#[test]
fn a_join_that_may_have_been_put_off_is_no_change_of_topics() {
    let mut it = Scenario::new();
    A.beat(&mut it, [2, 2], None, Some(&[0, 1, 2]));
    C.beat(&mut it, [0, 3], Some("orders"), Some(&[]));
    A.beat(&mut it, [2, 3], None, None);
    B.beat(&mut it, [3, 3], None, Some(&[3, 4]));
    A.beat(&mut it, [3, 3], None, Some(&[0, 1]));
    A.beat(&mut it, [3, 4], None, None);
    B.beat(&mut it, [3, 4], None, None);
    C.beat(&mut it, [3, 4], None, Some(&[2]));
    assert!(last(&it).ends_with("-, -"), "{}", last(&it));
}

#[test]
fn a_join_does_not_begin_a_rebalance_that_was_under_way() {
    for (previous, expected) in [(3, "member joined, b"), (2, "-, -")] {
        let mut it = Scenario::new();
        B.beat(&mut it, [0, 4], Some("orders"), Some(&[2, 3]));
        A.beat(&mut it, [previous, 4], None, Some(&[0, 1]));
        assert!(last(&it).ends_with(expected), "{}", last(&it));
    }
}

#[test]
fn a_change_of_topics_begins_with_the_first_heartbeat_that_finds_it() {
    let mut it = started_with_epochs();
    for _ in 0..2 {
        it.wait(1500);
        A.beat(&mut it, [3, 3], None, None);
        B.beat(&mut it, [3, 3], None, None);
    }
    let first = A.send_beat(&mut it, 3, None);
    it.wait(20);
    B.beat(&mut it, [3, 4], None, Some(&[2, 3, 5]));
    A.answer_beat(&mut it, first, 4, Some(&[0, 1, 4]));
    assert_eq!(last(&it), "21, topic changed, -");
}

#[test]
fn joins_that_were_put_off_show_no_rebalance() {
    let mut it = Scenario::new();
    for epochs in [[0, 7], [7, 7]] {
        B.beat(&mut it, epochs, Some("orders"), Some(&[]));
        C.beat(&mut it, epochs, Some("orders"), Some(&[]));
    }
    A.beat(&mut it, [7, 7], None, None);
    assert_eq!(it.analyze(|analysis| analysis.models().groups.rebalances().count()), 0);
}

#[test]
fn a_follower_may_rejoin_without_a_rebalance() {
    for (was_told, expected) in [(false, 0), (true, 1)] {
        let mut it = Scenario::new();
        let (_, id) = if was_told { B.react(&mut it, 4) } else { B.join(&mut it) };
        it.response(B.link, ApiKey::JOIN_GROUP, 9, id, &[("generationId", int(5)), ("memberId", text(B.id))]);
        B.call(&mut it, ApiKey::SYNC_GROUP, 5, 0);
        assert_eq!(it.analyze(|analysis| analysis.models().groups.rebalances().count()), expected);
    }
}
