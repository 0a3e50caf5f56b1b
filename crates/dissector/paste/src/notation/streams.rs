//! The bytes that the ends of connections have sent, as dumps of streams and system calls show them.

use std::net::SocketAddr;

/// The data of connections.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Streams {
    /// Name of the notation.
    pub format: &'static str,
    /// How to get the bytes that are missing, if there is a way.
    pub remedy: Option<&'static str>,
    /// The connections.
    pub streams: Vec<Stream>,
    /// Their data, in the order of the text.
    pub transfers: Vec<Transfer>,
}

/// A connection. Either of its sides may be the client.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Stream {
    /// Address of the first side, if it was printed.
    pub first: Option<SocketAddr>,
    /// Address of the second side, if it was printed.
    pub second: Option<SocketAddr>,
}

/// Bytes that one side of a connection sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transfer {
    /// Index of the connection.
    pub stream: usize,
    /// The first side sent them.
    pub is_first: bool,
    /// The bytes that were printed.
    pub bytes: Vec<u8>,
    /// Number of bytes after them that weren't. `None` if it is unknown.
    pub missing: Option<u32>,
}
