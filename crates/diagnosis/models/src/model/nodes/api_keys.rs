//! The keys of the APIs between nodes for which [`ApiKey`] has no constant.

use kafkascope_protocol::protocol::ApiKey;

pub(super) const LEADER_AND_ISR: ApiKey = ApiKey(4);
pub(super) const STOP_REPLICA: ApiKey = ApiKey(5);
pub(super) const UPDATE_METADATA: ApiKey = ApiKey(6);
pub(super) const VOTE: ApiKey = ApiKey(52);
pub(super) const BEGIN_QUORUM_EPOCH: ApiKey = ApiKey(53);
pub(super) const END_QUORUM_EPOCH: ApiKey = ApiKey(54);
pub(super) const BROKER_REGISTRATION: ApiKey = ApiKey(62);
pub(super) const CONTROLLER_REGISTRATION: ApiKey = ApiKey(70);
