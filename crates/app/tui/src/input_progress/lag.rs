//! Notices that the index has fallen behind a live source. A few packets are always on their way, and don't count.

use std::time::{Duration, Instant};

use kafkascope_live::Backlog;

use crate::clock::Clock;

/// The index is behind if packets have to wait this long.
const NOTICEABLE: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
pub(super) struct Lag {
    /// A time, and the number of bytes that had arrived by then, as long as some of them wait.
    mark: Option<(Instant, u64)>,
    pub(super) is_noticeable: bool,
}

impl Lag {
    pub(super) fn update(&mut self, backlog: &Backlog, clock: &Clock) {
        if backlog.waiting == 0 {
            *self = Self::default();
            return;
        }
        let (since, arrived) = *self.mark.get_or_insert((clock.now(), backlog.arrived));
        let is_overdue = clock.has_reached(since + NOTICEABLE);
        if backlog.arrived - backlog.waiting < arrived {
            self.is_noticeable |= is_overdue;
        } else {
            self.is_noticeable = is_overdue;
            self.mark = Some((clock.now(), backlog.arrived));
        }
    }
}
