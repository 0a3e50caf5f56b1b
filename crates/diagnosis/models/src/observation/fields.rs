//! The fields that observations have.

use kafkascope_protocol::protocol::Plan;

use super::EventType;

/// What a selected value means. Fields with the same meaning have different names in different messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Field {
    /// An error code other than 0.
    Error,
    /// The broker's explanation of an error.
    ErrorMessage,
    /// How long the client has to pause, in milliseconds; not 0.
    Throttle,
    /// Name of a topic, or its id if the name isn't known.
    Topic,
    Partition,
    Group,
    Member,
    /// The `group.instance.id` of a static member.
    Instance,
    /// A member in the list that the leader of a group gets.
    Peer,
    /// The id of the member that leads a classic group.
    GroupLeader,
    /// The `group.instance.id` of such a member.
    PeerInstance,
    /// The leader is a static member that has restarted, and the assignment stays.
    SkipAssignment,
    /// Above 0 if a member is assigned any partitions or tasks.
    Assigned,
    /// A topic in the subscription of a member, or in the assignment of a consumer.
    Subscribed,
    AssignedTopic,
    /// Elements of arrays of partitions: assigned to a member, or removed from a fetch session.
    AssignedPartition,
    Forgotten,
    /// The same, added to a transaction.
    AddedPartition,
    HeartbeatInterval,
    /// A status of a streams group, and the coordinator's explanation of it.
    Status,
    StatusDetail,
    /// Generation of a classic group, or epoch of a member.
    Generation,
    /// Why a member joined or left.
    Reason,
    SessionTimeout,
    RebalanceTimeout,
    /// `consumer`, `connect` or other.
    ProtocolType,
    /// The assignor that the group uses.
    ProtocolName,
    /// An assignor that a member offers.
    Assignor,
    /// Whether a Metadata request may create the topics that it names, and such a name.
    AutoCreate,
    NamedTopic,
    Transaction,
    /// The group or transaction whose coordinator is looked up.
    CoordinatorKey,
    /// What the key is: 1 for a transaction.
    CoordinatorType,
    TransactionTimeout,
    Committed,
    Acks,
    /// Number of records in a partition's batches.
    Records,
    /// Hash of the key of the first record, if it has one and isn't compressed.
    Key,
    /// Percentage of printable characters in a sample of an uncompressed batch.
    Text,
    ProducerId,
    ProducerEpoch,
    /// Sequence number of the first record of a batch.
    Sequence,
    /// The offset that the broker assigned to the first record.
    BaseOffset,
    /// Producer and first offset of an aborted transaction.
    AbortedProducer,
    AbortedFrom,
    /// 1 for `read_committed`.
    IsolationLevel,
    /// The time whose offset is looked up: -1 for the latest offset, -2 for the earliest.
    Timestamp,
    /// The offset that was looked up.
    Offset,
    CommittedOffset,
    /// The leader epoch of a commit, unless it is -1, and 1 if its metadata isn't empty.
    CommittedEpoch,
    CommittedMetadata,
    /// In old versions of OffsetCommit: for how many milliseconds to keep the offsets, and from when. -1 leaves it to the broker.
    Retention,
    CommitTimestamp,
    MaxWait,
    MinBytes,
    MaxBytes,
    PartitionMaxBytes,
    SessionEpoch,
    /// Of a fetch session; not 0.
    SessionId,
    /// The records of a partition are null: -1.
    NullRecords,
    /// Rack of a client or broker.
    Rack,
    FetchOffset,
    HighWatermark,
    LastStableOffset,
    LogStartOffset,
    PreferredReplica,
    /// Where the topics of a Metadata response begin.
    Topics,
    NodeId,
    Host,
    Port,
    /// An API that a broker supports, with its latest version.
    ApiKey,
    MaxVersion,
    Mechanism,
    /// The name in a SASL token.
    User,
    /// A SCRAM token has the client's nonce twice: 1.
    RepeatedNonce,
    /// The user name in a SCRAM token has a bare `=`: 1.
    UnescapedUser,
    /// The reason in a SASL token that refuses a login.
    Refusal,
    /// The service principal of a Kerberos ticket, and the version of the key that it is encrypted with.
    Service,
    KeyVersion,
    SessionLifetime,
    SoftwareName,
    SoftwareVersion,
    /// Id of the cluster.
    Cluster,
    /// The node that sends a request, and the voter that it is meant for.
    Sender,
    Voter,
    WantsShutdown,
    /// The active controller or, in a Fetch response, any leader.
    Controller,
    ControllerEpoch,
    /// Where a follower's log parts from that of the leader.
    EpochEnd,
    ValidateOnly,
}

/// Message (`request` and `response` stand for all of them), path and meaning. Fields that a version doesn't have are
/// ignored. Topics, groups, transactions and partitions are selected in all requests, and in responses with errors.
pub(super) static FIELDS: &[(&str, &str, Field)] = &[
    ("request", "memberId", Field::Member),
    ("request", "groupInstanceId", Field::Instance),
    ("request", "generationId", Field::Generation),
    ("request", "generationIdOrMemberEpoch", Field::Generation),
    ("request", "memberEpoch", Field::Generation),
    ("response", "throttleTimeMs", Field::Throttle),
    ("response", "memberId", Field::Member),
    ("response", "heartbeatIntervalMs", Field::HeartbeatInterval),
    ("response", "assignment.topicPartitions", Field::Assigned),
    ("ConsumerGroupHeartbeatResponse", "assignment.topicPartitions.topicId", Field::AssignedTopic),
    ("ConsumerGroupHeartbeatResponse", "assignment.topicPartitions.partitions[]", Field::AssignedPartition),
    ("ShareGroupHeartbeatResponse", "assignment.topicPartitions.topicId", Field::AssignedTopic),
    ("ShareGroupHeartbeatResponse", "assignment.topicPartitions.partitions[]", Field::AssignedPartition),
    ("request", "subscribedTopicNames[]", Field::Subscribed),
    ("request", "subscribedTopicRegex", Field::Subscribed),
    ("StreamsGroupHeartbeatResponse", "activeTasks", Field::Assigned),
    ("StreamsGroupHeartbeatResponse", "status.statusCode", Field::Status),
    ("StreamsGroupHeartbeatResponse", "status.statusDetail", Field::StatusDetail),
    ("response", "memberEpoch", Field::Generation),
    ("ApiVersionsRequest", "clientSoftwareName", Field::SoftwareName),
    ("ApiVersionsRequest", "clientSoftwareVersion", Field::SoftwareVersion),
    ("ApiVersionsResponse", "apiKeys.apiKey", Field::ApiKey),
    ("ApiVersionsResponse", "apiKeys.maxVersion", Field::MaxVersion),
    ("MetadataRequest", "allowAutoTopicCreation", Field::AutoCreate),
    ("MetadataRequest", "topics.name", Field::NamedTopic),
    ("MetadataResponse", "brokers.nodeId", Field::NodeId),
    ("MetadataResponse", "brokers.host", Field::Host),
    ("MetadataResponse", "brokers.port", Field::Port),
    ("MetadataResponse", "brokers.rack", Field::Rack),
    ("MetadataResponse", "clusterId", Field::Cluster),
    ("MetadataResponse", "topics", Field::Topics),
    ("ProduceResponse", "nodeEndpoints.nodeId", Field::NodeId),
    ("ProduceResponse", "nodeEndpoints.host", Field::Host),
    ("ProduceResponse", "nodeEndpoints.port", Field::Port),
    ("FetchResponse", "nodeEndpoints.nodeId", Field::NodeId),
    ("FetchResponse", "nodeEndpoints.host", Field::Host),
    ("FetchResponse", "nodeEndpoints.port", Field::Port),
    ("ProduceRequest", "acks", Field::Acks),
    ("ProduceRequest", "topicData.partitionData.records", Field::Records),
    ("ProduceResponse", "responses.partitionResponses.baseOffset", Field::BaseOffset),
    ("ProduceResponse", "responses.partitionResponses.logStartOffset", Field::LogStartOffset),
    ("request", "isolationLevel", Field::IsolationLevel),
    ("ListOffsetsRequest", "topics.partitions.timestamp", Field::Timestamp),
    ("ListOffsetsResponse", "topics.partitions.offset", Field::Offset),
    ("OffsetCommitRequest", "topics.partitions.committedOffset", Field::CommittedOffset),
    ("OffsetCommitRequest", "retentionTimeMs", Field::Retention),
    ("OffsetCommitRequest", "topics.partitions.commitTimestamp", Field::CommitTimestamp),
    ("TxnOffsetCommitRequest", "topics.partitions.committedOffset", Field::CommittedOffset),
    ("OffsetFetchResponse", "topics.partitions.committedOffset", Field::CommittedOffset),
    ("OffsetFetchResponse", "groups.topics.partitions.committedOffset", Field::CommittedOffset),
    ("OffsetCommitRequest", "topics.partitions.committedLeaderEpoch", Field::CommittedEpoch),
    ("OffsetCommitRequest", "topics.partitions.committedMetadata", Field::CommittedMetadata),
    ("OffsetFetchResponse", "topics.partitions.committedLeaderEpoch", Field::CommittedEpoch),
    ("OffsetFetchResponse", "topics.partitions.metadata", Field::CommittedMetadata),
    ("OffsetFetchResponse", "groups.topics.partitions.committedLeaderEpoch", Field::CommittedEpoch),
    ("OffsetFetchResponse", "groups.topics.partitions.metadata", Field::CommittedMetadata),
    ("FetchRequest", "maxWaitMs", Field::MaxWait),
    ("FetchRequest", "minBytes", Field::MinBytes),
    ("FetchRequest", "maxBytes", Field::MaxBytes),
    ("FetchRequest", "sessionEpoch", Field::SessionEpoch),
    ("FetchRequest", "sessionId", Field::SessionId),
    ("FetchResponse", "sessionId", Field::SessionId),
    ("FetchRequest", "rackId", Field::Rack),
    ("FetchRequest", "topics.partitions.fetchOffset", Field::FetchOffset),
    ("FetchRequest", "topics.partitions.partitionMaxBytes", Field::PartitionMaxBytes),
    ("FetchRequest", "forgottenTopicsData.partitions[]", Field::Forgotten),
    ("FetchResponse", "responses.topic", Field::Topic),
    ("FetchResponse", "responses.topicId", Field::Topic),
    ("FetchResponse", "responses.partitions.partitionIndex", Field::Partition),
    ("FetchResponse", "responses.partitions.highWatermark", Field::HighWatermark),
    ("FetchResponse", "responses.partitions.lastStableOffset", Field::LastStableOffset),
    ("FetchResponse", "responses.partitions.logStartOffset", Field::LogStartOffset),
    ("FetchResponse", "responses.partitions.preferredReadReplica", Field::PreferredReplica),
    ("FetchResponse", "responses.partitions.records", Field::Records),
    ("FetchResponse", "responses.partitions.abortedTransactions.producerId", Field::AbortedProducer),
    ("FetchResponse", "responses.partitions.abortedTransactions.firstOffset", Field::AbortedFrom),
    ("ShareFetchRequest", "maxWaitMs", Field::MaxWait),
    ("ShareFetchResponse", "responses.topicId", Field::Topic),
    ("ShareFetchResponse", "responses.partitions.partitionIndex", Field::Partition),
    ("ShareFetchResponse", "responses.partitions.records", Field::Records),
    ("FindCoordinatorResponse", "nodeId", Field::NodeId),
    ("FindCoordinatorResponse", "coordinators.nodeId", Field::NodeId),
    ("FindCoordinatorResponse", "host", Field::Host),
    ("FindCoordinatorResponse", "port", Field::Port),
    ("FindCoordinatorResponse", "coordinators.host", Field::Host),
    ("FindCoordinatorResponse", "coordinators.port", Field::Port),
    ("FindCoordinatorRequest", "key", Field::CoordinatorKey),
    ("FindCoordinatorRequest", "keyType", Field::CoordinatorType),
    ("FindCoordinatorResponse", "coordinators.key", Field::CoordinatorKey),
    ("JoinGroupRequest", "sessionTimeoutMs", Field::SessionTimeout),
    ("JoinGroupRequest", "protocolType", Field::ProtocolType),
    ("JoinGroupRequest", "protocols.name", Field::Assignor),
    ("JoinGroupRequest", "reason", Field::Reason),
    ("JoinGroupResponse", "generationId", Field::Generation),
    ("JoinGroupResponse", "protocolName", Field::ProtocolName),
    ("JoinGroupResponse", "leader", Field::GroupLeader),
    ("JoinGroupResponse", "members.memberId", Field::Peer),
    ("JoinGroupResponse", "members.groupInstanceId", Field::PeerInstance),
    ("JoinGroupResponse", "skipAssignment", Field::SkipAssignment),
    ("SyncGroupResponse", "assignment", Field::Assigned),
    ("LeaveGroupRequest", "members.memberId", Field::Member),
    ("LeaveGroupRequest", "members.groupInstanceId", Field::Instance),
    ("LeaveGroupRequest", "members.reason", Field::Reason),
    ("LeaveGroupResponse", "members.memberId", Field::Member),
    ("request", "instanceId", Field::Instance),
    ("request", "rebalanceTimeoutMs", Field::RebalanceTimeout),
    ("InitProducerIdRequest", "transactionTimeoutMs", Field::TransactionTimeout),
    ("InitProducerIdResponse", "producerId", Field::ProducerId),
    ("InitProducerIdResponse", "producerEpoch", Field::ProducerEpoch),
    ("EndTxnResponse", "producerId", Field::ProducerId),
    ("EndTxnResponse", "producerEpoch", Field::ProducerEpoch),
    ("AddPartitionsToTxnRequest", "v3AndBelowProducerId", Field::ProducerId),
    ("AddPartitionsToTxnRequest", "v3AndBelowProducerEpoch", Field::ProducerEpoch),
    ("AddPartitionsToTxnRequest", "v3AndBelowTopics.partitions[]", Field::AddedPartition),
    ("AddPartitionsToTxnRequest", "transactions.topics.partitions[]", Field::AddedPartition),
    ("AddPartitionsToTxnRequest", "transactions.producerId", Field::ProducerId),
    ("AddPartitionsToTxnRequest", "transactions.producerEpoch", Field::ProducerEpoch),
    ("AddPartitionsToTxnRequest", "transactions.verifyOnly", Field::ValidateOnly),
    ("request", "producerId", Field::ProducerId),
    ("request", "producerEpoch", Field::ProducerEpoch),
    ("EndTxnRequest", "committed", Field::Committed),
    ("WriteTxnMarkersRequest", "markers.producerId", Field::ProducerId),
    ("WriteTxnMarkersRequest", "markers.producerEpoch", Field::ProducerEpoch),
    ("WriteTxnMarkersRequest", "markers.transactionResult", Field::Committed),
    ("SaslHandshakeRequest", "mechanism", Field::Mechanism),
    ("SaslAuthenticateResponse", "sessionLifetimeMs", Field::SessionLifetime),
    ("DeleteTopicsRequest", "topicNames[]", Field::Topic),
    ("DeleteGroupsRequest", "groupsNames[]", Field::Group),
    ("request", "validateOnly", Field::ValidateOnly),
    ("FetchRequest", "replicaId", Field::Sender),
    ("FetchRequest", "replicaState.replicaId", Field::Sender),
    ("VoteRequest", "topics.partitions.replicaId", Field::Sender),
    ("BrokerHeartbeatRequest", "brokerId", Field::Sender),
    ("ControlledShutdownRequest", "brokerId", Field::Sender),
    ("AlterPartitionRequest", "brokerId", Field::Sender),
    ("request", "voterId", Field::Voter),
    ("BrokerHeartbeatRequest", "wantShutDown", Field::WantsShutdown),
    ("FetchResponse", "responses.partitions.divergingEpoch.endOffset", Field::EpochEnd),
    ("BeginQuorumEpochRequest", "topics.partitions.leaderId", Field::Controller),
    ("BeginQuorumEpochRequest", "topics.partitions.leaderEpoch", Field::ControllerEpoch),
    ("DescribeQuorumResponse", "topics.partitions.leaderId", Field::Controller),
    ("DescribeQuorumResponse", "topics.partitions.leaderEpoch", Field::ControllerEpoch),
    ("FetchResponse", "responses.partitions.currentLeader.leaderId", Field::Controller),
    ("FetchResponse", "responses.partitions.currentLeader.leaderEpoch", Field::ControllerEpoch),
    ("UpdateMetadataRequest", "controllerId", Field::Controller),
    ("UpdateMetadataRequest", "controllerEpoch", Field::ControllerEpoch),
    ("LeaderAndIsrRequest", "controllerId", Field::Controller),
    ("LeaderAndIsrRequest", "controllerEpoch", Field::ControllerEpoch),
];

/// The kind of event for the requests with which administrators change something.
pub(super) fn command(request: &str) -> Option<EventType> {
    Some(match request.strip_suffix("Request")? {
        "CreateTopics" => EventType::TopicCreated,
        "DeleteTopics" => EventType::TopicDeleted,
        "CreatePartitions" => EventType::Partitions,
        "DeleteRecords" => EventType::RecordsDeleted,
        "CreateAcls" | "DeleteAcls" | "AlterUserScramCredentials" => EventType::Acl,
        "AlterConfigs" | "IncrementalAlterConfigs" | "AlterClientQuotas" | "UpdateFeatures" => EventType::Config,
        "AlterPartitionReassignments" | "AlterReplicaLogDirs" => EventType::Reassignment,
        "ElectLeaders" | "AddRaftVoter" | "RemoveRaftVoter" => EventType::Election,
        "DeleteGroups" | "OffsetDelete" | "AlterShareGroupOffsets" | "DeleteShareGroupOffsets" => EventType::Offsets,
        "UnregisterBroker" => EventType::Unlisted,
        _ => return None,
    })
}

/// What a command needs to know. It pays only for that.
#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Needs {
    /// Members and rebalances.
    pub groups: bool,
    /// Records, watermarks and commits of partitions.
    pub partitions: bool,
    /// Leaders of partitions.
    pub leaders: bool,
    /// Each batch, to follow it from its producer to its consumers.
    pub batches: bool,
    pub resends: bool,
    /// How connections fared, and who uses them.
    pub connections: bool,
    /// Checksums, and all other fields and models.
    pub findings: bool,
    /// With `findings`: each transaction, and the partitions and commits of each member.
    pub details: bool,
}

impl Needs {
    /// All that rules read.
    pub const FINDINGS: Self = Self {
        groups: true,
        partitions: true,
        leaders: true,
        batches: false,
        resends: true,
        connections: true,
        findings: true,
        details: false,
    };

    /// All that it takes to tell whether a lag is exact.
    pub const LAG: Self = Self { resends: false, findings: false, ..Self::FINDINGS };

    /// Whether the history of groups is kept, which says who would commit a partition next.
    pub(crate) fn has_owners(self) -> bool {
        self.findings || self.groups && self.partitions
    }

    /// Whether it is worth reading ahead for the cluster of a server. The history of records, which needs `resends` without
    /// `groups`, is printed while the capture is read.
    pub(super) fn looks_for_clusters(self) -> bool {
        self.groups || self.leaders || self.partitions && !self.resends
    }

    /// Groups only need the partitions that Metadata lists.
    pub(super) fn reads_leaders_of(self, plan: &Plan) -> bool {
        self.leaders || (self.groups && &*plan.name == "MetadataResponse")
    }

    pub(super) fn has(self, field: Field) -> bool {
        match field {
            _ if self.findings => true,
            Field::SoftwareName | Field::SoftwareVersion | Field::Acks => true,
            Field::Host | Field::Port | Field::NodeId => self.connections || self.leaders,
            Field::Topics => self.leaders || self.groups,
            Field::AssignedTopic | Field::AssignedPartition | Field::Subscribed | Field::Status => self.groups,
            Field::AbortedProducer | Field::AbortedFrom => self.batches,
            Field::Forgotten => self.has_owners(),
            Field::ApiKey
            | Field::MaxVersion
            | Field::AddedPartition
            | Field::Sender
            | Field::Controller
            | Field::ControllerEpoch
            | Field::EpochEnd
            | Field::Assignor
            | Field::AutoCreate
            | Field::CommittedEpoch
            | Field::CommittedMetadata
            | Field::Retention
            | Field::CommitTimestamp
            | Field::NamedTopic
            | Field::Rack
            | Field::SessionId
            | Field::StatusDetail
            | Field::PartitionMaxBytes => false,
            _ => self.groups || self.partitions,
        }
    }
}
