//! Finds the files that Spring Boot and Quarkus may prefer to a given one, such as `application-test.yml`.

use std::fs;
use std::path::{Path, PathBuf};

use super::{Setting, SettingsFile};

/// Longer keys in YAML aren't about Kafka.
const MAX_KEY: usize = 256;

/// `STEM.*` and `STEM-*.*` beside the file, and where both frameworks look for settings outside of the application.
pub(super) fn variants(file: &SettingsFile) -> Vec<PathBuf> {
    let is_variant = |path: &Path| {
        let rest = path.file_stem()?.to_str()?.strip_prefix(file.path.file_stem()?.to_str()?)?;
        Some((rest.is_empty() || rest.starts_with('-')) && (is_yaml(path) || path.extension()? == "properties"))
    };
    let mut paths = Vec::new();
    for folder in file.path.parent().into_iter().chain(["", "config"].map(Path::new)) {
        let entries = fs::read_dir(Path::new(".").join(folder)).into_iter().flatten().flatten();
        paths.extend(entries.map(|entry| folder.join(entry.file_name())));
    }
    paths.retain(|path| is_variant(path) == Some(true) && path.is_file() && !file.is_at(path));
    paths.sort();
    paths.dedup();
    paths
}

pub(super) fn is_yaml(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "yml" || extension == "yaml")
}

/// The keys of block mappings, joined by dots. Values are only good for comparing: that of a list is empty.
pub(super) fn flatten_yaml(text: &str) -> Vec<Setting> {
    let bare = |text: &str| text.trim().trim_matches(['"', '\'']).to_owned();
    let (mut settings, mut parents) = (Vec::new(), Vec::<(usize, String)>::new());
    for line in text.lines().filter(|line| !line.trim_start().starts_with('#')) {
        let Some((key, value)) = line.split_once(':') else { continue };
        let indent = key.len() - key.trim_start().len();
        parents.retain(|(outer, _)| *outer < indent);
        let key = parents.last().map_or_else(|| bare(key), |(_, parent)| format!("{parent}.{}", bare(key)));
        if key.len() <= MAX_KEY {
            settings.push((key.clone(), bare(value)));
            parents.push((indent, key));
        }
    }
    settings
}
