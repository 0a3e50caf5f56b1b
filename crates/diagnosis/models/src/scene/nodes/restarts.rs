//! What a restart of a broker explains. Every rule and description asks here.
//!
//! A broker that goes away counts as restarting unless the capture shows that it was no controlled shutdown, or that the
//! broker has been away for too long.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use foldhash::HashMap;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::ClusterKey;

use super::outages::Outage;
use crate::model::{Cluster, Downtime, Nodes, SHUTDOWN, Tally};
use crate::scene::Attempts;

/// Time to stop a broker, schedule its pod, load its logs and start it; the same again to catch up. Strimzi waits as long for
/// each step of a rolling update.
pub const RESTART: Duration = Duration::from_seconds(300);
/// A margin for clients to find new leaders and connect again. It is librdkafka's `reconnect.backoff.max.ms`; that of
/// Java is 1 s, and that of kafka-python 30 s.
const RECOVERY: Duration = Duration::from_seconds(10);
/// The default of `replica.lag.time.max.ms`: Kafka itself waits this long before it gives up on a replica.
const TOLERATED_ABSENCE: Duration = Duration::from_seconds(30);
/// A margin: the signs of one change of leaders reach the capture in no fixed order.
const ORDER_MARGIN: Duration = Duration::SECOND;

/// The periods in which a broker was restarting or moving its partitions, or clients were recovering from that.
#[derive(Debug)]
pub struct Restarts<'m> {
    nodes: &'m Nodes,
    /// The periods of each cluster, sorted and without overlaps. `None` is for addresses of no known cluster.
    periods: HashMap<Option<ClusterKey>, Vec<Period>>,
    /// When each node last went away abruptly, by its cluster and id.
    crashes: HashMap<(ClusterKey, i64), Time>,
}

#[derive(Debug, Clone, Copy)]
struct Period {
    start: Time,
    end: Time,
}

impl Restarts<'_> {
    /// Whether something began and ended within a restart in the cluster of the broker at an address.
    pub fn covers_broker(&self, broker: SocketAddr, times: (Time, Time)) -> bool {
        self.covers(self.cluster_at(broker), times)
    }

    /// Whether something began and ended within a restart in a cluster.
    pub fn covers_cluster(&self, cluster: &Cluster, times: (Time, Time)) -> bool {
        self.covers(Some(cluster.key), times)
    }

    /// Whether something began and ended within a restart in any cluster.
    pub(crate) fn covers_any_cluster(&self, times: (Time, Time)) -> bool {
        self.periods.keys().any(|cluster| self.covers(*cluster, times))
    }

    /// Whether all of a tally is within a restart in the cluster of its first broker.
    pub fn explains(&self, tally: &Tally) -> bool {
        let Some((peers, _)) = tally.peers.first() else { return false };
        tally.times.is_some_and(|times| self.covers_broker(peers.broker, times))
    }

    /// Whether it takes more than a restart to explain that a broker was away or behind from one time to another.
    pub fn is_overdue(&self, cluster: &Cluster, id: i64, (since, until): (Time, Time)) -> bool {
        let downtime = cluster.node(id).and_then(|node| node.downtimes().last()).copied();
        let last_return = downtime.and_then(|downtime| downtime.back);
        let last_crash = self.crashes.get(&(cluster.key, id)).copied();
        if last_crash > last_return {
            return true;
        }
        match downtime {
            Some(Downtime { back: None, is_expelled: true, .. }) => true,
            Some(Downtime { back: None, began: Some(began), .. }) => until - began >= RESTART,
            // It has just come back, and is catching up.
            Some(Downtime { back: Some(back), .. }) if since - back < RESTART => until - back >= RESTART,
            _ => until - since >= TOLERATED_ABSENCE,
        }
    }

    fn covers(&self, cluster: Option<ClusterKey>, (first, last): (Time, Time)) -> bool {
        let Some(periods) = self.periods.get(&cluster) else { return false };
        let (begun, _) = periods.split_at(periods.partition_point(|period| period.start <= first));
        begun.last().is_some_and(|period| last <= period.end)
    }

    fn cluster_at(&self, broker: SocketAddr) -> Option<ClusterKey> {
        self.nodes.cluster_at(broker).map(|cluster| cluster.key)
    }
}

/// Collecting the signs of restarts.
impl<'m> Restarts<'m> {
    pub(in crate::scene) fn new(nodes: &'m Nodes, failed_attempts: &[Attempts], outages: &[Outage]) -> Self {
        let mut restarts = Self { nodes, periods: HashMap::default(), crashes: last_crashes(nodes, outages) };
        restarts.add_outages(outages);
        restarts.add_late_arrivals(failed_attempts);
        for cluster in nodes.clusters() {
            for (id, node) in cluster.nodes() {
                restarts.add_downtimes(cluster.key, id, node.downtimes());
            }
        }
        restarts.add_handovers(outages);
        restarts.periods.values_mut().for_each(merge_overlaps);
        restarts
    }

    fn add(&mut self, cluster: Option<ClusterKey>, start: Time, back: Option<Time>) {
        let deadline = start + RESTART;
        let end = back.map_or(deadline, |back| back.min(deadline)) + RECOVERY;
        self.periods.entry(cluster).or_default().push(Period { start, end });
    }

    /// Adds the brokers that TCP shows going away.
    fn add_outages(&mut self, outages: &[Outage]) {
        for outage in outages.iter().filter(|outage| !outage.is_abrupt()) {
            // Clients that no longer need the broker don't notice that it is back.
            let active_again = self.nodes.node_at(outage.broker).and_then(|node| node.first_return_after(outage.lost));
            let back = active_again.into_iter().chain(outage.back).min();
            self.add(self.cluster_at(outage.broker), outage.lost - SHUTDOWN, back);
        }
    }

    /// Adds the brokers that were away when the capture began, and came back.
    fn add_late_arrivals(&mut self, failed_attempts: &[Attempts]) {
        for attempts in failed_attempts {
            let is_late = attempts.loss.is_none() && attempts.back.is_some() && !attempts.is_blocked;
            if is_late && let Some(first) = attempts.connections.first() {
                self.add(self.cluster_at(attempts.broker), first, attempts.back);
            }
        }
    }

    /// Adds the times in which messages show a broker to be away.
    fn add_downtimes(&mut self, cluster: ClusterKey, id: i64, downtimes: &[Downtime]) {
        let last_crash = self.crashes.get(&(cluster, id)).copied();
        for downtime in downtimes.iter().filter(|downtime| !downtime.is_expelled) {
            let Some(first_sign) = downtime.began.or(downtime.back) else { continue };
            let follows_crash = last_crash.is_some_and(|crash| (crash..crash + RESTART).contains(&first_sign));
            if follows_crash && !downtime.is_announced {
                continue;
            }
            // The later the step that the capture shows first, the longer the restart has been going on.
            let unseen = if downtime.is_announced {
                Downtime::ANNOUNCEMENT_MARGIN
            } else if downtime.began.is_some() {
                SHUTDOWN
            } else {
                TOLERATED_ABSENCE
            };
            self.add(Some(cluster), first_sign - unseen, downtime.back);
        }
    }

    /// Adds the short times in which a broker told clients that it no longer leads their partitions.
    fn add_handovers(&mut self, outages: &[Outage]) {
        let failures = self.failures(outages);
        for (_, server) in self.nodes.servers() {
            let cluster = server.cluster();
            // Clients that ask the wrong broker for longer have a problem of their own.
            for (first, last) in server.declining_periods().filter(|(first, last)| *last - *first <= SHUTDOWN) {
                // Partitions also move when a broker fails.
                let just_before = (cluster, first - TOLERATED_ABSENCE)..=(cluster, first + ORDER_MARGIN);
                if failures.range(just_before).next().is_none() {
                    self.add(Some(cluster), first - ORDER_MARGIN, Some(last));
                }
            }
        }
    }

    /// The times at which a broker of each cluster crashed or was expelled.
    fn failures(&self, outages: &[Outage]) -> BTreeSet<(ClusterKey, Time)> {
        let mut failures = BTreeSet::new();
        for outage in outages.iter().filter(|outage| outage.is_abrupt()) {
            if let Some(cluster) = self.cluster_at(outage.broker) {
                failures.insert((cluster, outage.lost));
            }
        }
        for cluster in self.nodes.clusters() {
            for downtime in cluster.nodes().flat_map(|(_, node)| node.downtimes()) {
                if downtime.is_expelled
                    && let Some(began) = downtime.began
                {
                    failures.insert((cluster.key, began));
                }
            }
        }
        failures
    }
}

fn last_crashes(nodes: &Nodes, outages: &[Outage]) -> HashMap<(ClusterKey, i64), Time> {
    let mut crashes = HashMap::default();
    for outage in outages.iter().filter(|outage| outage.is_abrupt()) {
        if let Some(node) = nodes.key_at(outage.broker) {
            let last = crashes.entry(node).or_insert(outage.lost);
            *last = outage.lost.max(*last);
        }
    }
    crashes
}

fn merge_overlaps(periods: &mut Vec<Period>) {
    periods.sort_by_key(|period| (period.start, period.end));
    for next in std::mem::take(periods) {
        match periods.last_mut() {
            Some(last) if next.start <= last.end => last.end = last.end.max(next.end),
            _ => periods.push(next),
        }
    }
}
