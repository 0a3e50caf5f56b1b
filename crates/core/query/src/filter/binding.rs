//! Binds conditions to each other: `topic=a partition=4` is about partition 4 of `a`.
//!
//! The elements of a message form a [`Tree`]. A condition holds at the node that meets it, and at all nodes below. A
//! filter matches if it holds for the message as a whole, or at a node that meets one of its conditions itself. A
//! negation holds at a node if its operand holds neither there nor below, so `topic=a not error` is about all of `a`.
//!
//! `topic=a records>100` counts the records of `a`, and `error topic!=a` needs an error in another topic.
//! `topic=a topic=b partition=0` needs partition 0 of both topics. `(topic=a partition=1) (topic=b partition=2)` needs
//! both partitions.

use super::elements::{Level, Node, Tree};
use super::{Condition, Conditions, Expression, Field};

/// Which conditions of a filter depend on where in a message they are met. Sets of conditions are bits.
#[derive(Debug, Clone, Default)]
pub(super) struct Binding {
    pub(super) bound: u64,
    /// Bound conditions on the number of records. Those of the whole message say nothing about them.
    pub(super) counts: u64,
    /// The ones among them that count the records of a partition, not of a topic.
    per_partition: u64,
    /// Conditions on the field `topic`.
    pub(super) topics: u64,
    /// Bound conditions on the field `offset`.
    pub(super) offsets: u64,
    /// `None` if nothing is bound.
    term: Option<Term>,
}

/// An [`Expression`], prepared for trees.
#[derive(Debug, Clone)]
enum Term {
    Condition(u64),
    Not(Box<Self>),
    Or(Vec<Self>),
    And(Vec<Group>),
}

/// Operands of an `and` that name values of the same field, as in `topic=a topic=b`. No element can have both, so each
/// operand needs one of its own. Most groups have a single operand.
#[derive(Debug, Clone)]
struct Group {
    operands: Vec<Term>,
    /// All conditions on these fields.
    fields: u64,
    /// Another operand excludes values of them, as in `topic=a topic!=b`. That is about other elements too.
    is_contradicted: bool,
}

/// The result of a term at a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Holds {
    No,
    Yes,
    /// Yes, because of a condition that the node itself meets.
    Here,
}

impl Binding {
    pub(super) fn new(expression: &Expression, conditions: &[Condition]) -> Self {
        let mut analysis = Analysis { conditions, binding: Self::default() };
        let term = analysis.term(expression, 0);
        let Self { bound, .. } = analysis.binding;
        let topics = analysis.on(|field| *field == Field::Topic);
        let offsets = bound & analysis.on(|field| *field == Field::Offset);
        Self { topics, offsets, term: (bound != 0).then_some(term), ..analysis.binding }
    }

    /// Leaves out the results for a whole message that may not be those for its elements.
    #[inline]
    pub(super) fn loosen(&self, message: Conditions) -> Conditions {
        message.without(self.bound & message.met | self.counts)
    }

    /// Completes a tree with the conditions that its message meets. Those in `placed` were evaluated for each element.
    pub(super) fn finish(&self, tree: &mut Tree, conditions: &[Condition], met: u64, placed: u64) {
        let is_counted = tree.is_counted;
        let counted = |node: &Node| {
            let wanted = match node.level {
                Level::Topic => self.counts & !self.per_partition,
                Level::Partition => self.per_partition,
                Level::Other => 0,
            };
            let wanted = if node.records > 0 || is_counted { wanted & placed } else { 0 };
            if wanted == 0 {
                return 0;
            }
            wanted & super::bits(conditions, |condition| condition.accepts_count(node.records.cast_signed()))
        };
        // A condition whose element isn't known applies to all of them.
        let whole = met & !(placed & (tree.met() | self.counts));
        tree.finish(whole, counted);
    }

    pub(super) fn matches(&self, tree: &Tree) -> bool {
        self.term.as_ref().is_some_and(|term| holds_anywhere(term.evaluate(&tree.nodes)))
    }
}

struct Analysis<'c> {
    conditions: &'c [Condition],
    binding: Binding,
}

impl Analysis<'_> {
    fn on(&self, is_selected: impl Fn(&Field) -> bool) -> u64 {
        super::bits(self.conditions, |condition| is_selected(&condition.field))
    }

    /// Finds the bound conditions. `around` are those on fields that the enclosing conjunctions require.
    fn term(&mut self, expression: &Expression, around: u64) -> Term {
        match expression {
            Expression::Condition(number) => {
                let bit = 1 << number;
                let partitions = around & self.on(|field| *field == Field::Partition);
                let places = partitions | around & self.on(|field| *field == Field::Topic);
                if places != 0 && bit & self.on(|field| *field == Field::Records) != 0 {
                    self.binding.bound |= bit | places;
                    self.binding.counts |= bit;
                    self.binding.per_partition |= if partitions == 0 { 0 } else { bit };
                }
                Term::Condition(bit)
            }
            Expression::Not(inner) => Term::Not(Box::new(self.term(inner, around))),
            Expression::Or(operands) => Term::Or(operands.iter().map(|operand| self.term(operand, around)).collect()),
            Expression::And(operands) => self.conjunction(operands, around | self.required(expression)),
        }
    }

    fn conjunction(&mut self, operands: &[Expression], around: u64) -> Term {
        let of_elements = self.on(|field| field.extent().is_within_message());
        // Bounds such as `offset>=5 offset<9` are about one value.
        let bounds = super::bits(self.conditions, |condition| condition.operator.is_ordering());
        let (mut groups, mut excluded) = (Vec::<Group>::new(), Vec::new());
        let (mut involved, mut count) = (0_u64, 0);
        for operand in operands {
            let [plain, negated] = operand.conditions().map(|conditions| conditions & of_elements);
            let fields = self.on_same_fields(plain & !bounds);
            let mut group = Group { operands: vec![self.term(operand, around)], fields, is_contradicted: false };
            for mut other in groups.extract_if(.., |other| other.fields & fields != 0) {
                group.operands.append(&mut other.operands);
                group.fields |= other.fields;
            }
            groups.push(group);
            excluded.push(if plain == 0 { negated } else { 0 });
            involved |= plain | negated;
            count += u32::from(plain | negated != 0);
        }
        let first = involved & involved.wrapping_neg();
        if count > 1 && involved & (bounds | !self.on_same_fields(first)) != 0 {
            self.binding.bound |= involved;
        }
        for group in &mut groups {
            group.is_contradicted = excluded.iter().any(|excluded| excluded & group.fields != 0);
        }
        Term::And(groups)
    }

    /// All conditions on the fields of some conditions.
    fn on_same_fields(&self, some: u64) -> u64 {
        let some = (0..).zip(self.conditions).filter(|(number, _)| some & 1 << number != 0);
        some.fold(0, |all, (_, condition)| all | self.on(|field| *field == condition.field))
    }

    /// All conditions on the fields without which an expression can't hold.
    fn required(&self, expression: &Expression) -> u64 {
        match expression {
            Expression::Condition(number) => self.on_same_fields(1 << number),
            Expression::Not(_) => 0,
            Expression::And(operands) => operands.iter().fold(0, |all, operand| all | self.required(operand)),
            Expression::Or(operands) => operands.iter().fold(u64::MAX, |all, operand| all & self.required(operand)),
        }
    }
}

impl Expression {
    /// Its conditions outside of negations, and those inside.
    pub(super) fn conditions(&self) -> [u64; 2] {
        match self {
            Self::Condition(number) => [1 << number, 0],
            Self::Not(inner) => [0, inner.conditions().into_iter().fold(0, |all, some| all | some)],
            Self::And(operands) | Self::Or(operands) => {
                let each = operands.iter().map(Self::conditions);
                each.fold([0, 0], |[plain, negated], [more, others]| [plain | more, negated | others])
            }
        }
    }
}

impl Term {
    /// The result at each node.
    fn evaluate(&self, nodes: &[Node]) -> Vec<Holds> {
        match self {
            Self::Condition(bit) => {
                let holds = |node: &Node| match (node.own & bit, node.above & bit) {
                    (0, 0) => Holds::No,
                    (0, _) => Holds::Yes,
                    _ => Holds::Here,
                };
                nodes.iter().map(holds).collect()
            }
            Self::Not(inner) => {
                let mut results = inner.evaluate(nodes);
                for (position, node) in nodes.iter().enumerate().rev() {
                    if results.get(position) == Some(&Holds::Here)
                        && let Some(parent) = results.get_mut(node.parent)
                    {
                        *parent = Holds::Here;
                    }
                }
                results.into_iter().map(|holds| if holds == Holds::No { Holds::Yes } else { Holds::No }).collect()
            }
            Self::Or(operands) => {
                let each = operands.iter().map(|operand| operand.evaluate(nodes));
                each.fold(vec![Holds::No; nodes.len()], |all, one| combine(all, &one, Holds::max))
            }
            Self::And(groups) => conjunction(groups, nodes),
        }
    }
}

fn conjunction(groups: &[Group], nodes: &[Node]) -> Vec<Holds> {
    let mut repeated = Vec::new();
    let of_group = |group: &Group| match &*group.operands {
        [only] => only.evaluate(nodes),
        operands => operands.iter().fold(vec![Holds::No; nodes.len()], |any, operand| {
            let one = operand.evaluate(nodes);
            let any = combine(any, &one, Holds::max);
            repeated.push(one);
            any
        }),
    };
    let results: Vec<Vec<Holds>> = groups.iter().map(of_group).collect();
    let all_but = |left_out: Option<usize>| {
        let others = results.iter().enumerate().filter(|(position, _)| Some(*position) != left_out);
        others.fold(vec![Holds::Yes; nodes.len()], |all, (_, one)| combine(all, one, Holds::and))
    };
    let mut all = all_but(None);
    let mut contradicted = groups.iter().enumerate().filter(|(_, group)| group.is_contradicted);
    if !(repeated.into_iter().all(|one| holds_anywhere(combine(one, &all, Holds::and)))
        && contradicted.all(|(position, _)| holds_anywhere(all_but(Some(position)))))
    {
        all.fill(Holds::No);
    }
    all
}

fn combine(mut results: Vec<Holds>, others: &[Holds], operator: fn(Holds, Holds) -> Holds) -> Vec<Holds> {
    results.iter_mut().zip(others).for_each(|(one, other)| *one = operator(*one, *other));
    results
}

fn holds_anywhere(results: impl IntoIterator<Item = Holds>) -> bool {
    let mut results = results.into_iter();
    results.next().is_some_and(|message| message != Holds::No) || results.any(|holds| holds == Holds::Here)
}

impl Holds {
    fn and(self, other: Self) -> Self {
        if self == Self::No || other == Self::No { Self::No } else { self.max(other) }
    }
}

#[cfg(test)]
mod tests;
