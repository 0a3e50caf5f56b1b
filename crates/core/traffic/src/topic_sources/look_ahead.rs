//! Reads files a second time, only for the names of topics or for the brokers.
//!
//! That reader learns the same names in the same order as the main one will, so what it finds doesn't depend on when it
//! is asked, or by which thread. It doesn't start before an id without a name is to be shown or compared. Once it
//! has reached the end, the main reader takes its results, so that no batch is compared twice.

use std::{fmt, mem};

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{Contradiction, Evidence, LookAhead, NameHistory, TopicNames};
use kafkascope_protocol::protocol::Catalog;

use crate::capture::Captures;
use crate::conversation::{Message, MessageReader, MessageSink, Options};
use crate::reading::{PacketSink, Reading, Step};
use crate::stream::KeyLog;

/// Bytes at the start of the captures that are searched, so that the first line of a huge one doesn't take minutes.
pub const MAX_AHEAD: u64 = 4 << 30;
/// Bytes at the start that are searched while a person waits for the first line. They take about a tenth of a second.
pub const MAX_AHEAD_ON_TERMINAL: u64 = 64 << 20;
/// Bytes at the start that are compared with given names before these are used.
const VERIFIED: u64 = 8 << 20;

/// Returns names that look ahead in the first `limit` bytes of the captures, unless these are still arriving. `known` are the
/// given names.
pub fn looking_ahead(
    known: &TopicNames,
    captures: &Captures,
    catalog: &'static Catalog,
    options: &Options,
    keys: &KeyLog,
    limit: u64,
) -> TopicNames {
    if captures.opener().is_none() {
        return known.clone();
    }
    let settings = Settings { catalog, options: options.clone(), keys: keys.clone() };
    let mut known = known.fork();
    if known.version() > 0
        && let Some(captures) = captures.opener().and_then(|open| open())
    {
        NameReader::new(captures, settings.clone(), &known).read(VERIFIED, &|_| false);
        for contradiction in known.contradictions().into_iter().filter(Contradiction::has_same_id) {
            let (id, name) = contradiction.found;
            known.learn(id, name.as_bytes(), Evidence::Saved);
        }
    }
    // The first line of a longer capture must not wait for its end, so there the main reader learns brokers.
    if captures.length().is_some_and(|length| length <= limit) {
        known = learning_brokers_on_demand(&known, captures, catalog, options, keys);
    }
    known.looking_ahead(Ahead::new(captures, &settings, &known, limit))
}

/// Returns names whose reader doesn't learn brokers, unless the captures are still arriving. The first question about a broker
/// reads all of them once more.
pub fn learning_brokers_on_demand(
    known: &TopicNames,
    captures: &Captures,
    catalog: &'static Catalog,
    options: &Options,
    keys: &KeyLog,
) -> TopicNames {
    if captures.opener().is_none() {
        return known.clone();
    }
    let settings = Settings { catalog, options: options.clone(), keys: keys.clone() };
    known.leaving_brokers_to(Ahead::new(captures, &settings, known, u64::MAX))
}

struct Ahead {
    state: State,
    names: TopicNames,
    limit: u64,
}

enum State {
    Unopened(Box<dyn FnOnce() -> Option<NameReader> + Send>),
    Reading(Box<NameReader>),
    AtLimit,
    /// The captures have ended, or can't be opened again.
    Ended(Option<NameHistory>),
}

impl Ahead {
    fn new(captures: &Captures, settings: &Settings, known: &TopicNames, limit: u64) -> Self {
        let (open, settings, names) = (captures.opener(), settings.clone(), known.fork());
        let start = move || Some(NameReader::new(open?()?, settings, &names));
        Self { state: State::Unopened(Box::new(start)), names: known.fork(), limit }
    }
}

impl fmt::Debug for Ahead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ahead").finish_non_exhaustive()
    }
}

impl LookAhead for Ahead {
    fn read_until(&mut self, is_found: &dyn Fn(&TopicNames) -> bool) -> TopicNames {
        self.state = match mem::replace(&mut self.state, State::Ended(None)) {
            State::Unopened(open) => open().map_or(State::Ended(None), |reader| State::Reading(Box::new(reader))),
            opened => opened,
        };
        if let State::Reading(reader) = &mut self.state {
            self.names = reader.read(self.limit, is_found);
            if reader.reading.captures.offset() > self.limit && reader.is_finished {
                self.state = State::AtLimit;
            } else if reader.is_finished {
                self.state = State::Ended(reader.history());
            }
        }
        self.names.clone()
    }

    fn history(&self) -> Option<NameHistory> {
        if let State::Ended(history) = &self.state { history.clone() } else { None }
    }

    fn stopped_after(&self) -> Option<u64> {
        matches!(self.state, State::AtLimit).then_some(self.limit)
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
        let mut tried_version = None;
        while !self.is_finished {
            let names = self.reading.messages.topics();
            if tried_version != Some(names.version()) && is_found(names) {
                break;
            }
            tried_version = Some(names.version());
            // The main reader reports damage.
            let step = self.reading.step();
            self.has_lost_file |= matches!(&step, Step::Damage(damage) if damage.is_lost_file());
            self.is_finished = matches!(step, Step::End) || self.reading.captures.offset() > limit;
        }
        self.reading.messages.topics().clone()
    }

    /// `None` if it may have numbered messages differently than the main reader.
    fn history(&mut self) -> Option<NameHistory> {
        if self.has_lost_file {
            return None;
        }
        let messages = &mut self.reading.messages;
        Some(NameHistory {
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
