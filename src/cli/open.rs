//! `kafkascope open`: the terminal UI.

use std::io::{self, BufRead, Cursor, Read};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use kafkascope_config::Config;
use kafkascope_index::MessageIndex;
use kafkascope_report::pasted::{Hints, MAX_INPUT, Origin, may_be_input};
use kafkascope_traffic::capture::{CaptureReader, Captures, OpenError, Reread};
use kafkascope_tui::{self as tui, Document, FirstInput, InputOptions, Pasted, ProxyInfo, Subject};

use super::args::{Color, Common};
use super::common::{self, End};
use super::{filter, input, topics, values};

pub(super) fn run(common: &Common) -> anyhow::Result<End> {
    tui::prepare();
    let options = &common.capture;
    let subject = Subject {
        name: name(&options.files),
        is_transient: options.files.iter().any(|file| file.as_os_str() == "-" || !file.is_file()),
        inputs: common.inputs.clone(),
        ..Subject::default()
    };
    let only_file = match options.files.as_slice() {
        [file] if !options.follow => Some(file),
        _ => None,
    };
    let is_piped = only_file.is_some_and(|file| file.as_os_str() == "-");
    if let Some(file) = only_file
        && !is_piped
        && file.is_file()
    {
        // What a file is matters more than a missing terminal.
        if !common::is_interactive() {
            input::open(options, Reread::No, Arc::default())?;
        }
        let decoding = values::decoding(common)?;
        let document = with_progress(common, || Document::open(file, &hints(common), decoding, &Arc::default()))?;
        if let Document::Bytes(_, pasted) = document {
            return show_bytes(pasted, subject, common);
        }
    }
    let stop = Arc::new(AtomicBool::new(false));
    let (found_bytes, bytes) = channel();
    let open = move || {
        let piped = if is_piped { examine_standard_input(common)? } else { Piped::Untouched };
        let captures = match piped {
            Piped::Untouched => input::open(options, Reread::Yes, stop.clone())?,
            Piped::Capture(captures) => *captures,
            Piped::Bytes(pasted) => {
                // Without a receiver, the process is about to end.
                let _ = found_bytes.send(Arc::new(pasted));
                Captures::new()
            }
        };
        Ok(Opened { captures: Ok(captures), leave: move || stop.store(true, Ordering::Relaxed) })
    };
    show_either(open, bytes, subject, options.follow, common)
}

/// Runs the terminal UI over the input of `explain`.
pub(super) fn bytes(name: &str, input: Vec<u8>, hints: &Hints, common: &Common) -> anyhow::Result<End> {
    tui::prepare();
    let decoding = values::decoding(common)?;
    let pasted = with_progress(common, || Pasted::find(name, input, hints, decoding, &Arc::default()))?;
    show_bytes(Arc::new(pasted), Subject { inputs: common.inputs.clone(), ..Subject::default() }, common)
}

fn show_bytes(pasted: Arc<Pasted<'static>>, subject: Subject, common: &Common) -> anyhow::Result<End> {
    let (found_bytes, bytes) = channel();
    // The receiver still exists.
    let _ = found_bytes.send(pasted);
    show_either(|| Ok(Opened { captures: Ok(Captures::new()), leave: || () }), bytes, subject, false, common)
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

/// What standard input is.
enum Piped {
    /// Nothing was taken from it, because it starts like a capture.
    Untouched,
    Capture(Box<Captures>),
    Bytes(Pasted<'static>),
}

/// Waits until it is known whether standard input is a capture. If it isn't, it is read to its end.
fn examine_standard_input(common: &Common) -> anyhow::Result<Piped> {
    let why_no_capture = |input: &mut dyn Read| CaptureReader::new(input).err().filter(may_be_input);
    let mut stdin = io::stdin().lock();
    if why_no_capture(&mut stdin.fill_buf().context("cannot read standard input")?).is_none() {
        return Ok(Piped::Untouched);
    }
    // A capture may follow the messages of tcpdump, or arrive in very small pieces.
    let mut recorder = Recorder { input: stdin, seen: Vec::new() };
    let error = why_no_capture(&mut recorder);
    let Recorder { input: stdin, seen: mut input } = recorder;
    let Some(error) = error else {
        drop(stdin);
        let mut captures = Captures::new();
        captures.add_stream("-", Cursor::new(input).chain(io::stdin()), Reread::Yes)?;
        return Ok(Piped::Capture(Box::new(captures)));
    };
    let refusal = OpenError::Capture { name: "-".to_owned(), error };
    stdin.take(MAX_INPUT).read_to_end(&mut input).context("cannot read standard input")?;
    if input.len() as u64 > MAX_INPUT {
        return Err(refusal.into());
    }
    let decoding = values::decoding(common)?;
    Pasted::instead_of_capture("standard input", input, &refusal, &hints(common), decoding, &Arc::default())
        .map(Piped::Bytes)
}

/// Keeps what is read, so that it can be read again.
struct Recorder<R> {
    input: R,
    seen: Vec<u8>,
}

impl<R: Read> Read for Recorder<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.input.read(buffer)?;
        self.seen.extend_from_slice(buffer.get(..count).unwrap_or_default());
        Ok(count)
    }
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
    show_either(open, channel().1, subject, follow, common)
}

/// Like [`show`], but if `bytes` delivers something, that is shown instead of the captures.
fn show_either<L: FnOnce() + Send>(
    open: impl FnOnce() -> anyhow::Result<Opened<L>> + Send,
    bytes: Receiver<Arc<Pasted<'static>>>,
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
        pasted: None,
        input: InputOptions {
            conversation: options.conversation(),
            keys,
            topics: given.clone(),
            has_host_names: options.names,
            hints: hints(common),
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
        let (index, stop, input) = (&index, &stop, &tui_options.input);
        let indexing = scope.spawn(move || match open() {
            Ok(Opened { captures: Ok(captures), leave }) => {
                // Without a receiver, the process is about to end.
                let _ = opened.send(Ok(leave));
                input.index(index, captures, stop);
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
        let mut closed = Ok(());
        let mut close = || {
            stop.store(true, Ordering::Relaxed);
            match leave.take().map(Ok).or_else(|| is_open.try_recv().ok()) {
                Some(Ok(leave)) => leave(),
                Some(Err(error)) => closed = Err(error),
                None => {}
            }
        };
        let (outcome, workers) = tui::run(&tui_options, index, FirstInput { bytes, close: &mut close }, scope);
        close();
        let outcome = closed.and(outcome);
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
