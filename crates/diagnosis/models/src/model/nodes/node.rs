//! A broker or controller, with all that any API has said about it.

use std::net::{IpAddr, SocketAddr};

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::address::{HostPort, address_of};
use super::duty::Duty;
use super::{PROPAGATION, only};
use crate::model::Tally;
use crate::observation::{Field, Listener, NodeState, Observation, Place, Registration};

const MAX_LISTENERS: usize = 32;
const MAX_DOWNTIMES: usize = 64;

#[derive(Debug, Default)]
pub struct ClusterNode {
    pub is_broker: bool,
    pub is_controller: bool,
    /// The listeners that it has registered.
    pub listeners: Vec<Listener>,
    /// Its rack, escaped.
    pub rack: Option<String>,
    /// Where its own requests come from.
    pub host: Option<IpAddr>,
    pub(super) advertised: Vec<Advertised>,
    pub(super) duty: Duty,
    pub(super) absence: Option<Absence>,
    state: Option<NodeState>,
    state_since: Time,
    downtimes: Vec<Downtime>,
    /// Incarnation ids differ for each start of the process. A combined node registers once for each role.
    broker_incarnation: Option<[u8; 16]>,
    controller_incarnation: Option<[u8; 16]>,
}

/// A time in which the cluster didn't count on a broker.
#[derive(Debug, Clone, Copy)]
pub struct Downtime {
    /// `None` if the capture only shows its end.
    pub began: Option<Time>,
    /// When the broker was active again.
    pub back: Option<Time>,
    /// The broker has announced a controlled shutdown.
    pub is_announced: bool,
    /// The controller has fenced an active broker without such an announcement, as it does when heartbeats stop.
    pub is_expelled: bool,
}

impl Downtime {
    /// A margin: clients can see the effects of a shutdown just before the capture has its announcement.
    pub(crate) const ANNOUNCEMENT_MARGIN: Duration = Duration::SECOND;
}

/// An address to which clients were sent for a node.
#[derive(Debug)]
pub(super) struct Advertised {
    pub address: HostPort,
    /// The parsed host, unless that is a name.
    pub ip: Option<IpAddr>,
    /// The number of the last message that had the address in a list of all brokers.
    pub last_list: Option<u64>,
}

/// Metadata responses that name replicas on a broker, but don't list that broker.
#[derive(Debug)]
pub struct Absence {
    /// All such responses since the broker was last listed.
    pub responses: Tally,
    /// An example of its partitions: an offline one if there is any.
    pub place: Place,
    /// The error code of that partition.
    pub error: i64,
    /// That partition has no leader.
    pub is_offline: bool,
    /// The server whose response had the example.
    pub server: SocketAddr,
}

/// The id of the broker or controller that has sent a request. Clients have negative ids in that field.
pub(super) fn sending_node(request: &Observation<'_>) -> Option<i64> {
    request.rows_with(Field::Sender).map(|(_, id)| id.int()).find(|id| *id >= 0)
}

/// Addresses.
impl ClusterNode {
    /// The addresses to which clients were sent, on any listener.
    pub fn advertised(&self) -> impl ExactSizeIterator<Item = HostPort> {
        self.advertised.iter().map(|advertised| advertised.address)
    }

    /// The listeners that are known to lead to this node alone. If it has registered several IP addresses, those other than
    /// its host's may be of a load balancer that all nodes share.
    pub(crate) fn own_listeners(&self) -> impl Iterator<Item = &Listener> {
        let ip_of = |listener: &Listener| address_of(listener.host.as_bytes());
        let mut ips = self.listeners.iter().filter_map(ip_of);
        let has_several_ips = ips.next().is_some_and(|first| ips.any(|other| other != first));
        let is_on_own_host = move |listener: &Listener| ip_of(listener).is_none_or(|ip| Some(ip) == self.host);
        self.listeners.iter().filter(move |listener| !has_several_ips || is_on_own_host(listener))
    }

    /// Its addresses in complete Metadata responses.
    pub(super) fn listed_addresses(&self) -> impl Iterator<Item = &Advertised> {
        self.advertised.iter().filter(|advertised| advertised.last_list.is_some())
    }

    /// Its address in Metadata. With several listeners, it isn't known which one a client should get.
    pub(super) fn only_listed_address(&self) -> Option<HostPort> {
        only(self.listed_addresses()).map(|listed| listed.address)
    }

    pub(super) fn advertise(&mut self, new: Advertised) {
        self.is_broker = true;
        if let Some(known) = self.advertised.iter_mut().find(|known| known.address == new.address) {
            known.last_list = known.last_list.max(new.last_list);
            return;
        }
        if self.advertised.len() == MAX_LISTENERS {
            self.advertised.remove(0);
        }
        self.advertised.push(new);
    }

    /// Applies a registration, and returns whether it is that of a process that wasn't known yet.
    pub(super) fn register(&mut self, registration: &Registration) -> bool {
        if registration.rack.is_some() {
            self.rack.clone_from(&registration.rack);
        }
        for listener in &registration.listeners {
            self.add_listener(listener);
        }
        let incarnation = if registration.is_controller {
            self.is_controller = true;
            &mut self.controller_incarnation
        } else {
            self.is_broker = true;
            &mut self.broker_incarnation
        };
        let Some(new) = registration.incarnation else { return false };
        incarnation.replace(new) != Some(new)
    }

    /// A listener with a name replaces those with the same name or address.
    fn add_listener(&mut self, new: &Listener) {
        let has_same_address = |known: &Listener| known.host == new.host && known.port == new.port;
        if new.name.is_some() {
            self.listeners.retain(|known| known.name != new.name && !has_same_address(known));
        }
        if self.listeners.len() < MAX_LISTENERS && !self.listeners.iter().any(has_same_address) {
            self.listeners.push(new.clone());
        }
    }
}

/// The state of a broker, and its history.
impl ClusterNode {
    pub fn state(&self) -> Option<NodeState> {
        self.state
    }

    /// The evidence that it has replicas but isn't listed, unless it has been listed since.
    pub fn absence(&self) -> Option<&Absence> {
        self.absence.as_ref()
    }

    /// Its latest downtimes, in order.
    pub fn downtimes(&self) -> &[Downtime] {
        &self.downtimes
    }

    /// The downtime that hasn't ended.
    pub fn current_downtime(&self) -> Option<&Downtime> {
        self.downtimes.last().filter(|downtime| downtime.back.is_none())
    }

    /// The times at which it became active again.
    pub(crate) fn returns(&self) -> impl Iterator<Item = Time> {
        self.downtimes.iter().filter_map(|downtime| downtime.back)
    }

    pub(crate) fn first_return_after(&self, time: Time) -> Option<Time> {
        self.returns().filter(|back| *back > time).min()
    }

    /// Whether it had announced a controlled shutdown at a time, and wasn't back from it.
    pub(crate) fn was_shut_down(&self, time: Time) -> bool {
        self.downtimes.iter().any(|downtime| {
            downtime.is_announced
                && downtime.began.is_some_and(|began| began - time <= Downtime::ANNOUNCEMENT_MARGIN)
                && downtime.back.is_none_or(|back| back >= time)
        })
    }

    /// Whether it left the cluster or came back in a period.
    pub fn was_away(&self, (from, to): (Time, Time)) -> bool {
        let departures = self.downtimes.iter().filter_map(|downtime| downtime.began);
        departures.chain(self.returns()).any(|time| (from..=to).contains(&time))
    }

    /// Whether all brokers have had the time to learn of its state.
    pub(super) fn is_state_settled(&self, now: Time) -> bool {
        self.state.is_none() || now - self.state_since >= PROPAGATION
    }

    pub(super) fn is_state_older_than(&self, time: Time) -> bool {
        self.state_since < time
    }

    pub(super) fn set_state(&mut self, state: NodeState, time: Time) {
        self.is_broker = true;
        self.state = Some(state);
        self.state_since = time;
    }

    /// Begins, amends or ends a downtime for a change of its state.
    pub(super) fn record_change(&mut self, before: Option<NodeState>, after: NodeState, time: Time) {
        if let Some(current) = self.downtimes.last_mut().filter(|downtime| downtime.back.is_none()) {
            match after {
                NodeState::Active => current.back = Some(time),
                NodeState::ShuttingDown => {
                    current.is_announced = true;
                    current.is_expelled = false;
                }
                NodeState::Fenced | NodeState::Gone => {}
            }
            return;
        }
        if self.downtimes.len() == MAX_DOWNTIMES {
            self.downtimes.remove(0);
        }
        let is_back = after == NodeState::Active;
        self.downtimes.push(Downtime {
            began: (!is_back).then_some(time),
            back: is_back.then_some(time),
            is_announced: after == NodeState::ShuttingDown,
            is_expelled: before == Some(NodeState::Active) && after == NodeState::Fenced,
        });
    }

    /// Adds a response that has a replica of this broker but doesn't list it. `example` has no responses yet.
    pub(super) fn note_absence(&mut self, example: Absence, response: &Observation<'_>) {
        let absence = match self.absence.take() {
            Some(earlier) if earlier.is_better_example_than(&example) => earlier,
            Some(earlier) => Absence { responses: earlier.responses, ..example },
            None => example,
        };
        self.absence.insert(absence).responses.add(response, None);
    }
}

impl Absence {
    /// Clients ask for different topics, and a response about one topic doesn't show that another is online again.
    fn is_better_example_than(&self, later: &Self) -> bool {
        let (topic, _) = self.place;
        let (later_topic, _) = later.place;
        self.is_offline && !later.is_offline && topic != later_topic
    }
}
