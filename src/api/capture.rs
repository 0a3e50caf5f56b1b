//! The messages of capture files.

use std::collections::VecDeque;
use std::fmt;
use std::io::Read;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use kafkascope_base::threads::Refused;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{Cut, MessageLayout, TopicNames};
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::{self, MessageKind, MessageReader, MessageSink, Options};
use kafkascope_traffic::losses::{Loss, Totals};
use kafkascope_traffic::reading::{PacketSink, Reading, Step};
use kafkascope_traffic::stream::KeyLog;
use kafkascope_traffic::topic_sources;

use super::{Error, Message, RecordSchemas, SCHEMAS};

/// A capture file, read as an iterator over its Kafka messages.
///
/// pcap, pcapng and snoop are supported, also compressed with gzip, zstd or lz4. TCP streams are reassembled, and
/// Kafka is detected by content, on any port. Memory use doesn't depend on the size of the file.
///
/// ```
/// for message in kafkascope::Capture::open("captures/tour.pcapng")? {
///     let message = message?;
///     println!("{} {} -> {}: {:?}", message.time, message.client, message.broker, message.decoded.api());
/// }
/// # Ok::<_, kafkascope::Error>(())
/// ```
///
/// Each damaged part of the file is reported once as [`Error::Damaged`]. Ignore the error to continue after it.
/// Traffic that can't be read, such as TLS without its keys, is no error: [`Capture::missing`] names it.
pub struct Capture {
    pub(super) reading: Reading<'static, Queue>,
    /// TLS secrets, until they are passed on before the first packet.
    pub(super) keys: Option<KeyLog>,
    pub(super) schemas: Option<RecordSchemas>,
    pub(super) has_started: bool,
    is_finished: bool,
    /// The number of damaged parts so far.
    input_errors: u64,
    #[cfg(feature = "analysis")]
    pub(super) filter: Option<kafkascope_query::filter::Filter>,
    /// With a filter, this has taken over the packets of `reading`.
    #[cfg(feature = "analysis")]
    pub(super) matches: Option<super::stream::Stream<CapturedMessage>>,
}

/// A message and where it was seen.
#[derive(Debug, Clone)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct CapturedMessage {
    /// Number of the message in the capture, from 1. `kafkascope list` shows the same number.
    pub number: u64,
    /// Capture time of its last byte.
    pub time: Time,
    /// Number of the TCP connection in the capture, from 1.
    pub connection: u64,
    /// Address of the client.
    pub client: SocketAddr,
    /// Address of the broker.
    pub broker: SocketAddr,
    /// For a response: number of its request, if that was captured.
    pub request: Option<u64>,
    /// For a response: time since the last byte of its request, if that was captured.
    pub latency: Option<Duration>,
    /// Number of bytes that are missing. Only the bytes before them are decoded.
    pub missing: u64,
    /// The missing bytes were never sent, because the connection was closed. Otherwise, the capture lacks them.
    pub cut_off: bool,
    /// It is between a proxy and the broker, and the capture also has the client's connection to that proxy. Skip such
    /// messages to count each exchange once.
    pub forwarded: bool,
    /// It was encoded from Kafka's request log, which has left out the records of the real message.
    pub lacks_records: bool,
    /// It has a topic id whose name was inferred from fetches and commits, because a filter asks for topics.
    pub topic_inferred: bool,
    /// The request or response.
    pub decoded: Message,
}

impl Capture {
    /// Opens a capture file.
    ///
    /// # Errors
    /// If the file can't be opened or isn't a capture.
    pub fn open(path: impl AsRef<Path>) -> Result<Self, Error> {
        Self::merge([path])
    }

    /// Opens several capture files, and reads them as one, in the order of time. They may be the parts of a rotated
    /// capture, or come from several hosts. A packet that is in more than one counts once.
    ///
    /// ```
    /// let capture = kafkascope::Capture::merge(["captures/44-java-none.pcap", "captures/44-java-txn.pcap"])?;
    /// println!("{} messages", capture.count());
    /// # Ok::<_, kafkascope::Error>(())
    /// ```
    ///
    /// # Errors
    /// As [`Capture::open`].
    pub fn merge<P: AsRef<Path>>(paths: impl IntoIterator<Item = P>) -> Result<Self, Error> {
        let mut packets = Captures::new();
        for path in paths {
            packets.add_file(path.as_ref(), Reread::No)?;
        }
        Ok(Self::new(packets))
    }

    /// Reads a capture from a pipe or any other source.
    ///
    /// # Errors
    /// If it can't be read or isn't a capture.
    pub fn from_reader(reader: impl Read + Send + 'static) -> Result<Self, Error> {
        let mut packets = Captures::new();
        packets.add_stream("capture", reader, Reread::No)?;
        Ok(Self::new(packets))
    }

    fn new(packets: Captures) -> Self {
        let messages = MessageReader::new(&SCHEMAS, Options::default(), Queue::default());
        let reading = Reading::new(packets, messages);
        Self {
            reading,
            keys: Some(KeyLog::default()),
            schemas: None,
            has_started: false,
            is_finished: false,
            input_errors: 0,
            #[cfg(feature = "analysis")]
            filter: None,
            #[cfg(feature = "analysis")]
            matches: None,
        }
    }

    /// Decrypts TLS connections with the secrets in a key log file (`SSLKEYLOGFILE` format). Secrets stored in a
    /// pcapng file are used in any case.
    ///
    /// ```
    /// let capture = kafkascope::Capture::open("captures/44-kafkajs-tls13-chacha.pcap")?
    ///     .with_key_log("captures/44-kafkajs-tls13-chacha.keylog")?;
    /// assert!(capture.count() > 0);
    /// # Ok::<_, kafkascope::Error>(())
    /// ```
    ///
    /// # Errors
    /// If the file can't be read, or messages were read already with a filter.
    pub fn with_key_log(mut self, path: impl AsRef<Path>) -> Result<Self, Error> {
        #[cfg(feature = "analysis")]
        if self.filter.is_some() {
            self.check_unread()?;
        }
        let path = path.as_ref();
        let keys = self.keys.get_or_insert_default();
        keys.add_file(path).map_err(|error| match error.downcast::<Refused>() {
            // A pipe is read on a thread of its own.
            Ok(refused) => refused.into(),
            Err(source) => Error::KeyLog { path: path.to_owned(), source },
        })?;
        Ok(self)
    }

    /// Decodes the keys and values of records in all messages, as [`Message::with_schemas`] does.
    #[must_use]
    pub fn with_schemas(self, schemas: &RecordSchemas) -> Self {
        Self { schemas: Some(schemas.clone()), ..self }
    }

    /// What was skipped or lost, such as `1 TLS connection not decrypted`, in the words of `kafkascope check`. It is empty
    /// if no message can be missing. It is `None` until the capture has been read, so iterate over `&mut capture`.
    ///
    /// ```
    /// let mut capture = kafkascope::Capture::open("captures/44-kafkajs-tls13-chacha.pcap")?;
    /// assert_eq!(capture.by_ref().count(), 0);
    /// assert!(capture.missing().unwrap()[0].ends_with("not decrypted"));
    /// # Ok::<_, kafkascope::Error>(())
    /// ```
    pub fn missing(&self) -> Option<Vec<String>> {
        #[cfg(feature = "analysis")]
        if let Some(matches) = &self.matches {
            let summary = matches.summary.as_ref()?;
            return Some(summary.totals().losses().filter_map(Loss::note).chain(summary.missed.note()).collect());
        }
        Some(self.totals()?.losses().filter_map(Loss::note).collect())
    }

    fn totals(&self) -> Option<Totals> {
        let Reading { captures, messages: reader, .. } = &self.reading;
        self.is_finished.then(|| Totals {
            packets: reader.packets(),
            streams: *reader.streams(),
            messages: reader.counters(),
            tls: reader.tls(),
            drops: captures.drops(),
            input_errors: self.input_errors,
            interrupted_pipes: captures.interrupted_pipes(),
        })
    }

    /// Processes the next packet, or the buffered data after the last one.
    fn advance(&mut self) -> Result<(), Error> {
        if let Some(keys) = self.keys.take() {
            if !std::mem::replace(&mut self.has_started, true) {
                let topics = topic_names(&self.reading.captures, &keys);
                self.reading.messages.use_topics(&topics);
            }
            self.reading.messages.use_keys(keys);
        }
        match self.reading.step() {
            Step::Packet | Step::Waiting { .. } | Step::Quiet => {}
            Step::Damage(damage) => {
                self.input_errors += 1;
                return Err((*damage).into());
            }
            Step::End => self.is_finished = true,
        }
        Ok(())
    }

    fn next_message(&mut self) -> Option<Result<CapturedMessage, Error>> {
        #[cfg(feature = "analysis")]
        if self.filter.is_some() {
            return self.next_match();
        }
        loop {
            if let Some(message) = self.reading.messages.sink().0.pop_front() {
                return Some(Ok(message));
            }
            if self.is_finished {
                return None;
            }
            if let Err(error) = self.advance() {
                return Some(Err(error));
            }
        }
    }
}

/// Without the key log and the buffered bytes, which are secret or may be.
impl fmt::Debug for Capture {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Capture")
            .field("has_started", &self.has_started)
            .field("missing", &self.missing())
            .finish_non_exhaustive()
    }
}

/// The names of topics that are stored in captures, or that the messages in their first `limit` bytes have.
fn topic_names(captures: &Captures, keys: &KeyLog) -> TopicNames {
    let stored = topic_sources::stored(captures);
    topic_sources::looking_ahead(&stored, captures, &SCHEMAS, &Options::default(), keys, topic_sources::MAX_AHEAD)
}

impl Iterator for Capture {
    type Item = Result<CapturedMessage, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        let mut next = self.next_message()?;
        if let Ok(message) = &mut next {
            message.decoded.schemas.clone_from(&self.schemas);
        }
        Some(next)
    }
}

/// Messages that are complete and not returned yet.
#[derive(Default)]
pub(super) struct Queue(VecDeque<CapturedMessage>);

impl PacketSink<'static> for Queue {}

impl MessageSink<'static> for Queue {
    fn message(&mut self, message: &conversation::Message<'_, 'static>) {
        self.0.push_back(CapturedMessage::new(message, message.layout));
    }
}

impl CapturedMessage {
    pub(super) fn new(message: &conversation::Message<'_, '_>, layout: MessageLayout<'static>) -> Self {
        let latency = message.latency().and_then(|latency| u64::try_from(latency).ok());
        Self {
            number: message.index,
            time: message.time,
            connection: message.connection.0,
            client: message.client,
            broker: message.broker,
            request: message.request.map(|request| request.request),
            latency: latency.map(Duration::from_nanos),
            missing: message.missing,
            cut_off: message.cut() == Some(Cut::Close),
            forwarded: message.is_forwarded(),
            lacks_records: message.lacks_records(),
            topic_inferred: false,
            decoded: Message {
                // The caller can still ask for secrets.
                frame: message.as_sent().frame.to_vec(),
                without_echoes: message.unmasked.map(|_| message.frame.to_vec()),
                layout,
                api_key: message.key(),
                version: message.version(),
                assumed_version: message.assumed_version,
                is_guessed: message.inferred,
                missing: message.missing,
                masked: 0,
                correlation_id: message.correlation(),
                client_id: message.client_id().map(|id| id.for_storage().to_vec()),
                topics: message.topics.clone(),
                is_sasl_token: message.kind == MessageKind::SaslToken,
                show_secrets: false,
                schemas: None,
            },
        }
    }
}
