//! Checks the locations of messages: the bytes there must be those of the message.

use std::path::Path;

use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::key_log;
use kafkascope_traffic::capture::{CaptureReader, Source, Spool};
use kafkascope_traffic::conversation::{Message, MessageReader, MessageSink, Options};
use kafkascope_traffic::stream::KeyLog;

/// Source number of reassembled datagrams.
const DATAGRAMS: u16 = 1;
/// Source number of decrypted TLS data.
const PLAINTEXT: u16 = 2;

/// Reads the chunks of each message from their locations.
struct Reader<'f> {
    file: &'f [u8],
    /// Reassembled datagrams and decrypted data.
    spools: [Source; 2],
}

impl<'p> MessageSink<'p> for Reader<'_> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        let mut at = message.stream_offset;
        let mut bytes: Vec<u8> = Vec::new();
        for chunk in message.frame_chunks() {
            assert_eq!(chunk.start, at);
            at = chunk.end;
            assert_eq!(chunk.place.source == PLAINTEXT, message.tls.is_some());
            if let DATAGRAMS | PLAINTEXT = chunk.place.source {
                let start = bytes.len();
                bytes.resize(start + (chunk.end - chunk.start) as usize, 0);
                let source = &self.spools[usize::from(chunk.place.source - DATAGRAMS)];
                source.read_at(&mut bytes[start..], chunk.place.offset).unwrap();
                continue;
            }
            assert_eq!(chunk.place.source, 0);
            bytes.extend(&self.file[chunk.place.offset as usize..][..(chunk.end - chunk.start) as usize]);
        }
        assert!(bytes == message.frame, "message {}", message.index);
        let captured: u64 = message.chunks.iter().map(|chunk| chunk.end - chunk.start).sum();
        assert_eq!(captured + message.missing, message.size());
        assert_eq!(message.chunks.iter().map(|chunk| chunk.time).max(), Some(message.time));
        let mut packets: Vec<_> = message.chunks.iter().map(|chunk| chunk.packet).collect();
        packets.sort_unstable();
        packets.dedup();
        assert_eq!(packets, message.packets);
    }
}

/// Reads all messages of a capture again from their locations.
pub(crate) fn check(catalog: &Catalog, path: &Path, file: &[u8]) {
    // Compressed captures don't have locations in the file.
    let Ok(mut reader) = CaptureReader::new(file) else { return };
    let [datagrams, plaintext] = [Spool::new().unwrap(), Spool::new().unwrap()];
    let spools = [datagrams.source("datagrams"), plaintext.source("plaintext")];
    let mut messages = MessageReader::new(catalog, Options::default(), Reader { file, spools });
    messages.keep_datagrams(datagrams, DATAGRAMS);
    messages.keep_plaintext(plaintext, PLAINTEXT);
    if let Some(log) = key_log(path) {
        let mut keys = KeyLog::default();
        keys.add_file(&log).unwrap();
        messages.use_keys(keys);
    }
    while let Ok(Some(packet)) = reader.next() {
        messages.packet(&packet);
    }
    messages.finish();
}
