//! A broker or controller, with all that any API has said about it.

use std::net::{IpAddr, SocketAddr};

use kafkascope_base::time::Time;

use super::duty::Duty;
use crate::model::tally::Tally;
use crate::observation::{Listener, NodeState, Place, Symbol};

#[derive(Debug, Default)]
pub struct ClusterNode {
    pub is_broker: bool,
    pub is_controller: bool,
    /// Where clients were sent, on any listener.
    pub advertised: Vec<Advertised>,
    /// As it has registered them.
    pub listeners: Vec<Listener>,
    /// Escaped.
    pub rack: Option<String>,
    /// Where its own requests come from.
    pub host: Option<IpAddr>,
    /// As a broker, and since when.
    pub state: Option<(NodeState, Time)>,
    pub duty: Duty,
    /// Set while it has replicas, but isn't listed.
    pub absence: Option<Absence>,
    /// When it began its latest controlled shutdowns, and when it was active again. The latest is first.
    pub(super) shutdowns: Vec<(Time, Option<Time>)>,
    /// As a broker, and as a controller.
    pub(super) incarnations: [Option<[u8; 16]>; 2],
}

#[derive(Debug)]
pub struct Advertised {
    pub host: Symbol,
    pub port: i64,
    /// The host, unless that is a name.
    pub(super) ip: Option<IpAddr>,
    /// The number of the last message that had it in a list of all brokers.
    pub(super) listed: Option<u64>,
}

#[derive(Debug)]
pub struct Absence {
    /// Since it was last listed.
    pub responses: Tally,
    /// One of its partitions, without a leader if there is one, and the error that came with it.
    pub place: Place,
    pub error: i64,
    pub is_offline: bool,
    /// As in the last response.
    pub server: SocketAddr,
}

pub(super) const MAX_LISTENERS: usize = 32;

impl ClusterNode {
    /// Whether it was in a controlled shutdown, or not back from one, at some time of a period.
    pub fn was_shut_down(&self, from: Time, to: Time) -> bool {
        // Clients can see the effects just before the capture has the announcement.
        self.shutdowns.iter().any(|(began, back)| began.since(to) <= Time::SECOND && back.is_none_or(|it| it >= from))
    }

    pub(super) fn advertise(&mut self, new: Advertised) {
        self.is_broker = true;
        if let Some(known) = self.advertised.iter_mut().find(|it| (it.host, it.port) == (new.host, new.port)) {
            known.listed = known.listed.max(new.listed);
            return;
        }
        if self.advertised.len() == MAX_LISTENERS {
            self.advertised.remove(0);
        }
        self.advertised.push(new);
    }
}
