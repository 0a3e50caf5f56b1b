//! What rows stand for, and so where `Enter` leads.

use std::sync::Arc;

use kafkascope_document::Link;
use kafkascope_findings::Finding;
use kafkascope_index::records::Run;
use kafkascope_report::stats::ConnectionTable;

#[derive(Debug, Clone, Default)]
pub(crate) enum Target {
    /// No filter can select what the row is about.
    #[default]
    Nothing,
    /// The messages that match a filter.
    Filter(String),
    /// A client, group, topic, broker or partition.
    Subject(Arc<Link>),
    Finding(Arc<Finding>),
    Message(u64),
    /// A run of one record.
    Record(Run),
    /// A packet, and the number of its TCP stream.
    Packet(u64, Option<u32>),
    Connection(Arc<ConnectionTable>, usize),
    /// The rows that are in this fold.
    Unfold(u64),
}

impl Target {
    /// Whether both stand for the same, as far as that can be told.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Filter(one), Self::Filter(other)) => one == other,
            (Self::Subject(one), Self::Subject(other)) => (&one.name, &one.filter) == (&other.name, &other.filter),
            (Self::Finding(one), Self::Finding(other)) => {
                std::ptr::eq(one.info, other.info) && one.filter == other.filter
            }
            (Self::Unfold(one), Self::Unfold(other))
            | (Self::Packet(one, _), Self::Packet(other, _))
            | (Self::Message(one), Self::Message(other)) => one == other,
            (Self::Record(one), Self::Record(other)) => {
                (one.message, one.batch, one.positions.start) == (other.message, other.batch, other.positions.start)
            }
            // An attempt gets its number later, and the packets of a connection may be reported after its messages.
            (Self::Connection(one, row), Self::Connection(other, other_row)) => {
                one.keys().get(*row).zip(other.keys().get(*other_row)).is_some_and(|(one, other)| {
                    one.number.is_some() && one.number == other.number
                        || !one.packets.is_empty() && one.packets.first() == other.packets.first()
                })
            }
            _ => false,
        }
    }

    /// The filter that selects its messages.
    pub(crate) fn filter(&self) -> Option<String> {
        let filter = match self {
            Self::Filter(filter) => filter.clone(),
            Self::Subject(link) => link.filter.clone(),
            Self::Finding(finding) => finding.filter.clone(),
            Self::Packet(_, stream) => format!("tcp.stream == {}", (*stream)?),
            Self::Connection(table, row) => {
                format!("connection == {}", table.keys().get(*row).filter(|key| key.has_messages)?.number?)
            }
            _ => return None,
        };
        Some(filter).filter(|filter| !filter.is_empty())
    }

    /// Its message, or the first that proves it.
    pub(crate) fn message(&self) -> Option<u64> {
        match self {
            Self::Message(number) | Self::Record(Run { message: number, .. }) => Some(*number),
            Self::Finding(finding) => finding.evidence.first().map(|evidence| evidence.message),
            _ => None,
        }
    }

    /// Its packet, the first that proves it, or the first of its connection.
    pub(crate) fn packet(&self) -> Option<u64> {
        match self {
            Self::Packet(number, _) => Some(*number),
            Self::Finding(finding) => finding.packets.first().map(|mark| mark.packet),
            Self::Connection(table, row) => table.keys().get(*row)?.packets.first().copied(),
            _ => None,
        }
    }
}
