//! Removes the words that people write after the numbers of an array, without marking them as comments.
//!
//! ```text
//! [
//!     0, 18,  api key
//!     0, 0    version
//! ]
//! ```
//!
//! A word may also be a variable that stands for a byte. But in source code, only the last element has no comma after it.

use kafkascope_base::work;

use super::array::{comment, is_byte_literal};
use super::text::{is_space, suffix};

/// The text with spaces in place of the annotations, so that positions stay the same. `None` if it isn't such an array.
pub(super) fn blank(text: &str) -> Option<String> {
    let mut lines = text.split_inclusive('\n');
    let mut start = 0;
    lines.find(|line| {
        start += line.len();
        line.trim_end().ends_with(['[', '{', '('])
    })?;
    let mut plain = text.get(..start)?.to_owned();
    let mut has_annotation = false;
    // Numbers follow an annotation, so that is no variable.
    let mut is_proved = false;
    for line in lines {
        work::add(line.len());
        let bare = line.trim_matches(is_space);
        if bare.starts_with([']', '}', ')']) {
            plain.push_str(suffix(text, plain.len()));
            return is_proved.then_some(plain);
        }
        if bare.is_empty() || is_line_comment(bare) {
            plain.push_str(line);
            continue;
        }
        let content = line.trim_end_matches(is_space);
        let (numbers, annotation) = split(content)?;
        is_proved |= has_annotation;
        has_annotation |= !annotation.is_empty() && !is_line_comment(annotation);
        plain.push_str(numbers);
        plain.extend(std::iter::repeat_n(' ', annotation.len()));
        plain.push_str(suffix(line, content.len()));
    }
    None
}

/// Splits a line before its annotation. `None` if it starts with no number, or if the annotation may have further ones.
fn split(line: &str) -> Option<(&str, &str)> {
    let mut rest = line.trim_start_matches(is_space);
    let mut has_numbers = false;
    while let Some((item, after)) = rest.split_once(',')
        && is_byte_literal(item.trim_end_matches(is_space))
    {
        has_numbers = true;
        rest = after.trim_start_matches(is_space);
    }
    // The last number of the array needs no comma.
    let (word, after) = rest.split_once(is_space).unwrap_or((rest, ""));
    if is_byte_literal(word) && !(has_numbers && word.starts_with('\'')) {
        // In `1, 1 topic`, it may as well be the start of the annotation.
        if has_numbers && !after.is_empty() {
            return None;
        }
        has_numbers = true;
        rest = after.trim_start_matches(is_space);
    }
    let may_have_numbers = rest.ends_with(',')
        || rest.starts_with("/*")
        || rest.starts_with(['.', '…'])
        || rest.split(',').any(|piece| piece.trim_start().starts_with(|c: char| c.is_ascii_digit() || c == '-'));
    if !has_numbers || may_have_numbers && !is_line_comment(rest) {
        return None;
    }
    line.split_at_checked(line.len() - rest.len())
}

fn is_line_comment(text: &str) -> bool {
    !text.starts_with("/*") && comment(text).is_some()
}
