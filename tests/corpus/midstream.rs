//! Starts a capture at random ones of its first packets, as if it had been started later.
//!
//! Each message whose packets are all there must come out as it does from the start, and no other message may.

use std::collections::{HashMap, HashSet};
use std::io::Cursor;
use std::path::Path;

use kafkascope_protocol::dissect::{Marks, NullVisitor, dissect};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_testing::{key_log, report};
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::{Message, MessageKind, MessageReader, MessageSink, Options};

/// The latest start, and the number of packets that are read at all.
const LAST_START: u64 = 400;
const PACKETS: u64 = 1500;

pub(crate) fn check(path: &Path) {
    let (catalog, file) = (Catalog::builtin(), std::fs::read(path).unwrap());
    let keys = key_log(path).map_or_default(|log| std::fs::read(log).unwrap());
    let (all, _) = read(&catalog, &file, &keys, 0);
    let last = all.iter().map(|message| message.first_packet).max().unwrap_or(0).min(LAST_START);
    let mut problems = Vec::new();
    for skipped in kafkascope_testing::random_trials(1..last, 8) {
        let (part, ignored) = read(&catalog, &file, &keys, skipped);
        let found = compare(&all, &part, skipped, ignored);
        problems.extend(found.into_iter().map(|problem| format!("without {skipped} packets: {problem}")));
    }
    report(&problems);
}

#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
struct Seen {
    connection: u64,
    has_default_port: bool,
    side: Side,
    frame: Vec<u8>,
    size: u64,
    first_packet: u64,
    api: (Option<ApiKey>, Option<i16>),
    client_id: Option<Vec<u8>>,
    /// The position of its request in the list.
    request: Option<usize>,
    marks: Marks,
    is_replication: bool,
    is_token: bool,
    is_encrypted: bool,
    /// It is complete, and decodes without faults.
    is_intact: bool,
}

impl Seen {
    fn name(&self) -> String {
        format!("{:?} {:?} of {} bytes in packet {}", self.side, self.api, self.size, self.first_packet)
    }

    /// Addresses aren't compared, because they may be those of NAT or a proxy.
    fn key(&self) -> (Side, u64) {
        (self.side, self.size)
    }
}

struct Messages(Vec<Seen>);

impl MessageSink<'_> for Messages {
    fn message(&mut self, message: &Message<'_, '_>) {
        self.0.push(Seen {
            connection: message.connection.0,
            has_default_port: message.broker.port() == 9092,
            side: message.side(),
            frame: message.frame.to_vec(),
            size: message.size(),
            first_packet: message.packets[0],
            api: (message.key(), message.version()),
            client_id: message.client_id().map(|id| id.for_storage().to_vec()),
            request: message.request.map(|request| request.request as usize - 1),
            marks: message.layout.marks,
            is_replication: message.is_replication(),
            is_token: message.kind == MessageKind::SaslToken,
            is_encrypted: message.tls.is_some(),
            is_intact: message.missing == 0 && dissect(&message.layout, message.frame, &mut NullVisitor).is_exact(),
        });
    }
}

/// Returns the messages, and the number of packets that are reported as unusable.
fn read(catalog: &Catalog, file: &[u8], keys: &[u8], skipped: u64) -> (Vec<Seen>, u64) {
    let mut captures = Captures::new();
    if captures.add_stream("-", Cursor::new(file.to_vec()), Reread::No).is_err() {
        return (Vec::new(), 0);
    }
    let mut reader = MessageReader::new(catalog, Options::default(), Messages(Vec::new()));
    if !keys.is_empty() {
        reader.learn(keys);
    }
    loop {
        match captures.next() {
            Ok(Some(packet)) if packet.number <= skipped => {}
            Ok(Some(packet)) if packet.number <= PACKETS => reader.packet(&packet),
            Ok(_) => break,
            Err(_) => {}
        }
    }
    reader.finish();
    (std::mem::take(&mut reader.sink().0), reader.streams().before_start + reader.packets().lost_fragments)
}

fn compare(all: &[Seen], part: &[Seen], skipped: u64, ignored: u64) -> Vec<String> {
    let mut problems = Vec::new();
    let mut unclaimed: HashMap<_, Vec<usize>> = HashMap::new();
    for (number, message) in all.iter().enumerate() {
        unclaimed.entry(message.key()).or_default().push(number);
    }
    // For each message of the part, its position among all.
    let mut originals: Vec<Option<usize>> = Vec::new();
    for message in part {
        let candidates = unclaimed.entry(message.key()).or_default();
        let is_same = |number: &usize| all[*number].frame.iter().zip(&message.frame).all(|(one, other)| one == other);
        let same = candidates.iter().copied().filter(is_same);
        // Connections have equal messages, and a message may be read from a retransmission.
        let original = same.min_by_key(|number| all[*number].first_packet.abs_diff(message.first_packet));
        candidates.retain(|number| Some(*number) != original);
        problems.extend(original.is_none().then(|| format!("phantom {}", message.name())));
        originals.push(original);
    }
    let found: HashSet<usize> = originals.iter().flatten().copied().collect();
    for (message, original) in part.iter().zip(&originals) {
        let Some(original) = original.map(|number| &all[number]) else { continue };
        let request = original.request.filter(|request| found.contains(request));
        let is_paired = match message.request {
            Some(request) => originals[request] == original.request,
            // Only a part of it may have been retransmitted.
            None => request.is_none_or(|request| all[request].first_packet <= skipped),
        };
        if !is_paired || !agrees(message, original, all) {
            problems.push(format!("{} differs from {}", message.name(), original.name()));
        }
    }
    let connections = |is_wanted: fn(&Seen) -> bool| -> HashSet<u64> {
        found.iter().map(|number| &all[*number]).filter(|it| is_wanted(it)).map(|it| it.connection).collect()
    };
    let (decrypted, with_requests) = (connections(|_| true), connections(|message| message.side == Side::Request));
    // A message lists the packets that complete its TLS records, so the first one of a stream may have begun earlier.
    let mut starts = HashMap::new();
    for message in all.iter().filter(|message| message.first_packet > skipped) {
        starts.entry((message.connection, message.side)).or_insert(message.first_packet);
    }
    let is_first = |message: &Seen| starts.get(&(message.connection, message.side)) == Some(&message.first_packet);
    let is_exempt = |message: &Seen| {
        // TLS 1.2 can't be decrypted without its handshake.
        (message.is_encrypted && (!decrypted.contains(&message.connection) || is_first(message)))
            // A short response alone doesn't show that an unknown server is a broker.
            || (message.side == Side::Response && !message.has_default_port && !with_requests.contains(&message.connection))
            // Bare SASL tokens have no header, so only their handshake shows what they are.
            || message.is_token
            // A damaged message is no evidence of where frames start.
            || !message.is_intact
    };
    let lost = all
        .iter()
        .enumerate()
        .filter(|(number, message)| message.first_packet > skipped && !found.contains(number) && !is_exempt(message));
    let lost: Vec<_> = lost.map(|(_, message)| format!("no {}", message.name())).collect();
    // Reassembly waits only briefly for reordered packets at the start of a stream, and reports those that come later.
    // It also reports IP fragments whose first ones are missing; messages only list the packet of the last one.
    if lost.len() as u64 > ignored {
        problems.extend(lost);
    }
    problems
}

/// Whether all that is said about a message is true. Without its request, a response may say less.
fn agrees(message: &Seen, original: &Seen, all: &[Seen]) -> bool {
    if message.frame.len() < original.frame.len() {
        return message.api.0.is_none_or(|key| Some(key) == original.api.0);
    }
    // Java clients log in with an empty client id, so such a response gets the id of the later requests.
    let is_login = message.request.is_none() && original.client_id.as_ref().is_some_and(Vec::is_empty);
    let has_same_id = message.client_id == original.client_id || is_login;
    let has_same_role = message.is_replication == original.is_replication;
    if message.side == Side::Request || message.request.is_some() {
        return message.api == original.api && has_same_id && has_same_role;
    }
    // The other requests of its connection tell its version, role and client. Unlike real clients, test data varies them.
    let mut alike = all.iter().filter(|other| other.connection == original.connection && other.api.0 == original.api.0);
    let is_steady = alike.all(|other| other.api == original.api && other.is_replication == original.is_replication);
    let mut ids = all.iter().filter(|other| other.connection == original.connection).map(|other| &other.client_id);
    let is_shared = ids.any(|id| *id != original.client_id && id.as_deref() != Some(b""));
    let is_unknown = |mark| message.marks.has(mark);
    let has_same_api = match message.api {
        (None, _) => true,
        (key, _) if !is_steady => key == original.api.0,
        (key, version) => {
            key == original.api.0
                && (version == original.api.1 || is_unknown(Marks::UNKNOWN_VERSION))
                && (has_same_role || is_shared || is_unknown(Marks::UNKNOWN_CLIENT))
        }
    };
    original.request.is_none() || (has_same_api && (has_same_id || is_shared || is_unknown(Marks::UNKNOWN_CLIENT)))
}
