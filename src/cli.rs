//! The command line.
//!
//! 1. `parser` reads the words into the types of `args`.
//! 2. `resolve` turns the options that commands have in common into a `Context` of three parts:
//!    - `input`: the captures or the interface, the selected messages, and how they are decoded;
//!    - `output`: where results go. The guards of `-o` and `-w`, against overwriting files and against binary data on
//!      a terminal, are in `cli/output.rs`;
//!    - `terminal`: which streams are terminals, and the notes on standard error.
//! 3. The command, in the module of its name, gets its own arguments and that context. Those that print messages pass
//!    their writer to `reading`. `formats` has the values of `--format`, and `file_type` their extensions.

mod args;
mod catalog;
mod check;
mod completions;
mod context;
mod debug;
mod describe;
mod diff;
mod encode;
mod exit;
mod explain;
mod export;
mod file_type;
mod filter;
mod folders;
mod foreign_options;
mod formats;
mod help;
mod input;
mod interface;
mod interruption;
mod layout;
mod list;
mod live;
mod manual;
mod near_filter;
mod normalize;
mod open;
mod output;
mod packets;
mod parser;
mod proxy;
mod reading;
mod recording;
mod resolve;
mod schema;
mod session;
mod show;
mod slice;
mod stats;
mod stray_words;
mod summary;
mod terminal;
mod tips;
mod topics;
mod tour;
mod values;

use std::ffi::OsString;
use std::io::{self, Write};
use std::process::ExitCode;

use anyhow::Context as _;
use kafkascope_base::threads;
use kafkascope_base::user_info::{self, user_info, without_user_info};

use self::args::{Command, CommandLine, Files};
use self::context::Context;
use self::exit::End;
use self::terminal::{Terminal, visible};

/// The declaration of all commands and options, for tests that have to try each of them.
pub fn declaration() -> clap::Command {
    let mut parser = parser::parser();
    parser.build();
    parser
}

/// Runs the command that the process was started with. Returns its exit code.
pub fn main() -> ExitCode {
    let terminal = Terminal::detect();
    let default_command = if terminal.is_interactive() { Command::Open } else { Command::list };
    ExitCode::from(match parser::parse(std::env::args_os(), default_command) {
        Ok(line) => {
            let arguments = std::env::args_os().map(|argument| argument.to_string_lossy().into_owned());
            user_info::arguments::learn(arguments, line.common.capture.filter.as_deref());
            let outcome = threads::catch(|| run(&line, terminal));
            let code = exit::code(outcome.unwrap_or_else(|refused| Err(refused.into())));
            interruption::finish();
            code
        }
        Err(error) => usage(&without_credentials(error, default_command)),
    })
}

fn run(line: &CommandLine, terminal: Terminal) -> anyhow::Result<End> {
    let mut context = resolve::context(line, terminal)?;
    if line.asks_for_fields() {
        return context.output.print(&filter::fields());
    }
    let options = stray_words::Options {
        lacks_output: matches!(line.command, Command::Slice(_) | Command::Export(_)) && line.common.output.is_none(),
        by: if let Command::Stats(stats) = &line.command { &stats.by } else { &[] },
    };
    dispatch(&line.command, &mut context).map_err(|error| context.input.with_advice(error, options))
}

/// Only `proxy` changes the context, to protect the files that a client's settings name.
fn dispatch(command: &Command, context: &mut Context) -> anyhow::Result<End> {
    match command {
        Command::Open(_) => open::run(context),
        Command::Live(live) => live::run(live, context),
        Command::Proxy(proxy) => proxy::run(proxy, context),
        Command::List(arguments) => list::printer(arguments, context)?.run(context),
        Command::Packets(arguments) => packets::list(arguments, context),
        Command::Show(arguments) if !arguments.packet.is_empty() => packets::show(arguments, context),
        Command::Show(arguments) => show::run(arguments, context),
        Command::Records(arguments) => list::records(arguments, context)?.run(context),
        Command::Export(export) => export::printer(export, context)?.run(context),
        Command::Stats(arguments) => stats::run(arguments, context),
        Command::Describe(arguments) => describe::run(arguments, context),
        Command::Diff(arguments) => diff::run(arguments, context),
        Command::Check(arguments) => check::run(arguments, context),
        Command::Slice(arguments) => slice::run(arguments, context),
        Command::Explain(arguments) => explain::run(arguments, context),
        Command::Encode(arguments) => encode::run(arguments, context),
        Command::Layout(layout) => layout::run(layout, context),
        Command::Schema(schema) => schema::run(schema, context),
        Command::Completions { shell } => completions::run(*shell, context),
        Command::Man(arguments) => manual::run(arguments, context),
    }
}

/// clap and the tips quote and split arguments in many ways. So the error is made again, from arguments without passwords.
fn without_credentials(error: clap::Error, default_command: fn(Files) -> Command) -> clap::Error {
    let hide = |argument: OsString| {
        let text = argument.to_string_lossy();
        if user_info(&text).is_some() { without_user_info(&text).into_owned().into() } else { argument }
    };
    let arguments: Vec<OsString> = std::env::args_os().map(hide).collect();
    if std::env::args_os().eq(arguments.iter().cloned()) {
        return error;
    }
    parser::parse(arguments.into_iter(), default_command).err().unwrap_or_else(|| clap::Error::new(error.kind()))
}

/// Prints a usage error, or the help that was asked for. Returns the exit code.
fn usage(error: &clap::Error) -> u8 {
    if !error.use_stderr() {
        let printed = error.print().and_then(|()| io::stdout().flush());
        return exit::code(printed.map(|()| End::Done).context("cannot write the help"));
    }
    // clap repeats arguments as they are and adds colors: escape both unless the arguments are printable.
    let is_printable = |argument: OsString| {
        let argument = argument.to_string_lossy();
        visible(&argument) == argument
    };
    let printed = if std::env::args_os().all(is_printable) {
        error.print()
    } else {
        write!(io::stderr(), "{}", visible(&error.render().to_string()))
    };
    // Nothing can be done about a closed standard error.
    drop(printed);
    2
}
