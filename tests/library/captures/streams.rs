//! Reassembled streams of captures, compared with those of the capture that they were derived from.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};

use kafkascope_testing::encapsulation::{ip_packets, pcap};
use kafkascope_testing::project_path;
use kafkascope_traffic::capture::{CaptureReader, PacketCounters, Segments};
use kafkascope_traffic::stream::{
    Close, Connection, ConnectionId, Counters, Direction, End, Gap, GapCause, Origin, Reassembler, StreamSink,
};

use super::damaged::Lost;

/// The streams of a capture.
#[derive(Default)]
struct Reassembled {
    connections: BTreeMap<ConnectionId, ConnectionStreams>,
    counters: Counters,
    packets: PacketCounters,
}

/// The streams of a connection. Missing bytes are zeros.
struct ConnectionStreams {
    connection: Connection,
    streams: [Vec<u8>; 2],
    gaps: [Vec<Gap>; 2],
    close: Option<Close>,
}

/// Source and destination port, which identify the streams in these captures.
type Ports = (u16, u16);

impl Reassembled {
    fn of(name: &str) -> Self {
        Self::of_file(&fs::read(project_path("captures").join(name)).unwrap())
    }

    fn of_file(file: &[u8]) -> Self {
        let mut capture = Self::default();
        let mut reassembler = Reassembler::default();
        let mut reader = CaptureReader::new(file).unwrap();
        let mut packets = PacketCounters::default();
        let mut segments = Segments::default();
        while let Some(packet) = reader.next().unwrap() {
            let outcome = segments.segment(&packet);
            packets.count(&outcome);
            if let Ok(segment) = outcome {
                reassembler.push(&segment, &mut capture);
            }
        }
        reassembler.finish(&mut capture);
        assert_eq!(reassembler.buffered_bytes(), 0);
        capture.counters = *reassembler.counters();
        capture.packets = packets;
        capture
    }

    /// All streams that aren't empty, sorted by ports.
    fn streams(&self) -> Vec<(Ports, Vec<u8>)> {
        let mut streams = Vec::new();
        for entry in self.connections.values() {
            for direction in [Direction::Forward, Direction::Backward] {
                let stream = &entry.streams[direction as usize];
                if !stream.is_empty() {
                    streams.push((entry.ports(direction), stream.clone()));
                }
            }
        }
        streams.sort();
        streams
    }

    /// Streams by ports, which must be unique.
    fn by_ports(&self) -> BTreeMap<Ports, Vec<u8>> {
        let streams = self.streams();
        let count = streams.len();
        let map: BTreeMap<_, _> = streams.into_iter().collect();
        assert_eq!(map.len(), count);
        map
    }

    fn gaps(&self) -> Vec<(Ports, Gap)> {
        let mut gaps = Vec::new();
        for entry in self.connections.values() {
            for direction in [Direction::Forward, Direction::Backward] {
                gaps.extend(entry.gaps[direction as usize].iter().map(|gap| (entry.ports(direction), *gap)));
            }
        }
        gaps.sort_by_key(|(ports, gap)| (*ports, gap.offset));
        gaps
    }
}

impl ConnectionStreams {
    fn ports(&self, direction: Direction) -> Ports {
        let connection = &self.connection;
        (connection.sender(direction).port(), connection.sender(direction.opposite()).port())
    }
}

impl StreamSink for Reassembled {
    fn open(&mut self, connection: &Connection) {
        let entry = ConnectionStreams {
            connection: *connection,
            streams: Default::default(),
            gaps: Default::default(),
            close: None,
        };
        assert!(self.connections.insert(connection.id, entry).is_none());
    }

    fn data(&mut self, connection: &Connection, direction: Direction, bytes: &[u8], origin: Origin) {
        let stream = &mut self.connections.get_mut(&connection.id).unwrap().streams[direction as usize];
        assert_eq!(stream.len() as u64, origin.offset);
        stream.extend(bytes);
    }

    fn gap(&mut self, connection: &Connection, direction: Direction, gap: Gap) {
        let entry = self.connections.get_mut(&connection.id).unwrap();
        let stream = &mut entry.streams[direction as usize];
        assert_eq!(stream.len() as u64, gap.offset);
        stream.resize(stream.len() + gap.missing as usize, 0);
        entry.gaps[direction as usize].push(gap);
    }

    fn close(&mut self, connection: &Connection, end: End) {
        let close = &mut self.connections.get_mut(&connection.id).unwrap().close;
        assert!(close.replace(end.how).is_none());
    }
}

#[test]
fn complete_captures_have_no_gaps_or_conflicts() {
    let incomplete = ["lost", "nosyn", "midstream", "snaplen96", "tour"];
    let names =
        fs::read_dir(project_path("captures")).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
    let is_complete = |name: &String| {
        name.contains(".pcap") && !name.contains(".gz") && !incomplete.iter().any(|part| name.contains(part))
    };
    for name in names.filter(is_complete) {
        let reassembled = Reassembled::of(&name);
        assert_eq!(reassembled.gaps(), [], "{name}");
        assert_eq!(reassembled.packets.segments, reassembled.packets.packets, "{name}");
        assert_eq!(reassembled.counters.dropped_bytes, 0, "{name}");
        assert_eq!(reassembled.counters.conflicting_overlaps, 0, "{name}");
        assert!(reassembled.connections.values().all(|entry| entry.close.is_some()), "{name}");
    }
}

#[test]
fn variants_have_the_same_streams() {
    let base = Reassembled::of("44-mss-librdkafka.pcap");
    let handshakes = |reassembled: &Reassembled| {
        let connections = reassembled.connections.values().map(|entry| entry.connection);
        connections.map(|connection| (connection.initiator.port(), connection.handshake)).collect::<BTreeSet<_>>()
    };
    for variant in ["reordered.pcap", "shuffled.pcap", "duplicated.pcap", "ng-interfaces.pcapng"] {
        let reassembled = Reassembled::of(&format!("44-mss-librdkafka-{variant}"));
        assert_eq!(reassembled.by_ports(), base.by_ports(), "{variant}");
        assert_eq!(handshakes(&reassembled), handshakes(&base), "{variant}");
    }
}

#[test]
fn reused_ports_are_new_connections() {
    let packets = ip_packets(&fs::read(project_path("captures/44-franz-zstd.pcap")).unwrap());
    // The same connections again, a minute later and with other sequence numbers.
    let later = packets.iter().map(|(time, ip)| {
        let (mut time, mut ip) = (*time, ip.clone());
        let seconds = u32::from_le_bytes(time[..4].try_into().unwrap()) + 60;
        time[..4].copy_from_slice(&seconds.to_le_bytes());
        for place in [24, 28] {
            let number = u32::from_be_bytes(ip[place..place + 4].try_into().unwrap()).wrapping_add(1 << 24);
            ip[place..place + 4].copy_from_slice(&number.to_be_bytes());
        }
        (time, ip)
    });
    let reused = Reassembled::of_file(&pcap(101, packets.iter().cloned().chain(later)));
    let base = Reassembled::of("44-franz-zstd.pcap");
    let mut twice = [base.streams(), base.streams()].concat();
    twice.sort();
    assert_eq!(reused.streams(), twice);
    assert_eq!(reused.connections.len(), 2 * base.connections.len());
}

#[test]
fn lost_segments_are_gaps() {
    let lost = Reassembled::of("44-java-txn-lost.pcap");
    let base = Reassembled::of("44-java-txn.pcap");
    let range = |lost: &Lost| {
        let ports = (lost.ports.0 as u16, lost.ports.1 as u16);
        (ports, lost.start as u64, (lost.end - lost.start) as u64)
    };
    let mut expected: Vec<(Ports, u64, u64)> = Lost::all().iter().map(range).collect();
    expected.sort_unstable();
    // Merge adjacent gaps.
    expected.dedup_by(|next, before| {
        let is_adjacent = next.0 == before.0 && next.1 == before.1 + before.2;
        if is_adjacent {
            before.2 += next.2;
        }
        is_adjacent
    });
    let gaps: Vec<_> = lost.gaps().into_iter().map(|(ports, gap)| (ports, gap.offset, gap.missing)).collect();
    assert_eq!(gaps, expected);
    assert!(lost.gaps().iter().all(|(_, gap)| gap.cause == GapCause::NotCaptured));
    // The remaining bytes are equal.
    let mut streams = base.by_ports();
    for (ports, offset, missing) in expected {
        streams.get_mut(&ports).unwrap()[offset as usize..][..missing as usize].fill(0);
    }
    assert_eq!(lost.by_ports(), streams);
}

#[test]
fn streams_without_start_are_suffixes() {
    let without_start = Reassembled::of("44-java-txn-nosyn.pcap");
    let base = Reassembled::of("44-java-txn.pcap");
    let whole = base.by_ports();
    let mut without_syn = 0;
    for entry in without_start.connections.values() {
        without_syn += u32::from(!entry.connection.handshake);
        for direction in [Direction::Forward, Direction::Backward] {
            let (ports, stream) = (entry.ports(direction), &entry.streams[direction as usize]);
            if stream.is_empty() {
                continue;
            }
            let whole = &whole[&ports];
            assert!(whole.ends_with(stream), "{ports:?}");
            assert_eq!(entry.connection.handshake, whole == stream, "{ports:?}");
        }
    }
    assert_eq!(without_start.gaps(), []);
    assert!(without_syn > 0);
}

#[test]
fn snap_length_causes_truncated_bytes() {
    let reassembled = Reassembled::of("44-snaplen96-java.pcap");
    let mut expected = 0;
    let mut reader = CaptureReader::new(File::open(project_path("captures/44-snaplen96-java.pcap")).unwrap()).unwrap();
    while let Some(packet) = reader.next().unwrap() {
        expected += u64::from(packet.original_length) - packet.data.len() as u64;
    }
    assert!(expected > 0);
    assert_eq!(reassembled.counters.truncated_bytes, expected);
    assert_eq!(reassembled.counters.missing_bytes, 0);
    assert!(reassembled.gaps().iter().all(|(_, gap)| gap.cause == GapCause::Truncated));
}

#[test]
fn midstream_captures_have_no_handshakes() {
    let reassembled = Reassembled::of("44-midstream-java.pcap");
    assert_eq!(reassembled.gaps(), []);
    // A fifth connection has no data.
    assert_eq!(reassembled.connections.len(), 4);
    assert!(reassembled.connections.values().any(|entry| !entry.connection.handshake));
    // Streams must start at a frame boundary, so that all frame sizes are valid.
    for entry in reassembled.connections.values() {
        for stream in &entry.streams {
            let mut rest = &stream[..];
            while let Some((size, after)) = rest.split_first_chunk() {
                rest = after.get(u32::from_be_bytes(*size) as usize..).expect("a complete frame");
            }
            assert_eq!(rest, b"");
        }
    }
}

#[test]
fn pcapng_has_the_same_timestamps() {
    let times = |name: &str| {
        let mut reader = CaptureReader::new(File::open(project_path("captures").join(name)).unwrap()).unwrap();
        let mut packets = Vec::new();
        while let Some(packet) = reader.next().unwrap() {
            packets.push((packet.time.nanoseconds(), packet.interface));
        }
        packets
    };
    let (base, variant) = (times("44-mss-librdkafka.pcap"), times("44-mss-librdkafka-ng-interfaces.pcapng"));
    // Some interfaces only have millisecond precision.
    assert_eq!(variant.len(), base.len());
    for ((time, interface), (exact, _)) in variant.iter().zip(&base) {
        assert!((0..1_000_000).contains(&(exact - time)), "{interface}: {time}, not {exact}");
    }
    let interfaces: BTreeSet<_> = variant.iter().map(|packet| packet.1).collect();
    assert!(interfaces.len() > 1, "{interfaces:?}");
}
