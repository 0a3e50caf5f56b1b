//! For which groups each connection fetches, so that filters and tables attribute fetches as the reports do.

use std::collections::BTreeMap;

use foldhash::HashMap;
use kafkascope_protocol::dissect::{ConnectionGroups, GroupId, GroupsByConnection, uuid_text};

use crate::observation::{Place, Symbol, Symbols};
use crate::scene::Description;

/// A partition as the fetches of a connection name it, and the group of its reader.
struct Fetched {
    place: Place,
    group: Option<Symbol>,
}

impl Description<'_> {
    /// The groups of the connections whose fetches are attributed to any.
    pub fn fetch_groups(&self) -> GroupsByConnection {
        let mut ids = GroupIds { names: &self.models.names, known: HashMap::default() };
        let mut fetched = BTreeMap::<u64, Vec<Fetched>>::new();
        for (_, reader) in self.readers() {
            for session in &reader.fetches.sessions {
                fetched
                    .entry(session.connection)
                    .or_default()
                    .push(Fetched { place: session.place, group: reader.group });
            }
        }
        let mut all = GroupsByConnection::new();
        // A share consumer has no readers, and an idle session from before the capture never names a partition.
        for (client, _) in self.consumers() {
            let [group] = *client.groups else { continue };
            for connection in client.connections.iter().filter_map(|connection| connection.number) {
                if !fetched.contains_key(&connection) {
                    all.insert(connection, ConnectionGroups::One(ids.get(group)));
                }
            }
        }
        for (connection, partitions) in fetched {
            all.extend(of_connection(&partitions, &mut ids).map(|groups| (connection, groups)));
        }
        all
    }
}

fn of_connection(partitions: &[Fetched], ids: &mut GroupIds<'_>) -> Option<ConnectionGroups> {
    let group = partitions.iter().find_map(|partition| partition.group)?;
    if partitions.iter().all(|partition| partition.group == Some(group)) {
        return Some(ConnectionGroups::One(ids.get(group)));
    }
    let mut topics = BTreeMap::<Box<[u8]>, BTreeMap<i64, GroupId>>::new();
    for &Fetched { place: (topic, number), group } in partitions {
        let Some(group) = group else { continue };
        // A later pass may not know the name of the id.
        let id = ids.names.topic_id(topic).map(|id| uuid_text(id).into_bytes().into());
        for key in id.into_iter().chain([ids.names.bytes(topic).into()]) {
            topics.entry(key).or_default().insert(number, ids.get(group));
        }
    }
    Some(ConnectionGroups::ByPartition(topics))
}

/// Makes one copy of each group's id.
struct GroupIds<'m> {
    names: &'m Symbols,
    known: HashMap<Symbol, GroupId>,
}

impl GroupIds<'_> {
    fn get(&mut self, group: Symbol) -> GroupId {
        self.known.entry(group).or_insert_with(|| self.names.bytes(group).into()).clone()
    }
}
