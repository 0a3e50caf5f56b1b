//! Reassembles IP fragments (RFC 791, RFC 8200).

use std::collections::VecDeque;
use std::collections::hash_map::Entry;
use std::iter;
use std::net::IpAddr;
use std::ops::Range;

use etherparse::{IpNumber, ip_number};
use foldhash::HashMap;
use kafkascope_base::time::Time;

use super::ip::{Fragment, Ip};

/// Maximum length of a datagram.
const MAX_LENGTH: usize = 65_535;
/// Maximum number of datagrams in memory.
const MAX_DATAGRAMS: usize = 4096;
/// Maximum total length of the datagrams in memory.
const MAX_BYTES: usize = 64 * 1024 * 1024;
/// Maximum age of an incomplete datagram, by capture time.
const MAX_AGE: i64 = 30 * Time::SECOND;
/// Approximate memory per datagram, besides its bytes.
const OVERHEAD: usize = 256;

/// Datagrams that are being reassembled. If fragments overlap, the first copy of a byte wins.
#[derive(Default)]
pub(super) struct FragmentBuffer {
    datagrams: HashMap<Key, Datagram>,
    /// Datagrams by the time of their first fragment, including some that were removed.
    order: VecDeque<(u64, Key)>,
    /// Number of datagrams so far.
    count: u64,
    bytes: usize,
    lost: u64,
}

/// The fields that the fragments of a datagram share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Key {
    source: IpAddr,
    destination: IpAddr,
    identification: u32,
    /// None for IPv6, where only the first fragment has the actual protocol.
    protocol: Option<IpNumber>,
}

struct Datagram {
    number: u64,
    first: Time,
    protocol: IpNumber,
    bytes: Vec<u8>,
    /// Received ranges, sorted and not adjacent.
    received: Vec<Range<usize>>,
    /// Set by the last fragment.
    length: Option<usize>,
    fragments: u64,
}

/// Result of adding a fragment to a datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Added {
    New,
    Duplicate,
    /// Its length contradicts earlier fragments.
    Invalid,
}

impl FragmentBuffer {
    /// Whether datagrams of this protocol can contain TCP.
    pub(super) fn accepts(protocol: IpNumber) -> bool {
        !matches!(
            protocol,
            ip_number::ICMP | ip_number::IPV6_ICMP | ip_number::IGMP | ip_number::ENCAPSULATING_SECURITY_PAYLOAD
        )
    }

    /// Number of fragments whose datagram was never complete.
    pub(super) fn lost(&self) -> u64 {
        self.lost
    }

    /// Drops incomplete datagrams.
    pub(super) fn finish(&mut self) {
        while let Some((number, key)) = self.order.pop_front() {
            self.forget(number, key);
        }
    }

    /// Adds a fragment. Returns protocol and payload of the datagram if it is complete now.
    pub(super) fn add(&mut self, ip: &Ip<'_>, fragment: Fragment, time: Time) -> Option<(IpNumber, &[u8])> {
        self.evict(time);
        let end = fragment.offset.saturating_add(ip.payload.len());
        let is_odd = fragment.more && !ip.payload.len().is_multiple_of(8);
        if ip.payload.is_empty() || end > MAX_LENGTH || is_odd || ip.missing > 0 {
            self.lost += 1;
            return None;
        }
        let key = Key {
            source: ip.source,
            destination: ip.destination,
            identification: fragment.identification,
            protocol: ip.source.is_ipv4().then_some(ip.protocol),
        };
        if let Some(known) = self.datagrams.get(&key) {
            // Complete datagrams are kept to recognize duplicates; other fragments start a new one with the same
            // number.
            let is_copy = known.is_complete() && known.has(ip.payload, fragment);
            if is_copy {
                return None;
            }
            if known.is_complete() || time.since(known.first) > MAX_AGE {
                self.forget(known.number, key);
            }
        }
        let datagram = match self.datagrams.entry(key) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                self.count += 1;
                self.order.push_back((self.count, key));
                self.bytes += OVERHEAD;
                entry.insert(Datagram::new(self.count, time, ip.protocol))
            }
        };
        let before = datagram.size();
        let added = datagram.add(ip, fragment);
        self.bytes = self.bytes - before + datagram.size();
        self.lost += u64::from(added == Added::Invalid);
        (added != Added::Invalid && datagram.is_complete()).then_some((datagram.protocol, &*datagram.bytes))
    }

    /// Removes datagrams that are too old, and the oldest if there are too many.
    fn evict(&mut self, time: Time) {
        while let Some(&(number, key)) = self.order.front() {
            let known = self.datagrams.get(&key).filter(|known| known.number == number);
            let is_old = known.is_none_or(|known| time.since(known.first) > MAX_AGE);
            if !is_old && self.order.len() < MAX_DATAGRAMS && self.bytes < MAX_BYTES {
                break;
            }
            self.order.pop_front();
            self.forget(number, key);
        }
    }

    fn forget(&mut self, number: u64, key: Key) {
        if let Entry::Occupied(entry) = self.datagrams.entry(key)
            && entry.get().number == number
        {
            let datagram = entry.remove();
            self.bytes -= datagram.size() + OVERHEAD;
            if !datagram.is_complete() {
                self.lost += datagram.fragments;
            }
        }
    }
}

impl Datagram {
    fn new(number: u64, first: Time, protocol: IpNumber) -> Self {
        Self { number, first, protocol, bytes: Vec::new(), received: Vec::new(), length: None, fragments: 0 }
    }

    fn size(&self) -> usize {
        self.bytes.capacity() + self.received.capacity() * size_of::<Range<usize>>()
    }

    fn is_complete(&self) -> bool {
        matches!((&*self.received, self.length), ([range], Some(length)) if *range == (0..length))
    }

    /// Whether a fragment is a copy of received bytes.
    fn has(&self, payload: &[u8], fragment: Fragment) -> bool {
        let end = fragment.offset + payload.len();
        self.bytes.get(fragment.offset..end) == Some(payload) && fragment.more == (end < self.bytes.len())
    }

    fn add(&mut self, ip: &Ip<'_>, fragment: Fragment) -> Added {
        let (start, end) = (fragment.offset, fragment.offset + ip.payload.len());
        let longest = self.received.last().map_or(0, |range| range.end);
        let contradicts = match (self.length, fragment.more) {
            (Some(length), true) => end >= length,
            (Some(length), false) => end != length,
            (None, true) => false,
            (None, false) => longest > end,
        };
        if contradicts {
            return Added::Invalid;
        }
        if !fragment.more {
            self.length = Some(end);
        }
        if start == 0 {
            self.protocol = ip.protocol;
        }
        if self.bytes.len() < end {
            self.bytes.resize(end, 0);
        }
        let mut is_new = false;
        let mut at = start;
        let before = self.received.iter().filter(|range| range.end > start && range.start < end).cloned();
        for range in before.chain(iter::once(end..end)) {
            let gap = at..range.start.max(at);
            if let (false, Some(to), Some(from)) =
                (gap.is_empty(), self.bytes.get_mut(gap.clone()), ip.payload.get(gap.start - start..gap.end - start))
            {
                to.copy_from_slice(from);
                is_new = true;
            }
            at = at.max(range.end);
        }
        if !is_new {
            return Added::Duplicate;
        }
        self.mark_received(start..end);
        self.fragments += 1;
        Added::New
    }

    fn mark_received(&mut self, new: Range<usize>) {
        let first = self.received.partition_point(|range| range.end < new.start);
        let last = self.received.partition_point(|range| range.start <= new.end);
        let touched = self.received.get(first..last).unwrap_or_default();
        let start = touched.first().map_or(new.start, |range| range.start.min(new.start));
        let end = touched.last().map_or(new.end, |range| range.end.max(new.end));
        self.received.splice(first..last, iter::once(start..end));
    }
}

#[cfg(test)]
mod tests;
