//! The table of client ids, with the API versions that Kafka 4 doesn't support any more (KIP-896).

use std::collections::BTreeMap;
use std::net::IpAddr;

use kafkascope_document::{Cell, Columns, Counted, Row, Table};
use kafkascope_models::scene::Traffic;
use kafkascope_models::stats::Client;
use kafkascope_protocol::protocol::{ApiKey, Catalog};

use super::encrypted;
use crate::stats::entry::Entry;
use crate::stats::source::{Source, lossy};

/// The versions of an API are counted as the bits of a `u64`.
const MAX_VERSION: i16 = 63;

/// A client id, or a host whose client ids are hidden by TLS.
struct ClientRow<'a> {
    id: Cell,
    addresses: &'a [IpAddr],
    stats: Option<&'a Client>,
    encrypted: Option<&'a Traffic>,
    is_others: bool,
}

#[derive(Clone, Copy)]
pub(in crate::stats) struct ApiVersion {
    api: ApiKey,
    version: i16,
}

/// Applications by their number of messages, then followers, and then the hosts with `encrypted` traffic.
pub(in crate::stats) fn table(source: &Source<'_, '_>, encrypted: &BTreeMap<IpAddr, Traffic>) -> Table {
    let catalog = source.decoding.catalog;
    let mut columns = Columns::<ClientRow<'_>>::new(Counted::Selected, source.filtering());
    columns.add("client_id", "Client", |row| row.id.clone()).counts(Counted::Name);
    columns.add("software", "Software", |row| row.stats.map(software)).priority(3);
    columns
        .add("addresses", "Address", |row| Cell::names(row.addresses.iter().map(IpAddr::to_string), false))
        .priority(5);
    columns.add("requests", "Requests", |row| Some(row.stats?.traffic.requests)).priority(2);
    columns.add("responses", "Responses", |row| Some(row.stats?.traffic.responses)).priority(8);
    columns.add("errors", "Errors", |row| Some(row.stats?.traffic.errors)).priority(2);
    columns.add("bytes", "Bytes", |row| Some(Cell::Size(row.stats?.traffic.bytes))).priority(4);
    columns.add("kafka4", "Kafka 4", |row| fate_in_kafka_4(source, row.stats?));
    columns.add("oldest", "Too old", |row| Some(named(catalog, &refused_versions(catalog, row.stats?)))).priority(1);
    columns.add("versions", "API versions", |row| Some(named(catalog, &versions(row.stats?)))).priority(9);
    columns.start_details();
    encrypted::add_columns(&mut columns, |row| row.encrypted);
    columns.table_with("Clients", &rows(source, encrypted), |row| Row { is_others: row.is_others, ..Row::default() })
}

fn rows<'a>(source: &Source<'a, '_>, encrypted: &'a BTreeMap<IpAddr, Traffic>) -> Vec<ClientRow<'a>> {
    let mut rows = Vec::new();
    for entry in Entry::ranked(&source.statistics.clients, |client| (!client.is_replica, client.traffic.messages())) {
        rows.push(ClientRow {
            id: entry.name(|id| source.client_id(id)),
            addresses: &entry.stats.addresses,
            stats: Some(entry.stats),
            encrypted: None,
            is_others: entry.key.is_none(),
        });
    }
    let others = rows.pop_if(|row| row.is_others);
    for (host, traffic) in encrypted {
        let addresses = std::slice::from_ref(host);
        rows.push(ClientRow { id: Cell::Null, addresses, stats: None, encrypted: Some(traffic), is_others: false });
    }
    rows.extend(others);
    rows
}

fn software(client: &Client) -> Cell {
    Cell::names(client.software.iter().map(|software| lossy(software)), false)
}

fn fate_in_kafka_4(source: &Source<'_, '_>, client: &Client) -> Option<&'static str> {
    if !refused_versions(source.decoding.catalog, client).is_empty() {
        return Some("refused");
    }
    // A filter may hide the requests with old versions.
    source.has_whole_clients.then_some("ok")
}

/// The versions of a client's requests.
fn versions(client: &Client) -> Vec<ApiVersion> {
    let mut all = Vec::new();
    for &(api, bits) in &client.versions {
        let used = (0..=MAX_VERSION).filter(|version| bits >> version & 1 == 1);
        all.extend(used.map(|version| ApiVersion { api, version }));
    }
    all
}

pub(in crate::stats) fn refused_versions(catalog: &Catalog, client: &Client) -> Vec<ApiVersion> {
    let mut refused = versions(client);
    refused.retain(|used| catalog.oldest_in_kafka_4(used.api).is_none_or(|oldest| used.version < oldest));
    refused
}

/// A list such as `Produce v2, Fetch v3`.
fn named(catalog: &Catalog, versions: &[ApiVersion]) -> Cell {
    let name = |key| catalog.api(key).map_or("unknown", |api| &api.name);
    Cell::names(versions.iter().map(|used| format!("{} v{}", name(used.api), used.version)), false)
}
