//! State shared by all TLS connections.

use std::collections::BTreeMap;

use super::keylog::KeyLog;
use super::keys::Budget;
use super::outline::Alert;
use super::suite::Tls;
use crate::capture::Spool;
use crate::decisions::DecisionLog;
use crate::stream::{ConnectionId, TlsTrace};

/// TLS connections by outcome, for the closing summary.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Decrypted connections.
    pub decrypted: u64,
    /// Decrypted connections of which a part couldn't be decrypted.
    pub partly_decrypted: u64,
    /// Connections whose secrets aren't in the key log.
    pub without_secrets: u64,
    /// Connections whose secrets are known, but don't decrypt anything.
    pub wrong_secrets: u64,
    /// Connections that were opened before the capture started, and that no secret fits.
    pub without_handshake: u64,
    /// Connections with an incomplete handshake that no secret fits.
    pub incomplete_handshakes: u64,
    /// [`WithoutHellos::needing_handshake`] of [`Counters::opened_before`] and of [`Counters::incomplete`].
    pub needing_handshake: [u64; 2],
    /// [`WithoutHellos::without_records`] of [`Counters::opened_before`] and of [`Counters::incomplete`].
    pub without_records: [u64; 2],
    /// [`WithoutHellos::skipped_searches`] of [`Counters::opened_before`] and of [`Counters::incomplete`].
    pub skipped_searches: [u64; 2],
    /// Connections with an unsupported version or cipher suite.
    pub unsupported: BTreeMap<Tls, u64>,
    /// Invalid lines in key logs.
    pub invalid_lines: u64,
    /// Connections whose secrets were dropped because the key log has too many.
    pub dropped_secrets: u64,
}

impl Counters {
    /// Number of connections that weren't decrypted.
    pub fn undecrypted(&self) -> u64 {
        let unsupported: u64 = self.unsupported.values().sum();
        self.without_secrets + self.wrong_secrets + self.without_handshake + self.incomplete_handshakes + unsupported
    }

    /// Why the connections that were opened before the capture weren't decrypted.
    pub fn opened_before(&self) -> WithoutHellos {
        let Self {
            needing_handshake: [needing_handshake, _],
            without_records: [without_records, _],
            skipped_searches: [skipped_searches, _],
            ..
        } = *self;
        WithoutHellos { total: self.without_handshake, needing_handshake, without_records, skipped_searches }
    }

    /// Why the connections with an incomplete handshake weren't decrypted.
    pub fn incomplete(&self) -> WithoutHellos {
        let Self {
            needing_handshake: [_, needing_handshake],
            without_records: [_, without_records],
            skipped_searches: [_, skipped_searches],
            ..
        } = *self;
        WithoutHellos { total: self.incomplete_handshakes, needing_handshake, without_records, skipped_searches }
    }
}

/// Connections that weren't decrypted, and whose hello messages are missing.
#[derive(Clone, Copy, Debug)]
pub struct WithoutHellos {
    /// The number of such connections. The other fields count parts of it.
    pub total: u64,
    /// Connections that are known to use TLS 1.2, whose keys depend on the handshake.
    pub needing_handshake: u64,
    /// Connections with no whole record to try a secret on.
    pub without_records: u64,
    /// Connections on which not all keys were tried, because too many searches had failed.
    pub skipped_searches: u64,
}

impl WithoutHellos {
    /// The number of connections on which every secret was tried, and none fitted.
    pub fn without_fitting_secret(self) -> u64 {
        self.total.saturating_sub(self.needing_handshake + self.without_records + self.skipped_searches)
    }
}

/// Why a connection wasn't decrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    WithoutSecrets,
    WrongSecrets,
    /// The hello messages are missing. `has_start` is set if the SYN isn't.
    WithoutHellos {
        has_start: bool,
        is_1_2: bool,
        lacks_records: bool,
        is_skipped: bool,
    },
    Unsupported(Tls),
}

/// Output, secrets and limits.
pub(super) struct Context<S: ?Sized> {
    pub(super) keys: KeyLog,
    pub(super) counters: Counters,
    /// Where plaintext is stored, and the index of that source.
    pub(super) spool: Option<(Spool, u16)>,
    pub(super) budget: Budget,
    /// Bytes queued by all connections that wait for secrets.
    pub(super) queued: usize,
    /// Fatal alerts, if they are needed.
    pub(super) alerts: Option<BTreeMap<ConnectionId, Alert>>,
    /// News for an index, if they are needed.
    pub(super) traces: Option<Vec<(ConnectionId, TlsTrace)>>,
    pub(super) log: DecisionLog,
    pub(super) sink: S,
}

impl<S: ?Sized> Context<S> {
    /// Counts a connection, or takes that back with -1.
    pub(super) fn count_failure(&mut self, failure: Failure, change: i64) {
        let counters = &mut self.counters;
        let counter = match failure {
            Failure::WithoutSecrets => &mut counters.without_secrets,
            Failure::WrongSecrets => &mut counters.wrong_secrets,
            Failure::WithoutHellos { has_start, is_1_2, lacks_records, is_skipped } => {
                for ([opened_before, incomplete], applies) in [
                    (&mut counters.needing_handshake, is_1_2),
                    (&mut counters.without_records, lacks_records),
                    (&mut counters.skipped_searches, is_skipped),
                ] {
                    if applies {
                        let counter = if has_start { incomplete } else { opened_before };
                        *counter = counter.saturating_add_signed(change);
                    }
                }
                if has_start { &mut counters.incomplete_handshakes } else { &mut counters.without_handshake }
            }
            Failure::Unsupported(tls) => counters.unsupported.entry(tls).or_default(),
        };
        *counter = counter.saturating_add_signed(change);
    }

    pub(super) fn trace(&mut self, id: ConnectionId, trace: TlsTrace) {
        if let Some(traces) = &mut self.traces {
            traces.push((id, trace));
        }
    }
}
