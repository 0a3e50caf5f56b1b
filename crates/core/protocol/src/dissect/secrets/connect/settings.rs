//! Finds the secrets in the value of a connector's setting.
//!
//! Connectors name their own settings, so Kafka's rule that an unknown setting is secret would hide them all. Here
//! [one rule](names_secret) judges the name of a setting, of a URL's parameter and of an option inside a value.

use std::ops::Range;

use memchr::{memchr, memchr2, memmem, memrchr};

use super::TRACE;
use crate::dissect::{MASK, is_masked};
use crate::protocol::Sensitivity;

/// Ends of names that mean a secret, although they would be too common as a part of a word.
const ENDS_OF_SECRETS: [&str; 12] = [
    "app.key",
    "application.key",
    "auth.key",
    "authorization",
    "cookie",
    "encryption.key",
    "license.key",
    "pass",
    "sig",
    "signature",
    "signing.key",
    "subscription.key",
];

/// Ends of names that say something about a secret, as in `token.timeout.ms`. Their values are ordinary words and
/// numbers, which a slice must not mask throughout a capture.
const ABOUT_SECRETS: [&str; 19] = [
    "class",
    "enabled",
    "endpoint",
    "file",
    "location",
    "mode",
    "ms",
    "name",
    "path",
    "policy",
    "provider",
    "seconds",
    "source",
    "timeout",
    "tokenizer",
    "type",
    "uri",
    "url",
    "username",
];

/// The secret ranges of a value, in order and without overlaps.
pub(super) fn secrets(name: &[u8], value: &[u8]) -> Vec<Range<usize>> {
    let value = without_references(value);
    let mut found = Vec::new();
    if names_secret(name) {
        found.push(0..value.len());
    } else {
        found.extend(url_passwords(&value));
        found.extend(oracle_password(&value));
        found.extend(secret_options(&value, Colons::of_setting(name)));
    }
    found.retain(|range| value.get(range.clone()).is_none_or(|secret| !secret.is_empty() && !is_masked(secret)));
    found.sort_by_key(|range| range.start);
    found.dedup_by(|next, previous| {
        let overlaps = next.start < previous.end;
        if overlaps {
            previous.end = previous.end.max(next.end);
        }
        overlaps
    });
    found
}

/// Which colons in a value follow the name of an option. Lists such as `tokens:customer_id` have other ones.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Colons {
    All,
    /// Those in `"name":"value"`, `Name: value` and `Authorization:value`.
    Evident,
    None,
}

impl Colons {
    fn of_setting(name: &[u8]) -> Self {
        match name {
            // An exception is followed by its message.
            TRACE => Self::None,
            _ if dotted(name).contains("header") => Self::All,
            _ => Self::Evident,
        }
    }
}

fn names_secret(name: &[u8]) -> bool {
    let words = dotted(name);
    let ends_with = |end: &&str| words.strip_suffix(end).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'));
    if words == "key" || ENDS_OF_SECRETS.iter().any(ends_with) {
        return true;
    }
    let is_sensitive = |name: &[u8]| Sensitivity::of_configuration(name) == Sensitivity::Sensitive;
    (is_sensitive(words.as_bytes()) || is_sensitive(name)) && !ABOUT_SECRETS.iter().any(ends_with)
}

/// `accessKey`, `access-key` and `ACCESS_KEY` as `access.key`.
fn dotted(name: &[u8]) -> String {
    let mut dotted = String::new();
    let mut follows_lower_case = false;
    for character in name.iter().copied().map(char::from) {
        if follows_lower_case && character.is_ascii_uppercase() {
            dotted.push('.');
        }
        follows_lower_case = character.is_ascii_lowercase();
        dotted.push(if matches!(character, '_' | '-' | ' ') { '.' } else { character.to_ascii_lowercase() });
    }
    dotted
}

/// A copy in which references such as `${file:/secrets.properties:password}` are masked. They only say where the worker
/// finds a value.
fn without_references(value: &[u8]) -> Vec<u8> {
    let mut copy = value.to_vec();
    for part in copy.split_inclusive_mut(|byte| *byte == b'}').filter(|part| part.ends_with(b"}")) {
        if let Some(reference) = memmem::rfind(part, b"${").and_then(|start| part.get_mut(start..))
            && reference.contains(&b':')
            // A default value follows this.
            && memmem::find(reference, b":-").is_none()
        {
            reference.fill(MASK);
        }
    }
    copy
}

/// The password of each `://user:password@host`.
fn url_passwords(text: &[u8]) -> impl Iterator<Item = Range<usize>> {
    memmem::find_iter(text, b"://").filter_map(|scheme_end| {
        let start = scheme_end + b"://".len();
        let rest = text.get(start..)?;
        let url = rest.get(..memmem::find(rest, b"://").unwrap_or(rest.len()))?;
        let authority = url.split(|byte| *byte == b'/').next()?;
        let colon = memchr(b':', authority)?;
        // People don't escape the slashes in a password.
        let end = memrchr(b'@', authority).or_else(|| memrchr(b'@', url))?;
        let password = url.get(colon + 1..end)?;
        // In `db:1433;user=app@shop` and `api:8080/users?mail=a@b`, it is a port with options.
        let digits = password.iter().take_while(|byte| byte.is_ascii_digit()).count();
        let is_port = digits > 0 && password.get(digits).is_some_and(|next| b";/?,".contains(next));
        let has_options = password.contains(&b'=') && password.iter().any(|byte| b";?".contains(byte));
        (!is_port || !has_options).then_some(start + colon + 1..start + end)
    })
}

/// The password of `jdbc:oracle:thin:user/password@host`.
fn oracle_password(text: &[u8]) -> Option<Range<usize>> {
    if !text.starts_with(b"jdbc:") {
        return None;
    }
    let slash = memchr(b'/', text)?;
    let user = text.get(..slash)?;
    let end = memrchr(b'@', text)?;
    (slash < end && !user.ends_with(b":") && !user.contains(&b'@')).then_some(slash + 1..end)
}

/// The value of each `name=value` and `name: value` whose name is that of a secret. Options may be inside other ones.
fn secret_options(text: &[u8], colons: Colons) -> Vec<Range<usize>> {
    let mut secrets = Vec::new();
    let mut done = 0;
    while let Some(rest) = text.get(done..)
        && let Some(distance) = rest.iter().position(|byte| matches!(byte, b'=' | b':'))
    {
        let option = EmbeddedOption::at(text, done + distance, colons);
        done += distance + 1;
        if let Some(option) = option.filter(|option| names_secret(option.name)) {
            let value = option.value(text, done);
            done = done.max(value.end);
            secrets.push(value);
        }
    }
    secrets
}

/// The start of an option inside a value.
struct EmbeddedOption<'t> {
    name: &'t [u8],
    /// The byte before the name.
    separator: Option<u8>,
    /// `=` or `:`.
    sign: u8,
}

impl<'t> EmbeddedOption<'t> {
    /// The option whose sign is at an offset.
    fn at(text: &'t [u8], offset: usize, colons: Colons) -> Option<Self> {
        let (before, [sign, after @ ..]) = text.split_at_checked(offset)? else { return None };
        let before = before.trim_ascii_end();
        let unquoted = before.strip_suffix(b"\"").or_else(|| before.strip_suffix(b"'"));
        let name = unquoted.unwrap_or(before).rsplit(|byte| !is_in_name(*byte)).next()?;
        let separator = unquoted.unwrap_or(before).strip_suffix(name)?.last().copied();
        let is_option = match (sign, colons) {
            (b'=', _) => true,
            // In a URL, a colon follows a scheme, a user or a host.
            _ if matches!(separator, Some(b'/' | b'@' | b':')) => false,
            (_, Colons::All) => true,
            (_, Colons::Evident) => {
                unquoted.is_some() || after.starts_with(b" ") || name.eq_ignore_ascii_case(b"authorization")
            }
            (_, Colons::None) => false,
        };
        is_option.then_some(Self { name, separator, sign: *sign })
    }

    /// The value that follows the sign, without its quotes. Where its end isn't clear, it goes on.
    fn value(&self, text: &[u8], after_sign: usize) -> Range<usize> {
        let value = text.get(after_sign..).unwrap_or(text).trim_ascii_start();
        let start = text.len() - value.len();
        if let [quote @ (b'"' | b'\''), quoted @ ..] = value {
            return start + 1..start + 1 + quoted_length(quoted, *quote);
        }
        // SQL Server and ODBC quote with braces, and Camel with `RAW(…)`. No separator in there ends the value.
        let enclosed = match value {
            [b'{', inner @ ..] => 1 + quoted_length(inner, b'}'),
            [b'R', b'A', b'W', b'(', inner @ ..] => 4 + quoted_length(inner, b')'),
            [b'R', b'A', b'W', b'{', inner @ ..] => 4 + quoted_length(inner, b'}'),
            _ => 0,
        };
        let rest = value.get(enclosed..).unwrap_or(value);
        let up_to = |end: u8| memchr2(end, b'\n', rest).unwrap_or(rest.len());
        let length = match self.separator {
            Some(b'?' | b'&') => up_to(b'&'),
            Some(b';') => up_to(b';'),
            _ => self.unquoted_length(rest),
        };
        start..start + enclosed + length
    }

    /// The number of bytes before the next option with the same sign.
    fn unquoted_length(&self, text: &[u8]) -> usize {
        let is_separator = |byte: &u8| b"&;,|".contains(byte) || byte.is_ascii_whitespace();
        let starts_option = |rest: &[u8]| {
            let name = rest.iter().take_while(|byte| is_in_name(**byte)).count();
            // Base64 ends with equals signs.
            let has_value = |next: &u8| *next != b'=' && (self.sign == b':' || !is_separator(next));
            name > 0 && rest.get(name) == Some(&self.sign) && rest.get(name + 1).is_some_and(has_value)
        };
        let mut end = 0;
        let mut position = 0;
        for run in text.chunk_by(|one, other| is_separator(one) == is_separator(other)) {
            position += run.len();
            if !run.iter().all(is_separator) {
                end = position;
                continue;
            }
            // Spaces alone don't end a header, as in `Authorization: Basic user:password`.
            let may_end = self.sign == b'=' || run.iter().any(|byte| *byte != b' ');
            if may_end && text.get(position..).is_some_and(starts_option) {
                return end;
            }
        }
        text.len()
    }
}

fn is_in_name(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"._-%[]".contains(&byte)
}

/// The number of bytes before the closing quote, or all if there is none. A backslash or a second quote escapes one.
fn quoted_length(text: &[u8], quote: u8) -> usize {
    let mut length = 0;
    loop {
        length += match text.get(length..) {
            Some([b'\\', _, ..]) => 2,
            Some([first, second, ..]) if *first == quote && *second == quote => 2,
            Some([first, ..]) if *first != quote => 1,
            _ => return length,
        };
    }
}
