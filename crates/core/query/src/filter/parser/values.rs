//! The values in a condition, converted to the type of their field.

use std::ops::RangeInclusive;

use kafkascope_base::quantity::{DURATIONS, SIZES};

use super::{Parser, Token};
use crate::batch::history::Role;
use crate::exchange::Outcome;
use crate::filter::comparison::Period;
use crate::filter::field::{paths, wireshark};
use crate::filter::value::{EXPECTED_TIMESTAMP, NULL, convert};
use crate::filter::words::After;
use crate::filter::{Field, FieldType, FilterError, Operator, Pattern, Source, Value, printed};
use crate::names::TOKEN_REFUSAL;

/// As milliseconds, these numbers would be in the first seconds of 1970.
const YEARS: RangeInclusive<i64> = 1970..=2099;

/// Why a field whose values are these words can't have a value.
fn unknown_word(words: &[&str], operator: Operator, value: &Value) -> Option<String> {
    let (Operator::Equal, Value::Text(Pattern::Exact(text))) = (operator, value) else { return None };
    let is_known = words.iter().any(|word| word.as_bytes() == &**text);
    (!is_known).then(|| format!("expected one of: {}", words.join(", ")))
}

impl Parser<'_> {
    /// `1..5` or `1 .. 5` in a set, if that is next. In a text, dots are just characters.
    pub(super) fn range(
        &mut self,
        name: &str,
        field: &Field,
        ty: FieldType,
    ) -> Result<Option<Vec<Value>>, FilterError> {
        let (first, last, tokens) = match self.tokens.get(self.next..).unwrap_or_default() {
            _ if matches!(ty, FieldType::Text | FieldType::Topic) => {
                return Ok(None);
            }
            [(Token::Word(first), _), (Token::Word(".."), _), (Token::Word(last), _), ..] => (*first, *last, 3),
            [(Token::Word(word), _), ..] if let Some((first, last)) = word.split_once("..") => (first, last, 1),
            _ => return Ok(None),
        };
        let is_numeric = |end: &str| end.trim_start_matches('-').starts_with(|first: char| first.is_ascii_digit());
        if matches!(ty, FieldType::Any | FieldType::Datum) && !is_numeric(first) && !is_numeric(last) {
            return Ok(None);
        }
        let dates = if ty == FieldType::Datum { self.dates(first, last)? } else { None };
        if dates.is_some() && [first, last].iter().any(|end| end.parse::<i64>().is_err()) {
            self.next += tokens;
            return Ok(Some(Vec::from_iter(dates)));
        }
        let end = |text| self.convert(name, ty, Operator::Equal, text, None).map_err(|message| self.error(message));
        let range = match (&*end(first)?, &*end(last)?) {
            (
                [Value::Number(first) | Value::Any(_, Some(first))],
                [Value::Number(last) | Value::Any(_, Some(last))],
            ) => (first <= last).then_some(Value::Range(*first, *last)),
            ([Value::Time(first)], [Value::Time(last)]) => first.through(*last).map(Value::Time),
            ([Value::Address(_)], _) => return Err(self.error("use a network such as 10.0.0.0/28".to_owned())),
            ([Value::Any(..)], _) => {
                let problem = "a range needs whole numbers, as in 1..5; use >= and <=, or quote a text";
                return Err(self.error(problem.to_owned()));
            }
            _ => None,
        };
        let range = range.ok_or_else(|| self.error("expected a rising range such as 1..5".to_owned()))?;
        if let Some(problem) = self.misfit(field, ty, Operator::Equal, (first, &range)) {
            return Err(self.error(problem));
        }
        self.next += tokens;
        // Years are numbers too.
        Ok(Some([range].into_iter().chain(dates).collect()))
    }

    /// The period from the start of one date to the end of another, if both are dates.
    fn dates(&self, first: &str, last: &str) -> Result<Option<Value>, FilterError> {
        let [Some(first), Some(last)] = [first, last].map(|end| Period::parse(end, self.names.zone)) else {
            return Ok(None);
        };
        let period =
            first.through(&last).ok_or_else(|| self.error("expected a rising range such as 1..5".to_owned()))?;
        Ok(Some(Value::Date(Box::new(period))))
    }

    /// Why a field of the protocol can never meet a comparison with a value, which comes with its text.
    fn misfit(&self, field: &Field, ty: FieldType, operator: Operator, value: (&str, &Value)) -> Option<String> {
        match field {
            Field::Path(path) if matches!(ty, FieldType::Any | FieldType::Integer | FieldType::Timestamp) => {
                paths::misfit(path, operator, value, self.names.catalog)
            }
            _ if ty == FieldType::Timestamp && field.source() == Source::Row => match value.1 {
                Value::Any(_, Some(year)) | Value::Range(year, _) if YEARS.contains(year) => Some(format!(
                    "a number is milliseconds since 1970; for the year, write a date such as {year}-01-01"
                )),
                Value::Time(_) | Value::Range(..) => None,
                Value::Any(_, Some(-1)) if operator == Operator::Equal => {
                    Some(format!("a timestamp of -1 is null; write {field}=null"))
                }
                Value::Any(_, Some(_)) if operator == Operator::Equal || operator.is_ordering() => None,
                _ => Some(EXPECTED_TIMESTAMP.to_owned()),
            },
            Field::Outcome => unknown_word(&Outcome::NAMES, operator, value.1),
            Field::Action => unknown_word(&Role::ALL.map(Role::name), operator, value.1),
            _ => None,
        }
    }

    fn convert(
        &self,
        name: &str,
        ty: FieldType,
        operator: Operator,
        text: &str,
        quoted: Option<&str>,
    ) -> Result<Vec<Value>, String> {
        match wireshark::find(name) {
            Some(field) => field.values(text, quoted, operator, self.names),
            None => convert(text, ty, operator, self.names),
        }
    }

    /// The next value as it is between Wireshark's double quotes, with its escapes.
    fn quoted_source(&self) -> Option<String> {
        let source = |token| self.text.get(self.place(token));
        let (prefix, quoted) = source(self.next)?.strip_suffix('"')?.split_once('"')?;
        // Wireshark has no `=`, so `*` keeps our meaning after it.
        let is_pattern = source(self.next - 1) == Some("=") && quoted.contains('*');
        (!is_pattern).then(|| if prefix == "r" { quoted.replace('\\', r"\\") } else { quoted.to_owned() })
    }

    pub(super) fn value(
        &mut self,
        name: &str,
        field: &Field,
        ty: FieldType,
        operator: Operator,
    ) -> Result<Vec<Value>, FilterError> {
        let is_foreign = wireshark::find(name).is_some();
        if is_foreign && self.is_before_wireshark_field() {
            return Err(self.error("two fields can't be compared; give a value, or quote this text".to_owned()));
        }
        let quoted = self.quoted_source();
        if is_foreign
            && operator == Operator::Equal
            && ty == FieldType::Text
            && quoted.as_ref().is_some_and(|it| it.contains('*'))
        {
            self.note(format!("as in Wireshark, * is no wildcard in {name} == \"…\"; use matches"));
        }
        // Spaces may separate the values of a set.
        let is_listed = is_foreign && self.tokens.get(self.next - 1).is_some_and(|(it, _)| it.comparison().is_none());
        let first_token = self.next;
        let mut literal = self.literal()?;
        let units = match ty {
            FieldType::Size => Some(SIZES),
            FieldType::Duration | FieldType::DurationInMilliseconds | FieldType::Milliseconds | FieldType::Time => {
                Some(DURATIONS)
            }
            _ => None,
        };
        // A unit, or a smaller amount: `1 min 30 s`.
        while let (Some(units), Some(Token::Word(word))) = (&units, self.peek()) {
            let continues = if literal.ends_with(|c: char| c.is_ascii_digit()) {
                units.factor(word).is_some()
            } else {
                word.bytes().all(|digit| digit.is_ascii_digit()) || units.parse(word, None).is_some()
            };
            if !continues {
                break;
            }
            literal += word;
            self.next += 1;
        }
        if literal.ends_with(|c: char| c.is_ascii_digit()) && units.is_some() {
            self.after = After::Quantity;
        } else if literal.parse::<i64>().is_ok()
            && let Some(Token::Word(word)) = self.peek()
            && (SIZES.factor(word).or(DURATIONS.factor(word)).is_some() || word.parse::<u64>().is_ok() && !is_listed)
        {
            return Err(self.error("expected a single number without a unit".to_owned()));
        }
        if matches!(field, Field::Hex | Field::LeafHex) && operator != Operator::Matches {
            literal.make_ascii_lowercase();
        }
        let is_word = matches!(self.tokens.get(first_token), Some((Token::Word(_), _)));
        let mut values = match self.convert(name, ty, operator, &literal, quoted.as_deref()) {
            // `records` prints a tombstone as null, and this text in quotes.
            Ok(values) if matches!(*values, [Value::Null]) && !is_word => {
                Ok(vec![Value::Any(Pattern::Exact(NULL.as_bytes().into()), None)])
            }
            // This is the only text in a header that can be null.
            Ok(_) if *field == Field::ClientId && operator == Operator::Equal && is_word && literal == NULL => {
                Ok(vec![Value::Null])
            }
            Err(_) if *field == Field::Error && operator == Operator::Equal && literal == TOKEN_REFUSAL => {
                Ok(vec![Value::Text(Pattern::Exact(TOKEN_REFUSAL.as_bytes().into()))])
            }
            values => values,
        };
        if let Ok([value]) = values.as_deref()
            && let Some(problem) = self.misfit(field, ty, operator, (&literal, value))
        {
            values = Err(problem);
        }
        let mut values = values.map_err(|message| self.error_at(self.place(self.next - 1), message))?;
        if !is_foreign && matches!(ty, FieldType::Text | FieldType::Topic | FieldType::Any | FieldType::Datum) {
            self.read_as_text(first_token, ty, operator, &mut values);
        }
        Ok(values)
    }

    /// Adds what else the text in a token may stand for, and says if it looks like a range.
    fn read_as_text(&mut self, token: usize, ty: FieldType, operator: Operator, values: &mut Vec<Value>) {
        let Some(text) = self.tokens.get(token).and_then(|(token, _)| token.text()).map(str::to_owned) else { return };
        let source = self.text.get(self.place(token)).unwrap_or_default();
        let is_quoted = source != text;
        if operator == Operator::Equal {
            if !is_quoted && text.split_once("..").is_some_and(|(first, last)| !first.is_empty() && !last.is_empty()) {
                self.note(format!(
                    "{text} is compared as text; a range has numbers and braces, as in `partition in {{1..5}}`"
                ));
            }
            if matches!(ty, FieldType::Any | FieldType::Datum) && !matches!(**values, [Value::Null]) {
                values.extend(printed::as_binary(&text).into_iter().map(Value::Text));
            }
        }
        // Other quotes have no escapes.
        let between = |quote: char| source.strip_prefix(quote)?.strip_suffix(quote);
        if let Some(source) = if is_quoted { between('"').or(between('\'')) } else { Some(source) } {
            values.extend(printed::with_escapes(source, &text, operator).map(Value::Text));
        }
    }
}
