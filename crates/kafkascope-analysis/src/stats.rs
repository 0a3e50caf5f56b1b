//! Statistics of messages by API, client, topic, group, error, connection, broker and time.
//!
//! Worker threads reduce batches of messages to small tables ([`Part`]); [`Statistics`] adds them up in capture order.
//! Tables keep the order of their rows and have a maximum size, so the result is the same for any number of threads.

mod groups;
mod part;

use std::io;
use std::net::{IpAddr, SocketAddr};

use hdrhistogram::Histogram;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::RecordsOverview;
use kafkascope_protocol::protocol::{ApiKey, Catalog};

pub use groups::Group;
pub use part::{Interval, Part, Traffic};

use self::groups::PendingRequests;
use self::part::{Api, FlowKey, StatsRenderer};
pub use crate::bounded::{Links, Name, Table};
use crate::pipeline::Report;

/// Statistics of a capture.
#[derive(Debug)]
pub struct Statistics<'p> {
    catalog: &'p Catalog,
    /// Length of an interval in nanoseconds.
    interval: Option<i64>,
    /// Times of the earliest and the latest message.
    pub times: Option<(Time, Time)>,
    pub total: Traffic,
    pub apis: Table<&'p str, ApiStats>,
    /// By client id.
    pub clients: Table<Name, Client>,
    pub topics: Table<Name, Topic>,
    pub groups: Table<Name, Group>,
    /// By error code.
    pub errors: Table<i64, ErrorStats>,
    /// By number.
    pub connections: Table<u64, ConnectionStats>,
    pub brokers: Table<SocketAddr, ApiStats, MAX_BROKERS>,
    /// By number, counted from 1970.
    pub intervals: Table<i64, Interval>,
    /// Groups and member ids.
    members: Table<(u32, Box<[u8]>), ()>,
    pending: PendingRequests,
}

/// Traffic and latencies of an API or broker.
#[derive(Debug, Default)]
pub struct ApiStats {
    pub traffic: Traffic,
    pub latency: Latency,
}

/// Distribution of latencies.
#[derive(Debug, Default)]
pub struct Latency {
    /// In microseconds.
    histogram: Option<Histogram<u32>>,
    /// In nanoseconds.
    pub max: Option<i64>,
}

/// Messages with the same client id.
#[derive(Debug, Default)]
pub struct Client {
    pub traffic: Traffic,
    /// Names and versions of client libraries.
    pub software: Vec<Box<[u8]>>,
    pub addresses: Vec<IpAddr>,
    /// Requested APIs, and their versions as a bit set.
    pub versions: Vec<(ApiKey, u64)>,
}

#[derive(Debug, Default)]
pub struct Topic {
    pub produced: RecordsOverview,
    pub fetched: RecordsOverview,
    /// Rows of [`Statistics::clients`].
    pub producers: Links,
    pub consumers: Links,
}

#[derive(Debug, Default)]
pub struct ErrorStats {
    /// Responses with this error.
    pub responses: u64,
    /// Rows of [`Statistics::apis`].
    pub apis: Links,
    /// Rows of [`Statistics::clients`].
    pub clients: Links,
    /// The last response that was counted.
    last: u64,
}

#[derive(Debug, Default)]
pub struct ConnectionStats {
    pub traffic: Traffic,
    pub client: Option<SocketAddr>,
    pub broker: Option<SocketAddr>,
    /// Rows of [`Statistics::clients`].
    pub client_ids: Links,
}

/// Maximum number of brokers with statistics of their own, because histograms are large.
const MAX_BROKERS: usize = 1 << 10;
/// Addresses and client libraries listed for a client id.
const MAX_ADDRESSES: usize = 100;
const MAX_SOFTWARE: usize = 10;
/// Significant digits of latencies.
const DIGITS: u8 = 3;

impl<'p> Statistics<'p> {
    /// `interval` is that of the time series in nanoseconds, if there is one.
    pub fn new(catalog: &'p Catalog, interval: Option<i64>) -> Self {
        Self {
            catalog,
            interval,
            times: None,
            total: Traffic::default(),
            apis: Table::default(),
            clients: Table::default(),
            topics: Table::default(),
            groups: Table::default(),
            errors: Table::default(),
            connections: Table::default(),
            brokers: Table::default(),
            intervals: Table::default(),
            members: Table::default(),
            pending: PendingRequests::default(),
        }
    }

    fn api_name(&self, api: Api) -> &'p str {
        match api {
            Api::Key(key) => self.catalog.api(ApiKey(key)).map_or("unknown", |api| &api.name),
            Api::SaslToken => "SaslToken",
            Api::Unknown => "unknown",
        }
    }

    fn add_flows(&mut self, part: &Part) {
        let mut rows = Vec::with_capacity(part.flows.len());
        for (key, flow) in &part.flows {
            let traffic = flow.traffic;
            self.total += traffic;
            let (api, row) = self.apis.row(self.api_name(key.api));
            row.traffic += traffic;
            let (broker, row) = self.brokers.row(flow.broker);
            row.traffic += traffic;
            rows.push((api, broker));
            let (client, row) = self.clients.named(part.names.get(key.client));
            row.traffic += traffic;
            row.add_address(flow.client.ip());
            row.add_version(self.catalog, key, traffic.requests > 0);
            let row = self.connections.row(key.connection).1;
            row.traffic += traffic;
            row.client = Some(flow.client);
            row.broker = Some(flow.broker);
            row.client_ids.add(client);
        }
        for (flow, latency) in &part.latencies {
            if let Some((api, broker)) = rows.get(*flow as usize) {
                self.apis.at(*api).latency.add(*latency);
                self.brokers.at(*broker).latency.add(*latency);
            }
        }
    }

    fn add_groups(&mut self, part: &Part) {
        for (name, more) in &part.groups {
            let group = self.groups.named(part.names.get(*name)).1;
            group.protocol = group.protocol.max(more.protocol);
            group.generations = match (group.generations, more.generations) {
                (Some((first, last)), Some((start, end))) => Some((first.min(start), last.max(end))),
                (own, more) => own.or(more),
            };
        }
        for (group, member) in &part.members {
            let group = self.groups.named(part.names.get(*group)).0;
            let member = part.names.get(*member).0.unwrap_or_default();
            if self.members.insert((group, member.into()), member.len()) {
                self.groups.at(group).members += 1;
            }
        }
        for event in &part.group_events {
            self.pending.add(&mut self.groups, event, &part.names);
        }
    }
}

impl<'p> Report<'p> for Statistics<'p> {
    type Renderer = StatsRenderer<'p>;

    fn renderer(&self) -> StatsRenderer<'p> {
        StatsRenderer::new(self.catalog, self.interval)
    }

    fn merge(&mut self, part: &mut Part) -> io::Result<()> {
        self.times = match (self.times, part.times) {
            (Some((first, last)), Some((start, end))) => Some((first.min(start), last.max(end))),
            (own, more) => own.or(more),
        };
        self.add_flows(part);
        for (client, software) in &part.software {
            let client = self.clients.named(part.names.get(*client)).1;
            let software = part.names.get(*software).0.unwrap_or_default();
            if client.software.len() < MAX_SOFTWARE && !client.software.iter().any(|known| **known == *software) {
                client.software.push(software.into());
            }
        }
        for (key, records) in &part.topics {
            let client = self.clients.named(part.names.get(key.client)).0;
            let topic = self.topics.named(part.names.get(key.topic)).1;
            let (sum, clients) = if key.is_fetch {
                (&mut topic.fetched, &mut topic.consumers)
            } else {
                (&mut topic.produced, &mut topic.producers)
            };
            sum.add(records);
            clients.add(client);
        }
        for (key, count) in &part.errors {
            let client = self.clients.named(part.names.get(key.client)).0;
            let api = self.apis.row(self.api_name(key.api)).0;
            let error = self.errors.row(key.code).1;
            error.responses += count.messages - u64::from(count.first == error.last);
            error.last = count.last;
            error.apis.add(api);
            error.clients.add(client);
        }
        self.add_groups(part);
        for (number, more) in &part.intervals {
            let interval = self.intervals.row(*number).1;
            interval.traffic += more.traffic;
            interval.max_latency = interval.max_latency.max(more.max_latency);
        }
        part.clear();
        Ok(())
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

impl Latency {
    fn add(&mut self, nanoseconds: i64) {
        self.max = self.max.max(Some(nanoseconds));
        if self.histogram.is_none() {
            self.histogram = Histogram::new(DIGITS).ok();
        }
        if let Some(histogram) = &mut self.histogram {
            // Can't fail, because the histogram grows with its values.
            let _ = histogram.record(nanoseconds.unsigned_abs() / 1000);
        }
    }

    /// The latency in nanoseconds that this fraction of responses doesn't exceed.
    pub fn quantile(&self, quantile: f64) -> Option<i64> {
        let value = self.histogram.as_ref()?.value_at_quantile(quantile);
        self.max.min(Some(value.saturating_mul(1000).try_into().unwrap_or(i64::MAX)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_of_apis_is_that_of_their_first_message() {
        let catalog = Catalog::builtin();
        let flow = |key| FlowKey { connection: 1, client: 0, api: Api::Key(key), version: 2 };
        let mut client = Client::default();
        for (key, is_requested) in [(1, false), (3, true), (1, true)] {
            client.add_version(&catalog, &flow(key), is_requested);
        }
        assert_eq!(client.versions, [(ApiKey(1), 4), (ApiKey(3), 4)]);
    }
}
