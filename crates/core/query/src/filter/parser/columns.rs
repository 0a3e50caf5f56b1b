//! Conditions with the values of columns that differ from the field of the same name, or have no field.

use std::net::SocketAddr;
use std::ops::Range;

use super::{Comparison, Parser, Token};
use crate::filter::value::convert;
use crate::filter::{Condition, Expression, Field, FieldType, FilterError, Operator, lookup};

impl<'t> Parser<'t> {
    /// Like [`Parser::comparison`], also for what the tables of `export` print.
    pub(super) fn column_comparison(
        &mut self,
        name: &'t str,
        place: Range<usize>,
        comparison: Comparison,
    ) -> Result<Expression, FilterError> {
        let rest = self.tokens.get(self.next..).unwrap_or_default();
        let first_value = rest.iter().find(|(token, _)| *token != Token::OpenSet).and_then(|(token, _)| token.text());
        let value = first_value.unwrap_or_default().to_owned();
        let is_negated = comparison == Comparison::IsNot(Operator::Equal);
        let is_equality = is_negated || comparison == Comparison::Is(Operator::Equal);
        let (expression, is_negated) = match (name, value.as_str()) {
            // In message bodies, `topics` is an array that is compared by its length.
            ("topics", _) if value != "null" && !value.starts_with(|first: char| first.is_ascii_digit()) => {
                return self.comparison("topic", place, comparison);
            }
            ("connection", _) if is_equality && let Some((client, broker)) = ends_in(&value) => {
                let ends = vec![self.equality("client", client, &place)?, self.equality("broker", broker, &place)?];
                (Expression::And(ends), is_negated)
            }
            ("tombstone", "true" | "false") if is_equality => {
                (self.equality("records.value", "null", &place)?, is_negated != (value == "false"))
            }
            _ => return self.comparison(name, place, comparison),
        };
        self.literal()?;
        Ok(if is_negated { Expression::Not(Box::new(expression)) } else { expression })
    }

    fn equality(&mut self, name: &str, value: &str, place: &Range<usize>) -> Result<Expression, FilterError> {
        let parse = |(field, ty): (Field, FieldType)| {
            let values = convert(value, ty, Operator::Equal, self.names)?;
            Ok(Condition { field, operator: Operator::Equal, values })
        };
        let condition = lookup::field(name, self.names.catalog).and_then(parse);
        let condition = condition.map_err(|message| self.error_at(place.clone(), message))?;
        self.condition(condition, place.clone())
    }
}

/// Splits `10.0.0.5:41234-10.0.0.7:9092`.
fn ends_in(connection: &str) -> Option<(&str, &str)> {
    connection
        .split_once('-')
        .filter(|(client, broker)| [client, broker].iter().all(|end| end.parse::<SocketAddr>().is_ok()))
}
