//! What a name means, alone or before a value that its field doesn't have as such.

use std::net::SocketAddr;
use std::ops::Range;

use super::{Comparison, Parser, Token};
use crate::filter::field::{self, FieldInfo, wireshark};
use crate::filter::value::{NULL, convert};
use crate::filter::words::After;
use crate::filter::{Condition, Expression, Field, FieldType, FilterError, Operator, RowKind, Source, Value, lookup};

impl<'t> Parser<'t> {
    /// A condition after its name and operator.
    pub(super) fn named_comparison(
        &mut self,
        name: &'t str,
        place: Range<usize>,
        comparison: Comparison,
    ) -> Result<Expression, FilterError> {
        let rest = self.tokens.get(self.next..).unwrap_or_default();
        let first_value = rest.iter().find(|(token, _)| *token != Token::OpenSet).and_then(|(token, _)| token.text());
        let value = first_value.unwrap_or_default().to_owned();
        if name.eq_ignore_ascii_case("key") && !self.rows.has_records() {
            return self.key_comparison(name, place, comparison);
        }
        if let Some(field) = self.field_for_value(name, &value) {
            return self.comparison_of(name, field, place, comparison);
        }
        let is_negated = comparison == Comparison::IsNot(Operator::Equal);
        if (is_negated || comparison == Comparison::Is(Operator::Equal))
            && let Some(expression) = self.spelled_out(name, &value, &place)?
        {
            self.literal()?;
            self.after = After::Value(name);
            return Ok(if is_negated { negation(expression) } else { expression });
        }
        self.comparison(name, place, comparison)
    }

    /// The other field with this name, if only that can have the value.
    fn field_for_value(&self, name: &str, value: &str) -> Option<(Field, FieldType)> {
        let is_length = value == NULL || value.parse::<u64>().is_ok() || value.contains("..");
        match name {
            // In message bodies, `topics` is an array that is compared by its length.
            "topics" if is_length => lookup::typed_path(name, self.names.catalog),
            "type" if matches!(value, "request" | "response") => Some((Field::Side, FieldType::Side)),
            _ => None,
        }
    }

    /// What `name=value` stands for, if the value is one that tables print and no getter returns.
    fn spelled_out(
        &mut self,
        name: &str,
        value: &str,
        place: &Range<usize>,
    ) -> Result<Option<Expression>, FilterError> {
        let info = field::find_in(self.rows, name).filter(|_| wireshark::find(name).is_none());
        let is_quoted = matches!(self.peek(), Some(Token::Quoted(_)));
        let expression = match (info, value) {
            (Some(FieldInfo { field: Field::Connection, .. }), _) if let Some((client, broker)) = ends_in(value) => {
                Expression::And(vec![self.equality("client", client, place)?, self.equality("broker", broker, place)?])
            }
            (Some(info), NULL) if let Some(is_known) = not_null(&info, is_quoted) => {
                negation(self.condition(is_known, place.clone())?)
            }
            (Some(info), "true" | "false") if info.ty == FieldType::Count || info.field == Field::Control => {
                let has_any = self.condition(has_value(info.field, info.ty), place.clone())?;
                if value == "true" { has_any } else { negation(has_any) }
            }
            (None, "true" | "false") if name == "tombstone" => {
                let is_tombstone = self.equality("records.value", NULL, place)?;
                if value == "true" { is_tombstone } else { negation(is_tombstone) }
            }
            _ => return Ok(None),
        };
        Ok(Some(expression))
    }

    /// `key` is Kafka's name for the number of an API. With any other value, it is the key of a record.
    fn key_comparison(
        &mut self,
        name: &'t str,
        place: Range<usize>,
        comparison: Comparison,
    ) -> Result<Expression, FilterError> {
        let start = self.next;
        match self.comparison(name, place.clone(), comparison) {
            Ok(expression) => {
                self.note("key is the API key here; for the key of a record, use records.key".to_owned());
                Ok(expression)
            }
            Err(FilterError { message, .. }) => {
                self.next = start;
                self.note(format!("key is the key of a record here, because its value is no API key ({message})"));
                self.comparison("records.key", place, comparison)
            }
        }
    }

    /// The condition that a field has a value, if a word is the name of one.
    pub(super) fn bare_name(&mut self, word: &'t str, place: &Range<usize>) -> Result<Option<Expression>, FilterError> {
        let own = field::find_alone(self.rows, word).filter(|_| !word.eq_ignore_ascii_case("key"));
        let (field, ty) = match (own, field::find_in_records(word)) {
            (Some(info), _) if info.field.path_in_message().is_none() => (info.field, info.ty),
            (_, Some(FieldInfo { field: Field::Tombstone, .. })) => {
                self.after = After::Flag;
                return self.equality("records.value", NULL, place).map(Some);
            }
            // A message has some fields of its records under a path.
            (_, Some(info)) => {
                let path = info.field.path_in_message().unwrap_or(info.name);
                lookup::typed_path(path, self.names.catalog).ok_or_else(|| {
                    let problem = lookup::of_other_rows(word, info.rows, self.rows);
                    self.error_at(place.clone(), format!("{problem} (to search for this text, quote it)"))
                })?
            }
            (_, None) => return Ok(None),
        };
        let is_flag =
            matches!(ty, FieldType::Flag | FieldType::Count) || matches!(field, Field::Error | Field::Control);
        self.after = if is_flag { After::Flag } else { After::Field(word) };
        self.condition(has_value(field, ty), place.clone()).map(Some)
    }

    fn equality(&mut self, name: &str, value: &str, place: &Range<usize>) -> Result<Expression, FilterError> {
        let parse = |(field, ty): (Field, FieldType)| {
            let values = convert(value, ty, Operator::Equal, self.names)?;
            Ok(Condition { field, operator: Operator::Equal, values })
        };
        let field = lookup::field(RowKind::Messages, name, self.names.catalog);
        let condition = field.map_err(String::from).and_then(parse);
        let condition = condition.map_err(|message| self.error_at(place.clone(), message))?;
        self.condition(condition, place.clone())
    }
}

fn negation(expression: Expression) -> Expression {
    match expression {
        Expression::Not(inner) => *inner,
        _ => Expression::Not(Box::new(expression)),
    }
}

/// What the name of a field asks for by itself.
fn has_value(field: Field, ty: FieldType) -> Condition {
    // The getter of `gap` also knows of the bytes before the message.
    if ty == FieldType::Count && field != Field::Gap {
        return Condition { field, operator: Operator::Greater, values: vec![Value::Number(0)] };
    }
    Condition { field, operator: Operator::Exists, values: Vec::new() }
}

/// The condition that a table doesn't have null for a field. `None` if `null` is compared like any other value.
fn not_null(info: &FieldInfo, is_quoted: bool) -> Option<Condition> {
    let field = info.field.clone();
    // Unlike the name alone, this includes 0 and false.
    let any_number = vec![Value::Range(i64::MIN, i64::MAX)];
    match info.ty {
        FieldType::Number
        | FieldType::Count
        | FieldType::Size
        | FieldType::Duration
        | FieldType::DurationInMilliseconds => Some(Condition { field, operator: Operator::Equal, values: any_number }),
        FieldType::Flag if field.source() == Source::Row => {
            Some(Condition { field, operator: Operator::Equal, values: any_number })
        }
        FieldType::Flag => None,
        // These tell null from an empty text, and from no such field.
        _ if is_quoted || field == Field::ClientId || field.path_in_message().is_some() => None,
        _ => Some(Condition { field, operator: Operator::Exists, values: Vec::new() }),
    }
}

/// Splits `10.0.0.5:41234-10.0.0.7:9092`.
fn ends_in(connection: &str) -> Option<(&str, &str)> {
    connection
        .split_once('-')
        .filter(|(client, broker)| [client, broker].iter().all(|end| end.parse::<SocketAddr>().is_ok()))
}
