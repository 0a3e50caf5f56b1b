//! What a capture can't show. That no problem was found is only evidence for the rest.

use kafkascope_traffic::losses::{Loss, Totals};

use super::Summary;

/// A limit that several parts can reach, and that others ask about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Limit {
    /// There were too many connections to keep all of them.
    Connections,
}

impl Limit {
    /// Its entry in [`Summary::limits`].
    pub fn name(self) -> &'static str {
        match self {
            Self::Connections => "connections",
        }
    }
}

impl Summary {
    /// The counts from which the losses follow.
    pub fn totals(&self) -> Totals {
        let Self { packets, streams, messages, drops, input_errors, interrupted_pipes, .. } = *self;
        Totals { packets, streams, messages, tls: self.tls.clone(), drops, input_errors, interrupted_pipes }
    }

    /// Describes the losses that occurred: `2 gaps`. A capture is only called complete if there are none.
    pub fn missing(&self) -> Vec<String> {
        let losses = self.totals().losses().filter_map(Loss::note);
        let stop = self.stopped_early.then(|| "stopped at --count".to_owned());
        losses.chain(stop).chain(self.missed.note()).chain(self.exceeded()).collect()
    }

    /// Whether any part has reached this limit.
    pub fn has_reached(&self, limit: Limit) -> bool {
        self.limits.contains(&limit.name())
    }

    /// Records that a limit was reached, unless that is known already.
    pub fn add_limit(&mut self, limit: Limit) {
        if !self.has_reached(limit) {
            self.limits.push(limit.name());
        }
    }

    /// Describes the limits that were reached.
    pub fn exceeded(&self) -> impl Iterator<Item = String> {
        self.limits.iter().map(|what| format!("too many {what} to track"))
    }

    /// Whether no Kafka connection was captured in both directions.
    pub fn is_one_way(&self) -> bool {
        self.messages.one_way > 0 && self.messages.one_way >= self.messages.connections
    }
}
