//! Saves live packets to files.

mod keeper;
mod numbering;
mod topics;

use std::collections::VecDeque;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use kafkascope_os::files::{Lock, Output, Readers, Replace, folder_of};
use kafkascope_traffic::capture::drops::CountsPerFile;
use kafkascope_traffic::capture::{Packet, own_blocks};
use kafkascope_traffic::pcapng;
use kafkascope_traffic::stream::OpenHellos;

use self::keeper::Keeping;
pub use self::keeper::{Keeper, Kept};
use self::numbering::{Earlier, number_of, numbered};
use self::topics::SavedTopics;
pub use self::topics::TopicSaver;
use super::blocks::{Format, Kind, Links};
use super::conversion::Conversion;
use super::switch::{Gate, Verdict};
use super::{LiveOptions, OpenClients, Switch, lock};

/// Writes a live capture to a file or a ring of files, as pcapng.
///
/// Files are split between packets, and each starts with the section header and interface descriptions, so that it
/// can be read by itself. An incomplete packet at the end of the capture is dropped.
#[derive(Debug)]
pub struct Recorder {
    writer: Arc<Mutex<Writer>>,
    conversion: Conversion,
}

#[derive(Debug)]
struct Writer {
    path: PathBuf,
    ring: Option<Ring>,
    readers: Readers,
    /// None after a failure.
    file: Option<Output>,
    /// A failure while another thread saved the names of topics. The thread that records returns it.
    unreported_failure: Option<io::Error>,
    /// Other threads may not write any more: the process could end in the middle of their block.
    has_ended: bool,
    lock: Option<Lock>,
    /// The numbers of the ring's files, oldest first; the last one is being written.
    files: VecDeque<u64>,
    /// Those of this run's first file, and of the current one.
    first_number: u64,
    number: u64,
    /// Size of the current file.
    written: u64,
    /// The current file contains a packet.
    has_packets: bool,
    /// Nothing more may be added to it.
    is_sealed: bool,
    keeping: Option<Keeping>,
    format: Format,
    /// The start of every file: section header and interface descriptions.
    preamble: Vec<u8>,
    /// The length of its first block.
    header_length: usize,
    links: Links,
    /// Repeated in each further file of a ring, so that it can be decrypted by itself.
    hellos: OpenHellos,
    topics: SavedTopics,
    /// Repeated in each further file too.
    clients: OpenClients,
    /// The bytes of hellos, topics and clients. They don't count for the size of the ring: they could leave no room for packets.
    repeated_bytes: u64,
    gate: Gate,
    counts: CountsPerFile,
    /// An incomplete block.
    pending: Vec<u8>,
}

/// How a capture is split into files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ring {
    /// Size from which the next file is started, in bytes.
    pub size: u64,
    /// Number of files to keep; all if not set.
    pub files: Option<u32>,
}

const PREAMBLE_LIMIT: usize = 1 << 20;

impl Recorder {
    /// Creates a file for these readers. A ring continues after its highest file, and overwrites nothing.
    ///
    /// # Errors
    /// When a single file exists already and `overwrite` isn't set, the ring is in use, or nothing can be created.
    pub fn create(readers: Readers, path: &Path, ring: Option<Ring>, overwrite: bool) -> io::Result<Self> {
        let mut earlier = ring.map(|_| Earlier::find(path)).transpose()?;
        let number = earlier.as_ref().map_or(0, Earlier::highest) + 1;
        let (file, lock) = match ring {
            Some(_) => create(readers, &numbered(path, number), Replace::Nothing)?,
            None => create_single(readers, path, overwrite)?,
        };
        earlier.iter_mut().for_each(Earlier::remove_empty);
        let counted = earlier.filter(|_| ring.is_some_and(|ring| ring.files.is_some()));
        let mut writer = Writer {
            file: Some(file),
            unreported_failure: None,
            has_ended: false,
            lock,
            path: path.to_owned(),
            ring,
            readers,
            files: counted.as_ref().map_or_default(Earlier::captures),
            first_number: number,
            number,
            written: 0,
            has_packets: false,
            is_sealed: false,
            keeping: None,
            format: Format::Unknown,
            preamble: Vec::new(),
            header_length: 0,
            links: Links::default(),
            hellos: OpenHellos::default(),
            topics: SavedTopics::default(),
            clients: OpenClients::default(),
            repeated_bytes: 0,
            gate: Gate::default(),
            counts: CountsPerFile::default(),
            pending: Vec::new(),
        };
        writer.add_to_ring();
        Ok(Self { writer: Arc::new(Mutex::new(writer)), conversion: Conversion::new() })
    }

    /// The file after which a ring would continue.
    ///
    /// # Errors
    /// When the ring is in use.
    pub fn last_of_ring(path: &Path) -> io::Result<Option<PathBuf>> {
        let earlier = Earlier::find(path)?;
        Ok(Some(earlier.highest()).filter(|number| *number > 0).map(|number| numbered(path, number)))
    }

    /// Whether a recording to `path` may create or overwrite `other`.
    pub fn may_write(path: &Path, is_ring: bool, other: &Path) -> bool {
        let folder = |path| std::fs::canonicalize(folder_of(path)).unwrap_or_else(|_| folder_of(path).to_owned());
        let has_name = if is_ring { number_of(path, other).is_some() } else { path.file_name() == other.file_name() };
        has_name && folder(path) == folder(other)
    }

    /// Writes complete blocks and keeps the rest for later.
    ///
    /// # Errors
    /// When writing fails, the next file can't be created, or pcap is damaged. The file then ends with a complete block, and
    /// nothing more is written.
    pub fn take(&mut self, bytes: &[u8]) -> io::Result<()> {
        let blocks = self.conversion.convert(bytes);
        lock(&self.writer).take_or_fail(blocks)?;
        self.conversion.check()
    }

    /// Takes the result of a read into a buffer, which may be the end of the capture.
    pub(super) fn take_read(&mut self, buffer: &[u8], count: usize) -> io::Result<()> {
        match buffer.get(..count) {
            Some([]) if !buffer.is_empty() => self.finish(),
            bytes => self.take(bytes.unwrap_or_default()),
        }
    }

    /// Names the interface and the capture filter, for a program whose output doesn't.
    pub(super) fn describe(&mut self, options: &LiveOptions) {
        self.conversion.origin = Some((options.interface.clone(), options.filter.clone()));
    }

    /// Saves the number of dropped packets that such a program reports at its end. In a ring, nothing tells which file lacks them.
    /// `earlier` is the conversion that the packets have been through, if there is one.
    pub(super) fn add_drops(&mut self, drops: u64, earlier: Option<&Conversion>) -> io::Result<()> {
        let mut writer = lock(&self.writer);
        let statistics = earlier.unwrap_or(&self.conversion).statistics(drops);
        if writer.ring.is_some() { Ok(()) } else { writer.take_or_fail(&statistics) }
    }

    /// Starts each further file with the processes of the connections that are open then.
    pub fn repeat_clients(&mut self, clients: OpenClients) {
        lock(&self.writer).clients = clients;
    }

    /// Writes no packets that are captured while this switch is stopped.
    pub fn obey(&mut self, switch: Switch) {
        lock(&self.writer).gate.switch = switch;
    }

    /// Returns a handle for taking files out of the ring.
    pub fn keeper(&self) -> Keeper {
        Keeper(self.writer.clone())
    }

    /// Returns a handle for adding the names of topics to all files from the current one on.
    pub fn topic_saver(&self) -> TopicSaver {
        TopicSaver(self.writer.clone())
    }

    /// Ends the recording.
    pub(super) fn finish(&mut self) -> io::Result<()> {
        let mut writer = lock(&self.writer);
        writer.pending.clear();
        writer.lock = None;
        writer.has_ended = true;
        if let Some(error) = writer.unreported_failure.take() {
            return Err(error);
        }
        writer.file.as_mut().map_or(Ok(()), Output::flush)
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        lock(&self.writer).has_ended = true;
    }
}

impl Writer {
    fn take_or_fail(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.take(bytes).inspect_err(|_| self.file = None)
    }

    fn take(&mut self, bytes: &[u8]) -> io::Result<()> {
        if self.file.is_none() {
            return Err(self.unreported_failure.take().unwrap_or_else(|| io::Error::other("the recording has failed")));
        }
        let mut pending = std::mem::take(&mut self.pending);
        if pending.is_empty() {
            // Most reads start with a block, and can be written without another copy.
            let written = self.write_complete(bytes)?;
            pending.extend_from_slice(bytes.get(written..).unwrap_or_default());
        } else {
            pending.extend_from_slice(bytes);
            let written = self.write_complete(&pending)?;
            pending.drain(..written);
        }
        self.pending = pending;
        self.append_topics()
    }

    /// Writes the complete blocks at the start of some bytes, and returns their length.
    fn write_complete(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let (mut from, mut to, mut ends) = (0, 0, Vec::new());
        while let Some((kind, length)) = self.format.next(bytes.get(to..).unwrap_or_default()) {
            let block = bytes.get(to..to + length).unwrap_or_default();
            let verdict = self.gate.judge(self.format, kind, block);
            if verdict != Verdict::Keep {
                if from < to {
                    self.write(bytes.get(from..to).unwrap_or_default(), &ends)?;
                    ends.clear();
                }
                if let Some(mark) =
                    self.format.interruption().filter(|_| verdict == Verdict::Interrupt && !self.is_sealed)
                {
                    self.write(&mark, &[])?;
                }
                to += length;
                from = to;
                continue;
            }
            if self.is_sealed || self.is_full((to - from) as u64 + length as u64) && kind == Kind::Packet {
                self.write(bytes.get(from..to).unwrap_or_default(), &ends)?;
                ends.clear();
                from = to;
                self.begin_next()?;
            }
            // The other hello may be in the previous file.
            if let Some(line) = self.find_hellos(kind, block)
                && self.number != self.first_number
            {
                self.write(bytes.get(from..to).unwrap_or_default(), &ends)?;
                ends.clear();
                from = to;
                self.write_hellos(&line)?;
            }
            if let (Kind::Statistics, Format::PcapNg(order)) = (kind, self.format) {
                self.write(bytes.get(from..to).unwrap_or_default(), &ends)?;
                ends.clear();
                let statistics = self.counts.rewrite(block, order);
                self.write(&statistics, &[])?;
                to += length;
                from = to;
                continue;
            }
            // A reader of a pipe needs the names before the packets.
            if kind == Kind::Packet && !self.has_packets && !self.topics.unwritten().is_empty() {
                self.write(bytes.get(from..to).unwrap_or_default(), &ends)?;
                ends.clear();
                from = to;
                self.append_topics()?;
            }
            match kind {
                Kind::Section => {
                    self.preamble = block.to_vec();
                    self.header_length = length;
                    self.counts = CountsPerFile::default();
                    if self.written == 0 && from == to {
                        self.write_header(block)?;
                        to += length;
                        from = to;
                        continue;
                    }
                }
                Kind::Preamble if self.preamble.len() + length <= PREAMBLE_LIMIT => {
                    self.preamble.extend_from_slice(block);
                }
                Kind::Names if self.preamble.len() + length <= PREAMBLE_LIMIT / 2 => {
                    self.preamble.extend_from_slice(block);
                }
                // Packets would refer to interfaces that their file doesn't describe.
                Kind::Preamble if self.ring.is_some() => {
                    let message = "too many interfaces for a ring of files";
                    return Err(io::Error::new(io::ErrorKind::InvalidData, message));
                }
                _ => self.has_packets |= kind == Kind::Packet,
            }
            to += length;
            ends.push(to - from);
        }
        self.write(bytes.get(from..to).unwrap_or_default(), &ends)?;
        Ok(to)
    }

    /// The line of the connection whose hellos a block completes. A single file has no use for it.
    fn find_hellos(&mut self, kind: Kind, block: &[u8]) -> Option<String> {
        self.ring?;
        let record = self.links.packet_in(self.format, kind, block)?;
        self.hellos.packet(&Packet::again(record.link, block.get(record.data)?, record.original_length))
    }

    fn write_hellos(&mut self, lines: &str) -> io::Result<()> {
        let (Format::PcapNg(order), false) = (self.format, lines.is_empty()) else { return Ok(()) };
        let block = pcapng::hellos(lines, order);
        self.repeated_bytes += block.len() as u64;
        self.write(&block, &[])
    }

    fn write_clients(&mut self) -> io::Result<()> {
        let Format::PcapNg(order) = self.format else { return Ok(()) };
        let blocks = own_blocks::local_clients(&self.clients.all(), order);
        self.repeated_bytes += blocks.len() as u64;
        self.write(&blocks, &[])
    }

    fn is_full(&self, more: u64) -> bool {
        let size = self.written.saturating_sub(self.repeated_bytes).saturating_add(more);
        self.has_packets && self.ring.is_some_and(|ring| size > ring.size)
    }

    /// Counts the current file, and deletes those that it pushes out.
    fn add_to_ring(&mut self) {
        self.files.push_back(self.number);
        let Some(max_files) = self.ring.and_then(|ring| ring.files) else { return };
        for oldest in self.files.drain(..self.files.len().saturating_sub(max_files.max(1) as usize)) {
            // Someone else may have removed it.
            let _ = std::fs::remove_file(numbered(&self.path, oldest));
        }
    }

    fn path_of(&self, number: u64) -> PathBuf {
        if self.ring.is_none() && number == self.first_number {
            self.path.clone()
        } else {
            numbered(&self.path, number)
        }
    }

    fn begin_next(&mut self) -> io::Result<()> {
        self.number += 1;
        // A name that was taken in the meantime must not end a recording of hours.
        while self.path_of(self.number).symlink_metadata().is_ok() {
            self.number += 1;
        }
        let path = self.path_of(self.number);
        let (file, lock) = create(self.readers, &path, Replace::Nothing)?;
        (self.file, self.lock) = (Some(file), lock);
        self.add_to_ring();
        (self.written, self.has_packets, self.is_sealed) = (0, false, false);
        self.repeated_bytes = 0;
        let mut header = self.preamble.clone();
        let interfaces = header.split_off(self.header_length);
        if let Err(error) = self.write_header(&header).and_then(|()| self.write(&interfaces, &[])) {
            // Without its header, it would be no capture.
            let _ = std::fs::remove_file(path);
            return Err(error);
        }
        self.counts.begin_file();
        self.append_topics()?;
        self.write_hellos(&self.hellos.lines())?;
        self.write_clients()?;
        self.keeping.as_mut().map_or(Ok(()), |keeping| keeping.follow(&path, self.number))
    }

    /// Writes blocks that end at these positions.
    fn write(&mut self, bytes: &[u8], ends: &[usize]) -> io::Result<()> {
        let Some(file) = &mut self.file else { return Ok(()) };
        if let Err(error) = file.write_all(bytes).and_then(|()| file.flush()) {
            // First, because it tries to write its buffer once more.
            self.file = None;
            // A reader would report the incomplete block as damage, and go on.
            let _ = self.truncate(ends);
            return Err(error);
        }
        self.written += bytes.len() as u64;
        Ok(())
    }

    fn truncate(&self, ends: &[usize]) -> io::Result<()> {
        // Opening a pipe would wait for its reader.
        let Some(path) = Some(self.path_of(self.number)).filter(|path| path.is_file()) else { return Ok(()) };
        let file = std::fs::OpenOptions::new().write(true).open(path)?;
        let length = file.metadata()?.len();
        let mut ends = [0].iter().chain(ends).map(|end| self.written + *end as u64);
        ends.rfind(|end| *end <= length).map_or(Ok(()), |end| file.set_len(end))
    }
}

fn create(readers: Readers, path: &Path, replace: Replace) -> io::Result<(Output, Option<Lock>)> {
    let mut file = Output::create(readers, path, replace)?;
    let lock = file.lock();
    file.publish()?;
    Ok((file, lock))
}

fn create_single(readers: Readers, path: &Path, overwrite: bool) -> io::Result<(Output, Option<Lock>)> {
    let created = create(readers, path, if overwrite { Replace::Anything } else { Replace::Nothing });
    created.map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => {
            io::Error::new(error.kind(), format!("{} exists already; --force overwrites it", path.display()))
        }
        _ => error,
    })
}
