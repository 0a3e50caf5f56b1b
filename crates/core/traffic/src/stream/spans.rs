//! Until when each connection was captured, if several captures are read as one.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::net::SocketAddr;

use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;

/// Of connections, and of pairs of files.
const MAX_ENTRIES: usize = 1 << 17;
/// A file that begins this soon after another one continues it, even if no connection shows that.
const MAX_PAUSE: i64 = Time::SECOND;
/// Packets from several queues aren't written in the order of their times.
const MAX_OVERLAP: i64 = 10 * Time::MILLISECOND;

/// The last two captures that had packets of a connection, the latest first.
pub(super) type Witnesses = [u16; 2];

/// The times of the first and the last packet of a capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Period {
    first: Time,
    last: Time,
}

/// Two captures, of which one may continue the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Seam {
    earlier: u16,
    later: u16,
}

/// The times that captures cover. The rotated files of one capture point are one span.
#[derive(Debug, Default, Clone)]
pub struct Spans {
    /// By capture. [`Spans::join`] extends each period to the end of its span.
    files: Vec<Option<Period>>,
    /// Connections that went from one file to another without missing bytes, less those that didn't.
    seams: HashMap<Seam, i64>,
    /// By sorted addresses. Those that are only in the first capture are left out.
    connections: HashMap<[SocketAddr; 2], Witnesses>,
    end: Option<Time>,
}

impl Spans {
    /// The end of the captures of a connection, if others go on after it. Beyond 131,072 connections, it may be too early.
    pub fn early_end(&self, one: SocketAddr, other: SocketAddr) -> Option<Time> {
        match self.connections.get(&[one.min(other), one.max(other)]) {
            None if self.connections.len() >= MAX_ENTRIES => {
                self.files.iter().flatten().map(|file| file.last).min().filter(|end| Some(*end) < self.end)
            }
            witnesses => self.end_of(witnesses.copied().unwrap_or_default()),
        }
    }

    pub(super) fn end_of(&self, witnesses: Witnesses) -> Option<Time> {
        witnesses
            .into_iter()
            .filter_map(|capture| Some(self.file(capture)?.last))
            .max()
            .filter(|end| Some(*end) < self.end)
    }

    fn file(&self, capture: u16) -> Option<Period> {
        *self.files.get(usize::from(capture))?
    }

    /// Returns whether it is the first one of its capture.
    #[inline]
    pub(crate) fn packet(&mut self, capture: u16, time: Time) -> bool {
        let Some(Some(Period { last, .. })) = self.files.get_mut(usize::from(capture)) else {
            self.begin(capture.into(), time);
            return true;
        };
        *last = time.max(*last);
        false
    }

    /// Says that a capture has gone on after its last packet.
    pub(crate) fn extend(&mut self, capture: u16, time: Time) {
        if self.file(capture).is_some() {
            self.packet(capture, time);
        }
    }

    #[cold]
    fn begin(&mut self, capture: usize, time: Time) {
        self.files.resize(self.files.len().max(capture + 1), None);
        self.files.splice(capture..=capture, [Some(Period { first: time, last: time })]);
    }

    /// A connection has appeared in a capture. `is_seamless` is set if it goes on where the other one has left it.
    pub(super) fn enter(&mut self, mut addresses: [SocketAddr; 2], witnesses: Witnesses, is_seamless: bool) {
        let [later, earlier] = witnesses;
        if later != earlier && self.seams.len() < MAX_ENTRIES {
            *self.seams.entry(Seam { earlier, later }).or_default() += if is_seamless { 1 } else { -1 };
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
        let mut seams = self.seams_shown_by_connections();
        seams.extend(self.seams_shown_by_times(&seams));
        // From the last file backwards, so that the end of a span reaches its first file.
        seams.sort_by_key(|seam| Reverse((self.file(seam.earlier), *seam)));
        for seam in seams {
            if let Some(later) = self.file(seam.later) {
                self.packet(seam.earlier, later.last);
            }
        }
        self.end = self.files.iter().flatten().map(|file| file.last).max();
    }

    fn seams_shown_by_connections(&self) -> Vec<Seam> {
        let seamless = self.seams.iter().filter(|(seam, votes)| **votes > 0 && self.pause(**seam).is_some());
        seamless.map(|(seam, _)| *seam).collect()
    }

    /// Joins each file that continues no other in the `known` seams to the one that ends nearest to its start.
    fn seams_shown_by_times(&self, known: &[Seam]) -> Vec<Seam> {
        let continued: HashSet<u16> = known.iter().map(|seam| seam.earlier).collect();
        let continuing: HashSet<u16> = known.iter().map(|seam| seam.later).collect();
        let captures = || (0..=u16::MAX).take(self.files.len());
        let open_ends: BTreeSet<(Time, u16)> = captures()
            .filter(|capture| !continued.contains(capture))
            .filter_map(|capture| Some((self.file(capture)?.last, capture)))
            .collect();
        let open_starts = captures().filter(|capture| !continuing.contains(capture));
        open_starts.filter_map(|later| self.nearest_seam(&open_ends, later)).collect()
    }

    fn nearest_seam(&self, ends: &BTreeSet<(Time, u16)>, later: u16) -> Option<Seam> {
        let neighbors = nearest_ends(ends, self.file(later)?.first, later).into_iter().flatten();
        let seams = neighbors.map(|earlier| Seam { earlier, later });
        let (pause, seam) = seams.filter_map(|seam| Some((self.pause(seam)?.abs(), seam))).min()?;
        (pause <= MAX_PAUSE).then_some(seam)
    }

    /// The time between two files. `None` if they overlap, so that one can't continue the other.
    fn pause(&self, seam: Seam) -> Option<i64> {
        let earlier = self.file(seam.earlier)?;
        let later = self.file(seam.later)?;
        let pause = later.first.since(earlier.last);
        (seam.earlier != seam.later && pause >= -MAX_OVERLAP).then_some(pause)
    }
}

/// The files that end last before `time` and first from then on, apart from one. Of equal ones, the first is taken.
fn nearest_ends(ends: &BTreeSet<(Time, u16)>, time: Time, except: u16) -> [Option<u16>; 2] {
    let first_from = |time| ends.range((time, 0)..).map(|(_, file)| *file).find(|file| *file != except);
    let before = ends.range(..(time, 0)).next_back();
    [before.and_then(|(end, _)| first_from(*end)), first_from(time)]
}
