//! Captures of connections that were open before the capture began.

use kafkascope::conversation::Message;
use kafkascope::index::MessageBuffer;
use kafkascope::protocol::Catalog;

use crate::indexing::{Input, build_index};
use crate::support::project_path;

/// The first two seconds of a capture of one of three brokers, whose clients have been running for minutes.
const RUNNING_BROKER: &str = "running-broker.pcap.gz";

/// Calls a function with each message, as it is read from an index.
fn each_message(name: &str, mut visit: impl FnMut(&Message<'_, '_>)) {
    let catalog = Catalog::builtin();
    let index = build_index(&catalog, &Input::Files(vec![project_path("tests/data/captures").join(name)]));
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
        if message.client_id().is_some() {
            assert_eq!(message.is_replication(), FETCHERS.contains(&message.client.port()), "#{}", message.index);
            count += usize::from(message.is_replication());
        }
    });
    assert!(count > 0);
}
