//! The loop over packets: passes those of captures to a [`MessageReader`], one step at a time.

use std::time::UNIX_EPOCH;

use kafkascope_base::time::Time;

use crate::capture::{Backlog, Captures, Damage, Packet};
use crate::conversation::{MessageReader, MessageSink};
use crate::pcapng::PacketBuilder;

/// Captures that are being read.
pub struct Reading<'p, S> {
    /// Where the packets come from.
    pub captures: Captures,
    /// Where they go.
    pub messages: MessageReader<'p, S>,
    state: State,
    backlog: Option<Backlog>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    New,
    Files,
    /// Reading may have to wait for another program.
    Arriving,
    /// The last step was [`Step::Waiting`].
    Announced,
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
}

impl<'p, S: PacketSink<'p>> Reading<'p, S> {
    /// Nothing is read before the first step.
    pub fn new(captures: Captures, mut messages: MessageReader<'p, S>) -> Self {
        messages.use_names(captures.names().clone());
        messages.are_slices = captures.have_comment(PacketBuilder::COMMENT);
        Self { backlog: captures.backlog(), captures, messages, state: State::New }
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
                if let Some(load) =
                    self.backlog.as_mut().and_then(|it| it.packet(packet.place.offset, packet.time, now))
                {
                    self.messages.adapt(load);
                }
                self.messages.sink().packet(packet);
                self.messages.packet(packet);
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
            State::Arriving if !self.captures.is_ready() => {
                self.state = State::Announced;
                let is_waiting = self.messages.sink().holds_results();
                Some(Step::Waiting { is_stalled: self.messages.release_if_stalled(&mut self.captures, is_waiting) })
            }
            State::Announced => {
                self.state = State::Arriving;
                None
            }
            State::Finished => Some(Step::End),
            State::Files | State::Arriving => None,
        }
    }

    /// Whether live traffic arrives faster than it is read, so that packets pile up in the system's buffer.
    pub fn is_behind(&self) -> bool {
        self.backlog.as_ref().is_some_and(Backlog::is_piling_up)
    }

    /// Ends the reading, also before the end of the captures, and passes on what is buffered.
    pub fn finish(&mut self) {
        if std::mem::replace(&mut self.state, State::Finished) != State::Finished {
            for secrets in self.captures.last_secrets() {
                self.messages.learn(secrets);
            }
            self.messages.finish();
        }
    }
}

fn now() -> Time {
    Time::saturating_from(UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos().cast_signed())
}
