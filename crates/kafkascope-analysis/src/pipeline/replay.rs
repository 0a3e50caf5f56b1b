//! Reads captures again, for reports that only know after the first pass what else they need.

use std::io;
use std::num::NonZeroUsize;
use std::sync::Arc;

use kafkascope_protocol::dissect::{DecodeOptions, TopicNames};
use kafkascope_traffic::capture::{Captures, Source};
use kafkascope_traffic::conversation;
use kafkascope_traffic::stream::KeyLog;

use super::{CaptureInput, Input, Numbers, Selection};
use crate::filter::{Filter, Matcher};

/// Makes more inputs with the messages of another, and the same numbers for them.
#[derive(Debug)]
pub struct Replay<'p> {
    sources: Vec<Source>,
    uses_host_names: bool,
    decoding: DecodeOptions<'p>,
    options: conversation::Options,
    keys: KeyLog,
    topics: TopicNames,
    selection: Selection,
    filter: Option<Filter>,
    jobs: NonZeroUsize,
}

impl<'p> Replay<'p> {
    /// The captures must have been opened with [`Reread::Yes`](kafkascope_traffic::capture::Reread::Yes).
    pub fn new(input: &CaptureInput<'p>, decoding: DecodeOptions<'p>) -> Self {
        Self {
            sources: input.captures.sources(),
            uses_host_names: input.captures.names().uses_host_names(),
            decoding,
            options: input.options.clone(),
            keys: input.keys.clone(),
            topics: input.topics.clone(),
            selection: input.selection.clone(),
            filter: input.filter.as_ref().map(|matcher| matcher.filter().clone()),
            jobs: input.jobs,
        }
    }

    /// The messages that the first input selected.
    pub fn selected(&self) -> io::Result<Input<'p, 'p>> {
        let filter = self.filter.clone().map(|filter| Matcher::new(Arc::new(filter), self.decoding));
        self.input(self.selection.clone(), filter)
    }

    /// The messages with these numbers, of which there must be at least one.
    pub fn messages(&self, numbers: impl IntoIterator<Item = u64>) -> io::Result<Input<'p, 'p>> {
        self.input(Selection::new(numbers.into_iter().map(Numbers::one).collect(), None), None)
    }

    fn input(&self, selection: Selection, filter: Option<Matcher<'p>>) -> io::Result<Input<'p, 'p>> {
        let captures = Captures::reopen(&self.sources).map_err(io::Error::other)?;
        if self.uses_host_names {
            captures.names().use_host_names();
        }
        Ok(Input::Captures(Box::new(CaptureInput {
            captures,
            catalog: self.decoding.catalog,
            options: self.options.clone(),
            keys: self.keys.clone(),
            topics: self.topics.clone(),
            selection,
            filter,
            jobs: self.jobs,
            // The first pass has reported it.
            early_damage: Vec::new(),
            on_damage: Box::new(|_| {}),
        })))
    }
}
