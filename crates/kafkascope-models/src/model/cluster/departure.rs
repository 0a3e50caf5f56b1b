//! How a broker went away: in a controlled shutdown or not, and what became of its partitions.

use std::net::SocketAddr;

use kafkascope_base::time::Time;

use super::{Cluster, Clusters, Duty};

#[derive(Debug, Clone, Copy)]
pub struct Departure {
    /// It had announced a controlled shutdown or, as clients see one, had handed over its partitions.
    pub is_controlled: bool,
    /// Metadata responses went on naming it as a leader.
    pub was_leader: bool,
    /// When they no longer did.
    pub moved: Option<Time>,
}

/// Metadata lags this much, even after a shutdown.
const LAG: i64 = Time::SECOND / 2;

impl Clusters {
    /// Whether the node at an address had announced a controlled shutdown. If it isn't known which node that is, any one
    /// counts that has just begun.
    pub fn is_shutting_down(&self, address: SocketAddr, time: Time) -> bool {
        if let Some(node) = self.node(address) {
            return node.was_shut_down(time, time);
        }
        let (earlier, mut nodes) = (time.after(-Duty::SHUTDOWN), self.at(address).into_iter().flat_map(Cluster::nodes));
        nodes.any(|(_, node)| node.was_shut_down(time, time) && !node.was_shut_down(earlier, earlier))
    }

    /// For a broker that couldn't be reached from `lost` to `end`. If its partitions had other leaders within `tolerance`
    /// nanoseconds, they count as handed over.
    pub fn departure(&self, address: SocketAddr, (lost, end): (Time, Time), tolerance: i64) -> Departure {
        let unknown = Duty::default();
        // Its partitions say nothing about a listener that doesn't serve them, such as that of a controller.
        let server = self.servers.get(&address);
        let has_partitions = server.is_some_and(|it| it.acting_node().is_some() && !it.is_controller)
            || self.at(address).is_some_and(|it| it.roster.advertiser(address).is_some());
        let node = self.node(address).filter(|_| has_partitions);
        let duty = node.map_or(&unknown, |node| &node.duty);
        // It may lead again before a client connects to it.
        let returns = node.iter().flat_map(|node| &node.shutdowns).filter_map(|(_, back)| back.filter(|it| *it > lost));
        let gone = returns.map(|back| back.after(-LAG)).chain(duty.absent.first_in(lost, end)).fold(end, Time::min);
        let named = duty.leading.last_in(lost.after(LAG), gone);
        let (relieved, shutdown) = (|from| duty.relieved.first_in(from, end), lost.after(-Duty::SHUTDOWN));
        let is_idle =
            relieved(Time::from_nanoseconds(i64::MIN)).is_some() && duty.leading.last() < duty.relieved.last();
        let has_handed_over = is_idle || relieved(shutdown).is_some_and(|time| time.since(lost) < tolerance);
        let has_declined = server.is_some_and(|it| it.declining.first_in(shutdown, lost).is_some());
        Departure {
            is_controlled: has_declined || named.is_none() && (has_handed_over || self.is_shutting_down(address, lost)),
            was_leader: named.is_some(),
            moved: named.and_then(relieved),
        }
    }
}
