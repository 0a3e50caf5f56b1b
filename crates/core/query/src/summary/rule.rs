//! Parser for the rules in `data/summaries.tsv`. `data/README.md` describes the language.

use kafkascope_protocol::select::FieldPath;
use thiserror::Error;

/// The text about a message or element: pieces joined by commas.
#[derive(Debug, Default)]
pub(super) struct Rule {
    pub(super) pieces: Vec<Piece>,
}

/// Alternative texts. The first one whose placeholders are all filled is used.
pub(super) type Piece = Vec<Vec<Part>>;

/// A part of a text.
#[derive(Debug)]
pub(super) enum Part {
    /// Plain text.
    Literal(Box<str>),
    /// `<…>`: omitted if a placeholder in it is empty; the text around it stays.
    Optional(Vec<Part>),
    /// `{path/path as format if condition}`: the first field that isn't empty.
    Value { paths: Vec<FieldPath>, format: Format, condition: Condition },
    /// `{path: rule}`: the rule applied to each element.
    Each(FieldPath, Rule),
}

/// How a value is written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Format {
    /// Depends on the type. Codes are shown by name.
    Plain,
    /// `as count word/words`: the number of elements, or a number of things, summed up.
    Count { one: Box<str>, many: Box<str> },
    /// `as size`: a number of bytes, summed up.
    Size,
    /// `as ms`: milliseconds.
    Milliseconds,
    /// `as time`: milliseconds since 1970.
    Time,
    /// `as "text"`: this text instead of the value.
    Text(Box<str>),
    /// The start of the UUID in a member id. Set by [`Rule::shorten_members`].
    ShortMember,
}

/// Condition for using a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Condition {
    /// Not null and not empty.
    Any,
    /// `if null`.
    Null,
    /// `if empty`: an array without elements.
    Empty,
    /// `if true` or `if false`.
    Bool(bool),
    /// `if = N`.
    Equal(i64),
    /// `if != N`.
    Unequal(i64),
    /// `if > N`, or `if >= N` with N - 1.
    Above(i64),
}

/// A syntax error.
#[derive(Debug, Error)]
#[error("{what} at `{rest}`")]
pub(super) struct RuleError {
    what: &'static str,
    rest: String,
}

type Parsed<T> = Result<T, RuleError>;

/// Maximum nesting of blocks.
const MAX_DEPTH: u32 = 8;

impl Rule {
    /// Removes the pieces that show one of these fields of the message.
    pub(super) fn remove_pieces(&mut self, keys: &[&str]) {
        let is_key = |path: &FieldPath| matches!(&*path.keys, [key] if keys.contains(&&**key));
        let shows = |part: &Part| matches!(part, Part::Value { paths, .. } if paths.iter().any(is_key));
        self.pieces.retain(|piece| !piece.iter().flatten().any(shows));
    }

    /// Shortens the member ids that the pieces show, and returns whether there are any.
    pub(super) fn shorten_members(&mut self) -> bool {
        let mut is_found = false;
        for part in self.pieces.iter_mut().flatten().flatten() {
            if let Part::Value { paths, format, .. } = part
                && paths.iter().any(|path| path.keys.last().is_some_and(|key| matches!(&**key, "memberId" | "leader")))
            {
                (*format, is_found) = (Format::ShortMember, true);
            }
        }
        is_found
    }

    pub(super) fn parse(text: &str) -> Parsed<Self> {
        let mut parser = Parser { rest: text, depth: 0 };
        let rule = parser.rule()?;
        if parser.rest.is_empty() { Ok(rule) } else { parser.fail("unexpected text") }
    }
}

struct Parser<'t> {
    rest: &'t str,
    depth: u32,
}

impl<'t> Parser<'t> {
    fn rule(&mut self) -> Parsed<Rule> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return self.fail("too many nested blocks");
        }
        let mut pieces = Vec::new();
        loop {
            let mut piece = vec![self.parts()?];
            while self.eat(" ?? ") {
                piece.push(self.parts()?);
            }
            pieces.push(piece);
            if !self.eat(" | ") {
                break;
            }
        }
        self.depth -= 1;
        Ok(Rule { pieces })
    }

    fn parts(&mut self) -> Parsed<Vec<Part>> {
        let mut parts = Vec::new();
        loop {
            if self.eat("{") {
                parts.push(self.placeholder()?);
                self.expect("}", "expected a closing brace")?;
            } else if self.eat("<") {
                parts.push(Part::Optional(self.parts()?));
                self.expect(">", "expected a closing angle bracket")?;
            } else {
                let ends = [self.rest.find(['{', '}', '<', '>']), self.rest.find(" | "), self.rest.find(" ?? ")];
                let end = ends.into_iter().flatten().min().unwrap_or(self.rest.len());
                if end == 0 {
                    return Ok(parts);
                }
                parts.push(Part::Literal(self.take(end).into()));
            }
        }
    }

    fn placeholder(&mut self) -> Parsed<Part> {
        let path = self.path()?;
        if self.eat(": ") {
            return Ok(Part::Each(path, self.rule()?));
        }
        let mut paths = vec![path];
        while self.eat("/") {
            paths.push(self.path()?);
        }
        let format = if self.eat(" as ") { self.format()? } else { Format::Plain };
        let condition = if self.eat(" if ") { self.condition()? } else { Condition::Any };
        Ok(Part::Value { paths, format, condition })
    }

    fn path(&mut self) -> Parsed<FieldPath> {
        let Some((path, rest)) = FieldPath::parse(self.rest) else { return self.fail("expected a field name") };
        self.rest = rest;
        Ok(path)
    }

    fn format(&mut self) -> Parsed<Format> {
        if self.eat("\"") {
            let Some(end) = self.rest.find('"') else { return self.fail("expected a closing quote") };
            let text = self.take(end).into();
            self.expect("\"", "expected a closing quote")?;
            return Ok(Format::Text(text));
        }
        let end = [self.rest.find('}'), self.rest.find(" if ")].into_iter().flatten().min();
        let words = self.take(end.unwrap_or(self.rest.len()));
        match words {
            "size" => Ok(Format::Size),
            "ms" => Ok(Format::Milliseconds),
            "time" => Ok(Format::Time),
            _ => {
                let Some(unit) = words.strip_prefix("count ") else { return self.fail("unknown format") };
                let (one, many) = unit.split_once('/').unwrap_or((unit, ""));
                let many = if many.is_empty() { format!("{one}s") } else { many.to_owned() };
                Ok(Format::Count { one: one.into(), many: many.into() })
            }
        }
    }

    fn condition(&mut self) -> Parsed<Condition> {
        let words = self.take(self.rest.find('}').unwrap_or(self.rest.len()));
        let number = |text: &str| text.trim().parse::<i64>().ok();
        let condition = match words {
            "null" => Some(Condition::Null),
            "empty" => Some(Condition::Empty),
            "true" => Some(Condition::Bool(true)),
            "false" => Some(Condition::Bool(false)),
            _ => {
                let split = words.split_once(' ').and_then(|(sign, text)| Some((sign, number(text)?)));
                match split {
                    Some(("=", number)) => Some(Condition::Equal(number)),
                    Some(("!=", number)) => Some(Condition::Unequal(number)),
                    Some((">", number)) => Some(Condition::Above(number)),
                    Some((">=", number)) => Some(Condition::Above(number.saturating_sub(1))),
                    _ => None,
                }
            }
        };
        condition.map_or_else(|| self.fail("unknown condition"), Ok)
    }

    /// Takes bytes up to a character boundary.
    fn take(&mut self, length: usize) -> &'t str {
        let (taken, rest) = self.rest.split_at_checked(length).unwrap_or((self.rest, ""));
        self.rest = rest;
        taken
    }

    fn eat(&mut self, text: &str) -> bool {
        let rest = self.rest.strip_prefix(text);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn expect(&mut self, text: &str, what: &'static str) -> Parsed<()> {
        if self.eat(text) { Ok(()) } else { self.fail(what) }
    }

    fn fail<T>(&self, what: &'static str) -> Parsed<T> {
        Err(RuleError { what, rest: self.rest.to_owned() })
    }
}
