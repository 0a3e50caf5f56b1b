//! The hello messages of open TLS 1.2 connections, for captures that begin after them.
//!
//! Keys of TLS 1.2 depend on the server's random, which no key log has. So each file of a ring has a line for each open
//! connection. It is read like a line of a key log, but has only what was sent in cleartext.
//!
//! The recorder finds them itself, because whatever decodes its packets may lag behind or skip some. It only looks at the start
//! of segments, so it misses a `ClientHello` that shares its segment with a PROXY protocol header.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::{fmt, mem};

use super::handshake::{CLIENT_HELLO, Hello, HelloReader, ServerHello, SessionId};
use super::key_material::{Random, hex};
use super::record_format::HANDSHAKE;
use super::suite::{Suite, TlsVersion};
use crate::capture::{Packet, Segment, Segments};

const LABEL: &str = "TLS_1_2_HELLOS";
/// Beyond this, the half that has been idle longest is forgotten. The end of a connection may not have been captured.
const MAX_OPEN: usize = 1 << 13;
/// A server that has sent this much without a hello has none: it is twice the largest record.
const MAX_ANSWER: usize = 32 << 10;

/// What the keys of a connection are derived from, apart from its master secret.
#[derive(Debug, Clone, Copy)]
pub(super) struct Hellos {
    pub(super) client: SocketAddr,
    pub(super) server: SocketAddr,
    pub(super) random: Random,
    pub(super) answer: ServerHello,
}

impl Hellos {
    /// `TLS_1_2_HELLOS CLIENT SERVER CLIENT_RANDOM SERVER_RANDOM SUITE ENCRYPT_THEN_MAC [SESSION_ID]`
    fn line(&self) -> String {
        let Self { client, server, random, answer } = self;
        let mut line = format!("{LABEL} {client} {server}");
        let (suite, option) = (answer.suite.0.to_be_bytes(), [answer.encrypt_then_mac.into()]);
        for bytes in [&random[..], &answer.random, &suite, &option, answer.session.as_slice()] {
            line.push(' ');
            line.push_str(&base16ct::lower::encode_string(bytes));
        }
        line + "\n"
    }

    pub(super) fn parse(line: &[u8]) -> Option<Self> {
        let mut words = str::from_utf8(line.strip_prefix(LABEL.as_bytes())?).ok()?.split_ascii_whitespace();
        let (client, server) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        let mut next = || hex::<32>(words.next().unwrap_or_default().as_bytes());
        let (random, of_server) = (next()?.into_inner().ok()?, next()?.into_inner().ok()?);
        let answer = ServerHello {
            version: TlsVersion::TLS_1_2,
            random: of_server,
            suite: Suite(u16::from_be_bytes(next()?.as_slice().try_into().ok()?)),
            encrypt_then_mac: next()?.as_slice() == [1],
            session: SessionId::new(&next()?)?,
            is_compressed: false,
        };
        Some(Self { client, server, random, answer })
    }
}

/// The hellos of the TLS 1.2 connections that are open. They contain no secret.
#[derive(Default)]
pub struct OpenHellos {
    segments: Segments,
    connections: Connections,
}

#[derive(Default)]
pub(super) struct Connections {
    /// By their ends, the lower one first.
    open: BTreeMap<[SocketAddr; 2], Connection>,
    /// Counts segments.
    clock: u64,
}

struct Connection {
    client: SocketAddr,
    stage: Stage,
    /// Whether the client and the server have sent a FIN.
    has_finished: [bool; 2],
    last_seen: u64,
}

enum Stage {
    Greeted(Box<Greeting>),
    Answered { line: String },
}

/// A `ClientHello` that waits for its answer.
struct Greeting {
    random: Random,
    /// The server's next sequence number.
    next: u32,
    /// Segments that have overtaken it.
    early: BTreeMap<u32, Vec<u8>>,
    received: usize,
    reader: HelloReader,
}

impl OpenHellos {
    /// Takes note of a packet. Returns the line of its connection, if it completes that.
    pub fn packet(&mut self, packet: &Packet<'_>) -> Option<String> {
        self.connections.segment(&self.segments.segment(packet).ok()?)
    }

    /// The lines of all open connections.
    pub fn lines(&self) -> String {
        self.connections.lines()
    }
}

impl fmt::Debug for OpenHellos {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OpenHellos").finish_non_exhaustive()
    }
}

impl Connections {
    pub(super) fn segment(&mut self, segment: &Segment<'_>) -> Option<String> {
        let Segment { source, destination, .. } = *segment;
        let ends = [source.min(destination), source.max(destination)];
        self.clock += 1;
        let Some(connection) = self.open.get_mut(&ends) else {
            let stage = Stage::Greeted(Box::new(Greeting::of(segment)?));
            self.make_room();
            self.open
                .insert(ends, Connection { client: source, stage, has_finished: [false; 2], last_seen: self.clock });
            return None;
        };
        let is_from_client = source == connection.client;
        let [client, server] = &mut connection.has_finished;
        *(if is_from_client { client } else { server }) |= segment.fin;
        connection.last_seen = self.clock;
        // A SYN starts another connection with the same ports.
        if segment.syn || segment.rst || connection.has_finished == [true; 2] {
            self.open.remove(&ends);
            return None;
        }
        let (Stage::Greeted(greeting), false) = (&mut connection.stage, is_from_client) else { return None };
        greeting.receive(segment);
        match greeting.reader.hello {
            None if !greeting.reader.has_failed && greeting.received <= MAX_ANSWER => return None,
            Some(Hello::Server(answer)) if answer.version == TlsVersion::TLS_1_2 && !answer.is_compressed => {
                let line = Hellos { client: destination, server: source, random: greeting.random, answer }.line();
                connection.stage = Stage::Answered { line: line.clone() };
                return Some(line);
            }
            _ => {}
        }
        self.open.remove(&ends);
        None
    }

    pub(super) fn lines(&self) -> String {
        let mut lines = String::new();
        for connection in self.open.values() {
            if let Stage::Answered { line } = &connection.stage {
                lines.push_str(line);
            }
        }
        lines
    }

    fn make_room(&mut self) {
        if self.open.len() >= MAX_OPEN {
            let mut times: Vec<u64> = self.open.values().map(|connection| connection.last_seen).collect();
            let (_, &mut median, _) = times.select_nth_unstable(MAX_OPEN / 2);
            self.open.retain(|_, connection| connection.last_seen >= median);
        }
    }
}

impl Greeting {
    /// `None` unless the segment starts with a `ClientHello`. Its random comes after the headers of the record and the message,
    /// and a version.
    fn of(segment: &Segment<'_>) -> Option<Self> {
        let [HANDSHAKE, 3, _, _, _, CLIENT_HELLO, _, _, _, 3, _, rest @ ..] = segment.payload else { return None };
        let (random, next) = (*rest.first_chunk()?, segment.acknowledgment?);
        Some(Self { random, next, early: BTreeMap::new(), received: 0, reader: HelloReader::default() })
    }

    /// Takes a segment of the server.
    fn receive(&mut self, segment: &Segment<'_>) {
        if segment.payload.is_empty() {
            return;
        }
        let mut bytes = segment.payload.to_vec();
        self.received += bytes.len();
        if segment.sequence != self.next {
            self.early.insert(segment.sequence, mem::take(&mut bytes));
        }
        while !bytes.is_empty() {
            self.reader.push(&bytes);
            self.next = self.next.wrapping_add(bytes.len() as u32);
            bytes = self.early.remove(&self.next).unwrap_or_default();
        }
    }
}
