//! Pseudonyms for the names that contain a secret, in a slice that keeps all other names.
//!
//! Masking only the secret would give it away to whoever knows the name, and could make different names equal.

use foldhash::{HashMap, HashSet};
use kafkascope_protocol::dissect::{MASK, SecretSet};

use super::names::word;

/// A pseudonym repeats this many letters. Every secret is longer, so it rules out only a few pseudonyms.
const PERIOD: usize = SecretSet::MIN_LENGTH - 1;
/// Beyond this number, names are no longer told apart. There are a few more words of that length.
const MAX_PSEUDONYMS: u32 = 480_000;

#[derive(Debug, Clone, Default)]
pub(super) struct Pseudonyms {
    by_name: HashMap<Box<[u8]>, Vec<u8>>,
    next: u32,
    /// The names in the slice that look like pseudonyms.
    taken: HashSet<Box<[u8]>>,
}

impl Pseudonyms {
    /// The pseudonym of a name. It is as long as that, and has no secret.
    pub(super) fn of(&mut self, name: &[u8], secrets: &SecretSet) -> Vec<u8> {
        if let Some(pseudonym) = self.by_name.get(name) {
            return pseudonym.clone();
        }
        while self.next < MAX_PSEUDONYMS {
            let candidate: Vec<u8> = word(self.next, PERIOD, name.len()).into_iter().cycle().take(name.len()).collect();
            self.next += 1;
            if !self.taken.contains(&*candidate) && secrets.find(&candidate, 0).is_none() {
                self.by_name.insert(name.into(), candidate.clone());
                return candidate;
            }
        }
        vec![MASK; name.len()]
    }

    /// Whether a name that is kept has to be [reserved](Pseudonyms::reserve).
    pub(super) fn could_be_one(&self, name: &[u8]) -> bool {
        let is_periodic = name.get(PERIOD..).is_some_and(|rest| !rest.is_empty() && name.starts_with(rest));
        is_periodic && name.iter().all(u8::is_ascii_alphanumeric) && self.taken.len() < MAX_PSEUDONYMS as usize
    }

    pub(super) fn reserve(&mut self, name: &[u8]) {
        self.taken.insert(name.into());
    }

    /// Whether a pseudonym has turned out to be a real name.
    pub(super) fn has_collision(&self) -> bool {
        self.by_name.values().any(|pseudonym| self.taken.contains(&**pseudonym))
    }

    /// Forgets the pseudonyms, but not the real names.
    pub(super) fn restart(&mut self) {
        self.by_name.clear();
        self.next = 0;
    }
}
