//! How inputs are opened, described and stopped.

use std::fs::{self, File};
use std::io::{PipeWriter, Read, Write};
use std::os::fd::AsRawFd;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Instant, UNIX_EPOCH};

use kafkascope_formats::capture_notes::{contents, snap_length};
use kafkascope_index::{Indexer, MessageIndex, Status};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::sample_path;
use kafkascope_traffic::capture::{Captures, Flow, InputDescription, OpenOptions, Opened, Reread, open_input};
use kafkascope_traffic::conversation::Options;

use super::live::wait_for;

const STREAM: InputDescription = InputDescription { flow: Flow::Stream, can_be_read_again: false, is_stored: false };
/// The length of a pcap file's header.
const HEADER: usize = 24;

fn options() -> OpenOptions {
    OpenOptions { follow: false, reread: Reread::Yes, stop: Arc::default(), pipe_filter: None }
}

fn read(name: &str) -> Vec<u8> {
    fs::read(sample_path(name)).unwrap()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// Opens a pipe that contains a few bytes. It ends when the writer is dropped.
fn pipe(bytes: &[u8], options: &OpenOptions) -> (Opened, PipeWriter) {
    let (reader, mut writer) = std::io::pipe().unwrap();
    writer.write_all(bytes).unwrap();
    let path = PathBuf::from(format!("/dev/fd/{}", reader.as_raw_fd()));
    (open_input(&[path], options).unwrap(), writer)
}

fn captures(opened: Opened) -> Captures {
    match opened {
        Opened::Captures(captures) => *captures,
        Opened::Other { refusal, .. } => panic!("{refusal}"),
    }
}

/// Indexes an input while `watch` runs, and returns the last status.
fn index(opened: Opened, watch: impl FnOnce(&MessageIndex<'_>)) -> Status {
    let catalog = Catalog::builtin();
    let index = MessageIndex::new(&catalog);
    thread::scope(|scope| {
        scope.spawn(|| Indexer::new(&index, captures(opened), Options::default()).run(&AtomicBool::new(false)));
        watch(&index);
    });
    index.status()
}

#[test]
fn files_are_finite_unless_followed() {
    let folder = tempfile::tempdir().unwrap();
    let compressed = folder.path().join("a.pcap.gz");
    fs::write(&compressed, gzip(&read("44-java-none.pcap"))).unwrap();
    for path in [sample_path("44-java-none.pcap"), compressed, folder.path().to_owned()] {
        for (follow, flow) in [(false, Flow::Finite), (true, Flow::Stream)] {
            let paths = std::slice::from_ref(&path);
            let options = OpenOptions { follow, stop: Arc::new(true.into()), ..options() };
            let status = index(open_input(paths, &options).unwrap(), |_| {});
            assert_eq!(status.input, InputDescription { flow, ..InputDescription::FILE });
            assert_eq!(status.input, InputDescription::before_opening(paths, follow));
            assert!(status.conversation.messages > 20 && status.interrupted_pipes == 0);
        }
    }
}

#[test]
fn old_packets_are_finite_once_the_pipe_ends() {
    let (opened, writer) = pipe(&read("44-java-none.pcap")[..4000], &options());
    let mut captures = captures(opened);
    captures.next().unwrap();
    assert_eq!(captures.description(), InputDescription::default());
    drop(writer);
    let start = Instant::now();
    while !matches!(captures.next(), Ok(None)) {}
    // On a loaded machine, any read can take as long as a stall.
    let may_have_stalled = start.elapsed().as_millis() >= 200;
    assert!(captures.description().flow == Flow::Finite || may_have_stalled);
    assert!(!captures.description().can_look_ahead());
}

#[test]
fn a_recent_packet_makes_a_stream_also_beside_a_file() {
    let mut bytes = read("44-java-none.pcap");
    let now = UNIX_EPOCH.elapsed().unwrap().as_secs() as u32;
    bytes[HEADER..HEADER + 4].copy_from_slice(&now.to_le_bytes());
    let mut captures = captures(pipe(&bytes[..4000], &options()).0);
    captures.add_file(&sample_path("tour.pcapng"), Reread::No).unwrap();
    captures.peek_time().unwrap();
    assert_eq!(captures.description(), STREAM);
}

#[test]
fn a_pipe_can_stall_and_stop_anywhere() {
    let pcap = read("44-java-none.pcap");
    let pcapng = read("tour.pcapng");
    let compressed = gzip(&pcap);
    for bytes in [&pcap[..HEADER], &pcap[..HEADER + 5], &pcap[..4001], &pcapng[..4001], &compressed[..2000]] {
        let options = options();
        let (opened, writer) = pipe(bytes, &options);
        let status = index(opened, |index| {
            wait_for(|| index.status().input == STREAM);
            options.stop.store(true, Ordering::Relaxed);
            wait_for(|| index.status().finished);
            drop(writer);
        });
        assert_eq!((status.input, status.interrupted_pipes, status.errors), (STREAM, 1, Vec::new()));
    }
}

#[test]
fn stopping_ends_the_wait_for_a_writer_or_a_header() {
    let folder = tempfile::tempdir().unwrap();
    let (fifo, empty) = (folder.path().join("fifo"), folder.path().join("empty"));
    nix::unistd::mkfifo(&fifo, nix::sys::stat::Mode::S_IRWXU).unwrap();
    File::create(&empty).unwrap();
    let options = OpenOptions { follow: true, stop: Arc::new(true.into()), ..options() };
    for opened in [open_input(&[fifo, empty], &options).unwrap(), pipe(b"tcpdump: listening\n", &options).0] {
        let status = index(opened, |_| {});
        assert_eq!(contents(&status.summary(), false), ["0 packets"]);
        assert_eq!((status.input, status.errors), (STREAM, Vec::new()));
    }
}

#[test]
fn other_input_keeps_all_its_bytes() {
    let text = b"00 00 00 0a\n".repeat(500);
    for expected in [gzip(&text), text] {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, &expected).unwrap();
        let path = file.path().to_owned();
        assert!(open_input(&[sample_path("tour.pcapng"), path.clone()], &options()).is_err());
        let (piped, _) = pipe(&expected, &options());
        for opened in [piped, open_input(&[path], &options()).unwrap()] {
            let Opened::Other { mut bytes, .. } = opened else { panic!("taken for a capture") };
            let mut found = Vec::new();
            bytes.read_to_end(&mut found).unwrap();
            assert_eq!(found, expected);
        }
    }
}

#[test]
fn open_connections_are_described() {
    let mut http = read("44-java-none.pcap");
    let request = http.windows(4).position(|bytes| bytes[..3] == [0, 18, 0] && bytes[3] > 2).unwrap() - 4;
    http[request..request + 16].copy_from_slice(b"GET / HTTP/1.1\r\n");
    let tls = read("44-java-tls13-nokeys.pcap");
    let cases = [(&http[..request + 200], "1 HTTP connection"), (&tls[..4000], "1 TLS connection not decrypted")];
    for (bytes, expected) in cases {
        let (opened, writer) = pipe(bytes, &options());
        index(opened, |index| {
            wait_for(|| contents(&index.status().summary(), false).iter().any(|note| note.starts_with(expected)));
            drop(writer);
        });
    }
}

#[test]
fn the_snap_length_comes_from_the_packets() {
    for (name, stated, expected) in [("44-snaplen96-java.pcap", 65535_u32, Some(96)), ("44-java-none.pcap", 96, None)] {
        let mut bytes = read(name);
        bytes[16..20].copy_from_slice(&stated.to_le_bytes());
        let (opened, _) = pipe(&bytes[..4000], &options());
        assert_eq!(snap_length(&index(opened, |_| {}).summary()), expected);
    }
}

#[test]
fn many_short_pauses_make_a_stream() {
    struct Trickle(std::io::Cursor<Vec<u8>>);
    impl Read for Trickle {
        fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
            thread::sleep(std::time::Duration::from_millis(10));
            (&mut self.0).take(50).read(buffer)
        }
    }
    let mut captures = Captures::new();
    captures.add_stream("replay", Trickle(std::io::Cursor::new(read("44-java-none.pcap"))), Reread::No).unwrap();
    while captures.description().flow == Flow::Opening {
        captures.next().unwrap();
    }
    assert_eq!(captures.description(), STREAM);
}
