//! Finds what `check` looks at in an index: also connections without messages, and the DNS lookups for them.

use std::net::SocketAddr;

use foldhash::HashSet;
use kafkascope_formats::slice::KafkaTraffic;
use kafkascope_index::{MessageBuffer, MessageIndex, Step};
use kafkascope_models::analysis::Analysis;
use kafkascope_models::observation::Needs;
use kafkascope_models::scene::Connectivity;
use kafkascope_pipeline::{self as pipeline, Input, MessageInput, Report};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::names::is_usual_port;
use kafkascope_traffic::stream::ConnectionId;

/// The APIs that tell clients where brokers are.
const ADVERTISING: [ApiKey; 3] = [ApiKey::METADATA, ApiKey::FIND_COORDINATOR, DESCRIBE_CLUSTER];
const DESCRIBE_CLUSTER: ApiKey = ApiKey(60);

pub fn kafka_traffic<'p>(index: &MessageIndex<'p>, decoding: DecodeOptions<'p>) -> KafkaTraffic {
    let has_messages = |connection: Option<ConnectionId>| connection.is_some_and(|id| index.has_messages(id));
    let has_other_streams = !index.streams_where(&|connection, _| !has_messages(connection)).is_empty();
    if !has_other_streams && index.notices_after(0).is_empty() {
        return KafkaTraffic { streams: index.streams_where(&|_, _| true), host_names: HashSet::default() };
    }
    let analysis = analyze_connections(index, decoding);
    let connectivity = Connectivity::new(analysis.models());
    let connections = connectivity.concerning_kafka();
    let servers: HashSet<SocketAddr> = connections.iter().map(|connection| connection.broker).collect();
    let numbers: HashSet<u64> = connections.iter().filter_map(|connection| connection.number).collect();
    let is_broker =
        |end: SocketAddr| servers.contains(&end) || connectivity.brokers().has(end) || is_usual_port(end.port());
    let has_brokers = connectivity.all_legs().next().is_some();
    let streams = index.streams_where(&|connection, ends| match connection {
        _ if has_messages(connection) => true,
        Some(id) if analysis.models().connections.get(id.0).is_some() => numbers.contains(&id.0),
        // Attempts to connect, and connections that are idle, too young for a report, or forgotten.
        _ => !has_brokers || ends.into_iter().any(is_broker),
    });
    KafkaTraffic { streams, host_names: connectivity.names_of_brokers().map(Box::from).collect() }
}

/// Gives the models all about connections, and the few messages that show which servers are brokers.
fn analyze_connections<'p>(index: &MessageIndex<'p>, decoding: DecodeOptions<'p>) -> Analysis<'p> {
    // The models only follow DNS and ICMP for findings.
    let mut analysis = Analysis::new(decoding, Needs { connections: true, findings: true, ..Needs::default() }, None);
    // Only writing could fail.
    let _ = index.transports(&mut 0).0.into_iter().try_for_each(|transport| analysis.transport(transport));
    let _ = index.notices_after(0).into_iter().try_for_each(|notice| analysis.notice(notice));
    let (last, mut seen) = (index.len(), HashSet::default());
    let entries = index.entries(0, Step::Forward).take_while(move |entry| entry.index <= last);
    let telling = entries
        .filter(move |entry| seen.insert(entry.connection) || entry.key.is_some_and(|key| ADVERTISING.contains(&key)));
    let input = MessageInput {
        catalog: index.catalog(),
        start: index.status().first,
        events: index.events(0, u64::MAX).0,
        jobs: index.jobs(),
        batch_outcomes: None,
        read: Box::new(move |process| {
            let mut buffer = MessageBuffer::sequential();
            for entry in telling {
                // Saving its packets reports a message that can't be read.
                if let Ok(message) = index.message(entry.index, &mut buffer) {
                    process(&message);
                }
            }
        }),
    };
    let _ = pipeline::run(Input::Messages(input), &mut analysis);
    analysis
}
