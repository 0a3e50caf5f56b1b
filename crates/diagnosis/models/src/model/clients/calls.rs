//! A client's exchanges in one API, and what kinds of requests there are.

use kafkascope_protocol::protocol::ApiKey;

use crate::model::Peers;
use crate::observation::{Field, Observation, Reference};

/// The exchanges of an instance in one API.
#[derive(Debug)]
pub struct Calls {
    pub api: ApiKey,
    /// The version of the last message.
    pub version: i16,
    pub requests: u64,
    /// What crossed the wire, of requests and responses together.
    pub bytes: u64,
    /// Number of responses with errors that aren't routine.
    pub failures: u64,
    /// Number of requests whose connection the broker closed instead of answering, and of writes that the client gave up.
    pub(super) dropped: u64,
    /// Number of responses whose end never came.
    pub cut_off: u64,
    /// The first request or response.
    pub first: Reference,
    /// The last request that did more than close a fetch session, or else the first message.
    pub last: Reference,
    /// The error code in the last response.
    pub error: Option<i64>,
    /// The two ends of the first message.
    pub peers: Peers,
}

impl Calls {
    /// Starts with nothing counted, not even `first`.
    pub(super) fn new(api: ApiKey, first: &Observation<'_>) -> Self {
        Self {
            api,
            version: first.version,
            requests: 0,
            bytes: 0,
            failures: 0,
            dropped: 0,
            cut_off: 0,
            first: first.reference(),
            last: first.reference(),
            error: None,
            peers: Peers::of(first),
        }
    }

    pub(super) fn add(&mut self, message: &Observation<'_>) {
        self.version = message.version;
        self.requests += u64::from(message.is_request());
        self.bytes += message.wire_bytes;
        self.failures += u64::from(message.has_failure());
        if !message.is_request() {
            self.error = message.error();
            self.cut_off += u64::from(message.is_unfinished);
        } else if !only_closes_fetch_session(message) {
            self.last = message.reference();
        }
    }

    /// The number of requests that got an error that isn't routine, or lost their connection.
    pub fn failed_requests(&self) -> u64 {
        self.failures + self.dropped
    }

    /// Whether only brokers and controllers send these requests.
    pub(super) fn are_between_brokers(&self) -> bool {
        /// With this version, a leader verifies that a partition is part of a transaction (KIP-890).
        const FIRST_VERIFYING_VERSION: i16 = 4;

        let ApiKey(key) = self.api;
        let is_internal_api = matches!(
            key,
            4..=7 // LeaderAndIsr, StopReplica, UpdateMetadata, ControlledShutdown
            | 27 // WriteTxnMarkers
            | 52..=54 // Vote, BeginQuorumEpoch, EndQuorumEpoch
            | 56 // AlterPartition
            | 58 // Envelope
            | 59 // FetchSnapshot
            | 62 // BrokerRegistration
            | 63 // BrokerHeartbeat
            | 67 // AllocateProducerIds
            | 70 // ControllerRegistration
            | 73 // AssignReplicasToDirs
            | 82..=87 // UpdateRaftVoter, and the five APIs for the state of share groups
        );
        is_internal_api || (self.api == ApiKey::ADD_PARTITIONS_TO_TXN && self.version >= FIRST_VERIFYING_VERSION)
    }
}

/// Whether clients send or get records with this API.
pub fn carries_records(api: ApiKey) -> bool {
    matches!(api, ApiKey::PRODUCE | ApiKey::FETCH | ApiKey::SHARE_FETCH)
}

/// Whether a message belongs to an API with which clients find leaders and coordinators.
pub(super) fn is_lookup(message: &Observation<'_>) -> bool {
    matches!(message.key, Some(ApiKey::METADATA | ApiKey::FIND_COORDINATOR))
}

/// Whether a request asks for a coordinator or for particular topics, rather than about the cluster in general.
pub(super) fn is_specific_lookup(request: &Observation<'_>) -> bool {
    match request.key {
        Some(ApiKey::FIND_COORDINATOR) => true,
        Some(ApiKey::METADATA) => request.has(Field::Topic),
        _ => false,
    }
}

pub(super) fn only_closes_fetch_session(request: &Observation<'_>) -> bool {
    /// The session epoch that ends a session (KIP-227).
    const FINAL_EPOCH: i64 = -1;

    request.key == Some(ApiKey::FETCH)
        && request.top().int(Field::SessionEpoch) == Some(FINAL_EPOCH)
        && !request.has(Field::Partition)
}
