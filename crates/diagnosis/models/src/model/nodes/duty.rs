//! When Metadata responses named a broker as a leader, and when they didn't.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::periods::Periods;

/// Nothing is known about the time between two responses, so only close ones form a period of leading.
const MAX_PAUSE: Duration = Duration::SECOND;

#[derive(Debug, Default)]
pub(super) struct Duty {
    /// When responses named the broker as a leader.
    pub leading: Periods,
    /// The first response in which it led nothing, at the start and after each period of leading.
    pub relieved: Periods,
    /// When responses didn't list it at all.
    pub unlisted: Periods,
}

impl Duty {
    pub(super) fn has_forgotten(&self) -> bool {
        self.leading.has_forgotten() || self.relieved.has_forgotten() || self.unlisted.has_forgotten()
    }

    /// Whether the broker led nothing in the last response up to a time.
    pub(super) fn was_relieved_at(&self, time: Time) -> bool {
        self.relieved.last_begun_by(time) > self.leading.last_begun_by(time)
    }

    pub(super) fn note_leading(&mut self, time: Time) {
        if self.is_leading() {
            self.leading.add(time, MAX_PAUSE);
        } else {
            self.leading.begin(time);
        }
    }

    pub(super) fn note_not_leading(&mut self, time: Time) {
        if self.relieved.last().is_none() || self.is_leading() {
            self.relieved.begin(time);
        }
    }

    pub(super) fn note_unlisted(&mut self, time: Time) {
        let is_still_away = self.unlisted.last() > self.leading.last();
        if is_still_away {
            self.unlisted.add(time, Duration::MAX);
        } else {
            self.unlisted.begin(time);
        }
        self.note_not_leading(time);
    }

    fn is_leading(&self) -> bool {
        self.leading.last() > self.relieved.last()
    }
}
