//! Search patterns: text, bytes or a regular expression.

use std::cmp;
use std::sync::atomic::{AtomicBool, Ordering};

use kafkascope_base::text::one_line;
use kafkascope_protocol::dissect::{NodeKind, Part, Span, Value};
use kafkascope_query::row::{Cell, Row};
use kafkascope_render::tree_formatter::{NodeLine, TreeFormatter};
use kafkascope_traffic::conversation::Message;
use regex::bytes::{Regex, RegexBuilder};

use crate::decoded::DecodedMessage;

/// Something to find in a message.
#[derive(Debug, Clone)]
pub enum Pattern {
    /// Text in names, values and comments.
    Text(Regex),
    /// Bytes in the frame or in decompressed data.
    Bytes(Vec<u8>),
    /// Hex pairs without `0x`, which may be meant as text or as bytes.
    TextOrBytes(Regex, Vec<u8>),
    /// A correlation id.
    Correlation(i32),
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Self) -> bool {
        if let (Self::Correlation(id), Self::Correlation(other)) = (self, other) {
            return id == other;
        }
        self.regex().map(Regex::as_str) == other.regex().map(Regex::as_str) && self.bytes() == other.bytes()
    }
}

/// A place in a message. Matches are found in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Spot {
    pub node: u32,
    /// An offset in the buffer of the node.
    pub offset: u32,
}

/// What a search has found in a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Match {
    pub node: u32,
    /// The matching bytes, which start in that node. `None` if its name or its value matches.
    pub bytes: Option<Span>,
}

impl Match {
    /// A match of the message as a whole.
    pub const ROOT: Self = Self { node: 0, bytes: None };

    /// Whether it is after a place or before it. A match of a whole node is at each place in that node.
    fn order(self, spot: Spot) -> cmp::Ordering {
        Spot { node: self.node, offset: self.bytes.map_or(spot.offset, |bytes| bytes.start) }.cmp(&spot)
    }
}

impl Pattern {
    /// Parses `0x00ff` as bytes, `/…/` as a regular expression, and anything else as text. Text without capitals is
    /// matched in any case. `00 ff` also matches bytes, and so does `00ff` if it was typed `in_bytes`.
    ///
    /// # Errors
    /// Why the pattern is invalid, as a sentence.
    pub fn parse(text: &str, in_bytes: bool) -> Result<Self, String> {
        if let Some(digits) = text.strip_prefix("0x") {
            return parse_bytes(digits).map(Self::Bytes).ok_or_else(|| format!("{text} isn't a sequence of hex bytes"));
        }
        let expression = text.strip_prefix('/').map(|rest| rest.strip_suffix('/').unwrap_or(rest));
        let ignore_case = expression.is_none() && !text.chars().any(char::is_uppercase);
        let source = expression.map_or_else(|| regex::escape(text), str::to_owned);
        let mut builder = RegexBuilder::new(&format!("{}{source}", if ignore_case { "(?i)" } else { "" }));
        builder.size_limit(1 << 20);
        let regex = builder.build().map_err(|error| {
            let error = error.to_string();
            let reason = error.lines().last().unwrap_or_default();
            format!("/{source}/: {}", reason.trim_start_matches("error: "))
        })?;
        let are_pairs =
            text.trim().contains([' ', ':']) && text.trim().split([' ', ':']).all(|pair| pair.len() % 2 == 0);
        Ok(match parse_bytes(text) {
            Some(bytes) if in_bytes || are_pairs => Self::TextOrBytes(regex, bytes),
            _ => Self::Text(regex),
        })
    }

    /// What it matches as text.
    pub fn regex(&self) -> Option<&Regex> {
        match self {
            Self::Text(regex) | Self::TextOrBytes(regex, _) => Some(regex),
            Self::Bytes(_) | Self::Correlation(_) => None,
        }
    }

    /// What it matches as bytes.
    pub fn bytes(&self) -> Option<&[u8]> {
        match self {
            Self::Bytes(bytes) | Self::TextOrBytes(_, bytes) => Some(bytes),
            Self::Text(_) | Self::Correlation(_) => None,
        }
    }

    /// Whether a message can contain the pattern, as far as that is known without decoding it.
    pub fn may_match(&self, message: &Message<'_, '_>) -> bool {
        if let Self::Correlation(id) = self { message.correlation() == Some(*id) } else { true }
    }

    /// Whether a text or some bytes contain it.
    pub fn is_in(&self, bytes: &[u8]) -> bool {
        self.regex().is_some_and(|regex| regex.is_match(bytes))
            || self.bytes().is_some_and(|wanted| memchr::memmem::find(bytes, wanted).is_some())
    }

    /// Whether the row of a message in the list matches.
    pub fn matches_row(&self, row: &Row) -> bool {
        const CELLS: [Cell; 7] =
            [Cell::Client, Cell::ClientId, Cell::Broker, Cell::Api, Cell::Errors, Cell::Summary, Cell::Notes];
        let Some(regex) = self.regex() else { return false };
        CELLS.iter().any(|cell| regex.is_match(row.get(*cell).as_bytes()))
    }

    /// Finds the next match after `from`, or the previous one before it. Without `from`, the search starts at the first
    /// or last node. The result is meaningless if `cancelled` is set meanwhile.
    pub fn find(
        &self,
        message: &DecodedMessage<'_>,
        from: Option<Spot>,
        forward: bool,
        cancelled: &AtomicBool,
    ) -> Option<Match> {
        let count = message.tree.nodes().len() as u32;
        let goes_on = |_: &u32| !cancelled.load(Ordering::Relaxed);
        let ahead = if forward { cmp::Ordering::Greater } else { cmp::Ordering::Less };
        let is_ahead = |found: &Match| from.is_none_or(|from| found.order(from) == ahead);
        let in_node = |node| self.matches_in(message, node).filter(is_ahead);
        if forward {
            (from.map_or(0, |from| from.node)..count).take_while(goes_on).find_map(|node| in_node(node).next())
        } else {
            let end = from.map_or(count, |from| from.node + 1);
            (0..end).rev().take_while(goes_on).find_map(|node| in_node(node).last())
        }
    }

    /// The matches that start in the bytes of a node, in order. Without any, its name or its value as shown may match.
    pub fn matches_in<'a>(&'a self, message: &'a DecodedMessage<'_>, node: u32) -> impl Iterator<Item = Match> {
        let in_text = move |regex| text_in(regex, &message.describer(), node as usize);
        let mut as_text = self.regex().into_iter().flat_map(in_text).peekable();
        let mut as_bytes = self.bytes().into_iter().flat_map(move |bytes| bytes_in(bytes, message, node)).peekable();
        let is_whole = as_text.peek().is_none() && as_bytes.peek().is_none() && self.matches_line(message, node);
        let in_order = std::iter::from_fn(move || {
            let next_text = as_text.peek().map_or(u32::MAX, |text| text.start);
            // `33` matches the text 33 in both ways, which counts once.
            as_bytes.next_if(|bytes| bytes.start == next_text);
            as_bytes.next_if(|bytes| bytes.start < next_text).or_else(|| as_text.next())
        });
        in_order.map(Some).chain(is_whole.then_some(None)).map(move |bytes| Match { node, bytes })
    }

    /// Whether a node's name or value matches; for the root also the comments.
    fn matches_line(&self, message: &DecodedMessage<'_>, node: u32) -> bool {
        if let Self::Correlation(id) = self {
            return message.value(node) == Some(Value::Int((*id).into())) && message.name(node) == "correlation_id";
        }
        let Some(regex) = self.regex() else { return false };
        is_in_line(regex, &message.describer(), node as usize, &mut NodeLine::default())
            || node == 0 && is_in_comments(regex, message.comments())
    }
}

/// Whether a node has any match as text. `line` only lends its memory.
pub(super) fn is_in_node(regex: &Regex, formatter: &TreeFormatter<'_, '_>, node: usize, line: &mut NodeLine) -> bool {
    text_in(regex, formatter, node).next().is_some() || is_in_line(regex, formatter, node, line)
}

pub(super) fn is_in_comments(regex: &Regex, comments: &[String]) -> bool {
    comments.iter().any(|comment| regex.is_match(one_line(comment).as_bytes()))
}

/// Whether the name or the value of a node matches as it is shown.
fn is_in_line(regex: &Regex, formatter: &TreeFormatter<'_, '_>, node: usize, line: &mut NodeLine) -> bool {
    TreeFormatter { is_brief: true, ..*formatter }.fill_line(line, node);
    let is_match = |text: &str| regex.is_match(text.as_bytes());
    // The line of a value with a schema repeats its fields, in which the match has its own bytes.
    let is_in_field = || {
        let mut fields = node + 1..node + formatter.tree.subtree(node).len();
        formatter.content(node).is_some() && fields.any(|field| text_in(regex, formatter, field).next().is_some())
    };
    if is_match(&line.name) || is_match(&line.value) && !is_in_field() {
        return true;
    }
    line.name.clear();
    formatter.write_name_in_array(&mut line.name, node) && is_match(&line.name)
}

/// Where the bytes of a leaf match as text.
fn text_in<'a>(
    regex: &'a Regex,
    formatter: &TreeFormatter<'a, '_>,
    node: usize,
) -> impl Iterator<Item = Span> + use<'a> {
    searchable_text(formatter, node).into_iter().flat_map(|(text, span)| {
        let start = span.end() - text.len() as u32;
        let found = regex.find_iter(text).filter(|found| !found.is_empty());
        found.map(move |found| Span { start: start + found.start() as u32, len: found.len() as u32, ..span })
    })
}

/// The bytes that are matched as text, and the span of their leaf, which ends with them. Numbers are matched as they are
/// shown, and compressed data once it is decompressed.
fn searchable_text<'a>(formatter: &TreeFormatter<'a, '_>, node: usize) -> Option<(&'a [u8], Span)> {
    let leaf = formatter.tree.nodes().get(node)?;
    let text = match leaf.kind {
        NodeKind::Value(_) => formatter.content(node)?,
        _ if leaf.is_withheld => return None,
        NodeKind::Part(Part::UnknownTag(..) | Part::Undecoded(_) | Part::Trailing(_) | Part::Partial(_)) => {
            formatter.tree.bytes(formatter.frame, leaf.span)
        }
        _ => return None,
    };
    Some((text, leaf.span))
}

/// The places with these bytes that start in a leaf, except those that overlap a secret.
fn bytes_in<'a>(wanted: &'a [u8], message: &'a DecodedMessage<'_>, node: u32) -> impl Iterator<Item = Span> {
    let leaf = message.tree.nodes().get(node as usize).filter(|node| node.is_leaf());
    let mut rest = leaf.map(|leaf| leaf.span);
    let next = move || {
        let span = rest?;
        let buffer = message.buffer(span.buffer);
        // A match may end in later fields.
        let searched = buffer.get(span.start as usize..buffer.len().min(span.end() as usize + wanted.len() - 1))?;
        let start = span.start + memchr::memmem::find(searched, wanted)? as u32;
        let found = Span { start, len: wanted.len() as u32, ..span };
        rest = span.end().checked_sub(found.end()).map(|len| Span { start: found.end(), len, ..span });
        Some(found)
    };
    std::iter::from_fn(next).filter(|span| !message.overlaps_secret(span.buffer, span.start, span.len))
}

fn parse_bytes(digits: &str) -> Option<Vec<u8>> {
    base16ct::mixed::decode_vec(digits.replace([' ', ':', '_'], "")).ok().filter(|bytes| !bytes.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hex_pairs_are_bytes_too() {
        let bytes = |text, in_bytes| Pattern::parse(text, in_bytes).unwrap().bytes().map(<[u8]>::to_vec);
        for text in ["6b 65 79", "6B:65:79", "6b65 79"] {
            assert_eq!(bytes(text, false), Some(b"key".to_vec()), "{text}");
        }
        assert_eq!(bytes("6b6579", true), Some(b"key".to_vec()));
        for text in ["6b6579", "face", "a bad", "6b 6"] {
            assert_eq!(bytes(text, false), None, "{text}");
        }
        assert!(Pattern::parse("20 30", false).unwrap().is_in(b"from 20 30 more"));
    }

    #[test]
    fn parses_patterns() {
        std::assert_matches!(Pattern::parse("0x00 ff", false), Ok(Pattern::Bytes(bytes)) if bytes == [0, 0xff]);
        assert!(Pattern::parse("0x0", false).unwrap_err().contains("hex"));
        assert!(Pattern::parse("/(/", false).unwrap_err().contains("unclosed"));
        for (pattern, matching, other) in [("a.b", "xA.By", "axb"), ("A.b", "A.b", "a.b"), ("/^a.b$/", "axb", "xaxb")] {
            let Ok(Pattern::Text(regex)) = Pattern::parse(pattern, false) else { panic!("{pattern}") };
            assert!(regex.is_match(matching.as_bytes()) && !regex.is_match(other.as_bytes()), "{pattern}");
        }
    }
}
