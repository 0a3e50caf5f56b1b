//! Derives keys from secrets (RFC 5246, RFC 8446) and selects the key and sequence number of each record.

use hkdf::Hkdf;
use sha2::{Sha256, Sha384};

use super::cipher::{Decrypted, Header, RecordCipher, mac};
use super::handshake::ServerHello;
use super::keylog::{KeyLog, Label, Random, Secret};
use super::suite::{Cipher, Hash, Protection, TlsVersion};

/// Limits the work of guessing sequence numbers after packet loss, in bytes decrypted without success.
#[derive(Debug, Default)]
pub(super) struct Budget {
    /// Bytes received by all connections.
    pub(super) received: u64,
    pub(super) spent: u64,
}

/// Minimum cost of decrypting a record.
const MIN_COST: u64 = 128;

impl Budget {
    pub(super) fn is_spent(&self) -> bool {
        self.attempts(1) == 0
    }

    /// Number of records of this length that may still be tried.
    fn attempts(&self, length: usize) -> u64 {
        let allowed = (64 << 20) + self.received.saturating_mul(16);
        allowed.saturating_sub(self.spent) / MIN_COST.max(length as u64)
    }
}

/// Decrypts the records of one side.
///
/// In TLS 1.3 keys change: after the handshake, and with every `KeyUpdate`. There is no need to look for these
/// messages: if a record doesn't authenticate with the current key, it is tried with the next one.
pub(super) struct Decryptor {
    protection: Protection,
    current: RecordCipher,
    /// The next key and its secret (TLS 1.3).
    next: Option<(RecordCipher, Secret)>,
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
        let Some(protection) = hello.suite.protection() else { return [None, None] };
        if hello.version == TlsVersion::TLS_1_3 {
            let labels = [(Label::ClientHandshake, Label::Client), (Label::ServerHandshake, Label::Server)];
            return labels.map(|(handshake, application)| {
                Self::new_1_3(protection, log.secret(random, handshake), log.secret(random, application)?)
            });
        }
        let ciphers =
            log.secret(random, Label::Master).and_then(|master| ciphers_1_2(protection, master, random, hello));
        let new = |current| {
            let (is_handshake_key, skips_handshake) = (false, false);
            Self { protection, current, next: None, sequence: 0, is_handshake_key, skips_handshake }
        };
        ciphers.map_or([None, None], |ciphers| ciphers.map(|cipher| Some(new(cipher))))
    }

    fn new_1_3(protection: Protection, handshake: Option<&Secret>, application: &Secret) -> Option<Self> {
        let next = match handshake {
            Some(_) => application.clone(),
            None => updated(protection.hash, application)?,
        };
        let current = cipher_1_3(protection, handshake.unwrap_or(application))?;
        let next = Some((cipher_1_3(protection, &next)?, next));
        let is_handshake_key = handshake.is_some();
        Some(Self { protection, current, next, sequence: 0, is_handshake_key, skips_handshake: !is_handshake_key })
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
        let most = (lost / self.current.min_record()).min(budget.attempts(body.len()) / 2);
        let found = (0..=most)
            .find_map(|skipped| Some((self.current.decrypt(self.sequence + skipped, header, body)?, skipped)));
        if let Some((decrypted, skipped)) = found {
            // In TLS 1.2, the first record is part of the handshake.
            let is_first = self.next.is_none() && self.sequence == 0;
            let without_data = if self.is_handshake_key { skipped } else { is_first.into() };
            self.sequence += skipped + 1;
            self.skips_handshake = false;
            return Some((decrypted, Lost::Records(skipped.saturating_sub(without_data))));
        }
        let found = self.next.as_ref().and_then(|(next, _)| {
            (0..=most).find_map(|sequence| Some((sequence, next.decrypt(sequence, header, body)?)))
        });
        let Some(((sequence, decrypted), (next, secret))) = found.and_then(|found| Some((found, self.next.take()?)))
        else {
            budget.spent += 2 * (most + 1) * MIN_COST.max(body.len() as u64);
            return None;
        };
        (self.current, self.sequence) = (next, sequence + 1);
        let secret = updated(self.protection.hash, &secret);
        self.next = secret.and_then(|secret| Some((cipher_1_3(self.protection, &secret)?, secret)));
        self.skips_handshake = false;
        let was_handshake_key = std::mem::take(&mut self.is_handshake_key);
        Some((decrypted, if was_handshake_key { Lost::Records(sequence) } else { Lost::Unknown }))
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
    let label = [b"tls13 ", label.as_bytes()].concat();
    let length = (out.len() as u16).to_be_bytes();
    let info = [&length[..], &[label.len() as u8], &label, &[0]].concat();
    match hash {
        Hash::Sha256 => Hkdf::<Sha256>::from_prk(secret).ok()?.expand(&info, out).ok(),
        Hash::Sha384 => Hkdf::<Sha384>::from_prk(secret).ok()?.expand(&info, out).ok(),
        Hash::Sha1 => None,
    }
}

/// The secret after a `KeyUpdate` (RFC 8446, section 7.2).
fn updated(hash: Hash, secret: &Secret) -> Option<Secret> {
    let mut next: Secret = std::iter::repeat_n(0, hash.length()).collect();
    expand(hash, secret, "traffic upd", &mut next)?;
    Some(next)
}

/// Derives a key of TLS 1.3 (RFC 8446, section 7.3).
fn cipher_1_3(protection: Protection, secret: &Secret) -> Option<RecordCipher> {
    let Protection { cipher, hash } = protection;
    if secret.len() != hash.length() {
        return None;
    }
    let mut key = [0; 32];
    let key = key.get_mut(..key_length(cipher))?;
    let mut iv = [0; 12];
    expand(hash, secret, "key", key)?;
    expand(hash, secret, "iv", &mut iv)?;
    RecordCipher::new_1_3(cipher, key, iv)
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
    let keys = [take(key_length(cipher))?, take(key_length(cipher))?];
    let ivs = [take(iv_length)?, take(iv_length)?];
    let [[client_mac, server_mac], [client_key, server_key], [client_iv, server_iv]] = [macs, keys, ivs];
    Some([
        RecordCipher::new_1_2(cipher, client_key, client_iv, client_mac, hello.encrypt_then_mac)?,
        RecordCipher::new_1_2(cipher, server_key, server_iv, server_mac, hello.encrypt_then_mac)?,
    ])
}

fn key_length(cipher: Cipher) -> usize {
    match cipher {
        Cipher::Aes128Gcm | Cipher::Aes128Cbc(_) => 16,
        Cipher::Aes256Gcm | Cipher::ChaCha20Poly1305 | Cipher::Aes256Cbc(_) => 32,
    }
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
