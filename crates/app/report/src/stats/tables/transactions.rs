//! The table of transactions, in the order in which they began.

use kafkascope_document::{Cell, Columns, Counted, Table};
use kafkascope_models::model::{Ender, TransactionOutcome};
use kafkascope_models::scene::{Connectivity, ListedTransaction, listed_transactions};

use crate::stats::source::Source;

pub(in crate::stats) fn table(source: &Source<'_, '_>) -> Table {
    let mut columns = Columns::<ListedTransaction>::new(Counted::AllMessages, source.filtering());
    columns.add("time", "Time", |row| source.time(row.entry.first.time)).priority(4);
    columns.add("transaction", "Transaction", |row| source.name(row.entry.id)).counts(Counted::Name);
    columns.add("client_id", "Client", |row| Some(source.name(row.entry.instance.id?))).priority(5);
    columns.add("host", "Host", |row| row.entry.instance.host.to_string()).priority(7);
    columns.add("producer_id", "Producer", |row| Cell::id(row.entry.producer.map(|producer| producer.id))).priority(8);
    columns
        .add("producer_epoch", "Epoch", |row| Cell::id(row.entry.producer.map(|producer| producer.epoch)))
        .priority(8);
    columns.add("partitions", "Partitions", |row| source.partitions(&row.entry.places)).priority(2);
    columns.add("records", "Records", |row| Cell::unless_zero(row.entry.records)).priority(3);
    columns.add_measured("duration_ms", "Duration", ListedTransaction::duration);
    columns.add("outcome", "Outcome", outcome);
    columns.add("ended_by", "Ended by", |row| ended_by(row.entry.outcome?));
    columns.add("start_captured", "Start captured", |row| row.entry.has_start).priority(6);
    columns.add("message", "Message", |row| Cell::id(Some(row.entry.first.message))).priority(3);
    columns.table("Transactions", &listed_transactions(&Connectivity::new(source.models)))
}

/// `None` if the transaction may have ended unseen, because the capture lacks its coordinator.
fn outcome(transaction: &ListedTransaction) -> Option<&'static str> {
    Some(match transaction.entry.outcome {
        Some(TransactionOutcome::Committed) => "committed",
        Some(TransactionOutcome::Unconfirmed) => "unconfirmed",
        Some(TransactionOutcome::Aborted(_)) => "aborted",
        None if transaction.open?.has_timed_out => "timed out",
        None => "open",
    })
}

fn ended_by(outcome: TransactionOutcome) -> Option<&'static str> {
    let ender = match outcome {
        TransactionOutcome::Committed => Ender::Producer,
        TransactionOutcome::Unconfirmed => return None,
        TransactionOutcome::Aborted(ender) => ender?,
    };
    Some(match ender {
        Ender::Producer => "producer",
        Ender::Successor => "successor",
        Ender::Coordinator => "coordinator",
    })
}
