//! The table of `stats --by connection`.

use std::sync::Arc;

use kafkascope_analysis::index::MessageIndex;
use kafkascope_base::table::{columns, wrap};
use kafkascope_models::stats::Intervals;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::zone::Zone;
use kafkascope_report::colors::Colors;
use kafkascope_report::stats::{ConnectionKey, ConnectionTable, StatsTable, StatsView, connection_table};
use kafkascope_report::tls_notes::tls_notes;
use ratatui::style::Style;

use super::page::ConnectionRow;
use super::page::{Page, Target};
use super::{Content, Job, Reply, examine};
use crate::draw::theme::Theme;
use crate::jobs::worker::JobContext;

/// The table, and what is missing from it.
struct Connections {
    table: Arc<ConnectionTable>,
    notes: Vec<String>,
}

/// Rows that are shown at most.
const MAX_ROWS: usize = 5000;
/// Columns that the longest title of a detail takes, with its margins.
const TITLE: usize = 22;

/// Lists the connections. `has_keys` says that there is a key log.
pub(crate) fn list<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    (zone, has_keys): (&Zone, bool),
    job: &Job,
    context: &JobContext<'_, Reply>,
) {
    let (is_filtered, needs) = (job.subset.is_some(), StatsView::Table(StatsTable::Connection).needs());
    let analysis = job.analysis(decoding, needs, zone).with_statistics(Intervals::default());
    examine(index, analysis, context, |analysis, examined| {
        let (table, status) = (connection_table(analysis, decoding, zone), index.status());
        let mut notes = Vec::new();
        if table.keys().is_empty() {
            notes
                .push(if is_filtered { "no connections match the filter" } else { "no connections to brokers" }.into());
        } else if status.finished && index.is_empty() {
            notes.push("no Kafka messages found".to_owned());
        }
        if !is_filtered {
            notes.extend(tls_notes(&status.tls, has_keys));
        }
        if examined.is_limited || analysis.limits().contains(&"connections") {
            notes.push("too many connections to keep all".to_owned());
        }
        Box::new(Connections { table: Arc::new(table), notes })
    });
}

impl Content for Connections {
    fn page(&self, width: usize, theme: Theme, _: &[u64]) -> Page {
        let mut page = Page::default();
        let notes = wrap(&self.notes.join(", "), width.saturating_sub(1), 1);
        page.header.extend(notes.into_iter().map(|line| (line, theme.faint())));
        let count = self.table.keys().len();
        if count == 0 {
            return page;
        }
        let mut lines =
            self.table.lines(Some(width.saturating_sub(2)), MAX_ROWS, Colors { enabled: false }).into_iter();
        page.header.push((format!(" {}", lines.next().unwrap_or_default()), theme.heading()));
        for (row, line) in lines.take(count).enumerate() {
            let target = Target::Connection(ConnectionRow { table: Arc::clone(&self.table), row });
            page.item(vec![vec![(format!(" {line}"), Style::new())]], 0, target);
        }
        if count > MAX_ROWS {
            page.text(format!(" … {} more; filter the messages to see them", count - MAX_ROWS), theme.faint());
        }
        page
    }
}

impl ConnectionRow {
    fn key(&self) -> Option<&ConnectionKey> {
        self.table.keys().get(self.row)
    }

    /// An attempt gets its number later, and the packets of a connection may be reported after its messages.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.key().zip(other.key()).is_some_and(|(one, other)| {
            one.number.is_some() && one.number == other.number
                || one.packets.first().is_some_and(|first| other.packets.first() == Some(first))
        })
    }

    /// Whether it has a packet that a finding cites.
    pub(super) fn has_packet(&self, packet: u64) -> bool {
        self.key().is_some_and(|key| key.packets.contains(&packet))
    }

    /// Selects its messages, if it has any.
    pub(crate) fn filter(&self) -> Option<String> {
        Some(format!("connection == {}", self.key().filter(|key| key.has_messages)?.number?))
    }

    pub(crate) fn title(&self) -> String {
        let number = self.key().and_then(|key| key.number);
        let name = number.map_or_else(|| "attempt to connect".to_owned(), |number| format!("connection {number}"));
        match self.key().and_then(|key| key.packets.first()) {
            Some(packet) => format!("{name}, from packet {packet}"),
            None => name,
        }
    }

    /// All its values, for the space below the table.
    pub(crate) fn details(&self, width: usize, theme: Theme) -> Vec<Vec<(String, Style)>> {
        let mut lines: Vec<Vec<(String, Style)>> = Vec::new();
        for group in self.table.details(self.row, width.saturating_sub(TITLE).max(TITLE)) {
            let mut room = 0;
            for (title, value) in group {
                let title = format!(" {title}: ");
                let needed = columns(&title) + columns(&value);
                if needed > room {
                    lines.push(Vec::new());
                    room = width;
                }
                room = room.saturating_sub(needed + 1);
                if let Some(line) = lines.last_mut() {
                    line.extend([(title, theme.faint()), (value + " ", Style::new())]);
                }
            }
        }
        lines
    }
}
