//! `kafkascope completions`: scripts for shells, generated from the arguments.

mod bash;

use std::collections::BTreeSet;

use clap::builder::{PossibleValuesParser, Resettable};
use clap::{Arg, Command, ValueEnum, ValueHint};
use clap_complete::{Shell, generate};
use kafkascope_findings::infos;
use kafkascope_pages::reference_page::guide::GUIDES;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::FIELDS;
use kafkascope_report::stats::StatsTable;

use super::context::Context;
use super::exit::End;
use super::parser;

pub(super) fn run(shell: Shell, context: &Context) -> anyhow::Result<End> {
    let root = with_values(parser::documented_commands(), context.input.catalog);
    let script = match shell {
        Shell::Bash => bash::script(root),
        Shell::Zsh => zsh_script(&root),
        Shell::Fish => fish_script(&root),
        _ => script_of_clap(shell, root),
    };
    context.output.print(&script)
}

fn script_of_clap(shell: Shell, mut command: Command) -> String {
    let name = command.get_name().to_owned();
    let mut script = Vec::new();
    generate(shell, &mut command, name, &mut script);
    String::from_utf8_lossy(&script).into_owned()
}

/// clap's script can't tell whether the first argument is a command or a file. So each case gets a script of its own,
/// and the one for commands calls the one for files.
fn zsh_script(root: &Command) -> String {
    let options = root.get_arguments().filter(|argument| !argument.is_positional());
    let with_commands = Command::new("kafkascope").args(options).subcommands(root.get_subcommands());
    let with_commands = with_commands.version(env!("CARGO_PKG_VERSION"));
    let with_files = Command::new("kafkascope_files").args(root.get_arguments());

    let commands = command_names(root).join("|");
    // As when zsh loads it from a file, the script replaces the function around it, and calls the new one.
    let function = format!("_kafkascope_files() {{\n{}}}", script_of_clap(Shell::Zsh, with_files));
    let with_case_of_file = format!("case $line[1] in\n(^({commands}))\n{function}\n_kafkascope_files && ret=0\n;;");
    script_of_clap(Shell::Zsh, with_commands)
        .replacen("case $line[1] in", &with_case_of_file, 1)
        .replace(
            ":: :_kafkascope_commands",
            ":: : _alternative commands:command:_kafkascope_commands files:file:_files",
        )
        // With two colons, zsh would complete no option after an argument.
        .replace("\n'*::", "\n'*:")
        // The colon of `API[:N]` would end the name of the value.
        .replace("[:", r"[\:")
}

/// clap's script takes any first argument for a command, and gives up on an option that still lacks its value. It has
/// no values for positional arguments, or for `help`.
fn fish_script(root: &Command) -> String {
    let mut script = script_of_clap(Shell::Fish, root.clone())
        .replace(r#""__fish_kafkascope_needs_command" -a"#, r#""__fish_kafkascope_takes_command" -a"#);
    script.push_str(&include_str!("completions/overrides.fish").replace("COMMANDS", &command_names(root).join(" ")));
    for command in root.get_subcommands() {
        let condition = format!("__fish_kafkascope_using_subcommand {}", command.get_name());
        script.push_str(&arguments_for_fish(command, &condition));
        for subcommand in command.get_subcommands() {
            let condition = format!("{condition}; and __fish_seen_subcommand_from {}", subcommand.get_name());
            script.push_str(&arguments_for_fish(subcommand, &condition));
        }
    }
    script
}

fn arguments_for_fish(command: &Command, condition: &str) -> String {
    let values = positional_values(command).join(" ");
    if values.is_empty() {
        return String::new();
    }
    format!("complete -c kafkascope -n \"{condition}\" -f -a \"{values}\"\n")
}

fn command_names(root: &Command) -> Vec<&str> {
    root.get_subcommands().map(Command::get_name).chain(["help"]).collect()
}

fn positional_values(command: &Command) -> Vec<String> {
    command.get_positionals().flat_map(offered_values).collect()
}

fn offered_values(argument: &Arg) -> Vec<String> {
    let values = argument.get_possible_values();
    values.iter().filter(|value| !value.is_hide_set()).map(|value| value.get_name().to_owned()).collect()
}

/// Gives the arguments of a command and its subcommands the values to offer. The parser takes more than these, such as
/// paths in the JSON output.
fn with_values(command: Command, catalog: &Catalog) -> Command {
    let name = command.get_name().to_owned();
    // clap panics at a conflict with an option that the command doesn't document.
    let command = command.mut_args(|argument| argument.conflicts_with(Resettable::Reset));
    let command = command.mut_args(|argument| match names_for(&name, argument.get_id().as_str(), catalog) {
        // clap needs static names. Leaking them is harmless, because the process ends after this command.
        Some(names) => argument.value_parser(PossibleValuesParser::new(names.into_iter().map(|name| &*name.leak()))),
        None if argument.is_positional() || !argument.get_action().takes_values() => argument,
        None if takes_file(&argument) => argument.value_hint(ValueHint::FilePath),
        // Shells offer files unless they are told otherwise.
        None => argument.value_hint(ValueHint::Other),
    });
    command.mut_subcommands(|subcommand| with_values(subcommand, catalog))
}

/// The fields, findings or APIs that an argument takes.
fn names_for(command: &str, argument: &str, catalog: &Catalog) -> Option<BTreeSet<String>> {
    let fields = || FIELDS.iter().map(|field| field.name.to_owned());
    let findings = || infos().iter().map(|info| info.name.to_owned());
    let apis = || catalog.apis().into_iter().map(|api| api.name.clone());
    Some(match (command, argument) {
        (_, "filter" | "fields" | "columns") => fields().collect(),
        ("stats", "by") => {
            let tables = StatsTable::value_variants().iter().filter_map(ValueEnum::to_possible_value);
            tables.map(|table| table.get_name().to_owned()).chain(["host".to_owned()]).chain(fields()).collect()
        }
        ("check", "explain") => findings().collect(),
        (_, "only") => infos().iter().map(|info| info.area.name().to_owned()).chain(findings()).collect(),
        ("layout", "api") => apis().chain(GUIDES.map(|guide| guide.name.to_owned())).collect(),
        ("explain", "response_of") | ("show", "name") => apis().collect(),
        _ => return None,
    })
}

fn takes_file(option: &Arg) -> bool {
    let names = option.get_value_names().unwrap_or_default();
    option.get_value_hint() == ValueHint::AnyPath || names.iter().any(|name| name.contains("FILE"))
}
