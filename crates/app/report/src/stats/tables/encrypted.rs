//! Brokers and hosts whose TLS connections weren't decrypted. Percentiles of waits would mislead: a turn may hide many
//! requests, and a long poll looks like a slow one.
//!
//! Bytes include the overhead of TLS. RTT is the shortest round trip from the capture point.

use std::collections::BTreeMap;
use std::fmt::Display;

use kafkascope_document::{Cell, Columns, Counted, Filtering, Table};
use kafkascope_models::model::Connection;
use kafkascope_models::scene::{Encrypted, Traffic};

use crate::stats::source::Source;

pub(in crate::stats) fn traffic(source: &Source<'_, '_>) -> Encrypted {
    // The connections of a large capture take a while to sort.
    let has_any = source.models.connections.all().iter().any(Connection::is_undecrypted);
    Encrypted::new(if has_any { source.models.selected_connections() } else { Vec::new() })
}

pub(in crate::stats) fn brokers(encrypted: &Encrypted, filtering: Filtering) -> Table {
    table("broker", "Broker", &encrypted.brokers, filtering)
}

pub(in crate::stats) fn hosts(encrypted: &Encrypted, filtering: Filtering) -> Table {
    table("host", "Client host", &encrypted.hosts, filtering)
}

/// `key` and `title` are those of the column of addresses.
fn table<A: Display>(
    key: &'static str,
    title: &'static str,
    by_address: &BTreeMap<A, Traffic>,
    filtering: Filtering,
) -> Table {
    let mut columns = Columns::<(&A, &Traffic)>::new(Counted::WholeConnections, filtering);
    columns.add(key, title, |(address, _)| address.to_string()).counts(Counted::Name);
    add_columns(&mut columns, |(_, traffic)| Some(traffic));
    columns.start_details();
    columns.add("rtt_ms", "RTT", |(_, traffic)| traffic.round_trip).priority(4);
    columns.table("Encrypted traffic", &Vec::from_iter(by_address))
}

/// Adds the columns with which the tables of brokers and clients end, too.
pub(super) fn add_columns<'a, R: 'a>(columns: &mut Columns<'a, R>, traffic: fn(&R) -> Option<&Traffic>) {
    columns.start_counting(Counted::WholeConnections);
    columns.add("encrypted_connections", "Encrypted", move |row| Some(traffic(row)?.connections));
    columns
        .add("encrypted_client_bytes", "To brokers", move |row| traffic(row)?.client_bytes.map(Cell::Size))
        .priority(1);
    columns
        .add("encrypted_broker_bytes", "From brokers", move |row| traffic(row)?.broker_bytes.map(Cell::Size))
        .priority(1);
    columns.add("encrypted_turns", "Turns", move |row| traffic(row)?.turns).priority(3);
    columns.add("encrypted_longest_wait_ms", "Longest wait", move |row| traffic(row)?.longest_wait);
}
