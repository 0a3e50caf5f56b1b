//! Captures of connections that were open before the capture began.

use std::collections::HashMap;

use kafkascope_index::MessageBuffer;
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_testing::project_path;
use kafkascope_traffic::conversation::Message;

use crate::indexing::{Input, build_index};

/// The first two seconds of a capture of one of three brokers, whose clients have been running for minutes.
const RUNNING_BROKER: &str = "running-broker.pcap.gz";

/// Calls a function with each message, as it is read from an index.
fn each_message(name: &str, mut visit: impl FnMut(&Message<'_, '_>)) {
    let catalog = Catalog::builtin();
    let index = build_index(&catalog, &Input::Files(vec![project_path("tests/data/capture-files").join(name)]));
    let mut buffer = MessageBuffer::default();
    for number in 1..=index.len() {
        visit(&index.message(number, &mut buffer).unwrap());
    }
}

#[test]
fn replication_is_the_traffic_of_replica_fetchers() {
    // The connections of `broker-3-fetcher-0` and `broker-2-fetcher-0`.
    const FETCHERS: [u16; 2] = [42096, 53044];
    let mut count = 0;
    each_message(RUNNING_BROKER, |message| {
        assert_eq!(message.is_replication(), FETCHERS.contains(&message.client.port()), "#{}", message.index);
        count += usize::from(message.is_replication());
    });
    assert!(count > 0);
}

#[test]
fn early_responses_belong_to_the_client_of_their_connection() {
    let (mut clients, mut early) = (HashMap::new(), Vec::new());
    each_message(RUNNING_BROKER, |message| {
        let id = message.client_id().map(|id| id.text(true).into_owned());
        assert!(!message.is_doubtful(), "#{}", message.index);
        if message.side() == Side::Request {
            clients.insert(message.connection, id);
        } else if message.request.is_none() {
            assert!(message.answers_earlier_request() && message.key().is_some(), "#{}", message.index);
            early.push((message.connection, id));
        }
    });
    // The number of connections whose first data comes from the broker.
    assert_eq!(early.len(), 11);
    for (connection, id) in early {
        assert_eq!(id, clients[&connection]);
    }
}

/// The broker sends the header of each partition as a segment, and some of them look like frames.
#[test]
fn answer_to_a_pending_request_beats_frames_inside_of_it() {
    let mut responses = Vec::new();
    each_message("misframed-fetch.pcap.gz", |message| {
        if message.side() == Side::Response {
            responses.push((message.key(), message.correlation(), message.frame.len()));
        }
    });
    // Segments of 76 bytes, three of 42, and four of 2,000.
    assert_eq!(responses, [31, 32, 33].map(|id| (Some(ApiKey::FETCH), Some(id), 8202)));
}
