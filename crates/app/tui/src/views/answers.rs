//! The worker that keeps an analysis, and answers the questions of the views from it.

use std::sync::Arc;
use std::time::Duration;

use kafkascope_document::Link;
use kafkascope_findings::{Severity, check};
use kafkascope_formats::time_format::TimeFormat;

use super::facts::{Examiner, Facts};
use super::{connections, description, events, findings, overview};
use crate::jobs::examination::{Examination, Extent};
use crate::jobs::worker::JobContext;
use crate::table::sheet::Sheet;

#[derive(Debug, Clone)]
pub(crate) enum Question {
    Overview,
    Description(Arc<Link>),
    Findings,
    Events(TimeFormat),
    Connections,
}

pub(crate) struct Job {
    pub(super) extent: Extent,
    /// Without one, only the findings are counted.
    pub(super) question: Option<Question>,
    /// Whether there is nothing to show yet, so that incomplete answers are better than none.
    pub(super) is_first: bool,
}

pub(crate) struct Answer {
    pub(super) sheet: Option<Sheet>,
    /// For an analysis without a filter: see [`findings::totals`].
    pub(super) findings: Option<(u64, Option<Severity>)>,
    /// What the analysis had too much of to keep track.
    pub(super) limits: Vec<String>,
    pub(super) examined: u64,
    /// The capture has no messages, but connections to brokers.
    pub(super) has_only_connections: bool,
    /// It has covered the extent of its job.
    pub(super) is_whole: bool,
    /// The time that the same question will take again, apart from new messages.
    pub(super) cost: Duration,
}

/// Between two incomplete answers, reading goes on for this many times as long as making one has taken.
const READING_SHARE: u32 = 5;

impl<'p> Examiner<'p> {
    pub(super) fn run(&self, kept: &mut Option<Examination<'p>>, job: &Job, context: &JobContext<'_, Answer>) {
        let examination = kept.get_or_insert_with(|| Examination::new(&job.extent, self.decoding));
        let (lost, mut next) = (examination.extend(&job.extent, self.decoding), context.now());
        while !context.is_cancelled() {
            self.index.give_way();
            let before = context.now();
            let is_whole = examination.advance(&self.index, &job.extent);
            examination.spent += context.now() - before;
            if self.index.forgotten() != job.extent.forgotten {
                // Messages may be missing from the analysis. The UI asks again for those that are left.
                return;
            }
            let start = context.now();
            if is_whole || job.is_first && job.question.is_some() && start >= next {
                let facts = Facts { examiner: self, examination, summary: examination.summary(&self.index) };
                let is_counted = is_whole && job.extent.filter.is_none();
                let checked = (is_counted || matches!(job.question, Some(Question::Findings)))
                    .then(|| check(&examination.analysis, &self.thresholds));
                let findings = checked.as_ref().filter(|_| is_counted).map(findings::totals);
                let sheet = job.question.as_ref().and_then(|question| match question {
                    Question::Overview => Some(overview::sheet(&facts)),
                    Question::Description(subject) => Some(description::sheet(&facts, subject)),
                    Question::Findings => checked.map(|checked| findings::sheet(&facts, checked)),
                    Question::Events(time) => Some(events::sheet(&facts, *time)),
                    Question::Connections => Some(connections::sheet(&facts)),
                });
                let (examined, cost) = (examination.examined(), context.now() - start);
                let has_only_connections =
                    self.index.is_empty() && !examination.analysis.models().selected_connections().is_empty();
                let limits = facts.summary.exceeded().collect();
                context.reply(Answer {
                    sheet,
                    findings,
                    limits,
                    examined,
                    has_only_connections,
                    is_whole,
                    cost: cost + lost,
                });
                next = context.now() + cost * READING_SHARE;
            }
            if is_whole {
                return;
            }
        }
    }
}
