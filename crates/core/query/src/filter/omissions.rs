//! What a filter has left out without the user's intent, counted for the notes after its result.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use kafkascope_base::time::Time;
use kafkascope_base::units::plural;
use kafkascope_protocol::dissect::{Cut, FaultKind};
use kafkascope_protocol::protocol::{Plan, Side};
use kafkascope_traffic::conversation::Message;

use super::{Condition, ConditionSet, Conditions, Field, Filter, Operator, Value};

/// Why some records of a message couldn't be searched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unsearched {
    TooLarge,
    Encrypted,
    Damaged,
    NotCaptured,
    CutOff,
}

impl Unsearched {
    /// Why records of a message are missing. That explains any fault in them, so it is asked first.
    pub(crate) fn if_incomplete(message: &Message<'_, '_>) -> Option<Self> {
        let reason = match message.cut() {
            None if !message.lacks_records() => return None,
            Some(Cut::Close) => Self::CutOff,
            _ => Self::NotCaptured,
        };
        message.layout.body.is_some_and(Plan::has_records).then_some(reason)
    }

    /// `None` if the decoder goes on after the fault without skipping anything.
    pub(super) fn after(fault: FaultKind) -> Option<Self> {
        use FaultKind::{
            BatchLength, Container, Inflate, Magic, RecordCount, TooDeep, TooManyElements, TooManyTags, Wire,
        };
        match fault {
            _ if fault.is_limit() => Some(Self::TooLarge),
            Wire(_) | TooManyElements { .. } | TooManyTags { .. } | TooDeep => Some(Self::Damaged),
            Magic { .. } | BatchLength { .. } | Inflate { .. } | Container { is_complete: false, .. } => {
                Some(Self::Damaged)
            }
            RecordCount { expected, found, extra } if extra > 0 || i64::from(found) < expected.into() => {
                Some(Self::Damaged)
            }
            _ => None,
        }
    }
}

/// The counters of one use of a filter, which all threads share. See [`Filter::count_omissions`].
#[derive(Debug, Default)]
pub struct OmissionCounter {
    too_large: AtomicU64,
    encrypted: AtomicU64,
    damaged: AtomicU64,
    not_captured: AtomicU64,
    cut_off: AtomicU64,
    within_period: AtomicU64,
    /// A message wasn't selected.
    pub(super) has_rejected: AtomicBool,
    /// A response was selected without its request, and one to Produce was.
    pub(super) lacks_request: AtomicBool,
    pub(super) lacks_produce_request: AtomicBool,
}

/// Numbers of messages that a filter has left out, or may have judged wrongly.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Omissions {
    pub too_large: u64,
    pub encrypted: u64,
    pub damaged: u64,
    pub not_captured: u64,
    pub cut_off: u64,
    /// `time > 10:00` leaves them out, and `time >= 10:00` wouldn't.
    pub within_period: u64,
}

impl OmissionCounter {
    pub(crate) fn add_unsearched(&self, reason: Unsearched) {
        let counter = match reason {
            Unsearched::TooLarge => &self.too_large,
            Unsearched::Encrypted => &self.encrypted,
            Unsearched::Damaged => &self.damaged,
            Unsearched::NotCaptured => &self.not_captured,
            Unsearched::CutOff => &self.cut_off,
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn add_within_period(&self, messages: u64) {
        self.within_period.fetch_add(messages, Ordering::Relaxed);
    }

    pub(crate) fn add_rejected(&self) {
        self.has_rejected.store(true, Ordering::Relaxed);
    }

    /// Whether any message wasn't selected.
    pub fn has_rejected(&self) -> bool {
        self.has_rejected.load(Ordering::Relaxed)
    }

    /// The counts so far.
    pub fn read(&self) -> Omissions {
        Omissions {
            too_large: self.too_large.load(Ordering::Relaxed),
            encrypted: self.encrypted.load(Ordering::Relaxed),
            damaged: self.damaged.load(Ordering::Relaxed),
            not_captured: self.not_captured.load(Ordering::Relaxed),
            cut_off: self.cut_off.load(Ordering::Relaxed),
            within_period: self.within_period.load(Ordering::Relaxed),
        }
    }
}

impl Omissions {
    /// The messages whose records weren't all searched.
    pub fn unsearched(&self) -> u64 {
        self.too_large + self.encrypted + self.damaged + self.not_captured + self.cut_off
    }

    pub fn note_on_records(&self) -> Option<String> {
        let reasons = [
            (self.too_large, "too large (raise --max-inflate)"),
            (self.encrypted, "encrypted"),
            (self.damaged, "damaged"),
            (self.not_captured, "not captured"),
            (self.cut_off, "cut off by a closed connection"),
        ];
        let reasons: Vec<_> = reasons.into_iter().filter(|(count, _)| *count > 0).collect();
        let why = match &*reasons {
            [] => return None,
            [(_, reason)] => (*reason).to_owned(),
            _ => reasons.iter().map(|(count, reason)| format!("{count} {reason}")).collect::<Vec<_>>().join(", "),
        };
        Some(format!("the filter couldn't search all records of {}: {why}", plural(self.unsearched(), "message(s)")))
    }

    pub fn note_on_period(&self) -> Option<String> {
        let messages = plural(self.within_period, "more message(s)");
        (self.within_period > 0)
            .then(|| format!("time> starts after the whole period that it names; time>= would select {messages}"))
    }

    pub fn notes(&self) -> impl Iterator<Item = String> + use<> {
        self.note_on_records().into_iter().chain(self.note_on_period())
    }
}

impl Filter {
    /// From now on, it and its clones count what they leave out. Each pass over the messages needs its own counter.
    pub fn count_omissions(&mut self) -> Arc<OmissionCounter> {
        Arc::clone(self.omissions.insert(Arc::default()))
    }

    /// The counter of [`Filter::count_omissions`].
    #[inline]
    pub fn omissions(&self) -> Option<&Arc<OmissionCounter>> {
        self.omissions.as_ref()
    }

    /// The conditions whose results may be wrong if records can't be searched.
    pub(super) fn affected_by(&self, reason: Unsearched) -> ConditionSet {
        if matches!(reason, Unsearched::TooLarge | Unsearched::Encrypted) {
            return self.in_contents;
        }
        let is_in_batches =
            |field: &Field| matches!(field, Field::Records | Field::Codec | Field::ProducerId | Field::Offset);
        self.in_contents.union(self.select(|condition| is_in_batches(condition.field.own())))
    }

    /// Whether the records that couldn't be searched might change the result for a message or an exchange.
    pub(crate) fn is_in_doubt(&self, conditions: Conditions, reason: Unsearched) -> bool {
        self.doubt(conditions, reason).is_some_and(|certain| self.evaluate(certain).is_none())
    }

    /// Like [`Filter::is_in_doubt`], for the response that inherits from a request with these results.
    pub(super) fn is_response_in_doubt(&self, request: Conditions, reason: Unsearched) -> bool {
        let inherited = self.shared_conditions().union(self.inheritable);
        let response = self.conditions_of_side(Side::Response);
        self.affected_by(reason).intersects(self.inheritable)
            && self.is_in_doubt(request.only(inherited) | response, reason)
    }

    /// The results that more records can't change. `None` if that is all of them.
    fn doubt(&self, conditions: Conditions, reason: Unsearched) -> Option<Conditions> {
        let settled = conditions.met.without(self.conditions_on(&Field::Records)).without(self.binding.bound);
        let open = self.affected_by(reason).without(settled);
        (!open.is_empty()).then(|| conditions.without(open))
    }

    /// The conditions such as `time > 10:00`, which leave out a whole period. One as short as the last digit of a printed
    /// time is meant to leave out its message.
    pub(crate) fn after_periods(&self) -> ConditionSet {
        const MICROSECOND: i64 = 1000;
        let is_after_period = |condition: &Condition| {
            (&condition.field, condition.operator) == (&Field::Time, Operator::Greater)
                && matches!(*condition.values, [Value::Time(period)] if period.length > MICROSECOND)
        };
        self.select(is_after_period).intersection(self.expression.plain_conditions())
    }

    /// The conditions in [`Filter::after_periods`] whose period contains a time.
    pub(crate) fn periods_with(&self, after_periods: ConditionSet, time: Time) -> ConditionSet {
        let contains = |condition: &Condition| matches!(*condition.values, [Value::Time(period)] if period.accepts(Operator::Equal, time, &self.zone));
        self.select(contains).intersection(after_periods)
    }
}
