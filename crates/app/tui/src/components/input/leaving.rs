//! Quitting, or opening something else. Both wait for a running save, and ask first if messages would be lost.

use kafkascope_base::units::counted;

use super::{Input, LATEST_PACKETS};
use crate::components::context::Context;
use crate::components::mode::Mode;
use crate::components::request::{Request, Requests};
use crate::input::typeahead::Deferred;
use crate::input_progress::CatchingUp;
use crate::leave_request::{LeaveRequest, Next};

impl Input {
    /// Leaves the document as soon as nothing is lost by that. All ways out of it lead through here.
    pub(crate) fn leave(&mut self, request: LeaveRequest, context: &Context) -> Requests {
        let only_covers = matches!(request.next, Next::Above(_)) && !context.pasted.is_above;
        if only_covers {
            return self.grant(request);
        }
        let Some(request) = self.saves.delay(request) else { return Requests::none() };
        let catching_up = if self.progress.is_only_copy() { self.progress.catch_up(context.clock.now()) } else { None };
        self.leave_when_ready(request, catching_up, context)
    }

    /// Leaves, asks first, or waits until the latest messages show which.
    pub(crate) fn leave_when_ready(
        &mut self,
        request: LeaveRequest,
        catching_up: Option<CatchingUp>,
        context: &Context,
    ) -> Requests {
        // In this order, the answer covers all messages that it has waited for.
        let has_caught_up = self.progress.has_caught_up(catching_up, &context.clock, |_| true);
        if self.would_lose_packets() {
            // Keys that were typed before the question don't answer it.
            return Requests::from(Request::DropWaitingKeys).and(Mode::Leave(request));
        }
        if !has_caught_up && let Some(catching_up) = catching_up {
            return Request::Wait(LATEST_PACKETS, Deferred::Leave(Box::new(request), catching_up)).into();
        }
        self.grant(request)
    }

    pub(super) fn grant(&mut self, request: LeaveRequest) -> Requests {
        self.granted_leave = Some(request);
        Requests::none()
    }

    pub(crate) fn may_leave(&self) -> bool {
        self.granted_leave.is_some()
    }

    /// Takes the request to leave that nothing delays any more.
    pub(crate) fn take_granted_leave(&mut self) -> Option<LeaveRequest> {
        self.granted_leave.take()
    }

    /// Drops only the request to leave, if its last save has ended the input already. Returns whether there was one.
    pub(crate) fn stay_after_drain(&mut self) -> bool {
        self.saves.withdraw_after_drain()
    }

    fn would_lose_packets(&self) -> bool {
        self.progress.is_only_copy() && !self.saves.has_all(&self.progress)
    }

    /// What is lost if the document is closed now.
    pub(crate) fn loss(&self) -> Option<String> {
        let index = &self.progress.index;
        let lost = match index.len() - index.forgotten().messages {
            0 => counted(index.packet_count(), "captured packet", "captured packets"),
            messages => counted(messages, "captured message", "captured messages"),
        };
        if self.would_lose_packets() {
            return Some(format!("no file has all of the {lost}"));
        }
        let is_unread = self.progress.is_only_copy() && self.progress.is_behind();
        is_unread.then(|| "no file has the latest packets, which weren't decoded yet".to_owned())
    }

    /// Whether the input that the program was started with has turned out to be bytes without a capture.
    pub(crate) fn was_no_capture(&self) -> bool {
        let status = self.progress.status();
        !self.opening.first.is_busy() && !status.opened && !status.finished
    }
}
