//! `kafkascope open`: the terminal UI.

use std::sync::mpsc::channel;
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Duration;

use anyhow::{anyhow, bail};
use kafkascope_config::Config;
use kafkascope_index::MessageIndex;
use kafkascope_report::pasted::{Hints, Origin};
use kafkascope_traffic::capture::{InputDescription, Reread};
use kafkascope_tui::{self as tui, Document, Exit, FirstInput, InputOptions, Pasted, ProxyInfo, Subject};

use super::args::{Color, Common};
use super::common::{self, End};
use super::{filter, input, topics, values};

pub(super) fn run(common: &Common) -> anyhow::Result<End> {
    tui::prepare();
    let options = &common.capture;
    let subject =
        Subject { name: Document::name_of(&options.files), inputs: common.inputs.clone(), ..Subject::default() };
    let decoding = values::decoding(common)?;
    let open = || Document::open(&options.files, options.follow, Arc::default(), &hints(common), decoding);
    if !InputDescription::before_opening(&options.files, options.follow).can_look_ahead() {
        return show(open, subject, Timeouts::PIPE, common);
    }
    // What a file is matters more than a missing terminal.
    if !common::is_interactive() {
        input::open(options, Reread::No, Arc::default())?;
    }
    let document = with_progress(common, open)?;
    show(|| Ok(document), subject, Timeouts::OPEN, common)
}

/// Runs the terminal UI over the input of `explain`.
pub(super) fn bytes(name: &str, input: Vec<u8>, hints: &Hints, common: &Common) -> anyhow::Result<End> {
    tui::prepare();
    let decoding = values::decoding(common)?;
    let pasted = with_progress(common, || Pasted::find(name, input, hints, decoding, &Arc::default()))?;
    let subject = Subject { inputs: common.inputs.clone(), ..Subject::default() };
    show(|| Ok(Document::bytes(pasted)), subject, Timeouts::OPEN, common)
}

/// Says what the program is doing if examining bytes takes long, because the UI only starts afterwards.
fn with_progress<T>(common: &Common, examine: impl FnOnce() -> T) -> T {
    let _progress = common::progress(common, || "looking for messages".to_owned());
    examine()
}

/// How bytes are read if the user hasn't said what they are.
fn hints(common: &Common) -> Hints {
    Hints { origin: Origin::new(None, common.values.decode.last().map(String::as_str)), ..Hints::default() }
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
pub(super) fn show(
    open: impl FnOnce() -> anyhow::Result<Document> + Send,
    subject: Subject,
    timeouts: Timeouts,
    common: &Common,
) -> anyhow::Result<End> {
    let options = options(subject, common)?;
    let subject = options.subject.clone();
    let index = Arc::new(MessageIndex::new(common::catalog(common)?).with_jobs(common.capture.jobs));
    // What ends the input, or why it couldn't be opened.
    let opened = OnceLock::new();
    thread::scope(|scope| {
        let (sender, receiver) = channel();
        let opened = &opened;
        let opening = scope.spawn(move || {
            let document = open();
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
        topics::report(&index.topics(), false, common);
        let end = outcome.and_then(|exit| end(exit, &index, &subject, common));
        if !have_ended || !opening.is_finished() {
            kafkascope_os::files::remove_unpublished();
            std::process::exit(common::exit(end).into());
        }
        end
    })
}

fn sentence(error: &anyhow::Error) -> String {
    format!("{error:#}")
}

fn options(subject: Subject, common: &Common) -> anyhow::Result<tui::Options> {
    let mut config = Config::load(common.config.as_deref(), |name| std::env::var_os(name))?;
    if !common::is_interactive() {
        bail!("the terminal UI needs a terminal; to print messages, use `kafkascope list` or `kafkascope show`");
    }
    let options = &common.capture;
    config.time = options.time.unwrap_or(config.time);
    let keys = input::keys(common)?;
    let given = topics::given(common, &keys)?;
    Ok(tui::Options {
        subject: Subject {
            has_keys: keys.has_sources(),
            searches: keys.searches().clone(),
            is_forced: common.force,
            ..subject
        },
        input: InputOptions {
            conversation: options.conversation(),
            keys,
            topics: given.clone(),
            has_host_names: options.names,
            hints: hints(common),
        },
        decoding: values::decoding(common)?,
        colored: common.color != Color::Never,
        filter: filter::filter(common)?,
        config,
        zone: options.time_zone.clone(),
    })
}

/// Reports a last save, damaged captures and the notes of a proxy, and returns how the command ended.
fn end(exit: Exit, index: &MessageIndex<'_>, subject: &Subject, common: &Common) -> anyhow::Result<End> {
    if let Some(saved) = &exit.saved {
        common::note(saved, common);
    }
    if let Some(ProxyInfo { notes, .. }) = &subject.proxy {
        notes.take();
        notes.history().iter().for_each(|note| common::log(note));
        common::check_recording(notes)?;
    }
    let mut errors = index.status().errors;
    errors.extend(subject.recording.as_ref().and_then(|recording| recording.relay.unseen_failure()));
    for error in &errors {
        common::log(error);
    }
    if let Some(error) = exit.internal_error {
        bail!("{error}");
    }
    Ok(match exit.signal {
        Some(signal) => End::Signal(signal),
        None if errors.is_empty() => End::Done,
        None => End::Damaged,
    })
}
