//! Requests without a response.

use foldhash::HashMap;
use kafkascope_traffic::conversation::Unanswered;

/// Why requests have no response, by message number.
///
/// This is often known only long after the request, when its page is compressed. Captures of one direction consist of
/// such requests, so they take a byte each.
#[derive(Debug, Default)]
pub(super) struct UnansweredRequests {
    /// Blocks of consecutive messages, by number.
    blocks: HashMap<u64, Box<Block>>,
}

type Block = [Option<Unanswered>; BLOCK_SIZE as usize];

const BLOCK_SIZE: u64 = 512;

impl UnansweredRequests {
    pub(super) fn insert(&mut self, request: u64, reason: Unanswered) {
        let block = self.blocks.entry(request / BLOCK_SIZE).or_insert_with(|| Box::new([None; BLOCK_SIZE as usize]));
        if let Some(place) = block.get_mut((request % BLOCK_SIZE) as usize) {
            *place = Some(reason);
        }
    }

    pub(super) fn get(&self, request: u64) -> Option<Unanswered> {
        *self.blocks.get(&(request / BLOCK_SIZE))?.get((request % BLOCK_SIZE) as usize)?
    }

    /// Drops the blocks that only have messages up to this number.
    pub(super) fn forget(&mut self, messages: u64) {
        self.blocks.retain(|block, _| *block >= messages / BLOCK_SIZE);
    }

    pub(super) fn memory(&self) -> usize {
        self.blocks.len() * size_of::<Block>() + self.blocks.capacity() * size_of::<(u64, Box<Block>)>()
    }
}
