//! Logs guesses and their reasons, for `--debug`.
//!
//! A line has addresses, numbers and our own words. It never has captured text, so nothing has to be withheld.

use std::fmt;
use std::net::SocketAddr;

use crate::stream::{Connection, ConnectionId};

/// Whether one pass over an input logs its decisions.
///
/// Only the inputs that the user has named turn it on. So a pass that repeats an earlier one, or reads a file for
/// another purpose, is silent without having to say so.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum DecisionLog {
    /// Nothing is logged.
    #[default]
    Off,
    /// All decisions are logged.
    On,
    /// The pass that reads ahead only logs the names that it infers, because the main pass may adopt them.
    ReadingAhead,
}

/// The connection and the packet that a decision is about.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Place {
    pub(crate) packet: Option<u64>,
    /// `None` if the connection has no number yet.
    pub(crate) connection: Option<ConnectionId>,
    pub(crate) ends: [SocketAddr; 2],
}

impl DecisionLog {
    /// The log of the main pass over an input. It is on if a logger wants the lines.
    pub fn of_main_pass() -> Self {
        if log::log_enabled!(log::Level::Debug) { Self::On } else { Self::Off }
    }

    /// The log of a pass that reads ahead of this one.
    pub(crate) fn ahead(self) -> Self {
        if self.is_on() { Self::ReadingAhead } else { Self::Off }
    }

    /// Whether [`DecisionLog::write`] has an effect.
    #[inline]
    pub fn is_on(self) -> bool {
        self == Self::On
    }

    /// Logs a decision about an input as a whole.
    #[cold]
    pub fn write(self, decision: fmt::Arguments<'_>) {
        if self.is_on() {
            log::debug!("{decision}");
        }
    }

    /// Logs a decision about a connection.
    #[cold]
    pub(crate) fn write_at(self, place: Place, decision: fmt::Arguments<'_>) {
        self.write(format_args!("{place}: {decision}"));
    }

    /// Logs a decision about the name of a topic.
    #[cold]
    pub(crate) fn write_inference(self, place: Place, decision: fmt::Arguments<'_>) {
        if self == Self::ReadingAhead {
            log::debug!("while reading ahead for topic names: {place}: {decision}");
        } else {
            self.write_at(place, decision);
        }
    }
}

impl Place {
    pub(crate) fn of(connection: &Connection, packet: Option<u64>) -> Self {
        let number = if connection.id.0 > 0 { Some(connection.id) } else { None };
        Self { packet, connection: number, ends: [connection.initiator, connection.responder] }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(packet) = self.packet {
            write!(f, "packet {packet}, ")?;
        }
        let [one, other] = self.ends;
        match self.connection {
            Some(ConnectionId(number)) => write!(f, "connection {number} ({one} <-> {other})"),
            None => write!(f, "{one} <-> {other}"),
        }
    }
}
