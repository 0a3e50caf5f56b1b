//! Tracks the topics of incremental fetch sessions (KIP-227), whose requests only name partitions that have changed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use foldhash::HashMap;
use kafkascope_protocol::dissect::{
    Member, MessageLayout, Span, TopicId, TopicNames, Value, Visitor, dissect, topic_name,
};
use kafkascope_protocol::protocol::Catalog;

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
    topics: BTreeMap<Key, BTreeSet<i64>>,
    partitions: usize,
}

/// Limits for all sessions together. Beyond them, requests only have the topics that they name.
const MAX_PARTITIONS: usize = 1 << 17;
const MAX_LISTS: usize = 1 << 12;
/// Sessions with more topics aren't listed.
const MAX_TOPICS: usize = 128;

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
    pub(super) fn request(
        &mut self,
        catalog: &Catalog,
        connection: ConnectionId,
        names: &TopicNames,
        layout: &MessageLayout<'_>,
        frame: &[u8],
    ) -> FetchedTopics {
        let session = self.remove(connection);
        let mut changes = Changes {
            session,
            names,
            max_partitions: MAX_PARTITIONS - self.partitions,
            topic: None,
            is_in_session: false,
            named: 0,
            catalog,
            has_metadata_log: false,
            replica: None,
        };
        let is_exact = dissect::<dyn Visitor>(layout, frame, &mut changes).is_exact();
        let Changes { session, is_in_session, named, has_metadata_log, replica, .. } = changes;
        FetchedTopics {
            replica,
            list: if is_exact && is_in_session { self.insert(connection, session, names, named) } else { None },
            // Decoding has stopped at the first fault.
            has_metadata_log: has_metadata_log || (!is_exact && names_metadata_log(catalog, layout, frame)),
        }
    }

    /// Stores a session. Returns the number of its list of topics, if it has more than were `given` in the request.
    fn insert(&mut self, connection: ConnectionId, session: Session, names: &TopicNames, given: usize) -> Option<u16> {
        let is_listed = (given + 1..=MAX_TOPICS).contains(&session.topics.len());
        let list: Option<Box<[Key]>> = is_listed.then(|| session.topics.keys().cloned().collect());
        self.partitions += session.partitions;
        self.sessions.insert(connection, session);
        let list = list?;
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
struct Changes<'n> {
    session: Session,
    names: &'n TopicNames,
    max_partitions: usize,
    is_in_session: bool,
    /// The topic of the next partitions.
    topic: Option<Key>,
    /// Number of topics with added or changed partitions.
    named: usize,
    catalog: &'n Catalog,
    has_metadata_log: bool,
    replica: Option<i64>,
}

impl<'p> Visitor<'p> for Changes<'_> {
    fn checks_only(&self) -> bool {
        true
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        self.has_metadata_log |= is_metadata_log(self.catalog, member, value);
        if let (Value::Uuid(id), Some("FetchRequest.Topics.TopicId")) =
            (value, member.field().map(|field| &*field.path))
        {
            self.names.note_use(id);
        }
        let session = &mut self.session;
        match (member.field().map(|field| &*field.name), value, &self.topic) {
            (Some("ReplicaId"), Value::Int(replica), _) => self.replica = Some(replica),
            (Some("SessionEpoch"), Value::Int(epoch), _) => {
                // A full fetch, or requests are missing.
                if epoch != session.epoch + 1 {
                    *session = Session::default();
                }
                (session.epoch, self.is_in_session) = (epoch, epoch >= 0);
            }
            (Some("Topic" | "TopicId"), ..) if self.is_in_session => {
                self.topic = match value {
                    Value::String(Some(name)) => topic_name(name).map(|name| Key::Name(name.into())),
                    Value::Uuid(id) => Some(Key::Id(id)),
                    _ => None,
                };
                let is_fetched = member.field().is_some_and(|field| field.path.starts_with("FetchRequest.Topics."));
                self.named += usize::from(is_fetched && self.topic.is_some());
            }
            (Some("Partition"), Value::Int(partition), Some(topic)) if session.partitions < self.max_partitions => {
                session.partitions += usize::from(session.topics.entry(topic.clone()).or_default().insert(partition));
            }
            // The only array of numbers has the partitions to forget.
            (None, Value::Int(partition), Some(topic)) if let Some(partitions) = session.topics.get_mut(topic) => {
                session.partitions -= usize::from(partitions.remove(&partition));
                if partitions.is_empty() {
                    session.topics.remove(topic);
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
            let list = sessions.request(&catalog, ConnectionId(1), &names, &layout, &frame).list;
            list.map(|list| names.list(list).unwrap().join(" ")).unwrap_or_default()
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
