//! Requests together with their responses: the one place where they are joined, and where resends are recognized.
//!
//! [`Exchanges`] is generic over what a command keeps of each message. Where the time of an exchange went is measured
//! when its messages are found, see [`Timing`](kafkascope_traffic::conversation::Timing).

mod filter;
mod in_order;
mod link;
mod resends;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::conversation::{Event, OpenRequests, Standing, Unanswered};

pub use self::filter::ExchangeFilter;
pub use self::in_order::{InOrder, Listed};
pub use self::link::has_acks_0;
pub use self::link::{BatchIdentity, Link, LinkReader, batch_checksum};
pub use self::resends::Resend;
use self::resends::{Fate, Resends};
use crate::filter::ExchangeFacts;

/// A request or response. It is passed around in a box, because moving it would take longer than examining it.
#[derive(Debug, Clone)]
pub struct Half<T> {
    pub link: Link,
    pub data: T,
    /// Memory that `data` has allocated.
    pub size: usize,
}

/// A request and its response.
#[derive(Debug)]
pub struct Exchange<T> {
    /// `None` if it wasn't captured.
    pub request: Option<Box<Half<T>>>,
    pub response: Option<Box<Half<T>>>,
    pub outcome: Outcome,
    /// The last request that sent one of its batches before.
    pub resends: Option<Resend>,
    /// The request that sent one of its batches again.
    pub resent_as: Option<u64>,
    /// Requests that are resends unless this one is answered: a proxy may have forwarded it.
    copies: Vec<u64>,
    /// It is such a copy.
    is_undecided: bool,
    /// Its request was [returned](Exchanges::return_unanswered) before it was complete.
    was_returned: bool,
    /// For a late response: its request, which was returned before.
    earlier_request: Option<Box<Link>>,
}

/// What became of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// There is no response yet, or there were too many other requests to wait for it.
    Pending,
    Answered,
    /// Why there is no response, and when that became apparent.
    Unanswered(Unanswered, Time),
    /// The client doesn't want a response.
    NotRequested,
}

impl Outcome {
    /// All values of the column: those of [`Outcome::name`], and then those of [`Exchange::instead_of_request`].
    pub(crate) const NAMES: [&str; 9] = [
        "answered",
        "no response requested",
        "response not captured",
        "connection closed",
        "no answer",
        "capture ended",
        "pending",
        "response not awaited",
        "request not captured",
    ];

    /// The value in tables.
    pub fn name(self) -> &'static str {
        let [answered, not_requested, not_captured, closed, skipped, end_of_capture, pending, _, _] = Self::NAMES;
        match self {
            Self::Answered => answered,
            Self::NotRequested => not_requested,
            Self::Unanswered(Unanswered::NotCaptured, _) => not_captured,
            Self::Unanswered(Unanswered::Closed { .. }, _) => closed,
            Self::Unanswered(Unanswered::Skipped, _) => skipped,
            Self::Unanswered(Unanswered::EndOfCapture(_), _) => end_of_capture,
            Self::Pending | Self::Unanswered(Unanswered::Waiting(_), _) => pending,
        }
    }

    /// The text in place of a response.
    pub fn instead_of_response(self) -> &'static str {
        match self {
            Self::Answered => "",
            Self::Unanswered(Unanswered::Closed { .. }, _) => "no answer, connection closed",
            Self::Unanswered(reason, _) if reason.standing() == Some(Standing::CutOff) => "no answer, broker closed",
            Self::Unanswered(Unanswered::EndOfCapture(_), _) if self.is_unanswered() => "no answer, capture ended",
            Self::Unanswered(Unanswered::Waiting(_), _) if self.is_unanswered() => "no answer yet",
            Self::Pending | Self::Unanswered(Unanswered::Waiting(_), _) => "response pending",
            _ => self.name(),
        }
    }

    /// Whether no response can come any more, whoever has ended the wait.
    pub fn is_lost(self) -> bool {
        matches!(self, Self::Unanswered(Unanswered::Closed { .. } | Unanswered::Skipped, _))
    }

    /// See [`Unanswered::is_unanswered`].
    pub fn is_unanswered(self) -> bool {
        matches!(self, Self::Unanswered(reason, _) if reason.is_unanswered())
    }

    /// Whether the connection was still waiting for the response when it was last seen.
    pub fn is_open(self) -> bool {
        matches!(self, Self::Pending | Self::Unanswered(Unanswered::EndOfCapture(_) | Unanswered::Waiting(_), _))
    }
}

impl<T> Exchange<T> {
    fn new(request: Option<Box<Half<T>>>, response: Option<Box<Half<T>>>, outcome: Outcome) -> Self {
        let (resends, resent_as, copies, is_undecided, was_returned, earlier_request) = Default::default();
        Self { request, response, outcome, resends, resent_as, copies, is_undecided, was_returned, earlier_request }
    }

    pub fn request(&self) -> Option<&T> {
        self.request.as_ref().map(|half| &half.data)
    }

    pub fn response(&self) -> Option<&T> {
        self.response.as_ref().map(|half| &half.data)
    }

    pub fn halves(&self) -> impl Iterator<Item = &Half<T>> {
        self.request.as_deref().into_iter().chain(self.response.as_deref())
    }

    /// The messages that decide whether it matches a filter.
    fn links(&self) -> impl Iterator<Item = &Link> {
        self.earlier_request.as_deref().into_iter().chain(self.halves().map(|half| &half.link))
    }

    /// Whether it only has the response to a request that was [returned](Exchanges::return_unanswered) before.
    pub fn is_late_response(&self) -> bool {
        self.earlier_request.is_some()
    }

    /// The text in place of a request. One that wasn't waited for, as with `acks=0`, is an exchange of its own.
    pub fn instead_of_request(&self) -> &'static str {
        let has_request = self.halves().any(|half| half.link.request.is_some());
        let [.., not_awaited, not_captured] = Outcome::NAMES;
        if has_request { not_awaited } else { not_captured }
    }

    /// Whether it is on the second leg of a proxy.
    pub fn is_forwarded(&self) -> bool {
        self.halves().next().is_some_and(|half| half.link.is_forwarded)
    }

    /// The number of its first message.
    pub fn number(&self) -> u64 {
        self.halves().next().map_or(0, |half| half.link.number)
    }

    /// What the fields of filters ask about it.
    pub fn facts(&self) -> ExchangeFacts {
        let has_request = self.request.is_some() || self.is_late_response();
        let outcome = if has_request { self.outcome.name() } else { self.instead_of_request() };
        let resends = self.resends.map(|resend| resend.request);
        ExchangeFacts { is_unanswered: self.is_unanswered(), resends, outcome }
    }

    /// Whether the broker has left the client without a response. A resend shows that before the wait is over.
    pub fn is_unanswered(&self) -> bool {
        self.outcome.is_unanswered() || self.outcome.is_open() && self.resent_as.is_some()
    }

    /// Whether the client no longer waits for the response, and hasn't got it.
    pub fn is_given_up(&self) -> bool {
        self.outcome.is_lost() || self.outcome.is_open() && self.resent_as.is_some()
    }

    fn size(&self) -> usize {
        size_of::<Self>() + self.halves().map(|half| size_of::<Half<T>>() + half.size + half.link.size()).sum::<usize>()
    }
}

/// Memory for requests that wait for their responses.
const MAX_OPEN: usize = 64 << 20;

/// Joins requests with responses. Exchanges are returned as soon as they are complete.
#[derive(Debug)]
pub struct Exchanges<T> {
    /// By the number of the request.
    open: BTreeMap<u64, Exchange<T>>,
    open_size: usize,
    complete: VecDeque<Exchange<T>>,
    resends: Resends,
    has_overflowed: bool,
}

impl<T> Default for Exchanges<T> {
    fn default() -> Self {
        let (open, complete) = (BTreeMap::new(), VecDeque::new());
        Self { open, open_size: 0, complete, resends: Resends::default(), has_overflowed: false }
    }
}

impl<T> Exchanges<T> {
    /// Adds the next message.
    pub fn add(&mut self, half: Box<Half<T>>) {
        if half.link.side == Side::Request {
            self.request(half);
        } else if let Some(exchange) = half.link.request.and_then(|request| self.take(request)) {
            self.end(exchange, Outcome::Answered, Some(half));
        } else {
            self.complete.push_back(Exchange::new(None, Some(half), Outcome::Answered));
        }
    }

    pub fn event(&mut self, event: &Event) {
        if let Event::Unanswered(request, reason, time) = *event
            && let Some(exchange) = self.take(request)
        {
            self.end(exchange, Outcome::Unanswered(reason, time), None);
        }
    }

    /// Shows an exchange that still waits as it would be with an outcome.
    pub fn preview<R>(
        &mut self,
        request: u64,
        outcome: Outcome,
        look: impl FnOnce(&mut Exchange<T>) -> R,
    ) -> Option<R> {
        let exchange = self.open.get_mut(&request).filter(|exchange| exchange.outcome == Outcome::Pending)?;
        exchange.outcome = outcome;
        let result = look(exchange);
        exchange.outcome = Outcome::Pending;
        Some(result)
    }

    /// Returns each unanswered request of live traffic at once, and only once. Its response may follow by itself.
    pub fn return_unanswered(&mut self, open: &OpenRequests)
    where
        T: Default,
    {
        for (request, reason, until) in open.unanswered() {
            let early = self.preview(request, Outcome::Unanswered(reason, until), |exchange| {
                let half = exchange.request.as_mut().filter(|_| !exchange.was_returned)?;
                let request = Half { link: half.link.clone(), data: std::mem::take(&mut half.data), size: half.size };
                exchange.was_returned = true;
                let Exchange { outcome, resends, resent_as, .. } = *exchange;
                Some(Exchange { resends, resent_as, ..Exchange::new(Some(Box::new(request)), None, outcome) })
            });
            self.complete.extend(early.flatten());
        }
    }

    /// Stops waiting for responses.
    pub fn finish(&mut self) {
        while self.give_up_oldest() {}
    }

    /// The next complete exchange.
    #[inline]
    pub fn pop(&mut self) -> Option<Exchange<T>> {
        loop {
            let mut exchange = self.complete.pop_front()?;
            if !exchange.was_returned {
                return Some(exchange);
            }
            if exchange.response.is_some() {
                exchange.earlier_request = exchange.request.take().map(|half| Box::new(half.link));
                return Some(exchange);
            }
        }
    }

    /// The numbers of the requests that are waited for, from one on.
    pub fn awaited(&self, from: u64) -> impl Iterator<Item = u64> {
        self.open.range(from..).map(|(number, _)| *number)
    }

    /// The limit that was reached, if one was.
    pub fn limit(&self) -> Option<&'static str> {
        (self.has_overflowed || self.resends.has_forgotten()).then_some("requests without a response")
    }

    fn request(&mut self, half: Box<Half<T>>) {
        let (number, expects_response) = (half.link.number, half.link.expects_response);
        let suspicion = self.resends.request(&half.link);
        let mut exchange = Exchange::new(Some(half), None, Outcome::Pending);
        if let Some(resends::Candidate { resend, is_certain }) = suspicion {
            let original = self.open.get_mut(&resend.request).filter(|original| original.outcome == Outcome::Pending);
            exchange.resends = (is_certain || original.is_some()).then_some(resend);
            match original {
                Some(original) if is_certain => original.resent_as = Some(number),
                Some(original) => {
                    original.copies.push(number);
                    exchange.is_undecided = true;
                }
                None => {}
            }
        }
        if !expects_response {
            return self.end(exchange, Outcome::NotRequested, None);
        }
        self.put(exchange);
        while self.open_size > MAX_OPEN && self.give_up_oldest() {
            self.has_overflowed = true;
        }
    }

    fn give_up_oldest(&mut self) -> bool {
        let oldest = self.awaited(0).next();
        let Some(exchange) = oldest.and_then(|oldest| self.take(oldest)) else { return false };
        self.end(exchange, Outcome::Pending, None);
        true
    }

    fn put(&mut self, exchange: Exchange<T>) {
        self.open_size += exchange.size();
        self.open.insert(exchange.number(), exchange);
    }

    fn take(&mut self, request: u64) -> Option<Exchange<T>> {
        let exchange = self.open.remove(&request)?;
        self.open_size -= exchange.size();
        Some(exchange)
    }

    /// Sets the outcome of an exchange, which decides whether its copies were resends.
    fn end(&mut self, mut exchange: Exchange<T>, outcome: Outcome, response: Option<Box<Half<T>>>) {
        let fate = match &response {
            Some(response) if response.link.has_error => Fate::Rejected,
            Some(_) => Fate::Accepted,
            None if outcome.is_lost() => Fate::Lost,
            None => Fate::Unknown,
        };
        (exchange.outcome, exchange.response) = (outcome, response);
        if let Some(request) = &exchange.request {
            let answered = exchange.response.as_ref().map(|response| response.link.time);
            self.resends.settle(&request.link, fate, answered);
        }
        let copies = std::mem::take(&mut exchange.copies);
        if fate == Fate::Lost {
            exchange.resent_as = exchange.resent_as.or(copies.first().copied());
        }
        // The original of an undecided copy is older, so it is given up first.
        if exchange.is_undecided {
            self.put(exchange);
        } else {
            self.complete.push_back(exchange);
        }
        for copy in copies {
            let Some(mut copy) = self.take(copy) else { continue };
            copy.is_undecided = false;
            copy.resends.take_if(|_| fate != Fate::Lost);
            if copy.outcome == Outcome::Pending { self.put(copy) } else { self.complete.push_back(copy) }
        }
    }
}
