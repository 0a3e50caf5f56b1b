//! Whether a response has a result for each subject of its request, and the values that success needs.
//!
//! Most APIs are checked by the outlines of their messages. Produce and Fetch are checked by their observed fields instead.

mod subjects;
mod values;

use kafkascope_protocol::answer::Evidence;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::exchange::Exchange;

use self::subjects::PartitionLists;
pub(super) use self::subjects::has_other_subjects;
use self::values::Breaches;
use super::fetches::Fetches;
use super::{Harm, Rule, Violations};
use crate::model::{CitedField, Partitions};
use crate::observation::{Field, METADATA_LOG, Observation, Symbols};

#[derive(Debug, Default)]
pub(super) struct Answers {
    pub(super) fetches: Fetches,
    breaches: Breaches,
    partition_lists: PartitionLists,
}

impl Answers {
    pub(super) fn exchange(
        &mut self,
        exchange: &Exchange<Observation<'_>>,
        names: &Symbols,
        partitions: &Partitions,
        violations: &mut Violations,
    ) {
        let Some((request, response)) = whole(exchange, names) else { return };
        values::check_error_codes(response, violations);
        match response.key {
            _ if request.framing.is_placeholder => values::check_without_request(request, response, violations),
            Some(ApiKey::PRODUCE) => {
                self.partition_lists.compare(request, response, names, violations);
                values::check_produce(request, response, violations);
                self.fetches.produce(request, response);
            }
            Some(ApiKey::FETCH) if response.top().get(Field::Error).is_none() => {
                // An incremental response only has the partitions with news, and a throttled one may have none.
                if !is_incremental_fetch(request) && !response.has(Field::Throttle) {
                    self.partition_lists.compare(request, response, names, violations);
                }
                // Followers and readers of the metadata log get what consumers don't.
                if !request.is_replication && !reads_metadata_log(response, names) {
                    values::check_fetch(request, response, violations);
                    self.fetches.exchange(request, response, partitions, violations);
                }
            }
            Some(ApiKey::LIST_OFFSETS) => values::check_list_offsets(request, response, violations),
            _ => {}
        }
        if let Some(answer) = &response.outline {
            subjects::compare_outlines(request, response, violations);
            self.breaches.check(request, response, answer, violations);
        }
    }
}

/// The request and the response, if all of their values are known.
pub(super) fn whole<'e, 'p>(
    exchange: &'e Exchange<Observation<'p>>,
    names: &Symbols,
) -> Option<(&'e Observation<'p>, &'e Observation<'p>)> {
    let is_whole = |message: &&Observation<'_>| message.is_whole() && !message.is_limited() && !names.has_overflowed;
    exchange.request().filter(is_whole).zip(exchange.response().filter(is_whole))
}

fn is_incremental_fetch(request: &Observation<'_>) -> bool {
    request.top().int(Field::SessionEpoch).is_some_and(i64::is_positive)
}

fn reads_metadata_log(response: &Observation<'_>, names: &Symbols) -> bool {
    let topic = response.rows_with(Field::Topic).next().and_then(|(_, topic)| topic.name());
    topic.is_some_and(|topic| names.bytes(topic) == METADATA_LOG)
}

fn harmful_if(is_harmful: bool, rule: Rule) -> Rule {
    if is_harmful { rule } else { Rule { harm: Harm::None, ..rule } }
}

fn cited(evidence: Evidence) -> CitedField {
    CitedField::new(evidence.path, evidence.span)
}
