//! Connections through proxies: removes the handshake with the proxy.

use std::net::{IpAddr, SocketAddr};

use foldhash::{HashMap, HashMapExt};
use nom::bytes::streaming::{tag, take, take_until};
use nom::error::{Error, ErrorKind};
use nom::multi::length_data;
use nom::number::streaming::{be_u8, be_u16};
use nom::{Err, Parser};

use crate::decisions::{DecisionLog, Place};
use crate::stream::{Connection, ConnectionId, Direction, End, Gap, Origin, StreamSink};

/// Passes streams on without the handshake with a proxy. This happens before TLS decryption, so connections through a
/// proxy are decrypted and decoded like any other.
pub(super) struct ProxyHandshakes<S: ?Sized> {
    /// Connections that may start with a handshake, and those with another client address.
    states: HashMap<ConnectionId, State>,
    counters: ProxyCounters,
    traces: Option<Vec<HandshakeTrace>>,
    pub(super) log: DecisionLog,
    sink: S,
}

/// See [`Traced::ProxyHandshake`](crate::stream::Traced::ProxyHandshake).
type HandshakeTrace = (ConnectionId, [Vec<u8>; 2]);

/// Connections by kind of proxy.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ProxyCounters {
    /// With a PROXY protocol header.
    pub proxy_protocol: u64,
    /// Through HTTP CONNECT.
    pub http: u64,
    /// Through SOCKS5.
    pub socks5: u64,
}

enum State {
    /// Data that may belong to a handshake.
    Pending(Vec<(Direction, Origin, Vec<u8>)>),
    /// The client for which a load balancer opened the connection.
    Client(SocketAddr),
}

#[derive(Debug, PartialEq, Eq)]
enum Handshake {
    /// With the address of the client, unless the load balancer connects on its own behalf.
    ProxyProtocol(Option<SocketAddr>),
    Http,
    Socks5,
}

/// Maximum length of a handshake.
const MAX_HANDSHAKE: usize = 1 << 12;
/// The method of SOCKS5 with a user's name and a password.
const SOCKS_PASSWORD: u8 = 2;

impl<S: StreamSink + ?Sized> ProxyHandshakes<S> {
    pub(super) fn new(sink: S) -> Self
    where
        S: Sized,
    {
        Self { sink, states: HashMap::new(), counters: ProxyCounters::default(), traces: None, log: DecisionLog::Off }
    }

    pub(super) fn sink(&self) -> &S {
        &self.sink
    }

    pub(super) fn sink_mut(&mut self) -> &mut S {
        &mut self.sink
    }

    pub(super) fn counters(&self) -> ProxyCounters {
        self.counters
    }

    /// The handshakes that were removed. They are kept from the first call on.
    pub(super) fn traces(&mut self) -> &mut Vec<HandshakeTrace> {
        self.traces.get_or_insert_default()
    }

    /// Looks for a handshake in the received data. Once its end is certain, passes on the data after it.
    fn detect(&mut self, connection: &Connection) {
        let Some(State::Pending(segments)) = self.states.get(&connection.id) else { return };
        let [client, server] = [Direction::Forward, Direction::Backward].map(|side| {
            let sent = segments.iter().filter(|(direction, ..)| *direction == side);
            sent.flat_map(|(_, _, bytes)| bytes).copied().collect::<Vec<u8>>()
        });
        match handshake(&client, &server) {
            Err(Err::Incomplete(_)) if client.len() + server.len() < MAX_HANDSHAKE => {}
            Err(_) => self.pass_on(connection, [0, 0]),
            Ok((handshake, client_rest, server_rest)) => {
                let skip = [client.len() - client_rest.len(), server.len() - server_rest.len()];
                let place = Place::of(connection, segments.last().map(|(_, origin, _)| origin.packet));
                self.log.write_at(
                    place,
                    format_args!("skipped its first bytes, because they are {}", handshake.description()),
                );
                if let Some(traces) = &mut self.traces {
                    let mut own = [client, server];
                    own.iter_mut().zip(skip).for_each(|(bytes, length)| bytes.truncate(length));
                    handshake.remove_credentials(&mut own);
                    traces.push((connection.id, own));
                }
                let (count, address) = match handshake {
                    Handshake::ProxyProtocol(address) => (&mut self.counters.proxy_protocol, address),
                    Handshake::Http => (&mut self.counters.http, None),
                    Handshake::Socks5 => (&mut self.counters.socks5, None),
                };
                *count += 1;
                let initiator = address.unwrap_or(connection.initiator);
                self.pass_on(&Connection { initiator, ..*connection }, skip);
                if let Some(address) = address {
                    self.states.insert(connection.id, State::Client(address));
                }
            }
        }
    }

    /// Passes on the received data, except for the first bytes of each direction.
    fn pass_on(&mut self, connection: &Connection, mut skip: [usize; 2]) {
        let Some(State::Pending(segments)) = self.states.remove(&connection.id) else { return };
        for (direction, origin, bytes) in segments {
            let [forward, backward] = &mut skip;
            let skip = if direction == Direction::Forward { forward } else { backward };
            let skipped = bytes.len().min(*skip);
            *skip -= skipped;
            if let Some(bytes) = bytes.get(skipped..).filter(|bytes| !bytes.is_empty()) {
                let (offset, place) = (origin.offset + skipped as u64, origin.place.after(skipped as u64));
                self.sink.data(connection, direction, bytes, Origin { offset, place, ..origin });
            }
        }
    }

    /// The connection as its client opened it.
    fn original(&self, connection: &Connection) -> Connection {
        match self.states.get(&connection.id) {
            Some(State::Client(client)) => Connection { initiator: *client, ..*connection },
            _ => *connection,
        }
    }
}

impl<S: StreamSink + ?Sized> StreamSink for ProxyHandshakes<S> {
    fn open(&mut self, connection: &Connection) {
        if connection.handshake {
            self.states.insert(connection.id, State::Pending(Vec::new()));
        }
        self.sink.open(connection);
    }

    fn data(&mut self, connection: &Connection, direction: Direction, bytes: &[u8], origin: Origin) {
        if self.states.is_empty() {
            return self.sink.data(connection, direction, bytes, origin);
        }
        match self.states.get_mut(&connection.id) {
            Some(State::Pending(segments)) if !segments.is_empty() || may_be_handshake(direction, bytes) => {
                segments.push((direction, origin, bytes.to_vec()));
                self.detect(connection);
            }
            Some(State::Pending(_)) => {
                self.states.remove(&connection.id);
                self.sink.data(connection, direction, bytes, origin);
            }
            _ => self.sink.data(&self.original(connection), direction, bytes, origin),
        }
    }

    fn gap(&mut self, connection: &Connection, direction: Direction, gap: Gap) {
        self.pass_on(connection, [0, 0]);
        self.sink.gap(&self.original(connection), direction, gap);
    }

    fn discard(&mut self, connection: ConnectionId, bytes: u64) {
        self.sink.discard(connection, bytes);
    }

    fn close(&mut self, connection: &Connection, end: End) {
        self.pass_on(connection, [0, 0]);
        self.sink.close(&self.original(connection), end);
        self.states.remove(&connection.id);
    }

    fn close_undecrypted(&mut self, connection: &Connection, end: End) {
        self.sink.close_undecrypted(&self.original(connection), end);
        self.states.remove(&connection.id);
    }

    fn unreachable(&mut self, connection: &Connection, is_refused: bool) {
        self.sink.unreachable(connection, is_refused);
    }

    fn refuses(&mut self) -> bool {
        self.sink.refuses()
    }
}

impl Handshake {
    fn description(&self) -> &'static str {
        match self {
            Self::ProxyProtocol(Some(_)) => "a header of the PROXY protocol; its client address is used from here on",
            Self::ProxyProtocol(None) => "a header of the PROXY protocol",
            Self::Http => "an HTTP CONNECT exchange",
            Self::Socks5 => "a handshake of SOCKS5",
        }
    }

    /// Overwrites what may be a login in the bytes of the client and of the server. They still parse afterwards.
    fn remove_credentials(&self, [client, server]: &mut [Vec<u8>; 2]) {
        match self {
            Self::Http => [client, server].into_iter().for_each(|message| overwrite_headers(message)),
            Self::Socks5 if server.get(1) == Some(&SOCKS_PASSWORD) => {
                // The version and the methods are followed by a version, the user's name and the password.
                let methods = client.get(1).map_or(0, |count| usize::from(*count));
                let password = overwrite_sized(client, 2 + methods + 1);
                overwrite_sized(client, password);
            }
            Self::Socks5 | Self::ProxyProtocol(_) => {}
        }
    }
}

/// Overwrites all lines of an HTTP message but the first.
fn overwrite_headers(message: &mut [u8]) {
    let headers = message.iter_mut().skip_while(|byte| **byte != b'\n');
    headers.filter(|byte| !matches!(byte, b'\r' | b'\n')).for_each(|byte| *byte = b'*');
}

/// Overwrites the text whose length is the byte at `start`, and returns where it ends.
fn overwrite_sized(bytes: &mut [u8], start: usize) -> usize {
    let end = start + 1 + bytes.get(start).map_or(0, |length| usize::from(*length));
    // Its end may be missing.
    bytes.iter_mut().take(end).skip(start + 1).for_each(|byte| *byte = b'*');
    end
}

/// Whether the first bytes of a connection may start a handshake: `PROXY`, its binary form, `CONNECT`, or SOCKS version
/// 5.
fn may_be_handshake(direction: Direction, bytes: &[u8]) -> bool {
    direction == Direction::Forward && matches!(bytes, [b'P' | b'\r' | b'C' | 5, ..])
}

type Parsed<'b, T> = Result<(T, &'b [u8], &'b [u8]), Err<Error<&'b [u8]>>>;

/// Parses a handshake, and returns what client and server send after it.
fn handshake<'b>(client: &'b [u8], server: &'b [u8]) -> Parsed<'b, Handshake> {
    match client {
        [b'C', ..] => http_connect(client, server),
        [5, ..] => socks5(client, server),
        _ => {
            let (rest, address) = proxy_v1.or(proxy_v2).parse(client)?;
            Ok((Handshake::ProxyProtocol(address), rest, server))
        }
    }
}

/// RFC 9110, section 9.3.6.
fn http_connect<'b>(client: &'b [u8], server: &'b [u8]) -> Parsed<'b, Handshake> {
    let end = "\r\n\r\n";
    let (client, _) = (tag("CONNECT "), take_until(end), tag(end)).parse(client)?;
    let (server, _) = (tag("HTTP/1."), take(1_usize), tag(" 2"), take_until(end), tag(end)).parse(server)?;
    Ok((Handshake::Http, client, server))
}

/// RFC 1928, without authentication or with a password (RFC 1929).
fn socks5<'b>(client: &'b [u8], server: &'b [u8]) -> Parsed<'b, Handshake> {
    let address = |input| -> nom::IResult<&[u8], &[u8]> {
        let (input, kind) = be_u8(input)?;
        match kind {
            1 => take(4_usize)(input),
            3 => length_data(be_u8).parse(input),
            4 => take(16_usize)(input),
            _ => Err(Err::Error(Error::new(input, ErrorKind::Switch))),
        }
    };
    let (client, _) = (tag(&[5][..]), length_data(be_u8)).parse(client)?;
    let (server, (_, method)) = (tag(&[5][..]), be_u8).parse(server)?;
    let (client, server) = match method {
        0 => (client, server),
        SOCKS_PASSWORD => {
            let (client, _) = (tag(&[1][..]), length_data(be_u8), length_data(be_u8)).parse(client)?;
            (client, tag(&[1, 0][..])(server)?.0)
        }
        _ => return Err(Err::Error(Error::new(server, ErrorKind::Switch))),
    };
    let (client, _) = (tag(&[5, 1, 0][..]), address, be_u16).parse(client)?;
    let (server, _) = (tag(&[5, 0, 0][..]), address, be_u16).parse(server)?;
    Ok((Handshake::Socks5, client, server))
}

/// The text form of the PROXY protocol: `PROXY TCP4 192.0.2.1 198.51.100.1 40000 9092`.
fn proxy_v1(input: &[u8]) -> nom::IResult<&[u8], Option<SocketAddr>> {
    let (input, (_, line, _)) = (tag("PROXY "), take_until("\r\n"), tag("\r\n")).parse(input)?;
    let words: Vec<&str> = str::from_utf8(line).unwrap_or_default().split(' ').collect();
    let address = match words[..] {
        ["TCP4" | "TCP6", source, _, port, _] => source.parse::<IpAddr>().ok().zip(port.parse::<u16>().ok()),
        _ => None,
    };
    Ok((input, address.map(SocketAddr::from)))
}

/// The binary form of the PROXY protocol.
fn proxy_v2(input: &[u8]) -> nom::IResult<&[u8], Option<SocketAddr>> {
    let (input, _) = tag(&b"\r\n\r\n\0\r\nQUIT\n"[..])(input)?;
    let (input, (command, family, addresses)) = (be_u8, be_u8, length_data(be_u16)).parse(input)?;
    // Source and destination address, then their ports.
    let source = |length: usize| {
        let port = addresses.get(length * 2..)?.first_chunk()?;
        Some((addresses.get(..length)?, u16::from_be_bytes(*port)))
    };
    let address = match (command, family) {
        (0x21, 0x11) => source(4).and_then(|(ip, port)| Some((<[u8; 4]>::try_from(ip).ok()?, port).into())),
        (0x21, 0x21) => source(16).and_then(|(ip, port)| Some((<[u8; 16]>::try_from(ip).ok()?, port).into())),
        _ => None,
    };
    Ok((input, address))
}

#[cfg(test)]
mod tests;
