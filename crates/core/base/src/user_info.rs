//! Keeps the credentials in URLs and addresses out of the messages that repeat them.

pub mod arguments;

use std::borrow::Cow;
use std::ops::Range;
use std::path::Path;

/// What stands for them.
pub const HIDDEN: &str = "***";

/// The part of a text that would be credentials if the text were a URL, however malformed. The name of an existing file
/// has none.
pub fn user_info(text: &str) -> Option<&str> {
    text.get(range_of(text)?)
}

/// The text with [`HIDDEN`] in place of that part.
pub fn without_user_info(text: &str) -> Cow<'_, str> {
    let Some(range) = range_of(text) else { return text.into() };
    let mut hidden = text.to_owned();
    hidden.replace_range(range, HIDDEN);
    hidden.into()
}

/// A password may contain anything, so it reaches from the first colon to the last `@`.
fn range_of(text: &str) -> Option<Range<usize>> {
    let (before, _) = text.rsplit_once('@')?;
    let (first, rest) = before.split_once(':')?;
    let is_drive = cfg!(windows) && first.len() == 1;
    if is_drive || Path::new(text).exists() {
        return None;
    }
    let start = if rest.starts_with("//") {
        first.len() + "://".len()
    } else {
        // An option or a folder may precede the user.
        first.rfind(['=', '/']).map_or(0, |separator| separator + 1)
    };
    (start < before.len()).then_some(start..before.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hides_any_password() {
        for password in ["pw", "p@w", "p://w", "p\\w", "p=w/ ,", "ü\n"] {
            for start in ["", "SASL_SSL://", "--registry=", "--registry=https://", "folder/"] {
                assert_eq!(without_user_info(&format!("{start}me:{password}@a:1")), format!("{start}***@a:1"));
            }
        }
        for text in ["me@a:1", "a:1", "https://@a", "@file"] {
            assert_eq!(without_user_info(text), text);
        }
    }
}
