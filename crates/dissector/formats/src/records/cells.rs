//! A record as the cells of a table.

use kafkascope_base::text::escaped;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::history::History;
use kafkascope_query::records::text::{headers, marker, notes, partition, readable, troubles};
use kafkascope_query::records::{Batch, Record};
use kafkascope_query::row::INFERRED_TOPIC;
use kafkascope_traffic::conversation::Message;

/// Its texts are safe to print.
#[derive(Debug)]
pub struct RecordCells {
    pub client: String,
    /// `orders[3]`.
    pub partition: String,
    pub offset: Option<i64>,
    /// Time since it was produced, in nanoseconds.
    pub age: Option<i64>,
    pub notes: String,
    /// It was aborted, refused or sent again, or it is damaged.
    pub has_trouble: bool,
    pub key: String,
    pub value: String,
    pub headers: String,
}

/// Bytes of a cell at most. Thousands of rows are in memory at once.
const MAX_CELL: usize = 16 << 10;

impl RecordCells {
    pub fn new(
        (message, history): (&Message<'_, '_>, &History),
        batch: &Batch,
        record: &Record,
        DecodeOptions { catalog, show_secrets, .. }: DecodeOptions<'_>,
    ) -> Self {
        let id = message.client_id().map(|id| id.text(show_secrets)).filter(|id| !id.is_empty());
        let mut of_batch: Vec<String> = troubles(catalog, Some(history), batch).into_iter().flatten().collect();
        let has_trouble = !of_batch.is_empty() || record.faults > 0;
        of_batch.extend(message.is_forwarded().then(|| "forwarded".to_owned()));
        of_batch.extend(batch.has_inferred_topic.then(|| INFERRED_TOPIC.to_owned()));
        let notes = notes(&of_batch, record);
        let (key, value) = match record.control {
            Some(control) => (String::new(), marker(catalog, control)),
            None => {
                (cut(&readable(&record.key, &record.key_decoded)), cut(&readable(&record.value, &record.value_decoded)))
            }
        };
        Self {
            client: id.map_or_else(|| message.client.to_string(), |id| cut(&escaped(&id))),
            partition: cut(&partition(batch)),
            offset: record.offset,
            age: batch.history.produced.map(|produced| message.time.since(produced)),
            notes: notes
                .trim_start()
                .strip_prefix('(')
                .and_then(|it| it.strip_suffix(')'))
                .unwrap_or(&notes)
                .to_owned(),
            has_trouble,
            key,
            value,
            headers: cut(&headers(record)),
        }
    }
}

fn cut(text: &str) -> String {
    let kept = text.get(..text.floor_char_boundary(MAX_CELL)).unwrap_or_default();
    if kept.len() < text.len() { format!("{kept}…") } else { text.to_owned() }
}
