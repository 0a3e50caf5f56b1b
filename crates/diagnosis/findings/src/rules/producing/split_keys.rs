//! `split-keys`: producers send the same keys to different partitions.
//!
//! At least `count` keys of a topic went to one partition from one client, and to another partition from another client.
//! A topic in which one client spreads a key itself isn't reported, because keys don't choose its partitions.

use kafkascope_models::observation::{EventType, Symbol};

use crate::prelude::*;

figures! {
    /// Two clients, and the partitions to which they sent one key.
    #[fills("Summary", "Inference: partitioners")]
    struct Mismatch { one: Client, first: i64, other: Client, second: i64 }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let grown = topics_with_new_partitions(cx);
    for (&topic, keys) in cx.producers.split_keys() {
        if keys.is_spread || keys.requests.count < cx.threshold("count") {
            continue;
        }
        let Some([one, other]) = keys.example else { continue };
        let figures = Mismatch { one: one.client, first: one.partition, other: other.client, second: other.partition };
        let case = cases.add(Subject::ALL.topic(topic), &keys.requests, figures).filter("api=Produce type=request");
        case.situation("partitions were added", grown.contains(&topic));
        // With more partitions, the same partitioner gives other results too.
        if !grown.contains(&topic) {
            case.infer("partitioners");
        }
    }
}

fn topics_with_new_partitions(cx: &Context<'_>) -> HashSet<Symbol> {
    let events = cx.timeline.events().iter().filter(|event| event.kind.event_type() == EventType::Partitions);
    events.filter_map(|event| event.subject.topic).collect()
}
