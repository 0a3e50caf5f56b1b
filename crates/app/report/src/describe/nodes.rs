//! The brokers and controllers of all clusters, and the names by which people know them.

use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_models::model::Models;
use kafkascope_models::observation::NodeState;
use kafkascope_models::scene::{Node, Scene, nodes, unreachable};

pub(super) fn all(scene: Scene<'_>) -> Vec<Node<'_>> {
    let models = scene.connectivity.models;
    models.nodes.clusters().flat_map(|cluster| nodes(models, cluster, scene.catalog)).collect()
}

/// Pairs each node with the time since which it can't be reached.
pub(super) fn with_loss<'a>(scene: Scene<'a>, nodes: Vec<Node<'a>>) -> Vec<(Node<'a>, Option<Time>)> {
    let times = unreachable(scene.connectivity.models, scene.connectivity.failed_attempts(), &nodes);
    nodes.into_iter().zip(times).collect()
}

/// The id and the addresses of a node.
pub(super) fn names_of(node: &Node<'_>) -> impl Iterator<Item = String> {
    node.id.iter().map(i64::to_string).chain(node.addresses.iter().cloned())
}

/// The ids and addresses of all nodes.
pub(super) fn all_names(scene: Scene<'_>) -> Vec<String> {
    all(scene).iter().flat_map(names_of).collect()
}

/// The id of the broker at an address, or else the address.
pub(super) fn name_at(models: &Models, address: SocketAddr) -> String {
    models.nodes.id_at(address).map_or_else(|| address.to_string(), |id| id.to_string())
}

/// The name of a node's state, if it is known not to be active.
pub(super) fn unusual_state(node: &Node<'_>) -> Option<&'static str> {
    node.state.filter(|state| *state != NodeState::Active).map(NodeState::name)
}

pub(crate) fn cluster_ids(models: &Models) -> Vec<String> {
    models.nodes.clusters().filter_map(|cluster| models.names.cluster_id(cluster.key)).collect()
}
