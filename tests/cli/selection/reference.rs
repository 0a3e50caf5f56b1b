//! What a filter selects, computed slowly and as docs/filter.md says it. Of the program, it only uses the parser.

use kafkascope_query::filter::{Condition, Expression, Field, Filter, Operator, Value};
use serde_json::Value as Json;

use super::values::{Entry, Exchange, Message, Name, Place, Row, Step};

/// For each condition of a filter, the places that meet it. Messages, exchanges and rows only differ in these.
type Met = Vec<Vec<Place>>;

pub(super) fn selects_message(filter: &Filter, exchange: &Exchange, message: &Message) -> bool {
    matches(filter, &of_message(filter, exchange, message, &Vec::from_iter(&message.entries)))
}

/// An exchange has the fields of both messages.
pub(super) fn selects_exchange(filter: &Filter, exchange: &Exchange) -> bool {
    let met = |condition| places(condition, exchange.messages().flat_map(|message| &message.entries));
    matches(filter, &filter.conditions.iter().map(met).collect())
}

/// Where the messages of exchanges are listed apart, `type` and `index` choose among them.
pub(super) fn lists_half(filter: &Filter, exchange: &Exchange, half: &Message) -> bool {
    let met = |condition: &Condition| match condition.field {
        Field::Side | Field::Index => places(condition, &half.entries),
        _ => places(condition, exchange.messages().flat_map(|message| &message.entries)),
    };
    matches(filter, &filter.conditions.iter().map(met).collect())
}

/// Decides on the rows of one message. It can have hundreds, so the fields that the filter names are found only once.
pub(super) fn row_selector(filter: &Filter, exchange: &Exchange, message: &Message) -> impl Fn(&Row) -> bool {
    let matchers: Vec<_> = filter.conditions.iter().map(|condition| Name::matcher(&condition.field)).collect();
    let is_named = |entry: &&Entry| matchers.iter().any(|matcher| matcher(&entry.name));
    let named: Vec<&Entry> = message.entries.iter().filter(is_named).collect();
    move |row| selects_row(filter, exchange, message, &named, row)
}

/// A row has the fields of its message, without those of the other rows.
fn selects_row(filter: &Filter, exchange: &Exchange, message: &Message, entries: &[&Entry], row: &Row) -> bool {
    let is_in_row = |place: &Place| place.starts_with(&row.place) || row.place.starts_with(place);
    let is_replaced = |entry: &Entry| row.own.iter().any(|own| own.name == entry.name);
    let of_parts = entries.iter().copied().filter(|entry| is_in_row(&entry.place) && !is_replaced(entry));
    let mut met = of_message(filter, exchange, message, &of_parts.chain(&row.own).collect::<Vec<_>>());
    for places in &mut met {
        places.retain(is_in_row);
    }
    matches(filter, &met)
}

/// A message has its own fields. A response also has those that it inherits.
fn of_message(filter: &Filter, exchange: &Exchange, message: &Message, own: &[&Entry]) -> Met {
    let met = |condition: &Condition| {
        let is_inherited = message.is_response && inherits(message, &condition.field);
        let request = if is_inherited { exchange.request.as_ref() } else { None };
        places(condition, own.iter().copied().chain(request.into_iter().flat_map(|request| &request.entries)))
    };
    filter.conditions.iter().map(met).collect()
}

fn inherits(response: &Message, field: &Field) -> bool {
    use Field::{Acks, Codec, Group, Header, Member, Offset, Partition, Path, ProducerId, Records, Topic, Transaction};
    match field {
        Topic | Partition | Group | Member | Transaction | ProducerId => true,
        Path(_) | Header(_) | Acks | Codec | Records | Offset | Field::RecordSize | Field::RecordAge => {
            !response.schema.iter().any(Name::matcher(field))
        }
        _ => false,
    }
}

fn places<'e>(condition: &Condition, entries: impl IntoIterator<Item = &'e Entry>) -> Vec<Place> {
    let is_named = Name::matcher(&condition.field);
    let meeting = entries.into_iter().filter(|entry| is_named(&entry.name) && accepts(condition, entry));
    meeting.map(|entry| entry.place.clone()).collect()
}

fn accepts(condition: &Condition, entry: &Entry) -> bool {
    if condition.operator == Operator::Exists {
        return if entry.is_count { entry.value != 0 } else { !entry.value.is_null() };
    }
    let compare = |number: i64, expected: i64| match condition.operator {
        Operator::Equal => number == expected,
        Operator::Less => number < expected,
        Operator::LessOrEqual => number <= expected,
        Operator::Greater => number > expected,
        Operator::GreaterOrEqual => number >= expected,
        _ => false,
    };
    let is_ordering = compare(0, 1) || compare(1, 0);
    condition.values.iter().any(|expected| match (&entry.value, entry.value.as_i64(), expected) {
        (_, Some(number), Value::Number(expected) | Value::Any(_, Some(expected))) => compare(number, *expected),
        (_, Some(number), Value::Range(low, high)) => (low..=high).contains(&&number),
        (Json::String(text), _, Value::Text(pattern) | Value::Any(pattern, _)) => {
            !is_ordering && pattern.matches(text.as_bytes())
        }
        (Json::Bool(flag), _, Value::Any(_, Some(expected))) => compare(i64::from(*flag), *expected),
        (Json::Null | Json::Bool(_), _, Value::Any(pattern, _)) => pattern.matches(entry.value.to_string().as_bytes()),
        _ => false,
    })
}

/// The result of a filter at one place.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Holds {
    No,
    Yes,
    /// Yes, because of a value at this very place.
    Here,
}

/// A filter matches if it holds for the whole, or for a topic, partition, batch, record or header that meets a part of it.
fn matches(filter: &Filter, met: &Met) -> bool {
    let mut places: Vec<&Place> = met.iter().flatten().collect();
    places.sort();
    places.dedup();
    let evaluation = Evaluation { conditions: &filter.conditions, met, places };
    evaluation.holds_within(&[], |place| evaluation.holds(&filter.expression, place, 0))
}

struct Evaluation<'e> {
    conditions: &'e [Condition],
    met: &'e Met,
    places: Vec<&'e Place>,
}

impl Evaluation<'_> {
    fn holds_within(&self, outer: &[Step], holds: impl Fn(&[Step]) -> Holds) -> bool {
        holds(outer) != Holds::No
            || self.places.iter().any(|place| place.starts_with(outer) && holds(place) == Holds::Here)
    }

    /// `counted` is the depth of what `records` counts: 0 for the message, 1 for a topic, 2 for a partition.
    fn holds(&self, expression: &Expression, place: &[Step], counted: usize) -> Holds {
        match expression {
            // A value is also one of everything in its place.
            Expression::Condition(number) => {
                let is_count = self.conditions[usize::from(*number)].field == Field::Records;
                let met = self.met[usize::from(*number)].iter().filter(|met| !is_count || met.len() == counted);
                let around = met.filter(|met| place.starts_with(met));
                around.map(|met| if met == place { Holds::Here } else { Holds::Yes }).max().unwrap_or(Holds::No)
            }
            Expression::Not(inner) if self.holds_within(place, |place| self.holds(inner, place, counted)) => Holds::No,
            Expression::Not(_) => Holds::Yes,
            Expression::Or(operands) => self.any(operands, place, counted),
            Expression::And(operands) if self.requires(expression, &Field::Partition) => self.all(operands, place, 2),
            Expression::And(operands) if self.requires(expression, &Field::Topic) => {
                self.all(operands, place, counted.max(1))
            }
            Expression::And(operands) => self.all(operands, place, counted),
        }
    }

    fn any<'o>(&self, operands: impl IntoIterator<Item = &'o Expression>, place: &[Step], counted: usize) -> Holds {
        operands.into_iter().map(|operand| self.holds(operand, place, counted)).max().unwrap_or(Holds::No)
    }

    /// One place must meet all operands, except for different values of one field: each of these may have its own.
    fn all(&self, operands: &[Expression], place: &[Step], counted: usize) -> Holds {
        let groups = self.by_field(operands);
        let together = |groups: &[Vec<&Expression>], place: &[Step]| {
            let each: Vec<Holds> = groups.iter().map(|group| self.any(group.iter().copied(), place, counted)).collect();
            if each.contains(&Holds::No) { Holds::No } else { each.into_iter().max().unwrap_or(Holds::Yes) }
        };
        let result = together(&groups, place);
        let is_possible = |position: usize, instead: &[&Expression]| {
            let mut changed = groups.clone();
            changed.splice(position..=position, instead.iter().map(|operand| vec![*operand]));
            self.holds_within(&[], |place| together(&changed, place))
        };
        let is_consistent = |(position, group): (usize, &Vec<&Expression>)| {
            // `topic=a topic=b partition=0` needs that partition of each.
            let has_each = group.len() == 1 || group.iter().all(|operand| is_possible(position, &[operand]));
            // In `topic=a topic!=b`, the second condition is about other topics too.
            let named: Vec<&Field> = group.iter().flat_map(|operand| self.named(operand)).collect();
            let is_excluded = operands.iter().any(|other| self.excludes(other, &named));
            has_each && (!is_excluded || is_possible(position, &[]))
        };
        if result != Holds::No && groups.iter().enumerate().all(is_consistent) { result } else { Holds::No }
    }

    /// Puts operands together that name values of the same field.
    fn by_field<'o>(&self, operands: &'o [Expression]) -> Vec<Vec<&'o Expression>> {
        let mut groups: Vec<Vec<&Expression>> = Vec::new();
        for operand in operands {
            let fields = self.named(operand);
            let shares_field = |other: &&Expression| self.named(other).iter().any(|field| fields.contains(field));
            let same = groups.extract_if(.., |group| group.iter().any(shares_field)).flatten();
            let group = same.chain([operand]).collect();
            groups.push(group);
        }
        groups
    }

    /// The fields of which an expression names values. Bounds such as `offset>5` name none.
    fn named(&self, expression: &Expression) -> Vec<&Field> {
        let is_bound = |condition: &&Condition| {
            use Operator::{Greater, GreaterOrEqual, Less, LessOrEqual};
            matches!(condition.operator, Less | LessOrEqual | Greater | GreaterOrEqual)
        };
        self.on_parts(expression, false).into_iter().filter(|one| !is_bound(one)).map(|one| &one.field).collect()
    }

    fn excludes(&self, expression: &Expression, fields: &[&Field]) -> bool {
        self.on_parts(expression, false).is_empty()
            && self.on_parts(expression, true).iter().any(|condition| fields.contains(&&condition.field))
    }

    /// The conditions on fields that can differ within a message, with or without those in negations.
    fn on_parts(&self, expression: &Expression, with_negated: bool) -> Vec<&Condition> {
        match expression {
            Expression::Condition(number) => {
                let condition = &self.conditions[usize::from(*number)];
                Vec::from_iter(Name::can_differ_within_message(&condition.field).then_some(condition))
            }
            Expression::Not(inner) if with_negated => self.on_parts(inner, true),
            Expression::Not(_) => Vec::new(),
            Expression::And(all) | Expression::Or(all) => {
                all.iter().flat_map(|operand| self.on_parts(operand, with_negated)).collect()
            }
        }
    }

    /// Whether an expression can only hold for something that has a field.
    fn requires(&self, expression: &Expression, field: &Field) -> bool {
        match expression {
            Expression::Condition(number) => self.conditions[usize::from(*number)].field == *field,
            Expression::Not(_) => false,
            Expression::And(operands) => operands.iter().any(|operand| self.requires(operand, field)),
            Expression::Or(operands) => operands.iter().all(|operand| self.requires(operand, field)),
        }
    }
}
