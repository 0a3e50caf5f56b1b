//! Parses properties files. Backslashes are escapes for Java, but hardly ever for librdkafka's programs.

use std::collections::BTreeMap;

use kafkascope_base::saved_text;

use super::error::SettingsError;
use super::{Setting, key};

/// Starts of keys that only Java clients have.
pub(super) const JAVA_KEYS: [&str; 7] = [
    "config.providers",
    "sasl.jaas.",
    "ssl.enabled.protocols",
    "ssl.keystore.certificate.",
    "ssl.keystore.key",
    "ssl.keystore.type",
    "ssl.truststore.",
];
/// Starts of keys that only librdkafka has.
const LIBRDKAFKA_KEYS: [&str; 9] = [
    "enable.ssl.",
    "metadata.broker.list",
    "sasl.mechanisms",
    "sasl.password",
    "sasl.username",
    "ssl.ca.",
    "ssl.certificate.",
    "ssl.key.location",
    "ssl.key.pem",
];
const QUOTES: [char; 13] = ['"', '\'', '`', '‘', '’', '‚', '“', '”', '„', '«', '»', '\u{91}', '\u{93}'];
const BLANKS: [char; 3] = [' ', '\t', '\u{c}'];

/// Keys and values. It doesn't implement `Debug`, because it has passwords.
#[derive(Clone, Default)]
pub(super) struct Properties {
    values: BTreeMap<String, String>,
    /// Keys whose values lost a backslash that wasn't doubled.
    unescaped: Vec<String>,
    /// Keys that weren't read as their author meant them, and why. That only matters for those that are used.
    doubts: BTreeMap<String, SettingsError>,
    /// What the user should know about how they were merged.
    pub(super) warnings: Vec<String>,
}

impl Properties {
    /// Returns the properties and, if the file can be read in two ways, also those with literal backslashes.
    pub(super) fn parse(bytes: &[u8]) -> Result<(Self, Option<Self>), String> {
        let text = decode(bytes)?;
        let literal = Self::parse_literal(&text);
        let has = |starts: &[&str]| literal.keys().any(|key| starts.iter().any(|start| key.starts_with(start)));
        if has(&JAVA_KEYS) {
            return Ok((Self::parse_java(&text)?, None));
        }
        match Self::parse_java(&text) {
            Ok(java) if !has(&LIBRDKAFKA_KEYS) => {
                // A continued line must not turn into a reading without TLS.
                let is_alternative =
                    java.values != literal.values && java.raw("security.protocol") == literal.raw("security.protocol");
                Ok((java, is_alternative.then_some(literal)))
            }
            _ => {
                // These are the escapes that kcat knows.
                let kcat = Self::parse_literal(&text.replace("\\:", ":").replace("\\=", "="));
                let is_alternative = kcat.values != literal.values && kcat.keys().eq(literal.keys());
                Ok((kcat, is_alternative.then_some(literal)))
            }
        }
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &str> {
        self.values.keys().map(String::as_str)
    }

    pub(super) fn settings(&self) -> Vec<Setting> {
        key::join_lists(self.values.clone().into_iter().collect())
    }

    /// Replaces a value, and any doubt about it.
    pub(super) fn set(&mut self, key: &str, value: String) {
        self.doubts.remove(key);
        self.values.insert(key.to_owned(), value);
    }

    pub(super) fn remove(&mut self, key: &str) {
        self.values.remove(key);
    }

    /// Makes it an error to use a key.
    pub(super) fn doubt(&mut self, key: &str, why: SettingsError) {
        self.doubts.insert(key.to_owned(), why);
    }

    /// The value, even if it is empty. Clients ignore space around it.
    pub(super) fn raw(&self, key: &str) -> Option<&str> {
        self.values.get(key).map(|value| value.trim_matches(|c| c <= ' '))
    }

    /// The value, unless it is empty.
    pub(super) fn get(&self, key: &str) -> Result<Option<&str>, SettingsError> {
        if let Some(doubt) = self.doubts.get(key) {
            return Err(doubt.clone());
        }
        let Some(value) = self.raw(key).filter(|value| !value.is_empty()) else { return Ok(None) };
        let is_placeholder = if key.ends_with("password") && self.raw("config.providers").is_none() {
            value.starts_with("${") && value.ends_with('}')
        } else {
            value.split_once("${").is_some_and(|(_, rest)| rest.contains('}'))
        };
        if is_placeholder {
            return Err(SettingsError::overridable(format!(
                "{key}: cannot resolve its config providers or variables (${{...}}); give the value with -X"
            )));
        }
        Ok(Some(value))
    }

    /// The first of several keys that is set, and its value.
    pub(super) fn first_of(&self, keys: &[&'static str]) -> Result<Option<(&'static str, &str)>, SettingsError> {
        keys.iter().find_map(|key| self.get(key).map(|value| Some((*key, value?))).transpose()).transpose()
    }

    /// An addition to an error about a value, which may be a password.
    pub(super) fn hint(&self, key: &str) -> &'static str {
        let value = self.raw(key).unwrap_or_default();
        if value.starts_with(QUOTES) {
            "; remove the quotes"
        } else if value.contains(is_invisible) {
            "; the value has an invisible character, such as a no-break space"
        } else if value.contains(" #") || value.contains("\t#") {
            "; a comment needs a line of its own"
        } else if self.unescaped.iter().any(|other| other == key) {
            "; in Java properties, write \\ as \\\\"
        } else {
            ""
        }
    }

    fn parse_literal(text: &str) -> Self {
        let mut properties = Self::default();
        for (line, number) in text.lines().map(str::trim).zip(1..).filter(|(line, _)| !is_ignored(line)) {
            let (key, value) = split(line);
            properties.insert(key, value.to_owned(), number);
        }
        properties
    }

    /// Also notes a key that an editor has changed, so that no client finds it.
    fn insert(&mut self, key: &str, value: String, line: usize) {
        let value = unquoted(&value).filter(|_| key::is_variable(key)).map(str::to_owned).unwrap_or(value);
        let visible = key.chars().filter(|c| !is_invisible(*c) || c.is_whitespace());
        let rest = visible.skip_while(|c| !c.is_ascii() || QUOTES.contains(c) || *c == '{');
        let meant: String = rest.take_while(|c| c.is_ascii_alphanumeric() || "._-".contains(*c)).collect();
        let meant = meant.to_ascii_lowercase();
        if meant == key {
            self.doubts.remove(key);
        } else if !self.values.contains_key(&meant) {
            let doubt = format!("line {line}: write {meant} in lower case, without quotes or invisible characters");
            self.doubts.insert(meant, doubt.into());
        }
        self.values.insert(key.to_owned(), value);
    }

    /// Follows `java.util.Properties.load`.
    fn parse_java(text: &str) -> Result<Self, String> {
        let mut properties = Self::default();
        let mut lines = text.lines().map(|line| line.trim_start_matches(BLANKS)).zip(1..);
        while let Some((mut part, number)) = lines.find(|(line, _)| !is_ignored(line)) {
            let mut line = String::from(part);
            while is_continued(part) {
                line.pop();
                part = lines.next().map_or("", |(line, _)| line);
                line.push_str(part);
            }
            let (key, value) = split(&line);
            let invalid = || format!("line {number}: invalid \\u escape; in Java properties, write \\ as \\\\");
            let key = unescape(key).ok_or_else(invalid)?;
            if value.replace("\\\\", "").contains('\\') {
                properties.unescaped.push(key.clone());
            }
            properties.insert(&key, unescape(value).ok_or_else(invalid)?, number);
            if is_continued(part.trim_end_matches(BLANKS)) {
                let doubt = format!("line {number}: in {key}, a space follows the \\ that should continue a line");
                properties.doubts.insert(key, doubt.into());
            }
        }
        Ok(properties)
    }
}

/// Text that isn't UTF-8 or UTF-16 is ISO-8859-1, which Java writes.
pub(super) fn decode(bytes: &[u8]) -> Result<String, String> {
    let text = match saved_text::decode(bytes) {
        Err(_) if !saved_text::is_utf16(bytes) => {
            let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
            saved_text::decode(bytes.iter().copied().map(char::from).collect::<String>().as_bytes())
        }
        text => text,
    };
    let text = text.map_err(|error| error.to_string())?;
    if text.contains('\0') || text.starts_with("-----BEGIN") || text.starts_with("{\\rtf") {
        return Err("not a properties file; expected lines like security.protocol=SSL".into());
    }
    // Lines that were appended in another encoding become one line of East Asian characters.
    let is_garbled = |line: &str| line.chars().count() > 3 && !line.contains(|c: char| c.is_ascii());
    if saved_text::is_utf16(bytes) && text.lines().last().is_some_and(is_garbled) {
        return Err("the last line isn't UTF-16 like the others; save the file as UTF-8".into());
    }
    Ok(text)
}

/// Whether a line like `kafka:` is followed by one that is indented further.
pub(super) fn is_nested_yaml(text: &str) -> bool {
    let lines = || text.lines().map(str::trim_end).filter(|line| !is_ignored(line.trim_start()));
    let indent = |line: &str| line.len() - line.trim_start().len();
    lines()
        .zip(lines().skip(1))
        .any(|(line, next)| line.ends_with(':') && !line.contains('=') && indent(next) > indent(line))
}

/// What is between the quotes of a variable's value. A comment may follow them.
fn unquoted(value: &str) -> Option<&str> {
    let quote = value.chars().next().filter(|c| matches!(c, '"' | '\''))?;
    let rest = value.strip_prefix(quote)?;
    let commented = rest.split_once(quote).filter(|(_, after)| after.trim_start().starts_with('#'));
    commented.map(|(inner, _)| inner).or_else(|| rest.trim_end().strip_suffix(quote))
}

pub(super) fn is_continued(line: &str) -> bool {
    line.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1
}

fn is_invisible(c: char) -> bool {
    !c.is_ascii() && (c.is_whitespace() || matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}'))
}

fn is_ignored(line: &str) -> bool {
    line.is_empty() || line.starts_with(['#', '!'])
}

pub(super) fn split(line: &str) -> (&str, &str) {
    // As in a file of variables.
    let line = line.strip_prefix("export ").map_or(line, str::trim_start);
    let mut is_escaped = false;
    let end = line.find(|c| {
        let ends = !is_escaped && (c == '=' || c == ':' || BLANKS.contains(&c));
        is_escaped = !is_escaped && c == '\\';
        ends
    });
    let (key, rest) = line.split_at(end.unwrap_or(line.len()));
    let rest = rest.trim_start_matches(BLANKS);
    (key, rest.strip_prefix(['=', ':']).unwrap_or(rest).trim_start_matches(BLANKS))
}

fn unescape(text: &str) -> Option<String> {
    // Two escapes can be one character.
    let (mut units, mut characters) = (Vec::with_capacity(text.len()), text.chars());
    while let Some(mut character) = characters.next() {
        if character == '\\' {
            character = match characters.next() {
                Some('u') => {
                    let unit = (0..4).try_fold(0, |sum, _| Some(sum << 4 | characters.next()?.to_digit(16)?))?;
                    units.push(unit as u16);
                    continue;
                }
                Some('t') => '\t',
                Some('n') => '\n',
                Some('r') => '\r',
                Some('f') => '\u{c}',
                Some(other) => other,
                None => break,
            };
        }
        units.extend_from_slice(character.encode_utf16(&mut [0; 2]));
    }
    Some(String::from_utf16_lossy(&units))
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use kafkascope_testing::variants;

    use super::*;

    fn pairs(bytes: &[u8]) -> Vec<String> {
        Properties::parse(bytes).unwrap().0.values.iter().map(|(key, value)| format!("{key}|{value}")).collect()
    }

    #[test]
    fn reads_java_syntax_in_all_encodings() {
        let text =
            "# comment \\\na=1\n ! comment\n\tb : 2\nc 3\nd\ne\\ \\:=\\u00fc\\t\\\\\nf=x,\\\n   #y\\\n\ng==ü\na=4\\";
        for file in variants(text) {
            assert_eq!(pairs(&file), ["a|4", "b|2", "c|3", "d|", "e :|ü\t\\", "f|x,#y", "g|=ü"]);
        }
        assert_eq!(pairs(b"a=M\xfcller"), ["a|Müller"]);
    }

    #[test]
    fn backslashes_are_literal_for_librdkafka() {
        assert_eq!(pairs(b"ssl.ca.location=C:\\users\\\nx=a\\\\n"), ["ssl.ca.location|C:\\users\\", "x|a\\\\n"]);
        let error = Properties::parse(b"\nssl.truststore.location=C:\\users").err().unwrap();
        assert!(error.starts_with("line 2: invalid \\u escape"), "{error}");
    }

    #[test]
    fn reads_the_escapes_of_kcat() {
        let (kcat, literal) = Properties::parse(b"ssl.ca.location=C\\:\\a\\=").unwrap();
        assert_eq!(kcat.raw("ssl.ca.location"), Some("C:\\a="));
        assert_eq!(literal.unwrap().raw("ssl.ca.location"), Some("C\\:\\a\\="));
    }

    #[test]
    fn keys_that_an_editor_changed_are_not_overlooked() {
        let get = |text: &[u8]| {
            Properties::parse(text)?.0.get("ssl.ca.pem").map(|value| value.map(str::to_owned)).map_err(String::from)
        };
        let lines = ["ssl.ca.pem\u{a0}=a", "ssl.\u{200b}ca.pem=a", "Ssl.ca.pem=a", "“ssl.ca.pem”=a", "ssl.ca.pem＝a"];
        for line in lines.into_iter().chain(["{\"ssl.ca.pem\": \"a\"}", "ï»¿ssl.ca.pem=a"]) {
            for file in variants(&format!("# comment\n{line}")) {
                assert!(get(&file).unwrap_err().starts_with("line 2: write ssl.ca.pem "), "{line}");
            }
        }
        assert!(get(b"\x93ssl.ca.pem\x94=a").is_err());
        assert_eq!(get(b";ssl.ca.pem=a\nOther=b"), Ok(None));
        assert_eq!(get(b"ssl.ca.pem=a\nSSL.CA.PEM=b"), Ok(Some("a".into())));
        assert!(get(b"\xff\xfea\0=\0b\0\n\0ssl.ca.pem=ab\n").unwrap_err().contains("isn't UTF-16"));
        assert!(get(b"{\\rtf1\\ansi ssl.ca.pem=a}").unwrap_err().contains("not a properties file"));
        let broken = Properties::parse(b"bootstrap.servers=a,\\ \n b").unwrap().0;
        assert!(broken.get("bootstrap.servers").unwrap_err().to_string().contains("a space follows the \\"));
    }

    #[test]
    fn random_values_survive_escaping() {
        let mut random = fastrand::Rng::with_seed(1);
        let alphabet = ['a', 'u', '0', ' ', '\t', '\n', '\r', '\\', '=', ':', '#', '!', 'ü', '😀'];
        for _ in 0..2000 {
            let value: String = (0..random.usize(..12)).map(|_| random.choice(alphabet).unwrap()).collect();
            let _ = Properties::parse(value.as_bytes());
            let mut text = format!("key{}", random.choice(["=", ":", " ", " = "]).unwrap());
            for character in value.chars() {
                if random.u8(..5) == 0 {
                    text.push_str("\\\n  ");
                }
                if random.bool() || "\n\r".contains(character) {
                    for unit in character.encode_utf16(&mut [0; 2]) {
                        write!(text, "\\u{unit:04x}").unwrap();
                    }
                } else {
                    text.extend(" \t\\=:".contains(character).then_some('\\'));
                    text.push(character);
                }
            }
            assert_eq!(pairs(text.as_bytes()), [format!("key|{value}")], "{text:?}");
        }
    }
}
