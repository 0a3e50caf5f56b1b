//! Rows of the message list, decoded in the background.

use std::sync::Arc;
use std::time::Duration;

use kafkascope_formats::grouping::{FieldColumns, FieldReader};
use kafkascope_index::matching::comments;
use kafkascope_index::{MessageBuffer, MessageIndex};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::row::{Cell, Row, RowBuilder};
use kafkascope_query::summary::shows_member;
use kafkascope_query::zone::Zone;
use kafkascope_traffic::conversation::Message;

use super::worker::JobContext;

/// Time after which finished rows are shown, even if others are missing.
const INTERVAL: Duration = Duration::from_millis(4);

/// Bytes of a field's text, which is more than any column has room for.
const MAX_TEXT: usize = 1024;

/// The rows to decode.
pub(crate) struct Job {
    pub(crate) numbers: Vec<u64>,
    /// The fields that are columns.
    pub(crate) columns: Option<Arc<FieldColumns>>,
}

/// A row with short member ids.
pub(crate) struct ListedRow {
    pub(crate) row: Row,
    /// With the whole member id, if it has one.
    pub(crate) full_summary: Option<String>,
    /// The text of each field that is a column.
    pub(crate) fields: Vec<String>,
}

/// Builds [`ListedRow`]s.
pub(crate) struct Builder<'p> {
    short: RowBuilder<'p>,
    full: RowBuilder<'p>,
    /// Like `short`, but also finds the faults in records, which is slow.
    faulty: RowBuilder<'p>,
    decoding: DecodeOptions<'p>,
    zone: Zone,
}

impl<'p> Builder<'p> {
    pub(crate) fn new(decoding: DecodeOptions<'p>, zone: Zone) -> Self {
        let short = || RowBuilder::with_options(decoding).with_short_members().with_topic_ids(true);
        Self {
            short: short(),
            full: RowBuilder::with_options(decoding),
            faulty: short().with_record_check(Some(DecodeOptions { decoders: None, ..decoding })),
            decoding,
            zone,
        }
    }

    /// The row of a message, with the comments of the packets before it.
    fn row(&mut self, message: &Message<'_, 'p>, index: &MessageIndex<'p>) -> ListedRow {
        let has_faults = index.entry(message.index).is_some_and(|entry| entry.has_faults);
        let builder = if has_faults { &mut self.faulty } else { &mut self.short };
        let mut row = builder.row(message);
        row.set(Cell::Comment, |text| text.push_str(&comments(message.index, index)));
        let has_member = message.layout.body.is_some_and(shows_member);
        ListedRow {
            row,
            full_summary: has_member.then(|| self.full.row(message).get(Cell::Summary).to_owned()),
            fields: Vec::new(),
        }
    }
}

/// Creates the rows of some messages.
pub(crate) fn decode(
    index: &MessageIndex<'static>,
    builder: &mut Builder<'static>,
    Job { numbers, columns }: Job,
    context: &JobContext<'_, Vec<ListedRow>>,
) {
    let mut buffer = MessageBuffer::default();
    let mut rows = Vec::new();
    let mut last_reply = context.now();
    let clock = (index.status().first.unwrap_or_default(), &builder.zone);
    let mut fields = columns.as_deref().map(|it| (it, FieldReader::new(it, builder.decoding, clock, MAX_TEXT)));
    for number in numbers.into_iter().take_while(|_| !context.is_cancelled()) {
        rows.push(match index.message(number, &mut buffer) {
            Ok(message) => ListedRow {
                fields: fields.as_mut().map_or_default(|(columns, reader)| texts(&message, columns, reader, index)),
                ..builder.row(&message, index)
            },
            Err(error) => {
                ListedRow { row: Row::unreadable(number, &error.to_string()), full_summary: None, fields: Vec::new() }
            }
        });
        if context.now() - last_reply > INTERVAL {
            last_reply = context.now();
            context.reply(std::mem::take(&mut rows));
        }
    }
    context.reply(rows);
}

/// The values of a message's fields, with those that it inherits from its request.
fn texts<'p>(
    message: &Message<'_, 'p>,
    columns: &FieldColumns,
    reader: &mut FieldReader<'p>,
    index: &MessageIndex<'p>,
) -> Vec<String> {
    reader.read(message);
    let mut texts: Vec<String> = reader.texts().map(str::to_owned).collect();
    let missing: Vec<bool> =
        columns.inherited().zip(&texts).map(|(from, text)| from.is_some() && text.is_empty()).collect();
    if let Some(answered) = message.request.filter(|_| missing.contains(&true))
        && let Ok(request) = index.message(answered.request, &mut MessageBuffer::default())
    {
        reader.read(&request);
        for ((text, inherited), _) in
            texts.iter_mut().zip(reader.texts()).zip(missing).filter(|(_, is_missing)| *is_missing)
        {
            inherited.clone_into(text);
        }
    }
    texts
}
