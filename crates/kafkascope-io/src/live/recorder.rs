//! Saves live packets to files.

mod keeper;

use std::collections::VecDeque;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use kafkascope_traffic::capture::ByteOrder;

use self::keeper::Keeping;
pub use self::keeper::{Keeper, Kept};
use super::lock;
use crate::os::files::{Output, Readers};

/// Writes a live capture to a file or a ring of files.
///
/// Files are split between packets, and each starts with the section header and interface descriptions, so that it
/// can be read by itself. An incomplete packet at the end of the capture is dropped.
#[derive(Debug)]
pub struct Recorder(Arc<Mutex<Writer>>);

#[derive(Debug)]
struct Writer {
    path: PathBuf,
    ring: Option<Ring>,
    overwrite: bool,
    readers: Readers,
    /// None after a failure.
    file: Option<Output>,
    /// The files of the ring that still exist, oldest first; the last one is being written.
    files: VecDeque<PathBuf>,
    /// Files created so far.
    file_count: u64,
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

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Format {
    Unknown,
    Pcap(ByteOrder),
    PcapNg(ByteOrder),
    /// Unknown data, copied unchanged.
    Other,
}

/// A part of a capture that must not be split.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// A section header, which replaces the preamble.
    Section,
    /// Needed to read later packets.
    Preamble,
    /// Names of hosts, which are repeated in each file as far as there is room.
    Names,
    Packet,
    Other,
}

const SECTION_HEADER: [u8; 4] = [0x0a, 0x0d, 0x0d, 0x0a];
const PCAP_HEADER: usize = 24;
const PREAMBLE_LIMIT: usize = 1 << 20;
/// Larger blocks are treated as damage.
const BLOCK_LIMIT: usize = 128 << 20;

impl Recorder {
    /// Creates the file, or the first one of a ring.
    ///
    /// # Errors
    /// When it exists already and `overwrite` isn't set, or can't be created.
    pub fn create(path: &Path, ring: Option<Ring>, overwrite: bool) -> io::Result<Self> {
        Self::create_for(Readers::Usual, path, ring, overwrite)
    }

    /// As [`Recorder::create`], for files with these readers.
    pub fn create_for(readers: Readers, path: &Path, ring: Option<Ring>, overwrite: bool) -> io::Result<Self> {
        let first = if ring.is_some() { numbered(path, 1) } else { path.to_owned() };
        let writer = Writer {
            file: Some(create(readers, &first, overwrite)?),
            path: path.to_owned(),
            ring,
            overwrite,
            readers,
            files: VecDeque::from([first]),
            file_count: 1,
            written: 0,
            has_packets: false,
            is_sealed: false,
            keeping: None,
            format: Format::Unknown,
            preamble: Vec::new(),
            pending: Vec::new(),
        };
        Ok(Self(Arc::new(Mutex::new(writer))))
    }

    /// Whether a recording to `path` may create or overwrite `other`.
    pub fn may_write(path: &Path, is_ring: bool, other: &Path) -> bool {
        let folder = |path: &Path| {
            let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
            std::fs::canonicalize(folder).unwrap_or_else(|_| folder.to_owned())
        };
        let stem = |path: &Path| path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let number = || stem(other).strip_prefix(&format!("{}_", stem(path)))?.parse().ok();
        let written = if is_ring { number().map(|number| numbered(path, number)) } else { Some(path.to_owned()) };
        written.is_some_and(|written| written.file_name() == other.file_name()) && folder(path) == folder(other)
    }

    /// Writes complete blocks and keeps the rest for later.
    ///
    /// # Errors
    /// When writing fails or the next file can't be created. The file then ends with a complete block, and nothing more
    /// is written.
    pub fn take(&mut self, bytes: &[u8]) -> io::Result<()> {
        let mut writer = lock(&self.0);
        writer.take(bytes).inspect_err(|_| writer.file = None)
    }

    /// Returns a handle for taking files out of the ring.
    pub fn keeper(&self) -> Keeper {
        Keeper(self.0.clone())
    }

    /// Ends the recording.
    pub(super) fn finish(&mut self) -> io::Result<()> {
        let mut writer = lock(&self.0);
        writer.pending.clear();
        writer.file.as_mut().map_or(Ok(()), Output::flush)
    }
}

impl Writer {
    fn take(&mut self, bytes: &[u8]) -> io::Result<()> {
        if self.file.is_none() {
            return Err(io::Error::other("the recording has failed"));
        }
        let mut pending = std::mem::take(&mut self.pending);
        pending.extend_from_slice(bytes);
        let (mut from, mut to, mut ends) = (0, 0, Vec::new());
        while let Some((kind, length)) = self.next(pending.get(to..).unwrap_or_default()) {
            let block = pending.get(to..to + length).unwrap_or_default();
            if self.is_sealed || self.is_full((to - from) as u64 + length as u64) && kind == Kind::Packet {
                self.write(pending.get(from..to).unwrap_or_default(), &ends)?;
                ends.clear();
                from = to;
                self.begin_next()?;
            }
            match kind {
                Kind::Section => self.preamble = block.to_vec(),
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
        self.write(pending.get(from..to).unwrap_or_default(), &ends)?;
        pending.drain(..to);
        self.pending = pending;
        Ok(())
    }

    /// Finds the next part and its length, if it is complete.
    fn next(&mut self, bytes: &[u8]) -> Option<(Kind, usize)> {
        if self.format == Format::Unknown {
            self.format = format(bytes)?;
            if matches!(self.format, Format::Pcap(_)) {
                if bytes.len() < PCAP_HEADER {
                    self.format = Format::Unknown;
                    return None;
                }
                return Some((Kind::Section, PCAP_HEADER));
            }
        }
        let (kind, length) = match self.format {
            Format::Pcap(order) => {
                let [_seconds, _fraction, length, _original] = order.words(bytes)?;
                (Kind::Packet, 16_usize.saturating_add(length as usize))
            }
            Format::PcapNg(_) => {
                if bytes.starts_with(&SECTION_HEADER) {
                    // Each section has its own byte order.
                    self.format = format(bytes)?;
                }
                let Format::PcapNg(order) = self.format else { return Some((Kind::Other, bytes.len())) };
                let [kind, length] = order.words(bytes)?;
                let kind = match kind {
                    _ if bytes.starts_with(&SECTION_HEADER) => Kind::Section,
                    1 => Kind::Preamble,
                    4 => Kind::Names,
                    2 | 3 | 6 => Kind::Packet,
                    _ => Kind::Other,
                };
                (kind, length as usize)
            }
            Format::Unknown | Format::Other => (Kind::Other, bytes.len()),
        };
        if !(4..=BLOCK_LIMIT).contains(&length) {
            // Copy the rest unchanged.
            self.format = Format::Other;
            return (!bytes.is_empty()).then_some((Kind::Other, bytes.len()));
        }
        (length <= bytes.len()).then_some((kind, length))
    }

    fn is_full(&self, more: u64) -> bool {
        self.has_packets && self.ring.is_some_and(|ring| self.written.saturating_add(more) > ring.size)
    }

    fn begin_next(&mut self) -> io::Result<()> {
        self.file_count += 1;
        let path = numbered(&self.path, self.file_count);
        self.file = Some(create(self.readers, &path, self.overwrite)?);
        self.files.push_back(path.clone());
        if let Some(max_files) = self.ring.and_then(|ring| ring.files) {
            while self.files.len() > max_files.max(1) as usize {
                if let Some(oldest) = self.files.pop_front() {
                    // Someone else may have removed it.
                    let _ = std::fs::remove_file(oldest);
                }
            }
        }
        (self.written, self.has_packets, self.is_sealed) = (0, false, false);
        if let Err(error) = self.write(&self.preamble.clone(), &[]) {
            // Without its header, it would be no capture.
            let _ = std::fs::remove_file(path);
            return Err(error);
        }
        self.keeping.as_mut().map_or(Ok(()), |keeping| keeping.follow(&path, self.file_count))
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
        let Some(path) = self.files.back().filter(|path| path.is_file()) else { return Ok(()) };
        let file = std::fs::OpenOptions::new().write(true).open(path)?;
        let length = file.metadata()?.len();
        let mut ends = [0].iter().chain(ends).map(|end| self.written + *end as u64);
        ends.rfind(|end| *end <= length).map_or(Ok(()), |end| file.set_len(end))
    }
}

/// Recognizes the format by the first bytes; none if there are too few.
fn format(bytes: &[u8]) -> Option<Format> {
    let magic = bytes.first_chunk::<4>()?;
    Some(match magic {
        &SECTION_HEADER => match bytes.get(8..12)? {
            [0x4d, 0x3c, 0x2b, 0x1a] => Format::PcapNg(ByteOrder::Little),
            [0x1a, 0x2b, 0x3c, 0x4d] => Format::PcapNg(ByteOrder::Big),
            _ => Format::Other,
        },
        [0xd4, 0xc3, 0xb2, 0xa1] | [0x4d, 0x3c, 0xb2, 0xa1] => Format::Pcap(ByteOrder::Little),
        [0xa1, 0xb2, 0xc3, 0xd4] | [0xa1, 0xb2, 0x3c, 0x4d] => Format::Pcap(ByteOrder::Big),
        _ => Format::Other,
    })
}

fn create(readers: Readers, path: &Path, overwrite: bool) -> io::Result<Output> {
    let created = Output::create_for(readers, path, overwrite).and_then(|mut file| file.publish().map(|()| file));
    created.map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => {
            io::Error::new(error.kind(), format!("{} exists already; --force overwrites it", path.display()))
        }
        _ => error,
    })
}

/// Inserts a number into a file name: `shop.pcapng` becomes `shop_00007.pcapng`.
fn numbered(path: &Path, number: u64) -> PathBuf {
    let mut name = path.file_stem().unwrap_or_default().to_owned();
    name.push(format!("_{number:05}"));
    if let Some(extension) = path.extension() {
        name.push(".");
        name.push(extension);
    }
    path.with_file_name(name)
}
