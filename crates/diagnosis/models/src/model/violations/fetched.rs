//! One partition of a Fetch response, as the checks of fetches see and cite it.

use kafkascope_protocol::protocol::ApiKey;

use super::{Rule, Violation, Violations};
use crate::model::{Citation, CitedField, Moment};
use crate::observation::{Batch, Field, Observation, Place, Row};

/// The result for a partition.
#[derive(Clone, Copy)]
pub(super) struct Fetched<'o, 'p> {
    pub response: &'o Observation<'p>,
    pub row: Row<'o, 'p>,
    pub place: Place,
    pub batches: &'o [Batch],
    pub watermark: i64,
    /// The last stable offset, or -1 if it isn't reported.
    pub stable: i64,
    pub log_start: i64,
    /// The message of Fetch that it is compared with.
    pub counterpart: Option<Moment>,
}

impl Fetched<'_, '_> {
    pub(super) fn violates(self, rule: Rule, field: Field, violations: &mut Violations) -> &mut Violation {
        self.link(violations.add(rule, self.response, self.row.get(field)))
    }

    /// Cites the offset of a batch.
    pub(super) fn violates_at<'v>(self, rule: Rule, batch: &Batch, all: &'v mut Violations) -> &'v mut Violation {
        let path = || self.row.get(Field::Records).map(|records| self.response.path(records));
        let cited = || Some(CitedField { path: path()?, offset: batch.start, length: 8 });
        self.link(all.add_with(rule, self.response, cited))
    }

    /// For the violations that contradict this request or earlier response.
    pub(super) fn against(self, counterpart: impl Into<Option<Moment>>) -> Self {
        Self { counterpart: counterpart.into(), ..self }
    }

    /// Gives a violation its counterpart and its topic.
    fn link(self, violation: &mut Violation) -> &mut Violation {
        if let Some(counterpart) = self.counterpart {
            violation.contradicts(Citation::at(counterpart, ApiKey::FETCH));
        }
        violation.affects(self.place.0)
    }
}
