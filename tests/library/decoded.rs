//! Decodes captures with the library, as `export` does.

use std::io::Cursor;

use kafkascope_formats::ndjson::NdjsonWriter;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::json::Json;
use kafkascope_testing::lines;
use kafkascope_traffic::capture::{Captures, PacketCounters, Reread};
use kafkascope_traffic::conversation::{Message, MessageReader, MessageSink, Options};
use kafkascope_traffic::stream;

/// The contents of one or more captures.
pub(crate) struct Decoded {
    /// Messages, as printed by `export --show-secrets`.
    pub(crate) messages: Vec<Json>,
    pub(crate) packets: PacketCounters,
    pub(crate) streams: stream::Counters,
    /// Number of errors while reading the captures.
    pub(crate) damages: usize,
}

/// Decodes captures, merged by time, with the contents of a key log.
pub(crate) fn decode(catalog: &Catalog, files: Vec<Vec<u8>>, options: Options, log: &[u8]) -> Decoded {
    struct Lines<'p>(NdjsonWriter<'p>, Vec<u8>);
    impl<'p> MessageSink<'p> for Lines<'p> {
        fn message(&mut self, message: &Message<'_, 'p>) {
            self.0.message(&mut self.1, message);
        }
    }
    let mut captures = Captures::new();
    for file in files {
        captures.add_stream("-", Cursor::new(file), Reread::No).unwrap();
    }
    let sink =
        Lines(NdjsonWriter::new(DecodeOptions { show_secrets: true, ..DecodeOptions::new(catalog) }), Vec::new());
    let mut reader = MessageReader::new(catalog, options, sink);
    reader.use_overlap(captures.overlap());
    if !log.is_empty() {
        reader.learn(log);
    }
    let mut damages = 0;
    loop {
        match captures.next() {
            Ok(Some(packet)) => reader.packet(&packet),
            Ok(None) => break,
            Err(_) => damages += 1,
        }
    }
    reader.finish();
    let (packets, streams) = (reader.packets(), *reader.streams());
    Decoded { messages: lines(&reader.sink().1), packets, streams, damages }
}
