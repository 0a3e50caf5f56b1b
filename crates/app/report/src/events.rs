//! `list --events`: a line for each change.

use std::io::{self, Write};

use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;
use kafkascope_document::Counted;
use kafkascope_formats::colors::Colors;
use kafkascope_formats::format::{Format, FormatOptions};
use kafkascope_models::analysis::{Analysis, Window};
use kafkascope_models::model::Subject;
use kafkascope_models::observation::{EventType, Needs};
use kafkascope_models::scene::Connectivity;
use kafkascope_models::scene::{Description, Evidence, StoryEvent, fold, story};
use kafkascope_pipeline::{self as pipeline, Input, Summary};

use crate::watch::{Update, watch};

pub static FORMAT: Format = Format { name: "events", about: "One line per change", has_exchanges: false, write };

/// Events that are alike.
#[derive(Debug)]
pub struct EventRow {
    pub time: Time,
    pub last: Time,
    pub kind: &'static str,
    /// Escaped.
    pub summary: String,
    pub evidence: Evidence,
    pub is_notable: bool,
}

/// A filter chooses the events, but their summaries count like the models.
pub const COUNTED: Counted = Counted::AllMessages;

/// Live, the same event isn't printed again for this long, and an error that hasn't recurred for so long has ended.
const QUIET: i64 = 30 * Time::SECOND;

/// The changes that the filter and `keep` select. The analysis must have [`Needs::FINDINGS`].
pub fn rows(analysis: &Analysis<'_>, mut keep: impl FnMut(&StoryEvent) -> bool) -> Vec<EventRow> {
    let connectivity = Connectivity::new(analysis.models());
    let events = story(&Description::new(&connectivity), &connectivity, analysis.catalog(), analysis.filter());
    let rows = fold(events.iter().filter(|event| event.is_selected && event.is_change() && keep(event)))
        .into_iter()
        .map(|folded| {
            let StoryEvent { time, kind, evidence, is_notable, .. } = *folded.first;
            EventRow {
                time,
                last: folded.last,
                kind: kind.name(),
                summary: folded.summary(&connectivity.models.names),
                evidence,
                is_notable,
            }
        });
    rows.collect()
}

/// What is said if there are no [`rows`].
pub fn absence(analysis: &Analysis<'_>) -> &'static str {
    if analysis.filtering().has_filter() { "No changes or errors match the filter" } else { "No changes or errors" }
}

fn write<'p>(input: Input<'_, 'p>, options: &FormatOptions<'p>, out: &mut dyn Write) -> io::Result<Summary> {
    let colors = Colors { enabled: options.color };
    let (mut printed, mut recent, mut previous) = (HashSet::default(), HashMap::<_, Time>::default(), None);
    let mut view = |update: &Update<'_>, out: &mut dyn Write| {
        let now = update.analysis.models().coverage.last_message().unwrap_or_default();
        let is_new = |event: &StoryEvent| {
            let is_final = update.is_last || event.kind != EventType::LastError || now.since(event.time) >= QUIET;
            // One message can show changes of several nodes. The texts of other events have counts that grow.
            let detail = (event.code, (event.subject == Subject::ALL).then(|| event.text.clone()));
            !options.is_live || is_final && printed.insert((event.kind, event.evidence, event.subject, detail))
        };
        for row in rows(update.analysis, is_new) {
            let is_repeated = matches!(row.evidence, Evidence::Packet(_))
                && options.is_live
                && recent
                    .insert(row.summary.split(" (").next().map(str::to_owned), row.last)
                    .is_some_and(|last| row.time.since(last) < QUIET);
            if is_repeated {
                continue;
            }
            if previous.is_none() {
                let summary = update.analysis.filtering().marked("Summary", COUNTED);
                writeln!(out, "{}", colors.dim(format!("{:>15}  {:15} {summary}", "Time", "Event")))?;
            }
            let time = options.time.text(
                row.time,
                update.summary.start.unwrap_or_default(),
                previous.replace(row.time),
                &options.zone,
            );
            let kind = colors.with(if row.is_notable { "1;33" } else { "1" }, format!("{:15}", row.kind));
            writeln!(out, "{time:>15}  {kind} {} {}", row.summary, colors.dim(format!("[{}]", row.evidence)))?;
        }
        if update.is_last && previous.is_none() { writeln!(out, "{}", absence(update.analysis)) } else { Ok(()) }
    };
    if options.is_live {
        return watch(input, None, options, out, &mut view);
    }
    let mut analysis = Analysis::of_input(&input, options.decoding, Needs::FINDINGS);
    let mut summary = pipeline::run_relayed(input, &mut analysis)?;
    summary.limits.extend(analysis.limits());
    summary.topics = analysis.models().names.topics().clone();
    view(&Update::of(&Window::new(analysis, None), &summary, true), out)?;
    Ok(summary)
}
