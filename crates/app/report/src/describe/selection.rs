//! Which subjects fit the options of a scope. An option that isn't given fits everything.

use std::net::SocketAddr;

use kafkascope_document::Scope;
use kafkascope_models::model::Models;
use kafkascope_models::observation::{Instance, Place, Resource, Symbol};
use kafkascope_models::scene::{Account, Node, Profile, Reader, Scene, StoryEvent};

use super::nodes;

#[derive(Clone, Copy)]
pub(super) struct Selection<'a> {
    pub scene: Scene<'a>,
    pub models: &'a Models,
    pub scope: &'a Scope,
    pub has_filter: bool,
}

impl<'a> Selection<'a> {
    /// For the parts of a subject that the filter has chosen. Sums over only some of them would pass for the whole.
    pub(super) fn unfiltered(self) -> Self {
        Self { has_filter: false, ..self }
    }

    /// The clients that fit the filter and all options.
    pub(super) fn clients(self) -> impl Iterator<Item = &'a Profile<'a>> {
        self.scene.description.clients.values().filter(move |client| {
            let topics = client.roles().flat_map(|role| &role.places).map(|(topic, _)| *topic);
            (client.activity.is_selected || !self.has_filter)
                && self.has_client(client.instance)
                && self.has_group(client.groups.iter().copied())
                && self.has_topic(topics.chain(client.activity.wanted.iter().copied()))
                && self.has_broker(client.connections.iter().map(|connection| connection.broker))
        })
    }

    /// The partitions that fit the filter and all options, by topic and number.
    pub(super) fn partitions(self) -> impl Iterator<Item = (Place, &'a Account<'a>)> {
        let all = self.scene.description.partitions.iter().map(|(place, account)| (*place, account));
        all.filter(move |(place, account)| self.has_partition(*place, account))
    }

    fn has_partition(self, place @ (topic, _): Place, account: &Account<'_>) -> bool {
        let partition = self.models.partitions.get(place);
        let producers = account.writers.iter().map(|written| written.instance);
        let consumers = account.readers.iter().flat_map(|reader| reader.shares.keys().copied());
        let fits_filter = !self.has_filter || partition.is_some_and(|partition| partition.is_used);
        fits_filter
            && self.has_topic([topic])
            && self.has_group(account.readers.iter().filter_map(|reader| reader.group))
            && self.has_broker(partition.and_then(|partition| partition.broker))
            && (self.scope.client.is_none() || producers.chain(consumers).any(|client| self.has_client(client)))
    }

    /// The readers of a partition that fit `--group`.
    pub(super) fn readers(self, account: &'a Account<'a>) -> impl Iterator<Item = &'a Reader<'a>> {
        account.readers.iter().filter(move |reader| self.has_group(reader.group))
    }

    /// Whether `--topic` or `--group` asks for an event, whoever has caused it. A tool is no client of what it changes.
    pub(super) fn asks_for_event(self, event: &StoryEvent) -> bool {
        let Scope { client, broker, topic, group, .. } = self.scope;
        let has_names = topic.is_some() || group.is_some();
        has_names
            && client.is_none()
            && broker.is_none()
            && event.is_selected
            && self.has_topic(event.all_resources().filter_map(Resource::topic))
            && self.has_group(event.all_resources().filter_map(Resource::group))
    }

    /// The topics of the events that are [asked for](Selection::asks_for_event), if `--topic` has chosen them.
    pub(super) fn changed_topics(self) -> impl Iterator<Item = Symbol> {
        let topics = self.changed_resources().filter_map(Resource::topic);
        topics.filter(move |topic| self.scope.topic.is_some() && self.has_topic([*topic]))
    }

    /// Like [`Selection::changed_topics`], for `--group`.
    pub(super) fn changed_groups(self) -> impl Iterator<Item = Symbol> {
        let groups = self.changed_resources().filter_map(Resource::group);
        groups.filter(move |group| self.scope.group.is_some() && self.has_group([*group]))
    }

    fn changed_resources(self) -> impl Iterator<Item = Resource> {
        let changes = self.scene.events.iter().filter(|event| event.is_change());
        changes.filter(move |event| self.asks_for_event(event)).flat_map(StoryEvent::all_resources)
    }

    pub(super) fn has_client(self, Instance { id, host }: Instance) -> bool {
        let Some(pattern) = &self.scope.client else { return true };
        id.is_some_and(|id| pattern.matches(self.models.names.bytes(id)))
            || pattern.matches(host.to_string().as_bytes())
    }

    /// Whether any of some groups fits `--group`.
    pub(super) fn has_group(self, groups: impl IntoIterator<Item = Symbol>) -> bool {
        let Some(pattern) = &self.scope.group else { return true };
        groups.into_iter().any(|group| pattern.matches(self.models.names.bytes(group)))
    }

    /// Whether any of some topics fits `--topic`, by its name or by the id for which that name was inferred.
    pub(super) fn has_topic(self, topics: impl IntoIterator<Item = Symbol>) -> bool {
        let Some(pattern) = &self.scope.topic else { return true };
        let names = &self.models.names;
        topics.into_iter().any(|topic| {
            pattern.matches(names.bytes(topic))
                || names.inferred_id(topic).is_some_and(|id| pattern.matches(id.as_bytes()))
        })
    }

    /// Whether the broker at any of some addresses fits `--broker`.
    pub(super) fn has_broker(self, addresses: impl IntoIterator<Item = SocketAddr>) -> bool {
        self.has_broker_name(
            addresses.into_iter().flat_map(|address| [address.to_string(), nodes::name_at(self.models, address)]),
        )
    }

    pub(super) fn has_node(self, node: &Node<'_>) -> bool {
        self.has_broker_name(nodes::names_of(node))
    }

    /// Whether any of some ids and addresses fits `--broker`, which may leave out the port.
    pub(super) fn has_broker_name(self, names: impl IntoIterator<Item = String>) -> bool {
        let Some(pattern) = &self.scope.broker else { return true };
        names.into_iter().any(|name| {
            pattern.matches(name.as_bytes()) || host_of(&name).is_some_and(|host| pattern.matches(host.as_bytes()))
        })
    }
}

/// `::1` of `[::1]:9092`, and `kafka-1` of `kafka-1:9092`.
pub(super) fn host_of(address: &str) -> Option<&str> {
    let (host, port) = address.rsplit_once(':')?;
    port.parse::<u16>().ok()?;
    Some(host.trim_start_matches('[').trim_end_matches(']'))
}
