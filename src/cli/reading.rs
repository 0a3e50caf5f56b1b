//! Opens the input of a command that prints, and writes its messages.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use anyhow::bail;
use kafkascope_base::units;
use kafkascope_formats::format::{Format, FormatOptions};
use kafkascope_formats::tls_notes::searching;
use kafkascope_live::RecordingError;
use kafkascope_os::{progress, signals};
use kafkascope_pipeline::{Input, Numbers, Summary};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::values::Patience;
use kafkascope_query::filter::{Filter, Matcher, Source};
use kafkascope_report::preparation::{Preparation, Selected};
use kafkascope_traffic::capture::{Captures, MAX_COPY, Reread};
use kafkascope_traffic::stream::KeyLog;
use kafkascope_traffic::topic_sources;

use super::context::Context;
use super::exit::End;
use super::near_filter::Rereading;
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
        let preparation = prepare(traits, context)?;
        let waits_for_end = waits_for_end(&preparation, context);
        let read = move |captures, amend: Amend<'_>| {
            let amended: Write<'_> = &|input, options, out| {
                let mut summary = format(input, options, out)?;
                amend(&mut summary);
                Ok(summary)
            };
            write(captures, preparation, traits, amended, context)
        };
        Ok(Self { reread: traits.reread(), waits_for_end, read: Box::new(read) })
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
#[expect(clippy::struct_excessive_bools, reason = "independent traits")]
pub(super) struct FormatTraits {
    /// What its filter selects.
    pub(super) selected: Selected,
    /// It only counts the records of the selected messages and rows.
    pub(super) counts_records: bool,
    /// Its output can't be read before it is complete.
    pub(super) is_whole: bool,
    /// A person reads its first lines while the rest is being written.
    pub(super) is_browsed: bool,
    /// It reads the captures more than once.
    pub(super) rereads: bool,
    /// Its traffic is decrypted, and must not reach a disk.
    pub(super) stays_in_memory: bool,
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
        let selected = if format.has_exchanges { Selected::Exchanges } else { Selected::Messages };
        Self { selected, ..Self::default() }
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
    let preparation = Preparation { numbers: numbers.to_vec(), ..prepare_for(&files, traits, context)? };
    let captures = context.input.open_only(&files, traits.reread(), interruption::stop())?;
    process(captures, preparation, traits, keep, Some(name), context)
}

/// Whether a command prints nothing until its input ends, and has no limit that would end it.
pub(super) fn waits_for_end(preparation: &Preparation<'_>, context: &Context) -> bool {
    preparation.prints_at_end && !preparation.has_limit() && !context.input.limit.is_set()
}

/// Reports an unsuitable filter, and unreadable key logs and names of topics, before waiting for packets.
pub(super) fn prepare(traits: FormatTraits, context: &Context) -> anyhow::Result<Preparation<'static>> {
    prepare_for(&context.input.files, traits, context)
}

fn prepare_for(files: &[PathBuf], traits: FormatTraits, context: &Context) -> anyhow::Result<Preparation<'static>> {
    check_filter(traits, context)?;
    Ok(Preparation {
        look_ahead: look_ahead_limit(traits, context),
        selected: traits.selected,
        prints_at_end: traits.prints_at_end(),
        shows_groups: traits.shows_groups,
        shows_inferred_names: traits.wants_inferred_names,
        ..context.input.preparation(files)?
    })
}

/// Writes the selected messages of open captures, and the closing summary.
pub(super) fn write(
    captures: Captures,
    preparation: Preparation<'static>,
    traits: FormatTraits,
    format: Write<'_>,
    context: &Context,
) -> anyhow::Result<End> {
    process(captures, preparation, traits, format, None, context)
}

/// A capture that is `collected` under a name has no output of its own.
fn process(
    captures: Captures,
    mut preparation: Preparation<'static>,
    traits: FormatTraits,
    format: Write<'_>,
    collected: Option<&str>,
    context: &Context,
) -> anyhow::Result<End> {
    let prefix = collected.map_or_default(|name| format!("{name}: "));
    let Context { input, output, terminal } = context;
    let filter = input.filter.as_ref();
    let selects_messages = traits.selected == Selected::Messages && !traits.counts_records;
    let on_sides = if selects_messages { filter.and_then(Filter::note_on_sides) } else { None };
    for note in filter.and_then(Filter::note).iter().chain(&on_sides) {
        terminal.note(note);
    }
    let mut writer = if collected.is_none() { Some(output.open()?) } else { None };
    let captures =
        if traits.stays_in_memory { captures } else { copy_streams(captures, &preparation, traits.reread(), context)? };
    preparation.decoding = decoding_for(&captures, context);
    let grows = !captures.description().can_look_ahead();
    // All that is read only once is printed like a stream, so that the output doesn't depend on its timing.
    let is_live = grows && !traits.prints_at_end();
    let format_options = FormatOptions { is_live, ..output.style.format_options(preparation.decoding) };
    // The command may run for as long as its input grows, so the file has to be visible at once.
    // Reports, and formats that are only valid as a whole, still replace it at the end.
    if is_live && let Some(writer) = &mut writer {
        writer.publish()?;
    }
    if input.has_host_names {
        captures.names().use_host_names();
    }
    let has_keys = preparation.keys.has_sources();

    let progress = if grows { None } else { terminal.progress(progress_text(&captures, &preparation.keys)) };
    let opener = captures.opener();
    let mut selected = preparation.messages(captures);
    selected.on_damage = Box::new(|damage| match RecordingError::find_in(&damage.error) {
        Some(error) => log(&error.to_string()),
        None => log(&damage.to_string()),
    });
    let (topics, matcher) = (selected.topics.clone(), selected.filter.as_ref().map(Matcher::for_thread));
    let messages = Input::Captures(Box::new(selected));
    let omissions = messages.omissions();
    let following = if grows { input.topics.follow(&topics) } else { None };
    let mut summary = match &mut writer {
        Some(writer) => format(messages, &format_options, &mut signals::WholeMessages::new(writer))?,
        None => format(messages, &format_options, &mut io::sink())?,
    };
    drop((progress, following));
    summary.omissions = omissions.map_or_default(|omissions| omissions.read());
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
    let lacks_copy = traits.prints_at_end() && !traits.stays_in_memory && !summary.missed.is_empty();
    let look_ahead = look_ahead.or_else(|| lacks_copy.then(note_on_copy));
    let mut meanings = matcher.as_ref().map_or_default(Matcher::notes_on_meanings);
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
        let rereading = Rereading { captures, preparation, topics: &topics };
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

/// Replaces streams with files if the command prints at its end, see [`Preparation::copy_streams`].
pub(super) fn copy_streams(
    captures: Captures,
    preparation: &Preparation<'_>,
    reread: Reread,
    context: &Context,
) -> anyhow::Result<Captures> {
    let is_stream = captures.may_wait();
    let captures = preparation.copy_streams(captures, reread)?;
    if is_stream && !captures.may_wait() {
        interruption::end_of_input();
        context.input.topics.catch_up();
    }
    Ok(captures)
}

/// Says why a stream hasn't given the result of a file.
fn note_on_copy() -> String {
    let (most, folder) = (units::text(units::bytes, MAX_COPY), std::env::temp_dir());
    format!(
        "the input didn't fit into a copy, which may take {most} or half of the free space in TMPDIR ({}); for the \
         whole result, save it and read the file",
        folder.display()
    )
}

/// Returns a function that says how far the captures have been read, or that keys are being searched for.
pub(super) fn progress_text(captures: &Captures, keys: &KeyLog) -> impl Fn() -> String + Send + use<> {
    let meter = captures.meter();
    let total = captures.length();
    let searches = keys.searches().clone();
    move || searching(&searches).unwrap_or_else(|| progress::reading(meter.load(Ordering::Relaxed), total))
}

/// Fails if the filter needs exchanges, and the format has requests and responses apart.
fn check_filter(traits: FormatTraits, context: &Context) -> anyhow::Result<()> {
    let mut conditions = context.input.filter.iter().flat_map(|filter| &filter.conditions);
    if traits.selected != Selected::Exchanges
        && let Some(condition) = conditions.find(|condition| condition.field.source() == Source::Exchange)
    {
        bail!("{} is a property of exchanges; use it with `kafkascope list --exchanges`", condition.field);
    }
    Ok(())
}

/// How many bytes of the captures are searched for names. A terminal may get an id instead of a name, but never other messages
/// than a pipe.
fn look_ahead_limit(traits: FormatTraits, context: &Context) -> u64 {
    let is_awaited = traits.is_browsed && context.output.style.device.is_terminal();
    if is_awaited && !context.input.filter.as_ref().is_some_and(Filter::depends_on_names) {
        return topic_sources::MAX_AHEAD_ON_TERMINAL;
    }
    topic_sources::MAX_AHEAD
}
