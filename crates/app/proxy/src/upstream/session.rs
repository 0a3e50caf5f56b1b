//! A TLS connection that one thread reads while another one writes.
//!
//! The lock is only held for encrypting and decrypting, never while waiting for the socket. After the handshake, only
//! the writing thread writes to the socket, which keeps records in order. What rustls has to answer, such as a key
//! update, precedes the next request.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::{Duration, Instant};
use std::{fmt, mem};

use kafkascope_certificates::Trust;
use rustls::client::Resumption;
use rustls::pki_types::ServerName;
use rustls::{ClientConnection, SupportedProtocolVersion};

use super::identity::{Chooser, Identity};
use super::{ConnectError, failure};

/// Bytes for each system call.
const CHUNK: usize = 64 << 10;
/// The read buffer has this size until a read fills it.
const FIRST_BUFFER: usize = 4 << 10;

/// What all TLS connections share.
pub(crate) struct TlsSettings {
    pub(crate) trust: Arc<Trust>,
    pub(crate) identities: Arc<[Identity]>,
    pub(crate) versions: Vec<&'static SupportedProtocolVersion>,
}

/// The state of a connection after its handshake.
pub(super) struct Session {
    connection: Mutex<ClientConnection>,
    chooser: Arc<Chooser>,
}

/// The reading half of a session.
pub(super) struct SessionReader {
    session: Arc<Session>,
    /// rustls itself would read only 4 KiB at a time.
    records: Vec<u8>,
    /// The part of `records` that rustls hasn't seen.
    pending: Range<usize>,
    has_received: bool,
    /// Reported after the data that preceded it.
    error: Option<rustls::Error>,
}

impl TlsSettings {
    /// Each connection has its own configuration, to learn whether its broker asked for a certificate.
    fn connection(
        &self,
        host: &str,
        name: ServerName<'static>,
        chooser: Arc<Chooser>,
    ) -> Result<ClientConnection, rustls::Error> {
        let config = kafkascope_certificates::client_config(Arc::clone(&self.trust), host, &self.versions)?;
        let mut config = config.with_client_cert_resolver(chooser);
        config.resumption = Resumption::disabled();
        let mut connection = ClientConnection::new(Arc::new(config), name)?;
        // `send` limits what is buffered.
        connection.set_buffer_limit(None);
        Ok(connection)
    }
}

impl Session {
    /// Performs the handshake.
    pub(super) fn start(
        settings: &TlsSettings,
        host: &str,
        socket: &TcpStream,
        timeout: Duration,
    ) -> Result<Self, ConnectError> {
        // With an address, no SNI is sent. The verifier still checks `host`.
        let name = ServerName::try_from(host.to_owned()).or_else(|_| socket.peer_addr().map(|peer| peer.ip().into()));
        let name = name.map_err(|error| error.to_string())?;
        let chooser = Arc::new(Chooser { identities: Arc::clone(&settings.identities), choice: OnceLock::new() });
        let mut connection =
            settings.connection(host, name, Arc::clone(&chooser)).map_err(|error| error.to_string())?;
        let mut has_answered = false;
        let (cause, is_permanent) = match handshake(&mut connection, socket, timeout, &mut has_answered) {
            Ok(Ok(())) => return Ok(Self { connection: Mutex::new(connection), chooser }),
            Ok(Err(error)) => (failure::of_handshake(&error, chooser.choice.get()), true),
            Err(error) => {
                let (choice, is_late) =
                    (chooser.choice.get(), matches!(error.kind(), ErrorKind::TimedOut | ErrorKind::WouldBlock));
                (failure::of_socket(&error, has_answered, choice, timeout), choice.is_some() && !is_late)
            }
        };
        Err(ConnectError { cause, unreachable: None, is_permanent })
    }

    pub(super) fn send(&self, mut socket: &TcpStream, bytes: &[u8]) -> io::Result<()> {
        // Not kept between calls, so that idle connections are small.
        let mut records = Vec::with_capacity(bytes.len().min(CHUNK) + 256);
        for chunk in bytes.chunks(CHUNK) {
            let mut connection = self.lock()?;
            connection.writer().write_all(chunk)?;
            take_records(&mut connection, &mut records)?;
            drop(connection);
            socket.write_all(&records)?;
        }
        Ok(())
    }

    pub(super) fn finish(&self, mut socket: &TcpStream) -> io::Result<()> {
        let (mut connection, mut records) = (self.lock()?, Vec::new());
        connection.send_close_notify();
        take_records(&mut connection, &mut records)?;
        drop(connection);
        socket.write_all(&records)
    }

    fn lock(&self) -> io::Result<MutexGuard<'_, ClientConnection>> {
        self.connection.lock().map_err(|_| io::Error::other("the connection's other thread failed"))
    }
}

impl SessionReader {
    pub(super) fn new(session: Arc<Session>) -> Self {
        Self { session, records: vec![0; FIRST_BUFFER], pending: 0..0, has_received: false, error: None }
    }

    /// A missing `close_notify` isn't an error: brokers often omit it, and Kafka's frames show truncation.
    pub(super) fn read(&mut self, mut socket: &TcpStream, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            if let Some(length) = self.decrypt(buffer)? {
                self.has_received |= length > 0;
                return Ok(length);
            }
            if let Some(error) = &self.error {
                let cause = if self.has_received {
                    format!("TLS failed: {error}")
                } else {
                    failure::of_handshake(error, self.session.chooser.choice.get())
                };
                return Err(io::Error::new(ErrorKind::InvalidData, cause));
            }
            if mem::take(&mut self.pending).end == self.records.len() {
                self.records.resize(CHUNK, 0);
            }
            self.pending = 0..socket.read(&mut self.records)?;
            if self.pending.is_empty() {
                return Ok(0);
            }
        }
    }

    /// Fills the buffer from the records that have arrived. Returns `None` if they have no more data.
    fn decrypt(&mut self, buffer: &mut [u8]) -> io::Result<Option<usize>> {
        let mut connection = self.session.lock()?;
        let mut filled = 0;
        while let Some(free) = buffer.get_mut(filled..).filter(|free| !free.is_empty()) {
            match connection.reader().read(free) {
                Ok(0) => break,
                Ok(length) => filled += length,
                Err(error) if error.kind() != ErrorKind::WouldBlock => return Err(error),
                Err(_) if self.pending.is_empty() || self.error.is_some() => return Ok((filled > 0).then_some(filled)),
                Err(_) => {
                    let mut records = self.records.get(self.pending.clone()).unwrap_or_default();
                    self.pending.start += connection.read_tls(&mut records)?;
                    self.error = connection.process_new_packets().err();
                }
            }
        }
        Ok(Some(filled))
    }
}

/// The outer error is the socket's.
fn handshake(
    connection: &mut ClientConnection,
    mut socket: &TcpStream,
    timeout: Duration,
    has_answered: &mut bool,
) -> io::Result<Result<(), rustls::Error>> {
    let (deadline, mut records) = (Instant::now() + timeout, Vec::new());
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return Err(ErrorKind::TimedOut.into());
        }
        // macOS refuses options once the peer has closed the connection, which the next call reports anyway.
        let _ = (socket.set_read_timeout(Some(left)), socket.set_write_timeout(Some(left)));
        take_records(connection, &mut records)?;
        socket.write_all(&records)?;
        if !connection.is_handshaking() {
            let _ = (socket.set_read_timeout(None), socket.set_write_timeout(None));
            return Ok(Ok(()));
        }
        match connection.read_tls(&mut socket) {
            Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
            Ok(_) => *has_answered = true,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
        if let Err(error) = connection.process_new_packets() {
            // The alert tells the broker's log why.
            let _ = take_records(connection, &mut records).and_then(|()| socket.write_all(&records));
            return Ok(Err(error));
        }
    }
}

/// Replaces the content of `records` by what is to be sent.
fn take_records(connection: &mut ClientConnection, records: &mut Vec<u8>) -> io::Result<()> {
    records.clear();
    while connection.wants_write() {
        connection.write_tls(records)?;
    }
    Ok(())
}

impl fmt::Debug for TlsSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsSettings").field("identities", &self.identities).finish_non_exhaustive()
    }
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session").finish_non_exhaustive()
    }
}

impl fmt::Debug for SessionReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SessionReader").finish_non_exhaustive()
    }
}
