//! Reads files a second time, only for the names of topics.
//!
//! That reader learns the same names in the same order as the main one will, so what it finds doesn't depend on when it
//! is asked, or by which thread. It doesn't start before an id without a name is to be shown or compared. Once it
//! has reached the end, the main reader takes its results, so that no batch is compared twice.

use std::fmt;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{Evidence, LookAhead, NameHistory, TopicNames};
use kafkascope_protocol::protocol::Catalog;

use crate::capture::Captures;
use crate::conversation::{Message, MessageReader, MessageSink, Options};
use crate::reading::{PacketSink, Reading, Step};
use crate::stream::KeyLog;

/// Bytes at the start of the captures that are searched, so that the first line of a huge one doesn't take minutes.
pub const MAX_AHEAD: u64 = 4 << 30;
/// Bytes at the start that are compared with given names before these are used.
const VERIFIED: u64 = 8 << 20;

/// Returns names that look ahead in the captures, unless these are still arriving. `known` are the given ones.
pub fn looking_ahead(
    known: &TopicNames,
    captures: &Captures,
    catalog: &'static Catalog,
    options: &Options,
    keys: &KeyLog,
) -> TopicNames {
    let Some(open) = captures.opener() else { return known.clone() };
    let settings = Settings { catalog, options: options.clone(), keys: keys.clone() };
    let mut known = known.fork();
    if known.version() > 0
        && let Some(captures) = captures.opener().and_then(|open| open())
    {
        NameReader::new(captures, settings.clone(), &known).read(VERIFIED, &|_| false);
        for contradiction in known.contradictions().iter().filter(|it| it.given.0 == it.found.0) {
            known.learn(contradiction.found.0, contradiction.found.1.as_bytes(), Evidence::Stored);
        }
    }
    let names = known.fork();
    let start = Box::new(move || Some(NameReader::new(open()?, settings, &names)));
    known.looking_ahead(Ahead { start: Some(start), reader: None, names: known.fork(), history: None })
}

struct Ahead {
    start: Option<Box<dyn FnOnce() -> Option<NameReader> + Send>>,
    reader: Option<NameReader>,
    names: TopicNames,
    history: Option<NameHistory>,
}

impl fmt::Debug for Ahead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ahead").finish_non_exhaustive()
    }
}

impl LookAhead for Ahead {
    fn read_until(&mut self, is_found: &dyn Fn(&TopicNames) -> bool) -> TopicNames {
        if let Some(start) = self.start.take() {
            self.reader = start();
        }
        if let Some(reader) = &mut self.reader {
            self.names = reader.read(MAX_AHEAD, is_found);
            if reader.is_finished {
                self.history = reader.history();
                self.reader = None;
            }
        }
        self.names.clone()
    }

    fn history(&self) -> Option<NameHistory> {
        self.history.clone()
    }
}

/// How captures are read.
#[derive(Clone)]
pub(super) struct Settings {
    pub(super) catalog: &'static Catalog,
    pub(super) options: Options,
    pub(super) keys: KeyLog,
}

/// Reads captures for the names of their topics.
pub(super) struct NameReader {
    reading: Reading<'static, Progress>,
    is_finished: bool,
    /// A file has vanished, which the main reader may still have read.
    has_lost_file: bool,
}

/// A sink that discards messages.
#[derive(Default)]
struct Progress {
    latest: Time,
    /// See [`NameHistory::versions`].
    versions: Vec<(u64, u64)>,
}

impl MessageSink<'_> for Progress {
    fn message(&mut self, message: &Message<'_, '_>) {
        self.latest = self.latest.max(message.time);
        if self.versions.last().is_none_or(|(_, version)| *version != message.topics.version()) {
            self.versions.push((message.index, message.topics.version()));
        }
    }
}

impl PacketSink<'_> for Progress {}

impl NameReader {
    pub(super) fn new(captures: Captures, settings: Settings, known: &TopicNames) -> Self {
        let mut messages = MessageReader::new(settings.catalog, settings.options, Progress::default());
        messages.only_learn_names();
        messages.use_topics(known);
        messages.use_keys(settings.keys);
        Self { reading: Reading::new(captures, messages), is_finished: false, has_lost_file: false }
    }

    /// Reads on until the names are accepted, the captures end, or `limit` bytes of them are read.
    pub(super) fn read(&mut self, limit: u64, is_found: &dyn Fn(&TopicNames) -> bool) -> TopicNames {
        let mut tried = None;
        while !self.is_finished {
            let names = self.reading.messages.topics();
            if tried.replace(names.version()) != Some(names.version()) && is_found(names) {
                break;
            }
            // The main reader reports damage.
            let step = self.reading.step();
            self.has_lost_file |= matches!(&step, Step::Damage(damage) if damage.is_lost_file());
            self.is_finished = matches!(step, Step::End) || self.reading.captures.offset() > limit;
        }
        self.reading.messages.topics().clone()
    }

    /// `None` if it has stopped at [`MAX_AHEAD`], or may have numbered messages differently.
    fn history(&mut self) -> Option<NameHistory> {
        let Reading { captures, messages, .. } = &mut self.reading;
        (captures.offset() <= MAX_AHEAD && !self.has_lost_file).then(|| NameHistory {
            names: messages.topics().clone(),
            versions: messages.sink().versions.as_slice().into(),
            messages: messages.counters().messages,
        })
    }

    /// The time of the last message so far.
    pub(super) fn time(&mut self) -> Time {
        self.reading.messages.sink().latest
    }
}
