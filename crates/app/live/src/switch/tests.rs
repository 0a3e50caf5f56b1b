use std::collections::VecDeque;

use kafkascope_os::files::Readers;
use kafkascope_traffic::capture::{ByteOrder, CaptureReader, own_blocks};

use super::*;
use crate::Recorder;

const HEADER: [u8; 24] = [0xd4, 0xc3, 0xb2, 0xa1, 2, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 1, 0, 0, 0];

fn packet(content: u8) -> Vec<u8> {
    [[0; 4], [0; 4], [4, 0, 0, 0], [4, 0, 0, 0], [content; 4]].concat()
}

/// The time and the bytes of each packet. A recording has another format than its source.
fn packets(capture: &[u8]) -> Vec<(Time, Vec<u8>)> {
    let mut reader = CaptureReader::new(capture).unwrap();
    std::iter::from_fn(|| reader.next().unwrap().map(|packet| (packet.time, packet.data.to_vec()))).collect()
}

/// Returns one piece per read, and stops the switch for the second and the third.
struct Source {
    pieces: VecDeque<Vec<u8>>,
    reads: usize,
    switch: Switch,
    recorder: Recorder,
}

impl Read for Source {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.reads += 1;
        if matches!(self.reads, 2 | 3) {
            self.switch.stop();
        } else {
            self.switch.start();
        }
        let piece = self.pieces.pop_front().unwrap_or_default();
        buffer[..piece.len()].copy_from_slice(&piece);
        self.recorder.take(&piece)?;
        Ok(piece.len())
    }
}

/// The packets are from 1970, so their arrival decides.
#[test]
fn viewer_and_recording_lack_the_same_whole_packets() {
    let all = [HEADER.to_vec(), packet(1), packet(2), packet(3), packet(4), packet(5)].concat();
    // Each piece but the last ends inside of a packet.
    let pieces = [&all[..50], &all[50..70], &all[70..90], &all[90..]].map(<[u8]>::to_vec).into();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a.pcap");
    let switch = Switch::default();
    let mut recorder = Recorder::create(Readers::Owner, &path, None, false).unwrap();
    recorder.obey(switch.clone());
    let mut shown = Vec::new();
    switch.control(Source { pieces, reads: 0, switch: switch.clone(), recorder }).read_to_end(&mut shown).unwrap();
    let expected = [HEADER.to_vec(), packet(1), packet(4), packet(5)].concat();
    assert_eq!(shown, expected);
    assert_eq!(packets(&std::fs::read(path).unwrap()), packets(&expected));
    assert_eq!(switch.discarded(), 2);
}

/// A switch whose clock shows `now`. It was on from second 100, and stopped from 110.5 to 120.5.
fn switch_with_a_pause(now: i64) -> Switch {
    let switch = Switch::default();
    switch.use_clock(Clock::Steady(Time::from_nanoseconds(now * Time::SECOND), std::time::Instant::now()));
    let change = |(time, is_stopped)| Change { time: Time::from_nanoseconds(time * Time::MILLISECOND), is_stopped };
    lock(&switch.0.history).changes = [(100_000, false), (110_500, true), (120_500, false)].map(change).into();
    switch
}

/// Checks a capture whose packets all arrive after the pause. `packet` gets a time in quarters of a second. `mark`
/// takes the place of the discarded packets.
fn assert_goes_by_time(header: &[u32], packet: impl Fn(u32) -> Vec<u32>, to_bytes: fn(u32) -> [u8; 4], mark: &[u8]) {
    let capture = |times: &[u32]| -> Vec<u8> {
        header.iter().copied().chain(times.iter().copied().flat_map(&packet)).flat_map(to_bytes).collect()
    };
    let all = capture(&[441, 442, 481, 482, 440]);
    let mut expected = capture(&[441, 482, 440]);
    let pause = capture(&[441]).len();
    expected.splice(pause..pause, mark.iter().copied());
    let switch = switch_with_a_pause(130);
    switch.stop();
    let mut shown = Vec::new();
    switch.control(all.as_slice()).read_to_end(&mut shown).unwrap();
    assert_eq!(shown, expected);
    let folder = tempfile::tempdir().unwrap();
    let mut recorder = Recorder::create(Readers::Owner, &folder.path().join("a"), None, false).unwrap();
    recorder.obey(switch.clone());
    recorder.take(&all).unwrap();
    assert_eq!(packets(&std::fs::read(folder.path().join("a")).unwrap()), packets(&expected));
    assert_eq!(switch.discarded(), 2);
}

#[test]
fn late_pcap_packets_go_by_their_time() {
    for (magic, quarter) in [(0xa1b2_c3d4, 250_000), (0xa1b2_3c4d, 250_000_000)] {
        for order in [u32::to_le_bytes, u32::to_be_bytes] {
            let version = if order(1)[0] == 1 { 0x4_0002 } else { 0x2_0004 };
            let packet = |time| vec![time / 4, time % 4 * quarter, 4, 4, time];
            assert_goes_by_time(&[magic, version, 0, 0, 0, 1], packet, order, &[]);
        }
    }
}

#[test]
fn late_pcapng_packets_go_by_the_time_of_their_interface() {
    for (resolution, quarter) in [(3, 250_u64), (6, 250_000), (9, 250_000_000), (12, 250_000_000_000), (0x8a, 256)] {
        let section = [0x0a0d_0d0a, 28, 0x1a2b_3c4d, 1, 0, 0, 28];
        let unused = [1, 20, 1, 0, 20];
        // Its times count from second 50.
        let interface = [1, 40, 1, 0, 0x0001_0009, resolution, 0x0008_000e, 50, 0, 40];
        let packet = |time: u32| {
            let ticks = u64::from(time - 200) * quarter;
            vec![6, 32, 1, (ticks >> 32) as u32, ticks as u32, 0, 0, 32]
        };
        let mark = own_blocks::interruption(ByteOrder::Little);
        assert_goes_by_time(&[&section[..], &unused, &interface].concat(), packet, u32::to_le_bytes, &mark);
    }
}

#[test]
fn pause_is_not_repeated_when_the_clock_is_set_back() {
    let switch = switch_with_a_pause(111);
    let mut history = lock(&switch.0.history);
    history.changes[2].time = Time::from_nanoseconds(9000 * Time::SECOND);
    assert_eq!(history.was_stopped_at(Time::from_nanoseconds(111 * Time::SECOND)), Some(false));
}

/// Returns a seeded number of bytes per read.
struct Trickle<'b>(&'b [u8], fastrand::Rng);

impl Read for Trickle<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let most = 1 << self.1.usize(..22);
        let count = self.1.usize(1..=most).min(buffer.len());
        self.0.read(&mut buffer[..count])
    }
}

#[test]
fn all_bytes_pass_whatever_the_sizes_of_blocks_and_reads() {
    for seed in 0..8 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut sent = HEADER.to_vec();
        for (content, length) in (1..).zip([0, 1, 1500, 65_536, 3 << 20, 7, 600_000, 600_000, 40_u32]) {
            sent.extend([0, 0, length, length].into_iter().flat_map(u32::to_le_bytes));
            sent.resize(sent.len() + length as usize, content);
        }
        // The last block is incomplete.
        sent.truncate(sent.len() - 3);
        let (mut switched, mut received) = (Switch::default().control(Trickle(&sent, random.fork())), Vec::new());
        loop {
            let most = 1 << random.usize(..22);
            let mut buffer = vec![0; random.usize(1..=most)];
            let count @ 1.. = switched.read(&mut buffer).unwrap() else { break };
            received.extend_from_slice(&buffer[..count]);
        }
        assert!(received == sent, "{seed}");
    }
}
