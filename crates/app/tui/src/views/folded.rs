//! The exchanges, folded into a few lines for each client, as `list --fold` prints them.

use std::sync::Arc;
use std::time::Duration;

use kafkascope_base::table::Align;
use kafkascope_base::time::Time;
use kafkascope_config::action::{Action, FOLDED_HINTS};
use kafkascope_formats::fold::{Clock, TITLES, cells, heading};
use kafkascope_formats::grouping::fold;
use kafkascope_formats::grouping::fold::{Folded, LineKind, Options, Selector, Stored};
use kafkascope_formats::time_format::TimeFormat;
use kafkascope_index::{Forgotten, MessageIndex};
use kafkascope_pipeline::{Input, Limit};
use kafkascope_protocol::dissect::{DecodeOptions, Inferences};
use kafkascope_query::filter::{Filter, Matcher};
use kafkascope_query::zone::Zone;
use kafkascope_report::inference;

use super::pace::Pace;
use super::writer::{MAX_ROWS, note_limit};
use super::{Context, Readiness, View};
use crate::draw::theme::Theme;
use crate::jobs::messages::pipeline_input;
use crate::jobs::worker::{JobContext, Worker, Workers};
use crate::table::Table;
use crate::table::sheet::{Cell, Column, Row, Sheet};
use crate::table::target::Target;

/// Other columns give way to this many for the summary.
const MIN_SUMMARY: usize = 36;

pub(crate) struct FoldedView {
    worker: Worker<Job, Reply>,
    state: State,
    table: Table,
}

/// What to fold.
struct Job {
    filter: Option<Filter>,
    zone: Zone,
    /// The number of the last message.
    last: u64,
}

struct Reply {
    folded: Folded,
    /// Which limits were reached.
    notes: Vec<String>,
    cost: Duration,
}

#[derive(Default)]
struct State {
    filter: Option<String>,
    pace: Pace<Progress>,
    result: Option<Reply>,
    /// The format of the times in the table, once it has the result.
    filled: Option<TimeFormat>,
}

/// How much of the capture has been read.
#[derive(Debug, PartialEq, Eq)]
struct Progress {
    messages: u64,
    /// Connections that fail have no messages.
    packets: u64,
    is_finished: bool,
}

impl FoldedView {
    pub(super) fn new(decoding: DecodeOptions<'static>, workers: &Workers) -> Self {
        let worker =
            workers.add("folding exchanges", move |index, job, context| fold_index(index, decoding, job, context));
        Self { worker, state: State::default(), table: Table::default() }
    }
}

/// Folds all messages again, because a new exchange can change what is usual for the earlier ones.
fn fold_index<'p>(index: &MessageIndex<'p>, decoding: DecodeOptions<'p>, job: Job, context: &JobContext<'_, Reply>) {
    let start = context.now();
    let numbers = index.forgotten().messages + 1..=job.last;
    let mut input = pipeline_input(index, numbers, |_, _| !context.is_cancelled());
    let (events, lacks_events) = index.events(0, job.last);
    if let Input::Messages(input) = &mut input {
        input.events = events;
    }
    let (transports, lacks_transports) = index.transports(&mut 0);
    let stored = Stored {
        filter: job.filter.map(|filter| Matcher::new(Arc::new(filter), decoding)),
        transports,
        notices: index.notices_after(0),
        spans: index.spans(),
    };
    let options = Options { decoding, zone: &job.zone, fields: None, selector: Selector::Filter };
    // Only writing could fail.
    let Ok((mut folded, mut summary)) = fold::fold_stored(input, stored, options) else { return };
    let inferences = Inferences::new(inference::topics_in_index(index, &context.cancelled));
    let names = index.topics().with_inferences(Some(inferences));
    folded.name_topics(&names);
    folded.note_inferences(&names);
    if lacks_events || lacks_transports {
        summary.add_limit(Limit::Connections);
    }
    context.reply(Reply { folded, notes: summary.exceeded().collect(), cost: context.now() - start });
}

fn sheet(folded: &Folded, clock: &Clock<'_>, theme: Theme) -> Sheet {
    let mut rows = Vec::new();
    for section in &folded.sections {
        let style = if section.reasons.is_empty() { theme.heading() } else { theme.focused_heading() };
        let mut above = vec![vec![(format!(" {}", heading(section)), style)]];
        for line in section.lines.iter().take(MAX_ROWS - rows.len()) {
            rows.push(Row { above: std::mem::take(&mut above), ..row(line, &section.title, clock, theme) });
        }
    }
    let [count, period, pace, latency, first, api] = TITLES;
    let columns = vec![
        Column::new(count, Align::Right, 0),
        Column::new(period, Align::Right, 3),
        Column::new(pace, Align::Right, 2),
        Column::new(latency, Align::Right, 1),
        Column::new(first, Align::Right, 4),
        // Sorted rows, copies and files have no headings.
        Column::new("Client", Align::Left, 5).at_least(MIN_SUMMARY),
        Column::new(api, Align::Left, 0),
        Column::wrapped("Summary").at_least(MIN_SUMMARY),
    ];
    let mut sheet = Sheet::default();
    if !rows.is_empty() {
        sheet.text(folded.introduction.join(" "), theme.faint());
    }
    sheet.table(columns, rows);
    note_limit(&mut sheet, folded.sections.iter().map(|section| section.lines.len()).sum(), theme.faint());
    sheet
}

fn row(line: &fold::Line, client: &str, clock: &Clock<'_>, theme: Theme) -> Row {
    let [count, period, pace, latency, first, api] = cells(line, clock);
    let duration = |text: String, nanoseconds: Option<i64>| match nanoseconds {
        Some(nanoseconds) => Cell::number(text, nanoseconds),
        None => Cell::default(),
    };
    let summary = Cell::from(line.summary());
    let cells = vec![
        Cell::number(count, line.count.cast_signed()),
        Cell::number(period, line.first.time.since(Time::default())).styled(theme.faint()),
        duration(pace, line.pace),
        duration(latency, line.median_latency),
        Cell::number(first, line.first.number.cast_signed()).styled(theme.faint()),
        client.into(),
        api.into(),
        if line.has_failed { summary.styled(theme.error()) } else { summary },
    ];
    let target = match (line.kind, &line.filter) {
        (LineKind::Connection, _) => Target::Packet(line.first.number, None),
        (LineKind::Exchange, Some(filter)) => Target::Filter(filter.clone()),
        (LineKind::Exchange, None) => Target::Message(line.first.number),
    };
    Row { is_marked: line.has_failed, ..Row::new(cells, target) }
}

impl View for FoldedView {
    fn table(&self) -> &Table {
        &self.table
    }

    fn table_mut(&mut self) -> &mut Table {
        &mut self.table
    }

    fn update(&mut self, context: &Context<'_, '_>) {
        if self.state.filter != context.filter.text {
            self.cancel();
            self.state.filter.clone_from(&context.filter.text);
        }
        let state = &mut self.state;
        for reply in self.worker.replies() {
            state.pace.rest(reply.cost, context.clock);
            state.result = Some(reply);
            state.filled = None;
        }
        let list = context.list;
        if let Some(Reply { folded, .. }) = &state.result
            && state.filled != Some(list.time)
        {
            self.table.replace(sheet(folded, &Clock::new(folded, list.time, &list.zone), context.theme));
            state.filled = Some(list.time);
        }
        let is_finished = context.status.finished;
        let progress = Progress { messages: list.messages.total, packets: context.status.packets.packets, is_finished };
        if !self.worker.is_busy() && state.pace.is_due(progress, is_finished, context.clock) {
            let filter = context.filter.parsed.clone();
            self.worker.start(Job { filter, zone: list.zone.clone(), last: list.messages.total });
        }
    }

    fn readiness(&self) -> Readiness {
        Readiness::of(self.state.result.is_some(), &self.table)
    }

    fn titles(&self, _: &Context<'_, '_>) -> Vec<String> {
        let notes = self.state.result.iter().flat_map(|result| result.notes.iter().cloned());
        ["folded exchanges".to_owned()].into_iter().chain(notes).collect()
    }

    fn hints(&self) -> &'static [(Action, &'static str)] {
        &FOLDED_HINTS
    }

    fn cancel(&mut self) {
        self.worker.cancel();
        self.table.clear();
        self.state = State::default();
    }

    fn rename(&mut self) {
        self.state.pace = Pace::default();
    }

    fn forget(&mut self, _: Forgotten) {
        self.cancel();
    }

    fn is_chronological(&self) -> bool {
        false
    }
}
