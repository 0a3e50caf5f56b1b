//! Lists exchanges in the order of their requests.

use std::collections::BTreeMap;

use kafkascope_traffic::conversation::{Item, OpenRequests};

use super::{Exchange, Exchanges, Half};

/// A part of a list of exchanges.
#[derive(Debug)]
pub enum Listed<T> {
    Exchange(Exchange<T>),
    /// The comment of a packet.
    Comment(Box<str>),
}

/// Memory for exchanges that wait for earlier ones.
const MAX_WAITING: usize = 32 << 20;

/// Returns exchanges in the order of their requests. Those that take so long that too many others would have to wait
/// are returned when they are complete.
#[derive(Debug)]
pub struct InOrder<T> {
    pub exchanges: Exchanges<T>,
    /// By message number. Comments have that of the message before them, and a count.
    waiting: BTreeMap<(u64, u64), Listed<T>>,
    size: usize,
    pub(super) max_size: usize,
    /// Requests before this number are no longer waited for.
    returned: u64,
    /// The key of the last message or comment.
    last: (u64, u64),
}

impl<T> InOrder<T> {
    /// With `is_live`, exchanges are returned as soon as they are complete.
    pub fn new(is_live: bool) -> Self {
        let max_size = if is_live { 0 } else { MAX_WAITING };
        Self { exchanges: Exchanges::default(), waiting: BTreeMap::new(), size: 0, max_size, returned: 0, last: (0, 0) }
    }

    pub fn add(&mut self, item: Item<Half<T>>) {
        match item {
            Item::Message(half) => {
                self.last = (half.link.number, 0);
                self.exchanges.add(Box::new(half));
            }
            Item::Event(event) => self.exchanges.event(&event),
            Item::Comment(text) => {
                self.last.1 += 1;
                self.insert(self.last, Listed::Comment(text));
            }
        }
        self.take_complete();
    }

    /// See [`Exchanges::return_unanswered`].
    pub fn return_unanswered(&mut self, open: &OpenRequests)
    where
        T: Default,
    {
        self.exchanges.return_unanswered(open);
        self.take_complete();
    }

    /// Stops waiting.
    pub fn finish(&mut self) {
        self.exchanges.finish();
        self.take_complete();
        self.max_size = 0;
    }

    pub fn pop(&mut self) -> Option<Listed<T>> {
        let first = self.waiting.first_entry()?;
        let (number, _) = *first.key();
        let follows_awaited = self.exchanges.awaited(self.returned).next().is_some_and(|awaited| awaited <= number);
        if (follows_awaited || first.get().may_be_resent()) && self.size <= self.max_size {
            return None;
        }
        let listed = first.remove();
        self.size -= listed.size();
        self.returned = self.returned.max(number);
        Some(listed)
    }

    fn take_complete(&mut self) {
        while let Some(exchange) = self.exchanges.pop() {
            let original = exchange.resends.and_then(|resend| self.waiting.get_mut(&(resend.request, 0)));
            if let Some(Listed::Exchange(original)) = original {
                original.resent_as = Some(exchange.number());
            }
            self.insert((exchange.number(), 0), Listed::Exchange(exchange));
        }
    }

    fn insert(&mut self, key: (u64, u64), listed: Listed<T>) {
        self.size += listed.size();
        self.waiting.insert(key, listed);
    }
}

impl<T> Listed<T> {
    /// Whether a later request may still turn out to repeat this one.
    fn may_be_resent(&self) -> bool {
        let Self::Exchange(exchange) = self else { return false };
        exchange.outcome.is_lost()
            && exchange.resent_as.is_none()
            && exchange.request.as_ref().is_some_and(|request| !request.link.batches.is_empty())
    }

    fn size(&self) -> usize {
        match self {
            Self::Exchange(exchange) => exchange.size(),
            Self::Comment(text) => size_of::<Self>() + text.len(),
        }
    }
}
