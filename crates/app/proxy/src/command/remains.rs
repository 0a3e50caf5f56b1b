//! Looks for brokers in all that a command gets, after it was redirected.
//!
//! This doesn't depend on knowing a key or a format, so it also reports what the redirection has overlooked. Warnings
//! name places and brokers, never the text around them.

use std::collections::BTreeSet;
use std::path::Path;

use kafkascope_base::text::sanitize;
use kafkascope_base::{saved_text, small_file};

use super::brokers::{self, Brokers};
use super::invocation::Invocation;
use super::{ClientCommand, KCAT_CONFIG, arguments, nested};
use crate::client_config::key::{self, Key};
use crate::client_config::placeholders::Placeholders;
use crate::client_config::{MAX_FILE, Sources};

/// Other files are data or programs.
const EXTENSIONS: [&str; 11] =
    ["cfg", "conf", "config", "env", "ini", "json", "properties", "toml", "xml", "yaml", "yml"];
const MAX_WARNINGS: usize = 20;

struct Search<'s> {
    brokers: Brokers<'s>,
    proxy: &'s str,
    warnings: Vec<String>,
}

/// What the redirection has made of a command.
pub(super) struct Changes<'c> {
    pub(super) invocation: Invocation,
    /// The address that clients bootstrap from.
    pub(super) proxy: &'c str,
    /// The brokers that the proxy stands for.
    pub(super) brokers: Brokers<'c>,
    /// The folder with the edited files.
    pub(super) copies: &'c Path,
    /// Whether the command gets a copy in place of the file that the proxy was given.
    pub(super) is_file_replaced: bool,
}

pub(super) fn warnings(client: &ClientCommand, changes: &Changes<'_>) -> Vec<String> {
    let &Changes { invocation: ref new, proxy, brokers, copies, is_file_replaced } = changes;
    let mut search = Search { brokers, proxy, warnings: Vec::new() };
    let (variables, mut places) = (arguments::variables(&new.words), new.places.iter().peekable());
    for (at, word) in new.words.iter().enumerate().skip(1) {
        let (place, origin) = (places.next_if(|place| place.word == at), format!("argument {at} of the command"));
        let is_done = variables.contains(&at)
            || place
                .is_some_and(|it| search.check(&origin, it.name(&new.words), &it.value(&new.words).to_string_lossy()));
        if !is_done {
            search.check(&origin, "", &word.to_string_lossy());
        }
    }
    for (name, value) in &new.environment {
        search.check(&format!("the variable {name}"), name, value);
    }
    // These had no part in choosing the cluster, but a script around the tool may use them.
    for (name, old) in client.original.environment.iter().filter(|_| client.has_file && !client.is_kcat()) {
        if Key::parse(name).is_some_and(|key| key.name == key::BOOTSTRAP) && brokers.find(name, old).is_none() {
            search.warnings.push(format!("{} names other servers, but now leads to the proxy", sanitize(name)));
        }
    }
    search.check_settings(client, new, is_file_replaced);
    for path in new.named_files() {
        let text = path.to_str().unwrap_or_default();
        let has_settings = text.rsplit_once('.').is_some_and(|(_, end)| EXTENSIONS.contains(&end))
            || new.variable(KCAT_CONFIG) == Some(text)
            || new.texts().any(|word| word.strip_prefix('@') == Some(text));
        if has_settings && !path.starts_with(copies) && !client.files().any(|file| file.is_at(path)) {
            search.check_lines(path);
        }
    }
    let (mut warnings, mut seen) = (search.warnings, BTreeSet::new());
    warnings.retain(|warning| seen.insert(warning.clone()));
    if warnings.len() > MAX_WARNINGS {
        let more = warnings.drain(MAX_WARNINGS - 1..).count();
        warnings.push(format!("{more} more places name brokers"));
    }
    warnings
}

impl Search<'_> {
    /// Returns whether there is a warning.
    fn check(&mut self, origin: &str, name: &str, value: &str) -> bool {
        let is_other = |name: &str, value: &str| {
            brokers::is_for_brokers(name) && !value.ends_with(self.proxy) && brokers::list(value).is_some()
        };
        let what = match self.brokers.find(name, value) {
            Some(broker) => format!("still names the broker {broker}"),
            None if is_other(name, value) || nested::settings(name, value).iter().any(|it| is_other(&it.0, &it.1)) => {
                "names other servers than the proxy's".to_owned()
            }
            None => return false,
        };
        self.warnings.push(format!("{} {what}; a client that uses it bypasses the proxy", sanitize(origin)));
        true
    }

    /// Compares the values in the files that the proxy has read, as the command sees them with and without it.
    fn check_settings(&mut self, client: &ClientCommand, new: &Invocation, is_replaced: bool) {
        let old = client.sources();
        let arguments = new.settings(!client.is_tool(), |_| true);
        let changed = Sources { arguments, environment: Some(&new.environment), ..client.sources() };
        let settings = old.file_settings();
        let (before, after) = (old.placeholders(&settings), changed.placeholders(&settings));
        // Any program can have a key like kafka.bootstrap.servers, but only frameworks prefer a variable to it.
        let is_framework = old.file.is_some_and(|file| {
            let is_named = new.named_files().iter().any(|path| file.is_at(path));
            file.is_for_spring() || (!is_named && file.path.file_stem().is_some_and(|stem| stem == "application"))
        });
        for setting in &settings {
            let Some(file) = setting.file.or(old.file) else { continue };
            let (key, known) = (setting.key, Key::parse(setting.key));
            let has_variables = (setting.file.is_some() || is_framework) && !key::is_own(key);
            if known.is_some() && (has_variables || (setting.file.is_none() && is_replaced)) {
                continue;
            }
            // What overrides it was checked where it stands.
            if has_variables && before.of_command(key).is_some() {
                continue;
            }
            let value = |known: &Placeholders<'_>| known.expand(setting.value).unwrap_or_else(|| setting.value.into());
            let (was, is, origin) = (value(&before), value(&after), origin(key, &file.path));
            let is_way = self.brokers.find(key, &was).is_some() && !brokers::is_unrelated(key);
            if !self.check(&origin, key, &is) && was != is && !is_way {
                self.warnings
                    .push(format!("{origin} changes too, because the proxy sets what its placeholder refers to"));
            }
        }
        if let Some(file) = old.command_file {
            for (key, value) in file.settings().filter(|(key, _)| !file.is_editable() || Key::parse(key).is_none()) {
                self.check(&origin(key, &file.path), key, value);
            }
        }
    }

    fn check_lines(&mut self, path: &Path) {
        let Ok(bytes) = small_file::read(path, MAX_FILE) else { return };
        for (line, number) in saved_text::decode_lossy(&bytes).lines().zip(1..) {
            if !line.trim_start().starts_with('#')
                && self.check(&format!("line {number} of {}", path.display()), "", line)
            {
                break;
            }
        }
    }
}

fn origin(key: &str, path: &Path) -> String {
    let is_name = key.len() < 200 && key.chars().all(|c| c.is_ascii_alphanumeric() || "._-[]%".contains(c));
    sanitize(&format!("{} in {}", if is_name { key } else { "a key" }, path.display()))
}
