//! The messages of a group or of clients, as arrows between the lanes of clients and brokers.
//!
//! A filter chooses the arrows. Who sent them, and why and how long a group rebalanced, comes from the whole capture.

mod folding;
mod membership;
mod reader;
#[cfg(test)]
mod tests;

use kafkascope_models::model::{Cause, GroupProtocol, Groups};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::row::Row;

pub use self::folding::Fold;
use self::membership::Membership;
use self::reader::Reader;
use crate::index::{Entry, MessageIndex};

/// What the ladder shows: the clients of some messages, or the group of the first one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LadderScope {
    pub messages: Vec<u64>,
    pub by_client: bool,
}

/// The messages of a group's members, or of clients, near a message. All texts are safe to print.
#[derive(Debug)]
pub struct Ladder {
    pub subject: LadderSubject,
    /// Clients first, then brokers.
    pub lanes: Vec<Lane>,
    pub arrows: Vec<Arrow>,
    /// The message that the ladder was made for. It may have no arrow.
    pub anchor: u64,
    /// There may be more messages before or after the arrows.
    pub is_limited: bool,
}

/// Whose messages a ladder has.
#[derive(Debug)]
pub enum LadderSubject {
    Group(String),
    Clients(Vec<String>),
}

/// A client or a broker.
#[derive(Debug, Default)]
pub struct Lane {
    pub name: String,
    /// A client only has one if its name doesn't tell it apart.
    pub port: Option<u16>,
}

/// A message between two lanes.
#[derive(Debug)]
pub struct Arrow {
    pub row: Row,
    /// Time since the first packet, and since the previous arrow, in nanoseconds.
    pub time: i64,
    pub gap: Option<i64>,
    /// Positions in [`Ladder::lanes`].
    pub client: usize,
    pub broker: usize,
    /// Generations that began with this message, or since the previous arrow.
    pub generations: Vec<Generation>,
    key: Option<ApiKey>,
    /// Time since the arrow that it only repeats, in nanoseconds.
    repeats: Option<i64>,
}

/// A new generation or epoch of a group, and the rebalance that led to it.
#[derive(Debug, PartialEq, Eq)]
pub struct Generation {
    pub group: String,
    pub protocol: GroupProtocol,
    pub number: i64,
    pub cause: Cause,
    /// The client that caused it.
    pub client: Option<String>,
    /// Number of members, if the leader was captured.
    pub size: Option<u64>,
    /// In nanoseconds.
    pub duration: i64,
}

impl Ladder {
    /// `listed` has the ascending numbers of the messages that match a filter. Returns `None` if it was cancelled, or
    /// if no message of the scope exists.
    pub fn new<'p>(
        index: &MessageIndex<'p>,
        decoding: DecodeOptions<'p>,
        scope: &LadderScope,
        listed: Option<&[u64]>,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Option<Self> {
        let mut reader = Reader::new(index, decoding);
        let (mut ladder, entries) = reader.select(scope, listed, is_cancelled)?;
        let membership = Membership::follow(index, decoding, &entries, is_cancelled)?;
        reader.add_arrows(&mut ladder, &entries, membership);
        folding::find_repeats(&mut ladder.arrows);
        Some(ladder)
    }

    /// The message of the first arrow from the anchor on.
    pub fn selected(&self) -> Option<u64> {
        self.arrows.iter().map(|arrow| arrow.row.index).find(|number| *number >= self.anchor)
    }
}

impl Arrow {
    pub fn is_request(&self) -> bool {
        self.row.side == Some(Side::Request)
    }
}

/// Whether a message is exchanged because of a consumer group.
pub fn concerns_group(entry: &Entry) -> bool {
    entry.key.is_some_and(|key| Groups::is_coordinator_api(key) || key == ApiKey::FIND_COORDINATOR)
}
