//! The text of a value for reading: escaped, with indented JSON, and with the position of each part in the original
//! bytes.

use kafkascope_base::json_syntax::string_length;
use kafkascope_base::text::is_unsafe;
use kafkascope_inspect::node_path::Segment;
use serde::de::IgnoredAny;

/// A text and where it comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ValueText {
    pub(crate) text: String,
    pub(crate) is_json: bool,
    /// Offsets in the text and in the bytes, in order. Between two of them, both advance alike.
    marks: Vec<(usize, usize)>,
    /// The tokens of JSON, each with the offset in the text at which it ends.
    tokens: Vec<(usize, Token)>,
}

/// The kinds of tokens in JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Token {
    Key,
    String,
    /// A number, `true`, `false` or `null`.
    Literal,
    Punctuation,
}

/// Deeper JSON isn't indented further, so that the text can't grow much.
const MAX_INDENT: usize = 24;

impl ValueText {
    /// Formats bytes. `None` if they aren't text.
    pub(crate) fn new(content: &[u8]) -> Option<Self> {
        // JSON with a schema id, as written by serializers for schema registries.
        let prefix = if matches!(content, [0, _, _, _, _, b'{' | b'[', ..]) { 5 } else { 0 };
        let source = std::str::from_utf8(content.get(prefix..)?).ok()?;
        if source.contains('\0') {
            return None;
        }
        let is_json = source.trim_start().starts_with(['{', '[']) && serde_json::from_str::<IgnoredAny>(source).is_ok();
        let mut text =
            Self { text: String::with_capacity(source.len()), is_json, marks: Vec::new(), tokens: Vec::new() };
        if is_json {
            text.add_json(source, prefix);
        } else {
            text.add(source, prefix);
        }
        Some(text)
    }

    /// The offset in the bytes of an offset in the text.
    pub(crate) fn source(&self, at: usize) -> usize {
        let next = self.marks.partition_point(|(text, _)| *text <= at);
        let (text, source) = next.checked_sub(1).and_then(|mark| self.marks.get(mark)).copied().unwrap_or_default();
        let end = self.marks.get(next).map_or(usize::MAX, |(_, source)| *source);
        (source + (at - text)).min(end)
    }

    /// The offset in the text of an offset in the bytes.
    pub(crate) fn target(&self, at: usize) -> usize {
        let next = self.marks.partition_point(|(_, source)| *source <= at);
        let (text, source) = next.checked_sub(1).and_then(|mark| self.marks.get(mark)).copied().unwrap_or_default();
        let end = self.marks.get(next).map_or(self.text.len(), |(text, _)| *text);
        (text + (at - source.min(at))).min(end)
    }

    /// The token at an offset in the text, and where it ends. `None` unless the text is JSON.
    pub(crate) fn token_at(&self, at: usize) -> Option<(usize, Token)> {
        self.tokens.get(self.tokens.partition_point(|(end, _)| *end <= at)).copied()
    }

    /// Adds text that starts at an offset in the bytes.
    fn add(&mut self, source: &str, start: usize) {
        self.marks.push((self.text.len(), start));
        let mut rest = source;
        while let Some(at) = rest.find(|letter| letter != '\n' && is_unsafe(letter)) {
            let (before, after) = rest.split_at(at);
            self.text.push_str(before);
            let mut letters = after.chars();
            let Some(letter) = letters.next() else { break };
            rest = letters.as_str();
            match letter {
                '\t' => self.text.push_str("    "),
                '\r' if rest.starts_with('\n') => {}
                _ => self.text.extend(letter.escape_default()),
            }
            self.marks.push((self.text.len(), start + source.len() - rest.len()));
        }
        self.text.push_str(rest);
    }

    /// Adds valid JSON with one member or element per line.
    fn add_json(&mut self, source: &str, start: usize) {
        let mut depth = 0_usize;
        let mut rest = source.trim_start();
        while let Some(first) = rest.chars().next() {
            let (token, after) = split_token(rest);
            let at = start + source.len() - rest.len();
            rest = after.trim_start();
            if matches!(first, '}' | ']') {
                depth = depth.saturating_sub(1);
                // Empty ones stay in one line.
                if !self.text.ends_with(['{', '[']) {
                    self.start_line(depth);
                }
            }
            self.add(token, at);
            let kind = match first {
                '"' if rest.starts_with(':') => Token::Key,
                '"' => Token::String,
                '{' | '}' | '[' | ']' | ',' | ':' => Token::Punctuation,
                _ => Token::Literal,
            };
            self.tokens.push((self.text.len(), kind));
            match first {
                '{' | '[' => {
                    depth += 1;
                    if !rest.starts_with(['}', ']']) {
                        self.start_line(depth);
                    }
                }
                ',' => self.start_line(depth),
                ':' => self.text.push(' '),
                _ => {}
            }
        }
    }

    fn start_line(&mut self, depth: usize) {
        self.text.push('\n');
        self.text.extend(std::iter::repeat_n("  ", depth.min(MAX_INDENT)));
    }
}

/// The path of the member or element at an offset in valid JSON. Brackets belong to their object or array.
pub(crate) fn json_path(json: &str, at: usize) -> Vec<Segment> {
    // `None` in an object before the next key.
    let mut path: Vec<Option<Segment>> = Vec::new();
    let mut rest = json.trim_start();
    while !rest.is_empty() && json.len() - rest.len() <= at {
        let (token, after) = split_token(rest);
        rest = after.trim_start();
        match (token, path.last_mut()) {
            ("{" | "[", _) if json.len() - rest.len() > at => {}
            ("{", _) => path.push(None),
            ("[", _) => path.push(Some(Segment::Index(0))),
            ("}" | "]", _) => drop(path.pop()),
            (",", Some(Some(Segment::Index(index)))) => *index += 1,
            (",", Some(key)) => *key = None,
            (_, Some(key @ None)) => *key = serde_json::from_str(token).ok().map(Segment::Key),
            _ => {}
        }
    }
    path.into_iter().flatten().collect()
}

/// Splits off the first token of JSON.
fn split_token(json: &str) -> (&str, &str) {
    let length = match json.as_bytes().first() {
        Some(b'"') => string_length(json),
        Some(b'{' | b'[' | b'}' | b']' | b',' | b':') => 1,
        _ => json.find([',', '}', ']', ' ', '\n', '\r', '\t']).unwrap_or(json.len()),
    };
    json.split_at_checked(length).unwrap_or((json, ""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indents_json() {
        let source = br#" {"a\"}":[1,-2.50e1 , {}],"b" : {"c":null , "d":[ ]}, "e":"\u0041"}"#;
        let text = ValueText::new(source).unwrap();
        let expected = r#"{
  "a\"}": [
    1,
    -2.50e1,
    {}
  ],
  "b": {
    "c": null,
    "d": []
  },
  "e": "\u0041"
}"#;
        assert_eq!(text.text, expected);
        // Every token is found at its place, in both directions.
        for token in ["-2.50e1", "null", r#""e""#, r#""\u0041""#, "1,"] {
            let at = source.windows(token.len()).position(|window| window == token.as_bytes()).unwrap();
            let shown = expected.find(token).unwrap();
            assert_eq!((text.source(shown), text.target(at)), (at, shown), "{token}");
        }
    }

    #[test]
    fn finds_the_path_of_an_offset() {
        let json = r#"{"a,":[7,{"b":"]"},[8]],"c":{}}"#;
        let (key, index) = (|key: &str| Segment::Key(key.to_owned()), Segment::Index);
        for (token, path) in [
            (r#"{"a"#, vec![]),
            (r#""a,""#, vec![key("a,")]),
            ("7", vec![key("a,"), index(0)]),
            (r#"{"b"#, vec![key("a,"), index(1)]),
            (r#"]"}"#, vec![key("a,"), index(1), key("b")]),
            ("8", vec![key("a,"), index(2), index(0)]),
            (r#"],"c"#, vec![key("a,")]),
            (r#""c""#, vec![key("c")]),
        ] {
            assert_eq!(json_path(json, json.find(token).unwrap()), path, "{token}");
        }
    }

    #[test]
    fn escapes_what_terminals_act_on() {
        let text = ValueText::new(b"a\tb\x1b[31m\r\nc\xe2\x80\xaed").unwrap();
        assert_eq!(text.text, "a    b\\u{1b}[31m\nc\\u{202e}d");
        assert_eq!(text.source(text.text.find("[31m").unwrap()), 4);
        assert_eq!(text.source(text.text.len() - 1), 14);
        assert_eq!(ValueText::new(b"\x08\xff"), None);
        assert_eq!(ValueText::new(b"\0\0\0\0\x07{\"a\":1}").unwrap().text, "{\n  \"a\": 1\n}");
    }

    #[test]
    fn deep_json_stays_small() {
        let deep = [vec![b'['; 100], b"1,".repeat(1000), b"1".to_vec(), vec![b']'; 100]].concat();
        let text = ValueText::new(&deep).unwrap();
        assert!(text.is_json && text.text.len() < deep.len() * (2 * MAX_INDENT + 2), "{}", text.text.len());
        // Too deep for the parser: left as it is.
        assert!(!ValueText::new(&vec![b'['; 1_000_000]).unwrap().is_json);
    }
}
