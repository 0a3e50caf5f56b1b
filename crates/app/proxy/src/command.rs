//! A client that the proxy starts: where its settings are, and how its arguments and environment have to change.

pub(crate) mod arguments;
mod brokers;
mod invocation;
pub(crate) mod nested;
mod remains;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

use kafkascope_base::text::sanitize;
use tempfile::TempDir;

use self::arguments::{Meaning, Place};
use self::brokers::Brokers;
use self::invocation::Invocation;
use self::remains::Changes;
use super::address::Address;
use super::client_config::key::{self, BOOTSTRAP, IMPORT, Key, PROTOCOL};
use super::client_config::locations::Launch;
use super::client_config::placeholders::Placeholders;
use super::client_config::{Application, Redirect, Setting, SettingsFile, Sources};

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
    original: Invocation,
    /// What the user has chosen for the proxy.
    options: Vec<Setting>,
    application: Application,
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
    /// The places that still name a broker.
    pub warnings: Vec<String>,
}

impl ClientCommand {
    /// Reads the command's settings files, besides the one that the proxy was `given`.
    pub fn new(
        words: Vec<OsString>,
        environment: Vec<Setting>,
        given: Option<SettingsFile>,
        options: Vec<Setting>,
    ) -> Result<Self, String> {
        let (original, files) = (Invocation::new(words, environment), Vec::from_iter(given));
        let mut command = Self { original, options, application: Application::default(), files, has_file: false };
        let named = command.original.places.iter().filter(|place| place.meaning == Meaning::File);
        let mut paths: Vec<PathBuf> = named.map(|place| place.value(&command.original.words).into()).collect();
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
        if !command.is_kcat() && !command.has_file {
            let given = command.files.first();
            let is_configured = command.is_tool()
                || given.is_some_and(SettingsFile::has_own_keys)
                || command.options.iter().any(|(key, _)| key == PROTOCOL);
            let arguments = command.sources().arguments;
            let known = Placeholders::new(&arguments, &command.original.environment, false);
            command.application =
                Application::find(given, &Launch { is_configured, ..command.original.launch() }, &known);
        }
        Ok(command)
    }

    /// The settings files that were read.
    pub fn files(&self) -> impl Iterator<Item = &SettingsFile> {
        self.files.iter().chain(self.application.files())
    }

    /// The settings that the client would use without the proxy, and the user's choices.
    pub fn sources(&self) -> Sources<'_> {
        // kcat and Kafka's tools don't read the variables of frameworks.
        let environment = if self.is_kcat() || self.has_file { &[] } else { self.original.environment.as_slice() };
        Sources {
            file: self.files.first(),
            command_file: self.files.get(1),
            environment: Some(environment),
            application: Some(&self.application),
            arguments: self.original.settings(!self.is_tool(), |place| !self.is_overridden(place)),
            options: self.options.clone(),
            has_hidden_profiles: self.original.has_hidden_profiles(),
        }
    }

    /// kcat applies `-X` and `-F` in their order, and its default file after them.
    fn is_overridden(&self, place: Place) -> bool {
        let Some(key) = place.key(&self.original.words).and_then(Key::parse) else { return false };
        let option = self.original.places.iter().rfind(|other| other.meaning == Meaning::File);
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
        let copies = self.write_copies(folder.path(), redirect)?;
        let brokers = Brokers(brokers);
        let editor = Editor { redirect, brokers, copies, is_tool: self.is_tool(), has_used_copy: Cell::new(false) };
        let words = self.new_words(&editor);
        let mut variables = self.new_variables(&editor);
        let is_file_replaced = editor.has_used_copy.get() || self.is_kcat();
        if let Some(path) = self.copy_for_kcat(&editor, folder.path())? {
            variables.insert(KCAT_CONFIG.to_owned(), path.into());
        }

        let (program, arguments) = words.split_first().ok_or(io::ErrorKind::InvalidInput)?;
        let mut command = Command::new(program);
        command.args(arguments).envs(&variables);

        let mut environment: BTreeMap<_, _> = self.original.environment.iter().cloned().collect();
        environment.extend(variables.into_iter().map(|(name, value)| (name, value.to_string_lossy().into_owned())));
        let invocation = Invocation::new(words, environment.into_iter().collect());
        let changes =
            Changes { invocation, proxy: &redirect.bootstrap, brokers, copies: folder.path(), is_file_replaced };
        let mut warnings = remains::warnings(self, &changes);
        if !self.is_tool() && self.original.has_env_options() {
            warnings.push("the options of env can remove the variables that lead the command to the proxy; put env before kafkascope".to_owned());
        }
        Ok(Redirected { command, folder, warnings })
    }

    /// Writes an edited copy of each settings file that can be replaced by one.
    fn write_copies(&self, folder: &Path, redirect: &Redirect) -> io::Result<Vec<(&SettingsFile, PathBuf)>> {
        let mut copies = Vec::new();
        for (number, file) in self.files.iter().enumerate() {
            let is_alone = number > 0 || !self.application.has_profiles_beside();
            if file.is_editable() && is_alone {
                copies.push((file, write_copy(&folder.join(number.to_string()), file, redirect)?));
            }
        }
        Ok(copies)
    }

    /// The program and its arguments, with the proxy and the copies in place of the brokers and the files.
    fn new_words(&self, editor: &Editor<'_>) -> Vec<OsString> {
        let old = &self.original.words;
        let mut words = old.clone();
        for place in &self.original.places {
            if let Some(value) = editor.value(place.key(old).and_then(Key::parse), place.name(old), place.value(old)) {
                place.replace(&mut words, &value);
            }
        }
        words
    }

    /// The variables that are changed or added.
    fn new_variables(&self, editor: &Editor<'_>) -> BTreeMap<String, OsString> {
        let mut variables = BTreeMap::new();
        for (name, old) in &self.original.environment {
            if let Some(value) = editor.value(Key::parse(name), name, old.as_ref()) {
                variables.insert(name.clone(), value);
            }
        }
        // A framework finds its files by itself, but prefers variables.
        let usual = VARIABLES.map(|(variable, name)| (variable.to_owned(), name));
        let keys = self.sources().file_settings().into_iter().filter_map(|setting| Key::parse(setting.key));
        let of_files = keys.filter_map(|key| Some((key::variable(key.prefixed?), key.name)));
        for (variable, name) in usual.into_iter().chain(of_files) {
            if let Some(value) = editor.redirect.value(name) {
                variables.insert(variable, value.into());
            }
        }
        variables
    }

    /// The settings for any kcat that the command starts.
    fn copy_for_kcat(&self, editor: &Editor<'_>, folder: &Path) -> io::Result<Option<PathBuf>> {
        if let Some(path) = self.kcat_file() {
            // A file that wasn't read may have the password for another cluster.
            return Ok(editor.copy_of(&path).map(Path::to_owned));
        }
        if let Some((_, copy)) = editor.copies.last()
            && !self.files.iter().any(SettingsFile::is_for_java)
        {
            return Ok(Some(copy.clone()));
        }
        write_copy(&folder.join("kcat"), &SettingsFile::default(), editor.redirect).map(Some)
    }

    /// Whether it takes its settings in Kafka's own keys, and so isn't a framework's application.
    fn is_tool(&self) -> bool {
        let mut keys = self.original.places.iter().filter_map(|place| place.key(&self.original.words));
        self.is_kcat() || self.has_file || keys.any(key::is_own)
    }

    fn is_kcat(&self) -> bool {
        arguments::kcat_position(&self.original.words).is_some()
    }

    /// The file that kcat reads without `-F`.
    fn kcat_file(&self) -> Option<PathBuf> {
        let variable = |name: &str| self.original.variable(name).map(Path::new);
        let in_home = |name: &str| Some(variable("HOME")?.join(".config").join(name)).filter(|path| path.exists());
        let named = variable(KCAT_CONFIG).or_else(|| variable("KAFKACAT_CONFIG")).map(Path::to_owned);
        named.or_else(|| in_home("kcat.conf")).or_else(|| in_home("kafkacat.conf"))
    }
}

/// Decides on the new values of arguments and variables.
struct Editor<'e> {
    redirect: &'e Redirect,
    brokers: Brokers<'e>,
    copies: Vec<(&'e SettingsFile, PathBuf)>,
    is_tool: bool,
    has_used_copy: Cell<bool>,
}

impl Editor<'_> {
    fn value(&self, key: Option<Key<'_>>, name: &str, old: &OsStr) -> Option<OsString> {
        // Spring's files are never replaced. Quarkus's may take precedence over variables.
        if let Some(key) = key.filter(|key| key.name != IMPORT || key::letters(name).starts_with("spring")) {
            return self.redirect.value(key.name).map(OsString::from);
        }
        let text = old.to_str().unwrap_or_default();
        let edited = self.brokers.redirected(name, text, self.redirect).or_else(|| self.nested(name, text));
        edited.map(OsString::from).or_else(|| match text.strip_prefix("file:") {
            Some(path) => self.copy_of(Path::new(path)).map(|copy| format!("file:{}", copy.display()).into()),
            None => self.copy_of(Path::new(old)).map(OsString::from),
        })
    }

    /// Servers that had no part in choosing the cluster are only replaced if they are the proxy's.
    fn nested(&self, name: &str, text: &str) -> Option<String> {
        let is_read = !self.is_tool && invocation::is_always_read(name);
        let has_broker = self.brokers.find("", text).is_some();
        nested::edited(name, text, &|inner, old| match Key::parse(inner) {
            Some(key) if (is_read && key.prefixed.is_some()) || (has_broker && key.name == PROTOCOL) => {
                self.redirect.value(key.name).map(str::to_owned)
            }
            _ => self.brokers.redirected(inner, old, self.redirect),
        })
    }

    fn copy_of(&self, path: &Path) -> Option<&Path> {
        let (_, copy) = self.copies.iter().find(|(file, _)| file.is_at(path))?;
        self.has_used_copy.set(true);
        Some(copy)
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
