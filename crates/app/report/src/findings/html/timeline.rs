//! Requests, delay and errors over time, with the periods of events and findings.

use askama::Template;
use kafkascope_base::time::Time;
use kafkascope_base::units::{self, counted};
use kafkascope_formats::time_format::interval_label;
use kafkascope_models::stats::{Interval, Intervals, Table, round_lengths};
use kafkascope_query::zone::Zone;

const MAX_TICKS: i64 = 8;
/// Periods that are drawn in a lane. Later ones are joined to the last.
const MAX_MARKS: usize = 300;

/// A range of time, divided into intervals of a round length.
#[derive(Debug, Clone, Copy)]
struct Scale {
    /// Of an interval, in nanoseconds.
    length: i64,
    /// The number of the first interval, counted from 1970.
    first: i64,
    count: i64,
}

impl Scale {
    fn new((start, end): (Time, Time), length: i64) -> Self {
        let (start, end) = (start.nanoseconds(), end.max(start).nanoseconds());
        let first = start.div_euclid(length);
        Self { length, first, count: end.div_euclid(length) - first + 1 }
    }

    fn start_of(self, interval: i64) -> Time {
        Time::from_nanoseconds(interval.saturating_mul(self.length))
    }

    /// In hundredths of a percent of the width.
    fn position(self, time: Time) -> i128 {
        let since = i128::from(time.nanoseconds()) - i128::from(self.first) * i128::from(self.length);
        (since * WHOLE / (i128::from(self.count) * i128::from(self.length))).clamp(0, WHOLE)
    }
}

/// 100 percent.
const WHOLE: i128 = 10_000;

fn percent(hundredths: i128) -> String {
    format!("{}.{:02}%", hundredths / 100, hundredths % 100)
}

/// Something that lasted for a while.
#[derive(Debug)]
pub(crate) struct Period {
    /// Periods with the same name share a lane.
    pub(crate) name: &'static str,
    pub(crate) times: (Time, Time),
    /// Gives it its color.
    pub(crate) class: &'static str,
    /// Where the page says more about it.
    pub(crate) anchor: String,
    pub(crate) text: String,
}

#[derive(Debug, Template)]
#[template(path = "timeline.html", whitespace = "minimize")]
pub(crate) struct Timeline {
    plots: Vec<Plot>,
    lanes: Vec<Lane>,
    ticks: Vec<Tick>,
    interval: String,
    zone: String,
}

#[derive(Debug)]
struct Plot {
    name: &'static str,
    class: &'static str,
    /// The value of the highest bar.
    scale: String,
    bars: Vec<Bar>,
}

#[derive(Debug)]
struct Bar {
    x: String,
    y: String,
    width: String,
    title: String,
}

#[derive(Debug)]
struct Lane {
    name: &'static str,
    marks: Vec<Mark>,
}

#[derive(Debug)]
struct Mark {
    x: String,
    width: String,
    class: &'static str,
    anchor: String,
    title: String,
}

#[derive(Debug)]
struct Tick {
    position: String,
    label: String,
}

/// Name and class of a plot, its value in an interval, and the text of a value.
type Series = (&'static str, &'static str, fn(&Interval) -> u64, fn(u64) -> String);

static SERIES: [Series; 3] = [
    ("Requests", "requests", |interval| interval.traffic.requests, |count| counted(count, "request", "requests")),
    ("Max delay", "delay", |interval| interval.max_delay.unwrap_or(0).max(0).unsigned_abs(), delay),
    ("Errors", "errors", |interval| interval.traffic.errors, |count| counted(count, "response", "responses")),
];

fn delay(nanoseconds: u64) -> String {
    let mut text = String::new();
    units::latency(&mut text, nanoseconds.cast_signed());
    text
}

impl Timeline {
    pub(crate) fn new(times: (Time, Time), traffic: &Intervals, periods: &[Period], zone: &Zone) -> Self {
        let fitted = traffic.fitted(times);
        let (scale, intervals) = (Scale::new(times, fitted.length), &fitted.rows);
        let is_tick_length = |step: &i64| step % scale.length == 0 && scale.count / (step / scale.length) < MAX_TICKS;
        let step = round_lengths().find(is_tick_length).unwrap_or(scale.length);
        let tick = |number: i64| {
            let time = scale.start_of(number);
            let position = scale.position(time);
            // At the edges, a label would be cut off.
            let is_tick = time.nanoseconds() % step == 0 && (300..WHOLE - 300).contains(&position);
            is_tick.then(|| Tick { position: percent(position), label: interval_label(time, step, zone) })
        };
        let mut names: Vec<&'static str> = Vec::new();
        for period in periods {
            names.extend((!names.contains(&period.name)).then_some(period.name));
        }
        let has_messages = intervals.rows().next().is_some();
        let lane = |name| Lane { name, marks: marks(scale, periods.iter().filter(|period| period.name == name), zone) };
        Self {
            plots: SERIES.iter().filter(|_| has_messages).map(|series| plot(scale, intervals, series, zone)).collect(),
            lanes: names.into_iter().map(lane).collect(),
            ticks: (scale.first..).take(scale.count.unsigned_abs() as usize).filter_map(tick).collect(),
            interval: units::duration(scale.length),
            zone: zone.name().to_owned(),
        }
    }
}

fn plot(scale: Scale, intervals: &Table<i64, Interval>, &(name, class, value, text): &Series, zone: &Zone) -> Plot {
    let values =
        || intervals.rows().map(|(number, interval)| (*number, value(interval))).filter(|(_, value)| *value > 0);
    let highest = values().map(|(_, value)| value).max();
    let bar = |(number, value): (i64, u64)| {
        let start = scale.start_of(number);
        // The smallest value stays visible.
        let height = (i128::from(value) * WHOLE / i128::from(highest.unwrap_or(1))).max(250);
        Bar {
            x: percent(scale.position(start)),
            y: percent(WHOLE - height),
            width: percent(WHOLE * 9 / 10 / i128::from(scale.count)),
            title: format!("{}: {}", interval_label(start, scale.length, zone), text(value)),
        }
    };
    let scale = highest.map_or_else(|| "none".to_owned(), |highest| format!("up to {}", text(highest)));
    Plot { name, class, scale, bars: values().map(bar).collect() }
}

fn marks<'a>(scale: Scale, periods: impl Iterator<Item = &'a Period>, zone: &Zone) -> Vec<Mark> {
    const MIN_WIDTH: i128 = 40;
    let mut periods: Vec<&Period> = periods.collect();
    periods.sort_by_key(|period| period.times);
    let mark = |(start, end): (Time, Time), period: &Period, text: &str| {
        let x = scale.position(start).min(WHOLE - MIN_WIDTH);
        Mark {
            x: percent(x),
            width: percent((scale.position(end) - x).max(MIN_WIDTH)),
            class: period.class,
            anchor: period.anchor.clone(),
            title: format!("{}: {text}", interval_label(start, scale.length, zone)),
        }
    };
    let (single, rest) = periods.split_at(periods.len().min(MAX_MARKS));
    let joined = rest.first().zip(rest.iter().map(|period| period.times.1).max());
    let joined = joined.map(|(first, end)| mark((first.times.0, end), first, &format!("{} more", rest.len())));
    single.iter().map(|period| mark(period.times, period, &period.text)).chain(joined).collect()
}
