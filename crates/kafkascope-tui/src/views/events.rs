//! The changes that `list --events` prints.

use kafkascope_analysis::analysis::Analysis;
use kafkascope_analysis::index::MessageIndex;
use kafkascope_base::table::wrap;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_models::description::Evidence;
use kafkascope_report::events::{self, EventRow};
use ratatui::style::Style;

use super::page::{Page, Target};
use super::{Content, Reply, examine};
use crate::draw::theme::Theme;
use crate::jobs::worker::JobContext;

struct Events {
    rows: Vec<EventRow>,
    /// Time of the first packet.
    start: Time,
}

const MAX_LISTED: usize = 5000;
/// Columns of the time and the kind.
const INDENT: usize = 29;

pub(super) fn list<'p>(index: &MessageIndex<'p>, analysis: Analysis<'p>, context: &JobContext<'_, Reply>) {
    examine(index, analysis, context, |analysis, _| {
        Box::new(Events {
            rows: events::rows(analysis, |_| true),
            start: index.status().summary().start.unwrap_or_default(),
        })
    });
}

impl Content for Events {
    fn page(&self, width: usize, theme: Theme, _: &[u64]) -> Page {
        let mut page = Page::default();
        for row in self.rows.iter().take(MAX_LISTED) {
            let mut label = format!("{:>12} {}", units::seconds(row.time.since(self.start)), row.kind);
            let style = if row.is_notable { theme.warning() } else { theme.faint() };
            let lines =
                wrap(&format!("{} [{}]", row.summary, row.evidence), width.saturating_sub(INDENT + 1).max(20), 0);
            let lines = lines
                .into_iter()
                .map(|text| vec![(format!("{:INDENT$}", std::mem::take(&mut label)), style), (text, Style::new())]);
            let target = match row.evidence {
                Evidence::Message(number) => Target::Message(number),
                Evidence::Packet(number) => Target::Packet(number),
            };
            page.item(lines.collect(), 0, target);
        }
        match self.rows.len() {
            0 => page.text(" No changes or errors", theme.faint()),
            1..=MAX_LISTED => {}
            count => page.text(format!(" {} more; filter the messages to see them", count - MAX_LISTED), theme.faint()),
        }
        page
    }
}
