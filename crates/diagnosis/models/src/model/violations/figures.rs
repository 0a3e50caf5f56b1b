//! The figures of each violation, in a module for each page of a finding.
//!
//! The API and version of the message, and the reaction of the other side, are added to all of them.

use kafkascope_base::duration::Duration;
use kafkascope_protocol::protocol::ApiKey;

use crate::figure::Layout;
use crate::model::Offset;
use crate::observation::{Place, Symbol};

/// The structs of figures that the checks give to the finding with this name.
pub fn violation_layouts(finding: &str) -> Vec<Layout> {
    match finding {
        "broken-isolation" => broken_isolation::layouts(),
        "broken-transaction" => broken_transaction::layouts(),
        "group-protocol" => group_protocol::layouts(),
        "inconsistent-log" => inconsistent_log::layouts(),
        "invalid-batch" => invalid_batch::layouts(),
        "invalid-response-value" => invalid_response_value::layouts(),
        "lost-framing" => lost_framing::layouts(),
        "malformed-request" => malformed_request::layouts(),
        "mismatched-response" => mismatched_response::layouts(),
        "oversized-fetch" => oversized_fetch::layouts(),
        "refused-valid-batch" => refused_valid_batch::layouts(),
        "repeated-subject" => repeated_subject::layouts(),
        "response-order" => response_order::layouts(),
        "sasl-sequence" => sasl_sequence::layouts(),
        "version-negotiation" => version_negotiation::layouts(),
        "wrong-fetch-result" => wrong_fetch_result::layouts(),
        "wrong-sequence" => wrong_sequence::layouts(),
        _ => Vec::new(),
    }
}

pub(super) mod broken_isolation {
    use super::{Offset, Place};

    crate::figures! {
        /// The last stable offset has passed the first record of a transaction that has no marker.
        #[fills("Summary")]
        pub(crate) struct OpenTransaction {
            pub place: Place,
            pub stable: Offset,
            pub producer: i64,
            pub first: Offset,
        }

        /// A consumer got records beyond the last stable offset.
        #[fills("Summary: unstable")]
        pub(crate) struct Unstable {
            pub place: Place,
            pub stable: Offset,
            pub last: Offset,
        }

        /// AbortedTransactions contradicts the marker of a transaction.
        #[fills("Summary: unlisted-abort", "Summary: listed-commit")]
        pub(crate) struct WrongAbortList {
            pub place: Place,
            pub producer: i64,
            pub first: Offset,
            pub marker: Offset,
        }
    }
}

pub(super) mod broken_transaction {
    use super::{Place, Symbol};

    crate::figures! {
        /// A producer commits although its new epoch has aborted some records.
        #[fills("Summary")]
        pub(crate) struct Bumped {
            pub id: Symbol,
            pub before: i64,
            pub epoch: i64,
            pub records: i64,
            pub place: Place,
        }

        /// A producer writes to a partition that isn't in its transaction.
        #[fills("Summary: not-added", "Summary: never-added")]
        pub(crate) struct NotAdded {
            pub id: Symbol,
            pub place: Place,
        }
    }
}

pub(super) mod group_protocol {
    use super::Symbol;

    crate::figures! {
        /// The sizes of some data as the coordinator passed it on, and as it was sent.
        pub(crate) struct Lengths {
            pub got: u32,
            pub sent: u32,
            pub is_empty: bool,
        }

        /// A member got another assignment than the leader sent in the message `source`.
        #[fills("Summary")]
        pub(crate) struct ChangedAssignment {
            pub name: Symbol,
            pub member: String,
            pub generation: i64,
            pub source: u64,
            pub lengths: Lengths,
        }

        /// The leader got other metadata than a member sent.
        #[fills("Summary: metadata")]
        pub(crate) struct ChangedMetadata {
            pub name: Symbol,
            pub field: String,
            pub lengths: Lengths,
        }

        /// The member `other` got the list of members, although it isn't the leader.
        #[fills("Summary: members")]
        pub(crate) struct InformedFollower {
            pub name: Symbol,
            pub other: String,
            pub members: usize,
        }

        /// The leader isn't among the members.
        #[fills("Summary: leader")]
        pub(crate) struct UnlistedLeader {
            pub name: Symbol,
            pub found: String,
            pub members: usize,
        }

        /// The response has the value `found` where the request had `other`.
        #[fills("Summary: protocol", "Summary: renamed")]
        pub(crate) struct Substitute {
            pub name: Symbol,
            pub found: String,
            pub other: String,
        }

        /// The generation `found` contradicts an earlier one.
        #[fills("Summary: generations", "Summary: stagnant", "Summary: stale")]
        pub(crate) struct WrongGeneration {
            pub name: Symbol,
            pub found: i64,
            pub generation: i64,
        }

        /// A generation has two leaders.
        #[fills("Summary: leaders")]
        pub(crate) struct SecondLeader {
            pub name: Symbol,
            pub found: String,
            pub generation: i64,
        }

        /// The leader assigns the partition `found` to two members.
        #[fills("Summary: overlap")]
        pub(crate) struct SharedPartition {
            pub name: Symbol,
            pub found: String,
            pub member: String,
            pub other: String,
        }

        /// The leader assigns partitions to someone who isn't a member.
        #[fills("Summary: stranger")]
        pub(crate) struct Stranger {
            pub name: Symbol,
            pub member: String,
        }

        /// A request lacks the id that its member was given.
        #[fills("Summary: anonymous")]
        pub(crate) struct Anonymous {
            pub name: Symbol,
            pub member: Symbol,
        }

        /// A client keeps joining without the ids that it is given.
        #[fills("Summary: forgetful")]
        pub(crate) struct IgnoredIds {
            pub name: Symbol,
        }
    }
}

pub(super) mod inconsistent_log {
    use super::{Offset, Place, Symbol};

    crate::figures! {
        /// A batch got `offset`, although the one before it ends at `last`.
        #[fills("Summary")]
        pub(crate) struct ReusedOffsets {
            pub place: Place,
            pub offset: Offset,
            pub first: Offset,
            pub last: Offset,
            pub expected: Offset,
        }

        /// A fetched record differs from the one that `message` acknowledged.
        #[fills("Summary: changed-record")]
        pub(crate) struct ChangedRecord {
            pub place: Place,
            pub offset: Offset,
            pub parts: String,
            pub message: u64,
        }

        /// A broker stored a batch although sequence numbers before it are missing.
        #[fills("Summary: gap")]
        pub(crate) struct AcceptedGap {
            pub place: Place,
            pub offset: Offset,
            pub producer: i64,
            pub sequence: i64,
            pub expected: i64,
        }

        /// A repeated batch got new offsets.
        #[fills("Summary: duplicate")]
        pub(crate) struct StoredTwice {
            pub place: Place,
            pub offset: Offset,
            pub producer: i64,
            pub sequence: i64,
        }

        /// A broker stored a batch with an outdated epoch.
        #[fills("Summary: fenced-epoch")]
        pub(crate) struct FencedBatch {
            pub place: Place,
            pub offset: Offset,
            pub producer: i64,
            pub epoch: i64,
            pub known_epoch: i64,
        }

        /// A coordinator accepted a request with an outdated epoch.
        #[fills("Summary: fenced-request")]
        pub(crate) struct FencedRequest {
            pub id: Symbol,
            pub epoch: i64,
            pub known_epoch: i64,
        }

        /// OffsetFetch lacks a field of the commit that `message` acknowledged.
        #[fills("Summary: forgotten-commit")]
        pub(crate) struct ForgottenCommit {
            pub place: Place,
            pub owner: Symbol,
            pub field: &'static str,
            pub offset: Offset,
            pub message: u64,
            pub is_unproven: bool,
        }
    }
}

pub(super) mod invalid_batch {
    use super::Place;

    crate::figures! {
        /// A batch that can be read, but breaks a rule.
        #[fills("Summary")]
        pub(crate) struct FlawedBatch {
            pub place: Place,
            pub problem: String,
            pub is_produced: bool,
        }
    }
}

pub(super) mod invalid_response_value {
    use super::{Offset, Place};

    crate::figures! {
        /// A value in a successful result.
        pub(crate) struct WrongValue {
            pub field: String,
            pub value: String,
            pub subject: Option<String>,
            pub is_required: bool,
        }

        /// A value that stands for "none".
        #[fills("Summary")]
        pub(crate) struct Sentinel {
            pub value: WrongValue,
            pub lowest: Option<i64>,
        }

        /// An offset of a partition that stands for "none".
        #[fills("Summary")]
        pub(crate) struct NegativeOffset {
            pub field: String,
            pub value: Offset,
            pub subject: Place,
            pub is_required: bool,
            pub lowest: Offset,
        }

        /// A value that has to occur in the field `other`, but doesn't.
        #[fills("Summary: unlisted")]
        pub(crate) struct Unlisted {
            pub value: WrongValue,
            pub other: String,
            pub is_echo: bool,
            pub allowed: Option<String>,
        }

        /// A partition has null in the place of empty records.
        #[fills("Summary: null-records")]
        pub(crate) struct NullRecords {
            pub place: Place,
        }

        /// A partition has both records and a preferred replica.
        #[fills("Summary: redirected")]
        pub(crate) struct Redirected {
            pub place: Place,
            pub value: i64,
        }

        /// The id of a fetch session that the request didn't ask for.
        #[fills("Summary: session")]
        pub(crate) struct UnaskedSession {
            pub value: i64,
            pub asked: Option<i64>,
        }

        /// An error code below -1.
        #[fills("Summary: error-code")]
        pub(crate) struct NegativeError {
            pub value: i64,
        }
    }
}

pub(super) mod lost_framing {
    use super::ApiKey;

    crate::figures! {
        /// Bytes that are no frame follow a message of the API `previous`.
        #[fills("Summary", "Summary: responses")]
        pub(crate) struct LostFraming {
            pub previous: Option<ApiKey>,
        }
    }
}

pub(super) mod malformed_request {
    crate::figures! {
        /// A well-formed request has a value that Kafka refuses.
        #[fills("Summary: value")]
        pub(crate) struct RefusedValue {
            pub field: String,
            pub statement: String,
            pub codes: Option<String>,
            pub consequence: String,
        }
    }
}

pub(super) mod mismatched_response {
    crate::figures! {
        /// A subject of the request has no result.
        #[fills("Summary")]
        pub(crate) struct Missing {
            pub missing: String,
            pub more_missing: Option<usize>,
        }

        /// The response has a result for another subject instead.
        #[fills("Summary: replaced")]
        pub(crate) struct Replaced {
            pub missing: String,
            pub surplus: String,
        }

        /// The response has a result that wasn't asked for.
        #[fills("Summary: foreign")]
        pub(crate) struct Foreign {
            pub surplus: String,
            pub more_foreign: Option<usize>,
        }

        /// The response has two results for one subject.
        #[fills("Summary: repeated")]
        pub(crate) struct Repeated {
            pub surplus: String,
        }
    }
}

pub(super) mod oversized_fetch {
    use super::Place;

    crate::figures! {
        /// The records exceed `MaxBytes`.
        #[fills("Summary")]
        pub(crate) struct OversizedResponse {
            pub bytes: i64,
            pub limit: i64,
        }

        /// The records exceed `PartitionMaxBytes`.
        #[fills("Summary: partition")]
        pub(crate) struct OversizedPartition {
            pub place: Place,
            pub bytes: i64,
            pub limit: i64,
        }
    }
}

pub(super) mod refused_valid_batch {
    use super::Place;

    crate::figures! {
        /// A valid batch got `CORRUPT_MESSAGE`.
        #[fills("Summary")]
        pub(crate) struct CalledCorrupt {
            pub place: Place,
        }

        /// The next batch of a producer got `OUT_OF_ORDER_SEQUENCE_NUMBER`.
        #[fills("Summary: next-sequence")]
        pub(crate) struct CalledOutOfOrder {
            pub place: Place,
            pub producer: i64,
            pub sequence: i64,
        }
    }
}

pub(super) mod repeated_subject {
    crate::figures! {
        /// A request names one subject twice.
        #[fills("Summary")]
        pub(crate) struct NamedTwice {
            pub subject: String,
            /// What Kafka does, as in `returns INVALID_REQUEST`.
            pub outcome: String,
        }
    }
}

pub(super) mod response_order {
    use super::ApiKey;

    crate::figures! {
        /// A response has another correlation id than the oldest request in flight.
        #[fills("Summary", "Summary: skipped")]
        pub(crate) struct OtherId {
            pub id: i32,
            pub expected: i32,
            pub request: Option<ApiKey>,
        }

        /// A response comes after the one with the id `later`.
        #[fills("Summary: late")]
        pub(crate) struct Late {
            pub id: i32,
            pub later: i32,
            pub request: Option<ApiKey>,
        }

        /// A second response with one id, and the oldest request in flight.
        #[fills("Summary: twice")]
        pub(crate) struct AnsweredTwice {
            pub id: i32,
            pub expected: Option<i32>,
            pub request: Option<ApiKey>,
        }

        /// No request waits for this response.
        #[fills("Summary: acks", "Summary: unasked")]
        pub(crate) struct Unexpected {
            pub id: i32,
        }
    }
}

pub(super) mod sasl_sequence {
    use super::{Duration, Symbol};

    crate::figures! {
        /// A token has no handshake before it.
        #[fills("Summary")]
        pub(crate) struct NoHandshake {
            pub is_again: bool,
        }

        /// A bare token has no handshake before it. Only a Kerberos ticket has a service.
        #[fills("Summary: unannounced", "First step")]
        pub(crate) struct Unannounced {
            pub service: Option<Symbol>,
            pub key_version: Option<i64>,
            /// It is a ticket, and the first message of its connection. Brokers before Kafka 4 allow that.
            pub is_legacy_login: bool,
        }

        /// A step whose text needs no figures.
        #[fills("Summary: wrapped", "Summary: client-nonce", "Summary: server-nonce")]
        pub(crate) struct WrongStep {}

        /// A wrong step in a login with this mechanism.
        #[fills("Summary: bare", "Summary: early", "Summary: unlisted")]
        pub(crate) struct Mechanism {
            pub mechanism: String,
        }

        /// A client logs in again with another mechanism.
        #[fills("Summary: changed")]
        pub(crate) struct ChangedMechanism {
            pub mechanism: String,
            pub earlier: String,
        }

        /// A request comes after the end of its session.
        #[fills("Summary: expired")]
        pub(crate) struct Expired {
            pub age: Duration,
            pub lifetime: Duration,
        }

        /// A broker refuses a mechanism that it lists.
        #[fills("Summary: listed")]
        pub(crate) struct RefusedMechanism {
            pub mechanism: String,
            pub is_again: bool,
        }

        /// A number is below its minimum.
        #[fills("Summary: lifetime", "Summary: iterations")]
        pub(crate) struct TooLow {
            pub found: i64,
        }
    }
}

pub(super) mod version_negotiation {
    use super::ApiKey;

    crate::figures! {
        /// The versions of an API that a broker advertises.
        pub(crate) struct Versions {
            pub min: i16,
            pub max: i16,
        }

        /// A request is outside of these versions, or its API isn't advertised at all.
        #[fills("Summary")]
        pub(crate) struct Unadvertised {
            pub versions: Option<Versions>,
        }

        /// A client ignores that this version of ApiVersions was refused.
        #[fills("Summary: retry", "Summary: same")]
        pub(crate) struct AfterRefusal {
            pub refused: i16,
        }

        /// The name or version of the client's software has forbidden characters.
        #[fills("Summary: software")]
        pub(crate) struct InvalidSoftware {
            pub field: &'static str,
            pub found: String,
        }

        /// A request names only one of the cluster and the node that it is meant for.
        #[fills("Summary: target")]
        pub(crate) struct HalfTarget {
            pub sent: &'static str,
            pub missing: &'static str,
        }

        /// The versions of an API are no range.
        #[fills("Summary: range")]
        pub(crate) struct InvalidRange {
            pub offered: ApiKey,
            pub versions: Versions,
        }

        /// An API is advertised twice.
        #[fills("Summary: duplicate")]
        pub(crate) struct ListedTwice {
            pub offered: ApiKey,
        }

        /// A broker advertises nothing.
        #[fills("Summary: empty")]
        pub(crate) struct NoApis {}

        /// A broker answers a newer version of ApiVersions than it has.
        #[fills("Summary: ignored")]
        pub(crate) struct TooNew {
            pub versions: Versions,
        }

        /// A broker doesn't react to the version `asked` as its list requires.
        #[fills("Summary: refused", "Summary: silent")]
        pub(crate) struct Unserved {
            pub asked: i16,
            pub versions: Versions,
        }

        /// A broker closes connections at a version that it advertises, at least `closes` of them.
        #[fills("Summary: closed")]
        pub(crate) struct Closed {
            pub offered: ApiKey,
            pub asked: i16,
            pub versions: Versions,
            pub closes: u32,
        }
    }
}

pub(super) mod wrong_fetch_result {
    use super::{Offset, Place};

    crate::figures! {
        /// The batches begin at `first`, and don't have the offset that was asked for.
        #[fills("Summary", "Summary: stale")]
        pub(crate) struct OtherStart {
            pub place: Place,
            pub offset: Offset,
            pub first: Offset,
        }

        /// A fetch gets nothing, although there are records up to `end`.
        #[fills("Summary: withheld")]
        pub(crate) struct Withheld {
            pub place: Place,
            pub offset: Offset,
            pub end: Offset,
            pub is_stable: bool,
        }

        /// The first batch ends before the offset that was asked for.
        #[fills("Summary: early")]
        pub(crate) struct Early {
            pub place: Place,
            pub offset: Offset,
            pub first: Offset,
            pub last: Offset,
        }

        /// Even the first batch is incomplete.
        #[fills("Summary: cut")]
        pub(crate) struct Cut {
            pub place: Place,
            pub bytes: i64,
        }

        /// A fetch below the start of the log gets no error.
        #[fills("Summary: deleted")]
        pub(crate) struct Deleted {
            pub place: Place,
            pub offset: Offset,
            pub start: Offset,
        }

        /// The high watermark is below a field or the records of the previous response.
        #[fills("Summary: watermark")]
        pub(crate) struct LowWatermark {
            pub place: Place,
            pub watermark: Offset,
            pub field: Option<&'static str>,
            pub offset: Offset,
            pub last: Offset,
        }
    }
}

pub(super) mod wrong_sequence {
    use super::Place;

    crate::figures! {
        /// A batch doesn't continue its producer's sequence.
        #[fills("Summary")]
        pub(crate) struct OtherSequence {
            pub place: Place,
            pub producer: i64,
            pub sequence: i64,
            pub expected: i64,
        }

        /// A batch has the sequence number of another one.
        #[fills("Summary: reused")]
        pub(crate) struct ReusedSequence {
            pub place: Place,
            pub producer: i64,
            pub sequence: i64,
            pub expected: i64,
            /// The broker has acknowledged it with the offsets of the other batch.
            pub is_dropped: bool,
        }

        /// The first batch of an epoch doesn't start at 0.
        #[fills("Summary: new-epoch")]
        pub(crate) struct NotReset {
            pub place: Place,
            pub producer: i64,
            pub sequence: i64,
            pub epoch: i64,
        }
    }
}
