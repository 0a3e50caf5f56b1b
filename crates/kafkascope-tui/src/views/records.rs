//! The lines of `records`. One worker finds the records, and another formats those that are visible.

use foldhash::HashMap;
use kafkascope_analysis::index::records::{MAX_RUNS, Run, Update};
use kafkascope_analysis::index::{MessageBuffer, MessageIndex};
use kafkascope_base::text::sanitize;
use kafkascope_base::units::counted;
use kafkascope_config::action::Motion;
use kafkascope_models::records::{self, Decoding, Found};
use kafkascope_query::filter::{Filter, RowFilter, Source};
use kafkascope_report::format::FormatOptions;
use kafkascope_report::records::RecordLines;
use kafkascope_report::time_format::TimeFormat;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::Readiness;
use crate::draw::scroll::Scroll;
use crate::draw::text::Pen;
use crate::draw::theme::Theme;
use crate::jobs::worker::{JobContext, Worker};

/// The records that match the filter.
pub(crate) struct RecordList {
    pub(crate) finder: Worker<Option<Filter>, Update>,
    pub(crate) formatter: Worker<LineJob, Vec<(u64, String)>>,
    /// `None` until the search is started.
    search: Option<Search>,
    /// Where the rows were drawn.
    area: Rect,
}

#[derive(Default)]
struct Search {
    filter: Option<String>,
    /// Why the filter can't select records.
    error: Option<String>,
    /// Each with its first row.
    runs: Vec<(u64, Run)>,
    /// Number of records found, and of rows. The latter doesn't grow while the display is paused.
    found: u64,
    len: u64,
    /// Messages read so far.
    done: u64,
    unreadable: u64,
    is_limited: bool,
    /// It has reached the newest message at least once.
    has_caught_up: bool,
    /// The message whose first record, or else the next one, is selected once it is found.
    wanted: Option<u64>,
    scroll: Scroll,
    /// Lines by row, and their width and time format.
    lines: HashMap<u64, String>,
    format: (u16, TimeFormat),
}

/// Rows to format, each with its record as a run of one.
pub(crate) struct LineJob {
    rows: Vec<(u64, Run)>,
    format: (u16, TimeFormat),
}

/// A word alone is looked for in the lines of messages, which don't have keys and values.
pub(crate) const CONTENTS_HINT: &str = "filter contents with records.key=ID or records.value=*TEXT*";
/// Maximum number of cached lines.
const MAX_LINES: usize = 4096;

pub(crate) fn format<'p>(
    index: &MessageIndex<'p>,
    mut options: FormatOptions<'p>,
    LineJob { rows, format: (width, time) }: &LineJob,
    context: &JobContext<'_, Vec<(u64, String)>>,
) {
    (options.width, options.time) = (Some((*width).into()), *time);
    let formatter = RecordLines { options: &options, start: index.status().first.unwrap_or_default() };
    let mut buffer = MessageBuffer::default();
    for rows in rows.chunk_by(|(_, run), (_, next)| run.message == next.message) {
        let Some((_, Run { message: number, history, .. })) = rows.first().filter(|_| !context.is_cancelled()) else {
            return;
        };
        let mut missing: HashMap<_, _> =
            rows.iter().map(|(row, run)| ((run.batch, run.positions.start), *row)).collect();
        let mut lines = Vec::new();
        let outcome = index.message(*number, &mut buffer).map(|message| {
            let (mut shared, history) = (formatter.start(&message, Some(history)), Some(&**history));
            records::read(
                &message,
                (options.decoding, Decoding::Wanted),
                (RowFilter::default(), history),
                &mut |found| {
                    if let Found::Record(batch, record, _) = found
                        && let Some(row) = missing.remove(&(batch.start, batch.position()))
                    {
                        lines.push((row, formatter.line(&mut shared, (&message, history), batch, record).to_owned()));
                    }
                },
            )
        });
        let error = outcome.err().map_or_else(|| "record not found".to_owned(), |error| sanitize(&error.to_string()));
        lines.extend(missing.into_values().map(|row| (row, format!("#{number}: {error}"))));
        context.reply(lines);
    }
}

impl RecordList {
    pub(crate) fn new(finder: Worker<Option<Filter>, Update>, formatter: Worker<LineJob, Vec<(u64, String)>>) -> Self {
        Self { finder, formatter, search: None, area: Rect::default() }
    }

    /// Discards what was found.
    pub(crate) fn reset(&mut self) {
        self.finder.cancel();
        self.formatter.cancel();
        if let Some(search) = self.search.take() {
            // Freeing a million runs would delay the next key. Without a thread, they are freed here.
            let _ = std::thread::Builder::new().spawn(move || drop(search));
        }
    }

    /// Searches again, because records may have other topic names now.
    pub(crate) fn refresh(&mut self, filter: Option<&Filter>) {
        if self.search.is_some() {
            let selected = self.selected().map(|run| run.message);
            self.reset();
            self.start(filter, selected);
        }
    }

    /// Starts the search for a filter, unless that was done. `selected` is the message to start at.
    pub(crate) fn start(&mut self, filter: Option<&Filter>, selected: Option<u64>) {
        let text = filter.map(|filter| &*filter.text);
        if self.search.as_ref().is_some_and(|search| search.filter.as_deref() == text) {
            return;
        }
        self.reset();
        let mut fields = filter.iter().flat_map(|filter| &filter.conditions).map(|condition| &condition.field);
        let error = fields
            .find(|field| field.source() == Source::Exchange)
            .map(|field| format!("{field} is a property of exchanges, so it can't select records"));
        if error.is_none() {
            self.finder.start(filter.cloned());
        }
        let filter = text.map(ToOwned::to_owned);
        self.search = Some(Search { filter, error, wanted: selected, ..Search::default() });
    }

    /// Selects the first record of a message, or else the next one.
    pub(crate) fn select(&mut self, message: Option<u64>) {
        let is_selected = self.selected().map(|run| run.message) == message;
        if let Some(search) = self.search.as_mut().filter(|_| !is_selected) {
            search.wanted = message;
        }
    }

    /// Takes what was found. `live` is the number of messages if the input has no known end.
    pub(crate) fn take_found(&mut self, live: Option<u64>, follow: bool, is_paused: bool) {
        let Some(search) = &mut self.search else { return };
        let is_frozen = is_paused && search.has_caught_up;
        for update in self.finder.replies() {
            match update {
                Update::Runs(runs) => {
                    for run in runs {
                        let first = search.found;
                        search.found += run.positions.len() as u64;
                        search.runs.push((first, run));
                    }
                }
                Update::Progress { done, unreadable, is_current } => {
                    (search.done, search.unreadable) = (done, unreadable);
                    search.has_caught_up |= is_current && live.is_some();
                }
                Update::Limited => search.is_limited = true,
            }
        }
        search.has_caught_up |= !self.finder.is_busy() || live == Some(0);
        if !is_frozen {
            search.len = search.found;
        }
        let height = self.area.height.into();
        if follow {
            search.wanted = None;
            search.scroll.apply(Motion::Last, search.len, height);
        } else if let Some(wanted) = search.wanted {
            let next = search.runs.get(search.runs.partition_point(|(_, run)| run.message < wanted));
            search.scroll.jump(next.map_or(search.len, |(row, _)| *row), search.len, height);
            search.wanted = search.wanted.filter(|_| next.is_none() && !search.has_caught_up);
        }
    }

    /// Takes formatted lines, and asks for the visible ones that are missing. `area` is that of the rows.
    pub(crate) fn update_lines(&mut self, area: Rect, time: TimeFormat) {
        self.area = area;
        let Some(search) = &mut self.search else { return };
        let format = (area.width.saturating_sub(1), time);
        if search.format != format || search.lines.len() > MAX_LINES {
            self.formatter.cancel();
            (search.format, search.lines) = (format, HashMap::default());
        }
        search.lines.extend(self.formatter.replies().into_iter().flatten());
        search.scroll.reveal_cursor(search.len, area.height.into());
        let visible = search.scroll.top..search.len.min(search.scroll.top + u64::from(area.height));
        let missing = visible.filter(|row| !search.lines.contains_key(row));
        let rows: Vec<_> = missing.filter_map(|row| Some((row, search.record(row)?))).collect();
        if !rows.is_empty() && !self.formatter.is_busy() {
            self.formatter.start(LineJob { rows, format });
        }
    }

    pub(crate) fn readiness(&self) -> Readiness {
        match &self.search {
            Some(search) if search.has_caught_up => Readiness::Complete,
            Some(search) if search.len > 0 && search.wanted.is_none() => Readiness::Partial,
            _ => Readiness::Nothing,
        }
    }

    /// The selected record, as a run of one.
    pub(crate) fn selected(&self) -> Option<Run> {
        self.search.as_ref().and_then(|search| search.record(search.scroll.cursor))
    }

    /// The selected row, from 1, and the number of rows.
    pub(crate) fn position(&self) -> (u64, u64) {
        self.search.as_ref().map_or((0, 0), |search| ((search.scroll.cursor + 1).min(search.len), search.len))
    }

    /// Changes the scroll position, given the number of rows and the height.
    pub(crate) fn scroll_with(&mut self, change: impl FnOnce(&mut Scroll, u64, u64)) {
        if let Some(search) = &mut self.search {
            search.wanted = None;
            change(&mut search.scroll, search.len, self.area.height.into());
        }
    }

    pub(crate) fn area(&self) -> Rect {
        self.area
    }

    /// The name of the view, then its progress and what is missing. `total` is the number of messages.
    pub(crate) fn titles(&self, total: u64) -> Vec<String> {
        let mut titles = vec!["records".to_owned()];
        let Some(search) = &self.search else { return titles };
        titles.extend((!search.has_caught_up).then(|| format!("{} of {total} messages examined", search.done)));
        titles
            .extend(search.is_limited.then(|| format!("only the first {MAX_RUNS} batches; filter to see the others")));
        titles.extend(
            (search.unreadable > 0).then(|| counted(search.unreadable, "unreadable message", "unreadable messages")),
        );
        titles
    }

    /// Why there are no rows, if there are none. More may arrive unless `is_finished`.
    pub(crate) fn why_empty(&self, is_finished: bool) -> Option<String> {
        let search = self.search.as_ref().filter(|search| search.len == 0)?;
        let yet = if is_finished { "" } else { " yet" };
        Some(match (&search.error, &search.filter) {
            (Some(error), _) => error.clone(),
            _ if !search.has_caught_up => "looking for records…".to_owned(),
            (None, Some(_)) => format!("no record matches the filter{yet}; {CONTENTS_HINT}"),
            (None, None) => format!("no message has records{yet}"),
        })
    }

    pub(crate) fn draw(&self, buffer: &mut Buffer, theme: Theme, has_focus: bool) {
        let Some(search) = &self.search else { return };
        for (y, row) in (self.area.top()..self.area.bottom()).zip(search.scroll.top..search.len) {
            let line = Rect { y, height: 1, ..self.area };
            Pen::new(buffer, line).put(search.lines.get(&row).map_or("", String::as_str), Style::new());
            if row == search.scroll.cursor {
                theme.select_line(line, has_focus, buffer);
            }
        }
    }
}

impl Search {
    fn record(&self, row: u64) -> Option<Run> {
        let (first, run) = self.runs.get(self.runs.partition_point(|(first, _)| *first <= row).checked_sub(1)?)?;
        let position = run.positions.clone().nth(usize::try_from(row - first).ok()?)?;
        Some(Run { positions: position..position + 1, ..run.clone() })
    }
}
