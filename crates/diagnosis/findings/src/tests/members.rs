//! Members of a group for testing findings.

use kafkascope_protocol::encode::Datum;
use kafkascope_protocol::protocol::ApiKey;

use super::scenario::{Link, Scenario, Set, int, text};

/// A member of the group `billing`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Member {
    pub(crate) link: Link,
    pub(crate) id: &'static str,
}

impl Member {
    fn values(self) -> [Set<'static>; 2] {
        [("groupId", text("billing")), ("memberId", text(self.id))]
    }

    /// Joins the group and gets partitions.
    pub(crate) fn join(self, scenario: &mut Scenario, generation: i64, assignor: &str) {
        let request = [
            ("groupId", text("billing")),
            ("sessionTimeoutMs", int(45_000)),
            ("rebalanceTimeoutMs", int(300_000)),
            ("protocolType", text("consumer")),
        ];
        let response =
            [("generationId", int(generation)), ("memberId", text(self.id)), ("protocolName", text(assignor))];
        scenario.exchange(self.link, ApiKey::JOIN_GROUP, 9, &request, &response);
        // Version 0, partition 0 of topic `t`, no user data.
        let assignment = Datum::Bytes(Some(b"\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0\xff\xff\xff\xff".to_vec()));
        scenario.exchange(
            self.link,
            ApiKey::SYNC_GROUP,
            5,
            &[&self.values()[..], &[("generationId", int(generation))]].concat(),
            &[("protocolType", text("consumer")), ("assignment", assignment)],
        );
    }

    pub(crate) fn leave(self, scenario: &mut Scenario, reason: &str) {
        let request =
            [("groupId", text("billing")), ("members[0].memberId", text(self.id)), ("members[0].reason", text(reason))];
        scenario.exchange(self.link, ApiKey::LEAVE_GROUP, 5, &request, &[]);
    }

    /// Sends a heartbeat of the `consumer` protocol with an epoch, and gets another one or an error.
    pub(crate) fn beat(self, scenario: &mut Scenario, epoch: i64, answer: Result<i64, i64>) {
        let request = [&self.values()[..], &[("memberEpoch", int(epoch))]].concat();
        let response = match answer {
            Ok(epoch) => [("memberId", text(self.id)), ("memberEpoch", int(epoch))],
            Err(error) => [("errorCode", int(error)), ("memberEpoch", int(0))],
        };
        scenario.exchange(self.link, ApiKey::CONSUMER_GROUP_HEARTBEAT, 1, &request, &response);
    }

    pub(crate) fn heartbeat(self, scenario: &mut Scenario, error: i64) {
        scenario.exchange(self.link, ApiKey::HEARTBEAT, 4, &self.values(), &[("errorCode", int(error))]);
    }

    pub(crate) fn commit(self, scenario: &mut Scenario, error: i64) {
        let response = [("topics[0].name", text("orders")), ("topics[0].partitions[0].errorCode", int(error))];
        scenario.exchange(self.link, ApiKey::OFFSET_COMMIT, 8, &self.values(), &response);
    }
}
