//! Derives keys from secrets (RFC 5246, RFC 8446) and selects the key and sequence number of each record.
//!
//! After a gap, AES-GCM continues after any number of missing records. Other ciphers bridge two million records in TLS
//! 1.3, and in TLS 1.2 as many as 64 MiB divided by the size of the next record.

use std::iter::successors;

use hkdf::Hkdf;
use sha2::{Sha256, Sha384};

use super::cipher::{Decrypted, RecordCipher, mac};
use super::handshake::ServerHello;
use super::key_material::{Random, Secret};
use super::keylog::{KeyLog, Label};
use super::record_format::Header;
use super::suite::{Cipher, Hash, Protection, Suite, TlsVersion};

/// Limits the work of guessing sequence numbers after packet loss, in bytes decrypted without success.
#[derive(Debug, Default)]
pub(super) struct Budget {
    /// Bytes received by all connections.
    pub(super) received: u64,
    pub(super) spent: u64,
}

/// Minimum cost of decrypting a record, that of ruling out a number by the key stream, and that of deriving a key.
const MIN_COST: u64 = 128;
const KEY_STREAM_COST: u64 = 32;
const KEY_COST: u64 = 4096;
/// Key updates that may be missing from the capture. Java makes one after 128 GiB.
pub(super) const MAX_UPDATES: usize = 1024;
/// Sequence numbers to try after each key update, for ciphers whose tag doesn't reveal the number.
pub(super) const FIRST_NUMBERS: u64 = 256;
/// Key updates to try for these ciphers. They are rare, because ChaCha20 needs none (RFC 8446, section 5.5).
pub(super) const TRIED_UPDATES: usize = 8;
/// Sequence numbers that a sender may leave out in a row. Kafka encrypts a session ticket and then discards it if the client
/// leaves during the handshake.
const MAX_SKIPPED: u64 = 8;
/// Maximum number of attempts in the deeper search, which covers two keys.
const MAX_NUMBERS: u64 = 1 << 22;

impl Budget {
    pub(super) fn is_spent(&self) -> bool {
        self.left() < MIN_COST
    }

    fn left(&self) -> u64 {
        self.received.saturating_mul(16).saturating_add(256 << 20).saturating_sub(self.spent)
    }
}

/// Decrypts the records of one side.
///
/// In TLS 1.3 keys change: after the handshake, and with every `KeyUpdate`. There is no need to look for these
/// messages: if a record doesn't authenticate with the current key, it is tried with the next one.
pub(super) struct Decryptor {
    protection: Protection,
    current: RecordCipher,
    /// The secret of the next key (TLS 1.3).
    next: Option<Secret>,
    /// Sequence number of the next record.
    sequence: u64,
    /// The current key is for the handshake, which has no application data (TLS 1.3).
    is_handshake_key: bool,
    /// The key log has no secret for the handshake, so its records can't be decrypted.
    pub(super) skips_handshake: bool,
}

/// Number of records with application data lost before one that was decrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lost {
    Records(u64),
    /// A `KeyUpdate` was among them.
    Unknown,
}

impl Decryptor {
    /// Creates decryptors for client and server, if their secrets are known.
    pub(super) fn new(log: &KeyLog, random: &Random, hello: &ServerHello) -> [Option<Self>; 2] {
        if hello.version == TlsVersion::TLS_1_3 {
            return Self::of_1_3(log, random, hello.suite);
        }
        let Some(protection) = hello.suite.protection() else { return [None, None] };
        let master =
            log.secret(random, Label::Master).or_else(|| log.secret(hello.session.as_random()?, Label::Master));
        let new = |current| {
            let (is_handshake_key, skips_handshake) = (false, false);
            Self { protection, current, next: None, sequence: 0, is_handshake_key, skips_handshake }
        };
        let ciphers = master.and_then(|master| ciphers_1_2(protection, master, random, hello));
        ciphers.map_or([None, None], |ciphers| ciphers.map(|cipher| Some(new(cipher))))
    }

    /// The same for TLS 1.3, whose keys don't depend on the hello messages.
    pub(super) fn of_1_3(log: &KeyLog, random: &Random, suite: Suite) -> [Option<Self>; 2] {
        [(Label::ClientHandshake, Label::Client), (Label::ServerHandshake, Label::Server)].map(|(early, label)| {
            let protection = suite.protection()?;
            // A secret that was read from memory may be followed by the rest of its buffer.
            let secret = |label| Secret::try_from(log.secret(random, label)?.get(..protection.hash.length())?).ok();
            let handshake = secret(early);
            let application = &secret(label)?;
            let next = if handshake.is_some() { application.clone() } else { updated(protection.hash, application)? };
            Some(Self {
                protection,
                current: cipher_1_3(protection, handshake.as_ref().unwrap_or(application))?,
                next: Some(next),
                sequence: 0,
                is_handshake_key: handshake.is_some(),
                skips_handshake: handshake.is_none(),
            })
        })
    }

    /// See [`RecordCipher::overhead`].
    pub(super) fn overhead(&self) -> Option<u64> {
        self.current.overhead()
    }

    /// Decrypts a record in place. `lost` is the number of bytes since the last decrypted one; it limits the number of
    /// records that may have been lost.
    pub(super) fn decrypt(
        &mut self,
        header: Header,
        body: &mut [u8],
        lost: u64,
        budget: &mut Budget,
    ) -> Option<(Decrypted, Lost)> {
        let (updates, number, decrypted) = match self.current.decrypt(self.sequence, header, body) {
            Some(decrypted) => (0, self.sequence, decrypted),
            None => self.search(header, body, lost / self.current.min_record(), budget)?,
        };
        let lost = match updates {
            0 if self.is_handshake_key => Lost::Records(0),
            // In TLS 1.2, the first record is part of the handshake.
            0 if self.next.is_none() && self.sequence == 0 => Lost::Records(number.saturating_sub(1)),
            0 => Lost::Records(number - self.sequence),
            1 if self.is_handshake_key => Lost::Records(number),
            _ => Lost::Unknown,
        };
        if let Some(skipped) = updates.checked_sub(1) {
            let secret = self.later_secrets().nth(skipped)?;
            (self.current, self.is_handshake_key) = (cipher_1_3(self.protection, &secret)?, false);
            self.next = updated(self.protection.hash, &secret);
        }
        (self.sequence, self.skips_handshake) = (number + 1, false);
        Some((decrypted, lost))
    }

    fn later_secrets(&self) -> impl Iterator<Item = Secret> {
        successors(self.next.clone(), |secret| updated(self.protection.hash, secret))
    }

    /// Decrypts a record after at most `lost` others and those that were never sent. Returns the number of key changes among
    /// them, and its number.
    #[cold]
    fn search(
        &self,
        header: Header,
        body: &mut [u8],
        lost: u64,
        budget: &mut Budget,
    ) -> Option<(usize, u64, Decrypted)> {
        let is_direct = self.current.tells_numbers();
        let has_key_stream = self.current.key_stream(0, 0).is_some();
        let cost = if has_key_stream { KEY_STREAM_COST } else { MIN_COST.max(body.len() as u64) };
        let missing = if is_direct { lost } else { lost.min(MAX_NUMBERS).min(budget.left() / cost / 4) };
        let end = missing + MAX_SKIPPED + 1;
        let (mut numbers, most) =
            if is_direct { (0..end, MAX_UPDATES) } else { (0..end.min(FIRST_NUMBERS), TRIED_UPDATES) };
        let (mut keys, mut spent) = (1 + lost.min(most as u64) as usize, 0);
        while !numbers.is_empty() {
            let own = self.sequence.saturating_add(numbers.start)..self.sequence.saturating_add(numbers.end);
            if let Some((number, decrypted)) = self.current.find(own, header, body) {
                return Some((0, number, decrypted));
            }
            let each = KEY_COST + cost * if is_direct { 1 } else { numbers.end - numbers.start };
            spent += each;
            for (secret, updates) in self.later_secrets().take(keys).zip(1..) {
                if let Some((number, decrypted)) =
                    cipher_1_3(self.protection, &secret)?.find(numbers.clone(), header, body)
                {
                    return Some((updates, number, decrypted));
                }
                spent += each;
            }
            (numbers, keys) = (numbers.end..end.min(numbers.end.saturating_mul(2)), 1);
        }
        budget.spent += spent;
        None
    }
}

/// The pseudorandom function of TLS 1.2 (RFC 5246, section 5).
fn prf(hash: Hash, secret: &[u8], label: &[u8], seed: [&[u8]; 2], out: &mut [u8]) {
    let [first, second] = seed;
    let mut a = mac(hash, secret, &[label, first, second]);
    for chunk in out.chunks_mut(hash.length()) {
        let block = mac(hash, secret, &[&a, label, first, second]);
        chunk.iter_mut().zip(&block).for_each(|(out, byte)| *out = *byte);
        a = mac(hash, secret, &[&a]);
    }
}

/// `HKDF-Expand-Label` with an empty context (RFC 8446, section 7.1). Returns None if the secret is too short for
/// the hash.
fn expand(hash: Hash, secret: &[u8], label: &str, out: &mut [u8]) -> Option<()> {
    let lengths = [0, out.len() as u8, (b"tls13 ".len() + label.len()) as u8];
    let info = [&lengths[..], b"tls13 ", label.as_bytes(), &[0]];
    match hash {
        Hash::Sha256 => Hkdf::<Sha256>::from_prk(secret).ok()?.expand_multi_info(&info, out).ok(),
        Hash::Sha384 => Hkdf::<Sha384>::from_prk(secret).ok()?.expand_multi_info(&info, out).ok(),
        Hash::Sha1 => None,
    }
}

/// The secret after a `KeyUpdate` (RFC 8446, section 7.2).
pub(super) fn updated(hash: Hash, secret: &Secret) -> Option<Secret> {
    let mut next: Secret = std::iter::repeat_n(0, hash.length()).collect();
    expand(hash, secret, "traffic upd", &mut next)?;
    Some(next)
}

/// Derives a key of TLS 1.3 (RFC 8446, section 7.3).
pub(super) fn key_1_3(Protection { cipher, hash }: Protection, secret: &Secret) -> Option<Secret> {
    let mut key: Secret = std::iter::repeat_n(0, cipher.key_length()).collect();
    expand(hash, secret, "key", &mut key)?;
    (secret.len() == hash.length()).then_some(key)
}

pub(super) fn cipher_1_3(protection: Protection, secret: &Secret) -> Option<RecordCipher> {
    let mut iv = [0; 12];
    expand(protection.hash, secret, "iv", &mut iv)?;
    RecordCipher::new_1_3(protection.cipher, &key_1_3(protection, secret)?, iv)
}

/// Derives the keys of client and server in TLS 1.2 (RFC 5246, section 6.3).
fn ciphers_1_2(
    protection: Protection,
    master: &[u8],
    random: &Random,
    hello: &ServerHello,
) -> Option<[RecordCipher; 2]> {
    let Protection { cipher, hash } = protection;
    let (mac_length, iv_length) = match cipher {
        Cipher::Aes128Gcm | Cipher::Aes256Gcm => (0, 4),
        Cipher::ChaCha20Poly1305 => (0, 12),
        Cipher::Aes128Cbc(mac) | Cipher::Aes256Cbc(mac) => (mac.length(), 0),
    };
    let mut block = [0; 2 * (48 + 32 + 12)];
    prf(hash, master, b"key expansion", [&hello.random, random], &mut block);
    let mut rest = &block[..];
    let mut take = |length: usize| -> Option<&[u8]> {
        let (part, after) = rest.split_at_checked(length)?;
        rest = after;
        Some(part)
    };
    let macs = [take(mac_length)?, take(mac_length)?];
    let keys = [take(cipher.key_length())?, take(cipher.key_length())?];
    let ivs = [take(iv_length)?, take(iv_length)?];
    let [[client_mac, server_mac], [client_key, server_key], [client_iv, server_iv]] = [macs, keys, ivs];
    Some([
        RecordCipher::new_1_2(cipher, client_key, client_iv, client_mac, hello.encrypt_then_mac)?,
        RecordCipher::new_1_2(cipher, server_key, server_iv, server_mac, hello.encrypt_then_mac)?,
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bytes(text: &str) -> Vec<u8> {
        let digits: Vec<u8> = text.bytes().filter(|byte| !byte.is_ascii_whitespace()).collect();
        digits.chunks(2).map(|pair| u8::from_str_radix(std::str::from_utf8(pair).unwrap(), 16).unwrap()).collect()
    }

    /// RFC 8448, section 3: server handshake traffic secret, and the key and IV derived from it.
    #[test]
    fn derives_tls_1_3_keys_of_rfc_8448() {
        let secret = bytes("b67b7d690cc16c4e75e54213cb2d37b4e9c912bcded9105d42befd59d391ad38");
        let (mut key, mut iv) = ([0; 16], [0; 12]);
        expand(Hash::Sha256, &secret, "key", &mut key).unwrap();
        expand(Hash::Sha256, &secret, "iv", &mut iv).unwrap();
        assert_eq!(key[..], bytes("3fce516009c21727d0f2e4e86ee403bc"));
        assert_eq!(iv[..], bytes("5d313eb2671276ee13000b30"));
    }
}
