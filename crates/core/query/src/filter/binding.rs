//! Binds conditions to each other: `topic=a partition=4` is about partition 4 of `a`.
//!
//! [`Search`] follows the four steps of "The exact rule" in docs/reference/filter-details.md.
//! [`Binding`] finds the conditions that need it.

use foldhash::HashMap;

use super::elements::{Level, ROOT, Tree};
use super::{Condition, ConditionSet, Expression, Field};

/// Which conditions of a filter depend on where in a message they are met.
#[derive(Debug, Clone, Default)]
pub(super) struct Binding {
    /// The other conditions give the same result if the message as a whole meets them.
    pub(super) bound: ConditionSet,
    /// The conditions on `records` that may be about a topic or a partition.
    pub(super) counts: ConditionSet,
    pub(super) topics: ConditionSet,
    partitions: ConditionSet,
    /// The fields that can be in any part of a message.
    fields: Vec<OnField>,
}

/// The conditions on one field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct OnField {
    all: ConditionSet,
    /// The conditions that name a value, such as `topic=a`, and no bound, such as `offset>5`.
    values: ConditionSet,
}

impl Binding {
    pub(super) fn new(expression: &Expression, conditions: &[Condition]) -> Self {
        let on = |field: &Field| ConditionSet::of(conditions, |condition| condition.field == *field);
        let bounds = ConditionSet::of(conditions, |condition| condition.operator.is_ordering());
        let mut binding = Self { topics: on(&Field::Topic), partitions: on(&Field::Partition), ..Self::default() };
        for Condition { field, .. } in conditions {
            let on_field = OnField { all: on(field), values: on(field).without(bounds) };
            if field.extent().is_within_message() && !binding.fields.contains(&on_field) {
                binding.fields.push(on_field);
            }
        }
        binding.bind(expression, on(&Field::Records));
        binding.counts = binding.bound.intersection(on(&Field::Records));
        binding
    }

    /// Binds the conditions on parts that an `and` joins. Values of a single field only have to occur.
    fn bind(&mut self, expression: &Expression, counts: ConditionSet) {
        expression.operands().iter().for_each(|operand| self.bind(operand, counts));
        let Expression::And(operands) = expression else { return };
        let mut on_parts = self.fields.iter().fold(ConditionSet::EMPTY, |all, field| all.union(field.all));
        if self.counted_level(expression.plain_conditions()) != Level::Message {
            on_parts.insert_all(counts);
        }
        let joined = expression.conditions().intersection(on_parts);
        let are_several = operands.iter().filter(|operand| operand.conditions().intersects(on_parts)).count() > 1;
        if are_several && !self.fields.iter().any(|field| field.values.contains_all(joined)) {
            self.bound.insert_all(joined);
        }
    }

    /// What `records` is about beside these conditions.
    fn counted_level(&self, conditions: ConditionSet) -> Level {
        if conditions.intersects(self.partitions) {
            return Level::Partition;
        }
        if conditions.intersects(self.topics) { Level::Topic } else { Level::Message }
    }

    /// Whether an expression mentions a field of which one of the conditions is a value.
    fn shares_field(&self, expression: &Expression, conditions: ConditionSet) -> bool {
        let mentioned = expression.conditions();
        self.fields.iter().any(|field| field.all.intersects(mentioned) && field.values.intersects(conditions))
    }

    pub(super) fn matches(&self, expression: &Expression, tree: &Tree) -> bool {
        let mut search = Search { binding: self, tree, failures: HashMap::default(), negations: HashMap::default() };
        search.any_list_matches(List::default().with(expression), Scope { part: ROOT, counted: Level::Message })
    }
}

/// Items that `and` joins.
#[derive(Debug, Clone, Default)]
struct List<'e> {
    conditions: ConditionSet,
    /// The operands of its negations.
    negated: Vec<&'e Expression>,
    /// The `or`s that aren't multiplied out yet.
    ors: Vec<&'e Expression>,
}

impl<'e> List<'e> {
    fn with(mut self, expression: &'e Expression) -> Self {
        match expression {
            Expression::Condition(number) => self.conditions.insert(*number),
            Expression::Not(inner) => return self.with_negated(inner),
            Expression::And(operands) => return operands.iter().fold(self, Self::with),
            Expression::Or(_) => self.ors.push(expression),
        }
        self
    }

    fn with_negated(mut self, expression: &'e Expression) -> Self {
        if let Expression::Or(operands) = expression {
            return operands.iter().fold(self, Self::with_negated);
        }
        self.negated.push(expression);
        self
    }
}

/// What is left of a message: one part, with all that is in it or around it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Scope {
    part: usize,
    /// What `records` is about, unless a list names something smaller.
    counted: Level,
}

/// What one part of a message has to meet.
#[derive(Debug, Clone, Copy)]
struct Demand<'d> {
    conditions: ConditionSet,
    negated: &'d [&'d Expression],
    /// The conditions that the remaining `or`s may add.
    open: ConditionSet,
    scope: Scope,
}

struct Search<'s> {
    binding: &'s Binding,
    tree: &'s Tree,
    /// How many alternatives of each `or` have failed.
    failures: HashMap<*const Expression, u32>,
    /// The results for negated expressions. Without them, each level of nesting would multiply the work.
    negations: HashMap<(*const Expression, Scope), bool>,
}

impl Search<'_> {
    /// Step 1. There may be billions of lists, so it gives up on one as soon as its first items can't match, and it starts
    /// with the `or` that has failed most often.
    fn any_list_matches(&mut self, mut list: List<'_>, scope: Scope) -> bool {
        if !self.may_match(&list, scope) {
            return false;
        }
        let hardest = list.ors.iter().enumerate().max_by_key(|(_, or)| self.failures.get(&std::ptr::from_ref(**or)));
        let Some((position, _)) = hardest else { return true };
        let or = list.ors.remove(position);
        for alternative in or.operands() {
            if self.any_list_matches(list.clone().with(alternative), scope) {
                return true;
            }
            *self.failures.entry(or).or_default() += 1;
        }
        false
    }

    /// Whether a list matches or, if it has `or`s left, whether they could make it match.
    fn may_match(&mut self, list: &List<'_>, scope: Scope) -> bool {
        let open = list.ors.iter().fold(ConditionSet::EMPTY, |all, or| all.union(or.plain_conditions()));
        let mut about_part = Vec::new();
        for negated in &list.negated {
            // This is the exception to step 4. If an `or` may still bring it about, the negation has to wait.
            if !self.binding.shares_field(negated, list.conditions.union(open)) {
                about_part.push(*negated);
            } else if self.binding.shares_field(negated, list.conditions) && self.matches_within(negated, scope) {
                return false;
            }
        }
        self.each_choice_matches(Demand { conditions: list.conditions, negated: &about_part, open, scope })
    }

    /// Step 2.
    fn each_choice_matches(&mut self, demand: Demand<'_>) -> bool {
        let mut values = self.binding.fields.iter().map(|field| field.values.intersection(demand.conditions));
        let Some(values) = values.find(|values| values.has_several()) else {
            return self.any_part_matches(demand.scope.part, &demand);
        };
        let others = demand.conditions.without(values);
        let choice = |value| Demand { conditions: others.union(ConditionSet::one(value)), ..demand };
        values.numbers().all(|value| self.each_choice_matches(choice(value)))
    }

    /// Steps 3 and 4, for a part and all that are in it.
    fn any_part_matches(&mut self, part: usize, demand: &Demand<'_>) -> bool {
        let Demand { conditions, negated, open, scope } = *demand;
        let Self { binding, tree, .. } = *self;
        let Some(node) = tree.node(part) else { return false };
        let (counts, others) = (conditions.intersection(binding.counts), conditions.without(binding.counts));
        if !node.in_or_around().contains_all(others) {
            return false;
        }
        if node.above.contains_all(others) && (part == scope.part || node.own.intersects(others.union(open))) {
            let named = |conditions| binding.counted_level(conditions).max(scope.counted);
            for &counted in named(conditions).through(named(conditions.union(open))) {
                if node.counts.of(counted).contains_all(counts)
                    && !negated.iter().any(|negated| self.matches_within(negated, Scope { part, counted }))
                {
                    return true;
                }
            }
        }
        tree.children(part).any(|child| self.any_part_matches(child, demand))
    }

    fn matches_within(&mut self, expression: &Expression, scope: Scope) -> bool {
        if let (Expression::Condition(number), Some(node)) = (expression, self.tree.node(scope.part)) {
            return node.in_or_around().union(node.counts.of(scope.counted)).contains(*number);
        }
        if let Some(result) = self.negations.get(&(std::ptr::from_ref(expression), scope)) {
            return *result;
        }
        let result = self.any_list_matches(List::default().with(expression), scope);
        self.negations.insert((expression, scope), result);
        result
    }
}

#[cfg(test)]
mod tests;
