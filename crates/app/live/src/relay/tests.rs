use std::io::{self, Cursor, Read, Write};
use std::sync::atomic::{AtomicU64, Ordering};

use kafkascope_base::time::Time;
use kafkascope_traffic::capture::temporary::Budget;
use kafkascope_traffic::capture::{CaptureReader, LinkType, Spool};
use kafkascope_traffic::pcapng::{self, Resolution, Statistics, WrittenPacket};

use super::{Relay, RelayOptions, RelayState, Room};

/// Packets of 1,000 bytes with their block. The last block says that the system has dropped 7 others.
fn capture(packets: u8) -> Vec<u8> {
    let mut out = Vec::new();
    pcapng::section_header(&mut out, None, None);
    pcapng::interface(&mut out, LinkType::RAW, Resolution::Microseconds);
    for number in 0..packets {
        let packet = WrittenPacket { time: Time::default(), data: &[number; 968], original_length: 968, comments: &[] };
        pcapng::packet(&mut out, &packet, Resolution::Microseconds);
    }
    let statistics = Statistics { dropped_by_system: 7, ..Statistics::default() };
    pcapng::statistics(&mut out, &statistics, Resolution::Microseconds);
    out
}

fn in_copy(spool: io::Result<Spool>) -> RelayOptions {
    RelayOptions { room: Room::Copy(spool.unwrap()), ends_with_viewer: true }
}

fn count_packets(capture: impl Read) -> u64 {
    let (mut reader, mut count) = (CaptureReader::new(capture).unwrap(), 0);
    while reader.next().unwrap().is_some() {
        count += 1;
    }
    count
}

struct Broken;

impl Read for Broken {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(io::Error::other("disk full"))
    }
}

#[test]
fn viewer_gets_all_bytes_that_fit() {
    let mut sent = capture(100);
    sent.truncate(sent.len() - 3);
    let (relay, mut received) = (Relay::default(), Vec::new());
    relay.start(Cursor::new(sent.clone()), 200_000).read_to_end(&mut received).unwrap();
    assert!(received == sent);
    assert_eq!((relay.state(), relay.backlog().skipped), (RelayState::Ended, 0));
}

#[test]
fn stalled_viewer_misses_whole_packets_but_no_statistics() {
    let relay = Relay::default();
    let relayed = relay.start(Cursor::new(capture(100)), 10_500);
    relay.wait();
    let (mut reader, mut numbers) = (CaptureReader::new(relayed).unwrap(), Vec::new());
    while let Some(packet) = reader.next().unwrap() {
        numbers.extend(packet.data.first().copied());
    }
    assert_eq!(numbers, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    assert_eq!((relay.backlog().skipped, reader.drops()), (90, 7));
}

#[test]
fn source_is_read_to_its_end_without_a_viewer() {
    let relay = Relay::default();
    drop(relay.start(Cursor::new(capture(100)).chain(Broken), 200_000));
    relay.wait();
    assert_eq!(relay.state(), RelayState::Failed("disk full".to_owned()));
    assert_eq!(relay.unseen_failure().as_deref(), Some("disk full"));
}

#[test]
fn failure_follows_the_last_packets() {
    let (relay, mut received) = (Relay::default(), Vec::new());
    let error = relay.start(Cursor::new(capture(3)).chain(Broken), 200_000).read_to_end(&mut received).unwrap_err();
    assert!(received == capture(3));
    assert_eq!((error.to_string().as_str(), relay.unseen_failure()), ("disk full", None));
}

/// Its reads fill the whole buffer, as when the pipe is full, so the viewer has to give way.
#[test]
fn viewer_gets_all_bytes_of_a_burst_that_fits() {
    let sent = capture(250).repeat(20);
    let (relay, mut received) = (Relay::default(), Vec::new());
    relay.start(Cursor::new(sent.clone()), 8 << 20).read_to_end(&mut received).unwrap();
    assert!(received == sent);
    assert_eq!((relay.state(), relay.backlog().skipped), (RelayState::Ended, 0));
}

/// The viewer falls behind and catches up again and again, and the temporary file wraps around.
#[test]
fn bursts_wait_on_disk_and_keep_their_order() {
    let mut random = fastrand::Rng::with_seed(123);
    let sent = capture(250).repeat(80);
    let (source, mut writer) = io::pipe().unwrap();
    let relay = Relay::default();
    let mut relayed = relay.start_with(source, in_copy(Spool::with_lead(Some(3 << 20))));
    let (mut received, mut written, mut most_on_disk) = (Vec::new(), 0, 0);
    while written < sent.len() {
        let room = (2 << 20) - (written - received.len());
        let end = sent.len().min(written + random.usize(..=room));
        writer.write_all(&sent[written..end]).unwrap();
        written = end;
        // Only a part of the last block can be missing.
        while relay.backlog().arrived as usize + 1000 < written {
            std::thread::yield_now();
        }
        let backlog = relay.backlog();
        assert_eq!(backlog.arrived - backlog.waiting, received.len() as u64);
        most_on_disk = most_on_disk.max(backlog.on_disk);
        let count = if random.u8(..8) == 0 { backlog.waiting } else { random.u64(..=backlog.waiting) };
        relayed.by_ref().take(count).read_to_end(&mut received).unwrap();
    }
    drop(writer);
    relayed.read_to_end(&mut received).unwrap();
    assert!(received == sent);
    assert_eq!((relay.backlog().skipped, most_on_disk), (0, 6 << 20));
}

#[test]
fn waiting_packets_never_overwrite_those_that_are_kept() {
    let (sent, relay) = (capture(250).repeat(20), Relay::default());
    let mut relayed = relay.start_with(Cursor::new(sent.clone()), in_copy(Spool::with_lead(Some(2 << 20))));
    relay.wait();
    let (backlog, mut received) = (relay.backlog(), Vec::new());
    relayed.read_to_end(&mut received).unwrap();
    assert!(received[..1_000_000] == sent[..1_000_000] && received.len() <= 2 << 20);
    assert_eq!((backlog.limit, count_packets(&received[..]) + backlog.skipped), (1 << 20, 5000));
}

#[test]
fn waiting_packets_take_their_space_only_once() {
    static DISK: Budget = Budget::new(|_, used| (13 << 20) - used);
    let relay = Relay::default();
    let relayed = relay.start_with(Cursor::new(capture(250).repeat(20)), in_copy(Spool::within(&DISK)));
    relay.wait();
    assert_eq!((count_packets(relayed), relay.backlog().full_disk), (5000, None));
}

#[test]
fn full_disk_keeps_the_packets_that_wait_and_counts_all_later_ones() {
    static FREE: AtomicU64 = AtomicU64::new(1 << 30);
    static DISK: Budget = Budget::new(|_, _| FREE.load(Ordering::Relaxed));
    let ((source, mut writer), relay) = (io::pipe().unwrap(), Relay::default());
    let relayed = relay.start_with(source, in_copy(Spool::within(&DISK)));
    let burst = capture(250).repeat(12);
    writer.write_all(&burst).unwrap();
    while relay.backlog().arrived < burst.len() as u64 {
        std::thread::yield_now();
    }
    FREE.store(0, Ordering::Relaxed);
    writer.write_all(&burst).unwrap();
    // The viewer ends, although the source doesn't.
    let received = count_packets(relayed);
    FREE.store(1 << 30, Ordering::Relaxed);
    writer.write_all(&burst).unwrap();
    drop(writer);
    relay.wait();
    let backlog = relay.backlog();
    assert!((3000..4200).contains(&received), "{received}");
    assert_eq!((received + backlog.missed(), backlog.skipped), (9000, 0));
}

#[test]
fn source_without_a_recording_ends_with_its_viewer() {
    let relay = Relay::default();
    drop(relay.start_with(io::repeat(0), RelayOptions { room: Room::Memory(1000), ends_with_viewer: true }));
    relay.wait();
    assert_eq!(relay.state(), RelayState::Ended);
}
