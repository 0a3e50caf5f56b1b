//! What all commands share: schemas, output, colors, messages and exit codes.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal, Write};
use std::path::Path;
use std::sync::Arc;
use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, bail};
use kafkascope_base::text::is_unsafe;
use kafkascope_formats::colors::Colors;
use kafkascope_os::files::{self, Output, find_same};
use kafkascope_os::notes::Notes;
use kafkascope_os::progress::{self, Progress};
use kafkascope_os::signals;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::{Catalog, SchemaError};
use kafkascope_protocol::render::tree_text::TreeOptions;

use super::args::{Color, Common};

/// How a successful command ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    Done,
    /// There are findings that `--fail-on` asks for.
    Found,
    /// An input is damaged or truncated; everything readable was processed.
    Damaged,
    /// A signal ended the terminal UI, or the command of a proxy.
    Signal(i32),
    /// The command of a proxy has failed with this exit code.
    Command(u8),
}

/// Reports an error and returns the exit code.
pub(super) fn exit(outcome: anyhow::Result<End>) -> u8 {
    match outcome {
        Ok(End::Done) => 0,
        Ok(End::Found) => 1,
        Ok(End::Damaged) => 3,
        Ok(End::Command(code)) => code,
        // The convention of shells.
        Ok(End::Signal(signal)) => u8::try_from(signal).map_or(u8::MAX, |signal| signal.saturating_add(128)),
        Err(error) if is_broken_pipe(&error) => 0,
        Err(error) => {
            log(&format!("{error:#}"));
            2
        }
    }
}

pub(super) fn is_broken_pipe(error: &anyhow::Error) -> bool {
    let mut causes = error.chain().filter_map(|cause| cause.downcast_ref::<io::Error>());
    causes.any(|cause| cause.kind() == io::ErrorKind::BrokenPipe)
}

/// Writes a message to standard error, escaped: file names, arguments and captured bytes may be part of it.
pub(super) fn log(text: &str) {
    // Nothing can be done about a closed standard error.
    let _ = progress::hidden(|| signals::writing(|| writeln!(io::stderr(), "kafkascope: {}", visible(text))));
}

/// Writes a message unless `--quiet` is given.
pub(super) fn note(text: &str, common: &Common) {
    if !common.quiet {
        log(text);
    }
}

/// Escapes everything that could control a terminal, except for line breaks.
pub(super) fn visible(text: &str) -> String {
    let mut visible = String::with_capacity(text.len());
    for character in text.chars() {
        if character != '\n' && is_unsafe(character) {
            visible.extend(character.escape_default());
        } else {
            visible.push(character);
        }
    }
    visible
}

/// The built-in schemas, overridden by those of `--schemas`.
pub(super) fn catalog(common: &Common) -> anyhow::Result<&'static Catalog> {
    static CATALOG: OnceLock<Catalog> = OnceLock::new();
    if let Some(catalog) = CATALOG.get() {
        return Ok(catalog);
    }
    let mut catalog = Catalog::builtin();
    for path in &common.schemas {
        catalog.overlay(path).context("cannot use the schemas")?;
    }
    if let Some((name, version)) = catalog.missing_header() {
        bail!("cannot use the schemas: {name} has header version {version}, which is unknown; add the header's schema");
    }
    note_unknown_attributes(catalog.unknown_attributes(), common);
    Ok(CATALOG.get_or_init(|| catalog))
}

/// Reports the attributes of schema files that were ignored. The same one can be in every file of a newer release.
pub(super) fn note_unknown_attributes<'e>(errors: impl IntoIterator<Item = &'e SchemaError>, common: &Common) {
    let mut by_problem: BTreeMap<&str, (&SchemaError, usize)> = BTreeMap::new();
    for error in errors {
        by_problem.entry(&error.problem).or_insert((error, 0)).1 += 1;
    }
    for (error, count) in by_problem.values().take(10) {
        let times = if *count > 1 { format!(" ({count} times)") } else { String::new() };
        note(&format!("{error}{times}"), common);
    }
}

/// How records are decoded.
pub(super) fn decoding<'p>(catalog: &'p Catalog, common: &Common) -> DecodeOptions<'p> {
    DecodeOptions { max_inflate: common.max_inflate, show_secrets: common.show_secrets, ..DecodeOptions::new(catalog) }
}

/// Opens the file of `-o`, or standard output. The caller has to [publish](Output::publish) it in the end. With
/// `grows`, the file is visible at once, because the command may run for as long as its input grows.
pub(super) fn output(common: &Common, grows: bool) -> anyhow::Result<Output> {
    check_output(common)?;
    let Some(path) = file(common) else { return Ok(Output::stdout()?) };
    let mut output = Output::create_for(common.readers, path, common.replace)?;
    if grows {
        output.publish()?;
    }
    Ok(output)
}

/// Refuses to write results to an input.
pub(super) fn check_output(common: &Common) -> anyhow::Result<()> {
    let path = file(common);
    if let Some(input) = find_same(path, &common.inputs) {
        let output = path.map_or_else(|| "to standard output".to_owned(), |path| path.display().to_string());
        bail!("cannot write {output}: it is the input {}", input.display());
    }
    Ok(())
}

/// Fails if a proxy couldn't save everything. Its notes have the reason.
pub(super) fn check_recording(notes: &Notes) -> anyhow::Result<()> {
    if notes.has_recording_failed() {
        bail!("the recording is incomplete");
    }
    Ok(())
}

/// Ends the process on a signal without leaving incomplete messages, temporary files or capturing programs. With
/// `stop`, the first signal only sets that.
pub(super) fn handle_signals(stop: Option<Arc<AtomicBool>>) -> anyhow::Result<()> {
    signals::listen(stop, clean_up)
}

/// Removes what a process that dies of a signal would leave behind.
pub(super) fn clean_up() {
    files::remove_unpublished();
    progress::remove();
    #[cfg(unix)]
    kafkascope_live::stop_all();
}

/// Shows how far the command has got if it takes long, and standard error is a terminal.
pub(super) fn progress(common: &Common, describe: impl Fn() -> String + Send + 'static) -> Option<Progress> {
    (!common.quiet && io::stderr().is_terminal() && !is_dumb()).then(|| Progress::start(describe))
}

/// Writes a short result.
pub(super) fn print(text: &str, common: &Common) -> anyhow::Result<End> {
    handle_signals(None)?;
    let mut output = output(common, false)?;
    output.write_all(text.as_bytes())?;
    output.publish()?;
    Ok(End::Done)
}

/// The path of `-o`, unless that is standard output.
pub(super) fn file(common: &Common) -> Option<&Path> {
    common.output.as_deref().filter(|path| ["-", "/dev/stdout"].iter().all(|stdout| path.as_os_str() != *stdout))
}

/// Whether standard output is a terminal that can show the UI.
pub(super) fn is_interactive() -> bool {
    io::stdout().is_terminal() && !is_dumb()
}

/// Whether the terminal can only print text.
fn is_dumb() -> bool {
    std::env::var_os("TERM").map_or(cfg!(unix), |term| term.is_empty() || term == "dumb")
}

/// Whether to color results.
pub(super) fn has_colors(common: &Common) -> bool {
    match common.color {
        Color::Always => true,
        Color::Never => false,
        Color::Auto => {
            let unwanted = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
            !unwanted && file(common).is_none() && is_interactive()
        }
    }
}

pub(super) fn colors(common: &Common) -> Colors {
    Colors { enabled: has_colors(common) }
}

/// How trees are printed: on a terminal, notes are wrapped to fit its width.
pub(super) fn tree_options(common: &Common) -> TreeOptions {
    TreeOptions { verbose: common.verbose, width: terminal_width(common).map(|width| width.max(40)) }
}

/// The width for wrapping text: that of the terminal, or 100 columns for files and pipes.
pub(super) fn text_width(common: &Common) -> usize {
    terminal_width(common).unwrap_or(100).clamp(40, 200)
}

/// The height of the terminal that results go to.
pub(super) fn terminal_height(common: &Common) -> Option<usize> {
    terminal_width(common)?;
    terminal_size::terminal_size().map(|(_, height)| height.0.into())
}

/// The width of the terminal that results go to. `COLUMNS` overrides it, but only there: what files and pipes get
/// must not depend on the terminal.
pub(super) fn terminal_width(common: &Common) -> Option<usize> {
    if !writes_to_terminal(common) {
        return None;
    }
    let wanted = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok()).filter(|columns| *columns > 0);
    let width = wanted.or_else(|| terminal_size::terminal_size().map(|(width, _)| width.0));
    width.map(usize::from)
}

/// Whether results go to a terminal, even one that doesn't know its size.
pub(super) fn writes_to_terminal(common: &Common) -> bool {
    file(common).is_none() && io::stdout().is_terminal()
}
