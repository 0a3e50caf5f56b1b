//! One rebalance of a group, and its cause.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::protocol::GroupProtocol;
use crate::observation::{Client, Symbol};

/// A new generation of a classic group, or a new epoch in the other protocols.
#[derive(Debug, Clone, Copy)]
pub struct Rebalance {
    pub group: Symbol,
    pub protocol: GroupProtocol,
    pub generation: i64,
    /// The first request to join, and the last response with an assignment.
    pub start: Time,
    pub end: Time,
    pub cause: Cause,
    /// The client that caused it, and the reason that it gave.
    pub client: Option<Client>,
    pub reason: Option<Symbol>,
    /// Number of the first response with the generation.
    pub message: u64,
    /// Members that were captured joining it.
    pub joined: u64,
    /// Number of all members, if the leader was captured.
    pub size: Option<u64>,
    /// One of its messages matches the filter.
    pub is_selected: bool,
}

impl Rebalance {
    pub fn duration(&self) -> Duration {
        self.end - self.start
    }
}

/// Why a group rebalanced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    Joined,
    Left,
    /// A member outside the capture is missing. It has left or timed out.
    Gone,
    /// A member is missing although it didn't leave.
    TimedOut,
    /// A member asked for it: its subscription or the metadata changed, or it has revoked partitions.
    Rejoined,
    /// The capture only shows members that followed the coordinator.
    Unknown,
}

impl Cause {
    pub fn name(self) -> Option<&'static str> {
        match self {
            Self::Joined => Some("member joined"),
            Self::Left => Some("member left"),
            Self::Gone => Some("member gone"),
            Self::TimedOut => Some("member timed out"),
            Self::Rejoined => Some("member rejoined"),
            Self::Unknown => None,
        }
    }
}
