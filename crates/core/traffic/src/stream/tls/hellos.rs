//! The hello messages of open TLS 1.2 connections, for captures that begin after them.
//!
//! Keys of TLS 1.2 depend on the server's random, which no key log has. So each file of a ring has a line for each open
//! connection. It is read like a line of a key log, but has only what was sent in cleartext.
//!
//! This doesn't work with tcpdump, with PROXY protocol headers, or for connections that are older than the recorder.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::handshake::{ServerHello, SessionId};
use super::key_material::{Random, hex};
use super::suite::{Suite, TlsVersion};

const LABEL: &str = "TLS_1_2_HELLOS";
/// Later connections aren't kept until others close.
const MAX_OPEN: usize = 1 << 13;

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

/// The hellos of the TLS 1.2 connections that are open. The thread that reads packets adds them, and another one may save
/// them. They contain no secret.
#[derive(Debug, Clone, Default)]
pub struct OpenHellos(Arc<Mutex<Lines>>);

#[derive(Debug, Default)]
struct Lines {
    by_number: BTreeMap<u64, String>,
    count: u64,
}

impl OpenHellos {
    fn lock(&self) -> MutexGuard<'_, Lines> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the number by which to remove them.
    pub(super) fn add(&self, hellos: &Hellos) -> Option<u64> {
        let mut lines = self.lock();
        let number = Some(lines.count).filter(|_| lines.by_number.len() < MAX_OPEN)?;
        lines.by_number.insert(number, hellos.line());
        lines.count += 1;
        Some(number)
    }

    pub(super) fn remove(&self, number: u64) {
        self.lock().by_number.remove(&number);
    }

    /// The lines that are new since the call that set `seen`; all if it is 0.
    pub fn lines(&self, seen: &mut u64) -> String {
        let lines = self.lock();
        lines.by_number.range(std::mem::replace(seen, lines.count)..).map(|(_, line)| line.as_str()).collect()
    }
}
