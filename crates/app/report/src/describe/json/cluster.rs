//! The nodes, quorums, followers and replicas of the clusters, for programs.

use kafkascope_base::time::Time;
use kafkascope_models::model::{Cluster, Leadership, Replica};
use kafkascope_models::observation::Place;
use kafkascope_models::scene::{Follower, Node, replicated};
use serde_json::{Value, json};

use crate::describe::facts::Facts;
use crate::describe::nodes;
use crate::describe::sections::cluster::{chosen_followers, chosen_nodes};
use crate::describe::values::{milliseconds, raw_name};

pub(super) fn object(facts: &Facts<'_>) -> Value {
    let clusters = || facts.models.nodes.clusters();
    let chosen: Vec<_> =
        clusters().flat_map(|cluster| nodes::with_loss(facts.scene, chosen_nodes(facts, cluster))).collect();
    let nodes_that = |has_role: fn(&Node<'_>) -> bool| -> Value {
        chosen.iter().filter(|(node, _)| has_role(node)).map(|(node, lost)| node_object(facts, node, *lost)).collect()
    };
    json!({
        "ids": nodes::cluster_ids(facts.models),
        "brokers": nodes_that(|node| node.is_broker),
        "controllers": nodes_that(|node| node.is_controller),
        "other_servers": nodes_that(|node| !node.is_broker && !node.is_controller),
        "quorum": quorum(facts, clusters().next().unwrap_or(&Cluster::default())),
        "quorums": clusters().map(|cluster| quorum(facts, cluster)).collect::<Value>(),
        "followers": chosen_followers(facts).iter().map(|chosen| follower(facts, chosen)).collect::<Value>(),
    })
}

fn node_object(facts: &Facts<'_>, node: &Node<'_>, unreachable_since: Option<Time>) -> Value {
    let listeners = node
        .listeners
        .iter()
        .map(|listener| json!({ "name": listener.name, "host": listener.host, "port": listener.port }));
    json!({
        "id": node.id,
        "addresses": node.addresses,
        "listeners": listeners.collect::<Value>(),
        "rack": node.rack,
        "min_release": node.release,
        "state": node.state.is_some().then(|| nodes::unusual_state(node).unwrap_or("active")),
        "leads": (node.leads > 0 || node.replicas > 0 || !node.is_broker).then_some(node.leads),
        "cluster": facts.names.cluster_id(node.cluster),
        "first_response": node.answering.map(|(first, _)| first.to_string()),
        "last_response": node.answering.map(|(_, last)| last.to_string()),
        "unreachable_since": unreachable_since.map(|time| time.to_string()),
    })
}

fn quorum(facts: &Facts<'_>, cluster: &Cluster) -> Value {
    let quorum = &cluster.quorum;
    json!({
        "leader": quorum.leader.map(|leader| leader.id),
        "epoch": quorum.leader.map(|leader| leader.epoch),
        "voters": quorum.voters,
        "has_all_voters": quorum.has_all_voters,
        "cluster": facts.names.cluster_id(cluster.key),
    })
}

fn follower(facts: &Facts<'_>, follower: &Follower) -> Value {
    let cluster = facts.models.nodes.cluster_at(follower.leader);
    json!({
        "id": follower.id,
        "leader": follower.leader.to_string(),
        "cluster": cluster.and_then(|cluster| facts.names.cluster_id(cluster.key)),
        "partitions": follower.partitions,
        "lag": follower.lag,
        "bytes_per_second": follower.bytes_per_second(),
        "longest_silence_ms": milliseconds(follower.silence.map(|silence| silence.duration)),
    })
}

pub(super) fn replicas<'a>(facts: &'a Facts<'a>) -> impl Iterator<Item = Value> {
    let chosen = replicated(facts.models).filter(|((topic, _), _)| facts.selection.has_topic([*topic]));
    chosen.map(|(place, leadership)| replicas_of(facts, place, leadership))
}

fn replicas_of(facts: &Facts<'_>, place @ (topic, number): Place, leadership: &Leadership) -> Value {
    let if_known = |nodes: &[i32]| (!nodes.is_empty()).then(|| nodes.to_vec());
    let offset_of = |id: i32| facts.models.nodes.followers().log_end(Replica { node: id.into(), place });
    let offsets = leadership.replicas().iter().filter_map(|id| Some((id.to_string(), offset_of(*id)?.get())));
    json!({
        "topic": raw_name(facts.names, topic),
        "partition": number,
        "cluster": facts.names.cluster_id(facts.names.cluster(topic)),
        "leader": leadership.leader(),
        "replicas": if_known(leadership.replicas()),
        "in_sync": if_known(leadership.in_sync()),
        "is_offline": leadership.is_offline(),
        "is_reassigning": leadership.running_reassignment().is_some(),
        "follower_offsets": offsets.collect::<Value>(),
    })
}
