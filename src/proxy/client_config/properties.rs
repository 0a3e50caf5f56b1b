//! Parses properties files. Backslashes are escapes for Java, and ordinary characters for librdkafka's programs.

use std::collections::BTreeMap;

use kafkascope_base::saved_text::{self, Encoding};

/// Starts of keys that only Java clients have.
const JAVA_KEYS: [&str; 7] = [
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
const BLANKS: [char; 3] = [' ', '\t', '\u{c}'];

/// Keys and values. It doesn't implement `Debug`, because it has passwords.
#[derive(PartialEq, Eq)]
pub(super) struct Properties {
    values: BTreeMap<String, String>,
    /// Keys whose values lost a backslash that wasn't doubled.
    unescaped: Vec<String>,
}

impl Properties {
    /// Returns the properties and, if the keys don't show whose file it is, also those in librdkafka's syntax.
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
                    java != literal && java.raw("security.protocol") == literal.raw("security.protocol");
                Ok((java, is_alternative.then_some(literal)))
            }
            _ => Ok((literal, None)),
        }
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &str> {
        self.values.keys().map(String::as_str)
    }

    /// The value, even if it is empty. Clients ignore space around it.
    pub(super) fn raw(&self, key: &str) -> Option<&str> {
        self.values.get(key).map(|value| value.trim_matches(|c| c <= ' '))
    }

    /// The value, unless it is empty.
    pub(super) fn get(&self, key: &str) -> Result<Option<&str>, String> {
        let Some(value) = self.raw(key).filter(|value| !value.is_empty()) else { return Ok(None) };
        let is_placeholder = if key.ends_with("password") && self.raw("config.providers").is_none() {
            value.starts_with("${") && value.ends_with('}')
        } else {
            value.split_once("${").is_some_and(|(_, rest)| rest.contains('}'))
        };
        if is_placeholder {
            return Err(format!(
                "{key}: config providers and variables (${{...}}) aren't supported; use a copy of the file with the value"
            ));
        }
        Ok(Some(value))
    }

    /// The first of several keys that is set, and its value.
    pub(super) fn first_of(&self, keys: &[&'static str]) -> Result<Option<(&'static str, &str)>, String> {
        keys.iter().find_map(|key| self.get(key).map(|value| Some((*key, value?))).transpose()).transpose()
    }

    /// An addition to an error about a path or password.
    pub(super) fn backslash_hint(&self, key: &str) -> &'static str {
        if self.unescaped.iter().any(|other| other == key) { "; in Java properties, write \\ as \\\\" } else { "" }
    }

    fn parse_literal(text: &str) -> Self {
        let lines = text.lines().map(str::trim).filter(|line| !is_ignored(line));
        let values = lines.map(split).map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        Self { values, unescaped: Vec::new() }
    }

    /// Follows `java.util.Properties.load`.
    fn parse_java(text: &str) -> Result<Self, String> {
        let mut properties = Self { values: BTreeMap::new(), unescaped: Vec::new() };
        let mut lines = text.lines().map(|line| line.trim_start_matches(BLANKS)).zip(1..);
        while let Some((mut part, number)) = lines.find(|(line, _)| !is_ignored(line)) {
            let mut line = String::from(part);
            while part.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1 {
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
            properties.values.insert(key, unescape(value).ok_or_else(invalid)?);
        }
        Ok(properties)
    }
}

/// Text that isn't UTF-8 or UTF-16 is ISO-8859-1, which Java writes.
fn decode(bytes: &[u8]) -> Result<String, String> {
    let text = match saved_text::decode(bytes) {
        Err(_) if Encoding::detect(bytes) == Encoding::Utf8 => {
            let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
            saved_text::decode(bytes.iter().copied().map(char::from).collect::<String>().as_bytes())
        }
        text => text,
    };
    let text = text.map_err(|error| error.to_string())?;
    if text.contains('\0') || text.starts_with("-----BEGIN") {
        return Err("not a properties file; expected lines like security.protocol=SSL".into());
    }
    Ok(text)
}

fn is_ignored(line: &str) -> bool {
    line.is_empty() || line.starts_with(['#', '!'])
}

fn split(line: &str) -> (&str, &str) {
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
