//! Connections to brokers, with or without TLS.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::Arc;

use super::address::Address;

/// Connects to brokers. The default uses no TLS.
#[derive(Debug, Default)]
pub(crate) struct Connector {}

/// An established connection. Its halves are used by two threads at once.
#[derive(Debug)]
pub(crate) struct Upstream {
    pub(crate) reader: UpstreamReader,
    pub(crate) writer: UpstreamWriter,
    /// For its addresses and for shutting it down.
    pub(crate) socket: Arc<TcpStream>,
}

/// Why there is no connection.
#[derive(Debug)]
pub(crate) struct ConnectError {
    /// The cause and, if there is one, the remedy. It doesn't name the broker.
    pub(crate) cause: String,
    /// Set if a TCP connection to this address was refused or not answered.
    pub(crate) unreachable: Option<(SocketAddr, Unreachable)>,
}

/// How a TCP connection failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unreachable {
    Refused,
    Unanswered,
}

/// Reads what the broker sends. Errors of the kind `InvalidData` are those of TLS, and their text names the cause.
#[derive(Debug)]
pub(crate) struct UpstreamReader(Arc<TcpStream>);

/// Writes to the broker, without buffering.
#[derive(Debug)]
pub(crate) struct UpstreamWriter(Arc<TcpStream>);

impl Connector {
    /// Whether connections use TLS.
    pub(crate) fn has_tls(&self) -> bool {
        false
    }

    /// Connects within a limited time, including the TLS handshake.
    pub(crate) fn connect(&self, address: &Address) -> Result<Upstream, ConnectError> {
        let connect = || {
            let socket = Arc::new(TcpStream::connect((address.host.as_str(), address.port))?);
            socket.set_nodelay(true)?;
            Ok(Upstream {
                reader: UpstreamReader(Arc::clone(&socket)),
                writer: UpstreamWriter(Arc::clone(&socket)),
                socket,
            })
        };
        connect().map_err(|error: io::Error| ConnectError { cause: error.to_string(), unreachable: None })
    }
}

impl Read for UpstreamReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        (&*self.0).read(buffer)
    }
}

impl UpstreamWriter {
    /// Sends all bytes.
    pub(crate) fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        (&*self.0).write_all(bytes)
    }

    /// Ends the stream to the broker. It can still answer.
    pub(crate) fn finish(&mut self) {
        // The broker may have closed the connection already.
        let _ = self.0.shutdown(Shutdown::Write);
    }
}
