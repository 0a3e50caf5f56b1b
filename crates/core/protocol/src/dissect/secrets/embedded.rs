//! Finds the passwords in a longer text: a JAAS configuration, a URL or a connection string.

use std::ops::Range;

use memchr::{memchr, memmem};

use crate::protocol::Sensitivity;

/// Where a text has passwords, as in `Module required password="secret";` and `mongodb://alice:secret@host`.
pub fn embedded_passwords(text: &[u8]) -> Vec<Range<usize>> {
    let mut passwords: Vec<_> =
        memmem::find_iter(text, b"://").filter_map(|scheme_end| url_password(text, scheme_end + 3)).collect();
    let mut done = 0;
    while let Some(distance) = text.get(done..).and_then(|rest| memchr(b'=', rest)) {
        let before = text.get(done..done + distance).unwrap_or_default().trim_ascii_end();
        let name = before.rsplit(|byte| ends_value(*byte) || b"?&".contains(byte)).next().unwrap_or_default();
        let is_in_query = matches!(before.strip_suffix(name), Some([.., b'?' | b'&']));
        // Brokers list the passwords of their users as `user_alice`.
        let is_secret = Sensitivity::of_configuration(name) == Sensitivity::Sensitive || name.starts_with(b"user_");
        let rest = text.get(done + distance + 1..).unwrap_or_default().trim_ascii_start();
        let start = text.len() - rest.len();
        let value = match rest {
            [quote @ (b'"' | b'\''), quoted @ ..] => start + 1..start + 1 + quoted_length(quoted, *quote),
            // It may be a URL with options of its own.
            _ if !is_secret => start..start,
            _ => {
                let is_end = |byte: &u8| ends_value(*byte) || is_in_query && *byte == b'&';
                start..start + rest.iter().position(is_end).unwrap_or(rest.len())
            }
        };
        done = value.end;
        if is_secret && !value.is_empty() {
            passwords.push(value);
        }
    }
    passwords.extend(memmem::find_iter(text, b" \"").filter_map(|space| quoted_after_name(text, space)));
    passwords
}

/// The password in `password "secret"`, given the offset of the space. Brokers quote it when they miss the `=`.
fn quoted_after_name(text: &[u8], space: usize) -> Option<Range<usize>> {
    let name = text.get(..space)?.rsplit(|byte| ends_value(*byte) || *byte == b'=').next()?;
    let start = space + 2;
    let value = start..start + quoted_length(text.get(start..)?, b'"');
    (!value.is_empty() && Sensitivity::of_configuration(name) == Sensitivity::Sensitive).then_some(value)
}

fn ends_value(byte: u8) -> bool {
    byte.is_ascii_whitespace() || b";\"'".contains(&byte)
}

/// The number of bytes before the closing quote, or all if there is none.
fn quoted_length(text: &[u8], quote: u8) -> usize {
    let mut is_escaped = false;
    let end = text.iter().position(|byte| {
        let is_end = *byte == quote && !is_escaped;
        is_escaped = *byte == b'\\' && !is_escaped;
        is_end
    });
    end.unwrap_or(text.len())
}

/// The password in the `user:password@host` at an offset.
fn url_password(text: &[u8], start: usize) -> Option<Range<usize>> {
    let authority = text.get(start..)?.split(|byte| *byte == b'/' || byte.is_ascii_whitespace()).next()?;
    let end = authority.iter().rposition(|byte| *byte == b'@')?;
    let colon = memchr(b':', authority).filter(|colon| colon + 1 < end)?;
    Some(start + colon + 1..start + end)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn passwords(text: &str) -> Vec<&str> {
        embedded_passwords(text.as_bytes()).into_iter().map(|range| &text[range]).collect()
    }

    #[test]
    fn finds_passwords_in_options_and_urls() {
        let jaas = r#"Module required username="a password=b" password = "c \" d" user_bob='e' token=f&g;"#;
        assert_eq!(passwords(jaas), [r#"c \" d"#, "e", "f&g"]);
        assert_eq!(passwords(r#"Module required username "a" password "b";"#), ["b"]);
        assert_eq!(passwords("mongodb://alice:p@ss@db:27017/shop"), ["p@ss"]);
        assert_eq!(passwords("jdbc:postgresql://db:5432/shop?user=app&password=one&ssl=true"), ["one"]);
        assert_eq!(passwords("jdbc:sqlserver://db:1433;user=app;PWD=two;encrypt=true"), ["two"]);
        assert_eq!(passwords("https://alice@host:443/a:b@c password="), [""; 0]);
    }

    #[test]
    fn finds_a_password_after_any_other_options() {
        let mut random = fastrand::Rng::with_seed(1);
        let pieces = ["a", "=", " ", ";", "://", ":", "@", "?", "&", "\\", "token", "\"", "'"];
        for _ in 0..5000 {
            let noise: String = (0..random.usize(..12)).map(|_| pieces[random.usize(..pieces.len())]).collect();
            let text = format!("{noise}; password=\"secret\"");
            let found = passwords(&text);
            assert!(found.iter().all(|password| !password.is_empty()), "{text}");
            assert!(noise.contains(['"', '\'']) || found.contains(&"secret"), "{text}");
        }
    }
}
