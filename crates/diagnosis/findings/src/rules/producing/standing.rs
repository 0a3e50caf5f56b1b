//! Whether a long transaction is as long as intended, for `open-transaction` and `blocked-consumer`.
//!
//! A stream processor keeps a transaction open from one checkpoint to the next, so its length alone says nothing.

use kafkascope_models::model::TransactionOutcome;
use kafkascope_models::scene::LongestTransaction;

use crate::prelude::*;

/// The default of the brokers' `transaction.max.timeout.ms`, for producers that registered before the capture.
const MAX_TIMEOUT: Duration = Duration::from_seconds(900);
/// A margin for checkpoints that take longer than others.
const MAX_FACTOR_OVER_COMMITTED: i64 = 2;

/// How worrying a transaction is, from the least to the most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Standing {
    /// It was committed in time, or isn't much older than the transactions that its application has committed.
    Usual,
    /// It wasn't committed, but nothing shows that it should have been.
    Undecided,
    /// It was abandoned, or came close to its timeout.
    AtRisk,
}

impl Standing {
    pub(crate) const WORST_FIRST: [Self; 3] = [Self::AtRisk, Self::Undecided, Self::Usual];

    pub(crate) fn of(longest: &LongestTransaction<'_>) -> Self {
        let duration = longest.open.least;
        let timeout = longest.transaction.timeout.unwrap_or(MAX_TIMEOUT);
        // From half of its timeout on, one delay of the same length has it aborted.
        if longest.abandoned.is_some() || duration >= timeout / 2 {
            return Self::AtRisk;
        }
        let is_committed = longest.transaction.outcome == Some(TransactionOutcome::Committed);
        if is_committed || duration / MAX_FACTOR_OVER_COMMITTED <= longest.longest_committed {
            return Self::Usual;
        }
        // An unusual transaction may not end at all, so a quarter of its timeout is enough.
        if duration >= timeout / 4 { Self::AtRisk } else { Self::Undecided }
    }

    /// Makes a case a note unless the transaction is at risk, and a quiet note if it is usual.
    pub(crate) fn set_severity(self, case: &mut Case) {
        if self != Self::AtRisk {
            case.severity(Severity::Note);
        }
        case.is_prominent = self != Self::Usual;
    }

    /// Ranks cases by their standing, and then by their duration.
    pub(crate) fn rank(self, duration: Duration) -> Rank {
        Rank { priority: self as u8, extent: duration.into() }
    }
}
