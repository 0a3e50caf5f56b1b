//! The rules of a batch, and its agreement with earlier ones.

use kafkascope_protocol::dissect::BatchInfo;
use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::{
    CORRUPT_MESSAGE, INVALID_TXN_STATE, NOT_LEADER_OR_FOLLOWER, OUT_OF_ORDER_SEQUENCE_NUMBER as OUT_OF_ORDER,
};

use super::scenario::{Link, Scenario, int, summaries, text};
use crate::Severity;

const LINK: Link = Link("shop", 1, 1);

/// Traffic in which one of these rules fires or nearly does.
pub(super) fn example(rule: &str, fires: bool) -> Option<Vec<u8>> {
    let scenario = match rule {
        "invalid-batch" => sent(&[(RecordBatch { last_offset_delta: if fires { 0 } else { 4 }, ..plain(0) }, Ok(0))]),
        "refused-valid-batch" => sent(&[(plain(0), Err(if fires { CORRUPT_MESSAGE } else { 87 }))]),
        "inconsistent-log" => sent(&[(plain(0), Ok(0)), (plain(1), Ok(if fires { 1 } else { 5 }))]),
        "wrong-sequence" => {
            sent(&[(numbered(0, 0), if fires { Ok(0) } else { Err(7) }), (numbered(0, 6), Err(OUT_OF_ORDER))])
        }
        "broken-transaction" => bumped(if fires { 2 } else { 1 }, true),
        _ => return None,
    };
    Some(scenario.capture)
}

/// Five records with this value.
fn plain(value: u8) -> RecordBatch {
    RecordBatch::new(0, 1_700_000_000_000, vec![Record { value: Some(vec![value]), ..Record::default() }; 5])
}

fn numbered(producer_epoch: i16, base_sequence: i32) -> RecordBatch {
    RecordBatch { producer_id: 7, producer_epoch, base_sequence, ..plain(0) }
}

fn transactional(epoch: i16, sequence: i32, value: u8) -> RecordBatch {
    RecordBatch { attributes: 0x10, records: plain(value).records, ..numbered(epoch, sequence) }
}

/// An offset or an error.
type Answer = Result<i64, i64>;

fn produce(scenario: &mut Scenario, link: Link, version: i16, records: Vec<u8>, answer: Answer) {
    let is_transactional = BatchInfo::peek(&records).is_some_and(BatchInfo::is_transactional);
    let request = [
        ("acks", int(-1)),
        ("transactionalId", if is_transactional { text("pay") } else { Datum::String(None) }),
        ("topicData[0].name", text("orders")),
        ("topicData[0].partitionData[0].records", Datum::Records(Some(records))),
    ];
    let response = [
        ("responses[0].name", text("orders")),
        ("responses[0].partitionResponses[0].baseOffset", int(answer.unwrap_or(-1))),
        ("responses[0].partitionResponses[0].errorCode", int(answer.err().unwrap_or(0))),
    ];
    scenario.exchange(link, ApiKey::PRODUCE, version, &request, &response);
}

fn sent(batches: &[(RecordBatch, Answer)]) -> Scenario {
    let mut scenario = Scenario::new();
    for (batch, answer) in batches {
        produce(&mut scenario, LINK, 9, batch.encode(), *answer);
    }
    scenario
}

fn fetch(scenario: &mut Scenario, records: Vec<u8>) {
    let request = [("topics[0].topic", text("orders")), ("replicaId", int(-1)), ("maxBytes", int(1 << 20))];
    let response = [
        ("responses[0].topic", text("orders")),
        ("responses[0].partitions[0].highWatermark", int(100)),
        ("responses[0].partitions[0].lastStableOffset", int(100)),
        ("responses[0].partitions[0].records", Datum::Records(Some(records))),
    ];
    scenario.exchange(Link("billing", 9, 1), ApiKey::FETCH, 11, &request, &response);
}

/// The summaries of all of these rules.
fn found(scenario: Scenario) -> Vec<String> {
    let names = "corrupt-batch invalid-batch refused-valid-batch broken-transaction inconsistent-log wrong-sequence";
    let findings = scenario.findings();
    names.split(' ').flat_map(|name| summaries(&findings, name)).collect()
}

fn init(scenario: &mut Scenario, own: Option<i64>, epoch: i64) {
    let request = [
        ("transactionalId", text("pay")),
        ("producerId", int(own.map_or(-1, |_| 7))),
        ("producerEpoch", int(own.unwrap_or(-1))),
    ];
    let response = [("producerId", int(7)), ("producerEpoch", int(epoch))];
    scenario.exchange(LINK, ApiKey::INIT_PRODUCER_ID, 4, &request, &response);
}

fn add(scenario: &mut Scenario, epoch: i64) {
    let request = [
        ("v3AndBelowTransactionalId", text("pay")),
        ("v3AndBelowProducerId", int(7)),
        ("v3AndBelowProducerEpoch", int(epoch)),
        ("v3AndBelowTopics[0].name", text("orders")),
    ];
    let response = [("resultsByTopicV3AndBelow[0].name", text("orders"))];
    scenario.exchange(LINK, ApiKey::ADD_PARTITIONS_TO_TXN, 3, &request, &response);
}

fn end(scenario: &mut Scenario, version: i16, epoch: i64, commits: bool) {
    let request = [
        ("transactionalId", text("pay")),
        ("producerId", int(7)),
        ("producerEpoch", int(epoch)),
        ("committed", Datum::Bool(commits)),
    ];
    scenario.exchange(LINK, ApiKey::END_TXN, version, &request, &[]);
}

/// Batch 1 is acknowledged and batch 2 refused. The producer gets a new epoch, and sends this batch.
fn bumped(next: u8, commits: bool) -> Scenario {
    let mut scenario = Scenario::new();
    init(&mut scenario, None, 0);
    add(&mut scenario, 0);
    produce(&mut scenario, LINK, 9, transactional(0, 0, 1).encode(), Ok(0));
    produce(&mut scenario, LINK, 9, transactional(0, 5, 2).encode(), Err(59));
    init(&mut scenario, Some(0), 1);
    add(&mut scenario, 1);
    produce(&mut scenario, LINK, 9, transactional(1, 0, next).encode(), Ok(6));
    end(&mut scenario, 3, 1, commits);
    scenario
}

#[test]
fn counts_corrupt_batches_and_cites_their_bytes() {
    let (mut scenario, mut batch) = (Scenario::new(), plain(0).encode());
    let right = crc32c::crc32c(&batch[21..]);
    batch[17..21].fill(0);
    produce(&mut scenario, LINK, 9, batch.clone(), Err(CORRUPT_MESSAGE));
    fetch(&mut scenario, batch.repeat(2));
    let capture = scenario.capture.clone();
    let problem = format!("CRC is 0x00000000 instead of {right:#010x}, because it isn't filled in.");
    let expected = [
        format!("shop sent 1 corrupt batch to orders in Produce v9. Its {problem}"),
        format!(
            "broker 10.0.0.1:9092 returned 2 corrupt batches from orders in Fetch v11. In the first case, its {problem}"
        ),
    ];
    assert_eq!(found(scenario), expected);
    let finding = super::check(capture).into_iter().find(|it| super::plain(it) == expected[0]).unwrap();
    let field = finding.evidence[0].field.as_ref().unwrap();
    assert!(finding.remedy().starts_with("Check: Do all of its batches have a wrong CRC?"), "{}", finding.remedy());
    assert_eq!((finding.side, field.length), (Some(Side::Request), 4));
    assert_eq!(field.path, "topicData[0].partitionData[0].records[0].crc");
}

#[test]
fn a_batch_may_overtake_those_that_wait_at_the_previous_leader() {
    let gap_after = |first| found(sent(&[(numbered(0, first), Ok(0)), (numbered(0, first + 90), Err(OUT_OF_ORDER))]));
    assert_eq!((gap_after(4044).len(), gap_after(0).len()), (0, 1));
}

#[test]
fn a_batch_that_awaits_its_retry_is_no_gap() {
    const CONCURRENT_TRANSACTIONS: i64 = 51;
    let (first, third) = ((numbered(0, 0), Ok(0)), (numbered(0, 10), Err(OUT_OF_ORDER)));
    for error in [CONCURRENT_TRANSACTIONS, NOT_LEADER_OR_FOLLOWER] {
        let second = (numbered(0, 5), Err(error));
        assert_eq!(found(sent(&[first.clone(), second, third.clone()])), [""; 0], "{error}");
    }
    assert_eq!(found(sent(&[first, third])).len(), 1);
}

#[test]
fn a_tolerated_flaw_is_a_note() {
    for (answer, severity) in [(Ok(0), Severity::Note), (Err(87), Severity::Error)] {
        let findings = sent(&[(RecordBatch { base_offset: 3, ..plain(0) }, answer)]).findings();
        let expected = "shop sent an invalid record batch to orders. The batch went to orders[0] in Produce v9. \
                        BaseOffset is 3, but must be 0 in a request.";
        assert_eq!(findings.iter().find(|it| super::plain(it) == expected).map(|it| it.severity), Some(severity));
    }
}

/// Many sound batches are produced and fetched first.
fn long_after_the_start() -> Scenario {
    let large = RecordBatch::new(0, 0, vec![Record { value: Some(vec![0; 1000]), ..Record::default() }; 5]);
    let mut scenario = sent(&(0..50).map(|at| (large.clone(), Ok(at * 5))).collect::<Vec<_>>());
    (0..50).for_each(|at| fetch(&mut scenario, RecordBatch { base_offset: at * 5, ..large.clone() }.encode()));
    scenario
}

#[test]
fn reads_every_produced_batch() {
    let mut wrong = plain(0);
    wrong.records[1].offset_delta = 0;
    for answer in [Ok(250), Err(87)] {
        let mut scenario = long_after_the_start();
        produce(&mut scenario, LINK, 9, wrong.encode_gzip(), answer);
        let expected = "shop sent an invalid record batch to orders. The batch went to orders[0] in Produce v9. \
                        OffsetDelta of record 1 is 0, but must be 1.";
        assert_eq!(found(scenario), [expected], "{answer:?}");
    }
}

#[test]
fn reads_every_fetched_batch() {
    let mut wrong = RecordBatch { base_offset: 255, ..plain(0) };
    wrong.records[1].offset_delta = 0;
    let mut scenario = long_after_the_start();
    fetch(&mut scenario, [RecordBatch { base_offset: 250, ..plain(0) }.encode(), wrong.encode_gzip()].concat());
    let expected = "broker 10.0.0.1:9092 returned an invalid record batch from orders. The batch came from \
                    orders[0] in Fetch v11. OffsetDelta of record 1 is 0, but must be 1 to 4.";
    assert_eq!(found(scenario), [expected]);
}

#[test]
fn compares_every_record_however_the_broker_batches_them() {
    let numbered = |number: u8| Record { value: Some(vec![number]), ..Record::default() };
    let batch = |offset, numbers: std::ops::Range<u8>| RecordBatch::new(offset, 0, numbers.map(numbered).collect());
    for changed in [None, Some(0), Some(49), Some(50), Some(149)] {
        let mut scenario = long_after_the_start();
        produce(&mut scenario, LINK, 9, batch(0, 0..100).encode_gzip(), Ok(250));
        produce(&mut scenario, LINK, 9, batch(0, 100..200).encode(), Ok(350));
        let mut fetched = batch(300, 50..200);
        if let Some(position) = changed {
            fetched.records[position].key = Some(b"k".into());
        }
        fetch(&mut scenario, fetched.encode());
        let expected =
            changed.map(|position| format!("offset {} of orders[0] in Fetch v11 differs in key ", 300 + position));
        match (&found(scenario)[..], expected) {
            ([], None) => {}
            ([finding], Some(expected)) => assert!(finding.contains(&expected), "{finding}"),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn says_that_a_batch_is_valid() {
    let expected = "broker 10.0.0.1:9092 refused a valid batch for orders as corrupt. It answered Produce v9 for \
                    orders[0] with CORRUPT_MESSAGE. The batch's CRC, lengths, counts, compression and records are \
                    right.";
    assert_eq!(found(sent(&[(plain(0), Err(CORRUPT_MESSAGE))])), [expected]);
    // An old broker may want a key.
    for key in [None, Some(vec![1])] {
        let (mut scenario, count) = (Scenario::new(), usize::from(key.is_some()));
        let batch = RecordBatch::new(0, 0, vec![Record { key, ..Record::default() }]);
        produce(&mut scenario, LINK, 7, batch.encode(), Err(CORRUPT_MESSAGE));
        assert_eq!(found(scenario).len(), count);
    }
}

#[test]
fn overlapping_offsets_are_no_loss() {
    let findings = sent(&[(plain(0), Ok(0)), (plain(1), Ok(1))]).findings();
    let expected = "broker 10.0.0.1:9092 assigned the same offsets to different batches in topic orders. BaseOffset of orders[0] is 1 in \
                    Produce v9 after a batch at 0 to 4, so at least 5 was expected.";
    assert_eq!(summaries(&findings, "inconsistent-log"), [expected]);
    assert_eq!(summaries(&findings, "lost-records"), [""; 0]);
    assert_eq!(found(sent(&[(plain(0), Ok(0)), (plain(1), Ok(0)), (plain(2), Ok(0))])).len(), 1);
    assert_eq!(found(sent(&[(plain(0), Ok(0)), (plain(1), Ok(0))])), [""; 0]);
}

#[test]
fn offsets_may_go_back_after_a_truncation() {
    // A pause, an error, a new connection, and another broker.
    for (pause, error, link) in
        [(11_000, false, LINK), (0, true, LINK), (0, false, Link("shop", 2, 1)), (0, false, Link("shop", 2, 2))]
    {
        let mut scenario = sent(&[(plain(0), Ok(10))]);
        scenario.wait(pause);
        if error {
            produce(&mut scenario, LINK, 9, plain(1).encode(), Err(NOT_LEADER_OR_FOLLOWER));
        }
        produce(&mut scenario, link, 9, plain(1).encode(), Ok(12));
        let findings = scenario.findings();
        assert_eq!(summaries(&findings, "inconsistent-log"), [""; 0]);
        assert!(error || summaries(&findings, "lost-records").len() == 1);
    }
}

#[test]
fn compares_fetched_with_acknowledged_records() {
    let mut batch = plain(0);
    batch.records[2].headers.push((b"trace".into(), None));
    let expected = "broker 10.0.0.1:9092 returned other records of orders than it had acknowledged. The record at \
                    offset 2 of orders[0] in Fetch v11 differs in headers from the one that message 2 acknowledged.";
    let appended = RecordBatch { attributes: 0x8, max_timestamp: 1_700_000_000_005, ..batch.clone() };
    let unrelated = RecordBatch::new(0, 5, plain(1).records);
    for (fetched, count) in [(plain(0), 1), (batch.clone(), 0), (appended, 0), (unrelated, 0)] {
        let mut scenario = sent(&[(batch.clone(), Ok(0))]);
        fetch(&mut scenario, fetched.encode_gzip());
        assert_eq!(found(scenario), vec![expected; count]);
    }
}

#[test]
fn checks_sequence_numbers() {
    let after = |batch, answer| found(sent(&[(numbered(1, 0), Ok(0)), (batch, answer)]));
    let skipped = "shop skipped sequence numbers for orders. BaseSequence of producer 7 for orders[0] is 8 in \
                   Produce v9, but 5 follows its last acknowledged batch.";
    assert_eq!(after(numbered(1, 8), Err(OUT_OF_ORDER)), [skipped]);
    let gap = "broker 10.0.0.1:9092 accepted a gap in a producer's sequence numbers for orders. BaseSequence 8 of \
               producer 7 got offset 5 of orders[0] in Produce v9 instead of OUT_OF_ORDER_SEQUENCE_NUMBER, although \
               5 was next.";
    assert_eq!(after(numbered(1, 8), Ok(5)), [gap, skipped]);
    let epoch = "shop didn't reset its sequence numbers for orders in a new epoch. BaseSequence of producer 7 for \
                 orders[0] is 5 instead of 0 in Produce v9, in the first batch of epoch 2.";
    assert_eq!(after(numbered(2, 5), Err(OUT_OF_ORDER)), [epoch]);
    let reused = "shop lost records by reusing sequence numbers for orders. BaseSequence of producer 7 for \
                  orders[0] is 0 instead of 5 in Produce v9, although another batch had that number. The broker \
                  acknowledged the batch as a duplicate without writing it.";
    assert_eq!(after(RecordBatch { records: plain(1).records, ..numbered(1, 0) }, Ok(0)), [reused]);
    let duplicate = "broker 10.0.0.1:9092 wrote an idempotent producer's batch to orders twice. It had acknowledged \
                     sequence number 0 of producer 7 for orders[0], and gave it the new offset 5 in Produce v9 \
                     instead of the first one.";
    assert_eq!(after(numbered(1, 0), Ok(5)), [duplicate]);
    let fenced = "broker 10.0.0.1:9092 accepted records of a fenced producer for orders. ProducerEpoch 0 of \
                  producer 7 got offset 5 of orders[0] in Produce v9 instead of INVALID_PRODUCER_EPOCH, after a \
                  batch with epoch 1.";
    assert_eq!(after(numbered(0, 9), Ok(5)), [fenced]);
    let next = "broker 10.0.0.1:9092 refused a producer's next batch for orders as out of order. It answered \
                Produce v9 for orders[0] with OUT_OF_ORDER_SEQUENCE_NUMBER, but BaseSequence 5 of producer 7 \
                follows the batch that it had just acknowledged.";
    assert_eq!(after(numbered(1, 5), Err(OUT_OF_ORDER)), [next]);
    // The next batch, a resend, a new epoch, and batches that went through another leader.
    for (batch, offset) in [(numbered(1, 5), 5), (numbered(1, 0), 0), (numbered(2, 0), 6), (numbered(1, 8), 8)] {
        assert_eq!(after(batch, Ok(offset)), [""; 0]);
    }
}

#[test]
fn sequence_numbers_may_wrap_be_missed_or_be_forgotten() {
    assert_eq!(found(sent(&[(numbered(0, i32::MAX - 2), Ok(0)), (numbered(0, 2), Ok(5))])), [""; 0]);
    let mut missed = sent(&[(numbered(0, 0), Ok(0))]);
    missed.missed_if(true, |it| produce(it, LINK, 9, numbered(0, 5).encode(), Err(7)));
    produce(&mut missed, LINK, 9, numbered(0, 10).encode(), Err(OUT_OF_ORDER));
    let mut forgotten = sent(&[(numbered(0, 0), Ok(0))]);
    forgotten.wait(11_000);
    produce(&mut forgotten, LINK, 9, numbered(0, 0).encode(), Ok(5));
    assert_eq!([found(missed), found(forgotten)].concat(), [""; 0]);
}

#[test]
fn finds_a_transaction_that_is_committed_in_part() {
    let expected = "shop committed only a part of transaction pay. Its InitProducerId from epoch 0 to 1 aborted 5 \
                    acknowledged records. It then went on with the refused batch for orders[0], and committed with \
                    EndTxn v3.";
    assert_eq!(found(bumped(2, true)), [expected]);
    // It repeats the transaction, gives it up, or aborts the rest.
    for (next, commits) in [(1, true), (3, true), (2, false)] {
        assert_eq!(found(bumped(next, commits)), [""; 0]);
    }
}

#[test]
fn finds_partitions_that_are_not_added() {
    let written = |has_start, is_added, version, answer| {
        let mut scenario = Scenario::new();
        if has_start {
            init(&mut scenario, None, 0);
        }
        if is_added {
            add(&mut scenario, 0);
        }
        produce(&mut scenario, LINK, version, transactional(0, 0, 1).encode(), answer);
        end(&mut scenario, 3, 0, false);
        found(scenario)
    };
    let refused = "shop wrote to a partition that it hadn't added to its transaction. Its batch of transaction pay \
                   for orders[0] in Produce v9 got INVALID_TXN_STATE, because no AddPartitionsToTxn came first.";
    assert_eq!(written(true, false, 9, Err(INVALID_TXN_STATE)), [refused]);
    let ended = "shop ended a transaction without having added all of its partitions. It wrote to orders[0] without \
                 AddPartitionsToTxn, and then ended transaction pay with EndTxn v3.";
    assert_eq!(written(true, false, 9, Ok(0)), [ended]);
    for answer in [Ok(0), Err(INVALID_TXN_STATE)] {
        let all = [written(false, false, 9, answer), written(true, true, 9, answer), written(true, false, 12, answer)];
        assert_eq!(all.concat(), [""; 0]);
    }
}

/// Kafka appends such a batch outside of the transaction, so `read_committed` consumers get it after an abort.
#[test]
fn a_batch_of_a_transaction_needs_the_transactional_bit() {
    let written = |is_added, id: Option<&str>| {
        let mut scenario = Scenario::new();
        init(&mut scenario, None, 0);
        if is_added {
            add(&mut scenario, 0);
        }
        let request = [
            ("acks", int(-1)),
            ("transactionalId", id.map_or(Datum::String(None), text)),
            ("topicData[0].name", text("orders")),
            ("topicData[0].partitionData[0].records", Datum::Records(Some(numbered(0, 0).encode()))),
        ];
        scenario.exchange(LINK, ApiKey::PRODUCE, 9, &request, &[("responses[0].name", text("orders"))]);
        let findings = super::check(scenario.capture).into_iter().filter(|it| it.info.name == "invalid-batch");
        findings.map(|finding| finding.severity).collect::<Vec<_>>()
    };
    for (is_added, id) in [(true, Some("pay")), (false, Some("pay")), (true, None)] {
        assert_eq!(written(is_added, id), [Severity::Error], "{is_added} {id:?}");
    }
    assert_eq!([written(false, None), written(false, Some(""))], [[], []]);
}

#[test]
fn finds_a_coordinator_that_does_not_fence() {
    let expected = "broker 10.0.0.1:9092 accepted EndTxn from a fenced producer. ProducerEpoch 0 of transaction pay \
                    got no error in EndTxn v3 instead of PRODUCER_FENCED, although the current epoch is 1.";
    for (version, count) in [(3, 1), (5, 0)] {
        let mut scenario = Scenario::new();
        init(&mut scenario, None, 1);
        end(&mut scenario, version, 0, true);
        assert_eq!(found(scenario), vec![expected; count]);
    }
}

#[test]
fn a_producer_id_that_is_given_out_again_starts_anew() {
    let mut scenario = sent(&[(numbered(0, 0), Ok(0))]);
    init(&mut scenario, None, 0);
    produce(&mut scenario, LINK, 9, RecordBatch { records: plain(1).records, ..numbered(0, 0) }.encode(), Ok(5));
    assert_eq!(found(scenario), [""; 0]);
}

#[test]
fn blames_timestamp_deltas_only_if_another_unit_fits() {
    for (deltas, blamed, severity) in [
        ([0, 26_461_263], "fits as nanoseconds", Severity::Error),
        ([0, 25_900], "fits as microseconds", Severity::Error),
        ([0, 1_700_000_000_026], "fits as a whole timestamp", Severity::Error),
        ([26_000, 26], ". MaxTimestamp is", Severity::Note),
        ([0, 500], ". MaxTimestamp is", Severity::Note),
    ] {
        let mut batch = RecordBatch { max_timestamp: 1_700_000_000_026, ..plain(0) };
        [batch.records[3].timestamp_delta, batch.records[4].timestamp_delta] = deltas;
        let findings = sent(&[(batch, Ok(0))]).findings();
        assert!(findings[0].summary.contains(blamed) && findings[0].severity == severity, "{findings:?}");
    }
}
