//! Compares messages read through an index with those of a single pass over the capture.

use std::fmt::Write;
use std::io::Cursor;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use kafkascope_formats::list::{ListOptions, ListWriter};
use kafkascope_formats::ndjson::NdjsonWriter;
use kafkascope_index::{Indexer, MessageBuffer, MessageIndex};
use kafkascope_protocol::dissect::{DecodeOptions, NullVisitor, TopicNames, dissect};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::key_log;
use kafkascope_traffic::capture::{Captures, Reread, Spool};
use kafkascope_traffic::conversation::{
    AnsweredRequest, Chunk, Envelope, Message, MessageReader, MessageSink, Options,
};
use kafkascope_traffic::stream::{KeyLog, TcpNumbers};

/// The path of one of the project's captures.
/// Captures as passed to a command.
#[derive(Debug, Clone)]
pub(crate) enum Input {
    Files(Vec<PathBuf>),
    Pipe(Vec<u8>),
    /// A pipe and a key log.
    #[allow(dead_code, reason = "only tests/library uses it")]
    WithKeys(Vec<u8>, PathBuf),
}

impl Input {
    fn keys(&self) -> KeyLog {
        let mut keys = KeyLog::default();
        let logs = match self {
            Self::Files(paths) => paths.iter().filter_map(|path| key_log(path)).collect(),
            Self::Pipe(_) => Vec::new(),
            Self::WithKeys(_, log) => vec![log.clone()],
        };
        for log in logs {
            keys.add_file(&log).unwrap();
        }
        keys
    }

    fn open(&self, reread: Reread) -> Captures {
        match self {
            Self::Files(paths) => Captures::open(paths, reread).unwrap(),
            Self::Pipe(bytes) | Self::WithKeys(bytes, _) => {
                let mut captures = Captures::new();
                captures.add_stream("-", Cursor::new(bytes.clone()), reread).unwrap();
                captures
            }
        }
    }
}

/// Formats messages with all their properties, for comparison.
struct Formatter<'p> {
    ndjson: NdjsonWriter<'p>,
    list: ListWriter<'p>,
}

impl<'p> Formatter<'p> {
    fn new(catalog: &'p Catalog) -> Self {
        Self {
            ndjson: NdjsonWriter::new(DecodeOptions { show_secrets: true, ..DecodeOptions::new(catalog) }),
            list: ListWriter::new(catalog, ListOptions::default()),
        }
    }

    /// The message's line in the list. Lines depend on previous ones.
    fn line(&mut self, message: &Message<'_, 'p>) -> Vec<u8> {
        let mut out = Vec::new();
        self.list.message(&mut out, message);
        out
    }

    fn text(&mut self, message: &Message<'_, 'p>) -> String {
        let mut out = Vec::new();
        self.ndjson.message(&mut out, message);
        let mut text = String::from_utf8(out).unwrap();
        let Message { frame, packets, chunks, .. } = *message;
        // TCP's numbers only serve to pair messages, so an index doesn't keep them.
        let chunks: Vec<_> = chunks.iter().map(|chunk| Chunk { tcp: TcpNumbers::NONE, ..*chunk }).collect();
        let Envelope { kind, layout, assumed_version, inferred, missing, request, tls, .. } = message.envelope;
        let plans = [layout.header, layout.body].map(|plan| plan.map(|plan| (&plan.name, plan.version)));
        let layout = (layout.side, plans, layout.has_size, layout.truncated);
        let expected = message.expected_correlation;
        let request = (request.map(|exchange| AnsweredRequest { tag: 0, ..exchange }), expected);
        let properties = (kind, layout, assumed_version, inferred, missing, packets, chunks, request, tls);
        write!(text, "{} {properties:?} ", message.time.nanoseconds()).unwrap();
        write!(text, "{:?} {:?} ", message.client_id(), message.connection).unwrap();
        text.extend(frame.iter().map(|byte| char::from(*byte)));
        text
    }
}

/// Formats all messages in a single pass: list line and text. All topic names in the capture are known from the start,
/// as they are when an index is read.
fn read_once(catalog: &Catalog, input: &Input) -> Vec<(Vec<u8>, String)> {
    let mut reader = MessageReader::new(catalog, Options::default(), Discard);
    read_all(&mut reader, input);
    let topics = reader.topics().clone();
    let collector = Collector { formatter: Formatter::new(catalog), topics, messages: Vec::new() };
    let mut reader = MessageReader::new(catalog, Options::default(), collector);
    read_all(&mut reader, input);
    std::mem::take(&mut reader.sink().messages)
}

fn read_all<'p, S: MessageSink<'p>>(reader: &mut MessageReader<'p, S>, input: &Input) {
    let mut captures = input.open(Reread::No);
    // Same order as in `Indexer`, so that locations are equal.
    let sources = captures.sources().len() as u16;
    reader.use_names(captures.names().clone());
    reader.keep_datagrams(Spool::new().unwrap(), sources);
    reader.keep_plaintext(Spool::new().unwrap(), sources + 1);
    reader.use_keys(input.keys());
    loop {
        match captures.next() {
            Ok(Some(packet)) => reader.packet(&packet),
            Ok(None) => break,
            Err(_damage) => {}
        }
    }
    reader.finish();
}

struct Discard;

impl MessageSink<'_> for Discard {
    fn message(&mut self, _: &Message<'_, '_>) {}
}

struct Collector<'p> {
    formatter: Formatter<'p>,
    topics: TopicNames,
    messages: Vec<(Vec<u8>, String)>,
}

impl<'p> MessageSink<'p> for Collector<'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        let message = Message { topics: &self.topics, ..*message };
        self.messages.push((self.formatter.line(&message), self.formatter.text(&message)));
    }
}

pub(crate) fn build_index<'p>(catalog: &'p Catalog, input: &Input) -> MessageIndex<'p> {
    index_with(catalog, input, Options::default())
}

pub(crate) fn index_with<'p>(catalog: &'p Catalog, input: &Input, options: Options) -> MessageIndex<'p> {
    let index = MessageIndex::new(catalog);
    let indexer = Indexer::new(&index, input.open(Reread::Yes), options);
    indexer.with_keys(input.keys()).run(&AtomicBool::new(false));
    index
}

/// Checks that an index has the same messages as a single pass. Returns their number.
pub(crate) fn compare(catalog: &Catalog, input: &Input) -> u64 {
    let expected = read_once(catalog, input);
    let index = build_index(catalog, input);
    assert_eq!(index.len(), expected.len() as u64);
    assert_eq!(index.status().conversation.messages, index.len());
    assert!(index.status().finished);
    let (mut formatter, mut buffer) = (Formatter::new(catalog), MessageBuffer::default());
    for (number, (line, expected)) in (1..).zip(&expected) {
        let message = index.message(number, &mut buffer).unwrap();
        let text = formatter.text(&message);
        assert!(text == *expected, "{input:?}\n{text}\n{expected}");
        assert!(formatter.line(&message) == *line);
        let entry = index.entry(number).unwrap();
        assert_eq!((entry.index, entry.time, entry.connection), (number, message.time, message.connection));
        assert_eq!((entry.side, entry.size, entry.missing), (message.side(), message.size(), message.missing));
        let request = message.request.map(|exchange| exchange.request);
        assert_eq!((entry.inferred, entry.request), (message.inferred, request));
        // An index verifies batches, but doesn't open them.
        let is_faulty = has_fault(&message) || text.contains("\"_crcValid\":false");
        assert_eq!(entry.has_faults, text.contains("\"expected\":") && is_faulty, "{text}");
        if let Some(request) = entry.request {
            assert_eq!(index.counterpart(number), Some(request));
            assert_eq!(index.counterpart(request), Some(number));
        }
    }
    // In any order, with a buffer that held larger messages before.
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..expected.len().min(200) {
        let number = random.u64(1..=index.len());
        let text = formatter.text(&index.message(number, &mut buffer).unwrap());
        assert_eq!(text, expected[number as usize - 1].1);
    }
    assert!(index.message(0, &mut buffer).is_err() && index.message(index.len() + 1, &mut buffer).is_err());
    index.len()
}

fn has_fault(message: &Message<'_, '_>) -> bool {
    dissect(&message.layout, message.frame, &mut NullVisitor).faults > 0
}
