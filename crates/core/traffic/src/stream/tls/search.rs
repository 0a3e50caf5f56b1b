//! Finds the secret of a TLS 1.3 record among all that were logged.
//!
//! Each secret's first key of AES-GCM is tried first. Later keys and the numbers of ChaCha20 have no end, so those
//! searches share an effort. It is counted in nanoseconds of a typical processor, so results don't depend on the clock.
//! Once failures have used up the [`Allowance`], only the first keys of the newest secrets are tried.
//!
//! Without a handshake, AES-GCM is found after any number of earlier records. The effort covers 1,024 key updates if
//! the key log has 80 connections, and 8 if it has 10,000. For ChaCha20, it covers 20,000 earlier records if the key
//! log has 100 connections, and proportionally fewer if it has more.

use std::collections::VecDeque;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::{Mutex, OnceLock, PoisonError};
use std::thread;

use foldhash::HashSet;

use super::allowance::Allowance;
use super::cipher::RecordCipher;
use super::key_material::{Random, Secret};
use super::keylog::{KeyLog, Label, MAX_TRAFFIC_SECRETS};
use super::keys::{FIRST_NUMBERS, MAX_UPDATES, TRIED_UPDATES, cipher_1_3, key_1_3, updated};
use super::numbers::{Gcm, KeyStream, Sealed};
use super::record_format::{HEADER, Header};
use super::searches::{Answer, Found, Outcome, Searches};
use super::suite::{Protection, Suite};
use crate::stream::Direction;

/// For later keys of AES-GCM. ChaCha20 gets twice as much.
const EFFORT: u64 = 1 << 29;
/// A search that finds nothing leaves a quarter of its effort to the next one, but at least this.
const MIN_EFFORT: u64 = EFFORT / 64;
const DERIVATION: u64 = 3000;
const KEY_SETUP: u64 = 300;
const KEY_STREAM: u64 = 250;
/// This many secrets are tried on a new connection even if the allowance is used up.
const NEWEST_SECRETS: u64 = 256;
/// Threads take this many secrets at a time.
const PORTION: usize = 2048;
const MAX_THREADS: usize = 8;

/// The records by which the secret of a connection is looked for, the shortest first. Each has its header.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Wanted {
    pub(super) records: Vec<(Direction, Vec<u8>)>,
    /// The side that seems to be the client. Its record is tried with the secrets of clients first.
    pub(super) client: Direction,
    /// The number of the first secret that wasn't tried before.
    pub(super) from: u64,
}

/// A traffic secret, and the keys of AES-GCM that were derived from it so far.
struct Chain {
    number: u64,
    random: Random,
    label: Label,
    /// The key log has no secret for the opposite direction.
    is_alone: bool,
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
    pub(super) allowance: Allowance,
    /// A core stays free for reading packets.
    pub(super) is_live: bool,
    progress: Searches,
}

/// A connection in a search.
struct Quest<'w> {
    wanted: &'w Wanted,
    /// The work of trying all first keys of AES-GCM in vain.
    cost: u64,
    found: OnceLock<Found>,
}

/// A record whose secret is wanted.
struct Open<'w> {
    direction: Direction,
    /// That of its secret, if the client was guessed right.
    label: Label,
    header: Header,
    body: &'w [u8],
    sealed: Sealed,
    from: u64,
    found: &'w OnceLock<Found>,
}

/// Says which secrets are tried with a record.
type Choice = fn(&Chain, &Open<'_>) -> bool;

impl Default for Searcher {
    fn default() -> Self {
        Self {
            chains: VecDeque::new(),
            secrets: 0,
            effort: EFFORT,
            allowance: Allowance::default(),
            is_live: false,
            progress: Searches::default(),
        }
    }
}

impl Searcher {
    /// Takes the secrets that are new.
    pub(super) fn learn(&mut self, keys: &KeyLog) {
        self.chains.extend(keys.traffic_secrets_from(self.secrets).map(|(number, random, label, secret)| Chain {
            number,
            random,
            label,
            is_alone:
                keys.secret(&random, if label == Label::Client { Label::Server } else { Label::Client }).is_none(),
            first: secret.clone(),
            next: secret.clone(),
            keys: Vec::new(),
        }));
        self.chains.drain(..self.chains.len().saturating_sub(MAX_TRAFFIC_SECRETS));
        (self.secrets, self.progress) = (keys.traffic_secrets(), keys.searches().clone());
    }

    /// Returns the outcome for each connection, and searches only if no other reader of the key log has.
    pub(super) fn search_once(&mut self, wanted: &[Wanted], searches: &Searches) -> Vec<Outcome> {
        let question = (wanted, self.secrets, self.effort, self.allowance);
        let answer = searches.answer(question, || {
            let outcomes = self.search(wanted);
            Answer { outcomes, effort: self.effort, allowance: self.allowance }
        });
        self.effort = answer.effort;
        self.allowance = answer.allowance;
        answer.outcomes
    }

    /// Returns the outcome for each connection.
    pub(super) fn search(&mut self, wanted: &[Wanted]) -> Vec<Outcome> {
        self.progress.show(wanted.len());
        let quests: Vec<_> =
            wanted.iter().map(|wanted| Quest { wanted, cost: self.cost_of(wanted), found: OnceLock::new() }).collect();
        // In this order, the first ones are spread evenly, so the hosts that happen to come first don't decide for all.
        let mut order: Vec<_> = quests.iter().enumerate().collect();
        order.sort_by_key(|(position, _)| position.reverse_bits());
        let (positions, queue): (Vec<_>, Vec<_>) = order.into_iter().unzip();

        let (tried, skipped) = queue.split_at(self.try_while_allowed(&queue));
        self.try_later_keys(tried);
        let new: Vec<_> = skipped.iter().copied().filter(|quest| quest.wanted.from == 0).collect();
        self.try_all_first_keys(&new, self.secrets.saturating_sub(NEWEST_SECRETS));
        self.reward(&new);
        self.progress.show(0);

        let unfinished: HashSet<_> = positions.into_iter().skip(tried.len()).collect();
        let outcome = |(position, quest): (usize, &Quest<'_>)| match quest.found.get() {
            Some(found) => Outcome::Found(*found),
            None if unfinished.contains(&position) => Outcome::Skipped,
            None => Outcome::Missed,
        };
        quests.iter().enumerate().map(outcome).collect()
    }

    /// The number of secrets from this one on.
    fn secrets_from(&self, first: u64) -> u64 {
        self.secrets.saturating_sub(first).min(self.chains.len() as u64)
    }

    fn cost_of(&self, wanted: &Wanted) -> u64 {
        self.secrets_from(wanted.from) * wanted.records.first().map_or(0, |(_, record)| trial_cost(record))
    }

    /// Tries the first keys on as many connections at a time as the allowance covers if all fail. Returns how many were tried.
    ///
    /// The work is calculated and not measured, because it depends on which thread finds a secret first.
    fn try_while_allowed(&mut self, queue: &[&Quest<'_>]) -> usize {
        let mut rest = queue;
        while !rest.is_empty() && self.allowance.left() > 0 {
            let mut total = 0;
            let affordable = rest.iter().take_while(|quest| {
                total += quest.cost;
                total <= self.allowance.left()
            });
            let (group, later) = rest.split_at(affordable.count().max(1));
            self.try_all_first_keys(group, 0);
            let failed = || group.iter().filter(|quest| quest.found.get().is_none());
            let keys = failed().map(|quest| self.secrets_from(quest.wanted.from)).max().unwrap_or(0);
            self.allowance.spend(keys * KEY_SETUP + failed().map(|quest| quest.cost).sum::<u64>());
            self.reward(group);
            rest = later;
        }
        queue.len() - rest.len()
    }

    /// Adds to the allowance for those that were found.
    fn reward(&mut self, quests: &[&Quest<'_>]) {
        for quest in quests.iter().filter(|quest| quest.found.get().is_some()) {
            self.allowance.reward(quest.cost + self.secrets_from(quest.wanted.from) * KEY_SETUP);
        }
    }

    /// Tries the first keys of AES-GCM, of the secrets from the number `from` on.
    fn try_all_first_keys(&mut self, quests: &[&Quest<'_>], from: u64) {
        let [first, second] = [0, 1].map(|which| Open::all(quests, which, from));
        self.try_first_keys(&first, |chain, it| chain.label == it.label);
        self.try_first_keys(&first, |chain, it| chain.label != it.label);
        self.try_first_keys(&second, |chain, _| chain.is_alone);
    }

    /// Tries ChaCha20 and the keys after key updates on those that weren't found so far.
    fn try_later_keys(&mut self, quests: &[&Quest<'_>]) {
        let quests: Vec<_> = quests.iter().copied().filter(|quest| quest.found.get().is_none()).collect();
        let records = Open::all(&quests, 0, 0);
        let mut open: Vec<_> = records.iter().collect();
        let (before, mut for_aes, mut for_chacha) = (open.len(), self.effort, 2 * self.effort);
        let mut spent = 0;
        // Both go deeper in turns, so that a connection of one kind doesn't wait for the end of the other search.
        let (mut updates, mut numbers) = (1..4, 0..FIRST_NUMBERS);
        while !open.is_empty() && (for_aes > 0 || for_chacha > 0) {
            let aes_before = for_aes;
            for update in updates.clone() {
                try_aes(self.chains.make_contiguous(), update, &mut open, |_, _| true, &mut for_aes, &self.progress);
            }
            spent += aes_before - for_aes;
            for update in 0..=if numbers.start == 0 { TRIED_UPDATES } else { 0 } {
                // Later keys mustn't take the effort from the first ones.
                let granted = if update == 0 { for_chacha } else { self.effort / 64 };
                let mut effort = granted;
                self.try_chacha(update, &numbers, &mut open, &mut effort);
                spent += granted - effort;
                for_chacha = if update == 0 { effort } else { for_chacha };
            }
            updates = updates.end..(2 * updates.end).min(MAX_UPDATES + 1);
            numbers = numbers.end..2 * numbers.end;
            for_aes *= u64::from(!updates.is_empty());
            for_chacha *= u64::from(numbers.start < EFFORT);
        }
        if open.len() < before {
            self.reward(&quests);
            return;
        }
        self.allowance.spend(spent);
        if open.iter().any(|it| it.from == 0) {
            self.effort = (self.effort / 4).max(MIN_EFFORT);
        }
    }

    /// Tries the first keys of AES-GCM, on several threads if there are many.
    fn try_first_keys(&mut self, all: &[Open<'_>], choice: Choice) {
        let open: Vec<_> = all.iter().filter(|it| it.is_open()).collect();
        let Some(from) = open.iter().map(|it| it.from).min() else { return };
        let (chains, progress) = (self.chains.make_contiguous(), &self.progress);
        let (_, chains) = chains.split_at_mut(chains.partition_point(|chain| chain.number < from));
        let cores = || thread::available_parallelism().map_or(1, NonZeroUsize::get) - usize::from(self.is_live);
        let threads = if chains.len() > PORTION { cores().min(MAX_THREADS) } else { 1 };
        let portions = Mutex::new(chains.rchunks_mut(PORTION));
        let next = || portions.lock().unwrap_or_else(PoisonError::into_inner).next();
        let work = || {
            let mut open = open.clone();
            while let Some(portion) = next().filter(|_| !open.is_empty()) {
                open.retain(|it| it.is_open());
                try_aes(portion, 0, &mut open, choice, &mut { u64::MAX }, progress);
            }
        };
        thread::scope(|scope| {
            for _ in 1..threads {
                // The others do its share if it can't start.
                let _ = thread::Builder::new().spawn_scoped(scope, work);
            }
            work();
        });
    }

    /// Tries the keys of ChaCha20 after a number of key updates, with some numbers of records.
    fn try_chacha(&self, update: usize, numbers: &Range<u64>, open: &mut Vec<&Open<'_>>, effort: &mut u64) {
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
            self.progress.count_keys(1);
            let Some(cipher) = chain.cipher(Suite::CHACHA20, update) else { continue };
            for number in numbers.start..numbers.start + count {
                let Some(mut stream) = cipher.key_stream(number, shared).filter(|_| !open.is_empty()) else { break };
                open.retain(|it| {
                    let may_fit = chain.number >= it.from && stream.may_decrypt(it.body);
                    !(may_fit && it.is_of(chain, Suite::CHACHA20, &cipher, number..number + 1))
                });
            }
        }
    }
}

/// The work of trying a key of AES-GCM on a record.
fn trial_cost(record: &[u8]) -> u64 {
    100 + record.len() as u64 / 2
}

/// Tries the keys of AES-GCM after a number of key updates, the newest secret first.
fn try_aes(
    chains: &mut [Chain],
    update: usize,
    open: &mut Vec<&Open<'_>>,
    choice: Choice,
    effort: &mut u64,
    progress: &Searches,
) {
    let from = open.iter().map(|it| it.from).min();
    let (cost, mut tried) = (DERIVATION + open.iter().map(|record| trial_cost(record.body)).sum::<u64>(), 0);
    for chain in chains.iter_mut().rev().take_while(|chain| Some(chain.number) >= from) {
        if open.is_empty() || *effort == 0 {
            break;
        }
        if !open.iter().any(|it| choice(chain, it)) {
            continue;
        }
        (*effort, tried) = (effort.saturating_sub(cost), tried + 1);
        let suite = if chain.first.len() == 48 { Suite::AES_256_GCM } else { Suite::AES_128_GCM };
        let Some(gcm) = suite.protection().and_then(|protection| Gcm::new(chain.key(protection, update)?)) else {
            continue;
        };
        open.retain(|it| {
            let may_fit = chain.number >= it.from && choice(chain, it) && gcm.nonce(&it.sealed).is_some();
            let cipher = may_fit.then(|| chain.cipher(suite, update)).flatten();
            !cipher.is_some_and(|cipher| it.is_of(chain, suite, &cipher, 0..u64::MAX))
        });
    }
    progress.count_keys(tried);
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
    /// The first or the second record of each connection, for the secrets from the number `from` on.
    fn all(quests: &[&'w Quest<'_>], which: usize, from: u64) -> Vec<Self> {
        let open = quests.iter().filter_map(|&Quest { wanted, found, .. }| {
            let (direction, record) = wanted.records.get(which)?;
            let (header, body) = record.split_first_chunk::<HEADER>()?;
            let label = if *direction == wanted.client { Label::Client } else { Label::Server };
            let sealed = Sealed::new(header, body)?;
            let from = from.max(wanted.from);
            Some(Self { direction: *direction, label, header: *header, body, sealed, from, found })
        });
        open.collect()
    }

    fn is_open(&self) -> bool {
        self.found.get().is_none()
    }

    /// Whether it authenticates with one of these numbers. Then its connection is found.
    fn is_of(&self, chain: &Chain, suite: Suite, cipher: &RecordCipher, numbers: Range<u64>) -> bool {
        let is_authentic = cipher.find(numbers, self.header, &mut self.body.to_vec()).is_some();
        if is_authentic {
            let client = if chain.label == Label::Client { self.direction } else { self.direction.opposite() };
            self.found.get_or_init(|| Found { random: chain.random, suite, client });
        }
        is_authentic
    }
}
