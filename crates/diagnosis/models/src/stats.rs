//! Statistics of messages by API, client, error, connection, broker and time. Topics, partitions and groups are
//! those of the [`Models`](crate::model::Models).
//!
//! Worker threads reduce batches of messages to small tables; [`Statistics`] adds them up in capture order.
//! Tables keep the order of their rows and have a maximum size, so the result is the same for any number of threads.

mod intervals;
mod part;

use std::net::{IpAddr, SocketAddr};

pub use intervals::{Intervals, round_lengths};
pub use kafkascope_base::bounded::{Links, Name, Table};
use kafkascope_base::spread::DenseSpread;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_traffic::conversation::AnsweredRequest;
pub use part::Part;
pub use part::{ERROR_IN_TOKEN, Interval, ProxyTime, Traffic};

use self::part::{Api, FlowKey};

/// Statistics of a capture.
#[derive(Debug, Default)]
pub struct Statistics<'p> {
    /// Times of the earliest and the latest message.
    pub times: Option<(Time, Time)>,
    pub total: Traffic,
    pub apis: Table<&'p str, ApiStats>,
    /// By client id.
    pub clients: Table<Name, Client>,
    /// By error code.
    pub errors: Table<i64, ErrorStats>,
    /// By number.
    pub connections: Table<u64, ConnectionStats>,
    pub brokers: Table<SocketAddr, ApiStats, MAX_BROKERS>,
    pub intervals: Intervals,
}

/// Traffic and times of an API or broker.
#[derive(Debug, Default)]
pub struct ApiStats {
    pub traffic: Traffic,
    pub times: Times,
}

/// Where the time of exchanges went, in nanoseconds.
#[derive(Debug, Default)]
pub struct Times {
    pub latencies: Durations,
    pub delays: Durations,
    /// Sums of the queued, waited, delay and transfer times.
    pub totals: Option<[i64; 4]>,
    pub in_proxy: ProxyTime,
    /// The shortest one.
    pub round_trip: Option<i64>,
}

/// The distribution of one time of responses, in nanoseconds.
#[derive(Debug, Default)]
pub struct Durations {
    spread: DenseSpread,
    pub max: Option<i64>,
}

/// Messages with the same client id.
#[derive(Debug, Default)]
pub struct Client {
    pub traffic: Traffic,
    /// It is a broker's fetcher, or a controller's.
    pub is_replica: bool,
    /// Names and versions of client libraries.
    pub software: Vec<Box<[u8]>>,
    pub addresses: Vec<IpAddr>,
    /// Requested APIs, and their versions as a bit set.
    pub versions: Vec<(ApiKey, u64)>,
}

#[derive(Debug, Default)]
pub struct ErrorStats {
    /// Responses with this error.
    pub responses: u64,
    /// Those of them in which it is routine.
    pub routine: u64,
    /// Rows of [`Statistics::apis`].
    pub apis: Links,
    /// Rows of [`Statistics::clients`].
    pub clients: Links,
}

#[derive(Debug, Default)]
pub struct ConnectionStats {
    pub traffic: Traffic,
    pub client: Option<SocketAddr>,
    pub broker: Option<SocketAddr>,
    /// Rows of [`Statistics::clients`].
    pub client_ids: Links,
    pub round_trip: Option<i64>,
}

/// Maximum number of brokers with statistics of their own, because histograms are large.
const MAX_BROKERS: usize = 1 << 10;
/// Addresses and client libraries listed for a client id.
const MAX_ADDRESSES: usize = 100;
const MAX_SOFTWARE: usize = 10;

impl<'p> Statistics<'p> {
    fn api_name(catalog: &'p Catalog, api: Api) -> &'p str {
        match api {
            Api::Key(key) => catalog.api(ApiKey(key)).map_or("unknown", |api| &api.name),
            Api::SaslToken => "SaslToken",
            Api::Unknown => "unknown",
        }
    }

    fn add_flows(&mut self, part: &Part, catalog: &'p Catalog) {
        let mut rows = Vec::with_capacity(part.flows.len());
        for (key, flow) in &part.flows {
            let traffic = flow.traffic;
            let totals = (!key.is_copy).then(|| {
                self.total += traffic;
                [self.apis.row(Self::api_name(catalog, key.api)), self.brokers.row(flow.broker)].map(|(number, row)| {
                    row.traffic += traffic;
                    row.times.in_proxy += flow.proxy_time;
                    number
                })
            });
            let (connection, row) = self.connections.row(key.connection);
            rows.push((totals, connection));
            row.traffic += traffic;
            row.client = Some(flow.client);
            row.broker = Some(flow.broker);
            if let Some(client) = key.client {
                let (client, known) = self.clients.named(part.names.get(client));
                if !key.is_copy {
                    known.traffic += traffic;
                    known.is_replica |= flow.has_replication;
                    known.add_address(flow.client.ip());
                    known.add_version(catalog, key, traffic.requests > 0);
                }
                row.client_ids.add(client);
            }
        }
        for (flow, answered) in &part.answers {
            if let Some((totals, connection)) = rows.get(*flow as usize) {
                if let Some([api, broker]) = totals {
                    self.apis.at(*api).times.add(answered);
                    self.brokers.at(*broker).times.add(answered);
                }
                self.connections.at(*connection).round_trip = answered.round_trip();
            }
        }
    }

    /// Adds the next part, and empties it.
    pub fn merge(&mut self, part: &mut Part, catalog: &'p Catalog) {
        self.times = match (self.times, part.times) {
            (Some((first, last)), Some((start, end))) => Some((first.min(start), last.max(end))),
            (own, more) => own.or(more),
        };
        self.add_flows(part, catalog);
        for (client, software) in &part.software {
            let client = self.clients.named(part.names.get(*client)).1;
            let software = part.names.get(*software).0.unwrap_or_default();
            if client.software.len() < MAX_SOFTWARE && !client.software.iter().any(|known| **known == *software) {
                client.software.push(software.into());
            }
        }
        for (key, count) in &part.errors {
            let api = self.apis.row(Self::api_name(catalog, key.api)).0;
            let error = self.errors.row(key.code).1;
            error.responses += count;
            error.routine += if key.is_routine { *count } else { 0 };
            error.apis.add(api);
            if let Some(client) = key.client {
                error.clients.add(self.clients.named(part.names.get(client)).0);
            }
        }
        if let Some(period) = self.times {
            self.intervals.merge(period, part.intervals.iter());
        }
        part.clear();
    }
}

impl Client {
    fn add_address(&mut self, address: IpAddr) {
        if self.addresses.len() < MAX_ADDRESSES && !self.addresses.contains(&address) {
            self.addresses.push(address);
        }
    }

    /// Responses count only for the order of the APIs, which must not depend on how messages are divided into parts.
    fn add_version(&mut self, catalog: &Catalog, flow: &FlowKey, is_requested: bool) {
        let Api::Key(key) = flow.api else { return };
        let Some(bit) = u32::try_from(flow.version).ok().and_then(|version| 1_u64.checked_shl(version)) else { return };
        let bit = if is_requested { bit } else { 0 };
        match self.versions.iter_mut().find(|(known, _)| known.0 == key) {
            Some((_, versions)) => *versions |= bit,
            None if catalog.api(ApiKey(key)).is_some() => self.versions.push((ApiKey(key), bit)),
            None => {}
        }
    }
}

impl Times {
    fn add(&mut self, answered: &AnsweredRequest) {
        self.round_trip = self.round_trip.into_iter().chain(answered.round_trip()).min();
        if let Some(latency) = answered.latency().filter(|latency| *latency >= 0) {
            self.latencies.add(latency);
        }
        let Some(nanoseconds) = answered.delay().filter(|delay| *delay >= 0) else { return };
        let parts = [answered.timing.queued, answered.timing.waited, nanoseconds, answered.timing.transfer];
        for (total, part) in self.totals.get_or_insert_default().iter_mut().zip(parts) {
            *total = total.saturating_add(part);
        }
        self.delays.add(nanoseconds);
    }
}

impl Durations {
    fn add(&mut self, nanoseconds: i64) {
        self.max = self.max.max(Some(nanoseconds));
        self.spread.add(nanoseconds.unsigned_abs());
    }

    /// The time that this percentage of the responses doesn't exceed.
    pub fn percentile(&self, percent: u8) -> Option<i64> {
        self.spread.percentile(percent).min(self.max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_of_apis_is_that_of_their_first_message() {
        let catalog = Catalog::builtin();
        let flow = |key| FlowKey { connection: 1, client: Some(0), api: Api::Key(key), version: 2, is_copy: false };
        let mut client = Client::default();
        for (key, is_requested) in [(1, false), (3, true), (1, true)] {
            client.add_version(&catalog, &flow(key), is_requested);
        }
        assert_eq!(client.versions, [(ApiKey(1), 4), (ApiKey(3), 4)]);
    }
}
