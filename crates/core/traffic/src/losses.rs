//! What is missing from captures, or can't be read in them.

use kafkascope_base::units::plural;

use crate::capture::PacketCounters;
use crate::stream::TlsCounters;
use crate::{conversation, stream};

/// The counts of all stages of reading.
#[derive(Debug, Clone)]
pub struct Totals {
    /// Packets.
    pub packets: PacketCounters,
    /// TCP streams.
    pub streams: stream::Counters,
    /// Kafka messages.
    pub messages: conversation::Counters,
    /// TLS connections.
    pub tls: TlsCounters,
    /// Packets that the capturing program dropped.
    pub drops: u64,
    /// Reports of damaged or truncated captures.
    pub input_errors: u64,
    /// Pipes that weren't read to their end, because the user stopped that.
    pub interrupted_pipes: u64,
}

/// Something that is missing from a capture, or can't be read.
#[derive(Debug, Clone, Copy)]
pub struct Loss {
    /// Name in JSON.
    pub key: &'static str,
    /// How often it occurred.
    pub count: u64,
    /// With `(s)` for the plural.
    pub text: &'static str,
}

impl Loss {
    /// Describes it, if it occurred.
    pub fn note(self) -> Option<String> {
        (self.count > 0).then(|| plural(self.count, self.text))
    }
}

impl Totals {
    /// All kinds of losses that a file can have, also those that didn't occur, and the [rare ones](Totals::rare_losses).
    pub fn losses(&self) -> impl Iterator<Item = Loss> + use<> {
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

    /// The messages that the capture doesn't have in full.
    pub fn truncated(&self) -> Loss {
        Loss { key: "truncated", count: self.messages.truncated, text: "truncated message(s)" }
    }

    /// Counts the messages that a closed connection has cut off. They are no loss, because the capture has all that was
    /// sent.
    pub fn note_on_cut_off(&self) -> Option<String> {
        let count = self.messages.cut_off_to_report();
        (count > 0).then(|| plural(count, "message(s) cut off by a closed connection"))
    }

    /// The captured bytes of Kafka connections that are in no message, whatever the cause.
    pub fn skipped(&self) -> Loss {
        Loss { key: "skipped_bytes", count: self.messages.skipped_bytes, text: "byte(s) skipped outside of messages" }
    }

    /// The losses that JSON only has if they occurred.
    pub fn rare_losses(&self) -> impl Iterator<Item = Loss> + use<> {
        let text = "busy connection(s) given up to keep up with the traffic";
        let overload = Loss { key: "given_up_connections", count: self.streams.given_up, text };
        let losses = [overload, self.multipath(), self.records_not_logged()];
        losses.into_iter().filter(|loss| loss.count > 0).chain(self.interruption())
    }

    /// The messages that `encode` has made from a request log, and that had records.
    pub(crate) fn records_not_logged(&self) -> Loss {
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
}
