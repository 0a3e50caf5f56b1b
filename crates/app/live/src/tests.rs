mod hellos;
mod topics;

use std::fs;
#[cfg(unix)]
use std::io::{Read, Write};
use std::path::Path;
#[cfg(unix)]
use std::time::Duration;

use kafkascope_base::time::Time;
use kafkascope_os::files::Readers;
use kafkascope_traffic::capture::{CaptureReader, LinkType, Packet};
use kafkascope_traffic::pcapng::{self, Resolution, Statistics, WrittenInterface, WrittenPacket};

#[cfg(unix)]
use super::Live;
use super::tool::Tool;
use super::{EXIT_NOT_PERMITTED, EXIT_UNAVAILABLE, LiveError, LiveOptions, Recorder, Ring};

/// Creates a pcapng capture with packets of these lengths, each followed by statistics. Also returns the start of the
/// packets.
fn pcapng_of(lengths: &[usize]) -> (Vec<u8>, usize) {
    let mut out = Vec::new();
    pcapng::section_header(&mut out, None, Some("test"));
    let name = Some("eth7");
    let interface = WrittenInterface {
        link: LinkType::RAW,
        resolution: Resolution::Nanoseconds,
        snap_length: 0,
        name,
        filter: None,
    };
    pcapng::described_interface(&mut out, &interface);
    let start = out.len();
    for (number, length) in lengths.iter().enumerate() {
        let data = vec![number as u8; *length];
        let time = Time::from_nanoseconds(i64::from(number as u32) * 1_000_000_007);
        let packet = WrittenPacket { time, data: &data, original_length: data.len() as u32, comments: &[] };
        pcapng::packet(&mut out, &packet, Resolution::Nanoseconds);
        pcapng::statistics(&mut out, &Statistics { time, ..Statistics::default() }, Resolution::Nanoseconds);
    }
    (out, start)
}

/// Creates a big-endian pcap file with packets of these lengths.
fn pcap_of(lengths: &[usize]) -> Vec<u8> {
    let mut out = vec![0xa1, 0xb2, 0xc3, 0xd4, 0, 2, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 0, 0, 101];
    for (number, length) in lengths.iter().enumerate() {
        for word in [number as u32, 0, *length as u32, *length as u32] {
            out.extend(word.to_be_bytes());
        }
        out.extend(vec![number as u8; *length]);
    }
    out
}

/// Returns the first byte and the length of each packet.
fn packets(bytes: &[u8]) -> Vec<(u8, usize)> {
    let mut reader = CaptureReader::new(bytes).unwrap();
    let mut packets = Vec::new();
    while let Some(packet) = reader.next().unwrap() {
        assert_eq!(packet.link, LinkType::RAW);
        packets.push((packet.data[0], packet.data.len()));
    }
    packets
}

fn record(path: &Path, ring: Option<Ring>, bytes: &[u8], step: usize) {
    let mut recorder = Recorder::create(Readers::Owner, path, ring, false).unwrap();
    for piece in bytes.chunks(step) {
        recorder.take(piece).unwrap();
    }
    recorder.finish().unwrap();
}

const LENGTHS: [usize; 9] = [60, 61, 1500, 3, 40, 9000, 1, 700, 64];

#[test]
fn records_pcapng_unchanged() {
    let (bytes, _) = pcapng_of(&LENGTHS);
    for step in [1, 5, 4096, bytes.len()] {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("all.pcapng");
        record(&path, None, &bytes, step);
        assert!(fs::read(&path).unwrap() == bytes, "in steps of {step}");
    }
}

#[test]
fn records_pcap_as_pcapng_with_the_same_packets() {
    let whole = |bytes: &[u8]| {
        let mut reader = CaptureReader::new(bytes).unwrap();
        let copy = |it: Packet<'_>| (it.time, it.link, it.original_length, it.data.to_vec());
        std::iter::from_fn(|| reader.next().unwrap().map(copy)).collect::<Vec<_>>()
    };
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..50 {
        let (is_big, is_nano) = (random.bool(), random.bool());
        let order = |word: u32| if is_big { word.to_be_bytes() } else { word.to_le_bytes() };
        let (magic, version) =
            (if is_nano { 0xa1b2_3c4d } else { 0xa1b2_c3d4 }, if is_big { 0x2_0004 } else { 0x4_0002 });
        let mut bytes = [magic, version, 0, 0, 0, random.u32(1..300)].map(order).concat();
        for second in 0..random.u32(..20) {
            let length = random.u32(1..2000);
            bytes.extend([1_800_000_000 + second, random.u32(..1_000_000), length, length + 4].map(order).concat());
            bytes.extend((0..length).map(|_| random.u8(..)));
        }
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("all.pcap");
        record(&path, None, &bytes, random.usize(1..3000));
        let written = fs::read(&path).unwrap();
        assert!(written.starts_with(b"\n\r\r\n") && whole(&written) == whole(&bytes));
    }
}

#[test]
fn records_pcap_that_starts_again() {
    let folder = tempfile::tempdir().unwrap();
    let once = pcap_of(&LENGTHS);
    for step in [1, 7, 100_000] {
        let path = folder.path().join(step.to_string());
        record(&path, None, &once.repeat(2), step);
        assert_eq!(packets(&fs::read(path).unwrap()), packets(&once).repeat(2));
    }
}

#[test]
fn damaged_pcap_ends_a_recording_with_an_error() {
    let whole = pcap_of(&LENGTHS[..3]);
    for length in [u32::MAX, 1 << 24] {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("damaged");
        let mut recorder = Recorder::create(Readers::Owner, &path, None, false).unwrap();
        let damage = [0, 0, length, 60].map(u32::to_be_bytes).concat();
        let error = recorder.take(&[&whole[..], &damage, &[7; 100]].concat()).unwrap_err();
        assert_eq!(error.to_string(), "the capture is damaged after packet 3");
        assert_eq!(packets(&fs::read(path).unwrap()), packets(&whole));
    }
}

#[test]
fn reads_the_lists_of_all_programs() {
    let lines = ["2.eth0.7 [Up, Running]", "2. eth0.7", "eth0.7     2  up"];
    assert_eq!(lines.map(super::listed_interface), [Some((2, "eth0.7")); 3]);
    assert_eq!(super::listed_interface("Interface  Number  State"), None);
}

#[test]
fn drops_incomplete_packet_at_the_end() {
    let (bytes, start) = pcapng_of(&LENGTHS);
    for end in [start + 5, bytes.len() - 1, bytes.len() - 90] {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("truncated.pcapng");
        record(&path, None, &bytes[..end], 100);
        // The file must be valid.
        let written = fs::read(&path).unwrap();
        packets(&written);
        assert!(bytes.starts_with(&written));
    }
}

#[test]
fn each_file_of_a_ring_counts_its_own_drops() {
    let (mut bytes, _) = pcapng_of(&[]);
    for dropped_by_system in [5, 5, 12, 13] {
        let packet = WrittenPacket { time: Time::default(), data: &[0; 1500], original_length: 1500, comments: &[] };
        pcapng::packet(&mut bytes, &packet, Resolution::Nanoseconds);
        let statistics = Statistics { dropped_by_system, ..Statistics::default() };
        pcapng::statistics(&mut bytes, &statistics, Resolution::Nanoseconds);
    }
    let folder = tempfile::tempdir().unwrap();
    record(&folder.path().join("ring.pcapng"), Some(Ring { size: 2000, files: None }), &bytes, 1000);
    let drops = [1, 2, 3, 4].map(|number| {
        let file = fs::File::open(folder.path().join(format!("ring_0000{number}.pcapng"))).unwrap();
        let mut reader = CaptureReader::new(file).unwrap();
        while reader.next().unwrap().is_some() {}
        reader.drops()
    });
    assert_eq!(drops, [5, 0, 7, 1]);
}

#[test]
fn ring_files_contain_every_packet_once() {
    let expected: Vec<(u8, usize)> =
        LENGTHS.iter().enumerate().map(|(number, length)| (number as u8, *length)).collect();
    let (ng, start) = pcapng_of(&LENGTHS);
    for (bytes, preamble) in [(ng, start), (pcap_of(&LENGTHS), 0)] {
        for step in [1, 1000, bytes.len()] {
            let folder = tempfile::tempdir().unwrap();
            let ring = Ring { size: 2000, files: None };
            record(&folder.path().join("ring.pcapng"), Some(ring), &bytes, step);
            let mut names: Vec<_> = fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().path()).collect();
            names.sort();
            assert!(names.len() > 2, "{names:?}");
            assert_eq!(names[0].file_name().unwrap(), "ring_00001.pcapng");
            let mut found = Vec::new();
            for name in &names {
                let file = fs::read(name).unwrap();
                assert_eq!(file[..preamble], bytes[..preamble]);
                let written = packets(&file);
                assert!(file.len() <= 2000 + 100 || written.len() == 1, "{} has {}", name.display(), file.len());
                found.extend(written);
            }
            assert_eq!(found, expected, "in steps of {step}");
        }
    }
}

#[test]
fn ring_buffer_removes_oldest_files() {
    let folder = tempfile::tempdir().unwrap();
    let bytes = pcap_of(&[500; 20]);
    record(&folder.path().join("ring"), Some(Ring { size: 1000, files: Some(3) }), &bytes, 300);
    let mut names: Vec<_> =
        fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    assert_eq!(names, ["ring_00018", "ring_00019", "ring_00020"]);
    assert_eq!(packets(&fs::read(folder.path().join("ring_00020")).unwrap()), [(19, 500)]);
}

fn names(folder: &Path) -> Vec<String> {
    let mut names: Vec<_> =
        fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

const THREE_FILES: Option<Ring> = Some(Ring { size: 1000, files: Some(3) });

#[test]
fn ring_continues_and_counts_earlier_files() {
    let folder = tempfile::tempdir().unwrap();
    for name in ["a_00007.pcap", "a_99993.pcap", "a_99994.pcap"] {
        fs::write(folder.path().join(name), pcap_of(&[9])).unwrap();
    }
    let path = folder.path().join("a.pcap");
    // Starts that record nothing take one place together.
    for bytes in [Vec::new(), pcap_of(&[]), Vec::new(), pcap_of(&[500])] {
        record(&path, THREE_FILES, &bytes, 300);
    }
    assert_eq!(names(folder.path()), ["a_99993.pcap", "a_99994.pcap", "a_99998.pcap"]);
    Recorder::create(Readers::Owner, &path, THREE_FILES, true).unwrap().take(&pcap_of(&[500; 2])).unwrap();
    assert_eq!(names(folder.path()), ["a_100000.pcap", "a_99998.pcap", "a_99999.pcap"]);
    record(&path, Some(Ring { size: 1000, files: None }), &pcap_of(&[500]), 300);
    assert_eq!(names(folder.path()), ["a_100000.pcap", "a_100001.pcap", "a_99998.pcap", "a_99999.pcap"]);
}

#[test]
fn ring_leaves_other_files_alone() {
    let folder = tempfile::tempdir().unwrap();
    for name in [
        "a.pcap",
        "a_1.pcap",
        "a_00001.pcapng",
        "a_b_00001.pcap",
        "a_20261129.pcap",
        "a_261129.pcap",
        "a_261130.pcap",
        "a_00001.pcap.gz",
    ] {
        fs::write(folder.path().join(name), pcap_of(&[9])).unwrap();
    }
    fs::create_dir(folder.path().join("a_00001.pcap")).unwrap();
    fs::write(folder.path().join("a_00002.pcap"), "notes").unwrap();
    let mut expected = names(folder.path());
    let mut recorder = Recorder::create(Readers::Owner, &folder.path().join("a.pcap"), THREE_FILES, false).unwrap();
    fs::write(folder.path().join("a_00004.pcap"), "late").unwrap();
    recorder.take(&pcap_of(&[500; 6])).unwrap();
    expected.extend([4, 7, 8, 9].map(|number| format!("a_0000{number}.pcap")));
    expected.sort();
    assert_eq!(names(folder.path()), expected);
}

#[cfg(unix)]
#[test]
fn ring_has_one_recorder_at_a_time() {
    let folder = tempfile::tempdir().unwrap();
    let create = || Recorder::create(Readers::Owner, &folder.path().join("a"), THREE_FILES, true);
    let mut first = create().unwrap();
    first.take(&pcap_of(&[500; 4])).unwrap();
    assert!(create().unwrap_err().to_string().starts_with("another process is recording to "));
    assert_eq!(names(folder.path()), ["a_00002", "a_00003", "a_00004"]);
    drop(first);
    create().unwrap();
}

#[test]
fn ring_buffer_supports_several_sections() {
    let mut bytes = pcapng_of(&[100, 100]).0;
    bytes.extend(pcapng_of(&[300; 4]).0);
    let folder = tempfile::tempdir().unwrap();
    record(&folder.path().join("two"), Some(Ring { size: 600, files: None }), &bytes, 77);
    let mut found = Vec::new();
    let mut names: Vec<_> = fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().path()).collect();
    names.sort();
    for name in names {
        found.extend(packets(&fs::read(name).unwrap()));
    }
    assert_eq!(found, [(0, 100), (1, 100), (0, 300), (1, 300), (2, 300), (3, 300)]);
}

#[test]
fn records_unknown_data_unchanged() {
    for bytes in [b"hello, this is text".to_vec(), {
        let mut bytes = pcapng_of(&[100]).0;
        bytes.extend([6, 0, 0, 0, 0, 0, 0, 0]);
        bytes.extend([9; 50]);
        bytes
    }] {
        let folder = tempfile::tempdir().unwrap();
        record(&folder.path().join("unknown"), None, &bytes, 3);
        assert_eq!(fs::read(folder.path().join("unknown")).unwrap(), bytes);
    }
}

#[test]
fn overwrites_existing_files_only_if_forced() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("there.pcapng");
    fs::write(&path, "precious").unwrap();
    let error = Recorder::create(Readers::Owner, &path, None, false).unwrap_err().to_string();
    assert_eq!(error, format!("{} exists already; --force overwrites it", path.display()));
    assert_eq!(fs::read(&path).unwrap(), b"precious");
    Recorder::create(Readers::Owner, &path, None, true).unwrap();
    assert_eq!(fs::read(&path).unwrap(), b"");
    let error = Recorder::create(Readers::Owner, Path::new("/nowhere/x"), None, false).unwrap_err().to_string();
    assert!(error.starts_with("cannot write /nowhere/x: "), "{error}");
}

fn options() -> LiveOptions {
    LiveOptions {
        interface: "eth7".to_owned(),
        filter: "tcp port 9092".to_owned(),
        snap_length: 1000,
        buffer: 8,
        promiscuous: false,
        packets: Some(5),
        bytes: None,
    }
}

/// See the manual pages dumpcap(1) and tcpdump(8).
#[test]
fn passes_options_to_each_program() {
    let arguments = |name: &str| Tool::of(name, Path::new(name)).arguments(&options()).join(" ");
    assert_eq!(arguments("kafkascope-capture"), "--interface=eth7 --filter=tcp port 9092 -s 1000 -B 8 -c 5");
    assert_eq!(arguments("dumpcap"), "-q -i eth7 -f tcp port 9092 -w - -s 1000 -B 8 -p -c 5");
    assert_eq!(arguments("tcpdump"), "-n -U -i eth7 -w - -s 1000 -B 8192 -p -c 5 -- tcp port 9092");
    let promiscuous = LiveOptions { promiscuous: true, packets: None, ..options() };
    let arguments = |name: &str| Tool::of(name, Path::new(name)).arguments(&promiscuous).join(" ");
    assert!(arguments("kafkascope-capture").ends_with("--promiscuous"));
    assert!(!arguments("dumpcap").contains("-p"));
    assert!(!arguments("tcpdump").contains("-p"));
}

#[test]
fn interprets_errors_of_each_program() {
    let own = Tool::of("kafkascope-capture", Path::new("/opt/my tools/kafkascope-capture"));
    let of = |tool: &Tool, code: u8, notes: &[&str]| {
        let notes: Vec<String> = notes.iter().map(|note| (*note).to_owned()).collect();
        LiveError::of(tool, Some("eth0"), Some(code.into()), &notes)
    };
    std::assert_matches!(
        of(&own, EXIT_UNAVAILABLE, &["no libpcap"]),
        LiveError::Unavailable { message } if message == "no libpcap");
    let refused = of(&own, EXIT_NOT_PERMITTED, &["socket: Operation not permitted"]);
    std::assert_matches!(refused, LiveError::NotPermitted { .. });
    assert!(refused.to_string().starts_with("cannot capture on eth0: permission denied; "), "{refused}");
    let message = of(&own, 1, &["there is no such interface; there are lo"]).to_string();
    assert_eq!(message, "cannot capture on eth0: there is no such interface; there are lo");
    // Messages of tcpdump 4.99 and dumpcap 4.0.
    let tcpdump = Tool::of("tcpdump", Path::new("/usr/bin/tcpdump"));
    let notes = [
        "tcpdump: eth0: You don't have permission to perform this capture on that device",
        "(socket: Operation not permitted)",
    ];
    std::assert_matches!(of(&tcpdump, 1, &notes), LiveError::NotPermitted { .. });
    let notes = [
        "tcpdump: WARNING: any: That device doesn't support promiscuous mode",
        "tcpdump: can't parse filter expression: syntax error",
    ];
    assert_eq!(
        of(&tcpdump, 1, &notes).to_string(),
        "cannot capture on eth0: tcpdump: can't parse filter expression: syntax error"
    );
    let dumpcap = Tool::of("dumpcap", Path::new("/usr/bin/dumpcap"));
    let notes = [
        "Capturing on 'Loopback: lo'",
        "dumpcap: Invalid capture filter \"x y\" for interface 'lo'.",
        "See the User's Guide for a description of the capture filter syntax.",
    ];
    let message = of(&dumpcap, 1, &notes).to_string();
    assert_eq!(message, "cannot capture on eth0: dumpcap: Invalid capture filter \"x y\" for interface 'lo'.");
}

#[cfg(unix)]
#[test]
fn names_the_group_that_may_run_a_program() {
    let group = nix::unistd::Group::from_name("daemon").unwrap().unwrap().gid.as_raw();
    let advice = crate::error::group_advice(0o754, group).unwrap();
    assert!(advice.starts_with("it is reserved for the group daemon: "), "{advice}");
    for (mode, group) in [(0o755, group), (0o744, group), (0o754, 0)] {
        assert_eq!(crate::error::group_advice(mode, group), None);
    }
}

/// Creates a program from a shell script.
#[cfg(unix)]
fn script(folder: &Path, name: &str, script: &str) -> Tool {
    use std::os::unix::fs::OpenOptionsExt;

    let path = folder.join(name);
    let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(0o755).open(&path).unwrap();
    writeln!(file, "#!/bin/sh\n{script}").unwrap();
    drop(file);
    Tool::of(name, &path)
}

/// Starts a program that ends by itself, and may take as long as a busy machine needs.
#[cfg(unix)]
fn start(tool: &Tool, options: &LiveOptions) -> Result<Live, LiveError> {
    start_with(tool, options, Duration::from_mins(5))
}

/// For programs that have to be killed.
#[cfg(unix)]
const SHORT_GRACE: Duration = Duration::from_millis(300);

#[cfg(unix)]
fn start_with(tool: &Tool, options: &LiveOptions, grace: Duration) -> Result<Live, LiveError> {
    // If another test starts a process at the same time, the script may still be open for writing (ETXTBSY).
    loop {
        match Live::start_with(tool, options, grace, &|| false) {
            Err(LiveError::CannotRun { message, .. }) if message.contains("busy") => {}
            outcome => return outcome,
        }
    }
}

#[cfg(unix)]
#[test]
fn reports_errors_after_captured_packets() {
    let folder = tempfile::tempdir().unwrap();
    let (bytes, _) = pcapng_of(&LENGTHS);
    fs::write(folder.path().join("bytes"), &bytes).unwrap();
    let text = format!("cat '{}/bytes'; echo 'eth7 is \x1b[31mgone' >&2; exit 1", folder.path().display());
    let tool = script(folder.path(), "kafkascope-capture", &text);
    let mut feed = start(&tool, &options()).unwrap().into_feed();
    let mut read = Vec::new();
    let error = feed.read_to_end(&mut read).unwrap_err();
    assert!(read == bytes);
    assert_eq!(error.to_string(), "eth7 is \x1b[31mgone");
    assert_eq!(feed.read(&mut [0; 9]).unwrap(), 0);
}

#[cfg(unix)]
#[test]
fn stopping_returns_remaining_packets() {
    let folder = tempfile::tempdir().unwrap();
    let (bytes, start_of_packets) = pcapng_of(&LENGTHS);
    fs::write(folder.path().join("head"), &bytes[..start_of_packets]).unwrap();
    fs::write(folder.path().join("rest"), &bytes[start_of_packets..]).unwrap();
    let text = format!(
        "cd '{}'; trap 'cat rest; exit 3' TERM; cat head; while :; do sleep 0.01; done",
        folder.path().display()
    );
    let tool = script(folder.path(), "tcpdump", &text);

    let live = start(&tool, &options()).unwrap();
    let stop = live.stop();
    let mut feed = live.into_feed();
    stop.stop();
    let mut read = Vec::new();
    feed.read_to_end(&mut read).unwrap();
    assert!(read == bytes);

    // The recording is complete even if the feed is dropped.
    let mut live = start(&tool, &options()).unwrap();
    let path = folder.path().join("recorded");
    live.record(Recorder::create(Readers::Owner, &path, None, false).unwrap(), &options());
    drop(live.into_feed());
    assert!(fs::read(&path).unwrap() == bytes);

    // The same with a limit for the number of bytes.
    let live = start(&tool, &LiveOptions { bytes: Some(1), ..options() }).unwrap();
    let mut read = Vec::new();
    live.into_feed().read_to_end(&mut read).unwrap();
    assert!(read == bytes);
}

#[cfg(unix)]
#[test]
fn kills_program_that_ignores_signals() {
    let folder = tempfile::tempdir().unwrap();
    let text = "trap '' TERM; head -c 300000 /dev/zero >&2; echo >&2; echo over >&2; exec >&-; exec sleep 600";
    let tool = script(folder.path(), "tcpdump", text);
    let error = start_with(&tool, &options(), SHORT_GRACE).unwrap_err().to_string();
    assert!(error.starts_with("cannot capture on eth7: tcpdump: "), "{error}");
    assert!(error.len() < 4096, "{}", error.len());
}

/// Otherwise, the recording would never end.
#[cfg(unix)]
#[test]
fn kills_program_that_keeps_writing() {
    let folder = tempfile::tempdir().unwrap();
    let (bytes, start_of_packets) = pcapng_of(&LENGTHS);
    fs::write(folder.path().join("head"), &bytes[..start_of_packets]).unwrap();
    fs::write(folder.path().join("rest"), &bytes[start_of_packets..]).unwrap();
    // Writing slowly, writing fast, and not writing.
    for (name, action) in [("slow", "cat rest; sleep 0.05"), ("fast", "cat rest rest rest"), ("idle", "sleep 0.05")] {
        let text = format!("cd '{}'; trap '' TERM; cat head; while :; do {action}; done", folder.path().display());
        fs::create_dir(folder.path().join(name)).unwrap();
        let tool = script(&folder.path().join(name), "tcpdump", &text);
        let mut live = start_with(&tool, &LiveOptions { buffer: 1, ..options() }, SHORT_GRACE).unwrap();
        let stop = live.stop();
        let path = folder.path().join(name).join("recorded");
        live.record(Recorder::create(Readers::Owner, &path, None, false).unwrap(), &options());
        let feed = live.into_feed();
        stop.stop();
        drop(feed);
        // The recording must end with a complete block.
        packets(&fs::read(&path).unwrap());
        assert!(stop.0.program.wait().is_none(), "{name}: still running");
    }
}

#[test]
fn recognizes_names_of_recorded_files() {
    let folder = tempfile::tempdir().unwrap();
    let ring = folder.path().join("shop.pcapng");
    for (name, expected) in [
        ("shop_00001.pcapng", true),
        ("shop_123456.pcapng", true),
        ("shop_1.pcapng", false),
        ("shop.pcapng", false),
        ("shop_00001.json", false),
        ("shops_00001.pcapng", false),
        ("elsewhere/shop_00001.pcapng", false),
    ] {
        let other = folder.path().join(name);
        assert_eq!(Recorder::may_write(&ring, true, &other), expected, "{name}");
        assert_eq!(Recorder::may_write(&ring, false, &other), name == "shop.pcapng", "{name}");
    }
    assert!(Recorder::may_write(
        &ring,
        true,
        &folder.path().join("../").join(folder.path().file_name().unwrap()).join("shop_00002.pcapng")
    ));
    assert!(Recorder::may_write(Path::new("shop"), true, Path::new("./shop_00002")));
}

#[test]
fn limits_interface_descriptions_in_ring_files() {
    let (mut bytes, _) = pcapng_of(&[]);
    // An interface with a comment of 60,000 bytes, twenty times.
    for _ in 0..20 {
        let length = (20 + 60_004_u32).to_le_bytes();
        bytes.extend([&1_u32.to_le_bytes()[..], &length, &[101, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0x60, 0xea]].concat());
        bytes.extend(vec![b'x'; 60_000]);
        bytes.extend(length);
    }
    let folder = tempfile::tempdir().unwrap();
    let mut one = Recorder::create(Readers::Owner, &folder.path().join("one"), None, false).unwrap();
    one.take(&bytes).unwrap();
    let ring = Some(Ring { size: 1 << 30, files: None });
    let error =
        Recorder::create(Readers::Owner, &folder.path().join("ring"), ring, false).unwrap().take(&bytes).unwrap_err();
    assert_eq!(error.to_string(), "too many interfaces for a ring of files");
}
