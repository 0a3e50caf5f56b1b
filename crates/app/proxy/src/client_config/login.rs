//! The user and password in a client's settings. Only asking a broker for topic names needs them.

use std::collections::BTreeMap;
use std::fmt;
use std::iter::Peekable;
use std::str::Chars;

use super::error::SettingsError;
use super::key::{JAAS, PASSWORD, USERNAME};
use super::properties::Properties;

const SUPPORTED: &str = "kafkascope only logs in with PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512";

/// How a client logs in.
pub(crate) struct Login {
    pub(crate) mechanism: Mechanism,
    pub(crate) user: String,
    pub(crate) password: String,
    /// The user and the password are the id and the HMAC of a delegation token.
    pub(crate) is_token: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mechanism {
    Plain,
    ScramSha256,
    ScramSha512,
}

impl Mechanism {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::ScramSha256 => "SCRAM-SHA-256",
            Self::ScramSha512 => "SCRAM-SHA-512",
        }
    }

    fn read(properties: &Properties) -> Result<Self, SettingsError> {
        let Some((key, name)) = super::mechanism(properties)? else {
            return Err(format!("sasl.mechanism isn't set, and its default GSSAPI isn't supported; {SUPPORTED}").into());
        };
        let mut known = [Self::Plain, Self::ScramSha256, Self::ScramSha512].into_iter();
        known
            .find(|mechanism| name.eq_ignore_ascii_case(mechanism.name()))
            .ok_or_else(|| format!("{key}: {name} isn't supported; {SUPPORTED}").into())
    }
}

impl Login {
    /// Errors repeat nothing of the user or the password.
    pub(super) fn read(properties: &Properties) -> Result<Self, SettingsError> {
        let mechanism = Mechanism::read(properties)?;
        if let Some(entry) = value(properties, JAAS)? {
            let mut options = jaas_options(entry)
                .ok_or_else(|| format!("{JAAS}: expected MODULE required username=\"…\" password=\"…\";"))?;
            let is_token = options.get("tokenauth").is_some_and(|value| value.eq_ignore_ascii_case("true"));
            let mut take = |name| options.remove(name).ok_or_else(|| format!("{JAAS} has no {name}"));
            return Ok(Self { mechanism, user: take("username")?, password: take("password")?, is_token });
        }
        let (Some(user), Some(password)) = (value(properties, USERNAME)?, value(properties, PASSWORD)?) else {
            return Err(format!(
                "{} needs {JAAS}, or {USERNAME} and {PASSWORD} in the file of --client-config",
                mechanism.name()
            )
            .into());
        };
        Ok(Self { mechanism, user: user.to_owned(), password: password.to_owned(), is_token: false })
    }

    /// What PLAIN sends (RFC 4616).
    pub(crate) fn plain_token(&self) -> String {
        format!("\0{}\0{}", self.user, self.password)
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").field("mechanism", &self.mechanism).finish_non_exhaustive()
    }
}

fn value<'p>(properties: &'p Properties, key: &str) -> Result<Option<&'p str>, SettingsError> {
    properties.get(key).map_err(|cause| {
        // The usual remedy, -X, would put the password into the process list.
        if properties.raw(key).is_some_and(|value| value.contains("${")) {
            return format!("{key}: cannot resolve config providers or variables (${{...}}); give the value itself")
                .into();
        }
        cause
    })
}

#[derive(PartialEq)]
enum Token {
    Text(String),
    Equals,
    Semicolon,
}

/// The options of `MODULE FLAG NAME=VALUE …;`. Kafka's clients refuse a second module.
fn jaas_options(entry: &str) -> Option<BTreeMap<String, String>> {
    let tokens = jaas_tokens(entry)?;
    let [Token::Text(_module), Token::Text(_flag), options @ .., Token::Semicolon] = tokens.as_slice() else {
        return None;
    };
    let option = |tokens: &[Token]| match tokens {
        [Token::Text(name), Token::Equals, Token::Text(value)] => Some((name.clone(), value.clone())),
        _ => None,
    };
    options.chunks(3).map(option).collect()
}

/// Follows Java's `StreamTokenizer`, as Kafka's `JaasConfig` sets it up, but also takes words that start with a digit.
fn jaas_tokens(entry: &str) -> Option<Vec<Token>> {
    let is_in_word = |character: &char| *character > ' ' && !"=;\"'/".contains(*character);
    let mut characters = entry.chars().peekable();
    let mut tokens = Vec::new();
    while let Some(first) = characters.next() {
        match first {
            '=' => tokens.push(Token::Equals),
            ';' => tokens.push(Token::Semicolon),
            '"' | '\'' => tokens.push(Token::Text(quoted(&mut characters, first)?)),
            '/' if characters.next_if_eq(&'*').is_some() => {
                while characters.next()? != '*' || characters.next_if_eq(&'/').is_none() {}
            }
            '/' => while characters.next_if(|character| *character != '\n').is_some() {},
            ..=' ' => {}
            _ => {
                let rest = std::iter::from_fn(|| characters.next_if(is_in_word));
                tokens.push(Token::Text(std::iter::once(first).chain(rest).collect()));
            }
        }
    }
    Some(tokens)
}

/// Reads a string up to its closing quote.
fn quoted(characters: &mut Peekable<Chars<'_>>, quote: char) -> Option<String> {
    let mut text = String::new();
    loop {
        match characters.next()? {
            '\\' => text.push(escape(characters)?),
            character if character == quote => return Some(text),
            character => text.push(character),
        }
    }
}

/// Reads what follows a backslash.
fn escape(characters: &mut Peekable<Chars<'_>>) -> Option<char> {
    Some(match characters.next()? {
        'a' => '\x07',
        'b' => '\x08',
        'f' => '\x0c',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'v' => '\x0b',
        first @ '0'..='7' => {
            let further_digits = if first <= '3' { 2 } else { 1 };
            let rest = std::iter::from_fn(|| characters.next_if(|digit| digit.is_digit(8))).take(further_digits);
            let digits: String = std::iter::once(first).chain(rest).collect();
            u8::from_str_radix(&digits, 8).ok()?.into()
        }
        other => other,
    })
}

#[cfg(test)]
mod tests;
