//! Conditions with the values of columns that differ from the field of the same name, or have no field.

use std::net::SocketAddr;
use std::ops::Range;

use super::{Comparison, Parser, Token};
use crate::filter::columns::{FIELD_OF_COLUMNS, FIRST_NUMBER};
use crate::filter::value::{NULL, convert};
use crate::filter::{
    ColumnFilter, ColumnName, Condition, Expression, Field, FieldType, FilterError, MAX_CONDITIONS, Operator,
    find_field, lookup,
};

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
            ("topics", _) if value != NULL && !value.starts_with(|first: char| first.is_ascii_digit()) => {
                return self.comparison("topic", place, comparison);
            }
            ("connection", _) if is_equality && let Some((client, broker)) = ends_in(&value) => {
                let ends = vec![self.equality("client", client, &place)?, self.equality("broker", broker, &place)?];
                (Expression::And(ends), is_negated)
            }
            ("tombstone", "true" | "false") if is_equality && self.column(name).is_none() => {
                (self.equality("records.value", NULL, &place)?, is_negated != (value == "false"))
            }
            (_, NULL) if is_equality && let Some(field) = self.nullable_field(name) => {
                let has_value = Condition { field, operator: Operator::Exists, values: Vec::new() };
                (self.condition_on(name, has_value, place)?, !is_negated)
            }
            _ => return self.comparison(name, place, comparison),
        };
        self.literal()?;
        Ok(if is_negated { Expression::Not(Box::new(expression)) } else { expression })
    }

    /// The column of the table that a name stands for, instead of any field.
    pub(super) fn column(&self, name: &str) -> Option<&'t ColumnName> {
        self.columns.iter().find(|column| column.name == name)
    }

    /// The field of a column, or a named field with numbers, that JSON prints as `null` where there is no value.
    fn nullable_field(&self, name: &str) -> Option<Field> {
        let is_numeric = |ty| {
            matches!(ty, FieldType::Number | FieldType::Size | FieldType::Duration | FieldType::DurationInMilliseconds)
        };
        let is_quoted = matches!(self.peek(), Some(Token::Quoted(_)));
        match self.column(name) {
            Some(column) if column.ty == FieldType::Flag || is_quoted && !is_numeric(column.ty) => None,
            Some(_) => Some(FIELD_OF_COLUMNS),
            None => find_field(name).filter(|info| is_numeric(info.ty)).map(|info| info.field),
        }
    }

    /// Adds a condition on the column or field with a name.
    pub(super) fn condition_on(
        &mut self,
        name: &str,
        condition: Condition,
        place: Range<usize>,
    ) -> Result<Expression, FilterError> {
        if self.column(name).is_none() {
            return self.condition(condition, place);
        }
        if self.on_columns.len() >= MAX_CONDITIONS {
            return Err(self.error_at(place, format!("a filter can have at most {MAX_CONDITIONS} conditions")));
        }
        self.on_columns.push((name.to_owned(), condition));
        Ok(Expression::Condition(FIRST_NUMBER + self.on_columns.len() as u8 - 1))
    }

    /// Separates the conditions on columns from the whole expression.
    pub(super) fn split_off_columns(
        &mut self,
        expression: Expression,
    ) -> Result<(Expression, Option<ColumnFilter>), FilterError> {
        let Some((name, _)) = self.on_columns.first() else { return Ok((expression, None)) };
        let problem = format!("{name} is a column of the table, so only `and` can join it to fields of messages");
        let split = ColumnFilter::split(expression, std::mem::take(&mut self.on_columns));
        let (expression, on_columns) = split.ok_or_else(|| self.error_at(0..self.text.len(), problem))?;
        // Other filters are only tried on messages.
        self.near.clear();
        Ok((expression, Some(on_columns)))
    }

    fn equality(&mut self, name: &str, value: &str, place: &Range<usize>) -> Result<Expression, FilterError> {
        let parse = |(field, ty): (Field, FieldType)| {
            let values = convert(value, ty, Operator::Equal, self.names)?;
            Ok(Condition { field, operator: Operator::Equal, values })
        };
        let condition = lookup::field(name, self.names.catalog).map_err(String::from).and_then(parse);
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
