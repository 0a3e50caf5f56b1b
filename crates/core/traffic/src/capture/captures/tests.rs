use std::io::{self, Cursor, Read};
use std::sync::mpsc::{self, Receiver, Sender};

use super::*;

/// A pcap file with a packet of one byte at each of the seconds.
fn pcap(seconds: &[u32]) -> Vec<u8> {
    let mut bytes = vec![0xd4, 0xc3, 0xb2, 0xa1, 2, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 1, 0, 0, 0];
    for second in seconds {
        for word in [*second, 0, 1, 1] {
            bytes.extend(word.to_le_bytes());
        }
        bytes.push(*second as u8);
    }
    bytes
}

fn all(captures: &mut Captures) -> Vec<(u64, u16, u8)> {
    let mut packets = Vec::new();
    loop {
        match captures.next() {
            Ok(Some(packet)) => packets.push((packet.number, packet.place.source, packet.data[0])),
            Ok(None) => return packets,
            Err(damage) => packets.push((0, 0, damage.name.as_bytes()[0])),
        }
    }
}

#[test]
fn merges_packets_by_time_despite_truncation() {
    let mut captures = Captures::new();
    captures.add_stream("a", Cursor::new(pcap(&[1, 4, 4])), Reread::No).unwrap();
    let cut = pcap(&[2, 4, 9]);
    captures.add_stream("b", Cursor::new(cut[..cut.len() - 1].to_vec()), Reread::No).unwrap();
    captures.add_stream("c", Cursor::new(pcap(&[3, 5])), Reread::No).unwrap();
    assert_eq!(captures.peek_time().unwrap(), Some(Time::from_nanoseconds(Time::SECOND)));
    let expected = [(1, 0, 1), (2, 1, 2), (3, 2, 3), (4, 0, 4), (5, 0, 4), (6, 1, 4), (0, 0, b'b'), (7, 2, 5)].to_vec();
    assert_eq!(all(&mut captures), expected);
    assert_eq!(captures.length(), None);
}

#[test]
fn rereads_piped_capture() {
    let bytes = pcap(&[7, 8]);
    let mut captures = Captures::new();
    captures.add_stream("-", Cursor::new(bytes.clone()), Reread::Yes).unwrap();
    let source = captures.sources().remove(0);
    let mut again = vec![0; bytes.len()];
    while let Some(packet) = captures.next().unwrap() {
        let mut byte = [0];
        source.read_at(&mut byte, packet.place.offset).unwrap();
        assert_eq!(byte, packet.data);
    }
    source.read_at(&mut again, 0).unwrap();
    assert_eq!(again, bytes);
    assert_eq!(captures.offset(), bytes.len() as u64);
    let beyond = source.read_at(&mut [0; 2], bytes.len() as u64 - 1).unwrap_err();
    assert_eq!(beyond.kind(), io::ErrorKind::UnexpectedEof);
}

#[test]
fn cannot_reread_discarded_capture() {
    let mut captures = Captures::new();
    captures.add_stream("-", Cursor::new(pcap(&[7])), Reread::No).unwrap();
    assert!(captures.sources()[0].read_at(&mut [0], 0).is_err());
}

/// Returns data in the pieces that were sent.
struct Pipe(Receiver<Vec<u8>>, Vec<u8>);

impl Read for Pipe {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.1.is_empty() {
            let Ok(bytes) = self.0.recv() else { return Ok(0) };
            self.1 = bytes;
        }
        let count = buffer.len().min(self.1.len());
        buffer[..count].copy_from_slice(&self.1[..count]);
        self.1.drain(..count);
        Ok(count)
    }
}

fn pipe() -> (Sender<Vec<u8>>, Pipe) {
    let (sender, receiver) = mpsc::channel();
    (sender, Pipe(receiver, Vec::new()))
}

#[test]
fn waits_for_pipe_only_if_packet_is_incomplete() {
    let bytes = pcap(&[1, 2, 3]);
    let (first, rest) = bytes.split_at(24 + 17 + 17 + 5);
    let (sender, pipe) = pipe();
    sender.send(first.to_vec()).unwrap();
    let mut captures = Captures::new();
    captures.add_stream("-", pipe, Reread::No).unwrap();
    for number in [1, 2] {
        assert!(captures.is_ready());
        assert_eq!(captures.next().unwrap().unwrap().number, number);
    }
    assert!(!captures.is_ready());
    sender.send(rest.to_vec()).unwrap();
    assert_eq!(captures.next().unwrap().unwrap().number, 3);
    drop(sender);
    assert!(captures.next().unwrap().is_none());
    assert!(captures.is_ready());
}

#[test]
fn merges_pipes_that_stay_open() {
    let bytes = pcap(&[1, 3]);
    let (sender, pipe) = pipe();
    sender.send(bytes[..24 + 17].to_vec()).unwrap();
    let mut captures = Captures::new();
    captures.add_stream("a", pipe, Reread::No).unwrap();
    captures.add_stream("b", Cursor::new(pcap(&[2])), Reread::No).unwrap();
    assert_eq!(captures.next().unwrap().unwrap().data, [1]);
    sender.send(bytes[24 + 17..].to_vec()).unwrap();
    drop(sender);
    assert_eq!(all(&mut captures), [(2, 1, 2), (3, 0, 3)]);
}

#[test]
fn a_live_capture_beyond_the_limit_of_its_copy_stays_live_and_whole() {
    let seconds: Vec<u32> = (0..300_000).collect();
    for (limit, is_copied) in [(u64::MAX, true), (1 << 20, false)] {
        let mut live = Captures::new();
        live.add_live("a", Cursor::new(pcap(&seconds)), Reread::No).unwrap();
        let mut captures = live.into_copies(Reread::No, limit, None).unwrap();
        assert_eq!((captures.description().can_look_ahead(), captures.is_live()), (is_copied, !is_copied));
        assert!(all(&mut captures).into_iter().eq((0..300_000_u64).map(|second| (second + 1, 0, second as u8))));
    }
}

#[test]
fn a_copy_ends_with_the_packet_that_has_reached_a_limit() {
    let (sender, silent) = pipe();
    sender.send(pcap(&[1, 2, 3, 4, 5])).unwrap();
    let mut live = Captures::new();
    live.add_live("a", silent, Reread::No).unwrap();
    let find_end = |mut watched: Captures| (0..3).all(|_| watched.next().unwrap().is_some()).then_some(3);
    let mut captures = live.into_copies(Reread::No, u64::MAX, Some(&find_end)).unwrap();
    assert_eq!(all(&mut captures.opener().unwrap()().unwrap()).len(), 3);
    assert_eq!(all(&mut captures), [(1, 0, 1), (2, 0, 2), (3, 0, 3)]);
}

#[test]
fn only_a_local_capture_program_is_trusted_to_finish_a_packet() {
    let is_under_way = |is_local: bool, missing: usize| {
        let mut bytes = pcap(&[1, 2]);
        bytes.truncate(bytes.len() - missing);
        let mut captures = Captures::new();
        if is_local {
            captures.use_system_buffer(1 << 20);
        }
        captures.add_live("a", Cursor::new(bytes), Reread::No).unwrap();
        captures.next().unwrap().unwrap();
        assert!(!captures.is_ready());
        captures.is_packet_under_way()
    };
    assert!(is_under_way(true, 1));
    assert!(!is_under_way(false, 1));
    // The whole second packet is missing.
    assert!(!is_under_way(true, 17));
}
