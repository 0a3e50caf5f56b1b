//! Tracks the topics of incremental fetch sessions (KIP-227), whose requests only name partitions that have changed.

use std::net::SocketAddr;
use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use kafkascope_protocol::dissect::{MessageLayout, TopicId, TopicNames, Value, topic_name};
use kafkascope_protocol::protocol::Catalog;

use super::picker::{Pick, Picker};
use super::topics::{is_metadata_log, names_metadata_log};
use crate::stream::ConnectionId;

/// The sessions of all connections. A session that started before the capture has the topics named since then.
#[derive(Debug, Default)]
pub(super) struct FetchSessions {
    sessions: HashMap<ConnectionId, Session>,
    /// Partitions in all sessions.
    partitions: usize,
    /// Numbers of the lists in [`TopicNames`].
    lists: HashMap<Box<[Key]>, u16>,
}

/// A topic as the requests of a session give it. The name of an id may be found later.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Key {
    Name(Arc<str>),
    Id(TopicId),
}

#[derive(Debug, Default)]
struct Session {
    epoch: i64,
    topics: HashMap<Key, HashSet<i64>>,
    partitions: usize,
    /// The number of the list of these topics, once it was needed.
    list: Option<u16>,
}

/// Limits for all sessions together. Beyond them, requests only have the topics that they name.
const MAX_PARTITIONS: usize = 1 << 17;
const MAX_LISTS: usize = 1 << 12;
/// Sessions with more topics aren't listed.
const MAX_TOPICS: usize = 128;

/// A Fetch request.
#[derive(Clone, Copy)]
pub(super) struct Fetch<'a, 'p> {
    pub(super) catalog: &'p Catalog,
    pub(super) layout: &'a MessageLayout<'p>,
    pub(super) frame: &'a [u8],
    pub(super) broker: SocketAddr,
    /// `None` if sessions aren't followed.
    pub(super) connection: Option<ConnectionId>,
    /// Whether the names still have to [learn](TopicNames::note_use) which ids are used.
    pub(super) notes_use: bool,
}

/// The topics of a Fetch request.
pub(super) struct FetchedTopics {
    /// The number of the session's list of topics, unless the request names them all.
    pub(super) list: Option<u16>,
    /// See [`names_metadata_log`].
    pub(super) has_metadata_log: bool,
    /// The `ReplicaId`, which recent versions have at the end, and only if there is one.
    pub(super) replica: Option<i64>,
}

impl FetchSessions {
    /// Applies a Fetch request.
    pub(super) fn request<'p>(
        &mut self,
        fetch: Fetch<'_, 'p>,
        names: &TopicNames,
        picker: &mut Picker<'p>,
    ) -> FetchedTopics {
        let Fetch { catalog, layout, frame, broker, connection, notes_use } = fetch;
        let session = connection.map_or_default(|connection| self.remove(connection));
        let max_partitions = MAX_PARTITIONS - self.partitions;
        let mut changes = Changes { session, max_partitions, topic: None, is_in_session: false, named: 0 };
        let (mut has_metadata_log, mut replica) = (false, None);
        let outcome = picker.read(layout, frame, &mut |pick, value, _| {
            match (pick, value) {
                (Pick::ReplicaId, Value::Int(id)) => replica = Some(id),
                (Pick::Topic, Value::Uuid(id)) if notes_use => names.note_use(id, broker),
                _ => {}
            }
            has_metadata_log |= matches!(pick, Pick::Topic | Pick::ForgottenTopic) && is_metadata_log(catalog, value);
            if connection.is_some() {
                changes.apply(pick, value);
            }
        });
        let connection = connection.filter(|_| outcome.is_exact() && changes.is_in_session);
        FetchedTopics {
            replica,
            list: connection.and_then(|connection| self.insert(connection, changes.session, names, changes.named)),
            // Decoding has stopped at the first fault.
            has_metadata_log: has_metadata_log || (!outcome.is_exact() && names_metadata_log(catalog, layout, frame)),
        }
    }

    /// Stores a session. Returns the number of its list of topics, if it has more than were `given` in the request.
    fn insert(
        &mut self,
        connection: ConnectionId,
        mut session: Session,
        names: &TopicNames,
        given: usize,
    ) -> Option<u16> {
        let is_listed = (given + 1..=MAX_TOPICS).contains(&session.topics.len());
        if is_listed && session.list.is_none() {
            session.list = self.list(session.topics.keys().cloned().collect(), names);
        }
        let list = session.list.filter(|_| is_listed);
        self.partitions += session.partitions;
        self.sessions.insert(connection, session);
        list
    }

    fn list(&mut self, mut list: Box<[Key]>, names: &TopicNames) -> Option<u16> {
        list.sort();
        if !self.lists.contains_key(&list) && self.lists.len() < MAX_LISTS {
            let id = |key: &Key| if let Key::Id(id) = key { Some(*id) } else { None };
            let name = |key: &Key| if let Key::Name(name) = key { Some(name.clone()) } else { None };
            let number = match list.iter().map(id).collect::<Option<Vec<_>>>() {
                Some(ids) => names.add_ids(&ids),
                None => names.add_list(list.iter().map(name).collect::<Option<_>>()?),
            };
            self.lists.insert(list.clone(), number?);
        }
        self.lists.get(&list).copied()
    }

    pub(super) fn close(&mut self, connection: ConnectionId) {
        self.remove(connection);
    }

    fn remove(&mut self, connection: ConnectionId) -> Session {
        let session = self.sessions.remove(&connection).unwrap_or_default();
        self.partitions -= session.partitions;
        session
    }
}

/// Applies the fields of a request to its session.
struct Changes {
    session: Session,
    max_partitions: usize,
    is_in_session: bool,
    /// The topic of the next partitions.
    topic: Option<Key>,
    /// Number of topics with added or changed partitions.
    named: usize,
}

impl Changes {
    #[inline]
    fn apply(&mut self, pick: Pick, value: Value<'_>) {
        let session = &mut self.session;
        match (pick, value, &self.topic) {
            (Pick::SessionEpoch, Value::Int(epoch), _) => {
                // A full fetch, or requests are missing.
                if epoch != session.epoch + 1 {
                    *session = Session::default();
                }
                (session.epoch, self.is_in_session) = (epoch, epoch >= 0);
            }
            (Pick::Topic | Pick::ForgottenTopic, ..) if self.is_in_session => {
                self.topic = match value {
                    Value::String(Some(name)) => topic_name(name).map(|name| Key::Name(name.into())),
                    Value::Uuid(id) => Some(Key::Id(id)),
                    _ => None,
                };
                self.named += usize::from(pick == Pick::Topic && self.topic.is_some());
            }
            (Pick::Partition, Value::Int(partition), Some(topic)) if session.partitions < self.max_partitions => {
                let partitions = session.topics.entry(topic.clone()).or_insert_with(|| {
                    session.list = None;
                    HashSet::default()
                });
                session.partitions += usize::from(partitions.insert(partition));
            }
            (Pick::ForgottenPartition, Value::Int(partition), Some(topic))
                if let Some(partitions) = session.topics.get_mut(topic) =>
            {
                session.partitions -= usize::from(partitions.remove(&partition));
                if partitions.is_empty() {
                    session.topics.remove(topic);
                    session.list = None;
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::{self, Header, from_json};
    use kafkascope_protocol::protocol::{ApiKey, Side};
    use serde_json::json;

    use super::*;

    #[test]
    fn follows_added_and_forgotten_partitions() {
        let catalog = Catalog::builtin();
        let layout = MessageLayout::new(&catalog, catalog.plan("FetchRequest", 12).unwrap(), Side::Request);
        let (mut sessions, names) = (FetchSessions::default(), TopicNames::default());
        let mut fetch = |epoch: i32, added: &[(&str, i32)], forgotten: &[(&str, i32)]| {
            let add =
                |(topic, number): &(&str, i32)| json!({ "topic": topic, "partitions": [{ "partition": number }] });
            let forget = |(topic, number): &(&str, i32)| json!({ "topic": topic, "partitions": [number] });
            let body = json!({
                "sessionEpoch": epoch,
                "topics": added.iter().map(add).collect::<Vec<_>>(),
                "forgottenTopicsData": forgotten.iter().map(forget).collect::<Vec<_>>(),
            });
            let body = from_json(catalog.schema_for("FetchRequest", 12).unwrap(), layout.body.unwrap(), &body).unwrap();
            let frame = encode::frame(&catalog, ApiKey::FETCH, Side::Request, 12, &Header::default(), &body).unwrap();
            let connection = Some(ConnectionId(1));
            let broker = ([10, 0, 0, 1], 9092).into();
            let fetch =
                Fetch { catalog: &catalog, layout: &layout, frame: &frame, broker, connection, notes_use: true };
            let list = sessions.request(fetch, &names, &mut Picker::default()).list;
            list.map_or_default(|list| names.list(list).unwrap().join(" "))
        };
        assert_eq!(fetch(0, &[("b", 0), ("a", 0)], &[]), "");
        assert_eq!(fetch(1, &[], &[]), "a b");
        assert_eq!(fetch(2, &[("a", 1)], &[]), "a b");
        assert_eq!(fetch(3, &[], &[("a", 0)]), "a b");
        assert_eq!(fetch(4, &[], &[("a", 1)]), "b");
        // The missing request may have changed anything.
        assert_eq!(fetch(6, &[("c", 0)], &[]), "");
        assert_eq!(fetch(7, &[], &[]), "c");
        assert_eq!(fetch(-1, &[], &[]), "");
        assert_eq!(sessions.partitions, 0);
    }
}
