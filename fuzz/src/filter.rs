//! Reads the input as a filter, and tries it on a value.

use kafkascope_protocol::datum::Scalar;
use kafkascope_query::filter::datum::{DatumMatcher, Receiver, Target};
use kafkascope_query::filter::{Condition, Filter, Operand};
use kafkascope_query::zone::Zone;

/// The input is the text of the filter, and perhaps a zero byte and the value of a record.
pub fn run(data: &[u8]) {
    let mut parts = data.splitn(2, |byte| *byte == 0);
    let text = String::from_utf8_lossy(parts.next().unwrap_or_default());
    match Filter::parse(&text, super::catalog(), &Zone::utc()) {
        Ok(filter) => compare(&filter.conditions, parts.next().unwrap_or_default()),
        Err(error) => assert!(error.text.get(error.at.clone()).is_some(), "{error:?}"),
    }
}

fn compare(conditions: &[Condition], value: &[u8]) {
    for condition in conditions {
        condition.accepts(Operand::Text(value));
        if let Some(target) = Target::new(0, &condition.field) {
            let part = target.part;
            DatumMatcher::new(&mut Comparer(condition), &[target], part).json(value);
        }
    }
}

struct Comparer<'c>(&'c Condition);

impl Receiver for Comparer<'_> {
    fn found(&mut self, _: u8, _: Option<Scalar<'_>>, accepts: &dyn Fn(&Condition) -> bool) {
        accepts(self.0);
    }
}
