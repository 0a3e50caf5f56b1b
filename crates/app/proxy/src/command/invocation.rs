//! The arguments and the environment of a command, and the settings and files that they name.

use std::collections::BTreeSet;
use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use super::arguments::{self, Meaning, Place};
use super::nested;
use crate::client_config::Setting;
use crate::client_config::key::{self, Key};
use crate::client_config::locations::Launch;

/// A JVM reads these before its arguments.
const EARLY_OPTIONS: [&str; 2] = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS"];
const LATE_OPTIONS: &str = "_JAVA_OPTIONS";

/// It doesn't implement `Debug`, because it has passwords.
pub(super) struct Invocation {
    pub(super) words: Vec<OsString>,
    pub(super) places: Vec<Place>,
    pub(super) environment: Vec<Setting>,
}

/// Whether an application reads the settings in a variable by itself. `JAVA_OPTS` and the like depend on a script.
pub(super) fn is_always_read(name: &str) -> bool {
    EARLY_OPTIONS.contains(&name) || name == LATE_OPTIONS || nested::is_json(name)
}

impl Invocation {
    pub(super) fn new(words: Vec<OsString>, mut environment: Vec<Setting>) -> Self {
        for (name, value) in arguments::variables(&words).filter_map(|at| words.get(at)?.to_str()?.split_once('=')) {
            environment.retain(|(other, _)| other != name);
            environment.push((name.to_owned(), value.to_owned()));
        }
        Self { places: arguments::places(&words), words, environment }
    }

    pub(super) fn variable(&self, name: &str) -> Option<&str> {
        self.environment.iter().find(|(known, value)| known == name && !value.is_empty()).map(|it| it.1.as_str())
    }

    /// The settings that take precedence over variables, by rising precedence.
    pub(super) fn settings(&self, is_framework: bool, counts: impl Fn(Place) -> bool) -> Vec<Setting> {
        let variables = arguments::variables(&self.words);
        let mut places = self.places.clone();
        places.retain(|place| !variables.contains(&place.word) && counts(*place));
        // An option for the servers takes precedence over a property, wherever it stands.
        places.sort_by_key(|place| place.meaning == Meaning::Bootstrap);
        let jar = self.words.iter().position(|word| word == "-jar").unwrap_or(usize::MAX);
        let (mut system, mut own) = (Vec::new(), Vec::<Setting>::new());
        for place in places {
            let word = self.words.get(place.word).and_then(|word| word.to_str()).unwrap_or_default();
            let (key, value) = (place.name(&self.words), place.value(&self.words).to_string_lossy().into_owned());
            let is_known = Key::parse(key).is_some() && place.meaning != Meaning::Unknown;
            if !is_known && (place.start == 0 || !word.starts_with('-') || Key::parse(key).is_some()) {
                continue;
            }
            if word.starts_with("-D") {
                // After the name of the jar, it is no option of the JVM, so Spring doesn't see it.
                let between = self.words.get(jar..place.word).unwrap_or_default();
                if !key.starts_with("spring.") || between.iter().all(|word| word.as_encoded_bytes().starts_with(b"-")) {
                    system.push((key.to_owned(), value));
                }
            } else if let Some((_, list)) = own.iter_mut().find(|it| it.0 == key && word.starts_with("--spring.")) {
                list.extend([",", &value]);
            } else {
                own.push((key.to_owned(), value));
            }
        }
        let inside = |name: &str, text: Option<&str>| {
            let mut settings = nested::settings(name, text.filter(|_| is_framework).unwrap_or_default());
            settings.retain(|(key, _)| !key::is_own(key));
            settings
        };
        let options = |name| inside(name, self.variable(name));
        let system = [EARLY_OPTIONS.map(options).concat(), system, options(LATE_OPTIONS)].concat();
        let json = self.environment.iter().chain(&system).chain(&own).rfind(|(name, _)| nested::is_json(name));
        let json = json.map_or_default(|(name, text)| inside(name, Some(text)));
        [system, json, own].map(key::join_lists).concat()
    }

    /// The regular files that arguments and variables name, also within a script or a list.
    pub(super) fn named_files(&self) -> BTreeSet<&Path> {
        files_in(self.texts().chain(self.environment.iter().map(|(_, value)| value.as_str())))
    }

    /// Whether `env` runs it with an option like `-i` or `-u`.
    pub(super) fn has_env_options(&self) -> bool {
        let is_option = |word: &str| word.starts_with('-') && word != "--";
        self.texts().zip(self.texts().skip(1)).any(|(word, next)| Path::new(word).ends_with("env") && is_option(next))
    }

    /// Whether a script, a build tool or `JAVA_OPTS` may choose other profiles than those in the settings.
    pub(super) fn has_hidden_profiles(&self) -> bool {
        let mentions = |text: &str| ["springprofiles", "runprofiles"].iter().any(|it| key::letters(text).contains(it));
        let is_setting = |word: &str| {
            word.contains('=')
                && !word.contains(' ')
                && ["--spring.", "-Dspring.", "SPRING_"].iter().any(|it| word.starts_with(it))
        };
        self.texts().any(|word| mentions(word) && !is_setting(word))
            || self.environment.iter().any(|(name, value)| mentions(value) && !is_always_read(name))
    }

    pub(super) fn launch(&self) -> Launch {
        let runs = |names: &[&str]| {
            self.words.iter().filter_map(|word| Path::new(word).file_stem()?.to_str()).any(|it| names.contains(&it))
        };
        let after =
            |options: &[&str]| self.texts().skip_while(|it| !options.contains(it)).find(|it| !it.starts_with('-'));
        if let Some(jar) = after(&["-jar"]).filter(|jar| Path::new(jar).is_file()) {
            let is_direct =
                runs(&["java", "javaw"]) && !self.has_env_options() && !self.texts().any(|word| word.starts_with('@'));
            return Launch { class_path: vec![jar.into()], is_direct, ..Launch::default() };
        }
        let listed = after(&["-cp", "-classpath", "--class-path"]).into_iter().flat_map(env::split_paths);
        let mut class_path: Vec<PathBuf> = listed.filter(|path| path.is_dir()).collect();
        if runs(&["mvn", "mvnw", "gradle", "gradlew"]) {
            class_path.extend(["src/test/resources", "src/main/resources"].map(PathBuf::from));
        }
        let is_jar = |path: &&Path| path.extension().is_some_and(|end| end == "jar" || end == "war");
        class_path.extend(files_in(self.texts()).into_iter().filter(is_jar).map(Path::to_owned));
        Launch { class_path, ..Launch::default() }
    }

    pub(super) fn texts(&self) -> impl Iterator<Item = &str> {
        self.words.iter().map(|word| word.to_str().unwrap_or_default())
    }
}

fn files_in<'t>(texts: impl Iterator<Item = &'t str>) -> BTreeSet<&'t Path> {
    let parts = texts.flat_map(|text| {
        let whole = text.split_once('=').map_or(text, |(_, value)| value);
        text.split(|c: char| c.is_whitespace() || "=,;:@'\"".contains(c)).chain([whole])
    });
    parts.map(Path::new).filter(|path| path.is_file()).collect()
}
