//! Search patterns: text, bytes or a regular expression.

use std::sync::atomic::{AtomicBool, Ordering};

use kafkascope_base::text::one_line;
use kafkascope_pages::message::decoded::DecodedMessage;
use kafkascope_protocol::dissect::{NodeKind, Span};
use kafkascope_query::row::{Cell, Row};
use kafkascope_render::tree_formatter::TreeFormatter;
use kafkascope_traffic::conversation::Message;
use regex::bytes::{Regex, RegexBuilder};

/// Something to find in a message.
#[derive(Debug, Clone)]
pub(crate) enum Pattern {
    /// Text in names, values and comments.
    Text(Regex),
    /// Bytes in the frame or in decompressed data.
    Bytes(Vec<u8>),
    /// Hex pairs without `0x`, which may be meant as text or as bytes.
    TextOrBytes(Regex, Vec<u8>),
    /// A correlation id.
    Correlation(i32),
}

/// A place in a message. Matches are found in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Spot {
    pub(crate) node: u32,
    /// An offset in the buffer of the node.
    pub(crate) offset: u32,
}

impl Spot {
    /// The place from which a search in this direction skips a whole node.
    pub(crate) fn beyond(node: u32, forward: bool) -> Self {
        Self { node, offset: if forward { u32::MAX } else { 0 } }
    }
}

/// What a search has found in a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Match {
    pub(crate) node: u32,
    /// The matching bytes, which start in that node. `None` if its name or its value matches.
    pub(crate) bytes: Option<Span>,
}

impl Match {
    /// A match of the message as a whole.
    pub(crate) const ROOT: Self = Self { node: 0, bytes: None };

    fn spot(self, message: &DecodedMessage<'_>) -> Spot {
        let span = self.bytes.or_else(|| message.span(self.node));
        Spot { node: self.node, offset: span.map_or(0, |span| span.start) }
    }
}

impl Pattern {
    /// Parses `0x00ff` as bytes, `/…/` as a regular expression, and anything else as text. Text without capitals is
    /// matched in any case. `00 ff` also matches bytes, and so does `00ff` if it was typed `in_bytes`.
    ///
    /// # Errors
    /// Why the pattern is invalid, as a sentence.
    pub(crate) fn parse(text: &str, in_bytes: bool) -> Result<Self, String> {
        if let Some(digits) = text.strip_prefix("0x") {
            return parse_bytes(digits).map(Self::Bytes).ok_or_else(|| format!("{text} isn't a sequence of hex bytes"));
        }
        let expression = text.strip_prefix('/').map(|rest| rest.strip_suffix('/').unwrap_or(rest));
        let ignore_case = expression.is_none() && !text.chars().any(char::is_uppercase);
        let source = expression.map_or_else(|| regex::escape(text), str::to_owned);
        let mut builder = RegexBuilder::new(&source);
        builder.case_insensitive(ignore_case).size_limit(1 << 20);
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
    pub(crate) fn regex(&self) -> Option<&Regex> {
        match self {
            Self::Text(regex) | Self::TextOrBytes(regex, _) => Some(regex),
            Self::Bytes(_) | Self::Correlation(_) => None,
        }
    }

    /// What it matches as bytes.
    pub(crate) fn bytes(&self) -> Option<&[u8]> {
        match self {
            Self::Bytes(bytes) | Self::TextOrBytes(_, bytes) => Some(bytes),
            Self::Text(_) | Self::Correlation(_) => None,
        }
    }

    /// Whether a message can contain the pattern, as far as that is known without decoding it.
    pub(crate) fn may_match(&self, message: &Message<'_, '_>) -> bool {
        if let Self::Correlation(id) = self { message.correlation() == Some(*id) } else { true }
    }

    /// Whether a text or some bytes contain it.
    pub(crate) fn is_in(&self, bytes: &[u8]) -> bool {
        self.regex().is_some_and(|regex| regex.is_match(bytes))
            || self.bytes().is_some_and(|wanted| memchr::memmem::find(bytes, wanted).is_some())
    }

    /// Whether the row of a message in the list matches.
    pub(crate) fn matches_row(&self, row: &Row) -> bool {
        const CELLS: [Cell; 7] =
            [Cell::Client, Cell::ClientId, Cell::Broker, Cell::Api, Cell::Errors, Cell::Summary, Cell::Notes];
        let Some(regex) = self.regex() else { return false };
        CELLS.iter().any(|cell| regex.is_match(row.get(*cell).as_bytes()))
    }

    /// Finds the next match after `from`, or the previous one before it. Without `from`, the search starts at the first
    /// or last node. The result is meaningless if `cancelled` is set meanwhile.
    pub(crate) fn find(
        &self,
        message: &DecodedMessage<'_>,
        from: Option<Spot>,
        forward: bool,
        cancelled: &AtomicBool,
    ) -> Option<Match> {
        let is_cancelled = || cancelled.load(Ordering::Relaxed);
        let count = message.tree.nodes().len() as u32;
        let mut nodes = match from {
            None => 0..count,
            Some(from) if forward => from.node + 1..count,
            Some(from) => 0..from.node,
        };
        let node = if let Some(regex) = self.regex() {
            let is_match = |node: &u32| is_cancelled() || matches(regex, message, *node);
            if forward { nodes.find(is_match) } else { nodes.rfind(is_match) }
        } else if matches!(self, Self::Correlation(_)) {
            nodes.find(|node| message.name(*node).eq_ignore_ascii_case("correlation_id"))
        } else {
            None
        };
        let spot = |found: &Match| found.spot(message);
        let is_ahead =
            |found: &Match| from.is_none_or(|from| if forward { spot(found) > from } else { spot(found) < from });
        let in_bytes = self.bytes().into_iter().flat_map(|wanted| occurrences(wanted, message));
        let in_bytes = in_bytes.take_while(|_| !is_cancelled()).filter(is_ahead);
        let candidates = in_bytes.chain(node.map(|node| Match { node, bytes: None }));
        if forward { candidates.min_by_key(spot) } else { candidates.max_by_key(spot) }
    }
}

/// All places with these bytes, except those that overlap a secret.
fn occurrences<'a>(wanted: &'a [u8], message: &'a DecodedMessage<'_>) -> impl Iterator<Item = Match> + 'a {
    let len = wanted.len() as u32;
    let in_buffer = move |buffer: u32| {
        let starts = memchr::memmem::find_iter(message.buffer(buffer), wanted);
        starts.map(move |start| Span { buffer, start: start as u32, len })
    };
    (0..message.buffers())
        .flat_map(in_buffer)
        .filter(|span| !message.overlaps_secret(span.buffer, span.start, span.len))
        .filter_map(|span| Some(Match { node: message.node_at(span.buffer, span.start)?, bytes: Some(span) }))
}

/// Whether a node's name or value matches; for the root also the comments.
fn matches(regex: &Regex, message: &DecodedMessage<'_>, node: u32) -> bool {
    let line = TreeFormatter { is_brief: true, ..message.describer() }.line(node as usize);
    let is_match = |text: &str| regex.is_match(text.as_bytes());
    is_match(&line.name)
        || is_match(&line.value)
        || message.element_name(node).is_some_and(|name| is_match(&name))
        || node == 0 && message.comments.iter().any(|comment| is_match(&one_line(comment)))
        // The line only has the beginning of a long value.
        || matches!(message.kind(node), Some(NodeKind::Value(_))) && regex.is_match(message.bytes(node))
}

fn parse_bytes(digits: &str) -> Option<Vec<u8>> {
    let digits: Vec<u8> = digits.bytes().filter(|byte| !matches!(byte, b' ' | b':' | b'_')).collect();
    let (pairs, rest) = digits.as_chunks::<2>();
    let byte = |pair: &[u8; 2]| u8::from_str_radix(std::str::from_utf8(pair).ok()?, 16).ok();
    let bytes: Option<Vec<u8>> = pairs.iter().map(byte).collect();
    bytes.filter(|bytes| !bytes.is_empty() && rest.is_empty())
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
        assert!(matches!(Pattern::parse("0x00 ff", false), Ok(Pattern::Bytes(bytes)) if bytes == [0, 0xff]));
        assert!(Pattern::parse("0x0", false).unwrap_err().contains("hex"));
        assert!(Pattern::parse("/(/", false).unwrap_err().contains("unclosed"));
        for (pattern, matching, other) in [("a.b", "xA.By", "axb"), ("A.b", "A.b", "a.b"), ("/^a.b$/", "axb", "xaxb")] {
            let Ok(Pattern::Text(regex)) = Pattern::parse(pattern, false) else { panic!("{pattern}") };
            assert!(regex.is_match(matching.as_bytes()) && !regex.is_match(other.as_bytes()), "{pattern}");
        }
    }
}
