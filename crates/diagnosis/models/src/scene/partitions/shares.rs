//! Which records of a partition each client of a reader has fetched, and why it fetched some of them again.

use kafkascope_protocol::protocol::Side;

use super::attribution::{Attributed, Audience};
use super::fetches::Fetches;
use crate::model::{Group, MAX_OVERTAKING, Models, Offset, Ranges, Reading, SessionReading, Tally};
use crate::observation::{Instance, Reference};
use crate::scene::{Again, Ordered};

/// The part of one client.
#[derive(Debug, Default)]
pub struct Share {
    pub records: Ranges,
    pub aborted: Ranges,
    pub again: Again,
    /// Records that another of its connections had fetched before. They may be for another consumer with its client id.
    pub overlap: u64,
    /// The number of its records that another client of its group has fetched too, earlier or later.
    pub also_of_others: u64,
    /// The responses with which it went back.
    pub rewinds: Tally,
    /// The responses with which it jumped forward.
    pub jumps: Tally,
    /// Offsets that it jumped over, and that no other fetch of the partition has.
    pub jumped: u64,
}

/// The shares of a reader, and the records of all of them together.
#[derive(Debug, Default)]
pub(super) struct Shares {
    pub by_client: Ordered<Instance, Share>,
    pub records: Ranges,
    pub aborted: Ranges,
}

/// Two connections of a reader, of which the later one gets records that were fetched before.
struct Handover<'s> {
    earlier: &'s SessionReading<'s>,
    later: &'s SessionReading<'s>,
    last_of_earlier: Reference,
    first_of_later: Reference,
}

enum Cause {
    Seek,
    Rebalance,
    Restart,
    Concurrent,
}

impl Shares {
    pub(super) fn count(models: &Models, reader: &Attributed<'_>, audience: &Audience) -> Self {
        let group = reader.group.and_then(|group| models.groups.get(group));
        // Each group gets all records, so that is no repetition.
        let may_be_several_groups = reader.group.is_none() && audience.is_ambiguous(&reader.fetches);
        let mut shares = Self::default();
        let mut previous = None;
        for session in &reader.fetches.sessions {
            let share = shares.by_client.entry(session.peers.instance).or_default();
            let own = share.add_reading(session.reading);
            shares.aborted.absorb(&session.reading.aborted);
            let repeated = shares.records.absorb(&session.reading.records);
            if repeated > 0
                && !may_be_several_groups
                && let Some(handover) = previous.and_then(|earlier| Handover::new(earlier, session))
                && let Some(cause) = handover.cause(models, group)
            {
                share.add_repeated(&handover, &cause, repeated);
                share.again.of_others += repeated.saturating_sub(own);
            } else {
                share.overlap += repeated;
            }
            previous = Some(session);
        }
        if shares.by_client.len() > 1 && !may_be_several_groups {
            shares.count_common_records();
        }
        shares
    }

    fn count_common_records(&mut self) {
        let everything = || Offset::ZERO..Offset::MAX;
        let mut earlier = Ranges::default();
        let mut common = Ranges::default();
        for share in self.by_client.values() {
            for range in share.records.within(everything()).flat_map(|range| earlier.within(range)) {
                common.insert(range);
            }
            earlier.absorb(&share.records);
        }
        for share in self.by_client.values_mut() {
            share.also_of_others = share.records.within(everything()).map(|range| common.count(range)).sum();
        }
    }

    /// Counts the offsets that were jumped over. The capture must have all fetches of the reader.
    pub(super) fn count_jumps(&mut self, fetches: &Fetches<'_>, audience: &Audience) {
        if audience.covered.has_forgotten() {
            return;
        }
        for session in &fetches.sessions {
            let Some(moves) = &session.reading.moves else { continue };
            let jumps = moves.jumped.within(Offset::ZERO..Offset::MAX);
            let jumped = jumps.map(|range| audience.covered.missing(range)).fold(0, u64::saturating_add);
            if jumped > 0
                && let Some(share) = self.by_client.get_mut(&session.peers.instance)
            {
                share.jumps.append(&moves.forward);
                share.jumped = share.jumped.saturating_add(jumped);
            }
        }
    }
}

impl Share {
    /// Returns how many of the records the client had got on its earlier connections.
    fn add_reading(&mut self, reading: &Reading) -> u64 {
        self.aborted.absorb(&reading.aborted);
        if let Some(moves) = &reading.moves {
            self.again.seek += moves.after_seek;
            self.again.rebalance += moves.after_rebalance;
            self.again.held += moves.held.min(moves.after_rebalance);
            self.rewinds.append(&moves.back);
        }
        self.records.absorb(&reading.records)
    }

    fn add_repeated(&mut self, handover: &Handover<'_>, cause: &Cause, records: u64) {
        match cause {
            Cause::Seek => self.again.seek += records,
            Cause::Rebalance => self.again.rebalance += records,
            Cause::Restart => self.again.restart += records,
            Cause::Concurrent => self.again.concurrent += records,
        }
        self.again.held += handover.held().min(records);
        self.rewinds.add_reference(handover.first_of_later, handover.later.peers);
    }
}

impl<'s> Handover<'s> {
    fn new(earlier: &'s SessionReading<'s>, later: &'s SessionReading<'s>) -> Option<Self> {
        let last_of_earlier = earlier.reading.last_response?;
        let first_of_later = later.reading.first_response?;
        Some(Self { earlier, later, last_of_earlier, first_of_later })
    }

    /// `None` if the two may be unrelated consumers: on one host, these often share their library's default id.
    fn cause(&self, models: &Models, group: Option<&Group>) -> Option<Cause> {
        let has_members = group.is_some_and(|group| group.members > 0);
        let has_rebalanced = group.is_some_and(|group| group.captured_rebalances() > 0);
        let closed = models.connections.get(self.earlier.connection).and_then(|connection| connection.closed);
        let has_quit = closed.is_some_and(|(time, by)| time <= self.first_of_later.time && by != Some(Side::Response));

        if self.earlier.peers.instance != self.later.peers.instance {
            if has_members && (has_rebalanced || self.is_resumed()) {
                return Some(Cause::Rebalance);
            }
            let first_request = self.later.reading.start.map_or(self.first_of_later, |start| start.message);
            let is_successor = self.last_of_earlier.message < first_request.message;
            return Some(if has_quit || is_successor { Cause::Restart } else { Cause::Concurrent });
        }
        if has_quit {
            return Some(Cause::Restart);
        }
        if !self.is_in_sequence() {
            return None;
        }
        if has_members && self.is_resumed() {
            return Some(Cause::Rebalance);
        }
        // The client has lost its connection, or followed the partition to another broker.
        let has_reconnected = closed.is_some() || self.earlier.peers.broker != self.later.peers.broker;
        has_reconnected.then_some(Cause::Seek)
    }

    /// Whether the earlier connection got its last records before the later one got any.
    fn is_in_sequence(&self) -> bool {
        self.last_of_earlier.message < self.first_of_later.message
    }

    /// Whether the later connection begins at a committed offset that was looked up when the earlier one had stopped.
    fn is_resumed(&self) -> bool {
        self.later.reading.resumed > Some(self.last_of_earlier.time - MAX_OVERTAKING)
    }

    /// The repeated records that were more than a prefetch of the earlier connection.
    fn held(&self) -> u64 {
        match self.later.reading.covered.span() {
            Some(span) if self.is_in_sequence() && self.is_resumed() => self.earlier.reading.held(span.start),
            _ => 0,
        }
    }
}
