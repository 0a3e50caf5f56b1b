//! Notices that live traffic arrives faster than it is read, before the system has to drop packets.
//!
//! The system doesn't tell how full its buffer is. But the age of a packet says for how long others have been piling up
//! behind it, and about as many bytes have arrived in that time as in the same time before it.

use std::collections::VecDeque;

use kafkascope_base::time::Time;

/// What to do about the load.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Load {
    /// The buffer is half full, and has been filling for [`BURST`].
    TooHigh,
    /// The load hasn't been too high for another [`CALM`].
    Normal,
}

/// The backlog is estimated this often while a whole buffer is read, and at least once per [`MAX_INTERVAL`].
const CHECKS: u64 = 32;
const MAX_INTERVAL: i64 = Time::SECOND;
const CALM: i64 = 5 * Time::SECOND;
/// A shorter burst may fit into the buffer. If it doesn't, it is over before giving up would help.
const BURST: i64 = 100 * Time::MILLISECOND;

#[derive(Debug)]
pub(crate) struct Backlog {
    /// Size of the system's buffer.
    capacity: u64,
    /// The offsets and times of the packets at the checks, the latest last.
    marks: VecDeque<(u64, Time)>,
    /// The age of the packet at the latest check, and the lowest age so far, which counts as no backlog.
    age: i64,
    least_age: i64,
    /// At how many checks in a row the age has risen. One pause of the reader makes it rise once.
    rises: u8,
    /// The time of the latest packet that found the buffer nearly empty.
    emptied: Time,
    /// The time of the latest verdict, or of the first packet.
    judged: Option<Time>,
}

impl Backlog {
    pub(super) fn new(capacity: u64) -> Self {
        let (marks, emptied) = (VecDeque::new(), Time::default());
        Self { capacity, marks, age: 0, least_age: i64::MAX, rises: 0, emptied, judged: None }
    }

    /// Adds a packet with its offset in the input. `now` is the clock that packets get their times from.
    #[inline]
    pub(crate) fn packet(&mut self, offset: u64, time: Time, now: impl FnOnce() -> Time) -> Option<Load> {
        let is_recent =
            |(at, then): &(u64, Time)| offset - at < self.capacity / CHECKS && time.since(*then) < MAX_INTERVAL;
        if self.marks.back().is_some_and(is_recent) { None } else { self.check(offset, time, now()) }
    }

    #[cold]
    fn check(&mut self, offset: u64, time: Time, now: Time) -> Option<Load> {
        // The clock can be set back.
        let before = std::mem::replace(&mut self.age, now.since(time).max(0));
        if self.marks.back().is_some_and(|(_, then)| *then > time) {
            self.marks.clear();
        }
        self.least_age = self.least_age.min(self.age);
        self.rises = if self.age > before { self.rises.saturating_add(1) } else { 0 };
        let since = time.after(self.least_age.saturating_sub(self.age));
        let waiting = self.marks.iter().find(|(_, then)| *then >= since).map_or(0, |(at, _)| offset - at);
        self.marks.push_back((offset, time));
        if self.marks.len() as u64 > CHECKS {
            self.marks.pop_front();
        }
        if waiting < self.capacity / 8 {
            self.emptied = time;
        }
        let is_filling = self.rises >= 2 && time.since(self.emptied) >= BURST;
        let load = if is_filling && waiting >= self.capacity / 2 { Load::TooHigh } else { Load::Normal };
        let judged = self.judged.get_or_insert(time);
        (load == Load::TooHigh || !(-CALM..CALM).contains(&time.since(*judged))).then(|| {
            *judged = time;
            load
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Packets of 1000 bytes arrive every 10 µs, for a buffer of 32,000. Each takes `cost` microseconds to read. Returns the
    /// verdicts, with the number of packets that were really waiting then.
    fn simulate(packets: i64, cost: impl Fn(i64) -> i64) -> Vec<(Load, i64)> {
        let (mut backlog, mut now) = (Backlog::new(32_000_000), 0);
        let time = |microseconds: i64| Time::from_nanoseconds(microseconds * 1000);
        let mut verdict = |packet: i64| {
            now = now.max(packet * 10) + cost(packet);
            Some((backlog.packet(packet.unsigned_abs() * 1000, time(packet * 10), || time(now))?, now / 10 - packet))
        };
        (0..packets).filter_map(&mut verdict).collect()
    }

    #[test]
    fn overload_is_noticed_before_the_buffer_is_full() {
        for cost in [11, 15, 25] {
            let (load, waiting) = simulate(250_000, |_| cost)[0];
            assert!(load == Load::TooHigh && (16_000..32_000).contains(&waiting), "{cost}: {waiting}");
        }
    }

    #[test]
    fn a_pause_is_no_overload() {
        assert_eq!(simulate(200_000, |packet| if packet == 50_000 { 250_000 } else { 5 }), []);
    }

    #[test]
    fn a_burst_that_fits_is_no_overload() {
        // 30 MB arrive in 30 ms, and take 300 ms to read.
        let mut backlog = Backlog::new(32_000_000);
        for packet in 0..30_000_i64 {
            let [time, now] = [1000, 10_000].map(|each| Time::from_nanoseconds(Time::SECOND + packet * each));
            assert_eq!(backlog.packet(packet.unsigned_abs() * 1000, time, || now), None, "{packet}");
        }
    }

    #[test]
    fn the_load_is_normal_again_every_five_seconds() {
        let verdicts = simulate(1_500_000, |packet| if packet < 50_000 { 20 } else { 5 });
        std::assert_matches!(
            verdicts[..],
            [.., (Load::TooHigh, _), (Load::Normal, 0), (Load::Normal, 0)],
            "{verdicts:?}"
        );
    }

    #[test]
    fn setting_the_clock_back_is_no_overload() {
        let mut backlog = Backlog::new(6_400_000);
        // The step comes while a packet that is checked waits. Waits vary a little.
        let clock =
            |packet: i64| Time::from_nanoseconds(packet * 10_000 - if packet > 1000 { Time::SECOND } else { 0 });
        for packet in 0..100_000_i64 {
            let now = || clock(packet + 1).after(packet % 1000);
            assert_eq!(backlog.packet(packet.unsigned_abs() * 1000, clock(packet), now), None, "{packet}");
        }
    }
}
