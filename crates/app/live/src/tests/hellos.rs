//! Files of a ring that begin in the middle of TLS 1.2 connections.

use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::project_path;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::{Message, MessageReader, MessageSink, Options};
use kafkascope_traffic::reading::{PacketSink, Reading, Step};
use kafkascope_traffic::stream::{KeyLog, OpenHellos};

use super::*;

const CAPTURE: &str = "captures/44-sarama-tls12-aes256gcm-rsa";

#[derive(Default)]
struct Frames(Vec<Vec<u8>>);

impl MessageSink<'_> for Frames {
    fn message(&mut self, message: &Message<'_, '_>) {
        self.0.extend((message.missing == 0).then(|| message.frame.to_vec()));
    }
}

impl PacketSink<'_> for Frames {}

/// The frames, and the number of connections that weren't decrypted. `before` is called before each packet.
fn read(captures: Captures, keys: &KeyLog, mut before: impl FnMut()) -> (Vec<Vec<u8>>, u64) {
    let catalog = Catalog::builtin();
    let mut reading = Reading::new(captures, MessageReader::new(&catalog, Options::default(), Frames::default()));
    reading.messages.use_keys(keys.clone());
    loop {
        before();
        if matches!(reading.step(), Step::End) {
            break;
        }
    }
    (std::mem::take(&mut reading.messages.sink().0), reading.messages.tls().undecrypted())
}

#[test]
fn each_file_can_be_decrypted_and_has_no_secret() {
    let original = project_path(&format!("{CAPTURE}.pcap"));
    let (mut reader, mut blocks) = (CaptureReader::new(fs::File::open(&original).unwrap()).unwrap(), vec![Vec::new()]);
    pcapng::section_header(&mut blocks[0], None, None);
    pcapng::interface(&mut blocks[0], LinkType::ETHERNET, Resolution::Nanoseconds);
    while let Some(packet) = reader.next().unwrap() {
        let (time, data) = (packet.time, packet.data);
        let packet = WrittenPacket { time, data, original_length: data.len() as u32, comments: &[] };
        pcapng::packet(blocks.push_mut(Vec::new()), &packet, Resolution::Nanoseconds);
    }
    let (folder, hellos) = (tempfile::tempdir().unwrap(), OpenHellos::default());
    let mut recorder = Recorder::create(
        Readers::Owner,
        &folder.path().join("a.pcapng"),
        Some(Ring { size: 25_000, files: None }),
        false,
    )
    .unwrap();
    recorder.repeat(hellos.clone());
    recorder.take(&blocks[0]).unwrap();
    let (mut live, mut packets) = (Captures::open([&original], Reread::No).unwrap(), blocks[1..].iter());
    live.keep_hellos(hellos.clone());
    let record = || packets.next().map_or((), |packet| recorder.take(packet).unwrap());
    assert_eq!(read(live, &KeyLog::default(), record), (Vec::new(), 4));
    assert_eq!(hellos.lines(&mut 0), "");

    let (mut keys, log) = (KeyLog::default(), fs::read_to_string(project_path(&format!("{CAPTURE}.keylog"))).unwrap());
    keys.add(log.as_bytes());
    let (whole, _) = read(Captures::open([original], Reread::No).unwrap(), &keys, || ());
    let last = folder.path().join(names(folder.path()).pop().unwrap());
    let text = String::from_utf8_lossy(&fs::read(&last).unwrap()).into_owned();
    assert!(
        text.contains("TLS_1_2_HELLOS") && log.lines().all(|line| !text.contains(line.rsplit(' ').next().unwrap()))
    );
    let (frames, undecrypted) = read(Captures::open([last], Reread::No).unwrap(), &keys, || ());
    assert!(undecrypted == 0 && !frames.is_empty() && frames.len() < whole.len(), "{undecrypted}, {}", frames.len());
    assert!(whole.ends_with(&frames));
}
