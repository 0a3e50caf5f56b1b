//! The facts of the cluster, its brokers and its topics.

use std::collections::{BTreeMap, BTreeSet};

use kafkascope_models::model::{Cluster, Leadership, Models};
use kafkascope_models::scene::{Description, nodes, replicated};
use kafkascope_protocol::protocol::Catalog;

use super::fact::{Facts, Kind};
use super::value::Value;
use crate::describe::cluster_ids;

/// The facts of each subject, by its type and its escaped name.
pub(super) type Parts = BTreeMap<(&'static str, String), Facts>;

pub(super) fn parts(description: &Description<'_>, catalog: &Catalog) -> Parts {
    let models = description.models;
    let names = &models.names;
    let mut parts = Parts::new();
    let mut whole = Facts::default();
    whole.state(Kind::Property, "cluster_id", Value::exactly(cluster_ids(models)));
    whole.state(Kind::Software, "release", releases(models, catalog));
    // Only Metadata responses list all brokers, and all partitions of a topic.
    for cluster in models.nodes.clusters().filter(|cluster| cluster.broker_lists().next().is_some()) {
        let place = names.in_cluster(cluster.key);
        let brokers = || cluster.nodes().filter(|(_, node)| node.advertised().len() > 0);
        let own = if place.is_empty() {
            &mut whole
        } else {
            parts.entry(("cluster", names.cluster_id(cluster.key).unwrap_or_else(|| "unknown".to_owned()))).or_default()
        };
        own.state(Kind::Property, "brokers", Value::exactly(brokers().map(|(id, _)| id)));
        for (id, node) in brokers() {
            let broker = parts.entry(("broker", format!("{id}{place}"))).or_default();
            broker.state(Kind::Property, "rack", Value::exactly(node.rack.clone()));
        }
        add_topics(models, cluster, &mut parts);
    }
    parts.insert(("cluster", String::new()), whole);
    parts
}

/// The releases of the brokers that have offered their versions. Others only show what the clients have asked for.
fn releases(models: &Models, catalog: &Catalog) -> Option<Value> {
    let offering = models.nodes.servers().filter(|(_, server)| server.has_offered_versions());
    let offering: BTreeSet<String> = offering.map(|(address, _)| address.to_string()).collect();
    let mut brokers: Vec<_> = models.nodes.clusters().flat_map(|cluster| nodes(models, cluster, catalog)).collect();
    brokers.retain(|node| node.is_broker || !node.is_controller);
    let known = brokers.iter().filter(|node| node.addresses.iter().any(|address| offering.contains(address)));
    let is_complete = known.clone().count() == brokers.len();
    let releases = known.filter_map(|node| node.release);
    Value::set(releases.map(|release| (format!("{release} or later"), release.into())), is_complete)
}

fn add_topics(models: &Models, cluster: &Cluster, parts: &mut Parts) {
    let names = &models.names;
    let mut topics = BTreeMap::<_, BTreeMap<_, _>>::new();
    for ((topic, number), leadership) in replicated(models) {
        if names.cluster(topic) == cluster.key {
            topics.entry(topic).or_default().insert(number, leadership);
        }
    }
    for (name, partitions) in topics {
        if let Some(facts) = topic(&partitions) {
            parts.insert(("topic", names.topic_label(name) + &names.in_cluster(cluster.key)), facts);
        }
    }
}

/// `None` unless the replicas of all partitions are known.
fn topic(partitions: &BTreeMap<i64, &Leadership>) -> Option<Facts> {
    let has_gaps = partitions.keys().zip(0..).any(|(number, expected)| *number != expected);
    if has_gaps || partitions.values().any(|partition| partition.replicas().is_empty()) {
        return None;
    }
    let count = |is_counted: fn(&Leadership) -> bool| {
        Value::exactly([partitions.values().filter(|partition| is_counted(partition)).count()])
    };
    let mut facts = Facts::default();
    facts.state(Kind::Property, "partitions", count(|_| true));
    facts.state(
        Kind::Property,
        "replicas",
        Value::exactly(partitions.values().map(|partition| partition.replicas().len())),
    );
    facts.state(Kind::Error, "offline_partitions", count(Leadership::is_offline));
    facts.state(Kind::Error, "partitions_out_of_sync", count(Leadership::is_under_replicated));
    Some(facts)
}
