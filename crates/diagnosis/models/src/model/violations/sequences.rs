//! The sequence numbers and epochs of an idempotent producer in a partition. Source: `ProducerAppendInfo`.

use std::cmp::Ordering;

use kafkascope_base::bounded::Recent;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::OUT_OF_ORDER_SEQUENCE_NUMBER;

use super::append::{Acknowledged, Append, Known, RECENTLY};
use super::figures::inconsistent_log::{AcceptedGap, FencedBatch, StoredTwice};
use super::figures::refused_valid_batch::CalledOutOfOrder;
use super::figures::wrong_sequence::{NotReset, OtherSequence, ReusedSequence};
use super::{Harm, Rule, Violations};
use crate::figure::Figures;
use crate::model::{Aspect, Citation, Moment, Offset};
use crate::observation::{Field, Observation, Place};

const SKIPPED: Rule = Rule { finding: "wrong-sequence", variant: "", harm: Harm::IfRefused };
const NOT_RESET: Rule = Rule { finding: "wrong-sequence", variant: "new-epoch", harm: Harm::IfRefused };
const REUSED: Rule = Rule { finding: "wrong-sequence", variant: "reused", harm: Harm::Known };
const GAP_ACCEPTED: Rule = Rule { finding: "inconsistent-log", variant: "gap", harm: Harm::Known };
const WRITTEN_AGAIN: Rule = Rule { finding: "inconsistent-log", variant: "duplicate", harm: Harm::Known };
const FENCED: Rule = Rule { finding: "inconsistent-log", variant: "fenced-epoch", harm: Harm::Known };
const NEXT_REFUSED: Rule = Rule { finding: "refused-valid-batch", variant: "next-sequence", harm: Harm::Known };

const BASE_SEQUENCE: (&str, u32, u32) = ("baseSequence", 53, 4);
/// Sequence numbers wrap around.
const MODULUS: i64 = 1 << 31;
/// A client that has waited longer may have given up, and build the batch anew.
const MIN_TIMEOUT: Duration = Duration::from_milliseconds(500);

/// After a change of the leader, Java sends new batches while the old leader still has earlier ones to refuse.
const HANDOVER: Duration = Duration::from_seconds(5);

#[derive(Debug, Default)]
pub(super) struct Sequences {
    all: Recent<(i64, Place), Producer>,
    /// By producer id: the epoch in its last InitProducerId response, and the number of that message.
    issued: Recent<i64, (i64, u64)>,
}

#[derive(Debug)]
struct Producer {
    /// The highest epoch that it has sent, and its last request.
    epoch: i64,
    sent: Moment,
    /// The sequence number after the batches that it has sent in that epoch, whether they were acknowledged or not.
    numbered: i64,
    /// `None` after a batch that wasn't acknowledged.
    run: Option<Run>,
}

/// Consecutive batches that were acknowledged.
#[derive(Debug, Clone, Copy)]
struct Run {
    /// The sequence number after it, and its number of records.
    next: i64,
    length: i64,
    last: Acknowledged,
    /// The checksums of its last batches. No more can be in flight.
    checksums: [Option<u32>; 5],
    /// The client has no reason to send any of them again.
    is_settled: bool,
    /// Until then, the batches after its first ones may still be waiting at the previous leader.
    handover: Option<Time>,
}

/// The numbers in the header of a batch.
#[derive(Clone, Copy)]
struct Numbers {
    producer: i64,
    epoch: i64,
    sequence: i64,
    checksum: Option<u32>,
}

impl Sequences {
    pub(super) fn has_overflowed(&self) -> bool {
        self.all.has_forgotten
    }

    pub(super) fn issue(&mut self, response: &Observation<'_>) {
        let top = response.top();
        if let Some((producer, epoch)) = top.int(Field::ProducerId).zip(top.int(Field::ProducerEpoch))
            && !response.has(Field::Error)
        {
            self.issued.insert(producer, (epoch, response.index));
        }
    }

    pub(super) fn append(&mut self, append: &Append<'_, '_>, known: &Known<'_>, violations: &mut Violations) {
        let (Some(identity), [batch]) =
            (append.row.carried().and_then(|carried| carried.identity), append.row.batches())
        else {
            return;
        };
        let numbers = Numbers {
            producer: identity.producer,
            epoch: identity.epoch.into(),
            sequence: identity.first.into(),
            checksum: batch.crc,
        };
        let Numbers { producer, epoch, sequence, .. } = numbers;
        if producer < 0 {
            return;
        }
        let sent = Moment::of(append.request);
        let end = sequence.saturating_add(append.records) % MODULUS;
        // A new test broker gives out the same id and epoch again, and their new owner rightly starts at 0.
        let is_reissued = |state: &Producer| {
            let is_repeated = |&(epoch, message): &(i64, u64)| epoch <= state.epoch && message > state.sent.message;
            sequence == 0 && self.issued.get(&producer).is_some_and(is_repeated)
        };
        let Some(state) = self.all.get_mut(&(producer, append.place)).filter(|state| !is_reissued(state)) else {
            let run = Run::after(None, append, numbers);
            self.all.insert((producer, append.place), Producer { epoch, sent, numbered: end, run });
            return;
        };
        let run = if epoch == state.epoch { state.run } else { None };
        let is_next = run.is_some_and(|run| run.next == sequence);
        if !is_next || append.error.is_some() {
            state.check(append, numbers, known, violations);
        }
        state.run = match run {
            // A batch that is sent again changes nothing.
            Some(run) if run.has(sequence) && append.offset.is_some() && append.offset < Some(run.last.end) => {
                Some(run)
            }
            _ if epoch < state.epoch => None,
            _ if is_next => Run::after(run, append, numbers),
            _ => Run::after(None, append, numbers),
        };
        let is_stored_beyond = append.offset.is_some() && distance(state.numbered, end).is_some();
        if epoch > state.epoch || epoch == state.epoch && (sequence == state.numbered || is_stored_beyond) {
            state.numbered = end;
        }
        state.epoch = state.epoch.max(epoch);
        state.sent = sent;
    }
}

/// How far a sequence number is ahead of another one. `None` if it is behind.
fn distance(from: i64, to: i64) -> Option<i64> {
    let distance = (to - from).rem_euclid(MODULUS);
    (distance < MODULUS / 2).then_some(distance)
}

impl Run {
    fn after(before: Option<Self>, append: &Append<'_, '_>, numbers: Numbers) -> Option<Self> {
        let (last, response) = append.acknowledged().zip(append.response)?;
        let [first, second, third, fourth, _] = before.map_or_default(|run| run.checksums);
        let is_prompt = response.time - append.request.time < MIN_TIMEOUT && !response.has(Field::Error);
        Some(Self {
            next: numbers.sequence.saturating_add(append.records) % MODULUS,
            length: before.map_or(0, |run| run.length).saturating_add(append.records).min(MODULUS / 2),
            last,
            handover: before.map_or((numbers.sequence > 0).then(|| response.time + HANDOVER), |run| run.handover),
            checksums: [numbers.checksum, first, second, third, fourth],
            is_settled: is_prompt
                && before.is_none_or(|run| run.is_settled && run.last.moment.connection == response.connection),
        })
    }

    fn has(&self, sequence: i64) -> bool {
        (1..=self.length).contains(&(self.next - sequence).rem_euclid(MODULUS))
    }
}

impl Producer {
    /// Finds out who is at fault for a batch that was refused, or that doesn't continue the run.
    fn check(&self, append: &Append<'_, '_>, numbers: Numbers, known: &Known<'_>, violations: &mut Violations) {
        let Some(response) = append.response else { return };
        // Brokers forget a producer when its last batch is deleted.
        let run = self.run.filter(|run| {
            known.is_same_log(append.place, &run.last, response, RECENTLY) && append.log_start <= Some(run.last.offset)
        });
        let batch = Irregular {
            append: *append,
            response,
            numbers,
            run,
            is_watched: self.sent.connection == response.connection
                && self.sent.message < append.request.index
                && known.coverage.between(self.sent, response, Aspect::Contents).is_some(),
            follows_sent: distance(numbers.sequence, self.numbered).is_some(),
            counterpart: run.map_or(self.sent, |run| run.last.moment),
        };
        match (numbers.epoch.cmp(&self.epoch), run) {
            (Ordering::Less, Some(run)) => batch.check_old_epoch(&run, self.epoch, violations),
            (Ordering::Equal, Some(run)) if run.has(numbers.sequence) => batch.check_repetition(&run, violations),
            (Ordering::Equal, Some(run)) => batch.check_continuation(&run, violations),
            (Ordering::Greater, _) => batch.check_new_epoch(violations),
            (_, None) => {}
        }
    }
}

/// A batch that was refused, or that doesn't continue the run of its producer.
struct Irregular<'o, 'p> {
    append: Append<'o, 'p>,
    response: &'o Observation<'p>,
    numbers: Numbers,
    /// The run before it, if the broker must still know that.
    run: Option<Run>,
    /// The capture has everything on its connection since the producer's previous batch.
    is_watched: bool,
    /// The producer has sent all batches before it. Some may have been refused, and await their retry.
    follows_sent: bool,
    /// The earlier message that it contradicts.
    counterpart: Moment,
}

impl Irregular<'_, '_> {
    fn check_old_epoch(&self, run: &Run, known_epoch: i64, violations: &mut Violations) {
        let Numbers { producer, epoch, .. } = self.numbers;
        if let Some(offset) = self.stored_after(run)
            && self.was_sent_after(run)
        {
            let figures = FencedBatch { place: self.append.place, offset, producer, epoch, known_epoch };
            self.blame_broker(FENCED, Field::BaseOffset, figures, violations);
        }
    }

    fn check_repetition(&self, run: &Run, violations: &mut Violations) {
        let Numbers { producer, sequence, checksum, .. } = self.numbers;
        let place = self.append.place;
        if let Some(offset) = self.stored_after(run) {
            self.blame_broker(
                WRITTEN_AGAIN,
                Field::BaseOffset,
                StoredTwice { place, offset, producer, sequence },
                violations,
            );
        }
        if self.is_watched && run.is_settled && self.was_sent_after(run) && !run.checksums.contains(&checksum) {
            let is_dropped = self.append.offset.is_some_and(|offset| offset < run.last.end);
            let figures = ReusedSequence { place, producer, sequence, expected: run.next, is_dropped };
            self.blame_client(REUSED, figures, violations);
        }
    }

    fn check_continuation(&self, run: &Run, violations: &mut Violations) {
        let Numbers { producer, sequence, .. } = self.numbers;
        let place = self.append.place;
        let Some(gap) = self.gap_after(run.next) else { return };
        let is_accepted = self.check_accepted_gap(run.next, gap, violations);
        let may_overtake = run.handover > Some(self.append.request.time);
        if gap > 0 && !self.follows_sent && (is_accepted || self.is_refused() && !may_overtake) {
            self.blame_client(SKIPPED, OtherSequence { place, producer, sequence, expected: run.next }, violations);
        } else if gap == 0 && self.is_refused() {
            self.blame_broker(NEXT_REFUSED, Field::Error, CalledOutOfOrder { place, producer, sequence }, violations);
        }
    }

    fn check_new_epoch(&self, violations: &mut Violations) {
        let Numbers { producer, epoch, sequence, .. } = self.numbers;
        let Some(gap) = self.gap_after(0) else { return };
        let is_accepted = self.check_accepted_gap(0, gap, violations);
        if gap > 0 && (is_accepted || self.is_refused()) {
            self.blame_client(NOT_RESET, NotReset { place: self.append.place, producer, sequence, epoch }, violations);
        }
    }

    /// Returns whether the broker has stored the batch although its log has no room for the missing records.
    fn check_accepted_gap(&self, expected: i64, gap: i64, violations: &mut Violations) -> bool {
        let Numbers { producer, sequence, .. } = self.numbers;
        let Some(run) = &self.run else { return false };
        let Some(offset) = self.stored_after(run) else { return false };
        // These records may have come from anyone, and through any leader.
        let records_in_between = offset.get() - run.last.end;
        if records_in_between >= gap {
            return false;
        }
        let figures = AcceptedGap { place: self.append.place, offset, producer, sequence, expected };
        self.blame_broker(GAP_ACCEPTED, Field::BaseOffset, figures, violations);
        true
    }

    /// How many sequence numbers the batch leaves out. `None` if it goes back.
    fn gap_after(&self, expected: i64) -> Option<i64> {
        distance(expected, self.numbers.sequence)
    }

    /// The offset of the batch, if that lies after a run.
    fn stored_after(&self, run: &Run) -> Option<Offset> {
        self.append.offset.filter(|offset| *offset >= run.last.end).map(Offset::new)
    }

    fn was_sent_after(&self, run: &Run) -> bool {
        run.last.moment.message < self.append.request.index
    }

    fn is_refused(&self) -> bool {
        self.is_watched && self.append.error == Some(OUT_OF_ORDER_SEQUENCE_NUMBER)
    }

    fn blame_broker(&self, rule: Rule, field: Field, figures: impl Figures, violations: &mut Violations) {
        let violation = self.append.blame_broker(violations, rule, self.response, field);
        violation.describe(figures).contradicts(Citation::at(self.counterpart, ApiKey::PRODUCE));
    }

    fn blame_client(&self, rule: Rule, figures: impl Figures, violations: &mut Violations) {
        let violation = self.append.blame_client(violations, rule, BASE_SEQUENCE);
        violation.describe(figures).contradicts(Citation::at(self.counterpart, ApiKey::PRODUCE));
    }
}
