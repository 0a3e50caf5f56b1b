//! Learns the addresses of brokers and the leaders of partitions from the messages that state them.

use kafkascope_protocol::protocol::ApiKey;

use super::Nodes;
use super::address::HostPort;
use super::cluster::Cluster;
use super::node::Advertised;
use crate::model::{Tally, Timeline};
use crate::observation::{Field, Instance, Observation, Symbols, shown};

/// Responses to Produce or Fetch whose NodeEndpoints (KIP-951) give a node another address than Metadata did.
#[derive(Debug)]
pub struct Detour {
    pub client: Instance,
    pub node: i64,
    /// The address in NodeEndpoints.
    pub endpoint: HostPort,
    pub responses: Tally,
    /// The address in Metadata.
    pub listed: HostPort,
}

impl Nodes {
    /// Takes any message, before the other methods that feed the model get it.
    pub(in crate::model) fn learn_topology(&mut self, message: &Observation<'_>, names: &Symbols) {
        let key = message.cluster;
        self.clusters.entry(key).or_insert_with(|| Cluster { key, ..Cluster::default() });
        // Responses to replicas have the addresses of internal listeners.
        if message.has(Field::Host) && !message.is_replication {
            self.learn_addresses(message, names);
        }
        if message.is_request()
            && !message.expects_response()
            && let Some(server) = self.servers.find(&message.broker)
        {
            server.count_unanswered_write();
        }
    }

    pub(in crate::model) fn learn_leaders(
        &mut self,
        message: &Observation<'_>,
        names: &mut Symbols,
        timeline: &mut Timeline,
    ) {
        self.leaders.apply_list(message, names, timeline);
    }

    fn learn_addresses(&mut self, message: &Observation<'_>, names: &Symbols) {
        let Some(cluster) = self.clusters.get_mut(&message.cluster) else { return };
        let is_metadata = message.key == Some(ApiKey::METADATA);
        let is_lookup = is_metadata || message.key == Some(ApiKey::FIND_COORDINATOR);
        let has_node_endpoints = matches!(message.key, Some(ApiKey::PRODUCE | ApiKey::FETCH));
        let last_list = (is_metadata && message.is_decoded).then_some(message.index);

        for (row, host_field) in message.rows_with(Field::Host) {
            let Some(host) = host_field.name() else { continue };
            let Some(port) = row.int(Field::Port).filter(|port| *port > 0) else { continue };
            let address = HostPort { host, port };
            if is_lookup {
                let (_, responses) = self.advertised.row(address);
                responses.sample(message, Some(host_field));
            }

            let Some(id) = row.int(Field::NodeId) else { continue };
            let Some(node) = cluster.roster.nodes.entry(id) else { continue };
            if has_node_endpoints
                && let Some(listed) = node.only_listed_address()
                && listed != address
                && let Some(slot) = self.detours.entry((message.instance(), address))
            {
                let detour = slot.get_or_insert_with(|| Detour {
                    client: message.instance(),
                    node: id,
                    endpoint: address,
                    responses: Tally::default(),
                    listed,
                });
                detour.responses.add(message, Some(host_field));
            }

            node.advertise(Advertised { address, ip: address.ip(names), last_list });
            self.address_revision += 1;
            if is_metadata {
                node.rack = row.name(Field::Rack).map(|rack| shown(names.bytes(rack)));
            }
        }
    }
}
