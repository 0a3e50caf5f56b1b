//! For which group each connection fetches. A Fetch request doesn't say that, so the models infer it from the assignments
//! and commits of its client.
//!
//! Like [inferred names](super::Inferences), the groups rest on all messages, and travel with the names of topics.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, LazyLock};

use super::{TopicNames, room};

/// The id of a group.
pub type GroupId = Arc<[u8]>;

/// The groups of the connections that fetch for any, by the number of the connection.
pub type GroupsByConnection = BTreeMap<u64, ConnectionGroups>;

/// For which groups one connection fetches.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConnectionGroups {
    /// All of its fetches are for this group.
    One(GroupId),
    /// Its client is in several groups. A partition is missing if its group isn't known. The key is the name of a topic, or
    /// the text of its id.
    ByPartition(BTreeMap<Box<[u8]>, BTreeMap<i64, GroupId>>),
}

/// The groups of the fetches in a capture. Clones share them.
#[derive(Clone)]
pub struct FetchGroups(Arc<LazyLock<GroupsByConnection, Box<dyn FnOnce() -> GroupsByConnection + Send>>>);

impl FetchGroups {
    /// Groups that were inferred already.
    pub fn new(groups: GroupsByConnection) -> Self {
        Self::on_demand(|| groups)
    }

    /// `find` is called when the group of a fetch is first asked for.
    pub fn on_demand(find: impl FnOnce() -> GroupsByConnection + Send + 'static) -> Self {
        // Other threads may be waiting for the result while they hold the room to inflate.
        Self(Arc::new(LazyLock::new(Box::new(|| room::without_waiting(find)))))
    }

    /// The groups of all connections. Finding them may take a pass over the capture.
    pub fn by_connection(&self) -> &GroupsByConnection {
        &self.0
    }
}

/// Clones are equal.
impl PartialEq for FetchGroups {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl fmt::Debug for FetchGroups {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FetchGroups").finish_non_exhaustive()
    }
}

impl ConnectionGroups {
    /// Each group once, sorted.
    pub fn all(&self) -> Vec<&GroupId> {
        let mut groups: Vec<&GroupId> = match self {
            Self::One(group) => vec![group],
            Self::ByPartition(topics) => topics.values().flat_map(BTreeMap::values).collect(),
        };
        groups.sort_unstable();
        groups.dedup();
        groups
    }
}

impl TopicNames {
    /// Replaces the groups of fetches. Later clones and forks share the new ones.
    #[must_use]
    pub fn with_fetch_groups(self, fetch_groups: Option<FetchGroups>) -> Self {
        Self { fetch_groups, ..self }
    }

    /// What [`TopicNames::with_fetch_groups`] has got.
    pub fn fetch_groups(&self) -> Option<&FetchGroups> {
        self.fetch_groups.as_ref()
    }
}
