//! Draws messages as arrows between clients and brokers.

use std::borrow::Cow;

use kafkascope_analysis::index::MessageIndex;
use kafkascope_analysis::ladder::{Arrow, Fold, Generation, Ladder, LadderSubject, Lane};
use kafkascope_base::units::{self, counted};
use kafkascope_base::width::{end, start, width};
use kafkascope_models::model::{Cause, GroupProtocol};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::render::regions::Region;
use kafkascope_query::row::Cell;
use ratatui::style::Style;

use super::page::{Page, Target};
use super::{Content, Job, Reply};
use crate::draw::theme::Theme;
use crate::jobs::worker::JobContext;

/// Collects the messages of a group, or those of clients.
pub(super) fn draw_up<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    job: &Job,
    context: &JobContext<'_, Reply>,
) {
    if let Some(ladder) =
        Ladder::new(index, decoding, &job.ladder_scope, job.subset.as_deref(), &|| context.is_cancelled())
    {
        context.reply(Reply { examined: ladder.arrows.len() as u64, content: Box::new(ladder), is_current: true });
    }
}

/// Columns of times, gaps, and the text after the arrows.
const TIME: usize = 11;
const GAP: usize = 9;
const MIN_TEXT: usize = 32;
/// Width of windows that show times besides gaps.
const WINDOW_FOR_TIMES: usize = 100;
/// Time between arrows that stands out, in nanoseconds.
const LONG_GAP: i64 = 500_000_000;
/// Width of a column between two lines: the minimum, the usual one, and the maximum for long names.
const MIN_COLUMN: usize = 3;
const COLUMN: usize = 16;
const MAX_COLUMN: usize = 32;

impl Content for Ladder {
    fn page(&self, window: usize, theme: Theme, expanded: &[u64]) -> Page {
        let mut page = Page::default();
        page.title = title(self);
        if self.arrows.is_empty() {
            page.text(" none of its messages match the filter", theme.faint());
            return page;
        }
        let times = if window >= WINDOW_FOR_TIMES { TIME + GAP } else { GAP };
        let room = window.saturating_sub(times + MIN_TEXT.max(window * 2 / 5));
        let longest = self.lanes.iter().rev().skip(1).map(|lane| width(&lane.name) + 2).max().unwrap_or_default();
        let column = (room / self.lanes.len().max(1)).clamp(MIN_COLUMN, longest.clamp(COLUMN, MAX_COLUMN));
        // Arrows to columns that don't fit end at the last one.
        let shown = self.lanes.len().min((room / column).max(2));
        if shown < self.lanes.len() {
            page.title = format!("{}, {} columns don't fit", page.title, self.lanes.len() - shown);
        }
        page.header = header(&self.lanes, times, shown, column).map(|line| (line, theme.heading())).collect();
        let selected = self.selected();
        // Each generation is a section, so that left and right go from one to the next.
        let mut section = 0;
        for (arrows, fold) in self.runs() {
            if let Some((first, fold)) = arrows.first().filter(|first| !expanded.contains(&first.row.index)).zip(fold) {
                let mut line = time_columns(first, window, theme);
                let lifelines = format!("{:column$}", "┆").repeat(shown);
                line.push((format!("{}  {}", lifelines.trim_end(), describe(arrows, &fold)), theme.faint()));
                page.item(vec![line], section, Target::Expand(first.row.index));
                continue;
            }
            for arrow in arrows {
                for generation in &arrow.generations {
                    page.line(generation_line(generation, &self.subject, window, theme));
                }
                section += usize::from(!arrow.generations.is_empty());
                if Some(arrow.row.index) == expanded.last().copied().or(selected) {
                    page.select_next();
                }
                let line = arrow_line(arrow, window, shown, column, theme);
                page.item(vec![line], section, Target::Message(arrow.row.index));
            }
        }
        page
    }
}

fn title(ladder: &Ladder) -> String {
    let subject = match &ladder.subject {
        LadderSubject::Group(name) => format!("group {name}"),
        LadderSubject::Clients(names) => {
            format!("{} {}", if names.len() == 1 { "client" } else { "clients" }, names.join(", "))
        }
    };
    if ladder.is_limited {
        format!("{subject}, {} messages around #{}", ladder.arrows.len(), ladder.anchor)
    } else {
        subject
    }
}

fn generation_line(
    generation: &Generation,
    subject: &LadderSubject,
    window: usize,
    theme: Theme,
) -> Vec<(String, Style)> {
    let term = if generation.protocol == GroupProtocol::Classic { "generation" } else { "epoch" };
    let name = format!("{term} {}", generation.number);
    let group = matches!(subject, LadderSubject::Clients(_)).then(|| format!("group {}", generation.group));
    let verb = match generation.cause {
        Cause::Joined => Some("joined"),
        Cause::Left => Some("left"),
        Cause::Gone => Some("gone"),
        Cause::TimedOut => Some("timed out"),
        Cause::Rejoined => Some("rejoined"),
        Cause::Unknown => None,
    };
    let cause = verb.map(|verb| format!("{} {verb}", generation.client.as_deref().unwrap_or("member")));
    let size = generation.size.map(|size| counted(size, "member", "members"));
    let mut duration = "took ".to_owned();
    units::latency(&mut duration, generation.duration);
    let facts: Vec<String> = [group, cause, size, Some(duration)].into_iter().flatten().collect();
    let about = format!(": {} ", facts.join(", "));
    let rest = window.saturating_sub(4 + width(&name) + width(&about));
    vec![
        (" ── ".to_owned(), theme.faint()),
        (name, theme.focused_heading()),
        (about, Style::new()),
        ("─".repeat(rest), theme.faint()),
    ]
}

/// Describes folded arrows: `+ 10 messages: 4 Fetch, 1 Heartbeat, up to 3.0 s apart`.
fn describe(arrows: &[Arrow], fold: &Fold<'_>) -> String {
    let mut text = format!("+ {}", counted(arrows.len() as u64, "message", "messages"));
    for (at, (api, count)) in fold.requests.iter().enumerate() {
        text.extend([if at == 0 { ": " } else { ", " }, &count.to_string(), " ", api]);
    }
    if let Some(pause) = fold.pause {
        text.push_str(", up to ");
        units::latency(&mut text, pause);
        text.push_str(" apart");
    }
    text
}

/// Most names differ at the end. Those of Kafka Streams have their process id at the start.
fn short_name<'n>(lanes: &[Lane], name: &'n str, columns: usize) -> Cow<'n, str> {
    let is_unique = |cut: fn(&str, usize) -> Cow<'_, str>| {
        lanes.iter().all(|Lane { name: other, .. }| other == name || cut(other, columns) != cut(name, columns))
    };
    if !is_unique(end) && is_unique(start) { start(name, columns) } else { end(name, columns) }
}

/// The names of the first `shown` columns, their ports, and the headings. `times` is the width before them.
fn header(lanes: &[Lane], times: usize, shown: usize, column: usize) -> impl Iterator<Item = String> {
    let mut rows = [" ".repeat(times + 1), " ".repeat(times + 1)];
    for (at, Lane { name, port }) in lanes.iter().take(shown).enumerate() {
        let port = port.map(|port| format!(":{port}")).unwrap_or_default();
        let both = format!("{name}{port}");
        // The last name has the rest of the line.
        let texts = if at + 1 == shown || width(&both) < column {
            [both.into(), "".into()]
        } else {
            [short_name(lanes, name, column - 1), start(&port, column - 1)]
        };
        for (line, text) in rows.iter_mut().zip(texts) {
            line.push_str(&text);
            line.push_str(&" ".repeat(column.saturating_sub(width(&text))));
        }
    }
    let time = if times > GAP { format!("{:>TIME$}", "Elapsed") } else { String::new() };
    let lifelines = format!("{:column$}", "│").repeat(shown);
    let headings = format!("{time}{:>GAP$} {}  Message", "Delta", lifelines.trim_end());
    rows.into_iter().chain([headings]).map(|line| line.trim_end().to_owned()).filter(|line| !line.is_empty())
}

/// The start of an arrow's line.
fn time_columns(arrow: &Arrow, window: usize, theme: Theme) -> Vec<(String, Style)> {
    let mut gap = String::new();
    if let Some(nanoseconds) = arrow.gap {
        units::latency(&mut gap, nanoseconds);
    }
    let is_long = arrow.gap >= Some(LONG_GAP);
    let mut line = Vec::new();
    if window >= WINDOW_FOR_TIMES {
        line.push((format!("{:>TIME$}", units::seconds(arrow.time)), theme.faint()));
    }
    let gap_style = if is_long { theme.heading() } else { theme.faint() };
    line.push((format!("{gap:>GAP$} "), gap_style));
    line
}

fn arrow_line(arrow: &Arrow, window: usize, shown: usize, column: usize, theme: Theme) -> Vec<(String, Style)> {
    let (mut line, is_request) = (time_columns(arrow, window, theme), arrow.is_request());
    let (from, to) = (arrow.client.min(shown - 1), arrow.broker.min(shown - 1));
    let lifelines = |count: usize| format!("│{}", " ".repeat(column - 1)).repeat(count);
    let shaft = "─".repeat(((to - from) * column).saturating_sub(1));
    let ink = theme.region(if is_request { Region::RequestBody } else { Region::ResponseBody });
    line.push((lifelines(from), theme.faint()));
    line.push((if is_request { format!("├{shaft}►") } else { format!("◄{shaft}┤") }, ink));
    if to + 1 < shown {
        line.push((format!("{}{}", " ".repeat(column - 1), lifelines(shown - 1 - to)), theme.faint()));
        // The last line has no column after it.
        if let Some((text, _)) = line.last_mut() {
            text.truncate(text.trim_end().len());
        }
    }
    line.push(("  ".to_owned(), Style::new()));

    line.push((format!("{} ", arrow.row.get(Cell::Api)), ink));
    let errors = arrow.row.get(Cell::Errors);
    if !errors.is_empty() {
        line.push((format!("{errors} "), theme.error()));
    }
    line.push((start(arrow.row.get(Cell::Summary), window).into_owned(), Style::new()));
    if !arrow.row.get(Cell::Notes).is_empty() {
        line.push((format!(" ! {}", arrow.row.get(Cell::Notes)), theme.warning()));
    }
    line
}
