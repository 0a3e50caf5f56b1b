//! `split-keys`: producers send the same keys to different partitions.

use kafkascope_models::observation::EventType;

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let events = cx.timeline.events().iter().filter(|event| event.kind.event_type() == EventType::Partitions);
    let grown: HashSet<_> = events.filter_map(|event| event.subject.topic).collect();
    for (topic, split) in cx.keys.topics.rows().filter(|(_, split)| split.requests.count >= cx.threshold("count")) {
        if let Some([(one, first), (other, second)]) = split.example.filter(|_| !split.is_spread) {
            let case = cases.add(Subject::ALL.topic(*topic), &split.requests).filter("api=Produce type=request");
            case.with("one", one).with("first", first).with("other", other).with("second", second);
            case.infer("partitioners", grown.contains(topic));
        }
    }
}
