//! The cluster as the Metadata responses of each server show it. They can contradict themselves or each other.

use std::mem;
use std::net::SocketAddr;

use foldhash::HashMap;
use kafkascope_base::bounded::Table;

use super::MAX_BROKERS;
use super::address::HostPort;
use crate::model::Tally;
use crate::observation::{Field, Observation, Symbol};

const MAX_IDS_PER_ADDRESS: usize = 4;

#[derive(Debug, Default)]
pub(super) struct Views {
    /// The latest list of each server.
    pub lists: Table<SocketAddr, BrokerList, MAX_BROKERS>,
    pub shared: Table<HostPort, SharedAddress, MAX_BROKERS>,
}

/// The brokers that one server lists.
#[derive(Debug, Default)]
pub struct BrokerList {
    /// Their ids, sorted.
    pub brokers: Vec<i64>,
    /// The server's responses since the list last changed.
    pub responses: Tally,
}

/// An address that one response names for several brokers.
#[derive(Debug, Default)]
pub struct SharedAddress {
    /// Their ids in the last such response, sorted.
    pub brokers: Vec<i64>,
    pub responses: Tally,
}

impl Views {
    /// Adds a Metadata response. Returns the server's previous list of brokers if it has changed.
    pub(super) fn add(&mut self, response: &Observation<'_>) -> Option<Vec<i64>> {
        let by_address = brokers_by_address(response)?;
        let mut brokers: Vec<i64> = by_address.values().flatten().copied().collect();
        brokers.sort_unstable();
        self.note_shared_addresses(by_address, response);

        let (_, list) = self.lists.row(response.broker);
        if list.brokers == brokers {
            list.responses.sample(response, None);
            return None;
        }
        let previous = mem::replace(list, BrokerList { brokers, responses: Tally::of(response, None) });
        Some(previous.brokers)
    }

    fn note_shared_addresses(&mut self, by_address: HashMap<HostPort, Vec<i64>>, response: &Observation<'_>) {
        let mut duplicates: Vec<_> = by_address.into_iter().filter(|(_, brokers)| brokers.len() > 1).collect();
        duplicates.sort_unstable();
        for (address, mut brokers) in duplicates {
            brokers.sort_unstable();
            let mut host_fields = response.rows_with(Field::Host).map(|(_, field)| field);
            let (_, shared) = self.shared.row(address);
            shared.responses.add(response, host_fields.find(|field| field.name() == Some(address.host)));
            shared.brokers = brokers;
        }
    }
}

/// The ids of the brokers at each address of a response. `None` if a broker lacks its address.
fn brokers_by_address(response: &Observation<'_>) -> Option<HashMap<HostPort, Vec<i64>>> {
    let mut brokers = HashMap::<HostPort, Vec<i64>>::default();
    for (row, id) in response.rows_with(Field::NodeId).take(MAX_BROKERS) {
        let address = HostPort { host: row.name(Field::Host)?, port: row.int(Field::Port)? };
        brokers.entry(address).or_default().push(id.int());
    }
    Some(brokers)
}

/// The cluster ids in the Metadata responses of one address.
#[derive(Debug, Default)]
pub struct ClusterIds {
    answers: Vec<ClusterAnswers>,
    changes: u64,
    last: Option<Symbol>,
}

/// The responses of an address that had one cluster id.
#[derive(Debug)]
pub struct ClusterAnswers {
    pub id: Symbol,
    /// It has the clients and the period of all responses, but only counts and cites the first one. That leaves room in a
    /// finding for the citations of other clusters.
    pub responses: Tally,
}

impl ClusterIds {
    /// The first few ids, in the order in which they appeared.
    pub fn answers(&self) -> &[ClusterAnswers] {
        &self.answers
    }

    /// How often a response had another id than the one before it.
    pub fn changes(&self) -> u64 {
        self.changes
    }

    pub(super) fn add(&mut self, response: &Observation<'_>) {
        let Some(field) = response.top().get(Field::Cluster) else { return };
        let Some(id) = field.name() else { return };
        if self.last.is_some_and(|last| last != id) {
            self.changes += 1;
        }
        self.last = Some(id);
        if let Some(known) = self.answers.iter_mut().find(|known| known.id == id) {
            known.responses.include(response);
            known.responses.extend_to(response.time);
        } else if self.answers.len() < MAX_IDS_PER_ADDRESS {
            self.answers.push(ClusterAnswers { id, responses: Tally::of(response, Some(field)) });
        }
    }
}
