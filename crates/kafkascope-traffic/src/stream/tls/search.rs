//! Finds the secret of a TLS 1.3 record among all that were logged.
//!
//! Each secret's first key of AES-GCM is always tried. Later keys and the numbers of ChaCha20 have no end, so those
//! searches share an effort. It is counted in nanoseconds of a typical processor, so results don't depend on the clock.

use std::collections::VecDeque;
use std::ops::Range;

use super::cipher::{HEADER, Header, RecordCipher};
use super::keylog::{KeyLog, Label, MAX_TRAFFIC_SECRETS, Random, Secret};
use super::keys::{MAX_UPDATES, cipher_1_3, key_1_3, updated};
use super::numbers::{Gcm, KeyStream, Sealed};
use super::searches::Searches;
use super::suite::{Protection, Suite};
use crate::stream::Direction;

/// For later keys of AES-GCM. ChaCha20 gets twice as much.
const EFFORT: u64 = 1 << 29;
/// A search that finds nothing leaves a quarter of its effort to the next one, but at least this.
const MIN_EFFORT: u64 = EFFORT / 64;
const DERIVATION: u64 = 3000;
const KEY_STREAM: u64 = 250;
/// The second record of a connection is only tried if its length times the number of secrets is at most this.
const MAX_SECOND: usize = 1 << 26;
/// Later keys of ChaCha20 are rare, because it needs no updates (RFC 8446, section 5.5).
const CHACHA_UPDATES: usize = 8;
const FIRST_NUMBERS: u64 = 256;

/// The records by which the secret of a connection is looked for, the shortest first. Each has its header.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Wanted {
    pub(super) records: Vec<(Direction, Vec<u8>)>,
    /// The number of the first secret that wasn't tried before.
    pub(super) from: u64,
}

/// The connection of the key log that has encrypted a record.
#[derive(Debug, Clone, Copy)]
pub(super) struct Found {
    pub(super) random: Random,
    pub(super) suite: Suite,
    pub(super) client: Direction,
}

/// A traffic secret, and the keys of AES-GCM that were derived from it so far.
struct Chain {
    number: u64,
    random: Random,
    label: Label,
    first: Secret,
    /// The secret of the next key.
    next: Secret,
    keys: Vec<[u8; 32]>,
}

/// Keeps keys from one search to the next: deriving one takes ten times as long as trying it.
pub(super) struct Searcher {
    chains: VecDeque<Chain>,
    /// Number of traffic secrets that were taken from the key log.
    pub(super) secrets: u64,
    pub(super) effort: u64,
    progress: Searches,
}

/// A record without a secret so far.
struct Open<'w> {
    /// The position of its connection.
    position: usize,
    direction: Direction,
    header: Header,
    body: &'w [u8],
    sealed: Sealed,
    from: u64,
}

impl Default for Searcher {
    fn default() -> Self {
        Self { chains: VecDeque::new(), secrets: 0, effort: EFFORT, progress: Searches::default() }
    }
}

impl Searcher {
    /// Takes the secrets that are new.
    pub(super) fn learn(&mut self, keys: &KeyLog) {
        self.chains.extend(keys.traffic_secrets_from(self.secrets).map(|(number, random, label, secret)| Chain {
            number,
            random,
            label,
            first: secret.clone(),
            next: secret.clone(),
            keys: Vec::new(),
        }));
        self.chains.drain(..self.chains.len().saturating_sub(MAX_TRAFFIC_SECRETS));
        (self.secrets, self.progress) = (keys.traffic_secrets(), keys.searches().clone());
    }

    /// Returns what was found for each connection.
    pub(super) fn search(&mut self, wanted: &[Wanted]) -> Vec<Option<Found>> {
        let mut found = vec![None; wanted.len()];
        let secrets = self.chains.len();
        self.progress.show(wanted.len());
        for which in 0..2 {
            let mut open = Open::all(wanted, which, &found);
            open.retain(|it| which == 0 || it.body.len().saturating_mul(secrets) <= MAX_SECOND);
            self.try_aes(0, &mut open, &mut found, &mut { u64::MAX });
        }
        let mut open = Open::all(wanted, 0, &found);
        let (before, mut for_aes, mut for_chacha) = (open.len(), self.effort, 2 * self.effort);
        // Both go deeper in turns, so that a connection of one kind doesn't wait for the end of the other search.
        let (mut updates, mut numbers) = (1..4, 0..FIRST_NUMBERS);
        while !open.is_empty() && (for_aes > 0 || for_chacha > 0) {
            for update in updates.clone() {
                self.try_aes(update, &mut open, &mut found, &mut for_aes);
            }
            for update in 0..=if numbers.start == 0 { CHACHA_UPDATES } else { 0 } {
                // Later keys mustn't take the effort from the first ones.
                let mut effort = if update == 0 { for_chacha } else { self.effort / 64 };
                self.try_chacha(update, &numbers, &mut open, &mut found, &mut effort);
                for_chacha = if update == 0 { effort } else { for_chacha };
            }
            updates = updates.end..(2 * updates.end).min(MAX_UPDATES + 1);
            numbers = numbers.end..2 * numbers.end;
            for_aes *= u64::from(!updates.is_empty());
            for_chacha *= u64::from(numbers.start < EFFORT);
        }
        if before > 0 && open.len() == before && open.iter().any(|it| it.from == 0) {
            self.effort = (self.effort / 4).max(MIN_EFFORT);
        }
        self.progress.show(0);
        found
    }

    /// Tries the keys of AES-GCM after a number of key updates, the newest secret first.
    fn try_aes(&mut self, update: usize, open: &mut Vec<Open<'_>>, found: &mut [Option<Found>], effort: &mut u64) {
        let from = open.iter().map(|it| it.from).min();
        let cost = DERIVATION + open.iter().map(|it| 50 + it.body.len() as u64 / 4).sum::<u64>();
        for chain in self.chains.iter_mut().rev().take_while(|chain| Some(chain.number) >= from) {
            if open.is_empty() || *effort == 0 {
                return;
            }
            *effort = effort.saturating_sub(cost);
            self.progress.count_key();
            let suite = if chain.first.len() == 48 { Suite::AES_256_GCM } else { Suite::AES_128_GCM };
            let Some(gcm) = suite.protection().and_then(|protection| Gcm::new(chain.key(protection, update)?)) else {
                continue;
            };
            open.retain(|it| {
                let may_fit = chain.number >= it.from && gcm.nonce(&it.sealed).is_some();
                let cipher = may_fit.then(|| chain.cipher(suite, update)).flatten();
                !cipher.is_some_and(|cipher| it.is_of(chain, suite, &cipher, 0..u64::MAX, found))
            });
        }
    }

    /// Tries the keys of ChaCha20 after a number of key updates, with some numbers of records.
    fn try_chacha(
        &self,
        update: usize,
        numbers: &Range<u64>,
        open: &mut Vec<Open<'_>>,
        found: &mut [Option<Found>],
        effort: &mut u64,
    ) {
        let from = open.iter().map(|it| it.from).min();
        let lengths = || open.iter().map(|it| it.body.len());
        let shared = lengths().filter(|length| *length <= KeyStream::SHARED).max().unwrap_or(0);
        let own = |length: usize| 10 + if length <= shared { 0 } else { KEY_STREAM + length as u64 / 64 };
        let cost = KEY_STREAM + lengths().map(own).sum::<u64>();
        let chains = self.chains.iter().rev().take_while(|chain| Some(chain.number) >= from);
        for chain in chains.filter(|chain| chain.first.len() == 32) {
            if open.is_empty() || *effort == 0 {
                return;
            }
            let count = (numbers.end - numbers.start).min(effort.div_ceil(cost));
            *effort = effort.saturating_sub(count * cost + DERIVATION * (1 + update as u64));
            self.progress.count_key();
            let Some(cipher) = chain.cipher(Suite::CHACHA20, update) else { continue };
            for number in numbers.start..numbers.start + count {
                let Some(mut stream) = cipher.key_stream(number, shared).filter(|_| !open.is_empty()) else { break };
                open.retain(|it| {
                    let may_fit = chain.number >= it.from && stream.may_decrypt(it.body);
                    !(may_fit && it.is_of(chain, Suite::CHACHA20, &cipher, number..number + 1, found))
                });
            }
        }
    }
}

impl Chain {
    fn key(&mut self, protection: Protection, update: usize) -> Option<&[u8]> {
        while self.keys.len() <= update {
            if !self.keys.is_empty() {
                self.next = updated(protection.hash, &self.next)?;
            }
            let mut key = [0; 32];
            key.iter_mut().zip(key_1_3(protection, &self.next)?).for_each(|(to, from)| *to = from);
            // Most never get a second one.
            self.keys.reserve_exact(self.keys.is_empty().into());
            self.keys.push(key);
        }
        self.keys.get(update)?.get(..protection.cipher.key_length())
    }

    fn cipher(&self, suite: Suite, update: usize) -> Option<RecordCipher> {
        let protection = suite.protection()?;
        cipher_1_3(protection, &(0..update).try_fold(self.first.clone(), |it, _| updated(protection.hash, &it))?)
    }
}

impl<'w> Open<'w> {
    /// The first or second records of the connections that weren't found.
    fn all(wanted: &'w [Wanted], which: usize, found: &[Option<Found>]) -> Vec<Self> {
        let missing = wanted.iter().enumerate().zip(found).filter(|(_, found)| found.is_none());
        let open = missing.filter_map(|((position, Wanted { records, from }), _)| {
            let (direction, record) = records.get(which)?;
            let (header, body) = record.split_first_chunk::<HEADER>()?;
            let sealed = Sealed::new(header, body)?;
            Some(Self { position, direction: *direction, header: *header, body, sealed, from: *from })
        });
        open.collect()
    }

    /// Whether it authenticates with one of these numbers. Then its connection is noted in `found`.
    fn is_of(
        &self,
        chain: &Chain,
        suite: Suite,
        cipher: &RecordCipher,
        numbers: Range<u64>,
        found: &mut [Option<Found>],
    ) -> bool {
        let is_authentic = cipher.find(numbers, self.header, &mut self.body.to_vec()).is_some();
        if let Some(found) = found.get_mut(self.position).filter(|_| is_authentic) {
            let client = if chain.label == Label::Client { self.direction } else { self.direction.opposite() };
            *found = Some(Found { random: chain.random, suite, client });
        }
        is_authentic
    }
}
