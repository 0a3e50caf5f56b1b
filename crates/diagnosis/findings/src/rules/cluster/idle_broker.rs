//! `idle-broker`: an active broker leads no partition, although the capture names at least `partitions` for each active
//! broker, the leaders of all of them, and all brokers.
//!
//! A broker doesn't count if it has been away or is missing from an ISR, nor if the leaders last changed during a restart.

use kafkascope_models::model::{Cluster, Leadership};
use kafkascope_models::observation::NodeState;
use kafkascope_models::scene::{nodes, replicated_in};

use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct IdleBroker {
        id: i64,
        /// The number of known partitions in its cluster.
        total: u64,
        /// The number of partitions whose preferred leader it is.
        preferred: Option<u64>,
        replicas: Option<u64>,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for cluster in cx.nodes.clusters().filter(|cluster| cluster.has_all_brokers()) {
        check_cluster(cx, cluster, cases);
    }
}

fn check_cluster(cx: &Context<'_>, cluster: &Cluster, cases: &mut Cases) {
    let partitions = || replicated_in(cx, cluster).map(|(_, leadership)| leadership);
    let mut brokers = nodes(cx, cluster, cx.catalog);
    brokers.retain(|broker| broker.state == Some(NodeState::Active));

    let total = partitions().count() as u64;
    let has_enough_partitions = total >= cx.threshold("partitions").saturating_mul(brokers.len() as u64);
    // A partition whose leader isn't known may be led by the broker that seems idle.
    let has_all_leaders = brokers.iter().map(|broker| broker.listed_leads).sum::<u64>() >= total;
    if !has_enough_partitions || !has_all_leaders {
        return;
    }
    let Some(last_change) = partitions().map(Leadership::since).max_by_key(|change| change.message) else { return };
    if cx.connectivity.restarts.covers_cluster(cluster, (last_change.time, last_change.time)) {
        return;
    }

    let mut evidence = Tally::default();
    evidence.add_event(last_change);
    let preferred = count_preferred_leaders(partitions());
    // A replica outside of the ISR can't lead.
    let out_of_sync: HashSet<i64> = partitions().flat_map(Leadership::out_of_sync).collect();
    for broker in brokers.iter().filter(|broker| broker.leads == 0) {
        let Some(id) = broker.id else { continue };
        // The controller gives a restarted broker its partitions back within five minutes.
        let has_been_away = cluster.node(id).is_some_and(|node| !node.downtimes().is_empty());
        if has_been_away || out_of_sync.contains(&id) {
            continue;
        }
        let figures =
            IdleBroker { id, total, preferred: preferred.get(&id).copied(), replicas: unless_zero(broker.replicas) };
        let case = cases.add(Subject::ALL, &evidence, figures).filter("type=response");
        case.situation("it is a preferred leader", preferred.contains_key(&id));
        case.node = Some((cluster.key, id));
    }
}

/// The number of partitions that prefer each broker, by its id.
fn count_preferred_leaders<'m>(partitions: impl Iterator<Item = &'m Leadership>) -> HashMap<i64, u64> {
    let mut counts = HashMap::default();
    for id in partitions.filter_map(Leadership::preferred_leader) {
        *counts.entry(id).or_default() += 1;
    }
    counts
}
