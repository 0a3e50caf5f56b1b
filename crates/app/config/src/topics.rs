//! The section `[topics]`: where the names of topic ids are.

use std::path::{Path, PathBuf};

use kafkascope_base::user_info::user_info;
use toml::de::DeTable;

use super::values::{Setting, place};
use super::{ConfigError, Reader};

impl Reader<'_> {
    /// Reads paths that are relative to `folder`.
    pub(super) fn topics(self, table: &DeTable<'_>, folder: &Path) -> Result<Vec<Setting<PathBuf>>, ConfigError> {
        // The error about a missing file would repeat its password.
        let has_login = |text: &String| user_info(text).is_some() && !folder.join(text).exists();
        let is_broker =
            |text: &String| text.trim_start().to_ascii_lowercase().starts_with("kafka://") || has_login(text);
        let mut paths = Vec::new();
        for (key, value) in table {
            let name = self.known("setting", key.get_ref(), key.span(), &["paths"])?;
            let texts = match value.get_ref().as_str() {
                Some(text) => vec![text.to_owned()],
                None => self.strings(name, value)?.into_iter().map(|(text, _)| text).collect(),
            };
            if texts.iter().any(is_broker) {
                let why = "the settings can't name a broker, because no command connects unless it is asked to; \
                           give kafka://HOST:PORT to --topics";
                return Err(self.invalid(value.span(), why.to_owned()));
            }
            paths.extend(texts.iter().map(|text| Setting { value: folder.join(text), place: place(self, value) }));
        }
        Ok(paths)
    }
}
