//! What a connection is used for. That limits what its lost messages can have been about.

use std::ops::{BitOr, BitOrAssign};

use kafkascope_protocol::protocol::ApiKey;

use super::Progress;
use crate::model::groups::is_about_membership;
use crate::model::partitions::{DELETE_GROUPS, OFFSET_DELETE};
use crate::observation::{Field, Observation, Symbol};

/// A connection that names more groups or transactional ids may be used for any.
const MAX_NAMES: usize = 16;

/// A set of the things that an exchange can change or show.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) struct Purposes(u8);

impl Purposes {
    pub(crate) const NONE: Self = Self(0);
    pub(crate) const MEMBERS: Self = Self(1);
    pub(crate) const COMMITS: Self = Self(1 << 1);
    /// Any request of a transaction.
    pub(crate) const TRANSACTIONS: Self = Self(1 << 2);
    /// The requests that end one.
    pub(crate) const OUTCOMES: Self = Self(1 << 3);
    pub(crate) const MARKERS: Self = Self(1 << 4);
    pub(crate) const WRITES: Self = Self(1 << 5);
    pub(crate) const FETCHES: Self = Self(1 << 6);
    /// Work that no figure about the state of groups, logs or transactions depends on.
    const OTHER_WORK: Self = Self(1 << 7);
    pub(crate) const ALL: Self = Self(u8::MAX);
    pub(crate) const EACH: [Self; 7] =
        [Self::MEMBERS, Self::COMMITS, Self::TRANSACTIONS, Self::OUTCOMES, Self::MARKERS, Self::WRITES, Self::FETCHES];

    /// Those of the exchange that a message belongs to. `None` if its API isn't known.
    #[inline]
    pub(crate) fn of(message: &Observation<'_>) -> Option<Self> {
        let may_be_transactional = || message.has(Field::Transaction) || !message.is_request() || !message.is_decoded;
        Some(match message.key {
            None if message.framing.is_token => Self::NONE,
            None => return None,
            Some(ApiKey::FETCH | ApiKey::SHARE_FETCH | ApiKey::LIST_OFFSETS) => Self::FETCHES,
            Some(ApiKey::PRODUCE) if message.has(Field::Transaction) => Self::WRITES | Self::TRANSACTIONS,
            Some(ApiKey::PRODUCE) => Self::WRITES,
            Some(ApiKey::OFFSET_COMMIT | ApiKey::OFFSET_FETCH | DELETE_GROUPS | OFFSET_DELETE) => Self::COMMITS,
            Some(ApiKey::TXN_OFFSET_COMMIT) => Self::COMMITS | Self::TRANSACTIONS,
            Some(ApiKey::ADD_PARTITIONS_TO_TXN | ApiKey::ADD_OFFSETS_TO_TXN) => Self::TRANSACTIONS,
            Some(ApiKey::END_TXN) => Self::TRANSACTIONS | Self::OUTCOMES,
            Some(ApiKey::INIT_PRODUCER_ID) if may_be_transactional() => Self::TRANSACTIONS | Self::OUTCOMES,
            Some(ApiKey::WRITE_TXN_MARKERS) => Self::MARKERS,
            key if is_about_membership(key) => Self::MEMBERS,
            key if Progress::of(key) == Progress::Working => Self::OTHER_WORK,
            Some(_) => Self::NONE,
        })
    }

    pub(crate) fn has_any(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }
}

impl BitOr for Purposes {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl BitOrAssign for Purposes {
    fn bitor_assign(&mut self, other: Self) {
        self.0 |= other.0;
    }
}

/// What the requests of a connection, or of all connections of a client, are about.
#[derive(Debug, Clone, Default)]
pub(crate) struct Usage {
    pub purposes: Purposes,
    pub groups: UsedNames,
    pub transactions: UsedNames,
}

/// Groups or transactional ids.
#[derive(Debug, Clone, Default)]
pub(crate) struct UsedNames(Vec<Symbol>);

impl UsedNames {
    /// `None` if there are none, or too many to keep.
    pub(crate) fn all(&self) -> Option<&[Symbol]> {
        (1..=MAX_NAMES).contains(&self.0.len()).then_some(&self.0)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// These names, or the others if there are none.
    pub(crate) fn or<'n>(&'n self, others: &'n Self) -> &'n Self {
        if self.is_empty() { others } else { self }
    }

    fn add(&mut self, names: impl Iterator<Item = Symbol>) {
        for name in names {
            if self.0.len() <= MAX_NAMES && !self.0.contains(&name) {
                self.0.push(name);
            }
        }
    }
}

impl Usage {
    #[inline]
    pub(super) fn add(&mut self, request: &Observation<'_>) {
        self.purposes |= Purposes::of(request).unwrap_or_default();
        if request.has(Field::Group) || request.has(Field::Transaction) {
            self.add_names(request);
        }
    }

    fn add_names(&mut self, request: &Observation<'_>) {
        let names = |field| request.rows_with(field).filter_map(|(_, fact)| fact.name());
        self.groups.add(names(Field::Group));
        self.transactions.add(names(Field::Transaction));
        // A client that talks to a coordinator may send it any of its requests, even if none of them was captured.
        match request.key {
            Some(ApiKey::ADD_OFFSETS_TO_TXN) => self.purposes |= Purposes::OUTCOMES,
            // Later versions are for brokers.
            Some(ApiKey::ADD_PARTITIONS_TO_TXN) if request.version <= 3 => self.purposes |= Purposes::OUTCOMES,
            Some(ApiKey::OFFSET_COMMIT) if request.has(Field::Member) => self.purposes |= Purposes::MEMBERS,
            key if is_about_membership(key) => self.purposes |= Purposes::COMMITS,
            _ => {}
        }
    }

    pub(crate) fn absorb(&mut self, other: &Self) {
        self.purposes |= other.purposes;
        self.groups.add(other.groups.0.iter().copied());
        self.transactions.add(other.transactions.0.iter().copied());
    }
}
