//! The tables of APIs and of brokers, which both show traffic and the times of responses.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::SocketAddr;

use foldhash::HashSet;
use kafkascope_base::duration::Duration;
use kafkascope_document::{Cell, Columns, Counted, Row, Table};
use kafkascope_models::scene::Traffic;
use kafkascope_models::stats::ApiStats;

use super::encrypted;
use crate::stats::entry::{Entry, OTHERS};
use crate::stats::source::Source;
use crate::wording::{brief, listed};

const DELAY_LEGEND: &str = "Delay is the latency without waits for data, members, quotas or earlier requests";
const MAX_WAITING_APIS: usize = 3;

/// An API or a broker.
struct Served<'a, K> {
    /// `None` in the row of the others.
    key: Option<&'a K>,
    /// `None` for a broker without readable messages.
    stats: Option<&'a ApiStats>,
    encrypted: Option<&'a Traffic>,
}

/// The parts of the latency, each summed over all requests.
struct TimeSpent {
    queued: Duration,
    waited: Duration,
    delay: Duration,
    transfer: Duration,
}

pub(in crate::stats) fn apis(source: &Source<'_, '_>) -> Table {
    let entries = Entry::ranked(&source.statistics.apis, |stats| stats.traffic.messages());
    let rows: Vec<_> =
        entries.iter().map(|api| Served { key: api.key, stats: Some(api.stats), encrypted: None }).collect();

    let mut columns = Columns::<Served<'_, &str>>::new(Counted::Selected, source.filtering());
    columns.add("api", "API", |row| row.key.copied().unwrap_or(OTHERS)).counts(Counted::Name);
    add_traffic_and_times(&mut columns);
    add_latencies(&mut columns);
    columns.table_with("APIs", &rows, Served::annotate)
}

/// An overview lacks the columns of the other parts of the latency, so it says what sets the two times apart.
pub(in crate::stats) fn legend(source: &Source<'_, '_>) -> Vec<String> {
    let mut waits = Vec::new();
    for (api, stats) in source.statistics.apis.rows() {
        let row = Served { key: Some(api), stats: Some(stats), encrypted: None };
        if let Some(TimeSpent { waited, .. }) = row.time_spent()
            && waited.is_positive()
        {
            waits.push((Reverse(waited), *api));
        }
    }
    waits.sort_unstable();
    let mut lines = vec![DELAY_LEGEND.to_owned()];
    if !waits.is_empty() {
        let texts = waits.iter().map(|(Reverse(waited), api)| format!("{api} {}", brief(*waited)));
        lines.push(format!("Total waits for data, members or quotas: {}", listed(texts, MAX_WAITING_APIS)));
    }
    lines
}

/// Arranges any table with delays for people: the latencies follow them, and a note says how the two differ.
pub(in crate::stats) fn set_latencies_beside_delays(table: &mut Table) {
    let last = |key: &str| table.columns.iter().rposition(|column| column.heading.key == key);
    let (Some(max_delay), Some(max_latency)) = (last("max_ms"), last("latency_max_ms")) else { return };
    let first_latency = last("latency_p50_ms").unwrap_or(max_latency);
    if table.columns.get(max_delay).is_some_and(|delays| table.shows(delays)) {
        table.notes.push(DELAY_LEGEND.to_owned());
    }
    if let Some(after_delays) = table.columns.get_mut(max_delay + 1..=max_latency) {
        after_delays.rotate_right(max_latency - first_latency + 1);
    }
}

/// The brokers with messages, and then those that only have `encrypted` traffic.
pub(in crate::stats) fn brokers(source: &Source<'_, '_>, encrypted: &BTreeMap<SocketAddr, Traffic>) -> Table {
    let counted = &source.statistics.brokers;
    let mut rows = Vec::new();
    for Entry { key, stats } in Entry::ranked(counted, |stats| stats.traffic.messages()) {
        rows.push(Served { key, stats: Some(stats), encrypted: key.and_then(|address| encrypted.get(address)) });
    }
    let others = rows.pop_if(|row| row.key.is_none());
    for (address, traffic) in encrypted {
        if counted.get(address).is_none() {
            rows.push(Served { key: Some(address), stats: None, encrypted: Some(traffic) });
        }
    }
    rows.extend(others);

    let last_cluster = |address: &SocketAddr| source.models.names.topics().cluster(*address, u64::MAX);
    let clusters: HashSet<_> = counted.rows().map(|(address, _)| last_cluster(address)).collect();
    let names_cluster = source.always_names_cluster || clusters.len() > 1;
    let cluster = |row: &Served<'_, SocketAddr>| {
        if names_cluster && row.stats.is_some() { source.cluster_id(last_cluster(row.key?)) } else { None }
    };

    let mut columns = Columns::<Served<'_, SocketAddr>>::new(Counted::Selected, source.filtering());
    columns
        .add("broker", "Broker", |row| row.key.map_or_else(|| OTHERS.to_owned(), ToString::to_string))
        .counts(Counted::Name);
    add_traffic_and_times(&mut columns);
    columns.add("cluster", "Cluster", cluster).priority(1).counts(Counted::Name);
    encrypted::add_columns(&mut columns, |row| row.encrypted);
    add_latencies(&mut columns);
    columns.table_with("Brokers", &rows, Served::annotate)
}

fn add_traffic_and_times<'c, 'a: 'c, K>(columns: &mut Columns<'c, Served<'a, K>>) {
    columns.add("requests", "Requests", |row| Some(row.stats?.traffic.requests));
    columns.add("responses", "Responses", |row| Some(row.stats?.traffic.responses)).priority(9);
    columns.add("errors", "Errors", |row| Some(row.stats?.traffic.errors));
    columns.add("bytes", "Bytes", |row| Some(Cell::Size(row.stats?.traffic.bytes))).priority(4);
    columns.add("p50_ms", "Delay p50", |row| row.delay(50)).priority(2);
    columns.add("p95_ms", "Delay p95", |row| row.delay(95)).priority(10).detail(true);
    columns.add("p99_ms", "Delay p99", |row| row.delay(99)).priority(3);
    columns.add("max_ms", "Max delay", |row| row.stats?.times.delays.max.map(Cell::Duration)).priority(6);
    columns.start_details();
    columns.add("queued_total_ms", "Total queued", |row| Some(row.time_spent()?.queued)).priority(12);
    columns.add("waited_total_ms", "Total waited", |row| Some(row.time_spent()?.waited)).priority(13);
    columns.add("delay_total_ms", "Total delay", |row| Some(row.time_spent()?.delay)).priority(14);
    columns.add("transfer_total_ms", "Total transfer", |row| Some(row.time_spent()?.transfer)).priority(15);
    columns.add("rtt_ms", "RTT", Served::round_trip).priority(16);
    columns.add("proxy_mean_ms", "In proxy", |row| row.stats?.times.in_proxy.mean().map(Cell::Duration)).priority(5);
    columns.add("proxy_max_ms", "Max in proxy", |row| row.stats?.times.in_proxy.max.map(Cell::Duration)).priority(17);
}

/// These columns are the last ones, because programs may read the others by their positions.
fn add_latencies<'c, 'a: 'c, K>(columns: &mut Columns<'c, Served<'a, K>>) {
    columns.start_counting(Counted::Selected);
    columns.add("latency_p50_ms", "Latency p50", |row| row.latency(50)).priority(1).detail(false);
    columns.add("latency_p95_ms", "Latency p95", |row| row.latency(95)).priority(11);
    columns.add("latency_p99_ms", "Latency p99", |row| row.latency(99)).priority(5).detail(false);
    columns
        .add("latency_max_ms", "Max latency", |row| row.stats?.times.latencies.max.map(Cell::Duration))
        .priority(7)
        .detail(false);
}

impl<K> Served<'_, K> {
    fn latency(&self, percent: u8) -> Option<Cell> {
        self.stats?.times.latencies.percentile(percent).map(Cell::Duration)
    }

    fn delay(&self, percent: u8) -> Option<Cell> {
        self.stats?.times.delays.percentile(percent).map(Cell::Duration)
    }

    fn time_spent(&self) -> Option<TimeSpent> {
        let [queued, waited, delay, transfer] = self.stats?.times.totals?.map(Duration::from_nanoseconds);
        Some(TimeSpent { queued, waited, delay, transfer })
    }

    fn round_trip(&self) -> Option<Duration> {
        let with_messages = self.stats.and_then(|stats| stats.times.round_trip).map(Duration::from_nanoseconds);
        with_messages.or_else(|| self.encrypted?.round_trip)
    }

    fn annotate(&self) -> Row {
        Row { is_others: self.key.is_none(), ..Row::default() }
    }
}
