//! Forwards one connection, with a thread for each direction.
//!
//! That keeps TLS simple, and leaves back pressure to TCP. Only responses that may be changed are held back.

use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::wire::{self, frame::correlation_id};

use super::address::Address;
use super::budget::Budget;
use super::requests::{Pending, Request, RequestScanner, Seen};
use super::rewrite::{Node, Rewriter};
use super::tap::{Tap, TappedConnection};
use super::upstream::{Upstream, UpstreamReader, UpstreamWriter};

/// Size of the buffers for reading.
const BUFFER: usize = 64 << 10;
/// The threads don't recurse much.
pub(super) const STACK: usize = 512 << 10;
/// After one side has closed, the other has this long to finish. Closing a socket with unread data would reset the
/// connection, and the peer could lose what was sent last.
const LINGER: Duration = Duration::from_secs(5);

/// What connections need of the proxy.
pub(super) trait Host: Sync {
    fn tap(&self) -> &Tap;
    fn rewriter(&self) -> &Rewriter;
    fn budget(&self) -> &Budget;
    fn has_tls(&self) -> bool;
    /// The address that clients get for a node.
    fn local_address(&self, node: Node, address: Address) -> Result<Address, String>;
}

/// What both directions share.
struct Connection<'c, H> {
    host: &'c H,
    client: &'c TcpStream,
    broker: &'c TcpStream,
    name: &'c Address,
    tapped: TappedConnection,
    pending: Mutex<Pending>,
    /// The client has closed its stream, and the proxy passes that on.
    is_closing: AtomicBool,
}

/// Forwards until both directions have ended.
pub(super) fn forward(host: &impl Host, client: &TcpStream, upstream: Upstream, name: &Address) -> io::Result<()> {
    let Upstream { reader, writer, socket } = upstream;
    client.set_nodelay(true)?;
    let tapped = host.tap().open(client.peer_addr()?, client.local_addr()?, socket.peer_addr()?, name);
    let (pending, is_closing) = Default::default();
    let connection = Connection { host, client, broker: &socket, name, tapped, pending, is_closing };
    let ((requests_end, requests_ended), (responses_end, responses_ended)) = (channel(), channel());
    thread::scope(|scope| {
        thread::Builder::new().stack_size(STACK).spawn_scoped(scope, || {
            connection.responses(reader);
            connection.linger(responses_end, requests_ended);
        })?;
        connection.requests(writer);
        connection.linger(requests_end, responses_ended);
        Ok(())
    })
}

/// Why a direction has ended early.
enum Broken {
    Source(io::Error),
    /// The other direction sees that too.
    Destination,
    /// The proxy can't go on.
    Refused(String),
}

impl<H: Host> Connection<'_, H> {
    fn requests(&self, mut broker: UpstreamWriter) {
        let result = self.copy_requests(&mut broker);
        // After a failed write, the other direction may yet read the reason.
        self.is_closing.store(!matches!(result, Err(Broken::Destination)), Ordering::SeqCst);
        self.end(Side::Request, result);
        broker.finish();
    }

    fn copy_requests(&self, broker: &mut UpstreamWriter) -> Result<(), Broken> {
        let mut client = BufReader::with_capacity(BUFFER, self.client);
        if let [0x16, 0x03, ..] = next(&mut client)? {
            let remedy = "set its security.protocol to PLAINTEXT or SASL_PLAINTEXT; the proxy adds TLS itself";
            return Err(Broken::Refused(format!("a client speaks TLS to the proxy: {remedy}")));
        }
        let mut scanner = RequestScanner::default();
        while let bytes @ [_, ..] = next(&mut client)? {
            self.tapped.data(Side::Request, bytes);
            scanner.push(self.host.rewriter().catalog(), bytes, |seen| match seen {
                Seen::Request(request) => self.pending.lock().unwrap_or_else(PoisonError::into_inner).add(request),
                Seen::HostBoundLogin(mechanism) => self.host.tap().note(&format!(
                    "a client logs in with {mechanism}, which is bound to the broker's host name and fails through \
                     a proxy; capture with `kafkascope live` and decrypt with --keylog instead"
                )),
            });
            broker.send(bytes).map_err(|_| Broken::Destination)?;
            let length = bytes.len();
            client.consume(length);
        }
        Ok(())
    }

    fn responses(&self, broker: UpstreamReader) {
        let result = self.copy_responses(&mut BufReader::with_capacity(BUFFER, Tapped(broker, &self.tapped)));
        self.end(Side::Response, result);
        // The client may have closed the connection already.
        let _ = self.client.shutdown(Shutdown::Write);
    }

    fn copy_responses(&self, broker: &mut impl BufRead) -> Result<(), Broken> {
        // An alert or handshake record. No first response has hundreds of megabytes.
        if let ([0x15 | 0x16, 0x03, ..], false) = (next(broker)?, self.host.has_tls()) {
            let remedy = "give the client's TLS settings with --client-config";
            return Err(Broken::Refused(format!("{} speaks TLS: {remedy}", self.name)));
        }
        let mut frame = Vec::new();
        loop {
            frame.clear();
            let is_open = append(broker, &mut frame, 4)?;
            let size = wire::read(&frame, wire::int32).and_then(|size| usize::try_from(size).ok());
            let Some(size) = size.filter(|_| is_open) else {
                // Nothing after an invalid size can be a response.
                return self.send(&frame).and_then(|()| self.pass(broker, usize::MAX));
            };
            append(broker, &mut frame, size.min(4))?;
            let rest = size.saturating_sub(4);
            // The addresses are at the end, and the size before them depends on them.
            if let Some(request) = self.request_of(&frame) {
                let mut reserved = (rest > BUFFER).then(|| self.host.budget().reserve(rest));
                let whole = reserved.as_mut().map(|reserved| {
                    reserved.buffer.extend_from_slice(&frame);
                    &mut reserved.buffer
                });
                let whole = whole.unwrap_or(&mut frame);
                if append(broker, whole, rest)? { self.rewrite(request, whole) } else { self.send(whole) }?;
                frame.clear();
                frame.shrink_to(BUFFER);
            } else {
                // One write for a small frame.
                let first = if rest > 0 { next(broker)?.len().min(rest) } else { 0 };
                append(broker, &mut frame, first)?;
                self.send(&frame)?;
                self.pass(broker, rest - first)?;
            }
        }
    }

    /// The request of the response that starts with these bytes, if the response may have to change.
    fn request_of(&self, start: &[u8]) -> Option<Request> {
        let correlation = correlation_id(start)?;
        let request = self.pending.lock().unwrap_or_else(PoisonError::into_inner).answer(correlation)?;
        self.host.rewriter().applies_to(request.key, request.version).then_some(request)
    }

    fn rewrite(&self, request: Request, frame: &[u8]) -> Result<(), Broken> {
        let local = |node, address| self.host.local_address(node, address);
        let rewritten = self.host.rewriter().rewrite((request.key, request.version), frame, local);
        let rewritten = rewritten.map_err(Broken::Refused)?;
        for note in &rewritten.notes {
            self.host.tap().note(note);
        }
        if rewritten.edits.is_empty() {
            return self.send(frame);
        }
        let mut out = BufWriter::with_capacity(BUFFER, self.client);
        rewritten.write(frame, &mut out).and_then(|()| out.flush()).map_err(|_| Broken::Destination)
    }

    /// Forwards a number of bytes as they arrive, or fewer if the stream ends.
    fn pass(&self, broker: &mut impl BufRead, mut count: usize) -> Result<(), Broken> {
        while count > 0
            && let bytes @ [_, ..] = next(broker)?
        {
            let length = bytes.len().min(count);
            self.send(bytes.split_at(length).0)?;
            broker.consume(length);
            count -= length;
        }
        Ok(())
    }

    fn send(&self, bytes: &[u8]) -> Result<(), Broken> {
        (&mut &*self.client).write_all(bytes).map_err(|_| Broken::Destination)
    }

    /// Records and reports how a direction has ended.
    fn end(&self, side: Side, result: Result<(), Broken>) {
        match result {
            Ok(()) => self.tapped.close(side, false),
            Err(Broken::Source(error)) => {
                // Brokers that are left right after the handshake send a record that can't be decrypted.
                if error.kind() == io::ErrorKind::InvalidData && !self.is_closing.load(Ordering::SeqCst) {
                    self.host.tap().note(&format!("lost the connection to {}: {error}", self.name));
                }
                self.tapped.close(side, true);
            }
            Err(Broken::Destination) => {}
            Err(Broken::Refused(why)) => self.host.tap().note(&why),
        }
    }

    /// Says that this direction has ended, and ends the other one unless it does so by itself.
    fn linger(&self, own_end: Sender<()>, other_end: Receiver<()>) {
        drop(own_end);
        if other_end.recv_timeout(LINGER) == Err(RecvTimeoutError::Timeout) {
            for socket in [self.client, self.broker] {
                // It may be closed already.
                let _ = socket.shutdown(Shutdown::Both);
            }
        }
        drop(other_end);
    }
}

/// Records what is read from a broker, at the time when it arrives.
struct Tapped<'t>(UpstreamReader, &'t TappedConnection);

impl Read for Tapped<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        if let Some(bytes @ [_, ..]) = buffer.get(..count) {
            self.1.data(Side::Response, bytes);
        }
        Ok(count)
    }
}

/// The bytes that have arrived. Empty at the end of the stream.
fn next(source: &mut impl BufRead) -> Result<&[u8], Broken> {
    loop {
        match source.fill_buf() {
            Ok([]) => return Ok(&[]),
            // This doesn't read again.
            Ok(_) => return source.fill_buf().map_err(Broken::Source),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(Broken::Source(error)),
        }
    }
}

/// Appends a number of bytes as they arrive. Returns false if the stream ends before them.
fn append(source: &mut impl BufRead, out: &mut Vec<u8>, mut count: usize) -> Result<bool, Broken> {
    while count > 0 {
        let bytes = next(source)?;
        let length = bytes.len().min(count);
        if length == 0 {
            return Ok(false);
        }
        out.extend_from_slice(bytes.split_at(length).0);
        source.consume(length);
        count -= length;
    }
    Ok(true)
}
