//! Decides which exchanges of one client and API differ too much to share a line. Durations are in nanoseconds.
//!
//! The criteria are ratios, so they need no knowledge of the application.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use foldhash::HashMap;
use kafkascope_base::percentile::upper_percentile;
use kafkascope_base::time::Time;
use kafkascope_traffic::stream::ConnectionId;

use super::key::{Fate, LineKey, Outcome, Variant};
use super::sample::Sample;

/// With more subjects than this, or with rare ones, all share their lines.
const MAX_SUBJECTS: usize = 3;
const MIN_PER_SUBJECT: usize = 5;
/// Exchanges that it takes to say what is usual.
const MIN_USUAL: usize = 8;
/// By this factor, an outlier exceeds the median, and a pause the mean gap.
const OUTLIER: i64 = 10;
/// By this factor, the medians of phases or brokers differ.
const CHANGE: i64 = 4;
/// Smaller differences don't count, whatever their ratio.
const MIN_SLOW: i64 = 500 * Time::MILLISECOND;
const MIN_DELAY: i64 = 10 * Time::MILLISECOND;
const MIN_PAUSE: i64 = 5 * Time::SECOND;
const MIN_PHASE: i64 = 3 * Time::SECOND;
const MIN_LARGE_RECORDS: i64 = 100;
const MIN_LARGE_BYTES: i64 = 100_000;
/// More pauses than this are a rhythm, and not a change.
const MAX_PAUSES: usize = 2;
/// Each search for a change is followed by one on both of its sides.
const CHANGE_DEPTH: u32 = 2;

/// Completes the keys of the exchanges of one client and API, which are in the order of their requests. `phases` has the
/// number of earlier changes for each subject.
pub(super) fn split(samples: &mut [&mut Sample], phases: &mut BTreeMap<u64, u32>) {
    assign_subjects(samples);
    samples.sort_by_key(|sample| sample.key.subject);
    for samples in samples.chunk_by_mut(|one, next| one.key.subject == next.key.subject) {
        let Some(subject) = samples.first().map(|sample| sample.key.subject) else { continue };
        note_pauses(samples);
        let earlier = phases.get(&subject).copied().unwrap_or(0);
        let changes = assign_phases(samples, earlier);
        if changes > 0 {
            phases.insert(subject, earlier + changes);
        }
    }
    join_responses_without_requests(samples);
    // One line is enough for the requests that are in flight when the capture ends.
    for sample in samples.iter_mut().filter(|sample| sample.key.outcome.fate == Fate::Cut) {
        sample.key = LineKey::new(sample.key.client, sample.key.action, sample.key.outcome);
    }
}

/// Topics and groups are one subject if any requests connect them, so the mix in each request doesn't matter.
fn assign_subjects(samples: &mut [&mut Sample]) {
    let mut subjects = Subjects::default();
    let first_names: Vec<Option<u64>> = samples.iter().map(|sample| subjects.connect(sample.names())).collect();
    let roots: Vec<Option<u64>> = first_names.into_iter().map(|name| Some(subjects.root(name?))).collect();
    let mut counts: HashMap<u64, usize> = HashMap::default();
    for root in roots.iter().flatten() {
        *counts.entry(*root).or_default() += 1;
    }
    if !(2..=MAX_SUBJECTS).contains(&counts.len()) || counts.values().any(|count| *count < MIN_PER_SUBJECT) {
        return;
    }
    // A request that names nothing continues the previous one on its connection.
    let mut previous = HashMap::default();
    for (sample, root) in samples.iter_mut().zip(roots) {
        let subject = previous.entry(sample.connection).or_insert(0);
        *subject = root.unwrap_or(*subject);
        sample.key.subject = *subject;
    }
}

/// Disjoint sets of names. The smallest name of each set is its root.
#[derive(Debug, Default)]
struct Subjects {
    parents: HashMap<u64, u64>,
}

impl Subjects {
    /// Joins the sets of some names, and returns one of them.
    fn connect(&mut self, mut names: impl Iterator<Item = u64>) -> Option<u64> {
        let mut previous = names.next()?;
        let mut root = self.root(previous);
        for name in names {
            if std::mem::replace(&mut previous, name) == name {
                continue;
            }
            let other = self.root(name);
            if other != root {
                self.parents.insert(root.max(other), root.min(other));
                root = root.min(other);
            }
        }
        Some(root)
    }

    fn root(&mut self, mut name: u64) -> u64 {
        while let Some(&parent) = self.parents.get(&name) {
            let Some(&grandparent) = self.parents.get(&parent) else { return parent };
            self.parents.insert(name, grandparent);
            name = grandparent;
        }
        name
    }
}

fn note_pauses(samples: &mut [&mut Sample]) {
    let mut previous = None;
    for sample in samples {
        let time = sample.at.time;
        sample.pause = previous.map_or(0, |previous| time.since(previous).max(0));
        previous = previous.max(Some(time));
    }
}

/// Returns the number of changes.
fn assign_phases(samples: &mut [&mut Sample], earlier: u32) -> u32 {
    mark_slow_brokers(samples);
    let changes = find_changes(samples);
    let mut start = 0;
    for (phase, end) in (earlier..).zip(changes.iter().copied().chain([samples.len()])) {
        let samples = samples.get_mut(start..end).unwrap_or_default();
        for sample in samples.iter_mut().filter(|sample| sample.key.is_routine()) {
            sample.key.variant = Variant::Phase(phase);
        }
        mark_outliers(samples);
        start = end;
    }
    changes.len() as u32
}

fn median(mut values: Vec<i64>) -> Option<i64> {
    if values.len() < MIN_USUAL {
        return None;
    }
    upper_percentile(&mut values, 50)
}

fn mark_slow_brokers(samples: &mut [&mut Sample]) {
    let mut delays: BTreeMap<SocketAddr, Vec<i64>> = BTreeMap::new();
    for sample in samples.iter().filter(|sample| sample.key.is_routine()) {
        delays.entry(sample.broker).or_default().extend(sample.delay());
    }
    let medians: BTreeMap<SocketAddr, i64> =
        delays.into_iter().filter_map(|(broker, delays)| Some((broker, median(delays)?))).collect();
    let Some(&best) = medians.values().min() else { return };
    let limit = best.max(MIN_DELAY).saturating_mul(CHANGE);
    for sample in samples.iter_mut().filter(|sample| sample.key.is_routine()) {
        if medians.get(&sample.broker).is_some_and(|median| *median > limit) {
            sample.key.variant = Variant::SlowBroker(sample.broker);
        }
    }
}

fn mark_outliers(samples: &mut [&mut Sample]) {
    // A request that is queued behind a slow one is just as slow for its client.
    mark_above(samples, Sample::unwanted_latency, MIN_SLOW, Variant::Slow);
    // The size of a fetch only reflects those of the writes, and how long the consumer was away.
    if samples.first().is_some_and(|sample| !sample.key.action.is_fetch()) {
        mark_above(samples, |sample| positive(sample.records()), MIN_LARGE_RECORDS, Variant::Large);
        mark_above(samples, |sample| positive(sample.record_bytes()), MIN_LARGE_BYTES, Variant::Large);
    }
}

fn positive(number: u64) -> Option<i64> {
    i64::try_from(number).ok().filter(|number| *number > 0)
}

fn mark_above(samples: &mut [&mut Sample], measure: fn(&Sample) -> Option<i64>, min: i64, variant: Variant) {
    let values = samples.iter().filter(|sample| sample.key.is_routine()).filter_map(|sample| measure(sample));
    let Some(median) = median(values.collect()) else { return };
    let limit = median.saturating_mul(OUTLIER).max(min);
    for sample in samples {
        if sample.key.is_routine() && measure(sample).is_some_and(|value| value >= limit) {
            sample.key.variant = variant;
        }
    }
}

/// A value of an exchange, by which a change may show.
#[derive(Debug, Clone, Copy)]
struct Point {
    position: usize,
    time: Time,
    value: i64,
}

/// The positions at which a new phase starts.
fn find_changes(samples: &[&mut Sample]) -> Vec<usize> {
    if samples.len() < MIN_USUAL {
        return Vec::new();
    }
    let mut changes = Vec::new();
    let mut start = 0;
    for end in find_pauses(&gaps(samples)).into_iter().chain([samples.len()]) {
        if start > 0 {
            changes.push(start);
        }
        let between_pauses = samples.get(start..end).unwrap_or_default();
        changes.extend(find_changes_of_level(between_pauses).into_iter().map(|position| start + position));
        start = end;
    }
    changes
}

/// The positions at which the delay changes, or else the pace, or else the size of batches.
fn find_changes_of_level(samples: &[&mut Sample]) -> Vec<usize> {
    let points = |measure: &dyn Fn(&Sample) -> Option<i64>| -> Vec<Point> {
        let usual = samples.iter().enumerate().filter(|(_, sample)| sample.key.is_routine());
        usual
            .filter_map(|(position, sample)| Some(Point { position, time: sample.at.time, value: measure(sample)? }))
            .collect()
    };
    let changes = find_steps(&points(&|sample| Some(sample.delay()?.max(MIN_DELAY))));
    // What followers fetch, and how often, only reflects the writes.
    if !changes.is_empty() || samples.iter().any(|sample| sample.key.outcome.is_replication) {
        return changes;
    }
    let changes = find_steps(&gaps(samples));
    if !changes.is_empty() {
        return changes;
    }
    find_steps(&points(&|sample| positive(sample.record_bytes())))
}

/// The time before each exchange.
fn gaps(samples: &[&mut Sample]) -> Vec<Point> {
    let but_first = samples.iter().enumerate().skip(1);
    but_first.map(|(position, sample)| Point { position, time: sample.at.time, value: sample.pause.max(1) }).collect()
}

fn find_pauses(gaps: &[Point]) -> Vec<usize> {
    let long: Vec<&Point> = gaps.iter().filter(|gap| gap.value >= MIN_PAUSE).collect();
    let short = gaps.iter().filter(|gap| gap.value < MIN_PAUSE);
    let active = short.clone().fold(0_i64, |sum, gap| sum.saturating_add(gap.value));
    // Short bursts, such as those of a client that starts, have no pace to interrupt.
    if long.len() > MAX_PAUSES || active < MIN_PHASE {
        return Vec::new();
    }
    let mean = active / i64::try_from(short.clone().count()).unwrap_or(i64::MAX).max(1);
    let longest_other = short.map(|gap| gap.value).max().unwrap_or(0);
    let limit = mean.saturating_mul(OUTLIER).max(longest_other.saturating_mul(2));
    long.into_iter().filter(|gap| gap.value >= limit).map(|gap| gap.position).collect()
}

/// The positions of the exchanges at which the values change, by binary segmentation.
fn find_steps(points: &[Point]) -> Vec<usize> {
    let mut bounds = vec![0];
    add_candidates(points, 0, CHANGE_DEPTH, &mut bounds);
    bounds.push(points.len());
    // Without a candidate, its neighbors have other sides, so they are checked again.
    while let Some(weak) = bounds.array_windows().position(|&[start, change, end]| {
        !differ(points.get(start..change).unwrap_or_default(), points.get(change..end).unwrap_or_default())
    }) {
        bounds.remove(weak + 1);
    }
    bounds.iter().skip(1).filter_map(|start| Some(points.get(*start)?.position)).collect()
}

/// Adds positions among all points in ascending order. `offset` is that of the first of these points.
fn add_candidates(points: &[Point], offset: usize, depth: u32, candidates: &mut Vec<usize>) {
    if depth == 0 || !may_change(points) {
        return;
    }
    let Some((before, after)) = likeliest_change(points).and_then(|position| points.split_at_checked(position)) else {
        return;
    };
    add_candidates(before, offset, depth - 1, candidates);
    candidates.push(offset + before.len());
    add_candidates(after, offset + before.len(), depth - 1, candidates);
}

/// A quick test that spares most of the work.
fn may_change(points: &[Point]) -> bool {
    let values = points.iter().map(|point| point.value);
    let range = values.clone().min().zip(values.max());
    points.len() >= 2 * MIN_USUAL && range.is_some_and(|(min, max)| max >= min.saturating_mul(CHANGE))
}

/// The position that best separates small values from large ones, by their logarithms.
#[expect(clippy::cast_precision_loss, reason = "the position needn't be exact")]
fn likeliest_change(points: &[Point]) -> Option<usize> {
    let logarithm = |point: &Point| f64::from(point.value.max(1).ilog2());
    let total: f64 = points.iter().map(logarithm).sum();
    let count = points.len() as f64;
    let mut sum = 0.0;
    let mut best = None;
    let mut best_score = 0.0;
    for (before, point) in (1..).zip(points) {
        sum += logarithm(point);
        if before < MIN_USUAL || points.len() - before < MIN_USUAL {
            continue;
        }
        let share = before as f64 / count;
        let deviation = sum - total * share;
        let score = deviation * deviation / (share * (1.0 - share));
        if score > best_score {
            best_score = score;
            best = Some(before);
        }
    }
    best
}

/// Whether both last for a while, their means and medians differ by the factor of a change, and the middle halves of
/// their values don't overlap.
fn differ(one: &[Point], other: &[Point]) -> bool {
    let Some((one, other)) = Level::of(one).zip(Level::of(other)) else { return false };
    let (low, high) = if one.median < other.median { (one, other) } else { (other, one) };
    high.median >= low.median.saturating_mul(CHANGE)
        && high.mean >= low.mean.saturating_mul(CHANGE)
        && high.lower_quartile > low.upper_quartile
}

#[derive(Debug, Clone, Copy)]
struct Level {
    lower_quartile: i64,
    median: i64,
    upper_quartile: i64,
    mean: i64,
}

impl Level {
    fn of(points: &[Point]) -> Option<Self> {
        if points.last()?.time.since(points.first()?.time) < MIN_PHASE {
            return None;
        }
        let mut values: Vec<i64> = points.iter().map(|point| point.value).collect();
        let sum = values.iter().fold(0_i64, |sum, value| sum.saturating_add(*value));
        Some(Self {
            lower_quartile: upper_percentile(&mut values, 25)?,
            median: upper_percentile(&mut values, 50)?,
            upper_quartile: upper_percentile(&mut values, 75)?,
            mean: sum / i64::try_from(values.len()).ok()?,
        })
    }
}

/// Where the neighbor of an exchange is looked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Neighborhood {
    Connection(ConnectionId),
    AllConnections,
}

impl Neighborhood {
    /// The nearest comes first.
    fn around(sample: &Sample) -> [Self; 2] {
        [Self::Connection(sample.connection), Self::AllConnections]
    }
}

/// Moves each response whose request wasn't captured to the first line with such responses, preferably of its connection.
fn join_responses_without_requests(samples: &mut [&mut Sample]) {
    if samples.iter().all(|sample| sample.request.is_some()) {
        return;
    }
    let mut lines: HashMap<(Neighborhood, Outcome), LineKey> = HashMap::default();
    for sample in samples.iter().filter(|sample| sample.request.is_some()) {
        let key = sample.key;
        if !matches!(key.variant, Variant::Phase(_) | Variant::SlowBroker(_)) {
            continue;
        }
        for neighborhood in Neighborhood::around(sample) {
            lines.entry((neighborhood, key.outcome)).or_insert(key);
        }
    }
    for sample in samples.iter_mut().filter(|sample| sample.request.is_none()) {
        let mut neighborhoods = Neighborhood::around(sample).into_iter();
        if let Some(key) = neighborhoods.find_map(|neighborhood| lines.get(&(neighborhood, sample.key.outcome))) {
            sample.key = *key;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One value every second.
    fn changes(values: impl IntoIterator<Item = i64>) -> Vec<usize> {
        let times = (0..).map(|second| Time::default().after(second * Time::SECOND));
        let point = |(position, (value, time))| Point { position, time, value };
        let points: Vec<Point> = values.into_iter().zip(times).enumerate().map(point).collect();
        find_steps(&points)
    }

    #[test]
    fn finds_steps_and_episodes_but_not_noise() {
        let level = |value: i64, count: i64| (0..count).map(move |step| value + value * (step % 3) / 4);
        assert_eq!(changes(level(100, 50).chain(level(900, 30))), [50]);
        assert_eq!(changes(level(100, 50).chain(level(900, 20)).chain(level(100, 60))), [50, 70]);
        std::assert_matches!(changes(level(100, 50).chain(level(250, 50)))[..], []);
        std::assert_matches!(changes((0..100).map(|step| if step % 2 == 0 { 1 } else { 5000 }))[..], []);
    }

    #[test]
    fn requests_connect_their_topics() {
        let mut subjects = Subjects::default();
        for names in [&[5, 7][..], &[9], &[8, 3], &[7, 8]] {
            subjects.connect(names.iter().copied());
        }
        assert_eq!([3, 5, 7, 8, 9].map(|name| subjects.root(name)), [3, 3, 3, 3, 9]);
    }
}
