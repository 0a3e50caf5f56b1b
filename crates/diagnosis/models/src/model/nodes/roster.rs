//! The brokers and controllers of a cluster, and how they come and go.
//!
//! All lists of broker ids here are sorted.

use std::net::{IpAddr, SocketAddr};

use kafkascope_base::bounded::Table;
use kafkascope_base::time::Time;

use super::address::address_of;
use super::node::{Absence, ClusterNode};
use super::{MAX_BROKERS, only};
use crate::model::{Subject, Tally, Timeline};
use crate::observation::{EventType, Listener, NodeState, Observation, Reference, Registration, Symbols};

#[derive(Debug, Default)]
pub(super) struct Roster {
    /// The nodes by id.
    pub nodes: Table<i64, ClusterNode, MAX_BROKERS>,
    /// A message has listed all brokers.
    pub has_list: bool,
}

/// Whether a message tells of something that has just happened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Recency {
    News,
    /// It happened earlier, so it sets the state, but is no event of the capture.
    History,
}

/// Finding the node at an address.
impl Roster {
    /// The only node that is advertised at this address, or has registered it.
    pub(super) fn stated_at(&self, address: SocketAddr) -> Option<i64> {
        self.advertised_at(address).or_else(|| self.registered_at(address))
    }

    /// The only node that can be advertised at this address.
    pub(super) fn advertised_at(&self, address: SocketAddr) -> Option<i64> {
        let ip = address.ip().to_canonical();
        let port = i64::from(address.port());
        let exact_matches = || {
            let all = self.nodes.rows().flat_map(|(id, node)| node.advertised.iter().map(|entry| (*id, entry)));
            all.filter(|(_, entry)| entry.ip == Some(ip) && entry.address.port == port)
        };
        // If an address has passed from one node to another, the last list counts.
        if let Some(last_list) = exact_matches().map(|(_, entry)| entry.last_list).max() {
            let (id, _) = only(exact_matches().filter(|(_, entry)| entry.last_list == last_list))?;
            return Some(id);
        }
        // Host names aren't resolved, but their ports may tell them apart.
        self.only_node(|node| node.listed_addresses().any(|entry| entry.ip.is_none() && entry.address.port == port))
    }

    fn registered_at(&self, address: SocketAddr) -> Option<i64> {
        let is_at_address = |listener: &Listener| {
            listener.port == i64::from(address.port()) && address_of(listener.host.as_bytes()) == Some(address.ip())
        };
        self.only_node(|node| node.own_listeners().any(is_at_address))
    }

    /// The only node that sends requests from a host, or is advertised on it.
    pub(super) fn on_host(&self, host: IpAddr) -> Option<i64> {
        if host.is_loopback() {
            return None;
        }
        self.only_node(|node| node.host == Some(host) || node.listed_addresses().any(|entry| entry.ip == Some(host)))
    }

    fn only_node(&self, fits: impl Fn(&ClusterNode) -> bool) -> Option<i64> {
        only(self.nodes.rows().filter(|(_, node)| fits(node))).map(|(id, _)| *id)
    }
}

/// Learning from lists of all brokers.
impl Roster {
    /// Notes for each broker whether a Metadata response lists it, and names it as a leader.
    pub(super) fn note_duties(&mut self, response: &Observation<'_>, listed: &[i64]) {
        let leaders: &[i64] = response.leaders.as_ref().map_or(&[], |list| &list.nodes);
        for (id, node) in self.nodes.rows_mut().filter(|(_, node)| !node.advertised.is_empty()) {
            if !includes(listed, *id) {
                node.duty.note_unlisted(response.time);
                continue;
            }
            node.absence = None;
            if includes(leaders, *id) {
                node.duty.note_leading(response.time);
            } else if !leaders.is_empty() {
                node.duty.note_not_leading(response.time);
            }
        }
    }

    /// Notes the brokers that a Metadata response names as replicas without listing them.
    pub(super) fn note_absences(&mut self, response: &Observation<'_>, listed: &[i64], names: &mut Symbols) {
        let Some(partitions) = &response.leaders else { return };
        let may_be_cut_off = listed.len() >= MAX_BROKERS;
        if may_be_cut_off {
            return;
        }
        for (id, topic, partition) in partitions.examples().filter(|(id, ..)| !includes(listed, *id)) {
            let example = Absence {
                responses: Tally::default(),
                place: (names.add_topic(topic), partition.partition),
                error: partition.error.into(),
                is_offline: partition.leader.is_none(),
                server: response.broker,
            };
            let (_, node) = self.nodes.row(id);
            node.note_absence(example, response);
        }
    }

    /// Learns from a list that differs from the previous one of its sender. If there is none, `previous` is empty, and the
    /// list is compared with all known nodes.
    pub(super) fn apply_new_list(
        &mut self,
        previous: &[i64],
        listed: &[i64],
        message: Reference,
        timeline: &mut Timeline,
    ) {
        // The brokers in the very first list have been there before.
        let arrival = if self.has_list { Recency::News } else { Recency::History };
        self.has_list = true;
        let expected =
            if previous.is_empty() { self.nodes.rows().map(|(id, _)| *id).collect() } else { previous.to_vec() };
        for &id in expected.iter().chain(listed) {
            let node = self.nodes.get(&id);
            if node.is_some_and(|node| !node.is_state_settled(message.time)) {
                continue;
            }
            let was_running = is_running(node.and_then(ClusterNode::state));
            let is_listed = includes(listed, id);
            if was_running && !is_listed {
                self.set_state(id, NodeState::Gone, message, Recency::News, timeline);
            } else if !was_running && is_listed {
                self.set_state(id, NodeState::Active, message, arrival, timeline);
            }
        }
    }

    /// Learns from a list that its server has repeated since a time. That can still be news: nobody may have asked that
    /// server while a broker was away, or its change may have come too soon after another one to be believed.
    pub(super) fn apply_repeated_list(
        &mut self,
        listed: &[i64],
        since: Time,
        message: Reference,
        timeline: &mut Timeline,
    ) {
        let mut corrections = Vec::new();
        for (&id, node) in self.nodes.rows().filter(|(_, node)| node.is_state_settled(message.time)) {
            let is_listed = includes(listed, id);
            if is_listed && node.state() == Some(NodeState::Gone) {
                corrections.push((id, NodeState::Active));
            } else if !is_listed && is_running(node.state()) && node.is_state_older_than(since) {
                corrections.push((id, NodeState::Gone));
            }
        }
        for (id, state) in corrections {
            self.set_state(id, state, message, Recency::News, timeline);
        }
    }
}

/// Learning from statements about one node.
impl Roster {
    pub(super) fn register(
        &mut self,
        registration: &Registration,
        message: Reference,
        recency: Recency,
        timeline: &mut Timeline,
    ) {
        let Some(node) = self.nodes.entry(registration.id) else { return };
        let is_new_process = node.register(registration);
        if !is_new_process || recency == Recency::History {
            return;
        }
        let role = if registration.is_controller { "controller" } else { "broker" };
        let address = registration.listeners.first().map(|listener| format!(" at {}:{}", listener.host, listener.port));
        let text = format!("{role} {} has started and registered{}", registration.id, address.unwrap_or_default());
        timeline.change(EventType::Registered, Subject::ALL, text, message);
        // A broker starts fenced, until it has caught up with the metadata log (KIP-631).
        if !registration.is_controller {
            node.set_state(NodeState::Fenced, message.time);
            node.record_change(None, NodeState::Fenced, message.time);
        }
    }

    pub(super) fn set_state(
        &mut self,
        id: i64,
        state: NodeState,
        message: Reference,
        recency: Recency,
        timeline: &mut Timeline,
    ) {
        let Some(node) = self.nodes.entry(id) else { return };
        let before = node.state();
        // A broker that shuts down goes on asking for it after it was fenced.
        let repeats_announcement = state == NodeState::ShuttingDown
            && matches!(before, Some(NodeState::Fenced | NodeState::Gone))
            && node.current_downtime().is_some_and(|downtime| downtime.is_announced);
        if before == Some(state) || repeats_announcement {
            return;
        }
        node.set_state(state, message.time);
        let ends_downtime = state == NodeState::Active && node.current_downtime().is_some();
        if recency == Recency::News || ends_downtime {
            node.record_change(before, state, message.time);
        }
        if recency == Recency::News {
            let (kind, text) = transition(before, state);
            timeline.change(kind, Subject::ALL, format!("broker {id} {text}"), message);
        }
    }
}

/// The type and the words of the event for a broker's change of state.
fn transition(before: Option<NodeState>, after: NodeState) -> (EventType, &'static str) {
    match after {
        NodeState::Active => (EventType::Active, "is active"),
        NodeState::ShuttingDown => (EventType::Shutdown, "began a controlled shutdown"),
        NodeState::Fenced | NodeState::Gone if before == Some(NodeState::ShuttingDown) => {
            (EventType::Stopped, "has finished its controlled shutdown")
        }
        NodeState::Fenced => (EventType::Fenced, "was fenced"),
        NodeState::Gone => (EventType::Unlisted, "is no longer listed"),
    }
}

/// Whether a broker in this state is expected in the lists.
fn is_running(state: Option<NodeState>) -> bool {
    matches!(state, Some(NodeState::Active | NodeState::ShuttingDown))
}

fn includes(sorted_ids: &[i64], id: i64) -> bool {
    sorted_ids.binary_search(&id).is_ok()
}
