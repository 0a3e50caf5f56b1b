//! Until when each connection was captured, if several captures are read as one.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::net::SocketAddr;

use foldhash::{HashMap, HashSet};
use kafkascope_base::sort::SmallCodeSort;
use kafkascope_base::time::Time;

/// Of connections, and of pairs of files.
const MAX_ENTRIES: usize = 1 << 17;
/// A file that begins this soon after another one continues it, even if no connection shows that.
const MAX_PAUSE: i64 = Time::SECOND;
/// Packets from several queues aren't written in the order of their times.
const MAX_OVERLAP: i64 = 10 * Time::MILLISECOND;

/// The last two captures that had packets of a connection, the latest first.
pub(super) type Witnesses = [u16; 2];

/// The times that captures cover. The rotated files of one capture point are one span.
#[derive(Debug, Default, Clone)]
pub struct Spans {
    /// Times of the first and the last packet, by capture. [`Spans::join`] extends them to the end of their span.
    files: Vec<Option<(Time, Time)>>,
    /// Connections that went from one file to another without missing bytes, less those that didn't.
    seams: HashMap<(u16, u16), i64>,
    /// By sorted addresses. Those that are only in the first capture are left out.
    connections: HashMap<[SocketAddr; 2], Witnesses>,
    end: Option<Time>,
}

impl Spans {
    /// The end of the captures of a connection, if others go on after it. Beyond 131,072 connections, it may be too early.
    pub fn early_end(&self, one: SocketAddr, other: SocketAddr) -> Option<Time> {
        match self.connections.get(&[one.min(other), one.max(other)]) {
            None if self.connections.len() >= MAX_ENTRIES => {
                self.files.iter().flatten().map(|(_, last)| *last).min().filter(|end| Some(*end) < self.end)
            }
            witnesses => self.end_of(witnesses.copied().unwrap_or_default()),
        }
    }

    pub(super) fn end_of(&self, witnesses: Witnesses) -> Option<Time> {
        witnesses.into_iter().filter_map(|it| Some(self.file(it)?.1)).max().filter(|end| Some(*end) < self.end)
    }

    fn file(&self, capture: u16) -> Option<(Time, Time)> {
        *self.files.get(usize::from(capture))?
    }

    /// Returns whether it is the first one of its capture.
    #[inline]
    pub(crate) fn packet(&mut self, capture: u16, time: Time) -> bool {
        let Some(Some((_, last))) = self.files.get_mut(usize::from(capture)) else {
            self.begin(capture.into(), time);
            return true;
        };
        *last = time.max(*last);
        false
    }

    #[cold]
    fn begin(&mut self, capture: usize, time: Time) {
        self.files.resize(self.files.len().max(capture + 1), None);
        self.files.splice(capture..=capture, [Some((time, time))]);
    }

    /// A connection has appeared in a capture. `is_seamless` is set if it goes on where the other one has left it.
    pub(super) fn enter(&mut self, mut addresses: [SocketAddr; 2], witnesses: Witnesses, is_seamless: bool) {
        let [later, earlier] = witnesses;
        if later != earlier && self.seams.len() < MAX_ENTRIES {
            *self.seams.entry((earlier, later)).or_default() += if is_seamless { 1 } else { -1 };
        }
        addresses.sort_unstable();
        if let Some(known) = self.connections.get_mut(&addresses) {
            *known = witnesses;
        } else if witnesses != [0, 0] && self.connections.len() < MAX_ENTRIES {
            self.connections.insert(addresses, witnesses);
        }
    }

    /// Joins rotated files after the last packet.
    pub(super) fn join(&mut self) {
        let pause = |(earlier, later): (u16, u16)| {
            Some(self.file(later)?.0.since(self.file(earlier)?.1)).filter(|it| *it >= -MAX_OVERLAP && earlier != later)
        };
        let seamless = self.seams.iter().filter(|(pair, votes)| **votes > 0 && pause(**pair).is_some());
        let mut pairs: Vec<(u16, u16)> = seamless.map(|(pair, _)| *pair).collect();
        let (continued, continuing): (HashSet<u16>, HashSet<u16>) = pairs.iter().copied().unzip();
        let all = || (0..=u16::MAX).take(self.files.len());
        let ends: BTreeSet<(Time, u16)> = all()
            .filter(|file| !continued.contains(file))
            .filter_map(|file| Some((self.file(file)?.1, file)))
            .collect();
        for later in all().filter(|it| !continuing.contains(it)) {
            let Some((start, _)) = self.file(later) else { continue };
            let candidates = nearest_ends(&ends, start, later).into_iter().flatten();
            let nearest = candidates.filter_map(|earlier| Some((pause((earlier, later))?.abs(), earlier))).min();
            pairs.extend(nearest.filter(|(pause, _)| *pause <= MAX_PAUSE).map(|(_, earlier)| (earlier, later)));
        }
        pairs.small_code_sort_by_key(|pair| Reverse((self.file(pair.0), *pair)));
        for (earlier, later) in pairs {
            if let Some((_, end)) = self.file(later) {
                self.packet(earlier, end);
            }
        }
        self.end = self.files.iter().flatten().map(|(_, last)| *last).max();
    }
}

/// The files that end last before `time` and first from then on, apart from one. Of equal ones, the first is taken.
fn nearest_ends(ends: &BTreeSet<(Time, u16)>, time: Time, except: u16) -> [Option<u16>; 2] {
    let first_from = |time| ends.range((time, 0)..).map(|(_, file)| *file).find(|file| *file != except);
    let before = ends.range(..(time, 0)).next_back();
    [before.and_then(|(end, _)| first_from(*end)), first_from(time)]
}
