//! The command line: one file per command.
//!
//! `args` defines arguments, `common` has what all commands share, and `input` runs those that print messages of
//! captures.

mod args;
mod check;
mod common;
mod describe;
mod destination;
mod diff;
mod encode;
mod explain;
mod export;
mod filter;
mod folders;
mod habits;
mod help;
mod input;
mod interruption;
mod layout;
mod live;
mod manual;
mod normalize;
mod open;
mod packets;
mod parser;
mod proxy;
mod recording;
mod schema;
mod session;
mod show;
mod slice;
mod stats;
mod summary;
mod tips;
mod topics;
mod values;

use std::ffi::OsString;
use std::io::{self, Write};
use std::process::ExitCode;

use anyhow::Context;
use args::{Command, Common, RecordsArgs};
use common::End;
use kafkascope_formats::list::fields;
use kafkascope_formats::{fold, records};
use kafkascope_query::filter::Field;
use kafkascope_registry::user_info;
use kafkascope_traffic::capture::expand_folders;

/// Runs the command that the process was started with. Returns its exit code.
pub fn main() -> ExitCode {
    let default_command = if common::is_interactive() { Command::Open } else { Command::list };
    ExitCode::from(match parser::parse(std::env::args_os(), default_command) {
        Ok((command, mut common)) => {
            let code = common::exit(run(&command, &mut common).map_err(|error| input::with_advice(error, &common)));
            interruption::finish();
            code
        }
        Err(error) => usage(&error),
    })
}

fn run(command: &Command, common: &mut Common) -> anyhow::Result<End> {
    #[cfg(windows)]
    {
        common.capture.files = folders::expand_wildcards(&common.capture.files)?;
        common.inputs.extend_from_slice(&common.capture.files);
    }
    destination::prepare(command, common)?;
    if common.capture.filter.as_deref() == Some("help") {
        return common::print(&filter::fields(), common);
    }
    let files = expand_folders(&common.capture.files)?;
    if files != common.capture.files {
        if common.capture.follow {
            common::note("--follow doesn't read files that are added to a folder later", common);
        }
        common.inputs.extend_from_slice(&files);
        // There, each folder is one side.
        if !matches!(command, Command::Diff(_)) {
            common.capture.files = files;
        }
    }
    match command {
        Command::Open(_) => open::run(common),
        Command::Live(live) => live::run(live, common),
        Command::Proxy(proxy) => proxy::run(proxy, common),
        Command::List(list) if list.fold => {
            let columns = filter::columns(&list.fields, common)?;
            let format = list.format.unwrap_or_default();
            let write: input::Write<'_> =
                &|input, options, out| fold::write(input, format, columns.as_ref(), options, out);
            let traits = filter::FormatTraits { has_exchanges: true, is_whole: true, ..Default::default() };
            input::read_as(traits, &[], write, common)
        }
        Command::List(list) if let Some(columns) = filter::columns(&list.fields, common)? => {
            let write: input::Write<'_> = &|input, options, out| fields::write(input, &columns, options, out);
            // An id in the place of a topic's name is still true, but a cluster that is guessed from a part may be wrong.
            let traits = filter::FormatTraits { is_browsed: !columns.has(&Field::Cluster), ..Default::default() };
            input::read_as(traits, &[], write, common)
        }
        Command::List(list) => input::read(&[], list.format(), common),
        Command::Packets(arguments) => packets::list(arguments, common),
        Command::Show(arguments) if !arguments.packet.is_empty() => packets::show(arguments, common),
        Command::Show(arguments) => show::run(arguments, common),
        Command::Records(RecordsArgs { format, .. }) => {
            let write: input::Write<'_> = &|input, options, out| records::write(input, *format, options, out);
            let traits = filter::FormatTraits { selects_records: true, ..filter::FormatTraits::browsed() };
            input::read_as(traits, &[], write, common)
        }
        Command::Export(export) => export::run(export, common),
        Command::Stats(arguments) => stats::run(arguments, common),
        Command::Describe(arguments) => describe::run(arguments, common),
        Command::Diff(arguments) => diff::run(arguments, common),
        Command::Check(arguments) => check::run(arguments, common),
        Command::Slice(arguments) => slice::run(arguments, common),
        Command::Explain(arguments) => explain::run(arguments, common),
        Command::Encode(arguments) => encode::run(arguments, common),
        Command::Layout(layout) => layout::run(layout, common),
        Command::Schema(schema) => schema::run(schema, common),
        Command::Completions { shell } => manual::completions(*shell, common),
        Command::Man(arguments) => manual::man(arguments, common),
    }
}

/// Prints a usage error, or the help that was asked for. Returns the exit code.
fn usage(error: &clap::Error) -> u8 {
    if !error.use_stderr() {
        let printed = error.print().and_then(|()| io::stdout().flush());
        return common::exit(printed.map(|()| End::Done).context("cannot write the help"));
    }
    // clap repeats arguments as they are and adds colors: escape both unless the arguments are printable.
    // Credentials in URLs are hidden.
    let is_printable = |argument: OsString| {
        let argument = argument.to_string_lossy();
        common::visible(&argument) == argument
    };
    let secret = |argument: OsString| user_info(&argument.to_string_lossy()).map(|info| format!("{info}@"));
    let secrets: Vec<String> = std::env::args_os().filter_map(secret).collect();
    let printed = if secrets.is_empty() && std::env::args_os().all(is_printable) {
        error.print()
    } else {
        let text = secrets.iter().fold(error.render().to_string(), |text, secret| text.replace(secret, "***@"));
        write!(io::stderr(), "{}", common::visible(&text))
    };
    // Nothing can be done about a closed standard error.
    drop(printed);
    2
}
