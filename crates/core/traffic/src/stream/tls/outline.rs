//! What a TLS handshake shows without keys: hellos, cleartext certificates and alerts, and the sizes of the rest.

use arrayvec::ArrayVec;

use super::certificate::Certificate;
use super::handshake::{CLIENT_HELLO, Fields, SERVER_HELLO, ServerHello, body_length};
use super::recognition::starts_record;
use super::record_format::{ALERT, APPLICATION_DATA, CHANGE_CIPHER_SPEC, HANDSHAKE, HEADER};
use super::suite::TlsVersion;
use crate::stream::{Direction, Mark, Origin};

const CERTIFICATE: u8 = 11;
const CERTIFICATE_REQUEST: u8 = 13;
const SERVER_NAME: u16 = 0;
const APPLICATION_PROTOCOLS: u16 = 16;

/// Sizes of an encrypted alert in TLS 1.3: two bytes, their type and the tag. Java adds 16 bytes of padding.
const ALERT_SIZES: [usize; 2] = [19, 35];
/// No certificate fits into a smaller record.
const MIN_CERTIFICATE: usize = 200;
/// Longer handshake messages aren't read.
const MAX_MESSAGE: usize = 1 << 15;
/// The hello may follow the handshake with a proxy.
const MAX_SEGMENTS_BEFORE: u8 = 8;
/// A capture may begin in a long message, whose records needn't start with segments.
const MAX_SEGMENTS_WITHOUT_RECORD: u8 = 128;

/// The start of a TLS connection.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Handshake {
    /// The start of the ClientHello.
    pub hello: Mark,
    /// The name that the client asked for (SNI).
    pub server_name: Option<Box<[u8]>>,
    /// The client offered application protocols (ALPN), as those of HTTP do and those of Kafka don't.
    pub has_application_protocols: bool,
    /// The version that the server chose.
    pub version: Option<TlsVersion>,
    /// That of the server. TLS 1.3 encrypts it.
    pub certificate: Option<Certificate>,
    /// Whether the client sent a certificate. In TLS 1.3 this is inferred from the size of its first encrypted record.
    pub has_client_certificate: Option<bool>,
    /// The first alert that is fatal, or is encrypted and comes before any data.
    pub alert: Option<Alert>,
    /// The client has sent an encrypted alert after its part of the handshake, which normally is `close_notify`.
    pub is_client_closing: bool,
    /// How far it got.
    pub stage: Stage,
    /// Bytes are missing, so it may have got further.
    pub is_incomplete: bool,
}

/// How far a handshake got.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// The server hasn't answered.
    #[default]
    ClientHello,
    /// The server has answered the hello.
    ServerHello,
    /// The client has sent its last message.
    Finished,
    /// The client has sent data.
    Requested,
    /// The server has answered it.
    Answered,
}

impl Stage {
    /// The last message of the handshake that was sent, or `complete`.
    pub fn name(self) -> &'static str {
        match self {
            Self::ClientHello => "ClientHello",
            Self::ServerHello => "ServerHello",
            Self::Finished | Self::Requested => "Finished",
            Self::Answered => "complete",
        }
    }
}

/// A TLS alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Alert {
    /// Otherwise the server sent it.
    pub is_from_client: bool,
    /// `None` if it is encrypted.
    pub description: Option<u8>,
    /// The packet that completed it.
    pub mark: Mark,
}

impl Alert {
    /// The name of its description (RFC 8446, section 6).
    pub fn name(&self) -> &'static str {
        self.description.map_or("encrypted", |description| Self::name_of(description).unwrap_or("unknown"))
    }

    pub(crate) fn name_of(description: u8) -> Option<&'static str> {
        Some(match description {
            0 => "close_notify",
            10 => "unexpected_message",
            20 => "bad_record_mac",
            22 => "record_overflow",
            40 => "handshake_failure",
            42 => "bad_certificate",
            43 => "unsupported_certificate",
            44 => "certificate_revoked",
            45 => "certificate_expired",
            46 => "certificate_unknown",
            47 => "illegal_parameter",
            48 => "unknown_ca",
            49 => "access_denied",
            50 => "decode_error",
            51 => "decrypt_error",
            70 => "protocol_version",
            71 => "insufficient_security",
            80 => "internal_error",
            90 => "user_canceled",
            109 => "missing_extension",
            112 => "unrecognized_name",
            116 => "certificate_required",
            120 => "no_application_protocol",
            _ => return None,
        })
    }

    /// The description in the body of an alert, unless it only closes the connection or warns.
    pub(super) fn failure(body: &[u8]) -> Option<u8> {
        const FATAL: u8 = 2;
        if let [FATAL, description @ 1..=255] = *body { Some(description) } else { None }
    }
}

/// Whether these bytes are one record that has an alert, or the size of an encrypted one in TLS 1.3.
#[inline]
pub(in crate::stream) fn is_alert_record(bytes: &[u8]) -> bool {
    let [content @ (ALERT | APPLICATION_DATA), 3, _, 0, length, body @ ..] = bytes else { return false };
    body.len() == usize::from(*length) && (*content == ALERT || ALERT_SIZES.contains(&body.len()))
}

/// Reads the start of both streams of a connection.
#[derive(Debug, Default)]
pub(in crate::stream) struct HandshakeReader {
    segments: u8,
    is_done: bool,
    /// There is no ClientHello, but another record.
    pub(in crate::stream) has_records: bool,
    state: Option<Box<State>>,
}

#[derive(Debug)]
struct State {
    handshake: Handshake,
    client: Direction,
    /// Client and server.
    streams: [Stream; 2],
    is_certificate_requested: bool,
}

#[derive(Debug, Default)]
struct Stream {
    header: ArrayVec<u8, HEADER>,
    /// Bytes of the current record that are still to come.
    left: usize,
    /// The incomplete message or alert, if it is in cleartext.
    cleartext: Vec<u8>,
    has_changed_cipher: bool,
}

impl HandshakeReader {
    pub(in crate::stream) fn handshake(&self) -> Option<&Handshake> {
        self.state.as_ref().map(|state| &state.handshake)
    }

    #[inline]
    pub(in crate::stream) fn push(&mut self, direction: Direction, bytes: &[u8], origin: Origin) {
        if !self.is_done {
            self.read(direction, bytes, Mark { packet: origin.packet, time: origin.time });
        }
    }

    pub(in crate::stream) fn lose(&mut self) {
        if let Some(state) = self.state.as_mut().filter(|_| !self.is_done) {
            state.handshake.is_incomplete = true;
        }
        self.finish();
    }

    fn finish(&mut self) {
        self.is_done = true;
        if let Some(state) = &mut self.state {
            state.streams = Default::default();
        }
    }

    fn read(&mut self, direction: Direction, bytes: &[u8], mark: Mark) {
        let is_early = self.segments < MAX_SEGMENTS_BEFORE;
        if self.state.is_none() && is_early && matches!(bytes, [HANDSHAKE, 3, _, _, _, CLIENT_HELLO, ..]) {
            self.state = Some(Box::new(State {
                handshake: Handshake { hello: mark, ..Handshake::default() },
                client: direction,
                streams: Default::default(),
                is_certificate_requested: false,
            }));
        }
        let Some(state) = &mut self.state else {
            self.segments += 1;
            self.has_records |= starts_record(bytes);
            self.is_done =
                self.segments >= if self.has_records { MAX_SEGMENTS_BEFORE } else { MAX_SEGMENTS_WITHOUT_RECORD };
            return;
        };
        let is_valid = state.read(direction == state.client, bytes, mark).is_some();
        if !is_valid || state.handshake.stage == Stage::Answered {
            self.finish();
        }
    }
}

impl State {
    fn stream(&mut self, is_client: bool) -> &mut Stream {
        let [client, server] = &mut self.streams;
        if is_client { client } else { server }
    }

    /// Returns `None` if the bytes aren't TLS.
    fn read(&mut self, is_client: bool, mut bytes: &[u8], mark: Mark) -> Option<()> {
        while !bytes.is_empty() {
            let stream = self.stream(is_client);
            let had_header = stream.header.is_full();
            let wanted = if had_header { stream.left } else { stream.header.remaining_capacity() };
            let (part, rest) = bytes.split_at(wanted.min(bytes.len()));
            bytes = rest;
            if !had_header {
                stream.header.extend(part.iter().copied());
            }
            let Some(header) = stream.header.first_chunk().copied() else { break };
            let (length, [content, ..]) = (body_length(header)?, header);
            let is_encrypted = content == APPLICATION_DATA || stream.has_changed_cipher;
            stream.left = if had_header { stream.left - part.len() } else { length };
            if had_header && !is_encrypted && content != CHANGE_CIPHER_SPEC {
                stream.cleartext.extend_from_slice(part);
            }
            if stream.left > 0 {
                continue;
            }
            stream.header.clear();
            let mut cleartext = std::mem::take(&mut stream.cleartext);
            match content {
                // TLS 1.3 only sends it for the sake of middleboxes.
                CHANGE_CIPHER_SPEC => {
                    self.stream(is_client).has_changed_cipher = self.handshake.version.is_some() && !self.is_1_3();
                }
                _ if is_encrypted => self.encrypted(is_client, content, length, mark),
                ALERT => {
                    if let Some(description) = Alert::failure(&cleartext) {
                        self.alert(is_client, Some(description), mark);
                    }
                }
                _ => {
                    let rest = self.messages(is_client, &cleartext).len();
                    cleartext.drain(..cleartext.len() - rest);
                    self.handshake.is_incomplete |= rest > MAX_MESSAGE;
                    self.stream(is_client).cleartext = (rest <= MAX_MESSAGE).then_some(cleartext)?;
                }
            }
        }
        Some(())
    }

    fn is_1_3(&self) -> bool {
        self.handshake.version == Some(TlsVersion::TLS_1_3)
    }

    fn alert(&mut self, is_from_client: bool, description: Option<u8>, mark: Mark) {
        self.handshake.alert.get_or_insert(Alert { is_from_client, description, mark });
    }

    fn encrypted(&mut self, is_client: bool, content: u8, length: usize, mark: Mark) {
        let is_alert = content == ALERT || self.is_1_3() && ALERT_SIZES.contains(&length);
        let stage = self.handshake.stage;
        self.handshake.stage = match (is_client, stage) {
            (true, Stage::ClientHello | Stage::ServerHello) if is_alert => return self.alert(true, None, mark),
            (true, _) if is_alert => return self.handshake.is_client_closing = true,
            (false, Stage::Finished | Stage::Requested) if is_alert && !self.handshake.is_client_closing => {
                return self.alert(false, None, mark);
            }
            (true, Stage::ServerHello) => {
                if self.is_1_3() {
                    self.handshake.has_client_certificate = Some(length >= MIN_CERTIFICATE);
                }
                Stage::Finished
            }
            (true, Stage::Finished) if content == APPLICATION_DATA => Stage::Requested,
            (false, Stage::Requested) if content == APPLICATION_DATA && !is_alert => Stage::Answered,
            _ => stage,
        };
    }

    /// Reads complete handshake messages, and returns the rest.
    fn messages<'b>(&mut self, is_client: bool, mut bytes: &'b [u8]) -> &'b [u8] {
        while let Some((&[kind, high, middle, low], rest)) = bytes.split_first_chunk()
            && let Some((body, rest)) = rest.split_at_checked(u32::from_be_bytes([0, high, middle, low]) as usize)
        {
            bytes = rest;
            match (is_client, kind) {
                (true, CLIENT_HELLO) => drop(self.client_hello(body)),
                (false, SERVER_HELLO) => {
                    self.handshake.version = ServerHello::parse(body).map(|hello| hello.version);
                    self.handshake.stage = self.handshake.stage.max(Stage::ServerHello);
                }
                // The lengths of the chain and of its first certificate come first.
                (false, CERTIFICATE) => self.handshake.certificate = body.get(6..).and_then(Certificate::parse),
                (false, CERTIFICATE_REQUEST) => self.is_certificate_requested = true,
                (true, CERTIFICATE) if self.is_certificate_requested => {
                    self.handshake.has_client_certificate = Some(body.len() > 3);
                }
                _ => {}
            }
        }
        bytes
    }

    /// RFC 8446, section 4.1.2, and RFC 6066, section 3.
    fn client_hello(&mut self, body: &[u8]) -> Option<()> {
        let mut rest = Fields(body.get(2 + 32..)?);
        let session = *rest.take(1)?.first()?;
        rest.take(session.into())?;
        rest.vector()?;
        let compressions = *rest.take(1)?.first()?;
        rest.take(compressions.into())?;
        let mut extensions = Fields(rest.vector()?);
        while let Some((kind, value)) = extensions.u16().zip(extensions.vector()) {
            match kind {
                SERVER_NAME => {
                    let name = value.get(3..).and_then(|name| Fields(name).vector());
                    self.handshake.server_name = name.filter(|name| name.len() <= 255).map(Box::from);
                }
                APPLICATION_PROTOCOLS => self.handshake.has_application_protocols = true,
                _ => {}
            }
        }
        Some(())
    }
}
