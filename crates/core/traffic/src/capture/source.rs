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
use super::temporary::{BUDGET, Budget, Share, in_folder, private_file};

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

    /// For a spool with a limit, how many of its latest bytes can be read.
    pub fn capacity(&self) -> Option<u64> {
        let extent = self.extent()?;
        Some(extent.capacity? - extent.lead)
    }

    /// The most bytes that the first reader of a spool should take at once. More would let the writer overwrite packets
    /// that are still in use.
    pub fn largest_read(&self) -> usize {
        self.capacity().and_then(|capacity| usize::try_from(capacity / 16).ok()).unwrap_or(usize::MAX)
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
/// All spools share [one budget](super::temporary).
#[derive(Debug)]
pub struct Spool {
    file: Arc<File>,
    length: u64,
    /// Length beyond which the budget is checked again.
    next_check: u64,
    extent: Arc<Extent>,
}

/// Bytes between checks of the budget.
const CHECK_EVERY: u64 = 1 << 20;
/// A spool with a limit tries to hold this much, however little space there is.
const MIN_CAPACITY: u64 = 64 << 10;
/// A spool with a limit gets its part of the budget at once. The parts are for packets that were read, packets that wait,
/// decrypted TLS, and reassembled IP fragments.
const PARTS: u64 = 4;

impl Spool {
    /// Creates an empty spool in the folder for temporary files.
    ///
    /// # Errors
    /// When the file can't be created.
    pub fn new() -> io::Result<Self> {
        Self::with_limit(None)
    }

    /// As [`Spool::new`]. With a limit, it only keeps that many of the latest bytes, and at most an eighth of the space
    /// that is free now. Offsets keep counting.
    ///
    /// # Errors
    /// When the file can't be created.
    pub(crate) fn with_limit(limit: Option<u64>) -> io::Result<Self> {
        Self::create(&BUDGET, limit, false)
    }

    /// A spool with a limit, for a writer that may be ahead of the reader by as many bytes as are kept behind it.
    pub fn with_lead(limit: Option<u64>) -> io::Result<Self> {
        Self::create(&BUDGET, limit, true)
    }

    /// As [`Spool::new`], with another budget than that of the process, as for a simulated disk.
    pub fn within(budget: &'static Budget) -> io::Result<Self> {
        Self::create(budget, None, false)
    }

    /// Creates a spool for data that is derived from these captures. That is smaller than its packets, so it lasts as
    /// long as they do with the same limit.
    pub fn derived_from(captures: &[Source]) -> io::Result<Self> {
        let mut spool = Self::new()?;
        if let Some(capacity) = captures.iter().find_map(Source::capacity) {
            spool.extent = Arc::new(Extent::new(Some(capacity), 0, Share::new(&BUDGET)));
        }
        // The budget ends such captures instead, so that the packets that it has let in can be decoded.
        if captures.iter().all(|capture| capture.extent().is_some()) {
            spool.next_check = u64::MAX;
        }
        Ok(spool)
    }

    fn create(budget: &'static Budget, limit: Option<u64>, has_lead: bool) -> io::Result<Self> {
        let (file, share) = (private_file()?, Share::new(budget));
        let kept = limit.map(|limit| limit.min(share.room(&file) / PARTS).max(MIN_CAPACITY));
        let lead = if has_lead { kept.unwrap_or(0) } else { 0 };
        let extent = Extent::new(kept.map(|kept| kept + lead), lead, share);
        let next_check = if limit.is_some() { u64::MAX } else { CHECK_EVERY };
        Ok(Self { file: Arc::new(file), length: 0, next_check, extent: Arc::new(extent) })
    }

    /// Appends bytes and returns their offset.
    ///
    /// # Errors
    /// When writing fails or takes too much space. The next bytes then get the same offset.
    pub fn append(&mut self, bytes: &[u8]) -> io::Result<u64> {
        self.append_ahead(bytes, 0)
    }

    /// As [`Spool::append`], while the last `unread` bytes still wait to be decoded. This leaves room for what will be
    /// derived from them.
    pub fn append_ahead(&mut self, bytes: &[u8], unread: u64) -> io::Result<u64> {
        let start = self.length;
        let end = start + bytes.len() as u64;
        if end > self.next_check {
            let needed = bytes.len() as u64 + CHECK_EVERY + self.expected_in_others(unread);
            if self.extent.share.room(&self.file) < needed {
                return Err(self.run_out_of_space(&io::ErrorKind::StorageFull.into()));
            }
            self.next_check = end + CHECK_EVERY;
        }
        self.extent.write(start..end, || self.write_all_at(bytes, start))?;
        self.length = end;
        Ok(start)
    }

    /// As [`Spool::append`], if it then has at most `max_size` bytes. Even its first bytes have to fit the budget.
    pub(super) fn append_within(&mut self, bytes: &[u8], max_size: u64) -> io::Result<u64> {
        let is_unchecked = self.next_check == CHECK_EVERY;
        let length = bytes.len() as u64;
        if self.length + length > max_size || is_unchecked && self.extent.share.room(&self.file) < length {
            return Err(self.run_out_of_space(&io::ErrorKind::StorageFull.into()));
        }
        self.append(bytes)
    }

    /// Removes what a failed [`Spool::append`] has left in the file, for those who read that to its end.
    pub(super) fn drop_partial_write(&self) {
        // If it stays, they find a packet that can't be read again, and say so.
        let _ = self.file.set_len(self.length);
    }

    /// What unread bytes will add to the other spools, if they are like those that were read.
    fn expected_in_others(&self, unread: u64) -> u64 {
        let read = self.length.saturating_sub(unread).max(1);
        let derived = self.extent.share.others().min(read);
        (u128::from(unread) * u128::from(derived) / u128::from(read)) as u64
    }

    /// The size of its file.
    pub fn size(&self) -> u64 {
        self.extent.share.size()
    }

    /// Writes at an offset, where there may be bytes already.
    pub(super) fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut done = 0;
        while done < bytes.len() {
            let (position, length) = self.extent.place(offset + done as u64, bytes.len() - done);
            match write_some_at(&self.file, bytes.get(done..done + length).unwrap_or_default(), position) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(count) => done += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if is_lack_of_space(&error) => return Err(self.run_out_of_space(&error)),
                Err(error) => return Err(in_folder(&error)),
            }
        }
        Ok(())
    }

    /// Notes that bytes were refused, and returns an error that says what to do.
    fn run_out_of_space(&self, cause: &io::Error) -> io::Error {
        self.extent.is_out_of_space.store(true, Ordering::Relaxed);
        in_folder(cause)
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
    largest_read: usize,
}

impl<R> Spooled<R> {
    pub(super) fn new(reader: R, spool: Spool) -> Self {
        Self { reader, largest_read: spool.source("").largest_read(), spool }
    }
}

impl<R: Read> Read for Spooled<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let most = self.largest_read.min(buffer.len());
        let count = self.reader.read(buffer.get_mut(..most).unwrap_or_default())?;
        self.spool.append(buffer.get(..count).unwrap_or_default())?;
        Ok(count)
    }
}

fn is_lack_of_space(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// The budget on a disk of 32 MiB, which is 15.5 MiB.
    fn small_disk() -> &'static Budget {
        Box::leak(Box::new(Budget::new(|_, used| 32 * MIB - used)))
    }

    /// Appends until the spool refuses, while all but `read` bytes wait. Returns its length.
    fn fill(spool: &mut Spool, read: u64) -> u64 {
        let mut append = |_| spool.append_ahead(&vec![0; 1 << 16], spool.length.saturating_sub(read)).err();
        let error = (0..1000).find_map(&mut append).unwrap();
        assert!(error.to_string().contains("set TMPDIR") && spool.source("").is_out_of_space(), "{error}");
        spool.length
    }

    #[test]
    fn spools_share_less_than_half_of_the_space() {
        let budget = small_disk();
        let [mut first, mut second, mut third] = [(); 3].map(|()| Spool::within(budget).unwrap());
        first.append(&vec![0; 10 << 20]).unwrap();
        assert!((4 * MIB..=11 * MIB / 2).contains(&fill(&mut second, u64::MAX)));
        drop((first, second));
        assert!((14 * MIB..=31 * MIB / 2).contains(&fill(&mut third, u64::MAX)));
    }

    #[test]
    fn unread_bytes_leave_room_for_their_plaintext() {
        let budget = small_disk();
        let [mut packets, mut plaintext] = [(); 2].map(|()| Spool::within(budget).unwrap());
        plaintext.append(&vec![0; 1 << 20]).unwrap();
        // Half as much again is needed, so two thirds of the budget are for packets.
        assert!((9 * MIB..=11 * MIB).contains(&fill(&mut packets, 2 * MIB)));
    }

    #[test]
    fn the_spools_of_a_ring_fit_into_the_budget() {
        let copy = Spool::create(small_disk(), Some(1 << 30), true).unwrap();
        let kept = copy.source("").capacity().unwrap();
        let derived = Spool::derived_from(&[copy.source("")]).unwrap();
        assert_eq!((copy.extent.capacity, derived.extent.capacity), (Some(2 * kept), Some(kept)));
        assert_eq!(4 * kept, 31 * MIB / 2);
    }

    #[cfg(unix)]
    #[test]
    fn only_the_owner_can_read_a_spool() {
        use std::os::unix::fs::MetadataExt;
        assert_eq!(Spool::new().unwrap().file.metadata().unwrap().mode() & 0o777, 0o600);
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
