//! Keeps the passwords of URLs on the command line out of all messages, whichever option they were given to.

use std::sync::OnceLock;

use crate::text::{escaped, sanitize};

use super::HIDDEN;

static LOGINS: OnceLock<Vec<Login>> = OnceLock::new();

/// One way in which a message can spell the `user:password` of an argument.
#[derive(Debug)]
struct Login {
    /// The `//` before it, if the argument has a scheme.
    before: &'static str,
    text: String,
    /// The `@` and the first character of the host.
    after: String,
}

/// Remembers the logins in the arguments of this process. A `filter` only has those that follow a scheme, because conditions
/// can look like the others: `time>12:00 and key=a@b`.
pub fn learn(arguments: impl Iterator<Item = String>, filter: Option<&str>) {
    let mut logins = Vec::new();
    for argument in arguments {
        if !filter.is_some_and(|filter| filter.contains('@') && argument.ends_with(filter)) {
            logins.extend(Login::spellings(&argument));
        }
        // A text may have several URLs, and other colons before them.
        let urls = argument.match_indices("://").filter_map(|(scheme_end, _)| argument.get(scheme_end..));
        logins
            .extend(urls.filter(|url| !ends_before_login(url)).flat_map(|url| Login::spellings(&format!("url{url}"))));
    }
    LOGINS.get_or_init(|| logins);
}

/// Whether a URL is followed by other text before it could have a password, as in `://shop:80" and key=a@b`.
fn ends_before_login(url: &str) -> bool {
    let (first_word, _) = url.split_once(' ').unwrap_or((url, ""));
    let Some((_, password)) = first_word.trim_start_matches("://").split_once(':') else { return true };
    let after_port = password.trim_start_matches(|character: char| character.is_ascii_digit());
    !password.contains('@') && after_port.len() < password.len() && !after_port.starts_with(char::is_alphabetic)
}

/// A text that may quote an argument, without the logins that were [learned](learn).
pub fn hidden(text: &str) -> String {
    hidden_with(LOGINS.get().map_or(&[], Vec::as_slice), text)
}

/// Parsers split arguments at commas and spaces, and messages shorten them. So a start or an end of a login is hidden too.
fn hidden_with(logins: &[Login], text: &str) -> String {
    let text = logins.iter().fold(text.to_owned(), |text, login| login.without_whole(&text));
    logins.iter().fold(text, |text, login| login.without_end(&login.without_start(&text)))
}

impl Login {
    /// The login of a text, in all the ways in which messages quote text.
    fn spellings(argument: &str) -> Vec<Self> {
        let Some(range) = super::range_of(argument) else { return Vec::new() };
        let (start, rest) = argument.split_at(range.start);
        let (text, end) = rest.split_at(range.len());
        // Without a colon, it is only the name of a user, as for --ssh.
        if !text.contains(':') {
            return Vec::new();
        }
        let before = if start.ends_with("//") { "//" } else { "" };
        let as_debug = format!("{text:?}").trim_matches('"').to_owned();
        let spellings = [as_debug, escaped(text), sanitize(text), text.to_owned()];
        spellings.map(|text| Self { before, text, after: end.chars().take(2).collect() }).into()
    }

    fn without_whole(&self, text: &str) -> String {
        text.replace(&format!("{}@", self.text), &format!("{HIDDEN}@"))
    }

    /// Hides the user wherever a start of the password follows.
    fn without_start(&self, text: &str) -> String {
        let Some((user, password)) = self.text.split_once(':') else { return text.to_owned() };
        let start = format!("{}{user}:", self.before);
        let mut parts = text.split(&start);
        let mut hidden = parts.next().map_or_default(str::to_owned);
        for part in parts {
            match part.split_at(common_length(part.chars(), password.chars())) {
                ("", _) => hidden.extend([&start, part]),
                (_, rest) => hidden.extend([self.before, HIDDEN, rest]),
            }
        }
        hidden
    }

    /// Hides an end of the password wherever the host follows.
    fn without_end(&self, text: &str) -> String {
        let hide = |part: &str| {
            let Some(part) = part.strip_suffix(&self.after) else { return part.to_owned() };
            match part.split_at(part.len() - common_length(part.chars().rev(), self.text.chars().rev())) {
                (rest, end) if !end.is_empty() && !part.ends_with(HIDDEN) => [rest, HIDDEN, &self.after].concat(),
                _ => [part, &self.after].concat(),
            }
        };
        text.split_inclusive(&self.after).map(hide).collect()
    }
}

/// The number of bytes that a text has in common with a login, in any case.
fn common_length(text: impl Iterator<Item = char>, login: impl Iterator<Item = char>) -> usize {
    let same = text.zip(login).take_while(|(one, other)| one.to_lowercase().eq(other.to_lowercase()));
    same.map(|(one, _)| one.len_utf8()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_is_no_start_of_a_password() {
        assert!([r#"://shop:80" and key=a@b"#, "://shop/a time>12:00 key=a@b"].into_iter().all(ends_before_login));
        assert!(
            !["://alice:80@shop", "://alice:two words@shop", "://alice:7up !@shop"].into_iter().any(ends_before_login)
        );
    }

    #[test]
    fn hides_a_login_also_if_it_is_split_shortened_or_in_lower_case() {
        let logins = Login::spellings("https://alice:Hunter, \"Sesame@db:1");
        for (text, expected) in [
            ("no file https://alice:Hunter, \"Sesame@db:1", "no file https://***@db:1"),
            (r#"no field "https://alice:Hunter, \"Sesame@db:1""#, r#"no field "https://***@db:1""#),
            ("no field https://alice:Hunter.", "no field https://***."),
            ("no field https://alice:hunt…", "no field https://***…"),
            ("no text sesame@db:1", "no text ***@db:1"),
            ("alice: refused at //alice:9092 and me@example", "alice: refused at //alice:9092 and me@example"),
        ] {
            assert_eq!(hidden_with(&logins, text), expected);
        }
    }
}
