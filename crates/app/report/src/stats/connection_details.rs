//! The table of connections for the terminal UI and web pages, which look up single rows and show all their values.

mod groups;

use foldhash::HashSet;
use kafkascope_document::{Part, Table};
use kafkascope_formats::document::cell;
use kafkascope_models::analysis::Analysis;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::zone::Zone;
use kafkascope_traffic::stream::Transport;

use self::groups::DETAILS;
use super::source::Source;
use super::tables::connections;

/// Connections to brokers and failed attempts, in the order in which they were opened.
#[derive(Debug)]
pub struct ConnectionTable {
    pub table: Table,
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

    /// Titles and values of all that is known about a row, in groups. Values are truncated to `room` columns.
    pub fn details(&self, row: usize, room: usize) -> Vec<Vec<(String, String)>> {
        let mut groups = Vec::new();
        let mut shown = HashSet::default();
        for Part { marked_title, table } in self.table.parts() {
            let mut detail = |key: &&'static str| {
                let column = table.column(key).filter(|column| !column.cell(row).is_empty())?;
                // All parts have the columns that name the connection.
                shown.insert(*key).then(|| (column.heading.title.to_string(), cell::text(column.cell(row), room)))
            };
            let of_part: Vec<Vec<_>> =
                DETAILS.iter().map(|keys| keys.iter().filter_map(&mut detail).collect()).collect();
            if let Some(title) = marked_title
                && of_part.iter().any(|group| !group.is_empty())
            {
                groups.push(vec![(title, String::new())]);
            }
            groups.extend(of_part);
        }
        groups
    }
}

pub fn connection_table<'p>(analysis: &Analysis<'p>, decoding: DecodeOptions<'p>, zone: &Zone) -> ConnectionTable {
    let source = &Source::new(analysis, decoding, zone);
    let all = source.models.selected_connections();
    let keys = all.iter().map(|connection| ConnectionKey {
        number: connection.number,
        has_messages: connections::has_messages(source, connection),
        packets: connection.transport.as_deref().map_or_default(packets),
    });
    ConnectionTable { table: connections::table(source, &all), keys: keys.collect() }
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
