//! A pipe in place of an interface: another program captures.

use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use kafkascope_traffic::capture::read_pipe;

use super::blocks::{Blocks, Format, Kind};
use super::own_login::Masked;
use super::{LiveOptions, OwnLogin, Recorder, RecordingError, empty_capture};

/// Whether the name of an interface means standard input or a named pipe, as in tshark.
pub fn is_pipe(interface: &str) -> bool {
    #[cfg(unix)]
    let is_named =
        Path::new(interface).metadata().is_ok_and(|it| std::os::unix::fs::FileTypeExt::is_fifo(&it.file_type()));
    #[cfg(not(unix))]
    let is_named = Path::new(interface).starts_with(r"\\.\pipe");
    interface == "-" || is_named
}

/// The capture in a pipe, within the limits of a live capture. It is opened by the first read.
pub struct PipeFeed {
    packets: Masked<LimitedPipe>,
    recorder: Option<Recorder>,
}

/// Ends a [`PipeFeed`] from any thread. What has arrived is still read.
#[derive(Debug, Clone)]
pub struct PipeStop(Arc<AtomicBool>);

/// Passes on whole blocks, so that no limit looks like damage.
struct LimitedPipe {
    path: PathBuf,
    reader: Option<Box<dyn Read + Send>>,
    stop: Arc<AtomicBool>,
    blocks: Blocks,
    /// The bytes at the start of the blocks that may be passed on.
    ready: usize,
    has_header: bool,
    has_ended: bool,
    packets_left: u64,
    bytes_left: u64,
}

impl PipeFeed {
    /// `login` is overwritten in all packets, before they are saved or read.
    pub fn new(options: &LiveOptions, login: Option<&OwnLogin>, recorder: Option<Recorder>) -> (Self, PipeStop) {
        let stop = Arc::<AtomicBool>::default();
        let mut packets = Masked::new(LimitedPipe {
            path: options.interface.as_str().into(),
            reader: None,
            stop: Arc::clone(&stop),
            blocks: Blocks::new(),
            ready: 0,
            has_header: false,
            has_ended: false,
            packets_left: options.packets.unwrap_or(u64::MAX),
            bytes_left: options.bytes.unwrap_or(u64::MAX),
        });
        if let Some(login) = login {
            packets.mask(login);
        }
        (Self { packets, recorder }, PipeStop(stop))
    }
}

impl PipeStop {
    pub fn stop(&self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Read for PipeFeed {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.packets.read(buffer)?;
        if let Some(recorder) = &mut self.recorder {
            recorder.take_read(buffer, count).map_err(RecordingError::wrap)?;
        }
        Ok(count)
    }
}

impl Read for LimitedPipe {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.ready == 0 && !self.has_ended {
            self.check_format()?;
            match self.read_more() {
                Ok(1..) => self.admit_complete_blocks(),
                Ok(0) | Err(_) if self.stop.load(Ordering::Relaxed) => self.end_early()?,
                // The reader reports an incomplete last block.
                Ok(0) => (self.ready, self.has_ended) = (self.blocks.unconsumed().len(), true),
                Err(error) => return Err(error),
            }
        }
        let mut bytes = self.blocks.consume(self.ready.min(buffer.len()));
        self.ready -= bytes.len();
        bytes.read(buffer)
    }
}

impl LimitedPipe {
    fn read_more(&mut self) -> io::Result<usize> {
        let pipe = match &mut self.reader {
            Some(pipe) => pipe,
            none => none.insert(read_pipe(&self.path, &self.stop)?),
        };
        self.blocks.read_from(pipe)
    }

    /// Without blocks, packets can't be counted, saved or masked.
    fn check_format(&self) -> io::Result<()> {
        if self.blocks.format() != Format::Other {
            return Ok(());
        }
        let problem = if self.has_header { "a packet has an impossible length" } else { "it isn't pcap or pcapng" };
        let message = format!("{problem}; to read such a capture, name the pipe without -i or live");
        Err(io::Error::new(io::ErrorKind::InvalidData, message))
    }

    fn admit_complete_blocks(&mut self) {
        while !self.has_ended
            && let Some((kind, length)) = self.blocks.next_after(self.ready)
            && self.blocks.format() != Format::Other
        {
            self.ready += length;
            self.has_header = true;
            self.packets_left = self.packets_left.saturating_sub((kind == Kind::Packet).into());
            self.bytes_left = self.bytes_left.saturating_sub(length as u64);
            self.has_ended = self.packets_left == 0 || self.bytes_left == 0;
        }
    }

    /// Readers and the recording need a valid capture, even if nothing has arrived.
    fn end_early(&mut self) -> io::Result<()> {
        self.has_ended = true;
        if !self.has_header {
            self.blocks = Blocks::new();
            self.ready = self.blocks.read_from(&mut empty_capture().as_slice())?;
        }
        Ok(())
    }
}
