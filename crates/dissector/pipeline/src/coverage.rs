//! What a capture can't show. That no problem was found is only evidence for the rest.

use kafkascope_base::units::plural;

use super::Summary;

/// Something that is missing from a capture, or can't be read.
#[derive(Debug, Clone, Copy)]
pub struct Loss {
    /// Name in JSON.
    pub key: &'static str,
    pub count: u64,
    /// With `(s)` for the plural.
    pub text: &'static str,
}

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

impl Loss {
    /// Describes it, if it occurred.
    pub fn note(self) -> Option<String> {
        (self.count > 0).then(|| plural(self.count, self.text))
    }
}

impl Summary {
    /// All kinds of losses that a file can have, also those that didn't occur, and the [rare ones](Summary::rare_losses).
    pub fn losses(&self) -> impl Iterator<Item = Loss> {
        let Self { packets, streams, messages, tls, .. } = self;
        let unreadable = packets.lost_fragments
            + packets.tunnels
            + packets.invalid_headers
            + packets.wrong_checksums
            + packets.unknown_link;
        let losses = [
            ("dropped_packets", self.drops, "packet(s) dropped during capture"),
            ("gaps", streams.gaps, "gap(s)"),
            ("truncated", messages.truncated, self.truncated().text),
            ("unmatched", messages.unmatched, "unmatched response(s)"),
            ("one_direction", messages.one_way, "connection(s) captured in one direction only"),
            ("before_stream_start", streams.before_start, "packet(s) from before the start of a stream"),
            ("tls_not_decrypted", tls.undecrypted(), "TLS connection(s) not decrypted"),
            ("tls_partly_decrypted", tls.partly_decrypted, "TLS connection(s) only partly decrypted"),
            ("invalid_lengths", messages.invalid_lengths, "invalid frame length(s)"),
            ("dropped_connections", streams.evicted, "idle connection(s) dropped"),
            ("unreadable_packets", unreadable, "unreadable packet(s)"),
            ("input_errors", self.input_errors, "error(s) in the input"),
        ];
        let losses = losses.into_iter().map(|(key, count, text)| Loss { key, count, text });
        losses.chain(self.rare_losses()).chain([self.skipped()])
    }

    /// The messages that lack bytes. If closed connections explain all of them, the capture has missed none of these bytes.
    pub fn truncated(&self) -> Loss {
        let count = self.messages.truncated;
        let is_explained = count == self.messages.cut_by_close;
        let text = if is_explained { "message(s) cut off by a closed connection" } else { "truncated message(s)" };
        Loss { key: "truncated", count, text }
    }

    /// The captured bytes of Kafka connections that are in no message, whatever the cause.
    pub fn skipped(&self) -> Loss {
        Loss { key: "skipped_bytes", count: self.messages.skipped_bytes, text: "byte(s) skipped outside of messages" }
    }

    /// The losses that JSON only has if they occurred.
    pub fn rare_losses(&self) -> impl Iterator<Item = Loss> {
        let text = "busy connection(s) given up to keep up with the traffic";
        let overload = Loss { key: "given_up_connections", count: self.streams.given_up, text };
        let losses = [overload, self.multipath(), self.records_not_logged()];
        losses.into_iter().filter(|loss| loss.count > 0).chain(self.interruption())
    }

    /// The messages that `encode` has made from a request log, and that had records.
    pub fn records_not_logged(&self) -> Loss {
        let text = "message(s) without records (the request log leaves them out)";
        Loss { key: "records_not_logged", count: self.messages.records_not_logged, text }
    }

    /// The subflows that aren't decoded from some point on, because each has only pieces of a stream.
    pub fn multipath(&self) -> Loss {
        let text = "Multipath TCP subflow(s) given up (joining them isn't supported)";
        Loss { key: "multipath_subflows", count: self.streams.subflows, text }
    }

    /// The pipes that weren't read to their end, if there are any.
    pub fn interruption(&self) -> Option<Loss> {
        let count = self.interrupted_pipes;
        (count > 0).then_some(Loss { key: "interrupted_pipes", count, text: "pipe(s) interrupted before the end" })
    }

    /// Describes the losses that occurred: `2 gaps`. A capture is only called complete if there are none.
    pub fn missing(&self) -> Vec<String> {
        let losses = self.losses().filter_map(Loss::note);
        losses.chain(self.stopped_early.then(|| "stopped at --count".to_owned())).chain(self.exceeded()).collect()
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
