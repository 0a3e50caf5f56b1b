//! Puts the accounts of a topic's partitions together.

use foldhash::fast::RandomState;
use foldhash::{HashMap, HashSet};
use indexmap::IndexSet;

use super::inflow::{Growth, Inflow, Periods};
use super::outflow::Outflow;
use super::periods::Period;
use super::progress::Progress;
use super::stalls::{StallFinder, forgive_turns};
use crate::model::{Models, without_number};
use crate::observation::{Instance, Shape, Symbol};
use crate::scene::{Description, Ordered, replicated};

/// What is written to a topic, and read from it.
#[derive(Debug)]
pub struct Flow<'a> {
    pub topic: Symbol,
    /// Its number of partitions, if the cluster has named them.
    pub size: Option<u64>,
    /// The topic that it may be, if only its name or only its id is known: they have the same offsets at the same broker.
    pub alias: Option<Symbol>,
    pub producers: IndexSet<Instance, RandomState>,
    /// The partitions that clients use, and the others whose ends the capture shows, by number.
    pub partitions: Vec<Inflow<'a>>,
    pub readers: Vec<Outflow<'a>>,
    /// Any reader would be in the capture.
    pub has_all_readers: bool,
}

/// What makes the readers of different partitions one [`Outflow`].
#[derive(PartialEq, Eq, Hash)]
enum OutflowKey<'a> {
    Group(Symbol),
    /// Clients of no known group whose ids only differ in a number at the end. If several of them read one partition, each
    /// gets all its records and their rates don't add up, so `ordinal` keeps them apart.
    Namesakes {
        stem: Option<&'a [u8]>,
        ordinal: usize,
    },
}

impl<'a> Flow<'a> {
    /// The total growth of the partitions for which that is known.
    pub fn written(&self) -> Option<Growth> {
        self.partitions.iter().filter_map(|inflow| inflow.written).reduce(Growth::plus)
    }

    /// The combined shape of its batches.
    pub fn shape(&self) -> Shape {
        self.partitions.iter().map(|inflow| inflow.shape).fold(Shape::default(), Shape::and)
    }

    pub fn partition(&self, number: i64) -> Option<&Inflow<'a>> {
        self.partitions.get(self.partitions.binary_search_by_key(&number, Inflow::number).ok()?)
    }

    /// The progress of each reader in each partition.
    pub fn progress(&self) -> impl Iterator<Item = &Progress<'a>> {
        self.readers.iter().flat_map(|reader| &reader.partitions)
    }
}

/// The flows of the topics that clients use, sorted by name.
pub(super) fn all<'a>(description: &'a Description<'a>, capture: Period) -> Ordered<Symbol, Flow<'a>> {
    let sizes = partition_counts(description.models);
    let stalls = StallFinder::new(description);
    let mut flows = Ordered::default();
    for (topic, partitions) in inflows_by_topic(description, capture) {
        let readers = outflows(description, &partitions, &stalls);
        let writers = partitions.iter().flat_map(|inflow| &inflow.account.writers);
        let producers = writers.map(|written| written.instance).collect();
        let has_all_readers = would_show_all_readers(description, &producers, &readers);
        let size = sizes.get(&topic).copied();
        flows.insert(topic, Flow { topic, size, alias: None, producers, partitions, readers, has_all_readers });
    }
    flows
}

fn partition_counts(models: &Models) -> HashMap<Symbol, u64> {
    let mut counts = HashMap::default();
    for ((topic, _), leadership) in replicated(models) {
        if !leadership.replicas().is_empty() {
            *counts.entry(topic).or_default() += 1;
        }
    }
    counts
}

fn inflows_by_topic<'a>(description: &'a Description<'a>, capture: Period) -> Ordered<Symbol, Vec<Inflow<'a>>> {
    let models = description.models;
    let periods = Periods { capture, replication: models.nodes.replication_period() };
    let mut topics = Ordered::<Symbol, Vec<Inflow<'a>>>::default();
    for (&place, account) in &description.partitions {
        let (topic, _) = place;
        topics.entry(topic).or_default().push(Inflow::new(models, place, account, periods));
    }
    // At a broker, replication also shows the partitions of these topics that other brokers lead.
    for (&place, partition) in models.partitions.partitions.rows() {
        let (topic, _) = place;
        if partition.ends.first().is_some()
            && !description.partitions.contains_key(&place)
            && let Some(inflows) = topics.get_mut(&topic)
        {
            inflows.push(Inflow::new(models, place, &description.unused, periods));
        }
    }
    for inflows in topics.values_mut() {
        inflows.sort_by_key(Inflow::number);
    }
    topics
}

fn outflows<'a>(
    description: &Description<'a>,
    partitions: &[Inflow<'a>],
    stalls: &StallFinder<'_>,
) -> Vec<Outflow<'a>> {
    let names = &description.models.names;
    let mut outflows = Ordered::<OutflowKey<'_>, Outflow<'a>>::default();
    for inflow in partitions {
        let mut namesakes = HashMap::<_, usize>::default();
        for reader in &inflow.account.readers {
            let key = if let Some(group) = reader.group {
                OutflowKey::Group(group)
            } else {
                let stem = reader.holder.and_then(|holder| holder.id).map(|id| without_number(names.bytes(id)));
                let count = namesakes.entry(stem).or_default();
                *count += 1;
                OutflowKey::Namesakes { stem, ordinal: *count }
            };
            let mut progress = Progress::new(description, inflow, reader);
            progress.stall = stalls.find(&progress, inflow);
            progress.add_lags(description.models, inflow);
            outflows.entry(key).or_default().add(progress);
        }
    }
    for outflow in outflows.values_mut() {
        forgive_turns(&mut outflow.partitions);
    }
    outflows.into_values().collect()
}

/// The capture of one host doesn't have the other members of a group, and consumers with a rack may fetch from followers.
fn would_show_all_readers(
    description: &Description<'_>,
    producers: &IndexSet<Instance, RandomState>,
    readers: &[Outflow<'_>],
) -> bool {
    let consumers = || readers.iter().flat_map(|reader| &reader.clients);
    let hosts: HashSet<_> = consumers().chain(producers).map(|client| client.host).collect();
    let mut profiles = consumers().filter_map(|client| description.clients.get(client));
    hosts.len() > 1 && profiles.all(|client| client.setting("client.rack").is_none())
}
