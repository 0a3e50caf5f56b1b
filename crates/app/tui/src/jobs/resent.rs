//! Finds the requests with batches that were sent before, which the list marks.

use std::collections::HashSet;

use kafkascope_index::matching::Matches;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::Filter;
use kafkascope_query::zone::Zone;

use super::filter;
use super::worker::{Worker, Workers};
use crate::input_progress::InputProgress;

pub(crate) struct Resent {
    worker: Worker<(), Matches>,
    has_started: bool,
    requests: HashSet<u64>,
}

impl Resent {
    pub(crate) fn new(decoding: DecodeOptions<'static>, workers: &Workers) -> Self {
        let worker = workers.add("finding resent batches", move |index, (), context| {
            if let Ok(resent) = Filter::parse("produce request resent", decoding.catalog, &Zone::utc()) {
                filter::filter(index, decoding, resent, context);
            }
        });
        Self { worker, has_started: false, requests: HashSet::new() }
    }

    /// Takes what was found. The search waits until a file was read.
    pub(crate) fn update(&mut self, input: &InputProgress) {
        if !self.has_started && input.messages() > 0 && (input.has_ended() || input.is_stream()) {
            self.has_started = true;
            self.worker.start(());
        }
        let changes = self.worker.replies().into_iter().flat_map(|reply| reply.changes);
        self.requests.extend(changes.filter_map(|(request, is_resent)| is_resent.then_some(request)));
    }

    pub(crate) fn contains(&self, request: u64) -> bool {
        self.requests.contains(&request)
    }

    /// The requests that were found, in any order.
    pub(crate) fn requests(&self) -> impl Iterator<Item = u64> {
        self.requests.iter().copied()
    }

    /// Drops the messages up to a number.
    pub(crate) fn forget(&mut self, last: u64) {
        self.requests.retain(|number| *number > last);
    }
}
