//! What `describe` prints about a row of the overview.

use kafkascope_base::table::Align;
use kafkascope_report::describe::table::Link;
use kafkascope_report::describe::{self, Overview};

use super::answers::Facts;
use super::columns::{self, FIRST_ROWS};
use super::target::Target;
use crate::table::sheet::{Cell, Column, Row, Sheet};

pub(super) fn sheet(Facts { examiner, examination, summary }: &Facts<'_, '_>, subject: &Link) -> Sheet {
    let page = describe::page(&examination.analysis, &subject.scope, &examiner.thresholds, summary);
    let Overview { heading, mut tables, findings, remarks } = page.overview;
    let (faint, mut sheet) = (examiner.theme.faint(), Sheet::default());
    let sentence = |text: String, is_marked| Row {
        is_marked,
        ..Row::new(vec![text.into()], Target::Filter(subject.filter.clone()))
    };
    sheet.table(vec![Column::wrapped("")], [sentence(format!("Messages with {}", subject.filter), false)]);
    // The last is about the whole capture, like the overview.
    heading.into_iter().rev().skip(1).for_each(|mismatch| sheet.text(mismatch, faint));
    // The subject itself comes first.
    tables.sort_by_key(|table| match table.title {
        "Brokers" if subject.scope.broker.is_none() => 2,
        "Clients" if subject.scope.client.is_some() => 0,
        _ => 1,
    });
    for table in tables {
        let is_of_partitions = table.title == "Partitions";
        if is_of_partitions && subject.scope.client.is_none() {
            // The way down goes on at the partition with the highest lag.
            let column = table.headings.iter().position(|heading| heading.0 == "Lag");
            let lags = table.rows.iter().map(|row| column.and_then(|at| row.cells.get(at)?.order).unwrap_or(-1.0));
            let highest = (0..).zip(lags).reduce(|one, other| if other.1 > one.1 { other } else { one });
            sheet.first_selected = sheet.next_position() + highest.map_or(0, |(row, _)| row);
        }
        // Partitions are in the order of their numbers, so the first ones aren't the most important.
        let shown = if is_of_partitions { usize::MAX } else { FIRST_ROWS };
        columns::add_described(&mut sheet, table, shown, faint);
    }
    let findings = findings.into_iter().map(|text| sentence(text, true));
    sheet.table(vec![Column::wrapped("")], findings.chain(remarks.into_iter().map(|text| sentence(text, false))));
    for section in page.sections {
        // The title may extend over the second column.
        let columns = vec![
            Column {
                heading: vec![section.title.clone(), String::new()],
                ..Column::new(section.title, Align::Left, 0)
            },
            Column::wrapped(""),
        ];
        let row = |line: describe::Line| {
            Row::new(
                vec![Cell::from(line.label).styled(faint), line.text.into()],
                Target::Filter(section.filter.clone()),
            )
        };
        sheet.table(columns, section.lines.into_iter().map(row));
    }
    page.closing.into_iter().for_each(|text| sheet.text(text, faint));
    sheet
}
