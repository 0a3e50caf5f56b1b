//! Finds the files that Spring Boot and Quarkus read by themselves: in folders, and in the application's jar.

use std::collections::BTreeSet;
use std::error::Error;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use flate2::read::DeflateDecoder;
use kafkascope_base::text::sanitize;
use rawzip::{CompressionMethod, RECOMMENDED_BUFFER_SIZE, ZipArchive};

use super::placeholders::Placeholders;
use super::{MAX_FILE, SettingsFile, key};

/// By rising precedence.
const EXTENSIONS: [&str; 3] = ["yaml", "yml", "properties"];
/// Spring Boot's, in its notation. Within a group, all files of profiles take precedence over the others.
const DEFAULT_LOCATIONS: &str = "classpath:/;classpath:/config/,./;config/;config/*/";
const DEFAULT_NAME: &str = "application";
const BOOT_FOLDERS: [&str; 2] = ["BOOT-INF/classes/", "WEB-INF/classes/"];
/// For files, and for locations.
const MAX_FILES: usize = 256;
const MAX_SIZE: usize = 32 << 20;

/// The files of a framework.
#[derive(Default)]
pub struct Application {
    /// By rising precedence, apart from profiles.
    pub(super) files: Vec<Found>,
    /// Why a file or location wasn't read.
    pub(super) unread: Vec<(Role, String)>,
    /// The command runs a Spring Boot jar, so no script or test can add settings.
    pub(super) is_complete: bool,
    /// No client is involved that could choose other profiles than the given file does.
    pub(super) has_no_client: bool,
}

pub(super) struct Found {
    pub(super) file: SettingsFile,
    pub(super) role: Role,
    pub(super) group: usize,
    pub(super) profile: Option<String>,
}

/// Why a file counts. Only files with the same role override each other.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// It is the file that the proxy was given, or beside it.
    Given,
    /// The command is known to read it.
    Read,
    /// The framework of the given file would read it.
    Likely,
    /// It only matters for warnings.
    Possible,
}

/// How a command starts an application.
#[derive(Default)]
pub(crate) struct Launch {
    /// Jars and folders.
    pub(crate) class_path: Vec<PathBuf>,
    /// It is `java -jar`, with all options in sight.
    pub(crate) is_direct: bool,
    /// The user has told the proxy how to connect, in Kafka's own keys.
    pub(crate) is_configured: bool,
}

impl Application {
    /// The files that a framework may prefer to the given one, if there is no command.
    pub fn around(given: Option<&SettingsFile>) -> Self {
        let find = |_| Self::find(given, &Launch::default(), &Placeholders::new(&[], &[], false));
        given.filter(|file| !file.has_own_keys()).map_or_default(find)
    }

    /// The files of the given one's profiles, for connecting with its settings ourselves.
    pub fn beside(given: Option<&SettingsFile>) -> Self {
        let mut files = Self::around(given).files;
        files.retain(|found| found.role == Role::Given && found.profile.is_some());
        Self { files, has_no_client: true, ..Self::default() }
    }

    pub(crate) fn find(given: Option<&SettingsFile>, launch: &Launch, command: &Placeholders<'_>) -> Self {
        let mut search = Search::default();
        for path in launch.class_path.iter().take(MAX_FILES) {
            if path.is_dir() {
                search.folders.push(path.clone());
            } else if let Err(error) = search.open_jar(path) {
                search.failed(Role::Possible, &format!("cannot read {}: {error}", path.display()));
            }
        }
        let is_complete = launch.is_direct && search.has_boot_jar;
        let given = given.filter(|file| !file.has_own_keys());
        let stem = given.and_then(|file| file.path.file_stem()?.to_str());
        if let (Some(file), Some(stem)) = (given, stem) {
            search.add_folder(Role::Given, file.path.parent().unwrap_or(&file.path), stem, &EXTENSIONS);
        }
        let option = |key| command.of_command(key).map(|text| command.expand(text).unwrap_or_else(|| text.to_owned()));
        let [name, location, additional, import] =
            ["spring.config.name", "spring.config.location", "spring.config.additional-location", key::IMPORT]
                .map(option);
        let role = match stem {
            None if launch.is_configured => Role::Possible,
            _ if is_complete || location.is_some() || additional.is_some() => Role::Read,
            Some(_) => Role::Likely,
            None => Role::Possible,
        };
        let names = name.as_deref().or(stem.filter(|_| role == Role::Likely)).unwrap_or(DEFAULT_NAME);
        if location.is_none() {
            search.add_locations(role, DEFAULT_LOCATIONS, Path::new(""), names);
            if name.is_none() && names != DEFAULT_NAME {
                search.add_locations(Role::Possible, DEFAULT_LOCATIONS, Path::new(""), DEFAULT_NAME);
            }
        }
        for list in location.iter().chain(&additional) {
            if !search.add_locations(role, list, Path::new(""), names) {
                search.failed(role, "cannot read all of spring.config.location and .additional-location");
            }
        }
        search.add_imports(import, names);
        Self { is_complete, ..search.application }
    }

    pub(crate) fn files(&self) -> impl Iterator<Item = &SettingsFile> {
        self.files.iter().map(|found| &found.file)
    }

    /// Whether a copy of the given file would lose the files of its profiles.
    pub(crate) fn has_profiles_beside(&self) -> bool {
        self.files.iter().any(|found| found.role == Role::Given && found.profile.is_some())
    }
}

#[derive(Default)]
struct Search {
    application: Application,
    /// The class path, with `NAME.jar!` for a jar.
    folders: Vec<PathBuf>,
    /// The properties and YAML in jars.
    packed: Vec<(PathBuf, Vec<u8>)>,
    has_boot_jar: bool,
    group: usize,
    locations: usize,
    size: usize,
}

impl Search {
    fn failed(&mut self, role: Role, cause: &str) {
        let cause = sanitize(cause);
        if !self.application.unread.iter().any(|(_, known)| *known == cause) {
            self.application.unread.push((role, cause));
        }
    }

    fn is_full(&mut self, role: Role) -> bool {
        let files = self.application.files.len() + self.application.unread.len();
        let is_full = files.max(self.locations) >= MAX_FILES || self.size > MAX_SIZE;
        if is_full {
            self.failed(role, &format!("the settings exceed {MAX_FILES} files or {} MiB", MAX_SIZE >> 20));
        }
        is_full
    }

    fn open_jar(&mut self, path: &Path) -> Result<(), Box<dyn Error>> {
        let mut buffer = vec![0; RECOMMENDED_BUFFER_SIZE];
        let archive = ZipArchive::from_file(File::open(path)?, &mut buffer)?;
        let root = PathBuf::from(format!("{}!", path.display()));
        self.folders.push(root.clone());
        let mut entries = archive.entries(&mut buffer);
        while let Some(entry) = entries.next_entry()? {
            let name = String::from_utf8_lossy(entry.file_path().as_ref()).into_owned();
            self.has_boot_jar |= name.starts_with("BOOT-INF/") || name.starts_with("org/springframework/boot/");
            let name = BOOT_FOLDERS.iter().find_map(|folder| name.strip_prefix(folder)).unwrap_or(&name);
            if name.starts_with('/') || !name.rsplit_once('.').is_some_and(|(_, end)| EXTENSIONS.contains(&end)) {
                continue;
            }
            let (data, mut bytes) = (archive.get_entry(entry.wayfinder())?, Vec::new());
            if entry.compression_method() == CompressionMethod::DEFLATE {
                DeflateDecoder::new(data.reader()).take(MAX_FILE + 1).read_to_end(&mut bytes)?;
            } else {
                data.reader().take(MAX_FILE + 1).read_to_end(&mut bytes)?;
            }
            self.size += name.len() + bytes.len();
            if self.is_full(Role::Read) {
                break;
            }
            self.packed.push((root.join(name), bytes));
        }
        Ok(())
    }

    /// Imported files are read for their keys. Which of their values apply is left to the user.
    fn add_imports(&mut self, of_command: Option<String>, names: &str) {
        let mut waiting = Vec::from_iter(of_command.map(|list| (PathBuf::new(), list)));
        let (mut seen, mut done) = (BTreeSet::new(), 0);
        loop {
            for file in self.application.files().skip(done) {
                let imports = file.settings().filter(|(key, _)| key == key::IMPORT);
                waiting.extend(imports.map(|(_, list)| (file.path.with_file_name(""), list.clone())));
            }
            done = self.application.files.len();
            let Some(import) = waiting.pop() else { break };
            if seen.insert(import.clone()) {
                self.add_locations(Role::Possible, &import.1, &import.0, names);
            }
        }
    }

    /// Returns whether all of them could be looked at.
    fn add_locations(&mut self, role: Role, list: &str, base: &Path, names: &str) -> bool {
        let mut are_known = true;
        for group in list.split(',') {
            self.group += 1;
            for location in group.split(';').map(str::trim).filter(|location| !location.is_empty()) {
                self.locations += 1;
                are_known &= !self.is_full(role) && self.add_location(role, location, base, names);
            }
        }
        are_known
    }

    fn add_location(&mut self, role: Role, location: &str, base: &Path, names: &str) -> bool {
        let location = location.trim_start_matches("optional:");
        let (roots, path) = match location.split_once(':') {
            _ if location.contains(['$', '[']) => return false,
            Some(("classpath", path)) => (self.folders.clone(), path.trim_start_matches('/')),
            Some(("file", path)) => (vec![PathBuf::new()], path.trim_start_matches("//")),
            // One letter is a drive.
            Some((scheme, _)) if scheme.len() > 1 => return false,
            _ => (vec![base.to_owned()], location),
        };
        let path = path.trim_start_matches("./");
        let (folder, file) = path.split_at(path.rfind(std::path::is_separator).map_or(0, |at| at + 1));
        let (names, extensions) = match file.rsplit_once('.') {
            Some((stem, extension)) if EXTENSIONS.contains(&extension) => (stem, vec![extension]),
            _ if file.is_empty() => (names, EXTENSIONS.to_vec()),
            _ => return false,
        };
        for root in roots.iter().rev() {
            let wildcard = folder.strip_suffix("*/").map(|parent| self.list(&root.join(parent)));
            for folder in wildcard.unwrap_or_else(|| vec![root.join(folder)]) {
                for name in names.split(',') {
                    self.add_folder(role, &folder, name.trim(), &extensions);
                }
            }
        }
        !roots.is_empty()
    }

    fn list(&self, folder: &Path) -> Vec<PathBuf> {
        let names = fs::read_dir(Path::new(".").join(folder)).into_iter().flatten().flatten().map(|it| it.file_name());
        // Kubernetes keeps the versions of a mounted folder under such names.
        let names = names.filter(|name| !name.as_encoded_bytes().starts_with(b".."));
        let packed = self.packed.iter().map(|(path, _)| path).filter(|path| path.parent() == Some(folder));
        let paths: BTreeSet<_> = names.map(|name| folder.join(name)).chain(packed.cloned()).collect();
        paths.into_iter().collect()
    }

    /// Adds `NAME.*` and `NAME-PROFILE.*`.
    fn add_folder(&mut self, role: Role, folder: &Path, name: &str, extensions: &[&str]) {
        let paths = self.list(folder);
        for (extension, path) in extensions.iter().flat_map(|end| paths.iter().map(move |path| (end, path))) {
            let rest = path.file_stem().and_then(|stem| stem.to_str()?.strip_prefix(name));
            let profile = rest.and_then(|rest| rest.strip_prefix('-')).map(str::to_owned);
            let is_wanted = (rest == Some("") || profile.is_some()) && path.extension() == Some(extension.as_ref());
            if !is_wanted || self.is_full(role) {
                continue;
            }
            let file = match self.packed.iter().find(|(packed, _)| packed == path) {
                Some((_, bytes)) => SettingsFile::parse(path, bytes.clone()),
                // The client can't use an unreadable one either.
                None if path.is_file() && File::open(path).is_ok() => SettingsFile::read(path),
                None => continue,
            };
            match file {
                Ok(file) => {
                    let texts = file.settings().map(|(key, value)| key.len() + value.len());
                    self.size += file.bytes.len().max(texts.sum());
                    self.application.files.push(Found { file, role, group: self.group, profile });
                }
                Err(cause) => self.failed(role, &cause),
            }
        }
    }
}
