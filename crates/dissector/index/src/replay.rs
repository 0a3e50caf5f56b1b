//! Reads captures again, for reports that only know after the first pass what else they need.

use std::io;
use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use kafkascope_pipeline::{CaptureInput, Input, Numbers, Selection};
use kafkascope_protocol::dissect::TopicNames;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::history::NewBatchOutcomes;
use kafkascope_traffic::capture::{Captures, Source};
use kafkascope_traffic::conversation;
use kafkascope_traffic::stream::KeyLog;

use crate::{Indexer, MessageIndex};

/// Makes more inputs with the messages of another, and the same numbers for them.
#[derive(Debug)]
pub struct Replay<'p> {
    sources: Vec<Source>,
    uses_host_names: bool,
    catalog: &'p Catalog,
    options: conversation::Options,
    keys: KeyLog,
    topics: TopicNames,
    batch_outcomes: Option<NewBatchOutcomes>,
    jobs: NonZeroUsize,
}

impl<'p> Replay<'p> {
    /// The captures must have been opened with [`Reread::Yes`](kafkascope_traffic::capture::Reread::Yes).
    pub fn new(input: &CaptureInput<'p>) -> Self {
        Self {
            sources: input.captures.sources(),
            uses_host_names: input.captures.names().uses_host_names(),
            catalog: input.catalog,
            options: input.options.clone(),
            keys: input.keys.clone(),
            topics: input.topics.clone(),
            batch_outcomes: input.batch_outcomes,
            jobs: input.jobs,
        }
    }

    /// An index of all messages and packets.
    pub fn index(&self) -> io::Result<MessageIndex<'p>> {
        let captures = Captures::reopen(&self.sources).map_err(io::Error::other)?;
        let index = MessageIndex::new(self.catalog).with_jobs(Some(self.jobs));
        let indexer = Indexer::new(&index, captures, self.options.clone());
        indexer.with_keys(self.keys.clone()).with_topics(&self.topics).run(&AtomicBool::new(false));
        Ok(index)
    }

    /// The messages with these numbers, of which there must be at least one.
    pub fn messages(&self, numbers: impl IntoIterator<Item = u64>) -> io::Result<Input<'p, 'p>> {
        let captures = Captures::reopen(&self.sources).map_err(io::Error::other)?;
        if self.uses_host_names {
            captures.names().use_host_names();
        }
        Ok(Input::Captures(Box::new(CaptureInput {
            captures,
            catalog: self.catalog,
            options: self.options.clone(),
            keys: self.keys.clone(),
            topics: self.topics.clone(),
            selection: Selection::new(numbers.into_iter().map(Numbers::one).collect(), None),
            filter: None,
            batch_outcomes: self.batch_outcomes,
            late_names: None,
            jobs: self.jobs,
            // The first pass has reported it.
            early_damage: Vec::new(),
            on_damage: Box::new(|_| {}),
        })))
    }
}
