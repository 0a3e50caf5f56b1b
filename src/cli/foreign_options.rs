//! Command lines that were typed for tshark, tcpdump or kcat.
//!
//! The tools use the same letters for different things, so a line is read as each of them would, and the reading that
//! fits best is offered. It is only run if it just asks for JSON or fields: a wrong guess must not write files or start
//! programs.

mod line;
mod secrets;
mod table;

use std::ffi::OsString;
use std::path::Path;

use clap::Command;
use clap::error::ErrorKind;
use kafkascope_base::text::is_unsafe;

use super::{folders, tour};
use line::Line;
use secrets::without_secret;
use table::{KCAT, TCPDUMP, TSHARK};

/// The same command line for kafkascope.
#[derive(Debug)]
pub(super) struct Rewrite {
    problem: String,
    words: Vec<String>,
    remarks: Vec<String>,
    /// It can be run without asking.
    pub(super) is_certain: bool,
    /// It names `json` as a format, as in `--format json`.
    pub(super) names_json: bool,
}

/// Rewrites [normalized](super::normalize) arguments. If they are `accepted` as they are, that only happens where they
/// would mislead.
pub(super) fn rewrite(
    root: &Command,
    arguments: &[OsString],
    is_accepted: bool,
    is_valid: impl Fn(&Rewrite) -> bool,
) -> Option<Rewrite> {
    let words: Vec<String> = arguments.iter().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    let named = root.find_subcommand(words.first()?);
    if named.is_some_and(|it| matches!(it.get_name(), "encode" | "layout" | "schema" | "completions" | "man")) {
        return None;
    }
    let words = words.get(usize::from(named.is_some())..)?;
    // In `proxy kcat -L`, the options are the client's. A broker has a port.
    let is_program = |word: &String| !word.starts_with('-') && !word.contains(':');
    if named.is_some_and(|command| command.get_name() == "proxy") && words.first().is_some_and(is_program) {
        return None;
    }
    let mut lines: Vec<Line> =
        [TSHARK, TCPDUMP, KCAT].iter().filter_map(|tool| Line::read(root, named, words, *tool)).collect();
    lines.retain(|line| {
        if is_accepted {
            line.is_misleading && (line.has_input() || line.foreign_command.is_some())
        } else {
            line.is_misleading || !line.foreign_options.is_empty()
        }
    });
    // Otherwise, `-o json` would stay in a line that fits several tools.
    lines.sort_by_key(|line| (line.misfit(), !line.is_misleading));
    let rewrites = lines.into_iter().map(|mut line| {
        let words = line.write();
        let has_only = |ours: &[&str]| line.foreign_options.iter().all(|(_, foreign)| ours.contains(&foreign.ours));
        let has_fields = has_only(&["", "list", "--fields={}"]) && words.iter().any(|word| word == "--fields");
        let is_certain = (has_only(&["", "--json"]) || has_fields)
            && !has_only(&[""])
            && line.remarks.is_empty()
            && !line.is_misleading
            && arguments.iter().all(|word| word.to_str().is_some());
        let problem = problem(&line, &words, root, named);
        line.remarks.dedup();
        Rewrite { problem, words, remarks: line.remarks, is_certain, names_json: line.names_json }
    });
    let client = (named.is_none() && !is_accepted).then(|| through_proxy(words)).flatten();
    client.into_iter().chain(rewrites).find(is_valid)
}

/// What is wrong with a line for this command. `rewritten` is the line that is offered instead.
fn problem(line: &Line, rewritten: &[String], root: &Command, named: Option<&Command>) -> String {
    if let Some(word) = &line.foreign_command {
        return format!("kafkascope has no command {word}");
    }
    let mut options: Vec<&str> = line.foreign_options.iter().map(|(name, _)| &**name).collect();
    // `live` has it, too.
    options.retain(|name| *name != "-w" || !rewritten.iter().any(|word| word == name));
    options.dedup();
    let program = named.map_or("kafkascope".to_owned(), |command| format!("`kafkascope {}`", command.get_name()));
    // Without a command, the options are those of `list`.
    let commands = [Some(root), named.or_else(|| root.find_subcommand("list"))];
    let is_unknown = |name: &&str| commands.iter().flatten().all(|command| line::definition(command, name).is_none());
    let unknown: Vec<&str> = options.iter().copied().filter(is_unknown).collect();
    match (options.is_empty(), unknown.is_empty()) {
        (true, _) => "kafkascope takes this filter in another form".to_owned(),
        (false, true) => format!("{program} uses {} differently", options.join(", ")),
        (false, false) => format!("{program} has no option {}", unknown.join(" or ")),
    }
}

/// A line for kcat that names brokers instead of a capture.
fn through_proxy(words: &[String]) -> Option<Rewrite> {
    let is_connection = |word: &String| {
        let letters = word.strip_prefix('-').unwrap_or_default();
        letters.trim_start_matches(['C', 'P', 'L', 'Q', 'J', 'e', 'q']).starts_with(['b', 'F'])
    };
    // The line may start with the name of a program or of one of its commands.
    let words = match words.split_first()? {
        (first, rest) if first == "kcat" => rest,
        (first, _) if first.starts_with('-') => words,
        _ => return None,
    };
    let is_input = |word: &String| word == "-" || word == tour::PATH || folders::is_capture(Path::new(word));
    if !words.iter().any(is_connection) || words.iter().any(is_input) {
        return None;
    }
    let masked: Vec<String> = words.iter().map(|word| without_secret(word)).collect();
    Some(Rewrite {
        problem: "kafkascope isn't a Kafka client, but it can watch one".to_owned(),
        remarks: Vec::from_iter((masked != words).then(|| "put your secrets in place of ***".to_owned())),
        words: ["proxy", "--", "kcat"].map(str::to_owned).into_iter().chain(masked).collect(),
        is_certain: false,
        names_json: false,
    })
}

impl Rewrite {
    pub(super) fn arguments(&self) -> Vec<OsString> {
        ["kafkascope"].into_iter().chain(self.words.iter().map(String::as_str)).map(OsString::from).collect()
    }

    /// `program` is the name by which kafkascope was started.
    pub(super) fn error(&self, program: &str) -> clap::Error {
        let words = self.words.iter().map(|word| quoted(&without_secret(word)));
        let line = [quoted(program)].into_iter().chain(words).collect::<Vec<_>>().join(" ");
        let mut text = format!("{}; try:\n\n  {line}\n", self.problem);
        if !self.remarks.is_empty() {
            text.extend(["\n", &self.remarks.join("\n"), "\n"]);
        }
        clap::Error::raw(ErrorKind::UnknownArgument, text)
    }
}

/// Quotes a word for the system's shell.
pub(super) fn quoted(word: &str) -> String {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "-_./:=,+@".contains(it) || cfg!(windows) && it == '\\';
    if !word.is_empty() && !word.starts_with('=') && word.chars().all(is_plain) {
        word.to_owned()
    } else if cfg!(windows) {
        format!("\"{}\"", word.replace('"', "\\\""))
    } else if word.contains(|it: char| it.is_control() || is_unsafe(it)) {
        format!("$'{}'", word.as_bytes().escape_ascii())
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

#[cfg(all(test, unix))]
mod tests;
