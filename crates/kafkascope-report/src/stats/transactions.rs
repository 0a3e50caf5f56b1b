//! The table of transactions.

use kafkascope_base::sort::ColdSort;
use kafkascope_models::model::{Ender, JournalEntry, TransactionOutcome};
use kafkascope_query::sheet::{Cell, Column, Sheet};

use super::tables::{Tables, column, duration};

pub(super) static COLUMNS: &[Column] = &[
    column("time", "Time", 4),
    column("transaction", "Transaction", 0),
    column("client_id", "Client", 5),
    column("host", "Host", 7),
    column("producer_id", "Producer", 8),
    column("producer_epoch", "Epoch", 8),
    column("partitions", "Partitions", 2),
    column("records", "Records", 3),
    column("duration_ms", "Duration", 0),
    column("outcome", "Outcome", 0),
    column("ended_by", "Ended by", 0),
    column("start_captured", "Start captured", 6),
    column("message", "Message", 3),
];

impl Tables<'_, '_> {
    pub(super) fn transactions(self) -> Sheet {
        let all = &self.models.producers.transactions;
        let row = |(position, entry): (usize, JournalEntry)| {
            // Without its coordinator, it may have ended unseen.
            let id = all.ids.get(&entry.id);
            let open = id.and_then(|id| id.open.as_ref()).filter(|open| open.entry == Some(position));
            let watched = id.and_then(|id| id.watched(&self.models.coverage, &self.models.connections));
            let open = open.zip(watched).map(|(open, watched)| open.duration(watched.end()));
            let (outcome, by) = match (entry.outcome, open) {
                (Some(TransactionOutcome::Committed), _) => (Some("committed"), Some(Ender::Producer)),
                (Some(TransactionOutcome::Unconfirmed), _) => (Some("unconfirmed"), Some(Ender::Producer)),
                (Some(TransactionOutcome::Aborted(by)), _) => (Some("aborted"), by),
                (None, Some((_, has_timed_out))) => (Some(if has_timed_out { "timed out" } else { "open" }), None),
                (None, None) => (None, None),
            };
            let by = by.map(|by| match by {
                Ender::Producer => "producer",
                Ender::Successor => "successor",
                Ender::Coordinator => "coordinator",
            });
            vec![
                self.time(entry.first.time),
                self.name(entry.id),
                entry.instance.id.map_or(Cell::Null, |id| self.name(id)),
                Cell::text(&entry.instance.host.to_string()),
                Cell::id(entry.producer.map(|(id, _)| id)),
                Cell::id(entry.producer.map(|(_, epoch)| epoch)),
                self.places(&entry.places),
                if entry.records > 0 { Cell::count(entry.records) } else { Cell::Null },
                duration(entry.duration.or(open.map(|(duration, _)| duration))),
                outcome.map_or(Cell::Null, Cell::text),
                by.map_or(Cell::Null, Cell::text),
                Cell::Flag(entry.has_start),
                Cell::id(Some(entry.first.message)),
            ]
        };
        let mut entries: Vec<_> =
            all.journal.entries(&self.models.names).enumerate().filter(|(_, entry)| entry.is_selected).collect();
        entries.cold_sort_by_key(|(_, entry)| entry.first.time);
        Sheet { columns: COLUMNS.into(), rows: entries.into_iter().map(row).collect(), others: None }
    }
}
