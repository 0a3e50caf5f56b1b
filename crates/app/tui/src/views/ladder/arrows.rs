//! Draws messages as arrows between clients and brokers.

use kafkascope_base::table::Align;
use kafkascope_base::units::{self, counted};
use kafkascope_base::width::width;
use kafkascope_formats::shorten::ShortNames;
use kafkascope_models::model::GroupProtocol;
use kafkascope_query::row::Cell as Field;
use kafkascope_render::regions::Region;
use ratatui::style::Style;

use crate::draw::theme::Theme;
use crate::ladder::{Arrow, Fold, Generation, Ladder, LadderSubject, Lane};
use crate::table::sheet::{Cell, Column, Line, Row, Sheet};
use crate::table::target::Target;

/// Columns of times, gaps, and the text after the arrows.
const TIME: usize = 13;
const GAP: usize = 11;
const MIN_TEXT: usize = 32;
/// Width of windows that show times besides gaps.
const WINDOW_FOR_TIMES: usize = 100;
/// Time between arrows that stands out, in nanoseconds.
const LONG_GAP: i64 = 500_000_000;
/// Width of a column between two lines: the minimum, the usual one, and the maximum for long names.
const MIN_COLUMN: usize = 3;
const COLUMN: usize = 16;
const MAX_COLUMN: usize = 32;

/// The arrows for a window, and the number of lanes that don't fit into it.
pub(super) fn sheet(ladder: &Ladder, window: usize, theme: Theme) -> (Sheet, usize) {
    let mut sheet = Sheet::default();
    if ladder.arrows.is_empty() {
        sheet.text("none of its messages match the filter", theme.faint());
        return (sheet, 0);
    }
    let (lanes, text) = (&ladder.lanes, MIN_TEXT.max(window * 2 / 5));
    let room = window.saturating_sub(text + if window >= WINDOW_FOR_TIMES { TIME + GAP } else { GAP });
    let longest = lanes.iter().rev().skip(1).map(|lane| width(&lane.name) + 2).max().unwrap_or_default();
    let column = (room / lanes.len().max(1)).clamp(MIN_COLUMN, longest.clamp(COLUMN, MAX_COLUMN));
    // Arrows to columns that don't fit end at the last one.
    let shown = lanes.len().min((room / column).max(2));
    let lifelines = |line: &str| format!("{line:column$}").repeat(shown).trim_end().to_owned();
    let mut rows = Vec::new();
    for (arrows, fold) in ladder.runs() {
        let fold = arrows.first().zip(fold).map(|(first, fold)| {
            let dotted = Cell::drawn(String::new(), vec![(lifelines("┆"), theme.faint())]);
            let about = Cell::from(describe(arrows, &fold)).styled(theme.faint());
            let cells = times(first, theme).into_iter().chain([dotted, about]);
            rows.push(Row::new(cells.collect(), Target::Unfold(first.row.index)));
            first.row.index
        });
        rows.extend(arrows.iter().map(|arrow| {
            let cells = [direction(arrow, lanes, (shown, column), theme), message(arrow, theme)];
            Row {
                above: arrow.generations.iter().map(|it| generation_line(it, &ladder.subject, window, theme)).collect(),
                is_marked: [Field::Errors, Field::Notes].iter().any(|field| !arrow.row.get(*field).is_empty()),
                fold,
                ..Row::new(times(arrow, theme).into_iter().chain(cells).collect(), Target::Message(arrow.row.index))
            }
        }));
    }
    let heading = lane_names(lanes, shown, column).into_iter().chain([lifelines("│")]).collect();
    let columns = vec![
        Column::new("Elapsed", Align::Right, 1),
        Column::new("Delta", Align::Right, 0),
        Column { heading, ..Column::new("Direction", Align::Left, 0).at_least(window) },
        Column::new("Message", Align::Left, 0).at_least(text),
    ];
    sheet.table(columns, rows);
    (sheet, lanes.len() - shown)
}

pub(super) fn title(ladder: &Ladder) -> String {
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

fn generation_line(generation: &Generation, subject: &LadderSubject, window: usize, theme: Theme) -> Line {
    let term = if generation.protocol == GroupProtocol::Classic { "generation" } else { "epoch" };
    let name = format!("{term} {}", generation.number);
    let group = matches!(subject, LadderSubject::Clients(_)).then(|| format!("group {}", generation.group));
    let member = generation.client.as_deref().unwrap_or("member");
    let cause = generation.cause.map(|cause| cause.name().replacen("member", member, 1));
    let size = generation.size.map(|size| counted(size, "member", "members"));
    let duration = generation.duration.map(|duration| {
        format!("took {}", duration.map(|duration| units::text(units::latency, duration.nanoseconds())))
    });
    let facts: Vec<String> = [group, cause, size, duration].into_iter().flatten().collect();
    let about = if facts.is_empty() { " ".to_owned() } else { format!(": {} ", facts.join(", ")) };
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

/// The names of the first `shown` lanes, and their ports.
fn lane_names(lanes: &[Lane], shown: usize, column: usize) -> Vec<String> {
    let names = ShortNames::new(column - 1, lanes.iter().take(shown).map(|lane| &*lane.name));
    let mut heading = Vec::new();
    for (at, Lane { name, port }) in lanes.iter().take(shown).enumerate() {
        let port = port.map_or_default(|port| format!(":{port}"));
        let both = format!("{name}{port}");
        // The last name has the rest of the line.
        if at + 1 == shown || width(&both) < column {
            place(&mut heading, at * column, &both);
        } else {
            place(&mut heading, at * column, &names.get(name));
            place(&mut heading, at * column, &port);
        }
    }
    heading
}

/// Writes a text into the first line that is free from `x` on. Addresses aren't shortened, so they can reach into the
/// next lanes.
fn place(lines: &mut Vec<String>, x: usize, text: &str) {
    if text.is_empty() {
        return;
    }
    match lines.iter_mut().find(|line| width(line) < x) {
        Some(line) => line.extend([&" ".repeat(x - width(line)), text]),
        None => lines.push(" ".repeat(x) + text),
    }
}

/// The time since the first packet, and since the previous arrow.
fn times(arrow: &Arrow, theme: Theme) -> [Cell; 2] {
    let gap = arrow.gap.map_or_default(|gap| Cell::number(units::text(units::latency, gap), gap));
    [
        Cell::number(units::seconds(arrow.time).as_str(), arrow.time).styled(theme.faint()),
        gap.styled(if arrow.gap >= Some(LONG_GAP) { theme.heading() } else { theme.faint() }),
    ]
}

fn ink(arrow: &Arrow, theme: Theme) -> Style {
    theme.region(if arrow.is_request() { Region::RequestBody } else { Region::ResponseBody })
}

fn direction(arrow: &Arrow, lanes: &[Lane], (shown, column): (usize, usize), theme: Theme) -> Cell {
    let (from, to) = (arrow.client.min(shown - 1), arrow.broker.min(shown - 1));
    let shaft = "─".repeat(((to - from) * column).saturating_sub(1));
    let drawing = vec![
        (format!("{:column$}", "│").repeat(from), theme.faint()),
        (if arrow.is_request() { format!("├{shaft}►") } else { format!("◄{shaft}┤") }, ink(arrow, theme)),
        (format!("{:>column$}", "│").repeat(shown - 1 - to), theme.faint()),
    ];
    let name = |lane: usize| {
        lanes.get(lane).map(|it| it.port.map_or_else(|| it.name.clone(), |port| format!("{}:{port}", it.name)))
    };
    let [client, broker] = [arrow.client, arrow.broker].map(|lane| name(lane).unwrap_or_default());
    Cell::drawn(format!("{client} {} {broker}", if arrow.is_request() { "→" } else { "←" }), drawing)
}

fn message(arrow: &Arrow, theme: Theme) -> Cell {
    let parts = [
        ("", Field::Api, ink(arrow, theme)),
        (" ", Field::Errors, theme.error()),
        (" ", Field::Summary, Style::new()),
        (" ! ", Field::Notes, theme.warning()),
    ];
    let parts = parts.into_iter().filter(|(_, field, _)| !arrow.row.get(*field).is_empty());
    let drawing: Line = parts.map(|(gap, field, style)| (format!("{gap}{}", arrow.row.get(field)), style)).collect();
    Cell::drawn(drawing.iter().map(|(text, _)| text.as_str()).collect(), drawing)
}
