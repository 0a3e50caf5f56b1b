//! Where the bytes of a message were captured.

use kafkascope_base::time::Time;
use kafkascope_index::MessageIndex;
use kafkascope_traffic::capture::Names;
use kafkascope_traffic::conversation::{Chunk, Message};

/// The place of a message in its TCP stream, its packets and its capture file.
#[derive(Debug)]
pub struct Origin {
    /// When its last byte was captured.
    pub time: Time,
    /// Position of the first byte in its TCP stream.
    pub stream_offset: u64,
    pub names: Names,
    pub is_capture_compressed: bool,
    /// Comments of the packets before the end of the message.
    pub(super) comments: Vec<String>,
    chunks: Vec<Chunk>,
    /// The number of capture files. Later sources of chunks are temporary files.
    file_count: usize,
}

impl Origin {
    /// Without an index, it has no comments, and no offsets in files.
    pub(super) fn new(message: &Message<'_, '_>, index: Option<&MessageIndex<'_>>) -> Self {
        Self {
            time: message.time,
            stream_offset: message.stream_offset,
            names: message.names.clone(),
            is_capture_compressed: index.is_some_and(|index| index.status().is_decompressed()),
            // A message can be read even if its comments can't.
            comments: index.and_then(|index| index.comments_before(message.index).ok()).unwrap_or_default(),
            chunks: message.chunks.to_vec(),
            file_count: index.map_or(0, |index| index.capture_names().len()),
        }
    }

    /// The captured chunk that contains a byte of the frame.
    pub fn chunk(&self, offset: u32) -> Option<&Chunk> {
        let at = self.stream_offset + u64::from(offset);
        let chunk = self.chunks.get(self.chunks.partition_point(|chunk| chunk.end <= at))?;
        Some(chunk).filter(|chunk| chunk.start <= at)
    }

    /// Converts an offset in the frame to one in the capture file. Decrypted, reassembled and missing bytes have none.
    pub fn file_offset(&self, offset: u32) -> Option<u64> {
        let chunk = self.chunk(offset).filter(|chunk| self.is_in_capture(chunk))?;
        let at = self.stream_offset + u64::from(offset);
        Some(chunk.place.after(at - chunk.start).offset)
    }

    /// Converts an offset in the capture file to one in the frame.
    pub fn frame_offset(&self, file_offset: u64) -> Option<u64> {
        self.chunks.iter().filter(|chunk| self.is_in_capture(chunk)).find_map(|chunk| {
            let distance = file_offset.checked_sub(chunk.place.offset)?;
            let offset = (chunk.start + distance).checked_sub(self.stream_offset)?;
            (distance < chunk.end - chunk.start).then_some(offset)
        })
    }

    fn is_in_capture(&self, chunk: &Chunk) -> bool {
        usize::from(chunk.place.source) < self.file_count
    }
}
