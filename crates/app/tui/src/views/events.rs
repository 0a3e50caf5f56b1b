//! The changes that `list --events` prints.

use kafkascope_base::table::Align;
use kafkascope_formats::time_format::TimeFormat;
use kafkascope_models::scene::Evidence;
use kafkascope_report::events::{self, EventRow};

use super::facts::Facts;
use super::writer::{MAX_ROWS, note_limit};
use crate::table::sheet::{Cell, Column, Row, Sheet};
use crate::table::target::Target;

pub(super) fn sheet(Facts { examiner, examination, summary }: &Facts<'_, '_>, format: TimeFormat) -> Sheet {
    let (theme, mut sheet) = (examiner.theme, Sheet::default());
    let (events, start) = (events::rows(&examination.analysis), summary.start.unwrap_or_default());
    let (count, mut previous) = (events.len(), None);
    let row = |event: EventRow| {
        let time = format.text(event.time, start, previous.replace(event.time), &examiner.zone);
        let cells = vec![
            Cell::number(time.as_str(), event.time.since(start)).styled(theme.faint()),
            Cell::from(event.kind).styled(if event.is_notable { theme.warning() } else { theme.faint() }),
            format!("{} [{}]", event.summary, event.evidence).into(),
        ];
        let target = match event.evidence {
            Evidence::Message(number) => Target::Message(number),
            Evidence::Packet(number) => Target::Packet(number, None),
        };
        Row { is_marked: event.is_notable, ..Row::new(cells, target) }
    };
    let summary = examination.analysis.filtering().marked("Summary", events::COUNTED);
    let columns =
        vec![Column::new("Time", Align::Right, 0), Column::new("Event", Align::Left, 0), Column::wrapped(summary)];
    sheet.table(columns, events.into_iter().take(MAX_ROWS).map(row));
    note_limit(&mut sheet, count, theme.faint());
    if count == 0 && examination.examined() > 0 {
        sheet.text(events::absence(&examination.analysis), theme.faint());
    }
    sheet
}
