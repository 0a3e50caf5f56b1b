//! The notation of summaries.
//!
//! | notation | result |
//! | --- | --- |
//! | `{name}` | a figure |
//! | `{name:record}`, `{name:batch/batches}` | a number with its noun |
//! | `[ with {name}]` | nothing if a figure in it is missing |
//! | `[{is_late}late\|early]` | the first alternative in which none is missing |

use std::str::Chars;

/// `None` if a figure outside of brackets is missing. Figures are inserted as they are.
pub(crate) fn fill(template: &str, figure: &dyn Fn(&str) -> Option<String>) -> Option<String> {
    sequence(&mut template.chars(), figure).0
}

/// Fills in one alternative. Also returns whether another one follows.
fn sequence(rest: &mut Chars<'_>, figure: &dyn Fn(&str) -> Option<String>) -> (Option<String>, bool) {
    let (mut text, mut is_complete) = (String::new(), true);
    loop {
        match rest.next() {
            end @ (None | Some(']' | '|')) => return (is_complete.then_some(text), end == Some('|')),
            Some('{') => {
                let value = placeholder(&rest.take_while(|character| *character != '}').collect::<String>(), figure);
                is_complete &= value.is_some();
                text.extend(value);
            }
            Some('[') => {
                let (mut first, mut has_more) = sequence(rest, figure);
                while has_more {
                    let next = sequence(rest, figure);
                    (first, has_more) = (first.or(next.0), next.1);
                }
                text.extend(first);
            }
            Some(character) => text.push(character),
        }
    }
}

fn placeholder(placeholder: &str, figure: &dyn Fn(&str) -> Option<String>) -> Option<String> {
    let Some((name, noun)) = placeholder.split_once(':') else { return figure(placeholder) };
    let number = figure(name)?;
    Some(match (noun.split_once('/'), number == "1") {
        (Some((noun, _)), true) | (Some((_, noun)), false) => format!("{number} {noun}"),
        (None, is_one) => format!("{number} {noun}{}", if is_one { "" } else { "s" }),
    })
}

#[cfg(test)]
mod tests {
    use super::fill;

    #[test]
    fn fills_figures_nouns_and_alternatives() {
        let figures = [("one", "1"), ("two", "2"), ("yes", ""), ("wire", "[{one}|x]")];
        let figure = |name: &str| figures.iter().find(|it| it.0 == name).map(|it| it.1.to_owned());
        for (template, expected) in [
            (
                "{one:key}, {two:key}, {one:batch/batches}, {two:batch/batches}",
                Some("1 key, 2 keys, 1 batch, 2 batches"),
            ),
            ("a[ {no}][ {two}]", Some("a 2")),
            ("[{no}a|{yes}b[{no}c|d]|e]f", Some("bdf")),
            ("{wire}", Some("[{one}|x]")),
            ("a {no}", None),
        ] {
            assert_eq!(fill(template, &figure).as_deref(), expected, "{template}");
        }
    }
}
