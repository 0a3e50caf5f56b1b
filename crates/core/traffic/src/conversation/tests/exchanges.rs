//! How requests and responses are paired, and what happens to the others.

use std::collections::BTreeMap;

use Direction::{Backward, Forward};
use kafkascope_protocol::encode::{self, Datum, Header, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Side};

use super::*;
use crate::capture::{Captures, Reread};

/// Sends requests with these correlation ids.
fn requests(connection: &mut TestConnection<'_>, correlations: impl IntoIterator<Item = u8>) {
    correlations.into_iter().for_each(|correlation| connection.send(Forward, &request(correlation)));
}

fn responses(connection: &mut TestConnection<'_>, correlations: impl IntoIterator<Item = u8>) {
    correlations.into_iter().for_each(|correlation| connection.send(Backward, &response(correlation)));
}

#[test]
fn pending_requests_are_reported_at_the_end() {
    let catalog = Catalog::builtin();
    let closed = Unanswered::Closed { is_by_client: false, standing: Standing::Overdue };
    for (how, reason) in [
        (Close::Finished, closed),
        (Close::Reset, closed),
        (Close::EndOfCapture, Unanswered::EndOfCapture(Standing::Due)),
        (Close::Evicted, Unanswered::NotCaptured),
        (Close::Reused, Unanswered::NotCaptured),
    ] {
        let mut connection = TestConnection::new(&catalog);
        requests(&mut connection, 1..=3);
        responses(&mut connection, [1]);
        assert_eq!(connection.close(how).1.unanswered, [(2, reason, 4), (3, reason, 4)]);
    }
}

#[test]
fn a_response_that_was_left_out_is_not_missing() {
    let catalog = Catalog::builtin();
    let mut connection = TestConnection::new(&catalog);
    requests(&mut connection, 1..=2);
    responses(&mut connection, [1]);
    for direction in [Forward, Backward] {
        let (offset, extent, cause) = (connection.sent[direction as usize], Extent::Unknown, GapCause::BufferLimit);
        let gap = Gap { offset, missing: 500, extent, cause, packet: 4, time: connection.time() };
        connection.sent[direction as usize] += 500;
        connection.conversations.gap(&connection.connection, direction, gap);
    }
    // Their requests were left out too.
    responses(&mut connection, 7..=9);
    std::assert_matches!(connection.close(Close::Finished).1.unanswered[..], [(2, Unanswered::NotCaptured, _)]);
}

#[test]
fn skipped_requests_are_reported_after_some_more_responses() {
    let catalog = Catalog::builtin();
    let mut connection = TestConnection::new(&catalog);
    requests(&mut connection, 1..=3);
    responses(&mut connection, [3]);
    for correlation in 4..20 {
        assert_eq!(connection.conversations.sink().1.unanswered, []);
        requests(&mut connection, [correlation]);
        responses(&mut connection, [correlation]);
    }
    // The time is that of the response that skipped them.
    let skipped = [(1, Unanswered::Skipped, 4), (2, Unanswered::Skipped, 4)];
    assert_eq!(connection.conversations.sink().1.unanswered, skipped);
    assert_eq!(connection.close(Close::Finished).1.unanswered, skipped);
}

#[test]
fn responses_out_of_order_are_paired() {
    let catalog = Catalog::builtin();
    let mut connection = TestConnection::new(&catalog);
    requests(&mut connection, 1..=4);
    responses(&mut connection, [3, 1, 4, 2]);
    assert_eq!(connection.conversations.counters().unmatched, 0);
    let Messages(messages, exchanges) = connection.close(Close::EndOfCapture);
    let latencies: Vec<_> = messages.iter().filter_map(|message| message.correlation.zip(message.latency)).collect();
    assert_eq!(latencies, [(3, 2), (1, 5), (4, 3), (2, 6)]);
    assert_eq!(exchanges, Exchanges { out_of_order: vec![1, 2], ..Exchanges::default() });
}

#[test]
fn responses_in_gaps_are_not_reported_as_missing() {
    let catalog = Catalog::builtin();
    // A gap between the responses, at the end, or in a response whose correlation id is missing.
    for case in 0..3 {
        let mut connection = TestConnection::new(&catalog);
        requests(&mut connection, 1..=3);
        responses(&mut connection, [1]);
        if case == 2 {
            connection.send(Backward, &response(2)[..6]);
            connection.lose(Backward, 14);
        } else {
            connection.lose(Backward, 20);
        }
        if case != 1 {
            responses(&mut connection, [3]);
        }
        let unanswered = connection.close(Close::Finished).1.unanswered;
        let unanswered: Vec<_> = unanswered.iter().map(|(request, reason, _)| (*request, *reason)).collect();
        let expected = [(2, Unanswered::NotCaptured), (3, Unanswered::NotCaptured)];
        assert_eq!(unanswered, expected[..if case == 1 { 2 } else { 1 }], "{case}");
    }
}

#[test]
fn requests_are_reported_once_if_no_responses_were_captured() {
    const REQUESTS: u64 = 5000;
    let catalog = Catalog::builtin();
    let mut connection = TestConnection::new(&catalog);
    for _ in 0..REQUESTS {
        requests(&mut connection, [1]);
    }
    connection.lose(Backward, 1000);
    let unanswered = connection.close(Close::EndOfCapture).1.unanswered;
    assert!(unanswered.iter().map(|(request, ..)| *request).eq(1..=REQUESTS));
    assert!(unanswered.iter().all(|(_, reason, _)| *reason == Unanswered::NotCaptured));
}

#[test]
fn unexpected_correlation_id_is_compared_with_the_oldest_request() {
    let catalog = Catalog::builtin();
    let mut connection = TestConnection::new(&catalog);
    requests(&mut connection, 1..=3);
    responses(&mut connection, [1, 99, 3]);
    let exchanges = connection.close(Close::Finished).1;
    assert_eq!(exchanges.unexpected, [(99, 2)]);
    assert_eq!(exchanges.unanswered.len(), 1);

    // Its request may have been lost.
    let mut connection = TestConnection::new(&catalog);
    requests(&mut connection, [1]);
    connection.lose(Forward, 121);
    requests(&mut connection, [3]);
    responses(&mut connection, [1, 2, 3]);
    requests(&mut connection, [4]);
    responses(&mut connection, [99]);
    assert_eq!(connection.close(Close::Finished).1.unexpected, [(99, 4)]);
}

#[test]
fn last_token_of_gssapi_has_no_response() {
    let catalog = Catalog::builtin();
    for (mechanism, unanswered) in [("GSSAPI", 0), ("PLAIN", 1)] {
        let mut connection = TestConnection::new(&catalog);
        let plan = catalog.api_plan(ApiKey::SASL_HANDSHAKE, Side::Request, 0).unwrap();
        let mut body = encode::minimal(plan);
        *body.at_mut(plan, "mechanism").unwrap() = Datum::text(mechanism);
        let handshake = (ApiKey::SASL_HANDSHAKE, 0);
        let frame = |side, body| encode::frame(&catalog, handshake.0, side, handshake.1, &Header::default(), body);
        connection.send(Forward, &frame(Side::Request, &body).unwrap());
        let plan = catalog.api_plan(ApiKey::SASL_HANDSHAKE, Side::Response, 0).unwrap();
        connection.send(Backward, &frame(Side::Response, &encode::minimal(plan)).unwrap());
        connection.send(Forward, &[0, 0, 0, 4, 1, 0, 0, 0]);
        requests(&mut connection, [1]);
        responses(&mut connection, [1]);
        let Messages(messages, exchanges) = connection.close(Close::Finished);
        assert_eq!(messages.last().map(|message| (message.correlation, message.latency)), Some((Some(1), Some(1))));
        assert_eq!(exchanges.unanswered.len(), unanswered, "{mechanism}");
    }
}

#[test]
fn fetch_waits_unless_offsets_show_enough_data() {
    let catalog = Catalog::builtin();
    // Each fetch is answered after a second with one old record. Isolation level and minimum size; high watermark and
    // last stable offset in the second response; and how long the broker waited with the third.
    for (isolation, min_bytes, watermark, stable, expected) in [
        (0, 1, 2, 2, Some(500)),
        (0, 1, 3, 2, Some(0)),
        (1, 1, 3, 2, Some(500)),
        (1, 1, 3, 3, Some(0)),
        (0, 1000, 3, 3, Some(500)),
        (0, 0, 3, 3, None),
    ] {
        let mut connection = TestConnection::new(&catalog);
        for (offset, watermark, stable) in [(0, 1, 1), (1, watermark, stable), (2, 3, 3)] {
            let batch = RecordBatch { base_offset: offset, ..RecordBatch::default() }.encode();
            let fields = [
                (Side::Request, "maxWaitMs", Datum::Int(500)),
                (Side::Request, "minBytes", Datum::Int(min_bytes)),
                (Side::Request, "isolationLevel", Datum::Int(isolation)),
                (Side::Response, "responses[0].partitions[0].highWatermark", Datum::Int(watermark)),
                (Side::Response, "responses[0].partitions[0].lastStableOffset", Datum::Int(stable)),
                (Side::Response, "responses[0].partitions[0].records", Datum::Records(Some(batch))),
            ];
            for (direction, side) in [(Forward, Side::Request), (Backward, Side::Response)] {
                let plan = catalog.api_plan(ApiKey::FETCH, side, 11).unwrap();
                let mut body = encode::minimal(plan);
                for (_, path, datum) in fields.iter().filter(|(of, ..)| *of == side) {
                    *body.at_mut(plan, path).unwrap() = datum.clone();
                }
                let frame = encode::frame(&catalog, ApiKey::FETCH, side, 11, &Header::default(), &body).unwrap();
                connection.send(direction, &frame);
            }
        }
        let waited = connection.close(Close::Finished).1.waited;
        assert_eq!(waited.get(2).copied(), expected, "{isolation} {min_bytes} {watermark} {stable}");
    }
}

/// Every request of the repository's captures has either a response or a reason why not.
#[test]
fn each_request_has_one_outcome() {
    #[derive(Default)]
    struct Outcomes {
        /// Number of outcomes by request. Those of Produce requests are optional.
        requests: BTreeMap<u64, (bool, u32)>,
        reasons: Vec<Unanswered>,
    }
    impl<'p> MessageSink<'p> for Outcomes {
        fn message(&mut self, message: &Message<'_, 'p>) {
            if let Some(exchange) = message.request {
                self.requests.get_mut(&exchange.request).unwrap().1 += 1;
            } else if message.side() == Side::Request {
                self.requests.insert(message.index, (message.key() == Some(ApiKey::PRODUCE), 0));
            }
        }

        fn unanswered(&mut self, request: u64, reason: Unanswered, _: Time) {
            self.requests.get_mut(&request).unwrap().1 += 1;
            self.reasons.push(reason);
        }
    }
    let catalog = Catalog::builtin();
    let mut reasons = Vec::new();
    for file in std::fs::read_dir(kafkascope_testing::project_path("captures")).unwrap() {
        let path = file.unwrap().path();
        if !path.extension().is_some_and(|kind| kind == "pcap" || kind == "pcapng") {
            continue;
        }
        let mut reader = MessageReader::new(&catalog, Options::default(), Outcomes::default());
        let mut captures = Captures::open([&path], Reread::No).unwrap();
        while let Some(packet) = captures.next().unwrap() {
            reader.packet(&packet);
        }
        reader.finish();
        for (request, (is_optional, outcomes)) in &reader.sink().requests {
            assert!(*outcomes == 1 || *is_optional && *outcomes == 0, "{}: {request}", path.display());
        }
        reasons.append(&mut reader.sink().reasons);
    }
    assert!(reasons.contains(&Unanswered::EndOfCapture(Standing::Held)) && reasons.contains(&Unanswered::NotCaptured));
    // Brokers answer in order.
    assert!(!reasons.contains(&Unanswered::Skipped));
}
