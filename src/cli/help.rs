//! The help pages that clap doesn't lay out well: the overview of commands, `-h`, which fits on a screen, and
//! `--help`, which starts with examples.

use std::ffi::OsString;
use std::fmt::Write as _;

use clap::builder::{PossibleValue, StyledStr, Styles};
use clap::error::ErrorKind;
use clap::{Arg, Command};
use kafkascope_base::table::wrap;

use super::args::EXAMPLES;
use super::args::export::{SHAPES, SHAPES_HEADING};

/// The size of the screen, without the line of the shell's next prompt.
const WIDTH: usize = 80;
const HEIGHT: usize = 23;
const MAX_EXAMPLES: usize = 3;

/// The layout of a command's `--help`. Its options fill many screens, so the examples come before them.
const EXAMPLES_FIRST: &str = "{about-with-newline}\n{usage-heading} {usage}{after-help}\n\n{all-args}";

const FIRST_STEP: &str = "Start with `kafkascope --tour`, which opens a built-in example capture.";

/// Commands for the same kind of task.
struct Task {
    title: &'static str,
    commands: &'static [&'static str],
}

/// The first one has the main uses.
const TASKS: [Task; 6] = [
    Task { title: "Main uses", commands: &["live", "open", "explain", "export"] },
    Task { title: "Print traffic", commands: &["list", "show", "records", "packets"] },
    Task { title: "Analyze", commands: &["stats", "describe", "check", "diff"] },
    Task { title: "Record and share", commands: &["proxy", "slice"] },
    Task { title: "Look up the protocol", commands: &["layout", "schema", "encode"] },
    Task { title: "Set up and learn", commands: &["completions", "man", "help"] },
];

/// Of the options that commands have in common, those that `-h` shows.
fn common_in_brief(command: &str) -> &'static [&'static str] {
    match command {
        "open" => &["filter", "from", "to", "follow", "keylog", "topics", "registry"],
        "live" => &["filter", "topics"],
        "proxy" => &["client_config", "filter"],
        "list" => &["message", "filter", "count", "from", "to", "keylog"],
        "packets" => &["filter", "count", "from", "to", "keylog"],
        "records" => &["message", "filter", "count", "verbose", "keylog", "registry"],
        "show" | "diff" | "slice" => &["message", "filter", "output", "keylog"],
        "export" => &["message", "filter", "output"],
        "explain" => &["output", "show_secrets"],
        "encode" | "layout" | "schema" | "completions" | "man" => &["output"],
        _ => &["filter", "output", "keylog"],
    }
}

/// Of a command's own options, those that are left to `--help`.
fn is_left_to_long_help(command: &str, option: &str) -> bool {
    const OF_SESSIONS: [&str; 10] = [
        "fields",
        "exchanges",
        "only",
        "baseline",
        "describe",
        "events",
        "ring_size",
        "ring_files",
        "keep_on",
        "keep_max",
    ];
    if matches!(option, "capture_filter" | "snaplen" | "buffer" | "promiscuous" | "size") {
        return true;
    }
    match command {
        "live" => OF_SESSIONS.contains(&option) || matches!(option, "interface" | "packets"),
        "slice" => false,
        _ if matches!(option, "pid" | "ssh" | "packets" | "duration") => true,
        "proxy" => OF_SESSIONS.contains(&option) || matches!(option, "advertise" | "wait" | "records" | "export"),
        "export" => option == "columns",
        "check" => matches!(option, "broker" | "show_records" | "baseline" | "set" | "only"),
        _ => false,
    }
}

/// Replaces the help in an error of the parser by our own page, if there is one for it.
pub(super) fn own_page(error: clap::Error, root: &Command, arguments: &[OsString]) -> clap::Error {
    let is_asked_for = match error.kind() {
        ErrorKind::DisplayHelp => true,
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => false,
        _ => return error,
    };
    let words = arguments.get(1..).unwrap_or_default();
    let is_long = words.iter().any(|word| word == "--help" || word == "help");
    let topic =
        if words.first().is_some_and(|word| word == "help") { words.get(1..).unwrap_or_default() } else { words };
    let mut root = root.clone();
    root.build();
    let page = match commands_named(&root, topic)[..] {
        [] => overview(&root, is_long),
        [.., last] if is_long => last.clone().help_template(EXAMPLES_FIRST).render_long_help(),
        [first, .., last] => brief(first.get_name(), last),
        [command] => brief(command.get_name(), command),
    };
    // Only clap makes errors that are printed as help, with colors where they are wanted.
    let printer = Command::new("kafkascope").override_help(page).arg_required_else_help(true);
    let request = ["kafkascope"].into_iter().chain(is_asked_for.then_some("-h"));
    printer.try_get_matches_from(request).err().unwrap_or(error)
}

/// The command that normalized arguments start with, followed by its subcommand.
pub(super) fn commands_named<'c>(root: &'c Command, words: &[OsString]) -> Vec<&'c Command> {
    let Some(command) = words.first().and_then(|word| root.find_subcommand(word)) else { return Vec::new() };
    let subcommand = words.iter().skip(1).find_map(|word| command.find_subcommand(word));
    [command].into_iter().chain(subcommand).collect()
}

/// The help of the program. The short one only describes the main commands.
fn overview(root: &Command, is_long: bool) -> StyledStr {
    let mut page = Page::starting(root, &[FIRST_STEP]);
    let described = if is_long { TASKS.len() } else { 1 };
    let name_width = TASKS.iter().take(described).flat_map(|task| task.commands).map(|name| name.len()).max();
    for task in TASKS.iter().take(described) {
        let commands = task.commands.iter().filter_map(|name| root.find_subcommand(name));
        page.heading(task.title);
        page.rows(&commands.map(command_row).collect::<Vec<_>>(), name_width.unwrap_or(0));
    }
    if is_long {
        page.heading("Arguments");
        let positionals =
            root.get_positionals().map(|argument| Row { name: argument.to_string(), text: long_text(argument) });
        page.rows(&positionals.collect::<Vec<_>>(), 0);
        page.heading("Options");
        page.rows(
            &[Row::new("-h, --help", "Print help; -h is shorter"), Row::new("-V, --version", "Print version")],
            0,
        );
        page.blank();
        super::args::SUMMARIES.lines().for_each(|line| page.line(line));
        page.blank();
        EXAMPLES.lines().for_each(|line| page.line(line));
        page.blank();
        further_help().lines().for_each(|line| page.line(line));
        return page.text;
    }
    page.heading("Other commands");
    let others = TASKS.iter().skip(described).map(|task| Row::new(task.title, &task.commands.join(", ")));
    page.rows(&others.collect::<Vec<_>>(), 0);
    page.end(EXAMPLES, "`kafkascope --help` describes all commands, `kafkascope COMMAND -h` one of them.")
}

/// Where the manual is, and where to report a bug. The address is that of `repository` in Cargo.toml, if it has one.
pub(super) fn further_help() -> String {
    const TEXT: &str = "The project's repository has the manual in docs/, and takes bug reports as issues.";
    format!("{TEXT}\n{}", env!("CARGO_PKG_REPOSITORY")).trim_end().to_owned()
}

/// The `-h` of a command, with the options that most users need. `name` is that of the top-level command.
fn brief(name: &str, command: &Command) -> StyledStr {
    let mut page = Page::starting(command, &[]);
    let is_offered = |option: &&Arg| !option.is_hide_set() && !option.is_positional() && option.get_id() != "help";
    let is_in_brief = |option: &&Arg| match option.get_id().as_str() {
        id if option.is_global_set() => common_in_brief(name).contains(&id),
        id => !option.is_hide_short_help_set() && !is_left_to_long_help(name, id),
    };
    let offered: Vec<&Arg> = command.get_arguments().filter(is_offered).collect();
    let mut shown: Vec<&Arg> = offered.iter().copied().filter(is_in_brief).collect();
    shown.sort_by_key(|option| option.is_global_set());
    if name == "export" {
        page.heading(SHAPES_HEADING);
        SHAPES.lines().for_each(|line| page.line(line));
    }
    if command.has_subcommands() {
        page.heading("Commands");
        let subcommands = command.get_subcommands().filter(|subcommand| subcommand.get_name() != "help");
        page.rows(&subcommands.map(command_row).collect::<Vec<_>>(), 0);
    }
    page.blank();
    page.rows(&command.get_positionals().chain(shown.iter().copied()).map(argument_row).collect::<Vec<_>>(), 0);
    if name == "encode" {
        page.heading("Input");
        super::args::EncodeArgs::INPUT.lines().for_each(|line| page.line(line));
    }
    let typed = command.get_bin_name().unwrap_or(name);
    let pointer = match offered.len() - shown.len() {
        0 => format!("`{typed} --help` has the details."),
        1 => format!("`{typed} --help` has the details, and 1 more option."),
        more => format!("`{typed} --help` has the details, and {more} more options."),
    };
    page.end(&command.get_after_help().map_or_default(ToString::to_string), &pointer)
}

fn command_row(command: &Command) -> Row {
    let about = match command.get_name() {
        "help" => "Print this page, or the help of a command".to_owned(),
        _ => command.get_about().map_or_default(ToString::to_string),
    };
    Row { name: command.get_name().to_owned(), text: about }
}

fn argument_row(argument: &Arg) -> Row {
    let name = match (argument.get_short(), argument.get_long()) {
        // Its long name would make the other rows wrap.
        (Some('i'), _) => "-i <IFACE>".to_owned(),
        (Some(short), Some(_)) => format!("-{short}, {argument}"),
        (None, Some(_)) => format!("    {argument}"),
        _ => argument.to_string(),
    };
    let mut text = argument.get_help().map_or_default(ToString::to_string);
    let values = argument.get_possible_values();
    let values: Vec<&str> = values.iter().filter(|value| !value.is_hide_set()).map(PossibleValue::get_name).collect();
    if !values.is_empty() && argument.get_action().takes_values() && !argument.is_hide_possible_values_set() {
        text = format!("{text}: {}", values.join(", "));
    }
    Row { name, text }
}

/// The paragraphs of an argument's help as one.
fn long_text(argument: &Arg) -> String {
    let help = argument.get_long_help().or(argument.get_help());
    help.map_or_default(|help| help.to_string().replace("\n\n", ". "))
}

/// A command, an option or an example, and what it does.
struct Row {
    name: String,
    text: String,
}

impl Row {
    fn new(name: &str, text: &str) -> Self {
        Self { name: name.to_owned(), text: text.to_owned() }
    }
}

/// The indentation of a row, and the space after its name.
const MARGINS: usize = 4;

/// A help page in clap's styles.
struct Page {
    text: StyledStr,
    styles: Styles,
    lines: usize,
}

impl Page {
    /// Starts with what a command does, further lines about it, and its usage.
    fn starting(command: &Command, introduction: &[&str]) -> Self {
        let mut page = Self { text: StyledStr::new(), styles: command.get_styles().clone(), lines: 0 };
        page.line(&command_row(command).text);
        for line in introduction {
            page.line(line);
        }
        page.blank();
        command.clone().render_usage().ansi().to_string().lines().for_each(|line| page.line(line));
        page
    }

    fn line(&mut self, line: &str) {
        // Writing to a string can't fail.
        let _ = writeln!(self.text, "{line}");
        self.lines += 1;
    }

    fn blank(&mut self) {
        self.line("");
    }

    fn heading(&mut self, title: &str) {
        let style = *self.styles.get_header();
        self.blank();
        self.line(&format!("{style}{title}:{style:#}"));
    }

    /// Writes rows whose names take at least so many columns.
    fn rows(&mut self, rows: &[Row], name_width: usize) {
        let style = *self.styles.get_literal();
        let name_width = rows.iter().map(|row| row.name.len()).fold(name_width, usize::max);
        for Row { name, text } in rows {
            let mut lines = wrap(text, WIDTH.saturating_sub(name_width + MARGINS), 0).into_iter();
            let padding = " ".repeat(name_width - name.len());
            self.line(format!("  {style}{name}{style:#}{padding}  {}", lines.next().unwrap_or_default()).trim_end());
            for line in lines {
                self.line(&format!("{:1$}{line}", "", name_width + MARGINS));
            }
        }
    }

    /// Ends with those examples of a long help that the screen has room for, and with where to find more.
    fn end(mut self, long_help: &str, pointer: &str) -> StyledStr {
        // The heading and the pointer each follow a blank line.
        let room = HEIGHT.saturating_sub(self.lines + 4).min(MAX_EXAMPLES);
        let examples = fitting_examples(long_help, room);
        if !examples.is_empty() {
            self.heading("Examples");
            let width = examples.iter().filter(|row| !row.text.is_empty()).map(|row| row.name.len()).max().unwrap_or(0);
            for Row { name, text } in &examples {
                self.line(format!("  {name:width$}  {text}").trim_end());
            }
        }
        self.blank();
        self.line(pointer);
        self.text
    }
}

/// The first examples in a text that fit into the screen's width when their comments are aligned.
fn fitting_examples(text: &str, count: usize) -> Vec<Row> {
    let mut examples: Vec<Row> = Vec::new();
    for line in text.lines().filter(|line| line.starts_with("  kafkascope ")).map(str::trim) {
        let (command, comment) = line.split_once("  ").unwrap_or((line, ""));
        let example = Row::new(command, comment.trim_start());
        let commented = || examples.iter().chain([&example]).filter(|row| !row.text.is_empty());
        let widest_command = commented().map(|row| row.name.len()).max().unwrap_or(0);
        let widest_comment = commented().map(|row| row.text.len()).max().unwrap_or(0);
        if command.len().max(widest_command + widest_comment) + MARGINS <= WIDTH && examples.len() < count {
            examples.push(example);
        }
    }
    examples
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::args::Arguments;

    #[test]
    fn each_command_has_one_task() {
        let root = Arguments::command();
        let mut commands: Vec<&str> = root.get_subcommands().map(Command::get_name).chain(["help"]).collect();
        let mut listed: Vec<&str> = TASKS.iter().flat_map(|task| task.commands).copied().collect();
        commands.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, commands);
    }
}
