//! Frees large messages in the background. Returning their memory takes longer than a key may.

use std::sync::{Arc, Mutex};

use kafkascope_inspect::decoded::DecodedMessage;

use super::task::lock;
use super::worker::Workers;

type Shared = Arc<DecodedMessage<'static>>;

/// A message with fewer bytes and nodes is freed within a millisecond.
const LARGE_FRAME: usize = 4 << 20;
const LARGE_TREE: usize = 50_000;

/// Keeps large messages alive, so that the loop never drops their last reference.
pub(crate) struct Freeing {
    kept: Vec<Shared>,
    workers: Workers,
}

impl Freeing {
    pub(crate) fn new(workers: &Workers) -> Self {
        Self { kept: Vec::new(), workers: workers.clone() }
    }

    /// Keeps the large ones of the messages that are in use, and frees those that nothing uses any more.
    pub(crate) fn update<'m>(&mut self, in_use: impl Iterator<Item = &'m Shared>) {
        for message in in_use {
            let is_large = message.frame.len() >= LARGE_FRAME || message.tree.nodes().len() >= LARGE_TREE;
            if is_large && !self.kept.iter().any(|kept| Arc::ptr_eq(kept, message)) {
                self.kept.push(Arc::clone(message));
            }
        }
        let unused: Vec<Shared> = self.kept.extract_if(.., |message| Arc::strong_count(message) == 1).collect();
        if !unused.is_empty() {
            let unused = Mutex::new(unused);
            self.workers.start_detached("freeing messages", move || lock(&unused).clear());
        }
    }
}
