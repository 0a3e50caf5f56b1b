//! Decrypts single records. Only authenticated data is returned.

use std::ops::Range;

use aes::{Aes128, Aes256};
use aes_gcm::aead::AeadInOut;
use aes_gcm::{Aes128Gcm, Aes256Gcm};
use cbc::cipher::block_padding::NoPadding;
use cbc::cipher::{BlockModeDecrypt, KeyIvInit};
use chacha20poly1305::ChaCha20Poly1305;
use hmac::{Hmac, KeyInit, Mac};
use sha1::Sha1;
use sha2::{Sha256, Sha384};

use super::key_material::Secret;
use super::numbers::{Gcm, KeyStream, Sealed};
use super::record_format::{HEADER, Header, TAG};
use super::suite::{Cipher, Hash};

/// Length of an AES block.
const BLOCK: usize = 16;

/// Decrypts the records of one side with one key.
pub(super) struct RecordCipher {
    key: Key,
    /// The same as bytes.
    bytes: Secret,
    nonce: Nonce,
}

/// How the nonce of a record is constructed. This also determines the record format.
#[derive(Clone, Copy)]
enum Nonce {
    /// TLS 1.3: IV and sequence number. The content type follows the plaintext.
    Tls13([u8; 12]),
    /// TLS 1.2 with ChaCha20-Poly1305: IV and sequence number (RFC 7905).
    Sequence([u8; 12]),
    /// TLS 1.2 with AES-GCM: a salt, and eight bytes at the start of the record (RFC 5288).
    Explicit([u8; 4]),
    /// TLS 1.2 with CBC: the IV is at the start of the record.
    Cbc,
}

enum Key {
    Aes128(Box<Aes128Gcm>),
    Aes256(Box<Aes256Gcm>),
    ChaCha(Box<ChaCha20Poly1305>),
    Cbc(CbcKey),
}

struct CbcKey {
    key: Secret,
    mac_key: Secret,
    hash: Hash,
    encrypt_then_mac: bool,
}

/// A decrypted record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Decrypted {
    /// Range of the plaintext in the record's body.
    pub(super) plain: Range<usize>,
    /// Where its ciphertext started there.
    pub(super) encrypted: usize,
    /// Content type of the plaintext.
    pub(super) content: u8,
}

impl RecordCipher {
    pub(super) fn new_1_3(cipher: Cipher, key: &[u8], iv: [u8; 12]) -> Option<Self> {
        Some(Self { key: aead(cipher, key)?, bytes: key.try_into().ok()?, nonce: Nonce::Tls13(iv) })
    }

    pub(super) fn new_1_2(
        cipher: Cipher,
        key: &[u8],
        iv: &[u8],
        mac_key: &[u8],
        encrypt_then_mac: bool,
    ) -> Option<Self> {
        let nonce = match cipher {
            Cipher::Aes128Gcm | Cipher::Aes256Gcm => Nonce::Explicit(iv.try_into().ok()?),
            Cipher::ChaCha20Poly1305 => Nonce::Sequence(iv.try_into().ok()?),
            Cipher::Aes128Cbc(_) | Cipher::Aes256Cbc(_) => Nonce::Cbc,
        };
        let bytes = key.try_into().ok()?;
        let key = match cipher {
            Cipher::Aes128Cbc(hash) | Cipher::Aes256Cbc(hash) => {
                let [key, mac_key] = [key, mac_key].map(|bytes| bytes.iter().copied().collect());
                Key::Cbc(CbcKey { key, mac_key, hash, encrypt_then_mac })
            }
            _ => aead(cipher, key)?,
        };
        Some(Self { key, bytes, nonce })
    }

    /// Difference between the length of a record and its plaintext; None if it varies.
    pub(super) fn overhead(&self) -> Option<u64> {
        let body = match self.nonce {
            Nonce::Tls13(_) => TAG + 1,
            Nonce::Sequence(_) => TAG,
            Nonce::Explicit(_) => TAG + 8,
            Nonce::Cbc => return None,
        };
        Some((HEADER + body) as u64)
    }

    /// Minimum length of a record.
    pub(super) fn min_record(&self) -> u64 {
        self.overhead().unwrap_or((HEADER + 3 * BLOCK) as u64)
    }

    /// Whether the tag of a record tells its number, so that none have to be tried.
    pub(super) fn tells_numbers(&self) -> bool {
        matches!(self.key, Key::Aes128(_) | Key::Aes256(_))
    }

    /// The key stream of a record, for ChaCha20 in TLS 1.3. See [`KeyStream::new`] for `length`.
    pub(super) fn key_stream(&self, sequence: u64, length: usize) -> Option<KeyStream> {
        let (Key::ChaCha(_), Nonce::Tls13(iv)) = (&self.key, self.nonce) else { return None };
        KeyStream::new(&self.bytes, nonce_of(iv, sequence), length)
    }

    /// Decrypts a record in place if it has one of these sequence numbers, and returns which.
    pub(super) fn find(&self, mut numbers: Range<u64>, header: Header, body: &mut [u8]) -> Option<(u64, Decrypted)> {
        if self.tells_numbers() {
            let number = self.number(header, body).filter(|number| numbers.contains(number))?;
            numbers = number..number + 1;
        }
        numbers.find_map(|number| {
            let is_possible = self.key_stream(number, 0).is_none_or(|mut stream| stream.may_decrypt(body));
            if !is_possible {
                return None;
            }
            Some((number, self.decrypt(number, header, body)?))
        })
    }

    fn number(&self, header: Header, body: &[u8]) -> Option<u64> {
        let gcm = Gcm::new(&self.bytes)?;
        match self.nonce {
            Nonce::Tls13(iv) => {
                let mut nonce = gcm.nonce(&Sealed::new(&header, body)?)?;
                nonce.iter_mut().zip(iv).for_each(|(byte, iv)| *byte ^= iv);
                nonce.last_chunk().copied().map(u64::from_be_bytes)
            }
            Nonce::Explicit(salt) => {
                let (explicit, sealed) = body.split_first_chunk()?;
                let associated_data = associated_data(0, header, sealed.len().checked_sub(TAG)?);
                gcm.number(salted(salt, *explicit), &Sealed::new(&associated_data, sealed)?)
            }
            Nonce::Sequence(_) | Nonce::Cbc => None,
        }
    }

    /// Decrypts a record in place. If it doesn't authenticate, the body is unchanged.
    pub(super) fn decrypt(&self, sequence: u64, header: Header, body: &mut [u8]) -> Option<Decrypted> {
        match (&self.key, self.nonce) {
            (Key::Cbc(key), _) => key.decrypt(sequence, header, body),
            (key, Nonce::Tls13(iv)) => {
                key.decrypt(nonce_of(iv, sequence), &header, body)?;
                // Plaintext, content type, and any number of zeros.
                let inner = body.get(..body.len() - TAG)?;
                let end = inner.iter().rposition(|byte| *byte != 0)?;
                Some(Decrypted { plain: 0..end, encrypted: 0, content: *inner.get(end)? })
            }
            (key, Nonce::Sequence(iv)) => {
                let length = body.len().checked_sub(TAG)?;
                key.decrypt(nonce_of(iv, sequence), &associated_data(sequence, header, length), body)?;
                Some(Decrypted { plain: 0..length, encrypted: 0, content: header[0] })
            }
            (key, Nonce::Explicit(salt)) => {
                let (explicit, sealed) = body.split_first_chunk_mut::<8>()?;
                let length = sealed.len().checked_sub(TAG)?;
                key.decrypt(salted(salt, *explicit), &associated_data(sequence, header, length), sealed)?;
                Some(Decrypted { plain: 8..8 + length, encrypted: 8, content: header[0] })
            }
            (_, Nonce::Cbc) => None,
        }
    }
}

fn nonce_of(mut iv: [u8; 12], sequence: u64) -> [u8; 12] {
    iv.iter_mut().skip(4).zip(sequence.to_be_bytes()).for_each(|(byte, number)| *byte ^= number);
    iv
}

fn salted(salt: [u8; 4], explicit: [u8; 8]) -> [u8; 12] {
    let mut nonce = [0; 12];
    nonce.iter_mut().zip(salt.into_iter().chain(explicit)).for_each(|(byte, from)| *byte = from);
    nonce
}

fn aead(cipher: Cipher, key: &[u8]) -> Option<Key> {
    match cipher {
        Cipher::Aes128Gcm => Some(Key::Aes128(Box::new(Aes128Gcm::new_from_slice(key).ok()?))),
        Cipher::Aes256Gcm => Some(Key::Aes256(Box::new(Aes256Gcm::new_from_slice(key).ok()?))),
        Cipher::ChaCha20Poly1305 => Some(Key::ChaCha(Box::new(ChaCha20Poly1305::new_from_slice(key).ok()?))),
        Cipher::Aes128Cbc(_) | Cipher::Aes256Cbc(_) => None,
    }
}

/// The associated data of TLS 1.2: sequence number, content type, version, and length of the plaintext.
fn associated_data(sequence: u64, [content, major, minor, ..]: Header, length: usize) -> [u8; 13] {
    let [high, low] = (length as u16).to_be_bytes();
    let header = [content, major, minor, high, low];
    let mut data = [0; 13];
    data.iter_mut().zip(sequence.to_be_bytes().iter().chain(&header)).for_each(|(byte, from)| *byte = *from);
    data
}

impl Key {
    /// Decrypts everything before the tag in place. If the tag is wrong, nothing is changed.
    fn decrypt(&self, nonce: [u8; 12], associated_data: &[u8], body: &mut [u8]) -> Option<()> {
        let (sealed, tag) = body.split_last_chunk_mut::<TAG>()?;
        let (nonce, tag) = (nonce.into(), (*tag).into());
        match self {
            Self::Aes128(key) => key.decrypt_inout_detached(&nonce, associated_data, sealed.into(), &tag),
            Self::Aes256(key) => key.decrypt_inout_detached(&nonce, associated_data, sealed.into(), &tag),
            Self::ChaCha(key) => key.decrypt_inout_detached(&nonce, associated_data, sealed.into(), &tag),
            Self::Cbc(_) => return None,
        }
        .ok()
    }
}

impl CbcKey {
    fn decrypt(&self, sequence: u64, header: Header, body: &mut [u8]) -> Option<Decrypted> {
        let length = self.hash.length();
        let is_authentic = |data: &[u8], tag: &[u8]| {
            let associated_data = associated_data(sequence, header, data.len());
            mac(self.hash, &self.mac_key, &[&associated_data, data]).as_slice() == tag
        };
        let plain = if self.encrypt_then_mac {
            // RFC 7366: the MAC covers IV and ciphertext.
            let (sealed, tag) = body.split_at_checked(body.len().checked_sub(length)?)?;
            if !is_authentic(sealed, tag) {
                return None;
            }
            self.decrypt_blocks(sealed)?
        } else {
            let mut plain = self.decrypt_blocks(body)?;
            let (data, tag) = plain.split_at_checked(plain.len().checked_sub(length)?)?;
            if !is_authentic(data, tag) {
                return None;
            }
            plain.truncate(plain.len() - length);
            plain
        };
        body.get_mut(..plain.len())?.copy_from_slice(&plain);
        Some(Decrypted { plain: 0..plain.len(), encrypted: BLOCK, content: header[0] })
    }

    /// Decrypts everything after the IV and removes the padding.
    fn decrypt_blocks(&self, sealed: &[u8]) -> Option<Vec<u8>> {
        let (iv, blocks) = sealed.split_first_chunk::<BLOCK>()?;
        if blocks.is_empty() || blocks.len() % BLOCK != 0 {
            return None;
        }
        let mut plain = blocks.to_vec();
        if self.key.len() == 16 {
            let decryptor = cbc::Decryptor::<Aes128>::new_from_slices(&self.key, iv).ok()?;
            decryptor.decrypt_padded::<NoPadding>(&mut plain).ok()?;
        } else {
            let decryptor = cbc::Decryptor::<Aes256>::new_from_slices(&self.key, iv).ok()?;
            decryptor.decrypt_padded::<NoPadding>(&mut plain).ok()?;
        }
        // Each byte of the padding is its length, not counting the last one (RFC 5246, section 6.2.3.2).
        let padding = *plain.last()?;
        let end = plain.len().checked_sub(usize::from(padding) + 1)?;
        if plain.get(end..)?.iter().any(|byte| *byte != padding) {
            return None;
        }
        plain.truncate(end);
        Some(plain)
    }
}

/// Computes the HMAC of the concatenated parts.
pub(super) fn mac(hash: Hash, key: &[u8], parts: &[&[u8]]) -> Secret {
    fn with<M: Mac + KeyInit>(key: &[u8], parts: &[&[u8]]) -> Secret {
        let Ok(mut mac) = <M as KeyInit>::new_from_slice(key) else { return Secret::new() };
        for part in parts {
            mac.update(part);
        }
        mac.finalize().into_bytes().iter().copied().collect()
    }
    match hash {
        Hash::Sha1 => with::<Hmac<Sha1>>(key, parts),
        Hash::Sha256 => with::<Hmac<Sha256>>(key, parts),
        Hash::Sha384 => with::<Hmac<Sha384>>(key, parts),
    }
}
