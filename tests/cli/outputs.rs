//! The outputs that the commands have, according to the declaration of the command line.

use clap::{Command, ValueEnum};
use kafkascope_report::stats::StatsTable;

/// The words that choose the variants of an enum.
pub(crate) fn names<T: ValueEnum>() -> Vec<String> {
    T::value_variants().iter().map(|variant| variant.to_possible_value().unwrap().get_name().to_owned()).collect()
}

/// The commands without subcommands, by the words that name them.
pub(crate) fn commands() -> Vec<(String, Command)> {
    let root = kafkascope::cli::declaration();
    let all = root.get_subcommands().flat_map(|command| [command].into_iter().chain(command.get_subcommands()));
    let named = all
        .filter(|command| !command.has_subcommands())
        .map(|command| (command.get_bin_name().unwrap().trim_start_matches("kafkascope ").to_owned(), command.clone()));
    named.filter(|(name, _)| !name.split(' ').any(|word| word == "help")).collect()
}

/// A line for each flag and each declared value of a command's own options, without the input.
pub(crate) fn of_command(command: &Command) -> Vec<String> {
    let name = command.get_name();
    let mut uses = Vec::new();
    for option in command.get_arguments().filter(|option| !option.is_global_set()) {
        let Some(long) = option.get_long() else { continue };
        // These don't read the capture, or only choose the exit code.
        if matches!((name, long), (_, "help" | "promiscuous") | ("check", "list" | "fail-on")) {
            continue;
        }
        if !option.get_action().takes_values() {
            uses.push(format!("--{long}"));
            continue;
        }
        let values = option.get_possible_values();
        uses.extend(values.iter().map(|value| format!("--{long} {}", value.get_name())));
    }
    // `--by` declares no values, because it also takes fields.
    if name == "stats" {
        uses.extend(names::<StatsTable>().iter().map(|table| format!("--by {table} --format json")));
    }
    uses.iter().map(|options| format!("{name} {options}{}", companion(name, options))).collect()
}

/// What an option is refused without.
fn companion(command: &str, options: &str) -> &'static str {
    match (command, options) {
        ("stats", "--format csv") => " --by api,topic",
        ("list", "--format csv" | "--format text") => " --fields api,topic",
        ("list", "--format ndjson") => " --fold",
        ("check", "--show-records") => " --format html",
        // Bytes with secrets aren't printed without it.
        ("show", _) if !options.ends_with("text") && !options.ends_with("html") => " --show-secrets",
        _ => "",
    }
}
