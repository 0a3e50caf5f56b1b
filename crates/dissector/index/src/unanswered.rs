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

/// Why a request has no response.
#[derive(Debug, Clone, Copy)]
pub(super) enum NoResponse {
    /// The client doesn't want one.
    NotRequested,
    Unanswered(Unanswered),
}

type Block = [Option<NoResponse>; BLOCK_SIZE as usize];

const BLOCK_SIZE: u64 = 512;

impl UnansweredRequests {
    pub(super) fn insert(&mut self, request: u64, reason: NoResponse) {
        let block = self.blocks.entry(request / BLOCK_SIZE).or_insert_with(|| Box::new([None; BLOCK_SIZE as usize]));
        if let Some(place) = block.get_mut((request % BLOCK_SIZE) as usize) {
            *place = Some(reason);
        }
    }

    pub(super) fn reason(&self, request: u64) -> Option<NoResponse> {
        *self.blocks.get(&(request / BLOCK_SIZE))?.get((request % BLOCK_SIZE) as usize)?
    }

    /// The reason, if the client wanted a response.
    pub(super) fn get(&self, request: u64) -> Option<Unanswered> {
        match self.reason(request)? {
            NoResponse::NotRequested => None,
            NoResponse::Unanswered(reason) => Some(reason),
        }
    }

    /// Drops the blocks that only have messages up to this number.
    pub(super) fn forget(&mut self, messages: u64) {
        self.blocks.retain(|block, _| *block >= messages / BLOCK_SIZE);
    }

    pub(super) fn memory(&self) -> usize {
        self.blocks.len() * size_of::<Block>() + self.blocks.capacity() * size_of::<(u64, Box<Block>)>()
    }
}
