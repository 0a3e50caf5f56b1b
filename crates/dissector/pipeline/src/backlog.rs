//! Lets the reading thread go on while the workers wait for the look-ahead, so that both passes run at the same time.
//!
//! An id without a name keeps the first batch from being rendered until the whole capture has been searched. The batches
//! that are found meanwhile wait here without their frames, which a worker reads from the capture again.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use kafkascope_traffic::capture::Source;

use crate::batch::Batch;
use crate::rendering::Destination;

/// The memory of all waiting batches. With more, the reading thread waits for the workers.
const MAX_MEMORY: usize = 24 << 20;
/// While the workers are busy, this is how often the reading thread checks whether one has begun to look ahead.
const CHECK_INTERVAL: Duration = Duration::from_millis(2);

/// Batches for which the workers have no room yet.
#[derive(Default)]
pub(super) struct Backlog<'p> {
    /// Where frames can be read again. Without any, no batch is kept.
    sources: Arc<[Source]>,
    batches: VecDeque<Batch<'p>>,
    memory: usize,
    /// Carries the next waiting batch to the workers, so that they keep using the same few buffers.
    carrier: Batch<'p>,
}

impl<'p> Backlog<'p> {
    pub(super) fn new(sources: Vec<Source>) -> Self {
        Self { sources: sources.into(), ..Self::default() }
    }

    /// Passes a batch to the workers after those that wait, or keeps it. It is empty afterwards.
    pub(super) fn submit(&mut self, batch: &mut Batch<'p>, destination: &mut dyn Destination<'p>) {
        while self.memory < MAX_MEMORY && !self.sources.is_empty() {
            if destination.has_room() {
                if !self.submit_first(destination) {
                    break;
                }
            } else if batch.is_looking_ahead() {
                let Some(unloaded) = batch.unload(&self.sources) else { break };
                self.memory += unloaded.memory();
                return self.batches.push_back(unloaded);
            } else {
                destination.wait_for_results(CHECK_INTERVAL);
            }
        }
        self.submit_waiting(destination);
        destination.submit(batch);
    }

    /// Passes all waiting batches to the workers.
    pub(super) fn submit_waiting(&mut self, destination: &mut dyn Destination<'p>) {
        while self.submit_first(destination) {}
    }

    /// Returns false if no batch waits.
    fn submit_first(&mut self, destination: &mut dyn Destination<'p>) -> bool {
        let Some(mut first) = self.batches.pop_front() else { return false };
        self.memory -= first.memory();
        if destination.wants_more() {
            first.move_to(&mut self.carrier);
            destination.submit(&mut self.carrier);
        }
        true
    }
}
