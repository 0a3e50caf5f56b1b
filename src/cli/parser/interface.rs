//! `-i`: lets the commands that read captures take an interface in their place.

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};

use crate::cli::args::{InterfaceArgs, LIVE_CAPTURE};

/// `slice` and `diff` need complete captures, and `live` declares these options itself.
fn takes_interface(command: &str) -> bool {
    super::reads_captures(command) && !matches!(command, "slice" | "diff" | "live" | "proxy")
}

/// Adds the options to a command that takes them.
pub(super) fn declare(command: Command) -> Command {
    if !takes_interface(command.get_name()) {
        return command;
    }
    let options = InterfaceArgs::augment_args(Command::new(""));
    let command = command.mut_arg("files", |files| files.required_unless_present_any(["interface", "pid", "ssh"]));
    command.args(options.get_arguments())
}

/// The interface that a command is to read. Refuses its options beside other input.
pub(super) fn parse(root: &Command, matches: &ArgMatches) -> Result<Option<InterfaceArgs>, clap::Error> {
    let Some((name, matches)) = matches.subcommand().filter(|(name, _)| takes_interface(name)) else { return Ok(None) };
    let is_given = |id: &str| matches.value_source(id) == Some(ValueSource::CommandLine);
    let is_used = |option: &&Arg| option.get_help_heading() == Some(LIVE_CAPTURE) && is_given(option.get_id().as_str());
    let Some(option) = root.find_subcommand(name).and_then(|command| command.get_arguments().find(is_used)) else {
        return Ok(None);
    };
    let interface = InterfaceArgs::from_arg_matches(matches)?;
    let problem = if !interface.is_chosen() {
        format!("'--{}' is for live captures, so it needs -i IFACE", option.get_long().unwrap_or_default())
    } else if ["files", "read", "tour"].into_iter().any(is_given) {
        "cannot read both an interface and a capture file or --tour; -i, --pid and --ssh choose an interface".to_owned()
    } else if is_given("follow") {
        "--follow is for files; an interface is read until ctrl-c anyway".to_owned()
    } else {
        return Ok(Some(interface));
    };
    Err(clap::Error::raw(ErrorKind::ArgumentConflict, problem + "\n"))
}
