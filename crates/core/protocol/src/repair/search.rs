//! Finds the habits and versions with which bytes fit, and keeps the likeliest.

use arrayvec::ArrayVec;
use foldhash::HashSet;

use super::choice::PLAUSIBLE;
use super::deviation::{Deviation, Habit, Reach, Shape, UNUSUAL};
use super::walk::{Step, Target, Trace, walk};

const OTHER_VERSION: u32 = 5;
/// The added cost, in bits, of a deviation in one element only. An encoder writes all elements of an array alike.
const ONLY_ONCE: u32 = 5;
/// The added cost, in bits, of tagged fields that only the last element of an array has.
const ONLY_LAST: u32 = 3;
/// The added cost, in bits, of a second deviation. Most malformed messages have only one.
const SECOND: u32 = 4;
/// Nearly any bytes that are shorter fit after two changes.
const MIN_BYTES_FOR_TWO: usize = 12;
/// The failed attempts that are continued with a second deviation, and the fits that are kept.
const BEAM: usize = 8;
const MAX_FITS: usize = 64;

/// A layout and habits.
#[derive(Debug, Clone)]
pub(super) struct Attempt<'b, 'p> {
    pub(super) target: Target<'b, 'p>,
    pub(super) habits: ArrayVec<Habit, 2>,
    /// The cost of the mistakes themselves, and with the values that are read then.
    pub(super) prior: u32,
    pub(super) cost: u32,
}

impl<'b, 'p> Attempt<'b, 'p> {
    pub(super) fn new(target: Target<'b, 'p>, habits: ArrayVec<Habit, 2>, prior: u32) -> Self {
        Self { target, habits, prior, cost: prior }
    }

    pub(super) fn trace(&self, fuel: &mut u64) -> Trace<'p> {
        let mut trace = Trace::default();
        walk(&self.target, &self.habits, (u32::MAX, fuel), Some(&mut trace));
        trace
    }
}

struct Search<'f, 'b, 'p> {
    fuel: &'f mut u64,
    best: u32,
    fits: Vec<Attempt<'b, 'p>>,
    /// With their estimated costs for all bytes.
    beam: Vec<Attempt<'b, 'p>>,
}

/// Returns what fits, the likeliest first. `None` if the fuel doesn't last for trying each deviation on each field.
/// `others` are the other layouts, the nearest version first.
pub(super) fn search<'b, 'p>(
    target: Target<'b, 'p>,
    others: &[Target<'b, 'p>],
    fuel: &mut u64,
) -> Option<Vec<Attempt<'b, 'p>>> {
    let mut search = Search { fuel, best: u32::MAX, fits: Vec::new(), beam: Vec::new() };
    let plain = Attempt::new(target, ArrayVec::new(), 0);
    let steps = plain.trace(search.fuel).steps;
    for other in others {
        search.attempt(Attempt::new(*other, ArrayVec::new(), OTHER_VERSION));
    }
    search.everywhere(&plain, &steps, 0);
    if *search.fuel == 0 {
        return None;
    }
    search.once(&plain, &steps);
    let is_settled = search.fits.iter().any(|fit| fit.cost == search.best && fit.prior < UNUSUAL);
    if !is_settled && target.bytes.len() - target.start >= MIN_BYTES_FOR_TWO {
        for first in std::mem::take(&mut search.beam) {
            let Trace { steps, edits, .. } = first.trace(search.fuel);
            let from = edits.first().map_or(0, |edit| edit.range.end);
            search.everywhere(&Attempt { prior: first.prior + SECOND, ..first }, &steps, from);
        }
    }
    let Search { mut fits, best, .. } = search;
    fits.retain(|fit| fit.cost <= best.saturating_add(PLAUSIBLE));
    fits.sort_by_key(|fit| (fit.cost, fit.prior));
    Some(fits)
}

impl<'b, 'p> Search<'_, 'b, 'p> {
    /// Tries each deviation on all values of each field that first occurs from an offset on, and on all of each type.
    fn everywhere(&mut self, base: &Attempt<'b, 'p>, steps: &[Step<'p>], from: usize) {
        let (mut sites, mut wide) = (HashSet::default(), Vec::new());
        for step in steps.iter().filter(|step| sites.insert(step.site) && step.offset >= from) {
            step.place.deviations(|deviation, cost| {
                self.extend(base, Habit { deviation, reach: Reach::Site(step.site) }, cost);
                if deviation == Deviation::NoTags && step.in_array {
                    self.extend(base, Habit { deviation, reach: Reach::AllButLast(step.site) }, cost + ONLY_LAST);
                    let everywhere = Habit { deviation, reach: Reach::BetweenElements };
                    if !wide.contains(&everywhere) {
                        wide.push(everywhere);
                        self.extend(base, everywhere, cost + ONLY_LAST + 1);
                    }
                }
                let reaches: &[Reach] = match (deviation, step.place.shape) {
                    _ if step.place.in_header => &[],
                    (Deviation::Swapped | Deviation::Written(_) | Deviation::Null, Shape::Sized { .. }) => {
                        &[Reach::Shape(step.place.shape), Reach::Lengths]
                    }
                    (Deviation::NoTags | Deviation::SurplusTags, Shape::End { .. }) if !step.place.is_top => {
                        &[Reach::Shape(step.place.shape), Reach::Nested(step.place.shape)]
                    }
                    (Deviation::SurplusTags, _) if step.place.is_element => &[Reach::Nested(step.place.shape)],
                    (Deviation::FixedNull(_) | Deviation::Characters, _)
                    | (
                        Deviation::NoTags | Deviation::NoTagSizes | Deviation::Written(_) | Deviation::SurplusTags,
                        Shape::End { .. },
                    ) => &[Reach::Shape(step.place.shape)],
                    _ => &[],
                };
                for habit in reaches.iter().map(|reach| Habit { deviation, reach: *reach }) {
                    if !wide.contains(&habit) {
                        wide.push(habit);
                        self.extend(base, habit, cost + 1);
                    }
                }
            });
        }
    }

    /// Tries each deviation on single elements. The mistake is usually just before the place where reading failed.
    fn once(&mut self, base: &Attempt<'b, 'p>, steps: &[Step<'p>]) {
        for (number, step) in steps.iter().enumerate().rev().filter(|(_, step)| step.in_array) {
            if *self.fuel == 0 {
                return;
            }
            let reach = Reach::Once(number as u32);
            step.place.deviations(|deviation, cost| self.extend(base, Habit { deviation, reach }, cost + ONLY_ONCE));
        }
    }

    fn extend(&mut self, base: &Attempt<'b, 'p>, habit: Habit, cost: u32) {
        let mut habits = base.habits.clone();
        if habits.try_push(habit).is_ok() {
            self.attempt(Attempt::new(base.target, habits, base.prior + cost));
        }
    }

    fn attempt(&mut self, mut attempt: Attempt<'b, 'p>) {
        let Some(limit) = self.best.saturating_add(PLAUSIBLE).checked_sub(attempt.prior) else { return };
        let outcome = walk(&attempt.target, &attempt.habits, (limit, self.fuel), None);
        attempt.cost = attempt.prior.saturating_add(outcome.cost);
        if !outcome.is_used {
            return;
        }
        if outcome.fits {
            self.best = self.best.min(attempt.cost);
            keep(&mut self.fits, attempt, MAX_FITS);
        } else {
            let unread = (attempt.target.bytes.len() - outcome.end).min(1 << 27) as u32;
            attempt.cost = attempt.cost.saturating_add(unread * 10);
            keep(&mut self.beam, attempt, BEAM);
        }
    }
}

/// Inserts an attempt into a list of the cheapest.
fn keep<'b, 'p>(list: &mut Vec<Attempt<'b, 'p>>, attempt: Attempt<'b, 'p>, limit: usize) {
    let position = list.partition_point(|known| known.cost <= attempt.cost);
    if position < limit {
        list.truncate(limit - 1);
        list.insert(position, attempt);
    }
}
