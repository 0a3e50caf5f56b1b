//! Captures that are modified while they're open.

use std::fs::OpenOptions;
use std::io::{Seek, SeekFrom, Write};

use kafkascope_index::{IndexError, MessageBuffer, MessageIndex, Step};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_testing::sample_path;

use crate::indexing::{Input, build_index};

/// Indexes a copy of a capture in a temporary folder.
fn index_copy(catalog: &Catalog) -> (MessageIndex<'_>, std::path::PathBuf, tempfile::TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("copy.pcap");
    std::fs::copy(sample_path("44-java-none.pcap"), &path).unwrap();
    (build_index(catalog, &Input::Files(vec![path.clone()])), path, folder)
}

#[test]
fn messages_in_truncated_file_are_errors() {
    let catalog = Catalog::builtin();
    let (index, path, _folder) = index_copy(&catalog);
    let mut buffer = MessageBuffer::default();
    let last = index.message(index.len(), &mut buffer).unwrap().chunks[0].place.offset;
    OpenOptions::new().write(true).open(&path).unwrap().set_len(last + 1).unwrap();
    assert!(index.message(1, &mut buffer).is_ok());
    let error = index.message(index.len(), &mut buffer).unwrap_err();
    let expected = format!("cannot read {}: unexpected end of file (byte {last})", path.display());
    assert_eq!(error.to_string(), expected);
}

#[test]
fn removed_capture_is_still_readable() {
    let catalog = Catalog::builtin();
    let (index, path, folder) = index_copy(&catalog);
    std::fs::remove_file(path).unwrap();
    drop(folder);
    assert!((1..=index.len()).all(|number| index.message(number, &mut MessageBuffer::default()).is_ok()));
}

#[test]
fn detects_modified_messages() {
    let catalog = Catalog::builtin();
    let (index, path, _folder) = index_copy(&catalog);
    let mut buffer = MessageBuffer::default();
    let mut file = OpenOptions::new().write(true).open(&path).unwrap();
    // Bytes of the size, and of the API key and version or the correlation id.
    let request = index.entries(0, Step::Forward).find(|entry| entry.side == Side::Request).unwrap().index;
    let response = index.entries(0, Step::Forward).find(|entry| entry.request.is_some()).unwrap().index;
    for (number, bytes) in [(request, [0, 3, 4, 5, 6, 7].as_slice()), (response, &[0, 3, 4, 7])] {
        for at in bytes {
            let message = index.message(number, &mut buffer).unwrap();
            let (byte, place) = (message.frame[*at], message.chunks[0].place.offset + *at as u64);
            let mut put = |byte: u8| {
                file.seek(SeekFrom::Start(place)).unwrap();
                file.write_all(&[byte]).unwrap();
            };
            put(byte ^ 0x40);
            let error = index.message(number, &mut buffer).unwrap_err();
            std::assert_matches!(error, IndexError::Modified { .. }, "{number} {at}: {error}");
            put(byte);
        }
    }
}
