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
    chunks: Vec<Chunk>,
    /// Only an index knows them.
    files: Option<CaptureFiles>,
}

#[derive(Debug)]
struct CaptureFiles {
    /// Later sources of chunks are temporary files.
    count: usize,
    are_compressed: bool,
    /// Comments of the packets before the end of the message.
    comments: Vec<String>,
}

impl Origin {
    /// Without an index, it has no comments, and no offsets in files.
    pub(super) fn new(message: &Message<'_, '_>, index: Option<&MessageIndex<'_>>) -> Self {
        Self {
            time: message.time,
            stream_offset: message.stream_offset,
            names: message.names.clone(),
            chunks: message.chunks.to_vec(),
            files: index.map(|index| CaptureFiles {
                count: index.capture_names().len(),
                are_compressed: index.status().is_decompressed(),
                // A message can be read even if its comments can't.
                comments: index.comments_before(message.index).unwrap_or_default(),
            }),
        }
    }

    pub(super) fn comments(&self) -> &[String] {
        self.files.as_ref().map_or(&[], |files| &files.comments)
    }

    pub fn is_capture_compressed(&self) -> bool {
        self.files.as_ref().is_some_and(|files| files.are_compressed)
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
        self.files.as_ref().is_some_and(|files| usize::from(chunk.place.source) < files.count)
    }
}
