//! When a lag is exact, a bound or unknown. The expected values are those that the scenarios play.

use kafkascope_base::measured::Measured;
use kafkascope_models::model::sum_of_lags;
use kafkascope_protocol::encode::Datum;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::NOT_COORDINATOR;

use super::{Link, Member, Scenario, int, text};

const MEMBER: Member = Member { link: Link("billing-1", 1, 1), id: "m" };
const OTHER_READER: Link = Link("audit", 2, 1);
const ADMIN: Link = Link("admin", 3, 1);
const DELETE_GROUPS: ApiKey = ApiKey(42);
const OFFSET_DELETE: ApiKey = ApiKey(47);
const NON_EMPTY_GROUP: i64 = 68;
const GROUP_SUBSCRIBED_TO_TOPIC: i64 = 86;

/// Whether the capture has the clients of one host, or also those of another.
#[derive(Clone, Copy, PartialEq)]
enum Hosts {
    One,
    Several,
}

/// The only member of `billing` gets `t[0]`, whose log ends at 10, and commits that offset.
fn begin(hosts: Hosts, partitions: i64) -> Scenario {
    let mut scenario = Scenario::new();
    if hosts == Hosts::Several {
        scenario.host += 1;
        scenario.exchange(Link("shop", 9, 1), ApiKey::API_VERSIONS, 0, &[], &[]);
        scenario.host -= 1;
    }
    let paths: Vec<_> =
        (0..partitions).map(|number| format!("topics[0].partitions[{number}].partitionIndex")).collect();
    let mut metadata = vec![("topics[0].name", text("t"))];
    metadata.extend(paths.iter().map(String::as_str).zip((0..).map(int)));
    scenario.exchange(ADMIN, ApiKey::METADATA, 4, &[], &metadata);
    MEMBER.join(&mut scenario, 1, "range");
    show_end(&mut scenario, 10);
    let commit = [
        ("groupId", text("billing")),
        ("memberId", text(MEMBER.id)),
        ("topics[0].name", text("t")),
        ("topics[0].partitions[0].committedOffset", int(10)),
    ];
    scenario.exchange(MEMBER.link, ApiKey::OFFSET_COMMIT, 8, &commit, &[]);
    scenario
}

fn show_end(scenario: &mut Scenario, end: i64) {
    fetch_at_end(scenario, OTHER_READER, end);
}

fn fetch_at_end(scenario: &mut Scenario, link: Link, end: i64) {
    let request = [
        ("replicaId", int(-1)),
        ("topics[0].topic", text("t")),
        ("topics[0].partitions[0].fetchOffset", int(end)),
        ("forgottenTopicsData", Datum::Array(Some(Vec::new()))),
    ];
    let response = [("responses[0].topic", text("t")), ("responses[0].partitions[0].highWatermark", int(end))];
    scenario.exchange(link, ApiKey::FETCH, 11, &request, &response);
}

fn group_lag(scenario: &Scenario) -> Option<Measured<u64>> {
    scenario.analyze(|analysis| analysis.models().partitions.group_lags(|_| false).into_values().next()?.total)
}

/// The group's lag after an event, and 4 s in which the log grows by 90 offsets.
fn lag_after(hosts: Hosts, event: impl Fn(&mut Scenario)) -> Option<Measured<u64>> {
    let mut scenario = begin(hosts, 1);
    event(&mut scenario);
    scenario.wait(4000);
    show_end(&mut scenario, 100);
    group_lag(&scenario)
}

#[test]
fn is_exact_while_the_owner_is_in_touch() {
    for hosts in [Hosts::One, Hosts::Several] {
        assert_eq!(lag_after(hosts, |scenario| MEMBER.heartbeat(scenario, 0)), Some(Measured::exact(90)));
    }
}

#[test]
fn outlasts_the_owner_only_in_a_capture_of_the_coordinator() {
    let departures: [fn(&mut Scenario); 3] = [
        |scenario| MEMBER.leave(scenario, "closed"),
        |scenario| scenario.close(MEMBER.link, Side::Request),
        |scenario| scenario.wait(60_000),
    ];
    for departure in departures {
        assert_eq!(lag_after(Hosts::Several, departure), Some(Measured::exact(90)));
        assert_eq!(lag_after(Hosts::One, departure), None);
    }
}

#[test]
fn is_that_at_the_last_packet_instead_of_the_last_message() {
    let mut scenario = begin(Hosts::One, 1);
    MEMBER.leave(&mut scenario, "closed");
    assert_eq!(group_lag(&scenario), Some(Measured::exact(0)));
    scenario.wait(4000);
    scenario.close(OTHER_READER, Side::Request);
    assert_eq!(group_lag(&scenario), Some(Measured::at_least(0)));
}

#[test]
fn is_an_upper_bound_after_the_coordinator_has_moved_if_the_member_goes_on() {
    let moves: [fn(&mut Scenario); 2] = [
        |scenario| MEMBER.heartbeat(scenario, NOT_COORDINATOR),
        |scenario| scenario.close(MEMBER.link, Side::Response),
    ];
    for coordinator_move in moves {
        assert_eq!(lag_after(Hosts::Several, coordinator_move), None);
        let mut scenario = begin(Hosts::Several, 1);
        coordinator_move(&mut scenario);
        scenario.wait(4000);
        fetch_at_end(&mut scenario, Link("billing-1", 4, 1), 100);
        assert_eq!(group_lag(&scenario), Some(Measured::at_most(90)));
    }
}

#[test]
fn is_an_upper_bound_after_the_partition_has_gone_to_an_unseen_member() {
    let revoke = |scenario: &mut Scenario| {
        let request = [("groupId", text("billing")), ("memberId", text(MEMBER.id))];
        // Version 0, no topics, no user data.
        let nothing = Datum::Bytes(Some(b"\0\0\0\0\0\0\xff\xff\xff\xff".to_vec()));
        let response = [("protocolType", text("consumer")), ("assignment", nothing)];
        scenario.exchange(MEMBER.link, ApiKey::SYNC_GROUP, 5, &request, &response);
    };
    for hosts in [Hosts::One, Hosts::Several] {
        assert_eq!(lag_after(hosts, revoke), Some(Measured::at_most(90)));
    }
}

#[test]
fn is_a_lower_bound_if_the_topic_has_other_partitions() {
    let mut scenario = begin(Hosts::One, 2);
    show_end(&mut scenario, 100);
    assert_eq!(group_lag(&scenario), Some(Measured::at_least(90)));
}

#[test]
fn is_a_lower_bound_once_nobody_asks_for_the_end() {
    for (is_polling, expected) in [(true, Measured::exact(90)), (false, Measured::at_least(90))] {
        let mut scenario = begin(Hosts::One, 1);
        show_end(&mut scenario, 100);
        scenario.wait(4000);
        let none = || Datum::Array(Some(Vec::new()));
        let mut request = vec![("replicaId", int(-1)), ("sessionEpoch", int(1)), ("topics", none())];
        request.push(if is_polling {
            ("forgottenTopicsData", none())
        } else {
            ("forgottenTopicsData[0].topic", text("t"))
        });
        scenario.exchange(OTHER_READER, ApiKey::FETCH, 11, &request, &[("responses", none())]);
        assert_eq!(group_lag(&scenario), Some(expected));
    }
}

#[test]
fn ends_with_the_deletion_of_the_group() {
    for (error, expected) in [(0, None), (NON_EMPTY_GROUP, Some(Measured::exact(90)))] {
        let delete = |scenario: &mut Scenario| {
            let response = [("results[0].groupId", text("billing")), ("results[0].errorCode", int(error))];
            scenario.exchange(ADMIN, DELETE_GROUPS, 2, &[("groupsNames[0]", text("billing"))], &response);
        };
        assert_eq!(lag_after(Hosts::Several, delete), expected);
    }
}

#[test]
fn ends_with_the_deletion_of_the_offset() {
    let refusals = [("errorCode", NON_EMPTY_GROUP), ("topics[0].partitions[0].errorCode", GROUP_SUBSCRIBED_TO_TOPIC)];
    for (path, error) in refusals.into_iter().chain([("errorCode", 0)]) {
        let delete = |scenario: &mut Scenario| {
            let request = [("groupId", text("billing")), ("topics[0].name", text("t"))];
            scenario.exchange(ADMIN, OFFSET_DELETE, 0, &request, &[("topics[0].name", text("t")), (path, int(error))]);
        };
        assert_eq!(lag_after(Hosts::Several, delete), (error != 0).then_some(Measured::exact(90)), "{path}");
    }
}

#[test]
fn follows_the_last_lookup() {
    for (offsets, expected) in [(&[-1][..], None), (&[-1, 30], Some(Measured::exact(70)))] {
        let look_up = |scenario: &mut Scenario| {
            for offset in offsets {
                let response =
                    [("topics[0].name", text("t")), ("topics[0].partitions[0].committedOffset", int(*offset))];
                scenario.exchange(ADMIN, ApiKey::OFFSET_FETCH, 5, &[("groupId", text("billing"))], &response);
            }
        };
        assert_eq!(lag_after(Hosts::Several, look_up), expected);
    }
}

#[test]
fn a_sum_keeps_a_true_bound() {
    let exact = Some(Measured::exact(1));
    let lower = Some(Measured::at_least(20));
    let upper = Some(Measured::at_most(300));
    assert_eq!(sum_of_lags([exact, exact]), Some(Measured::exact(2)));
    assert_eq!(sum_of_lags([exact, upper]), Some(Measured::at_most(301)));
    assert_eq!(sum_of_lags([exact, lower, upper]), Some(Measured::at_least(21)));
    assert_eq!(sum_of_lags([exact, None]), Some(Measured::at_least(1)));
    assert_eq!(sum_of_lags([upper, None]), None);
}
