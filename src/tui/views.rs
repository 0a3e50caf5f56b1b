//! Other views than the list of messages: the overview, the findings, the ladder and the connections.
//!
//! They are pages that a worker makes from the index. They cover the listed messages, so a filter applies to them.

pub(super) mod connections;
pub(super) mod findings;
pub(super) mod ladder;
pub(super) mod overview;
pub(super) mod page;

use std::ops::Range;

use kafkascope_analysis::index::MessageIndex;
use kafkascope_analysis::pipeline::{self, Input, Report};

use self::page::Page;
use super::draw::theme::Theme;
use super::jobs::exchanges::Pairing;
use super::jobs::messages::pipeline_input;
use super::jobs::worker::{JobContext, Worker};
pub(super) use crate::config::action::ViewKind;

/// The views that are pages, and which view is shown.
pub(super) struct Views {
    pub(super) shown: ViewKind,
    pub(super) exchanges: Pairing,
    pub(super) overview: PagePane,
    pub(super) findings: PagePane,
    pub(super) ladder: PagePane,
    pub(super) ladder_scope: LadderScope,
    pub(super) connections: PagePane,
    /// Set while the connections are shown as the evidence of a finding.
    pub(super) cited: Option<Cited>,
    /// Which message of the selected item is shown below the page.
    pub(super) opened: Option<usize>,
    /// Columns of the views' names in the first line.
    pub(super) tabs: Vec<(Range<u16>, ViewKind)>,
}

/// The packet that a finding cites.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cited {
    pub(super) packet: u64,
    /// Its connection was selected, or the user has selected another one. The page is made in the background.
    pub(super) is_settled: bool,
}

/// What the ladder shows: the clients of some messages, or the group of the first one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct LadderScope {
    pub(super) messages: Vec<u64>,
    pub(super) by_client: bool,
}

/// Messages to examine; `None` for all, including those that arrive later.
pub(super) type Subset = Option<Vec<u64>>;

/// What a worker has to examine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Job {
    pub(super) subset: Subset,
    /// The filter that has selected the subset.
    pub(super) filter: Option<String>,
    pub(super) ladder_scope: LadderScope,
}

/// Makes a page for a window.
pub(super) trait Content: Send {
    /// `expanded` is the number of a section to show in full.
    fn page(&self, width: usize, theme: Theme, expanded: Option<usize>) -> Page;
}

/// A page and its worker.
pub(super) struct PagePane {
    pub(super) worker: Worker<Job, Reply>,
    pub(super) page: Page,
    content: Option<Box<dyn Content>>,
    /// Number of messages examined.
    pub(super) progress: u64,
    /// The filter when the worker was started, whether all matching messages were known, and what the ladder shows.
    basis: Option<(Option<String>, bool, LadderScope)>,
    /// Its messages have to be examined again.
    is_stale: bool,
    /// The section that is shown in full.
    expanded: Option<usize>,
    /// The page's width if it is current.
    width: Option<u16>,
}

/// What was found so far.
pub(super) struct Reply {
    pub(super) content: Box<dyn Content>,
    pub(super) examined: u64,
}

impl Views {
    /// Marks the pages as stale. Each is rebuilt when it is next shown.
    pub(super) fn refresh(&mut self) {
        for pane in [&mut self.overview, &mut self.findings, &mut self.ladder, &mut self.connections] {
            pane.is_stale = true;
        }
    }

    #[cfg(test)]
    pub(super) fn is_busy(&self) -> bool {
        self.exchanges.worker.is_busy()
            || self.overview.worker.is_busy()
            || self.findings.worker.is_busy()
            || self.ladder.worker.is_busy()
            || self.connections.worker.is_busy()
    }
}

impl PagePane {
    pub(super) fn new(worker: Worker<Job, Reply>) -> Self {
        let page = Page::default();
        Self { worker, page, content: None, progress: 0, basis: None, is_stale: false, expanded: None, width: None }
    }

    /// Examines messages, unless that was done or is being done.
    pub(super) fn start(
        &mut self,
        filter: Option<&str>,
        subset: Option<&[u64]>,
        is_finished: bool,
        ladder_scope: LadderScope,
    ) {
        // While messages arrive, starting again for each that matches would take too long.
        let is_final = is_finished && subset.is_some();
        let basis = (filter.map(ToOwned::to_owned), is_final, ladder_scope.clone());
        let is_other = self.basis.as_ref() != Some(&basis);
        if is_other {
            self.content = None;
            self.progress = 0;
            self.page = Page::default();
            self.expanded = None;
            self.basis = Some(basis);
        }
        if std::mem::take(&mut self.is_stale) || is_other {
            self.worker.start(Job {
                subset: subset.map(<[u64]>::to_vec),
                filter: filter.map(ToOwned::to_owned),
                ladder_scope,
            });
        }
    }

    pub(super) fn take_replies(&mut self) {
        if let Some(Reply { content, examined }) = self.worker.replies().pop() {
            self.content = Some(content);
            self.progress = examined;
            self.width = None;
        }
    }

    /// Shows a section in full.
    pub(super) fn expand(&mut self, section: usize) {
        self.expanded = Some(section);
        self.width = None;
    }

    /// Lays out the page for a width.
    pub(super) fn fit(&mut self, width: u16, theme: Theme) {
        if self.width != Some(width)
            && let Some(content) = &self.content
        {
            self.page.replace(content.page(width.into(), theme, self.expanded));
            self.width = Some(width);
        }
    }
}

/// Messages between two replies.
const CHUNK: u64 = 1 << 15;
/// Time between checks for new messages.
const INTERVAL: std::time::Duration = std::time::Duration::from_millis(100);

/// Passes messages to a report, and what it has found so far to the UI: those of a subset, or all, including those that
/// arrive later. `show` gets the number of messages that can't be read and whether events are missing.
fn examine<'p, R: Report<'p>>(
    index: &MessageIndex<'p>,
    subset: &Subset,
    report: &mut R,
    context: &JobContext<'_, Reply>,
    show: impl Fn(&R, &Examined) -> Box<dyn Content>,
) {
    let mut examined = Examined::default();
    let (mut events_seen, mut transports_seen) = (0, 0);
    while !context.is_cancelled() {
        // In this order, no message is missed.
        let is_finished = index.status().finished;
        let total = subset.as_ref().map_or_else(|| index.len(), |subset| subset.len() as u64);
        let end = total.min(examined.messages + CHUNK);
        let numbers: Vec<u64> = match subset {
            Some(subset) => subset.get(examined.messages as usize..end as usize).unwrap_or_default().to_vec(),
            None => (examined.messages + 1..=end).collect(),
        };
        let is_last = end == total && (is_finished || subset.is_some());
        if report.needs_transports() {
            let (transports, are_limited) = index.transports(&mut transports_seen);
            examined.is_limited |= are_limited;
            // Only writing could fail.
            let _ = transports.into_iter().try_for_each(|transport| report.transport(transport));
        }
        if !numbers.is_empty() || is_last {
            let last = if is_last { u64::MAX } else { numbers.last().copied().unwrap_or(0) };
            let (events, are_limited) = index.events(events_seen, last);
            events_seen += events.len();
            let unreadable = &mut examined.unreadable;
            let mut input = pipeline_input(index, numbers.into_iter(), |_, outcome| {
                *unreadable += u64::from(outcome.is_err());
                !context.is_cancelled()
            });
            if let Input::Messages(input) = &mut input {
                input.events = events;
            }
            // Only writing could fail.
            let _ = pipeline::run(input, report);
            examined.messages = end;
            examined.is_limited |= are_limited;
            if is_last {
                context.reply(Reply { content: show(report, &examined), examined: end });
                return;
            }
            context.report_progress(|| Reply { content: show(report, &examined), examined: end });
        }
        if end == total {
            context.reply(Reply { content: show(report, &examined), examined: end });
            std::thread::sleep(INTERVAL);
        }
    }
}

/// How much was examined.
#[derive(Debug, Default)]
struct Examined {
    messages: u64,
    /// Messages that can't be read.
    unreadable: u64,
    /// Some connections that ended weren't examined.
    is_limited: bool,
}
