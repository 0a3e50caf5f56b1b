//! The subjects and required values of messages other than Produce and Fetch, whose facts already have them.

use foldhash::HashSet;
use kafkascope_protocol::answer::{Depth, Outline, Outliner};
use kafkascope_protocol::dissect::TopicNames;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_traffic::conversation::Message;

use super::{Field, Observation};

/// An outline, and the names of topic ids as of its message.
#[derive(Debug, Clone)]
pub(crate) struct Outlined<'p> {
    pub outline: Outline<'p>,
    pub topics: TopicNames,
}

pub(super) fn read<'p>(
    outliner: &mut Outliner<'p>,
    message: &Message<'_, 'p>,
    observation: &Observation<'p>,
) -> Option<Box<Outlined<'p>>> {
    let depth = match observation.key? {
        ApiKey::PRODUCE | ApiKey::FETCH => return None,
        ApiKey::METADATA if has_odd_leaders(observation) => Depth::Partitions,
        _ => Depth::Values,
    };
    let outline = outliner.read(&message.layout, message.frame, depth)?.clone();
    Some(Box::new(Outlined { outline, topics: message.topics.clone() }))
}

/// Whether it is worth decoding the partitions, which are mostly known from an equal response.
fn has_odd_leaders(response: &Observation<'_>) -> bool {
    let Some(list) = response.leaders.as_ref().filter(|list| !list.nodes.is_empty()) else { return false };
    let brokers: HashSet<i64> = response.rows_with(Field::NodeId).map(|(_, id)| id.int()).collect();
    list.examples().next().is_none() || list.nodes.iter().any(|leader| !brokers.contains(leader))
}
