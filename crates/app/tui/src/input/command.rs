//! What can be typed after `:`: the name of an action or a view, or a place to go to.

use std::path::Path;

use kafkascope_base::suggest::did_you_mean;
use kafkascope_base::text::is_unsafe;
use kafkascope_base::user_info::user_info;
use kafkascope_config::action::{self, Action, ViewKind};
use kafkascope_config::screen::Background;

use super::completion::Completion;
use super::place::Offset;
use crate::jobs::target::typed_path;

/// What the user has asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Command<'t> {
    Run(Action),
    /// An action that asks a question, and the answer.
    Answer(Action, &'t str),
    /// A table of the overview, by the title of its first column.
    Table(&'static str),
    OpenFile(&'t str),
    /// Take the names of topics from the broker at a URL.
    AskBroker(&'t str),
    Theme(Background),
    /// A message, a time, a correlation id or an offset.
    Place,
}

/// A word that `:` takes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Name {
    pub(crate) word: &'static str,
    pub(crate) help: &'static str,
    pub(crate) command: Command<'static>,
}

const TABLES: [Name; 2] = [
    Name {
        word: "topics",
        help: "The topics in the overview; `topics kafka://HOST:PORT` gets their names",
        command: Command::Table("Topic"),
    },
    Name { word: "groups", help: "The consumer groups in the overview", command: Command::Table("Group") },
];
const OPEN_HELP: &str = "Open the row; `open FILE` opens a capture or a file of bytes";
const AS_IN_VI: [(&str, Action); 4] =
    [("q!", Action::Quit), ("e", Action::Open), ("w", Action::Save), ("noh", Action::Escape)];
/// Actions whose question can be answered in the same line.
const TAKING_TEXT: [Action; 5] = [Action::Filter, Action::Search, Action::GoTo, Action::Help, Action::Set];
/// Fewer letters are in the help of nearly every name.
const MIN_WORD: usize = 3;
/// Entries of a folder that are read for completion. It happens at each key.
const MAX_ENTRIES: usize = 2000;

/// All names, those of views first: most of them have no tab.
fn names() -> impl Iterator<Item = Name> {
    let name = |entry: &action::Entry| {
        let help = if entry.action == Action::Open { OPEN_HELP } else { entry.help };
        Name { word: entry.name, help, command: Command::Run(entry.action) }
    };
    let views = action::all().filter(|entry| matches!(entry.action, Action::Show(_)));
    let motions = action::all().filter(|entry| matches!(entry.action, Action::Move(_)));
    let others = action::all().filter(|entry| !matches!(entry.action, Action::Show(_) | Action::Move(_)));
    views.map(name).chain(TABLES).chain(others.chain(motions).map(name))
}

/// The names that start with a word, then those that contain it, and then those whose help does.
fn candidates(word: &str) -> Vec<Name> {
    let word = word.to_lowercase();
    let rank = |name: &Name| {
        let is_in_help = word.len() >= MIN_WORD && name.help.to_lowercase().contains(&word);
        let matches = [name.word == word, name.word.starts_with(&word), name.word.contains(&word), is_in_help];
        matches.into_iter().position(|is_match| is_match)
    };
    let mut found: Vec<Name> = names().filter(|name| rank(name).is_some()).collect();
    found.sort_by_key(rank);
    found
}

/// Whether a text is meant as a place. In the bytes, `face` is an offset.
pub(crate) fn is_place(text: &str, in_bytes: bool) -> bool {
    let is_correlation_id = text.strip_prefix('c').is_some_and(|id| id.trim().parse::<i32>().is_ok());
    let starts_with_letter = text.starts_with(char::is_alphabetic);
    !text.is_empty() && (!starts_with_letter || is_correlation_id || Offset::is_offset(text, in_bytes))
}

impl<'t> Command<'t> {
    /// Reads a line without its `:`. The beginning of a name is enough if no other name has it.
    ///
    /// # Errors
    /// Why it isn't understood, as a sentence.
    pub(crate) fn parse(text: &'t str, in_bytes: bool) -> Result<Self, String> {
        let (word, rest) = text.split_once(' ').map_or((text, ""), |(word, rest)| (word, rest.trim()));
        // Other errors would repeat the password.
        if word.contains(':') && user_info(text).is_some() {
            return Err("that is no action or view; to ask a broker, type :topics kafka://HOST:PORT".to_owned());
        }
        if is_place(text, in_bytes) {
            return Ok(Self::Place);
        }
        let name = find(word)?;
        match name.command {
            command if rest.is_empty() => Ok(command),
            Command::Run(Action::Open) => Ok(Self::OpenFile(rest)),
            Command::Table("Topic") => Ok(Self::AskBroker(rest.trim_matches('\''))),
            Command::Run(Action::Theme) => match rest {
                "dark" => Ok(Self::Theme(Background::Dark)),
                "light" => Ok(Self::Theme(Background::Light)),
                _ => Err("the themes are dark and light".to_owned()),
            },
            Command::Run(action) if TAKING_TEXT.contains(&action) => Ok(Self::Answer(action, rest)),
            Command::Run(Action::Packet | Action::Show(ViewKind::Packets)) if rest.parse::<u64>().is_ok() => {
                Err(format!("to go to that packet, enter :packets and then :{rest}"))
            }
            _ => Err(format!("{} takes nothing after its name", name.word)),
        }
    }
}

/// The name that a word stands for.
///
/// # Errors
/// If there is none, or more than one.
pub(crate) fn find(word: &str) -> Result<Name, String> {
    let word = word.to_lowercase();
    let word = AS_IN_VI.iter().find(|(short, _)| *short == word).map_or(word.as_str(), |(_, action)| action.name());
    let starting: Vec<Name> = names().filter(|name| name.word.starts_with(word)).collect();
    if let Some(exact) = starting.iter().find(|name| name.word == word) {
        return Ok(*exact);
    }
    match starting.as_slice() {
        [only] => Ok(*only),
        [] => Err(format!("no action or view is called {word}{}", did_you_mean(word, names().map(|name| name.word)))),
        several => {
            let words: Vec<&str> = several.iter().map(|name| name.word).collect();
            Err(format!("{word} could be {}", words.join(", ")))
        }
    }
}

/// Suggests names, or the files for `open`.
pub(crate) fn completion(before: &str, in_bytes: bool) -> Completion {
    let Some((word, rest)) = before.split_once(' ') else {
        let names = if is_place(before, in_bytes) { Vec::new() } else { candidates(before) };
        return Completion { start: 0, words: names.iter().map(|name| name.word.to_owned()).collect(), selected: None };
    };
    if !find(word).is_ok_and(|name| name.command == Command::Run(Action::Open)) {
        return Completion::default();
    }
    let path = rest.trim_start();
    let (folder, beginning) = path.split_at(path.rfind(std::path::is_separator).map_or(0, |separator| separator + 1));
    Completion { start: before.len() - beginning.len(), words: file_names(folder, beginning), selected: None }
}

/// The entries of a folder that have a beginning. Those of folders end with a slash.
fn file_names(folder: &str, beginning: &str) -> Vec<String> {
    let Ok(entries) = Path::new(".").join(typed_path(folder)).read_dir() else { return Vec::new() };
    let mut names = Vec::new();
    for entry in entries.take(MAX_ENTRIES).flatten() {
        let Ok(name) = entry.file_name().into_string() else { continue };
        let is_hidden = name.starts_with('.') && beginning.is_empty();
        if name.starts_with(beginning) && !is_hidden && !name.contains(is_unsafe) {
            let is_folder = entry.file_type().is_ok_and(|kind| kind.is_dir());
            names.push(if is_folder { name + "/" } else { name });
        }
    }
    names.sort_unstable();
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_can_be_typed_in_every_pane() {
        for name in names() {
            for in_bytes in [false, true] {
                assert_eq!(Command::parse(name.word, in_bytes), Ok(name.command), "{}", name.word);
            }
        }
    }

    #[test]
    fn parses_commands() {
        for (text, expected) in [
            ("q", Command::Run(Action::Quit)),
            ("q!", Command::Run(Action::Quit)),
            ("REC", Command::Run(Action::Show(ViewKind::Records))),
            ("filter fetch latency > 1s", Command::Answer(Action::Filter, "fetch latency > 1s")),
            ("open  my capture.pcap", Command::OpenFile("my capture.pcap")),
            ("e a.pcap", Command::OpenFile("a.pcap")),
            ("280", Command::Place),
            ("c42", Command::Place),
            ("+1.2s", Command::Place),
        ] {
            assert_eq!(Command::parse(text, false), Ok(expected), "{text}");
        }
        assert_eq!(Command::parse("fa", true), Ok(Command::Place));
        assert_eq!(Command::parse("st", false).unwrap_err(), "st could be stop, start");
        assert_eq!(Command::parse("zoom 2", false).unwrap_err(), "zoom takes nothing after its name");
        assert!(Command::parse("packet 46", false).unwrap_err().ends_with("enter :packets and then :46"));
        assert!(!Command::parse("kafka://me:se same@a:1", false).unwrap_err().contains("me:se"));
        assert!(Command::parse("topcis", false).unwrap_err().contains("topics"));
    }

    #[test]
    fn completes_names_and_files() {
        assert_eq!(completion("hex", false).words, ["hex-width", "search", "decimal"]);
        assert_eq!(completion("decompressed", false).words, ["next-buffer"]);
        assert_eq!(completion("28", false).words, [""; 0]);
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir(folder.path().join("ring")).unwrap();
        for name in ["run.pcap", "other.pcap"] {
            std::fs::write(folder.path().join(name), "").unwrap();
        }
        let typed = format!("open {}/r", folder.path().display());
        let found = completion(&typed, false);
        assert_eq!((found.start, found.words), (typed.len() - 1, vec!["ring/".to_owned(), "run.pcap".to_owned()]));
    }
}
