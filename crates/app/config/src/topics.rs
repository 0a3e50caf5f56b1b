//! The section `[topics]`: where the names of topic ids are.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use super::values::{Setting, place};
use super::{Config, ConfigError, Reader, read};
use kafkascope_base::user_info::user_info;

/// The paths as for `--topics`. They are loaded apart from [`Config`], because all commands that read captures use them.
pub fn paths(
    given: Option<&Path>,
    variable: impl Fn(&str) -> Option<OsString>,
) -> Result<Vec<Setting<PathBuf>>, ConfigError> {
    let Some(path) = Config::path(given, variable) else { return Ok(Vec::new()) };
    let (text, mut paths) = (read(&path, given)?, Vec::new());
    // Not even syntax errors matter in a file that is only about other things.
    if !text.lines().any(|line| line.trim_start_matches(['[', ' ', '\t']).starts_with("topics")) {
        return Ok(paths);
    }
    let (reader, folder) = (Reader { file: &path.display().to_string(), text: &text }, path.parent());
    reader.sections(|section, table| {
        for (key, value) in table.iter().filter(|_| section == "topics") {
            let name = reader.known("setting", key.get_ref(), key.span(), &["paths"])?;
            let texts = match value.get_ref().as_str() {
                Some(text) => vec![text.to_owned()],
                None => reader.strings(name, value)?.into_iter().map(|(text, _)| text).collect(),
            };
            let path = |text: &String| folder.unwrap_or(Path::new("")).join(text);
            // The error about a missing file would repeat its password.
            let has_login = |text: &String| user_info(text).is_some() && !path(text).exists();
            if texts
                .iter()
                .any(|text| text.trim_start().to_ascii_lowercase().starts_with("kafka://") || has_login(text))
            {
                let why = "the settings can't name a broker, because no command connects unless it is asked to; \
                           give kafka://HOST:PORT to --topics";
                return Err(reader.invalid(value.span(), why.to_owned()));
            }
            paths.extend(texts.iter().map(|text| Setting { value: path(text), place: place(reader, value) }));
        }
        Ok(())
    })?;
    Ok(paths)
}
