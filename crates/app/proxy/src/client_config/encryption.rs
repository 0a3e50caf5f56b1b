//! Password-based decryption of keys and stores: PBES2 (RFC 8018), PKCS12 (RFC 7292) and OpenSSL's traditional scheme.

use std::num::NonZeroU32;

use aws_lc_rs::digest::{self, Digest, SHA1_FOR_LEGACY_USE_ONLY as SHA1, SHA1_OUTPUT_LEN};
use aws_lc_rs::pbkdf2;
use cbc::cipher::block_padding::Pkcs7;
use cbc::cipher::{BlockCipherDecrypt, BlockModeDecrypt, InnerIvInit, KeyInit};
use kafkascope_certificates::der::{Der, OCTET_STRING, SEQUENCE};
use md5::{Digest as _, Md5};

use super::contents::{OrDamaged, StoreError};

/// The client has to read the converted key too. On Java 17, Kafka can't read PBES2, which OpenSSL uses by default.
pub(super) const UNSUPPORTED: StoreError = StoreError::Unsupported(
    "unsupported encryption; convert a key with `openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES -in OLD -out NEW`, \
     or a store with `keytool -importkeystore`",
);

const JKS: &[u8] = b"\x2b\x06\x01\x04\x01\x2a\x02\x11\x01\x01";
/// The start of the object identifiers of PKCS12's schemes. The last byte selects the cipher.
const PKCS12_SCHEMES: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x01";
/// 1.2.840.113549.1.5.13
const PBES2: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0d";
/// 1.2.840.113549.1.5.12
const PBKDF2: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0c";
/// The identifiers of HMACs start with 1.2.840.113549.2 (RFC 8018, appendix B.1).
const HMACS: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x02";
/// The identifiers of AES start with 2.16.840.1.101.3.4.1 (RFC 8018, appendix C).
const AES_MODES: &[u8] = b"\x60\x86\x48\x01\x65\x03\x04\x01";
/// 1.2.840.113549.3.7
const DES_EDE3_CBC: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x03\x07";

/// The iterations of key derivation that are left, so that no file takes more than seconds.
#[derive(Clone, Copy)]
pub(super) struct Budget(pub(super) u32);

/// What PKCS12 derives bytes for.
#[derive(Clone, Copy)]
pub(super) enum Purpose {
    Key = 1,
    Iv = 2,
    Mac = 3,
}

/// A block cipher in CBC mode.
#[derive(Clone, Copy)]
enum Cipher {
    Aes128,
    Aes192,
    Aes256,
    TripleDes,
    Rc2 { key_length: usize },
}

impl Budget {
    pub(super) const FULL: Self = Self(10_000_000);

    fn spend(&mut self, iterations: u32) -> Result<NonZeroU32, StoreError> {
        let excess = StoreError::Unsupported("more than 10 million iterations of key derivation; save it with fewer");
        self.0 = self.0.checked_sub(iterations).ok_or(excess)?;
        NonZeroU32::new(iterations).or_damaged()
    }
}

/// Decrypts an `EncryptedPrivateKeyInfo`.
pub(super) fn decrypt_key(bytes: &[u8], password: &str, budget: &mut Budget) -> Result<Vec<u8>, StoreError> {
    let mut fields = Der(bytes).enter(SEQUENCE).or_damaged()?;
    let (scheme, bytes) = fields.identified().zip(fields.octets(OCTET_STRING)).or_damaged()?;
    decrypt(scheme, bytes, password, budget)
}

/// Decrypts with a scheme that is given by its object identifier and parameters.
pub(super) fn decrypt(
    (scheme, mut parameters): (&[u8], Der<'_>),
    bytes: Vec<u8>,
    password: &str,
    budget: &mut Budget,
) -> Result<Vec<u8>, StoreError> {
    let cipher = match (scheme, scheme.strip_prefix(PKCS12_SCHEMES)) {
        (JKS, _) => return decrypt_jks(&bytes, password),
        (PBES2, _) => {
            return decrypt_pbes2(parameters.enter(SEQUENCE).or_damaged()?, bytes, password, budget);
        }
        (_, Some([3])) => Cipher::TripleDes,
        (_, Some([5])) => Cipher::Rc2 { key_length: 16 },
        (_, Some([6])) => Cipher::Rc2 { key_length: 5 },
        _ => return Err(UNSUPPORTED),
    };
    let mut parameters = parameters.enter(SEQUENCE).or_damaged()?;
    let (salt, iterations) = parameters.take(OCTET_STRING).zip(parameters.number()).or_damaged()?;
    let sha1 = &digest::SHA1_FOR_LEGACY_USE_ONLY;
    let key = pkcs12_key(sha1, password, salt, iterations, Purpose::Key, cipher.key_length(), budget)?;
    let iv = pkcs12_key(sha1, password, salt, iterations, Purpose::Iv, 8, budget)?;
    cipher.decrypt(&key, &iv, bytes)
}

/// Decrypts a key of JKS, which is between a salt and a checksum, with a key stream of repeated hashes.
fn decrypt_jks(bytes: &[u8], password: &str) -> Result<Vec<u8>, StoreError> {
    let (salt, rest) = bytes.split_first_chunk::<SHA1_OUTPUT_LEN>().or_damaged()?;
    let (encrypted, checksum) = rest.split_last_chunk::<SHA1_OUTPUT_LEN>().or_damaged()?;
    let (password, mut key) = (utf16(password), Vec::with_capacity(encrypted.len()));
    let mut stream = hash(&SHA1, &[&password, salt]);
    for block in encrypted.chunks(SHA1_OUTPUT_LEN) {
        key.extend(block.iter().zip(stream.as_ref()).map(|(byte, mask)| byte ^ mask));
        stream = hash(&SHA1, &[&password, stream.as_ref()]);
    }
    if hash(&SHA1, &[&password, &key]).as_ref() == checksum { Ok(key) } else { Err(StoreError::Password) }
}

/// Decrypts with PBES2 (RFC 8018, section 6.2).
fn decrypt_pbes2(
    mut parameters: Der<'_>,
    bytes: Vec<u8>,
    password: &str,
    budget: &mut Budget,
) -> Result<Vec<u8>, StoreError> {
    let (function, mut derivation) = parameters.identified().or_damaged()?;
    if function != PBKDF2 {
        return Err(UNSUPPORTED);
    }
    let mut derivation = derivation.enter(SEQUENCE).or_damaged()?;
    let (salt, iterations) = derivation.take(OCTET_STRING).zip(derivation.number()).or_damaged()?;
    let _optional_key_length = derivation.number();
    let algorithm = match derivation.identified() {
        Some((hmac, _)) => pbkdf2_algorithm(hmac).ok_or(UNSUPPORTED)?,
        // This is the default of RFC 8018, appendix A.2.
        None => pbkdf2::PBKDF2_HMAC_SHA1,
    };
    let (cipher, mut iv) = parameters.identified().or_damaged()?;
    let cipher = pbes2_cipher(cipher).ok_or(UNSUPPORTED)?;
    let mut key = vec![0; cipher.key_length()];
    pbkdf2::derive(algorithm, budget.spend(iterations)?, salt, password.as_bytes(), &mut key);
    cipher.decrypt(&key, iv.take(OCTET_STRING).or_damaged()?, bytes)
}

fn pbkdf2_algorithm(identifier: &[u8]) -> Option<pbkdf2::Algorithm> {
    match identifier.strip_prefix(HMACS)? {
        [7] => Some(pbkdf2::PBKDF2_HMAC_SHA1),
        [9] => Some(pbkdf2::PBKDF2_HMAC_SHA256),
        [10] => Some(pbkdf2::PBKDF2_HMAC_SHA384),
        [11] => Some(pbkdf2::PBKDF2_HMAC_SHA512),
        _ => None,
    }
}

fn pbes2_cipher(identifier: &[u8]) -> Option<Cipher> {
    if identifier == DES_EDE3_CBC {
        return Some(Cipher::TripleDes);
    }
    match identifier.strip_prefix(AES_MODES)? {
        [2] => Some(Cipher::Aes128),
        [22] => Some(Cipher::Aes192),
        [42] => Some(Cipher::Aes256),
        _ => None,
    }
}

/// Decrypts a PEM key whose `DEK-Info` header has the cipher and the IV. The key is from `EVP_BytesToKey`.
pub(super) fn decrypt_traditional(info: &str, bytes: &[u8], password: &str) -> Result<Vec<u8>, StoreError> {
    let (cipher, iv) = info.split_once(',').or_damaged()?;
    let cipher = match cipher {
        "AES-128-CBC" => Cipher::Aes128,
        "AES-192-CBC" => Cipher::Aes192,
        "AES-256-CBC" => Cipher::Aes256,
        "DES-EDE3-CBC" => Cipher::TripleDes,
        _ => return Err(UNSUPPORTED),
    };
    let iv = base16ct::mixed::decode_vec(iv).ok().or_damaged()?;
    let input = [password.as_bytes(), iv.get(..8).or_damaged()?].concat();
    let mut key = Md5::digest(&input).to_vec();
    key.extend(Md5::digest([key.as_slice(), &input].concat()));
    key.truncate(cipher.key_length());
    cipher.decrypt(&key, &iv, bytes.to_vec())
}

/// Derives bytes as in RFC 7292, appendix B.2.
pub(super) fn pkcs12_key(
    algorithm: &'static digest::Algorithm,
    password: &str,
    salt: &[u8],
    iterations: u32,
    purpose: Purpose,
    length: usize,
    budget: &mut Budget,
) -> Result<Vec<u8>, StoreError> {
    let size = algorithm.block_len();
    let fill =
        |bytes: &[u8]| bytes.iter().copied().cycle().take(bytes.len().next_multiple_of(size)).collect::<Vec<_>>();
    let mut input = [fill(salt), fill(&[utf16(password), vec![0, 0]].concat())].concat();
    let mut key = Vec::new();
    while key.len() < length {
        let mut block = hash(algorithm, &[&vec![purpose as u8; size], &input]);
        for _ in 1..budget.spend(iterations)?.get() {
            block = digest::digest(algorithm, block.as_ref());
        }
        key.extend(block.as_ref());
        let addend = fill(block.as_ref());
        for number in input.chunks_mut(size) {
            let mut carry = 1;
            for (byte, added) in number.iter_mut().zip(&addend).rev() {
                carry += u16::from(*byte) + u16::from(*added);
                *byte = carry as u8;
                carry >>= 8;
            }
        }
    }
    key.truncate(length);
    Ok(key)
}

pub(super) fn hash(algorithm: &'static digest::Algorithm, parts: &[&[u8]]) -> Digest {
    let mut context = digest::Context::new(algorithm);
    for part in parts {
        context.update(part);
    }
    context.finish()
}

/// Big-endian, as JKS and PKCS12 hash passwords.
pub(super) fn utf16(password: &str) -> Vec<u8> {
    password.encode_utf16().flat_map(u16::to_be_bytes).collect()
}

impl Cipher {
    fn key_length(self) -> usize {
        match self {
            Self::Aes128 => 16,
            Self::Aes192 | Self::TripleDes => 24,
            Self::Aes256 => 32,
            Self::Rc2 { key_length } => key_length,
        }
    }

    fn decrypt(self, key: &[u8], iv: &[u8], bytes: Vec<u8>) -> Result<Vec<u8>, StoreError> {
        match self {
            Self::Aes128 => decrypt_cbc::<aes::Aes128>(key, iv, bytes),
            Self::Aes192 => decrypt_cbc::<aes::Aes192>(key, iv, bytes),
            Self::Aes256 => decrypt_cbc::<aes::Aes256>(key, iv, bytes),
            Self::TripleDes => decrypt_cbc::<des::TdesEde3>(key, iv, bytes),
            Self::Rc2 { .. } => decrypt_cbc::<rc2::Rc2>(key, iv, bytes),
        }
    }
}

fn decrypt_cbc<C: BlockCipherDecrypt + KeyInit>(
    key: &[u8],
    iv: &[u8],
    mut bytes: Vec<u8>,
) -> Result<Vec<u8>, StoreError> {
    let cipher = C::new_from_slice(key).ok().or_damaged()?;
    let decryptor = cbc::Decryptor::inner_iv_slice_init(cipher, iv).ok().or_damaged()?;
    let length = decryptor.decrypt_padded::<Pkcs7>(&mut bytes).map_err(|_| StoreError::Password)?.len();
    bytes.truncate(length);
    Ok(bytes)
}
