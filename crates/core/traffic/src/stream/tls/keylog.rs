//! TLS secrets from key logs (RFC 9850).

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use arrayvec::ArrayVec;
use foldhash::HashMap;
use kafkascope_base::saved_text::{self, StreamDecoder};

use super::handshake::SessionId;
use super::hellos::Hellos;
use super::key_material::{Random, Secret, hex};
use super::searches::Searches;
use crate::capture::{Captures, Reread};

/// The kind of a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Label {
    /// Master secret (TLS 1.2 and earlier).
    Master,
    /// Early data (TLS 1.3, like all below).
    ClientEarly,
    /// Handshake messages of the client.
    ClientHandshake,
    /// Handshake messages of the server.
    ServerHandshake,
    /// Application data of the client.
    Client,
    /// Application data of the server.
    Server,
}

pub(super) const LABELS: [(&str, Label); 6] = [
    ("CLIENT_RANDOM", Label::Master),
    ("CLIENT_EARLY_TRAFFIC_SECRET", Label::ClientEarly),
    ("CLIENT_HANDSHAKE_TRAFFIC_SECRET", Label::ClientHandshake),
    ("SERVER_HANDSHAKE_TRAFFIC_SECRET", Label::ServerHandshake),
    ("CLIENT_TRAFFIC_SECRET_0", Label::Client),
    ("SERVER_TRAFFIC_SECRET_0", Label::Server),
];

/// The start of a line with a master secret, in OpenSSL's format for sessions. Java agents log TLS 1.2 like this.
const SESSION: &[u8] = b"RSA Session-ID:";

/// Known labels that aren't needed for decryption.
const IGNORED_LABELS: [&str; 7] =
    ["EXPORTER_", "EARLY_EXPORTER_", "RSA", "CLIENT_TRAFFIC_SECRET_", "SERVER_TRAFFIC_SECRET_", "ECH_", "PMS_"];

/// The secrets of a connection, by label.
type Secrets = [Secret; LABELS.len()];

/// Number of connections whose secrets are kept; the oldest are dropped first.
pub(super) const MAX_CONNECTIONS: usize = if cfg!(test) { 1 << 12 } else { 1 << 19 };
pub(super) const MAX_TRAFFIC_SECRETS: usize = 2 * MAX_CONNECTIONS;
/// The room that OpenSSL has for a secret: `EVP_MAX_MD_SIZE`.
const OPENSSL_BUFFER: usize = 64;
/// Longer than any valid line.
const MAX_LINE: usize = 1024;
/// Bytes that are read at once.
const CHUNK: usize = 1 << 16;
/// Size limit for pipes and devices, which are read once. They must also end within 5 s.
const MAX_PIPE: u64 = 64 << 20;
/// Every segment of a connection without keys asks for new secrets, but files are only checked this often per
/// [`INTERVAL`].
const MAX_CHECKS: u32 = 16;
const INTERVAL: Duration = Duration::from_millis(100);

/// Known TLS secrets, and the growing files that they are read from.
#[derive(Debug, Clone, Default)]
pub struct KeyLog {
    /// By the client's random, or the id of the session.
    secrets: HashMap<Random, Box<Secrets>>,
    /// The latest secrets for application data in TLS 1.3, and the number of all.
    traffic: VecDeque<(Random, Label)>,
    traffic_count: u64,
    /// By client and server.
    hellos: HashMap<[SocketAddr; 2], Hellos>,
    searches: Searches,
    /// Connections, oldest first.
    order: VecDeque<Random>,
    /// Connections whose secrets were dropped.
    dropped: u64,
    /// Start of the current interval and number of checks in it.
    checks: Option<(Instant, u32)>,
    files: Vec<KeyLogFile>,
    /// Secrets may come from a file or from the capture.
    has_sources: bool,
    /// Number of secrets learned so far.
    learned: u64,
    /// Lines with a secret or with hello messages, whether they are needed or not.
    valid_lines: u64,
    invalid_lines: u64,
}

/// A key log that may still be written.
#[derive(Debug, Clone, Default)]
struct KeyLogFile {
    path: PathBuf,
    /// Size and modification time at the last check.
    seen: Option<(u64, Option<SystemTime>)>,
    /// Position of the first unread byte.
    done: u64,
    /// The bytes before it. If they have changed, the file was replaced or truncated.
    last: Vec<u8>,
    /// The text after the last line end.
    partial_line: String,
}

impl KeyLogFile {
    /// Whether the processed part still ends with the same bytes.
    fn is_unchanged(&self, file: &mut File) -> io::Result<bool> {
        let Some(start) = self.done.checked_sub(self.last.len() as u64) else { return Ok(false) };
        file.seek(SeekFrom::Start(start))?;
        let mut found = Vec::new();
        file.take(self.last.len() as u64).read_to_end(&mut found)?;
        Ok(found == self.last)
    }

    /// A decoder for the unread bytes. Key logs are cloned, but decoders can't be. So a new one gets the byte order
    /// mark again, and the last bytes, which may end inside a character.
    fn decoder(&self, file: &mut File) -> io::Result<StreamDecoder> {
        let mut decoder = StreamDecoder::default();
        if self.done > 0 {
            let mut mark = Vec::new();
            file.rewind()?;
            file.take(2).read_to_end(&mut mark)?;
            decoder.decode(&mark);
            decoder.decode(&self.last);
        }
        Ok(decoder)
    }
}

impl KeyLog {
    /// Reads a key log. A regular file is read on as it grows, whenever secrets are missing.
    ///
    /// # Errors
    /// When it can't be read, has invalid lines and no valid one, or is a pipe or device that doesn't end.
    pub fn add_file(&mut self, path: &Path) -> io::Result<()> {
        let (valid_before, invalid_before) = (self.valid_lines, self.invalid_lines);
        let mut has_invalid_end = false;
        if std::fs::metadata(path)?.is_file() {
            File::open(path)?;
            if Captures::new().add_file(path, Reread::No).is_ok() {
                return Err(io::Error::new(io::ErrorKind::InvalidData, "it is a capture, not a key log"));
            }
            self.follow(path);
            has_invalid_end = self.files.last().is_some_and(|file| !may_begin_line(&file.partial_line));
        } else {
            self.add(&kafkascope_base::small_file::read(path, MAX_PIPE)?);
        }
        if self.valid_lines == valid_before && (self.invalid_lines > invalid_before || has_invalid_end) {
            let why = "it is no key log: no line has a label such as CLIENT_RANDOM, a random and a secret";
            return Err(io::Error::new(io::ErrorKind::InvalidData, why));
        }
        Ok(())
    }

    /// Reads a regular file as it grows. It need not exist yet.
    pub fn follow(&mut self, path: &Path) {
        self.has_sources = true;
        self.files.push(KeyLogFile { path: path.to_owned(), ..KeyLogFile::default() });
        self.check_files(true);
    }

    /// Adds the lines of a key log, such as those of a Decryption Secrets Block.
    pub fn add(&mut self, text: &[u8]) {
        self.has_sources = true;
        self.add_lines(&saved_text::decode_lossy(text));
    }

    /// Number of invalid lines.
    pub(crate) fn invalid_lines(&self) -> u64 {
        self.invalid_lines
    }

    /// Number of connections whose secrets were dropped because of the limit.
    pub(crate) fn dropped(&self) -> u64 {
        self.dropped
    }

    /// Declares that the capture may contain secrets.
    pub fn expect(&mut self) {
        self.has_sources = true;
    }

    /// Whether there is any source of secrets.
    pub fn has_sources(&self) -> bool {
        self.has_sources
    }

    /// Whether any secret of a connection is known.
    pub(super) fn knows(&self, random: &Random) -> bool {
        self.secrets.contains_key(random)
    }

    /// A secret of a connection.
    pub(super) fn secret(&self, random: &Random, label: Label) -> Option<&Secret> {
        let secret = self.secrets.get(random)?.get(label as usize)?;
        (!secret.is_empty()).then_some(secret)
    }

    /// Number of secrets for application data in TLS 1.3 so far.
    pub(super) fn traffic_secrets(&self) -> u64 {
        self.traffic_count
    }

    /// Those from a number on, each with its number.
    pub(super) fn traffic_secrets_from(&self, first: u64) -> impl Iterator<Item = (u64, Random, Label, &Secret)> {
        let oldest = self.traffic_count - self.traffic.len() as u64;
        let all = self.traffic.iter().zip(oldest..).skip(first.saturating_sub(oldest) as usize);
        all.filter_map(|((random, label), number)| Some((number, *random, *label, self.secret(random, *label)?)))
    }

    /// The hello messages between two endpoints, if a capture has brought them along.
    pub(super) fn hellos(&self, one: SocketAddr, other: SocketAddr) -> Option<&Hellos> {
        self.hellos.get(&[one, other]).or_else(|| self.hellos.get(&[other, one]))
    }

    /// The searches for the secrets of connections without a handshake. Clones share them.
    pub fn searches(&self) -> &Searches {
        &self.searches
    }

    /// Number of secrets learned so far.
    #[cfg(test)]
    pub(super) fn learned(&self) -> u64 {
        self.learned
    }

    /// Reads new lines of files that have grown. `force` overrides the rate limit.
    pub(super) fn check_files(&mut self, force: bool) {
        if self.files.is_empty() {
            return;
        }
        let recent = self.checks.filter(|(since, _)| since.elapsed() < INTERVAL);
        let (since, checks) = recent.unwrap_or_else(|| (Instant::now(), 0));
        if checks >= MAX_CHECKS && !force {
            return;
        }
        self.checks = Some((since, checks.saturating_add(1)));
        let mut files = std::mem::take(&mut self.files);
        for file in &mut files {
            // A missing or unreadable file may come back.
            let _ = self.read_new_lines(file);
        }
        self.files = files;
    }

    fn read_new_lines(&mut self, log: &mut KeyLogFile) -> io::Result<()> {
        let metadata = std::fs::metadata(&log.path)?;
        if !metadata.is_file() {
            // Reading a pipe would block, and consume secrets that are meant for another program.
            return Ok(());
        }
        let seen = Some((metadata.len(), metadata.modified().ok()));
        if log.seen == seen {
            return Ok(());
        }
        let mut file = File::open(&log.path)?;
        if !log.is_unchanged(&mut file)? {
            *log = KeyLogFile { path: log.path.clone(), ..KeyLogFile::default() };
        }
        let decoder = log.decoder(&mut file)?;
        file.seek(SeekFrom::Start(log.done))?;
        log.seen = seen;
        // A file that grows faster than it is read would have no end.
        let new = metadata.len().saturating_sub(log.done);
        self.read(file.take(new), decoder, log)
    }

    /// Reads all complete lines. The rest of the file is used if it is a valid line, but kept until its line ends.
    fn read(&mut self, mut reader: impl Read, mut decoder: StreamDecoder, log: &mut KeyLogFile) -> io::Result<()> {
        let mut bytes = Vec::new();
        while (&mut reader).take(CHUNK as u64).read_to_end(&mut bytes)? > 0 {
            let text = &mut log.partial_line;
            text.push_str(&decoder.decode(&bytes));
            let length = match text.rfind(['\n', '\r']) {
                Some(at) => at + 1,
                // No valid line is that long.
                None if text.len() >= CHUNK => text.len(),
                None => 0,
            };
            self.add_lines(&saved_text::normalize(text.drain(..length).as_str()));
            log.done += bytes.len() as u64;
            log.last.append(&mut bytes);
            // In UTF-16, characters start at even positions.
            log.last.drain(..log.last.len().saturating_sub(MAX_LINE).next_multiple_of(2));
        }
        self.add_secret(saved_text::normalize(&log.partial_line).as_bytes(), false);
        Ok(())
    }

    fn add_lines(&mut self, text: &str) {
        text.lines().for_each(|line| self.add_line(line.as_bytes()));
    }

    fn add_line(&mut self, line: &[u8]) {
        let line = line.trim_ascii();
        if line.is_empty() || line.starts_with(b"#") && Hellos::parse(line).is_none() {
            return;
        }
        let is_ignored = IGNORED_LABELS.iter().any(|other| line.starts_with(other.as_bytes())) && !is_needed(line);
        if let Some(hellos) = Hellos::parse(line) {
            if self.hellos.len() >= MAX_CONNECTIONS {
                self.hellos.clear();
            }
            self.hellos.insert([hellos.client, hellos.server], hellos);
            self.valid_lines += 1;
        } else if is_ignored {
            self.valid_lines += 1;
        } else if !self.add_secret(line, true) {
            self.invalid_lines += 1;
        }
    }

    /// Learns a secret. Returns false if the line isn't valid. Unless it `is_complete`, more of it may follow.
    fn add_secret(&mut self, line: &[u8], is_complete: bool) -> bool {
        let Some((label, random, logged)) = parse(line) else { return false };
        let Some(length) = secret_length(label, &logged, is_complete) else { return false };
        self.valid_lines += 1;
        let secret: Secret = logged.into_iter().chain(std::iter::repeat(0)).take(length).collect();
        if !self.knows(&random) {
            if self.order.len() >= MAX_CONNECTIONS
                && let Some(oldest) = self.order.pop_front()
            {
                self.secrets.remove(&oldest);
                self.dropped += 1;
            }
            self.order.push_back(random);
        }
        let secrets = self.secrets.entry(random).or_default();
        if let Some(place) = secrets.get_mut(label as usize)
            && *place != secret
        {
            *place = secret;
            self.learned += 1;
            if matches!(label, Label::Client | Label::Server) {
                self.traffic.drain(..usize::from(self.traffic.len() >= MAX_TRAFFIC_SECRETS));
                self.traffic.push_back((random, label));
                self.traffic_count += 1;
            }
        }
        true
    }
}

/// Whether the text after the last line end may still become a valid line or a comment.
fn may_begin_line(text: &str) -> bool {
    let text = text.trim_start();
    let mut labels = LABELS.iter().map(|(label, _)| *label).chain(IGNORED_LABELS).chain(["#"]);
    labels.any(|label| label.starts_with(text) || text.starts_with(label))
}

/// The length of the secret that was logged as these bytes, or `None` if they can't be one.
///
/// If eCapture doesn't recognize the cipher, it logs OpenSSL's whole buffer. Some of its versions remove the zeros at the
/// end, including those that belong to the secret.
fn secret_length(label: Label, logged: &[u8], is_complete: bool) -> Option<usize> {
    match logged.len() {
        48 | OPENSSL_BUFFER if label == Label::Master => Some(48),
        _ if label == Label::Master => None,
        OPENSSL_BUFFER if logged.ends_with(&[0; 32]) => Some(32),
        48 | OPENSSL_BUFFER => Some(48),
        32 => Some(32),
        31 | 47 if is_complete => Some(logged.len() + 1),
        _ => None,
    }
}

fn parse(line: &[u8]) -> Option<(Label, Random, ArrayVec<u8, OPENSSL_BUFFER>)> {
    let mut words = line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
    let (name, id, secret, None) = (words.next()?, words.next()?, words.next()?, words.next()) else { return None };
    if name == b"RSA" {
        let session = SessionId::new(&hex::<32>(id.strip_prefix(b"Session-ID:")?)?)?;
        return Some((Label::Master, *session.as_random()?, hex(secret.strip_prefix(b"Master-Key:")?)?));
    }
    let (_, label) = LABELS.iter().find(|(label, _)| label.as_bytes() == name)?;
    Some((*label, hex::<32>(id)?.into_inner().ok()?, hex(secret)?))
}

fn is_needed(line: &[u8]) -> bool {
    // A session without an id can't be found, but its line is valid.
    line.strip_prefix(SESSION).is_some_and(|rest| !rest.starts_with(b" "))
        || LABELS.iter().any(|(name, _)| line.strip_prefix(name.as_bytes()).is_some_and(|rest| rest.starts_with(b" ")))
}
