//! Copies streams to temporary files while they arrive, each on a thread of its own.
//!
//! If a copy can't grow any more, its stream has to be decoded from the start after all. That takes seconds, in which live
//! traffic must not wait. So the file becomes a ring: new bytes take the place of those that were decoded. Once the decoder
//! has caught up, it gets the stream itself.

use std::fmt;
use std::io::{self, Cursor, Read};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use kafkascope_base::threads::{self, lock};

use super::arrival::Waitable;
use super::container::Input as BoxedReader;
use super::source::{Source, Spool};

/// Bytes that are read from a stream at once.
const CHUNK: usize = 256 << 10;
/// Live traffic waits for the watcher of its full copy, but not if that is further behind than this.
const MAX_WATCHER_LAG: u64 = 16 << 20;

/// Streams that are being copied. Dropping it ends those that have no [reader](StreamCopies::read_on).
#[derive(Default)]
pub(super) struct StreamCopies {
    shared: Arc<Shared>,
    /// For each stream, until it has such a reader.
    files: Vec<Option<Source>>,
}

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    streams: Vec<Stream>,
    /// Why the copies have stopped growing. One that is full stops all, because their packets are merged.
    refusal: Option<Arc<io::Error>>,
}

#[derive(Default)]
struct Stream {
    /// The bytes that were put into the file so far, and how many of them may be overwritten.
    written: u64,
    decoded: u64,
    /// How far its [watcher](StreamCopies::watch) has read.
    watched: u64,
    /// The watcher was given an end that the stream doesn't have.
    is_watch_cut: bool,
    /// It loses packets while it waits.
    must_go_on: bool,
    /// The length of the file, once it is a ring.
    ring: Option<u64>,
    /// What follows the written bytes, once that is known.
    end: Option<End>,
    /// Nobody wants more bytes.
    is_closed: bool,
}

enum End {
    Finished,
    Failed(Arc<io::Error>),
    /// The bytes that haven't gone through the file.
    Rest(BoxedReader),
}

impl Shared {
    fn change<T>(&self, number: usize, change: impl FnOnce(&mut Stream) -> T) -> Option<T> {
        let result = lock(&self.state).streams.get_mut(number).map(change);
        self.changed.notify_all();
        result
    }

    fn wait_until(&self, is_met: impl Fn(&State) -> bool) -> MutexGuard<'_, State> {
        self.changed.wait_while(lock(&self.state), |state| !is_met(state)).unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Whether a read at this offset needn't wait.
    fn has_news(&self, number: usize, offset: u64, purpose: Purpose) -> bool {
        let has_news = |stream: &Stream| stream.written > offset || stream.end.is_some() || stream.is_closed;
        self.streams.get(number).is_none_or(has_news) || purpose == Purpose::Watching && self.refusal.is_some()
    }
}

impl Stream {
    /// The bytes that the ring can take before the stream has to wait for the decoder.
    fn room(&self) -> u64 {
        self.ring.unwrap_or(0).saturating_sub(self.written - self.decoded)
    }

    /// Where the byte at an offset is in the file, and how many of `length` bytes follow it there.
    fn place(&self, offset: u64, length: u64) -> (u64, usize) {
        let Some(ring) = self.ring else { return (offset, length as usize) };
        (offset % ring, (ring - offset % ring).min(length) as usize)
    }
}

impl StreamCopies {
    /// Starts to copy a stream, and returns its number. Without a `max_size`, the copy is a spool like any other.
    pub(super) fn add(&mut self, name: &str, stream: BoxedReader, spool: Spool, max_size: Option<u64>) -> usize {
        let number = self.files.len();
        self.files.push(Some(spool.source(name)));
        lock(&self.shared.state).streams.push(Stream::default());
        let copier = Copier { shared: Arc::clone(&self.shared), number, spool, max_size };
        // It isn't joined, because a silent stream can block it for good.
        threads::spawn(move || copier.run(stream));
        number
    }

    /// Says that a stream is live traffic, which is [read on](StreamCopies::read_on) when its copy is full.
    pub(super) fn keep_going(&self, number: usize) {
        self.shared.change(number, |stream| stream.must_go_on = true);
    }

    /// Reads a copy while it grows. This ends with the stream, or when the copies are full.
    pub(super) fn watch(&self, number: usize) -> (BoxedReader, Arc<dyn Waitable>) {
        let reader = self.reader(number, self.files.get(number).cloned().flatten(), Purpose::Watching);
        (reader, Arc::new(Watch { shared: Arc::clone(&self.shared), number }))
    }

    /// Whether a watcher has ended because the copies are full.
    pub(super) fn is_watch_cut(&self) -> bool {
        lock(&self.shared.state).streams.iter().any(|stream| stream.is_watch_cut)
    }

    /// Waits until all streams have ended. Returns why not, if the copies are full before that.
    pub(super) fn wait(&self) -> Option<Arc<io::Error>> {
        let has_ended = |state: &State| state.streams.iter().all(|stream| stream.end.is_some());
        self.shared.wait_until(|state| state.refusal.is_some() || has_ended(state)).refusal.clone()
    }

    /// Stops copying a stream. Returns the copy, and the error that has ended the stream.
    pub(super) fn close(&mut self, number: usize) -> Option<(Source, Option<Arc<io::Error>>)> {
        let failure = self.shared.change(number, |stream| {
            stream.is_closed = true;
            if let Some(End::Failed(error)) = stream.end.take() { Some(error) } else { None }
        });
        self.files.get_mut(number)?.take().zip(failure)
    }

    /// Tells whether live traffic still fits into its copy, after that has become a ring.
    pub(super) fn rings(&self) -> Rings {
        Rings(Arc::clone(&self.shared))
    }

    /// All bytes of a stream that is longer than its copy.
    pub(super) fn read_on(&mut self, number: usize) -> BoxedReader {
        let file = self.files.get_mut(number).and_then(Option::take);
        self.reader(number, file, Purpose::Decoding)
    }

    fn reader(&self, number: usize, file: Option<Source>, purpose: Purpose) -> BoxedReader {
        Box::new(CopyReader { shared: Arc::clone(&self.shared), number, purpose, file, offset: 0, rest: None })
    }
}

impl Drop for StreamCopies {
    fn drop(&mut self) {
        for (number, _) in self.files.iter().enumerate().filter(|(_, file)| file.is_some()) {
            self.shared.change(number, |stream| stream.is_closed = true);
        }
    }
}

/// The thread that writes one copy.
struct Copier {
    shared: Arc<Shared>,
    number: usize,
    spool: Spool,
    max_size: Option<u64>,
}

impl Copier {
    fn run(mut self, mut stream: BoxedReader) {
        let mut buffer = vec![0; CHUNK];
        let end = loop {
            let mut bytes = match stream.read(&mut buffer) {
                Ok(0) => break End::Finished,
                Ok(count) => buffer.get(..count).unwrap_or_default(),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => break End::Failed(Arc::new(error)),
            };
            if self.append(bytes) {
                continue;
            }
            while let Some(rest) = self.overwrite(bytes) {
                bytes = rest;
            }
            if !bytes.is_empty() {
                break End::Rest(Box::new(Cursor::new(bytes.to_vec()).chain(stream)));
            }
        };
        // Dropping a stream that nobody wants ends its source, which may take time. So that happens without the lock.
        let mut end = Some(end);
        self.shared.change(self.number, |stream| stream.end = end.take_if(|_| !stream.is_closed));
    }

    /// Lets the file grow, unless it may not any more.
    fn append(&mut self, bytes: &[u8]) -> bool {
        // The lock is held while writing, so that a closed copy doesn't change.
        let State { streams, refusal } = &mut *lock(&self.shared.state);
        let Some(stream) = streams.get_mut(self.number).filter(|stream| !stream.is_closed) else { return false };
        if refusal.is_none() {
            let appended = match self.max_size {
                Some(max_size) => self.spool.append_within(bytes, max_size),
                None => self.spool.append(bytes),
            };
            *refusal = appended.inspect_err(|_| self.spool.drop_partial_write()).err().map(Arc::new);
        }
        if refusal.is_none() {
            stream.written += bytes.len() as u64;
        } else {
            stream.ring.get_or_insert(stream.written);
        }
        self.shared.changed.notify_all();
        refusal.is_none()
    }

    /// Waits for room in the ring, and returns the bytes that didn't fit. `None` if there were none, or the ring has no use
    /// any more.
    fn overwrite<'b>(&self, bytes: &'b [u8]) -> Option<&'b [u8]> {
        let is_needed = |stream: &&Stream| !bytes.is_empty() && !stream.is_closed && stream.decoded < stream.written;
        let has_to_wait = |state: &State| state.streams.get(self.number).filter(is_needed).map(Stream::room) == Some(0);
        let state = self.shared.wait_until(|state| !has_to_wait(state));
        let stream = state.streams.get(self.number).filter(is_needed)?;
        let (position, length) = stream.place(stream.written, stream.room().min(bytes.len() as u64));
        drop(state);
        let (piece, rest) = bytes.split_at_checked(length)?;
        // Some file systems need space even for that. The stream then waits for the decoder.
        self.spool.write_all_at(piece, position).ok()?;
        self.shared.change(self.number, |stream| stream.written += length as u64);
        Some(rest)
    }
}

impl Drop for Copier {
    fn drop(&mut self) {
        // Others wait for the end, so they must also learn of a panic in the stream's reader.
        if std::thread::panicking() {
            let error = Arc::new(io::Error::other("internal error while reading"));
            self.shared.change(self.number, |stream| stream.end = Some(End::Failed(error)));
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// The bytes will be read again.
    Watching,
    /// Later bytes may overwrite those that were read.
    Decoding,
}

struct CopyReader {
    shared: Arc<Shared>,
    number: usize,
    purpose: Purpose,
    /// `None` after its last byte, which frees the disk.
    file: Option<Source>,
    offset: u64,
    rest: Option<BoxedReader>,
}

impl Read for CopyReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Some(file) = &self.file else { return self.rest.as_mut().map_or(Ok(0), |rest| rest.read(buffer)) };
        let mut state = self.shared.wait_until(|state| state.has_news(self.number, self.offset, self.purpose));
        let is_full = state.refusal.is_some();
        let Some(stream) = state.streams.get_mut(self.number) else { return Ok(0) };
        if self.purpose == Purpose::Watching && is_full {
            let lag = stream.written - self.offset;
            stream.is_watch_cut |= lag == 0 || stream.must_go_on && lag > MAX_WATCHER_LAG;
            if stream.is_watch_cut {
                return Ok(0);
            }
        }
        if stream.written == self.offset {
            let end = stream.end.take_if(|_| self.purpose == Purpose::Decoding);
            drop(state);
            self.file = None;
            match end {
                Some(End::Failed(error)) => return Err(repeated(&error)),
                Some(End::Rest(rest)) => self.rest = Some(rest),
                Some(End::Finished) | None => {}
            }
            return self.read(buffer);
        }
        let (position, length) = stream.place(self.offset, (stream.written - self.offset).min(buffer.len() as u64));
        drop(state);
        file.read_at(buffer.split_at_mut(length).0, position)?;
        self.offset += length as u64;
        self.shared.change(self.number, |stream| match self.purpose {
            Purpose::Watching => stream.watched = self.offset,
            Purpose::Decoding => stream.decoded = self.offset,
        });
        Ok(length)
    }
}

impl Drop for CopyReader {
    fn drop(&mut self) {
        if self.purpose == Purpose::Decoding {
            self.shared.change(self.number, |stream| stream.is_closed = true);
        }
    }
}

/// See [`StreamCopies::rings`].
pub(super) struct Rings(Arc<Shared>);

impl Rings {
    /// If so, the age of a decoded packet says nothing about the system's buffer.
    pub(super) fn have_room(&self) -> bool {
        let has_room = |stream: &Stream| stream.end.is_none() && stream.room() >= CHUNK as u64;
        lock(&self.0.state).streams.iter().any(|stream| stream.must_go_on && has_room(stream))
    }
}

impl fmt::Debug for Rings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Rings")
    }
}

/// Tells the watcher of a copy whether the stream has stalled.
struct Watch {
    shared: Arc<Shared>,
    number: usize,
}

impl Waitable for Watch {
    fn is_readable(&self, timeout: Duration) -> bool {
        let is_silent = |state: &mut State| {
            let watched = state.streams.get(self.number).map_or(0, |stream| stream.watched);
            !state.has_news(self.number, watched, Purpose::Watching)
        };
        let waited = self.shared.changed.wait_timeout_while(lock(&self.shared.state), timeout, is_silent);
        !waited.unwrap_or_else(PoisonError::into_inner).1.timed_out()
    }
}

impl fmt::Debug for Watch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Watch").field(&self.number).finish()
    }
}

/// An error like one that can only be returned once.
fn repeated(error: &Arc<io::Error>) -> io::Error {
    io::Error::new(error.kind(), Arc::clone(error))
}

/// Follows a copy, so that its reader gets the error that has ended the stream.
pub(super) struct Failure(pub(super) Arc<io::Error>);

impl Read for Failure {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(repeated(&self.0))
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn copies_of(stream: impl Read + Send + 'static, max_size: u64) -> StreamCopies {
        let mut copies = StreamCopies::default();
        copies.add("", Box::new(stream), Spool::new().unwrap(), Some(max_size));
        copies
    }

    #[test]
    fn a_longer_stream_keeps_its_bytes_and_their_order() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..30 {
            let mut bytes = vec![0; random.usize(300_000..1_000_000)];
            random.fill(&mut bytes);
            let (reader, mut writer) = io::pipe().unwrap();
            let (sent, piece) = (bytes.clone(), random.usize(1000..100_000));
            threads::spawn(move || sent.chunks(piece).try_for_each(|piece| writer.write_all(piece)));
            let max_size = random.u64(..300_000);
            let mut copies = copies_of(reader, max_size);
            assert!(copies.wait().is_some());
            let file = copies.files[0].clone().unwrap();
            let (mut reader, mut read) = (copies.read_on(0), Vec::new());
            drop(copies);
            while reader.by_ref().take(random.u64(1..50_000)).read_to_end(&mut read).unwrap() > 0 {}
            assert!(read == bytes);
            assert!(file.file().unwrap().first_state().length <= max_size);
        }
    }

    #[test]
    fn the_stream_moves_on_while_the_copy_is_decoded() {
        const SIZE: usize = 8 * CHUNK;
        let mut copies = copies_of(io::repeat(7), SIZE as u64);
        assert!(copies.wait().is_some());
        let mut reader = copies.read_on(0);
        reader.read_exact(&mut vec![0; SIZE / 2]).unwrap();
        // As many new bytes are taken as were decoded, although the decoder is far from the end of the copy.
        drop(copies.shared.wait_until(|state| state.streams[0].written == (SIZE + SIZE / 2) as u64));
    }

    #[test]
    fn live_traffic_waits_only_for_a_watcher_that_is_close() {
        let (close, far) = (MAX_WATCHER_LAG, MAX_WATCHER_LAG + CHUNK as u64);
        for (is_live, size, watched) in [(true, close, close), (true, far, 0), (false, far, far)] {
            let copies = copies_of(io::repeat(7), size);
            if is_live {
                copies.keep_going(0);
            }
            assert!(copies.wait().is_some() && !copies.is_watch_cut());
            assert_eq!(io::copy(&mut copies.watch(0).0, &mut io::sink()).unwrap(), watched);
            assert!(copies.is_watch_cut());
        }
    }

    #[test]
    fn a_ring_has_the_room_that_the_decoder_has_freed() {
        const SIZE: usize = 8 * CHUNK;
        // The pipe stays open and silent.
        let (silence, _writer) = io::pipe().unwrap();
        let mut copies = copies_of(io::repeat(7).take(SIZE as u64 + 1).chain(silence), SIZE as u64);
        copies.keep_going(0);
        assert!(copies.wait().is_some() && !copies.rings().have_room());
        let mut reader = copies.read_on(0);
        reader.read_exact(&mut vec![0; 2 * CHUNK]).unwrap();
        assert!(copies.rings().have_room());
    }

    #[test]
    fn a_watcher_knows_whether_it_would_wait() {
        let (reader, mut writer) = io::pipe().unwrap();
        let copies = copies_of(reader, 100);
        let (mut watcher, copy) = copies.watch(0);
        writer.write_all(b"abc").unwrap();
        assert!(copy.is_readable(Duration::from_hours(1)));
        watcher.read_exact(&mut [0; 3]).unwrap();
        assert!(!copy.is_readable(Duration::ZERO));
        drop(writer);
        assert!(copy.is_readable(Duration::from_hours(1)));
    }

    #[test]
    fn a_copy_has_the_error_of_its_stream() {
        let stream = Cursor::new(b"abc").chain(Failure(Arc::new(io::Error::other("gone"))));
        let mut copies = copies_of(stream, 100);
        assert_eq!(io::read_to_string(copies.watch(0).0).unwrap(), "abc");
        assert!(copies.wait().is_none());
        assert_eq!(copies.close(0).unwrap().1.unwrap().to_string(), "gone");
    }
}
