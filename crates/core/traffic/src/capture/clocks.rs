//! Compares the clocks of captures by the packets that they have in common.
//!
//! If two captures overlap, the first packets that one has of a connection are somewhere in the other. The difference
//! of their times is the skew plus the transit time in one direction, and the skew minus it in the other.
//!
//! Only a constant skew is corrected. Drift remains, and can make latencies negative.

use std::collections::{BTreeMap, VecDeque};
use std::io::Read;
use std::net::SocketAddr;

use foldhash::HashMap;
use kafkascope_base::percentile::upper_percentile;
use kafkascope_base::time::Time;

use super::CaptureReader;
use super::fingerprint::{Fingerprint, Viewpoint};

/// Bytes to take samples from, and to search them in. The captures have equal shares.
const SAMPLED_BYTES: u64 = 64 << 20;
const SEARCHED_BYTES: u64 = 1 << 30;
/// Samples of each direction of a connection, and of all captures together.
const SAMPLES_PER_STREAM: u8 = 16;
const MAX_SAMPLES: usize = 1 << 15;
/// Number of captures in which a sample is looked for.
const MAX_SIGHTINGS: usize = 8;
/// Longest time that a packet is assumed to take from one capture to another.
const MAX_TRANSIT: i64 = Time::SECOND;

/// What is known about captures that have packets in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Overlap {
    /// Index of the capture that starts first. Its clock and its copies of packets are used.
    pub reference: u16,
    /// Largest correction of a clock, in nanoseconds.
    pub skew: u64,
    /// Some of the packets have different addresses or ports in the captures.
    pub is_translated: bool,
}

/// How to merge a capture with the others, in nanoseconds.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Alignment {
    /// Correction of its times.
    pub(super) shift: i64,
    /// Its packets are merged this much later than their times say. Then the reference has the first copy of both
    /// request and response, and a latency is measured in one place.
    pub(super) delay: i64,
}

/// Aligns `count` captures. `open` returns one of them from its start.
pub(super) fn align<R: Read>(count: u16, open: impl Fn(u16) -> Option<R>) -> (Vec<Alignment>, Option<Overlap>) {
    let mut samples = Samples::default();
    let starts: Vec<Time> = (0..count).map(|capture| samples.take(open(capture), capture, count)).collect();
    for capture in 0..count {
        samples.search(open(capture), capture, count);
    }
    let (links, is_translated) = samples.links();
    let mut alignments = BTreeMap::new();
    let mut reference = None;
    for capture in 0..count {
        if alignments.contains_key(&capture) {
            continue;
        }
        let start = |(capture, alignment): &(u16, Alignment)| {
            starts.get(usize::from(*capture)).map(|start| (start.after(alignment.shift), *start))
        };
        let first = align_with(capture, &links).into_iter().min_by_key(start).map_or(capture, |(first, _)| first);
        let group = align_with(first, &links);
        reference = reference.or((group.len() > 1).then_some(first));
        alignments.extend(group);
    }
    let skew = alignments.values().map(|alignment| alignment.shift.unsigned_abs()).max().unwrap_or(0);
    (alignments.into_values().collect(), reference.map(|reference| Overlap { reference, skew, is_translated }))
}

/// How to align the second capture of a pair with the first.
type Links = BTreeMap<(u16, u16), Alignment>;

/// Aligns all captures that overlap with `reference`, directly or through others.
fn align_with(reference: u16, links: &Links) -> BTreeMap<u16, Alignment> {
    let mut group = BTreeMap::from([(reference, Alignment::default())]);
    let mut queue = VecDeque::from([(reference, Alignment::default())]);
    while let Some((from, base)) = queue.pop_front() {
        for (&(_, to), link) in links.range((from, 0)..=(from, u16::MAX)) {
            group.entry(to).or_insert_with(|| {
                let alignment =
                    Alignment { shift: base.shift.saturating_add(link.shift), delay: base.delay + link.delay };
                queue.push_back((to, alignment));
                alignment
            });
        }
    }
    group
}

/// Source and destination.
type Endpoints = (SocketAddr, SocketAddr);

/// Packets, and their first occurrence in each capture.
#[derive(Default)]
struct Samples(HashMap<Fingerprint, Vec<(Endpoints, Viewpoint)>>);

impl Samples {
    /// Adds the first packets of each stream. Returns the start of the capture.
    fn take(&mut self, input: Option<impl Read>, capture: u16, count: u16) -> Time {
        let mut streams: HashMap<Endpoints, u8> = HashMap::default();
        let mut left = MAX_SAMPLES / usize::from(count);
        scan(input, capture, SAMPLED_BYTES / u64::from(count), |fingerprint, endpoints, _| {
            if left == 0 {
                return;
            }
            let taken = streams.entry(endpoints).or_default();
            if *taken < SAMPLES_PER_STREAM {
                (*taken, left) = (*taken + 1, left - 1);
                self.0.entry(fingerprint).or_default();
            }
        })
    }

    fn search(&mut self, input: Option<impl Read>, capture: u16, count: u16) {
        scan(input, capture, SEARCHED_BYTES / u64::from(count), |fingerprint, endpoints, viewpoint| {
            if let Some(sightings) = self.0.get_mut(&fingerprint)
                && sightings.len() < MAX_SIGHTINGS
                && sightings.last().is_none_or(|(_, last)| last.capture != capture)
            {
                sightings.push((endpoints, viewpoint));
            }
        });
    }

    /// Compares each pair of captures. Also returns whether there is NAT between any.
    fn links(&self) -> (Links, bool) {
        let mut pairs: BTreeMap<(u16, u16), Differences> = BTreeMap::new();
        let mut is_translated = false;
        for (fingerprint, sightings) in &self.0 {
            for (number, (endpoints, first)) in sightings.iter().enumerate() {
                for (other_endpoints, second) in sightings.iter().skip(number + 1) {
                    if endpoints == other_endpoints || fingerprint.is_forwarded(first, second) {
                        is_translated |= endpoints != other_endpoints;
                        let pair = pairs.entry((first.capture, second.capture)).or_default();
                        pair.has_timestamps |= fingerprint.has_timestamps();
                        pair.streams.entry(*endpoints).or_default().push(first.time.since(second.time));
                    }
                }
            }
        }
        let links = pairs.into_iter().filter_map(|((first, second), differences)| {
            let [forward, backward] = differences.alignments()?;
            Some([((first, second), forward), ((second, first), backward)])
        });
        (links.flatten().collect(), is_translated)
    }
}

/// The time in one capture minus that in another, for the samples of each stream.
#[derive(Default)]
struct Differences {
    streams: HashMap<Endpoints, Vec<i64>>,
    has_timestamps: bool,
}

impl Differences {
    /// Aligns the second capture with the first, and the first with the second.
    fn alignments(&self) -> Option<[Alignment; 2]> {
        let mut all: Vec<i64> = self.streams.values().flatten().copied().collect();
        let shift = match self.bounds() {
            // Transit explains the differences.
            Some((low, high)) if low <= 0 && high >= 0 => 0,
            Some((low, high)) => low.midpoint(high),
            // In consecutive files of one capture, a packet and its forwarded copy may be on both sides of the cut,
            // and so may a retransmission, which only timestamps give away.
            None => upper_percentile(&mut all, 50)
                .filter(|shift| self.has_timestamps && shift.saturating_abs() > Time::MILLISECOND)?,
        };
        // Twice the lead of most samples leaves room for jitter, and a nanosecond decides ties.
        let delay = |lead: i64| lead.saturating_mul(2).clamp(1, MAX_TRANSIT);
        Some([
            Alignment { shift, delay: delay(upper_percentile(&mut all, 95)?.saturating_sub(shift)) },
            Alignment {
                shift: shift.saturating_neg(),
                delay: delay(shift.saturating_sub(upper_percentile(&mut all, 5)?)),
            },
        ])
    }

    /// The range that the skew is in, if both directions of a connection have samples.
    fn bounds(&self) -> Option<(i64, i64)> {
        let median = |endpoints| upper_percentile(&mut self.streams.get(&endpoints)?.clone(), 50);
        let ranges = self.streams.keys().filter_map(|&(source, destination)| {
            let (there, back) = (median((source, destination))?, median((destination, source))?);
            Some((there.min(back), there.max(back)))
        });
        let (mut lows, mut highs): (Vec<_>, Vec<_>) = ranges.unzip();
        upper_percentile(&mut lows, 50).zip(upper_percentile(&mut highs, 50))
    }
}

/// Visits the distinctive segments in the first `limit` bytes of a capture. Returns the time of its first packet.
fn scan(
    input: Option<impl Read>,
    capture: u16,
    limit: u64,
    mut visit: impl FnMut(Fingerprint, Endpoints, Viewpoint),
) -> Time {
    let Some(mut reader) = input.and_then(|input| CaptureReader::new(input.take(limit)).ok()) else {
        return Time::default();
    };
    let mut start = None;
    while let Some(packet) = reader.next().transpose() {
        // Damage is reported when the capture is read.
        let Ok(mut packet) = packet else { continue };
        packet.place.capture = capture;
        start.get_or_insert(packet.time);
        // Without timestamps, keep-alives and their acknowledgments repeat exactly.
        if let Some((fingerprint, viewpoint, segment)) = Fingerprint::of(&packet)
            && (fingerprint.has_timestamps() || segment.payload.len() > 1)
        {
            visit(fingerprint, (segment.source, segment.destination), viewpoint);
        }
    }
    start.unwrap_or_default()
}
