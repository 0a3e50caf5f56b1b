//! `kafkascope completions` and `kafkascope man`: files for packages, generated from the arguments.

use std::ffi::OsString;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, bail};
use clap::{Arg, Command, CommandFactory};
use clap_complete::{Shell, generate};
use clap_mangen::Man;

use super::args::{self, Arguments, ManArgs};
use super::context::Context;
use super::exit::End;
use super::interruption;
use super::output::Target;
use super::parser::{self, unused_options};

pub(super) fn completions(shell: Shell, context: &Context) -> anyhow::Result<End> {
    let mut script = Vec::new();
    generate(shell, &mut commands(), "kafkascope", &mut script);
    context.output.print(&String::from_utf8(script)?)
}

pub(super) fn man(arguments: &ManArgs, context: &Context) -> anyhow::Result<End> {
    let mut root = commands().disable_help_subcommand(true);
    root.build();
    if let Target::Folder(folder) = context.output.target() {
        fs::create_dir_all(folder).with_context(|| format!("cannot write to {}", folder.display()))?;
        interruption::handle_signals(None)?;
        write_pages(&root, folder, context)?;
        return Ok(End::Done);
    }
    let mut command = &root;
    for name in &arguments.command {
        let Some(subcommand) = command.find_subcommand(name) else { bail!("unknown command '{name}'") };
        command = subcommand;
    }
    if context.output.style.device.is_terminal() {
        return context.output.print(&page_as_text(&arguments.command));
    }
    context.output.print(&page(command)?)
}

/// A terminal can't show roff. The long help has the same contents.
fn page_as_text(command: &[String]) -> String {
    let words = ["kafkascope"].into_iter().chain(command.iter().map(String::as_str)).chain(["--help"]);
    let help = parser::parse(words.map(OsString::from), args::Command::list).err();
    help.map(|help| help.to_string()).unwrap_or_default()
}

fn page(command: &Command) -> anyhow::Result<String> {
    // Options that are the same as an argument have no help here.
    let is_hidden = |option: &Arg| option.is_hide_set() || option.is_hide_short_help_set();
    let command = command.clone().mut_args(|option| option.clone().hide(is_hidden(&option)));
    let mut text = Vec::new();
    Man::new(command).source(concat!("kafkascope ", env!("CARGO_PKG_VERSION"))).render(&mut text)?;
    // Examples must keep their line breaks.
    Ok(String::from_utf8(text)?.replace(".SH EXTRA\n", ".SH EXAMPLES\n.nf\n").replace("\nExamples:\n", "\n"))
}

/// Writes the pages of a command and its subcommands to a folder.
fn write_pages(command: &Command, folder: &Path, context: &Context) -> anyhow::Result<()> {
    context.output.write_page(&folder.join(Man::new(command.clone()).get_filename()), &page(command)?)?;
    command.get_subcommands().try_for_each(|subcommand| write_pages(subcommand, folder, context))
}

/// All commands with the options that have an effect on them. The parser accepts more, and hides them from the help.
fn commands() -> Command {
    let root = Arguments::command();
    let options: Vec<Arg> = root.get_arguments().filter(|option| !option.is_positional()).cloned().collect();
    root.mut_subcommands(|command| {
        let unused = unused_options(command.get_name());
        let used = options.iter().filter(|option| !unused.iter().any(|id| option.get_id() == id));
        let used: Vec<Arg> = used.cloned().collect();
        if command.has_subcommands() {
            command.mut_subcommands(|command| command.args(&used))
        } else {
            command.args(&used)
        }
    })
}
