//! Reads captures and writes their messages: `list`, `show`, `export`, and `live` without the terminal UI.

use std::io::{self, Write as _};
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::available_parallelism;

use anyhow::{Context, anyhow, bail};
use kafkascope_base::small_file;
use kafkascope_formats::format::{Format, FormatOptions};
use kafkascope_formats::tls_notes::searching;
use kafkascope_live::RecordingError;
use kafkascope_os::{progress, signals};
use kafkascope_pipeline::{CaptureInput, Input, Numbers, Selection, Summary};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::{Filter, Matcher};
use kafkascope_report::pasted;
use kafkascope_traffic::capture::{Captures, InputDescription, OpenError, OpenOptions, Opened, Reread, open_input};
use kafkascope_traffic::stream::KeyLog;
use kafkascope_traffic::topic_sources;

use super::args::{CaptureOptions, Common, SummaryFormat};
use super::common::{self, End};
use super::filter::{self, FormatTraits};
use super::{interruption, summary, topics, values};

/// Writes messages, or something about them: [`Format::write`].
pub(super) type Write<'w> =
    &'w dyn Fn(Input<'_, 'static>, &FormatOptions<'static>, &mut dyn io::Write) -> io::Result<Summary>;

impl FormatTraits {
    pub(super) fn of(format: &Format) -> Self {
        Self { has_exchanges: format.has_exchanges, ..Self::default() }
    }

    /// The traits of `list`, `show` and `records`.
    pub(super) fn browsed() -> Self {
        Self { is_browsed: true, ..Self::default() }
    }
}

/// Writes the messages of captures, or those with the given numbers.
pub(super) fn read(numbers: &[Numbers], format: &Format, common: &Common) -> anyhow::Result<End> {
    read_as(FormatTraits { is_browsed: true, ..FormatTraits::of(format) }, numbers, &format.write, common)
}

/// Like [`read`], for a format that depends on arguments.
pub(super) fn read_as(
    traits: FormatTraits,
    numbers: &[Numbers],
    format: Write<'_>,
    common: &Common,
) -> anyhow::Result<End> {
    let keys = prepare(traits, common)?;
    let captures = open(&common.capture, if traits.rereads { Reread::Yes } else { Reread::No }, interruption::stop())?;
    interruption::listen(captures.description(), &common.capture)?;
    process(captures, keys, traits, numbers, format, None, common)
}

/// Reads one of several captures for a command that writes its result later. Notes and errors start with `name`.
pub(super) fn collect(name: &str, numbers: &[Numbers], keep: Write<'_>, common: &Common) -> anyhow::Result<End> {
    let traits = FormatTraits::default();
    let keys = prepare(traits, common)?;
    let captures = open(&common.capture, Reread::No, interruption::stop())?;
    process(captures, keys, traits, numbers, keep, Some(name), common)
}

/// Reports invalid rules before waiting for input.
fn prepare(traits: FormatTraits, common: &Common) -> anyhow::Result<KeyLog> {
    values::decoders(common)?;
    filter::for_format(common, traits)?;
    let keys = keys(common)?;
    topics::given(common, &keys)?;
    Ok(keys)
}

/// Opens the captures. Setting `stop` ends pipes, and files that are followed.
pub(super) fn open(options: &CaptureOptions, reread: Reread, stop: Arc<AtomicBool>) -> Result<Captures, OpenError> {
    match open_input(&options.files, &OpenOptions { follow: options.follow, reread, stop })? {
        Opened::Captures(captures) => Ok(*captures),
        Opened::Other { refusal, .. } => Err(refusal),
    }
}

/// Leads to `explain` if a command has failed because its input has bytes instead of packets.
pub(super) fn with_advice(error: anyhow::Error, common: &Common) -> anyhow::Error {
    let Some(OpenError::Capture { name, error: refusal }) = error.downcast_ref() else { return error };
    if !pasted::may_be_input(refusal) || refusal.to_string().contains("kafkascope explain") {
        return error;
    }
    let path = Path::new(name);
    // What a pipe has delivered can't be examined again.
    if !InputDescription::before_opening(&[path.to_owned()], false).can_be_read_again {
        return anyhow!("{error:#}\nhint: for Kafka messages without packets, use: kafkascope explain -r FILE");
    }
    let (Ok(input), Ok(catalog)) = (small_file::read(path, pasted::MAX_INPUT), common::catalog(common)) else {
        return error;
    };
    if !pasted::is_recognized(&input, refusal, &pasted::Hints::default(), common::decoding(catalog, common)) {
        return error;
    }
    anyhow!(
        "{name}: not a capture file: looks like Kafka data without packets; decode it with: kafkascope explain -r FILE"
    )
}

/// Writes messages and the closing summary.
pub(super) fn write(
    captures: Captures,
    keys: KeyLog,
    traits: FormatTraits,
    numbers: &[Numbers],
    format: Write<'_>,
    common: &Common,
) -> anyhow::Result<End> {
    process(captures, keys, traits, numbers, format, None, common)
}

/// A capture that is `collected` under a name has no output of its own.
fn process(
    mut captures: Captures,
    keys: KeyLog,
    traits: FormatTraits,
    numbers: &[Numbers],
    format: Write<'_>,
    collected: Option<&str>,
    common: &Common,
) -> anyhow::Result<End> {
    // All that is read only once is printed like a stream, so that the output doesn't depend on its timing.
    let grows = !captures.description().can_look_ahead();
    let prefix = collected.map(|name| format!("{name}: ")).unwrap_or_default();
    let options = &common.capture;
    let catalog = common::catalog(common)?;
    // Like the catalog, they must outlive the messages that `diff` keeps.
    let decoders = Box::leak(Box::new(values::decoders(common)?.with_patience(traits.patience)));
    let format_options = FormatOptions {
        decoding: DecodeOptions { decoders: Some(decoders), ..common::decoding(catalog, common) },
        zone: options.time_zone.clone(),
        time: options.time.unwrap_or_default(),
        width: common::terminal_width(common),
        color: common::has_colors(common),
        verbose: common.verbose,
        is_live: grows,
    };
    let mut filter = filter::for_format(common, traits)?;
    if let Some(note) = filter.as_ref().and_then(Filter::note) {
        common::note(&note, common);
    }
    let mut output = collected.is_none().then(|| common::output(common, grows && !traits.is_whole)).transpose()?;
    if options.names {
        captures.names().use_host_names();
    }
    let has_keys = keys.has_sources();

    let (meter, total) = (captures.meter(), captures.length());
    let searches = keys.searches().clone();
    let describe =
        move || searching(&searches).unwrap_or_else(|| progress::reading(meter.load(Ordering::Relaxed), total));
    let progress = if grows { None } else { common::progress(common, describe) };
    let early_damage = std::iter::from_fn(|| captures.peek_time().err()).collect();
    if let (Some(filter), Ok(Some(first))) = (&mut filter, captures.peek_time()) {
        filter.resolve_times(first, &|time| Some(captures.opener()?()?.reaches(time)));
    }
    let topics = topics::known(topics::given(common, &keys)?, &captures);
    let limit = look_ahead_limit(traits, filter.as_ref(), common);
    let topics = topic_sources::looking_ahead(&topics, &captures, catalog, &options.conversation(), &keys, limit);
    let filter = filter.map(Arc::new);
    let input = CaptureInput {
        historian: Some(kafkascope_models::historian::new),
        early_damage,
        captures,
        catalog,
        options: options.conversation(),
        keys,
        topics: topics.clone(),
        selection: Selection::new(numbers.to_vec(), options.count),
        filter: filter.clone().map(|filter| Matcher::new(filter, format_options.decoding)),
        jobs: options.jobs.or_else(|| available_parallelism().ok()).unwrap_or(NonZeroUsize::MIN),
        on_damage: Box::new(|damage| match RecordingError::find_in(&damage.error) {
            Some(error) => common::log(&error.to_string()),
            None => common::log(&damage.to_string()),
        }),
    };
    let input = Input::Captures(Box::new(input));
    let summary = match &mut output {
        Some(output) => format(input, &format_options, &mut signals::WholeMessages::new(output))?,
        None => format(input, &format_options, &mut io::sink())?,
    };
    drop(progress);
    // The remaining work takes no time, so it needn't be interrupted.
    let _complete = signals::defer();
    let is_json = options.summary == SummaryFormat::Json;
    let text = summary::text(&summary, has_keys).filter(|_| !is_json);
    // With --topics, the report below knows better what to suggest.
    let hint = filter.filter(|_| summary.no_match.is_some() && options.topics.is_empty());
    let hint = hint.and_then(|filter| filter.topic_hint(&topics));
    let no_match =
        summary.no_match.as_deref().into_iter().chain(hint).map(str::to_owned).reduce(|a, b| format!("{a}; {b}"));
    let look_ahead = topics::look_ahead_note(&topics, &summary);
    for text in text.iter().chain(&no_match).chain(&summary.empty_fields).chain(&look_ahead) {
        common::note(&format!("{prefix}{text}"), common);
    }
    if collected.is_none() {
        values::report(common);
    }
    topics::report(&topics, hint.is_some(), common);
    if is_json {
        // Nothing can be done about a closed standard error.
        let _ = writeln!(io::stderr(), "{}", summary::json(&summary));
    }
    if let Some(error) = summary.unavailable {
        bail!("{prefix}{error}");
    }
    if let Some(output) = &mut output {
        output.publish()?;
    }
    Ok(if summary.input_errors > 0 { End::Damaged } else { End::Done })
}

/// How many bytes of the captures are searched for names. A terminal may get an id instead of a name, but never other messages
/// than a pipe.
fn look_ahead_limit(traits: FormatTraits, filter: Option<&Filter>, common: &Common) -> u64 {
    if traits.is_browsed && common::writes_to_terminal(common) && !filter.is_some_and(Filter::depends_on_names) {
        topic_sources::MAX_AHEAD_ON_TERMINAL
    } else {
        topic_sources::MAX_AHEAD
    }
}

/// Reads the key logs. Clients create them, so that of `SSLKEYLOGFILE` and those for live traffic need not exist yet.
pub(super) fn keys(common: &Common) -> anyhow::Result<KeyLog> {
    let CaptureOptions { files, follow, .. } = &common.capture;
    // Interfaces and proxies have no files.
    let may_be_live = || files.is_empty() || !InputDescription::before_opening(files, *follow).can_look_ahead();
    let mut keys = KeyLog::default();
    for path in &common.capture.keylog {
        match keys.add_file(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound && may_be_live() => {
                common::note(&format!("waiting for the key log {}, which doesn't exist yet", path.display()), common);
                keys.follow(path);
            }
            added => added.with_context(|| format!("cannot read the key log {}", path.display()))?,
        }
    }
    if let Some(path) = std::env::var_os("SSLKEYLOGFILE").filter(|path| !path.is_empty()) {
        keys.follow(Path::new(&path));
    }
    Ok(keys)
}
