//! Sorting the list in the background.

use foldhash::{HashMap, HashMapExt};
use kafkascope_analysis::index::{MessageIndex, Step};
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;

use super::messages::MessageList;
use super::worker::JobContext;
use crate::report::list::layout::Column;

/// What the list is sorted by.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SortBy {
    /// Time until the response. Both halves of an exchange have the same.
    Latency,
    Size,
    /// API keys, smallest first.
    Api,
    /// Connections, in the order of their first packet.
    Connection,
}

impl SortBy {
    /// The order after this one; `None` is that of the capture.
    pub(crate) fn next(current: Option<Self>) -> Option<Self> {
        match current {
            None => Some(Self::Latency),
            Some(Self::Latency) => Some(Self::Size),
            Some(_) => None,
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Latency => "latency",
            Self::Size => "size",
            Self::Api => "API",
            Self::Connection => "connection",
        }
    }

    /// The order when the user clicks on a column's header; `None` is that of the capture.
    pub(crate) fn of_column(column: Column) -> Option<Self> {
        match column {
            Column::Latency => Some(Self::Latency),
            Column::Size => Some(Self::Size),
            Column::Api | Column::Version => Some(Self::Api),
            Column::Client | Column::Broker => Some(Self::Connection),
            Column::Number | Column::Time | Column::Correlation => None,
        }
    }
}

/// The messages to sort.
#[derive(Debug)]
pub(crate) struct SortJob {
    pub(crate) by: SortBy,
    pub(crate) messages: MessageList,
}

/// Maximum number of requests whose response is awaited.
const MAX_PENDING: usize = 1 << 19;

/// Replies with the numbers of the messages in their new order.
pub(crate) fn sort(index: &MessageIndex<'_>, job: &SortJob, context: &JobContext<'_, Vec<u64>>) {
    let SortJob { by, messages } = job;
    // Unanswered requests come last.
    let mut keys: Vec<(i64, u64)> = Vec::new();
    // Times of requests, and their positions in the list.
    let mut pending: HashMap<u64, (Time, Option<usize>)> = HashMap::new();
    for entry in index.entries(0, Step::Forward).take(messages.total as usize) {
        if context.is_cancelled() {
            return;
        }
        let is_listed = messages.contains(entry.index);
        let key = match (by, entry.request.and_then(|request| pending.remove(&request))) {
            (SortBy::Size, _) => i64::try_from(entry.size).unwrap_or(i64::MAX),
            (SortBy::Api, _) => entry.key.map_or(i64::MIN, |key| -i64::from(key.0)),
            (SortBy::Connection, _) => -i64::try_from(entry.connection.0).unwrap_or(i64::MAX),
            (SortBy::Latency, None) => i64::MIN,
            (SortBy::Latency, Some((time, place))) => {
                let latency = entry.time.since(time);
                if let Some((key, _)) = place.and_then(|place| keys.get_mut(place)) {
                    *key = latency;
                }
                latency
            }
        };
        if *by == SortBy::Latency && entry.side == Side::Request && pending.len() < MAX_PENDING {
            pending.insert(entry.index, (entry.time, is_listed.then_some(keys.len())));
        }
        if is_listed {
            keys.push((key, entry.index));
        }
    }
    keys.sort_by_key(|(key, number)| (std::cmp::Reverse(*key), *number));
    context.reply(keys.into_iter().map(|(_, number)| number).collect());
}
