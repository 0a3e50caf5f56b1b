//! One record through all attempts to send it: its fate, and whether it was written twice or out of order.

use std::net::SocketAddr;

use super::attempt::{Attempt, BatchOutcome};
use super::fates::{Fate, Fates};
use super::fingerprint::Fingerprint;
use super::mishaps::Mishaps;
use crate::model::Offset;
use crate::observation::BatchIdentity;

#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub(super) struct Record {
    pub fingerprint: Fingerprint,
    pub fate: Fate,
    pub first: FirstAttempt,
    /// The number of the latest request with the record.
    pub last_request: u64,
    /// The producer has a reason to send it again.
    pub is_expected: bool,
    /// It has been in a retry.
    pub was_resent: bool,
    /// It was sent to another partition, and counts there.
    pub is_given_up: bool,
    /// It was acknowledged with a second offset.
    is_duplicate: bool,
    /// The offset in its latest acknowledgment.
    offset: Option<Offset>,
    /// The attempts that may have written it without an acknowledgment.
    unconfirmed_copies: u32,
    /// How many of these copies [`Mishaps::suspects`] includes.
    counted_copies: u32,
}

/// What a record keeps of the [`Attempt`] that first had it.
#[derive(Debug)]
pub(super) struct FirstAttempt {
    pub request: u64,
    pub connection: u64,
    broker: SocketAddr,
    identity: Option<BatchIdentity>,
    log_end: Option<Offset>,
}

/// The acknowledged record of a stream whose first attempt is the latest. An older one with a higher offset is out of order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Youngest {
    pub first_request: u64,
    pub offset: Option<Offset>,
}

/// The parts of a stream that the outcome of an attempt changes.
#[derive(Debug)]
pub(super) struct Totals<'s> {
    pub fates: &'s mut Fates,
    pub mishaps: &'s mut Mishaps,
    pub youngest: &'s mut Youngest,
    /// The youngest record before this attempt, so that the records of one batch aren't compared with each other.
    pub youngest_before: Youngest,
}

impl Record {
    pub(super) fn new(fingerprint: Fingerprint, attempt: &Attempt, offset: Option<Offset>) -> Self {
        let Attempt { fate, request, connection, broker, identity, log_end, .. } = *attempt;
        Self {
            fingerprint,
            fate,
            first: FirstAttempt { request, connection, broker, identity, log_end },
            last_request: request,
            is_expected: false,
            was_resent: attempt.is_retry,
            is_given_up: false,
            is_duplicate: false,
            offset,
            unconfirmed_copies: u32::from(!attempt.is_acknowledged()),
            counted_copies: 0,
        }
    }

    pub(super) fn is_acknowledged(&self) -> bool {
        self.fate == Fate::Acknowledged
    }

    /// Whether an equal record in this attempt is a second write on purpose. An application may write a record with two
    /// producers, or to two clusters.
    pub(super) fn is_copied_by(&self, attempt: &Attempt) -> bool {
        let producer_id = |identity: Option<BatchIdentity>| identity.map(|identity| identity.producer);
        let is_other_producer = producer_id(self.first.identity) != producer_id(attempt.identity);
        let may_be_other_cluster = self.first.identity.is_none() && self.first.broker != attempt.broker;
        self.is_acknowledged() && (is_other_producer || may_be_other_cluster)
    }

    /// Whether an attempt looks like the next batch rather than a retry: nothing has failed, and it has the same
    /// connection or another sequence number.
    pub(super) fn may_be_followed_by(&self, attempt: &Attempt) -> bool {
        let has_not_failed = matches!(self.fate, Fate::Unknown | Fate::Acknowledged);
        has_not_failed && (self.first.connection == attempt.connection || self.first.identity != attempt.identity)
    }

    pub(super) fn send_again(&mut self, attempt: &Attempt) {
        self.is_expected = false;
        self.was_resent = true;
        self.last_request = attempt.request;
        if attempt.is_idempotent_retry_of(self.first.identity) {
            self.unconfirmed_copies = 1;
        } else {
            self.unconfirmed_copies = self.unconfirmed_copies.saturating_add(1);
        }
    }

    /// Whether the broker may have given it this offset for an earlier attempt already.
    pub(super) fn may_have_had(&self, offset: Option<Offset>, attempt: &Attempt) -> bool {
        self.is_deduplicated(attempt) || self.offset == offset
    }

    /// Counts the outcome of an attempt with the record. `offset` is the one that the response gives it.
    pub(super) fn settle(
        &mut self,
        attempt: &Attempt,
        outcome: &BatchOutcome,
        offset: Option<Offset>,
        totals: &mut Totals<'_>,
    ) {
        if attempt.is_acknowledged() || !outcome.may_be_written {
            self.unconfirmed_copies = self.unconfirmed_copies.saturating_sub(1);
        }
        if attempt.is_acknowledged() {
            self.acknowledge(attempt, offset, totals);
        }
        // An acknowledgment is final. Without one, the last attempt decides.
        if !self.is_acknowledged() && (attempt.is_acknowledged() || self.last_request == attempt.request) {
            totals.fates.change(self.fate, attempt.fate, 1);
            self.fate = attempt.fate;
        }
        if self.is_acknowledged() {
            self.count_suspects(totals.mishaps);
        }
    }

    fn is_retried_in(&self, attempt: &Attempt) -> bool {
        self.first.request != attempt.request
    }

    pub(super) fn is_deduplicated(&self, attempt: &Attempt) -> bool {
        self.is_retried_in(attempt) && attempt.is_idempotent_retry_of(self.first.identity)
    }

    fn acknowledge(&mut self, attempt: &Attempt, offset: Option<Offset>, totals: &mut Totals<'_>) {
        if !self.is_deduplicated(attempt) {
            let has_second_offset = self.offset.is_some() && offset.is_some() && self.offset != offset;
            if has_second_offset && self.first.broker == attempt.broker {
                totals.mishaps.duplicates += u64::from(!self.is_duplicate);
                totals.mishaps.has_third_copies |= self.is_duplicate;
                self.is_duplicate = true;
            }
            // The outcome of an attempt can become known after those of later ones, so offsets decide.
            let youngest = totals.youngest_before;
            let is_overtaken = self.first.request < youngest.first_request && youngest.offset < offset;
            if is_overtaken && self.is_retried_in(attempt) && !self.is_acknowledged() {
                totals.mishaps.reordered += 1;
            }
        }
        self.offset = offset;
        *totals.youngest = Youngest { first_request: self.first.request, offset }.max(*totals.youngest);
    }

    /// Updates the number of its copies that may be in the log besides the acknowledged one.
    fn count_suspects(&mut self, mishaps: &mut Mishaps) {
        mishaps.suspects += u64::from(self.unconfirmed_copies);
        mishaps.suspects -= u64::from(self.counted_copies);
        self.counted_copies = self.unconfirmed_copies;
        if self.unconfirmed_copies > 0
            && let Some(offset) = self.offset
        {
            mishaps.widen_window(self.first.log_end, offset);
        }
    }
}
