//! The views that read the analysis: the overview with its descriptions, findings, connections and events.
//!
//! There is one analysis of the whole capture, whose findings the status bar counts, and one for the latest filter.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use kafkascope_base::units::counted;
use kafkascope_config::action::{Action, CONNECTIONS_HINTS, EVENTS_HINTS, FINDINGS_HINTS, OVERVIEW_HINTS};
use kafkascope_document::Link;
use kafkascope_findings::Severity;
use kafkascope_formats::time_format::TimeFormat;
use kafkascope_index::Forgotten;

use super::answers::{Answer, Job, Question};
use super::facts::Examiner;
use super::pace::Pace;
use super::{Context, Readiness, View, ViewKind};
use crate::clock::Clock;
use crate::jobs::examination::Extent;
use crate::jobs::worker::{Worker, Workers};
use crate::table::Table;

pub(crate) struct Reports {
    /// Which of them is or was shown last.
    kind: ViewKind,
    overview: Report,
    /// They cover the overview, each the one before it.
    descriptions: Vec<(Arc<Link>, Report)>,
    findings: Report,
    connections: Report,
    events: Report,
    whole: Analyst,
    filtered: Analyst,
    /// Counts how often topics have got new names or messages were forgotten, which makes the analyses outdated.
    revisions: u64,
    /// Counts the changes of the shown report.
    showings: u64,
    /// When the filter had checked how many messages, of late.
    checked: VecDeque<(Instant, u64)>,
    /// The number of findings in the whole capture, and the highest severity among the marked ones.
    pub(crate) totals: Option<(u64, Option<Severity>)>,
    /// The limits that the analysis behind the totals has reached.
    pub(crate) limits: Vec<String>,
    pub(crate) has_only_connections: bool,
    /// The whole capture isn't checked unless a report is shown.
    pub(crate) is_check_cancelled: bool,
    /// The first heading of the table to go to, as soon as the overview is complete.
    wanted_table: Option<&'static str>,
    /// The wanted table, if the overview turned out to lack it.
    missing_table: Option<&'static str>,
}

#[derive(Default)]
struct Report {
    table: Table,
    filter: Option<String>,
    examined: u64,
    /// It has reached the newest message at least once.
    has_caught_up: bool,
}

/// A worker with an analysis.
struct Analyst {
    worker: Worker<Job, Answer>,
    pace: Pace<(u64, u64, bool, u64)>,
    /// The filter and the revision that the analysis is for, and how often they have changed.
    basis: (Option<String>, u64),
    edition: u64,
    /// The showing and the time format that the last job was for, and whether it had all messages that there were.
    asked: Option<(u64, TimeFormat)>,
    had_all: bool,
}

/// A request may only match together with its response. Live, the analysis stays behind the filter by more than the
/// usual wait of a fetch, because it has to start again if a message that it has read turns out to match.
const DELAY: Duration = Duration::from_secs(1);

impl Reports {
    pub(super) fn new(examiner: &Examiner<'static>, workers: &Workers) -> Self {
        let [whole, filtered] = [(); 2].map(|()| {
            let (examiner, mut kept) = (examiner.clone(), None);
            let worker =
                workers.add("examining messages", move |_, job, context| examiner.run(&mut kept, &job, context));
            Analyst { worker, pace: Pace::default(), basis: (None, 0), edition: 0, asked: None, had_all: false }
        });
        Self {
            kind: ViewKind::Overview,
            overview: Report::default(),
            descriptions: Vec::new(),
            findings: Report::default(),
            connections: Report::default(),
            events: Report::default(),
            whole,
            filtered,
            revisions: 0,
            showings: 0,
            checked: VecDeque::new(),
            totals: None,
            limits: Vec::new(),
            has_only_connections: false,
            is_check_cancelled: false,
            wanted_table: None,
            missing_table: None,
        }
    }

    /// Shows a report, and the first `depth` descriptions.
    pub(crate) fn show(&mut self, kind: ViewKind, depth: usize) {
        self.descriptions.truncate(depth);
        (self.kind, self.showings) = (kind, self.showings + 1);
        self.wanted_table = None;
    }

    /// Goes to the table of the overview whose first column has this heading.
    pub(crate) fn go_to_table(&mut self, heading: &'static str) {
        self.wanted_table = Some(heading);
    }

    pub(crate) fn take_missing_table(&mut self) -> Option<&'static str> {
        self.missing_table.take()
    }

    pub(crate) fn describe(&mut self, subject: Arc<Link>) {
        self.descriptions.push((subject, Report::default()));
        self.showings += 1;
    }

    /// The number of open descriptions.
    pub(crate) fn depth(&self) -> usize {
        self.descriptions.len()
    }

    pub(crate) fn described(&self) -> Option<&Link> {
        self.descriptions.last().filter(|_| self.kind == ViewKind::Overview).map(|(subject, _)| &**subject)
    }

    fn report(&self) -> &Report {
        match self.kind {
            ViewKind::Findings => &self.findings,
            ViewKind::Connections => &self.connections,
            ViewKind::Events => &self.events,
            _ => self.descriptions.last().map_or(&self.overview, |(_, report)| report),
        }
    }

    fn report_mut(&mut self) -> &mut Report {
        match self.kind {
            ViewKind::Findings => &mut self.findings,
            ViewKind::Connections => &mut self.connections,
            ViewKind::Events => &mut self.events,
            _ => self.descriptions.last_mut().map_or(&mut self.overview, |(_, report)| report),
        }
    }

    fn question(&self, time: TimeFormat) -> Question {
        match (self.kind, self.descriptions.last()) {
            (ViewKind::Findings, _) => Question::Findings,
            (ViewKind::Connections, _) => Question::Connections,
            (ViewKind::Events, _) => Question::Events(time),
            (_, Some((subject, _))) => Question::Description(Arc::clone(subject)),
            (_, None) => Question::Overview,
        }
    }

    pub(crate) fn is_checking(&self) -> bool {
        self.whole.worker.is_busy()
    }

    /// Keeps the totals current while no report of the whole capture is shown. That waits until a file was read.
    pub(super) fn check(&mut self, context: &Context<'_, '_>) {
        self.take_answers(context, false, None);
        // An index that has fallen behind needs the processor more.
        let is_due = context.status.finished || context.input.is_stream() && !context.input.is_behind();
        if is_due && !self.is_check_cancelled {
            self.ask(context, false, None);
        }
    }

    /// `asked` is what is shown, if it depends on this analysis.
    fn take_answers(&mut self, context: &Context<'_, '_>, is_filtered: bool, asked: Option<(u64, TimeFormat)>) {
        let analyst = if is_filtered { &mut self.filtered } else { &mut self.whole };
        let (answers, had_all, is_shown) = (analyst.worker.replies(), analyst.had_all, analyst.asked == asked);
        let Some(Answer { sheet, findings, limits, examined, has_only_connections, is_whole, cost }) =
            answers.into_iter().next_back()
        else {
            return;
        };
        analyst.pace.rest(cost, context.clock);
        self.has_only_connections = has_only_connections;
        if findings.is_some() {
            self.limits = limits;
        }
        self.totals = findings.filter(|_| had_all).or(self.totals);
        if let Some(sheet) = sheet.filter(|_| is_shown) {
            let report = self.report_mut();
            report.table.replace(sheet);
            report.examined = examined;
            report.has_caught_up |= is_whole && had_all;
        }
    }

    /// Starts a job if there is a new question, or if there are new messages and it is time for them.
    fn ask(&mut self, context: &Context<'_, '_>, is_filtered: bool, asked: Option<(u64, TimeFormat)>) {
        let Context { status, list, filter, .. } = *context;
        let is_first = !self.report().has_caught_up;
        let mut last = if is_filtered { filter.progress } else { list.messages.total };
        let is_final = status.finished && !(is_filtered && filter.worker.is_busy());
        if is_filtered && !is_final {
            last = self.settled(last, is_first, context.clock);
        }
        let question = asked.map(|(_, time)| self.question(time));
        let analyst = if is_filtered { &mut self.filtered } else { &mut self.whole };
        let applied_filter = if is_filtered { filter.text.clone() } else { None };
        let basis = (applied_filter, self.revisions);
        let is_new_basis = analyst.basis != basis;
        let is_new = asked.is_some() && analyst.asked != asked || is_new_basis && is_filtered;
        if analyst.worker.is_busy() && !is_new {
            return;
        }
        analyst.edition += u64::from(is_new_basis);
        analyst.basis = basis;
        if !analyst.pace.is_due((analyst.edition, last, is_final, status.bytes), is_final || is_new, context.clock)
            && !is_new
        {
            return;
        }
        let matches = || list.messages.subset.as_deref().unwrap_or_default().into();
        let filter = filter.parsed.clone().filter(|_| is_filtered).map(|filter| (filter, matches()));
        (analyst.asked, analyst.had_all) = (asked, is_final || context.input.is_open_ended());
        let extent = Extent { edition: analyst.edition, filter, forgotten: context.forgotten, last, is_final };
        analyst.worker.start(Job { extent, question, is_first });
    }

    /// The number of messages that the filter had checked [`DELAY`] ago.
    fn settled(&mut self, checked: u64, is_first: bool, clock: &Clock) -> u64 {
        if is_first {
            self.checked.clear();
        }
        if self.checked.back().is_none_or(|(_, last)| *last != checked) {
            self.checked.push_back((clock.now(), checked));
        }
        while self.checked.get(1).is_some_and(|(time, _)| clock.has_reached(*time + DELAY)) {
            self.checked.pop_front();
        }
        self.checked.front().map_or(checked, |(_, settled)| *settled)
    }
}

impl View for Reports {
    fn table(&self) -> &Table {
        &self.report().table
    }

    fn table_mut(&mut self) -> &mut Table {
        &mut self.report_mut().table
    }

    fn update(&mut self, context: &Context<'_, '_>) {
        let (filter, asked) = (&context.filter.text, Some((self.showings, context.list.time)));
        let report = self.report_mut();
        if report.filter != *filter {
            report.table.clear();
            (report.filter, report.examined, report.has_caught_up) = (filter.clone(), 0, false);
            self.showings += 1;
            return self.update(context);
        }
        if filter.is_none() {
            self.is_check_cancelled = false;
            self.filtered.worker.cancel();
        }
        self.take_answers(context, filter.is_some(), asked);
        if self.overview.has_caught_up
            && let Some(heading) = self.wanted_table.take()
            && !self.overview.table.go_to_section(heading)
        {
            self.missing_table = Some(heading);
        }
        // An incomplete selection would look complete.
        if !context.filter.is_filling {
            self.ask(context, filter.is_some(), asked);
        }
    }

    fn readiness(&self) -> Readiness {
        let report = self.report();
        Readiness::of(report.has_caught_up, &report.table)
    }

    fn titles(&self, context: &Context<'_, '_>) -> Vec<String> {
        let name = self.described().map_or_else(|| self.kind.name().to_owned(), |subject| subject.name.clone());
        let (kind, total, report) = (self.kind, context.list.messages.len(), self.report());
        let progress = match report.examined {
            examined if !report.has_caught_up => Some(format!("{examined} of {total} messages examined")),
            _ if kind == ViewKind::Connections => None,
            examined => Some(format!("{} examined", counted(examined, "message", "messages"))),
        };
        [name].into_iter().chain(progress).collect()
    }

    fn hints(&self) -> &'static [(Action, &'static str)] {
        match self.kind {
            ViewKind::Findings => &FINDINGS_HINTS,
            ViewKind::Connections => &CONNECTIONS_HINTS,
            ViewKind::Events => &EVENTS_HINTS,
            _ => &OVERVIEW_HINTS,
        }
    }

    fn is_chronological(&self) -> bool {
        self.kind == ViewKind::Events
    }

    fn cancel(&mut self) {
        let is_filtered = self.report().filter.is_some();
        self.is_check_cancelled |= !is_filtered && self.totals.is_none();
        let analyst = if is_filtered { &mut self.filtered } else { &mut self.whole };
        analyst.worker.cancel();
        analyst.pace = Pace::default();
    }

    fn rename(&mut self) {
        self.revisions += 1;
    }

    fn forget(&mut self, _: Forgotten) {
        self.revisions += 1;
        self.totals = None;
        for analyst in [&mut self.whole, &mut self.filtered] {
            analyst.worker.cancel();
            analyst.pace = Pace::default();
        }
        // The tables stay until they are replaced, so that their selections do.
        let descriptions = self.descriptions.iter_mut().map(|(_, report)| report);
        let reports = [&mut self.overview, &mut self.findings, &mut self.connections, &mut self.events];
        for report in descriptions.chain(reports) {
            (report.examined, report.has_caught_up) = (0, false);
        }
    }
}
