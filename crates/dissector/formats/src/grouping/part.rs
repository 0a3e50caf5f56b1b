//! What worker threads pass on of consecutive messages.

use kafkascope_base::time::Time;
use kafkascope_pipeline::Part;
use kafkascope_query::exchange::Link;
use kafkascope_query::history::Role;
use kafkascope_traffic::conversation::Unanswered;

#[derive(Debug, Default)]
pub struct GroupingPart {
    /// Each with the end of its key, which is empty for some.
    items: Vec<(Item, usize)>,
    keys: Vec<u8>,
    /// One for each [`Item::End`].
    pub(super) links: Vec<Link>,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Item {
    /// The next entries are those of this message.
    Message(Head),
    Entry(Load),
    /// The values that a request passes on to its response and its connection.
    Inherited,
    /// By the number of the request.
    Unanswered(u64, Unanswered, Time),
    /// The message has no more entries. It only follows if the grouping needs exchanges.
    End,
    /// By the number of the connection.
    Closed(u64),
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Head {
    pub(super) index: u64,
    pub(super) connection: u64,
    /// The number of the request that it answers, or 0.
    pub(super) request: u64,
    /// What crossed the wire.
    pub(super) size: u64,
    pub(super) latency: Option<i64>,
    pub(super) delay: Option<i64>,
    pub(super) is_request: bool,
    /// Why its records were sent.
    pub(super) role: Role,
    /// A request log has left out its records.
    pub(super) lacks_records: bool,
}

/// What a message has with some values.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Load {
    pub(super) has_error: bool,
    pub(super) records: u32,
    pub(super) batch_bytes: u32,
    pub(super) record: Option<Record>,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Record {
    /// Counts from 1 in its message.
    pub(super) number: u32,
    pub(super) size: u32,
    pub(super) age: Option<i64>,
}

impl GroupingPart {
    #[inline]
    pub(super) fn push<'v>(&mut self, item: Item, values: impl IntoIterator<Item = &'v [u8]>) {
        values.into_iter().for_each(|value| self.keys.extend_from_slice(value));
        self.items.push((item, self.keys.len()));
    }

    pub(super) fn push_link(&mut self, link: Link) {
        self.links.push(link);
        self.push(Item::End, []);
    }

    pub(super) fn drain(&mut self, mut add: impl FnMut(&Item, &[u8])) {
        let mut start = 0;
        for (item, end) in &self.items {
            add(item, self.keys.get(std::mem::replace(&mut start, *end)..*end).unwrap_or_default());
        }
        self.items.clear();
        self.keys.clear();
    }
}

impl Part for GroupingPart {
    fn size(&self) -> usize {
        size_of_val(&*self.items) + self.keys.len() + size_of_val(&*self.links)
    }
}
