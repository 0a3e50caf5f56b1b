//! Throughput of live input, averaged over the last seconds.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

const WINDOW: Duration = Duration::from_secs(3);
/// Time between changes of the displayed rate.
const STEP: Duration = Duration::from_secs(1);

/// Messages and bytes per second.
#[derive(Debug, Default)]
pub(crate) struct Rate {
    /// Totals of the last few seconds, at least a step apart. The first one is the start of the window.
    samples: VecDeque<(Instant, Totals)>,
    latest: Totals,
    /// Tenths of a message, and bytes, per second.
    shown: (u64, u64),
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Totals {
    messages: u64,
    bytes: u64,
}

impl Rate {
    /// Takes the current totals. Must be called whenever they change, and when [`Rate::next_update`] says so.
    pub(crate) fn update(&mut self, now: Instant, messages: u64, bytes: u64) {
        self.latest = Totals { messages, bytes };
        let age = |(time, _): &(Instant, Totals)| now.saturating_duration_since(*time);
        if self.samples.back().is_some_and(|last| age(last) < STEP) {
            return;
        }
        self.samples.push_back((now, self.latest));
        while self.samples.get(1).is_some_and(|second| age(second) >= WINDOW) {
            self.samples.pop_front();
        }
        let Some(first) = self.samples.front() else { return };
        let milliseconds = age(first).clamp(STEP, WINDOW).as_millis() as u64;
        let per_second = |count: u64| count.saturating_mul(1000) / milliseconds;
        self.shown = (
            per_second(messages.saturating_sub(first.1.messages).saturating_mul(10)),
            per_second(bytes.saturating_sub(first.1.bytes)),
        );
    }

    /// Time until the displayed rate changes if nothing arrives.
    pub(crate) fn next_update(&self, now: Instant) -> Option<Duration> {
        let (time, last) = self.samples.back()?;
        let is_idle = self.shown == (0, 0) && *last == self.latest;
        (!is_idle).then(|| STEP.saturating_sub(now.saturating_duration_since(*time)))
    }

    /// The rate as text of constant width.
    pub(crate) fn text(&self) -> String {
        let (tenths, bytes) = self.shown;
        let messages = match tenths {
            0 => "0".to_owned(),
            1..100 => format!("{}.{}", tenths / 10, tenths % 10),
            100..10_000_000 => (tenths / 10).to_string(),
            _ => format!("{}k", tenths / 10_000),
        };
        format!("{messages:>6} msg/s {:>8}/s", size(bytes))
    }
}

/// A number of bytes with a decimal prefix: `0 B`, `1.2 kB`, `12.3 MB`.
fn size(bytes: u64) -> String {
    if bytes < 1000 {
        return format!("{bytes} B");
    }
    let (mut tenths, mut prefix) = (u128::from(bytes) * 10, ' ');
    for next in ['k', 'M', 'G', 'T', 'P', 'E'] {
        if tenths < 10_000 {
            break;
        }
        (tenths, prefix) = ((tenths + 500) / 1000, next);
    }
    format!("{}.{} {prefix}B", tenths / 10, tenths % 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn averages_over_three_seconds() {
        let start = Instant::now();
        let mut rate = Rate::default();
        assert_eq!(rate.next_update(start), None);
        rate.update(start, 0, 0);
        assert_eq!(rate.text(), "     0 msg/s      0 B/s");
        assert_eq!(rate.next_update(start), None);
        for second in 1..=10 {
            rate.update(start + SECOND * second, u64::from(second) * 10, u64::from(second) * 1500);
            assert_eq!(rate.text(), "    10 msg/s   1.5 kB/s");
            assert!(rate.samples.len() <= 4);
        }
        let mut after_end = Vec::new();
        for second in 11..=13 {
            let now = start + SECOND * second;
            assert!(rate.next_update(now).is_some());
            rate.update(now, 100, 15_000);
            after_end.push(rate.text());
        }
        assert_eq!(after_end, ["   6.6 msg/s   1.0 kB/s", "   3.3 msg/s    500 B/s", "     0 msg/s      0 B/s"]);
        assert_eq!(rate.next_update(start + SECOND * 14), None);
        // Changes within a step are shown after it.
        let late = start + SECOND * 100;
        rate.update(late, 103, 18_000);
        rate.update(late + SECOND / 2, 106, 18_000);
        assert_eq!(rate.text(), "   1.0 msg/s   1.0 kB/s");
        assert_eq!(rate.next_update(late + SECOND / 2), Some(SECOND / 2));
        rate.update(late + SECOND, 106, 18_000);
        assert_eq!(rate.text(), "   2.0 msg/s   1.0 kB/s");
    }

    #[test]
    fn text_has_constant_width() {
        let mut rate = Rate::default();
        for shown in [(0, 0), (1, 999), (99, 1000), (100, 999_949), (9_999_999, 999_950), (999_999_999, u64::MAX)] {
            rate.shown = shown;
            assert!(rate.text().chars().count() == 23, "{:?}", rate.text());
        }
        assert_eq!(size(999_949), "999.9 kB");
        assert_eq!(size(999_950), "1.0 MB");
    }
}
