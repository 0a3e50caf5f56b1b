//! Finds secrets again where they don't belong: a password in a topic name, a token in a record.

use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};
use foldhash::HashSet;

use super::embedded::embedded_passwords;
use crate::dissect::{MASK, range_or_all};

/// Longer secrets are looked for in parts of this length, so that searching takes the same time for all of them.
const MAX_PART: usize = 32;
/// Longer secrets aren't looked for in hex and base64.
const MAX_ENCODED: usize = 4096;
/// Limits memory to about 100 MB.
const MAX_PARTS: usize = 1 << 20;

/// A set of secrets that can be searched for all at once.
#[derive(Debug, Clone, Default)]
pub struct SecretSet {
    parts: HashSet<Box<[u8]>>,
    /// The lengths of the parts as bits.
    lengths: u64,
    /// A bit for each hash of the first bytes of a part. Rules out most positions quickly.
    starts: Vec<u64>,
}

impl SecretSet {
    /// Shorter secrets aren't looked for: they would also be found where they mean something else.
    pub const MIN_LENGTH: usize = 6;
    /// Length of what has to be kept of some bytes to find secrets that continue in the next ones.
    pub const OVERLAP: usize = MAX_PART - 1;

    /// Whether there is nothing to search for.
    pub fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// Grows with each new secret.
    pub fn len(&self) -> usize {
        self.parts.len()
    }

    /// Whether some secrets are missing because there are too many.
    pub fn is_full(&self) -> bool {
        self.parts.len() >= MAX_PARTS
    }

    /// Adds a secret, and the passwords that are parts of it.
    pub fn add(&mut self, secret: &[u8]) {
        self.add_encodings(secret);
        // A PLAIN token whose handshake wasn't captured.
        if let [_, _, password] = *secret.splitn(4, |byte| *byte == 0).collect::<Vec<_>>() {
            self.add_encodings(password);
        }
        for password in embedded_passwords(secret).into_iter().map(|range| secret.get(range).unwrap_or(secret)) {
            let mut bytes = password.iter().copied();
            let unescaped = std::iter::from_fn(|| bytes.next().filter(|byte| *byte != b'\\').or_else(|| bytes.next()));
            self.add_encodings(&unescaped.collect::<Vec<_>>());
            self.add_encodings(password);
        }
    }

    /// Adds a secret as it is, in hex and in base64.
    fn add_encodings(&mut self, secret: &[u8]) {
        if secret.len() < Self::MIN_LENGTH || is_filler(secret) || self.parts.contains(secret) {
            return;
        }
        self.add_text(secret);
        if secret.len() > MAX_ENCODED {
            return;
        }
        let digits = secret.iter().flat_map(|byte| [byte >> 4, byte & 15]);
        let hex: Vec<u8> = digits.map(|digit| if digit < 10 { b'0' + digit } else { b'a' + digit - 10 }).collect();
        self.add_text(&hex);
        self.add_text(&hex.to_ascii_uppercase());
        // What is before and after it is unknown, so the first and last characters are, too.
        for before in 0..3 {
            let bytes = [&vec![0; before], secret].concat();
            let known = (before * 8).div_ceil(6)..bytes.len() * 8 / 6;
            for text in [STANDARD_NO_PAD.encode(&bytes), URL_SAFE_NO_PAD.encode(&bytes)] {
                self.add_text(text.as_bytes().get(known.clone()).unwrap_or_default());
            }
        }
    }

    fn add_text(&mut self, secret: &[u8]) {
        if secret.len() <= MAX_PART {
            self.add_part(secret);
            return;
        }
        secret.as_chunks::<MAX_PART>().0.iter().for_each(|part| self.add_part(part));
        self.add_part(secret.last_chunk::<MAX_PART>().map_or(secret, |part| part));
    }

    fn add_part(&mut self, part: &[u8]) {
        if part.len() < Self::MIN_LENGTH || is_filler(part) || self.is_full() {
            return;
        }
        self.parts.insert(part.into());
        self.lengths |= 1 << part.len();
        // Each connection with a login may have a set, so the table grows with it.
        let words = (self.parts.len() * WORDS_PER_PART).next_power_of_two().clamp(MIN_WORDS, MAX_WORDS);
        if words == self.starts.len() {
            return set_start(&mut self.starts, part);
        }
        self.starts = vec![0; words];
        self.parts.iter().for_each(|part| set_start(&mut self.starts, part));
    }

    /// Overwrites all secrets in some bytes, and returns their number.
    pub fn mask(&self, bytes: &mut [u8]) -> u64 {
        let (mut from, mut count) = (0, 0);
        while let Some(found) = self.find(bytes, from) {
            from = found.end;
            count += 1;
            range_or_all(bytes, found).fill(MASK);
        }
        count
    }

    /// Like [`SecretSet::mask`], with the rest of each word. Whoever knows the topic `orders-eu` could tell the password
    /// from `******-eu`.
    pub fn mask_words(&self, text: &mut [u8]) -> u64 {
        let words = self.words_with_secrets(text);
        let count = words.len() as u64;
        for word in words {
            range_or_all(text, word).fill(MASK);
        }
        count
    }

    /// The secrets in a text, each with the characters around it that a name can have.
    pub(super) fn words_with_secrets(&self, text: &[u8]) -> Vec<Range<usize>> {
        let is_in_name = |byte: &&u8| byte.is_ascii_alphanumeric() || b"._-".contains(byte);
        let mut words: Vec<Range<usize>> = Vec::new();
        let mut from = 0;
        while let Some(found) = self.find(text, from) {
            from = found.end;
            let done = words.last().map_or(0, |word| word.end);
            if found.end <= done {
                continue;
            }
            let before = text.get(done..found.start).unwrap_or_default().iter().rev().take_while(is_in_name).count();
            let rest = text.get(found.end..).unwrap_or_default();
            let after = rest.get(..rest.iter().take_while(is_in_name).count()).unwrap_or_default();
            // A dot at the end of the word is that of the sentence.
            let after = after.strip_suffix(b".").unwrap_or(after);
            words.push(found.start - before..found.end + after.len());
        }
        words
    }

    /// Finds the first secret at or after an offset, with all secrets that overlap or follow it.
    pub fn find(&self, bytes: &[u8], from: usize) -> Option<Range<usize>> {
        if self.is_empty() {
            return None;
        }
        let (start, length) = (from..bytes.len()).find_map(|start| Some((start, self.length_at(bytes, start)?)))?;
        let (mut position, mut end) = (start, start + length);
        while position < end {
            position += 1;
            end = end.max(position + self.length_at(bytes, position).unwrap_or(0));
        }
        Some(start..end)
    }

    /// The length of the longest part that starts at an offset.
    fn length_at(&self, bytes: &[u8], offset: usize) -> Option<usize> {
        let rest = bytes.get(offset..)?;
        let hash = hash(rest, self.starts.len())?;
        if self.starts.get(hash >> 6)? >> (hash & 63) & 1 == 0 {
            return None;
        }
        let mut lengths = (Self::MIN_LENGTH..=MAX_PART).rev().filter(|length| self.lengths >> length & 1 != 0);
        lengths.find(|length| rest.get(..*length).is_some_and(|part| self.parts.contains(part)))
    }
}

/// 0 and -1 can be anywhere, and asterisks are what redacted secrets consist of.
fn is_filler(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| matches!(byte, 0 | 0xff | b'*'))
}

/// Sizes of [`SecretSet::starts`].
const WORDS_PER_PART: usize = 8;
const MIN_WORDS: usize = 1 << 6;
const MAX_WORDS: usize = 1 << 16;

fn set_start(starts: &mut [u64], part: &[u8]) {
    if let Some(hash) = hash(part, starts.len())
        && let Some(bits) = starts.get_mut(hash >> 6)
    {
        *bits |= 1 << (hash & 63);
    }
}

/// Hashes the first bytes to a bit in a table of so many words, a power of two. Returns `None` if there are too few.
#[inline]
fn hash(bytes: &[u8], words: usize) -> Option<usize> {
    /// 2^64 divided by the golden ratio.
    const FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;
    let start =
        bytes.first_chunk::<{ SecretSet::MIN_LENGTH }>()?.iter().fold(0, |start, byte| start << 8 | u64::from(*byte));
    Some((start.wrapping_mul(FACTOR) >> (u64::BITS - (MAX_WORDS * 64).ilog2())) as usize & (words * 64 - 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secrets(all: &[&str]) -> SecretSet {
        let mut secrets = SecretSet::default();
        for secret in all {
            secrets.add(secret.as_bytes());
        }
        secrets
    }

    #[test]
    fn finds_secrets() {
        let long = "correct horse battery staple, and twice as long";
        let secrets = secrets(&["short", "password-1", "password-2", "******", long]);
        let find = |text: &str, from| secrets.find(text.as_bytes(), from);
        assert_eq!(find("a password-2 b", 0), Some(2..12));
        assert_eq!(find("a password-2 b", 3), None);
        assert_eq!(find("a password-3 ****** short", 0), None);
        assert_eq!(find("password-1password-2", 0), Some(0..20));
        assert_eq!(find(&format!("x{long}x"), 0), Some(1..1 + long.len()));
    }

    #[test]
    fn finds_the_longest_of_similar_secrets() {
        let mut secrets = secrets(&["token-", "token-with-more"]);
        for number in 100..200 {
            secrets.add(format!("token-{number}").as_bytes());
        }
        assert_eq!(secrets.find(b"my token-150", 0), Some(3..12));
        assert_eq!(secrets.find(b"my token-with-more", 0), Some(3..18));
    }

    #[test]
    fn masks_whole_words() {
        let mut text = *b"topic my.orders-eu, or orders-orders x. Not 'order' but orders.";
        assert_eq!(secrets(&["orders", "orders x"]).mask_words(&mut text), 4);
        assert_eq!(str::from_utf8(&text), Ok("topic ************, or ***************. Not 'order' but ******."));
    }

    #[test]
    fn finds_encoded_secrets() {
        let secrets = secrets(&["open-sesame", "a?b>c~d?e>f~"]);
        for text in [
            "6f70656e2d736573616d65",
            "6F70656E2D736573616D65",
            // alice:open-sesame, with one and two characters more before it
            "YWxpY2U6b3Blbi1zZXNhbWU=",
            "eGFsaWNlOm9wZW4tc2VzYW1l",
            "eHhhbGljZTpvcGVuLXNlc2FtZQ==",
            "YT9iPmN+ZD9lPmZ+",
            "YT9iPmN-ZD9lPmZ-",
        ] {
            assert!(secrets.find(text.as_bytes(), 0).is_some(), "{text}");
        }
    }
}
