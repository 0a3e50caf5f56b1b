//! One event of a client or of the cluster, in words.

use std::fmt;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::ClusterKey;

use crate::model::Subject;
use crate::observation::{Client, EventType, Resource, Symbols};

#[derive(Debug, Clone)]
pub struct StoryEvent {
    pub time: Time,
    pub kind: EventType,
    pub subject: Subject,
    pub cluster: Option<ClusterKey>,
    /// It is the request of an administrator.
    pub is_command: bool,
    /// The topics, groups and transactional ids that such a request names.
    pub resources: Box<[Resource]>,
    /// The code of an error.
    pub code: Option<i64>,
    /// What happened, escaped, and without the client or, if it has none, the partition.
    pub text: String,
    /// The filter selects it.
    pub is_selected: bool,
    pub evidence: Evidence,
    /// It did harm, or hadn't ended well when the capture did.
    pub is_notable: bool,
}

impl StoryEvent {
    /// Whether it is a change or a failure, as opposed to a step in the life of a client.
    pub fn is_change(&self) -> bool {
        !matches!(
            self.kind,
            EventType::Connected
                | EventType::LoggedIn
                | EventType::Closed
                | EventType::Joined
                | EventType::Left
                | EventType::Assigned
                | EventType::Revoked
                | EventType::Rewound
                | EventType::Jumped
        )
    }

    /// The resources of its subject and of its request. One may be repeated.
    pub fn all_resources(&self) -> impl Iterator<Item = Resource> {
        let Subject { topic, group, transaction, .. } = self.subject;
        let of_subject =
            [topic.map(Resource::Topic), group.map(Resource::Group), transaction.map(Resource::Transaction)];
        of_subject.into_iter().flatten().chain(self.resources.iter().copied())
    }

    /// The client or the host that it is about, escaped. Tools share their client ids, so a command has both.
    pub fn actor(&self, names: &Symbols) -> Option<String> {
        match (self.subject.client, self.subject.host) {
            (Some(Client::Id(id)), Some(host)) if self.is_command => Some(format!("{} at {host}", names.quoted(id))),
            (Some(client), _) => Some(names.quoted_client(client)),
            (None, host) => Some(host?.to_string()),
        }
    }

    /// Its text, with the partition if that is its subject.
    pub fn summary(&self, names: &Symbols) -> String {
        let is_of_partition = self.subject.partition.is_some() && self.subject.client.is_none();
        if is_of_partition { format!("{}: {}", self.subject.name(names), self.text) } else { self.text.clone() }
    }
}

/// The number of the message or packet that shows an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Evidence {
    Message(u64),
    Packet(u64),
}

impl Evidence {
    /// Its key in JSON, and its number.
    pub fn parts(self) -> (&'static str, u64) {
        match self {
            Self::Message(number) => ("message", number),
            Self::Packet(number) => ("packet", number),
        }
    }
}

impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Message(number) => write!(f, "#{number}"),
            Self::Packet(number) => write!(f, "packet {number}"),
        }
    }
}
