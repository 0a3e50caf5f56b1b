//! Search patterns: text, bytes or a regular expression.

use std::sync::atomic::{AtomicBool, Ordering};

use kafkascope_base::text::one_line;
use kafkascope_protocol::dissect::NodeKind;
use kafkascope_protocol::render::tree_formatter::TreeFormatter;
use kafkascope_query::row::{Cell, Row};
use kafkascope_report::message::decoded::DecodedMessage;
use kafkascope_traffic::conversation::Message;
use regex::bytes::{Regex, RegexBuilder};

/// Something to find in a message.
#[derive(Debug, Clone)]
pub(crate) enum Pattern {
    /// Text in names, values and comments.
    Text(Regex),
    /// Bytes in the frame or in decompressed data.
    Bytes(Vec<u8>),
    /// A correlation id.
    Correlation(i32),
}

impl Pattern {
    /// Parses `0x00ff` as bytes, `/…/` as a regular expression, and anything else as text. Text without capitals is
    /// matched in any case.
    ///
    /// # Errors
    /// Why the pattern is invalid, as a sentence.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        if let Some(digits) = text.strip_prefix("0x") {
            return parse_bytes(digits).map(Self::Bytes).ok_or_else(|| format!("{text} isn't a sequence of hex bytes"));
        }
        let expression = text.strip_prefix('/').map(|rest| rest.strip_suffix('/').unwrap_or(rest));
        let ignore_case = expression.is_none() && !text.chars().any(char::is_uppercase);
        let source = expression.map_or_else(|| regex::escape(text), str::to_owned);
        let mut builder = RegexBuilder::new(&source);
        builder.case_insensitive(ignore_case).size_limit(1 << 20);
        builder.build().map(Self::Text).map_err(|error| {
            let error = error.to_string();
            let reason = error.lines().last().unwrap_or_default();
            format!("/{source}/: {}", reason.trim_start_matches("error: "))
        })
    }

    /// Whether a message can contain the pattern, as far as that is known without decoding it.
    pub(crate) fn may_match(&self, message: &Message<'_, '_>) -> bool {
        if let Self::Correlation(id) = self { message.correlation() == Some(*id) } else { true }
    }

    /// Whether a text or some bytes contain it.
    pub(crate) fn is_in(&self, bytes: &[u8]) -> bool {
        match self {
            Self::Text(regex) => regex.is_match(bytes),
            Self::Bytes(wanted) => memchr::memmem::find(bytes, wanted).is_some(),
            Self::Correlation(_) => false,
        }
    }

    /// Whether the row of a message in the list matches.
    pub(crate) fn matches_row(&self, row: &Row) -> bool {
        const CELLS: [Cell; 7] =
            [Cell::Client, Cell::ClientId, Cell::Broker, Cell::Api, Cell::Errors, Cell::Summary, Cell::Notes];
        let Self::Text(regex) = self else { return false };
        CELLS.iter().any(|cell| regex.is_match(row.get(*cell).as_bytes()))
    }

    /// Finds the next matching node after `from`, or the previous one before it. Without `from`, the search starts at
    /// the first or last node. The result is meaningless if `cancelled` is set meanwhile.
    pub(crate) fn find(
        &self,
        message: &DecodedMessage<'_>,
        from: Option<u32>,
        forward: bool,
        cancelled: &AtomicBool,
    ) -> Option<u32> {
        let is_cancelled = || cancelled.load(Ordering::Relaxed);
        let count = message.tree.nodes().len() as u32;
        let mut range = if forward { from.map_or(0, |from| from + 1)..count } else { 0..from.unwrap_or(count) };
        match self {
            Self::Text(regex) => {
                let is_match = |node: &u32| is_cancelled() || matches(regex, message, *node);
                if forward { range.find(is_match) } else { range.rfind(is_match) }
            }
            Self::Bytes(bytes) => {
                let finder = memchr::memmem::Finder::new(bytes);
                let mut nodes: Vec<u32> = Vec::new();
                for buffer in 0..message.buffers() {
                    let offsets = finder.find_iter(message.buffer(buffer)).take_while(|_| !is_cancelled());
                    let visible = offsets.filter(|at| !message.overlaps_secret(buffer, *at as u32, bytes.len() as u32));
                    nodes.extend(visible.filter_map(|at| message.node_at(buffer, at as u32)));
                }
                let nodes = nodes.into_iter().filter(|node| range.contains(node));
                if forward { nodes.min() } else { nodes.max() }
            }
            Self::Correlation(_) => {
                let is_id = |node: &u32| message.name(*node).eq_ignore_ascii_case("correlation_id");
                range.find(is_id)
            }
        }
    }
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
    fn parses_patterns() {
        assert!(matches!(Pattern::parse("0x00 ff"), Ok(Pattern::Bytes(bytes)) if bytes == [0, 0xff]));
        assert!(Pattern::parse("0x0").unwrap_err().contains("hex"));
        assert!(Pattern::parse("/(/").unwrap_err().contains("unclosed"));
        for (pattern, matching, other) in [("a.b", "xA.By", "axb"), ("A.b", "A.b", "a.b"), ("/^a.b$/", "axb", "xaxb")] {
            let Ok(Pattern::Text(regex)) = Pattern::parse(pattern) else { panic!("{pattern}") };
            assert!(regex.is_match(matching.as_bytes()) && !regex.is_match(other.as_bytes()), "{pattern}");
        }
    }
}
