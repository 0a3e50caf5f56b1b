//! `kafkascope open`: the terminal UI.

use std::io::{self, Write};
use std::sync::mpsc::channel;
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Duration;

use anyhow::{anyhow, bail};
use kafkascope_base::threads;
use kafkascope_base::units::{self, plural};
use kafkascope_index::MessageIndex;
use kafkascope_inspect::pasted::{Hints, Origin};
use kafkascope_os::history::FilterHistory;
use kafkascope_pipeline::{Count, Summary};
use kafkascope_query::filter::Source;
use kafkascope_traffic::capture::{InputDescription, Reread};
use kafkascope_tui::{self as tui, Document, Exit, FirstInput, InputOptions, Pasted, ProxyInfo, Subject};

use super::args::Color;
use super::context::Context;
use super::exit::{self, End};
use super::input::Input;
use super::session::Session;
use super::terminal::log;
use super::{interface, summary};

pub(super) fn run(context: &Context) -> anyhow::Result<End> {
    let input = &context.input;
    if let Some(chosen) = &input.interface {
        return interface::capture(chosen, Session::browsing(None, context)?, context);
    }
    prepare(context)?;
    let subject = Subject {
        name: Document::name_of(&input.files),
        inputs: context.output.guards().inputs.clone(),
        ..Subject::default()
    };
    let decoding = context.input.decoding;
    let open =
        || Document::open(&input.files, input.follow, Arc::default(), input.pipe_filter(), &hints(context), decoding);
    if !InputDescription::before_opening(&input.files, input.follow).can_look_ahead() {
        return show(open, subject, Timeouts::PIPE, context);
    }
    // What a file is matters more than a missing terminal.
    if !context.terminal.is_interactive() {
        input.open(Reread::No, Arc::default())?;
    }
    let document = with_progress(context, open)?;
    show(|| Ok(document), subject, Timeouts::OPEN, context)
}

/// Runs the terminal UI over the input of `explain`.
pub(super) fn bytes(name: &str, input: Vec<u8>, hints: &Hints, context: &Context) -> anyhow::Result<End> {
    prepare(context)?;
    let decoding = context.input.decoding;
    let pasted = with_progress(context, || Pasted::find(name, input, hints, decoding, &Arc::default()))?;
    let subject = Subject { inputs: context.output.guards().inputs.clone(), ..Subject::default() };
    show(|| Ok(Document::bytes(pasted)), subject, Timeouts::OPEN, context)
}

/// Prepares the process for the terminal UI, before any thread or source is started.
pub(super) fn prepare(context: &Context) -> anyhow::Result<()> {
    let terminal = context.terminal;
    if terminal.is_debugging && terminal.is_interactive() && terminal.is_shared_with_stderr() {
        bail!("--debug would write over the terminal UI; send it to a file with 2>FILE");
    }
    tui::prepare();
    Ok(())
}

/// Says what the program is doing if examining bytes takes long, because the UI only starts afterwards.
fn with_progress<T>(context: &Context, examine: impl FnOnce() -> T) -> T {
    let _progress = context.terminal.progress(|| "looking for messages".to_owned());
    examine()
}

/// How bytes are read if the user hasn't said what they are.
fn hints(context: &Context) -> Hints {
    Hints { origin: Origin::new(None, context.input.last_decode_rule.as_deref()), ..Hints::default() }
}

/// How long to wait for an input before the UI starts, and after it has ended.
#[derive(Debug, Clone, Copy)]
pub(super) struct Timeouts {
    /// An error within this time is reported without starting the UI.
    start: Duration,
    end: Duration,
}

impl Timeouts {
    /// The input is open already.
    const OPEN: Self = Self { start: Duration::MAX, end: Duration::from_millis(100) };
    /// The writer may never send anything.
    const PIPE: Self = Self { start: Duration::from_millis(300), ..Self::OPEN };
    /// A capturing program has to start and to end.
    pub(super) const PROGRAM: Self = Self { start: Duration::from_secs(1), end: Duration::from_secs(3) };
}

/// Runs the terminal UI. `open` is called once the terminal is known to be usable.
fn show(
    open: impl FnOnce() -> anyhow::Result<Document> + Send,
    subject: Subject,
    timeouts: Timeouts,
    context: &Context,
) -> anyhow::Result<End> {
    show_and_report(open, subject, timeouts, &|_| (), context)
}

/// Like [`show`]. After the UI has ended, `report` gets the summary of what was read, and can add to it.
pub(super) fn show_and_report(
    open: impl FnOnce() -> anyhow::Result<Document> + Send,
    subject: Subject,
    timeouts: Timeouts,
    report: &dyn Fn(&mut Summary),
    context: &Context,
) -> anyhow::Result<End> {
    let options = options(subject, context)?;
    let subject = options.subject.clone();
    let index = MessageIndex::new(context.input.catalog).with_jobs(Some(context.input.jobs));
    let index = Arc::new(index.with_record_check(options.decoding.max_inflate));
    // What ends the input, or why it couldn't be opened.
    let opened = OnceLock::new();
    thread::scope(|scope| {
        let (sender, receiver) = channel();
        let opened = &opened;
        let opening = threads::spawn_scoped(scope, move || {
            let document = threads::catch(open).unwrap_or_else(|refused| Err(refused.into()));
            let _ = opened.set(document.as_ref().map(|document| document.control.clone()).map_err(sentence));
            // Without a receiver, the process is about to end.
            let _ = sender.send(document);
        });
        let first = match receiver.recv_timeout(timeouts.start) {
            Ok(document) => FirstInput::Open(document?),
            Err(_) => FirstInput::Awaited(Box::new(move || match receiver.recv() {
                Ok(document) => document.map_err(|error| sentence(&error)),
                Err(_) => Err("the input wasn't opened because of an internal error".to_owned()),
            })),
        };
        let mut threads = tui::Threads::default();
        let mut outcome = tui::run(options, Arc::clone(&index), first, &mut threads);
        match opened.get() {
            Some(Ok(Some(control))) => control.close(),
            Some(Err(error)) => outcome = Err(anyhow!("{error}")),
            Some(Ok(None)) | None => {}
        }
        let have_ended = threads.wait(if opening.is_finished() { timeouts.end } else { Duration::ZERO });
        context.input.report_topics(&index.topics(), false);
        let end = outcome.and_then(|exit| end(exit, &index, &subject, context));
        if end.is_ok() {
            let status = index.status();
            let stopped_early = status.stopped_early || !status.finished;
            let mut summary = Summary { faulty: status.faulty, stopped_early, ..status.summary() };
            report(&mut summary);
            if context.output.style.has_json_summary {
                // Nothing can be done about a closed standard error.
                let _ = writeln!(io::stderr(), "{}", summary::json_of_ui(&summary));
            }
        }
        if !have_ended || !opening.is_finished() {
            kafkascope_os::files::remove_unpublished();
            std::process::exit(exit::code(end).into());
        }
        end
    })
}

fn sentence(error: &anyhow::Error) -> String {
    format!("{error:#}")
}

fn options(subject: Subject, context: &Context) -> anyhow::Result<tui::Options> {
    let mut config = context.input.settings.config.clone();
    if !context.terminal.is_interactive() {
        bail!("the terminal UI needs a terminal; to print messages, use `kafkascope list` or `kafkascope show`");
    }
    let input = &context.input;
    config.time = context.output.style.time.unwrap_or(config.time);
    let keys = input.keys()?;
    let given = input.given_topics(&keys)?;
    Ok(tui::Options {
        subject: Subject {
            has_keys: keys.has_sources(),
            searches: keys.searches().clone(),
            is_forced: context.output.guards().is_forced,
            ..subject
        },
        input: InputOptions {
            conversation: input.conversation.clone(),
            keys,
            topics: given.clone(),
            brokers: Some(input.topics.brokers().clone()),
            pipe_filter: input.pipe_filter(),
            has_host_names: input.has_host_names,
            hints: hints(context),
            count: count(input)?,
            limit: input.limit.clone(),
        },
        decoding: input.decoding,
        colored: context.output.style.color != Color::Never,
        filter: input.filter.clone(),
        history: if config.history { FilterHistory::locate(|name| std::env::var_os(name)) } else { None },
        config,
        zone: context.output.style.zone.clone(),
    })
}

/// Where `--count` ends the input.
fn count(input: &Input) -> anyhow::Result<Option<Count<'static>>> {
    let Some(messages) = input.count else { return Ok(None) };
    if input.filter.as_ref().is_some_and(|filter| !filter.conditions_from(Source::Exchange).is_empty()) {
        bail!("the terminal UI can't count exchanges; use --count with `kafkascope list --exchanges`");
    }
    Ok(Some(Count { messages, filter: input.filter.clone(), decoding: input.decoding }))
}

/// Reports a last save, damaged captures and the notes of a proxy, and returns how the command ended.
fn end(exit: Exit, index: &MessageIndex<'_>, subject: &Subject, context: &Context) -> anyhow::Result<End> {
    if let Some(saved) = &exit.saved {
        context.terminal.note(saved);
    }
    if let Some(lost) = &exit.lost {
        log(lost);
    }
    let backlog = subject.relay.backlog();
    if let Some(disk) = &backlog.full_disk {
        let (missed, size) = (subject.missed(disk.refused), units::text(units::bytes, backlog.on_disk));
        log(&format!("{missed} at the limit of {size} in TMPDIR: {}", disk.reason));
    }
    if let evicted @ 1.. = index.status().streams.evicted {
        context.terminal.note(&plural(evicted, "idle connection(s) dropped at the limit of open connections"));
    }
    for limit in &exit.limits {
        context.terminal.note(limit);
    }
    if let Some(ProxyInfo { notes, .. }) = &subject.proxy {
        notes.take();
        notes.history().iter().for_each(|note| log(note));
        exit::check_recording(notes)?;
    }
    let mut errors = index.status().errors;
    errors.extend(subject.relay.unseen_failure());
    for error in &errors {
        log(error);
    }
    if let Some(error) = exit.internal_error {
        bail!("{error}");
    }
    let has_lost_packets = subject.recording.is_none() && backlog.missed() > 0;
    Ok(match exit.signal {
        Some(signal) => End::Signal(signal),
        None if errors.is_empty() && !has_lost_packets && !exit.has_partial_save => End::Done,
        None => End::Damaged,
    })
}
