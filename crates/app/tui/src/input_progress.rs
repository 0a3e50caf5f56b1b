//! The input of a document: it fills the index, and knows how far that has got.

mod lag;
mod rate;
mod repaint;
mod source_state;

use std::sync::Arc;
use std::time::{Duration, Instant};

use kafkascope_index::{CatchUp, Status};
use kafkascope_live::{Backlog, RelayState};
use kafkascope_traffic::capture::{Captures, Flow, InputDescription, Notice, NoticeKind};

use self::lag::Lag;
use self::rate::Rate;
use self::repaint::Repaint;
use self::source_state::{Change, SourceState};
use crate::clock::Clock;
use crate::document::{InputControl, InputOptions, OpenInput};
use crate::jobs::task::INDEXING;
use crate::jobs::worker::{Worker, Workers};
use crate::topic_brokers::TopicBrokers;
use crate::{Index, Subject};

pub(crate) struct InputProgress {
    pub(crate) index: Arc<Index>,
    subject: Subject,
    workers: Workers,
    indexer: Worker<OpenInput, ()>,
    /// Where the names of its topics can be asked for.
    topic_brokers: Option<Arc<dyn TopicBrokers>>,
    watcher: Worker<(), Change>,
    control: Option<Arc<dyn InputControl>>,
    latest: Snapshot,
    /// What is shown instead while the display is paused.
    paused: Option<Snapshot>,
    /// When the index was last found changed.
    last_change: Option<Instant>,
    source: SourceState,
    rate: Option<Rate>,
    lag: Lag,
    /// The user was told that the disk takes no more packets.
    has_reported_disk: bool,
    repaint: Repaint,
}

/// The index at one moment. Keys apply to this, so that they mean what is on the screen.
#[derive(Debug, Clone, Default)]
struct Snapshot {
    /// The count of its notifier.
    changes: u64,
    status: Status,
    messages: u64,
    packets: u64,
}

/// What an update has found.
#[derive(Debug, Default)]
pub(crate) struct News {
    pub(crate) error: Option<String>,
    /// Another program may have written to the terminal.
    pub(crate) needs_repaint: bool,
}

/// A request for the messages that wait for missing bytes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CatchingUp {
    request: CatchUp,
    since: Instant,
}

/// An indexer that neither answers a [`CatchingUp`] nor reads on in this time is blocked.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);
/// Minimum time between two snapshots while messages keep arriving.
const INTERVAL: Duration = Duration::from_millis(100);
/// Minimum time between two snapshots while the user waits for the first message.
const FIRST_INTERVAL: Duration = Duration::from_millis(10);

impl InputProgress {
    pub(crate) fn new(index: Arc<Index>, subject: &Subject, options: InputOptions, workers: &Workers) -> Self {
        let topic_brokers = options.brokers.clone();
        let indexer = workers.add(INDEXING, move |index, input: OpenInput, context| {
            options.index(index, input, &context.cancelled);
        });
        Self {
            index,
            subject: subject.clone(),
            workers: workers.clone(),
            indexer,
            topic_brokers,
            watcher: source_state::watch(subject, workers),
            control: None,
            latest: Snapshot::default(),
            paused: None,
            last_change: None,
            source: SourceState::read(subject, false),
            rate: None,
            lag: Lag::default(),
            has_reported_disk: false,
            repaint: Repaint::default(),
        }
    }

    /// Starts to fill the index, or records why that isn't possible.
    pub(crate) fn start(&mut self, captures: Result<Box<Captures>, String>, control: Option<Arc<dyn InputControl>>) {
        self.control = control;
        match captures {
            Ok(captures) => {
                self.latest.status.input = captures.description();
                self.indexer.start((captures, self.control.clone()));
            }
            Err(error) => self.index.fail(error),
        }
    }

    /// Notes that there is nothing to read, as for pasted bytes.
    pub(crate) fn start_empty(&mut self) {
        self.latest.status.input = InputDescription::FILE;
        self.latest.status.finished = true;
    }

    pub(crate) fn update(&mut self, clock: &Clock) -> News {
        let was_reading = self.indexer.is_busy();
        self.indexer.replies();
        let has_just_ended = was_reading && !self.indexer.is_busy();
        if has_just_ended && !self.index.status().finished {
            self.index.fail("the rest of the input wasn't read because of an internal error".to_owned());
        }
        // The source and its recording would go on.
        if has_just_ended
            && self.index.status().stopped_early
            && let Some(control) = &self.control
        {
            control.drain();
        }
        let mut news = News::default();
        let changes = self.watcher.replies();
        let has_changed = has_just_ended || self.is_snapshot_due(clock);
        if has_changed {
            news.error = self.take_snapshot(clock.now());
            // The next change has to wake the UI as well.
            self.is_snapshot_due(clock);
        }
        // After the snapshot: an index that ends with its recording must not seem to have stopped before it.
        if has_changed || !changes.is_empty() {
            news.error = self.read_source(changes).or(news.error);
        }
        // While a stream is paused, filters and views stand still with it.
        self.workers.announce(if self.is_stream() { self.shown().changes } else { self.latest.changes });
        self.update_rate(clock);
        let backlog = self.backlog();
        self.lag.update(&backlog, clock);
        if let Some(disk) = backlog.full_disk
            && !std::mem::replace(&mut self.has_reported_disk, true)
        {
            news.error = news.error.or(Some(disk.reason.to_string()));
        }
        news.needs_repaint = self.repaint.is_due(&self.latest.status, clock);
        news
    }

    /// Whether to look at the index now. If not, the notifier or the timer will say when.
    fn is_snapshot_due(&self, clock: &Clock) -> bool {
        if self.index.notifier().start_waiting(self.latest.changes) {
            return false;
        }
        let interval = if self.latest.messages == 0 && !self.is_stream() { FIRST_INTERVAL } else { INTERVAL };
        self.last_change.is_none_or(|last| clock.has_reached(last + interval))
    }

    /// Returns the newest error, if there are new ones.
    fn take_snapshot(&mut self, now: Instant) -> Option<String> {
        // In this order, no change is missed, and a finished index has all of its messages.
        let changes = self.index.notifier().count();
        let status = self.index.status();
        let error = status.errors.get(self.latest.status.errors.len()..).and_then(<[String]>::last).cloned();
        self.latest = Snapshot { changes, status, messages: self.index.len(), packets: self.index.packet_count() };
        self.last_change = Some(now);
        error
    }

    /// Returns why the recording has failed if that is new, or else a new note of a proxy.
    fn read_source(&mut self, changes: Vec<Change>) -> Option<String> {
        let is_down = changes.last().map_or(self.source.is_interface_down, |change| change.is_interface_down);
        let before = std::mem::replace(&mut self.source, SourceState::read(&self.subject, is_down));
        match &self.source.recording {
            RelayState::Failed(reason) if self.source.recording != before.recording => Some(reason.clone()),
            _ => changes.into_iter().rev().find_map(|change| change.note),
        }
    }

    fn update_rate(&mut self, clock: &Clock) {
        if !self.is_stream() || self.has_ended() {
            self.rate = None;
            return;
        }
        let rate = self.rate.get_or_insert_default();
        // Until the first packet, the bytes are those of the capture's header.
        let bytes = if self.latest.status.first.is_some() { self.latest.status.bytes } else { 0 };
        rate.update(clock.now(), self.latest.messages, bytes);
        if let Some(wait) = rate.next_update(clock.now()) {
            clock.wake_at(clock.now() + wait);
        }
    }

    /// Asks for the messages of a stream that are still queued, or wait for missing bytes. `None` if there are none.
    pub(crate) fn catch_up(&self, now: Instant) -> Option<CatchingUp> {
        let request = if self.is_stream() { self.index.catch_up(self.backlog().waiting > 0) } else { None };
        request.map(|request| CatchingUp { request, since: now })
    }

    /// Whether these messages have reached the snapshot, and `is_listed` accepts their number.
    pub(crate) fn has_caught_up(
        &self,
        wait: Option<CatchingUp>,
        clock: &Clock,
        is_listed: impl Fn(u64) -> bool,
    ) -> bool {
        let Some(CatchingUp { request, since }) = wait else { return true };
        let is_done = |messages| self.latest.messages >= messages && (self.is_paused() || is_listed(messages));
        match self.index.caught_up(request) {
            Some(messages) => is_done(messages),
            None if self.backlog().waiting > 0 => false,
            None => clock.has_reached(self.last_change.map_or(since, |change| change.max(since)) + CATCH_UP_TIMEOUT),
        }
    }

    /// What waits between a live source and the index. Nothing does after the end of the input.
    pub(crate) fn backlog(&self) -> Backlog {
        let backlog = self.control.as_ref().map_or_default(|control| control.backlog());
        if self.has_ended() { Backlog { waiting: 0, ..backlog } } else { backlog }
    }

    /// Whether packets have to wait for the index long enough for the user to notice.
    pub(crate) fn is_behind(&self) -> bool {
        self.lag.is_noticeable
    }

    /// Whether the input has messages, or packets that explain why it hasn't.
    pub(crate) fn has_evidence(&self) -> bool {
        let is_error = |notice: &Notice| !matches!(notice.kind, NoticeKind::Lookup { .. });
        !self.index.is_empty()
            || self.index.status().tls.undecrypted() > 0
            || self.index.transports(&mut 0).0.iter().any(|transport| transport.has_failed())
            || self.index.notices_after(0).iter().any(is_error)
    }

    /// Whether reading the captured packets takes the key log.
    pub(crate) fn is_decrypted(&self) -> bool {
        self.latest.status.tls.decrypted > 0
    }

    /// Ends the input after the packets up to now.
    pub(crate) fn drain(&self) {
        if let Some(control) = self.control.clone() {
            self.workers.start_detached("ending the input", move || control.drain());
        }
    }

    /// Ends the input, because nothing needs it any more.
    pub(crate) fn close(&self) {
        if let Some(control) = self.control.clone() {
            self.workers.start_detached("closing the input", move || control.close());
        }
    }

    pub(crate) fn set_paused(&mut self, is_paused: bool) {
        self.paused = is_paused.then(|| self.shown().clone());
    }

    pub(crate) fn is_paused(&self) -> bool {
        self.paused.is_some()
    }

    fn shown(&self) -> &Snapshot {
        self.paused.as_ref().unwrap_or(&self.latest)
    }

    /// The status that is shown. It doesn't change while the display is paused, nor do the next two.
    pub(crate) fn status(&self) -> &Status {
        &self.shown().status
    }

    pub(crate) fn messages(&self) -> u64 {
        self.shown().messages
    }

    pub(crate) fn packets(&self) -> u64 {
        self.shown().packets
    }

    /// The number of messages that have arrived during the pause.
    pub(crate) fn held_back(&self) -> u64 {
        self.latest.messages - self.messages()
    }

    pub(crate) fn last_change(&self) -> Option<Instant> {
        self.last_change
    }

    pub(crate) fn topic_brokers(&self) -> Option<&dyn TopicBrokers> {
        self.topic_brokers.as_deref()
    }

    pub(crate) fn source(&self) -> &SourceState {
        &self.source
    }

    /// The throughput of a stream, as text.
    pub(crate) fn rate(&self) -> Option<String> {
        self.rate.as_ref().map(Rate::text)
    }

    pub(crate) fn description(&self) -> InputDescription {
        self.latest.status.input
    }

    pub(crate) fn is_stream(&self) -> bool {
        self.description().flow == Flow::Stream
    }

    /// Whether nothing more is read. Unlike the status, this is also current while the display is paused.
    pub(crate) fn has_ended(&self) -> bool {
        self.latest.status.finished
    }

    /// Whether more messages depend on another program, so that nothing can wait for all of them.
    pub(crate) fn is_open_ended(&self) -> bool {
        self.description().flow != Flow::Finite && !self.status().finished
    }

    /// Whether more messages are about to be listed.
    pub(crate) fn is_reading_file(&self) -> bool {
        !self.status().finished && !self.is_open_ended() && !self.is_paused()
    }

    /// Whether the messages are gone when the document is closed, unless the user saves them.
    pub(crate) fn is_only_copy(&self) -> bool {
        // A snapshot could be too old for this question.
        let is_recorded =
            self.subject.recording.is_some() && !SourceState::read(&self.subject, false).has_recording_failed;
        self.index.status().input.is_transient() && !is_recorded
    }

    /// Whether the input has ended with an error of the UI's own copy. A recording goes on without that.
    pub(crate) fn lacks_copy(&self) -> bool {
        let status = self.status();
        let has_failed = self.index.is_out_of_space() && self.backlog().full_disk.is_none();
        has_failed || self.subject.recording.is_some() && status.finished && !status.opened
    }

    /// Whether the user has stopped the capture.
    pub(crate) fn is_stopped(&self) -> bool {
        self.subject.switch.as_ref().is_some_and(kafkascope_live::Switch::is_stopped)
    }
}
