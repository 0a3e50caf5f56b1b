//! Merges several captures.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use kafkascope_base::time::Time;

use super::arrival::Arrival;
use super::background::ReadAhead;
use super::backlog::Backlog;
use super::clocks::{self, Alignment, Overlap};
use super::container::{Filling, Input as BoxedReader, unpacked};
use super::preview::Previewable;
use super::source::{FileReader, Source, Spool, Spooled};
use super::{CaptureError, CaptureReader, Location, Names, Packet};
use crate::stream::OpenHellos;

#[cfg(test)]
mod tests;

/// Memory for looking ahead in pipes. The captures have equal shares.
const PREVIEW_BYTES: usize = 64 << 20;

/// Several captures read as one: packets are sorted by time and numbered consecutively. If captures have packets in
/// common, their clocks are aligned first, see [`Captures::overlap`].
///
/// The source of a packet's [`Location`] is the index of its capture.
pub struct Captures {
    inputs: Vec<Input>,
    packets: u64,
    /// Total length of all captures; None if one isn't a regular file or is compressed.
    length: Option<u64>,
    /// If set, files are followed as they grow until this is true.
    stop_following: Option<Arc<AtomicBool>>,
    names: Names,
    order: Order,
    meter: Arc<AtomicU64>,
    open_hellos: Option<OpenHellos>,
    system_buffer: Option<u64>,
}

/// How the next packet is chosen.
#[derive(Clone, Copy)]
enum Order {
    /// Captures were added, and their clocks weren't compared yet.
    Unknown,
    /// There is only one capture.
    Single,
    Merged(Option<Overlap>),
}

/// Whether packets will be read again from their [`Location`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reread {
    /// Each packet is read once.
    No,
    /// Packets can be read again. Piped and compressed captures are copied to a [`Spool`].
    Yes,
}

/// A capture and the time of its next packet.
struct Input {
    reader: CaptureReader<Previewable>,
    alignment: Alignment,
    next: Next,
    arrival: Arrival,
    source: Source,
    /// The regular file that it is in, possibly compressed.
    file: Option<Arc<File>>,
}

#[derive(Clone, Copy)]
enum Next {
    Unknown,
    At(Time),
    None,
}

/// Why a capture can't be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Standard input was given more than once.
    #[error("standard input (-) can be read only once")]
    StandardInput,
    /// More captures than [`Location::source`] can number.
    #[error("more than {} captures", u16::MAX)]
    TooMany,
    /// The file can't be opened.
    #[error("cannot open {name}")]
    File {
        /// Name of the file.
        name: String,
        /// The cause.
        source: io::Error,
    },
    /// No temporary file for a piped or compressed capture.
    #[error("cannot create a temporary file for {name}")]
    Spool {
        /// Name of the capture.
        name: String,
        /// The cause.
        source: io::Error,
    },
    /// The file isn't a capture.
    #[error("{name}: {error}")]
    Capture {
        /// Name of the file.
        name: String,
        /// The cause.
        error: CaptureError,
    },
}

/// A damaged capture, or one that can't be read to the end.
#[derive(Debug, thiserror::Error)]
#[error("{name}: {error}")]
pub struct Damage {
    /// Name of the capture.
    pub name: String,
    /// The cause.
    pub error: CaptureError,
}

impl Captures {
    /// Creates an empty set of captures.
    pub fn new() -> Self {
        Self {
            inputs: Vec::new(),
            meter: Arc::default(),
            packets: 0,
            length: Some(0),
            stop_following: None,
            names: Names::default(),
            order: Order::Unknown,
            open_hellos: None,
            system_buffer: None,
        }
    }

    /// As [`Captures::new`], but follows files that are still being written until `stop` is set. A packet that is
    /// incomplete by then isn't an error.
    pub fn following(stop: Arc<AtomicBool>) -> Self {
        Self { stop_following: Some(stop), ..Self::new() }
    }

    /// Opens captures by path; `-` is standard input. gzip, zstd and lz4 are decompressed.
    ///
    /// # Errors
    /// If one of them can't be opened or isn't a capture.
    pub fn open<P: AsRef<Path>>(paths: impl IntoIterator<Item = P>, reread: Reread) -> Result<Self, OpenError> {
        let mut captures = Self::new();
        captures.add_all(paths, reread)?;
        Ok(captures)
    }

    /// Opens the [sources](Captures::sources) of other captures again. Of pipes and compressed files, they have what
    /// was read so far.
    ///
    /// # Errors
    /// If one needed [`Reread::Yes`], or is no capture any more.
    pub fn reopen(sources: &[Source]) -> Result<Self, OpenError> {
        let mut captures = Self::new();
        for source in sources {
            let error =
                || OpenError::File { name: source.name().to_owned(), source: io::ErrorKind::NotSeekable.into() };
            let file = source.file().ok_or_else(error)?;
            let reader = Box::new(FileReader::new(Arc::clone(&file), None));
            captures.add(source.clone(), Previewable::new(reader, Some(file)))?;
        }
        Ok(captures)
    }

    /// Reads on to find out whether there is a packet at or after a time. Damage is skipped.
    pub fn reaches(mut self, time: Time) -> bool {
        loop {
            match self.next() {
                Ok(Some(packet)) if packet.time >= time => return true,
                Ok(None) => return false,
                Ok(Some(_)) | Err(_) => {}
            }
        }
    }

    /// A function that opens the same captures again, for reading ahead. None unless all are complete regular files.
    pub fn opener(&self) -> Option<impl FnOnce() -> Option<Self> + Send + use<>> {
        let file = |input: &Input| input.file.clone().filter(|_| matches!(input.arrival, Arrival::File));
        let files: Vec<Arc<File>> = self.inputs.iter().map(file).collect::<Option<_>>()?;
        Some(move || {
            let mut captures = Self::new();
            for file in files {
                captures.add_open_file("", file.try_clone().ok()?, Reread::No).ok()?;
            }
            Some(captures)
        })
    }

    /// The comments on the captures as a whole.
    pub fn comments(&self) -> impl Iterator<Item = &str> {
        self.inputs.iter().flat_map(|input| input.reader.comments()).map(String::as_str)
    }

    /// For each capture, whether it has this comment.
    pub fn have_comment(&self, text: &str) -> Vec<bool> {
        self.inputs.iter().map(|input| input.reader.comments().iter().any(|comment| comment == text)).collect()
    }

    /// Adds captures by path.
    ///
    /// # Errors
    /// As [`Captures::open`].
    pub fn add_all<P: AsRef<Path>>(
        &mut self,
        paths: impl IntoIterator<Item = P>,
        reread: Reread,
    ) -> Result<(), OpenError> {
        let paths: Vec<P> = paths.into_iter().collect();
        let is_standard_input = |path: &&P| path.as_ref().as_os_str() == "-";
        if paths.iter().filter(is_standard_input).count() > 1 {
            return Err(OpenError::StandardInput);
        }
        for path in &paths {
            if is_standard_input(&path) {
                self.add_arriving("-", io::stdin(), Arrival::standard_input(), reread)?;
            } else {
                self.add_file(path.as_ref(), reread)?;
            }
        }
        Ok(())
    }

    /// Adds a capture by path.
    ///
    /// # Errors
    /// If it can't be opened or isn't a capture.
    pub fn add_file(&mut self, path: &Path, reread: Reread) -> Result<(), OpenError> {
        let name = path.display().to_string();
        let file = File::open(path).map_err(|source| OpenError::File { name: name.clone(), source })?;
        self.add_open_file(&name, file, reread)
    }

    /// Like [`Captures::add_file`]. A regular file is read from its start.
    pub fn add_open_file(&mut self, name: &str, file: File, reread: Reread) -> Result<(), OpenError> {
        let about = file
            .metadata()
            .and_then(|about| if about.is_dir() { Err(io::ErrorKind::IsADirectory.into()) } else { Ok(about) });
        let about = about.map_err(|source| OpenError::File { name: name.to_owned(), source })?;
        if !about.is_file() {
            let arrival = Arrival::pipe(&file);
            return self.add_arriving(name, file, arrival, reread);
        }
        let file = Arc::new(file);
        let reader = FileReader::new(file.clone(), self.stop_following.clone());
        let (reader, was_compressed) = decompress(name, Box::new(reader))?;
        if was_compressed {
            let reader = if self.stop_following.is_none() {
                Box::new(ReadAhead::new(Box::new(Filling::new(reader))))
            } else {
                reader
            };
            return self.add_once(name, reader, Some(file), reread);
        }
        self.length =
            self.length.filter(|_| self.stop_following.is_none()).map(|length| length.saturating_add(about.len()));
        self.add(Source::new(name, Some(file.clone())).watched(), Previewable::new(reader, Some(file)))
    }

    /// Adds a capture from a pipe or another stream.
    ///
    /// # Errors
    /// If it isn't a capture, or can't be copied to a temporary file.
    pub fn add_stream(
        &mut self,
        name: &str,
        reader: impl Read + Send + 'static,
        reread: Reread,
    ) -> Result<(), OpenError> {
        self.add_arriving(name, reader, Arrival::Stream, reread)
    }

    /// As [`Captures::add_stream`], for packets that are still being captured: results don't wait for later ones.
    ///
    /// # Errors
    /// As [`Captures::add_stream`].
    pub fn add_live(
        &mut self,
        name: &str,
        reader: impl Read + Send + 'static,
        reread: Reread,
    ) -> Result<(), OpenError> {
        self.add_arriving(name, reader, Arrival::Live, reread)
    }

    fn add_arriving(
        &mut self,
        name: &str,
        reader: impl Read + Send + 'static,
        arrival: Arrival,
        reread: Reread,
    ) -> Result<(), OpenError> {
        let (reader, _) = decompress(name, Box::new(reader))?;
        self.add_once(name, reader, None, reread)?;
        if let Some(input) = self.inputs.last_mut() {
            input.arrival = arrival;
        }
        Ok(())
    }

    /// Adds a capture that can only be read from its start: a pipe, or a compressed `file`.
    fn add_once(
        &mut self,
        name: &str,
        reader: BoxedReader,
        file: Option<Arc<File>>,
        reread: Reread,
    ) -> Result<(), OpenError> {
        self.length = None;
        match reread {
            Reread::No => self.add(Source::new(name, None), Previewable::new(reader, file)),
            Reread::Yes => {
                let spool = Spool::new().map_err(|source| OpenError::Spool { name: name.to_owned(), source })?;
                self.add(spool.source(name), Previewable::new(Box::new(Spooled::new(reader, spool)), file))
            }
        }
    }

    fn add(&mut self, source: Source, reader: Previewable) -> Result<(), OpenError> {
        if self.inputs.len() >= usize::from(u16::MAX) {
            return Err(OpenError::TooMany);
        }
        let file = reader.file();
        let reader =
            CaptureReader::new(reader).map_err(|error| OpenError::Capture { name: source.name().to_owned(), error })?;
        let reader = reader.with_names(self.names.clone(), source.name());
        let arrival = if self.stop_following.is_some() { Arrival::Live } else { Arrival::File };
        let (alignment, next) = (Alignment::default(), Next::Unknown);
        self.inputs.push(Input { reader, alignment, next, arrival, source, file });
        self.order = Order::Unknown;
        Ok(())
    }

    /// Whether captures have packets in common, and how far their clocks are apart.
    ///
    /// With several captures, the first call of this or [`Captures::next`] reads ahead: up to 1 GiB of files, and
    /// 64 MiB of pipes, waiting up to 2 s for each.
    pub fn overlap(&mut self) -> Option<Overlap> {
        if matches!(self.order, Order::Unknown) {
            self.order = self.align();
        }
        if let Order::Merged(overlap) = self.order { overlap } else { None }
    }

    #[cold]
    fn align(&mut self) -> Order {
        if let [input] = self.inputs.as_mut_slice() {
            input.reader.input().forgo_preview();
            return Order::Single;
        }
        let count = self.inputs.len();
        let preview = |input: &mut Input| input.reader.input().preview(PREVIEW_BYTES / count);
        let previews: Vec<_> = self.inputs.iter_mut().map(preview).collect();
        let open = |capture| previews.get(usize::from(capture))?.as_ref()?.open();
        let (alignments, overlap) = clocks::align(count as u16, open);
        for (input, alignment) in self.inputs.iter_mut().zip(alignments) {
            input.alignment = alignment;
        }
        Order::Merged(overlap)
    }

    /// Host and interface names, as far as the captures have been read.
    pub fn names(&self) -> &Names {
        &self.names
    }

    /// Sources from which packets can be read again, indexed by [`Location::source`].
    pub fn sources(&self) -> Vec<Source> {
        self.inputs.iter().map(|input| input.source.clone()).collect()
    }

    /// Returns the next packet, or None at the end.
    ///
    /// # Errors
    /// As [`CaptureReader::next`]. More packets may follow: call again.
    #[allow(clippy::should_implement_trait, reason = "a packet borrows from the reader, which Iterator can't express")]
    pub fn next(&mut self) -> Result<Option<Packet<'_>>, Damage> {
        if self.packets.is_multiple_of(1024) {
            self.meter.store(self.offset(), Ordering::Relaxed);
        }
        // The times of several captures must be compared first.
        let number = if matches!(self.order, Order::Single) {
            0
        } else {
            self.first()?.map_or(usize::MAX, |(number, _)| number)
        };
        let Some(input) = self.inputs.get_mut(number) else { return Ok(None) };
        if matches!(input.next, Next::None) {
            return Ok(None);
        }
        input.next = Next::Unknown;
        match input.reader.next() {
            Ok(Some(packet)) => {
                self.packets += 1;
                let place = Location { source: number as u16, capture: number as u16, ..packet.place };
                Ok(Some(Packet {
                    number: self.packets,
                    time: packet.time.after(input.alignment.shift),
                    place,
                    ..packet
                }))
            }
            Err(error) if !is_end(&error, self.stop_following.as_ref()) => {
                Err(Damage { name: input.source.name().to_owned(), error })
            }
            Ok(None) | Err(_) => {
                input.next = Next::None;
                Ok(None)
            }
        }
    }

    /// Returns the time of the next packet, or None at the end.
    ///
    /// # Errors
    /// As [`Captures::next`].
    pub fn peek_time(&mut self) -> Result<Option<Time>, Damage> {
        Ok(self.first()?.map(|(_, time)| time))
    }

    /// Whether [`Captures::next`] will return without waiting for input.
    pub fn is_ready(&self) -> bool {
        self.inputs.iter().all(|input| !matches!(input.next, Next::Unknown) || input.reader.is_ready())
    }

    /// Whether reading may have to wait for another program.
    pub fn may_wait(&self) -> bool {
        self.inputs.iter().any(|input| !matches!(input.arrival, Arrival::File))
    }

    /// Whether packets are dropped while nothing reads them.
    pub(crate) fn is_live(&self) -> bool {
        self.inputs.iter().any(|input| matches!(input.arrival, Arrival::Live))
    }

    /// Says that packets wait in a buffer of this size on this host, which drops them when it is full. Before that
    /// happens, the reader gives up the busiest connections.
    pub fn use_system_buffer(&mut self, bytes: u64) {
        self.system_buffer = Some(bytes);
    }

    pub(crate) fn backlog(&self) -> Option<Backlog> {
        self.system_buffer.map(Backlog::new)
    }

    /// Sets where the reader stores the hello messages of open TLS 1.2 connections.
    pub fn keep_hellos(&mut self, hellos: OpenHellos) {
        self.open_hellos = Some(hellos);
    }

    pub(crate) fn open_hellos(&self) -> Option<&OpenHellos> {
        self.open_hellos.as_ref()
    }

    /// Whether the next packet may take long, so that results shouldn't wait for it. `last_packet` is the time of the
    /// one before it.
    pub fn is_stalled(&mut self, last_packet: Time) -> bool {
        let mut waiting =
            self.inputs.iter_mut().filter(|input| matches!(input.next, Next::Unknown) && !input.reader.is_ready());
        waiting.any(|input| input.arrival.is_stalled(last_packet))
    }

    /// Packets dropped during the captures, see [`CaptureReader::drops`].
    pub fn drops(&self) -> u64 {
        self.inputs.iter().map(|input| input.reader.drops()).fold(0, u64::saturating_add)
    }

    /// Key logs after the last packets of captures that have been read to the end.
    pub fn last_secrets(&self) -> impl Iterator<Item = &[u8]> {
        self.inputs.iter().map(|input| input.reader.last_secrets()).filter(|secrets| !secrets.is_empty())
    }

    /// Whether any of the captures can contain key logs.
    pub fn may_have_secrets(&self) -> bool {
        self.inputs.iter().any(|input| input.reader.may_have_secrets())
    }

    /// Number of bytes processed, after decompression.
    pub fn offset(&self) -> u64 {
        self.inputs.iter().map(|input| input.reader.offset()).sum()
    }

    /// A recent [offset](Captures::offset), for other threads.
    pub fn meter(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.meter)
    }

    /// Total length of all captures when they were opened; None if one isn't a regular file or is compressed.
    pub fn length(&self) -> Option<u64> {
        self.length
    }

    /// Index and time of the capture with the earliest packet.
    fn first(&mut self) -> Result<Option<(usize, Time)>, Damage> {
        self.overlap();
        let mut first: Option<(usize, Time, Time)> = None;
        for (number, input) in self.inputs.iter_mut().enumerate() {
            if matches!(input.next, Next::Unknown) {
                let time = match input.reader.peek_time() {
                    Err(error) if is_end(&error, self.stop_following.as_ref()) => None,
                    Err(error) => return Err(Damage { name: input.source.name().to_owned(), error }),
                    Ok(time) => time,
                };
                input.next = time.map_or(Next::None, |time| Next::At(time.after(input.alignment.shift)));
            }
            if let Next::At(time) = input.next
                && let due = time.after(input.alignment.delay)
                && first.is_none_or(|(.., earliest)| due < earliest)
            {
                first = Some((number, time, due));
            }
        }
        Ok(first.map(|(number, time, _)| (number, time)))
    }
}

/// Whether an error is only due to the end of a file that was followed.
fn is_end(error: &CaptureError, stop_following: Option<&Arc<AtomicBool>>) -> bool {
    stop_following.is_some() && matches!(error, CaptureError::Truncated { .. })
}

/// Decompresses a capture if necessary, and returns whether it was compressed.
fn decompress(name: &str, reader: BoxedReader) -> Result<(BoxedReader, bool), OpenError> {
    unpacked(reader).map_err(|source| {
        let error = CaptureError::Io { offset: 0, source };
        OpenError::Capture { name: name.to_owned(), error }
    })
}

impl Default for Captures {
    fn default() -> Self {
        Self::new()
    }
}
