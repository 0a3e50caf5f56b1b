//! The latest state of each connection, and the latest DNS and ICMP packets.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use foldhash::HashMap;
use kafkascope_traffic::capture::Notice;
use kafkascope_traffic::stream::{Spans, Transport};

use super::Forgotten;

const MAX_TRANSPORTS: usize = 1 << 17;

#[derive(Debug, Default)]
pub(super) struct TransportLog {
    /// By the number of the update.
    latest: BTreeMap<u64, Arc<Transport>>,
    /// These numbers by the first packet of their connections.
    updates: HashMap<u64, u64>,
    count: u64,
    notices: VecDeque<Notice>,
    pub(super) spans: Arc<Spans>,
    pub(super) is_limited: bool,
}

impl TransportLog {
    pub(super) fn push_notice(&mut self, notice: Notice) {
        self.is_limited |= self.notices.len() >= MAX_TRANSPORTS && self.notices.pop_front().is_some();
        self.notices.push_back(notice);
    }

    pub(super) fn notices_after(&self, packet: u64) -> Vec<Notice> {
        self.notices.range(self.notices.partition_point(|notice| notice.packet <= packet)..).cloned().collect()
    }

    pub(super) fn push(&mut self, transport: Transport) {
        if let Some(earlier) = self.updates.insert(transport.opened.packet, self.count) {
            self.latest.remove(&earlier);
        }
        self.latest.insert(self.count, Arc::new(transport));
        self.count += 1;
        if self.latest.len() > MAX_TRANSPORTS
            && let Some((_, oldest)) = self.latest.pop_first()
        {
            self.updates.remove(&oldest.opened.packet);
            self.is_limited = true;
        }
    }

    /// Drops the notices in forgotten packets, and the connections that had no other packets.
    pub(super) fn forget(&mut self, forgotten: &Forgotten) {
        self.notices.retain(|notice| notice.packet > forgotten.packets);
        self.latest.retain(|_, transport| Some(transport.last) > forgotten.until);
        self.updates.retain(|_, update| self.latest.contains_key(update));
    }

    /// Those that are new since the call that set `seen`.
    pub(super) fn get(&self, seen: &mut u64) -> Vec<Arc<Transport>> {
        self.latest.range(std::mem::replace(seen, self.count)..).map(|(_, transport)| Arc::clone(transport)).collect()
    }
}
