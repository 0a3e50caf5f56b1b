//! Recognizes batches that a producer sends again.
//!
//! A batch is the same if it has the same producer, epoch, partition and first sequence number or, if the producer
//! isn't idempotent, the same checksum. Forwarded requests are no resends. Nor are the copies of a proxy whose legs
//! weren't paired: they follow at once, and the original is answered afterwards, whereas a client has given up on it.
//!
//! A client may build a batch anew for a retry. But if it had no reason for one, another checksum means other records.

use std::net::SocketAddr;

use kafkascope_base::bounded::Recent;
use kafkascope_base::time::Time;
use kafkascope_traffic::stream::ConnectionId;

use super::link::{BatchId, Link, SentBatch};

/// The earlier request with one of a request's batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Resend {
    pub request: u64,
    pub connection: ConnectionId,
    /// Nanoseconds between the two.
    pub after: i64,
    /// The broker had answered with an error.
    pub was_rejected: bool,
}

/// What became of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    Pending,
    Accepted,
    Rejected,
    /// The client got no response.
    Lost,
    /// The capture doesn't show it.
    Unknown,
}

#[derive(Debug, Clone, Copy)]
struct Sent {
    request: u64,
    time: Time,
    connection: ConnectionId,
    broker: SocketAddr,
    fate: Fate,
    checksum: Option<u32>,
    /// When its response came.
    answered: Option<Time>,
}

/// An earlier request that had one of the same batches.
#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    pub(super) resend: Resend,
    /// If not, the later request is a resend only if the earlier one is lost.
    pub(super) is_certain: bool,
}

impl Candidate {
    /// A certain candidate goes before an uncertain one, and then a later request before an earlier one.
    fn outranks(self, other: Self) -> bool {
        (self.is_certain, self.resend.request) > (other.is_certain, other.resend.request)
    }
}

/// Proxies forward a request sooner, and clients rarely give up sooner.
const TIMEOUT: i64 = 500 * Time::MILLISECOND;

/// The latest batches. Those that were accepted are kept apart, so that they don't displace the few others.
#[derive(Debug, Default)]
pub(super) struct Resends {
    open: Recent<BatchId, Sent>,
    accepted: Recent<BatchId, Sent, { 1 << 14 }>,
}

impl Resends {
    /// Remembers the batches of a request, and returns the request that it may repeat.
    pub(super) fn request(&mut self, link: &Link) -> Option<Candidate> {
        if link.is_forwarded {
            return None;
        }
        let Link { number: request, time, connection, broker, .. } = *link;
        let mut found: Option<Candidate> = None;
        for &SentBatch { id: batch, checksum } in &link.batches {
            let sent = Sent { request, time, connection, broker, fate: Fate::Pending, checksum, answered: None };
            let before = self.open.insert(batch, sent).or_else(|| self.accepted.remove(&batch));
            // A damaged request can contain a batch twice.
            let Some(before) = before.filter(|before| before.request != request) else { continue };
            let after = time.since(before.time);
            let waited = before.answered.unwrap_or(time).since(before.time);
            let is_certain = match before.fate {
                Fate::Rejected | Fate::Lost => true,
                // Equal records of the same millisecond have the same checksum. After a timeout, clients reconnect.
                _ if before.connection == connection && !batch.is_numbered() => continue,
                _ if before.connection == connection && before.checksum != checksum && waited < TIMEOUT => continue,
                _ if before.connection == connection => true,
                Fate::Accepted if batch.is_numbered() || after >= TIMEOUT && before.broker == broker => true,
                Fate::Pending | Fate::Unknown if after >= TIMEOUT => true,
                Fate::Pending => false,
                Fate::Accepted | Fate::Unknown => continue,
            };
            let was_rejected = before.fate == Fate::Rejected;
            let resend = Resend { request: before.request, connection: before.connection, after, was_rejected };
            let candidate = Candidate { resend, is_certain };
            if found.is_none_or(|found| !found.outranks(candidate)) {
                found = Some(candidate);
            }
        }
        found
    }

    pub(super) fn settle(&mut self, link: &Link, fate: Fate, answered: Option<Time>) {
        for SentBatch { id: batch, .. } in &link.batches {
            let Some(sent) = self.open.get_mut(batch).filter(|sent| sent.request == link.number) else { continue };
            sent.fate = fate;
            sent.answered = answered;
            if matches!(fate, Fate::Accepted | Fate::Unknown)
                && let Some(sent) = self.open.remove(batch)
            {
                self.accepted.insert(*batch, sent);
            }
        }
    }

    pub(super) fn has_forgotten(&self) -> bool {
        self.open.has_forgotten
    }
}
