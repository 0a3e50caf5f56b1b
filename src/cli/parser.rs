//! Parses the command line, and decides which options each command's help shows.

mod interface;

use std::ffi::OsString;
use std::mem::ManuallyDrop;
use std::path::Path;

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{ArgAction, ArgMatches, Args, CommandFactory, FromArgMatches};
use kafkascope_base::suggest::did_you_mean;

use super::args::{Arguments, CaptureOptions, Command, CommandLine, Files, ValueOptions};
use super::foreign_options::{self, Rewrite};
use super::normalize::normalize;
use super::{help, tips, tour};

/// Parses the command line. `default_command` is for `kafkascope FILE...`.
pub(crate) fn parse(
    arguments: impl Iterator<Item = OsString>,
    default_command: fn(Files) -> Command,
) -> Result<CommandLine, clap::Error> {
    // Freeing the options of all commands would be a seventh of the work of starting.
    let root = ManuallyDrop::new(parser());
    let arguments = normalize(&root, arguments);
    let parse = |arguments: &[OsString]| parse_normalized(&mut ManuallyDrop::clone(&root), arguments, default_command);
    let parsed = parse(&arguments);
    let asks_for_json = parsed.as_ref().is_ok_and(CommandLine::asks_for_json);
    let is_accepted = !asks_for_json && !parsed.as_ref().is_err_and(clap::Error::use_stderr);
    match foreign_options::rewrite(&root, &arguments, is_accepted, |rewrite: &Rewrite| {
        parse(&rewrite.arguments()).is_ok()
    }) {
        Some(rewrite) if rewrite.is_certain => {
            Ok(CommandLine { names_json: rewrite.names_json, ..parse(&rewrite.arguments())? })
        }
        Some(rewrite) => Err(rewrite.error(&arguments.first().map_or_default(|it| it.to_string_lossy()))),
        None if asks_for_json => Err(json_error(&arguments, |arguments| parse(arguments).is_ok())),
        None => parsed.map_err(|error| help::own_page(tips::correct(error, &root, &arguments), &root, &arguments)),
    }
}

/// The error for a `--json` that doesn't stand for any format. It names a format with JSON if there is one.
fn json_error(arguments: &[OsString], is_valid: impl Fn(&[OsString]) -> bool) -> clap::Error {
    let works_instead = |format: &&str| {
        let replace =
            |word: &OsString| if word == "--json" { format!("--format={format}").into() } else { word.clone() };
        is_valid(&arguments.iter().map(replace).collect::<Vec<_>>())
    };
    let text = match ["json", "ndjson"].into_iter().find(works_instead) {
        Some(format) => format!("this command has no --json\n\n  tip: for its JSON, use: --format {format}\n"),
        None => "--json doesn't work with this command, or with these options\n".to_owned(),
    };
    clap::Error::raw(ErrorKind::ArgumentConflict, text)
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
    if let Some(name) = matches.subcommand_name() {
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
    let given: Vec<String> = parser.get_arguments().map(|option| option.get_id().to_string()).collect();
    let given: Vec<String> =
        given.into_iter().filter(|id| matches.value_source(id) == Some(ValueSource::CommandLine)).collect();
    let named = matches.subcommand_name().map(str::to_owned);
    let interface = interface::parse(parser, &matches)?;
    let tour_position = tour::position(&matches);
    let parsed = Arguments::from_arg_matches_mut(&mut matches).map_err(|error| error.format(parser))?;
    let Arguments { command, files, common } = parsed;
    if command.is_none() && files.files.first().is_some_and(|word| word == Path::new("version") && !word.exists()) {
        let text = format!("no file or command 'version'\n\n  tip: {}", tips::VERSION);
        return Err(parser.error(ErrorKind::InvalidSubcommand, text));
    }
    if command.is_none()
        && let Some((word, name)) = files.files.first().and_then(|word| Some((word, mistyped(parser, word)?)))
    {
        let text = format!("no file or command '{}'; did you mean '{name}'?", word.display());
        return Err(parser.error(ErrorKind::InvalidSubcommand, text));
    }
    // The terminal UI would write nothing.
    let default_command = if common.output.is_some() { Command::list } else { default_command };
    let command = command.unwrap_or_else(|| default_command(files));
    let default_name = if matches!(command, Command::Open(_)) { "open" } else { "list" };
    let idle = idle_options(named.as_deref().unwrap_or(default_name))
        .iter()
        .filter(|id| given.iter().any(|given| given == *id));
    let idle_options = idle.map(|id| format!("--{}", id.replace('_', "-"))).collect();
    let mut line = CommandLine { interface, idle_options, ..CommandLine::new(command, common) };
    if let Some(position) = tour_position {
        tour::insert(&mut line.files, position);
    }
    Ok(line)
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
    Arguments::command()
        .mut_args(share)
        .mut_subcommands(|command| command.defer(|used| show_options(interface::declare(used))))
}

/// All commands with the options that have an effect on them. The parser accepts more, and hides them from the help.
pub(super) fn documented_commands() -> clap::Command {
    let root = Arguments::command();
    let options: Vec<clap::Arg> = root.get_arguments().filter(|option| !option.is_positional()).cloned().collect();
    root.mut_subcommands(|command| {
        let unused = unused_options(command.get_name());
        let used = options.iter().filter(|option| !unused.iter().any(|id| option.get_id() == id));
        let used: Vec<clap::Arg> = used.cloned().collect();
        if command.has_subcommands() {
            command.mut_subcommands(|command| command.args(&used))
        } else {
            interface::declare(command.args(&used))
        }
    })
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
            Some(help) => with_help(option, help),
            None => option,
        };
        if !reads_captures {
            // Few options need no headings.
            return option.help_heading(None);
        }
        // For the proxy, this is a main option.
        if name == "proxy" && option.get_id() == "client_config" {
            return option.help_heading(None).display_order(0);
        }
        // Without a heading, these would precede the sections of the command's own options.
        if matches!(&*name, "live" | "proxy") && option.get_help_heading().is_none() {
            return option.help_heading("Messages and output");
        }
        option
    })
}

/// Replaces the help of an option. It keeps its details unless `help` has a second paragraph.
fn with_help(option: clap::Arg, help: &'static str) -> clap::Arg {
    if let Some((summary, _)) = help.split_once("\n\n") {
        return option.help(summary).long_help(help);
    }
    let long_help = option.get_long_help().map_or_default(ToString::to_string);
    match long_help.split_once("\n\n") {
        Some((_, details)) => option.help(help).long_help(format!("{help}\n\n{details}")),
        None => option.help(help),
    }
}

/// The help of a common option whose meaning depends on the command.
fn own_help(command: &str, option: &str) -> Option<&'static str> {
    match (command, option) {
        ("packets", "count") => Some("Stop after COUNT packets"),
        ("packets", "message") => Some("Only the connections of these messages: 5, 5-9"),
        ("diff", "message") => Some(
            "Compare two messages: -m 5 -m 9\n\nNumbers are those of `list`. With two files, the second message is in the second one.",
        ),
        ("list" | "show" | "open", "json") => Some("Write lines of JSON, as `export` does"),
        ("live" | "proxy", "json") => Some("The same as --export"),
        ("proxy", "client_config") => Some(
            "Read brokers and TLS settings from a client's properties or YAML\n\nThe file is that of a Java or librdkafka client, of Spring Boot or of Quarkus. SASL passes through: the client still logs in itself. Only `--topics kafka://` uses the file's login. For its schema registry, give --registry.",
        ),
        ("packets", "filter") => Some("Only connections that match FILTER: packet=35"),
        ("packets", "from") => Some("Only packets at or after TIME: 18:49:31, +5s"),
        ("packets", "to") => Some("Only packets before TIME"),
        ("records", "count") => Some("Stop after COUNT records"),
        ("records", "filter") => Some("Only records that match FILTER: key=user-42"),
        ("records", "verbose") => Some("Print whole lines, with timestamps and headers"),
        ("live" | "proxy", "force") => Some("Overwrite the file of -w, or a capture or key log with -o"),
        ("list", "verbose") => Some("With --fields on a terminal, don't shorten long values"),
        ("live" | "proxy", "verbose") => Some("With --records, also print timestamps and headers"),
        _ => None,
    }
}

/// The ids of the common options that the help of a command leaves out.
fn unused_options(command: &str) -> Vec<String> {
    // A command that has no notes, guesses, colors or settings can't fail to honor these, and they are often in an alias.
    // `--json` and `-o` explain themselves where they don't apply.
    let without_note: &[&str] = match command {
        "open" => &["output"],
        "records" => &["color"],
        "export" | "slice" => &["color", "json"],
        "encode" => &["config", "debug", "color", "json"],
        "layout" | "schema" => &["config", "quiet", "debug", "json"],
        "completions" | "man" => &["config", "quiet", "debug", "color", "json"],
        _ => &[],
    };
    let refused: &[&str] = if matches!(command, "packets" | "diff" | "slice") { &["follow"] } else { &[] };
    let unused = idle_options(command).iter().chain(without_note).chain(refused);
    unused.map(|id| (*id).to_owned()).chain(rejected_options(command)).collect()
}

/// The ids of the common options that have no effect on a command. Scripts may have them, so they only get a note.
fn idle_options(command: &str) -> &'static [&'static str] {
    match command {
        "open" => &["summary", "verbose"],
        "live" => &["read", "follow"],
        "proxy" => &["read", "follow", "keylog", "check_checksums"],
        "packets" => &["names", "verbose"],
        "records" => &["names"],
        "stats" | "check" | "describe" | "diff" | "export" => &["time", "verbose"],
        "slice" => &["names", "show_secrets", "time", "verbose"],
        "show" => &["time"],
        "encode" => &["show_secrets", "max_inflate", "verbose"],
        "layout" => &["read", "show_secrets", "max_inflate"],
        "schema" => &["read", "show_secrets", "max_inflate", "verbose"],
        "completions" | "man" => &["read", "show_secrets", "max_inflate", "verbose", "schemas"],
        _ => &[],
    }
}

fn reads_captures(command: &str) -> bool {
    !matches!(command, "explain" | "encode" | "layout" | "schema" | "completions" | "man")
}

/// The ids of the [`CaptureOptions`] and [`ValueOptions`] that a command rejects.
fn rejected_options(command: &str) -> Vec<String> {
    if matches!(command, "live" | "proxy") {
        return vec!["tour".to_owned()];
    }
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
