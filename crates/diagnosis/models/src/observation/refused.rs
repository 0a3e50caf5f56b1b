//! The value of a request that Apache Kafka refuses.

use kafkascope_protocol::protocol::ApiKey;
use kafkascope_protocol::refusal::{Refusal, Refusals};
use kafkascope_traffic::conversation::Message;

use super::{Field, Observation};

pub(super) fn read<'p>(
    refusals: &Refusals<'p>,
    message: &Message<'_, 'p>,
    observation: &Observation<'p>,
) -> Option<Box<Refusal>> {
    if !may_be_refused(observation) {
        return None;
    }
    refusals.find(&message.layout, message.frame).map(Box::new)
}

/// The facts of Produce and Fetch have all values that their rules name, which saves a pass over the most frequent requests.
fn may_be_refused(request: &Observation<'_>) -> bool {
    match request.key {
        Some(ApiKey::PRODUCE) => {
            request.has(Field::NullRecords) || !matches!(request.top().int(Field::Acks), Some(-1..=1))
        }
        Some(ApiKey::FETCH) => !matches!(request.top().int(Field::IsolationLevel), Some(0 | 1)),
        _ => true,
    }
}
