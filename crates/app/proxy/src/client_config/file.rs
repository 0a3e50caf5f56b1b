//! A client's settings file, and the copy of it that leads to the proxy.

use std::path::{Path, PathBuf};

use kafkascope_base::text::sanitize;
use kafkascope_base::{saved_text, small_file};
use kafkascope_os::files::find_same;

use super::key::{self, BOOTSTRAP, Key, PROTOCOL};
use super::properties::{self, JAVA_KEYS, Properties};
use super::{MAX_FILE, Setting, yaml};

/// It is read only once, because it may be a pipe. It doesn't implement `Debug`, because it has passwords.
#[derive(Clone, Default)]
pub struct SettingsFile {
    pub path: PathBuf,
    pub(super) bytes: Vec<u8>,
    /// The parts between `---`, or `#---` in properties.
    pub(super) documents: Vec<Vec<Setting>>,
    is_yaml: bool,
}

/// What a client has to change to use the proxy.
#[derive(Debug)]
pub struct Redirect {
    pub bootstrap: String,
    /// None if the proxy doesn't add TLS, so that the client keeps its protocol.
    pub protocol: Option<&'static str>,
}

impl Redirect {
    /// The new value of a setting.
    pub(crate) fn value(&self, name: &str) -> Option<&str> {
        match name {
            BOOTSTRAP => Some(&self.bootstrap),
            PROTOCOL => self.protocol,
            _ => None,
        }
    }
}

impl SettingsFile {
    /// Reads properties, variables or YAML.
    pub fn read(path: &Path) -> Result<Self, String> {
        let failed = |error| format!("cannot read {}: {error}", sanitize(&path.display().to_string()));
        Self::parse(path, small_file::read(path, MAX_FILE).map_err(failed)?)
    }

    pub(super) fn parse(path: &Path, bytes: Vec<u8>) -> Result<Self, String> {
        let failed = |cause| format!("{}: {cause}", sanitize(&path.display().to_string()));
        if bytes.len() as u64 > MAX_FILE {
            return Err(failed(format!("larger than {} MiB", MAX_FILE >> 20)));
        }
        let text = properties::decode(&bytes).map_err(failed)?;
        let is_yaml =
            path.extension().is_some_and(|end| end == "yml" || end == "yaml") || properties::is_nested_yaml(&text);
        let documents = if is_yaml {
            yaml::documents(&text).map_err(failed)?.into_iter().map(key::join_lists).collect()
        } else {
            let whole = Properties::parse(&bytes).map_err(failed)?.0;
            let lines: Vec<_> = text.lines().collect();
            // For Kafka's clients, these lines are comments.
            let has_parts = !whole.keys().any(key::is_own);
            let parts = lines.split(|line| has_parts && matches!(line.trim_end(), "#---" | "!---"));
            let settings = |part: &[&str]| Ok(Properties::parse(part.join("\n").as_bytes())?.0.settings());
            parts.map(settings).collect::<Result<_, _>>().map_err(failed)?
        };
        Ok(Self { path: path.to_owned(), bytes, documents, is_yaml })
    }

    /// All documents in one, see [`Properties::parse`].
    pub(super) fn properties(&self) -> Result<(Properties, Option<Properties>), String> {
        if !self.is_yaml {
            return Properties::parse(&self.bytes);
        }
        let mut properties = Properties::default();
        self.settings().for_each(|(key, value)| properties.set(key, value.clone()));
        Ok((properties, None))
    }

    /// Whether a path leads to this file.
    pub(crate) fn is_at(&self, path: &Path) -> bool {
        path == self.path || find_same(Some(path), [&self.path]).is_some()
    }

    /// Whether it names a schema registry, under any prefix.
    pub fn names_registry(&self) -> bool {
        self.settings().any(|(key, value)| key::letters(key).ends_with("schemaregistryurl") && !value.trim().is_empty())
    }

    /// Whether it has such a key.
    pub(crate) fn has(&self, is_wanted: impl Fn(Key<'_>) -> bool) -> bool {
        self.settings().filter_map(|(key, _)| Key::parse(key)).any(is_wanted)
    }

    pub(crate) fn has_own_keys(&self) -> bool {
        self.settings().any(|(key, _)| key::is_own(key))
    }

    /// Those of all documents.
    pub(crate) fn settings(&self) -> impl Iterator<Item = &Setting> {
        self.documents.iter().flatten()
    }

    pub(crate) fn is_for_spring(&self) -> bool {
        !self.has_own_keys() && self.settings().any(|(key, _)| key.starts_with("spring."))
    }

    /// Whether an edited copy can stand for it. Spring also reads the files beside it, and nested YAML has no lines
    /// that could be replaced one by one.
    pub(crate) fn is_editable(&self) -> bool {
        let is_nested = self.is_yaml && self.text().lines().any(|line| line.starts_with([' ', '-', '{']));
        !is_nested && !self.is_for_spring()
    }

    /// Whether it has keys that kcat would refuse.
    pub(crate) fn is_for_java(&self) -> bool {
        let is_java = |line: &str| JAVA_KEYS.iter().any(|start| split(line).0.starts_with(start));
        self.text().lines().any(is_java)
            || self.is_yaml
            || self.is_for_spring()
            || self.has(|key| key.prefixed.is_some())
    }

    /// The content with the new values. All other lines keep their bytes.
    pub(crate) fn edited(&self, redirect: &Redirect) -> Vec<u8> {
        let (text, mut copy) = (self.text(), String::new());
        let (mut lines, mut missing) = (text.lines(), vec![BOOTSTRAP, PROTOCOL]);
        while let Some(mut line) = lines.next() {
            let (key, old) = split(line);
            let Some((key, new)) = Key::parse(key).and_then(|key| Some((key, redirect.value(key.name)?))) else {
                copy.extend([line, "\n"]);
                continue;
            };
            let start = line.strip_suffix(old).unwrap_or(line);
            copy.extend([start, if start.ends_with(['=', ':', ' ', '\t']) { "" } else { "=" }, new, "\n"]);
            // Frameworks get what is missing from the environment.
            missing.retain(|name| *name != key.name && key.prefixed.is_none());
            while properties::is_continued(line) {
                line = lines.next().unwrap_or_default();
            }
        }
        for (name, value) in missing.into_iter().filter_map(|name| Some((name, redirect.value(name)?))) {
            // The empty line ends one that is continued.
            copy.extend(["\n", name, if self.is_yaml { ": " } else { "=" }, value, "\n"]);
        }
        copy.chars().map(|byte| byte as u8).collect()
    }

    /// One character for each byte, since clients differ in whether they read UTF-8 or ISO-8859-1.
    fn text(&self) -> String {
        let decoded = saved_text::is_utf16(&self.bytes).then(|| saved_text::decode_lossy(&self.bytes));
        let bytes = decoded.as_ref().map_or(self.bytes.as_slice(), |text| text.as_bytes());
        let text: String =
            bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes).iter().copied().map(char::from).collect();
        text.replace("\r\n", "\n").replace('\r', "\n")
    }
}

fn split(line: &str) -> (&str, &str) {
    properties::split(line.trim_start_matches([' ', '\t', '\u{c}']))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edited(bytes: &[u8], protocol: Option<&'static str>) -> Vec<u8> {
        SettingsFile { bytes: bytes.to_vec(), ..SettingsFile::default() }
            .edited(&Redirect { bootstrap: "p:1".into(), protocol })
    }

    #[test]
    fn changes_only_servers_and_protocol() {
        for (original, protocol, expected) in [
            (
                &b"# security.protocol=a\r\n bootstrap.servers = a,\\\r\n  b\r\nx=\xfc\xc3\xbc\r\nsecurity.protocol:SSL"[..],
                Some("PLAINTEXT"),
                &b"# security.protocol=a\n bootstrap.servers = p:1\nx=\xfc\xc3\xbc\nsecurity.protocol:PLAINTEXT\n"[..],
            ),
            (b"metadata.broker.list\nsecurity.protocol=a", None, b"metadata.broker.list=p:1\nsecurity.protocol=a\n"),
            (b"x=y\\", None, b"x=y\\\n\nbootstrap.servers=p:1\n"),
            (b"%prod.kafka.bootstrap.servers=${A}", Some("PLAINTEXT"), b"%prod.kafka.bootstrap.servers=p:1\n"),
        ] {
            assert_eq!(edited(original, protocol).escape_ascii().to_string(), expected.escape_ascii().to_string());
        }
    }

    #[test]
    fn random_files_lead_to_the_proxy() {
        let mut random = fastrand::Rng::with_seed(1);
        let lines = ["bootstrap.servers=a", " security.protocol : SSL", "bootstrap.servers a,\\\n b", "x=ü", "#\\", ""];
        for _ in 0..500 {
            let chosen: Vec<_> = (0..random.usize(..6)).map(|_| random.choice(lines).unwrap()).collect();
            let text = chosen.join("\n").replace('\n', random.choice(["\n", "\r\n", "\r"]).unwrap());
            let (copy, _) = Properties::parse(&edited(text.as_bytes(), Some("PLAINTEXT"))).unwrap();
            assert_eq!((copy.raw(BOOTSTRAP), copy.raw(PROTOCOL)), (Some("p:1"), Some("PLAINTEXT")), "{text:?}");
            assert_eq!(copy.raw("x"), chosen.contains(&"x=ü").then_some("ü"));
        }
    }
}
