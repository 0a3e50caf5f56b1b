//! From captures to output, on all cores.
//!
//! One thread reads packets, reassembles streams and pairs requests with responses. It copies the messages into
//! batches, which worker threads render; the results are merged in capture order. What a command does with messages is
//! a [`Report`]. The output doesn't depend on the number of threads, and memory is bounded: a fixed number of batches
//! is in flight, and a large result waits for its turn before it grows further. [`pool`] explains why no wait lasts forever.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]
#![allow(rustdoc::private_intra_doc_links, reason = "its documentation is read with the private items")]

mod batch;
mod budget;
mod collector;
mod countdown;
mod coverage;
mod feed;
mod filtering;
mod inflating;
mod late_names;
mod ordered;
pub mod pool;
mod reader;
mod relay;
mod rendering;
mod selection;

use std::io;
use std::num::NonZeroUsize;
use std::sync::Arc;

pub use budget::Budget;
pub use countdown::{Count, Countdown};
pub use coverage::Limit;
pub use feed::{Feed, run_fed};
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{FaultSummary, TopicNames};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::{LeafFilter, Matcher, OmissionCounter, Omissions, RowFilter};
use kafkascope_query::history::{History, NewBatchOutcomes};
use kafkascope_traffic::capture::{Captures, Damage, Notice, PacketCounters, PayloadCounters};
pub use kafkascope_traffic::conversation::UNKNOWN_PROTOCOL;
use kafkascope_traffic::conversation::{self, Event, Message, OpenRequests, ProxyCounters};
use kafkascope_traffic::stream::{self, KeyLog, Spans, TlsCounters, Transport};
pub use late_names::{Early, Inferred, Inferrer, LateNameCounter, Missed};
pub use ordered::fill_in_order;
pub use relay::run_relayed;
pub use selection::{Numbers, Selection};

/// What a command does with the messages of a capture.
pub trait Report<'p> {
    /// Does the work that can be done on any thread.
    type Renderer: Renderer<'p>;

    /// Called once, with the time of the first packet, before anything else.
    fn start(&mut self, time: Time) {
        let _ = time;
    }

    /// What the filter selects.
    fn unit(&self) -> Unit {
        Unit::Messages
    }

    /// See [`Renderer::SEARCHES_REPAIRS`]. A report overrides this if it depends on its options.
    fn searches_repairs(&self) -> bool {
        Self::Renderer::SEARCHES_REPAIRS
    }

    /// How much it may render at the same time. A report overrides this if it depends on its options.
    fn budget(&self) -> Budget {
        if Self::Renderer::BUILDS_TREES { Budget::TREES } else { Budget::USUAL }
    }

    /// Creates the renderer of one thread.
    fn renderer(&self) -> Self::Renderer;

    /// Adds rendered messages, in capture order.
    fn merge(&mut self, part: &mut <Self::Renderer as Renderer<'p>>::Part) -> io::Result<()>;

    /// Whether it needs [`Report::transport`].
    fn needs_transports(&self) -> bool {
        false
    }

    /// Set if it only keeps the last two periods of this many nanoseconds. The states of connections then do the same.
    fn period(&self) -> Option<i64> {
        None
    }

    /// If it has a period: called at the start of each second of the capture, when all messages so far were merged.
    fn tick(&mut self, time: Time) -> io::Result<()> {
        let _ = time;
        Ok(())
    }

    /// Whether it needs [`Report::open_requests`].
    fn follows_open_requests(&self) -> bool {
        false
    }

    /// Called several times a second while live traffic has unanswered requests, and once after that. All messages so far
    /// were merged.
    fn open_requests(&mut self, open: &OpenRequests) -> io::Result<()> {
        let _ = open;
        Ok(())
    }

    /// Adds the state of a connection, regardless of filters.
    fn transport(&mut self, transport: Arc<Transport>) -> io::Result<()> {
        let _ = transport;
        Ok(())
    }

    /// Says after the last packet until when each connection was captured.
    fn spans(&mut self, spans: Arc<Spans>) {
        let _ = spans;
    }

    /// Gives the names of topics after the last packet. A capture may have appended some after its last message.
    fn last_topics(&mut self, topics: TopicNames) {
        let _ = topics;
    }

    /// Adds a DNS or ICMP packet, if it [needs transports](Report::needs_transports).
    fn notice(&mut self, notice: Notice) -> io::Result<()> {
        let _ = notice;
        Ok(())
    }

    /// Called when everything that was merged ends with a complete message.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }

    /// Whether it keeps its first lines from a terminal until it knows the widths of their columns.
    fn is_holding_lines(&self) -> bool {
        false
    }

    /// Writes the lines that it [holds](Report::is_holding_lines), because a person has waited long enough for them.
    fn release_lines(&mut self) -> io::Result<()> {
        Ok(())
    }

    /// Whether the rest of the capture isn't needed.
    fn is_done(&self) -> bool {
        false
    }

    /// Called once, after everything was merged.
    fn finish(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// What a report consists of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// It gets the messages that match the filter.
    Messages,
    /// It gets these and all requests, because messages inherit values from requests that aren't selected.
    MessagesAndRequests,
    /// It gets the messages in which records may match, with their history. Its filter has to be one for records or batches.
    Records,
    /// It gets all messages, because its models also learn from those that don't match. They have their history if
    /// `needs_history`. Its rows are topics and partitions, unless it `counts_records`.
    Partitions { needs_history: bool, counts_records: bool },
    /// It gets all messages, and applies the filter itself. Their history has the offsets of produced batches.
    Exchanges,
}

/// What is known about the partitions and records of a message.
#[derive(Debug, Clone, Copy, Default)]
pub struct Rows<'r> {
    /// Whether the message as a whole matches the filter. Not for [`Unit::Records`].
    pub is_match: bool,
    pub filter: RowFilter<'r>,
    pub history: Option<&'r History>,
    /// Set if the filter has conditions on the rows of the table of fields.
    pub leaves: Option<&'r LeafFilter<'r>>,
}

impl Rows<'_> {
    /// All that is known if a report consists of [`Unit::Messages`].
    #[inline]
    pub fn of_match() -> Self {
        Self { is_match: true, ..Self::default() }
    }
}

/// Renders messages on one thread.
pub trait Renderer<'p>: Send {
    /// Rendered messages: text, rows or counts.
    type Part: Part;

    /// Whether it searches malformed messages for repairs, as summaries and models do. These searches have a budget.
    const SEARCHES_REPAIRS: bool = false;

    /// Whether it holds a message's whole tree, which is many times as large. It then gets a smaller [`Budget`].
    const BUILDS_TREES: bool = false;

    /// Appends a message to `part`, and returns its faults for the closing summary: `FaultSummary::default()` if the
    /// message wasn't decoded.
    ///
    /// `flush` empties a large part. Call it now and then if the result can be much larger than the message.
    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        part: &mut Self::Part,
        flush: &mut dyn FnMut(&mut Self::Part),
    ) -> FaultSummary;

    /// Renders what happened between messages. Filters and selections don't apply. A request without a response was
    /// passed to [`Renderer::message`] before if it was selected, maybe on another thread.
    fn event(&mut self, event: &Event, part: &mut Self::Part) {
        let _ = (event, part);
    }

    /// Renders the comment of a packet.
    fn comment(&mut self, text: &str, part: &mut Self::Part) {
        let _ = (text, part);
    }
}

/// Rendered messages.
pub trait Part: Default + Send {
    /// Approximate size in memory.
    fn size(&self) -> usize;
}

/// What the elements refer to isn't counted.
impl<T: Send> Part for Vec<T> {
    fn size(&self) -> usize {
        size_of_val(self.as_slice())
    }
}

/// Where messages come from.
pub enum Input<'a, 'p> {
    Captures(Box<CaptureInput<'p>>),
    Messages(MessageInput<'a, 'p>),
}

impl<'p> Input<'_, 'p> {
    pub fn filter(&self) -> Option<&Matcher<'p>> {
        if let Self::Captures(input) = self { input.filter.as_ref() } else { None }
    }

    /// Where the filter counts what it leaves out.
    pub fn omissions(&self) -> Option<Arc<OmissionCounter>> {
        self.filter()?.filter().omissions().cloned()
    }

    /// Removes the filter, for reports that apply it to exchanges.
    pub fn take_filter(&mut self) -> Option<Matcher<'p>> {
        if let Self::Captures(input) = self { input.filter.take() } else { None }
    }

    /// Removes the limit on the number of messages, for reports that count something else.
    pub fn take_count(&mut self) -> u64 {
        if let Self::Captures(input) = self { input.selection.take_count() } else { u64::MAX }
    }

    /// Renders all messages in order on one thread, for renderers that count their rows.
    pub fn use_one_thread(&mut self) {
        match self {
            Self::Captures(input) => input.jobs = NonZeroUsize::MIN,
            Self::Messages(input) => input.jobs = NonZeroUsize::MIN,
        }
    }

    /// Removes the selection by numbers, for reports that apply it to exchanges.
    pub fn take_numbers(&mut self) -> Vec<Numbers> {
        if let Self::Captures(input) = self { input.selection.take_numbers() } else { Vec::new() }
    }

    /// Threads that render.
    pub fn jobs(&self) -> NonZeroUsize {
        match self {
            Self::Captures(input) => input.jobs,
            Self::Messages(input) => input.jobs,
        }
    }

    /// Only messages that match a filter are processed.
    pub fn is_filtered(&self) -> bool {
        self.filter().is_some()
    }

    /// The number of messages is limited.
    pub fn is_counted(&self) -> bool {
        matches!(self, Self::Captures(input) if input.selection.is_counted())
    }

    /// Only messages with certain numbers are processed.
    pub fn has_numbers(&self) -> bool {
        matches!(self, Self::Captures(input) if input.selection.has_numbers())
    }
}

/// Messages that were found before, to be processed again.
pub struct MessageInput<'a, 'p> {
    pub catalog: &'p Catalog,
    /// Time of the first packet.
    pub start: Option<Time>,
    /// What else happened, each with the number of the next message.
    pub events: Vec<(u64, Event)>,
    /// Threads that render.
    pub jobs: NonZeroUsize,
    /// Finds the offsets and fates of batches. Reports of records need it.
    pub batch_outcomes: Option<NewBatchOutcomes>,
    /// Passes messages to a function, in order, until it returns false.
    pub read: Box<MessageSource<'a, 'p>>,
}

pub(crate) type MessageSource<'a, 'p> = dyn FnOnce(&mut dyn FnMut(&Message<'_, 'p>) -> bool) + 'a;

/// Captures to read, and how.
pub struct CaptureInput<'p> {
    pub captures: Captures,
    pub catalog: &'p Catalog,
    pub options: conversation::Options,
    pub keys: KeyLog,
    /// What is known before the first message.
    pub topics: TopicNames,
    pub selection: Selection,
    /// Selects messages by their properties and contents.
    pub filter: Option<Matcher<'p>>,
    /// Threads that render.
    pub jobs: NonZeroUsize,
    /// Finds the offsets and fates of batches. Reports of records need it.
    pub batch_outcomes: Option<NewBatchOutcomes>,
    /// Counts what a stream has judged or shown before it knew enough.
    pub late_names: Option<LateNameCounter<'p>>,
    /// Damage that the caller found when it looked for the first packet.
    pub early_damage: Vec<Damage>,
    /// Called for each damaged region of a capture.
    pub on_damage: Box<dyn FnMut(&Damage) + 'p>,
}

impl<'p> CaptureInput<'p> {
    /// Reads all messages on one thread. It knows no keys or topics in advance, and ignores damage.
    pub fn new(captures: Captures, catalog: &'p Catalog) -> Self {
        Self {
            captures,
            catalog,
            options: conversation::Options::default(),
            keys: KeyLog::default(),
            topics: TopicNames::default(),
            selection: Selection::new(Vec::new(), None),
            filter: None,
            jobs: NonZeroUsize::MIN,
            batch_outcomes: None,
            late_names: None,
            early_damage: Vec::new(),
            on_damage: Box::new(|_| ()),
        }
    }
}

/// Counters for the closing summary.
#[derive(Debug, Default)]
pub struct Summary {
    /// The time of the first packet.
    pub start: Option<Time>,
    pub packets: PacketCounters,
    pub streams: stream::Counters,
    pub messages: conversation::Counters,
    pub tls: TlsCounters,
    pub proxies: ProxyCounters,
    /// Messages on the second leg of a proxy.
    pub forwarded: u64,
    /// Packets that the capturing program dropped.
    pub drops: u64,
    /// Reports of damaged or truncated captures.
    pub input_errors: u64,
    /// Messages with faults.
    pub faulty: u64,
    /// Messages that were rendered in part because of a limit.
    pub limited: u64,
    /// Malformed messages that weren't searched for a repair, because there were too many.
    pub unsearched: u64,
    /// Connections by protocol that are not Kafka.
    pub other_protocols: Vec<(&'static str, u64)>,
    /// Open connections whose protocol isn't known yet.
    pub undecided: u64,
    /// Empty and cut packets.
    pub payloads: PayloadCounters,
    /// Pipes that weren't read to their end, because the user stopped that.
    pub interrupted_pipes: u64,
    /// The captures were not read to their end, because all selected messages were found.
    pub stopped_early: bool,
    /// A stream has ended at its [limit](Captures::end_at).
    pub is_at_limit: bool,
    /// Describes the selected messages that the captures don't have.
    pub unavailable: Option<String>,
    /// Why the filter matched nothing, if it didn't.
    pub no_match: Option<String>,
    /// What the filter couldn't search. Whoever has made it count them fills this in.
    pub omissions: Omissions,
    /// The names of topics after the last message of captures.
    pub topics: TopicNames,
    /// What a stream has judged or shown without a name that came later.
    pub missed: Missed,
    /// A process was asked for that the user wasn't permitted to see while capturing.
    pub has_hidden_processes: bool,
    /// Names the chosen fields that had no values, or lacked some of them.
    pub empty_fields: Option<String>,
    /// Says how many cells a table had to change, and where their exact values are.
    pub changed_cells: Option<String>,
    /// Says that a limit on the number of messages, or a filter on responses, has left out rows.
    pub uncounted_rows: Option<String>,
    /// What there was too much of to keep track.
    pub limits: Vec<&'static str>,
}

/// The note for [`Summary::has_hidden_processes`].
pub const HIDDEN_PROCESSES: &str = "some clients have no pid and process for lack of permission; capture as their user or as root, outside of a container";

/// Size from which a part is merged before it grows further.
pub const LARGE: usize = 1 << 20;

/// Reads messages and adds them to a report.
///
/// # Errors
/// When the report can't be written.
pub fn run<'p>(mut input: Input<'_, 'p>, report: &mut impl Report<'p>) -> io::Result<Summary> {
    let start = reader::start(&mut input);
    if let Some(time) = start.time {
        report.start(time);
    }
    let (jobs, filter) = (input.jobs(), input.take_filter());
    rendering::run(
        report,
        jobs,
        filter,
        Box::new(|destination, filter| reader::read(input, start, filter, destination)),
    )
}
