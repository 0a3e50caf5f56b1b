//! Merges several captures.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use kafkascope_base::time::Time;
use kafkascope_base::units;

pub use self::copying::{FindEnd, MAX_COPY};
use self::input::Input;
pub use self::opening::{OpenOptions, Opened, PipeFilter, open_input};
use super::arrival::{Arrival, Pace, is_recent};
use super::backlog::Backlog;
use super::clocks::{self, Overlap};
use super::container::{Input as BoxedReader, unpacked_from};
use super::copies::Copies;
use super::file::{CaptureFile, Descriptors, Lost};
use super::pipe::{self, Pipe};
use super::preview::Previewable;
use super::rewindable::Rewindable;
use super::source::{FileReader, Source, Spool, Spooled};
use super::stream_copies::Rings;
use super::{CaptureError, CaptureReader, Flow, InputDescription, Location, Names, Packet, Poll, StreamLimit};
use crate::decisions::DecisionLog;

mod copying;
mod input;
mod opening;
#[cfg(test)]
mod tests;

/// Memory for looking ahead in pipes. The captures have equal shares.
const PREVIEW_BYTES: usize = 64 << 20;
/// [`Location::source`] also has to number reassembled datagrams and decrypted data.
const MAX_CAPTURES: usize = u16::MAX as usize - 2;

/// Several captures read as one: packets are sorted by time and numbered in that order. If captures have packets in
/// common, their clocks are aligned first, see [`Captures::overlap`].
///
/// The source of a packet's [`Location`] is the index of its capture.
///
/// At most 80 of the files that are added by path are open at a time. If one of the others is removed or replaced
/// before it is needed, reading it fails.
pub struct Captures {
    inputs: Vec<Input>,
    /// The inputs that were stopped before they had delivered a header.
    stopped_before_header: Vec<InputDescription>,
    /// The captures whose next packet has been found, the earliest first.
    queue: BinaryHeap<Reverse<Next>>,
    /// The other captures that haven't ended. Once reading has started, that is only the one with the last packet.
    pending: VecDeque<u16>,
    /// The sum of the offsets of all captures that aren't pending.
    settled_offset: u64,
    descriptors: Descriptors,
    /// Created for the first compressed file that will be read again.
    copies: Option<Copies>,
    /// They repeat an earlier pass, whose numbers of packets and messages they must keep.
    is_repetition: bool,
    packets: u64,
    /// This exceeds `packets` if other blocks have taken numbers.
    last_number: u64,
    last_time: Time,
    limit: StreamLimit,
    /// Total length of all captures; None if one isn't a regular file or is compressed.
    length: Option<u64>,
    /// If set, files are followed as they grow until this is true.
    stop_following: Option<Arc<AtomicBool>>,
    names: Names,
    order: Order,
    meter: Arc<AtomicU64>,
    system_buffer: Option<u64>,
    /// Packets wait there first.
    rings: Option<Rings>,
    spool_limit: Option<u64>,
    pipe_filter: Option<Arc<dyn PipeFilter>>,
    pub(crate) log: DecisionLog,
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

/// The next packet of a capture. The order of the fields is that in which packets are merged.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Next {
    /// Its time, plus the delay of its capture.
    due: Time,
    capture: u16,
    time: Time,
}

/// Why a capture can't be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Standard input was given more than once.
    #[error("standard input (-) can be read only once")]
    StandardInput,
    /// More captures than [`Location::source`] can number.
    #[error("more than {MAX_CAPTURES} captures")]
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

impl Damage {
    /// Whether the file has vanished or changed, so that an earlier pass over it may have seen other packets.
    pub(crate) fn is_lost_file(&self) -> bool {
        matches!(&self.error, CaptureError::Io { source, .. } if Lost::is_cause_of(source))
    }
}

impl Captures {
    /// Creates an empty set of captures.
    pub fn new() -> Self {
        Self {
            inputs: Vec::new(),
            stopped_before_header: Vec::new(),
            queue: BinaryHeap::new(),
            pending: VecDeque::new(),
            settled_offset: 0,
            descriptors: Descriptors::default(),
            copies: None,
            is_repetition: false,
            meter: Arc::default(),
            packets: 0,
            last_number: 0,
            last_time: Time::default(),
            limit: StreamLimit::default(),
            length: Some(0),
            stop_following: None,
            names: Names::default(),
            order: Order::Unknown,
            system_buffer: None,
            rings: None,
            spool_limit: None,
            pipe_filter: None,
            log: DecisionLog::Off,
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

    /// Opens the [sources](Captures::sources) of other captures again. Of pipes, they have what was read so far. They
    /// end early if a file is removed or replaced, because later packets would get other numbers.
    ///
    /// # Errors
    /// If one needed [`Reread::Yes`], or is no capture any more.
    pub fn reopen(sources: &[Source]) -> Result<Self, OpenError> {
        let mut captures = Self { is_repetition: true, ..Self::new() };
        for source in sources {
            let file = source.file().map_err(cannot_open(source.name()))?;
            let (reader, _) = captures.read_from_start(source.name(), &file)?;
            captures.add(source.clone(), reader, Some(file))?;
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
        if !self.description().can_look_ahead() {
            return None;
        }
        let files: Vec<Arc<CaptureFile>> = self.inputs.iter().map(|input| input.file.clone()).collect::<Option<_>>()?;
        let log = self.log.ahead();
        Some(move || {
            let mut captures = Self { log, ..Self::new() };
            for file in files {
                captures.add_regular("", file, Reread::No).ok()?;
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
        check_standard_input(&paths)?;
        for path in &paths {
            if is_standard_input(path.as_ref()) {
                let file = pipe::standard_input().map_err(cannot_open("-"))?;
                let arrival =
                    if pipe::is_regular(&file) { Arrival::Redirected(None) } else { Arrival::pipe(Pipe::new(file)) };
                // The caller may have left bytes in the buffer of `stdin`.
                self.add_arriving("-", Box::new(io::stdin()), arrival, reread)?;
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
        let file = File::open(path).map_err(cannot_open(&name))?;
        self.add_opened(&name, file, Some(path), reread)
    }

    /// Like [`Captures::add_file`]. A regular file is read from its start, and stays open.
    pub fn add_open_file(&mut self, name: &str, file: File, reread: Reread) -> Result<(), OpenError> {
        self.add_opened(name, file, None, reread)
    }

    fn add_opened(&mut self, name: &str, file: File, path: Option<&Path>, reread: Reread) -> Result<(), OpenError> {
        let metadata = file.metadata().map_err(cannot_open(name))?;
        if metadata.is_dir() {
            return Err(cannot_open(name)(io::ErrorKind::IsADirectory.into()));
        }
        if !metadata.is_file() {
            let pipe = Pipe::new(file);
            return self.add_arriving(name, pipe.reader(None), Arrival::pipe(pipe), reread);
        }
        let file = match path {
            Some(path) => self.descriptors.adopt(file, path),
            None => CaptureFile::kept(Arc::new(file)),
        };
        self.add_regular(name, Arc::new(file.map_err(cannot_open(name))?), reread)
    }

    fn add_regular(&mut self, name: &str, file: Arc<CaptureFile>, reread: Reread) -> Result<(), OpenError> {
        let (reader, is_compressed) = self.read_from_start(name, &file)?;
        let source = match (is_compressed, reread) {
            (false, _) => Source::of_file(name, Arc::clone(&file)),
            (true, Reread::No) => Source::without_storage(name),
            (true, Reread::Yes) => {
                let copies = match &mut self.copies {
                    Some(copies) => copies,
                    none => none.insert(Copies::new().map_err(cannot_spool(name))?),
                };
                Source::of_copy(name, copies.add(Arc::clone(&file)))
            }
        };
        if is_compressed || self.stop_following.is_some() {
            self.length = None;
        }
        self.length = self.length.map(|length| length.saturating_add(file.first_state().length));
        self.add(source, reader, Some(file))
    }

    /// Returns the decompressed bytes of a file, and whether it is compressed.
    fn read_from_start(&self, name: &str, file: &Arc<CaptureFile>) -> Result<(Previewable, bool), OpenError> {
        file.verify().map_err(cannot_open(name))?;
        let bytes = FileReader::new(Arc::clone(file), self.stop_following.clone());
        let (reader, is_compressed) = decompress(name, Box::new(bytes), self.log)?;
        Ok((Previewable::without_preview(reader), is_compressed))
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
        self.add_arriving(name, Box::new(reader), Arrival::Reader(Pace::default()), reread)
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
        self.log = DecisionLog::of_main_pass();
        self.add_arriving(name, Box::new(reader), Arrival::Live, reread)
    }

    /// As [`Captures::add_live`], for a reader whose bytes can be read again from `copy`, at the same offsets.
    pub fn add_copied_live(&mut self, copy: Source, reader: impl Read + Send + 'static) -> Result<(), OpenError> {
        self.log = DecisionLog::of_main_pass();
        self.length = None;
        self.add(copy, Previewable::new(Box::new(reader)), None)?;
        self.set_arrival(Arrival::Live);
        Ok(())
    }

    /// Says how the capture arrives that was added last.
    fn set_arrival(&mut self, arrival: Arrival) {
        if let Some(input) = self.inputs.last_mut() {
            input.arrival = arrival;
        }
    }

    fn add_arriving(
        &mut self,
        name: &str,
        mut reader: BoxedReader,
        arrival: Arrival,
        reread: Reread,
    ) -> Result<(), OpenError> {
        if let Some(pace) = arrival.pace() {
            reader = pace.timing(reader);
        }
        let (mut reader, _) = decompress(name, reader, self.log)?;
        if let Some(filter) = &self.pipe_filter {
            reader = filter.apply(reader);
        }
        let start = Rewindable::new(reader);
        self.add_once(name, Box::new(start.clone()), reread)?;
        if let Some(pace) = arrival.pace() {
            pace.start();
        }
        if let Some(input) = self.inputs.last_mut() {
            input.arrival = arrival;
            input.start = Some(start);
        }
        Ok(())
    }

    /// Adds a capture that can be read only once.
    fn add_once(&mut self, name: &str, reader: BoxedReader, reread: Reread) -> Result<(), OpenError> {
        self.length = None;
        match reread {
            Reread::No => self.add(Source::without_storage(name), Previewable::new(reader), None),
            Reread::Yes => {
                let spool = Spool::with_limit(self.spool_limit).map_err(cannot_spool(name))?;
                self.add(spool.source(name), Previewable::new(Box::new(Spooled::new(reader, spool))), None)
            }
        }
    }

    /// `file` is what `reader` reads, unless that is a pipe.
    fn add(&mut self, source: Source, reader: Previewable, file: Option<Arc<CaptureFile>>) -> Result<(), OpenError> {
        if self.inputs.len() >= MAX_CAPTURES {
            return Err(OpenError::TooMany);
        }
        let reader =
            CaptureReader::new(reader).map_err(|error| OpenError::Capture { name: source.name().to_owned(), error })?;
        let mut reader = reader.with_names(self.names.clone(), source.name());
        if self.log.is_on() {
            reader.log_as(source.name());
        }
        self.pending.push_back(self.inputs.len() as u16);
        self.inputs.push(Input::new(reader, source, file, self.stop_following.clone()));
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
        for start in self.inputs.iter_mut().filter_map(|input| input.start.take()) {
            start.forget();
        }
        if let [input] = self.inputs.as_mut_slice() {
            input.reader.input().forgo_preview();
            return Order::Single;
        }
        let count = self.inputs.len();
        let preview = |input: &mut Input| input.preview(PREVIEW_BYTES / count);
        let previews: Vec<_> = self.inputs.iter_mut().map(preview).collect();
        let open = |capture| previews.get(usize::from(capture))?.as_ref()?.open();
        let (alignments, overlap) = clocks::align(count as u16, open);
        for (input, alignment) in self.inputs.iter_mut().zip(alignments) {
            input.alignment = alignment;
            input.reader.shift_times(alignment.shift);
            if alignment.shift != 0 {
                let direction = if alignment.shift > 0 { "forward" } else { "back" };
                let (name, shift) = (input.source.name(), units::duration(alignment.shift.saturating_abs()));
                self.log.write(format_args!(
                    "{name}: times are moved {direction} by {shift}, because another capture has the same packets then"
                ));
            }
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
    #[expect(clippy::should_implement_trait, reason = "a packet borrows from the reader, which Iterator can't express")]
    pub fn next(&mut self) -> Result<Option<Packet<'_>>, Damage> {
        if self.packets.is_multiple_of(1024) {
            self.meter.store(self.offset(), Ordering::Relaxed);
        }
        // A single capture needs no queue once it has begun.
        let is_direct = matches!(self.order, Order::Single) && self.packets > 0 && self.queue.is_empty();
        let capture = if is_direct { Some(0) } else { self.take_first()? };
        let Some(capture) = capture else { return Ok(None) };
        let Some(input) = self.inputs.get_mut(usize::from(capture)) else { return Ok(None) };
        let Some(packet) = input.next(self.last_number)? else { return Ok(None) };
        self.packets += 1;
        (self.last_number, self.last_time) = (packet.number, packet.time);
        let place = Location { source: capture, capture, ..packet.place };
        Ok(Some(Packet { place, ..packet }))
    }

    /// Returns the time of the next packet, or None at the end.
    ///
    /// # Errors
    /// As [`Captures::next`].
    pub fn peek_time(&mut self) -> Result<Option<Time>, Damage> {
        self.fill_queue()?;
        Ok(self.queue.peek().map(|Reverse(next)| next.time))
    }

    /// Whether [`Captures::next`] will return without waiting for input.
    pub(crate) fn is_ready(&self) -> bool {
        self.pending_inputs().all(Input::is_ready)
    }

    /// Waits until [`Captures::next`] has what it needs. Returns false if no byte has come for this long.
    pub(crate) fn wait(&mut self, timeout: Duration) -> bool {
        let inputs = &mut self.inputs;
        self.pending.iter().all(|capture| inputs.get_mut(usize::from(*capture)).is_none_or(|input| input.wait(timeout)))
    }

    /// Says how to wait for the capture that was added last, which must not be compressed. This lets a simulation
    /// replace the clock.
    pub fn use_poll(&mut self, poll: Poll) {
        if let Some(input) = self.inputs.last_mut() {
            input.bytes().use_poll(poll);
        }
    }

    pub(crate) fn has_poll(&mut self) -> bool {
        self.inputs.last_mut().is_some_and(|input| input.bytes().has_poll())
    }

    /// Whether the next packet should follow at once, because a program that captures on this host has begun to write it.
    /// Other programs can pause anywhere.
    pub fn is_packet_under_way(&self) -> bool {
        self.system_buffer.is_some() && self.pending_inputs().all(|input| input.reader.missing_bytes().is_some())
    }

    /// What kind of input they are, as far as they have been read.
    pub fn description(&self) -> InputDescription {
        let opened = self.inputs.iter().map(Input::description);
        InputDescription::merged(opened.chain(self.stopped_before_header.iter().copied()))
    }

    /// Lets another thread see a pipe become a stream while this one waits for it.
    pub fn paces(&self) -> Vec<Pace> {
        self.inputs.iter().filter_map(|input| input.arrival.pace()).cloned().collect()
    }

    /// Takes the time of the packet that was read last as evidence for the [description](Captures::description).
    pub(crate) fn observe(&self, last_packet: Time) {
        for input in self.pending_inputs() {
            input.arrival.observe(last_packet);
        }
    }

    /// The number of pipes that [`OpenOptions::stop`] has ended.
    pub fn interrupted_pipes(&self) -> u64 {
        let opened = self.inputs.iter().filter(|input| input.arrival.is_interrupted()).count();
        let unopened = self.stopped_before_header.iter().filter(|input| input.is_transient()).count();
        (opened + unopened) as u64
    }

    /// Whether reading may have to wait for another program.
    pub fn may_wait(&self) -> bool {
        !self.description().can_look_ahead()
    }

    /// Whether packets are lost while nothing reads them, as those of an interface or a proxy.
    pub fn is_live(&self) -> bool {
        self.inputs.iter().any(|input| matches!(input.arrival, Arrival::Live))
    }

    /// Whether reading must keep up with the traffic. Unlike the flow of a pipe, this never depends on timing.
    pub(crate) fn must_keep_up(&self) -> bool {
        self.inputs.iter().any(|input| matches!(input.arrival, Arrival::Live | Arrival::FollowedFile))
    }

    /// Whether the packet that was read last, at this time, is traffic of the present. An old capture may stall in a pipe too.
    pub(crate) fn is_current(&self, last_packet: Time) -> bool {
        self.is_live() || self.description().flow == Flow::Stream && is_recent(last_packet)
    }

    /// The captures that are known to have gone on after their last packet so far, each with the time until which.
    pub(crate) fn clocks(&self) -> impl Iterator<Item = (u16, Time)> {
        (0..).zip(&self.inputs).filter_map(|(capture, input)| Some((capture, input.reader.clock()?)))
    }

    /// Says that packets wait in a buffer of this size on this host, which drops them when it is full. Before that
    /// happens, the reader gives up the busiest connections.
    pub fn use_system_buffer(&mut self, bytes: u64) {
        self.system_buffer = Some(bytes);
    }

    /// Lets a [reading](crate::reading::Reading) of streams end at a limit. Complete files are read to their end.
    pub fn end_at(&mut self, limit: StreamLimit) {
        if self.description().flow != Flow::Finite {
            self.limit = limit;
        }
    }

    /// Whether a [limit](Captures::end_at) applies.
    pub fn has_limit(&self) -> bool {
        self.limit.is_set()
    }

    /// Whether the last packet has reached that limit, after so many messages.
    pub(crate) fn is_at_limit(&self, messages: impl FnOnce() -> u64) -> bool {
        self.limit.is_set() && self.packets > 0 && self.limit.is_reached(self.last_number, self.last_time, messages())
    }

    /// Limits the temporary copy of each capture that is added afterwards, see `Spool::with_limit`.
    pub fn limit_spools(&mut self, bytes: u64) {
        self.spool_limit = Some(bytes);
    }

    /// Whether packets that wait are in a temporary file with room for more, instead of the system's buffer.
    pub(crate) fn has_spare_room(&self) -> bool {
        self.rings.as_ref().is_some_and(Rings::have_room)
    }

    pub(crate) fn backlog(&self) -> Option<Backlog> {
        self.system_buffer.map(Backlog::new)
    }

    /// Whether the next packet may take long, so that results shouldn't wait for it. `last_packet` is the time of the
    /// one before it.
    pub(crate) fn is_stalled(&mut self, last_packet: Time) -> bool {
        self.pending.iter().any(|capture| {
            let input = self.inputs.get_mut(usize::from(*capture));
            input.is_some_and(|input| !input.is_ready() && input.arrival.is_stalled(last_packet))
        })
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
        self.settled_offset + self.pending_inputs().map(|input| input.reader.offset()).sum::<u64>()
    }

    /// A recent [offset](Captures::offset), for other threads.
    pub fn meter(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.meter)
    }

    /// Total length of all captures when they were opened, for progress; None if one isn't a regular file or is compressed.
    pub fn length(&self) -> Option<u64> {
        self.length
    }

    fn pending_inputs(&self) -> impl Iterator<Item = &Input> {
        self.pending.iter().filter_map(|capture| self.inputs.get(usize::from(*capture)))
    }

    /// Returns the capture with the earliest packet, which is then ready to be read.
    fn take_first(&mut self) -> Result<Option<u16>, Damage> {
        self.fill_queue()?;
        let Some(Reverse(Next { capture, .. })) = self.queue.pop() else { return Ok(None) };
        let Some(input) = self.inputs.get_mut(usize::from(capture)) else { return Ok(None) };
        self.pending.push_back(capture);
        self.settled_offset -= input.reader.offset();
        input.begin().map_err(|error| self.damage(capture, error))?;
        Ok(Some(capture))
    }

    /// Finds the next packet of each pending capture.
    fn fill_queue(&mut self) -> Result<(), Damage> {
        self.overlap();
        while let Some(&capture) = self.pending.front()
            && let Some(input) = self.inputs.get_mut(usize::from(capture))
        {
            match input.peek_time() {
                Ok(Some(time)) => {
                    self.queue.push(Reverse(Next { due: time.after(input.alignment.delay), capture, time }));
                }
                Ok(None) => {}
                Err(error) => return Err(self.damage(capture, error)),
            }
            self.settled_offset += input.reader.offset();
            self.pending.pop_front();
        }
        Ok(())
    }

    /// Names the capture of an error, and ends a repetition that can't be faithful any more.
    #[cold]
    fn damage(&mut self, capture: u16, error: CaptureError) -> Damage {
        let name = self.inputs.get(usize::from(capture)).map(|input| input.source.name());
        let damage = Damage { name: name.unwrap_or_default().to_owned(), error };
        if self.is_repetition && damage.is_lost_file() {
            self.settled_offset = self.offset();
            self.pending.clear();
            self.queue.clear();
        }
        damage
    }
}

fn is_standard_input(path: &Path) -> bool {
    path.as_os_str() == "-"
}

fn check_standard_input(paths: &[impl AsRef<Path>]) -> Result<(), OpenError> {
    let count = paths.iter().filter(|path| is_standard_input(path.as_ref())).count();
    if count > 1 { Err(OpenError::StandardInput) } else { Ok(()) }
}

fn cannot_open(name: &str) -> impl FnOnce(io::Error) -> OpenError {
    move |source| OpenError::File { name: name.to_owned(), source }
}

fn cannot_spool(name: &str) -> impl FnOnce(io::Error) -> OpenError {
    move |source| OpenError::Spool { name: name.to_owned(), source }
}

/// Decompresses a capture if necessary, and returns whether it was compressed.
fn decompress(name: &str, reader: BoxedReader, log: DecisionLog) -> Result<(BoxedReader, bool), OpenError> {
    let (reader, containers) = unpacked_from(reader).map_err(|source| {
        let error = CaptureError::Io { offset: 0, source };
        OpenError::Capture { name: name.to_owned(), error }
    })?;
    for container in &containers {
        log.write(format_args!("{name}: decompressed as {}, because of its first bytes", container.name()));
    }
    Ok((reader, !containers.is_empty()))
}

impl Default for Captures {
    fn default() -> Self {
        Self::new()
    }
}
