//! Decides which of the repairs that fit deserve to be shown. Nearly any bytes fit after some change, and a wrong repair
//! leads away from the place where the decoder failed.
//!
//! Costs are in bits, so a margin of 10 means about a thousand times as likely. `tests/decoding/rates.rs` measures
//! the margins.

use super::deviation::UNUSUAL;
use super::{Kind, Mistake, Repair};
use crate::dissect::cost::is_padding;

/// Repairs whose costs differ by at most this much can't be told apart.
pub(super) const CLOSE: u32 = 6;
/// A repair that costs at most this much more than the best one may still be the right one.
pub(super) const PLAUSIBLE: u32 = 14;

/// A deviation that costs this much is no likelier than one that the search doesn't know.
const RARE: u32 = 13;
/// A sure repair is cheaper than all others by more than this.
const LEAD: u32 = 8;
const LEAD_OVER_TWO_STEPS: u32 = 2;
/// The [gain](Candidates::gain) that a sure repair needs. It includes the cost of the deviation, so it can be negative.
const MIN_GAIN: i64 = 8;
const MIN_GAIN_IF_COMMON: i64 = -6;
const MIN_GAIN_AT_FAULT: i64 = -12;

/// What a search has found.
#[derive(Debug, Clone, Default)]
pub(super) struct Candidates {
    /// All plausible repairs, the cheapest first. Those with two steps are never shown, but they cast doubt on the others.
    pub(super) repairs: Vec<Repair>,
    /// The cost without a repair: of the values that can be read, and of the remaining bytes as unknown data.
    pub(super) unrepaired: u32,
    /// The cost if all values are as they were meant, and only the bytes after them are surplus.
    pub(super) as_read: Option<u32>,
}

/// The repairs to show.
#[derive(Debug, Default)]
pub(super) struct Choice {
    pub(super) repairs: Vec<Repair>,
    /// There is one, and it can be stated instead of the fault.
    pub(super) is_sure: bool,
}

impl Candidates {
    /// For a repair that needs no search.
    pub(super) fn certain(repair: Option<Repair>) -> Self {
        Self { repairs: Vec::from_iter(repair), unrepaired: u32::MAX, as_read: None }
    }

    /// The repairs that are about as likely as the best one, and have the fewest steps among those.
    pub(super) fn likeliest(&self) -> impl Iterator<Item = &Repair> {
        let limit = self.repairs.first().map_or(0, |best| best.cost.saturating_add(CLOSE));
        let close = self.repairs.iter().filter(move |repair| repair.cost <= limit);
        let fewest_steps = close.clone().map(|repair| repair.mistakes.len()).min();
        close.filter(move |repair| Some(repair.mistakes.len()) == fewest_steps)
    }

    /// The likeliest repairs, unless they need several steps.
    pub(super) fn single_steps(&self, frame: &[u8]) -> Vec<Repair> {
        let mut repairs: Vec<Repair> = self.likeliest().filter(|repair| repair.is_one_step()).cloned().collect();
        if self.as_read.is_some() {
            prefer_as_read(&mut repairs, frame);
        }
        repairs
    }

    /// `symptom` is what the decoder has found.
    pub(super) fn choose(&self, symptom: &Mistake, frame: &[u8]) -> Choice {
        let repairs = self.single_steps(frame);
        let Some(best) = repairs.first() else { return Choice::default() };
        let is_at_symptom = best.is_at(symptom);
        let only_repeats_symptom = best.discards_data_at_end(frame);
        let is_worth_showing =
            if only_repeats_symptom { repairs.len() > 1 } else { is_at_symptom || self.is_supported(best) };
        if !is_worth_showing {
            return Choice::default();
        }
        let has_evidence = match best.prior {
            ..UNUSUAL => is_at_symptom || self.gain(best) >= MIN_GAIN_IF_COMMON,
            UNUSUAL..RARE => is_at_symptom && self.gain(best) >= MIN_GAIN_AT_FAULT || self.gain(best) >= MIN_GAIN,
            RARE.. => false,
        };
        let is_alone = self.contenders(best).count() == 1;
        Choice { is_sure: has_evidence && is_alone, repairs }
    }

    /// The best repair, and those that keep it from being sure.
    pub(super) fn contenders(&self, best: &Repair) -> impl Iterator<Item = &Repair> {
        // A field of another version can always be called missing or surplus, too.
        let usual = if best.versions.is_some() { CLOSE } else { LEAD };
        let best = best.cost;
        // A second step that changes little can be added to any repair.
        let lead = move |repair: &Repair| if repair.is_one_step() { usual } else { LEAD_OVER_TWO_STEPS };
        self.repairs.iter().filter(move |repair| repair.cost <= best.saturating_add(lead(repair)))
    }

    /// Whether more speaks for a repair than that it fits. Adding or removing bytes makes nearly anything fit.
    pub(super) fn is_supported(&self, repair: &Repair) -> bool {
        let is_off_by_one = repair.mistakes.iter().all(|mistake| mistake.kind == Kind::OffByOne);
        repair.prior < UNUSUAL || is_off_by_one || self.gain(repair) >= 0
    }

    /// By how much the repaired message is more plausible than the message with unknown data after the fault.
    fn gain(&self, repair: &Repair) -> i64 {
        i64::from(self.unrepaired) - i64::from(repair.cost)
    }

    /// Whether the best repair is far likelier than that the values are right, and only the bytes after them surplus.
    pub(super) fn rules_out_mere_surplus(&self) -> bool {
        let Some(best) = self.repairs.first() else { return false };
        self.as_read.is_none_or(|as_read| as_read > best.cost.saturating_add(LEAD))
    }
}

impl Repair {
    pub(super) fn is_one_step(&self) -> bool {
        self.mistakes.len() == 1
    }

    /// Whether it cuts off bytes other than zeros at the end. They may be values that an earlier mistake has pushed there.
    pub(super) fn discards_data_at_end(&self, frame: &[u8]) -> bool {
        let [(range, expected)] = self.edits.as_slice() else { return false };
        let rest = frame.get(range.start..).unwrap_or_default();
        expected.is_empty() && range.end == frame.len() && !is_padding(rest)
    }

    /// Whether it changes the very bytes that the decoder couldn't read, without explaining a field away.
    fn is_at(&self, symptom: &Mistake) -> bool {
        self.mistakes.iter().all(|mistake| match mistake.kind {
            Kind::SurplusField => mistake.span == symptom.span && mistake.path.starts_with(&symptom.path),
            _ => mistake.span.start == symptom.span.start,
        })
    }
}

/// A message that only has surplus bytes is accepted with the values that the receiver reads, and its sender was tested
/// against that. So of the repairs for the same bytes, the one that keeps the value there is the likeliest.
fn prefer_as_read(repairs: &mut [Repair], frame: &[u8]) {
    let Some((place, _)) = repairs.first().and_then(|repair| repair.edits.first()) else { return };
    let as_read = frame.get(place.start..).unwrap_or_default();
    let keeps_value = |repair: &Repair| {
        let Some((range, expected)) = repair.edits.first() else { return false };
        range == place && !expected.is_empty() && as_read.starts_with(expected)
    };
    let position = repairs.iter().position(keeps_value);
    if let Some(leading) = position.and_then(|position| repairs.get_mut(..=position)) {
        leading.rotate_right(1);
    }
}
