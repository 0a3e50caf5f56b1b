//! Parses the command line, and decides which options each command's help shows.

use std::ffi::OsString;
use std::path::Path;

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{ArgAction, ArgMatches, Args, CommandFactory, FromArgMatches};
use kafkascope_base::suggest::did_you_mean;

use super::args::{Arguments, CaptureOptions, Command, CommandLine, Files, ValueOptions};
use super::foreign_options::{self, Rewrite};
use super::normalize::normalize;
use super::{help, tips};

/// Parses the command line. `default_command` is for `kafkascope FILE...`.
pub(crate) fn parse(
    arguments: impl Iterator<Item = OsString>,
    default_command: fn(Files) -> Command,
) -> Result<CommandLine, clap::Error> {
    let root = parser();
    let arguments = normalize(&root, arguments);
    let parse = |arguments: &[OsString]| parse_normalized(&mut root.clone(), arguments, default_command);
    let parsed = parse(&arguments);
    let is_accepted = !parsed.as_ref().is_err_and(clap::Error::use_stderr);
    match foreign_options::rewrite(&root, &arguments, is_accepted, |rewrite: &Rewrite| {
        parse(&rewrite.arguments()).is_ok()
    }) {
        Some(rewrite) if rewrite.is_certain => {
            Ok(CommandLine { names_json: rewrite.names_json, ..parse(&rewrite.arguments())? })
        }
        Some(rewrite) => Err(rewrite.error(&arguments.first().map(|it| it.to_string_lossy()).unwrap_or_default())),
        None => parsed.map_err(|error| help::own_page(tips::correct(error, &root, &arguments), &root, &arguments)),
    }
}

fn parse_normalized(
    parser: &mut clap::Command,
    arguments: &[OsString],
    default_command: fn(Files) -> Command,
) -> Result<CommandLine, clap::Error> {
    let mut matches = parser.try_get_matches_from_mut(arguments).or_else(|error| {
        // `-f help` needs no file.
        let lenient = self::parser().ignore_errors(true).try_get_matches_from(arguments).ok();
        let is_help = |matches: &ArgMatches| matches.get_one::<String>("filter").is_some_and(|filter| filter == "help");
        lenient.filter(|matches| error.kind() == ErrorKind::MissingRequiredArgument && is_help(matches)).ok_or(error)
    })?;
    if let Some(name) = matches.subcommand_name().filter(|name| !reads_captures(name)) {
        let is_given = |id: &str| matches.value_source(id) == Some(ValueSource::CommandLine);
        // `explain` and `encode` define their own `--read`, and `schema fetch` its own `--registry-ca`.
        let is_fetch = matches.subcommand().is_some_and(|(_, inner)| inner.subcommand_name() == Some("fetch"));
        let is_own = |id: &str| id == "read" || (is_fetch && id == "registry_ca");
        let misplaced = rejected_options(name).into_iter().find(|id| !is_own(id) && is_given(id));
        if let Some(id) = misplaced {
            let text = format!("'--{}' is not an option of '{name}'", id.replace('_', "-"));
            return Err(parser.error(ErrorKind::UnknownArgument, text));
        }
    }
    let parsed = Arguments::from_arg_matches_mut(&mut matches).map_err(|error| error.format(parser))?;
    let Arguments { command, files, common } = parsed;
    if command.is_none()
        && let Some((word, name)) = files.files.first().and_then(|word| Some((word, mistyped(parser, word)?)))
    {
        let text = format!("no file or command '{}'; did you mean '{name}'?", word.display());
        return Err(parser.error(ErrorKind::InvalidSubcommand, text));
    }
    // The terminal UI would write nothing.
    let default_command = if common.output.is_some() { Command::list } else { default_command };
    Ok(CommandLine::new(command.unwrap_or_else(|| default_command(files)), common))
}

/// Builds the parser. Options can precede the command, so all commands accept all options, but their help shows only
/// those that have an effect.
pub(super) fn parser() -> clap::Command {
    let share = |arg: clap::Arg| {
        let id = arg.get_id().clone();
        // The last one applies, as after an alias. A filter must not get lost that way.
        let is_single = !matches!(arg.get_action(), ArgAction::Append) && id != "filter";
        if arg.is_positional() { arg } else { arg.global(true).hide(true).overrides_with_all(is_single.then_some(id)) }
    };
    // Only the command that is used gets here.
    Arguments::command().mut_args(share).mut_subcommands(|command| command.defer(show_options))
}

/// Shows the options that a command has in common with others and that have an effect on it, after its own.
fn show_options(command: clap::Command) -> clap::Command {
    const AFTER_OWN: usize = 100;
    let (unused, reads_captures) = (unused_options(command.get_name()), reads_captures(command.get_name()));
    let (mut order, name) = (AFTER_OWN.., command.get_name().to_owned());
    command.mut_args(|option| {
        if !option.is_global_set() {
            return option;
        }
        let is_unused = unused.iter().any(|id| option.get_id() == id);
        let option = option.hide(is_unused).display_order(order.next());
        let option = match own_help(&name, option.get_id().as_str()) {
            Some(help) => option.help(help),
            None => option,
        };
        // Few options need no headings.
        if reads_captures { option } else { option.help_heading(None) }
    })
}

/// The help of a common option whose meaning depends on the command.
fn own_help(command: &str, option: &str) -> Option<&'static str> {
    match (command, option) {
        ("packets", "count") => Some("Stop after COUNT packets"),
        ("packets", "filter") => Some("Only connections that match FILTER: packet=35"),
        ("packets", "from") => Some("Only packets at or after TIME: 18:49:31, +5s"),
        ("packets", "to") => Some("Only packets before TIME"),
        ("records", "count") => Some("Stop after COUNT records"),
        ("records", "filter") => Some("Only records that match FILTER: key=user-42"),
        ("records", "verbose") => Some("Print whole lines, with timestamps and headers"),
        ("live" | "proxy", "force") => Some("Overwrite the file of -w, or a capture or key log with -o"),
        ("slice", "force") => Some("Overwrite a file even if it is a key log or an archive"),
        ("live" | "proxy", "verbose") => Some("With --records, also print timestamps and headers"),
        _ => None,
    }
}

/// The ids of the common options without an effect on a command.
pub(super) fn unused_options(command: &str) -> Vec<String> {
    let unused: &[&str] = match command {
        "open" => &["count", "jobs", "output", "summary", "verbose"],
        "live" => &["read", "follow"],
        "proxy" => &["read", "follow", "keylog", "check_checksums"],
        "list" => &["max_inflate", "verbose"],
        "packets" => &["follow", "max_inflate", "names", "verbose"],
        "records" => &["color", "names"],
        "stats" | "check" | "describe" => &["time", "verbose"],
        "diff" => &["follow", "time", "verbose"],
        "slice" => &["color", "follow", "names", "show_secrets", "time", "verbose"],
        "show" | "explain" => &["time"],
        "export" => &["color", "time", "verbose"],
        "encode" => &["show_secrets", "max_inflate", "config", "verbose", "debug", "color"],
        "layout" => &["show_secrets", "max_inflate", "config", "quiet", "debug"],
        "schema" => &["show_secrets", "max_inflate", "config", "quiet", "verbose", "debug"],
        "completions" | "man" => {
            &["show_secrets", "max_inflate", "config", "quiet", "verbose", "debug", "schemas", "color"]
        }
        _ => &[],
    };
    unused.iter().map(|id| (*id).to_owned()).chain(rejected_options(command)).collect()
}

fn reads_captures(command: &str) -> bool {
    !matches!(command, "explain" | "encode" | "layout" | "schema" | "completions" | "man")
}

/// The ids of the [`CaptureOptions`] and [`ValueOptions`] that a command rejects.
fn rejected_options(command: &str) -> Vec<String> {
    if reads_captures(command) {
        return Vec::new();
    }
    let options = CaptureOptions::augment_args(clap::Command::new(""));
    let options = if command == "explain" { options } else { ValueOptions::augment_args(options) };
    options.get_arguments().map(|option| option.get_id().to_string()).collect()
}

/// Returns the command that was probably meant by a word that isn't a file.
fn mistyped(parser: &clap::Command, word: &Path) -> Option<String> {
    let text = word.to_str().filter(|text| !text.contains(['.', '/', '\\']) && *text != "-" && !word.exists())?;
    let mut names = parser.get_subcommands().map(clap::Command::get_name);
    names.find(|name| !did_you_mean(text, [*name]).is_empty()).map(str::to_owned)
}
