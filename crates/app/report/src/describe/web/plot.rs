//! The written, fetched and committed offsets of a topic over time, each summed over its partitions.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_base::units::amount;
use kafkascope_models::model::Point;
use kafkascope_models::scene::{Flow, Inflow, Outflow, Progress, Stage};

use crate::describe::facts::Facts;
use crate::describe::tables::cells;
use crate::wording::joined;

// The size of a plot, and the distance between its samples, in the units of the picture.
const WIDTH: i64 = 300;
const HEIGHT: i64 = 100;
const STEP: usize = 3;

#[derive(Debug)]
pub(super) struct Plot {
    pub topic: String,
    /// The consumer, and the number of partitions that are summed up.
    pub about: String,
    pub is_marked: bool,
    /// The CSS class and the SVG points of each line.
    pub lines: Vec<(&'static str, String)>,
    /// What the height and the width stand for.
    pub height: String,
    pub width: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Curve {
    Written,
    Fetched,
    Committed,
}

/// The offsets of one partition over time.
#[derive(Default)]
struct Tracks {
    written: Vec<Point>,
    fetched: Vec<Point>,
    committed: Vec<Point>,
}

/// One curve, summed over the partitions.
struct Series {
    curve: Curve,
    samples: Vec<Sample>,
    /// Where the capture first shows the curve. It isn't drawn before.
    first_x: i64,
}

struct Sample {
    x: i64,
    sum: i64,
}

impl Plot {
    /// `None` if no offsets are known.
    pub(super) fn of_writes(facts: &Facts<'_>, flow: &Flow<'_>) -> Option<Self> {
        let written = flow.partitions.iter().filter_map(log_ends);
        let partitions: Vec<_> = written.map(|written| Tracks { written, ..Tracks::default() }).collect();
        Self::new(facts, flow, &partitions)
    }

    pub(super) fn of_reader(facts: &Facts<'_>, flow: &Flow<'_>, reader: &Outflow<'_>) -> Option<Self> {
        // Sums can only be compared if they are over the same partitions, so only the best known ones count.
        let known_stages = |progress: &Progress<'_>| {
            [Stage::Fetched, Stage::Committed].map(|stage| !progress.points(stage).is_empty())
        };
        let best = reader.comparable().map(known_stages).max()?;
        let best_known = reader.comparable().filter(|progress| known_stages(progress) == best);
        let partitions: Vec<_> = best_known.map(|progress| Tracks::of_reader(flow, progress)).collect();

        let mut plot = Self::new(facts, flow, &partitions)?;
        plot.about = joined([Some(cells::reader(facts, reader).text().to_owned()), Some(plot.about)]);
        plot.is_marked = facts.marks.has_reader(flow.topic, reader);
        Some(plot)
    }

    fn new(facts: &Facts<'_>, flow: &Flow<'_>, partitions: &[Tracks]) -> Option<Self> {
        let (start, _) = facts.flows.period;
        let length = facts.flows.duration().max(Duration::NANOSECOND);
        let curves = [Curve::Written, Curve::Fetched, Curve::Committed].into_iter();
        let all: Vec<Series> = curves.filter_map(|curve| Series::new(curve, partitions, start, length)).collect();
        let sums = || all.iter().flat_map(|series| &series.samples).map(|sample| sample.sum);
        let lowest = sums().min()?;
        let range = sums().max()?.saturating_sub(lowest);
        Some(Self {
            topic: facts.names.topic_label(flow.topic),
            about: amount(partitions.len() as u64, "partition"),
            is_marked: facts.marks.topics.contains(&flow.topic),
            lines: all.iter().map(|series| (series.curve.class(), series.svg_points(lowest, range))).collect(),
            height: amount(range.unsigned_abs(), "offset"),
            width: length,
        })
    }
}

impl Curve {
    fn class(self) -> &'static str {
        match self {
            Self::Written => "written",
            Self::Fetched => "fetched",
            Self::Committed => "committed",
        }
    }
}

impl Series {
    /// `None` if no partition has the curve.
    fn new(curve: Curve, partitions: &[Tracks], start: Time, length: Duration) -> Option<Self> {
        let first_points = partitions.iter().filter_map(|tracks| tracks.points(curve).first());
        let first_time = first_points.map(|point| point.time).min()?;
        let mut samples = Vec::new();
        for x in (0..=WIDTH).step_by(STEP) {
            let time = start.after(rescale(x, WIDTH, length.nanoseconds()));
            let offsets = partitions.iter().filter_map(|tracks| tracks.offset_at(curve, time));
            samples.push(Sample { x, sum: offsets.fold(0, i64::saturating_add) });
        }
        Some(Self { curve, samples, first_x: rescale(first_time.since(start), length.nanoseconds(), WIDTH) })
    }

    fn svg_points(&self, lowest: i64, range: i64) -> String {
        let y = |sum: i64| HEIGHT - rescale(sum.saturating_sub(lowest), range.max(1), HEIGHT);
        let drawn = self.samples.iter().filter(|sample| sample.x >= self.first_x);
        drawn.map(|sample| format!("{},{}", sample.x, y(sample.sum))).collect::<Vec<_>>().join(" ")
    }
}

impl Tracks {
    fn of_reader(flow: &Flow<'_>, progress: &Progress<'_>) -> Self {
        let (_, number) = progress.place;
        let mut fetched = progress.points(Stage::Fetched).to_vec();
        if !fetched.is_empty()
            && let Some(start) = progress.start()
        {
            fetched.insert(0, start);
        }
        let written = flow.partition(number).and_then(log_ends).unwrap_or_default();
        Self { written, fetched, committed: progress.points(Stage::Committed).to_vec() }
    }

    fn points(&self, curve: Curve) -> &[Point] {
        match curve {
            Curve::Written => &self.written,
            Curve::Fetched => &self.fetched,
            Curve::Committed => &self.committed,
        }
    }

    /// The last known offset at a time. Before a curve begins, its first offset stands in, so that sums don't jump.
    fn offset_at(&self, curve: Curve, time: Time) -> Option<i64> {
        let points = self.points(curve);
        let offset = last_until(points, time).or(points.first())?.offset.get();
        if curve != Curve::Written {
            return Some(offset);
        }
        // Each curve is sampled at other times, so a reader may know a later end of the log.
        let end_by = |points| {
            let point = last_until(points, time)?;
            Some(point.offset.get().saturating_add(point.lag()?))
        };
        Some(offset).max(end_by(&self.fetched)).max(end_by(&self.committed))
    }
}

fn log_ends(inflow: &Inflow<'_>) -> Option<Vec<Point>> {
    Some(inflow.partition?.ends.points().collect())
}

fn last_until(points: &[Point], time: Time) -> Option<&Point> {
    points.get(points.partition_point(|point| point.time <= time).checked_sub(1)?)
}

/// Converts a part of one length into the same part of another.
fn rescale(part: i64, from: i64, to: i64) -> i64 {
    (i128::from(part) * i128::from(to) / i128::from(from)) as i64
}
