//! Pairs requests with their responses, so that they are listed in one row.

use std::time::{Duration, Instant};

use super::Subset;
use crate::conversation::Unanswered;
use crate::index::{MessageIndex, Step};
use crate::protocol::Side;
use crate::tui::worker::{JobContext, Worker};

/// A row of the list: a request with its response, or a response without a captured request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::tui) struct Exchange {
    /// Number of the request, or else of the response.
    pub(in crate::tui) first: u64,
    pub(in crate::tui) response: Option<u64>,
}

/// Exchanges from a position on, which replace those that were known.
pub(in crate::tui) struct Reply {
    pub(in crate::tui) from: usize,
    pub(in crate::tui) exchanges: Vec<Exchange>,
}

pub(in crate::tui) struct Pairing {
    pub(in crate::tui) worker: Worker<Subset, Reply>,
    /// The filter and the number of matching messages when the worker was started, and the time.
    basis: Option<(Option<String>, usize, Instant)>,
}

/// Messages between two replies.
const CHUNK: usize = 1 << 16;
/// Time between checks for new messages.
const INTERVAL: Duration = Duration::from_millis(30);
/// Time between starts because of new messages that match the filter.
const RESTART: Duration = Duration::from_secs(1);

impl Pairing {
    pub(in crate::tui) fn new(worker: Worker<Subset, Reply>) -> Self {
        Self { worker, basis: None }
    }

    pub(in crate::tui) fn stop(&mut self) {
        self.worker.cancel();
        self.basis = None;
    }

    /// Starts the worker if it is necessary. While a filter still looks for messages, it isn't started for each of
    /// them.
    pub(in crate::tui) fn update(&mut self, filter: Option<&str>, subset: Option<&[u64]>, is_filtering: bool) {
        let len = subset.map_or(0, <[u64]>::len);
        let is_current = self.basis.as_ref().is_some_and(|(text, known, started)| {
            text.as_deref() == filter
                && (*known == len || self.worker.is_busy() || is_filtering && started.elapsed() < RESTART)
        });
        if !is_current {
            self.basis = Some((filter.map(ToOwned::to_owned), len, Instant::now()));
            self.worker.start(subset.map(<[u64]>::to_vec));
        }
    }
}

/// Lists exchanges of which a half is in the subset; without one, all, including those that arrive later.
pub(in crate::tui) fn pair(index: &MessageIndex<'_>, subset: &Subset, context: &JobContext<'_, Reply>) {
    let is_listed = |number| subset.as_ref().is_none_or(|subset| subset.binary_search(&number).is_ok());
    let mut exchanges: Vec<Exchange> = Vec::new();
    let (mut last, mut is_first) = (0, true);
    while !context.is_cancelled() {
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
        if changed < exchanges.len() || is_first {
            let newer = exchanges.get(changed..).unwrap_or_default().to_vec();
            context.reply(Reply { from: changed, exchanges: newer });
            is_first = false;
        }
        if last == before {
            if is_finished || subset.is_some() {
                return;
            }
            std::thread::sleep(INTERVAL);
        }
    }
}

/// Why a request has no response.
pub(in crate::tui) fn no_answer(index: &MessageIndex<'_>, request: u64, is_finished: bool) -> &'static str {
    match index.entry(request).map(|entry| (entry.side, entry.unanswered)) {
        None | Some((Side::Response, _)) => "",
        Some((_, Some(Unanswered::NotCaptured))) => "response not captured",
        Some((_, Some(Unanswered::Closed))) => "no answer, connection closed",
        Some((_, Some(Unanswered::Skipped))) => "no answer",
        Some((_, Some(Unanswered::EndOfCapture))) => "capture ended",
        // Brokers don't answer by design.
        Some((_, None)) if is_finished => "no response requested",
        Some((_, None)) => "response pending",
    }
}
