//! The subjects that findings are about. Nothing else gets a `!`.

use std::net::SocketAddr;

use foldhash::HashSet;
use kafkascope_findings::Finding;
use kafkascope_models::model::Subject;
use kafkascope_models::observation::{Instance, Place, Symbol};
use kafkascope_models::scene::{Node, Outflow};
use kafkascope_protocol::dissect::ClusterKey;

#[derive(Debug, Default)]
pub(super) struct Marks {
    pub clients: HashSet<Instance>,
    pub topics: HashSet<Symbol>,
    pub places: HashSet<Place>,
    groups: HashSet<Symbol>,
    readers: HashSet<MarkedReader>,
    nodes: HashSet<(ClusterKey, i64)>,
    brokers: HashSet<SocketAddr>,
}

#[derive(Debug, PartialEq, Eq, Hash)]
enum MarkedReader {
    Client {
        client: Instance,
        topic: Symbol,
    },
    Group {
        group: Symbol,
        topic: Symbol,
    },
    /// A finding about the group names no topic, so it concerns all of them.
    WholeGroup(Symbol),
}

impl Marks {
    pub(super) fn new(findings: &[Finding]) -> Self {
        let mut marks = Self::default();
        for Finding { about, subject, .. } in findings.iter().filter(|finding| finding.is_marked()) {
            marks.clients.extend(&about.clients);
            marks.groups.extend(subject.group);
            marks.topics.extend(&about.topics);
            marks.places.extend(&about.places);
            marks.nodes.extend(about.node);
            marks.brokers.extend(about.broker);
            let topics: HashSet<Symbol> = about.topics.iter().copied().collect();
            if topics.is_empty() {
                marks.readers.extend(subject.group.map(MarkedReader::WholeGroup));
            }
            for topic in topics {
                marks.readers.extend(about.clients.iter().map(|&client| MarkedReader::Client { client, topic }));
                marks.readers.extend(subject.group.map(|group| MarkedReader::Group { group, topic }));
            }
        }
        marks
    }

    pub(super) fn has_subject(&self, subject: Subject) -> bool {
        subject.host.is_some_and(|host| self.clients.contains(&Instance { id: subject.client_id(), host }))
            || subject.group.is_some_and(|group| self.groups.contains(&group))
            || subject.topic.is_some_and(|topic| self.topics.contains(&topic))
    }

    pub(super) fn has_reader(&self, topic: Symbol, reader: &Outflow<'_>) -> bool {
        let has = |reader| self.readers.contains(&reader);
        let has_group = |group| has(MarkedReader::Group { group, topic }) || has(MarkedReader::WholeGroup(group));
        reader.group.is_some_and(has_group)
            || reader.clients.iter().any(|&client| has(MarkedReader::Client { client, topic }))
    }

    pub(super) fn has_node(&self, node: &Node<'_>) -> bool {
        let mut addresses = node.addresses.iter().filter_map(|address| address.parse().ok());
        node.id.is_some_and(|id| self.nodes.contains(&(node.cluster, id)))
            || addresses.any(|address| self.brokers.contains(&address))
    }
}
