//! The table of `stats --by connection`.

use std::sync::Arc;

use kafkascope_base::table::columns;
use kafkascope_document::{Block, Purpose};
use kafkascope_formats::capture_notes::contents;
use kafkascope_formats::tls_notes::tls_notes;
use kafkascope_pipeline::Limit;
use kafkascope_report::stats::{ConnectionTable, connection_table};
use ratatui::style::Style;

use super::facts::Facts;
use super::writer::{MAX_ROWS, Writer};
use crate::draw::theme::Theme;
use crate::table::sheet::{Line, Sheet};
use crate::table::target::Target;

/// Columns that the longest title of a detail takes, with its margins.
const TITLE: usize = 22;
/// Most connections need no more lines for their details, so the table keeps its height while the selection moves.
const DETAIL_LINES: usize = 9;

pub(super) fn sheet(Facts { examiner, examination, summary }: &Facts<'_, '_>) -> Sheet {
    let analysis = &examination.analysis;
    let table = Arc::new(connection_table(analysis, examiner.decoding, &examiner.zone));
    let status = examiner.index.status();
    let is_filtered = analysis.filter().is_some();
    let mut notes = Vec::new();
    if table.keys().is_empty() {
        notes.push(if is_filtered { "no connections match the filter" } else { "no connections to brokers" }.into());
    } else if status.finished && examiner.index.is_empty() {
        notes.push("no Kafka messages found".to_owned());
    }
    if examiner.index.is_empty() && status.tls.undecrypted() == 0 {
        notes.extend(contents(&status.summary(), examiner.has_keys));
    } else if !is_filtered {
        notes.extend(tls_notes(&status.tls, examiner.has_keys));
    }
    if summary.has_reached(Limit::Connections) {
        notes.push("too many connections to keep all".to_owned());
    }
    let mut writer = Writer::new(examiner.theme, Target::Nothing);
    if !notes.is_empty() {
        writer.block(Block::Sentences(Purpose::Heading, vec![notes.join(", ")]));
    }
    writer.table(&table.table, MAX_ROWS, |row| Target::Connection(Arc::clone(&table), row));
    writer.finish()
}

/// The name of a connection, and all its values.
pub(super) fn details(table: &ConnectionTable, row: usize, width: usize, theme: Theme) -> (String, Vec<Line>) {
    let mut lines: Vec<Line> = Vec::new();
    for group in table.details(row, width.saturating_sub(TITLE).max(TITLE)) {
        let mut room = 0;
        for (title, value) in group {
            let title = format!(" {title}: ");
            let needed = columns(&title) + columns(&value);
            if needed > room {
                lines.push(Line::new());
                room = width;
            }
            room = room.saturating_sub(needed + 1);
            if let Some(line) = lines.last_mut() {
                line.extend([(title, theme.faint()), (value + " ", Style::new())]);
            }
        }
    }
    lines.resize(lines.len().max(DETAIL_LINES), Line::new());
    let key = table.keys().get(row);
    let name =
        key.and_then(|key| key.number).map_or_else(|| "attempt to connect".to_owned(), |it| format!("connection {it}"));
    (
        key.and_then(|key| key.packets.first()).map(|packet| format!("{name}, from packet {packet}")).unwrap_or(name),
        lines,
    )
}
