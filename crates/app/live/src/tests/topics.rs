//! The names of topics in recordings.

use std::ops::Range;

use kafkascope_protocol::dissect::MAX_TOPICS;
use kafkascope_testing::catalog;
use kafkascope_traffic::conversation::Options;
use kafkascope_traffic::stream::KeyLog;
use kafkascope_traffic::topic_sources::{self, Pairs};

use super::*;

/// The names are in the order of their numbers.
fn topics(numbers: Range<usize>) -> Pairs {
    numbers.map(|number| ((number as u128 + 100).to_be_bytes(), format!("topic-{number:06}").into())).collect()
}

/// The names that `--topics` finds in a file.
fn saved(path: &Path) -> Pairs {
    topic_sources::read(path, catalog(), &Options::default(), &KeyLog::default()).unwrap_or_default()
}

fn header_comments(path: &Path) -> Vec<String> {
    CaptureReader::new(fs::File::open(path).unwrap()).unwrap().comments().to_vec()
}

#[test]
fn a_file_starts_with_the_names_so_far() {
    let (bytes, _) = pcapng_of(&LENGTHS);
    for step in [1, 100, bytes.len()] {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.pcapng");
        let mut recorder = Recorder::create(Readers::Owner, &path, None, false).unwrap();
        recorder.topic_saver().save(&topics(0..3));
        for piece in bytes.chunks(step) {
            recorder.take(piece).unwrap();
        }
        assert_eq!(header_comments(&path), topic_sources::comments(&topics(0..3)));
        assert_eq!(packets(&fs::read(&path).unwrap()), packets(&bytes));
    }
}

#[test]
fn late_names_are_appended_at_once_and_only_once() {
    let (bytes, _) = pcapng_of(&LENGTHS);
    // They may arrive in the middle of any block, also of the header.
    for arrived in [0, 10, 45, 100, 2000, bytes.len()] {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.pcapng");
        let mut recorder = Recorder::create(Readers::Owner, &path, None, false).unwrap();
        let saver = recorder.topic_saver();
        recorder.take(&bytes[..arrived]).unwrap();
        saver.save(&topics(0..2));
        recorder.take(&bytes[arrived..]).unwrap();
        saver.save(&topics(0..3));
        // A crash would leave this.
        let file = fs::read(&path).unwrap();
        assert_eq!(saved(&path), topics(0..3), "after {arrived} bytes");
        assert_eq!(packets(&file), packets(&bytes));
        assert_eq!(String::from_utf8_lossy(&file).matches("topic-").count(), 3);

        drop(recorder);
        saver.save(&topics(0..4));
        assert!(fs::read(&path).unwrap() == file);
    }
}

#[test]
fn each_file_of_a_ring_starts_with_the_names_so_far() {
    let (bytes, _) = pcapng_of(&[1500; 3]);
    let folder = tempfile::tempdir().unwrap();
    let ring = Ring { size: 2000, files: None };
    let mut recorder = Recorder::create(Readers::Owner, &folder.path().join("a.pcapng"), Some(ring), false).unwrap();
    recorder.topic_saver().save(&topics(0..1));
    let (two_packets, rest) = bytes.split_at(pcapng_of(&[1500; 2]).0.len());
    recorder.take(two_packets).unwrap();
    recorder.topic_saver().save(&topics(0..2));
    recorder.take(rest).unwrap();

    let files = [1, 2, 3].map(|number| folder.path().join(format!("a_0000{number}.pcapng")));
    assert_eq!(files.each_ref().map(|file| saved(file)), [topics(0..1), topics(0..2), topics(0..2)]);
    assert_eq!(files.each_ref().map(|file| header_comments(file).len()), [1, 1, 2]);
}

#[test]
fn a_kept_file_gets_no_more_names() {
    let (bytes, start) = pcapng_of(&[100]);
    let (folder, incident) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut recorder = Recorder::create(Readers::Owner, &folder.path().join("a.pcapng"), THREE_FILES, false).unwrap();
    recorder.topic_saver().save(&topics(0..1));
    recorder.take(&bytes).unwrap();
    recorder.keeper().keep(incident.path(), Time::default()).unwrap();
    let kept = recorder.keeper().release();
    recorder.topic_saver().save(&topics(0..2));
    recorder.take(&bytes[start..]).unwrap();
    assert_eq!(saved(&kept.files[0]), topics(0..1));
    assert_eq!(saved(&folder.path().join("a_00002.pcapng")), topics(0..2));
}

#[test]
fn many_names_leave_a_small_ring_its_packets() {
    let (bytes, _) = pcapng_of(&[400; 8]);
    let folder = tempfile::tempdir().unwrap();
    let ring = Ring { size: 2000, files: None };
    let mut recorder = Recorder::create(Readers::Owner, &folder.path().join("a.pcapng"), Some(ring), false).unwrap();
    recorder.topic_saver().save(&topics(0..MAX_TOPICS + 10));
    recorder.take(&bytes).unwrap();

    assert_eq!(names(folder.path()), ["a_00001.pcapng", "a_00002.pcapng"]);
    for name in names(folder.path()) {
        let path = folder.path().join(name);
        let file = fs::read(&path).unwrap();
        assert_eq!(packets(&file).len(), 4);
        assert_eq!(saved(&path), topics(0..MAX_TOPICS));
        let header_length = u32::from_le_bytes(file[4..8].try_into().unwrap());
        assert!(header_length < 1 << 20, "libpcap refuses a header of {header_length} bytes");
        let last_name = format!("topic-{}", MAX_TOPICS - 1);
        let position = |part: &[u8]| memchr::memmem::rfind(&file, part).unwrap();
        assert!(position(last_name.as_bytes()) < file.len() - 4 * 400, "the names precede the packets");
    }
}

#[test]
fn names_have_the_byte_order_of_the_capture() {
    let header = [0x0a0d_0d0a, 28, 0x1a2b_3c4d, 0x0001_0000, u32::MAX, u32::MAX, 28];
    let interface = [1, 20, 101 << 16, 0, 20];
    let bytes: Vec<u8> = header.into_iter().chain(interface).flat_map(u32::to_be_bytes).collect();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a.pcapng");
    let mut recorder = Recorder::create(Readers::Owner, &path, None, false).unwrap();
    recorder.topic_saver().save(&topics(0..1));
    recorder.take(&bytes).unwrap();
    recorder.topic_saver().save(&topics(1..2));
    assert_eq!(saved(&path), topics(0..2));
}

#[test]
fn a_recording_of_pcap_has_names_too() {
    let bytes = pcap_of(&LENGTHS);
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a.pcap");
    let mut recorder = Recorder::create(Readers::Owner, &path, None, false).unwrap();
    let saver = recorder.topic_saver();
    recorder.take(&bytes[..200]).unwrap();
    saver.save(&topics(0..2));
    recorder.take(&bytes[200..]).unwrap();
    assert_eq!(saved(&path), topics(0..2));
    assert_eq!(packets(&fs::read(&path).unwrap()), packets(&bytes));
}
