//! Reassembles segments of two connections that are reordered, repeated, truncated or lost. The value of each byte
//! depends on its sequence number, so misplaced bytes are detected.

use std::collections::HashMap;
use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_traffic::capture::{Location, Segment};
use kafkascope_traffic::stream::{
    Connection, ConnectionId, Direction, End, Gap, Limits, Origin, Reassembler, StreamSink,
};

/// Bytes of input per segment: flags, sequence number, length, acknowledgment, truncation, elapsed time.
const STEP: usize = 8;

/// The first byte selects the limits, the second the initial sequence number. The segments follow.
pub fn run(data: &[u8]) {
    let Some((&[limits, start], steps)) = data.split_first_chunk() else { return };
    let limits = match limits % 3 {
        0 => Limits::default(),
        1 => Limits { per_stream: 300, total: 400, connections: 1 },
        _ => Limits { per_stream: 3000, total: 1 << 20, connections: 2 },
    };
    // Half of them wrap around soon.
    let base = if start & 1 == 0 { u32::from(start) << 8 } else { u32::MAX - u32::from(start) * 2 };
    let mut reassembler = Reassembler::new(limits);
    let mut rules = Rules::default();
    let mut time = Time::default();
    let mut number = 0;
    for step in steps.as_chunks::<STEP>().0 {
        number += 1;
        let [kind, place, high, length, acknowledged, more, cut, passed] = *step;
        time = time.after(i64::from(passed) * i64::from(passed) * 1_000_000);
        let sequence = base.wrapping_add(u32::from(place) + (u32::from(high & 0x0f) << 8));
        // Some are far outside the window.
        let sequence = if high >= 0xf0 { sequence.wrapping_add(u32::from(high) << 20) } else { sequence };
        let syn = kind & 4 != 0;
        let length = if syn && kind & 8 == 0 { 0 } else { usize::from(length) };
        let payload: Vec<u8> =
            (0..length).map(|at| value_at(sequence.wrapping_add(at as u32 + u32::from(syn)))).collect();
        let (source, destination) = ends(kind & 1 != 0, kind & 2 != 0);
        let acknowledgment =
            (kind & 64 == 0).then(|| base.wrapping_add(u32::from(acknowledged) + (u32::from(more) << 8)));
        rules.now = number;
        rules.places.push(sequence.wrapping_add(u32::from(syn)));
        rules.places.extend(acknowledgment);
        let segment = Segment {
            packet: number,
            time,
            source,
            destination,
            sequence,
            acknowledgment,
            syn,
            fin: kind & 0x30 == 0x30,
            rst: kind & 0x30 == 0x10,
            payload: &payload,
            place: Location::new(0, u64::from(sequence.wrapping_add(u32::from(syn)))),
            truncated: if cut < 200 { 0 } else { u32::from(cut) },
        };
        reassembler.push(&segment, &mut rules);
        assert!(reassembler.buffered_bytes() <= limits.total, "more is held than allowed");
    }
    reassembler.finish(&mut rules);
    assert_eq!(reassembler.buffered_bytes(), 0);
    assert!(rules.open.is_empty(), "connections that were not closed");
    assert_eq!(rules.delivered, reassembler.counters().delivered_bytes);
    assert_eq!(rules.gaps, reassembler.counters().gaps);
}

/// The byte at a sequence number.
fn value_at(sequence: u32) -> u8 {
    let mixed = sequence.wrapping_mul(0x85EB_CA6B);
    ((mixed ^ (mixed >> 13)).wrapping_mul(0xC2B2_AE35) >> 24) as u8
}

fn ends(second: bool, backward: bool) -> (SocketAddr, SocketAddr) {
    let client = SocketAddr::from(([10, 0, 0, 1], if second { 50_001 } else { 50_000 }));
    let broker = SocketAddr::from(([10, 0, 0, 2], 9092));
    if backward { (broker, client) } else { (client, broker) }
}

/// Checks the guarantees documented in [`StreamSink`].
#[derive(Default)]
struct Rules {
    open: HashMap<ConnectionId, HashMap<Direction, Stream>>,
    /// Number of the current segment.
    now: u64,
    /// Sequence numbers at which a stream may begin.
    places: Vec<u32>,
    delivered: u64,
    gaps: u64,
}

/// State of one direction of a connection.
#[derive(Default)]
struct Stream {
    offset: u64,
    /// Possible initial sequence numbers that are consistent with all bytes so far. `None` before the first bytes.
    begins: Option<Vec<u32>>,
}

impl StreamSink for Rules {
    fn open(&mut self, connection: &Connection) {
        assert!(connection.id.0 > 0);
        assert!(self.open.insert(connection.id, HashMap::new()).is_none());
    }

    fn data(&mut self, connection: &Connection, direction: Direction, bytes: &[u8], origin: Origin) {
        assert!(!bytes.is_empty() && origin.packet <= self.now);
        self.delivered += bytes.len() as u64;
        // The place must be that of the first byte, even in the middle of a segment.
        let place = origin.place.offset as u32;
        assert!((0..).zip(bytes).all(|(at, byte)| value_at(place.wrapping_add(at)) == *byte), "wrong place");
        let stream = self.open.get_mut(&connection.id).expect("open").entry(direction).or_default();
        assert_eq!(stream.offset, origin.offset, "offset isn't consecutive");
        stream.offset += bytes.len() as u64;
        // A stream begins after a SYN, at the start of a segment, or at an acknowledged position.
        let begins = stream.begins.get_or_insert_with(|| self.places.clone());
        begins.retain(|begin| {
            let start = begin.wrapping_add(origin.offset as u32);
            (0..).zip(bytes).all(|(at, byte)| value_at(start.wrapping_add(at)) == *byte)
        });
        assert!(!begins.is_empty(), "bytes at the wrong offset");
    }

    fn gap(&mut self, connection: &Connection, direction: Direction, gap: Gap) {
        self.gaps += 1;
        let stream = self.open.get_mut(&connection.id).expect("open").entry(direction).or_default();
        assert_eq!(stream.offset, gap.offset);
        assert!(gap.missing > 0);
        stream.offset += gap.missing;
    }

    fn close(&mut self, connection: &Connection, _: End) {
        assert!(self.open.remove(&connection.id).is_some());
    }
}
