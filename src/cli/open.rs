//! `kafkascope open`: the terminal UI.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::channel;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::bail;
use kafkascope_config::Config;
use kafkascope_index::{Indexer, MessageIndex};
use kafkascope_traffic::capture::{Captures, OpenError, Reread};
use kafkascope_tui::{self as tui, ProxyInfo, Subject};

use super::args::{Color, Common};
use super::common::{self, End};
use super::{filter, input, topics, values};

pub(super) fn run(common: &Common) -> anyhow::Result<End> {
    let options = &common.capture;
    let stop = Arc::new(AtomicBool::new(false));
    let open = || {
        let captures = input::open(options, Reread::Yes, stop.clone())?;
        Ok(Opened { captures: Ok(captures), leave: move || stop.store(true, Ordering::Relaxed) })
    };
    let subject = Subject {
        name: name(&options.files),
        is_transient: options.files.iter().any(|file| file.as_os_str() == "-"),
        inputs: common.inputs.clone(),
        ..Subject::default()
    };
    show(open, subject, options.follow, common)
}

/// A source of packets that has started.
pub(super) struct Opened<L> {
    /// With an error, the UI only shows that, and the source goes on until the user quits.
    pub(super) captures: Result<Captures, OpenError>,
    /// Ends the source. It is called when the user quits.
    pub(super) leave: L,
}

/// Runs the terminal UI over captures. `open` is called once the terminal is known to be usable.
pub(super) fn show<L: FnOnce() + Send>(
    open: impl FnOnce() -> anyhow::Result<Opened<L>> + Send,
    subject: Subject,
    follow: bool,
    common: &Common,
) -> anyhow::Result<End> {
    tui::prepare();
    let mut config = Config::load(common.config.as_deref(), |name| std::env::var_os(name))?;
    if !common::is_interactive() {
        bail!("the terminal UI needs a terminal; to print messages, use `kafkascope list` or `kafkascope show`");
    }
    let options = &common.capture;
    config.time = options.time.unwrap_or(config.time);
    let catalog = common::catalog(common)?;
    let index = MessageIndex::new(catalog).with_jobs(options.jobs);
    let keys = input::keys(common)?;
    let given = topics::given(common, &keys)?;
    let tui_options = tui::Options {
        subject: Subject {
            has_keys: keys.has_sources(),
            searches: keys.searches().clone(),
            is_forced: common.force,
            ..subject
        },
        decoding: values::decoding(common)?,
        colored: common.color != Color::Never,
        follow,
        filter: filter::filter(common)?,
        config,
        zone: options.time_zone.clone(),
    };
    let stop = AtomicBool::new(false);
    thread::scope(|scope| {
        let (opened, is_open) = channel();
        let (index, stop) = (&index, &stop);
        let indexing = scope.spawn(move || match open() {
            Ok(Opened { captures: Ok(captures), leave }) => {
                if options.names {
                    captures.names().use_host_names();
                }
                let topics = topics::known(given, &captures);
                let indexer =
                    Indexer::new(index, captures, options.conversation()).with_keys(keys).with_topics(&topics);
                // Without a receiver, the process is about to end.
                let _ = opened.send(Ok(leave));
                indexer.run(stop);
            }
            Ok(Opened { captures: Err(error), leave }) => {
                index.fail(format!("{:#}", anyhow::Error::from(error)));
                let _ = opened.send(Ok(leave));
            }
            Err(error) => {
                index.fail(format!("{error:#}"));
                let _ = opened.send(Err(error));
            }
        });
        // Errors are reported before the UI starts, unless opening takes long, as it does for a pipe.
        let first = is_open.recv_timeout(if follow { START_TIMEOUT } else { OPEN_TIMEOUT }).ok();
        let mut leave = first.transpose()?;
        let (outcome, workers) = tui::run(&tui_options, index, scope);
        stop.store(true, Ordering::Relaxed);
        let late = match leave {
            None => is_open.try_recv().ok().transpose(),
            Some(_) => Ok(leave.take()),
        };
        let outcome = late.and_then(|leave| {
            if let Some(leave) = leave {
                leave();
            }
            outcome
        });
        let is_working = || workers.iter().any(|worker| !worker.is_finished());
        let since = Instant::now();
        let timeout = if follow && index.status().opened { PROGRAM_TIMEOUT } else { INDEXER_TIMEOUT };
        while (since.elapsed() < WORKER_TIMEOUT && is_working())
            || (since.elapsed() < timeout && !indexing.is_finished())
        {
            thread::sleep(Duration::from_millis(5));
        }
        topics::report(&index.topics(), false, common);
        let end = end(outcome, index, &tui_options.subject);
        if is_working() || !indexing.is_finished() {
            kafkascope_os::files::remove_unpublished();
            std::process::exit(common::exit(end).into());
        }
        end
    })
}

/// Time to wait for captures to open before the UI starts.
const OPEN_TIMEOUT: Duration = Duration::from_millis(300);
/// The same for interfaces, which need another program to start.
const START_TIMEOUT: Duration = Duration::from_secs(1);
/// Time to wait for the indexer after the user quits. It may be blocked by a pipe.
const INDEXER_TIMEOUT: Duration = Duration::from_millis(100);
/// The same for interfaces, where the capturing program has to end.
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(3);
/// Time to wait for the other threads, which may be decoding a large message.
const WORKER_TIMEOUT: Duration = Duration::from_millis(500);

/// Reports damaged captures and the notes of a proxy, and returns how the command ended.
fn end(outcome: anyhow::Result<Option<i32>>, index: &MessageIndex<'_>, subject: &Subject) -> anyhow::Result<End> {
    let signal = outcome?;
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
    Ok(match signal {
        Some(signal) => End::Signal(signal),
        None if errors.is_empty() => End::Done,
        None => End::Damaged,
    })
}

/// Summarizes the names of the captures.
fn name(files: &[PathBuf]) -> String {
    let first = files.first().map(|path| path.display().to_string()).unwrap_or_default();
    let first = if first == "-" { "standard input".to_owned() } else { first };
    match files.len() {
        0 | 1 => first,
        count => format!("{first} and {} more", count - 1),
    }
}
