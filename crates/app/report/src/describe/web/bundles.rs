//! What the diagram shows: bundles of topics, and their links to producers and consumers.

use std::collections::BTreeSet;

use foldhash::{HashMap, HashSet};
use kafkascope_models::observation::{Instance, Symbol, Symbols};
use kafkascope_models::scene::{Balance, Count, Flow};

use crate::describe::Ordered;
use crate::describe::facts::Facts;
use crate::describe::ranking::{RankedTopic, State};
use crate::describe::values::id_stem;

/// Up to this many topics each get a box of their own.
const MAX_UNBUNDLED: usize = 12;

/// Topics with the same producers and consumers.
#[derive(Debug, Default)]
pub(super) struct Bundle {
    pub topics: Vec<String>,
    pub is_marked: bool,
    pub producers: Links,
    pub consumers: Links,
}

/// Links by the name of their client or group.
pub(super) type Links = Ordered<String, Link>;

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Link {
    /// The records that a producer has sent in the capture, or the offsets that a consumer has read.
    pub volume: u64,
    pub is_marked: bool,
}

#[derive(PartialEq, Eq, Hash)]
enum BundleKey {
    Alone(Symbol),
    Shared { producers: BTreeSet<String>, consumers: BTreeSet<String> },
}

pub(super) fn bundles(facts: &Facts<'_>, topics: &[RankedTopic<'_>]) -> Vec<Bundle> {
    let applications = Applications::new(facts);
    let mut bundles = Ordered::<BundleKey, Bundle>::default();
    for &RankedTopic { flow, state } in topics {
        let producers = producers(facts, &applications, flow);
        let consumers = consumers(facts, &applications, flow);
        let is_marked = state == State::Marked;
        let key = if is_marked || topics.len() <= MAX_UNBUNDLED {
            BundleKey::Alone(flow.topic)
        } else {
            BundleKey::Shared {
                producers: producers.keys().cloned().collect(),
                consumers: consumers.keys().cloned().collect(),
            }
        };
        let bundle = bundles.entry(key).or_default();
        bundle.topics.push(facts.names.topic_label(flow.topic));
        bundle.is_marked |= is_marked;
        for (name, link) in producers {
            add(&mut bundle.producers, name, link);
        }
        for (name, link) in consumers {
            add(&mut bundle.consumers, name, link);
        }
    }
    bundles.into_values().collect()
}

fn producers(facts: &Facts<'_>, applications: &Applications<'_>, flow: &Flow<'_>) -> Links {
    let mut links = Links::default();
    for written in flow.partitions.iter().flat_map(|inflow| &inflow.account.writers) {
        let is_marked = facts.marks.clients.contains(&written.instance);
        add(&mut links, applications.name(written.instance), Link { volume: written.stream.fates.total(), is_marked });
    }
    links
}

fn consumers(facts: &Facts<'_>, applications: &Applications<'_>, flow: &Flow<'_>) -> Links {
    let mut links = Links::default();
    for reader in &flow.readers {
        let name = match reader.group {
            Some(group) => format!("group {}", facts.names.text(group)),
            None => reader.clients.first().map_or_default(|client| applications.name(*client)),
        };
        let committed = Balance::of_reader(flow, reader).committed.map(Count::at_least);
        let volume = reader.fetched().max(committed).unwrap_or(0);
        add(&mut links, name, Link { volume, is_marked: facts.marks.has_reader(flow.topic, reader) });
    }
    links
}

fn add(links: &mut Links, name: String, link: Link) {
    let sum = links.entry(name).or_default();
    sum.volume = sum.volume.saturating_add(link.volume);
    sum.is_marked |= link.is_marked;
}

/// Gives the clients whose ids only differ by a number one name, such as `worker-*`.
struct Applications<'a> {
    names: &'a Symbols,
    ids_by_stem: HashMap<&'a [u8], HashSet<Symbol>>,
}

impl<'a> Applications<'a> {
    fn new(facts: &Facts<'a>) -> Self {
        let mut ids_by_stem = HashMap::<_, HashSet<_>>::default();
        for client in facts.description.clients.keys() {
            if let Some(stem) = id_stem(facts.names, *client) {
                ids_by_stem.entry(stem).or_default().extend(client.id);
            }
        }
        Self { names: facts.names, ids_by_stem }
    }

    fn name(&self, client: Instance) -> String {
        let name = self.names.client(client.client());
        let similar_ids = id_stem(self.names, client).and_then(|stem| self.ids_by_stem.get(stem));
        if similar_ids.is_some_and(|ids| ids.len() > 1) {
            return format!("{}*", name.trim_end_matches(|letter: char| letter.is_ascii_digit()));
        }
        name
    }
}
