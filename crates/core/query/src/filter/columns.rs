//! Conditions on the columns that only a table has, such as `outcome` or `aborted`. The table evaluates them on its rows.

use super::{Condition, ConditionSet, Conditions, Expression, Field, FieldType};

/// In a parsed expression, the conditions on columns have their numbers from here on.
pub(super) const FIRST_NUMBER: u8 = 64;

/// A column that a filter may name.
#[derive(Debug, Clone)]
pub struct ColumnName {
    pub name: String,
    pub ty: FieldType,
}

/// A word without an operator that is searched for as text, or that means the API key.
#[derive(Debug, Clone)]
pub struct Word {
    pub text: String,
    pub is_negated: bool,
}

/// The value that a row has in a column.
#[derive(Debug, Clone, Copy)]
pub enum ColumnValue<'v> {
    Null,
    Flag(bool),
    /// A plain number, a code, or a duration in nanoseconds.
    Number(i64),
    Text(&'v str),
}

/// The part of a filter that is about columns. A row has to meet it, and the rest of the filter too.
#[derive(Debug, Clone)]
pub struct ColumnFilter {
    expression: Expression,
    /// Each with the name of its column.
    conditions: Vec<(String, Condition)>,
}

/// The field whose rules apply to the values of columns: it has no special ones.
pub(super) const FIELD_OF_COLUMNS: Field = Field::Line;

impl ColumnFilter {
    /// Takes the conditions on columns out of an expression. `None` if they aren't joined to the others by `and`.
    pub(super) fn split(expression: Expression, conditions: Vec<(String, Condition)>) -> Option<(Expression, Self)> {
        let is_on_column = |number: u8| number >= FIRST_NUMBER;
        let (on_columns, others): (Vec<_>, Vec<_>) =
            expression.into_conjuncts().into_iter().partition(|operand| operand.any_condition(&is_on_column));
        if on_columns.iter().any(|operand| operand.any_condition(&|number| !is_on_column(number))) {
            return None;
        }
        let expression = Expression::And(on_columns).renumbered(&|number| number - FIRST_NUMBER);
        Some((Expression::And(others), Self { expression, conditions }))
    }

    /// The column of each condition.
    pub fn columns(&self) -> impl Iterator<Item = &str> {
        self.conditions.iter().map(|(name, _)| name.as_str())
    }

    /// Whether a row matches. `is_met` gets the position of a column in [`ColumnFilter::columns`], and a test for its value.
    pub fn matches(&self, is_met: impl Fn(usize, &dyn Fn(ColumnValue<'_>) -> bool) -> bool) -> bool {
        let mut met = ConditionSet::EMPTY;
        for (position, (_, condition)) in self.conditions.iter().enumerate() {
            let accepts = |value: ColumnValue<'_>| match value {
                ColumnValue::Null => false,
                ColumnValue::Flag(flag) => flag,
                ColumnValue::Number(number) => condition.accepts_number(number),
                ColumnValue::Text(text) => condition.accepts_text(text.as_bytes()),
            };
            if is_met(position, &accepts) {
                met.insert(position as u8);
            }
        }
        self.expression.evaluate(Conditions { evaluated: ConditionSet::ALL, met }) == Some(true)
    }
}

impl Expression {
    /// Keeps the words that stand where a condition on a column could. Each comes with the number of its condition.
    pub(super) fn joined_words(&self, words: &[(usize, &str)]) -> Vec<Word> {
        match self {
            Self::Condition(number) => {
                let own = words.iter().filter(|(own, _)| *own == usize::from(*number));
                own.map(|(_, text)| Word { text: text.to_lowercase(), is_negated: false }).collect()
            }
            Self::And(operands) => operands.iter().flat_map(|operand| operand.joined_words(words)).collect(),
            Self::Not(inner) => {
                let alternatives = if let Self::Or(operands) = &**inner { operands } else { self.operands() };
                let conditions = alternatives.iter().filter(|operand| matches!(operand, Self::Condition(_)));
                conditions
                    .flat_map(|operand| operand.joined_words(words))
                    .map(|word| Word { is_negated: true, ..word })
                    .collect()
            }
            Self::Or(_) => Vec::new(),
        }
    }

    /// The operands that all have to hold.
    fn into_conjuncts(self) -> Vec<Self> {
        match self {
            Self::And(operands) => operands.into_iter().flat_map(Self::into_conjuncts).collect(),
            other => vec![other],
        }
    }

    fn any_condition(&self, is_wanted: &dyn Fn(u8) -> bool) -> bool {
        match self {
            Self::Condition(number) => is_wanted(*number),
            Self::Not(inner) => inner.any_condition(is_wanted),
            Self::And(operands) | Self::Or(operands) => operands.iter().any(|operand| operand.any_condition(is_wanted)),
        }
    }
}
