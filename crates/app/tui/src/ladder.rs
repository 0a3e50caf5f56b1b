//! The messages of a group or of clients, as arrows between the lanes of clients and brokers.
//!
//! A filter chooses the arrows. Who sent them, and why and how long a group rebalanced, comes from the whole capture.

mod folding;
mod membership;
mod reader;
#[cfg(test)]
mod tests;

use kafkascope_base::duration::Duration;
use kafkascope_base::measured::Measured;
use kafkascope_index::{Entry, MessageIndex};
use kafkascope_models::model::{Cause, GroupProtocol, Groups};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::row::Row;

pub(crate) use self::folding::Fold;
use self::membership::Membership;
use self::reader::Reader;

/// What the ladder shows: the clients of some messages, or the group of the first one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct LadderScope {
    pub(crate) messages: Vec<u64>,
    pub(crate) by_client: bool,
}

/// The messages of a group's members, or of clients, near a message. All texts are safe to print.
#[derive(Debug)]
pub(crate) struct Ladder {
    pub(crate) subject: LadderSubject,
    /// Whether the client of the anchor takes part in a group.
    pub(crate) has_group: bool,
    /// Clients first, then brokers.
    pub(crate) lanes: Vec<Lane>,
    pub(crate) arrows: Vec<Arrow>,
    /// The message that the ladder was made for. It may have no arrow.
    pub(crate) anchor: u64,
    /// There may be more messages before or after the arrows.
    pub(crate) is_limited: bool,
}

/// Whose messages a ladder has.
#[derive(Debug)]
pub(crate) enum LadderSubject {
    Group(String),
    Clients(Vec<String>),
}

/// A client or a broker.
#[derive(Debug, Default)]
pub(crate) struct Lane {
    pub(crate) name: String,
    /// A client only has one if its name doesn't tell it apart.
    pub(crate) port: Option<u16>,
}

/// A message between two lanes.
#[derive(Debug)]
pub(crate) struct Arrow {
    pub(crate) row: Row,
    /// Time since the first packet, and since the previous arrow, in nanoseconds.
    pub(crate) time: i64,
    pub(crate) gap: Option<i64>,
    /// Positions in [`Ladder::lanes`].
    pub(crate) client: usize,
    pub(crate) broker: usize,
    /// Generations that began with this message, or since the previous arrow.
    pub(crate) generations: Vec<Generation>,
    key: Option<ApiKey>,
    /// Time since the arrow that it only repeats, in nanoseconds.
    repeats: Option<i64>,
}

/// A new generation or epoch of a group, and the rebalance that led to it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Generation {
    pub(crate) group: String,
    pub(crate) protocol: GroupProtocol,
    pub(crate) number: i64,
    pub(crate) cause: Option<Cause>,
    /// The client that caused it.
    pub(crate) client: Option<String>,
    /// Number of members, if the leader was captured.
    pub(crate) size: Option<u64>,
    pub(crate) duration: Option<Measured<Duration>>,
}

impl Ladder {
    /// `listed` has the ascending numbers of the messages that match a filter. Returns `None` if it was cancelled, or
    /// if no message of the scope exists.
    pub(crate) fn new<'p>(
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
        folding::mark_repeats(&mut ladder.arrows, index, decoding);
        Some(ladder)
    }

    /// The message of the first arrow from the anchor on.
    pub(crate) fn selected(&self) -> Option<u64> {
        self.arrows.iter().map(|arrow| arrow.row.index).find(|number| *number >= self.anchor)
    }
}

impl Arrow {
    pub(crate) fn is_request(&self) -> bool {
        self.row.side == Some(Side::Request)
    }
}

/// Whether a message is exchanged because of a consumer group.
pub(crate) fn concerns_group(entry: &Entry) -> bool {
    entry.key.is_some_and(|key| Groups::is_coordinator_api(key) || key == ApiKey::FIND_COORDINATOR)
}
