//! Follows the segments of one side, and their acknowledgments.

use std::cmp::Ordering;
use std::ops::Range;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::is_masked;

use super::{Sent, Stall};
use crate::capture::{Segment, Signals};
use crate::stream::Notes;
use crate::stream::sink::Mark;

/// No sender repeats a segment sooner, unless the receiver has reported a gap. Copies in a capture come sooner.
pub(in crate::stream) const MIN_TIMEOUT: i64 = 2 * Time::MILLISECOND;
/// Receivers delay some acknowledgments.
const MIN_TIMINGS: u32 = 4;
const MAX_HOLES: usize = 32;
/// Sequence numbers that are further ahead belong to something else.
const MAX_HOLE: i64 = 1 << 26;

/// The distance of two IP identifications that are taken for those of one counter.
const NEAR_IDENTIFICATION: u16 = 256;

/// Positions count from the first sequence number that was captured.
#[derive(Debug, Default)]
pub(super) struct Sender {
    sent: Sent,
    /// What happened in the period before the current one.
    earlier: Option<Box<Sent>>,
    origin: Option<u32>,
    /// The end of what was sent, and of what was acknowledged.
    next: i64,
    acknowledged: i64,
    /// The end of the data that was captured.
    data_end: i64,
    /// Parts before `next` that weren't captured.
    holes: Vec<Range<i64>>,
    /// There may be more of them before this position.
    forgotten: i64,
    /// The newest packet.
    newest: Option<(Signals, Time)>,
    newest_numbers: (u32, Option<u32>),
    /// The identification of its packets changes.
    is_counting: bool,
    /// Its FIN has taken a sequence number.
    has_fin: bool,
    /// The receiver has reported a gap since its last progress.
    has_gap: bool,
    /// Size and end of the largest segment without an acknowledgment.
    largest: Option<(u32, i64)>,
    /// The end and the time of a segment without an acknowledgment, the number of those that were timed, and the shortest time.
    timed: Option<(i64, Time)>,
    timings: (u32, i64),
    /// When it last sent new data, unless the other side has sent any since.
    turn: Option<Time>,
    stall: Option<Stall>,
    /// The end of what was sent again, and how many segments of it wait for their acknowledgment.
    resent_until: i64,
    suspects: u64,
    first_suspect: Mark,
    /// Retransmissions of acknowledged data, for which the receiver is going to report a duplicate.
    needless: u64,
    /// The last recovery, and the longest stall before it, in case it turns out needless.
    last_recovery: i64,
    earlier_stall: Option<Stall>,
    /// The first and the last packet that said that it has no window.
    window_closed: Option<(Mark, Time)>,
    /// Its last new data while it had no window.
    spoke: Option<Time>,
    /// Its first and its last SYN.
    syns: Option<(Time, Mark)>,
    /// Its SYNs that were repeated although they had arrived.
    rejected_syns: u32,
}

impl Sender {
    pub(super) fn sent(&self) -> &Sent {
        &self.sent
    }

    /// The end of the data that it has sent, whether that was captured or not.
    pub(super) fn end(&self) -> i64 {
        self.next - i64::from(self.has_fin)
    }

    pub(super) fn acknowledged(&self) -> i64 {
        self.acknowledged
    }

    pub(super) fn is_window_closed(&self) -> bool {
        self.window_closed.is_some()
    }

    /// Forgets the traffic and troubles before the period that ends now.
    pub(super) fn start_period(&mut self) {
        let Sent { packets, syns, max_segment_size, window_scale, largest_window, closed, .. } = self.sent;
        let Sent { largest_delivered, not_captured, last_hole, quickest_acknowledgment, unreadable_bytes, .. } =
            self.sent;
        let opening = Sent { packets, syns, max_segment_size, window_scale, largest_window, closed, ..Sent::default() };
        let lasting =
            Sent { largest_delivered, not_captured, last_hole, quickest_acknowledgment, unreadable_bytes, ..opening };
        self.syns.take_if(|_| self.earlier.is_some());
        self.earlier = Some(Box::new(std::mem::replace(&mut self.sent, lasting)));
        (self.last_recovery, self.earlier_stall) = (0, None);
    }

    /// Forgets everything but its SYNs and the number of its packets.
    pub(super) fn forget_interruption(&mut self) {
        let Sent { packets, syns, max_segment_size, window_scale, .. } = self.sent;
        let sent = Sent { packets, syns, max_segment_size, window_scale, ..Sent::default() };
        let before = std::mem::replace(self, Self { sent, rejected_syns: syns, ..Self::default() });
        // Without a SYN, its numbers and clock may be those of an earlier connection.
        if syns > 0 {
            self.origin = before.origin;
            self.newest = before.newest;
            self.newest_numbers = before.newest_numbers;
            self.is_counting = before.is_counting;
        }
    }

    pub(super) fn move_start(&mut self, sequence: u32) {
        self.origin = Some(sequence);
    }

    fn position(&self, sequence: u32) -> Option<i64> {
        let expected = self.origin?.wrapping_add(self.next.cast_unsigned() as u32);
        Some(self.next + i64::from(sequence.wrapping_sub(expected).cast_signed()))
    }

    /// Whether a packet has left the sender before the newest one, or is a copy of it. `None` if it doesn't show.
    fn is_older(&self, signals: Signals, is_late: bool) -> Option<bool> {
        let (newest, _) = self.newest?;
        let clock = signals.timestamp.zip(newest.timestamp).map(|(own, last)| own.wrapping_sub(last).cast_signed());
        match clock.map(|difference| difference.cmp(&0)) {
            Some(Ordering::Less) => Some(true),
            Some(Ordering::Greater) => Some(false),
            _ => {
                let (own, last) = signals.identification.zip(newest.identification).filter(|_| self.is_counting)?;
                // Some senders choose them at random. After a timeout, only a near one is more than chance.
                (last.wrapping_sub(own) <= if is_late { NEAR_IDENTIFICATION } else { 1 << 15 }).then_some(true)
            }
        }
    }

    /// Adds a segment of this side. `idle` is the time since the last packet of the connection.
    pub(super) fn send(&mut self, segment: &Segment<'_>, signals: Signals, idle: i64, is_blocked: bool) -> Notes {
        let mark = Mark { packet: segment.packet, time: segment.time };
        let is_late = self.newest.is_none_or(|(_, time)| mark.time.since(time) >= MIN_TIMEOUT);
        let is_older = self.is_older(signals, is_late);
        // Offloading gives the parts of a copy newer identifications.
        let is_again = is_older.map_or(is_late || self.has_gap, |is_older| !is_older);
        // Packets without a socket all have the identification 0.
        let is_twin = is_older == Some(true)
            && !segment.has_data()
            && signals.identification != Some(0)
            && self.newest.is_some_and(|(newest, _)| newest == signals)
            && self.newest_numbers == (segment.sequence, segment.acknowledgment);
        let mut notes = Notes::COPY.when(is_twin);
        let repetition = if is_again { Notes::RETRANSMITTED } else { Notes::COPY };
        if is_older != Some(true) {
            self.is_counting |= self
                .newest
                .and_then(|(newest, _)| newest.identification.zip(signals.identification))
                .is_some_and(|(last, own)| last != own);
            self.newest = Some((signals, mark.time));
            self.newest_numbers = (segment.sequence, segment.acknowledgment);
        }
        self.sent.packets += 1;
        self.has_fin |= segment.fin;
        if segment.fin || segment.rst {
            self.sent.closed.get_or_insert(mark);
        } else if segment.syn {
            notes |= repetition.when(self.sent.syns > 0);
            if is_again {
                self.sent.syns = self.sent.syns.saturating_add(1);
                self.syns = Some((self.syns.map_or(mark.time, |(first, _)| first), mark));
            }
            self.sent.max_segment_size = signals.max_segment_size;
            self.sent.window_scale = signals.window_scale;
        } else if is_older != Some(true) {
            self.sent.largest_window = self.sent.largest_window.max(signals.window);
            self.window(signals.is_window_closed, mark);
        }
        if segment.rst {
            return notes;
        }
        notes |= Notes::ZERO_WINDOW.when(signals.is_window_closed && !segment.syn && !segment.fin);
        let sequence = segment.sequence.wrapping_add(segment.syn.into());
        // An ACK before the SYN belongs to an earlier connection with the same ports.
        self.origin.take_if(|_| segment.syn && self.next == 0);
        self.origin.get_or_insert(sequence);
        let Some(start) = self.position(sequence).filter(|start| start - self.next < MAX_HOLE) else { return notes };
        let size = (segment.payload.len() as u32).saturating_add(segment.truncated);
        let end = start + i64::from(size) + i64::from(segment.fin);
        let stall = Stall { start: mark, idle, size, ..Stall::default() };
        if size <= 1 && !segment.fin && !segment.syn && (start == self.next - 1 || is_blocked && size == 1) {
            // A keep-alive, or a probe of the window.
            if is_again && !is_blocked && self.acknowledged >= self.next {
                self.repeat(Stall { size: 0, ..stall });
            }
            return notes
                | match size {
                    // An acknowledgment that later packets have overtaken looks the same.
                    0 if self.has_fin || is_older == Some(true) && !is_twin => Notes::NONE,
                    _ if is_blocked => Notes::WINDOW_PROBE,
                    1 if self.acknowledged < self.next => repetition,
                    _ => Notes::KEEP_ALIVE,
                };
        }
        self.sent.unreadable_bytes += u64::from(if is_masked(segment.payload) { size } else { segment.truncated });
        if size > 0 {
            self.data_end = self.data_end.max(end);
        }
        self.sent.segments += u64::from(size > 0 && (end > self.next || is_again));
        if start < self.next && end > start {
            let may_be_new = self.fill(start..end) || start < self.forgotten;
            let is_overtaken = may_be_new && (!is_again || start >= self.forgotten && end <= self.acknowledged);
            notes |= if is_overtaken { Notes::OUT_OF_ORDER } else { repetition };
            if is_again {
                self.retransmit(start..end, stall);
            }
        } else if size > self.largest.map_or(self.sent.largest_delivered, |(largest, _)| largest) {
            self.largest = Some((size, end));
        }
        if end > self.next {
            notes |= Notes::FOLLOWS_GAP.when(start > self.next + 1);
            self.skip_to(start, segment.time);
            self.next = end;
            if size > 0 {
                self.pause(mark.time);
                if let Some(since) = self.window_closed {
                    add_silence(&mut self.sent, since, self.spoke.replace(mark.time), mark.time);
                }
            }
            self.timed.get_or_insert((end, mark.time));
            self.stall = self.stall.filter(|stall| stall.size > 0).or_else(|| Some(self.at_front(stall)));
        }
        notes
    }

    fn pause(&mut self, until: Time) {
        let pause =
            self.turn.replace(until).and_then(|since| u32::try_from(until.since(since) / Time::MILLISECOND).ok());
        if let Some(pause @ 1..) = pause
            && let Some(total) = self.sent.pauses.iter_mut().take(pause.ilog2() as usize + 1).next_back()
        {
            *total = total.saturating_add(pause);
        }
    }

    /// Notes that the bytes before a position were sent, whether they were captured or not.
    fn skip_to(&mut self, position: i64, now: Time) {
        // A FIN or a keep-alive accounts for one.
        if position > self.next + 1 {
            if self.holes.len() >= MAX_HOLES {
                let oldest = self.holes.remove(0);
                self.sent.not_captured += self.missed(&oldest);
                self.forgotten = self.forgotten.max(oldest.end);
            }
            self.holes.push(self.next..position);
            self.sent.last_hole = now;
        }
        self.next = self.next.max(position);
    }

    fn missed(&self, hole: &Range<i64>) -> u64 {
        (hole.end.min(self.acknowledged) - hole.start).max(0).unsigned_abs()
    }

    fn has_hole_in(&self, data: &Range<i64>) -> bool {
        self.holes.iter().any(|hole| hole.start < data.end && data.start < hole.end)
    }

    /// Returns whether some of the data wasn't captured before.
    fn fill(&mut self, data: Range<i64>) -> bool {
        let is_new = self.has_hole_in(&data);
        if is_new {
            if self.holes.len() >= MAX_HOLES {
                self.forgotten = self.next;
            }
            let rests = |hole: &Range<i64>| [hole.start..hole.end.min(data.start), hole.start.max(data.end)..hole.end];
            self.holes = self.holes.iter().flat_map(rests).filter(|rest| !rest.is_empty()).take(MAX_HOLES).collect();
        }
        is_new
    }

    /// Describes what the receiver waits for if that wasn't captured.
    fn at_front(&self, stall: Stall) -> Stall {
        match self.holes.iter().find(|hole| hole.contains(&self.acknowledged)) {
            Some(hole) => Stall { size: hole.end.abs_diff(self.acknowledged) as u32, is_unseen: true, ..stall },
            None => stall,
        }
    }

    fn repeat(&mut self, again: Stall) {
        match &mut self.stall {
            Some(stall) => (stall.repeats, stall.last_repeat) = (stall.repeats.saturating_add(1), Some(again.start)),
            None => self.stall = Some(again),
        }
    }

    fn retransmit(&mut self, data: Range<i64>, again: Stall) {
        self.sent.retransmissions += 1;
        if data.end <= self.acknowledged {
            self.sent.harmless += 1;
            self.needless += 1;
            return;
        }
        self.largest = None;
        self.repeat(again);
        if let Some(stall) = self.stall.as_mut().filter(|_| data.start <= self.acknowledged) {
            (stall.size, stall.is_unseen) = (again.size.max(1), false);
        }
        if data.end > self.resent_until {
            self.resent_until = data.end;
            self.suspects += 1;
            if self.suspects == 1 {
                self.first_suspect = again.start;
            }
        }
    }

    fn window(&mut self, is_closed: bool, mark: Mark) {
        if is_closed {
            self.sent.zero_windows += 1;
            self.window_closed.get_or_insert((mark, mark.time)).1 = mark.time;
        } else if let Some(since) = self.window_closed.take() {
            add_zero_window(&mut self.sent, since, mark.time);
            add_silence(&mut self.sent, since, self.spoke.take(), mark.time);
        }
    }

    /// Adds a segment of the other side.
    pub(super) fn receive(&mut self, segment: &Segment<'_>, signals: Signals) -> Notes {
        let mark = Mark { packet: segment.packet, time: segment.time };
        if segment.rst {
            if let Some(stall) = self.stall.as_mut().filter(|stall| !stall.is_reset) {
                (stall.is_reset, stall.duration) = (true, mark.time.since(stall.start.time));
            }
            return Notes::NONE;
        }
        let mut notes = Notes::REPORTS_GAP.when(signals.reports_gap);
        self.turn.take_if(|_| segment.has_data());
        let position = segment.acknowledgment.and_then(|all| self.position(all));
        let Some(position) = position.filter(|position| position - self.next < MAX_HOLE) else { return notes };
        if position > self.acknowledged {
            self.skip_to(position, segment.time);
            notes |= Notes::ACKNOWLEDGES_UNSEEN.when(self.has_hole_in(&(self.acknowledged..position)));
            self.advance(position, mark);
        } else if let Some(stall) = &mut self.stall {
            stall.is_heard = true;
            self.has_gap |= position == self.acknowledged && !segment.has_data();
        }
        self.has_gap |= signals.reports_gap;
        // An answer is all that a keep-alive asks for, and without a window nothing is expected to arrive.
        if self.acknowledged >= self.next || signals.is_window_closed {
            self.stall = None;
        }
        // A receiver that has all data can't be reporting a gap.
        if signals.reports_duplicate || signals.has_cut_reports && position >= self.next {
            self.acquit();
        }
        notes
    }

    fn advance(&mut self, position: i64, mark: Mark) {
        (self.acknowledged, self.has_gap) = (position, false);
        if let Some((_, sent)) = self.timed.take_if(|(end, _)| *end <= position) {
            let ((count, quickest), time) = (self.timings, mark.time.since(sent).max(0));
            self.timings = (count.saturating_add(1), if count == 0 { time } else { quickest.min(time) });
            self.sent.quickest_acknowledgment = (self.timings.0 >= MIN_TIMINGS).then_some(self.timings.1);
        }
        if let Some((size, _)) = self.largest.take_if(|(_, end)| *end <= position) {
            self.sent.largest_delivered = size;
        }
        if let Some(stall) = self.stall.filter(|stall| stall.repeats > 0) {
            self.last_recovery = mark.time.since(stall.start.time).max(0);
            self.sent.recovery = self.sent.recovery.saturating_add(self.last_recovery);
            self.earlier_stall = self.sent.longest_stall;
            if self.sent.longest_stall.is_none_or(|longest| longest.duration < self.last_recovery) {
                self.sent.longest_stall = Some(Stall { duration: self.last_recovery, ..stall });
            }
        }
        if self.suspects > 0 {
            self.sent.losses += std::mem::take(&mut self.suspects);
            // Three are enough.
            let _ = self.sent.first_losses.try_push(self.first_suspect);
        }
        let size = (self.next - position).clamp(1, u32::MAX.into()).cast_unsigned() as u32;
        self.stall = Some(self.at_front(Stall { start: mark, size, ..Stall::default() }));
    }

    /// The receiver has got a segment twice, so the last retransmission made up for no loss.
    fn acquit(&mut self) {
        if self.needless > 0 {
            self.needless -= 1;
        } else if self.sent.harmless < self.sent.retransmissions {
            self.sent.harmless += 1;
            if self.suspects > 0 {
                self.suspects -= 1;
            } else {
                self.sent.losses = self.sent.losses.saturating_sub(1);
                self.sent.first_losses.truncate(self.sent.losses.min(3) as usize);
                // A long one was real: then acknowledgments were lost.
                if self.last_recovery < Time::SECOND {
                    self.sent.longest_stall =
                        self.sent.longest_stall.filter(|it| it.duration != self.last_recovery).or(self.earlier_stall);
                }
                self.sent.recovery -= std::mem::take(&mut self.last_recovery);
            }
        }
    }

    /// Counts the SYNs that had to be repeated for a connection that was established in the end.
    pub(super) fn add_lost_syns(&self, sent: &mut Sent) {
        let lost = sent.syns.saturating_sub(self.rejected_syns).saturating_sub(1);
        if let (Some((first, last)), lost @ 1..) = (self.syns, u64::from(lost)) {
            sent.retransmissions += lost;
            sent.losses += lost;
            sent.recovery = sent.recovery.saturating_add(last.time.since(first).max(0));
            let _ = sent.first_losses.try_insert(0, last);
        }
    }

    /// The state at `now`, when the last packet of the connection was at `last`.
    pub(super) fn state(&self, last: Time, now: Time) -> Sent {
        let mut sent = self.sent.clone();
        let end = self.end();
        sent.bytes = end.max(0).unsigned_abs();
        sent.not_captured += self.holes.iter().map(|hole| self.missed(hole)).sum::<u64>();
        sent.has_unseen_end = !self.has_fin && self.data_end > 0 && self.acknowledged == self.data_end + 1;
        sent.unacknowledged = (end - self.acknowledged).max(0).unsigned_abs();
        sent.last_stall = self.stall.map(|stall| match stall {
            Stall { is_reset: true, .. } => stall,
            Stall { is_unseen: true, .. } => Stall { duration: now.since(stall.start.time), ..stall },
            _ => Stall { duration: last.since(stall.start.time), ..stall },
        });
        if let Some(since) = self.window_closed {
            add_zero_window(&mut sent, since, last);
            add_silence(&mut sent, since, self.spoke, last);
        }
        if let Some(earlier) = &self.earlier {
            add_period(&mut sent, earlier);
        }
        sent
    }
}

fn add_period(sent: &mut Sent, earlier: &Sent) {
    sent.segments += earlier.segments;
    sent.retransmissions += earlier.retransmissions;
    sent.harmless += earlier.harmless;
    sent.losses += earlier.losses;
    sent.zero_windows += earlier.zero_windows;
    sent.recovery = sent.recovery.saturating_add(earlier.recovery);
    sent.zero_window_time = sent.zero_window_time.saturating_add(earlier.zero_window_time);
    sent.zero_window_silence = sent.zero_window_silence.max(earlier.zero_window_silence);
    sent.pauses.iter_mut().zip(earlier.pauses).for_each(|(total, more)| *total = total.saturating_add(more));
    let losses = earlier.first_losses.iter().chain(&sent.first_losses);
    sent.first_losses = losses.copied().take(sent.first_losses.capacity()).collect();
    sent.longest_stall = earlier.longest_stall.into_iter().chain(sent.longest_stall).max_by_key(|it| it.duration);
    sent.longest_zero_window =
        earlier.longest_zero_window.into_iter().chain(sent.longest_zero_window).max_by_key(|(_, duration)| *duration);
}

/// For how long a window is known to have been closed, given the first and the last packet that said so.
fn closed_for((since, last): (Mark, Time), until: Time) -> i64 {
    // A sender that waits probes the window at doubling intervals. Without that, nobody waited, or the update was missed.
    let probed = last.since(since.time).saturating_mul(2).saturating_add(Time::SECOND / 2);
    until.since(since.time).min(probed).max(0)
}

fn add_silence(sent: &mut Sent, closed: (Mark, Time), spoke: Option<Time>, until: Time) {
    let before = spoke.map_or(0, |time| time.since(closed.0.time).max(0));
    sent.zero_window_silence = sent.zero_window_silence.max(closed_for(closed, until).saturating_sub(before));
}

fn add_zero_window(sent: &mut Sent, closed @ (since, _): (Mark, Time), until: Time) {
    let duration = closed_for(closed, until);
    sent.zero_window_time = sent.zero_window_time.saturating_add(duration);
    if sent.longest_zero_window.is_none_or(|(_, longest)| longest < duration) {
        sent.longest_zero_window = Some((since, duration));
    }
}
