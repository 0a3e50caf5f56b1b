//! Turns the options that commands have in common into an [`Output`] and an [`Input`].
//!
//! After the parser, only this module reads [`Common`].

mod json_notes;
mod protected;
mod results;
mod topics;

use std::io;
use std::path::{Path, PathBuf};

use anyhow::anyhow;
use kafkascope_base::user_info::arguments::hidden;
use kafkascope_config::Settings;
use kafkascope_formats::tables::Table;
use kafkascope_pipeline::Numbers;
use kafkascope_protocol::dissect::{DecodeOptions, Decoders};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::{Filter, RowKind, TimeRange};
use kafkascope_traffic::capture::{EndTime, StreamLimit, expand_folders};

use self::results::Results;
use super::args::{CaptureOptions, Command, CommandLine, Common, LiveArgs, ProxyArgs, SessionArgs, SummaryFormat};
use super::context::Context;
use super::file_type::{FileType, missing_compression};
use super::filter::FilterOptions;
use super::input::Input;
use super::output::{Guards, Output, Style, Target};
use super::terminal::{Device, Terminal, log};
use super::{catalog, debug, stats, values};

/// Resolves the options. It reports a refused output, and invalid schemas, filters and rules, before a command waits
/// for any input.
pub(super) fn context(line: &CommandLine, terminal: Terminal) -> anyhow::Result<Context> {
    let terminal = Terminal { is_quiet: line.common.quiet, is_debugging: line.common.debug, ..terminal };
    if terminal.is_debugging {
        debug::start();
    }
    #[cfg(windows)]
    let named = super::folders::expand_wildcards(&line.files)?;
    #[cfg(not(windows))]
    let named = line.files.clone();
    let captures = if line.asks_for_fields() { named.clone() } else { expand_folders(&named)? };
    let settings = settings(line)?;
    let mut output = output(line, &captures, settings, terminal)?;
    if line.common.capture.follow && captures != named {
        terminal.note("--follow doesn't read files that are added to a folder later");
    }
    for option in &line.idle_options {
        terminal.note(&format!("{option} has no effect on this command"));
    }
    // For `diff`, each folder is one side.
    let files = if matches!(line.command, Command::Diff(_)) { named } else { captures };
    let input = input(line, files, settings, terminal)?;
    topics::check_client_config(line, &input, &mut output)?;
    Ok(Context { input, output, terminal })
}

/// Reads the settings file. A mistake in it must not keep a user from the documentation.
fn settings(line: &CommandLine) -> anyhow::Result<&'static Settings> {
    let load = || Settings::load(line.settings_file(), |name| std::env::var_os(name));
    Ok(Box::leak(Box::new(if line.prints_documentation() { Settings::default() } else { load()? })))
}

fn output(line: &CommandLine, captures: &[PathBuf], settings: &Settings, terminal: Terminal) -> anyhow::Result<Output> {
    let target = target(line, terminal);
    let results = if line.asks_for_fields() { Results::text() } else { Results::of(&line.command, target.file())? };
    if results.file_type == FileType::Json {
        json_notes::note_lines(line, target.file(), terminal);
    }
    let wrong_type = target.file().and_then(|path| results.wrong_type(path));
    // If the command line names no format but that of the file, another one is more than a remark.
    let is_warning = wrong_type.is_some() && json_notes::is_implied(&line.command);
    let mismatch = wrong_type.or_else(|| missing_compression(target.file()?));

    let inputs = protected::files(line, captures, settings);
    let guards = Guards { inputs, is_forced: line.common.force, terminal };
    let style = style(&line.common, &target, terminal);
    let output = Output::new(target, results.file_type, results.origin, guards, style);
    let output = output.map_err(|refusal| match &mismatch {
        // Only a file that its contents protect gives an I/O error. That suggests --force, so say what it would write.
        Some(text) if refusal.is::<io::Error>() => anyhow!("{refusal}\ntip: it would get {text}"),
        _ => refusal,
    })?;
    if let Some(path) = output.file()
        && let Some(text) = mismatch
        && (is_warning || !terminal.is_quiet)
    {
        log(&format!("{} gets {text}", path.display()));
    }
    Ok(output)
}

/// What `-o` means to the command.
fn target(line: &CommandLine, terminal: Terminal) -> Target {
    match (&line.command, Target::new(line.common.output.as_deref())) {
        (Command::Open(_), Target::Stdout | Target::File(_)) if !line.asks_for_fields() => {
            terminal.note("`open` writes nothing to -o; use `list`, `export` or `slice`");
            Target::Default
        }
        (Command::Layout(layout), Target::File(path)) if layout.fills_folder() => Target::Folder(path),
        (Command::Man(man), target) => man.all.clone().map_or(target, Target::Folder),
        (_, target) => target,
    }
}

fn style(common: &Common, target: &Target, terminal: Terminal) -> Style {
    Style {
        device: if target.file().is_some() { Device::FileOrPipe } else { terminal.stdout },
        reaches_terminal: terminal.output_device(target.file()).is_terminal(),
        color: common.color,
        is_verbose: common.verbose,
        time: common.capture.time,
        zone: common.capture.time_zone.clone(),
        has_json_summary: common.capture.summary == SummaryFormat::Json,
    }
}

fn input(
    line: &CommandLine,
    files: Vec<PathBuf>,
    settings: &'static Settings,
    terminal: Terminal,
) -> anyhow::Result<Input> {
    let Common { capture, .. } = &line.common;
    // Options for decoding may come from an alias, and must not keep a user from the documentation.
    let prints_documentation = line.prints_documentation();
    let schemas = if prints_documentation { &[] } else { line.common.schemas.as_slice() };
    // Threads that aren't joined borrow the catalog and the decoders, so both last as long as the process.
    let catalog: &Catalog = Box::leak(Box::new(catalog::load(schemas, terminal)?));
    let (numbers, numbers_in_filter): (&[Numbers], &[Numbers]) =
        if line.command.picks_messages() { (&capture.message, &[]) } else { (&[], &capture.message) };
    let filter_options = if prints_documentation {
        FilterOptions::default()
    } else {
        FilterOptions::parse(
            capture,
            numbers_in_filter,
            rows_of(&line.command, line.common.output.as_deref(), catalog),
            catalog,
        )?
    };
    let filter = filter_options.combined();
    let reads_records = shows_records(line, terminal) || filter.as_ref().is_some_and(Filter::looks_into_records);
    let decoders = if prints_documentation {
        Decoders::default()
    } else {
        values::decoders(&line.common.values, &settings.values, reads_records)?
    };
    let decoders: &Decoders = Box::leak(Box::new(decoders));
    Ok(Input {
        files,
        interface: line.interface.clone(),
        follow: capture.follow,
        jobs: kafkascope_os::process::jobs(capture.jobs),
        conversation: kafkascope_traffic::conversation::Options {
            // As for `decoding` below.
            show_secrets: line.common.show_secrets,
            ..capture.conversation()
        },
        has_host_names: capture.names,
        key_logs: capture.keylog.clone(),
        topics: topics::sources(line, &settings.topics, terminal)?,
        numbers: numbers.to_vec(),
        limit: stream_limit(line, numbers_in_filter, filter.as_ref()),
        filter,
        filter_options,
        count: capture.count,
        selecting_options: selecting_options(capture, numbers_in_filter),
        catalog,
        decoders,
        decoding: DecodeOptions {
            decoders: Some(decoders),
            max_inflate: line.common.max_inflate,
            // This is the only way for a command to get secrets.
            show_secrets: line.common.show_secrets,
            ..DecodeOptions::new(catalog)
        },
        has_registry: line.common.values.registry.is_some() || decoders.has_registry(),
        last_decode_rule: line.common.values.decode.last().cloned(),
        settings,
        terminal,
    })
}

/// A command that picks its messages itself also knows when it has them, so `numbers` are only those in the filter.
fn stream_limit(line: &CommandLine, numbers: &[Numbers], filter: Option<&Filter>) -> StreamLimit {
    let CaptureOptions { to, time_zone, .. } = &line.common.capture;
    let packets = if let Command::Show(show) = &line.command { show.packet.as_slice() } else { &[] };
    let to = to.as_ref().and_then(|text| TimeRange::parse(text, time_zone));
    let time = to.filter(|to| !filter.is_some_and(|filter| filter.repeats_daily(*to))).map(|to| {
        let zone = time_zone.clone();
        EndTime::new(move |first| to.resolve(first, &zone, &|_| None))
    });
    StreamLimit { message: Numbers::last_of(numbers), packet: Numbers::last_of(packets), time }
}

/// The rows that the filter of a command selects, which decide what its names mean.
fn rows_of(command: &Command, output: Option<&Path>, catalog: &Catalog) -> RowKind {
    match command {
        Command::Export(export) if export.exchanges => RowKind::Exchanges,
        Command::Export(export) => export.table(output).map_or(RowKind::Messages, Table::rows),
        Command::Records(_) => RowKind::Records,
        Command::List(list) if list.exchanges => RowKind::Exchanges,
        // The command reports an invalid query itself.
        Command::Stats(arguments) => {
            stats::query(arguments, catalog).map_or(RowKind::Messages, |query| query.row_kind())
        }
        Command::Live(LiveArgs { session, .. }) | Command::Proxy(ProxyArgs { session, .. }) => {
            session.command().map_or(RowKind::Messages, |command| rows_of(&command, output, catalog))
        }
        _ => RowKind::Messages,
    }
}

fn selecting_options(options: &CaptureOptions, numbers: &[Numbers]) -> Vec<String> {
    let CaptureOptions { filter, from, to, count, .. } = options;
    let count = count.map(|count| count.to_string());
    let numbers = numbers.iter().map(ToString::to_string).reduce(|all, next| format!("{all},{next}"));
    let options = [("--filter", filter), ("--from", from), ("--to", to), ("--message", &numbers), ("--count", &count)];
    options.iter().filter_map(|(name, value)| Some(format!("{name} '{}'", hidden(value.as_ref()?)))).collect()
}

/// Whether a command shows or examines keys and values even without a filter. Others don't read the settings for them.
fn shows_records(line: &CommandLine, terminal: Terminal) -> bool {
    if line.asks_for_fields() {
        return false;
    }
    match &line.command {
        Command::Open(_)
        | Command::Show(_)
        | Command::Records(_)
        | Command::Export(_)
        | Command::Diff(_)
        | Command::Explain(_) => true,
        Command::Check(check) => check.reads_captures(),
        Command::Stats(stats) => names_contents(&stats.by),
        Command::List(list) => names_contents(&list.fields),
        Command::Live(capture) => !capture.lists_interfaces() && session_shows_records(&capture.session, terminal),
        Command::Proxy(proxy) => session_shows_records(&proxy.session, terminal),
        _ => false,
    }
}

fn session_shows_records(session: &SessionArgs, terminal: Terminal) -> bool {
    let is_list = session.list || session.exchanges || !session.fields.is_empty() || !terminal.is_interactive();
    session.records || session.check || session.export.is_some() || names_contents(&session.fields) || !is_list
}

/// Whether a field may lead into a key, a value or a header.
fn names_contents(fields: &[String]) -> bool {
    let is_content = |name: &str| {
        let name = name.trim().trim_start_matches('_').to_lowercase();
        // Also `value_schema` and its like.
        name == "headers" || matches!(name.split('_').next(), Some("key" | "value"))
    };
    fields.iter().any(|field| field.trim() == "body" || field.split('.').any(is_content))
}
