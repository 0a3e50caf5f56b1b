//! Finds the settings in the arguments of a client.

use std::ffi::{OsStr, OsString};
use std::ops::Range;
use std::path::Path;

use crate::client_config::key::{BOOTSTRAP, Key};

/// Options of Kafka's tools.
const FILE_OPTIONS: [&str; 5] =
    ["--command-config", "--producer.config", "--consumer.config", "--producer-config", "--consumer-config"];
const BOOTSTRAP_OPTIONS: [&str; 3] = ["--bootstrap-server", "--bootstrap-servers", "--broker-list"];
/// Their `KEY=VALUE` is for a broker or a formatter, not for the client.
const FOREIGN_OPTIONS: [&str; 4] = ["--add-config", "--property", "--formatter-property", "--reader-property"];
/// The options of kcat that take a value.
const KCAT_LETTERS: &str = "GtpbzoDKkHdFXcfsrm";

/// A value in the arguments: the end of a word.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) word: usize,
    pub(crate) start: usize,
    pub(crate) meaning: Meaning,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Meaning {
    File,
    /// The value of a `KEY=VALUE`, where the key starts at this byte.
    Property(usize),
    Bootstrap,
    /// It may still be a known file or address.
    Unknown,
}

impl Place {
    pub(crate) fn value(self, words: &[OsString]) -> &OsStr {
        let word = words.get(self.word).map_or_default(OsString::as_os_str);
        word.to_str().and_then(|text| text.get(self.start..)).map_or(word, OsStr::new)
    }

    /// The key of the setting whose value this is.
    pub(crate) fn key(self, words: &[OsString]) -> Option<&str> {
        match self.meaning {
            Meaning::Property(start) => words.get(self.word)?.to_str()?.get(start..self.start - 1),
            Meaning::Bootstrap => Some(BOOTSTRAP),
            Meaning::File | Meaning::Unknown => None,
        }
    }

    /// The key, or else what stands before the value: `NAME=`, `-DNAME=`, `--NAME=` or `--NAME`.
    pub(crate) fn name(self, words: &[OsString]) -> &str {
        let before = || match self.start.checked_sub(1) {
            Some(end) => words.get(self.word)?.to_str()?.get(..end),
            None => words.get(self.word - 1)?.to_str().filter(|word| word.starts_with('-') && !word.contains('=')),
        };
        self.key(words).unwrap_or_else(|| before().unwrap_or_default().trim_start_matches("-D").trim_start_matches('-'))
    }

    pub(crate) fn replace(self, words: &mut [OsString], value: &OsStr) {
        if let Some(word) = words.get_mut(self.word) {
            let mut new = OsString::from(word.to_str().and_then(|text| text.get(..self.start)).unwrap_or_default());
            new.push(value);
            *word = new;
        }
    }
}

/// Where the arguments of kcat start. It may follow a program like `timeout`.
pub(crate) fn kcat_position(words: &[OsString]) -> Option<usize> {
    let is_kcat = |word: &OsString| {
        Path::new(word).file_name().is_some_and(|name| ["kcat", "kafkacat", "kcat.exe"].iter().any(|it| name == *it))
    };
    let position = words.iter().position(is_kcat)?;
    // It could also be a value, as in `--group kcat`.
    let before = position.checked_sub(1).and_then(|before| words.get(before)?.to_str());
    before
        .is_none_or(|before| !before.starts_with("--") || before == "--" || before.contains('='))
        .then_some(position + 1)
}

/// The words that are a `NAME=VALUE` for `env`.
pub(crate) fn variables(words: &[OsString]) -> Range<usize> {
    let start = words.iter().position(|word| Path::new(word).ends_with("env")).map_or(words.len(), |at| at + 1);
    let is_variable = |word: &&OsString| word.to_str().is_some_and(|text| text.contains('=') && !text.starts_with('-'));
    start..start + words.iter().skip(start).take_while(is_variable).count()
}

/// Returns at most one place for each word after the program.
pub(crate) fn places(words: &[OsString]) -> Vec<Place> {
    let kcat = kcat_position(words).unwrap_or(usize::MAX);
    let (mut places, mut rest) = (Vec::new(), words.iter().enumerate().skip(1));
    while let Some((mut word, text)) = rest.next() {
        let mut text = text.to_str().unwrap_or_default();
        let (option, start) = if word >= kcat { kcat_option(text) } else { option(text) };
        let mut start = start.unwrap_or_default();
        if option.is_some() && start == 0 {
            let Some((next, value)) = rest.next() else { break };
            (word, text) = (next, value.to_str().unwrap_or_default());
        }
        let meaning = match option {
            Some(Takes::Other) => continue,
            Some(Takes::File) => Meaning::File,
            // For kafka-log-dirs and kafka-reassign-partitions, --broker-list has node ids.
            Some(Takes::Bootstrap) if text.bytes().skip(start).all(|it| b"0123456789, ".contains(&it)) => continue,
            Some(Takes::Bootstrap) => Meaning::Bootstrap,
            Some(Takes::Property) | None => {
                let meaning;
                (start, meaning) = assignment(text, start);
                meaning
            }
        };
        places.push(Place { word, start, meaning });
    }
    places
}

/// What the value of a known option is.
#[derive(Clone, Copy)]
enum Takes {
    File,
    Bootstrap,
    Property,
    Other,
}

/// Also returns where the value starts, if it is in the same word.
fn option(text: &str) -> (Option<Takes>, Option<usize>) {
    let (name, start) = text.split_once('=').map_or((text, None), |(name, _)| (name, Some(name.len() + 1)));
    let kinds =
        [(&FILE_OPTIONS[..], Takes::File), (&BOOTSTRAP_OPTIONS, Takes::Bootstrap), (&FOREIGN_OPTIONS, Takes::Other)];
    kinds.iter().find(|(names, _)| names.contains(&name)).map_or((None, None), |(_, takes)| (Some(*takes), start))
}

/// As getopt reads it: `-b HOST`, `-bHOST`, `-Lb HOST`.
fn kcat_option(text: &str) -> (Option<Takes>, Option<usize>) {
    let letter = text.char_indices().find(|(_, letter)| KCAT_LETTERS.contains(*letter));
    let Some((at, letter)) = letter.filter(|_| text.starts_with('-')) else { return (None, None) };
    let takes = match letter {
        'F' => Takes::File,
        'b' => Takes::Bootstrap,
        'X' => Takes::Property,
        _ => Takes::Other,
    };
    (Some(takes), Some(at + 1).filter(|start| *start < text.len()))
}

/// Reads `KEY=VALUE`, `-DKEY=VALUE`, `--KEY=VALUE` and `--option=KEY=VALUE` from a byte on. Returns where the value is.
fn assignment(text: &str, from: usize) -> (usize, Meaning) {
    let rest = text.get(from..).unwrap_or_default();
    let mut start = from + if rest.starts_with("-D") || rest.starts_with("--") { 2 } else { 0 };
    let mut first = None;
    for _ in 0..2 {
        let Some((key, tail)) = text.get(start..).and_then(|rest| rest.split_once('=')) else { break };
        let value = start + key.len() + 1;
        if Key::parse(key).is_some_and(|key| rest.starts_with('-') || !is_script(key, tail)) {
            return (value, Meaning::Property(start));
        }
        first = first.or(Some(value));
        if !rest.starts_with("--") {
            break;
        }
        start = value;
    }
    (first.unwrap_or(from), Meaning::Unknown)
}

/// Whether more than a value follows a key, as in `sh -c 'KEY=VALUE program'`. Paths and passwords can look like that.
fn is_script(key: Key<'_>, tail: &str) -> bool {
    let has_words = |item: &str| item.trim().contains(|c: char| c.is_whitespace() || ";&|".contains(c));
    key.prefixed.is_some() && !key.name.starts_with("ssl.") && !key.is_login() && tail.split(',').any(has_words)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(line: &str) -> String {
        let words: Vec<OsString> = line.split(' ').map(Into::into).collect();
        let known = places(&words).into_iter().filter(|place| place.meaning != Meaning::Unknown);
        let text = |place: Place| format!("{}={}", place.key(&words).unwrap_or("file"), place.value(&words).display());
        known.map(text).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn finds_files_servers_and_properties() {
        for (line, expected) in [
            ("producer --bootstrap-server a:1 --producer.config=f --topic t", "bootstrap.servers=a:1 file=f"),
            ("tool --command-config f --command-property=security.protocol=SSL", "file=f security.protocol=SSL"),
            ("perf --producer-props acks=1 bootstrap.servers=a:1", "bootstrap.servers=a:1"),
            ("configs --add-config ssl.keystore.location=a --broker-list", ""),
            ("java -Dkafka.bootstrap.servers=a -jar b", "kafka.bootstrap.servers=a"),
            ("app --spring.kafka.security.protocol=SSL -b x -F y", "spring.kafka.security.protocol=SSL"),
            ("timeout 5 /bin/kcat -qLb a -Ff -X ssl.ca.pem=x=y", "bootstrap.servers=a file=f ssl.ca.pem=x=y"),
            ("kcat -t -b -f -F -Xsecurity.protocol=ssl -tb", "security.protocol=ssl"),
            ("log-dirs --bootstrap-server a --broker-list 1,2 --broker-list=3", "bootstrap.servers=a"),
            ("consumer --group kcat --bootstrap-server a", "bootstrap.servers=a"),
        ] {
            assert_eq!(found(line), expected, "{line}");
        }
    }

    #[test]
    fn random_words_keep_their_start() {
        let mut random = fastrand::Rng::with_seed(1);
        let parts = ["kcat", "-", "--", "-D", "X", "b", "F", "=", "ü", "file:", "bootstrap.servers", "--broker-list"];
        for _ in 0..3000 {
            let mut word = || (0..random.usize(..5)).map(|_| random.choice(parts).unwrap()).collect::<String>().into();
            let words: Vec<OsString> = (0..4).map(|_| word()).collect();
            let mut same = words.clone();
            for place in places(&words) {
                assert!(place.key(&words).is_none_or(|key| Key::parse(key).is_some()), "{words:?}");
                place.replace(&mut same, place.value(&words));
            }
            assert_eq!(same, words);
        }
    }
}
