//! What was sent to some partitions and read from them, summed up and put into words.

use kafkascope_base::units::{self, amount};
use kafkascope_models::model::{Committed, Fate, Fates};
use kafkascope_models::observation::Instance;
use kafkascope_models::scene::{Again, Beginning, Gap, Origin, Reader, Share, Written};

use super::facts::Facts;
use crate::wording::{counted, joined, number};

/// What became of the records that some producers have sent.
#[derive(Debug, Default)]
pub(super) struct Sent {
    pub fates: Fates,
    pub resent: u64,
    pub duplicates: u64,
    pub possible_duplicates: u64,
    pub reordered: u64,
    /// Acknowledged records that the broker took for duplicates of other ones.
    pub dropped: u64,
    /// Some attempt got no response, even if a later one did.
    pub has_unanswered: bool,
    pub last_error: Option<i64>,
}

impl Sent {
    pub(super) fn of<'a>(writes: impl IntoIterator<Item = &'a Written<'a>>) -> Self {
        let mut sent = Self::default();
        let mut last_refusal = None;
        for written in writes {
            sent.fates.absorb(&written.fates);
            sent.duplicates += written.duplicates;
            sent.possible_duplicates += written.possible_duplicates;
            let Some(mishaps) = written.mishaps() else { continue };
            sent.resent += mishaps.resent;
            sent.reordered += mishaps.reordered;
            sent.dropped += mishaps.dropped;
            sent.has_unanswered |= !mishaps.unanswered.is_empty();
            last_refusal = mishaps.last_refusal.max(last_refusal);
        }
        sent.last_error = last_refusal.map(|refusal| refusal.code);
        sent
    }

    /// Whether every record was acknowledged at its first attempt, and written once.
    pub(super) fn is_plain(&self) -> bool {
        self.fates.get(Fate::Acknowledged) == self.fates.total()
            && self.resent + self.duplicates + self.dropped == 0
            && self.last_error.is_none()
    }

    pub(super) fn text(&self, facts: &Facts<'_>) -> String {
        // These counts rest on comparing single records, so the first screen only says that there are some.
        let inferred = |count: u64, what: &str| match count {
            1.. if facts.is_brief() => Some(format!("some {what}")),
            _ => counted(count, what),
        };
        let dropped = counted(self.dropped, "of them lost because of reused sequence numbers");
        let dropped = dropped.map_or_default(|dropped| format!(" ({dropped})"));
        joined([
            Some(format!("{} acknowledged{dropped}", number(self.fates.get(Fate::Acknowledged)))),
            counted(self.fates.get(Fate::Refused), "refused"),
            counted(self.fates.get(Fate::Unanswered), "without a response"),
            counted(self.fates.get(Fate::Unrequested), "unconfirmed (acks=0)"),
            counted(self.fates.get(Fate::Unknown), "with an unknown outcome"),
            (self.resent > 0).then(|| units::counted(self.resent, "record retry", "record retries")),
            counted(self.duplicates, "written twice"),
            inferred(self.possible_duplicates, "perhaps written twice"),
            inferred(self.reordered, "out of order"),
        ])
    }
}

/// What a group or a client has read from some partitions.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub(super) struct Read {
    /// The number of different records. `None` if no fetch is known.
    pub fetched: Option<u64>,
    aborted: u64,
    again: Again,
    /// It is the part of one client, for which the records that only others had fetched are new.
    is_share: bool,
    /// The records of that client which another one of its group has fetched too.
    also_of_others: u64,
    /// Records that came again on other connections with the same client id.
    overlap: u64,
    /// Offsets that were committed without a fetch.
    skipped: u64,
    /// In some partition, the capture can't show whether offsets were skipped.
    may_have_skipped: bool,
    /// Offsets that fetches have jumped over.
    jumped: u64,
    pub has_commits: bool,
    /// The reader keeps fetching from one offset, and may get the records before that each time.
    is_stuck: bool,
    /// Why the counts are only lower bounds.
    gap: Option<Gap>,
    pub partitions: u64,
    partitions_with_fetches: u64,
    /// Offsets in the logs before the committed offsets at which the reader began.
    before_commits: u64,
    /// Offsets in the logs before those at which the reader began because its group had none.
    before_resets: u64,
}

impl Read {
    /// Adds what all clients of a reader have read from its partition.
    pub(super) fn add(&mut self, reader: &Reader<'_>) {
        self.add_partition(reader, reader.fetched, reader.aborted);
        reader.shares.values().for_each(|share| self.add_detours(share));
    }

    /// Adds what one client of a reader has read from its partition.
    pub(super) fn add_share(&mut self, reader: &Reader<'_>, client: Instance) {
        if let Some(beginning) = reader.began
            && beginning.client == client
        {
            self.add_beginning(beginning);
        }
        let Some(share) = reader.shares.get(&client) else {
            return self.add_partition(reader, reader.fetched, reader.aborted);
        };
        self.is_share = true;
        self.also_of_others = self.also_of_others.saturating_add(share.also_of_others);
        self.add_partition(reader, Some(share.records.len()), share.aborted.len());
        self.add_detours(share);
    }

    fn add_partition(&mut self, reader: &Reader<'_>, fetched: Option<u64>, aborted: u64) {
        self.fetched = sum_of_known(self.fetched, fetched);
        self.aborted = self.aborted.saturating_add(aborted);
        self.skipped = self.skipped.saturating_add(reader.skipped.unwrap_or(0));
        // Some libraries only commit the partitions from which they got records.
        let is_idle = reader.fetched == Some(0) && reader.committed_offsets.is_none();
        self.may_have_skipped |= reader.skipped.is_none() && !is_idle;
        self.has_commits |= reader.committed.is_some_and(Committed::has_commits);
        self.is_stuck |= reader.stuck_at.is_some();
        self.gap = self.gap.into_iter().chain(reader.gap).min();
        self.partitions += 1;
        self.partitions_with_fetches += u64::from(reader.fetched.is_some());
    }

    fn add_beginning(&mut self, beginning: Beginning) {
        let earlier = match beginning.origin {
            Origin::Committed => &mut self.before_commits,
            Origin::Reset => &mut self.before_resets,
        };
        *earlier = earlier.saturating_add(beginning.earlier_offsets);
    }

    fn add_detours(&mut self, share: &Share) {
        self.again = self.again.plus(share.again);
        self.jumped = self.jumped.saturating_add(share.jumped);
        self.overlap = self.overlap.saturating_add(share.overlap);
    }

    fn has_repeats(&self) -> bool {
        self.again.total() > 0 || self.overlap > 0
    }

    /// Whether the reader got each record once, as far as the capture shows.
    pub(super) fn is_plain(&self) -> bool {
        !self.has_repeats() && self.aborted == 0 && self.jumped == 0 && self.skipped == 0
    }

    /// `None` if no fetch is known.
    pub(super) fn text(&self, facts: &Facts<'_>) -> Option<String> {
        let fetched = self.fetched?;
        let is_exact = self.gap.is_none();
        let noun = if self.has_repeats() { "distinct record" } else { "record" };
        let records = match fetched {
            _ if is_exact => format!("{} fetched", amount(fetched, noun)),
            0 => "no fetched record captured".to_owned(),
            _ => format!("at least {} fetched", amount(fetched, noun)),
        };
        let extent = if self.partitions_with_fetches < self.partitions {
            format!(" from {} of its {} partitions", number(self.partitions_with_fetches), number(self.partitions))
        } else {
            String::new()
        };
        let has_all_records = is_exact && fetched > 0;
        let has_each_once = !self.has_repeats() && self.also_of_others == 0 && !self.is_stuck;
        let has_skipped_none = self.skipped == 0 && self.jumped == 0 && !self.may_have_skipped;
        let counts = joined([
            Some(records + &extent),
            self.in_common(facts),
            Some(self.repeats(facts)),
            (has_all_records && has_each_once).then(|| "none twice".to_owned()),
            (has_all_records && has_skipped_none).then(|| "none skipped".to_owned()),
            counted(self.aborted, "more in aborted transactions"),
            (self.jumped > 0).then(|| format!("{} jumped over", amount(self.jumped, "offset"))),
            (self.skipped > 0).then(|| format!("{} committed without a fetch", amount(self.skipped, "offset"))),
        ]);
        Some(match self.gap {
            Some(gap) => format!("{counts} ({})", gap.text()),
            None => counts,
        })
    }

    /// The records that another client has too, unless the causes of the repeats already count them all.
    fn in_common(&self, facts: &Facts<'_>) -> Option<String> {
        if !facts.is_brief() && self.also_of_others == self.again.of_others {
            return None;
        }
        counted(self.also_of_others, "of them also fetched by another client of its group")
    }

    /// The causes are inferred, so the first screen only has the sum.
    fn repeats(&self, facts: &Facts<'_>) -> String {
        let of_others = if self.is_share { self.again.of_others } else { 0 };
        let own = self.again.total().saturating_sub(of_others);
        if facts.is_brief() {
            return joined([
                counted(own, "fetched again"),
                // These may be for another consumer or group with the same client id.
                counted(self.overlap, "also on another connection"),
            ]);
        }
        let again = if of_others > 0 { "refetched by its group" } else { "refetched" };
        joined([
            counted(self.again.seek, "refetched from an earlier offset"),
            counted(self.again.rebalance, &format!("{again} after a rebalance or rejoin")),
            counted(self.again.restart, &format!("{again} on a new connection")),
            counted(self.again.concurrent, &format!("{again} by concurrent clients")),
            counted(self.overlap, "refetched on other connections with the same client id"),
        ])
    }

    /// Where the reader began, unless that was at the start of the logs.
    pub(super) fn beginning(&self) -> String {
        let clause = |how: &str, earlier: u64| {
            (earlier > 0).then(|| format!("{how}, in all {} after the start of the log", amount(earlier, "offset")))
        };
        joined([
            clause("at the group's committed offsets", self.before_commits),
            clause("without committed offsets", self.before_resets),
        ])
    }
}

fn sum_of_known(one: Option<u64>, other: Option<u64>) -> Option<u64> {
    one.into_iter().chain(other).reduce(u64::saturating_add)
}
