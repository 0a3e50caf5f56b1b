//! Counts of records by what became of them.

/// The outcome of the attempts to send a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    /// The capture doesn't show it, or not yet.
    Unknown,
    /// It was sent with `acks=0`, so there is no response.
    Unrequested,
    /// The client certainly got no response.
    Unanswered,
    Refused,
    Acknowledged,
}

impl Fate {
    const COUNT: usize = Self::Acknowledged as usize + 1;

    /// Whether the producer has a reason to send the record again.
    pub(super) fn is_failure(self) -> bool {
        matches!(self, Self::Refused | Self::Unanswered)
    }
}

/// The number of records with each fate. A record that was sent several times counts once.
#[derive(Debug, Clone, Copy, Default)]
pub struct Fates {
    counts: [u64; Fate::COUNT],
}

impl Fates {
    pub fn get(&self, fate: Fate) -> u64 {
        self.counts.get(fate as usize).copied().unwrap_or(0)
    }

    pub fn total(&self) -> u64 {
        self.counts.iter().sum()
    }

    /// The records that were neither acknowledged nor refused.
    pub fn unconfirmed(&self) -> u64 {
        self.total() - self.get(Fate::Refused) - self.get(Fate::Acknowledged)
    }

    pub fn absorb(&mut self, other: &Self) {
        for (count, more) in self.counts.iter_mut().zip(other.counts) {
            *count += more;
        }
    }

    pub(super) fn add(&mut self, fate: Fate, records: u64) {
        if let Some(count) = self.counts.get_mut(fate as usize) {
            *count += records;
        }
    }

    pub(super) fn remove(&mut self, fate: Fate, records: u64) {
        if let Some(count) = self.counts.get_mut(fate as usize) {
            *count = count.saturating_sub(records);
        }
    }

    pub(crate) fn change(&mut self, from: Fate, to: Fate, records: u64) {
        self.remove(from, records);
        self.add(to, records);
    }
}
