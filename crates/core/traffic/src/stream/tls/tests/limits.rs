//! Record numbers that a sender skips, and the allowance of failed searches.

use std::fmt::Write as _;

use aes_gcm::aead::{AeadInOut, KeyInit};

use super::super::allowance::Allowance;
use super::super::keys::{Budget, Decryptor};
use super::super::records::RecordReader;
use super::*;

/// A record of TLS 1.3 with SHA-256, as in RFC 8446, sections 5.2, 5.3 and 7.3.
fn seal(suite: Suite, secret: &[u8; 32], number: u64) -> Vec<u8> {
    let hkdf = hkdf::Hkdf::<sha2::Sha256>::from_prk(secret).unwrap();
    let (header, mut body, mut nonce) = ([23, 3, 3, 0, 22], *b"Kafka\x17", [0; 12]);
    hkdf.expand(b"\0\x0c\x08tls13 iv\0", &mut nonce).unwrap();
    nonce[4..].iter_mut().zip(number.to_be_bytes()).for_each(|(byte, of_number)| *byte ^= of_number);
    let tag = if suite == Suite::CHACHA20 {
        let mut key = [0; 32];
        hkdf.expand(b"\0\x20\x09tls13 key\0", &mut key).unwrap();
        let cipher = chacha20poly1305::ChaCha20Poly1305::new(&key.into());
        cipher.encrypt_inout_detached(&nonce.into(), &header, body.as_mut_slice().into())
    } else {
        let mut key = [0; 16];
        hkdf.expand(b"\0\x10\x09tls13 key\0", &mut key).unwrap();
        let cipher = aes_gcm::Aes128Gcm::new(&key.into());
        cipher.encrypt_inout_detached(&nonce.into(), &header, body.as_mut_slice().into())
    };
    [&header[..], &body, &tag.unwrap()].concat()
}

/// It is also the random of its connection.
fn secret(number: u64) -> [u8; 32] {
    let mut secret = [0; 32];
    secret[24..].copy_from_slice(&number.to_be_bytes());
    secret
}

/// The secrets with the numbers below `count`.
fn key_log(count: u64) -> KeyLog {
    let mut text = String::new();
    for number in 0..count {
        writeln!(text, "CLIENT_TRAFFIC_SECRET_0 {number:064x} {number:064x}").unwrap();
    }
    let mut keys = KeyLog::default();
    keys.add(text.as_bytes());
    keys
}

#[test]
fn a_sender_may_skip_eight_numbers() {
    for suite in [Suite::AES_128_GCM, Suite::CHACHA20] {
        for (numbers, expected) in [([0, 2, 3], 3), ([0, 9, 18], 3), ([0, 10, 11], 1)] {
            let [decryptor, _] = Decryptor::of_1_3(&key_log(1), &secret(0), suite);
            let mut reader = RecordReader::new(decryptor, true);
            reader.push(&numbers.map(|number| seal(suite, &secret(0), number)).concat(), Origin::default());
            let mut records = Vec::new();
            while let Some(plaintext) = reader.next(&mut Budget::default()) {
                if plaintext.bytes == b"Kafka" && plaintext.gap.is_none() {
                    records.push(plaintext.origin.record);
                }
            }
            assert_eq!(records, [1, 2, 3][..expected], "{suite:?} {numbers:?}");
            assert_eq!(reader.has_failed(), expected < 3);
        }
    }
}

/// Takes any number of connections.
struct Discard;

impl StreamSink for Discard {
    fn open(&mut self, _: &Connection) {}
    fn data(&mut self, _: &Connection, _: Direction, _: &[u8], _: Origin) {}
    fn gap(&mut self, _: &Connection, _: Direction, _: Gap) {}
    fn close(&mut self, _: &Connection, _: End) {}
}

const SECRETS: u64 = 600;
/// A secret that isn't in the key log.
const UNKNOWN: u64 = 1 << 40;

/// Connections without a handshake, and an allowance for about ten failures.
struct Run {
    decrypting: TlsDecryptor<Discard>,
    keys: KeyLog,
    connections: Vec<Connection>,
}

impl Run {
    fn new() -> Self {
        let (keys, mut decrypting) = (key_log(SECRETS), TlsDecryptor::new(Discard));
        decrypting.use_keys(keys.clone());
        decrypting.searcher().allowance = Allowance::of(1_000_000);
        // The search for later keys is slow without optimization.
        decrypting.searcher().effort = 1;
        Self { decrypting, keys, connections: Vec::new() }
    }

    fn open(&mut self, secret_number: u64) -> Connection {
        let connection = Connection { handshake: false, ..connection(self.connections.len() as u64 + 1) };
        self.connections.push(connection);
        self.decrypting.open(&connection);
        let record = seal(Suite::AES_128_GCM, &secret(secret_number), 77);
        self.decrypting.data(&connection, Direction::Forward, &record, Origin::default());
        connection
    }

    fn tick(&mut self, seconds: i64) {
        self.decrypting.tick(Time::from_nanoseconds(seconds * Time::SECOND));
    }

    /// The connections that were decrypted, and those that were skipped.
    fn finish(&mut self) -> [u64; 2] {
        for connection in &self.connections {
            self.decrypting.close(connection, Close::Finished.into());
        }
        self.decrypting.finish();
        let counters = self.decrypting.counters();
        assert_eq!(counters.decrypted + counters.without_handshake, self.connections.len() as u64);
        [counters.decrypted, counters.skipped_searches[0]]
    }
}

#[test]
fn failed_searches_end_with_the_allowance() {
    for are_together in [true, false] {
        let mut run = Run::new();
        for second in 1..=100 {
            run.open(UNKNOWN);
            if !are_together {
                // The time of a file adds nothing.
                run.tick(1000 * second);
            }
        }
        let [decrypted, skipped] = run.finish();
        assert!(decrypted == 0 && (80..100).contains(&skipped), "{skipped}");
        assert!(run.keys.searches().tried() < 100 * SECRETS / 2 + 10 * SECRETS);
    }
}

#[test]
fn successful_searches_pay_for_failed_ones() {
    let mut run = Run::new();
    // The first three quarters have no secret.
    for number in 0..200 {
        run.open(if number < 150 { UNKNOWN } else { number });
    }
    assert_eq!(run.finish(), [50, 0]);
}

#[test]
fn the_newest_secrets_are_always_tried() {
    let mut run = Run::new();
    run.decrypting.searcher().allowance = Allowance::of(-1_000_000_000);
    run.open(SECRETS - 256);
    run.open(SECRETS - 257);
    assert_eq!(run.finish(), [1, 1]);
}

#[test]
fn a_live_capture_takes_up_skipped_connections() {
    let mut run = Run::new();
    run.decrypting.never_wait();
    run.decrypting.searcher().allowance = Allowance::of(-1_000_000);
    run.open(0);
    run.tick(1);
    while run.decrypting.is_holding() {
        run.decrypting.release();
    }
    assert_eq!(run.decrypting.counters().skipped_searches, [1, 0]);
    run.tick(60);
    assert_eq!(run.finish(), [1, 0]);
}
