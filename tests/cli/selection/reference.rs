//! What a filter selects, computed from `docs/filter.md` and `docs/reference/filter-details.md` alone.
//! It follows the steps of "The exact rule" literally and slowly, so that it doesn't share the program's mistakes.

use std::collections::{BTreeMap, BTreeSet};

use kafkascope_query::filter::{Condition, Expression, Field, Filter, Operator, Value};
use serde_json::Value as Json;

use super::values::{Entry, Exchange, Message, Name, Row, Step};

const WHOLE_MESSAGE: &[Step] = &[];

/// Whether `list` selects `message`, which is the request or the response of `exchange`.
pub(super) fn selects_message(filter: &Filter, exchange: &Exchange, message: &Message) -> bool {
    judge(filter, &named_entries(filter, |field| sources(field, exchange, message)))
}

/// Whether `list --exchanges` selects the exchange.
pub(super) fn selects_exchange(filter: &Filter, exchange: &Exchange) -> bool {
    judge(filter, &named_entries(filter, |_| exchange.messages().collect()))
}

/// Whether `slice` and the terminal UI have `half`, one of the messages of the exchange.
pub(super) fn lists_half(filter: &Filter, exchange: &Exchange, half: &Message) -> bool {
    let named = named_entries(filter, |field| match field {
        Field::Side | Field::Index | Field::Packet => vec![half],
        _ => exchange.messages().collect(),
    });
    judge(filter, &named)
}

/// Decides on the rows of one message: records, or partitions without records.
pub(super) fn row_selector<'a>(
    filter: &'a Filter,
    exchange: &'a Exchange,
    message: &'a Message,
) -> impl Fn(&Row) -> bool {
    let named = named_entries(filter, |field| sources(field, exchange, message));
    move |row: &Row| {
        let pairs = filter.conditions.iter().zip(&named);
        let left: Vec<_> = pairs.map(|(condition, entries)| entries_of_row(&condition.field, entries, row)).collect();
        judge(filter, &left)
    }
}

/// The messages from which `message` has the values of a field, by the table in "Requests and responses".
fn sources<'a>(field: &Field, exchange: &'a Exchange, message: &'a Message) -> Vec<&'a Message> {
    use Field::{Acks, Codec, Group, Header, Member, Offset, Partition, Path, ProducerId};
    use Field::{RecordAge, RecordSize, Records, Topic, Transaction};
    let inherits = match field {
        Topic | Partition | Group | Member | Transaction | ProducerId => true,
        Acks | Codec | Offset | Records | RecordSize | RecordAge | Header(_) | Path(_) => {
            !message.schema.iter().any(|name| name.is(field))
        }
        _ => false,
    };
    if message.is_response && inherits { exchange.messages().collect() } else { vec![message] }
}

/// For each condition, the entries of its field.
fn named_entries<'a>(filter: &Filter, messages: impl Fn(&Field) -> Vec<&'a Message>) -> Vec<Vec<&'a Entry>> {
    let mut named = Vec::new();
    for condition in &filter.conditions {
        let is_named = Name::matcher(&condition.field);
        let entries = messages(&condition.field).into_iter().flat_map(|message| &message.entries);
        named.push(entries.filter(|entry| is_named(&entry.name)).collect());
    }
    named
}

/// A row is judged as if its message had no other rows, but `records` still counts them.
fn entries_of_row<'a>(field: &Field, entries: &[&'a Entry], row: &'a Row) -> Vec<&'a Entry> {
    let stays = |entry: &&Entry| match part_of(field, entry) {
        // The offset that was asked for is no other row, but something that the partition has from the request.
        [partition @ .., Step::FetchOffset(_)] => is_in_or_around(partition, &row.place),
        part => *field == Field::Records || is_in_or_around(part, &row.place),
    };
    let left = entries.iter().copied().filter(stays).filter(|entry| row.own.iter().all(|own| own.name != entry.name));
    left.chain(row.own.iter().filter(|own| own.name.is(field))).collect()
}

fn is_in_or_around(place: &[Step], part: &[Step]) -> bool {
    place.starts_with(part) || part.starts_with(place)
}

fn can_be_in_any_part(field: &Field) -> bool {
    use Field::{Codec, Error, Header, Offset, Partition, Path, ProducerId, RecordAge, RecordSize, Topic};
    matches!(field, Topic | Partition | Offset | Error | Codec | ProducerId)
        || matches!(field, RecordSize | RecordAge | Header(_) | Path(_))
}

fn part_of<'a>(field: &Field, entry: &'a Entry) -> &'a [Step] {
    match (field, entry.place.as_slice()) {
        (Field::Header(_), [record @ .., Step::Header(_)]) => record,
        (_, place) if can_be_in_any_part(field) => place,
        _ => WHOLE_MESSAGE,
    }
}

/// Whether one value of a message fits the condition.
fn fits(condition: &Condition, actual: &Json, is_count: bool) -> bool {
    let operator = condition.operator;
    let number = actual.as_i64().or_else(|| actual.as_bool().map(i64::from));
    if operator == Operator::Exists {
        return if is_count { number != Some(0) } else { !actual.is_null() };
    }
    let text = if is_ordering(operator) { None } else { actual.as_str() };
    let is_keyword = operator == Operator::Equal && actual.is_boolean();
    condition.values.iter().any(|value| match value {
        Value::Number(wanted) => number.is_some_and(|number| compares(number, operator, *wanted)),
        Value::Range(low, high) => number.is_some_and(|number| (*low..=*high).contains(&number)),
        Value::Text(pattern) => text.is_some_and(|text| pattern.matches(text.as_bytes())),
        Value::Any(pattern, wanted) => {
            text.is_some_and(|text| pattern.matches(text.as_bytes()))
                || number.zip(*wanted).is_some_and(|(number, wanted)| compares(number, operator, wanted))
                || (is_keyword && spells(&actual.to_string(), |text| pattern.matches(text.as_bytes())))
        }
        Value::Null => actual.is_null(),
        _ => false,
    })
}

/// Whether a pattern is this very word. A pattern with `*` would also match it with one more character somewhere.
fn spells(word: &str, pattern: impl Fn(&str) -> bool) -> bool {
    pattern(word) && !(0..=word.len()).any(|at| pattern(&format!("{}#{}", &word[..at], &word[at..])))
}

fn compares(number: i64, operator: Operator, wanted: i64) -> bool {
    match operator {
        Operator::Equal => number == wanted,
        Operator::Less => number < wanted,
        Operator::LessOrEqual => number <= wanted,
        Operator::Greater => number > wanted,
        Operator::GreaterOrEqual => number >= wanted,
        Operator::Exists | Operator::Contains | Operator::Matches => false,
    }
}

fn is_ordering(operator: Operator) -> bool {
    matches!(operator, Operator::Less | Operator::LessOrEqual | Operator::Greater | Operator::GreaterOrEqual)
}

/// Items that are joined by `and`: the positions of conditions, and the `F` of each `not F`.
#[derive(Default)]
struct List<'e> {
    conditions: Vec<usize>,
    negations: Vec<&'e Expression>,
}

fn list_of<'e>(condition: usize) -> List<'e> {
    List { conditions: vec![condition], negations: Vec::new() }
}

/// Joins each list on the left with each list on the right.
fn product<'e>(left: &[List<'e>], right: &[List<'e>]) -> Vec<List<'e>> {
    let join = |a: &List<'e>, b: &List<'e>| List {
        conditions: a.conditions.iter().chain(&b.conditions).copied().collect(),
        negations: a.negations.iter().chain(&b.negations).copied().collect(),
    };
    left.iter().flat_map(|a| right.iter().map(move |b| join(a, b))).collect()
}

/// Step 1 multiplies out `or`.
fn multiply_out(expression: &Expression) -> Vec<List<'_>> {
    match expression {
        Expression::Condition(condition) => vec![list_of(usize::from(*condition))],
        Expression::Not(negated) => vec![List { conditions: Vec::new(), negations: alternatives(negated) }],
        Expression::Or(items) => items.iter().flat_map(multiply_out).collect(),
        Expression::And(items) => items.iter().map(multiply_out).fold(vec![List::default()], |a, b| product(&a, &b)),
    }
}

/// `not (a or b)` is the two items `not a` and `not b`.
fn alternatives(negated: &Expression) -> Vec<&Expression> {
    if let Expression::Or(items) = negated { items.iter().flat_map(alternatives).collect() } else { vec![negated] }
}

/// The positions of all conditions in an expression, also of those in negations.
fn mentioned(expression: &Expression) -> Vec<usize> {
    match expression {
        Expression::Condition(condition) => vec![usize::from(*condition)],
        Expression::Not(negated) => mentioned(negated),
        Expression::And(items) | Expression::Or(items) => items.iter().flat_map(mentioned).collect(),
    }
}

fn judge(filter: &Filter, named: &[Vec<&Entry>]) -> bool {
    let mut met = BTreeMap::new();
    for (position, condition) in filter.conditions.iter().enumerate() {
        let fitting = named[position].iter().filter(|entry| fits(condition, &entry.value, entry.is_count));
        met.insert(position, fitting.map(|entry| part_of(&condition.field, entry)).collect());
    }
    Tree { conditions: &filter.conditions, named, met }.matches(&filter.expression, WHOLE_MESSAGE)
}

/// A message, an exchange or a row, or what a negation has left of it.
struct Tree<'a> {
    conditions: &'a [Condition],
    /// Nothing is taken away from these, because `records` still counts what was taken away.
    named: &'a [Vec<&'a Entry>],
    /// For each condition, the parts in which it is met.
    met: BTreeMap<usize, BTreeSet<&'a [Step]>>,
}

impl Tree<'_> {
    /// `outer` is the part that `records` is about in the outer list.
    fn matches(&self, expression: &Expression, outer: &[Step]) -> bool {
        let lists = multiply_out(expression);
        lists.iter().any(|list| self.split(list).iter().all(|choice| self.any_part_passes(choice, outer)))
    }

    fn field(&self, condition: usize) -> &Field {
        &self.conditions[condition].field
    }

    fn is_value(&self, condition: usize) -> bool {
        can_be_in_any_part(self.field(condition)) && !is_ordering(self.conditions[condition].operator)
    }

    /// Step 2 makes one list for every choice of one value of each field.
    fn split<'e>(&self, list: &List<'e>) -> Vec<List<'e>> {
        let (mut values, others): (Vec<usize>, Vec<usize>) = list.conditions.iter().partition(|&&c| self.is_value(c));
        let mut choices = vec![List { conditions: others, negations: list.negations.clone() }];
        while let Some(&first) = values.first() {
            let same: Vec<_> = values.extract_if(.., |c| self.field(*c) == self.field(first)).map(list_of).collect();
            choices = product(&choices, &same);
        }
        choices
    }

    /// The list matches if any part passes steps 3 and 4.
    fn any_part_passes(&self, list: &List<'_>, outer: &[Step]) -> bool {
        let (counts, conditions): (Vec<usize>, Vec<usize>) =
            list.conditions.iter().partition(|&&c| *self.field(c) == Field::Records);
        let (exceptions, negations): (Vec<&Expression>, Vec<&Expression>) =
            list.negations.iter().copied().partition(|negated| self.is_exception(list, negated));
        // The exceptions to step 4 don't depend on the part, so it is enough to try them once.
        exceptions.iter().all(|negated| !self.matches(negated, outer))
            && self.find_parts(&conditions).into_iter().any(|part| {
                let counted = self.counted_part(list, part, outer);
                counts.iter().all(|&count| self.count_holds(count, counted))
                    && negations.iter().all(|negated| !self.take_away(part, negated).matches(negated, counted))
            })
    }

    /// Step 3 finds the parts for the conditions. One must be met in the part itself, unless that is the whole message.
    fn find_parts(&self, conditions: &[usize]) -> BTreeSet<&[Step]> {
        let mut parts: BTreeSet<&[Step]> = conditions.iter().flat_map(|c| self.met[c].iter().copied()).collect();
        parts.insert(WHOLE_MESSAGE);
        parts.retain(|part| conditions.iter().all(|&c| self.is_met_in_or_around(c, part)));
        parts
    }

    fn is_met_in_or_around(&self, condition: usize, part: &[Step]) -> bool {
        (0..=part.len()).any(|depth| self.met[&condition].contains(&part[..depth]))
    }

    /// The part that `records` is about. Only a condition on `partition` overrides the outer list.
    fn counted_part<'p>(&self, list: &List<'_>, part: &'p [Step], outer: &'p [Step]) -> &'p [Step] {
        let has = |field: &Field| list.conditions.iter().any(|&c| self.field(c) == field);
        let partition = part.iter().rposition(|step| matches!(step, Step::Partition(_)));
        let topic = part.iter().rposition(|step| matches!(step, Step::Topic(_)));
        match (partition, topic) {
            (Some(depth), _) if has(&Field::Partition) => &part[..=depth],
            (_, Some(depth)) if has(&Field::Topic) && outer.is_empty() => &part[..=depth],
            _ => outer,
        }
    }

    /// Where records are counted at all, a topic or partition that only the other message names has 0.
    fn count_holds(&self, count: usize, counted: &[Step]) -> bool {
        let entries = &self.named[count];
        let number = entries.iter().find(|entry| entry.place == counted).map(|entry| entry.value.clone());
        !entries.is_empty() && fits(&self.conditions[count], &number.unwrap_or_else(|| Json::from(0)), true)
    }

    /// Step 4 takes away all that is neither in the part nor around it. Only the negation's conditions are needed then.
    fn take_away(&self, part: &[Step], negated: &Expression) -> Self {
        let mut met = BTreeMap::new();
        for c in mentioned(negated) {
            met.insert(c, self.met[&c].iter().copied().filter(|place| is_in_or_around(place, part)).collect());
        }
        Self { conditions: self.conditions, named: self.named, met }
    }

    /// Whether the negation mentions a field of which the list has a value.
    fn is_exception(&self, list: &List<'_>, negated: &Expression) -> bool {
        let has_value = |field: &Field| list.conditions.iter().any(|&c| self.is_value(c) && self.field(c) == field);
        mentioned(negated).into_iter().any(|c| has_value(self.field(c)))
    }
}
