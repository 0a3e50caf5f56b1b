//! The table of `stats --by connection`.

use std::sync::Arc;

use kafkascope_base::table::columns;
use kafkascope_formats::tls_notes::tls_notes;
use kafkascope_report::stats::{ConnectionTable, connection_table};
use ratatui::style::Style;

use super::answers::Facts;
use super::columns::{note_limit, of_stats};
use super::target::Target;
use crate::draw::theme::Theme;
use crate::table::sheet::{Line, Sheet};

/// Columns that the longest title of a detail takes, with its margins.
const TITLE: usize = 22;
/// Most connections need no more lines for their details, so the table keeps its height while the selection moves.
const DETAIL_LINES: usize = 9;

pub(super) fn sheet(Facts { examiner, examination, summary }: &Facts<'_, '_>) -> Sheet {
    let (analysis, faint, mut sheet) = (&examination.analysis, examiner.theme.faint(), Sheet::default());
    let table = Arc::new(connection_table(analysis, examiner.decoding, &examiner.zone));
    let (status, is_filtered, mut notes) = (examiner.index.status(), analysis.filter().is_some(), Vec::new());
    if table.keys().is_empty() {
        notes.push(if is_filtered { "no connections match the filter" } else { "no connections to brokers" }.into());
    } else if status.finished && examiner.index.is_empty() {
        notes.push("no Kafka messages found".to_owned());
    }
    if !is_filtered {
        notes.extend(tls_notes(&status.tls, examiner.has_keys));
    }
    notes.extend(summary.limits.contains(&"connections").then(|| "too many connections to keep all".to_owned()));
    if !notes.is_empty() {
        sheet.text(notes.join(", "), faint);
    }
    let (columns, rows) =
        of_stats(&table.sheet, |at| table.priority(at), |row| Target::Connection(Arc::clone(&table), row));
    sheet.table(columns, rows);
    note_limit(&mut sheet, table.keys().len(), faint);
    sheet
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
