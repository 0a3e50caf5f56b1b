use std::ops::Range;

use kafkascope_base::time::Time;
use kafkascope_traffic::capture::{CaptureReader, Segments};
use kafkascope_traffic::pcapng::{self, Resolution, WrittenPacket};

use super::*;

const HEADERS: usize = 40;
const CHECKSUM: Range<usize> = 36..38;

fn token(password: &str) -> Vec<u8> {
    format!("\0alice\0{password}").into_bytes()
}

/// The bytes of a connection. Outside of the token, the password is an ordinary word.
fn stream(password: &str, in_token: &str) -> Vec<u8> {
    [password.as_bytes(), b"\0\0\0\x20", &token(in_token), b"\0\0alice, ", password.as_bytes()].concat()
}

fn ip_packet(fragment: u16, payload: &[u8]) -> Vec<u8> {
    let length = (20 + payload.len() as u16).to_be_bytes();
    [&[0x45, 0], &length[..], &[0, 7], &fragment.to_be_bytes(), &[64, 6, 0, 0, 10, 0, 0, 1, 10, 0, 0, 2], payload]
        .concat()
}

/// A TCP segment with a correct checksum.
fn tcp_packet(sequence: u32, payload: &[u8]) -> Vec<u8> {
    let header = [&[0xc0, 0, 0x23, 0x84], &sequence.to_be_bytes()[..], &[0, 0, 0, 1, 0x50, 0x18, 1, 0, 0, 0, 0, 0]];
    let mut packet = ip_packet(0, &[&header.concat(), payload].concat());
    PacketLayout::of(LinkType::RAW, &packet, packet.len() as u32).seal(&mut packet, true);
    packet
}

fn capture(packets: &[Vec<u8>], snap_length: usize, is_pcap: bool) -> Vec<u8> {
    let mut out = Vec::new();
    if is_pcap {
        out.extend([0xa1b2_c3d4, 0x0002_0004, 0, 0, 0x0004_0000, 101].map(u32::to_be_bytes).concat());
    } else {
        pcapng::section_header(&mut out, None, None);
        pcapng::interface(&mut out, LinkType::RAW, Resolution::Microseconds);
    }
    for packet in packets {
        let (data, original_length) = (&packet[..packet.len().min(snap_length)], packet.len() as u32);
        if is_pcap {
            out.extend([0, 0, data.len() as u32, original_length].map(u32::to_be_bytes).concat());
            out.extend(data);
        } else {
            let packet = WrittenPacket { time: Time::default(), data, original_length, comments: &[] };
            pcapng::packet(&mut out, &packet, Resolution::Microseconds);
        }
    }
    out
}

/// Delivers its bytes in steps of a size.
struct Steps<'b>(&'b [u8], usize);

impl Read for Steps<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.by_ref().take(self.1 as u64).read(buffer)
    }
}

fn masked(password: &str, capture: &[u8], step: usize) -> Vec<u8> {
    let mut reader = Masked::new(Steps(capture, step));
    reader.mask(&OwnLogin::new(&token(password)));
    let mut bytes = Vec::new();
    reader.read_to_end(&mut bytes).unwrap();
    bytes
}

/// With its checksums, the result is the capture of a client whose password consists of stars.
#[test]
fn any_segments_of_the_token_are_masked_and_nothing_else() {
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..500 {
        let password: String = (0..random.usize(1..40)).map(|_| random.char('b'..='z')).collect();
        let (sent, expected) = (stream(&password, &password), stream(&password, &"*".repeat(password.len())));
        let longest = random.choice([1, 5, 30, 200]).unwrap();
        let mut parts = Vec::new();
        let mut end = 0;
        while end < sent.len() {
            // Some are retransmitted together with new bytes.
            let start = if random.u8(..5) == 0 { random.usize(..=end) } else { end };
            end = sent.len().min(end + random.usize(1..=longest));
            parts.push(start..end);
        }
        // The word alone can't be told from the token's end if it is long and starts a segment.
        let last_word = sent.len() - password.len();
        let is_ambiguous = |part: &Range<usize>| {
            let word_end = if part.start >= last_word { sent.len() } else { password.len() };
            part.end.min(word_end) >= part.start + 12
        };
        if parts.iter().any(is_ambiguous) {
            continue;
        }
        let first = if random.bool() { random.u32(..) } else { u32::MAX - random.u32(..100) };
        let is_pcap = random.bool();
        let capture_of = |bytes: &[u8]| {
            let packet = |part: &Range<usize>| tcp_packet(first.wrapping_add(part.start as u32), &bytes[part.clone()]);
            capture(&parts.iter().map(packet).collect::<Vec<_>>(), usize::MAX, is_pcap)
        };
        let result = masked(&password, &capture_of(&sent), random.usize(1..300));
        assert!(result == capture_of(&expected), "{password} in {parts:?}");
    }
}

#[test]
fn a_segment_in_the_middle_of_a_long_password_needs_no_other() {
    let password = "0123456789abcdefghijklmnopqrstuvwxyz";
    let capture_of = |payload: &[u8]| capture(&[tcp_packet(5, payload)], usize::MAX, false);
    assert_eq!(masked(password, &capture_of(b"abcdefghijklmn"), 99), capture_of(b"**************"));
}

#[test]
fn a_cut_packet_has_no_part_of_the_password_and_no_checksum() {
    let packet = tcp_packet(1, &[b"head", &token("sesame")[..]].concat());
    let mut expected = tcp_packet(1, &[b"head", &token("******")[..]].concat());
    expected[CHECKSUM].fill(0);
    for snap_length in HEADERS..packet.len() {
        let capture_of = |packet: &Vec<u8>| capture(std::slice::from_ref(packet), snap_length, true);
        assert_eq!(masked("sesame", &capture_of(&packet), 7), capture_of(&expected), "{snap_length}");
    }
}

#[test]
fn a_cut_file_has_no_part_of_the_password() {
    let whole = capture(&[tcp_packet(1, &token("sesame"))], usize::MAX, true);
    assert!(masked("sesame", &whole[..whole.len() - 2], 7).ends_with(b"alice\0****"));
}

#[test]
fn unknown_formats_are_masked_across_reads() {
    assert_eq!(masked("sesame", &stream("sesame", "sesame"), 3), stream("sesame", "******"));
}

#[test]
fn fragments_are_masked() {
    const MORE_FRAGMENTS: u16 = 0x2000;
    let segment = &tcp_packet(1, &[b"he", &token("sesame")[..]].concat())[20..];
    let fragments = [ip_packet(MORE_FRAGMENTS, &segment[..32]), ip_packet(32 / 8, &segment[32..])];
    let result = masked("sesame", &capture(&fragments, usize::MAX, false), 99);
    let (mut reader, mut segments) = (CaptureReader::new(&result[..]).unwrap(), Segments::default());
    assert!(segments.segment(&reader.next().unwrap().unwrap()).is_err());
    assert_eq!(segments.segment(&reader.next().unwrap().unwrap()).unwrap().payload, b"he\0alice\0******");
}

#[test]
fn damaged_captures_keep_their_length() {
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..300 {
        let packets = [tcp_packet(1, &stream("sesame", "sesame")), tcp_packet(9, b"")];
        let mut bytes = capture(&packets, usize::MAX, random.bool());
        for _ in 0..random.usize(1..6) {
            let offset = random.usize(..bytes.len());
            bytes[offset] = random.u8(..);
        }
        assert_eq!(masked("sesame", &bytes, random.usize(1..99)).len(), bytes.len());
    }
}

#[test]
fn a_copy_is_masked_only_in_the_answer_to_the_login() {
    let from_broker = |payload: &[u8]| {
        let mut packet = tcp_packet(1, payload);
        packet[12..20].rotate_left(4);
        packet[20..24].rotate_left(2);
        PacketLayout::of(LinkType::RAW, &packet, packet.len() as u32).seal(&mut packet, true);
        packet
    };
    let conversation = |password: &str| {
        let refusal = format!("bad password {password}");
        let packets = [
            tcp_packet(1, &token(password)),
            from_broker(refusal.as_bytes()),
            tcp_packet(99, b"next"),
            from_broker(b"orders"),
        ];
        capture(&packets, usize::MAX, false)
    };
    assert_eq!(masked("orders", &conversation("orders"), 7), conversation("******"));
}
