//! Names of topics that become known after their messages were shown.

use std::time::{Duration, Instant};

use super::App;
use crate::jobs::messages::MessageList;

/// Which names the screen has.
#[derive(Debug, Default)]
pub(super) struct Renaming {
    version: u64,
    /// Newer ones aren't applied before this.
    not_before: Option<Instant>,
    is_waiting: bool,
    /// Number of conflicts with `--topics` that have been reported.
    contradictions: usize,
}

/// Minimum interval between refreshes, which restart filters and pages. It grows with the number of messages.
const PAUSE: Duration = Duration::from_millis(500);
const PAUSE_PER_MESSAGE: Duration = Duration::from_micros(5);

impl Renaming {
    /// Time until names that are waiting can be applied.
    pub(super) fn next_update(&self, now: Instant) -> Option<Duration> {
        self.not_before.filter(|_| self.is_waiting).map(|time| time.saturating_duration_since(now))
    }
}

impl App<'_, '_> {
    /// Refreshes rows, the tree, the filter and pages if there are new names.
    pub(super) fn apply_topic_names(&mut self) {
        let (topics, now) = (self.index.topics(), Instant::now());
        self.renaming.is_waiting = topics.version() != self.renaming.version && !self.capture.paused;
        let is_due = self.capture.status.finished || self.renaming.not_before.is_none_or(|time| time <= now);
        if !self.renaming.is_waiting || !is_due {
            return;
        }
        let pause = PAUSE + PAUSE_PER_MESSAGE.saturating_mul(self.list.messages.kept().try_into().unwrap_or(u32::MAX));
        let contradictions = topics.contradictions().len();
        if contradictions > self.renaming.contradictions {
            self.notify("--topics contradicts the capture, which wins");
        }
        let (version, not_before) = (topics.version(), now.checked_add(pause));
        self.renaming = Renaming { version, not_before, is_waiting: false, contradictions };
        self.decoders.rows.cancel();
        self.list.forget_rows();
        if let Some(number) = self.message.wanted {
            self.decoders.message.start(number);
        }
        match self.filter.parsed.clone() {
            Some(filter) => {
                self.filter.again =
                    Some(MessageList { forgotten: self.list.messages.forgotten, ..MessageList::of(Vec::new()) });
                self.filter.worker.start(filter);
            }
            None => self.views.rename(),
        }
    }

    /// Lists the matches that were found again.
    pub(super) fn finish_filtering_again(&mut self) {
        let selected = self.list.selected();
        let subset = self.filter.again.take().and_then(|again| again.subset);
        if subset != self.list.messages.subset {
            self.list.messages.subset = subset;
            self.views.exchanges.stop();
            match (self.sorting.by, selected) {
                (by @ Some(_), _) => self.sort(by),
                (None, Some(selected)) if !self.capture.follow => self.scroll_to(selected),
                (None, _) => {}
            }
        }
        self.views.rename();
    }
}
