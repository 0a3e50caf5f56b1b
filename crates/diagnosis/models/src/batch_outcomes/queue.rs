//! Messages and events in capture order, and what each message still waits for.

use std::collections::{BTreeMap, VecDeque};

use foldhash::HashMap;
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::{ApiKey, Plan};
use kafkascope_query::filter::Known;
use kafkascope_query::history::{BatchHistory, Kept, Patience};
use kafkascope_traffic::conversation::{Event, Item, Message, SharedBuffer};

use crate::model::Offset;
use crate::observation::{Batch, Place};

/// The memory for messages that wait.
const MAX_SIZE: usize = 32 << 20;
/// The number of later messages for which one waits.
const MAX_DISTANCE: u64 = 1 << 18;

#[derive(Debug, Default)]
pub(super) struct Queue<'p> {
    items: BTreeMap<Position, Item<Waiting<'p>>>,
    /// How far the capture has been read.
    current: Position,
    size: usize,
    /// The waiting batches of each open transaction, in order.
    open: HashMap<TransactionKey, VecDeque<OpenBatch>>,
    /// A request had to leave at a limit, before its response came.
    pub has_given_up: bool,
}

/// The order of an item. An event has the number of the message before it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    message: u64,
    events_since: u64,
}

/// A producer id, and where the end of its transaction is going to show.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct TransactionKey {
    pub producer: i64,
    pub source: Source,
}

/// How a batch came into the capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Source {
    Produced(ClusterKey),
    Fetched { connection: u64, place: Place },
}

/// A batch whose transaction hasn't ended yet.
#[derive(Debug, Clone, Copy)]
pub(super) struct OpenBatch {
    pub message: u64,
    pub epoch: i16,
    pub offset: Offset,
    /// Its position in [`History::batches`](kafkascope_query::history::History::batches).
    index: usize,
}

/// A kept message, and what it waits for.
#[derive(Debug)]
pub(super) struct Waiting<'p> {
    pub kept: Box<Kept<'p>>,
    pub awaits_response: bool,
    /// The number of its batches in [`Queue::open`].
    open_batches: usize,
    /// The transactions that it has waited for.
    transactions: Vec<TransactionKey>,
}

impl Position {
    fn of_message(message: u64) -> Self {
        Self { message, events_since: 0 }
    }
}

fn is_ready(item: &Item<Waiting<'_>>, patience: Patience) -> bool {
    let Item::Message(waiting) = item else { return true };
    match patience {
        Patience::Full => !waiting.awaits_response && waiting.open_batches == 0,
        Patience::Offsets | Patience::Live => !waiting.awaits_response,
        Patience::None => true,
    }
}

impl<'p> Queue<'p> {
    pub(super) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// Notes the number of the latest message, whether it is kept or not.
    pub(super) fn advance_to(&mut self, message: u64) {
        self.current = Position::of_message(message);
    }

    pub(super) fn push_message(&mut self, message: &Message<'_, 'p>, buffer: Option<&SharedBuffer>, known: Known) {
        let is_produce = message.key() == Some(ApiKey::PRODUCE);
        let waiting = Waiting {
            kept: Box::new(Kept::new(message, buffer, known)),
            awaits_response: is_produce && message.layout.body.is_some_and(Plan::has_records),
            open_batches: 0,
            transactions: Vec::new(),
        };
        self.size += waiting.kept.size();
        self.items.insert(Position::of_message(message.index), Item::Message(waiting));
    }

    pub(super) fn push_event(&mut self, event: &Event) {
        self.current.events_since += 1;
        self.size += size_of::<Event>();
        self.items.insert(self.current, Item::Event(*event));
    }

    /// Removes the next item that waits for nothing, or can't wait any longer.
    pub(super) fn pop(&mut self, patience: Patience) -> Option<Item<Box<Kept<'p>>>> {
        let position = self.next_to_leave(patience)?;
        match self.items.remove(&position)? {
            Item::Message(waiting) => {
                self.size -= waiting.kept.size();
                self.has_given_up |= waiting.awaits_response && patience != Patience::None;
                for transaction in &waiting.transactions {
                    self.forget_batches_up_to(position.message, transaction);
                }
                Some(Item::Message(waiting.kept))
            }
            Item::Event(event) => {
                self.size -= size_of::<Event>();
                Some(Item::Event(event))
            }
            Item::Comment(text) => Some(Item::Comment(text)),
        }
    }

    fn next_to_leave(&self, patience: Patience) -> Option<Position> {
        // In live output, a request that waits doesn't hold up what comes after it.
        if patience == Patience::Live {
            let (position, _) =
                self.items.iter().find(|(_, item)| is_ready(item, patience) && !self.follows_waiting_request(item))?;
            return Some(*position);
        }
        let (position, oldest) = self.items.first_key_value()?;
        let distance = self.current.message.saturating_sub(position.message);
        let is_at_limit = self.size > MAX_SIZE || distance > MAX_DISTANCE;
        (is_at_limit || is_ready(oldest, patience)).then_some(*position)
    }

    /// Whether an item ends an exchange whose request is still here. A possible resend waits even after its response.
    fn follows_waiting_request(&self, item: &Item<Waiting<'p>>) -> bool {
        let request = match item {
            Item::Message(waiting) => waiting.kept.message().request.map(|answered| answered.request),
            Item::Event(Event::Unanswered(request, ..)) => Some(*request),
            Item::Event(_) | Item::Comment(_) => None,
        };
        request.is_some_and(|request| self.items.contains_key(&Position::of_message(request)))
    }

    fn forget_batches_up_to(&mut self, message: u64, transaction: &TransactionKey) {
        let Some(batches) = self.open.get_mut(transaction) else { return };
        while batches.front().is_some_and(|batch| batch.message <= message) {
            batches.pop_front();
        }
        if batches.is_empty() {
            self.open.remove(transaction);
        }
    }

    /// The message with this number, if it was kept and hasn't left yet.
    pub(super) fn message(&mut self, number: u64) -> Option<&mut Waiting<'p>> {
        let Item::Message(waiting) = self.items.get_mut(&Position::of_message(number))? else { return None };
        Some(waiting)
    }

    pub(super) fn is_answered(&self, request: u64) -> bool {
        let item = self.items.get(&Position::of_message(request));
        matches!(item, Some(Item::Message(waiting)) if !waiting.awaits_response)
    }

    /// Adds the next batch of a message. Unless it is known whether it was aborted, it waits for the end of its transaction.
    pub(super) fn add_batch(&mut self, message: u64, batch: &Batch, history: BatchHistory, source: Source) {
        let Some(waiting) = self.message(message) else { return };
        let histories = &mut waiting.kept.history.batches;
        let index = histories.len();
        let history = histories.push_mut(BatchHistory { start: batch.start, ..history });
        if batch.transaction.is_none() || batch.control.is_some() {
            history.is_aborted = Some(false);
        }
        if history.is_aborted.is_none()
            && let Some((producer, epoch)) = batch.transaction
        {
            let transaction = TransactionKey { producer, source };
            waiting.open_batches += 1;
            waiting.transactions.push(transaction);
            let open = OpenBatch { message, epoch, offset: Offset::new(batch.offset), index };
            self.open.entry(transaction).or_default().push_back(open);
        }
    }

    /// The batches that wait for the end of a transaction, the oldest first.
    pub(super) fn open_batches(&self, transaction: TransactionKey) -> impl Iterator<Item = &OpenBatch> {
        self.open.get(&transaction).into_iter().flatten()
    }

    /// Ends the wait of all these batches. `is_aborted` gives the outcome for each, if the capture shows it.
    pub(super) fn close_all(&mut self, transaction: TransactionKey, is_aborted: impl Fn(&OpenBatch) -> Option<bool>) {
        self.close_oldest(usize::MAX, transaction, is_aborted);
    }

    /// Like [`Queue::close_all`], for at most `count` batches.
    pub(super) fn close_oldest(
        &mut self,
        count: usize,
        transaction: TransactionKey,
        is_aborted: impl Fn(&OpenBatch) -> Option<bool>,
    ) {
        let Some(mut batches) = self.open.remove(&transaction) else { return };
        for batch in batches.drain(..count.min(batches.len())) {
            let Some(waiting) = self.message(batch.message) else { continue };
            waiting.open_batches -= 1;
            if let Some(history) = waiting.kept.history.batches.get_mut(batch.index) {
                history.is_aborted = is_aborted(&batch);
            }
        }
        if !batches.is_empty() {
            self.open.insert(transaction, batches);
        }
    }
}
