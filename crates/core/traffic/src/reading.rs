//! The loop over packets: passes those of captures to a [`MessageReader`], one step at a time.

use std::time::{Duration, UNIX_EPOCH};

use kafkascope_base::time::Time;

use crate::capture::{Backlog, Captures, Damage, Flow, Load, Packet};
use crate::conversation::{MessageReader, MessageSink, OpenRequests};
use crate::pcapng::PacketBuilder;
use crate::stream::{MAX_SILENCE, Silence};

/// While anything waits for further packets, a step blocks for at most this long.
const TICK: Duration = Duration::from_millis(50);
/// Time between two looks at all waits of a stream.
const CHECK_INTERVAL: i64 = 500 * Time::MILLISECOND;
/// Time between two looks at the open requests of live traffic.
const REVIEW_INTERVAL: i64 = 200 * Time::MILLISECOND;

/// Captures that are being read.
pub struct Reading<'p, S> {
    /// Where the packets come from.
    pub captures: Captures,
    /// Where they go.
    pub messages: MessageReader<'p, S>,
    state: State,
    backlog: Option<Backlog>,
    clock: Clock,
    /// Set if the sink follows open requests.
    review: Option<Review>,
}

/// Measures time in a stream, where a packet may never come to show that a wait is over.
#[derive(Default)]
struct Clock {
    /// The number of segments when the input fell quiet.
    segments: u64,
    /// Nanoseconds that reading has waited in vain since then.
    quiet: i64,
    /// The [`CHECK_INTERVAL`] in which the waits were last looked at.
    checked: i64,
}

/// The last look at the open requests.
#[derive(Default)]
struct Review {
    /// Its [`REVIEW_INTERVAL`].
    interval: i64,
    had_requests: bool,
    /// See [`LocalClients::changes`](crate::capture::LocalClients::changes).
    local_clients: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    New,
    Files,
    /// Reading may have to wait for another program.
    Arriving,
    /// The last step was [`Step::Waiting`].
    Announced,
    /// The [limit](Captures::end_at) of a stream has ended it.
    AtLimit,
    Finished,
}

/// What a step has done.
#[derive(Debug)]
pub enum Step {
    /// It has processed a packet.
    Packet,
    /// It has skipped a damaged part of a capture.
    Damage(Box<Damage>),
    /// The next step may block, so results should be shown now.
    Waiting {
        /// It may take long. Messages that were held back have been passed on.
        is_stalled: bool,
    },
    /// Nothing has arrived for a moment, and there are no new results.
    Quiet,
    /// All messages have been passed on.
    End,
}

/// A sink that can also take part in the loop.
pub trait PacketSink<'p>: MessageSink<'p> {
    /// Called before the messages that a packet completes.
    #[inline]
    fn packet(&mut self, packet: &Packet<'_>) {
        let _ = packet;
    }

    /// Whether it holds back results, and so needs to know if the input is stalled.
    fn holds_results(&self) -> bool {
        false
    }

    /// Whether it wants [`PacketSink::open_requests`].
    fn follows_open_requests(&self) -> bool {
        false
    }

    /// Called several times in each second of live traffic. That includes seconds without packets, as far as the capture
    /// vouches for them.
    fn open_requests(&mut self, open: OpenRequests) {
        let _ = open;
    }
}

impl<'p, S: PacketSink<'p>> Reading<'p, S> {
    /// Nothing is read before the first step.
    pub fn new(captures: Captures, mut messages: MessageReader<'p, S>) -> Self {
        messages.use_names(captures.names().clone());
        messages.use_log(captures.log);
        messages.use_slices(captures.have_comment(PacketBuilder::COMMENT));
        if captures.may_have_secrets()
            && let Some(opener) = captures.opener()
        {
            captures.names().local_clients().read_ahead_with(opener);
        }
        let review = messages.sink().follows_open_requests().then(Review::default);
        Self { backlog: captures.backlog(), captures, messages, state: State::New, clock: Clock::default(), review }
    }

    /// Processes the next packet, or the buffered data after the last one.
    #[inline]
    pub fn step(&mut self) -> Step {
        if self.state != State::Files
            && let Some(step) = self.prepare()
        {
            return step;
        }
        match self.captures.next() {
            Ok(Some(ref packet)) => {
                let load = self.backlog.as_mut().and_then(|it| it.packet(packet.place.offset, packet.time, now));
                self.messages.sink().packet(packet);
                self.messages.packet(packet);
                if let Some(load) = load.filter(|load| *load == Load::Normal || !self.captures.has_spare_room()) {
                    self.messages.adapt(load);
                }
                Step::Packet
            }
            Ok(None) => {
                self.finish();
                Step::End
            }
            Err(damage) => Step::Damage(Box::new(damage)),
        }
    }

    /// Returns the step that comes instead of reading a packet, if there is one.
    fn prepare(&mut self) -> Option<Step> {
        match self.state {
            State::New => {
                self.messages.use_overlap(self.captures.overlap());
                self.messages.prepare_tls(&self.captures);
                self.state = if self.captures.may_wait() { State::Arriving } else { State::Files };
                self.prepare()
            }
            State::Arriving if self.captures.is_at_limit(|| self.messages.counters().messages) => {
                self.finish();
                self.state = State::AtLimit;
                Some(Step::End)
            }
            State::Arriving if !self.captures.is_ready() => {
                self.state = State::Announced;
                self.check_waits();
                let is_waiting = self.messages.sink().holds_results();
                let is_stalled = self.messages.release_if_stalled(&mut self.captures, is_waiting);
                self.review_requests(self.messages.now());
                Some(Step::Waiting { is_stalled })
            }
            State::Arriving => {
                self.review_requests(self.messages.now());
                None
            }
            State::Announced => self.wait(),
            State::AtLimit | State::Finished => Some(Step::End),
            State::Files => None,
        }
    }

    /// Waits for the next packet if the clock is needed meanwhile. Returns a step if it hasn't come yet.
    fn wait(&mut self) -> Option<Step> {
        if !self.needs_clock() || self.captures.wait(TICK) {
            self.state = State::Arriving;
            return None;
        }
        self.clock.quiet = self.clock.quiet.saturating_add(TICK.as_nanos() as i64);
        let has_checked = self.check_waits();
        let has_news = self.captured_until().is_some_and(|now| self.review_requests(now));
        Some(if has_checked || has_news { Step::Waiting { is_stalled: true } } else { Step::Quiet })
    }

    /// The time until which no further packet was captured. Only a source on this host knows that: in a pipe or on the
    /// way from another host, packets can be stuck for any time.
    fn captured_until(&self) -> Option<Time> {
        if !self.captures.must_keep_up() {
            return None;
        }
        let last_packet = self.messages.now();
        Some(self.captures.clocks().map(|(_, time)| time).min().map_or(last_packet, |time| time.max(last_packet)))
    }

    /// Passes the open requests to the sink, from time to time. Returns whether anything may have changed.
    #[inline]
    fn review_requests(&mut self, now: Time) -> bool {
        let Some(review) = &mut self.review else { return false };
        let interval = now.period(REVIEW_INTERVAL);
        if std::mem::replace(&mut review.interval, interval) == interval || !self.captures.is_current(now) {
            return false;
        }
        let open = self.messages.open_requests(now);
        let local_clients = self.captures.names().local_clients().changes();
        let next = Review { interval, had_requests: !open.waits.is_empty(), local_clients };
        let has_news = review.had_requests || next.had_requests || review.local_clients != local_clients;
        *review = next;
        self.messages.sink().open_requests(open);
        has_news || self.messages.has_new_transports()
    }

    /// Whether the next wait for input must be limited. That costs a thread, so other waits aren't.
    fn needs_clock(&mut self) -> bool {
        self.captures.has_poll()
            || self.review.is_some() && self.captures.must_keep_up()
            || self.clock.quiet <= MAX_SILENCE + CHECK_INTERVAL && self.messages.is_waiting()
    }

    /// Ends the waits that are overdue, from time to time. Returns whether it has looked at them.
    fn check_waits(&mut self) -> bool {
        let segments = self.messages.packets().segments;
        if std::mem::replace(&mut self.clock.segments, segments) != segments {
            self.clock.quiet = 0;
        }
        let silence = self.messages.silence(self.clock.quiet);
        let interval = silence.now().period(CHECK_INTERVAL);
        // The results for an old capture must not depend on how a pipe divides it.
        if interval == self.clock.checked
            || !self.messages.is_waiting()
            || self.captures.description().flow != Flow::Stream
        {
            return false;
        }
        self.clock.checked = interval;
        self.messages.stop_waiting(silence);
        true
    }

    /// Passes on all that waits for further packets, as the end of the captures would, but leaves connections open.
    pub fn stop_waiting(&mut self) {
        let silence = Silence { duration: MAX_SILENCE, ..self.messages.silence(0) };
        self.messages.stop_waiting(silence);
    }

    /// Whether all messages so far were passed on, and the next step may block until further packets arrive.
    pub fn is_idle(&mut self) -> bool {
        self.state == State::Announced && !self.needs_clock()
    }

    /// Whether it has ended at the [limit](Captures::end_at) of a stream.
    pub fn is_at_limit(&self) -> bool {
        self.state == State::AtLimit
    }

    /// Ends the reading, also before the end of the captures, and passes on what is buffered.
    pub fn finish(&mut self) {
        if !matches!(self.state, State::AtLimit | State::Finished) {
            self.state = State::Finished;
            for secrets in self.captures.last_secrets() {
                self.messages.learn(secrets);
            }
            for (capture, end) in self.captures.clocks() {
                self.messages.extend_capture(capture, end);
            }
            self.messages.finish();
        }
    }
}

fn now() -> Time {
    Time::saturating_from(UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos().cast_signed())
}
