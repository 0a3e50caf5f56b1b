//! Follows traffic as it arrives, and lets a view write what is new.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use kafkascope_base::time::Time;
use kafkascope_formats::format::FormatOptions;
use kafkascope_models::analysis::{Analysis, AnalysisPart, AnalysisRenderer, Window};
use kafkascope_models::observation::Needs;
use kafkascope_pipeline::{self as pipeline, Input, Report, Summary, Unit};
use kafkascope_traffic::capture::Notice;
use kafkascope_traffic::conversation::OpenRequests;
use kafkascope_traffic::stream::{Spans, Transport};

/// A view takes at most 1/`TIME_SHARE` of the time, averaged over [`BURST`].
const TIME_SHARE: u32 = 10;
const BURST: Duration = Duration::from_secs(1);
/// Regardless of that, it sees a window this often in the time of the capture. Otherwise, what lasts would seem to pause.
const MAX_STEP: i64 = 10 * Time::SECOND;

/// What is known so far.
pub(crate) struct Update<'a> {
    pub analysis: &'a Analysis<'a>,
    /// Before the end, it only has the start and the limits.
    pub summary: &'a Summary,
    pub is_last: bool,
    /// See [`Window::now`] and [`Window::turns`].
    pub now: Time,
    pub turns: u64,
}

impl<'a> Update<'a> {
    pub(crate) fn of(window: &'a Window<'a>, summary: &'a Summary, is_last: bool) -> Self {
        Self { analysis: window.analysis(), summary, is_last, now: window.now(), turns: window.turns() }
    }
}

type View<'v> = &'v mut dyn FnMut(&Update<'_>, &mut dyn Write) -> io::Result<()>;

/// With a `period`, the view only sees a [`Window`] of the traffic.
pub(crate) fn watch<'p>(
    input: Input<'_, 'p>,
    period: Option<i64>,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
    view: View<'_>,
) -> io::Result<Summary> {
    let analysis = Analysis::of_input(&input, options.decoding, Needs::FINDINGS);
    let mut report = Watch {
        window: Window::new(analysis, period),
        start: None,
        replenished: Instant::now(),
        viewed: Time::default(),
        had_unanswered: false,
        view,
        out,
    };
    let mut summary = pipeline::run(input, &mut report)?;
    summary.limits.extend(report.window.limits());
    (report.view)(&Update::of(&report.window, &summary, true), report.out)?;
    Ok(summary)
}

struct Watch<'o, 'p> {
    window: Window<'p>,
    start: Option<Time>,
    view: View<'o>,
    out: &'o mut dyn Write,
    /// When the time budget is replenished.
    replenished: Instant,
    /// Time of the capture at the last update.
    viewed: Time,
    had_unanswered: bool,
}

impl Watch<'_, '_> {
    fn update(&mut self, is_due: bool) -> io::Result<()> {
        // Any message may be the last one for a long time, so don't wait for a later one.
        let now = Instant::now();
        if is_due || self.replenished < now + BURST {
            self.viewed = self.window.now();
            self.window.assess_rebalances();
            let summary = &Summary { start: self.start, limits: self.window.limits(), ..Summary::default() };
            (self.view)(&Update::of(&self.window, summary, false), self.out)?;
            self.replenished = self.replenished.clamp(now, now + BURST) + now.elapsed() * TIME_SHARE;
        }
        Ok(())
    }
}

impl<'p> Report<'p> for Watch<'_, 'p> {
    type Renderer = AnalysisRenderer<'p>;

    fn unit(&self) -> Unit {
        self.window.unit()
    }

    fn renderer(&self) -> AnalysisRenderer<'p> {
        self.window.renderer()
    }

    fn start(&mut self, time: Time) {
        self.start = Some(time);
    }

    fn merge(&mut self, part: &mut AnalysisPart<'p>) -> io::Result<()> {
        self.window.merge(part)?;
        self.update(false)
    }

    fn needs_transports(&self) -> bool {
        true
    }

    fn period(&self) -> Option<i64> {
        self.window.period()
    }

    fn tick(&mut self, time: Time) -> io::Result<()> {
        if time.since(self.viewed) >= MAX_STEP {
            self.update(true)?;
        }
        self.window.tick(time)?;
        self.update(false)?;
        self.out.flush()
    }

    fn transport(&mut self, transport: Arc<Transport>) -> io::Result<()> {
        self.window.transport(transport)?;
        self.update(false)?;
        self.out.flush()
    }

    /// Other views have no use for them.
    fn follows_open_requests(&self) -> bool {
        self.period().is_some()
    }

    fn open_requests(&mut self, open: &OpenRequests) -> io::Result<()> {
        self.window.open_requests(open)?;
        let had_unanswered = std::mem::replace(&mut self.had_unanswered, open.unanswered().next().is_some());
        self.update(!had_unanswered)?;
        self.out.flush()
    }

    fn spans(&mut self, spans: Arc<Spans>) {
        self.window.spans(spans);
    }

    fn notice(&mut self, notice: Notice) -> io::Result<()> {
        self.window.notice(notice)?;
        self.update(false)?;
        self.out.flush()
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    fn finish(&mut self) -> io::Result<()> {
        self.window.finish()
    }
}
