//! `-i`: lets the commands that read captures take an interface in their place.

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};

use crate::cli::args::InterfaceArgs;

/// `slice` and `diff` need complete captures, and `live` declares these options itself.
fn takes_interface(command: &str) -> bool {
    super::reads_captures(command) && !matches!(command, "slice" | "diff" | "live" | "proxy")
}

fn options() -> Vec<Arg> {
    InterfaceArgs::augment_args(Command::new("")).get_arguments().cloned().collect()
}

/// Adds the options to a command that takes them.
pub(super) fn declare(command: Command) -> Command {
    if !takes_interface(command.get_name()) {
        return command;
    }
    command.mut_arg("files", |files| files.required_unless_present_any(["interface", "pid", "ssh"])).args(options())
}

/// The interface that a command is to read. Refuses its options beside other input.
pub(super) fn parse(command: &str, matches: &ArgMatches) -> Result<Option<InterfaceArgs>, clap::Error> {
    if !takes_interface(command) {
        return Ok(None);
    }
    let is_given = |id: &str| matches.value_source(id) == Some(ValueSource::CommandLine);
    let interface = InterfaceArgs::from_arg_matches(matches)?;
    let problem = if !interface.is_chosen() {
        let Some(option) = options().into_iter().find(|option| is_given(option.get_id().as_str())) else {
            return Ok(None);
        };
        format!("'--{}' is for live captures, so it needs -i IFACE", option.get_long().unwrap_or_default())
    } else if ["files", "read", "tour"].into_iter().any(is_given) {
        "cannot read both an interface and a capture file or --tour; give only one of them".to_owned()
    } else if is_given("follow") {
        "--follow is for files; an interface is read until ctrl-c anyway".to_owned()
    } else {
        return Ok(Some(interface));
    };
    Err(clap::Error::raw(ErrorKind::ArgumentConflict, problem + "\n"))
}
