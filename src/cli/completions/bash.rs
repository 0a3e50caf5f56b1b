//! The script for bash: a fixed function, and a table that it looks words up in.
//!
//! clap's script completes nothing in `--option=VALUE`, and offers options where a file belongs.

use std::fmt::Write as _;

use clap::{Arg, Command, ValueHint};

use super::{offered_values, positional_values};

pub(super) fn script(mut root: Command) -> String {
    root.build();
    let mut table = String::new();
    add_rows(&mut table, "kafkascope", &root);
    include_str!("script.bash").replace("        # TABLE\n", &table)
}

/// Adds the rows of a command and its subcommands. `script.bash` describes them.
fn add_rows(table: &mut String, path: &str, command: &Command) {
    let options = || command.get_arguments().filter(|option| !option.is_positional() && !option.is_hide_set());
    let mut arguments = positional_values(command);
    let takes_files = arguments.is_empty() && command.get_positionals().next().is_some();
    arguments.extend(command.get_subcommands().map(|subcommand| subcommand.get_name().to_owned()));
    add_row(table, &[path.to_owned()], &arguments, takes_files);
    let option_names: Vec<String> = options().flat_map(spellings).collect();
    add_row(table, &[format!("{path} (options)")], &option_names, false);

    for option in options().filter(|option| option.get_action().takes_values()) {
        let suffix = if option.is_require_equals_set() { "=" } else { "" };
        let keys: Vec<String> = spellings(option).map(|spelling| format!("{path} {spelling}{suffix}")).collect();
        add_row(table, &keys, &offered_values(option), option.get_value_hint() == ValueHint::FilePath);
    }
    for subcommand in command.get_subcommands() {
        add_rows(table, &format!("{path} {}", subcommand.get_name()), subcommand);
    }
}

fn add_row(table: &mut String, keys: &[String], words: &[String], takes_files: bool) {
    // Writing to a string can't fail.
    let _ =
        writeln!(table, "        '{}') offers='{}' takes_files={takes_files} ;;", keys.join("'|'"), words.join(" "));
}

fn spellings(option: &Arg) -> impl Iterator<Item = String> {
    let short = option.get_short().map(|letter| format!("-{letter}"));
    short.into_iter().chain(option.get_long().map(|name| format!("--{name}")))
}
