//! `kafkascope completions`: scripts for shells, generated from the arguments.

use std::collections::BTreeSet;

use clap::builder::PossibleValuesParser;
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
    let catalog = context.input.catalog;
    let mut script = Vec::new();
    generate(shell, &mut with_values(parser::documented_commands(), catalog), "kafkascope", &mut script);
    let mut script = String::from_utf8(script)?;
    if shell == Shell::Fish {
        script.push_str(&layouts_for_fish(catalog));
    }
    context.output.print(&script)
}

/// Gives the arguments of a command and its subcommands the values to offer. The parser takes more than these, such as
/// paths in the JSON output.
fn with_values(command: Command, catalog: &Catalog) -> Command {
    let name = command.get_name().to_owned();
    let command = command.mut_args(|argument| match names_for(&name, argument.get_id().as_str(), catalog) {
        // clap needs static names. Leaking them is harmless, because the process ends after this command.
        Some(names) => argument.value_parser(PossibleValuesParser::new(names.into_iter().map(|name| &*name.leak()))),
        None if takes_no_file(&argument) => argument.value_hint(ValueHint::Other),
        None => argument,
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

/// Shells offer files unless they are told otherwise.
fn takes_no_file(argument: &Arg) -> bool {
    let names_file = |name: &clap::builder::Str| ["FILE", "FOLDER", "PATH"].iter().any(|word| name.contains(word));
    let names = argument.get_value_names().unwrap_or_default();
    !argument.is_positional() && argument.get_action().takes_values() && !names.iter().any(names_file)
}

/// clap's script for fish has no values for positional arguments.
fn layouts_for_fish(catalog: &Catalog) -> String {
    let names = Vec::from_iter(names_for("layout", "api", catalog).unwrap_or_default()).join(" ");
    format!("complete -c kafkascope -n \"__fish_kafkascope_using_subcommand layout\" -f -a \"{names}\"\n")
}
