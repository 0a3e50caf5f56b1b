//! Topics as values to group by. Only the end of the capture shows whether one is deleted, or an id has a name.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use kafkascope_protocol::dissect::{ClusterKey, TopicId, TopicNames, topic_name, uuid_text};
use kafkascope_query::filter::Topic;
use kafkascope_traffic::conversation::Message;

/// Which topic a message means, as far as that was known at its time.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Mention<'a> {
    /// Its name isn't proven.
    Id(Home, TopicId),
    /// With its generation.
    Named(Home, u32, &'a str),
}

/// The cluster of a topic. Making sure of it at once could take a pass over the capture.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Home {
    Proven(ClusterKey),
    OfBroker(SocketAddr),
}

/// A topic as its rows show it.
#[derive(Debug)]
pub struct RowTopic {
    /// Its id, if it has no name.
    pub name: String,
    pub cluster: ClusterKey,
    /// 0 if it has no name.
    pub generation: u32,
    pub is_deleted: bool,
    pub is_inferred: bool,
}

/// Stands in a key in place of the generation of a name.
const UNNAMED: u32 = u32::MAX;
/// In a key, a [`Home`] is a flag, then a cluster or a port, and then an address.
const HOME_SIZE: usize = 1 + 2 + 16;
const START_SIZE: usize = HOME_SIZE + size_of::<u32>();

impl Home {
    fn of(message: &Message<'_, '_>) -> Self {
        let proven = message.topics.proven_cluster(message.broker, message.connection.0);
        proven.map_or(Self::OfBroker(message.broker), Self::Proven)
    }

    fn cluster(self, names: &TopicNames) -> ClusterKey {
        match self {
            Self::Proven(cluster) => cluster,
            // Connection 0 selects the first proof.
            Self::OfBroker(broker) => names.known_cluster(broker, 0),
        }
    }

    fn bytes(self) -> [u8; HOME_SIZE] {
        let mut bytes = [0; HOME_SIZE];
        let [is_broker, low, high, address @ ..] = &mut bytes;
        match self {
            Self::Proven(cluster) => *low = cluster.0,
            Self::OfBroker(broker) => {
                *is_broker = 1;
                [*low, *high] = broker.port().to_le_bytes();
                *address = match broker.ip() {
                    IpAddr::V4(ip) => ip.to_ipv6_mapped().octets(),
                    IpAddr::V6(ip) => ip.octets(),
                };
            }
        }
        bytes
    }

    fn from_bytes([is_broker, low, high, address @ ..]: [u8; HOME_SIZE]) -> Self {
        if is_broker == 0 {
            return Self::Proven(ClusterKey(low));
        }
        Self::OfBroker(SocketAddr::new(Ipv6Addr::from(address).to_canonical(), u16::from_le_bytes([low, high])))
    }
}

impl<'a> Mention<'a> {
    /// `shown` is the name of the topic, or else the text of its id. `None` for a name that no topic can have.
    pub(super) fn new(message: &Message<'_, '_>, topic: Topic<'_>, shown: &'a str) -> Option<Self> {
        let home = Home::of(message);
        let generation = match topic {
            Topic::Name(name) => message.topic_generation(home.cluster(message.topics), topic_name(name)?.as_bytes()),
            Topic::Id(id) => match message.topics.topic(id) {
                Some(topic) if !topic.is_inferred => topic.generation,
                _ => return Some(Self::Id(home, id)),
            },
        };
        Some(Self::Named(home, generation, shown))
    }

    /// The two parts of its bytes in a key.
    pub(super) fn bytes(&self) -> ([u8; START_SIZE], &[u8]) {
        let (home, generation, rest) = match self {
            Self::Id(home, id) => (home, UNNAMED, id.as_slice()),
            Self::Named(home, generation, name) => (home, *generation, name.as_bytes()),
        };
        let mut start = [0; START_SIZE];
        let (for_home, for_generation) = start.split_at_mut(HOME_SIZE);
        for_home.copy_from_slice(&home.bytes());
        for_generation.copy_from_slice(&generation.to_le_bytes());
        (start, rest)
    }

    pub(super) fn from_bytes(bytes: &'a [u8]) -> Option<Self> {
        let (home, rest) = bytes.split_first_chunk()?;
        let (generation, rest) = rest.split_first_chunk()?;
        let home = Home::from_bytes(*home);
        Some(match u32::from_le_bytes(*generation) {
            UNNAMED => Self::Id(home, rest.try_into().ok()?),
            generation => Self::Named(home, generation, str::from_utf8(rest).ok()?),
        })
    }

    /// Its name, or else its id.
    pub(super) fn text(self) -> String {
        match self {
            Self::Id(_, id) => uuid_text(id),
            Self::Named(.., name) => name.to_owned(),
        }
    }

    /// `names` are those at the end of the capture.
    pub(super) fn topic(self, names: &TopicNames) -> RowTopic {
        match self {
            Self::Named(home, generation, name) => {
                let cluster = home.cluster(names);
                let is_deleted = names.lifetime(cluster, name.as_bytes(), generation).is_deleted();
                RowTopic { name: name.to_owned(), cluster, generation, is_deleted, is_inferred: false }
            }
            Self::Id(home, id) => {
                let Some(topic) = names.topic(id) else {
                    let is_deleted = names.lifetime_of_id(id).is_deleted();
                    let cluster = home.cluster(names);
                    return RowTopic { name: self.text(), cluster, generation: 0, is_deleted, is_inferred: false };
                };
                let row = Mention::Named(home, topic.generation, &topic.name).topic(names);
                RowTopic { is_inferred: topic.is_inferred, ..row }
            }
        }
    }
}
