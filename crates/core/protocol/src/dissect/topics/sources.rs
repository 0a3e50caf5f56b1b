//! Names that are given while captures are being read, and what a capture says about where to ask for them.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, RwLock};

use foldhash::HashSet;

use super::{Evidence, MAX_TOPICS, Shared, TopicId, TopicNames, read, write};

/// Names that any thread can give at any time. Clones share them, and readers [take](TopicNames::take_late_names) them.
#[derive(Debug, Clone, Default)]
pub struct LateNames(Arc<SharedNames>);

#[derive(Debug, Default)]
struct SharedNames {
    /// The number of pairs, so that a reader needs no lock to see that there are no new ones.
    count: AtomicUsize,
    given: RwLock<Given>,
}

#[derive(Debug, Default)]
struct Given {
    /// New ones are only appended.
    pairs: Vec<(TopicId, Arc<str>)>,
    ids: HashSet<TopicId>,
}

impl LateNames {
    /// Adds the names of the ids that it doesn't have yet.
    pub fn add(&self, pairs: &[(TopicId, Arc<str>)]) {
        let given = &mut *write(&self.0.given);
        for (id, name) in pairs {
            // The one beyond the limit makes a reader report it.
            if given.pairs.len() <= MAX_TOPICS && given.ids.insert(*id) {
                given.pairs.push((*id, name.clone()));
            }
        }
        self.0.count.store(given.pairs.len(), Ordering::Release);
    }

    /// All names so far, in the order in which they were added.
    pub fn pairs(&self) -> Vec<(TopicId, Arc<str>)> {
        read(&self.0.given).pairs.clone()
    }
}

impl TopicNames {
    /// A [fork](TopicNames::fork) that also gets these late names, as do its clones and forks.
    #[must_use]
    pub fn receiving(&self, late: &LateNames) -> Self {
        let shared = Shared { late: late.clone(), ..self.shared.fork() };
        Self { shared: Arc::new(shared), late_names_taken: 0, ..self.clone() }
    }

    /// Whether there are late names that this clone hasn't taken.
    #[inline]
    pub fn has_late_names(&self) -> bool {
        self.shared.late.0.count.load(Ordering::Acquire) > self.late_names_taken
    }

    /// Learns the late names that were added since the last call.
    #[cold]
    pub fn take_late_names(&mut self) {
        let late = self.shared.late.clone();
        let given = read(&late.0.given);
        for (id, name) in given.pairs.iter().skip(self.late_names_taken) {
            self.learn(*id, name.as_bytes(), Evidence::Given);
        }
        self.late_names_taken = given.pairs.len();
    }

    /// The ids of all late names.
    pub fn late_ids(&self) -> Vec<TopicId> {
        read(&self.shared.late.0.given).pairs.iter().map(|(id, _)| *id).collect()
    }

    /// Notes a server that answers clients, which a controller doesn't.
    pub fn note_broker(&self, server: SocketAddr) {
        self.report().first_broker.get_or_insert(server);
    }

    /// Notes where a topic is used, in case its id stays without a name.
    pub(super) fn note_broker_of(&self, id: TopicId, server: SocketAddr) {
        let mut report = self.report();
        if report.brokers_of_ids.len() < MAX_TOPICS {
            report.brokers_of_ids.push((id, server));
        }
    }

    /// The broker that is likeliest to know the missing names. Whoever wrote the capture chose its address.
    pub fn broker_to_ask(&self) -> Option<SocketAddr> {
        let report = self.report();
        let in_use = report.brokers_of_ids.iter().find(|(id, _)| report.unnamed.contains(id));
        in_use.map(|(_, server)| *server).or(report.first_broker)
    }

    /// The cluster ids that any reader of the captures has seen so far.
    pub fn cluster_ids_seen(&self) -> Vec<Arc<[u8]>> {
        self.report().cluster_ids.clone()
    }
}
