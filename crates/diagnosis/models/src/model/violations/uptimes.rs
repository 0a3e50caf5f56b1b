//! Whether the broker at an address is still the same process.
//!
//! Test suites start an empty broker for each test, often with the same port and cluster id. Only a connection that stays open
//! shows that they haven't.

use std::net::SocketAddr;

use kafkascope_base::bounded::SmallTable;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;

#[derive(Debug, Default)]
pub(super) struct Uptimes(SmallTable<SocketAddr, Uptime>);

#[derive(Debug, Default)]
struct Uptime {
    connections: u64,
    /// When it was last left without a connection, and when it last closed that connection itself.
    idle: Option<Time>,
    stopped: Option<Time>,
}

/// What the connections to a broker show about a period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Continuity {
    Running,
    /// Its clients have closed all of them.
    Unknown,
    /// It has closed the last one.
    Stopped,
}

impl Uptimes {
    pub(super) fn opened(&mut self, broker: SocketAddr) {
        if let Some(uptime) = self.0.entry(broker) {
            uptime.connections += 1;
        }
    }

    pub(super) fn closed(&mut self, broker: SocketAddr, by: Option<Side>, time: Time) {
        let Some(uptime) = self.0.find(&broker) else { return };
        uptime.connections = uptime.connections.saturating_sub(1);
        if uptime.connections > 0 {
            return;
        }
        uptime.idle = Some(time);
        if by == Some(Side::Response) {
            uptime.stopped = Some(time);
        }
    }

    pub(super) fn since(&self, broker: SocketAddr, time: Time) -> Continuity {
        match self.0.get(&broker) {
            Some(uptime) if uptime.stopped >= Some(time) => Continuity::Stopped,
            Some(uptime) if uptime.idle < Some(time) => Continuity::Running,
            _ => Continuity::Unknown,
        }
    }
}
