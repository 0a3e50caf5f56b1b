//! The table of connections: their messages, and how they fared in TCP and TLS.
//!
//! Signs of trouble are among the last columns that a terminal hides, because they take no room where there is none.

use foldhash::HashSet;
use kafkascope_document::{Cell, Columns, Counted, Row, Table};
use kafkascope_models::model::{Connection, Library};
use kafkascope_models::scene::connection_library;
use kafkascope_models::stats::ConnectionStats;
use kafkascope_traffic::capture::Generator;
use kafkascope_traffic::stream::{Direction, Handshake, Peer, Sent, Stage, Stall, Start, Transport};

use crate::stats::entry::{Entry, OTHERS};
use crate::stats::source::{Source, lossy};

const ESTABLISHED: &str = "established";
const MISSED: &str = "before the capture";
/// The priority of the columns that are hidden before all others.
const LEAST_IMPORTANT: u8 = u8::MAX;

struct ConnectionRow<'a> {
    /// `None` in the row of the others.
    connection: Option<&'a Connection>,
    /// `None` without readable messages. The counts are unknown then, because TLS may hide any number of messages.
    stats: Option<&'a ConnectionStats>,
}

/// Has a row for each of `connections`, in their order.
pub(in crate::stats) fn table(source: &Source<'_, '_>, connections: &[&Connection]) -> Table {
    let others = others(source, connections);
    let mut rows = Vec::new();
    for connection in connections {
        rows.push(ConnectionRow { connection: Some(connection), stats: stats_of(source, connection) });
    }
    rows.extend(others.as_ref().map(|stats| ConnectionRow { connection: None, stats: Some(stats) }));

    // The sizes of messages say nearly the same as the bytes in TCP.
    let is_readable = connections.iter().any(|connection| has_messages(source, connection));
    let priority_of_bytes = if is_readable { LEAST_IMPORTANT } else { 6 };
    let library = |connection: &Connection| connection_library(connection, &source.models.names).map(Library::name);

    let mut columns = Columns::<ConnectionRow<'_>>::new(Counted::Selected, source.filtering());
    add_messages(source, &mut columns);
    columns.start_counting(Counted::AllPackets);
    add_lifetime(source, &mut columns);
    columns.add("client_bytes", "Sent", |row| bytes_sent(&row.established()?.client)).priority(priority_of_bytes);
    columns.add("broker_bytes", "Received", |row| bytes_sent(&row.established()?.server)).priority(priority_of_bytes);
    add_delivery(&mut columns);
    add_tls(source, &mut columns);
    columns.add("library", "Library", |row| library(row.connection?)).priority(15).counts(Counted::AllMessages);
    columns
        .add("user", "User", |row| Some(source.name(row.connection?.user?)))
        .priority(14)
        .counts(Counted::AllMessages);
    columns
        .add("leg", "Leg", |row| row.connection?.is_forwarded.then_some("forwarded"))
        .priority(3)
        .counts(Counted::Name);
    columns.add("turns", "Turns", |row| Some(Cell::unless_zero(row.undecrypted_requests()?.waits.turns))).priority(9);
    columns.add("longest_wait_ms", "Longest wait", |row| longest_wait(row.undecrypted_requests()?)).priority(3);
    columns.table_with("Connections", &rows, |row| Row { is_others: row.connection.is_none(), ..Row::default() })
}

fn add_messages<'a>(source: &'a Source<'_, '_>, columns: &mut Columns<'a, ConnectionRow<'a>>) {
    columns.add("connection", "Connection", ConnectionRow::name).counts(Counted::Name);
    columns.add("client", "Client", ConnectionRow::client).priority(6).counts(Counted::Name);
    columns.add("broker", "Broker", ConnectionRow::broker).counts(Counted::Name);
    columns.add("client_id", "Client id", |row| row.client_ids(source)).priority(3);
    columns.add("requests", "Requests", |row| Some(row.stats?.traffic.requests)).priority(4);
    columns.add("responses", "Responses", |row| Some(row.stats?.traffic.responses)).priority(16);
    columns.add("errors", "Errors", |row| Some(row.stats?.traffic.errors)).priority(1).priority_if_all(is_zero, 5);
    columns.add("bytes", "Bytes", |row| Some(Cell::Size(row.stats?.traffic.bytes))).priority(8);
    columns.add("rtt_ms", "RTT", ConnectionRow::round_trip).priority(12).counts(Counted::AllPackets);
}

fn add_lifetime<'a>(source: &'a Source<'_, '_>, columns: &mut Columns<'a, ConnectionRow<'a>>) {
    columns.add("opened", "Opened", |row| Some(source.time(row.tcp()?.opened.time))).priority(17);
    columns.add("duration_ms", "Duration", |row| row.tcp().map(|tcp| tcp.last - tcp.opened.time)).priority(9);
    columns
        .add("start", "Start", |row| row.tcp().and_then(start))
        .priority(1)
        .priority_if_all(|cell| is_word(cell, ESTABLISHED) || is_word(cell, MISSED), LEAST_IMPORTANT)
        .hidden_if_all(|cell| is_word(cell, ESTABLISHED));
    columns
        .add("syns", "SYNs", |row| Some(Cell::unless_zero(row.tcp()?.client.sent.syns.into())))
        .priority(2)
        .hidden_if_all(|cell| *cell == Cell::Int(1));
    columns.add("closed_by", "Closed by", |row| Some(side(row.tcp()?.closed?.by == Direction::Forward))).priority(11);
    columns.add("end", "End", |row| end(row.tcp()?)).priority(10);
    columns.add("client_rtt_ms", "Client RTT", |row| row.tcp()?.client.round_trip.map(Cell::Duration)).priority(18);
}

fn add_delivery(columns: &mut Columns<'_, ConnectionRow<'_>>) {
    columns
        .add("retransmissions", "Retrans.", |row| Some(row.real()?.total(|sent| sent.retransmissions)))
        .priority(1)
        .hidden_if_all(is_zero);
    columns
        .add("harmless_retransmissions", "Spurious", |row| Some(row.two_way()?.total(|sent| sent.harmless)))
        .priority(8)
        .hidden_if_all(is_zero);
    columns
        .add("lost_segments", "Lost", |row| Some(row.two_way()?.total(|sent| sent.losses)))
        .priority(2)
        .hidden_if_all(is_zero);
    columns
        .add("uncaptured_bytes", "Not captured", |row| Some(Cell::Size(row.two_way()?.total(|sent| sent.not_captured))))
        .priority(7)
        .hidden_if_all(is_zero);
    columns
        .add("unacknowledged_bytes", "Unacked", |row| {
            Some(Cell::Size(row.two_way()?.total(|sent| sent.unacknowledged)))
        })
        .priority(18)
        .hidden_if_all(is_zero);
    columns
        .add("longest_stall_ms", "Max stall", |row| row.two_way().map(longest_stall))
        .priority(1)
        .hidden_if_all(is_zero);
    columns
        .add("zero_windows", "Zero windows", |row| Some(row.real()?.total(|sent| sent.zero_windows)))
        .priority(1)
        .hidden_if_all(is_zero);
    columns
        .add("zero_window_ms", "No window", |row| row.real().map(zero_window_time))
        .priority(2)
        .hidden_if_all(is_zero);
    columns.add("longest_idle_ms", "Max idle", |row| Some(Cell::Duration(row.tcp()?.longest_idle))).priority(13);
}

fn add_tls<'a>(source: &'a Source<'_, '_>, columns: &mut Columns<'a, ConnectionRow<'a>>) {
    columns.add("tls_version", "TLS", |row| Some(row.tls()?.version?.to_string())).priority(4);
    columns.add("server_name", "Server name", |row| row.tls()?.server_name.as_deref().map(lossy)).priority(12);
    columns
        .add("tls_handshake", "Handshake", |row| handshake_stage(row.tls()?))
        .priority(2)
        .priority_if_all(|cell| is_word(cell, Stage::Answered.name()), 13);
    columns.add("tls_alert_by", "Alert by", |row| Some(side(row.tls()?.alert?.is_from_client))).priority(2);
    columns.add("tls_alert", "Alert", |row| Some(row.tls()?.alert?.name())).priority(1);
    let expiry = |row: &ConnectionRow<'_>| Some(source.time(row.tls()?.certificate.as_ref()?.not_after));
    columns.add("certificate_expires", "Certificate expires", expiry).priority(13);
}

/// A short table of the connections with messages, the busiest first. Unlike the whole table, it needs no model.
pub(in crate::stats) fn busiest(source: &Source<'_, '_>) -> Table {
    let rows = Entry::ranked(&source.statistics.connections, |stats| stats.traffic.messages());
    let mut columns = Columns::<Entry<'_, u64, ConnectionStats>>::new(Counted::Selected, source.filtering());
    columns.add("connection", "Connection", |row| row.name(|number| Cell::id(Some(*number)))).counts(Counted::Name);
    columns.add("client", "Client", |row| Some(row.key.and(row.stats.client)?.to_string())).counts(Counted::Name);
    columns
        .add("broker", "Broker", |row| Some(row.key.and(row.stats.broker)?.to_string()))
        .priority(3)
        .counts(Counted::Name);
    columns.add("client_id", "Client id", |row| source.client_ids(&row.stats.client_ids)).priority(2);
    columns.add("requests", "Requests", |row| row.stats.traffic.requests);
    columns.add("responses", "Responses", |row| row.stats.traffic.responses).priority(9);
    columns.add("errors", "Errors", |row| row.stats.traffic.errors).priority(1);
    columns.add("bytes", "Bytes", |row| Cell::Size(row.stats.traffic.bytes)).priority(4);
    columns.table_with("Connections", &rows, Entry::annotate)
}

fn stats_of<'a>(source: &Source<'a, '_>, connection: &Connection) -> Option<&'a ConnectionStats> {
    source.statistics.connections.get(&connection.number?)
}

pub(in crate::stats) fn has_messages(source: &Source<'_, '_>, connection: &Connection) -> bool {
    connection.has_messages() || stats_of(source, connection).is_some()
}

/// The sum of the connections that aren't listed. At its limit, the model forgets some whose messages were counted.
fn others(source: &Source<'_, '_>, listed: &[&Connection]) -> Option<ConnectionStats> {
    let counted = &source.statistics.connections;
    let listed: HashSet<u64> = listed.iter().filter_map(|connection| connection.number).collect();
    let forgotten = counted.rows().filter(|(number, _)| !listed.contains(number)).map(|(_, stats)| stats);
    let mut others = None::<ConnectionStats>;
    for stats in forgotten.chain(counted.others()) {
        let sum = others.get_or_insert_default();
        sum.traffic += stats.traffic;
        stats.client_ids.rows.iter().for_each(|row| sum.client_ids.add(*row));
        sum.client_ids.has_more |= stats.client_ids.has_more;
    }
    others
}

impl<'a> ConnectionRow<'a> {
    fn name(&self) -> Cell {
        self.connection.map_or_else(|| OTHERS.into(), |connection| Cell::id(connection.number))
    }

    fn client(&self) -> Option<String> {
        Some(self.stats.and_then(|stats| stats.client).unwrap_or(self.connection?.client).to_string())
    }

    fn broker(&self) -> Option<String> {
        Some(self.stats.and_then(|stats| stats.broker).unwrap_or(self.connection?.broker).to_string())
    }

    fn client_ids(&self, source: &Source<'_, '_>) -> Cell {
        self.stats.map_or(Cell::Names(Vec::new(), false), |stats| source.client_ids(&stats.client_ids))
    }

    fn round_trip(&self) -> Option<Cell> {
        let with_messages = self.stats.and_then(|stats| stats.round_trip).map(Cell::Duration);
        with_messages.or_else(|| self.tcp()?.server.round_trip.map(Cell::Duration))
    }

    fn tcp(&self) -> Option<&'a Transport> {
        self.connection?.transport.as_deref()
    }

    fn established(&self) -> Option<&'a Transport> {
        self.tcp().filter(|tcp| !tcp.has_failed())
    }

    /// The transport, unless its packets were generated, and so say nothing about a network.
    fn real(&self) -> Option<&'a Transport> {
        self.established().filter(|tcp| !tcp.is_generated())
    }

    /// The transport, if both directions were captured. Only the acknowledgments show what became of a segment.
    fn two_way(&self) -> Option<&'a Transport> {
        self.real().filter(|tcp| !tcp.is_one_way())
    }

    fn tls(&self) -> Option<&'a Handshake> {
        self.connection?.tls()
    }

    /// What the client has sent, if it can't be read. Otherwise, messages say more than turns do.
    fn undecrypted_requests(&self) -> Option<&'a Sent> {
        if self.connection?.is_undecrypted() { Some(&self.tcp()?.client.sent) } else { None }
    }
}

fn start(tcp: &Transport) -> Option<&'static str> {
    Some(match tcp.start {
        // A request log doesn't say when a connection began.
        _ if tcp.generator == Some(Generator::RequestLog) => return None,
        Start::Missed => MISSED,
        Start::Established => ESTABLISHED,
        Start::Refused => "refused",
        Start::Unanswered => "unanswered",
    })
}

fn end(tcp: &Transport) -> Option<&'static str> {
    match tcp.closed {
        Some(closed) if closed.is_reset => Some("RST"),
        Some(_) => Some("FIN"),
        None if tcp.has_failed() => None,
        None => Some("open"),
    }
}

/// `None` if that direction wasn't captured.
fn bytes_sent(peer: &Peer) -> Option<Cell> {
    (peer.sent.packets > 0).then_some(Cell::Size(peer.sent.bytes))
}

fn longest_stall(tcp: &Transport) -> Cell {
    let stalls = |peer: &Peer| peer.sent.longest_stall.into_iter().chain(peer.sent.last_stall.filter(Stall::is_proven));
    Cell::Duration(stalls(&tcp.client).chain(stalls(&tcp.server)).map(|stall| stall.duration).fold(0, i64::max))
}

fn zero_window_time(tcp: &Transport) -> Cell {
    Cell::Duration(tcp.client.sent.zero_window_time.saturating_add(tcp.server.sent.zero_window_time))
}

fn longest_wait(requests: &Sent) -> Option<Cell> {
    requests.waits.longest.map(|(_, wait)| Cell::Duration(wait))
}

/// `None` if the handshake may have got further in packets that are missing.
fn handshake_stage(tls: &Handshake) -> Option<&'static str> {
    (!tls.is_incomplete || tls.stage == Stage::Answered).then(|| tls.stage.name())
}

fn side(is_client: bool) -> &'static str {
    if is_client { "client" } else { "broker" }
}

fn is_zero(cell: &Cell) -> bool {
    matches!(cell, Cell::Int(0) | Cell::Size(0) | Cell::Duration(0))
}

fn is_word(cell: &Cell, word: &str) -> bool {
    matches!(cell, Cell::Text(text) if **text == *word)
}
