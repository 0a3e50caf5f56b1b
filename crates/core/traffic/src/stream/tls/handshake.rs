//! Reads the hello messages of a handshake, which determine how records are encrypted.

use super::key_material::Random;
use super::record_format::{ALERT, APPLICATION_DATA, HANDSHAKE, HEADER as RECORD_HEADER, Header};
use super::suite::{Suite, Tls, TlsVersion};

pub(super) const CLIENT_HELLO: u8 = 1;
pub(super) const SERVER_HELLO: u8 = 2;

const ENCRYPT_THEN_MAC: u16 = 22;
const SUPPORTED_VERSIONS: u16 = 43;

/// The random of a `HelloRetryRequest` (RFC 8446, section 4.1.3).
const RETRY: Random = [
    0xcf, 0x21, 0xad, 0x74, 0xe5, 0x9a, 0x61, 0x11, 0xbe, 0x1d, 0x8c, 0x02, 0x1e, 0x65, 0xb8, 0x91, 0xc2, 0xa2, 0x11,
    0x16, 0x7a, 0xbb, 0x8c, 0x5e, 0x07, 0x9e, 0x09, 0xe2, 0xc8, 0xa8, 0x33, 0x9c,
];

/// The longest body of a record (RFC 5246, section 6.2.3).
pub(super) const MAX_BODY: usize = (1 << 14) + 2048;

/// Returns the length of a record's body, or None if the header is invalid.
pub(crate) fn body_length([content, major, minor, high, low]: Header) -> Option<usize> {
    let length = usize::from(u16::from_be_bytes([high, low]));
    ((20..=24).contains(&content) && major == 3 && minor <= 4 && length <= MAX_BODY).then_some(length)
}

/// The length of the TLS record that bytes start with, including its header.
pub fn tls_record_length(bytes: &[u8]) -> Option<usize> {
    let header: &Header = bytes.first_chunk()?;
    body_length(*header).map(|length| header.len() + length)
}

/// The first message of a side.
#[derive(Clone, Copy, Debug)]
pub(super) enum Hello {
    Client(Random),
    Server(ServerHello),
}

/// Finds the hello at the start of a stream.
#[derive(Debug, Default)]
pub(super) struct HelloReader {
    pub(super) hello: Option<Hello>,
    /// There is no hello, or a part of it is missing.
    pub(super) has_failed: bool,
    /// Bytes of incomplete records.
    records: Vec<u8>,
    /// Bytes of incomplete messages.
    messages: Vec<u8>,
}

impl HelloReader {
    /// Notes that bytes are missing.
    pub(super) fn lose(&mut self) {
        self.has_failed |= self.hello.is_none();
    }

    pub(super) fn push(&mut self, bytes: &[u8]) {
        if self.hello.is_some() || self.has_failed {
            return;
        }
        self.records.extend_from_slice(bytes);
        let mut is_end = false;
        let mut records = &self.records[..];
        while let Some((header, rest)) = records.split_first_chunk::<RECORD_HEADER>() {
            // An alert in cleartext has two bytes.
            let is_encrypted = |length: usize| header[0] == APPLICATION_DATA || header[0] == ALERT && length > 2;
            let Some(length) = body_length(*header).filter(|length| !is_encrypted(*length)) else {
                is_end = true;
                break;
            };
            let Some((body, rest)) = rest.split_at_checked(length) else { break };
            if header[0] == HANDSHAKE {
                self.messages.extend_from_slice(body);
            }
            records = rest;
        }
        let done = self.records.len() - records.len();
        self.records.drain(..done);
        self.read_messages();
        self.has_failed = is_end && self.hello.is_none();
    }

    fn read_messages(&mut self) {
        let mut messages = &self.messages[..];
        while let Some((&[kind, high, middle, low], rest)) = messages.split_first_chunk()
            && let Some((message, rest)) = rest.split_at_checked(u32::from_be_bytes([0, high, middle, low]) as usize)
            && self.hello.is_none()
        {
            messages = rest;
            self.hello = match kind {
                CLIENT_HELLO => message.get(2..).and_then(<[u8]>::first_chunk).copied().map(Hello::Client),
                // Another one follows a `HelloRetryRequest`.
                SERVER_HELLO => ServerHello::parse(message).filter(|hello| hello.random != RETRY).map(Hello::Server),
                _ => None,
            };
        }
        let done = self.messages.len() - messages.len();
        self.messages.drain(..done);
    }
}

/// The server's choice of version and cipher suite.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ServerHello {
    pub(super) version: TlsVersion,
    pub(super) suite: Suite,
    pub(super) random: Random,
    pub(super) session: SessionId,
    pub(super) encrypt_then_mac: bool,
    /// Records are compressed before encryption.
    pub(super) is_compressed: bool,
}

impl ServerHello {
    pub(super) fn tls(&self) -> Tls {
        Tls { version: self.version, suite: self.suite }
    }

    pub(super) fn parse(body: &[u8]) -> Option<Self> {
        let mut rest = Fields(body);
        let mut version = TlsVersion(rest.u16()?);
        let random = *rest.take(32)?.first_chunk()?;
        let session = *rest.take(1)?.first()?;
        let session = SessionId::new(rest.take(session.into())?)?;
        let suite = Suite(rest.u16()?);
        let is_compressed = rest.take(1)? != [0];
        let mut encrypt_then_mac = false;
        let mut extensions = Fields(rest.vector().unwrap_or_default());
        while let Some((kind, value)) = extensions.u16().zip(extensions.vector()) {
            match (kind, value) {
                (ENCRYPT_THEN_MAC, _) => encrypt_then_mac = true,
                (SUPPORTED_VERSIONS, &[major, minor]) => version = TlsVersion(u16::from_be_bytes([major, minor])),
                _ => {}
            }
        }
        Some(Self { version, suite, random, session, encrypt_then_mac, is_compressed })
    }
}

/// The id of a session of TLS 1.2. Connections that resume it have the same master secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SessionId {
    padded: Random,
    length: usize,
}

impl SessionId {
    pub(super) fn new(bytes: &[u8]) -> Option<Self> {
        let mut padded = Random::default();
        padded.get_mut(..bytes.len())?.copy_from_slice(bytes);
        Some(Self { padded, length: bytes.len() })
    }

    pub(super) fn as_slice(&self) -> &[u8] {
        self.padded.get(..self.length).unwrap_or_default()
    }

    /// Stands for a client's random in a key log, unless it is empty.
    pub(super) fn as_random(&self) -> Option<&Random> {
        (self.length > 0).then_some(&self.padded)
    }
}

/// The unread part of a message.
pub(super) struct Fields<'a>(pub(super) &'a [u8]);

impl<'a> Fields<'a> {
    pub(super) fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(taken)
    }

    pub(super) fn u16(&mut self) -> Option<u16> {
        self.take(2)?.first_chunk().map(|number| u16::from_be_bytes(*number))
    }

    /// Bytes after their length in 16 bits.
    pub(super) fn vector(&mut self) -> Option<&'a [u8]> {
        let length = self.u16()?;
        self.take(length.into())
    }
}
