//! One of several captures. A file only has buffers and a decompressor from its first packet to its last.
//!
//! A file takes about 1 kB while it isn't being read, and 512 kB while it is. So memory only adds up for files that
//! overlap in time.

use std::io::{self, Read};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use kafkascope_base::time::Time;

use super::Damage;
use crate::capture::arrival::{Arrival, CopyEnd};
use crate::capture::background::ReadAhead;
use crate::capture::clocks::Alignment;
use crate::capture::container::{Filling, Input as BoxedReader, unpacked};
use crate::capture::copies::Copying;
use crate::capture::file::CaptureFile;
use crate::capture::preview::{Preview, Previewable};
use crate::capture::rewindable::Rewindable;
use crate::capture::source::{FileReader, Source};
use crate::capture::stream_copies::Failure;
use crate::capture::waiting::{Arrived, Waitable};
use crate::capture::{CaptureError, CaptureReader, InputDescription, Packet};

/// A capture, and how far it has been read.
pub(super) struct Input {
    pub(super) reader: CaptureReader<Previewable>,
    pub(super) alignment: Alignment,
    pub(super) arrival: Arrival,
    pub(super) source: Source,
    /// The regular file that it is in, possibly compressed.
    pub(super) file: Option<Arc<CaptureFile>>,
    /// The bytes of a pipe, until its first packet is read.
    pub(super) start: Option<Rewindable>,
    /// If set, the capture may grow until this is true.
    stop_following: Option<Arc<AtomicBool>>,
    stage: Stage,
    /// The number that the last packet has within this capture.
    last_number: u64,
}

/// Files go through all stages in this order, unless they have no packets. Pipes are never suspended before their end.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// The file header has been read, and the reader is suspended.
    Added,
    /// The reader looks for the time of the first packet.
    Probing,
    /// The reader is suspended until the first packet is due.
    Waiting,
    Reading,
    Ended,
}

impl Input {
    /// `reader` has read the header of `file`, or of a pipe.
    pub(super) fn new(
        reader: CaptureReader<Previewable>,
        source: Source,
        file: Option<Arc<CaptureFile>>,
        stop_following: Option<Arc<AtomicBool>>,
    ) -> Self {
        let arrival = if stop_following.is_some() { Arrival::FollowedFile } else { Arrival::File };
        let alignment = Alignment::default();
        let mut input = Self {
            reader,
            alignment,
            arrival,
            source,
            file,
            start: None,
            stop_following,
            stage: Stage::Probing,
            last_number: 0,
        };
        if input.file.is_some() {
            input.suspend(Stage::Added);
        }
        input
    }

    /// Returns the corrected time of the next packet, or None at the end. After an error, call it again.
    pub(super) fn peek_time(&mut self) -> Result<Option<Time>, CaptureError> {
        match self.stage {
            Stage::Added => self.resume(Stage::Probing)?,
            Stage::Ended => return Ok(None),
            Stage::Probing | Stage::Waiting | Stage::Reading => {}
        }
        let time = match self.reader.peek_time() {
            Err(error) if is_end(&error, self.stop_following.is_some(), &self.arrival) => None,
            result => result?,
        };
        match time {
            None => self.suspend(Stage::Ended),
            Some(time) if self.stage == Stage::Probing => self.end_probing(time),
            Some(_) => {}
        }
        Ok(time.map(|time| time.after(self.alignment.shift)))
    }

    #[cold]
    fn end_probing(&mut self, first_packet: Time) {
        self.reader.may_read_ahead = self.is_all_there();
        if self.file.is_some() {
            self.suspend(Stage::Waiting);
        } else {
            self.arrival.observe(first_packet);
            self.stage = Stage::Reading;
        }
    }

    pub(super) fn description(&self) -> InputDescription {
        self.arrival.description(self.stage == Stage::Ended)
    }

    /// The file that has all of its bytes already.
    pub(super) fn complete_file(&self) -> Option<Arc<CaptureFile>> {
        match &self.arrival {
            Arrival::File => self.file.clone(),
            Arrival::Redirected(file) => file.clone(),
            _ => None,
        }
    }

    /// The decompressed bytes of a pipe or a followed file, from their start. No packet may have been read.
    pub(super) fn take_stream(&mut self) -> io::Result<BoxedReader> {
        self.start.take().and_then(Rewindable::rewind).map_or_else(|| self.open(Stage::Probing), Ok)
    }

    /// Prepares for [`Input::next`], after [`Input::peek_time`] has found a packet.
    #[inline]
    pub(super) fn begin(&mut self) -> Result<(), CaptureError> {
        if self.stage == Stage::Waiting { self.resume(Stage::Reading) } else { Ok(()) }
    }

    /// Returns the next packet with its corrected time, or None at the end. Its number follows `previous`, that of the
    /// last packet of any capture, and skips as many numbers as it does in its own capture.
    #[expect(clippy::inline_always, reason = "a packet would be copied at each call")]
    #[inline(always)]
    pub(super) fn next(&mut self, previous: u64) -> Result<Option<Packet<'_>>, Damage> {
        if self.stage == Stage::Ended {
            return Ok(None);
        }
        match self.reader.next() {
            Ok(Some(packet)) => {
                let number = previous + packet.number - self.last_number;
                self.last_number = packet.number;
                Ok(Some(Packet { number, time: packet.time.after(self.alignment.shift), ..packet }))
            }
            Err(error) if !is_end(&error, self.stop_following.is_some(), &self.arrival) => {
                Err(Damage { name: self.source.name().to_owned(), error })
            }
            Ok(None) | Err(_) => {
                self.stage = Stage::Ended;
                Ok(None)
            }
        }
    }

    /// Whether the next packet, or the end, can be found without reading more input.
    pub(super) fn is_ready(&self) -> bool {
        self.stage == Stage::Ended || self.reader.is_ready()
    }

    /// Waits until the next packet or the end has arrived. Returns false if no byte has come for this long.
    pub(super) fn wait(&mut self, timeout: Duration) -> bool {
        if self.is_all_there() || !matches!(self.stage, Stage::Probing | Stage::Reading) {
            return true;
        }
        while self.reader.lacks_next_packet() {
            match self.bytes().wait(timeout) {
                Arrived::Bytes if self.reader.read_more() => {}
                Arrived::Bytes | Arrived::End => break,
                Arrived::Nothing => {
                    self.reader.read_buffered();
                    return false;
                }
            }
        }
        true
    }

    fn is_all_there(&self) -> bool {
        matches!(self.arrival, Arrival::File | Arrival::Redirected(_) | Arrival::Copied(_))
    }

    /// What its packets are read from.
    pub(super) fn bytes(&mut self) -> &mut Waitable {
        &mut self.reader.input().reader
    }

    /// Of a pipe, the preview has about `limit` bytes at most, and can be taken only once.
    pub(super) fn preview(&mut self, limit: usize) -> Option<Preview> {
        match &self.file {
            Some(file) => Some(Preview::File(Arc::clone(file))),
            None => self.reader.input().preview(limit),
        }
    }

    #[cold]
    fn suspend(&mut self, stage: Stage) {
        self.reader.suspend(Previewable::without_preview(Box::new(io::empty())));
        self.stage = stage;
    }

    /// Goes on to `stage` or, after an error, to the end.
    #[cold]
    fn resume(&mut self, stage: Stage) -> Result<(), CaptureError> {
        self.stage = Stage::Ended;
        let input = self.open(stage).map_err(|source| CaptureError::Io { offset: self.reader.offset(), source })?;
        self.reader.resume(Previewable::without_preview(input))?;
        self.stage = stage;
        Ok(())
    }

    /// Reads the file from its start. For probing, as little as possible is decompressed, and nothing is copied.
    fn open(&self, stage: Stage) -> io::Result<BoxedReader> {
        let file = self.file.as_ref().ok_or(io::ErrorKind::NotSeekable)?;
        file.verify()?;
        let bytes = FileReader::new(Arc::clone(file), self.stop_following.clone());
        let (mut reader, is_compressed) = unpacked(Box::new(bytes))?;
        if let Arrival::Copied(CopyEnd::Failed(error)) = &self.arrival {
            reader = Box::new(reader.chain(Failure(Arc::clone(error))));
        }
        if stage == Stage::Probing {
            return Ok(reader);
        }
        if is_compressed && self.stop_following.is_none() {
            reader = Box::new(ReadAhead::new(Box::new(Filling::new(reader))));
        }
        if let Some(copy) = self.source.copy() {
            reader = Box::new(Copying::new(reader, Arc::clone(copy)));
        }
        Ok(reader)
    }
}

/// Whether an error is only due to the end of a file that was followed, or of a pipe that was interrupted.
#[cold]
fn is_end(error: &CaptureError, is_followed: bool, arrival: &Arrival) -> bool {
    match error {
        CaptureError::Truncated { .. } => {
            is_followed || arrival.is_interrupted() || matches!(arrival, Arrival::Copied(CopyEnd::Followed))
        }
        // That is how decompression reports it.
        CaptureError::Io { source, .. } => source.kind() == io::ErrorKind::UnexpectedEof && arrival.is_interrupted(),
        _ => false,
    }
}
