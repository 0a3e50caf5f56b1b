//! `short-commits`: a consumer commits the offset of its last record instead of the next one.
//!
//! It has done so at least three times in one topic while it had no backlog, and none of its commits in that topic has included
//! all delivered records. The capture must have all its messages.

use kafkascope_models::model::{Position, short_commits};

use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct OneShort {}
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut by_topic = Ordered::<_, Vec<&Position>>::default();
    for (&(consumer, (topic, _)), position) in cx.partitions.positions.all.rows() {
        by_topic.entry((consumer, topic)).or_default().push(position);
    }
    for ((consumer, topic), positions) in by_topic {
        if let Some(commits) = short_commits(positions)
            && let Some(watched) = cx.coverage.client(consumer)
        {
            let subject = Subject::of(consumer).topic(topic);
            cases.add_absence(subject, &commits, watched, OneShort {}).filter("api=OffsetCommit");
        }
    }
}
