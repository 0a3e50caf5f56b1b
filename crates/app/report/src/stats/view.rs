//! What `stats` can print besides groupings, and what each view needs.

use clap::ValueEnum;
use kafkascope_base::duration::Duration;
use kafkascope_document::{Heading, Table};
use kafkascope_models::analysis::Analysis;
use kafkascope_models::observation::Needs;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::zone::Zone;

use super::source::Source;
use super::tables::{
    clients, connections, delays, encrypted, errors, groups, intervals, members, partitions, topics, transactions,
};

/// What to print.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StatsView {
    /// The first rows of the most important tables.
    Overview,
    /// A whole table.
    Table(StatsTable),
    /// A time series with intervals of this length.
    Intervals(Duration),
}

impl StatsView {
    /// `None` for the overview, which has several tables.
    pub(super) fn table(self, source: &Source<'_, '_>) -> Option<Table> {
        match self {
            Self::Overview => None,
            Self::Table(table) => Some(table.build(source)),
            Self::Intervals(length) => Some(intervals::table(source, length)),
        }
    }

    /// The headings of the view's table. They are the same for all captures, so an empty one shows them.
    pub(super) fn headings(self, catalog: &Catalog) -> Vec<Heading> {
        let decoding = DecodeOptions::new(catalog);
        let empty = Analysis::new(decoding, self.needs(), None);
        let table = self.table(&Source::new(&empty, decoding, &Zone::utc()));
        table.into_iter().flat_map(|table| table.columns).map(|column| column.heading).collect()
    }

    /// The models that the view reads.
    pub(crate) fn needs(self) -> Needs {
        let none = Needs::default();
        match self {
            Self::Overview | Self::Table(StatsTable::Group) => Needs::LAG,
            Self::Table(StatsTable::Topic) => Needs { partitions: true, ..none },
            Self::Table(StatsTable::Partition) => Needs { batches: true, ..Needs::LAG },
            Self::Table(StatsTable::Rebalance) => Needs { groups: true, connections: true, ..none },
            Self::Table(StatsTable::Connection | StatsTable::Broker | StatsTable::Client) => {
                Needs { connections: true, ..none }
            }
            Self::Table(StatsTable::Member | StatsTable::Transaction) => Needs { details: true, ..Needs::FINDINGS },
            Self::Table(_) | Self::Intervals(_) => none,
        }
    }
}

/// The tables for `--by`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum StatsTable {
    /// Latencies, delays and errors of each API
    Api,
    /// Software, addresses, and API versions that Kafka 4 rejects
    Client,
    /// Records, batches, producers and consumers
    Topic,
    /// Leaders, watermarks, lag and end-to-end latency
    Partition,
    /// Members, rebalances and lag
    Group,
    /// Each rebalance, with its duration and cause
    Rebalance,
    /// Error codes, and where they occur
    Error,
    /// Traffic, TCP and TLS of each connection and failed attempt
    Connection,
    /// Latencies, delays and errors of each broker
    Broker,
    /// Host, partitions, commits and lag of each member of a group
    Member,
    /// Each transaction, and who ended it how
    Transaction,
}

impl StatsTable {
    fn build(self, source: &Source<'_, '_>) -> Table {
        match self {
            Self::Api => delays::apis(source),
            Self::Client => clients::table(source, &encrypted::traffic(source).hosts),
            Self::Topic => topics::table(source),
            Self::Partition => partitions::table(source),
            Self::Group => groups::table(source),
            Self::Rebalance => groups::rebalances(source),
            Self::Error => errors::table(source),
            Self::Connection => connections::table(source, &source.models.selected_connections()),
            Self::Broker => delays::brokers(source, &encrypted::traffic(source).brokers),
            Self::Member => members::table(source),
            Self::Transaction => transactions::table(source),
        }
    }

    /// What a capture lacks if the table is empty.
    pub(super) fn contents(self) -> &'static str {
        match self {
            Self::Api => "messages",
            Self::Client => "clients",
            Self::Topic => "produced or fetched topics",
            Self::Partition => "produced or fetched partitions",
            Self::Group => "groups",
            Self::Rebalance => "rebalances",
            Self::Error => "errors",
            Self::Connection => "connections",
            Self::Broker => "brokers",
            Self::Member => "members of groups",
            Self::Transaction => "transactions",
        }
    }
}
