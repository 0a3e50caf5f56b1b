//! The flows of `describe`, and the tables of `stats`.

use std::sync::Arc;

use kafkascope_report::describe::flows;
use kafkascope_report::stats::overview_tables;
use ratatui::style::Style;

use super::answers::Facts;
use super::columns::{self, FIRST_ROWS};
use super::target::Target;
use crate::table::sheet::Sheet;

pub(super) fn sheet(Facts { examiner, examination, summary }: &Facts<'_, '_>) -> Sheet {
    let (analysis, faint, mut sheet) = (&examination.analysis, examiner.theme.faint(), Sheet::default());
    let (totals, tables) = overview_tables(analysis, summary, examiner.decoding, &examiner.zone);
    for line in totals {
        sheet.text(line, Style::new());
    }
    columns::add_described(&mut sheet, flows(analysis, &examiner.thresholds, summary), FIRST_ROWS, faint);
    for table in tables {
        let target = |row| match table.link(row) {
            Some(link) if link.scope.is_all() => Target::Filter(link.filter),
            Some(link) => Target::Subject(Arc::new(link)),
            None => Target::Nothing,
        };
        let (columns, rows) = columns::of_stats(&table.sheet, |at| Some(table.sheet.columns.get(at)?.priority), target);
        sheet.folded_table(columns, rows, FIRST_ROWS);
        columns::note_limit(&mut sheet, table.sheet.rows.len(), faint);
    }
    sheet
}
