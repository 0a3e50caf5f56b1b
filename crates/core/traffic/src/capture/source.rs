//! Inputs that can be read again at any position.

mod extent;

use std::fs::File;
use std::io::{self, Read};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::thread;
use std::time::Duration;

use self::extent::Extent;
use super::Location;
use super::copies::FileCopy;
use super::file::{CaptureFile, FileState};
use super::positioned::{read_some_at, read_up_to, write_some_at};

/// An input that several threads can read at any position.
#[derive(Clone, Debug)]
pub struct Source {
    name: Arc<str>,
    storage: Storage,
}

/// Where the bytes of a source are.
#[derive(Clone, Debug)]
enum Storage {
    /// They can be read only once.
    None,
    Spool(Arc<File>, Arc<Extent>),
    /// In a file that others may modify.
    File(Arc<Watch>),
    /// In the copy of a compressed file.
    Copy(Arc<FileCopy>),
}

/// Detects modifications of a file.
#[derive(Debug)]
struct Watch {
    file: Arc<CaptureFile>,
    last: Mutex<FileState>,
    has_changed: AtomicBool,
    is_reported: AtomicBool,
    /// Why it couldn't be opened again.
    loss: OnceLock<String>,
    is_loss_reported: AtomicBool,
}

impl Watch {
    /// Checks the file again. Appending isn't a modification.
    fn check(&self, descriptor: &File) {
        if self.has_changed.load(Ordering::Relaxed) {
            return;
        }
        // Lock before reading the state, or an older one may be compared with a newer one.
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        // Reading will fail as well, and report it.
        let Ok(now) = FileState::of(descriptor) else { return };
        // A ring may also have overwritten the file with a longer one.
        if now.length > last.length && self.file.verify().is_ok() {
            *last = now;
        } else if now != *last {
            self.has_changed.store(true, Ordering::Relaxed);
        }
    }
}

impl Source {
    /// An input that can be read only once.
    pub(super) fn without_storage(name: &str) -> Self {
        Self { name: name.into(), storage: Storage::None }
    }

    /// An uncompressed file. It is watched for modifications, see [`Source::take_modified`].
    pub(super) fn of_file(name: &str, file: Arc<CaptureFile>) -> Self {
        let watch = Watch {
            last: Mutex::new(file.first_state()),
            file,
            has_changed: false.into(),
            is_reported: false.into(),
            loss: OnceLock::new(),
            is_loss_reported: false.into(),
        };
        Self { name: name.into(), storage: Storage::File(Arc::new(watch)) }
    }

    /// A compressed file.
    pub(super) fn of_copy(name: &str, copy: FileCopy) -> Self {
        Self { name: name.into(), storage: Storage::Copy(Arc::new(copy)) }
    }

    /// Returns true once if the file was found to be modified, other than by appending, since it was opened.
    pub fn take_modified(&self) -> bool {
        let Storage::File(watch) = &self.storage else { return false };
        watch.has_changed.load(Ordering::Relaxed) && !watch.is_reported.swap(true, Ordering::Relaxed)
    }

    /// Returns the reason once if the file had been closed, and couldn't be opened again for reading.
    pub fn take_loss(&self) -> Option<&str> {
        let Storage::File(watch) = &self.storage else { return None };
        let reason = watch.loss.get()?;
        if watch.is_loss_reported.swap(true, Ordering::Relaxed) { None } else { Some(reason) }
    }

    /// The name for messages. It may contain any characters.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The file from which the whole capture can be read again.
    pub(super) fn file(&self) -> io::Result<Arc<CaptureFile>> {
        match &self.storage {
            Storage::None => Err(io::ErrorKind::NotSeekable.into()),
            // A spool that wraps around loses its start.
            Storage::Spool(_, extent) if extent.capacity.is_some() => Err(io::ErrorKind::NotSeekable.into()),
            Storage::Spool(file, _) => CaptureFile::kept(Arc::clone(file)).map(Arc::new),
            Storage::File(watch) => Ok(Arc::clone(&watch.file)),
            Storage::Copy(copy) => Ok(Arc::clone(&copy.original)),
        }
    }

    /// The copy that the readers of a compressed file have to fill.
    pub(super) fn copy(&self) -> Option<&Arc<FileCopy>> {
        if let Storage::Copy(copy) = &self.storage { Some(copy) } else { None }
    }

    /// Fills the buffer with the bytes at `offset`.
    ///
    /// # Errors
    /// When reading fails; [`io::ErrorKind::UnexpectedEof`] if the input is too short.
    pub fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        if self.read_up_to(buffer, offset)? < buffer.len() { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(()) }
    }

    /// Like [`Source::read_at`], but stops at the end of the input. Returns the number of bytes.
    pub fn read_up_to(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        match &self.storage {
            Storage::None => Err(io::ErrorKind::NotSeekable.into()),
            Storage::Spool(file, extent) => {
                extent.read(buffer, offset, |buffer, position| read_up_to(file, buffer, position))
            }
            Storage::File(watch) => {
                let descriptor = watch.file.descriptor().inspect_err(|error| {
                    watch.loss.get_or_init(|| error.to_string());
                })?;
                watch.check(&descriptor);
                read_up_to(&descriptor, buffer, offset)
            }
            Storage::Copy(copy) => copy.read_up_to(buffer, offset),
        }
    }

    /// For a [spool with a limit](Spool::with_limit), how many of its latest bytes can be read.
    pub fn capacity(&self) -> Option<u64> {
        self.extent()?.capacity
    }

    /// Whether it is a spool that lacks bytes because the folder for temporary files was full.
    pub fn is_out_of_space(&self) -> bool {
        self.extent().is_some_and(|extent| extent.is_out_of_space.load(Ordering::Relaxed))
    }

    fn extent(&self) -> Option<&Extent> {
        if let Storage::Spool(_, extent) = &self.storage { Some(extent) } else { None }
    }
}

/// Reads a file from the start without moving the shared file cursor.
#[derive(Debug)]
pub(super) struct FileReader {
    file: Arc<CaptureFile>,
    offset: u64,
    /// If set, waits at the end of the file for more until this is true.
    stop_following: Option<Arc<AtomicBool>>,
}

/// Time between checks whether a file has grown.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

impl FileReader {
    pub(super) fn new(file: Arc<CaptureFile>, stop_following: Option<Arc<AtomicBool>>) -> Self {
        Self { file, offset: 0, stop_following }
    }
}

impl Read for FileReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            // Check first, so that everything written before the request to stop is read.
            let may_grow = self.stop_following.as_ref().is_some_and(|stop| !stop.load(Ordering::Relaxed));
            let descriptor = self.file.descriptor()?;
            let count = read_some_at(&descriptor, buffer, self.offset)?;
            self.offset += count as u64;
            if count > 0 || buffer.is_empty() || !may_grow {
                return Ok(count);
            }
            self.check()?;
            thread::sleep(POLL_INTERVAL);
        }
    }
}

impl FileReader {
    /// Fails when no more data can be expected.
    fn check(&self) -> io::Result<()> {
        let metadata = self.file.descriptor()?.metadata()?;
        let text = match () {
            () if metadata.len() < self.offset => "it has become shorter; newer data isn't read",
            #[cfg(unix)]
            () if std::os::unix::fs::MetadataExt::nlink(&metadata) == 0 => {
                "it was removed, or another file has its name"
            }
            () => return Ok(()),
        };
        Err(io::Error::other(text))
    }
}

/// A temporary file for data that exists in no other file: piped, decompressed, decrypted or reassembled.
///
/// It has no name, so the system removes it when the process ends. It never uses more than half of the space for
/// temporary files: an endless pipe or a small file that decompresses to terabytes must not fill a disk.
#[derive(Debug)]
pub struct Spool {
    file: Arc<File>,
    length: u64,
    /// Length from which to check the free space again.
    next_check: u64,
    free_space: fn(&File) -> u64,
    extent: Arc<Extent>,
}

/// Bytes between checks of the free space.
const CHECK_EVERY: u64 = 16 << 20;
/// A spool with a limit tries to hold this much, however little space there is.
const MIN_CAPACITY: u64 = 64 << 10;

impl Spool {
    /// Creates an empty spool in the folder for temporary files.
    ///
    /// # Errors
    /// When the file can't be created.
    pub fn new() -> io::Result<Self> {
        Self::with_limit(None)
    }

    /// As [`Spool::new`]. With a limit, it only keeps that many of the latest bytes, and at most a quarter of the space
    /// that is free now. Offsets keep counting.
    ///
    /// # Errors
    /// When the file can't be created.
    pub fn with_limit(limit: Option<u64>) -> io::Result<Self> {
        let file = Arc::new(tempfile::tempfile()?);
        let capacity = limit.map(|limit| limit.min(free_space(&file) / 4).max(MIN_CAPACITY));
        let next_check = if capacity.is_some() { u64::MAX } else { CHECK_EVERY };
        Ok(Self { file, length: 0, next_check, free_space, extent: Arc::new(Extent::new(capacity)) })
    }

    /// Appends bytes and returns their offset.
    ///
    /// # Errors
    /// When writing fails or takes too much space. The next bytes then get the same offset.
    pub fn append(&mut self, bytes: &[u8]) -> io::Result<u64> {
        if self.length >= self.next_check {
            if (self.free_space)(&self.file) < self.length {
                return Err(self.run_out_of_space());
            }
            self.next_check = self.length + CHECK_EVERY;
        }
        let start = self.length;
        let end = start + bytes.len() as u64;
        self.extent.write(start..end, || self.write_all_at(bytes, start))?;
        self.length = end;
        Ok(start)
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut done = 0;
        while done < bytes.len() {
            let (position, length) = self.extent.place(offset + done as u64, bytes.len() - done);
            match write_some_at(&self.file, bytes.get(done..done + length).unwrap_or_default(), position) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(count) => done += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::StorageFull => return Err(self.run_out_of_space()),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn run_out_of_space(&self) -> io::Error {
        self.extent.is_out_of_space.store(true, Ordering::Relaxed);
        no_temporary_space()
    }

    /// Appends bytes to a spool, if there is one, and returns their location. The number is that of its source.
    pub fn store(spool: &mut Option<(Self, u16)>, bytes: &[u8]) -> Location {
        let place = spool.as_mut().and_then(|(spool, source)| Some(Location::new(*source, spool.append(bytes).ok()?)));
        place.unwrap_or(Location::UNKNOWN)
    }

    /// Returns the spool as a source.
    pub fn source(&self, name: &str) -> Source {
        Source { name: name.into(), storage: Storage::Spool(Arc::clone(&self.file), Arc::clone(&self.extent)) }
    }
}

/// Copies everything that is read to a spool.
#[derive(Debug)]
pub(super) struct Spooled<R> {
    reader: R,
    spool: Spool,
}

impl<R> Spooled<R> {
    pub(super) fn new(reader: R, spool: Spool) -> Self {
        Self { reader, spool }
    }
}

impl<R: Read> Read for Spooled<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // What is read ahead must not overwrite the packets that are still in use.
        let most = self.spool.extent.capacity.map_or(u64::MAX, |capacity| capacity / 16).min(buffer.len() as u64);
        let count = self.reader.read(buffer.get_mut(..most as usize).unwrap_or_default())?;
        self.spool.append(buffer.get(..count).unwrap_or_default())?;
        Ok(count)
    }
}

fn no_temporary_space() -> io::Error {
    let folder = std::env::temp_dir();
    let text = format!("not enough space in {}; set TMPDIR to a folder on a larger disk", folder.display());
    io::Error::new(io::ErrorKind::StorageFull, text)
}

/// Bytes that are free on the disk of a file.
#[cfg(unix)]
fn free_space(file: &File) -> u64 {
    // Block counts have other types on other systems.
    #[allow(clippy::useless_conversion, clippy::allow_attributes, reason = "their types differ between systems")]
    let free = |about: nix::sys::statvfs::Statvfs| {
        u64::from(about.blocks_available()).saturating_mul(u64::from(about.fragment_size()))
    };
    nix::sys::statvfs::fstatvfs(file).map_or(u64::MAX, free)
}

#[cfg(not(unix))]
fn free_space(_: &File) -> u64 {
    u64::MAX
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spool_leaves_half_of_the_space_free() {
        let mut spool = Spool { free_space: |_| 40 << 20, ..Spool::new().unwrap() };
        let chunk = vec![0; 1 << 20];
        let error = (0..100).find_map(|_| spool.append(&chunk).err()).unwrap();
        assert!(error.to_string().contains("set TMPDIR"), "{error}");
        // The space is checked every 16 MiB.
        assert_eq!(spool.length, 48 << 20);
        assert!(free_space(&spool.file) > 0);
        assert!(spool.source("").is_out_of_space());
    }

    #[test]
    fn spool_with_a_limit_has_only_its_latest_bytes() {
        let mut spool = Spool::with_limit(Some(100_000)).unwrap();
        let source = spool.source("");
        let mut bytes = vec![0; 350_000];
        fastrand::Rng::with_seed(1).fill(&mut bytes);
        for (offset, chunk) in (0..).step_by(7000).zip(bytes.chunks(7000)) {
            assert_eq!(spool.append(chunk).unwrap(), offset);
        }
        assert_eq!(spool.file.metadata().unwrap().len(), 100_000);
        let mut buffer = vec![0; 120_000];
        assert_eq!(source.read_up_to(&mut buffer, 250_000).unwrap(), 100_000);
        assert!(buffer[..100_000] == bytes[250_000..]);
        assert!(source.read_at(&mut [0], 249_999).is_err());
        assert!(source.read_at(&mut [0], 350_000).is_err());
    }
}
