//! The table of connections: their messages, and how they fared in TCP and TLS.

use foldhash::HashSet;
use kafkascope_formats::sheet;
use kafkascope_models::model::{Connection, Library};
use kafkascope_models::stats::ConnectionStats;
use kafkascope_query::sheet::{Cell, Column, Sheet};
use kafkascope_traffic::stream::{Direction, Handshake, Peer, Sent, Stage, Stall, Start, Transport};

use super::tables::{Tables, column, duration, lossy};

/// Signs of trouble have high priorities, because text leaves them out where there is none.
pub(super) static COLUMNS: &[Column] = &[
    column("connection", "Connection", 0),
    column("client", "Client", 6),
    column("broker", "Broker", 0),
    column("client_id", "Client id", 3),
    column("requests", "Requests", 4),
    column("responses", "Responses", 16),
    column("errors", "Errors", 1),
    column("bytes", "Bytes", 8),
    column("rtt_ms", "RTT", 12),
    column("opened", "Opened", 17),
    column("duration_ms", "Duration", 9),
    column("start", "Start", 1),
    column("syns", "SYNs", 2),
    column("closed_by", "Closed by", 11),
    column("end", "End", 10),
    column("client_rtt_ms", "Client RTT", 18),
    column("client_bytes", "Sent", 6),
    column("broker_bytes", "Received", 6),
    column("retransmissions", "Retrans.", 1),
    column("harmless_retransmissions", "Spurious", 8),
    column("lost_segments", "Lost", 2),
    column("uncaptured_bytes", "Not captured", 7),
    column("unacknowledged_bytes", "Unacked", 18),
    column("longest_stall_ms", "Max stall", 1),
    column("zero_windows", "Zero windows", 1),
    column("zero_window_ms", "No window", 2),
    column("longest_idle_ms", "Max idle", 13),
    column("tls_version", "TLS", 4),
    column("server_name", "Server name", 12),
    column("tls_handshake", "Handshake", 2),
    column("tls_alert_by", "Alert by", 2),
    column("tls_alert", "Alert", 1),
    column("certificate_expires", "Certificate expires", 13),
    column("library", "Library", 15),
    column("user", "User", 14),
    column("leg", "Leg", 3),
    column("turns", "Turns", 9),
    column("longest_wait_ms", "Longest wait", 3),
];

/// The details of a connection, in groups that belong together.
static DETAILS: [&[&str]; 6] = [
    &["client", "broker", "client_id", "library", "user", "leg"],
    &["requests", "responses", "errors", "bytes"],
    &["opened", "start", "syns", "duration_ms", "longest_idle_ms", "end", "closed_by"],
    &["client_bytes", "broker_bytes", "rtt_ms", "client_rtt_ms", "turns", "longest_wait_ms"],
    &[
        "retransmissions",
        "harmless_retransmissions",
        "lost_segments",
        "longest_stall_ms",
        "zero_windows",
        "zero_window_ms",
        "uncaptured_bytes",
        "unacknowledged_bytes",
    ],
    &["tls_version", "server_name", "tls_handshake", "tls_alert", "tls_alert_by", "certificate_expires"],
];

const ESTABLISHED: &str = "established";
const MISSED: &str = "before the capture";

/// Connections to brokers and failed attempts, in the order in which they were opened.
#[derive(Debug)]
pub struct ConnectionTable {
    pub sheet: Sheet,
    /// What each row is about.
    keys: Vec<ConnectionKey>,
}

/// Identifies a connection or an attempt.
#[derive(Debug)]
pub struct ConnectionKey {
    /// `None` if it wasn't established.
    pub number: Option<u64>,
    pub has_messages: bool,
    /// Its packets that findings can cite, starting with its first one.
    pub packets: Vec<u64>,
}

impl ConnectionTable {
    pub fn keys(&self) -> &[ConnectionKey] {
        &self.keys
    }

    /// The table with the priorities for this capture, and nulls in the columns that say nothing, unless they are `kept`.
    pub(super) fn for_terminal(self, kept: Option<usize>) -> Sheet {
        let priorities: Vec<_> =
            (0..COLUMNS.len()).map(|at| self.priority(at).or((kept == Some(at)).then_some(0))).collect();
        let mut sheet = self.sheet;
        for row in sheet.rows.iter_mut().chain(&mut sheet.others) {
            row.iter_mut().zip(&priorities).filter(|(_, it)| it.is_none()).for_each(|(cell, _)| *cell = Cell::Null);
        }
        for (column, priority) in sheet.columns.to_mut().iter_mut().zip(priorities) {
            column.priority = priority.unwrap_or(u8::MAX);
        }
        sheet
    }

    /// The table with nulls in the columns that even a wide terminal can do without.
    pub(super) fn brief(&self) -> Sheet {
        const LEAST: u8 = 12;
        let mut sheet = self.sheet.clone();
        for position in
            (0..COLUMNS.len()).filter(|position| self.priority(*position).is_none_or(|priority| priority > LEAST))
        {
            sheet
                .rows
                .iter_mut()
                .chain(&mut sheet.others)
                .filter_map(|row| row.get_mut(position))
                .for_each(|cell| *cell = Cell::Null);
        }
        sheet
    }

    /// Titles and values of all that is known about a row, in groups. Values are truncated to `room` columns.
    pub fn details(&self, row: usize, room: usize) -> Vec<Vec<(&'static str, String)>> {
        let cells = || COLUMNS.iter().zip(self.sheet.rows.get(row).into_iter().flatten());
        let detail = |key: &&str| {
            let (column, cell) = cells().find(|(column, cell)| column.key == *key && !cell.is_empty())?;
            Some((&*column.title, sheet::text(cell, room)))
        };
        DETAILS.iter().map(|keys| keys.iter().filter_map(detail).collect()).collect()
    }

    /// The priority of a column for this capture; `None` if it would only say that nothing happened.
    pub fn priority(&self, position: usize) -> Option<u8> {
        let column = COLUMNS.get(position)?;
        let all = |is_usual: fn(&Cell) -> bool| {
            self.sheet.rows.iter().filter_map(|row| row.get(position)).all(|cell| cell.is_empty() || is_usual(cell))
        };
        let is_readable = || self.keys.iter().any(|key| key.has_messages);
        match &*column.key {
            "start" if all(|cell| is(cell, ESTABLISHED)) => None,
            "start" if all(|cell| is(cell, ESTABLISHED) || is(cell, MISSED)) => Some(u8::MAX),
            "errors" if all(|cell| *cell == Cell::Int(0)) => Some(5),
            "syns" if all(|cell| *cell == Cell::Int(1)) => None,
            "tls_handshake" if all(|cell| is(cell, Stage::Answered.name())) => Some(13),
            // The sizes of the messages say nearly the same.
            "client_bytes" | "broker_bytes" if is_readable() => Some(u8::MAX),
            "retransmissions"
            | "harmless_retransmissions"
            | "lost_segments"
            | "uncaptured_bytes"
            | "unacknowledged_bytes"
            | "longest_stall_ms"
            | "zero_windows"
            | "zero_window_ms"
                if all(|cell| matches!(cell, Cell::Int(0) | Cell::Size(0) | Cell::Duration(0))) =>
            {
                None
            }
            _ => Some(column.priority),
        }
    }
}

fn is(cell: &Cell, word: &str) -> bool {
    matches!(cell, Cell::Text(text) if **text == *word)
}

impl Tables<'_, '_> {
    pub(super) fn connections(self) -> ConnectionTable {
        let (models, counted) = (self.models, &self.statistics.connections);
        let connections = models.kafka_connections(true);
        let stats = |connection: &Connection| counted.get(&connection.number?);
        let rows = connections.iter().map(|connection| self.connection(connection, stats(connection))).collect();
        let key = |connection: &&Connection| ConnectionKey {
            number: connection.number,
            has_messages: connection.first.is_some() || stats(connection).is_some(),
            packets: connection.transport.as_deref().map(packets).unwrap_or_default(),
        };
        // At its limit, the model forgets connections whose messages were counted.
        let listed: HashSet<u64> = connections.iter().filter_map(|connection| connection.number).collect();
        let forgotten = counted.rows().filter(|(number, _)| !listed.contains(number)).map(|(_, stats)| stats);
        let mut others = None::<ConnectionStats>;
        for stats in forgotten.chain(counted.others()) {
            let sum = others.get_or_insert_default();
            sum.traffic += stats.traffic;
            stats.client_ids.rows.iter().for_each(|row| sum.client_ids.add(*row));
            sum.client_ids.has_more |= stats.client_ids.has_more;
        }
        let others = others.map(|stats| {
            let mut row = self.traffic_of_connection(None, &stats);
            row.resize(COLUMNS.len(), Cell::Null);
            row
        });
        ConnectionTable {
            sheet: Sheet { columns: COLUMNS.into(), rows, others },
            keys: connections.iter().map(key).collect(),
        }
    }

    fn connection(self, connection: &Connection, stats: Option<&ConnectionStats>) -> Vec<Cell> {
        let (transport, tls) = (connection.transport.as_deref(), connection.tls());
        let mut row = match connection.number.zip(stats) {
            Some((number, stats)) => self.traffic_of_connection(Some(&number), stats),
            // TLS may hide any number of messages.
            None => vec![
                Cell::id(connection.number),
                Cell::text(&connection.client.to_string()),
                Cell::text(&connection.broker.to_string()),
                Cell::Names(Vec::new(), false),
                Cell::Null,
                Cell::Null,
                Cell::Null,
                Cell::Null,
            ],
        };
        row.push(duration(stats.and_then(|stats| stats.round_trip).or_else(|| transport?.server.round_trip)));
        row.extend(or_null(transport.map(|transport| self.course(transport))));
        row.extend(or_null(transport.filter(|transport| !transport.has_failed()).map(delivery)));
        row.push(duration(transport.map(|transport| transport.longest_idle)));
        row.extend(or_null(tls.map(|tls| self.handshake(tls))));
        row.push(text(connection.client_library(&self.models.names).map(Library::name)));
        row.push(connection.user.map_or(Cell::Null, |user| self.name(user)));
        row.push(text(connection.is_forwarded.then_some("forwarded")));
        // Messages say more than turns do.
        let waits = transport.filter(|_| connection.is_undecrypted()).map(|it| &it.client.sent.waits);
        row.push(waits.filter(|it| it.turns > 0).map_or(Cell::Null, |it| Cell::count(it.turns)));
        row.push(duration(waits.and_then(|it| it.longest).map(|(_, wait)| wait)));
        row
    }

    /// The columns from `opened` to `client_rtt_ms`.
    fn course(self, transport: &Transport) -> [Cell; 7] {
        let start = match transport.start {
            Start::Missed => MISSED,
            Start::Established => ESTABLISHED,
            Start::Refused => "refused",
            Start::Unanswered => "unanswered",
        };
        let end = match transport.closed {
            Some(closed) => Some(if closed.is_reset { "RST" } else { "FIN" }),
            None => (!transport.has_failed()).then_some("open"),
        };
        [
            self.time(transport.opened.time),
            Cell::Duration(transport.last.since(transport.opened.time)),
            Cell::text(start),
            Cell::int(Some(transport.client.sent.syns).filter(|syns| *syns > 0)),
            text(transport.closed.map(|closed| side(closed.by == Direction::Forward))),
            text(end),
            duration(transport.client.round_trip),
        ]
    }

    /// The columns from `tls_version` to `certificate_expires`.
    fn handshake(self, tls: &Handshake) -> [Cell; 6] {
        let is_stage_known = !tls.is_incomplete || tls.stage == Stage::Answered;
        [
            text(tls.version.map(|version| version.to_string()).as_deref()),
            text(tls.server_name.as_deref().map(lossy).as_deref()),
            text(is_stage_known.then(|| tls.stage.name())),
            text(tls.alert.map(|alert| side(alert.is_from_client))),
            text(tls.alert.map(|alert| alert.name())),
            tls.certificate.as_ref().map_or(Cell::Null, |certificate| self.time(certificate.not_after)),
        ]
    }
}

/// The columns from `client_bytes` to `zero_window_ms`.
fn delivery(transport: &Transport) -> [Cell; 10] {
    let sides = [&transport.client.sent, &transport.server.sent];
    let bytes = |peer: &Peer| if peer.sent.packets > 0 { Cell::Size(peer.sent.bytes) } else { Cell::Null };
    // Only the acknowledgments show what became of a segment.
    let if_two_way = |cell| if sides.iter().all(|sent| sent.packets > 0) { cell } else { Cell::Null };
    let stalls = |sent: &Sent| sent.longest_stall.into_iter().chain(sent.last_stall.filter(Stall::is_proven));
    let longest_stall = sides.into_iter().flat_map(stalls).map(|stall| stall.duration).fold(0, i64::max);
    if transport.is_generated {
        let mut cells = [const { Cell::Null }; 10];
        [cells[0], cells[1]] = [&transport.client, &transport.server].map(bytes);
        return cells;
    }
    [
        bytes(&transport.client),
        bytes(&transport.server),
        Cell::count(transport.total(|sent| sent.retransmissions)),
        if_two_way(Cell::count(transport.total(|sent| sent.harmless))),
        if_two_way(Cell::count(transport.total(|sent| sent.losses))),
        if_two_way(Cell::Size(transport.total(|sent| sent.not_captured))),
        if_two_way(Cell::Size(transport.total(|sent| sent.unacknowledged))),
        if_two_way(Cell::Duration(longest_stall)),
        Cell::count(transport.total(|sent| sent.zero_windows)),
        Cell::Duration(sides.iter().map(|sent| sent.zero_window_time).fold(0, i64::saturating_add)),
    ]
}

/// The numbers of all packets that a transport names.
fn packets(transport: &Transport) -> Vec<u64> {
    let mut marks = vec![transport.opened];
    for sent in [&transport.client.sent, &transport.server.sent] {
        marks.extend(sent.first_losses.iter().copied().chain(sent.closed));
        marks.extend(sent.longest_zero_window.map(|(start, _)| start));
        for stall in sent.longest_stall.iter().chain(&sent.last_stall) {
            marks.extend([stall.start].into_iter().chain(stall.last_repeat));
        }
    }
    if let Some(tls) = &transport.tls {
        marks.extend([tls.hello].into_iter().chain(tls.alert.map(|alert| alert.mark)));
    }
    marks.into_iter().map(|mark| mark.packet).collect()
}

fn side(is_client: bool) -> &'static str {
    if is_client { "client" } else { "broker" }
}

fn text(text: Option<&str>) -> Cell {
    text.map_or(Cell::Null, Cell::text)
}

fn or_null<const N: usize>(cells: Option<[Cell; N]>) -> [Cell; N] {
    cells.unwrap_or([const { Cell::Null }; N])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn details_have_every_column() {
        let mut keys = DETAILS.concat();
        let mut expected: Vec<_> = COLUMNS.iter().skip(1).map(|column| &*column.key).collect();
        keys.sort_unstable();
        expected.sort_unstable();
        assert_eq!(keys, expected);
    }
}
