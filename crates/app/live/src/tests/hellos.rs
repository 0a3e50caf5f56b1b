//! Files of a ring that begin in the middle of TLS 1.2 connections.

use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::project_path;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::{Message, MessageReader, MessageSink, Options};
use kafkascope_traffic::reading::{PacketSink, Reading, Step};
use kafkascope_traffic::stream::KeyLog;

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

/// The frames, and the number of connections that weren't decrypted.
fn read(captures: Captures, keys: &KeyLog) -> (Vec<Vec<u8>>, u64) {
    let catalog = Catalog::builtin();
    let mut reading = Reading::new(captures, MessageReader::new(&catalog, Options::default(), Frames::default()));
    reading.messages.use_keys(keys.clone());
    while !matches!(reading.step(), Step::End) {}
    (std::mem::take(&mut reading.messages.sink().0), reading.messages.tls().undecrypted())
}

#[test]
fn each_file_can_be_decrypted_and_has_no_secret() {
    let original = project_path(&format!("{CAPTURE}.pcap"));
    let (folder, bytes) = (tempfile::tempdir().unwrap(), fs::read(&original).unwrap());
    // As from tcpdump: pcap, all at once, and before anything has decoded it.
    record(&folder.path().join("a.pcapng"), Some(Ring { size: 25_000, files: None }), &bytes, bytes.len());

    let (mut keys, log) = (KeyLog::default(), fs::read_to_string(project_path(&format!("{CAPTURE}.keylog"))).unwrap());
    keys.add(log.as_bytes());
    let (whole, _) = read(Captures::open([original], Reread::No).unwrap(), &keys);
    let last = folder.path().join(names(folder.path()).pop().unwrap());
    let text = String::from_utf8_lossy(&fs::read(&last).unwrap()).into_owned();
    assert!(
        text.contains("TLS_1_2_HELLOS") && log.lines().all(|line| !text.contains(line.rsplit(' ').next().unwrap()))
    );
    let (frames, undecrypted) = read(Captures::open([last], Reread::No).unwrap(), &keys);
    assert!(undecrypted == 0 && !frames.is_empty() && frames.len() < whole.len(), "{undecrypted}, {}", frames.len());
    assert!(whole.ends_with(&frames));
}
