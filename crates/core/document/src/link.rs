//! Where a row of a table leads in the terminal UI.

use kafkascope_query::filter::Pattern;

#[derive(Debug, Clone)]
pub struct Link {
    /// What the row is about, such as `topic orders`.
    pub name: String,
    /// The scope that describes the subject. It has no options if the subject has no description, like a partition.
    pub scope: Scope,
    /// The filter that selects the subject's messages.
    pub filter: String,
    pub next: Option<NextRecord>,
}

/// The record of a partition that a consumer needs next.
#[derive(Debug, Clone)]
pub struct NextRecord {
    pub offset: i64,
    /// A sentence such as `group billing fetches offset 44 next`.
    pub text: String,
}

/// The options that choose the subjects of a report. A subject must fit all that are given.
#[derive(Debug, Clone, Default)]
pub struct Scope {
    /// Matches a client id or the address of a host.
    pub client: Option<Pattern>,
    pub group: Option<Pattern>,
    pub topic: Option<Pattern>,
    /// Matches the id or an address of a broker.
    pub broker: Option<Pattern>,
}

impl Scope {
    /// Whether no option is given.
    pub fn is_all(&self) -> bool {
        !self.chooses_flows() && self.broker.is_none()
    }

    /// Whether a client, a group or a topic is given.
    pub fn chooses_flows(&self) -> bool {
        self.client.is_some() || self.group.is_some() || self.topic.is_some()
    }
}
