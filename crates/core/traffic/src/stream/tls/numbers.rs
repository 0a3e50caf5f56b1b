//! Finds the sequence number of a record whose predecessors weren't captured.
//!
//! The tag of AES-GCM is `GHASH(associated data, ciphertext) ^ AES(nonce | 1)` (NIST SP 800-38D, section 7.1), so with
//! the key, it can be solved for the number. ChaCha20-Poly1305 only allows to try numbers.

use aes::cipher::{BlockCipherDecrypt, BlockCipherEncrypt, KeyInit};
use aes::{Aes128, Aes256};
use chacha20::ChaCha20;
use chacha20::cipher::{KeyIvInit, StreamCipher, StreamCipherSeek};
use ghash::universal_hash::UniversalHash;
use ghash::{Block, GHash};

use super::record_format::{ALERT, APPLICATION_DATA, HANDSHAKE, TAG};

/// A record as GHASH reads it. That doesn't depend on the key.
pub(super) struct Sealed {
    blocks: Vec<Block>,
    tag: u128,
}

impl Sealed {
    /// `sealed` is the ciphertext and its tag.
    pub(super) fn new(associated_data: &[u8], sealed: &[u8]) -> Option<Self> {
        let (ciphertext, tag) = sealed.split_last_chunk::<TAG>()?;
        let padded = |bytes: &[u8]| {
            let mut block = Block::default();
            block.iter_mut().zip(bytes).for_each(|(to, from)| *to = *from);
            block
        };
        let lengths = block_of((8 * associated_data.len() as u128) << 64 | (8 * ciphertext.len() as u128));
        let blocks = associated_data.chunks(16).chain(ciphertext.chunks(16)).map(padded).chain([lengths]).collect();
        Some(Self { blocks, tag: u128::from_be_bytes(*tag) })
    }
}

/// A key of AES-GCM.
pub(super) struct Gcm {
    aes: Aes,
    hash: GHash,
}

enum Aes {
    Short(Aes128),
    Long(Aes256),
}

impl Aes {
    fn encrypt(&self, mut block: Block) -> Block {
        match self {
            Self::Short(aes) => aes.encrypt_block(&mut block),
            Self::Long(aes) => aes.encrypt_block(&mut block),
        }
        block
    }

    fn decrypt(&self, mut block: Block) -> Block {
        match self {
            Self::Short(aes) => aes.decrypt_block(&mut block),
            Self::Long(aes) => aes.decrypt_block(&mut block),
        }
        block
    }
}

impl Gcm {
    pub(super) fn new(key: &[u8]) -> Option<Self> {
        let aes = match key.len() {
            16 => Aes::Short(Aes128::new_from_slice(key).ok()?),
            _ => Aes::Long(Aes256::new_from_slice(key).ok()?),
        };
        Some(Self { hash: GHash::new(&aes.encrypt(Block::default())), aes })
    }

    fn hash(&self, blocks: &[Block]) -> u128 {
        let mut hash = self.hash.clone();
        hash.update(blocks);
        u128::from_be_bytes(hash.finalize().into())
    }

    /// The nonce of a record. A wrong key has one in 2^32 cases.
    pub(super) fn nonce(&self, record: &Sealed) -> Option<[u8; 12]> {
        let counter: [u8; 16] = self.aes.decrypt(block_of(record.tag ^ self.hash(&record.blocks))).into();
        counter.strip_suffix(&[0, 0, 0, 1])?.try_into().ok()
    }

    /// TLS 1.2 shows the nonce, but has the number at the start of the associated data. `record` has 0 there.
    ///
    /// GHASH is linear, so each bit of the number changes the tag in its own way, and elimination tells which are set.
    pub(super) fn number(&self, nonce: [u8; 12], record: &Sealed) -> Option<u64> {
        let counter = nonce.iter().fold(0, |all, byte| all << 8 | u128::from(*byte)) << 32 | 1;
        let mask = u128::from_be_bytes(self.aes.encrypt(block_of(counter)).into());
        let mut blocks = vec![Block::default(); record.blocks.len()];
        let mut basis: Vec<(u128, u64)> = Vec::new();
        let reduced = |basis: &[(u128, u64)], start: (u128, u64)| {
            basis.iter().fold(start, |own, (change, bits)| own.min((own.0 ^ change, own.1 ^ bits)))
        };
        for bit in 0..64 {
            *blocks.first_mut()? = block_of(1 << (64 + bit));
            basis.push(reduced(&basis, (self.hash(&blocks), 1 << bit)));
        }
        let (rest, number) = reduced(&basis, (record.tag ^ mask ^ self.hash(&record.blocks), 0));
        (rest == 0).then_some(number)
    }
}

fn block_of(number: u128) -> Block {
    number.to_be_bytes().into()
}

/// The key stream of ChaCha20 for one record. It rules out 63 of 64 wrong numbers much faster than the tag.
pub(super) struct KeyStream {
    cipher: ChaCha20,
    /// The first bytes, which all short records share.
    start: [u8; Self::SHARED],
    length: usize,
}

impl KeyStream {
    pub(super) const SHARED: usize = 256;
    /// The first block is the key of Poly1305 (RFC 8439, section 2.8).
    const OFFSET: usize = 64;

    /// `length` is that of the longest short body that will be asked for.
    pub(super) fn new(key: &[u8], nonce: [u8; 12], length: usize) -> Option<Self> {
        let (mut cipher, mut start) = (ChaCha20::new_from_slices(key, &nonce).ok()?, [0; Self::SHARED]);
        let length = length.min(Self::SHARED);
        cipher.try_seek(Self::OFFSET).ok()?;
        cipher.try_write_keystream(start.get_mut(..length)?).ok()?;
        Some(Self { cipher, start, length })
    }

    /// Whether a body of TLS 1.3 would end with a content type or with padding.
    pub(super) fn may_decrypt(&mut self, body: &[u8]) -> bool {
        let Some((last, before)) = body.len().checked_sub(TAG).and_then(|end| body.get(..end)?.split_last()) else {
            return false;
        };
        let mask = self.start.get(before.len()).copied().filter(|_| before.len() < self.length).or_else(|| {
            let mut byte = [0];
            self.cipher.try_seek(Self::OFFSET + before.len()).ok()?;
            self.cipher.try_write_keystream(&mut byte).ok().map(|()| u8::from_be_bytes(byte))
        });
        mask.is_some_and(|mask| matches!(last ^ mask, 0 | ALERT | HANDSHAKE | APPLICATION_DATA))
    }
}
