//! A client that the proxy starts: where its settings are, and how its arguments and environment have to change.

pub(crate) mod arguments;

use std::ffi::{OsStr, OsString};
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

use kafkascope_base::text::sanitize;
use tempfile::TempDir;

use self::arguments::{Meaning, Place};
use super::address::Address;
use super::client_config::key::{self, BOOTSTRAP, IMPORT, Key, PROTOCOL};
use super::client_config::{Redirect, Setting, SettingsFile, Sources};

const KCAT_CONFIG: &str = "KCAT_CONFIG";
/// Quarkus reads those that start with `KAFKA_`, and so do many applications of their own accord.
const VARIABLES: [(&str, &str); 5] = [
    ("KAFKA_BOOTSTRAP_SERVERS", BOOTSTRAP),
    ("KAFKA_SECURITY_PROTOCOL", PROTOCOL),
    ("SPRING_KAFKA_BOOTSTRAP_SERVERS", BOOTSTRAP),
    ("SPRING_KAFKA_SECURITY_PROTOCOL", PROTOCOL),
    ("SPRING_KAFKA_PROPERTIES_SECURITY_PROTOCOL", PROTOCOL),
];

/// A command as the user gave it. It doesn't implement `Debug`, because it has passwords.
pub struct ClientCommand {
    words: Vec<OsString>,
    places: Vec<Place>,
    environment: Vec<Setting>,
    /// The one that the proxy reads is first.
    files: Vec<SettingsFile>,
    /// Whether the command is known to read the last of them by itself.
    has_file: bool,
}

/// A command that uses the proxy.
pub struct Redirected {
    pub command: Command,
    /// Has the copies of the settings, and is removed when it is dropped.
    pub folder: TempDir,
}

impl ClientCommand {
    /// Reads the file that the command names, unless it is the one that the proxy was `given`.
    pub fn new(
        words: Vec<OsString>,
        mut environment: Vec<Setting>,
        given: Option<SettingsFile>,
    ) -> Result<Self, String> {
        for (name, value) in arguments::variables(&words).filter_map(|at| words.get(at)?.to_str()?.split_once('=')) {
            environment.retain(|(other, _)| other != name);
            environment.push((name.to_owned(), value.to_owned()));
        }
        let places = arguments::places(&words);
        let mut command = Self { words, places, environment, files: Vec::from_iter(given), has_file: false };
        let named = command.places.iter().filter(|place| place.meaning == Meaning::File);
        let mut paths: Vec<PathBuf> = named.map(|place| place.value(&command.words).into()).collect();
        if paths.is_empty() && command.is_kcat() {
            paths.extend(command.kcat_file());
        }
        // For kcat, these mean that there is no file.
        paths.retain(|path| path != Path::new("-") && path != Path::new("none"));
        paths.dedup();
        command.has_file = !paths.is_empty();
        match paths.as_slice() {
            [path] if !command.files.iter().any(|file| file.is_at(path)) => {
                command.files.push(SettingsFile::read(path)?);
            }
            [one, other, ..] => {
                let both = sanitize(&format!("{} and {}", one.display(), other.display()));
                return Err(format!(
                    "the command has two settings files, {both}; the proxy serves one client's settings"
                ));
            }
            _ => {}
        }
        Ok(command)
    }

    /// The settings files that were read.
    pub fn files(&self) -> &[SettingsFile] {
        &self.files
    }

    /// The settings that the client would use without the proxy.
    pub fn sources(&self) -> Sources<'_> {
        let mut places = self.places.clone();
        let variables = arguments::variables(&self.words);
        places.retain(|place| !variables.contains(&place.word) && !self.is_overridden(*place));
        // An option for the servers takes precedence over a property, wherever it stands.
        places.sort_by_key(|place| place.meaning == Meaning::Bootstrap);
        let setting = |place: &Place| {
            Some((place.key(&self.words)?.to_owned(), place.value(&self.words).to_string_lossy().into_owned()))
        };
        // kcat and Kafka's tools don't read the variables of frameworks.
        let environment = if self.is_kcat() || self.has_file { &[] } else { self.environment.as_slice() };
        Sources {
            file: self.files.first(),
            command_file: self.files.get(1),
            environment: Some(environment),
            arguments: places.iter().filter_map(setting).collect(),
            options: Vec::new(),
        }
    }

    /// kcat applies `-X` and `-F` in their order, and its default file after them.
    fn is_overridden(&self, place: Place) -> bool {
        let Some(key) = place.key(&self.words).and_then(Key::parse) else { return false };
        let option = self.places.iter().rfind(|other| other.meaning == Meaning::File);
        let is_before_file = self.has_file && option.is_none_or(|option| place.word < option.word);
        self.is_kcat()
            && is_before_file
            && place.meaning != Meaning::Bootstrap
            && self.files.last().is_some_and(|file| file.has(|other| other == key))
    }

    /// Writes the copies, and returns the command that uses them. `brokers` are those that the proxy stands for.
    pub fn redirect(&self, redirect: &Redirect, brokers: &[Address]) -> io::Result<Redirected> {
        let mut builder = tempfile::Builder::new();
        #[cfg(unix)]
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
        let folder = builder.prefix("kafkascope-").tempdir()?;
        let no_file = [SettingsFile::default()];
        let files = if self.files.is_empty() { no_file.as_slice() } else { self.files.as_slice() };
        let copy = |(number, file): (usize, _)| write_copy(&folder.path().join(number.to_string()), file, redirect);
        let copies: Vec<PathBuf> = files.iter().enumerate().map(copy).collect::<io::Result<_>>()?;

        let copy_of = |path: &Path| self.files.iter().zip(&copies).find(|(file, _)| file.is_at(path)).map(|it| it.1);
        let new_value = |key: Option<Key<'_>>, old: &OsStr| match key {
            Some(key) if key.name != IMPORT => redirect.value(key.name).map(OsString::from),
            _ if are_brokers(old, brokers) => Some(redirect.bootstrap.clone().into()),
            // Spring names files by URL.
            _ => match old.to_str().and_then(|text| text.strip_prefix("file:")) {
                Some(path) => copy_of(Path::new(path)).map(|copy| format!("file:{}", copy.display()).into()),
                None => copy_of(Path::new(old)).map(OsString::from),
            },
        };
        let mut words = self.words.clone();
        for place in &self.places {
            if let Some(value) = new_value(place.key(&self.words).and_then(Key::parse), place.value(&self.words)) {
                place.replace(&mut words, &value);
            }
        }
        let (program, arguments) = words.split_first().ok_or(io::ErrorKind::InvalidInput)?;
        let mut command = Command::new(program);
        command.args(arguments);
        for (name, old) in &self.environment {
            command.envs(new_value(Key::parse(name), old.as_ref()).map(|value| (name, value)));
        }
        // A framework finds its file by itself, but prefers variables.
        let prefixed =
            files.iter().flat_map(SettingsFile::prefixed_keys).map(|(key, name)| (key::variable(&key), name));
        for (variable, name) in
            VARIABLES.map(|(variable, name)| (variable.to_owned(), name)).into_iter().chain(prefixed)
        {
            command.envs(redirect.value(name).map(|value| (variable, value)));
        }
        let for_kcat = match self.kcat_file() {
            // A file that wasn't read may have the password for another cluster.
            Some(path) => copy_of(&path).cloned(),
            None if files.iter().any(SettingsFile::is_for_java) => {
                Some(write_copy(&folder.path().join("kcat"), &SettingsFile::default(), redirect)?)
            }
            None => copies.last().cloned(),
        };
        command.envs(for_kcat.map(|path| (KCAT_CONFIG, path)));
        Ok(Redirected { command, folder })
    }

    fn is_kcat(&self) -> bool {
        arguments::kcat_position(&self.words).is_some()
    }

    /// The file that kcat reads without `-F`.
    fn kcat_file(&self) -> Option<PathBuf> {
        let variable = |name: &str| {
            self.environment.iter().find(|(known, value)| known == name && !value.is_empty()).map(|it| Path::new(&it.1))
        };
        let in_home = |name: &str| Some(variable("HOME")?.join(".config").join(name)).filter(|path| path.exists());
        let named = variable(KCAT_CONFIG).or_else(|| variable("KAFKACAT_CONFIG")).map(Path::to_owned);
        named.or_else(|| in_home("kcat.conf")).or_else(|| in_home("kafkacat.conf"))
    }
}

/// The copy keeps the name, from which a client may tell the format.
fn write_copy(folder: &Path, file: &SettingsFile, redirect: &Redirect) -> io::Result<PathBuf> {
    fs::create_dir(folder)?;
    let path = folder.join(file.path.file_name().unwrap_or("client.properties".as_ref()));
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.write(true).create_new(true).open(&path)?.write_all(&file.edited(redirect))?;
    Ok(path)
}

/// Whether a value is a list of these brokers. Without a port, it could be the host of anything.
fn are_brokers(value: &OsStr, brokers: &[Address]) -> bool {
    let is_broker = |entry: &str| brokers.iter().any(|broker| broker.to_string() == entry.trim());
    value.to_str().is_some_and(|list| list.split(',').all(is_broker))
}
