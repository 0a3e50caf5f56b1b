//! Who or what a fact is about.

use kafkascope_protocol::dissect::ClusterKey;

use std::fmt::Write;
use std::net::{IpAddr, SocketAddr};

use crate::observation::{Client, Instance, Place, Resource, Symbol, Symbols};

/// The host of a client, and a broker.
pub type Path = (IpAddr, SocketAddr);

/// A client, broker, group, transactional id, topic or partition, or several of them together: a client in a group.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Subject {
    pub client: Option<Client>,
    pub host: Option<IpAddr>,
    pub broker: Option<SocketAddr>,
    pub group: Option<Symbol>,
    pub transaction: Option<Symbol>,
    pub topic: Option<Symbol>,
    pub partition: Option<i64>,
}

#[expect(clippy::return_self_not_must_use, reason = "it is `Copy`, and nothing here has an effect")]
impl Subject {
    /// The whole cluster. The methods below narrow it down.
    pub const ALL: Self =
        Self { client: None, host: None, broker: None, group: None, transaction: None, topic: None, partition: None };

    pub fn of(instance: Instance) -> Self {
        Self { client: Some(instance.client()), host: Some(instance.host), ..Self::ALL }
    }

    pub fn path((host, broker): Path) -> Self {
        Self::ALL.host(host).broker(broker)
    }

    pub fn host(self, host: IpAddr) -> Self {
        Self { host: Some(host), ..self }
    }

    pub fn broker(self, broker: SocketAddr) -> Self {
        Self { broker: Some(broker), ..self }
    }

    pub fn group(self, group: Symbol) -> Self {
        Self { group: Some(group), ..self }
    }

    pub fn transaction(self, id: Symbol) -> Self {
        Self { transaction: Some(id), ..self }
    }

    pub fn topic(self, topic: Symbol) -> Self {
        Self { topic: Some(topic), ..self }
    }

    pub fn resource(self, resource: Resource) -> Self {
        match resource {
            Resource::Topic(topic) => self.topic(topic),
            Resource::Group(group) => self.group(group),
            Resource::Transaction(id) => self.transaction(id),
        }
    }

    pub fn place(self, (topic, partition): Place) -> Self {
        Self { partition: Some(partition), ..self.topic(topic) }
    }

    /// The same for any client.
    pub fn without_client(self) -> Self {
        Self { client: None, host: None, ..self }
    }

    /// The cluster of its topic, group or transactional id.
    pub fn cluster(&self, names: &Symbols) -> Option<ClusterKey> {
        self.topic.or(self.group).or(self.transaction).map(|name| names.cluster(name))
    }

    pub fn client_id(&self) -> Option<Symbol> {
        if let Some(Client::Id(id)) = self.client { Some(id) } else { None }
    }

    /// Selects its messages, and identifies it across captures. Hosts change, so it has none if there is a client id.
    pub fn filter(&self, names: &Symbols) -> String {
        let mut filter = String::new();
        if let Some(client) = self.client.or(self.host.map(Client::Address)) {
            names.client_condition(&mut filter, client);
        }
        // Writing to a string can't fail.
        let _ = self.broker.map(|broker| write!(filter, "broker={broker} "));
        for (field, name) in [("group", self.group), ("transaction", self.transaction), ("topic", self.topic)] {
            if let Some(name) = name {
                names.condition(&mut filter, field, name);
            }
        }
        // Filters take a negative number for no partition.
        if let Some(partition @ 0..) = self.partition {
            let _ = write!(filter, "partition={partition} ");
        }
        filter.pop();
        filter
    }

    /// The name of its narrowest part, escaped: `orders[3]`.
    pub fn name(&self, names: &Symbols) -> String {
        let name = self.topic.or(self.transaction).or(self.group).map(|name| names.text(name));
        let name = name.or_else(|| Some(names.client(self.client.or(self.host.map(Client::Address))?)));
        let name = name.or_else(|| Some(self.broker?.to_string())).unwrap_or_else(|| "the cluster".to_owned());
        self.partition.map(|partition| format!("{name}[{partition}]")).unwrap_or(name)
    }
}

/// A client id without the number by which libraries tell apart the clients of a process: `producer-` of `producer-87`.
pub fn without_number(id: &[u8]) -> &[u8] {
    id.get(..id.iter().rposition(|byte| !byte.is_ascii_digit()).map_or(0, |last| last + 1)).unwrap_or(id)
}

/// The start of a transactional id, before the numbers and UUIDs that tell apart those of one application: `sink-` of
/// `sink-3-17`.
pub fn before_numbers(id: &[u8]) -> &[u8] {
    let Some(stem) = id.iter().position(u8::is_ascii_digit).and_then(|digit| id.get(..digit)) else { return id };
    let word = stem.iter().rposition(|byte| !byte.is_ascii_alphanumeric()).map_or(0, |separator| separator + 1);
    let is_uuid = id.get(word..word + 8).is_some_and(|start| start.iter().all(u8::is_ascii_hexdigit));
    stem.get(..word).filter(|_| is_uuid).unwrap_or(stem)
}

#[cfg(test)]
mod tests {
    #[test]
    fn stems_end_before_numbers_and_uuids() {
        for (id, stem) in [
            ("sink-3-17", "sink-"),
            ("tx7", "tx"),
            ("feed2", "feed"),
            ("ledger", "ledger"),
            ("app-fa6c0b1e-27d4-4c1b-9f00-1b2c3d4e5f60-1", "app-"),
            ("7", ""),
        ] {
            assert_eq!(super::before_numbers(id.as_bytes()), stem.as_bytes(), "{id}");
        }
    }
}
