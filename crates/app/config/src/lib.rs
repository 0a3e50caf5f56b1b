//! Settings from a TOML file.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]
#![allow(rustdoc::private_intra_doc_links, reason = "its documentation is read with the private items")]

use std::ffi::OsString;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use kafkascope_base::suggest::did_you_mean;
use kafkascope_findings::Thresholds;
use kafkascope_formats::list::TimeFormat;
use kafkascope_formats::list::layout::Column;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use self::keys::Keymap;
use self::screen::{Arrangement, Background, ColorDepth, HexWidth};
use self::values::{Setting, ValueSettings};

pub mod action;
pub mod keys;
pub mod registry;
pub mod screen;
#[cfg(test)]
mod tests;
mod topics;
pub mod values;

/// A settings file. It is always read whole, so that all commands refuse the same ones.
#[derive(Debug, Default)]
pub struct Settings {
    pub config: Config,
    pub values: ValueSettings,
    /// As for `--topics`.
    pub topics: Vec<Setting<PathBuf>>,
}

/// Settings of the terminal UI and of findings.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "each is a setting of its own")]
pub struct Config {
    /// `None`: the default keys, which only the terminal UI needs to parse.
    pub changed_keys: Option<Keymap>,
    /// `None`: detected.
    pub background: Option<Background>,
    pub depth: Option<ColorDepth>,
    pub time: TimeFormat,
    /// `None`: by the size of the window.
    pub arrangement: Option<Arrangement>,
    /// The details of the selected field have a pane.
    pub detail: bool,
    pub hex_width: HexWidth,
    /// Offsets are decimal instead of hexadecimal.
    pub decimal: bool,
    pub mouse: bool,
    /// Filters are remembered after quitting.
    pub history: bool,
    pub columns: Vec<Column>,
    /// For findings.
    pub thresholds: Thresholds,
}

/// Why settings can't be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file can't be read.
    #[error("cannot read the configuration {file}")]
    Unreadable {
        /// Name of the file.
        file: String,
        /// Cause.
        source: io::Error,
    },
    /// A setting is invalid.
    #[error("{file}:{line}: {what}")]
    Invalid {
        /// Name of the file.
        file: String,
        /// Line number, from 1.
        line: usize,
        /// The problem, and the expected value.
        what: String,
    },
}

/// Values of a setting by name.
type Choices<T> = [(&'static str, T)];

const THEMES: &Choices<Option<Background>> =
    &[("auto", None), ("dark", Some(Background::Dark)), ("light", Some(Background::Light))];
const COLORS: &Choices<Option<ColorDepth>> = &[
    ("auto", None),
    ("none", Some(ColorDepth::None)),
    ("16", Some(ColorDepth::Named)),
    ("256", Some(ColorDepth::Palette)),
    ("true", Some(ColorDepth::True)),
];
const TIMES: &Choices<TimeFormat> =
    &[("relative", TimeFormat::Relative), ("delta", TimeFormat::Delta), ("absolute", TimeFormat::Absolute)];
const LAYOUTS: &Choices<Option<Arrangement>> = &[
    ("auto", None),
    ("beside", Some(Arrangement::Beside)),
    ("stacked", Some(Arrangement::Stacked)),
    ("shared", Some(Arrangement::Shared)),
    ("alone", Some(Arrangement::Alone)),
];
const HEX_WIDTHS: &Choices<HexWidth> =
    &[("auto", HexWidth::Auto), ("8", HexWidth::Fixed(8)), ("16", HexWidth::Fixed(16)), ("32", HexWidth::Fixed(32))];
const BOOLEANS: &Choices<bool> = &[("true", true), ("false", false)];

const SECTIONS: [&str; 6] = ["check", "decode", "keys", "registry", "screen", "topics"];
const SCREEN: [&str; 10] =
    ["theme", "colors", "time", "layout", "hex-width", "decimal", "detail", "mouse", "history", "columns"];

impl Settings {
    /// Loads the settings from a [file](Settings::path).
    ///
    /// # Errors
    /// When the file can't be read or has invalid settings. Only the default file may be missing.
    pub fn load(given: Option<&Path>, variable: impl Fn(&str) -> Option<OsString>) -> Result<Self, ConfigError> {
        // In a container, the home folder may be that of another user, so that nothing in it is visible.
        let Some(path) = Self::path(given, variable).filter(|path| given == Some(path) || path.exists()) else {
            return Ok(Self::default());
        };
        let text = kafkascope_base::small_file::read_text(&path)
            .map_err(|source| ConfigError::Unreadable { file: path.display().to_string(), source })?;
        Self::parse(&path, &text)
    }

    /// Returns the given path, or else that of `kafkascope/config.toml` in the user's configuration folder.
    /// `variable` looks up environment variables.
    pub fn path(given: Option<&Path>, variable: impl Fn(&str) -> Option<OsString>) -> Option<PathBuf> {
        let given = given.filter(|path| !path.as_os_str().is_empty());
        given.map(Path::to_owned).or_else(|| default_path(variable))
    }

    fn parse(path: &Path, text: &str) -> Result<Self, ConfigError> {
        let reader = Reader { file: &path.display().to_string(), text };
        let folder = path.parent().unwrap_or(Path::new(""));
        let (mut config, mut topics) = (Config::default(), Vec::new());
        let mut values = ValueSettings { folder: folder.to_owned(), ..ValueSettings::default() };
        reader.sections(|section, table| {
            match section {
                "check" => reader.check("", table, &mut config.thresholds)?,
                "decode" => values.decode(reader, "", table)?,
                "keys" => config.changed_keys = Some(reader.keys(table)?),
                "registry" => values.registry(reader, table)?,
                "screen" => reader.screen(table, &mut config)?,
                _ => topics = reader.topics(table, folder)?,
            }
            Ok(())
        })?;
        // Tables are sorted by key, but the last rule that matches applies.
        values.rules.sort_by_key(|rule| rule.place.line);
        Ok(Self { config, values, topics })
    }
}

impl Config {
    /// The key bindings of the terminal UI.
    pub fn keymap(&self) -> Keymap {
        self.changed_keys.clone().unwrap_or_else(|| Keymap::new(&[]).unwrap_or_default())
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            // The defaults are valid, as tests check.
            changed_keys: None,
            background: None,
            depth: None,
            time: TimeFormat::default(),
            arrangement: None,
            detail: false,
            hex_width: HexWidth::default(),
            decimal: false,
            mouse: true,
            history: true,
            columns: Column::ALL.map(|(column, ..)| column).into(),
            thresholds: Thresholds::default(),
        }
    }
}

/// Follows the XDG Base Directory Specification; on Windows, uses `%APPDATA%`.
fn default_path(variable: impl Fn(&str) -> Option<OsString>) -> Option<PathBuf> {
    let folder = |name: &str| variable(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let base = if cfg!(windows) {
        folder("APPDATA")
    } else {
        folder("XDG_CONFIG_HOME").or_else(|| Some(folder("HOME")?.join(".config")))
    };
    base.map(|base| base.join("kafkascope").join("config.toml"))
}

/// Reads values and reports invalid ones with their line.
#[derive(Debug, Clone, Copy)]
struct Reader<'t> {
    file: &'t str,
    text: &'t str,
}

impl Reader<'_> {
    /// Parses the text and visits its sections.
    fn sections(self, mut visit: impl FnMut(&str, &DeTable<'_>) -> Result<(), ConfigError>) -> Result<(), ConfigError> {
        // The error's full text quotes the line, which may have a password.
        let document = DeTable::parse(self.text).map_err(|error| {
            let what = error.message().lines().next().unwrap_or_default().to_owned();
            self.invalid(error.span().unwrap_or(0..0), what)
        })?;
        for (name, value) in document.get_ref() {
            let section = self.known("section", name.get_ref(), name.span(), &SECTIONS)?;
            let Some(table) = value.get_ref().as_table() else {
                return Err(self.invalid(value.span(), format!("{section} is a section; write [{section}]")));
            };
            visit(section, table)?;
        }
        Ok(())
    }

    #[cold]
    fn invalid(self, at: Range<usize>, what: String) -> ConfigError {
        ConfigError::Invalid { file: self.file.to_owned(), line: self.line(at), what }
    }

    fn line(self, at: Range<usize>) -> usize {
        let before = self.text.as_bytes().get(..at.start).unwrap_or(self.text.as_bytes());
        1 + memchr::memchr_iter(b'\n', before).count()
    }

    /// Looks up a name in a list.
    fn known(
        self,
        kind: &str,
        name: &str,
        at: Range<usize>,
        names: &[&'static str],
    ) -> Result<&'static str, ConfigError> {
        names.iter().find(|known| **known == name).copied().ok_or_else(|| {
            let hint = match did_you_mean(name, names.iter().copied()) {
                hint if hint.is_empty() => format!("; valid are {}", names.join(", ")),
                hint => hint,
            };
            self.invalid(at, format!("unknown {kind} {name:?}{hint}"))
        })
    }

    /// Looks up a value in a list of choices. Numbers and booleans may be quoted.
    fn choice<T: Copy>(self, name: &str, value: &Spanned<DeValue<'_>>, choices: &Choices<T>) -> Result<T, ConfigError> {
        let text = match value.get_ref() {
            DeValue::String(text) => text.to_string(),
            DeValue::Integer(number) => number.to_string(),
            DeValue::Boolean(flag) => flag.to_string(),
            _ => String::new(),
        };
        let found = choices.iter().find(|(choice, _)| *choice == text);
        found.map(|(_, value)| *value).ok_or_else(|| {
            let valid: Vec<String> = choices.iter().map(|(choice, _)| format!("\"{choice}\"")).collect();
            self.invalid(value.span(), format!("invalid value for {name}; valid are {}", valid.join(", ")))
        })
    }

    fn screen(self, table: &DeTable<'_>, config: &mut Config) -> Result<(), ConfigError> {
        for (name, value) in table {
            // Existing files may have the British spelling.
            let text = if name.get_ref() == "colours" { "colors" } else { name.get_ref() };
            let name = self.known("setting", text, name.span(), &SCREEN)?;
            match name {
                "theme" => config.background = self.choice(name, value, THEMES)?,
                "colors" => config.depth = self.choice(name, value, COLORS)?,
                "time" => config.time = self.choice(name, value, TIMES)?,
                "layout" => config.arrangement = self.choice(name, value, LAYOUTS)?,
                "hex-width" => config.hex_width = self.choice(name, value, HEX_WIDTHS)?,
                "decimal" => config.decimal = self.choice(name, value, BOOLEANS)?,
                "detail" => config.detail = self.choice(name, value, BOOLEANS)?,
                "mouse" => config.mouse = self.choice(name, value, BOOLEANS)?,
                "history" => config.history = self.choice(name, value, BOOLEANS)?,
                _ => config.columns = self.columns(value)?,
            }
        }
        Ok(())
    }

    /// Thresholds of findings: `unknown-topic.count = 10`. Unless the name is quoted, TOML makes a table of its start.
    fn check(self, prefix: &str, table: &DeTable<'_>, thresholds: &mut Thresholds) -> Result<(), ConfigError> {
        for (key, value) in table {
            let name = format!("{prefix}{}", key.get_ref());
            if let Some(inner) = value.get_ref().as_table() {
                self.check(&format!("{name}."), inner, thresholds)?;
                continue;
            }
            let number = value.get_ref().as_integer();
            let number = number.and_then(|number| i64::from_str_radix(number.as_str(), number.radix()).ok());
            let number = number.ok_or_else(|| self.invalid(value.span(), format!("'{name}' needs a number")))?;
            thresholds.set(&name, number).map_err(|error| self.invalid(key.span(), error))?;
        }
        Ok(())
    }

    fn columns(self, value: &Spanned<DeValue<'_>>) -> Result<Vec<Column>, ConfigError> {
        let names = Column::ALL.map(|(_, name, _)| name);
        let mut shown = Vec::new();
        for (name, at) in self.strings("columns", value)? {
            let name = self.known("column", &name, at, &names)?;
            shown.extend(Column::ALL.iter().filter(|(_, known, _)| *known == name).map(|(column, ..)| *column));
        }
        Ok(shown)
    }

    fn keys(self, table: &DeTable<'_>) -> Result<Keymap, ConfigError> {
        let mut changes = Vec::new();
        let mut places = Vec::new();
        for (name, value) in table {
            let keys = match value.get_ref() {
                DeValue::String(key) => vec![key.to_string()],
                _ => self.strings(name.get_ref(), value)?.into_iter().map(|(key, _)| key).collect(),
            };
            places.push((name.get_ref().to_string(), name.span()));
            changes.push((name.get_ref().to_string(), keys));
        }
        Keymap::new(&changes).map_err(|error| {
            let actions = error.actions();
            let place = places.iter().filter(|(name, _)| actions.contains(&name.as_str())).map(|(_, at)| at.clone());
            self.invalid(place.max_by_key(|at| at.start).unwrap_or(0..0), error.to_string())
        })
    }

    /// Reads an array of strings with their positions.
    fn strings(self, name: &str, value: &Spanned<DeValue<'_>>) -> Result<Vec<(String, Range<usize>)>, ConfigError> {
        let invalid = |at| self.invalid(at, format!("{name} must be a list of strings: [\"…\", \"…\"]"));
        let list = value.get_ref().as_array().ok_or_else(|| invalid(value.span()))?;
        list.iter()
            .map(|text| match text.get_ref() {
                DeValue::String(content) => Ok((content.to_string(), text.span())),
                _ => Err(invalid(text.span())),
            })
            .collect()
    }
}
