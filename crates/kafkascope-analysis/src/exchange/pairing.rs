//! Pairs requests with their responses.

use std::collections::{BTreeMap, VecDeque};

use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::conversation::{AnsweredRequest, Event, Unanswered};
use kafkascope_traffic::stream::ConnectionId;

use super::resends::{BatchId, SentBatches};
use crate::filter::Conditions;
use crate::pipeline;
use crate::row::Row;
use crate::sheet::Cell;

/// A request or response, summarized.
#[derive(Debug)]
pub struct Half {
    pub row: Row,
    /// Its values in the table of exchanges, if that is written.
    pub cells: Vec<Cell>,
    pub connection: ConnectionId,
    /// Conditions of the filter that it meets.
    pub conditions: Conditions,
    /// For a response: the request that it answers.
    pub answers: Option<AnsweredRequest>,
    /// For a response: how long the broker waited by design, in nanoseconds.
    pub waited: i64,
    /// For a request: the client doesn't want a response.
    pub has_acks_0: bool,
    /// For a request: batches of an idempotent producer.
    pub batches: Vec<BatchId>,
    /// Whether it has such batches.
    pub is_idempotent: bool,
}

/// Something to add to the exchanges.
pub type Input = pipeline::Item<Box<Half>>;

/// A request and its response.
#[derive(Debug)]
pub struct Exchange {
    /// `None` if it wasn't captured.
    pub request: Option<Box<Half>>,
    pub outcome: Outcome,
    /// The last request that sent one of its batches before.
    pub resends: Option<u64>,
    /// The request that sent one of its batches again.
    pub resent_as: Option<u64>,
}

#[derive(Debug)]
pub enum Outcome {
    Pending,
    Answered(Box<Half>),
    Unanswered(Unanswered),
    /// The client doesn't want a response.
    NotRequested,
}

/// A part of the output.
#[derive(Debug)]
pub enum Item {
    Exchange(Exchange),
    /// The comment of a packet.
    Comment(Box<str>),
}

/// Memory for exchanges that wait for earlier ones.
const MAX_WAITING: usize = 32 << 20;
/// Memory for late exchanges.
const MAX_LATE: usize = 32 << 20;

/// Pairs requests with responses.
///
/// Exchanges are returned in the order of their requests. Those that take so long that too many others would have to
/// wait are returned when they are complete.
#[derive(Debug)]
pub struct Pairing {
    /// By message number, in order. Comments have the number of the message before them.
    waiting: VecDeque<(u64, Item)>,
    waiting_size: usize,
    max_waiting: usize,
    /// Pending requests that other exchanges no longer wait for.
    late: BTreeMap<u64, Exchange>,
    late_size: usize,
    /// Late exchanges that are complete now.
    ready: VecDeque<Item>,
    sent: SentBatches,
    /// Number of the last message.
    last: u64,
    is_finished: bool,
}

impl Pairing {
    /// With `in_order`, exchanges wait for earlier ones. Otherwise, they are returned as soon as they are complete.
    pub fn new(in_order: bool) -> Self {
        Self {
            waiting: VecDeque::new(),
            waiting_size: 0,
            max_waiting: if in_order { MAX_WAITING } else { 0 },
            late: BTreeMap::new(),
            late_size: 0,
            ready: VecDeque::new(),
            sent: SentBatches::default(),
            last: 0,
            is_finished: false,
        }
    }

    pub fn add(&mut self, input: Input) {
        match input {
            Input::Message(mut request) if request.row.side == Some(Side::Request) => {
                let number = request.row.index;
                let mut resends = None;
                for batch in std::mem::take(&mut request.batches) {
                    // A damaged request can contain a batch twice.
                    if let Some(before) = self.sent.add(batch, number).filter(|before| *before != number) {
                        resends = resends.max(Some(before));
                        self.update(before, |exchange| exchange.resent_as = Some(number));
                    }
                }
                let outcome = if request.has_acks_0 { Outcome::NotRequested } else { Outcome::Pending };
                self.push(number, Exchange { request: Some(request), outcome, resends, resent_as: None });
            }
            Input::Message(response) => {
                let number = response.row.index;
                let (mut response, mut copy) = (Some(response), None);
                if let Some(request) = response.as_ref().and_then(|response| response.answers) {
                    self.update(request.request, |exchange| {
                        exchange.outcome = response.take().map_or(Outcome::Pending, Outcome::Answered);
                        copy = exchange.resent_as.take();
                    });
                }
                // Clients don't send a request again while they wait for its response, but proxies forward it.
                if let Some(copy) = copy {
                    self.update(copy, |exchange| exchange.resends = None);
                }
                if let Some(response) = response {
                    let outcome = Outcome::Answered(response);
                    self.push(number, Exchange { request: None, outcome, resends: None, resent_as: None });
                }
                self.last = number;
            }
            Input::Event(Event::Connection(_)) => {}
            Input::Event(Event::Unanswered(request, reason, _)) => {
                self.update(request, |exchange| exchange.outcome = Outcome::Unanswered(reason));
            }
            Input::Comment(text) => {
                let comment = Item::Comment(text);
                self.waiting_size += comment.size();
                self.waiting.push_back((self.last, comment));
            }
        }
    }

    /// Returns everything that is left.
    pub fn finish(&mut self) {
        self.is_finished = true;
        self.late_size = 0;
        self.ready.extend(std::mem::take(&mut self.late).into_values().map(Item::Exchange));
    }

    pub fn pop(&mut self) -> Option<Item> {
        loop {
            if let Some(item) = self.ready.pop_front() {
                return Some(item);
            }
            let (_, item) = self.waiting.front()?;
            if !item.is_settled() && !self.is_finished && self.waiting_size <= self.max_waiting {
                return None;
            }
            let (number, item) = self.waiting.pop_front()?;
            self.waiting_size -= item.size();
            match item {
                Item::Exchange(exchange) if exchange.is_pending() && !self.is_finished => {
                    self.late_size += exchange.size();
                    self.late.insert(number, exchange);
                    if self.late_size > MAX_LATE
                        && let Some((_, oldest)) = self.late.pop_first()
                    {
                        self.late_size -= oldest.size();
                        return Some(Item::Exchange(oldest));
                    }
                }
                item => return Some(item),
            }
        }
    }

    fn push(&mut self, number: u64, exchange: Exchange) {
        self.last = number;
        self.waiting_size += exchange.size();
        self.waiting.push_back((number, Item::Exchange(exchange)));
    }

    /// Changes the exchange of a request, unless it was already returned.
    fn update(&mut self, request: u64, change: impl FnOnce(&mut Exchange)) {
        let position = self.waiting.partition_point(|(number, _)| *number < request);
        if let Some((number, Item::Exchange(exchange))) = self.waiting.get_mut(position)
            && *number == request
        {
            self.waiting_size -= exchange.size();
            change(exchange);
            self.waiting_size += exchange.size();
        } else if let Some(mut exchange) = self.late.remove(&request) {
            self.late_size -= exchange.size();
            change(&mut exchange);
            if exchange.is_pending() {
                self.late_size += exchange.size();
                self.late.insert(request, exchange);
            } else {
                self.ready.push_back(Item::Exchange(exchange));
            }
        }
    }
}

impl Item {
    /// Whether the outcome is final.
    fn is_settled(&self) -> bool {
        let Self::Exchange(exchange) = self else { return true };
        match exchange.outcome {
            Outcome::Pending => false,
            Outcome::Answered(_) | Outcome::NotRequested => true,
            Outcome::Unanswered(_) => {
                let may_be_resent = exchange.request.as_ref().is_some_and(|request| request.is_idempotent);
                exchange.resent_as.is_some() || !may_be_resent
            }
        }
    }

    fn size(&self) -> usize {
        match self {
            Self::Exchange(exchange) => exchange.size(),
            Self::Comment(text) => size_of::<Self>() + text.len(),
        }
    }
}

impl Exchange {
    pub fn response(&self) -> Option<&Half> {
        if let Outcome::Answered(response) = &self.outcome { Some(response) } else { None }
    }

    /// Whether the client certainly got no response, although it wanted one.
    pub fn is_unanswered(&self) -> bool {
        match self.outcome {
            Outcome::Answered(_) | Outcome::NotRequested | Outcome::Unanswered(Unanswered::NotCaptured) => false,
            Outcome::Unanswered(Unanswered::Closed | Unanswered::Skipped) => true,
            Outcome::Unanswered(Unanswered::EndOfCapture) | Outcome::Pending => self.resent_as.is_some(),
        }
    }

    fn is_pending(&self) -> bool {
        matches!(self.outcome, Outcome::Pending)
    }

    fn size(&self) -> usize {
        let halves = [self.request.as_deref(), self.response()];
        size_of::<Self>() + halves.into_iter().flatten().map(Half::size).sum::<usize>()
    }
}

impl Half {
    /// Approximate size in memory.
    pub fn size(&self) -> usize {
        let cells = self.cells.iter().map(Cell::size).sum::<usize>();
        size_of::<Self>() + self.row.size() + size_of_val(&*self.batches) + cells
    }
}

#[cfg(test)]
mod tests;
