//! Rows of the message list, decoded in the background.

use std::time::{Duration, Instant};

use kafkascope_analysis::index::matching::comments;
use kafkascope_analysis::index::{MessageBuffer, MessageIndex};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::row::{Cell, Row, RowBuilder};
use kafkascope_query::summary::shows_member;
use kafkascope_traffic::conversation::Message;

use super::worker::JobContext;

/// Time after which finished rows are shown, even if others are missing.
const INTERVAL: Duration = Duration::from_millis(4);

/// A row with short member ids.
pub(crate) struct ListedRow {
    pub(crate) row: Row,
    /// With the whole member id, if it has one.
    pub(crate) full_summary: Option<String>,
}

/// Builds [`ListedRow`]s.
pub(crate) struct Builder<'p> {
    short: RowBuilder<'p>,
    full: RowBuilder<'p>,
}

impl<'p> Builder<'p> {
    pub(crate) fn new(catalog: &'p Catalog) -> Self {
        Self { short: RowBuilder::new(catalog).with_short_members(), full: RowBuilder::new(catalog) }
    }

    /// The row of a message, with the comments of the packets before it.
    fn row(&mut self, message: &Message<'_, 'p>, index: &MessageIndex<'p>) -> ListedRow {
        let mut row = self.short.row(message);
        row.set(Cell::Comment, |text| text.push_str(&comments(message.index, index)));
        let has_member = message.layout.body.is_some_and(shows_member);
        ListedRow { row, full_summary: has_member.then(|| self.full.row(message).get(Cell::Summary).to_owned()) }
    }
}

/// Creates the rows of some messages.
pub(crate) fn decode<'p>(
    index: &MessageIndex<'p>,
    builder: &mut Builder<'p>,
    numbers: Vec<u64>,
    context: &JobContext<'_, Vec<ListedRow>>,
) {
    let mut buffer = MessageBuffer::default();
    let mut rows = Vec::new();
    let mut last_reply = Instant::now();
    for number in numbers {
        rows.push(match index.message(number, &mut buffer) {
            Ok(message) => builder.row(&message, index),
            Err(error) => ListedRow { row: Row::unreadable(number, &error.to_string()), full_summary: None },
        });
        if last_reply.elapsed() > INTERVAL {
            last_reply = Instant::now();
            context.reply(std::mem::take(&mut rows));
        }
    }
    context.reply(rows);
}
