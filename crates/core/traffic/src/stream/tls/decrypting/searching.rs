//! Runs the searches that [`Matching`](super::Matching) schedules, and decrypts the connections that they find.

use std::collections::BTreeMap;
use std::time::Duration;

use kafkascope_base::time::Time;

use super::{State, TlsDecryptor};
use crate::stream::StreamSink;
use crate::stream::tls::connection::TlsConnection;
use crate::stream::tls::context::Context;
use crate::stream::tls::matching::{Matching, Results};
use crate::stream::tls::search::Wanted;
use crate::stream::tls::searches::Outcome;

/// While no packets arrive, a live capture waits this long for a search.
const PATIENCE: Duration = Duration::from_millis(50);

impl<S: StreamSink + ?Sized> TlsDecryptor<S> {
    /// Called after each packet.
    #[inline]
    pub(crate) fn tick(&mut self, now: Time) {
        self.now = now;
        if self.matching.is_due(now) {
            self.collect(Duration::ZERO);
            if self.matching.is_due(now) {
                self.search(true);
            }
        }
    }

    pub(super) fn search_while_idle(&mut self) {
        self.collect(Duration::ZERO);
        if self.matching.has_waiting() {
            self.search(false);
        }
        self.collect(PATIENCE);
    }

    pub(super) fn search_at_end(&mut self) {
        self.collect(Duration::MAX);
        self.matching.is_live = false;
        self.search(true);
    }

    fn collect(&mut self, patience: Duration) {
        if let Some(results) = self.matching.results(patience) {
            self.apply(&results);
        }
    }

    /// Looks for the connections that wait, unless a search is running. With `retries`, also for those that weren't found.
    #[cold]
    pub(super) fn search(&mut self, retries: bool) {
        if self.matching.is_running() {
            return;
        }
        let Self { connections, closed, context, matching, .. } = self;
        context.keys.check_files(true);
        matching.refill(context.budget.received, self.now);
        let (mut candidates, mut wanted) =
            (matching.candidates(context.keys.traffic_secrets(), retries), BTreeMap::new());
        let mut add = |tls: &mut TlsConnection, from: u64| match tls.needs_search().then(|| tls.specimens()) {
            Some(Some(records)) if !records.is_empty() => {
                wanted.insert(tls.id(), Wanted { records, client: tls.likely_client(), from });
            }
            Some(None) => {
                tls.wait(context);
                matching.miss(tls.id(), u64::MAX);
            }
            Some(_) if from > 0 => {}
            // Its next bytes will add it again.
            _ => matching.remove(tls.id()),
        };
        candidates.retain(|id, from| {
            let Some(State::Tls(tls)) = connections.get_mut(id) else { return true };
            add(tls, *from);
            false
        });
        for (tls, _) in closed.iter_mut().take(if candidates.is_empty() { 0 } else { usize::MAX }) {
            if let Some(from) = candidates.remove(&tls.id()) {
                add(tls, from);
            }
        }
        for id in candidates.into_keys() {
            matching.remove(id);
        }
        if let Some(results) = matching.start(&context.keys, wanted) {
            self.apply(&results);
        }
    }

    fn apply(&mut self, results: &Results) {
        let Self { connections, closed, context, matching, .. } = self;
        let mut has_closed = false;
        for (id, result) in results {
            match connections.get_mut(id) {
                Some(State::Tls(tls)) => conclude(tls, *result, context, matching),
                _ => has_closed = true,
            }
        }
        for (mut tls, end) in if has_closed { std::mem::take(closed) } else { [].into() } {
            if let Some(result) = results.get(&tls.id()) {
                conclude(&mut tls, *result, context, matching);
            }
            if tls.needs_secrets() { closed.push_back((tls, end)) } else { tls.close(context, Some(end)) }
        }
        matching.schedule(self.now);
    }
}

fn conclude<S: StreamSink + ?Sized>(
    tls: &mut TlsConnection,
    (outcome, tried): (Outcome, u64),
    context: &mut Context<S>,
    matching: &mut Matching,
) {
    matching.remove(tls.id());
    match outcome {
        Outcome::Found(found) => tls.adopt(context, found),
        _ if !tls.needs_search() => {}
        Outcome::Missed => {
            let is_repeated = tls.miss(context);
            matching.miss(tls.id(), if is_repeated { 0 } else { tried });
        }
        Outcome::Skipped => {
            tls.skip(context);
            matching.skip(tls.id(), tried);
        }
    }
}
