//! Turns what the proxy forwards into packets. No method waits for whatever reads them.

use std::net::SocketAddr;

use kafkascope_protocol::protocol::Side;

use super::address::Address;
use super::upstream::Unreachable;

/// Receives everything that the proxy does, from all of its threads.
#[derive(Debug, Clone)]
pub(crate) struct Tap {}

/// One connection. Its two directions are recorded by two threads.
#[derive(Debug)]
pub(crate) struct TappedConnection {}

impl Tap {
    /// A client is connected to a broker, whose address is `broker` and which goes by `name`.
    pub(crate) fn open(&self, client: SocketAddr, broker: SocketAddr, name: &Address) -> TappedConnection {
        let _ = (client, broker, name);
        TappedConnection {}
    }

    /// A broker couldn't be reached for a client.
    pub(crate) fn unreachable(&self, client: SocketAddr, broker: SocketAddr, how: Unreachable) {
        let _ = (client, broker, how);
    }

    /// Tells the user something. The same text is often repeated, since clients retry.
    pub(crate) fn note(&self, text: &str) {
        let _ = text;
    }
}

impl TappedConnection {
    /// Bytes that have just arrived from the client (requests) or the broker, before any change. At most 64 KiB.
    pub(crate) fn data(&self, side: Side, bytes: &[u8]) {
        let _ = (side, bytes);
    }

    /// A side has closed its stream, or reset the connection. The other one may still send data, until this is dropped.
    pub(crate) fn close(&self, side: Side, is_reset: bool) {
        let _ = (side, is_reset);
    }
}
