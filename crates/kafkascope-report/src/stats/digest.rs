//! All tables of a capture at once, for reports that are read without the capture.

use std::io;

use kafkascope_analysis::observation::Needs;
use kafkascope_analysis::pipeline::Input;
use kafkascope_analysis::sheet::Sheet;
use kafkascope_analysis::stats::Statistics;

use super::{Collected, ConnectionTable, StatsView, brief, totals};
use crate::format::FormatOptions;

#[derive(Debug)]
pub(crate) struct Digest<'p> {
    /// Time, size and completeness.
    pub(crate) totals: Vec<String>,
    /// With their titles and their names for `--by`.
    pub(crate) sheets: Vec<(&'static str, &'static str, Sheet)>,
    pub(crate) connections: ConnectionTable,
    pub(crate) statistics: Statistics<'p>,
}

impl<'p> Digest<'p> {
    /// `interval` is that of the time series in nanoseconds.
    pub(crate) fn read(input: Input<'_, 'p>, interval: Option<i64>, options: &FormatOptions<'p>) -> io::Result<Self> {
        let needs = Needs { connections: true, ..StatsView::Overview.needs() };
        let (collected, summary) = Collected::read(input, needs, interval, options)?;
        let tables = collected.tables(options);
        let connections = tables.connections();
        let sheets = vec![
            ("Clients", "client", brief(&tables.clients())),
            ("APIs", "api", brief(&tables.apis())),
            ("Brokers", "broker", brief(&tables.brokers())),
            ("Topics", "topic", brief(&tables.topics())),
            ("Groups", "group", brief(&tables.groups())),
            ("Rebalances", "rebalance", tables.rebalances()),
            ("Errors", "error", tables.errors()),
            ("Connections", "connection", connections.brief()),
        ];
        Ok(Self { totals: totals(tables, &summary), sheets, connections, statistics: collected.statistics })
    }
}
