//! `list --events`: a line for each change.

use std::io::{self, Write};

use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;
use kafkascope_document::Counted;
use kafkascope_formats::colors::Colors;
use kafkascope_formats::document::json::Json;
use kafkascope_formats::format::{Format, FormatOptions};
use kafkascope_models::analysis::{Analysis, Window};
use kafkascope_models::model::Subject;
use kafkascope_models::observation::{EventType, Needs, Symbols};
use kafkascope_models::scene::Connectivity;
use kafkascope_models::scene::{Description, Evidence, StoryEvent, fold, story, without_echoes};
use kafkascope_pipeline::{self as pipeline, Input, Summary};
use serde_json::{Value, json};

use crate::watch::{Update, watch};

pub static FORMAT: Format =
    Format { name: "events", about: "One line per change", has_exchanges: false, write: write_text };
pub static NDJSON: Format =
    Format { name: "events", about: "One line of JSON per change", has_exchanges: false, write: write_json };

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

/// The changes that the filter selects. The analysis must have [`Needs::FINDINGS`].
fn changes(analysis: &Analysis<'_>) -> Vec<StoryEvent> {
    let connectivity = Connectivity::new(analysis.models());
    let mut events = story(&Description::new(&connectivity), &connectivity, analysis.catalog(), analysis.filter());
    events.retain(|event| event.is_selected && event.is_change());
    events
}

/// The rows of the changes that the filter selects.
pub fn rows(analysis: &Analysis<'_>) -> Vec<EventRow> {
    rows_of(&changes(analysis), &analysis.models().names)
}

fn rows_of(events: &[StoryEvent], names: &Symbols) -> Vec<EventRow> {
    let rows = fold(events).into_iter().map(|folded| {
        let StoryEvent { time, kind, evidence, is_notable, .. } = *folded.first;
        let summary = folded.summary_with_hosts(names);
        EventRow { time, last: folded.last, kind: kind.name(), summary, evidence, is_notable }
    });
    rows.collect()
}

/// An event for programs.
pub(crate) fn object(event: &StoryEvent, names: &Symbols) -> Value {
    let (evidence, number) = event.evidence.parts();
    json!({
        "time": event.time.to_string(),
        "kind": event.kind.name(),
        "subject": event.subject.client.map_or_else(|| event.subject.name(names), |client| names.client(client)),
        "host": event.subject.host.map(|host| host.to_string()),
        "filter": event.subject.filter(names),
        "summary": event.summary(names),
        evidence: number,
        "cluster": event.cluster.and_then(|cluster| names.cluster_id(cluster)),
    })
}

/// What is said if there are no [`rows`].
pub fn absence(analysis: &Analysis<'_>) -> &'static str {
    if analysis.filtering().has_filter() { "No changes or errors match the filter" } else { "No changes or errors" }
}

fn write_json<'p>(input: Input<'_, 'p>, options: &FormatOptions<'p>, out: &mut dyn Write) -> io::Result<Summary> {
    follow(input, options, out, &mut |events, update, out| {
        let names = &update.analysis.models().names;
        without_echoes(events).try_for_each(|event| Json::value(object(event, names)).write(out))
    })
}

fn write_text<'p>(input: Input<'_, 'p>, options: &FormatOptions<'p>, out: &mut dyn Write) -> io::Result<Summary> {
    let colors = Colors { enabled: options.color };
    let mut recent = HashMap::<_, Time>::default();
    let mut previous = None;
    follow(input, options, out, &mut |events, update, out| {
        for row in rows_of(events, &update.analysis.models().names) {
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
    })
}

type Printer<'w> = &'w mut dyn FnMut(&[StoryEvent], &Update<'_>, &mut dyn Write) -> io::Result<()>;

/// Passes each change to `print` once: those of a file at its end, and those of a stream as they happen.
fn follow<'p>(
    input: Input<'_, 'p>,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
    print: Printer<'_>,
) -> io::Result<Summary> {
    let mut printed = HashSet::default();
    let mut view = |update: &Update<'_>, out: &mut dyn Write| {
        let now = update.analysis.models().coverage.last_message().unwrap_or_default();
        let is_new = |event: &StoryEvent| {
            let is_final = update.is_last || event.kind != EventType::LastError || now.since(event.time) >= QUIET;
            // One message can show several such changes. The texts of other events have counts that grow.
            let has_fixed_text = event.subject == Subject::ALL
                || matches!(event.kind, EventType::Config | EventType::Acl | EventType::Refused);
            let detail = (event.code, has_fixed_text.then(|| event.text.clone()));
            is_final && printed.insert((event.kind, event.evidence, event.subject, detail))
        };
        let mut events = changes(update.analysis);
        if options.is_live {
            events.retain(is_new);
        }
        print(&events, update, out)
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
