//! Connections whose handshake wasn't captured.

use std::fmt::Write as _;

use aes_gcm::Aes128Gcm;
use aes_gcm::aead::{AeadInOut, KeyInit};
use rustls::SupportedCipherSuite;
use rustls::crypto::aws_lc_rs;

use super::super::cipher::RecordCipher;
use super::super::hellos::Connections;
use super::super::search::{Searcher, Wanted};
use super::super::searches::Outcome;
use super::super::suite::Cipher;
use super::*;
use crate::capture;

fn suites(is_1_3: bool) -> impl Iterator<Item = SupportedCipherSuite> {
    recording::suites().into_iter().filter(move |suite| suite.tls13().is_some() == is_1_3)
}

fn old(id: u64) -> Connection {
    Connection { handshake: false, ..connection(id) }
}

/// The segments after a number of bytes.
fn from_byte(segments: &[Segment], mut skipped: usize) -> Vec<Segment> {
    let rest = |(direction, bytes): &Segment| {
        let bytes = bytes.as_ref().unwrap();
        let start = skipped.min(bytes.len());
        skipped -= start;
        (start < bytes.len()).then(|| (*direction, Ok(bytes[start..].to_vec())))
    };
    segments.iter().filter_map(rest).collect()
}

fn length(segments: &[Segment], of: Option<Direction>) -> usize {
    let own = segments.iter().filter(|(direction, _)| of.is_none_or(|of| of == *direction));
    own.map(|(_, bytes)| bytes.as_ref().map_or(0, Vec::len)).sum()
}

fn decrypt_old(segments: &[Segment], key_log: &str) -> (Collector, Counters) {
    let mut decrypting = TlsDecryptor::new(Collector::default());
    decrypting.learn(key_log.as_bytes());
    decrypting.open(&old(1));
    assert!(send(&mut decrypting, &old(1), segments, &mut [0, 0]));
    decrypting.close(&old(1), Close::Finished.into());
    finish(decrypting)
}

/// Secrets of other connections, of both lengths.
fn decoys(count: usize) -> String {
    let (mut random, mut text) = (fastrand::Rng::with_seed(7), String::new());
    let mut hex = |bytes: usize| (0..2 * bytes).map(|_| random.digit(16)).collect::<String>();
    for number in 0..count {
        let id = hex(32);
        for side in ["CLIENT", "SERVER"] {
            writeln!(text, "{side}_TRAFFIC_SECRET_0 {id} {}", hex(if number % 2 == 0 { 32 } else { 48 })).unwrap();
        }
    }
    text
}

/// The plaintext of the records that are completely in the last bytes of a stream. The recording has one record for each
/// 16 KiB of a write, and those of other kinds are shorter than any write.
fn whole_records(recording: &Recording, direction: Direction, captured: usize) -> &[u8] {
    let steps = recording.steps.iter().filter(|(of, _)| *of == direction);
    let stream: Vec<u8> = steps.flat_map(|(_, bytes)| bytes.clone()).collect();
    let (mut at, mut lengths) = (0, Vec::new());
    while at < stream.len() {
        let length = usize::from(u16::from_be_bytes([stream[at + 3], stream[at + 4]]));
        lengths.extend((at >= stream.len() - captured && length >= 300 + 17).then(|| length - 17));
        at += 5 + length;
    }
    let plaintext = recording.plaintext(direction);
    // The server's certificate is long too.
    &plaintext[plaintext.len().saturating_sub(lengths.iter().sum())..]
}

#[test]
fn decrypts_every_whole_record_from_any_byte() {
    for suite in suites(true) {
        let recording = Scenario { updates: true, ..Scenario::new(suite) }.record();
        let (all, key_log) = (segments(&recording, 1460), decoys(3) + &recording.key_log);
        // The last response and the alerts remain.
        for start in kafkascope_testing::random_trials(1..length(&all, None) - 1100, 40) {
            let (rest, what) = (from_byte(&all, start), format!("{suite:?} from {start}"));
            let (found, counters) = decrypt_old(&rest, &key_log);
            assert_eq!(counters, decrypted(), "{what}");
            assert_eq!(found.tls.unwrap().suite.0, u16::from(suite.suite()), "{what}");
            for direction in DIRECTIONS {
                let expected = whole_records(&recording, direction, length(&rest, Some(direction)));
                assert!(found.data(direction) == expected && !found.has_gaps(), "{what}, {direction:?}");
            }
        }
    }
}

#[test]
fn other_secrets_decrypt_nothing() {
    // Those of 32 bytes would start a search for ChaCha20, which takes minutes without optimization.
    let other = Scenario { seed: 2, ..Scenario::new(aws_lc_rs::cipher_suite::TLS13_AES_256_GCM_SHA384) }.record();
    for suite in suites(true) {
        let rest = from_byte(&segments(&Scenario::new(suite).record(), 1460), 9000);
        let (found, counters) = decrypt_old(&rest, &other.key_log);
        assert_eq!(found, Collector::default(), "{suite:?}");
        assert_eq!(counters, Counters { without_handshake: 1, ..Counters::default() }, "{suite:?}");
    }
}

#[test]
fn the_search_for_chacha20_ends_with_its_effort() {
    let (secret, number) = ([9; 32], 700_u64);
    let mut keys = KeyLog::default();
    keys.add(format!("SERVER_TRAFFIC_SECRET_0 {} {}", "01".repeat(32), "09".repeat(32)).as_bytes());
    let hkdf = hkdf::Hkdf::<sha2::Sha256>::from_prk(&secret).unwrap();
    let (mut key, mut nonce, header, mut body) = ([0; 32], [0; 12], [23, 3, 3, 0, 22], *b"Kafka\x17");
    hkdf.expand(b"\0\x20\x09tls13 key\0", &mut key).unwrap();
    hkdf.expand(b"\0\x0c\x08tls13 iv\0", &mut nonce).unwrap();
    nonce[4..].iter_mut().zip(number.to_be_bytes()).for_each(|(byte, of_number)| *byte ^= of_number);
    let cipher = chacha20poly1305::ChaCha20Poly1305::new(&key.into());
    let tag = cipher.encrypt_inout_detached(&nonce.into(), &header, body.as_mut_slice().into()).unwrap();
    let wanted = [Wanted {
        records: vec![(Direction::Forward, [&header[..], &body, &tag].concat())],
        client: Direction::Forward,
        from: 0,
    }];
    for (effort, expected) in [(50_000, None), (200_000, Some(Direction::Backward))] {
        let mut searcher = Searcher::default();
        searcher.learn(&keys);
        searcher.effort = effort;
        let client = if let Outcome::Found(found) = searcher.search(&wanted)[0] { Some(found.client) } else { None };
        assert_eq!(client, expected);
    }
}

#[test]
fn finds_a_secret_among_thousands() {
    let recording = Scenario::new(aws_lc_rs::cipher_suite::TLS13_AES_256_GCM_SHA384).record();
    let (rest, decoys) = (from_byte(&segments(&recording, 1460), 2000), decoys(1500));
    for key_log in [decoys.clone() + &recording.key_log, recording.key_log.clone() + &decoys] {
        let (found, counters) = decrypt_old(&rest, &key_log);
        assert_eq!(counters, decrypted());
        let length = length(&rest, Some(Direction::Backward));
        assert!(found.data(Direction::Backward) == whole_records(&recording, Direction::Backward, length));
    }
}

#[test]
fn the_secret_of_one_side_decrypts_that_side() {
    let recording = Scenario::new(suites(true).next().unwrap()).record();
    let rest = from_byte(&segments(&recording, 1460), 2000);
    for (label, direction) in [("CLIENT_TRAFFIC", Direction::Forward), ("SERVER_TRAFFIC", Direction::Backward)] {
        let (found, counters) = decrypt_old(&rest, recording.key_log.lines().find(|it| it.starts_with(label)).unwrap());
        assert_eq!(counters, Counters { partly_decrypted: 1, ..decrypted() });
        assert!(found.data(direction) == whole_records(&recording, direction, length(&rest, Some(direction))));
        assert_eq!(found.data(direction.opposite()), b"");
    }
}

#[test]
fn the_tag_tells_any_number() {
    let (key, iv, text) = ([3; 16], [5; 12], *b"some bytes of Kafka\x17");
    let seal = |nonce: [u8; 12], associated_data: &[u8]| {
        let mut body = text;
        let aes = Aes128Gcm::new(&key.into());
        let tag = aes.encrypt_inout_detached(&nonce.into(), associated_data, body.as_mut_slice().into()).unwrap();
        [&body[..], &tag].concat()
    };
    for number in [0, 1, 300_000_000, 5_000_000_000, u64::MAX - 1] {
        let (header, mut nonce) = ([23, 3, 3, 0, 36], iv);
        nonce[4..].iter_mut().zip(number.to_be_bytes()).for_each(|(byte, of_number)| *byte ^= of_number);
        let cipher = RecordCipher::new_1_3(Cipher::Aes128Gcm, &key, iv).unwrap();
        assert_eq!(cipher.find(0..u64::MAX, header, &mut seal(nonce, &header)).unwrap().0, number);

        // OpenSSL's explicit nonces have nothing to do with the number.
        let associated_data = [&number.to_be_bytes()[..], &[23, 3, 3, 0, 20]].concat();
        let mut body = [&iv[4..], &seal(iv, &associated_data)].concat();
        let cipher = RecordCipher::new_1_2(Cipher::Aes128Gcm, &key, &iv[..4], &[], false).unwrap();
        assert_eq!(cipher.find(0..u64::MAX, [23, 3, 3, 0, 44], &mut body).unwrap().0, number);
        assert_eq!(body[8..28], text);
    }
}

#[test]
fn resumes_after_a_gap_with_several_key_updates() {
    for suite in suites(true) {
        let recording = Scenario { updates: true, ..Scenario::new(suite) }.record();
        let mut segments = segments(&recording, 65_536);
        let is_request =
            |(direction, bytes): &Segment| *direction == Direction::Forward && bytes.as_ref().unwrap().len() > 300;
        let (first, last) =
            (segments.iter().position(is_request).unwrap(), segments.iter().rposition(is_request).unwrap());
        segments[first + 1..last].iter_mut().for_each(lose);
        let (found, counters) = decrypt(&segments, &recording.key_log);
        assert_eq!(counters, decrypted(), "{suite:?}");
        let requests = recording.plaintext(Direction::Forward);
        assert!(found.data(Direction::Forward) == [&requests[..300], &requests[requests.len() - 500..]].concat());
    }
}

#[test]
fn searches_once_and_then_only_among_new_secrets() {
    let recording = Scenario::new(suites(true).next().unwrap()).record();
    let rest = from_byte(&segments(&recording, 1460), 2500);
    for is_live in [false, true] {
        let mut keys = KeyLog::default();
        keys.add(decoys(2).lines().skip(2).collect::<Vec<_>>().join("\n").as_bytes());
        let mut decrypting = TlsDecryptor::new(Collector::default());
        decrypting.use_keys(keys.clone());
        if is_live {
            decrypting.never_wait();
        }
        decrypting.open(&old(1));
        let mut offsets = [0, 0];
        for (segment, second) in rest.chunks(1).zip(0..) {
            assert!(send(&mut decrypting, &old(1), segment, &mut offsets));
            decrypting.tick(Time::from_nanoseconds(second * Time::SECOND));
        }
        if !is_live {
            // Two secrets, each with all its updates.
            assert_eq!(keys.searches().tried(), 2 * 1025);
            assert_eq!(decrypting.counters(), Counters { without_handshake: 1, ..Counters::default() });
        }
        decrypting.learn(recording.key_log.as_bytes());
        decrypting.close(&old(1), Close::Finished.into());
        let (found, counters) = finish(decrypting);
        assert_eq!(counters, decrypted());
        assert!(found.is_closed);
        for direction in DIRECTIONS {
            assert!(found.data(direction) == whole_records(&recording, direction, length(&rest, Some(direction))));
        }
    }
}

/// The segments of connection 1, whose sequence numbers wrap around.
fn as_captured(segments: &[Segment]) -> Vec<capture::Segment<'_>> {
    let mut next = [u32::MAX - 10; 2];
    let captured = segments.iter().map(|(direction, bytes)| {
        let (payload, sequence) = (bytes.as_ref().unwrap().as_slice(), next[*direction as usize]);
        next[*direction as usize] = sequence.wrapping_add(payload.len() as u32);
        capture::Segment {
            packet: 1,
            time: Time::default(),
            source: connection(1).sender(*direction),
            destination: connection(1).sender(direction.opposite()),
            sequence,
            acknowledgment: Some(next[direction.opposite() as usize]),
            syn: false,
            fin: false,
            rst: false,
            payload,
            place: Location::UNKNOWN,
            truncated: 0,
        }
    });
    captured.collect()
}

#[test]
fn idle_connections_do_not_push_out_the_hellos_of_a_busy_one() {
    let all = segments(&Scenario::new(suites(false).next().unwrap()).record(), 65_536);
    let captured = as_captured(&all);
    let mut hellos = Connections::default();
    let line: String = captured.iter().filter_map(|segment| hellos.segment(segment)).collect();
    for port in 1..30_000 {
        hellos.segment(&capture::Segment { source: (captured[0].source.ip(), port).into(), ..captured[0] });
        hellos.segment(&capture::Segment { payload: &[], ..captured[0] });
    }
    assert!(!line.is_empty() && hellos.lines() == line);
}

#[test]
fn tls_1_2_needs_the_hellos_that_were_kept() {
    let cbc =
        openssl_recordings().into_iter().filter(|(name, ..)| name.ends_with("cbc-sha256") || name.ends_with("mte"));
    for recording in suites(false).map(|suite| Scenario::new(suite).record()).chain(cbc.map(|(.., it)| it)) {
        let all = segments(&recording, 65_536);
        let (before, after) = all.split_at(all.iter().rposition(|(_, it)| it.as_ref().unwrap()[0] == 23).unwrap());
        // No key log is needed while recording, and the server's segments may come in any order.
        let mut captured = as_captured(before);
        let answer = captured.iter().position(|it| it.source == connection(1).responder).unwrap();
        let whole = captured[answer];
        let (start, end) = whole.payload.split_at(20);
        let later = capture::Segment { payload: end, sequence: whole.sequence.wrapping_add(20), ..whole };
        captured.splice(answer..=answer, [later, capture::Segment { payload: start, ..whole }]);
        let mut hellos = Connections::default();
        let lines: String = captured.iter().filter_map(|segment| hellos.segment(segment)).collect();
        let master = recording.key_log.trim_end().rsplit(' ').next().unwrap().to_lowercase();
        assert!(lines.lines().count() == 1 && !lines.contains(&master));
        // The other side may still send after the first FIN.
        for sender in [captured[0], whole] {
            assert_eq!(hellos.lines(), lines);
            hellos.segment(&capture::Segment { payload: &[], fin: true, ..sender });
        }
        assert_eq!(hellos.lines(), "");

        let (found, counters) = decrypt_old(after, &(lines + &recording.key_log));
        assert_eq!(counters, decrypted());
        let (direction, data) = (after[0].0, found.data(after[0].0));
        assert!(!data.is_empty() && recording.plaintext(direction).ends_with(&data));
        let (found, counters) = decrypt_old(after, &recording.key_log);
        assert_eq!((found, counters.without_handshake), (Collector::default(), 1));
    }
}

#[test]
fn recognizes_tls_1_2_by_its_counter() {
    let (.., recording) = openssl_recordings().into_iter().find(|(name, ..)| name == "rsa-aes256-gcm").unwrap();
    let mut data = segments(&recording, 65_536);
    data.retain(|(_, bytes)| bytes.as_ref().unwrap()[0] == 23);
    let (_, counters) = decrypt_old(&data, &recording.key_log);
    assert_eq!(counters, Counters { without_handshake: 1, needing_handshake: [1, 0], ..Counters::default() });
}

#[test]
fn finds_master_secrets_by_the_id_of_their_session() {
    for suite in suites(false) {
        let [first, resumed] = Scenario::new(suite).record_resumed();
        let hello = &first.steps[1].1;
        let id =
            hello[44..44 + usize::from(hello[43])].iter().fold(String::new(), |id, byte| id + &format!("{byte:02X}"));
        let master = first.key_log.trim_end().rsplit(' ').next().unwrap().to_uppercase();
        for recording in [&first, &resumed] {
            let log = format!("RSA Session-ID:{id} Master-Key:{master}\nRSA Session-ID: Master-Key:{master}\n");
            let (found, counters) = decrypt(&segments(recording, 1460), &log);
            assert_complete(recording, &found, &format!("{suite:?}"));
            assert_eq!(counters, decrypted());
        }
    }
    let (_, counters) = decrypt(&[], "RSA Session-ID:5a Master-Key:00\nRSA 0011223344556677 00\n");
    assert_eq!(counters.invalid_lines, 1);
}

#[test]
fn passes_plaintext_from_the_middle_through() {
    let mut random = fastrand::Rng::with_seed(1);
    let mut compressed = |length| (Direction::Backward, Ok((0..length).map(|_| random.u8(..)).collect::<Vec<u8>>()));
    let request = (Direction::Forward, Ok(vec![0, 0, 1, 4, 0, 1, 0, 17, 9, 9]));
    for segments in [vec![compressed(1460), request], (0..40).map(|_| compressed(1460)).collect()] {
        let mut decrypting = TlsDecryptor::new(Collector::default());
        decrypting.open(&old(1));
        assert!(send(&mut decrypting, &old(1), &segments, &mut [0, 0]));
        // Nothing has to wait for the end of the connection.
        let received: usize = DIRECTIONS.iter().map(|direction| decrypting.sink().data(*direction).len()).sum();
        assert_eq!(received, length(&segments, None));
    }
}

#[test]
fn says_why_nothing_fits() {
    let recording = Scenario::new(suites(true).next().unwrap()).record();
    let truncated =
        |(direction, bytes): Segment| [(direction, bytes.map(|it| it[..100].to_vec())), (direction, Err(900))];
    let writes =
        from_byte(&segments(&recording, 65_536), 2000).into_iter().filter(|(_, it)| it.as_ref().unwrap().len() > 300);
    let (_, counters) = decrypt_old(&writes.flat_map(truncated).collect::<Vec<_>>(), &recording.key_log);
    assert_eq!(counters, Counters { without_handshake: 1, without_records: [1, 0], ..Counters::default() });

    // Hellos of an earlier connection with the same ports.
    let (random, master) = ("01".repeat(32), "5a".repeat(48));
    let log = format!(
        "TLS_1_2_HELLOS 10.0.0.1:40000 10.0.0.2:9093 {random} {random} c030 00\nCLIENT_RANDOM {random} {master}"
    );
    let (_, counters) = decrypt_old(&[(Direction::Forward, Ok([&[23, 3, 3, 0, 40][..], &[7; 40]].concat()))], &log);
    assert_eq!(counters, Counters { wrong_secrets: 1, ..Counters::default() });
}
