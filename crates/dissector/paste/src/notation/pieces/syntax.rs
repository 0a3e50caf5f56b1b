//! Splits source code of any common language into words, strings and nested brackets.

use std::ops::Range;

use kafkascope_base::work;

use crate::notation::array::comment;
use crate::notation::escapes::closing_quote;
use crate::notation::text::{is_space, slice, suffix};

/// Deeper brackets are plain marks. This bounds the recursion, and how often a node is visited.
const MAX_DEPTH: usize = 16;

/// A token, or brackets with their contents.
pub(super) struct Node<'t> {
    pub(super) kind: Kind<'t>,
    pub(super) range: Range<usize>,
    pub(super) starts_line: bool,
}

pub(super) enum Kind<'t> {
    Word(&'t str),
    /// A word that starts with a digit or a minus sign, including an Erlang size: `7:32/big`.
    Number(&'t str),
    /// What is between the quotes, and whether a `b` precedes them.
    Text {
        inside: &'t str,
        is_bytes: bool,
    },
    Mark(&'t str),
    Group(Group<'t>),
}

pub(super) struct Group<'t> {
    /// The opening bracket. `<<` is an Erlang or Elixir binary.
    pub(super) open: &'t str,
    /// The word directly before it, if any.
    pub(super) callee: &'t str,
    pub(super) nodes: Vec<Node<'t>>,
}

pub(super) fn parse(text: &str) -> Vec<Node<'_>> {
    Parser { text, at: 0, is_erlang: text.contains("<<") && text.contains(">>") }.nodes(None, 0)
}

struct Parser<'t> {
    text: &'t str,
    at: usize,
    is_erlang: bool,
}

impl<'t> Parser<'t> {
    /// Reads up to the closing bracket, or to the end of a text that was cut.
    fn nodes(&mut self, close: Option<&str>, depth: usize) -> Vec<Node<'t>> {
        let mut nodes = Vec::new();
        loop {
            let starts_line = self.skip_space();
            let start = self.at;
            let kind = match self.token() {
                None => return nodes,
                Some(Kind::Mark(mark)) if Some(mark) == close => return nodes,
                Some(Kind::Mark(open)) if depth < MAX_DEPTH && self.closing(open).is_some() => {
                    let callee = match nodes.last() {
                        Some(Node { kind: Kind::Word(word), range, .. }) if range.end == start => *word,
                        _ => "",
                    };
                    Kind::Group(Group { open, callee, nodes: self.nodes(self.closing(open), depth + 1) })
                }
                Some(kind) => kind,
            };
            nodes.push(Node { kind, range: start..self.at, starts_line });
        }
    }

    fn closing(&self, open: &str) -> Option<&'static str> {
        match open {
            "(" => Some(")"),
            "[" => Some("]"),
            "{" => Some("}"),
            "<<" if self.is_erlang => Some(">>"),
            _ => None,
        }
    }

    /// Skips space and comments. Returns whether a line has ended.
    fn skip_space(&mut self) -> bool {
        let start = self.at;
        loop {
            let rest = suffix(self.text, self.at).trim_start_matches(is_space);
            self.at = self.text.len() - rest.len();
            self.at += match comment(rest) {
                Some(length) => length,
                None if self.is_erlang && rest.starts_with('%') => rest.find('\n').unwrap_or(rest.len()),
                None => return slice(self.text, start..self.at).contains('\n'),
            };
        }
    }

    fn token(&mut self) -> Option<Kind<'t>> {
        let rest = suffix(self.text, self.at);
        let first = rest.chars().next()?;
        let prefix = usize::from(matches!(first, 'b' | 'B'));
        if let Some(quote @ ('"' | '\'')) = suffix(rest, prefix).chars().next()
            && let Some(end) = closing_quote(rest, prefix + 1, quote)
        {
            self.at += end + 1;
            return Some(Kind::Text { inside: slice(rest, prefix + 1..end), is_bytes: prefix > 0 });
        }
        let word_with =
            |marks: &str| rest.find(|c: char| !c.is_alphanumeric() && !marks.contains(c)).unwrap_or(rest.len());
        if rest.strip_prefix('-').unwrap_or(rest).starts_with(|c: char| c.is_ascii_digit()) {
            return Some(Kind::Number(self.take(word_with(if self.is_erlang { "_-#:/" } else { "_-" }))));
        }
        if first.is_alphabetic() || matches!(first, '_' | '$') {
            return Some(Kind::Word(self.take(word_with("_$!"))));
        }
        // An escaped quote starts no string. Searching for its end each time would take quadratic time.
        let pairs = ["<<", ">>", "<>", "++", "+=", ".=", ":=", "::", "..", "\\\\", "\\\"", "\\'"];
        let is_pair = pairs.iter().any(|pair| rest.starts_with(pair));
        Some(Kind::Mark(self.take(if is_pair { 2 } else { first.len_utf8() })))
    }

    fn take(&mut self, length: usize) -> &'t str {
        work::add(length);
        self.at += length;
        slice(self.text, self.at - length..self.at)
    }
}
