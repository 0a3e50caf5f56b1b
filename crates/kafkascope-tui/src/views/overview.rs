//! The tables of `stats`.

use kafkascope_analysis::index::MessageIndex;
use kafkascope_models::stats::Intervals;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::zone::Zone;
use kafkascope_report::stats::{OverviewTable, StatsView, overview_tables};
use ratatui::style::Style;

use super::description::Described;
use super::page::{Page, Target};
use super::{Content, Job, Reply, examine};
use crate::draw::theme::Theme;
use crate::jobs::worker::JobContext;

/// Totals and tables.
struct Overview {
    totals: Vec<String>,
    tables: Vec<OverviewTable>,
}

/// Rows that are shown of each table, unless all are.
const ROWS: usize = 8;
/// Rows that are shown of a table at most.
const MAX_ROWS: usize = 5000;

/// Counts messages.
pub(crate) fn count<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    zone: &Zone,
    job: &Job,
    context: &JobContext<'_, Reply>,
) {
    let needs = StatsView::Overview.needs();
    let analysis = job.analysis(decoding, needs, zone).with_statistics(Intervals::default());
    examine(index, analysis, context, |analysis, _| {
        let (totals, tables) = overview_tables(analysis, &index.status(), decoding, zone);
        Box::new(Overview { totals, tables })
    });
}

impl Content for Overview {
    fn page(&self, width: usize, theme: Theme, expanded: &[u64]) -> Page {
        let mut page = Page::default();
        self.totals.iter().for_each(|line| page.text(format!(" {line}"), Style::new()));
        for (section, table) in self.tables.iter().enumerate() {
            let limit = if expanded.contains(&(section as u64)) { MAX_ROWS } else { ROWS };
            let mut lines = table.lines(width.saturating_sub(2), limit).into_iter();
            page.text("", Style::new());
            page.text(format!(" {}", lines.next().unwrap_or_default()), theme.heading());
            for (row, line) in lines.enumerate() {
                if row == ROWS && expanded.last() == Some(&(section as u64)) {
                    page.select_next();
                }
                let line = vec![vec![(format!(" {line}"), Style::new())]];
                let target = match (table.scope(row), table.filter(row)) {
                    (Some(scope), Some(filter)) => Target::Describe(Box::new(Described { scope, filter })),
                    (_, filter) => Target::Filter(filter),
                };
                page.item(line, section, target);
            }
            if table.len() > limit {
                let more = format!(" … {} more", table.len() - limit);
                page.item(vec![vec![(more, theme.faint())]], section, Target::Expand(section as u64));
            }
        }
        page
    }
}
