//! Requests without a response, and which of them count as unanswered. Filters, findings and views all ask here.

use std::collections::BTreeMap;

use kafkascope_base::time::Time;

/// For how long a response may be due. It is a margin below the default timeouts of clients, such as 10 s in franz-go and
/// 30 s in Java.
pub const MAX_DUE: i64 = 5 * Time::SECOND;
/// A client that closes its connection sooner hasn't run into a timeout, but has dropped its requests.
pub const MIN_TIMEOUT: i64 = 500 * Time::MILLISECOND;

/// Why a request has no response in the capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unanswered {
    /// The broker answered a later request on the same connection.
    Skipped,
    /// The connection was closed.
    Closed {
        /// The client closed it first.
        is_by_client: bool,
        /// Where the request stood then.
        standing: Standing,
    },
    /// The broker may have answered, but part of its data wasn't captured.
    NotCaptured,
    /// The capture ended first.
    EndOfCapture(Standing),
    /// The capture goes on, and the response may still come. Only [`OpenRequests`] have this reason.
    Waiting(Standing),
}

/// Whether a response should have come. Brokers answer in order, so the oldest request of a connection decides for all.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    /// The broker may hold it back: for records, for the other members of a group, or for a quota.
    Held,
    /// It could have come, but may be under way.
    Due,
    /// It has been due for [`MAX_DUE`], or until the client gave up.
    Overdue,
    /// It can't come any more: the broker has sent its FIN, although the client keeps the connection open.
    CutOff,
}

impl Unanswered {
    /// Whether the broker has left the client without a response. A client that leaves during a long poll doesn't want one.
    pub fn is_unanswered(self) -> bool {
        matches!(self, Self::Skipped | Self::Closed { is_by_client: false, .. })
            || self.standing() >= Some(Standing::Overdue)
    }

    /// Where the request stood at the end of its wait.
    pub fn standing(self) -> Option<Standing> {
        match self {
            Self::Closed { standing, .. } | Self::EndOfCapture(standing) | Self::Waiting(standing) => Some(standing),
            Self::Skipped | Self::NotCaptured => None,
        }
    }
}

/// The requests of live traffic that have no response so far, as a file would have them that ends now. Those whose
/// responses the capture may lack are left out.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OpenRequests {
    /// The time up to which the traffic was captured.
    pub now: Time,
    /// Why each one has no response, and until when it has waited, by message number.
    pub waits: BTreeMap<u64, (Unanswered, Time)>,
}

impl OpenRequests {
    /// The open requests that [are unanswered](Unanswered::is_unanswered), oldest first.
    pub fn unanswered(&self) -> impl Iterator<Item = (u64, Unanswered, Time)> {
        let all = self.waits.iter().map(|(request, (reason, until))| (*request, *reason, *until));
        all.filter(|(_, reason, _)| reason.is_unanswered())
    }
}
