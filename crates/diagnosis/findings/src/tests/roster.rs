//! Where a member stands at the end of a capture. The expected states are those that the scenarios play.

use kafkascope_models::model::MemberState;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::{FENCED_INSTANCE_ID, NOT_COORDINATOR, UNKNOWN_MEMBER_ID};

use super::{Link, Member, Scenario, int, text};

const MEMBER: Member = Member { link: Link("billing-1", 1, 1), id: "m" };
const NEIGHBOUR: Link = Link("shop", 2, 1);

/// The state of a member that has joined with a session timeout of 45 s, after these events.
fn state_after(events: impl FnOnce(&mut Scenario)) -> Option<&'static str> {
    let mut scenario = Scenario::new();
    MEMBER.join(&mut scenario, 1, "range");
    MEMBER.heartbeat(&mut scenario, 0);
    scenario.wait(10);
    events(&mut scenario);
    scenario.exchange(NEIGHBOUR, ApiKey::METADATA, 4, &[], &[]);
    scenario.analyze(|analysis| {
        let models = analysis.models();
        models.member_state(models.groups.memberships().next().unwrap()).map(MemberState::name)
    })
}

fn leave(scenario: &mut Scenario, error: i64) {
    let request = [("groupId", text("billing")), ("members[0].memberId", text(MEMBER.id))];
    let response = [("members[0].memberId", text(MEMBER.id)), ("members[0].errorCode", int(error))];
    scenario.exchange(MEMBER.link, ApiKey::LEAVE_GROUP, 5, &request, &response);
}

#[test]
fn a_member_is_removed_when_its_session_expires() {
    assert_eq!(state_after(|it| it.wait(44_000)), Some("active"));
    assert_eq!(state_after(|it| it.wait(46_000)), Some("removed"));
}

#[test]
fn a_member_is_removed_when_the_coordinator_says_so() {
    for error in [UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID] {
        assert_eq!(state_after(|it| MEMBER.heartbeat(it, error)), Some("removed"));
    }
}

#[test]
fn the_response_decides_whether_a_member_has_left() {
    assert_eq!(state_after(|it| leave(it, 0)), Some("left"));
    assert_eq!(state_after(|it| leave(it, UNKNOWN_MEMBER_ID)), Some("removed"));
    let refused = |it: &mut Scenario| {
        leave(it, NOT_COORDINATOR);
        MEMBER.heartbeat(it, 0);
    };
    assert_eq!(state_after(refused), Some("active"));
}

#[test]
fn a_lost_exchange_hides_the_state_until_the_next_heartbeat() {
    let closes = |is_missed| {
        state_after(|it| {
            it.missed_if(is_missed, |it| leave(it, 0));
            it.close(MEMBER.link, Side::Request);
        })
    };
    assert_eq!([false, true].map(closes), [Some("left"), None]);
    let goes_on = |it: &mut Scenario| {
        it.missed_if(true, |it| MEMBER.heartbeat(it, 0));
        MEMBER.heartbeat(it, 0);
    };
    assert_eq!(state_after(goes_on), Some("active"));
}
