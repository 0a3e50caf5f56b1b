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
    /// Number of conflicts with `--topics` that have been reported.
    contradictions: usize,
}

/// Minimum interval between refreshes, which restart filters and pages. It grows with the number of messages.
const PAUSE: Duration = Duration::from_millis(500);
const PAUSE_PER_MESSAGE: Duration = Duration::from_micros(5);

impl App {
    /// Refreshes rows, the tree, the filter and pages if there are new names.
    pub(super) fn apply_topic_names(&mut self) {
        let topics = self.index.topics();
        if topics.version() == self.renaming.version || self.input.is_paused() {
            return;
        }
        if !self.input.has_ended() && self.renaming.not_before.is_some_and(|time| !self.clock.has_reached(time)) {
            return;
        }
        let pause = PAUSE + PAUSE_PER_MESSAGE.saturating_mul(self.list.messages.kept().try_into().unwrap_or(u32::MAX));
        let contradictions = topics.contradictions().len();
        if contradictions > self.renaming.contradictions {
            self.notify("--topics contradicts the capture, which wins");
        }
        let (version, not_before) = (topics.version(), self.clock.now().checked_add(pause));
        self.renaming = Renaming { version, not_before, contradictions };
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
        let subset = self.filter.again.take().and_then(|again| again.subset);
        if subset != self.list.messages.subset {
            self.change_matches(|messages| messages.subset = subset);
            self.views.exchanges.stop();
            // Sorting again would take the selection to the top, so a stream only counts what its order lacks.
            if self.sorting.by.is_some() && !self.input.is_stream() {
                self.sort(self.sorting.by);
            }
        }
        self.views.rename();
    }
}
