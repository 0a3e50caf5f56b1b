//! Sorting the list in the background.
//!
//! A sorted list lacks the messages that arrive later, until the user sorts again.

use kafkascope_formats::list::layout::Column;
use kafkascope_index::{MessageIndex, Step};

use super::messages::MessageList;
use super::worker::JobContext;

/// What the list is sorted by.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SortBy {
    /// What the client waited, or has waited so far. Both halves of an exchange have the same.
    Latency,
    /// The latency without the time that was queued or waited.
    Delay,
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
            Some(Self::Latency) => Some(Self::Delay),
            Some(Self::Delay) => Some(Self::Size),
            Some(_) => None,
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Latency => "latency",
            Self::Delay => "delay",
            Self::Size => "size",
            Self::Api => "API",
            Self::Connection => "connection",
        }
    }

    /// The name, and its meaning if readers could take it for another column.
    pub(crate) fn description(self) -> &'static str {
        match self {
            Self::Latency => "latency: what the client waited, also for data, members or quotas",
            Self::Delay => "delay: latency without waits for data, members, quotas or earlier requests",
            _ => self.name(),
        }
    }

    /// The column that shows the key, and its header.
    pub(crate) fn header(self) -> (Column, &'static str) {
        match self {
            Self::Latency => (Column::Latency, "Latency ▼"),
            Self::Delay => (Column::Latency, "Delay ▼"),
            Self::Size => (Column::Size, "Size ▼"),
            Self::Api => (Column::Api, "API ▲"),
            Self::Connection => (Column::Client, "Client ▲"),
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

/// Replies with the numbers of the messages in their new order.
pub(crate) fn sort(index: &MessageIndex<'_>, job: &SortJob, context: &JobContext<'_, Vec<u64>>) {
    let SortJob { by, messages } = job;
    let open = index.status().open_requests;
    let mut keys: Vec<(i64, u64)> = Vec::new();
    for entry in index.entries(0, Step::Forward).take_while(|entry| entry.index <= messages.total) {
        if context.is_cancelled() {
            return;
        }
        let is_listed = messages.contains(entry.index);
        let key = match by {
            SortBy::Size => i64::try_from(entry.size).unwrap_or(i64::MAX),
            SortBy::Api => entry.key.map_or(i64::MIN, |key| -i64::from(key.0)),
            SortBy::Connection => -i64::try_from(entry.connection.0).unwrap_or(i64::MAX),
            SortBy::Latency => index.latency(&entry).or_else(|| index.age(&entry, &open)).unwrap_or(i64::MIN),
            SortBy::Delay => index.delay(&entry).unwrap_or(i64::MIN),
        };
        let request = if matches!(by, SortBy::Latency | SortBy::Delay) { entry.request } else { None };
        let place = request.and_then(|request| keys.binary_search_by_key(&request, |(_, number)| *number).ok());
        if let Some((asked, _)) = place.and_then(|place| keys.get_mut(place)) {
            *asked = key;
        }
        if is_listed {
            keys.push((key, entry.index));
        }
    }
    keys.sort_by_key(|(key, number)| (std::cmp::Reverse(*key), *number));
    context.reply(keys.into_iter().map(|(_, number)| number).collect());
}
