//! What each client asks for, how its time is spent, and what goes wrong with its requests.
//!
//! The unit is an [`Instance`]: one client id on one host. Processes on a host that share an id can't be told apart.
//! Everything is read from requests and responses, so the model ends at the client's library, and knows nothing of the
//! application behind it.
//!
//! No messages are kept, only counts, samples and a few citations. The tables have a limited number of rows, and
//! `limits` reports when one is full.

mod activity;
mod ages;
mod calls;
mod clock;
mod directions;
mod errors;
mod fetching;
mod lane;
mod library;
mod logins;
mod pace;
mod settings;
mod throttling;
mod timestamps;

use std::collections::VecDeque;

use foldhash::HashSet;
use kafkascope_base::bounded::{SmallTable, Table};
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::exchange::{Exchange, Outcome};
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind, Unanswered};

pub use self::activity::{Activity, RemovedVersions};
pub(crate) use self::ages::NewBatch;
pub use self::ages::{Ages, OldestRecord, RecordAges};
pub use self::calls::{Calls, carries_records};
pub(crate) use self::clock::fraction_of;
pub use self::clock::{Clock, State, Totals};
pub use self::directions::Directions;
pub use self::errors::{ErrorBurst, ErrorCount, Errors};
pub use self::fetching::{AcrossRacks, EmptyPolls, Fetching, LostSessions};
pub use self::lane::Lane;
pub use self::library::Library;
pub use self::logins::Logins;
pub use self::pace::Pace;
pub(super) use self::pace::Served;
pub use self::settings::{SettingValue, Settings, Stated};
pub use self::throttling::Throttling;
use self::timestamps::FetchedTimestamps;
pub use self::timestamps::{Implausible, Timestamp};
use super::Peers;
use super::connections::Connections;
use super::nodes::Nodes;
use crate::observation::{Field, Instance, Observation, Symbols};

/// The event follows the requests of its connection at once, and clients have few requests in flight.
const MAX_CUT_OFF: usize = 256;

/// All clients in a capture, including brokers that call other brokers.
#[derive(Debug, Default)]
pub struct Clients {
    pub instances: Table<Instance, Activity>,
    pub directions: SmallTable<Peers, Directions>,
    pub errors: Errors,
    pub fetching: Fetching,
    fetched_timestamps: FetchedTimestamps,
    /// The latest requests that lost their connection, until its event says which side closed it.
    cut_off: VecDeque<CutOff>,
}

/// A request whose connection was closed before its response.
#[derive(Debug, Clone, Copy)]
struct CutOff {
    connection: u64,
    client: Instance,
    api: ApiKey,
}

impl Clients {
    /// Number of client ids with selected messages. Without an id, each host counts.
    pub fn selected(&self) -> usize {
        let selected = self.instances.rows().filter(|(_, activity)| activity.is_selected);
        selected.map(|(instance, _)| instance.client()).collect::<HashSet<_>>().len()
    }

    /// For each limit, whether it was reached, and what there was too much of.
    pub(super) fn limits(&self) -> [(bool, &'static str); 2] {
        let has_too_many_clients =
            self.instances.has_overflowed() || self.directions.has_overflowed() || self.fetching.has_overflowed();
        let has_too_many_errors = self.errors.counts.has_overflowed() || self.errors.statuses.counts.has_overflowed();
        [(has_too_many_clients, "clients"), (has_too_many_errors, "different errors")]
    }

    pub(super) fn message(&mut self, message: &Observation<'_>, connections: &Connections) {
        if !message.is_request() && !message.is_replication {
            self.fetched_timestamps.add(message);
        }
        if !message.has_unknown_client {
            let (_, activity) = self.instances.row(message.instance());
            activity.message(message, connections);
        }
    }

    pub(super) fn exchange(
        &mut self,
        exchange: &Exchange<Observation<'_>>,
        connections: &Connections,
        nodes: &Nodes,
        names: &Symbols,
    ) {
        let request = exchange.request();
        let Some(response) = exchange.response() else { return self.count_if_dropped(exchange, connections) };
        if response.key == Some(ApiKey::FETCH) {
            self.fetching.response(request, response, nodes, names);
        }
        self.errors.response(request, response);
        if response.has(Field::Error) {
            return;
        }
        if calls::is_lookup(response)
            && let Some((_, first_host)) = response.rows_with(Field::Host).next()
        {
            let (_, directions) = self.directions.row(Peers::of(response));
            directions.add(request, response, first_host);
        }
        if let Some(request) = request
            && request.key == Some(ApiKey::METADATA)
            && connections.get(request.connection).is_some_and(|connection| connection.metadata_responses > 1)
        {
            let (_, activity) = self.instances.row(request.instance());
            activity.add_metadata_refresh(request);
        }
    }

    /// Clients that stop close their connections while fetches and lookups are waiting, which is no failure. So these only
    /// count once the broker is known to have closed the connection.
    fn count_if_dropped(&mut self, exchange: &Exchange<Observation<'_>>, connections: &Connections) {
        let (Some(request), Outcome::Unanswered(Unanswered::Closed { .. }, _)) = (exchange.request(), exchange.outcome)
        else {
            return;
        };
        let Some(api) = request.key else { return };
        let call = CutOff { connection: request.connection, client: request.instance(), api };
        let has_broker_closed =
            connections.get(call.connection).is_some_and(|known| known.closed_by_broker().is_some());
        if has_broker_closed || api == ApiKey::PRODUCE {
            return self.count_dropped(call);
        }
        if self.cut_off.len() == MAX_CUT_OFF {
            self.cut_off.pop_front();
        }
        self.cut_off.push_back(call);
    }

    pub(super) fn connection(&mut self, event: &ConnectionEvent) {
        let (Some(connection), ConnectionEventKind::Closed { by, .. }) = (event.connection, event.kind) else { return };
        let (own, others) = self.cut_off.drain(..).partition(|call| call.connection == connection.0);
        self.cut_off = others;
        if by == Some(Side::Response) {
            for call in own {
                self.count_dropped(call);
            }
        }
    }

    fn count_dropped(&mut self, call: CutOff) {
        let Some(activity) = self.instances.find(&call.client) else { return };
        if let Some(calls) = activity.calls.iter_mut().find(|calls| calls.api == call.api) {
            calls.dropped += 1;
        }
    }

    /// Adds the batches that a Produce request sends for the first time.
    pub(super) fn send<'p>(&mut self, request: &Observation<'p>, batches: Vec<NewBatch<'_, 'p>>) {
        let Some(activity) = self.instances.find(&request.instance()) else { return };
        let Some(client_start) = activity.first_time() else { return };
        activity.producing.get_or_insert_default().send(client_start, request, batches, &self.fetched_timestamps);
    }

    /// Notes that a group has assigned partitions to a client.
    pub(super) fn assign(&mut self, instance: Instance, time: Time) {
        if let Some(activity) = self.instances.find(&instance) {
            activity.add_assignment(time);
        }
    }

    /// When a client last sent a Fetch request.
    pub(super) fn last_fetch(&self, instance: Instance) -> Option<Time> {
        self.instances.get(&instance)?.last_fetch
    }
}
