//! All tables of a capture at once, for reports that are read without the capture.

use kafkascope_formats::format::FormatOptions;
use kafkascope_models::analysis::Analysis;
use kafkascope_pipeline::Summary;
use kafkascope_query::sheet::Sheet;

use super::{ConnectionTable, brief, tables_of, totals};

#[derive(Debug)]
pub(crate) struct Digest {
    /// Time, size and completeness.
    pub(crate) totals: Vec<String>,
    /// With their titles and their names for `--by`.
    pub(crate) sheets: Vec<(&'static str, &'static str, Sheet)>,
    pub(crate) connections: ConnectionTable,
}

impl Digest {
    pub(crate) fn new<'p>(analysis: &Analysis<'p>, summary: &Summary, options: &FormatOptions<'p>) -> Self {
        let tables = tables_of(analysis, options.decoding, &options.zone);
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
        Self { totals: totals(tables, summary), sheets, connections }
    }
}
