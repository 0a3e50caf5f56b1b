//! A produced batch with its result, and what the checks of such batches have in common.

use std::net::SocketAddr;

use kafkascope_base::duration::Duration;
use kafkascope_protocol::protocol::ApiKey;

use super::{Rule, Violation, Violations};
use crate::model::{Citation, CitedField, Connections, Coverage, Moment, Nodes, Writes};
use crate::observation::{Field, Observation, Place, Row, Symbols};

/// A margin within which a broker is unlikely to forget a producer, or to truncate its log without a sign.
pub(super) const RECENTLY: Duration = Duration::from_seconds(10);

/// The other models.
pub(crate) struct Known<'m> {
    pub names: &'m Symbols,
    pub nodes: &'m Nodes,
    pub connections: &'m Connections,
    pub coverage: &'m Coverage,
}

/// The records for one partition in a Produce request.
#[derive(Clone, Copy)]
pub(super) struct Append<'o, 'p> {
    pub request: &'o Observation<'p>,
    pub response: Option<&'o Observation<'p>>,
    pub row: Row<'o, 'p>,
    pub place: Place,
    pub records: i64,
    pub error: Option<i64>,
    /// The offset of the first one, if they were acknowledged.
    pub offset: Option<i64>,
    pub log_start: Option<i64>,
    /// They were refused, or certainly not answered.
    pub is_failed: bool,
    pub writes: &'o Writes,
}

/// A response that acknowledged records.
#[derive(Debug, Clone, Copy)]
pub(super) struct Acknowledged {
    pub moment: Moment,
    pub broker: SocketAddr,
    /// The offset of the first record, and the one after the last.
    pub offset: i64,
    pub end: i64,
}

impl Acknowledged {
    pub(super) fn citation(&self) -> Citation {
        Citation::at(self.moment, ApiKey::PRODUCE)
    }
}

impl Known<'_> {
    /// Whether a broker answers from the same log as before: for that long, nothing has shown another leader or topic.
    pub(super) fn is_same_log(
        &self,
        place: Place,
        before: &Acknowledged,
        now: &Observation<'_>,
        limit: Duration,
    ) -> bool {
        before.broker == now.broker
            && now.time.duration_since(before.moment.time).is_some_and(|time| time <= limit)
            && self.nodes.leadership(place).is_none_or(|leadership| leadership.since().message < before.moment.message)
            && self.names.lifetime(place.0).deleted.is_none_or(|deleted| deleted > now.time)
    }
}

impl<'o, 'p> Append<'o, 'p> {
    /// The batches, unless their request was too long ago.
    pub(super) fn bytes(&self) -> Option<&'o [u8]> {
        let (first, last) = self.row.batches().first().zip(self.row.batches().last())?;
        self.writes.frame(self.request)?.get(first.start as usize..last.start as usize + last.size as usize)
    }

    pub(super) fn acknowledged(&self) -> Option<Acknowledged> {
        let (response, offset) = self.response.zip(self.offset)?;
        let end = offset.saturating_add(self.records);
        Some(Acknowledged { moment: Moment::of(response), broker: response.broker, offset, end })
    }

    /// Cites a field of its result.
    pub(super) fn blame_broker<'v>(
        &self,
        violations: &'v mut Violations,
        rule: Rule,
        response: &Observation<'p>,
        field: Field,
    ) -> &'v mut Violation {
        let cited = || {
            let fact = response.partitions().find(|(_, place)| *place == self.place)?.0.get(field)?;
            Some(CitedField::new(response.path(fact), fact.span))
        };
        violations.add_with(rule, response, cited).affects(self.place.0)
    }

    /// Cites a field in the header of its batch, given its path, position and size.
    pub(super) fn blame_client<'v>(
        &self,
        violations: &'v mut Violations,
        rule: Rule,
        (name, position, length): (&str, u32, u32),
    ) -> &'v mut Violation {
        let cited = || {
            let (records, batch) = self.row.get(Field::Records).zip(self.row.batches().first())?;
            let path = format!("{}[0].{name}", self.request.path(records));
            Some(CitedField { path, offset: batch.start + position, length })
        };
        violations.add_with(rule, self.request, cited).affects(self.place.0)
    }
}
