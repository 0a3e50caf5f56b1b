//! Opens the input of a command that prints, and writes its messages.

use std::io::{self, Write as _};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use anyhow::bail;
use kafkascope_formats::format::{Format, FormatOptions};
use kafkascope_formats::tls_notes::searching;
use kafkascope_live::RecordingError;
use kafkascope_os::{progress, signals};
use kafkascope_pipeline::{CaptureInput, Input, Numbers, Selection, Summary};
use kafkascope_protocol::dissect::{DecodeOptions, TopicNames};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::values::Patience;
use kafkascope_query::filter::{Filter, Matcher, Source};
use kafkascope_report::inference;
use kafkascope_traffic::capture::{Captures, Damage, Reread};
use kafkascope_traffic::stream::KeyLog;
use kafkascope_traffic::{conversation, topic_sources};

use super::context::Context;
use super::exit::End;
use super::near_filter::{Rereading, Selected};
use super::session::Session;
use super::terminal::log;
use super::{interface, interruption, summary, topics};

/// Writes messages, or something about them: [`Format::write`].
type Writer<'w> = dyn Fn(Input<'_, 'static>, &FormatOptions<'static>, &mut dyn io::Write) -> io::Result<Summary> + 'w;
pub(super) type Write<'w> = &'w Writer<'w>;

/// Gets the summary of what was read before it is printed, and adds what only the source of the packets knows.
pub(super) type Amend<'a> = &'a dyn Fn(&mut Summary);

/// What a command prints, once its options have been checked. `live` and `proxy` can print it too.
pub(super) struct Printer {
    pub(super) traits: FormatTraits,
    pub(super) write: Box<Writer<'static>>,
}

impl Printer {
    pub(super) fn new(
        traits: FormatTraits,
        write: impl Fn(Input<'_, 'static>, &FormatOptions<'static>, &mut dyn io::Write) -> io::Result<Summary> + 'static,
    ) -> Self {
        Self { traits, write: Box::new(write) }
    }

    pub(super) fn browsed(format: &Format) -> Self {
        Self::new(FormatTraits { is_browsed: true, ..FormatTraits::of(format) }, format.write)
    }

    pub(super) fn run(&self, context: &Context) -> anyhow::Result<End> {
        read_as(self.traits, &self.write, context)
    }
}

/// A command that is ready for its packets, wherever they come from.
pub(super) struct Reader<'a> {
    pub(super) reread: Reread,
    /// It prints nothing until something else has ended its input.
    pub(super) waits_for_end: bool,
    pub(super) read: Box<Read<'a>>,
}

type Read<'a> = dyn FnOnce(Captures, Amend<'_>) -> anyhow::Result<End> + 'a;

impl<'a> Reader<'a> {
    /// A reader that writes the selected messages, and the closing summary.
    pub(super) fn of(traits: FormatTraits, format: Box<Writer<'a>>, context: &'a Context) -> anyhow::Result<Self> {
        let keys = prepare(traits, context)?;
        let read = move |captures, amend: Amend<'_>| {
            let amended: Write<'_> = &|input, options, out| {
                let mut summary = format(input, options, out)?;
                amend(&mut summary);
                Ok(summary)
            };
            write(captures, keys, traits, amended, context)
        };
        // The copy of an interface's packets can be read again, so they need no second one.
        let is_copied = context.input.interface.is_some() && copy_limit(traits, context).is_some();
        let reread = if is_copied { Reread::No } else { traits.reread() };
        Ok(Self { reread, waits_for_end: waits_for_end(traits, context), read: Box::new(read) })
    }

    /// Reads the files, the pipes or the interface of the command line.
    pub(super) fn run(self, context: &'a Context) -> anyhow::Result<End> {
        if let Some(chosen) = &context.input.interface {
            return interface::capture(chosen, Session::printing(self, None, context)?, context);
        }
        let captures = context.input.open(self.reread, interruption::stop())?;
        interruption::listen(captures.description(), context.input.follow)?;
        (self.read)(captures, &|_| ())
    }
}

/// How a format differs from others.
#[derive(Debug, Clone, Copy, Default)]
#[allow(clippy::struct_excessive_bools, reason = "independent traits")]
pub(super) struct FormatTraits {
    /// Its filter selects records instead of messages.
    pub(super) selects_records: bool,
    /// It only counts the records of the selected messages and rows.
    pub(super) counts_records: bool,
    /// It combines requests with responses.
    pub(super) has_exchanges: bool,
    /// Its output can't be read before it is complete.
    pub(super) is_whole: bool,
    /// A person reads its first lines while the rest is being written.
    pub(super) is_browsed: bool,
    /// It reads the captures more than once.
    pub(super) rereads: bool,
    /// It prints nothing before the end of its input.
    pub(super) is_report: bool,
    /// It shows inferred names of topics even if no filter asks for topics, but has no models of its own.
    pub(super) wants_inferred_names: bool,
    /// Its output says which names of topics are inferred.
    pub(super) notes_inferences: bool,
    /// It has a column `group`, which the models have to infer for fetches.
    pub(super) shows_groups: bool,
}

impl FormatTraits {
    pub(super) fn of(format: &Format) -> Self {
        Self { has_exchanges: format.has_exchanges, ..Self::default() }
    }

    /// The traits of `stats`, `check` and their like.
    pub(super) fn report() -> Self {
        Self { is_report: true, ..Self::default() }
    }

    fn prints_at_end(self) -> bool {
        self.is_report || self.is_whole
    }

    fn reread(self) -> Reread {
        if self.rereads { Reread::Yes } else { Reread::No }
    }

    /// The traits of `list`, `show` and `records`.
    pub(super) fn browsed() -> Self {
        Self { is_browsed: true, ..Self::default() }
    }
}

/// Writes the selected messages of the captures.
pub(super) fn read_as(traits: FormatTraits, format: Write<'_>, context: &Context) -> anyhow::Result<End> {
    Reader::of(traits, Box::new(format), context)?.run(context)
}

/// Reads one of several captures for a command that writes its result later. Notes and errors start with `name`.
pub(super) fn collect(
    file: &Path,
    name: &str,
    numbers: &[Numbers],
    keep: Write<'_>,
    context: &Context,
) -> anyhow::Result<End> {
    let files = [file.to_owned()];
    let traits = FormatTraits::report();
    filter_for(traits, context)?;
    let keys = context.input.keys_for(&files)?;
    context.input.given_topics(&keys)?;
    let captures = context.input.open_only(&files, traits.reread(), interruption::stop())?;
    process(captures, keys, traits, numbers, keep, Some(name), context)
}

/// Whether a command needs all of its input before it prints. A limit on the messages has to end even an endless input.
fn waits_for_end(traits: FormatTraits, context: &Context) -> bool {
    let input = &context.input;
    let has_last_message = !input.numbers.is_empty() && input.numbers.iter().all(|range| range.last().is_some());
    traits.prints_at_end() && input.count.is_none() && !(has_last_message && input.interface.is_some())
}

/// How many bytes of a stream a command copies to a file before it decodes any, if it does. Only a file can be read ahead,
/// for names of topics, groups of fetches and ids of clusters.
fn copy_limit(traits: FormatTraits, context: &Context) -> Option<u64> {
    let input = &context.input;
    if !waits_for_end(traits, context) {
        return None;
    }
    let needs_inferences = traits.shows_groups || input.filter.as_ref().is_some_and(Filter::needs_inferences);
    if let Some(interface) = &input.interface {
        // A report can do without a copy, so that must neither fill the disk nor cost packets. While it is decoded, up to as
        // many bytes again wait in the system's buffer, and connections are given up when that is half full.
        let quarter_of_buffer = (u64::from(interface.buffer) << 20) / 4;
        return Some(if traits.is_report && !traits.rereads && !needs_inferences {
            quarter_of_buffer
        } else {
            u64::MAX
        });
    }
    // The traffic of a proxy, which has no files, is decrypted and stays in memory.
    (needs_inferences && !input.files.is_empty()).then_some(u64::MAX)
}

/// Reports an unsuitable filter, and unreadable key logs and names of topics, before waiting for packets.
pub(super) fn prepare(traits: FormatTraits, context: &Context) -> anyhow::Result<KeyLog> {
    filter_for(traits, context)?;
    let keys = context.input.keys()?;
    context.input.given_topics(&keys)?;
    Ok(keys)
}

/// Writes the selected messages of open captures, and the closing summary.
pub(super) fn write(
    captures: Captures,
    keys: KeyLog,
    traits: FormatTraits,
    format: Write<'_>,
    context: &Context,
) -> anyhow::Result<End> {
    process(captures, keys, traits, &context.input.numbers, format, None, context)
}

/// A capture that is `collected` under a name has no output of its own.
fn process(
    captures: Captures,
    keys: KeyLog,
    traits: FormatTraits,
    numbers: &[Numbers],
    format: Write<'_>,
    collected: Option<&str>,
    context: &Context,
) -> anyhow::Result<End> {
    let prefix = collected.map(|name| format!("{name}: ")).unwrap_or_default();
    let Context { input, output, terminal } = context;
    let mut filter = filter_for(traits, context)?;
    let omissions = filter.as_mut().map(Filter::count_omissions);
    let selects_messages = !traits.has_exchanges && !traits.selects_records && !traits.counts_records;
    let on_sides = if selects_messages { filter.as_ref().and_then(Filter::note_on_sides) } else { None };
    for note in filter.as_ref().and_then(Filter::note).iter().chain(&on_sides) {
        terminal.note(note);
    }
    let mut writer = if collected.is_none() { Some(output.open()?) } else { None };
    let (mut captures, mut early_damage) = copy_if_needed(captures, traits, context)?;
    let decoding = decoding_for(&captures, context);
    // All that is read only once is printed like a stream, so that the output doesn't depend on its timing.
    let grows = !captures.description().can_look_ahead();
    let format_options = FormatOptions { is_live: grows, ..output.style.format_options(decoding) };
    // The command may run for as long as its input grows, so the file has to be visible at once.
    // Reports, and formats that are only valid as a whole, still replace it at the end.
    if grows
        && !traits.prints_at_end()
        && let Some(writer) = &mut writer
    {
        writer.publish()?;
    }
    if input.has_host_names {
        captures.names().use_host_names();
    }
    let has_keys = keys.has_sources();

    let progress = if grows { None } else { terminal.progress(progress_text(&captures, &keys)) };
    early_damage.extend(std::iter::from_fn(|| captures.peek_time().err()));
    if let (Some(filter), Ok(Some(first))) = (&mut filter, captures.peek_time()) {
        filter.resolve_times(first, &|time| Some(captures.opener()?()?.reaches(time)));
    }
    let topics = input.known_topics(&keys, &captures)?;
    let limit = look_ahead_limit(traits, filter.as_ref(), context);
    let opener = captures.opener();
    let all = all_messages(captures, input.catalog, &input.conversation, keys.clone(), &topics, limit);
    let filter = filter.map(Arc::new);
    let matcher = filter.clone().map(|filter| Matcher::new(filter, format_options.decoding));
    let mut selected = CaptureInput {
        early_damage,
        selection: Selection::new(numbers.to_vec(), input.count),
        filter: matcher.as_ref().map(Matcher::for_thread),
        jobs: input.jobs,
        on_damage: Box::new(|damage| match RecordingError::find_in(&damage.error) {
            Some(error) => log(&error.to_string()),
            None => log(&damage.to_string()),
        }),
        ..all
    };
    selected = inference::prepare(selected, input.catalog, traits.shows_groups);
    if traits.wants_inferred_names && !selected.topics.may_infer() {
        selected = inference::topics_on_demand(selected, input.catalog);
    }
    let topics = selected.topics.clone();
    let messages = Input::Captures(Box::new(selected));
    let following = if grows { input.topics.follow(&topics) } else { None };
    let mut summary = match &mut writer {
        Some(writer) => format(messages, &format_options, &mut signals::WholeMessages::new(writer))?,
        None => format(messages, &format_options, &mut io::sink())?,
    };
    drop((progress, following));
    summary.omissions = omissions.map(|omissions| omissions.read()).unwrap_or_default();
    // The remaining work takes no time, so it needn't be interrupted.
    let _complete = signals::defer();
    let is_json = output.style.has_json_summary;
    let text = summary::text(&summary, has_keys).filter(|_| !is_json);
    // With --topics, the report below knows better what to suggest.
    let needs_hint = summary.no_match.is_some() && !input.topics.has_option();
    let has_hint = needs_hint && filter.is_some_and(|filter| filter.may_miss_topics(&topics));
    let hint = has_hint.then(|| format!("some topics are only known by id; {}", input.topics.hint(&topics)));
    let no_match = summary.no_match.clone().into_iter().chain(hint).reduce(|a, b| format!("{a}; {b}"));
    let look_ahead = topics::look_ahead_note(&topics, &summary);
    let mut meanings = matcher.as_ref().map(Matcher::notes_on_meanings).unwrap_or_default();
    if selects_messages && on_sides.is_none() {
        meanings.extend(matcher.as_ref().and_then(Matcher::note_on_shadowed_fields));
    }
    let on_period = summary.omissions.note_on_period();
    let on_cells = summary.empty_fields.iter().chain(&summary.changed_cells);
    let on_results = on_cells.chain(&summary.uncounted_rows).chain(&on_period);
    for text in text.iter().chain(&no_match).chain(&meanings).chain(on_results).chain(&look_ahead) {
        terminal.note(&format!("{prefix}{text}"));
    }
    if collected.is_none() {
        input.report_values();
    }
    if !traits.notes_inferences {
        input.report_inferences(&summary.topics);
    }
    input.report_topics(&topics, has_hint);
    // This comes after the counts of keys and values, which its trials would raise.
    if no_match.is_some() && collected.is_none() && !terminal.is_quiet {
        let captures = opener.and_then(|open| open());
        let rereading = Rereading { captures, keys, topics: &topics, selected: Selected::by(traits) };
        rereading.advice(context).iter().for_each(|advice| terminal.note(advice));
    }
    if is_json {
        // Nothing can be done about a closed standard error.
        let _ = writeln!(io::stderr(), "{}", summary::json(&summary));
    }
    if let Some(error) = summary.unavailable {
        bail!("{prefix}{error}");
    }
    if let Some(writer) = &mut writer {
        writer.publish()?;
    }
    Ok(end_of(&summary))
}

fn decoding_for(captures: &Captures, context: &Context) -> DecodeOptions<'static> {
    // Packets are dropped while a decoder waits for a schema registry.
    let patience = if captures.is_live() { Patience::Brief } else { Patience::Full };
    // Like the catalog, they must outlive the messages that `diff` keeps.
    let decoders = Box::leak(Box::new(context.input.decoders.with_patience(patience)));
    DecodeOptions { decoders: Some(decoders), ..context.input.decoding }
}

fn end_of(summary: &Summary) -> End {
    if summary.input_errors > 0 {
        return End::Damaged;
    }
    if summary.missed.is_empty() { End::Done } else { End::Partial }
}

/// Copies the streams if the command reads them ahead. Also returns the damage that was found by that.
fn copy_if_needed(
    captures: Captures,
    traits: FormatTraits,
    context: &Context,
) -> anyhow::Result<(Captures, Vec<Damage>)> {
    let Some(limit) = copy_limit(traits, context) else { return Ok((captures, Vec::new())) };
    let (copies, damage) = captures.into_copies(traits.reread(), limit)?;
    if copies.description().can_look_ahead() {
        interruption::end_of_input();
        context.input.topics.catch_up();
    }
    Ok((copies, damage))
}

/// The pipeline's input for all messages, on one thread, with damage only counted. The first `look_ahead` bytes are
/// searched for more names of topics.
pub(super) fn all_messages(
    captures: Captures,
    catalog: &'static Catalog,
    options: &conversation::Options,
    keys: KeyLog,
    topics: &TopicNames,
    look_ahead: u64,
) -> CaptureInput<'static> {
    CaptureInput {
        topics: topic_sources::looking_ahead(topics, &captures, catalog, options, &keys, look_ahead),
        options: options.clone(),
        keys,
        batch_outcomes: Some(kafkascope_models::batch_outcomes::new),
        ..CaptureInput::new(captures, catalog)
    }
}

/// Returns a function that says how far the captures have been read, or that keys are being searched for.
pub(super) fn progress_text(captures: &Captures, keys: &KeyLog) -> impl Fn() -> String + Send + use<> {
    let meter = captures.meter();
    let total = captures.length();
    let searches = keys.searches().clone();
    move || searching(&searches).unwrap_or_else(|| progress::reading(meter.load(Ordering::Relaxed), total))
}

/// The filter of the command line. Fails if it needs exchanges, and the format has requests and responses apart.
fn filter_for(traits: FormatTraits, context: &Context) -> anyhow::Result<Option<Filter>> {
    let Some(filter) = context.input.filter.clone() else { return Ok(None) };
    if !traits.has_exchanges
        && let Some(condition) = filter.conditions.iter().find(|condition| condition.field.source() == Source::Exchange)
    {
        bail!("{} is a property of exchanges; use it with `kafkascope list --exchanges`", condition.field);
    }
    Ok(Some(filter))
}

/// How many bytes of the captures are searched for names. A terminal may get an id instead of a name, but never other messages
/// than a pipe.
fn look_ahead_limit(traits: FormatTraits, filter: Option<&Filter>, context: &Context) -> u64 {
    if traits.shows_groups || filter.is_some_and(Filter::needs_inferences) {
        u64::MAX
    } else if traits.is_browsed
        && context.output.style.device.is_terminal()
        && !filter.is_some_and(Filter::depends_on_names)
    {
        topic_sources::MAX_AHEAD_ON_TERMINAL
    } else {
        topic_sources::MAX_AHEAD
    }
}
