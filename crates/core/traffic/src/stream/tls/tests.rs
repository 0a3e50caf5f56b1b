mod keys;
mod limits;
mod middle;
mod recording;

use kafkascope_base::time::Time;

use super::*;
use crate::capture::Location;
use crate::stream::{Close, Connection, Direction, End, Extent, Gap, GapCause, Origin, StreamSink};
use recording::{Recording, Scenario};

const DIRECTIONS: [Direction; 2] = [Direction::Forward, Direction::Backward];

#[derive(Clone, Debug, PartialEq, Eq)]
enum Event {
    Data(Vec<u8>),
    Gap(u64, Extent),
}

/// Records what a sink receives of one connection.
#[derive(Debug, Default, PartialEq, Eq)]
struct Collector {
    streams: [Vec<Event>; 2],
    offsets: [u64; 2],
    records: [Vec<u32>; 2],
    tls: Option<Tls>,
    is_closed: bool,
}

impl Collector {
    /// The data of a stream without its gaps.
    fn data(&self, direction: Direction) -> Vec<u8> {
        let data = |event: &Event| if let Event::Data(bytes) = event { bytes.clone() } else { Vec::new() };
        self.streams[direction as usize].iter().flat_map(data).collect()
    }

    fn has_gaps(&self) -> bool {
        self.streams.iter().flatten().any(|event| matches!(event, Event::Gap(..)))
    }
}

impl StreamSink for Collector {
    fn open(&mut self, connection: &Connection) {
        assert!(self.tls.is_none());
        self.tls = connection.tls;
    }

    fn data(&mut self, _: &Connection, direction: Direction, bytes: &[u8], origin: Origin) {
        assert_eq!(origin.offset, self.offsets[direction as usize]);
        self.offsets[direction as usize] += bytes.len() as u64;
        self.streams[direction as usize].push(Event::Data(bytes.to_vec()));
        self.records[direction as usize].push(origin.record);
    }

    fn gap(&mut self, _: &Connection, direction: Direction, gap: Gap) {
        assert_eq!(gap.offset, self.offsets[direction as usize]);
        self.offsets[direction as usize] += gap.missing;
        self.streams[direction as usize].push(Event::Gap(gap.missing, gap.extent));
    }

    fn close(&mut self, _: &Connection, _: End) {
        self.is_closed = true;
    }
}

fn connection(id: u64) -> Connection {
    Connection::example(id, 40_000, 9093)
}

/// A segment, or the number of bytes missing in its place.
type Segment = (Direction, Result<Vec<u8>, usize>);

fn segments(recording: &Recording, max_length: usize) -> Vec<Segment> {
    let split = |(direction, bytes): &(Direction, Vec<u8>)| {
        bytes.chunks(max_length).map(|part| (*direction, Ok(part.to_vec()))).collect::<Vec<_>>()
    };
    recording.steps.iter().flat_map(split).collect()
}

fn lose(segment: &mut Segment) {
    if let Ok(bytes) = &segment.1 {
        segment.1 = Err(bytes.len());
    }
}

/// Sends segments from the given offsets on. Returns false if the rest of the connection is refused.
fn send(
    decrypting: &mut TlsDecryptor<Collector>,
    connection: &Connection,
    segments: &[Segment],
    offsets: &mut [u64; 2],
) -> bool {
    segments.iter().all(|(direction, segment)| {
        let offset = &mut offsets[*direction as usize];
        let (packet, time) = (connection.id.0, Time::default());
        match segment {
            Ok(bytes) => {
                let origin = Origin { packet, time, offset: *offset, place: Location::UNKNOWN, ..Origin::default() };
                decrypting.data(connection, *direction, bytes, origin);
                *offset += bytes.len() as u64;
            }
            Err(missing) => {
                let (missing, extent, cause) = (*missing as u64, Extent::Exact, GapCause::NotCaptured);
                decrypting.gap(connection, *direction, Gap { offset: *offset, missing, extent, cause, packet, time });
                *offset += missing;
            }
        }
        !decrypting.refuses()
    })
}

/// Sends a whole connection.
fn send_all(decrypting: &mut TlsDecryptor<Collector>, id: u64, segments: &[Segment]) {
    let connection = connection(id);
    decrypting.open(&connection);
    if send(decrypting, &connection, segments, &mut [0, 0]) {
        decrypting.close(&connection, Close::Finished.into());
    }
}

fn finish(mut decrypting: TlsDecryptor<Collector>) -> (Collector, Counters) {
    decrypting.finish();
    assert!(decrypting.is_empty());
    let counters = decrypting.counters();
    (std::mem::take(decrypting.sink_mut()), counters)
}

/// Decrypts a connection with a key log.
fn decrypt(segments: &[Segment], key_log: &str) -> (Collector, Counters) {
    let mut decrypting = TlsDecryptor::new(Collector::default());
    decrypting.learn(key_log.as_bytes());
    send_all(&mut decrypting, 1, segments);
    finish(decrypting)
}

fn decrypted() -> Counters {
    Counters { decrypted: 1, ..Counters::default() }
}

fn assert_complete(recording: &Recording, found: &Collector, what: &str) {
    for direction in DIRECTIONS {
        assert!(found.data(direction) == recording.plaintext(direction), "{what}, {direction:?}");
    }
    assert!(found.is_closed && !found.has_gaps(), "{what}");
}

#[test]
fn decrypts_all_suites_in_any_segmentation() {
    for suite in recording::suites() {
        let recording = Scenario::new(suite).record();
        for max_length in [1, 7, 100, 1460, 65_536] {
            let (found, counters) = decrypt(&segments(&recording, max_length), &recording.key_log);
            assert_complete(&recording, &found, &format!("{suite:?} {max_length}"));
            let tls = found.tls.unwrap();
            assert_eq!(tls.suite.0, u16::from(suite.suite()));
            assert_eq!(tls.version.0, u16::from(suite.version().version));
            assert_eq!(counters, decrypted());
            assert!(found.records.iter().all(|records| records.is_sorted() && records[0] > 1), "{:?}", found.records);
        }
    }
}

#[test]
fn decrypts_resumed_retried_and_updated_connections() {
    for suite in recording::suites() {
        let scenario = Scenario::new(suite);
        let [first, resumed] = scenario.record_resumed();
        assert!(resumed.is_resumed);
        let updated = Scenario { updates: true, ..scenario.clone() }.record();
        let retried = Scenario { retry: true, ..scenario }.record();
        for recording in [first, resumed, updated, retried] {
            let (found, counters) = decrypt(&segments(&recording, 1460), &recording.key_log);
            assert_complete(&recording, &found, &format!("{suite:?}"));
            assert_eq!(counters, decrypted());
        }
    }
}

/// Checks that a stream is a part of the plaintext, and returns the number of missing bytes.
fn missing_bytes(stream: &[Event], plaintext: &[u8], what: &str) -> usize {
    let (mut position, mut missing, mut gap) = (0, 0, None);
    for event in stream {
        match event {
            Event::Gap(length, extent) => gap = Some((*length as usize, *extent)),
            Event::Data(data) => {
                let rest = &plaintext[position..];
                let skipped = rest.windows(data.len()).position(|window| window == data).expect(what);
                match gap.take() {
                    None => assert_eq!(skipped, 0, "{what}"),
                    Some((length, Extent::AtMost)) => assert!(skipped <= length, "{what}: {skipped} of {length}"),
                    Some((_, extent)) => assert_eq!(extent, Extent::Unknown, "{what}"),
                }
                position += skipped + data.len();
                missing += skipped;
            }
        }
    }
    missing + plaintext.len() - position
}

#[test]
fn continues_after_any_lost_segment() {
    // The lost segment overlaps one or two records.
    const MAX_MISSING: usize = 2 << 14;

    for (suite, seed) in
        recording::suites().into_iter().flat_map(|suite| recording::seeds().map(move |seed| (suite, seed)))
    {
        let recording = Scenario { updates: true, seed, ..Scenario::new(suite) }.record();
        let all = segments(&recording, 700);
        // TLS 1.2 needs both hello messages.
        let hellos = DIRECTIONS.map(|of| all.iter().position(|(direction, _)| *direction == of).unwrap());
        for number in 0..all.len() {
            let what = format!("{suite:?}, seed {seed}, segment {number} of {}", all.len());
            let mut segments = all.clone();
            lose(&mut segments[number]);
            let (found, counters) = decrypt(&segments, &recording.key_log);
            if hellos.contains(&number) && !recording.is_1_3 {
                assert_eq!((counters.incomplete_handshakes, counters.undecrypted()), (1, 1), "{what}");
                continue;
            }
            assert_eq!(counters, decrypted(), "{what}");
            for direction in DIRECTIONS {
                let missing = missing_bytes(&found.streams[direction as usize], recording.plaintext(direction), &what);
                let max = if segments[number].0 == direction { MAX_MISSING } else { 0 };
                assert!(missing <= max, "{what}, {direction:?}: {missing}");
            }
        }
    }
}

#[test]
fn gives_up_stream_after_invalid_record() {
    for suite in recording::suites() {
        let recording = Scenario::new(suite).record();
        let mut segments = segments(&recording, 65_536);
        let last = segments.iter_mut().rfind(|(direction, bytes)| {
            *direction == Direction::Backward && bytes.as_ref().is_ok_and(|bytes| bytes.len() > 900)
        });
        last.unwrap().1.as_mut().unwrap()[500] ^= 1;
        let (found, counters) = decrypt(&segments, &recording.key_log);
        assert_eq!(counters, Counters { partly_decrypted: 1, ..decrypted() });
        assert_eq!(found.data(Direction::Forward), recording.plaintext(Direction::Forward));
        let expected = recording.plaintext(Direction::Backward);
        assert!(found.data(Direction::Backward) == expected[..expected.len() - 900]);
        assert_eq!(found.streams[1].last(), Some(&Event::Gap(1, Extent::Unknown)));
    }
}

#[test]
fn limits_work_after_packet_loss() {
    let recording = Scenario::new(recording::suites().remove(0)).record();
    let mut segments = segments(&recording, 65_536);
    segments.push((Direction::Forward, Err(1 << 40)));
    let record = [&[23, 3, 3, 0x40, 0][..], &[0x5a; 1 << 14]].concat();
    segments.extend(std::iter::repeat_n((Direction::Forward, Ok(record)), 100));
    let mut decrypting = TlsDecryptor::new(Collector::default());
    decrypting.learn(recording.key_log.as_bytes());
    send_all(&mut decrypting, 1, &segments);
    assert!(decrypting.wasted_work() < 300 << 20, "{}", decrypting.wasted_work());
    assert_eq!(finish(decrypting).1, Counters { partly_decrypted: 1, ..decrypted() });
}

#[test]
fn reports_wrong_and_missing_secrets() {
    for suite in recording::suites() {
        let recording = Scenario::new(suite).record();
        let segments = segments(&recording, 1460);
        let reverse_secret = |line: &str| {
            let (start, secret) = line.rsplit_once(' ').unwrap();
            format!("{start} {}\n", secret.chars().rev().collect::<String>())
        };
        let wrong: String = recording.key_log.lines().map(reverse_secret).collect();
        let without_handshake: String =
            wrong.split_inclusive('\n').filter(|line| !line.contains("HANDSHAKE")).collect();
        for key_log in [wrong, without_handshake] {
            let (found, counters) = decrypt(&segments, &key_log);
            assert_eq!(found, Collector::default(), "{suite:?}");
            assert_eq!(counters, Counters { wrong_secrets: 1, ..Counters::default() }, "{suite:?}");
        }
        let (found, counters) = decrypt(&segments, "");
        assert_eq!(found, Collector::default(), "{suite:?}");
        assert_eq!(counters, Counters { without_secrets: 1, ..Counters::default() }, "{suite:?}");
    }
}

#[test]
fn the_gap_of_a_connection_that_is_given_up_is_passed_on_at_once() {
    let recording = Scenario::new(recording::suites()[0]).record();
    let (mut decrypting, connection, mut offsets) = (TlsDecryptor::new(Collector::default()), connection(1), [0, 0]);
    decrypting.learn(recording.key_log.as_bytes());
    decrypting.open(&connection);
    send(&mut decrypting, &connection, &segments(&recording, 1460), &mut offsets);
    let (extent, cause) = (Extent::Unknown, GapCause::BufferLimit);
    let gap = Gap { offset: offsets[1], missing: 100, extent, cause, packet: 1, time: Time::default() };
    decrypting.gap(&connection, Direction::Backward, gap);
    assert_eq!(decrypting.sink_mut().streams[1].last(), Some(&Event::Gap(1, Extent::Unknown)));
}

#[test]
fn an_abandoned_handshake_has_no_wrong_secrets() {
    let mut recordings = recording::suites().into_iter().map(|suite| Scenario::new(suite).record());
    let recording = recordings.find(|it| it.key_log.contains("CLIENT_TRAFFIC_SECRET_0")).unwrap();
    // A Java broker logs the client's last secret when the client's Finished arrives.
    let key_log: String =
        recording.key_log.split_inclusive('\n').filter(|line| !line.contains("CLIENT_TRAFFIC_SECRET_0")).collect();
    let mut hellos = segments(&recording, 65_536);
    hellos.truncate(2);
    let flight = hellos[1].1.as_mut().unwrap();
    flight.truncate(5 + usize::from(u16::from_be_bytes([flight[3], flight[4]])));
    assert_eq!(decrypt(&hellos, &key_log), (Collector::default(), Counters::default()));
}

#[test]
fn decrypts_without_handshake_secrets() {
    for suite in recording::suites() {
        let recording = Scenario::new(suite).record();
        let key_log: String =
            recording.key_log.split_inclusive('\n').filter(|line| !line.contains("HANDSHAKE")).collect();
        let (found, counters) = decrypt(&segments(&recording, 1460), &key_log);
        assert_complete(&recording, &found, &format!("{suite:?}"));
        assert_eq!(counters, decrypted());
    }
}

#[test]
fn decrypts_with_late_secrets() {
    for suite in recording::suites() {
        let recording = Scenario::new(suite).record();
        let segments = segments(&recording, 1460);
        for late in [1, 3, segments.len() / 2, segments.len(), segments.len() + 1] {
            let mut decrypting = TlsDecryptor::new(Collector::default());
            decrypting.expect_keys();
            let (connection, mut offsets) = (connection(1), [0, 0]);
            let (before, after) = segments.split_at(late.min(segments.len()));
            decrypting.open(&connection);
            assert!(send(&mut decrypting, &connection, before, &mut offsets));
            if late > segments.len() {
                decrypting.close(&connection, Close::Finished.into());
                assert_eq!(decrypting.counters(), Counters { without_secrets: 1, ..Counters::default() });
            }
            decrypting.learn(recording.key_log.as_bytes());
            assert!(send(&mut decrypting, &connection, after, &mut offsets));
            if late <= segments.len() {
                decrypting.close(&connection, Close::Finished.into());
            }
            let (found, counters) = finish(decrypting);
            assert_eq!(counters, decrypted());
            assert_complete(&recording, &found, &format!("{suite:?}, {late}"));
        }
    }
}

#[test]
fn limits_memory_for_connections_without_secrets() {
    let suite = recording::suites().remove(0);
    let mut decrypting = TlsDecryptor::new(Collector::default());
    decrypting.expect_keys();
    // More than 8 MiB in one connection.
    send_all(&mut decrypting, 1, &segments(&Scenario { large: 9 << 20, ..Scenario::new(suite) }.record(), 1460));
    assert!(decrypting.is_empty());
    // More than 64 MiB in total: the oldest closed connections are dropped.
    let large = segments(&Scenario { large: 6 << 20, ..Scenario::new(suite) }.record(), 65_536);
    for id in 2..=20 {
        send_all(&mut decrypting, id, &large);
    }
    let last = Scenario { seed: 2, ..Scenario::new(suite) }.record();
    send_all(&mut decrypting, 21, &segments(&last, 1460));
    assert_eq!(decrypting.counters(), Counters { without_secrets: 21, ..Counters::default() });
    decrypting.learn(last.key_log.as_bytes());
    let (found, counters) = finish(decrypting);
    assert_complete(&last, &found, "last");
    assert_eq!(counters, Counters { without_secrets: 20, ..decrypted() });
}

#[test]
fn passes_other_connections_through() {
    let data = |bytes: &[u8]| (Direction::Forward, Ok(bytes.to_vec()));
    let gaps = vec![(Direction::Forward, Err(1000)); 20];
    for (segments, expected) in [
        (vec![data(b"\0\0\0\x16"), data(b"\x16\x03")], &b"\0\0\0\x16\x16\x03"[..]),
        (vec![(Direction::Forward, Err(9)), data(b"after a gap")], b"after a gap"),
        (gaps, b""),
    ] {
        let (found, counters) = decrypt(&segments, "");
        assert_eq!(counters, Counters::default());
        assert_eq!(found.data(Direction::Forward), expected);
        assert!(found.tls.is_none() && found.is_closed);
        assert_eq!(found.has_gaps(), segments[0].1.is_err());
    }
}

#[test]
fn refuses_connection_opened_before_the_capture_without_a_key_log() {
    let recording = Scenario::new(recording::suites().remove(0)).record();
    let segments = segments(&recording, 65_536);
    let mut decrypting = TlsDecryptor::new(Collector::default());
    let connection = Connection { handshake: false, ..connection(1) };
    decrypting.open(&connection);
    assert!(!send(&mut decrypting, &connection, &segments[segments.len() - 4..], &mut [0, 0]));
    let (found, counters) = finish(decrypting);
    assert_eq!(found, Collector::default());
    assert_eq!(counters, Counters { without_handshake: 1, without_records: [1, 0], ..Counters::default() });
}

/// Reads the recordings in `tests/data/tls`: name, cipher suite and connection.
fn openssl_recordings() -> Vec<(String, String, Recording)> {
    let folder = kafkascope_testing::project_path("tests/data/tls");
    let mut all = Vec::new();
    for file in std::fs::read_dir(folder).unwrap() {
        let path = file.unwrap().path();
        if path.extension().is_none_or(|extension| extension != "txt") {
            continue;
        }
        let text = std::fs::read_to_string(&path).unwrap();
        let (mut recording, mut suite) = (Recording::default(), String::new());
        for line in text.lines() {
            let (kind, rest) = line.split_once(' ').unwrap();
            let bytes = || {
                let byte = |digits| u8::from_str_radix(std::str::from_utf8(digits).unwrap(), 16).unwrap();
                rest.as_bytes().chunks(2).map(byte).collect::<Vec<u8>>()
            };
            match kind {
                "suite" => rest.clone_into(&mut suite),
                "key" => recording.key_log.extend([rest, "\n"]),
                ">" => recording.steps.push((Direction::Forward, bytes())),
                "<" => recording.steps.push((Direction::Backward, bytes())),
                "plaintext>" => recording.add_plaintext(Direction::Forward, &bytes()),
                "plaintext<" => recording.add_plaintext(Direction::Backward, &bytes()),
                _ => panic!("{line}"),
            }
        }
        all.push((path.file_stem().unwrap().to_str().unwrap().to_owned(), suite, recording));
    }
    assert!(all.len() >= 17);
    all
}

/// OpenSSL's names of suites that rustls doesn't have.
const NAMES: [(&str, &str); 10] = [
    ("AES128-SHA", "TLS_RSA_WITH_AES_128_CBC_SHA"),
    ("AES256-SHA256", "TLS_RSA_WITH_AES_256_CBC_SHA256"),
    ("ECDHE-ECDSA-AES128-GCM-SHA256", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"),
    ("ECDHE-ECDSA-AES128-SHA", "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA"),
    ("ECDHE-ECDSA-AES128-SHA256", "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256"),
    ("ECDHE-ECDSA-AES256-SHA384", "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA384"),
    ("AES256-GCM-SHA384", "TLS_RSA_WITH_AES_256_GCM_SHA384"),
    ("DHE-RSA-CHACHA20-POLY1305", "TLS_DHE_RSA_WITH_CHACHA20_POLY1305_SHA256"),
    ("ECDHE-ECDSA-AES128-CCM", "TLS_ECDHE_ECDSA_WITH_AES_128_CCM"),
    ("TLS_AES_256_GCM_SHA384", "TLS_AES_256_GCM_SHA384"),
];

#[test]
fn decrypts_openssl_recordings() {
    for (name, suite, recording) in openssl_recordings() {
        let (_, expected) = NAMES.iter().find(|(known, _)| *known == suite).unwrap();
        for max_length in [1, 50, 65_536] {
            let (found, counters) = decrypt(&segments(&recording, max_length), &recording.key_log);
            if name.contains("ccm") || name.contains("tls10") {
                let [(tls, 1)] = counters.unsupported.iter().map(|(tls, count)| (*tls, *count)).collect::<Vec<_>>()[..]
                else {
                    panic!("{name}: {counters:?}");
                };
                assert_eq!(tls.suite.to_string(), *expected, "{name}");
                assert_eq!(tls.version.0, if name.contains("ccm") { 0x0303 } else { 0x0301 });
                assert_eq!(found, Collector::default());
                continue;
            }
            assert_eq!(found.tls.unwrap().suite.to_string(), *expected, "{name}");
            if name.contains("renegotiated") {
                // Kafka brokers refuse renegotiation, so only the data before it is decrypted.
                assert_eq!(counters, Counters { partly_decrypted: 1, ..decrypted() }, "{name}");
                for direction in DIRECTIONS {
                    let data = found.data(direction);
                    assert!(!data.is_empty() && recording.plaintext(direction).starts_with(&data), "{name}");
                }
                continue;
            }
            assert_complete(&recording, &found, &name);
            assert_eq!(counters, decrypted(), "{name}");
        }
    }
}

#[test]
fn continues_after_lost_cbc_record() {
    let is_cbc = |name: &str| name.contains("cbc") && !name.contains("tls10") && !name.contains("renegotiated");
    for (name, _, recording) in openssl_recordings().into_iter().filter(|(name, ..)| is_cbc(name)) {
        let mut segments = segments(&recording, 65_536);
        let responses: Vec<usize> = (0..segments.len()).filter(|at| segments[*at].0 == Direction::Backward).collect();
        lose(&mut segments[responses[responses.len() - 4]]);
        let (found, counters) = decrypt(&segments, &recording.key_log);
        assert_eq!(counters, decrypted(), "{name}");
        assert!(found.has_gaps(), "{name}");
        for direction in DIRECTIONS {
            let missing = missing_bytes(&found.streams[direction as usize], recording.plaintext(direction), &name);
            assert_eq!(missing > 0, direction == Direction::Backward, "{name}");
        }
    }
}
