//! Logs the guesses about the frames of a connection. Ordinary messages never get here.

use std::fmt;

use kafkascope_base::units::plural;
use kafkascope_protocol::dissect::uuid_text;
use kafkascope_protocol::protocol::{Plan, Side};

use super::{FrameStream, KafkaConnection, Position};
use crate::conversation::shared::Shared;
use crate::decisions::{DecisionLog, Place};
use crate::stream::{Extent, Gap, GapCause};

impl KafkaConnection {
    fn frame_stream(&self, side: Side) -> &FrameStream {
        if side == Side::Request { &self.requests } else { &self.responses }
    }

    /// Logs a decision about the bytes at a stream offset, which must still be buffered.
    #[cold]
    pub(super) fn log_at(&self, log: DecisionLog, side: Side, offset: u64, decision: fmt::Arguments<'_>) {
        if !log.is_on() {
            return;
        }
        let chunks = &self.frame_stream(side).buffered.chunks;
        let chunk = chunks.get(chunks.partition_point(|chunk| chunk.end <= offset));
        let place = Place::of(&self.connection, chunk.map(|chunk| chunk.packet));
        log.write_at(place, format_args!("at byte {offset} of the {}s, {decision}", side.as_str()));
    }

    /// The place of the message that is being passed on.
    fn message_place<S: ?Sized>(&self, shared: &Shared<'_, S>) -> Place {
        Place::of(&self.connection, shared.origins.packets.last().copied())
    }

    /// Logs a decision about the message that is being passed on.
    fn log_message<S: ?Sized>(&self, shared: &Shared<'_, S>, decision: fmt::Arguments<'_>) {
        shared.log.write_at(self.message_place(shared), decision);
    }

    /// Logs how a stream goes on after a gap, once its position is updated.
    #[cold]
    pub(super) fn log_gap(&self, log: DecisionLog, side: Side, gap: &Gap) {
        if !log.is_on() {
            return;
        }
        let amount = match gap.extent {
            Extent::Exact => plural(gap.missing, "byte(s)"),
            Extent::AtMost => format!("up to {}", plural(gap.missing, "byte(s)")),
            Extent::Unknown => "an unknown number of bytes".to_owned(),
        };
        let cause = match gap.cause {
            GapCause::NotCaptured => "not captured",
            GapCause::Truncated => "cut off by the snap length",
            GapCause::BufferLimit => "given up because of the load, a full buffer or Multipath TCP",
            GapCause::Undecrypted => "not decrypted",
        };
        let stream = self.frame_stream(side);
        let next_step = if stream.position == Position::Unknown || stream.unproven {
            "the next frame has to be searched for"
        } else {
            "decoding resumes after the current frame, whose size is known"
        };
        let (offset, side) = (gap.offset, side.as_str());
        let decision =
            format_args!("at byte {offset} of the {side}s, there is a gap of {amount} ({cause}); {next_step}");
        log.write_at(Place::of(&self.connection, Some(gap.packet)), decision);
    }

    #[cold]
    pub(super) fn log_token<S: ?Sized>(&self, shared: &Shared<'_, S>, reason: &str) {
        self.log_message(shared, format_args!("a frame is taken for a raw SASL token, because {reason}"));
    }

    /// Logs a decision that can be made for every message, the first time that it is made.
    fn log_once<S: ?Sized>(&self, shared: &mut Shared<'_, S>, decision: fmt::Arguments<'_>) {
        if shared.log.is_on() && shared.logged_once.insert(decision.to_string()) {
            self.log_message(shared, format_args!("{decision}; later ones aren't logged"));
        }
    }

    /// Logs how a response without a request is decoded.
    #[cold]
    pub(super) fn log_unmatched<S: ?Sized>(&self, shared: &mut Shared<'_, S>, body: Option<&Plan>, reason: &str) {
        let subject = "a response without a request";
        let Some(Plan { name, version, .. }) = body else {
            return self.log_once(shared, format_args!("only the header of {subject} is decoded, because {reason}"));
        };
        self.log_once(shared, format_args!("{subject} is decoded as {name} v{version}, because {reason}"));
    }

    /// Logs the version that stands in for an unknown one.
    #[cold]
    pub(super) fn log_assumed_version<S: ?Sized>(&self, shared: &mut Shared<'_, S>, body: Option<&Plan>) {
        let Some(Plan { name, version, .. }) = body else { return };
        let reason = "the newest one that fits it exactly";
        self.log_once(shared, format_args!("{name} of an unknown version is decoded as version {version}, {reason}"));
    }

    /// Logs the names that the current message has let the learner infer. The names themselves are left out, because a
    /// slice may be meant to hide them.
    #[cold]
    pub(super) fn log_inferred_names<S: ?Sized>(&self, shared: &mut Shared<'_, S>) {
        for (id, evidence) in shared.topic_learner.take_inferences() {
            let decision = format_args!("the name of topic id {} is inferred, because {evidence}", uuid_text(id));
            shared.log.write_inference(self.message_place(shared), decision);
        }
    }
}
