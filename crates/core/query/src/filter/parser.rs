//! The grammar of filters:
//!
//! ```text
//! any       = all { ("or" | "||") all }
//! all       = term { ["and" | "&&"] term }
//! term      = ("not" | "!") term | "(" any ")" | FIELD OPERATOR VALUE | FIELD ["not"] "in" set | WORD
//! set       = "{" VALUE [".." VALUE] { "," VALUE [".." VALUE] } "}"
//! ```
//!
//! Wireshark's `eq`, `ne`, `lt`, `le`, `gt`, `ge` and `~` work with all fields. An address with a port, such as
//! `10.0.0.7:9092`, is a condition by itself.

mod names;
mod values;

use std::mem;
use std::net::SocketAddr;
use std::ops::Range;

use kafkascope_base::text::is_unsafe;
use kafkascope_protocol::protocol::Side;
use nom::branch::alt;
use nom::bytes::complete::{escaped_transform, is_not, tag, take_till, take_while1};
use nom::character::complete::{char, one_of};
use nom::combinator::{map, opt, success, value};
use nom::sequence::delimited;
use nom::{IResult, Parser as _};

use super::binding::Binding;
use super::field::wireshark::{self, Kind};
use super::field::{self, Field, FieldType, WiresharkField, paths};
use super::value::{NULL, Names, Pattern, Value, convert};
use super::wireshark::hints;
use super::words::{self, After, is_lookalike};
use super::{
    Condition, ConditionSet, Expression, Filter, FilterError, MAX_CONDITIONS, Operator, RowKind, Source, lookup, near,
};

/// Characters that end a word, apart from spaces.
pub const SPECIAL: &str = "(){},\"'=<>!&|";
/// Quotes of word processors, chats and Markdown. Any of a group closes the others: their order differs by language.
const OTHER_QUOTES: [&str; 4] = ["“”„", "‘’‚", "«»", "`"];
/// Maximum depth of parentheses and negations.
const MAX_DEPTH: usize = 32;

#[derive(Debug, Clone, PartialEq)]
enum Token<'t> {
    Open,
    Close,
    OpenSet,
    CloseSet,
    Comma,
    And,
    Or,
    Not,
    Compare(Comparison),
    Word(&'t str),
    Quoted(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Comparison {
    Is(Operator),
    IsNot(Operator),
    In,
    NotIn,
}

impl Token<'_> {
    /// The text of a value.
    fn text(&self) -> Option<&str> {
        match self {
            Self::Word(word) => Some(word),
            Self::Quoted(text) => Some(text),
            _ => None,
        }
    }

    /// The comparison that the token stands for after a field. Elsewhere, Wireshark's `eq` and `lt` are plain words.
    fn comparison(&self) -> Option<Comparison> {
        Some(match self {
            Self::Compare(comparison) => *comparison,
            Self::Word("eq" | "any_eq") => Comparison::Is(Operator::Equal),
            Self::Word("ne" | "all_ne") => Comparison::IsNot(Operator::Equal),
            Self::Word("lt") => Comparison::Is(Operator::Less),
            Self::Word("le") => Comparison::Is(Operator::LessOrEqual),
            Self::Word("gt") => Comparison::Is(Operator::Greater),
            Self::Word("ge") => Comparison::Is(Operator::GreaterOrEqual),
            Self::Word("~") => Comparison::Is(Operator::Matches),
            _ => return None,
        })
    }
}

pub(super) fn parse(text: &str, names: Names<'_>, rows: RowKind) -> Result<Filter, FilterError> {
    let Names { catalog, zone } = names;
    let tokens = tokens(text)?;
    // cmd.exe passes single quotes on, and other quotes get into settings of services.
    if let [(Token::Quoted(inner), _)] = tokens.as_slice()
        && has_comparison(inner, rows)
    {
        return parse(inner, names, rows);
    }
    let mut parser = Parser {
        text,
        tokens,
        next: 0,
        conditions: Vec::new(),
        names,
        depth: 0,
        after: After::Other,
        searched: Vec::new(),
        notes: Vec::new(),
        near: Vec::new(),
        rows,
    };
    let expression = if parser.tokens.is_empty() { Expression::And(Vec::new()) } else { parser.any()? };
    if parser.peek().is_some() {
        return Err(parser.error("unexpected \")\"".to_owned()));
    }
    let mut filter = Filter {
        rows,
        refusal: None,
        text: text.into(),
        binding: Binding::new(&expression, &parser.conditions),
        expression,
        conditions: parser.conditions,
        in_contents: ConditionSet::EMPTY,
        beside_records: ConditionSet::EMPTY,
        only_in_responses: ConditionSet::EMPTY,
        only_in_requests: ConditionSet::EMPTY,
        inheritable: ConditionSet::EMPTY,
        ambiguous: ConditionSet::EMPTY,
        near: parser.near,
        searched: parser.searched,
        notes: parser.notes,
        omissions: None,
        zone: zone.clone(),
    };
    filter.in_contents = filter.select(|condition| condition.field.is_in_contents(catalog));
    filter.beside_records = filter.select(|condition| match &condition.field {
        Field::Path(path) => !filter.in_contents.is_empty() && paths::is_beside_records(path, catalog),
        _ => false,
    });
    filter.only_in_responses =
        filter.select(|condition| condition.field.is_only_in_responses(catalog)).without(filter.in_contents);
    filter.only_in_requests = filter.select(|condition| condition.field.is_only_in(Side::Request));
    filter.inheritable = filter.select(|condition| condition.field.is_in_body()).without(filter.only_in_responses);
    filter.ambiguous =
        filter.select(|condition| matches!(&condition.field, Field::Path(path) if paths::is_ambiguous(path, catalog)));
    Ok(filter)
}

/// Whether a text compares a field, so that it is a filter itself.
fn has_comparison(text: &str, rows: RowKind) -> bool {
    tokens(text).unwrap_or_default().array_windows().any(|[(name, _), (operator, _)]| {
        let is_field = |name: &str| {
            field::find_alone(rows, name).is_some() || wireshark::find(name).is_some() || name.starts_with("records.")
        };
        matches!((name, operator), (Token::Word(name), Token::Compare(_)) if is_field(name))
    }) && text.contains(['=', '<', '>', '{', '≠', '≤', '≥'])
}

/// Splits a filter into tokens with their places.
fn tokens(text: &str) -> Result<Vec<(Token<'_>, Range<usize>)>, FilterError> {
    let (mut tokens, mut rest) = (Vec::new(), text.trim_start());
    while !rest.is_empty() {
        let start = text.len() - rest.len();
        if let Some(symbol) = ["===", "!==", "<>"].into_iter().find(|symbol| rest.starts_with(symbol))
            && let Some(message) = hints::operator(symbol)
        {
            return Err(FilterError { text: text.into(), message, at: start..start + symbol.len() });
        }
        let Ok((after, token)) = token(rest) else {
            let first = rest.chars().next().unwrap_or_default();
            let message = match first {
                _ if is_quote(first) => "missing closing quote".to_owned(),
                '&' => hints::operator("&").unwrap_or_default(),
                _ if first.is_ascii_graphic() => "unexpected character".to_owned(),
                _ => format!("unexpected character U+{:04X}; type it again, or quote it", u32::from(first)),
            };
            return Err(FilterError { text: text.into(), message, at: start..start + first.len_utf8() });
        };
        let end = text.len() - after.len();
        match (tokens.last_mut(), token) {
            (Some((last @ Token::Not, Range { end: last_end, .. })), Token::Compare(Comparison::In)) => {
                (*last, *last_end) = (Token::Compare(Comparison::NotIn), end);
            }
            (_, token) => tokens.push((token, start..end)),
        }
        rest = after.trim_start();
    }
    Ok(tokens)
}

fn token(text: &str) -> IResult<&str, Token<'_>> {
    let is = |operator| Token::Compare(Comparison::Is(operator));
    let is_not = |operator| Token::Compare(Comparison::IsNot(operator));
    alt((
        value(Token::And, tag("&&")),
        value(Token::Or, tag("||")),
        value(is_not(Operator::Equal), alt((tag("!="), tag("≠")))),
        value(is_not(Operator::Matches), tag("!~")),
        value(is(Operator::Matches), tag("=~")),
        value(is(Operator::Equal), alt((tag("=="), tag("=")))),
        value(is(Operator::LessOrEqual), alt((tag("<="), tag("≤")))),
        value(is(Operator::GreaterOrEqual), alt((tag(">="), tag("≥")))),
        value(is(Operator::Less), tag("<")),
        value(is(Operator::Greater), tag(">")),
        value(Token::Not, char('!')),
        value(Token::Open, char('(')),
        value(Token::Close, char(')')),
        value(Token::OpenSet, char('{')),
        value(Token::CloseSet, char('}')),
        value(Token::Comma, char(',')),
        map(alt((quoted('"', "\\\""), quoted('\'', "\\'"))), Token::Quoted),
        map(delimited(tag("r\""), take_till(|c| c == '"'), char('"')), |raw: &str| Token::Quoted(raw.to_owned())),
        map(alt(OTHER_QUOTES.map(verbatim)), |text| Token::Quoted(text.to_owned())),
        map(take_while1(|c: char| !(c.is_whitespace() || SPECIAL.contains(c) || is_quote(c) || is_lookalike(c))), word),
    ))
    .parse(text)
}

fn is_quote(character: char) -> bool {
    matches!(character, '"' | '\'') || OTHER_QUOTES.iter().any(|quotes| quotes.contains(character))
}

fn verbatim<'t>(
    quotes: &'static str,
) -> impl nom::Parser<&'t str, Output = &'t str, Error = nom::error::Error<&'t str>> {
    delimited(one_of(quotes), take_till(move |character| quotes.contains(character)), one_of(quotes))
}

fn quoted<'t>(
    quote: char,
    special: &'static str,
) -> impl nom::Parser<&'t str, Output = String, Error = nom::error::Error<&'t str>> {
    // Other backslashes stay, for regular expressions.
    let content = opt(escaped_transform(is_not(special), '\\', alt((one_of(special), success('\\')))));
    map(delimited(char(quote), content, char(quote)), Option::unwrap_or_default)
}

fn word(word: &str) -> Token<'_> {
    match word.to_ascii_lowercase().as_str() {
        "and" => Token::And,
        "or" => Token::Or,
        "not" => Token::Not,
        "in" => Token::Compare(Comparison::In),
        "contains" => Token::Compare(Comparison::Is(Operator::Contains)),
        "matches" => Token::Compare(Comparison::Is(Operator::Matches)),
        _ => Token::Word(word),
    }
}

/// Writes a text as a value in a filter, with quotes if it needs them.
pub fn literal(text: &str) -> String {
    if matches!(token(text), Ok(("", Token::Word(_))))
        && !text.starts_with('~')
        && !text.contains('\\')
        && !text.contains("..")
        && text != NULL
    {
        text.to_owned()
    } else {
        quote(text)
    }
}

pub fn quote(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

/// Maximum length of texts in a filter that the user didn't type.
const MAX_TEXT: usize = 60;

/// Converts a text from a capture to a value in a filter, without quotes. Characters that can't be typed, and the end
/// of a long text, are replaced by `*`.
pub fn pattern_of(content: &[u8]) -> String {
    let mut text = String::new();
    let start = content.get(..4 * MAX_TEXT).unwrap_or(content);
    for (position, character) in String::from_utf8_lossy(start).chars().take(MAX_TEXT + 1).enumerate() {
        if position < MAX_TEXT && !is_unsafe(character) && character != char::REPLACEMENT_CHARACTER {
            text.push(character);
        } else if !text.ends_with('*') {
            text.push('*');
        }
    }
    text
}

struct Parser<'t> {
    text: &'t str,
    tokens: Vec<(Token<'t>, Range<usize>)>,
    next: usize,
    conditions: Vec<Condition>,
    names: Names<'t>,
    depth: usize,
    /// What the next term follows.
    after: After<'t>,
    searched: Vec<String>,
    notes: Vec<String>,
    near: Vec<(Range<usize>, String)>,
    rows: RowKind,
}

impl<'t> Parser<'t> {
    fn peek(&self) -> Option<&Token<'t>> {
        self.tokens.get(self.next).map(|(token, _)| token)
    }

    /// Consumes a token if it is next.
    fn accept(&mut self, token: &Token<'_>) -> bool {
        let is_next = self.peek() == Some(token);
        self.next += usize::from(is_next);
        is_next
    }

    fn place(&self, token: usize) -> Range<usize> {
        self.tokens.get(token).map_or(self.text.len()..self.text.len(), |(_, place)| place.clone())
    }

    /// An error at the next token.
    fn error(&self, message: String) -> FilterError {
        self.error_at(self.place(self.next), message)
    }

    fn error_at(&self, at: Range<usize>, message: String) -> FilterError {
        FilterError { text: self.text.into(), message, at }
    }

    fn any(&mut self) -> Result<Expression, FilterError> {
        let mut operands = vec![self.all()?];
        while self.accept(&Token::Or) {
            self.after = if let After::Value(name) = self.after { After::Alternative(name) } else { After::Other };
            operands.push(self.all()?);
        }
        Ok(joined(operands, Expression::Or))
    }

    fn all(&mut self) -> Result<Expression, FilterError> {
        let mut operands = vec![self.term()?];
        loop {
            let has_operator = self.accept(&Token::And);
            if !has_operator && matches!(self.peek(), None | Some(Token::Or | Token::Close)) {
                return Ok(joined(operands, Expression::And));
            }
            if has_operator {
                self.after = After::Other;
            }
            operands.push(self.term()?);
        }
    }

    fn term(&mut self) -> Result<Expression, FilterError> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(self.error("too many nested parentheses".to_owned()));
        }
        let place = self.place(self.next);
        let Some((token, _)) = self.tokens.get(self.next).cloned() else {
            return Err(self.error("expected a condition".to_owned()));
        };
        self.next += 1;
        let expression = match token {
            Token::Not => {
                // `topic not orders` is still about the topic.
                if !matches!(self.after, After::Field(_)) {
                    self.after = After::Other;
                }
                Expression::Not(Box::new(self.term()?))
            }
            Token::Open => {
                let inner = self.any()?;
                if !self.accept(&Token::Close) {
                    return Err(self.error_at(place, "missing closing parenthesis".to_owned()));
                }
                self.after = After::Other;
                inner
            }
            Token::Word("-") if matches!(self.peek(), Some(Token::Quoted(_))) => {
                Expression::Not(Box::new(self.term()?))
            }
            Token::Word("any") if self.is_before_wireshark_field() => self.term()?,
            Token::Word(word) if let Some(problem) = hints::operator(word).filter(|_| self.is_operator(word)) => {
                return Err(self.error_at(place, problem));
            }
            Token::Word(word) if let Some(problem) = self.foreign_pattern(word) => {
                return Err(self.error_at(place, problem));
            }
            Token::Word(word) => match self.peek().and_then(Token::comparison) {
                Some(comparison) => {
                    self.next += 1;
                    self.named_comparison(word, place, comparison)?
                }
                _ => self.bare_word(word, place)?,
            },
            Token::Quoted(text) => {
                if let Some(problem) = words::misplaced(mem::replace(&mut self.after, After::Other)) {
                    return Err(self.error_at(place, problem));
                }
                // The shell may have been expected to remove them.
                if self.tokens.len() == 1 && !self.text.trim_start().starts_with('"') {
                    self.searched.push(text.clone());
                }
                self.line(&text, place)?
            }
            Token::Comma if let Some(condition) = self.list_as_set() => {
                return Err(self.error_at(place, format!("for several values, write {condition}")));
            }
            _ => return Err(self.error_at(place, "expected a condition".to_owned())),
        };
        self.depth -= 1;
        Ok(expression)
    }

    /// The condition with a set, if the comma that was just read is the first in a list such as `topic=a,b`.
    fn list_as_set(&self) -> Option<String> {
        let (before, mut rest) = self.tokens.split_at_checked(self.next - 1)?;
        let [.., (Token::Word(name), _), (operator, _), (_, first)] = before else { return None };
        let operator = match operator.comparison()? {
            Comparison::Is(Operator::Equal) => "in",
            Comparison::IsNot(Operator::Equal) => "not in",
            _ => return None,
        };
        let mut values = vec![self.text.get(first.clone())?];
        while let [(Token::Comma, _), (Token::Word(_) | Token::Quoted(_), place), later @ ..] = rest {
            // In `topic=a, partition=1`, the comma stands for `and`.
            if later.first().is_some_and(|(next, _)| next.comparison().is_some()) {
                break;
            }
            values.push(self.text.get(place.clone())?);
            rest = later;
        }
        (values.len() > 1).then(|| format!("{name} {operator} {{{}}}", values.join(", ")))
    }

    fn is_before_wireshark_field(&self) -> bool {
        matches!(self.peek(), Some(Token::Word(name)) if name.contains('.') && wireshark::find(name).is_some())
    }

    /// Whether the word that was just read is used as one of Wireshark's operators or functions, not as text.
    fn is_operator(&self, word: &str) -> bool {
        let is_call = matches!(self.tokens.get(self.next..), Some([(Token::Open, _), _, (Token::Close, _), (next, _), ..])
            if next.comparison().is_some());
        is_call
            || matches!(self.after, After::Field(_)) && word.contains('_')
            || matches!(word, "all" | "xor" | "^^") && self.is_before_wireshark_field()
    }

    /// The error for the word that was just read, if it stands between a field and a pattern, as `like` does in SQL.
    fn foreign_pattern(&self, word: &str) -> Option<String> {
        let (field, is_negated) = match (self.after, self.tokens.get(..self.next)?) {
            (After::Field(field), [.., (before, _), _]) => (field, *before == Token::Not),
            _ => return None,
        };
        words::pattern_operator(field, word, self.peek_text()?, is_negated)
    }

    fn note(&mut self, note: String) {
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// Points out where Wireshark's meaning leaves out messages that users expect.
    fn note_pitfall(&mut self, field: &WiresharkField, comparison: Comparison) {
        let pitfall = match field.own {
            Some(Field::Error) if comparison == Comparison::IsNot(Operator::Equal) => {
                "!= only matches if all codes of a message differ; for any error, use `error`"
            }
            Some(Field::Topic) => "doesn't match topics that are sent by id; `topic` does",
            Some(Field::ClientId) => "only matches requests; `client_id` includes their responses",
            _ => return,
        };
        self.note(format!("as in Wireshark, {} {pitfall}", field.name));
    }

    /// A condition after its field and operator.
    fn comparison(
        &mut self,
        name: &'t str,
        place: Range<usize>,
        comparison: Comparison,
    ) -> Result<Expression, FilterError> {
        let field = match wireshark::find(name) {
            Some(foreign) => {
                self.note_pitfall(foreign, comparison);
                (foreign.field(), foreign.ty)
            }
            None => lookup::field(self.rows, name, self.names.catalog)
                .map_err(|error| self.error_at(place.clone(), error.into()))?,
        };
        self.comparison_of(name, field, place, comparison)
    }

    /// Like [`Parser::comparison`], once it is known which field the name means.
    fn comparison_of(
        &mut self,
        name: &'t str,
        (field, ty): (Field, FieldType),
        place: Range<usize>,
        comparison: Comparison,
    ) -> Result<Expression, FilterError> {
        let foreign = wireshark::find(name);
        if let Some(note) = near::note_on_name(name) {
            self.note(note);
        }
        if ty == FieldType::Flag && comparison == Comparison::Is(Operator::Greater) && self.accept(&Token::Word("0")) {
            return self.condition(Condition { field, operator: Operator::Exists, values: Vec::new() }, place);
        }
        let operator = if let Comparison::Is(operator) | Comparison::IsNot(operator) = comparison {
            operator
        } else {
            Operator::Equal
        };
        if !foreign.map_or(ty.allows(operator), |foreign| foreign.allows(operator)) {
            let hint = match ty {
                FieldType::Address | FieldType::Host => "; use = with a network such as 10.0.0.0/8",
                FieldType::Text | FieldType::Topic => "; use contains or matches",
                _ => "",
            };
            return Err(self.error_at(self.place(self.next - 1), format!("{name} doesn't support this operator{hint}")));
        }
        let mut values = Vec::new();
        let mut is_negated = matches!(comparison, Comparison::IsNot(_) | Comparison::NotIn);
        let is_set = matches!(comparison, Comparison::In | Comparison::NotIn);
        self.after = if operator.is_ordering() { After::Other } else { After::Value(name) };
        if is_set && self.accept(&Token::OpenSet) {
            loop {
                match self.range(name, &field, ty)? {
                    Some(range) => values.extend(range),
                    None => values.extend(self.value(name, &field, ty, operator)?),
                }
                if self.accept(&Token::CloseSet) {
                    break;
                }
                // Older versions of Wireshark have no commas.
                if !self.accept(&Token::Comma) && (foreign.is_none() || self.peek().is_none()) {
                    return Err(self.error("expected , or }".to_owned()));
                }
            }
        } else if is_set {
            return Err(self.error("expected a set such as {orders, payments} or {1..5}".to_owned()));
        } else if ty == FieldType::Flag {
            match self.literal()?.to_ascii_lowercase().as_str() {
                "true" | "1" => {}
                // A flag of a row can also be null.
                "false" | "0" if field.source() == Source::Row => values.push(Value::Number(0)),
                "false" | "0" => is_negated = !is_negated,
                _ => return Err(self.error_at(self.place(self.next - 1), "expected true or false".to_owned())),
            }
        } else {
            let text = self.peek_text().unwrap_or_default().to_owned();
            values = self.value(name, &field, ty, operator)?;
            if !is_negated && foreign.is_none() {
                self.add_near(place.start, near::of_comparison(name, &field, operator, &text));
            }
        }
        let is_zero = |value: &Value| matches!(value, Value::Number(0));
        if field == Field::Error && operator == Operator::Equal && values.iter().any(is_zero) {
            if values.len() > 1 {
                return Err(self.error_at(place, "0 is not an error; add `or not error`".to_owned()));
            }
            // `error != 0` is the same as `error`.
            values.clear();
            is_negated = !is_negated;
        }
        let operator = match operator {
            _ if values.is_empty() => Operator::Exists,
            // Patterns for names were replaced by all codes that match.
            Operator::Contains | Operator::Matches if matches!(values.first(), Some(Value::Number(_))) => {
                Operator::Equal
            }
            _ => operator,
        };
        let condition = self.condition(Condition { field: field.clone(), operator, values }, place.clone())?;
        // In Wireshark, `!=` also says that the field is there. So does `not in`, except in versions as old as 4.0.
        let may_lack = |it: &WiresharkField| !matches!(it.kind, Kind::Time(_) | Kind::Packet | Kind::Port(_));
        let needs_presence = comparison == Comparison::IsNot(operator) || comparison == Comparison::NotIn;
        if needs_presence && foreign.is_some_and(may_lack) {
            let present = self.presence(field, place)?;
            return Ok(Expression::And(vec![present, Expression::Not(Box::new(condition))]));
        }
        Ok(if is_negated { Expression::Not(Box::new(condition)) } else { condition })
    }

    /// The condition that a message has a field. It counts only once towards the limit.
    fn presence(&mut self, field: Field, place: Range<usize>) -> Result<Expression, FilterError> {
        match self.conditions.iter().position(|it| it.field == field && it.operator == Operator::Exists) {
            Some(number) => Ok(Expression::Condition(number as u8)),
            None => self.condition(Condition { field, operator: Operator::Exists, values: Vec::new() }, place),
        }
    }

    /// The text of a value.
    fn literal(&mut self) -> Result<String, FilterError> {
        let Some(text) = self.peek_text().map(str::to_owned) else {
            return Err(self.error("expected a value; quote it if it has special characters".to_owned()));
        };
        self.next += 1;
        Ok(text)
    }

    fn peek_text(&self) -> Option<&str> {
        self.peek()?.text()
    }

    /// Keeps candidates for the condition that starts at a position, and has just been read.
    fn add_near(&mut self, start: usize, conditions: Vec<String>) {
        let place = start..self.place(self.next - 1).end;
        self.near.extend(conditions.into_iter().map(|condition| (place.clone(), condition)));
    }

    /// A word on its own: a field that is present, a direction, an API, or text.
    fn bare_word(&mut self, word: &'t str, place: Range<usize>) -> Result<Expression, FilterError> {
        if let Some(rest) = word.strip_prefix('-').filter(|rest| rest.starts_with(char::is_alphabetic)) {
            self.after = After::Other;
            return Ok(Expression::Not(Box::new(self.bare_word(rest, place)?)));
        }
        let (lower, after) = (word.to_lowercase(), mem::replace(&mut self.after, After::Other));
        let is = |field, number| Condition { field, operator: Operator::Equal, values: vec![Value::Number(number)] };
        let condition = match lower.as_str() {
            "request" | "requests" => is(Field::Side, 0),
            "response" | "responses" => is(Field::Side, 1),
            _ if words::matches_all(word) && !matches!(after, After::Field(_) | After::Alternative(_)) => {
                return Ok(Expression::And(Vec::new()));
            }
            _ if let Some(field) = wireshark::find(word)
                && (word.contains('.')
                    || word == lower && !matches!(after, After::Field(_) | After::Alternative(_))) =>
            {
                self.after = if field.ty == FieldType::Flag || field.kind == Kind::Error {
                    After::Flag
                } else {
                    After::Field(word)
                };
                return self.presence(field.field(), place);
            }
            "odd" => {
                let fields = [Field::Fault, Field::Gap, Field::Guessed, Field::Assumed];
                let flags = fields.map(|field| Condition { field, operator: Operator::Exists, values: Vec::new() });
                let flags = flags.into_iter().map(|flag| self.condition(flag, place.clone()));
                return flags.collect::<Result<_, _>>().map(Expression::Or);
            }
            // Lines leave out the addresses that both ends have in common.
            _ if word.parse::<SocketAddr>().is_ok() && !matches!(after, After::Field(_) | After::Alternative(_)) => {
                let values = convert(word, FieldType::Address, Operator::Equal, self.names);
                let values = values.map_err(|message| self.error_at(place.clone(), message))?;
                Condition { field: Field::Address, operator: Operator::Equal, values }
            }
            // Simple words such as `key` are more likely text.
            _ if word.contains(|letter: char| letter == '.' || letter.is_uppercase())
                && word.starts_with(|letter: char| !letter.is_uppercase())
                && field::find_alone(self.rows, word).is_none()
                && let Some(field) = lookup::path(word, self.names.catalog) =>
            {
                self.after = After::Field(word);
                Condition { field, operator: Operator::Exists, values: Vec::new() }
            }
            _ if let Some(expression) = self.bare_name(word, &place)? => return Ok(expression),
            _ => match self.names.catalog.api_by_name(word) {
                _ if let Some((name, _)) = word.split_once([':', '~'])
                    && field::find_alone(self.rows, name).is_some() =>
                {
                    return Err(self.error_at(place, format!("use {name}=…, or quote the text")));
                }
                // A number is more likely a port or an id.
                Some(api) if word.parse::<i64>().is_err() => is(Field::Api, api.key.0.into()),
                _ if let Some(problem) = words::objection(&lower, after, self.tokens.len() == 1) => {
                    let hint =
                        hints::unsupported(&lower, self.names.catalog).filter(|_| !matches!(after, After::Field(_)));
                    let problem = hint.map_or(problem, |hint| format!("{hint} (to search for this text, quote it)"));
                    return Err(self.error_at(place, problem));
                }
                _ => {
                    self.searched.push(word.to_owned());
                    return self.line(word, place);
                }
            },
        };
        self.condition(condition, place)
    }

    /// Text anywhere in the line of a message.
    fn line(&mut self, text: &str, place: Range<usize>) -> Result<Expression, FilterError> {
        self.add_near(place.start, near::of_text(text));
        // Lines are compared in lower case.
        let values = vec![Value::Text(Pattern::Exact(text.to_lowercase().into_bytes().into()))];
        self.condition(Condition { field: Field::Line, operator: Operator::Contains, values }, place)
    }

    fn condition(&mut self, condition: Condition, place: Range<usize>) -> Result<Expression, FilterError> {
        if self.conditions.len() >= MAX_CONDITIONS {
            return Err(self.error_at(place, format!("a filter can have at most {MAX_CONDITIONS} conditions")));
        }
        self.conditions.push(condition);
        Ok(Expression::Condition((self.conditions.len() - 1) as u8))
    }
}

/// Combines operands, unless there is only one.
fn joined(mut operands: Vec<Expression>, join: fn(Vec<Expression>) -> Expression) -> Expression {
    if operands.len() == 1 { operands.remove(0) } else { join(operands) }
}

#[cfg(test)]
mod tests;
