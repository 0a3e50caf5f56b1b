//! Connections to brokers, with or without TLS.

mod failure;
pub(super) mod identity;
mod session;
#[cfg(test)]
pub(super) mod tests;

use std::io::{self, ErrorKind, Read, Write};
use std::net::{IpAddr, Shutdown, SocketAddr, TcpStream, ToSocketAddrs};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

pub(super) use self::session::TlsSettings;
use self::session::{Session, SessionReader};
use super::address::Address;

/// For each of the name lookup, the TCP connection and the TLS handshake.
pub(super) const TIMEOUT: Duration = Duration::from_secs(10);

/// Connects to brokers. The default uses no TLS.
#[derive(Debug, Default)]
pub struct Connector {
    tls: Option<TlsSettings>,
}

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
    /// One side has refused the other in the TLS handshake, and would do so again.
    pub(crate) is_permanent: bool,
}

/// How a TCP connection failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unreachable {
    Refused,
    Unanswered,
}

/// Reads what the broker sends. Errors of the kind `InvalidData` are those of TLS, and their text names the cause.
#[derive(Debug)]
pub(crate) struct UpstreamReader {
    socket: Arc<TcpStream>,
    tls: Option<SessionReader>,
}

/// Writes to the broker, without buffering.
#[derive(Debug)]
pub(crate) struct UpstreamWriter {
    socket: Arc<TcpStream>,
    tls: Option<Arc<Session>>,
}

impl Connector {
    pub(super) fn with_tls(settings: TlsSettings) -> Self {
        Self { tls: Some(settings) }
    }

    /// Whether connections use TLS.
    pub fn has_tls(&self) -> bool {
        self.tls.is_some()
    }

    /// Connects within a limited time, including the TLS handshake.
    pub(crate) fn connect(&self, address: &Address) -> Result<Upstream, ConnectError> {
        self.connect_within(address, &|| TIMEOUT)
    }

    /// `timeout` is asked before each of the name lookup, the TCP connection and the TLS handshake.
    pub(crate) fn connect_within(
        &self,
        address: &Address,
        timeout: &dyn Fn() -> Duration,
    ) -> Result<Upstream, ConnectError> {
        let addresses = resolve(address, timeout())?;
        let socket = Arc::new(connect_to_any(&addresses, timeout())?);
        socket.set_nodelay(true).map_err(|error| error.to_string())?;
        let session =
            self.tls.as_ref().map(|tls| Session::start(tls, &address.host, &socket, timeout())).transpose()?;
        let session = session.map(Arc::new);
        Ok(Upstream {
            reader: UpstreamReader { socket: Arc::clone(&socket), tls: session.clone().map(SessionReader::new) },
            writer: UpstreamWriter { socket: Arc::clone(&socket), tls: session },
            socket,
        })
    }
}

impl From<String> for ConnectError {
    fn from(cause: String) -> Self {
        Self { cause, unreachable: None, is_permanent: false }
    }
}

impl Read for UpstreamReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match &mut self.tls {
            Some(tls) => tls.read(&self.socket, buffer),
            None => (&*self.socket).read(buffer),
        }
    }
}

impl UpstreamWriter {
    /// Sends all bytes.
    pub(crate) fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        match &self.tls {
            Some(tls) => tls.send(&self.socket, bytes),
            None => (&*self.socket).write_all(bytes),
        }
    }

    /// Ends the stream to the broker. It can still answer.
    pub(crate) fn finish(&mut self) {
        // The broker may have closed the connection already.
        if let Some(tls) = &self.tls {
            let _ = tls.finish(&self.socket);
        }
        let _ = self.socket.shutdown(Shutdown::Write);
    }
}

pub(super) fn resolve(address: &Address, timeout: Duration) -> Result<Vec<SocketAddr>, String> {
    if let Ok(ip) = address.host.parse::<IpAddr>() {
        return Ok(vec![SocketAddr::new(ip, address.port)]);
    }
    // The system's resolver has no time limit that a caller can set.
    let (sender, answer) = mpsc::channel();
    let target = (address.host.clone(), address.port);
    let lookup = move || sender.send(target.to_socket_addrs().map(Iterator::collect));
    thread::Builder::new().spawn(lookup).map_err(|error| format!("cannot start a thread: {error}"))?;
    let cause = match answer.recv_timeout(timeout) {
        Ok(Ok(addresses)) => return Ok(addresses),
        Ok(Err(error)) => error.to_string().replace("failed to lookup address information: ", ""),
        Err(_) => format!("no answer within {:.0} s", timeout.as_secs_f32()),
    };
    Err(format!("cannot resolve its host name ({cause}); check the name, DNS and the broker's advertised.listeners"))
}

fn connect_to_any(addresses: &[SocketAddr], timeout: Duration) -> Result<TcpStream, ConnectError> {
    let deadline = Instant::now() + timeout;
    let mut failure: Option<ConnectError> = None;
    for (index, address) in addresses.iter().enumerate() {
        // An address that doesn't answer must leave time for the others.
        let share = deadline.saturating_duration_since(Instant::now()) / (addresses.len() - index) as u32;
        let error = match TcpStream::connect_timeout(address, share.max(Duration::from_millis(1))) {
            Ok(socket) => return Ok(socket),
            Err(error) => error,
        };
        let (cause, how) = match error.kind() {
            ErrorKind::ConnectionRefused => {
                ("connection refused; check the port and that the broker is running".into(), Some(Unreachable::Refused))
            }
            ErrorKind::TimedOut => {
                ("connection timed out; check the address, firewalls and VPN".into(), Some(Unreachable::Unanswered))
            }
            ErrorKind::HostUnreachable => (error.to_string(), Some(Unreachable::Unanswered)),
            _ => (error.to_string(), None),
        };
        // Other errors are often only about an IP version that this system doesn't have.
        if failure.as_ref().is_none_or(|failure| failure.unreachable.is_none()) {
            failure = Some(ConnectError { cause, unreachable: how.map(|how| (*address, how)), is_permanent: false });
        }
    }
    Err(failure.unwrap_or_else(|| "its host name has no address".to_owned().into()))
}
