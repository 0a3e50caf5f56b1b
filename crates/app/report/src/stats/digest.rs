//! All tables of a capture at once, for reports that are read without the capture.

use std::collections::BTreeMap;

use kafkascope_document::Table;
use kafkascope_formats::format::FormatOptions;
use kafkascope_models::analysis::Analysis;
use kafkascope_pipeline::Summary;

use super::connection_details::{ConnectionTable, connection_table};
use super::source::Source;
use super::tables::{clients, delays, errors, groups, topics};
use super::totals;

/// Even a wide page has no room for the columns of connections that are less important than this.
const MAX_PRIORITY: u8 = 12;

#[derive(Debug)]
pub(crate) struct Digest {
    /// The period, size and completeness of the capture.
    pub(crate) totals: Vec<String>,
    /// Each table, after its name for `--by`.
    pub(crate) tables: Vec<(&'static str, Table)>,
    pub(crate) connections: ConnectionTable,
}

impl Digest {
    pub(crate) fn new<'p>(analysis: &Analysis<'p>, summary: &Summary, options: &FormatOptions<'p>) -> Self {
        let source = &Source::new(analysis, options.decoding, &options.zone);
        let connections = connection_table(analysis, options.decoding, &options.zone);
        let mut brief_connections = connections.table.clone();
        brief_connections.columns.retain(|column| column.heading.priority <= MAX_PRIORITY);
        let tables = vec![
            ("client", clients::table(source, &BTreeMap::new()).without_details()),
            ("api", delays::apis(source).without_details()),
            ("broker", delays::brokers(source, &BTreeMap::new()).without_details()),
            ("topic", topics::table(source).select(topics::IN_OVERVIEW)),
            ("group", groups::table(source)),
            ("rebalance", groups::rebalances(source)),
            ("error", errors::table(source)),
            ("connection", brief_connections),
        ];
        Self { totals: totals::lines(source, summary), tables, connections }
    }
}
