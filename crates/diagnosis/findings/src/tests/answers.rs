//! A response answers its request.

use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};

use super::scenario::{Link, Scenario, Set, check, int, text};
use crate::{Finding, Severity};

const LINK: Link = Link("shop", 40_000, 1);
pub(super) const RULES: [&str; 5] =
    ["mismatched-response", "invalid-response-value", "oversized-fetch", "wrong-fetch-result", "broken-isolation"];
const NONE: [&str; 0] = [];

pub(super) fn examples(rule: &str) -> Option<[Vec<u8>; 2]> {
    let pair = |api, version, request: &[Set<'_>], response: Set<'_>| exchange(api, version, request, &[response]);
    let scenarios = match rule {
        "mismatched-response" => [1, 0].map(|it| pair("OffsetCommit", 8, &[], (PARTITION, int(it)))),
        "invalid-response-value" => [-1, 0].map(|it| pair("InitProducerId", 4, &[], ("producerId", int(it)))),
        "oversized-fetch" => [100, 1000].map(|it| fetches(&[Fetch::at(0, 10, [data(0), data(5)]).ask(LIMIT, it)])),
        "wrong-fetch-result" => [5, 4].map(|it| fetches(&[Fetch::at(it, 10, [data(0)])])),
        "broken-isolation" => [0, 1].map(|it| fetches(&[Fetch::at(0, 6, [transactional(0), marker(5, it)])])),
        "repeated-subject" => [0, 1].map(look_up),
        _ => return None,
    };
    Some(scenarios.map(|scenario| scenario.capture))
}

const PARTITION: &str = "topics[0].partitions[0].partitionIndex";
const LIMIT: &str = "topics[0].partitions[0].partitionMaxBytes";

fn exchange(api: &str, version: i16, request: &[Set<'_>], response: &[Set<'_>]) -> Scenario {
    let mut scenario = Scenario::new();
    scenario.exchange(LINK, Catalog::builtin().api_by_name(api).unwrap().key, version, request, response);
    scenario
}

fn violations(scenario: Scenario) -> Vec<Finding> {
    check(scenario.capture).into_iter().filter(|finding| RULES.contains(&finding.info.name)).collect()
}

/// Summaries, without the broker.
fn found(scenario: Scenario) -> Vec<String> {
    violations(scenario).iter().map(|it| it.statement().split_once("10.0.0.1:9092 ").unwrap().1.to_owned()).collect()
}

fn pair(api: &str, version: i16, request: &[Set<'_>], response: &[Set<'_>]) -> Vec<String> {
    found(exchange(api, version, request, response))
}

fn empty() -> Datum {
    Datum::Array(Some(Vec::new()))
}

#[test]
fn compares_subjects() {
    let orders = || ("topics[0].name", text("orders"));
    let second = |partition| ("topics[0].partitions[1].partitionIndex", int(partition));
    assert_eq!(
        pair("OffsetCommit", 8, &[orders(), second(1)], &[orders()]),
        ["left out results of OffsetCommit. The v8 response has no result for partition 1 of topic \
             \"orders\"."]
    );
    assert_eq!(
        pair("OffsetCommit", 8, &[orders()], &[("topics[0].name", text("a\nb"))]),
        ["misnamed a result of OffsetCommit. The v8 request names partition 0 of topic \
          \"orders\", but the result is for partition 0 of topic \"a\\nb\", which is not in the request."]
    );
    assert_eq!(
        pair("OffsetCommit", 8, &[orders()], &[orders(), second(1)]),
        ["answered OffsetCommit with surplus results. Its v8 response has a result for partition 1 \
          of topic \"orders\" that the request doesn't name."]
    );
    assert_eq!(
        pair("OffsetCommit", 8, &[orders()], &[orders(), second(0)]),
        ["answered OffsetCommit with duplicate results. Its v8 response has more results for partition 0 of \
             topic \"orders\" than the request has entries for it."]
    );
    assert_eq!(pair("OffsetCommit", 8, &[orders(), second(0)], &[orders()]), NONE);
    assert_eq!(pair("OffsetCommit", 8, &[second(1)], &[second(0), (PARTITION, int(1))]), NONE);
    assert_eq!(pair("OffsetCommit", 8, &[("topics[0].partitions", empty())], &[("topics", empty())]), NONE);
}

#[test]
fn names_subjects_of_all_kinds() {
    for (api, version, request, results, subject) in [
        ("DeleteGroups", 2, ("groupsNames[0]", text("g")), "results", "group \"g\""),
        ("FindCoordinator", 4, ("coordinatorKeys[0]", text("g")), "coordinators", "coordinator key \"g\""),
        ("DescribeConfigs", 4, ("resources[0].resourceName", text("t")), "results", "resource \"t\""),
        ("CreateAcls", 3, ("creations[1].host", text("*")), "results", "creation 0 and 1 more"),
        ("LeaveGroup", 4, ("members[0].groupInstanceId", text("i")), "members", "member \"i\""),
        ("DeleteTopics", 6, ("topics[0].topicId", Datum::Uuid([255; 16])), "responses", "topic _____________________w"),
    ] {
        let findings = violations(exchange(api, version, &[request], &[(results, empty())]));
        let expected = format!("left out results of {api}. The v{version} response has no result for {subject}.");
        assert!(findings[0].statement().contains(&expected), "{}", findings[0].statement());
    }
}

#[test]
fn allows_the_exceptions_of_subjects() {
    let broker = [("brokers[0].host", text("b")), ("brokers[0].port", int(9092)), ("topics[0].name", text("orders"))];
    assert_eq!(pair("Metadata", 4, &[("topics", Datum::Array(None))], &broker), NONE);
    assert_eq!(pair("Metadata", 0, &[("topics", empty())], &broker), NONE);
    assert_eq!(pair("Metadata", 1, &[("topics", empty())], &broker).len(), 1);
    let id = || ("topics[0].topicId", Datum::Uuid([7; 16]));
    let with_id = [&broker[..], &[id()]].concat();
    assert_eq!(pair("Metadata", 12, &[id()], &with_id), NONE);
    assert_eq!(pair("Metadata", 12, &[("topics[0].name", text("orders"))], &with_id), NONE);
    assert_eq!(pair("Metadata", 12, &[("topics[1].name", text("other")), id()], &with_id), NONE);

    assert_eq!(pair("OffsetFetch", 5, &[], &[("topics", empty()), ("errorCode", int(16))]), NONE);
    assert_eq!(pair("OffsetFetch", 8, &[], &[("groups[0].topics", empty()), ("groups[0].errorCode", int(16))]), NONE);
    let all = || ("groups[0].topics", Datum::Array(None));
    assert_eq!(pair("OffsetFetch", 8, &[all()], &[]), NONE);
    assert_eq!(pair("OffsetFetch", 8, &[all()], &[("groups", empty())]).len(), 1);
    assert_eq!(pair("OffsetFetch", 8, &[("groups[1].topics[0].name", text("other"))], &[]), NONE);

    assert_eq!(pair("DescribeTopicPartitions", 0, &[], &[("topics", empty())]), NONE);
    let last = [("cursor", Datum::Struct(None)), ("nextCursor", Datum::Struct(None)), ("topics", empty())];
    assert_eq!(pair("DescribeTopicPartitions", 0, &last[..1], &last[1..]).len(), 1);
    assert_eq!(pair("ListPartitionReassignments", 0, &[], &[("topics", empty())]), NONE);
    assert_eq!(pair("DescribeConfigs", 4, &[], &[("results[0].configs", empty())]), NONE);
    assert_eq!(pair("DescribeConfigs", 4, &[], &[("results[0].configs[0].name", text("other"))]).len(), 1);
    assert_eq!(pair("AlterClientQuotas", 1, &[("entries[1].ops", empty())], &[]), NONE);
}

#[test]
fn compares_the_partitions_of_produce_and_fetch() {
    let request = [("acks", int(1)), ("topicData[0].name", text("orders"))];
    assert_eq!(
        pair("Produce", 9, &request, &[("responses[0].name", text("other"))]),
        ["misnamed a result of Produce. The v9 request names partition 0 of topic \"orders\", \
          but the result is for partition 0 of topic \"other\", which is not in the request."]
    );
    let unanswered = || Fetch::at(0, 0, []).set("responses", empty());
    assert_eq!(found(fetches(&[unanswered()])).len(), 1);
    assert_eq!(found(fetches(&[unanswered().set("throttleTimeMs", int(5))])), NONE);
    assert_eq!(found(fetches(&[unanswered().set("errorCode", int(70))])), NONE);
    assert_eq!(found(fetches(&[unanswered().ask("sessionEpoch", 3)])), NONE);
}

#[test]
fn requires_values_for_success() {
    assert_eq!(
        pair("InitProducerId", 4, &[], &[("producerId", int(-1))]),
        ["sent an invalid ProducerId in InitProducerId. The v4 response has no error, but has ProducerId -1. Success \
          requires at least 0."]
    );
    assert_eq!(pair("InitProducerId", 4, &[], &[("producerId", int(-1)), ("errorCode", int(15))]), NONE);
    assert_eq!(
        pair("InitProducerId", 4, &[], &[("errorCode", int(-195))]),
        ["sent an invalid ErrorCode in InitProducerId. The v4 response has the error code -195, \
          but the protocol has none below -1."]
    );
    assert_eq!(
        found(fetches(&[Fetch::at(0, 0, []).with("logStartOffset", int(-1))])),
        ["sent an invalid LogStartOffset in Fetch. The v11 response has no error, but has LogStartOffset -1 for \
          orders[0]. Success requires at least 0."]
    );
    let failed = Fetch::at(0, -1, []).with("errorCode", int(6)).with("records", Datum::Records(None));
    assert_eq!(found(fetches(&[failed])), NONE);
    for (time, count) in [(-1, 1), (-2, 1), (1000, 0)] {
        let topic = || ("topics[0].name", text("orders"));
        let request = [topic(), ("topics[0].partitions[0].timestamp", int(time))];
        let response = [topic(), ("topics[0].partitions[0].offset", int(-1))];
        assert_eq!(pair("ListOffsets", 5, &request, &response).len(), count);
    }
}

#[test]
fn requires_values_to_be_listed() {
    let join = |more: &[Set<'_>]| {
        let response = [&[("memberId", text("m")), ("protocolName", text("range"))], more].concat();
        pair(
            "JoinGroup",
            5,
            &[("protocols[0].name", text("range"))],
            &[&response[..], &[("members", empty())]].concat(),
        )
    };
    assert_eq!(join(&[("leader", text("other"))]), NONE);
    let sync = |name| [("protocolName", text(name))];
    assert_eq!(
        pair("SyncGroup", 5, &sync("range"), &sync("sticky")),
        [
            "sent an inconsistent ProtocolName value in SyncGroup. The v5 response has ProtocolName \"sticky\". It must be \
          one of ProtocolName in the request, which has \"range\"."
        ]
    );
    assert_eq!(
        join(&[("leader", text("m"))]),
        ["sent an invalid Members in JoinGroup. The v5 response has no error, but has Members of length 0. Success \
          requires a value."]
    );
    let leader = |id, times| {
        let (topic, mut scenario) = (("topics[0].name", text("orders")), Scenario::new());
        let leader = ("topics[0].partitions[0].leaderId", int(id));
        let response = [topic, leader, ("brokers[0].host", text("b")), ("brokers[0].port", int(9092))];
        (0..times).for_each(|_| scenario.exchange(LINK, ApiKey::METADATA, 4, &response[..1], &response));
        found(scenario)
    };
    assert_eq!([leader(0, 2).len(), leader(7, 1).len(), leader(-1, 1).len()], [0, 0, 1]);
    assert_eq!(
        leader(7, 2),
        ["sent an inconsistent LeaderId value in Metadata. The v4 response has LeaderId 7 for topic \"orders\". It \
             must be one of Brokers.NodeId in the response, which has 0."]
    );
}

/// An exchange about `orders[0]` with `read_committed`.
#[derive(Clone)]
struct Fetch {
    request: Vec<Set<'static>>,
    response: Vec<(String, Datum)>,
}

impl Fetch {
    fn at<const N: usize>(offset: i64, end: i64, batches: [RecordBatch; N]) -> Self {
        Self { request: vec![("topics[0].topic", text("orders"))], response: Vec::new() }
            .ask("topics[0].partitions[0].fetchOffset", offset)
            .ask("replicaId", -1)
            .ask("isolationLevel", 1)
            .ask("maxBytes", 10_000)
            .ask(LIMIT, 10_000)
            .set("responses[0].topic", text("orders"))
            .with("highWatermark", int(end))
            .with("lastStableOffset", int(end))
            .with("preferredReadReplica", int(-1))
            .with("records", Datum::Records(Some(batches.into_iter().flat_map(|it| it.encode()).collect())))
    }

    fn ask(mut self, path: &'static str, value: i64) -> Self {
        self.request.push((path, int(value)));
        self
    }

    fn set(mut self, path: &str, value: Datum) -> Self {
        self.response.push((path.to_owned(), value));
        self
    }

    fn with(self, field: &str, value: Datum) -> Self {
        self.set(&format!("responses[0].partitions[0].{field}"), value)
    }

    fn aborting(self) -> Self {
        self.with("abortedTransactions[0].producerId", int(9))
    }
}

fn fetches(all: &[Fetch]) -> Scenario {
    fetches_after(Scenario::new(), all)
}

fn fetches_after(mut scenario: Scenario, all: &[Fetch]) -> Scenario {
    for fetch in all {
        let response: Vec<Set<'_>> = fetch.response.iter().map(|(path, value)| (&**path, value.clone())).collect();
        scenario.exchange(LINK, ApiKey::FETCH, 11, &fetch.request, &response);
        scenario.wait(500);
    }
    scenario
}

/// Five records in 106 bytes.
fn data(offset: i64) -> RecordBatch {
    RecordBatch::new(
        offset,
        0,
        vec![Record { key: Some(b"k".into()), value: Some(b"v".into()), ..Record::default() }; 5],
    )
}

fn transactional(offset: i64) -> RecordBatch {
    RecordBatch { attributes: 0x10, producer_id: 9, producer_epoch: 0, base_sequence: 0, ..data(offset) }
}

/// 0 aborts, and 1 commits.
fn marker(offset: i64, kind: u8) -> RecordBatch {
    let record = Record { key: Some(vec![0, 0, 0, kind]), value: Some(vec![0; 6]), ..Record::default() };
    RecordBatch { attributes: 0x30, producer_id: 9, producer_epoch: 0, ..RecordBatch::new(offset, 0, vec![record]) }
}

/// Offsets 0 to 9 are acknowledged.
fn written(batch: &RecordBatch, milliseconds_ago: u64) -> Scenario {
    let mut scenario = Scenario::new();
    for offset in [0, 5] {
        let records = ("topicData[0].partitionData[0].records", Datum::Records(Some(batch.encode())));
        let request = [("acks", int(-1)), ("topicData[0].name", text("orders")), records];
        let base = ("responses[0].partitionResponses[0].baseOffset", int(offset));
        scenario.exchange(LINK, ApiKey::PRODUCE, 9, &request, &[("responses[0].name", text("orders")), base]);
    }
    scenario.wait(milliseconds_ago);
    scenario
}

#[test]
fn checks_the_fields_of_fetches() {
    assert_eq!(
        found(fetches(&[Fetch::at(0, 0, []).with("records", Datum::Records(None))])),
        ["sent null Records instead of an empty set. Records has the length -1 for orders[0] in Fetch v11, which \
          librdkafka can't parse."]
    );
    assert_eq!(
        found(fetches(&[Fetch::at(0, 5, [data(0)]).with("preferredReadReplica", int(0))])),
        ["returned records together with a redirect to a replica. The Fetch v11 response has PreferredReadReplica 0 \
          for orders[0], but that must be -1 beside records."]
    );
    let session = |epoch| Fetch::at(0, 0, []).ask("sessionEpoch", epoch).set("sessionId", int(4));
    assert_eq!(
        found(fetches(&[session(-1)])),
        ["answered Fetch with a wrong session id. The v11 response has SessionId 4, but it must be 0, because the \
          request has no session."]
    );
    assert_eq!(found(fetches(&[session(0), session(1).ask("sessionId", 4)])), NONE);
}

#[test]
fn checks_the_limits_of_fetches() {
    let two = || Fetch::at(0, 10, [data(0), data(5)]);
    assert_eq!(
        found(fetches(&[two().ask("maxBytes", 200)])),
        ["returned more data than Fetch allowed. Its v11 response has 212 bytes of records, but the request's \
          MaxBytes is 200."]
    );
    assert_eq!(
        found(fetches(&[two().ask(LIMIT, 200)])),
        ["returned more data for a partition than Fetch allowed. Its v11 response has 212 bytes of records for \
          orders[0], but the request's PartitionMaxBytes is 200."]
    );
    assert_eq!(found(fetches(&[two().ask(LIMIT, 212), Fetch::at(0, 10, [data(0)]).ask("maxBytes", 1)])), NONE);
    assert_eq!(
        found(fetches(&[two().with("records", Datum::Records(Some(data(0).encode()[..80].to_vec())))])),
        ["returned only a part of a batch of \"orders\". Its Fetch v11 response has only the first 80 bytes of a \
          batch of orders[0], but the first batch must be whole."]
    );
}

#[test]
fn finds_skipped_and_withheld_records() {
    let skips = |scenario| found(fetches_after(scenario, &[Fetch::at(2, 10, [data(5)])]));
    assert_eq!(
        skips(written(&data(0), 1000)),
        ["skipped records of \"orders\" in a fetch. It answered Fetch v11 at the acknowledged offset 2 of orders[0] \
          with batches from offset 5 on."]
    );
    let keyless = RecordBatch::new(0, 0, vec![Record::default(); 5]);
    let counts = [written(&keyless, 30_000), written(&keyless, 61_000), written(&data(0), 30_000), Scenario::new()];
    assert_eq!(counts.map(|it| skips(it).len()), [1, 0, 0, 0]);

    let waits = |fetch: Fetch, times| found(fetches_after(written(&data(0), 0), &vec![fetch; times]));
    let nothing = || Fetch::at(7, 10, []);
    assert_eq!(
        waits(nothing(), 3),
        [
            "withholds records of topic \"orders\". It kept answering Fetch v11 at offset 7 of orders[0] with no records, \
          although its HighWatermark is 10."
        ]
    );
    assert_eq!(waits(nothing(), 2), NONE);
    assert_eq!(waits(nothing().with("lastStableOffset", int(5)), 3), NONE);
    assert_eq!(waits(nothing().with("preferredReadReplica", int(2)), 3), NONE);
    assert_eq!(waits(nothing().set("throttleTimeMs", int(2)), 3), NONE);
    assert_eq!(found(fetches(&vec![nothing(); 3])), NONE);
}

#[test]
fn checks_offsets_against_the_log() {
    assert_eq!(
        found(fetches(&[Fetch::at(5, 10, [data(0), data(5)])])),
        ["returned batches of \"orders\" from before the fetch offset. It answered Fetch v11 at offset 5 of \
             orders[0] beginning with the batch of offsets 0 to 4, which Apache Kafka leaves out."]
    );
    assert_eq!(
        found(fetches(&[Fetch::at(5, 10, [data(0)])])),
        ["returned only batches of \"orders\" from before the fetch offset. It answered Fetch v11 at offset 5 of \
          orders[0] with batches from offset 0 on, and none reaches the fetch offset."]
    );
    assert_eq!(
        found(fetches(&[Fetch::at(2, 10, [data(5)]).with("logStartOffset", int(5))])),
        ["accepted a fetch from before the start of \"orders\". It answered Fetch v11 at offset 2 of orders[0] \
          without OFFSET_OUT_OF_RANGE, although its LogStartOffset is 5."]
    );
    let then = |end| found(fetches(&[Fetch::at(0, 4, [data(0)]), Fetch::at(5, end, [])]));
    assert_eq!(
        then(4),
        ["reported too low a high watermark for \"orders\". It answered Fetch v11 with HighWatermark 4 for \
          orders[0] after it had returned records up to offset 4. The watermark must be at least 5."]
    );
    assert_eq!(then(5), NONE);
}

#[test]
fn checks_isolation() {
    let then = |next| found(fetches(&[Fetch::at(0, 5, [transactional(0)]), next]));
    let open = "exposed an open transaction to a read_committed consumer. LastStableOffset of orders[0] was 5 in Fetch \
                v11, although producer 9 had no marker for its records from offset 0.";
    assert_eq!(then(Fetch::at(5, 5, [])), [open]);
    assert_eq!(then(Fetch::at(5, 6, [marker(5, 1)])), [open]);
    // The watermark was noted before the marker was replicated, or compaction has left a gap.
    assert_eq!(then(Fetch::at(5, 11, [data(5), marker(10, 1)])), NONE);
    assert_eq!(then(Fetch::at(5, 11, [data(6)])), NONE);
    assert_eq!(then(Fetch::at(5, 5, []).ask("isolationLevel", 0)), NONE);

    let unstable = |fetch: Fetch| fetch.with("lastStableOffset", int(0));
    assert_eq!(
        found(fetches(&[Fetch::at(0, 5, [data(0)]), Fetch::at(5, 5, [])].map(unstable))),
        ["gave uncommitted records to a read_committed consumer. The Fetch v11 response had orders[0] up to offset \
          4, although LastStableOffset is still 0."]
    );
    let ended = |kind| Fetch::at(0, 12, [transactional(0), marker(5, kind), transactional(6), marker(11, 1)]);
    assert_eq!(
        found(fetches(&[ended(0)])),
        ["gave aborted records to a read_committed consumer. AbortedTransactions in Fetch v11 lacks producer 9 \
             from offset 0 of orders[0], although the marker at offset 5 aborts these records."]
    );
    assert_eq!(
        found(fetches(&[ended(1).aborting()])),
        ["told a consumer to drop committed records. In the first case, AbortedTransactions in Fetch v11 lists \
          producer 9 from offset 0 of orders[0], although the marker at offset 5 commits these records."]
    );
    assert_eq!(found(fetches(&[ended(0).aborting(), ended(1)])), NONE);
}

/// Looks up partition 0 and a second one, and gets `INVALID_REQUEST`.
fn look_up(second: i64) -> Scenario {
    let request = [("topics[0].name", text("orders")), ("topics[0].partitions[1].partitionIndex", int(second))];
    let response = [("topics[0].name", text("orders")), ("topics[0].partitions[0].errorCode", int(42))];
    exchange("ListOffsets", 1, &request, &response)
}

#[test]
fn names_a_subject_that_is_refused_for_occurring_twice() {
    let expected = "shop sent ListOffsets with a duplicate entry. The v1 request names partition 0 of topic orders \
                    twice. In this API, Apache Kafka 4.4 then returns INVALID_REQUEST. The broker returned an error.";
    assert_eq!(super::summaries(&check(look_up(0).capture), "repeated-subject"), [expected]);
}

#[test]
fn a_commit_comes_back_whole() {
    let lost = |version, seconds: u64, (offset, epoch, metadata)| {
        let partition = |field| format!("topics[0].partitions[0].{field}");
        let [offsets, epochs, committed, returned] =
            ["committedOffset", "committedLeaderEpoch", "committedMetadata", "metadata"].map(partition);
        let (group, topic) = (("groupId", text("billing")), ("topics[0].name", text("orders")));
        let commit = [group.clone(), topic.clone(), (&offsets, int(7)), (&epochs, int(3)), (&committed, text("m"))];
        let mut scenario = exchange("OffsetCommit", 7, &commit, std::slice::from_ref(&topic));
        scenario.wait(seconds * 1000);
        let fetched = [topic.clone(), (&offsets, int(offset)), (&returned, text(metadata)), (&epochs, int(epoch))];
        let fetched = &fetched[..if version < 5 { 3 } else { 4 }];
        scenario.exchange(LINK, ApiKey::OFFSET_FETCH, version, &[group, topic], fetched);
        super::summaries(&check(scenario.capture), "inconsistent-log")
    };
    for (returned, field) in
        [((-1, -1, ""), "CommittedOffset"), ((7, -1, "m"), "CommittedLeaderEpoch"), ((7, 3, ""), "Metadata")]
    {
        let expected = format!(
            "broker 10.0.0.1:9092 didn't return all that group billing had committed. Its OffsetFetch v5 response has \
             no {field} for orders[0], although it had acknowledged one with the commit of offset 7 in message 2."
        );
        assert_eq!(lost(5, 1, returned), [expected]);
    }
    // Unchanged, without epochs in that version, committed by somebody else, and much later.
    for (version, seconds, returned) in
        [(5, 1, (7, 3, "m")), (4, 1, (7, -1, "m")), (5, 1, (9, -1, "")), (5, 11, (-1, -1, ""))]
    {
        assert_eq!(lost(version, seconds, returned), NONE);
    }
}

/// The client closes its connection at once, so nothing shows that it has accepted the response.
fn severities(mut scenario: Scenario) -> Vec<Severity> {
    scenario.close(LINK, Side::Request);
    violations(scenario).iter().map(|finding| finding.severity).collect()
}

#[test]
fn values_without_a_known_harm_are_notes() {
    let produce = |field: &str| {
        let records = ("topicData[0].partitionData[0].records", Datum::Records(Some(data(0).encode())));
        let request = [("acks", int(-1)), ("topicData[0].name", text("orders")), records];
        let path = format!("responses[0].partitionResponses[0].{field}");
        exchange("Produce", 7, &request, &[("responses[0].name", text("orders")), (&path, int(-1))])
    };
    let metadata = |value: Set<'_>| {
        let response =
            [("topics[0].name", text("orders")), ("brokers[0].host", text("b")), ("brokers[0].port", int(9092)), value];
        exchange("Metadata", 7, &response[..1], &response)
    };
    let unstable = || Fetch::at(0, 0, []).with("lastStableOffset", int(-1));
    let two = |offset| Fetch::at(offset, 10, [data(0), data(5)]);
    let notes = [
        produce("logStartOffset"),
        metadata(("topics[0].partitions[0].leaderId", int(-1))),
        metadata(("topics[0].partitions[0].replicaNodes", empty())),
        exchange("InitProducerId", 4, &[], &[("errorCode", int(-195))]),
        exchange("DescribeGroups", 4, &[], &[("groups[0].groupState", text(""))]),
        exchange("DescribeConfigs", 4, &[], &[("results[0].configs[0].name", text("other"))]),
        exchange("OffsetCommit", 8, &[], &[("topics[0].partitions[1].partitionIndex", int(1))]),
        exchange("LeaveGroup", 4, &[("members[0].memberId", text("m"))], &[("members", empty())]),
        fetches(&[unstable().ask("isolationLevel", 0)]),
        fetches(&[two(0).ask("sessionEpoch", -1).set("sessionId", int(4))]),
        fetches(&[two(0).ask(LIMIT, 200)]),
        fetches(&[two(5)]),
        fetches_after(written(&data(0), 1000), &[Fetch::at(2, 10, [data(5)])]),
    ];
    for (number, scenario) in notes.into_iter().enumerate() {
        assert_eq!(severities(scenario), [Severity::Note], "{number}");
    }
    for scenario in
        [produce("baseOffset"), fetches(&[unstable()]), fetches(&[two(0).ask(LIMIT, 200).ask("maxBytes", 200)])]
    {
        assert_eq!(severities(scenario), [Severity::Warning]);
    }
    assert_eq!(severities(exchange("CreateTopics", 4, &[], &[("topics[1].name", text("other"))])), [Severity::Error]);
    // A harmless value doesn't hide a harmful one after it.
    let both = unstable().ask("isolationLevel", 0).with("logStartOffset", int(-1));
    assert_eq!(severities(fetches(&[both])), [Severity::Warning, Severity::Note]);
}

#[test]
fn an_offset_may_have_no_record() {
    let waiting = [vec![Fetch::at(3, 3, [])], vec![Fetch::at(3, 4, []); 4]].concat();
    assert_eq!(found(fetches(&waiting)), NONE);
}

#[test]
fn contradictions_cite_both_messages() {
    let cited = |scenario| violations(scenario)[0].messages();
    assert_eq!(cited(exchange("OffsetCommit", 8, &[], &[(PARTITION, int(1))])), [2, 1]);
    assert_eq!(cited(fetches(&[Fetch::at(5, 10, [data(0)])])), [2, 1]);
    assert_eq!(cited(fetches(&[Fetch::at(0, 4, [data(0)]), Fetch::at(5, 4, [])])), [4, 2]);
    assert_eq!(cited(fetches(&[Fetch::at(0, 6, [transactional(0)]), Fetch::at(5, 6, [marker(5, 0)])])), [4, 2]);
}

#[test]
fn entries_that_are_only_counted_arent_repeated_subjects() {
    let quotas = exchange("AlterClientQuotas", 0, &[("entries[1].ops", empty())], &[("entries[1].errorCode", int(42))]);
    assert_eq!(super::summaries(&check(quotas.capture), "repeated-subject"), NONE);
}

#[test]
fn a_commit_may_expire_or_end_with_its_broker() {
    let lost = |retention, closed_by: Option<Side>| {
        let offset = "topics[0].partitions[0].committedOffset";
        let (group, topic) = (("groupId", text("billing")), ("topics[0].name", text("orders")));
        let commit = [group.clone(), topic.clone(), (offset, int(7)), ("retentionTimeMs", int(retention))];
        let mut scenario = exchange("OffsetCommit", 4, &commit, std::slice::from_ref(&topic));
        if let Some(side) = closed_by {
            scenario.close(LINK, side);
        }
        scenario.wait(100);
        scenario.exchange(
            Link("shop", 2, 1),
            ApiKey::OFFSET_FETCH,
            4,
            &[group, topic.clone()],
            &[topic, (offset, int(-1))],
        );
        let finding = check(scenario.capture).into_iter().find(|finding| finding.info.name == "inconsistent-log")?;
        assert_eq!(finding.messages(), [4, 2]);
        Some(finding.severity)
    };
    assert_eq!([lost(-1, None), lost(60_000, None)], [Some(Severity::Error); 2]);
    assert_eq!(lost(-1, Some(Side::Request)), Some(Severity::Note));
    assert_eq!([lost(-1, Some(Side::Response)), lost(0, None), lost(50, None)], [None; 3]);
}

#[test]
fn an_error_under_an_empty_topic_name_is_not_about_the_requested_topic() {
    const TOPIC_AUTHORIZATION_FAILED: i64 = 29;
    let filter_for = |name| {
        let error = ("topics[0].partitions[0].errorCode", int(TOPIC_AUTHORIZATION_FAILED));
        let request = [("topics[0].name", text("orders"))];
        let findings = check(exchange("OffsetCommit", 8, &request, &[("topics[0].name", text(name)), error]).capture);
        findings.into_iter().find(|finding| finding.info.name == "authorization-failed").unwrap().filter
    };
    assert!(filter_for("orders").contains("topic=orders"));
    assert!(!filter_for("").contains("topic="));
}
