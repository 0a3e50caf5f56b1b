//! Keeps recent Produce requests, so that their records only have to be read if they may be sent again.

use std::collections::VecDeque;

use foldhash::HashMap;

use super::attempt::Attempt;
use super::fingerprint::{self, Fingerprint};

/// The memory for all requests.
const MAX_SIZE: usize = 48 << 20;
/// The part of that memory for requests with an outcome.
const MAX_SETTLED_SIZE: usize = 8 << 20;
/// What a request takes besides its bytes.
const OVERHEAD: usize = 256;
/// The limit of the records that all streams together track one by one.
const MAX_TRACKED_RECORDS: usize = 1 << 18;
/// The list of numbers is only cleaned when it is this many times too long, so that the work stays linear.
const MAX_ORDER_FACTOR: usize = 4;

#[derive(Debug, Default)]
pub(super) struct Frames {
    /// The bytes of each request, by its message number.
    requests: HashMap<u64, Box<[u8]>>,
    /// The numbers of the requests, the oldest first. Some may have been removed since.
    order: VecDeque<u64>,
    size: usize,
    settled: VecDeque<SettledFrame>,
    settled_size: usize,
    tracked_records: usize,
    /// Records that may have failed couldn't be compared.
    pub is_limited: bool,
}

/// A request with an outcome. It is kept for a while, because the producer may have missed the response.
#[derive(Debug)]
struct SettledFrame {
    request: u64,
    size: usize,
}

impl Frames {
    pub(super) fn add(&mut self, request: u64, frame: Box<[u8]>) {
        self.size += frame.len() + OVERHEAD;
        self.requests.insert(request, frame);
        self.order.push_back(request);
        if self.order.len() > MAX_ORDER_FACTOR * self.requests.len() {
            self.order.retain(|request| self.requests.contains_key(request));
        }
        while self.size > MAX_SIZE
            && let Some(oldest) = self.order.pop_front()
        {
            self.remove(oldest);
        }
    }

    pub(super) fn get(&self, request: u64) -> Option<&[u8]> {
        self.requests.get(&request).map(|frame| &**frame)
    }

    pub(super) fn has(&self, request: u64) -> bool {
        self.requests.contains_key(&request)
    }

    /// Notes that a request has its outcome.
    pub(super) fn settle(&mut self, request: u64) {
        let Some(frame) = self.get(request) else { return };
        let size = frame.len() + OVERHEAD;
        self.settled.push_back(SettledFrame { request, size });
        self.settled_size += size;
        while self.settled_size > MAX_SETTLED_SIZE
            && let Some(oldest) = self.settled.pop_front()
        {
            self.settled_size -= oldest.size;
            self.remove(oldest.request);
        }
    }

    fn remove(&mut self, request: u64) {
        if let Some(frame) = self.requests.remove(&request) {
            self.size -= frame.len() + OVERHEAD;
        }
    }

    /// Counts records that a stream has begun to track, until it releases them.
    pub(super) fn reserve(&mut self, records: usize) {
        self.tracked_records += records;
    }

    pub(super) fn release(&mut self, records: usize) {
        self.tracked_records -= records;
    }

    /// Returns a fingerprint for each record of an attempt, or none at a limit.
    pub(super) fn fingerprints(&mut self, attempt: &Attempt) -> Vec<Fingerprint> {
        let count = attempt.records as usize;
        let has_room = self.tracked_records.saturating_add(count) <= MAX_TRACKED_RECORDS;
        if has_room && let Some(frame) = self.get(attempt.request) {
            let batches = frame.get(attempt.bytes.start as usize..attempt.bytes.end as usize);
            return batches.map_or_default(|batches| fingerprint::of_records(batches, count));
        }
        if !attempt.is_acknowledged() {
            self.is_limited = true;
        }
        Vec::new()
    }
}
