//! The values of facts, and the rule that says whether two of them differ and by how much.

use std::collections::BTreeMap;
use std::sync::Arc;

use kafkascope_base::percentile::{rank, value_at_rank};
use kafkascope_models::model::{Nanoseconds, Times};

/// What a capture shows of a fact. Those of several instances can be added up.
#[derive(Debug, Clone)]
pub(super) enum Value {
    Set(Set),
    /// An amount that came in a number of events, of which `initial` may only happen when a client starts.
    Rate {
        amount: f64,
        events: u64,
        initial: u64,
    },
    /// An average, or a share of which `doubt` may belong elsewhere.
    Ratio {
        part: f64,
        whole: f64,
        doubt: f64,
        events: u64,
    },
    /// Milliseconds, each with the number of events that it stands for.
    Median {
        values: Vec<(f64, u64)>,
        events: u64,
    },
    /// Milliseconds of a timer, one for each instance.
    Timer(Vec<f64>),
}

#[derive(Debug, Clone)]
pub(super) struct Set {
    /// Sorted by key. Most sets have one item, and are the same for many clients.
    pub items: Arc<Vec<Item>>,
    /// A longer capture wouldn't show further items.
    pub is_complete: bool,
}

/// The key that is compared, with escaped text and JSON.
pub(super) type Item = (String, (String, serde_json::Value));

impl Set {
    pub(super) fn new(items: impl IntoIterator<Item = Item>, is_complete: bool) -> Self {
        let mut items = Vec::from_iter(BTreeMap::from_iter(items));
        items.shrink_to_fit();
        Self { items: Arc::new(items), is_complete }
    }

    pub(super) fn contains(&self, key: &String) -> bool {
        self.items.binary_search_by_key(&key, |(key, _)| key).is_ok()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Unit {
    None,
    PerSecond,
    BytesPerSecond,
    Bytes,
    Milliseconds,
    Share,
}

/// The seconds in which a client was watched, with and without its start.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Period {
    pub whole: f64,
    pub working: f64,
}

/// A value as it is compared.
#[derive(Debug, Clone)]
pub(super) enum Reading {
    Set(Set),
    Number(Number),
}

/// A figure, and the range in which another capture of the same traffic would have it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Number {
    pub value: f64,
    pub low: f64,
    pub high: f64,
    pub events: Option<u64>,
}

/// Ranges differ if one starts at this multiple of where the other ends.
const MIN_FACTOR: f64 = 1.2;
/// Half the width of a range, in standard deviations.
const DEVIATIONS: f64 = 2.0;
/// Fewer events have no typical value, and a shorter time has no rate.
const MIN_EVENTS: u64 = 5;
const MIN_SECONDS: f64 = 1.0;

impl Unit {
    /// Added to both figures, so that 1 ms and 3 ms aren't as far apart as 1 s and 3 s.
    fn floor(self) -> f64 {
        match self {
            Self::Milliseconds => 25.0,
            Self::Share => 0.25,
            _ => 0.0,
        }
    }
}

/// How much two readings differ, up to 1. `None` if they are equal, or within noise.
pub(super) fn distance(readings: &[Reading; 2], unit: Unit) -> Option<f64> {
    match readings {
        [Reading::Set(one), Reading::Set(other)] => {
            let common = one.items.iter().filter(|(key, _)| other.contains(key)).count();
            let lacks = |own: &Set, other: &Set| own.is_complete && common < other.items.len();
            (common == 0 || lacks(one, other) || lacks(other, one))
                .then(|| 1.0 - common as f64 / (one.items.len() + other.items.len() - common).max(1) as f64)
        }
        [Reading::Number(one), Reading::Number(other)] => {
            let (less, more) = if one.value < other.value { (one, other) } else { (other, one) };
            // Ages are negative if a clock is ahead. Only what is beyond the noise counts for the size.
            let factor = 1.0 + (more.low - less.high) / (less.high.abs().min(more.low.abs()) + unit.floor());
            (factor >= MIN_FACTOR).then(|| 1.0 - 1.0 / factor)
        }
        _ => None,
    }
}

impl Value {
    /// `None` without items.
    pub(super) fn set(items: impl IntoIterator<Item = (String, serde_json::Value)>, is_complete: bool) -> Option<Self> {
        // Texts may be shortened.
        let set = Set::new(items.into_iter().map(|item| (item.1.to_string(), item)), is_complete);
        (!set.items.is_empty()).then_some(Self::Set(set))
    }

    pub(super) fn exactly<T: ToString + Into<serde_json::Value>>(items: impl IntoIterator<Item = T>) -> Option<Self> {
        Self::set(items.into_iter().map(|item| (item.to_string(), item.into())), true)
    }

    pub(super) fn rate(amount: u64, events: u64) -> Self {
        Self::Rate { amount: amount as f64, events, initial: 0 }
    }

    pub(super) fn count(events: u64, initial: u64) -> Self {
        Self::Rate { amount: events as f64, events, initial: initial.min(events) }
    }

    pub(super) fn mean(sum: u64, count: u64, events: u64) -> Self {
        Self::Ratio { part: sum as f64, whole: count as f64, doubt: 0.0, events }
    }

    pub(super) fn median(times: &Times<impl Nanoseconds>) -> Self {
        let values = times.values().map(|(time, count)| (time.nanoseconds() as f64 / 1e6, count)).collect();
        Self::Median { values, events: times.count }
    }

    /// The same fact of several instances.
    pub(super) fn sum(&self, others: &[&Self]) -> Self {
        let mut sum = self.clone();
        for other in others {
            sum.absorb(other);
        }
        match sum {
            Self::Set(set) if !others.is_empty() => {
                Self::Set(Set::new(Arc::unwrap_or_clone(set.items), set.is_complete))
            }
            _ => sum,
        }
    }

    /// Leaves a set unsorted.
    fn absorb(&mut self, other: &Self) {
        match (self, other) {
            (Self::Set(own), Self::Set(other)) => {
                Arc::make_mut(&mut own.items).extend_from_slice(&other.items);
                own.is_complete &= other.is_complete;
            }
            (Self::Rate { amount, events, initial }, Self::Rate { amount: a, events: e, initial: i }) => {
                (*amount, *events, *initial) = (*amount + a, *events + e, *initial + i);
            }
            (Self::Ratio { part, whole, doubt, events }, Self::Ratio { part: p, whole: w, doubt: d, events: e }) => {
                (*part, *whole, *doubt, *events) = (*part + p, *whole + w, *doubt + d, *events + e);
            }
            (Self::Median { values, events }, Self::Median { values: more, events: count }) => {
                values.extend(more);
                *events += count;
            }
            (Self::Timer(own), Self::Timer(more)) => own.extend(more),
            _ => {}
        }
    }

    /// `None` if too little was seen. The value in the `other` capture says how large an event would have been.
    pub(super) fn read(&self, period: Period, other: &Self) -> Option<Reading> {
        let number = |[low, value, high]: [f64; 3], events| Some(Reading::Number(Number { value, low, high, events }));
        match *self {
            Self::Set(ref set) => Some(Reading::Set(set.clone())),
            Self::Rate { amount, events, initial } if period.whole >= MIN_SECONDS => {
                // The root of a Poisson count has a standard deviation of a half.
                let bound = |count: u64, sign: f64| ((count as f64).sqrt() + sign * DEVIATIONS / 2.0).max(0.0).powi(2);
                let each = self.per_event().or(other.per_event())?;
                let low = bound(events - initial, -1.0) * each / period.whole;
                let high = bound(events + 1, 1.0) * each / period.working.max(f64::EPSILON);
                number([low, amount / period.whole, high], Some(events))
            }
            Self::Ratio { part, whole, doubt, events } if events >= MIN_EVENTS && whole > 0.0 => {
                let error = doubt + part * DEVIATIONS / 2.0 / (events as f64).sqrt();
                number([(part - error).max(0.0), part, part + error].map(|bound| bound / whole), Some(events))
            }
            Self::Median { ref values, events } if events >= MIN_EVENTS => {
                // Slow responses come in runs, so any number of them only narrows it to the quartiles.
                let error = (DEVIATIONS / 2.0 / (events as f64).sqrt()).max(0.25);
                #[expect(clippy::cast_sign_loss, reason = "a rank below the first stands for the first")]
                let [low, high] = [0.5 - error, 0.5 + error].map(|share| (share * events as f64).ceil() as u64);
                number(values_at_ranks(values.clone(), [low, rank(events, 50), high]), Some(events))
            }
            Self::Timer(ref values) => {
                let ranks = [0, 50, 100].map(|percent| rank(values.len() as u64, percent));
                number(values_at_ranks(values.iter().map(|value| (*value, 1)).collect(), ranks), None)
            }
            _ => None,
        }
    }

    fn per_event(&self) -> Option<f64> {
        if let Self::Rate { amount, events: events @ 1.., .. } = *self { Some(amount / events as f64) } else { None }
    }
}

fn values_at_ranks(mut histogram: Vec<(f64, u64)>, ranks: [u64; 3]) -> [f64; 3] {
    histogram.sort_by(|(one, _), (other, _)| one.total_cmp(other));
    ranks.map(|rank| value_at_rank(histogram.iter().copied(), rank).unwrap_or(0.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn differ(one: &Value, other: &Value, seconds: [f64; 2], unit: Unit) -> bool {
        let [before, after] = seconds.map(|whole| Period { whole, working: whole });
        one.read(before, other).zip(other.read(after, one)).and_then(|both| distance(&both.into(), unit)).is_some()
    }

    #[test]
    fn rates_need_enough_events() {
        for (before, after, initial, seconds, differs) in [
            (100, 1000, 0, [10.0, 100.0], false),
            (100, 100, 0, [10.0, 100.0], true),
            (1, 6, 0, [10.0, 10.0], false),
            (0, 20, 0, [10.0, 10.0], true),
            (0, 20, 0, [10.0, 600.0], false),
            (30, 30, 30, [2.0, 600.0], false),
            (1_000_000, 1_100_000, 0, [10.0, 10.0], false),
        ] {
            let [one, other] = [before, after].map(|count| Value::count(count, initial));
            assert_eq!(differ(&one, &other, seconds, Unit::PerSecond), differs, "{before} {after} {seconds:?}");
        }
    }

    #[test]
    fn times_have_a_tolerance() {
        for (before, after, differs) in [
            (1.0, 5.0, false),
            (5.0, 20.0, true),
            (3000.0, 3400.0, false),
            (-900.0, -950.0, false),
            (-900.0, 5.0, true),
        ] {
            let [one, other] = [before, after].map(|time| Value::Timer(vec![time]));
            assert_eq!(differ(&one, &other, [0.0; 2], Unit::Milliseconds), differs, "{before} {after}");
        }
    }

    #[test]
    fn only_complete_sets_lack_items() {
        let set = |items: &[u8], is_complete| {
            Value::set(items.iter().map(|item| (item.to_string(), (*item).into())), is_complete).unwrap()
        };
        let differs = |other| differ(&set(&[1, 2], true), &other, [0.0; 2], Unit::None);
        assert_eq!([set(&[1], false), set(&[1], true), set(&[3], false)].map(differs), [false, true, true]);
    }
}
