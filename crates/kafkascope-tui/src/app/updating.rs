//! Takes over what the index and the workers have found, before each key and each frame.

use std::thread::sleep;
use std::time::{Duration, Instant};

use kafkascope_base::text::sanitize;
use kafkascope_protocol::values::FailureKind;

use super::pasted::wrong_byte;
use super::{App, DECODE_TIMEOUT, Notice, Request};
use crate::input::piped::{InputState, Reaction};
use crate::panes::view::Destination;

/// How often to look for notes of a proxy, at the state of a recording, and at a stopped capture.
const NOTES_INTERVAL: Duration = Duration::from_millis(250);
/// A view that is due may still have to wait for a filter or a file, which mustn't keep the screen busy.
const MIN_VIEW_WAIT: Duration = Duration::from_millis(50);
/// Time between checks for decoded messages while waiting.
const POLL_INTERVAL: Duration = Duration::from_micros(500);

impl App<'_, '_> {
    /// Like [`App::update`], but waits briefly for messages that are about to be shown.
    pub(super) fn refresh(&mut self) {
        self.update();
        let deadline = Instant::now() + self.decoders.timeout;
        while self.is_waiting() && Instant::now() < deadline {
            sleep(POLL_INTERVAL);
            self.take_decoded();
        }
    }

    /// Processes updates from the index and the workers, and starts the work that the state asks for.
    pub(super) fn update(&mut self) {
        self.take_opened();
        self.update_status();
        self.apply_topic_names();
        self.take_filter_replies();
        self.take_resent();
        self.take_sorted();
        self.take_seen_values();
        self.take_search_replies();
        self.take_save_replies();
        self.take_notes();
        self.refresh_exchanges();
        self.take_comparison();
        self.refresh_views();
        if self.capture.follow {
            self.list.scroll.cursor = self.list.len().saturating_sub(1);
        }
        // While a filter fills the list, the selected message stays until its row is known.
        let is_filling = self.filter.anchor.is_some_and(|anchor| self.is_filtering() && self.filter.progress < anchor);
        let selected = self.list.selected();
        if selected != self.message.wanted && !is_filling {
            self.message.wanted = selected;
            self.message.unreadable = None;
            self.navigation.last = selected.or(self.navigation.last);
            // Only the match of a search matters more than the wrong byte of a paste.
            if let (Some(pasted), Some(number)) = (self.source.pasted(), selected)
                && !matches!(self.message.destination, Some((wanted, Destination::Match(_))) if wanted == number)
                && let Some(destination) = wrong_byte(pasted, number)
            {
                self.message.destination = Some((number, destination));
            }
            match selected {
                Some(number) => self.decoders.message.start(number),
                None => self.message.clear(),
            }
        }
        self.list.counterpart = selected.and_then(|number| self.counterpart(number));
        self.take_decoded();
    }

    pub(super) fn update_status(&mut self) {
        self.follow_forgetting();
        let (status, now) = (self.index.status(), Instant::now());
        self.capture.has_ended = status.finished;
        // After the status: an index that ends with its recording must not seem to have stopped before it.
        self.update_recording();
        if status.finished || status.total.is_some() {
            self.capture.rate = None;
        } else {
            self.capture.rate.get_or_insert_default().update(now, self.index.len(), status.bytes);
        }
        if status.total.is_none() {
            let state = match (status.finished, status.opened) {
                (true, _) => InputState::Finished,
                (false, true) => InputState::Open,
                (false, false) => InputState::Waiting,
            };
            let reaction = self.capture.piped.update(now, state);
            if reaction != Reaction::Nothing {
                self.request.get_or_insert(Request::Redraw);
            }
            self.capture.follow |= reaction == Reaction::Follow;
        } else {
            // Until a file is open, it looks like a pipe that is waited for.
            self.capture.piped.cancel_redraw();
        }
        if self.capture.paused {
            return;
        }
        let known = self.capture.status.errors.len();
        if let Some(error) = status.errors.get(known..).and_then(<[String]>::last) {
            self.fail(error.clone());
        }
        self.capture.status = status;
        self.list.messages.total = self.source.len();
    }

    /// Time until something changes by itself.
    pub(crate) fn next_update(&mut self, now: Instant) -> Option<Duration> {
        let rate = self.capture.rate.as_ref().and_then(|rate| rate.next_update(now));
        let notes =
            (self.subject.proxy.is_some() || self.is_recording() || self.is_stopped()).then_some(NOTES_INTERVAL);
        rate.into_iter()
            .chain(self.capture.piped.next_update(now))
            .chain(notes)
            .chain((!self.typeahead.is_empty()).then_some(DECODE_TIMEOUT))
            .chain(self.renaming.next_update(now))
            .chain(self.views.next_update().map(|time| time.saturating_duration_since(now).max(MIN_VIEW_WAIT)))
            .min()
    }

    /// Shows the newest note of a proxy. The help has all of them.
    fn take_notes(&mut self) {
        if let Some(text) = self.subject.proxy.as_ref().and_then(|proxy| proxy.notes.take().pop()) {
            self.notice = Some(Notice { text, is_error: true });
        }
    }

    /// Whether something visible isn't decoded yet.
    pub(crate) fn is_waiting(&mut self) -> bool {
        self.message.is_loading()
            || self.views.table().is_some_and(|table| table.is_loading())
            || !self.list.missing_rows(self.list_height()).is_empty()
    }

    fn take_decoded(&mut self) {
        self.load_rows();
        for rows in self.decoders.rows.replies() {
            self.list.add(rows, self.capture.status.first);
        }
        let missing = self.list.missing_rows(self.list_height());
        if !missing.is_empty() && !self.decoders.rows.is_busy() {
            self.decoders.rows.start((missing, self.list.fields.columns()));
        }
        self.load_packet();
        for message in self.decoders.message.replies() {
            match message {
                Ok(message) => {
                    if let Some(failure) = message.tree.failure(FailureKind::Unavailable) {
                        self.fail(failure.reason.to_string());
                    }
                    self.message.show(*message, self.panes.areas.tree.height);
                    self.name_mistake();
                }
                Err(error) => {
                    self.message.clear();
                    let error = format!("#{}: {error}", self.message.wanted.unwrap_or_default());
                    self.message.unreadable = Some(sanitize(&error));
                    self.fail(error);
                }
            }
        }
    }
}
