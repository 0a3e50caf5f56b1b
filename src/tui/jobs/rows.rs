//! Rows of the message list, decoded in the background.

use std::time::{Duration, Instant};

use kafkascope_analysis::index::matching::comments;
use kafkascope_analysis::index::{MessageBuffer, MessageIndex};
use kafkascope_analysis::row::{Cell, Row, RowBuilder};
use kafkascope_traffic::conversation::Message;

use super::worker::JobContext;

/// Time after which finished rows are shown, even if others are missing.
const INTERVAL: Duration = Duration::from_millis(4);

/// The row of a message, with the comments of the packets before it.
pub(crate) fn row<'p>(builder: &mut RowBuilder<'p>, message: &Message<'_, 'p>, index: &MessageIndex<'p>) -> Row {
    let mut row = builder.row(message);
    row.set(Cell::Comment, |text| text.push_str(&comments(message.index, index)));
    row
}

/// Creates the rows of some messages.
pub(crate) fn decode<'p>(
    index: &MessageIndex<'p>,
    builder: &mut RowBuilder<'p>,
    numbers: Vec<u64>,
    context: &JobContext<'_, Vec<Row>>,
) {
    let mut buffer = MessageBuffer::default();
    let mut rows = Vec::new();
    let mut last_reply = Instant::now();
    for number in numbers {
        rows.push(match index.message(number, &mut buffer) {
            Ok(message) => row(builder, &message, index),
            Err(error) => Row::unreadable(number, &error.to_string()),
        });
        if last_reply.elapsed() > INTERVAL {
            last_reply = Instant::now();
            context.reply(std::mem::take(&mut rows));
        }
    }
    context.reply(rows);
}
