//! Measures and truncates text in terminal columns.

use std::borrow::Cow;

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

/// Columns that a text takes on a terminal.
#[inline]
pub fn width(text: &str) -> usize {
    if text.is_ascii() { text.len() } else { text.width() }
}

/// The beginning of a text that fits, with `…` if it is truncated.
#[inline]
pub fn start(text: &str, columns: usize) -> Cow<'_, str> {
    if text.len() <= columns || width(text) <= columns { text.into() } else { shortened(text, columns).into() }
}

fn shortened(text: &str, columns: usize) -> String {
    let Some(room) = columns.checked_sub(1) else { return String::new() };
    let (mut end, mut used) = (0, 0);
    for (at, letter) in text.char_indices() {
        used += letter.width().unwrap_or(0);
        if used > room {
            break;
        }
        end = at + letter.len_utf8();
    }
    format!("{}…", text.get(..end).unwrap_or_default())
}

/// The end of a text that fits: addresses mostly differ at the end.
pub fn end(text: &str, columns: usize) -> Cow<'_, str> {
    if text.len() <= columns || width(text) <= columns {
        return text.into();
    }
    let Some(mut room) = columns.checked_sub(1) else { return "".into() };
    let mut start = text.len();
    for (at, letter) in text.char_indices().rev() {
        // Combining characters stay with their letter.
        let Some(width) = letter.width().filter(|width| *width > 0) else { continue };
        if width > room {
            break;
        }
        (start, room) = (at, room - width);
    }
    format!("…{}", text.get(start..).unwrap_or_default()).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncates_by_columns() {
        assert_eq!(start("abcd", 3), "ab…");
        assert_eq!(start("日本語", 5), "日本…");
        assert_eq!(end("10.0.0.2:9092", 13), "10.0.0.2:9092");
        assert_eq!(end("192.168.10.2:9092", 13), "…68.10.2:9092");
        assert_eq!(end("日本語", 5), "…本語");
    }
}
