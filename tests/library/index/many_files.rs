//! More files than stay open: they are read and read again, or an error says what has happened to them.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use kafkascope_index::{MessageBuffer, MessageIndex};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_testing::heartbeats::{Files, heartbeats};
use kafkascope_traffic::capture::{Captures, Reread};
use tempfile::{TempDir, tempdir};

use crate::indexing::{Input, build_index, compare};

const RING: Files = Files { count: 120, rounds: 1, is_compressed: false };
/// It isn't among the first files, which stay open, nor among those that were opened last.
const CLOSED: usize = 70;

const REMOVED: &str = "the file has been removed or renamed since it was opened";
const CHANGED: &str = "the file has been replaced or modified since it was opened";

type Mishap = fn(&Path);

/// What rings and their users do to files, and what the error says.
const MISHAPS: [(Mishap, &str); 5] = [
    (|path| fs::remove_file(path).unwrap(), REMOVED),
    (|path| fs::write(path, heartbeats([500])).unwrap(), CHANGED),
    (|path| fs::write(path, heartbeats([500, 501])).unwrap(), CHANGED),
    (|path| fs::write(path, heartbeats([])).unwrap(), CHANGED),
    (|path| fs::remove_file(path).and_then(|()| fs::create_dir(path)).unwrap(), CHANGED),
];

fn write(files: Files) -> (TempDir, Vec<PathBuf>) {
    let folder = tempdir().unwrap();
    // These tests run side by side, and macOS permits only 256 open files by default.
    kafkascope_os::process::raise_file_limit();
    let paths = files.write(folder.path());
    (folder, paths)
}

/// The file of each packet, and all errors.
fn read(captures: &mut Captures) -> (Vec<usize>, Vec<String>) {
    let (mut files, mut errors) = (Vec::new(), Vec::new());
    while let Some(packet) = captures.next().transpose() {
        match packet {
            Ok(packet) => files.push(usize::from(packet.place.capture)),
            Err(damage) => errors.push(damage.to_string()),
        }
    }
    (files, errors)
}

fn two_packets_of(files: impl Iterator<Item = usize>) -> Vec<usize> {
    files.flat_map(|file| [file, file]).collect()
}

fn correlation_id(index: &MessageIndex<'_>, number: u64) -> Result<u32, String> {
    let mut buffer = MessageBuffer::default();
    let message = index.message(number, &mut buffer).map_err(|error| error.to_string())?;
    let start = if message.side() == Side::Request { 8 } else { 4 };
    Ok(u32::from_be_bytes(message.frame[start..start + 4].try_into().unwrap()))
}

#[test]
fn rereads_messages_of_many_files() {
    let catalog = Catalog::builtin();
    for (rounds, is_compressed) in [(1, false), (1, true), (3, false), (3, true)] {
        let files = Files { rounds, is_compressed, ..RING };
        let (_folder, paths) = write(files);
        let input = Input::Files(paths);
        assert_eq!(compare(&catalog, &input), 2 * u64::from(files.heartbeats()));
        let index = build_index(&catalog, &input);
        for number in 1..=index.len() {
            assert_eq!(correlation_id(&index, number), Ok((number as u32 - 1) / 2), "{files:?}");
        }
    }
}

#[test]
fn rereads_large_compressed_files_that_overlap() {
    // Each is longer than a read, so their copies alternate in the temporary file.
    let (_folder, paths) = write(Files { count: 2, rounds: 8000, is_compressed: true });
    let mut captures = Captures::open(&paths, Reread::Yes).unwrap();
    assert_eq!(read(&mut captures).0.len(), 32_000);
    // A second pass must not store them again.
    assert_eq!(read(&mut Captures::reopen(&captures.sources()).unwrap()).0.len(), 32_000);
    for (file, source) in (0..).zip(captures.sources()) {
        let expected = heartbeats((0..8000).map(|round| 2 * round + file));
        let mut copy = vec![0; expected.len() + 1];
        assert_eq!(source.read_up_to(&mut copy, 0).unwrap(), expected.len());
        assert!(copy.starts_with(&expected));
    }
}

#[test]
fn reports_file_that_is_lost_before_its_turn() {
    for is_compressed in [false, true] {
        for (mishap, reason) in MISHAPS {
            let (_folder, paths) = write(Files { is_compressed, ..RING });
            let mut captures = Captures::open(&paths, Reread::No).unwrap();
            captures.peek_time().unwrap();
            mishap(&paths[CLOSED]);
            let (files, errors) = read(&mut captures);
            assert_eq!(files, two_packets_of((0..120).filter(|file| *file != CLOSED)));
            assert_eq!(errors, [format!("{}: byte 24: read error: {reason}", paths[CLOSED].display())]);
        }
    }
}

#[test]
fn reports_open_file_that_is_overwritten_before_its_turn() {
    let (_folder, paths) = write(Files { count: 3, ..RING });
    let mut captures = Captures::open(&paths, Reread::No).unwrap();
    captures.peek_time().unwrap();
    fs::write(&paths[1], heartbeats([500, 501])).unwrap();
    let error = format!("{}: byte 24: read error: {CHANGED}", paths[1].display());
    assert_eq!(read(&mut captures), (vec![0, 0, 2, 2], vec![error]));
}

#[test]
fn reads_file_that_has_grown_while_it_was_closed() {
    let (_folder, paths) = write(RING);
    let mut captures = Captures::open(&paths, Reread::No).unwrap();
    captures.peek_time().unwrap();
    fs::File::options().append(true).open(&paths[CLOSED]).unwrap().write_all(&heartbeats([120])[24..]).unwrap();
    assert_eq!(read(&mut captures), (two_packets_of((0..120).chain([CLOSED])), Vec::new()));
}

#[test]
fn second_pass_ends_at_lost_file() {
    let (_folder, paths) = write(RING);
    let mut captures = Captures::reopen(&Captures::open(&paths, Reread::Yes).unwrap().sources()).unwrap();
    captures.peek_time().unwrap();
    fs::remove_file(&paths[CLOSED]).unwrap();
    assert_eq!(read(&mut captures).0, two_packets_of(0..CLOSED));
}

#[test]
fn messages_of_lost_file_are_errors() {
    let catalog = Catalog::builtin();
    for (mishap, reason) in MISHAPS {
        let (_folder, paths) = write(RING);
        let index = build_index(&catalog, &Input::Files(paths.clone()));
        mishap(&paths[CLOSED]);
        let request = 2 * CLOSED as u64 + 1;
        let error = format!("cannot read {}: {reason}", paths[CLOSED].display());
        // The headers of file, record, IP and TCP come before the request.
        assert_eq!(correlation_id(&index, request), Err(format!("{error} (byte {})", 24 + 16 + 20 + 20)));
        assert!(correlation_id(&index, request + 1).is_err());
        assert_eq!(correlation_id(&index, request + 2), Ok(CLOSED as u32 + 1));
        assert_eq!(index.status().errors, [error]);
    }
}

#[test]
fn notes_open_file_that_is_overwritten_with_a_longer_one() {
    let catalog = Catalog::builtin();
    let (_folder, paths) = write(Files { count: 1, ..RING });
    let index = build_index(&catalog, &Input::Files(paths.clone()));
    fs::write(&paths[0], heartbeats([500, 501])).unwrap();
    drop(correlation_id(&index, 1));
    let note = format!("{} has changed since it was opened; what is shown may be wrong", paths[0].display());
    assert_eq!(index.status().errors, [note]);
}
