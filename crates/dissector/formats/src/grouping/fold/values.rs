//! What a value did: it was constant, took a few values, rose, or moved in a range.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use kafkascope_base::units;
use kafkascope_query::summary::outline::{Place, Sense};

use super::room::Room;

/// Values that are listed.
const FEW: usize = 3;
/// Different values that are counted.
const MAX_DISTINCT: usize = 64;
/// The same for the numbers of partitions, and for the partitions whose values are followed.
pub(super) const MAX_PARTITIONS: usize = 4096;
/// Runs of partition numbers that are listed.
const MAX_RUNS: usize = 6;
/// A value has to occur this often to be called the commonest, or to repeat.
const MIN_REPEATS: u64 = 5;
/// An offset that has moved stands still if it is repeated this many times as often as any before it.
const STANDSTILL_FACTOR: u64 = 3;

/// Different values, with how often each one occurred.
#[derive(Debug, Clone)]
struct Distinct<T> {
    /// Sorted. Once values were left out, the counts are lower bounds.
    counts: Vec<(T, u64)>,
    has_more: bool,
    /// The position of the value that the next one without room competes with.
    rival: usize,
}

impl<T> Default for Distinct<T> {
    fn default() -> Self {
        Self { counts: Vec::new(), has_more: false, rival: 0 }
    }
}

impl<T: Ord + Clone> Distinct<T> {
    /// `found` is the result of a binary search for the value.
    #[inline]
    fn add(&mut self, found: Result<usize, usize>, count: u64, make: impl FnOnce() -> Option<T>) {
        match found {
            Ok(position) => {
                if let Some((_, known)) = self.counts.get_mut(position) {
                    *known += count;
                }
            }
            Err(_) if self.has_more => {}
            Err(position) => match make() {
                Some(value) => self.counts.insert(position, (value, count)),
                None => self.has_more = true,
            },
        }
    }

    /// Lets a value without room compete with a counted one, so that a common value is found however late it appears.
    /// As in the algorithm of Misra and Gries, counts only fall below the true ones.
    fn compete(&mut self, position: usize, make: impl FnOnce() -> T) {
        self.rival = (self.rival + 1) % self.counts.len().max(1);
        let Some((_, count)) = self.counts.get_mut(self.rival) else { return };
        if *count > 1 {
            *count -= 1;
            return;
        }
        self.counts.remove(self.rival);
        self.counts.insert(position - usize::from(self.rival < position), (make(), 1));
    }

    fn absorb(&mut self, other: &Self, limit: usize) {
        let had_more = std::mem::take(&mut self.has_more);
        for (value, count) in &other.counts {
            let found = self.counts.binary_search_by(|(known, _)| known.cmp(value));
            let has_room = self.counts.len() < limit;
            self.add(found, *count, || has_room.then(|| value.clone()));
        }
        self.has_more |= had_more || other.has_more;
    }

    /// The value that makes up more than half of all.
    fn majority(&self, total: u64) -> Option<&T> {
        let common = self.counts.iter().find(|(_, count)| *count >= MIN_REPEATS && *count > total / 2);
        common.map(|(value, _)| value)
    }
}

/// The values of a text.
#[derive(Debug, Clone, Default)]
pub(super) struct Texts {
    total: u64,
    distinct: Distinct<Box<str>>,
}

/// The bytes that a text is assumed to take besides its characters.
const TEXT_OVERHEAD: usize = 64;

impl Texts {
    pub(super) fn add(&mut self, sense: Sense, text: &str, room: &mut Room) {
        self.total += 1;
        let known = self.distinct.counts.len();
        let found = self.distinct.counts.binary_search_by(|(known, _)| (**known).cmp(text));
        self.distinct.add(found, 1, || {
            let has_room = known < MAX_DISTINCT && room.take(text.len() + TEXT_OVERHEAD);
            (has_room || known == 0).then(|| text.into())
        });
        // Names stay, because notes and the comparison of clients look them up.
        if let Err(position) = found
            && sense == Sense::Plain
            && known == MAX_DISTINCT
        {
            self.distinct.compete(position, || text.into());
        }
    }

    pub(super) fn absorb(&mut self, other: &Self) {
        self.total += other.total;
        self.distinct.absorb(&other.distinct, MAX_DISTINCT);
    }

    /// Replaces the texts for which there is a new one.
    pub(super) fn rename(&mut self, mut new: impl FnMut(&str) -> Option<Box<str>>) {
        let mut counts = BTreeMap::new();
        for (text, count) in std::mem::take(&mut self.distinct.counts) {
            *counts.entry(new(&text).unwrap_or(text)).or_default() += count;
        }
        self.distinct.counts = counts.into_iter().collect();
    }

    pub(super) fn is_constant(&self) -> bool {
        self.distinct.counts.len() == 1 && !self.distinct.has_more
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &str> {
        self.distinct.counts.iter().map(|(text, _)| &**text)
    }

    /// Writes `a, b or c`, or the commonest ones and the number of the others: `a, b and 5 more topics`.
    pub(super) fn write(&self, out: &mut String, sense: Sense) {
        let count = self.distinct.counts.len();
        if sense == Sense::Member && count > 1 {
            let _ = write!(out, "ids ({}{count} different)", if self.distinct.has_more { "over " } else { "" });
            return;
        }
        self.write_each(out, sense, &str::to_owned);
    }

    /// Like [`Texts::write`], with a description in the place of each listed text.
    pub(super) fn write_each(&self, out: &mut String, sense: Sense, describe: &dyn Fn(&str) -> String) {
        let Distinct { counts, has_more, .. } = &self.distinct;
        let mut shown: Vec<&(Box<str>, u64)> = counts.iter().collect();
        if shown.len() > FEW || *has_more {
            shown.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
            shown.truncate(FEW - 1);
        }
        let mut items: Vec<String> = shown.iter().map(|(text, _)| describe(text)).collect();
        let others = counts.len() - shown.len();
        // Values that are lists themselves may overlap, so their number says little, and commas can't separate them.
        if self.iter().any(|text| text.contains(", ")) {
            if others > 0 || *has_more {
                items.push("others".to_owned());
            }
            return out.push_str(&items.join(" or "));
        }
        // A message has several topics, but only one value of most other fields.
        let (conjunction, noun) = if sense == Sense::Topic { ("and", "more topics") } else { ("or", "other values") };
        if *has_more {
            items.push(format!("over {others} {noun}"));
        } else if others > 0 {
            items.push(format!("{others} {noun}"));
        }
        out.push_str(&list(&items, conjunction));
    }

    /// The commonest of several values, unless they are names.
    pub(super) fn majority(&self, sense: Sense) -> Option<&str> {
        if sense != Sense::Plain || self.distinct.counts.len() <= FEW {
            return None;
        }
        self.distinct.majority(self.total).map(|text| &**text)
    }
}

/// How a number has moved.
#[derive(Debug, Clone, Copy, Default)]
struct Series {
    count: u64,
    last: i64,
    rises: u64,
    falls: u64,
    /// How often the last value has occurred in a row, and the most for any earlier value.
    run: u64,
    longest_run: u64,
    /// The positions of its first and its last value among those of all partitions.
    first_position: u64,
    last_position: u64,
}

impl Series {
    #[inline]
    fn add(&mut self, number: i64, position: u64) {
        if self.count == 0 {
            self.first_position = position;
        } else {
            self.rises += u64::from(number > self.last);
            self.falls += u64::from(number < self.last);
        }
        if number != self.last {
            self.longest_run = self.longest_run.max(std::mem::take(&mut self.run));
        }
        self.run += 1;
        self.count += 1;
        self.last = number;
        self.last_position = position;
    }

    /// Adds the series of another client.
    fn absorb(&mut self, other: Self) {
        self.count += other.count;
        self.rises += other.rises;
        self.falls += other.falls;
        self.last = self.last.max(other.last);
    }

    fn changes(self) -> u64 {
        self.rises + self.falls
    }

    /// `end` is the number of the values of all partitions.
    fn stands_still(self, end: u64) -> bool {
        let is_repeated = self.run >= MIN_REPEATS.max(self.longest_run.saturating_mul(STANDSTILL_FACTOR));
        is_repeated && (self.changes() == 0 || !self.has_ended(end))
    }

    /// Whether its partition no longer occurs, as when another member of the group has taken it over.
    fn has_ended(self, end: u64) -> bool {
        let usual_distance = (self.last_position - self.first_position).div_ceil(self.count.max(2) - 1);
        end - self.last_position > usual_distance.saturating_mul(MIN_REPEATS)
    }
}

/// The values of a number.
#[derive(Debug, Clone, Default)]
pub(super) struct Numbers {
    min: i64,
    max: i64,
    all: Series,
    distinct: Distinct<i64>,
    /// Offsets, leaders and the like can only be compared within a partition.
    places: BTreeMap<Place, Series>,
    has_more_places: bool,
    is_merged: bool,
    /// After a merge: the series that stood still for a single client.
    standstills: BTreeMap<Place, Series>,
}

impl Numbers {
    pub(super) fn add(&mut self, sense: Sense, number: i64, place: Option<Place>, room: &mut Room) {
        let is_first = self.all.count == 0;
        self.min = if is_first { number } else { self.min.min(number) };
        self.max = if is_first { number } else { self.max.max(number) };
        self.all.add(number, self.all.count);
        if let (Some(place), Sense::Offset | Sense::Plain) = (place, sense) {
            self.follow(place, number, room);
        }
        if matches!(sense, Sense::Bytes | Sense::Nanoseconds | Sense::Age | Sense::Offset) {
            return;
        }
        let known = self.distinct.counts.len();
        let found = self.distinct.counts.binary_search_by_key(&number, |(known, _)| *known);
        self.distinct.add(found, 1, || (is_first || known < limit(sense) && room.take(32)).then_some(number));
        if let Err(position) = found
            && sense != Sense::Partition
            && known == MAX_DISTINCT
        {
            self.distinct.compete(position, || number);
        }
    }

    fn follow(&mut self, place: Place, number: i64, room: &mut Room) {
        let position = self.all.count;
        if let Some(series) = self.places.get_mut(&place) {
            series.add(number, position);
        } else if self.places.len() < MAX_PARTITIONS && room.take(96) {
            self.places.entry(place).or_default().add(number, position);
        } else {
            self.has_more_places = true;
        }
    }

    pub(super) fn absorb(&mut self, other: &Self, sense: Sense) {
        if !self.is_merged {
            self.standstills = self.standstills().collect();
        }
        self.standstills.extend(other.standstills());
        self.min = self.min.min(other.min);
        self.max = self.max.max(other.max);
        self.all.absorb(other.all);
        self.distinct.absorb(&other.distinct, limit(sense));
        for (place, series) in &other.places {
            self.places.entry(*place).or_default().absorb(*series);
        }
        self.has_more_places |= other.has_more_places;
        self.is_merged = true;
    }

    /// If two series end up in one place, the later one goes on.
    pub(super) fn move_places(&mut self, new: &dyn Fn(Place) -> Place) {
        for by_place in [&mut self.places, &mut self.standstills] {
            let mut in_order: Vec<(Place, Series)> = std::mem::take(by_place).into_iter().collect();
            in_order.sort_by_key(|(_, series)| series.last_position);
            for (place, mut series) in in_order {
                if let Some(earlier) = by_place.remove(&new(place)) {
                    series.absorb(earlier);
                }
                by_place.insert(new(place), series);
            }
        }
    }

    pub(super) fn is_always(&self, number: i64) -> bool {
        self.min == number && self.max == number
    }

    pub(super) fn magnitude(&self) -> u64 {
        self.min.unsigned_abs().max(self.max.unsigned_abs())
    }

    /// How it has moved, within each partition if it belongs to one. `None` if that isn't known.
    fn movement(&self) -> Option<Series> {
        if self.has_more_places {
            return None;
        }
        if self.places.is_empty() {
            return Some(self.all);
        }
        let mut sum = Series::default();
        self.places.values().for_each(|series| sum.absorb(*series));
        Some(sum)
    }

    /// Whether it has risen, and has never fallen.
    fn is_rising(&self) -> bool {
        self.movement().is_some_and(|movement| movement.rises > 0 && movement.falls == 0)
    }

    /// Whether all values are of one client and one partition.
    fn is_one_series(&self) -> bool {
        self.places.len() <= 1 && !self.is_merged
    }

    /// Whether its values are listed. Amounts are easier to read as a range.
    fn is_listed(&self, sense: Sense) -> bool {
        sense == Sense::Plain && (1..=FEW).contains(&self.distinct.counts.len()) && !self.distinct.has_more
    }

    /// Writes `7`, `1, 2 or 3` or `11 to 65`. Offsets come with their noun.
    pub(super) fn write(&self, out: &mut String, sense: Sense) {
        match sense {
            Sense::Partition => self.write_runs(out),
            Sense::Offset => self.write_offsets(out),
            _ if self.is_listed(sense) => {
                let values: Vec<String> = self.distinct.counts.iter().map(|(number, _)| number.to_string()).collect();
                out.push_str(&list(&values, "or"));
            }
            _ => write_range(out, sense, self.min, self.max),
        }
    }

    /// Words for ages of which some are negative: `dated 2 to 5 s in the future`.
    pub(super) fn future_dates(&self) -> Option<String> {
        if self.min >= 0 {
            return None;
        }
        let furthest = self.min.saturating_neg();
        if self.max > 0 {
            let (ahead, behind) = (text(Sense::Age, furthest), text(Sense::Age, self.max));
            return Some(format!("dated from {behind} in the past to {ahead} in the future"));
        }
        let mut range = String::new();
        write_range(&mut range, Sense::Age, self.max.saturating_neg(), furthest);
        Some(format!("dated {range} in the future"))
    }

    fn write_offsets(&self, out: &mut String) {
        if !self.is_rising() {
            self.write_offset_range(out);
        } else if self.is_one_series() {
            let _ = write!(out, "offset {} rising to {}", self.min, self.max);
        } else {
            // The lowest and the highest offset may belong to different partitions, so their distance means nothing.
            out.push_str("rising offsets");
        }
    }

    /// Writes offsets without saying in which order they came.
    pub(super) fn write_offset_range(&self, out: &mut String) {
        let Self { min, max, .. } = self;
        let _ = if min == max { write!(out, "offset {min}") } else { write!(out, "offsets between {min} and {max}") };
    }

    fn write_runs(&self, out: &mut String) {
        if self.distinct.has_more {
            let _ = write!(out, "over {} partitions", self.distinct.counts.len());
            return;
        }
        let numbers: Vec<i64> = self.distinct.counts.iter().map(|(number, _)| *number).collect();
        write_partitions(out, &numbers);
    }

    /// The value that makes up more than half of all, if the way in which they are written hides that.
    pub(super) fn majority(&self, sense: Sense) -> Option<String> {
        if self.min == self.max || self.is_listed(sense) {
            return None;
        }
        let common = *self.distinct.majority(self.all.count)?;
        if sense != Sense::Partition {
            return Some(text(sense, common));
        }
        // One of two partitions always has the majority.
        (self.distinct.counts.len() > 2).then(|| format!("partition {common}"))
    }

    /// How often the value of a partition has differed from its previous one. `None` for several clients, which would
    /// each count the same change.
    pub(super) fn changes(&self) -> Option<u64> {
        if self.is_merged || self.places.is_empty() {
            return None;
        }
        self.movement().map(Series::changes)
    }

    /// The partitions whose value has never changed, or has stopped changing.
    fn standstills(&self) -> impl Iterator<Item = (Place, Series)> {
        let places = if self.is_merged { &self.standstills } else { &self.places };
        let still = places.iter().filter(|(_, series)| self.is_merged || series.stands_still(self.all.count));
        still.map(|(place, series)| (*place, *series))
    }

    /// Names the partition whose offset was repeated most often in the end, if any offset has moved.
    pub(super) fn standstill(&self, name_of: &dyn Fn(Place) -> Option<String>) -> Option<String> {
        if self.movement()?.changes() == 0 {
            return None;
        }
        let (place, series) = self.standstills().max_by_key(|(_, series)| series.run)?;
        let repeats = units::text(units::grouped, series.run);
        let whose = if self.is_merged { " of one client" } else { "" };
        // Otherwise the one that is named would seem to be the only one.
        let others = if self.standstills().count() > 1 { "several stand still: " } else { "" };
        Some(format!("{others}the last {repeats} commits{whose} for {} were all {}", name_of(place)?, series.last))
    }
}

/// Joins items as in `a, b or c`.
pub(super) fn list(items: &[String], conjunction: &str) -> String {
    match items {
        [] => String::new(),
        [only] => only.clone(),
        [others @ .., last] => format!("{} {conjunction} {last}", others.join(", ")),
    }
}

/// Writes ascending numbers as `0-2,5`.
pub(super) fn write_partitions(out: &mut String, numbers: &[i64]) {
    let runs = numbers.chunk_by(|number, next| number.checked_add(1) == Some(*next));
    if runs.clone().count() > MAX_RUNS {
        let _ = write!(out, "{} partitions", numbers.len());
        return;
    }
    for (position, run) in runs.enumerate() {
        out.push_str(if position > 0 { "," } else { "" });
        let _ = match run {
            [first, last] => write!(out, "{first},{last}"),
            [first, .., last] => write!(out, "{first}-{last}"),
            [only] => write!(out, "{only}"),
            [] => Ok(()),
        };
    }
}

fn limit(sense: Sense) -> usize {
    if sense == Sense::Partition { MAX_PARTITIONS } else { MAX_DISTINCT }
}

pub(super) fn text(sense: Sense, number: i64) -> String {
    match sense {
        Sense::Count => units::text(units::grouped, number.unsigned_abs()),
        Sense::Bytes => units::text(units::bytes, number.unsigned_abs()),
        Sense::Nanoseconds => units::brief(number),
        Sense::Age => units::text(units::milliseconds, number),
        Sense::Timestamp => units::text(units::time, number),
        _ => number.to_string(),
    }
}

/// Writes two values, and their unit only once if it is the same.
fn write_range(out: &mut String, sense: Sense, first: i64, last: i64) {
    let first = text(sense, first);
    let last = text(sense, last);
    if first == last {
        return out.push_str(&first);
    }
    let first = match (first.split_once(' '), last.split_once(' ')) {
        (Some((number, unit)), Some((_, last_unit))) if unit == last_unit && !unit.contains(' ') => number,
        _ => &first,
    };
    out.extend([first, " to ", &last]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_negative_age_is_a_date_in_the_future() {
        let dates = |ages: [i64; 2]| {
            let mut numbers = Numbers::default();
            for age in ages {
                numbers.add(Sense::Age, age, None, &mut Room::default());
            }
            numbers.future_dates()
        };
        assert_eq!(dates([0, 5000]), None);
        assert_eq!(dates([-5000, -2000]).unwrap(), "dated 2 to 5 s in the future");
        assert_eq!(dates([-5000, 2000]).unwrap(), "dated from 2 s in the past to 5 s in the future");
    }

    /// Each value comes with its partition.
    fn described(sense: Sense, values: impl IntoIterator<Item = (i64, i64)>) -> String {
        let mut numbers = Numbers::default();
        for (partition, number) in values {
            numbers.add(sense, number, Some(Place { topic: 0, partition, generation: 0 }), &mut Room::default());
        }
        let mut text = String::new();
        numbers.write(&mut text, sense);
        let majority = numbers.majority(sense).map(|common| format!("mostly {common}"));
        let standstill = numbers.standstill(&|place| Some(format!("[{}]", place.partition)));
        [Some(text), majority, standstill].into_iter().flatten().collect::<Vec<_>>().join("; ")
    }

    fn of_one(sense: Sense, values: &[i64]) -> String {
        described(sense, values.iter().map(|number| (0, *number)))
    }

    #[test]
    fn numbers_are_constant_few_rising_or_a_range() {
        assert_eq!(of_one(Sense::Count, &[5, 5]), "5");
        assert_eq!(of_one(Sense::Count, &[2000, 1, 2000]), "1 to 2,000");
        assert_eq!(of_one(Sense::Offset, &[34, 34, 50, 86]), "offset 34 rising to 86");
        assert_eq!(of_one(Sense::Offset, &[34, 90, 50, 86]), "offsets between 34 and 90");
        assert_eq!(of_one(Sense::Count, &[9, 2, 2, 2, 2, 2, 1, 7]), "1 to 9; mostly 2");
        assert_eq!(of_one(Sense::Bytes, &[2048, 1024, 1500]), "1.0 to 2.0 KiB");
        assert_eq!(of_one(Sense::Bytes, &[2048, 100]), "100 B to 2.0 KiB");
        assert_eq!(of_one(Sense::Partition, &[7, 2, 0, 1, 9, 10]), "0-2,7,9,10");
    }

    #[test]
    fn offsets_are_compared_within_their_partition() {
        let moving = (0..10).flat_map(|step| [(0, 500 + step), (1, 22), (2, step)]);
        assert_eq!(described(Sense::Offset, moving), "rising offsets; the last 10 commits for [1] were all 22");
        assert_eq!(described(Sense::Offset, [(0, 5), (1, 9), (0, 5), (1, 9)]), "offsets between 5 and 9");
        assert_eq!(described(Sense::Plain, [(0, 1), (1, 2), (0, 2), (1, 2)]), "1 or 2");
    }

    #[test]
    fn partition_that_stops_in_the_middle_is_named() {
        let offsets = (0..200).flat_map(|step| [(0, 10 * step), (1, 10 * step.min(5))]);
        assert_eq!(described(Sense::Offset, offsets), "rising offsets; the last 195 commits for [1] were all 50");
        let alone: Vec<i64> = (0..400).map(|step| step.min(70)).collect();
        assert_eq!(of_one(Sense::Offset, &alone), "offset 0 rising to 70; the last 330 commits for [0] were all 70");
        // This one is taken away while it waits for records.
        let both = (0..20).flat_map(|step| [(0, step), (1, step.min(10))]);
        assert_eq!(described(Sense::Offset, both.chain((20..40).map(|step| (0, step)))), "rising offsets");
        // This one has always paused for as long.
        let rhythm: Vec<i64> = (0..100).map(|step| step / 10).collect();
        assert_eq!(of_one(Sense::Offset, &rhythm), "offset 0 rising to 9");
    }

    #[test]
    fn lists_are_not_counted_as_values() {
        let mut texts = Texts::default();
        for keys in ["a", "a", "a", "a, b", "a, b", "b", "b, c"] {
            texts.add(Sense::Plain, keys, &mut Room::default());
        }
        let mut text = String::new();
        texts.write(&mut text, Sense::Plain);
        assert_eq!(text, "a or a, b or others");
    }

    #[test]
    fn many_texts_take_limited_memory_and_say_so() {
        let mut texts = Texts::default();
        let mut room = Room::default();
        // The common one only appears when there is no room left.
        for number in 0..1000 {
            texts.add(Sense::Plain, &format!("key-{number}"), &mut room);
            if number >= 100 {
                texts.add(Sense::Plain, "hot", &mut room);
                texts.add(Sense::Plain, "hot", &mut room);
            }
        }
        let mut text = String::new();
        texts.write(&mut text, Sense::Plain);
        assert!(text.starts_with("hot, key-") && text.ends_with(" or over 62 other values"), "{text}");
        assert!(texts.iter().is_sorted());
        assert_eq!((texts.iter().count(), texts.majority(Sense::Plain)), (MAX_DISTINCT, Some("hot")));
    }
}
