//! One cluster: its nodes, its quorum of controllers, and what its servers say about it.

use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::ClusterKey;

use super::address::HostPort;
use super::leadership::Leadership;
use super::node::ClusterNode;
use super::quorum::Quorum;
use super::roster::Roster;
use super::views::{BrokerList, SharedAddress, Views};
use crate::model::Offset;

#[derive(Debug, Default)]
pub struct Cluster {
    pub key: ClusterKey,
    pub quorum: Quorum,
    pub(super) roster: Roster,
    pub(super) views: Views,
    pub(super) last_report: Option<Time>,
    /// The time of the last response from the metadata log.
    pub(super) last_log_response: Option<Time>,
    /// The offset of the last record of the metadata log that was applied.
    pub(super) applied_offset: Option<Offset>,
}

impl Cluster {
    /// The nodes with their ids, in the order in which messages first named them.
    pub fn nodes(&self) -> impl Iterator<Item = (i64, &ClusterNode)> {
        self.roster.nodes.rows().map(|(id, node)| (*id, node))
    }

    pub fn node(&self, id: i64) -> Option<&ClusterNode> {
        self.roster.nodes.get(&id)
    }

    pub fn has_several_nodes(&self) -> bool {
        self.roster.nodes.rows().len() > 1
    }

    /// Whether a message has listed all brokers.
    pub fn has_all_brokers(&self) -> bool {
        self.roster.has_list
    }

    /// The rack of a node, escaped.
    pub fn rack(&self, id: i64) -> Option<&str> {
        self.node(id)?.rack.as_deref()
    }

    /// The brokers in the last Metadata response of each server.
    pub fn broker_lists(&self) -> impl Iterator<Item = (SocketAddr, &BrokerList)> {
        self.views.lists.rows().map(|(server, list)| (*server, list))
    }

    /// The sorted ids of the brokers in the last Metadata response of a server.
    pub fn brokers_listed_by(&self, server: SocketAddr) -> &[i64] {
        self.views.lists.get(&server).map_or(&[], |list| &list.brokers)
    }

    /// The addresses that one Metadata response has named for several brokers.
    pub fn shared_addresses(&self) -> impl Iterator<Item = (HostPort, &SharedAddress)> {
        self.views.shared.rows().map(|(address, shared)| (*address, shared))
    }

    /// When a message last had the state of the brokers.
    pub fn last_report(&self) -> Option<Time> {
        self.last_report
    }

    /// Until when a state that was last seen at a time is known to have lasted. The metadata log would have had any change.
    pub fn unchanged_until(&self, last_seen: Time) -> Time {
        self.last_log_response.map_or(last_seen, |response| response.max(last_seen))
    }

    /// Whether the leader of a partition has gone away since any message has named it.
    pub fn has_leader_left(&self, leadership: &Leadership) -> bool {
        let Some(leader) = leadership.leader().and_then(|id| self.node(id)) else { return false };
        let known_until = self.unchanged_until(leadership.confirmed());
        leader.downtimes().iter().any(|downtime| downtime.began > Some(known_until))
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.roster.nodes.has_overflowed() || self.views.lists.has_overflowed() || self.views.shared.has_overflowed()
    }
}
