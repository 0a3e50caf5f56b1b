//! Damaged files: reading continues after the damage, and finds only packets of the original file.

use kafkascope_base::work;

use super::*;

struct File {
    bytes: Vec<u8>,
    /// Bytes of a record before and after its packet.
    around: (usize, usize),
}

/// An Ethernet frame with IPv4 and TCP.
fn frame(payload: &[u8]) -> Vec<u8> {
    let length = (40 + payload.len() as u16).to_be_bytes();
    let ip = [0x45, 0, length[0], length[1], 0, 1, 0, 0, 64, 6, 0, 0, 10, 0, 0, 1, 10, 0, 0, 2];
    let tcp = [0xc3, 0x50, 0x23, 0x84, 0, 0, 0, 9, 0, 0, 0, 5, 0x50, 0x18, 0xff, 0xff, 0, 0, 0, 0];
    [&[2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2, 8, 0][..], &ip, &tcp, payload].concat()
}

/// Files of each format with the same packets, which contain random bytes, zeros, text, and small numbers.
fn files() -> Vec<(&'static str, File)> {
    let mut random = fastrand::Rng::with_seed(11);
    let packets: Vec<(u32, u32, Vec<u8>)> = (0..40_u32)
        .map(|number| {
            // With the headers, a multiple of four.
            let length = random.usize(40..260) / 4 * 4 + 2;
            let data: Vec<u8> = match number % 4 {
                0 => (0..length).map(|_| random.u8(..)).collect(),
                1 => vec![0; length],
                2 => b"all work and no play ".iter().copied().cycle().take(length).collect(),
                _ => (0..length).map(|at| u8::from(at % 4 == 3)).collect(),
            };
            (1_700_000_000 + number / 3, number * 1000, frame(&data))
        })
        .collect();
    let mut files = Vec::new();
    for (name, big, magic) in
        [("pcap", false, 0xa1b2_c3d4), ("big-endian pcap", true, 0xa1b2_3c4d), ("modified pcap", false, 0xa1b2_cd34)]
    {
        let mut file = PcapFile::new(big, magic, 65535, 1);
        let is_modified = magic == 0xa1b2_cd34;
        for (seconds, fraction, data) in &packets {
            for word in [*seconds, *fraction, data.len() as u32, data.len() as u32] {
                file.u32(word);
            }
            file.bytes.extend(if is_modified { &[2, 0, 0, 0, 8, 0, 0, 0][..] } else { &[] });
            file.bytes.extend(data);
        }
        files.push((name, File { bytes: file.bytes, around: (if is_modified { 24 } else { 16 }, 0) }));
    }
    let mut snoop = formats::SnoopFile::new(4);
    for (seconds, fraction, data) in &packets {
        snoop.record(*seconds, *fraction, data, data.len() as u32, 0);
    }
    files.push(("snoop", File { bytes: snoop.bytes, around: (24, 0) }));
    for big in [false, true] {
        let mut file = PcapNgFile::new();
        file.section(big).interface(1, 0, &[]);
        for (seconds, fraction, data) in &packets {
            file.enhanced(0, u64::from(*seconds) * 1_000_000 + u64::from(*fraction), data, &[]);
        }
        files.push(("pcapng", File { bytes: file.bytes, around: (28, 4) }));
    }
    files
}

/// Time, data and offset of a packet.
type Found = (i64, Vec<u8>, usize);

/// Reads all packets and errors, and checks the places of packets.
fn read_places(bytes: &[u8]) -> (Vec<Found>, Vec<CaptureError>) {
    let mut reader = CaptureReader::new(bytes).unwrap();
    let (mut packets, mut errors) = (Vec::new(), Vec::new());
    loop {
        match reader.next() {
            Ok(Some(packet)) => {
                let place = packet.place.offset as usize;
                assert_eq!(&bytes[place..place + packet.data.len()], packet.data);
                packets.push((packet.time.nanoseconds(), packet.data.to_vec(), place));
            }
            Ok(None) => return (packets, errors),
            Err(error) => errors.push(error),
        }
    }
}

/// A way to damage a file.
#[derive(Clone, Debug)]
enum Edit {
    Flip(u8),
    Cut(usize),
    Insert(Vec<u8>),
}

fn edit() -> impl Strategy<Value = Edit> {
    prop_oneof![
        (1..=255_u8).prop_map(Edit::Flip),
        (0..8_u8).prop_map(|bit| Edit::Flip(1 << bit)),
        (1..80_usize).prop_map(Edit::Cut),
        prop::collection::vec(any::<u8>(), 1..80).prop_map(Edit::Insert),
        (1..80_usize).prop_map(|length| Edit::Insert(vec![0; length])),
        (1..80_usize, 0..4_usize)
            .prop_map(|(length, at)| Edit::Insert([0, 0, 0, 1].repeat(30)[at..at + length].to_vec())),
    ]
}

/// The same cases always: a few of the random bytes that can be inserted are a record.
fn cases() -> ProptestConfig {
    ProptestConfig {
        cases: 1000 * kafkascope_testing::thoroughness(),
        failure_persistence: None,
        rng_seed: proptest::test_runner::RngSeed::Fixed(2026),
        ..ProptestConfig::default()
    }
}

proptest! {
    #![proptest_config(cases())]
    #[test]
    fn finds_only_original_packets_after_damage(
        which in 0..6_usize,
        edits in prop::collection::vec((any::<prop::sample::Index>(), edit()), 1..4),
    ) {
        let (name, file) = files().swap_remove(which);
        let original = read_places(&file.bytes);
        prop_assert_eq!((original.0.len(), original.1.len()), (40, 0));
        // The first record stays intact, as later ones are compared with it.
        let head = original.0[1].2 - file.around.0;
        // Each byte with its original offset.
        let mut bytes: Vec<(u8, Option<usize>)> = file.bytes.iter().copied().zip((0..).map(Some)).collect();
        for (at, edit) in &edits {
            let at = head + at.index(bytes.len() - head);
            match edit {
                Edit::Flip(bits) => bytes[at] = (bytes[at].0 ^ bits, None),
                Edit::Cut(length) => drop(bytes.drain(at..(at + length).min(bytes.len()))),
                Edit::Insert(new) => drop(bytes.splice(at..at, new.iter().map(|byte| (*byte, None)))),
            }
        }
        let is_intact = |start: usize, end: usize| {
            bytes.get(start..end).is_some_and(|bytes| {
                bytes.iter().all(|(_, from)| from.is_some())
                    && bytes.windows(2).all(|pair| pair[1].1 == pair[0].1.map(|place| place + 1))
            })
        };
        let damaged: Vec<u8> = bytes.iter().map(|(byte, _)| *byte).collect();
        let (packets, errors) = read_places(&damaged);
        let (before, after) = file.around;
        let (mut right, mut touched) = (0, 0);
        for (time, data, place) in &packets {
            if is_intact(place - before, place + data.len() + after) {
                let from = bytes[*place].1.unwrap();
                let packet = (*time, data.clone(), from);
                prop_assert!(original.0.contains(&packet), "{name}: {} bytes at {place}", data.len());
                right += 1;
            } else {
                touched += 1;
            }
        }
        // Packets that overlap damage are damaged themselves: at most one on either side of an insertion.
        prop_assert!(touched <= 2 * edits.len(), "{name}: {touched} of {edits:?}");
        // Nearly all intact packets are found.
        let place_now = |place: usize| bytes.iter().position(|(_, from)| *from == Some(place));
        let there = original.0.iter().filter(|(_, data, place)| {
            place_now(place - before).is_some_and(|now| is_intact(now, now + before + data.len() + after))
        });
        let lost = there.count() - right;
        // Insertions can look like an interface description, which makes later packets invalid.
        let is_uncertain = errors.iter().any(|error| error.to_string().contains("undefined interface"));
        prop_assert!(is_uncertain || lost <= 2 * edits.len(), "{name}: {lost} lost, {edits:?}, {errors:?}");
    }
}

#[test]
fn skips_and_reports_damaged_record() {
    for (name, file) in files() {
        let (original, _) = read_places(&file.bytes);
        // The length of the fourth packet; in pcapng, of its block.
        let at = match name {
            "pcap" | "modified pcap" | "big-endian pcap" => original[3].2 - file.around.0 + 8,
            "snoop" => original[3].2 - 20,
            _ => original[3].2 - 24,
        };
        let mut bytes = file.bytes.clone();
        bytes[at..at + 4].fill(0xcc);
        let (packets, errors) = read_places(&bytes);
        assert_eq!(packets.len(), 39, "{name}");
        assert!(packets.iter().all(|packet| original.contains(packet)), "{name}");
        let [error] = &errors[..] else { panic!("{name}: {errors:?}") };
        let length = file.around.0 + original[3].1.len() + file.around.1;
        let start = original[3].2 - file.around.0;
        let text = error.to_string();
        assert!(text.starts_with(&format!("byte {start}: ")), "{name}: {text}");
        assert!(text.ends_with(&format!("; skipped {length} bytes")), "{name}: {text}");
    }
}

#[test]
fn sums_up_many_damaged_regions() {
    let mut file = PcapNgFile::new();
    file.section(false).interface(1, 0, &[]);
    for number in 0..100 {
        file.enhanced(number % 2 * 7, number.into(), b"data", &[]);
    }
    let (packets, errors) = read_on(&file.bytes[..]);
    assert_eq!((packets.len(), errors.len()), (50, 21));
    assert_eq!(errors[20].to_string(), "30 more damaged regions; skipped 1080 bytes");
}

#[test]
fn skips_zeros_after_the_last_record() {
    for (name, file) in files() {
        let bytes = [&file.bytes[..], &[0; 4096]].concat();
        let (packets, errors) = read_places(&bytes);
        assert_eq!((packets.len(), errors.len()), (40, 1), "{name}");
        assert!(errors[0].to_string().ends_with("; skipped 4096 bytes"), "{name}: {}", errors[0]);
    }
}

#[test]
fn accepts_clock_jumps_and_odd_headers() {
    let mut file = PcapFile::new(false, 0xa1b2_c3d4, 65535, 1);
    // A clock that was set after the start, one wrong time, a clock that was set back by years, nanoseconds in a
    // file with microseconds, original lengths of 0, and lengths other than the snap length.
    for (seconds, fraction, original) in [
        (60, 5, 9),
        (61, 6, 9),
        (1_700_000_000, 7, 9),
        (1_700_000_001, 8, 9),
        (5, 9, 9),
        (1_700_000_002, 10, 9),
        (1_000_000_000, 11, 9),
        (1_000_000_001, 12, 9),
        (1_000_000_002, 123_456_789, 9),
        (1_000_000_003, 123_456_790, 9),
        (1_000_000_004, 13, 0),
        (1_000_000_005, 14, 0),
        (1_000_000_006, 15, 60),
        (1_000_000_007, 16, 60),
    ] {
        file.record(seconds, fraction, b"some data", original);
    }
    let (packets, error) = read_all(&file.bytes[..]);
    assert!(error.is_none(), "{error:?}");
    assert_eq!(packets.len(), 14);
}

#[test]
fn rejects_interfaces_described_after_damage() {
    let build = |damage: &dyn Fn(&mut PcapNgFile)| {
        let mut file = PcapNgFile::new();
        file.section(false).interface(1, 0, &[]).enhanced(0, 1, b"one", &[]);
        damage(&mut file);
        file.interface(101, 0, &[(9, &[9])]).enhanced(0, 2, b"two", &[]).enhanced(1, 3, b"three", &[]);
        file.section(true).interface(101, 0, &[(9, &[9])]).enhanced(0, 4, b"four", &[]);
        let (packets, errors) = read_on(&file.bytes[..]);
        let texts: Vec<String> = packets.into_iter().map(|packet| String::from_utf8(packet.4).unwrap()).collect();
        (texts, errors)
    };
    let (packets, errors) = build(&|_| {});
    assert_eq!((packets, errors.len()), (["one", "two", "three", "four"].map(String::from).to_vec(), 0));
    // The damage may have contained an interface description or a section header, so the next interface has no number.
    let (packets, errors) = build(&|file| file.bytes.extend([0xee; 40]));
    assert_eq!(packets, ["one", "four"]);
    assert_eq!(errors.len(), 3, "{errors:?}");
}

/// Returns the number of packets, and the work for each byte: positions searched and bytes moved.
fn work_per_byte(bytes: &[u8]) -> (usize, u64) {
    work::take();
    let (packets, _) = read_on(bytes);
    (packets.len(), (work::take() / bytes.len()) as u64)
}

#[test]
fn recovery_is_linear() {
    const MAX_PER_BYTE: u64 = 6;

    let mut files = Vec::new();
    // Every twelve bytes are the header of a long block: alone, and with a packet after each.
    for (length, is_alone) in [(1 << 18, true), (1 << 18, false), (1 << 20, false), (1 << 26, false)] {
        let mut file = PcapNgFile::new();
        file.section(false).interface(1, 0, &[]);
        for number in 0..30_000 {
            let bad = [6, length, 0].map(u32::to_le_bytes).concat();
            file.bytes.extend(bad);
            if !is_alone {
                file.enhanced(0, number, &frame(b"data"), &[]);
            }
        }
        files.push((format!("blocks of {length}"), file.bytes, if is_alone { 0 } else { 30_000 }));
    }
    let mut file = PcapFile::new(false, 0xa1b2_c3d4, 65535, 1);
    for _ in 0..100_000 {
        file.record(0x7000_0000, 2_000_000, &[], 1);
    }
    file.bytes.extend([0xff; 100]);
    files.push(("odd records".into(), file.bytes, 100_000));
    // Damage after every second record.
    let (mut file, mut ng) = (PcapFile::new(false, 0xa1b2_c3d4, 65535, 1), PcapNgFile::new());
    ng.section(false).interface(1, 0, &[]);
    for number in 0..10_000 {
        for _ in 0..2 {
            file.record(1_700_000_000 + number, 0, b"data", 4);
            ng.enhanced(0, number.into(), b"data", &[]);
        }
        file.bytes.push(0xff);
        ng.bytes.extend([0xff; 4]);
    }
    files.push(("pcap".into(), file.bytes, 20_000));
    files.push(("pcapng".into(), ng.bytes, 20_000));
    for (name, bytes, expected) in files {
        let (packets, work) = work_per_byte(&bytes);
        assert_eq!(packets, expected, "{name}");
        assert!(work <= MAX_PER_BYTE, "{name}: {work} for each byte");
    }
}

#[test]
fn finds_truncated_packets_after_damage() {
    // With the snap length of the file header, and with another one.
    for snap_length in [96, 65535] {
        let mut file = PcapFile::new(false, 0xa1b2_c3d4, snap_length, 1);
        for seconds in 0..6 {
            file.record(1_700_000_000 + seconds, 0, &frame(&[0; 1400])[..96], 1454);
            if seconds == 2 {
                file.bytes.extend([0xff; 30]);
            }
        }
        let (packets, errors) = read_on(&file.bytes[..]);
        assert_eq!((packets.len(), errors.len()), (6, 1), "{snap_length}: {errors:?}");
    }
}

#[test]
fn finds_section_after_damage() {
    let mut file = PcapNgFile::new();
    file.section(false).interface(1, 0, &[]).enhanced(0, 1_700_000_000_000_000, b"first", &[]);
    file.bytes.extend([0xee; 40]);
    file.section(true).interface(101, 0, &[(9, &[9])]).enhanced(0, 1_700_000_001_000_000_007, b"next", &[]);
    let (packets, errors) = read_on(&file.bytes[..]);
    assert_eq!(errors.len(), 1, "{errors:?}");
    assert_eq!((packets.len(), packets[1].1, packets[1].3), (2, 1_700_000_001_000_000_007, 101));
}
