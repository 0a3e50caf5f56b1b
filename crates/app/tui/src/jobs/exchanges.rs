//! Pairs requests with their responses, so that they are listed in one row.

use std::sync::Arc;
use std::time::{Duration, Instant};

use kafkascope_index::{MessageIndex, Step};
use kafkascope_protocol::protocol::Side;

use crate::clock::Clock;
use crate::jobs::messages::MessageList;
use crate::jobs::worker::{JobContext, Worker};

/// A row of the list: a request with its response, or a response without a captured request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Exchange {
    /// Number of the request, or else of the response.
    pub(crate) first: u64,
    pub(crate) response: Option<u64>,
}

/// Exchanges from a position on, which replace those that were known.
pub(crate) struct Reply {
    pub(crate) from: usize,
    pub(crate) exchanges: Vec<Exchange>,
    /// They aren't in capture order.
    pub(crate) is_sorted: bool,
}

pub(crate) struct Pairing {
    pub(crate) worker: Worker<MessageList, Reply>,
    /// The filter and the number of matching messages when the worker was started, and the time.
    basis: Option<(Option<String>, usize, Instant)>,
    /// The order of the messages at that time.
    order: Option<Arc<[u64]>>,
    /// The next reply is the first one in that order.
    pub(crate) has_new_order: bool,
}

/// Messages between two replies.
const CHUNK: usize = 1 << 16;
/// Time between starts because of new messages that match the filter. Each start reads all messages.
const REST: Duration = Duration::from_millis(100);
const REST_PER_MESSAGE: Duration = Duration::from_micros(1);

impl Pairing {
    pub(crate) fn new(worker: Worker<MessageList, Reply>) -> Self {
        Self { worker, basis: None, order: None, has_new_order: false }
    }

    pub(crate) fn stop(&mut self) {
        self.worker.cancel();
        self.basis = None;
    }

    /// Starts the worker if it is necessary. While more matches are to come, it `may_lag` instead of starting for
    /// each of them.
    pub(crate) fn update(&mut self, filter: Option<&str>, messages: &MessageList, may_lag: bool, clock: &Clock) {
        let len = messages.subset.as_ref().map_or(0, Vec::len);
        let [known, order] = [&self.order, &messages.order].map(|order| order.as_ref().map(|order| order.as_ptr()));
        let rest = REST + REST_PER_MESSAGE.saturating_mul(messages.kept().try_into().unwrap_or(u32::MAX));
        let is_current = self.basis.as_ref().is_some_and(|(text, known, started)| {
            text.as_deref() == filter
                && (*known == len || self.worker.is_busy() || may_lag && !clock.has_reached(*started + rest))
        });
        if !is_current || known != order {
            self.has_new_order |= known != order;
            self.order.clone_from(&messages.order);
            self.basis = Some((filter.map(ToOwned::to_owned), len, clock.now()));
            self.worker.start(messages.clone());
        }
    }
}

/// Lists exchanges of which a half is in the subset; without one, all, including those that arrive later. It ends when
/// the index forgets messages.
pub(crate) fn pair(index: &MessageIndex<'_>, messages: &MessageList, context: &JobContext<'_, Reply>) {
    let MessageList { subset, order, .. } = messages;
    let is_listed = |number| subset.as_ref().is_none_or(|subset| subset.binary_search(&number).is_ok());
    let mut exchanges: Vec<Exchange> = Vec::new();
    let (mut last, mut is_first) = (0, true);
    while !context.is_cancelled() && index.forgotten().messages == messages.forgotten {
        // In this order, no message is missed.
        let is_finished = index.status().finished;
        let mut changed = exchanges.len();
        let before = last;
        for entry in index.entries(last, Step::Forward).take(CHUNK) {
            last = entry.index;
            let request = entry.request.filter(|_| entry.side == Side::Response);
            let Some(request) = request else {
                if is_listed(entry.index) {
                    exchanges.push(Exchange { first: entry.index, response: None });
                }
                continue;
            };
            let at = exchanges.partition_point(|exchange| exchange.first < request);
            match exchanges.get_mut(at).filter(|exchange| exchange.first == request) {
                Some(exchange) => exchange.response = Some(entry.index),
                None if is_listed(entry.index) => {
                    exchanges.insert(at, Exchange { first: request, response: Some(entry.index) });
                }
                None => continue,
            }
            changed = changed.min(at);
        }
        if let Some(order) = order {
            if last == before || last >= messages.total {
                return context.reply(Reply { from: 0, exchanges: sorted(exchanges, order), is_sorted: true });
            }
        } else if subset.is_some() {
            // They replace those of fewer matches, and a part of them could lack the selected one.
            if last - before < CHUNK as u64 {
                return context.reply(Reply { from: 0, exchanges, is_sorted: false });
            }
        } else if changed < exchanges.len() || is_first {
            let newer = exchanges.get(changed..).unwrap_or_default().to_vec();
            context.reply(Reply { from: changed, exchanges: newer, is_sorted: false });
            is_first = false;
        }
        if last == before {
            if is_finished {
                return;
            }
            context.wait_for_index();
        }
    }
}

/// Sorts exchanges by the half that comes first in an order of messages.
fn sorted(mut exchanges: Vec<Exchange>, order: &[u64]) -> Vec<Exchange> {
    let rows: foldhash::HashMap<u64, usize> = order.iter().copied().zip(0..).collect();
    let row = |number: Option<u64>| number.and_then(|number| rows.get(&number).copied()).unwrap_or(usize::MAX);
    exchanges.sort_by_cached_key(|exchange| row(Some(exchange.first)).min(row(exchange.response)));
    exchanges
}
