//! How a broker went away: in a controlled shutdown or not, and what became of its partitions.

use std::net::SocketAddr;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::node::ClusterNode;
use super::{Nodes, PROPAGATION};

/// From handing over its partitions to closing its sockets, a broker waits for a few heartbeats of two seconds.
pub const SHUTDOWN: Duration = Duration::from_seconds(15);
/// A margin for Metadata responses, which lag behind even after a controlled shutdown.
const METADATA_LAG: Duration = Duration::from_milliseconds(500);
/// A margin below the 7 s that the controller needs at least to notice a crash: `broker.session.timeout.ms` (9 s)
/// counts from the last heartbeat (every 2 s).
const UNNOTICED_CRASH: Duration = Duration::from_seconds(6);
/// A margin within which a broker's last response counts as its last moment.
const LAST_MOMENT: Duration = Duration::SECOND;

/// A time in which TCP shows that a broker couldn't be reached.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LostContact {
    /// The end of its work. From then until it was lost, it only held fetches.
    pub busy_until: Time,
    /// When it closed its connections or fell silent.
    pub lost: Time,
    /// The end of the last failed attempt to connect.
    pub last_attempt: Time,
    /// When a connection worked again.
    pub back: Option<Time>,
}

impl LostContact {
    /// When the broker was back, or else the end of time.
    fn end(self) -> Time {
        self.back.unwrap_or(Time::from_nanoseconds(i64::MAX))
    }
}

/// What messages show about a `LostContact`.
#[derive(Debug, Clone, Copy)]
pub struct Departure {
    /// The broker had announced a controlled shutdown or, as clients see one, had handed over its partitions.
    pub is_controlled: bool,
    /// Metadata responses went on naming it as a leader while it couldn't be reached.
    pub was_leader: bool,
    /// When they no longer did.
    pub moved: Option<Time>,
    /// It had served partitions to the last moment.
    pub was_serving: bool,
}

impl Nodes {
    /// How the broker at an address went away.
    pub(crate) fn departure(&self, address: SocketAddr, contact: LostContact) -> Departure {
        let lost = contact.lost;
        let server = self.server(address);
        let was_serving = server.is_some_and(|server| server.serving.any_in(contact.busy_until - LAST_MOMENT, lost));
        let has_declined = server.is_some_and(|server| server.declining.any_in(lost - SHUTDOWN, lost));
        let is_controlled = has_declined || self.is_shutting_down(address, lost);
        let mut departure = Departure { is_controlled, was_leader: false, moved: None, was_serving };

        let Some(node) = self.broker_serving_at(address) else { return departure };
        let Some(last_named) = last_named_as_leader(node, contact) else {
            let was_idle = !was_serving && node.duty.was_relieved_at(lost);
            let has_handed_over = node.duty.relieved.any_in(lost - SHUTDOWN, lost + UNNOTICED_CRASH);
            departure.is_controlled |= was_idle || has_handed_over;
            return departure;
        };
        let is_metadata_just_late = is_controlled && last_named - lost < PROPAGATION;
        if !is_metadata_just_late {
            departure.was_leader = true;
            departure.moved = node.duty.relieved.first_in(last_named, contact.end());
        }
        departure
    }

    /// Whether the node at an address had announced a controlled shutdown. If it isn't known which node that is, any one
    /// counts that has just begun.
    pub(crate) fn is_shutting_down(&self, address: SocketAddr, time: Time) -> bool {
        if let Some(node) = self.node_at(address) {
            return node.was_shut_down(time);
        }
        let Some(cluster) = self.cluster_at(address) else { return false };
        cluster.nodes().any(|(_, node)| node.was_shut_down(time) && !node.was_shut_down(time - SHUTDOWN))
    }

    /// The node at an address, if it serves partitions there. They say nothing about its listener as a controller.
    fn broker_serving_at(&self, address: SocketAddr) -> Option<&ClusterNode> {
        let has_served =
            self.server(address).is_some_and(|server| server.acting_node().is_some() && !server.is_controller());
        let is_advertised = self.cluster_at(address)?.roster.advertised_at(address).is_some();
        if has_served || is_advertised { self.node_at(address) } else { None }
    }
}

/// The last time at which Metadata named a broker as a leader while it couldn't be reached.
fn last_named_as_leader(node: &ClusterNode, contact: LostContact) -> Option<Time> {
    let mut until = contact.end().min(contact.last_attempt + METADATA_LAG);
    // Once it has left the list or come back, it may rightly lead again before a client connects to it.
    if let Some(unlisted) = node.duty.unlisted.first_in(contact.lost, contact.end()) {
        until = until.min(unlisted);
    }
    if let Some(back) = node.first_return_after(contact.lost) {
        until = until.min(back - METADATA_LAG);
    }
    let last_named = node.duty.leading.last_in(contact.lost + METADATA_LAG, until)?;
    Some(last_named.min(until))
}
