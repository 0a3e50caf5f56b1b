//! The laws of values: order, equality, ranges, null and types. Expected results are computed from the drawn numbers, or
//! taken from the export.

mod nulls;
mod operands;
mod records;

use std::cmp::Ordering;

use kafkascope_query::filter::Operator;

/// A drawn number, in quarters. Those are exact in every type of floating-point number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Quarters(i64);

impl Quarters {
    fn whole(number: i64) -> Self {
        Self(4 * number)
    }

    fn draw_whole(random: &mut fastrand::Rng) -> Self {
        Self::whole(random.i64(-12..12))
    }

    fn draw(random: &mut fastrand::Rng) -> Self {
        if random.bool() { Self::draw_whole(random) } else { Self(random.i64(-48..48)) }
    }

    fn integer(self) -> i64 {
        self.0 / 4
    }

    fn float(self) -> f64 {
        f64::from(i32::try_from(self.0).unwrap()) / 4.0
    }

    /// Its shortest text, or one with two decimals.
    fn text(self, random: &mut fastrand::Rng) -> String {
        if random.bool() { self.float().to_string() } else { format!("{:.2}", self.float()) }
    }
}

const ORDERINGS: [Operator; 4] = [Operator::Less, Operator::LessOrEqual, Operator::Greater, Operator::GreaterOrEqual];

fn spelling(operator: Operator) -> &'static str {
    match operator {
        Operator::Exists => "",
        Operator::Equal => "=",
        Operator::Less => "<",
        Operator::LessOrEqual => "<=",
        Operator::Greater => ">",
        Operator::GreaterOrEqual => ">=",
        Operator::Contains => "contains",
        Operator::Matches => "matches",
    }
}

/// Whether an ordering holds. What is no number is neither less nor greater.
fn holds(actual: Option<Quarters>, operator: Operator, wanted: Quarters) -> bool {
    match actual.map(|actual| actual.cmp(&wanted)) {
        Some(Ordering::Less) => matches!(operator, Operator::Less | Operator::LessOrEqual),
        Some(Ordering::Equal) => matches!(operator, Operator::LessOrEqual | Operator::GreaterOrEqual),
        Some(Ordering::Greater) => matches!(operator, Operator::Greater | Operator::GreaterOrEqual),
        None => false,
    }
}

/// Texts that sort among numbers by their bytes, or start like one.
const NO_NUMBERS: [&str; 10] = ["n/a", "5555-12-3456", "", "-", "12 apples", "1,5", "1.2.3", "3e", "null", "!"];
