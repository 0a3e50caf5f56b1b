//! Rewrites the spellings of a command line that clap can't express.

use std::ffi::OsString;

use clap::{Arg, Command};

/// Returns the arguments with the command first, so that any of its options may precede it.
///
/// Without a command, `-i IFACE` means `live`, as in tcpdump.
pub(super) fn normalize(root: &Command, arguments: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let mut arguments = arguments.into_iter();
    let program = arguments.next();
    let mut items = split(root, arguments);
    // For clap, all words after `help` are commands.
    if items.first().is_some_and(|item| item.words == ["help"]) {
        items.retain(|item| !matches!(&*item.option, "-h" | "--help"));
    }
    let is_about_program = |item: &Item| matches!(&*item.option, "-h" | "--help" | "-V" | "--version");
    let first = items.iter().enumerate().find(|(_, item)| item.option.is_empty() || is_about_program(item));
    let named = first.and_then(|(at, item)| Some((at, root.find_subcommand(item.words.first()?)?.get_name())));
    let mut command = named.map(|(at, name)| {
        items.remove(at);
        name
    });
    let is_interface = |item: &Item| matches!(&*item.option, "-i" | "--interface");
    if command.is_none() && items.iter().any(is_interface) {
        command = Some("live");
        // On its own, it lists the interfaces.
        for item in items.iter_mut().filter(|item| is_interface(item) && !item.has_value) {
            item.remove_option();
        }
    }
    program
        .into_iter()
        .chain(command.map(OsString::from))
        .chain(items.into_iter().flat_map(|item| item.words))
        .collect()
}

/// A positional argument, or an option with its value.
#[derive(Debug, Default)]
struct Item {
    /// As typed.
    words: Vec<OsString>,
    /// The flags before the option in the same word: `q` in `-qf`.
    flags: String,
    /// With its dashes; empty for a positional argument.
    option: String,
    has_value: bool,
}

impl Item {
    /// Keeps only the flags before the option.
    fn remove_option(&mut self) {
        let flags = (!self.flags.is_empty()).then(|| format!("-{}", self.flags));
        self.words = flags.into_iter().map(OsString::from).collect();
    }
}

fn split(root: &Command, arguments: impl Iterator<Item = OsString>) -> Vec<Item> {
    let with_values = || {
        let all = root.get_arguments().chain(root.get_subcommands().flat_map(Command::get_arguments));
        all.filter(|option| option.get_action().takes_values() && !option.is_require_equals_set())
    };
    let by_letter = |letter: char| {
        let has_alias = |option: &Arg| option.get_all_short_aliases().is_some_and(|aliases| aliases.contains(&letter));
        with_values().find(|option| option.get_short() == Some(letter) || has_alias(option))
    };
    let (mut arguments, mut items) = (arguments.peekable(), Vec::new());
    while let Some(word) = arguments.next() {
        let text = word.to_string_lossy().into_owned();
        let (mut item, mut definition) = (Item { words: vec![word], ..Item::default() }, None);
        if text == "--" {
            item.words.extend(&mut arguments);
        } else if let Some(long) = text.strip_prefix("--") {
            let name = long.split_once('=').map_or(long, |(name, _)| name);
            (item.option, item.has_value) = (format!("--{name}"), long.contains('='));
            definition = with_values().find(|option| option.get_long() == Some(name));
        } else if let Some(letters) = text.strip_prefix('-').filter(|letters| !letters.is_empty()) {
            item.option.clone_from(&text);
            if let Some(letter) = letters.chars().find(|letter| by_letter(*letter).is_some())
                && let Some((flags, value)) = letters.split_once(letter)
            {
                (item.flags, item.option, definition) = (flags.to_owned(), format!("-{letter}"), by_letter(letter));
                item.has_value = !value.is_empty();
            }
        }
        if let Some(definition) = definition
            && !item.has_value
        {
            let is_option =
                |word: &OsString| matches!(word.as_encoded_bytes(), [b'-', next, ..] if !next.is_ascii_digit());
            let is_value = |word: &OsString| {
                (definition.is_allow_hyphen_values_set() || !is_option(word)) && !has_flag(root, word, definition)
            };
            let value = arguments.next_if(is_value);
            item.has_value = value.is_some();
            item.words.extend(value);
        }
        items.push(item);
    }
    items
}

/// Whether a word names a command in which an option of another command has no value, as in `--all check`.
fn has_flag(root: &Command, word: &OsString, option: &Arg) -> bool {
    let is_flag = |own: &Arg| own.get_long() == option.get_long() && !own.get_action().takes_values();
    root.find_subcommand(word).is_some_and(|command| command.get_arguments().any(is_flag))
}

#[cfg(test)]
mod tests {
    use crate::cli::args::Command;
    use crate::cli::parser::parse;

    fn parsed(line: &str) -> String {
        let words = ["kafkascope"].into_iter().chain(line.split(' ')).map(Into::into);
        format!("{:?}", parse(words, Command::list).unwrap_or_else(|error| panic!("{line}: {error}")))
    }

    #[test]
    fn accepts_all_spellings() {
        for (typed, meant) in [
            ("export -qferror a.pcap", "export -q --filter error a.pcap"),
            ("-f=error export a.pcap", "export --filter error a.pcap"),
            ("export -Y tree a.pcap", "export --filter tree a.pcap"),
            ("export -f tree a.pcap", "export --filter tree a.pcap"),
            ("export -- -ftree", "export --read=-ftree"),
            ("--format json explain 00 -1", "explain --format json 00 -1"),
            ("-r a.hex --request explain", "explain --request --read a.hex"),
            ("-r a.pcap list", "list a.pcap"),
            ("-r list show -r b.pcap", "show list b.pcap"),
            ("-m 5 -c1 show a.pcap", "show --message 5 --count 1 a.pcap"),
            ("--keylog a list --keylog b -", "list --keylog=a --keylog=b -"),
            ("-q -c 1 list -q -c 2 a.pcap", "list -q -c 2 a.pcap"),
            ("--time-zone -02:00 list a.pcap", "list --time-zone=-02:00 a.pcap"),
            ("-f -idle a.pcap", "list --filter=-idle a.pcap"),
            ("--schemas drafts schema list", "schema list --schemas drafts"),
            ("-ieth0", "live -i eth0"),
            ("--interface=eth0 port 9092", "live -i eth0 port 9092"),
            ("-w a.pcap --export -qi eth0", "live -q -i eth0 -w a.pcap --export"),
            ("-i eth0 live", "live -i eth0"),
            ("-i --list eth0", "live --list eth0"),
            ("-i", "live"),
            ("--all check a.pcap", "check --all a.pcap"),
            ("--all pages man", "man --all pages"),
            ("--packets slice a.pcap", "slice --packets a.pcap"),
            ("--packets 5 live lo", "live lo --packets 5"),
        ] {
            assert_eq!(parsed(typed), parsed(meant), "{typed}");
        }
    }
}
