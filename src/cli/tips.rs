//! Tips for unknown options and values. clap suggests whatever is spelled most alike, such as `--port` for `--sort`.
//! These tips name the commands that have the option, or correct a word that is clearly mistyped.

use std::ffi::OsString;
use std::path::Path;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command};
use kafkascope_base::suggest::is_typo_of;

use super::foreign_options::quoted;
use super::help::commands_named;

pub(super) const VERSION: &str = "for the version, use: kafkascope --version";

/// Our options, and what other programs call them.
const SYNONYMS: [(&str, &[&str]); 6] = [
    ("by", &["group-by", "groupby"]),
    ("sort", &["order-by"]),
    ("from", &["since", "start", "start-time", "after"]),
    ("to", &["until", "end", "end-time", "before"]),
    ("filter", &["where", "grep", "query"]),
    ("time-zone", &["tz"]),
];

/// Replaces the tips in an error about normalized arguments.
pub(super) fn correct(mut error: clap::Error, root: &Command, arguments: &[OsString]) -> clap::Error {
    let words = arguments.get(1..).unwrap_or_default();
    if let Some(tip) = missing_word(&error, root, words) {
        error.remove(ContextKind::SuggestedValue);
        error.remove(ContextKind::SuggestedSubcommand);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
        return error;
    }
    match error.kind() {
        ErrorKind::UnknownArgument => correct_option(&mut error, root, words),
        ErrorKind::InvalidValue => correct_value(&mut error),
        _ => {}
    }
    error
}

/// The tip for an argument that needs a subcommand, an option, `--` or `and` before it.
fn missing_word(error: &clap::Error, root: &Command, words: &[OsString]) -> Option<String> {
    match (words.first()?.to_str()?, error.kind()) {
        ("schema", ErrorKind::InvalidSubcommand) => {
            let name = text(error, ContextKind::InvalidSubcommand)?;
            let is_slip = root.find_subcommand("schema")?.get_subcommands().any(|command| is_slip_for(&name, command));
            (!is_slip).then(|| format!("to look up a message or a code, use: kafkascope schema show {}", quoted(&name)))
        }
        ("help", ErrorKind::InvalidSubcommand) => {
            let topic = text(error, ContextKind::InvalidSubcommand)?;
            let command = words.get(1).and_then(|word| root.find_subcommand(word));
            Some(help_topic(&topic, command))
        }
        ("-v", ErrorKind::MissingRequiredArgument) if words.len() == 1 => Some(VERSION.to_owned()),
        ("proxy", ErrorKind::UnknownArgument) if !text(error, ContextKind::InvalidArg)?.starts_with("--") => {
            Some("the client's command line goes after `--`: kafkascope proxy [HOST:PORT] -- COMMAND".to_owned())
        }
        ("layout", ErrorKind::InvalidValue | ErrorKind::UnknownArgument) => {
            let typed = text(error, ContextKind::InvalidValue).or_else(|| text(error, ContextKind::InvalidArg))?;
            let version: u16 = typed.trim_start_matches('v').parse().ok()?;
            Some(format!("for a version of the API, use: --version {version}"))
        }
        (_, ErrorKind::ArgumentConflict) => {
            let option = text(error, ContextKind::InvalidArg)?;
            let tip = match option.split(' ').next()? {
                "--filter" => "join the conditions with `and` or `or`: -f 'Produce and error'",
                "--interface" => "to capture on several interfaces, use: -i any",
                _ => return None,
            };
            (text(error, ContextKind::PriorArg)? == option).then(|| tip.to_owned())
        }
        _ => None,
    }
}

/// Whether a word after `schema` is a mistyped command. The API `Fetch` is not the command `fetch`, nor is
/// `ListGroups` the command `list`.
fn is_slip_for(word: &str, command: &Command) -> bool {
    let (word, name) = (word.to_lowercase(), command.get_name());
    word != "fetch" && (name.starts_with(&word) || is_typo_of(&word, name))
}

/// Where to look up a subject that isn't a command. `command` is the one that was named before the subject.
fn help_topic(topic: &str, command: Option<&Command>) -> String {
    match (topic.trim_end_matches('s'), command) {
        ("filter" | "field", _) => "`kafkascope list -f help` explains filters, and lists their fields".to_owned(),
        ("finding" | "rule", _) => "`kafkascope check --list` lists the findings".to_owned(),
        ("key", _) => "in the terminal UI, `?` shows the keys".to_owned(),
        (_, Some(command)) => format!("`kafkascope {} --help` explains this command", command.get_name()),
        (_, None) => "`kafkascope --help` lists the commands".to_owned(),
    }
}

fn text(error: &clap::Error, kind: ContextKind) -> Option<String> {
    match error.get(kind)? {
        ContextValue::String(text) => Some(text.clone()),
        _ => None,
    }
}

fn correct_value(error: &mut clap::Error) {
    if let Some(typed) = text(error, ContextKind::InvalidValue)
        && let Some(suggested) = text(error, ContextKind::SuggestedValue)
        && !may_mean(&typed, &suggested)
    {
        error.remove(ContextKind::SuggestedValue);
    }
}

fn correct_option(error: &mut clap::Error, root: &Command, words: &[OsString]) {
    let Some(typed) = text(error, ContextKind::InvalidArg).filter(|typed| typed.starts_with('-')) else { return };
    let mut root = root.clone();
    root.build();
    let named = commands_named(&root, words);
    // Without a command, the options are those of `open` and `list`.
    let used: Vec<&Command> = match named.last() {
        Some(command) => vec![command],
        None => ["open", "list"].iter().filter_map(|name| root.find_subcommand(name)).collect(),
    };
    let owners = owners(&root, &typed);
    let tip = if Path::new(&typed).exists() {
        format!("for the file of this name, write ./{typed}")
    } else if let Some((last, others)) = owners.split_last() {
        let others = if others.is_empty() { String::new() } else { format!("{} and ", others.join(", ")) };
        format!("'{typed}' is an option of {others}{last}")
    } else if let Some(meant) = mistyped(&typed, &used) {
        format!("a similar argument exists: '--{meant}'")
    } else {
        let command = named.last().and_then(|command| command.get_bin_name()).unwrap_or("kafkascope list");
        format!("`{command} --help` lists the options")
    };
    error.remove(ContextKind::SuggestedArg);
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    // clap's usage repeats the option that it has suggested.
    let usage = named.last().copied().unwrap_or(&root).clone().render_usage();
    error.insert(ContextKind::Usage, ContextValue::StyledStr(usage));
}

/// The options that have an effect on a command.
fn options(command: &Command) -> impl Iterator<Item = &Arg> {
    command.get_arguments().filter(|option| !option.is_hide_set())
}

/// The commands that have an option, in backticks.
fn owners(root: &Command, typed: &str) -> Vec<String> {
    let is_typed = |option: &Arg| {
        option.get_long().is_some_and(|long| typed.strip_prefix("--") == Some(long))
            || option.get_short().is_some_and(|short| typed == format!("-{short}"))
    };
    let commands = root.get_subcommands().flat_map(|command| [command].into_iter().chain(command.get_subcommands()));
    let names = commands.filter(|command| options(command).any(is_typed)).filter_map(Command::get_bin_name);
    names.map(|name| format!("`{}`", name.trim_start_matches("kafkascope "))).collect()
}

/// The name of the long option that was probably meant.
fn mistyped<'c>(typed: &str, commands: &[&'c Command]) -> Option<&'c str> {
    let typed = typed.strip_prefix("--")?;
    let names = || commands.iter().flat_map(|command| options(command)).filter_map(Arg::get_long);
    let similar =
        names().filter(|name| may_mean(typed, name)).min_by_key(|name| strsim::damerau_levenshtein(typed, name));
    similar.or_else(|| {
        let (ours, _) = SYNONYMS.iter().find(|(_, others)| others.contains(&typed))?;
        names().find(|name| name == ours)
    })
}

/// Whether a word is the start of a name, the name with more words, or the name with a slip of the finger.
fn may_mean(typed: &str, name: &str) -> bool {
    /// A shorter word is like too many others.
    const MIN_LENGTH: usize = 4;
    /// From this length on, two letters may be wrong.
    const LONG: usize = 8;
    let typed = typed.to_lowercase();
    if typed == name || name.len() >= MIN_LENGTH && typed.strip_prefix(name).is_some_and(|rest| rest.starts_with('-')) {
        return true;
    }
    if typed.len() >= MIN_LENGTH && name.starts_with(&typed) || typed.strip_prefix("no-") == Some(name) {
        return true;
    }
    // A short name with another letter is mostly another word: `part`, `post`, `form`.
    let mistakes = match typed.len().max(name.len()) {
        ..=MIN_LENGTH => 0,
        LONG.. => 2,
        _ => 1,
    };
    let is_swap = typed.len() == name.len() && strsim::hamming(&typed, name) == Ok(2);
    let distance = strsim::damerau_levenshtein(&typed, name);
    typed.chars().next() == name.chars().next() && (distance <= mistakes || distance == 1 && is_swap)
}

#[cfg(test)]
mod tests {
    use crate::cli::args::Command;
    use crate::cli::parser::parse;

    #[test]
    fn tips_name_the_command_or_correct_a_slip() {
        for (line, expected) in [
            ("list --sort latency", "'--sort' is an option of `stats`"),
            ("check --pretty", "'--pretty' is an option of `export`"),
            ("schema Metadata", "to look up a message or a code, use: kafkascope schema show Metadata"),
            ("help schema Metadata", "`kafkascope schema --help` explains this command"),
            ("help list fields", "`kafkascope list -f help` explains filters, and lists their fields"),
            ("help sniffing", "`kafkascope --help` lists the commands"),
            ("layout Metadata request v9", "for a version of the API, use: --version 9"),
            ("list --descriptions", "'--descriptions' is an option of `schema diff`"),
            ("proxy ./client -k", "the client's command line goes after `--`: kafkascope proxy [HOST:PORT] -- COMMAND"),
            ("list --filtr x", "a similar argument exists: '--filter'"),
            ("--exchange", "a similar argument exists: '--exchanges'"),
            ("list --prot 1", "a similar argument exists: '--port'"),
            ("list --no-color", "a similar argument exists: '--color'"),
            ("list --output-file x", "a similar argument exists: '--output'"),
            ("stats --group-by topic", "a similar argument exists: '--by'"),
            ("list --since 5m", "a similar argument exists: '--from'"),
            ("list --group-by topic", "`kafkascope list --help` lists the options"),
            ("list --short", "`kafkascope list --help` lists the options"),
            ("list --part 1", "`kafkascope list --help` lists the options"),
            ("records --key x", "`kafkascope records --help` lists the options"),
            // `layout` takes no filter.
            ("layout --filtr x", "`kafkascope layout --help` lists the options"),
            ("check --format jsno", "a similar value exists: 'json'"),
            ("check --format xml", ""),
        ] {
            let words = ["kafkascope"].into_iter().chain(line.split(' ')).chain(["a.pcap"]).map(Into::into);
            let error = parse(words, Command::list).unwrap_err().to_string();
            let tips: Vec<&str> = error.lines().filter_map(|line| line.trim().strip_prefix("tip: ")).collect();
            assert_eq!(tips.concat(), expected, "{line}: {error}");
            assert_eq!(error.contains("--port"), expected.contains("--port"), "{line}: {error}");
        }
    }
}
