//! What the tables of `stats` are read from, and the cells that several of them have.

use std::collections::BTreeSet;

use kafkascope_base::time::Time;
use kafkascope_document::{Cell, Columns, Counted, Filtering};
use kafkascope_models::analysis::Analysis;
use kafkascope_models::model::Models;
use kafkascope_models::observation::{Place, Symbol};
use kafkascope_models::stats::{Links, Name, Statistics};
use kafkascope_protocol::dissect::{ClientId, ClusterKey, DecodeOptions};
use kafkascope_query::filter::Filter;
use kafkascope_query::zone::Zone;

/// Stands for a client without an id in a list of clients.
pub(super) const NO_CLIENT_ID: &str = "-";

#[derive(Debug)]
pub(super) struct Source<'s, 'p> {
    pub statistics: &'s Statistics<'p>,
    pub models: &'s Models,
    pub decoding: DecodeOptions<'p>,
    pub zone: &'s Zone,
    /// The filter doesn't hide messages of the clients that it selects.
    pub has_whole_clients: bool,
    /// Says that the filter selects Produce responses without their records.
    pub note_on_records: Option<String>,
    /// Rows name their cluster even if there is only one. A terminal has no room for that.
    pub always_names_cluster: bool,
    /// The tables are printed as JSON or CSV.
    pub is_for_programs: bool,
}

impl<'s, 'p> Source<'s, 'p> {
    pub(super) fn new(analysis: &'s Analysis<'p>, decoding: DecodeOptions<'p>, zone: &'s Zone) -> Self {
        let models = analysis.models();
        let has_whole_clients = analysis.filter().is_none_or(Filter::selects_clients);
        Self {
            statistics: &analysis.statistics,
            models,
            decoding,
            zone,
            has_whole_clients,
            note_on_records: analysis.filter().and_then(Filter::note_on_counted_records),
            always_names_cluster: false,
            is_for_programs: false,
        }
    }

    pub(super) fn filtering(&self) -> Filtering {
        self.models.coverage.filtering
    }

    pub(super) fn name(&self, name: Symbol) -> String {
        lossy(self.models.names.bytes(name))
    }

    pub(super) fn time(&self, time: Time) -> String {
        time_in(self.zone, time)
    }

    pub(super) fn client_id(&self, id: &Name) -> Option<String> {
        Some(String::from(&*ClientId::new(id.as_deref()?).text(self.decoding.show_secrets)))
    }

    pub(super) fn client_ids(&self, clients: &Links) -> Cell {
        let ids = clients.rows.iter().filter_map(|row| self.statistics.clients.key(*row));
        Cell::names(ids.map(|id| self.client_id(id).unwrap_or_else(|| NO_CLIENT_ID.to_owned())), clients.has_more)
    }

    /// A sorted list of partitions, written as in Kafka's logs: `orders-3`.
    pub(super) fn partitions<'a>(&self, places: impl IntoIterator<Item = &'a Place>) -> Cell {
        let sorted: BTreeSet<_> =
            places.into_iter().map(|(topic, number)| (self.models.names.bytes(*topic), number)).collect();
        Cell::names(sorted.into_iter().map(|(topic, number)| format!("{}-{number}", lossy(topic))), false)
    }

    pub(super) fn cluster_id(&self, cluster: ClusterKey) -> Option<String> {
        Some(lossy(&self.models.names.topics().cluster_id(cluster)?))
    }

    /// Adds the column for the cluster of each row's topic or group.
    pub(super) fn add_cluster<'a, R: 'a>(&'a self, columns: &mut Columns<'a, R>, subject: fn(&R) -> Option<Symbol>) {
        self.add_cluster_by_key(columns, move |row| Some(self.models.names.cluster(subject(row)?)));
    }

    pub(super) fn add_cluster_by_key<'a, R: 'a>(
        &'a self,
        columns: &mut Columns<'a, R>,
        key: impl Fn(&R) -> Option<ClusterKey> + 'a,
    ) {
        let is_named = self.always_names_cluster || self.models.names.has_several_clusters();
        let cluster = move |row: &R| if is_named { self.cluster_id(key(row)?) } else { None };
        columns.add("cluster", "Cluster", cluster).priority(1).counts(Counted::Name);
    }
}

/// A time without zeros at the end of its seconds: `2026-11-29T10:00:00.5Z`.
pub(super) fn time_in(zone: &Zone, time: Time) -> String {
    let mut text = String::new();
    zone.write(&mut text, time);
    let Some((seconds, rest)) = text.split_once('.') else { return text };
    let (decimals, offset) = rest.split_at(rest.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(rest.len()));
    match decimals.trim_end_matches('0') {
        "" => format!("{seconds}{offset}"),
        decimals => format!("{seconds}.{decimals}{offset}"),
    }
}

pub(super) fn lossy(name: &[u8]) -> String {
    String::from_utf8_lossy(name).into_owned()
}
