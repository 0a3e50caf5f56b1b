//! Benchmarks of individual stages: `cargo bench -p kafkascope-benches`. Throughput is in bytes of the frame or capture.
//!
//! Times are for developers only. `benches/instructions.sh` checks for regressions.
#![expect(clippy::expect_used, reason = "a benchmark fails by panicking")]

#[path = "src/big_capture/clients.rs"]
mod clients;
#[path = "src/big_capture/network.rs"]
mod network;
#[path = "src/big_capture/traffic.rs"]
mod traffic;

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::LazyLock;

use clap::Parser;
use divan::counter::BytesCount;
use divan::{Bencher, black_box};
use fastrand::Rng;
use kafkascope_base::time::Time;
use kafkascope_formats::ndjson::NdjsonWriter;
use kafkascope_protocol::dissect::{
    DecodeOptions, NullVisitor, RequestHead, TopicNames, Tree, dissect, fit_request, fit_response,
};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::capture::{CaptureReader, Names, segment};
use kafkascope_traffic::conversation::{Envelope, Message, MessageKind, MessageReader, MessageSink, Options};
use kafkascope_traffic::stream::{
    Connection, ConnectionId, Direction, End, Gap, Limits, Origin, Reassembler, StreamSink,
};
use traffic::{Batches, Codec, Kind, Traffic};

fn main() {
    divan::main();
}

static TOPICS: LazyLock<TopicNames> = LazyLock::new(TopicNames::default);
static NAMES: LazyLock<Names> = LazyLock::new(Names::default);
static CATALOG: LazyLock<Catalog> = LazyLock::new(Catalog::builtin);

/// For each kind, the larger of request and response is measured.
const KINDS: [Kind; 5] = [Kind::Produce, Kind::Fetch, Kind::Metadata, Kind::ApiVersions, Kind::OffsetCommit];
const MIXES: [&str; 4] = ["produce", "fetch", "metadata", "small"];

/// A frame and the corresponding message.
fn message(kind: Kind) -> (Vec<u8>, Message<'static, 'static>) {
    let batches = Batches { records: 100, record_size: 256, binary: false, codec: Codec::None };
    let mut traffic = Traffic::new(&CATALOG, Rng::with_seed(1), batches, false).expect("traffic");
    let (call, request) = traffic.request(kind, 7, "client-1").expect("a request");
    let response = traffic.response(&call).expect("a response");
    let head = RequestHead::read(request.get(4..).expect("a head")).expect("a head");
    let (key, version) = (head.key, head.version);
    let is_request = request.len() > response.len();
    let fit = if is_request {
        fit_request(&CATALOG, key, version, &request, true, 0)
    } else {
        fit_response(&CATALOG, key, version, &response, true, 0)
    };
    let frame = if is_request { request } else { response };
    let endpoint = |host| SocketAddr::from((Ipv4Addr::new(10, 0, 0, host), 9092));
    let message = Message {
        envelope: Envelope {
            index: 1,
            time: Time::default(),
            connection: ConnectionId(1),
            client: endpoint(1),
            broker: endpoint(2),
            kind: MessageKind::Api { key: Some(key), version: Some(version), correlation: Some(7) },
            layout: fit.layout,
            assumed_version: None,
            inferred: false,
            missing: 0,
            stream_offset: 0,
            request: None,
            expected_correlation: None,
            tls: None,
        },
        client_id: Some(b"client-1"),
        frame: &[],
        packets: &[1, 2, 3],
        chunks: &[],
        unmasked: None,
        topics: &TOPICS,
        names: &NAMES,
    };
    (frame, message)
}

#[divan::bench(args = KINDS)]
fn decode_only(bencher: Bencher, kind: Kind) {
    let (frame, message) = message(kind);
    bencher
        .counter(BytesCount::of_slice(&frame))
        .bench_local(|| dissect(&message.layout, black_box(&frame), &mut NullVisitor));
}

#[divan::bench(args = KINDS)]
fn decode_to_tree(bencher: Bencher, kind: Kind) {
    let (frame, message) = message(kind);
    bencher.counter(BytesCount::of_slice(&frame)).bench_local(|| {
        let mut tree = Tree::with_options(DecodeOptions::new(&CATALOG));
        dissect(&message.layout, black_box(&frame), &mut tree);
        tree
    });
}

#[divan::bench(args = KINDS)]
fn decode_to_ndjson(bencher: Bencher, kind: Kind) {
    let (frame, message) = message(kind);
    let mut line = Vec::new();
    let mut writer = NdjsonWriter::new(DecodeOptions::new(&CATALOG));
    bencher.counter(BytesCount::of_slice(&frame)).bench_local(|| {
        line.clear();
        writer.message(&mut line, &Message { frame: black_box(&frame), ..message });
    });
}

/// Generates a 3 MB capture.
fn capture(mix: &str) -> Vec<u8> {
    #[derive(Parser)]
    struct Arguments {
        #[command(flatten)]
        options: clients::Options,
    }
    let arguments = Arguments::parse_from(["capture", "--size", "3MB", "--mix", mix]);
    let mut bytes = Vec::new();
    clients::generate(&arguments.options, &mut bytes).expect("a capture");
    bytes
}

#[divan::bench(args = MIXES)]
fn read_packets(bencher: Bencher, mix: &str) {
    let capture = capture(mix);
    bencher.counter(BytesCount::of_slice(&capture)).bench_local(|| {
        let mut reader = CaptureReader::new(black_box(&*capture)).expect("a capture");
        let mut bytes = 0;
        while let Ok(Some(packet)) = reader.next() {
            bytes += segment(&packet).map_or(0, |segment| segment.payload.len());
        }
        bytes
    });
}

#[divan::bench(args = MIXES)]
fn reassemble(bencher: Bencher, mix: &str) {
    let capture = capture(mix);
    bencher.counter(BytesCount::of_slice(&capture)).bench_local(|| {
        let mut reader = CaptureReader::new(black_box(&*capture)).expect("a capture");
        let mut reassembler = Reassembler::new(Limits::default());
        let mut count = Count::default();
        while let Ok(Some(packet)) = reader.next() {
            if let Ok(segment) = segment(&packet) {
                reassembler.push(&segment, &mut count);
            }
        }
        reassembler.finish(&mut count);
        count.bytes
    });
}

#[divan::bench(args = MIXES)]
fn find_messages(bencher: Bencher, mix: &str) {
    let capture = capture(mix);
    bencher.counter(BytesCount::of_slice(&capture)).bench_local(|| {
        let mut reader = CaptureReader::new(black_box(&*capture)).expect("a capture");
        let mut session = MessageReader::new(&CATALOG, Options::default(), Count::default());
        while let Ok(Some(packet)) = reader.next() {
            session.packet(&packet);
        }
        session.finish();
        session.sink().messages
    });
}

/// Counts stream bytes and messages.
#[derive(Default)]
struct Count {
    bytes: usize,
    messages: usize,
}

impl StreamSink for Count {
    fn open(&mut self, _: &Connection) {}

    fn data(&mut self, _: &Connection, _: Direction, bytes: &[u8], _: Origin) {
        self.bytes += bytes.len();
    }

    fn gap(&mut self, _: &Connection, _: Direction, _: Gap) {}

    fn close(&mut self, _: &Connection, _: End) {}
}

impl<'p> MessageSink<'p> for Count {
    fn message(&mut self, _: &Message<'_, 'p>) {
        self.messages += 1;
    }
}
