//! Which figures each loss can have changed.
//!
//! A lost message is taken to be about what the other requests of its connection are about, or else those of its client. If
//! neither has got to its work in the capture, it may be about anything.

use std::net::SocketAddr;

use foldhash::HashMap;
use kafkascope_base::time::Time;

use super::losses::Loss;
use crate::model::Models;
use crate::model::connections::{Connection, Purposes, Usage};
use crate::observation::{Instance, Symbol};

/// What a figure depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Concern {
    /// Who is in a group, and its generations.
    Group(Symbol),
    /// The part of that which passes between one client and its coordinator.
    Member(Symbol, Instance),
    /// The offsets of a group.
    Commits(Symbol),
    /// All requests with a transactional id.
    Transaction(Symbol),
    /// Those that end its transactions.
    Outcome(Symbol),
    /// The markers that coordinators have brokers write.
    Markers,
    /// The Produce requests to a broker.
    Writes(SocketAddr),
    /// The fetches on a connection.
    Fetches(u64),
    /// The records that a client writes and fetches.
    Records(Instance),
}

/// The key of the periods with losses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Affected {
    One(Concern),
    /// Each concern with this purpose.
    Any(Purposes),
    /// The records of each client.
    AnyClient,
}

impl Concern {
    /// The key of the losses that may be about it although nothing says so.
    fn with_unknown_subject(self) -> Affected {
        Affected::Any(match self {
            Self::Group(_) | Self::Member(..) => Purposes::MEMBERS,
            Self::Commits(_) => Purposes::COMMITS,
            Self::Transaction(_) => Purposes::TRANSACTIONS,
            Self::Outcome(_) => Purposes::OUTCOMES,
            Self::Markers => Purposes::MARKERS,
            Self::Writes(_) => Purposes::WRITES,
            Self::Fetches(_) => Purposes::FETCHES,
            Self::Records(_) => return Affected::AnyClient,
        })
    }
}

/// The periods with losses for each concern.
#[derive(Debug, Default)]
pub(super) struct LossIndex {
    /// Each list is sorted, and has no overlaps.
    periods: HashMap<Affected, Vec<(Time, Time)>>,
}

/// Finds what the losses of a capture affect.
struct Attribution<'m> {
    models: &'m Models,
    clients: HashMap<Instance, Usage>,
    /// The listeners of each broker, by its id.
    listeners: HashMap<i64, Vec<SocketAddr>>,
}

impl LossIndex {
    pub(super) fn new(losses: &[Loss], models: &Models) -> Self {
        let mut index = Self::default();
        if losses.is_empty() {
            return index;
        }
        let attribution = Attribution::new(models);
        for loss in losses {
            for affected in attribution.affected_by(loss) {
                index.periods.entry(affected).or_default().push(loss.period);
            }
        }
        for periods in index.periods.values_mut() {
            periods.sort_unstable();
            periods.dedup_by(|(start, end), (_, earlier_end)| {
                let overlaps = start <= earlier_end;
                if overlaps {
                    *earlier_end = (*end).max(*earlier_end);
                }
                overlaps
            });
        }
        index
    }

    /// The start of the first loss that isn't over at a time.
    pub(super) fn first_after(&self, concern: Concern, time: Time) -> Option<Time> {
        let first = |affected: Affected| {
            let periods = self.periods.get(&affected)?;
            periods.get(periods.partition_point(|(_, end)| *end <= time)).map(|(start, _)| *start)
        };
        [Affected::One(concern), concern.with_unknown_subject()].into_iter().filter_map(first).min()
    }
}

impl<'m> Attribution<'m> {
    fn new(models: &'m Models) -> Self {
        let mut clients = HashMap::<Instance, Usage>::default();
        let mut listeners = HashMap::<i64, Vec<SocketAddr>>::default();
        for connection in models.connections.all().iter().filter(|connection| connection.has_messages()) {
            clients.entry(connection.instance()).or_default().absorb(&connection.usage);
            if let Some(id) = models.nodes.id_at(connection.broker) {
                listeners.entry(id).or_default().push(connection.broker);
            }
        }
        for addresses in listeners.values_mut() {
            addresses.sort_unstable();
            addresses.dedup();
        }
        Self { models, clients, listeners }
    }

    fn affected_by(&self, loss: &Loss) -> Vec<Affected> {
        let Some(connection) = loss.connection.and_then(|number| self.models.connections.get(number)) else {
            let purposes = Purposes::EACH.into_iter().map(Affected::Any);
            return purposes.chain([Affected::AnyClient]).collect();
        };
        let unused = Usage::default();
        let of_client = self.clients.get(&connection.instance()).unwrap_or(&unused);
        let purposes = loss.purposes.unwrap_or(match (connection.usage.purposes, of_client.purposes) {
            (Purposes::NONE, Purposes::NONE) => Purposes::ALL,
            // A producer may share its client id with a consumer, and be done with one request.
            (Purposes::NONE, of_client) => of_client | Purposes::WRITES,
            (own, _) => own,
        });

        let mut affected = of_names(purposes, connection, of_client);
        if purposes.has_any(Purposes::MARKERS) {
            affected.push(Affected::One(Concern::Markers));
        }
        if purposes.has_any(Purposes::WRITES) {
            let listeners = self.models.nodes.id_at(connection.broker).and_then(|id| self.listeners.get(&id));
            let addresses = listeners.into_iter().flatten().copied().chain([connection.broker]);
            affected.extend(addresses.map(|broker| Affected::One(Concern::Writes(broker))));
        }
        if purposes.has_any(Purposes::FETCHES) {
            affected.extend(connection.number.map(|number| Affected::One(Concern::Fetches(number))));
        }
        if purposes.has_any(Purposes::WRITES | Purposes::FETCHES) {
            let has_client = connection.client_id.is_some() || connection.usage.purposes != Purposes::NONE;
            let own = Affected::One(Concern::Records(connection.instance()));
            affected.push(if has_client { own } else { Affected::AnyClient });
        }
        affected
    }
}

/// The groups and transactional ids that a loss affects.
fn of_names(purposes: Purposes, connection: &Connection, of_client: &Usage) -> Vec<Affected> {
    let groups = connection.usage.groups.or(&of_client.groups).all();
    let transactions = connection.usage.transactions.or(&of_client.transactions).all();

    let mut affected = Vec::new();
    let mut add = |purpose: Purposes, names: Option<&[Symbol]>, concern: &dyn Fn(Symbol) -> Concern| match names {
        _ if !purposes.has_any(purpose) => {}
        Some(names) => affected.extend(names.iter().map(|name| Affected::One(concern(*name)))),
        None => affected.push(Affected::Any(purpose)),
    };
    add(Purposes::MEMBERS, groups, &Concern::Group);
    add(Purposes::MEMBERS, groups, &|group| Concern::Member(group, connection.instance()));
    add(Purposes::COMMITS, groups, &Concern::Commits);
    add(Purposes::TRANSACTIONS, transactions, &Concern::Transaction);
    add(Purposes::OUTCOMES, transactions, &Concern::Outcome);
    if purposes.has_any(Purposes::OUTCOMES) && !of_client.groups.is_empty() {
        // The offsets in a transaction take effect when it is committed.
        match of_client.groups.all() {
            Some(groups) => affected.extend(groups.iter().map(|group| Affected::One(Concern::Commits(*group)))),
            None => affected.push(Affected::Any(Purposes::COMMITS)),
        }
    }
    affected
}
