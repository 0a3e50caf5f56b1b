//! Lets the fuzz targets reach the parsers of the proxy. This isn't a stable API.

use std::ffi::OsString;
use std::sync::LazyLock;
use std::time::Duration;

use kafkascope_certificates::{Algorithms, Roots};
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use rustls::pki_types::{CertificateDer, UnixTime};

use super::address::Address;
pub use super::client_config::fuzzing::{read_properties, read_store};
use super::client_config::login::{Login, Mechanism};
use super::command::{arguments, nested};
use super::rewrite::Rewriter;
use super::topic_names::scram::{SHA_256, Scram};

/// Finds the settings in the arguments of a command, and returns the arguments with each value put back.
pub fn rewrite_arguments(words: &[OsString]) -> Vec<OsString> {
    let mut rewritten = words.to_vec();
    for place in arguments::places(words) {
        nested::edited(place.name(words), &place.value(words).to_string_lossy(), &|_, old| Some(old.to_owned()));
        place.replace(&mut rewritten, place.value(words));
    }
    rewritten
}

/// Verifies a server's chain in January 2027.
pub fn verify(
    chain: &[CertificateDer<'_>],
    trusted: &[CertificateDer<'_>],
    host: Option<&str>,
    algorithms: Algorithms<'_>,
) -> Result<(), String> {
    let (leaf, sent) = chain.split_first().ok_or("no certificate")?;
    let now = UnixTime::since_unix_epoch(Duration::from_secs(1_800_000_001));
    Roots::new(trusted, "the file").verify(leaf, sent, host, now, algorithms)
}

/// Logs in with SCRAM and the nonce `nonce`, at a broker that sends these two tokens.
pub fn log_in(server_first: &[u8], server_final: &[u8]) -> Result<(), String> {
    let login =
        Login { mechanism: Mechanism::ScramSha256, user: "user".into(), password: "pencil".into(), is_token: false };
    let (_, expected) = Scram::new(&SHA_256, &login, "nonce".into()).client_final(server_first)?;
    expected.verify(server_final)
}

/// A response as the proxy forwards it.
#[derive(Debug)]
pub struct Forwarded {
    /// With its size.
    pub frame: Vec<u8>,
    /// The node ids, hosts and ports that were replaced.
    pub replaced: Vec<(u32, String, u16)>,
    /// For the user.
    pub notes: Vec<String>,
}

/// Gives all brokers in a response one address. `None` if the proxy doesn't look at responses to this request.
pub fn rewrite(key: ApiKey, version: i16, frame: &[u8], host: &str, port: u16) -> Option<Forwarded> {
    static CATALOG: LazyLock<Catalog> = LazyLock::new(Catalog::builtin);
    static REWRITER: LazyLock<Rewriter> = LazyLock::new(|| Rewriter::new(&CATALOG));
    if !REWRITER.applies_to(key, version) {
        return None;
    }
    let (mut replaced, mut forwarded) = (Vec::new(), Vec::new());
    let rewritten = REWRITER.rewrite((key, version), frame, |node, address| {
        replaced.push((node.id, address.host, address.port));
        Ok(Address { host: host.to_owned(), port })
    });
    let rewritten = rewritten.ok()?;
    rewritten.write(frame, &mut forwarded).ok()?;
    Some(Forwarded { frame: forwarded, replaced, notes: rewritten.notes })
}
