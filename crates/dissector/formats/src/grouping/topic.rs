//! Topics as values to group by. Only the end of the capture shows whether one is deleted, or an id has a name.

use kafkascope_protocol::dissect::{ClusterKey, TopicId, TopicNames, topic_name, uuid_text};
use kafkascope_query::filter::Topic;
use kafkascope_traffic::conversation::Message;

/// Which topic a message means, as far as that was known at its time.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Mention<'a> {
    Unnamed(ClusterKey, TopicId),
    /// With its generation.
    Named(ClusterKey, u32, &'a str),
}

/// A topic as its rows show it. Topics of several clusters can share a row.
#[derive(Debug)]
pub(super) struct RowTopic {
    /// Its id, if it has no name.
    pub(super) name: String,
    pub(super) generation: u32,
    pub(super) is_deleted: bool,
}

/// Follows the cluster in a key, in place of the generation of a name.
const UNNAMED: u32 = u32::MAX;

impl<'a> Mention<'a> {
    /// `shown` is the name of the topic, or else the text of its id. `None` for a name that no topic can have.
    pub(super) fn new(message: &Message<'_, '_>, topic: Topic<'_>, shown: &'a str) -> Option<Self> {
        // Making sure of the cluster could take a pass over the capture.
        let cluster = message.topics.known_cluster(message.broker, message.connection.0);
        let generation = match topic {
            Topic::Name(name) => message.topic_generation(cluster, topic_name(name)?.as_bytes()),
            Topic::Id(id) => match message.topics.topic(id) {
                Some(topic) => topic.generation,
                None => return Some(Self::Unnamed(cluster, id)),
            },
        };
        Some(Self::Named(cluster, generation, shown))
    }

    /// The two parts of its bytes in a key.
    pub(super) fn bytes(&self) -> ([u8; 5], &[u8]) {
        let (cluster, generation, rest) = match self {
            Self::Unnamed(cluster, id) => (cluster, UNNAMED, id.as_slice()),
            Self::Named(cluster, generation, name) => (cluster, *generation, name.as_bytes()),
        };
        let [first, second, third, fourth] = generation.to_le_bytes();
        ([cluster.0, first, second, third, fourth], rest)
    }

    pub(super) fn from_bytes(bytes: &'a [u8]) -> Option<Self> {
        let ([cluster, generation @ ..], rest) = bytes.split_first_chunk::<5>()?;
        Some(match u32::from_le_bytes(*generation) {
            UNNAMED => Self::Unnamed(ClusterKey(*cluster), rest.try_into().ok()?),
            generation => Self::Named(ClusterKey(*cluster), generation, str::from_utf8(rest).ok()?),
        })
    }

    /// Its name, or else its id.
    pub(super) fn text(self) -> String {
        match self {
            Self::Unnamed(_, id) => uuid_text(id),
            Self::Named(.., name) => name.to_owned(),
        }
    }

    /// `names` are those at the end of the capture.
    pub(super) fn topic(self, names: &TopicNames) -> RowTopic {
        match self {
            Self::Named(cluster, generation, name) => {
                let is_deleted = names.lifetime(cluster, name.as_bytes(), generation).is_deleted();
                RowTopic { name: name.to_owned(), generation, is_deleted }
            }
            Self::Unnamed(cluster, id) => match names.known(id) {
                Some(topic) => Mention::Named(cluster, topic.generation, &topic.name).topic(names),
                None => {
                    RowTopic { name: self.text(), generation: 0, is_deleted: names.lifetime_of_id(id).is_deleted() }
                }
            },
        }
    }
}
