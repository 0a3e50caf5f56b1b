//! The partitions in which a producer had failures or retries. Rules add them up for each producer and topic.

use kafkascope_models::model::{Mishaps, TopicWriter};
use kafkascope_models::scene::Written;

use crate::prelude::*;

/// The writes of one producer to one partition.
pub(super) struct TroubledWrites<'a> {
    pub writer: TopicWriter,
    pub written: &'a Written<'a>,
    pub mishaps: &'a Mishaps,
}

pub(super) fn troubled_writes<'a>(cx: &Context<'a>) -> Vec<TroubledWrites<'a>> {
    let mut troubled = Vec::new();
    for (&(topic, _), account) in &cx.description.partitions {
        for written in &account.writers {
            if let Some(mishaps) = written.mishaps() {
                let writer = TopicWriter { instance: written.instance, topic };
                troubled.push(TroubledWrites { writer, written, mishaps });
            }
        }
    }
    troubled
}
